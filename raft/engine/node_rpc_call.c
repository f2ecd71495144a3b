// dt_rpc_call: a node call with the operation rpc, which a fiber of the cluster actor makes.
//
// A call that is lost has an unknown outcome. So it is sent only to a node that has just answered, and
// otherwise waits for a ping, which may be repeated. All limits are per called node, so that a dead one
// takes nothing from the others.

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "raft/engine/node_fibers.h"
#include "raft/engine/node_local.h"
#include "raft/engine/node_rpc.h"
#include "raft/hosting/raft_calls_actor.h"
#include "raft/hosting/raft_calls_link.h"
#include "transport/net/net_rpc.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_request.h"

enum {
    CALLS_MAX = 128,
    BYTES_MAX = 2 * DT_RPC_BYTES_MAX,
    ALIVE_MS = 100,    // An answer saves the ping for so long.
    PING_MS = 250,     // The first ping's timeout. It doubles up to SILENCE_MS.
    PAUSE_MS = 20,     // Between two pings.
    SILENCE_MS = 5000, // A call does not wait longer for a node that sends nothing at all.
    GRACE_MS = 250,    // The caller waits so much longer than the fiber, which knows the reason.
};

typedef struct node_rpc_peer {
    struct node_rpc_peer *next; // In local->called.
    uint32_t node_id;           // It may be this node's.
    size_t calls, bytes;       // In flight. local->lock guards these, and only fibers use the rest.
    int64_t alive_until_ns;    // Calls need no ping before this time.
    int obstacle;              // The result of calls whose time runs out before they are sent.
    bool is_pinged;            // One fiber pings for all.
    fiber_condition_t *pinged; // Owned.
} s_peer_t;

typedef struct {
    node_local_t *local;     // Borrowed.
    s_peer_t *peer;          // Where it is counted.
    size_t bytes;            // Of the payload.
    int64_t deadline_ns;     // Of the request.
    dt_buffer_t body;        // Owned.
    raft_call_reply_t reply; // Owned. The fiber's until it wakes the caller.
    dt_future_t *future;     // The caller's, if that is a fiber.
    pthread_cond_t done;     // Wakes a thread.
    bool is_done;            // Guarded by local->lock.
    atomic_bool is_taken;    // By the fiber to send it, or by the caller to withdraw it.
    atomic_int users;        // The last of the two frees it.
} s_call_t;

static void s_release (s_call_t *call)
{
    if (atomic_fetch_sub (&call->users, 1) == 1) {
        pthread_cond_destroy (&call->done);
        dt_buffer_deinit (&call->body);
        dt_buffer_deinit (&call->reply.body);
        free (call);
    }
}

static s_peer_t **s_find_peer (node_local_t *local, uint32_t node_id)
{
    s_peer_t **place = &local->called;
    while (*place && (*place)->node_id != node_id) {
        place = &(*place)->next;
    }
    return place;
}

static void s_remove_peer (s_peer_t **place)
{
    s_peer_t *peer = *place;
    dt_assert (peer->calls == 0);
    *place = peer->next;
    fiber_condition_destroy (&peer->pinged);
    free (peer);
}

void node_rpc_forget_peers (node_local_t *local)
{
    while (local->called) {
        s_remove_peer (&local->called);
    }
}

// --- in the cluster actor ------------------------------------------------------------------------

// It ends before the call's deadline if it is lost, or if the node is silent for `patience_ms`.
static int s_request (s_call_t *call, raft_call_t request, int64_t patience_ms,
                      raft_call_reply_t *reply)
{
    const int64_t until_ns = fiber_now_ns () + NODE_LOCAL_MS (patience_ms);
    request.has_own_limit = true;
    request.node_id = call->peer->node_id;
    request.deadline_ns = until_ns < call->deadline_ns ? until_ns : call->deadline_ns;
    request.grace_ns = call->deadline_ns - request.deadline_ns;
    const int rc = raft_calls_request (node_calls (call->local->node), &request, reply);
    if (rc == 0 && reply->code != DT_ERR_DENIED && reply->code != DT_ERR_STOPPING &&
        reply->code != DT_ERR_OUTCOME_UNKNOWN) {
        call->peer->alive_until_ns = fiber_now_ns () + NODE_LOCAL_MS (ALIVE_MS);
        call->peer->obstacle = DT_ERR_TIMEOUT;
    }
    return rc;
}

static bool s_is_alive (const s_call_t *call)
{
    return call->peer->node_id == call->local->config->node_id ||
           fiber_now_ns () < call->peer->alive_until_ns;
}

// False: the node is unknown. Groups that are starting may still name it, or come to trust this node.
static bool s_ping (s_call_t *call, int64_t patience_ms)
{
    s_peer_t *peer = call->peer;
    node_t *node = call->local->node;
    const bool was_ready = node_ready (node);
    const int rc = raft_calls_find_link (node_calls (node), peer->node_id, call->deadline_ns);
    if (rc == DT_ERR_NOT_FOUND) {
        peer->obstacle = rc;
        if (was_ready) {
            return false;
        }
    } else if (rc == 0) {
        raft_call_reply_t reply = {0};
        (void) s_request (call, (raft_call_t){.operation = PROTOCOL_PING}, patience_ms, &reply);
        // A ping that the deadline has cut short does not disprove a refusal.
        if (peer->obstacle != DT_ERR_DENIED || fiber_now_ns () < call->deadline_ns) {
            peer->obstacle = reply.code == DT_ERR_DENIED ? DT_ERR_DENIED : DT_ERR_TIMEOUT;
        }
        dt_buffer_deinit (&reply.body);
    }
    if (!s_is_alive (call)) {
        (void) fiber_sleep_until (fiber_now_ns () + NODE_LOCAL_MS (PAUSE_MS));
    }
    return true;
}

// Wait until the call may be sent.
static int s_reach (s_call_t *call)
{
    s_peer_t *peer = call->peer;
    int64_t patience_ms = PING_MS;
    while (!call->local->is_stopping && !call->is_taken && fiber_now_ns () < call->deadline_ns) {
        if (s_is_alive (call)) {
            return atomic_exchange (&call->is_taken, true) ? DT_ERR_CANCELLED : 0;
        }
        if (peer->is_pinged) {
            (void) fiber_condition_wait (peer->pinged, call->deadline_ns);
            continue;
        }
        peer->is_pinged = true;
        const bool is_known = s_ping (call, patience_ms);
        peer->is_pinged = false;
        fiber_condition_signal_all (peer->pinged);
        if (!is_known) {
            break;
        }
        patience_ms *= 2 * patience_ms < SILENCE_MS ? 2 : 1;
    }
    return call->local->is_stopping ? DT_ERR_STOPPING : peer->obstacle;
}

static void s_finish (s_call_t *call, int rc)
{
    if (rc != 0) {
        call->reply = (raft_call_reply_t){.code = rc, .body = call->reply.body};
    }
    s_peer_t *peer = call->peer;
    pthread_mutex_lock (&call->local->lock);
    call->is_done = true;
    peer->bytes -= call->bytes;
    if (--peer->calls == 0 && !s_is_alive (call)) {
        s_remove_peer (s_find_peer (call->local, peer->node_id));
    }
    pthread_mutex_unlock (&call->local->lock);
    if (call->future) {
        (void) dt_future_complete (call->future, 0, NULL, 0); // The caller may have left.
    } else {
        pthread_cond_signal (&call->done);
    }
    s_release (call);
}

static void s_run (void *argument)
{
    s_call_t *call = argument;
    const raft_call_t request = {
        .operation = PROTOCOL_RPC, .body = call->body.data, .bytes = call->body.bytes};
    int rc = s_reach (call);
    if (rc == 0 && s_request (call, request, SILENCE_MS, &call->reply) != 0) {
        rc = DT_ERR_OUTCOME_UNKNOWN;
    }
    s_finish (call, rc);
}

static fiber_group_t *s_group (const node_local_t *local)
{
    return actor_group (raft_calls_actor (node_calls (local->node)));
}

static void s_begin (void *argument)
{
    s_call_t *call = argument;
    if (!fiber_start (s_group (call->local), "rpc", s_run, call, NULL)) {
        s_finish (call, DT_ERR_BUSY);
    }
}

// --- in the caller -------------------------------------------------------------------------------

// Under the lock.
static int s_queue (s_call_t *call, uint32_t node_id)
{
    if (call->local->is_stopping) {
        return DT_ERR_STOPPING;
    }
    s_peer_t **place = s_find_peer (call->local, node_id);
    if (!*place) {
        const s_peer_t peer = {
            .node_id = node_id, .obstacle = DT_ERR_TIMEOUT, .pinged = fiber_condition_new ("ping")};
        *place = dt_memdup (&peer, sizeof peer);
    }
    s_peer_t *peer = call->peer = *place;
    if (peer->calls == CALLS_MAX || peer->bytes + call->bytes > BYTES_MAX) {
        return DT_ERR_BUSY;
    }
    if (fiber_group_post (s_group (call->local), s_begin, call) != 0) {
        return DT_ERR_STOPPING;
    }
    call->users++;
    peer->calls++;
    peer->bytes += call->bytes;
    return 0;
}

static int s_await (s_call_t *call)
{
    const dt_env_t *env = &call->local->env;
    const int64_t until_ns = call->deadline_ns + NODE_LOCAL_MS (GRACE_MS);
    if (call->future) {
        const int64_t left_ms = (until_ns - env->now_ns (env)) / NODE_LOCAL_MS (1);
        return dt_future_wait (call->future, left_ms > 0 ? (uint32_t) left_ms : 0, NULL);
    }
    const struct timespec until = {until_ns / NODE_LOCAL_MS (1000),
                                   until_ns % NODE_LOCAL_MS (1000)};
    pthread_mutex_lock (&call->local->lock);
    for (int rc = 0; rc == 0 && !call->is_done;) {
        rc = pthread_cond_clockwait (&call->done, &call->local->lock, CLOCK_MONOTONIC, &until);
    }
    const bool is_done = call->is_done;
    pthread_mutex_unlock (&call->local->lock);
    return is_done ? 0 : DT_ERR_TIMEOUT;
}

// Returns 0 if *reply is set.
static int s_ask (node_local_t *local, const dt_rpc_request_t *request, raft_call_reply_t *reply)
{
    dt_future_t *future = node_fiber_self () ? dt_future_new () : NULL;
    if (node_fiber_self () && !future) {
        return DT_ERR_BUSY;
    }
    const uint32_t timeout_ms = request->timeout_ms < PROTOCOL_TIMEOUT_MS_MAX
                                    ? request->timeout_ms
                                    : PROTOCOL_TIMEOUT_MS_MAX;
    s_call_t *call = dt_malloc (sizeof *call);
    *call = (s_call_t){.local = local,
                       .bytes = request->bytes,
                       .deadline_ns = node_local_deadline_ns (local, timeout_ms),
                       .future = future,
                       .done = PTHREAD_COND_INITIALIZER,
                       .users = 1};
    msgpack_write_array (&call->body, 2);
    msgpack_write_uint (&call->body, request->number);
    msgpack_write_bin (&call->body, request->payload ? request->payload : "", request->bytes);
    pthread_mutex_lock (&local->lock);
    int rc = s_queue (call, request->node_id);
    pthread_mutex_unlock (&local->lock);
    rc = rc ? rc : s_await (call);
    if (rc == 0) {
        *reply = call->reply;
        dt_buffer_init (&call->reply.body);
    } else if (atomic_exchange (&call->is_taken, true) && rc == DT_ERR_TIMEOUT) {
        rc = DT_ERR_OUTCOME_UNKNOWN;
    }
    dt_future_free (&future);
    s_release (call);
    return rc;
}

static int s_check (const dt_replica_t *replica, const dt_rpc_request_t *request)
{
    if (!replica || !request || request->number > UINT16_MAX ||
        (!request->payload && request->bytes > 0) || (fiber_self () && !node_fiber_self ())) {
        return DT_ERR_USAGE;
    }
    if (request->bytes > (size_t) DT_RPC_BYTES_MAX) {
        return DT_ERR_TOO_BIG;
    }
    if (node_local_is_gone (replica->local)) {
        return DT_ERR_STOPPING;
    }
    // A fiber that is already interrupted or cancelled sends nothing.
    return node_fiber_self () ? dt_fiber_sleep (0) : 0;
}

static const char *s_explain (int code)
{
    switch (code) {
    case DT_ERR_NOT_FOUND:
        return "no group of this node has a member with this id";
    case DT_ERR_UNKNOWN_OPERATION:
        return "the called node " DT_TOO_OLD;
    case DT_ERR_DENIED:
        return "the called node does not know this node as a member of one of its groups";
    case DT_ERR_TIMEOUT:
        return "the called node could not be reached in time, so the handler has not run";
    case DT_ERR_BUSY:
        return "too many calls to that node are in progress; try again";
    default:
        return "";
    }
}

int dt_rpc_call (dt_replica_t *replica, const dt_rpc_request_t *request, dt_replica_reply_t *reply)
{
    raft_call_reply_t got = {0};
    int rc = s_check (replica, request);
    rc = rc ? rc : s_ask (replica->local, request, &got);
    got.code = rc ? rc : got.code;
    if (!*got.text || got.code == DT_ERR_UNKNOWN_OPERATION) {
        snprintf (got.text, sizeof got.text, "%s", s_explain (got.code));
    }
    dt_replica_reply_t unwanted = {0};
    rc = node_local_convert (&got, reply ? reply : &unwanted);
    free (unwanted.data);
    return got.code == NET_RPC_NO_HANDLER || got.code == DT_ERR_UNKNOWN_OPERATION
               ? DT_RPC_NO_HANDLER
               : rc;
}
