// Guest sessions own the keys and lock contenders that have moved here with their subtree, and those that
// a session of another group has created here (dtkv_store_sessions.h).
//
// The original session stays in its home group, where its client keeps renewing it. A guest has no
// deadline: this group's leader asks the home group, and ends the guest when the original has ended.
//
// The client opens a session of its own here, and its first write to one of its keys takes that key
// over. The two sessions belong to one client if their principals and client ids are equal. Log entries
// do not carry the client id on authenticated connections, so the leader records it with a step, and
// the write is answered with BUSY until then.
//
// The source's leader may not have seen the client id of a quiet session. That guest arrives without
// one. Its home group records the id at the session's next use, and this group's leader asks for it.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "raft/session/dtkv_cost.h"

enum {
    UNIDENTIFIED_MAX = 4096, // Sessions that wait for the leader. Others ask again.
    // FROZEN. A request looks at no further range after so many temporary keys, because the ranges in
    // a branch that does not run are not part of its estimated work.
    RANGED_MAX = 1000000,
};

bool dtkv_guest_is_needed (const dtkv_mover_t *self, const dtkv_session_t *session)
{
    const dtkv_tree_t *tree = self->tree;
    if (!tree->hidden.top || !dtkv_session_is_guest (session)) {
        return false;
    }
    const dtkv_temporary_t *owned = dtkv_temporaries_of (&tree->temporaries, session->id);
    while (owned && !dtkv_hidden_has (&tree->hidden, owned->node)) {
        owned = dtkv_temporaries_next (&tree->temporaries, owned);
    }
    return owned != NULL;
}

void dtkv_guest_close_if_idle (dtkv_mover_t *self, dtkv_session_t *guest)
{
    if (dtkv_temporaries_owned (&self->tree->temporaries, guest->id) == 0 &&
        guest->ack < DTKV_GUEST_HAS_TAKEN) {
        dtkv_sessions_close (self->sessions, guest);
    }
}

void dtkv_guests_close_idle (dtkv_mover_t *self)
{
    const dtkv_session_t *next = dtkv_sessions_behind (self->sessions, 0);
    while (next && self->sessions->guests > 0) {
        const dtkv_session_t *session = next;
        next = dtkv_sessions_next (session);
        if (dtkv_session_is_guest (session)) {
            dtkv_guest_close_if_idle (self, dtkv_sessions_find (self->sessions, session->id, 0));
        }
    }
}

static int s_receive (dtkv_stepping_t *self, const dtkv_guest_t *guest)
{
    dtkv_mover_t *mover = self->mover;
    dtkv_sessions_t *sessions = mover->sessions;
    const uint64_t id = dtkv_guest_id (mover->tree->migration->arrival.source, guest->id);
    dtkv_session_t *session = dtkv_sessions_find (sessions, id, 0);
    if (guest->identity.home_group == 0 || guest->ttl_ms < DTKV_SESSION_TTL_MS_MIN ||
        (session && !dtkv_session_is_guest (session))) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    if (!session) {
        // Sessions are ordered by the indexes that opened them, so each guest takes one of its own.
        dtkv_stepping_exceed (self, self->context.change.index);
        if (dtkv_sessions_open (sessions, id, self->context.change.index, guest->ttl_ms, 0) != 0) {
            return dtkv_refuse (self->context.why, DTKV_BAD_CHANGE,
                                "the target has too many sessions to take the owners of "
                                "the subtree's keys; raise sessions-max");
        }
        session = sessions->last;
        dtkv_sessions_give (sessions, session, guest->principal);
    }
    // A new leader of the source may not know a client id that an earlier move has brought here.
    dtkv_identity_t identity = guest->identity;
    if (identity.client_id == 0 && session->identity &&
        session->identity->home_opened == identity.home_opened) {
        identity.client_id = session->identity->client_id;
    }
    dtkv_sessions_identify (sessions, session, &identity);
    dtkv_sessions_set_deadline (sessions, session,
                                dt_planted (DT_PLANTED_SUBTREE_GUEST_EXPIRES)
                                    ? self->context.now_ms + guest->ttl_ms
                                    : UINT64_MAX);
    return 0;
}

int dtkv_guests_receive (dtkv_stepping_t *self)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (self->step.guests.data, self->step.guests.bytes);
    int code = 0;
    for (dtkv_guest_t guest; code == 0 && dtkv_guest_next (&guest, &cursor);) {
        code = s_receive (self, &guest);
    }
    return cursor.rc == 0 ? code : DTKV_CLIENT_REQ_ERROR;
}

// --- taking over -----------------------------------------------------------------------------------

static void s_give (dtkv_mover_t *self, const dtkv_change_t *change, dtkv_node_t *node,
                    const dtkv_session_t *session)
{
    dt_assert (!dtkv_hidden_has (&self->tree->hidden, node)); // Only its move changes such a node.
    dt_buffer_t bytes = {0};
    dtkv_node_path (node, &bytes);
    const dtkv_path_t path = {.data = bytes.data, .bytes = (uint32_t) bytes.bytes};
    dtkv_lifetime_t lifetime = dtkv_node_lifetime (node);
    lifetime.owner = session->id;
    dtkv_tree_renew (self->tree, change, node, &path, &lifetime);
    dt_buffer_deinit (&bytes);
}

typedef struct {
    dtkv_mover_t *mover;
    const dt_entry_t *entry;
    const dtkv_request_t *request;
    const dtkv_session_t *session; // Of the write.
    bool needs_client_id;          // Without it, the write cannot be judged.
    bool needs_owner;              // The same for the client id of a guest.
    uint64_t ranged;               // How many keys of ranges have been looked at.
} s_claim_t;

static bool s_is_grant_untold (const dtkv_node_t *contender)
{
    return dtkv_lock_place (contender).token == 0 ||
           contender->version == DTKV_GRANT_UNTOLD_VERSION;
}

// Whether the write comes from the owner of a node whose guest has no client id yet. If nothing
// shows that or the opposite, the write has to wait for the id.
static bool s_is_quiet_owner (s_claim_t *claim, const dtkv_node_t *node, uint32_t flags)
{
    const dt_entry_t *entry = claim->entry;
    if (dtkv_node_is_lock (node) && entry->operation != PROTOCOL_LOCK) {
        const uint64_t token = dtkv_lock_place (node).token;
        return token != 0 && token == claim->request->lock.token;
    }
    if (dtkv_node_is_lock (node)) {
        claim->needs_owner |= s_is_grant_untold (node);
        return false;
    }
    // Without authentication, the writer of an entry and of a key is a client id.
    if (!entry->proven && claim->session->principal == DTKV_ACCESS_NOBODY) {
        return entry->principal >= DTKV_CLIENT_ID_MIN && entry->principal == node->writer;
    }
    claim->needs_owner |= !(flags & PROTOCOL_FLAG_TAKE_OVER);
    return false;
}

// Whether the subtree has come back to the group of the session that a guest represents.
static bool s_is_original (const s_claim_t *claim, const dtkv_session_t *guest)
{
    const dtkv_identity_t *identity = guest->identity;
    return identity->home_group == claim->mover->tree->group_id &&
           identity->home_id == claim->session->id &&
           identity->home_opened == claim->session->opened;
}

// The guest that owns a node, if that guest belongs to the client of the write; otherwise NULL.
static dtkv_session_t *s_own_guest (s_claim_t *claim, const dtkv_node_t *node, uint32_t flags)
{
    const dtkv_session_t *session = claim->session;
    const uint64_t owner = dtkv_node_is_attached (node) ? 0 : dtkv_node_lifetime (node).owner;
    dtkv_session_t *guest = owner ? dtkv_sessions_find (claim->mover->sessions, owner, 0) : NULL;
    if (!guest || !dtkv_session_is_guest (guest) || guest->principal != session->principal) {
        return NULL;
    }
    const dtkv_identity_t *identity = guest->identity;
    if (s_is_original (claim, guest)) {
        return guest;
    }
    if (identity->client_id == 0 && claim->mover->agreed->has_level_11) {
        return s_is_quiet_owner (claim, node, flags) ? guest : NULL;
    }
    if (identity->client_id < DTKV_CLIENT_ID_MIN) {
        return NULL;
    }
    if (dt_planted (DT_PLANTED_SUBTREE_SENDER_BELIEVED)) {
        return claim->mover->store->sender == identity->client_id ? guest : NULL;
    }
    claim->needs_client_id |= dtkv_session_client_id (session) == 0;
    return dtkv_session_client_id (session) == identity->client_id ? guest : NULL;
}

// One client id may contend with several sessions, for example one for each thread. They may swap their
// places in the queue, but two of them must never believe that they hold the same grant. So a grant
// that some session may have been told of is handed over only to one that shows its token. A client
// whose reply was lost has no token. It sets CONVERT to state that its id has no other contender.
static bool s_may_take (const s_claim_t *claim, const dtkv_node_t *contender)
{
    const dtkv_lock_place_t place = dtkv_lock_place (contender);
    if (claim->entry->operation != PROTOCOL_LOCK) {
        return place.token == claim->request->lock.token;
    }
    return place.mode == claim->request->lock.mode &&
           (s_is_grant_untold (contender) || (claim->request->flags & PROTOCOL_FLAG_CONVERT));
}

// The contender that the write's session takes over in a lock; NULL if there is none.
static dtkv_node_t *s_own_contender (s_claim_t *claim, const dtkv_directory_t *lock)
{
    dtkv_node_t *found = NULL;
    dtkv_position_t position = {0};
    for (dtkv_node_t *node; (node = dtkv_order_at (&lock->children, position));) {
        const dtkv_session_t *guest = s_own_guest (claim, node, 0);
        if (dtkv_node_lifetime (node).owner == claim->session->id) {
            claim->needs_owner = false;
            return NULL;
        }
        if (guest && (s_is_original (claim, guest) || (!found && s_may_take (claim, node)))) {
            found = node;
        }
        position = dtkv_order_next (&lock->children, position);
    }
    return found;
}

static void s_take_over (s_claim_t *claim, dtkv_node_t *node, uint32_t flags)
{
    dtkv_mover_t *mover = claim->mover;
    dtkv_session_t *guest =
        dtkv_hidden_has (&mover->tree->hidden, node) ? NULL : s_own_guest (claim, node, flags);
    if (!guest) {
        return;
    }
    const dt_entry_t *entry = claim->entry;
    s_give (mover, &(dtkv_change_t){entry->index, entry->wall_ms, entry->principal}, node,
            claim->session);
    dtkv_guest_close_if_idle (mover, guest);
}

// A new owner changes neither the place of a key nor its mark, so the search can continue.
static void s_take_over_range (s_claim_t *claim, const dtkv_order_t *children,
                               const dtkv_range_t *range)
{
    dtkv_marks_t marks = {.order = children};
    if (claim->ranged >= RANGED_MAX ||
        dtkv_range_find (range, children, &marks.at, &marks.end) == 0) {
        return;
    }
    for (dtkv_node_t *node; (node = dtkv_marks_next (&marks)); claim->ranged++) {
        if (!dtkv_node_is_lock (node)) {
            s_take_over (claim, node, 0);
        }
        raft_pacer_charge (claim->mover->tree->pacer, DTKV_COST_VISIT_NS);
    }
}

static void s_claim (void *context, const dtkv_place_t *place)
{
    s_claim_t *claim = context;
    dtkv_node_t *node = dtkv_tree_find (claim->mover->tree, place->path.data, place->path.bytes);
    if (node && dtkv_node_is_lock (node)) {
        const bool contends = dtkv_operation_has (place->operation, DTKV_CONTENDS);
        node = contends && dtkv_node_is_directory (node)
                   ? s_own_contender (claim, dtkv_node_directory (node))
                   : NULL;
    }
    if (!node || !(place->rights & (PROTOCOL_RIGHT_WRITE | PROTOCOL_RIGHT_LOCK))) {
        return;
    }
    s_take_over (claim, node, place->flags);
    if (place->operation == PROTOCOL_RANGE_REMOVE && claim->mover->agreed->has_level_11 &&
        dtkv_node_is_directory (node)) {
        s_take_over_range (claim, &dtkv_node_directory (node)->children,
                           &place->request->scan.range);
    }
}

void dtkv_guests_want_identified (dtkv_mover_t *self, const dtkv_session_t *session,
                                  uint64_t client_id)
{
    if (client_id != 0 && self->unidentified_count < UNIDENTIFIED_MAX) {
        dtkv_guest_write (&(dtkv_guest_t){.id = session->id, .identity.client_id = client_id},
                          &self->unidentified);
        if (self->unidentified_count++ == 0) {
            dtkv_mover_tell_migrator (self, 0);
        }
    }
}

void dtkv_guests_note_use (dtkv_mover_t *self, const dtkv_session_t *session)
{
    const dtkv_migration_t *migration = self->tree->migration;
    if (self->agreed->has_level_11 && dtkv_session_client_id (session) == 0 &&
        migration->departure.token != 0 && session->opened < migration->switch_index) {
        dtkv_guests_want_identified (self, session, self->store->sender);
    }
}

int dtkv_guests_hand_over (dtkv_mover_t *self, const dt_entry_t *entry,
                           const dtkv_request_t *request)
{
    s_claim_t claim = {.mover = self,
                       .entry = entry,
                       .request = request,
                       .session = dtkv_sessions_find (self->sessions, entry->session_id, 0)};
    dt_assert (claim.session);
    dt_assert (!dtkv_session_is_guest (claim.session));
    dtkv_visit (entry->operation, request, self->limits, s_claim, &claim);
    if (!claim.needs_client_id) {
        return claim.needs_owner ? dtkv_refuse (self->why, DTKV_BUSY,
                                                "the key has moved to this group, and its owner "
                                                "has not renewed its session since; try again")
                                 : 0;
    }
    dtkv_guests_want_identified (self, claim.session, self->store->sender);
    return dtkv_refuse (self->why, DTKV_BUSY,
                        "the key has moved to this group with its owner; try again");
}

// --- the leader's steps ----------------------------------------------------------------------------

void dtkv_guests_take_unidentified (dtkv_mover_t *self, dt_buffer_t *out)
{
    dt_buffer_append (out, self->unidentified.data, self->unidentified.bytes);
    dt_buffer_deinit (&self->unidentified);
    self->unidentified_count = 0;
}

uint64_t dtkv_guest_heir_at_home (const dtkv_mover_t *self, const dtkv_session_t *guest)
{
    const dtkv_identity_t *identity = guest->identity;
    const dtkv_session_t *original =
        identity->home_group == self->tree->group_id
            ? dtkv_sessions_find (self->sessions, identity->home_id, *self->cluster_time_ms)
            : NULL;
    if (!original || original->opened != identity->home_opened ||
        dtkv_guest_is_needed (self, guest)) {
        return 0;
    }
    const dtkv_temporary_t *owned = dtkv_temporaries_of (&self->tree->temporaries, guest->id);
    while (owned && !dtkv_node_is_attached (owned->node)) {
        owned = dtkv_temporaries_next (&self->tree->temporaries, owned);
    }
    return owned ? original->id : 0;
}

// Give the heir either the attached keys of a guest, or its other keys. Lock contenders stay, because
// holders take theirs when they renew, and a waiter queues again when its contender goes.
static void s_bequeath (dtkv_stepping_t *self, const dtkv_session_t *guest,
                        const dtkv_session_t *heir, bool attached)
{
    dtkv_mover_t *mover = self->mover;
    const uint32_t count = dtkv_temporaries_owned (&mover->tree->temporaries, guest->id);
    dtkv_node_t **nodes = dt_zalloc (count + 1, sizeof nodes[0]);
    dtkv_temporaries_list (&mover->tree->temporaries, guest->id, nodes);
    for (uint32_t i = 0; i < count; i++) {
        if (!dtkv_node_is_lock (nodes[i]) && dtkv_node_is_attached (nodes[i]) == attached) {
            s_give (mover, &self->context.change, nodes[i], heir);
        }
    }
    free (nodes);
}

// No write claims an attached key for its session, so the leader's step returns it.
static void s_return (dtkv_stepping_t *self, dtkv_session_t *guest)
{
    dtkv_mover_t *mover = self->mover;
    const uint64_t heir_id = dtkv_guest_heir_at_home (mover, guest);
    if (heir_id != 0) {
        s_bequeath (self, guest, dtkv_sessions_find (mover->sessions, heir_id, 0), true);
        dtkv_guest_close_if_idle (mover, guest);
    }
}

// The client's own session takes the keys.
static void s_strand (dtkv_stepping_t *self, dtkv_session_t *guest, uint64_t heir_id)
{
    dtkv_mover_t *mover = self->mover;
    const uint64_t now_ms = self->context.now_ms;
    const dtkv_session_t *heir =
        heir_id ? dtkv_sessions_find (mover->sessions, heir_id, now_ms) : NULL;
    if (heir && !dtkv_session_is_guest (heir) && heir->principal == guest->principal) {
        s_bequeath (self, guest, heir, false);
    }
    // A holder may have renewed its lease in the home group just before that group went away.
    dtkv_sessions_set_deadline (mover->sessions, guest, now_ms + guest->ttl_ms);
}

static void s_recognize (dtkv_mover_t *self, dtkv_session_t *guest, const dtkv_identity_t *named)
{
    if (guest && dtkv_session_is_guest (guest) && guest->identity->client_id == 0 &&
        guest->identity->home_opened == named->home_opened) {
        dtkv_identity_t identity = *guest->identity;
        identity.client_id = named->client_id;
        dtkv_sessions_identify (self->sessions, guest, &identity);
    }
}

int dtkv_step_for_guests (dtkv_stepping_t *self)
{
    dtkv_mover_t *mover = self->mover;
    const uint32_t kind = self->step.kind;
    if (!mover->tree->migration->is_used) {
        return DTKV_NOT_FOUND;
    }
    if (kind != DTKV_STEP_IDENTIFY && kind != DTKV_STEP_RECOGNIZE &&
        dtkv_migration_is_frozen (mover->tree->migration)) {
        return DTKV_BUSY; // Their keys may be in the subtree that is leaving.
    }
    msgpack_cursor_t cursor = dtkv_cursor_of (self->step.guests.data, self->step.guests.bytes);
    for (dtkv_guest_t named; dtkv_guest_next (&named, &cursor);) {
        dtkv_session_t *session = dtkv_sessions_find (mover->sessions, named.id, 0);
        if (kind == DTKV_STEP_IDENTIFY) {
            if (session && !dtkv_session_is_guest (session) &&
                dtkv_session_client_id (session) == 0 && named.identity.client_id != 0) {
                dtkv_sessions_identify (mover->sessions, session,
                                        &(dtkv_identity_t){.client_id = named.identity.client_id});
            }
        } else if (kind == DTKV_STEP_RECOGNIZE) {
            s_recognize (mover, session, &named.identity);
        } else if (session && dtkv_session_is_guest (session) &&
                   session->deadline_ms == UINT64_MAX &&
                   session->identity->home_opened == named.identity.home_opened &&
                   !dtkv_guest_is_needed (mover, session)) {
            if (kind == DTKV_STEP_STRAND) {
                s_strand (self, session, named.heir);
            } else if (named.heir != 0) {
                s_return (self, session);
            } else {
                // CLOCK entries remove what it owns, a bounded amount at a time.
                dtkv_sessions_set_deadline (mover->sessions, session, self->context.now_ms);
            }
        }
    }
    return cursor.rc == 0 ? DTKV_SUCCESS : DTKV_CLIENT_REQ_ERROR;
}
