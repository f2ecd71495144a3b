// One team cannot take all of a group's tables, and its quota covers what its topics keep in memory.

#include <check.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_level.h"
#include "dtkv/core/modules/topics/dtkv_job_copy.h"
#include "dtkv/core/modules/topics/dtkv_schedule_ops.h"
#include "tests/dtkv/permit_fixture.h"
#include "tests/run_suite.h"

#define DO(operation, code, ...)                                                                   \
    ck_assert_int_eq (s_do (PROTOCOL_##operation, __VA_ARGS__), DTKV_##code)
#define LEASE(number) ((UINT64_C (1) << 63) + (uint64_t) (number))

enum { CAROL = 0xdd, SESSIONS_MAX = 30 };

static __attribute__ ((format (printf, 2, 3))) int s_do (uint16_t operation, const char *format,
                                                         ...)
{
    char body[1024];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (body, sizeof body, format, arguments);
    va_end (arguments);
    return permit_do (operation, body);
}

// Alice's grants overlap, which must not count anything twice.
static void s_setup (void)
{
    permit_begin ();
    dtkv_store_agree (permit_kv.store, &(dtkv_agreed_t){.quotas = true, .batch_items_max = 1000});
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL);
    permit_rules ("@access.roles.team", "admin t.a");
    permit_rules ("@access.who.alice", KEY ("aa") "\nrole team\nall t.a\nwatch t");
    permit_rules ("@access.who.bob", KEY ("bb") "\nadmin t.b");
    permit_rules ("t.a.k", "v");
    permit_rules ("t.b.k", "v");
    permit_ask_as (ALICE);
}

static dtkv_topics_t *s_topics (void)
{
    return dtkv_store_tree (permit_kv.store)->topics;
}

static void s_restart (void)
{
    dt_buffer_t stream = {0};
    dtkv_store_t *store = NULL;
    kv_snapshot (permit_kv.store, 100000, &stream);
    ck_assert_int_eq (kv_restore (&stream, 77777, dtkv_store_limits (permit_kv.store), &store), 0);
    dtkv_store_tell_level (store, DT_LEVEL);
    dtkv_store_destroy (&permit_kv.store);
    permit_kv.store = store;
    dt_buffer_deinit (&stream);
}

// The row of group_usage for a principal ("" for all), as "used/limit". It is empty if there is none.
static const char *s_usage (const char *principal, protocol_pool_t pool)
{
    static char text[48];
    const uint64_t who = permit_kv.context.principal;
    permit_ask_as (DTKV_ACCESS_LOCAL);
    DO (GROUP_USAGE, SUCCESS, "[]");
    permit_ask_as (who);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, permit_kv.reply.data, permit_kv.reply.bytes);
    (void) msgpack_cursor_array (&cursor);
    *text = 0;
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0; left--) {
        protocol_usage_t row;
        protocol_usage_read (&cursor, &row);
        if (row.pool == pool &&
            dtkv_bytes_compare (row.principal.data, row.principal.bytes,
                                (const uint8_t *) principal, strlen (principal)) == 0) {
            snprintf (text, sizeof text, "%" PRIu64 "/%" PRIu64, row.used, row.limit);
        }
    }
    return text;
}

// --- tables --------------------------------------------------------------------------------------

static int s_add_entry (protocol_pool_t pool, char team, int i)
{
    switch (pool) {
    case PROTOCOL_POOL_VERSIONED:
        return s_do (PROTOCOL_VERSIONS_SET, "['t.%c.%d' 1 0]", team, i);
    case PROTOCOL_POOL_TRACKS:
        return s_do (PROTOCOL_TRACK, "['t.%c.%d']", team, i);
    case PROTOCOL_POOL_MOUNTS:
        return s_do (PROTOCOL_MOUNT, "['t.%c.%d' 2]", team, i);
    case PROTOCOL_POOL_TOPICS:
        return s_do (PROTOCOL_TOPIC_SET, "['t.%c.%06d' 1 []]", team, i);
    case PROTOCOL_POOL_QUEUES:
        (void) s_do (PROTOCOL_TOPIC_SET, "['t.%c.%d' 3 []]", team, i / 20);
        return s_do (PROTOCOL_TAKE, "['t.%c.%d.%d' 1]", team, i / 20, i);
    default:
        (void) s_do (PROTOCOL_TOPIC_SET, "['t.%c.%d' 3 []]", team, i);
        return s_do (PROTOCOL_TOPIC_SOURCE, "['t.%c.%d' 't.%c.k%d']", team, i, team, i);
    }
}

static int s_fill (protocol_pool_t pool, char team)
{
    int count = 0;
    int code;
    while ((code = s_add_entry (pool, team, count)) == 0) {
        count++;
    }
    ck_assert_int_eq (code, DTKV_OVER_QUOTA);
    return count;
}

static const struct {
    protocol_pool_t pool;
    int share;
} s_tables[] = {{PROTOCOL_POOL_VERSIONED, 192}, {PROTOCOL_POOL_TRACKS, 48},
                {PROTOCOL_POOL_MOUNTS, 112500}, {PROTOCOL_POOL_TOPICS, 112500},
                {PROTOCOL_POOL_QUEUES, 7500},   {PROTOCOL_POOL_FEEDS, 75}};

START_TEST (a_team_gets_three_quarters_of_a_table_and_the_others_the_rest)
{
    const protocol_pool_t pool = s_tables[_i].pool;
    const int share = s_tables[_i].share;
    ck_assert_int_eq (s_fill (pool, 'a'), share);
    ck_assert_ptr_nonnull (strstr (permit_why (), protocol_ledger[pool].name));
    ck_assert_int_eq (protocol_why_reason (dtkv_store_refusal (permit_kv.store), DTKV_OVER_QUOTA),
                      PROTOCOL_REASON_OVER_SHARE);
    char expected[32];
    snprintf (expected, sizeof expected, "%d/%d", share, share);
    ck_assert_str_eq (s_usage ("alice", pool), expected);
    permit_ask_as (BOB);
    ck_assert_int_eq (s_add_entry (pool, 'b', 0), 0);
    permit_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (s_add_entry (pool, 'a', share), 0);
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL_CORRECTIONS - 1);
    permit_ask_as (ALICE);
    // That level has no shares, but its tables of mount points and topics are smaller.
    const bool is_full = pool == PROTOCOL_POOL_MOUNTS || pool == PROTOCOL_POOL_TOPICS;
    ck_assert_int_eq (s_add_entry (pool, 'a', share + 1) != 0, is_full);
}
END_TEST

START_TEST (a_team_at_its_share_can_still_change_its_entries)
{
    (void) s_fill (PROTOCOL_POOL_TRACKS, 'a');
    ck_assert_int_eq (s_add_entry (PROTOCOL_POOL_TRACKS, 'a', 0), 0);
    (void) s_fill (PROTOCOL_POOL_FEEDS, 'a');
    DO (TOPIC_SOURCE, SUCCESS, "['t.a.0' 't.a.other']");
}
END_TEST

START_TEST (a_watcher_cannot_keep_a_team_from_having_a_feed)
{
    for (int i = 0; i < 5; i++) {
        DO (TOPIC_SET, SUCCESS, "['t.a.%d' 1 []]", i);
        ck_assert_int_eq (s_do (PROTOCOL_TOPIC_SOURCE, "['t.a.%d' 't.b.k']", i),
                          i < 4 ? 0 : DTKV_OVER_QUOTA);
    }
    permit_rules ("@access.who.bob", KEY ("bb") "\nadmin t.b\nread t.a");
    permit_ask_as (BOB);
    DO (TOPIC_SET, SUCCESS, "['t.b.feed' 1 []]");
    DO (TOPIC_SOURCE, SUCCESS, "['t.b.feed' 't.b.k']");
}
END_TEST

// --- quotas --------------------------------------------------------------------------------------

START_TEST (a_quota_on_bytes_limits_the_memory_of_topics_and_keys)
{
    permit_rules ("@quota.t/a", "bytes 500000");
    ck_assert_int_eq (s_fill (PROTOCOL_POOL_TOPICS, 'a'), (8 << 20) / (4608 + 10));
    DO (TAKE, OVER_QUOTA, "['t.a.000000.q' 1]");
    int code = 0;
    for (int i = 0; code == 0; i++) {
        code = s_do (PROTOCOL_PUT, "['t.a.k%d' '']", i);
    }
    ck_assert_ptr_nonnull (strstr (permit_why (), "allows 32768 keys"));
    permit_ask_as (DTKV_ACCESS_LOCAL);
    DO (PUT, SUCCESS, "['t.a.administered' '']");
    permit_ask_as (ALICE);
    permit_rules ("@quota.t/a", "bytes 500000\nkeys 40000");
    DO (PUT, SUCCESS, "['t.a.more' '']");
}
END_TEST

START_TEST (the_tightest_of_nested_quotas_limits_the_memory_of_topics)
{
    static const char *const quotas[] = {"@quota.t", "@quota.t/a"};
    static const char *const blamed[] = {"quota of t is", "quota of t.a is"};
    permit_rules (quotas[_i], "bytes 500000");
    permit_rules (quotas[1 - _i], "bytes 16000000");
    ck_assert_int_eq (s_fill (PROTOCOL_POOL_TOPICS, 'a'), (8 << 20) / (4608 + 10));
    ck_assert_ptr_nonnull (strstr (permit_why (), blamed[_i]));
}
END_TEST

START_TEST (a_quota_on_bytes_limits_the_whole_paths_of_mount_points)
{
    permit_rules ("@quota.t/a", "bytes 500000");
    int count = 0;
    while (s_do (PROTOCOL_MOUNT, "['t.a.%0800d.%05d' 2 1]", 0, count) == 0) {
        count++;
    }
    ck_assert_int_eq (count, (8 << 20) / 810);
    ck_assert_ptr_nonnull (strstr (permit_why (), "paths of mount points"));
    DO (MOUNT, SUCCESS, "['t.a.short' 2]");
}
END_TEST

static void s_publish (const char *topic, int thousands)
{
    DO (TOPIC_SET, SUCCESS, "['%s' 1 [0 0 0 1]]", topic);
    for (; thousands > 0; thousands--) {
        dt_buffer_clear (&permit_kv.body);
        msgpack_write_array (&permit_kv.body, 2);
        msgpack_write_text (&permit_kv.body, topic);
        msgpack_write_array (&permit_kv.body, 1000);
        for (int i = 0; i < 1000; i++) {
            msgpack_write_array (&permit_kv.body, 1);
            msgpack_write_bin (&permit_kv.body, "v", 1);
        }
        ck_assert_int_eq (kv_apply (&permit_kv, PROTOCOL_PUBLISH), 0);
    }
}

// Take and reject jobs for as long as the queue hands out any. Returns their number.
static uint64_t s_reject_all (const char *queue)
{
    for (uint64_t offset = 0;;) {
        const uint64_t before = s_topics ()->sums.open_jobs;
        DO (TAKE, SUCCESS, "['%s' 1000]", queue);
        const uint64_t count = s_topics ()->sums.open_jobs - before;
        if (count == 0) {
            return offset;
        }
        DO (SETTLE, SUCCESS, "['%s' %" PRIu64 " 2 %" PRIu64 " %" PRIu64 "]", queue,
            permit_kv.outcome.index, offset, count);
        offset += count;
    }
}

START_TEST (jobs_stay_within_the_quota_and_the_share_of_their_directory)
{
    permit_rules ("@quota.t/a", "bytes 1000");
    s_publish ("t.a.t", 100);
    ck_assert_uint_eq (s_reject_all ("t.a.t.q"), ((8 << 20) - 4608 - 5) / 192);
    DO (QUEUE_REMOVE, SUCCESS, "['t.a.t.q']");
    permit_rules ("@quota.t/a", "keys 1000");
    DO (TOPIC_SET, SUCCESS_OVERWRITE, "['t.a.t' 2 [0 0 0 0]]");
    ck_assert_uint_eq (s_reject_all ("t.a.t.p") + s_reject_all ("t.a.t.r"), 250000 * 9 / 16);
    ck_assert_uint_eq (s_reject_all ("t.a.t.s"), PROTOCOL_QUEUE_JOBS_ASSURED);
    permit_ask_as (BOB);
    s_publish ("t.b.t", 5);
    ck_assert_uint_eq (s_reject_all ("t.b.t.q"), 5000);
}
END_TEST

// Make the copies that the leader plans, each of a message of 10,000 bytes. Returns their number.
static int s_copy_all (const char *path)
{
    static const uint8_t value[10000];
    dt_buffer_t plan = {0};
    dt_buffer_t *body = &permit_kv.body;
    int count = 0;
    for (dt_buffer_clear (body); dtkv_job_copy_plan (s_topics (), 0, true, &plan, body); count++) {
        const dtkv_topic_t *topic =
            dtkv_topics_find (s_topics (), (const uint8_t *) path, strlen (path));
        msgpack_write_array (body, 5);
        msgpack_write_uint (body, topic->queues[0]->id);
        msgpack_write_uint (body, 0);
        msgpack_write_uint (body, 0);
        msgpack_write_uint (body, topic->first);
        msgpack_write_array (body, 1);
        msgpack_write_array (body, 2);
        msgpack_write_uint (body, 7);
        msgpack_write_array (body, 1);
        msgpack_write_bin (body, value, sizeof value);
        ck_assert_int_eq (kv_apply (&permit_kv, DTKV_JOB_COPY), 0);
        ck_assert_int_lt (count, 1000);
        dt_buffer_clear (body);
    }
    dt_buffer_deinit (&plan);
    return count;
}

static uint64_t s_bytes_used (void)
{
    return dtkv_tree_used (dtkv_store_tree (permit_kv.store), (const uint8_t *) "t", 1).bytes;
}

START_TEST (copies_count_for_quotas_and_leave_space_for_results)
{
    permit_rules ("@quota.t/a", "bytes 100000");
    s_publish ("t.a.t", 1);
    ck_assert_uint_eq (s_reject_all ("t.a.t.q"), 1000);
    const uint64_t before = s_bytes_used ();
    ck_assert_int_eq (s_copy_all ("t.a.t"), 8);
    ck_assert_uint_eq (s_topics ()->sums.dead_letters, 1000);
    s_restart ();
    ck_assert_uint_eq (s_bytes_used (), before + s_topics ()->sums.copied_bytes);
    DO (PUT, SUCCESS, "['t.a.result' 'v']");
    permit_rules ("@quota.t/a", "bytes 80000");
    DO (PUT, OVER_QUOTA, "['t.a.other' 'v']");
    DO (PUT, OVER_QUOTA, "['t.a.result' 'longer']");
    ck_assert_ptr_nonnull (strstr (permit_why (), "copies of dead letters"));
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL_CORRECTIONS - 1);
    DO (PUT, SUCCESS, "['t.a.other' 'v']");
}
END_TEST

START_TEST (one_directory_leaves_space_for_the_copies_of_others)
{
    permit_ask_as (DTKV_ACCESS_LOCAL);
    s_topics ()->copied_bytes_max = 400000;
    s_publish ("app.t", 1);
    (void) s_reject_all ("app.t.q");
    ck_assert_int_eq (s_copy_all ("app.t"), 30);
    s_publish ("t.b.t", 1);
    (void) s_reject_all ("t.b.t.q");
    ck_assert_uint_gt (
        dtkv_topic_copies_left (dtkv_topics_at (s_topics (), 1), s_topics ()->tree, 400000), 70000);
}
END_TEST

START_TEST (a_team_cannot_restore_copies_beyond_its_quota)
{
    permit_rules ("@quota.t/a", "bytes 40");
    DO (TOPIC_BEGIN, SUCCESS, "['t.a.t' 0 5 0]");
    const char *page = "['t.a.t' %" PRIu64 " 3 ['q'] [[0 3 1 0 0 0 nil 0 [7 ['%040d']]]]]";
    const uint64_t id = permit_kv.outcome.index;
    char body[200];
    snprintf (body, sizeof body, page, id, 0);
    ck_assert_int_eq (permit_do (PROTOCOL_TOPIC_FILL, body), DTKV_OVER_QUOTA);
    permit_rules ("@quota.t/a", "bytes 400");
    ck_assert_int_eq (permit_do (PROTOCOL_TOPIC_FILL, body), 0);
}
END_TEST

// --- sessions ------------------------------------------------------------------------------------

static int s_open_leases (uint64_t who)
{
    permit_ask_as (who);
    int count = 0;
    int code;
    while ((code = s_do (PROTOCOL_SESSION_OPEN_AS, "[%" PRIu64 " 900000 true]",
                         LEASE (who * 100 + (uint64_t) count))) == 0) {
        count++;
    }
    ck_assert_int_eq (code, DTKV_TOO_MANY_SESSIONS);
    return count;
}

START_TEST (a_team_alone_gets_all_leases_and_yet_leaves_some_for_another)
{
    permit_rules ("@access.who.carol", KEY ("dd") "\nread t");
    ck_assert_int_eq (s_open_leases (CAROL), 4);
    ck_assert_int_eq (s_open_leases (ALICE), SESSIONS_MAX);
    s_restart ();
    ck_assert_str_eq (s_usage ("alice", PROTOCOL_POOL_LEASES), "30/30");
    ck_assert_int_eq (s_open_leases (BOB), 8);
    permit_rules ("@access.who.dave", KEY ("ee") "\nall t.b"); // He counts as one with Bob.
    ck_assert_int_eq (s_open_leases (0xee), 0);
}
END_TEST

START_TEST (a_removed_principal_leaves_only_the_leases_that_others_need)
{
    (void) s_open_leases (ALICE);
    DO (PUT_ATTACHED, SUCCESS, "['t.a.leased' 'v' %" PRIu64 "]", LEASE (ALICE * 100));
    permit_ask_as (BOB);
    DO (SESSION_KEEPALIVE, SUCCESS, "[%" PRIu64 "]", LEASE (ALICE * 100 + 1));
    permit_rules ("@access.who.alice", NULL);
    uint64_t ids[SESSIONS_MAX];
    ck_assert_uint_eq (dtkv_store_orphans (permit_kv.store, ids, SESSIONS_MAX), SESSIONS_MAX - 2);
    ck_assert_uint_eq (ids[0], LEASE (ALICE * 100 + 2));
    permit_ask_as (DTKV_ACCESS_LOCAL);
    for (int i = 0; i < SESSIONS_MAX - 2; i++) {
        DO (SESSION_CLOSE, SUCCESS, "[%" PRIu64 "]", ids[i]);
    }
    ck_assert_int_eq (s_open_leases (BOB), SESSIONS_MAX - 1);
}
END_TEST

START_TEST (the_leases_that_a_removed_principal_leaves_count_for_their_path)
{
    for (int i = s_open_leases (ALICE) - 1; i >= 0; i--) {
        DO (PUT_ATTACHED, SUCCESS, "['t.a.%d' 'v' %" PRIu64 "]", i, LEASE (ALICE * 100 + i));
    }
    permit_rules ("@access.who.alice", NULL);
    permit_rules ("@access.who.carol", KEY ("dd") "\nall t.a");
    s_restart ();
    ck_assert_int_eq (s_open_leases (CAROL), 0);
    ck_assert_int_eq (s_open_leases (BOB), 8);
}
END_TEST

START_TEST (ten_principals_together_leave_sessions_for_another)
{
    for (unsigned who = 0x10; who < 0x1a; who++) {
        char path[32];
        char rule[128];
        snprintf (path, sizeof path, "@access.who.%x", who);
        snprintf (rule, sizeof rule, KEY ("%x") "\nread t", who);
        permit_rules (path, rule);
        permit_ask_as (who);
        while (kv_session (&permit_kv, PROTOCOL_SESSION_OPEN, 30000) == 0) {
        }
    }
    permit_ask_as (BOB);
    ck_assert_int_eq (kv_session (&permit_kv, PROTOCOL_SESSION_OPEN, 30000), 0);
}
END_TEST

START_TEST (a_reply_far_ahead_of_the_others_takes_no_more_memory)
{
    ck_assert_int_eq (kv_session (&permit_kv, PROTOCOL_SESSION_OPEN, 30000), 0);
    permit_kv.context.session_id = permit_kv.context.index;
    const uint64_t before = dtkv_store_memory (permit_kv.store);
    for (int seq = 1024; seq > 0; seq -= 341) {
        permit_kv.context.session_seq = (uint64_t) seq;
        DO (PUT, SUCCESS_OVERWRITE, "['t.a.k' 'w']");
    }
    ck_assert_uint_lt (dtkv_store_memory (permit_kv.store), before + 1000);
    ck_assert_str_ne (s_usage ("alice", PROTOCOL_POOL_KEPT_BYTES), "");
}
END_TEST

START_TEST (neither_a_visitor_nor_a_writer_of_the_root_is_charged_for_a_teams_entries)
{
    permit_rules ("@access.who.bob", KEY ("bb") "\nadmin t.b\nread t.a\nlock t.a\ncreate .");
    permit_rules ("@access.who.carol", KEY ("dd") "\nwrite .\nadmin t.a");
    (void) s_fill (PROTOCOL_POOL_TRACKS, 'a');
    permit_ask_as (BOB);
    ck_assert_int_eq (s_fill (PROTOCOL_POOL_TRACKS, 'b'), 12);
    permit_ask_as (CAROL);
    ck_assert_int_eq (s_add_entry (PROTOCOL_POOL_TRACKS, 'a', 100), 0);
}
END_TEST

START_TEST (one_principal_gets_a_tenth_of_the_sessions)
{
    int count = 0;
    while (kv_session (&permit_kv, PROTOCOL_SESSION_OPEN, 30000) == 0) {
        count++;
    }
    ck_assert_int_eq (count, SESSIONS_MAX / 10 + 1);
}
END_TEST

START_TEST (all_subtrees_of_a_team_have_one_share)
{
    permit_rules ("@access.who.bob", KEY ("bb") "\nadmin t.a\nadmin t.b");
    permit_ask_as (BOB);
    ck_assert_int_eq (s_fill (PROTOCOL_POOL_TRACKS, 'b'), 48);
    ck_assert_int_eq (s_fill (PROTOCOL_POOL_TRACKS, 'a'), 0);
}
END_TEST

START_TEST (the_administrator_gets_the_leases_that_a_team_leaves)
{
    (void) s_open_leases (ALICE);
    permit_ask_as (DTKV_ACCESS_LOCAL);
    int count = 0;
    while (s_do (PROTOCOL_SESSION_OPEN_AS, "[%" PRIu64 " 900000 true]", LEASE (count + 1)) == 0) {
        count++;
    }
    ck_assert_int_eq (count, SESSIONS_MAX / 3);
}
END_TEST

START_TEST (below_the_level_of_shares_all_leases_have_one_limit)
{
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL_CORRECTIONS - 1);
    ck_assert_int_eq (s_open_leases (ALICE), SESSIONS_MAX);
    ck_assert_int_eq (s_open_leases (BOB), 0);
}
END_TEST

START_TEST (a_removed_principals_leases_count_for_the_oldest_key_of_the_first_one)
{
    permit_rules ("@access.who.carol", KEY ("dd") "\nall t");
    permit_rules ("@access.who.dave", KEY ("ee") "\nall t");
    ck_assert_int_eq (kv_session (&permit_kv, PROTOCOL_SESSION_OPEN, 30000), 0); // Not a lease.
    permit_ask_as (0xee);
    DO (SESSION_OPEN_AS, SUCCESS, "[%" PRIu64 " 900000 true]", LEASE (1)); // It gets no keys.
    ck_assert_int_eq (s_open_leases (CAROL), SESSIONS_MAX - 1);
    const char *paths[] = {"t.a.oldest", "t.b.newer", "t.b.other"};
    for (int i = 0; i < 3; i++) {
        DO (PUT_ATTACHED, SUCCESS, "['%s' 'v' %" PRIu64 "]", paths[i], LEASE (CAROL * 100 + i / 2));
    }
    if (_i) { // The order of the latest writes does not matter.
        DO (PUT_ATTACHED, SUCCESS_OVERWRITE, "['t.a.oldest' 'w' %" PRIu64 "]",
            LEASE (CAROL * 100 + 1));
        DO (PUT_ATTACHED, SUCCESS_OVERWRITE, "['t.a.oldest' 'w' %" PRIu64 "]", LEASE (CAROL * 100));
    }
    permit_rules ("@access.who.carol", NULL);
    permit_rules ("@access.who.dave", NULL);
    ck_assert_int_eq (s_open_leases (ALICE), 1);
    ck_assert_int_eq (s_open_leases (BOB), 8);
}
END_TEST

START_TEST (a_removed_principals_leases_without_keys_count_for_nobody)
{
    (void) s_open_leases (ALICE);
    permit_rules ("@access.who.alice", NULL);
    ck_assert_int_eq (s_open_leases (BOB), SESSIONS_MAX);
}
END_TEST

START_TEST (leases_from_below_the_level_of_shares_still_fill_the_pool)
{
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL_CORRECTIONS - 1);
    (void) s_open_leases (ALICE);
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL);
    ck_assert_int_eq (s_open_leases (BOB), 8);
}
END_TEST

START_TEST (a_writer_of_the_root_does_not_pay_for_the_leases_of_others)
{
    permit_rules ("@access.who.carol", KEY ("dd") "\nwrite .");
    (void) s_open_leases (ALICE);
    ck_assert_int_ge (s_open_leases (CAROL), 8);
}
END_TEST

START_TEST (only_the_three_outermost_directories_have_shares_of_jobs_and_copies)
{
    const dtkv_tree_t *tree = s_topics ()->tree;
    permit_rules ("t.a.b.c.k", "v");
    s_publish ("t.a.b.c.t", 0);
    const dtkv_topic_t *topic = dtkv_topics_at (s_topics (), 0);
    const char *quotas[] = {"@quota.t", "@quota.t/a", "@quota.t/a/b", "@quota.t/a/b/c"};
    const uint64_t left[] = {48, 36, 27, 27};
    for (int i = 0; i < 4; i++) {
        permit_rules (quotas[i], "keys 1000");
        ck_assert_uint_eq (dtkv_topic_copies_left (topic, tree, 64), left[i]);
    }
    ck_assert_uint_eq (dtkv_topic_jobs_left (topic, tree, PROTOCOL_GROUP_JOBS_MAX - 5), 5);
    const dtkv_directory_t *directory = dtkv_topic_directory (topic, tree);
    const msgpack_slice_t path = {topic->path, topic->path_bytes};
    ck_assert_uint_eq (
        dtkv_topic_space_left (tree, directory, path, PROTOCOL_POOL_TOPIC_MEMORY, 64), UINT64_MAX);
}
END_TEST

START_TEST (jobs_and_copies_have_no_shares_without_rules_or_below_their_level)
{
    dtkv_tree_t *tree = (dtkv_tree_t *) s_topics ()->tree;
    permit_rules ("@quota.t/a", _i == 2 ? "bytes 1000" : "keys 1000");
    s_publish ("t.a.t", 0);
    const dtkv_topic_t *topic = dtkv_topics_at (s_topics (), 0);
    bool *condition = _i ? (bool *) &tree->access->in_force : &tree->has_shares;
    *condition = false;
    ck_assert_uint_eq (dtkv_topic_jobs_left (topic, tree, 0), PROTOCOL_GROUP_JOBS_MAX);
    ck_assert_int_eq (dtkv_topic_copies_left (topic, tree, 64) == UINT64_MAX, _i != 2);
    *condition = true;
}
END_TEST

START_TEST (a_present_principals_lease_does_not_hide_those_of_a_removed_one)
{
    DO (SESSION_OPEN_AS, SUCCESS, "[%" PRIu64 " 900000 true]", LEASE (1));
    DO (PUT_ATTACHED, SUCCESS, "['t.a.leased' 'v' %" PRIu64 "]", LEASE (1));
    (void) s_open_leases (BOB);
    DO (PUT_ATTACHED, SUCCESS, "['t.b.leased' 'v' %" PRIu64 "]", LEASE (BOB * 100));
    permit_rules ("@access.who.bob", NULL);
    permit_rules ("@access.who.carol", KEY ("dd") "\nall t.b");
    ck_assert_int_eq (s_open_leases (CAROL), 0);
}
END_TEST

// --- timers --------------------------------------------------------------------------------------

static void s_set_schedules (int count)
{
    permit_kv.context.wall_ms = UINT64_C (1900000000000);
    DO (TOPIC_SET, SUCCESS, "['t.a.t' 1 []]");
    for (int i = 0; i < count; i++) {
        DO (TIMER_SET, SUCCESS, "['t.a.t' 's%d' [['v']] nil 0 0 '* * * * * *']", i);
    }
}

static void s_tick (uint64_t ms)
{
    permit_kv.context.wall_ms += ms;
    kv_clock (&permit_kv, dtkv_store_cluster_time_ms (permit_kv.store) + ms);
}

// Below feature level 12, the oldest come first.
START_TEST (a_backlog_of_schedules_does_not_delay_the_timers_of_another_team)
{
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL_TIMER_TURNS - (uint32_t) _i);
    s_set_schedules (2000);
    permit_ask_as (BOB);
    DO (TOPIC_SET, SUCCESS, "['t.b.t' 1 []]");
    DO (TIMER_SET, SUCCESS, "['t.b.t' 'delay' [['v']] 9000]");
    DO (TIMER_SET, SUCCESS, "['t.b.t' 'time' [['v']] 0 1900000009000]");
    DO (TIMER_SET, SUCCESS, "['t.b.t' 'later' [['v']] 90000]");
    s_tick (20000);
    ck_assert_uint_eq (dtkv_topics_at (s_topics (), 1)->end, _i ? 0 : 2);
    dtkv_store_check (permit_kv.store);
}
END_TEST

// Act as a leader, and return how many messages the schedules publish meanwhile.
static uint64_t s_fired_in (int seconds)
{
    const uint64_t before = s_topics ()->fired;
    permit_ask_as (0);
    for (int i = 0; i < 10 * seconds; i++) {
        s_tick (100);
        dt_buffer_t warning = {0};
        dt_buffer_clear (&permit_kv.body);
        dtkv_schedule_plan_zones (dtkv_store_tree (permit_kv.store), &permit_kv.body, &warning);
        dt_buffer_deinit (&warning);
        ck_assert (permit_kv.body.bytes == 0 || kv_apply (&permit_kv, DTKV_ZONE_SET) == 0);
    }
    return s_topics ()->fired - before;
}

START_TEST (schedules_keep_to_the_limit_on_writes)
{
    permit_rules ("@access.limits.alice", "writes 10");
    permit_ask_as (ALICE);
    s_set_schedules (100);
    (void) s_fired_in (20);
    const uint64_t fired = s_fired_in (30);
    ck_assert_uint_ge (fired, 280);
    ck_assert_uint_le (fired, 320);
    s_restart ();
    permit_ask_as (ALICE);
    for (int i = 9; i < 100; i++) {
        DO (TIMER_CANCEL, SUCCESS, "['t.a.t' 's%d']", i);
    }
    (void) s_fired_in (30);
    const uint64_t before = s_topics ()->fired;
    s_tick (20000); // Within the limit, an outage drops nothing.
    (void) s_fired_in (5);
    ck_assert_uint_eq (s_topics ()->fired - before, UINT64_C (9) * 25);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_shares");
    TCase *tcase = tcase_create ("shares");
    tcase_add_checked_fixture (tcase, s_setup, permit_end);
    tcase_add_loop_test (tcase, a_team_gets_three_quarters_of_a_table_and_the_others_the_rest, 0,
                         (int) (sizeof s_tables / sizeof *s_tables));
    tcase_add_test (tcase, a_team_at_its_share_can_still_change_its_entries);
    tcase_add_test (tcase, a_watcher_cannot_keep_a_team_from_having_a_feed);
    tcase_add_test (tcase, a_quota_on_bytes_limits_the_memory_of_topics_and_keys);
    tcase_add_loop_test (tcase, the_tightest_of_nested_quotas_limits_the_memory_of_topics, 0, 2);
    tcase_add_test (tcase, a_quota_on_bytes_limits_the_whole_paths_of_mount_points);
    tcase_add_test (tcase, jobs_stay_within_the_quota_and_the_share_of_their_directory);
    tcase_add_test (tcase, copies_count_for_quotas_and_leave_space_for_results);
    tcase_add_test (tcase, one_directory_leaves_space_for_the_copies_of_others);
    tcase_add_test (tcase, a_team_cannot_restore_copies_beyond_its_quota);
    tcase_add_test (tcase, a_team_alone_gets_all_leases_and_yet_leaves_some_for_another);
    tcase_add_test (tcase, a_removed_principal_leaves_only_the_leases_that_others_need);
    tcase_add_test (tcase, the_leases_that_a_removed_principal_leaves_count_for_their_path);
    tcase_add_test (tcase, ten_principals_together_leave_sessions_for_another);
    tcase_add_test (tcase, a_reply_far_ahead_of_the_others_takes_no_more_memory);
    tcase_add_test (tcase,
                    neither_a_visitor_nor_a_writer_of_the_root_is_charged_for_a_teams_entries);
    tcase_add_test (tcase, one_principal_gets_a_tenth_of_the_sessions);
    tcase_add_test (tcase, all_subtrees_of_a_team_have_one_share);
    tcase_add_test (tcase, the_administrator_gets_the_leases_that_a_team_leaves);
    tcase_add_test (tcase, below_the_level_of_shares_all_leases_have_one_limit);
    tcase_add_loop_test (
        tcase, a_removed_principals_leases_count_for_the_oldest_key_of_the_first_one, 0, 2);
    tcase_add_test (tcase, a_removed_principals_leases_without_keys_count_for_nobody);
    tcase_add_test (tcase, leases_from_below_the_level_of_shares_still_fill_the_pool);
    tcase_add_test (tcase, a_writer_of_the_root_does_not_pay_for_the_leases_of_others);
    tcase_add_test (tcase, only_the_three_outermost_directories_have_shares_of_jobs_and_copies);
    tcase_add_loop_test (tcase, jobs_and_copies_have_no_shares_without_rules_or_below_their_level,
                         0, 3);
    tcase_add_test (tcase, a_present_principals_lease_does_not_hide_those_of_a_removed_one);
    tcase_add_loop_test (tcase, a_backlog_of_schedules_does_not_delay_the_timers_of_another_team, 0,
                         2);
    tcase_add_test (tcase, schedules_keep_to_the_limit_on_writes);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
