#include "storage/vfs/vfs_tree.h"

#include "base/dt_buffer.h"
#include "base/dt_error.h"

// Paths, each with a terminating zero.
typedef struct {
    dt_buffer_t current;       // The directory that is being listed.
    dt_buffer_t files;         // Its files.
    dt_buffer_t directories;   // All that were found, each after its parent.
    const char *const *spared; // Names in `current`; or NULL.
} s_walk_t;

static void s_note (void *argument, const char *name, bool is_directory)
{
    s_walk_t *walk = argument;
    for (const char *const *spared = walk->spared; spared && *spared; spared++) {
        if (strcmp (name, *spared) == 0) {
            return;
        }
    }
    dt_buffer_t *paths = is_directory ? &walk->directories : &walk->files;
    dt_buffer_printf (paths, "%s/%s", (const char *) walk->current.data, name);
    dt_buffer_append (paths, "", 1);
}

static const char *s_pop (dt_buffer_t *paths)
{
    do {
        paths->bytes--;
    } while (paths->bytes > 0 && paths->data[paths->bytes - 1] != 0);
    return (const char *) paths->data + paths->bytes;
}

int vfs_tree_clear (vfs_t *vfs, const char *path, const char *const *spared)
{
    s_walk_t walk = {.spared = spared};
    const size_t top_bytes = strlen (path) + 1;
    int rc = 0;
    dt_buffer_append (&walk.directories, path, top_bytes);
    for (size_t at = 0; rc == 0 && at < walk.directories.bytes; at += walk.current.bytes) {
        const char *next = (const char *) walk.directories.data + at;
        dt_buffer_clear (&walk.current);
        dt_buffer_append (&walk.current, next, strlen (next) + 1);
        rc = vfs->ops->list (vfs, (const char *) walk.current.data, s_note, &walk);
        walk.spared = NULL;
        rc = rc == DT_ERR_NOT_FOUND && at == 0 ? 0 : rc;
        while (rc == 0 && walk.files.bytes > 0) {
            rc = vfs->ops->unlink (vfs, s_pop (&walk.files));
        }
    }
    while (rc == 0 && walk.directories.bytes > top_bytes) {
        rc = vfs->ops->rmdir (vfs, s_pop (&walk.directories));
    }
    dt_buffer_deinit (&walk.current);
    dt_buffer_deinit (&walk.files);
    dt_buffer_deinit (&walk.directories);
    return rc;
}

int vfs_tree_remove (vfs_t *vfs, const char *path)
{
    int rc = vfs_tree_clear (vfs, path, NULL);
    if (rc == 0) {
        rc = vfs->ops->rmdir (vfs, path);
        rc = rc == DT_ERR_NOT_FOUND ? 0 : rc;
    }
    return rc;
}
