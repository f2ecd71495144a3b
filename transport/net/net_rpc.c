#include "transport/net/net_rpc.h"

#include "base/dt_error.h"
#include "transport/net/net_admit.h"
#include "transport/protocol/protocol_command.h"

static const char s_no_handler[] = "this node has no RPC handler with this number";
static const char s_stopping[] = "this node is stopping";

static void s_deliver (void *argument)
{
    net_replies_t *replies = argument;
    net_replies_send (&replies, replies->net, NULL);
}

void net_rpc_answer (net_requests_t **request_p, const net_answer_t *answer)
{
    net_replies_t *replies = net_replies_new ();
    net_replies_add (replies, *request_p, 0, answer);
    net_requests_free (*request_p);
    *request_p = NULL;
    if (fiber_group_post (actor_group (replies->net), s_deliver, replies) != 0) {
        actor_message_free (&(actor_message_t *){&replies->message}); // The actor has failed.
    }
}

// Count the call and copy it. NULL: its owner is over its share.
static net_requests_t *s_admit (net_t *self, net_client_t client, const protocol_request_t *request)
{
    // Each calling node has a share, like a connection without a key.
    const uint32_t by_node = self->call ? self->call->node_id : 0;
    client.owner = by_node ? UINT64_C (1) << 63 | by_node : net_client_owner (&client);
    client.terms = (net_terms_t){.of_class = NET_CLASS_WAIT};
    const net_applicant_t who = {client.owner, by_node ? NULL : self->account,
                                 .body_bytes = request->body.bytes + NET_RPC_STACK_BYTES};
    if (!net_common_take (self->common, &who, NET_CLASS_WAIT)) {
        return NULL;
    }
    if (!by_node) {
        net_note_presence (self, &client);
    }
    net_count_in_flight (self, &self->handlers, 1);
    self->handlers.aside++;
    self->aside++;

    // It is no NET_READ, because a reply that is dropped must not invite the client to ask again.
    net_batch_t batch = {0};
    net_batch_add (&batch, &(net_batch_place_t){.kind = NET_ADMIN}, &client, request);
    net_requests_t *call = net_batch_take (&batch);
    call->deadline_ns = self->env->now_ns (self->env) + request->timeout_ms * INT64_C (1000000);
    call->group_life = NET_LIFE_OF_HANDLERS;
    call->by_node = by_node;
    call->net = self->actor;
    return call;
}

void net_on_rpc (net_t *self, const net_client_t *client, const protocol_request_t *request)
{
    net_rpc_t *rpc = atomic_load (&self->common->rpc);
    uint16_t number = 0;
    msgpack_slice_t payload = {0};
    // A calling node takes UNKNOWN_OPERATION for the answer of an unsupported version.
    const int no_handler = self->call ? NET_RPC_NO_HANDLER : DT_ERR_UNKNOWN_OPERATION;
    if (!rpc) {
        net_refuse (self, client, request->id, no_handler, s_no_handler);
        return;
    }
    if (!protocol_command_read (request->body.data, request->body.bytes, &number, &payload,
                                &(bool){false})) {
        net_refuse (self, client, request->id, DT_ERR_MALFORMED,
                    "rpc takes [ number, bytes ], with a number below 65536");
        return;
    }
    if (payload.bytes > NET_RPC_BYTES_MAX) {
        net_refuse (self, client, request->id, DT_ERR_TOO_BIG, "rpc takes at most 4 MiB");
        return;
    }
    if (atomic_load (&self->draining)) { // The stop waits until nothing is counted.
        net_refuse (self, client, request->id, DT_ERR_STOPPING, s_stopping);
        return;
    }
    net_requests_t *call = s_admit (self, *client, request);
    if (!call) {
        net_count (&self->counters.busy, !self->call);
        net_refuse (self, client, request->id, DT_ERR_BUSY,
                    "too many calls are in progress (`waits` in dtctl usage); try again");
        return;
    }
    payload.data = call->items->body + (payload.data - request->body.data);
    const int rc = rpc->offer (rpc, call, number, payload);
    if (rc != 0) {
        const char *text = rc == DT_ERR_STOPPING ? s_stopping : s_no_handler;
        net_count (&self->counters.refused, !self->call);
        net_rpc_answer (
            &call, &(net_answer_t){.code = rc == DT_ERR_STOPPING ? rc : no_handler, .text = text});
    }
}
