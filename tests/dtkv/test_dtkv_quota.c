// Quotas: what is refused and what is not, whose fault it is, and what the nodes below @quota say.

#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_level.h"
#include "base/dt_random.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/ops/dtkv_room.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_queue.h"

static kv_fixture_t s_kv;

static void s_setup (void)
{
    dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    kv_fixture_init (&s_kv, &limits);
    dtkv_store_agree (s_kv.store, &(dtkv_agreed_t){.quotas = true});
    ck_assert_int_eq (kv_put (&s_kv, "a.b.x", "12345", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
}

static void s_teardown (void)
{
    dtkv_store_check (s_kv.store);
    kv_fixture_deinit (&s_kv);
}

static void s_set (const char *name, const char *text)
{
    char path[64];
    snprintf (path, sizeof path, "@quota.%s", name);
    int code = kv_put (&s_kv, path, text, PROTOCOL_FLAG_PARENTS);
    ck_assert (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE);
}

START_TEST (what_would_go_over_a_quota_is_refused_and_says_why)
{
    s_set ("a/b", "keys 2\nbytes 10");
    ck_assert_int_eq (kv_put (&s_kv, "a.b.y", "123", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&s_kv, "a.b.z", "", 0), DTKV_OVER_QUOTA);
    ck_assert_str_eq (dtkv_store_why (s_kv.store),
                      "the quota of a.b: 2 of 2 keys, 10 of 10 bytes are used");
    ck_assert_uint_eq (protocol_why_reason (dtkv_store_refusal (s_kv.store), DTKV_OVER_QUOTA),
                       PROTOCOL_REASON_KEY_QUOTA);
    ck_assert_int_eq (kv_put (&s_kv, "a.b.y", "1234", 0), DTKV_OVER_QUOTA);
    ck_assert_int_eq (kv_put (&s_kv, "a.c", "elsewhere", 0), DTKV_SUCCESS);
    ck_assert_ptr_null (dtkv_store_why (s_kv.store));
}
END_TEST

START_TEST (what_makes_nothing_larger_works_above_a_full_quota)
{
    s_set ("a", "keys 0\nbytes 0");
    ck_assert_int_eq (kv_put (&s_kv, "a.b.x", "54321", 0), DTKV_SUCCESS_OVERWRITE);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_MOVE, "['a.b.x' 'a.b.y']"), DTKV_SUCCESS);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_MOVE, "['a.b.y' 'a.b.yy']"), DTKV_OVER_QUOTA);
    ck_assert_int_eq (kv_remove (&s_kv, "a.b", PROTOCOL_FLAG_RECURSIVE), DTKV_SUCCESS);
    ck_assert_int_eq (kv_mkdir (&s_kv, "a.b", 0), DTKV_OVER_QUOTA);
}
END_TEST

START_TEST (the_root_of_a_full_group_takes_a_larger_quota)
{
    s_set ("/", "keys 1");
    ck_assert_int_eq (kv_put (&s_kv, "new", "", 0), DTKV_OVER_QUOTA);
    ck_assert_str_eq (dtkv_store_why (s_kv.store), "the quota of the group: 5 of 1 keys are used");
    s_set ("a", "keys 7");
    s_set ("/", "keys 1000000");
    ck_assert_int_eq (kv_put (&s_kv, "new", "", 0), DTKV_SUCCESS);
}
END_TEST

START_TEST (all_quotas_above_hold)
{
    s_set ("a", "keys 3");
    s_set ("a/b", "keys 100");
    ck_assert_int_eq (kv_put (&s_kv, "a.b.y", "", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&s_kv, "a.b.z", "", 0), DTKV_OVER_QUOTA);
}
END_TEST

START_TEST (a_subtree_brings_what_quotas_below_its_new_path_must_allow)
{
    s_set ("c/b", "keys 0");
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_MOVE, "['a' 'c']"), DTKV_OVER_QUOTA);
    s_set ("c/b", "keys 1");
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_MOVE, "['a' 'c']"), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_transaction_over_a_quota_does_nothing)
{
    s_set ("a/b", "keys 2");
    ck_assert_int_eq (
        kv_apply_text (&s_kv, PROTOCOL_TRANSACTION, "[[] [[PUT ['a.b.y' '']] [PUT ['a.b.z' '']]]]"),
        DTKV_OVER_QUOTA);
    ck_assert_str_eq (kv_reply (&s_kv), "[true [[29 nil] [46 nil]]]");
    ck_assert_int_eq (
        kv_apply_text (&s_kv, PROTOCOL_TRANSACTION,
                       "[[] [[PUT ['a.b.y' '']] [REMOVE ['a.b.x']] [PUT ['a.b.z' '']]]]"),
        DTKV_SUCCESS);
}
END_TEST

START_TEST (a_lock_is_made_whole_or_not_at_all)
{
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 5000), DTKV_SUCCESS);
    s_kv.context.session_id = s_kv.outcome.index;
    s_set ("a/b", "keys 2");
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_LOCK, "['a.b.l' 0 0]"), DTKV_OVER_QUOTA);
    ck_assert_int_eq (kv_get (&s_kv, "a.b.l", 0), DTKV_NOT_FOUND);
    s_set ("a/b", "keys 3");
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_LOCK, "['a.b.l' 0 0]"), DTKV_SUCCESS);
}
END_TEST

// Releases 0.2.0 and 0.3.0 leave the lock's directory behind, so groups at their levels do the same.
START_TEST (a_lock_refused_by_a_quota_on_its_own_path_is_saved_and_can_be_taken)
{
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 5000), DTKV_SUCCESS);
    s_kv.context.session_id = s_kv.outcome.index;
    s_set ("a/l", "keys 0");
    for (int again = 0; again < 2; again++) {
        ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_LOCK, "['a.l' 0 0]"), DTKV_OVER_QUOTA);
    }
    dt_buffer_t stream = {0};
    dtkv_store_t *loaded = NULL;
    kv_snapshot (s_kv.store, 4096, &stream);
    ck_assert_int_eq (kv_restore (&stream, 4096, dtkv_store_limits (s_kv.store), &loaded), 0);
    ck_assert_uint_eq (dtkv_store_digest (loaded), dtkv_store_digest (s_kv.store));
    dtkv_store_destroy (&loaded);
    dt_buffer_deinit (&stream);

    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_UNLOCK, "['a.l' 1]"), DTKV_FENCED);
    s_set ("a/l", "keys 1");
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_LOCK, "['a.l' 0 0]"), DTKV_SUCCESS);
    char unlock[64];
    snprintf (unlock, sizeof unlock, "['a.l' %" PRIu64 "]", s_kv.outcome.index);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_UNLOCK, unlock), DTKV_SUCCESS);
    ck_assert_int_eq (kv_get (&s_kv, "a.l", 0), DTKV_NOT_FOUND);
}
END_TEST

START_TEST (a_refused_lock_leaves_nothing_behind_from_level_11_on)
{
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 5000), DTKV_SUCCESS);
    s_kv.context.session_id = s_kv.outcome.index;
    s_set ("a/old", "keys 0");
    s_set ("a/new/l", "keys 0");
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_CORRECTIONS - 1);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_LOCK, "['a.old' 0 0]"), DTKV_OVER_QUOTA);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_REMOVE, "['a.old']"), DTKV_IS_LOCK_NODE);

    dtkv_store_tell_level (s_kv.store, DT_LEVEL_CORRECTIONS);
    const char *with_parents = "['a.new.l' 0 0 0 '' 0 1]";
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_LOCK, with_parents), DTKV_OVER_QUOTA);
    ck_assert_int_eq (kv_get (&s_kv, "a.new", 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_REMOVE, "['a.old']"), DTKV_SUCCESS);
    ck_assert_int_eq (kv_get (&s_kv, "a.old", 0), DTKV_NOT_FOUND);

    s_set ("a/new/l", "keys 1");
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_LOCK, with_parents), DTKV_SUCCESS);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_REMOVE, "['a.new.l' 4]"), DTKV_IS_LOCK_NODE);
}
END_TEST

START_TEST (a_quota_that_says_nothing_is_refused)
{
    ck_assert_int_eq (kv_put (&s_kv, "@quota.a", "keys five", PROTOCOL_FLAG_PARENTS),
                      DTKV_INVALID_VALUE);
    ck_assert_int_eq (kv_put (&s_kv, "@quota.a//b", "keys 5", PROTOCOL_FLAG_PARENTS),
                      DTKV_INVALID_VALUE);
}
END_TEST

START_TEST (quotas_hold_only_once_the_members_agreed)
{
    dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    kv_fixture_t kv;
    kv_fixture_init (&kv, &limits);
    ck_assert_int_eq (kv_put (&kv, "@quota./", "keys 0", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&kv, "x", "", 0), DTKV_SUCCESS);
    dtkv_store_agree (kv.store, &(dtkv_agreed_t){.quotas = true});
    ck_assert_int_eq (kv_put (&kv, "y", "", 0), DTKV_OVER_QUOTA);
    dtkv_store_agree (kv.store, &(dtkv_agreed_t){0}); // a configuration of a restored group
    ck_assert_int_eq (kv_put (&kv, "y", "", 0), DTKV_OVER_QUOTA);
    kv_fixture_deinit (&kv);
}
END_TEST

// --- every write that adds data ------------------------------------------------------------------

typedef struct {
    uint16_t operation;
    const char *body;
} s_write_t;

#define COUNT(array) ((int) (sizeof (array) / sizeof *(array)))
#define PRODUCER     "['p' 1000 0 1]" // Its epoch is the index that s_fill gives it.

// Each of them adds keys or bytes below `q`, in the state that s_fill makes.
static const s_write_t s_growing[] = {
    {PROTOCOL_PUT, "['q.new' 'v']"},
    {PROTOCOL_PUT, "['q.x.y.new' 'v' 1]"},
    {PROTOCOL_PUT, "['q.k' 'longer']"},
    {PROTOCOL_PUT, "['q.brief-dir.new' 'v']"},
    {PROTOCOL_MKDIR, "['q.x.new' 1]"},
    {PROTOCOL_COMPARE_AND_SET, "['q.k' 0 '9' 'longer']"},
    {PROTOCOL_COMPARE_AND_SET, "['q.new' 0 nil 'v']"},
    {PROTOCOL_BATCH_PUT, "[[['q.new' 'v'] ['q.k' 'longer']] 32]"},
    {PROTOCOL_PUT_TEMP, "['q.new' 'v' 5000]"},
    {PROTOCOL_PUT_TEMP, "['q.brief' 'longer' 5000]"},
    {PROTOCOL_MKDIR_TEMP, "['q.new' 5000]"},
    {PROTOCOL_PUT_ATTACHED, "['q.new' 'v' 2]"},
    {PROTOCOL_PUT_ATTACHED, "['q.k' 'longer' 2]"},
    {PROTOCOL_PUT_IMPORTED, "['q.new' 'v' 0 7]"},
    {PROTOCOL_LOCK, "['q.new' 0 0]"},
    {PROTOCOL_LOCK, "['q.lock' 0 5000]"},
    {PROTOCOL_MOVE, "['a' 'q.new']"},
    {PROTOCOL_MOVE, "['q.k' 'q.longer']"},
    {PROTOCOL_INCREMENT, "['q.new' 1]"},
    {PROTOCOL_INCREMENT, "['q.k' 1]"},
    {PROTOCOL_TRANSACTION, "[[] [[PUT ['q.new' 'v']] [PUT ['q.other' 'v']]]]"},
    {PROTOCOL_GUARDED, "[[['q.lock' 2000]] PUT ['q.new' 'v']]"},
    {PROTOCOL_MOUNT, "['q.new' 2]"},
    {PROTOCOL_MOUNT, "['q.empty' 2]"},
    {PROTOCOL_PATCH, "['q' nil nil [[0 'new' 'v'] [0 'k' 'longer']]]"},
    {PROTOCOL_TOPIC_SET, "['q.new' 1 []]"},
    {PROTOCOL_POSITION_SET, "['q.topic.new' 0]"},
    {PROTOCOL_QUEUE_SET, "['q.topic.new' 1 []]"},
    {PROTOCOL_TAKE, "['q.topic.new' 1]"},
    {PROTOCOL_TIMER_SET, "['q.bare' 'first' [['v']] 5000]"},
    {PROTOCOL_TIMER_SET, "['q.topic' 'second' [['v']] 5000]"},
    {PROTOCOL_TIMER_SET, "['q.topic' nil [['v']] 5000]"},
    {PROTOCOL_TIMER_SET, "['q.topic' 'timer' [['longer']] 5000]"},
    {PROTOCOL_PRODUCER_OPEN, "['q.bare' 'first']"},
    {PROTOCOL_PRODUCER_OPEN, "['q.topic' 'second']"},
    {PROTOCOL_PARTITIONS_SET, "['q.empty' 3]"},
    {PROTOCOL_TOPIC_BEGIN, "['q.new' 0 0 0]"},
    {PROTOCOL_TOPIC_FILL, "['q.half' 500 2 [] [['a' 0] ['b' 0]]]"},
    {PROTOCOL_TOPIC_FILL, "['q.half' 500 3 ['queue'] []]"},
    {PROTOCOL_TOPIC_FILL, "['q.half' 500 4 [] [['p' 0 nil nil]]]"},
    {PROTOCOL_TOPIC_FILL, "['q.half' 500 5 [] [['a' 5000 <[[nil]]>]]]"},
};

// Each of them adds messages below `q`, at once or later.
static const s_write_t s_publishing[] = {
    {PROTOCOL_PUBLISH, "['q.topic' [['v']]]"},
    {PROTOCOL_PUBLISH, "['q.topic' [['v']] " PRODUCER "]"},
    {PROTOCOL_TIMER_SET, "['q.topic' 'second' [['v']] 5000]"},
    {PROTOCOL_TIMER_SET, "['q.topic' 'timer' [['w']] 5000]"},
    {PROTOCOL_TRANSACTION, "[[] [[PUBLISH ['q.bare' [['v']]]]]]"},
    {PROTOCOL_TRANSACTION, "[[] [[TIMER_SET ['q.bare' nil [['v']] 5000]]]]"},
    {PROTOCOL_GUARDED, "[[['q.lock' 2000]] PUBLISH ['q.topic' [['v']]]]"},
    {PROTOCOL_TOPIC_FILL, "['q.half' 500 1 [0 0 0] [[1 [nil]]]]"},
    {PROTOCOL_TOPIC_FILL, "['q.half' 500 5 [] [['a' 5000 <[[nil]]>]]]"},
};

static void s_write (uint16_t operation, const char *body)
{
    const int code = kv_apply_text (&s_kv, operation, body);
    ck_assert_msg (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE ||
                       (code == DTKV_LOCK_BY_OTHER && operation == PROTOCOL_LOCK),
                   "%u %s: %d", operation, body, code);
}

static void s_assert_over_quota (s_write_t write)
{
    const uint64_t before = dtkv_store_content_digest (s_kv.store);
    const int code = kv_apply_text (&s_kv, write.operation, write.body);
    ck_assert_msg (code == DTKV_OVER_QUOTA, "%u %s: %d", write.operation, write.body, code);
    ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), before);
}

// Begin again with one of everything below `q`. Later writes come from session 2.
static void s_fill (void)
{
    s_teardown ();
    s_setup ();
    dtkv_store_tell_level (s_kv.store, DT_LEVEL);
    s_write (PROTOCOL_SESSION_OPEN, "[60000]");
    s_write (PROTOCOL_SESSION_OPEN, "[60000]");
    s_write (PROTOCOL_PUT, "['q.k' '9' 1]");
    s_write (PROTOCOL_MKDIR, "['q.empty']");
    s_write (PROTOCOL_PUT_TEMP, "['q.brief' 'v' 60000]");
    s_write (PROTOCOL_MKDIR_TEMP, "['q.brief-dir' 60000]");
    s_write (PROTOCOL_TOPIC_SET, "['q.bare' 1 []]");
    s_write (PROTOCOL_TOPIC_SET, "['q.topic' 1 []]");
    s_write (PROTOCOL_TIMER_SET, "['q.topic' 'timer' [['v']] 5000]");
    s_kv.context.index = 499;
    s_write (PROTOCOL_TOPIC_BEGIN, "['q.half' 0 0 0]");
    s_kv.context.index = 999;
    s_write (PROTOCOL_PRODUCER_OPEN, "['q.topic' 'p']");
    s_kv.context.index = 1999;
    s_kv.context.session_id = 3;
    s_write (PROTOCOL_LOCK, "['q.lock' 0 0]");
    s_kv.context.session_id = 2;
}

static dtkv_used_t s_used (void)
{
    return dtkv_tree_used (dtkv_store_tree (s_kv.store), (const uint8_t *) "q", 1);
}

static void s_limit (const char *what, uint64_t most)
{
    char text[64];
    snprintf (text, sizeof text, "%s %" PRIu64, what, most);
    s_set ("q", text);
}

START_TEST (a_write_needs_exactly_the_keys_and_bytes_that_it_adds)
{
    const s_write_t write = s_growing[_i];
    s_fill ();
    s_limit ("keys", 1000);
    const dtkv_used_t before = s_used ();
    s_write (write.operation, write.body);
    const dtkv_used_t after = s_used ();
    ck_assert_uint_gt (after.bytes, before.bytes);
    for (int of_keys = 0; of_keys <= (after.keys > before.keys); of_keys++) {
        const uint64_t needed = of_keys ? after.keys : after.bytes;
        s_fill ();
        s_limit (of_keys ? "keys" : "bytes", needed - 1);
        s_assert_over_quota (write);
        s_fill ();
        s_limit (of_keys ? "keys" : "bytes", needed);
        s_write (write.operation, write.body);
    }
}
END_TEST

START_TEST (the_messages_of_a_fired_timer_fill_a_disk_quota_which_then_refuses_more)
{
    const s_write_t write = s_publishing[_i];
    s_fill ();
    s_set ("q/topic", "disk 1000000"); // The nearest quota is not the one that is full.
    s_limit ("disk", 0);
    s_assert_over_quota (write);
    // A leader whose disk is nearly full refuses the same writes.
    ck_assert (dtkv_room_publishes (write.operation, s_kv.body.data, s_kv.body.bytes));
    s_limit ("disk", 1);
    s_write (PROTOCOL_TIMER_SET, "['q.topic' 'early' [['v']] 1]");
    kv_clock (&s_kv, dtkv_store_due_ms (s_kv.store));
    s_write (PROTOCOL_TIMER_SET, "['q.topic' 'timer' nil 9000]"); // This adds no message.
    s_assert_over_quota (write);
    s_limit ("disk", 1000000);
    s_write (write.operation, write.body);
}
END_TEST

START_TEST (every_write_that_may_add_data_is_tried_against_a_quota)
{
#define NUMBER(NAME, number, ...) (number),
    static const uint16_t all[] = {PROTOCOL_TREE_TABLE (NUMBER)};
#undef NUMBER
    for (int i = 0; i < COUNT (all); i++) {
        // Tracked paths and the sources of feeds have fixed limits instead.
        bool found = protocol_row (all[i])->space == PROTOCOL_SPACE_NONE ||
                     all[i] == PROTOCOL_TRACK || all[i] == PROTOCOL_TOPIC_SOURCE ||
                     all[i] == PROTOCOL_TOPIC_FINISH;
        for (int j = 0; j < COUNT (s_growing); j++) {
            found |= s_growing[j].operation == all[i];
        }
        for (int j = 0; j < COUNT (s_publishing); j++) {
            found |= s_publishing[j].operation == all[i];
        }
        ck_assert_msg (found, "operation %u", all[i]);
    }
}
END_TEST

// None of these makes the subtree larger, but each would add a version of it.
START_TEST (kept_versions_that_overfill_a_quota_stop_every_change_but_removals)
{
    static const s_write_t writes[] = {
        {PROTOCOL_PUT, "['a.b.x' '54321']"},
        {PROTOCOL_MOVE, "['a.b.x' 'a.b.y']"},
        {PROTOCOL_MKDIR, "['a.brief' 512]"},
    };
    dtkv_store_tell_level (s_kv.store, DT_LEVEL);
    s_write (PROTOCOL_MKDIR_TEMP, "['a.brief' 60000]");
    s_write (PROTOCOL_VERSIONS_SET, "['a' 100 0]");
    s_set ("a", "bytes 14");
    s_write (PROTOCOL_PUT, "['a.b.x' '11111']");
    for (int i = 0; i < COUNT (writes); i++) {
        s_assert_over_quota (writes[i]);
    }
    s_write (PROTOCOL_REMOVE, "['a.b.x']");
}
END_TEST

START_TEST (kept_versions_take_space_from_new_and_longer_values)
{
    dtkv_store_tell_level (s_kv.store, DT_LEVEL);
    s_write (PROTOCOL_PUT, "['q.k' 'v' 1]");
    s_write (PROTOCOL_VERSIONS_SET, "['q' 100 0]");
    s_write (PROTOCOL_PUT, "['q.k' 'w']");
    s_limit ("bytes", s_used ().bytes + 1);
    s_assert_over_quota ((s_write_t){PROTOCOL_PUT, "['q.n' 'v']"});
    s_assert_over_quota ((s_write_t){PROTOCOL_PUT, "['q.k' 'www']"});
    s_write (PROTOCOL_PUT, "['q.k' 'ww']");
}
END_TEST

// --- fixed limits --------------------------------------------------------------------------------

// Write a body with the numbers from 0 on in it. Exactly `limit` of these writes fit.
static void s_assert_limit (uint16_t operation, const char *before, const char *after, int limit)
{
    char body[64];
    for (int i = 0;; i++) {
        snprintf (body, sizeof body, "%s%06d%s", before, i, after);
        if (i == limit) {
            break;
        }
        s_write (operation, body);
    }
    s_assert_over_quota ((s_write_t){operation, body});
}

START_TEST (a_topic_and_a_group_have_a_limited_number_of_queues)
{
    char text[32];
    for (int i = 0; i <= PROTOCOL_QUEUES_MAX / PROTOCOL_TOPIC_QUEUES_MAX; i++) {
        snprintf (text, sizeof text, "['t%d' 1 []]", i);
        s_write (PROTOCOL_TOPIC_SET, text);
        snprintf (text, sizeof text, "['t%d.q", i);
        const bool is_full = i * PROTOCOL_TOPIC_QUEUES_MAX == PROTOCOL_QUEUES_MAX;
        s_assert_limit (PROTOCOL_QUEUE_SET, text, "' 1 []]",
                        is_full ? 0 : PROTOCOL_TOPIC_QUEUES_MAX);
    }
}
END_TEST

START_TEST (a_limited_number_of_workers_wait_at_a_queue)
{
    s_write (PROTOCOL_TOPIC_SET, "['t' 1 []]");
    s_assert_limit (PROTOCOL_TAKE, "['t.q' 1 1", "]", PROTOCOL_WAITING_TAKES_MAX);
}
END_TEST

// --- names and values ----------------------------------------------------------------------------

START_TEST (every_path_has_one_name)
{
    static const char letters[] = "a./%2F5";
    dt_random_t random;
    dt_random_init (&random, 46);
    for (int i = 0; i < 20000; i++) {
        char text[8];
        size_t bytes = dt_random_below (&random, sizeof text);
        for (size_t k = 0; k < bytes; k++) {
            text[k] = letters[dt_random_below (&random, sizeof letters - 1)];
        }
        dt_buffer_t name = {0};
        dt_buffer_t path = {0};
        // Whatever is a name, is that of the path it stands for.
        if (protocol_quota_name_read ((const uint8_t *) text, bytes, &path)) {
            protocol_quota_name_write (path.data, path.bytes, &name);
            ck_assert_uint_eq (name.bytes, bytes);
            ck_assert_mem_eq (name.data, text, bytes);
        }
        // And each path can be told.
        dtkv_path_t parsed;
        const dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
        if (dtkv_path_parse (&parsed, (const uint8_t *) text, bytes, &limits) == 0) {
            dt_buffer_clear (&name);
            dt_buffer_clear (&path);
            protocol_quota_name_write ((const uint8_t *) text, bytes, &name);
            ck_assert (!memchr (name.data, '.', name.bytes));
            ck_assert (protocol_quota_name_read (name.data, name.bytes, &path));
            ck_assert_uint_eq (path.bytes, bytes);
            ck_assert (bytes == 0 || memcmp (path.data, text, bytes) == 0);
        }
        dt_buffer_deinit (&name);
        dt_buffer_deinit (&path);
    }
}
END_TEST

static bool s_reads (const char *text)
{
    protocol_quota_t quota;
    return protocol_quota_read ((const uint8_t *) text, strlen (text), &quota);
}

START_TEST (values_are_read_as_they_are_written)
{
    protocol_quota_t quota = {0};
    dt_buffer_t value = {0};
    protocol_quota_write (&(protocol_quota_t){INT64_MAX, INT64_MAX, 100, PROTOCOL_QUOTA_NONE},
                          &value);
    ck_assert_uint_le (value.bytes, PROTOCOL_QUOTA_TEXT_MAX);
    ck_assert (protocol_quota_read (value.data, value.bytes, &quota));
    ck_assert_uint_eq (quota.keys_max, INT64_MAX);
    ck_assert_uint_eq (quota.bytes_max, INT64_MAX);
    ck_assert_uint_eq (quota.warn_percent, 100);
    dt_buffer_deinit (&value);
    ck_assert (s_reads ("bytes 1"));
    ck_assert (s_reads ("warn 1\nkeys 0\n"));
    static const char *const wrong[] = {"",
                                        "warn 80",
                                        "keys",
                                        "keys ",
                                        "keys -1",
                                        "keys 1 ",
                                        "keys  1",
                                        "keys 1\n\n",
                                        "keys 1\nkeys 2",
                                        "key 1",
                                        "Keys 1",
                                        "keys 1\r",
                                        "keys 1\nwarn 0",
                                        "keys 1\nwarn 101",
                                        "keys 18446744073709551615",
                                        "keys 18446744073709551616"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        ck_assert_msg (!s_reads (wrong[i]), "%s", wrong[i]);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_quota");
    TCase *tcase = tcase_create ("quota");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, what_would_go_over_a_quota_is_refused_and_says_why);
    tcase_add_test (tcase, what_makes_nothing_larger_works_above_a_full_quota);
    tcase_add_test (tcase, the_root_of_a_full_group_takes_a_larger_quota);
    tcase_add_test (tcase, all_quotas_above_hold);
    tcase_add_test (tcase, a_subtree_brings_what_quotas_below_its_new_path_must_allow);
    tcase_add_test (tcase, a_transaction_over_a_quota_does_nothing);
    tcase_add_test (tcase, a_lock_is_made_whole_or_not_at_all);
    tcase_add_test (tcase, a_lock_refused_by_a_quota_on_its_own_path_is_saved_and_can_be_taken);
    tcase_add_test (tcase, a_refused_lock_leaves_nothing_behind_from_level_11_on);
    tcase_add_test (tcase, a_quota_that_says_nothing_is_refused);
    tcase_add_test (tcase, quotas_hold_only_once_the_members_agreed);
    tcase_add_test (tcase, every_path_has_one_name);
    tcase_add_test (tcase, values_are_read_as_they_are_written);
    tcase_add_loop_test (tcase, a_write_needs_exactly_the_keys_and_bytes_that_it_adds, 0,
                         COUNT (s_growing));
    tcase_add_loop_test (tcase,
                         the_messages_of_a_fired_timer_fill_a_disk_quota_which_then_refuses_more, 0,
                         COUNT (s_publishing));
    tcase_add_test (tcase, every_write_that_may_add_data_is_tried_against_a_quota);
    tcase_add_test (tcase, kept_versions_that_overfill_a_quota_stop_every_change_but_removals);
    tcase_add_test (tcase, a_topic_and_a_group_have_a_limited_number_of_queues);
    tcase_add_test (tcase, a_limited_number_of_workers_wait_at_a_queue);
    tcase_add_test (tcase, kept_versions_take_space_from_new_and_longer_values);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
