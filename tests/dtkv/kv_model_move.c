#include "tests/dtkv/kv_model_internal.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "raft/session/dtkv_result.h"

// Would what is created at a path end with a temporary directory?
static bool s_ends (const kv_model_t *self, msgpack_slice_t path)
{
    size_t have = path.bytes;
    do {
        have = kv_model_parent_bytes (path.data, have);
    } while (!kv_model_find (self, path.data, have));
    return kv_model_find (self, path.data, have)->directory &&
           kv_model_temporary_above (self, path.data, have);
}

int kv_model_move (kv_model_t *self, msgpack_slice_t from, msgpack_slice_t to, uint64_t flags)
{
    const kv_model_node_t *node = kv_model_find (self, from.data, from.bytes);
    const kv_model_node_t *there = kv_model_find (self, to.data, to.bytes);
    const kv_model_node_t target = {.path = (uint8_t *) to.data, .path_bytes = to.bytes};
    if (from.bytes == 0 || !node) {
        return from.bytes == 0 ? DTKV_INVALID_KEY : DTKV_NOT_FOUND;
    }
    if (kv_model_mount_below (self, from)) {
        return DTKV_MOUNT_POINT;
    }
    const int refusal = kv_model_judge_tested (
        self, from, kv_model_count_below (self, from.data, from.bytes), true);
    if (refusal) {
        return refusal;
    }
    if (kv_model_below (&target, from.data, from.bytes)) {
        return DTKV_INVALID_KEY;
    }
    if (there) {
        return there->directory ? DTKV_DIR_EXISTS : DTKV_VALUE_EXISTS;
    }
    size_t count = kv_model_count_below (self, from.data, from.bytes) + 1;
    if (count > self->removals_left) {
        return DTKV_BATCH_TOO_LARGE;
    }
    size_t first = (size_t) (node - self->nodes);
    kv_model_node_t *moved = dt_zalloc (count, sizeof moved[0]);
    int code = 0;
    for (size_t i = 0; i < count; i++) {
        const kv_model_node_t *old = &self->nodes[first + i];
        moved[i] = *old;
        moved[i].path_bytes = old->path_bytes - from.bytes + to.bytes;
        moved[i].path = dt_zalloc (1, moved[i].path_bytes);
        memcpy (moved[i].path, to.data, to.bytes);
        memcpy (moved[i].path + to.bytes, old->path + from.bytes, old->path_bytes - from.bytes);
        moved[i].value = dt_memdup (old->value, old->value_bytes);
        int wrong =
            kv_model_check_path (self, (msgpack_slice_t){moved[i].path, moved[i].path_bytes});
        if (!wrong && (old->lock || kv_model_temporary (old))) {
            wrong = old->lock ? DTKV_IS_LOCK_NODE : DTKV_IS_TEMP_NODE;
        }
        code = code ? code : wrong;
    }
    if (!code && s_ends (self, to)) {
        code = DTKV_UNDER_TEMP_DIR;
    }
    code = code ? code : kv_model_make_room (self, to, flags);
    if (code) {
        for (size_t i = 0; i < count; i++) {
            kv_model_node_free (&moved[i]);
        }
        free (moved);
        return code;
    }
    self->removals_left -= count;
    kv_model_cut (self, from.data, from.bytes);
    moved[0].modify_index = self->entry->index;
    moved[0].modify_ms = self->entry->wall_ms;
    moved[0].writer = self->entry->principal;
    for (size_t i = 0; i < count; i++) {
        // s_add counts the parent's child version up: right for the first only.
        kv_model_node_t *parent = kv_model_find (
            self, moved[i].path, kv_model_parent_bytes (moved[i].path, moved[i].path_bytes));
        uint64_t child_version = parent->child_version;
        kv_model_add (self, moved[i].path, moved[i].path_bytes, moved[i].directory,
                      (msgpack_slice_t){0});
        kv_model_node_t *added = kv_model_find (self, moved[i].path, moved[i].path_bytes);
        kv_model_node_free (added);
        *added = moved[i];
        kv_model_find (self, moved[i].path,
                       kv_model_parent_bytes (moved[i].path, moved[i].path_bytes))
            ->child_version = i == 0 ? child_version + 1 : child_version;
    }
    free (moved);
    return DTKV_SUCCESS;
}
