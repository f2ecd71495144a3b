#include "dtkv/cluster/catalog/cluster_rejoin.h"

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
    const bool may_create = !census->lacks_permit && s_excludes_survivors (census);
    const bool is_new =
        census->is_founder ? s_has_quorum (census) || may_create : census->running.count > 0;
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

static bool s_has_predecessor (const cluster_catalog_t *copy, const cluster_node_t *own)
{
    for (size_t i = 0; i < copy->nodes_count; i++) {
        const cluster_node_t *other = &copy->nodes[i];
        const bool must_go =
            other->state == CLUSTER_NODE_DRAINING ||
            (other->state == CLUSTER_NODE_ACTIVE && strcmp (other->peer, own->peer) == 0);
        if (must_go && other != own && other->id % DT_REJOIN_STEP == own->id % DT_REJOIN_STEP) {
            return true;
        }
    }
    return false;
}

const char *cluster_rejoin_wait (const cluster_catalog_t *copy, uint32_t id, bool has_reconciler)
{
    const cluster_node_t *own = cluster_catalog_node (copy, id);
    const bool is_admitted = own && own->state != CLUSTER_NODE_NEW;
    if (is_admitted && (own->state == CLUSTER_NODE_REMOVED || !s_has_predecessor (copy, own))) {
        return NULL;
    }
    if (!has_reconciler) {
        return "this node is rejoining, and waits for a leader of the cluster's catalog. Check the "
               "catalog's voters with `dtctl catalog show`, and start those that are down. If most "
               "of them have lost their data, run `dtctl catalog rebuild` at a node that has not";
    }
    if (!is_admitted) {
        return "this node is rejoining, and waits to be admitted. If `dtctl plan ls` shows no plan "
               "for that within a minute, use dtctl node replace or dtctl node add";
    }
    return "this node is rejoining, and waits for its replicas; see `dtctl plan ls`. If the lost "
           "disk held the only replica of a group, give that group up with `dtctl group rm ID "
           "--force`";
}
