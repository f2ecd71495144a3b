#include "dtkv/service/backup/backup_replace.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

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

static bool s_has_new_unfinished (const backup_group_t *old, const backup_group_t *fresh)
{
    const uint64_t *before = (const uint64_t *) old->unfinished.data;
    const uint64_t *now = (const uint64_t *) fresh->unfinished.data;
    for (size_t i = 0; i < fresh->unfinished.bytes / sizeof *now; i++) {
        bool is_known = false;
        for (size_t j = 0; !is_known && j < old->unfinished.bytes / sizeof *before; j++) {
            is_known = before[j] == now[i];
        }
        if (!is_known) {
            return true;
        }
    }
    return false;
}

// `now` is NULL if the new backup lacks the group.
static backup_verdict_t s_judge_group (const backup_group_t *before, const backup_group_t *now,
                                       backup_why_t *why)
{
    backup_why_t cause = {"the cluster no longer has that group"};
    const backup_verdict_t verdict = now ? backup_group_compare (before, now, &cause) : BACKUP_KEEP;
    if (now && verdict == BACKUP_REFUSE) {
        (void) backup_why (why, 0,
                           "it holds group %" PRIu32 " at index %" PRIu64
                           ", but the group is now only at index %" PRIu64,
                           before->id, before->index, now->index);
        return BACKUP_REFUSE;
    }
    (void) backup_why (why, 0, "group %" PRIu32 " differs: %s", before->id, cause.text);
    return verdict == BACKUP_REPLACE ? BACKUP_REPLACE : BACKUP_KEEP;
}

// A topic may have been in any group of the old backup.
static bool s_has_new_defect (const backup_manifest_t *old, const backup_manifest_t *fresh,
                              backup_why_t *why)
{
    static const backup_group_t none;
    for (size_t i = 0; i < fresh->groups_count; i++) {
        const backup_group_t *before = backup_manifest_group (old, fresh->groups[i].id);
        if (s_has_new_unfinished (before ? before : &none, &fresh->groups[i])) {
            *why = (backup_why_t){"the next backup lacks a topic whose restore was not finished"};
            return true;
        }
    }
    if (fresh->is_torn && !old->is_torn) {
        *why = (backup_why_t){"the next backup may have only a part of a transaction"};
        return true;
    }
    *why = (backup_why_t){"the groups of the next backup disagree about a subtree"};
    return fresh->disputes > old->disputes;
}

backup_verdict_t backup_replace_judge (const backup_manifest_t *old, const backup_manifest_t *fresh,
                                       backup_why_t *why)
{
    backup_verdict_t worst =
        old->groups_count > 0 && s_has_new_defect (old, fresh, why) ? BACKUP_KEEP : BACKUP_REPLACE;
    for (size_t i = 0; i < old->groups_count; i++) {
        const backup_group_t *before = &old->groups[i];
        backup_why_t cause;
        const backup_verdict_t verdict =
            s_judge_group (before, backup_manifest_group (fresh, before->id), &cause);
        if (verdict > worst) {
            worst = verdict;
            *why = cause;
        }
    }
    return worst;
}

// *reason is set if the old backup has to be kept.
static int s_compare (const backup_dir_t *dir, const backup_manifest_t *old,
                      const backup_manifest_t *fresh, backup_why_t *reason)
{
    backup_why_t why;
    const backup_verdict_t verdict = backup_replace_judge (old, fresh, &why);
    if (verdict == BACKUP_REFUSE) {
        dt_log_error (dir->env, BACKUP_LOG_PART,
                      "the backup in %s is not replaced: %s. The cluster has lost writes, for "
                      "example because a majority of its nodes restarted with empty disks, so you "
                      "may need the old backup. To save the current data, choose another directory",
                      dir->path, why.text);
        return DT_ERR_EXISTS;
    }
    if (verdict == BACKUP_KEEP) {
        *reason = why;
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

// --- a snapshot file -----------------------------------------------------------------------------

// Give the old file a second name. Where there are no hard links, it is renamed instead.
static int s_keep_file (const backup_replaced_t *file, const char *reason)
{
    dt_buffer_t kept = {0};
    int error = EEXIST;
    for (unsigned number = 1; error == EEXIST; number++) {
        dt_buffer_clear (&kept);
        dt_buffer_printf (&kept, "%s.kept-%u%c", file->path, number, 0);
        error = link (file->path, (const char *) kept.data) == 0 ? 0 : errno;
    }
    if (error != 0) {
        error = rename (file->path, (const char *) kept.data) == 0 ? 0 : errno;
    }
    if (error != 0) {
        dt_log_error (file->env, BACKUP_LOG_PART,
                      "%s is not replaced. The old backup must be kept, because %s, but it "
                      "cannot be renamed to %s: %s. Save to another file, or remove the old one",
                      file->name, reason, (const char *) kept.data, strerror (error));
    } else {
        dt_log_warn (file->env, BACKUP_LOG_PART,
                     "the previous %s is kept as %s, because %s; remove that file if you "
                     "do not need it",
                     file->name, (const char *) kept.data, reason);
    }
    dt_buffer_deinit (&kept);
    return error ? DT_ERR_IO : 0;
}

// Whether another command has written the file since this backup began.
static bool s_is_overtaken (const backup_replaced_t *file)
{
    struct stat now;
    return !file->before || (stat (file->path, &now) == 0 && now.st_ino != file->before->st_ino);
}

static int s_compare_files (const backup_replaced_t *file, const backup_group_t *old,
                            const backup_group_t *fresh)
{
    backup_why_t reason;
    const backup_verdict_t verdict = backup_group_compare (old, fresh, &reason);
    if (verdict == BACKUP_FOREIGN) {
        (void) backup_why (&reason, 0, "it is a backup of group %" PRIu32 " of cluster %" PRIu64,
                           old->id, old->cluster_id);
    }
    if (verdict != BACKUP_REFUSE || file->is_stale || s_is_overtaken (file)) {
        return verdict == BACKUP_REPLACE ? 0 : s_keep_file (file, reason.text);
    }
    dt_log_error (file->env, BACKUP_LOG_PART,
                  "%s is not replaced: it holds group %" PRIu32 " of cluster %" PRIu64
                  " at index %" PRIu64 ", but the group is now only at index %" PRIu64,
                  file->name, old->id, old->cluster_id, old->index, fresh->index);
    dt_log_error (file->env, BACKUP_LOG_PART,
                  "the cluster has lost writes, for example because a majority of "
                  "its nodes restarted with empty disks, so you may need the old backup. To save "
                  "the current data, choose another file or remove the old one");
    return DT_ERR_EXISTS;
}

int backup_replace_prepare_file (const backup_replaced_t *file)
{
    backup_group_t old = {0}, fresh = {0};
    const int found = backup_file_peek_at (file->path, &old);
    int rc = 0;
    if (found == 0 && backup_file_peek_at (file->draft, &fresh) == 0) {
        rc = s_compare_files (file, &old, &fresh);
    } else if (found != DT_ERR_CORRUPT && found != DT_ERR_NOT_FOUND) {
        rc = s_keep_file (file, "dtctl cannot compare it with the new backup");
    }
    backup_group_deinit (&fresh);
    backup_group_deinit (&old);
    return rc;
}
