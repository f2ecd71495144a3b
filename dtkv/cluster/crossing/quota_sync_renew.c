// How a group renews its figures for a write that they would refuse.
//
// The message is a kind and a path, as for dtkv_exchange_sources. The group's leader first passes it on
// along those links, so that the neighbours' answers are new too. It then waits for a round of its own,
// and replies. A node that does not lead the group replies with NOT_LEADER and the leader's id, or 0.
//
// Nothing depends on a renewal for its correctness, so a group that does not answer is passed over.

#include "base/dt_assert.h"
#include "dtkv/cluster/crossing/quota_sync_internal.h"
#include "dtkv/cluster/reconciler/cluster_messages.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "raft/node/raft_node_inspect.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/msgpack_writer.h"

#define RENEWAL_NS CLUSTER_MS (4000)
#define SILENCE_NS CLUSTER_MS (400)

enum { HOPS_MAX = 4 }; // Nodes that are asked in the search for a leader.

typedef struct {
    quota_sync_t *sync;
    const raft_call_asked_t *asked;
    uint32_t kind;
    msgpack_slice_t path; // It points into the message.
    raft_status_t status;
    dt_buffer_t sources;
} s_job_t;

static void s_ask (const group_service_t *service, uint32_t group, uint64_t kind,
                   msgpack_slice_t path, int64_t deadline_ns)
{
    dt_assert (group != 0);
    dt_buffer_t body = {0};
    msgpack_write_uint (&body, kind);
    msgpack_write_bin (&body, path.data, (uint32_t) path.bytes);
    group_route_t route = {.id = group, .node = service->node_id};
    for (int hops = 0; hops < HOPS_MAX && fiber_now_ns () < deadline_ns && !service->is_stopping &&
                       group_service_route (service, &route) != 0;
         hops++) {
        if (route.node != service->node_id) {
            cluster_actor_want_link (service->cluster, route.node);
        }
        const int64_t spare_ns = deadline_ns - fiber_now_ns () - SILENCE_NS;
        const int64_t grace_ns = spare_ns > 0 ? spare_ns : 0;
        raft_call_reply_t reply = {0};
        const int rc = raft_calls_message (service->calls,
                                           &(raft_call_t){.node_id = route.node,
                                                          .group_id = group,
                                                          .operation = CLUSTER_QUOTAS,
                                                          .body = body.data,
                                                          .bytes = body.bytes,
                                                          .deadline_ns = deadline_ns - grace_ns,
                                                          .grace_ns = grace_ns},
                                           &reply);
        dt_buffer_deinit (&reply.body);
        if (rc != 0 || reply.code != DT_ERR_NOT_LEADER) {
            break;
        }
        route.node = reply.leader_id != route.node ? reply.leader_id : 0;
    }
    dt_buffer_deinit (&body);
}

void quota_sync_renew (const group_service_t *service, uint32_t group, msgpack_slice_t path)
{
    s_ask (service, group, DTKV_SOURCES_OF_WRITE, path, fiber_now_ns () + RENEWAL_NS);
}

static void s_visit_core (void *argument, const raft_inspected_t *seen)
{
    if (seen->core) {
        raft_core_status (seen->core, &((s_job_t *) argument)->status);
    }
}

static void s_visit_machine (void *argument, const raft_inspected_t *seen)
{
    s_job_t *job = argument;
    if (dtkv_machine_is (seen->machine)) {
        dtkv_exchange_sources (dtkv_store_tree (dtkv_machine_store (seen->machine)), job->kind,
                               job->path, &job->sources);
    }
}

// A round that is under way may have asked too early.
static void s_await_round (quota_sync_t *self, uint32_t group, int64_t deadline_ns)
{
    dt_assert (self->begun - self->finished <= 1);
    if (!self->ended || self->service.is_stopping) {
        return;
    }
    const uint64_t round = self->begun + 1;
    dt_buffer_append (&self->hurried, &group, sizeof group);
    fiber_condition_signal_later (self->service.wanted);
    self->waiting++;
    while (self->finished < round && !self->service.is_stopping &&
           fiber_condition_wait (self->ended, deadline_ns) == 0) {
    }
    self->waiting--;
}

static void s_renew (void *argument)
{
    s_job_t *job = argument;
    const group_service_t *service = &job->sync->service;
    const uint32_t group = job->asked->group_id;
    raft_node_t *node = raft_calls_node (service->calls);
    raft_node_inspect (node, &(raft_inspection_t){RAFT_INSPECT_CORES, group, s_visit_core, job});
    if (!job->status.caught_up) {
        return;
    }
    raft_node_inspect (node,
                       &(raft_inspection_t){RAFT_INSPECT_MACHINES, group, s_visit_machine, job});
    // A silent neighbour must leave time for the others, and for this group's own round.
    const int64_t deadline_ns = job->asked->deadline_ns;
    msgpack_cursor_t cursor = dtkv_cursor_of (job->sources.data, job->sources.bytes);
    while (msgpack_cursor_left (&cursor) > 0) {
        const uint64_t kind = msgpack_cursor_uint (&cursor);
        const uint32_t neighbour = (uint32_t) msgpack_cursor_uint (&cursor);
        const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
        dt_assert (cursor.rc == 0);
        s_ask (service, neighbour, kind, path, deadline_ns - (deadline_ns - fiber_now_ns ()) / 3);
    }
    if (job->sources.bytes > 0) {
        s_await_round (job->sync, group, deadline_ns);
    }
}

void quota_sync_answer_renewal (void *argument, const raft_call_asked_t *asked,
                                raft_call_reply_t *reply)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (asked->body, asked->bytes);
    s_job_t job = {.sync = argument, .asked = asked};
    job.kind = (uint32_t) msgpack_cursor_uint_max (&cursor, DTKV_SOURCES_OF_WRITE);
    job.path = msgpack_cursor_bytes (&cursor);
    if (!msgpack_cursor_finished (&cursor)) {
        reply->code = DT_ERR_MALFORMED;
        return;
    }
    group_service_run_apart (s_renew, &job);
    if (!job.status.caught_up) {
        reply->code = DT_ERR_NOT_LEADER;
        reply->leader_id = job.status.leader;
    }
    dt_buffer_deinit (&job.sources);
}
