#include <stdio.h>
#include <stdlib.h>

#include "actors/actor_host.h"
#include "base/dt_assert.h"
#include "base/dt_env_muted.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/hosting/raft_call_wire.h"
#include "raft/hosting/raft_calls_actor.h"
#include "raft/hosting/raft_keeper_internal.h"
#include "storage/node/hidden_groups.h"
#include "transport/peer/peer_message.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_operation.h"

#define SETTLE_NS INT64_C (1000000000)
#define FULL_NS   (30 * SETTLE_NS) // a full disk is tried again

enum { MAILBOX_MAX = 256 }; // requests not looked at yet

void raft_keeper_reply (raft_keeper_t *self, const raft_keeper_request_t *request,
                        const net_answer_t *answer)
{
    raft_keeper_question_t *question = request->question;
    if (question) {
        question->rc = answer->code;
        snprintf (question->text, sizeof question->text, "%s", answer->text ? answer->text : "");
        return;
    }
    net_replies_t *replies = net_replies_new ();
    net_replies_add (replies, request->asked, 0, answer);
    net_replies_send (&replies, self->actor, self->net);
}

void raft_keeper_refuse (raft_keeper_t *self, const raft_keeper_request_t *request, int rc,
                         const char *text)
{
    const net_requests_t *asked = request->asked;
    const uint16_t reason = protocol_take_reason (&rc);
    rc = reason ? raft_wire_code ((uint32_t) rc) : rc;
    // The node that called knows what to make of a refusal, and often asks again.
    const dt_env_t *env = asked->by_node != 0 ? &self->muted : self->env;
    dt_log_warn (env, actor_name (self->actor), "%s of group %u refused: %s (%s)",
                 protocol_operation_name (asked->items[0].operation), asked->group_id, text,
                 dt_error_text (rc));
    raft_keeper_reply (self, request, &(net_answer_t){.code = rc, .reason = reason, .text = text});
}

uint64_t raft_keeper_number (const raft_keeper_request_t *request, uint32_t position)
{
    const net_request_t *item = &request->asked->items[0];
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, item->body, item->body_bytes);
    if (item->body_bytes == 0 || msgpack_cursor_kind (&cursor) != MSGPACK_KIND_ARRAY ||
        msgpack_cursor_array (&cursor) <= position) {
        return 0;
    }
    for (uint32_t i = 0; i < position; i++) {
        msgpack_cursor_skip (&cursor, MSGPACK_DEPTH_MAX);
    }
    return msgpack_cursor_kind (&cursor) == MSGPACK_KIND_UINT ? msgpack_cursor_uint (&cursor) : 0;
}

static void s_on_request (raft_keeper_t *self, raft_keeper_request_t *request)
{
    if (!raft_keeper_admits (self, request)) {
        actor_message_free (&request->message);
        return;
    }
    switch (request->asked->items[0].operation) {
    case PROTOCOL_GROUP_ADD:
    case PROTOCOL_GROUP_REMOVE:
    case PROTOCOL_GROUP_RESTART:
    case PROTOCOL_NODE_SETTINGS:
    case PROTOCOL_NODE_SET:
        raft_keeper_begin (self, request);
        break;
    default:
        raft_keeper_handle (self, request);
        actor_message_free (&request->message);
    }
}

static void s_on_call (raft_keeper_t *self, raft_keeper_call_t *call)
{
    const raft_keeper_question_t *question = call->question;
    call->item.operation = (uint16_t) question->operation;
    if (question->body) {
        call->item.body = question->body->data;
        call->item.body_bytes = (uint32_t) question->body->bytes;
    }
    call->asked =
        (net_requests_t){.group_id = question->group_id, .count = 1, .items = &call->item};
    s_on_request (self, &(raft_keeper_request_t){.message = &call->message,
                                                 .asked = &call->asked,
                                                 .question = call->question});
}

// From other nodes, and from groups here.
static void s_on_news (raft_keeper_t *self, const actor_message_t *message)
{
    if (message->type == RAFT_GROUP_RULES) {
        raft_keeper_on_rules (self);
    } else if (message->type == RAFT_GROUP_MEMBERS) {
        raft_keeper_on_members (self, (const raft_group_members_t *) message);
    } else if (message->type == RAFT_GROUP_PART_CHANGED) {
        self->untold = true; // of many at once the others are told at once
        raft_keeper_review_hubs (self);
    } else if (message->type == PEER_REACHED || message->type == PEER_LOST) {
        raft_keeper_on_reached (self, ((const peer_reached_t *) message)->node_id,
                                message->type == PEER_REACHED);
    } else if (message->type == PEER_MESSAGE && ((const peer_message_t *) message)->group_id == 0) {
        raft_keeper_answer_seed (self, (const peer_call_t *) message);
    } else if (message->type == PEER_MESSAGE &&
               ((const peer_message_t *) message)->group_id != PEER_GROUP_OF_NODE) {
        raft_keeper_turn_away (self, (const peer_message_t *) message);
    } else {
        dt_assert (message->type == PEER_MESSAGE);
        const peer_message_t *told = (const peer_message_t *) message;
        raft_keeper_hear_rules (self, told);
        if (told->kind != RAFT_KEEPER_TELLS_HOSTED) {
            return;
        }
        if (raft_hosts_take (&self->hosts, told->node_id, told->data, told->bytes) != 0) {
            dt_log_warn (self->env, actor_name (self->actor),
                         "ignoring a malformed list of hosted groups from node %u", told->node_id);
        } else {
            raft_keeper_on_told (self, told->node_id);
        }
    }
}

// The net actors bound the number of these requests, so the cluster actor's mailbox takes them all.
static void s_on_cluster_request (raft_keeper_t *self, actor_message_t *message)
{
    if (self->calls) {
        actor_answer (self->actor, self->calls, message);
        return;
    }
    raft_calls_answer_client (self->actor, self->options, self->options->cluster.on_client_alone,
                              (const net_requests_t *) message);
    actor_message_free (&message);
}

static void s_on_message (raft_keeper_t *self, actor_message_t *message)
{
    if (message->type == KEEPER_CALL) {
        s_on_call (self, (raft_keeper_call_t *) message);
    } else if (message->type == NET_ADMIN &&
               protocol_is_of_cluster (((const net_requests_t *) message)->items[0].operation)) {
        s_on_cluster_request (self, message);
    } else if (message->type == NET_ADMIN) {
        s_on_request (self, &(raft_keeper_request_t){.message = message,
                                                     .asked = (const net_requests_t *) message});
    } else {
        s_on_news (self, message);
        actor_message_free (&message);
    }
}

// What may wait, so that much of it is done at once.
static void s_tidy (raft_keeper_t *self)
{
    if (self->unsettled && !self->settles) {
        raft_keeper_settle (self);
    }
    if (self->untold) {
        raft_keeper_tell_all (self);
    }
}

// When to tidy, at the latest; FIBER_FOREVER: there is nothing to do.
static int64_t s_tidy_ns (const raft_keeper_t *self)
{
    bool unsettled = self->unsettled && !self->settles;
    if ((unsettled && !self->full) || self->untold) {
        return fiber_now_ns () + SETTLE_NS;
    }
    return unsettled ? fiber_now_ns () + FULL_NS : FIBER_FOREVER;
}

static void s_run (void *argument)
{
    raft_keeper_t *self = argument;
    self->begun_ns = fiber_now_ns ();
    raft_keeper_choose_hubs (self);
    raft_keeper_recall_rules (self);
    int64_t tidy_ns = FIBER_FOREVER;
    for (;;) {
        actor_message_t *message;
        int64_t next_ns = s_tidy_ns (self);
        tidy_ns = next_ns < tidy_ns ? next_ns : tidy_ns;
        int64_t rules_ns = raft_keeper_follow_rules (self);
        int rc = actor_receive (self->actor, &message, rules_ns < tidy_ns ? rules_ns : tidy_ns);
        if (rc == 0) {
            s_on_message (self, message);
        } else if (rc == DT_ERR_TIMEOUT && fiber_now_ns () >= tidy_ns) {
            s_tidy (self);
            tidy_ns = FIBER_FOREVER;
        } else if (rc == DT_ERR_CLOSED) {
            return;
        }
    }
}

raft_keeper_t *raft_keeper_new (actor_host_t *host, raft_node_t *node,
                                const raft_node_options_t *options)
{
    raft_keeper_t *self = dt_zalloc (1, sizeof *self);
    self->env = actor_host_env (host);
    self->node = node;
    self->options = options;
    self->vfs = options->lanes[0].vfs;
    self->catalog = options->catalog;
    self->hidden_vfs = vfs_below_init (&self->hidden_directory, self->vfs, HIDDEN_GROUPS_DIRECTORY);
    dt_env_muted_init (&self->muted, self->env);
    self->unsettled = true;
    self->change_ended = fiber_condition_new ("change of the group");
    self->catalog_free = fiber_condition_new ("catalog");
    self->actor = actor_new (host, &(actor_options_t){
                                       .name = "groups",
                                       .mailbox_max = MAILBOX_MAX,
                                       .run = s_run,
                                       .argument = self,
                                   });
    return self;
}

void raft_keeper_connect (raft_keeper_t *self, actor_t *net, actor_t *peers)
{
    self->net = net;
    self->peers = peers;
}

void raft_keeper_connect_calls (raft_keeper_t *self, actor_t *calls)
{
    self->calls = calls;
}

static void s_end_call (actor_message_t *message)
{
    raft_keeper_call_t *call = (raft_keeper_call_t *) message;
    pthread_mutex_lock (&call->lock);
    call->done = true;
    pthread_cond_signal (&call->ended);
    pthread_mutex_unlock (&call->lock);
}

static void s_take_call (void *argument)
{
    raft_keeper_call_t *call = argument;
    actor_answer (call->keeper->actor, call->keeper->actor, &call->message);
}

static void s_free_message (actor_message_t *message)
{
    free (message);
}

static void s_take_rules (void *argument)
{
    raft_keeper_t *self = argument;
    actor_message_t *message = dt_zalloc (1, sizeof *message);
    message->type = RAFT_GROUP_RULES;
    message->free_fn = s_free_message;
    actor_answer (self->actor, self->actor, message);
}

void raft_keeper_renew_rules (raft_keeper_t *self)
{
    // If it is not taken any more, the node stops.
    (void) fiber_group_post (actor_group (self->actor), s_take_rules, self);
}

void raft_keeper_ask (raft_keeper_t *self, raft_keeper_question_t *question)
{
    raft_keeper_call_t call = {
        .message = {.type = KEEPER_CALL, .free_fn = s_end_call},
        .keeper = self,
        .question = question,
        .lock = PTHREAD_MUTEX_INITIALIZER,
        .ended = PTHREAD_COND_INITIALIZER,
    };
    question->rc = DT_ERR_STOPPING; // unless the keeper still answers
    snprintf (question->text, sizeof question->text, "the node is stopping");
    if (fiber_group_post (actor_group (self->actor), s_take_call, &call) == 0) {
        pthread_mutex_lock (&call.lock);
        while (!call.done) {
            pthread_cond_wait (&call.ended, &call.lock);
        }
        pthread_mutex_unlock (&call.lock);
    }
    pthread_cond_destroy (&call.ended);
    pthread_mutex_destroy (&call.lock);
}

void raft_keeper_destroy (raft_keeper_t **self_p)
{
    raft_keeper_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        raft_hosts_deinit (&self->hosts);
        fiber_condition_destroy (&self->change_ended);
        fiber_condition_destroy (&self->catalog_free);
        free (self->hubs);
        free (self->near);
        free (self);
    }
}

actor_t *raft_keeper_actor (raft_keeper_t *self)
{
    return self->actor;
}
