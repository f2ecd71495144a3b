// dtkv_read_state - tells whether what a read has seen at a replica is still true there.
//
// It errs on the safe side: a gap in the history counts as a change, and so does another replica.

#ifndef DTKV_READ_STATE_H
#define DTKV_READ_STATE_H

#include "dtkv/core/dtkv_store.h"
#include "dtkv/core/ops/dtkv_read_set.h"

typedef struct {
    uint64_t index;      // What has been read is true at this index.
    uint64_t unrecorded; // A digest of what can change an answer without an event in the history.
    bool reads_topics;   // That includes the topics.
} dtkv_read_state_t;

// The present state. The history records all changes for the next two seconds.
dtkv_read_state_t dtkv_read_state_take (dtkv_store_t *store, bool reads_topics);

// Whether an entry since then may have changed anything in the set.
bool dtkv_read_state_is_outdated (const dtkv_read_state_t *self, const dtkv_store_t *store,
                                  const dtkv_read_set_t *set);

#endif // DTKV_READ_STATE_H
