// dtkv_read_set - which changes of the tree could change the answer to a request that only reads.
//
// It errs on the safe side. It covers both branches, and all children of a directory if the transaction
// reads some of them. It keeps hashes of paths, so two paths may be mistaken for each other.

#ifndef DTKV_READ_SET_H
#define DTKV_READ_SET_H

#include "dtkv/core/ops/dtkv_request.h"
#include "dtkv/core/tree/dtkv_history.h"

typedef struct {
    uint64_t *slots;   // Owned hash table: the upper bits of a path's hash, and what is read there.
    uint64_t capacity; // A power of 2, more than twice `count`.
    uint64_t count;    // The slots in use. The others are 0.
    uint64_t seed;     // Of the hashes.
} dtkv_read_set_t;

// Collect what a decoded request reads. Clients must not know the seed.
void dtkv_read_set_init (dtkv_read_set_t *self, uint16_t operation, const dtkv_request_t *request,
                         const dtkv_limits_t *limits, uint64_t seed);
void dtkv_read_set_deinit (dtkv_read_set_t *self);

// Whether the event may have changed the answer.
bool dtkv_read_set_is_hit (const dtkv_read_set_t *self, const dtkv_event_t *event);

#endif // DTKV_READ_SET_H
