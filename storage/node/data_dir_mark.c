// data_dir_mark - an empty file beside a group's directory: the group was complete once, so what is
// missing in there now was lost [DISK-13].

#include <stdio.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "storage/node/data_dir.h"

enum { MARK_PATH_BYTES = 1024 };

void data_dir_mark_path (char *path, size_t bytes, const char *group_path)
{
    int written = snprintf (path, bytes, "%s.known", group_path);
    dt_assert (written >= 0 && (size_t) written < bytes);
}

int data_dir_is_marked (vfs_t *vfs, const char *group_path, bool *marked)
{
    char path[MARK_PATH_BYTES];
    vfs_file_t *file = NULL;
    data_dir_mark_path (path, sizeof path, group_path);
    int rc = vfs->ops->open (vfs, path, VFS_READ, &file);
    if (rc == 0) {
        (void) file->ops->close (file); // opened for reading: nothing can be lost
    }
    if (rc == 0 || rc == DT_ERR_NOT_FOUND) {
        *marked = rc == 0;
        rc = 0;
    }
    return rc;
}

static int s_sync_parent (vfs_t *vfs, const char *group_path)
{
    char parent[MARK_PATH_BYTES];
    const char *slash = strrchr (group_path, '/');
    snprintf (parent, sizeof parent, "%.*s", slash ? (int) (slash - group_path) : 0, group_path);
    return vfs->ops->sync_directory (vfs, parent);
}

int data_dir_mark (vfs_t *vfs, const char *group_path)
{
    char path[MARK_PATH_BYTES];
    vfs_file_t *file = NULL;
    data_dir_mark_path (path, sizeof path, group_path);
    int rc = vfs->ops->open (vfs, path, VFS_WRITE | VFS_CREATE, &file);
    if (rc == 0) {
        rc = file->ops->close (file); // it has no content that could be lost
    }
    rc = rc == DT_ERR_EXISTS ? 0 : rc;
    return rc ? rc : s_sync_parent (vfs, group_path);
}

// --- what is missing -----------------------------------------------------------------------------

static bool s_ends_with (const char *name, const char *suffix)
{
    size_t bytes = strlen (name);
    size_t suffix_bytes = strlen (suffix);
    return bytes > suffix_bytes && strcmp (name + bytes - suffix_bytes, suffix) == 0;
}

static void s_note_remains (void *argument, const char *name, bool is_directory)
{
    bool *found = argument;
    if (!is_directory && (s_ends_with (name, ".log") || s_ends_with (name, ".snapshot"))) {
        *found = true;
    }
}

// Does a directory of the group hold a log segment or a snapshot? Then *found becomes true.
static int s_find_remains (vfs_t *vfs, const char *group_path, const char *below, bool *found)
{
    char path[MARK_PATH_BYTES];
    snprintf (path, sizeof path, "%s/%s", group_path, below);
    int rc = vfs->ops->list (vfs, path, s_note_remains, found);
    return rc == DT_ERR_NOT_FOUND ? 0 : rc;
}

static int s_refuse (const dt_env_t *env, const char *group_path, const char *what)
{
    dt_log_error (
        env, "data",
        "%s/%s is missing, although the data directory shows that it existed: this node's votes or "
        "acknowledged writes are lost, so the node must not vote. Mount or restore %s/%s exactly "
        "as it was, or replace the node with one that has a new id (dtctl member replace)",
        group_path, what, group_path, what);
    return DT_ERR_CORRUPT;
}

int data_dir_see_hard_state_lost (vfs_t *vfs, const dt_env_t *env, const char *group_path)
{
    bool was_here = false;
    int rc = data_dir_is_marked (vfs, group_path, &was_here);
    if (rc == 0) {
        rc = s_find_remains (vfs, group_path, "log", &was_here);
    }
    if (rc == 0) {
        rc = s_find_remains (vfs, group_path, "snapshots", &was_here);
    }
    return rc == 0 && was_here ? s_refuse (env, group_path, "hard_state") : rc;
}

int data_dir_see_log_lost (vfs_t *vfs, const dt_env_t *env, const char *group_path, bool used)
{
    bool has_log = false;
    bool was_here = used;
    int rc = s_find_remains (vfs, group_path, "log", &has_log);
    if (rc == 0 && !has_log && !was_here) {
        rc = data_dir_is_marked (vfs, group_path, &was_here);
    }
    return rc == 0 && !has_log && was_here ? s_refuse (env, group_path, "log") : rc;
}
