#include "tests/dtkv/kv_model_internal.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "dtkv/core/ops/dtkv_reply_size.h"
#include "raft/session/dtkv_path.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

// The principal of a shared session, which belongs to nobody.
#define S_SHARED UINT64_MAX

void kv_model_session_free (kv_model_session_t *session)
{
    for (size_t i = 0; i < session->count; i++) {
        dt_buffer_deinit (&session->replies[i].body);
    }
    free (session->replies);
}

static void s_session_drop (kv_model_t *self, size_t i)
{
    kv_model_session_free (&self->sessions[i]);
    self->session_count--;
    memmove (self->sessions + i, self->sessions + i + 1,
             (self->session_count - i) * sizeof self->sessions[0]);
}

size_t kv_model_session_end (kv_model_t *self, size_t i)
{
    uint64_t owner = self->sessions[i].id;
    size_t before = self->count;
    for (size_t k = 0; k < self->count;) {
        if (self->nodes[k].owner == owner) {
            kv_model_end_node (self, k);
            k = 0;
        } else {
            k++;
        }
    }
    s_session_drop (self, i);
    return before - self->count;
}

static kv_model_session_t *s_any_session (const kv_model_t *self, uint64_t id)
{
    for (size_t i = 0; i < self->session_count; i++) {
        if (self->sessions[i].id == id && self->sessions[i].deadline_ms > self->time_ms) {
            return &self->sessions[i];
        }
    }
    return NULL;
}

// Of who asks.
static kv_model_session_t *s_session (const kv_model_t *self, uint64_t id)
{
    kv_model_session_t *session = s_any_session (self, id);
    bool judged = self->guard && self->guard->who;
    return session && judged && session->principal != self->guard->number ? NULL : session;
}

// A session of the caller, or a shared one if the caller has some permission.
static kv_model_session_t *s_own_or_shared (const kv_model_t *self, uint64_t id)
{
    kv_model_session_t *session = s_any_session (self, id);
    if (session && session->principal == S_SHARED && self->guard && self->guard->who) {
        return access_model_may_anything (self->guard->rules, self->guard->who) ? session : NULL;
    }
    return s_session (self, id);
}

bool kv_model_session_lives (const kv_model_t *self, uint64_t id)
{
    return s_own_or_shared (self, id);
}

// Whether a node of a session is open to the caller. Only a shared session has nodes of others.
static bool s_may_use (const kv_model_t *self, const kv_model_session_t *session,
                       const kv_model_node_t *node, const char *verb)
{
    if (session->principal != S_SHARED || !self->guard || !self->guard->who) {
        return true;
    }
    char *path = dt_zalloc (node->path_bytes + 1, 1);
    memcpy (path, node->path, node->path_bytes);
    const bool may = access_model_may (self->guard->rules, self->guard->who, verb, path);
    free (path);
    return may;
}

static bool s_may_close (const kv_model_t *self, const kv_model_session_t *session)
{
    for (size_t i = 0; i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        if (node->owner == session->id && !s_may_use (self, session, node, "write")) {
            return false;
        }
    }
    return true;
}

// Whether the entry, which opens a session, opens a shared one.
static bool s_opens_shared (const kv_model_t *self)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, self->entry->payload, self->entry->payload_bytes);
    if (self->entry->operation != PROTOCOL_SESSION_OPEN_AS || !self->guard ||
        !self->agreed.reply_shares || msgpack_cursor_array (&cursor) < 3) {
        return false;
    }
    msgpack_cursor_skip (&cursor, 0);
    msgpack_cursor_skip (&cursor, 0);
    return msgpack_cursor_kind (&cursor) == MSGPACK_KIND_BOOL && msgpack_cursor_bool (&cursor);
}

static uint64_t s_session_bytes (const kv_model_session_t *session)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < session->count; i++) {
        bytes += 32 + session->replies[i].body.bytes;
    }
    return bytes;
}

static int s_session_open (kv_model_t *self, uint64_t id, uint64_t ttl_ms, uint64_t ttl_ms_max,
                           dt_buffer_t *body)
{
    if (ttl_ms < DTKV_SESSION_TTL_MS_MIN || ttl_ms > ttl_ms_max) {
        return kv_model_nil (body, DTKV_INVALID_TTL);
    }
    const bool judged = self->guard && self->guard->who;
    if (judged && !access_model_may_anything (self->guard->rules, self->guard->who)) {
        return kv_model_nil (body, DTKV_DENIED);
    }
    for (size_t i = 0; i < self->session_count; i++) {
        if (self->sessions[i].id == id && self->sessions[i].deadline_ms > self->time_ms) {
            return kv_model_nil (body, DTKV_SESSION_EXISTS);
        }
        if (self->sessions[i].id == id) {
            kv_model_session_end (self, i);
        }
    }
    const bool is_shared = s_opens_shared (self);
    if (judged && !is_shared) {
        size_t own = 0;
        for (size_t i = 0; i < self->session_count; i++) {
            own += self->sessions[i].principal == self->entry->principal;
        }
        if (own > self->limits.sessions_max / 10) {
            return kv_model_nil (body, DTKV_TOO_MANY_SESSIONS);
        }
    }
    size_t alike = 0;
    for (size_t i = 0; i < self->session_count; i++) {
        alike += (self->sessions[i].principal == S_SHARED) == is_shared;
    }
    if (alike >= self->limits.sessions_max) {
        return kv_model_nil (body, DTKV_TOO_MANY_SESSIONS);
    }
    self->sessions =
        dt_realloc (self->sessions, (self->session_count + 1) * sizeof self->sessions[0]);
    self->sessions[self->session_count++] = (kv_model_session_t){
        .id = id,
        .opened = self->entry->index,
        .ttl_ms = ttl_ms,
        .deadline_ms = self->time_ms + ttl_ms,
        .ack = 1,
        .principal = is_shared     ? S_SHARED
                     : self->guard ? self->entry->principal
                                   : 0,
    };
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, id);
    msgpack_write_uint (body, ttl_ms);
    return DTKV_SUCCESS;
}

int kv_model_session_operation (kv_model_t *self, const dt_entry_t *entry, dt_buffer_t *body)
{
    kv_object_t object;
    kv_model_request_t request = {0};
    int code = DTKV_CLIENT_REQ_ERROR;
    if (kv_object_parse (&object, entry->payload, entry->payload_bytes,
                         MSGPACK_REQUEST_DEPTH_MAX - 1)) {
        code = kv_model_decode (self, entry->operation, &object, &request);
    }
    kv_object_free (&object);
    if (code) {
        return kv_model_nil (body, code);
    }
    if (entry->operation == PROTOCOL_SESSION_OPEN) {
        return s_session_open (self, entry->index, request.number, DTKV_SESSION_TTL_MS_MAX, body);
    }
    if (entry->operation == PROTOCOL_SESSION_OPEN_AS) {
        return s_session_open (self, request.number, request.lease_ms, DTKV_TTL_MS_MAX, body);
    }
    kv_model_session_t *session = s_own_or_shared (self, request.number);
    if (!session) {
        return kv_model_nil (body, DTKV_SESSION_UNKNOWN);
    }
    if (entry->operation == PROTOCOL_SESSION_CLOSE) {
        if (!s_may_close (self, session)) {
            return kv_model_nil (body, DTKV_DENIED);
        }
        kv_model_session_end (self, (size_t) (session - self->sessions));
        return kv_model_nil (body, DTKV_SUCCESS);
    }
    session->deadline_ms = self->time_ms + session->ttl_ms;
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, session->id);
    msgpack_write_uint (body, session->ttl_ms);
    return DTKV_SUCCESS;
}

static void s_session_forget (kv_model_session_t *session)
{
    size_t kept = 0;
    for (size_t i = 0; i < session->count; i++) {
        if (session->replies[i].seq < session->ack) {
            dt_buffer_deinit (&session->replies[i].body);
        } else {
            session->replies[kept++] = session->replies[i];
        }
    }
    session->count = kept;
}

// With shares, the oldest write of a session is judged as if the session kept nothing.
static bool s_is_oldest (const kv_model_t *self, const kv_model_session_t *session, uint64_t seq)
{
    return self->agreed.reply_shares && seq == session->ack;
}

static bool s_window_full (const kv_model_t *self, const kv_model_session_t *session, uint64_t seq)
{
    uint64_t all = 0;
    for (size_t i = 0; i < self->session_count; i++) {
        all += s_session_bytes (&self->sessions[i]);
    }
    return (s_session_bytes (session) >= self->limits.session_bytes_max &&
            !s_is_oldest (self, session, seq)) ||
           all >= self->limits.session_all_bytes_max;
}

static size_t s_value_bytes (const void *model, const uint8_t *path, size_t bytes)
{
    const kv_model_node_t *node = kv_model_find (model, path, bytes);
    return node && !node->directory ? node->value_bytes : 0;
}

static bool s_has_share (const kv_model_t *self, const kv_model_session_t *session, uint64_t seq)
{
    const uint64_t shared =
        self->limits.session_all_bytes_max - self->limits.session_all_bytes_max / 4;
    uint64_t all = 0;
    uint64_t own = 0;
    for (size_t i = 0; i < self->session_count; i++) {
        if (&self->sessions[i] == session && s_is_oldest (self, session, seq)) {
            continue;
        }
        all += s_session_bytes (&self->sessions[i]);
        if (self->guard && self->sessions[i].principal == session->principal) {
            own += s_session_bytes (&self->sessions[i]);
        }
    }
    return !self->agreed.reply_shares || (all < shared && own < shared - all);
}

int kv_model_session_write (kv_model_t *self, const dt_entry_t *entry, dt_buffer_t *body,
                            uint64_t *index)
{
    uint64_t seq = entry->session_seq;
    kv_model_session_t *session = s_session (self, entry->session_id);
    *index = 0;
    if (!session || session->principal == S_SHARED || (seq && session->id != session->opened)) {
        return kv_model_nil (body, DTKV_SESSION_UNKNOWN);
    }
    session->deadline_ms = self->time_ms + session->ttl_ms;
    session->ack = entry->session_ack > session->ack ? entry->session_ack : session->ack;
    s_session_forget (session);
    if (seq == 0) {
        *index = entry->index;
        return kv_model_write_body (self, entry, body);
    }
    if (seq < session->ack) {
        return kv_model_nil (body, DTKV_SESSION_SEQ_STALE);
    }
    if (seq - session->ack >= self->limits.session_replies_max) {
        return kv_model_nil (body, DTKV_SESSION_WINDOW_FULL);
    }
    for (size_t i = 0; i < session->count; i++) {
        const kv_model_reply_t *reply = &session->replies[i];
        if (reply->seq == seq) {
            *index = reply->index;
            if (reply->body.bytes) {
                dt_buffer_append (body, reply->body.data, reply->body.bytes);
            } else {
                msgpack_write_nil (body);
            }
            return reply->code;
        }
    }
    if (s_window_full (self, session, seq)) {
        return kv_model_nil (body, DTKV_SESSION_WINDOW_FULL);
    }
    // The store's estimate is used here too, and is then compared with the real reply.
    const uint64_t small_bytes = dtkv_limits_small_reply_bytes (&self->limits);
    const bool is_small = dtkv_reply_is_small (
        entry->operation, (msgpack_slice_t){entry->payload, entry->payload_bytes}, &self->limits,
        self->guard ? NULL : s_value_bytes, self);
    if (!s_has_share (self, session, seq) &&
        !(is_small && (seq == session->ack || s_session_bytes (session) < small_bytes))) {
        return kv_model_nil (body, DTKV_SESSION_WINDOW_FULL);
    }
    *index = entry->index;
    size_t start = body->bytes;
    int code = kv_model_write_body (self, entry, body);
    dt_assert (!is_small || body->bytes - start <= small_bytes || code == DTKV_MOVED ||
               code == DTKV_SPANS_GROUPS);
    if ((code == DTKV_SPANS_GROUPS && self->agreed.has_level_11) || self->needs_figures) {
        return code; // The node goes on with the request, and its session keeps that result.
    }
    session = s_session (self, entry->session_id);
    session->replies =
        dt_realloc (session->replies, (session->count + 1) * sizeof session->replies[0]);
    kv_model_reply_t *reply = &session->replies[session->count++];
    *reply = (kv_model_reply_t){.seq = seq, .index = entry->index, .code = code};
    if (body->bytes - start > 1 || body->data[start] != 0xc0) {
        dt_buffer_append (&reply->body, body->data + start, body->bytes - start);
    }
    return code;
}

static void s_write_principal (const kv_model_t *self, uint64_t principal, dt_buffer_t *reply)
{
    const size_t skip = strlen (DTKV_ACCESS_PATH_WHO ".");
    for (size_t i = 0; principal > DTKV_ACCESS_LOCAL && i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        if (node->create_index == principal && node->path_bytes > skip &&
            memcmp (node->path, DTKV_ACCESS_PATH_WHO ".", skip) == 0) {
            msgpack_write_bin (reply, node->path + skip, (uint32_t) (node->path_bytes - skip));
            return;
        }
    }
    msgpack_write_nil (reply);
}

static void s_write_session (const kv_model_t *self, const kv_model_session_t *session,
                             bool with_kept, dt_buffer_t *reply)
{
    bool lives = session->deadline_ms > self->time_ms;
    msgpack_write_array (reply, with_kept ? 6 : 4);
    msgpack_write_uint (reply, session->id);
    msgpack_write_uint (reply, session->ttl_ms);
    msgpack_write_uint (reply, lives ? session->deadline_ms - self->time_ms : 0);
    msgpack_write_uint (reply, kv_model_owned_by (self, session->id));
    if (with_kept) {
        msgpack_write_uint (reply, s_session_bytes (session));
        s_write_principal (self, session->principal, reply);
    }
}

static void s_read_list (const kv_model_t *self, const kv_model_request_t *request,
                         dt_buffer_t *reply)
{
    dt_buffer_t items = {0};
    uint32_t count = 0;
    uint64_t last = 0;
    bool more = false;
    for (size_t i = 0; i < self->session_count; i++) {
        const kv_model_session_t *session = &self->sessions[i];
        if (session->opened <= request->number || count == request->items_max) {
            more |= session->opened > request->number;
            continue;
        }
        s_write_session (self, session, session->count > 0 || session->principal > DTKV_ACCESS_LOCAL, &items);
        last = session->opened;
        count++;
    }
    msgpack_write_array (reply, 2);
    msgpack_write_array (reply, count);
    dt_buffer_append (reply, items.data, items.bytes);
    dt_buffer_deinit (&items);
    if (more) {
        msgpack_write_uint (reply, last);
    } else {
        msgpack_write_nil (reply);
    }
}

static bool s_operates (const kv_model_t *self)
{
    return !self->guard || !self->guard->who ||
           access_model_may (self->guard->rules, self->guard->who, "operate", "");
}

// The next node in byte order that the session owns and the caller may see; NULL: there is none.
static const kv_model_node_t *s_owned_behind (const kv_model_t *self, uint64_t owner,
                                              msgpack_slice_t after)
{
    const kv_model_session_t *session = s_any_session (self, owner);
    const kv_model_node_t *found = NULL;
    for (size_t i = 0; i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        if (node->owner == owner &&
            (s_operates (self) || s_may_use (self, session, node, "list")) &&
            dtkv_bytes_compare (node->path, node->path_bytes, after.data, after.bytes) > 0 &&
            (!found || dtkv_bytes_compare (node->path, node->path_bytes, found->path,
                                           found->path_bytes) < 0)) {
            found = node;
        }
    }
    return found;
}

static void s_read_nodes (const kv_model_t *self, const kv_model_request_t *request,
                          dt_buffer_t *reply)
{
    dt_buffer_t items = {0};
    uint32_t count = 0;
    size_t bytes = 0;
    msgpack_slice_t last = request->after;
    const kv_model_node_t *next = s_owned_behind (self, request->number, last);
    while (next && count < request->items_max &&
           (count == 0 || bytes + next->path_bytes <= self->limits.list_bytes_max)) {
        msgpack_write_bin (&items, next->path, (uint32_t) next->path_bytes);
        bytes += next->path_bytes;
        count++;
        last = (msgpack_slice_t){next->path, next->path_bytes};
        next = s_owned_behind (self, request->number, last);
    }
    msgpack_write_array (reply, count);
    dt_buffer_append (reply, items.data, items.bytes);
    dt_buffer_deinit (&items);
    if (next) {
        msgpack_write_bin (reply, last.data, (uint32_t) last.bytes);
    } else {
        msgpack_write_nil (reply);
    }
}

int kv_model_read_sessions (const kv_model_t *self, uint16_t operation,
                            const kv_model_request_t *request, dt_buffer_t *reply)
{
    if (operation == PROTOCOL_SESSION_LIST) {
        s_read_list (self, request, reply);
        return DTKV_SUCCESS;
    }
    // Who operates may ask for all; the other two do not come here else.
    const kv_model_session_t *session = s_operates (self) ? s_any_session (self, request->number)
                                                          : s_own_or_shared (self, request->number);
    if (!session) {
        return kv_model_nil (reply, DTKV_SESSION_UNKNOWN);
    }
    msgpack_write_array (reply, operation == PROTOCOL_SESSION_GET ? 3 : 2);
    if (operation == PROTOCOL_SESSION_GET) {
        s_write_session (self, session, false, reply);
    }
    s_read_nodes (self, request, reply);
    return DTKV_SUCCESS;
}
