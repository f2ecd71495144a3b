// How far an audit file has come, and what becomes of one that a crash, a power cut or logrotate has
// left.

#include <check.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "base/dt_sorted.h"
#include "dtkv/server/audit/node_audit.h"
#include "dtkv/server/audit/node_audit_progress.h"
#include "tests/run_suite.h"

#define FIRST                                                                                      \
    "{\"audit\":1,\"node\":1,\"directory\":\"00000000000000aa\",\"time\":\"2026-01-01T00:00:00."   \
    "000Z\","
#define LINE(group, index)                                                                         \
    "{\"time\":\"2026-01-01T00:00:00.000Z\",\"group\":" #group ",\"index\":" #index ",\"x\":1}\n"

static char s_folder[] = "/tmp/test_node_audit.XXXXXX";
static char s_path[64];
static dt_env_t s_env;

static void s_begin (void)
{
    ck_assert_ptr_nonnull (mkdtemp (s_folder));
    snprintf (s_path, sizeof s_path, "%s/audit", s_folder);
    dt_env_posix_init (&s_env, memfd_create ("log", 0), DT_LOG_ERROR);
}

static void s_end (void)
{
    char command[100];
    snprintf (command, sizeof command, "rm -r %s", s_folder);
    ck_assert_int_eq (system (command), 0);
}

static void s_write (const char *suffix, const void *data, size_t bytes)
{
    char path[80];
    snprintf (path, sizeof path, "%s%s", s_path, suffix);
    FILE *file = fopen (path, "w");
    ck_assert_uint_eq (fwrite (data, 1, bytes, file), bytes);
    fclose (file);
}

static const char *s_content (void)
{
    static char text[8192];
    FILE *file = fopen (s_path, "r");
    text[fread (text, 1, sizeof text - 1, file)] = 0;
    fclose (file);
    return text;
}

static int s_open (node_audit_t **audit, uint64_t directory_id)
{
    return node_audit_open (audit, &(node_audit_options_t){s_path, &s_env, 1, directory_id});
}

// The last entries of groups 1 and 2 that the node finds.
static void s_expect (uint64_t directory_id, uint64_t one, uint64_t two)
{
    node_audit_t *audit;
    ck_assert_int_eq (s_open (&audit, directory_id), 0);
    ck_assert_uint_eq (node_audit_of_group (audit, 1)->known, one);
    ck_assert_uint_eq (node_audit_of_group (audit, 2)->known, two);
    node_audit_close (&audit);
}

// The last entry of a group that has its line; 0: none has.
static uint64_t s_index (const node_audit_progress_t *progress, uint32_t group_id)
{
    const node_audit_place_t *place =
        dt_sorted_find (progress->places, progress->count, sizeof *place, group_id);
    return place ? place->index : 0;
}

START_TEST (a_file_is_read_the_same_in_pieces_of_any_size)
{
    static const char text[] = FIRST "\"after\":[[2,7],[5,9]]}\n" LINE (1, 3) LINE (2, 8) "{\"time";
    for (size_t piece = 1; piece < sizeof text; piece++) {
        node_audit_progress_t progress = {0};
        for (size_t at = 0; at < sizeof text - 1; at += piece) {
            size_t left = sizeof text - 1 - at;
            node_audit_progress_feed (&progress, (const uint8_t *) text + at,
                                      left < piece ? left : piece);
        }
        ck_assert_uint_eq (progress.directory_id, 0xaa);
        ck_assert_uint_eq (s_index (&progress, 1), 3);
        ck_assert_uint_eq (s_index (&progress, 2), 8);
        ck_assert_uint_eq (s_index (&progress, 5), 9);
        ck_assert_uint_eq (s_index (&progress, 6), 0);
        ck_assert_uint_eq (progress.sound, strlen (text) - 6);
        node_audit_progress_deinit (&progress);
    }
}
END_TEST

START_TEST (a_first_line_with_many_groups_is_read_back)
{
    node_audit_progress_t old = {0}, next = {0};
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, FIRST "\"after\":[[4294967295,9223372036854775807]");
    for (int group = 1; group <= 2000; group++) {
        dt_buffer_printf (&text, ",[%d,%d]", group, group + 7);
    }
    // Neither a damaged first line nor an impossible index changes what is known.
    dt_buffer_printf (&text, "]}\n" FIRST "\"after\":[[1,\n" LINE (2, 9223372036854775808));
    node_audit_progress_feed (&old, text.data, text.bytes);
    dt_buffer_clear (&text);
    node_audit_progress_begin (&old, 1, old.directory_id, 0, &text);
    node_audit_progress_feed (&next, text.data, text.bytes);
    ck_assert (!next.newer);
    ck_assert_uint_eq (next.directory_id, 0xaa);
    ck_assert_uint_eq (next.count, 2001);
    ck_assert_uint_eq (s_index (&next, 2), 9);
    ck_assert_uint_eq (s_index (&next, UINT32_MAX), INT64_MAX);
    dt_buffer_deinit (&text);
    node_audit_progress_deinit (&old);
    node_audit_progress_deinit (&next);
}
END_TEST

START_TEST (a_torn_last_line_is_cut)
{
    static const char text[] = FIRST "\"after\":[]}\n" LINE (1, 3) LINE (1, 4);
    s_write ("", text, sizeof text - 1 - 10);
    s_expect (0xaa, 3, 0);
    ck_assert_str_eq (s_content (), FIRST "\"after\":[]}\n" LINE (1, 3));
}
END_TEST

#define ACT(entry)                                                                                 \
    "{\"time\":\"2026-01-01T00:00:00.000Z\",\"act\":\"put\",\"group\":1,\"entry\":" #entry         \
    ",\"x\":1}\n"

START_TEST (the_line_of_an_act_is_cut_with_the_torn_line_of_its_entry)
{
    static const char text[] =
        FIRST "\"after\":[]}\n" ACT (3) LINE (1, 3) ACT (0) ACT (4) LINE (1, 4);
    s_write ("", text, sizeof text - 1 - 10);
    s_expect (0xaa, 3, 0);
    ck_assert_str_eq (s_content (), FIRST "\"after\":[]}\n" ACT (3) LINE (1, 3) ACT (0));
}
END_TEST

START_TEST (behind_the_first_zero_a_power_cut_left_nothing_sure)
{
    static const char text[] = FIRST "\"after\":[]}\n" LINE (1, 3) "\0\0\0\0\n" LINE (1, 9);
    s_write ("", text, sizeof text - 1);
    s_expect (0xaa, 3, 0);
    ck_assert_str_eq (s_content (), FIRST "\"after\":[]}\n" LINE (1, 3));
}
END_TEST

START_TEST (a_file_that_is_no_audit_trail_stays_as_it_is)
{
    static const char *const texts[] = {"hello", "root:x:0:0\n",
                                        "\x7f"
                                        "ELF\n\n"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        node_audit_t *audit = NULL;
        s_write ("", texts[i], strlen (texts[i]) + 1);
        ck_assert_int_eq (s_open (&audit, 1), DT_ERR_FOREIGN);
        ck_assert_str_eq (s_content (), texts[i]);
    }
}
END_TEST

START_TEST (lines_of_a_later_version_are_left_alone)
{
    node_audit_t *audit = NULL;
    s_write ("", "{\"audit\":2,\"x\":1}\n", 18);
    ck_assert_int_eq (s_open (&audit, 1), DT_ERR_NEWER_FORMAT);
}
END_TEST

START_TEST (two_nodes_do_not_share_a_file)
{
    node_audit_t *one;
    node_audit_t *other = NULL;
    ck_assert_int_eq (s_open (&one, 1), 0);
    ck_assert_int_eq (s_open (&other, 2), DT_ERR_IN_USE);
    node_audit_close (&one);
}
END_TEST

START_TEST (lines_of_another_data_directory_say_nothing_about_this_one)
{
    static const char text[] = FIRST "\"after\":[[2,7]]}\n" LINE (1, 3);
    s_write ("", text, sizeof text - 1);
    s_expect (0xbb, 0, 0);
    ck_assert_ptr_nonnull (strstr (s_content (), "\"directory\":\"00000000000000bb\""));
    s_expect (0xbb, 0, 0);
}
END_TEST

START_TEST (a_new_file_goes_on_behind_the_newest_rotated_one)
{
    static const char old[] = FIRST "\"after\":[]}\n" LINE (1, 3);
    static const char text[] = FIRST "\"after\":[[1,3]]}\n" LINE (2, 5) LINE (1, 4);
    char path[80];
    static const char foreign[] =
        "{\"audit\":1,\"node\":2,\"directory\":\"00000000000000bb\","
        "\"time\":\"2026-01-01T00:00:00.000Z\",\"after\":[]}\n" LINE (1, 99);
    s_write (".2", old, sizeof old - 1);
    snprintf (path, sizeof path, "%s.1.gz", s_path);
    gzFile zipped = gzopen (path, "wb");
    ck_assert_int_eq (gzwrite (zipped, text, sizeof text - 1), sizeof text - 1);
    gzclose (zipped);
    const struct timespec long_ago[2] = {{.tv_sec = 1000}, {.tv_sec = 1000}};
    snprintf (path, sizeof path, "%s.2", s_path);
    ck_assert_int_eq (utimensat (AT_FDCWD, path, long_ago, 0), 0);
    s_write ("-of-another-node", foreign, sizeof foreign - 1);
    s_expect (0xaa, 4, 5);
    ck_assert_ptr_nonnull (strstr (s_content (), "\"after\":[[1,4],[2,5]]}\n"));
    s_expect (0xaa, 4, 5);
}
END_TEST

// --- what machines say ---------------------------------------------------------------------------

static void s_tell (dtkv_audit_t *audit, uint64_t index)
{
    char line[100];
    int bytes = snprintf (line, sizeof line,
                          "{\"time\":\"2026-01-01T00:00:00.000Z\",\"group\":%u,\"index\":%llu}\n",
                          audit->group_id, (unsigned long long) index);
    audit->known = index;
    audit->take (audit, (const uint8_t *) line, (size_t) bytes);
}

START_TEST (a_file_is_the_owners_and_holds_what_was_told)
{
    node_audit_t *audit;
    ck_assert_int_eq (s_open (&audit, 1), 0);
    s_tell (node_audit_of_group (audit, 1), 5);
    s_tell (node_audit_of_group (audit, 2), 6);
    node_audit_close (&audit);
    struct stat file;
    ck_assert_int_eq (stat (s_path, &file), 0);
    ck_assert_uint_eq (file.st_mode & 0777, 0600);
    s_expect (1, 5, 6);
}
END_TEST

START_TEST (what_a_snapshot_hides_is_said)
{
    node_audit_t *audit;
    ck_assert_int_eq (s_open (&audit, 1), 0);
    dtkv_audit_t *group = node_audit_of_group (audit, 1);
    s_tell (group, 5);
    group->skip (group, 5);
    group->skip (group, 9);
    node_audit_close (&audit);
    ck_assert_ptr_nonnull (strstr (s_content (), "\"index\":9,\"missing_from\":6}\n"));
    s_expect (1, 9, 0);
}
END_TEST

START_TEST (entries_without_lines_are_not_missing_behind_a_snapshot)
{
    node_audit_t *audit;
    ck_assert_int_eq (s_open (&audit, 1), 0);
    const raft_side_effects_t effects = node_audit_side_effects (audit);
    s_tell (node_audit_of_group (audit, 1), 5);
    uint64_t mark = effects.mark (effects.context, 1, 900);
    while (!effects.is_safe (effects.context, mark)) {
        usleep (1000);
    }
    ck_assert_ptr_nonnull (strstr (s_content (), "\"index\":900,\"complete\":true}\n"));
    node_audit_close (&audit);
    s_expect (1, 900, 0);
}
END_TEST

// Tell of an entry with very long paths.
static void s_tell_much (dtkv_audit_t *audit, uint64_t index)
{
    enum { BYTES = 1024 * 1024 };
    static char line[BYTES];
    memset (line, 'x', BYTES);
    int bytes = snprintf (
        line, BYTES, "{\"time\":\"2026-01-01T00:00:00.000Z\",\"group\":1,\"index\":%llu,\"y\":\"",
        (unsigned long long) index);
    line[bytes] = 'x';
    memcpy (line + BYTES - 3, "\"}\n", 3);
    audit->known = index;
    audit->take (audit, (const uint8_t *) line, BYTES);
}

START_TEST (a_disk_that_fails_holds_up_nothing_and_what_did_not_fit_is_said)
{
    enum { FIT = 4, ALL = 100 };
    struct rlimit limit;
    node_audit_t *audit;
    ck_assert_int_eq (getrlimit (RLIMIT_FSIZE, &limit), 0);
    rlim_t before = limit.rlim_cur;
    limit.rlim_cur = FIT * 1024 * 1024;
    signal (SIGXFSZ, SIG_IGN);
    ck_assert_int_eq (setrlimit (RLIMIT_FSIZE, &limit), 0);
    ck_assert_int_eq (s_open (&audit, 1), 0);
    const raft_side_effects_t effects = node_audit_side_effects (audit);
    dtkv_audit_t *group = node_audit_of_group (audit, 1);
    for (uint64_t index = 1; index <= ALL; index++) {
        while (!effects.has_room (effects.context)) {
            usleep (1000);
        }
        s_tell_much (group, index);
    }
    ck_assert (node_audit_state (audit).failing);
    ck_assert_uint_gt (node_audit_state (audit).lines_lost, 0);
    ck_assert (effects.is_safe (effects.context, effects.mark (effects.context, 1, ALL)));
    limit.rlim_cur = before;
    ck_assert_int_eq (setrlimit (RLIMIT_FSIZE, &limit), 0);
    while (node_audit_state (audit).failing) {
        usleep (1000);
    }
    uint64_t lost = node_audit_state (audit).lines_lost;
    s_tell (group, ALL + 1);
    // Closing waits only five seconds, which a slow machine may need for the backlog.
    const uint64_t mark = effects.mark (effects.context, 1, ALL + 1);
    while (!effects.is_safe (effects.context, mark)) {
        usleep (1000);
    }
    node_audit_close (&audit);
    char command[500];
    snprintf (command, sizeof command,
              "grep -c xxx %s >%s.n; tail -n 2 %s | grep -o '\"index.*' >>%s.n", s_path, s_path,
              s_path, s_path);
    ck_assert_int_eq (system (command), 0);
    strcat (s_path, ".n");
    char expected[200];
    snprintf (expected, sizeof expected,
              "%llu\n\"index\":100,\"missing_from\":%llu}\n\"index\":101}\n",
              (unsigned long long) (ALL - lost), (unsigned long long) (ALL - lost + 1));
    ck_assert_str_eq (s_content (), expected);
}
END_TEST

START_TEST (a_line_that_follows_the_deletion_of_the_file_is_in_the_next_one)
{
    node_audit_t *audit;
    ck_assert_int_eq (s_open (&audit, 1), 0);
    ck_assert_int_eq (unlink (s_path), 0);
    s_tell (node_audit_of_group (audit, 1), 5);
    node_audit_close (&audit);
    ck_assert_ptr_nonnull (strstr (s_content (), "\"index\":5}\n"));
    s_expect (1, 5, 0);
}
END_TEST

START_TEST (nothing_is_lost_or_doubled_while_files_are_rotated)
{
    enum { FILES = 20, LINES = 500 };
    node_audit_t *audit;
    char path[80];
    ck_assert_int_eq (s_open (&audit, 1), 0);
    dtkv_audit_t *group = node_audit_of_group (audit, 1);
    uint64_t index = 0;
    for (int i = 0; i < FILES; i++) {
        for (int j = 0; j < LINES; j++) {
            s_tell (group, ++index);
        }
        snprintf (path, sizeof path, "%s.%d", s_path, i);
        ck_assert_int_eq (rename (s_path, path), 0);
        node_audit_reopen (audit);
        while (access (s_path, F_OK) != 0) {
            s_tell (group, ++index);
            usleep (100);
        }
    }
    node_audit_reopen (audit); // nobody has moved it
    node_audit_close (&audit);
    uint64_t found = 0;
    for (int i = 0; i <= FILES; i++) {
        char line[200];
        snprintf (path, sizeof path, i < FILES ? "%s.%d" : "%s", s_path, i);
        FILE *file = fopen (path, "r");
        ck_assert_ptr_nonnull (fgets (line, sizeof line, file));
        ck_assert (strncmp (line, NODE_AUDIT_FIRST, strlen (NODE_AUDIT_FIRST)) == 0);
        while (fgets (line, sizeof line, file)) {
            uint32_t group_id;
            uint64_t at = 0;
            ck_assert (dtkv_audit_read_place ((uint8_t *) line, strlen (line) - 1, &group_id, &at));
            ck_assert_uint_eq (at, ++found);
        }
        fclose (file);
    }
    ck_assert_uint_eq (found, index);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("node_audit");
    tcase_add_checked_fixture (tcase, s_begin, s_end);
    tcase_add_test (tcase, a_file_is_read_the_same_in_pieces_of_any_size);
    tcase_add_test (tcase, a_first_line_with_many_groups_is_read_back);
    tcase_add_test (tcase, a_torn_last_line_is_cut);
    tcase_add_test (tcase, the_line_of_an_act_is_cut_with_the_torn_line_of_its_entry);
    tcase_add_test (tcase, behind_the_first_zero_a_power_cut_left_nothing_sure);
    tcase_add_test (tcase, a_file_that_is_no_audit_trail_stays_as_it_is);
    tcase_add_test (tcase, lines_of_a_later_version_are_left_alone);
    tcase_add_test (tcase, two_nodes_do_not_share_a_file);
    tcase_add_test (tcase, lines_of_another_data_directory_say_nothing_about_this_one);
    tcase_add_test (tcase, a_new_file_goes_on_behind_the_newest_rotated_one);
    tcase_add_test (tcase, a_file_is_the_owners_and_holds_what_was_told);
    tcase_add_test (tcase, what_a_snapshot_hides_is_said);
    tcase_add_test (tcase, entries_without_lines_are_not_missing_behind_a_snapshot);
    tcase_add_test (tcase, a_disk_that_fails_holds_up_nothing_and_what_did_not_fit_is_said);
    tcase_add_test (tcase, a_line_that_follows_the_deletion_of_the_file_is_in_the_next_one);
    tcase_add_test (tcase, nothing_is_lost_or_doubled_while_files_are_rotated);
    Suite *suite = suite_create ("node_audit");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
