// The simulated disk: every fault it can make, its mounts, and that runs repeat.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_random.h"
#include "tests/run_suite.h"
#include "tests/storage/disk_test.h"

START_TEST (failed_sync_leaves_pages_clean_that_no_later_sync_saves)
{
    bool lost = false;
    for (uint64_t seed = 0; seed < 20; seed++) {
        disk_test_restart (seed);
        vfs_file_t *file = disk_test_synced_file ();
        disk_test_fill (file, 'b', 4096, 0);
        vfs_sim_fail_at (disk_test_disk, VFS_SIM_SYNC, 1, DT_ERR_IO);
        ck_assert_int_eq (file->ops->sync (file), DT_ERR_IO);
        ck_assert_int_eq (file->ops->sync (file), 0);
        char data[4096];
        disk_test_read_all ("f", data, sizeof data);
        ck_assert_int_eq (data[0], 'b'); // the cache shows what the medium does not have
        disk_test_crash ();
        disk_test_read_all ("f", data, sizeof data);
        lost = lost || memchr (data, 'a', sizeof data);
    }
    ck_assert (lost);
    ck_assert_uint_eq (vfs_sim_counters (disk_test_disk)->sync_errors, 1);
}
END_TEST

START_TEST (content_written_again_after_a_failed_sync_is_saved_by_the_next)
{
    vfs_file_t *file = disk_test_synced_file ();
    disk_test_fill (file, 'b', 4096, 0);
    vfs_sim_fail_at (disk_test_disk, VFS_SIM_SYNC, 1, DT_ERR_IO);
    ck_assert_int_eq (file->ops->sync (file), DT_ERR_IO);
    disk_test_fill (file, 'b', 4096, 0);
    ck_assert_int_eq (file->ops->sync (file), 0);
    disk_test_crash ();
    char data[4096];
    disk_test_read_all ("f", data, sizeof data);
    ck_assert_ptr_null (memchr (data, 'a', sizeof data));
}
END_TEST

START_TEST (failed_directory_sync_makes_no_later_one_save_the_name)
{
    bool lost = false;
    for (uint64_t seed = 0; seed < 20; seed++) {
        disk_test_restart (seed);
        disk_test_create ("f");
        vfs_sim_fail_at (disk_test_disk, VFS_SIM_SYNC_DIRECTORY, 1, DT_ERR_IO);
        ck_assert_int_eq (disk_test_vfs->ops->sync_directory (disk_test_vfs, ""), DT_ERR_IO);
        ck_assert_int_eq (disk_test_vfs->ops->sync_directory (disk_test_vfs, ""), 0);
        disk_test_crash ();
        lost = lost || !disk_test_exists ("f");
    }
    ck_assert (lost);
}
END_TEST

START_TEST (planned_failure_hits_the_nth_operation_once)
{
    vfs_file_t *file = disk_test_create ("f");
    vfs_sim_fail_at (disk_test_disk, VFS_SIM_WRITE, 2, DT_ERR_NO_SPACE);
    ck_assert_int_eq (file->ops->write (file, "x", 1, 0), 0);
    ck_assert_int_eq (file->ops->write (file, "x", 1, 1), DT_ERR_NO_SPACE);
    ck_assert_int_eq (file->ops->write (file, "x", 1, 1), 0);
    vfs_sim_fail_at (disk_test_disk, VFS_SIM_RENAME, 1, DT_ERR_IO);
    ck_assert_int_eq (disk_test_vfs->ops->rename (disk_test_vfs, "f", "g"), DT_ERR_IO);
    ck_assert (disk_test_exists ("f"));
}
END_TEST

START_TEST (random_faults_of_every_class_occur_and_are_counted)
{
    vfs_sim_faults_t faults = {.read_error_ppm = 100000,
                               .read_flip_ppm = 100000,
                               .read_stale_ppm = 300000,
                               .write_error_ppm = 100000,
                               .sync_error_ppm = 100000,
                               .lost_write_ppm = 100000,
                               .misdirected_ppm = 100000,
                               .stall_ppm = 100000,
                               .stall_min_ns = 5,
                               .stall_max_ns = 6};
    vfs_file_t *file = disk_test_synced_file ();
    vfs_sim_set_faults (disk_test_disk, &faults);
    for (int i = 0; i < 500; i++) {
        char data[4096];
        size_t got;
        memset (data, i, sizeof data);
        (void) file->ops->write (file, data, sizeof data, 0);
        (void) file->ops->sync (file);
        (void) file->ops->read (file, data, sizeof data, 0, &got);
        vfs_sim_disk_check (disk_test_disk);
    }
    const vfs_sim_counters_t *counters = vfs_sim_counters (disk_test_disk);
    ck_assert_uint_gt (counters->read_errors, 10);
    ck_assert_uint_gt (counters->read_flips, 10);
    ck_assert_uint_gt (counters->read_stales, 10);
    ck_assert_uint_gt (counters->write_errors, 10);
    ck_assert_uint_gt (counters->sync_errors, 10);
    ck_assert_uint_gt (counters->lost_writes, 10);
    ck_assert_uint_gt (counters->misdirected_writes, 10);
    ck_assert_uint_gt (counters->stalls, 10);
}
END_TEST

START_TEST (lost_write_is_seen_by_the_writer_and_gone_after_a_crash)
{
    vfs_file_t *file = disk_test_synced_file ();
    vfs_sim_faults_t faults = {.lost_write_ppm = 1000000};
    vfs_sim_set_faults (disk_test_disk, &faults);
    disk_test_fill (file, 'b', 4096, 0);
    ck_assert_int_eq (file->ops->sync (file), 0);
    char data[4096];
    disk_test_read_all ("f", data, sizeof data);
    ck_assert_int_eq (data[0], 'b');
    disk_test_crash ();
    disk_test_read_all ("f", data, sizeof data);
    ck_assert_ptr_null (memchr (data, 'b', sizeof data));
}
END_TEST

START_TEST (misdirected_write_damages_another_place)
{
    disk_test_synced_file ();
    vfs_file_t *other = disk_test_create ("g");
    ck_assert_int_eq (disk_test_vfs->ops->sync_directory (disk_test_vfs, ""), 0);
    vfs_sim_faults_t faults = {.misdirected_ppm = 1000000};
    vfs_sim_set_faults (disk_test_disk, &faults);
    disk_test_fill (other, 'b', 100, 0);
    ck_assert_int_eq (other->ops->sync (other), 0);
    disk_test_crash ();
    char data[4096];
    disk_test_read_all ("f", data, sizeof data);
    ck_assert_ptr_nonnull (memchr (data, 'b', sizeof data));
    disk_test_read_all ("g", data, sizeof data);
    ck_assert_ptr_null (memchr (data, 'b', 100));
}
END_TEST

START_TEST (capacity_limits_writes_and_allocations_and_unlink_frees)
{
    vfs_sim_faults_t faults = {.capacity_bytes = 16384};
    vfs_sim_set_faults (disk_test_disk, &faults);
    vfs_file_t *file = disk_test_synced_file ();
    uint64_t free_bytes = 0;
    ck_assert_int_eq (disk_test_vfs->ops->free_bytes (disk_test_vfs, "", &free_bytes), 0);
    ck_assert_uint_eq (free_bytes, 12288);
    ck_assert_int_eq (file->ops->allocate (file, 20000), DT_ERR_NO_SPACE);
    ck_assert_int_eq (file->ops->allocate (file, 16384), 0);
    vfs_file_t *other = disk_test_create ("g");
    ck_assert_int_eq (other->ops->write (other, "x", 1, 0), DT_ERR_NO_SPACE);
    ck_assert_int_eq (file->ops->write (file, "x", 1, 16383), 0);
    ck_assert_int_eq (file->ops->close (file), 0);
    ck_assert_int_eq (disk_test_vfs->ops->unlink (disk_test_vfs, "f"), 0);
    ck_assert_int_eq (disk_test_vfs->ops->sync_directory (disk_test_vfs, ""), 0);
    ck_assert_int_eq (other->ops->write (other, "x", 1, 0), 0);
    ck_assert_uint_eq (vfs_sim_counters (disk_test_disk)->no_space, 2);
}
END_TEST

START_TEST (rot_changes_the_medium)
{
    disk_test_synced_file ();
    ck_assert_int_eq (vfs_sim_rot (disk_test_disk, "f", 5, 1), 0);
    ck_assert_int_eq (vfs_sim_rot (disk_test_disk, "f", 4096, 1), DT_ERR_NOT_FOUND);
    disk_test_crash ();
    char data[4096];
    disk_test_read_all ("f", data, sizeof data);
    ck_assert_int_eq (data[5], 'a' ^ 1);
    ck_assert_int_eq (data[4], 'a');
    char path[100];
    uint64_t offset = 0;
    ck_assert (vfs_sim_rot_random (disk_test_disk, "f", path, sizeof path, &offset));
    ck_assert_str_eq (path, "f");
    disk_test_read_all ("f", data, sizeof data);
    ck_assert_int_ne (data[offset], offset == 5 ? 'a' ^ 1 : 'a');
    ck_assert (!vfs_sim_rot_random (disk_test_disk, "x", NULL, 0, NULL));
}
END_TEST

START_TEST (unreadable_page_fails_reads_until_it_is_written_whole)
{
    vfs_file_t *file = disk_test_synced_file ();
    disk_test_fill (file, 'b', 4096, 4096);
    ck_assert_int_eq (file->ops->sync (file), 0);
    ck_assert_int_eq (vfs_sim_spoil (disk_test_disk, "f", 4096 + 1000), 0);
    ck_assert_int_eq (vfs_sim_spoil (disk_test_disk, "f", 8192), DT_ERR_NOT_FOUND);
    char data[8192];
    size_t got = 0;
    ck_assert_int_eq (file->ops->read (file, data, 4096, 0, &got), 0);
    ck_assert_int_eq (file->ops->read (file, data, 4097, 0, &got), DT_ERR_IO);
    ck_assert_int_eq (file->ops->write (file, data, 512, 4096), DT_ERR_IO);
    disk_test_crash ();
    file = disk_test_open ("f");
    ck_assert_int_eq (file->ops->read (file, data, 512, 4096, &got), DT_ERR_IO);
    disk_test_fill (file, 'c', 4096, 4096);
    ck_assert_int_eq (file->ops->read (file, data, 512, 4096, &got), 0);
    ck_assert_int_eq (file->ops->sync (file), 0);
    disk_test_crash ();
    ck_assert_uint_eq (disk_test_read_all ("f", data, sizeof data), 8192);
    ck_assert_int_eq (data[4096], 'c');
}
END_TEST

START_TEST (planned_crash_point_stops_everything_until_the_crash)
{
    vfs_file_t *file = disk_test_synced_file ();
    char data[4096];
    size_t got;
    vfs_sim_crash_at (disk_test_disk, 2);
    ck_assert_int_eq (file->ops->write (file, "x", 1, 0), 0);
    ck_assert_int_eq (file->ops->sync (file), DT_ERR_CLOSED);
    ck_assert (vfs_sim_stopped (disk_test_disk));
    ck_assert_int_eq (file->ops->read (file, data, 1, 0, &got), DT_ERR_CLOSED);
    ck_assert_int_eq (disk_test_vfs->ops->mkdir (disk_test_vfs, "d"), DT_ERR_CLOSED);
    ck_assert_int_eq (file->ops->close (file), DT_ERR_CLOSED);
    disk_test_crash ();
    ck_assert (!vfs_sim_stopped (disk_test_disk));
    ck_assert_uint_eq (disk_test_read_all ("f", data, sizeof data), 4096);
}
END_TEST

START_TEST (files_of_before_the_crash_are_closed_for_good)
{
    vfs_file_t *file = disk_test_synced_file ();
    vfs_sim_crash (disk_test_disk);
    ck_assert_int_eq (file->ops->write (file, "x", 1, 0), DT_ERR_CLOSED);
    ck_assert_int_eq (disk_test_vfs->ops->mkdir (disk_test_vfs, "d"), DT_ERR_CLOSED);
    vfs_sim_t *other = vfs_sim_mount (disk_test_disk, "", NULL, NULL);
    ck_assert_int_eq (file->ops->write (file, "x", 1, 0), DT_ERR_CLOSED);
    ck_assert_int_eq (vfs_sim_vfs (other)->ops->mkdir (vfs_sim_vfs (other), "d"), 0);
    vfs_sim_unmount (&other);
}
END_TEST

START_TEST (kill_keeps_the_cache_and_a_later_crash_takes_it)
{
    vfs_file_t *file = disk_test_synced_file ();
    disk_test_fill (file, 'b', 4096, 0);
    vfs_sim_kill (disk_test_disk);
    disk_test_remount ();
    char data[4096];
    disk_test_read_all ("f", data, sizeof data);
    ck_assert_ptr_null (memchr (data, 'a', sizeof data));
    disk_test_crash ();
    disk_test_read_all ("f", data, sizeof data);
    ck_assert_ptr_nonnull (memchr (data, 'a', sizeof data));
}
END_TEST

START_TEST (lock_excludes_other_mounts_until_its_mount_ends)
{
    vfs_sim_t *other = vfs_sim_mount (disk_test_disk, "", NULL, NULL);
    vfs_t *vfs = vfs_sim_vfs (other);
    ck_assert_int_eq (disk_test_vfs->ops->lock (disk_test_vfs, "", VFS_WRITE), 0);
    ck_assert_int_eq (vfs->ops->lock (vfs, "", VFS_WRITE), DT_ERR_IN_USE);
    vfs_sim_kill_mount (disk_test_mount);
    ck_assert_int_eq (vfs->ops->lock (vfs, "", VFS_WRITE), 0);
    vfs_sim_unmount (&other);
}
END_TEST

START_TEST (mounts_see_only_their_directory)
{
    vfs_sim_t *other = vfs_sim_mount (disk_test_disk, "node-2", NULL, NULL);
    vfs_t *vfs = vfs_sim_vfs (other);
    vfs_file_t *file = NULL;
    ck_assert_int_eq (vfs->ops->open (vfs, "f", VFS_WRITE | VFS_CREATE, &file), 0);
    ck_assert (disk_test_exists ("node-2/f"));
    ck_assert (!disk_test_exists ("f"));
    vfs_sim_unmount (&other);
}
END_TEST

static void s_collect (void *argument, const char *name, bool is_directory)
{
    strcat (argument, name);
    strcat (argument, is_directory ? "/ " : " ");
}

START_TEST (list_names_entries_in_byte_order)
{
    disk_test_create ("b");
    ck_assert_int_eq (disk_test_vfs->ops->mkdir (disk_test_vfs, "c"), 0);
    ck_assert_int_eq (disk_test_vfs->ops->mkdir (disk_test_vfs, "c"), 0);
    disk_test_create ("a");
    disk_test_create ("c/x");
    char names[100] = "";
    ck_assert_int_eq (disk_test_vfs->ops->list (disk_test_vfs, "", s_collect, names), 0);
    ck_assert_str_eq (names, "a b c/ ");
    ck_assert_int_eq (disk_test_vfs->ops->rmdir (disk_test_vfs, "c"), DT_ERR_EXISTS);
    ck_assert_int_eq (disk_test_vfs->ops->unlink (disk_test_vfs, "c/x"), 0);
    ck_assert_int_eq (disk_test_vfs->ops->rmdir (disk_test_vfs, "c"), 0);
    ck_assert_int_eq (disk_test_vfs->ops->list (disk_test_vfs, "c", s_collect, names),
                      DT_ERR_NOT_FOUND);
}
END_TEST

START_TEST (open_refuses_what_its_flags_do_not_allow)
{
    vfs_file_t *file = NULL;
    ck_assert_int_eq (disk_test_vfs->ops->open (disk_test_vfs, "f", VFS_READ, &file),
                      DT_ERR_NOT_FOUND);
    ck_assert_int_eq (
        disk_test_vfs->ops->open (disk_test_vfs, "d/f", VFS_WRITE | VFS_CREATE, &file),
        DT_ERR_NOT_FOUND);
    disk_test_synced_file ();
    ck_assert_int_eq (disk_test_vfs->ops->open (disk_test_vfs, "f", VFS_WRITE | VFS_CREATE, &file),
                      DT_ERR_EXISTS);
    ck_assert_ptr_null (file);
    ck_assert_int_eq (
        disk_test_vfs->ops->open (disk_test_vfs, "f", VFS_WRITE | VFS_CREATE | VFS_TRUNCATE, &file),
        0);
    uint64_t bytes = 1;
    ck_assert_int_eq (file->ops->size (file, &bytes), 0);
    ck_assert_uint_eq (bytes, 0);
}
END_TEST

typedef struct {
    int calls;
    int stalls;
    bool crash;
} delay_log_t;

static void s_delay (void *context, vfs_sim_op_t op, uint64_t bytes, int64_t stall_ns)
{
    delay_log_t *log = context;
    (void) bytes;
    log->calls++;
    log->stalls += stall_ns > 0;
    if (log->crash && op == VFS_SIM_SYNC) {
        vfs_sim_crash (disk_test_disk);
    }
}

START_TEST (crash_inside_a_delayed_operation_ends_it_as_closed)
{
    int done = 0;
    for (uint64_t seed = 0; seed < 30; seed++) {
        disk_test_restart (seed);
        disk_test_synced_file ();
        delay_log_t log = {.crash = true};
        vfs_sim_unmount (&disk_test_mount);
        disk_test_mount = vfs_sim_mount (disk_test_disk, "", s_delay, &log);
        disk_test_vfs = vfs_sim_vfs (disk_test_mount);
        vfs_file_t *file = disk_test_open ("f");
        ck_assert_int_eq (file->ops->write (file, "xxx", 3, 0), 0);
        ck_assert_int_eq (file->ops->sync (file), DT_ERR_CLOSED);
        ck_assert_int_eq (log.calls, 3);
        disk_test_remount ();
        char data[4096];
        disk_test_read_all ("f", data, sizeof data);
        done += data[0] == 'x';
    }
    ck_assert_int_gt (done, 10); // taken effect before the delay, or kept by the crash
    ck_assert_int_lt (done, 30);
}
END_TEST

START_TEST (write_sync_makes_its_content_durable)
{
    vfs_file_t *file = disk_test_synced_file ();
    ck_assert_int_eq (file->ops->write_sync (file, "hello", 5, 4096), 0);
    disk_test_crash ();
    char data[8192];
    ck_assert_uint_eq (disk_test_read_all ("f", data, sizeof data), 4101);
    ck_assert_mem_eq (data + 4096, "hello", 5);
}
END_TEST

// Write a sector behind one that is written and not synced; how often does that one survive?
static int s_survivals (bool buffered)
{
    int survived = 0;
    for (uint64_t seed = 0; seed < 40; seed++) {
        disk_test_restart (seed);
        vfs_sim_set_buffered (disk_test_disk, buffered);
        vfs_file_t *file = disk_test_synced_file ();
        char sector[VFS_SIM_SECTOR_BYTES];
        memset (sector, 'x', sizeof sector);
        ck_assert_int_eq (file->ops->write (file, sector, sizeof sector, 0), 0);
        ck_assert_int_eq (file->ops->write_sync (file, sector, sizeof sector, sizeof sector), 0);
        ck_assert_int_eq (file->ops->overlaps (file), buffered ? 0 : VFS_SIM_SECTOR_BYTES);
        disk_test_crash ();
        char data[8192];
        disk_test_read_all ("f", data, sizeof data);
        ck_assert_mem_eq (data + sizeof sector, sector, sizeof sector);
        survived += data[0] == 'x';
    }
    return survived;
}

START_TEST (write_sync_past_the_page_cache_makes_nothing_else_durable)
{
    int survived = s_survivals (false);
    ck_assert_int_gt (survived, 5);
    ck_assert_int_lt (survived, 35);
    ck_assert_int_eq (s_survivals (true), 40);
}
END_TEST

// A random program over a few files; returns what its crashes left behind.
static uint64_t s_random_program (uint64_t seed, int steps)
{
    dt_random_t random;
    uint64_t history = 0;
    dt_random_init (&random, 42);
    disk_test_restart (seed);
    vfs_sim_faults_t faults = {.garbage_ppm = 100000, .sync_error_ppm = 20000};
    vfs_sim_set_faults (disk_test_disk, &faults);
    for (int i = 0; i < steps; i++) {
        char path[2] = {(char) ('a' + dt_random_below (&random, 4)), 0};
        char data[3000];
        vfs_file_t *file = NULL;
        memset (data, (int) dt_random_below (&random, 256), sizeof data);
        int rc = disk_test_vfs->ops->open (disk_test_vfs, path, VFS_WRITE, &file);
        if (rc) {
            rc = disk_test_vfs->ops->open (disk_test_vfs, path, VFS_WRITE | VFS_CREATE, &file);
        }
        ck_assert_int_eq (rc, 0);
        rc = file->ops->write (file, data, dt_random_below (&random, sizeof data),
                               dt_random_below (&random, 20000));
        ck_assert_int_eq (rc, 0);
        if (dt_random_chance (&random, 1, 3)) {
            (void) file->ops->sync (file);
        }
        if (dt_random_chance (&random, 1, 10)) {
            (void) file->ops->truncate (file, dt_random_below (&random, 20000));
        }
        (void) file->ops->close (file);
        if (dt_random_chance (&random, 1, 10)) {
            (void) disk_test_vfs->ops->unlink (disk_test_vfs, path);
        }
        if (dt_random_chance (&random, 1, 10)) {
            (void) disk_test_vfs->ops->sync_directory (disk_test_vfs, "");
        }
        if (dt_random_chance (&random, 1, 30)) {
            disk_test_crash ();
            history = history * 31 + vfs_sim_digest (disk_test_disk);
        }
        vfs_sim_disk_check (disk_test_disk);
    }
    return history;
}

START_TEST (runs_repeat_by_seed_and_differ_between_seeds)
{
    uint64_t first = s_random_program (7, 300);
    ck_assert_uint_eq (s_random_program (7, 300), first);
    int different = 0;
    for (uint64_t seed = 8; seed < 16; seed++) {
        different += s_random_program (seed, 300) != first;
    }
    ck_assert_int_eq (different, 8);
}
END_TEST

START_TEST (clone_is_equal_and_independent)
{
    s_random_program (9, 25);
    vfs_sim_disk_t *copy = vfs_sim_disk_clone (disk_test_disk, 3);
    vfs_sim_disk_check (copy);
    ck_assert_uint_eq (vfs_sim_digest (copy), vfs_sim_digest (disk_test_disk));
    vfs_sim_disk_t *twin = vfs_sim_disk_clone (disk_test_disk, 3);
    uint64_t before = vfs_sim_digest (disk_test_disk);
    vfs_sim_crash (copy);
    vfs_sim_crash (twin);
    ck_assert_uint_eq (vfs_sim_digest (copy), vfs_sim_digest (twin));
    ck_assert_uint_eq (vfs_sim_digest (disk_test_disk), before);
    vfs_sim_disk_destroy (&copy);
    vfs_sim_disk_destroy (&twin);
}
END_TEST

// The content of one file against a plain array, with syncs and crashes that find it synced.
START_TEST (content_equals_a_plain_array)
{
    enum { BYTES = 40000 };
    static uint8_t twin[BYTES];
    static uint8_t data[BYTES];
    size_t size = 0;
    dt_random_t random;
    dt_random_init (&random, 5);
    disk_test_create ("f");
    ck_assert_int_eq (disk_test_vfs->ops->sync_directory (disk_test_vfs, ""), 0);
    vfs_file_t *file = disk_test_open ("f");
    memset (twin, 0, sizeof twin);
    for (int i = 0; i < 3000; i++) {
        size_t offset = dt_random_below (&random, BYTES);
        size_t bytes = dt_random_below (&random, BYTES - offset);
        size_t got = 0;
        switch (dt_random_below (&random, 5)) {
        case 0:
        case 1:
            bytes = bytes % 5000 + (bytes == 0);
            bytes = bytes < BYTES - offset ? bytes : BYTES - offset;
            memset (twin + offset, (int) dt_random_below (&random, 3), bytes);
            ck_assert_int_eq (file->ops->write (file, twin + offset, bytes, offset), 0);
            size = offset + bytes > size ? offset + bytes : size;
            break;
        case 2:
            ck_assert_int_eq (file->ops->truncate (file, offset), 0);
            memset (twin + offset, 0, BYTES - offset);
            size = offset;
            break;
        case 3:
            ck_assert_int_eq (file->ops->sync (file), 0);
            if (dt_random_chance (&random, 1, 10)) {
                disk_test_crash ();
                file = disk_test_open ("f");
            }
            break;
        default:
            ck_assert_int_eq (file->ops->read (file, data, bytes, offset, &got), 0);
            ck_assert_uint_eq (got, offset >= size          ? 0
                                    : bytes > size - offset ? size - offset
                                                            : bytes);
            ck_assert_int_eq (memcmp (data, twin + offset, got), 0);
        }
    }
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("vfs_sim");
    tcase_add_checked_fixture (tcase, disk_test_setup, disk_test_teardown);
    tcase_add_test (tcase, failed_sync_leaves_pages_clean_that_no_later_sync_saves);
    tcase_add_test (tcase, content_written_again_after_a_failed_sync_is_saved_by_the_next);
    tcase_add_test (tcase, failed_directory_sync_makes_no_later_one_save_the_name);
    tcase_add_test (tcase, planned_failure_hits_the_nth_operation_once);
    tcase_add_test (tcase, random_faults_of_every_class_occur_and_are_counted);
    tcase_add_test (tcase, lost_write_is_seen_by_the_writer_and_gone_after_a_crash);
    tcase_add_test (tcase, misdirected_write_damages_another_place);
    tcase_add_test (tcase, capacity_limits_writes_and_allocations_and_unlink_frees);
    tcase_add_test (tcase, rot_changes_the_medium);
    tcase_add_test (tcase, unreadable_page_fails_reads_until_it_is_written_whole);
    tcase_add_test (tcase, planned_crash_point_stops_everything_until_the_crash);
    tcase_add_test (tcase, files_of_before_the_crash_are_closed_for_good);
    tcase_add_test (tcase, kill_keeps_the_cache_and_a_later_crash_takes_it);
    tcase_add_test (tcase, lock_excludes_other_mounts_until_its_mount_ends);
    tcase_add_test (tcase, mounts_see_only_their_directory);
    tcase_add_test (tcase, list_names_entries_in_byte_order);
    tcase_add_test (tcase, open_refuses_what_its_flags_do_not_allow);
    tcase_add_test (tcase, crash_inside_a_delayed_operation_ends_it_as_closed);
    tcase_add_test (tcase, write_sync_makes_its_content_durable);
    tcase_add_test (tcase, write_sync_past_the_page_cache_makes_nothing_else_durable);
    tcase_add_test (tcase, runs_repeat_by_seed_and_differ_between_seeds);
    tcase_add_test (tcase, clone_is_equal_and_independent);
    tcase_add_test (tcase, content_equals_a_plain_array);
    Suite *suite = suite_create ("vfs_sim");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
