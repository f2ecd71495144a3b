// The worker: with a node, and with a fake one that answers on command. See also tests/clients.

#include <poll.h>
#include <pthread.h>
#include <signal.h>

#include "dtkv/client/dt_client_work.h"
#include "tests/client/client_fixture.h"
#include "tests/client/node_fixture.h"
#include "tests/run_suite.h"

static dt_server_t *node;
static fake_server_t *fake;
static dt_client_t *client;
static dt_worker_t *worker;
static const dt_job_t *jobs;
static uint64_t notices[DT_NOTICE_DAMAGED + 1];
static const dt_queue_name_t queue = {{"t", 1}, {"q", 1}};

static void s_notice (void *user, const dt_notice_t *notice)
{
    (void) user;
    notices[notice->kind] = notice->number;
}

static void s_open (const dt_client_options_t *options)
{
    const dt_worker_options_t how = {.batch = 5, .lease_ms = 3600000, .notice = s_notice};
    memset (notices, 0, sizeof notices);
    client = fixture_open (options);
    worker = dt_worker_open (client, &queue, &how, NULL);
}

// The message at offset N has N headers, and the first is named after the Nth letter.
static void s_setup (void)
{
    node = node_fixture_start (NULL, NULL);
    dt_client_options_t options = node_fixture_options (node);
    options.session = true;
    s_open (&options);
    ck_assert_int_eq (dt_client_topic_ensure (client, queue.topic, NULL, NULL, NULL), 0);
    for (uint32_t i = 0; i < 5; i++) {
        const dt_header_t headers[4] = {{.name = {&"abcde"[i], 1}}};
        const dt_message_t message = {.headers = headers, .header_count = i};
        ck_assert_int_eq (dt_client_publish (client, queue.topic, &message, NULL, NULL, NULL), 0);
    }
}

static void s_teardown (void)
{
    ck_assert_int_eq (dt_worker_close (&worker), 0);
    dt_client_close (&client);
    node_fixture_end (&node);
}

static dt_queue_t s_queue (void)
{
    dt_consumer_t consumer;
    ck_assert_int_eq (dt_client_queue_get (client, &queue, NULL, &consumer, NULL), 0);
    return consumer.queue;
}

START_TEST (one_request_acknowledges_the_rest_of_a_batch)
{
    size_t count;
    ck_assert_int_eq (dt_worker_next_batch (worker, &jobs, &count), 0);
    ck_assert_uint_eq (count, 5);
    for (size_t i = 1; i < count; i++) {
        ck_assert_mem_eq (jobs[i].message.headers[0].name.data, &"abcde"[i], 1);
    }
    ck_assert_int_eq (dt_job_reject (&jobs[2], dt_text ("bad"), NULL), 0);
    const uint64_t writes = dt_client_writes (client);
    ck_assert_int_eq (dt_worker_ack (worker, NULL, NULL), 0);
    ck_assert_int_eq (dt_worker_ack (worker, NULL, NULL), DT_NOT_HELD);
    ck_assert_int_eq (dt_worker_close (&worker), 0);
    ck_assert_uint_eq (dt_client_writes (client), writes + 1);
    ck_assert_uint_eq (s_queue ().acknowledged, 4);
}
END_TEST

START_TEST (a_commit_settles_only_if_its_conditions_hold)
{
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_exists (txn, dt_text ("k"));
    dt_txn_else (txn);
    dt_txn_put (txn, dt_text ("k"), dt_text ("v"), 0);
    ck_assert_int_eq (dt_worker_next (worker, &jobs), 0);
    for (uint64_t round = 0; round < 2; round++) {
        ck_assert_int_eq (dt_worker_commit (worker, txn, NULL, NULL), 0);
        ck_assert_uint_eq (s_queue ().acknowledged, round);
        ck_assert (dt_job_held (jobs) == (round == 0));
    }
    dt_txn_destroy (&txn);
}
END_TEST

START_TEST (unsettled_jobs_fail_also_beside_one_that_was_settled_elsewhere)
{
    size_t count;
    ck_assert_int_eq (dt_worker_next_batch (worker, &jobs, &count), 0);
    const dt_settle_t ack = {.token = jobs->token, .offset = 1};
    ck_assert_int_eq (dt_client_settle (client, &queue, &ack, NULL, NULL), 0);
    dt_worker_stop (worker);
    ck_assert_int_eq (dt_worker_next (worker, &jobs), DT_NO_MESSAGE);
    ck_assert_uint_eq (s_queue ().failures, 4);
    ck_assert_uint_eq (notices[DT_NOTICE_UNSETTLED], 4);
}
END_TEST

START_TEST (the_rest_of_a_lost_batch_is_not_given)
{
    ck_assert_int_eq (dt_worker_next (worker, &jobs), 0);
    const dt_queue_start_t last = {DT_FROM_END, 1};
    ck_assert_int_eq (dt_client_queue_seek (client, &queue, &last, NULL, NULL),
                      DT_SUCCESS_OVERWRITE);
    ck_assert_int_eq (dt_job_ack (jobs, NULL, NULL), DT_NOT_HELD);
    ck_assert_int_eq (dt_worker_next (worker, &jobs), 0);
    ck_assert_uint_eq (jobs->message.offset, 4);
}
END_TEST

START_TEST (a_lost_session_is_noticed_long_before_the_lease_ends)
{
    ck_assert_int_eq (dt_worker_next (worker, &jobs), 0);
    ck_assert_int_eq (dt_client_session_close (client, dt_client_session_id (client), NULL, NULL),
                      0);
    (void) dt_client_put (client, dt_text ("k"), dt_text ("v"), NULL, NULL);
    while (dt_job_held (jobs)) {
        (void) poll (NULL, 0, 5);
    }
    ck_assert_int_eq (dt_worker_next (worker, &jobs), 0);
    ck_assert_uint_eq (jobs->attempt, 2);
    ck_assert_uint_eq (notices[DT_NOTICE_UNSETTLED], 4);
}
END_TEST

START_TEST (the_job_timeout_fails_the_given_job_and_releases_the_others)
{
    const dt_worker_options_t how = {.batch = 3, .lease_ms = 3600000, .job_timeout_ms = 1};
    dt_worker_t *slow = dt_worker_open (client, &queue, &how, NULL);
    ck_assert_int_eq (dt_worker_next (slow, &jobs), 0);
    while (s_queue ().held > 0) {
        (void) poll (NULL, 0, 5);
    }
    ck_assert_int_eq (dt_job_extend (jobs, NULL), DT_NOT_HELD);
    ck_assert (!dt_worker_retry (slow, DT_TIMEOUT));
    ck_assert_int_eq (dt_worker_close (&slow), 0);
    ck_assert_uint_eq (s_queue ().failures, 1);
}
END_TEST

START_TEST (a_job_that_is_not_at_fault_is_retried_and_released_at_a_stop)
{
    ck_assert_int_eq (dt_worker_next (worker, &jobs), 0);
    ck_assert (!dt_worker_retry (worker, DT_SUCCESS) && !dt_worker_retry (worker, DT_NOT_FOUND));
    ck_assert (dt_worker_retry (worker, DT_TOPIC_FULL));
    ck_assert_uint_eq (notices[DT_NOTICE_RETRYING], DT_TOPIC_FULL);
    ck_assert (dt_worker_retry (worker, DT_READ_ONLY));
    dt_worker_stop (worker);
    ck_assert (!dt_worker_retry (worker, DT_TOPIC_FULL) && !dt_job_held (jobs));
    ck_assert_str_eq (dt_code_text (dt_worker_next (worker, &jobs)), "there is no message");
    ck_assert_uint_eq (s_queue ().held + s_queue ().failures, 0);
}
END_TEST

static void s_start_taking_ahead (uint32_t batch)
{
    size_t count;
    ck_assert_int_eq (dt_worker_close (&worker), 0);
    const dt_worker_options_t how = {.batch = batch, .lease_ms = 3600000, .drain = true};
    worker = dt_worker_open (client, &queue, &how, NULL);
    dt_worker_take_ahead (worker);
    ck_assert_int_eq (dt_worker_next_batch (worker, &jobs, &count), 0);
}

START_TEST (an_acknowledgement_takes_the_next_job)
{
    s_start_taking_ahead (1);
    for (uint64_t i = 0; i < 5; i++) {
        ck_assert_int_eq (_i ? dt_worker_ack (worker, NULL, NULL) : dt_job_ack (jobs, NULL, NULL),
                          0);
        ck_assert_int_eq (dt_job_ack (jobs, NULL, NULL), DT_NOT_HELD);
        ck_assert_uint_eq (jobs->message.header_count, i);
        ck_assert_uint_eq (s_queue ().acknowledged, i + 1);
        ck_assert_uint_eq (s_queue ().held, i < 4);
        ck_assert_int_eq (dt_worker_next (worker, &jobs), i < 4 ? 0 : DT_NO_MESSAGE);
    }
}
END_TEST

START_TEST (jobs_that_were_taken_ahead_lose_no_attempt_at_a_stop)
{
    s_start_taking_ahead ((uint32_t) _i);
    ck_assert_int_eq (dt_worker_ack (worker, NULL, NULL), 0);
    ck_assert_uint_eq (s_queue ().held, _i);
    s_start_taking_ahead (1);
    ck_assert_uint_eq (jobs->message.offset, _i);
    ck_assert_uint_eq (jobs->attempt, 1);
    dt_worker_stop (worker);
    ck_assert_int_eq (dt_job_ack (jobs, NULL, NULL), 0);
    ck_assert_uint_eq (s_queue ().held, 0);
}
END_TEST

START_TEST (a_refused_acknowledgement_gives_the_next_job_back)
{
    s_start_taking_ahead (1);
    const dt_settle_t ack = {.token = jobs->token};
    ck_assert_int_eq (dt_client_settle (client, &queue, &ack, NULL, NULL), 0);
    ck_assert_int_eq (dt_job_ack (jobs, NULL, NULL), DT_NOT_HELD);
    ck_assert_uint_eq (s_queue ().held + s_queue ().failures, 0);
}
END_TEST

static void s_answer (dt_operation_t operation, uint32_t code, const char *body, bool held)
{
    fake_server_rule (fake, (fake_rule_t){.operation = operation,
                                          .times = 1,
                                          .code = code,
                                          .body = body,
                                          .body_bytes = strlen (body),
                                          .held = held});
}

// Token 7 has 2 jobs for 100 ms, or for long. The queue has missed 9 messages, and is blocked.
static const char short_take[] = "\x97\x01\x07\x02\x64\x09\x03\x02";
static const char long_take[] = "\x97\x01\x07\x02\xce\x01\x01\x01\x01\x09\x03\x02";

static void s_setup_fake (void)
{
    fake = fake_server_new (1);
    dt_client_options_t options = fixture_options (fake, NULL);
    options.timeout_ms = options.attempt_timeout_ms = 30000;
    s_open (&options);
    s_answer (DT_OPERATION_TAKE_READ, 0, "\x95\x07\x01\x03\x01\x92\x92\x01\x91\xc0\x92\x01\x91\xc0",
              false);
    s_answer (DT_OPERATION_TAKE_END, 0, "\x02", false);
}

static void s_teardown_fake (void)
{
    ck_assert_int_eq (dt_worker_close (&worker), 0);
    dt_client_close (&client);
    fake_server_destroy (&fake);
}

static void *s_stop_during_take (void *user)
{
    (void) fake_server_wait (fake, DT_OPERATION_TAKE, 1);
    dt_worker_stop (worker);
    fake_server_release (fake);
    return user;
}

START_TEST (a_take_that_is_answered_after_the_stop_is_ended)
{
    s_answer (DT_OPERATION_TAKE, 0, long_take, true);
    pthread_t thread;
    ck_assert_int_eq (pthread_create (&thread, NULL, s_stop_during_take, NULL), 0);
    ck_assert_int_eq (dt_worker_next (worker, &jobs), DT_NO_MESSAGE);
    pthread_join (thread, NULL);
    ck_assert_uint_eq (fake_server_count (fake, DT_OPERATION_TAKE_END), 1);
    ck_assert_uint_eq (notices[DT_NOTICE_MISSED], 9);
    ck_assert_uint_eq (notices[DT_NOTICE_BLOCKED], DT_BLOCKED_DEAD);
}
END_TEST

static void *s_release_after_the_end (void *user)
{
    (void) fake_server_wait (fake, DT_OPERATION_TAKE_END, 1);
    fake_server_release (fake);
    return user;
}

// The held page has jobs, as if they had been published just before the take ended.
START_TEST (a_drain_ends_its_waiting_take_when_others_have_finished)
{
    static const char waiting[] = "\x97\x01\x07\x00\xce\x01\x01\x01\x01\x00\x00\x01";
    static const char drained[] = "\x97\x01\x00\x00\x64\x00\x00\x00";
    static const char topic[] = "\x9a\x01\x00\x05\x00\x00\x95\x00\x00\x00\x00\x00"
                                "\x91\x94\xc4\x01q\x05\x00"
                                "\x9d\x01\x05\x00\x00\x00\x00\x05\x00\x00\x01\x00\x00"
                                "\x97\x64\x01\x00\x00\x01\x00\x00\x00\x00\xc0";
    fake_server_rule (fake, (fake_rule_t){.operation = DT_OPERATION_TOPIC_GET,
                                          .times = 1,
                                          .body = topic,
                                          .body_bytes = sizeof topic - 1});
    fake_server_rule (fake, (fake_rule_t){.operation = DT_OPERATION_TAKE,
                                          .times = 1,
                                          .body = waiting,
                                          .body_bytes = sizeof waiting - 1});
    fake_server_rule (fake, (fake_rule_t){.operation = DT_OPERATION_TAKE,
                                          .times = 1,
                                          .body = drained,
                                          .body_bytes = sizeof drained - 1});
    // Use up the fixture's answer.
    ck_assert_int_eq (
        dt_client_take_read (client, &queue, &(dt_take_read_t){.token = 7}, NULL, NULL), 0);
    s_answer (DT_OPERATION_TAKE_READ, 0, "\x95\x07\x01\x02\x01\x91\x92\x01\x91\xc0", true);
    ck_assert_int_eq (dt_worker_close (&worker), 0);
    worker = dt_worker_open (client, &queue, &(dt_worker_options_t){.drain = true}, NULL);
    pthread_t thread;
    ck_assert_int_eq (pthread_create (&thread, NULL, s_release_after_the_end, NULL), 0);
    ck_assert_int_eq (dt_worker_next (worker, &jobs), DT_NO_MESSAGE);
    pthread_join (thread, NULL);
    ck_assert_uint_eq (fake_server_count (fake, DT_OPERATION_TAKE_END), 1);
}
END_TEST

START_TEST (a_message_that_came_with_its_take_is_not_read_and_a_refused_take_fails_no_ack)
{
    s_answer (DT_OPERATION_TAKE, 0,
              "\x98\x01\x07\x01\xce\x01\x01\x01\x01\x09\x03\x02"
              "\x95\x07\x01\x06\x05\x91\x92\x01\x91\xc0",
              false);
    dt_worker_take_ahead (worker);
    ck_assert_int_eq (dt_worker_next (worker, &jobs), 0);
    ck_assert_uint_eq (jobs->message.offset, 5);
    s_answer (DT_OPERATION_TAKE, DT_DENIED, "\xc0", false);
    s_answer (DT_OPERATION_SETTLE, 0, "\x01", false);
    ck_assert_int_eq (dt_job_ack (jobs, NULL, NULL), 0);
    ck_assert (!dt_job_held (jobs));
    ck_assert_uint_eq (fake_server_count (fake, DT_OPERATION_TAKE), 2);
    ck_assert_uint_eq (fake_server_count (fake, DT_OPERATION_TAKE_READ), 0);
}
END_TEST

START_TEST (a_next_job_that_cannot_be_given_back_is_reported)
{
    const char *take = "\x98\x01\x07\x01\xce\x01\x01\x01\x01\x09\x03\x02"
                       "\x95\x07\x01\x06\x05\x91\x92\x01\x91\xc0";
    ck_assert_int_eq (dt_client_take_end (client, &queue, 7, NULL, NULL),
                      0); // The fixture's answer.
    s_answer (DT_OPERATION_TAKE, 0, take, false);
    dt_worker_take_ahead (worker);
    ck_assert_int_eq (dt_worker_next (worker, &jobs), 0);
    s_answer (DT_OPERATION_SETTLE, DT_DENIED, "\xc0", false);
    s_answer (DT_OPERATION_TAKE, 0, take, false);
    s_answer (DT_OPERATION_TAKE_END, _i ? DT_DENIED : 0, _i ? "\xc0" : "\x01", false);
    ck_assert_int_eq (dt_job_ack (jobs, NULL, NULL), DT_DENIED);
    ck_assert_uint_eq (notices[DT_NOTICE_UNSETTLED], _i);
    s_answer (DT_OPERATION_SETTLE, 0, "\x01", false);
}
END_TEST

START_TEST (a_take_whose_reply_is_lost_keeps_its_number_past_its_timeout)
{
    ck_assert_int_eq (dt_worker_close (&worker), 0);
    dt_client_close (&client);
    dt_client_options_t options = fixture_options (fake, NULL);
    options.session = true;
    client = fixture_open (&options);
    worker = dt_worker_open (client, &queue, NULL, &(dt_call_options_t){.timeout_ms = 200});
    fake_server_rule (
        fake, (fake_rule_t){.action = FAKE_IGNORE, .operation = DT_OPERATION_TAKE, .times = 1});
    s_answer (DT_OPERATION_TAKE, DT_NOT_FOUND, "\xc0", false);
    ck_assert_int_eq (dt_worker_next (worker, &jobs), DT_NOT_FOUND);
    fake_seen_t first, second;
    ck_assert (fake_server_seen (fake, DT_OPERATION_TAKE, 0, &first));
    ck_assert (fake_server_seen (fake, DT_OPERATION_TAKE, 1, &second));
    ck_assert_uint_ne (first.session_seq, 0);
    ck_assert_uint_eq (second.session_seq, first.session_seq);
}
END_TEST

START_TEST (a_graceful_stop_releases_jobs_through_an_outage_until_the_final_stop)
{
    ck_assert_int_eq (dt_client_take_end (client, &queue, 7, NULL, NULL), 0);
    s_answer (DT_OPERATION_TAKE, 0, long_take, false);
    s_answer (DT_OPERATION_TAKE_END, DT_READ_ONLY, "\xc0", false);
    s_answer (DT_OPERATION_TAKE_END, 0, "\x02", false);
    ck_assert_int_eq (dt_worker_next (worker, &jobs), 0);
    dt_worker_stop_gracefully (worker);
    if (_i) {
        dt_worker_stop (worker);
    }
    ck_assert_int_eq (dt_worker_next (worker, &jobs), DT_NO_MESSAGE);
    ck_assert_int_eq (dt_worker_close (&worker), _i ? DT_READ_ONLY : 0);
    ck_assert_uint_eq (fake_server_count (fake, DT_OPERATION_TAKE_END), _i ? 2 : 3);
    ck_assert_uint_eq (fake_server_count (fake, DT_OPERATION_SETTLE), 0);
}
END_TEST

START_TEST (a_job_that_could_not_be_failed_is_not_released)
{
    s_answer (DT_OPERATION_TAKE, 0, long_take, false);
    s_answer (DT_OPERATION_SETTLE, DT_ERROR, "\xc0", false);
    ck_assert_int_eq (dt_worker_next (worker, &jobs), 0);
    ck_assert_int_eq (_i ? dt_worker_next (worker, &jobs) : dt_worker_close (&worker), DT_ERROR);
    ck_assert_uint_eq (fake_server_count (fake, DT_OPERATION_TAKE_END), 0);
}
END_TEST

START_TEST (the_lease_is_extended_in_the_background_also_after_a_failure)
{
    s_answer (DT_OPERATION_TAKE, 0, short_take, false);
    s_answer (DT_OPERATION_TAKE_EXTEND, _i ? DT_READ_ONLY : DT_OUTCOME_UNKNOWN, "\xc0", false);
    fake_server_rule (fake, (fake_rule_t){.operation = DT_OPERATION_TAKE_EXTEND, .times = 9999});
    s_answer (DT_OPERATION_SETTLE, 0, "\x01", false);
    ck_assert_int_eq (dt_worker_next (worker, &jobs), 0);
    ck_assert (fake_server_wait (fake, DT_OPERATION_TAKE_EXTEND, 5));
    ck_assert (dt_job_held (jobs));
}
END_TEST

static void s_stop_at_signal (int number)
{
    (void) number;
    dt_worker_stop (worker);
}

static void *s_stop_in_thread (void *user)
{
    dt_worker_stop (worker);
    return user;
}

START_TEST (only_a_stop_from_outside_releases_an_unsettled_job)
{
    sigset_t usual;
    sigemptyset (&usual);
    sigaddset (&usual, SIGUSR1);
    pthread_sigmask (SIG_BLOCK, &usual, NULL);
    ck_assert_int_eq (dt_worker_next (worker, &jobs), 0);
    if (_i == 0) {
        dt_worker_stop (worker);
    } else if (_i == 1) {
        sigaction (SIGUSR2, &(struct sigaction){.sa_handler = s_stop_at_signal}, NULL);
        ck_assert_int_eq (raise (SIGUSR2), 0);
    } else {
        pthread_t thread;
        ck_assert_int_eq (pthread_create (&thread, NULL, s_stop_in_thread, NULL), 0);
        pthread_join (thread, NULL);
    }
    ck_assert_int_eq (dt_worker_close (&worker), 0);
    ck_assert_uint_eq (s_queue ().held, 0);
    ck_assert_uint_eq (s_queue ().failures, _i == 0);
}
END_TEST

static void s_work_by_priority (const dt_call_options_t *options)
{
    ck_assert_int_eq (dt_worker_close (&worker), 0);
    const dt_worker_options_t how = {.batch = 2, .notice = s_notice};
    worker =
        dt_worker_open_by_priority (client, (dt_queue_name_t[]){queue, queue}, 2, &how, options);
}

START_TEST (a_worker_of_several_queues_releases_jobs_through_an_outage)
{
    ck_assert_int_eq (dt_client_take_end (client, &queue, 7, NULL, NULL), 0);
    s_work_by_priority (NULL);
    s_answer (DT_OPERATION_TAKE, 0, long_take, false);
    for (int i = 0; i < 3; i++) {
        s_answer (DT_OPERATION_TAKE_END, DT_READ_ONLY, "\xc0", false);
    }
    s_answer (DT_OPERATION_TAKE_END, 0, "\x02", false);
    ck_assert_int_eq (dt_worker_next (worker, &jobs), 0);
    dt_worker_stop_gracefully (worker);
    if (_i) {
        ck_assert_int_eq (dt_worker_next (worker, &jobs), DT_NO_MESSAGE);
        dt_worker_stop (worker);
    }
    ck_assert_int_eq (dt_worker_close (&worker), 0);
}
END_TEST

static void *s_stop_at_second_take (void *user)
{
    (void) fake_server_wait (fake, DT_OPERATION_TAKE, 2);
    dt_worker_stop_gracefully (worker);
    return user;
}

START_TEST (a_stopped_worker_of_several_queues_ends_a_take_whose_reply_was_lost)
{
    ck_assert_int_eq (dt_worker_close (&worker), 0);
    dt_client_close (&client);
    dt_client_options_t options = fixture_options (fake, NULL);
    options.session = true;
    client = fixture_open (&options);
    s_work_by_priority (&(dt_call_options_t){.timeout_ms = 1000});
    s_answer (DT_OPERATION_TAKE, 0, long_take, false);
    for (int i = 0; i < 2; i++) {
        s_answer (DT_OPERATION_SETTLE, 0, "\x01", false);
        ck_assert_int_eq (dt_worker_next (worker, &jobs), 0);
        ck_assert_int_eq (dt_job_ack (jobs, NULL, NULL), 0);
    }
    fake_server_rule (
        fake, (fake_rule_t){.action = FAKE_IGNORE, .operation = DT_OPERATION_TAKE, .times = 2});
    s_answer (DT_OPERATION_TAKE, 0, long_take, false);
    pthread_t thread;
    ck_assert_int_eq (pthread_create (&thread, NULL, s_stop_at_second_take, NULL), 0);
    ck_assert_int_eq (dt_worker_next (worker, &jobs), DT_NO_MESSAGE);
    pthread_join (thread, NULL);
    ck_assert_uint_eq (fake_server_count (fake, DT_OPERATION_TAKE_END), 1);
}
END_TEST

int main (void)
{
    TCase *real = tcase_create ("node");
    tcase_add_checked_fixture (real, s_setup, s_teardown);
    tcase_add_test (real, one_request_acknowledges_the_rest_of_a_batch);
    tcase_add_test (real, a_commit_settles_only_if_its_conditions_hold);
    tcase_add_test (real, unsettled_jobs_fail_also_beside_one_that_was_settled_elsewhere);
    tcase_add_test (real, the_rest_of_a_lost_batch_is_not_given);
    tcase_add_test (real, a_lost_session_is_noticed_long_before_the_lease_ends);
    tcase_add_test (real, the_job_timeout_fails_the_given_job_and_releases_the_others);
    tcase_add_test (real, a_job_that_is_not_at_fault_is_retried_and_released_at_a_stop);
    tcase_add_loop_test (real, an_acknowledgement_takes_the_next_job, 0, 2);
    tcase_add_loop_test (real, jobs_that_were_taken_ahead_lose_no_attempt_at_a_stop, 1, 3);
    tcase_add_test (real, a_refused_acknowledgement_gives_the_next_job_back);
    tcase_add_loop_test (real, only_a_stop_from_outside_releases_an_unsettled_job, 0, 3);
    TCase *faked = tcase_create ("fake");
    tcase_add_checked_fixture (faked, s_setup_fake, s_teardown_fake);
    tcase_add_test (faked, a_take_that_is_answered_after_the_stop_is_ended);
    tcase_add_test (faked, a_drain_ends_its_waiting_take_when_others_have_finished);
    tcase_add_loop_test (faked, a_next_job_that_cannot_be_given_back_is_reported, 0, 2);
    tcase_add_loop_test (
        faked, a_graceful_stop_releases_jobs_through_an_outage_until_the_final_stop, 0, 2);
    tcase_add_test (faked, a_take_whose_reply_is_lost_keeps_its_number_past_its_timeout);
    tcase_add_loop_test (faked, a_job_that_could_not_be_failed_is_not_released, 0, 2);
    tcase_add_loop_test (faked, the_lease_is_extended_in_the_background_also_after_a_failure, 0, 2);
    tcase_add_test (faked,
                    a_message_that_came_with_its_take_is_not_read_and_a_refused_take_fails_no_ack);
    tcase_add_loop_test (faked, a_worker_of_several_queues_releases_jobs_through_an_outage, 0, 2);
    tcase_add_test (faked, a_stopped_worker_of_several_queues_ends_a_take_whose_reply_was_lost);
    Suite *suite = suite_create ("client_work");
    suite_add_tcase (suite, real);
    suite_add_tcase (suite, faked);
    return run_suite (suite);
}
