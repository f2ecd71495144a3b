#include "storage/node/disk_reserve.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"

// One word, so that who keeps and who gives on another thread never see half of a change: a disk
// without reserve that is not called short would be filled up, and nobody would refill the reserve.
enum {
    WHOLE = 1,    // the file has all its blocks
    GIVING = 2,   // it is being removed
    IS_SHORT = 4, // see the header
};

struct disk_reserve {
    disk_reserve_options_t options;
    atomic_uint state; // of the above
};

disk_reserve_t *disk_reserve_new (const disk_reserve_options_t *options)
{
    disk_reserve_t *self = dt_zalloc (1, sizeof *self);
    self->options = *options;
    return self;
}

void disk_reserve_destroy (disk_reserve_t **self_p)
{
    free (*self_p);
    *self_p = NULL;
}

static int s_fill (const disk_reserve_t *self, vfs_file_t *file)
{
    uint64_t bytes = 0;
    int rc = file->ops->size (file, &bytes);
    if (rc == 0 && bytes != self->options.bytes) {
        rc = file->ops->truncate (file, 0);
        rc = rc ? rc : file->ops->allocate (file, self->options.bytes);
    }
    int close_rc = file->ops->close (file);
    return rc ? rc : close_rc;
}

// Reuse the file from an earlier run, or create it if that does not use up the last free space.
static int s_open (const disk_reserve_t *self, vfs_file_t **file)
{
    vfs_t *vfs = self->options.vfs;
    int rc = vfs->ops->open (vfs, self->options.path, VFS_WRITE, file);
    if (rc != DT_ERR_NOT_FOUND) {
        return rc;
    }
    uint64_t free_bytes = 0;
    rc = vfs->ops->free_bytes (vfs, "", &free_bytes);
    if (rc == 0 && free_bytes < self->options.bytes + self->options.bytes / 4) {
        rc = DT_ERR_NO_SPACE;
    }
    return rc ? rc : vfs->ops->open (vfs, self->options.path, VFS_WRITE | VFS_CREATE, file);
}

int disk_reserve_keep (disk_reserve_t *self)
{
    unsigned state = atomic_load (&self->state);
    if (state & GIVING) {
        return DT_ERR_NO_SPACE;
    }
    if (!(state & WHOLE)) {
        vfs_file_t *file;
        int rc = s_open (self, &file);
        rc = rc ? rc : s_fill (self, file);
        if (rc != 0) {
            return rc;
        }
        atomic_fetch_or (&self->state, WHOLE);
    }
    unsigned whole_and_short = WHOLE | IS_SHORT; // else it was given meanwhile
    if (atomic_compare_exchange_strong (&self->state, &whole_and_short, WHOLE)) {
        dt_log_info (self->options.env, "disk",
                     "the disk has free space again: all writes are accepted");
    }
    return 0;
}

bool disk_reserve_give (disk_reserve_t *self, vfs_t *vfs)
{
    unsigned before = atomic_load (&self->state);
    unsigned after;
    do {
        if (before & GIVING) {
            return true; // by the time the caller has tried again it may be done
        }
        after = IS_SHORT | (before & WHOLE ? GIVING : 0);
    } while (!atomic_compare_exchange_weak (&self->state, &before, after));
    if (!(before & IS_SHORT)) {
        dt_log_warn (
            self->options.env, "disk",
            "no space left on the disk: writes are refused, except removals and a few others such "
            "as locks and sessions; reads continue; free some space on the disk");
    }
    if (!(before & WHOLE)) {
        return false;
    }
    int rc = vfs->ops->unlink (vfs, self->options.path);
    if (rc == 0) {
        rc = vfs->ops->sync_directory (vfs, ""); // its blocks belong to the file until then
    }
    atomic_fetch_and (&self->state, ~(unsigned) GIVING);
    return rc == 0;
}

uint64_t disk_reserve_bytes (const disk_reserve_t *self)
{
    return self->options.bytes;
}

uint64_t disk_reserve_held (const disk_reserve_t *self)
{
    return atomic_load (&self->state) & WHOLE ? self->options.bytes : 0;
}

bool disk_reserve_is_short (const disk_reserve_t *self)
{
    return atomic_load_explicit (&self->state, memory_order_relaxed) & IS_SHORT;
}
