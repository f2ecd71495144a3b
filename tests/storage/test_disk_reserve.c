// Room that is kept for when there is none.

#include <check.h>

#include "base/dt_error.h"
#include "storage/node/disk_reserve.h"
#include "storage/vfs/vfs_bounded.h"
#include "storage/vfs/vfs_sim.h"
#include "tests/run_suite.h"
#include "tests/storage/quiet_env.h"

enum { PAGE = 4096, DISK = 100 * PAGE, RESERVE = 20 * PAGE };

static vfs_sim_disk_t *s_disk;
static vfs_sim_t *s_mount;
static vfs_bounded_t *s_bounded;
static disk_reserve_t *s_reserve;
static dt_env_t s_env;
static int s_waits; // times somebody was ready to wait

static bool s_make_room (void *argument, vfs_t *inner, const char *path, bool waits)
{
    (void) path;
    s_waits += waits;
    return disk_reserve_give (argument, inner);
}

static void s_new_reserve (void)
{
    s_reserve = disk_reserve_new (&(disk_reserve_options_t){
        .vfs = vfs_sim_vfs (s_mount), .env = &s_env, .path = "reserve", .bytes = RESERVE});
    vfs_bounded_on_full (s_bounded, s_make_room, s_reserve);
}

static void s_setup (void)
{
    quiet_env_init (&s_env);
    s_disk = vfs_sim_disk_new (1, NULL);
    vfs_sim_set_faults (s_disk, &(vfs_sim_faults_t){.capacity_bytes = DISK});
    s_mount = vfs_sim_mount (s_disk, "", NULL, NULL);
    s_bounded = vfs_bounded_new (vfs_sim_vfs (s_mount), 16);
    s_waits = 0;
    s_new_reserve ();
}

static void s_teardown (void)
{
    disk_reserve_destroy (&s_reserve);
    vfs_bounded_destroy (&s_bounded);
    vfs_sim_unmount (&s_mount);
    vfs_sim_disk_destroy (&s_disk);
}

// Allocate a file of so many pages; the result.
static int s_allocate (const char *path, uint64_t pages)
{
    vfs_t *vfs = vfs_bounded_vfs (s_bounded);
    vfs_file_t *file;
    int rc = vfs->ops->open (vfs, path, VFS_WRITE | VFS_CREATE | VFS_TRUNCATE, &file);
    ck_assert_int_eq (rc, 0);
    rc = file->ops->allocate (file, pages * PAGE);
    ck_assert_int_eq (file->ops->close (file), 0);
    return rc;
}

static void s_remove (const char *path)
{
    vfs_t *vfs = vfs_bounded_vfs (s_bounded);
    ck_assert_int_eq (vfs->ops->unlink (vfs, path), 0);
    ck_assert_int_eq (vfs->ops->sync_directory (vfs, ""), 0);
}

START_TEST (the_reserve_is_given_when_there_is_no_space)
{
    ck_assert_int_eq (disk_reserve_keep (s_reserve), 0);
    ck_assert_int_eq (s_allocate ("one", 70), 0);
    ck_assert (!disk_reserve_is_short (s_reserve));
    ck_assert_int_eq (s_allocate ("other", 20), DT_ERR_NO_SPACE); // and may be tried again
    ck_assert (disk_reserve_is_short (s_reserve));
    ck_assert_int_eq (s_allocate ("other", 20), 0);
}
END_TEST

START_TEST (the_disk_is_short_until_the_reserve_is_whole_again)
{
    ck_assert_int_eq (disk_reserve_keep (s_reserve), 0);
    ck_assert_int_eq (s_allocate ("one", 90), DT_ERR_NO_SPACE);
    ck_assert_int_eq (s_allocate ("one", 90), 0);
    ck_assert_int_eq (disk_reserve_keep (s_reserve), DT_ERR_NO_SPACE);
    ck_assert (disk_reserve_is_short (s_reserve));
    s_remove ("one");
    ck_assert_int_eq (disk_reserve_keep (s_reserve), 0);
    ck_assert (!disk_reserve_is_short (s_reserve));
}
END_TEST

START_TEST (the_last_room_is_not_taken_for_a_reserve)
{
    ck_assert_int_eq (s_allocate ("one", 78), 0);
    ck_assert_int_eq (disk_reserve_keep (s_reserve), DT_ERR_NO_SPACE);
    ck_assert (!disk_reserve_is_short (s_reserve)); // nothing was refused yet
    ck_assert_int_eq (s_allocate ("other", 20), 0);
}
END_TEST

START_TEST (a_reserve_of_an_earlier_life_is_taken_over)
{
    ck_assert_int_eq (disk_reserve_keep (s_reserve), 0);
    disk_reserve_destroy (&s_reserve);
    s_new_reserve ();
    ck_assert_int_eq (s_allocate ("one", 78), 0);
    ck_assert_int_eq (disk_reserve_keep (s_reserve), 0);
    ck_assert (disk_reserve_give (s_reserve, vfs_sim_vfs (s_mount)));
    ck_assert_int_eq (s_allocate ("other", 20), 0);
}
END_TEST

START_TEST (what_found_no_space_is_written_again)
{
    vfs_t *vfs = vfs_bounded_vfs (s_bounded);
    vfs_file_t *file;
    static const char page[PAGE] = "written";
    char found[8];
    size_t got;
    ck_assert_int_eq (disk_reserve_keep (s_reserve), 0);
    ck_assert_int_eq (vfs->ops->open (vfs, "file", VFS_WRITE | VFS_CREATE, &file), 0);
    ck_assert_int_eq (file->ops->write_sync (file, page, PAGE, 0), 0);
    // As on a file system that copies on write: there is no room even for what is there.
    vfs_sim_fail_at (s_disk, VFS_SIM_WRITE, 1, DT_ERR_NO_SPACE);
    ck_assert_int_eq (file->ops->write_sync (file, page, PAGE, 0), 0);
    ck_assert_int_eq (s_waits, 1);
    ck_assert_int_eq (file->ops->read (file, found, sizeof found, 0, &got), 0);
    ck_assert_str_eq (found, "written");
    // Who makes a file longer is told, and does not wait.
    vfs_sim_fail_at (s_disk, VFS_SIM_WRITE, 1, DT_ERR_NO_SPACE);
    ck_assert_int_eq (file->ops->write_sync (file, page, PAGE, PAGE), DT_ERR_NO_SPACE);
    ck_assert_int_eq (s_waits, 1);
    ck_assert_int_eq (file->ops->close (file), 0);
}
END_TEST

int main (void)
{
    TCase *tests = tcase_create ("reserve");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_test (tests, the_reserve_is_given_when_there_is_no_space);
    tcase_add_test (tests, the_disk_is_short_until_the_reserve_is_whole_again);
    tcase_add_test (tests, the_last_room_is_not_taken_for_a_reserve);
    tcase_add_test (tests, a_reserve_of_an_earlier_life_is_taken_over);
    tcase_add_test (tests, what_found_no_space_is_written_again);
    Suite *suite = suite_create ("disk_reserve");
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
