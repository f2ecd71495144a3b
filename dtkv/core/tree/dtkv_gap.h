// dtkv_gap - the part of the tree whose events are missing from the history, because one entry changed
// more than the history can hold. Watches on other parts continue across a gap.

#ifndef DTKV_GAP_H
#define DTKV_GAP_H

#include "base/dt_buffer.h"
#include "dtkv/core/tree/dtkv_range.h"

// All zero is the whole tree.
typedef struct {
    dt_buffer_t bytes;    // Owned: the path, followed by the first and the last name of a range.
    uint32_t path_bytes;  // Of the subtree, or of the range's directory.
    uint32_t first_bytes; // 0 for a subtree.
} dtkv_gap_t;

// Free the memory, which leaves the whole tree.
void dtkv_gap_deinit (dtkv_gap_t *self);

// Make it a path and all below it.
void dtkv_gap_set_subtree (dtkv_gap_t *self, msgpack_slice_t path);

// Make it cover a path and all below it too. It becomes the smallest subtree, or range of siblings with
// their subtrees, that covers both.
void dtkv_gap_widen (dtkv_gap_t *self, msgpack_slice_t path);

// `self` must be all zero.
void dtkv_gap_copy (dtkv_gap_t *self, const dtkv_gap_t *other);

// Whether a watch may cover a key in the gap. `depth` is 0 for the path alone, 1 with its children, and
// 2 with all below it. `range` limits the children, and may be NULL.
bool dtkv_gap_concerns (const dtkv_gap_t *self, msgpack_slice_t path, uint32_t depth,
                        const dtkv_range_t *range);

#endif // DTKV_GAP_H
