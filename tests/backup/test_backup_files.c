// The files of a backup: how they replace older ones, are verified and are encrypted.

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "dtkv/service/backup/backup_dir.h"
#include "dtkv/service/backup/backup_reader.h"
#include "dtkv/service/backup/backup_store.h"
#include "tests/backup/backup_fixture.h"
#include "tests/large_file.h"
#include "tests/run_suite.h"

static int calls_left; // The call to the disk that takes this to 0 goes wrong.
static bool crashes;   // That call ends the process. Otherwise it fails.

enum { SYNCED_MAX = 64 };
static ino_t synced[SYNCED_MAX]; // The files and directories that were synced last.

// --- faults of the disk --------------------------------------------------------------------------

static bool s_goes_wrong (void)
{
    if (calls_left == 0 || --calls_left > 0) {
        return false;
    }
    if (crashes) {
        _exit (3);
    }
    errno = ENOSPC;
    return true;
}

#define WRAP(name, parameters, arguments)                                                          \
    int __real_##name parameters;                                                                  \
    int __wrap_##name parameters;                                                                  \
    int __wrap_##name parameters                                                                   \
    {                                                                                              \
        return s_goes_wrong () ? -1 : __real_##name arguments;                                     \
    }

// NOLINTBEGIN
WRAP (renameat, (int a, const char *b, int c, const char *d), (a, b, c, d))
WRAP (linkat, (int a, const char *b, int c, const char *d, int e), (a, b, c, d, e))
WRAP (unlinkat, (int a, const char *b, int c), (a, b, c))
WRAP (fdatasync, (int a), (a))
WRAP (mkdirat, (int a, const char *b, mode_t c), (a, b, c))

int __wrap_fsync (int fd);

// The tests cut no power, so they need not wait for the disk.
int __wrap_fsync (int fd)
{
    static size_t count;
    struct stat status;
    synced[count++ % SYNCED_MAX] = fstat (fd, &status) == 0 ? status.st_ino : 0;
    return s_goes_wrong () ? -1 : 0;
}
// NOLINTEND

// --- helpers -------------------------------------------------------------------------------------

static void s_flip (const char *path, off_t offset)
{
    uint8_t byte = 0;
    int fd = open (path, O_RDWR);
    ck_assert_int_eq (pread (fd, &byte, 1, offset), 1);
    byte ^= 1;
    ck_assert_int_eq (pwrite (fd, &byte, 1, offset), 1);
    close (fd);
}

// --- replacing -----------------------------------------------------------------------------------

START_TEST (a_cluster_that_lost_writes_does_not_replace_its_backup)
{
    fake_cluster_put (&cluster, 2, "lost", 1);
    ck_assert_int_eq (fixture_save (), 0);
    fake_cluster_reset (&cluster, 2);
    ck_assert_int_eq (fixture_save (), DT_ERR_EXISTS);
    assert_logged ("holds group 2 at index 2, but the group is now only at index 1");
    ck_assert_int_eq (fixture_verify ("b", NULL), 0);
}

START_TEST (a_replaced_backup_is_freed_in_steps)
{
    ck_assert_int_eq (fixture_save (), 0);
    const int old = large_file_observe ("b/group-2.snapshot");
    ck_assert_int_eq (fixture_save (), 0);
    large_file_assert_shrunk (old);
    fixture_assert_current ();
}
END_TEST

START_TEST (a_snapshot_file_may_be_replaced_while_it_is_read)
{
    ck_assert_int_eq (fixture_save (), 0);
    backup_reader_t *reader = NULL;
    const backup_reader_options_t options = {.file = "b/group-1.snapshot", .env = &env};
    ck_assert_int_eq (backup_reader_open (&options, &reader), 0);
    ck_assert_int_eq (rename ("b/group-2.snapshot", options.file), 0);
    ck_assert_int_eq (backup_reader_read (reader, backup_reader_manifest (reader)->groups, NULL),
                      0);
    backup_reader_close (&reader);
}
END_TEST

START_TEST (a_backup_that_the_schedule_removes_is_freed_in_steps)
{
    backup_store_t store;
    backup_store_init (&store, ".", 1, 1, &env);
    ck_assert_int_eq (fixture_save (), 0);
    const int old = large_file_observe ("b/group-2.snapshot");
    ck_assert_int_eq (rename ("b", store.unfinished), 0);
    ck_assert_int_eq (backup_store_open (&store), 0);
    large_file_assert_shrunk (old);
    backup_store_deinit (&store);
}
END_TEST

// The second backup lacks a group, so it also has to preserve the first. Returns whether the fault
// came before the second backup had finished.
static bool s_replace_with_fault (int call)
{
    uint64_t index = 0;
    int status = 0;
    fake_cluster_reset (&cluster, 1);
    fake_cluster_reset (&cluster, 3);
    ck_assert_int_eq (fixture_save (), 0);
    fake_cluster_put (&cluster, 1, "new", 1);
    dtkv_store_destroy (&cluster.stores[3]);
    pid_t child = fork ();
    if (child == 0) {
        calls_left = call;
        _exit (fixture_save () != 0 ? 2 : calls_left == 0);
    }
    ck_assert_int_eq (waitpid (child, &status, 0), child);
    ck_assert (WIFEXITED (status));
    ck_assert_msg (fixture_verify ("b", &index) == 0, "after call %d: %.900s", call, logged);
    ck_assert (index == 2 || WEXITSTATUS (status) >= 2); // Success means that the new one counts.
    if (index == 2) {
        ck_assert_int_eq (fixture_verify ("b/kept-1", &index), 0);
        ck_assert_uint_eq (index, 1);
    }
    ck_assert_int_eq (fixture_save (), 0);
    fixture_assert_current ();
    ck_assert (access ("b/.draft", F_OK) && access ("b/.ready", F_OK) &&
               access ("b/.moving", F_OK));
    fixture_remove ("b");
    return WEXITSTATUS (status) != 0;
}

START_TEST (a_crash_or_a_full_disk_at_any_step_leaves_one_whole_backup)
{
    int call = 1;
    crashes = _i;
    while (s_replace_with_fault (call)) {
        logged[0] = 0;
        call++;
    }
    ck_assert_int_gt (call, 25);
}

START_TEST (every_file_and_directory_of_a_backup_is_synced)
{
    static const char *const paths[] = {".", "b", "b/manifest.json", "b/cluster.catalog",
                                        "b/group-2.snapshot"};
    ck_assert_int_eq (fixture_save (), 0);
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        struct stat status;
        ck_assert_int_eq (stat (paths[i], &status), 0);
        bool found = false;
        for (size_t j = 0; j < SYNCED_MAX; j++) {
            found |= synced[j] == status.st_ino;
        }
        ck_assert_msg (found, "%s", paths[i]);
    }
}

START_TEST (files_are_private_unless_the_old_backup_was_shared)
{
    struct stat status;
    ck_assert_int_eq (fixture_save (), 0);
    ck_assert (stat ("b", &status) == 0 && (status.st_mode & 0777) == 0700);
    ck_assert (stat ("b/group-2.snapshot", &status) == 0 && (status.st_mode & 0777) == 0600);
    ck_assert_int_eq (chmod ("b/manifest.json", 0644), 0);
    ck_assert_int_eq (fixture_save (), 0);
    ck_assert (stat ("b/group-2.snapshot", &status) == 0 && (status.st_mode & 0777) == 0640);
}

START_TEST (a_directory_in_use_or_of_something_else_is_refused)
{
    backup_dir_t other;
    ck_assert_int_eq (backup_dir_open_draft (&other, "b", &env), 0);
    ck_assert_int_eq (fixture_save (), DT_ERR_IN_USE);
    ck_assert_int_eq (close (creat ("b/manifest.json", 0600)), 0);
    backup_dir_close (&other);
    ck_assert_int_eq (fixture_save (), DT_ERR_EXISTS);
    assert_logged ("manifest.json of something else");
}

// --- verifying -----------------------------------------------------------------------------------

START_TEST (every_changed_file_is_noticed)
{
    static const char *const files[] = {"b/manifest.json", "b/cluster.catalog",
                                        "b/group-2.snapshot"};
    struct stat status;
    fake_cluster_mount (&cluster, 2, "m", 3);
    ck_assert_int_eq (fixture_save (), 0);
    ck_assert_int_eq (stat (files[_i], &status), 0);
    for (off_t offset = 0; offset < status.st_size; offset += 1 + status.st_size / 200) {
        s_flip (files[_i], offset);
        ck_assert_msg (fixture_verify ("b", NULL) != 0, "byte %d of %s", (int) offset, files[_i]);
        s_flip (files[_i], offset);
    }
    ck_assert_int_eq (fixture_verify ("b", NULL), 0);
    ck_assert_int_eq (truncate (files[_i], status.st_size - 2), 0);
    ck_assert_int_eq (fixture_verify ("b", NULL), DT_ERR_CORRUPT);
    ck_assert_int_eq (unlink (files[_i]), 0);
    ck_assert_int_eq (fixture_verify ("b", NULL), DT_ERR_CORRUPT);
}

START_TEST (swapped_and_extra_files_are_noticed)
{
    ck_assert_int_eq (fixture_save (), 0);
    ck_assert_int_eq (link ("b/group-2.snapshot", "b/group-7.snapshot"), 0);
    ck_assert_int_eq (fixture_verify ("b", NULL), DT_ERR_CORRUPT);
    assert_logged ("group-7.snapshot: the manifest does not list this file");
    ck_assert_int_eq (rename ("b/group-3.snapshot", "b/group-2.snapshot"), 0);
    ck_assert_int_eq (rename ("b/group-7.snapshot", "b/group-3.snapshot"), 0);
    ck_assert_int_eq (fixture_verify ("b", NULL), DT_ERR_CORRUPT);
    assert_logged ("group-2.snapshot: its checksum differs");
}

// The files have their listed checksums, but the manifest says something else about their content.
START_TEST (a_snapshot_must_be_the_one_that_the_manifest_describes)
{
    dt_buffer_t text = {0};
    fake_cluster_mount (&cluster, 1, "m", 3);
    ck_assert_int_eq (fixture_save (), 0);
    saved.groups[0].index += _i == 1;
    saved.groups[0].index_offset += _i == 2;
    saved.groups[0].digest += _i == 3;
    ((dtkv_mount_t *) dtkv_mounts_at (&saved.groups[0].mounts, 0))->group -= _i == 4;
    backup_manifest_write (&saved, NULL, &text);
    const int fd = open ("b/manifest.json", O_WRONLY | O_TRUNC);
    ck_assert_int_eq (write (fd, text.data, text.bytes), (ssize_t) text.bytes);
    close (fd);
    dt_buffer_deinit (&text);
    backup_reader_t *reader = NULL;
    const backup_reader_options_t options = {.directory = "b", .env = &env};
    ck_assert_int_eq (backup_reader_open (&options, &reader), 0);
    ck_assert_int_eq (backup_reader_read (reader, backup_reader_manifest (reader)->groups, NULL),
                      _i ? DT_ERR_CORRUPT : 0);
    backup_reader_close (&reader);
}

START_TEST (snapshots_without_a_manifest_must_match_their_names_and_mount_points)
{
    fake_cluster_mount (&cluster, 1, "m", 3);
    ck_assert_int_eq (fixture_save (), 0);
    ck_assert (unlink ("b/manifest.json") == 0 && unlink ("b/cluster.catalog") == 0);
    ck_assert_int_eq (fixture_verify ("b", NULL), 0);
    ck_assert_int_eq (rename ("b/group-3.snapshot", "b/group-4.snapshot"), 0);
    ck_assert_int_eq (fixture_verify ("b", NULL), DT_ERR_CORRUPT);
    assert_logged ("does not match its name");
    ck_assert_int_eq (unlink ("b/group-4.snapshot"), 0);
    ck_assert_int_eq (fixture_verify ("b", NULL), DT_ERR_CORRUPT);
    assert_logged ("leads to group 3, which is not in the backup");
    ck_assert (unlink ("b/group-1.snapshot") == 0 && unlink ("b/group-2.snapshot") == 0);
    ck_assert_int_eq (fixture_verify ("b", NULL), DT_ERR_NOT_FOUND);
}

START_TEST (an_encrypted_backup_is_neither_read_without_its_key_nor_replaced_by_a_plain_one)
{
    curve_pair_t pair;
    backup_cipher_init ();
    crypto_box_keypair (pair.public_key.bytes, pair.secret_key.bytes);
    const backup_save_options_t encrypted = {"b", &cluster.source, &env, &pair.public_key, 1, NULL};
    ck_assert_int_eq (backup_save (&encrypted, &saved), 0);
    ck_assert_int_eq (fixture_save (), DT_ERR_EXISTS);
    ck_assert_int_eq (fixture_verify ("b", NULL), 0);
    backup_reader_t *reader = NULL;
    const backup_reader_options_t options = {.directory = "b", .env = &env};
    ck_assert_int_eq (backup_reader_open (&options, &reader), 0);
    ck_assert_int_eq (backup_reader_read (reader, backup_reader_manifest (reader)->groups, NULL),
                      DT_ERR_PERMISSION);
    backup_reader_close (&reader);
}

START_TEST (a_manifest_of_a_newer_version_is_not_called_damaged)
{
    static const char text[] = "{\"format\": \"dongting-backup\", \"version\": 3}";
    backup_why_t why;
    ck_assert_int_eq (backup_manifest_read (&saved, text, strlen (text), &why),
                      DT_ERR_NEWER_FORMAT);
}

// --- encryption ----------------------------------------------------------------------------------

static int s_gather (void *context, const void *data, size_t bytes)
{
    dt_buffer_append (context, data, bytes);
    return 0;
}

static int s_decrypt (const char *name, const backup_key_t *key, dt_buffer_t *content)
{
    backup_why_t why;
    backup_file_t *file = backup_file_new (open ("f", O_RDONLY), name, key, &why);
    int rc = backup_file_read (file, NULL, s_gather, content);
    backup_file_destroy (&file);
    return rc;
}

// The kernel reports a failed write to one sync only, so the last sync would not notice it.
START_TEST (a_large_file_is_synced_while_it_is_written_and_a_failure_counts)
{
    static uint8_t data[1500000];
    backup_why_t why;
    backup_file_t *file = backup_file_new (creat ("f", 0600), "one", NULL, &why);
    crashes = false;
    calls_left = 1;
    ck_assert_int_eq (backup_file_write (file, data, sizeof data), 0);
    ck_assert_int_eq (backup_file_write (file, data, sizeof data), DT_ERR_NO_SPACE);
    backup_file_destroy (&file);
}
END_TEST

START_TEST (an_encrypted_file_is_whole_or_refused)
{
    static const size_t sizes[] = {0, 1, 65535, 65536, 65537, 131072};
    static uint8_t data[131072];
    const backup_key_t key = {{1}};
    backup_why_t why;
    backup_stored_t stored;
    dt_buffer_t content = {0};
    memset (data, 'x', sizeof data);
    backup_file_t *file = backup_file_new (creat ("f", 0600), "one", &key, &why);
    ck_assert_int_eq (backup_file_write (file, data, sizes[_i]), 0);
    ck_assert_int_eq (backup_file_finish (file, &stored), 0);
    backup_file_destroy (&file);
    ck_assert_int_eq (s_decrypt ("one", &key, &content), 0);
    ck_assert_uint_eq (content.bytes, sizes[_i]);
    ck_assert (sizes[_i] == 0 || memcmp (content.data, data, sizes[_i]) == 0);
    ck_assert_int_eq (s_decrypt ("other", &key, &content), DT_ERR_CORRUPT);
    // With a size of whole blocks, this removes exactly the last message.
    ck_assert_int_eq (truncate ("f", (off_t) stored.bytes - 17), 0);
    ck_assert_int_eq (s_decrypt ("one", &key, &content), DT_ERR_CORRUPT);
    dt_buffer_deinit (&content);
}

START_TEST (the_secret_part_of_a_manifest_vouches_for_the_rest)
{
    curve_keyring_t keyring = {.count = 1};
    curve_pair_t *pair = &keyring.pairs[0];
    backup_manifest_t locked = {0};
    backup_dir_t dir;
    backup_key_t key;
    backup_why_t why;
    backup_cipher_init ();
    crypto_box_keypair (pair->public_key.bytes, pair->secret_key.bytes);
    fake_cluster_mount (&cluster, 1, "m", 3);
    const backup_save_options_t options = {"b", &cluster.source, &env, &pair->public_key, 1, NULL};
    ck_assert_int_eq (backup_save (&options, &saved), 0);
    ck_assert_int_eq (backup_dir_open (&dir, "b", &env), 0);
    ck_assert_int_eq (backup_dir_read_manifest (&dir, &locked, &why), 0);
    backup_dir_close (&dir);
    ck_assert (locked.groups[0].mounts.count == 0 && locked.groups[0].digest == 0);
    ck_assert_int_eq (backup_key_unseal (&key, locked.recipients, 1, &keyring), 0);
    locked.groups[1].index++;
    ck_assert_int_eq (backup_manifest_unlock (&locked, &key, &why), DT_ERR_CORRUPT);
    locked.groups[1].index--;
    ck_assert_int_eq (backup_manifest_unlock (&locked, &key, &why), 0);
    ck_assert_int_eq (locked.groups[0].mounts.count, 1);
    backup_manifest_deinit (&locked);
}

int main (void)
{
    Suite *suite = suite_create ("backup_files");
    TCase *tests = tcase_create ("backup_files");
    tcase_add_checked_fixture (tests, fixture_setup, fixture_teardown);
    tcase_add_test (tests, a_cluster_that_lost_writes_does_not_replace_its_backup);
    tcase_add_loop_test (tests, a_crash_or_a_full_disk_at_any_step_leaves_one_whole_backup, 0, 2);
    tcase_add_test (tests, a_replaced_backup_is_freed_in_steps);
    tcase_add_test (tests, a_snapshot_file_may_be_replaced_while_it_is_read);
    tcase_add_test (tests, a_backup_that_the_schedule_removes_is_freed_in_steps);
    tcase_add_test (tests, every_file_and_directory_of_a_backup_is_synced);
    tcase_add_test (tests, a_large_file_is_synced_while_it_is_written_and_a_failure_counts);
    tcase_add_test (tests, files_are_private_unless_the_old_backup_was_shared);
    tcase_add_test (tests, a_directory_in_use_or_of_something_else_is_refused);
    tcase_add_loop_test (tests, every_changed_file_is_noticed, 0, 3);
    tcase_add_test (tests, swapped_and_extra_files_are_noticed);
    tcase_add_loop_test (tests, a_snapshot_must_be_the_one_that_the_manifest_describes, 0, 5);
    tcase_add_test (tests, snapshots_without_a_manifest_must_match_their_names_and_mount_points);
    tcase_add_test (
        tests, an_encrypted_backup_is_neither_read_without_its_key_nor_replaced_by_a_plain_one);
    tcase_add_test (tests, a_manifest_of_a_newer_version_is_not_called_damaged);
    tcase_add_loop_test (tests, an_encrypted_file_is_whole_or_refused, 0, 6);
    tcase_add_test (tests, the_secret_part_of_a_manifest_vouches_for_the_rest);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
