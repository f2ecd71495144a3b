// What ends when a permission is taken away: feeds, timers, takes, jobs, locks and owned keys.

#include <check.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_level.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "raft/session/dtkv_rules.h"
#include "tests/dtkv/permit_fixture.h"
#include "tests/run_suite.h"

#define DO(operation, code, ...)                                                                   \
    ck_assert_int_eq (s_do (PROTOCOL_##operation, __VA_ARGS__), DTKV_##code)
#define ALICE_MAY(lines) permit_rules ("@access.who.alice", KEY ("aa") "\n" lines)
#define BOB_MAY(lines)   permit_rules ("@access.who.bob", KEY ("bb") "\n" lines)

static __attribute__ ((format (printf, 2, 3))) int s_do (uint16_t operation, const char *format,
                                                         ...)
{
    char body[512];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (body, sizeof body, format, arguments);
    va_end (arguments);
    return permit_do (operation, body);
}

static const dtkv_topic_t *s_topic (void)
{
    return dtkv_topics_find (dtkv_store_tree (permit_kv.store)->topics, (const uint8_t *) "app.t",
                             5);
}

static bool s_topic_has (const char *text)
{
    const topic_tail_t *tail = &s_topic ()->tail;
    return tail->used > 0 &&
           memmem (tail->block + TOPIC_BLOCK_HEADER_BYTES, tail->used, text, strlen (text));
}

static bool s_exists (const char *path)
{
    return dtkv_tree_find (dtkv_store_tree (permit_kv.store), (const uint8_t *) path,
                           strlen (path));
}

static void s_pass (uint64_t ms)
{
    kv_clock (&permit_kv, dtkv_store_cluster_time_ms (permit_kv.store) + ms);
}

static void s_restart (void)
{
    dt_buffer_t stream = {0};
    const dtkv_limits_t limits = *dtkv_store_limits (permit_kv.store);
    kv_snapshot (permit_kv.store, 100, &stream);
    dtkv_store_destroy (&permit_kv.store);
    ck_assert_int_eq (kv_restore (&stream, 100, &limits, &permit_kv.store), 0);
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL);
    dt_buffer_deinit (&stream);
}

// Ask as a principal, under a new session. Returns its id.
static uint64_t s_open_session (uint64_t who)
{
    permit_ask_as (who);
    DO (SESSION_OPEN, SUCCESS, "[86400000]");
    return permit_kv.context.session_id = dtkv_store_applied_index (permit_kv.store);
}

static void s_change_secret (const char *value)
{
    permit_ask_as (DTKV_ACCESS_LOCAL);
    DO (PUT, SUCCESS_OVERWRITE, "['secret.x' '%s']", value);
}

static void s_expect_reply_end (const char *end)
{
    const char *reply = kv_reply (&permit_kv);
    ck_assert_str_eq (reply + strlen (reply) - strlen (end), end);
}

static void s_setup (void)
{
    permit_begin ();
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL);
    ALICE_MAY ("admin app\nwatch secret");
    BOB_MAY ("admin app\nwatch secret");
    permit_ask_as (ALICE);
    DO (TOPIC_SET, SUCCESS, "['app.t' 1 []]");
}

static const struct {
    const char *rule; // NULL: Alice is removed.
    const char *description;
} s_losses[] = {
    {KEY ("aa") "\nadmin app\nread secret", "\"secret\" 5]"},
    {KEY ("aa") "\nwatch app\nwatch secret", "\"secret\" 9]"},
    {NULL, "\"secret\" 7]"},
};

START_TEST (a_feed_stops_with_its_permission_until_somebody_sets_its_source)
{
    DO (TOPIC_SOURCE, SUCCESS, "['app.t' 'secret']");
    ALICE_MAY ("write app\nwatch secret"); // Each of these is enough for a running feed.
    ALICE_MAY ("publish app\nwatch secret");
    ALICE_MAY ("create app\nwatch secret");
    s_change_secret ("before");
    permit_rules ("@access.who.alice", s_losses[_i].rule);
    s_change_secret ("hidden-1");
    s_restart ();
    s_change_secret ("hidden-2");
    ck_assert (s_topic_has ("before") && s_topic_has ("stop") && !s_topic_has ("reload"));
    ck_assert_uint_eq (s_topic ()->end, 2);
    DO (TOPIC_GET, SUCCESS, "['app.t']");
    s_expect_reply_end (s_losses[_i].description);
    permit_ask_as (BOB);
    DO (TOPIC_SOURCE, SUCCESS, "['app.t' 'secret']");
    s_change_secret ("after");
    ck_assert (s_topic_has ("reload") && s_topic_has ("after") && !s_topic_has ("hidden"));
    DO (TOPIC_GET, SUCCESS, "['app.t']");
    s_expect_reply_end ("\"secret\"]");
}
END_TEST

START_TEST (a_feed_misses_the_transaction_that_revokes_and_returns_with_its_permission)
{
    DO (TOPIC_SOURCE, SUCCESS, "['app.t' 'secret']");
    permit_ask_as (DTKV_ACCESS_LOCAL);
    DO (TRANSACTION, SUCCESS, "[[] [[PUT ['secret.x' 'hidden']] [PUT ['@access.who.alice' '']]]]");
    ALICE_MAY ("admin app\nwatch secret");
    s_change_secret ("after");
    ck_assert (s_topic_has ("reload") && s_topic_has ("after") && !s_topic_has ("hidden"));
    ck_assert_uint_eq (s_topic ()->end, 3);
}
END_TEST

START_TEST (a_feed_of_an_older_level_is_reported_and_stops_when_the_level_rises)
{
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL_CORRECTIONS - 1);
    DO (TOPIC_SOURCE, SUCCESS, "['app.t' 'secret']");
    ALICE_MAY ("admin app");
    s_change_secret ("as-in-0.3.0");
    DO (TOPIC_GET, SUCCESS, "['app.t']");
    s_expect_reply_end ("\"secret\" 4]");
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL_CORRECTIONS);
    dt_entry_t entry = {.type = DT_ENTRY_CONFIG, .index = ++permit_kv.context.index};
    dtkv_store_apply (permit_kv.store, &entry, &permit_kv.reply, &permit_kv.outcome);
    s_change_secret ("hidden");
    ck_assert (s_topic_has ("as-in-0.3.0") && s_topic_has ("stop") && !s_topic_has ("hidden"));
}
END_TEST

START_TEST (a_feed_from_before_the_rules_belongs_to_its_key_or_to_anyone)
{
    permit_ask_as (DTKV_ACCESS_LOCAL);
    DO (REMOVE, SUCCESS, "['@access' %d]", PROTOCOL_FLAG_RECURSIVE);
    permit_ask_as (ALICE);
    DO (TOPIC_SOURCE, SUCCESS, "['app.t' 'secret']");
    permit_rules ("@access.who.anyone", "all .");
    s_change_secret ("open");
    permit_rules ("@access.who.anyone", "all app");
    s_change_secret ("hidden");
    ALICE_MAY ("admin .");
    s_change_secret ("by-key");
    ck_assert (s_topic_has ("open") && s_topic_has ("by-key") && !s_topic_has ("hidden"));
}
END_TEST

START_TEST (a_timer_is_held_until_it_is_taken_over_or_its_permission_returns)
{
    DO (TIMER_SET, SUCCESS, "['app.t' 'a' [['first']] 100]");
    DO (TIMER_SET, SUCCESS, "['app.t' 'b' [['second']] 0 1]");
    ALICE_MAY ("read app");
    permit_kv.context.wall_ms += 1000;
    s_pass (1000);
    ck_assert_uint_eq (s_topic ()->end, 0);
    ck_assert_uint_gt (dtkv_store_due_ms (permit_kv.store), 86400000);
    s_restart ();
    permit_ask_as (BOB);
    DO (TIMER_LIST, SUCCESS, "['app.t']");
    s_expect_reply_end (" 0 9]] false]");
    DO (TIMER_SET, SUCCESS_OVERWRITE, "['app.t' 'a' nil 0]");
    s_pass (10);
    ck_assert (s_topic_has ("first") && !s_topic_has ("second"));
    ALICE_MAY ("write app");
    s_pass (10);
    ck_assert (s_topic_has ("second"));
}
END_TEST

// With _i, Alice has a session.
START_TEST (jobs_go_back_without_an_attempt_and_only_the_revoked_take_ends)
{
    DO (PUBLISH, SUCCESS, "['app.t' [['job']]]");
    permit_kv.context.session_id = _i ? s_open_session (ALICE) : 0;
    DO (TAKE, SUCCESS, "['app.t.q' 1 0 600000]");
    permit_ask_as (BOB);
    DO (TAKE, SUCCESS, "['app.t.q' 1 9000]");
    const uint64_t token = dtkv_store_applied_index (permit_kv.store);
    permit_ask_as (ALICE);
    DO (TAKE, SUCCESS, "['app.t.q' 1 9000]");
    s_restart ();
    ALICE_MAY ("write app");
    const dtkv_queue_t *queue = s_topic ()->queues[0];
    const dtkv_job_t *job = dtkv_jobs_from (&queue->jobs, 0);
    ck_assert_uint_eq (queue->take_count, 0);
    ck_assert_uint_eq (job->token, token);
    ck_assert_uint_eq (job->attempts, 1);
    ck_assert_uint_eq (queue->failures, 0);
    permit_ask_as (BOB);
    DO (SETTLE, SUCCESS, "['app.t.q' %d 0 0]", (int) token);
}
END_TEST

START_TEST (a_new_key_keeps_the_jobs_but_not_the_waiting_takes)
{
    DO (PUBLISH, SUCCESS, "['app.t' [['job']]]");
    DO (TAKE, SUCCESS, "['app.t.q' 1]");
    const uint64_t token = dtkv_store_applied_index (permit_kv.store);
    DO (TAKE, SUCCESS, "['app.t.q' 1 9000]");
    permit_rules ("@access.who.alice", KEY ("cc") "\nadmin app");
    ck_assert_uint_eq (s_topic ()->queues[0]->take_count, 0);
    permit_ask_as (LOST);
    DO (SETTLE, SUCCESS, "['app.t.q' %d 0 0]", (int) token);
}
END_TEST

START_TEST (locks_and_owned_keys_last_no_longer_than_a_short_lease)
{
    const uint64_t bob = s_open_session (BOB);
    DO (LOCK, SUCCESS, "['app.wanted' 0 0]");
    const uint64_t token = dtkv_store_applied_index (permit_kv.store);
    const uint64_t alice = s_open_session (ALICE);
    DO (LOCK, LOCK_BY_OTHER, "['app.wanted' 0 500000]");
    DO (LOCK, SUCCESS, "['app.endless' 0 0]");
    DO (LOCK, SUCCESS, "['app.long' 0 0 61000]");
    DO (LOCK, SUCCESS, "['app.short' 0 0 5000]");
    DO (LOCK, SUCCESS, "['app.b.allowed' 0 0]");
    DO (PUT_TEMP, SUCCESS, "['app.owned' 'v' 0 %d]", PROTOCOL_FLAG_OWNED);
    DO (PUT_ATTACHED, SUCCESS, "['app.attached' 'v' %d]", (int) alice);
    ALICE_MAY ("all app.b");
    permit_ask_as (BOB);
    permit_kv.context.session_id = bob;
    DO (UNLOCK, SUCCESS, "['app.wanted' %d]", (int) token);
    ck_assert (!s_exists ("app.wanted"));
    s_pass (1);
    ck_assert (!s_exists ("app.endless") && !s_exists ("app.long") && !s_exists ("app.owned"));
    ck_assert (s_exists ("app.short"));
    s_pass (5000);
    ck_assert (!s_exists ("app.short") && s_exists ("app.b.allowed") && s_exists ("app.attached"));
}
END_TEST

START_TEST (a_further_permission_leaves_the_waiting_takes)
{
    DO (TAKE, SUCCESS, "['app.t.q' 1 9000]");
    ALICE_MAY ("admin app\nwatch secret\nread more");
    ck_assert_uint_eq (s_topic ()->queues[0]->take_count, 1);
}
END_TEST

// One entry of a copy of group 9's rules, with the rule of one principal.
static void s_copy_page (const char *name, const char *text, int number, bool is_last)
{
    permit_ask_as (DTKV_ACCESS_LOCAL);
    char body[256];
    snprintf (body, sizeof body, "[9 %d [['@access.who.%s' '%s' %d]] %s '']",
              (int) dtkv_store_applied_index (permit_kv.store), name, text, number,
              is_last ? "0" : "nil");
    ck_assert_int_eq (kv_apply_text (&permit_kv, DTKV_RULES_COPY, body), DTKV_SUCCESS);
}

START_TEST (a_partial_copy_stops_no_timer_and_hides_no_new_key)
{
    permit_ask_as (DTKV_ACCESS_LOCAL);
    DO (REMOVE, SUCCESS, "['@access' %d]", PROTOCOL_FLAG_RECURSIVE);
    s_copy_page ("alice", KEY ("aa") "\nall app", 1001, true);
    s_copy_page ("bob", KEY ("bb") "\nall app", 1002, true);
    permit_ask_as (ALICE);
    DO (TIMER_SET, SUCCESS, "['app.t' 'a' [['first']] 100]");
    permit_ask_as (BOB);
    DO (TAKE, SUCCESS, "['app.t.q' 1 9000]");
    s_copy_page ("bob", KEY ("cc") "\nall app", 1002, false);
    s_copy_page ("alice", KEY ("aa"), 1001, false);
    s_pass (200);
    s_restart ();
    ck_assert_uint_eq (s_topic ()->end, 0);
    ck_assert_uint_eq (s_topic ()->queues[0]->take_count, 1);
    ck_assert_uint_le (dtkv_store_due_ms (permit_kv.store),
                       dtkv_store_cluster_time_ms (permit_kv.store) + 1000);
    DO (TIMER_LIST, SUCCESS, "['app.t']");
    ck_assert_ptr_null (strstr (kv_reply (&permit_kv), " 0 9]]"));
    s_copy_page ("alice", KEY ("aa") "\nall app", 1001, true);
    ck_assert_uint_eq (s_topic ()->queues[0]->take_count, 0);
    s_pass (1000);
    ck_assert (s_topic_has ("first"));
}
END_TEST

START_TEST (a_writer_is_named_only_to_those_who_may_list_the_principals)
{
    const int bob = (int) dtkv_access_who (dtkv_store_own_access (permit_kv.store), BOB)->number;
    DO (GET, SUCCESS, "['@access.writer.%d']", bob);
    ck_assert_ptr_null (strstr (kv_reply (&permit_kv), "bob"));
    ALICE_MAY ("list @access.who");
    permit_ask_as (ALICE);
    DO (GET, SUCCESS, "['@access.writer.%d']", bob);
    ck_assert_ptr_nonnull (strstr (kv_reply (&permit_kv), "bob"));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_revoked");
    TCase *tests = tcase_create ("revoked");
    tcase_add_checked_fixture (tests, s_setup, permit_end);
    tcase_add_loop_test (tests, a_feed_stops_with_its_permission_until_somebody_sets_its_source, 0,
                         sizeof s_losses / sizeof *s_losses);
    tcase_add_test (tests,
                    a_feed_misses_the_transaction_that_revokes_and_returns_with_its_permission);
    tcase_add_test (tests, a_feed_of_an_older_level_is_reported_and_stops_when_the_level_rises);
    tcase_add_test (tests, a_feed_from_before_the_rules_belongs_to_its_key_or_to_anyone);
    tcase_add_test (tests, a_timer_is_held_until_it_is_taken_over_or_its_permission_returns);
    tcase_add_loop_test (tests, jobs_go_back_without_an_attempt_and_only_the_revoked_take_ends, 0,
                         2);
    tcase_add_test (tests, a_new_key_keeps_the_jobs_but_not_the_waiting_takes);
    tcase_add_test (tests, locks_and_owned_keys_last_no_longer_than_a_short_lease);
    tcase_add_test (tests, a_further_permission_leaves_the_waiting_takes);
    tcase_add_test (tests, a_partial_copy_stops_no_timer_and_hides_no_new_key);
    tcase_add_test (tests, a_writer_is_named_only_to_those_who_may_list_the_principals);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
