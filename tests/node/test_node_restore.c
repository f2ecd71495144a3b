// A backup made into a data directory: what a crash at any step leaves is no node's, or whole.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "dtkv/node/node_groups.h"
#include "dtkv/node/node_machine.h"
#include "dtkv/node/node_restore.h"
#include "storage/node/data_dir.h"
#include "storage/snapshot/snapshot_store.h"
#include "storage/vfs/vfs_sim.h"
#include "tests/run_suite.h"
#include "tests/storage/quiet_env.h"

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
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
