// Which requests are sent again when nobody knows what became of them: what reads, and what a
// session's number lets happen once. Anything else might happen twice.

#include <stdio.h>

#include "dtkv/client/dt_client_command.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/client/dt_client_range.h"
#include "tests/client/client_fixture.h"
#include "tests/run_suite.h"

static fake_server_t *server;
static dt_client_t *client;

static const dt_bytes_t key = {"k", 1};
static const dt_bytes_t value = {"v", 1};
static const dt_pair_t pair = {{"k", 1}, {"v", 1}};
static const dt_condition_t condition = {.absent = true};
static const dt_lock_request_t request;
static const dt_diff_range_t range;
static const dt_range_t names = {.from = {"a", 1}, .to_end = true};

static int s_transaction (bool writes, dt_result_t **result)
{
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_get (txn, key, 0);
    if (writes) {
        dt_txn_put (txn, key, value, 0);
    }
    int code = dt_client_transaction (client, txn, NULL, result);
    dt_txn_destroy (&txn);
    return code;
}

static int s_read_together (dt_result_t **result)
{
    return s_transaction (false, result);
}

static int s_write_together (dt_result_t **result)
{
    return s_transaction (true, result);
}

static int s_put_guarded (dt_result_t **result)
{
    const dt_guard_t guard = {.path = value, .token = 5};
    dt_call_options_t options = {.guards = &guard, .guard_count = 1};
    return dt_client_put (client, key, value, &options, result);
}

#define CALL(name, ...)                                                                            \
    static int s_##name (dt_result_t **result)                                                     \
    {                                                                                              \
        return dt_client_##name (__VA_ARGS__, NULL, result);                                       \
    }
#define ADMIN(name, number)                                                                        \
    static int s_##name (dt_result_t **result)                                                     \
    {                                                                                              \
        return dt_client_admin (client, number, dt_bytes (NULL, 0), NULL, result);                 \
    }

CALL (ping, client)
CALL (status, client)
CALL (get, client, key)
CALL (list, client, key, NULL)
CALL (batch_get, client, &key, 1)
CALL (get_at, client, key, 1)
CALL (diff, client, key, &range)
CALL (range_list, client, key, &names)
CALL (query, client, 1, value)
CALL (session_keepalive, client, 5)
ADMIN (config_get, DT_ADMIN_CONFIG_GET)
ADMIN (group_list, DT_ADMIN_GROUP_LIST)
ADMIN (watch_list, DT_ADMIN_WATCH_LIST)
ADMIN (session_list, DT_ADMIN_SESSION_LIST)
CALL (put, client, key, value)
CALL (remove, client, key)
CALL (mkdir, client, key)
CALL (batch_put, client, &pair, 1)
CALL (batch_remove, client, &key, 1)
CALL (range_remove, client, key, &names)
CALL (compare_and_set, client, key, &condition, &value)
CALL (move, client, key, value)
CALL (increment, client, key, 1)
CALL (put_temp, client, key, value, 500)
CALL (mkdir_temp, client, key, 500)
CALL (update_ttl, client, key, 500)
CALL (lock, client, key, &request)
CALL (unlock, client, key, 5)
CALL (lock_renew, client, key, 5, 500)
CALL (command, client, 1, value)
CALL (snapshot_take, client)
CALL (session_open, client, 5000)
CALL (session_close, client, 5)
ADMIN (transfer_leader, DT_ADMIN_TRANSFER_LEADER)
ADMIN (config_prepare, DT_ADMIN_CONFIG_PREPARE)
ADMIN (config_commit, DT_ADMIN_CONFIG_COMMIT)
ADMIN (config_set, DT_ADMIN_CONFIG_SET)
ADMIN (group_add, DT_ADMIN_GROUP_ADD)
ADMIN (group_remove, DT_ADMIN_GROUP_REMOVE)
ADMIN (group_restart, DT_ADMIN_GROUP_RESTART)

#define ROW(name) #name, s_##name

typedef struct {
    const char *name;
    int (*call) (dt_result_t **result);
} s_row_t;

static const s_row_t s_reads[] = {
    {ROW (ping)},          {ROW (status)},
    {ROW (get)},           {ROW (list)},
    {ROW (batch_get)},     {ROW (get_at)},
    {ROW (diff)},          {ROW (query)},
    {ROW (read_together)}, {ROW (config_get)},
    {ROW (group_list)},    {ROW (watch_list)},
    {ROW (session_list)},  {ROW (session_keepalive)},
    {ROW (range_list)},
};

static const s_row_t s_writes[] = {
    {ROW (put)},
    {ROW (remove)},
    {ROW (mkdir)},
    {ROW (batch_put)},
    {ROW (batch_remove)},
    {ROW (range_remove)},
    {ROW (compare_and_set)},
    {ROW (move)},
    {ROW (increment)},
    {ROW (put_temp)},
    {ROW (mkdir_temp)},
    {ROW (update_ttl)},
    {ROW (lock)},
    {ROW (unlock)},
    {ROW (lock_renew)},
    {ROW (command)},
    {ROW (write_together)},
    {ROW (put_guarded)},
    {ROW (session_open)},
    {ROW (session_close)},
    {ROW (transfer_leader)},
    {ROW (config_prepare)},
    {ROW (config_commit)},
    {ROW (config_set)},
    {ROW (group_add)},
    {ROW (group_remove)},
    {ROW (group_restart)},
};

// What may become of a request so that nobody knows whether it was carried out.
static const fake_rule_t s_losses[] = {
    {.action = FAKE_DISCONNECT, .times = 1},
    {.action = FAKE_CODE, .code = DT_OUTCOME_UNKNOWN, .times = 1},
    {.action = FAKE_CODE, .code = DT_DISK_FAILED, .times = 1},
};

enum { LOSSES = sizeof s_losses / sizeof *s_losses };

// Make a call whose first attempt is lost; how often it was sent.
static size_t s_lose (const s_row_t *row, int loss, dt_result_t **result)
{
    printf ("%s, loss %d\n", row->name, loss);
    size_t before = fake_server_count (server, 0);
    fake_server_rule (server, s_losses[loss]);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_CODE, .times = 1});
    row->call (result);
    ck_assert_ptr_nonnull (*result);
    return fake_server_count (server, 0) - before;
}

static void s_begin (bool session)
{
    server = fake_server_new (1);
    dt_client_options_t options = fixture_options (server, NULL);
    options.session = session;
    client = fixture_open (&options);
}

static void s_end (void)
{
    dt_client_close (&client);
    fake_server_destroy (&server);
}

START_TEST (what_reads_is_sent_again)
{
    for (size_t i = 0; i < sizeof s_reads / sizeof *s_reads; i++) {
        dt_result_t *result = NULL;
        s_begin (false);
        ck_assert_uint_eq (s_lose (&s_reads[i], _i, &result), 2);
        ck_assert_int_eq (result->code, DT_SUCCESS);
        dt_result_free (&result);
        s_end ();
    }
}
END_TEST

START_TEST (what_changes_something_is_sent_once_and_may_have_happened)
{
    for (size_t i = 0; i < sizeof s_writes / sizeof *s_writes; i++) {
        dt_result_t *result = NULL;
        s_begin (false);
        ck_assert_uint_eq (s_lose (&s_writes[i], _i, &result), 1);
        ck_assert_int_eq (result->outcome, DT_OUTCOME_UNCERTAIN);
        dt_result_free (&result);
        s_end ();
    }
}
END_TEST

// It changes nothing, but a second one is work.
START_TEST (a_snapshot_is_asked_for_once)
{
    static const s_row_t row = {ROW (snapshot_take)};
    dt_result_t *result = NULL;
    s_begin (false);
    ck_assert_uint_eq (s_lose (&row, _i, &result), 1);
    ck_assert_int_ne (result->code, DT_SUCCESS);
    dt_result_free (&result);
    s_end ();
}
END_TEST

START_TEST (what_a_session_numbered_is_not_sent_under_the_next_one)
{
    s_begin (true);
    fixture_results_t *results = fixture_results_new ();
    fake_server_rule (server, (fake_rule_t){.action = FAKE_DROP, .times = 1});
    dt_client_put_async (client, key, value, NULL, fixture_result, results);
    ck_assert (fake_server_wait (server, DT_OPERATION_PUT, 1));
    fake_server_expire_sessions (server);
    ck_assert_int_eq (dt_client_mkdir (client, value, NULL, NULL), DT_SUCCESS); // under the next
    fake_server_down (server);
    fake_server_up (server);
    fixture_results_wait (results, 1);
    ck_assert_uint_eq (fixture_results_with (results, DT_OUTCOME_UNKNOWN), 1);
    ck_assert_uint_eq (fake_server_count (server, DT_OPERATION_PUT), 1);
    s_end ();
    fixture_results_destroy (&results);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("client_repeat");
    TCase *tcase = tcase_create ("client_repeat");
    tcase_add_loop_test (tcase, what_reads_is_sent_again, 0, LOSSES);
    tcase_add_loop_test (tcase, what_changes_something_is_sent_once_and_may_have_happened, 0,
                         LOSSES);
    tcase_add_loop_test (tcase, a_snapshot_is_asked_for_once, 0, LOSSES);
    tcase_add_test (tcase, what_a_session_numbered_is_not_sent_under_the_next_one);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
