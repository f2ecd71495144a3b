// dtkv_cross_state - what a store keeps for transactions across groups.

#ifndef DTKV_CROSS_STATE_H
#define DTKV_CROSS_STATE_H

#include "dtkv/core/dtkv_store.h"
#include "dtkv/core/modules/cross/dtkv_holds.h"
#include "dtkv/core/ops/dtkv_request.h"

enum { DTKV_SPARES_MAX = 12, DTKV_SPARE_BYTES = 512 };

typedef struct dtkv_cross {
    dtkv_holds_t holds;

    // The rest is not replicated.
    struct dtkv_crossing *crossing;   // The step that is being applied; or NULL.
    uint8_t *spares[DTKV_SPARES_MAX]; // Owned: the memory of buffers that steps have left.
    size_t spares_count;
    uint64_t releases;          // See dtkv_store_releases,
    uint64_t broken_promises;   // and dtkv_store_broken_promises.
    dtkv_migrator_fn *on_holds; // As the store's options say.
    void *holds_argument;
    bool has_reported_holds;
} dtkv_cross_t;

// 0, or DTKV_BUSY if a hold is in the way of a request. It sets the store's `obstacle`.
int dtkv_store_check_holds (dtkv_store_t *self, uint16_t operation, const dtkv_request_t *request);

// Answer the step READ or CHECK of a read across groups with its verdict (dtkv_crossing_read.c).
int dtkv_store_read_step (dtkv_store_t *store, msgpack_slice_t payload, uint64_t now_ms,
                          dt_buffer_t *body);

#endif // DTKV_CROSS_STATE_H
