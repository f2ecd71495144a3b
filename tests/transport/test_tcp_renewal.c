// The rules for renewing certificates, with a clock that the test sets. A "certificate" is the two
// moments between which it is valid, and its key is the same text.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "tests/run_suite.h"
#include "transport/tcp/tcp_renewal.h"

typedef struct {
    int fd;
    char path[32];
} s_file_t;

static s_file_t s_certificate, s_key;
static tcp_renewal_t s_renewal;
static int64_t s_now_ms;
static char s_in_use[32], s_line[1024];
static int s_lines;

static int64_t s_wall_ms (const dt_env_t *env)
{
    (void) env;
    return s_now_ms;
}

static void s_log (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    (void) env;
    (void) level;
    snprintf (s_line, sizeof s_line, "%s", line);
    s_lines++;
}

static bool s_load (void *server, tcp_renewal_t *renewal)
{
    (void) server;
    if (renewal->certificates.problem) {
        return tcp_renewal_refuse (renewal, "%s", renewal->certificates.problem);
    }
    const char *text = (const char *) renewal->certificates.text.data;
    if (strcmp (text, (const char *) renewal->key.text.data) != 0) {
        return tcp_renewal_refuse_key (renewal);
    }
    char *rest = NULL;
    tcp_renewal_dates_t dates = {.begins_ms = strtol (text, &rest, 10)};
    dates.expires_ms = strtol (rest, NULL, 10);
    if (!tcp_renewal_admits (renewal, dates)) {
        return false;
    }
    snprintf (s_in_use, sizeof s_in_use, "%s", text);
    return true;
}

static void s_write (const s_file_t *file, const char *text)
{
    ck_assert_int_eq (ftruncate (file->fd, 0), 0);
    ck_assert_int_eq (pwrite (file->fd, text, strlen (text), 0), (ssize_t) strlen (text));
}

static void s_install (const char *text)
{
    s_write (&s_certificate, text);
    s_write (&s_key, text);
}

static void s_create (s_file_t *file, int fd)
{
    file->fd = fd;
    snprintf (file->path, sizeof file->path, "/proc/self/fd/%d", fd);
}

static bool s_start (bool takes_pipes)
{
    static const dt_env_t env = {.wall_ms = s_wall_ms, .log = s_log};
    const tcp_renewal_options_t options = {
        .env = &env, .part = "tls", .takes_pipes = takes_pipes, .load = s_load};
    return tcp_renewal_start (&s_renewal, &options, s_certificate.path, s_key.path);
}

// Check twice. The log must get one line with the message, or none if it is NULL.
static void s_expect (const char *in_use, const char *message)
{
    tcp_renewal_check (&s_renewal);
    tcp_renewal_check (&s_renewal);
    ck_assert_str_eq (s_in_use, in_use);
    ck_assert_int_eq (s_lines, message ? 1 : 0);
    ck_assert_msg (!message || strstr (s_line, message), "%s", s_line);
    s_lines = 0;
}

static void s_setup (void)
{
    s_create (&s_certificate, memfd_create ("certificate", 0));
    s_create (&s_key, memfd_create ("key", 0));
    s_install ("10 90");
    s_now_ms = 50;
}

static void s_teardown (void)
{
    tcp_renewal_deinit (&s_renewal);
    close (s_certificate.fd);
    close (s_key.fd);
}

START_TEST (a_pair_is_used_only_when_both_files_are_written)
{
    ck_assert (s_start (false));
    s_expect ("10 90", NULL);
    s_write (&s_certificate, "");
    s_expect ("10 90", "the file is empty; the current certificate stays in use");
    s_write (&s_certificate, "20 99");
    s_expect ("10 90", "is not the key of the first certificate");
    s_write (&s_key, "20 99");
    s_expect ("20 99", "using the new certificate");
}
END_TEST

START_TEST (an_early_pair_is_used_as_soon_as_it_is_valid)
{
    ck_assert (s_start (false));
    s_install ("60 99");
    s_expect ("10 90", "is not valid before");
    s_now_ms = 95;
    s_expect ("60 99", "using the new certificate");
}
END_TEST

START_TEST (each_expiry_of_the_pair_in_use_is_logged_once)
{
    s_now_ms = 91;
    ck_assert (s_start (false));
    s_expect ("10 90", "it is in use");
    s_install ("20 99");
    s_expect ("20 99", "using the new certificate");
    s_now_ms = 100;
    s_expect ("20 99", "it is in use");
}
END_TEST

START_TEST (a_pipe_is_read_once_if_the_server_takes_pipes)
{
    int ends[2];
    ck_assert_int_eq (pipe (ends), 0);
    ck_assert_int_eq (write (ends[1], "10 90", 5), 5);
    close (ends[1]);
    close (s_certificate.fd);
    s_create (&s_certificate, ends[0]);
    ck_assert (!s_start (false));
    ck_assert_str_eq (s_renewal.why, "it is not a regular file");
    tcp_renewal_deinit (&s_renewal);
    ck_assert (s_start (true));
    s_expect ("10 90", NULL);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("tcp_renewal");
    TCase *tcase = tcase_create ("renewal");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_pair_is_used_only_when_both_files_are_written);
    tcase_add_test (tcase, an_early_pair_is_used_as_soon_as_it_is_valid);
    tcase_add_test (tcase, each_expiry_of_the_pair_in_use_is_logged_once);
    tcase_add_test (tcase, a_pipe_is_read_once_if_the_server_takes_pipes);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
