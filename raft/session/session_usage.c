#include "raft/session/session_usage.h"

#include "base/dt_assert.h"
#include "transport/protocol/protocol_ledger.h"

enum { PAGE_PRINCIPALS = 1000 };

void session_usage_add (session_usage_t *self, const dtkv_principal_t *who, protocol_pool_t pool,
                        session_share_t share)
{
    const uint64_t own =
        who && who->limits && pool < PROTOCOL_POOLS_LIMITED ? who->limits->values[pool] : 0;
    const bool is_own = own > 0 && own <= share.limit;
    if (share.used > 0) {
        const msgpack_slice_t name = {who ? who->name : NULL, who ? who->name_bytes : 0};
        protocol_usage_write (
            &self->rows,
            &(protocol_usage_t){name, share.used, is_own ? own : share.limit, pool, is_own});
        self->count++;
    }
}

static void s_add_all (session_usage_t *self)
{
    const dtkv_sessions_t *sessions = self->sessions;
    session_usage_add (self, NULL, PROTOCOL_POOL_KEPT_BYTES,
                       (session_share_t){sessions->bytes, sessions->limits->session_all_bytes_max});
    if (self->add_between) {
        self->add_between (self);
    }
    session_usage_add (
        self, NULL, PROTOCOL_POOL_SESSIONS,
        (session_share_t){sessions->count - sessions->shared, sessions->limits->sessions_max});
    if (self->add_last) {
        self->add_last (self, NULL);
    }
}

static void s_add_principal (session_usage_t *self, const dtkv_principal_t *who)
{
    const dtkv_sessions_t *sessions = self->sessions;
    const session_share_t share = session_ops_share (sessions, who, self->has_shares);
    session_usage_add (self, who, PROTOCOL_POOL_SESSIONS, share);
    if (share.used > 0) {
        const uint64_t size = sessions->limits->session_all_bytes_max;
        const uint64_t kept = dtkv_session_owners_at (&sessions->owners, who->number)->bytes;
        const uint64_t limit = protocol_ledger_share (PROTOCOL_POOL_KEPT_BYTES, size - size / 4,
                                                      sessions->bytes, kept);
        session_usage_add (self, who, PROTOCOL_POOL_KEPT_BYTES, (session_share_t){kept, limit});
    }
    if (self->add_last) {
        self->add_last (self, who);
    }
}

void session_usage_write (session_usage_t *self, uint64_t first, dt_buffer_t *reply)
{
    dt_assert (self->count == 0);
    if (first == 0) {
        s_add_all (self);
    }
    const dtkv_principal_t *who = first == DTKV_OWN_USAGE && self->permit
                                      ? dtkv_access_numbered (self->own, self->permit->who->number)
                                      : NULL;
    if (who) {
        s_add_principal (self, who);
    }
    uint64_t at = first;
    for (size_t count = 0; (who = dtkv_access_next (self->own, &at)) && count++ < PAGE_PRINCIPALS &&
                           self->rows.bytes <= self->sessions->limits->list_bytes_max;
         at++) {
        s_add_principal (self, who);
    }
    msgpack_write_array (reply, 2);
    msgpack_write_array (reply, self->count);
    dt_buffer_append (reply, self->rows.data, self->rows.bytes);
    if (who) {
        msgpack_write_uint (reply, at);
    } else {
        msgpack_write_nil (reply);
    }
    dt_buffer_deinit (&self->rows);
}
