// vfs_sim - mounts of the simulated disk, and what is done to names.

#include "storage/vfs/vfs_sim.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "storage/vfs/vfs_sim_internal.h"

static const vfs_ops_t s_ops;

static vfs_sim_t *s_self (vfs_t *vfs)
{
    return (vfs_sim_t *) vfs;
}

// Find or make the file that open is about.
static int s_open_node (vfs_sim_t *self, const char *path, int flags, uint32_t *slot)
{
    char name[SIM_NAME_BYTES_MAX + 1];
    uint32_t found = sim_path_node (self->disk, self->root, path);
    if (found != SIM_NODE_NONE) {
        if (sim_node (self, found)->is_directory) {
            return DT_ERR_IO;
        }
        if ((flags & VFS_CREATE) && !(flags & VFS_TRUNCATE)) {
            return DT_ERR_EXISTS;
        }
        if (flags & VFS_TRUNCATE) {
            sim_truncate_node (self, sim_node (self, found), 0);
        }
        *slot = found;
        return 0;
    }
    if (!(flags & VFS_CREATE)) {
        return DT_ERR_NOT_FOUND;
    }
    uint32_t parent = sim_path_parent (self->disk, self->root, path, name);
    if (parent == SIM_NODE_NONE) {
        return DT_ERR_NOT_FOUND;
    }
    *slot = sim_node_new (self->disk, false);
    sim_pending_add (self->disk, *slot, SIM_NODE_NONE, NULL, parent, name);
    return 0;
}

static int s_open (vfs_t *vfs, const char *path, int flags, vfs_file_t **file)
{
    vfs_sim_t *self = s_self (vfs);
    dt_assert (!(flags & VFS_CREATE) || (flags & VFS_WRITE));
    dt_assert (!(flags & VFS_TRUNCATE) || (flags & VFS_CREATE));
    sim_call_t call;
    uint32_t slot = SIM_NODE_NONE;
    int rc = sim_begin (&call, self, flags & VFS_CREATE ? VFS_SIM_CREATE : VFS_SIM_OPEN, 0);
    if (rc) {
        return rc;
    }
    rc = call.fault ? sim_fault (self, &self->disk->counters.other_errors, "open", call.fault)
                    : s_open_node (self, path, flags, &slot);
    if (rc) {
        return sim_end (&call, rc);
    }
    sim_file_t *opened = dt_zalloc (1, sizeof *opened);
    opened->base.ops = &s_ops;
    opened->mount = self;
    opened->node = slot;
    opened->writable = flags & VFS_WRITE;
    opened->next = self->files;
    self->files = opened;
    sim_node (self, slot)->opens++;
    rc = sim_end (&call, 0);
    if (rc == 0) {
        *file = &opened->base;
    }
    return rc;
}

// The file's node may go when no name leads to it.
static void s_let_go (sim_file_t *file)
{
    if (file->node != SIM_NODE_NONE) {
        sim_node (file->mount, file->node)->opens--;
        file->node = SIM_NODE_NONE;
    }
}

static int s_close (vfs_file_t *base)
{
    sim_file_t *file = sim_file_of (base);
    vfs_sim_t *self = file->mount;
    sim_file_t **link = &self->files;
    while (*link != file) {
        dt_assert (*link);
        link = &(*link)->next;
    }
    *link = file->next;
    s_let_go (file);
    free (file);
    return sim_dead (self) ? DT_ERR_CLOSED : 0;
}

static int s_rename_effect (vfs_sim_t *self, const char *from, const char *to)
{
    char from_name[SIM_NAME_BYTES_MAX + 1];
    char to_name[SIM_NAME_BYTES_MAX + 1];
    uint32_t from_parent = sim_path_parent (self->disk, self->root, from, from_name);
    uint32_t to_parent = sim_path_parent (self->disk, self->root, to, to_name);
    if (from_parent == SIM_NODE_NONE || to_parent == SIM_NODE_NONE) {
        return DT_ERR_NOT_FOUND;
    }
    uint32_t slot = sim_names_find (&sim_node (self, from_parent)->now, from_name);
    uint32_t replaced = sim_names_find (&sim_node (self, to_parent)->now, to_name);
    if (slot == SIM_NODE_NONE) {
        return DT_ERR_NOT_FOUND;
    }
    if (slot == replaced) {
        return 0;
    }
    if (replaced != SIM_NODE_NONE &&
        (sim_node (self, replaced)->is_directory || sim_node (self, slot)->is_directory)) {
        return DT_ERR_EXISTS;
    }
    sim_pending_add (self->disk, slot, from_parent, from_name, to_parent, to_name);
    return 0;
}

static int s_rename (vfs_t *vfs, const char *from, const char *to)
{
    vfs_sim_t *self = s_self (vfs);
    sim_call_t call;
    int rc = sim_begin (&call, self, VFS_SIM_RENAME, 0);
    if (rc) {
        return rc;
    }
    rc = call.fault ? sim_fault (self, &self->disk->counters.other_errors, "rename", call.fault)
                    : s_rename_effect (self, from, to);
    return sim_end (&call, rc);
}

static int s_remove_effect (vfs_sim_t *self, const char *path, bool directory)
{
    char name[SIM_NAME_BYTES_MAX + 1];
    uint32_t parent = sim_path_parent (self->disk, self->root, path, name);
    uint32_t slot = parent == SIM_NODE_NONE ? SIM_NODE_NONE
                                            : sim_names_find (&sim_node (self, parent)->now, name);
    if (slot == SIM_NODE_NONE) {
        return DT_ERR_NOT_FOUND;
    }
    if (sim_node (self, slot)->is_directory != directory) {
        return DT_ERR_IO;
    }
    if (sim_node (self, slot)->now.count) {
        return DT_ERR_EXISTS;
    }
    sim_pending_add (self->disk, slot, parent, name, SIM_NODE_NONE, NULL);
    return 0;
}

static int s_remove (vfs_t *vfs, const char *path, vfs_sim_op_t op)
{
    vfs_sim_t *self = s_self (vfs);
    sim_call_t call;
    int rc = sim_begin (&call, self, op, 0);
    if (rc) {
        return rc;
    }
    rc = call.fault ? sim_fault (self, &self->disk->counters.other_errors, "unlink", call.fault)
                    : s_remove_effect (self, path, op == VFS_SIM_RMDIR);
    return sim_end (&call, rc);
}

static int s_unlink (vfs_t *vfs, const char *path)
{
    return s_remove (vfs, path, VFS_SIM_UNLINK);
}

static int s_rmdir (vfs_t *vfs, const char *path)
{
    return s_remove (vfs, path, VFS_SIM_RMDIR);
}

static int s_mkdir_effect (vfs_sim_t *self, const char *path)
{
    char name[SIM_NAME_BYTES_MAX + 1];
    uint32_t slot = sim_path_node (self->disk, self->root, path);
    if (slot != SIM_NODE_NONE) {
        return sim_node (self, slot)->is_directory ? 0 : DT_ERR_EXISTS;
    }
    uint32_t parent = sim_path_parent (self->disk, self->root, path, name);
    if (parent == SIM_NODE_NONE) {
        return DT_ERR_NOT_FOUND;
    }
    slot = sim_node_new (self->disk, true);
    sim_pending_add (self->disk, slot, SIM_NODE_NONE, NULL, parent, name);
    return 0;
}

static int s_mkdir (vfs_t *vfs, const char *path)
{
    vfs_sim_t *self = s_self (vfs);
    sim_call_t call;
    int rc = sim_begin (&call, self, VFS_SIM_MKDIR, 0);
    if (rc) {
        return rc;
    }
    rc = call.fault ? sim_fault (self, &self->disk->counters.other_errors, "mkdir", call.fault)
                    : s_mkdir_effect (self, path);
    return sim_end (&call, rc);
}

static int s_sync_directory (vfs_t *vfs, const char *path)
{
    vfs_sim_t *self = s_self (vfs);
    sim_call_t call;
    int rc = sim_begin (&call, self, VFS_SIM_SYNC_DIRECTORY, 0);
    if (rc) {
        return rc;
    }
    uint32_t slot = sim_path_node (self->disk, self->root, path);
    if (slot == SIM_NODE_NONE) {
        rc = DT_ERR_NOT_FOUND;
    } else if (sim_sync_fails (self, &call)) {
        sim_pending_sync_failed (self->disk, slot);
        rc = sim_fault (self, &self->disk->counters.sync_errors, "sync of a directory",
                        call.fault ? call.fault : DT_ERR_IO);
    } else {
        sim_pending_sync (self->disk, slot);
    }
    return sim_end (&call, rc);
}

static int s_list (vfs_t *vfs, const char *path, vfs_list_fn *fn, void *argument)
{
    vfs_sim_t *self = s_self (vfs);
    sim_call_t call;
    int rc = sim_begin (&call, self, VFS_SIM_LIST, 0);
    if (rc) {
        return rc;
    }
    uint32_t slot = sim_path_node (self->disk, self->root, path);
    bool found = slot != SIM_NODE_NONE && sim_node (self, slot)->is_directory;
    sim_names_t names = {0};
    bool *is_directory = NULL;
    if (call.fault) {
        rc = sim_fault (self, &self->disk->counters.other_errors, "list", call.fault);
    } else if (!found) {
        rc = DT_ERR_NOT_FOUND;
    } else {
        // A copy: the callback may change the directory.
        sim_names_copy (&names, &sim_node (self, slot)->now);
        is_directory = dt_zalloc (names.count, sizeof *is_directory);
        for (uint32_t i = 0; i < names.count; i++) {
            is_directory[i] = sim_node (self, names.entries[i].node)->is_directory;
        }
    }
    rc = sim_end (&call, rc);
    for (uint32_t i = 0; rc == 0 && i < names.count; i++) {
        fn (argument, names.entries[i].name, is_directory[i]);
    }
    sim_names_deinit (&names);
    free (is_directory);
    return rc;
}

static int s_lock (vfs_t *vfs, const char *path, int flags)
{
    vfs_sim_t *self = s_self (vfs);
    vfs_sim_disk_t *disk = self->disk;
    (void) flags; // readers do not meet here
    if (sim_dead (self)) {
        return DT_ERR_CLOSED;
    }
    uint32_t slot = sim_path_node (disk, self->root, path);
    if (slot == SIM_NODE_NONE) {
        return DT_ERR_NOT_FOUND;
    }
    for (uint32_t i = 0; i < disk->lock_count; i++) {
        if (disk->locks[i].node == slot) {
            return disk->locks[i].mount == self ? 0 : DT_ERR_IN_USE;
        }
    }
    disk->locks = dt_realloc (disk->locks, (disk->lock_count + 1) * sizeof *disk->locks);
    disk->locks[disk->lock_count++] = (sim_lock_t){.node = slot, .mount = self};
    return 0;
}

static void s_unlock (vfs_sim_disk_t *disk, const vfs_sim_t *mount)
{
    uint32_t left = 0;
    for (uint32_t i = 0; i < disk->lock_count; i++) {
        if (disk->locks[i].mount != mount) {
            disk->locks[left++] = disk->locks[i];
        }
    }
    disk->lock_count = left;
}

static int s_free_bytes (vfs_t *vfs, const char *path, uint64_t *bytes)
{
    (void) path;
    vfs_sim_t *self = s_self (vfs);
    uint64_t capacity = self->disk->faults.capacity_bytes;
    uint64_t used = self->disk->used_pages * SIM_PAGE_BYTES;
    if (sim_dead (self)) {
        return DT_ERR_CLOSED;
    }
    if (capacity == 0) {
        *bytes = UINT64_C (1) << 50;
    } else {
        *bytes = used < capacity ? capacity - used : 0;
    }
    return 0;
}

static bool s_is_lost (vfs_t *vfs, const char *path, vfs_file_t *file)
{
    const vfs_sim_t *self = s_self (vfs);
    return !sim_dead (self) &&
           sim_path_node (self->disk, self->root, path) != sim_file_of (file)->node;
}

static const vfs_ops_t s_ops = {
    .open = s_open,
    .rename = s_rename,
    .unlink = s_unlink,
    .mkdir = s_mkdir,
    .rmdir = s_rmdir,
    .sync_directory = s_sync_directory,
    .list = s_list,
    .lock = s_lock,
    .free_bytes = s_free_bytes,
    .is_lost = s_is_lost,
    .close = s_close,
    .read = sim_file_read,
    .write = sim_file_write,
    .sync = sim_file_sync,
    .write_sync = sim_file_write_sync,
    .overlaps = sim_file_overlaps,
    .size = sim_file_size,
    .truncate = sim_file_truncate,
    .allocate = sim_file_allocate,
    .clear = sim_file_clear,
};

// Find or make the directory a mount sees as its root.
static uint32_t s_mount_root (vfs_sim_disk_t *disk, const char *root)
{
    uint32_t slot = sim_path_node (disk, 0, root);
    if (slot == SIM_NODE_NONE) {
        char name[SIM_NAME_BYTES_MAX + 1];
        uint32_t parent = sim_path_parent (disk, 0, root, name);
        dt_assert (parent != SIM_NODE_NONE);
        slot = sim_node_new (disk, true);
        sim_names_set (&disk->nodes[parent]->now, name, slot);
        sim_names_set (&disk->nodes[parent]->durable, name, slot);
    }
    dt_assert (disk->nodes[slot]->is_directory);
    return slot;
}

vfs_sim_t *vfs_sim_mount (vfs_sim_disk_t *disk, const char *root, vfs_sim_delay_fn *delay,
                          void *context)
{
    vfs_sim_t *self = dt_zalloc (1, sizeof *self);
    self->base.ops = &s_ops;
    self->disk = disk;
    self->delay = delay;
    self->context = context;
    self->root = s_mount_root (disk, root);
    self->next = disk->mounts;
    disk->mounts = self;
    return self;
}

void vfs_sim_set_delay (vfs_sim_t *self, vfs_sim_delay_fn *delay, void *context)
{
    self->delay = delay;
    self->context = context;
}

void vfs_sim_unmount (vfs_sim_t **self_p)
{
    vfs_sim_t *self = *self_p;
    if (!self) {
        return;
    }
    while (self->files) {
        s_close (&self->files->base);
    }
    vfs_sim_t **link = &self->disk->mounts;
    while (*link != self) {
        dt_assert (*link);
        link = &(*link)->next;
    }
    *link = self->next;
    s_unlock (self->disk, self);
    free (self);
    *self_p = NULL;
}

void vfs_sim_kill_mount (vfs_sim_t *self)
{
    self->dead = true;
    for (sim_file_t *file = self->files; file; file = file->next) {
        s_let_go (file);
    }
    s_unlock (self->disk, self);
}

void sim_mounts_kill (vfs_sim_disk_t *disk)
{
    for (vfs_sim_t *mount = disk->mounts; mount; mount = mount->next) {
        vfs_sim_kill_mount (mount);
    }
}

vfs_t *vfs_sim_vfs (vfs_sim_t *self)
{
    return &self->base;
}
