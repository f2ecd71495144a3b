// Other nodes: messages to and from them, snapshots to and from them, entries read for them.

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/group/raft_group_internal.h"

#define WRONG_DIRECTORY_LOG_NS (10 * INT64_C (1000000000)) // between two log lines

// --- messages ------------------------------------------------------------------------------------

void raft_group_send (raft_group_t *self, const raft_message_t *message)
{
    if (self->peers) {
        peer_message_t *peer = raft_wire_encode (&self->wire, self->options.group_id, message);
        peer->kind |= self->options.is_hidden ? PEER_KIND_HIDDEN : 0;
        actor_answer (self->actor, self->peers, &peer->message);
    }
}

// Pieces of snapshots and their answers go between the snapshot actors; a piece is taken from this
// term's leader only.
static void s_on_snapshot_message (raft_group_t *self, peer_message_t *peer)
{
    actor_message_t *message = &peer->message;
    bool wanted = peer->kind == RAFT_MESSAGE_SNAPSHOT_REPLY ||
                  raft_core_takes_snapshot (self->core, peer->node_id, peer->term);
    if (wanted && self->origin_told != raft_core_origin (self->core)) {
        snapshot_origin_t *told = raft_snapshots_message_new (SNAPSHOT_ORIGIN);
        told->origin = self->origin_told = raft_core_origin (self->core);
        actor_answer (self->actor, self->snapshot, &told->message);
    }
    if (wanted && self->install_index == 0) {
        actor_answer (self->actor, self->snapshot, message);
    } else {
        actor_message_free (&message);
    }
}

// Leaders and candidates that no configuration known here has must be answered all the same: this
// node may come back, or begin, with a state from long before they were added.
static void s_meet (raft_group_t *self, const raft_node_info_t *sender)
{
    raft_node_info_t *place = NULL;
    for (uint32_t i = 0; i < RAFT_GROUP_MET_MAX; i++) {
        place = self->met[i].id == sender->id ? &self->met[i] : place;
    }
    if (!sender->peer[0] || (place && strcmp (place->peer, sender->peer) == 0)) {
        return;
    }
    if (!place) {
        place = &self->met[self->met_next];
        self->met_next = (self->met_next + 1) % RAFT_GROUP_MET_MAX;
    }
    *place = *sender;
    raft_group_tell_nodes (self);
}

// Founders that lost their disks may have founded the group a second time. Their terms and indexes
// mean nothing here: following such a leader would overwrite committed entries. Replies pass,
// because the core judges their data directory itself [RAFT-29].
static bool s_is_from_wrong_directory (const raft_group_t *self, const peer_message_t *peer)
{
    if (peer->directory_id == 0 || peer->kind == RAFT_MESSAGE_VOTE_REPLY ||
        peer->kind == RAFT_MESSAGE_APPEND_REPLY) {
        return false;
    }
    for (uint32_t i = 0; i < self->nodes.count; i++) {
        const raft_node_info_t *node = &self->nodes.items[i];
        if (node->id == peer->node_id) {
            return node->directory_id != 0 && node->directory_id != peer->directory_id;
        }
    }
    return false;
}

static void s_ignore_wrong_directory (raft_group_t *self, peer_message_t *peer)
{
    int64_t now_ns = self->env->now_ns (self->env);
    if (now_ns >= self->wrong_directory_log_ns) {
        self->wrong_directory_log_ns = now_ns + WRONG_DIRECTORY_LOG_NS;
        dt_log_error (self->env, actor_name (self->actor),
                      "ignoring node %u: it is running with a different data directory from the "
                      "one that group %u has recorded for it. Stop the ignored node. Do not delete "
                      "the data directory of the node that logs this message",
                      peer->node_id, self->options.group_id);
    }
    actor_message_t *message = &peer->message;
    actor_message_free (&message);
}

// Nobody is elected without a sole voter, so a leader that it does not know has another group with this id.
// Equal terms and indexes would splice the two logs. Trees have the catalog to keep such groups apart,
// and the core judges revivals and restores itself.
static bool s_is_from_other_group (const raft_group_t *self, const raft_message_t *message)
{
    const raft_config_at_t *at = raft_core_config (self->core);
    if (message->kind != RAFT_MESSAGE_APPEND || !self->options.machine_name || !at ||
        !raft_config_is_sole_voter (&at->config, self->options.node_id) ||
        raft_config_is_member (&at->config, message->from)) {
        return false;
    }
    raft_status_t status;
    raft_core_status (self->core, &status);
    return status.role != RAFT_FOLLOWER && message->term >= status.hard_state.term &&
           raft_term_revival (message->term) == raft_term_revival (status.hard_state.term) &&
           message->append.origin == raft_core_origin (self->core);
}

static void s_ignore_other_group (raft_group_t *self, peer_message_t *peer)
{
    const int64_t now_ns = self->env->now_ns (self->env);
    if (now_ns >= self->wrong_directory_log_ns) {
        self->wrong_directory_log_ns = now_ns + WRONG_DIRECTORY_LOG_NS;
        dt_log_error (self->env, actor_name (self->actor),
                      "ignoring node %u: it leads a different group with the id %u. To join that "
                      "group, remove this node's group, and add it with that group's members",
                      peer->node_id, self->options.group_id);
    }
    peer_message_destroy (&peer);
}

void raft_group_on_peer (raft_group_t *self, peer_message_t *peer)
{
    if (((peer->kind & PEER_KIND_HIDDEN) != 0) != self->options.is_hidden) {
        actor_message_t *foreign = &peer->message; // It is from another group with the same id.
        actor_message_free (&foreign);
        return;
    }
    peer->kind &= (uint8_t) ~PEER_KIND_HIDDEN;
    if (peer->kind == PEER_KIND_UNHEARD && !raft_group_hears_stranger (self, peer)) {
        peer_message_destroy (&peer);
        return;
    }
    if (s_is_from_wrong_directory (self, peer)) {
        s_ignore_wrong_directory (self, peer);
        return;
    }
    if (self->core &&
        (peer->kind == RAFT_MESSAGE_SNAPSHOT_CHUNK || peer->kind == RAFT_MESSAGE_SNAPSHOT_REPLY)) {
        s_on_snapshot_message (self, peer);
        return;
    }
    if (raft_message_is_of_files (peer->kind)) {
        raft_group_on_files_message (self, peer);
        return;
    }
    if (peer->kind == RAFT_MESSAGE_WALL_TIME) {
        raft_group_on_wall_time (self, peer);
        return;
    }
    raft_message_t *message = NULL;
    if (self->core && raft_wire_decode (peer, self->options.node_id, &message) == 0) {
        if (s_is_from_other_group (self, message)) {
            raft_message_destroy (&message);
            s_ignore_other_group (self, peer);
            return;
        }
        raft_node_info_t sender = {.id = message->from};
        memcpy (sender.peer, message->from_peer, sizeof sender.peer);
        message->stranger = peer->stranger;
        s_meet (self, &sender);
        raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
        int64_t trip_ns = raft_core_trip_ns (self->core);
        if (trip_ns > 0 && self->options.measures) {
            raft_measures_add_trip (self->options.measures, peer->node_id, (uint64_t) trip_ns);
        }
    } else if (self->core) {
        dt_log_warn (self->env, actor_name (self->actor),
                     "ignoring a malformed message of kind %u from node %u", peer->kind,
                     peer->node_id);
    }
    actor_message_t *base = &peer->message;
    actor_message_free (&base);
}

void raft_group_on_reached (raft_group_t *self, const peer_reached_t *reached)
{
    if (self->core) {
        raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_PEER_REACHED,
                                               .peer_reached = {.node = reached->node_id,
                                                                .restarted = reached->restarted}});
        raft_group_retell_wall_time (self, reached->node_id);
    }
}

void raft_group_on_lost (raft_group_t *self, const peer_reached_t *lost)
{
    if (self->core) {
        raft_group_step (
            self, &(raft_event_t){.kind = RAFT_EVENT_PEER_LOST, .peer_lost.node = lost->node_id});
    }
}

void raft_group_on_renews (raft_group_t *self, const peer_renews_t *renews)
{
    if (self->options.is_hidden) {
        return;
    }
    if (renews->node_id == self->options.node_id) {
        self->options.node_key = renews->key; // for a core that is still to be created
    }
    if (self->core) {
        raft_group_step (self, &(raft_event_t){
                                   .kind = RAFT_EVENT_PEER_RENEWS,
                                   .peer_renews = {.node = renews->node_id, .key = renews->key},
                               });
    }
}

// --- who there is --------------------------------------------------------------------------------

static void s_add_node (const raft_group_t *self, const raft_node_info_t *info, bool member,
                        peer_nodes_t *nodes)
{
    bool known = info->id == self->options.node_id || !info->peer[0];
    for (uint32_t j = 0; j < nodes->count; j++) {
        known = known || nodes->nodes[j].node_id == info->id;
    }
    if (!known) {
        peer_node_t *node = &nodes->nodes[nodes->count++];
        node->node_id = info->id;
        node->member = member;
        node->key = info->key;
        node->directory_id = info->directory_id;
        memcpy (node->service, info->service, sizeof node->service);
        memcpy (node->endpoint, info->peer, sizeof node->endpoint);
    }
}

static void s_add_nodes (const raft_group_t *self, const raft_node_info_t *items, uint32_t count,
                         bool members, peer_nodes_t *nodes)
{
    for (uint32_t i = 0; i < count; i++) {
        s_add_node (self, &items[i], members, nodes);
    }
}

void raft_group_tell_nodes (raft_group_t *self)
{
    if (!self->peers) {
        return;
    }
    peer_nodes_t *nodes =
        peer_nodes_new (self->options.group_id, 3 * RAFT_CONFIG_NODES_MAX + RAFT_GROUP_MET_MAX);
    nodes->count = 0;
    for (uint32_t i = 0; i < self->nodes.count; i++) {
        const raft_node_info_t *node = &self->nodes.items[i];
        if (node->id == self->options.node_id) {
            nodes->me = node->key;
            nodes->own = peer_address_of (node->peer, node->service);
        }
    }
    nodes->is_hidden = self->options.is_hidden;
    nodes->config_index = self->nodes.index;
    nodes->tell = self->core && !self->nodes_told; // what was told before is lost
    self->nodes_told = self->core != NULL;
    s_add_nodes (self, self->nodes.items, self->nodes.count, true, nodes);
    s_add_nodes (self, self->nodes_before.items, self->nodes_before.count, false, nodes);
    // A node that joins has to answer the leader before it knows where that is.
    const raft_config_t *contacts = self->options.contacts;
    if (self->nodes.count == 0 && contacts) {
        s_add_nodes (self, contacts->nodes, contacts->nodes_count, true, nodes);
    }
    for (uint32_t i = 0; i < RAFT_GROUP_MET_MAX; i++) {
        s_add_node (self, &self->met[i], false, nodes);
    }
    actor_answer (self->actor, self->peers, &nodes->message);
}

void raft_group_note_level (raft_group_t *self)
{
    atomic_uint *highest = self->options.is_hidden ? NULL : self->options.node_level;
    const unsigned level = highest ? raft_core_founded_level (self->core) : 0;
    unsigned seen = 0;
    while (seen < level && !atomic_compare_exchange_weak (highest, &seen, level)) {
    }
}

void raft_group_new_config (raft_group_t *self, const raft_effect_t *effect)
{
    const raft_config_t *config = effect->config.config;
    free (self->nodes_before.items);
    self->nodes_before = self->nodes;
    self->nodes.count = config->nodes_count;
    self->nodes.items = dt_memdup (config->nodes, config->nodes_count * sizeof config->nodes[0]);
    self->nodes.index = effect->config.index;
    bool is_member = raft_config_is_member (config, self->options.node_id);
    atomic_store (&self->member_term, raft_core_last_term (self->core));
    atomic_store (&self->member_index, is_member ? effect->config.index : 0);
    raft_group_note_level (self);
    raft_group_tell_nodes (self);
    raft_group_tell_members (self);
}

// --- entries for those who are behind ------------------------------------------------------------

void raft_group_fetch (raft_group_t *self, const raft_effect_t *effect)
{
    log_writer_read_t *read = log_writer_message_new (LOG_WRITER_READ);
    read->first = effect->fetch.first;
    read->last = effect->fetch.last;
    read->bytes_max = effect->fetch.bytes_max;
    read->cookie = effect->fetch.node;
    actor_answer (self->actor, self->log_writer, &read->message);
}

void raft_group_on_fetched (raft_group_t *self, log_writer_read_done_t *done)
{
    raft_group_step (self, &(raft_event_t){
                               .kind = RAFT_EVENT_FETCHED,
                               .fetched = {.node = (raft_node_id_t) done->cookie,
                                           .first = done->first,
                                           .batch = done->batch,
                                           .rc = done->rc},
                           });
    done->batch = NULL;
}

// --- snapshots -----------------------------------------------------------------------------------

void raft_group_send_snapshot (raft_group_t *self, const raft_effect_t *effect)
{
    raft_status_t status;
    raft_core_status (self->core, &status);
    snapshot_send_t *send = raft_snapshots_message_new (SNAPSHOT_SEND);
    send->node_id = effect->snapshot_send.node;
    send->term = status.hard_state.term;
    send->index_min = effect->snapshot_send.index;
    actor_answer (self->actor, self->snapshot, &send->message);
}

void raft_group_cancel_snapshot (raft_group_t *self, raft_node_id_t node)
{
    snapshot_cancel_t *cancel = raft_snapshots_message_new (SNAPSHOT_CANCEL);
    cancel->node_id = node;
    actor_answer (self->actor, self->snapshot, &cancel->message);
}

void raft_group_on_snapshot_sent (raft_group_t *self, const snapshot_sent_t *sent)
{
    raft_group_step (self, &(raft_event_t){
                               .kind = RAFT_EVENT_SNAPSHOT_SENT,
                               .snapshot_sent = {sent->node_id, sent->index, sent->rc},
                           });
}

void raft_group_on_snapshot_received (raft_group_t *self, const snapshot_received_t *received)
{
    raft_group_step (self,
                     &(raft_event_t){
                         .kind = RAFT_EVENT_SNAPSHOT_RECEIVED,
                         .snapshot_received = {.from = received->from,
                                               .index = received->meta.index,
                                               .term = received->meta.term,
                                               .cluster_time_ms = received->meta.cluster_time_ms,
                                               .bytes = received->bytes,
                                               .config_index = received->meta.config_index,
                                               .config = &received->meta.config},
                     });
}

void raft_group_install (raft_group_t *self, const raft_effect_t *effect)
{
    self->install_index = effect->install.index;
    self->install_term = effect->install.term;
    if (effect->install.beside_log) {
        raft_group_on_reset (self);
        return;
    }
    self->install_resets = true;
    log_writer_reset_t *reset = log_writer_message_new (LOG_WRITER_RESET);
    reset->index = effect->install.index;
    reset->term = effect->install.term;
    actor_answer (self->actor, self->log_writer, &reset->message);
    if (self->log_failed) { // between the core's wish and its effects
        raft_group_lose_install (self);
    }
}

void raft_group_lose_install (raft_group_t *self)
{
    if (self->install_resets) {
        // Neither the old state nor the new one is whole here.
        self->lost = true;
        raft_group_fail (self, DT_ERR_DISK_FAILED,
                         "the log failed while a snapshot was being installed");
    }
}

void raft_group_on_reset (raft_group_t *self)
{
    self->install_resets = false;
    snapshot_load_t *load = raft_snapshots_message_new (SNAPSHOT_LOAD);
    load->index = self->install_index;
    load->term = self->install_term;
    actor_answer (self->actor, self->snapshot, &load->message);
}

void raft_group_on_install_loaded (raft_group_t *self, const snapshot_loaded_t *loaded)
{
    if (loaded->rc != 0 || !loaded->found) {
        self->lost = true;
        raft_group_fail (self, loaded->rc ? loaded->rc : DT_ERR_NOT_FOUND,
                         "a received snapshot cannot be loaded");
        return;
    }
    uint64_t index = self->install_index;
    raft_status_t status;
    raft_core_status (self->core, &status);
    self->tally.repairs += status.astray > 0;
    self->install_index = 0;
    self->applied = index;
    raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_SNAPSHOT_INSTALLED,
                                           .snapshot_installed.index = index});
}
