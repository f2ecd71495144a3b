// dtkv_history_mirror - a history as another thread sees it.
//
// The history's owner cuts what is new into immutable parts, and the mirror's owner adds them in the
// same order. Only pointers are copied: history, parts and mirror share the chunks that hold the
// events. The mirror drops what the history has dropped, so it has the same bound.

#ifndef DTKV_HISTORY_MIRROR_H
#define DTKV_HISTORY_MIRROR_H

#include "dtkv/core/tree/dtkv_history.h"

// How far a history has been cut into parts. All zero: the next part has all that the history keeps.
typedef struct {
    uint64_t first, next, floor, forgotten; // As in the history,
    uint64_t gap_index, tied_index;         // and so are these.
    uint64_t oldest_chunk, next_chunk;      // The serial numbers of its chunks, without the second.
} dtkv_history_mark_t;

typedef struct {
    dtkv_history_mark_t mark;      // The history when this part was cut.
    const dtkv_event_t **events;   // Owned. They end before mark.next.
    size_t events_count;           // The length of `events`.
    dtkv_history_chunk_t **chunks; // Owned references to the chunks that no earlier part had.
    size_t chunks_count;           // The length of `chunks`.
    size_t bytes;                  // The memory that this part keeps alive.
} dtkv_history_part_t;

// All zero: empty.
typedef struct {
    dtkv_history_t history;        // Only for the functions that find and read events.
    dtkv_history_chunk_t **chunks; // Owned references, oldest first.
    size_t chunks_count;           // The length of `chunks`.
} dtkv_history_mirror_t;

// Whether the history has changed since the mark.
bool dtkv_history_is_past (const dtkv_history_t *self, const dtkv_history_mark_t *mark);

// Cut what has come since the mark and is still kept, and advance the mark. Only between entries.
void dtkv_history_cut (const dtkv_history_t *self, dtkv_history_mark_t *mark,
                       dtkv_history_part_t *part);

// Release a part, whether or not it was added. Any thread.
void dtkv_history_part_deinit (dtkv_history_part_t *self);

// Add the next part. The mirror takes over its references to chunks.
void dtkv_history_mirror_add (dtkv_history_mirror_t *self, dtkv_history_part_t *part);

// Make the mirror empty.
void dtkv_history_mirror_deinit (dtkv_history_mirror_t *self);

#endif // DTKV_HISTORY_MIRROR_H
