// Timers, named producers, change feeds and partitions: with a node, and with a fake one that
// answers on command. See also tests/clients.

#include <poll.h>

#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/dt_client_partition.h"
#include "dtkv/client/dt_client_timer.h"
#include "tests/client/client_fixture.h"
#include "tests/client/node_fixture.h"
#include "tests/run_suite.h"

enum { HOUR_MS = 3600000 };

static dt_server_t *node;
static fake_server_t *fake;
static dt_client_t *client;
static dt_partitioned_t *topic;
static dt_producer_t *producer;
static dt_worker_t *worker;
static const dt_job_t *job;
static dt_notice_t noticed;
static const dt_bytes_t name = {"n", 1}, none;
static const dt_message_t blanks[6];

static void s_notice (void *user, const dt_notice_t *notice)
{
    (void) user;
    noticed = *notice;
}

static void s_open_worker (uint32_t batch)
{
    const dt_worker_options_t how = {
        .batch = batch, .lease_ms = HOUR_MS, .drain = true, .notice = s_notice};
    ck_assert_int_eq (dt_worker_close (&worker), 0);
    noticed = (dt_notice_t){0};
    worker = dt_partitioned_work (topic, name, &how, NULL);
}

// The topic m.p has three partitions in group 5.
static void s_setup (void)
{
    node = node_fixture_start ("groups", "1,5");
    dt_client_options_t options = node_fixture_options (node);
    options.session = true;
    client = fixture_open (&options);
    ck_assert_int_eq (dt_client_mount (client, dt_text ("m"), 5, NULL, NULL), 0);
    ck_assert_int_eq (dt_client_partitioned_add (client, dt_text ("m.p"), 3, NULL, NULL, NULL), 0);
    ck_assert_int_eq (dt_partitioned_open (client, dt_text ("m.p"), NULL, &topic, NULL), 0);
    ck_assert_int_eq (dt_partitioned_queue_add (topic, name, NULL, NULL, false, NULL, NULL), 0);
    s_open_worker (1);
}

static void s_teardown (void)
{
    ck_assert_int_eq (dt_worker_close (&worker), 0);
    dt_producer_close (&producer);
    dt_partitioned_close (&topic);
    dt_client_close (&client);
    if (node) {
        node_fixture_end (&node);
    } else {
        fake_server_destroy (&fake);
    }
}

static dt_bytes_t s_path (uint32_t partition)
{
    return dt_partitioned_path (topic, partition);
}

static int s_partition (dt_bytes_t path)
{
    return ((const char *) path.data)[path.bytes - 1] - '0';
}

static void s_publish (uint32_t partition, size_t count)
{
    ck_assert_int_eq (
        dt_client_publish_many (client, s_path (partition), blanks, count, NULL, NULL, NULL), 0);
}

static dt_queue_t s_queues (void)
{
    dt_queue_t sum = {0};
    for (uint32_t i = 0; i < dt_partitioned_count (topic); i++) {
        const dt_queue_name_t queue = {s_path (i), name};
        dt_consumer_t consumer;
        ck_assert_int_eq (dt_client_queue_get (client, &queue, NULL, &consumer, NULL), 0);
        sum.held += consumer.queue.held;
        sum.failures += consumer.queue.failures;
        sum.waiting_takes += consumer.queue.waiting_takes;
    }
    return sum;
}

START_TEST (timers_work_in_transactions_and_under_guards)
{
    const dt_timer_set_t timer = {name, blanks, 1, .due = {.delay_ms = HOUR_MS}};
    const dt_guard_t lost = {dt_text ("m.lock"), 1};
    const dt_call_options_t guarded = {.guards = &lost, .guard_count = 1};
    ck_assert_int_eq (dt_client_timer_set (client, s_path (0), &timer, &guarded, NULL), DT_FENCED);
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_timer_set (txn, s_path (0), &timer);
    dt_txn_timer_move (txn, s_path (0), name, timer.due);
    dt_txn_publish_later (txn, s_path (0), blanks, 2, timer.due);
    dt_txn_timer_cancel (txn, s_path (0), name);
    ck_assert_int_eq (dt_client_transaction (client, txn, NULL, NULL), 0);
    dt_txn_timer_move (txn, s_path (0), none, timer.due);
    ck_assert_int_eq (dt_client_transaction (client, txn, NULL, NULL), DT_INVALID);
    dt_txn_destroy (&txn);
    dt_result_t *result;
    dt_iterator_t items;
    dt_timer_t left;
    bool more;
    ck_assert_int_eq (dt_client_timer_page (client, s_path (0), none, 1, NULL, &result), 0);
    ck_assert (dt_result_timers (result, &items, &more) && !more && dt_timer_next (&items, &left));
    ck_assert_uint_eq (left.count, 2);
    dt_result_free (&result);
}
END_TEST

START_TEST (a_source_may_be_in_another_group_than_its_topic)
{
    ck_assert_int_eq (dt_client_topic_source (client, s_path (0), dt_text ("k"), NULL, NULL), 0);
    ck_assert_int_eq (dt_client_topic_source (client, s_path (0), dt_text ("m.k"), NULL, NULL), 0);
    ck_assert_int_eq (dt_client_topic_source (client, s_path (0), none, NULL, NULL), 0);
}
END_TEST

START_TEST (other_topics_are_not_taken_for_partitioned_ones)
{
    const dt_position_t position = {s_path (0), dt_text ("partitions"), 2, 0};
    s_publish (0, 2);
    ck_assert_int_eq (dt_client_position_set (client, &position, NULL, NULL), DT_INVALID_KEY);
    ck_assert_int_eq (dt_partitioned_open (client, s_path (0), NULL, &topic, NULL), DT_NOT_FOUND);
    ck_assert_int_eq (dt_client_partitioned_add (client, s_path (0), 2, NULL, NULL, NULL),
                      DT_IS_TOPIC);
    ck_assert_int_eq (dt_client_partitions_set (client, dt_text ("m.p"), 0, NULL, NULL), 0);
    ck_assert_int_eq (dt_client_partitioned_add (client, dt_text ("m.p"), 2, NULL, NULL, NULL),
                      DT_VALUE_EXISTS);
}
END_TEST

START_TEST (each_message_gets_its_offset_in_its_partition)
{
    const dt_message_t keyed[] = {{.key = {"a", 1}}, {.key = {"f", 1}}, {.key = {"a", 1}}};
    dt_published_t published[3];
    uint64_t offsets[4] = {0};
    ck_assert_int_eq (dt_partitioned_publish (topic, keyed, 3, NULL, published, NULL), 0);
    ck_assert (published[2].partition == 1 && published[2].offset == 1 && published[1].offset == 0);
    ck_assert_int_eq (dt_partitioned_producer (topic, name, NULL, &producer, NULL), 0);
    ck_assert_int_eq (dt_producer_publish (producer, blanks, 4, none, offsets, NULL), 0);
    ck_assert (offsets[0] == 1 && offsets[1] == 2 && offsets[2] == 0 && offsets[3] == 2);
}
END_TEST

START_TEST (a_producer_outlasts_its_session)
{
    ck_assert_int_eq (dt_client_topic_add (client, dt_text ("t"), NULL, NULL, NULL), 0);
    ck_assert_int_eq (dt_producer_open (client, dt_text ("t"), name, NULL, &producer, NULL), 0);
    ck_assert_int_eq (dt_client_session_close (client, dt_client_session_id (client), NULL, NULL),
                      0);
    ck_assert_int_eq (dt_producer_publish (producer, blanks, 2, none, NULL, NULL), 0);
    ck_assert_uint_eq (dt_producer_sequence (producer), 2);
}
END_TEST

START_TEST (a_partition_that_is_never_empty_does_not_starve_the_others)
{
    s_publish (0, 1);
    ck_assert_int_eq (dt_worker_next (worker, &job), 0);
    s_publish (1, 1);
    s_publish (2, 1);
    for (unsigned served = 1; served != 7; served |= 1u << s_partition (job->topic)) {
        ck_assert_int_eq (dt_job_release (job, 0, NULL), 0);
        ck_assert_int_eq (dt_worker_next (worker, &job), 0);
        ck_assert_uint_eq (job->attempt, 1);
    }
}
END_TEST

START_TEST (a_worker_holds_jobs_of_one_partition_and_releases_them_when_it_closes)
{
    ck_assert_int_eq (dt_worker_next (worker, &job), DT_NO_MESSAGE);
    s_open_worker (3);
    s_publish (0, 3);
    s_publish (1, 3);
    ck_assert_int_eq (dt_worker_next (worker, &job), 0);
    while (s_queues ().held != 3 || s_queues ().waiting_takes > 0) {
        (void) poll (NULL, 0, 5);
    }
    ck_assert_int_eq (dt_worker_ack (worker, NULL, NULL), 0);
    ck_assert_int_eq (dt_worker_close (&worker), 0);
    ck_assert_uint_eq (s_queues ().held + s_queues ().failures, 0);
}
END_TEST

START_TEST (a_drain_sees_what_its_own_jobs_publish_and_a_removed_queue)
{
    s_publish (0, 1);
    for (uint32_t i = 0; i < 6; i++) {
        ck_assert_int_eq (dt_worker_next (worker, &job), 0);
        ck_assert_int_eq (s_partition (job->topic), i % 3);
        if (i < 5) {
            s_publish ((i + 1) % 3, 1);
        }
        ck_assert_int_eq (dt_job_ack (job, NULL, NULL), 0);
    }
    ck_assert_int_eq (dt_worker_next (worker, &job), DT_NO_MESSAGE);
    const dt_queue_name_t queue = {s_path (1), name};
    ck_assert_int_eq (dt_client_queue_remove (client, &queue, 0, NULL, NULL), 0);
    ck_assert_int_eq (dt_worker_next (worker, &job), DT_NOT_FOUND);
    ck_assert_int_eq (s_partition (dt_worker_topic (worker)), 1);
}
END_TEST

static void s_answer (dt_operation_t operation, uint32_t code, const char *body, uint32_t times)
{
    fake_server_rule (fake, (fake_rule_t){.operation = operation,
                                          .times = times,
                                          .code = code,
                                          .body = body,
                                          .body_bytes = strlen (body)});
}

// The topic has two partitions, and the producer is at the sequence 5.
static void s_setup_fake (void)
{
    fake = fake_server_new (1);
    dt_client_options_t options = fixture_options (fake, NULL);
    options.timeout_ms = options.attempt_timeout_ms = 100000;
    client = fixture_open (&options);
    s_answer (DT_OPERATION_GET, 0, "\x92\x20\xc4\x01\x32", 1);
    s_answer (DT_OPERATION_PRODUCER_OPEN, 0, "\x95\xc4\x01n\x01\x05\xc0\x01", 1);
    ck_assert_int_eq (dt_partitioned_open (client, dt_text ("p"), NULL, &topic, NULL), 0);
    ck_assert_int_eq (dt_producer_open (client, s_path (0), name, NULL, &producer, NULL), 0);
    s_open_worker (1);
}

START_TEST (a_duplicate_is_a_success_only_for_a_retry)
{
    uint64_t offset;
    s_answer (DT_OPERATION_PUBLISH, DT_OUTCOME_UNKNOWN, "\xc0", 1);
    s_answer (DT_OPERATION_PUBLISH, DT_DUPLICATE, "\x09", 2);
    ck_assert_int_eq (dt_producer_publish (producer, blanks, 1, none, &offset, NULL), 0);
    ck_assert_uint_eq (offset, 9);
    ck_assert_int_eq (dt_producer_publish (producer, blanks, 1, none, NULL, NULL), DT_DUPLICATE);
    ck_assert_uint_eq (dt_producer_sequence (producer), 6);
}
END_TEST

START_TEST (a_producer_in_doubt_sends_nothing)
{
    s_answer (DT_OPERATION_PUBLISH, DT_OUTCOME_UNKNOWN, "\xc0", 1);
    s_answer (DT_OPERATION_PUBLISH, DT_TOPIC_FULL, "\xc0", 2);
    ck_assert_int_eq (dt_producer_publish (producer, blanks, 1, none, NULL, NULL), DT_TOPIC_FULL);
    ck_assert (dt_producer_in_doubt (producer));
    ck_assert_int_eq (dt_producer_publish (producer, blanks, 1, none, NULL, NULL),
                      DT_OUTCOME_UNKNOWN);
    ck_assert_uint_eq (fake_server_count (fake, DT_OPERATION_PUBLISH), 2);
}
END_TEST

static bool s_count (void *count, const dt_timer_t *timer)
{
    *(uint64_t *) count += timer->count;
    return true;
}

START_TEST (a_listing_continues_after_the_last_name_and_reports_a_failed_page)
{
    uint64_t count = 0;
    fake_seen_t seen;
    s_answer (DT_OPERATION_TIMER_LIST, 0, "\x92\x91\x95\xc4\x01x\x01\x03\x01\x01\xc3", 1);
    s_answer (DT_OPERATION_TIMER_LIST, DT_NOT_FOUND, "\xc0", 1);
    ck_assert_int_eq (dt_client_timer_list (client, name, s_count, &count, NULL, NULL),
                      DT_NOT_FOUND);
    ck_assert_uint_eq (count, 3);
    ck_assert (fake_server_seen (fake, DT_OPERATION_TIMER_LIST, 1, &seen));
    ck_assert_int_eq (seen.body[seen.body_bytes - 1], 'x');
}
END_TEST

// Token 7 has one job, with a long lease.
static const char one_job[] = "\x97\x01\x07\x01\xce\x01\x01\x01\x01\x01\x02\x01";

static void s_get_fake_job (void)
{
    s_answer (DT_OPERATION_TAKE, 0, one_job, 99);
    s_answer (DT_OPERATION_TAKE_READ, 0, "\x95\x07\x01\x02\x01\x91\x92\x01\x91\xc0", 1);
    s_answer (DT_OPERATION_TAKE_END, 0, "\x01", 99);
    s_answer (DT_OPERATION_SETTLE, 0, "\x01", 1);
    ck_assert_int_eq (dt_worker_next (worker, &job), 0);
}

START_TEST (a_late_take_of_a_silent_partition_is_ended_while_the_application_works)
{
    fake_server_rule (fake, (fake_rule_t){.operation = DT_OPERATION_TAKE,
                                          .times = 1,
                                          .body = one_job,
                                          .body_bytes = strlen (one_job),
                                          .held = true});
    s_answer (DT_OPERATION_TAKE_END, DT_OUTCOME_UNKNOWN, "\xc0", 1);
    s_get_fake_job ();
    fake_server_release (fake);
    ck_assert (fake_server_wait (fake, DT_OPERATION_TAKE_END, 2));
    ck_assert (dt_job_held (job));
}
END_TEST

static void s_stop (void *user, const dt_notice_t *notice)
{
    s_notice (user, notice);
    dt_worker_stop (worker);
}

START_TEST (a_drain_reports_a_failing_partition_instead_of_ending)
{
    static const char empty[] = "\x97\x01\x07\x00\x64\x00\x00\x00";
    fake_server_rule (fake, (fake_rule_t){.operation = DT_OPERATION_TAKE,
                                          .times = 1,
                                          .body = empty,
                                          .body_bytes = sizeof empty - 1});
    fake_server_rule (fake, (fake_rule_t){.operation = DT_OPERATION_TAKE_READ,
                                          .times = 1,
                                          .code = DT_NOT_HELD,
                                          .held = true});
    s_answer (DT_OPERATION_TAKE, DT_READ_ONLY, "\xc0", 9999);
    s_answer (DT_OPERATION_TAKE_END, 0, "\x01", 1);
    ck_assert_int_eq (dt_worker_close (&worker), 0);
    worker = dt_partitioned_work (topic, name,
                                  &(dt_worker_options_t){.drain = true, .notice = s_stop}, NULL);
    ck_assert_int_eq (dt_worker_next (worker, &job), DT_NO_MESSAGE);
    ck_assert (noticed.kind == DT_NOTICE_RETRYING && noticed.number == DT_READ_ONLY);
    fake_seen_t seen;
    ck_assert (fake_server_seen (fake, DT_OPERATION_TAKE, 1, &seen));
    ck_assert_ptr_nonnull (
        memmem (seen.body, seen.body_bytes, noticed.topic.data, noticed.topic.bytes));
    ck_assert (fake_server_wait (fake, DT_OPERATION_TAKE_END, 1));
    fake_server_release (fake);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("client_publishing");
    TCase *real = tcase_create ("node");
    tcase_add_checked_fixture (real, s_setup, s_teardown);
    tcase_add_test (real, timers_work_in_transactions_and_under_guards);
    tcase_add_test (real, a_source_may_be_in_another_group_than_its_topic);
    tcase_add_test (real, other_topics_are_not_taken_for_partitioned_ones);
    tcase_add_test (real, each_message_gets_its_offset_in_its_partition);
    tcase_add_test (real, a_producer_outlasts_its_session);
    tcase_add_test (real, a_partition_that_is_never_empty_does_not_starve_the_others);
    tcase_add_test (real, a_worker_holds_jobs_of_one_partition_and_releases_them_when_it_closes);
    tcase_add_test (real, a_drain_sees_what_its_own_jobs_publish_and_a_removed_queue);
    suite_add_tcase (suite, real);
    TCase *faked = tcase_create ("fake");
    tcase_add_checked_fixture (faked, s_setup_fake, s_teardown);
    tcase_add_test (faked, a_duplicate_is_a_success_only_for_a_retry);
    tcase_add_test (faked, a_producer_in_doubt_sends_nothing);
    tcase_add_test (faked, a_listing_continues_after_the_last_name_and_reports_a_failed_page);
    tcase_add_test (faked, a_late_take_of_a_silent_partition_is_ended_while_the_application_works);
    tcase_add_test (faked, a_drain_reports_a_failing_partition_instead_of_ending);
    suite_add_tcase (suite, faked);
    return run_suite (suite);
}
