#include "dtkv/backup/backup_replace.h"

#include <inttypes.h>

#include "base/dt_error.h"

// What is in the directory.
typedef struct {
    backup_manifest_t manifest; // Empty if there is none that can be read.
    size_t groups;              // Files of groups.
    size_t unlisted;            // Those of them that the manifest does not list.
    bool has_node_data;         // This is the data directory of a node.
} s_old_t;

static int s_note_file (void *context, const char *file, const backup_name_t *name)
{
    s_old_t *old = context;
    old->has_node_data |= strcmp (file, "groups.catalog") == 0;
    if (name->kind == BACKUP_NAME_GROUP || name->kind == BACKUP_NAME_MESSAGES) {
        old->groups++;
        old->unlisted += !backup_name_listed (name, &old->manifest);
    }
    return 0;
}

static int s_refuse (const backup_dir_t *dir, const backup_group_t *old,
                     const backup_group_t *fresh)
{
    dt_log_error (dir->env, BACKUP_LOG_PART,
                  "the backup in %s is not replaced: it holds group %" PRIu32 " at index %" PRIu64
                  ", but the group is now only at index %" PRIu64
                  ". The cluster has lost writes, for example because a majority of its nodes "
                  "restarted with empty disks, so you may need the old backup. To save the current "
                  "data, choose another directory",
                  dir->path, old->id, old->index, fresh->index);
    return DT_ERR_EXISTS;
}

// *reason is set if the old backup has to be kept.
static int s_compare (const backup_dir_t *dir, const backup_manifest_t *old,
                      const backup_manifest_t *fresh, backup_why_t *reason)
{
    for (size_t i = 0; i < old->groups_count; i++) {
        const backup_group_t *before = &old->groups[i];
        const backup_group_t *now = backup_manifest_group (fresh, before->id);
        backup_why_t why = {"the cluster no longer has that group"};
        backup_verdict_t verdict = now ? backup_group_compare (before, now, &why) : BACKUP_KEEP;
        if (now && verdict == BACKUP_REFUSE) {
            return s_refuse (dir, before, now);
        }
        if (verdict != BACKUP_REPLACE && !*reason->text) {
            (void) backup_why (reason, 0, "group %" PRIu32 " differs: %s", before->id, why.text);
        }
    }
    return 0;
}

int backup_replace_prepare (const backup_dir_t *dir, const backup_manifest_t *fresh)
{
    s_old_t old = {0};
    backup_why_t why;
    backup_why_t reason = {""};
    const int found = backup_dir_read_manifest (dir, &old.manifest, &why);
    int rc = backup_dir_list (dir, s_note_file, &old);
    if (rc == 0 && (old.has_node_data || (found && found != DT_ERR_NOT_FOUND && !old.groups))) {
        dt_log_error (dir->env, BACKUP_LOG_PART, "%s %s; choose another directory", dir->path,
                      old.has_node_data ? "is the data directory of a node"
                                        : "has a " BACKUP_MANIFEST_NAME " of something else");
        rc = DT_ERR_EXISTS;
    }
    // A forgotten flag must not leave secrets readable where everyone expects them to be encrypted.
    if (rc == 0 && old.manifest.recipients_count > 0 && fresh->recipients_count == 0) {
        dt_log_error (dir->env, BACKUP_LOG_PART,
                      "the backup in %s is encrypted, and is not replaced by an unencrypted one; "
                      "give --encrypt-to, or choose another directory",
                      dir->path);
        rc = DT_ERR_EXISTS;
    }
    rc = rc ? rc : s_compare (dir, &old.manifest, fresh, &reason);
    if (old.unlisted > 0) {
        (void) backup_why (&reason, 0, "it has files that no valid manifest lists");
    }
    if (rc == 0 && *reason.text) {
        rc = backup_dir_keep_old (dir, reason.text);
    }
    backup_manifest_deinit (&old.manifest);
    return rc;
}
