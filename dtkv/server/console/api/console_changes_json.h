// console_changes_json - the changes of one write as JSON, up to a limit. Pure.

#ifndef CONSOLE_CHANGES_JSON_H
#define CONSOLE_CHANGES_JSON_H

#include "dtkv/client/dt_client_versions.h"
#include "dtkv/server/console/api/console_json.h"

// One list stops at this many changes, or once its paths and values have this many bytes.
enum { CONSOLE_CHANGES_MAX = 1000, CONSOLE_CHANGES_BYTES = 1 << 20 };

// A zeroed struct is empty.
typedef struct {
    json_t *items;                      // Owned, or NULL while there are none.
    size_t bytes;                       // Of their paths and values.
    uint64_t created, changed, removed; // These also count the changes that are left out.
    bool has_more;                      // Some changes are left out.
} console_changes_t;

// Count a change. Returns its JSON, which belongs to the list, or NULL if it is left out.
json_t *console_changes_add (console_changes_t *self, dt_bytes_t path, dt_state_t before,
                             dt_state_t after);

// Give an item, which may be NULL, the names of its types, unless both are NULL.
void console_changes_set_types (json_t *item, const char *before, const char *after);

// Move the list into an object's fields `changes` and `more`, and make the struct empty.
void console_changes_move (console_changes_t *self, json_t *object);

// The answer to an apply or a revert, which takes the list. An index of 0 means that nothing was written.
json_t *console_changes_answer (console_changes_t *self, uint64_t index);

#endif // CONSOLE_CHANGES_JSON_H
