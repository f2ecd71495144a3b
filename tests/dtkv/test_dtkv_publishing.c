// Timers, named producers and change feeds in the store.

#include <check.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_level.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "storage/storage_bytes.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

#define APPLY(operation, code, ...)                                                                \
    ck_assert_int_eq (s_apply (PROTOCOL_##operation, __VA_ARGS__), DTKV_##code)
#define EXPECT(text) ck_assert_str_eq (s_news (), text)
#define FAILS        "[REMOVE ['none']]"

static kv_fixture_t s_kv;
static size_t s_seen_bytes;

static __attribute__ ((format (printf, 2, 3))) int s_apply (uint16_t operation, const char *format,
                                                            ...)
{
    char body[1024];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (body, sizeof body, format, arguments);
    va_end (arguments);
    return kv_apply_text (&s_kv, operation, body);
}

static const dtkv_topics_t *s_topics (void)
{
    return dtkv_store_tree (s_kv.store)->topics;
}

static const dtkv_topic_t *s_topic (void)
{
    return dtkv_topics_find (s_topics (), (const uint8_t *) "t", 1);
}

// The messages since the last call, each as its value, its key and the value of its first header.
static const char *s_news (void)
{
    static char text[TOPIC_BLOCK_BYTES];
    const topic_tail_t *tail = &s_topic ()->tail;
    ck_assert_uint_eq (s_topic ()->bytes, tail->used);
    size_t used = 0;
    while (s_seen_bytes < tail->used) {
        const uint8_t *message = tail->block + TOPIC_BLOCK_HEADER_BYTES + s_seen_bytes;
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, message + TOPIC_MESSAGE_HEADER_BYTES,
                             bytes_get_u32 (message));
        s_seen_bytes += TOPIC_MESSAGE_HEADER_BYTES + bytes_get_u32 (message);
        for (uint32_t i = 0, count = msgpack_cursor_array (&cursor); i < count && i < 4; i++) {
            const msgpack_slice_t part = msgpack_cursor_take_nil (&cursor)
                                             ? (msgpack_slice_t){(const uint8_t *) "-", 1}
                                             : msgpack_cursor_bytes (&cursor);
            if (i != 2) {
                used += (size_t) snprintf (text + used, sizeof text - used, "%s%.*s",
                                           i      ? " "
                                           : used ? ", "
                                                  : "",
                                           (int) part.bytes, part.data);
            }
        }
    }
    text[used] = 0;
    return text;
}

static void s_pass (uint64_t ms)
{
    kv_clock (&s_kv, dtkv_store_cluster_time_ms (s_kv.store) + ms);
}

static void s_restart (void)
{
    dt_buffer_t stream = {0};
    dtkv_store_check (s_kv.store);
    kv_snapshot (s_kv.store, 100, &stream);
    dtkv_store_destroy (&s_kv.store);
    ck_assert_int_eq (
        kv_restore (&stream, 1 + stream.bytes / 50, &DTKV_LIMITS_DEFAULT, &s_kv.store), 0);
    dtkv_store_check (s_kv.store);
    dt_buffer_deinit (&stream);
}

static void s_setup (void)
{
    s_seen_bytes = 0;
    kv_fixture_init (&s_kv, &DTKV_LIMITS_DEFAULT);
    APPLY (TOPIC_SET, SUCCESS, "['t' 1 [0 0 0 1]]"); // Only consumers may make it delete messages.
}

static void s_teardown (void)
{
    s_restart ();
    kv_fixture_deinit (&s_kv);
}

START_TEST (timers_fire_once_as_their_last_transaction_left_them)
{
    APPLY (TIMER_SET, SUCCESS, "['t' 'moved' [['m']] 100]");
    APPLY (TIMER_SET, SUCCESS, "['t' 'kept' [['k1'] ['k2']] 200]");
    APPLY (TIMER_SET, SUCCESS, "['t' 'cancelled' [['c']] 100]");
    APPLY (TIMER_SET, SUCCESS_OVERWRITE, "['t' 'kept' [['other']] 1 0 3]");
    APPLY (TRANSACTION, SUCCESS,
           "[[] [[TIMER_SET ['t' 'moved' nil 300]] [TIMER_CANCEL ['t' 'cancelled']] [TIMER_CANCEL "
           "['t' 'none']] "
           "[TIMER_SET ['t' nil [['a']] 250]] [TIMER_SET ['t' nil [['b']] 250]]]]");
    APPLY (TRANSACTION, NOT_FOUND,
           "[[] [[TIMER_SET ['t' 'moved' nil 1]] [TIMER_SET ['t' 'kept' [['x']] 1]] "
           "[TIMER_CANCEL ['t' 'kept']] [TIMER_SET ['t' nil [['y']] 1]] " FAILS "]]");
    s_restart ();
    ck_assert_uint_eq (s_topics ()->sums.timers, 4);
    s_pass (199);
    EXPECT ("");
    s_pass (1);
    EXPECT ("k1, k2");
    s_pass (1000);
    EXPECT ("a, b, m");
    ck_assert_uint_eq (dtkv_store_due_ms (s_kv.store), UINT64_MAX);
    APPLY (TIMER_CANCEL, SUCCESS, "['t' 'kept']");
    ck_assert_str_eq (kv_reply (&s_kv), "false");
}
END_TEST

// The wall clock shows 5000 at first.
START_TEST (a_timer_for_a_time_of_day_follows_only_the_wall_clock)
{
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_WALL_TIME);
    APPLY (TIMER_SET, SUCCESS, "['t' 'at' [['at']] 1000 8000]");
    APPLY (TIMER_SET, SUCCESS, "['t' 'in' [['in']] 100]");
    APPLY (TRANSACTION, NOT_FOUND,
           "[[] [[TIMER_SET ['t' 'at' nil 1]] [TIMER_SET ['t' 'in' nil 0 99000]] " FAILS "]]");
    s_restart ();
    s_pass (100000);
    EXPECT ("in");
    ck_assert_uint_eq (dtkv_store_due_ms (s_kv.store), UINT64_MAX);
    ck_assert_uint_eq (dtkv_store_wall_due_ms (s_kv.store), 9000);
    dtkv_store_tell_wall_time (s_kv.store, 8766);
    ck_assert_int_eq (kv_read_text (&s_kv, PROTOCOL_TIMER_LIST, "['t']"), DTKV_SUCCESS);
    ck_assert_ptr_nonnull (strstr (kv_reply (&s_kv), " 234 1 "));
    s_kv.context.wall_ms = 8999;
    s_pass (0);
    EXPECT ("");
    s_kv.context.wall_ms = 9000;
    s_pass (0);
    EXPECT ("at");
    ck_assert_uint_eq (dtkv_store_wall_due_ms (s_kv.store), UINT64_MAX);
}
END_TEST

START_TEST (delays_and_times_of_day_fire_in_one_order)
{
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_WALL_TIME);
    APPLY (TIMER_SET, SUCCESS, "['t' 'e' [['5']] 0 5400]");
    APPLY (TIMER_SET, SUCCESS, "['t' 'd' [['3']] 300]");
    APPLY (TIMER_SET, SUCCESS, "['t' 'c' [['4']] 0 5300]");
    APPLY (TIMER_SET, SUCCESS, "['t' 'b' [['2']] 1]");
    APPLY (TIMER_SET, SUCCESS, "['t' 'a' [['1']] 0 99000]");
    APPLY (TIMER_SET, SUCCESS_OVERWRITE, "['t' 'b' nil 0 5200]");
    APPLY (TIMER_SET, SUCCESS_OVERWRITE, "['t' 'a' nil 100]");
    s_kv.context.wall_ms += 1000;
    s_pass (1000);
    EXPECT ("1, 2, 3, 4, 5");
}
END_TEST

START_TEST (below_its_level_a_time_of_day_becomes_a_delay_and_stays_one)
{
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_WALL_TIME - 1);
    APPLY (TIMER_SET, SUCCESS, "['t' 'at' [['at']] 0 9000]");
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_WALL_TIME);
    s_kv.context.wall_ms = 100000;
    s_pass (3999);
    EXPECT ("");
    s_pass (1);
    EXPECT ("at");
}
END_TEST

START_TEST (a_full_topic_refuses_new_timers_and_fires_the_accepted_ones)
{
    APPLY (TOPIC_SET, SUCCESS_OVERWRITE, "['t' 2 [0 0 1 0 1]]");
    APPLY (TIMER_SET, SUCCESS, "['t' 'a' [['late']] 100]");
    APPLY (PUBLISH, SUCCESS, "['t' [['now']]]");
    APPLY (TIMER_SET, TOPIC_FULL, "['t' 'b' [['v']] 100]");
    APPLY (TIMER_SET, SUCCESS_OVERWRITE, "['t' 'a' nil 0]");
    s_pass (1);
    EXPECT ("now, late");
}
END_TEST

START_TEST (the_publishes_of_a_transaction_must_fit_into_a_topic_together)
{
    dt_buffer_t body = {0};
    APPLY (TOPIC_SET, SUCCESS_OVERWRITE, "['t' 2 [0 65536 0 0 1]]");
    dt_buffer_printf (
        &body, "[[] [[PUBLISH ['t' [['%040000d']]]] [PUBLISH ['t' [['%040000d']]]]]]%c", 1, 2, 0);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_TRANSACTION, (const char *) body.data),
                      DTKV_TOPIC_FULL);
    dt_buffer_deinit (&body);
    EXPECT ("");
}
END_TEST

START_TEST (many_timers_delay_no_other_expiry_and_go_with_their_topic)
{
    for (int i = 0; i < 3000; i++) {
        APPLY (TIMER_SET, SUCCESS, "['t' nil [['old']] %d]", 1 + i / 1000);
    }
    APPLY (PUT_TEMP, SUCCESS, "['lease' '' 5]");
    s_pass (5);
    ck_assert_uint_eq (s_topic ()->end, 512); // One entry does a bounded amount of work.
    ck_assert_int_eq (kv_get (&s_kv, "lease", 0), DTKV_NOT_FOUND);
    APPLY (PUT_TEMP, SUCCESS, "['lease' '' 500]");
    APPLY (TOPIC_REMOVE, SUCCESS, "['t']");
    APPLY (TOPIC_SET, SUCCESS, "['t' 1 []]");
    s_pass (10);
    EXPECT ("");
}
END_TEST

START_TEST (a_producer_publishes_each_batch_once_and_fences_its_predecessor)
{
    APPLY (PRODUCER_OPEN, SUCCESS, "['t' 'p']");
    const int epoch = (int) s_kv.outcome.index;
    APPLY (PUBLISH, SUCCESS, "['t' [['other']]]");
    for (int i = 0; i < 6; i++) {
        APPLY (PUBLISH, SUCCESS, "['t' [['%d']] ['p' %d %d %d 'at %d']]", i, epoch, i, i + 1, i);
    }
    s_restart ();
    APPLY (PUBLISH, DUPLICATE, "['t' [['1']] ['p' %d 1 2]]", epoch);
    ck_assert_str_eq (kv_reply (&s_kv), "2");
    APPLY (PUBLISH, OUT_OF_SEQUENCE, "['t' [['0']] ['p' %d 0 1]]", epoch);
    APPLY (PUBLISH, OUT_OF_SEQUENCE, "['t' [['5'] ['6']] ['p' %d 5 7]]", epoch);
    APPLY (PUBLISH, OUT_OF_SEQUENCE, "['t' [['7']] ['p' %d 7 8]]", epoch);
    ck_assert_str_eq (kv_reply (&s_kv), "6");
    APPLY (TRANSACTION, DUPLICATE, "[[] [[PUT ['k' 'v']] [PUBLISH ['t' [['5']] ['p' %d 5 6]]]]]",
           epoch);
    APPLY (TRANSACTION, NOT_FOUND, "[[] [[PUBLISH ['t' [['6']] ['p' %d 6 7]]] " FAILS "]]", epoch);
    APPLY (PRODUCER_OPEN, SUCCESS, "['t' 'p']");
    ck_assert_ptr_nonnull (strstr (kv_reply (&s_kv), " 6 \"at 5\" "));
    APPLY (PUBLISH, SUCCESS, "['t' [] ['p' %d 6 9]]", (int) s_kv.outcome.index);
    APPLY (PUBLISH, FENCED, "['t' [['9']] ['p' %d 9 10]]", epoch);
    EXPECT ("other, 0, 1, 2, 3, 4, 5");
}
END_TEST

START_TEST (a_feed_gets_every_change_of_its_source_and_no_other)
{
    APPLY (TOPIC_SOURCE, SUCCESS, "['t' 'a.s']");
    ck_assert_int_eq (kv_batch_put (&s_kv, "a.s.d.k=1 a.sx=2 a.s.d.k=3", PROTOCOL_FLAG_PARENTS), 0);
    EXPECT ("- a.s create, - a.s.d create, 1 a.s.d.k create, 3 a.s.d.k update");
    APPLY (TRANSACTION, NOT_FOUND, "[[] [[PUT ['a.s.x' 'v']] " FAILS "]]");
    ck_assert_int_ne (kv_batch_put (&s_kv, "a.s.x=1 a.s.d=2", PROTOCOL_FLAG_ATOMIC), 0);
    APPLY (TOPIC_SET, SUCCESS, "['a.s.inner' 1 []]");
    APPLY (POSITION_SET, SUCCESS, "['a.s.inner.c' 0]");
    APPLY (TOPIC_REMOVE, SUCCESS, "['a.s.inner']");
    APPLY (RANGE_REMOVE, SUCCESS, "['a' nil nil]");
    EXPECT ("");
    s_restart ();
    APPLY (MOVE, SUCCESS, "['a' 'b']");
    EXPECT ("- a.s.d.k remove, - a.s.d remove, - a.s remove");
    APPLY (MOVE, SUCCESS, "['b' 'a']");
    EXPECT ("- a.s create, - a.s.d create, 3 a.s.d.k create");
    APPLY (PUT_TEMP, SUCCESS, "['a.s.e' '' 5]");
    s_pass (5);
    EXPECT (" a.s.e create, - a.s.e expire");
    APPLY (TOPIC_SOURCE, SUCCESS, "['t' 'a.s.d.k']");
    APPLY (RANGE_REMOVE, SUCCESS, "['a.s.d' nil nil]");
    APPLY (TOPIC_SOURCE, SUCCESS, "['t' nil]");
    APPLY (PUT, SUCCESS, "['a.s.d.k' 'v']");
    EXPECT ("- a.s.d.k remove");
}
END_TEST

START_TEST (a_change_that_is_too_large_for_a_feed_becomes_one_reload)
{
    for (int i = 0; i < DTKV_FEED_MESSAGES_MAX; i++) {
        APPLY (PUT, SUCCESS, "['s.big.many.%d' '' %d]", i, PROTOCOL_FLAG_PARENTS);
    }
    APPLY (TOPIC_SOURCE, SUCCESS, "['t' 's']");
    APPLY (TRANSACTION, NOT_FOUND,
           "[[] [[PUT ['s.x' '']] [RANGE_REMOVE ['s.big.many' nil nil]] " FAILS "]]");
    APPLY (TRANSACTION, SUCCESS,
           "[[] [[PUT ['s.big.man' '']] [RANGE_REMOVE ['s.big.many' nil nil]]]]");
    APPLY (PUT, SUCCESS, "['s.x' 'v']");
    EXPECT ("- s.big reload, v s.x create");
}
END_TEST

START_TEST (feeds_are_limited_for_a_key_and_for_a_group)
{
    for (int i = 0; i < PROTOCOL_FEEDS_MAX; i++) {
        APPLY (TOPIC_SET, SUCCESS, "['f%d' 1 []]", i);
        APPLY (TOPIC_SOURCE, SUCCESS, "['f%d' 's.%d']", i, i < 4 ? 0 : i);
    }
    APPLY (TOPIC_SOURCE, OVER_QUOTA, "['t' 'other']");
    APPLY (TOPIC_SOURCE, OVER_QUOTA, "['f9' 's']");
    APPLY (TOPIC_SOURCE, OVER_QUOTA, "['f9' 's.0.k']");
    APPLY (TOPIC_REMOVE, SUCCESS, "['f0']");
    APPLY (TOPIC_SOURCE, SUCCESS, "['t' 's']");
}
END_TEST

START_TEST (timers_checkpoints_and_names_have_limited_sizes)
{
    dtkv_store_agree (s_kv.store, &(dtkv_agreed_t){.value_bytes_max = 300, .key_bytes_max = 30});
    APPLY (PRODUCER_OPEN, SUCCESS, "['t' 'p']");
    const int epoch = (int) s_kv.outcome.index;
    const uint64_t before = dtkv_store_content_digest (s_kv.store);
    dt_buffer_t body = {0};
    dt_buffer_printf (&body, "['t' 'a' [");
    for (int bytes = 0; bytes <= 300 + PROTOCOL_TIMER_EXTRA_BYTES; bytes += 300) {
        dt_buffer_printf (&body, "['%0300d']", 0);
    }
    dt_buffer_printf (&body, "] 1]%c", 0);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_TIMER_SET, (const char *) body.data),
                      DTKV_VALUE_TOO_LONG);
    dt_buffer_deinit (&body);
    APPLY (TIMER_SET, KEY_TOO_LONG, "['t' '%021d' [['v']] 1]", 0);
    APPLY (PUBLISH, VALUE_TOO_LONG, "['t' [['v']] ['p' %d 0 1 '%0*d']]", epoch,
           PROTOCOL_CHECKPOINT_BYTES_MAX + 1, 0);
    ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), before);
}
END_TEST

START_TEST (the_feeds_under_a_disk_quota_fit_into_it_together)
{
    dtkv_store_agree (s_kv.store, &(dtkv_agreed_t){.quotas = true, .large_removals = true});
    APPLY (PUT, SUCCESS, "['@quota.d' 'disk 200000' 1]");
    APPLY (TOPIC_SET, SUCCESS, "['d.a' 1 [0 100000] 1]");
    APPLY (TOPIC_SET, SUCCESS, "['d.b' 1 []]");
    APPLY (TOPIC_SOURCE, SUCCESS, "['d.a' 's']");
    APPLY (TOPIC_SOURCE, OVER_QUOTA, "['d.b' 's']");
    APPLY (TOPIC_SET, SUCCESS_OVERWRITE, "['d.b' 2 [0 100000]]");
    APPLY (TOPIC_SOURCE, SUCCESS, "['d.b' 's']");
    APPLY (TOPIC_SET, OVER_QUOTA, "['d.b' 2 [0 100001]]");
}
END_TEST

// Each write gets a file of its own. With _i, the feature level is too low.
START_TEST (a_feed_that_is_older_than_its_disk_quota_stops_growing)
{
    dtkv_store_agree (s_kv.store, &(dtkv_agreed_t){.quotas = true});
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_CORRECTIONS - (uint32_t) _i);
    APPLY (TOPIC_SET, SUCCESS, "['d.a' 1 [80000] 1]");
    APPLY (TOPIC_SOURCE, SUCCESS, "['d.a' 'src']");
    const dtkv_topics_t *topics = dtkv_store_tree (s_kv.store)->topics;
    for (int i = 0; i < 7; i++) {
        if (i == 4) {
            APPLY (PUT, SUCCESS, "['@quota.d' 'disk 10' 1]");
        }
        s_kv.context.cluster_time_ms += 10000;
        APPLY (PUT, SUCCESS, "['src.%d' 'v' 1]", i);
    }
    const dtkv_topic_t *topic = dtkv_topics_find (topics, (const uint8_t *) "d.a", 3);
    ck_assert_uint_eq (topic->end, 8);
    ck_assert_uint_eq (topic->file_count, _i ? 7 : 4);
}
END_TEST

static const struct {
    uint16_t operation;
    int code;
    const char *body;
} s_refusals[] = {
#define REFUSAL(operation, code, body) {PROTOCOL_##operation, DTKV_##code, body}
    REFUSAL (TIMER_SET, INVALID_KEY, "['t' 'a.b' [['v']] 1]"),
    REFUSAL (TIMER_SET, INVALID_KEY, "['t' '' [['v']] 1]"),
    REFUSAL (TIMER_SET, INVALID_KEY, "['t' '@9' [['v']] 1]"),
    REFUSAL (TIMER_SET, INVALID_TTL, "['t' 'a' [['v']] 3153600000001]"),
    REFUSAL (TIMER_SET, CLIENT_REQ_ERROR, "['t' 'a' [] 1]"),
    REFUSAL (TIMER_SET, CLIENT_REQ_ERROR, "['t' nil nil 1]"),
    REFUSAL (TIMER_SET, NOT_FOUND, "['t' 'b' nil 1]"),
    REFUSAL (TIMER_SET, IS_TOPIC, "['t' 'a' [['v']] 1 0 1]"),
    REFUSAL (TIMER_SET, IS_TOPIC, "['f' 'a' [['v']] 1]"),
    REFUSAL (TIMER_CANCEL, NOT_FOUND, "['none' 'a']"),
    REFUSAL (TOPIC_TRIM, NOT_FOUND, "['t' 0 99]"), // The id is that of another topic.
    REFUSAL (PUBLISH, IS_TOPIC, "['f' [['v']]]"),
    REFUSAL (PUBLISH, FENCED, "['t' [['v']] ['other' 1 0 1]]"),
    REFUSAL (PUBLISH, INVALID_KEY, "['t' [['v']] ['' 1 0 1]]"),
    REFUSAL (PUBLISH, CLIENT_REQ_ERROR, "['t' [['v'] ['w']] ['p' 1 0 1]]"),
    REFUSAL (PUBLISH, NOT_TOPIC, "['t.@timers' [['v']]]"),
    REFUSAL (PRODUCER_REMOVE, NOT_FOUND, "['t' 'other']"),
    REFUSAL (POSITION_SET, INVALID_KEY, "['f.@source' 0]"),
    REFUSAL (POSITION_SET, NOT_TOPIC, "['t.@producers.p' 0]"),
    REFUSAL (QUEUE_REMOVE, INVALID_KEY, "['f.@source']"),
    REFUSAL (PUT, IS_TOPIC, "['t.@producers.p' 'v']"),
    REFUSAL (PUT_TEMP, IS_TOPIC, "['t.@timers.b' 'v' 5]"),
    REFUSAL (UPDATE_TTL, IS_TOPIC, "['t.@timers.a' 5]"),
    REFUSAL (MOVE, IS_TOPIC, "['t.@timers.a' 'x']"),
    REFUSAL (RANGE_REMOVE, IS_TOPIC, "['t.@timers' nil nil]"),
    REFUSAL (TOPIC_SET, CLIENT_REQ_ERROR, "['f' 2 [0 0 5 0 1]]"),
    REFUSAL (TOPIC_SOURCE, INVALID_KEY, "['f' '']"),
    REFUSAL (TOPIC_SOURCE, INVALID_KEY, "['f' '@access']"),
    REFUSAL (TOPIC_SOURCE, INVALID_KEY, "['f' 't.@timers']"),
    REFUSAL (TOPIC_SOURCE, MOVED, "['m.two.f' '']"),
    REFUSAL (TOPIC_SOURCE, MOUNT_POINT, "['f' 'm']"),
    REFUSAL (TOPIC_SOURCE, SPANS_GROUPS, "['f' 'm.two']"),
    REFUSAL (TOPIC_SOURCE, IS_TOPIC, "['t' 'x']"),
    REFUSAL (TOPIC_SET, INVALID_KEY, "['m.@timers' 1 []]"),
    REFUSAL (TOPIC_SET, DIR_EXISTS, "['m' 1 []]"),
    REFUSAL (MOUNT, IS_TOPIC, "['queue' 2]"),
    REFUSAL (PARTITIONS_SET, SUCCESS_OVERWRITE, "['p' 3]"),
    REFUSAL (PARTITIONS_SET, SUCCESS, "['m' nil]"),
    REFUSAL (PARTITIONS_SET, VALUE_EXISTS, "['p' 30]"),
    REFUSAL (PARTITIONS_SET, CLIENT_REQ_ERROR, "['m' 0]"),
    REFUSAL (PARTITIONS_SET, CLIENT_REQ_ERROR, "['m' 257]"),
    REFUSAL (PARTITIONS_SET, INVALID_KEY, "['' 1]"),
    REFUSAL (PARTITIONS_SET, INVALID_KEY, "['p.@d' 1]"),
    REFUSAL (PARTITIONS_SET, UNDER_TEMP_DIR, "['brief' 1]"),
    REFUSAL (PARTITIONS_SET, VALUE_EXISTS, "['plain' nil]"),
    REFUSAL (PARTITIONS_SET, PARENT_NOT_DIR, "['plain.partitions' 1]"),
    REFUSAL (PARTITIONS_SET, NOT_FOUND, "['none' 1]"),
    REFUSAL (PARTITIONS_SET, IS_TOPIC, "['t' 1]"),
    REFUSAL (PARTITIONS_SET, IS_TOPIC, "['t.@timers' nil]"),
    REFUSAL (QUEUE_SET, INVALID_KEY, "['t.partitions' 0 []]"),
    REFUSAL (POSITION_SET, NOT_TOPIC, "['p.partitions' nil]"),
    REFUSAL (PUT_TEMP, IS_TOPIC, "['p.partitions' '2' 5]"),
    REFUSAL (RANGE_REMOVE, IS_TOPIC, "['p' nil nil]"),
    REFUSAL (MOVE, IS_TOPIC, "['p' 'x']"),
    REFUSAL (MOUNT, IS_TOPIC, "['p.partitions' 2]"),
};

START_TEST (a_refused_request_changes_no_timer_producer_or_feed)
{
    APPLY (TIMER_SET, SUCCESS, "['t' 'a' [['v']] 100]");
    APPLY (PRODUCER_OPEN, SUCCESS, "['t' 'p']");
    APPLY (MKDIR, SUCCESS, "['f']");
    APPLY (TOPIC_SET, SUCCESS, "['f' 1 []]");
    APPLY (TOPIC_SOURCE, SUCCESS, "['f' 'queue']");
    APPLY (MKDIR, SUCCESS, "['p.@d' %d]", PROTOCOL_FLAG_PARENTS);
    APPLY (MKDIR_TEMP, SUCCESS, "['brief' 9000]");
    APPLY (PARTITIONS_SET, SUCCESS, "['p' 3]");
    APPLY (PUT, SUCCESS, "['plain.partitions' 'v' %d]", PROTOCOL_FLAG_PARENTS);
    APPLY (MOUNT, SUCCESS, "['m.two' 2 %d]", PROTOCOL_FLAG_PARENTS);
    const uint64_t before = dtkv_store_content_digest (s_kv.store);
    ck_assert_int_eq (kv_apply_text (&s_kv, s_refusals[_i].operation, s_refusals[_i].body),
                      s_refusals[_i].code);
    ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), before);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("publishing");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, timers_fire_once_as_their_last_transaction_left_them);
    tcase_add_test (tcase, a_timer_for_a_time_of_day_follows_only_the_wall_clock);
    tcase_add_test (tcase, delays_and_times_of_day_fire_in_one_order);
    tcase_add_test (tcase, below_its_level_a_time_of_day_becomes_a_delay_and_stays_one);
    tcase_add_test (tcase, a_full_topic_refuses_new_timers_and_fires_the_accepted_ones);
    tcase_add_test (tcase, the_publishes_of_a_transaction_must_fit_into_a_topic_together);
    tcase_add_test (tcase, many_timers_delay_no_other_expiry_and_go_with_their_topic);
    tcase_add_test (tcase, a_producer_publishes_each_batch_once_and_fences_its_predecessor);
    tcase_add_test (tcase, a_feed_gets_every_change_of_its_source_and_no_other);
    tcase_add_test (tcase, a_change_that_is_too_large_for_a_feed_becomes_one_reload);
    tcase_add_test (tcase, feeds_are_limited_for_a_key_and_for_a_group);
    tcase_add_test (tcase, timers_checkpoints_and_names_have_limited_sizes);
    tcase_add_test (tcase, the_feeds_under_a_disk_quota_fit_into_it_together);
    tcase_add_loop_test (tcase, a_feed_that_is_older_than_its_disk_quota_stops_growing, 0, 2);
    tcase_add_loop_test (tcase, a_refused_request_changes_no_timer_producer_or_feed, 0,
                         sizeof s_refusals / sizeof *s_refusals);
    Suite *suite = suite_create ("dtkv_publishing");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
