// access_rule - the values below `@access`: the rules of principals and roles, and their limits.
//
//     access_rule_t rule = access_rule (caller, DTKV_ACCESS_PATH_WHO, dt_text ("alice"));
//     while (access_rule_change (&rule)) {
//         ... edit rule.text, or break to write nothing
//     }
//     return access_rule_end (&rule);

#ifndef ACCESS_RULE_H
#define ACCESS_RULE_H

#include "dtkv/service/service_caller.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_access_text.h"

enum { ACCESS_NAME_BYTES = 150 }; // With the terminating zero.

typedef struct {
    service_caller_t *caller;
    const char *directory; // Such as DTKV_ACCESS_PATH_WHO.
    dt_bytes_t name;       // Borrowed. Empty for the directory itself.
    dt_buffer_t text;
    bool
        has_times; // Set it to read the lines `since` too. The node keeps them if they are not written.
    bool exists; // When it was last read.
    uint64_t modify_index;
    uint64_t writer;
    unsigned reads;
    int rc; // Not 0 once a failure has been reported to the caller.
} access_rule_t;

// Name a value. Nothing is read yet.
access_rule_t access_rule (service_caller_t *caller, const char *directory, dt_bytes_t name);

// Free the text, and return `rc`.
int access_rule_end (access_rule_t *self);

// Read the value, which need not exist. False: that has failed.
bool access_rule_read (access_rule_t *self);

// The first call reads. Each later one writes the text, unless somebody else has changed the value, in
// which case it reads again. False: the text is written, or a request has failed. Empty limits are
// removed.
bool access_rule_change (access_rule_t *self);

// Add a line to the text, or take one out. False: the text was already as it should be.
bool access_rule_add (access_rule_t *self, const char *line);
bool access_rule_remove (access_rule_t *self, const char *line);

// A rule without the times of its permissions (dtkv_access_since.h).
dt_bytes_t access_without_times (dt_bytes_t text);

// Take the first line off a text. False: the text is empty.
bool access_next_line (dt_bytes_t *text, dt_bytes_t *line);

// Visit the values in a directory, which need not exist. `action` names a failure.
typedef void (access_visit_fn) (void *user, dt_bytes_t name, dt_bytes_t text);
int access_each (service_caller_t *caller, const char *action, const char *directory,
                 access_visit_fn *visit, void *user);

#endif // ACCESS_RULE_H
