// The message CLUSTER_CROSS has a run of steps for the group that it names, and is answered as by
// raft_calls_propose. With group 0 it has a group and an id for a coordinator, whose hold has its turn.
// Both may be 0. Further ids may follow, and the reply has those that the coordinator still works on.

#include "dtkv/cluster/crossing/cross_links.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/reconciler/cluster_messages.h"
#include "raft/session/dtkv_helpers.h"

// The silence that ends a call. It doubles after a timeout, because older nodes get no grace.
#define CALL_NS  CLUSTER_MS (1000)
#define GRACE_NS CLUSTER_MS (30000)

enum {
    DOUBLINGS_MAX = 3,
    HOPS_MAX = 4,
    LINK_SENDERS_MAX = 4, // A step need not wait for the log write of the one before it.
    SENDERS_MAX = RAFT_CALLS_PENDING_MAX / 2,
    BATCH_BYTES_MAX = 256 * 1024,
};

typedef struct s_step {
    struct s_step *next; // In its link's queue.
    uint64_t id;
    cross_heard_fn *fn;
    void *argument;
    uint8_t kind;
    bool goes_alone; // A log refuses a whole batch if one entry is too long for it.
    size_t bytes;
    uint8_t payload[];
} s_step_t;

typedef struct {
    s_step_t **steps; // Owned. Those that have had their reply are NULL.
    size_t count;
    dt_buffer_t payloads;
} s_batch_t;

// A group has one link for the steps that enter its log, and one for those that only read.
typedef struct {
    group_route_t route;
    bool only_reads;
    cross_links_t *links;
    s_step_t *first, *last; // Owned: the queue.
    size_t queued;          // Its length.
    uint32_t senders;
    uint32_t timeouts; // In a row.
    bool is_starting;  // One of the senders has not run yet.
} s_link_t;

static void s_push (s_link_t *link, s_step_t *step)
{
    *(link->queued++ > 0 ? &link->last->next : &link->first) = step;
    link->last = step;
}

static s_step_t *s_pop (s_link_t *link)
{
    dt_assert (link->queued > 0);
    s_step_t *step = link->first;
    link->first = step->next;
    link->queued--;
    return step;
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

// Frees the step.
static void s_hand_out (const s_link_t *link, s_step_t *step, const protocol_reply_t *reply)
{
    dtkv_verdict_t verdict;
    const bool is_applied = dtkv_verdict_read (&verdict, reply->body);
    if (is_applied) {
        s_nudge (link->links, link->route.id, verdict.freed);
    }
    if (step->fn) {
        step->fn (step->argument, &(cross_heard_t){step->id, step->kind, link->route.id, reply,
                                                   is_applied ? &verdict : NULL});
    }
    free (step);
}

// Those steps that `replies` lacks get `otherwise`. Frees the batch.
static void s_hand_out_all (s_link_t *link, s_batch_t *batch, msgpack_slice_t replies,
                            const protocol_reply_t *otherwise)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (replies.data, replies.bytes);
    for (protocol_reply_t reply; protocol_reply_next (&cursor, &reply) == 1;) {
        s_step_t *step = reply.id < batch->count ? batch->steps[reply.id] : NULL;
        if (!step) {
            continue;
        }
        batch->steps[reply.id] = NULL;
        if (-(int) reply.code == DT_ERR_TOO_BIG && batch->count > 1) {
            step->goes_alone = true;
            s_push (link, step);
        } else {
            s_hand_out (link, step, &reply);
        }
    }
    for (size_t i = 0; i < batch->count; i++) {
        if (batch->steps[i]) {
            s_hand_out (link, batch->steps[i], otherwise);
        }
    }
    free ((void *) batch->steps);
    dt_buffer_deinit (&batch->payloads);
}

static void s_refuse_queued (s_link_t *link, int rc)
{
    for (size_t left = link->queued; left > 0; left--) {
        s_hand_out (link, s_pop (link), &(protocol_reply_t){.code = (uint32_t) -rc});
    }
}

// --- sending ---------------------------------------------------------------------------------------

static s_batch_t s_take_batch (s_link_t *link)
{
    const size_t most =
        link->first->goes_alone ? 1 : dtkv_least (link->queued, RAFT_CALL_ENTRIES_MAX);
    s_batch_t batch = {.steps = (s_step_t **) dt_malloc (most * sizeof (s_step_t *))};
    do {
        s_step_t *step = s_pop (link);
        batch.steps[batch.count++] = step;
        dt_buffer_append (&batch.payloads, step->payload, step->bytes);
    } while (batch.count < most && !link->first->goes_alone &&
             batch.payloads.bytes + link->first->bytes <= BATCH_BYTES_MAX);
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

static void s_call (s_link_t *link, uint32_t node, const s_batch_t *batch, raft_call_reply_t *reply)
{
    const group_service_t *service = link->links->service;
    const bool is_own = node == service->node_id;
    // Short reads wait for no disk, and must not sit out a long limit after their group has returned.
    const bool is_quick = link->only_reads && !batch->steps[0]->goes_alone;
    const uint32_t doublings = is_quick && link->timeouts > 1 ? 1 : link->timeouts;
    const int64_t grace_ns = is_quick ? CLUSTER_GRACE_NS : GRACE_NS;
    const raft_call_t call = {.node_id = node,
                              .group_id = link->route.id,
                              .operation = is_own ? DTKV_CROSS : CLUSTER_CROSS,
                              .body = batch->payloads.data,
                              .bytes = batch->payloads.bytes,
                              .deadline_ns = fiber_now_ns () + (CALL_NS << doublings),
                              .only_reads = link->only_reads,
                              .grace_ns = link->only_reads && is_own ? 0 : grace_ns};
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

static void s_send_batch (s_link_t *link, s_batch_t *batch)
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
        rc = s_common_rc (&reply, batch->count);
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
    while (link->queued > 0 && !self->service->is_stopping) {
        s_batch_t batch = s_take_batch (link);
        s_send_batch (link, &batch);
        // Steps can arrive faster than calls to a silent group time out.
        if (link->timeouts > 0 && link->queued > RAFT_CALL_ENTRIES_MAX) {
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

static uint64_t s_key (uint32_t group, bool only_reads)
{
    return 2 * (uint64_t) group + only_reads;
}

bool cross_links_is_silent (const cross_links_t *self, uint32_t group)
{
    const s_link_t *link = dt_by_id_find (&self->links, s_key (group, false));
    return link && link->timeouts > 0;
}

void cross_links_send (cross_links_t *self, uint32_t group, const dtkv_cross_step_t *step,
                       cross_heard_fn *fn, void *argument)
{
    const bool only_reads = dtkv_cross_only_reads (step->kind);
    const uint64_t key = s_key (group, only_reads);
    s_link_t *link = dt_by_id_find (&self->links, key);
    if (!link) {
        link = dt_malloc (sizeof *link);
        // This node is asked first. It has the group, or the catalog knows who has.
        *link = (s_link_t){.route = {.id = group, .node = self->service->node_id},
                           .only_reads = only_reads,
                           .links = self};
        dt_by_id_add (&self->links, key, link);
    }
    dt_buffer_clear (&self->encoded);
    dtkv_cross_step_write (step, &self->encoded);
    s_step_t *queued = dt_malloc (sizeof *queued + self->encoded.bytes);
    *queued =
        (s_step_t){.id = step->id,
                   .fn = fn,
                   .argument = argument,
                   .kind = (uint8_t) step->kind,
                   // Several long replies might not fit the reply to one call.
                   .goes_alone = step->kind == DTKV_CROSS_READ && !(step->flags & DTKV_CROSS_SHORT),
                   .bytes = self->encoded.bytes};
    memcpy (queued->payload, self->encoded.data, queued->bytes);
    if (self->encoded.capacity > BATCH_BYTES_MAX) {
        dt_buffer_deinit (&self->encoded);
    }
    s_push (link, queued);
    s_start (link);
}

void cross_links_ask_running (cross_links_t *self, uint32_t node, const dt_buffer_t *ids,
                              dt_buffer_t *running)
{
    const group_service_t *service = self->service;
    if (node != service->node_id) {
        if (!service->cluster || service->is_stopping) {
            return;
        }
        cluster_actor_want_link (service->cluster, node);
    }
    dt_buffer_t body = {0};
    msgpack_write_uint (&body, 0);
    msgpack_write_uint (&body, 0);
    dt_buffer_append (&body, ids->data, ids->bytes);
    const raft_call_t call = {.node_id = node,
                              .operation = CLUSTER_CROSS,
                              .body = body.data,
                              .bytes = body.bytes,
                              .deadline_ns = fiber_now_ns () + CALL_NS / 2,
                              .grace_ns = GRACE_NS};
    raft_call_reply_t reply = {0};
    if (raft_calls_message (service->calls, &call, &reply) == 0 && reply.code == 0) {
        dt_buffer_append (running, reply.body.data, reply.body.bytes);
    }
    dt_buffer_deinit (&reply.body);
    dt_buffer_deinit (&body);
}

bool cross_links_resume (cross_links_t *self)
{
    bool are_left = false;
    s_link_t *link;
    for (size_t at = 0; (link = dt_by_id_at (&self->links, at)); at++) {
        if (link->queued > 0 && link->senders == 0) {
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
    for (size_t at = 0; (link = dt_by_id_at (&self->links, at)); at++) {
        if (link->queued > 0) {
            s_refuse_queued (link, DT_ERR_STOPPING);
            at = SIZE_MAX;
        }
    }
    dt_by_id_deinit (&self->links, free);
    dt_buffer_deinit (&self->encoded);
}

// --- answering -------------------------------------------------------------------------------------

// Either all steps only read, or none does.
static bool s_are_steps (const raft_call_asked_t *asked, bool *only_reads)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (asked->body, asked->bytes);
    size_t count = 0, reads = 0;
    for (dtkv_cross_step_t step; msgpack_cursor_left (&cursor) > 0; count++) {
        if (!dtkv_cross_step_read (&step, msgpack_cursor_object (&cursor, 1))) {
            return false;
        }
        reads += dtkv_cross_only_reads (step.kind);
    }
    *only_reads = reads > 0;
    return count > 0 && count <= RAFT_CALL_ENTRIES_MAX && (reads == 0 || reads == count);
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
        for (uint64_t id; (id = msgpack_cursor_uint (&cursor)) != 0;) {
            if (self->is_running (self->argument, id)) {
                msgpack_write_uint (&reply->body, id);
            }
        }
        return;
    }
    bool only_reads;
    if (!s_are_steps (asked, &only_reads)) {
        reply->code = DT_ERR_MALFORMED;
        return;
    }
    const raft_call_t call = {.node_id = self->service->node_id,
                              .group_id = asked->group_id,
                              .operation = DTKV_CROSS,
                              .body = asked->body,
                              .bytes = asked->bytes,
                              .deadline_ns = asked->deadline_ns,
                              .only_reads = only_reads};
    const int rc = raft_calls_propose (self->service->calls, &call, reply);
    if (rc != 0) {
        reply->code = rc == DT_ERR_BUSY ? rc : DT_ERR_OUTCOME_UNKNOWN;
    }
    if (reply->body.bytes > RAFT_CALL_BYTES_MAX) {
        s_drop_excess (&reply->body);
    }
}
