#include "dtkv/server/restore/node_backup.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/param.h>
#include <time.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/service/backup/backup_file.h"
#include "dtkv/core/dtkv_snapshot_check.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "dtkv/server/restore/node_backup_messages.h"
#include "raft/engine/node_machine.h"
#include "raft/core/raft_core.h"
#include "storage/log/log_segment.h"
#include "storage/log/log_tail.h"
#include "storage/node/data_dir.h"
#include "storage/node/hard_state.h"
#include "storage/node/time_file.h"
#include "storage/snapshot/snapshot_store.h"
#include "storage/topic/topic_check.h"
#include "storage/vfs/vfs_posix.h"
#include "storage/vfs/vfs_tree.h"

enum { READ_BYTES = 1024 * 1024 };

static const char s_part[] = "backup"; // in log lines

// --- snapshots -----------------------------------------------------------------------------------

// Take the settings of a configuration. Its members only tell whether this copy was kept up to date.
static void s_note_settings (node_backup_t *self, const uint8_t *data, size_t bytes)
{
    raft_config_t *config = dt_malloc (sizeof *config);
    if (raft_config_decode (data, bytes, config) == 0) {
        self->settings = config->settings;
        self->level = config->level;
        self->is_leftover = self->node_id != 0 && !raft_config_is_member (config, self->node_id);
    }
    free (config);
}

// Compare what came of feeding a snapshot to the machine. `refused`: the machine's first error.
static int s_end_feeding (node_backup_t *self, int refused, uint64_t digest, const dt_env_t *env)
{
    const dt_machine_ops_t *ops = self->machine->ops;
    if (refused == 0) {
        refused = ops->restore_finish (self->machine);
        dtkv_machine_tell_level (self->machine, self->level); // The log's entries depend on it.
    }
    const char *why = dt_machine_failure ();
    if (refused != 0 && why) {
        dt_log_error (env, s_part, "the state machine cannot load a snapshot: %s", why);
    }
    if (refused != 0 && refused != DT_ERR_NEWER_FORMAT && refused != DT_ERR_FOREIGN) {
        dt_log_error (env, s_part,
                      "the checksums of the backup of group %" PRIu32
                      " are correct, but the group's state machine cannot load it; use another "
                      "backup, or the version of the program that created it",
                      self->group_id);
        return DT_ERR_INVALID;
    }
    if (refused == DT_ERR_FOREIGN) {
        dt_log_error (env, s_part,
                      "the backup of group %" PRIu32
                      " belongs to a different state machine than this program uses for that "
                      "group; restore it with the application that created it",
                      self->group_id);
        return DT_ERR_INVALID;
    }
    if (refused == 0 && ops->digest (self->machine) != digest) {
        dt_log_error (env, s_part,
                      "the checksums of the backup of group %" PRIu32
                      " are correct, but its state does not match its digest",
                      self->group_id);
        self->has_other_digest = true;
        return DT_ERR_CORRUPT;
    }
    return refused;
}

// Feed the whole snapshot to the machine and compare what came of it.
static int s_feed (node_backup_t *self, snapshot_reader_t *reader, const snapshot_info_t *info,
                   const dt_env_t *env)
{
    const dt_machine_ops_t *ops = self->machine->ops;
    size_t bytes = 0;
    self->index = info->index;
    self->term = info->term;
    self->cluster_time_ms = info->cluster_time_ms;
    self->wall_ms = info->created_ms;
    const snapshot_meta_t *meta = snapshot_reader_meta (reader);
    s_note_settings (self, meta->config, meta->config_bytes);
    int rc = 0;
    int refused = ops->restore_begin (self->machine);
    do {
        const uint8_t *data;
        rc = snapshot_reader_next (reader, &data, &bytes);
        if (rc == 0 && refused == 0 && bytes > 0) {
            refused = ops->restore_feed (self->machine, data, bytes);
        }
    } while (rc == 0 && refused == 0 && bytes > 0);
    return rc ? rc : s_end_feeding (self, refused, info->state_digest, env);
}

static bool s_hosts (const node_config_t *config, uint32_t group_id)
{
    for (size_t i = 0; i < config->groups_count; i++) {
        if (config->groups[i] == group_id) {
            return true;
        }
    }
    return false;
}

static const char s_scratch[] = "scratch";

// These files only serve to write the restored snapshot. The first start loads that.
static int s_open_files (node_backup_t *self, const node_config_t *config, const dt_env_t *env)
{
    const session_location_t location = {
        self->target, config->data_dir, s_scratch, env, {.group_id = self->group_id}};
    self->has_scratch = node_machine_locate (self->machine, location);
    if (!self->has_scratch) {
        return 0;
    }
    int rc = vfs_tree_clear (self->target, s_scratch, NULL);
    rc = rc ? rc : self->target->ops->mkdir (self->target, s_scratch);
    return rc ? rc : session_machine_disk_ops.open (self->machine, &(raft_resume_t){0});
}

// A group that the settings name has the state machine of its id. Any other has the one that it was
// added with.
static int s_new_machine (node_backup_t *self, const node_config_t *config, const dt_env_t *env)
{
    if (self->added && node_machine_lack (config, &self->settings)) {
        dt_log_error (
            env, s_part,
            "group %" PRIu32
            " was added with a state machine that this program does not have; restore it with the "
            "application that created it, or skip it by listing only the other groups in --groups",
            self->group_id);
        return DT_ERR_INVALID;
    }
    self->machine =
        node_machine_new (config, self->group_id, self->added ? &self->settings : NULL, env, NULL);
    return self->machine ? s_open_files (self, config, env) : DT_ERR_USAGE;
}

static int s_load_file (node_backup_t *self, const node_config_t *config, const char *path,
                        const dt_env_t *env, vfs_t *vfs)
{
    snapshot_reader_t *reader = NULL;
    snapshot_info_t info;
    storage_identity_t identity;
    int rc = snapshot_reader_open_copy (vfs, env, path, &reader, &info, &identity);
    if (rc != 0) {
        return rc;
    }
    self->cluster_id = identity.cluster_id;
    self->group_id = identity.group_id;
    if (self->added || s_hosts (config, self->group_id)) {
        const snapshot_meta_t *meta = snapshot_reader_meta (reader);
        s_note_settings (self, meta->config, meta->config_bytes);
        rc = s_new_machine (self, config, env);
        rc = rc ? rc : s_feed (self, reader, &info, env);
    } else {
        dt_log_error (env, s_part,
                      "%s is a backup of group %" PRIu32
                      ", which this node is not configured to host; add --groups %" PRIu32,
                      path, self->group_id, self->group_id);
        rc = DT_ERR_INVALID;
    }
    snapshot_reader_close (&reader);
    return rc;
}

// --- directories with a manifest -----------------------------------------------------------------

// A group's file on its way into a machine. The file is read once, and may be decrypted on the way.
typedef struct {
    node_backup_t *backup;
    const node_config_t *config;
    const dt_env_t *env;
    int refused; // The machine's first error.
} s_feeding_t;

static int s_on_header (void *context, const snapshot_header_t *header)
{
    s_feeding_t *feeding = context;
    node_backup_t *self = feeding->backup;
    self->cluster_id = header->identity.cluster_id;
    self->index = header->meta.index;
    self->term = header->meta.term;
    self->cluster_time_ms = header->meta.cluster_time_ms;
    self->wall_ms = header->created_ms;
    s_note_settings (self, header->meta.config, header->meta.config_bytes);
    int rc = s_new_machine (self, feeding->config, feeding->env);
    feeding->refused = rc ? 0 : self->machine->ops->restore_begin (self->machine);
    return rc;
}

static int s_on_state (void *context, const void *data, size_t bytes)
{
    s_feeding_t *feeding = context;
    dt_machine_t *machine = feeding->backup->machine;
    if (feeding->refused == 0) {
        feeding->refused = machine->ops->restore_feed (machine, data, bytes);
    }
    return 0;
}

int node_backup_load_listed (node_backup_t *self, const node_config_t *config, vfs_t *target,
                             backup_reader_t *reader, const node_backup_group_t *group,
                             const dt_env_t *env)
{
    *self = (node_backup_t){
        .target = target, .group_id = group->group_id, .added = !group->named, .reader = reader};
    const backup_group_t *listed =
        backup_manifest_group (backup_reader_manifest (reader), group->group_id);
    s_feeding_t feeding = {self, config, env, 0};
    dt_assert (listed);
    const backup_consumer_t consumer = {&feeding, s_on_header, .on_state = s_on_state};
    int rc = backup_reader_read (reader, listed, &consumer);
    rc = rc ? rc : s_end_feeding (self, feeding.refused, listed->digest, env);
    if (rc != 0 && rc != DT_ERR_INVALID) {
        dt_log_error (env, s_part, "group %" PRIu32 " cannot be restored: %s; use another backup",
                      self->group_id, dt_error_text (rc));
    }
    return rc;
}

// --- data directories ----------------------------------------------------------------------------

// The newest snapshot that verifies, and that the store's reader accepts. *rejected is the newest
// one that only the reader refuses; it stays as it is if there is none.
static int s_find_newest (snapshot_store_t *store, const dt_env_t *env, uint32_t group_id,
                          snapshot_info_t *info, snapshot_info_t *rejected)
{
    for (;;) {
        int rc = snapshot_store_newest (store, info, NULL);
        if (rc != 0) {
            return rc;
        }
        const snapshot_info_t name = *info;
        snapshot_report_t report;
        snapshot_check_t *check = dtkv_snapshot_check_new (env->entropy (env));
        check->passes_foreign = true; // Loading judges these two.
        check->passes_newer = true;
        rc = snapshot_store_check (store, &name, check, info, &report);
        snapshot_check_destroy (&check);
        if (rc != DT_ERR_CORRUPT) {
            return rc;
        }
        dt_log_error (env, s_part, "group %" PRIu32 ": snapshot %" PRIu64 " is rejected: %s",
                      group_id, name.index, report.why);
        *rejected = rejected->index ? *rejected : name;
        snapshot_store_reject (store, &name);
    }
}

// Whether the log is intact from the first entry up to `index`.
static bool s_log_is_whole (vfs_t *vfs, const dt_env_t *env, storage_identity_t identity,
                            uint64_t index)
{
    char path[DATA_DIR_PATH_BYTES];
    log_report_t report;
    data_dir_log_path (path, identity.group_id);
    const log_store_options_t options = {
        .vfs = vfs, .env = env, .directory = path, .identity = identity};
    return log_store_inspect (&options, &report) == 0 && !report.restarted &&
           report.last_index >= index;
}

// Without a usable snapshot the machine stays empty. Only a salvage that has nothing else loads a
// rejected one.
static int s_load_newest (node_backup_t *self, vfs_t *vfs, const dt_env_t *env,
                          storage_identity_t identity, bool salvage, snapshot_info_t *rejected)
{
    char path[DATA_DIR_PATH_BYTES];
    snapshot_store_t *store = NULL;
    snapshot_reader_t *reader = NULL;
    snapshot_info_t info;
    data_dir_snapshots_path (path, self->group_id);
    int rc = snapshot_store_open_readonly (
        &(snapshot_store_options_t){
            .vfs = vfs, .env = env, .directory = path, .identity = identity},
        &store);
    if (rc == 0) {
        rc = s_find_newest (store, env, self->group_id, &info, rejected);
    }
    if (rejected->index > 0 && (rc == DT_ERR_NOT_FOUND || rc == DT_ERR_CORRUPT)) {
        info = *rejected;
        rc = s_log_is_whole (vfs, env, identity, info.index) ? DT_ERR_NOT_FOUND
             : salvage                                       ? 0
                                                             : DT_ERR_CORRUPT;
    } else if (rc == DT_ERR_CORRUPT && snapshot_store_list (store, &info, 1) > 0 &&
               s_log_is_whole (vfs, env, identity, info.index)) {
        dt_log_warn (env, s_part,
                     "all snapshots of group %" PRIu32
                     " are damaged, so the group is restored from its log alone, which begins at "
                     "the first entry",
                     self->group_id);
        rc = DT_ERR_NOT_FOUND;
    }
    if (rc == 0) {
        rc = snapshot_reader_open (store, info.index, info.term, &reader, &info);
    }
    if (rc == 0) {
        rc = s_feed (self, reader, &info, env);
    }
    if (salvage && self->has_other_digest) {
        dt_log_warn (env, s_part,
                     "UNVERIFIED: group %" PRIu32 " is restored from snapshot %" PRIu64
                     " although its state does not match its digest. Its data may be wrong, and no "
                     "later check will notice that; compare it with another source",
                     self->group_id, info.index);
    }
    snapshot_reader_close (&reader);
    snapshot_store_close (&store);
    return rc == DT_ERR_NOT_FOUND ? 0 : rc;
}

// Apply the entries of a batch that the state does not have yet.
static int s_apply (void *argument, const log_batch_t *batch, uint64_t first)
{
    node_backup_t *self = argument;
    if (self->index >= first && self->index <= log_batch_last (batch) &&
        log_batch_entry (batch, self->index)->term != self->term) {
        return DT_ERR_NOT_FOUND; // The snapshot was about to replace this log.
    }
    const dt_machine_ops_t *ops = self->machine->ops;
    dt_buffer_t reply = {0};
    int rc = 0;
    for (uint64_t i = MAX (first, self->index + 1) - log_batch_first (batch); i < batch->count && rc == 0; i++) {
        dt_entry_t entry; // laid out as the log's, which raft_machine_actor.c asserts
        memcpy (&entry, &batch->entries[i], sizeof entry);
        dt_buffer_clear (&reply);
        rc = ops->apply (self->machine, &entry, &reply) == DT_MACHINE_STOP ? DT_ERR_CORRUPT : 0;
        if (entry.type == DT_ENTRY_CONFIG) {
            s_note_settings (self, entry.payload, entry.payload_bytes);
        }
        self->index = entry.index;
        self->term = entry.term;
        self->cluster_time_ms = entry.cluster_time_ms;
        self->wall_ms = entry.wall_ms;
    }
    dt_buffer_deinit (&reply);
    node_backup_messages_collect (self);
    return rc;
}

// Everything in the log, whether the node knew it to be committed or not: it may have been
// acknowledged.
static int s_replay (node_backup_t *self, log_store_t *log)
{
    int rc = 0;
    while (rc == 0 && self->index < log_store_last (log)) {
        log_batch_t *batch = NULL;
        rc = log_store_read (log, self->index + 1, log_store_last (log), READ_BYTES, &batch);
        rc = rc ? rc : s_apply (self, batch, self->index + 1);
        log_batch_unref (&batch);
    }
    return rc;
}

static void s_print_time (uint64_t wall_ms, char *text, size_t bytes)
{
    time_t seconds = (time_t) (wall_ms / 1000);
    struct tm parts;
    if (wall_ms == 0 || !gmtime_r (&seconds, &parts) ||
        strftime (text, bytes, "%Y-%m-%dT%H:%M:%SZ", &parts) == 0) {
        snprintf (text, bytes, "an unknown time");
    }
}

// The end of a range of lost entries.
static void s_print_until (uint64_t lost_until, char *text, size_t bytes)
{
    if (lost_until == UINT64_MAX) {
        snprintf (text, bytes, " and later (if any)");
    } else {
        snprintf (text, bytes, " to %" PRIu64 " at most", lost_until);
    }
}

// What a salvage could not bring back.
static int s_tell_lost (node_backup_t *self, const log_report_t *report, const dt_env_t *env)
{
    char kept[32];
    char lost[32];
    char until[64];
    if (self->index == 0) {
        dt_log_error (
            env, s_part,
            "nothing is left of group %" PRIu32
            " that could be restored; to skip the group, list only the other groups in --groups",
            self->group_id);
        return DT_ERR_CORRUPT;
    }
    if (report->lost_until <= self->index) {
        dt_log_info (env, s_part,
                     "the log of group %" PRIu32 " is damaged, but the snapshot at entry %" PRIu64
                     " covers all of its entries: nothing is missing",
                     self->group_id, self->index);
        return 0;
    }
    self->lost_until = report->lost_until;
    s_print_time (self->wall_ms, kept, sizeof kept);
    s_print_time (report->lost_wall_ms, lost, sizeof lost);
    s_print_until (report->lost_until, until, sizeof until);
    dt_log_warn (env, s_part,
                 "LOST: group %" PRIu32 " is brought back as it was at entry %" PRIu64
                 ", written at %s; entries %" PRIu64
                 "%s are lost; the last one with a readable time was written at %s",
                 self->group_id, self->index, kept, self->index + 1, until, lost);
    return 0;
}

// A log under repair looks intact, and only the hard state knows that it lacks entries. A salvage
// adds them to the losses in *report.
static int s_check_repair (const node_backup_t *self, uint64_t repair_until, bool salvage,
                           log_report_t *report, const dt_env_t *env)
{
    const bool has_returned = repair_until == HARD_STATE_RETURNED;
    // A returned replica that is still empty is left out, like any other group without data.
    if (repair_until <= self->index || (has_returned && self->index == 0)) {
        return 0;
    }
    const uint64_t lost_until = has_returned ? UINT64_MAX : repair_until;
    if (salvage) {
        report->lost_from = self->index + 1;
        if (lost_until > report->lost_until) {
            report->lost_until = lost_until;
            report->lost_wall_ms = 0;
        }
        return 0;
    }
    char until[64];
    s_print_until (lost_until, until, sizeof until);
    dt_log_error (env, s_part,
                  "group %" PRIu32 ": the node stopped before %s, so entries %" PRIu64
                  "%s are missing and may have been acknowledged. Use the data directory of "
                  "another member, or add --salvage to restore the group without them",
                  self->group_id,
                  has_returned ? "the replica that had returned to it caught up"
                               : "it finished the repair of its log",
                  self->index + 1, until);
    return DT_ERR_CORRUPT;
}

// The entries that the node had only in its journal. `log` may be NULL.
static int s_replay_tail (node_backup_t *self, const log_tail_t *tail, const log_store_t *log,
                          bool salvage, log_report_t *report, const dt_env_t *env)
{
    int rc = log ? log_tail_replay (tail, log, s_apply, self) : 0;
    const bool has_lost = rc == DT_ERR_CORRUPT || report->lost_from > 0 || (tail && tail->is_damaged);
    if (!has_lost || log_tail_last (tail) <= self->index) {
        return rc;
    }
    report->lost_from = self->index + 1;
    report->lost_until = MAX (report->lost_until, log_tail_last (tail));
    if (!salvage) {
        dt_log_error (env, s_part,
                      "group %" PRIu32 ": the entries from %" PRIu64 " on cannot be read from the "
                      "journal, and may have been acknowledged. Use the data directory of another "
                      "member, or add --salvage to restore the group without them",
                      self->group_id, report->lost_from);
    }
    return salvage ? 0 : DT_ERR_CORRUPT;
}

// If the identity file is lost, only the journal's directory can tell that there is one.
static int s_read_tails (vfs_t *vfs, const dt_env_t *env, storage_identity_t owner, dt_by_id_t *tails)
{
    data_dir_identity_t identity = {.cluster_id = owner.cluster_id, .node_id = owner.node_id};
    const char *why;
    if (data_dir_read_identity (vfs, &identity, &why) != 0 && log_journal_exists (vfs)) {
        identity.version = DATA_DIR_VERSION_JOURNAL;
    }
    return log_tails_read (vfs, env, &identity, tails);
}

static int s_load_log (node_backup_t *self, vfs_t *vfs, const dt_env_t *env,
                       storage_identity_t identity, const log_tail_t *tail, bool salvage)
{
    char path[DATA_DIR_PATH_BYTES];
    hard_state_value_t hard_state = {0};
    log_store_t *log = NULL;
    log_report_t report = {0};
    data_dir_hard_state_path (path, self->group_id);
    int rc = hard_state_inspect (
        &(hard_state_options_t){.vfs = vfs, .env = env, .path = path, .identity = identity},
        &hard_state, NULL);
    // Nobody votes with it any more, and the log counts even if it is missing.
    if (rc == 0 || rc == DT_ERR_NOT_FOUND || (salvage && rc != DT_ERR_FOREIGN)) {
        data_dir_log_path (path, self->group_id);
        rc = log_store_open_readonly (
            &(log_store_options_t){
                .vfs = vfs,
                .env = env,
                .directory = path,
                .identity = identity,
                .snapshot_index = self->index,
                .snapshot_term = self->term,
                .durable_hint = hard_state.commit,
                .salvage = salvage,
                .may_catch_up = tail != NULL,
            },
            &log, &report);
    }
    if (rc == DT_ERR_CORRUPT && report.why[0]) {
        dt_log_error (env, s_part, "log of group %" PRIu32 ": file %s, offset %llu: %s",
                      self->group_id, report.file, (unsigned long long) report.offset, report.why);
    }
    if (rc == 0) {
        rc = s_replay (self, log);
    }
    if (rc == 0 || rc == DT_ERR_NOT_FOUND) {
        const int tail_rc = s_replay_tail (self, tail, log, salvage, &report, env);
        rc = tail_rc ? tail_rc : rc;
    }
    log_store_close (&log);
    if (rc == DT_ERR_NOT_FOUND && report.segments == 0 && report.lost_from == 0 &&
        self->index > 0) {
        dt_log_warn (env, s_part,
                     "the log of group %" PRIu32 " is missing, so any writes after its snapshot at "
                     "entry %" PRIu64 " are not restored",
                     self->group_id, self->index);
        self->lost_until = UINT64_MAX;
    }
    rc = rc == DT_ERR_NOT_FOUND ? 0 : rc; // the snapshot has everything
    rc = rc ? rc : s_check_repair (self, hard_state.repair_until, salvage, &report, env);
    if (rc == 0 && report.lost_from > 0) {
        rc = s_tell_lost (self, &report, env);
    }
    return rc;
}

static void s_note_time (void *argument, const time_record_t *record)
{
    node_backup_t *self = argument;
    if (record->group_id == self->group_id &&
        record->position == raft_time_position (self->index, self->term, self->cluster_time_ms)) {
        self->saved_time_ms = record->base_ms;
    }
}

static void s_load_time (node_backup_t *self, vfs_t *vfs, const dt_env_t *env)
{
    time_file_t file = {.vfs = vfs, .env = env, .cluster_id = self->cluster_id};
    const int rc = time_file_load (&file, s_note_time, self);
    if (rc != 0) {
        dt_log_warn (env, s_part,
                     "cannot read the file " TIME_FILE_NAME " (%s); the timers and times to live "
                     "of group %" PRIu32 " may continue from its last write",
                     dt_error_text (rc), self->group_id);
    }
}

// Whose files those of the group are. The identity file may be lost.
static int s_find_owner (node_backup_t *self, vfs_t *vfs, bool salvage,
                         storage_identity_t *identity)
{
    data_dir_identity_t found;
    const char *why = NULL;
    int rc = data_dir_read_identity (vfs, &found, &why);
    if (rc == 0) {
        *identity = (storage_identity_t){found.cluster_id, self->group_id, found.node_id};
    } else if (rc == DT_ERR_CORRUPT || rc == DT_ERR_NOT_FOUND) {
        char path[DATA_DIR_PATH_BYTES];
        data_dir_log_path (path, self->group_id);
        if (log_segment_owner (vfs, path, identity) == 0) {
            rc = salvage ? 0 : DT_ERR_CORRUPT;
        }
    }
    return rc;
}

// A directory that is no node's: of `dtctl snapshot save --all`.
static int s_load_saved (node_backup_t *self, const node_config_t *config, uint32_t group_id,
                         const dt_env_t *env, vfs_t *vfs)
{
    char name[64];
    snprintf (name, sizeof name, "group-%" PRIu32 ".snapshot", group_id);
    int rc = s_load_file (self, config, name, env, vfs);
    if (rc == DT_ERR_NOT_FOUND) {
        dt_log_error (env, s_part,
                      "the backup has no file %s, but the setting `groups` (default: 1) lists that "
                      "group. Add the file, or list only the backup's groups in --groups. Use the "
                      "same list when you start the node",
                      name);
        rc = DT_ERR_INVALID;
    } else if (rc == 0 && self->group_id != group_id) {
        dt_log_error (env, s_part,
                      "%s is a backup of group %" PRIu32
                      ", which does not match the file name; rename or remove the file",
                      name, self->group_id);
        rc = DT_ERR_INVALID;
    }
    return rc;
}

static int s_load_directory (node_backup_t *self, const node_config_t *config, uint32_t group_id,
                             bool salvage, const dt_env_t *env, vfs_t *vfs)
{
    storage_identity_t identity;
    self->group_id = group_id;
    int rc = vfs->ops->lock (vfs, "", VFS_READ); // of a node that runs everything is moving
    if (rc == 0) {
        rc = s_find_owner (self, vfs, salvage, &identity);
    }
    if (rc == DT_ERR_NOT_FOUND) {
        dt_buffer_clear (&self->topics_path);
        return s_load_saved (self, config, group_id, env, vfs);
    }
    if (rc != 0) {
        return rc;
    }
    self->cluster_id = identity.cluster_id;
    self->node_id = identity.node_id;
    rc = s_new_machine (self, config, env);
    snapshot_info_t rejected = {0};
    rc = rc ? rc : s_load_newest (self, vfs, env, identity, salvage, &rejected);
    if (rc == DT_ERR_CORRUPT && salvage) {
        rc = 0; // the log may reach back to the first entry
    }
    dt_by_id_t tails = {0};
    rc = rc ? rc : s_read_tails (vfs, env, identity, &tails);
    rc = rc ? rc : s_load_log (self, vfs, env, identity, dt_by_id_find (&tails, group_id), salvage);
    dt_by_id_deinit (&tails, log_tail_destroy);
    if (rc == 0 && self->index < rejected.index) {
        dt_log (env, salvage ? DT_LOG_WARN : DT_LOG_ERROR, s_part,
                "group %" PRIu32 ": entries %" PRIu64 " to %" PRIu64
                " cannot be restored without the rejected snapshot",
                group_id, self->index + 1, rejected.index);
        self->lost_until = rejected.index > self->lost_until ? rejected.index : self->lost_until;
        rc = salvage ? 0 : DT_ERR_CORRUPT;
    }
    if (rc == 0) {
        s_load_time (self, vfs, env);
    }
    return rc;
}

// --- both ----------------------------------------------------------------------------------------

bool node_backup_is_directory (const char *path)
{
    struct stat status;
    return stat (path, &status) == 0 && S_ISDIR (status.st_mode);
}

static const char *s_remedy (int rc, bool directory, bool salvage)
{
    if (rc == DT_ERR_IN_USE) {
        return "stop that node first";
    }
    if ((rc == DT_ERR_CORRUPT || rc == DT_ERR_GAP) && directory && !salvage) {
        return "use a backup or another node's data directory, or add --salvage to restore the "
               "data before the damage and lose the rest";
    }
    return "use another backup";
}

int node_backup_load (node_backup_t *self, const node_config_t *config, vfs_t *target,
                      const char *path, const node_backup_group_t *group, bool salvage,
                      const dt_env_t *env)
{
    *self = (node_backup_t){.target = target, .added = group && !group->named};
    uint32_t group_id = group ? group->group_id : 0;
    if (self->added && group->machine != 0) {
        group_settings_give (&self->settings, GROUP_SETTING_MACHINE, group->machine);
    }
    vfs_posix_t *vfs = NULL;
    bool directory = node_backup_is_directory (path);
    if (directory) {
        char topics[DATA_DIR_PATH_BYTES];
        data_dir_topics_path (topics, group_id);
        dt_buffer_printf (&self->topics_path, "%s/%s%c", path, topics, 0);
    } else {
        topic_check_directory_of (path, &self->topics_path);
    }
    const char *advice = backup_file_advice (path);
    int rc = advice ? DT_ERR_CORRUPT : vfs_posix_new (directory ? path : ".", env, &vfs);
    if (rc == 0) {
        rc = directory
                 ? s_load_directory (self, config, group_id, salvage, env, vfs_posix_vfs (vfs))
                 : s_load_file (self, config, path, env, vfs_posix_vfs (vfs));
    }
    if (advice) {
        dt_log_error (env, s_part, "%s cannot be used: %s", path, advice);
    } else if (rc != 0 && rc != DT_ERR_INVALID) {
        dt_log_error (env, s_part, "%s cannot be used: %s; %s", path, dt_error_text (rc),
                      s_remedy (rc, directory, salvage));
    }
    if (rc != 0 && rc != DT_ERR_INVALID && self->added) {
        dt_log_error (env, s_part,
                      "group %" PRIu32
                      " cannot be restored; to skip it, list only the other groups in --groups",
                      group_id);
    }
    vfs_posix_destroy (&vfs);
    return rc;
}

void node_backup_deinit (node_backup_t *self)
{
    dt_buffer_deinit (&self->topics_path);
    raft_topic_outbox_deinit (&self->replayed);
    if (self->machine) {
        self->machine->ops->destroy (self->machine);
        self->machine = NULL;
    }
    if (self->has_scratch) {
        (void) vfs_tree_remove (self->target, s_scratch); // The vfs logs a failure.
        self->has_scratch = false;
    }
}
