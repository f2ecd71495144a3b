// A backup made into a data directory: what a crash at any step leaves is no node's, or whole.

#include <check.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "raft/session/machine/rules_edition.h"
#include "raft/engine/node_groups.h"
#include "raft/engine/node_machine.h"
#include "dtkv/server/restore/node_restore.h"
#include "storage/log/log_store.h"
#include "storage/node/data_dir.h"
#include "storage/node/data_dir_restore.h"
#include "storage/node/hard_state.h"
#include "storage/node/record_file.h"
#include "storage/snapshot/snapshot_store.h"
#include "storage/vfs/vfs_posix.h"
#include "storage/vfs/vfs_sim.h"
#include "tests/run_suite.h"
#include "tests/storage/quiet_env.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum { OLD_CLUSTER = 7, NEW_CLUSTER = 8, GROUP = 1, PUT = 6, STEPS_MAX = 1000 };

static dt_env_t s_env;
static node_config_t s_config;
static node_texts_t s_texts;
static vfs_sim_disk_t *s_disk;
static vfs_sim_t *s_mount;
static vfs_t *s_vfs;
static char s_backup[] = "/tmp/dt-backup-XXXXXX";

static void s_remount (void)
{
    vfs_sim_unmount (&s_mount);
    s_mount = vfs_sim_mount (s_disk, "", NULL, NULL);
    s_vfs = vfs_sim_vfs (s_mount);
}

static void s_new_disk (uint64_t seed)
{
    vfs_sim_unmount (&s_mount);
    vfs_sim_disk_destroy (&s_disk);
    s_disk = vfs_sim_disk_new (seed, &s_env);
    s_remount ();
}

// A snapshot of a tree with one key, in a file of the real disk, as dtctl would have saved it.
// `wrong` is added to the digest of its state.
static void s_save_backup (uint64_t wrong)
{
    snapshot_store_t *store = NULL;
    snapshot_writer_t *writer = NULL;
    dt_buffer_t content = {0}, config = {0};
    bool done = false;
    dt_machine_t *machine = node_machine_new (&s_config, GROUP, NULL, &s_env, NULL);
    const dt_entry_t entry = {.index = 5,
                              .term = 2,
                              .operation = PUT,
                              .type = DT_ENTRY_COMMAND,
                              .payload = (const uint8_t *) "\x92\xc4\x01k\xc4\x01v",
                              .payload_bytes = 7};
    ck_assert_int_eq (machine->ops->apply (machine, &entry, &content), 0);
    dt_buffer_clear (&content);
    dt_machine_snapshot_t *snapshot = machine->ops->snapshot_begin (machine);
    while (!done) {
        machine->ops->snapshot_next (snapshot, 4096, &content, &done);
    }
    machine->ops->snapshot_end (&snapshot);
    raft_config_t members = raft_config_sole (9);
    group_settings_give (&members.settings, GROUP_SETTING_READ_ONLY, 1);
    group_settings_give (&members.settings, GROUP_SETTING_SLEEP_AFTER, 77);
    raft_config_encode (&members, &config);
    snapshot_store_options_t options = {
        .vfs = s_vfs, .env = &s_env, .directory = "s", .identity = {OLD_CLUSTER, GROUP, 9}};
    snapshot_meta_t meta = {
        .index = 5, .term = 2, .config = config.data, .config_bytes = (uint32_t) config.bytes};
    ck_assert_int_eq (snapshot_store_open (&options, &store), 0);
    ck_assert_int_eq (snapshot_writer_begin (store, &meta, &writer), 0);
    ck_assert_int_eq (snapshot_writer_add (writer, content.data, content.bytes), 0);
    ck_assert_int_eq (
        snapshot_writer_finish (&writer, machine->ops->digest (machine) + wrong, NULL), 0);
    static char file[64 * 1024];
    size_t got = 0;
    uint64_t total = 0;
    ck_assert_int_eq (snapshot_store_read (store, 5, 0, file, sizeof file, &got, &total), 0);
    ck_assert_uint_eq (got, total);
    ck_assert_int_eq (snapshot_store_read (store, 6, 0, file, 1, &got, &total), DT_ERR_NOT_FOUND);
    int fd = mkstemp (s_backup);
    ck_assert_int_eq (write (fd, file, (size_t) total), (ssize_t) total);
    close (fd);
    snapshot_store_close (&store);
    machine->ops->destroy (machine);
    dt_buffer_deinit (&content);
    dt_buffer_deinit (&config);
}

static void s_setup (void)
{
    node_complaint_t why;
    quiet_env_init (&s_env);
    node_setting_set (&s_texts, node_setting_find ("cluster-id", 10), "8", NODE_SOURCE_FLAG, &why);
    ck_assert_int_eq (node_config_load (&s_config, &s_texts, &why), 0);
    s_new_disk (1);
    s_save_backup (0);
    s_new_disk (1);
}

static void s_teardown (void)
{
    unlink (s_backup);
    vfs_sim_unmount (&s_mount);
    vfs_sim_disk_destroy (&s_disk);
    node_config_deinit (&s_config);
    node_texts_deinit (&s_texts);
}

static int s_restore (void)
{
    return node_restore_into (s_vfs, &s_config, s_backup, false, &s_env);
}

// As a node opens it.
static int s_open (void)
{
    data_dir_t *data_dir = NULL;
    int rc = data_dir_open (&(data_dir_options_t){.vfs = s_vfs,
                                                  .env = &s_env,
                                                  .name = "/data/x",
                                                  .cluster_id = NEW_CLUSTER,
                                                  .node_id = s_config.node_id,
                                                  .is_new = true},
                            &data_dir);
    data_dir_close (&data_dir);
    return rc;
}

// The group has a hard state, and a snapshot that verifies.
static bool s_is_whole (void)
{
    node_groups_t groups;
    snapshot_store_t *store = NULL;
    snapshot_info_t info = {0};
    ck_assert_int_eq (node_groups_load (&groups, s_vfs, &s_env, &s_config, NEW_CLUSTER), 0);
    bool existed = groups.count == 1 && groups.groups[0].existed;
    node_groups_deinit (&groups);
    char path[DATA_DIR_PATH_BYTES];
    data_dir_snapshots_path (path, GROUP);
    snapshot_store_options_t options = {.vfs = s_vfs,
                                        .env = &s_env,
                                        .directory = path,
                                        .identity = {NEW_CLUSTER, GROUP, s_config.node_id}};
    int rc = snapshot_store_open_readonly (&options, &store);
    if (rc == 0) {
        rc = snapshot_store_newest (store, &info, NULL);
    }
    snapshot_store_close (&store);
    return existed && rc == 0 && info.index == NODE_RESTORE_STEP + 5;
}

START_TEST (a_restored_directory_survives_a_power_cut)
{
    ck_assert_int_eq (s_restore (), 0);
    vfs_sim_crash (s_disk);
    s_remount ();
    ck_assert_int_eq (s_open (), 0);
    ck_assert (s_is_whole ());
    ck_assert_int_eq (s_restore (), DT_ERR_FOREIGN);
}
END_TEST

START_TEST (a_power_cut_at_any_step_leaves_no_half_of_a_node)
{
    int refused = 0;
    for (uint64_t step = 1;; step++) {
        ck_assert_uint_lt (step, STEPS_MAX);
        s_new_disk (step);
        vfs_sim_crash_at (s_disk, step);
        int rc = s_restore ();
        if (!vfs_sim_stopped (s_disk)) {
            ck_assert_int_eq (rc, 0);
            break;
        }
        vfs_sim_crash (s_disk);
        s_remount ();
        rc = s_open ();
        refused += rc == DT_ERR_FOREIGN;
        ck_assert_int_eq (data_dir_is_half_restored (s_vfs), rc == DT_ERR_FOREIGN);
        if (rc != DT_ERR_FOREIGN) {
            uint32_t id;
            ck_assert_int_eq (rc, 0);
            ck_assert_msg (data_dir_groups (s_vfs, &id, 1) == 0 || s_is_whole (), "step %d",
                           (int) step);
        }
    }
    ck_assert_int_gt (refused, 5);
}
END_TEST

START_TEST (a_restore_that_the_disk_fails_at_any_step_says_so_or_is_whole)
{
    const vfs_sim_op_t op = _i;
    ck_assert_int_eq (s_restore (), 0);
    const uint64_t count = vfs_sim_counters (s_disk)->ops[op];
    for (uint64_t nth = 1; nth <= count; nth++) {
        s_new_disk (1);
        vfs_sim_fail_at (s_disk, op, nth, DT_ERR_IO);
        if (s_restore () == 0) {
            vfs_sim_crash (s_disk);
            s_remount ();
            ck_assert_int_eq (s_open (), 0);
            ck_assert_msg (s_is_whole (), "operation %d of kind %d", (int) nth, op);
        }
    }
}
END_TEST

START_TEST (the_group_has_new_members_and_its_settings_but_takes_writes)
{
    char path[DATA_DIR_PATH_BYTES];
    snapshot_store_t *store = NULL;
    snapshot_reader_t *reader = NULL;
    raft_config_t config;
    ck_assert_int_eq (s_restore (), 0);
    data_dir_snapshots_path (path, GROUP);
    snapshot_store_options_t options = {.vfs = s_vfs,
                                        .env = &s_env,
                                        .directory = path,
                                        .identity = {NEW_CLUSTER, GROUP, s_config.node_id}};
    ck_assert_int_eq (snapshot_store_open_readonly (&options, &store), 0);
    ck_assert_int_eq (snapshot_reader_open (store, NODE_RESTORE_STEP + 5, 2, &reader, NULL), 0);
    const snapshot_meta_t *meta = snapshot_reader_meta (reader);
    ck_assert_int_eq (raft_config_decode (meta->config, meta->config_bytes, &config), 0);
    ck_assert (raft_config_is_sole_voter (&config, s_config.node_id));
    ck_assert (!group_settings_has (&config.settings, GROUP_SETTING_READ_ONLY));
    ck_assert_uint_eq (config.settings.values[GROUP_SETTING_SLEEP_AFTER], 77);
    snapshot_reader_close (&reader);
    snapshot_store_close (&store);
}
END_TEST

START_TEST (a_backup_that_gives_another_state_than_it_was_taken_of_is_refused)
{
    unlink (s_backup);
    strcpy (s_backup, "/tmp/dt-backup-XXXXXX");
    s_save_backup (1);
    s_new_disk (1);
    ck_assert_int_eq (s_restore (), DT_ERR_CORRUPT);
}
END_TEST

START_TEST (the_old_clusters_number_is_refused)
{
    s_config.cluster_id = OLD_CLUSTER;
    ck_assert_int_eq (s_restore (), DT_ERR_INVALID);
    ck_assert (quiet_env_said ("give the restored cluster another number"));
}
END_TEST

// --- the data directory of a node ----------------------------------------------------------------

// The old node has a snapshot at entry 5. Each later entry adds 1 to the key `n`. There are more of
// them than one read of the log returns, and the node knew only the first ones to be committed.
enum { OLD_NODE = 9, LOGGED = LOG_BATCH_ENTRIES_MAX + 100, COMMIT = 50 };

static const storage_identity_t s_old = {OLD_CLUSTER, GROUP, OLD_NODE};
static char s_directory[] = "/tmp/dt-node-XXXXXX";

static void s_append (log_store_t *log, log_entry_t entry)
{
    log_batch_t *batch = log_batch_new (1);
    entry.index = log_store_last (log) + 1;
    entry.term = 2;
    batch->entries[batch->count++] = entry;
    ck_assert_int_eq (log_store_append (log, batch, entry.index, entry.index), 0);
    log_batch_unref (&batch);
}

// `more` are further entries for the log.
static void s_make_old_node (uint64_t commit, const log_entry_t *more, size_t count)
{
    data_dir_t *data_dir = NULL;
    log_store_t *log = NULL;
    hard_state_t *hard_state = NULL;
    data_dir_options_t directory = {s_vfs, &s_env, "old", OLD_CLUSTER, OLD_NODE, .is_new = true};
    ck_assert_int_eq (data_dir_open (&directory, &data_dir), 0);
    ck_assert_int_eq (data_dir_add_group (data_dir, GROUP), 0);
    unlink (s_backup);
    strcpy (s_backup, "/tmp/dt-backup-XXXXXX");
    s_save_backup (0);
    ck_assert_int_eq (s_vfs->ops->rename (s_vfs, "s", "groups/1/snapshots"), 0);
    log_store_options_t options = {.vfs = s_vfs,
                                   .env = &s_env,
                                   .directory = "groups/1/log",
                                   .identity = s_old,
                                   .segment_bytes = LOG_SEGMENT_BYTES_MIN,
                                   .snapshot_index = 5,
                                   .snapshot_term = 2};
    ck_assert_int_eq (log_store_open (&options, &log, NULL), 0);
    for (int i = 0; i < LOGGED; i++) {
        s_append (log, (log_entry_t){.type = LOG_ENTRY_COMMAND,
                                     .operation = PROTOCOL_INCREMENT,
                                     .payload = (const uint8_t *) "\x92\xc4\x01n\x01",
                                     .payload_bytes = 5});
    }
    for (size_t i = 0; i < count; i++) {
        s_append (log, more[i]);
    }
    uint64_t durable;
    ck_assert_int_eq (log_store_flush (log, &durable), 0);
    hard_state_options_t file = {
        .vfs = s_vfs, .env = &s_env, .path = "groups/1/hard_state", .identity = s_old};
    ck_assert_int_eq (
        hard_state_create (&file, &(hard_state_value_t){.term = 2, .commit = commit}, &hard_state),
        0);
    ck_assert_int_eq (data_dir_mark (s_vfs, "groups/1"), 0);
    hard_state_close (&hard_state);
    log_store_close (&log);
    data_dir_close (&data_dir);
}

// Copy a file or directory of the simulated disk to s_directory. Nothing waits for the real disk.
static void s_export (void *parent, const char *name, bool is_directory)
{
    char from[256], to[512];
    snprintf (from, sizeof from, "%s%s%s", (char *) parent, *(char *) parent ? "/" : "", name);
    snprintf (to, sizeof to, "%s/%s", s_directory, from);
    if (is_directory) {
        ck_assert_int_eq (mkdir (to, 0700), 0);
        ck_assert_int_eq (s_vfs->ops->list (s_vfs, from, s_export, from), 0);
        return;
    }
    static char content[LOG_SEGMENT_BYTES_MIN * 2];
    size_t bytes;
    vfs_file_t *file;
    ck_assert_int_eq (s_vfs->ops->open (s_vfs, from, VFS_READ, &file), 0);
    ck_assert_int_eq (file->ops->read (file, content, sizeof content, 0, &bytes), 0);
    ck_assert_uint_lt (bytes, sizeof content);
    ck_assert_int_eq (file->ops->close (file), 0);
    const int fd = open (to, O_WRONLY | O_CREAT, 0600);
    ck_assert_int_eq (write (fd, content, bytes), (ssize_t) bytes);
    close (fd);
}

// Move the old node to the real disk, where a restore reads it, and make the simulated disk empty.
static void s_export_old_node (void)
{
    char root[] = "";
    strcpy (s_directory, "/tmp/dt-node-XXXXXX");
    ck_assert_ptr_nonnull (mkdtemp (s_directory));
    ck_assert_int_eq (s_vfs->ops->list (s_vfs, "", s_export, root), 0);
    s_new_disk (1);
}

static void s_in_old_node (const char *script)
{
    char command[512];
    snprintf (command, sizeof command, "cd %s && %s", s_directory, script);
    ck_assert_int_eq (system (command), 0);
}

// After a refusal, no node can start from the new directory.
static int s_restore_old_node (bool salvage)
{
    const int rc = node_restore_into (s_vfs, &s_config, s_directory, salvage, &s_env);
    data_dir_identity_t identity;
    const char *why;
    ck_assert_int_eq (data_dir_read_identity (s_vfs, &identity, &why), rc ? DT_ERR_NOT_FOUND : 0);
    s_in_old_node ("rm -r \"$PWD\"");
    return rc;
}

static dt_machine_t *s_restored_machine (raft_config_t *config)
{
    snapshot_store_t *snapshots = NULL;
    snapshot_reader_t *reader = NULL;
    snapshot_info_t info;
    snapshot_store_options_t options = {.vfs = s_vfs,
                                        .env = &s_env,
                                        .directory = "groups/1/snapshots",
                                        .identity = {NEW_CLUSTER, GROUP, s_config.node_id}};
    ck_assert_int_eq (snapshot_store_open_readonly (&options, &snapshots), 0);
    ck_assert_int_eq (snapshot_store_newest (snapshots, &info, NULL), 0);
    ck_assert_int_eq (snapshot_reader_open (snapshots, info.index, info.term, &reader, NULL), 0);
    const snapshot_meta_t *meta = snapshot_reader_meta (reader);
    ck_assert_int_eq (raft_config_decode (meta->config, meta->config_bytes, config), 0);
    dt_machine_t *machine = node_machine_new (&s_config, GROUP, NULL, &s_env, NULL);
    ck_assert_int_eq (machine->ops->restore_begin (machine), 0);
    for (size_t bytes = 1; bytes > 0;) {
        const uint8_t *data;
        ck_assert_int_eq (snapshot_reader_next (reader, &data, &bytes), 0);
        ck_assert (bytes == 0 || machine->ops->restore_feed (machine, data, bytes) == 0);
    }
    ck_assert_int_eq (machine->ops->restore_finish (machine), 0);
    snapshot_reader_close (&reader);
    snapshot_store_close (&snapshots);
    return machine;
}

// How often the restored key `n` was incremented. The key `k` of the snapshot must be there too.
static int s_restored_count (void)
{
    dt_machine_t *machine = s_restored_machine (&(raft_config_t){0});
    const dtkv_tree_t *tree = dtkv_store_tree (dtkv_machine_store (machine));
    ck_assert_ptr_nonnull (dtkv_tree_find (tree, (const uint8_t *) "k", 1));
    const dtkv_node_t *counter = dtkv_tree_find (tree, (const uint8_t *) "n", 1);
    const int count = counter ? (int) counter->version : 0;
    ck_assert_uint_eq (dtkv_store_applied_index (dtkv_machine_store (machine)),
                       NODE_RESTORE_STEP + 5 + (uint64_t) count);
    machine->ops->destroy (machine);
    return count;
}

#define SEGMENTS       "groups/1/log/*.log"
#define SPOIL(file, n) "printf damage | dd status=none conv=notrunc bs=1 seek=" #n " of=" file

enum { REFUSED = -1, SOME = -2 };

// What happened to the old node, and how many entries come back without and with --salvage.
static const struct {
    const char *script;
    int restored;
    int salvaged;
} s_mishaps[] = {
    {"true", LOGGED, LOGGED},
    {"rm groups/1/hard_state", LOGGED, LOGGED},
    {"truncate -s 100 groups/1/hard_state", REFUSED, LOGGED},
    {"rm identity", REFUSED, LOGGED},
    {SPOIL ("identity", 20), REFUSED, LOGGED},
    {"set -- " SEGMENTS " && " SPOIL ("$2", 9000), REFUSED, SOME},
    {"set -- " SEGMENTS " && rm $2", REFUSED, SOME},
    {"set -- " SEGMENTS " && rm $1", REFUSED, 0},
    {"rm groups/1/log/*", REFUSED, 0},
    {"rm -r groups/1/log", REFUSED, 0},
    {"set -- groups/1/snapshots/* && " SPOIL ("$1", 100), REFUSED, REFUSED},
    {"rm groups/1/snapshots/*", REFUSED, REFUSED},
};

START_TEST (a_data_directory_comes_back_with_its_whole_log_unless_a_loss_is_allowed)
{
    const bool salvage = _i % 2;
    const int expected = salvage ? s_mishaps[_i / 2].salvaged : s_mishaps[_i / 2].restored;
    s_make_old_node (COMMIT, NULL, 0);
    s_export_old_node ();
    s_in_old_node (s_mishaps[_i / 2].script);
    const int rc = s_restore_old_node (salvage);
    const int count = rc ? REFUSED : s_restored_count ();
    ck_assert_msg (expected == SOME ? count > 0 && count < LOGGED : count == expected, "%d: %s",
                   count, quiet_env_lines ());
    ck_assert (rc == 0 || rc == DT_ERR_CORRUPT || rc == DT_ERR_GAP);
    ck_assert_int_eq (quiet_env_said ("LOST"), rc == 0 && count < LOGGED);
    ck_assert_int_eq (quiet_env_said ("data was lost"), rc == 0 && count < LOGGED);
}
END_TEST

// Record a repair in the old node's hard state, as a node does before it cuts its log.
static void s_begin_repair (uint64_t until)
{
    hard_state_t *hard_state = NULL;
    hard_state_value_t value;
    const hard_state_options_t file = {
        .vfs = s_vfs, .env = &s_env, .path = "groups/1/hard_state", .identity = s_old};
    ck_assert_int_eq (hard_state_open (&file, &hard_state, &value), 0);
    value.repair_until = until;
    value.commit = 0;
    ck_assert_int_eq (hard_state_put (hard_state, &value), 0);
    hard_state_close (&hard_state);
}

// How far a repair has to go, and what the restore says about its end; NULL if it has caught up.
static const struct {
    uint64_t until;
    const char *end;
} s_repairs[] = {
    {5 + LOGGED, NULL},
    {5 + LOGGED + 1, "to "},
    {UINT64_MAX, "and later"},
    {HARD_STATE_RETURNED, "and later"},
};

START_TEST (a_replica_that_has_not_fetched_its_lost_entries_needs_a_salvage)
{
    const bool salvage = _i % 2;
    const char *end = s_repairs[_i / 2].end;
    s_make_old_node (COMMIT, NULL, 0);
    s_begin_repair (s_repairs[_i / 2].until);
    s_export_old_node ();
    const int rc = s_restore_old_node (salvage);
    ck_assert_int_eq (rc, end && !salvage ? DT_ERR_CORRUPT : 0);
    ck_assert_int_eq (quiet_env_said ("LOST: group 1"), end && salvage);
    ck_assert (rc ? quiet_env_said ("--salvage") : s_restored_count () == LOGGED);
    if (end) {
        char entries[64];
        snprintf (entries, sizeof entries, "entries %d %s", 5 + LOGGED + 1, end);
        ck_assert_msg (quiet_env_said (entries), "%s", quiet_env_lines ());
    }
}
END_TEST

// Give the old node a log that begins at entry 1 and ends at `last`.
static void s_replace_log (uint64_t last)
{
    log_store_t *log = NULL;
    uint64_t durable;
    const log_store_options_t options = {.vfs = s_vfs,
                                         .env = &s_env,
                                         .directory = "groups/1/log",
                                         .identity = s_old,
                                         .segment_bytes = LOG_SEGMENT_BYTES_MIN};
    ck_assert_int_eq (s_vfs->ops->rename (s_vfs, "groups/1/log", "groups/1/aside"), 0);
    ck_assert_int_eq (log_store_open (&options, &log, NULL), 0);
    while (log_store_last (log) < last) {
        const char *payload = log_store_last (log) < 5 ? "\x92\xc4\x01k\x01" : "\x92\xc4\x01n\x01";
        s_append (log, (log_entry_t){.type = LOG_ENTRY_COMMAND,
                                     .operation = PROTOCOL_INCREMENT,
                                     .payload = (const uint8_t *) payload,
                                     .payload_bytes = 5});
    }
    ck_assert_int_eq (log_store_flush (log, &durable), 0);
    log_store_close (&log);
}

START_TEST (the_log_replaces_damaged_snapshots_only_if_it_has_all_their_entries)
{
    const bool is_whole = _i;
    s_make_old_node (0, NULL, 0);
    s_replace_log (is_whole ? 8 : 4);
    s_export_old_node ();
    s_in_old_node ("set -- groups/1/snapshots/* && " SPOIL ("$1", 100));
    ck_assert_int_eq (s_restore_old_node (false), is_whole ? 0 : DT_ERR_CORRUPT);
    ck_assert_int_eq (quiet_env_said ("from its log alone"), is_whole);
    ck_assert (!is_whole || s_restored_count () == 3);
}
END_TEST

START_TEST (a_returned_replica_that_is_still_empty_is_left_out)
{
    s_make_old_node (0, NULL, 0);
    s_replace_log (0);
    s_begin_repair (HARD_STATE_RETURNED);
    s_export_old_node ();
    s_in_old_node ("rm groups/1/snapshots/*");
    ck_assert_int_eq (s_restore_old_node (false), DT_ERR_NOT_FOUND); // There is no other group.
}
END_TEST

START_TEST (a_log_that_ends_before_its_commit_index_is_refused)
{
    s_make_old_node (5 + LOGGED + 1, NULL, 0);
    s_export_old_node ();
    ck_assert_int_eq (s_restore_old_node (false), DT_ERR_CORRUPT);
}
END_TEST

START_TEST (a_log_with_an_entry_that_cannot_be_applied_is_refused)
{
    s_make_old_node (COMMIT,
                     &(log_entry_t){.type = LOG_ENTRY_COMMAND, .operation = PROTOCOL_COMMAND}, 1);
    s_export_old_node ();
    ck_assert_int_eq (s_restore_old_node (false), DT_ERR_CORRUPT);
}
END_TEST

START_TEST (the_copy_of_a_node_that_left_the_group_is_restored_only_by_name)
{
    dt_buffer_t members = {0};
    const raft_config_t others = raft_config_sole (OLD_NODE + 1);
    raft_config_encode (&others, &members);
    s_make_old_node (COMMIT,
                     &(log_entry_t){.type = LOG_ENTRY_CONFIG,
                                    .payload = members.data,
                                    .payload_bytes = (uint32_t) members.bytes},
                     1);
    dt_buffer_deinit (&members);
    s_export_old_node ();
    s_config.restores_named_only = _i;
    ck_assert_int_eq (s_restore_old_node (false), _i ? 0 : DT_ERR_INVALID);
}
END_TEST

// Give the old node its file with the access rules, which group 2 made at entry 7.
static void s_save_rules (void)
{
    dt_buffer_t record = {0}, content = {0};
    dt_machine_t *machine = node_machine_new (&s_config, 2, NULL, &s_env, NULL);
    const char mkdir_access[] = "\x91\xa7@access";
    const dt_entry_t entry = {.index = 7,
                              .principal = DTKV_ACCESS_LOCAL,
                              .proven = 1,
                              .operation = PROTOCOL_MKDIR,
                              .type = DT_ENTRY_COMMAND,
                              .payload = (const uint8_t *) mkdir_access,
                              .payload_bytes = sizeof mkdir_access - 1};
    ck_assert_int_eq (machine->ops->apply (machine, &entry, &content), 0);
    rules_edition_t *rules = rules_edition_of_state (2, dtkv_store_rules (dtkv_machine_store (machine)));
    dt_buffer_t written = {0};
    rules_edition_write (rules, &written);
    rules_edition_write_record (rules, &written, &record);
    dt_buffer_deinit (&written);
    dt_buffer_clear (&content);
    msgpack_write_array (&content, 1);
    msgpack_write_bin (&content, record.data, (uint32_t) record.bytes);
    ck_assert_int_eq (record_file_save (&rules_file, s_vfs, OLD_CLUSTER, &content), 0);
    rules_edition_release (&rules);
    machine->ops->destroy (machine);
    dt_buffer_deinit (&record);
    dt_buffer_deinit (&content);
}

START_TEST (a_group_that_was_idle_since_the_rules_were_made_comes_back_with_them)
{
    s_make_old_node (COMMIT, NULL, 0);
    s_save_rules ();
    s_export_old_node ();
    ck_assert_int_eq (s_restore_old_node (false), 0);
    dt_machine_t *machine = s_restored_machine (&(raft_config_t){0});
    const rules_version_t rules = rules_version_of_state (GROUP, dtkv_store_rules (dtkv_machine_store (machine)));
    ck_assert (rules.in_force && rules.group == 2 && rules.index == 7);
    machine->ops->destroy (machine);
}
END_TEST

// The old node has not written the topic's file yet, so the messages are only in its log.
START_TEST (the_feature_level_and_the_messages_in_the_log_come_back)
{
    dt_buffer_t members = {0}, topic = {0}, publish = {0};
    static const char message[2 * TOPIC_BLOCK_BYTES];
    raft_config_t config = raft_config_sole (OLD_NODE);
    raft_config_raise (&config, DT_LEVEL_TOPICS);
    raft_config_encode (&config, &members);
    dt_buffer_append (&topic, "\x93\xa1t\x01\x90", 5);   // ['t' 1 []]
    dt_buffer_append (&publish, "\x92\xa1t\x91\x91", 5); // ['t' [[message]]]
    msgpack_write_bin (&publish, message, sizeof message);
    const log_entry_t more[] = {
        {.type = LOG_ENTRY_CONFIG,
         .payload = members.data,
         .payload_bytes = (uint32_t) members.bytes},
        {.type = LOG_ENTRY_COMMAND,
         .operation = PROTOCOL_TOPIC_SET,
         .payload = topic.data,
         .payload_bytes = (uint32_t) topic.bytes},
        {.type = LOG_ENTRY_COMMAND,
         .operation = PROTOCOL_PUBLISH,
         .payload = publish.data,
         .payload_bytes = (uint32_t) publish.bytes},
    };
    s_make_old_node (COMMIT, more, 3);
    s_export_old_node ();
    raft_node_list_add (&s_config.members->voters, 2);
    ck_assert_int_eq (s_restore_old_node (false), 0);
    dt_machine_t *machine = s_restored_machine (&config);
    const dtkv_topic_t *restored = dtkv_topics_at (dtkv_store_tree (dtkv_machine_store (machine))->topics, 0);
    ck_assert_uint_eq (config.level, DT_LEVEL);
    ck_assert_uint_eq (restored->end, 1);
    ck_assert_uint_gt (restored->id, NODE_RESTORE_STEP); // Readers of the old topic are refused.
    machine->ops->destroy (machine);
    dt_buffer_deinit (&members);
    dt_buffer_deinit (&topic);
    dt_buffer_deinit (&publish);
}
END_TEST

START_TEST (a_group_without_a_log_needs_a_salvage)
{
    s_make_old_node (5, NULL, 0);
    s_export_old_node ();
    s_in_old_node (_i % 2 ? "rm -r groups/1/log groups/1/hard_state" : "rm groups/1/log/*");
    const bool salvage = _i >= 2;
    ck_assert_int_eq (s_restore_old_node (salvage), salvage ? 0 : DT_ERR_CORRUPT);
    ck_assert (salvage ? s_restored_count () == 0 : quiet_env_said ("the loss with --salvage"));
    ck_assert (quiet_env_said ("the log of group 1 is missing"));
}
END_TEST

START_TEST (a_directory_of_snapshots_needs_each_group_under_its_own_name)
{
    char script[128];
    s_export_old_node ();
    snprintf (script, sizeof script, "for i in 1 %d; do cp %s group-$i.snapshot; done", 1 + _i,
              s_backup);
    s_in_old_node (script);
    s_config.groups[s_config.groups_count++] = 2;
    ck_assert_int_eq (s_restore_old_node (false), DT_ERR_INVALID);
    ck_assert (quiet_env_said (_i ? "does not match the file name" : "no file group-2.snapshot"));
}
END_TEST

START_TEST (the_directory_of_a_running_node_is_refused)
{
    vfs_posix_t *node;
    s_make_old_node (COMMIT, NULL, 0);
    s_export_old_node ();
    ck_assert_int_eq (vfs_posix_new (s_directory, &s_env, &node), 0);
    ck_assert_int_eq (vfs_posix_vfs (node)->ops->lock (vfs_posix_vfs (node), "", VFS_WRITE), 0);
    ck_assert_int_eq (s_restore_old_node (false), DT_ERR_IN_USE);
    vfs_posix_destroy (&node);
}
END_TEST

// --- the real disk -------------------------------------------------------------------------------

static size_t s_read_backup (char *bytes, size_t size)
{
    FILE *file = fopen (s_backup, "r");
    ck_assert_ptr_nonnull (file);
    size_t count = fread (bytes, 1, size, file);
    fclose (file);
    return count;
}

// Restore what comes out of a pipe into a directory that must then have nothing but a node's files.
static int s_restore_stream (const char *bytes, size_t count, const char *backup)
{
    char place[] = "/tmp/dt-restore-XXXXXX";
    char command[128];
    char path[32];
    int ends[2];
    ck_assert_ptr_nonnull (mkdtemp (place));
    ck_assert_int_eq (pipe (ends), 0);
    ck_assert_int_eq (write (ends[1], bytes, count), (ssize_t) count);
    close (ends[1]);
    ck_assert_int_eq (dup2 (ends[0], STDIN_FILENO), STDIN_FILENO);
    snprintf (path, sizeof path, "/dev/fd/%d", ends[0]);
    node_config_t config = s_config;
    config.data_dir = place;
    int rc = node_restore (&config, backup ? backup : path, false, &s_env);
    close (ends[0]);
    snprintf (command, sizeof command, "test -z \"$(ls %s | grep restore)\" && rm -r %s", place,
              place);
    ck_assert_int_eq (system (command), 0);
    return rc;
}

START_TEST (a_backup_may_come_through_a_pipe)
{
    char bytes[32 * 1024];
    size_t count = s_read_backup (bytes, sizeof bytes);
    ck_assert_int_eq (s_restore_stream (bytes, count, "-"), 0);
    ck_assert_int_eq (s_restore_stream (bytes, count, NULL), 0);
    ck_assert_int_eq (s_restore_stream (bytes, count / 2, "-"), DT_ERR_CORRUPT);
}
END_TEST

START_TEST (a_compressed_backup_is_called_that)
{
    ck_assert_int_eq (s_restore_stream ("\x1f\x8b\x08 and so on", 13, "-"), DT_ERR_CORRUPT);
    ck_assert (quiet_env_said ("it is compressed"));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("node_restore");
    TCase *tcase = tcase_create ("restore");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_restored_directory_survives_a_power_cut);
    tcase_add_test (tcase, a_power_cut_at_any_step_leaves_no_half_of_a_node);
    tcase_add_test (tcase, the_old_clusters_number_is_refused);
    tcase_add_test (tcase, a_backup_that_gives_another_state_than_it_was_taken_of_is_refused);
    tcase_add_test (tcase, the_group_has_new_members_and_its_settings_but_takes_writes);
    tcase_add_test (tcase, a_backup_may_come_through_a_pipe);
    tcase_add_test (tcase, a_compressed_backup_is_called_that);
    tcase_add_loop_test (tcase, a_restore_that_the_disk_fails_at_any_step_says_so_or_is_whole, 0,
                         VFS_SIM_OPS);
    tcase_add_loop_test (tcase,
                         a_data_directory_comes_back_with_its_whole_log_unless_a_loss_is_allowed, 0,
                         2 * sizeof s_mishaps / sizeof *s_mishaps);
    tcase_add_loop_test (tcase, a_replica_that_has_not_fetched_its_lost_entries_needs_a_salvage, 0,
                         2 * sizeof s_repairs / sizeof *s_repairs);
    tcase_add_loop_test (tcase, the_log_replaces_damaged_snapshots_only_if_it_has_all_their_entries,
                         0, 2);
    tcase_add_test (tcase, a_returned_replica_that_is_still_empty_is_left_out);
    tcase_add_test (tcase, a_log_that_ends_before_its_commit_index_is_refused);
    tcase_add_test (tcase, a_log_with_an_entry_that_cannot_be_applied_is_refused);
    tcase_add_loop_test (tcase, the_copy_of_a_node_that_left_the_group_is_restored_only_by_name, 0,
                         2);
    tcase_add_test (tcase, the_directory_of_a_running_node_is_refused);
    tcase_add_test (tcase, a_group_that_was_idle_since_the_rules_were_made_comes_back_with_them);
    tcase_add_loop_test (tcase, a_group_without_a_log_needs_a_salvage, 0, 4);
    tcase_add_loop_test (tcase, a_directory_of_snapshots_needs_each_group_under_its_own_name, 0, 2);
    tcase_add_test (tcase, the_feature_level_and_the_messages_in_the_log_come_back);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
