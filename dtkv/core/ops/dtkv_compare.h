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

// The children that the range conditions of one transaction look at.
typedef struct {
    uint64_t allowed;      // How many the conditions that have not begun may look at together.
    uint64_t left;         // How many a suspended condition has still to look at; otherwise 0.
    dt_buffer_t next_name; // Owned: the first of those.
} dtkv_looks_t;

// Does it hold? Returns 0 and sets *holds, or DTKV_BATCH_TOO_LARGE if its range has more children than
// are allowed. RAFT_READ_SUSPENDED: the tree's pacer is due. Call again with the same condition, on a
// tree in which the children of its directory have not changed.
int dtkv_compare_judge (const dtkv_compare_t *self, const dtkv_tree_t *tree, dtkv_looks_t *looks,
                        bool *holds);

#endif // DTKV_COMPARE_H
