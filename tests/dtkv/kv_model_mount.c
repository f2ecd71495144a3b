// Mount points in the model: found by going through all nodes.

#include "tests/dtkv/kv_model_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

// The node through which a path leaves the group; NULL: it stays.
static const kv_model_node_t *s_through (const kv_model_t *self, msgpack_slice_t path)
{
    const kv_model_node_t at = {.path = (uint8_t *) path.data, .path_bytes = path.bytes};
    for (size_t i = 0; i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        if (node->mount &&
            (kv_model_below (&at, node->path, node->path_bytes) ||
             (node->path_bytes == path.bytes && memcmp (node->path, path.data, path.bytes) == 0))) {
            return node;
        }
    }
    return NULL;
}

bool kv_model_mount_below (const kv_model_t *self, msgpack_slice_t path)
{
    for (size_t i = 0; i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        bool same = node->path_bytes == path.bytes &&
                    (path.bytes == 0 || memcmp (node->path, path.data, path.bytes) == 0);
        if (node->mount && (same || kv_model_below (node, path.data, path.bytes))) {
            return true;
        }
    }
    return false;
}

// The paths a request is about.
typedef struct {
    msgpack_slice_t paths[256];
    size_t live[256]; // bytes of the part that says where it lives
    const kv_model_node_t *reached[256]; // a mount point at or below it that is concerned; or NULL
    bool is_inside;
    size_t count;
} s_paths_t;

// From feature level 11 on, a recursive list in a transaction includes the mounted subtrees.
static void s_list_mounted (const kv_model_t *self, s_paths_t *paths)
{
    const msgpack_slice_t path = paths->paths[paths->count - 1];
    for (size_t i = self->count; self->agreed.has_level_11 && i-- > 0;) {
        const kv_model_node_t *node = &self->nodes[i];
        if (node->mount && node->value[0] != '0' && kv_model_below (node, path.data, path.bytes)) {
            paths->reached[paths->count - 1] = node;
        }
    }
}

// From feature level 11 on, the last path takes a mount point at or below it along.
static void s_uproot (const kv_model_t *self, s_paths_t *paths, bool is_recursive)
{
    const msgpack_slice_t path = paths->paths[paths->count - 1];
    for (size_t i = 0; self->agreed.has_level_11 && path.bytes > 0 && i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        const bool same =
            node->path_bytes == path.bytes && memcmp (node->path, path.data, path.bytes) == 0;
        if (node->mount &&
            (same || (is_recursive && kv_model_below (node, path.data, path.bytes)))) {
            paths->reached[paths->count - 1] = node->value[0] != '0' ? node : NULL;
            return;
        }
    }
}

static void s_add (s_paths_t *paths, msgpack_slice_t path, bool parent)
{
    if (paths->count < sizeof paths->paths / sizeof paths->paths[0]) {
        paths->live[paths->count] =
            parent ? kv_model_parent_bytes (path.data, path.bytes) : path.bytes;
        paths->paths[paths->count++] = path;
    }
}

static void s_collect (const kv_model_t *self, uint16_t operation, const kv_object_t *body,
                       s_paths_t *paths)
{
    kv_model_request_t request;
    if (kv_model_decode (self, operation, body, &request)) {
        return;
    }
    bool in_parent = false;
    switch (operation) {
    case PROTOCOL_GUARDED:
        for (uint32_t i = 0; i < body->items[0].count; i++) {
            s_add (paths, body->items[0].items[i].items[0].bytes, false);
        }
        s_collect (self, (uint16_t) body->items[1].number, &body->items[2], paths);
        return;
    case PROTOCOL_TRANSACTION:
        paths->is_inside = true;
        for (uint32_t i = 0; i < body->items[0].count; i++) {
            s_add (paths, body->items[0].items[i].items[1].bytes, false);
        }
        for (uint32_t branch = 1; branch < 3 && branch < body->count; branch++) {
            for (uint32_t i = 0; i < body->items[branch].count; i++) {
                const kv_object_t *item = body->items[branch].items[i].items;
                s_collect (self, (uint16_t) item[0].number, &item[1], paths);
            }
        }
        return;
    case PROTOCOL_MOVE:
        s_add (paths, request.path, true);
        s_uproot (self, paths, true);
        s_add (paths, request.to, false);
        return;
    case PROTOCOL_PUT:
    case PROTOCOL_MKDIR:
    case PROTOCOL_PUT_TEMP:
    case PROTOCOL_PUT_ATTACHED:
    case PROTOCOL_MKDIR_TEMP:
    case PROTOCOL_BATCH_PUT:
        in_parent = request.flags & PROTOCOL_FLAG_SEQUENTIAL;
        break;
    case PROTOCOL_REMOVE:
    case PROTOCOL_BATCH_REMOVE:
    case PROTOCOL_MOUNT:
    case PROTOCOL_UNMOUNT:
        in_parent = true;
        break;
    default:
        break;
    }
    if (!request.items) {
        s_add (paths, request.path, in_parent);
    }
    if (operation == PROTOCOL_LIST && paths->is_inside &&
        (request.flags & PROTOCOL_FLAG_RECURSIVE) && !(request.flags & PROTOCOL_FLAG_MOUNTS_ONLY)) {
        s_list_mounted (self, paths);
    } else if (operation == PROTOCOL_REMOVE) {
        s_uproot (self, paths, request.flags & PROTOCOL_FLAG_RECURSIVE);
    }
    for (uint32_t i = 0; request.items && i < request.items->count; i++) {
        const kv_object_t *item = &request.items->items[i];
        msgpack_slice_t path;
        msgpack_slice_t value;
        bool pair = operation == PROTOCOL_BATCH_PUT;
        if (!kv_model_object_path (self, pair ? &item->items[0] : item, &path) &&
            (!pair || !kv_model_object_value (self, &item->items[1], &value))) {
            s_add (paths, path, in_parent);
            if (operation == PROTOCOL_BATCH_REMOVE) {
                s_uproot (self, paths, request.flags & PROTOCOL_FLAG_RECURSIVE);
            }
        }
    }
}

static void s_write_group (const kv_model_node_t *node, dt_buffer_t *reply)
{
    uint64_t group = 0;
    for (size_t i = 0; i < node->value_bytes; i++) {
        group = group * 10 + (uint64_t) (node->value[i] - '0');
    }
    msgpack_write_uint (reply, group);
}

static int s_moved (const kv_model_node_t *node, dt_buffer_t *reply)
{
    msgpack_write_array (reply, 2);
    msgpack_write_bin (reply, node->path, (uint32_t) node->path_bytes);
    s_write_group (node, reply);
    return DTKV_MOVED;
}

static bool s_same_value (const kv_model_node_t *a, const kv_model_node_t *b)
{
    if (!a || !b) {
        return a == b;
    }
    return a->value_bytes == b->value_bytes && memcmp (a->value, b->value, a->value_bytes) == 0;
}

int kv_model_route (const kv_model_t *self, uint16_t operation, const kv_object_t *body,
                    dt_buffer_t *reply)
{
    s_paths_t paths = {.count = 0};
    s_collect (self, operation, body, &paths);
    const kv_model_node_t *first =
        paths.count ? s_through (self, (msgpack_slice_t){paths.paths[0].data, paths.live[0]})
                    : NULL;
    const kv_model_node_t *mark = NULL;
    for (size_t i = 0; self->agreed.has_level_11 && i < paths.count; i++) {
        const kv_model_node_t *node =
            s_through (self, (msgpack_slice_t){paths.paths[i].data, paths.live[i]});
        mark = node && node->value[0] == '0' ? node : mark;
    }
    for (size_t i = 0; i < paths.count; i++) {
        const kv_model_node_t *node =
            s_through (self, (msgpack_slice_t){paths.paths[i].data, paths.live[i]});
        msgpack_slice_t two[2] = {paths.paths[0], paths.paths[i]};
        if (!first && !node && paths.reached[i]) {
            node = paths.reached[i];
            two[1] = (msgpack_slice_t){node->path, node->path_bytes};
        }
        if (s_same_value (first, node)) {
            continue;
        }
        if (mark) {
            return s_moved (mark, reply);
        }
        const kv_model_node_t *nodes[2] = {first, node};
        msgpack_write_array (reply, 2);
        for (int k = 0; k < 2; k++) {
            msgpack_write_array (reply, 2);
            msgpack_write_bin (reply, two[k].data, (uint32_t) two[k].bytes);
            if (nodes[k]) {
                s_write_group (nodes[k], reply);
            } else {
                msgpack_write_nil (reply);
            }
        }
        return DTKV_SPANS_GROUPS;
    }
    const kv_model_node_t *mounts[sizeof paths.paths / sizeof *paths.paths];
    size_t count = 0;
    for (size_t i = 0; first && self->agreed.has_level_13 && i < paths.count; i++) {
        mounts[count] = s_through (self, (msgpack_slice_t){paths.paths[i].data, paths.live[i]});
        size_t at = 0;
        while (mounts[at] != mounts[count]) {
            at++;
        }
        count += at == count;
    }
    if (count < 2) {
        return first ? s_moved (first, reply) : 0;
    }
    msgpack_write_array (reply, 3);
    msgpack_write_bin (reply, first->path, (uint32_t) first->path_bytes);
    s_write_group (first, reply);
    msgpack_write_array (reply, (uint32_t) count - 1);
    for (size_t i = 1; i < count; i++) {
        msgpack_write_bin (reply, mounts[i]->path, (uint32_t) mounts[i]->path_bytes);
    }
    return DTKV_MOVED;
}

static int s_may_replace (const kv_model_t *self, const kv_model_node_t *node,
                          const kv_model_request_t *request)
{
    size_t below = kv_model_count_below (self, node->path, node->path_bytes);
    if (node->lock) {
        return DTKV_IS_LOCK_NODE;
    }
    if (!node->directory) {
        return DTKV_VALUE_EXISTS;
    }
    if (kv_model_temporary (node)) {
        return DTKV_IS_TEMP_NODE;
    }
    if (below && !(request->flags & PROTOCOL_FLAG_RECURSIVE)) {
        return DTKV_HAS_CHILDREN;
    }
    if (below + 1 > self->limits.batch_items_max) {
        return DTKV_BATCH_TOO_LARGE;
    }
    if (kv_model_lock_below (self, request->path)) {
        return DTKV_IS_LOCK_NODE;
    }
    if (kv_model_mount_below (self, request->path)) {
        return DTKV_MOUNT_POINT;
    }
    return kv_model_temporary_above (self, node->path, node->path_bytes) ? DTKV_UNDER_TEMP_DIR : 0;
}

int kv_model_mount (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body)
{
    msgpack_slice_t path = request->path;
    if (path.bytes == 0) {
        return kv_model_nil (body, DTKV_INVALID_KEY);
    }
    char text[24];
    int bytes = snprintf (text, sizeof text, "%llu", (unsigned long long) request->number);
    const msgpack_slice_t value = {(uint8_t *) text, (size_t) bytes};
    const kv_model_node_t *node = kv_model_find (self, path.data, path.bytes);
    if (node && node->mount) {
        bool same = node->value_bytes == value.bytes && !memcmp (node->value, text, value.bytes);
        return same ? kv_model_nil (body, DTKV_SUCCESS) : s_moved (node, body);
    }
    int code = node ? s_may_replace (self, node, request) : 0;
    size_t mounts = 0;
    for (size_t i = 0; i < self->count; i++) {
        mounts += self->nodes[i].mount;
    }
    if (!code && mounts >= self->limits.batch_items_max) {
        code = DTKV_BATCH_TOO_LARGE;
    }
    if (!code && !node) {
        self->creates_temporary = true;
        code = kv_model_make_room (self, path, request->flags);
        self->creates_temporary = false;
    }
    if (!code) {
        if (node) {
            kv_model_cut (self, path.data, path.bytes);
        }
        kv_model_add (self, path.data, path.bytes, false, value);
        kv_model_find (self, path.data, path.bytes)->mount = true;
    }
    return kv_model_nil (body, code);
}

int kv_model_unmount (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body)
{
    msgpack_slice_t path = request->path;
    const kv_model_node_t *node = kv_model_find (self, path.data, path.bytes);
    if (!node) {
        return kv_model_nil (body, DTKV_NOT_FOUND);
    }
    if (!node->mount) {
        return kv_model_nil (body, node->directory ? DTKV_DIR_EXISTS : DTKV_VALUE_EXISTS);
    }
    char text[24];
    int bytes = snprintf (text, sizeof text, "%llu", (unsigned long long) request->number);
    if (!request->any_group &&
        (node->value_bytes != (size_t) bytes || memcmp (node->value, text, node->value_bytes))) {
        return s_moved (node, body);
    }
    kv_model_cut (self, path.data, path.bytes);
    kv_model_add (self, path.data, path.bytes, true, (msgpack_slice_t){0});
    return kv_model_nil (body, DTKV_SUCCESS);
}
