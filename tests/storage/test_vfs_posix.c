#include <check.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "storage/vfs/disk_kind_posix.h"
#include "storage/vfs/vfs_posix.h"
#include "tests/large_file.h"
#include "tests/run_suite.h"
#include "tests/storage/dirty_pages.h"
#include "tests/storage/quiet_env.h"

static char root[64];
static dt_env_t env;
static vfs_posix_t *posix;
static vfs_t *vfs;

static void s_setup (void)
{
    strcpy (root, "/tmp/test_vfs_posix.XXXXXX");
    ck_assert_ptr_nonnull (mkdtemp (root));
    dt_env_posix_init (&env, 2, DT_LOG_ERROR);
    ck_assert_int_eq (vfs_posix_new (root, &env, &posix), 0);
    vfs = vfs_posix_vfs (posix);
}

static void s_remove (void *argument, const char *name, bool is_directory)
{
    char path[300];
    snprintf (path, sizeof path, "%s%s", (const char *) argument, name);
    if (is_directory) {
        vfs->ops->rmdir (vfs, path);
    } else {
        vfs->ops->unlink (vfs, path);
    }
}

static void s_teardown (void)
{
    vfs->ops->list (vfs, "d", s_remove, "d/");
    vfs->ops->list (vfs, ".", s_remove, "");
    vfs_posix_destroy (&posix);
    ck_assert_int_eq (rmdir (root), 0);
}

static vfs_file_t *s_create (const char *path)
{
    vfs_file_t *file = NULL;
    ck_assert_int_eq (vfs->ops->open (vfs, path, VFS_WRITE | VFS_CREATE, &file), 0);
    return file;
}

START_TEST (written_bytes_are_read_back)
{
    vfs_file_t *file = s_create ("a");
    char buffer[32];
    size_t got;
    uint64_t bytes;
    ck_assert_int_eq (file->ops->write (file, "hello", 5, 10), 0);
    ck_assert_int_eq (file->ops->sync (file), 0);
    ck_assert_int_eq (file->ops->write_sync (file, "world", 5, 15), 0);
    ck_assert_int_eq (file->ops->size (file, &bytes), 0);
    ck_assert_uint_eq (bytes, 20);
    ck_assert_int_eq (file->ops->read (file, buffer, sizeof buffer, 8, &got), 0);
    ck_assert_uint_eq (got, 12);
    ck_assert_mem_eq (buffer, "\0\0helloworld", 12);
    ck_assert_int_eq (file->ops->close (file), 0);
}
END_TEST

START_TEST (what_was_synced_is_on_the_disk)
{
    char path[100];
    snprintf (path, sizeof path, "%s/a", root);
    vfs_file_t *file = s_create ("a");
    ck_assert_int_eq (file->ops->write (file, "content", 7, 0), 0);
    ck_assert_int_eq (file->ops->sync (file), 0);
    ck_assert_int_le (dirty_pages (path), 0);
    ck_assert_int_eq (file->ops->write_sync (file, "more", 4, 7), 0);
    ck_assert_int_le (dirty_pages (path), 0);
    ck_assert_int_eq (file->ops->close (file), 0);
}
END_TEST

START_TEST (read_beyond_the_end_gets_nothing)
{
    vfs_file_t *file = s_create ("a");
    char buffer[8];
    size_t got = 1;
    ck_assert_int_eq (file->ops->read (file, buffer, sizeof buffer, 100, &got), 0);
    ck_assert_uint_eq (got, 0);
    file->ops->close (file);
}
END_TEST

START_TEST (allocate_makes_size_and_truncate_takes_it)
{
    vfs_file_t *file = s_create ("a");
    uint64_t bytes = 0;
    ck_assert_int_eq (file->ops->allocate (file, 8192), 0);
    file->ops->size (file, &bytes);
    ck_assert_uint_eq (bytes, 8192);
    ck_assert_int_eq (file->ops->truncate (file, 100), 0);
    file->ops->size (file, &bytes);
    ck_assert_uint_eq (bytes, 100);
    file->ops->close (file);
}
END_TEST

START_TEST (clear_makes_zeros_of_its_range_or_changes_nothing)
{
    enum { PART = 8192 };
    static uint8_t wanted[3 * PART], found[3 * PART + 1];
    size_t got = 0;
    vfs_file_t *file = s_create ("a");
    memset (wanted, 'x', sizeof wanted);
    ck_assert_int_eq (file->ops->write_sync (file, wanted, sizeof wanted, 0), 0);
    int rc = file->ops->clear (file, PART, PART);
    if (rc != DT_ERR_UNSUPPORTED) {
        ck_assert_int_eq (rc, 0);
        memset (wanted + PART, 0, PART);
    }
    ck_assert_int_eq (file->ops->read (file, found, sizeof found, 0, &got), 0);
    ck_assert_uint_eq (got, sizeof wanted);
    ck_assert_mem_eq (found, wanted, sizeof wanted);
    file->ops->close (file);
}
END_TEST

START_TEST (errors_have_their_codes)
{
    vfs_file_t *file = s_create ("a");
    file->ops->close (file);
    ck_assert_int_eq (vfs->ops->open (vfs, "none", VFS_READ, &file), DT_ERR_NOT_FOUND);
    ck_assert_int_eq (vfs->ops->open (vfs, "a", VFS_WRITE | VFS_CREATE, &file), DT_ERR_EXISTS);
    ck_assert_int_eq (vfs->ops->unlink (vfs, "none"), DT_ERR_NOT_FOUND);
    ck_assert_int_eq (vfs->ops->rename (vfs, "none", "b"), DT_ERR_NOT_FOUND);
    ck_assert_int_eq (vfs->ops->mkdir (vfs, "a"), DT_ERR_EXISTS);
    ck_assert_int_eq (vfs->ops->sync_directory (vfs, "none"), DT_ERR_NOT_FOUND);
    vfs_posix_t *other = NULL;
    dt_env_t quiet = env;
    quiet.log_level = DT_LOG_ERROR + 1;
    ck_assert_int_eq (vfs_posix_new ("/nonexistent", &quiet, &other), DT_ERR_NOT_FOUND);
}
END_TEST

// The home of the superuser, who may run this test.
START_TEST (a_refusal_names_the_owner)
{
    pid_t pid = fork ();
    if (pid == 0) {
        vfs_posix_t *other = NULL;
        dt_env_t quiet;
        quiet_env_init (&quiet);
        bool refused = (geteuid () != 0 || setuid (65534) == 0) &&
                       vfs_posix_new ("/root", &quiet, &other) == DT_ERR_PERMISSION;
        _exit (refused && quiet_env_said ("it belongs to user 0, and this process runs as user")
                   ? 0
                   : 1);
    }
    int status = 0;
    ck_assert_int_eq (waitpid (pid, &status, 0), pid);
    ck_assert_int_eq (status, 0);
}
END_TEST

START_TEST (write_to_a_file_open_for_reading_is_an_error)
{
    vfs_file_t *file = s_create ("a");
    file->ops->close (file);
    ck_assert_int_eq (vfs->ops->open (vfs, "a", VFS_READ, &file), 0);
    env.log_level = DT_LOG_ERROR + 1;
    ck_assert_int_eq (file->ops->write (file, "x", 1, 0), DT_ERR_IO);
    file->ops->close (file);
}
END_TEST

START_TEST (create_with_truncate_empties_a_file)
{
    vfs_file_t *file = s_create ("a");
    uint64_t bytes = 1;
    file->ops->write (file, "x", 1, 0);
    file->ops->close (file);
    int flags = VFS_WRITE | VFS_CREATE | VFS_TRUNCATE;
    ck_assert_int_eq (vfs->ops->open (vfs, "a", flags, &file), 0);
    file->ops->size (file, &bytes);
    ck_assert_uint_eq (bytes, 0);
    file->ops->close (file);
}
END_TEST

static void s_note (void *argument, const char *name, bool is_directory)
{
    strcat (argument, name);
    strcat (argument, is_directory ? "/ " : " ");
}

START_TEST (root_is_made_once_and_only_where_it_can_be)
{
    char path[100];
    snprintf (path, sizeof path, "%s/d", root);
    ck_assert_int_eq (vfs_posix_make_root (path, &env), 0);
    ck_assert_int_eq (vfs_posix_make_root (path, &env), 0);
    ck_assert_int_eq (access (path, F_OK), 0);
    snprintf (path, sizeof path, "%s/missing/d", root);
    ck_assert_int_eq (vfs_posix_make_root (path, &env), DT_ERR_NOT_FOUND);
}
END_TEST

START_TEST (list_is_in_byte_order_and_tells_directories)
{
    char names[100] = "";
    const char *create[] = {"b", "a", "C", "aa"};
    for (int i = 0; i < 4; i++) {
        vfs_file_t *file = s_create (create[i]);
        file->ops->close (file);
    }
    ck_assert_int_eq (vfs->ops->mkdir (vfs, "d"), 0);
    ck_assert_int_eq (vfs->ops->mkdir (vfs, "d"), 0);
    ck_assert_int_eq (vfs->ops->list (vfs, ".", s_note, names), 0);
    ck_assert_str_eq (names, "C a aa b d/ ");
    ck_assert_int_eq (vfs->ops->list (vfs, "none", s_note, names), DT_ERR_NOT_FOUND);
}
END_TEST

START_TEST (rename_replaces_its_target)
{
    vfs_file_t *file = s_create ("a");
    uint64_t bytes = 0;
    file->ops->write (file, "xyz", 3, 0);
    file->ops->close (file);
    file = s_create ("b");
    file->ops->close (file);
    ck_assert_int_eq (vfs->ops->rename (vfs, "a", "b"), 0);
    ck_assert_int_eq (vfs->ops->sync_directory (vfs, ""), 0);
    ck_assert_int_eq (vfs->ops->open (vfs, "b", VFS_READ, &file), 0);
    file->ops->size (file, &bytes);
    ck_assert_uint_eq (bytes, 3);
    file->ops->close (file);
    ck_assert_int_eq (vfs->ops->open (vfs, "a", VFS_READ, &file), DT_ERR_NOT_FOUND);
}
END_TEST

// What another process gets when it locks the directory.
static int s_lock_elsewhere (int flags)
{
    pid_t pid = fork ();
    if (pid == 0) {
        vfs_posix_t *other = NULL;
        int rc = vfs_posix_new (root, &env, &other);
        if (rc == 0) {
            rc = vfs_posix_vfs (other)->ops->lock (vfs_posix_vfs (other), ".", flags);
        }
        _exit (-rc);
    }
    int status = 0;
    ck_assert_int_eq (waitpid (pid, &status, 0), pid);
    ck_assert (WIFEXITED (status));
    return -WEXITSTATUS (status);
}

START_TEST (lock_keeps_another_process_out)
{
    ck_assert_int_eq (vfs->ops->lock (vfs, ".", VFS_WRITE), 0);
    ck_assert_int_eq (s_lock_elsewhere (VFS_WRITE), DT_ERR_IN_USE);
    ck_assert_int_eq (s_lock_elsewhere (VFS_READ), DT_ERR_IN_USE);
}
END_TEST

START_TEST (readers_share_a_lock_and_leave_no_file)
{
    ck_assert_int_eq (vfs->ops->lock (vfs, ".", VFS_READ), 0);
    ck_assert_int_eq (s_lock_elsewhere (VFS_READ), 0);
    ck_assert_int_eq (s_lock_elsewhere (VFS_WRITE), DT_ERR_IN_USE);
    vfs_file_t *file = NULL;
    ck_assert_int_eq (vfs->ops->open (vfs, VFS_LOCK_NAME, VFS_READ, &file), DT_ERR_NOT_FOUND);
}
END_TEST

// Another machine sees the lock of the file only, the first release that of the directory only.
START_TEST (either_half_of_a_lock_keeps_others_out)
{
    char path[100];
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    snprintf (path, sizeof path, "%s/%s", root, VFS_LOCK_NAME);
    int fd = open (path, O_RDWR | O_CREAT, 0600);
    ck_assert_int_eq (fcntl (fd, F_OFD_SETLK, &lock), 0);
    ck_assert_int_eq (s_lock_elsewhere (VFS_WRITE), DT_ERR_IN_USE);
    ck_assert_int_eq (s_lock_elsewhere (VFS_READ), DT_ERR_IN_USE);
    close (fd);
    fd = open (root, O_RDONLY | O_DIRECTORY);
    ck_assert_int_eq (flock (fd, LOCK_EX | LOCK_NB), 0);
    ck_assert_int_eq (s_lock_elsewhere (VFS_WRITE), DT_ERR_IN_USE);
    close (fd);
    ck_assert_int_eq (s_lock_elsewhere (VFS_WRITE), 0);
}
END_TEST

START_TEST (a_lock_outlives_others_who_open_its_file)
{
    char path[100];
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    snprintf (path, sizeof path, "%s/%s", root, VFS_LOCK_NAME);
    ck_assert_int_eq (vfs->ops->lock (vfs, ".", VFS_WRITE), 0);
    close (open (path, O_RDWR));
    int fd = open (path, O_RDWR);
    ck_assert_int_eq (fcntl (fd, F_OFD_SETLK, &lock), -1);
    close (fd);
}
END_TEST

START_TEST (disks_that_forget_or_are_elsewhere_are_objected_to)
{
    ck_assert_ptr_null (disk_kind_objection (EXT4_SUPER_MAGIC));
    ck_assert_ptr_null (disk_kind_objection (XFS_SUPER_MAGIC));
    ck_assert_ptr_nonnull (strstr (disk_kind_objection (TMPFS_MAGIC), "memory"));
    ck_assert_ptr_nonnull (strstr (disk_kind_objection (NFS_SUPER_MAGIC), "network file system"));
    ck_assert_ptr_nonnull (strstr (disk_kind_objection (FUSE_SUPER_MAGIC), "FUSE"));
}
END_TEST

START_TEST (free_bytes_are_told)
{
    uint64_t bytes = 0;
    ck_assert_int_eq (vfs->ops->free_bytes (vfs, "", &bytes), 0);
    ck_assert_int_eq (vfs->ops->free_bytes (vfs, "missing", &bytes), DT_ERR_NOT_FOUND);
    ck_assert_uint_gt (bytes, 0);
}
END_TEST

START_TEST (unlinking_a_large_file_spares_its_readers_and_its_other_names)
{
    enum { BYTES = 20 * 1024 * 1024 };
    char path[100], other[100];
    snprintf (path, sizeof path, "%s/a", root);
    snprintf (other, sizeof other, "%s/b", root);
    for (int has_reader = 0; has_reader < 2; has_reader++) {
        vfs_file_t *file = s_create ("a");
        ck_assert_int_eq (file->ops->truncate (file, BYTES), 0);
        ck_assert_int_eq (file->ops->close (file), 0);
        int fd = has_reader ? open (path, O_RDONLY) : link (path, other);
        ck_assert_int_eq (vfs->ops->unlink (vfs, "a"), 0);
        fd = has_reader ? fd : open (other, O_RDONLY);
        ck_assert_int_eq (lseek (fd, 0, SEEK_END), BYTES);
        close (fd);
    }
    const int fd = large_file_observe (other);
    ck_assert_int_eq (vfs->ops->unlink (vfs, "b"), 0);
    large_file_assert_shrunk (fd);
    ck_assert_int_eq (vfs->ops->unlink (vfs, "b"), DT_ERR_NOT_FOUND);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("vfs_posix");
    TCase *tcase = tcase_create ("vfs_posix");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, written_bytes_are_read_back);
    tcase_add_test (tcase, what_was_synced_is_on_the_disk);
    tcase_add_test (tcase, read_beyond_the_end_gets_nothing);
    tcase_add_test (tcase, allocate_makes_size_and_truncate_takes_it);
    tcase_add_test (tcase, clear_makes_zeros_of_its_range_or_changes_nothing);
    tcase_add_test (tcase, errors_have_their_codes);
    tcase_add_test (tcase, a_refusal_names_the_owner);
    tcase_add_test (tcase, write_to_a_file_open_for_reading_is_an_error);
    tcase_add_test (tcase, create_with_truncate_empties_a_file);
    tcase_add_test (tcase, root_is_made_once_and_only_where_it_can_be);
    tcase_add_test (tcase, list_is_in_byte_order_and_tells_directories);
    tcase_add_test (tcase, rename_replaces_its_target);
    tcase_add_test (tcase, lock_keeps_another_process_out);
    tcase_add_test (tcase, readers_share_a_lock_and_leave_no_file);
    tcase_add_test (tcase, either_half_of_a_lock_keeps_others_out);
    tcase_add_test (tcase, a_lock_outlives_others_who_open_its_file);
    tcase_add_test (tcase, disks_that_forget_or_are_elsewhere_are_objected_to);
    tcase_add_test (tcase, free_bytes_are_told);
    tcase_add_test (tcase, unlinking_a_large_file_spares_its_readers_and_its_other_names);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
