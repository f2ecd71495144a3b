// A machine that breaks the rules on one node of three: the others notice, and it gets their state.

#include <check.h>
#include <ftw.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "dtkv/client/dt_client_command.h"
#include "dtkv/client/dt_client_group.h"
#include "raft/engine/dt_server.h"
#include "tests/created_server.h"
#include "tests/machine/tally.h"
#include "tests/run_suite.h"
#include "tests/temporary_directory.h"

enum { NODES = 3, WRONG = 3, WAIT_MS = 30000, COUNTER = 2, AMOUNT = 10 };

// libzmq is not built with the sanitizer, which does not see how it hands messages over.
const char *__tsan_default_options (void);
const char *__tsan_default_options (void)
{
    return "ignore_noninstrumented_modules=1";
}

static char s_place[64];
static char s_services[NODES][128];
static dt_server_t *s_nodes[NODES];

static int s_unlink (const char *path, const struct stat *status, int kind, struct FTW *where)
{
    (void) status;
    (void) kind;
    (void) where;
    return remove (path);
}

static void s_start_node (int i, const char *members)
{
    static tally_fault_t faults[NODES] = {[WRONG - 1] = TALLY_ASKS_CHANCE};
    char directory[128];
    char peer[128];
    char id[12];
    snprintf (directory, sizeof directory, "%s/%d", s_place, i + 1);
    snprintf (peer, sizeof peer, "ipc://@%s-peer-%d", s_place, i + 1);
    snprintf (id, sizeof id, "%d", i + 1);
    const dt_server_setting_t settings[] = {
        {"node-id", id},        {"cluster-id", "5"},         {"data-dir", directory},
        {"members", members},   {"replicate", peer},         {"service", s_services[i]},
        {"heartbeat", "100ms"}, {"election-time", "1000ms"},
    };
    const dt_server_machine_t machine = {1, "tally", tally_new, &faults[i], 0};
    const dt_server_options_t options = {.settings = settings,
                                         .settings_count = sizeof settings / sizeof *settings,
                                         .machines = &machine,
                                         .machines_count = 1};
    char error[300] = "";
    int rc = created_server_start (&s_nodes[i], &options, error, sizeof error);
    ck_assert_msg (rc == 0, "node %d: %s", i + 1, error);
}

static void s_set_up (void)
{
    temporary_directory (s_place, sizeof s_place);
    char members[1024] = "";
    size_t used = 0;
    for (int i = 0; i < NODES; i++) {
        snprintf (s_services[i], sizeof s_services[i], "ipc://@%s-service-%d", s_place, i + 1);
        used +=
            (size_t) snprintf (members + used, sizeof members - used, "%d=ipc://@%s-peer-%d,%s ",
                               i + 1, s_place, i + 1, s_services[i]);
    }
    for (int i = 0; i < NODES; i++) {
        s_start_node (i, members);
    }
    for (int i = 0; i < NODES; i++) {
        ck_assert_int_eq (dt_server_wait_ready (s_nodes[i], WAIT_MS), 0);
    }
}

static void s_tear_down (void)
{
    for (int i = 0; i < NODES; i++) {
        ck_assert_int_eq (dt_server_stop (&s_nodes[i], WAIT_MS), 0);
    }
    nftw (s_place, s_unlink, 16, FTW_DEPTH | FTW_PHYS);
}

static dt_client_t *s_open (int node)
{
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = s_services[node - 1];
    options.timeout_ms = options.connect_timeout_ms = WAIT_MS;
    dt_client_t *client;
    char error[200] = "";
    int code = dt_client_open (&client, &options, error, sizeof error);
    ck_assert_msg (code == DT_SUCCESS, "%d: %s", code, error);
    return client;
}

static void s_add (int node)
{
    const uint8_t payload[] = {COUNTER, AMOUNT};
    dt_client_t *client = s_open (node);
    dt_result_t *result = NULL;
    int code = dt_client_command (client, TALLY_ADD, dt_bytes (payload, 2), NULL, &result);
    ck_assert_msg (code == DT_SUCCESS, "%s", dt_code_text (code));
    dt_result_free (&result);
    dt_client_close (&client);
}

// What a node itself has; 0: it does not say.
static uint64_t s_value_at (int node)
{
    const uint8_t counter = COUNTER;
    dt_client_t *client = s_open (node);
    dt_result_t *result = NULL;
    const dt_call_options_t options = {.read_mode = DT_READ_STALE, .timeout_ms = 1000};
    int code = dt_client_query (client, TALLY_GET, dt_bytes (&counter, 1), &options, &result);
    uint64_t value = 0;
    int32_t number;
    dt_bytes_t bytes;
    if (code == DT_SUCCESS && dt_result_answer (result, &number, &bytes) && bytes.bytes == 8) {
        for (int i = 0; i < 8; i++) {
            value |= (uint64_t) ((const uint8_t *) bytes.data)[i] << 8 * i;
        }
    }
    dt_result_free (&result);
    dt_client_close (&client);
    return value;
}

static void s_lead (uint32_t node)
{
    dt_client_t *client = s_open (1);
    uint32_t leader = 0;
    for (int tries = 0; leader != node; tries++) {
        ck_assert_int_lt (tries, 100);
        (void) dt_client_group_transfer (client, node, NULL, &leader, NULL);
    }
    dt_client_close (&client);
}

static void s_expect_everywhere (uint64_t value)
{
    for (int node = 1; node <= NODES; node++) {
        uint64_t found = 0;
        for (int tries = 0; found != value; tries++) {
            ck_assert_msg (tries < 300, "node %d has %lu, not %lu", node, found, value);
            nanosleep (&(struct timespec){.tv_nsec = 100000000}, NULL);
            found = s_value_at (node);
        }
    }
}

START_TEST (follower_that_diverged_gets_the_state_of_the_others)
{
    s_lead (1);
    s_add (1);
    s_add (1);
    s_expect_everywhere (2 * AMOUNT);
    s_add (1); // it does so again
    s_expect_everywhere (3 * AMOUNT);
}
END_TEST

START_TEST (leader_that_diverged_gives_up_leading_and_gets_the_state_of_the_others)
{
    s_lead (WRONG);
    s_add (WRONG);
    s_expect_everywhere (AMOUNT);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("divergence");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    tcase_add_test (tcase, follower_that_diverged_gets_the_state_of_the_others);
    tcase_add_test (tcase, leader_that_diverged_gives_up_leading_and_gets_the_state_of_the_others);
    Suite *suite = suite_create ("divergence");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
