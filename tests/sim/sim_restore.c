#include "tests/sim/sim_restore.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/server/restore/node_restore.h"
#include "storage/node/data_dir.h"
#include "tests/sim/sim_database.h"

enum { BACKUP_BYTES_MAX = 1024 * 1024, SEGMENT_BYTES = 64 * 1024, SESSIONS_MAX = 1000 };

// Names come in order, and begin with the index.
static void s_note_newest (void *argument, const char *name, bool is_directory)
{
    const char *extension = strrchr (name, '.');
    if (!is_directory && extension && strcmp (extension, ".snapshot") == 0) {
        snprintf (argument, NAME_MAX, "%s", name);
    }
}

static int s_copy_snapshot (vfs_t *vfs, uint32_t group_id, int fd)
{
    char directory[DATA_DIR_PATH_BYTES];
    char name[NAME_MAX] = "";
    char path[PATH_MAX];
    vfs_file_t *file = NULL;
    data_dir_snapshots_path (directory, group_id);
    int rc = vfs->ops->list (vfs, directory, s_note_newest, name);
    snprintf (path, sizeof path, "%s/%s", directory, name);
    rc = rc ? rc : name[0] ? vfs->ops->open (vfs, path, VFS_READ, &file) : DT_ERR_NOT_FOUND;
    if (rc != 0) {
        return rc;
    }
    size_t bytes = 0;
    uint8_t *data = dt_malloc (BACKUP_BYTES_MAX);
    rc = file->ops->read (file, data, BACKUP_BYTES_MAX, 0, &bytes);
    (void) file->ops->close (file);
    if (rc == 0 && write (fd, data, bytes) != (ssize_t) bytes) {
        rc = DT_ERR_IO;
    }
    free (data);
    return rc;
}

static int s_restore (vfs_sim_disk_t *from, uint32_t group_id, vfs_sim_disk_t *to,
                      raft_config_t *members, uint32_t node_id, const dt_env_t *env,
                      bool is_database)
{
    char path[PATH_MAX];
    const char *temporary = getenv ("TMPDIR");
    snprintf (path, sizeof path, "%s/dtsim-backup-XXXXXX", temporary ? temporary : "/tmp");
    int fd = mkstemp (path);
    if (fd < 0) {
        return DT_ERR_IO;
    }
    vfs_sim_t *source = vfs_sim_mount (from, "", NULL, NULL);
    vfs_sim_t *target = vfs_sim_mount (to, "", NULL, NULL);
    char name[] = "sim";
    node_config_t *config = dt_zalloc (1, sizeof *config);
    sim_database_home_t home = {vfs_sim_vfs (target), to};
    const dt_server_machine_t database = {
        .name = "database", .create = sim_database_new, .argument = &home};
    config->machines = &database;
    config->machines_count = is_database;
    config->data_dir = name;
    config->members = members;
    config->node_id = node_id;
    config->cluster_id = SIM_RESTORE_CLUSTER_ID;
    config->segment_bytes = SEGMENT_BYTES;
    config->sessions_max = SESSIONS_MAX;
    config->groups[config->groups_count++] = group_id;
    int rc = s_copy_snapshot (vfs_sim_vfs (source), group_id, fd);
    rc = rc ? rc : node_restore_into (vfs_sim_vfs (target), config, path, false, env);
    free (config);
    vfs_sim_unmount (&target);
    vfs_sim_unmount (&source);
    close (fd);
    unlink (path);
    return rc;
}

int sim_restore (vfs_sim_disk_t *from, uint32_t group_id, vfs_sim_disk_t *to,
                 raft_config_t *members, uint32_t node_id, const dt_env_t *env)
{
    return s_restore (from, group_id, to, members, node_id, env, false);
}

int sim_restore_database (vfs_sim_disk_t *from, uint32_t group_id, vfs_sim_disk_t *to,
                          raft_config_t *members, uint32_t node_id, const dt_env_t *env)
{
    return s_restore (from, group_id, to, members, node_id, env, true);
}
