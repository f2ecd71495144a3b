#include "dtkv/core/dtkv_read_state.h"

#include "base/dt_hash.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "raft/session/dtkv_cost.h"

enum { HISTORY_AWAKE_MS = 2000 };

// Each replica counts for itself, and has its own seed.
static uint64_t s_unrecorded (const dtkv_store_t *store, bool reads_topics)
{
    const dtkv_tree_t *tree = &store->tree;
    const uint64_t counters[] = {tree->lifetime_changes, tree->access_changes,
                                 tree->migration->switch_index, tree->mounts.digest,
                                 reads_topics ? store->tree.topics->changes : 0};
    return dt_hash64 (counters, sizeof counters,
                      dt_hash64 (&store->limits, sizeof store->limits, tree->seed));
}

dtkv_read_state_t dtkv_read_state_take (dtkv_store_t *store, bool reads_topics)
{
    dtkv_store_keep_history_awake (store, HISTORY_AWAKE_MS);
    return (dtkv_read_state_t){store->applied_index, s_unrecorded (store, reads_topics),
                               reads_topics};
}

bool dtkv_read_state_is_outdated (const dtkv_read_state_t *self, const dtkv_store_t *store,
                                  const dtkv_read_set_t *set)
{
    if (store->applied_index == self->index) {
        return false;
    }
    const dtkv_history_t *history = store->tree.history;
    if (!history || dtkv_history_complete_after (history) > self->index ||
        self->unrecorded != s_unrecorded (store, self->reads_topics)) {
        return true;
    }
    for (uint64_t at = dtkv_history_find (history, self->index); at < history->next; at++) {
        if (dtkv_read_set_is_hit (set, dtkv_history_at (history, at))) {
            return true;
        }
        raft_pacer_charge (store->tree.pacer, DTKV_COST_VISIT_NS);
    }
    return false;
}
