// Answers the messages of other nodes and the requests of clients. Any node takes a client's request
// and forwards it to the reconciler, which may be the node itself.

#include <stdarg.h>
#include <stdio.h>

#include "dtkv/cluster/reconciler/reconciler.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_operation.h"

#define SEEK_NS  CLUSTER_MS (1000) // For a reconciler to be found and to give a sign of life.
#define REPLY_NS CLUSTER_MS (50)   // Left for the reply to reach the client.

void cluster_actor_refuse (raft_call_reply_t *reply, int code, const char *format, ...)
{
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (reply->text, sizeof reply->text, format, arguments);
    va_end (arguments);
    raft_call_set_code (reply, code);
    dt_buffer_clear (&reply->body);
}

static void s_on_introduce (cluster_actor_t *self, const raft_call_asked_t *asked,
                            raft_call_reply_t *reply)
{
    cluster_introduce_t introduce;
    reply->code = cluster_introduce_codec (MSGPACK_READING (asked->body, asked->bytes), &introduce);
    if (reply->code == 0 && self->reconciler) {
        reconciler_meet (self->reconciler, &introduce);
    }
}

static void s_on_prove (cluster_actor_t *self, const raft_call_asked_t *asked,
                        raft_call_reply_t *reply)
{
    reconciler_node_t *node =
        self->reconciler ? reconciler_node (self->reconciler, asked->sender.node_id) : NULL;
    reply->code =
        node ? protocol_number_read ((msgpack_slice_t){asked->body, asked->bytes}, &node->token)
             : DT_ERR_NOT_LEADER;
}

static void s_on_offer (cluster_actor_t *self, const raft_call_asked_t *asked,
                        raft_call_reply_t *reply)
{
    (void) reply;
    cluster_actor_offer (self, (msgpack_slice_t){asked->body, asked->bytes});
}

static void s_on_forward (cluster_actor_t *self, const raft_call_asked_t *asked,
                          raft_call_reply_t *reply)
{
    cluster_forward_t forward;
    reply->code = cluster_forward_codec (MSGPACK_READING (asked->body, asked->bytes), &forward);
    if (reply->code != 0) {
        return;
    }
    // A founder that has lost its disk may lead another cluster at the same address moments later.
    if (!self->reconciler || forward.created_ms != self->copy.created_ms ||
        (forward.operation == PROTOCOL_RELAY &&
         !cluster_actor_relay (self, forward.body, asked->deadline_ns, reply))) {
        reply->code = DT_ERR_NOT_LEADER;
    } else if (forward.operation != PROTOCOL_RELAY) {
        reconciler_answer (self->reconciler, &forward, asked, reply);
    }
}

void cluster_actor_on_message (void *argument, const raft_call_asked_t *asked,
                               raft_call_reply_t *reply)
{
    static void (*const handlers[]) (cluster_actor_t *, const raft_call_asked_t *,
                                     raft_call_reply_t *) = {
        [CLUSTER_GREET] = cluster_actor_on_greet,
        [CLUSTER_POLL] = cluster_actor_on_poll,
        [CLUSTER_INTRODUCE] = s_on_introduce,
        [CLUSTER_FORWARD] = s_on_forward,
        [CLUSTER_PROVE] = s_on_prove,
        [CLUSTER_DISMISS] = cluster_actor_on_dismiss,
        [CLUSTER_OFFER] = s_on_offer,
    };
    cluster_actor_t *self = argument;
    if (asked->operation >= sizeof handlers / sizeof *handlers || !handlers[asked->operation]) {
        reply->code = DT_ERR_UNKNOWN_OPERATION;
    } else if (!self->is_loaded || self->is_stopping) {
        // The sender was judged without the copy, which may say that it has been removed.
        reply->code = DT_ERR_NOT_READY;
    } else if (!asked->sender.is_trusted && asked->operation != CLUSTER_GREET) {
        reply->code = DT_ERR_DENIED;
    } else {
        handlers[asked->operation](self, asked, reply);
    }
}

static int s_send_forward (cluster_actor_t *self, uint32_t reconciler, cluster_forward_t *forward,
                           int64_t deadline_ns, raft_call_reply_t *reply)
{
    dt_buffer_t body = {0};
    cluster_forward_codec (msgpack_writing (&body), forward);
    const raft_call_t call = {.node_id = reconciler,
                              .operation = CLUSTER_FORWARD,
                              .body = body.data,
                              .bytes = body.bytes,
                              .deadline_ns = deadline_ns};
    int rc = raft_calls_message (self->calls, &call, reply);
    dt_buffer_deinit (&body);
    return rc;
}

// A request may rightly take long, so a ping comes first. That tells a dead reconciler from a busy
// one, and lets a client know for certain that its request was not carried out. Returns 0 if no
// reconciler has answered.
static uint32_t s_seek (cluster_actor_t *self, int64_t deadline_ns)
{
    const cluster_node_t *own = cluster_catalog_node (&self->copy, self->facts.id);
    if (!own || !cluster_trust_has (&self->copy, own)) {
        return 0;
    }
    int64_t end_ns = fiber_now_ns () + SEEK_NS;
    end_ns = end_ns < deadline_ns ? end_ns : deadline_ns;
    for (int rc = 0; rc != DT_ERR_CANCELLED && fiber_now_ns () < end_ns;) {
        uint32_t reconciler = cluster_actor_poller (self, CLUSTER_SILENT_NS);
        raft_call_reply_t reply = {0};
        cluster_forward_t ping = {.operation = PROTOCOL_PING, .created_ms = self->copy.created_ms};
        bool is_alive = reconciler &&
                        s_send_forward (self, reconciler, &ping, end_ns, &reply) == 0 &&
                        reply.code == 0;
        dt_buffer_deinit (&reply.body);
        if (is_alive) {
            return reconciler;
        }
        int64_t next_ns = fiber_now_ns () + SEEK_NS / 10;
        rc = fiber_sleep_until (next_ns < end_ns ? next_ns : end_ns);
    }
    return 0;
}

// DT_ERR_NOT_LEADER: there is no reconciler, and nothing was done. DT_ERR_OUTCOME_UNKNOWN: it has not
// replied.
static int s_forward (cluster_actor_t *self, const raft_call_asked_t *asked,
                      raft_call_reply_t *reply)
{
    int64_t deadline_ns = asked->deadline_ns - REPLY_NS;
    uint32_t reconciler = s_seek (self, deadline_ns);
    if (reconciler == 0) {
        return DT_ERR_NOT_LEADER;
    }
    cluster_forward_t forward = {.operation = asked->operation,
                                 .body = {asked->body, asked->bytes},
                                 .created_ms = self->copy.created_ms};
    snprintf (forward.asked_by, sizeof forward.asked_by, "%s", asked->asked_by);
    if (s_send_forward (self, reconciler, &forward, deadline_ns, reply) != 0) {
        return DT_ERR_OUTCOME_UNKNOWN;
    }
    return reply->code == DT_ERR_NOT_LEADER || reply->code == DT_ERR_OUTCOME_UNKNOWN ? reply->code
                                                                                     : 0;
}

void cluster_actor_write_catalog (const cluster_catalog_t *catalog, uint64_t flags,
                                  dt_buffer_t *out)
{
    cluster_catalog_t part = *catalog;
    if (flags & PROTOCOL_CLUSTER_PLANS) {
        part.nodes_count = part.groups_count = part.mounts_count = 0;
    }
    dt_buffer_t written = {0};
    cluster_wire_write (&part, part.reconciler ? CLUSTER_WIRE_OBSERVED : CLUSTER_WIRE_STORED,
                        &written);
    msgpack_write_bin (out, written.data, (uint32_t) written.bytes);
    dt_buffer_deinit (&written);
}

static void s_answer_locally (cluster_actor_t *self, uint64_t flags, raft_call_reply_t *reply)
{
    dt_buffer_deinit (&reply->body);
    *reply = (raft_call_reply_t){0};
    if (self->copy.generation != 0) {
        cluster_actor_write_catalog (&self->copy, flags, &reply->body);
        return;
    }
    cluster_catalog_t known = {0};
    if (cluster_actor_known (self, &known) != 0) {
        reply->code = DT_ERR_STOPPING;
        return;
    }
    for (size_t i = 0; i < known.nodes_count; i++) {
        known.nodes[i].state = known.nodes[i].state ? known.nodes[i].state : CLUSTER_NODE_NEW;
    }
    known.first_group = cluster_actor_first_group (self);
    cluster_actor_write_catalog (&known, flags, &reply->body);
    cluster_catalog_deinit (&known);
}

static void s_on_get (cluster_actor_t *self, const raft_call_asked_t *asked,
                      raft_call_reply_t *reply)
{
    const uint64_t known = PROTOCOL_CLUSTER_FRESH | PROTOCOL_CLUSTER_LOCAL | PROTOCOL_CLUSTER_PLANS;
    uint64_t flags;
    if (protocol_number_read ((msgpack_slice_t){asked->body, asked->bytes}, &flags) != 0 ||
        (flags & ~known) != 0) {
        cluster_actor_refuse (reply, DT_ERR_MALFORMED, "%s; flags 0 to 7",
                              protocol_row (asked->operation)->form);
    } else if ((flags & PROTOCOL_CLUSTER_LOCAL) || s_forward (self, asked, reply) != 0 ||
               reply->code != 0) {
        s_answer_locally (self, flags, reply);
    }
}

static void s_refuse_without_reconciler (const cluster_actor_t *self, raft_call_reply_t *reply)
{
    const cluster_node_t *own = cluster_catalog_node (&self->copy, self->facts.id);
    const char *why =
        self->copy.generation == 0
            ? "this node has no catalog of the cluster yet. The catalog is made once there are two "
              "nodes, and the leader and most voters of the first group run this version; a new "
              "node gets it after it has been added"
        : cluster_actor_is_removed (self)
            ? "this node was removed from the cluster; ask a node that is a member"
        : !own || !cluster_trust_has (&self->copy, own)
            ? "this node is not a member of the cluster; ask a node that is"
            : "the cluster's catalog has no quorum, or this node cannot reach its leader; start "
              "the nodes that are down, or rebuild the catalog if they are lost for good";
    cluster_actor_refuse (reply, DT_ERR_NO_QUORUM, "%s", why);
}

void cluster_actor_on_client (void *argument, const raft_call_asked_t *asked,
                              raft_call_reply_t *reply)
{
    cluster_actor_t *self = argument;
    if (cluster_actor_await_load (self, asked->deadline_ns) != 0) {
        reply->code = DT_ERR_NOT_READY;
    } else if (asked->operation == PROTOCOL_CLUSTER_GET) {
        s_on_get (self, asked, reply);
    } else if (asked->operation == PROTOCOL_CATALOG_REBUILD) {
        cluster_actor_on_rebuild (self, asked, reply);
    } else if (asked->operation == PROTOCOL_GROUP_REVIVE) {
        cluster_actor_on_revive (self, asked, reply);
    } else if (asked->operation != PROTOCOL_RELAY ||
               !cluster_actor_relay (self, (msgpack_slice_t){asked->body, asked->bytes},
                                     asked->deadline_ns - REPLY_NS, reply)) {
        int rc = s_forward (self, asked, reply);
        if (rc == DT_ERR_NOT_LEADER) {
            s_refuse_without_reconciler (self, reply);
        } else if (rc != 0) {
            cluster_actor_refuse (reply, rc,
                                  "the reconciler did not finish the request in time; it is "
                                  "safe to repeat");
        }
    }
}
