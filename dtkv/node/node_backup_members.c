#include "dtkv/node/node_backup_members.h"

#include "base/dt_env_muted.h"
#include "base/dt_memory.h"
#include "dtkv/backup/backup_dir.h"
#include "storage/snapshot/snapshot_store.h"
#include "storage/vfs/vfs_posix.h"

static void s_take (node_placed_t *placed, const backup_group_t *group)
{
    placed->bytes = group->bytes;
    for (size_t i = 0; i < group->members_count; i++) {
        const backup_member_t *member = &group->members[i];
        if (!node_placed_has (placed, member->node)) {
            (void) raft_node_list_add (member->is_voter ? &placed->voters : &placed->observers,
                                       member->node);
        }
    }
}

static void s_read_file (node_placed_t *placed, vfs_t *vfs, const dt_env_t *env)
{
    snapshot_reader_t *reader = NULL;
    snapshot_info_t info;
    snapshot_header_t header = {0};
    if (snapshot_reader_open_copy (vfs, env, backup_name (placed->group_id, false).text, &reader,
                                   &info, &header.identity) != 0) {
        return;
    }
    header.meta = *snapshot_reader_meta (reader);
    backup_group_t group = {.bytes = info.file_bytes};
    backup_group_read_header (&group, &header);
    s_take (placed, &group);
    backup_group_deinit (&group);
    snapshot_reader_close (&reader);
}

node_placed_t *node_backup_members_read (const node_backup_groups_t *groups,
                                         const backup_reader_t *reader, const char *path,
                                         const dt_env_t *env)
{
    dt_env_t muted; // Loading a group reports what is wrong with its file.
    dt_env_muted_init (&muted, env);
    vfs_posix_t *vfs = NULL;
    const bool has_files = !reader && vfs_posix_new (path, &muted, &vfs) == 0;
    node_placed_t *placed = dt_zalloc (groups->count + 1, sizeof *placed);
    for (size_t i = 0; i < groups->count; i++) {
        placed[i].group_id = groups->items[i].group_id;
        const backup_group_t *listed =
            reader ? backup_manifest_group (backup_reader_manifest (reader), placed[i].group_id)
                   : NULL;
        if (listed) {
            s_take (&placed[i], listed);
        } else if (has_files) {
            s_read_file (&placed[i], vfs_posix_vfs (vfs), &muted);
        }
    }
    vfs_posix_destroy (&vfs);
    return placed;
}
