#include "dtkv/service/backup/backup_group.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "raft/core/raft_config.h"
#include "raft/session/dtkv_path.h"

// What has become of the data directories that the old snapshot records for its voters.
typedef struct {
    uint32_t same;    // The new snapshot records the same directory for the node.
    uint32_t changed; // It records another directory.
    uint32_t absent;  // The node is a member, but the group has never heard from it.
} s_voters_t;

void backup_group_deinit (backup_group_t *self)
{
    free (self->members);
    free (self->files);
    dt_buffer_deinit (&self->unfinished);
    dtkv_mounts_deinit (&self->mounts);
    *self = (backup_group_t){0};
}

static int s_compare_files (const void *one, const void *other)
{
    const backup_message_file_t *a = one, *b = other;
    return topic_file_id_compare (a->extent.id, b->extent.id);
}

bool backup_group_sort_files (backup_group_t *self)
{
    if (self->files_count > 1) {
        qsort (self->files, self->files_count, sizeof *self->files, s_compare_files);
    }
    for (size_t i = 1; i < self->files_count; i++) {
        if (s_compare_files (&self->files[i - 1], &self->files[i]) == 0) {
            return false;
        }
    }
    return true;
}

backup_message_file_t *backup_group_file (const backup_group_t *self, topic_file_id_t id)
{
    const backup_message_file_t wanted = {.extent.id = id};
    return self->files_count > 0
               ? bsearch (&wanted, self->files, self->files_count, sizeof wanted, s_compare_files)
               : NULL;
}

backup_message_file_t *backup_group_same_file (const backup_group_t *self,
                                               const topic_extent_t *extent)
{
    backup_message_file_t *file = backup_group_file (self, extent->id);
    const bool is_same =
        file && file->extent.blocks == extent->blocks && file->extent.checksum == extent->checksum;
    return is_same ? file : NULL;
}

static void s_read_members (backup_group_t *self, const raft_config_t *config)
{
    free (self->members);
    self->members_count = config->nodes_count;
    self->members = dt_zalloc (self->members_count + 1, sizeof *self->members);
    for (size_t i = 0; i < self->members_count; i++) {
        const raft_node_info_t *node = &config->nodes[i];
        self->members[i] = (backup_member_t){
            .node = node->id,
            .is_voter = raft_node_list_has (&config->voters, node->id),
            .directory_id = node->directory_id,
        };
    }
}

void backup_group_read_header (backup_group_t *self, const snapshot_header_t *header)
{
    self->id = header->identity.group_id;
    self->cluster_id = header->identity.cluster_id;
    self->index = header->meta.index;
    self->origin = header->meta.origin;
    self->revival = raft_term_revival (header->meta.term);
    self->created_ms = header->created_ms;
    raft_config_t *config = dt_zalloc (1, sizeof *config);
    if (raft_config_decode (header->meta.config, header->meta.config_bytes, config) == 0) {
        s_read_members (self, config);
    }
    free (config);
}

bool backup_group_add_mount (backup_group_t *self, const uint8_t *path, size_t bytes,
                             uint32_t group)
{
    const dtkv_limits_t limits = {.key_bytes_max = DTKV_KEY_BYTES_CEILING,
                                  .depth_max = DTKV_DEPTH_CEILING};
    dtkv_path_t parsed;
    if (bytes == 0 || dtkv_path_parse (&parsed, path, bytes, &limits) != 0 ||
        dtkv_mounts_above (&self->mounts, path, bytes) ||
        dtkv_mounts_below (&self->mounts, path, bytes)) {
        return false;
    }
    dtkv_mounts_add (&self->mounts, path, bytes, group);
    return true;
}

bool backup_group_has_mount (const backup_group_t *self, const dtkv_mount_t *mount)
{
    const dtkv_mount_t *found = dtkv_mounts_above (&self->mounts, mount->path, mount->path_bytes);
    return found && found->path_bytes == mount->path_bytes && found->group == mount->group;
}

bool backup_group_holds (const backup_group_t *self, const dtkv_mount_t *mount)
{
    // The first step of an unmount marks the subtree as gone with a mount point of its own.
    return self->is_tree && !dtkv_mounts_above (&self->mounts, mount->path, mount->path_bytes);
}

static s_voters_t s_compare_voters (const backup_group_t *old, const backup_group_t *fresh)
{
    s_voters_t voters = {0};
    for (size_t i = 0; i < old->members_count; i++) {
        const backup_member_t *before = &old->members[i];
        for (size_t j = 0; j < fresh->members_count; j++) {
            const backup_member_t *now = &fresh->members[j];
            if (now->node != before->node || !before->is_voter || before->directory_id == 0) {
                continue;
            }
            voters.absent += now->directory_id == 0;
            voters.same += now->directory_id == before->directory_id;
            voters.changed += now->directory_id != 0 && now->directory_id != before->directory_id;
        }
    }
    return voters;
}

backup_verdict_t backup_group_compare (const backup_group_t *old, const backup_group_t *fresh,
                                       backup_why_t *why)
{
    bool is_lower = fresh->index < old->index;
    bool is_same_cluster = fresh->cluster_id == old->cluster_id;
    if (fresh->id != old->id || (!is_same_cluster && !is_lower)) {
        (void) backup_why (why, 0, "it is a backup of cluster %" PRIu64, old->cluster_id);
        return BACKUP_FOREIGN;
    }
    if (is_same_cluster && fresh->revival > old->revival) {
        // Its index says nothing about the writes that it has lost.
        (void) backup_why (why, 0, "the group has been revived since, and may have lost writes");
        return BACKUP_KEEP;
    }
    const s_voters_t voters = s_compare_voters (old, fresh);
    if (!is_lower) {
        // A cluster that began again with empty disks passes the old index sooner or later.
        (void) backup_why (
            why, 0, "the nodes' data directories have been replaced since that backup was taken");
        return voters.changed > 0 && voters.same == 0 ? BACKUP_KEEP : BACKUP_REPLACE;
    }
    (void) backup_why (why, 0,
                       "its index, %" PRIu64 ", is higher than the new backup's index, %" PRIu64,
                       old->index, fresh->index);
    // A cluster that was made again on purpose has a new directory on every node, and so has one
    // that lost all its disks. The two look alike, so neither is refused.
    bool is_restored = fresh->origin != 0 && fresh->origin != old->origin;
    return is_same_cluster && !is_restored && voters.same + voters.absent > 0 ? BACKUP_REFUSE
                                                                              : BACKUP_KEEP;
}
