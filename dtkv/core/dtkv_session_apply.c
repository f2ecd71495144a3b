// What entries do with sessions: open, use, keep alive, close.
//
// This adds to session_ops.h what only a tree has: keys that end with a session, guests, shared and void
// sessions, and shares of kept replies.

#include "base/dt_planted.h"
#include "dtkv/core/dtkv_store_closing.h"
#include "dtkv/core/dtkv_store_read.h"
#include "dtkv/core/dtkv_store_sessions.h"
#include "dtkv/core/dtkv_void.h"
#include "dtkv/core/modules/cross/dtkv_claims.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_expire.h"
#include "dtkv/core/ops/dtkv_share.h"
#include "raft/session/dtkv_session_shared.h"
#include "transport/protocol/msgpack_writer.h"

// Only the node that a client has asked knows its id. If that is the leader, it needs the id in a move.
static void s_note_sender (dtkv_store_t *self, dtkv_session_t *session)
{
    if (self->sender != 0) {
        session->sender = self->sender;
        if (__builtin_expect (self->tree.migration->is_used, 0)) {
            dtkv_guests_note_use (self->tree.migration->mover, session);
        }
    }
}

static int s_open (dtkv_store_t *self, uint64_t id, uint64_t index, uint64_t ttl_ms)
{
    const dtkv_permit_t permit = dtkv_store_permit (self, &self->access, self->who);
    const session_opening_t opening = {id, index, ttl_ms, self->cluster_time_ms,
                                       self->tree.has_shares};
    const int code = session_ops_open (&self->sessions, &permit, &opening);
    if (!code) {
        s_note_sender (self, self->sessions.last);
    }
    return code;
}

static int s_open_shared (dtkv_store_t *self, uint64_t id, uint64_t index, uint64_t ttl_ms)
{
    dtkv_sessions_t *sessions = &self->sessions;
    const int code = dtkv_share_judge_lease (&self->tree, sessions, self->who, self->why);
    if (code) {
        return code;
    }
    dtkv_session_t *session =
        dtkv_sessions_open_shared (sessions, id, index, ttl_ms, self->cluster_time_ms);
    if (self->tree.has_shares) {
        dtkv_sessions_give (sessions, session, DTKV_SESSION_SHARED | self->who->number);
    }
    return DTKV_SUCCESS;
}

// A shared session passes to whoever renews it, if that principal could open one.
static void s_pass_on (dtkv_store_t *self, dtkv_session_t *session)
{
    if (dtkv_principal_is_shared (session->principal) && self->tree.has_shares &&
        self->access.in_force && session->principal != (DTKV_SESSION_SHARED | self->who->number) &&
        dtkv_share_judge_lease (&self->tree, &self->sessions, self->who, NULL) == 0) {
        dtkv_sessions_give (&self->sessions, session, DTKV_SESSION_SHARED | self->who->number);
    }
}

static int s_open_as (dtkv_store_t *self, const dt_entry_t *entry, const dtkv_request_t *request)
{
    // Who may do nothing neither learns which ids are taken nor ends anything.
    int refusal = self->access.in_force ? dtkv_store_permit_anything (self) : 0;
    if (refusal) {
        return refusal;
    }
    dtkv_session_t *there = dtkv_sessions_find (&self->sessions, request->session.id, 0);
    if (there && there->deadline_ms > self->cluster_time_ms) {
        return DTKV_SESSION_EXISTS;
    }
    if (there && (dtkv_migration_is_frozen (self->tree.migration) ||
                  dtkv_claims_keep_session (&self->tree, there->id))) {
        return DTKV_BUSY;
    }
    if (there) { // its time has come, but not its turn
        const dtkv_change_t change = {entry->index, entry->wall_ms, entry->principal};
        dtkv_end_session (&self->tree, &self->sessions, there, &change, self->cluster_time_ms,
                          dtkv_store_types (self));
    }
    // Shared sessions came with the same feature level as the shares of replies.
    if (request->session.is_shared && self->access.in_force && self->agreed.reply_shares) {
        return s_open_shared (self, request->session.id, entry->index, request->session.ttl_ms);
    }
    return s_open (self, request->session.id, entry->index, request->session.ttl_ms);
}

void dtkv_store_end_session (dtkv_store_t *self, const dt_entry_t *entry, dtkv_session_t *session)
{
    if ((dtkv_migration_is_frozen (self->tree.migration) &&
         dtkv_temporaries_owned (&self->tree.temporaries, session->id) > 0) ||
        dtkv_claims_keep_session (&self->tree, session->id)) {
        // A client that is leaving does not try again. Its keys go when the freeze or the hold is over.
        dtkv_sessions_set_deadline (&self->sessions, session, self->cluster_time_ms);
        if (self->agreed.has_level_11) { // Its jobs would outlive that expiry.
            const dtkv_ending_t ending = {session, false, entry->wall_ms, self->cluster_time_ms};
            (void) DTKV_SUM (DTKV_ENTRY_ORDER, end_session, &self->tree, &ending);
        }
        return;
    }
    const dtkv_change_t change = {entry->index, entry->wall_ms, entry->principal};
    dtkv_end_session (&self->tree, &self->sessions, session, &change, self->cluster_time_ms,
                      dtkv_store_types (self));
}

static int s_close (dtkv_store_t *self, const dt_entry_t *entry, dtkv_session_t *session)
{
    int refusal = dtkv_store_permit_closing (self, session);
    if (refusal) {
        return refusal;
    }
    if (dtkv_guest_is_needed (self->tree.migration->mover, session)) {
        return dtkv_refuse (self->why, DTKV_BUSY,
                            "the session owns keys that are being moved; try again");
    }
    const uint64_t id = session->id;
    const bool may_have_guests = dtkv_store_needs_survey (self, id);
    dtkv_store_end_session (self, entry, session);
    // The survey also waits for keys whose removal is delayed.
    if (may_have_guests ||
        (self->agreed.has_level_11 && dtkv_sessions_find (&self->sessions, id, 0))) {
        self->obstacle = RAFT_OBSTACLE_SESSION;
    }
    return DTKV_SUCCESS;
}

// They are carried out under no session, whatever the entry says.
int dtkv_store_apply_session (dtkv_store_t *self, const dt_entry_t *entry, dt_buffer_t *body)
{
    dtkv_request_t request;
    int code = dtkv_request_decode (&request, entry->operation, entry->payload,
                                    entry->payload_bytes, &self->limits);
    if (!code && entry->operation == PROTOCOL_SESSION_OPEN) {
        code = s_open (self, entry->index, entry->index, request.session.ttl_ms);
        return code ? dtkv_answer_nil (body, code)
                    : session_ops_answer (&self->sessions, entry, self->sessions.last, body);
    }
    if (!code && entry->operation == PROTOCOL_SESSION_OPEN_AS) {
        code = s_open_as (self, entry, &request);
        return code ? dtkv_answer_nil (body, code)
                    : session_ops_answer (&self->sessions, entry, self->sessions.last, body);
    }
    if (!code && entry->operation == PROTOCOL_SESSION_CLOSE) {
        session_ops_note_closing (&self->sessions, entry, request.session.id, self->cluster_time_ms,
                                  &self->closing);
    }
    dtkv_session_t *session = code
                                  ? NULL
                                  : dtkv_session_or_shared_for (&self->sessions, request.session.id,
                                                                self->cluster_time_ms, self->who);
    if (!session) {
        return dtkv_answer_nil (body, code ? code : DTKV_SESSION_UNKNOWN);
    }
    if (entry->operation == PROTOCOL_SESSION_CLOSE) {
        return dtkv_answer_nil (body, s_close (self, entry, session));
    }
    if (dtkv_session_is_guest (session)) {
        return dtkv_answer_nil (body, DTKV_SESSION_UNKNOWN); // It is renewed in its home group.
    }
    if (dtkv_void_refuses (self, session)) {
        return dtkv_answer_nil (body, DTKV_SESSION_UNKNOWN);
    }
    s_note_sender (self, session);
    dtkv_sessions_touch (&self->sessions, session, entry->index, self->cluster_time_ms);
    s_pass_on (self, session);
    return session_ops_answer (&self->sessions, entry, session, body);
}

static size_t s_value_bytes (const void *tree, const uint8_t *path, size_t bytes)
{
    const dtkv_node_t *node = dtkv_tree_find (tree, path, bytes);
    return node && !dtkv_node_is_directory (node) ? node->value_bytes : 0;
}

// A client cannot acknowledge later replies before it has the one for its oldest write. If that write
// had to wait for them to go, it would wait for ever. So they do not count against it. Nor do they
// count against a renewal or release, whose reply has a few bytes.
static inline uint64_t s_ignored_bytes (const dtkv_store_t *self, const dt_entry_t *entry,
                                        const dtkv_session_t *session)
{
    const bool is_exempt =
        entry->session_seq == session->ack ||
        (self->agreed.has_level_11 && protocol_rows[entry->operation % PROTOCOL_ROWS].is_upkeep);
    return is_exempt && self->agreed.reply_shares ? session->bytes : 0;
}

// The limit is read from the group's own copy of the rules, so all replicas decide alike.
static bool s_is_at_own_limit (const dtkv_store_t *self, const dtkv_session_t *session,
                               uint64_t ignored)
{
    if (!self->access.limits_kept_bytes || !self->who || !self->who->limits) {
        return false;
    }
    const uint64_t limit = self->who->limits->values[PROTOCOL_POOL_KEPT_BYTES];
    return limit > 0 && dtkv_sessions_kept_by_owner (&self->sessions, session) - ignored >= limit;
}

// Whether a write that was not applied before fits into the shares of kept replies.
static __attribute__ ((noinline)) bool
s_fits_share (const dtkv_store_t *self, const dt_entry_t *entry, const dtkv_session_t *session)
{
    const bool has_rules = self->access.in_force;
    const uint64_t ignored = s_ignored_bytes (self, entry, session);
    if (!self->agreed.reply_shares ||
        (dtkv_sessions_has_share (&self->sessions, session, has_rules, ignored) &&
         !s_is_at_own_limit (self, session, ignored))) {
        return true;
    }
    if (session->bytes - ignored >= dtkv_limits_small_reply_bytes (&self->limits)) {
        return false;
    }
    // Permissions have not been checked yet, so under rules the answer must not depend on any value.
    return dtkv_reply_is_small (entry->operation,
                                (msgpack_slice_t){entry->payload, entry->payload_bytes},
                                &self->limits, has_rules ? NULL : s_value_bytes, &self->tree);
}

static int s_refuse_share (const dtkv_store_t *self, const dtkv_session_t *session)
{
    if (s_is_at_own_limit (self, session, 0)) {
        dtkv_store_set_why (self, "this principal's sessions have reached its limit `kept-bytes`; "
                                  "acknowledge replies or close sessions (see dtctl usage)");
        return DTKV_SESSION_WINDOW_FULL;
    }
    dtkv_store_set_why (self, self->access.in_force
                                  ? "this principal's sessions have used up its share of the space "
                                    "for unacknowledged replies; acknowledge replies or close "
                                    "sessions (dtctl session ls -o table)"
                                  : "unacknowledged replies leave space only for small replies in "
                                    "this group; acknowledge replies or close sessions (dtctl "
                                    "session ls -o table)");
    return DTKV_SESSION_WINDOW_FULL;
}

// A seq that is too low or too high uses the session all the same: its client lives.
static int s_admit (dtkv_store_t *self, const dt_entry_t *entry, dtkv_session_t *session,
                    const dtkv_kept_reply_t **kept)
{
    if (dtkv_void_refuses (self, session)) {
        return DTKV_SESSION_UNKNOWN;
    }
    s_note_sender (self, session);
    dtkv_sessions_touch (&self->sessions, session, entry->index, self->cluster_time_ms);
    dtkv_sessions_ack (&self->sessions, session, entry->index, entry->session_ack);
    if (!entry->session_seq) {
        return 0;
    }
    int code = dtkv_sessions_admit (&self->sessions, session, entry->session_seq,
                                    s_ignored_bytes (self, entry, session), kept);
    const bool may_be_over =
        dtkv_sessions_are_crowded (&self->sessions) || self->access.limits_kept_bytes;
    if (__builtin_expect (may_be_over, 0) && !code && !*kept &&
        !s_fits_share (self, entry, session)) {
        return s_refuse_share (self, session);
    }
    return code;
}

void dtkv_store_write_once (dtkv_store_t *self, const dt_entry_t *entry, dt_buffer_t *body,
                            dtkv_outcome_t *outcome)
{
    const dtkv_kept_reply_t *kept = NULL;
    dtkv_session_t *session =
        session_ops_find_writer (&self->sessions, entry, self->cluster_time_ms, self->who);
    int code = session ? s_admit (self, entry, session, &kept) : DTKV_SESSION_UNKNOWN;
    if (dt_planted (DT_PLANTED_SUBTREE_RETRY_REDIRECTED) && kept &&
        kept->index < self->tree.migration->switch_index) {
        outcome->code = dtkv_store_write (self, entry, body);
        return;
    }
    if (code) {
        *outcome = (dtkv_outcome_t){.code = dtkv_answer_nil (body, code)};
        return;
    }
    if (kept && !dt_planted (DT_PLANTED_RETRY_HAPPENS_AGAIN)) {
        *outcome = session_ops_repeat (kept, body);
        return;
    }
    size_t start = body->bytes;
    outcome->code = dtkv_store_write (self, entry, body);
    // A refusal because of a move or an obstacle has changed nothing, and the write is repeated.
    const bool is_final = (outcome->code < DTKV_BUSY && self->obstacle == RAFT_OBSTACLE_NONE) ||
                          outcome->code == DTKV_DENIED || outcome->code == DTKV_OUTCOME_UNKNOWN;
    if (entry->session_seq && !kept && is_final) {
        dtkv_sessions_keep (&self->sessions, session, entry->session_seq, entry->index,
                            outcome->code, body->data + start, body->bytes - start);
    }
}

static void s_decode_open (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    session_ops_decode (PROTOCOL_SESSION_OPEN, &request->session, decoder);
}

static void s_decode_open_as (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    session_ops_decode (PROTOCOL_SESSION_OPEN_AS, &request->session, decoder);
}

static void s_decode_session (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    session_ops_decode (PROTOCOL_SESSION_CLOSE, &request->session, decoder);
}

DTKV_DEFINE (session_open, 1, s_decode_open);
DTKV_DEFINE (session_open_as, 2, s_decode_open_as);
DTKV_DEFINE (session_close, 1, s_decode_session, .traits = DTKV_OPEN_ENDED);
DTKV_DEFINE (session_keepalive, 1, s_decode_session);
