// dtkv_long_read - runs a transaction that only reads, and suspends it if it takes long (docs/design/threads.md).
//
// When it is resumed, it looks through the history for changes to what it reads. If there are none, all
// that it has read so far is still true, so its answer is that of the state in which it finishes.

#ifndef DTKV_LONG_READ_H
#define DTKV_LONG_READ_H

#include "dtkv/core/dtkv_store.h"
#include "dtkv/core/ops/dtkv_request.h"

// Run a decoded transaction without writes that has been permitted and routed. Returns its code, or
// RAFT_READ_SUSPENDED as raft_pacer.h describes.
int dtkv_long_read (const dtkv_store_t *store, const dtkv_request_t *request, uint64_t work_ms_max,
                    dt_buffer_t *reply);

#endif // DTKV_LONG_READ_H
