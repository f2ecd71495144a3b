#include "dtkv/cli/files/dtctl_snapshot_replace.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/cli/dtctl.h"
#include "raft/core/raft_config.h"
#include "storage/snapshot/snapshot_file.h"

// What the header of a backup file says.
typedef struct {
    storage_identity_t identity;
    snapshot_meta_t meta; // Its config is NULL.
    raft_config_t config; // All zero if it cannot be decoded.
} s_header_t;

// What has become of the data directories that the old backup records for its voters.
typedef struct {
    uint32_t same;    // The new backup records the same directory for the node.
    uint32_t changed; // It records another directory.
    uint32_t absent;  // The node is a member, but the group has never heard from it.
} s_voters_t;

// DT_ERR_CORRUPT: the file is not a backup. DT_ERR_IO, DT_ERR_NEWER_FORMAT: it may be one.
static int s_read_header (const char *path, s_header_t *out)
{
    FILE *file = fopen (path, "re");
    if (!file) {
        return errno == ENOENT ? DT_ERR_CORRUPT : DT_ERR_IO;
    }
    uint8_t *data = dt_zalloc (1, SNAPSHOT_HEADER_BYTES_MAX);
    size_t bytes = fread (data, 1, SNAPSHOT_HEADER_BYTES_MAX, file);
    snapshot_header_t header = {0};
    uint32_t header_bytes = 0;
    const char *why = NULL;
    int rc = ferror (file) ? DT_ERR_IO : snapshot_header_peek (data, &header_bytes, &why);
    (void) fclose (file); // It was only read, so nothing can be lost.
    if (rc == 0) {
        rc = header_bytes > bytes ? DT_ERR_CORRUPT
                                  : snapshot_header_decode (data, header_bytes, &header, &why);
    }
    if (rc == 0) {
        *out = (s_header_t){.identity = header.identity, .meta = header.meta};
        out->meta.config = NULL;
        (void) raft_config_decode (header.meta.config, header.meta.config_bytes, &out->config);
    }
    free (data);
    return rc;
}

static s_voters_t s_compare_voters (const raft_config_t *old, const raft_config_t *fresh)
{
    s_voters_t voters = {0};
    for (uint32_t i = 0; i < old->voters.count; i++) {
        const raft_node_info_t *before = raft_config_node (old, old->voters.ids[i]);
        const raft_node_info_t *now = raft_config_node (fresh, old->voters.ids[i]);
        if (!before || !now || before->directory_id == 0) {
            continue;
        }
        if (now->directory_id == 0) {
            voters.absent++;
        } else if (now->directory_id == before->directory_id) {
            voters.same++;
        } else {
            voters.changed++;
        }
    }
    return voters;
}

// Give the old file a second name. Where there are no hard links, it is renamed instead.
static int s_keep (const char *path, const char *name, const char *reason)
{
    dt_buffer_t kept = {0};
    int error = EEXIST;
    for (unsigned number = 1; error == EEXIST; number++) {
        dt_buffer_clear (&kept);
        dt_buffer_printf (&kept, "%s.kept-%u%c", path, number, 0);
        error = link (path, (const char *) kept.data) == 0 ? 0 : errno;
    }
    if (error != 0) {
        error = rename (path, (const char *) kept.data) == 0 ? 0 : errno;
    }
    if (error != 0) {
        dtctl_complain (
            "snapshot save: %s is not replaced. The old backup must be kept, because %s, but it "
            "cannot be renamed to %s: %s. Save to another file, or remove the old one",
            name, reason, (const char *) kept.data, strerror (error));
    } else {
        dtctl_complain ("note: the previous %s is kept as %s, because %s; remove that file if you "
                        "do not need it",
                        name, (const char *) kept.data, reason);
    }
    dt_buffer_deinit (&kept);
    return error ? DTCTL_EXIT_ERROR : 0;
}

static int s_refuse (const char *name, const s_header_t *old, const s_header_t *fresh)
{
    dtctl_complain (
        "snapshot save: %s is not replaced: it holds group %" PRIu32 " of cluster %" PRIu64
        " at index %" PRIu64 ", but the group is now only at index %" PRIu64,
        name, old->identity.group_id, old->identity.cluster_id, old->meta.index, fresh->meta.index);
    dtctl_complain ("snapshot save: the cluster has lost writes, for example because a majority of "
                    "its nodes restarted with empty disks, so you may need the old backup. To save "
                    "the current data, choose another file or remove the old one");
    return DTCTL_EXIT_PRECONDITION;
}

// Whether another command has written the file since this backup began.
static bool s_is_overtaken (const dtctl_target_t *target)
{
    struct stat now;
    return !target->replaces ||
           (stat (target->path, &now) == 0 && now.st_ino != target->before.st_ino);
}

static int s_judge (const dtctl_target_t *target, const char *name, bool is_stale,
                    const s_header_t *old, const s_header_t *fresh)
{
    bool is_lower = fresh->meta.index < old->meta.index;
    bool is_same_cluster = fresh->identity.cluster_id == old->identity.cluster_id;
    if (fresh->identity.group_id != old->identity.group_id || (!is_same_cluster && !is_lower)) {
        dtctl_complain ("note: replacing %s, which was a backup of group %" PRIu32
                        " of cluster %" PRIu64,
                        name, old->identity.group_id, old->identity.cluster_id);
        return 0;
    }
    const s_voters_t voters = s_compare_voters (&old->config, &fresh->config);
    if (!is_lower) {
        // A cluster that began again with empty disks passes the old index sooner or later.
        bool is_new_history = voters.changed > 0 && voters.same == 0;
        return is_new_history ? s_keep (target->path, name,
                                        "the nodes' data directories have been replaced since that "
                                        "backup was taken")
                              : 0;
    }
    // A cluster that was made again on purpose has a new directory on every node, and so has one
    // that lost all its disks. The two look alike, so neither is refused.
    bool is_restored = fresh->meta.origin != 0 && fresh->meta.origin != old->meta.origin;
    if (is_same_cluster && !is_stale && !is_restored && voters.same + voters.absent > 0 &&
        !s_is_overtaken (target)) {
        return s_refuse (name, old, fresh);
    }
    char reason[128];
    snprintf (reason, sizeof reason,
              "its index, %" PRIu64 ", is higher than the new backup's index, %" PRIu64,
              old->meta.index, fresh->meta.index);
    return s_keep (target->path, name, reason);
}

int dtctl_snapshot_protect_old (const dtctl_target_t *target, const char *name, bool is_stale)
{
    if (!target->draft) {
        return 0; // A pipe or a device replaces nothing.
    }
    s_header_t *old = dt_zalloc (1, sizeof *old);
    s_header_t *fresh = dt_zalloc (1, sizeof *fresh);
    int found = s_read_header (target->path, old);
    int rc = 0;
    if (found == 0 && s_read_header (target->draft, fresh) == 0) {
        rc = s_judge (target, name, is_stale, old, fresh);
    } else if (found != DT_ERR_CORRUPT) {
        rc = s_keep (target->path, name, "dtctl cannot compare it with the new backup");
    }
    free (fresh);
    free (old);
    return rc;
}
