// Topics through the client library: with a node, and with a fake one that answers on command.

#include <stdlib.h>

#include "dtkv/client/dt_client_queue.h"
#include "tests/client/client_fixture.h"
#include "tests/client/node_fixture.h"
#include "tests/run_suite.h"

static dt_server_t *node;
static fake_server_t *fake;
static dt_client_t *client;
static const dt_bytes_t topic = {"t", 1};
static const dt_message_t plain = {.value = {"v", 1}};

static void s_setup (void)
{
    node = node_fixture_start (NULL, NULL);
    dt_client_options_t options = node_fixture_options (node);
    options.session = true;
    client = fixture_open (&options);
    ck_assert_int_eq (dt_client_topic_add (client, topic, NULL, NULL, NULL), 0);
}

static void s_teardown (void)
{
    dt_client_close (&client);
    node_fixture_end (&node);
}

static void s_setup_fake (void)
{
    fake = fake_server_new (1);
    const dt_client_options_t options = fixture_options (fake, NULL);
    client = fixture_open (&options);
}

static void s_teardown_fake (void)
{
    dt_client_close (&client);
    fake_server_destroy (&fake);
}

// Publish `count` messages like `message`, whose values are the numbers from 0 on.
static void s_fill (uint64_t count, dt_message_t message)
{
    dt_publisher_t *publisher = dt_publisher_open (client, topic, NULL);
    int code = 0;
    for (uint64_t i = 0; i < count && code == 0; i++) {
        message.value = dt_bytes (&i, sizeof i);
        code = dt_publisher_add (publisher, &message);
    }
    ck_assert_int_eq (dt_publisher_close (&publisher), 0);
}

// Read messages of s_fill until the reader returns `code`. Returns their number.
static uint64_t s_drain (dt_reader_t *reader, int code)
{
    dt_message_t message;
    uint64_t count = 0;
    int got;
    while ((got = dt_reader_next (reader, &message)) == 0 && message.value.bytes == 8 &&
           memcmp (message.value.data, &message.offset, 8) == 0) {
        count++;
    }
    ck_assert_int_eq (got, code);
    return count;
}

START_TEST (a_publisher_keeps_order_and_counts_headers_as_items)
{
    static const dt_header_t headers[DT_HEADERS_MAX];
    s_fill (25000, (dt_message_t){.headers = headers, .header_count = _i ? DT_HEADERS_MAX : 0});
    dt_reader_t *reader = dt_reader_open (client, topic, NULL, NULL);
    ck_assert_uint_eq (s_drain (reader, DT_NO_MESSAGE), 25000);
    dt_reader_close (&reader);
}
END_TEST

START_TEST (a_bad_message_stops_a_publisher_after_all_earlier_ones)
{
    static char large[9 << 20];
    const dt_message_t bad[] = {
        {.header_count = 1}, {.key = {large, 70000}}, {.value = {large, sizeof large}}};
    const int codes[] = {DT_INVALID, DT_VALUE_TOO_LONG, DT_TOO_BIG};
    dt_publisher_t *publisher = dt_publisher_open (client, topic, NULL);
    for (int i = 0; i < 100; i++) {
        (void) dt_publisher_add (publisher, i == 50 ? &bad[_i] : &plain);
    }
    ck_assert_int_eq (dt_publisher_close (&publisher), codes[_i]);
    uint64_t offset;
    ck_assert_int_eq (dt_client_publish (client, topic, &plain, NULL, &offset, NULL), 0);
    ck_assert_uint_eq (offset, 50);
}
END_TEST

// A reader of ten messages in pages of three, which has given the first one.
static dt_reader_t *s_started_reader (bool follow)
{
    s_fill (10, plain);
    const dt_reader_options_t what = {.read = {.items_max = 3, .wait_ms = 1}, .follow = follow};
    dt_reader_t *reader = dt_reader_open (client, topic, &what, NULL);
    dt_message_t message;
    ck_assert_int_eq (dt_reader_next (reader, &message), 0);
    return reader;
}

START_TEST (a_reader_from_the_end_has_begun_when_it_is_open)
{
    s_fill (10, plain);
    const dt_reader_options_t what = {
        .read = {.from = DT_FROM_END, .number = (uint64_t) _i, .wait_ms = 1}, .follow = true};
    dt_reader_t *reader = dt_reader_open (client, topic, &what, NULL);
    for (uint64_t offset = 10; offset < 13; offset++) {
        const dt_message_t message = {.value = {&offset, 8}};
        ck_assert_int_eq (dt_client_publish (client, topic, &message, NULL, NULL, NULL), 0);
    }
    const uint64_t count = s_drain (reader, DT_NO_MESSAGE);
    ck_assert_uint_eq (count + s_drain (reader, DT_NO_MESSAGE), 3 + what.read.number);
    dt_reader_close (&reader);
}
END_TEST

START_TEST (only_a_follower_reads_past_the_end_at_which_it_began)
{
    dt_reader_t *reader = s_started_reader (_i);
    const uint64_t ten = 10;
    ck_assert_int_eq (
        dt_client_publish (client, topic, &(dt_message_t){.value = {&ten, 8}}, NULL, NULL, NULL),
        0);
    ck_assert_uint_eq (s_drain (reader, DT_NO_MESSAGE), _i ? 10 : 9);
    dt_reader_close (&reader);
}
END_TEST

START_TEST (a_gap_is_reported_until_it_is_skipped)
{
    dt_reader_t *reader = s_started_reader (false);
    ck_assert_int_eq (dt_client_topic_trim (client, topic, 7, 0, NULL, NULL), 0);
    ck_assert_uint_eq (s_drain (reader, DT_TRIMMED), 2);
    ck_assert_uint_eq (s_drain (reader, DT_TRIMMED), 0);
    dt_reader_progress_t progress;
    dt_reader_progress (reader, &progress);
    ck_assert_uint_eq (progress.missed, 4);
    dt_reader_skip (reader);
    ck_assert_uint_eq (s_drain (reader, DT_NO_MESSAGE), 3);
    dt_reader_close (&reader);
}
END_TEST

START_TEST (a_reader_does_not_continue_in_a_new_topic_at_its_path)
{
    dt_reader_t *reader = s_started_reader (true);
    ck_assert_int_eq (dt_client_topic_remove (client, topic, 0, NULL, NULL), 0);
    ck_assert_int_eq (dt_client_topic_add (client, topic, NULL, NULL, NULL), 0);
    s_fill (10, plain);
    ck_assert_uint_eq (s_drain (reader, DT_NOT_FOUND), 2);
    dt_reader_progress_t progress;
    dt_reader_progress (reader, &progress);
    const dt_position_t position = {topic, {"c", 1}, progress.position, progress.topic_id};
    ck_assert_int_eq (dt_client_position_set (client, &position, NULL, NULL), DT_NOT_FOUND);
    dt_reader_close (&reader);
}
END_TEST

START_TEST (a_transaction_sees_its_own_messages_and_consumers)
{
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_publish (txn, topic, (dt_message_t[]){plain, plain}, 2);
    dt_txn_position_set (txn, &(dt_position_t){topic, {"a", 1}, 0, 0});
    dt_txn_position_set (txn, &(dt_position_t){topic, {"b", 1}, 0, 0});
    dt_txn_position_remove (txn, &(dt_position_t){topic, {"a", 1}, 0, 0});
    dt_txn_topic_get (txn, topic);
    dt_result_t *result, last;
    dt_iterator_t results;
    ck_assert_int_eq (dt_client_transaction (client, txn, NULL, &result), 0);
    ck_assert (dt_result_txn (result, NULL, &results));
    for (int i = 0; i < 5; i++) {
        ck_assert (dt_txn_result_next (&results, &last));
    }
    dt_topic_t seen;
    ck_assert (dt_result_topic (&last, &seen));
    ck_assert_uint_eq (seen.end, 2);
    ck_assert_uint_eq (seen.consumers.left, 1);
    dt_result_free (&result);
    dt_txn_if_position (txn, topic, dt_text ("a.b"), 0);
    ck_assert_int_eq (dt_client_transaction (client, txn, NULL, NULL), DT_INVALID);
    dt_txn_destroy (&txn);
}
END_TEST

static bool s_count (void *user, dt_bytes_t path, const dt_topic_t *found)
{
    (void) path;
    (void) found;
    ++*(int *) user;
    return true;
}

START_TEST (a_listing_continues_after_a_full_page)
{
    char name[1000] = {0};
    memset (name, 'x', sizeof name);
    for (int i = 0; i < 140; i++) {
        name[i] = 'y';
        ck_assert_int_eq (
            dt_client_topic_add (client, dt_bytes (name, sizeof name), NULL, NULL, NULL), 0);
    }
    int count = 0;
    ck_assert_int_eq (dt_client_topic_list (client, dt_text (""), s_count, &count, NULL, NULL), 0);
    ck_assert_int_eq (count, 141);
}
END_TEST

START_TEST (a_publisher_packs_what_piles_up_and_reports_what_is_uncertain)
{
    fake_server_rule (fake, (fake_rule_t){.operation = DT_OPERATION_PUBLISH,
                                          .times = 1,
                                          .body = "\x07",
                                          .body_bytes = 1,
                                          .held = true});
    fake_server_rule (
        fake,
        (fake_rule_t){.operation = DT_OPERATION_PUBLISH, .times = 1, .code = DT_OUTCOME_UNKNOWN});
    dt_publisher_t *publisher = dt_publisher_open (client, topic, NULL);
    for (int i = 0; i < 6; i++) {
        ck_assert_int_eq (dt_publisher_add (publisher, &plain), 0);
    }
    ck_assert (fake_server_wait (fake, DT_OPERATION_PUBLISH, 1));
    fake_server_release (fake);
    ck_assert (fake_server_wait (fake, DT_OPERATION_PUBLISH, 2)); // It needs no flush.
    ck_assert_int_eq (dt_publisher_flush (publisher), DT_OUTCOME_UNKNOWN);
    ck_assert_int_eq (dt_publisher_add (publisher, &plain), DT_OUTCOME_UNKNOWN);
    dt_publisher_progress_t progress;
    dt_publisher_progress (publisher, &progress);
    ck_assert_uint_eq (progress.published, 1);
    ck_assert_uint_eq (progress.last, 7);
    ck_assert_uint_eq (progress.uncertain, 5);
    ck_assert_int_eq (dt_publisher_close (&publisher), DT_OUTCOME_UNKNOWN);
    ck_assert_uint_eq (fake_server_count (fake, DT_OPERATION_PUBLISH), 2);
}
END_TEST

START_TEST (a_follower_waits_less_than_an_attempt_and_never_reads_an_older_state)
{
    dt_client_options_t options = fixture_options (fake, NULL);
    options.attempt_timeout_ms = 200;
    dt_client_close (&client);
    client = fixture_open (&options);
    // An empty page of topic 9 at offset 5.
    fake_server_rule (fake, (fake_rule_t){.operation = DT_OPERATION_TOPIC_READ,
                                          .times = 2,
                                          .index = 77,
                                          .body = "\x95\x09\x05\x05\x05\x90",
                                          .body_bytes = 6});
    dt_reader_t *reader = dt_reader_open (client, topic, &(dt_reader_options_t){.follow = true},
                                          &(dt_call_options_t){.read_mode = DT_READ_STALE});
    ck_assert_uint_eq (s_drain (reader, DT_NO_MESSAGE), 0);
    ck_assert_uint_eq (s_drain (reader, DT_NO_MESSAGE), 0);
    fake_seen_t seen;
    ck_assert (fake_server_seen (fake, DT_OPERATION_TOPIC_READ, 1, &seen));
    const uint8_t expected[] = {0x97, 0xc4, 1, 't', 0, 5, 0, 0, 100, 9};
    ck_assert_mem_eq (seen.body, expected, sizeof expected);
    ck_assert_uint_eq (seen.min_index, 77);
    dt_reader_close (&reader);
}
END_TEST

START_TEST (a_publish_that_timed_out_unsent_neither_runs_nor_damages_its_frame)
{
    dt_client_options_t options = node_fixture_options (node);
    char *endpoint = strdup (options.endpoints);
    options.endpoints = endpoint;
    options.connect_timeout_ms = 0;
    dt_client_close (&client);
    dt_server_stop (&node, NODE_FIXTURE_WAIT_MS);
    client = fixture_open (&options);
    free (endpoint);
    fixture_results_t *results = fixture_results_new ();
    dt_client_batch_begin (client);
    for (uint32_t i = 0; i < 2; i++) {
        const dt_call_options_t call = {.timeout_ms = i ? 0 : 1};
        ck_assert_int_eq (
            dt_client_publish_async (client, topic, &plain, &call, fixture_result, results), 0);
    }
    dt_client_batch_flush (client);
    fixture_results_wait (results, 1);
    node = node_fixture_start (NULL, NULL);
    fixture_results_wait (results, 2);
    ck_assert_uint_eq (fixture_results_with (results, DT_SUCCESS), 1);
    uint64_t offset;
    ck_assert_int_eq (dt_client_publish (client, topic, &plain, NULL, &offset, NULL), 0);
    ck_assert_uint_eq (offset, 1);
    fixture_results_destroy (&results);
}
END_TEST

int main (void)
{
    TCase *real = tcase_create ("node");
    tcase_add_checked_fixture (real, s_setup, s_teardown);
    tcase_add_loop_test (real, a_publisher_keeps_order_and_counts_headers_as_items, 0, 2);
    tcase_add_loop_test (real, a_bad_message_stops_a_publisher_after_all_earlier_ones, 0, 3);
    tcase_add_loop_test (real, a_reader_from_the_end_has_begun_when_it_is_open, 0, 2);
    tcase_add_loop_test (real, only_a_follower_reads_past_the_end_at_which_it_began, 0, 2);
    tcase_add_test (real, a_gap_is_reported_until_it_is_skipped);
    tcase_add_test (real, a_reader_does_not_continue_in_a_new_topic_at_its_path);
    tcase_add_test (real, a_transaction_sees_its_own_messages_and_consumers);
    tcase_add_test (real, a_listing_continues_after_a_full_page);
    tcase_add_test (real, a_publish_that_timed_out_unsent_neither_runs_nor_damages_its_frame);
    TCase *faked = tcase_create ("fake");
    tcase_add_checked_fixture (faked, s_setup_fake, s_teardown_fake);
    tcase_add_test (faked, a_publisher_packs_what_piles_up_and_reports_what_is_uncertain);
    tcase_add_test (faked, a_follower_waits_less_than_an_attempt_and_never_reads_an_older_state);
    Suite *suite = suite_create ("client_queue");
    suite_add_tcase (suite, real);
    suite_add_tcase (suite, faked);
    return run_suite (suite);
}
