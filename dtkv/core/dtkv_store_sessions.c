#include "dtkv/core/dtkv_store_sessions.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_share.h"
#include "raft/session/dtkv_session_shared.h"

enum {
    NAMED = 1
}; // The client id in the guest of a session that a program names: no client takes over.

// --- the sessions that a request names -------------------------------------------------------------

typedef struct {
    uint64_t own;    // The request's session; or 0.
    dt_buffer_t ids; // An array.
} s_named_t;

static void s_add_id (s_named_t *self, uint64_t id)
{
    dt_buffer_append (&self->ids, &id, id != 0 ? sizeof id : 0);
}

static void s_on_place (void *context, const dtkv_place_t *place)
{
    s_named_t *self = context;
    s_add_id (self, dtkv_place_acquires (place) ? self->own : dtkv_place_attaches (place));
}

static int s_compare_ids (const void *a, const void *b)
{
    const uint64_t one = *(const uint64_t *) a, other = *(const uint64_t *) b;
    return (one > other) - (one < other);
}

// Add the sessions to which a request may give something, and sort them all. Returns how many there are.
// This group's limits must not hide an operation that another group will accept.
static size_t s_collect (s_named_t *self, const dtkv_cross_step_t *step,
                         const dtkv_request_t *request)
{
    dtkv_visit ((uint16_t) step->operation, request, &DTKV_LIMITS_WIDEST, s_on_place, self);
    const size_t count = self->ids.bytes / sizeof (uint64_t);
    if (count > 1) {
        qsort (self->ids.data, count, sizeof (uint64_t), s_compare_ids);
    }
    return count;
}

// --- in the home -----------------------------------------------------------------------------------

// A switch does not look at the keys, so any session from before it may own one that has left.
bool dtkv_store_may_have_guests (const dtkv_store_t *self, const dtkv_session_t *session)
{
    return session && self->agreed.has_level_11 &&
           (self->tree.mounts.count > 0 || self->tree.mounts.border_bytes > 0) &&
           !dtkv_session_is_guest (session) &&
           (session->identity || session->opened < self->tree.migration->switch_index);
}

uint64_t dtkv_store_own_session (const dtkv_store_t *self, const dtkv_cross_step_t *step)
{
    const dtkv_session_t *session =
        step->home == self->tree.group_id && step->session_id != 0
            ? dtkv_session_for (&self->sessions, step->session_id, self->cluster_time_ms, self->who)
            : NULL;
    return session && !dtkv_session_is_guest (session) &&
                   !dtkv_principal_is_shared (session->principal)
               ? session->id
               : 0;
}

typedef struct {
    const dtkv_store_t *store;
    bool names_session;
    bool is_lost; // This group does not know where a path lives.
} s_homing_t;

// A chosen id that is not open here may be open in the path's group, where released programs open it.
static void s_on_far_place (void *context, const dtkv_place_t *place)
{
    s_homing_t *self = context;
    const dtkv_store_t *store = self->store;
    const uint64_t id = dtkv_place_attaches (place);
    const dtkv_mount_t *mount =
        dtkv_mounts_above (&store->tree.mounts, place->path.data, place->home_bytes);
    self->is_lost |= !mount || mount->group == 0;
    self->names_session |=
        id != 0 && (id < DTKV_SESSION_CLIENT_CHOSEN ||
                    dtkv_sessions_find (&store->sessions, id, store->cluster_time_ms));
}

bool dtkv_store_is_home_of (const dtkv_store_t *self, const dt_entry_t *entry,
                            const dtkv_request_t *request)
{
    s_homing_t homing = {self, entry->session_id != 0 && entry->session_seq == 0, false};
    dtkv_visit (entry->operation, request, &DTKV_LIMITS_WIDEST, s_on_far_place, &homing);
    return self->agreed.has_level_11 && homing.names_session && !homing.is_lost;
}

void dtkv_store_describe (const dtkv_store_t *self, const dtkv_cross_step_t *step,
                          const dtkv_request_t *request, dt_buffer_t *out)
{
    s_named_t named = {.own = step->session_id};
    s_add_id (&named, step->session_id >= DTKV_SESSION_CLIENT_CHOSEN ? step->session_id : 0);
    const size_t count = s_collect (&named, step, request);
    const uint64_t *ids = (const void *) named.ids.data;
    for (size_t i = 0; i < count; i++) {
        const dtkv_session_t *session =
            dtkv_session_or_shared_for (&self->sessions, ids[i], self->cluster_time_ms, self->who);
        if (!session || dtkv_session_is_guest (session) || (i > 0 && ids[i] == ids[i - 1])) {
            continue;
        }
        const bool is_clients = session->id == step->session_id && step->session_seq != 0;
        const bool is_shared = dtkv_principal_is_shared (session->principal);
        dtkv_guest_write (
            &(dtkv_guest_t){.id = session->id,
                            .principal = is_shared ? DTKV_SESSION_UNHELD : session->principal,
                            .ttl_ms = session->ttl_ms,
                            .identity = {.client_id = is_clients ? step->client_id : NAMED,
                                         .home_id = session->id,
                                         .home_opened = session->opened,
                                         .home_group = self->tree.group_id}},
            out);
    }
    dt_buffer_deinit (&named.ids);
}

bool dtkv_store_confirm (dtkv_store_t *self, const dtkv_cross_step_t *step,
                         const dtkv_request_t *request)
{
    dt_buffer_t now = {0};
    dtkv_store_describe (self, step, request, &now);
    const bool holds =
        dtkv_slice_compare ((msgpack_slice_t){now.data, now.bytes}, step->sessions) == 0;
    msgpack_cursor_t cursor = dtkv_cursor_of (now.data, now.bytes);
    for (dtkv_guest_t named; holds && dtkv_guest_next (&named, &cursor);) {
        dtkv_session_t *session = dtkv_sessions_find (&self->sessions, named.id, 0);
        dt_assert (session);
        dt_assert (!dtkv_session_is_guest (session));
        if (!session->identity) {
            self->tree.migration->is_used = true;
            dtkv_sessions_identify (&self->sessions, session, &(dtkv_identity_t){0});
        }
        // A shared session has no replies to acknowledge. Its `ack` is this index (dtkv_store_closing.c).
        if (dtkv_principal_is_shared (session->principal)) {
            dtkv_sessions_ack (&self->sessions, session, self->applied_index, self->applied_index);
        }
    }
    dt_buffer_deinit (&now);
    return holds;
}

// --- guests ----------------------------------------------------------------------------------------

// The first id from this one on that is free, or that a guest of the session has. The usual one may
// belong to the guest of an earlier session with the same chosen id.
static uint64_t s_place_guest (const dtkv_store_t *self, uint64_t id,
                               const dtkv_identity_t *identity)
{
    for (const dtkv_session_t *there; (there = dtkv_sessions_find (&self->sessions, id, 0)) &&
                                      !dtkv_guest_represents (there, identity);) {
        id = (id + 1) | DTKV_SESSION_CLIENT_CHOSEN;
    }
    return id;
}

static uint64_t s_guest_id (const dtkv_store_t *self, const dtkv_identity_t *identity)
{
    return s_place_guest (self, dtkv_guest_id (identity->home_group, identity->home_id), identity);
}

static void s_open_guest (dtkv_store_t *self, const dtkv_guest_t *guest)
{
    dtkv_sessions_t *sessions = &self->sessions;
    dt_assert (!dtkv_sessions_find (sessions, guest->id, 0));
    self->tree.migration->is_used = true;
    // Sessions are ordered by the indexes that opened them, so each guest takes one of its own.
    if (sessions->last && sessions->last->opened == self->applied_index) {
        self->tree.index_offset++;
        self->applied_index++;
    }
    dtkv_session_t *session =
        dtkv_sessions_add (sessions, guest->id, self->applied_index, guest->ttl_ms, UINT64_MAX, 1);
    dtkv_sessions_give (sessions, session, guest->principal);
    dtkv_sessions_identify (sessions, session, &guest->identity);
}

// A guest counts like a session or a lease that the request's principal opens here.
static int s_judge_guest (dtkv_store_t *self, dtkv_guest_t *guest)
{
    const dtkv_sessions_t *sessions = &self->sessions;
    const bool has_rules = self->access.in_force;
    const bool is_shared = dtkv_principal_is_shared (guest->principal);
    if (is_shared && has_rules) {
        guest->principal = DTKV_SESSION_SHARED | self->who->number;
        return dtkv_share_judge_lease (&self->tree, sessions, self->who, self->why);
    }
    if ((is_shared ? sessions->shared : sessions->count - sessions->shared) >=
        self->limits.sessions_max) {
        return dtkv_refuse (self->why, DTKV_TOO_MANY_SESSIONS,
                            "group %" PRIu32 ", which holds the path, has too many sessions; close "
                            "some there, or raise its sessions-max",
                            self->tree.group_id);
    }
    return has_rules && self->who->number != DTKV_ACCESS_LOCAL
               ? session_ops_judge (sessions, self->who, self->tree.has_shares, self->why)
               : 0;
}

static int s_admit_guest (dtkv_store_t *self, dtkv_caller_t *caller, dtkv_guest_t guest)
{
    guest.id = s_guest_id (self, &guest.identity);
    dtkv_session_t *there = dtkv_sessions_find (&self->sessions, guest.id, 0);
    dt_assert (!there || dtkv_guest_represents (there, &guest.identity));
    const int code = there ? 0 : s_judge_guest (self, &guest);
    if (code) {
        return code;
    }
    if (!there) {
        s_open_guest (self, &guest);
    } else if (there->identity->client_id <= NAMED && guest.identity.client_id > NAMED) {
        dtkv_sessions_identify (&self->sessions, there, &guest.identity);
    }
    dt_buffer_append (&caller->guests, &guest, sizeof guest);
    return 0;
}

// Without authentication, the writer of an entry and of a key is a client id.
static void s_begin_search (const dtkv_store_t *self, dtkv_caller_t *caller, uint64_t key,
                            bool is_proven)
{
    caller->is_searching = caller->identity.home_id != 0;
    caller->principal = self->access.in_force ? self->who->number : DTKV_ACCESS_NOBODY;
    caller->writer = self->access.in_force || is_proven ? 0 : key;
}

int dtkv_store_receive_caller (dtkv_store_t *self, dtkv_caller_t *caller,
                               const dtkv_cross_step_t *step, const dtkv_request_t *request)
{
    *caller = (dtkv_caller_t){.identity = {.client_id = step->session_seq ? step->client_id : 0,
                                           .home_id = step->session_id,
                                           .home_opened = step->session_id,
                                           .home_group = (uint32_t) step->home}};
    s_begin_search (self, caller, step->principal, step->flags & DTKV_CROSS_PROVEN);
    s_named_t named = {.own = step->session_id};
    const size_t count = step->sessions.bytes > 0 ? s_collect (&named, step, request) : 0;
    msgpack_cursor_t cursor = dtkv_cursor_of (step->sessions.data, step->sessions.bytes);
    int code = 0;
    for (dtkv_guest_t guest; code == 0 && dtkv_guest_next (&guest, &cursor);) {
        if (guest.id == step->session_id) {
            caller->identity.home_opened = guest.identity.home_opened;
        }
        if (count > 0 &&
            bsearch (&guest.id, named.ids.data, count, sizeof guest.id, s_compare_ids)) {
            code = s_admit_guest (self, caller, guest);
        }
    }
    caller->session = step->session_id != 0 ? s_guest_id (self, &caller->identity) : 0;
    dt_buffer_deinit (&named.ids);
    return code;
}

static bool s_has_assigned (const dtkv_store_t *self, uint64_t id)
{
    return id != 0 && id < DTKV_SESSION_CLIENT_CHOSEN &&
           dtkv_sessions_find (&self->sessions, id, self->cluster_time_ms);
}

bool dtkv_store_is_ambiguous (const dtkv_store_t *self, const dtkv_cross_step_t *step)
{
    bool is_ambiguous = step->session_seq == 0 && s_has_assigned (self, step->session_id);
    msgpack_cursor_t cursor = dtkv_cursor_of (step->sessions.data, step->sessions.bytes);
    for (dtkv_guest_t named; dtkv_guest_next (&named, &cursor);) {
        is_ambiguous |= named.id != step->session_id && s_has_assigned (self, named.id);
    }
    return is_ambiguous && step->home != self->tree.group_id;
}

int dtkv_store_identify_owner (dtkv_store_t *self, const dtkv_caller_t *caller)
{
    dt_assert (caller->unidentified);
    self->tree.migration->is_used = true;
    dtkv_guests_want_identified (self->tree.migration->mover, caller->unidentified,
                                 caller->unidentified->sender);
    return dtkv_refuse (self->why, DTKV_BUSY,
                        "group %" PRIu32 " does not know yet which client owns the key; try again",
                        self->tree.group_id);
}

// A contender that has moved twice belongs to a guest with another id.
static void s_find_contender (const dtkv_store_t *self, dtkv_caller_t *caller,
                              const dtkv_path_t *path)
{
    const dtkv_node_t *lock = dtkv_tree_find (&self->tree, path->data, path->bytes);
    if (!lock || !dtkv_node_is_lock (lock) || !dtkv_node_is_directory (lock)) {
        return;
    }
    const dtkv_order_t *children = &dtkv_node_directory (lock)->children;
    dtkv_position_t position = {0};
    for (const dtkv_node_t *node; (node = dtkv_order_at (children, position));) {
        const dtkv_session_t *owner =
            dtkv_sessions_find (&self->sessions, dtkv_node_lifetime (node).owner, 0);
        if (dtkv_guest_represents (owner, &caller->identity)) {
            caller->session = owner->id;
            return;
        }
        position = dtkv_order_next (children, position);
    }
}

void dtkv_store_resume_caller (dtkv_store_t *self, dtkv_caller_t *caller, const dtkv_hold_t *hold,
                               uint16_t operation, const dtkv_request_t *request)
{
    if (hold->tried_index == 0) {
        s_begin_search (self, caller, hold->key, hold->is_proven);
    }
    size_t count;
    dtkv_guest_t *guests = dtkv_caller_guests (caller, &count);
    for (size_t i = 0; i < count; i++) {
        guests[i].id = s_place_guest (self, guests[i].id, &guests[i].identity);
        if (!dtkv_sessions_find (&self->sessions, guests[i].id, 0)) {
            s_open_guest (self, &guests[i]);
        }
    }
    if (caller->session == 0) {
        return;
    }
    const dtkv_guest_t *own = dtkv_caller_guest (caller, caller->identity.home_id);
    caller->session = own ? own->id : s_place_guest (self, caller->session, &caller->identity);
    if (own && operation == PROTOCOL_TAKE) {
        dtkv_sessions_ack (&self->sessions, dtkv_sessions_find (&self->sessions, own->id, 0),
                           self->applied_index, DTKV_GUEST_HAS_TAKEN);
    }
    if (self->sessions.renamed > 0 && dtkv_operation_has (operation, DTKV_CONTENDS)) {
        s_find_contender (self, caller, &request->path);
    }
}

void dtkv_store_dismiss_caller (dtkv_store_t *self, const dtkv_caller_t *caller)
{
    size_t count;
    const dtkv_guest_t *guests = dtkv_caller_guests (caller, &count);
    for (size_t i = 0; i <= count; i++) {
        dtkv_session_t *guest =
            dtkv_sessions_find (&self->sessions, i < count ? guests[i].id : caller->session, 0);
        if (guest && dtkv_session_is_guest (guest)) {
            dtkv_guest_close_if_idle (self->tree.migration->mover, guest);
        }
    }
}

// --- closing and describing a session --------------------------------------------------------------

static void s_add_if_guest (const dtkv_session_t *session, uint64_t home, uint64_t id,
                            dt_buffer_t *ids)
{
    if (session && dtkv_session_is_guest (session) && session->identity->home_group == home &&
        session->identity->home_id == id) {
        dt_buffer_append (ids, &session->id, sizeof session->id);
    }
}

void dtkv_store_find_guests (const dtkv_sessions_t *sessions, uint64_t home, uint64_t id,
                             dt_buffer_t *ids)
{
    if (sessions->renamed == 0) {
        s_add_if_guest (dtkv_sessions_find (sessions, dtkv_guest_id ((uint32_t) home, id), 0), home,
                        id, ids);
        return;
    }
    for (const dtkv_session_t *session = dtkv_sessions_behind (sessions, 0); session;
         session = dtkv_sessions_next (session)) {
        s_add_if_guest (session, home, id, ids);
    }
}

bool dtkv_store_needs_survey (const dtkv_store_t *self, uint64_t session_id)
{
    dt_buffer_t guests = {0};
    dtkv_store_find_guests (&self->sessions, self->tree.group_id, session_id, &guests);
    const bool has_returned = guests.bytes > 0 && self->agreed.has_level_11;
    dt_buffer_deinit (&guests);
    return has_returned ||
           dtkv_store_may_have_guests (self, dtkv_sessions_find (&self->sessions, session_id, 0));
}

// Append the reply to the step's read for another session id, if the read succeeds.
static int s_read_as (dtkv_store_t *self, const dtkv_cross_step_t *step, uint64_t id,
                      dt_buffer_t *reply)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (step->body.data, step->body.bytes);
    dt_buffer_t body = {0};
    msgpack_write_array (&body, msgpack_cursor_array (&cursor));
    (void) msgpack_cursor_uint (&cursor);
    msgpack_write_uint (&body, id);
    dt_buffer_append (&body, cursor.place, msgpack_cursor_left (&cursor));
    const size_t start = reply->bytes;
    const dtkv_access_t *newer = self->newer;
    self->newer = NULL; // This is an entry's reply, so only the group's own rules may judge it.
    const int code = dtkv_store_read_for (
        self, step->flags & DTKV_CROSS_PROVEN ? step->principal : DTKV_ACCESS_NOBODY,
        (uint16_t) step->operation, body.data, body.bytes, 0, reply);
    self->newer = newer;
    reply->bytes = code == 0 ? reply->bytes : start;
    dt_buffer_deinit (&body);
    return code;
}

static bool s_is_not_above (const void *mount, const void *group)
{
    return ((const dtkv_mount_t *) mount)->group <= *(const uint32_t *) group;
}

static void s_list_groups (const dtkv_mounts_t *mounts, dt_buffer_t *list)
{
    const dt_ranked_t *all = &mounts->by_group;
    uint32_t group = 0;
    for (const dtkv_mount_t *next;
         (next = dt_ranked_at (all, dt_ranked_search (all, s_is_not_above, &group, NULL)));) {
        group = next->group;
        msgpack_write_uint (list, group);
    }
}

int dtkv_store_survey (dtkv_store_t *self, const dt_entry_t *entry, const dtkv_cross_step_t *step,
                       dt_buffer_t *list, dt_buffer_t *reply)
{
    const bool is_home = step->home == self->tree.group_id;
    const bool closes = step->operation == PROTOCOL_SESSION_CLOSE;
    const dtkv_session_t *original =
        is_home ? dtkv_sessions_find (&self->sessions, step->session_id, self->cluster_time_ms)
                : NULL;
    const uint64_t opened = original ? original->opened : step->ticket;
    const uint64_t since = is_home ? entry->index : step->since;
    msgpack_write_uint (list, original ? opened : 0);
    s_list_groups (&self->tree.mounts, list);
    int code = is_home && !closes ? s_read_as (self, step, step->session_id, reply) : 0;
    bool is_delayed =
        closes && is_home && !original && dtkv_sessions_find (&self->sessions, step->session_id, 0);
    dt_buffer_t found = {0};
    dtkv_store_find_guests (&self->sessions, step->home, step->session_id, &found);
    const uint64_t *ids = (const void *) found.data;
    for (size_t i = 0; code == 0 && i < found.bytes / sizeof *ids; i++) {
        dtkv_session_t *guest = dtkv_sessions_find (&self->sessions, ids[i], 0);
        dt_assert (guest); // Ending one guest ends no other.
        const uint64_t home_opened = guest->identity->home_opened;
        if (!closes && home_opened == opened) {
            // It also fails if the guest has just ended.
            code = s_read_as (self, step, guest->id, reply) == DTKV_BUSY ? DTKV_BUSY : 0;
        } else if (closes && home_opened != opened && home_opened < since) {
            if (!dtkv_guest_is_needed (self->tree.migration->mover, guest)) {
                dtkv_store_end_session (self, entry, guest);
            }
            is_delayed |= dtkv_sessions_find (&self->sessions, ids[i], 0) != NULL;
        }
    }
    dt_buffer_deinit (&found);
    return is_delayed ? DTKV_BUSY : code;
}
