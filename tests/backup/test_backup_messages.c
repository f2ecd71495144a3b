// The messages of topics on their way into a backup, and out of it into a data directory.

#include <check.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "dtkv/server/restore/node_restore.h"
#include "dtkv/service/backup/backup_dir.h"
#include "dtkv/service/backup/backup_reader.h"
#include "dtkv/service/backup/backup_save.h"
#include "storage/node/data_dir.h"
#include "storage/topic/topic_check.h"
#include "storage/topic/topic_file.h"
#include "storage/vfs/vfs_sim.h"
#include "tests/backup/fake_cluster.h"
#include "tests/run_suite.h"
#include "tests/storage/quiet_env.h"

static char root[32];
static dt_env_t env;
static fake_cluster_t cluster;
static backup_manifest_t saved;

static int s_remove_one (const char *path, const struct stat *status, int kind, struct FTW *walk)
{
    (void) status;
    (void) kind;
    (void) walk;
    return remove (path);
}

static void s_setup (void)
{
    snprintf (root, sizeof root, "/tmp/dt-backup-XXXXXX");
    ck_assert (mkdtemp (root) && chdir (root) == 0);
    quiet_env_init (&env);
    fake_cluster_init (&cluster, 2);
    fake_cluster_publish (&cluster, 1, "t", 200, 'a');
    fake_cluster_publish (&cluster, 1, "u", 3, 'a');
}

static void s_teardown (void)
{
    fake_cluster_deinit (&cluster);
    backup_manifest_deinit (&saved);
    ck_assert_int_eq (nftw (root, s_remove_one, 8, FTW_DEPTH | FTW_PHYS), 0);
}

static int s_try (const char *directory, const char *earlier)
{
    const backup_save_options_t options = {directory, &cluster.source, &env, NULL, 0, earlier};
    backup_manifest_deinit (&saved);
    cluster.blocks_sent = 0;
    return backup_save (&options, &saved);
}

static void s_verify (const char *directory)
{
    backup_reader_t *reader = NULL;
    const backup_reader_options_t options = {.directory = directory, .env = &env};
    ck_assert_int_eq (backup_reader_open (&options, &reader), 0);
    const backup_group_t *group = backup_reader_manifest (reader)->groups;
    ck_assert_int_eq (backup_reader_check_layout (reader), 0);
    ck_assert_int_eq (backup_reader_verify (reader, group), 0);
    ck_assert_int_eq (backup_reader_verify_messages (reader, group), 0);
    backup_reader_close (&reader);
}

// Save and verify a backup. Returns how many blocks the nodes sent.
static unsigned s_save (const char *directory, const char *earlier)
{
    ck_assert_int_eq (s_try (directory, earlier), 0);
    s_verify (directory);
    return cluster.blocks_sent;
}

START_TEST (only_new_blocks_and_the_last_of_each_file_are_fetched)
{
    ck_assert_uint_eq (s_save ("b", NULL), 200 + 3);
    fake_cluster_publish (&cluster, 1, "t", 10, 'b');
    ck_assert_uint_eq (s_save ("b", NULL), 10 + 1);
    ck_assert_uint_eq (s_save ("c", "b"), 1 + 1);
    fake_cluster_remove_topic (&cluster, 1, "t");
    ck_assert_uint_eq (s_save ("b", NULL), 1);
}

START_TEST (damage_in_the_earlier_backup_is_not_inherited)
{
    char path[128];
    (void) s_save ("b", NULL);
    snprintf (path, sizeof path, "b/%s",
              backup_message_name (1, saved.groups->files->extent.id, false).text);
    const int fd = open (path, O_WRONLY);
    ck_assert_int_eq (pwrite (fd, "!", 1, 150 * TOPIC_BLOCK_BYTES + 99), 1);
    close (fd);
    ck_assert_uint_eq (s_save ("b", NULL), 50 + 1);
}

START_TEST (a_file_of_another_history_with_the_same_name_is_not_reused)
{
    (void) s_save ("b", NULL);
    fake_cluster_reset (&cluster, 1);
    fake_cluster_publish (&cluster, 1, "t", 200, 'z');
    ck_assert_uint_eq (s_save ("c", "b"), 1 + 200);
}

static void s_replace_topic (fake_cluster_t *self)
{
    fake_cluster_remove_topic (self, 1, "u");
    fake_cluster_publish (self, 1, "u", 5, 'n');
}

START_TEST (a_file_that_is_deleted_meanwhile_costs_a_snapshot_but_no_finished_file)
{
    cluster.trigger = 1;
    cluster.meanwhile = s_replace_topic;
    ck_assert_uint_eq (s_save ("b", NULL), 200 + 5);
    ck_assert_uint_eq (cluster.takes[1], 2);
}

START_TEST (wrong_blocks_come_from_another_member_or_fail_the_backup)
{
    cluster.damages_blocks[1] = cluster.damages_blocks[2] = true;
    (void) s_save ("b", NULL);
    cluster.damages_blocks[3] = true;
    ck_assert_int_eq (s_try ("b", NULL), DT_ERR_NO_QUORUM);
    ck_assert (quiet_env_said ("block 199 does not match the snapshot"));
    s_verify ("b");
}

static void s_assert_restored (vfs_t *vfs, topic_extent_t extent)
{
    char name[TOPIC_FILE_NAME_BYTES], path[128];
    uint8_t block[TOPIC_BLOCK_BYTES];
    topic_check_t check = {.file = extent};
    vfs_file_t *file = NULL;
    topic_file_name (extent.id, name);
    snprintf (path, sizeof path, "groups/1/topics/%s", name);
    ck_assert_int_eq (vfs->ops->open (vfs, path, VFS_READ, &file), 0);
    for (uint32_t i = 0; i < extent.blocks; i++) {
        topic_file_read (file, i, 1, block);
        ck_assert (topic_check_next (&check, block));
    }
    ck_assert_int_eq (file->ops->close (file), 0);
}

// Returns whether the restore had finished before the power was cut.
static bool s_restore_until (const node_config_t *config, uint64_t step)
{
    data_dir_identity_t identity;
    const char *why = NULL;
    vfs_sim_disk_t *disk = vfs_sim_disk_new (step, &env);
    vfs_sim_t *mount = vfs_sim_mount (disk, "", NULL, NULL);
    vfs_sim_crash_at (disk, step);
    const int rc = node_restore_into (vfs_sim_vfs (mount), config, "b", false, &env);
    ck_assert (rc == 0 || vfs_sim_stopped (disk));
    vfs_sim_crash (disk);
    vfs_sim_unmount (&mount);
    mount = vfs_sim_mount (disk, "", NULL, NULL);
    if (rc == 0 || data_dir_read_identity (vfs_sim_vfs (mount), &identity, &why) == 0) {
        s_assert_restored (vfs_sim_vfs (mount), saved.groups->files->extent);
    }
    vfs_sim_unmount (&mount);
    vfs_sim_disk_destroy (&disk);
    return rc == 0;
}

START_TEST (a_power_cut_in_a_restore_leaves_no_node_or_all_messages)
{
    static node_config_t config;
    static node_texts_t texts;
    node_complaint_t why;
    ck_assert_int_eq (node_config_load (&config, &texts, &why), 0);
    config.segment_bytes = 1 << 16;
    fake_cluster_remove_topic (&cluster, 1, "t");
    (void) s_save ("b", NULL);
    // What a power cut loses is random, so a finished restore is cut several times.
    for (uint64_t step = 1, finished = 0; finished < 20; step++) {
        finished += s_restore_until (&config, step);
    }
    node_config_deinit (&config);
}

// Restore into a disk that is thrown away.
static int s_restore (const char *backup, bool salvage)
{
    static node_config_t config;
    static node_texts_t texts;
    node_complaint_t why;
    ck_assert_int_eq (node_config_load (&config, &texts, &why), 0);
    config.segment_bytes = 1 << 16;
    vfs_sim_disk_t *disk = vfs_sim_disk_new (1, &env);
    vfs_sim_t *mount = vfs_sim_mount (disk, "", NULL, NULL);
    const int rc = node_restore_into (vfs_sim_vfs (mount), &config, backup, salvage, &env);
    vfs_sim_unmount (&mount);
    vfs_sim_disk_destroy (&disk);
    node_config_deinit (&config);
    return rc;
}

START_TEST (a_restore_loses_messages_only_if_that_is_allowed)
{
    char path[128];
    (void) s_save ("b", NULL);
    ck_assert_int_eq (s_restore ("b/group-1.snapshot", false), DT_ERR_INVALID);
    snprintf (path, sizeof path, "b/%s",
              backup_message_name (1, saved.groups->files->extent.id, false).text);
    ck_assert_int_eq (truncate (path, (off_t) 150 * TOPIC_BLOCK_BYTES), 0);
    ck_assert_int_eq (s_restore ("b", false), DT_ERR_CORRUPT);
    ck_assert (!quiet_env_said ("LOST"));
    ck_assert_int_eq (s_restore ("b", true), 0);
    ck_assert (quiet_env_said ("LOST: offsets"));
}

// As in a data directory, the message files of this snapshot belong beside its directory.
START_TEST (a_snapshot_whose_message_files_are_gone_is_refused)
{
    (void) s_save ("b", NULL);
    const char *path = "groups/1/snapshots/00000000000000000001-00000000000000000001.snapshot";
    ck_assert (mkdir ("groups", 0700) == 0 && mkdir ("groups/1", 0700) == 0);
    ck_assert (mkdir ("groups/1/snapshots", 0700) == 0 && mkdir ("groups/1/topics", 0700) == 0);
    ck_assert_int_eq (link ("b/group-1.snapshot", path), 0);
    ck_assert_int_eq (s_restore (path, false), DT_ERR_CORRUPT);
    ck_assert (quiet_env_said ("are missing, damaged or unreadable"));
}

int main (void)
{
    Suite *suite = suite_create ("backup_messages");
    TCase *tests = tcase_create ("messages");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_test (tests, only_new_blocks_and_the_last_of_each_file_are_fetched);
    tcase_add_test (tests, damage_in_the_earlier_backup_is_not_inherited);
    tcase_add_test (tests, a_file_of_another_history_with_the_same_name_is_not_reused);
    tcase_add_test (tests, a_file_that_is_deleted_meanwhile_costs_a_snapshot_but_no_finished_file);
    tcase_add_test (tests, wrong_blocks_come_from_another_member_or_fail_the_backup);
    tcase_add_test (tests, a_power_cut_in_a_restore_leaves_no_node_or_all_messages);
    tcase_add_test (tests, a_restore_loses_messages_only_if_that_is_allowed);
    tcase_add_test (tests, a_snapshot_whose_message_files_are_gone_is_refused);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
