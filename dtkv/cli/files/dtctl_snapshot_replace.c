#include "dtkv/cli/files/dtctl_snapshot_replace.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/backup/backup_group.h"
#include "dtkv/cli/dtctl.h"

// DT_ERR_CORRUPT: the file is not a backup. DT_ERR_IO, DT_ERR_NEWER_FORMAT: it may be one.
static int s_read_header (const char *path, backup_group_t *out)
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
        backup_group_read_header (out, &header);
    }
    free (data);
    return rc;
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

static int s_refuse (const char *name, const backup_group_t *old, const backup_group_t *fresh)
{
    dtctl_complain ("snapshot save: %s is not replaced: it holds group %" PRIu32
                    " of cluster %" PRIu64 " at index %" PRIu64
                    ", but the group is now only at index %" PRIu64,
                    name, old->id, old->cluster_id, old->index, fresh->index);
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
                    const backup_group_t *old, const backup_group_t *fresh)
{
    backup_why_t reason;
    const backup_verdict_t verdict = backup_group_compare (old, fresh, &reason);
    if (verdict == BACKUP_FOREIGN) {
        dtctl_complain ("note: replacing %s, which was a backup of group %" PRIu32
                        " of cluster %" PRIu64,
                        name, old->id, old->cluster_id);
        return 0;
    }
    if (verdict == BACKUP_REFUSE && !is_stale && !s_is_overtaken (target)) {
        return s_refuse (name, old, fresh);
    }
    return verdict == BACKUP_REPLACE ? 0 : s_keep (target->path, name, reason.text);
}

int dtctl_snapshot_protect_old (const dtctl_target_t *target, const char *name, bool is_stale)
{
    if (!target->draft) {
        return 0; // A pipe or a device replaces nothing.
    }
    backup_group_t old = {0};
    backup_group_t fresh = {0};
    int found = s_read_header (target->path, &old);
    int rc = 0;
    if (found == 0 && s_read_header (target->draft, &fresh) == 0) {
        rc = s_judge (target, name, is_stale, &old, &fresh);
    } else if (found != DT_ERR_CORRUPT) {
        rc = s_keep (target->path, name, "dtctl cannot compare it with the new backup");
    }
    backup_group_deinit (&fresh);
    backup_group_deinit (&old);
    return rc;
}
