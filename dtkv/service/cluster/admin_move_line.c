// Moves that wait for others: behind earlier plans, or without a catalog, in the line of the group
// where their path begins.

#include <stdio.h>

#include "dtkv/client/wire/client_paths.h"
#include "dtkv/service/cluster/admin_move.h"
#include "dtkv/service/cluster/admin_work.h"
#include "dtkv/service/service_retry.h"
#include "transport/protocol/msgpack_writer.h"

enum { S_RETRY_MS = 100, S_LOOK_MS = 10 };

static dt_call_options_t s_options (const service_caller_t *caller, uint32_t group)
{
    return (dt_call_options_t){.group = group, .timeout_ms = caller->timeout_ms};
}

// The status points into self->result.
static int s_status (admin_move_t *self, uint32_t group, protocol_subtree_status_t *status)
{
    const service_caller_t *caller = self->reconciler.caller;
    const int code =
        admin_subtree_status (caller->client, s_options (caller, group), status, &self->result);
    *status = code == DT_SUCCESS ? *status : (protocol_subtree_status_t){0};
    return code;
}

static bool s_is_above (const void *path, size_t bytes, const cluster_subtree_t *subtree)
{
    return bytes > 0 && client_path_is_below (dt_bytes (subtree->path, subtree->path_bytes),
                                              dt_bytes (path, bytes));
}

static void s_take_waiting (cluster_plan_t *move, const protocol_waiting_t *waiting)
{
    move->state = CLUSTER_PLAN_QUEUED;
    move->token = waiting->token;
    move->goal.flags = waiting->target == 0 ? CLUSTER_PLAN_TO_PARENT : 0;
    move->goal.subtree.target = waiting->target ? waiting->target : move->goal.subtree.target;
    admin_take_text (move->message, sizeof move->message,
                     dt_bytes (waiting->note.data, waiting->note.bytes));
}

bool admin_move_find_waiting (admin_move_t *self)
{
    protocol_subtree_status_t status;
    (void) s_status (self, self->reconciler.caller->group, &status);
    for (protocol_waiting_t waiting; protocol_waiting_next (&waiting, &status.line);) {
        if (cluster_subtree_is_at (&self->plan.goal.subtree, waiting.path.data,
                                   waiting.path.bytes)) {
            s_take_waiting (&self->plan, &waiting);
            return true;
        }
    }
    return false;
}

uint32_t admin_move_find_carrier (admin_move_t *self)
{
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    const uint32_t group = subtree->holder ? subtree->holder : subtree->source;
    const cluster_catalog_t *catalog = &self->reconciler.catalog;
    uint32_t target = 0;
    if (self->catalog_code == DT_SUCCESS) {
        for (size_t i = 0; i < catalog->plans_count; i++) {
            const cluster_subtree_t *other = &catalog->plans[i].goal.subtree;
            if (!cluster_plan_has_ended (&catalog->plans[i]) && other->source == group &&
                s_is_above (other->path, other->path_bytes, subtree)) {
                target = other->target;
            }
        }
        return target;
    }
    protocol_subtree_status_t status;
    (void) s_status (self, self->reconciler.caller->group, &status);
    for (protocol_waiting_t other; protocol_waiting_next (&other, &status.line);) {
        if (s_is_above (other.path.data, other.path.bytes, subtree)) {
            target = other.target ? other.target : UINT32_MAX; // Its parent's group is not known.
        }
    }
    const protocol_departure_t *running = &status.departure;
    const bool is_carried = target == 0 && s_status (self, group, &status) == DT_SUCCESS &&
                            protocol_subtree_is_running (running->phase) &&
                            s_is_above (running->path.data, running->path.bytes, subtree);
    return is_carried ? running->target : target;
}

bool admin_move_is_behind (admin_move_t *self)
{
    const cluster_subtree_t *subtree = &self->plan.goal.subtree;
    const cluster_catalog_t *catalog = &self->reconciler.catalog;
    if (self->catalog_code == DT_SUCCESS) {
        (void) admin_reconciler_read (&self->reconciler, 0);
        for (size_t i = 0; i < catalog->plans_count; i++) {
            const cluster_plan_t *plan = &catalog->plans[i];
            if (plan->goal.kind == CLUSTER_PLAN_SUBTREE && !cluster_plan_has_ended (plan) &&
                cluster_subtree_conflicts (&plan->goal.subtree, subtree)) {
                return true;
            }
        }
        return false;
    }
    const uint32_t groups[] = {self->reconciler.caller->group, subtree->source, subtree->target};
    for (size_t i = 0; i < sizeof groups / sizeof *groups; i++) {
        protocol_subtree_status_t status;
        (void) s_status (self, groups[i], &status);
        if (i == 0 ? status.line.bytes > 0 : protocol_subtree_is_running (status.departure.phase)) {
            return true;
        }
    }
    return false;
}

// Send a request that is safe to repeat to the group of the line, and free its body.
static int s_send (admin_move_t *self, dt_admin_t operation, dt_buffer_t *body)
{
    const service_caller_t *caller = self->reconciler.caller;
    const dt_call_options_t options = s_options (caller, caller->group);
    service_retry_t retry = service_retry (caller->timeout_ms, S_RETRY_MS, caller->is_interrupted);
    int code;
    do {
        dt_result_free (&self->result);
        code = dt_client_admin (caller->client, operation, dt_bytes (body->data, body->bytes),
                                &options, &self->result);
    } while (code != DT_CHANGE_BUSY && service_retry_again (&retry, &code, self->result));
    dt_buffer_deinit (body);
    return code;
}

int admin_move_join_line (admin_move_t *self)
{
    service_caller_t *caller = self->reconciler.caller;
    cluster_plan_t *move = &self->plan;
    const cluster_subtree_t *subtree = &move->goal.subtree;
    dt_buffer_t path = {0};
    dt_buffer_t body = {0};
    dt_buffer_printf (&path, PROTOCOL_LINE_PREFIX);
    dt_buffer_append (&path, subtree->path, subtree->path_bytes);
    msgpack_write_array (&body, 4);
    msgpack_write_bin (&body, path.data, (uint32_t) path.bytes);
    msgpack_write_uint (&body, self->destination == ADMIN_MOVE_TO_PARENT ? 0 : subtree->target);
    msgpack_write_uint (&body, 0);
    msgpack_write_uint (&body, move->token);
    dt_buffer_deinit (&path);
    const int code = s_send (self, DT_ADMIN_SUBTREE_MOVE, &body);
    if (code != DT_SUCCESS) {
        const bool has_line = code == DT_CHANGE_BUSY || code == DT_OUTCOME_UNKNOWN;
        return has_line || service_may_pass (code) ? code : DT_NOT_FOUND;
    }
    const service_retry_t retry =
        service_retry (caller->timeout_ms, S_LOOK_MS, caller->is_interrupted);
    move->state = CLUSTER_PLAN_QUEUED;
    do {
        (void) admin_move_poll (caller, move);
    } while (move->state == CLUSTER_PLAN_QUEUED && !move->message[0] &&
             service_retry_wait (&retry));
    if (move->state != CLUSTER_PLAN_CANCELLED && move->state != CLUSTER_PLAN_FAILED) {
        return DT_SUCCESS;
    }
    move->message[0] = '\0';
    return DT_NOT_FOUND; // The source repeats its refusal, or knows the token and changes nothing.
}

int admin_move_leave_line (admin_move_t *self)
{
    const cluster_subtree_t asked = self->plan.goal.subtree;
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_uint (&body, self->plan.token);
    const int code = s_send (self, DT_ADMIN_SUBTREE_CANCEL, &body);
    // That is the answer of a group that runs another move, if this one has just begun elsewhere.
    const int rc = code == DT_SUCCESS || code == DT_CHANGE_BUSY
                       ? admin_move_poll (self->reconciler.caller, &self->plan)
                       : code;
    // The subtree may be in the target only because an earlier move has yet to take it away.
    if (self->plan.state == CLUSTER_PLAN_DONE && self->plan.goal.subtree.target == asked.source) {
        self->plan.state = CLUSTER_PLAN_CANCELLED;
        self->plan.steps_done = 0;
    }
    self->plan.message[0] = '\0';
    return rc;
}

// The source that was expected does not know the move, so look where the subtree is now.
static int s_trace (admin_move_t *look, cluster_plan_t *move)
{
    service_caller_t *caller = look->reconciler.caller;
    admin_work_t work = {.caller = caller, .group = caller->group};
    const uint32_t root = admin_work_group_id (&work);
    const cluster_subtree_t *found = &look->plan.goal.subtree;
    const int code = root ? admin_move_descend (look, root) : DT_NOT_READY;
    if (code != DT_SUCCESS && code != DT_BAD_CHANGE) {
        return code;
    }
    if (code == DT_SUCCESS && look->plan.token != move->token &&
        (move->goal.flags & CLUSTER_PLAN_TO_PARENT ? found->holder == 0
                                                   : found->source == move->goal.subtree.target)) {
        move->goal.subtree.target = found->source;
        move->state = CLUSTER_PLAN_DONE;
        move->steps_done = move->steps_total;
        return DT_SUCCESS;
    }
    if (move->state != CLUSTER_PLAN_QUEUED) {
        return DT_NOT_FOUND;
    }
    move->goal.subtree = *found; // It still has the target, unless another move of the path runs.
    move->state = CLUSTER_PLAN_RUNNING;
    const int known = code == DT_SUCCESS ? admin_subtree_poll (caller, move) : DT_NOT_FOUND;
    if (known == DT_NOT_FOUND && code == DT_BAD_CHANGE) {
        move->state = CLUSTER_PLAN_FAILED;
        admin_take_text (move->message, sizeof move->message, look->result->message);
    } else if (known == DT_NOT_FOUND) {
        move->state = CLUSTER_PLAN_CANCELLED;
        snprintf (move->message, sizeof move->message,
                  "it has not begun; if nobody has cancelled it, the node's log says why");
    }
    return known == DT_NOT_FOUND ? DT_SUCCESS : known;
}

int admin_move_poll (service_caller_t *caller, cluster_plan_t *move)
{
    admin_move_t look = {.reconciler.caller = caller, .plan.goal = move->goal};
    protocol_subtree_status_t status = {0};
    const bool was_waiting = move->state == CLUSTER_PLAN_QUEUED;
    int code = was_waiting ? s_status (&look, caller->group, &status) : DT_SUCCESS;
    bool waits = false;
    for (protocol_waiting_t waiting; !waits && protocol_waiting_next (&waiting, &status.line);) {
        waits = waiting.token == move->token;
        if (waits) {
            s_take_waiting (move, &waiting);
        }
    }
    if (code == DT_SUCCESS && !waits) {
        move->message[0] = '\0';
        code = admin_subtree_poll (caller, move);
        if (code == DT_SUCCESS && move->state == CLUSTER_PLAN_QUEUED) {
            move->state = CLUSTER_PLAN_RUNNING;
        }
        if (code == DT_NOT_FOUND || (was_waiting && code == DT_UNKNOWN_GROUP)) {
            code = s_trace (&look, move);
        }
    }
    dt_result_free (&look.result);
    return code;
}
