// What only the port on libzmq has: its ledger of unread replies, its threads and its context.

#include <check.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>
#include <zmq.h>

#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "tests/transport/port_fixture.h"
#include "transport/port_zmq_ledger.h"
#include "transport/transport_context.h"

START_TEST (ledger_settles_accounts_when_bodies_come_back)
{
    port_zmq_ledger_t *ledger = port_zmq_ledger_new (100, 250, 1);
    transport_route_t a = {.bytes = 1, .data = {'a'}}, b = {.bytes = 1, .data = {'b'}};
    port_zmq_account_t *account = port_zmq_ledger_admit (ledger, &a, 200);
    ck_assert_ptr_nonnull (account); // over its limit, but nothing waits
    void *first = port_zmq_ledger_enter (account, 200);
    ck_assert_ptr_null (port_zmq_ledger_admit (ledger, &a, 1));
    ck_assert_ptr_null (port_zmq_ledger_admit (ledger, &b, 60)); // over the total
    account = port_zmq_ledger_admit (ledger, &b, 50);
    void *second = port_zmq_ledger_enter (account, 50);
    ck_assert_ptr_nonnull (port_zmq_ledger_admit (ledger, &b, 0));
    port_zmq_ledger_return (malloc (1), first);
    ck_assert_uint_eq (port_zmq_ledger_bytes (ledger), 50);
    ck_assert_ptr_nonnull (port_zmq_ledger_admit (ledger, &a, 100));
    ck_assert_ptr_null (port_zmq_ledger_admit (ledger, &b, 51));
    port_zmq_ledger_destroy (&ledger);
    port_zmq_ledger_return (malloc (1), second); // after the ledger
}
END_TEST

START_TEST (ledger_keeps_a_reserve_for_clients_that_read)
{
    port_zmq_ledger_t *ledger = port_zmq_ledger_new (200, 400, 1);
    port_zmq_ledger_keep_reserve (ledger);
    transport_route_t routes[3];
    void *hints[2];
    for (uint8_t i = 0; i < 3; i++) {
        routes[i] = (transport_route_t){.bytes = 1, .data = {i}};
    }
    for (int i = 0; i < 2; i++) {
        hints[i] = port_zmq_ledger_enter (port_zmq_ledger_admit (ledger, &routes[i], 150), 150);
    }
    ck_assert_ptr_null (port_zmq_ledger_admit (ledger, &routes[0], 1));
    ck_assert_ptr_nonnull (port_zmq_ledger_admit (ledger, &routes[2], 100));
    port_zmq_ledger_return (NULL, hints[0]);
    port_zmq_ledger_return (NULL, hints[1]);
    port_zmq_ledger_destroy (&ledger);
}
END_TEST

START_TEST (ledger_keeps_busy_accounts_over_thousands_of_others)
{
    port_zmq_ledger_t *ledger = port_zmq_ledger_new (100, 1 << 20, 1);
    transport_route_t busy = {.bytes = 4, .data = "busy"};
    void *hint = port_zmq_ledger_enter (port_zmq_ledger_admit (ledger, &busy, 100), 100);
    void *hints[500];
    for (uint32_t i = 0; i < 10000; i++) {
        transport_route_t route = {.bytes = 5};
        memcpy (route.data, &i, sizeof i);
        port_zmq_account_t *account = port_zmq_ledger_admit (ledger, &route, 10);
        ck_assert_ptr_nonnull (account);
        if (i < 500) {
            hints[i] = port_zmq_ledger_enter (account, 10);
        }
        ck_assert_ptr_null (port_zmq_ledger_admit (ledger, &busy, 1));
    }
    for (int i = 0; i < 500; i++) {
        port_zmq_ledger_return (NULL, hints[i]);
    }
    port_zmq_ledger_return (NULL, hint);
    ck_assert_uint_eq (port_zmq_ledger_bytes (ledger), 0);
    port_zmq_ledger_destroy (&ledger);
}
END_TEST

static client_principal_t s_principal (const void *names, uint64_t who)
{
    return (client_principal_t){.name = {(const uint8_t *) names + who, 1}};
}

// Queue tiny replies on a connection until one is refused, and return their number.
static size_t s_queue (port_zmq_ledger_t *ledger, client_accounts_t *accounts, uint64_t who,
                       uint8_t connection, dt_buffer_t *hints)
{
    const transport_route_t route = {.bytes = 1, .data = {connection}};
    size_t count = 0;
    for (port_zmq_account_t *account;
         (account = port_zmq_ledger_admit_reply (ledger, &route, 4, accounts, who)); count++) {
        void *hint = port_zmq_ledger_enter (account, 4);
        dt_buffer_append (hints, &hint, sizeof hint);
    }
    return count;
}

static void s_return (dt_buffer_t *hints)
{
    for (size_t i = 0; i < hints->bytes / sizeof (void *); i++) {
        port_zmq_ledger_return (NULL, ((void **) hints->data)[i]);
    }
    dt_buffer_deinit (hints);
}

START_TEST (tiny_replies_count_for_their_principal_with_their_place_in_the_queue)
{
    enum { POOL = 1 << 20, COST = 260, ASSURED = 16, GREEDY = 10, MODEST = 11 };
    const uint64_t sizes[PROTOCOL_POOLS_OF_PORTS] = {[PROTOCOL_POOL_REPLY_BYTES] = POOL};
    client_accounts_t *accounts = client_accounts_new (sizes);
    client_accounts_set (accounts, s_principal, "abcdefghijkl");
    port_zmq_ledger_t *ledger = port_zmq_ledger_new (POOL, POOL, 1);
    dt_buffer_t hints = {0};
    ck_assert_uint_eq (s_queue (ledger, accounts, GREEDY, 0, &hints),
                       ASSURED + POOL / 8 * 7 / COST);
    for (uint8_t connection = 1; connection < 200; connection++) {
        ck_assert_uint_eq (s_queue (ledger, accounts, GREEDY, connection, &hints), ASSURED);
    }
    ck_assert_uint_ge (s_queue (ledger, accounts, MODEST, 200, &hints), POOL / 32 * 3 / COST);
    ck_assert_uint_le (client_accounts_total (accounts, PROTOCOL_POOL_REPLY_BYTES), POOL);
    s_return (&hints);
    ck_assert_uint_eq (client_accounts_total (accounts, PROTOCOL_POOL_REPLY_BYTES), 0);
    ck_assert_uint_eq (port_zmq_ledger_bytes (ledger), 0);
    port_zmq_ledger_destroy (&ledger);
    client_accounts_destroy (&accounts);
}
END_TEST

START_TEST (refusals_get_through_when_long_replies_have_filled_the_total)
{
    port_zmq_ledger_t *ledger = port_zmq_ledger_new (1 << 20, 1 << 20, 1);
    const transport_route_t route = {.bytes = 1};
    void *hint = port_zmq_ledger_enter (
        port_zmq_ledger_admit_reply (ledger, &route, 1 << 20, NULL, 0), 1 << 20);
    dt_buffer_t hints = {0};
    dt_buffer_append (&hints, &hint, sizeof hint);
    ck_assert_uint_eq (s_queue (ledger, NULL, 0, 0, &hints), 16 + (1 << 16) / 260);
    s_return (&hints);
    port_zmq_ledger_destroy (&ledger);
}
END_TEST

START_TEST (a_port_is_served_by_the_threads_it_was_given)
{
    void *context = transport_zmq_context_new (&port_fixture_env, 1, 4);
    const port_zmq_listener_t listener = {.endpoint = "tcp://127.0.0.1:*"};
    port_zmq_options_t options = {.listeners = &listener, .listeners_count = 1, .io_threads = 2};
    transport_port_t *port = NULL;
    ck_assert_int_eq (port_zmq_new (&port, context, &port_fixture_env, &options),
                      DT_ERR_IO); // no second one
    options.io_threads = 1;
    ck_assert_int_eq (port_zmq_new (&port, context, &port_fixture_env, &options), 0);
    port->close (&port);
    zmq_ctx_term (context);
}
END_TEST

START_TEST (context_says_when_files_are_too_few)
{
    struct rlimit limit = {.rlim_cur = 300, .rlim_max = 300};
    ck_assert_int_eq (setrlimit (RLIMIT_NOFILE, &limit), 0); // of this test's process only
    void *context = transport_zmq_context_new (&port_fixture_env, 1, 1000);
    ck_assert_ptr_nonnull (context);
    ck_assert_ptr_nonnull (strstr (port_fixture_log, "may open only 300 files"));
    ck_assert_ptr_nonnull (strstr (port_fixture_log, "3792"));
    zmq_ctx_term (context);
}
END_TEST

START_TEST (environment_loses_zsys_and_nothing_else)
{
    setenv ("ZSYS_SNDHWM", "1", 1);
    setenv ("ZSYS_LINGER", "1", 1);
    setenv ("ZSYSTEM", "1", 1);
    transport_environment_clear ();
    ck_assert_ptr_null (getenv ("ZSYS_SNDHWM"));
    ck_assert_ptr_null (getenv ("ZSYS_LINGER"));
    ck_assert_str_eq (getenv ("ZSYSTEM"), "1");
}
END_TEST

// In KiB. The total has 1024, of which a principal's share is 768, its excess 128, and the reserve 64.
static const struct {
    size_t waiting; // In long replies to others.
    int64_t used;   // By the principal; 0: there is none.
    size_t client_max;
    bool has_reserve, is_admitted;
} s_short_replies[] = {
    {100, 0, 1024, false, true},     {900, 0, 1024, false, false},
    {900, 0, 1024, true, true},      {100, 0, 4, true, false},
    {2000, 700, 1024, false, true},  {2000, 1000, 1024, true, true},
    {1000, 780, 1024, false, true},  {1000, 790, 1024, false, false},
    {1030, 780, 1024, false, false}, {100, 890, 1024, false, true},
    {100, 900, 1024, false, false},
};
enum { SHORT_REPLIES = sizeof s_short_replies / sizeof *s_short_replies };

// Enter `bytes` as the kind of reply that has the length `like`.
static void s_enter (port_zmq_ledger_t *ledger, uint8_t connection, size_t like, size_t bytes,
                     dt_buffer_t *hints)
{
    const transport_route_t route = {.bytes = 1, .data = {connection}};
    void *hint =
        port_zmq_ledger_enter (port_zmq_ledger_admit_reply (ledger, &route, like, NULL, 0), bytes);
    dt_buffer_append (hints, &hint, sizeof hint);
}

START_TEST (a_short_reply_needs_the_share_the_excess_or_the_reserve)
{
    enum { KIB = 1024, POOL = 1024 * KIB, WHO = 10 };
    const uint64_t sizes[PROTOCOL_POOLS_OF_PORTS] = {[PROTOCOL_POOL_REPLY_BYTES] = POOL};
    client_accounts_t *accounts = client_accounts_new (sizes);
    client_accounts_set (accounts, s_principal, "abcdefghijkl");
    const int64_t used = s_short_replies[_i].used * KIB;
    client_accounts_add (accounts, client_accounts_find (accounts, WHO), PROTOCOL_POOL_REPLY_BYTES,
                         used);
    port_zmq_ledger_t *ledger = port_zmq_ledger_new (s_short_replies[_i].client_max * KIB, POOL, 1);
    dt_buffer_t hints = {0};
    s_enter (ledger, 0, 1, 4096, &hints); // So much is assured.
    if (!s_short_replies[_i].has_reserve) {
        s_enter (ledger, 0, 1, POOL / 16, &hints);
    }
    s_enter (ledger, 1, 5000, s_short_replies[_i].waiting * KIB, &hints);
    const transport_route_t route = {.bytes = 1};
    ck_assert_int_eq (
        port_zmq_ledger_admit_reply (ledger, &route, 4, used ? accounts : NULL, WHO) != NULL,
        s_short_replies[_i].is_admitted);
    s_return (&hints);
    port_zmq_ledger_destroy (&ledger);
    client_accounts_destroy (&accounts);
}
END_TEST

START_TEST (a_long_reply_exceeds_a_limit_only_if_nothing_waits_within_it)
{
    port_zmq_ledger_t *ledger = port_zmq_ledger_new (10000, 100000, 1);
    const transport_route_t route = {.bytes = 1}, other_socket = {.door = 1, .bytes = 1};
    dt_buffer_t hints = {0};
    ck_assert_ptr_nonnull (port_zmq_ledger_admit_reply (ledger, &route, 200000, NULL, 0));
    s_enter (ledger, 0, 5000, 5000, &hints);
    ck_assert_uint_eq (port_zmq_ledger_bytes (ledger), 5000);
    ck_assert_ptr_nonnull (port_zmq_ledger_admit_reply (ledger, &route, 5000, NULL, 0));
    ck_assert_ptr_null (port_zmq_ledger_admit_reply (ledger, &route, 5001, NULL, 0));
    ck_assert_ptr_nonnull (port_zmq_ledger_admit_reply (ledger, &other_socket, 95000, NULL, 0));
    ck_assert_ptr_null (port_zmq_ledger_admit_reply (ledger, &other_socket, 95001, NULL, 0));
    s_return (&hints);
    port_zmq_ledger_destroy (&ledger);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("port_libzmq");
    TCase *tests = tcase_create ("libzmq");
    tcase_add_checked_fixture (tests, port_fixture_setup, port_fixture_teardown);
    tcase_add_test (tests, ledger_settles_accounts_when_bodies_come_back);
    tcase_add_test (tests, ledger_keeps_a_reserve_for_clients_that_read);
    tcase_add_test (tests, ledger_keeps_busy_accounts_over_thousands_of_others);
    tcase_add_test (tests, tiny_replies_count_for_their_principal_with_their_place_in_the_queue);
    tcase_add_test (tests, refusals_get_through_when_long_replies_have_filled_the_total);
    tcase_add_test (tests, a_port_is_served_by_the_threads_it_was_given);
    tcase_add_test (tests, context_says_when_files_are_too_few);
    tcase_add_test (tests, environment_loses_zsys_and_nothing_else);
    tcase_add_loop_test (tests, a_short_reply_needs_the_share_the_excess_or_the_reserve, 0,
                         SHORT_REPLIES);
    tcase_add_test (tests, a_long_reply_exceeds_a_limit_only_if_nothing_waits_within_it);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
