// What keepers tell each other, and clients that ask the wrong node.

#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "raft/core/raft_origin.h"
#include "raft/group/raft_wire.h"
#include "raft/hosting/raft_keeper_internal.h"
#include "transport/peer/peer_message.h"

// A node that has begun is heard of by all that run within this time ...
#define REACHED_NS (2 * INT64_C (1000000000))
// ... and has been told what they host within this one, or they are not there.
#define TOLD_NS (10 * INT64_C (1000000000))

#define WARN_AGAIN_NS (60 * INT64_C (1000000000))

peer_message_t *raft_keeper_message (uint32_t node_id, uint8_t kind)
{
    peer_message_t *message = peer_message_new ();
    message->node_id = node_id;
    message->group_id = PEER_GROUP_OF_NODE;
    message->channel = PEER_CONTROL;
    message->kind = kind;
    return message;
}

void raft_keeper_tell_hosted (raft_keeper_t *self, uint32_t node_id)
{
    uint32_t hosted;
    uint32_t *ids = raft_node_taking_part (self->node, &hosted);
    dt_buffer_t question = {0};
    raft_keeper_write_question (self, &question);
    peer_message_t *message = raft_keeper_message (node_id, RAFT_KEEPER_TELLS_HOSTED);
    peer_address_t own = peer_address_of (NULL, self->options->service);
    (void) peer_book_resolve (self->options->book, self->options->node_id, 0, own.peer, own.service);
    raft_hosts_write (&message->head, own.service, ids, hosted,
                      &(msgpack_slice_t){question.data, question.bytes});
    actor_answer (self->actor, self->peers, &message->message);
    dt_buffer_deinit (&question);
    free (ids);
}

static void s_tell (raft_keeper_t *self, uint32_t node_id)
{
    raft_keeper_tell_hosted (self, node_id);
    raft_keeper_tell_rules (self, node_id);
}

static raft_keeper_near_t *s_near (const raft_keeper_t *self, uint32_t node_id)
{
    for (uint32_t i = 0; i < self->near_count; i++) {
        if (self->near[i].node_id == node_id) {
            return &self->near[i];
        }
    }
    return NULL;
}

// A hub may have no link to this node, so that nobody says when it is there, or begins anew. Such a
// hub would not believe this node's rules either.
void raft_keeper_tell_hubs (raft_keeper_t *self)
{
    for (uint32_t i = 0; i < self->hubs_count; i++) {
        if (!s_near (self, self->hubs[i].id)) {
            raft_keeper_tell_hosted (self, self->hubs[i].id);
        }
    }
}

void raft_keeper_tell_all (raft_keeper_t *self)
{
    self->untold = false;
    for (uint32_t i = 0; i < self->near_count; i++) {
        s_tell (self, self->near[i].node_id);
    }
    raft_keeper_tell_hubs (self);
}

void raft_keeper_on_reached (raft_keeper_t *self, uint32_t node_id, bool there)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < self->near_count; i++) {
        if (self->near[i].node_id != node_id) {
            self->near[kept++] = self->near[i];
        }
    }
    self->near_count = kept;
    if (there) {
        self->near = dt_realloc (self->near, (kept + 1) * sizeof *self->near);
        self->near[self->near_count++] = (raft_keeper_near_t){.node_id = node_id};
        s_tell (self, node_id);
    }
}

// Whether a restore has given this group, the first one, to other nodes (group_catalog.h).
static bool s_is_restored_elsewhere (const raft_keeper_t *self, uint32_t group_id)
{
    const group_entry_t *entry = group_catalog_find (self->catalog, group_id);
    return entry && entry->state == GROUP_REMOVED && entry->bytes > 0;
}

static void s_say_gone (raft_keeper_t *self, uint32_t node_id, uint32_t group_id, raft_term_t term)
{
    const raft_message_t answer = {
        .kind = RAFT_MESSAGE_GONE,
        .from = self->options->node_id,
        .to = node_id,
        .term = term,
        .gone.config_index = s_is_restored_elsewhere (self, group_id) ? RAFT_RESTORE_STEP : 0,
    };
    actor_answer (self->actor, self->peers, &raft_wire_encode (NULL, group_id, &answer)->message);
}

// Of two nodes one reaches the other first, and what it tells then is dropped over there, where its
// life is not proven yet. When the other one speaks it is.
void raft_keeper_on_told (raft_keeper_t *self, uint32_t node_id)
{
    // That node may have founded the group again. If it leads already, it asks for no votes.
    if (s_is_restored_elsewhere (self, self->options->default_group)) {
        s_say_gone (self, node_id, self->options->default_group, 0);
    }
    if (raft_hosts_is_below (&self->hosts, node_id, DT_LEVEL_MIN) &&
        fiber_now_ns () >= self->warn_old_ns) {
        self->warn_old_ns = fiber_now_ns () + WARN_AGAIN_NS;
        dt_log_error (self->env, actor_name (self->actor),
                      "node %u " DT_TOO_OLD ". Until then, this node sends it no log entries of groups "
                      "at feature level %d or above",
                      node_id, DT_LEVEL_MIN);
    }
    raft_keeper_near_t *near = s_near (self, node_id);
    if (near && !near->answered) {
        near->answered = true;
        s_tell (self, node_id);
    }
}

_Static_assert((int) RAFT_MESSAGE_VOTE == PEER_KIND_VOTE, "one number");
_Static_assert((int) RAFT_MESSAGE_APPEND == PEER_KIND_APPEND, "one number");

// Have a link made to who asks: perhaps no group here names it any more.
static void s_name (raft_keeper_t *self, const raft_message_t *vote)
{
    if (vote->from_peer[0] && self->named != vote->from) {
        raft_keeper_name (self, vote->from, vote->from_peer);
        self->named = vote->from;
    }
}

void raft_keeper_turn_away (raft_keeper_t *self, const peer_message_t *asked)
{
    const group_entry_t *entry = group_catalog_find (self->catalog, asked->group_id);
    raft_message_t *vote = NULL;
    if (self->catalog_taken) {
        return; // a power cut may bring the group back: who asks will ask again
    }
    if (!entry || (entry->state != GROUP_REMOVING && entry->state != GROUP_REMOVED) ||
        raft_wire_decode (asked, self->options->node_id, &vote) != 0) {
        return;
    }
    s_name (self, vote);
    s_say_gone (self, vote->from, asked->group_id, vote->term);
    if (s_is_restored_elsewhere (self, asked->group_id) &&
        vote->vote.last_index < RAFT_RESTORE_STEP && fiber_now_ns () >= self->warn_unrestored_ns) {
        self->warn_unrestored_ns = fiber_now_ns () + WARN_AGAIN_NS;
        dt_log_error (self->env, actor_name (self->actor),
                      "refusing node %u in group %u: this node was restored from a backup, but that "
                      "node started without it; restore all nodes of a cluster from the same backup",
                      vote->from, asked->group_id);
    }
    raft_message_destroy (&vote);
}

// One of the hubs, another one each time; NULL: there is none.
static const raft_node_info_t *s_who_knows_more (raft_keeper_t *self)
{
    for (uint32_t i = 0; i < self->hubs_count; i++) {
        const raft_node_info_t *node = &self->hubs[self->referred++ % self->hubs_count];
        if (node->service[0]) {
            return node;
        }
    }
    return NULL;
}

bool raft_keeper_all_have_told (const raft_keeper_t *self)
{
    const raft_config_t *known = self->options->contacts;
    for (uint32_t i = 0; known && i < known->nodes_count; i++) {
        uint32_t node_id = known->nodes[i].id;
        if (node_id != self->options->node_id && !raft_hosts_has_told (&self->hosts, node_id)) {
            return false;
        }
    }
    for (uint32_t i = 0; i < self->near_count; i++) {
        if (!raft_hosts_has_told (&self->hosts, self->near[i].node_id)) {
            return false;
        }
    }
    return true;
}

// Who has just begun cannot say yet that nobody has a group.
static bool s_may_hear_more (const raft_keeper_t *self)
{
    int64_t age_ns = fiber_now_ns () - self->begun_ns;
    return self->peers &&
           (age_ns < REACHED_NS || (age_ns < TOLD_NS && !raft_keeper_all_have_told (self)));
}

// What other nodes have told is needed only while the cluster's catalog cannot answer: there is none
// yet, it has no quorum, or the group is too new to be listed.
static bool s_find_host (raft_keeper_t *self, uint32_t group_id, raft_node_info_t *host)
{
    const raft_node_cluster_view_t *view = &self->options->cluster_view;
    if (view->find_host && view->find_host (view->argument, group_id, self->listed_turn++, host)) {
        return true;
    }
    const raft_host_t *told = raft_hosts_find (&self->hosts, group_id);
    if (told) {
        host->id = told->node_id;
        memcpy (host->service, told->service, sizeof host->service);
    }
    return told != NULL;
}

// The group is not here: say who has it.
void raft_keeper_refer (raft_keeper_t *self, const raft_keeper_request_t *request)
{
    uint32_t asked = request->asked->group_id;
    uint32_t group_id = asked ? asked : self->options->default_group;
    raft_node_info_t host = {0};
    net_answer_t answer = {
        .code = DT_ERR_UNKNOWN_GROUP,
        .text = "this node has no such group, and does not know of any node that hosts it"};
    if (s_find_host (self, group_id, &host)) {
        answer.text = "this node has no such group; the node named in this reply hosts it";
        answer.leader_id = host.id;
        answer.leader_address = host.service[0] ? host.service : NULL;
    } else {
        const raft_node_info_t *node = s_who_knows_more (self);
        if (node) {
            answer.text = "this node has no such group; the node named in this reply may know "
                          "which nodes host it";
            answer.leader_id = node->id;
            host = *node;
            answer.leader_address = host.service;
        } else if (s_may_hear_more (self)) {
            answer.code = DT_ERR_NOT_READY;
            answer.text = "this node has no such group; the node has just started and does not yet "
                          "know which groups the other nodes host";
        }
    }
    (void) peer_book_resolve (self->options->book, host.id, 0, host.peer, host.service);
    raft_keeper_reply (self, request, &answer);
}
