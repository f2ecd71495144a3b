// Nodes of two versions in one group. In seeds that are run with --upgrades.
//
// Each node begins with an older program. Whenever it starts anew, it may be upgraded, or go back
// if nothing on its disk asks for more. Clients ask for things that only the newer program knows:
// they are refused, or every node that has them in its log knows them.
//
// In every second seed, the newer program has a minimum level, below which its leaders take no command.

#include "base/dt_level.h"
#include "tests/raft/raft_cluster_internal.h"

uint32_t cluster_upgrade (cluster_t *self, const cluster_node_t *node, uint32_t asked)
{
    if (!self->options.upgrades || self->healing || asked > DT_LEVEL_FIRST) {
        return DT_LEVEL;
    }
    if (node->fresh) {
        return DT_LEVEL_FIRST;
    }
    return dt_random_chance (&self->versions, 3, 4) ? DT_LEVEL : DT_LEVEL_FIRST;
}

uint32_t cluster_level_min (const cluster_t *self, const cluster_node_t *node)
{
    const bool has_one = self->options.upgrades && self->options.seed % 2 == 0;
    return has_one && node->level == DT_LEVEL ? DT_LEVEL_MIN : 0;
}

uint32_t cluster_wanted_level (cluster_t *self)
{
    return self->options.upgrades && dt_random_chance (&self->versions, 1, 4) ? DT_LEVEL : 0;
}

void cluster_check_level (cluster_t *self, const cluster_node_t *node, const log_batch_t *batch,
                          raft_index_t first, raft_index_t last)
{
    if (batch->origin) {
        raft_status_t status;
        raft_core_status (node->core, &status);
        CLUSTER_CHECK (self, status.level >= cluster_level_min (self, node),
                       "node %u has taken entry %lu from a client at level %u", node->id, first,
                       status.level);
    }
    for (raft_index_t index = first; index <= last; index++) {
        uint32_t level = log_batch_entry (batch, index)->operation;
        CLUSTER_CHECK (
            self, level <= node->level,
            "node %u, whose program knows level %u, has entry %lu of level %u in its log", node->id,
            node->level, index, level);
    }
}

void cluster_upgrades_heal (cluster_t *self)
{
    for (unsigned id = 1; self->options.upgrades && id <= self->nodes_count; id++) {
        cluster_node_t *node = &self->nodes[id];
        if (node->core && node->level < DT_LEVEL) {
            cluster_crash (self, node);
        }
    }
}
