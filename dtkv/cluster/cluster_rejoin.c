#include "dtkv/cluster/cluster_rejoin.h"

#include <string.h>

#include "base/dt_planted.h"

static bool s_has_quorum (const cluster_rejoin_census_t *census)
{
    uint32_t running = 0;
    for (uint32_t i = 0; i < census->members.count; i++) {
        running += cluster_ids_has (&census->running, census->members.ids[i]);
    }
    return running > census->members.count / 2;
}

// A majority is not enough, because the silent node may be the one that still has the data.
static bool s_excludes_survivors (const cluster_rejoin_census_t *census)
{
    for (uint32_t i = 0; i < census->founders.count; i++) {
        const uint32_t seat = census->founders.ids[i];
        if (!cluster_ids_has (&census->empty, seat) && !cluster_ids_has (&census->running, seat)) {
            return false;
        }
    }
    return census->running.count > 0 || !census->may_have_survivor;
}

cluster_rejoin_verdict_t cluster_rejoin_judge (const cluster_rejoin_census_t *census)
{
    if (dt_planted (DT_PLANTED_REJOINS_AS_ITSELF)) {
        return CLUSTER_REJOIN_BEGIN;
    }
    if (census->is_taken) {
        return CLUSTER_REJOIN_NEXT_ID;
    }
    if (census->id > census->step) {
        return s_has_quorum (census) ? CLUSTER_REJOIN_JOIN : CLUSTER_REJOIN_WAIT;
    }
    const bool is_new = census->is_founder ? s_has_quorum (census) || s_excludes_survivors (census)
                                           : census->running.count > 0;
    return is_new ? CLUSTER_REJOIN_BEGIN : CLUSTER_REJOIN_WAIT;
}

uint32_t cluster_rejoin_heir (const cluster_catalog_t *view, const cluster_node_t *node,
                              uint32_t step)
{
    for (size_t i = 0; !node->is_up && i < view->nodes_count; i++) {
        const cluster_node_t *other = &view->nodes[i];
        if (other->is_up && other->state != CLUSTER_NODE_REMOVED &&
            other->id % step == node->id % step && strcmp (other->peer, node->peer) == 0) {
            return other->id;
        }
    }
    return 0;
}
