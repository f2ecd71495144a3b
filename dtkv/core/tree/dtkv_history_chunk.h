// dtkv_history_chunk - the memory that holds a history's events, for dtkv_history*.c only.
//
// Events are only appended, so another thread may read those that it was told of while more are added.
// That thread may also use `references` and `serial`. All other fields belong to the history.

#ifndef DTKV_HISTORY_CHUNK_H
#define DTKV_HISTORY_CHUNK_H

#include <stdlib.h>

#include "base/dt_aligned.h"
#include "dtkv/core/tree/dtkv_history.h"

enum { DTKV_HISTORY_LINE_BYTES = 64 }; // Events begin at a multiple of this.

struct dtkv_history_chunk {
    dtkv_history_chunk_t *behind; // The next newer chunk of the history.
    dtkv_history_chunk_t *ahead;  // The next older one. Not valid in the oldest chunk.
    uint64_t serial;              // A history numbers its chunks from 0, without gaps.
    atomic_uint references;       // The history has one, and so has a part or a mirror.
    uint64_t last;                // The position after its last event.
    size_t bytes;                 // The size of `data`.
    size_t used;                  // A multiple of DTKV_HISTORY_LINE_BYTES.
    size_t large_bytes;           // The sum of dtkv_event_large_bytes over its events.
    uint8_t data[] __attribute__ ((aligned (DTKV_HISTORY_LINE_BYTES)));
};

// Remove the events from the offset `used` on, and release their large images.
void dtkv_history_chunk_shorten (dtkv_history_chunk_t *self, size_t used);

static inline void dtkv_history_chunk_release (dtkv_history_chunk_t *self)
{
    if (atomic_fetch_sub_explicit (&self->references, 1, memory_order_acq_rel) == 1) {
        dtkv_history_chunk_shorten (self, 0);
        dt_aligned_free (self);
    }
}

#endif // DTKV_HISTORY_CHUNK_H
