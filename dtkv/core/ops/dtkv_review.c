#include "dtkv/core/ops/dtkv_review.h"

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/dtkv_module.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/ops/dtkv_lock.h"
#include "dtkv/core/tree/dtkv_behalf.h"
#include "raft/session/dtkv_cost.h"

dtkv_path_t dtkv_review_path (dtkv_review_t *self, const dtkv_node_t *node)
{
    dt_buffer_clear (&self->path);
    dtkv_node_path (node, &self->path);
    return (dtkv_path_t){.data = self->path.data, .bytes = (uint32_t) self->path.bytes};
}

bool dtkv_review_is_moving (dtkv_review_t *self, const dtkv_node_t *node)
{
    const dtkv_departure_t *departure = &self->tree->migration->departure;
    if (departure->phase == PROTOCOL_SUBTREE_FROZEN) {
        const dtkv_path_t path = dtkv_review_path (self, node);
        if (dtkv_path_is_below (path.data, path.bytes, departure->path.data,
                                departure->path.bytes)) {
            return true;
        }
    }
    return dtkv_hidden_has (&self->tree->hidden, node);
}

static void s_find_lost_nodes (dtkv_review_t *self, const dtkv_session_t *session)
{
    const dtkv_temporaries_t *all = &self->tree->temporaries;
    for (const dtkv_temporary_t *owned = dtkv_temporaries_of (all, session->id); owned;
         owned = dtkv_temporaries_next (all, owned)) {
        const dtkv_node_t *node = owned->node;
        raft_pacer_charge (self->tree->pacer, DTKV_COST_NODE_NS);
        if (!dtkv_behalf_has_lost (self->tree, session, node) ||
            dtkv_review_is_moving (self, node)) {
            continue;
        }
        const bool waits = dtkv_node_is_lock (node) && dtkv_lock_place (node).token == 0;
        if (owned->lifetime.deadline_ms > self->now_ms + (waits ? 1 : DTKV_REVIEW_GRACE_MS) &&
            !dt_planted (DT_PLANTED_LOCK_OUTLIVES_RIGHT)) {
            dt_buffer_append (&self->due, &owned->node, sizeof owned->node);
        }
    }
}

// The result does not depend on the order, which differs between replicas.
static void s_make_due (dtkv_review_t *self)
{
    dtkv_node_t *const *nodes = (const void *) self->due.data;
    for (size_t i = 0; i < self->due.bytes / sizeof *nodes; i++) {
        const dtkv_path_t path = dtkv_review_path (self, nodes[i]);
        const dtkv_lifetime_t lifetime = {.owner = dtkv_node_lifetime (nodes[i]).owner,
                                          .ttl_ms = 1,
                                          .deadline_ms = self->now_ms + 1};
        dtkv_tree_renew (self->tree, self->change, nodes[i], &path, &lifetime);
        raft_pacer_charge (self->tree->pacer, DTKV_COST_ITEM_NS);
    }
}

void dtkv_review (dtkv_tree_t *tree, const dtkv_sessions_t *sessions, const dtkv_change_t *change,
                  uint64_t now_ms, dtkv_review_cause_t cause)
{
    dt_assert (tree->rules);
    if (tree->rules->is_partial) { // The last page of the copy brings another review.
        return;
    }
    dtkv_review_t self = {
        .tree = tree, .sessions = sessions, .change = change, .now_ms = now_ms, .cause = cause};
    DTKV_CALL (DTKV_ENTRY_ORDER, revoke, &self);
    if (tree->rules->in_force && cause.may_have_lost) {
        for (const dtkv_session_t *session = dtkv_sessions_behind (sessions, 0); session;
             session = dtkv_sessions_next (session)) {
            s_find_lost_nodes (&self, session);
        }
    }
    s_make_due (&self);
    dt_buffer_deinit (&self.path);
    dt_buffer_deinit (&self.due);
}

bool dtkv_review_is_useful (const dtkv_tree_t *tree)
{
    return tree->temporaries.owners_count > 0 || DTKV_FIRST_OF (DTKV_ENTRY_ORDER, has_grants, tree);
}
