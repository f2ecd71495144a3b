// Removes the group that was created for a move which has failed or been cancelled, if no client has.
// Each group is judged only once, because it may be used later, and its id may be given out again.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/reconciler/reconciler_plans_internal.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_subtree.h"

static bool s_has_left_target (const cluster_plan_t *plan)
{
    return plan->goal.kind == CLUSTER_PLAN_SUBTREE && cluster_plan_has_ended (plan) &&
           plan->state != CLUSTER_PLAN_DONE &&
           protocol_subtree_has_own_target (plan->token, plan->goal.subtree.target);
}

static reconciler_target_t *s_record_of (reconciler_plans_t *self, uint64_t plan_id)
{
    reconciler_target_t *spare = NULL;
    for (reconciler_target_t *each = self->targets; each < self->targets + CLUSTER_PLANS_MAX;
         each++) {
        if (each->plan_id == plan_id) {
            return each;
        }
        spare = cluster_catalog_plan (reconciler_plans_view (self), each->plan_id) ? spare : each;
    }
    dt_assert (spare); // There are as many slots as plans.
    *spare = (reconciler_target_t){.plan_id = plan_id};
    return spare;
}

static int s_judge (reconciler_target_t *target, reconciler_calls_t *calls)
{
    dt_buffer_t body = {0};
    dt_buffer_t reply = {0};
    protocol_subtree_status_t status;
    msgpack_write_array (&body, 1);
    msgpack_write_array (&body, 0);
    const int rc =
        reconciler_calls_ask (calls, PROTOCOL_SUBTREE_STATUS, &body, "report the moves of", &reply);
    target->is_judged =
        rc == 0 &&
        protocol_subtree_status_read (&status, (msgpack_slice_t){reply.data, reply.bytes}) &&
        !protocol_subtree_has_copy (&status);
    const bool is_unused = target->is_judged && protocol_subtree_is_unused (&status);
    for (uint32_t i = 0; is_unused && i < calls->config.members_count; i++) {
        (void) cluster_ids_add (&target->left, calls->config.members[i].id);
    }
    dt_buffer_deinit (&body);
    dt_buffer_deinit (&reply);
    return rc;
}

// A node refuses if the group has been mounted since, or takes part in another move.
static int s_remove (reconciler_plans_t *self, reconciler_target_t *target,
                     reconciler_calls_t *calls)
{
    const cluster_ids_t nodes = target->left;
    int rc = 0;
    dt_assert (target->is_judged || nodes.count == 0);
    for (uint32_t i = 0; i < nodes.count && !reconciler_is_over (rc); i++) {
        if (!reconciler_can_call (reconciler_plans_view (self), nodes.ids[i])) {
            continue;
        }
        rc = reconciler_calls_retire (calls, nodes.ids[i]);
        if (rc == 0) {
            target->has_begun = true;
            cluster_ids_remove (&target->left, nodes.ids[i]);
            dt_log_info (self->port->env, "plans",
                         "node %" PRIu32 " has removed group %" PRIu32
                         ", which was created for plan %" PRIu64 " and is unused",
                         nodes.ids[i], calls->group_id, target->plan_id);
        } else if (!target->has_begun) {
            break;
        }
    }
    if (nodes.count > 0 && !target->has_begun) { // The verdict may be out of date by the next try.
        *target = (reconciler_target_t){.plan_id = target->plan_id};
    }
    return rc;
}

int reconciler_plans_drop_targets (reconciler_plans_t *self, uint64_t since_ms)
{
    const dt_env_t *env = self->port->env;
    int rc = 0;
    // Plans may make way while the fiber is suspended. One that is skipped is found next time.
    for (size_t i = 0; !reconciler_is_over (rc) && i < reconciler_plans_view (self)->plans_count;
         i++) {
        const cluster_catalog_t *view = reconciler_plans_view (self);
        const cluster_plan_t *plan = &view->plans[i];
        if (!s_has_left_target (plan) || plan->ended_ms < since_ms) {
            continue;
        }
        const uint32_t group = plan->goal.subtree.target;
        reconciler_target_t *target = s_record_of (self, plan->id);
        target->is_judged |= !cluster_catalog_group (view, group);
        if ((uint64_t) env->wall_ms (env) < plan->ended_ms + PROTOCOL_SUBTREE_UNUSED_MS ||
            reconciler_plans_holder (view, group) != 0) {
            continue;
        }
        reconciler_calls_t *calls = dt_zalloc (1, sizeof *calls);
        calls->port = self->port;
        calls->group_id = self->swept_group = group;
        rc = target->is_judged ? 0 : s_judge (target, calls);
        rc = rc == 0 ? s_remove (self, target, calls) : rc;
        self->swept_group = 0;
        free (calls);
    }
    return reconciler_is_over (rc) ? rc : 0;
}
