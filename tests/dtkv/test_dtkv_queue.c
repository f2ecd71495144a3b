// Work queues in the store: fencing, retries, waiting takes, retention, copies and limits.

#include <check.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "dtkv/core/modules/topics/dtkv_job_copy.h"
#include "dtkv/core/modules/topics/dtkv_takes_gone.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

#define APPLY(operation, code, ...)                                                                \
    ck_assert_int_eq (s_apply (PROTOCOL_##operation, __VA_ARGS__), DTKV_##code)

static kv_fixture_t s_kv;

static __attribute__ ((format (printf, 2, 3))) int s_apply (uint16_t operation, const char *format,
                                                            ...)
{
    char body[512];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (body, sizeof body, format, arguments);
    va_end (arguments);
    return kv_apply_text (&s_kv, operation, body);
}

static dtkv_topics_t *s_topics (void)
{
    return dtkv_store_tree (s_kv.store)->topics;
}

static const dtkv_topic_t *s_topic (void)
{
    return dtkv_topics_at (s_topics (), 0);
}

static const dtkv_queue_t *s_queue (void)
{
    return s_topic ()->queues[0];
}

static uint64_t s_count (protocol_job_state_t state)
{
    return s_queue ()->jobs.sums.counts[state];
}

static const dtkv_job_t *s_job (uint64_t offset)
{
    const dtkv_job_t *job = dtkv_jobs_from (&s_queue ()->jobs, offset);
    ck_assert (job && job->offset == offset);
    return job;
}

static void s_publish (uint32_t count)
{
    dt_buffer_clear (&s_kv.body);
    msgpack_write_array (&s_kv.body, 2);
    msgpack_write_text (&s_kv.body, "t");
    msgpack_write_array (&s_kv.body, count);
    for (uint32_t i = 0; i < count; i++) {
        msgpack_write_array (&s_kv.body, 1);
        msgpack_write_bin (&s_kv.body, "v", 1);
    }
    ck_assert_int_eq (kv_apply (&s_kv, PROTOCOL_PUBLISH), 0);
}

// Returns the token.
static int s_take (int count, int wait_ms)
{
    APPLY (TAKE, SUCCESS, "['t.q' %d %d]", count, wait_ms);
    return (int) s_kv.outcome.index;
}

static void s_pass (uint64_t ms)
{
    kv_clock (&s_kv, dtkv_store_cluster_time_ms (s_kv.store) + ms);
}

// The offset that the leader would copy next, or -1.
static int s_planned_copy (void)
{
    dt_buffer_t plan = {0};
    dt_buffer_t payload = {0};
    const bool is_planned = dtkv_job_copy_plan (
        s_topics (), dtkv_store_cluster_time_ms (s_kv.store), true, &plan, &payload);
    const int offset =
        is_planned ? (int) ((const raft_topic_plan_t *) (void *) plan.data)->page.offset : -1;
    dt_buffer_deinit (&plan);
    dt_buffer_deinit (&payload);
    return offset;
}

static void s_copy (uint64_t queue_id, uint64_t offset, uint32_t bytes)
{
    static const uint8_t value[1024 * 1024] = "copy";
    dt_buffer_clear (&s_kv.body);
    msgpack_write_array (&s_kv.body, 2);
    msgpack_write_text (&s_kv.body, "t");
    protocol_topic_page_write (&(protocol_topic_page_t){.topic = queue_id, .offset = offset}, 1,
                               &s_kv.body);
    msgpack_write_array (&s_kv.body, 2);
    msgpack_write_uint (&s_kv.body, 7);
    msgpack_write_array (&s_kv.body, 1);
    msgpack_write_bin (&s_kv.body, value, bytes);
    ck_assert_int_eq (kv_apply (&s_kv, DTKV_JOB_COPY), 0);
}

static void s_setup (void)
{
    kv_fixture_init (&s_kv, &DTKV_LIMITS_DEFAULT);
    APPLY (TOPIC_SET, SUCCESS, "['t' 1 [0 0 0 1]]");
    APPLY (QUEUE_SET, SUCCESS, "['t.q' 1 []]");
}

// Every state that a test reaches survives a snapshot.
static void s_teardown (void)
{
    dt_buffer_t stream = {0};
    dtkv_store_t *again = NULL;
    dtkv_store_check (s_kv.store);
    kv_snapshot (s_kv.store, 100, &stream);
    ck_assert_int_eq (kv_restore (&stream, 1 + stream.bytes / 500, &DTKV_LIMITS_DEFAULT, &again),
                      0);
    dtkv_store_check (again);
    dtkv_store_destroy (&again);
    dt_buffer_deinit (&stream);
    kv_fixture_deinit (&s_kv);
}

#define BOOK "[[] [[PUBLISH ['t' [['next']]]] [SETTLE ['t.q' %d 0 0]] %s]]"

START_TEST (only_the_current_holder_commits_a_jobs_transaction)
{
    s_publish (1);
    const int first = s_take (1, 0);
    s_kv.context.cluster_time_ms = s_job (0)->due_ms;
    APPLY (TRANSACTION, NOT_HELD, BOOK, first, ""); // No CLOCK entry has come yet.
    APPLY (TAKE_EXTEND, NOT_HELD, "['t.q' %d]", first);
    s_pass (0);
    const int second = s_take (1, 0);
    const uint64_t before = dtkv_store_content_digest (s_kv.store);
    APPLY (TRANSACTION, NOT_HELD, BOOK, first, "");
    APPLY (TRANSACTION, NOT_FOUND, BOOK, second, "[REMOVE ['none']]");
    APPLY (TRANSACTION, NOT_HELD, "[[] [[SETTLE ['t.q' %d 0 0]] [SETTLE ['t.q' %d 1 0]]]]", second,
           second);
    APPLY (SETTLE, NOT_HELD, "['t.q' %d 0 0 2]", second);
    ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), before);
    APPLY (TRANSACTION, SUCCESS, BOOK, second, "");
    APPLY (TRANSACTION, NOT_HELD, BOOK, second, "");
    ck_assert_uint_eq (s_topic ()->first, 1);
    ck_assert_uint_eq (s_topic ()->end, 2);
}
END_TEST

START_TEST (retries_back_off_until_the_job_is_a_dead_letter)
{
    static const uint64_t delays_ms[] = {1000, 2000, 4000, 5000};
    APPLY (QUEUE_SET, SUCCESS_OVERWRITE, "['t.q' 2 [nil nil nil 5000]]");
    s_publish (1);
    for (size_t i = 0; i < 4; i++) {
        APPLY (SETTLE, SUCCESS, "['t.q' %d 3 0]", s_take (1, 0)); // A release does not count.
        APPLY (SETTLE, SUCCESS, "['t.q' %d 1 0]", s_take (1, 0));
        s_pass (delays_ms[i] - 1);
        ck_assert_uint_eq (s_count (PROTOCOL_JOB_DELAYED), 1);
        s_pass (1);
    }
    APPLY (SETTLE, SUCCESS, "['t.q' %d 1 0 1 nil 'why']", s_take (1, 0));
    ck_assert_str_eq (kv_reply (&s_kv), "1");
    s_copy (s_queue ()->id, 0, 4); // Until then, the queue keeps its group awake.
    s_pass (60000);
    ck_assert_uint_eq (s_count (PROTOCOL_JOB_DEAD), 1);
    ck_assert_uint_eq (dtkv_store_due_ms (s_kv.store), UINT64_MAX);
}
END_TEST

START_TEST (the_entry_that_ends_a_session_hands_its_jobs_on_one_by_one)
{
    s_publish (3);
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 5000), 0);
    const uint64_t session = s_kv.context.session_id = s_kv.outcome.index;
    (void) s_take (3, 0);
    s_kv.context.session_id = 0;
    const int other = s_take (10, 20000);
    s_kv.context.session_id = session;
    (void) s_take (10, 20000);
    s_kv.context.session_id = 0;
    if (_i == 0) {
        s_pass (5000);
    } else {
        ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_CLOSE, session), 0);
    }
    ck_assert_uint_eq (s_job (0)->token, other);
    ck_assert_uint_eq (s_job (0)->attempts, 2);
    ck_assert_uint_eq (s_count (PROTOCOL_JOB_READY), 2);
}
END_TEST

static raft_take_verdict_t s_judge_all (void *verdict, uint64_t token, raft_take_state_t state,
                                        bool is_wanted)
{
    (void) is_wanted;
    (void) token;
    (void) state;
    return *(raft_take_verdict_t *) verdict;
}

// The job is handed out between the leader's verdict and its entry.
START_TEST (the_verdict_on_a_take_says_whether_its_attempt_counts)
{
    raft_take_verdict_t verdict = (raft_take_verdict_t) _i;
    const int token = s_take (1, 20000);
    (void) s_take (1, 20000);
    dt_buffer_t payload = {0};
    dtkv_takes_gone_plan (s_topics (), s_judge_all, &verdict, &payload);
    s_publish (1);
    dt_buffer_clear (&s_kv.body);
    dt_buffer_append (&s_kv.body, payload.data, payload.bytes);
    dt_buffer_deinit (&payload);
    ck_assert_int_eq (kv_apply (&s_kv, DTKV_TAKES_GONE), 0);
    ck_assert_uint_eq (s_queue ()->take_count, 0);
    ck_assert_uint_eq (s_job (0)->token, verdict == RAFT_TAKE_STOPS_WAITING ? token + 1 : 0);
    ck_assert_uint_eq (s_job (0)->attempts, verdict != RAFT_TAKE_UNRECEIVED);
    ck_assert_uint_eq (s_job (0)->cause, verdict == RAFT_TAKE_CRASHED ? PROTOCOL_CAUSE_SESSION : 0);
}
END_TEST

START_TEST (the_waiting_takes_of_a_dead_worker_cost_a_job_only_one_attempt)
{
    for (int i = 0; i < 8; i++) {
        (void) s_take (1, 3600000);
    }
    s_publish (1);
    ck_assert_uint_eq (s_count (PROTOCOL_JOB_HELD), 1);
    s_pass (30000);
    ck_assert_uint_eq (s_count (PROTOCOL_JOB_READY), 1);
    ck_assert_uint_eq (s_queue ()->take_count, 0);
}
END_TEST

static void s_start_process (void)
{
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 5000), 0);
    s_kv.context.session_id = s_kv.outcome.index;
}

START_TEST (a_message_that_kills_parallel_workers_is_the_only_dead_letter)
{
    APPLY (QUEUE_SET, SUCCESS_OVERWRITE, "['t.q' 2 [nil %d]]", _i);
    s_publish (8);
    for (int starts = 0; starts < 20; starts++) {
        s_start_process ();
        for (int i = 0; i < 8; i++) {
            (void) s_take (1, 1000);
        }
        while (s_job (3)->token == 0 && s_count (PROTOCOL_JOB_HELD) > 0) {
            const dtkv_job_t *job = dtkv_jobs_find (&s_queue ()->jobs, PROTOCOL_JOB_HELD, 0);
            APPLY (SETTLE, SUCCESS, "['t.q' %" PRIu64 " 0 %" PRIu64 "]", job->token, job->offset);
        }
        s_pass (5000);
    }
    ck_assert_uint_eq (s_count (PROTOCOL_JOB_DEAD), 1);
    ck_assert_uint_eq (s_queue ()->acknowledged, 7);
}
END_TEST

START_TEST (a_suspect_passes_a_session_that_holds_one)
{
    APPLY (QUEUE_SET, SUCCESS_OVERWRITE, "['t.q' 2 [nil 2]]");
    s_publish (2);
    APPLY (TAKE, SUCCESS, "['t.q' 2 0 100]");
    const int other = s_take (1, 1000);
    s_start_process ();
    const int waiting[] = {s_take (1, 1000), s_take (1, 1000), s_take (1, 1000)};
    s_pass (100);
    ck_assert_uint_eq (s_job (1)->token, other);
    s_publish (2);
    ck_assert_uint_eq (s_job (0)->token + s_job (2)->token + s_job (3)->token,
                       waiting[0] + waiting[1] + waiting[2]);
}
END_TEST

START_TEST (stuck_and_dead_jobs_keep_the_topic_only_until_they_are_copied)
{
    s_publish (10);
    const int token = s_take (10, 0);
    s_pass (5000);
    ck_assert_int_eq (s_planned_copy (), -1); // The worker is only slow.
    APPLY (SETTLE, SUCCESS, "['t.q' %d 2 0]", token);
    APPLY (SETTLE, SUCCESS, "['t.q' %d 0 2 8]", token);
    s_copy (s_queue ()->id + 1, 0, 4);
    for (int offset = 0; offset < 2; offset++) {
        ck_assert_uint_eq (s_topic ()->first, offset);
        ck_assert_int_eq (s_planned_copy (), offset);
        s_copy (s_queue ()->id, offset, 4);
    }
    ck_assert_uint_eq (s_topic ()->first, 10);
    APPLY (QUEUE_SET, SUCCESS_OVERWRITE,
           "['t.q' 2 [] 10]"); // A seek to the oldest message skips nothing.
    ck_assert_uint_eq (dtkv_queue_position (s_queue ()), 1);
    ck_assert_int_eq (kv_read_text (&s_kv, PROTOCOL_TAKE_READ, "['t.q' 0 0]"), 0);
    ck_assert_str_eq (kv_reply (&s_kv), "[0 1 1 0 [[7 [\"copy\"]]]]");
}
END_TEST

START_TEST (a_dead_letter_beyond_the_space_for_copies_stays_in_the_topic)
{
    s_publish (70);
    APPLY (SETTLE, SUCCESS, "['t.q' %d 2 0 70]", s_take (70, 0));
    for (uint64_t offset = 0; offset < 70; offset++) {
        s_copy (s_queue ()->id, offset, 1024 * 1024);
    }
    ck_assert_uint_eq (s_topic ()->first, 64);
    ck_assert_int_eq (s_planned_copy (), -1);
    ck_assert_uint_gt (dtkv_store_memory (s_kv.store), DTKV_QUEUE_COPIED_BYTES_MAX);
    APPLY (DEAD_SETTLE, SUCCESS, "['t.q' 0 0 63]");
    ck_assert_int_eq (s_planned_copy (), 64);
}
END_TEST

START_TEST (every_message_that_retention_takes_from_a_queue_is_counted)
{
    APPLY (TOPIC_SET, SUCCESS_OVERWRITE, "['t' 2 [0 0 5]]");
    s_publish (5);
    const int token = s_take (3, 0);
    APPLY (SETTLE, SUCCESS, "['t.q' %d 1 2]", token);
    s_publish (5);
    ck_assert_uint_eq (s_queue ()->missed, 3);
    APPLY (SETTLE, SUCCESS, "['t.q' %d 0 0]", token);
    APPLY (TAKE_END, SUCCESS, "['t.q' %d]", token);
    ck_assert_uint_eq (s_queue ()->missed, 4);
    ck_assert_uint_eq (dtkv_queue_position (s_queue ()), 5);
}
END_TEST

START_TEST (a_queue_stops_at_its_limit_of_dead_letters_and_a_full_group_starves_no_queue)
{
    for (int i = 0; i < 11; i++) {
        s_publish (10000);
    }
    for (const char *name = "qab"; *name; name++) {
        for (int offset = 0; offset < PROTOCOL_DEAD_LETTERS_MAX &&
                             s_topics ()->sums.dead_letters < PROTOCOL_GROUP_JOBS_MAX;
             offset += 1000) {
            APPLY (TAKE, SUCCESS, "['t.%c' 1000]", *name);
            APPLY (SETTLE, SUCCESS, "['t.%c' %" PRIu64 " 2 %d 1000]", *name, s_kv.outcome.index,
                   offset);
        }
    }
    (void) s_take (1, 1000);
    ck_assert_ptr_nonnull (strstr (kv_reply (&s_kv), " 0 30000 0 3 10000]"));
    APPLY (TAKE, SUCCESS, "['t.new' 1000]");
    ck_assert_ptr_nonnull (strstr (kv_reply (&s_kv), " 100 30000 0 4 110000]"));
    for (const char *name = "ab"; *name; name++) {
        APPLY (QUEUE_REMOVE, SUCCESS, "['t.%c']", *name);
    }
    APPLY (DEAD_SETTLE, SUCCESS, "['t.q' 0]");
    ck_assert_uint_eq (s_count (PROTOCOL_JOB_HELD), 1);
}
END_TEST

START_TEST (a_restore_ends_the_waiting_takes)
{
    (void) s_take (1, 1000);
    dtkv_topics_raise_ids (s_topics (), 1000);
    s_publish (1);
    ck_assert_uint_eq (s_count (PROTOCOL_JOB_HELD), 0);
}
END_TEST

START_TEST (a_changed_byte_in_the_records_of_a_queue_is_noticed)
{
    s_publish (2);
    APPLY (SETTLE, SUCCESS, "['t.q' %d 2 0 1 nil 'why']", s_take (2, 0));
    (void) s_take (1, 1000);
    s_copy (s_queue ()->id, 0, 4);
    dt_buffer_t stream = {0};
    kv_snapshot (s_kv.store, 1000, &stream);
    const uint8_t *queue = memmem (stream.data, stream.bytes, "\5\0\0\0\1\0\0\0", 8);
    ck_assert_ptr_nonnull (queue);
    for (size_t bit = 8 * (size_t) (queue - stream.data); bit < 8 * stream.bytes; bit++) {
        dtkv_store_t *store = NULL;
        stream.data[bit / 8] ^= (uint8_t) (1 << bit % 8);
        ck_assert_int_ne (kv_restore (&stream, 50, &DTKV_LIMITS_DEFAULT, &store), 0);
        stream.data[bit / 8] ^= (uint8_t) (1 << bit % 8);
    }
    dt_buffer_deinit (&stream);
}
END_TEST

static const struct {
    uint16_t operation;
    int code;
    const char *body;
} s_refusals[] = {
    {PROTOCOL_TAKE, DTKV_CLIENT_REQ_ERROR, "['t.q' 0]"},
    {PROTOCOL_TAKE, DTKV_CLIENT_REQ_ERROR, "['t.q' 1001]"},
    {PROTOCOL_TAKE, DTKV_CLIENT_REQ_ERROR, "['t.q' 1 0 99]"},
    {PROTOCOL_TAKE, DTKV_NOT_FOUND, "['t.q' 1 0 0 99]"},
    {PROTOCOL_TAKE, DTKV_NOT_FOUND, "['t.new' 1 0 0 99]"},
    {PROTOCOL_TAKE, DTKV_NOT_FOUND, "['none.q' 1]"},
    {PROTOCOL_TAKE, DTKV_NOT_TOPIC, "['t' 1]"},
    {PROTOCOL_TAKE, DTKV_INVALID_KEY, "['' 1]"},
    {PROTOCOL_TAKE, DTKV_WRONG_CONSUMER, "['t.reader' 1]"},
    {PROTOCOL_POSITION_SET, DTKV_WRONG_CONSUMER, "['t.q' 1]"},
    {PROTOCOL_POSITION_SET, DTKV_WRONG_CONSUMER, "['t.q' nil]"},
    {PROTOCOL_REMOVE, DTKV_IS_TOPIC, "['t.q']"},
    {PROTOCOL_QUEUE_REMOVE, DTKV_WRONG_CONSUMER, "['t.reader']"},
    {PROTOCOL_QUEUE_SET, DTKV_IS_TOPIC, "['t.q' 1 [500]]"},
    {PROTOCOL_QUEUE_SET, DTKV_SUCCESS_OVERWRITE, "['t.q' 3 [500] 2]"},
    {PROTOCOL_TOPIC_SET, DTKV_SUCCESS_OVERWRITE, "['t' 3 [5000]]"},
    {PROTOCOL_QUEUE_SET, DTKV_NOT_FOUND, "['t.new' 2 []]"},
    {PROTOCOL_QUEUE_SET, DTKV_CLIENT_REQ_ERROR, "['t.new' 0 [500 1 1 1 0]]"},
    {PROTOCOL_QUEUE_SET, DTKV_TRIMMED, "['t.new' 0 [] 0]"},
    {PROTOCOL_QUEUE_SET, DTKV_BEYOND_END, "['t.q' 0 [500] 3]"},
    {PROTOCOL_SETTLE, DTKV_NOT_HELD, "['t.q' 0 0 1]"},
    {PROTOCOL_SETTLE, DTKV_CLIENT_REQ_ERROR, "['t.q' 1 0 1 1 500]"},
    {PROTOCOL_SETTLE, DTKV_CLIENT_REQ_ERROR, "['t.q' 1 3 1 1 nil 'why']"},
    {PROTOCOL_TRANSACTION, DTKV_CLIENT_REQ_ERROR, "[[] [[TAKE ['t.q' 1]]]]"},
    {DTKV_JOB_COPY, DTKV_CLIENT_REQ_ERROR, "['t' [2 0 0 1 [[7 []]]]]"},
};

START_TEST (a_refused_request_leaves_the_queue_as_it_was)
{
    s_publish (2);
    APPLY (TOPIC_TRIM, SUCCESS, "['t' 1]");
    APPLY (POSITION_SET, SUCCESS, "['t.reader' 1]");
    APPLY (TAKE_END, SUCCESS, "['t.q' %d]", s_take (1, 0));
    const uint64_t before = dtkv_store_content_digest (s_kv.store);
    ck_assert_int_eq (kv_apply_text (&s_kv, s_refusals[_i].operation, s_refusals[_i].body),
                      s_refusals[_i].code);
    ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), before);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("queue");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, only_the_current_holder_commits_a_jobs_transaction);
    tcase_add_test (tcase, retries_back_off_until_the_job_is_a_dead_letter);
    tcase_add_loop_test (tcase, the_entry_that_ends_a_session_hands_its_jobs_on_one_by_one, 0, 2);
    tcase_add_loop_test (tcase, the_verdict_on_a_take_says_whether_its_attempt_counts,
                         RAFT_TAKE_STOPS_WAITING, RAFT_TAKE_CRASHED + 1);
    tcase_add_test (tcase, the_waiting_takes_of_a_dead_worker_cost_a_job_only_one_attempt);
    tcase_add_loop_test (tcase, a_message_that_kills_parallel_workers_is_the_only_dead_letter, 2,
                         6);
    tcase_add_test (tcase, a_suspect_passes_a_session_that_holds_one);
    tcase_add_test (tcase, stuck_and_dead_jobs_keep_the_topic_only_until_they_are_copied);
    tcase_add_test (tcase, a_dead_letter_beyond_the_space_for_copies_stays_in_the_topic);
    tcase_add_test (tcase, every_message_that_retention_takes_from_a_queue_is_counted);
    tcase_add_test (tcase,
                    a_queue_stops_at_its_limit_of_dead_letters_and_a_full_group_starves_no_queue);
    tcase_add_test (tcase, a_restore_ends_the_waiting_takes);
    tcase_add_test (tcase, a_changed_byte_in_the_records_of_a_queue_is_noticed);
    tcase_add_loop_test (tcase, a_refused_request_leaves_the_queue_as_it_was, 0,
                         sizeof s_refusals / sizeof *s_refusals);
    Suite *suite = suite_create ("dtkv_queue");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
