#include "tests/dtkv/kv_model_internal.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

bool kv_model_temporary (const kv_model_node_t *node)
{
    return node->owner || node->ttl_ms;
}

kv_model_node_t *kv_model_temporary_above (const kv_model_t *self, const uint8_t *path,
                                           size_t bytes)
{
    for (;; bytes = kv_model_parent_bytes (path, bytes)) {
        kv_model_node_t *node = kv_model_find (self, path, bytes);
        if (node && kv_model_temporary (node)) {
            return node;
        }
        if (bytes == 0) {
            return NULL;
        }
    }
}

bool kv_model_may_change (const kv_model_t *self, const kv_model_node_t *node)
{
    return node->owner == 0 || node->owner == self->entry->session_id || node->attached;
}

void kv_model_set_lifetime (kv_model_t *self, kv_model_node_t *node, uint64_t owner,
                            uint64_t ttl_ms)
{
    node->owner = owner;
    node->ttl_ms = ttl_ms;
    node->deadline_ms = ttl_ms ? self->time_ms + ttl_ms : owner ? UINT64_MAX : 0;
}

size_t kv_model_owned_by (const kv_model_t *self, uint64_t owner)
{
    size_t count = 0;
    for (size_t i = 0; i < self->count; i++) {
        count += self->nodes[i].owner == owner;
    }
    return count;
}

static bool s_same_principal (const kv_model_t *self, uint64_t owner)
{
    const kv_model_session_t *old = NULL;
    const kv_model_session_t *heir = NULL;
    for (size_t i = 0; i < self->session_count; i++) {
        old = self->sessions[i].id == owner ? &self->sessions[i] : old;
        heir = self->sessions[i].id == self->entry->session_id ? &self->sessions[i] : heir;
    }
    return old && heir && old->principal == heir->principal;
}

// May an existing node get another lifetime? 0, or why not.
static int s_may_renew (const kv_model_t *self, const kv_model_node_t *node, uint64_t flags)
{
    if (kv_model_temporary (node)) {
        bool takes = (flags & PROTOCOL_FLAG_TAKE_OVER) && s_same_principal (self, node->owner);
        return takes || kv_model_may_change (self, node) ? 0 : DTKV_NOT_OWNER;
    }
    if (!(flags & PROTOCOL_FLAG_CONVERT)) {
        return DTKV_NOT_TEMP_NODE;
    }
    if (node->path_bytes == 0) {
        return DTKV_INVALID_KEY;
    }
    return kv_model_temporary_above (self, node->path, node->path_bytes) ? DTKV_UNDER_TEMP_DIR : 0;
}

static int s_may_end (const kv_model_t *self, const kv_model_node_t *directory)
{
    if (kv_model_mount_below (self, (msgpack_slice_t){directory->path, directory->path_bytes})) {
        return DTKV_MOUNT_POINT;
    }
    if (kv_model_count_below (self, directory->path, directory->path_bytes) >
        self->limits.batch_items_max) {
        return DTKV_BATCH_TOO_LARGE;
    }
    msgpack_slice_t path = {directory->path, directory->path_bytes};
    if (kv_model_lock_below (self, path)) {
        return DTKV_IS_LOCK_NODE;
    }
    for (size_t i = 0; i < self->count; i++) {
        if (kv_model_temporary (&self->nodes[i]) &&
            kv_model_below (&self->nodes[i], directory->path, directory->path_bytes)) {
            return DTKV_IS_TEMP_NODE;
        }
    }
    return 0;
}

// Whom a node of `owner` would belong to.
static int s_new_owner (const kv_model_t *self, const kv_model_request_t *request, uint64_t *owner)
{
    uint64_t session = self->entry->session_id;
    if (!(request->flags & PROTOCOL_FLAG_OWNED)) {
        return 0;
    }
    if (!session) {
        return DTKV_SESSION_UNKNOWN;
    }
    if (*owner != session && kv_model_owned_by (self, session) >= self->limits.session_nodes_max) {
        return DTKV_TOO_MANY_OWNED;
    }
    *owner = session;
    return 0;
}

int kv_model_temp (kv_model_t *self, const kv_model_request_t *request, bool directory,
                   dt_buffer_t *body)
{
    msgpack_slice_t path = request->path;
    kv_model_node_t *node = request->flags & PROTOCOL_FLAG_SEQUENTIAL
                                ? NULL
                                : kv_model_find (self, path.data, path.bytes);
    if (node && node->lock) {
        return kv_model_nil (body, DTKV_IS_LOCK_NODE);
    }
    if (node && node->directory != directory) {
        return kv_model_nil (body, directory ? DTKV_VALUE_EXISTS : DTKV_DIR_EXISTS);
    }
    uint64_t owner = node ? node->owner : 0;
    bool renews = node && kv_model_temporary (node);
    int code = node ? s_may_renew (self, node, request->flags) : 0;
    if (!code && node && directory && !renews) {
        code = s_may_end (self, node);
    }
    if (!code) {
        code = s_new_owner (self, request, &owner);
    }
    if (code) {
        return kv_model_nil (body, code);
    }
    if (!node) {
        self->creates_temporary = true;
        self->owner = owner;
        self->ttl_ms = request->number;
        code = directory ? kv_model_mkdir (self, path, request->flags, body)
                         : kv_model_put (self, path, request->value, request->flags, body);
        self->creates_temporary = false;
        self->owner = self->ttl_ms = 0;
        return code;
    }
    if (directory) {
        msgpack_write_nil (body);
    } else if (!kv_model_previous (self, node, request->flags, body)) {
        return kv_model_nil (body, DTKV_BATCH_TOO_LARGE);
    } else {
        free (node->value);
        node->value = dt_memdup (request->value.data, request->value.bytes);
        node->value_bytes = request->value.bytes;
    }
    kv_model_set_lifetime (self, node, owner, request->number);
    node->attached = node->attached && !(request->flags & PROTOCOL_FLAG_OWNED);
    if (directory && renews) {
        return request->flags & PROTOCOL_FLAG_TAKE_OVER ? DTKV_SUCCESS_OVERWRITE : DTKV_DIR_EXISTS;
    }
    kv_model_stamp (self, node);
    return DTKV_SUCCESS_OVERWRITE;
}

int kv_model_update_ttl (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body)
{
    kv_model_node_t *node = kv_model_find (self, request->path.data, request->path.bytes);
    if (node && node->lock) {
        return kv_model_nil (body, DTKV_IS_LOCK_NODE);
    }
    if (!node || !kv_model_temporary (node)) {
        return kv_model_nil (body, node ? DTKV_NOT_TEMP_NODE : DTKV_NOT_FOUND);
    }
    if (!kv_model_may_change (self, node)) {
        return kv_model_nil (body, DTKV_NOT_OWNER);
    }
    if (request->number == 0 && !node->owner) {
        return kv_model_nil (body, DTKV_INVALID_TTL);
    }
    kv_model_set_lifetime (self, node, node->owner, request->number);
    msgpack_write_array (body, 1);
    msgpack_write_uint (body, request->number);
    return DTKV_SUCCESS;
}

int kv_model_put_attached (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body)
{
    const uint64_t session = request->number;
    const kv_model_node_t *node =
        request->flags & PROTOCOL_FLAG_SEQUENTIAL
            ? NULL
            : kv_model_find (self, request->path.data, request->path.bytes);
    if (session && !kv_model_session_lives (self, session)) {
        return kv_model_nil (body, DTKV_NOT_FOUND);
    }
    if (session && kv_model_owned_by (self, session) >= self->limits.session_nodes_max &&
        (!node || node->owner != session)) {
        return kv_model_nil (body, DTKV_TOO_MANY_OWNED);
    }
    self->creates_temporary = self->attaches = session > 0;
    self->owner = session;
    int code = kv_model_put (self, request->path, request->value, request->flags, body);
    self->creates_temporary = self->attaches = false;
    self->owner = 0;
    return code;
}
