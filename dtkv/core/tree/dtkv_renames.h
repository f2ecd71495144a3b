// dtkv_renames - tells which removals in a history were renames, and where the keys went.
//
// A secret is masked under its former names too, and events do not connect the two names. History files
// lack this list, so a replay of the past has to answer for the events that came from them.

#ifndef DTKV_RENAMES_H
#define DTKV_RENAMES_H

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"

// An event of the history.
typedef struct {
    uint64_t index, position;
    msgpack_slice_t path;
} dtkv_renames_event_t;

// All zero is empty.
typedef struct {
    dt_buffer_t rows;       // Owned pointers, in the order of their positions.
    uint64_t unknown_index; // The renames up to this entry are missing.
} dtkv_renames_t;

void dtkv_renames_deinit (dtkv_renames_t *self);

// The next events, from that of `from` on, remove its subtree to give it the path `to`. Renames whose events
// were taken back, or are all before the position `oldest`, are forgotten.
void dtkv_renames_add (dtkv_renames_t *self, dtkv_renames_event_t from, msgpack_slice_t to,
                       uint64_t oldest);

// If a rename begins with an event, set its old and its new path. They last until the next change.
void dtkv_renames_at (const dtkv_renames_t *self, dtkv_renames_event_t event,
                      msgpack_slice_t paths[2]);

// If a removal was a rename, replace the content of `to` by the new path, and return true.
bool dtkv_renames_find (const dtkv_renames_t *self, dtkv_renames_event_t removal, dt_buffer_t *to);

// Likewise: if a creation was a rename, replace the content of `from` by the old path.
bool dtkv_renames_find_source (const dtkv_renames_t *self, dtkv_renames_event_t creation,
                               dt_buffer_t *from);

#endif // DTKV_RENAMES_H
