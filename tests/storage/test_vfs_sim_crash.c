// The simulated disk after a crash: what survives, and what need not.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_random.h"
#include "tests/run_suite.h"
#include "tests/storage/disk_test.h"

START_TEST (synced_content_with_a_synced_name_survives)
{
    disk_test_synced_file ();
    disk_test_crash ();
    char data[8192];
    ck_assert_uint_eq (disk_test_read_all ("f", data, sizeof data), 4096);
    for (size_t i = 0; i < 4096; i++) {
        ck_assert_int_eq (data[i], 'a');
    }
}
END_TEST

START_TEST (unsynced_sectors_survive_each_for_itself)
{
    int mixed = 0;
    for (uint64_t seed = 0; seed < 50; seed++) {
        disk_test_restart (seed);
        disk_test_fill (disk_test_synced_file (), 'b', 4096, 0);
        disk_test_crash ();
        char data[4096];
        int fresh = 0;
        ck_assert_uint_eq (disk_test_read_all ("f", data, sizeof data), 4096);
        for (size_t i = 0; i < 4096; i++) {
            ck_assert_int_eq (data[i], data[i / 512 * 512]);
            ck_assert (data[i] == 'a' || data[i] == 'b');
            fresh += i % 512 == 0 && data[i] == 'b';
        }
        mixed += fresh > 0 && fresh < 8;
    }
    ck_assert_int_gt (mixed, 40);
}
END_TEST

START_TEST (garbage_appears_only_where_it_was_not_synced)
{
    vfs_sim_faults_t faults = {.garbage_ppm = 1000000};
    vfs_sim_set_faults (disk_test_disk, &faults);
    disk_test_fill (disk_test_synced_file (), 'b', 512, 1024);
    disk_test_crash ();
    char data[4096];
    ck_assert_uint_eq (disk_test_read_all ("f", data, sizeof data), 4096);
    for (size_t i = 0; i < 4096; i++) {
        ck_assert (data[i] == 'a' || (i >= 1024 && i < 1536));
    }
    ck_assert_uint_eq (vfs_sim_counters (disk_test_disk)->sectors_garbage, 1);
}
END_TEST

START_TEST (unsynced_size_may_be_lost_kept_or_between)
{
    bool lost = false;
    bool kept = false;
    bool between = false;
    for (uint64_t seed = 0; seed < 60; seed++) {
        disk_test_restart (seed);
        disk_test_fill (disk_test_synced_file (), 'b', 8192, 4096);
        disk_test_crash ();
        char data[16384];
        size_t bytes = disk_test_read_all ("f", data, sizeof data);
        ck_assert_uint_ge (bytes, 4096);
        ck_assert_uint_le (bytes, 12288);
        lost = lost || bytes == 4096;
        kept = kept || bytes == 12288;
        between = between || (bytes > 4096 && bytes < 12288);
        for (size_t i = 0; i < bytes; i++) {
            ck_assert (i < 4096 ? data[i] == 'a' : data[i] == 'b' || data[i] == 0);
        }
    }
    ck_assert (lost && kept && between);
}
END_TEST

START_TEST (unsynced_truncation_may_be_taken_back)
{
    bool back = false;
    bool cut = false;
    for (uint64_t seed = 0; seed < 60; seed++) {
        disk_test_restart (seed);
        vfs_file_t *file = disk_test_synced_file ();
        ck_assert_int_eq (file->ops->truncate (file, 100), 0);
        char data[4096];
        ck_assert_uint_eq (disk_test_read_all ("f", data, sizeof data), 100);
        disk_test_crash ();
        size_t bytes = disk_test_read_all ("f", data, sizeof data);
        back = back || bytes == 4096;
        cut = cut || bytes == 100;
        ck_assert_uint_ge (bytes, 100);
        ck_assert_int_eq (data[0], 'a');
    }
    ck_assert (back && cut);
}
END_TEST

START_TEST (truncated_bytes_read_as_zeros_when_the_file_grows_again)
{
    vfs_file_t *file = disk_test_synced_file ();
    ck_assert_int_eq (file->ops->truncate (file, 10), 0);
    ck_assert_int_eq (file->ops->truncate (file, 4096), 0);
    char data[4096];
    ck_assert_uint_eq (disk_test_read_all ("f", data, sizeof data), 4096);
    ck_assert_int_eq (data[9], 'a');
    for (size_t i = 10; i < 4096; i++) {
        ck_assert_int_eq (data[i], 0);
    }
}
END_TEST

START_TEST (name_without_directory_sync_may_be_lost_though_the_file_was_synced)
{
    bool lost = false;
    bool kept = false;
    for (uint64_t seed = 0; seed < 40; seed++) {
        disk_test_restart (seed);
        vfs_file_t *file = disk_test_create ("f");
        disk_test_fill (file, 'a', 100, 0);
        ck_assert_int_eq (file->ops->sync (file), 0);
        disk_test_crash ();
        if (disk_test_exists ("f")) {
            char data[200];
            ck_assert_uint_eq (disk_test_read_all ("f", data, sizeof data), 100);
            kept = true;
        } else {
            lost = true;
        }
    }
    ck_assert (lost && kept);
}
END_TEST

START_TEST (name_may_survive_without_the_content)
{
    bool empty = false;
    for (uint64_t seed = 0; seed < 40 && !empty; seed++) {
        disk_test_restart (seed);
        disk_test_fill (disk_test_create ("f.tmp"), 'a', 4096, 0);
        ck_assert_int_eq (disk_test_vfs->ops->rename (disk_test_vfs, "f.tmp", "f"), 0);
        ck_assert_int_eq (disk_test_vfs->ops->sync_directory (disk_test_vfs, ""), 0);
        disk_test_crash ();
        char data[4096];
        ck_assert (disk_test_exists ("f"));
        empty = disk_test_read_all ("f", data, sizeof data) == 0;
    }
    ck_assert (empty);
}
END_TEST

START_TEST (rename_over_a_file_shows_old_or_new_after_a_crash)
{
    bool old = false;
    bool fresh = false;
    for (uint64_t seed = 0; seed < 40; seed++) {
        disk_test_restart (seed);
        disk_test_synced_file ();
        vfs_file_t *file = disk_test_create ("f.tmp");
        disk_test_fill (file, 'b', 10, 0);
        ck_assert_int_eq (file->ops->sync (file), 0);
        ck_assert_int_eq (disk_test_vfs->ops->rename (disk_test_vfs, "f.tmp", "f"), 0);
        ck_assert (!disk_test_exists ("f.tmp"));
        disk_test_crash ();
        char data[4096];
        size_t bytes = disk_test_read_all ("f", data, sizeof data);
        ck_assert ((bytes == 10 && data[0] == 'b') || (bytes == 4096 && data[0] == 'a'));
        old = old || bytes == 4096;
        fresh = fresh || bytes == 10;
    }
    ck_assert (old && fresh);
}
END_TEST

START_TEST (changes_of_different_names_survive_in_any_combination)
{
    int seen[4] = {0};
    for (uint64_t seed = 0; seed < 60; seed++) {
        disk_test_restart (seed);
        disk_test_create ("a");
        disk_test_create ("b");
        disk_test_crash ();
        seen[disk_test_exists ("a") + 2 * disk_test_exists ("b")]++;
    }
    for (int i = 0; i < 4; i++) {
        ck_assert_int_gt (seen[i], 3);
    }
}
END_TEST

START_TEST (unlink_may_be_taken_back_until_the_directory_is_synced)
{
    bool back = false;
    for (uint64_t seed = 0; seed < 40; seed++) {
        disk_test_restart (seed);
        disk_test_synced_file ();
        ck_assert_int_eq (disk_test_vfs->ops->unlink (disk_test_vfs, "f"), 0);
        disk_test_crash ();
        back = back || disk_test_exists ("f");
    }
    ck_assert (back);
    disk_test_restart (1);
    disk_test_synced_file ();
    ck_assert_int_eq (disk_test_vfs->ops->unlink (disk_test_vfs, "f"), 0);
    ck_assert_int_eq (disk_test_vfs->ops->sync_directory (disk_test_vfs, ""), 0);
    disk_test_crash ();
    ck_assert (!disk_test_exists ("f"));
    ck_assert_uint_eq (vfs_sim_used_bytes (disk_test_disk), 0);
}
END_TEST

START_TEST (rename_between_directories_never_loses_the_file)
{
    for (uint64_t seed = 0; seed < 40; seed++) {
        disk_test_restart (seed);
        ck_assert_int_eq (disk_test_vfs->ops->mkdir (disk_test_vfs, "d"), 0);
        disk_test_synced_file ();
        ck_assert_int_eq (disk_test_vfs->ops->rename (disk_test_vfs, "f", "d/g"), 0);
        if (seed % 3) {
            ck_assert_int_eq (
                disk_test_vfs->ops->sync_directory (disk_test_vfs, seed % 3 == 1 ? "" : "d"), 0);
        }
        disk_test_crash ();
        ck_assert (disk_test_exists ("f") || disk_test_exists ("d/g"));
        ck_assert (seed % 3 == 0 || disk_test_exists ("d/g"));
    }
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("vfs_sim_crash");
    tcase_add_checked_fixture (tcase, disk_test_setup, disk_test_teardown);
    tcase_add_test (tcase, synced_content_with_a_synced_name_survives);
    tcase_add_test (tcase, unsynced_sectors_survive_each_for_itself);
    tcase_add_test (tcase, garbage_appears_only_where_it_was_not_synced);
    tcase_add_test (tcase, unsynced_size_may_be_lost_kept_or_between);
    tcase_add_test (tcase, unsynced_truncation_may_be_taken_back);
    tcase_add_test (tcase, truncated_bytes_read_as_zeros_when_the_file_grows_again);
    tcase_add_test (tcase, name_without_directory_sync_may_be_lost_though_the_file_was_synced);
    tcase_add_test (tcase, name_may_survive_without_the_content);
    tcase_add_test (tcase, rename_over_a_file_shows_old_or_new_after_a_crash);
    tcase_add_test (tcase, changes_of_different_names_survive_in_any_combination);
    tcase_add_test (tcase, unlink_may_be_taken_back_until_the_directory_is_synced);
    tcase_add_test (tcase, rename_between_directories_never_loses_the_file);
    Suite *suite = suite_create ("vfs_sim_crash");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
