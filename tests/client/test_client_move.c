// What a client does while a subtree changes groups: the state of a watch with scripted replies, and
// writes against a server that refuses them on request.

#include <string.h>

#include "dtkv/client/coordination/client_watch_state.h"
#include "dtkv/client/dt_client_lock_object.h"
#include "dtkv/client/dt_client_work.h"
#include "dtkv/client/wire/client_code.h"
#include "tests/client/client_fixture.h"
#include "transport/protocol/msgpack_writer.h"

enum { TARGET = 5, NO_INDEX = 0 };

static client_watch_state_t state;
static int64_t now_ms;

static void s_reply (client_watch_send_t sent, uint64_t index, dt_buffer_t *body)
{
    dt_result_t reply = {.index = index, .body = dt_bytes (body->data, body->bytes)};
    client_watch_moved_t moved;
    if (client_watch_read_moved (reply.body, sent == CLIENT_WATCH_SEND_OPEN, &moved)) {
        client_watch_state_moved (&state, now_ms, &moved);
    } else {
        client_watch_state_reply (&state, now_ms, 1, sent, &reply);
    }
    client_watch_state_check (&state);
    dt_buffer_deinit (body);
}

// Append an array of `elements`, of which the first `count` are these numbers.
static void s_write (dt_buffer_t *body, uint32_t elements, size_t count, const uint64_t *numbers)
{
    msgpack_write_array (body, elements);
    for (size_t i = 0; i < count; i++) {
        msgpack_write_uint (body, numbers[i]);
    }
}

// Open the next stream as soon as it is due, and check the options with which the watch is added.
static void s_open (uint64_t after, bool resumes)
{
    now_ms = now_ms > state.due_ms ? now_ms : state.due_ms;
    ck_assert_int_eq (client_watch_state_next (&state, now_ms, true), CLIENT_WATCH_SEND_OPEN);
    dt_buffer_t body = {0}, expected = {0};
    s_write (&body, 3, 3, (uint64_t[]){CLIENT_PUSH_OPENED, 9, 10000});
    s_reply (CLIENT_WATCH_SEND_OPEN, 0, &body);
    ck_assert_int_eq (client_watch_state_next (&state, now_ms, true), CLIENT_WATCH_SEND_ADD);
    client_watch_state_write (&state, CLIENT_WATCH_SEND_ADD, &body);
    client_watch_write_add (&expected, 9, &state.options, NULL, false, after ? &after : NULL,
                            resumes, dt_bytes (NULL, 0));
    ck_assert_uint_eq (body.bytes, expected.bytes);
    ck_assert_mem_eq (body.data, expected.data, body.bytes);
    dt_buffer_deinit (&body);
    dt_buffer_deinit (&expected);
}

static void s_added (uint64_t index, int code)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    s_write (&body, 2, 2, (uint64_t[]){1, (uint64_t) code});
    s_reply (CLIENT_WATCH_SEND_ADD, index, &body);
}

static void s_write_moved (dt_buffer_t *body, uint64_t index, uint32_t group, bool complete)
{
    msgpack_write_array (body, 1);
    s_write (body, 5 + complete, 3, (uint64_t[]){1, DT_MOVED, index});
    msgpack_write_bin (body, "m", 1);
    msgpack_write_uint (body, group);
    if (complete) {
        msgpack_write_uint (body, 1);
    }
}

static void s_refused (uint32_t group)
{
    dt_buffer_t body = {0};
    s_write_moved (&body, 0, group, false);
    s_reply (CLIENT_WATCH_SEND_ADD, 1, &body);
}

// The reply's own index is far ahead of the one at which the watch is to continue.
static void s_ended (uint64_t seq, uint64_t index, uint32_t group, bool complete)
{
    dt_buffer_t body = {0};
    s_write (&body, 4, 2, (uint64_t[]){CLIENT_PUSH_ENDED, seq});
    s_write_moved (&body, index, group, complete);
    msgpack_write_uint (&body, index + 100);
    s_reply (CLIENT_WATCH_SEND_OPEN, index + 100, &body);
}

static void s_removed (uint64_t index, uint64_t push_index)
{
    dt_buffer_t body = {0};
    s_write (&body, 4, 2, (uint64_t[]){CLIENT_PUSH_CHANGES, state.seq + 1});
    msgpack_write_array (&body, 1);
    s_write (&body, 4, 3, (uint64_t[]){1, index, 2});
    msgpack_write_bin (&body, "m.k", 3);
    msgpack_write_uint (&body, push_index);
    s_reply (CLIENT_WATCH_SEND_OPEN, push_index, &body);
}

static dt_watch_event_t s_expect (dt_watch_event_kind_t kind, uint64_t index)
{
    dt_watch_event_t event;
    ck_assert (client_watch_state_take (&state, &event));
    ck_assert_int_eq (event.kind, kind);
    ck_assert_uint_eq (event.index, index);
    return event;
}

static void s_expect_nothing (void)
{
    dt_watch_event_t event;
    ck_assert (!client_watch_state_take (&state, &event));
}

// A watch that is live at index 10.
static void s_begin (void)
{
    now_ms = 1000;
    client_watch_state_init (&state, &(dt_watch_options_t){.path = {"m", 1}, .window_bytes = 4096},
                             1);
    s_open (NO_INDEX, false);
    s_added (10, 0);
    s_expect (DT_WATCH_READY, 10);
}

START_TEST (a_watch_continues_at_once_at_the_index_that_the_source_names)
{
    s_begin ();
    s_removed (15, 70);
    s_ended (2, 20, TARGET, true);
    s_open (20, true);
    ck_assert_int_eq (now_ms, 1000);
    s_expect (DT_WATCH_CHANGES, 15);
    s_expect_nothing ();
    s_added (25, 0);
    s_removed (22, 25);
    s_expect (DT_WATCH_READY, 20);
    s_expect (DT_WATCH_CHANGES, 22);
    s_expect_nothing ();
    client_watch_state_deinit (&state);
}
END_TEST

START_TEST (a_watch_keeps_its_index_while_the_target_is_not_ready)
{
    s_begin ();
    s_ended (1, 20, TARGET, true);
    for (int i = 0; i < 4; i++) {
        s_open (20, true);
        s_refused (0);
        s_open (20, false);
        s_refused (TARGET);
        s_expect_nothing ();
    }
    s_open (20, true);
    ck_assert_int_lt (now_ms, 1050);
    s_added (25, 0);
    s_expect (DT_WATCH_READY, 20);
    client_watch_state_deinit (&state);
}
END_TEST

START_TEST (a_watch_is_away_if_the_target_stays_unready)
{
    s_begin ();
    s_ended (1, 20, 0, true);
    while (now_ms < 3000) {
        s_open (20, false);
        s_refused (TARGET);
    }
    ck_assert_int_eq (s_expect (DT_WATCH_AWAY, 20).code, DT_MOVED);
    s_open (20, false);
    s_added (25, 0);
    s_expect (DT_WATCH_READY, 20);
    s_expect_nothing ();
    client_watch_state_deinit (&state);
}
END_TEST

START_TEST (a_watch_is_not_away_while_it_looks_for_a_host_of_the_target)
{
    s_begin ();
    s_ended (1, 20, TARGET, true);
    for (int i = 0; i < 5; i++) {
        now_ms = state.due_ms;
        ck_assert_int_eq (client_watch_state_next (&state, now_ms, true), CLIENT_WATCH_SEND_OPEN);
        client_watch_state_reply (&state, now_ms, 1, CLIENT_WATCH_SEND_OPEN,
                                  &(dt_result_t){.code = DT_UNKNOWN_GROUP});
        s_expect_nothing ();
    }
    s_open (20, true);
    s_added (25, 0);
    s_expect (DT_WATCH_READY, 20);
    client_watch_state_deinit (&state);
}
END_TEST

START_TEST (a_watch_above_the_subtree_names_the_move_as_the_cause_of_its_gap)
{
    s_begin ();
    dt_buffer_t body = {0};
    s_write (&body, 4, 2, (uint64_t[]){CLIENT_PUSH_ENDED, 1});
    msgpack_write_array (&body, 1);
    s_write (&body, 4, 4, (uint64_t[]){1, DT_LAGGED, 20, DT_MOVED});
    msgpack_write_uint (&body, 21);
    s_reply (CLIENT_WATCH_SEND_OPEN, 20, &body);
    ck_assert_int_eq (s_expect (DT_WATCH_GAP, 20).code, DT_MOVED);
    client_watch_state_deinit (&state);
}
END_TEST

START_TEST (a_watch_that_lost_a_push_before_the_switch_resumes_in_the_source)
{
    s_begin ();
    s_ended (2, 20, TARGET, true);
    s_open (10, true);
    s_added (90, 0);
    s_removed (15, 15);
    s_ended (2, 20, TARGET, true);
    s_open (20, true);
    s_expect (DT_WATCH_CHANGES, 15);
    client_watch_state_deinit (&state);
}
END_TEST

START_TEST (a_watch_reports_a_gap_unless_a_push_says_that_nothing_was_missed)
{
    s_begin ();
    s_ended (1, 20, TARGET, false);
    ck_assert_int_eq (s_expect (DT_WATCH_GAP, 10).code, DT_MOVED);
    client_watch_state_deinit (&state);

    s_begin ();
    client_watch_state_lost (&state, now_ms, DT_TIMEOUT);
    s_open (10, true);
    s_refused (TARGET);
    ck_assert_int_eq (s_expect (DT_WATCH_GAP, 10).code, DT_MOVED);
    client_watch_state_deinit (&state);

    s_begin ();
    s_ended (1, 20, TARGET, true);
    s_open (20, true);
    s_added (90, DT_COMPACTED);
    ck_assert_int_eq (s_expect (DT_WATCH_GAP, 20).code, DT_COMPACTED);
    client_watch_state_deinit (&state);
}
END_TEST

// --- writes --------------------------------------------------------------------------------------

static const uint8_t to_target[] = {0x92, 0xa1, 'm', TARGET};

static dt_client_t *s_connect (fake_server_t *server, uint32_t timeout_ms)
{
    dt_client_options_t options = fixture_options (server, NULL);
    options.session = true;
    options.timeout_ms = options.attempt_timeout_ms = timeout_ms;
    return fixture_open (&options);
}

static fake_rule_t s_moved_once (uint32_t operation)
{
    return (fake_rule_t){.action = FAKE_CODE,
                         .operation = operation,
                         .times = 1,
                         .code = DT_MOVED,
                         .body = to_target,
                         .body_bytes = sizeof to_target};
}

// The pauses add up to 0.4 s. Pauses that double would need more than the time limit.
START_TEST (a_freeze_does_not_make_the_pauses_of_a_write_double)
{
    fake_server_t *server = fake_server_new (1);
    dt_client_t *client = s_connect (server, 3500);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_CODE,
                                            .operation = DT_OPERATION_PUT,
                                            .times = 20,
                                            .code = DT_BUSY,
                                            .index = 7});
    fake_server_rule (server, s_moved_once (DT_OPERATION_PUT));
    ck_assert_int_eq (dt_client_put (client, dt_text ("m.k"), dt_text ("v"), NULL, NULL),
                      DT_SUCCESS);
    fake_seen_t seen;
    ck_assert (fake_server_seen (server, DT_OPERATION_PUT, 21, &seen));
    ck_assert_uint_eq (seen.group, TARGET);
    ck_assert_uint_gt (seen.client_id, UINT32_MAX);
    dt_client_close (&client);
    fake_server_destroy (&server);
}
END_TEST

START_TEST (a_write_without_a_reply_is_repeated_in_the_same_group_after_a_move)
{
    fake_server_t *server = fake_server_new (1);
    dt_client_t *client = s_connect (server, 20000);
    fixture_results_t *results = fixture_results_new ();
    fake_server_rule (
        server, (fake_rule_t){.action = FAKE_DROP, .operation = DT_OPERATION_PUT, .times = 1});
    fake_server_rule (server, s_moved_once (DT_OPERATION_GET));
    ck_assert_int_eq (
        dt_client_put_async (client, dt_text ("m.k"), dt_text ("v"), NULL, fixture_result, results),
        0);
    ck_assert (fake_server_wait (server, DT_OPERATION_PUT, 1));
    ck_assert_int_eq (dt_client_get (client, dt_text ("m.k"), NULL, NULL), DT_SUCCESS);
    fake_server_down (server);
    fake_server_up (server);
    fixture_results_wait (results, 1);
    fake_seen_t first, second;
    ck_assert (fake_server_seen (server, DT_OPERATION_PUT, 0, &first));
    ck_assert (fake_server_seen (server, DT_OPERATION_PUT, 1, &second));
    ck_assert_uint_eq (second.group, first.group);
    ck_assert_uint_eq (second.session_id, first.session_id);
    ck_assert_uint_eq (second.session_seq, first.session_seq);
    ck_assert_uint_eq (fake_server_writes (server), 1);
    dt_client_close (&client);
    fixture_results_destroy (&results);
    fake_server_destroy (&server);
}
END_TEST

static void s_note_lost (void *user, uint64_t session_id)
{
    fixture_result (user, &(dt_result_t){.index = session_id});
}

START_TEST (the_session_of_a_removed_group_is_reported_as_lost)
{
    fake_server_t *server = fake_server_new (1);
    fixture_results_t *lost = fixture_results_new ();
    dt_client_options_t options = fixture_options (server, NULL);
    options.session = true;
    options.session_ttl_ms = 1000;
    options.session_lost = s_note_lost;
    options.session_user = lost;
    dt_client_t *client = fixture_open (&options);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_CODE,
                                            .operation = DT_OPERATION_SESSION_KEEPALIVE,
                                            .times = UINT32_MAX,
                                            .code = DT_UNKNOWN_GROUP});
    fixture_results_wait (lost, 1);
    ck_assert_uint_gt (fake_server_count (server, DT_OPERATION_SESSION_KEEPALIVE), 1);
    dt_client_close (&client);
    fixture_results_destroy (&lost);
    fake_server_destroy (&server);
}
END_TEST

// The flags are the last element of the body.
static bool s_claims_grant (fake_server_t *server, dt_client_t *client, size_t number)
{
    static const uint8_t convert[] = {0xcd, DT_CONVERT >> 8, 0};
    fake_seen_t seen;
    dt_lock_t *lock;
    fake_server_rule (server, (fake_rule_t){.action = FAKE_CODE,
                                            .operation = DT_OPERATION_LOCK,
                                            .times = 1,
                                            .code = DT_LOCK_BY_OTHER});
    ck_assert_int_eq (dt_lock_new (&lock, client, &(dt_lock_options_t){.path = dt_text ("m.l")}),
                      0);
    ck_assert_int_eq (dt_lock_acquire (lock, 0), DT_LOCK_BY_OTHER);
    dt_lock_destroy (&lock);
    ck_assert (fake_server_seen (server, DT_OPERATION_LOCK, number, &seen));
    return memcmp (seen.body + seen.body_bytes - sizeof convert, convert, sizeof convert) == 0;
}

START_TEST (a_lock_request_claims_a_moved_grant_unless_the_client_has_other_sessions)
{
    fake_server_t *server = fake_server_new (1);
    dt_client_t *client = s_connect (server, 20000);
    ck_assert (s_claims_grant (server, client, 0));
    ck_assert_int_eq (dt_client_session_open (client, 5000, NULL, NULL), DT_SUCCESS);
    ck_assert (!s_claims_grant (server, client, 1));
    dt_client_close (&client);
    fake_server_destroy (&server);
}
END_TEST

// The switch lasts for several time limits. DT_DENIED then shows that the client was still asking.
static void s_switch (fake_server_t *server, uint32_t operation)
{
    fake_rule_t rule = s_moved_once (operation);
    rule.times = 30;
    fake_server_rule (server, rule);
    rule = (fake_rule_t){
        .action = FAKE_CODE, .operation = operation, .times = UINT32_MAX, .code = DT_DENIED};
    fake_server_rule (server, rule);
}

START_TEST (a_worker_and_a_lock_waiter_outlast_a_switch)
{
    fake_server_t *server = fake_server_new (1);
    dt_client_t *client = s_connect (server, 20000);
    s_switch (server, DT_OPERATION_TAKE);
    s_switch (server, DT_OPERATION_LOCK);
    const dt_queue_name_t queue = {dt_text ("m.t"), dt_text ("q")};
    dt_worker_t *worker =
        dt_worker_open (client, &queue, NULL, &(dt_call_options_t){.timeout_ms = 200});
    const dt_job_t *job;
    ck_assert_int_eq (dt_worker_next (worker, &job), DT_DENIED);
    ck_assert_int_eq (dt_worker_close (&worker), 0);
    dt_lock_t *lock;
    const dt_lock_options_t options = {.path = dt_text ("m.l"), .lease_ms = 600};
    ck_assert_int_eq (dt_lock_new (&lock, client, &options), 0);
    ck_assert_int_eq (dt_lock_acquire (lock, DT_WAIT_FOREVER), DT_DENIED);
    dt_lock_destroy (&lock);
    dt_client_close (&client);
    fake_server_destroy (&server);
}
END_TEST

static int s_read (dt_client_t *client, bool follows, uint32_t group, bool is_switching)
{
    const dt_call_options_t options = {.group = group, .timeout_ms = 2000};
    const dt_reader_options_t what = {.follow = follows, .read.wait_ms = 1};
    dt_reader_t *reader = dt_reader_open (client, dt_text ("m.t"), &what, &options);
    dt_message_t message;
    dt_reader_progress_t progress;
    const int code = dt_reader_next (reader, &message);
    dt_reader_progress (reader, &progress);
    ck_assert (client_result_is_switching (progress.result) == is_switching);
    dt_reader_close (&reader);
    return code;
}

START_TEST (a_switch_is_an_outage_only_to_a_reader_that_follows)
{
    fake_server_t *server = fake_server_new (1);
    dt_client_t *client = s_connect (server, 20000);
    fake_rule_t rule = s_moved_once (DT_OPERATION_TOPIC_READ);
    rule.times = UINT32_MAX;
    fake_server_rule (server, rule);
    ck_assert_int_eq (s_read (client, true, 0, true), DT_TIMEOUT);
    ck_assert_int_eq (s_read (client, false, 0, true), DT_MOVED);
    ck_assert_int_eq (s_read (client, true, 7, false), DT_MOVED); // It keeps to one group.
    dt_client_close (&client);
    fake_server_destroy (&server);
}
END_TEST

int main (void)
{
    const TTest *const tests[] = {
        a_watch_continues_at_once_at_the_index_that_the_source_names,
        a_watch_keeps_its_index_while_the_target_is_not_ready,
        a_watch_is_away_if_the_target_stays_unready,
        a_watch_is_not_away_while_it_looks_for_a_host_of_the_target,
        a_watch_above_the_subtree_names_the_move_as_the_cause_of_its_gap,
        a_watch_that_lost_a_push_before_the_switch_resumes_in_the_source,
        a_watch_reports_a_gap_unless_a_push_says_that_nothing_was_missed,
        a_freeze_does_not_make_the_pauses_of_a_write_double,
        a_write_without_a_reply_is_repeated_in_the_same_group_after_a_move,
        the_session_of_a_removed_group_is_reported_as_lost,
        a_lock_request_claims_a_moved_grant_unless_the_client_has_other_sessions,
        a_worker_and_a_lock_waiter_outlast_a_switch,
        a_switch_is_an_outage_only_to_a_reader_that_follows,
    };
    return fixture_run ("client_move", tests, sizeof tests / sizeof tests[0]);
}
