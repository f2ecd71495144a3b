#include "raft/session/session_state_private.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/session/dtkv_digest.h"
#include "raft/session/dtkv_session_shared.h"
#include "raft/session/session_usage.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_index.h"

session_state_t *session_state_new (const session_options_t *options)
{
    session_state_t *self = dt_zalloc (1, sizeof *self);
    self->options = *options;
    // The narrow permissions are about keys, so a rule is read only up to the first of them.
    self->options.limits.unknown_rights = PROTOCOL_RIGHTS_NARROW;
    self->limits = self->options.limits;
    session_state_tell_sessions_max (self, 0);
    dtkv_sessions_init (&self->sessions, &self->limits);
    session_rules_init (&self->rules, &self->options.limits);
    session_rules_publish (&self->rules, &self->access);
    self->why = dt_zalloc (1, sizeof *self->why);
    return self;
}

void session_state_destroy (session_state_t **self_p)
{
    session_state_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        dt_assert (!self->sessions.snapshot);
        dtkv_sessions_deinit (&self->sessions);
        session_rules_deinit (&self->rules);
        dtkv_access_deinit (&self->access);
        dt_buffer_deinit (self->why);
        free (self->why);
        free (self);
    }
}

void session_state_tell_sessions_max (session_state_t *self, uint32_t sessions_max)
{
    self->agreed.sessions_max = sessions_max;
    dtkv_agreed_limit (&self->agreed, &self->options.limits, self->options.node_sessions_max,
                       &self->limits);
}

void session_state_tell_level (session_state_t *self, uint32_t level)
{
    self->has_shares = level >= DT_LEVEL_CORRECTIONS;
    self->agreed.has_level_13 = level >= DT_LEVEL_SAFE_DEFAULTS;
    session_state_tell_sessions_max (self, self->agreed.sessions_max);
}

// --- requests --------------------------------------------------------------------------------------

static int s_decode (const dtkv_limits_t *limits, uint16_t operation, msgpack_slice_t body,
                     dtkv_session_request_t *request, bool *has_unknown)
{
    dtkv_decoder_t decoder = {.cursor = dtkv_cursor_of (body.data, body.bytes), .limits = limits};
    *request = (dtkv_session_request_t){0};
    const bool needs_none = operation == PROTOCOL_SESSION_LIST || operation == PROTOCOL_GROUP_USAGE;
    dtkv_decoder_open (&decoder, needs_none ? 0 : operation == PROTOCOL_SESSION_OPEN_AS ? 2 : 1);
    session_ops_decode (operation, request, &decoder);
    const int code = dtkv_decoder_close (&decoder);
    *has_unknown = decoder.unknown;
    return code;
}

int session_state_check (const dtkv_limits_t *limits, uint16_t operation, msgpack_slice_t body)
{
    dtkv_session_request_t request;
    bool has_unknown;
    const int code = s_decode (limits, operation, body, &request, &has_unknown);
    return code == 0 && has_unknown ? PROTOCOL_HAS_UNKNOWN : code;
}

static dtkv_permit_t s_permit (const session_state_t *self, const dtkv_access_t *access,
                               const dtkv_principal_t *who)
{
    return (dtkv_permit_t){.access = access, .limits = &self->limits, .who = who, .why = self->why};
}

// An application's state has no paths, so rules name its group.
static int s_permit_group (const session_state_t *self, dtkv_permit_t permit, uint32_t right)
{
    if (!permit.access->in_force) {
        return 0;
    }
    char name[32];
    const int bytes = snprintf (name, sizeof name, "group:%u", self->options.group_id);
    return dtkv_permit_path (&permit, right, (const uint8_t *) name, (size_t) bytes);
}

// --- writes ----------------------------------------------------------------------------------------

static int s_open (session_state_t *self, const dt_entry_t *entry, uint64_t id, uint64_t ttl_ms)
{
    const dtkv_permit_t permit = s_permit (self, &self->access, self->who);
    // A client without any permission must not learn which ids are taken.
    const int refusal = self->access.in_force ? dtkv_permit_anything (&permit) : 0;
    if (refusal) {
        return refusal;
    }
    dtkv_session_t *there = dtkv_sessions_find (&self->sessions, id, 0);
    if (there && there->deadline_ms > self->cluster_time_ms) {
        return DTKV_SESSION_EXISTS;
    }
    if (there) {
        dtkv_sessions_close (&self->sessions, there);
    }
    const session_opening_t opening = {id, entry->index, ttl_ms, self->cluster_time_ms,
                                       self->has_shares};
    return session_ops_open (&self->sessions, &permit, &opening);
}

static int s_apply_session (session_state_t *self, const dt_entry_t *entry, dt_buffer_t *body)
{
    dtkv_sessions_t *sessions = &self->sessions;
    const uint16_t operation = entry->operation;
    dtkv_session_request_t request;
    int code =
        s_decode (&self->limits, operation, (msgpack_slice_t){entry->payload, entry->payload_bytes},
                  &request, &(bool){false});
    if (code) {
        return dtkv_answer_nil (body, code);
    }
    if (operation == PROTOCOL_SESSION_OPEN || operation == PROTOCOL_SESSION_OPEN_AS) {
        const uint64_t id = operation == PROTOCOL_SESSION_OPEN ? entry->index : request.id;
        code = s_open (self, entry, id, request.ttl_ms);
        return code ? dtkv_answer_nil (body, code)
                    : session_ops_answer (sessions, entry, sessions->last, body);
    }
    if (operation == PROTOCOL_SESSION_CLOSE) {
        session_ops_note_closing (sessions, entry, request.id, self->cluster_time_ms,
                                  &self->closing);
    }
    dtkv_session_t *session =
        dtkv_session_for (sessions, request.id, self->cluster_time_ms, self->who);
    if (!session) {
        return dtkv_answer_nil (body, DTKV_SESSION_UNKNOWN);
    }
    if (operation == PROTOCOL_SESSION_CLOSE) {
        dtkv_sessions_close (sessions, session);
        return dtkv_answer_nil (body, DTKV_SUCCESS);
    }
    dtkv_sessions_touch (sessions, session, entry->index, self->cluster_time_ms);
    return session_ops_answer (sessions, entry, session, body);
}

static int s_write (session_state_t *self, const dt_entry_t *entry, dt_buffer_t *body)
{
    const int refusal =
        s_permit_group (self, s_permit (self, &self->access, self->who), PROTOCOL_RIGHT_WRITE);
    return refusal ? dtkv_answer_nil (body, refusal)
                   : self->options.command (self->options.argument, entry, body);
}

static dtkv_outcome_t s_write_once (session_state_t *self, const dt_entry_t *entry,
                                    dt_buffer_t *body)
{
    dtkv_sessions_t *sessions = &self->sessions;
    const uint64_t seq = entry->session_seq;
    dtkv_session_t *session =
        session_ops_find_writer (sessions, entry, self->cluster_time_ms, self->who);
    if (!session) {
        return (dtkv_outcome_t){.code = dtkv_answer_nil (body, DTKV_SESSION_UNKNOWN)};
    }
    dtkv_sessions_touch (sessions, session, entry->index, self->cluster_time_ms);
    dtkv_sessions_ack (sessions, session, entry->index, entry->session_ack);
    const dtkv_kept_reply_t *kept = NULL;
    const int refusal = seq ? dtkv_sessions_admit (sessions, session, seq, 0, &kept) : 0;
    if (refusal) {
        return (dtkv_outcome_t){.code = dtkv_answer_nil (body, refusal)};
    }
    if (kept && !dt_planted (DT_PLANTED_RETRY_HAPPENS_AGAIN)) {
        return session_ops_repeat (kept, body);
    }
    const size_t start = body->bytes;
    const int code = s_write (self, entry, body);
    if (seq && !kept) {
        dtkv_sessions_keep (sessions, session, seq, entry->index, code, body->data + start,
                            body->bytes - start);
    }
    return (dtkv_outcome_t){code, entry->index, false};
}

static void s_expire (session_state_t *self)
{
    for (int i = 0; i < DTKV_EXPIRE_MAX && session_state_due_ms (self) <= self->cluster_time_ms;
         i++) {
        dtkv_sessions_close (&self->sessions, dtkv_sessions_first (&self->sessions));
    }
}

static dtkv_outcome_t s_carry_out (session_state_t *self, const dt_entry_t *entry,
                                   dt_buffer_t *body)
{
    int code = DTKV_SUCCESS;
    if (entry->type != DT_ENTRY_COMMAND) {
        if (entry->type == DT_ENTRY_CLOCK) {
            s_expire (self);
        }
        msgpack_write_nil (body);
    } else if (entry->operation >= PROTOCOL_ROWS) {
        code = entry->operation == DTKV_RULES_COPY
                   ? session_rules_take (&self->rules, &self->access, &self->limits, entry)
                   : DTKV_CLIENT_REQ_ERROR;
        msgpack_write_nil (body);
    } else if (protocol_is_of_sessions (entry->operation)) {
        code = s_apply_session (self, entry, body);
    } else if (entry->session_id) {
        return s_write_once (self, entry, body);
    } else {
        code = s_write (self, entry, body);
    }
    return (dtkv_outcome_t){code, entry->index, false};
}

// Advance the index and the time. Returns the entry with the state's own index and principal.
static dt_entry_t s_begin (session_state_t *self, dt_entry_t entry, uint64_t key)
{
    dt_buffer_clear (self->why);
    if (entry.type == DT_ENTRY_CONFIG && entry.operation == PROTOCOL_GROUP_REVIVE) {
        self->index_offset += session_ops_revive (&entry, self->index_offset, &self->revivals);
        self->revived_index = entry.index + self->index_offset;
        self->rules.changes++; // Other nodes may hold lost rules, which these have to replace.
    }
    entry.index += self->index_offset;
    if (self->access.in_force || key == DTKV_ACCESS_LOCAL) {
        self->who = dtkv_access_who (&self->access, key);
        entry.principal = self->who->number;
    }
    dt_assert (entry.index > self->index);
    self->index = entry.index;
    self->cluster_time_ms = dtkv_most (self->cluster_time_ms, entry.cluster_time_ms);
    return entry;
}

dtkv_outcome_t session_state_apply (session_state_t *self, const dt_entry_t *sent,
                                    dt_buffer_t *body)
{
    const size_t start = body->bytes;
    const uint64_t key = sent->proven ? sent->principal : DTKV_ACCESS_NOBODY;
    const dt_entry_t entry = s_begin (self, *sent, key);
    const dtkv_outcome_t outcome = s_carry_out (self, &entry, body);
    const session_witness_t *witness = &self->options.witness;
    if (witness->applied) {
        witness->applied (witness, &(session_applied_t){
                                       .entry = &entry,
                                       .key = key,
                                       .index = self->index,
                                       .log_index = sent->index,
                                       .group_id = self->options.group_id,
                                       .outcome = &outcome,
                                       .reply = {body->data + start, body->bytes - start},
                                       .access = &self->access,
                                       .who = self->who,
                                       .closing = &self->closing,
                                       .limits = &self->limits,
                                   });
    }
    self->who = NULL;
    if (self->access.built_from != self->rules.changes) {
        session_rules_publish (&self->rules, &self->access);
    }
    return outcome;
}

// --- reads -----------------------------------------------------------------------------------------

static dtkv_permit_t s_permit_reader (const session_state_t *self, uint64_t who)
{
    const dtkv_access_t *access = self->newer ? self->newer : &self->access;
    dt_buffer_clear (self->why);
    return s_permit (self, access, dtkv_access_who (access, who));
}

int session_state_may_query (const session_state_t *self, uint64_t who)
{
    return s_permit_group (self, s_permit_reader (self, who), PROTOCOL_RIGHT_READ);
}

static session_view_t s_view (const session_state_t *self, uint64_t now_ms)
{
    return (session_view_t){.sessions = &self->sessions,
                            .own = &self->access,
                            .now_ms = dtkv_most (now_ms, self->cluster_time_ms)};
}

int session_state_read (const session_state_t *self, uint64_t who, uint16_t operation,
                        msgpack_slice_t body, uint64_t now_ms, dt_buffer_t *reply)
{
    dt_assert (protocol_reads_sessions (operation));
    const dtkv_permit_t permit = s_permit_reader (self, who);
    const bool is_judged = permit.access->in_force;
    dtkv_session_request_t request;
    int code = s_decode (&self->limits, operation, body, &request, &(bool){false});
    if (code == 0 && is_judged) {
        code = request.first_principal == DTKV_OWN_USAGE
                   ? dtkv_permit_anything (&permit)
                   : dtkv_permit_path (&permit, protocol_row (operation)->right, NULL, 0);
    }
    if (code) {
        return dtkv_answer_nil (reply, code);
    }
    if (operation == PROTOCOL_GROUP_USAGE) {
        session_usage_t usage = {&self->sessions, &self->access, is_judged ? &permit : NULL,
                                 .has_shares = self->has_shares};
        session_usage_write (&usage, request.first_principal, reply);
        return DTKV_SUCCESS;
    }
    const session_view_t view = s_view (self, now_ms);
    if (operation == PROTOCOL_SESSION_LIST) {
        session_ops_list (&view, &request, reply);
        return DTKV_SUCCESS;
    }
    const dtkv_session_t *session =
        dtkv_session_for (&self->sessions, request.id, view.now_ms,
                          session_ops_confined (is_judged ? &permit : NULL));
    if (!session) {
        return dtkv_answer_nil (reply, DTKV_SESSION_UNKNOWN);
    }
    msgpack_write_array (reply, operation == PROTOCOL_SESSION_GET ? 3 : 2);
    if (operation == PROTOCOL_SESSION_GET) {
        session_ops_describe (&view, session, 0, reply);
    }
    msgpack_write_array (reply, 0); // It owns no keys,
    msgpack_write_nil (reply);      // so no page follows.
    return DTKV_SUCCESS;
}

uint32_t session_state_orphans (const session_state_t *self, uint64_t *session_ids,
                                uint32_t count_max)
{
    const session_view_t view = s_view (self, 0);
    return session_ops_orphans (&view, self->newer, session_rules_since (&self->rules), session_ids,
                                count_max);
}

const dt_buffer_t *session_state_refusal (const session_state_t *self)
{
    return self->why;
}

uint64_t session_state_index (const session_state_t *self)
{
    return self->index;
}

uint64_t session_state_log_index (const session_state_t *self)
{
    return self->index - self->index_offset;
}

uint32_t session_state_count (const session_state_t *self)
{
    return self->sessions.count;
}

uint64_t session_state_due_ms (const session_state_t *self)
{
    const dtkv_session_t *first = dtkv_sessions_first (&self->sessions);
    return first ? first->deadline_ms : UINT64_MAX;
}

uint64_t session_state_digest (const session_state_t *self)
{
    dt_buffer_t offset = {0};
    session_stream_write_offset (self, &offset);
    const uint64_t others = self->rules.digest + dtkv_digest_agreed (&self->agreed) +
                            dt_hash_mix (self->revived_index) +
                            (offset.bytes > 0 ? dt_hash64 (offset.data, offset.bytes, 1) : 0);
    dt_buffer_deinit (&offset);
    // What sessions owe is not a part of the state, so asking does not change it.
    return dtkv_digest_state (others, dtkv_sessions_digest ((dtkv_sessions_t *) &self->sessions),
                              self->index, self->cluster_time_ms);
}

dtkv_rules_state_t session_state_rules (session_state_t *self)
{
    return (dtkv_rules_state_t){&self->access, &self->newer, &self->options.limits,
                                session_state_log_index (self),
                                self->revivals * PROTOCOL_INDEX_LEAP};
}
