// A client with patience keeps waiting for a connection, between whichever readings its clock ticks.

#include <check.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dtkv/client/connection/client_loop.h"
#include "dtkv/client/open/client_open.h"
#include "tests/run_suite.h"

enum { CONNECT_MS = 30, SILENCE_MS = 150, LATE_READINGS_MAX = 8 };

static int64_t s_deadline_ms;
static int s_late_readings;

// NOLINTBEGIN(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp)
__typeof__ (client_now_ms) __real_client_now_ms, __wrap_client_now_ms;

// The client's clock is coarse, so it can still show the time before a deadline that a sleep has reached.
int64_t __wrap_client_now_ms (void)
{
    const int64_t now_ms = __real_client_now_ms ();
    s_deadline_ms = s_deadline_ms ? s_deadline_ms : now_ms + CONNECT_MS;
    return now_ms >= s_deadline_ms && s_late_readings-- > 0 ? s_deadline_ms - 1 : now_ms;
}
// NOLINTEND(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp)

START_TEST (an_opening_outlasts_its_brief_timeout)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl (INADDR_LOOPBACK)}};
    socklen_t bytes = sizeof address;
    const int silent = socket (AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq (bind (silent, (struct sockaddr *) &address, bytes), 0);
    ck_assert_int_eq (listen (silent, 1), 0);
    ck_assert_int_eq (getsockname (silent, (struct sockaddr *) &address, &bytes), 0);
    char endpoint[32];
    (void) snprintf (endpoint, sizeof endpoint, "127.0.0.1:%d", ntohs (address.sin_port));

    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = endpoint;
    options.connect_timeout_ms = CONNECT_MS;
    options.attempt_timeout_ms = SILENCE_MS;
    const client_open_key_t key = {.is_plain = true, .polled = true, .patience_ms = 2 * SILENCE_MS};
    dt_client_t *client;
    s_deadline_ms = 0;
    s_late_readings = _i;
    const int64_t began_ms = __real_client_now_ms ();
    ck_assert_int_eq (client_open_following (&client, &options, &key, NULL, 0), DT_TIMEOUT);
    ck_assert_int_ge (__real_client_now_ms () - began_ms, SILENCE_MS);
    (void) close (silent);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("client_patience");
    tcase_add_loop_test (tcase, an_opening_outlasts_its_brief_timeout, 0, LATE_READINGS_MAX);
    Suite *suite = suite_create ("client_patience");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
