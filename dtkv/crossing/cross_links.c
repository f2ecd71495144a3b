// The message CLUSTER_CROSS has a run of steps for the group that it names, and is answered as by
// raft_calls_propose. With group 0 it has a group and an id for a coordinator, whose hold has its turn.

#include "dtkv/crossing/cross_links.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_helpers.h"
#include "dtkv/reconciler/cluster_messages.h"

// The time limit of a call. It doubles after a timeout, so that a slow disk gets through in the end.
#define CALL_NS CLUSTER_MS (1000)

enum {
    DOUBLINGS_MAX = 3,
    HOPS_MAX = 4,
    LINK_SENDERS_MAX = 4, // A step need not wait for the log write of the one before it.
    SENDERS_MAX = RAFT_CALLS_PENDING_MAX / 2,
    BATCH_BYTES_MAX = 256 * 1024,
    ALONE_BYTES = 16 * 1024, // A log refuses a whole batch if one entry is too long for it.
};

typedef struct {
    uint64_t id;
    cross_heard_fn *fn;
    void *argument;
    size_t bytes; // Of its payload.
    uint8_t kind;
    bool is_heard;
} s_item_t;

typedef struct {
    dt_buffer_t items, payloads;
} s_steps_t;

typedef struct {
    group_route_t route;
    cross_links_t *links;
    s_steps_t queued;
    uint32_t senders;
    uint32_t timeouts; // In a row.
    bool is_starting;  // One of the senders has not run yet.
} s_link_t;

static s_item_t *s_items (const s_steps_t *steps, size_t *count)
{
    *count = steps->items.bytes / sizeof (s_item_t);
    return (s_item_t *) (void *) steps->items.data;
}

// --- replies ---------------------------------------------------------------------------------------

typedef struct {
    cross_links_t *links;
    uint32_t node;
    uint8_t body[2 * MSGPACK_HEADER_BYTES_MAX];
    size_t bytes;
} s_nudge_t;

// If it is lost, the coordinator finds out when it touches its hold.
static void s_send_nudge (void *argument)
{
    s_nudge_t *nudge = argument;
    const group_service_t *service = nudge->links->service;
    raft_call_reply_t reply = {0};
    cluster_actor_want_link (service->cluster, nudge->node);
    (void) raft_calls_message (service->calls,
                               &(raft_call_t){.node_id = nudge->node,
                                              .operation = CLUSTER_CROSS,
                                              .body = nudge->body,
                                              .bytes = nudge->bytes,
                                              .deadline_ns = fiber_now_ns () + CALL_NS / 4},
                               &reply);
    nudge->links->senders--;
    dt_buffer_deinit (&reply.body);
    free (nudge);
}

static void s_nudge (cross_links_t *self, uint32_t group, msgpack_slice_t freed)
{
    const group_service_t *service = self->service;
    msgpack_cursor_t cursor = dtkv_cursor_of (freed.data, freed.bytes);
    while (msgpack_cursor_left (&cursor) > 0 && !service->is_stopping) {
        const uint32_t node = (uint32_t) msgpack_cursor_uint (&cursor);
        const uint64_t id = msgpack_cursor_uint (&cursor);
        if (node == service->node_id) {
            self->nudge (self->argument, group, id);
        } else if (service->cluster && self->senders < SENDERS_MAX / 2) {
            s_nudge_t *nudge = dt_malloc (sizeof *nudge);
            *nudge = (s_nudge_t){.links = self, .node = node};
            nudge->bytes = (size_t) (msgpack_put_uint (msgpack_put_uint (nudge->body, group), id) -
                                     nudge->body);
            if (cluster_actor_spawn ("cross-nudge", s_send_nudge, nudge)) {
                self->senders++;
            } else {
                free (nudge);
            }
        }
    }
}

static void s_hand_out (const s_link_t *link, s_item_t *item, const protocol_reply_t *reply)
{
    dtkv_verdict_t verdict;
    const bool is_applied = dtkv_verdict_read (&verdict, reply->body);
    item->is_heard = true;
    if (is_applied) {
        s_nudge (link->links, link->route.id, verdict.freed);
    }
    if (item->fn) {
        item->fn (item->argument, &(cross_heard_t){item->id, item->kind, link->route.id, reply,
                                                   is_applied ? &verdict : NULL});
    }
}

// Those steps that `replies` lacks get `otherwise`. Frees the steps.
static void s_hand_out_all (const s_link_t *link, s_steps_t *steps, msgpack_slice_t replies,
                            const protocol_reply_t *otherwise)
{
    size_t count;
    s_item_t *items = s_items (steps, &count);
    msgpack_cursor_t cursor = dtkv_cursor_of (replies.data, replies.bytes);
    for (protocol_reply_t reply; protocol_reply_next (&cursor, &reply) == 1;) {
        if (reply.id < count && !items[reply.id].is_heard) {
            s_hand_out (link, &items[reply.id], &reply);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (!items[i].is_heard) {
            s_hand_out (link, &items[i], otherwise);
        }
    }
    dt_buffer_deinit (&steps->items);
    dt_buffer_deinit (&steps->payloads);
}

static void s_refuse_queued (s_link_t *link, int rc)
{
    s_steps_t steps = link->queued;
    link->queued = (s_steps_t){0};
    s_hand_out_all (link, &steps, (msgpack_slice_t){0},
                    &(protocol_reply_t){.code = (uint32_t) -rc});
}

// --- sending ---------------------------------------------------------------------------------------

static void s_cut (dt_buffer_t *from, size_t bytes, dt_buffer_t *to)
{
    dt_buffer_t rest = {0};
    dt_buffer_append (&rest, from->data + bytes, from->bytes - bytes);
    *to = *from;
    to->bytes = bytes;
    *from = rest;
}

static s_steps_t s_take_batch (s_link_t *link)
{
    size_t count, taken = 1;
    const s_item_t *items = s_items (&link->queued, &count);
    size_t bytes = items[0].bytes;
    while (taken < count && taken < RAFT_CALL_ENTRIES_MAX && bytes < BATCH_BYTES_MAX &&
           items[0].bytes < ALONE_BYTES && items[taken].bytes < ALONE_BYTES) {
        bytes += items[taken++].bytes;
    }
    s_steps_t batch;
    s_cut (&link->queued.items, taken * sizeof *items, &batch.items);
    s_cut (&link->queued.payloads, bytes, &batch.payloads);
    return batch;
}

// Whether a code says that nothing was done, and that another node may do better.
static bool s_is_of_node (int rc)
{
    return rc == DT_ERR_NOT_LEADER || rc == DT_ERR_UNKNOWN_GROUP || rc == DT_ERR_NOT_READY ||
           rc == DT_ERR_STOPPING;
}

// The code of a call in which all steps had the same fate; 0 if some may have been applied.
static int s_common_rc (raft_call_reply_t *reply, size_t count)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (reply->body.data, reply->body.bytes);
    protocol_reply_t one = {0};
    while (reply->code == 0 && count > 0 && protocol_reply_next (&cursor, &one) == 1 &&
           s_is_of_node (-(int) one.code)) {
        count--;
    }
    reply->leader_id = (uint32_t) one.leader_node_id;
    return reply->code != 0 ? reply->code : count == 0 ? -(int) one.code : 0;
}

static void s_call (s_link_t *link, uint32_t node, const s_steps_t *batch, raft_call_reply_t *reply)
{
    const group_service_t *service = link->links->service;
    const bool is_own = node == service->node_id;
    const raft_call_t call = {.node_id = node,
                              .group_id = link->route.id,
                              .operation = is_own ? DTKV_CROSS : CLUSTER_CROSS,
                              .body = batch->payloads.data,
                              .bytes = batch->payloads.bytes,
                              .deadline_ns = fiber_now_ns () + (CALL_NS << link->timeouts)};
    if (!is_own) {
        cluster_actor_want_link (service->cluster, node);
    }
    const int rc =
        (is_own ? raft_calls_propose : raft_calls_message) (service->calls, &call, reply);
    link->timeouts = rc != DT_ERR_TIMEOUT ? 0 : link->timeouts + (link->timeouts < DOUBLINGS_MAX);
    if (rc != 0) { // The replies that have come before the deadline still count.
        const bool is_unsent = rc == DT_ERR_BUSY || rc == DT_ERR_TOO_BIG;
        reply->code = is_unsent ? rc : DT_ERR_OUTCOME_UNKNOWN;
    } else if (reply->code == DT_ERR_DENIED) { // It is about this node, and not about a client.
        reply->code = DT_ERR_NOT_READY;
    }
}

static void s_send_batch (s_link_t *link, s_steps_t *batch)
{
    const group_service_t *service = link->links->service;
    group_route_t *route = &link->route;
    raft_call_reply_t reply = {0};
    int rc = DT_ERR_NOT_READY;
    for (int hops = 0; hops < HOPS_MAX && s_is_of_node (rc); hops++) {
        const uint32_t routed = group_service_route (service, route);
        const uint32_t node = routed != 0 ? routed : service->node_id;
        reply = (raft_call_reply_t){.body = {reply.body.data, 0, reply.body.capacity}};
        s_call (link, node, batch, &reply);
        rc = s_common_rc (&reply, batch->items.bytes / sizeof (s_item_t));
        if (rc != 0 && rc != DT_ERR_BUSY && route->node == node) {
            route->node = reply.leader_id != node ? reply.leader_id : 0;
        }
    }
    const char *text =
        reply.code == DT_ERR_OUTCOME_UNKNOWN ? "its leader does not answer" : reply.text;
    s_hand_out_all (link, batch, (msgpack_slice_t){reply.body.data, reply.body.bytes},
                    &(protocol_reply_t){
                        .code = (uint32_t) abs (reply.code ? reply.code : DT_ERR_OUTCOME_UNKNOWN),
                        .reason = reply.reason,
                        .message = {(const uint8_t *) text, strlen (text)}});
    dt_buffer_deinit (&reply.body);
}

static void s_run_sender (void *argument)
{
    s_link_t *link = argument;
    cross_links_t *self = link->links;
    link->is_starting = false;
    while (link->queued.items.bytes > 0 && !self->service->is_stopping) {
        s_steps_t batch = s_take_batch (link);
        s_send_batch (link, &batch);
        // The search for orphans adds steps faster than calls to a silent group time out.
        if (link->timeouts > 0 &&
            link->queued.items.bytes > RAFT_CALL_ENTRIES_MAX * sizeof (s_item_t)) {
            s_refuse_queued (link, DT_ERR_NOT_READY);
        }
        self->settle (self->argument);
    }
    link->senders--;
    self->senders--;
}

static void s_start (s_link_t *link)
{
    cross_links_t *self = link->links;
    if (!link->is_starting && link->senders < LINK_SENDERS_MAX && self->senders < SENDERS_MAX &&
        !self->service->is_stopping && cluster_actor_spawn ("cross-send", s_run_sender, link)) {
        link->is_starting = true;
        link->senders++;
        self->senders++;
    }
}

static bool s_is_before (const void *link, const void *group)
{
    return ((const s_link_t *) link)->route.id < *(const uint32_t *) group;
}

void cross_links_send (cross_links_t *self, uint32_t group, const dtkv_cross_step_t *step,
                       cross_heard_fn *fn, void *argument)
{
    const size_t at = dt_ranked_search (&self->links, s_is_before, &group, NULL);
    s_link_t *link = dt_ranked_at (&self->links, at);
    if (!link || link->route.id != group) {
        link = dt_zalloc (1, sizeof *link);
        link->links = self;
        // This node is asked first. It has the group, or the catalog knows who has.
        link->route = (group_route_t){.id = group, .node = self->service->node_id};
        dt_ranked_insert (&self->links, at, link);
    }
    const size_t before = link->queued.payloads.bytes;
    dtkv_cross_step_write (step, &link->queued.payloads);
    const s_item_t item = {
        step->id, fn, argument, link->queued.payloads.bytes - before, (uint8_t) step->kind, false};
    dt_buffer_append (&link->queued.items, &item, sizeof item);
    s_start (link);
}

bool cross_links_resume (cross_links_t *self)
{
    bool are_left = false;
    s_link_t *link;
    for (size_t at = 0; (link = dt_ranked_at (&self->links, at)); at++) {
        if (link->queued.items.bytes > 0 && link->senders == 0) {
            s_start (link);
            are_left |= link->senders == 0;
        }
    }
    return are_left;
}

// A reply may make its receiver send another step.
void cross_links_deinit (cross_links_t *self)
{
    self->service->is_stopping = true;
    s_link_t *link;
    for (size_t at = 0; (link = dt_ranked_at (&self->links, at)); at++) {
        if (link->queued.items.bytes > 0) {
            s_refuse_queued (link, DT_ERR_STOPPING);
            at = SIZE_MAX;
        }
    }
    while (dt_ranked_count (&self->links) > 0) {
        link = dt_ranked_remove (&self->links, 0);
        dt_buffer_deinit (&link->queued.items);
        dt_buffer_deinit (&link->queued.payloads);
        free (link);
    }
}

// --- answering -------------------------------------------------------------------------------------

static bool s_are_steps (const raft_call_asked_t *asked)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (asked->body, asked->bytes);
    size_t count = 0;
    for (dtkv_cross_step_t step; msgpack_cursor_left (&cursor) > 0; count++) {
        if (!dtkv_cross_step_read (&step, msgpack_cursor_object (&cursor, 1))) {
            return false;
        }
    }
    return count > 0 && count <= RAFT_CALL_ENTRIES_MAX;
}

// The caller takes a missing reply for an unknown outcome, and its client tries again.
static void s_drop_excess (dt_buffer_t *replies)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (replies->data, replies->bytes);
    size_t bytes = 0;
    for (protocol_reply_t reply; protocol_reply_next (&cursor, &reply) == 1 &&
                                 cursor.place - replies->data <= RAFT_CALL_BYTES_MAX;) {
        bytes = (size_t) (cursor.place - replies->data);
    }
    replies->bytes = bytes;
}

void cross_links_answer (cross_links_t *self, const raft_call_asked_t *asked,
                         raft_call_reply_t *reply)
{
    if (asked->group_id == 0) {
        msgpack_cursor_t cursor = dtkv_cursor_of (asked->body, asked->bytes);
        const uint32_t group = (uint32_t) msgpack_cursor_uint (&cursor);
        self->nudge (self->argument, group, msgpack_cursor_uint (&cursor));
        return;
    }
    if (!s_are_steps (asked)) {
        reply->code = DT_ERR_MALFORMED;
        return;
    }
    const raft_call_t call = {.node_id = self->service->node_id,
                              .group_id = asked->group_id,
                              .operation = DTKV_CROSS,
                              .body = asked->body,
                              .bytes = asked->bytes,
                              .deadline_ns = asked->deadline_ns};
    const int rc = raft_calls_propose (self->service->calls, &call, reply);
    if (rc != 0) {
        reply->code = rc == DT_ERR_BUSY ? rc : DT_ERR_OUTCOME_UNKNOWN;
    }
    if (reply->body.bytes > RAFT_CALL_BYTES_MAX) {
        s_drop_excess (&reply->body);
    }
}
