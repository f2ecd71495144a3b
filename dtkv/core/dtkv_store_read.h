// dtkv_store_read - what the store's reads share with its writes. dtkv_store.h declares the reads.

#ifndef DTKV_STORE_READ_H
#define DTKV_STORE_READ_H

#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "dtkv/core/ops/dtkv_work.h"

// The history does not rest for so long after a move or a long page.
enum { DTKV_HISTORY_AWAKE_MS = 5000 };

static inline dtkv_permit_t dtkv_store_permit (const dtkv_store_t *self,
                                               const dtkv_access_t *access,
                                               const dtkv_principal_t *who)
{
    return (dtkv_permit_t){
        .tree = &self->tree,
        .access = access,
        .limits = &self->limits,
        .who = who,
        .why = self->why,
        .takes_large_rules = self->agreed.has_corrections,
        .takes_limits = self->agreed.reply_shares, // Both came with the same level.
    };
}

// `who` may be NULL. Below feature level 11, some replicas may not know a principal's work-ms.
static inline uint64_t dtkv_store_work_ms_max (const dtkv_store_t *self,
                                               const dtkv_principal_t *who)
{
    const bool has_own = who && who->limits && self->agreed.has_corrections;
    return dtkv_work_limit (self->limits.transaction_ms_max,
                            has_own ? who->limits->values[PROTOCOL_POOL_WORK_MS] : 0);
}

// A client that gets a long page of a range is likely to ask for the next one at the same index.
// Returns the code.
int dtkv_store_expect_page (const dtkv_store_t *self, const dt_buffer_t *reply, int code);

#endif // DTKV_STORE_READ_H
