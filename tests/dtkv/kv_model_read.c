#include "tests/dtkv/kv_model_internal.h"

#include <string.h>

#include "dtkv/core/ops/dtkv_operation.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "raft/session/dtkv_result.h"
#include "tests/dtkv/kv_model_txn.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

// Outside a transaction or from feature level 11 on, a mount point that leads to a group counts as a directory.
static void s_list (const kv_model_t *self, const kv_model_request_t *request, bool is_alone,
                    dt_buffer_t *reply)
{
    bool recursive = request->flags & PROTOCOL_FLAG_RECURSIVE;
    bool keys_only = request->flags & PROTOCOL_FLAG_KEYS_ONLY;
    bool directories = request->flags & PROTOCOL_FLAG_DIRECTORIES_ONLY;
    bool mounts = request->flags & PROTOCOL_FLAG_MOUNTS_ONLY;
    bool count_all = (request->flags & PROTOCOL_FLAG_COUNT_ONLY) && !directories && !mounts;
    uint64_t looks = 0;
    size_t skip = request->path.bytes ? request->path.bytes + 1 : 0;
    dt_buffer_t items = {0};
    msgpack_slice_t last = {0};
    uint64_t count = 0;
    uint64_t all = 0;
    uint64_t uncounted = 0;
    bool more = false;
    for (size_t i = 0; i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        if (!kv_model_below (node, request->path.data, request->path.bytes)) {
            continue;
        }
        msgpack_slice_t name = {node->path + skip, node->path_bytes - skip};
        if ((!recursive && memchr (name.data, '.', name.bytes)) || (mounts && !node->mount)) {
            continue;
        }
        if (mounts && keys_only && node->value[0] == '0') {
            continue;
        }
        all++;
        const bool leads = is_alone && node->mount && node->value[0] != '0';
        const bool is_directory = node->directory || leads ||
                                  (self->agreed.has_level_11 && node->mount && node->value[0] != '0');
        uncounted += leads && recursive && !mounts && (request->flags & PROTOCOL_FLAG_COUNT_ONLY);
        if (more || (request->after.bytes &&
                     kv_model_path_order (name.data, name.bytes, request->after.data,
                                          request->after.bytes) <= 0)) {
            continue;
        }
        if (directories && looks++ == self->limits.list_items_max) {
            more = true;
            continue;
        }
        if (directories && (!is_directory || (request->flags & PROTOCOL_FLAG_COUNT_ONLY))) {
            count += is_directory;
            last = name;
            continue;
        }
        if (mounts && (request->flags & PROTOCOL_FLAG_COUNT_ONLY)) {
            count++;
            continue;
        }
        size_t before = items.bytes;
        msgpack_write_array (&items, keys_only ? 1 : 2);
        msgpack_write_bin (&items, name.data, (uint32_t) name.bytes);
        if (!keys_only) {
            kv_model_write_node (node, request->flags, &items);
        }
        if (count == request->items_max || (count && items.bytes > request->bytes_max)) {
            items.bytes = before;
            more = true;
            continue;
        }
        count++;
        last = name;
    }
    msgpack_write_array (reply, uncounted ? 4 : 3);
    if (count_all) {
        msgpack_write_array (reply, 0);
        msgpack_write_nil (reply);
        msgpack_write_uint (reply, all);
    } else {
        msgpack_write_array (reply,
                             request->flags & PROTOCOL_FLAG_COUNT_ONLY ? 0 : (uint32_t) count);
        dt_buffer_append (reply, items.data, items.bytes);
        if (more) {
            msgpack_write_bin (reply, last.data, (uint32_t) last.bytes);
        } else {
            msgpack_write_nil (reply);
        }
        msgpack_write_uint (reply, count);
    }
    dt_buffer_deinit (&items);
    if (uncounted) {
        msgpack_write_uint (reply, uncounted);
    }
}

static void s_batch_get (const kv_model_t *self, const kv_model_request_t *request,
                         dt_buffer_t *reply)
{
    size_t end = reply->bytes + self->limits.reply_bytes_max;
    msgpack_write_array (reply, request->items->count);
    for (uint32_t i = 0; i < request->items->count; i++) {
        msgpack_slice_t path;
        const kv_model_node_t *node = NULL;
        int code = kv_model_object_path (self, &request->items->items[i], &path);
        if (!code) {
            node = kv_model_find (self, path.data, path.bytes);
            code = node ? DTKV_SUCCESS : DTKV_NOT_FOUND;
        }
        if (node && reply->bytes + node->value_bytes > end) {
            node = NULL;
            code = DTKV_BATCH_TOO_LARGE;
        }
        msgpack_write_array (reply, 2);
        msgpack_write_uint (reply, (uint64_t) code);
        if (node) {
            kv_model_write_node (node, request->flags, reply);
        } else {
            msgpack_write_nil (reply);
        }
    }
}

static int s_read (const kv_model_t *self, uint16_t operation, const kv_model_request_t *request,
                   bool is_alone, dt_buffer_t *reply)
{
    const kv_model_node_t *node = kv_model_find (self, request->path.data, request->path.bytes);
    switch (operation) {
    case PROTOCOL_GET:
        if (!node) {
            return kv_model_nil (reply, DTKV_NOT_FOUND);
        }
        kv_model_write_node (node, request->flags, reply);
        return DTKV_SUCCESS;
    case PROTOCOL_LIST:
        if (!node || !node->directory) {
            return kv_model_nil (reply, node ? DTKV_PARENT_NOT_DIR : DTKV_NOT_FOUND);
        }
        s_list (self, request, is_alone, reply);
        return DTKV_SUCCESS;
    case PROTOCOL_BATCH_GET:
        s_batch_get (self, request, reply);
        return DTKV_SUCCESS;
    case PROTOCOL_RANGE_LIST:
        return kv_model_range_list (self, request, reply);
    case PROTOCOL_QUOTA_LIST:
        return kv_model_read_quotas (self, request, reply);
    default:
        return kv_model_nil (reply, DTKV_CLIENT_REQ_ERROR);
    }
}

int kv_model_read_one (const kv_model_t *self, uint16_t operation,
                       const kv_model_request_t *request, dt_buffer_t *reply)
{
    return s_read (self, operation, request, false, reply);
}

int kv_model_read (const kv_model_t *self, uint16_t operation, const void *body, size_t bytes,
                   dt_buffer_t *reply)
{
    kv_object_t object;
    kv_model_request_t request;
    int code = DTKV_CLIENT_REQ_ERROR;
    if (kv_object_parse (&object, body, bytes, MSGPACK_REQUEST_DEPTH_MAX - 1)) {
        code = kv_model_decode (self, operation, &object, &request);
    }
    if (!code && operation == PROTOCOL_SESSION_OPEN_AS &&
        (request.lease_ms < DTKV_SESSION_TTL_MS_MIN || request.lease_ms > DTKV_TTL_MS_MAX)) {
        code = DTKV_INVALID_TTL;
    }
    if (!code && (operation == PROTOCOL_SESSION_OPEN) &&
        (request.number < DTKV_SESSION_TTL_MS_MIN || request.number > DTKV_SESSION_TTL_MS_MAX)) {
        code = DTKV_INVALID_TTL;
    }
    if (!code && !kv_model_may (self, operation, &object)) {
        code = DTKV_DENIED;
    }
    if (!code && (operation == PROTOCOL_SESSION_LIST || operation == PROTOCOL_SESSION_NODES ||
                  operation == PROTOCOL_SESSION_GET)) {
        code = kv_model_read_sessions (self, operation, &request, reply);
        kv_object_free (&object);
        return code;
    }
    int elsewhere = code ? 0 : kv_model_route (self, operation, &object, reply);
    if (elsewhere) {
        code = elsewhere;
    } else if (!code && operation == PROTOCOL_TRANSACTION && !kv_model_txn_writes (&object)) {
        kv_model_t *copy = kv_model_copy (self);
        code = kv_model_transaction (copy, &request, reply);
        kv_model_destroy (&copy);
    } else {
        code = code ? kv_model_nil (reply, code)
                    : s_read (self, operation, &request, true, reply);
    }
    kv_object_free (&object);
    return code;
}
