#include "tests/dtkv/kv_model_internal.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_lock.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

bool kv_model_lock_below (const kv_model_t *self, msgpack_slice_t path)
{
    for (size_t i = 0; i < self->count; i++) {
        if (self->nodes[i].lock && kv_model_below (&self->nodes[i], path.data, path.bytes)) {
            return true;
        }
    }
    return false;
}

static bool s_session_lives (const kv_model_t *self, uint64_t id)
{
    for (size_t i = 0; i < self->session_count; i++) {
        if (self->sessions[i].id == id) {
            return self->sessions[i].deadline_ms > self->time_ms;
        }
    }
    return false;
}

static bool s_is_contender (const kv_model_node_t *node, const uint8_t *path, size_t bytes)
{
    return node->lock && !node->directory && kv_model_below (node, path, bytes);
}

static void s_contender_value (kv_model_node_t *node, const uint8_t *value, size_t bytes)
{
    dt_buffer_t out = {0};
    msgpack_write_array (&out, 6);
    msgpack_write_uint (&out, node->holds);
    msgpack_write_uint (&out, node->mode);
    msgpack_write_uint (&out, node->token);
    msgpack_write_uint (&out, node->lease_ms);
    msgpack_write_uint (&out, node->permits);
    msgpack_write_bin (&out, value, (uint32_t) bytes);
    free (node->value);
    node->value = out.data;
    node->value_bytes = out.bytes;
    node->lock_value_bytes = bytes;
}

// Who holds the lock at a path, if all of them hold together, and whether `next` may too.
static bool s_may_hold (const kv_model_t *self, const uint8_t *path, size_t bytes,
                        const kv_model_node_t *next)
{
    uint64_t holders = 0;
    bool shared = true;
    for (size_t i = 0; i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        if (s_is_contender (node, path, bytes) && node->holds) {
            holders++;
            shared &= node->mode == 1;
        }
    }
    return holders == 0 || (next->mode == 1 && shared) ||
           (next->mode == 2 && holders < next->permits);
}

// After somebody left: those who waited longest are given the lock as long as it can be given.
static void s_promote (kv_model_t *self, const uint8_t *path, size_t bytes)
{
    for (size_t i = 0; i < self->count; i++) {
        kv_model_node_t *node = &self->nodes[i];
        if (!s_is_contender (node, path, bytes) || node->holds) {
            continue;
        }
        if (!s_session_lives (self, node->owner) || kv_model_has_lost (self, node)) {
            kv_model_cut_node (self, i);
            i = 0; // from the start; the root is no contender
            continue;
        }
        if (!s_may_hold (self, path, bytes, node)) {
            break;
        }
        dt_buffer_t value = {0};
        dt_buffer_append (&value, node->value + node->value_bytes - node->lock_value_bytes,
                          node->lock_value_bytes);
        node->holds = 1;
        node->token = self->entry->index;
        s_contender_value (node, value.data, value.bytes);
        dt_buffer_deinit (&value);
        const uint64_t waiter = node->writer;
        kv_model_stamp (self, node);
        node->writer = kv_model_revokes (self) ? waiter : node->writer;
        kv_model_set_lifetime (self, node, node->owner, node->lease_ms);
    }
    if (kv_model_count_below (self, path, bytes) == 0) {
        kv_model_cut (self, path, bytes);
    }
}

void kv_model_end_node (kv_model_t *self, size_t i)
{
    bool lock = self->nodes[i].lock;
    size_t bytes = self->nodes[i].path_bytes;
    uint8_t *path = dt_memdup (self->nodes[i].path, bytes);
    kv_model_cut_node (self, i);
    if (lock) {
        s_promote (self, path, kv_model_parent_bytes (path, bytes));
    }
    free (path);
}

static kv_model_node_t *s_own_contender (const kv_model_t *self, msgpack_slice_t path)
{
    for (size_t i = 0; i < self->count; i++) {
        kv_model_node_t *node = &self->nodes[i];
        if (s_is_contender (node, path.data, path.bytes) &&
            node->owner == self->entry->session_id) {
            return node;
        }
    }
    return NULL;
}

kv_model_node_t *kv_model_grant_of (const kv_model_t *self, msgpack_slice_t path, uint64_t token)
{
    for (size_t i = 0; i < self->count; i++) {
        kv_model_node_t *node = &self->nodes[i];
        if (s_is_contender (node, path.data, path.bytes) && node->holds && node->token == token) {
            return node;
        }
    }
    return NULL;
}

static int s_lock_reply (const kv_model_node_t *node, int code, uint64_t ms, dt_buffer_t *body)
{
    msgpack_write_array (body, 3);
    msgpack_write_uint (body, node->token);
    msgpack_write_bin (body, node->path + node->path_bytes - 16, 16);
    msgpack_write_uint (body, ms);
    return code;
}

static uint64_t s_wait_ttl (uint64_t wait_ms)
{
    return wait_ms == DTKV_LOCK_WAIT_FOR_EVER ? 0 : wait_ms;
}

static int s_lock_again (kv_model_t *self, kv_model_node_t *own, const kv_model_request_t *request,
                         dt_buffer_t *body)
{
    if (own->holds) {
        kv_model_set_lifetime (self, own, own->owner, request->lease_ms);
        return s_lock_reply (own, DTKV_LOCK_BY_SELF, request->lease_ms, body);
    }
    if (request->wait_ms == 0) {
        return kv_model_nil (body, DTKV_LOCK_BY_OTHER);
    }
    kv_model_set_lifetime (self, own, own->owner, s_wait_ttl (request->wait_ms));
    return s_lock_reply (own, DTKV_LOCK_BY_OTHER, request->wait_ms, body);
}

int kv_model_find_lock (const kv_model_t *self, msgpack_slice_t path)
{
    const kv_model_node_t *node = kv_model_find (self, path.data, path.bytes);
    return !node ? DTKV_NOT_FOUND : node->lock && node->directory ? 0 : DTKV_NOT_LOCK_NODE;
}

static int s_make_lock (kv_model_t *self, const kv_model_request_t *request)
{
    self->creates_temporary = true;
    int code = kv_model_make_room (self, request->path, request->flags);
    self->creates_temporary = false;
    if (!code) {
        kv_model_add (self, request->path.data, request->path.bytes, true, (msgpack_slice_t){0});
        kv_model_find (self, request->path.data, request->path.bytes)->lock = true;
    }
    return code;
}

int kv_model_lock (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body)
{
    msgpack_slice_t path = request->path;
    if (!self->entry->session_id) {
        return kv_model_nil (body, DTKV_SESSION_UNKNOWN);
    }
    if (path.bytes == 0) {
        return kv_model_nil (body, DTKV_INVALID_KEY);
    }
    size_t segments = 1;
    for (size_t i = 0; i < path.bytes; i++) {
        segments += path.data[i] == '.';
    }
    if (segments + 1 > self->limits.depth_max || path.bytes + 17 > self->limits.key_bytes_max) {
        return kv_model_nil (body, DTKV_KEY_TOO_LONG);
    }
    int code = kv_model_find_lock (self, path);
    if (code == DTKV_NOT_LOCK_NODE) {
        return kv_model_nil (body, code);
    }
    bool exists = code == 0;
    kv_model_node_t *own = s_own_contender (self, path);
    if (own) {
        return s_lock_again (self, own, request, body);
    }
    kv_model_node_t next = {.mode = request->mode, .permits = request->permits};
    bool waits = false;
    for (size_t i = 0; i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        if (s_is_contender (node, path.data, path.bytes)) {
            if ((node->mode == 2) != (next.mode == 2) || node->permits != next.permits) {
                return kv_model_nil (body, DTKV_CLIENT_REQ_ERROR);
            }
            waits |= !node->holds;
        }
    }
    bool holds = !waits && s_may_hold (self, path.data, path.bytes, &next);
    if (!holds && request->wait_ms == 0) {
        return kv_model_nil (body, DTKV_LOCK_BY_OTHER);
    }
    if (kv_model_owned_by (self, self->entry->session_id) >= self->limits.session_nodes_max) {
        return kv_model_nil (body, DTKV_TOO_MANY_OWNED);
    }
    code = exists ? 0 : s_make_lock (self, request);
    if (code) {
        return kv_model_nil (body, code);
    }
    dt_buffer_t name = {0};
    dt_buffer_append (&name, path.data, path.bytes);
    dt_buffer_printf (&name, ".%016llx", (unsigned long long) self->entry->index);
    kv_model_add (self, name.data, name.bytes, false, (msgpack_slice_t){0});
    kv_model_node_t *node = kv_model_find (self, name.data, name.bytes);
    dt_buffer_deinit (&name);
    node->lock = true;
    node->holds = holds;
    node->mode = request->mode;
    node->token = holds ? self->entry->index : 0;
    node->lease_ms = request->lease_ms;
    node->permits = request->permits;
    s_contender_value (node, request->value.data, request->value.bytes);
    uint64_t ttl_ms = holds ? request->lease_ms : s_wait_ttl (request->wait_ms);
    kv_model_set_lifetime (self, node, self->entry->session_id, ttl_ms);
    return s_lock_reply (node, holds ? DTKV_SUCCESS : DTKV_LOCK_BY_OTHER,
                         holds ? request->lease_ms : request->wait_ms, body);
}

int kv_model_unlock (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body)
{
    bool force = request->flags & PROTOCOL_FLAG_FORCE;
    if (!self->entry->session_id && !force) {
        return kv_model_nil (body, DTKV_SESSION_UNKNOWN);
    }
    int code = kv_model_find_lock (self, request->path);
    if (code) {
        return kv_model_nil (body, code);
    }
    kv_model_node_t *node = force ? kv_model_grant_of (self, request->path, request->number)
                                  : s_own_contender (self, request->path);
    if (!node || node->token != request->number) {
        return kv_model_nil (body, DTKV_FENCED);
    }
    code = node->holds ? DTKV_SUCCESS : DTKV_LOCK_BY_OTHER;
    kv_model_end_node (self, (size_t) (node - self->nodes));
    return kv_model_nil (body, code);
}

int kv_model_lock_renew (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body)
{
    if (!self->entry->session_id) {
        return kv_model_nil (body, DTKV_SESSION_UNKNOWN);
    }
    int code = kv_model_find_lock (self, request->path);
    if (code) {
        return kv_model_nil (body, code);
    }
    kv_model_node_t *node = s_own_contender (self, request->path);
    if (!node || !node->holds || node->token != request->number) {
        return kv_model_nil (body, DTKV_FENCED);
    }
    kv_model_set_lifetime (self, node, node->owner,
                           request->lease_ms ? request->lease_ms : node->ttl_ms);
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, node->token);
    msgpack_write_uint (body, node->ttl_ms);
    return DTKV_SUCCESS;
}
