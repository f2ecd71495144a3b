// The node applies cluster_guard.h and cluster_removal.h to what it knows (ADR 0070).

#include <stdio.h>

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "dtkv/cluster/cluster_guard.h"
#include "dtkv/reconciler/cluster_actor_internal.h"
#include "dtkv/reconciler/cluster_removal.h"
#include "transport/protocol/protocol_code.h"

// Groups must be able to change while the catalog has no quorum. So a node that has looked for a
// newer copy for this many rounds goes by the one that it has.
enum { SEARCH_ROUNDS = 4 };

void cluster_actor_rely_on_copy (cluster_actor_t *self, bool is_confirmed)
{
    self->rounds_unconfirmed = is_confirmed ? 0 : self->rounds_unconfirmed + 1;
    if (is_confirmed || self->copy.generation == 0 || self->rounds_unconfirmed > SEARCH_ROUNDS) {
        self->relies_until_ns = self->env->now_ns (self->env) + CLUSTER_SILENT_NS;
    }
}

// The reason for which it is forbidden for good, or 0.
static int s_lasting_reason (const cluster_catalog_t *copy, raft_veto_act_t act, uint32_t group_id,
                             uint32_t node_id, char *why)
{
    const bool hosts = act == RAFT_VETO_HOST || act == RAFT_VETO_FOUND;
    // A founder may get its replica after another founder has been removed.
    const bool checks_node =
        act == RAFT_VETO_NAME
            ? !cluster_catalog_group (copy, group_id)
            : hosts || (act != RAFT_VETO_DROP && !dt_planted (DT_PLANTED_REMOVED_NODE_JOINS));
    if (checks_node && cluster_guard_node (copy, node_id, why)) {
        return PROTOCOL_REASON_NODE_REMOVED;
    }
    return hosts && cluster_guard_group (copy, group_id, why) ? PROTOCOL_REASON_GROUP_GIVEN_UP : 0;
}

// What the copy forbids stays forbidden however old the copy is.
static int s_present_obstacle (const cluster_actor_t *self, bool is_kept, raft_veto_act_t act,
                               uint32_t group_id, uint32_t node_id, char *why)
{
    switch (act) {
    case RAFT_VETO_JOIN:
        return cluster_guard_joining (&self->copy, group_id, why) ? DT_ERR_CHANGE_BUSY : 0;
    case RAFT_VETO_FOUND:
        return cluster_guard_founding (&self->copy, group_id, node_id, why) ? DT_ERR_CHANGE_BUSY
                                                                            : 0;
    case RAFT_VETO_DROP:
        return cluster_removal_check (&(cluster_removal_t){&self->report, &self->copy, is_kept},
                                      group_id, why);
    default:
        return 0;
    }
}

static bool s_is_unsure (cluster_actor_t *self, raft_veto_act_t act)
{
    if (act == RAFT_VETO_USE || act == RAFT_VETO_NAME || act == RAFT_VETO_HOST) {
        return act != RAFT_VETO_USE && !self->is_loaded;
    }
    // Only the keeper asks about a removal, and it runs on the actor's thread.
    return self->env->now_ns (self->env) >= self->relies_until_ns ||
           (act == RAFT_VETO_DROP && cluster_actor_scan (self, true) != 0);
}

int cluster_actor_veto (void *argument, raft_veto_act_t act, uint32_t group_id, uint32_t node_id,
                        char why[RAFT_VETO_TEXT_BYTES])
{
    _Static_assert((int) RAFT_VETO_TEXT_BYTES >= CLUSTER_TEXT_BYTES, "the reason fits");
    cluster_actor_t *self = argument;
    const bool is_unsure = s_is_unsure (self, act);
    const bool is_kept = cluster_actor_summary (self).reconciler != 0;
    pthread_mutex_lock (&self->lock);
    int rc = s_lasting_reason (&self->copy, act, group_id, node_id, why);
    if (rc == 0 && is_unsure) {
        snprintf (why, RAFT_VETO_TEXT_BYTES,
                  "this node is bringing its copy of the cluster's catalog up to date; try again");
        rc = DT_ERR_NOT_READY;
    } else if (rc == 0) {
        rc = s_present_obstacle (self, is_kept, act, group_id, node_id, why);
    }
    pthread_mutex_unlock (&self->lock);
    return rc;
}
