// Log lines on their way to somebody who may stand still.

#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_env_posix.h"
#include "base/dt_memory.h"
#include "tests/run_suite.h"

enum { WAIT_MS = 30000, LINES_MAX = 50000 };

// Who takes the lines.
typedef struct {
    atomic_bool hangs;
    int count;
    char *lines[LINES_MAX]; // owned
} s_taker_t;

static void s_take (void *argument, const dt_log_line_t *line)
{
    s_taker_t *self = argument;
    while (atomic_load (&self->hangs)) {
        (void) nanosleep (&(struct timespec){.tv_nsec = 1000000}, NULL);
    }
    ck_assert_int_lt (self->count, LINES_MAX);
    self->lines[self->count++] = dt_strdup (line->text);
}

static void s_free (s_taker_t *self)
{
    for (int i = 0; i < self->count; i++) {
        free (self->lines[i]);
    }
    free (self);
}

static dt_log_queue_t *s_new (s_taker_t **taker, bool hangs)
{
    static dt_env_t env;
    dt_env_posix_init (&env, STDERR_FILENO, DT_LOG_INFO);
    *taker = dt_zalloc (1, sizeof **taker);
    atomic_store (&(*taker)->hangs, hangs);
    return dt_log_queue_new (&env, s_take, *taker);
}

static void s_put (dt_log_queue_t *queue, int number)
{
    char text[64];
    snprintf (text, sizeof text, "test: line %d", number);
    dt_log_queue_put (queue, &(dt_log_line_t){.level = DT_LOG_INFO, .text = text});
}

START_TEST (lines_arrive_once_and_in_order)
{
    s_taker_t *taker;
    dt_log_queue_t *queue = s_new (&taker, false);
    for (int i = 0; i < 1000; i++) {
        s_put (queue, i);
    }
    ck_assert (dt_log_queue_stop (&queue, WAIT_MS));
    ck_assert_ptr_null (queue);
    ck_assert_int_eq (taker->count, 1000);
    ck_assert_str_eq (taker->lines[0], "test: line 0");
    ck_assert_str_eq (taker->lines[999], "test: line 999");
    s_free (taker);
}
END_TEST

START_TEST (who_hangs_holds_up_nobody_and_is_told_what_is_missing)
{
    s_taker_t *taker;
    dt_log_queue_t *queue = s_new (&taker, true);
    int put = 0;
    while (dt_log_queue_dropped (queue) < 10) {
        s_put (queue, put++);
    }
    ck_assert (!dt_log_queues_settle (5));
    ck_assert (!dt_log_queue_stop (&queue, 5));
    ck_assert_ptr_nonnull (queue);
    atomic_store (&taker->hangs, false);
    ck_assert (dt_log_queue_stop (&queue, WAIT_MS));
    ck_assert_int_eq (taker->count, put - 10 + 1);
    ck_assert_str_eq (taker->lines[taker->count - 1],
                      "log: 10 lines were dropped because the output was too slow");
    s_free (taker);
}
END_TEST

START_TEST (gap_is_told_in_its_place)
{
    s_taker_t *taker;
    dt_log_queue_t *queue = s_new (&taker, true);
    int put = 0;
    while (dt_log_queue_dropped (queue) == 0) {
        s_put (queue, put++);
    }
    atomic_store (&taker->hangs, false);
    ck_assert (dt_log_queues_settle (WAIT_MS));
    s_put (queue, put);
    ck_assert (dt_log_queue_stop (&queue, WAIT_MS));
    ck_assert_int_eq (taker->count, put + 1);
    ck_assert_ptr_nonnull (strstr (taker->lines[put - 1], " 1 lines were dropped"));
    char last[64];
    snprintf (last, sizeof last, "test: line %d", put);
    ck_assert_str_eq (taker->lines[put], last);
    s_free (taker);
}
END_TEST

// A pipe that takes nothing more.
static void s_full_pipe (int ends[2])
{
    char bytes[4096] = {0};
    ck_assert_int_eq (pipe2 (ends, O_NONBLOCK | O_CLOEXEC), 0);
    while (write (ends[1], bytes, sizeof bytes) > 0) {
    }
    ck_assert_int_eq (errno, EAGAIN);
    ck_assert_int_eq (fcntl (ends[1], F_SETFL, 0), 0);
}

START_TEST (last_words_do_not_wait_for_ever)
{
    int ends[2];
    s_full_pipe (ends);
    dt_log_last_words (ends[1], "unheard\n");
    char bytes[65536];
    while (read (ends[0], bytes, sizeof bytes) > 0) {
    }
    dt_log_last_words (ends[1], "heard\n");
    ck_assert_int_eq (read (ends[0], bytes, sizeof bytes), 6);
    close (ends[0]);
    close (ends[1]);
}
END_TEST

// Whoever takes lines is slow, but not for long.
static void s_write_slowly (void *argument, const dt_log_line_t *line)
{
    (void) argument;
    (void) nanosleep (&(struct timespec){.tv_nsec = 20000000}, NULL);
    dt_log_last_words (STDERR_FILENO, line->text);
}

START_TEST (what_led_to_a_failed_assertion_is_told_before_it)
{
    int ends[2];
    ck_assert_int_eq (pipe2 (ends, O_CLOEXEC), 0);
    pid_t child = fork ();
    if (child == 0) {
        dt_env_t env;
        dup2 (ends[1], STDERR_FILENO);
        dt_env_posix_init (&env, STDERR_FILENO, DT_LOG_INFO);
        dt_env_posix_log_through (&env, dt_log_queue_new (&env, s_write_slowly, NULL));
        dt_log_info (&env, "test", "one, ");
        dt_log_info (&env, "test", "two, ");
        dt_assert_fail ("three", "file", 4, "function");
    }
    close (ends[1]);
    char told[256] = "";
    for (ssize_t got = 1, bytes = 0; got > 0; bytes += got) {
        got = read (ends[0], told + bytes, sizeof told - 1 - (size_t) bytes);
    }
    int status;
    ck_assert_int_eq (waitpid (child, &status, 0), child);
    ck_assert (WIFSIGNALED (status));
    ck_assert_str_eq (told, "test: one, test: two, assertion failed: three (file:4 in function)\n");
    close (ends[0]);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("log_queue");
    tcase_add_test (tcase, lines_arrive_once_and_in_order);
    tcase_add_test (tcase, who_hangs_holds_up_nobody_and_is_told_what_is_missing);
    tcase_add_test (tcase, gap_is_told_in_its_place);
    tcase_add_test (tcase, last_words_do_not_wait_for_ever);
    tcase_add_test (tcase, what_led_to_a_failed_assertion_is_told_before_it);
    Suite *suite = suite_create ("log_queue");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
