#include "dtkv/core/tree/dtkv_switches.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_index.h"

dtkv_switch_mount_t dtkv_switch_mount_at (const dtkv_tree_t *tree, size_t at)
{
    const dtkv_mount_t *mount = dtkv_mounts_at (&tree->mounts, at);
    const dtkv_node_t *node = dtkv_tree_find (tree, mount->path, mount->path_bytes);
    dt_assert (node || mount->group == 0);
    return (dtkv_switch_mount_t){
        {mount->path, mount->path_bytes}, mount->group, node ? node->modify_index : 0};
}

void dtkv_switch_write_mounts (const dtkv_tree_t *tree, msgpack_slice_t top, dt_buffer_t *run)
{
    const dt_ranked_t *mounts = &tree->mounts.items;
    const size_t end = dtkv_by_path_end (mounts, top.data, top.bytes);
    for (size_t i = dtkv_by_path_before (mounts, top.data, top.bytes); i < end; i++) {
        const dtkv_switch_mount_t mount = dtkv_switch_mount_at (tree, i);
        msgpack_write_bin (run, mount.path.data, (uint32_t) mount.path.bytes);
        msgpack_write_uint (run, mount.group);
        msgpack_write_uint (run, mount.modify_index);
    }
}

bool dtkv_switch_next_mount (msgpack_cursor_t *run, dtkv_switch_mount_t *mount)
{
    if (msgpack_cursor_left (run) == 0) {
        return false;
    }
    mount->path = msgpack_cursor_bytes (run);
    mount->group = (uint32_t) msgpack_cursor_uint (run);
    mount->modify_index = msgpack_cursor_uint (run);
    dt_assert (run->rc == 0);
    return true;
}

static void s_release (dtkv_switch_t *item)
{
    free (item->path);
    free ((void *) item->enclaves.data);
    free ((void *) item->mounts.data);
}

void dtkv_switches_deinit (dtkv_switches_t *self)
{
    for (uint32_t i = 0; i < self->count; i++) {
        s_release (&self->items[i]);
    }
    free (self->items);
    dt_buffer_deinit (&self->skips);
    *self = (dtkv_switches_t){0};
}

static void s_drop_skips (dtkv_switches_t *self, uint64_t floor)
{
    dtkv_skip_t *skips = (dtkv_skip_t *) self->skips.data;
    size_t kept = 0;
    for (size_t i = 0; i < self->skips.bytes / sizeof *skips; i++) {
        if (skips[i].next >= floor) {
            skips[kept++] = skips[i];
        }
    }
    self->skips.bytes = kept * sizeof *skips;
}

void dtkv_switches_skip (dtkv_switches_t *self, dtkv_skip_t skip)
{
    dt_assert (skip.last < skip.next);
    // A target that only keeps up with a busy source skips a few indexes with each page.
    if (skip.next - skip.last >= PROTOCOL_INDEX_DISTANCE / 16) {
        dt_buffer_append (&self->skips, &skip, sizeof skip);
    }
}

void dtkv_switches_trim (dtkv_switches_t *self, uint64_t floor)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        if (self->items[i].index < floor) {
            s_release (&self->items[i]);
        } else {
            self->items[kept++] = self->items[i];
        }
    }
    self->count = kept;
    s_drop_skips (self, floor);
}

void dtkv_switches_add (dtkv_switches_t *self, const dtkv_switch_t *added, uint64_t floor)
{
    dt_assert (self->count == 0 || self->items[self->count - 1].index < added->index);
    dtkv_switches_trim (self, floor);
    const uint32_t kept = self->count;
    self->items = dt_realloc (self->items, (kept + 1) * sizeof *self->items);
    self->items[kept] = *added;
    self->items[kept].path = dt_memdup (added->path, added->path_bytes);
    self->items[kept].enclaves.data =
        added->enclaves.bytes > 0 ? dt_memdup (added->enclaves.data, added->enclaves.bytes) : NULL;
    self->items[kept].mounts.data =
        added->mounts.bytes > 0 ? dt_memdup (added->mounts.data, added->mounts.bytes) : NULL;
    self->count = kept + 1;
}

// The length of an enclave that is at, above or below a path; 0 if there is none.
static size_t s_find_enclave (const dtkv_switch_t *self, const uint8_t *path, size_t bytes)
{
    if (self->enclaves.bytes == 0) {
        return 0;
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, self->enclaves.data, self->enclaves.bytes);
    while (msgpack_cursor_left (&cursor) > 0) {
        const msgpack_slice_t enclave = msgpack_cursor_bytes (&cursor);
        dt_assert (cursor.rc == 0);
        if (dtkv_path_is_below (path, bytes, enclave.data, enclave.bytes) ||
            dtkv_path_is_below (enclave.data, enclave.bytes, path, bytes)) {
            return enclave.bytes;
        }
    }
    return 0;
}

bool dtkv_switch_joins (const dtkv_switch_t *self, const uint8_t *path, size_t bytes)
{
    return s_find_enclave (self, path, bytes) > bytes;
}

bool dtkv_switch_covers (const dtkv_switch_t *self, const uint8_t *path, size_t bytes)
{
    if (!dtkv_path_is_below (path, bytes, self->path, self->path_bytes)) {
        return false;
    }
    const size_t enclave_bytes = s_find_enclave (self, path, bytes);
    return enclave_bytes == 0 || enclave_bytes > bytes;
}

bool dtkv_switch_is_below (const dtkv_switch_t *self, const uint8_t *path, size_t bytes)
{
    return bytes < self->path_bytes &&
           dtkv_path_is_below (self->path, self->path_bytes, path, bytes);
}

const dtkv_switch_t *dtkv_switches_next (const dtkv_switches_t *self, const uint8_t *path,
                                         size_t bytes, uint64_t index)
{
    for (uint32_t i = 0; i < self->count; i++) {
        if (self->items[i].index > index && dtkv_switch_covers (&self->items[i], path, bytes)) {
            return &self->items[i];
        }
    }
    return NULL;
}

const dtkv_switch_t *dtkv_switches_last_arrival (const dtkv_switches_t *self, const uint8_t *path,
                                                 size_t bytes, uint64_t until)
{
    for (uint32_t i = self->count; i > 0; i--) {
        const dtkv_switch_t *moved = &self->items[i - 1];
        if (moved->is_arrival && moved->index <= until && dtkv_switch_covers (moved, path, bytes)) {
            return moved;
        }
    }
    return NULL;
}

bool dtkv_switches_is_foreign (const dtkv_switches_t *self, const dtkv_switch_t *arrival,
                               uint64_t index)
{
    if (arrival && index < arrival->index) {
        return index > arrival->source_index && !dtkv_switch_translates (arrival, index);
    }
    const dtkv_skip_t *skips = (const dtkv_skip_t *) self->skips.data;
    for (size_t i = 0; i < self->skips.bytes / sizeof *skips; i++) {
        if (index > skips[i].last && index < skips[i].next - 1) {
            return true;
        }
    }
    return false;
}

uint32_t dtkv_switches_start (const dtkv_switches_t *self, const uint8_t *path, size_t bytes,
                              uint64_t index)
{
    for (uint32_t i = self->count; i > 0 && self->items[i - 1].index > index; i--) {
        const dtkv_switch_t *moved = &self->items[i - 1];
        if (dtkv_switch_translates (moved, index) && dtkv_switch_covers (moved, path, bytes)) {
            return i - 1;
        }
    }
    return 0;
}

bool dtkv_switches_look_back (const dtkv_switches_t *self, const uint8_t *path, size_t bytes,
                              bool is_recursive, uint64_t *index)
{
    for (uint32_t i = dtkv_switches_start (self, path, bytes, *index); i < self->count; i++) {
        const dtkv_switch_t *later = &self->items[i];
        if (later->index <= *index) {
            continue;
        }
        if (is_recursive &&
            (dtkv_switch_is_below (later, path, bytes) || dtkv_switch_joins (later, path, bytes))) {
            return false;
        }
        if (dtkv_switch_covers (later, path, bytes)) {
            if (!dtkv_switch_translates (later, *index)) {
                return false;
            }
            *index = later->index;
        }
    }
    return true;
}
