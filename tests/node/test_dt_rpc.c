#include <check.h>
#include <ftw.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "actors/fiber/fiber_sanitizer.h"
#include "dtkv/client/dt_client_command.h"
#include "raft/engine/dt_replica.h"
#include "raft/engine/dt_rpc.h"
#include "tests/created_server.h"
#include "tests/node/cluster_key.h"
#include "tests/node/counter_machine.h"
#include "tests/run_suite.h"
#include "tests/temporary_directory.h"

enum { WAIT_MS = 2000 * TEST_HANG_SECONDS }; // So a wait that runs out fails the test.
enum { NODES = 2 };
enum { TWICE, AWAIT, BLOCK, RELAY, LARGE, UNKNOWN }; // Handlers.

#define OK(call) ck_assert_int_eq (call, 0)
#define UNTIL(condition)                                                                           \
    while (!(condition)) {                                                                         \
        usleep (1000);                                                                             \
    }

// libzmq is not built with the sanitizer, which does not see how it hands messages over.
const char *__tsan_default_options (void);
const char *__tsan_default_options (void)
{
    return "ignore_noninstrumented_modules=1";
}

static char s_place[64];
static dt_server_t *s_nodes[NODES + 1]; // By id.
static dt_replica_t *s_replicas[NODES + 1];
static char s_key[80]; // Empty without encryption.
static dt_client_t *s_client;
static dt_future_t *s_release;
static atomic_bool s_blocks;
static atomic_int s_begun, s_cancelled, s_codes[256];

// Returns the id of its node.
static int s_twice (void *node, const void *payload, size_t bytes, dt_buffer_t *reply)
{
    ck_assert_int_eq (dt_server_stop (node, 0), DT_SERVER_USAGE);
    dt_buffer_write (reply, payload, bytes);
    OK (dt_fiber_sleep (1));
    dt_buffer_write (reply, payload, bytes);
    return (int) ((dt_server_t **) node - s_nodes);
}

static int s_hold (void *future, const void *payload, size_t bytes, dt_buffer_t *reply)
{
    dt_buffer_write (reply, payload, bytes);
    s_begun++;
    if (future) {
        s_cancelled += dt_future_wait (future, DT_FIBER_FOREVER, NULL) == DT_FIBER_CANCELLED;
    } else {
        UNTIL (!s_blocks);
    }
    return 0;
}

static void s_before_apply (dt_machine_t *machine, const dt_entry_t *entry)
{
    (void) machine;
    (void) entry;
    ck_assert_int_eq (dt_fiber_sleep (1), DT_FIBER_USAGE);
    ck_assert_int_eq (dt_fiber_group_run (free, NULL), DT_FIBER_USAGE);
    ck_assert_int_eq (dt_rpc_call (s_replicas[1], &(dt_rpc_request_t){.node_id = 1}, NULL),
                      DT_SERVER_USAGE);
}

static void s_start (int id)
{
    static counter_machine_t counters[NODES + 1];
    static dt_server_machine_t machines[NODES + 1];
    char number[16], directory[100], service[120], peer[120], members[400];
    snprintf (number, sizeof number, "%d", id);
    snprintf (directory, sizeof directory, "%s/%d", s_place, id);
    snprintf (service, sizeof service, "ipc://@%s", directory);
    snprintf (peer, sizeof peer, "ipc://@%s/peer%d", s_place, id);
    snprintf (members, sizeof members,
              "1=ipc://@%s/peer1,ipc://@%s/1 2=ipc://@%s/peer2,ipc://@%s/2", s_place, s_place,
              s_place, s_place);
    const dt_server_setting_t settings[] = {
        {"data-dir", directory},  {"service", service},       {"node-id", number},
        {"cluster-id", "7"},      {"replicate", peer},        {"members", members},
        {"memory-max", "128MiB"}, {"election-time", "500ms"}, {"heartbeat", "50ms"},
        {"cluster-key", s_key},
    };
    counters[id] = (counter_machine_t){.before_apply = s_before_apply};
    machines[id] = (dt_server_machine_t){1, "counter", counter_machine_create, &counters[id], 0};
    const dt_server_options_t options = {settings, 10, NULL, NULL, &machines[id], 1};
    char error[512] = "";
    ck_assert_msg (created_server_start (&s_nodes[id], &options, error, sizeof error) == 0, "%s",
                   error);
    OK (dt_rpc_register (s_nodes[id], TWICE, s_twice, &s_nodes[id]));
    OK (dt_rpc_register (s_nodes[id], AWAIT, s_hold, s_release));
    OK (dt_rpc_register (s_nodes[id], BLOCK, s_hold, NULL));
    dt_replica_close (&s_replicas[id]);
    OK (dt_replica_open (&s_replicas[id], s_nodes[id], 1));
}

// Clients with the same endpoints share their connections.
static dt_client_t *s_open (const char *endpoints)
{
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = endpoints;
    options.timeout_ms = options.connect_timeout_ms = WAIT_MS;
    options.attempt_timeout_ms = 50; // So that a repetition would show.
    options.session = false;
    dt_client_t *client;
    OK (dt_client_open (&client, &options, NULL, 0));
    return client;
}

static void s_set_up_place (void)
{
    temporary_directory (s_place, sizeof s_place);
    s_release = dt_future_new ();
    s_blocks = true;
}

static void s_set_up (void)
{
    s_set_up_place ();
    s_start (1);
    s_start (2);
    char both[200];
    snprintf (both, sizeof both, "ipc://@%s/1,ipc://@%s/2", s_place, s_place);
    s_client = s_open (both);
}

static int s_unlink (const char *path, const struct stat *status, int kind, struct FTW *where)
{
    (void) status;
    (void) kind;
    (void) where;
    return remove (path);
}

static void s_tear_down (void)
{
    dt_client_close (&s_client);
    for (int id = 1; id <= NODES; id++) {
        OK (dt_server_stop (&s_nodes[id], WAIT_MS));
    }
    dt_replica_close (&s_replicas[1]);
    dt_replica_close (&s_replicas[2]);
    dt_future_free (&s_release);
    nftw (s_place, s_unlink, 16, FTW_DEPTH | FTW_PHYS);
}

static int s_try (uint32_t node, uint32_t number, uint32_t timeout_ms)
{
    const dt_call_options_t options = {.timeout_ms = timeout_ms};
    return dt_client_rpc (s_client, node, number, dt_text (""), &options, NULL);
}

static void s_count_code (void *user, const dt_result_t *result)
{
    (void) user;
    s_codes[result->code]++;
}

static void s_send (dt_client_t *client, uint32_t number)
{
    OK (dt_client_rpc_async (client, 1, number, dt_text (""), NULL, s_count_code, NULL));
}

static int32_t s_ask (uint32_t node, dt_bytes_t payload, dt_bytes_t expected)
{
    dt_result_t *result;
    OK (dt_client_rpc (s_client, node, TWICE, payload, NULL, &result));
    int32_t number;
    dt_bytes_t answer;
    ck_assert (dt_result_answer (result, &number, &answer));
    ck_assert (answer.bytes == expected.bytes &&
               !memcmp (answer.data, expected.data, answer.bytes));
    dt_result_free (&result);
    return number;
}

static void s_lose_quorum (void)
{
    OK (s_try (1, TWICE, 0)); // A new node must first learn that there are no access rules.
    OK (dt_server_stop (&s_nodes[2], WAIT_MS));
    UNTIL (!dt_server_is_ready (s_nodes[1]));
}

START_TEST (an_rpc_runs_only_at_the_chosen_node_and_needs_no_leader)
{
    s_lose_quorum ();
    ck_assert_int_eq (s_ask (0, dt_text ("ab"), dt_text ("abab")), 1);
    ck_assert_int_eq (s_try (2, TWICE, 100), DT_TIMEOUT);
    ck_assert_int_eq (s_try (9, TWICE, 100), DT_TIMEOUT);
    s_start (2);
    ck_assert_int_eq (s_ask (2, dt_text (""), dt_text ("")), 2);
    ck_assert_int_eq (s_ask (1, dt_text (""), dt_text ("")), 1);
}
END_TEST

START_TEST (a_wrong_rpc_is_refused)
{
    ck_assert_int_eq (dt_rpc_register (NULL, UNKNOWN, s_twice, NULL), DT_SERVER_USAGE);
    ck_assert_int_eq (dt_rpc_register (s_nodes[1], UNKNOWN, NULL, NULL), DT_SERVER_USAGE);
    ck_assert_int_eq (dt_rpc_register (s_nodes[1], 65536, s_twice, NULL), DT_SERVER_USAGE);
    ck_assert_int_eq (dt_rpc_register (s_nodes[1], TWICE, s_hold, NULL), DT_SERVER_IN_USE);
    ck_assert_int_eq (s_try (1, UNKNOWN, 0), DT_UNKNOWN_OPERATION);
    ck_assert_int_eq (s_try (1, 65536, 0), DT_INVALID);

    static char zeros[DT_RPC_BYTES_MAX + 1];
    const dt_bytes_t most = dt_bytes (zeros, sizeof zeros - 1);
    ck_assert_int_eq (s_ask (1, dt_bytes (zeros, most.bytes / 2), most), 1);
    ck_assert_int_eq (s_ask (1, most, dt_text ("")), DT_ANSWER_TOO_BIG);
    ck_assert_int_eq (
        dt_client_rpc (s_client, 1, TWICE, dt_bytes (zeros, sizeof zeros), NULL, NULL), DT_TOO_BIG);
}
END_TEST

START_TEST (an_rpc_is_cancelled_and_never_repeated)
{
    OK (s_try (1, TWICE, 0));
    while (s_begun == 0) { // On a busy machine, the time may run out before the handler begins.
        const int code = s_try (1, AWAIT, 300);
        ck_assert (code == DT_OUTCOME_UNKNOWN || (code == DT_TIMEOUT && s_begun == 0));
    }
    UNTIL (s_cancelled == 1);

    dt_client_t *leaver = s_open (dt_server_endpoint (s_nodes[1]));
    s_send (leaver, AWAIT);
    UNTIL (s_begun == 2);
    dt_client_close (&leaver);
    UNTIL (s_cancelled == 2);

    s_codes[DT_OUTCOME_UNKNOWN] = 0;
    s_send (s_client, AWAIT);
    UNTIL (s_begun == 3);
    OK (dt_server_stop (&s_nodes[1], WAIT_MS));
    UNTIL (s_codes[DT_OUTCOME_UNKNOWN] == 1);
    ck_assert_int_eq (s_cancelled, 3);
}
END_TEST

START_TEST (a_blocked_handler_holds_up_only_handlers_and_the_stop)
{
    s_lose_quorum ();
    s_send (s_client, BLOCK);
    UNTIL (s_begun == 1);
    s_send (s_client, BLOCK);
    s_start (2);
    dt_replica_t *replica;
    OK (dt_replica_open (&replica, s_nodes[1], 1));
    OK (dt_replica_call (replica, &(dt_replica_request_t){.operation = 1, .timeout_ms = WAIT_MS},
                         NULL));
    dt_replica_close (&replica);
    OK (dt_client_status (s_client, NULL, NULL));

    ck_assert_int_eq (dt_server_stop (&s_nodes[1], 1), DT_SERVER_TIMEOUT);
    ck_assert_int_eq (dt_rpc_register (s_nodes[1], UNKNOWN, s_twice, NULL), DT_SERVER_STOPPING);
    ck_assert_int_eq (s_try (1, TWICE, 0), DT_STOPPING);
    s_blocks = false;
    UNTIL (s_codes[DT_SUCCESS] == 1 && s_codes[DT_STOPPING] == 1);
    ck_assert_int_eq (s_begun, 1);
}
END_TEST

START_TEST (a_client_gets_its_share_of_rpc_calls)
{
    enum { CALLS = 300, SHARE = 16384 * 3 / 4 / 65 };
    OK (s_try (1, TWICE, 0)); // It must give back all that it has counted.
    for (int i = 0; i < CALLS; i++) {
        s_send (s_client, AWAIT);
    }
    UNTIL (s_begun + s_codes[DT_BUSY] == CALLS);
    ck_assert_int_eq (s_begun, SHARE);
    dt_client_t *other = s_open (dt_server_endpoint (s_nodes[1]));
    OK (dt_client_rpc (other, 1, TWICE, dt_text (""), NULL, NULL));
    dt_client_close (&other);
    OK (dt_future_complete (s_release, 0, NULL, 0));
    UNTIL (s_codes[DT_SUCCESS] == SHARE);
    OK (s_try (1, AWAIT, 0));
}
END_TEST

// From node 1.
static int s_call (uint32_t node, uint32_t number, uint32_t timeout_ms)
{
    return dt_rpc_call (s_replicas[1], &(dt_rpc_request_t){node, number, NULL, 0, timeout_ms},
                        NULL);
}

static int s_relay (void *replica, const void *payload, size_t bytes, dt_buffer_t *reply)
{
    dt_replica_reply_t got;
    OK (dt_rpc_call (replica, &(dt_rpc_request_t){1, TWICE, payload, bytes, WAIT_MS}, &got));
    dt_buffer_write (reply, got.data, got.bytes);
    free (got.data);
    return -got.result;
}

static void s_expect (dt_rpc_request_t request, int result, size_t bytes)
{
    dt_replica_reply_t reply;
    ck_assert_msg (dt_rpc_call (s_replicas[1], &request, &reply) == 0, "%s", reply.data);
    ck_assert_int_eq (reply.result, result);
    ck_assert_uint_eq (reply.bytes, bytes);
    OK (memcmp (reply.data, request.payload, bytes / 2));
    free (reply.data);
}

static void s_call_both (void *unused)
{
    (void) unused;
    static char large[DT_RPC_BYTES_MAX + 1];
    const size_t most = sizeof large - 1;
    for (int id = 1; id <= NODES; id++) {
        s_expect ((dt_rpc_request_t){id, RELAY, "ab", 2, DT_FIBER_FOREVER}, -1, 4);
        s_expect ((dt_rpc_request_t){id, TWICE, large, most / 2, WAIT_MS}, id, most);
        s_expect ((dt_rpc_request_t){id, TWICE, large, most, WAIT_MS}, DT_MACHINE_TOO_BIG, 0);
        ck_assert_int_eq (s_call (id, UNKNOWN, WAIT_MS), DT_RPC_NO_HANDLER);
    }
    const dt_rpc_request_t too_big = {2, TWICE, large, sizeof large, 0};
    ck_assert_int_eq (dt_rpc_call (s_replicas[1], &too_big, NULL), DT_REPLICA_TOO_BIG);
    ck_assert_int_eq (dt_rpc_call (NULL, &too_big, NULL), DT_SERVER_USAGE);
    ck_assert_int_eq (s_call (2, 65536, 0), DT_SERVER_USAGE);
    ck_assert_int_eq (s_call (9, TWICE, WAIT_MS), DT_SERVER_NOT_FOUND);
    ck_assert_int_eq (s_call (0, TWICE, WAIT_MS), DT_SERVER_NOT_FOUND);
}

static void s_call_from_small_stack (void *unused)
{
    OK (dt_fiber_spawn (NULL, s_call_both, unused, 16384));
}

START_TEST (a_node_calls_handlers_from_threads_and_fibers)
{
    if (_i == 1) {
        snprintf (s_key, sizeof s_key, "%s/key", s_place);
        (void) cluster_key_write (s_key);
    }
    for (int id = 1; id <= NODES; id++) {
        s_start (id);
        OK (dt_rpc_register (s_nodes[id], RELAY, s_relay, s_replicas[id]));
    }
    s_call_both (NULL);
    OK (dt_fiber_group_run (s_call_from_small_stack, NULL));
}
END_TEST

static void s_await_second (void *unused)
{
    (void) unused;
    s_codes[-s_call (2, AWAIT, WAIT_MS)]++;
}

static void s_sleep_until (const atomic_int *count, int wanted)
{
    while (*count != wanted) {
        OK (dt_fiber_sleep (1));
    }
}

static void s_crowd_second (void *unused)
{
    for (int i = 0; i < 130; i++) {
        OK (dt_fiber_spawn (NULL, s_await_second, unused, 16384));
    }
    s_sleep_until (&s_codes[-DT_REPLICA_BUSY], 2);
    OK (s_call (1, TWICE, WAIT_MS));
    OK (dt_fiber_group_cancel ());
}

START_TEST (a_dead_node_takes_only_its_own_calls)
{
    s_start (1);
    ck_assert_int_eq (dt_fiber_group_run (s_crowd_second, NULL), DT_FIBER_CANCELLED);
    ck_assert_int_eq (s_codes[-DT_FIBER_CANCELLED], 128);
    UNTIL (s_call (2, AWAIT, 50) == DT_SERVER_TIMEOUT);
    s_start (2);
    OK (s_call (2, TWICE, WAIT_MS));
    ck_assert_int_eq (s_begun, 0);
}
END_TEST

static void s_interrupt_calls (void *unused)
{
    for (int is_sent = 0; is_sent < 2; is_sent++) {
        dt_fiber_t *fiber;
        OK (dt_fiber_spawn (&fiber, s_await_second, unused, 0));
        s_sleep_until (&s_begun, is_sent);
        OK (dt_fiber_interrupt (fiber));
    }
}

static void *s_await_in_thread (void *unused)
{
    s_await_second (unused);
    return NULL;
}

START_TEST (a_call_between_nodes_ends_clearly_and_is_never_repeated)
{
    s_start (1);
    s_start (2);
    OK (dt_fiber_group_run (s_interrupt_calls, NULL));
    ck_assert_int_eq (s_codes[-DT_FIBER_INTERRUPTED], 2);
    for (int stopped = 2; stopped > 0; stopped--) {
        const int begun = s_begun;
        pthread_t thread;
        OK (pthread_create (&thread, NULL, s_await_in_thread, NULL));
        UNTIL (s_begun > begun);
        OK (dt_server_stop (&s_nodes[stopped], WAIT_MS));
        OK (pthread_join (thread, NULL));
        if (stopped == 1) {
            ck_assert_int_eq (s_call (2, TWICE, 0), DT_SERVER_STOPPING);
        }
        s_start (stopped);
        UNTIL (s_call (2, TWICE, WAIT_MS) == 0);
    }
    ck_assert_int_eq (s_codes[-DT_REPLICA_OUTCOME_UNKNOWN], 2);
    ck_assert_int_eq (s_begun, 3);
    while (s_begun == 3) { // On a busy machine, the time may run out before the handler begins.
        const int rc = s_call (2, AWAIT, 100);
        ck_assert (rc == DT_REPLICA_OUTCOME_UNKNOWN || rc == DT_SERVER_TIMEOUT);
    }
    UNTIL (s_cancelled == s_begun - 1);
}
END_TEST

enum { LARGE_CALLS = 64 };
static char s_zeros[DT_RPC_BYTES_MAX];

static int s_answer_together (void *future, const void *payload, size_t bytes, dt_buffer_t *reply)
{
    dt_buffer_write (reply, s_zeros, sizeof s_zeros);
    return s_hold (future, payload, bytes, reply);
}

static void s_fetch (void *unused)
{
    (void) unused;
    s_expect ((dt_rpc_request_t){2, LARGE, s_zeros, 0, WAIT_MS}, 0, sizeof s_zeros);
}

static void s_fetch_all (void *unused)
{
    for (int i = 0; i < LARGE_CALLS; i++) {
        OK (dt_fiber_start (s_fetch, unused));
    }
    s_sleep_until (&s_begun, LARGE_CALLS);
    OK (dt_future_complete (s_release, 0, NULL, 0));
}

START_TEST (answers_beyond_the_queue_of_a_link_are_not_dropped)
{
    s_start (1);
    s_start (2);
    OK (dt_rpc_register (s_nodes[2], LARGE, s_answer_together, s_release));
    OK (dt_fiber_group_run (s_fetch_all, NULL));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dt_rpc");
    TCase *tcase = tcase_create ("handlers");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    tcase_add_test (tcase, an_rpc_runs_only_at_the_chosen_node_and_needs_no_leader);
    tcase_add_test (tcase, a_wrong_rpc_is_refused);
    tcase_add_test (tcase, an_rpc_is_cancelled_and_never_repeated);
    tcase_add_test (tcase, a_blocked_handler_holds_up_only_handlers_and_the_stop);
    tcase_add_test (tcase, a_client_gets_its_share_of_rpc_calls);
    suite_add_tcase (suite, tcase);
    tcase = tcase_create ("between nodes");
    tcase_add_checked_fixture (tcase, s_set_up_place, s_tear_down);
    tcase_add_loop_test (tcase, a_node_calls_handlers_from_threads_and_fibers, 0, 2);
    if (!FIBER_TSAN && !FIBER_ASAN) { // Sanitizers would need gigabytes.
        tcase_add_test (tcase, answers_beyond_the_queue_of_a_link_are_not_dropped);
    }
    tcase_add_test (tcase, a_dead_node_takes_only_its_own_calls);
    tcase_add_test (tcase, a_call_between_nodes_ends_clearly_and_is_never_repeated);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
