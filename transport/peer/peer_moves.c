#include "transport/peer/peer_moves.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_assert.h"
#include "transport/protocol/msgpack_writer.h"

#define MS(n) (INT64_C (1000000) * (n))

#define EARLY_NS MS (5000) // A proxy notices within this time that its node is back.
#define TELL_NS  MS (500)  // Between two reminders to groups whose records are outdated.

enum {
    TRIES_PER_TIMEOUT = 3,    // At first, so many addresses are tried within the link timeout.
    DOUBLINGS_MAX = 3,        // Later rounds are more patient, for slow networks and name servers.
    ENTRIES_PER_TIMEOUT = 16, // A larger book is repeated less often.
};

// The data directory that is on record for a node; 0 if none is.
static uint64_t s_directory (const peer_link_t *peer)
{
    const uint64_t listed = peer->listing.directory_id;
    if (peer->directory_id != 0) {
        return peer->directory_id;
    }
    return listed != 0 && listed != UINT64_MAX ? listed : peer->moves.directory_id;
}

// --- links ---------------------------------------------------------------------------------------

// The incarnation that is heard has answered at the link's address, and no other is waiting.
static bool s_works (const peer_link_t *peer, int64_t now_ns)
{
    return peer->open && peer->identity.proven && peer->identity.candidate == 0 && !peer->astray &&
           peer_link_connected (peer, now_ns);
}

static void s_dial (peer_link_t *peer, const char *endpoint, int64_t now_ns)
{
    if (peer->open && strcmp (peer->endpoint, endpoint) == 0) {
        return;
    }
    if (peer->open) {
        dt_log (peer->links->env, peer->search.rounds == 0 ? DT_LOG_INFO : DT_LOG_DEBUG, "peers",
                "looking for node %" PRIu32 " at %s instead of %s", peer->node_id, endpoint,
                peer->endpoint);
    }
    peer->moves.dialed_ns = peer->moves.answered_ns = now_ns;
    peer->moves.is_found = false;
    peer_link_open (peer, endpoint, now_ns);
}

static void s_read_book (peer_link_t *peer)
{
    peer_book_t *book = peer->links->book;
    peer_search_t *search = &peer->search;
    const uint64_t serial = search->newest.serial;
    search->newest = peer_book_find (book, peer->node_id, s_directory (peer));
    search->rounds = search->newest.serial == serial ? search->rounds : 0;
}

static void s_read_settings (peer_link_t *peer)
{
    const peer_book_options_t *options = peer_book_options (peer->links->book);
    for (uint32_t i = 0; i < options->hints_count; i++) {
        if (options->hints[i].node_id == peer->node_id) {
            peer->search.hint = options->hints[i].address;
        }
    }
    if (!*peer->search.lead && !peer->links->is_seed_known) {
        memcpy (peer->search.lead, options->seed, sizeof peer->search.lead);
    }
}

void peer_moves_review (peer_link_t *peer, int64_t now_ns)
{
    s_read_book (peer);
    if (!peer->open && peer->links->book) {
        s_read_settings (peer);
    }
    if (!peer->open || !peer_search_has (&peer->search, peer->endpoint)) {
        s_dial (peer, peer_search_first (&peer->search), now_ns);
    }
}

void peer_moves_prefer (peer_link_t *peer, uint32_t place, int64_t now_ns)
{
    peer->search.preferred = place;
    peer->search.rounds = 0;
    peer_moves_review (peer, now_ns);
    s_dial (peer, peer_search_first (&peer->search), now_ns);
}

// A node has been seen at an endpoint. If that is the seed, no other node need be looked for there.
static void s_see (peer_table_t *table, uint32_t node_id, const char *endpoint)
{
    peer_links_t *links = table->links;
    char seen[PEER_ADDRESS_BYTES];
    snprintf (seen, sizeof seen, "%s", endpoint);
    const bool is_seed = strcmp (seen, peer_book_options (links->book)->seed) == 0;
    links->is_seed_known |= is_seed;
    for (size_t i = 0; i < table->peers_count; i++) {
        peer_link_t *peer = table->peers[i];
        peer_search_t *search = &peer->search;
        const bool is_same = strcmp (search->lead, seen) == 0;
        const bool is_in_use = strcmp (search->lead, peer->endpoint) == 0 && peer->open &&
                               !peer->astray && peer->refused_ns[PEER_CONTROL] == 0;
        if (peer->node_id == node_id && !is_same && !is_in_use) {
            memcpy (search->lead, seen, sizeof search->lead);
            search->rounds = 0;
        } else if (peer->node_id != node_id && is_same) {
            *search->lead = 0;
        }
    }
}

static bool s_has_failed (const peer_link_t *peer, int64_t now_ns)
{
    const int64_t timeout_ns = peer->links->dead_after_ns;
    const uint32_t rounds = peer->search.rounds;
    const int64_t patience_ns = s_works (peer, now_ns)
                                    ? 2 * timeout_ns
                                    : timeout_ns / TRIES_PER_TIMEOUT
                                          << (rounds < DOUBLINGS_MAX ? rounds : DOUBLINGS_MAX);
    if (now_ns - peer->moves.dialed_ns < patience_ns) {
        return false;
    }
    const bool is_stuck = !peer->made || peer->refused_ns[PEER_CONTROL] != 0;
    // A node outside this node's groups may have no link on which to answer.
    const bool should_answer = peer->references > 0 || peer->identity.candidate != 0;
    return peer->astray || (is_stuck && now_ns - peer->sent_ns >= patience_ns) ||
           (should_answer && now_ns - peer->moves.answered_ns >= 2 * timeout_ns + patience_ns);
}

static void s_on_found (peer_table_t *table, peer_link_t *peer)
{
    peer_search_succeed (&peer->search, peer->endpoint);
    peer->moves.is_found = true;
    peer->moves.due_ns = 0;
    table->may_have_moves = true;
}

static void s_watch (peer_table_t *table, peer_link_t *peer, int64_t now_ns)
{
    peer_moves_state_t *moves = &peer->moves;
    const bool works = s_works (peer, now_ns);
    if (works && !moves->is_found) {
        s_on_found (table, peer);
    }
    moves->is_found = works;
    moves->answered_ns = works ? now_ns : moves->answered_ns;
    const peer_links_t *links = table->links;
    if (links->book && !links->is_seed_known && moves->answered_ns > moves->dialed_ns &&
        strcmp (peer->endpoint, peer_book_options (links->book)->seed) == 0) {
        s_see (table, peer->node_id, peer->endpoint);
    }
    if (peer->identity.candidate != 0 && peer->identity.candidate != moves->candidate) {
        moves->candidate = peer->identity.candidate;
        peer->search.rounds = 0;
    }
    if (s_has_failed (peer, now_ns)) {
        s_dial (peer, peer_search_fail (&peer->search, peer->endpoint), now_ns);
    }
}

bool peer_moves_is_impostor (const peer_link_t *peer, uint64_t directory_id)
{
    const uint64_t recorded = s_directory (peer);
    return peer->open && recorded != 0 && directory_id != 0 && directory_id != recorded &&
           !peer_search_is_recorded (&peer->search, peer->endpoint);
}

void peer_moves_take_refusal (peer_table_t *table, const peer_link_t *peer, const uint8_t *data,
                              size_t bytes)
{
    peer_refusal_t refusal;
    if (table->links->book && peer_refusal_read (data, bytes, &refusal) == 0 &&
        refusal.code == PEER_REFUSAL_ADDRESSEE && refusal.expected <= UINT32_MAX) {
        s_see (table, (uint32_t) refusal.expected, peer->endpoint);
    }
}

// --- parts ---------------------------------------------------------------------------------------

void peer_moves_pack (peer_link_t *peer, dt_buffer_t *frame, int64_t now_ns)
{
    const peer_links_t *links = peer->links;
    dt_assert (links->book_version > 0);
    peer_whereabouts_t own = {.directory_id = links->directory_id};
    peer_book_offer (links->book, now_ns - links->begun_ns < EARLY_NS, own.offers);
    if (peer->moves.is_found && s_works (peer, now_ns)) {
        own.reach = peer_search_report (&peer->search, peer->endpoint);
        own.reach.boot_id = peer->identity.boot_id;
    }
    dt_buffer_t body = {0};
    peer_whereabouts_write (&own, &body);
    const size_t count = peer_book_write_announcements (links->book, &body);
    peer_part_write (frame, 0, PEER_LINK_ADDRESSES, 0, body.bytes);
    dt_buffer_append (frame, body.data, body.bytes);
    dt_buffer_deinit (&body);
    peer->moves.due_ns =
        now_ns + links->dead_after_ns * (int64_t) (1 + count / ENTRIES_PER_TIMEOUT);
}

bool peer_moves_write_answer (const peer_links_t *links, dt_buffer_t *body)
{
    if (links->book_version == 0) {
        return false;
    }
    peer_whereabouts_write (&(peer_whereabouts_t){.directory_id = links->directory_id}, body);
    return peer_book_write_announcements (links->book, body) > 0;
}

// Leaves the cursor at the announcements. False: the part is malformed, or cannot be used yet.
static bool s_read (const peer_links_t *links, const peer_part_t *part, msgpack_cursor_t *cursor,
                    peer_whereabouts_t *told)
{
    msgpack_cursor_init (cursor, part->data, part->bytes);
    peer_whereabouts_read (told, cursor);
    return cursor->rc == 0 && links->book_version > 0;
}

// Whether the last frame has proved a node key, wherever there are any.
static bool s_has_key (const peer_link_t *peer)
{
    const peer_port_t *port = peer->links->port;
    return !port->closed || peer_port_allows_plain (port) ||
           (peer->known_by != PEER_KNOWN_BY_NONE && peer_known_key (&peer->known, peer->who));
}

void peer_moves_take_offers (peer_link_t *peer, const peer_part_t *part, uint64_t boot_id,
                             int64_t now_ns)
{
    msgpack_cursor_t cursor;
    peer_whereabouts_t told;
    const uint64_t recorded = s_directory (peer);
    // The groups of a new member record its data directory a moment before its key.
    const bool is_keyless = peer->memberships > 0 && !peer_known_any (&peer->known);
    if (!s_read (peer->links, part, &cursor, &told) || (!s_has_key (peer) && !is_keyless) ||
        (recorded != 0 && recorded != told.directory_id)) {
        return;
    }
    if (s_has_key (peer) ? recorded != 0 : peer->directory_id != 0) {
        memcpy (peer->search.offers, told.offers, sizeof told.offers);
    }
    if (boot_id == peer->moves.boot_id) {
        return;
    }
    peer->moves.boot_id = boot_id;
    peer->moves.is_found = false;
    peer->moves.dialed_ns = peer->moves.answered_ns = now_ns;
    peer_search_begin (&peer->search);
    if (peer->open) {
        s_dial (peer, peer_search_first (&peer->search), now_ns);
    }
}

// Read the next announcement, and find the data directory that is on record for its node.
static bool s_next (const peer_table_t *table, msgpack_cursor_t *cursor,
                    peer_announcement_t *announcement, uint64_t *directory_id)
{
    peer_announcement_read (announcement, cursor);
    const peer_link_t *peer = peer_table_find (table, announcement->node_id);
    *directory_id = peer ? s_directory (peer) : 0;
    return cursor->rc == 0;
}

void peer_moves_take_news (peer_table_t *table, peer_link_t *peer, const peer_part_t *part,
                           int64_t now_ns)
{
    const peer_links_t *links = table->links;
    msgpack_cursor_t cursor;
    peer_whereabouts_t told;
    if (!s_read (links, part, &cursor, &told)) {
        return;
    }
    const uint64_t recorded = s_directory (peer);
    const bool is_for_us = told.reach.boot_id == links->boot_id;
    // The members of a new group meet before they are on record. The node must learn right then whether
    // it is behind a proxy, and a report without a failure can only confirm its own settings.
    if (is_for_us && recorded == 0 && peer->memberships > 0 && !*told.reach.failed.peer) {
        peer_book_hear (links->book, &told.reach);
    }
    if (recorded == 0 || recorded != told.directory_id || !s_has_key (peer) ||
        !peer_table_believes (table, peer, now_ns)) {
        return;
    }
    peer_announcement_t announcement;
    uint64_t directory_id = 0;
    for (uint32_t left = msgpack_cursor_array (&cursor);
         left > 0 && s_next (table, &cursor, &announcement, &directory_id); left--) {
        // Without a link, nothing has checked that the sender is the only process with its data.
        if (peer->open || announcement.node_id != peer->node_id) {
            peer_book_take (links->book, &announcement, directory_id);
        }
    }
    if (is_for_us) {
        peer_book_hear (links->book, &told.reach);
    }
}

void peer_moves_take_answer (peer_table_t *table, const peer_part_t *part)
{
    msgpack_cursor_t cursor;
    peer_whereabouts_t told;
    if (!s_read (table->links, part, &cursor, &told)) {
        return;
    }
    peer_announcement_t announcement;
    uint64_t directory_id = 0;
    for (uint32_t left = msgpack_cursor_array (&cursor);
         left > 0 && s_next (table, &cursor, &announcement, &directory_id); left--) {
        const uint32_t id = announcement.node_id;
        if (*announcement.address.peer &&
            (directory_id == 0 || directory_id == announcement.directory_id) &&
            announcement.serial > peer_book_find (table->links->book, id, directory_id).serial) {
            s_see (table, id, announcement.address.peer);
        }
    }
}

// --- groups --------------------------------------------------------------------------------------

static void s_add_move (peer_nodes_t **moved, const peer_group_t *group,
                        const peer_announcement_t *who, const peer_address_t *address)
{
    if (!*moved) {
        *moved = peer_nodes_new (group->group_id, group->members + 1);
        (*moved)->message.type = PEER_MOVED;
        (*moved)->config_index = group->config_index;
        (*moved)->count = 0;
    }
    peer_node_t *node = &(*moved)->nodes[(*moved)->count++];
    node->node_id = who->node_id;
    node->directory_id = who->directory_id;
    memcpy (node->endpoint, address->peer, sizeof node->endpoint);
    memcpy (node->service, address->service, sizeof node->service);
}

// A member that is not in contact may have announced more than this node knows, so its record waits.
// Operators cannot change the catalog's own group, so that follows what the catalog lists.
static void s_check_member (peer_nodes_t **moved, const peer_group_t *group,
                            const peer_link_t *peer, uint32_t place)
{
    const peer_address_t *recorded = &peer->search.records.items[place].address;
    peer_address_t address = *recorded;
    (void) peer_announcement_apply (&peer->search.newest, address.peer, address.service);
    if (group->is_hidden && strcmp (peer->listing.endpoint, peer->endpoint) == 0) {
        memcpy (address.peer, peer->endpoint, sizeof address.peer);
    }
    if (peer->moves.is_found && !peer_address_equals (&address, recorded)) {
        const peer_announcement_t who = {.node_id = peer->node_id,
                                         .directory_id = s_directory (peer)};
        s_add_move (moved, group, &who, &address);
    }
}

// Returns whether the group has an outdated record.
static bool s_tell_group (const peer_table_t *table, const peer_group_t *group,
                          const peer_announcement_t *own)
{
    peer_nodes_t *moved = NULL;
    for (uint32_t i = 0; i < group->members; i++) {
        const peer_named_t *named = &group->nodes[i];
        s_check_member (&moved, group, peer_table_find (table, named->node_id), named->record);
    }
    peer_address_t address = table->own_records.items[group->own_record].address;
    if (peer_announcement_apply (own, address.peer, address.service)) {
        s_add_move (&moved, group, own, &address);
    }
    if (moved) {
        actor_answer (table->actor, group->actor, &moved->message);
    }
    return moved != NULL;
}

static void s_tell_groups (peer_table_t *table, int64_t now_ns)
{
    const peer_links_t *links = table->links;
    const peer_announcement_t own = peer_book_find (links->book, links->node_id, 0);
    table->tell_moves_ns = now_ns + TELL_NS;
    table->may_have_moves = false;
    for (size_t i = 0; i < table->groups_count; i++) {
        const peer_group_t *group = &table->groups[i];
        if (group->config_index != 0 && s_tell_group (table, group, &own)) {
            table->may_have_moves = true;
        }
    }
}

void peer_moves_tick (peer_table_t *table, int64_t now_ns)
{
    peer_links_t *links = table->links;
    const uint64_t version = peer_book_version (links->book);
    const bool has_news = version != links->book_version;
    links->begun_ns = links->book_version == 0 ? now_ns : links->begun_ns;
    links->book_version = version;
    table->may_have_moves |= has_news;
    for (size_t i = 0; i < table->peers_count; i++) {
        peer_link_t *peer = table->peers[i];
        if (peer->open && has_news) {
            peer->moves.due_ns = 0;
            peer_moves_review (peer, now_ns);
        }
        if (peer->open) {
            s_watch (table, peer, now_ns);
        }
    }
    if (version > 0 && table->may_have_moves && now_ns >= table->tell_moves_ns) {
        s_tell_groups (table, now_ns);
    }
}
