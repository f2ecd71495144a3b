#include "transport/net/net_messages.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "transport/net/net_rpc.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_index.h"
#include "transport/protocol/protocol_operation.h"

uint64_t net_client_owner (const net_client_t *client)
{
    return client->owner ? client->owner : net_client_key (client);
}

uint64_t net_client_key (const net_client_t *client)
{
    return client->who
               ? client->who
               : dt_hash64 (client->route.data, transport_route_connection_bytes (&client->route),
                            client->route.door) |
                     (UINT64_C (1) << 63);
}

void net_requests_free (void *argument)
{
    net_requests_t *self = argument;
    dt_blob_unref (&self->blob);
    free (self->clients);
    free (self->items);
    free (self);
}

net_requests_t *net_requests_copy (const net_requests_t *self, uint32_t at)
{
    const net_request_t *item = &self->items[at];
    net_requests_t *copy = dt_malloc (sizeof *copy);
    *copy = *self;
    copy->count = 1;
    copy->clients_count = 1;
    copy->received_ns = 0;
    copy->clients = dt_memdup (&self->clients[item->client], sizeof *copy->clients);
    copy->items = dt_memdup (item, sizeof *copy->items);
    copy->blob = dt_blob_new ((size_t) item->body_bytes + item->trace_bytes + 1);
    uint8_t *data = dt_blob_data (copy->blob);
    memcpy (data, item->body, item->body_bytes);
    memcpy (data + item->body_bytes, dt_blob_data (self->blob) + item->trace_at, item->trace_bytes);
    copy->items->client = 0;
    copy->items->body = data;
    copy->items->trace_at = item->body_bytes;
    return copy;
}

void net_requests_replace_far_indexes (net_requests_t *self, uint64_t present)
{
    self->min_index = 0;
    for (net_request_t *item = self->items; item < self->items + self->count; item++) {
        if (item->min_index != 0 && protocol_index_is_far (item->min_index, present)) {
            if (self->read_mode == PROTOCOL_READ_STALE) {
                self->read_mode = PROTOCOL_READ_LINEARIZABLE;
                self->age_ms_max = 0;
            }
        } else if (item->min_index > self->min_index) {
            self->min_index = item->min_index;
        }
    }
}

net_requests_t *net_requests_split (net_requests_t *self, net_wanted_fn *wanted, void *argument)
{
    net_request_t *items = dt_malloc (self->count * sizeof *items);
    uint32_t left = 0;
    uint32_t taken = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        bool take = wanted (argument, &self->items[i]);
        *(take ? &items[taken++] : &self->items[left++]) = self->items[i];
    }
    self->count = left;
    if (taken == 0) {
        free (items);
        return NULL;
    }
    net_requests_t *split = dt_malloc (sizeof *split);
    *split = *self;
    split->count = taken;
    split->items = items;
    split->clients = dt_memdup (self->clients, self->clients_count * sizeof *self->clients);
    split->blob = dt_blob_ref (self->blob);
    return split;
}

static void s_free (actor_message_t *message)
{
    net_replies_t *self = (net_replies_t *) message;
    for (uint32_t i = 0; i < self->count; i++) {
        dt_buffer_deinit (&self->frames[i].frame);
    }
    free (self->frames);
    if (self->refunds.data) {
        dt_buffer_deinit (&self->refunds);
    }
    net_answered_deinit (&self->answered);
    if (!net_witnessed_is_empty (&self->witnessed)) {
        net_witnessed_deinit (&self->witnessed);
    }
    free (self);
}

net_replies_t *net_replies_new (void)
{
    net_replies_t *self = dt_zalloc (1, sizeof *self);
    self->message.type = NET_REPLIES;
    self->message.free_fn = s_free;
    return self;
}

void net_replies_send (net_replies_t **self_p, actor_t *from, actor_t *net)
{
    net_replies_t *self = *self_p;
    actor_message_t *message = &self->message;
    *self_p = NULL;
    if (self->net || net) {
        actor_answer (from, self->net ? self->net : net, message);
    } else {
        actor_message_free (&message);
    }
}

static inline bool s_same_client (const net_client_t *a, const net_client_t *b)
{
    return a->delimiter == b->delimiter && transport_route_equal (&a->route, &b->route);
}

static inline bool s_takes (const net_replies_t *self, uint32_t at, const net_client_t *client)
{
    // A REQ client expects one message for each reply.
    return at < self->count && !client->delimiter &&
           self->frames[at].frame.bytes < NET_REPLY_FRAME_BYTES &&
           s_same_client (&self->frames[at].client, client);
}

// Many clients in one batch are rare and then have few replies each: looking back over the last few
// frames finds the open one of a client that takes turns with others, and bounds the search.
enum { LOOK_BACK = 16 };

static __attribute__ ((noinline)) net_reply_frame_t *s_other_frame (net_replies_t *self,
                                                                    const net_client_t *client)
{
    uint32_t end = self->count > LOOK_BACK ? self->count - LOOK_BACK : 0;
    for (uint32_t i = self->count; i-- > end;) {
        if (s_takes (self, i, client)) {
            self->last = i;
            return &self->frames[i];
        }
    }
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? self->capacity * 2 : 4;
        self->frames = dt_realloc (self->frames, self->capacity * sizeof *self->frames);
    }
    self->last = self->count++;
    net_reply_frame_t *frame = &self->frames[self->last];
    frame->client.delimiter = client->delimiter;
    frame->client.who = client->who;
    frame->replies = frame->reads = 0;
    frame->has_jobs = false;
    transport_route_copy (&frame->client.route, &client->route);
    dt_buffer_init (&frame->frame);
    return frame;
}

static inline net_reply_frame_t *s_frame (net_replies_t *self, const net_client_t *client)
{
    return s_takes (self, self->last, client) ? &self->frames[self->last]
                                              : s_other_frame (self, client);
}

dt_buffer_t *net_replies_frame (net_replies_t *self, const net_client_t *client)
{
    return &s_frame (self, client)->frame;
}

bool net_reply_frame_shorten (net_reply_frame_t *self, const char *why)
{
    int code = self->reads == self->replies ? DT_ERR_BUSY : DT_ERR_OUTCOME_UNKNOWN;
    dt_buffer_t shorter = {0};
    uint32_t replies = 0;
    uint32_t left_out = 0;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, self->frame.data, self->frame.bytes);
    for (protocol_reply_t reply; protocol_reply_next (&cursor, &reply) == 1; replies++) {
        if (reply.body.bytes > NET_REPLY_SHORT_BYTES) {
            reply =
                (protocol_reply_t){.id = reply.id, .code = (uint32_t) -code, .trace = reply.trace};
            if (left_out++ == 0) { // for all of them, or they would be long again
                reply.message = (msgpack_slice_t){(const uint8_t *) why, strlen (why)};
            }
        }
        protocol_reply_write (&shorter, &reply);
    }
    bool shortens = left_out > 0 && replies == self->replies;
    dt_buffer_deinit (shortens ? &self->frame : &shorter);
    if (shortens) {
        self->frame = shorter;
    }
    return shortens;
}

static uint64_t s_since_us (const net_requests_t *requests, int64_t then_ns)
{
    int64_t from_ns = requests->received_ns;
    return from_ns > 0 && then_ns > from_ns ? (uint64_t) (then_ns - from_ns) / 1000 : 0;
}

static protocol_stages_t s_stages (const net_requests_t *requests, const net_passed_t *passed,
                                   int64_t now_ns)
{
    return (protocol_stages_t){
        .taken_us = s_since_us (requests, requests->taken_ns),
        .durable_us = passed ? s_since_us (requests, passed->durable_ns) : 0,
        .agreed_us = passed ? s_since_us (requests, passed->agreed_ns) : 0,
        .agreed_by = passed ? passed->agreed_by : 0,
        .answered_us = s_since_us (requests, now_ns),
        .leaderless_us = passed ? (uint64_t) (passed->leaderless_ns + 999) / 1000 : 0,
        .abandoned_us = passed ? s_since_us (requests, passed->abandoned_ns) : 0,
        .is_unwritten = passed && passed->is_unwritten,
        .is_link_full = passed && passed->is_link_full,
    };
}

static uint32_t s_number (int code)
{
    return (uint32_t) (code < 0 ? -code : code);
}

void net_replies_tell_slow (net_replies_t *self, const net_requests_t *requests,
                            const net_end_t *end, int64_t now_ns)
{
    const net_request_t *request = &requests->items[end->at];
    protocol_slow_t slow = {
        .operation = request->operation,
        .group = requests->group_id,
        .code = s_number (end->code),
        .requests = end->count,
        .principal = request->principal,
        .stages = s_stages (requests, end->passed, now_ns),
    };
    protocol_slow_take_path (&slow, request->operation, request->body, request->body_bytes);
    net_answered_add_slow (&self->answered, &slow);
}

static void s_write_with_extras (dt_buffer_t *frame, const net_requests_t *requests, uint32_t at,
                                 const net_answer_t *answer)
{
    const net_request_t *request = &requests->items[at];
    protocol_reply_t reply = {
        .id = request->id,
        .code = s_number (answer->code),
        .reason = answer->reason,
        .index = answer->index,
        .body = {answer->body, answer->body_bytes},
        .has_digest = answer->has_digest,
        .digest = answer->digest,
        .leader_node_id = answer->leader_id,
    };
    if (answer->leader_address) {
        reply.leader_address = (msgpack_slice_t){(const uint8_t *) answer->leader_address,
                                                 strlen (answer->leader_address)};
    }
    if (answer->text) {
        reply.message = (msgpack_slice_t){(const uint8_t *) answer->text, strlen (answer->text)};
    }
    if (request->trace_bytes) {
        reply.trace = (msgpack_slice_t){dt_blob_data (requests->blob) + request->trace_at,
                                        request->trace_bytes};
    }
    dt_buffer_t stages = {0};
    if (request->want_stages && answer->passed) {
        const protocol_stages_t told = s_stages (requests, answer->passed, answer->now_ns);
        protocol_stages_write (&stages, &told);
        reply.stages = (msgpack_slice_t){stages.data, stages.bytes};
    }
    uint8_t changed[4 * MSGPACK_HEADER_BYTES_MAX];
    if (answer->changed.is_told) {
        const uint8_t *end = protocol_changed_put (changed, &answer->changed);
        reply.changed = (msgpack_slice_t){changed, (size_t) (end - changed)};
    }
    protocol_reply_write (frame, &reply);
    dt_buffer_deinit (&stages);
}

static __attribute__ ((cold, noinline)) void s_witness (net_replies_t *self,
                                                        const net_requests_t *requests, uint32_t at,
                                                        const net_answer_t *answer)
{
    const net_request_t *request = &requests->items[at];
    const net_act_t act = {
        .who = requests->clients[request->client].who,
        .by_node = requests->by_node,
        .operation = request->operation,
        .group_id = requests->group_id,
        .code = s_number (answer->code),
        .index = answer->index,
        .body = {request->body, request->body_bytes},
    };
    net_witnessed_add (&self->witnessed, &act, (msgpack_slice_t){answer->body, answer->body_bytes});
}

static net_refund_t *s_last_refund (const net_replies_t *self)
{
    return self->refunds.bytes > 0
               ? (net_refund_t *) (void *) (self->refunds.data + self->refunds.bytes) - 1
               : NULL;
}

static __attribute__ ((noinline)) void s_refund (net_replies_t *self, const net_requests_t *requests,
                                                 const net_request_t *request)
{
    const net_client_t *client = &requests->clients[request->client];
    const net_class_t of_class = client->terms.of_class;
    const uint64_t key = of_class == NET_CLASS_WORK ? net_client_key (client) : 0;
    net_refund_t *refund = s_last_refund (self);
    if (!refund || refund->use.owner != client->owner || refund->use.of_class != of_class ||
        refund->use.key != key || refund->window != request->weight.window) {
        const net_refund_t next = {.use = {.owner = client->owner, .of_class = of_class, .key = key},
                                   .window = request->weight.window};
        dt_buffer_append (&self->refunds, &next, sizeof next);
        refund = s_last_refund (self);
    }
    refund->replies++;
    const size_t stack_bytes = request->operation == PROTOCOL_RPC ? NET_RPC_STACK_BYTES : 0;
    refund->use.amount += net_class_amount (of_class, request->body_bytes + stack_bytes);
    refund->use.bytes += request->weight.is_charged ? request->body_bytes + NET_CHARGED_BYTES_MORE : 0;
    if (requests->message.type == NET_WRITE) {
        net_load_add (&refund->load, request->weight);
    }
    self->frames[self->last].has_jobs |=
        request->operation == PROTOCOL_TAKE_READ || request->operation == PROTOCOL_TAKE;
}

void net_replies_add (net_replies_t *self, const net_requests_t *requests, uint32_t at,
                      const net_answer_t *answer)
{
    const net_request_t *request = &requests->items[at];
    const net_client_t *client = &requests->clients[request->client];
    net_reply_frame_t *open = s_frame (self, client);
    dt_buffer_t *frame = &open->frame;
    size_t before = frame->bytes;
    if (!answer->has_digest && !answer->text && request->trace_bytes == 0 &&
        !request->want_stages && !answer->changed.is_told) {
        protocol_reply_write_plain (frame, request->id, s_number (answer->code), answer->index,
                                    answer->body, answer->body_bytes);
    } else {
        s_write_with_extras (frame, requests, at, answer);
    }
    self->bytes += frame->bytes - before;
    self->replies++;
    open->replies++;
    if (__builtin_expect ((request->weight.us | client->terms.of_class) != 0, 0)) {
        s_refund (self, requests, request);
    }
    open->reads += requests->message.type == NET_READ &&
                   !protocol_is (request->operation, PROTOCOL_KIND_STREAM);
    self->writes += requests->message.type == NET_WRITE;
    self->group_id = requests->group_id;
    self->group_life = requests->group_life;
    net_answered_add (&self->answered, requests->received_ns, request->operation);
    self->net = requests->net;
    if (net_is_worth_witnessing (request->operation, s_number (answer->code))) {
        s_witness (self, requests, at, answer);
    }
}

void net_replies_note_work (net_replies_t *self, int64_t work_ns)
{
    net_load_t *load = &s_last_refund (self)->load;
    const int64_t work_us = work_ns / 1000 + 1;
    if (work_us > load->longest_us) {
        load->longest_us = work_us < UINT32_MAX ? (uint32_t) work_us : UINT32_MAX;
    }
}

void net_replies_refuse (net_replies_t *self, const net_requests_t *requests, uint32_t from,
                         uint32_t to, int rc, const char *text, const net_hint_t *hint)
{
    net_answer_t answer = {.code = rc, .text = text ? text : dt_error_text (rc)};
    answer.reason = protocol_take_reason (&answer.code);
    if (hint) {
        answer.passed = hint->passed;
        answer.now_ns = hint->now_ns;
    }
    if (rc == DT_ERR_NOT_LEADER && hint) {
        answer.leader_id = hint->leader_id;
        answer.leader_address = hint->leader_address;
    }
    for (uint32_t i = from; i < to; i++) {
        net_replies_add (self, requests, i, &answer);
    }
}
