// Ranges of a directory's children, through the client library and a node.

#include "dtkv/client/dt_client_range.h"
#include "tests/client/client_fixture.h"
#include "tests/client/node_fixture.h"
#include "tests/run_suite.h"

static dt_server_t *node;
static dt_client_t *client;

static void s_setup (void)
{
    node = node_fixture_start (NULL, NULL);
    dt_client_options_t options = node_fixture_options (node);
    client = fixture_open (&options);
    static const char *const names[] = {"d.a", "d.b", "d.c", "d.d"};
    const dt_call_options_t parents = {.flags = DT_PARENTS};
    for (size_t i = 0; i < 4; i++) {
        ck_assert_int_eq (
            dt_client_put (client, dt_text (names[i]), dt_text (names[i]), &parents, NULL), 0);
    }
}

static void s_teardown (void)
{
    dt_client_close (&client);
    node_fixture_end (&node);
}

// The names of a page, one letter each, and its other parts.
static uint64_t s_read (const dt_result_t *result, char *names, dt_bytes_t *next)
{
    dt_iterator_t iterator;
    uint64_t count = 0;
    ck_assert_int_eq (result->code, 0);
    ck_assert (dt_result_list (result, &iterator, next, &count));
    for (dt_list_item_t item; dt_list_item_next (&iterator, &item);) {
        *names++ = *(const char *) item.name.data;
    }
    *names = 0;
    return count;
}

START_TEST (pages_of_a_range_are_listed_both_ways)
{
    char names[8];
    dt_bytes_t next;
    dt_result_t *result;
    dt_range_t range = {.from = dt_text ("b"), .to_end = true, .items_max = 2};
    dt_client_range_list (client, dt_text ("d"), &range, NULL, &result);
    ck_assert_uint_eq (s_read (result, names, &next), 3);
    ck_assert_str_eq (names, "bc");
    range.from = next;
    dt_result_t *second;
    dt_client_range_list (client, dt_text ("d"), &range, NULL, &second);
    ck_assert_uint_eq (s_read (second, names, &next), 1);
    ck_assert_str_eq (names, "d");
    ck_assert_uint_eq (next.bytes, 0);
    dt_result_free (&second);
    dt_result_free (&result);
    range = (dt_range_t){.to = dt_text ("c"), .reverse = true};
    dt_client_range_list (client, dt_text ("d"), &range, NULL, &result);
    ck_assert_uint_eq (s_read (result, names, &next), 2);
    ck_assert_str_eq (names, "ba");
    dt_result_free (&result);
    ck_assert_int_eq (dt_client_range_list (client, dt_text ("d"), NULL, NULL, NULL), DT_INVALID);
}
END_TEST

START_TEST (all_pages_are_of_one_moment)
{
    char names[8];
    dt_bytes_t next;
    dt_result_t *first;
    dt_result_t *second;
    dt_range_t range = {.to_end = true, .items_max = 2};
    dt_client_range_list (client, dt_text ("d"), &range, NULL, &first);
    ck_assert_uint_eq (s_read (first, names, &next), 4);
    range.from = next;
    range.index = first->index;
    ck_assert_int_eq (dt_client_remove (client, dt_text ("d.c"), NULL, NULL), 0);
    ck_assert_int_eq (dt_client_put (client, dt_text ("d.bb"), dt_text (""), NULL, NULL), 0);
    dt_client_range_list (client, dt_text ("d"), &range, NULL, &second);
    ck_assert_uint_eq (s_read (second, names, NULL), 2);
    ck_assert_str_eq (names, "cd");
    dt_result_free (&second);
    dt_result_free (&first);
}
END_TEST

START_TEST (a_range_is_removed_alone_and_in_a_transaction)
{
    char names[8];
    dt_result_t *result;
    const dt_call_options_t previous = {.flags = DT_PREVIOUS};
    const dt_range_t some = {.from = dt_text ("b"), .to = dt_text ("d")};
    dt_client_range_remove (client, dt_text ("d"), &some, &previous, &result);
    ck_assert_uint_eq (s_read (result, names, NULL), 2);
    ck_assert_str_eq (names, "bc");
    dt_result_free (&result);

    const dt_range_t missing[] = {
        {.to_end = true}, {.from = dt_text (""), .to = dt_text ("z")}, {.from = dt_text ("a")}};
    for (size_t i = 0; i < sizeof missing / sizeof *missing; i++) {
        ck_assert_int_eq (dt_client_range_remove (client, dt_text ("d"), &missing[i], NULL, NULL),
                          DT_INVALID);
        dt_txn_t *refused = dt_txn_new ();
        dt_txn_range_remove (refused, dt_text ("d"), &missing[i], 0);
        ck_assert_int_eq (dt_client_transaction (client, refused, NULL, NULL), DT_INVALID);
        dt_txn_destroy (&refused);
    }

    const dt_range_t all = dt_range_all ();
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_range_list (txn, dt_text ("d"), &all, DT_KEYS_ONLY);
    dt_txn_range_remove (txn, dt_text ("d"), &all, 0);
    ck_assert (dt_txn_writes (txn));
    ck_assert_int_eq (dt_client_transaction (client, txn, NULL, &result), 0);
    dt_iterator_t operations;
    dt_result_t operation;
    ck_assert (dt_result_txn (result, NULL, &operations));
    ck_assert (dt_txn_result_next (&operations, &operation));
    ck_assert_uint_eq (s_read (&operation, names, NULL), 2);
    ck_assert_str_eq (names, "ad");
    ck_assert (dt_txn_result_next (&operations, &operation));
    ck_assert_uint_eq (s_read (&operation, names, NULL), 2);
    dt_result_free (&result);
    dt_txn_destroy (&txn);
}
END_TEST

// The next event of a kind.
static dt_watch_event_t s_event (dt_watch_t *watch, dt_watch_event_kind_t kind)
{
    dt_watch_event_t event = {0};
    do {
        ck_assert_int_eq (dt_watch_next (watch, NODE_FIXTURE_WAIT_MS, &event), 0);
    } while (event.kind != kind);
    return event;
}

START_TEST (a_range_is_watched)
{
    dt_watch_t *watch;
    const dt_watch_options_t options = {.path = dt_text ("d"), .initial = true};
    const dt_range_t range = {.from = dt_text ("b"), .to = dt_text ("d")};
    ck_assert_int_eq (dt_watch_range_new (&watch, client, &options, NULL), DT_INVALID);
    ck_assert_int_eq (dt_watch_range_new (&watch, client, &options, &range), 0);
    dt_watch_event_t event = s_event (watch, DT_WATCH_STATE);
    ck_assert_uint_eq (event.count, 2); // b and c
    s_event (watch, DT_WATCH_STATE_END);
    static const char *const paths[] = {"d.a", "d.d", "d", "d.cc"};
    const dt_call_options_t keep = {.flags = DT_PARENTS};
    for (size_t i = 0; i < 4; i++) {
        (void) dt_client_put (client, dt_text (paths[i]), dt_text (""), &keep, NULL);
    }
    event = s_event (watch, DT_WATCH_CHANGES);
    dt_watch_change_t change;
    ck_assert (dt_watch_change_next (&event.changes, &change));
    ck_assert_uint_eq (change.path.bytes, 4);
    ck_assert_mem_eq (change.path.data, "d.cc", 4);
    ck_assert (change.created);
    dt_watch_destroy (&watch);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("range");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, pages_of_a_range_are_listed_both_ways);
    tcase_add_test (tcase, all_pages_are_of_one_moment);
    tcase_add_test (tcase, a_range_is_removed_alone_and_in_a_transaction);
    tcase_add_test (tcase, a_range_is_watched);
    Suite *suite = suite_create ("client_range");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
