// Backlogs that are larger than a queue's window, turns, rates, jitter, cancellation and the oldest job.
//
// The topic is "a", and its queue "a.q". Each test checks every job that is handed out against s_messages.

#include <check.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_level.h"
#include "base/dt_random.h"
#include "dtkv/core/modules/topics/dtkv_job_copy.h"
#include "tests/dtkv/kv_topic_move.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

#define APPLY(operation, code, ...)                                                                \
    ck_assert_int_eq (s_apply (PROTOCOL_##operation, __VA_ARGS__), DTKV_##code)

// The settings from order-by-key on.
#define SET(...)                                                                                   \
    APPLY (QUEUE_SET, SUCCESS_OVERWRITE, "['a.q' 2 [nil nil nil nil nil nil " __VA_ARGS__)

enum { MESSAGES_MAX = 300000, HOUR_MS = 3600000 };

static kv_group_t s_groups[2];
static kv_topic_move_t s_move; // Its source has the topic.
static struct {
    int key;
    bool is_finished;
} s_messages[MESSAGES_MAX];

static kv_fixture_t *s_kv (void)
{
    return &s_move.source->kv;
}

static __attribute__ ((format (printf, 2, 3))) int s_apply (uint16_t operation, const char *format,
                                                            ...)
{
    char body[256];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (body, sizeof body, format, arguments);
    va_end (arguments);
    return kv_apply_text (s_kv (), operation, body);
}

static const dtkv_topic_t *s_topic (void)
{
    return dtkv_topics_find (kv_group_topics (s_move.source), (const uint8_t *) "a", 1);
}

static const dtkv_queue_t *s_queue (void)
{
    return s_topic ()->queues[0];
}

static uint64_t s_now_ms (void)
{
    return dtkv_store_cluster_time_ms (s_kv ()->store);
}

static protocol_blocked_t s_blocked (void)
{
    return dtkv_queue_explain (s_queue (), s_topic ()->end, s_now_ms (),
                               dtkv_topics_space (kv_group_topics (s_move.source), s_topic ()),
                               false);
}

static uint64_t s_unfinished (void)
{
    return dtkv_queue_open_jobs (s_queue ()) + s_queue ()->flow.parked.total + s_topic ()->end -
           dtkv_queue_reported_next (s_queue ());
}

// The messages get `keys` keys in turn, from `first_key` on.
static void s_publish (uint32_t count, int first_key, int keys)
{
    dt_buffer_t *body = &s_kv ()->body;
    for (uint32_t done = 0; done < count;) {
        const uint32_t batch = count - done < 5000 ? count - done : 5000;
        dt_buffer_clear (body);
        msgpack_write_array (body, 2);
        msgpack_write_text (body, "a");
        msgpack_write_array (body, batch);
        for (uint32_t i = 0; i < batch; i++, done++) {
            char key[16];
            s_messages[s_topic ()->end + i].key = first_key + (int) done % keys;
            s_messages[s_topic ()->end + i].is_finished = false;
            snprintf (key, sizeof key, "%d", first_key + (int) done % keys);
            msgpack_write_array (body, 2);
            msgpack_write_nil (body);
            msgpack_write_text (body, key);
        }
        ck_assert_int_eq (kv_apply (s_kv (), PROTOCOL_PUBLISH), 0);
    }
}

// Do one of the leader's reads. False if it has none.
static bool s_lead_once (void)
{
    kv_fixture_t *kv = s_kv ();
    dt_buffer_clear (&kv->reply);
    dt_buffer_clear (&kv->body);
    if (!dtkv_job_copy_plan (kv_group_topics (s_move.source), s_now_ms (), true, &kv->reply,
                             &kv->body)) {
        return false;
    }
    kv_group_follow_plan (s_move.source, RAFT_READ_PLANNED);
    dt_buffer_append (&kv->body, kv->reply.data, kv->reply.bytes);
    ck_assert_int_eq (kv_apply (kv, DTKV_JOB_COPY), 0);
    return true;
}

static void s_lead (void)
{
    for (int reads = 0; s_lead_once (); reads++) {
        ck_assert_int_lt (reads, 1000);
    }
}

static int s_take (int count, int wait_ms)
{
    APPLY (TAKE, SUCCESS, "['a.q' %d %d %d]", count, wait_ms, 2 * HOUR_MS);
    return (int) s_kv ()->outcome.index;
}

// The offset of the first job that a token holds, or -1.
static int s_held (int token)
{
    const dtkv_job_t *job = dtkv_queue_first_held (s_queue (), (uint64_t) token, s_now_ms ());
    return job ? (int) job->offset : -1;
}

static void s_acknowledge (int token, int offset)
{
    ck_assert (offset >= 0 && !s_messages[offset].is_finished);
    APPLY (SETTLE, SUCCESS, "['a.q' %d 0 %d]", token, offset);
    s_messages[offset].is_finished = true;
}

// Take one job and acknowledge it. Returns its offset, or -1.
static int s_work (void)
{
    const int token = s_take (1, 0);
    const int offset = s_held (token);
    if (offset >= 0) {
        s_acknowledge (token, offset);
    }
    return offset;
}

// Returns how many jobs could start.
static int s_work_in_batches (void)
{
    int done = 0;
    for (int idle = 0; idle < 2; s_lead ()) {
        const int token = s_take (1000, 0);
        const int first = s_held (token);
        const int count = (int) s_queue ()->jobs.sums.counts[PROTOCOL_JOB_HELD];
        ck_assert (count == 0 ||
                   s_apply (PROTOCOL_SETTLE, "['a.q' %d 0 %d %d]", token, first, count) == 0);
        idle = count ? 0 : idle + 1;
        done += count;
    }
    return done;
}

// As a client does it.
static bool s_cancel (int offset)
{
    APPLY (JOB_CANCEL, SUCCESS, "['a.q' %d]", offset);
    if (strcmp (kv_reply (s_kv ()), "nil") == 0) {
        APPLY (JOB_CANCEL, SUCCESS, "['a.q' %d '%d']", offset, s_messages[offset].key);
    }
    return strcmp (kv_reply (s_kv ()), "1") == 0;
}

static void s_move_topic (void)
{
    kv_topic_move_begin (&s_move);
    ck_assert_int_eq (kv_topic_move_advance (&s_move, 1 << 20), 0);
    s_lead ();
    kv_topic_move_freeze (&s_move);
    ck_assert_int_eq (kv_topic_move_step (&s_move, DTKV_STEP_SWITCH), 0);
    kv_topic_move_finish (&s_move);
}

static void s_setup (void)
{
    kv_group_init (&s_groups[0], 1);
    kv_group_init (&s_groups[1], 2);
    s_groups[0].kv.context.cluster_time_ms += 10 * HOUR_MS;
    s_move = (kv_topic_move_t){.source = &s_groups[0], .target = &s_groups[1]};
    APPLY (TOPIC_SET, SUCCESS, "['a' 1 [0 0 0 1]]");
    APPLY (QUEUE_SET, SUCCESS, "['a.q' 1 []]");
}

// This checks the stores and their snapshots.
static void s_teardown (void)
{
    kv_group_deinit (&s_groups[0]);
    kv_group_deinit (&s_groups[1]);
}

// Loop 0 has three interleaved keys, and loop 1 has forty that follow each other.
START_TEST (a_job_runs_behind_the_backlogs_of_stuck_keys)
{
    const int keys = _i ? 40 : 3;
    SET ("1]]");
    for (int key = 0; key < (_i ? keys : 1); key++) {
        s_publish (_i ? 6000 : 240000, key, _i ? 1 : keys);
    }
    s_publish (1, keys, 1);
    int token = 0;
    for (int i = 0; i <= keys; i++) {
        token = s_take (1, HOUR_MS);
        s_lead ();
        ck_assert_int_ge (s_held (token), 0);
    }
    ck_assert_int_eq (s_held (token), 240000);
    ck_assert_uint_lt (dtkv_queue_open_jobs (s_queue ()), 22250); // The limit in LIMITS.md.
    ck_assert_uint_eq (s_unfinished (), 240001);
    ck_assert_uint_eq (s_queue ()->jobs.sums.copied_bytes, 0);
    ck_assert_int_eq (s_blocked (), PROTOCOL_BLOCKED_NOT);
}
END_TEST

START_TEST (a_queue_that_cannot_look_further_says_so)
{
    SET ("0 0 0 0 nil 1 %d]]", HOUR_MS);
    s_publish (100000, 0, 15000);
    ck_assert_int_eq (s_work_in_batches (), 15000);
    ck_assert_int_eq (s_blocked (), PROTOCOL_BLOCKED_KEYS);
}
END_TEST

START_TEST (a_small_key_gets_its_turns_behind_a_large_backlog)
{
    s_publish (50000, 0, 2);
    s_publish (20, 2, 1);
    SET ("%d 1]]", _i);
    s_lead ();
    int jobs[3] = {0};
    for (int i = 0; i < 60; i++) {
        jobs[s_messages[s_work ()].key]++;
        s_lead ();
    }
    ck_assert (jobs[0] == 20 && jobs[1] == 20 && jobs[2] == 20);
}
END_TEST

static void s_check_order (int offset)
{
    for (int i = (int) s_topic ()->first; i < offset; i++) {
        if (!s_messages[i].is_finished && s_messages[i].key == s_messages[offset].key) {
            ck_abort_msg ("%d runs before %d", offset, i);
        }
    }
}

// The leader is slow, and the queue is cancelled in, restarted, moved and changed meanwhile.
START_TEST (each_parked_message_runs_once_and_in_order)
{
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    const bool is_ordered = _i % 2;
    int left = 0, moves = 0, parked = 0;
    SET ("%d 1]]", is_ordered);
    for (int step = 0; step < 1500 || left > 0; step++) {
        const uint64_t choice = dt_random_below (&random, 1000);
        if (step == 0 || (step < 1500 && choice < 4)) {
            const uint32_t count = step ? (uint32_t) dt_random_below (&random, 500) + 1 : 2500;
            s_publish (count, (int) dt_random_below (&random, 9),
                       1 + (int) dt_random_below (&random, 40));
            left += (int) count;
        } else if (choice < 60) {
            const int offset = (int) dt_random_below (&random, s_topic ()->end);
            ck_assert_int_eq (s_cancel (offset), !s_messages[offset].is_finished);
            left -= !s_messages[offset].is_finished;
            s_messages[offset].is_finished = true;
        } else if (choice < 62) {
            kv_group_restart (s_move.source);
        } else if (choice < 64 && moves++ == 0) {
            s_move_topic ();
        } else if (choice < 66 && step > 1500) {
            SET ("nil %d]]", (int) choice % 2);
        } else if (choice < 120) {
            (void) s_lead_once ();
        } else {
            const int offset = s_work ();
            if (offset >= 0 && is_ordered) {
                s_check_order (offset);
            }
            left -= offset >= 0;
            if (offset < 0 && left > 0 && !s_lead_once ()) {
                ck_abort_msg ("the queue has stopped with %d messages", left);
            }
        }
        parked += s_queue ()->flow.parked.count > 0;
        if (s_unfinished () != (uint64_t) left) {
            ck_abort_msg ("step %d: %" PRIu64 " unfinished, not %d", step, s_unfinished (), left);
        }
    }
    ck_assert_int_gt (parked, 500);
    ck_assert_uint_eq (s_queue ()->missed + dtkv_flow_rows (&s_queue ()->flow), 0);
    ck_assert_uint_eq (s_topic ()->first, s_topic ()->end);
}
END_TEST

// The first held job is acknowledged, failed, rejected or released.
static void s_settle_any (dt_random_t *random)
{
    const dtkv_job_t *job = dtkv_jobs_find (&s_queue ()->jobs, PROTOCOL_JOB_HELD, 0);
    if (job) {
        const int action = dt_random_below (random, 4) ? 0 : (int) dt_random_below (random, 4);
        APPLY (SETTLE, SUCCESS, "['a.q' %" PRIu64 " %d %" PRIu64 "]", job->token, action,
               job->offset);
    }
}

// The store's check compares the index and the review with what follows from the jobs.
START_TEST (the_index_and_the_review_follow_every_change)
{
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    const int keys = (int[]){3, 40, 400, 40}[_i];
    int reviewed = 0;
    SET ("%d 1]]", _i == 3);
    s_publish (6000, 0, keys);
    for (int step = 0; step < 1500; step++) {
        const int choice = (int) dt_random_below (&random, 200);
        const int number = (int) dt_random_below (&random, 1000);
        if (choice < 10) {
            s_publish (1 + (uint32_t) number % 50, number % (2 * keys), keys);
        } else if (choice < 12) {
            APPLY (QUEUE_SET, SUCCESS_OVERWRITE, "['a.q' 2 [nil nil nil nil %d]]", 1 + number % 60);
        } else if (choice < 14) {
            APPLY (TOPIC_TRIM, SUCCESS, "['a' %" PRIu64 "]",
                   s_topic ()->first + (uint64_t) number / 4);
        } else if (choice < 15) {
            kv_clock (s_kv (), s_now_ms () + (number < 200 ? 3 * HOUR_MS : 5000));
        } else if (choice < 20) {
            (void) s_cancel ((int) s_topic ()->first + 3 * number);
        } else if (choice < 30) {
            (void) s_lead_once ();
        } else if (choice < 90) {
            (void) s_take (number < 900 ? 1 : 10, number % 2 * HOUR_MS);
        } else {
            s_settle_any (&random);
        }
        dtkv_store_check (s_kv ()->store);
        reviewed += s_queue ()->flow.review.is_current && s_queue ()->jobs.index;
    }
    ck_assert_int_gt (reviewed, 500);
}
END_TEST

START_TEST (parked_messages_that_are_trimmed_count_as_missed)
{
    SET ("0 1]]");
    s_publish (6000, 0, 3);
    s_lead ();
    ck_assert (s_cancel (3000));
    APPLY (TOPIC_TRIM, SUCCESS, "['a' 5900]");
    int done = 0;
    for (s_lead (); s_work () >= 0; s_lead ()) {
        done++;
    }
    ck_assert_int_eq (done, 100);
    ck_assert_uint_eq (s_queue ()->missed, 5899);
    ck_assert_uint_eq (s_unfinished (), 0);
}
END_TEST

START_TEST (a_seek_forgets_parked_keys_and_keeps_later_cancellations)
{
    SET ("0 1]]");
    s_publish (3000, 0, 1);
    s_lead ();
    ck_assert (s_cancel (2998));
    APPLY (QUEUE_SET, SUCCESS_OVERWRITE, "['a.q' 2 [] 2997]");
    s_lead ();
    ck_assert_int_eq (s_work (), 2997);
    ck_assert_int_eq (s_work (), 2999);
    ck_assert_uint_eq (s_unfinished (), 0);
}
END_TEST

// Time passes only in the CLOCK entries that the store asks for.
START_TEST (waiting_takes_are_served_at_nearly_the_rate_and_never_above_it)
{
    enum { RATE = 100, JOBS = 500 };
    uint64_t starts_ms[JOBS];
    SET ("0 0 0 %d nil %d]]", _i ? 0 : RATE, _i ? RATE : 0);
    s_publish (JOBS, 0, 1);
    for (int i = 0; i < JOBS; i++) {
        const int token = s_take (1, HOUR_MS);
        if (s_held (token) < 0) {
            ck_assert_int_eq (s_blocked (), PROTOCOL_BLOCKED_RATE);
            kv_clock (s_kv (), dtkv_store_due_ms (s_kv ()->store));
        }
        s_acknowledge (token, s_held (token));
        starts_ms[i] = s_now_ms ();
        ck_assert (i < RATE || starts_ms[i] - starts_ms[i - RATE] >= 1000);
    }
    ck_assert_uint_le (starts_ms[JOBS - 1] - starts_ms[0], 5250);
    ck_assert_uint_eq (s_queue ()->failures, 0);
}
END_TEST

// Acknowledge all jobs that may start now, and return their number.
static int s_work_all (void)
{
    int done = 0;
    while (s_work () >= 0) {
        done++;
    }
    return done;
}

START_TEST (a_batch_below_the_rate_starts_at_once)
{
    SET ("0 0 0 %d 60000 %d 60000]]", _i ? 0 : 60, _i ? 60 : 0);
    s_publish (200, 0, 1);
    ck_assert_int_eq (s_work_all (), 60);
    kv_clock (s_kv (), s_now_ms () + 59999);
    ck_assert_int_eq (s_work_all (), 0);
    kv_clock (s_kv (), s_now_ms () + 1);
    ck_assert_int_eq (s_work_all (), 1);
    kv_clock (s_kv (), s_now_ms () + 61000);
    ck_assert_int_eq (s_work_all (), 60);
    SET ("0 0 0 %d nil %d]]", _i ? 0 : 10, _i ? 10 : 0);
    kv_clock (s_kv (), s_now_ms () + 1100);
    ck_assert_int_gt (s_work_all (), 0);
}
END_TEST

// With so many keys, the queue forgets each one before its period is over.
START_TEST (many_keys_neither_fill_the_table_of_rates_nor_exceed_them)
{
    SET ("0 0 0 0 nil 10 %d]]", HOUR_MS);
    s_publish (1001, 0, 1001);
    APPLY (SETTLE, SUCCESS, "['a.q' %d 0 0 1000]", s_take (1000, 0));
    kv_clock (s_kv (), s_now_ms () + HOUR_MS / 2);
    ck_assert_int_eq (s_work (), 1000);
    ck_assert_uint_eq (s_queue ()->flow.limited.count, 2);
    s_publish (20, 0, 1);
    ck_assert_int_eq (s_work_all (), 5); // Half of its period is over.
}
END_TEST

START_TEST (below_level_12_a_queue_has_rates_for_20000_keys)
{
    dtkv_store_tell_level (s_kv ()->store, DT_LEVEL_MANY_RATES - 1);
    SET ("0 0 0 0 nil 1 %d]]", HOUR_MS);
    s_publish (21000, 0, 21000);
    ck_assert_int_eq (s_work_in_batches (), 20000);
}
END_TEST

// Old keys are forgotten, and new ones come, after the target has got the table.
START_TEST (the_rates_of_very_many_keys_survive_a_restart_and_a_move)
{
    SET ("0 0 0 0 nil 1 %d]]", HOUR_MS);
    s_publish (5000, 0, 5000);
    ck_assert_int_eq (s_work_in_batches (), 5000);
    kv_clock (s_kv (), s_now_ms () + HOUR_MS - 1000);
    s_publish (40000, 5000, 40000);
    ck_assert_int_eq (s_work_in_batches (), 40000);
    kv_group_restart (s_move.source);
    kv_topic_move_begin (&s_move);
    for (const dtkv_topic_t *copy = NULL;
         !copy || copy->queue_count == 0 || copy->queues[0]->flow.limited.count < 20000;
         copy = dtkv_topics_at (kv_group_topics (s_move.target), 0)) {
        ck_assert_int_eq (kv_topic_move_advance (&s_move, 1 << 17), 0);
    }
    kv_clock (s_kv (), s_now_ms () + 2000);
    s_publish (9000, 45000, 9000);
    ck_assert_int_eq (s_work_in_batches (), 9000);
    kv_topic_move_freeze (&s_move);
    ck_assert_int_eq (kv_topic_move_step (&s_move, DTKV_STEP_SWITCH), 0);
    kv_topic_move_finish (&s_move);
    ck_assert_uint_eq (s_queue ()->flow.limited.count, 49000);
    s_publish (2000, 44000, 2000);
    ck_assert_int_eq (s_work_in_batches (), 0);
    kv_clock (s_kv (), s_now_ms () + HOUR_MS + 1000);
    ck_assert_int_eq (s_work_in_batches (), 2000);
}
END_TEST

// A worker of several partitions or priorities gives back the jobs of all but one.
START_TEST (a_job_that_is_given_back_unstarted_costs_nothing_of_a_rate)
{
    SET ("0 0 0 %d %d %d %d]]", !_i, HOUR_MS, _i, HOUR_MS);
    s_publish (2, 0, 1);
    APPLY (TAKE_END, SUCCESS, "['a.q' %d]", s_take (1, 0));
    const int slow = s_take (1, 0);
    ck_assert_int_eq (s_held (slow), 0);
    kv_clock (s_kv (), s_now_ms () + HOUR_MS);
    ck_assert_int_eq (s_work (), 1);
    APPLY (TAKE_END, SUCCESS, "['a.q' %d]", slow);
    ck_assert_int_eq (s_work (), -1);
}
END_TEST

START_TEST (parallel_takes_get_their_rate_back_in_any_order)
{
    SET ("0 0 0 %d %d %d %d]]", _i ? 0 : 3, HOUR_MS, _i ? 3 : 0, HOUR_MS);
    s_publish (9, 0, 1);
    for (int round = 0; round < 5; round++) {
        const int tokens[] = {s_take (1, 0), s_take (1, 0), s_take (1, 0)};
        for (int i = 0; i < 3; i++) {
            ck_assert_int_eq (s_held (tokens[i]), i);
            APPLY (TAKE_END, SUCCESS, "['a.q' %d]", tokens[i]);
        }
    }
    const int started = s_take (1, 0);
    APPLY (SETTLE, SUCCESS, "['a.q' %d %d 0]", started, PROTOCOL_SETTLE_RELEASE);
    ck_assert_int_eq (s_work_all (), 2);
    kv_clock (s_kv (), s_now_ms () + HOUR_MS + 100);
    ck_assert_int_gt (s_work_all (), 0);
}
END_TEST

START_TEST (the_retries_of_one_key_do_not_stop_a_fair_queue)
{
    APPLY (QUEUE_SET, SUCCESS_OVERWRITE, "['a.q' 2 [nil nil nil nil 20 nil 0 1]]");
    for (int key = 0; key < 2; key++) {
        s_publish (50, key, 1);
        s_lead ();
        int failed = 0;
        for (int token; s_held (token = s_take (1, 0)) >= 0; failed++) {
            APPLY (SETTLE, SUCCESS, "['a.q' %d %d %d 1 %d]", token, PROTOCOL_SETTLE_FAIL,
                   s_held (token), HOUR_MS);
        }
        ck_assert_int_eq (failed, 20 / (key + 1));
    }
    s_publish (100, 2, 1);
    s_lead ();
    ck_assert_int_eq (s_work_all (), 100);
}
END_TEST

START_TEST (a_limited_key_holds_up_no_other_and_stays_limited_after_a_move)
{
    SET ("0 0 0 0 nil 1 %d]]", HOUR_MS);
    s_publish (30000, 0, 1);
    s_publish (1, 1, 1);
    ck_assert_int_eq (s_work (), 0);
    const int token = s_take (1, 1000);
    s_lead ();
    s_acknowledge (token, 30000);
    kv_clock (s_kv (), s_now_ms () + HOUR_MS / 2);
    s_move_topic ();
    kv_clock (s_kv (), s_now_ms () + HOUR_MS / 2 - 60000);
    ck_assert_int_eq (s_work (), -1);
    kv_clock (s_kv (), s_now_ms () + 60000);
    ck_assert_int_eq (s_work (), 1);
    SET ("0 0 0 0 nil 1000]]"); // A new rate applies at once, and is per second.
    kv_clock (s_kv (), s_now_ms () + 2);
    ck_assert_int_eq (s_work (), 2);
}
END_TEST

START_TEST (jitter_spreads_retries_below_the_backoff)
{
    uint64_t least = UINT64_MAX, most = 0;
    SET ("0 0 40]]");
    s_publish (200, 0, 1);
    APPLY (SETTLE, SUCCESS, "['a.q' %d 1 0 200]", s_take (200, 0));
    for (uint64_t i = 0; i < 200; i++) {
        const uint64_t delay_ms = dtkv_jobs_from (&s_queue ()->jobs, i)->due_ms - s_now_ms ();
        least = dtkv_least (least, delay_ms);
        most = dtkv_most (most, delay_ms);
    }
    ck_assert (600 <= least && least < 650 && 950 < most && most <= 1000);
}
END_TEST

static const char *s_oldest (void)
{
    dtkv_store_tell_wall_time (s_kv ()->store, 9000);
    ck_assert_int_eq (
        kv_group_read (s_move.source, PROTOCOL_TAKE_READ, "['a.q' 0 9007199254740991]"), 0);
    return kv_reply (s_kv ());
}

START_TEST (the_oldest_waiting_message_is_neither_held_nor_delayed_nor_cancelled)
{
    ck_assert_str_eq (s_oldest (), "[0 0 9000 0 []]");
    s_kv ()->context.wall_ms = 7000;
    s_publish (4, 0, 4);
    ck_assert_str_eq (s_oldest (), "[0 0 9000 0 [[7000 [nil \"0\"]]]]");
    const int token = s_take (2, 0);
    APPLY (SETTLE, SUCCESS, "['a.q' %d 1 0]", token);
    ck_assert (s_cancel (2));
    ck_assert_str_eq (s_oldest (), "[0 0 9000 3 [[7000 [nil \"3\"]]]]");
    APPLY (SETTLE, SUCCESS, "['a.q' %d 3 1]", token);
    ck_assert_str_eq (s_oldest (), "[0 0 9000 1 [[7000 [nil \"1\"]]]]");
}
END_TEST

START_TEST (level_10_parks_nothing_and_reports_the_stall)
{
    dtkv_store_tell_level (s_kv ()->store, 10);
    APPLY (QUEUE_SET, CLIENT_REQ_ERROR, "['a.q' 2 [nil nil nil nil nil nil nil 1]]");
    SET ("1]]");
    s_publish (12000, 0, 1);
    (void) s_take (1, 0);
    (void) s_take (1, HOUR_MS);
    s_lead ();
    ck_assert (!dtkv_queue_has_flow (s_queue ()));
    dtkv_store_tell_wall_time (s_kv ()->store, 9000);
    ck_assert_int_eq (kv_read_text (s_kv (), PROTOCOL_TOPIC_GET, "['a']"), 0);
    ck_assert_ptr_nonnull (strstr (kv_reply (s_kv ()), " 1 5 0 [30000 "));
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("flow");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (tcase, a_job_runs_behind_the_backlogs_of_stuck_keys, 0, 2);
    tcase_add_test (tcase, a_queue_that_cannot_look_further_says_so);
    tcase_add_loop_test (tcase, a_small_key_gets_its_turns_behind_a_large_backlog, 0, 2);
    tcase_add_loop_test (tcase, each_parked_message_runs_once_and_in_order, 0, 4);
    tcase_add_loop_test (tcase, the_index_and_the_review_follow_every_change, 0, 4);
    tcase_add_test (tcase, parked_messages_that_are_trimmed_count_as_missed);
    tcase_add_test (tcase, a_seek_forgets_parked_keys_and_keeps_later_cancellations);
    tcase_add_loop_test (tcase, waiting_takes_are_served_at_nearly_the_rate_and_never_above_it, 0,
                         2);
    tcase_add_loop_test (tcase, a_batch_below_the_rate_starts_at_once, 0, 2);
    tcase_add_test (tcase, below_level_12_a_queue_has_rates_for_20000_keys);
    tcase_add_test (tcase, the_rates_of_very_many_keys_survive_a_restart_and_a_move);
    tcase_add_test (tcase, many_keys_neither_fill_the_table_of_rates_nor_exceed_them);
    tcase_add_loop_test (tcase, a_job_that_is_given_back_unstarted_costs_nothing_of_a_rate, 0, 2);
    tcase_add_loop_test (tcase, parallel_takes_get_their_rate_back_in_any_order, 0, 2);
    tcase_add_test (tcase, the_retries_of_one_key_do_not_stop_a_fair_queue);
    tcase_add_test (tcase, a_limited_key_holds_up_no_other_and_stays_limited_after_a_move);
    tcase_add_test (tcase, jitter_spreads_retries_below_the_backoff);
    tcase_add_test (tcase, the_oldest_waiting_message_is_neither_held_nor_delayed_nor_cancelled);
    tcase_add_test (tcase, level_10_parks_nothing_and_reports_the_stall);
    Suite *suite = suite_create ("dtkv_queue_flow");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
