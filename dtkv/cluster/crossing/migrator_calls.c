// How a job looks at its own group, and reaches other groups.

#include <stdlib.h>

#include "dtkv/cluster/crossing/migrator_internal.h"
#include "dtkv/cluster/reconciler/cluster_messages.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "raft/node/raft_node_inspect.h"
#include "transport/protocol/protocol_operation.h"

// The silence that ends a request. It doubles after a timeout, so that a slow disk gets through in the end.
#define CALL_NS CLUSTER_MS (1000)

enum { DOUBLINGS_MAX = 3, HOPS_MAX = 3 };

static void s_visit_core (void *argument, const raft_inspected_t *seen)
{
    raft_status_t status = {0};
    if (seen->core) {
        raft_core_status (seen->core, &status);
    }
    *(bool *) argument = status.caught_up;
}

bool migrator_leads (const migrator_job_t *job)
{
    const group_service_t *service = &job->migrator->service;
    bool leads = false;
    if (!service->is_stopping) {
        raft_node_inspect (
            raft_calls_node (service->calls),
            &(raft_inspection_t){RAFT_INSPECT_CORES, job->group_id, s_visit_core, &leads});
    }
    return leads && !service->is_stopping;
}

typedef struct {
    migrator_visit_fn *fn;
    void *argument;
    bool is_done;
} s_visit_t;

static void s_visit_machine (void *argument, const raft_inspected_t *seen)
{
    s_visit_t *visit = argument;
    if (dtkv_machine_is (seen->machine)) {
        visit->fn (visit->argument, dtkv_machine_store (seen->machine));
        visit->is_done = true;
    }
}

bool migrator_visit (const migrator_job_t *job, migrator_visit_fn *fn, void *argument)
{
    const group_service_t *service = &job->migrator->service;
    s_visit_t visit = {fn, argument, false};
    if (!service->is_stopping) {
        raft_node_inspect (
            raft_calls_node (service->calls),
            &(raft_inspection_t){RAFT_INSPECT_MACHINES, job->group_id, s_visit_machine, &visit});
    }
    return visit.is_done;
}

void migrator_pause (const migrator_job_t *job, int64_t duration_ns)
{
    const group_service_t *service = &job->migrator->service;
    if (!service->is_stopping) {
        (void) fiber_condition_wait (service->wanted, fiber_now_ns () + duration_ns);
    }
}

bool migrator_is_abandoned (const migrator_job_t *job, uint32_t group_id)
{
    const cluster_actor_t *cluster = job->migrator->service.cluster;
    return cluster && cluster_catalog_is_abandoned (&cluster->copy, group_id);
}

typedef struct {
    dtkv_step_t step;
    bool is_late;
} s_opening_t;

// Once a copy has pages, its ATTACH may be in the log without having been applied yet.
static void s_visit_opening (void *argument, dtkv_store_t *store)
{
    s_opening_t *opening = argument;
    const dtkv_migration_t *migration = dtkv_store_tree (store)->migration;
    const uint64_t checked = opening->step.checked_index;
    opening->is_late =
        migration->arrival.pages > 0 || (checked != 0 && migration->switch_index > checked);
}

// Propose a step on this node. An OPEN that comes after its move would hide the subtree again if that
// is empty. Replicas of all versions must apply an entry alike, so it has to stay out of the log.
static int s_propose (migrator_t *self, const raft_call_t *call, raft_call_reply_t *reply)
{
    static const uint8_t empty = 0x90;
    s_opening_t opening = {0};
    if (dtkv_step_read (&opening.step, (msgpack_slice_t){call->body, call->bytes}) &&
        opening.step.kind == DTKV_STEP_OPEN) {
        raft_call_t read = *call; // After a linearizable read, this replica is up to date.
        read.operation = PROTOCOL_SUBTREE_STATUS;
        read.body = &empty;
        read.bytes = 1;
        const int rc = raft_calls_request (self->service.calls, &read, reply);
        if (rc != 0 || reply->code != 0) {
            return rc;
        }
        const migrator_job_t job = {.migrator = self, .group_id = call->group_id};
        if (!migrator_visit (&job, s_visit_opening, &opening) || opening.is_late) {
            dt_buffer_clear (&reply->body);
            reply->code = DTKV_NOT_FOUND; // A source that still waits for this starts again.
            return 0;
        }
    }
    return raft_calls_request (self->service.calls, call, reply);
}

// Only a node itself can propose a step, so another node gets it as a message.
static int s_call_node (migrator_job_t *job, raft_call_t call)
{
    const group_service_t *service = &job->migrator->service;
    const bool is_remote = call.node_id != service->node_id;
    const bool is_step = call.operation == DTKV_STEP;
    const bool is_message = is_remote && is_step;
    if (is_remote) {
        cluster_actor_want_link (service->cluster, call.node_id);
    }
    call.operation = is_message ? CLUSTER_MOVE_STEP : call.operation;
    call.deadline_ns = fiber_now_ns () + (CALL_NS << job->timeouts);
    call.grace_ns = CLUSTER_GRACE_NS; // A subtree may be frozen meanwhile.
    const int rc = is_message ? raft_calls_message (service->calls, &call, &job->reply)
                   : is_step  ? s_propose (job->migrator, &call, &job->reply)
                              : raft_calls_request (service->calls, &call, &job->reply);
    if (rc != 0) {
        dt_buffer_clear (&job->reply.body);
        job->reply = (raft_call_reply_t){.code = rc == DT_ERR_TIMEOUT ? rc : DT_ERR_OUTCOME_UNKNOWN,
                                         .body = job->reply.body};
    }
    if (job->reply.code == DT_ERR_TIMEOUT) {
        job->timeouts += job->timeouts < DOUBLINGS_MAX;
    } else if (job->reply.code == 0) {
        job->timeouts = 0;
    }
    return abs (job->reply.code);
}

// Whether a code says that another node may do better.
static bool s_is_of_node (int code)
{
    switch (-code) {
    case DT_ERR_NOT_LEADER:
    case DT_ERR_UNKNOWN_GROUP:
    case DT_ERR_NOT_READY:
    case DT_ERR_TIMEOUT:
    case DT_ERR_STOPPING:
    case DT_ERR_DISK_FAILED:
    case DT_ERR_OUTCOME_UNKNOWN:
    case DT_ERR_DENIED:
        return true;
    default:
        return false;
    }
}

int migrator_call (migrator_job_t *job, group_route_t *route, uint32_t operation,
                   const dt_buffer_t *body)
{
    const group_service_t *service = &job->migrator->service;
    raft_call_t call = {.node_id = service->node_id,
                        .group_id = route ? route->id : job->group_id,
                        .operation = operation,
                        .body = body->data,
                        .bytes = body->bytes};
    if (!route) {
        call.read_mode = operation == PROTOCOL_TOPIC_READ ? PROTOCOL_READ_STALE : call.read_mode;
        return s_call_node (job, call);
    }
    // This node is asked first. It has the group, or probably knows who has.
    if (route->searches == 0) {
        route->node = service->node_id;
        route->searches = 1;
    }
    route->silent_ns = route->silent_ns ? route->silent_ns : fiber_now_ns ();
    for (int hops = 1;; hops++) {
        const uint32_t node_id = group_service_route (service, route);
        call.node_id = node_id != 0 ? node_id : service->node_id;
        const int code = s_call_node (job, call);
        if (!s_is_of_node (code)) {
            route->node = call.node_id;
            route->silent_ns = 0;
            return code;
        }
        route->node = job->reply.leader_id != call.node_id ? job->reply.leader_id : 0;
        if (route->node == 0 || hops == HOPS_MAX) {
            return code;
        }
    }
}

int migrator_step (migrator_job_t *job, group_route_t *route, const dtkv_step_t *step)
{
    dt_buffer_t payload = {0};
    dtkv_step_write (step, &payload);
    const int code = migrator_call (job, route, DTKV_STEP, &payload);
    dt_buffer_deinit (&payload);
    return code;
}

void migrator_answer (void *argument, const raft_call_asked_t *asked, raft_call_reply_t *reply)
{
    migrator_t *self = argument;
    dtkv_step_t step;
    if (asked->group_id == 0 ||
        !dtkv_step_read (&step, (msgpack_slice_t){asked->body, asked->bytes})) {
        reply->code = DT_ERR_MALFORMED;
        return;
    }
    const raft_call_t call = {.node_id = self->service.node_id,
                              .group_id = asked->group_id,
                              .operation = DTKV_STEP,
                              .body = asked->body,
                              .bytes = asked->bytes,
                              .deadline_ns = asked->deadline_ns};
    if (s_propose (self, &call, reply) != 0) {
        reply->code = DT_ERR_OUTCOME_UNKNOWN;
    }
}
