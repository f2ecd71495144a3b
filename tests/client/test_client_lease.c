// Attached values, sessions that programs name, richer transactions and forgetting, through the C
// client and a node.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/client/dt_client_txn.h"
#include "tests/client/client_fixture.h"
#include "tests/client/node_fixture.h"
#include "tests/run_suite.h"

static dt_server_t *s_node;
static dt_client_t *s_client;

static void s_setup (void)
{
    s_node = node_fixture_start (NULL, NULL);
    dt_client_options_t options = node_fixture_options (s_node);
    options.session = true;
    s_client = fixture_open (&options);
}

static void s_teardown (void)
{
    dt_client_close (&s_client);
    node_fixture_end (&s_node);
}

static int s_put (const char *path, const char *value)
{
    return dt_client_put (s_client, dt_text (path), dt_text (value), NULL, NULL);
}

static int s_attach (const char *path, uint64_t id)
{
    return dt_client_put_attached (s_client, dt_text (path), dt_text ("v"), DT_SESSION_WISHED | id,
                                   NULL, NULL);
}

START_TEST (attached_values_are_told_with_their_session_and_go_with_it)
{
    dt_result_t *result;
    uint64_t id;
    uint64_t ttl_ms;
    ck_assert_int_eq (dt_client_session_open_as (s_client, 7, 60000, NULL, &result), DT_SUCCESS);
    ck_assert (dt_result_session (result, &id, &ttl_ms));
    ck_assert (id == (DT_SESSION_WISHED | 7));
    dt_result_free (&result);
    ck_assert_int_eq (dt_client_session_open_as (s_client, 7, 60000, NULL, NULL),
                      DT_SESSION_EXISTS);
    ck_assert_int_eq (s_attach ("b", 7), DT_SUCCESS);
    ck_assert_int_eq (s_attach ("a", 7), DT_SUCCESS);
    ck_assert_int_eq (s_attach ("a", 8), DT_NOT_FOUND);

    dt_session_t session;
    dt_iterator_t paths;
    dt_bytes_t path;
    ck_assert_int_eq (dt_client_session_get (s_client, id, dt_text (""), 1, NULL, &result),
                      DT_SUCCESS);
    ck_assert (dt_result_session_get (result, &session, &paths));
    ck_assert_uint_eq (session.ttl_ms, 60000);
    ck_assert_uint_eq (session.nodes, 2);
    ck_assert (session.left_ms > 0 && session.left_ms <= 60000);
    ck_assert (dt_session_path_next (&paths, &path));
    ck_assert (path.bytes == 1 && memcmp (path.data, "a", 1) == 0);
    ck_assert (!dt_session_path_next (&paths, &path) && !paths.malformed);
    ck_assert (session.next.bytes == 1 && memcmp (session.next.data, "a", 1) == 0);
    dt_result_free (&result);

    ck_assert_int_eq (s_put ("b", "mine"), DT_SUCCESS_OVERWRITE); // taken out
    ck_assert_int_eq (dt_client_session_close (s_client, id, NULL, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_client_get (s_client, dt_text ("a"), NULL, NULL), DT_NOT_FOUND);
    ck_assert_int_eq (dt_client_get (s_client, dt_text ("b"), NULL, NULL), DT_SUCCESS);
}
END_TEST

START_TEST (nested_transactions_compare_and_answer)
{
    const dt_comparison_t second = {.what = DT_TXN_VERSION, .relation = DT_TXN_EQUAL, .number = 2};
    const dt_comparison_t young = {
        .what = DT_TXN_VALUE, .relation = DT_TXN_LESS, .value = {"n", 1}};
    const dt_range_t all = {.to_end = true};
    ck_assert_int_eq (s_put ("a", "m"), DT_SUCCESS);
    ck_assert_int_eq (s_put ("a", "m"), DT_SUCCESS_OVERWRITE);
    dt_txn_t *inner = dt_txn_new ();
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_compare (inner, dt_text ("a"), &second);
    dt_txn_put (inner, dt_text ("b"), dt_text ("done"), 0);
    dt_txn_get (inner, dt_text ("b"), 0);
    dt_txn_compare_range (txn, dt_text (""), &all, &young);
    dt_txn_put (txn, dt_text ("a"), dt_text ("z"), 0);
    dt_txn_nested (txn, inner);
    ck_assert (dt_txn_writes (txn));

    dt_result_t *result;
    dt_result_t item;
    dt_iterator_t items;
    dt_node_t node;
    bool succeeded;
    ck_assert_int_eq (dt_client_transaction (s_client, txn, NULL, &result), DT_SUCCESS);
    ck_assert (dt_result_txn (result, &succeeded, &items) && succeeded);
    ck_assert (dt_txn_result_next (&items, &item) && item.code == DT_SUCCESS_OVERWRITE);
    ck_assert (dt_txn_result_next (&items, &item) && item.code == DT_SUCCESS);
    ck_assert (dt_result_txn (&item, &succeeded, &items) && succeeded);
    ck_assert (dt_txn_result_next (&items, &item) && item.code == DT_SUCCESS);
    ck_assert (dt_txn_result_next (&items, &item) && dt_result_node (&item, &node));
    ck_assert (node.value.bytes == 4 && memcmp (node.value.data, "done", 4) == 0);
    ck_assert (!dt_txn_result_next (&items, &item) && !items.malformed);
    dt_result_free (&result);
    dt_txn_destroy (&inner);
    dt_txn_destroy (&txn);
}
END_TEST

START_TEST (what_was_forgotten_is_compacted)
{
    dt_result_t *result;
    ck_assert_int_eq (s_put ("a", "1"), DT_SUCCESS);
    ck_assert_int_eq (dt_client_put (s_client, dt_text ("a"), dt_text ("2"), NULL, &result),
                      DT_SUCCESS_OVERWRITE);
    const uint64_t index = result->index;
    dt_result_free (&result);
    ck_assert_int_eq (dt_client_get_at (s_client, dt_text ("a"), index - 1, NULL, NULL),
                      DT_SUCCESS);
    ck_assert_int_eq (dt_client_forget (s_client, index + 1000, NULL, NULL), DT_CLIENT_REQ_ERROR);
    ck_assert_int_eq (dt_client_forget (s_client, index, NULL, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_client_forget (s_client, index, NULL, NULL), DT_COMPACTED);
    ck_assert_int_eq (dt_client_get_at (s_client, dt_text ("a"), index - 1, NULL, NULL),
                      DT_COMPACTED);
    ck_assert_int_eq (dt_client_get_at (s_client, dt_text ("a"), index, NULL, NULL), DT_SUCCESS);
}
END_TEST

// A snapshot has no past, but the log behind it has.
START_TEST (a_node_that_starts_again_knows_the_past_that_is_in_its_log)
{
    dt_result_t *result;
    ck_assert_int_eq (s_put ("a", "1"), DT_SUCCESS);
    ck_assert_int_eq (dt_client_put (s_client, dt_text ("a"), dt_text ("2"), NULL, &result),
                      DT_SUCCESS_OVERWRITE);
    const uint64_t before = result->index - 1;
    dt_result_free (&result);
    dt_client_close (&s_client);
    ck_assert_int_eq (dt_server_stop (&s_node, NODE_FIXTURE_WAIT_MS), 0);
    s_setup ();
    dt_node_t node;
    ck_assert_int_eq (dt_client_get_at (s_client, dt_text ("a"), before, NULL, &result),
                      DT_SUCCESS);
    ck_assert (dt_result_node (result, &node) && *(const char *) node.value.data == '1');
    dt_result_free (&result);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("client_lease");
    TCase *tcase = tcase_create ("lease");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, attached_values_are_told_with_their_session_and_go_with_it);
    tcase_add_test (tcase, nested_transactions_compare_and_answer);
    tcase_add_test (tcase, what_was_forgotten_is_compacted);
    tcase_add_test (tcase, a_node_that_starts_again_knows_the_past_that_is_in_its_log);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
