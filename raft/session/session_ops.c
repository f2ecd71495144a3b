#include "raft/session/session_ops.h"

#include "base/dt_assert.h"
#include "raft/core/raft_types.h"
#include "raft/session/dtkv_internal.h"
#include "raft/session/dtkv_session_shared.h"
#include "transport/protocol/protocol_index.h"
#include "transport/protocol/protocol_label.h"
#include "transport/protocol/protocol_ledger.h"

// FROZEN, because it decides the results of log entries. A principal has at most this part of all sessions.
enum { SESSIONS_PART = 10 };

// --- requests --------------------------------------------------------------------------------------

static void s_decode_ttl (dtkv_session_request_t *request, dtkv_decoder_t *decoder, uint64_t ms_max)
{
    request->ttl_ms = msgpack_cursor_uint (&decoder->cursor);
    if (request->ttl_ms < DTKV_SESSION_TTL_MS_MIN || request->ttl_ms > ms_max) {
        dtkv_decoder_refuse (decoder, DTKV_INVALID_TTL);
    }
}

void session_ops_decode (uint16_t operation, dtkv_session_request_t *request,
                         dtkv_decoder_t *decoder)
{
    msgpack_cursor_t *cursor = &decoder->cursor;
    if (operation == PROTOCOL_SESSION_OPEN) {
        s_decode_ttl (request, decoder, DTKV_SESSION_TTL_MS_MAX);
        return;
    }
    if (operation == PROTOCOL_SESSION_LIST) {
        request->opened_after = dtkv_decoder_optional (decoder, UINT64_MAX);
        request->items_max = dtkv_decoder_page (decoder, decoder->limits->list_items_max);
        return;
    }
    if (operation == PROTOCOL_GROUP_USAGE) {
        request->first_principal = dtkv_decoder_optional (decoder, UINT64_MAX);
        return;
    }
    request->id = msgpack_cursor_uint (cursor);
    if (protocol_reads_sessions (operation)) {
        dtkv_decoder_after (decoder, &request->after);
        request->bytes_max = decoder->limits->list_bytes_max;
        request->items_max = dtkv_decoder_page (decoder, decoder->limits->list_items_max);
    } else if (operation == PROTOCOL_SESSION_OPEN_AS) {
        s_decode_ttl (request, decoder, DTKV_TTL_MS_MAX);
        // Older versions skip a third element of a log entry, whatever it is. So one that is not a
        // boolean stays an unknown element, and is not an error.
        if (decoder->left > 0 && msgpack_cursor_kind (cursor) == MSGPACK_KIND_BOOL) {
            decoder->left--;
            request->is_shared = msgpack_cursor_bool (cursor);
        }
        // No entry ever gives out such an id, so nobody can take another client's session for its own.
        dtkv_require (cursor, request->id >= DTKV_SESSION_CLIENT_CHOSEN);
    }
}

uint32_t session_ops_level (uint16_t operation, const uint8_t *body, size_t bytes)
{
    (void) body, (void) bytes;
    const protocol_row_t *row = protocol_row (operation);
    const dtkv_internal_row_t *internal = dtkv_internal_row (operation);
    return row ? row->level : internal ? internal->level : 0;
}

raft_room_t session_ops_room (uint16_t operation, const uint8_t *body, size_t bytes)
{
    (void) body, (void) bytes;
    const protocol_row_t *row = protocol_row (operation);
    const unsigned space = row ? row->space : PROTOCOL_SPACE_ANY;
    return space == PROTOCOL_SPACE_NONE    ? RAFT_ROOM_REMOVALS
           : space == PROTOCOL_SPACE_SMALL ? RAFT_ROOM_SMALL
                                           : RAFT_ROOM_ANY;
}

// --- writes ----------------------------------------------------------------------------------------

int session_share_judge (session_share_t share, protocol_pool_t pool, int code, dt_buffer_t *why)
{
    if (share.used < share.limit) {
        return 0;
    }
    if (why) {
        dt_buffer_clear (why);
        protocol_ledger_refuse (why, pool, share.limit, false);
        why->bytes = strlen ((const char *) why->data);
    }
    return protocol_why_end (why, code);
}

session_share_t session_ops_share (const dtkv_sessions_t *sessions, const dtkv_principal_t *who,
                                   bool has_shares)
{
    const uint64_t size = sessions->limits->sessions_max;
    const uint64_t used = dtkv_session_owners_count (&sessions->owners, who->number);
    const uint64_t share = protocol_ledger_share (PROTOCOL_POOL_SESSIONS, size,
                                                  sessions->count - sessions->shared, used);
    return (session_share_t){used,
                             dtkv_least (size / SESSIONS_PART + 1, has_shares ? share : size + 1)};
}

int session_ops_judge (const dtkv_sessions_t *sessions, const dtkv_principal_t *who,
                       bool has_shares, dt_buffer_t *why)
{
    return session_share_judge (session_ops_share (sessions, who, has_shares),
                                PROTOCOL_POOL_SESSIONS, DTKV_TOO_MANY_SESSIONS, why);
}

int session_ops_open (dtkv_sessions_t *sessions, const dtkv_permit_t *permit,
                      const session_opening_t *opening)
{
    dt_assert (permit->who || !permit->access->in_force);
    const uint64_t principal = permit->access->in_force ? permit->who->number : DTKV_ACCESS_NOBODY;
    int code = 0;
    if (permit->access->in_force && principal != DTKV_ACCESS_LOCAL) {
        code = dtkv_permit_anything (permit);
        code = code ? code
                    : session_ops_judge (sessions, permit->who, opening->has_shares, permit->why);
    }
    code = code ? code
                : dtkv_sessions_open (sessions, opening->id, opening->index, opening->ttl_ms,
                                      opening->now_ms);
    if (code == 0 && principal != DTKV_ACCESS_NOBODY) {
        dtkv_sessions_give (sessions, sessions->last, principal);
    }
    return code;
}

int session_ops_answer (dtkv_sessions_t *sessions, const dt_entry_t *entry, dtkv_session_t *session,
                        dt_buffer_t *body)
{
    const msgpack_slice_t label =
        protocol_label_find ((msgpack_slice_t){entry->payload, entry->payload_bytes});
    dtkv_sessions_label (sessions, session, label.data, label.bytes);
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, session->id);
    msgpack_write_uint (body, session->ttl_ms);
    return DTKV_SUCCESS;
}

void session_ops_note_closing (const dtkv_sessions_t *sessions, const dt_entry_t *entry,
                               uint64_t id, uint64_t now_ms, dtkv_closing_t *closing)
{
    const dtkv_session_t *session = dtkv_sessions_find (sessions, id, now_ms);
    if (session) {
        *closing = (dtkv_closing_t){entry->index, id, session->principal};
    }
}

dtkv_session_t *session_ops_find_writer (const dtkv_sessions_t *sessions, const dt_entry_t *entry,
                                         uint64_t now_ms, const dtkv_principal_t *who)
{
    dtkv_session_t *session = dtkv_session_for (sessions, entry->session_id, now_ms, who);
    // Another session may have had a chosen id, and done this already. A guest has no client. No write
    // runs under a shared session, not even one of the local administrator.
    const bool is_unfit = session && dtkv_session_is_client_chosen (session) &&
                          (entry->session_seq || dtkv_session_is_guest (session) ||
                           dtkv_principal_is_shared (session->principal));
    return is_unfit ? NULL : session;
}

dtkv_outcome_t session_ops_repeat (const dtkv_kept_reply_t *kept, dt_buffer_t *body)
{
    if (kept->bytes == 0) {
        msgpack_write_nil (body);
    }
    dt_buffer_append (body, kept->body, kept->bytes);
    return (dtkv_outcome_t){(int) kept->code, kept->index, true};
}

uint64_t session_ops_revive (const dt_entry_t *entry, uint64_t index_offset, uint64_t *revivals)
{
    // Each revival that this replica has missed may have leapt too.
    const uint64_t revival = raft_term_revival (entry->term);
    const uint64_t leaps = revival > *revivals ? revival - *revivals : 1;
    *revivals += leaps;
    return dtkv_left (protocol_index_of_time (entry->wall_ms), entry->index + index_offset) +
           leaps * PROTOCOL_INDEX_LEAP;
}

// --- reads -----------------------------------------------------------------------------------------

static uint64_t s_count_keys (const session_view_t *view, const dtkv_session_t *session)
{
    return view->count_keys ? view->count_keys (view->context, session) : 0;
}

void session_ops_describe (const session_view_t *view, const dtkv_session_t *session, uint32_t more,
                           dt_buffer_t *reply)
{
    msgpack_write_array (reply, 4 + more);
    msgpack_write_uint (reply, session->id);
    msgpack_write_uint (reply, session->ttl_ms);
    msgpack_write_uint (reply,
                        dtkv_left (dtkv_session_end_ms (session, view->now_ms), view->now_ms));
    msgpack_write_uint (reply, s_count_keys (view, session));
}

// A session that keeps replies or belongs to a principal has two more elements: the size of the
// replies, and the name of the principal or nil. One with a label has those and the label.
static void s_write_listed (const session_view_t *view, const dtkv_session_t *session,
                            dt_buffer_t *reply)
{
    const bool has_more =
        session->bytes > 0 || session->principal > DTKV_ACCESS_LOCAL || session->label;
    session_ops_describe (view, session, session->label ? 3 : has_more ? 2 : 0, reply);
    if (!has_more) {
        return;
    }
    msgpack_write_uint (reply, session->bytes);
    const dtkv_principal_t *principal = session->principal > DTKV_ACCESS_LOCAL
                                            ? dtkv_access_numbered (view->own, session->principal)
                                            : NULL;
    if (principal) {
        msgpack_write_bin (reply, principal->name, principal->name_bytes);
    } else {
        msgpack_write_nil (reply);
    }
    if (session->label) {
        msgpack_write_bin (reply, session->label, (uint32_t) strlen (session->label));
    }
}

void session_ops_list (const session_view_t *view, const dtkv_session_request_t *request,
                       dt_buffer_t *reply)
{
    const dtkv_session_t *first = dtkv_sessions_behind (view->sessions, request->opened_after);
    const dtkv_session_t *session = first;
    uint32_t count = 0;
    uint64_t last = 0;
    for (; session && count < request->items_max; count++) {
        last = session->opened;
        session = dtkv_sessions_next (session);
    }
    msgpack_write_array (reply, 2);
    msgpack_write_array (reply, count);
    for (const dtkv_session_t *at = first; count > 0; count--) {
        s_write_listed (view, at, reply);
        at = dtkv_sessions_next (at);
    }
    if (session) {
        msgpack_write_uint (reply, last);
    } else {
        msgpack_write_nil (reply);
    }
}

const dtkv_principal_t *session_ops_confined (const dtkv_permit_t *permit)
{
    return !permit || dtkv_access_may (permit->access, permit->who, PROTOCOL_RIGHT_OPERATE, NULL, 0)
               ? NULL
               : permit->who;
}

// May it own a session?
static bool s_is_known (const dtkv_access_t *rules, uint64_t principal)
{
    const uint64_t holder = principal & ~DTKV_SESSION_SHARED;
    return holder == DTKV_ACCESS_NOBODY
               ? rules->has_anyone
               : principal == DTKV_SESSION_UNHELD || dtkv_access_numbered (rules, holder);
}

static bool s_knows_all_owners (const dtkv_access_t *rules, const dtkv_session_owners_t *owners)
{
    for (uint32_t i = 0; i < owners->count; i++) {
        if (!s_is_known (rules, owners->items[i].principal)) {
            return false;
        }
    }
    return true;
}

uint32_t session_ops_orphans (const session_view_t *view, const dtkv_access_t *heard,
                              uint64_t since, uint64_t *session_ids, uint32_t count_max)
{
    // The node's rules count only if they continue the group's own copy. Older ones would lack a
    // principal that was added since, and its sessions must not end.
    const dtkv_access_t *own = view->own;
    const bool continues = heard && own->source != 0 && heard->source == own->source &&
                           heard->source_index > own->source_index;
    const dtkv_access_t *rules = continues ? heard : own;
    if (!own->in_force || !rules->in_force || rules->is_partial ||
        s_knows_all_owners (rules, &view->sessions->owners)) {
        return 0;
    }
    uint32_t count = 0;
    for (const dtkv_session_t *session = dtkv_sessions_behind (view->sessions, 0);
         session && count < count_max; session = dtkv_sessions_next (session)) {
        // A session from before there were rules never belonged to the principal `anyone`. Only the
        // home group of a guest knows whether the original is such a session, and the guest ends with it.
        const bool had_owner = session->principal != DTKV_ACCESS_NOBODY ||
                               (session->opened > since && !dtkv_session_is_guest (session));
        if (had_owner && session->deadline_ms > view->now_ms &&
            !s_is_known (rules, session->principal) &&
            !(dtkv_principal_is_shared (session->principal) && s_count_keys (view, session) > 0)) {
            session_ids[count++] = session->id;
        }
    }
    return count;
}
