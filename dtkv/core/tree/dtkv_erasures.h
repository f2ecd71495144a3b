// dtkv_erasures - the paths whose earlier values no read may show any more (docs/design/history.md).
//
// An erasure has a path and an index. It hides the events at and below the path that came before the index.
// The events stay in the history, so each read of the past has to ask here. The list is replicated, and is
// a run of msgpack pairs: bin path, uint index.

#ifndef DTKV_ERASURES_H
#define DTKV_ERASURES_H

#include "dtkv/core/tree/dtkv_history.h"

enum {
    // These decide results, so they are a part of the state machine.
    DTKV_ERASURES_PER_OWNER = 64,
    DTKV_ERASURES_BYTES_MAX = 64 * 1024 * 1024,
};

// Add an erasure, and drop those that it or `forgotten` makes needless. If there would be too many at and
// below `owned`, which is at or above the path, all of `owned` is erased instead. False: there is no space.
bool dtkv_erasures_add (dt_buffer_t *self, msgpack_slice_t path, msgpack_slice_t owned,
                        uint64_t index, uint64_t forgotten);

// Whether these bytes are such a list, with no index above `index_max`.
bool dtkv_erasures_are_sound (msgpack_slice_t list, uint64_t index_max);

bool dtkv_erasures_hide (const dt_buffer_t *self, const dtkv_event_t *event);

// The index of the last hidden event at or below a path that came after an index; or 0. A read of that
// subtree can go back as far as the result. The pacer may be NULL.
uint64_t dtkv_erasures_last (const dt_buffer_t *self, const dtkv_history_t *history,
                             msgpack_slice_t path, uint64_t after, struct raft_pacer *pacer);

// Refuse a read that would show a hidden event. Returns the code.
int dtkv_erasures_refuse (dt_buffer_t *why);

#endif // DTKV_ERASURES_H
