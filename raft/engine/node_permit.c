#include "raft/engine/node_permit.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "storage/node/data_dir.h"
#include "storage/vfs/vfs_posix.h"

enum { FORMAT = 1, TEXT_BYTES = 96 };

typedef struct {
    char text[PATH_MAX + 32];
} s_path_t;

static s_path_t s_path (const node_config_t *config, const char *name)
{
    s_path_t path;
    (void) snprintf (path.text, sizeof path.text, "%s/%s", config->data_dir, name);
    return path;
}

// What the open file must contain to be a permit. Returns the length, or -1.
static int s_expected (int fd, char text[TEXT_BYTES])
{
    struct statx file;
    if (statx (fd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME, &file) != 0) {
        return -1;
    }
    const bool has_birth = file.stx_mask & STATX_BTIME;
    return snprintf (text, TEXT_BYTES, "permit %d %" PRIu64 " %" PRId64 ".%09" PRIu32 "\n", FORMAT,
                     (uint64_t) file.stx_ino, has_birth ? (int64_t) file.stx_btime.tv_sec : 0,
                     has_birth ? file.stx_btime.tv_nsec : 0);
}

static bool s_has_permit (const node_config_t *config)
{
    const int fd = open (s_path (config, DATA_DIR_PERMIT_NAME).text, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    char expected[TEXT_BYTES], found[TEXT_BYTES];
    const int bytes = s_expected (fd, expected);
    const bool is_original = bytes > 0 && read (fd, found, sizeof found) == bytes &&
                             memcmp (expected, found, (size_t) bytes) == 0;
    (void) close (fd);
    return is_original;
}

// The file of the setting create-permit must be empty, so that a typo deletes nothing of value.
static bool s_has_named_permit (const node_config_t *config)
{
    struct stat file;
    return lstat (config->create_permit, &file) == 0 && S_ISREG (file.st_mode) && file.st_size == 0;
}

// Returns false and sets errno on failure.
static bool s_sync_parent (const char *path)
{
    s_path_t copy;
    (void) snprintf (copy.text, sizeof copy.text, "%s", path);
    const int folder = open (dirname (copy.text), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return folder >= 0 && (fsync (folder) | close (folder)) == 0;
}

static bool s_write (const char *path)
{
    const int fd = open (path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0644);
    if (fd < 0) {
        return false;
    }
    char text[TEXT_BYTES];
    const int bytes = s_expected (fd, text);
    const bool is_whole = bytes > 0 && write (fd, text, (size_t) bytes) == bytes && fsync (fd) == 0;
    return close (fd) == 0 && is_whole && s_sync_parent (path);
}

static void s_note_data (void *argument, const char *name, bool is_directory)
{
    (void) is_directory;
    *(bool *) argument |= !data_dir_is_no_data (name);
}

int node_permit_write (const node_config_t *config, const dt_env_t *env, node_complaint_t *why)
{
    if (config->join) {
        return node_complain (why, "this node joins a cluster (`join` or `seed`), so it does not "
                                   "create one; start it without --create");
    }
    // The first group is the node's default, so the members must not differ in the order.
    for (size_t i = 1; config->members->nodes_count > 1 && i < config->groups_count; i++) {
        if (config->groups[i] < config->groups[0]) {
            return node_complain (why, "groups: list the lowest id first, so that all members of "
                                       "the new cluster have the same default group");
        }
    }
    vfs_posix_t *posix = NULL;
    bool has_data = false;
    int rc = vfs_posix_make_root (config->data_dir, env);
    rc = rc ? rc : vfs_posix_new (config->data_dir, env, &posix);
    if (rc == 0) {
        vfs_t *vfs = vfs_posix_vfs (posix);
        rc = vfs->ops->list (vfs, "", s_note_data, &has_data);
    }
    vfs_posix_destroy (&posix);
    if (has_data) {
        return node_complain (why,
                              "%s is not empty, and a cluster is created only once; start the node "
                              "without --create, or give it an empty data-dir",
                              config->data_dir);
    }
    if (rc != 0 || !s_write (s_path (config, DATA_DIR_PERMIT_NAME).text)) {
        (void) node_complain (why, "cannot prepare %s: %s", config->data_dir,
                              rc ? dt_error_text (rc) : strerror (errno));
        return rc ? rc : DT_ERR_IO;
    }
    return 0;
}

bool node_permit_is_missing (const node_config_t *config)
{
    const bool has_others =
        config->names_members && (config->members->nodes_count > 1 || config->rejoin);
    return has_others && !config->join && !s_has_permit (config) && !s_has_named_permit (config);
}

// A directory that cannot be read is reported when it is opened.
static bool s_is_empty (const node_config_t *config)
{
    return access (s_path (config, DATA_DIR_IDENTITY_NAME).text, F_OK) != 0 && errno == ENOENT;
}

bool node_permit_is_waived (const node_config_t *config)
{
    return *config->replicate && !config->join && !config->is_expected && s_is_empty (config) &&
           !s_has_permit (config) && !s_has_named_permit (config);
}

int node_permit_check (const node_config_t *config, const dt_env_t *env)
{
    if (!s_is_empty (config) || config->is_expected || !node_permit_is_missing (config)) {
        return 0;
    }
    const bool is_copy = access (s_path (config, DATA_DIR_PERMIT_NAME).text, F_OK) == 0;
    dt_log_error (env, "node",
                  "%.150s %s, and a node with other members does not create its cluster by itself. "
                  "If the node has run before, mount its volume or replace the node. For a new, "
                  "empty cluster, run `dtd --create` once on each initial member, with a "
                  "cluster-id that no cluster has had before (in a program: dt_server_create)",
                  config->data_dir, is_copy ? "is a copy of a prepared directory" : "has no data");
    return DT_ERR_USAGE;
}

static int s_delete (const char *path, const dt_env_t *env)
{
    if (unlink (path) == 0 ? s_sync_parent (path) : errno == ENOENT) {
        return 0;
    }
    dt_log_error (env, "node",
                  "cannot delete %s: %s. Delete it, or this node could create its cluster again",
                  path, strerror (errno));
    return DT_ERR_IO;
}

int node_permit_use_up (const node_config_t *config, const dt_env_t *env)
{
    const int rc = s_has_named_permit (config) ? s_delete (config->create_permit, env) : 0;
    return rc ? rc : s_delete (s_path (config, DATA_DIR_PERMIT_NAME).text, env);
}
