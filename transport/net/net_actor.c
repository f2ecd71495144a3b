#include "transport/net/net_actor.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "actors/actor_host.h"
#include "actors/fiber/fiber_backend_real.h"
#include "actors/fiber/fiber_dispatcher.h"
#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/net/net_admit.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_label.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/security/zap_rules.h"

enum {
    // Read before others get a turn, for each group that gets some of it. Little: what was read is
    // then written to the disk and answered while the next is being read, instead of all that is in
    // flight going from stage to stage at once. But what a batch costs by itself must not count.
    BATCH_FRAMES = 512,
    BATCH_BYTES = 16 * 1024,
    ROUND_BATCHES = 16,  // at most, however many groups there are
    JOINED_BYTES = 2048, // of replies to a client: no more are joined
    WRITES = 0,          // the first of a group's batches
    LIGHT_BYTES = 4096,  // A shorter write is not weighed by its bytes.
    TINY_BYTES = 512,    // From this length on it is, if many of its size would fill the backlog.
    BYTES_PER_US = 512,  // The speed at which a longer one is assumed to be logged and applied.
    WRITE_US = 2,        // What a write that is weighed by its bytes takes apart from those.
    TWO_ELEMENTS = 0x92, // The first byte of such a msgpack array.
    REQUESTS_PER_WORK_MS = 2500, // In one frame.
    SLOW_REQUEST_COUNTS = 10,
};

// --- batches -------------------------------------------------------------------------------------

// Note on a batch where its replies belong.
static void s_stamp (net_t *self, net_served_t *group, net_requests_t *requests,
                     uint32_t timeout_ms)
{
    int64_t now_ns = self->env->now_ns (self->env);
    if (timeout_ms > 0) {
        requests->deadline_ns = now_ns + (int64_t) timeout_ms * INT64_C (1000000);
    }
    requests->group_life = group->incarnation;
    requests->worth_ns = net_common_worth_ns (self->common, now_ns);
    requests->net = self->actor;
    if (requests->message.type == NET_WRITE) {
        net_backlog_time (&group->backlog, now_ns);
        net_crowd_sent (&self->write_batching, &group->writer, requests->count, fiber_now_ns ());
    }
}

// The replies come back as the group's would, and so free the requests' shares and windows.
static void s_refuse_batch (net_t *self, net_requests_t *requests, int rc, const char *text)
{
    net_count (&self->counters.refused, requests->count);
    net_replies_t *replies = net_replies_new ();
    net_replies_refuse (replies, requests, 0, requests->count, rc, text, NULL);
    net_replies_send (&replies, self->actor, self->actor);
    net_requests_free (requests);
}

static void s_hand_over (net_t *self, net_served_t *group, net_requests_t *requests)
{
    int rc = actor_send (self->actor, group->group.actor, &requests->message);
    if (rc != 0) {
        net_count (&self->counters.busy, requests->count);
        s_refuse_batch (self, requests, rc, "the group's queue is full; try again");
    }
}

void net_seal (net_t *self, net_served_t *group, net_batch_t *batch)
{
    if (batch->requests) {
        net_requests_t *requests = net_batch_take (batch);
        s_stamp (self, group, requests, batch->timeout_ms);
        s_hand_over (self, group, requests);
    }
}

static void s_list (net_t *self, net_served_t *group)
{
    if (!group->filling) {
        group->filling = true;
        group->next_filling = self->filling;
        self->filling = group;
        self->filling_count++;
    }
}

static inline void s_add (net_t *self, net_served_t *group, uint16_t kind,
                          const net_client_t *client, const protocol_request_t *request,
                          dt_blob_t *frame)
{
    net_batch_t *batch = &group->batches[kind - NET_WRITE];
    if (!net_batch_fits (batch, request, frame)) {
        net_seal (self, group, batch);
    }
    s_list (self, group);
    // What the keeper is asked is about the group that the request names.
    uint32_t group_id = group->group.group_id ? group->group.group_id : request->group;
    net_batch_add (batch, &(net_batch_place_t){kind, group_id, frame}, client, request);
    if (batch->requests->count == 1) {
        batch->requests->received_ns = self->env->now_ns (self->env);
    }
    net_count_in_flight (self, group, 1);
}

static bool s_waits (const net_t *self, const net_served_t *group, bool idle, bool shares_syncs)
{
    const net_batch_t *writes = &group->batches[WRITES];
    return writes->requests && net_crowd_waits (&self->write_batching, &group->writer,
                                                &(net_offer_t){
                                                    .count = writes->requests->count,
                                                    .bytes = writes->bytes,
                                                    .idle = idle,
                                                    .now_ns = fiber_now_ns (),
                                                    .shares_syncs = shares_syncs,
                                                });
}

static void s_seal_all (net_t *self, bool idle)
{
    const bool shares_syncs = atomic_load_explicit (&self->common->shares_syncs, memory_order_relaxed);
    net_crowd_pass_stuck (&self->write_batching, fiber_now_ns ());
    net_served_t *group = self->filling;
    self->filling = NULL;
    self->filling_count = 0;
    while (group) {
        net_served_t *next = group->next_filling;
        group->filling = false;
        bool waits = s_waits (self, group, idle, shares_syncs);
        for (int kind = waits ? WRITES + 1 : WRITES; kind < NET_KINDS; kind++) {
            net_seal (self, group, &group->batches[kind]);
        }
        if (waits && (group->writer.writes == 0 || shares_syncs)) {
            s_list (self, group);
        }
        group = next;
    }
}

// --- requests ------------------------------------------------------------------------------------

static void s_refuse_connection (net_t *self, const net_client_t *client, uint64_t id)
{
    net_count (&self->counters.busy, 1);
    net_refuse (self, client, id, PROTOCOL_REASON_CONNECTION_LIMIT,
                client->who == ZAP_OVER_OWN_LIMIT
                    ? "this principal has reached its limit `connections` (see dtctl usage)"
                    : "this principal has used up its share of `connections` (see dtctl usage)");
}

// A batch waits for the highest min-index of its reads, which may never come. So a read must not join
// those of another owner, or of another class, that wait for a different index.
static __attribute__ ((noinline)) void s_part_by_index (net_t *self, net_served_t *group,
                                                        const net_client_t *client)
{
    net_batch_t *batch = &group->batches[NET_READ - NET_WRITE];
    const net_requests_t *requests = batch->requests;
    if (requests->clients_count > 1 || requests->clients->terms.of_class != client->terms.of_class ||
        net_client_owner (requests->clients) != net_client_owner (client)) {
        net_seal (self, group, batch);
    }
}

// The read may wait for long, so it is copied: it must not keep a larger frame in memory.
static __attribute__ ((noinline)) void s_add_charged_read (net_t *self, net_served_t *group,
                                                           const net_client_t *client,
                                                           const protocol_request_t *request)
{
    if (net_charge (self, client, request)) {
        s_add (self, group, NET_READ, client, request, NULL);
        net_requests_t *requests = group->batches[NET_READ - NET_WRITE].requests;
        requests->items[requests->count - 1].weight = (net_weight_t){.us = 1, .is_charged = true};
    }
}

static uint64_t s_own_work_ms (const net_t *self)
{
    return self->account ? self->account->limits[PROTOCOL_POOL_WORK_MS] : 0;
}

static net_weight_t s_weigh (const net_t *self, const net_served_t *group,
                             const protocol_request_t *request, bool is_charged)
{
    net_weight_t weight = {0};
    if (group->group.weigh) {
        weight = group->group.weigh (group->group.check_argument, (uint16_t) request->operation,
                                     request->body.data, request->body.bytes, s_own_work_ms (self));
    }
    if (is_charged) {
        const size_t us = weight.us + WRITE_US + request->body.bytes / BYTES_PER_US;
        weight.us = us < UINT16_MAX ? (uint16_t) us : UINT16_MAX;
        weight.is_charged = true;
    }
    return weight;
}

// Pass a write through its owner's window.
static __attribute__ ((noinline)) void s_add_weighed (net_t *self, net_served_t *group,
                                                      net_client_t *client,
                                                      const protocol_request_t *request,
                                                      dt_blob_t *frame, bool is_charged)
{
    if (request->operation == PROTOCOL_TAKE || request->operation == PROTOCOL_TAKE_EXTEND) {
        net_note_presence (self, client);
    }
    net_weight_t weight = s_weigh (self, group, request, is_charged);
    if (weight.us == 0 && self->windows.held_bytes == 0) {
        s_add (self, group, NET_WRITE, client, request, frame);
        return;
    }
    if (weight.is_charged && !net_charge (self, client, request)) {
        return;
    }
    const net_window_key_t key = net_windows_choose (&self->windows, client, group->incarnation);
    client->owner = key.owner;
    weight.window = (uint8_t) key.of_class;
    const net_window_write_t write = {{NET_WRITE, group->group.group_id, frame},
                                      client,
                                      request,
                                      weight,
                                      self->env->now_ns (self->env),
                                      s_own_work_ms (self) > 0,
                                      &group->backlog};
    const net_window_verdict_t verdict = net_windows_offer (&self->windows, key, &write);
    if (verdict == NET_WINDOW_PASSED) {
        s_add (self, group, NET_WRITE, client, request, frame);
        net_requests_t *requests = group->batches[WRITES].requests;
        requests->items[requests->count - 1].weight = weight;
    } else if (verdict == NET_WINDOW_HELD) {
        net_count_in_flight (self, group, 1);
    } else {
        net_take_back (self, client,
                     weight.is_charged ? request->body.bytes + NET_CHARGED_BYTES_MORE : 0,
                     "this client has too many writes waiting for their turn; try again");
    }
}

// A put without flags needs no estimate, because it cannot create its parents.
static inline bool s_is_plain_put (const protocol_request_t *request)
{
    return request->operation == PROTOCOL_PUT && request->body.bytes > 0 &&
           request->body.data[0] == TWO_ELEMENTS;
}

// Add a request that has passed its group's check to a batch, unless a limit refuses it.
static inline void s_pass_on (net_t *self, net_served_t *group, uint16_t kind, net_client_t *client,
                              const protocol_request_t *request, dt_blob_t *frame)
{
    const protocol_row_t *row = &protocol_rows[request->operation % PROTOCOL_ROWS];
    const size_t in_flight = net_in_flight (self);
    bool is_charged = request->body.bytes >= LIGHT_BYTES || in_flight >= self->uncharged_max ||
                      group->in_flight - group->aside >= NET_CROWDED ||
                      (request->body.bytes >= TINY_BYTES && kind == NET_WRITE &&
                       request->body.bytes * (group->in_flight - group->aside) >
                           net_backlog_limit (&group->backlog));
    client->terms = (net_terms_t){0};
    if (__builtin_expect (is_charged || row->is_upkeep || row->charge & PROTOCOL_IN (WAITS) ||
                              in_flight >= net_common_in_flight_max (self->common) ||
                              net_common_limits (self->common) || self->windows.held_bytes > 0,
                          0)) {
        if (!net_admit (self, group, kind, client)) {
            return;
        }
        is_charged = is_charged && client->terms.of_class <= NET_CLASS_WORK;
    }
    const net_requests_t *reads = group->batches[NET_READ - NET_WRITE].requests;
    if (kind == NET_READ && reads && __builtin_expect (reads->min_index != request->min_index, 0)) {
        s_part_by_index (self, group, client);
    }
    if (kind == NET_WRITE &&
        (!s_is_plain_put (request) || is_charged || self->windows.held_bytes > 0)) {
        s_add_weighed (self, group, client, request, frame, is_charged);
    } else if (__builtin_expect (is_charged, 0) && kind == NET_READ) {
        s_add_charged_read (self, group, client, request);
    } else { // A request that waits for an index must not keep its whole frame in memory.
        s_add (self, group, kind, client, request, request->min_index ? NULL : frame);
    }
}

// A copy of the request whose body has the label. It is valid until the next call.
static __attribute__ ((noinline)) const protocol_request_t *
s_with_label (net_t *self, const protocol_request_t *request)
{
    dt_buffer_clear (&self->labelled_body);
    protocol_label_append (&self->labelled_body, request->body, request->label);
    self->labelled = *request;
    self->labelled.body = (msgpack_slice_t){self->labelled_body.data, self->labelled_body.bytes};
    self->request = &self->labelled;
    return self->request;
}

static void s_on_request (net_t *self, net_client_t *client, const protocol_request_t *request,
                          dt_blob_t *frame)
{
    net_count (&self->counters.requests, 1);
    if (__builtin_expect (zap_is_surplus (client->who), 0)) {
        s_refuse_connection (self, client, request->id);
        return;
    }
    if (__builtin_expect (!self->knows_rules, 0) && !net_knows_rules (self, client, request)) {
        return;
    }
    const protocol_row_t *row = protocol_row (request->operation);
    uint8_t row_kind = row ? row->kind : (uint8_t) PROTOCOL_KIND_READ; // the group refuses it
    if (row_kind == PROTOCOL_KIND_PORT) {
        net_answer_here (self, client, request);
        return;
    }
    bool of_node = row_kind == PROTOCOL_KIND_NODE;
    if ((of_node || row_kind == PROTOCOL_KIND_ADMIN) && !net_may (self, client, request)) {
        return;
    }
    net_served_t *group = of_node ? NULL : net_find_group (self, request->group);
    if (!group && net_guard_shuts_out (&self->options.guard, client->who)) {
        net_refuse (self, client, request->id, DT_ERR_DENIED, NET_GUARD_SHUT_OUT);
        return;
    }
    if (!group && self->keeper.group.actor) {
        group = &self->keeper; // it also knows who hosts a group that is not here
    }
    if (!group) {
        net_refuse (self, client, request->id, DT_ERR_UNKNOWN_GROUP,
                    "this node has no such group; send a `hello` request to get the list of the "
                    "node's groups");
        return;
    }
    uint16_t kind = 0;
    const char *text = NULL;
    int code = group->group.check (group->group.check_argument, request->operation,
                                   request->body.data, request->body.bytes, &kind, &text);
    if (code != 0 && (code != PROTOCOL_HAS_UNKNOWN || self->strict)) {
        net_refuse_body (self, client, request, code, text);
        return;
    }
    if (group->closing || atomic_load_explicit (&self->draining, memory_order_relaxed) ||
        atomic_load_explicit (&self->common->is_leaving, memory_order_relaxed)) {
        net_refuse (self, client, request->id, DT_ERR_STOPPING,
                    group->closing ? "the group is stopping on this node"
                                   : "this node is stopping");
        return;
    }
    if (__builtin_expect (request->label.bytes > 0, 0) && code == 0 &&
        protocol_takes_label (request->operation)) {
        request = s_with_label (self, request);
        frame = NULL;
    }
    s_pass_on (self, group, kind, client, request, frame);
}

// A frame is read in one step, so a principal's limit work-ms also limits the requests in it. Those about
// the node or its groups take longer. False: the request was refused without a look at its body.
static __attribute__ ((noinline)) bool s_fits_frame (net_t *self, const net_client_t *client,
                                                     const protocol_request_t *request,
                                                     int64_t *left)
{
    const bool is_slow = protocol_is (request->operation, PROTOCOL_KIND_PORT) ||
                         net_is_administrative (request->operation);
    *left -= is_slow ? SLOW_REQUEST_COUNTS : 1;
    if (*left < 0) {
        self->request = NULL;
        net_count (&self->counters.requests, 1);
        net_count (&self->counters.busy, 1);
        net_refuse (self, client, request->id, DT_ERR_BUSY,
                    "the frame has too many requests for this principal's limit `work-ms`; "
                    "try again");
    }
    return *left >= 0;
}

static void s_on_frame (net_t *self, transport_message_t *message)
{
    net_client_t client;
    client.delimiter = message->delimiter;
    client.who = message->who;
    client.presence = (transport_presence_t){0};
    client_accounts_t *accounts = self->common->pools.accounts;
    self->account = accounts ? client_accounts_find (accounts, client.who) : NULL;
    client.owner = self->account ? net_account_owner (self->account) : 0;
    transport_route_copy (&client.route, &message->route);
    client.route.door += self->options.number * TRANSPORT_DOORS_MAX;
    net_count (&self->counters.frames, 1);
    self->told = 0;
    self->explained = 0;

    dt_blob_t *shared = NULL;
    if (message->bytes >= TRANSPORT_SHARE_BYTES) {
        shared = transport_message_keep (message);
    }
    protocol_frame_t frame;
    protocol_request_t request;
    protocol_frame_init (&frame, message->data, message->bytes);
    self->strict = frame.strict;
    int64_t left = (int64_t) s_own_work_ms (self) * REQUESTS_PER_WORK_MS;
    const bool is_limited = left > 0;
    int rc;
    for (bool is_first = true; (rc = protocol_frame_next (&frame, &request)) != 0;
         is_first = false) {
        if (__builtin_expect (rc == 1, 1)) {
            self->request = &request;
            if (!is_limited || s_fits_frame (self, &client, &request, &left)) {
                s_on_request (self, &client, &request, shared);
            }
        } else if (is_first && net_refuse_simple (self, &client, message)) {
            break;
        } else {
            self->request = NULL;
            net_refuse_request (self, &client, &frame, request.id);
        }
    }
    self->request = NULL;
    if (shared) {
        dt_blob_unref (&shared);
    } else {
        transport_message_release (message);
    }
}

static bool s_is_enough (const net_t *self, uint32_t frames, size_t bytes)
{
    uint32_t batches = self->filling_count < ROUND_BATCHES ? self->filling_count : ROUND_BATCHES;
    batches = batches > 0 ? batches : 1;
    return frames >= batches * BATCH_FRAMES || bytes >= (size_t) batches * BATCH_BYTES;
}

// Tell the others how many requests are in flight here, and hear how many are there.
static void s_exchange (net_t *self)
{
    size_t mine = net_own_in_flight (self);
    atomic_size_t *all = &self->common->in_flight;
    if (mine != self->told_in_flight) {
        atomic_fetch_add_explicit (all, mine - self->told_in_flight, memory_order_relaxed);
        self->told_in_flight = mine;
    }
    self->others_in_flight = atomic_load_explicit (all, memory_order_relaxed) - mine;
}

// Read what has arrived, within the bounds of a round. True: there may be more.
static bool s_receive (net_t *self)
{
    transport_port_t *port = self->options.port;
    size_t bytes = 0;
    s_exchange (self);
    for (uint32_t frames = 0; !s_is_enough (self, frames, bytes); frames++) {
        transport_message_t message;
        int rc = port->receive (port, &message);
        if (rc == DT_ERR_AGAIN || rc == DT_ERR_CLOSED) {
            return false;
        }
        if (rc == 0) {
            bytes += message.bytes;
            s_on_frame (self, &message);
        }
    }
    return true;
}

// --- sending -------------------------------------------------------------------------------------

static const char s_unread[] = "this client has too many unread replies (8 MiB for one connection, "
                               "or reply-bytes in dtctl usage); try again";

static void s_send (net_t *self, net_reply_frame_t *frame)
{
    if (__builtin_expect (frame->client.route.door == NET_DOOR_OF_CALLS, 0)) {
        net_return_calls (self, frame);
        return;
    }
    transport_port_t *port = self->options.port;
    frame->client.route.door -= self->options.number * TRANSPORT_DOORS_MAX;
    port->who = frame->client.who;
    int rc = port->send (port, &frame->client.route, frame->client.delimiter, &frame->frame);
    if (rc != 0) {
        net_count (&self->counters.replies_lost, 1);
    }
    // A hundred reads of large values at once are answered faster than any client takes them. Told
    // nothing, it would wait for the rest until its time is up.
    if (rc == DT_ERR_BUSY && net_reply_frame_shorten (frame, s_unread)) {
        (void) port->send (port, &frame->client.route, frame->client.delimiter, &frame->frame);
    }
}

// A long frame must fit into its principal's share. The port limits short frames, each connection and
// the whole pool.
static __attribute__ ((noinline)) void s_send_long (net_t *self, net_reply_frame_t *frame)
{
    client_accounts_t *accounts = self->common->pools.accounts;
    client_account_t *account = accounts && frame->client.route.door != NET_DOOR_OF_CALLS
                                    ? client_accounts_find (accounts, frame->client.who)
                                    : NULL;
    if (!account || net_admit_replies (self, account, frame)) {
        s_send (self, frame);
    }
}

// Before the replies leave, so that a client never knows of an act that the witness does not.
static inline void s_tell_witness (net_t *self, const net_replies_t *replies)
{
    if (net_witnessed_is_empty (&replies->witnessed)) {
        return;
    }
    net_count (&self->counters.denied, replies->witnessed.denied);
    net_witnessed_tell (&replies->witnessed, &self->options.witness);
}

static void s_send_replies (net_t *self)
{
    s_tell_witness (self, self->replies);
    for (uint32_t i = 0; i < self->replies->count; i++) {
        s_send (self, &self->replies->frames[i]);
    }
    actor_message_t *message = &self->replies->message;
    self->replies = NULL;
    actor_message_free (&message);
}

// Most calls find nothing to send, so the check is made without a function call.
static inline void s_send_all (net_t *self)
{
    if (self->replies) {
        s_send_replies (self);
    }
}

// Short replies of different groups to one client travel together: what a message costs, here and
// there, is more than what they have to say. Not many: the client is to work on them meanwhile.
// Nothing overtakes what goes to the same client.
static void s_join (net_t *self, net_reply_frame_t *frame)
{
    if (frame->frame.bytes > JOINED_BYTES) {
        s_send_all (self);
        s_send_long (self, frame);
        return;
    }
    if (!self->replies) {
        self->replies = net_replies_new ();
    }
    dt_buffer_t *joined = net_replies_frame (self->replies, &frame->client);
    if (joined->bytes > 0) {
        dt_buffer_append (joined, frame->frame.data, frame->frame.bytes);
    } else {
        dt_buffer_deinit (joined);
        *joined = frame->frame;
        dt_buffer_init (&frame->frame);
    }
    self->replies->frames[self->replies->last].replies += frame->replies;
    self->replies->frames[self->replies->last].reads += frame->reads;
    if (joined->bytes >= JOINED_BYTES) {
        s_send_all (self);
    }
}

// The group whose requests are answered; NULL: it was removed meanwhile, and they with it.
static net_served_t *s_whose (net_t *self, const net_replies_t *replies)
{
    if (replies->group_life == NET_LIFE_OF_HANDLERS) {
        return &self->handlers;
    }
    if (replies->group_life == self->keeper.incarnation) {
        return &self->keeper;
    }
    net_served_t *group = net_find_group (self, replies->group_id);
    group = group ? group : net_find_any_group (self, replies->group_id);
    return group && group->incarnation == replies->group_life ? group : NULL;
}

// Replies to weighed writes make room for the writes that their owner has waiting.
static void s_release_held (net_t *self, net_served_t *group, const net_refund_t *refund)
{
    const net_window_key_t key = {refund->use.owner, group->incarnation, refund->window};
    net_windows_answered (&self->windows, key, refund, self->env->now_ns (self->env));
    for (net_requests_t *held; (held = net_windows_release (&self->windows, key));) {
        net_seal (self, group, &group->batches[WRITES]); // It may have the owner's earlier writes.
        s_stamp (self, group, held, 0);                  // It has its deadline already.
        if (group->closing || atomic_load_explicit (&self->draining, memory_order_relaxed)) {
            s_refuse_batch (self, held, DT_ERR_STOPPING, NULL);
        } else {
            s_hand_over (self, group, held);
        }
    }
}

// `group` is NULL if it was removed meanwhile.
static void s_settle (net_t *self, net_served_t *group, const net_refund_t *refund)
{
    if (refund->use.amount > 0 || refund->use.bytes > 0) {
        net_common_give_back (self->common, &refund->use);
    }
    if (group && refund->use.of_class > NET_CLASS_WORK) {
        dt_assert (group->aside >= refund->replies);
        group->aside -= refund->replies;
        self->aside -= refund->replies;
    }
    if (group && refund->load.us > 0) {
        s_release_held (self, group, refund);
    }
}

static void s_on_mail (net_t *self, actor_message_t *message)
{
    if (message->type != NET_REPLIES) {
        dt_assert (message->type == NET_CALL);
        net_on_call (self, (const net_call_t *) message);
        actor_message_free (&message);
        return;
    }
    net_replies_t *replies = (net_replies_t *) message;
    s_tell_witness (self, replies);
    net_served_t *group = replies->replies > 0 ? s_whose (self, replies) : NULL;
    for (size_t at = 0; at < replies->refunds.bytes; at += sizeof (net_refund_t)) {
        s_settle (self, group, (const net_refund_t *) (void *) (replies->refunds.data + at));
    }
    for (uint32_t i = 0; i < replies->count; i++) {
        s_join (self, &replies->frames[i]);
    }
    net_common_measure (self->common, &replies->answered);
    if (group) {
        dt_assert (group->in_flight >= replies->replies);
        net_count_in_flight (self, group, -(int64_t) replies->replies);
        if (replies->writes > 0) {
            net_crowd_answered (&self->write_batching, &group->writer, replies->writes,
                                fiber_now_ns ());
            s_list (self, group); // more may have gathered
        }
    }
    actor_message_free (&message);
}

// --- the fiber -----------------------------------------------------------------------------------

static void s_on_readable (void *argument)
{
    actor_wake (((net_t *) argument)->actor);
}

static void s_watch (net_t *self, bool on)
{
    transport_port_t *port = self->options.port;
    fiber_backend_real_t *backend = actor_host_backend (self->host);
    if (port->notify) {
        port->notify (port, on ? s_on_readable : NULL, self);
        return;
    }
    if (port->poll_fd && on) {
        fiber_backend_real_watch_fd (backend, port->poll_fd (port), s_on_readable, self);
        return;
    }
    if (port->poll_fd) {
        fiber_backend_real_unwatch_fd (backend, port->poll_fd (port));
        return;
    }
    void *socket;
    for (size_t i = 0; (socket = port->poll_socket (port, i)); i++) {
        if (on) {
            fiber_backend_real_watch_socket (backend, socket, s_on_readable, self);
        } else {
            fiber_backend_real_unwatch_socket (backend, socket);
        }
    }
}

static void s_run (void *argument)
{
    net_t *self = argument;
    s_watch (self, true);
    for (;;) {
        bool more = s_receive (self);
        s_seal_all (self, !more && !fiber_dispatcher_ready (actor_host_dispatcher (self->host)));
        s_send_all (self);
        actor_message_t *message;
        int rc;
        if (more || self->filling) {
            fiber_yield ();
            rc = actor_try_receive (self->actor, &message);
        } else {
            rc = actor_receive (self->actor, &message, FIBER_FOREVER);
        }
        if (rc == DT_ERR_CLOSED) {
            break;
        }
        while (rc == 0) {
            s_on_mail (self, message);
            rc = actor_try_receive (self->actor, &message);
        }
        s_send_all (self);
    }
    s_watch (self, false);
}

net_t *net_new (actor_host_t *host, const net_options_t *options)
{
    net_t *self = dt_zalloc (1, sizeof *self);
    self->host = host;
    self->env = actor_host_env (host);
    self->options = *options;
    self->common = options->common;
    const client_accounts_t *accounts = self->common->pools.accounts;
    const uint64_t pool =
        accounts ? client_accounts_size (accounts, PROTOCOL_POOL_REQUEST_BYTES) : 0;
    self->uncharged_max = pool ? pool / NET_UNCHARGED_PART / LIGHT_BYTES : SIZE_MAX;
    self->write_batching.always = options->writes_gather;
    self->actor = actor_new (host, &(actor_options_t){
                                       .name = options->name,
                                       .run = s_run,
                                       .argument = self,
                                   });
    return self;
}

void net_destroy (net_t **self_p)
{
    net_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    net_free_groups (self);
    dt_buffer_deinit (&self->why);
    dt_buffer_deinit (&self->labelled_body);
    self->options.port->close (&self->options.port);
    free (self);
}

actor_t *net_actor (net_t *self)
{
    return self->actor;
}

static void s_set_draining (void *argument)
{
    atomic_store (&((net_t *) argument)->draining, true);
}

void net_drain (net_t *self)
{
    // On the actor's own thread, between its turns: what it accepts before is counted before.
    if (fiber_group_post (actor_group (self->actor), s_set_draining, self) != 0) {
        atomic_store (&self->draining, true);
    }
}

void net_show (net_t *self, const curve_pair_t *pair)
{
    transport_port_t *port = self->options.port;
    if (port->show) {
        port->show (port, pair);
    }
}

bool net_drained (const net_t *self)
{
    return atomic_load (&self->draining) && atomic_load (&self->in_flight) == 0;
}

void net_add_counters (const net_t *self, net_counters_t *counters)
{
    const net_tally_t *from = &self->counters;
    counters->frames += atomic_load_explicit (&from->frames, memory_order_relaxed);
    counters->requests += atomic_load_explicit (&from->requests, memory_order_relaxed);
    counters->refused += atomic_load_explicit (&from->refused, memory_order_relaxed);
    counters->busy += atomic_load_explicit (&from->busy, memory_order_relaxed);
    counters->malformed += atomic_load_explicit (&from->malformed, memory_order_relaxed);
    counters->replies_lost += atomic_load_explicit (&from->replies_lost, memory_order_relaxed);
    counters->denied += atomic_load_explicit (&from->denied, memory_order_relaxed);
    counters->in_flight += atomic_load_explicit (&self->in_flight, memory_order_relaxed);
}
