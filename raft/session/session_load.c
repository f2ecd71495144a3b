#include "raft/session/session_load.h"

#include "base/dt_assert.h"
#include "raft/session/access_permit.h"
#include "raft/session/dtkv_result.h"

static int64_t s_take_session (session_load_t *self, const uint8_t *data, size_t bytes)
{
    dtkv_session_record_t record;
    if (bytes < DTKV_SESSION_BYTES) {
        return 0;
    }
    dtkv_record_read_session (data, &record);
    const dtkv_sessions_t *sessions = self->sessions;
    const uint64_t ttl_ms_max = record.client_chosen ? DTKV_TTL_MS_MAX : DTKV_SESSION_TTL_MS_MAX;
    bool sound = record.sound && record.ack > 0 &&
                 record.client_chosen == (record.id >= DTKV_SESSION_CLIENT_CHOSEN) &&
                 (!record.client_chosen || record.replies == 0) &&
                 record.ttl_ms >= DTKV_SESSION_TTL_MS_MIN && record.ttl_ms <= ttl_ms_max &&
                 record.replies <= DTKV_SESSION_REPLIES_CEILING;
    if (!sound || (record.owned && !self->header->guarded)) {
        return DT_ERR_CORRUPT;
    }
    size_t whole = DTKV_SESSION_BYTES + (record.owned ? DTKV_OWNER_BYTES : 0) +
                   (record.client_chosen ? DTKV_OPENED_BYTES : 0);
    uint64_t principal = 0;
    const size_t identity_bytes = record.identified ? DTKV_IDENTITY_BYTES : 0;
    dtkv_identity_t identity;
    if (bytes < whole + identity_bytes) {
        return 0;
    }
    if (record.identified && !dtkv_record_read_identity (data + whole, &identity)) {
        return DT_ERR_CORRUPT;
    }
    if (record.owned) {
        principal = dtkv_record_read_word (data + DTKV_SESSION_BYTES);
        if (principal == 0) {
            return DT_ERR_CORRUPT; // nobody is written as nothing
        }
    }
    const uint64_t opened =
        record.client_chosen ? dtkv_record_read_word (data + whole - DTKV_OPENED_BYTES) : record.id;
    if (opened == 0 || opened > self->header->applied_index ||
        (sessions->last && sessions->last->opened >= opened) ||
        dtkv_sessions_find (sessions, record.id, 0)) {
        return DT_ERR_CORRUPT;
    }
    self->session = dtkv_sessions_add (self->sessions, record.id, opened, record.ttl_ms,
                                       record.deadline_ms, record.ack);
    dtkv_sessions_give (self->sessions, self->session, principal);
    if (record.identified) {
        dtkv_sessions_identify (self->sessions, self->session, &identity);
    }
    self->replies_left = record.replies;
    self->seq = record.ack - 1;
    self->count++;
    return (int64_t) (whole + identity_bytes);
}

static int64_t s_take_reply (session_load_t *self, const uint8_t *data, size_t bytes)
{
    dt_assert (self->session);
    dtkv_kept_reply_t reply;
    if (bytes < DTKV_REPLY_BYTES) {
        return 0;
    }
    dtkv_record_read_reply (data, &reply);
    bool sound = reply.seq > self->seq &&
                 reply.seq - self->session->ack < DTKV_SESSION_REPLIES_CEILING &&
                 reply.index <= self->header->applied_index &&
                 (reply.code < DTKV_RESULT_COUNT || reply.code == DTKV_DENIED ||
                  (reply.code == DTKV_OUTCOME_UNKNOWN && dtkv_header_is_one_tree (self->header))) &&
                 reply.bytes <= DTKV_REPLY_BODY_CEILING;
    if (!sound) {
        return DT_ERR_CORRUPT;
    }
    size_t whole = DTKV_REPLY_BYTES + (size_t) reply.bytes;
    if (bytes < whole) {
        return 0;
    }
    const uint8_t *body = data + DTKV_REPLY_BYTES;
    if (reply.bytes == 1 && body[0] == 0xc0) {
        return DT_ERR_CORRUPT; // nil is written as nothing
    }
    dtkv_sessions_keep (self->sessions, self->session, reply.seq, reply.index, (int) reply.code,
                        body, reply.bytes);
    self->seq = reply.seq;
    self->replies_left--;
    if (self->is_checking && self->replies_left == 0) {
        dtkv_sessions_drop_replies (self->sessions, self->session);
    }
    return (int64_t) whole;
}

int64_t session_load_take (session_load_t *self, const uint8_t *data, size_t bytes)
{
    return (self->replies_left > 0 ? s_take_reply : s_take_session) (self, data, bytes);
}
