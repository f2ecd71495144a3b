// dtkv_compare - a condition of a transaction: read, and judged by the tree.

#ifndef DTKV_COMPARE_H
#define DTKV_COMPARE_H

#include <stdbool.h>
#include <stdint.h>

#include "dtkv/core/ops/dtkv_operation.h"
#include "dtkv/core/tree/dtkv_range.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "transport/protocol/msgpack_cursor.h"

typedef struct {
    dtkv_if_t kind;
    msgpack_slice_t path;
    dtkv_what_t what;         // of the comparing kinds: what of a node, and
    dtkv_relation_t relation; // how it stands to the number or value
    uint64_t number;
    msgpack_slice_t value;
    dtkv_range_t range; // ALL_COMPARE: which children
    bool unknown;       // it has elements that this version does not know
} dtkv_compare_t;

// Read the next condition. What is none fails the cursor.
dtkv_compare_t dtkv_compare_read (msgpack_cursor_t *cursor);

// Does it hold? 0, or DTKV_BATCH_TOO_LARGE if that takes a look at more than *looks_left children,
// of which those that were looked at are taken off.
int dtkv_compare_judge (const dtkv_compare_t *self, const dtkv_tree_t *tree, uint64_t *looks_left,
                        bool *holds);

#endif // DTKV_COMPARE_H
