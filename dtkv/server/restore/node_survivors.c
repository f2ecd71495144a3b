#include "dtkv/server/restore/node_survivors.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_env_muted.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "storage/node/data_dir.h"
#include "storage/node/record_file.h"
#include "storage/vfs/vfs_posix.h"

static const char s_part[] = "restore"; // In log lines.

static char *s_join (const char *path, const char *name)
{
    dt_buffer_t joined = {0};
    size_t bytes;
    dt_buffer_printf (&joined, "%s/%s%c", path, name, 0);
    return (char *) dt_buffer_detach (&joined, &bytes);
}

static bool s_is_data_directory (const char *path)
{
    char *groups = s_join (path, "groups");
    const bool has_groups = node_backup_is_directory (groups);
    free (groups);
    return has_groups;
}

// Takes the path.
static void s_add (node_survivors_t *self, char *path)
{
    self->items = dt_realloc (self->items, (self->count + 1) * sizeof *self->items);
    self->items[self->count] = (node_survivor_t){0};
    self->items[self->count++].path = path;
}

// If the folder cannot be listed, the listing of its groups says so.
static void s_add_children (node_survivors_t *self, const char *path)
{
    struct dirent **names = NULL;
    const int count = scandir (path, &names, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        char *child = s_join (path, names[i]->d_name);
        if (names[i]->d_name[0] != '.' && s_is_data_directory (child)) {
            s_add (self, child);
        } else {
            free (child);
        }
        free (names[i]);
    }
    free (names);
}

// 0 if the identity is damaged, which the restore of the directory's groups then reports.
static uint64_t s_cluster_id (vfs_posix_t *vfs)
{
    data_dir_identity_t identity;
    const char *why = NULL;
    return data_dir_read_identity (vfs_posix_vfs (vfs), &identity, &why) == 0 ? identity.cluster_id
                                                                              : 0;
}

static int s_check_one_cluster (const node_survivors_t *self)
{
    uint64_t first = 0;
    for (size_t i = 0; i < self->count; i++) {
        vfs_posix_t *vfs = NULL;
        const uint64_t id =
            vfs_posix_new (self->items[i].path, self->env, &vfs) ? 0 : s_cluster_id (vfs);
        vfs_posix_destroy (&vfs);
        if (first != 0 && id != 0 && id != first) {
            dt_log_error (self->env, s_part,
                          "%s is from cluster %" PRIu64 ", but another directory next to it is "
                          "from cluster %" PRIu64 "; keep only those of one cluster there",
                          self->items[i].path, id, first);
            return DT_ERR_INVALID;
        }
        first = first ? first : id;
    }
    return 0;
}

// The reader says that there is no backup, or names one in a subdirectory.
static int s_refuse_empty (const node_survivors_t *self, const char *path)
{
    backup_reader_t *reader = NULL;
    const int rc = backup_reader_open (
        &(backup_reader_options_t){.directory = path, .env = self->env}, &reader);
    backup_reader_close (&reader);
    return rc;
}

int node_survivors_find (node_survivors_t *self, const char *path, node_backup_groups_t *groups)
{
    int rc = node_backup_groups_list (groups, path, self->env);
    const bool has_groups = groups->count > 0;
    if (rc == 0 && !has_groups) {
        s_add_children (self, path);
        rc = s_check_one_cluster (self);
    }
    for (size_t i = 0; rc == 0 && i < self->count; i++) {
        node_survivor_t *item = &self->items[i];
        rc = node_backup_groups_list (&item->groups, item->path, self->env);
        rc = rc ? rc : node_backup_groups_list (groups, item->path, self->env);
    }
    if (rc == 0 && !has_groups && self->count == 0 && !s_is_data_directory (path)) {
        rc = s_refuse_empty (self, path);
    }
    if (self->count == 0) {
        s_add (self, dt_strdup (path));
    }
    node_backup_groups_name (groups, self->config);
    return rc;
}

// The file holds [ record, seeds ] (raft/hosting/raft_keeper_rules.c). The seeds name nodes of the
// old cluster, so only the record is of use.
static rules_edition_t *s_read_rules (const dt_buffer_t *content)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, content->data, content->bytes);
    uint32_t elements = msgpack_cursor_array (&cursor);
    msgpack_slice_t record = msgpack_cursor_bytes (&cursor);
    return elements > 0 && cursor.rc == 0 ? rules_edition_read_record (record.data, record.bytes)
                                          : NULL;
}

// NULL: there is no such file, there have never been any rules, or the file cannot be used.
static rules_edition_t *s_load_rules (const char *path, const dt_env_t *env)
{
    vfs_posix_t *vfs = NULL;
    dt_buffer_t content = {0};
    int rc = vfs_posix_new (path, env, &vfs);
    // Without an identity, a file that exists counts as another cluster's.
    rc =
        rc ? rc : record_file_load (&rules_file, vfs_posix_vfs (vfs), s_cluster_id (vfs), &content);
    rules_edition_t *rules = rc == 0 ? s_read_rules (&content) : NULL;
    if (!rules && rc != DT_ERR_NOT_FOUND) {
        dt_log_warn (env, "backup",
                     "%s/" RULES_FILE_NAME
                     " cannot be used (%s). Unless you also restore the group that stores the "
                     "access rules, each group keeps the rules that were in force at its last "
                     "write. Check the rules with dtctl access show",
                     path, dt_error_text (rc ? rc : DT_ERR_CORRUPT));
    }
    if (rules && rules->version.index == 0) {
        rules_edition_release (&rules);
    }
    dt_buffer_deinit (&content);
    vfs_posix_destroy (&vfs);
    return rules;
}

rules_edition_t *node_survivors_rules (const node_survivors_t *self)
{
    rules_edition_t *newest = NULL;
    for (size_t i = 0; i < self->count; i++) {
        rules_edition_t *rules = s_load_rules (self->items[i].path, self->env);
        if (rules && (!newest || rules_version_outranks (&rules->version, &newest->version))) {
            rules_edition_release (&newest);
            newest = rules;
        } else {
            rules_edition_release (&rules);
        }
    }
    return newest;
}

bool node_survivors_rules_are_newer (const rules_edition_t *rules, const node_backup_t *backup)
{
    if (!dtkv_machine_is (backup->machine) || rules->version.group == backup->group_id) {
        return false;
    }
    const rules_version_t held = rules_version_of_state (
        backup->group_id, dtkv_store_rules (dtkv_machine_store (backup->machine)));
    if (!held.in_force) {
        return rules->version.in_force;
    }
    if (!held.is_copy) {
        return false; // Rules that were made in the group are never replaced by a copy.
    }
    return held.group == rules->version.group ? rules->version.index > held.index
                                              : rules_version_outranks (&rules->version, &held);
}

// What loading one node's replica of a group has shown.
typedef struct {
    const char *path;     // NULL: there is no such replica.
    int rc;               // Of the loading.
    node_backup_t backup; // Only the fields that s_is_better reads.
} s_replica_t;

static s_replica_t s_load (const node_survivors_t *self, const char *path,
                           const node_backup_group_t *group, bool salvage, const dt_env_t *env)
{
    node_backup_t backup;
    const int rc =
        node_backup_load (&backup, self->config, self->target, path, group, salvage, env);
    const s_replica_t replica = {path,
                                 rc,
                                 {.is_leftover = backup.is_leftover,
                                  .term = backup.term,
                                  .index = backup.index,
                                  .lost_until = backup.lost_until,
                                  .saved_time_ms = backup.saved_time_ms}};
    node_backup_deinit (&backup);
    return replica;
}

// A member's replica beats a leftover. Otherwise the logs are compared as in an election. Of equal logs,
// an intact one is best, and then the one that saw the time run furthest.
static bool s_is_better (const node_backup_t *backup, const node_backup_t *other)
{
    if (backup->is_leftover != other->is_leftover) {
        return other->is_leftover;
    }
    if (backup->term != other->term) {
        return backup->term > other->term;
    }
    if (backup->index != other->index) {
        return backup->index > other->index;
    }
    return backup->lost_until != other->lost_until ? backup->lost_until < other->lost_until
                                                   : backup->saved_time_ms > other->saved_time_ms;
}

static bool s_is_damage (int rc)
{
    return rc == DT_ERR_CORRUPT || rc == DT_ERR_GAP;
}

// Say why a replica that could not be loaded stops the restore.
static int s_refuse (const node_survivors_t *self, const node_backup_group_t *group, bool salvage,
                     const s_replica_t *failed, const s_replica_t *best)
{
    if (salvage || !s_is_damage (failed->rc) || best->backup.is_leftover) {
        (void) s_load (self, failed->path, group, salvage, self->env); // This logs the cause.
    } else {
        dt_log_error (self->env, s_part,
                      "the replica of group %" PRIu32 " in %s is damaged or incomplete, but %s has "
                      "an intact one, which ends at entry %" PRIu64 ". Add --salvage to restore "
                      "from the replica that reaches furthest; it reports any loss",
                      group->group_id, failed->path, best->path, best->backup.index);
    }
    return failed->rc;
}

// A replica that is not used matters only if its damaged part may reach beyond the one that is.
static void s_tell_unused (const node_survivors_t *self, uint32_t group_id,
                           const s_replica_t *replica, const s_replica_t *best)
{
    const bool may_be_ahead = replica->rc != 0 || replica->backup.lost_until > best->backup.index;
    if (replica != best && may_be_ahead) {
        dt_log_warn (self->env, s_part,
                     "the damaged replica of group %" PRIu32 " in %s is not used; it may have had "
                     "entries after entry %" PRIu64 ", where the replica in %s ends",
                     group_id, replica->path, best->backup.index, best->path);
    }
}

// The replicas are loaded silently, because the losses of one that is not used are not the restore's.
static int s_compare (const node_survivors_t *self, const node_backup_group_t *group, bool salvage,
                      const char **path)
{
    dt_env_t silent;
    dt_env_muted_init (&silent, self->env);
    s_replica_t *replicas = dt_zalloc (self->count, sizeof *replicas);
    const s_replica_t none = {.backup.is_leftover = true};
    const s_replica_t *best = &none;
    for (size_t i = 0; i < self->count; i++) {
        s_replica_t *replica = &replicas[i];
        if (node_backup_groups_find (&self->items[i].groups, group->group_id)) {
            *replica = s_load (self, self->items[i].path, group, salvage, &silent);
        }
        if (replica->rc == 0 && replica->backup.index > 0 &&
            s_is_better (&replica->backup, &best->backup)) {
            best = replica;
        }
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < self->count; i++) {
        const s_replica_t *replica = &replicas[i];
        if (replica->rc != 0 && !(salvage && s_is_damage (replica->rc) && best->path)) {
            rc = s_refuse (self, group, salvage, replica, best);
        } else if (best->path) {
            s_tell_unused (self, group->group_id, replica, best);
        }
    }
    *path = best->path ? best->path : *path;
    free (replicas);
    return rc;
}

int node_survivors_choose (const node_survivors_t *self, const node_backup_group_t *group,
                           bool salvage, const char **path)
{
    size_t holders = 0;
    *path = self->items[0].path;
    for (size_t i = 0; i < self->count; i++) {
        if (node_backup_groups_find (&self->items[i].groups, group->group_id)) {
            *path = self->items[i].path;
            holders++;
        }
    }
    const int rc = holders > 1 ? s_compare (self, group, salvage, path) : 0;
    if (rc == 0 && holders > 0) {
        dt_log_info (self->env, s_part, "group %" PRIu32 " is taken from %s", group->group_id,
                     *path);
    }
    return rc;
}

void node_survivors_deinit (node_survivors_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free (self->items[i].path);
        node_backup_groups_deinit (&self->items[i].groups);
    }
    free (self->items);
    *self = (node_survivors_t){0};
}
