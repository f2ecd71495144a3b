// Transactions across groups (docs/design/sharding.md): what happens between a group's vote and its commit.

#include <check.h>
#include <stdio.h>

#include "dtkv/cluster/crossing/cross_orphans.h"
#include "dtkv/core/modules/cross/dtkv_holds.h"
#include "raft/session/dtkv_helpers.h"
#include "tests/dtkv/cross_world.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_holds.h"
#include "transport/protocol/protocol_operation.h"

#define BOTH "[[] [[PUT ['a.k' '1']] [PUT ['b.k' '1']]]]"

static cross_world_t *s_world;
static kv_fixture_t *s_one, *s_two;

#define MUST(group, operation, body)                                                               \
    ck_assert_int_eq (kv_apply_text (group, PROTOCOL_##operation, body), 0)

static void s_setup (void)
{
    s_world = cross_world_new ();
    s_one = &s_world->groups[1];
    s_two = &s_world->groups[2];
    ck_assert_int_eq (cross_world_do (s_world, PROTOCOL_BATCH_GET, "[['a' 'b' 'c' 'b.n']]"), 0);
}

static void s_teardown (void)
{
    cross_world_destroy (&s_world);
}

// Send a request, and stop when the other groups have voted.
static cross_call_t *s_prepare (uint16_t operation, const char *body)
{
    cross_call_t *call = cross_world_call (s_world, operation, body);
    cross_world_send (s_world, 1, call);
    cross_world_run (s_world, DTKV_CROSS_DECIDE);
    ck_assert (call->is_pending);
    return call;
}

static const char *s_finish (const cross_call_t *call)
{
    cross_world_run (s_world, 0);
    ck_assert (!call->is_pending);
    dtkv_buffer_set (&s_one->reply, call->reply.data, call->reply.bytes);
    return kv_reply (s_one);
}

static void s_pass_time (kv_fixture_t *group, uint64_t ms)
{
    kv_clock (group, group->context.cluster_time_ms + ms);
}

// Returns the token. Group 2 has a new session for it, which lives for a second.
static uint64_t s_lock (const char *body)
{
    MUST (s_two, SESSION_OPEN, "[1000]");
    s_two->context.session_id = s_two->outcome.index;
    MUST (s_two, LOCK, body);
    s_two->context.session_id = 0;
    return s_two->outcome.index;
}

START_TEST (the_answer_leaves_after_one_entry_in_each_group)
{
    const uint64_t before = s_world->entries;
    const cross_call_t *call = s_prepare (PROTOCOL_TRANSACTION, BOTH);
    cross_world_run (s_world, DTKV_CROSS_COMMIT);
    ck_assert (!call->is_pending);
    ck_assert_uint_eq (s_world->entries - before, 2);
    ck_assert_int_eq (kv_get (s_one, "a.k", 0), 0);
    ck_assert_int_eq (kv_get (s_two, "b.k", 0), DTKV_BUSY);
    ck_assert_int_eq (kv_put (s_two, "b.other", "v", 0), 0);
    dtkv_store_tell_stale (s_two->store, true);
    ck_assert_int_eq (kv_get (s_two, "b.k", 0), DTKV_NOT_FOUND);
    ck_assert_str_eq (s_finish (call), "[true [[0 nil] [0 nil]]]");
    ck_assert_int_eq (kv_get (s_two, "b.k", 0), 0);
}
END_TEST

START_TEST (a_lock_outlives_its_lease_or_session_while_it_guards_a_write)
{
    char body[64];
    const uint64_t token = s_lock (_i ? "['b.lock' 0 0]" : "['b.lock' 0 0 500]");
    snprintf (body, sizeof body, "[[['b.lock' %u]] PUT ['a.k' 'v']]", (unsigned) token);
    const cross_call_t *call = s_prepare (PROTOCOL_GUARDED, body);
    s_pass_time (s_two, _i ? 2000 : 600);
    ck_assert_int_eq (kv_get (s_two, "b.lock", 0), 0);
    ck_assert_uint_gt (dtkv_store_due_ms (s_two->store), s_two->context.cluster_time_ms);
    ck_assert_int_eq (kv_session (s_two, PROTOCOL_SESSION_KEEPALIVE, token - 1),
                      _i ? DTKV_SESSION_UNKNOWN : 0);
    (void) s_finish (call);
    ck_assert_int_eq (call->code, 0);
    s_pass_time (s_two, DTKV_HOLDS_RETRY_MS);
    ck_assert_int_eq (cross_world_do (s_world, PROTOCOL_GUARDED, body), DTKV_FENCED);
}
END_TEST

START_TEST (an_expired_session_gets_no_lock_while_its_other_lock_guards_a_write)
{
    char body[64];
    (void) s_lock ("['b.wanted' 0 0]");
    const uint64_t holder = s_two->outcome.index - 1;
    const uint64_t token = s_lock ("['b.lock' 0 0]");
    s_two->context.session_id = token - 1;
    ck_assert_int_eq (kv_apply_text (s_two, PROTOCOL_LOCK, "['b.wanted' 0 9000]"),
                      DTKV_LOCK_BY_OTHER);
    s_two->context.session_id = 0;
    snprintf (body, sizeof body, "[[['b.lock' %u]] PUT ['a.k' 'v']]", (unsigned) token);
    const cross_call_t *call = s_prepare (PROTOCOL_GUARDED, body);
    s_pass_time (s_two, 500);
    ck_assert_int_eq (kv_session (s_two, PROTOCOL_SESSION_KEEPALIVE, holder), 0);
    s_pass_time (s_two,
                 2000); // The waiter's session ends first, and the holder's in the same entry.
    ck_assert_int_eq (kv_get (s_two, "b.wanted", 0), DTKV_NOT_FOUND);
    (void) s_finish (call);
    ck_assert_int_eq (call->code, 0);
}
END_TEST

START_TEST (a_job_that_comes_back_after_the_vote_is_acknowledged_all_the_same)
{
    char body[96];
    MUST (s_two, TOPIC_SET, "['b.t' 0 []]");
    MUST (s_two, PUBLISH, "['b.t' [['m'] ['n']]]");
    MUST (s_two, TAKE, "['b.t.q' 1 0 100]");
    snprintf (body, sizeof body, "[[] [[INCREMENT ['a.done' 1]] [SETTLE ['b.t.q' %u 0 0]]]]",
              (unsigned) s_two->outcome.index);
    const cross_call_t *call = s_prepare (PROTOCOL_TRANSACTION, body);
    s_pass_time (s_two, 200);
    MUST (s_two, TAKE, "['b.t.q' 1]"); // Only the job is held, and not its queue.
    snprintf (body, sizeof body, "[[] [[INCREMENT ['a.done' 1]] [SETTLE ['b.t.q' %u 0 0]]]]",
              (unsigned) s_two->outcome.index);
    cross_call_t *second = cross_world_call (s_world, PROTOCOL_TRANSACTION, body);
    cross_world_send (s_world, 2, second);
    ck_assert_str_eq (s_finish (call), "[true [[0 [1]] [0 0]]]");
    ck_assert_int_eq (second->code, DTKV_NOT_HELD);
    ck_assert_int_eq (cross_world_do (s_world, PROTOCOL_INCREMENT, "['a.done' 0]"), 0);
    ck_assert_str_eq (kv_reply (s_one), "[1]");
}
END_TEST

START_TEST (a_vote_is_a_promise_whatever_the_quota_says_later)
{
    MUST (s_two, MKDIR, "['b.q']");
    MUST (s_two, PUT, "['@quota.b/q' 'keys 1' 1]");
    const cross_call_t *call =
        s_prepare (PROTOCOL_BATCH_PUT, "[[['a.k' '1'] ['b.q.first' '1'] ['b.q.second' '1']]]");
    MUST (s_two, PUT, _i ? "['b.q.other' '1']" : "['@quota.b/p' 'keys 1']");
    ck_assert_int_eq (kv_put (s_two, "@quota.b/q", _i ? "keys 1" : "keys 9", 0), 3);
    ck_assert_str_eq (s_finish (call), "[[0 nil] [0 nil] [46 nil]]");
    ck_assert_int_eq (kv_get (s_two, "b.q.first", 0), 0);
    ck_assert_int_eq (kv_get (s_two, "b.q.second", 0), DTKV_NOT_FOUND);
}
END_TEST

START_TEST (votes_together_do_not_exceed_a_quota)
{
    MUST (s_two, MKDIR, "['b.q']");
    MUST (s_two, PUT, "['@quota.b/q' 'keys 1' 1]");
    const cross_call_t *call =
        s_prepare (PROTOCOL_BATCH_PUT, "[[['a.k' '1'] ['b.q.first' '1']] 32]");
    s_world->calls_count += DTKV_HOLDS_WRITERS - 1; // So that both count as one principal.
    cross_call_t *second =
        cross_world_call (s_world, PROTOCOL_BATCH_PUT, "[[['a.l' '1'] ['b.q.second' '1']] 32]");
    cross_world_send (s_world, 1, second);
    cross_world_deliver (s_world, cross_world_find (s_world, DTKV_CROSS_PREPARE));
    (void) s_finish (call);
    ck_assert_int_eq (second->code, DTKV_BUSY);
    cross_world_send (s_world, 1, second);
    ck_assert_str_eq (s_finish (second), "[[29 nil] [46 nil]]");
    ck_assert_ptr_nonnull (strstr (second->text, "1 of 1 keys"));
}
END_TEST

START_TEST (the_reply_has_the_index_and_the_name_that_the_commit_has_given)
{
    char text[256];
    MUST (s_two, TOPIC_SET, "['b.t' 0 []]");
    const cross_call_t *call = s_prepare (
        PROTOCOL_TRANSACTION, _i ? "[[] [[PUT ['a.k' '1']] [PUT ['b.k' '1']] [GET ['b.k' 16]]]]"
                                 : "[[] [[PUT ['a.k' '1']] [TIMER_SET ['b.t' nil [['m']] 9000]]]]");
    MUST (s_two, PUT, "['b.other' '1']");
    snprintf (text, sizeof text, "%s", s_finish (call));
    ck_assert_int_eq (_i ? kv_get (s_two, "b.k", PROTOCOL_FLAG_META)
                         : kv_list (s_two, "b.t.@timers", PROTOCOL_FLAG_KEYS_ONLY, 0, 0, NULL),
                      0);
    const char *stored = kv_reply (s_two);
    char wanted[128];
    snprintf (wanted, sizeof wanted, "%.*s", _i ? 127 : 10, _i ? stored : strchr (stored, '"'));
    ck_assert_msg (strstr (text, wanted), "%s lacks %s", text, wanted);
}
END_TEST

START_TEST (a_guarded_write_that_cannot_be_tried_out_gets_its_own_answer)
{
    char body[96];
    snprintf (body, sizeof body, "[[['b.lock' %u]] TOPIC_SET ['c.t' 1 []]]",
              (unsigned) s_lock ("['b.lock' 0 0]"));
    ck_assert_int_eq (cross_world_do (s_world, PROTOCOL_GUARDED, body), 0);
    ck_assert_int_eq (cross_world_do (s_world, PROTOCOL_GUARDED, body), DTKV_IS_TOPIC);
    cross_call_t *repeated = &s_world->calls[s_world->calls_count - 1];
    cross_world_send (s_world, 1, repeated);
    (void) s_finish (repeated);
    ck_assert_int_eq (repeated->code, DTKV_OUTCOME_UNKNOWN);
}
END_TEST

START_TEST (a_dead_coordinator_leaves_all_or_nothing)
{
    (void) s_prepare (PROTOCOL_TRANSACTION, BOTH);
    cross_world_kill (s_world, 1);
    if (_i) {
        cross_world_run (s_world, 0);
    }
    for (int round = 0; round < 3; round++) {
        cross_world_search (s_world);
    }
    if (!_i) { // The decision is overtaken by the question about it.
        cross_world_deliver (s_world, cross_world_find (s_world, DTKV_CROSS_ASK));
    }
    cross_world_run (s_world, 0);
    ck_assert_int_eq (kv_get (s_one, "a.k", 0), _i ? 0 : DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_get (s_two, "b.k", 0), _i ? 0 : DTKV_NOT_FOUND);
}
END_TEST

START_TEST (steps_that_arrive_again_after_the_commit_change_nothing)
{
    static const dtkv_cross_kind_t kinds[] = {DTKV_CROSS_PREPARE, DTKV_CROSS_COMMIT};
    dt_buffer_t steps[2] = {{0}};
    cross_call_t *call = cross_world_call (
        s_world, PROTOCOL_TRANSACTION, "[[] [[INCREMENT ['a.n' 1]] [INCREMENT ['b.count' 1]]]]");
    cross_world_send (s_world, 1, call);
    for (size_t i = 0; i < 2; i++) {
        cross_world_run (s_world, kinds[i]);
        const dt_buffer_t *payload = &s_world->messages[0]->payload;
        dt_buffer_append (&steps[i], payload->data, payload->bytes);
    }
    (void) s_finish (call);
    for (size_t i = 0; i < 2; i++) {
        dtkv_buffer_set (&s_two->body, steps[i].data, steps[i].bytes);
        ck_assert_int_eq (kv_apply (s_two, DTKV_CROSS), 0);
        dt_buffer_deinit (&steps[i]);
    }
    cross_world_settle (s_world);
    MUST (s_two, INCREMENT, "['b.count' 0]");
    ck_assert_str_eq (kv_reply (s_two), "[1]");
}
END_TEST

START_TEST (while_the_home_is_silent_only_the_held_paths_wait)
{
    (void) s_prepare (PROTOCOL_TRANSACTION, BOTH);
    cross_world_lose (s_world, 0, false);
    for (int round = 0; round < 3; round++) {
        cross_world_search (s_world);
    }
    cross_world_lose (s_world, cross_world_find (s_world, DTKV_CROSS_ASK), false);
    cross_world_run (s_world, 0);
    cross_call_t *call =
        cross_world_call (s_world, PROTOCOL_BATCH_PUT, "[[['b.k' '2'] ['b.l' '2'] ['b.n.k' '2']]]");
    call->home = 2;
    cross_world_send (s_world, 2, call);
    (void) s_finish (call);
    ck_assert_int_eq (call->code, DTKV_BUSY);
    ck_assert_ptr_nonnull (strstr (call->text, "group 1 has decided it, and that group does not"));
    call = cross_world_call (s_world, PROTOCOL_BATCH_PUT, "[[['b.l' '2'] ['b.n.k' '2']]]");
    call->home = 2;
    cross_world_send (s_world, 2, call);
    ck_assert_str_eq (s_finish (call), "[[0 nil] [0 nil]]");
}
END_TEST

START_TEST (a_hold_stays_without_touches_while_its_coordinator_confirms_it)
{
    cross_call_t *call = s_prepare (PROTOCOL_TRANSACTION, BOTH);
    const cross_coordinator_t *coordinator = s_world->nodes[1].coordinator;
    dtkv_holds_t *holds = dtkv_store_visit_holds (s_two->store);
    const uint64_t id = dtkv_holds_at (holds, 0)->id;
    for (int round = 0; round < 30; round++) {
        dt_buffer_t suspects = {0};
        cross_orphans_suspect (holds, &suspects);
        if (suspects.bytes > 0) {
            ck_assert_uint_eq (suspects.data[0], 1); // The node.
            ck_assert (cross_coordinator_is_running (coordinator, id));
            cross_orphans_spare (holds, (msgpack_slice_t){suspects.data + 1, suspects.bytes - 1});
        }
        dt_buffer_deinit (&suspects);
        cross_world_search (s_world);
    }
    ck_assert_uint_eq (cross_world_find (s_world, DTKV_CROSS_ASK), s_world->count);
    (void) s_finish (call);
    ck_assert (!cross_coordinator_is_running (coordinator, id));
}
END_TEST

START_TEST (a_slow_transaction_touches_its_hold_once)
{
    cross_call_t *call = s_prepare (PROTOCOL_TRANSACTION, BOTH);
    const uint64_t entries = s_world->entries;
    for (int tick = 0; tick < 8 * CROSS_TOUCH_TICKS; tick++) {
        cross_world_tick (s_world);
        while (tick >= 4 * CROSS_TOUCH_TICKS && s_world->count > 1) { // The log is slow at first.
            cross_world_deliver (s_world, 1);
        }
    }
    ck_assert_uint_eq (s_world->entries, entries + 1);
    (void) s_finish (call);
}
END_TEST

START_TEST (a_leader_asks_a_slow_home_about_a_hold_only_once)
{
    (void) s_prepare (PROTOCOL_TRANSACTION, BOTH);
    cross_world_lose (s_world, 0, false);
    for (int round = 0; round < 30; round++) {
        cross_world_search (s_world);
    }
    size_t questions = 0;
    for (size_t i = 0; i < s_world->count; i++) {
        questions += s_world->messages[i]->step.kind == DTKV_CROSS_ASK;
    }
    ck_assert_uint_eq (questions, 2); // One from each of the two leaders.

    dtkv_holds_at (dtkv_store_visit_holds (s_two->store), 0)->forced = PROTOCOL_FORCED_ABORT;
    const size_t before = s_world->count;
    for (int round = 0; round < 3; round++) {
        cross_world_search (s_world);
    }
    ck_assert_uint_eq (s_world->count, before + 1);
    ck_assert_int_eq (s_world->messages[before]->step.kind, DTKV_CROSS_RELEASE);
}
END_TEST

START_TEST (requests_for_one_key_are_served_in_order)
{
    enum { CALLS = 20 };
    cross_call_t *calls[CALLS];
    char wanted[64];
    for (int i = 0; i < CALLS; i++) {
        calls[i] = cross_world_call (s_world, PROTOCOL_TRANSACTION,
                                     "[[] [[INCREMENT ['a.n' 1]] [INCREMENT ['b.count' 1]]]]");
        cross_world_send (s_world, 1, calls[i]);
    }
    const uint64_t before = s_world->entries;
    for (int i = 0; i < CALLS; i++) {
        snprintf (wanted, sizeof wanted, "[true [[0 [%d]] [0 [%d]]]]", i + 1, i + 1);
        ck_assert_str_eq (s_finish (calls[i]), wanted);
    }
    ck_assert_uint_le (s_world->entries - before, 4 * CALLS);
}
END_TEST

// The sizes of the body lie on both sides of the point where the encoding gets a longer header.
START_TEST (a_step_is_read_as_it_was_written_and_only_as_a_whole)
{
    static const uint8_t body[UINT16_MAX + 1] = {1, 2, 3};
    dt_buffer_t out = {0};
    for (size_t bytes = sizeof body - 400; bytes <= sizeof body; bytes += 8) {
        dtkv_cross_step_t step = {.kind = DTKV_CROSS_DECIDE,
                                  .id = UINT64_MAX,
                                  .decided_index = 300,
                                  .body = {body, bytes},
                                  .forgotten = {body + 1, 2}};
        dtkv_cross_step_t found;
        memset (&found, 0xff, sizeof found);
        dt_buffer_clear (&out);
        dtkv_cross_step_write (&step, &out);
        ck_assert (dtkv_cross_step_read (&found, (msgpack_slice_t){out.data, out.bytes}));
        ck_assert_mem_eq (found.body.data, body, bytes);
        ck_assert_mem_eq (found.forgotten.data, body + 1, 2);
        step.body.data = found.body.data;
        step.forgotten.data = found.forgotten.data;
        ck_assert_mem_eq (&found, &step, sizeof step);
        ck_assert (!dtkv_cross_step_read (&found, (msgpack_slice_t){out.data, out.bytes - 1}));
        msgpack_write_nil (&out);
        ck_assert (!dtkv_cross_step_read (&found, (msgpack_slice_t){out.data, out.bytes}));
    }
    dt_buffer_deinit (&out);

    uint8_t bits[] = {0x91, 0xc4, 10, 0xcf, 0, 0, 0, 0, 0, 0, 0, 1, DTKV_CROSS_TOUCH};
    dtkv_cross_step_t step;
    ck_assert (dtkv_cross_step_read (&step, (msgpack_slice_t){bits, sizeof bits}));
    bits[4] = 0x80; // A field that does not exist.
    ck_assert (!dtkv_cross_step_read (&step, (msgpack_slice_t){bits, sizeof bits}));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_cross");
    TCase *tcase = tcase_create ("facts");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, the_answer_leaves_after_one_entry_in_each_group);
    tcase_add_loop_test (tcase, a_lock_outlives_its_lease_or_session_while_it_guards_a_write, 0, 2);
    tcase_add_test (tcase, an_expired_session_gets_no_lock_while_its_other_lock_guards_a_write);
    tcase_add_test (tcase, a_job_that_comes_back_after_the_vote_is_acknowledged_all_the_same);
    tcase_add_loop_test (tcase, a_vote_is_a_promise_whatever_the_quota_says_later, 0, 2);
    tcase_add_test (tcase, votes_together_do_not_exceed_a_quota);
    tcase_add_loop_test (tcase, the_reply_has_the_index_and_the_name_that_the_commit_has_given, 0,
                         2);
    tcase_add_test (tcase, a_guarded_write_that_cannot_be_tried_out_gets_its_own_answer);
    tcase_add_loop_test (tcase, a_dead_coordinator_leaves_all_or_nothing, 0, 2);
    tcase_add_test (tcase, steps_that_arrive_again_after_the_commit_change_nothing);
    tcase_add_test (tcase, while_the_home_is_silent_only_the_held_paths_wait);
    tcase_add_test (tcase, a_hold_stays_without_touches_while_its_coordinator_confirms_it);
    tcase_add_test (tcase, a_slow_transaction_touches_its_hold_once);
    tcase_add_test (tcase, a_leader_asks_a_slow_home_about_a_hold_only_once);
    tcase_add_test (tcase, requests_for_one_key_are_served_in_order);
    tcase_add_test (tcase, a_step_is_read_as_it_was_written_and_only_as_a_whole);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
