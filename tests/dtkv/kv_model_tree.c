#include "tests/dtkv/kv_model_internal.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "raft/session/dtkv_result.h"

int kv_model_path_order (const uint8_t *a, size_t a_bytes, const uint8_t *b, size_t b_bytes)
{
    for (size_t i = 0;; i++) {
        if (i == a_bytes || i == b_bytes) {
            return (a_bytes > i) - (b_bytes > i);
        }
        if (a[i] != b[i]) {
            int left = a[i] == '.' ? -1 : a[i];
            int right = b[i] == '.' ? -1 : b[i];
            return left < right ? -1 : 1;
        }
    }
}

bool kv_model_below (const kv_model_node_t *node, const uint8_t *path, size_t bytes)
{
    if (bytes == 0) {
        return node->path_bytes > 0;
    }
    return node->path_bytes > bytes && memcmp (node->path, path, bytes) == 0 &&
           node->path[bytes] == '.';
}

size_t kv_model_parent_bytes (const uint8_t *path, size_t bytes)
{
    while (bytes > 0 && path[bytes - 1] != '.') {
        bytes--;
    }
    return bytes ? bytes - 1 : 0;
}

int kv_model_check_path (const kv_model_t *self, msgpack_slice_t path)
{
    if (path.bytes > self->limits.key_bytes_max) {
        return DTKV_KEY_TOO_LONG;
    }
    size_t segments = path.bytes ? 1 : 0;
    size_t length = 0;
    for (size_t i = 0; i < path.bytes; i++) {
        if (path.data[i] != '.') {
            length++;
        } else if (length == 0) {
            return DTKV_INVALID_KEY;
        } else {
            segments++;
            length = 0;
        }
    }
    if (path.bytes && length == 0) {
        return DTKV_INVALID_KEY;
    }
    return segments > self->limits.depth_max ? DTKV_KEY_TOO_LONG : 0;
}

static size_t s_place (const kv_model_t *self, const uint8_t *path, size_t bytes)
{
    size_t i = 0;
    while (i < self->count &&
           kv_model_path_order (self->nodes[i].path, self->nodes[i].path_bytes, path, bytes) < 0) {
        i++;
    }
    return i;
}

kv_model_node_t *kv_model_find (const kv_model_t *self, const uint8_t *path, size_t bytes)
{
    size_t i = s_place (self, path, bytes);
    if (i < self->count && self->nodes[i].path_bytes == bytes &&
        (bytes == 0 || memcmp (self->nodes[i].path, path, bytes) == 0)) {
        return &self->nodes[i];
    }
    return NULL;
}

void kv_model_node_free (kv_model_node_t *node)
{
    free (node->path);
    free (node->value);
}

void kv_model_add (kv_model_t *self, const uint8_t *path, size_t bytes, bool directory,
                   msgpack_slice_t value)
{
    size_t i = s_place (self, path, bytes);
    self->nodes = dt_realloc (self->nodes, (self->count + 1) * sizeof self->nodes[0]);
    memmove (self->nodes + i + 1, self->nodes + i, (self->count - i) * sizeof self->nodes[0]);
    self->count++;
    self->nodes[i] = (kv_model_node_t){
        .path = dt_memdup (path, bytes),
        .path_bytes = bytes,
        .directory = directory,
        .value = dt_memdup (value.data, value.bytes),
        .value_bytes = value.bytes,
        .create_index = self->entry->index,
        .modify_index = self->entry->index,
        .version = 1,
        .create_ms = self->entry->wall_ms,
        .modify_ms = self->entry->wall_ms,
        .writer = self->entry->principal,
    };
    kv_model_find (self, path, kv_model_parent_bytes (path, bytes))->child_version++;
}

size_t kv_model_count_below (const kv_model_t *self, const uint8_t *path, size_t bytes)
{
    size_t count = 0;
    for (size_t i = 0; i < self->count; i++) {
        count += kv_model_below (&self->nodes[i], path, bytes);
    }
    return count;
}

void kv_model_cut (kv_model_t *self, const uint8_t *path, size_t bytes)
{
    size_t kept = 0;
    for (size_t i = 0; i < self->count; i++) {
        kv_model_node_t *node = &self->nodes[i];
        bool self_or_below = kv_model_below (node, path, bytes) ||
                             (node->path_bytes == bytes && memcmp (node->path, path, bytes) == 0);
        if (self_or_below) {
            kv_model_node_free (node);
        } else {
            self->nodes[kept++] = *node;
        }
    }
    self->count = kept;
    kv_model_find (self, path, kv_model_parent_bytes (path, bytes))->child_version++;
}

void kv_model_cut_node (kv_model_t *self, size_t i)
{
    uint8_t *path = dt_memdup (self->nodes[i].path, self->nodes[i].path_bytes);
    kv_model_cut (self, path, self->nodes[i].path_bytes);
    free (path);
}

void kv_model_stamp (const kv_model_t *self, kv_model_node_t *node)
{
    node->modify_index = self->entry->index;
    node->modify_ms = self->entry->wall_ms;
    node->writer = self->entry->principal;
    node->version++;
}
