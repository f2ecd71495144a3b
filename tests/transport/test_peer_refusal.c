// When a node logs that a peer refuses its node key.

#include <check.h>
#include <string.h>

#include "tests/run_suite.h"
#include "transport/peer/peer_refusal.h"

#define MS(n) (INT64_C (1000000) * (n))

static int s_errors;
static dt_env_t s_env;
static peer_port_t s_port;
static peer_links_t s_links;
static peer_link_t *s_peer;

static void s_log (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    (void) env;
    s_errors += level == DT_LOG_ERROR && strstr (line, "node.key") != NULL;
}

static void s_setup (void)
{
    s_errors = 0;
    s_env = (dt_env_t){.log = s_log, .log_level = DT_LOG_ERROR};
    s_links = (peer_links_t){.env = &s_env,
                             .port = &s_port,
                             .node_id = 1,
                             .bytes_max = 1 << 20,
                             .dead_after_ns = MS (1000)};
    s_peer = peer_link_new (&s_links, 2);
}

static void s_teardown (void)
{
    peer_link_destroy (&s_peer);
}

// The peer refuses this node's key at regular intervals between two times, both included.
static void s_refuse (int64_t first_ms, int64_t last_ms, int64_t every_ms)
{
    dt_buffer_t frame = {0};
    peer_refusal_write (&frame, PEER_REFUSAL_KEY, "", 0);
    for (int64_t now_ms = first_ms; now_ms <= last_ms; now_ms += every_ms) {
        peer_refused_us (s_peer, frame.data, frame.bytes, MS (now_ms));
    }
    dt_buffer_deinit (&frame);
}

START_TEST (brief_refusals_at_two_restarts_are_not_logged)
{
    s_refuse (1000, 1200, 100);
    s_refuse (6000, 6200, 100);
    ck_assert_int_eq (s_errors, 0);
}
END_TEST

START_TEST (refusals_that_continue_are_logged_once)
{
    s_refuse (1000, 3000, 100);
    ck_assert_int_eq (s_errors, 0);
    s_refuse (3100, 9000, 100);
    ck_assert_int_eq (s_errors, 1);
}
END_TEST

START_TEST (refusals_between_slow_reconnections_are_logged)
{
    s_refuse (1000, 9000, 4000);
    ck_assert_int_eq (s_errors, 1);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("peer_refusal");
    TCase *tests = tcase_create ("peer_refusal");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_test (tests, brief_refusals_at_two_restarts_are_not_logged);
    tcase_add_test (tests, refusals_that_continue_are_logged_once);
    tcase_add_test (tests, refusals_between_slow_reconnections_are_logged);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
