// dtkv_visit - every place of the tree that a request is about.
//
// Whatever asks something of all paths of a request (where they live, who may do that there) asks
// it here, so that no operation is overlooked: neither those in batches, nor conditions, guards, the
// write behind them, and both branches of a transaction.

#ifndef DTKV_VISIT_H
#define DTKV_VISIT_H

#include <stdbool.h>
#include <stdint.h>

#include "dtkv/core/ops/dtkv_request.h"

typedef struct {
    uint16_t operation;            // whose place it is: the innermost
    uint32_t flags;                // of that
    uint32_t item;                 // of a batch: which one, from 0
    dtkv_path_t path;              // of guards and conditions only data and bytes are set
    uint32_t home_bytes;           // of the path: what tells where it lives
    uint32_t rights;               // protocol_right_t that doing it takes,
    uint32_t right_bytes;          // and on which part of the path
    bool creates;                  // something may come to be there, with PARENTS also above it
    bool is_inside;                // of a transaction or behind guards
    const msgpack_slice_t *value;  // to be put there; NULL: none is
    const dtkv_request_t *request; // Of the operation; NULL for a guard, a condition or a source.
} dtkv_place_t;

typedef void (dtkv_place_fn) (void *context, const dtkv_place_t *place);

// Tell of each place of a decoded request. What cannot be done because its path or body is wrong is
// left out: that is said when its turn comes.
void dtkv_visit (uint16_t operation, const dtkv_request_t *request, const dtkv_limits_t *limits,
                 dtkv_place_fn *place, void *context);

#endif // DTKV_VISIT_H
