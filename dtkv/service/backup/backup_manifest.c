#include "dtkv/service/backup/backup_manifest.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_error.h"
#include "base/dt_escape.h"
#include "base/dt_sorted.h"
#include "dtkv/service/backup/backup_dir.h"

void backup_manifest_deinit (backup_manifest_t *self)
{
    for (size_t i = 0; i < self->groups_count; i++) {
        backup_group_deinit (&self->groups[i]);
    }
    free (self->groups);
    dt_buffer_deinit (&self->secret);
    *self = (backup_manifest_t){0};
}

backup_group_t *backup_manifest_group (const backup_manifest_t *self, uint32_t id)
{
    return dt_sorted_find (self->groups, self->groups_count, sizeof *self->groups, id);
}

void backup_manifest_drop (backup_manifest_t *self, uint32_t id)
{
    backup_group_t *group = backup_manifest_group (self, id);
    if (group) {
        size_t after = --self->groups_count - (size_t) (group - self->groups);
        backup_group_deinit (group);
        memmove (group, group + 1, after * sizeof *group);
    }
}

void backup_manifest_put (backup_manifest_t *self, backup_group_t *group)
{
    const backup_group_t *before = backup_manifest_group (self, group->id);
    if (before && group->is_unread) { // backup_moves_check has asked the group for it.
        group->switch_index = before->switch_index;
    }
    backup_group_t *listed =
        dt_sorted_put (&self->groups, &self->groups_count, sizeof *group, group->id);
    backup_group_deinit (listed);
    *listed = *group;
    *group = (backup_group_t){0};
}

size_t backup_manifest_message_files (const backup_manifest_t *self)
{
    size_t count = 0;
    for (size_t i = 0; i < self->groups_count; i++) {
        count += self->groups[i].files_count;
    }
    return count;
}

backup_defects_t backup_manifest_defects (const backup_manifest_t *self)
{
    backup_defects_t defects = {.disputes = self->disputes, .is_torn = self->is_torn};
    for (size_t i = 0; i < self->groups_count; i++) {
        defects.unfinished += self->groups[i].unfinished.bytes / sizeof (uint64_t);
    }
    return defects;
}

bool backup_defects_explain (backup_defects_t defects, backup_why_t *why)
{
    backup_why_t disputes = {""}, unfinished = {""};
    if (defects.disputes > 0) {
        (void) backup_why (&disputes, 0, "its groups disagree about %zu subtree%s",
                           defects.disputes, defects.disputes == 1 ? "" : "s");
    }
    if (defects.unfinished > 0) {
        (void) backup_why (&unfinished, 0, "it lacks %zu topic%s whose restore was not finished",
                           defects.unfinished, defects.unfinished == 1 ? "" : "s");
    }
    (void) backup_why (
        why, 0, "%s%s%s%s%s", disputes.text, *disputes.text && *unfinished.text ? ", and " : "",
        unfinished.text, defects.is_torn && (*disputes.text || *unfinished.text) ? ", and " : "",
        defects.is_torn ? "it may have only a part of a transaction across groups" : "");
    return *why->text;
}

bool backup_manifest_resolves (const backup_manifest_t *self, const dtkv_mount_t *mount,
                               backup_why_t *why)
{
    const backup_group_t *target = backup_manifest_group (self, mount->group);
    if (mount->group == 0 || (target && backup_group_holds (target, mount))) {
        return true;
    }
    dt_buffer_t path = {0};
    dt_escape (&path, mount->path, mount->path_bytes, "");
    (void) backup_why (why, 0, "the mount point %.*s leads to group %" PRIu32 ", which %s",
                       (int) (path.bytes < 300 ? path.bytes : 300), (const char *) path.data,
                       mount->group,
                       target ? "does not hold that subtree" : "is not in the backup");
    dt_buffer_deinit (&path);
    return false;
}

void backup_manifest_warn_of_mounts (const backup_manifest_t *self, const dt_env_t *env)
{
    size_t count = 0;
    for (size_t i = 0; i < self->groups_count; i++) {
        const dtkv_mounts_t *mounts = &self->groups[i].mounts;
        for (uint32_t j = 0; j < mounts->count; j++) {
            backup_why_t why;
            if (!backup_manifest_resolves (self, dtkv_mounts_at (mounts, j), &why) &&
                count++ < BACKUP_MOUNTS_NAMED_MAX) {
                dt_log_warn (env, BACKUP_LOG_PART,
                             "%s, so that subtree is left out. If a mount or unmount was "
                             "interrupted, run that command again. After a revival or a restore, "
                             "dtctl cluster names the repair. If the group does not exist, use "
                             "dtctl unmount --force",
                             why.text);
            }
        }
    }
    if (count > BACKUP_MOUNTS_NAMED_MAX) {
        dt_log_warn (env, BACKUP_LOG_PART, "%zu more mount points lead to no subtree",
                     count - BACKUP_MOUNTS_NAMED_MAX);
    }
}
