// dtkv_focus - what the history of a store that replays the past records (docs/design/history.md).
//
// It has the changes in a few subtrees, those of the directories and mount points above them, and those of the
// types in these directories. It also knows the writer and the time of each such change, which removals lack.

#ifndef DTKV_FOCUS_H
#define DTKV_FOCUS_H

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"

enum { DTKV_FOCUS_PATHS_MAX = 16 };

// All zero is empty.
typedef struct dtkv_focus {
    dt_buffer_t
        paths[DTKV_FOCUS_PATHS_MAX + 1]; // The tops of the subtrees, and a place for adding one.
    uint32_t count;
    dt_buffer_t writes; // Fixed-size rows in the order of their indexes,
    dt_buffer_t texts;  // and their names and messages.
} dtkv_focus_t;

typedef struct {
    uint64_t index;
    uint64_t wall_ms;
    uint64_t writer;
    msgpack_slice_t name; // The writer's, at that time.
    msgpack_slice_t message;
} dtkv_focus_write_t;

void dtkv_focus_deinit (dtkv_focus_t *self);

// Add a subtree. Two siblings become their parent, because a script that reads one key after another would
// otherwise need a replay for each. If there are too many, the two nearest become the directory above both.
void dtkv_focus_add (dtkv_focus_t *self, msgpack_slice_t path);

// Copy the subtrees into an empty focus.
void dtkv_focus_copy (dtkv_focus_t *self, const dtkv_focus_t *other);

// Whether all changes at and below a path are recorded; and whether those of the path itself are.
bool dtkv_focus_has_subtree (const dtkv_focus_t *self, msgpack_slice_t path);
bool dtkv_focus_meets (const dtkv_focus_t *self, msgpack_slice_t path);

// Note an entry that has changed something; and find it again. One that was not noted has only its index.
void dtkv_focus_note (dtkv_focus_t *self, const dtkv_focus_write_t *write);
dtkv_focus_write_t dtkv_focus_find (const dtkv_focus_t *self, uint64_t index);

// Drop the entries up to an index, once they are half of all.
void dtkv_focus_trim (dtkv_focus_t *self, uint64_t index);

#endif // DTKV_FOCUS_H
