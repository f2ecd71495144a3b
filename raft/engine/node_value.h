// node_value - the value of a setting, as people type it, as shells and editors leave it. Pure.

#ifndef NODE_VALUE_H
#define NODE_VALUE_H

#include "raft/engine/node_config.h"

typedef enum {
    KIND_PATH,     // of a file or directory
    KIND_MEMBERS,  // see node_members.h
    KIND_ENDPOINT, // to listen on, see node_listen.h
    KIND_NUMBER,
    KIND_SIZE,
    KIND_DURATION,
    KIND_CHOICE,
    KIND_GROUPS,
    KIND_TEXT, // Whoever uses the setting checks it.
    KIND_NAME  // Letters, digits and a few signs; `high` is the most bytes.
} node_value_kind_t;

// What a choice is that was given as a number, less that number.
#define NODE_VALUE_NUMBER 1000

typedef struct {
    const char *name; // as flag and as key in the file
    node_value_kind_t kind;
    const char *preset; // default, in the same words a user would use
    const char *help;
    uint64_t low, high;         // bounds of a number, size (bytes) or duration (ms); of an
                                // endpoint high 1: a port is enough, 2: or the
                                // address of a page
    const char *const *choices; // of KIND_CHOICE, NULL-ended; with a high, numbers are taken, too
    bool is_live;               // A running node can take another value.
    size_t offset, bytes;       // Of its field in node_config_t.
    bool is_text;               // That field is an owned text, and not a number.
} node_setting_t;

// Read a value. *text, on the heap, becomes what it is understood as: blanks and quotes around it
// are gone, `True` is `yes`. *number is set for those of a number (choices: which one, from 0, or
// NODE_VALUE_NUMBER more than the number that was given instead of one).
// Paths, members and groups remain texts. DT_ERR_USAGE: *why says what is wrong.
int node_value_read (const node_setting_t *setting, char **text, uint64_t *number,
                     node_complaint_t *why);

// Read a number, size or duration within the setting's bounds. `example` stands in the complaint.
int node_value_number (const node_setting_t *setting, const char *text, const char *example,
                       uint64_t *number, node_complaint_t *why);

#endif // NODE_VALUE_H
