#include "transport/peer/peer_actor.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "actors/actor_host.h"
#include "actors/fiber/fiber_backend_real.h"
#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/peer/peer_moves.h"
#include "transport/peer/peer_refusal.h"
#include "transport/peer/peer_table.h"
#include "transport/security/zap_rules.h"

#define MS(n) (INT64_C (1000000) * (n))

enum {
    ROUND_FRAMES = 64,             // read before others get a turn
    ROUND_BYTES = 4 * 1024 * 1024, // the same, in bytes
    ROUND_REFUSALS = 64,           // read per tick
    MAILBOX_MAX = 16 * 1024,       // messages
    BYTES_MAX_DEFAULT = 64 * 1024 * 1024,
    DEAD_AFTER_MS_DEFAULT = 3000,
    TICKS_PER_SILENCE = 10,
    TICK_MIN_MS = 5,
    TICK_MAX_MS = 100,
    OFFER_EVERY_MS = 500,
    FRAME_COUNTERS = 1021,
};

struct peers {
    actor_t *actor;            // owned by its host
    actor_host_t *host;        // borrowed
    actor_t *calls;            // Gets node calls and their replies; NULL if they are ignored.
    peer_links_t links;        // what all links share
    peer_port_t *port;         // owned
    peer_table_t table;        // groups and peers
    peer_refuser_t refuser;    // refusals to nodes that are not peers
    int64_t tick_ns;           // when the next tick is due
    bool readable;             // something has come, or may have
    atomic_bool own_is_known;  // see peers_own_is_known
    peers_counters_t counters; //
    peers_wrong_directory_fn *on_wrong_directory; // NULL once it has been called
    void *argument;                               // of on_wrong_directory
    bool is_self_made;                            // False once it is known to have other members.
    atomic_uint frames[FRAME_COUNTERS];           // see peers_frames_from
};

// --- what groups say ---------------------------------------------------------------------------

// A node that shares no group with this one has no address here, so there can be no link to it.
static void s_answer (peers_t *self, const transport_route_t *route, const peer_message_t *message)
{
    dt_assert (message->group_id == PEER_GROUP_OF_NODE || message->group_id == 0);
    size_t bytes = message->head.bytes + message->bytes;
    if (route->bytes == 0 || bytes > PEER_BODY_BYTES_MAX) {
        return;
    }
    dt_buffer_t frame = {0};
    peer_header_write (&frame, &(peer_header_t){
                                   .cluster_id = self->links.cluster_id,
                                   .from = self->links.node_id,
                                   .to = message->node_id,
                                   .boot_id = self->links.boot_id,
                               });
    peer_directories_write (&frame, &(peer_directories_t){.sender = self->links.directory_id});
    peer_part_write (&frame, message->group_id, message->kind, 0, bytes);
    dt_buffer_append (&frame, message->head.data, message->head.bytes);
    dt_buffer_append (&frame, message->data, message->bytes);
    self->port->send_refusal (self->port, route, frame.data, frame.bytes);
    dt_buffer_deinit (&frame);
}

static void s_on_message (peers_t *self, peer_message_t *message)
{
    peer_link_t *peer = peer_table_find_again (&self->table, message->node_id);
    // The link may have been closed since the call came.
    message->is_answer |=
        peer && !peer->open && message->group_id == 0 && message->kind == PEER_LINK_CALL_REPLY;
    if (peer && !message->is_answer) {
        peer_link_push (peer, message);
        return;
    }
    if (message->is_answer && message->group_id == 0) {
        s_answer (self, &((const peer_call_t *) message)->route, message);
    } else if (peer) {
        s_answer (self, &peer->route, message);
    }
    peer_message_destroy (&message);
}

static void s_on_mail (peers_t *self, actor_message_t *message, int64_t now_ns)
{
    if (message->type == PEER_MESSAGE) {
        s_on_message (self, (peer_message_t *) message);
        return;
    }
    if (message->type == PEER_LISTED) {
        peer_table_list (&self->table, (peer_listed_t *) message, now_ns);
    } else {
        dt_assert (message->type == PEER_NODES);
        peer_table_name (&self->table, (peer_nodes_t *) message, now_ns);
    }
    actor_message_free (&message);
}

// --- frames --------------------------------------------------------------------------------------

// A stranger may ask a group for votes, to be told that it is one, and tell the node which groups it
// has: what others say of rules or of the log, only members say.
static bool s_may_say (const peer_part_t *part, bool believed)
{
    return believed || (part->kind & ~PEER_KIND_HIDDEN) == PEER_KIND_VOTE;
}

// A former member's key may still be known here, but is no longer let in. Such a node can connect only
// with the cluster key, and is then a stranger whoever vouches for it.
static bool s_is_shut_out (const peer_link_t *peer, uint64_t who, int64_t now_ns)
{
    return peer->links->port->closed && who == 0 && peer->memberships == 0 &&
           !peer->listing.is_trusted && peer_known_any (&peer->known) &&
           now_ns >= peer->keyless_until_ns;
}

// An answer comes from a node that this one has chosen to ask, so the asker judges it.
static void s_deliver (peers_t *self, peer_link_t *peer, const peer_part_t *part, dt_blob_t *frame,
                       bool is_answer, uint64_t directory_id, int64_t now_ns)
{
    // Nodes without a cluster key do not vouch for new members, so all senders count while such
    // nodes are allowed, as they do in a cluster without encryption.
    bool believed =
        (peer_port_allows_plain (self->port) || peer_table_believes (&self->table, peer, now_ns)) &&
        (is_answer || !s_is_shut_out (peer, peer->who, now_ns));
    const bool is_unheard = !is_answer && !s_may_say (part, believed);
    if (is_unheard) {
        peer->refused++;
        // A node that waits to be added offers its access rules as soon as it has a link.
        if (peer->listing.node_id == 0 || part->group != PEER_GROUP_OF_NODE) {
            peer_disbelieve (peer, now_ns);
        }
        if (part->kind != PEER_KIND_APPEND || part->group == PEER_GROUP_OF_NODE) {
            return;
        }
    }
    peer_group_t *group = peer_table_group (&self->table, part->group);
    if (!group) {
        self->counters.no_group++;
        group = part->kind == PEER_KIND_VOTE ? peer_table_group (&self->table, PEER_GROUP_OF_NODE)
                                             : NULL;
    }
    if (!group) {
        return;
    }
    peer_message_t *message = peer_message_new ();
    message->node_id = peer->node_id;
    message->group_id = part->group;
    message->term = part->term;
    message->kind = is_unheard ? PEER_KIND_UNHEARD : part->kind;
    message->stranger = !believed;
    message->directory_id = directory_id;
    message->blob = dt_blob_ref (frame);
    message->data = part->data;
    message->bytes = part->bytes;
    if (actor_send (self->actor, group->actor, &message->message) == 0) {
        self->counters.delivered++;
    } else {
        self->counters.group_full++;
        peer_message_destroy (&message);
    }
}

static bool s_taken (peer_life_t life)
{
    return life == PEER_LIFE_KNOWN || life == PEER_LIFE_NEW;
}

static peer_call_t *s_new_call (const peer_link_t *peer, const peer_part_t *part, dt_blob_t *frame)
{
    peer_call_t *call = peer_call_new (peer->node_id, part->kind);
    call->base.blob = dt_blob_ref (frame);
    call->base.data = part->data;
    call->base.bytes = part->bytes;
    return call;
}

static void s_deliver_call (peers_t *self, peer_call_t *call)
{
    peer_message_t *message = &call->base;
    if (!self->calls || actor_send (self->actor, self->calls, &message->message) != 0) {
        peer_message_destroy (&message);
    }
}

// Any node may call, and the receiver of the call judges it by the facts that are added here. A node
// without an address cannot prove that it has restarted, so it is heard in any incarnation.
static void s_on_call (peers_t *self, peer_link_t *peer, const transport_route_t *route,
                       const peer_part_t *part, peer_life_t life, dt_blob_t *frame, int64_t now_ns)
{
    bool is_unverified = life == PEER_LIFE_WAITS || life == PEER_LIFE_UNPROVEN;
    if (!s_taken (life) && !is_unverified && peer->open) {
        return;
    }
    peer_call_t *call = s_new_call (peer, part, frame);
    transport_route_copy (&call->route, route);
    call->is_early = is_unverified;
    call->has_link = s_taken (life) && peer->open && peer->identity.proven;
    // Node keys are not recorded while a group's leader has no cluster key, so calls cannot depend on
    // them yet.
    call->needs_key = self->port->closed && !peer_port_allows_plain (self->port);
    call->member_directory_id = peer->directory_id;
    // Its node key has only just been recorded here. Groups still hear it by the cluster key, but
    // its call would be denied, so it is asked to change over and to call again.
    if (call->needs_key && peer->who == 0 && now_ns < peer->keyless_until_ns) {
        peer_refuse_key (peer, route, now_ns);
        call->is_early = true;
    }
    const curve_key_t *key = peer_known_key (&peer->known, peer->who);
    if (key && peer->known_by != PEER_KNOWN_BY_NONE) {
        call->key = *key;
    }
    s_deliver_call (self, call);
}

// A part about the link. Probes are answered to lives that are not proven too, or two nodes that
// start would wait for each other.
static peer_life_t s_on_link_part (peers_t *self, peer_link_t *peer, const peer_frame_t *frame,
                                   const peer_part_t *part, peer_life_t life, int64_t now_ns)
{
    if (part->kind == PEER_LINK_MEMBERS && s_taken (life)) {
        peer->members_count = peer_members_read (part, peer->members);
        return life;
    }
    if (part->kind == PEER_LINK_KEY) {
        curve_key_t key;
        if (s_taken (life) && peer->known_by != PEER_KNOWN_BY_NONE && peer_key_read (part, &key)) {
            peer_table_renews (&self->table, peer, &key);
        }
        return life;
    }
    uint64_t nonce = peer_link_nonce (part);
    if (part->kind == PEER_LINK_HELLO && s_taken (life)) {
        peer->its_silence_ns = MS ((int64_t) (uint32_t) nonce);
    }
    if (part->kind == PEER_LINK_PROBE && life != PEER_LIFE_CLAIMED && peer->open) {
        peer->answer = nonce;
    }
    if (part->kind == PEER_LINK_PROBE_ANSWER) {
        peer_life_t answered =
            peer_identity_answered (&peer->identity, frame->header.boot_id, nonce, now_ns);
        peer->astray = peer->astray && answered == PEER_LIFE_STALE;
        if (answered == PEER_LIFE_NEW) {
            return answered;
        }
    }
    return life;
}

static void s_hear (peers_t *self, peer_link_t *peer, const peer_frame_t *frame, bool new_life,
                    int64_t now_ns)
{
    peer->epoch_heard = frame->header.epoch;
    bool came = new_life || peer->silent || !peer_link_connected (peer, now_ns);
    peer->heard_ns = now_ns;
    self->frames[peer->node_id % FRAME_COUNTERS]++;
    if (new_life) {
        peer->hello_due = true; // it does not know us yet
        peer->members_ns = 0;
        peer->claimed = (peer_refusals_t){0}; // Each incarnation may refuse this node at first.
    }
    if (came) {
        peer_table_reached (&self->table, peer, new_life);
    }
}

static bool s_is_new_and_alone (peers_t *self)
{
    for (size_t i = 0; self->is_self_made && i < self->table.peers_count; i++) {
        self->is_self_made = self->table.peers[i]->memberships == 0;
    }
    return self->is_self_made;
}

static void s_report_directory (peers_t *self, uint32_t witness_id)
{
    if (self->on_wrong_directory) {
        self->on_wrong_directory (self->argument, witness_id);
        self->on_wrong_directory = NULL;
    }
}

// A node of another cluster that has recorded a directory for this node's id knows it from before. One
// that has none may merely have a wrong address, which must not stop a node that serves.
static void s_check_former_peer (peers_t *self, peer_frame_t frame)
{
    for (peer_part_t part; peer_frame_next (&frame, &part) == 1;) {
        if (part.group == 0 && part.kind == PEER_LINK_DIRECTORIES &&
            peer_directories_read (&part).receiver != 0) {
            s_report_directory (self, frame.header.from);
        }
    }
}

// The witness's incarnation need not be proven: with encryption it cannot be, because the witness
// refuses this node's new key. Only a member is believed, so a removed node cannot stop this one.
// If a group here has recorded the witness, both share a history and the witness merely lags.
static void s_check_directory (peers_t *self, const peer_link_t *witness, uint64_t recorded)
{
    if (recorded != 0 && recorded != self->links.directory_id && witness->directory_id == 0 &&
        (witness->memberships > 0 || s_is_new_and_alone (self))) {
        s_report_directory (self, witness->node_id);
    }
}

// A node to which there is no link may be looking for others that have moved.
static void s_on_addresses (peers_t *self, peer_link_t *peer, const transport_route_t *route,
                            const peer_part_t *part, peer_life_t life, int64_t now_ns)
{
    if (s_taken (life)) {
        peer_moves_take_news (&self->table, peer, part, now_ns);
    }
    peer_message_t answer = {.node_id = peer->node_id, .kind = PEER_LINK_ADDRESSES};
    if (!peer->open && peer_moves_write_answer (&self->links, &answer.head)) {
        s_answer (self, route, &answer);
    }
    dt_buffer_deinit (&answer.head);
}

static void s_take_apart (peers_t *self, peer_link_t *peer, const transport_route_t *route,
                          peer_frame_t *frame, peer_life_t life, dt_blob_t *blob, int64_t now_ns)
{
    if (s_taken (life)) {
        s_hear (self, peer, frame, life == PEER_LIFE_NEW, now_ns);
    }
    peer_part_t part;
    peer_part_t addresses = {0};
    bool is_impostor = false;
    uint64_t directory_id = 0; // see peer_message_t
    int rc;
    while ((rc = peer_frame_next (frame, &part)) == 1) {
        if (part.group == 0 && part.kind == PEER_LINK_DIRECTORIES) {
            const peer_directories_t told = peer_directories_read (&part);
            directory_id = told.receiver == 0 ? told.sender : 0;
            s_check_directory (self, peer, told.receiver);
            is_impostor = peer_moves_is_impostor (peer, told.sender);
            continue;
        }
        if (part.group == 0 && part.kind == PEER_LINK_ADDRESSES) {
            addresses = part;
            if (life != PEER_LIFE_CLAIMED) {
                peer_moves_take_offers (peer, &part, frame->header.boot_id, now_ns);
            }
            continue;
        }
        if (part.group == 0 && part.kind == PEER_LINK_PROBE_ANSWER && is_impostor) {
            continue;
        }
        if (part.group != 0) {
            // A node without an address here cannot prove that it has restarted. It may ask for
            // the access rules all the same, or it could serve nobody until its old life times out.
            bool asks = part.group == PEER_GROUP_OF_NODE && part.kind == PEER_KIND_VOTE &&
                        (s_taken (life) || !peer->open);
            if (asks) {
                transport_route_copy (&peer->route, route);
            }
            if (s_taken (life) || asks) {
                s_deliver (self, peer, &part, blob, false, directory_id, now_ns);
            }
            continue;
        }
        if (part.kind == PEER_LINK_CALL || part.kind == PEER_LINK_CALL_REPLY) {
            s_on_call (self, peer, route, &part, life, blob, now_ns);
            continue;
        }
        peer_life_t before = life;
        life = s_on_link_part (self, peer, frame, &part, life, now_ns);
        if (!s_taken (before) && s_taken (life)) {
            s_hear (self, peer, frame, true, now_ns);
        }
    }
    if (addresses.bytes > 0) {
        s_on_addresses (self, peer, route, &addresses, life, now_ns);
    }
    if (rc < 0) {
        self->counters.malformed++;
    }
}

// The sender may have a cluster key, and have fallen back to a plain link while this node was down or
// had no key. A sender without a cluster key ignores the offer.
static void s_offer_encryption (peers_t *self, peer_link_t *peer, const transport_route_t *route,
                                int64_t now_ns)
{
    if (now_ns >= peer->offer_ns) {
        peer->offer_ns = now_ns + MS (OFFER_EVERY_MS);
        s_answer (self, route,
                  &(peer_message_t){.node_id = peer->node_id, .kind = PEER_LINK_ENCRYPT});
    }
}

static void s_on_life (peers_t *self, const transport_message_t *message, peer_frame_t *frame,
                       dt_blob_t *blob, int64_t now_ns)
{
    const peer_header_t *header = &frame->header;
    const transport_route_t *route = &message->route;
    peer_link_t *peer = peer_table_add (&self->table, header->from);
    // A former member can connect only with the cluster key, because its node key is not accepted
    // any more. It may then ask what any stranger may ask, above all for the access rules.
    bool is_stranger = (message->who == 0 && !peer_table_believes (&self->table, peer, now_ns)) ||
                       s_is_shut_out (peer, message->who, now_ns);
    if (!peer_link_is_proven (peer, message->who, header->boot_id, now_ns) && !is_stranger) {
        peer->refused++;
        peer_refuse_key (peer, route, now_ns);
        return;
    }
    if (message->who == ZAP_PLAIN_NODE) {
        s_offer_encryption (self, peer, route, now_ns);
    }
    if (peer->known_by == PEER_KNOWN_BY_OLD) {
        peer_advise_key (peer, route, now_ns);
    }
    peer_life_t life =
        peer_identity_judge (&peer->identity, header->boot_id, peer->open, peer->heard_ns, now_ns);
    bool old_link = life == PEER_LIFE_KNOWN && header->epoch < peer->epoch_heard;
    if (life == PEER_LIFE_STALE || old_link) {
        peer->stale++;
        return;
    }
    if (s_taken (life)) {
        peer->frames_received++;
        peer->bytes_received += dt_blob_bytes (blob);
    } else {
        peer->refused++;
        peer_refuse_life (peer, route, header, life, now_ns);
    }
    s_take_apart (self, peer, route, frame, life, blob, now_ns);
    if (life == PEER_LIFE_WAITS) {
        peer_link_hurry (peer, now_ns);
    }
}

// A member for which no directory is recorded has been added but has never run, so its id is free
// for the node that asks. A node that is heard right now holds its id even if nobody has added it.
static bool s_is_id_taken (const peers_t *self, uint32_t node_id, uint64_t directory_id,
                           int64_t now_ns)
{
    const peer_link_t *peer = peer_table_find (&self->table, node_id);
    if (!peer) {
        return node_id == self->links.node_id;
    }
    uint64_t recorded = peer->directory_id ? peer->directory_id : peer->listing.directory_id;
    return recorded != 0 ? recorded != directory_id
                         : directory_id == 0 && peer_link_connected (peer, now_ns);
}

// The question leaves no trace in the table, since the id in it may belong to another node.
static bool s_on_seed (peers_t *self, const transport_route_t *route, const peer_frame_t *frame,
                       int64_t now_ns)
{
    uint64_t directory_id;
    const peer_group_t *keeper = peer_table_group (&self->table, PEER_GROUP_OF_NODE);
    if (!keeper || !peer_seed_read (frame, &directory_id)) {
        return false;
    }
    peer_call_t *call = peer_call_new (frame->header.from, PEER_LINK_SEED);
    transport_route_copy (&call->route, route);
    call->is_id_taken = s_is_id_taken (self, frame->header.from, directory_id, now_ns);
    peer_message_t *message = &call->base;
    message->directory_id = directory_id;
    if (actor_send (self->actor, keeper->actor, &message->message) != 0) {
        peer_message_destroy (&message);
    }
    return true;
}

static void s_on_frame (peers_t *self, transport_message_t *message, int64_t now_ns)
{
    // The relay has closed such a connection, but its last frames may still have been queued.
    if (message->who == ZAP_PLAIN_NODE && !peer_port_allows_plain (self->port)) {
        transport_message_release (message);
        return;
    }
    dt_blob_t *blob = transport_message_keep (message); // entries stay in the log's memory
    peer_frame_t frame;
    int rc = peer_frame_read (&frame, dt_blob_data (blob), dt_blob_bytes (blob));
    if (rc == DT_ERR_MALFORMED) {
        self->counters.malformed++;
    }
    if (rc == 0 && frame.header.cluster_id == 0 &&
        s_on_seed (self, &message->route, &frame, now_ns)) {
        dt_blob_unref (&blob);
        return;
    }
    if (rc == 0 && frame.header.cluster_id != self->links.cluster_id &&
        peer_header_calls (&frame.header, self->links.node_id) && s_is_new_and_alone (self)) {
        s_check_former_peer (self, frame);
    }
    if (peer_refuse_foreign (&self->refuser, &self->links, &message->route, &frame, rc, now_ns)) {
        self->counters.foreign += rc != DT_ERR_MALFORMED;
    } else {
        s_on_life (self, message, &frame, blob, now_ns);
    }
    dt_blob_unref (&blob);
}

// Read what has arrived, within the bounds of a round. True: there may be more.
static bool s_receive (peers_t *self, int64_t now_ns)
{
    size_t bytes = 0;
    for (int frames = 0; frames < ROUND_FRAMES && bytes < ROUND_BYTES; frames++) {
        transport_message_t message;
        int rc = self->port->receive (self->port, &message);
        if (rc == 0) {
            bytes += message.bytes;
            s_on_frame (self, &message, now_ns);
        } else if (rc == DT_ERR_MALFORMED) {
            self->counters.malformed++;
        } else {
            return false;
        }
    }
    return true;
}

// --- supervision ---------------------------------------------------------------------------------

// What comes back on a link is from the process at the address that this node was given for the
// peer, so its incarnation needs no proof. False: it is not an answer.
static bool s_take_answer (peers_t *self, peer_link_t *peer, dt_blob_t *blob, int64_t now_ns)
{
    peer_frame_t frame;
    peer_part_t part;
    if (peer_frame_read (&frame, dt_blob_data (blob), dt_blob_bytes (blob)) != 0) {
        return false;
    }
    const peer_header_t *header = &frame.header;
    if (header->cluster_id != self->links.cluster_id || header->from != peer->node_id ||
        header->to != self->links.node_id) {
        return true;
    }
    uint64_t directory_id = 0;
    while (peer_frame_next (&frame, &part) == 1) {
        if (part.group == 0 && part.kind == PEER_LINK_DIRECTORIES) {
            directory_id = peer_directories_read (&part).sender;
            if (peer_moves_is_impostor (peer, directory_id)) {
                return true;
            }
            peer->moves.answered_ns = now_ns;
            peer->astray = false;
        } else if (part.group == 0 && part.kind == PEER_LINK_ADDRESSES) {
            peer_moves_take_answer (&self->table, &part);
        } else if (part.group == 0 && part.kind == PEER_LINK_CALL_REPLY) {
            s_deliver_call (self, s_new_call (peer, &part, blob));
        } else if (part.group == 0 && part.kind == PEER_LINK_ENCRYPT && self->port->encrypt) {
            self->port->encrypt (self->port, peer->node_id);
        } else if (part.group == PEER_GROUP_OF_NODE) {
            s_deliver (self, peer, &part, blob, true, directory_id, now_ns);
        }
    }
    return true;
}

static void s_read_refusals (peers_t *self, int64_t now_ns)
{
    for (int i = 0; i < ROUND_REFUSALS; i++) {
        transport_message_t message;
        uint32_t node_id;
        if (self->port->receive_refusal (self->port, &node_id, &message) != 0) {
            return;
        }
        dt_blob_t *blob = transport_message_keep (&message);
        peer_link_t *peer = peer_table_find (&self->table, node_id);
        if (!peer || !s_take_answer (self, peer, blob, now_ns)) {
            self->counters.refused_us++;
            if (peer) {
                peer_refused_us (peer, dt_blob_data (blob), dt_blob_bytes (blob), now_ns);
                peer_moves_take_refusal (&self->table, peer, dt_blob_data (blob),
                                         dt_blob_bytes (blob));
            }
        }
        dt_blob_unref (&blob);
    }
}

static void s_tick (peers_t *self, int64_t now_ns)
{
    self->tick_ns = now_ns + self->links.tick_ns;
    self->readable = true; // whatever else was done with the port may have taken its signal
    s_read_refusals (self, now_ns);
    peer_moves_tick (&self->table, now_ns);
    for (size_t i = 0; i < self->table.peers_count; i++) {
        peer_link_tick (self->table.peers[i], now_ns);
        peer_table_watch (&self->table, self->table.peers[i], now_ns);
    }
    peer_table_remind (&self->table, now_ns);
    bool renewed = !self->port->renewed || self->port->renewed (self->port);
    atomic_store (&self->own_is_known, renewed && self->table.outdated == 0);
}

// Send what has piled up; returns when to look again if nothing comes.
static int64_t s_flush (peers_t *self, int64_t now_ns)
{
    int64_t deadline_ns = self->tick_ns;
    for (size_t i = 0; i < self->table.peers_count; i++) {
        peer_link_flush (self->table.peers[i], now_ns);
        int64_t retry_ns = peer_link_retry_ns (self->table.peers[i], now_ns);
        deadline_ns = retry_ns < deadline_ns ? retry_ns : deadline_ns;
    }
    return deadline_ns;
}

// --- the fiber -----------------------------------------------------------------------------------

static void s_on_readable (void *argument)
{
    peers_t *self = argument;
    self->readable = true;
    actor_wake (self->actor);
}

static void s_watch (peers_t *self, bool on)
{
    fiber_backend_real_t *backend = actor_host_backend (self->host);
    if (self->port->notify) {
        self->port->notify (self->port, on ? s_on_readable : NULL, self);
    } else if (on) {
        fiber_backend_real_watch_inbox (backend, self->port->poll_socket (self->port),
                                        s_on_readable, self);
    } else {
        fiber_backend_real_unwatch_socket (backend, self->port->poll_socket (self->port));
    }
}

static void s_run (void *argument)
{
    peers_t *self = argument;
    s_watch (self, true);
    for (;;) {
        int64_t now_ns = fiber_now_ns ();
        if (now_ns >= self->tick_ns) {
            s_tick (self, now_ns);
        }
        bool more = self->readable && s_receive (self, now_ns);
        self->readable = more;
        int64_t deadline_ns = s_flush (self, now_ns);
        actor_message_t *message;
        int rc;
        if (more) {
            fiber_yield ();
            rc = actor_try_receive (self->actor, &message);
        } else {
            rc = actor_receive (self->actor, &message, deadline_ns);
        }
        if (rc == DT_ERR_CLOSED) {
            break;
        }
        now_ns = fiber_now_ns ();
        while (rc == 0) {
            s_on_mail (self, message, now_ns);
            rc = actor_try_receive (self->actor, &message);
        }
    }
    s_watch (self, false);
}

// --- life ----------------------------------------------------------------------------------------

peers_t *peers_new (actor_host_t *host, const peers_options_t *options)
{
    dt_assert (options->boot_id != 0);
    dt_assert (options->node_id != 0);
    peers_t *self = dt_zalloc (1, sizeof *self);
    self->host = host;
    self->port = options->port;
    self->on_wrong_directory = options->on_wrong_directory;
    self->is_self_made = options->is_self_made;
    self->argument = options->argument;
    uint32_t dead_after_ms =
        options->dead_after_ms ? options->dead_after_ms : DEAD_AFTER_MS_DEFAULT;
    uint32_t silent_after_ms = options->silent_after_ms ? options->silent_after_ms : dead_after_ms;
    uint32_t tick_ms = silent_after_ms / TICKS_PER_SILENCE;
    tick_ms = tick_ms < TICK_MIN_MS ? TICK_MIN_MS : tick_ms;
    tick_ms = tick_ms > TICK_MAX_MS ? TICK_MAX_MS : tick_ms;
    self->links = (peer_links_t){
        .env = actor_host_env (host),
        .port = options->port,
        .cluster_id = options->cluster_id,
        .node_id = options->node_id,
        .boot_id = options->boot_id,
        .own = options->own,
        .book = options->book,
        .directory_id = options->directory_id,
        .bytes_max = options->bytes_max ? options->bytes_max : BYTES_MAX_DEFAULT,
        .dead_after_ns = MS ((int64_t) dead_after_ms),
        .silent_after_ns = MS ((int64_t) silent_after_ms),
        .tick_ns = MS ((int64_t) tick_ms),
    };
    self->table.links = &self->links;
    dt_random_init_stream (&self->links.random, options->boot_id, "peers");
    self->actor = actor_new (host, &(actor_options_t){
                                       .name = options->name,
                                       .mailbox_max = MAILBOX_MAX,
                                       .run = s_run,
                                       .argument = self,
                                   });
    self->table.actor = self->actor;
    return self;
}

void peers_add_group (peers_t *self, uint32_t group_id, actor_t *actor)
{
    dt_assert (group_id != 0);
    peer_table_add_group (&self->table, group_id, actor);
}

void peers_remove_group (peers_t *self, uint32_t group_id)
{
    peer_table_remove_group (&self->table, group_id,
                             fiber_dispatcher_round_ns (actor_host_dispatcher (self->host)));
}

void peers_set_calls (peers_t *self, actor_t *actor)
{
    self->calls = actor;
}

void peers_take_keys (peers_t *self, const curve_keyring_t *keys)
{
    if (self->port->take_keys) {
        self->port->take_keys (self->port, keys);
    }
}

void peers_take_own (peers_t *self, const curve_keyring_t *own)
{
    atomic_store (&self->own_is_known, false);
    if (self->port->take_own) {
        self->port->take_own (self->port, own);
        peer_table_renew (&self->table, &own->pairs[0].public_key);
    }
}

bool peers_own_is_known (const peers_t *self)
{
    return atomic_load (&self->own_is_known);
}

void peers_destroy (peers_t **self_p)
{
    peers_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    peer_table_deinit (&self->table);
    self->port->close (&self->port);
    free (self);
}

actor_t *peers_actor (peers_t *self)
{
    return self->actor;
}

uint32_t peers_frames_from (const peers_t *self, uint32_t node_id)
{
    return self->frames[node_id % FRAME_COUNTERS];
}

bool peers_status (const peers_t *self, uint32_t node_id, peer_status_t *status)
{
    const peer_link_t *peer = peer_table_find (&self->table, node_id);
    if (!peer) {
        return false;
    }
    *status = (peer_status_t){
        .node_id = node_id,
        .named = peer->references > 0,
        .connected = peer_link_connected (
            peer, fiber_dispatcher_round_ns (actor_host_dispatcher (self->host))),
        .boot_id = peer->identity.boot_id,
        .epoch = peer->epoch,
        .frames_sent = peer->frames_sent,
        .bytes_sent = peer->bytes_sent,
        .frames_received = peer->frames_received,
        .bytes_received = peer->bytes_received,
        .dropped = peer_link_dropped (peer),
        .refused = peer->refused,
        .stale = peer->stale,
        .waiting = peer->queue.bytes,
        .heard_ns = peer->heard_ns,
    };
    return true;
}

const peers_counters_t *peers_counters (const peers_t *self)
{
    return &self->counters;
}
