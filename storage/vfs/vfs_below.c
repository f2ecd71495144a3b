#include "storage/vfs/vfs_below.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"

static vfs_t *s_outer (vfs_t *vfs)
{
    return ((vfs_below_t *) vfs)->outer;
}

// The caller frees the result.
static char *s_outer_path (vfs_t *vfs, const char *path)
{
    const char *directory = ((vfs_below_t *) vfs)->directory;
    size_t bytes = strlen (directory) + strlen (path) + sizeof "/";
    char *whole = dt_malloc (bytes);
    snprintf (whole, bytes, "%s%s%s", directory, *path ? "/" : "", path);
    return whole;
}

static int s_rename (vfs_t *vfs, const char *from, const char *to)
{
    char *whole_from = s_outer_path (vfs, from);
    char *whole_to = s_outer_path (vfs, to);
    int rc = s_outer (vfs)->ops->rename (s_outer (vfs), whole_from, whole_to);
    free (whole_to);
    free (whole_from);
    return rc;
}

static int s_open (vfs_t *vfs, const char *path, int flags, vfs_file_t **file)
{
    char *whole = s_outer_path (vfs, path);
    int rc = s_outer (vfs)->ops->open (s_outer (vfs), whole, flags, file);
    free (whole);
    return rc;
}

static int s_unlink (vfs_t *vfs, const char *path)
{
    char *whole = s_outer_path (vfs, path);
    int rc = s_outer (vfs)->ops->unlink (s_outer (vfs), whole);
    free (whole);
    return rc;
}

static int s_mkdir (vfs_t *vfs, const char *path)
{
    char *whole = s_outer_path (vfs, path);
    int rc = s_outer (vfs)->ops->mkdir (s_outer (vfs), whole);
    free (whole);
    return rc;
}

static int s_rmdir (vfs_t *vfs, const char *path)
{
    char *whole = s_outer_path (vfs, path);
    int rc = s_outer (vfs)->ops->rmdir (s_outer (vfs), whole);
    free (whole);
    return rc;
}

static int s_sync_directory (vfs_t *vfs, const char *path)
{
    char *whole = s_outer_path (vfs, path);
    int rc = s_outer (vfs)->ops->sync_directory (s_outer (vfs), whole);
    free (whole);
    return rc;
}

static int s_list (vfs_t *vfs, const char *path, vfs_list_fn *fn, void *argument)
{
    char *whole = s_outer_path (vfs, path);
    int rc = s_outer (vfs)->ops->list (s_outer (vfs), whole, fn, argument);
    free (whole);
    return rc;
}

static int s_lock (vfs_t *vfs, const char *path, int flags)
{
    char *whole = s_outer_path (vfs, path);
    int rc = s_outer (vfs)->ops->lock (s_outer (vfs), whole, flags);
    free (whole);
    return rc;
}

static int s_free_bytes (vfs_t *vfs, const char *path, uint64_t *bytes)
{
    char *whole = s_outer_path (vfs, path);
    int rc = s_outer (vfs)->ops->free_bytes (s_outer (vfs), whole, bytes);
    free (whole);
    return rc;
}

// No file ever points to this table, so it has no functions for files.
static const vfs_ops_t s_ops = {
    .rename = s_rename,
    .open = s_open,
    .unlink = s_unlink,
    .mkdir = s_mkdir,
    .rmdir = s_rmdir,
    .sync_directory = s_sync_directory,
    .list = s_list,
    .lock = s_lock,
    .free_bytes = s_free_bytes,
};

vfs_t *vfs_below_init (vfs_below_t *self, vfs_t *outer, const char *directory)
{
    *self = (vfs_below_t){.base = {&s_ops}, .outer = outer, .directory = directory};
    return &self->base;
}
