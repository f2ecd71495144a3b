// The operator of the runs that use plans. The reconciler then starts and cancels the moves, and other
// plans move the groups' replicas from node to node meanwhile.

#include <inttypes.h>
#include <stdio.h>

#include "dtkv/cluster/catalog/cluster_wire.h"
#include "dtkv/cluster/reconciler/reconciler_plans.h"
#include "tests/sim/sim_moves_internal.h"
#include "transport/protocol/protocol_catalog.h"

#define MS SIM_CLUSTER_MS

enum {
    PLANS_MAX = CLUSTER_PLANS_MAX - 1, // The catalog must remember all plans, and the last move.
    CANCEL_WITHIN_MS = 200,
};

// What the reconciler knows; NULL if there is none.
static const cluster_catalog_t *s_view (const sim_moves_t *self)
{
    const cluster_catalog_t *newest = NULL;
    for (uint32_t i = 0; i < self->cluster->nodes_count; i++) {
        const sim_cluster_node_t *node = &self->cluster->nodes[i];
        const cluster_catalog_t *view =
            sim_cluster_node_up (node) ? cluster_actor_view (sim_node_cluster_actor (node->node))
                                       : NULL;
        newest = view && (!newest || view->version > newest->version) ? view : newest;
    }
    return newest;
}

static void s_on_reply (sim_moves_t *self, sim_moves_client_t *client,
                        const protocol_reply_t *reply)
{
    sim_say (self, "%s: code %u %.*s", protocol_operation_name (client->call.operation),
             reply->code, (int) reply->message.bytes,
             reply->message.data ? (const char *) reply->message.data : "");
    if (reply->code == DTKV_SUCCESS && sim_moves_chance (self, 4)) {
        client->next_ns = sim_moves_within (self, MS (CANCEL_WITHIN_MS));
    }
}

static void s_submit (sim_moves_t *self, const cluster_goal_t *goal)
{
    sim_moves_call_t call = {.operation = PROTOCOL_PLAN_SUBMIT, .done = s_on_reply};
    dt_buffer_t *body = sim_moves_call (self, &self->clients[SIM_MOVES_OPERATOR], call, 0);
    sim_wire_write_plan (body, goal, ++self->plans_count, false);
}

void sim_moves_submit (sim_moves_t *self, const sim_moves_move_t *move)
{
    cluster_goal_t goal = {
        .kind = CLUSTER_PLAN_SUBTREE,
        .subtree = {.source = move->source, .target = move->target, .holder = move->holder}};
    goal.subtree.path_bytes =
        (uint32_t) snprintf (goal.subtree.path, sizeof goal.subtree.path, "%s", move->tree->path);
    s_submit (self, &goal);
}

static void s_drain_or_add (sim_moves_t *self, const cluster_catalog_t *view)
{
    const cluster_node_t *node = &view->nodes[dt_random_below (&self->random, view->nodes_count)];
    uint32_t kind = node->state == CLUSTER_NODE_ACTIVE ? CLUSTER_PLAN_DRAIN : CLUSTER_PLAN_ADD;
    sim_say (self, "%s node %u", cluster_plan_kind_name (kind), node->id);
    s_submit (self, &(cluster_goal_t){.kind = kind, .node = node->id});
}

bool sim_moves_tend_plans (sim_moves_t *self)
{
    const cluster_catalog_t *view = s_view (self);
    if (!view || view->nodes_count == 0 || self->plans_count >= PLANS_MAX) {
        return true;
    }
    const cluster_plan_t *last = view->plans_count ? &view->plans[view->plans_count - 1] : NULL;
    if (last && !cluster_plan_has_ended (last) && sim_moves_chance (self, 4)) {
        sim_moves_call_t call = {.operation = PROTOCOL_PLAN_CANCEL, .done = s_on_reply};
        msgpack_write_uint (sim_moves_call (self, &self->clients[SIM_MOVES_OPERATOR], call, 1),
                            last->id);
        return true;
    }
    if (self->cluster->nodes_count > 3 && sim_moves_chance (self, 8)) {
        s_drain_or_add (self, view);
        return true;
    }
    return false;
}

void sim_moves_restart_failed (sim_moves_t *self)
{
    for (uint32_t i = 0; i < self->cluster->nodes_count; i++) {
        sim_cluster_node_t *node = &self->cluster->nodes[i];
        if (sim_cluster_node_up (node) &&
            (sim_node_list_has_failed (node->node) ||
             sim_node_group_has_failed (node->node, protocol_catalog_group (1)))) {
            sim_director_restart (node);
        }
    }
}

// A part that keeps versions may also move back without a plan, so that its directory can join it.
static uint32_t s_planned_switches (const sim_moves_t *self, const cluster_catalog_t *view)
{
    bool has_versions = false;
    for (size_t i = 0; i < sizeof self->trees / sizeof *self->trees; i++) {
        has_versions |= self->trees[i].versions_kept > 0;
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->switches; i++) {
        for (size_t k = 0; k < view->plans_count; k++) {
            count += reconciler_plans_move_token (&view->plans[k]) == self->switched[i];
        }
    }
    return has_versions ? count : self->switches;
}

bool sim_moves_plans_rest (const sim_moves_t *self, char why[SIM_WHY_BYTES])
{
    const cluster_catalog_t *view = s_view (self);
    if (!view) {
        return sim_lacks (why, "there is no reconciler");
    }
    uint32_t done = 0;
    for (const cluster_plan_t *plan = view->plans; plan < view->plans + view->plans_count; plan++) {
        if (!cluster_plan_has_ended (plan)) {
            return sim_lacks (why, "plan %" PRIu64 " (%s) has not ended: %s", plan->id,
                              cluster_plan_kind_name (plan->goal.kind), plan->message);
        }
        // A plan that had nothing left to do says so.
        done += plan->goal.kind == CLUSTER_PLAN_SUBTREE && plan->state == CLUSTER_PLAN_DONE &&
                !plan->message[0];
    }
    if (done != s_planned_switches (self, view)) {
        return sim_lacks (why, "subtrees have moved %u times, and %u plans are done",
                          s_planned_switches (self, view), done);
    }
    return true;
}
