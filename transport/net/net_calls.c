#include "transport/net/net_calls.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/net/net_internal.h"
#include "transport/protocol/protocol_catalog.h"
#include "transport/security/zap_rules.h"

_Static_assert (NETS_MAX *TRANSPORT_DOORS_MAX <= NET_DOOR_OF_CALLS, "no port has this door");

static const net_client_t s_caller = {.route = {.door = NET_DOOR_OF_CALLS},
                                      .who = ZAP_ADMINISTRATOR};

static void s_free (actor_message_t *message)
{
    dt_buffer_deinit (&((net_call_t *) message)->frame);
    free (message);
}

net_call_t *net_call_new (actor_t *from, uint32_t node_id)
{
    dt_assert (node_id != 0);
    net_call_t *self = dt_zalloc (1, sizeof *self);
    self->message.type = NET_CALL;
    self->message.free_fn = s_free;
    self->from = from;
    self->node_id = node_id;
    return self;
}

static void s_add (net_t *self, net_served_t *group, uint16_t kind,
                   const protocol_request_t *request, net_batch_t *batch)
{
    if (group->closing || atomic_load (&self->draining)) {
        net_refuse (self, &s_caller, request->id, DT_ERR_STOPPING, NULL);
        return;
    }
    uint32_t group_id = group->group.group_id ? group->group.group_id : request->group;
    net_batch_add (batch, &(net_batch_place_t){kind, group_id, NULL}, &s_caller, request);
    batch->requests->by_node = self->call->node_id;
    net_count_in_flight (self, group, 1);
}

// The batch holds nothing else and has no received_ns, so its duration is not measured. Only this node's
// own commands come several to a frame.
static void s_hand_on (net_t *self, net_served_t *group, protocol_frame_t *frame,
                       protocol_request_t *request)
{
    const bool is_run = self->call->is_own && request->operation == PROTOCOL_COMMAND;
    net_batch_t batch = {0};
    do {
        uint16_t kind = 0;
        const char *text = NULL;
        int code = group->group.check (group->group.check_argument, request->operation,
                                       request->body.data, request->body.bytes, &kind, &text);
        if (code != 0 && code != PROTOCOL_HAS_UNKNOWN) {
            net_refuse_body (self, &s_caller, request, code, text);
        } else {
            // The keeper, which answers for a group that is not here, takes one request at a time.
            if (kind != NET_WRITE || (batch.requests && batch.requests->message.type != kind)) {
                net_seal (self, group, &batch);
            }
            s_add (self, group, kind, request, &batch);
        }
    } while (is_run && protocol_frame_next (frame, request) == 1);
    net_seal (self, group, &batch);
    net_batch_deinit (&batch);
}

// Entries that the node proposes for itself, all for one group. They have no row, so neither clients nor
// other nodes can send them.
static void s_on_own_entries (net_t *self, protocol_frame_t *frame, protocol_request_t *request)
{
    net_served_t *group = net_find_any_group (self, request->group);
    net_batch_t batch = {0};
    do {
        if (group) {
            s_add (self, group, self->call->only_reads ? NET_READ : NET_WRITE, request, &batch);
        } else {
            net_refuse (self, &s_caller, request->id, DT_ERR_UNKNOWN_GROUP, NULL);
        }
    } while (protocol_frame_next (frame, request) == 1);
    net_seal (self, group, &batch);
    net_batch_deinit (&batch);
}

static void s_on_request (net_t *self, protocol_frame_t *frame, protocol_request_t *request)
{
    if (self->call->is_own && request->operation >= PROTOCOL_ROWS &&
        request->operation <= UINT16_MAX) {
        s_on_own_entries (self, frame, request);
        return;
    }
    const protocol_row_t *row = protocol_row (request->operation);
    // A call has exactly one reply, so it cannot carry a stream.
    if (!row || row->kind == PROTOCOL_KIND_STREAM) {
        net_refuse (self, &s_caller, request->id, DT_ERR_UNKNOWN_OPERATION, NULL);
        return;
    }
    if (row->kind == PROTOCOL_KIND_PORT) {
        net_answer_here (self, &s_caller, request);
        return;
    }
    bool of_node = row->kind == PROTOCOL_KIND_NODE;
    if ((of_node || row->kind == PROTOCOL_KIND_ADMIN) && !net_may (self, &s_caller, request)) {
        return;
    }
    net_served_t *group = of_node ? NULL : net_find_any_group (self, request->group);
    // An older release may have given a reserved id to a group of users, which must not be touched.
    if (!group || (protocol_is_catalog_group (request->group) && !group->group.is_hidden)) {
        group = &self->keeper;
    }
    dt_assert (group->group.actor);
    s_hand_on (self, group, frame, request);
}

void net_on_call (net_t *self, const net_call_t *call)
{
    protocol_frame_t frame;
    protocol_request_t request;
    protocol_frame_init (&frame, call->frame.data, call->frame.bytes);
    self->calls = call->from;
    self->call = call;
    self->told = 0;
    self->explained = 0;
    self->strict = false;
    if (protocol_frame_next (&frame, &request) == 1) {
        self->request = &request;
        s_on_request (self, &frame, &request);
    } else {
        net_refuse (self, &s_caller, request.id, DT_ERR_MALFORMED,
                    "the body of a request must be one msgpack array or nil");
    }
    self->request = NULL;
    self->call = NULL;
}

void net_return_calls (net_t *self, net_reply_frame_t *frame)
{
    net_replies_t *replies = net_replies_new ();
    *net_replies_frame (replies, &s_caller) = frame->frame;
    dt_buffer_init (&frame->frame);
    net_replies_send (&replies, self->actor, self->calls);
}
