#include "storage/node/machine_files.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "storage/vfs/vfs_tree.h"

typedef struct {
    char text[DATA_DIR_PATH_BYTES + 64];
} s_path_t;

static const char s_marker[] = "/.committed";

static s_path_t s_path (const machine_files_t *self, const char *rest)
{
    s_path_t path;
    (void) snprintf (path.text, sizeof path.text, "%s/machine%s", self->parent, rest);
    return path;
}

static int s_sync (const machine_files_t *self)
{
    return self->vfs->ops->sync_directory (self->vfs, s_path (self, "").text);
}

static int s_touch_marker (machine_files_t *self, int flags)
{
    vfs_file_t *file;
    const int rc = self->vfs->ops->open (self->vfs, s_path (self, s_marker).text, flags, &file);
    self->is_marked = rc == 0;
    return rc ? rc : file->ops->close (file);
}

int machine_files_open (machine_files_t *self)
{
    vfs_t *vfs = self->vfs;
    int rc = s_touch_marker (self, VFS_READ);
    if (rc != DT_ERR_NOT_FOUND) {
        return rc;
    }
    rc = vfs->ops->mkdir (vfs, s_path (self, "").text);
    rc = rc ? rc : vfs->ops->sync_directory (vfs, self->parent);
    rc = rc ? rc : s_sync (self); // A marker that was removed must not come back.
    return rc ? rc : vfs_tree_clear (vfs, s_path (self, "").text, NULL);
}

int machine_files_mark (machine_files_t *self)
{
    if (self->is_marked) {
        return 0;
    }
    // The marker must not outlive the names of the machine's files.
    int rc = dt_planted (DT_PLANTED_MACHINE_MARKED_EARLY) ? 0 : s_sync (self);
    rc = rc ? rc : s_touch_marker (self, VFS_WRITE | VFS_CREATE);
    return rc ? rc : s_sync (self);
}

int machine_files_unmark (machine_files_t *self)
{
    const int rc = self->vfs->ops->unlink (self->vfs, s_path (self, s_marker).text);
    return rc == DT_ERR_NOT_FOUND ? 0 : rc;
}

int machine_files_set_aside (machine_files_t *self, uint64_t index)
{
    char suffix[32];
    (void) snprintf (suffix, sizeof suffix, "-%" PRIu64 ".old", index);
    const s_path_t aside = s_path (self, suffix);
    const int rc = vfs_tree_remove (self->vfs, aside.text);
    return rc ? rc : self->vfs->ops->rename (self->vfs, s_path (self, "").text, aside.text);
}
