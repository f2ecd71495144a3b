#include "transport/peer/peer_table.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "transport/peer/peer_moves.h"

enum { STRANGERS_MAX = 64 }; // nodes remembered that no group names

// Where the group is, or would be.
static size_t s_group_place (const peer_table_t *self, uint32_t group_id)
{
    size_t low = 0, high = self->groups_count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (self->groups[middle].group_id < group_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

peer_group_t *peer_table_group (peer_table_t *self, uint32_t group_id)
{
    size_t place = s_group_place (self, group_id);
    bool found = place < self->groups_count && self->groups[place].group_id == group_id;
    return found ? &self->groups[place] : NULL;
}

peer_link_t *peer_table_find (const peer_table_t *self, uint32_t node_id)
{
    for (size_t i = 0; i < self->peers_count; i++) {
        if (self->peers[i]->node_id == node_id) {
            return self->peers[i];
        }
    }
    return NULL;
}

peer_link_t *peer_table_find_again (peer_table_t *self, uint32_t node_id)
{
    if (!self->last || self->last->node_id != node_id) {
        self->last = peer_table_find (self, node_id);
    }
    return self->last;
}

static void s_forget (peer_table_t *self, size_t place)
{
    self->last = NULL;
    peer_link_destroy (&self->peers[place]);
    self->peers[place] = self->peers[--self->peers_count];
}

static void s_make_room_for_stranger (peer_table_t *self)
{
    size_t oldest = SIZE_MAX;
    size_t strangers = 0;
    for (size_t i = 0; i < self->peers_count; i++) {
        const peer_link_t *peer = self->peers[i];
        if (peer->references > 0 || peer->listing.node_id != 0) {
            continue;
        }
        if (strangers++ == 0 || peer->heard_ns < self->peers[oldest]->heard_ns) {
            oldest = i;
        }
    }
    if (strangers >= STRANGERS_MAX) {
        s_forget (self, oldest);
    }
}

// Anybody can name node ids in frames, so their number is bounded.
peer_link_t *peer_table_add (peer_table_t *self, uint32_t node_id)
{
    peer_link_t *peer = peer_table_find (self, node_id);
    if (!peer) {
        s_make_room_for_stranger (self);
        size_t bytes = (self->peers_count + 1) * sizeof (peer_link_t *);
        self->peers = dt_realloc (self->peers, bytes);
        peer = peer_link_new (self->links, node_id);
        self->peers[self->peers_count++] = peer;
    }
    return peer;
}

static bool s_lists (const peer_group_t *group, uint32_t node_id)
{
    for (uint32_t i = 0; i < group->count; i++) {
        if (group->nodes[i].node_id == node_id) {
            return true;
        }
    }
    return false;
}

// Whether a group is to hear of a node; the node's own one hears of all.
static bool s_names (const peer_group_t *group, uint32_t node_id)
{
    return group->group_id == PEER_GROUP_OF_NODE || s_lists (group, node_id);
}

static void s_free_reached (actor_message_t *message)
{
    free (message);
}

// PEER_REACHED or PEER_LOST, as the peer is now.
static void s_tell (peer_table_t *self, const peer_group_t *group, const peer_link_t *peer,
                    bool restarted)
{
    peer_reached_t *reached = dt_zalloc (1, sizeof *reached);
    reached->message.type = peer->silent ? PEER_LOST : PEER_REACHED;
    reached->message.free_fn = s_free_reached;
    reached->node_id = peer->node_id;
    reached->boot_id = peer->identity.boot_id;
    reached->restarted = restarted;
    actor_answer (self->actor, group->actor, &reached->message);
}

static void s_tell_all (peer_table_t *self, const peer_link_t *peer, bool restarted)
{
    for (size_t i = 0; i < self->groups_count; i++) {
        if (s_names (&self->groups[i], peer->node_id)) {
            s_tell (self, &self->groups[i], peer, restarted);
        }
    }
}

void peer_table_reached (peer_table_t *self, peer_link_t *peer, bool new_life)
{
    if (!peer->reached || new_life) {
        dt_log_info (self->links->env, "peers",
                     "node %" PRIu32 " is reachable, incarnation %016" PRIx64, peer->node_id,
                     peer->identity.boot_id);
    }
    peer->reached = true;
    peer->silent = false;
    s_tell_all (self, peer, new_life);
}

void peer_table_watch (peer_table_t *self, peer_link_t *peer, int64_t now_ns)
{
    if (!peer->silent && peer->open && peer_link_silent (peer, now_ns)) {
        peer->silent = true;
        s_tell_all (self, peer, false);
    }
}

// Returns the key's place in peer->known.
static uint8_t s_add_key (peer_link_t *peer, const curve_key_t *key, int64_t now_ns)
{
    if (curve_key_is_set (key) && !peer_known_any (&peer->known)) {
        // Where it was a member before without one it has to learn of it, and to connect again.
        peer->keyless_until_ns =
            peer->memberships > 0 ? now_ns + 2 * peer->links->dead_after_ns : 0;
    }
    return peer_known_add (&peer->known, key);
}

// A link that works is moved only when a group changes its address for the node. A group that merely
// begins to name the node may have the address from anywhere.
static uint32_t s_add_record (const peer_group_t *group, peer_link_t *peer, const peer_node_t *node,
                              int64_t now_ns)
{
    peer_records_t *records = &peer->search.records;
    const peer_address_t address = peer_address_of (node->endpoint, node->service);
    const uint32_t place = peer_records_add (records, &address);
    const bool is_member = node->member && group->group_id != PEER_GROUP_OF_NODE;
    bool is_preferred = is_member && !peer->moves.is_found && records->items[place].references == 1;
    for (uint32_t i = 0; is_member && i < group->members; i++) {
        if (group->nodes[i].node_id == node->node_id) {
            const peer_record_t *before = &records->items[group->nodes[i].record];
            is_preferred = strcmp (before->address.peer, address.peer) != 0;
        }
    }
    records->items[place].is_unbound = is_member && node->directory_id == 0;
    if (is_preferred) {
        peer_moves_prefer (peer, place, now_ns);
    } else {
        peer_moves_review (peer, now_ns);
    }
    return place;
}

static peer_named_t s_name (peer_table_t *self, peer_group_t *group, const peer_node_t *node,
                            bool tell, int64_t now_ns)
{
    peer_link_t *peer = peer_table_add (self, node->node_id);
    peer->references++;
    peer->may_know_our_key |= group->group_id != PEER_GROUP_OF_NODE;
    const uint32_t record = s_add_record (group, peer, node, now_ns);
    tell = tell || !s_names (group, node->node_id);
    if (tell && (peer->silent || peer_link_connected (peer, now_ns))) {
        s_tell (self, group, peer, false);
    }
    // Only the groups of users decide whether a founder has the wrong data directory.
    bool has_directory = node->member && node->directory_id != 0 && !group->is_hidden &&
                         group->group_id != PEER_GROUP_OF_NODE;
    if (!has_directory && node->directory_id != 0) {
        peer->moves.directory_id = node->directory_id;
    }
    if (has_directory) {
        peer->hello_due = peer->hello_due || peer->directory_id != node->directory_id;
        peer->directory_id = node->directory_id;
        peer->directory_groups++;
    }
    return (peer_named_t){node->node_id, s_add_key (peer, &node->key, now_ns), has_directory,
                          record};
}

static void s_unname (peer_table_t *self, const peer_named_t *named)
{
    peer_link_t *peer = peer_table_find (self, named->node_id);
    dt_assert (peer);
    dt_assert (peer->references > 0);
    peer_known_drop (&peer->known, named->key);
    peer_records_drop (&peer->search.records, named->record);
    if (named->has_directory && --peer->directory_groups == 0) {
        peer->directory_id = 0;
    }
    peer->references--; // s_note_members closes the link if nobody else needs it
}

static void s_record_listing (peer_link_t *peer)
{
    const peer_moves_state_t before = peer->moves;
    peer->moves.is_listed = peer->listing.endpoint[0] != 0;
    if (peer->moves.is_listed) {
        const peer_address_t address = peer_address_of (peer->listing.endpoint, NULL);
        peer->moves.listed = peer_records_add (&peer->search.records, &address);
    }
    if (before.is_listed) {
        peer_records_drop (&peer->search.records, before.listed);
    }
}

// Groups are the authority on a node's key, so the list only fills their gaps. A list that is out of
// date must not keep a replaced key valid.
static void s_follow_listing (peer_link_t *peer, int64_t now_ns)
{
    const peer_listing_t *listing = &peer->listing;
    s_record_listing (peer);
    if (peer->references > 0 || listing->endpoint[0]) {
        peer_moves_review (peer, now_ns);
    } else {
        peer_link_close (peer);
    }
    bool is_held = peer->listed_key < PEER_KNOWN_KEYS;
    bool is_wanted = listing->is_trusted && peer_known_references (&peer->known) == is_held;
    if (is_held && is_wanted &&
        curve_key_compare (&peer->known.keys[peer->listed_key].key, &listing->key) == 0) {
        return;
    }
    peer_known_drop (&peer->known, peer->listed_key);
    peer->listed_key = is_wanted ? s_add_key (peer, &listing->key, now_ns) : PEER_KNOWN_KEYS;
}

// Have members and trusted nodes let in by keys of their own. If not all fit, members come first.
static void s_pin (const peer_table_t *self, int64_t now_ns)
{
    peer_port_t *port = self->links->port;
    peer_pin_t pins[PEER_PINS_MAX];
    size_t count = 0;
    for (int members = 1; port->pin && members >= 0; members--) {
        for (size_t i = 0; i < self->peers_count; i++) {
            const peer_link_t *peer = self->peers[i];
            bool is_due = peer->memberships > 0 ? members : !members && peer->listing.is_trusted;
            for (size_t j = 0; is_due && j < PEER_KNOWN_KEYS && count < PEER_PINS_MAX; j++) {
                if (peer_known_counts (&peer->known, j, now_ns)) {
                    pins[count++] = (peer_pin_t){peer->node_id, peer->known.keys[j].key};
                }
            }
        }
    }
    if (port->pin) {
        port->pin (port, pins, count);
    }
}

// What others are told of who belongs to this node's groups.
static void s_note_members (peer_table_t *self, int64_t now_ns)
{
    peer_links_t *links = self->links;
    for (size_t i = 0; i < self->peers_count; i++) {
        s_follow_listing (self->peers[i], now_ns);
    }
    s_pin (self, now_ns);
    self->may_have_moves = true;
    links->members_count = 0;
    for (size_t i = 0; i < self->peers_count; i++) {
        self->peers[i]->members_ns = 0;
        if (self->peers[i]->memberships > 0 && links->members_count < PEER_MEMBERS_MAX) {
            links->members[links->members_count++] = self->peers[i]->node_id;
        }
    }
}

// Count a group's members in, or out.
static void s_count_members (peer_table_t *self, const peer_group_t *group, bool in, int64_t now_ns)
{
    for (uint32_t i = 0; i < group->members; i++) {
        peer_link_t *peer = peer_table_find (self, group->nodes[i].node_id);
        dt_assert (peer);
        peer->memberships += in ? 1 : -1u;
        if (peer->memberships == 0) {
            peer->former_until_ns = now_ns + 2 * self->links->dead_after_ns;
        }
    }
}

static bool s_is_vouched_for (const peer_table_t *self, uint32_t node_id, int64_t now_ns)
{
    for (size_t i = 0; i < self->peers_count; i++) {
        const peer_link_t *peer = self->peers[i];
        for (uint32_t j = 0; j < peer->members_count; j++) {
            if (peer->members[j] == node_id && peer->memberships > 0 &&
                peer_link_connected (peer, now_ns)) {
                return true;
            }
        }
    }
    return false;
}

bool peer_table_believes (const peer_table_t *self, const peer_link_t *peer, int64_t now_ns)
{
    return !self->links->port->closed || peer->memberships > 0 || now_ns < peer->former_until_ns ||
           self->links->members_count == 0 || dt_planted (DT_PLANTED_STRANGERS_BELIEVED) ||
           peer->listing.is_trusted || s_is_vouched_for (self, peer->node_id, now_ns);
}

void peer_table_list (peer_table_t *self, const peer_listed_t *listed, int64_t now_ns)
{
    for (size_t i = 0; i < self->peers_count; i++) {
        peer_listing_t *listing = &self->peers[i]->listing;
        *listing = (peer_listing_t){.node_id = listing->node_id};
    }
    for (size_t i = 0; i < listed->count; i++) {
        dt_assert (listed->nodes[i].node_id != self->links->node_id);
        peer_table_add (self, listed->nodes[i].node_id)->listing = listed->nodes[i];
    }
    // Only now may the others count as strangers: a peer must not be forgotten while it has a link.
    for (size_t i = 0; i < self->peers_count; i++) {
        peer_link_t *peer = self->peers[i];
        size_t at = 0;
        while (at < listed->count && listed->nodes[at].node_id != peer->node_id) {
            at++;
        }
        peer->listing.node_id = at < listed->count ? peer->node_id : 0;
    }
    s_note_members (self, now_ns);
}

// --- this node's own key -------------------------------------------------------------------------

static bool s_is_outdated (const peer_table_t *self, const peer_group_t *group)
{
    const curve_key_t *own = &self->links->own;
    return curve_key_is_set (own) && curve_key_is_set (&group->me) &&
           curve_key_compare (own, &group->me) != 0;
}

static void s_settle_own (peer_table_t *self)
{
    peer_links_t *links = self->links;
    if (links->renews && self->outdated == 0) {
        dt_log_info (links->env, "peers", "all groups know this node by its new key");
    }
    links->renews = self->outdated > 0;
    if (links->port->renew) {
        links->port->renew (links->port, self->outdated == 0);
    }
}

// A group knows this node by a key; all zero: by none.
static void s_know_me (peer_table_t *self, peer_group_t *group, const curve_key_t *key)
{
    self->outdated -= s_is_outdated (self, group);
    group->me = *key;
    self->outdated += s_is_outdated (self, group);
    bool known = curve_key_is_set (key);
    if (known || self->links->renews) {
        s_settle_own (self);
    }
    if (known && self->links->port->prove) {
        self->links->port->prove (self->links->port, 0);
    }
}

static void s_tell_key (peer_table_t *self, const peer_group_t *group, uint32_t node_id,
                        const curve_key_t *key)
{
    peer_renews_t *renews = dt_zalloc (1, sizeof *renews);
    renews->message.type = PEER_RENEWS;
    renews->message.free_fn = s_free_reached;
    renews->node_id = node_id;
    renews->key = *key;
    actor_answer (self->actor, group->actor, &renews->message);
}

static void s_tell_own (peer_table_t *self, const peer_group_t *group)
{
    if (group->group_id != PEER_GROUP_OF_NODE) {
        s_tell_key (self, group, self->links->node_id, &self->links->own);
    }
}

void peer_table_renew (peer_table_t *self, const curve_key_t *own)
{
    self->links->own = *own;
    self->has_renewed = true;
    self->outdated = 0;
    for (size_t i = 0; i < self->groups_count; i++) {
        s_tell_own (self, &self->groups[i]);
        self->outdated += s_is_outdated (self, &self->groups[i]);
    }
    self->remind_ns = 0;
    for (size_t i = 0; i < self->peers_count; i++) {
        self->peers[i]->members_ns = 0; // it is told with the members
    }
    s_settle_own (self);
}

void peer_table_remind (peer_table_t *self, int64_t now_ns)
{
    if (self->outdated == 0 || now_ns < self->remind_ns) {
        return;
    }
    self->remind_ns = now_ns + self->links->dead_after_ns;
    for (size_t i = 0; i < self->groups_count; i++) {
        if (s_is_outdated (self, &self->groups[i])) {
            s_tell_own (self, &self->groups[i]);
        }
    }
}

void peer_table_renews (peer_table_t *self, const peer_link_t *peer, const curve_key_t *key)
{
    // A replaced key is still heard for a while, but it must not be able to put itself back.
    if (!peer_known_is_current (&peer->known, peer->who)) {
        return;
    }
    for (size_t i = 0; i < self->groups_count; i++) {
        const peer_group_t *group = &self->groups[i];
        for (uint32_t j = 0; j < group->members; j++) {
            const peer_named_t *named = &group->nodes[j];
            if (named->node_id == peer->node_id && named->key < PEER_KNOWN_KEYS &&
                curve_key_compare (&peer->known.keys[named->key].key, key) != 0) {
                s_tell_key (self, group, peer->node_id, key);
            }
        }
    }
}

// --- groups --------------------------------------------------------------------------------------

// The new nodes first: a link that stays is not closed in between.
void peer_table_name (peer_table_t *self, const peer_nodes_t *nodes, int64_t now_ns)
{
    peer_group_t *group = peer_table_group (self, nodes->group_id);
    if (!group) {
        return;
    }
    group->is_hidden = nodes->is_hidden;
    peer_group_t next = *group;
    next.config_index = nodes->config_index;
    next.own_record = peer_records_add (&self->own_records, &nodes->own);
    peer_records_drop (&self->own_records, group->own_record);
    next.nodes = dt_malloc ((nodes->count + 1) * sizeof *next.nodes);
    next.count = 0;
    for (int members = 1; members >= 0; members--) {
        for (uint32_t i = 0; i < nodes->count; i++) {
            const peer_node_t *node = &nodes->nodes[i];
            if (node->member == members && node->node_id != self->links->node_id &&
                !s_lists (&next, node->node_id)) {
                peer_named_t named = s_name (self, group, node, nodes->tell, now_ns);
                next.nodes[next.count++] = named;
            }
        }
        next.members = members ? next.count : next.members;
    }
    s_count_members (self, &next, true, now_ns);
    s_count_members (self, group, false, now_ns);
    for (uint32_t i = 0; i < group->count; i++) {
        s_unname (self, &group->nodes[i]);
    }
    free (group->nodes);
    *group = next;
    s_know_me (self, group, &nodes->me);
    s_note_members (self, now_ns);
}

void peer_table_add_group (peer_table_t *self, uint32_t group_id, actor_t *actor)
{
    dt_assert (group_id != 0);
    dt_assert (!peer_table_group (self, group_id));
    size_t place = s_group_place (self, group_id);
    self->groups = dt_realloc (self->groups, (self->groups_count + 1) * sizeof *self->groups);
    memmove (&self->groups[place + 1], &self->groups[place],
             (self->groups_count - place) * sizeof *self->groups);
    self->groups[place] = (peer_group_t){.group_id = group_id, .actor = actor};
    self->groups[place].own_record = peer_records_add (&self->own_records, &(peer_address_t){0});
    self->groups_count++;
    if (self->has_renewed) { // the group may have been created just before the change
        s_tell_own (self, &self->groups[place]);
    }
}

void peer_table_remove_group (peer_table_t *self, uint32_t group_id, int64_t now_ns)
{
    peer_group_t *group = peer_table_group (self, group_id);
    dt_assert (group);
    s_count_members (self, group, false, INT64_MIN / 2); // there is nobody to hear their last words
    for (uint32_t i = 0; i < group->count; i++) {
        s_unname (self, &group->nodes[i]);
    }
    free (group->nodes);
    peer_records_drop (&self->own_records, group->own_record);
    s_know_me (self, group, &(curve_key_t){{0}});
    size_t after = (size_t) (&self->groups[--self->groups_count] - group);
    memmove (group, group + 1, after * sizeof *group);
    s_note_members (self, now_ns);
}

void peer_table_deinit (peer_table_t *self)
{
    for (size_t i = 0; i < self->peers_count; i++) {
        peer_link_destroy (&self->peers[i]);
    }
    for (size_t i = 0; i < self->groups_count; i++) {
        free (self->groups[i].nodes);
    }
    peer_records_deinit (&self->own_records);
    free (self->peers);
    free (self->groups);
}
