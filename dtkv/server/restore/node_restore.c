#include "dtkv/server/restore/node_restore.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_buffer.h"
#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "dtkv/service/backup/backup_spool.h"
#include "dtkv/service/backup/backup_topic.h"
#include "dtkv/service/backup/backup_trees.h"
#include "dtkv/core/dtkv_void.h"
#include "dtkv/core/modules/cross/dtkv_holds.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/modules/topics/dtkv_tap_topic.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "raft/session/dtkv_rules.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "raft/engine/node_machine.h"
#include "dtkv/server/restore/node_backup.h"
#include "dtkv/server/restore/node_backup_messages.h"
#include "dtkv/server/restore/node_restore_forward.h"
#include "dtkv/server/restore/node_restore_share.h"
#include "dtkv/server/restore/node_survivors.h"
#include "raft/core/raft_core.h"
#include "storage/log/log_store.h"
#include "storage/node/data_dir.h"
#include "storage/node/data_dir_restore.h"
#include "storage/node/hard_state.h"
#include "storage/node/record_file.h"
#include "storage/node/time_file.h"
#include "storage/snapshot/snapshot_store.h"
#include "storage/vfs/vfs_posix.h"
#include "transport/protocol/msgpack_writer.h"

enum { PIECE_BYTES = 1024 * 1024 };

static const char s_part[] = "restore"; // in log lines

typedef struct {
    const node_config_t *config;
    const dt_env_t *env;
    bool salvage;
    vfs_t *vfs;                  // of the new data directory
    storage_identity_t identity; // of the group being made
    backup_reader_t *reader;     // Of a backup with a manifest; otherwise NULL.
    node_backup_t backup;
    uint64_t origin;              // of the group
    node_survivors_t survivors;   // Empty unless the backup is a directory without a manifest.
    node_backup_groups_t groups;  // Those that the backup has, and those that the settings name.
    node_backup_groups_t mounted; // Those that mount points of the restored groups lead to.
    rules_edition_t *rules; // The newest that the directory has; NULL: the groups need none.
    node_restore_share_t share; // Which of `groups` this node gets, and with which members.
    node_restore_forward_t forward;
    dt_buffer_t times;     // A time_record_t for each restored group that has a saved time.
    backup_trees_t outlines; // Of the restored groups, unless there is a reader.
    size_t unfinished;       // Their topics whose own restore was not finished.
    bool is_torn;            // Unfinished transactions across groups were dropped.
    size_t missing;          // The groups that the new directory lacks.
    bool has_loss;           // Damage has cost a restored group entries or messages.
} restore_t;

// --- one group -----------------------------------------------------------------------------------

// Which state this is: nodes that were given equal ones have the same origin.
static uint64_t s_origin (const node_backup_t *backup)
{
    const uint64_t words[] = {backup->cluster_id, backup->group_id, backup->index, backup->term,
                              backup->machine->ops->digest (backup->machine)};
    return dt_hash64 (words, sizeof words, 0) | 1;
}

// Turn the entry that raises the index into one that renews the group's copy of the access rules.
static void s_renew_rules (restore_t *self, dt_entry_t *entry, dt_buffer_t *written)
{
    rules_edition_write (self->rules, written);
    entry->type = DT_ENTRY_COMMAND;
    entry->operation = DTKV_RULES_COPY;
    entry->wall_ms = self->backup.wall_ms;
    entry->payload = written->data;
    entry->payload_bytes = (uint32_t) written->bytes;
    // Nodes that were given different rules have different states, so they must refuse each other.
    self->origin = dt_hash64 (written->data, written->bytes, self->origin) | 1;
    dt_log_info (self->env, s_part,
                 "group %" PRIu32 " gets the access rules from the file " RULES_FILE_NAME
                 ", which is newer than the rules stored in the group%s",
                 self->backup.group_id,
                 self->rules->version.in_force ? ""
                                               : "; that file records that the rules were removed");
}

// The groups that these records describe may not be restored. Those that are will report again.
static void s_forget_other_groups (const node_backup_t *backup, uint64_t index)
{
    dt_machine_t *machine = backup->machine;
    if (!dtkv_machine_is (machine) ||
        dtkv_store_tree (dtkv_machine_store (machine))->quotas->remotes.count == 0) {
        return;
    }
    dt_buffer_t payload = {0};
    dt_buffer_t reply = {0};
    msgpack_write_array (&payload, 1); // This form replaces all records, at any level.
    msgpack_write_bin (&payload, NULL, 0);
    const dt_entry_t entry = {
        .type = DT_ENTRY_COMMAND,
        .operation = DTKV_REMOTE_SET,
        .index = index,
        .term = backup->term,
        .cluster_time_ms = backup->cluster_time_ms,
        .payload = payload.data,
        .payload_bytes = (uint32_t) payload.bytes,
    };
    const int code = machine->ops->apply (machine, &entry, &reply);
    dt_assert (code == DTKV_SUCCESS);
    dt_buffer_deinit (&reply);
    dt_buffer_deinit (&payload);
}

// The groups of data directories, and those of a backup that says that it may have a part of a transaction,
// finish their transactions among themselves. Any other backup with a manifest has none to finish. Snapshot
// files are from different moments, and the group that would decide may not be restored at all.
static void s_drop_holds (restore_t *self)
{
    const node_backup_t *backup = &self->backup;
    const bool has_manifest = self->reader && backup_reader_has_manifest (self->reader);
    if (!dtkv_machine_is (backup->machine) ||
        (has_manifest ? backup_reader_manifest (self->reader)->is_torn : backup->node_id != 0)) {
        return;
    }
    dtkv_holds_t *holds = dtkv_store_visit_holds (dtkv_machine_store (backup->machine));
    if (!has_manifest && holds->memory > 0) {
        dt_log_warn (self->env, s_part,
                     "the snapshot of group %" PRIu32 " has unfinished transactions across groups "
                     "(%zu). They are dropped, so the restored groups may have only a part of them",
                     backup->group_id, holds->items.count);
        self->is_torn |= holds->items.count > 0;
    }
    dtkv_holds_clear (holds);
}

// Nodes that know of different revocations have different states, so they must refuse each other.
static void s_revoke (restore_t *self)
{
    const uint64_t words[] = {
        node_restore_forward_revoke (&self->forward, dtkv_machine_store (self->backup.machine),
                                     self->backup.index),
        backup_later_lead (&self->forward.later, self->backup.group_id)};
    if (words[0] != 0 || words[1] != 0) {
        self->origin = dt_hash64 (words, sizeof words, self->origin) | 1;
    }
}

// Nodes that would leap by different amounts must refuse each other. So must
// those that an older version has restored, which does not leap.
static void s_note_restore (restore_t *self)
{
    const node_backup_t *backup = &self->backup;
    dtkv_store_t *store = dtkv_machine_store (backup->machine);
    const bool has_manifest = self->reader && backup_reader_has_manifest (self->reader);
    const uint64_t backup_ms =
        has_manifest ? backup_reader_manifest (self->reader)->started_ms : backup->wall_ms;
    const uint64_t since_ms = dtkv_store_note_restore (store, backup_ms);
    self->origin = dt_hash64 (&since_ms, sizeof since_ms, self->origin) | 1;
}

// Indexes go on far above those that were ever given out.
static int s_raise_index (restore_t *self)
{
    node_backup_t *backup = &self->backup;
    const uint64_t step = node_restore_forward_step (
        &self->forward, self->reader ? backup_reader_manifest (self->reader) : NULL,
        backup->group_id);
    if (backup->index > UINT64_MAX / 2 || step > UINT64_MAX / 4) {
        return DT_ERR_TOO_BIG;
    }
    backup->index += step;
    // A review could append messages, which only a running group can store. Its first entry has one.
    dtkv_machine_tell_level (backup->machine, DT_LEVEL_FIRST);
    if (dtkv_machine_is (backup->machine)) {
        dtkv_tree_t *tree = dtkv_store_mover (dtkv_machine_store (backup->machine))->tree;
        const uint64_t next = backup->index + tree->index_offset;
        dtkv_versions_skip_lost (tree, next - step, next);
        dtkv_topics_raise_ids (tree->topics, step);
        dtkv_taps_restart (tree, next, false);
        dtkv_store_t *store = dtkv_machine_store (backup->machine);
        dtkv_void_sessions (store, dtkv_store_applied_index (store));
    }
    s_forget_other_groups (backup, backup->index - 1);
    s_drop_holds (self);
    if (dtkv_machine_is (backup->machine)) {
        s_revoke (self);
    }
    if (self->forward.later.lacks_key) {
        return DT_ERR_PERMISSION;
    }
    dt_entry_t entry = {
        .type = DT_ENTRY_NOOP,
        .index = backup->index,
        .term = backup->term,
        .cluster_time_ms = backup->cluster_time_ms,
    };
    dt_buffer_t rules = {0};
    if (self->rules && node_survivors_rules_are_newer (self->rules, backup)) {
        s_renew_rules (self, &entry, &rules);
    }
    dt_buffer_t reply = {0};
    int rc = backup->machine->ops->apply (backup->machine, &entry, &reply);
    dt_buffer_deinit (&reply);
    dt_buffer_deinit (&rules);
    if (dtkv_machine_is (backup->machine)) {
        s_note_restore (self);
    }
    return rc == DT_MACHINE_STOP ? DT_ERR_CORRUPT : 0;
}

static int s_write_content (restore_t *self, snapshot_writer_t *writer)
{
    dt_machine_t *machine = self->backup.machine;
    (void) dt_machine_failure ();
    dt_machine_snapshot_t *snapshot = machine->ops->snapshot_begin (machine);
    const char *why = dt_machine_failure ();
    dt_buffer_t piece = {0};
    bool done = false;
    int rc = 0;
    while (rc == 0 && !done && !why) {
        dt_buffer_clear (&piece);
        machine->ops->snapshot_next (snapshot, PIECE_BYTES, &piece, &done);
        why = dt_machine_failure ();
        rc = snapshot_writer_add (writer, piece.data, piece.bytes);
    }
    if (why) {
        dt_log_error (self->env, s_part, "the state machine cannot save a snapshot: %s", why);
        rc = DT_ERR_IO;
    }
    dt_buffer_deinit (&piece);
    machine->ops->snapshot_end (&snapshot);
    return rc;
}

static int s_finish_snapshot (restore_t *self, snapshot_writer_t **writer_p)
{
    const dt_machine_t *machine = self->backup.machine;
    snapshot_check_new_fn *new_check = node_machine_talk.snapshot_check (machine);
    const uint64_t digest = machine->ops->digest (machine);
    snapshot_check_t *check = new_check ? new_check (digest) : NULL;
    const int rc = snapshot_writer_finish_checked (writer_p, digest, check, NULL);
    if (check && check->why[0]) {
        dt_log_error (self->env, "restore", "the new snapshot of group %" PRIu32 " is rejected: %s",
                      self->identity.group_id, check->why);
    }
    snapshot_check_destroy (&check);
    return rc;
}

// The state, with the group's settings and the new cluster's members.
static int s_write_snapshot (restore_t *self)
{
    const node_backup_t *backup = &self->backup;
    char path[DATA_DIR_PATH_BYTES];
    snapshot_store_t *store = NULL;
    snapshot_writer_t *writer = NULL;
    dt_buffer_t members = {0};
    data_dir_snapshots_path (path, self->identity.group_id);
    raft_config_t *config = node_restore_share_new_config (&self->share, backup->group_id);
    config->settings = backup->settings;
    group_settings_take (&config->settings,
                         GROUP_SETTING_READ_ONLY);                  // `group rm --snapshot` sets it
    if (!backup->added) {
        group_settings_take (&config->settings,
                             GROUP_SETTING_MACHINE); // from now on that of its id
    }
    raft_config_raise (config, backup->level);
    raft_config_raise_at (config, DT_LEVEL, &self->config->presets);
    const uint64_t sessions_max = config->settings.values[GROUP_SETTING_SESSIONS_MAX];
    if (sessions_max > 0) {
        self->origin = dt_hash64 (&sessions_max, sizeof sessions_max, self->origin) | 1;
    }
    dtkv_machine_tell_sessions_max (backup->machine, (uint32_t) sessions_max);
    raft_config_encode (config, &members);
    free (config);
    int rc = snapshot_store_open (
        &(snapshot_store_options_t){
            .vfs = self->vfs, .env = self->env, .directory = path, .identity = self->identity},
        &store);
    if (rc == 0) {
        rc = snapshot_writer_begin (store,
                                    &(snapshot_meta_t){
                                        .index = backup->index,
                                        .term = backup->term,
                                        .cluster_time_ms = backup->cluster_time_ms,
                                        .origin = self->origin,
                                        .config_index = backup->index,
                                        .config = members.data,
                                        .config_bytes = (uint32_t) members.bytes,
                                    },
                                    &writer);
    }
    if (rc == 0) {
        rc = s_write_content (self, writer);
    }
    if (rc == 0) {
        rc = s_finish_snapshot (self, &writer);
    }
    snapshot_writer_abort (&writer);
    snapshot_store_close (&store);
    dt_buffer_deinit (&members);
    return rc;
}

// An empty log that continues the snapshot.
static int s_write_log (restore_t *self)
{
    char path[DATA_DIR_PATH_BYTES];
    log_store_t *log = NULL;
    data_dir_log_path (path, self->identity.group_id);
    int rc = log_store_open (
        &(log_store_options_t){
            .vfs = self->vfs,
            .env = self->env,
            .directory = path,
            .identity = self->identity,
            .segment_bytes = (uint32_t) self->config->segment_bytes,
            .snapshot_index = self->backup.index,
            .snapshot_term = self->backup.term,
        },
        &log, NULL);
    log_store_close (&log);
    return rc;
}

// Nobody was promised anything in the new cluster yet, but its terms go on.
static int s_write_hard_state (restore_t *self)
{
    char path[DATA_DIR_PATH_BYTES];
    hard_state_t *hard_state = NULL;
    data_dir_hard_state_path (path, self->identity.group_id);
    int rc = hard_state_create (
        &(hard_state_options_t){
            .vfs = self->vfs, .env = self->env, .path = path, .identity = self->identity},
        &(hard_state_value_t){.term = self->backup.term, .commit = self->backup.index},
        &hard_state);
    hard_state_close (&hard_state);
    return rc;
}

// The time goes into the node's file, not into the state. Nodes that are restored from equal logs
// then have equal states, although each of the old nodes saved its time at another moment.
static void s_keep_time (restore_t *self)
{
    const node_backup_t *backup = &self->backup;
    const time_record_t record = {
        .group_id = backup->group_id,
        .position = raft_time_position (backup->index, backup->term, backup->cluster_time_ms),
        .base_ms = backup->saved_time_ms,
    };
    if (backup->saved_time_ms > backup->cluster_time_ms) {
        dt_buffer_append (&self->times, &record, sizeof record);
    }
}

static int s_write_times (restore_t *self)
{
    time_file_t file = {.vfs = self->vfs, .env = self->env, .cluster_id = self->identity.cluster_id};
    const size_t count = self->times.bytes / sizeof (time_record_t);
    return count > 0 ? time_file_save_table (&file, 0, (const void *) self->times.data, count) : 0;
}

static int s_make_group (restore_t *self)
{
    char path[DATA_DIR_PATH_BYTES];
    data_dir_group_path (path, self->identity.group_id);
    int rc = data_dir_begin_restore (self->vfs);
    if (rc == 0) {
        rc = self->vfs->ops->mkdir (self->vfs, path);
    }
    if (rc == 0) {
        rc = self->vfs->ops->sync_directory (self->vfs, "groups");
    }
    if (rc == 0) {
        rc = s_raise_index (self);
    }
    if (rc == 0) {
        rc = node_backup_messages_write (&self->backup, self->vfs, self->salvage, self->env);
    }
    if (rc == 0) {
        rc = s_write_snapshot (self);
    }
    if (rc == 0) {
        rc = s_write_log (self);
    }
    return rc ? rc : s_write_hard_state (self);
}

// --- the directory -------------------------------------------------------------------------------

static void s_count (void *argument, const char *name, bool is_directory)
{
    (void) is_directory;
    if (!data_dir_is_no_data (name)) {
        (*(size_t *) argument)++;
    }
}

static int s_check_empty (restore_t *self)
{
    size_t names = 0;
    int rc = self->vfs->ops->list (self->vfs, "", s_count, &names);
    if (rc == 0 && names > 0) {
        dt_log_error (self->env, s_part,
                      "%s is not empty, and a restore needs a new directory; move it away, or "
                      "choose another one with --data-dir",
                      self->config->data_dir);
        rc = DT_ERR_FOREIGN;
    }
    return rc;
}

static int s_check_cluster (restore_t *self)
{
    if (self->identity.cluster_id == self->backup.cluster_id) {
        dt_log_error (
            self->env, s_part,
            "the backup is from cluster %" PRIu64
            "; give the restored cluster another number with --cluster-id, so that running nodes "
            "of the old cluster cannot mistake the restored cluster for their own. If the "
            "node has a configuration file, change cluster-id there instead",
            self->backup.cluster_id);
        return DT_ERR_INVALID;
    }
    return 0;
}

// The identity comes last: a directory without one is no node's.
static int s_finish (restore_t *self)
{
    data_dir_t *data_dir = NULL;
    int rc = data_dir_open (
        &(data_dir_options_t){
            .vfs = self->vfs,
            .env = self->env,
            .name = self->config->data_dir,
            .cluster_id = self->identity.cluster_id,
            .node_id = self->identity.node_id,
            .is_new = true,
            .restored = true,
        },
        &data_dir);
    data_dir_close (&data_dir);
    return rc;
}

// Note the group that was just made, and the groups that it has mounted.
static void s_note_restored (restore_t *self)
{
    const node_backup_t *backup = &self->backup;
    node_backup_group_t *group = node_backup_groups_add (&self->groups, backup->group_id);
    group->restored = true;
    self->has_loss |= backup->lost_until > 0 || backup->lacks_messages;
    group->machine = backup->added ? backup->settings.values[GROUP_SETTING_MACHINE] : 0;
    if (!dtkv_machine_is (backup->machine)) {
        return; // an application's state machine has no mount points
    }
    self->share.memory_bytes += dtkv_store_memory (dtkv_machine_store (backup->machine));
    const dtkv_tree_t *tree = dtkv_store_tree (dtkv_machine_store (backup->machine));
    self->unfinished += backup_topic_warn_unfinished (tree->topics, backup->group_id, self->env, NULL);
    if (!self->reader) {
        backup_trees_add_tree (&self->outlines, backup->group_id, tree);
    }
    const dtkv_mounts_t *mounts = &tree->mounts;
    for (uint32_t i = 0; i < mounts->count; i++) {
        if (dtkv_mounts_at (mounts, i)->group != 0) {
            (void) node_backup_groups_add (&self->mounted, dtkv_mounts_at (mounts, i)->group);
        }
    }
}

// A node keeps its copy of a group that it has left, with the data and the access rules of that
// time. The default of the setting `groups` names group 1, so only the flag counts as asking for it.
static int s_check_leftover (const restore_t *self, const char *path)
{
    const node_backup_t *backup = &self->backup;
    if (!backup->is_leftover) {
        return 0;
    }
    dt_log_warn (self->env, s_part,
                 "node %" PRIu32 " is not a member of group %" PRIu32 " as of entry %" PRIu64
                 ", the last entry in %s. The node's leftover copy of the group lacks later "
                 "writes, and may have access rules that have since been revoked",
                 backup->node_id, backup->group_id, backup->index, path);
    if (self->config->restores_named_only) {
        return 0;
    }
    dt_log_error (
        self->env, s_part,
        "the leftover copy of group %" PRIu32
        " is not restored: use the data directory of a member of that group. To restore this copy "
        "anyway, list its group in --groups along with the other groups to restore",
        backup->group_id);
    return DT_ERR_INVALID;
}

// If the rules group itself is restored, its rules apply to all groups. The node may have heard of
// later rules from other nodes, but a copy cannot replace the rules in the group that makes them.
static void s_note_rules_group (restore_t *self, uint64_t index)
{
    if (!self->rules || self->rules->version.group != self->backup.group_id) {
        return;
    }
    dt_machine_t *machine = self->backup.machine;
    index += dtkv_machine_is (machine) ? dtkv_store_rules (dtkv_machine_store (machine)).offset : 0;
    if (self->rules->version.index > index) {
        dt_log_warn (self->env, s_part,
                     "the backed-up node had seen the access rules as of entry %" PRIu64
                     " of group %" PRIu32
                     ", but its copy of that group's data ends at entry %" PRIu64
                     ". The restored rules may lack later changes; check them with dtctl access "
                     "show",
                     self->rules->version.index, self->backup.group_id, index);
    }
    rules_edition_release (&self->rules);
}

// `group` NULL: the backup is one file, of whatever group.
static int s_restore_group (restore_t *self, const char *path, const node_backup_group_t *group)
{
    node_backup_t *backup = &self->backup;
    const int choice = self->survivors.count > 0
                           ? node_survivors_choose (&self->survivors, group, self->salvage, &path)
                           : 0;
    if (choice != 0) {
        return choice;
    }
    int rc = self->reader && group
                 ? node_backup_load_listed (backup, self->config, self->vfs, self->reader, group,
                                            self->env)
                 : node_backup_load (backup, self->config, self->vfs, path, group, self->salvage,
                                     self->env);
    if (rc == 0) {
        rc = s_check_cluster (self);
    }
    if (rc == 0) {
        rc = s_check_leftover (self, path);
    }
    if (rc == 0 && !self->salvage) {
        rc = node_backup_messages_require (backup, self->env);
    }
    uint64_t index = backup->index;
    if (rc == 0 && index > 0) {
        self->identity.group_id = backup->group_id;
        self->origin = node_restore_share_origin (&self->share, backup->group_id, s_origin (backup));
        rc = s_make_group (self);
    }
    if (rc == 0 && index > 0) {
        s_note_restored (self);
        s_keep_time (self);
        s_note_rules_group (self, index);
        dt_log_info (self->env, s_part,
                     "group %" PRIu32 " is as it was at log position %" PRIu64
                     " of the backup; in the restored log, that entry is at position %" PRIu64,
                     backup->group_id, index, backup->index);
    }
    node_backup_deinit (backup);
    return rc;
}

static int s_restore_directory (restore_t *self, const char *path)
{
    int rc = 0;
    if (self->reader) {
        node_backup_manifest_list (self->reader, self->config, &self->groups);
    } else {
        self->survivors =
            (node_survivors_t){.config = self->config, .env = self->env, .target = self->vfs};
        rc = node_survivors_find (&self->survivors, path, &self->groups);
    }
    if (rc == 0) {
        node_restore_share_choose (&self->share, self->reader, path);
    }
    self->rules = rc == 0 ? node_survivors_rules (&self->survivors) : NULL;
    // The rules group comes first, because the other groups need the file's rules only without it.
    uint32_t rules_group = self->rules ? self->rules->version.group : 0;
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; rc == 0 && i < self->groups.count; i++) {
            const node_backup_group_t group = self->groups.items[i];
            bool is_due = (group.group_id == rules_group) == (pass == 0) &&
                          node_restore_share_fate (&self->share, &group) == NODE_RESTORE_HERE;
            rc = is_due ? s_restore_group (self, path, &group) : 0;
        }
    }
    rules_edition_release (&self->rules);
    if (rc == 0 && self->identity.group_id == 0 && self->share.elsewhere == 0) {
        dt_log_error (self->env, s_part, "%s has no data for any of the groups to restore", path);
        rc = DT_ERR_NOT_FOUND;
    }
    return rc;
}

// Name each group that the new directory lacks. Returns how many there are.
static size_t s_name_missing (const restore_t *self)
{
    size_t missing = 0;
    for (size_t i = 0; i < self->groups.count; i++) {
        const node_backup_group_t *group = &self->groups.items[i];
        const node_restore_fate_t fate = node_restore_share_fate (&self->share, group);
        if (!group->restored && fate != NODE_RESTORE_ELSEWHERE) {
            dt_log_warn (
                self->env, s_part, "group %" PRIu32 " is left out: %s", group->group_id,
                fate == NODE_RESTORE_HERE
                    ? "the backup has no data for it"
                    : "--groups does not list it; without that flag all groups are restored");
            missing++;
        }
    }
    for (size_t i = 0; i < self->mounted.count; i++) {
        uint32_t group_id = self->mounted.items[i].group_id;
        if (!node_backup_groups_find (&self->groups, group_id)) {
            dt_log_warn (self->env, s_part,
                         "group %" PRIu32
                         " is left out: a mount point refers to the group, but the group is not in "
                         "this backup; to restore it too, put the data directories of several nodes "
                         "into one directory, or the snapshots of all groups, each named "
                         "group-ID.snapshot",
                         group_id);
            missing++;
        }
    }
    return missing;
}

// Only --groups may leave a group out. The mount points in a backup with a manifest lead to no group only
// if they did so in the cluster.
static int s_check_groups (restore_t *self)
{
    self->missing = s_name_missing (self);
    bool lacks = false;
    for (size_t i = 0; i < self->groups.count; i++) {
        const node_backup_group_t *group = &self->groups.items[i];
        lacks |=
            !group->restored && node_restore_share_fate (&self->share, group) == NODE_RESTORE_HERE;
    }
    const bool has_manifest = self->reader && backup_reader_has_manifest (self->reader);
    if (!lacks && (self->missing == 0 || self->config->restores_named_only || has_manifest)) {
        return 0;
    }
    dt_log_error (self->env, s_part,
                  "the backup lacks %zu of the groups, as listed above. Use a backup from dtctl "
                  "backup save. To do without those groups, list only the others in --groups",
                  self->missing);
    return DT_ERR_NOT_FOUND;
}

static int s_restore (restore_t *self, const char *backup)
{
    int rc = s_check_empty (self);
    if (rc != 0) {
        return rc;
    }
    rc = node_backup_is_directory (backup) ? s_restore_directory (self, backup)
                                           : s_restore_group (self, backup, NULL);
    rc = rc ? rc : s_check_groups (self);
    if (rc == 0 && self->has_loss && !self->salvage) {
        dt_log_error (self->env, s_part,
                      "the backup lacks data, as listed above. Use a better copy, or accept the "
                      "loss with --salvage");
        rc = DT_ERR_CORRUPT;
    }
    if (rc == 0) {
        rc = node_restore_share_save (&self->share, self->vfs, self->identity.cluster_id);
    }
    if (rc == 0) {
        rc = s_write_times (self);
    }
    dt_buffer_deinit (&self->times);
    if (rc == 0) {
        rc = s_finish (self);
    }
    if (rc != 0 && self->identity.group_id != 0) {
        dt_log_error (self->env, s_part,
                      "the restore into %s is incomplete, and no node can start from it; remove "
                      "the directory",
                      self->config->data_dir);
    }
    return rc;
}

// The directory is usable in any case, but only a salvage succeeds with a doubtful backup.
static int s_report (restore_t *self)
{
    node_restore_share_warn (&self->share, self->identity.group_id != 0);
    node_restore_forward_report (&self->forward);
    const size_t missing = self->missing;
    backup_defects_t defects = {.unfinished = self->unfinished};
    if (self->reader) {
        (void) backup_reader_find_disputes (self->reader);
        defects = backup_reader_defects (self->reader); // Other nodes may get those groups.
        defects.unfinished = defects.unfinished ? defects.unfinished : self->unfinished;
    } else {
        defects.disputes = backup_trees_tell (&self->outlines, self->env, s_part);
    }
    defects.is_torn |= self->is_torn;
    backup_why_t why;
    const char *loss = self->has_loss ? ". Data was also lost to damage, as listed above" : "";
    const bool is_doubtful =
        (missing == 0 || defects.is_torn) && backup_defects_explain (defects, &why);
    if (is_doubtful) {
        dt_log (self->env, self->salvage ? DT_LOG_WARN : DT_LOG_ERROR, s_part,
                "%s is restored, but the backup is doubtful: %s. Use an earlier backup, or accept "
                "this one (in a script: --salvage) and repair the cluster before clients connect%s",
                self->config->data_dir, why.text, loss);
    } else if (missing == 0 && self->has_loss) {
        dt_log_warn (self->env, s_part,
                     "%s has all groups, but data was lost to damage, as listed above; start the "
                     "node only if you have no better copy or backup",
                     self->config->data_dir);
    } else if (missing == 0) {
        dt_log_info (self->env, s_part, "%s is complete: start the node", self->config->data_dir);
    } else {
        dt_log_warn (self->env, s_part,
                     "%s lacks %zu of the groups, as listed above; start the node only if you do "
                     "not need the missing groups%s",
                     self->config->data_dir, missing, loss);
    }
    return is_doubtful && !self->salvage ? DT_ERR_NOT_FOUND : 0;
}

static int s_restore_into (vfs_t *vfs, const node_config_t *config, const char *backup,
                           backup_reader_t *reader, bool salvage, const dt_env_t *env)
{
    restore_t self = {
        .reader = reader,
        .config = config,
        .env = env,
        .salvage = salvage,
        .vfs = vfs,
        .share = {.config = config, .env = env, .groups = &self.groups},
        .outlines.all.first_group = config->groups_count > 0 ? config->groups[0] : 1,
        .identity = {.cluster_id = config->cluster_id, .node_id = config->node_id},
    };
    if (config->join) {
        dt_log_error (env, s_part,
                      "cannot restore a node that is set to join a cluster, because such a node "
                      "gets its data from the cluster. Restore the initial members first, and then "
                      "let the other nodes join");
        return DT_ERR_INVALID;
    }
    if (self.identity.cluster_id == 0) {
        self.identity.cluster_id = env->entropy (env) >> 1 | 1;
    }
    node_restore_forward_init (&self.forward, reader,
                               config->restore_base ? config->restore_base : backup,
                               config->restore_key_file, env);
    int rc = s_restore (&self, backup);
    if (rc == 0) {
        rc = s_report (&self);
    }
    node_restore_forward_deinit (&self.forward);
    node_survivors_deinit (&self.survivors);
    backup_trees_deinit (&self.outlines);
    node_restore_share_deinit (&self.share);
    node_backup_groups_deinit (&self.groups);
    node_backup_groups_deinit (&self.mounted);
    return rc;
}

int node_restore_into (vfs_t *vfs, const node_config_t *config, const char *backup, bool salvage,
                       const dt_env_t *env)
{
    backup_reader_t *reader = NULL;
    int rc = node_backup_manifest_open (config, backup, salvage, env, &reader);
    rc = rc ? rc : s_restore_into (vfs, config, backup, reader, salvage, env);
    backup_reader_close (&reader);
    return rc;
}

int node_restore (const node_config_t *config, const char *backup, bool salvage,
                  const dt_env_t *env)
{
    vfs_posix_t *vfs = NULL;
    backup_spool_t spool = {.fd = -1};
    backup_reader_t *reader = NULL;
    int rc = 0;
    if (backup_spool_is_needed (backup)) {
        rc = vfs_posix_make_root (config->data_dir, env);
        rc = rc ? rc : backup_spool_open (&spool, backup, config->data_dir, env, NULL);
        backup = backup_spool_path (&spool, backup);
    }
    rc = rc ? rc : node_backup_manifest_open (config, backup, salvage, env, &reader);
    if (rc == 0) {
        rc = vfs_posix_make_root (config->data_dir, env);
    }
    if (rc == 0) {
        rc = vfs_posix_new (config->data_dir, env, &vfs);
    }
    if (rc == 0) {
        rc = s_restore_into (vfs_posix_vfs (vfs), config, backup, reader, salvage, env);
    }
    backup_reader_close (&reader);
    backup_spool_close (&spool);
    vfs_posix_destroy (&vfs);
    return rc;
}
