#include <check.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dtkv/cli/text/dtctl_target.h"
#include "tests/large_file.h"
#include "tests/run_suite.h"

// Each test stands in a directory of its own.
static char s_place[] = "/tmp/dtctl-target-XXXXXX";

static void s_enter (void)
{
    ck_assert_ptr_nonnull (mkdtemp (s_place));
    ck_assert_int_eq (chdir (s_place), 0);
    umask (022);
}

static void s_leave (void)
{
    char command[sizeof s_place + 16];
    snprintf (command, sizeof command, "rm -rf %s", s_place);
    ck_assert_int_eq (system (command), 0);
}

static void s_save (const char *name, const char *text)
{
    dtctl_target_t target;
    ck_assert_int_eq (dtctl_target_open (&target, name), 0);
    ck_assert_int_eq (dtctl_target_write (&target, text, strlen (text)), 0);
    ck_assert_int_eq (dtctl_target_finish (&target), 0);
}

static void s_expect (const char *name, const char *text)
{
    char found[64] = "";
    int fd = open (name, O_RDONLY);
    ck_assert_int_ge (fd, 0);
    ck_assert_int_ge (read (fd, found, sizeof found - 1), 0);
    close (fd);
    ck_assert_str_eq (found, text);
}

static mode_t s_mode (const char *name)
{
    struct stat st;
    ck_assert_int_eq (lstat (name, &st), 0);
    return st.st_mode;
}

static int s_count (void)
{
    int count = -2; // `.` and `..`
    DIR *folder = opendir (".");
    ck_assert_ptr_nonnull (folder);
    while (readdir (folder)) {
        count++;
    }
    closedir (folder);
    return count;
}

START_TEST (a_new_file_is_its_owners_alone)
{
    s_save ("new", "text");
    s_expect ("new", "text");
    ck_assert_int_eq (s_mode ("new") & 0777, 0600);
    ck_assert_int_eq (s_count (), 1);
}
END_TEST

START_TEST (a_replaced_file_keeps_its_rights_but_for_strangers)
{
    static const mode_t cases[][2] = {{0640, 0640}, {0644, 0640}, {0600, 0600}, {0400, 0400}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        s_save ("old", "before");
        ck_assert_int_eq (chmod ("old", cases[i][0]), 0);
        s_save ("old", "after");
        s_expect ("old", "after");
        ck_assert_int_eq (s_mode ("old") & 0777, cases[i][1]);
    }
}
END_TEST

START_TEST (what_was_there_stays_until_the_new_file_is_whole)
{
    dtctl_target_t target;
    s_save ("old", "before");
    ck_assert_int_eq (dtctl_target_open (&target, "old"), 0);
    ck_assert_int_eq (dtctl_target_write (&target, "af", 2), 0);
    s_expect ("old", "before");
    dtctl_target_abandon (&target);
    s_expect ("old", "before");
    ck_assert_int_eq (s_count (), 1);
}
END_TEST

START_TEST (links_are_followed_and_stay)
{
    ck_assert_int_eq (mkdir ("folder", 0700), 0);
    ck_assert_int_eq (symlink ("folder/file", "link"), 0);
    ck_assert_int_eq (symlink ("../link", "folder/again"), 0);
    s_save ("link", "new");
    s_expect ("folder/file", "new");
    s_save ("folder/again", "newer");
    s_expect ("folder/file", "newer");
    ck_assert (S_ISLNK (s_mode ("link")) && S_ISLNK (s_mode ("folder/again")));
    ck_assert_int_eq (s_count (), 2);
}
END_TEST

START_TEST (pipes_are_written_to_and_stay)
{
    char text[8] = "";
    ck_assert_int_eq (mkfifo ("pipe", 0600), 0);
    ck_assert_int_eq (symlink ("pipe", "link"), 0);
    int fd = open ("pipe", O_RDWR);
    s_save ("pipe", "one");
    ck_assert_int_eq (read (fd, text, 3), 3);
    ck_assert_str_eq (text, "one");
    s_save ("link", "two");
    ck_assert_int_eq (read (fd, text, 3), 3);
    ck_assert_str_eq (text, "two");
    close (fd);
    ck_assert (S_ISFIFO (s_mode ("pipe")) && S_ISLNK (s_mode ("link")));
    ck_assert_int_eq (s_count (), 2);
}
END_TEST

START_TEST (an_open_descriptor_is_written_on_where_it_stands)
{
    char own[64];
    int fd = open ("file", O_RDWR | O_CREAT, 0644);
    ck_assert_int_eq (write (fd, "head ", 5), 5);
    snprintf (own, sizeof own, "/dev/fd/%d", fd);
    s_save (own, "one ");
    snprintf (own, sizeof own, "/proc/self/fd/%d", fd);
    ck_assert_int_eq (symlink (own, "link"), 0);
    s_save ("link", "two");
    s_expect ("file", "head one two");
    ck_assert_int_eq (s_mode ("file") & 0777, 0644);
    close (fd);
    ck_assert_int_eq (s_count (), 2);
}
END_TEST

START_TEST (standard_output_has_two_names)
{
    int before = dup (STDOUT_FILENO);
    int fd = open ("file", O_RDWR | O_CREAT, 0644);
    dtctl_target_t target;
    dup2 (fd, STDOUT_FILENO);
    s_save ("-", "one ");
    s_save ("/dev/stdout", "two");
    int error = dtctl_target_open (&target, "-");
    bool is = error == 0 && dtctl_target_is (&target, STDOUT_FILENO);
    dup2 (before, STDOUT_FILENO);
    ck_assert (is && !dtctl_target_is (&target, STDOUT_FILENO));
    dtctl_target_abandon (&target);
    s_expect ("file", "one two");
    close (before);
    close (fd);
}
END_TEST

START_TEST (what_cannot_be_written_is_named_and_nothing_is_left)
{
    static const struct {
        const char *name;
        int error;
    } cases[] = {{"folder", EISDIR}, {".", EISDIR},   {"folder/", EISDIR}, {"", ENOENT},
                 {"none/x", ENOENT}, {"loop", ELOOP}, {"file/x", ENOTDIR}, {"/dev/fd/999", EBADF}};
    dtctl_target_t target;
    ck_assert_int_eq (mkdir ("folder", 0700), 0);
    ck_assert_int_eq (symlink ("loop", "loop"), 0);
    s_save ("file", "");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        int error = dtctl_target_open (&target, cases[i].name);
        ck_assert_msg (error == cases[i].error, "%s: %s", cases[i].name, strerror (error));
    }
    ck_assert_int_eq (s_count (), 3);
}
END_TEST

START_TEST (the_longest_name_has_room_for_a_draft)
{
    char name[256];
    memset (name, 'n', 255);
    name[255] = 0;
    s_save (name, "text");
    s_expect (name, "text");
    ck_assert_int_eq (s_count (), 1);
}
END_TEST

START_TEST (a_secret_replaces_nothing_unless_it_is_meant)
{
    dtctl_target_t target;
    ck_assert_int_eq (dtctl_target_open_secret (&target, "key", false), 0);
    ck_assert_int_eq (dtctl_target_write (&target, "new", 3), 0);
    s_save ("key", "came meanwhile");
    ck_assert_int_eq (dtctl_target_finish (&target), EEXIST);
    s_expect ("key", "came meanwhile");
    ck_assert_int_eq (dtctl_target_open_secret (&target, "key", false), EEXIST);
    ck_assert_int_eq (chmod ("key", 0664), 0);
    ck_assert_int_eq (dtctl_target_open_secret (&target, "key", true), 0);
    ck_assert_int_eq (dtctl_target_write (&target, "meant", 5), 0);
    ck_assert_int_eq (dtctl_target_finish (&target), 0);
    s_expect ("key", "meant");
    ck_assert_uint_eq (s_mode ("key") & 0777, 0600);
    ck_assert_int_eq (dtctl_target_open_secret (&target, "-", true), EINVAL);
    ck_assert_int_eq (s_count (), 1);
}
END_TEST

START_TEST (a_large_replaced_file_is_freed_in_steps_unless_it_is_kept)
{
    s_save ("file", "first");
    const int first = large_file_observe ("file");
    ck_assert_int_eq (link ("file", "kept"), 0);
    s_save ("file", "second");
    struct stat st;
    ck_assert_int_eq (stat ("kept", &st), 0);
    ck_assert_int_eq (st.st_size, LARGE_FILE_BYTES);
    s_save ("kept", "third");
    s_expect ("kept", "third");
    large_file_assert_shrunk (first);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("target");
    tcase_add_checked_fixture (tcase, s_enter, s_leave);
    tcase_add_test (tcase, a_new_file_is_its_owners_alone);
    tcase_add_test (tcase, a_replaced_file_keeps_its_rights_but_for_strangers);
    tcase_add_test (tcase, what_was_there_stays_until_the_new_file_is_whole);
    tcase_add_test (tcase, links_are_followed_and_stay);
    tcase_add_test (tcase, pipes_are_written_to_and_stay);
    tcase_add_test (tcase, an_open_descriptor_is_written_on_where_it_stands);
    tcase_add_test (tcase, standard_output_has_two_names);
    tcase_add_test (tcase, what_cannot_be_written_is_named_and_nothing_is_left);
    tcase_add_test (tcase, the_longest_name_has_room_for_a_draft);
    tcase_add_test (tcase, a_secret_replaces_nothing_unless_it_is_meant);
    tcase_add_test (tcase, a_large_replaced_file_is_freed_in_steps_unless_it_is_kept);
    Suite *suite = suite_create ("dtctl_target");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
