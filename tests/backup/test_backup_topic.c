// The restore of a topic into a running store: the pages of backup_topic, and the operations that take them.

#include <check.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_error.h"
#include "base/dt_random.h"
#include "dtkv/core/modules/topics/dtkv_job_copy.h"
#include "dtkv/service/backup/backup_topic.h"
#include "tests/dtkv/kv_topic_move.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_fill.h"
#include "transport/protocol/protocol_operation.h"

#define APPLY(group, operation, code, ...)                                                         \
    ck_assert_int_eq (s_apply (&(group), PROTOCOL_##operation, __VA_ARGS__), DTKV_##code)
#define READ(group, operation, body, reply)                                                        \
    do {                                                                                           \
        ck_assert_int_eq (kv_group_read (&(group), PROTOCOL_##operation, body), 0);                \
        ck_assert_str_eq (kv_reply (&(group).kv), reply);                                          \
    } while (0)

enum { ID = 100 }; // Of the restore.

static kv_group_t s_saved, s_live;
static size_t s_longest_page;
static uint32_t s_lost_blocks; // So many blocks at the end of each file are not read.
static dt_buffer_t s_pages;    // A dt_buffer_t with the body of each page that was sent.

static __attribute__ ((format (printf, 3, 4))) int s_apply (kv_group_t *group, uint16_t operation,
                                                            const char *format, ...)
{
    char body[1024];
    va_list arguments;
    va_start (arguments, format);
    (void) vsnprintf (body, sizeof body, format, arguments);
    va_end (arguments);
    return kv_apply_text (&group->kv, operation, body);
}

static const dtkv_topic_t *s_topic (const kv_group_t *group)
{
    return dtkv_topics_find (kv_group_topics (group), (const uint8_t *) "t", 1);
}

static void s_pass (kv_group_t *group, uint64_t ms)
{
    kv_clock (&group->kv, group->kv.context.cluster_time_ms + ms);
}

static void s_publish (uint32_t count, uint32_t bytes)
{
    static uint8_t value[400000];
    dt_buffer_t *body = &s_saved.kv.body;
    for (uint32_t i = 0; i < count; i++) {
        memset (value, 'a' + (int) (i % 26), bytes);
        dt_buffer_clear (body);
        msgpack_write_array (body, 2);
        msgpack_write_text (body, "t");
        msgpack_write_array (body, 1);
        msgpack_write_array (body, 4);
        msgpack_write_bin (body, value, bytes);
        msgpack_write_text (body, i % 2 ? "odd" : "even");
        msgpack_write_text (body, "header");
        msgpack_write_nil (body);
        s_saved.kv.context.wall_ms++;
        ck_assert_int_eq (kv_apply (&s_saved.kv, PROTOCOL_PUBLISH), 0);
    }
}

static int s_read_file (void *context, const topic_extent_t *file, backup_bytes_fn *take,
                        void *taker)
{
    (void) context;
    size_t count;
    const raft_topic_change_t *changes = raft_topic_outbox_changes (&s_saved.disk, &count);
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < count; i++) {
        if (changes[i].block && topic_file_id_compare (changes[i].file, file->id) == 0 &&
            changes[i].number + s_lost_blocks < file->blocks) {
            rc = take (taker, changes[i].block, TOPIC_BLOCK_BYTES);
        }
    }
    return rc;
}

// The store restarts after each page, so every stage of a restore is in a snapshot.
static int s_send_page (void *context, msgpack_slice_t page)
{
    (void) context;
    dt_buffer_t *body = &s_live.kv.body;
    dt_buffer_clear (body);
    msgpack_write_array (body, 5);
    msgpack_write_text (body, "t");
    msgpack_write_uint (body, ID);
    dt_buffer_append (body, page.data, page.bytes);
    dt_buffer_t copy = {0};
    dt_buffer_append (&copy, body->data, body->bytes);
    dt_buffer_append (&s_pages, &copy, sizeof copy);
    s_longest_page = page.bytes > s_longest_page ? page.bytes : s_longest_page;
    ck_assert_int_eq (kv_apply (&s_live.kv, PROTOCOL_TOPIC_FILL), 0);
    kv_group_restart (&s_live);
    return 0;
}

static void s_begin (uint64_t first)
{
    s_live.kv.context.index = ID - 1;
    APPLY (s_live, TOPIC_BEGIN, SUCCESS, "['t' 0 %" PRIu64 " 0]", first);
}

static int s_fill (void)
{
    s_begin (s_topic (&s_saved)->first);
    return backup_topic_send (
        &(backup_topic_t){s_saved.kv.store, s_topic (&s_saved), s_read_file, s_send_page, NULL});
}

static void s_restore (const char *settings)
{
    ck_assert_int_eq (s_fill (), 0);
    APPLY (s_live, TOPIC_FINISH, SUCCESS, "['t' nil %d %s]", ID, settings);
}

static void s_assert_same_messages (void)
{
    const dtkv_topic_t *saved = s_topic (&s_saved);
    ck_assert_uint_eq (s_topic (&s_live)->first, saved->first);
    ck_assert_uint_eq (s_topic (&s_live)->end, saved->end);
    for (uint64_t offset = saved->first; offset < saved->end; offset++) {
        char body[64];
        (void) snprintf (body, sizeof body, "['t' 0 %" PRIu64 " 1]", offset);
        ck_assert_int_eq (kv_group_read (&s_saved, PROTOCOL_TOPIC_READ, body), 0);
        char *expected = strdup (strchr (kv_reply (&s_saved.kv), ' ')); // After the topic's id.
        ck_assert_int_eq (kv_group_read (&s_live, PROTOCOL_TOPIC_READ, body), 0);
        ck_assert (strcmp (strchr (kv_reply (&s_live.kv), ' '), expected) == 0);
        free (expected);
    }
}

static void s_setup (void)
{
    kv_group_init (&s_saved, 1);
    kv_group_init (&s_live, 1);
    s_longest_page = s_lost_blocks = 0;
    s_pass (&s_saved, 500000);
    APPLY (s_saved, TOPIC_SET, SUCCESS, "['t' 1 []]");
}

static void s_teardown (void)
{
    for (size_t at = 0; at < s_pages.bytes; at += sizeof (dt_buffer_t)) {
        dt_buffer_deinit ((dt_buffer_t *) (void *) (s_pages.data + at));
    }
    dt_buffer_deinit (&s_pages);
    kv_group_deinit (&s_saved);
    kv_group_deinit (&s_live);
}

START_TEST (messages_keep_their_offsets_contents_and_times_in_bounded_pages)
{
    s_publish (1100, 10);
    s_publish (5, 100000);
    s_publish (1, 400000);
    s_publish (3, 0);
    APPLY (s_saved, TOPIC_TRIM, SUCCESS, "['t' 7]");
    s_restore ("[]");
    s_assert_same_messages ();
    ck_assert_uint_lt (s_longest_page, 400100);
}
END_TEST

START_TEST (a_file_that_lacks_messages_is_reported)
{
    s_publish (100, 200);
    s_lost_blocks = 1;
    ck_assert_int_eq (s_fill (), DT_ERR_CORRUPT);
}
END_TEST

START_TEST (retention_continues_from_the_moment_of_the_backup)
{
    APPLY (s_saved, TOPIC_SET, SUCCESS_OVERWRITE, "['t' 2 [80000]]");
    s_publish (30, 200);
    s_pass (&s_saved, 50000);
    s_publish (30, 200);
    s_restore ("[80000]");
    s_pass (&s_live, 29000);
    s_assert_same_messages ();
    s_pass (&s_live, 2000);
    ck_assert_uint_eq (s_topic (&s_live)->first, 30);
}
END_TEST

// Offset 0 is a dead letter that only its queue has, 1 a held job whose message is deleted, 2 is
// delayed, and 3 is held.
static void s_save_one_of_everything (void)
{
    s_publish (6, 1);
    APPLY (s_saved, QUEUE_SET, SUCCESS, "['t.q' 1 [60000 9]]");
    APPLY (s_saved, TAKE, SUCCESS, "['t.q' 4]");
    const int token = (int) s_saved.kv.context.index;
    APPLY (s_saved, SETTLE, SUCCESS, "['t.q' %d 2 0 1 nil 'poison']", token);
    APPLY (s_saved, SETTLE, SUCCESS, "['t.q' %d 1 2 1 7000]", token);
    ck_assert_int_eq (
        s_apply (&s_saved, DTKV_JOB_COPY, "['t' [%d 0 0 0 [[5001 ['a']]]]]", token - 1), 0);
    APPLY (s_saved, TOPIC_TRIM, SUCCESS, "['t' 2]");
    APPLY (s_saved, POSITION_SET, SUCCESS, "['t.c' 5]");
    APPLY (s_saved, PRODUCER_OPEN, SUCCESS, "['t' 'p']");
    APPLY (s_saved, PUBLISH, SUCCESS, "['t' [['g']] ['p' %d 0 1 'line 1']]",
           (int) s_saved.kv.context.index);
    APPLY (s_saved, TIMER_SET, SUCCESS, "['t' 'a' [['late']] 9000]");
    APPLY (s_saved, TIMER_SET, SUCCESS, "['t' 'b' [['early' 'k']] 3000]");
    s_pass (&s_saved, 1000);
}

START_TEST (consumers_jobs_timers_and_producers_are_as_they_were)
{
    s_save_one_of_everything ();
    s_restore ("[0 0 50]");
    s_assert_same_messages ();
    READ (s_live, TOPIC_GET, "['t']",
          "[106 2 7 138 5006 [0 0 50 0 0] [[\"c\" 5 5000] [\"q\" 2 5000 "
          "[103 4 0 1 1 1 0 2 1 0 0 8 [60000 9 1000 3600000 10000 0 0]]]] 2 1 nil]");
    READ (s_live, JOB_LIST, "['t.q']",
          "[[[0 3 1 0 0 0 5006 2 \"poison\"] [2 1 1 0 0 6000 5006 1 nil] [3 2 0 0 0 0 5006 0 nil]] "
          "false]");
    READ (s_live, TAKE_READ, "['t.q' 0 0]", "[0 1 1 0 [[5001 [\"a\"]]]]");
    READ (s_live, PRODUCER_LIST, "['t']", "[[[\"p\" 104 1 \"line 1\" 5000]] false]");
    APPLY (s_live, PUBLISH, FENCED, "['t' [['h']] ['p' 16 1 2]]");
    s_pass (&s_live, 1999);
    ck_assert_uint_eq (s_topic (&s_live)->end, 7);
    s_pass (&s_live, 1);
    READ (s_live, TOPIC_READ, "['t' 0 7]", "[106 2 8 7 [[5006 [\"early\" \"k\"]]]]");
}
END_TEST

START_TEST (an_ordered_queue_with_several_pages_of_jobs_keeps_its_order)
{
    APPLY (s_saved, QUEUE_SET, SUCCESS, "['t.q' 1 [nil nil nil nil nil nil 1]]");
    s_publish (1, 1);
    APPLY (s_saved, TAKE, SUCCESS, "['t.q' 1]");
    s_publish (1200, 1);
    s_restore ("[]");
    ck_assert_uint_eq (dtkv_queue_open_jobs (s_topic (&s_live)->queues[0]), 1201);
    APPLY (s_live, TAKE, SUCCESS, "['t.q' 9]");
    APPLY (s_live, TAKE, SUCCESS, "['t.q' 9]");
    APPLY (s_live, TAKE, SUCCESS, "['t.q' 9]");
    const dtkv_jobs_t *jobs = &s_topic (&s_live)->queues[0]->jobs;
    ck_assert_uint_eq (jobs->sums.counts[PROTOCOL_JOB_HELD], 2);
    ck_assert_uint_eq (dtkv_jobs_find (jobs, PROTOCOL_JOB_HELD, 1)->offset, 2);
}
END_TEST

START_TEST (a_queue_keeps_its_rates_parked_keys_and_cancellations)
{
    APPLY (s_saved, QUEUE_SET, SUCCESS, "['t.q' 1 [nil nil nil nil nil nil nil 1 50 1 60000]]");
    s_publish (1500, 1);
    APPLY (s_saved, TAKE, SUCCESS, "['t.q' 1]");
    APPLY (s_saved, JOB_CANCEL, SUCCESS, "['t.q' 1400 'even']");
    s_restore ("[]");
    const dtkv_queue_t *saved = s_topic (&s_saved)->queues[0],
                       *queue = s_topic (&s_live)->queues[0];
    ck_assert (saved->flow.parked.count > 0 && saved->flow.cancelled.count > 0);
    ck_assert_mem_eq (queue->settings, saved->settings, sizeof saved->settings);
    ck_assert_uint_eq (queue->flow.parked.digest, saved->flow.parked.digest);
    ck_assert_uint_eq (queue->flow.cancelled.digest, saved->flow.cancelled.digest);
    const uint64_t now_ms = dtkv_store_cluster_time_ms (s_live.kv.store);
    ck_assert_uint_gt (dtkv_queue_rate_wait (queue, now_ms), now_ms + 50000);
    ck_assert_uint_eq (dtkv_queue_rate_wait (queue, now_ms + 60000), 0);
}
END_TEST

START_TEST (the_rates_of_very_many_keys_are_restored_in_bounded_pages)
{
    enum { KEYS = 21000 };
    APPLY (s_saved, QUEUE_SET, SUCCESS, "['t.q' 1 [nil nil nil nil nil nil 0 0 0 0 nil 1 60000]]");
    dtkv_topics_t *topics = kv_group_topics (&s_saved);
    dtkv_topic_t *topic = dtkv_topics_edit (topics, s_topic (&s_saved));
    for (uint64_t i = 1; i <= KEYS; i++) {
        dtkv_queue_count_start (topic->queues[0], UINT64_MAX / KEYS * i, 1,
                                dtkv_store_cluster_time_ms (s_saved.kv.store));
    }
    dtkv_topics_keep (topics, topic);
    APPLY (s_saved, TAKE, SUCCESS, "['t.q' 1]");
    s_restore ("[]");
    const dtkv_key_rates_t *rates = &s_topic (&s_live)->queues[0]->flow.limited;
    ck_assert_uint_eq (rates->count, KEYS);
    ck_assert_uint_le (dtkv_key_rates_oldest (rates) / 1000000,
                       dtkv_store_cluster_time_ms (s_live.kv.store));
    ck_assert_uint_lt (s_longest_page, 65536);
}
END_TEST

START_TEST (an_unfinished_topic_can_only_be_removed_or_restored_again)
{
    s_save_one_of_everything ();
    ck_assert_int_eq (s_fill (), 0);
    dtkv_topics_raise_ids (kv_group_topics (&s_live), 1000); // As dtd --restore does.
    ck_assert_int_eq (kv_group_read (&s_live, PROTOCOL_TOPIC_GET, "['t']"), DTKV_NOT_TOPIC);
    ck_assert_int_eq (kv_group_read (&s_live, PROTOCOL_TOPIC_READ, "['t' 1 0]"), DTKV_NOT_TOPIC);
    APPLY (s_live, PUBLISH, NOT_TOPIC, "['t' [['x']]]");
    APPLY (s_live, TAKE, NOT_TOPIC, "['t.q' 1]");
    APPLY (s_live, POSITION_SET, NOT_TOPIC, "['t.c' 2]");
    APPLY (s_live, TIMER_CANCEL, NOT_TOPIC, "['t' 'a']");
    APPLY (s_live, TOPIC_SET, NOT_TOPIC, "['t' 0 [1000]]");
    APPLY (s_live, SUBTREE_MOVE, BAD_CHANGE, "['t' 2 0 7]");
    APPLY (s_live, TOPIC_BEGIN, SUCCESS, "['t' 0 0 0]");
    APPLY (s_live, TOPIC_FINISH, NOT_FOUND, "['t' nil %d []]", ID);
    APPLY (s_live, TOPIC_REMOVE, SUCCESS, "['t']");
    ck_assert_uint_eq (dtkv_store_nodes (s_live.kv.store), 0);
}
END_TEST

START_TEST (only_the_named_topic_is_replaced_and_its_readers_are_told)
{
    const int old = (int) s_topic (&s_saved)->id;
    s_publish (30, 200);
    APPLY (s_saved, TOPIC_BEGIN, CAS_MISMATCH, "['t' 0 0 0]");
    s_saved.kv.context.index = ID - 1;
    APPLY (s_saved, TOPIC_BEGIN, SUCCESS, "['t' %d 20 77]", old);
    ck_assert_str_eq (kv_reply (&s_saved.kv), "[100 30]");
    ck_assert_uint_eq (kv_group_files (&s_saved), 0);
    APPLY (s_saved, TOPIC_FINISH, SUCCESS, "['t' nil %d []]", ID);
    READ (s_saved, TOPIC_GET, "['t']", "[101 20 20 0 77 [0 0 0 0 0] [] 0 0 nil]");
    APPLY (s_saved, POSITION_SET, NOT_FOUND, "['t.c' 20 %d]", old);
    APPLY (s_saved, TOPIC_FILL, NOT_FOUND, "['t' %d 1 [20 0 0] [[1 ['x']]]]", ID);
}
END_TEST

START_TEST (no_restore_begins_in_a_subtree_that_is_moving)
{
    APPLY (s_live, MKDIR, SUCCESS, "['a']");
    APPLY (s_live, SUBTREE_MOVE, SUCCESS, "['a' 2 0 7]");
    APPLY (s_live, TOPIC_BEGIN, MOUNT_POINT, "['a.t' 0 0 0]");
}
END_TEST

START_TEST (a_restored_feed_tells_its_readers_to_reload)
{
    s_begin (4);
    APPLY (s_live, TOPIC_FINISH, INVALID_KEY, "['t' 't.x' %d [1000]]", ID);
    ck_assert_uint_eq (s_topic (&s_live)->settings[PROTOCOL_TOPIC_KEEP_MS], 0);
    APPLY (s_live, TOPIC_FINISH, SUCCESS, "['t' 'k' %d []]", ID);
    READ (s_live, TOPIC_READ, "['t' 0 4]",
          "[102 4 5 4 [[5000 [nil \"k\" \"change\" \"reload\" \"kind\" \"directory\" \"index\" "
          "\"102\"]]]]");
    APPLY (s_live, PUT, SUCCESS, "['k' 'v']");
    ck_assert_uint_eq (s_topic (&s_live)->end, 6);
}
END_TEST

START_TEST (a_new_timer_never_takes_the_generated_name_of_a_restored_one)
{
    s_begin (0);
    APPLY (s_live, TOPIC_FILL, SUCCESS, "['t' %d 5 [] [['@103-000000' 9 <[['old']]>]]]", ID);
    APPLY (s_live, TOPIC_FINISH, SUCCESS, "['t' nil %d []]", ID);
    APPLY (s_live, TIMER_SET, SUCCESS, "['t' nil [['new']] 9]");
    ck_assert_str_eq (kv_reply (&s_live.kv), "\"@103-000001\"");
}
END_TEST

START_TEST (a_timer_for_a_time_of_day_keeps_that_time)
{
    // The second is just out of reach for timer_set at this time.
    const uint64_t due = PROTOCOL_FILL_TIME_OF_DAY + 9000000 + (_i ? DTKV_TTL_MS_MAX : 0);
    s_saved.kv.context.index = ID - 1;
    APPLY (s_saved, TOPIC_BEGIN, SUCCESS, "['t' %" PRIu64 " 0 0]", s_topic (&s_saved)->id);
    APPLY (s_saved, TOPIC_FILL, SUCCESS, "['t' %d 5 [] [['a' %" PRIu64 " <[['x']]>]]]", ID, due);
    APPLY (s_saved, TOPIC_FINISH, SUCCESS, "['t' nil %d []]", ID);
    s_restore ("[]");
    const dtkv_node_t *timer =
        dtkv_tree_find (dtkv_store_tree (s_live.kv.store), (const uint8_t *) "t.@timers.a", 11);
    ck_assert_uint_eq (dtkv_node_lifetime (timer).deadline_ms, due);
}
END_TEST

// The topic has the offsets 5 and 6, the position c, and the queue q with a job at 5.
static const char *const s_bad_pages[] = {
    "0 [] [1]",
    "6 [] []",
    "5 [] [['a' 4611686018427387904 <[['x']]>]]", // The time of day 0.
    "1 [7 0 0] []",
    "1 [8 0 0] [[1 ['x']]]",
    "1 [7 0 0] [[1 ['x']] [1 []]]",
    "1 [7 0] [[1 ['x']]]",
    "1 [7 0 0] [[9007199254740993 ['x']]]",
    "2 [] [['d' 7] ['e' 8]]",
    "2 [] [['q' 5]]",
    "2 [] [['c.d' 5]]",
    "2 [] [['@timers' 5]]",
    "2 [] [['partitions' 5]]",
    "2 [] [['' 5]]",
    "3 ['c'] []",
    "3 ['x.y'] []",
    "3 ['q'] [[5 2 0 0 0 0 nil 0 nil]]",
    "3 ['q'] [[7 2 0 0 0 0 nil 0 nil]]",
    "3 ['r'] [[4 2 0 0 0 0 nil 0 nil]]",
    "3 ['r'] [[4 2 0 0 0 0 nil 0 [1 'x']]]",
    "3 ['r'] [[5 0 1 9 0 0 nil 0 nil]]",
    "3 ['r'] [[5 1 1 0 0 0 nil 0 nil]]",
    "3 ['r'] [[5 2 1 0 0 5 nil 0 nil]]",
    "3 ['r'] [[6 2 0 0 0 0 nil 0 nil] [5 2 0 0 0 0 nil 0 nil]]",
    "3 ['q' 5 0 0 0 [100 0 0 0 1 0 0]] []",
    "3 ['q' 8 0 0 0 [100 0 0 0 1 0 0]] []",
    "3 ['q' 7 0 0 0 [99 0 0 0 1 0 0]] []",
    "4 [] [['p' 0 nil nil] ['p' 0 nil nil]]",
    "4 [] [['p' 0 nil 'short']]",
    "5 [] [['a' 0 <[['x']]>]]",
    "5 [] [['a' 3153600000001 <[['x']]>]]",
    "5 [] [['a' 18446744073709551615 <[['x']]>]]",
    "5 [] [['a' 9 <[]>]]",
    "5 [] [['a' 9 <[['x']]>] ['b' 9 'junk']]",
    "5 [] [['a.b' 9 <[['x']]>]]",
};

START_TEST (a_page_that_does_not_fit_changes_nothing)
{
    s_begin (5);
    APPLY (s_live, TOPIC_FILL, SUCCESS, "['t' %d 1 [5 0 0] [[1 ['x']] [1 ['y']]]]", ID);
    APPLY (s_live, TOPIC_FILL, SUCCESS, "['t' %d 2 [] [['c' 7]]]", ID);
    APPLY (s_live, TOPIC_FILL, SUCCESS, "['t' %d 3 ['q'] [[5 2 0 0 0 0 nil 0 nil]]]", ID);
    const uint64_t before = dtkv_store_content_digest (s_live.kv.store);
    for (size_t i = 0; i < sizeof s_bad_pages / sizeof *s_bad_pages; i++) {
        const int code = s_apply (&s_live, PROTOCOL_TOPIC_FILL, "['t' %d %s]", ID, s_bad_pages[i]);
        ck_assert_msg (code != 0 && dtkv_store_content_digest (s_live.kv.store) == before, "%s",
                       s_bad_pages[i]);
    }
}
END_TEST

START_TEST (damaged_pages_in_any_order_leave_a_store_that_works_and_restarts)
{
    s_save_one_of_everything ();
    ck_assert_int_eq (s_fill (), 0);
    const dt_buffer_t *pages = (const void *) s_pages.data;
    const size_t count = s_pages.bytes / sizeof *pages;
    dt_random_t random;
    dt_random_init_stream (&random, 1, "pages");
    uint32_t accepted = 0;
    for (int round = 0; round < 300; round++) {
        kv_group_deinit (&s_live);
        kv_group_init (&s_live, 1);
        s_begin (2);
        for (size_t i = 0; i < 4 * count; i++) {
            const dt_buffer_t *page = &pages[i == 0 ? 0 : dt_random_below (&random, count)];
            dt_buffer_t *body = &s_live.kv.body;
            dt_buffer_clear (body);
            dt_buffer_append (body, page->data, page->bytes);
            if (i > 0) {
                body->data[dt_random_below (&random, body->bytes)] =
                    (uint8_t) dt_random_below (&random, i % 2 ? 8 : 256);
            }
            accepted += kv_apply (&s_live.kv, PROTOCOL_TOPIC_FILL) == 0 && i > 0;
            dtkv_store_check (s_live.kv.store);
        }
        APPLY (s_live, TOPIC_FINISH, SUCCESS, "['t' nil %d [0 0 3 1]]", ID);
        APPLY (s_live, TAKE, SUCCESS, "['t.q' 9]");
        s_pass (&s_live, 100000);
    }
    ck_assert_uint_gt (accepted, 300);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("topic");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, messages_keep_their_offsets_contents_and_times_in_bounded_pages);
    tcase_add_test (tcase, a_file_that_lacks_messages_is_reported);
    tcase_add_test (tcase, retention_continues_from_the_moment_of_the_backup);
    tcase_add_test (tcase, consumers_jobs_timers_and_producers_are_as_they_were);
    tcase_add_test (tcase, an_ordered_queue_with_several_pages_of_jobs_keeps_its_order);
    tcase_add_test (tcase, a_queue_keeps_its_rates_parked_keys_and_cancellations);
    tcase_add_test (tcase, the_rates_of_very_many_keys_are_restored_in_bounded_pages);
    tcase_add_test (tcase, an_unfinished_topic_can_only_be_removed_or_restored_again);
    tcase_add_test (tcase, only_the_named_topic_is_replaced_and_its_readers_are_told);
    tcase_add_test (tcase, no_restore_begins_in_a_subtree_that_is_moving);
    tcase_add_test (tcase, a_restored_feed_tells_its_readers_to_reload);
    tcase_add_test (tcase, a_new_timer_never_takes_the_generated_name_of_a_restored_one);
    tcase_add_loop_test (tcase, a_timer_for_a_time_of_day_keeps_that_time, 0, 2);
    tcase_add_test (tcase, a_page_that_does_not_fit_changes_nothing);
    tcase_add_test (tcase, damaged_pages_in_any_order_leave_a_store_that_works_and_restarts);
    Suite *suite = suite_create ("backup_topic");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
