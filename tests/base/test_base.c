#include <check.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>
#include <xxhash.h>

#include "base/dt_blob.h"
#include "base/dt_buffer.h"
#include "base/dt_crc32c.h"
#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "base/dt_random.h"
#include "base/dt_word.h"
#include "tests/run_suite.h"

START_TEST (crc32c_gives_the_check_value_of_its_rfc)
{
    ck_assert_uint_eq (dt_crc32c (0, "123456789", 9), 0xe3069283u);
}
END_TEST

START_TEST (crc32c_chains_over_split_runs)
{
    uint32_t whole = dt_crc32c (0, "123456789", 9);
    ck_assert_uint_eq (dt_crc32c (dt_crc32c (0, "1234", 4), "56789", 5), whole);
}
END_TEST

// Lengths are computed in different ways: each gives what its bytes give one after the other.
START_TEST (crc32c_is_the_same_for_every_length)
{
    uint8_t data[1024];
    uint32_t chained = 7;
    for (size_t i = 0; i < sizeof data; i++) {
        data[i] = (uint8_t) (i * 167 + i / 256);
        ck_assert_uint_eq (dt_crc32c (7, data, i), chained);
        chained = dt_crc32c (chained, &data[i], 1);
    }
}
END_TEST

START_TEST (buffer_keeps_what_was_appended_while_it_grows)
{
    dt_buffer_t buffer = {0};
    for (uint32_t i = 0; i < 10000; i++) {
        dt_buffer_append (&buffer, &i, sizeof i);
    }
    for (uint32_t i = 0; i < 10000; i++) {
        uint32_t word;
        memcpy (&word, buffer.data + i * sizeof i, sizeof word);
        ck_assert_uint_eq (word, i);
    }
    dt_buffer_clear (&buffer);
    dt_buffer_printf (&buffer, "%d-%s", 7, "x");
    ck_assert_mem_eq (buffer.data, "7-x", 3);
    ck_assert_uint_eq (buffer.bytes, 3);
    dt_buffer_deinit (&buffer);
}
END_TEST

static void s_count (void *owner)
{
    ++*(int *) owner;
}

START_TEST (blob_returns_wrapped_memory_with_the_last_reference)
{
    int freed = 0;
    char memory[] = "abc";
    dt_blob_t *blob = dt_blob_wrap (memory, 3, s_count, &freed);
    dt_blob_t *other = dt_blob_ref (blob);
    dt_blob_unref (&blob);
    ck_assert_int_eq (freed, 0);
    ck_assert_mem_eq (dt_blob_data (other), "abc", 3);
    dt_blob_unref (&other);
    ck_assert_int_eq (freed, 1);
    dt_blob_unref (&other);
}
END_TEST

START_TEST (random_streams_differ_by_name_and_repeat_by_seed)
{
    dt_random_t a, b, c;
    dt_random_init_stream (&a, 7, "net");
    dt_random_init_stream (&b, 7, "disk");
    dt_random_init_stream (&c, 7, "net");
    uint64_t first = dt_random_next (&a);
    ck_assert_uint_ne (first, dt_random_next (&b));
    ck_assert_uint_eq (first, dt_random_next (&c));
}
END_TEST

START_TEST (random_below_reaches_every_value_and_no_other)
{
    dt_random_t random;
    dt_random_init (&random, 1);
    int seen[7] = {0};
    for (int i = 0; i < 7000; i++) {
        seen[dt_random_below (&random, 7)]++;
    }
    for (int i = 0; i < 7; i++) {
        ck_assert_int_gt (seen[i], 800);
    }
}
END_TEST

START_TEST (every_error_has_a_name_and_a_text)
{
    ck_assert_str_eq (dt_error_name (DT_ERR_NO_SPACE), "NO_SPACE");
    ck_assert_str_eq (dt_error_text (DT_ERR_NO_SPACE), "no space left on the node's disk");
    ck_assert_str_eq (dt_error_name (0), "OK");
    ck_assert_str_eq (dt_error_name (-9999), "UNKNOWN");
}
END_TEST

START_TEST (monotonic_clock_does_not_run_backwards)
{
    dt_env_t env;
    dt_env_posix_init (&env, 2, DT_LOG_ERROR);
    int64_t last = env.now_ns (&env);
    for (int i = 0; i < 1000; i++) {
        int64_t now = env.now_ns (&env);
        ck_assert_int_ge (now, last);
        last = now;
    }
}
END_TEST

START_TEST (suspended_time_is_never_told_too_long)
{
    dt_env_t env;
    dt_env_posix_init (&env, 2, DT_LOG_ERROR);
    int64_t told_ns = dt_env_suspended_ns (&env);
    int64_t since_ns = env.now_ns (&env);
    struct timespec all;
    clock_gettime (CLOCK_BOOTTIME, &all);
    ck_assert_int_le (told_ns, (int64_t) all.tv_sec * 1000000000 + all.tv_nsec - since_ns);
    env.suspended_ns = NULL;
    ck_assert_int_eq (dt_env_suspended_ns (&env), 0);
}
END_TEST

// The number of lines in a file, and whether `text` stands in it.
static int s_count_lines (int fd, const char *text, bool *found)
{
    off_t bytes = lseek (fd, 0, SEEK_END);
    char *all = dt_zalloc (1, (size_t) bytes + 1);
    ck_assert_int_eq (pread (fd, all, (size_t) bytes, 0), bytes);
    int lines = 0;
    for (const char *c = all; *c; c++) {
        lines += *c == '\n';
    }
    *found = strstr (all, text) != NULL;
    free (all);
    return lines;
}

START_TEST (flood_of_log_lines_is_thinned_out_and_hides_no_other_level)
{
    int fd = memfd_create ("log", 0);
    dt_env_t env;
    dt_env_posix_init (&env, fd, DT_LOG_INFO);
    for (int i = 0; i < 50000; i++) {
        dt_log_warn (&env, "test", "a broken frame");
    }
    bool told = false;
    ck_assert_int_lt (s_count_lines (fd, "were omitted", &told), 40000);
    dt_log_error (&env, "test", "the disk is full");
    bool found = false;
    s_count_lines (fd, "the disk is full", &found);
    ck_assert (found);
    while (!told) { // until the next line is due
        dt_log_warn (&env, "test", "a broken frame");
        s_count_lines (fd, "were omitted", &told);
    }
    close (fd);
}
END_TEST

START_TEST (flood_of_lines_of_numbered_parts_hides_no_other_part)
{
    int fd = memfd_create ("log", 0);
    dt_env_t env;
    dt_env_posix_init (&env, fd, DT_LOG_INFO);
    for (int i = 0; i < 50000; i++) {
        dt_log_info (&env, "raft-17", "become leader");
    }
    dt_log_info (&env, "dtd", "ready");
    bool found = false;
    ck_assert_int_lt (s_count_lines (fd, "dtd: ready", &found), 40000);
    ck_assert (found);
    close (fd);
}
END_TEST

START_TEST (log_line_stays_one_line_whatever_stands_in_it)
{
    int fd = memfd_create ("log", 0);
    dt_env_t env;
    dt_env_posix_init (&env, fd, DT_LOG_INFO);
    dt_log_error (&env, "test", "client %s", "x\n2026-01-01T00:00:00.000Z error \033[31mforged");
    bool found = false;
    ck_assert_int_eq (s_count_lines (fd, "client x?2026-01-01T00:00:00.000Z error ?[31m", &found),
                      1);
    ck_assert (found);
    close (fd);
}
END_TEST

START_TEST (log_line_has_no_c1_or_bidirectional_control_character)
{
    // CSI; then the first and last of each range of layout controls; then their harmless neighbours.
    static const char text[] =
        "\xc2\x9b \xd8\x9c \xe2\x80\x8e\xe2\x80\x8f \xe2\x80\xa8\xe2\x80\xae\xe2\x80\xac "
        "\xe2\x81\xa6\xe2\x81\xa9 \x9b \xc2\xa0\xe2\x80\x8d\xe2\x80\xaf";
    static const char logged[] =
        "\\xc2\\x9b \\xd8\\x9c \\xe2\\x80\\x8e\\xe2\\x80\\x8f "
        "\\xe2\\x80\\xa8\\xe2\\x80\\xae\\xe2\\x80\\xac \\xe2\\x81\\xa6\\xe2\\x81\\xa9 ? "
        "\xc2\xa0\xe2\x80\x8d\xe2\x80\xaf\n";
    int fd = memfd_create ("log", 0);
    dt_env_t env;
    dt_env_posix_init (&env, fd, DT_LOG_INFO);
    dt_log_error (&env, "test", "%s", text);
    bool found = false;
    ck_assert_int_eq (s_count_lines (fd, logged, &found), 1);
    ck_assert (found);
    close (fd);
}
END_TEST

START_TEST (log_lines_may_be_json)
{
    int fd = memfd_create ("log", 0);
    dt_env_t env;
    dt_env_posix_init (&env, fd, DT_LOG_INFO);
    dt_env_posix_log_json (&env);
    dt_log_warn (&env, "raft-1", "\"%s\": a\\b", "caf\xc3\xa9 \xff \xed\xa0\x80 \xc3");
    bool found = false;
    ck_assert_int_eq (s_count_lines (fd,
                                     "\"level\":\"warn\",\"part\":\"raft-1\",\"message\":"
                                     "\"\\\"caf\xc3\xa9 ? ??? ?\\\": a\\\\b\"}\n",
                                     &found),
                      1);
    ck_assert (found);
    close (fd);
}
END_TEST

START_TEST (the_nearest_word_is_found_and_a_far_one_is_not_offered)
{
    static const char *const words[] = {"put", "parents", "timeout", "ping", NULL};
    ck_assert_str_eq (dt_word_nearest ("parent", words), "parents");
    ck_assert_str_eq (dt_word_nearest ("tiemout", words), "timeout");
    ck_assert_str_eq (dt_word_nearest ("pnig", words), "ping");
    ck_assert_ptr_null (dt_word_nearest ("frobnicate", words));
    ck_assert_ptr_null (dt_word_nearest ("xyz", words));
    ck_assert_uint_eq (dt_word_distance ("kitten", "sitting"), 3);
    ck_assert_uint_eq (dt_word_distance ("", "abc"), 3);
}
END_TEST

START_TEST (hash_is_that_of_libxxhash_for_every_length)
{
    static uint8_t bytes[2200];
    dt_random_t random;
    dt_random_init (&random, 1);
    for (size_t i = 0; i < sizeof bytes; i++) {
        bytes[i] = (uint8_t) dt_random_next (&random);
    }
    for (size_t length = 0; length <= sizeof bytes; length++) {
        const uint8_t *start = bytes + sizeof bytes - length;
        uint64_t seed = length % 5 == 0 ? 0 : dt_random_next (&random);
        ck_assert_uint_eq (dt_hash64 (start, length, seed),
                           XXH3_64bits_withSeed (start, length, seed));
    }
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("base");
    tcase_add_test (tcase, crc32c_gives_the_check_value_of_its_rfc);
    tcase_add_test (tcase, crc32c_chains_over_split_runs);
    tcase_add_test (tcase, crc32c_is_the_same_for_every_length);
    tcase_add_test (tcase, hash_is_that_of_libxxhash_for_every_length);
    tcase_add_test (tcase, buffer_keeps_what_was_appended_while_it_grows);
    tcase_add_test (tcase, blob_returns_wrapped_memory_with_the_last_reference);
    tcase_add_test (tcase, random_streams_differ_by_name_and_repeat_by_seed);
    tcase_add_test (tcase, random_below_reaches_every_value_and_no_other);
    tcase_add_test (tcase, every_error_has_a_name_and_a_text);
    tcase_add_test (tcase, monotonic_clock_does_not_run_backwards);
    tcase_add_test (tcase, suspended_time_is_never_told_too_long);
    tcase_add_test (tcase, flood_of_log_lines_is_thinned_out_and_hides_no_other_level);
    tcase_add_test (tcase, flood_of_lines_of_numbered_parts_hides_no_other_part);
    tcase_add_test (tcase, log_line_stays_one_line_whatever_stands_in_it);
    tcase_add_test (tcase, log_line_has_no_c1_or_bidirectional_control_character);
    tcase_add_test (tcase, log_lines_may_be_json);
    tcase_add_test (tcase, the_nearest_word_is_found_and_a_far_one_is_not_offered);
    Suite *suite = suite_create ("base");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
