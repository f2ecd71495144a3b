// Quotas in the model: read from the nodes before each entry, and counted by looking at all of them.

#include "tests/dtkv/kv_model_internal.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/msgpack_writer.h"

void kv_model_quotas_free (kv_model_quota_t *quotas, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        dt_buffer_deinit (&quotas[i].path);
    }
    free (quotas);
}

kv_model_quota_t *kv_model_quotas_copy (const kv_model_t *self)
{
    kv_model_quota_t *copy = dt_zalloc (self->quota_count + 1, sizeof *copy);
    for (size_t i = 0; i < self->quota_count; i++) {
        const dt_buffer_t *path = &self->quotas[i].path;
        copy[i].limits = self->quotas[i].limits;
        dt_buffer_append (&copy[i].path, path->data, path->bytes);
    }
    return copy;
}

void kv_model_quotas_renew (kv_model_t *self)
{
    static const uint8_t top[] = "@quota";
    const size_t top_bytes = sizeof top - 1;
    kv_model_quotas_free (self->quotas, self->quota_count);
    self->quotas = NULL;
    self->quota_count = 0;
    for (size_t i = 0; self->agreed.quotas && i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        kv_model_quota_t quota = {0};
        if (kv_model_below (node, top, top_bytes) && !node->directory && !node->mount &&
            !kv_model_temporary (node) &&
            kv_model_parent_bytes (node->path, node->path_bytes) == top_bytes &&
            protocol_quota_name_read (node->path + top_bytes + 1, node->path_bytes - top_bytes - 1,
                                      &quota.path) &&
            protocol_quota_read (node->value, node->value_bytes, &quota.limits) &&
            quota.limits.disk_max == PROTOCOL_QUOTA_NONE) {
            self->quotas = dt_realloc (self->quotas, (self->quota_count + 1) * sizeof quota);
            self->quotas[self->quota_count++] = quota;
        } else {
            dt_buffer_deinit (&quota.path);
        }
    }
}

bool kv_model_may_stand (const kv_model_t *self, msgpack_slice_t path, msgpack_slice_t value)
{
    if (!self->agreed.quotas || path.bytes < 8 || memcmp (path.data, "@quota.", 7) != 0 ||
        memchr (path.data + 7, '.', path.bytes - 7)) {
        return true;
    }
    protocol_quota_t quota;
    dt_buffer_t of = {0};
    bool sound = protocol_quota_name_read (path.data + 7, path.bytes - 7, &of) &&
                 protocol_quota_read (value.data, value.bytes, &quota) &&
                 quota.disk_max == PROTOCOL_QUOTA_NONE;
    dt_buffer_deinit (&of);
    return sound;
}

static void s_use (const kv_model_t *self, const dt_buffer_t *path, uint64_t *keys, uint64_t *bytes)
{
    *keys = *bytes = 0;
    for (size_t i = 0; i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        if (kv_model_below (node, path->data, path->bytes)) {
            size_t parent = kv_model_parent_bytes (node->path, node->path_bytes);
            *keys += 1;
            *bytes += node->path_bytes - parent - (parent > 0) + node->value_bytes;
        }
    }
}

static bool s_spans (const kv_model_t *self, const kv_model_quota_t *quota)
{
    for (const kv_model_node_t *node = self->nodes; node < self->nodes + self->count; node++) {
        if (node->mount && node->value[0] != '0' &&
            (kv_model_below (node, quota->path.data, quota->path.bytes) ||
             node == kv_model_find (self, quota->path.data, quota->path.bytes))) {
            return true;
        }
    }
    return false;
}

bool kv_model_over_quota (kv_model_t *before, const kv_model_t *after, size_t above_bytes)
{
    const kv_model_quota_t *lowest = NULL;
    bool is_over = false;
    for (size_t i = 0; i < before->quota_count; i++) {
        const kv_model_quota_t *quota = &before->quotas[i];
        uint64_t keys_before, keys, bytes_before, bytes;
        s_use (before, &quota->path, &keys_before, &bytes_before);
        s_use (after, &quota->path, &keys, &bytes);
        if ((keys > keys_before && keys > quota->limits.keys_max) ||
            (bytes > bytes_before && bytes > quota->limits.bytes_max)) {
            is_over = true;
            if (quota->path.bytes < above_bytes &&
                (!lowest || quota->path.bytes > lowest->path.bytes)) {
                lowest = quota;
            }
        }
    }
    before->needs_figures |= before->agreed.has_level_11 && lowest && s_spans (before, lowest);
    return is_over;
}

static void s_write_max (uint64_t most, dt_buffer_t *reply)
{
    if (most == UINT64_MAX) {
        msgpack_write_nil (reply);
    } else {
        msgpack_write_uint (reply, most);
    }
}

// The first quota behind a path in their order, or at it; NULL: there is none.
static const kv_model_quota_t *s_next (const kv_model_t *self, msgpack_slice_t path, bool at)
{
    const kv_model_quota_t *first = NULL;
    for (size_t i = 0; i < self->quota_count; i++) {
        const dt_buffer_t *one = &self->quotas[i].path;
        int order = kv_model_path_order (one->data, one->bytes, path.data, path.bytes);
        if ((order > 0 || (at && order == 0)) &&
            (!first || kv_model_path_order (one->data, one->bytes, first->path.data,
                                            first->path.bytes) < 0)) {
            first = &self->quotas[i];
        }
    }
    return first;
}

int kv_model_read_quotas (const kv_model_t *self, const kv_model_request_t *request,
                          dt_buffer_t *reply)
{
    kv_model_t *now = kv_model_copy (self); // those that hold next
    kv_model_quotas_renew (now);
    dt_buffer_t items = {0};
    uint32_t count = 0;
    size_t bytes = 0;
    const msgpack_slice_t top = request->path;
    const bool goes_on =
        request->after.data &&
        kv_model_path_order (request->after.data, request->after.bytes, top.data, top.bytes) >= 0;
    const kv_model_quota_t *quota = s_next (now, goes_on ? request->after : top, !goes_on);
    const kv_model_quota_t *last = NULL;
    for (; quota; count++) {
        const dt_buffer_t *path = &quota->path;
        const kv_model_node_t node = {.path = path->data, .path_bytes = path->bytes};
        if (!kv_model_below (&node, top.data, top.bytes) &&
            kv_model_path_order (path->data, path->bytes, top.data, top.bytes) != 0) {
            quota = NULL;
            break;
        }
        if (count == request->items_max || bytes >= self->limits.list_bytes_max) {
            break;
        }
        uint64_t keys, used;
        s_use (now, path, &keys, &used);
        msgpack_write_array (&items, 6);
        msgpack_write_bin (&items, path->data, (uint32_t) path->bytes);
        msgpack_write_uint (&items, keys);
        s_write_max (quota->limits.keys_max, &items);
        msgpack_write_uint (&items, used);
        s_write_max (quota->limits.bytes_max, &items);
        msgpack_write_uint (&items, quota->limits.warn_percent);
        bytes += path->bytes;
        last = quota;
        quota = s_next (now, (msgpack_slice_t){path->data, path->bytes}, false);
    }
    msgpack_write_array (reply, 2);
    msgpack_write_array (reply, count);
    dt_buffer_append (reply, items.data, items.bytes);
    if (quota && last) {
        msgpack_write_bin (reply, last->path.data, (uint32_t) last->path.bytes);
    } else {
        msgpack_write_nil (reply);
    }
    dt_buffer_deinit (&items);
    kv_model_destroy (&now);
    return DTKV_SUCCESS;
}
