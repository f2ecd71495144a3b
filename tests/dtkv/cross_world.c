#include "tests/dtkv/cross_world.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/crossing/cross_orphans.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "raft/session/dtkv_helpers.h"
#include "tests/dtkv/kv_move.h"
#include "transport/net/net_batch.h"
#include "transport/protocol/protocol_operation.h"

enum { FIRST_PRINCIPAL = 100 }; // That of a call tells its number.

static dtkv_store_options_t s_options (uint32_t group)
{
    return (dtkv_store_options_t){
        .limits = DTKV_LIMITS_DEFAULT, .history_bytes_max = 1 << 20, .group_id = group};
}

static cross_message_t *s_add_message (cross_world_t *self, uint32_t group,
                                       const dtkv_cross_step_t *step)
{
    cross_message_t *message = dt_zalloc (1, sizeof *message);
    message->group = group;
    dtkv_cross_step_write (step, &message->payload);
    const bool is_sound = dtkv_cross_step_read (
        &message->step, (msgpack_slice_t){message->payload.data, message->payload.bytes});
    dt_assert (is_sound);
    self->messages = (cross_message_t **) dt_realloc ((void *) self->messages,
                                                      (self->count + 1) * sizeof (void *));
    return self->messages[self->count++] = message;
}

static void s_send (void *argument, uint32_t group, const dtkv_cross_step_t *step,
                    cross_heard_fn *fn, void *fn_argument)
{
    const cross_node_t *node = argument;
    cross_message_t *message = s_add_message (node->world, group, step);
    message->node = node->id;
    message->fn = fn;
    message->argument = fn_argument;
}

static void s_finish (cross_call_t *call, int code, const uint8_t *body, size_t bytes,
                      const char *text)
{
    call->is_pending = false;
    call->code = abs (code);
    dtkv_buffer_set (&call->reply, bytes ? body : (const uint8_t *) "\xc0", bytes ? bytes : 1);
    snprintf (call->text, sizeof call->text, "%s", text ? text : "");
    if (code == DTKV_MOVED) {
        msgpack_cursor_t cursor = dtkv_cursor_of (body, bytes);
        (void) msgpack_cursor_array (&cursor);
        (void) msgpack_cursor_bytes (&cursor);
        call->home = (uint32_t) dtkv_most (msgpack_cursor_uint (&cursor), 1);
        call->sequence = 0;
    }
}

static void s_answer (void *argument, const net_requests_t *request, const net_answer_t *answer)
{
    const cross_node_t *node = argument;
    node->world->calls[request->items->id].index = answer->index;
    s_finish (&node->world->calls[request->items->id], answer->code, answer->body,
              answer->body_bytes, answer->text);
}

static bool s_is_abandoned (void *argument, uint32_t group)
{
    (void) argument;
    (void) group;
    return false;
}

static bool s_renew (void *argument, uint32_t group, const net_request_t *request, uint64_t id)
{
    (void) request;
    cross_world_t *self = ((const cross_node_t *) argument)->world;
    self->renewing[group] = self->renews ? id : 0;
    return self->renews;
}

static void s_postpone (void *argument, net_requests_t *request)
{
    const cross_node_t *node = argument;
    node->world->postponed++;
    cross_coordinator_add (node->coordinator, request, CROSS_LONG_REPLY);
}

static bool s_is_silent (void *node, uint32_t group)
{
    return ((const cross_node_t *) node)->world->silent == group;
}

static void s_start_node (cross_world_t *self, uint32_t id)
{
    cross_node_t *node = &self->nodes[id];
    *node =
        (cross_node_t){self,
                       id,
                       {node, s_send, s_answer, s_is_abandoned, s_renew, s_postpone, s_is_silent},
                       .coordinator = NULL};
    cross_routes_init (&node->routes);
    node->coordinator = cross_coordinator_new (&node->port, &node->routes, id, ++self->lives << 32);
}

static void s_stop_node (cross_world_t *self, uint32_t id)
{
    cross_coordinator_stop (self->nodes[id].coordinator);
    cross_coordinator_destroy (&self->nodes[id].coordinator);
    cross_routes_deinit (&self->nodes[id].routes);
}

void cross_world_kill (cross_world_t *self, uint32_t node)
{
    for (size_t at = 0; at < self->count; at++) {
        if (self->messages[at]->node == node) {
            self->messages[at]->fn = NULL;
        }
    }
    s_stop_node (self, node);
    s_start_node (self, node);
}

static void s_must (kv_fixture_t *group, uint16_t operation, const char *body)
{
    const int code = kv_apply_text (group, operation, body);
    dt_assert (code == 0);
}

cross_world_t *cross_world_new (void)
{
    cross_world_t *self = dt_zalloc (1, sizeof *self);
    for (uint32_t id = 1; id <= CROSS_GROUPS; id++) {
        kv_fixture_t *group = &self->groups[id];
        const dtkv_store_options_t options = s_options (id);
        kv_fixture_init (group, &options.limits);
        dtkv_store_destroy (&group->store);
        group->store = dtkv_store_new (&options);
        dtkv_store_agree (group->store, &(dtkv_agreed_t){.quotas = true});
        dtkv_store_tell_level (group->store, DT_LEVEL_CORRECTIONS);
        s_must (group, PROTOCOL_SESSION_OPEN, "[86400000]");
        self->sessions[id] = group->outcome.index;
    }
    s_must (&self->groups[1], PROTOCOL_MKDIR, "['a']");
    s_must (&self->groups[1], PROTOCOL_MOUNT, "['b' 2]");
    s_must (&self->groups[1], PROTOCOL_MOUNT, "['c' 3]");
    s_must (&self->groups[2], PROTOCOL_MOUNT, "['b.n' 3 1]");
    s_must (&self->groups[3], PROTOCOL_MKDIR, "['b.n' 1]");
    s_must (&self->groups[3], PROTOCOL_MKDIR, "['c']");
    for (uint32_t id = 0; id <= CROSS_NODES; id++) {
        s_start_node (self, id);
    }
    return self;
}

static void s_free_message (cross_message_t *message)
{
    dt_buffer_deinit (&message->payload);
    dt_buffer_deinit (&message->reply);
    free (message);
}

void cross_world_destroy (cross_world_t **self_p)
{
    cross_world_t *self = *self_p;
    *self_p = NULL;
    cross_world_settle (self);
    for (uint32_t id = 0; id <= CROSS_NODES; id++) {
        s_stop_node (self, id);
    }
    for (uint32_t id = 1; id <= CROSS_GROUPS; id++) {
        dt_assert (dtkv_store_broken_promises (self->groups[id].store) == 0);
        kv_move_check_snapshot (self->groups[id].store);
        kv_fixture_deinit (&self->groups[id]);
    }
    for (size_t i = 0; i < self->calls_count; i++) {
        dt_buffer_deinit (&self->calls[i].body);
        dt_buffer_deinit (&self->calls[i].reply);
    }
    free ((void *) self->messages);
    free (self);
}

void cross_world_reload (cross_world_t *self, uint32_t group)
{
    dtkv_store_t **store = &self->groups[group].store;
    const dtkv_store_options_t options = s_options (group);
    dt_buffer_t stream = {0};
    dt_assert (dtkv_store_broken_promises (*store) == 0);
    kv_snapshot (*store, 4096, &stream);
    dtkv_store_destroy (store);
    dtkv_restore_t *restore = dtkv_restore_new (&options);
    (void) dtkv_restore_feed (restore, stream.data, stream.bytes);
    const int rc = dtkv_restore_finish (restore, store);
    dt_assert (rc == 0);
    dtkv_store_tell_level (*store, DT_LEVEL_CORRECTIONS);
    dtkv_restore_destroy (&restore);
    dt_buffer_deinit (&stream);
}

// --- clients ---------------------------------------------------------------------------------------

cross_call_t *cross_world_call (cross_world_t *self, uint16_t operation, const char *body)
{
    dt_assert (self->calls_count < CROSS_CALLS_MAX);
    cross_call_t *call = &self->calls[self->calls_count++];
    *call = (cross_call_t){.operation = operation, .home = 1, .code = DTKV_BUSY};
    kv_pack (&call->body, body);
    return call;
}

static void s_note_effect (cross_world_t *self, cross_call_t *call, const kv_fixture_t *group,
                           int code)
{
    if (self->on_effect && code != DTKV_BUSY && code != DTKV_MOVED && !group->outcome.repeated) {
        self->on_effect (self, call);
    }
}

static int s_try_alone (cross_world_t *self, cross_call_t *call, const net_requests_t *request)
{
    kv_fixture_t *group = &self->groups[call->home];
    if (request->message.type == NET_READ) {
        dt_buffer_clear (&group->reply);
        group->outcome.repeated = false;
        return dtkv_store_read_for (group->store, call->key ? call->key : DTKV_ACCESS_LOCAL,
                                    call->operation, call->body.data, call->body.bytes, 0,
                                    &group->reply);
    }
    dtkv_buffer_set (&group->body, call->body.data, call->body.bytes);
    group->context.session_id = request->items->session_id;
    group->context.session_seq = request->items->session_seq;
    group->context.principal = call->key ? call->key : call->client_id;
    group->context.proven = call->key != 0;
    dtkv_store_tell_sender (group->store, call->client_id);
    const int code = kv_apply (group, call->operation);
    dtkv_store_tell_sender (group->store, 0);
    if (call->operation == PROTOCOL_SESSION_CLOSE) {
        request->items->min_index = group->outcome.index;
    }
    group->context.principal = 0;
    group->context.proven = false;
    group->context.session_id = group->context.session_seq = 0;
    return code;
}

void cross_world_send (cross_world_t *self, uint32_t node_id, cross_call_t *call)
{
    cross_node_t *node = &self->nodes[node_id];
    const kv_fixture_t *group = &self->groups[call->home];
    const uint64_t number = (uint64_t) (call - self->calls);
    const msgpack_slice_t body = {call->body.data, call->body.bytes};
    const bool writes = dtkv_operation_writes (call->operation, body.data, body.bytes);
    call->sequence = call->sequence ? call->sequence : ++self->sequence;
    net_batch_t batch = {0};
    net_batch_add (&batch, &(net_batch_place_t){writes ? NET_WRITE : NET_READ, call->home, NULL},
                   &(net_client_t){0},
                   &(protocol_request_t){
                       .id = number,
                       .operation = call->operation,
                       .body = body,
                       .client_id = call->client_id ? call->client_id : FIRST_PRINCIPAL + number,
                       .session_id = call->named ? call->named : self->sessions[call->home],
                       .session_seq = call->named ? 0 : call->sequence,
                       .sessions_here = call->named || call->sessions_here});
    net_requests_t *request = net_batch_take (&batch);
    net_batch_deinit (&batch);
    if (call->key) {
        request->items->principal = call->key;
        request->items->proven = true;
        request->items->session_id = call->named;
        request->items->session_seq = 0;
    }
    request->deadline_ns = self->now_ns + 100 * CROSS_TICK_NS;
    call->is_pending = true;
    const bool names_sessions = request->items->names_sessions;
    if (writes &&
        cross_routes_span (&node->routes, call->home, call->operation, body, names_sessions)) {
        cross_coordinator_add (node->coordinator, request, CROSS_SPANS);
        return;
    }
    const int code = s_try_alone (self, call, request);
    const raft_obstacle_t obstacle =
        code == DTKV_BUSY || code == DTKV_SPANS_GROUPS || code == DTKV_OVER_QUOTA || names_sessions
            ? dtkv_store_obstacle (group->store)
            : RAFT_OBSTACLE_NONE;
    if (obstacle == RAFT_OBSTACLE_NONE || (obstacle == RAFT_OBSTACLE_HELD && !writes)) {
        s_note_effect (self, call, group, code);
        s_finish (call, code, group->reply.data, group->reply.bytes, dtkv_store_why (group->store));
    }
    if (obstacle == RAFT_OBSTACLE_NONE) {
        net_requests_free (request);
    } else {
        cross_coordinator_add (node->coordinator, request,
                               obstacle == RAFT_OBSTACLE_SPANS     ? CROSS_SPANS
                               : obstacle == RAFT_OBSTACLE_SESSION ? CROSS_SESSION
                               : obstacle == RAFT_OBSTACLE_FIGURES ? CROSS_FIGURES
                               : writes                            ? CROSS_IS_HELD
                                                                   : CROSS_MAKE_WAY);
    }
}

int cross_world_do (cross_world_t *self, uint16_t operation, const char *body)
{
    cross_call_t *call = cross_world_call (self, operation, body);
    do {
        cross_world_send (self, 1, call);
        cross_world_run (self, 0);
    } while (call->code == DTKV_MOVED);
    dt_assert (!call->is_pending);
    dtkv_buffer_set (&self->groups[1].reply, call->reply.data, call->reply.bytes);
    return call->code;
}

// --- messages --------------------------------------------------------------------------------------

static void s_apply (cross_world_t *self, cross_message_t *message)
{
    kv_fixture_t *group = &self->groups[message->group];
    dtkv_buffer_set (&group->body, message->payload.data, message->payload.bytes);
    const bool only_reads = dtkv_cross_only_reads (message->step.kind);
    dt_buffer_clear (&group->reply);
    const int code = only_reads ? dtkv_store_read (group->store, DTKV_CROSS, message->payload.data,
                                                   message->payload.bytes, &group->reply)
                                : kv_apply (group, DTKV_CROSS);
    const char *why = code > 0 ? dtkv_store_why (group->store) : NULL;
    const size_t why_bytes = why ? strlen (why) : 0;
    dtkv_buffer_set (&message->reply, group->reply.data, group->reply.bytes);
    dt_buffer_append (&message->reply, why, why_bytes);
    message->head =
        (protocol_reply_t){.code = (uint32_t) code,
                           .index = group->outcome.index,
                           .body = {message->reply.data, group->reply.bytes},
                           .message = {message->reply.data + group->reply.bytes, why_bytes}};
    message->is_applied = true;
    self->entries += !only_reads;
    if (message->step.kind == DTKV_CROSS_DECIDE && self->on_effect) {
        s_note_effect (self, &self->calls[message->step.principal - FIRST_PRINCIPAL], group, code);
    }
}

static void s_hand_over (cross_world_t *self, size_t at)
{
    cross_message_t *message = self->messages[at];
    memmove ((void *) (self->messages + at), (const void *) (self->messages + at + 1),
             (--self->count - at) * sizeof (void *));
    dtkv_verdict_t verdict;
    const bool is_applied = dtkv_verdict_read (&verdict, message->head.body);
    msgpack_cursor_t freed = dtkv_cursor_of (verdict.freed.data, verdict.freed.bytes);
    while (msgpack_cursor_left (&freed) > 0) {
        cross_coordinator_t *coordinator = self->nodes[msgpack_cursor_uint (&freed)].coordinator;
        cross_coordinator_nudge (coordinator, message->group, msgpack_cursor_uint (&freed));
    }
    if (message->fn) {
        message->fn (message->argument,
                     &(cross_heard_t){message->step.id, (uint8_t) message->step.kind,
                                      message->group, &message->head,
                                      is_applied ? &verdict : NULL});
    }
    s_free_message (message);
}

void cross_world_deliver (cross_world_t *self, size_t at)
{
    dt_assert (at < self->count);
    if (self->messages[at]->is_applied) {
        s_hand_over (self, at);
    } else {
        s_apply (self, self->messages[at]);
    }
}

void cross_world_lose (cross_world_t *self, size_t at, bool comes_later)
{
    cross_message_t *message = self->messages[at];
    if (comes_later && (!message->is_applied || message->step.kind != DTKV_CROSS_DECIDE)) {
        (void) s_add_message (self, message->group, &message->step);
    }
    message->head = (protocol_reply_t){.code = DTKV_OUTCOME_UNKNOWN};
    s_hand_over (self, at);
}

size_t cross_world_find (const cross_world_t *self, dtkv_cross_kind_t kind)
{
    size_t at = 0;
    while (at < self->count && self->messages[at]->step.kind != kind) {
        at++;
    }
    return at;
}

void cross_world_run (cross_world_t *self, dtkv_cross_kind_t until)
{
    while (self->count > 0 &&
           (self->messages[0]->is_applied || self->messages[0]->step.kind != until)) {
        cross_world_deliver (self, 0);
    }
}

void cross_world_tick (cross_world_t *self)
{
    self->now_ns += CROSS_TICK_NS;
    for (uint32_t id = 1; id <= CROSS_NODES; id++) {
        cross_coordinator_tick (self->nodes[id].coordinator, self->now_ns);
    }
}

void cross_world_search (cross_world_t *self)
{
    dt_by_id_t *open = &self->orphans[self->searches++ % 2];
    for (uint32_t id = 1; id <= CROSS_GROUPS; id++) {
        dt_buffer_t orphans = {0};
        cross_orphans_find (dtkv_store_visit_holds (self->groups[id].store), &orphans);
        cross_orphans_resolve (&self->nodes[0].port, open, id, &orphans);
        dt_buffer_deinit (&orphans);
    }
}

void cross_world_settle (cross_world_t *self)
{
    enum { ROUNDS_MAX = 100 };
    for (int round = 0;; round++) {
        cross_world_run (self, 0);
        uint64_t memory = 0;
        for (uint32_t id = 1; id <= CROSS_GROUPS; id++) {
            memory += dtkv_store_tree (self->groups[id].store)->cross->holds.memory;
        }
        if (memory == 0) {
            return;
        }
        dt_assert (round < ROUNDS_MAX);
        for (int64_t ns = 0; ns < CROSS_ORPHANS_ROUND_NS; ns += CROSS_TICK_NS) {
            cross_world_tick (self);
            cross_world_run (self, 0);
        }
        cross_world_search (self);
    }
}
