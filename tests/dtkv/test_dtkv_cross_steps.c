// Single steps of transactions across groups: those that come late, twice or out of order do no harm.

#include <check.h>
#include <stdlib.h>

#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/crossing/cross_orphans.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/versions/dtkv_stamps.h"
#include "dtkv/core/tree/dtkv_tie.h"
#include "raft/session/dtkv_helpers.h"
#include "tests/dtkv/cross_world.h"
#include "tests/run_suite.h"

#define WRITE(value) "[[] [[PUT ['b.k' '" value "']]]]"
#define READ         "[[] [[GET ['b.k']]]]"

enum { GONE = -1 };

static cross_world_t *s_world;
static kv_fixture_t *s_home, *s_group; // The steps go to the second.
static dtkv_verdict_t s_verdict;       // Of the last step.
static int s_code;                     // Likewise.

static void s_setup (void)
{
    s_world = cross_world_new ();
    s_home = &s_world->groups[1];
    s_group = &s_world->groups[2];
    ck_assert_int_eq (cross_world_do (s_world, PROTOCOL_BATCH_PUT, "[[['a.x' ''] ['b.x' '']]]"), 0);
    cross_world_settle (s_world);
}

static void s_teardown (void)
{
    cross_world_destroy (&s_world);
}

// Returns the kind of the verdict.
static int s_apply (dtkv_cross_step_t step)
{
    dt_buffer_clear (&s_group->body);
    dtkv_cross_step_write (&step, &s_group->body);
    s_code = kv_apply (s_group, DTKV_CROSS);
    ck_assert (dtkv_verdict_read (&s_verdict, dtkv_slice_of (&s_group->reply)));
    return (int) s_verdict.kind;
}

static int s_tell (dtkv_cross_kind_t kind, uint64_t id)
{
    return s_apply ((dtkv_cross_step_t){.kind = kind, .id = id});
}

static int s_prepare_as (dtkv_cross_step_t step, const char *text)
{
    dt_buffer_t body = {0};
    kv_pack (&body, text);
    step.kind = DTKV_CROSS_PREPARE;
    step.home = step.node = 1;
    step.operation = step.operation ? step.operation : PROTOCOL_TRANSACTION;
    step.body = dtkv_slice_of (&body);
    const int kind = s_apply (step);
    dt_buffer_deinit (&body);
    return kind;
}

static int s_prepare (uint64_t id, const char *text, uint64_t round)
{
    return s_prepare_as ((dtkv_cross_step_t){.id = id, .round = round, .flags = DTKV_CROSS_WAITS},
                         text);
}

static dtkv_hold_t *s_hold (uint64_t id)
{
    return dtkv_holds_find (&s_group->store->tree.cross->holds, id);
}

static int s_state (uint64_t id)
{
    return s_hold (id) ? (int) s_hold (id)->state : GONE;
}

static void s_forget (uint64_t id)
{
    uint8_t run[MSGPACK_HEADER_BYTES_MAX];
    const size_t bytes = (size_t) (msgpack_put_uint (run, id) - run);
    (void) s_apply ((dtkv_cross_step_t){.kind = DTKV_CROSS_FORGET, .forgotten = {run, bytes}});
}

// The decision about puts of a.k and b.k, for which group 2 has voted. Steps now go to the home.
static dtkv_cross_step_t s_decision (void)
{
    cross_world_send (s_world, 1,
                      cross_world_call (s_world, PROTOCOL_TRANSACTION,
                                        "[[] [[PUT ['a.k' '1']] [PUT ['b.k' '1']]]]"));
    cross_world_run (s_world, DTKV_CROSS_DECIDE);
    s_group = s_home;
    dtkv_cross_step_t step = s_world->messages[cross_world_find (s_world, DTKV_CROSS_DECIDE)]->step;
    step.session_id = step.session_seq = step.session_ack =
        0; // No stored reply hides a repetition.
    return step;
}

START_TEST (only_a_later_round_replaces_a_vote_and_none_does_while_it_is_in_doubt)
{
    ck_assert_int_eq (s_prepare (7, WRITE ("first"), 1), DTKV_VERDICT_VOTED);
    const dtkv_hold_t first = *s_hold (7);
    s_group->context.wall_ms += 1000;
    ck_assert_int_eq (s_prepare (7, WRITE ("right"), 2), DTKV_VERDICT_VOTED);
    ck_assert (s_hold (7)->ticket == first.ticket && s_hold (7)->began_ms == first.began_ms);
    ck_assert_int_eq (s_prepare (7, WRITE ("first"), 1), DTKV_VERDICT_DONE);
    ck_assert_int_eq (s_prepare (7, WRITE ("again"), 2), DTKV_VERDICT_DONE);
    (void) s_tell (DTKV_CROSS_DOUBT, 7);
    ck_assert_int_eq (s_prepare (7, WRITE ("later"), 3), DTKV_VERDICT_DONE);
    ck_assert_int_eq (s_tell (DTKV_CROSS_COMMIT, 7), DTKV_VERDICT_COMMITTED);
    ck_assert_int_eq (kv_get (s_group, "b.k", 0), 0);
    ck_assert_str_eq (kv_reply (s_group), "[0 \"right\"]");
}
END_TEST

START_TEST (a_commit_or_a_release_ends_only_the_hold_with_its_ticket)
{
    (void) s_prepare (7, WRITE ("1"), 1);
    dtkv_cross_step_t end = {.kind = _i ? DTKV_CROSS_COMMIT : DTKV_CROSS_RELEASE,
                             .id = 7,
                             .ticket = s_hold (7)->ticket - 1};
    ck_assert_int_eq (s_apply (end), DTKV_VERDICT_DONE);
    s_forget (7);
    ck_assert_int_eq (s_state (7), DTKV_HOLD_GRANTED);
    end.ticket++;
    (void) s_apply (end);
    ck_assert_int_eq (kv_get (s_group, "b.k", 0), _i ? 0 : DTKV_NOT_FOUND);
}
END_TEST

// The home still has its record, and says that the transaction has committed, but with the first ticket.
START_TEST (the_search_for_orphans_does_not_commit_a_late_duplicate_of_a_hold)
{
    dt_buffer_t prepare = {0};
    cross_world_send (s_world, 1,
                      cross_world_call (s_world, PROTOCOL_TRANSACTION,
                                        "[[] [[INCREMENT ['a.n' 1]] [INCREMENT ['b.count' 1]]]]"));
    cross_world_run (s_world, DTKV_CROSS_PREPARE);
    const uint64_t id = s_world->messages[0]->step.id;
    dt_buffer_append (&prepare, s_world->messages[0]->payload.data,
                      s_world->messages[0]->payload.bytes);
    cross_world_run (s_world, DTKV_CROSS_COMMIT);
    cross_world_kill (s_world, 1);
    cross_world_run (s_world, 0);
    dtkv_buffer_set (&s_group->body, prepare.data, prepare.bytes);
    ck_assert_int_eq (kv_apply (s_group, DTKV_CROSS), 0);
    ck_assert_int_eq (s_state (id), DTKV_HOLD_GRANTED);
    while (s_hold (id)) {
        dtkv_holds_find (&s_home->store->tree.cross->holds, id)->quiet_rounds = 0;
        cross_world_search (s_world);
        cross_world_run (s_world, 0);
    }
    ck_assert_int_eq (kv_get (s_group, "b.count", 0), 0);
    ck_assert_str_eq (kv_reply (s_group), "[0 \"1\"]");
    dt_buffer_deinit (&prepare);
}
END_TEST

START_TEST (readers_share_a_path_and_nobody_overtakes_a_waiting_writer)
{
    ck_assert_int_eq (s_prepare (1, READ, 1), DTKV_VERDICT_VOTED);
    ck_assert_int_eq (s_prepare (2, READ, 1), DTKV_VERDICT_VOTED);
    ck_assert_int_eq (s_prepare_as ((dtkv_cross_step_t){.id = 3}, WRITE ("1")),
                      DTKV_VERDICT_BLOCKED);
    ck_assert_int_eq (s_state (3), GONE);
    ck_assert_int_eq (s_prepare (3, WRITE ("1"), 1), DTKV_VERDICT_QUEUED);
    ck_assert_int_eq (s_prepare (4, READ, 1), DTKV_VERDICT_QUEUED);
    ck_assert_int_eq (kv_get (s_group, "b.k", 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_put (s_group, "b.k", "", 0), DTKV_BUSY);
    ck_assert_int_eq (dtkv_store_obstacle (s_group->store), RAFT_OBSTACLE_HELD);
    ck_assert_int_eq (s_tell (DTKV_CROSS_COMMIT, 1), DTKV_VERDICT_DONE);
    ck_assert_uint_eq (s_verdict.freed.bytes, 0);
    ck_assert_int_eq (s_tell (DTKV_CROSS_TOUCH, 3), DTKV_VERDICT_QUEUED);
    (void) s_tell (DTKV_CROSS_RELEASE, 2);
    ck_assert_uint_eq (s_verdict.freed.bytes, 2);
    ck_assert_int_eq (s_tell (DTKV_CROSS_TOUCH, 2), DTKV_VERDICT_DONE);
    ck_assert_int_eq (s_tell (DTKV_CROSS_TOUCH, 3), DTKV_VERDICT_VOTED);
    ck_assert_int_eq (s_prepare (3, WRITE ("1"), 1), DTKV_VERDICT_VOTED);
}
END_TEST

START_TEST (a_hold_in_doubt_keeps_its_paths_and_nobody_waits_behind_it)
{
    (void) s_prepare (1, WRITE ("1"), 1);
    (void) s_prepare (2, WRITE ("2"), 1);
    for (uint64_t id = 1; id <= 3; id++) {
        (void) s_tell (DTKV_CROSS_DOUBT, id);
        ck_assert_int_eq (s_tell (DTKV_CROSS_TOUCH, 2),
                          id == 1 ? DTKV_VERDICT_VOTED : DTKV_VERDICT_DONE);
    }
    ck_assert_int_eq (s_prepare (3, WRITE ("3"), 1), DTKV_VERDICT_ENDED);
    ck_assert_int_eq (s_code, DTKV_BUSY);
    ck_assert_int_eq (protocol_why_reason (dtkv_store_refusal (s_group->store), DTKV_BUSY),
                      PROTOCOL_REASON_IN_DOUBT);
    (void) s_prepare (4, "[[] [[PUT ['b.a' '']]]]", 1);
    ck_assert_int_eq (kv_batch_put (s_group, "b.a=1 b.k=1", 0), DTKV_BUSY);
    ck_assert_int_eq (dtkv_store_obstacle (s_group->store), RAFT_OBSTACLE_NONE);
}
END_TEST

START_TEST (a_hold_that_has_not_voted_for_a_write_commits_none)
{
    (void) s_prepare_as ((dtkv_cross_step_t){.id = 1, .flags = DTKV_CROSS_ONLY_HOLDS}, WRITE ("1"));
    ck_assert_int_eq (s_prepare (2, WRITE ("2"), 1), DTKV_VERDICT_QUEUED);
    ck_assert_int_eq (s_tell (DTKV_CROSS_COMMIT, 2), DTKV_VERDICT_DONE);
    ck_assert_int_eq (s_tell (DTKV_CROSS_COMMIT, 1), DTKV_VERDICT_DONE);
    ck_assert_int_eq (kv_get (s_group, "b.k", 0), DTKV_NOT_FOUND);
}
END_TEST

START_TEST (a_part_that_is_malformed_or_lives_elsewhere_gives_up_its_hold)
{
    (void) s_prepare (7, WRITE ("1"), 1);
    ck_assert_int_eq (
        s_prepare (7, _i ? "[[] [[PUT ['b..k' '']] [250 []]]]" : "[[] [[PUT ['b.n.k' '']]]]", 2),
        _i ? DTKV_VERDICT_VOTED : DTKV_VERDICT_REDIRECTED);
    ck_assert_int_eq (s_state (7), GONE);
}
END_TEST

START_TEST (a_decision_is_carried_out_once_and_kept_until_it_is_forgotten)
{
    const dtkv_cross_step_t decision = s_decision ();
    ck_assert_int_eq (s_apply (decision), DTKV_VERDICT_COMMITTED);
    ck_assert_int_eq (s_apply (decision), DTKV_VERDICT_FENCED);
    (void) s_tell (DTKV_CROSS_RELEASE, decision.id);
    (void) s_tell (DTKV_CROSS_COMMIT, decision.id);
    (void) s_tell (DTKV_CROSS_DOUBT, decision.id);
    ck_assert_int_eq (s_prepare (decision.id, "[[] [[PUT ['a.k' '']]]]", 9), DTKV_VERDICT_DONE);
    cross_world_reload (s_world, 1);
    ck_assert_int_eq (s_tell (DTKV_CROSS_ASK, decision.id), DTKV_VERDICT_COMMITTED);
    s_forget (decision.id);
    s_forget (decision.id);
    ck_assert_int_eq (s_state (decision.id), GONE);
}
END_TEST

START_TEST (a_question_prevents_the_decision_for_good_but_no_later_one)
{
    dtkv_cross_step_t decision = s_decision ();
    dtkv_cross_step_t ask = {.kind = DTKV_CROSS_ASK, .id = decision.id, .since = decision.since};
    (void) s_prepare (decision.id, "[[] [[PUT ['a.k' '']]]]",
                      1); // A hold in the home is no decision.
    ck_assert_int_eq (s_apply (ask), DTKV_VERDICT_FENCED);
    (void) s_tell (DTKV_CROSS_ASK, 7); // An older transaction does not lower the fence.
    cross_world_reload (s_world, 1);
    ck_assert_int_eq (s_apply (decision), DTKV_VERDICT_FENCED);
    ask.since = UINT32_MAX;
    (void) s_apply (ask);
    decision.since = s_verdict.index + 1; // No question could have fenced that.
    ck_assert_int_eq (s_apply (decision), DTKV_VERDICT_FENCED);
    ck_assert_int_eq (s_apply (decision), DTKV_VERDICT_COMMITTED);
}
END_TEST

START_TEST (a_decision_with_wrong_routes_or_votes_writes_nothing)
{
    const dtkv_cross_step_t right = s_decision ();
    dtkv_cross_step_t wrong[] = {right, right, right, right, right, right, right};
    wrong[0].mounts++;
    wrong[1].places.data = (const uint8_t *) "\0\0";
    wrong[2].places.data = (const uint8_t *) "\1\1";
    wrong[3].places.data = (const uint8_t *) "\0\2";
    wrong[4].places.bytes--;
    wrong[5].votes.bytes--;
    wrong[6].body = (msgpack_slice_t){(const uint8_t *) "\x91\x07", 2};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        ck_assert_int_eq (s_apply (wrong[i]), i < 3 ? DTKV_VERDICT_REDIRECTED : DTKV_VERDICT_ENDED);
        ck_assert_int_eq (kv_get (s_home, "a.k", 0), DTKV_NOT_FOUND);
    }
    (void) s_prepare (7, "[[] [[GET ['a.k']]]]", 1);
    ck_assert_int_eq (s_apply (right), DTKV_VERDICT_BLOCKED);
    const dtkv_cross_step_t whole = {.kind = DTKV_CROSS_DECIDE,
                                     .flags = DTKV_CROSS_WHOLE,
                                     .operation = PROTOCOL_REMOVE,
                                     .body = {(const uint8_t *) "\x91\xa1"
                                                                "a",
                                              3}};
    ck_assert_int_eq (s_apply (whole), DTKV_VERDICT_BLOCKED);
}
END_TEST

START_TEST (a_decision_with_a_malformed_or_denying_vote_is_refused)
{
    dtkv_cross_step_t decision = s_decision ();
    msgpack_cursor_t cursor = dtkv_cursor_of (decision.votes.data, decision.votes.bytes);
    dtkv_vote_t vote;
    ck_assert (dtkv_vote_read (&vote, &cursor));
    vote.reply.bytes -= _i == 0;
    vote.code = _i == 1 ? DTKV_DENIED - 1 : _i == 3 ? DTKV_DENIED : 0;
    dt_buffer_t votes = {0};
    dtkv_vote_write (&vote, &votes);
    dt_buffer_append (&votes, "\xc1", _i == 2);
    decision.votes = dtkv_slice_of (&votes);
    (void) s_apply (decision);
    ck_assert_int_eq (s_code, _i == 3 ? DTKV_DENIED : DTKV_CLIENT_REQ_ERROR);
    dt_buffer_deinit (&votes);
}
END_TEST

static const struct {
    const char *held; // A transaction.
    const char *body; // Of another request,
    uint16_t operation;
    bool waits;
} s_conflicts[] = {
    {"[[] [[PUT ['b.d.k' '']]]]", "['b.d']", PROTOCOL_REMOVE, true},
    {"[[] [[LIST ['b.d']]]]", "['b.d.k' '']", PROTOCOL_PUT, true},
    {"[[] [[LIST ['b.d']]]]", "['b.dd' '']", PROTOCOL_PUT, false},
    {"[[[1 'b.d.k']] []]", "['b.d.k' '']", PROTOCOL_PUT, true},
    {"[[[1 'b.d.%types']] []]", "['b.d.k']", PROTOCOL_REMOVE, true},
    {"[[] [[PUT ['b.d.%types' '']]]]", "['b.d.k']", PROTOCOL_REMOVE, true},
    {"[[] [[GET ['b.d.%types']]]]", "['b.d.k' '']", PROTOCOL_PUT, false},
    {"[[] [[PUBLISH ['b.t' [['m']]]]]]", "['b.t' [['n']]]", PROTOCOL_PUBLISH, true},
    {"[[] [[PUBLISH ['b.t' [['m']]]]]]", "['b.t.q' 1]", PROTOCOL_TAKE, true},
    {"[[] [[PUBLISH ['b.t' [['m']]]]]]", "['b.t.q' 1 0 0]", PROTOCOL_SETTLE, false},
    {"[[] [[REMOVE ['b.t']]]]", "['b.t.q' 1]", PROTOCOL_TAKE_EXTEND, false},
    {"[[] [[SETTLE ['b.t.q' 1 0 0 17]]]]", "['b.t.q' 1 0 30]", PROTOCOL_SETTLE, true},
};
enum { CONFLICTS = sizeof s_conflicts / sizeof *s_conflicts };

START_TEST (a_hold_stops_the_writes_that_could_change_its_result)
{
    (void) s_prepare_as ((dtkv_cross_step_t){.id = 1, .flags = DTKV_CROSS_ONLY_HOLDS},
                         s_conflicts[_i].held);
    ck_assert_int_eq (s_state (1), DTKV_HOLD_GRANTED);
    ck_assert_int_eq (kv_apply_text (s_group, s_conflicts[_i].operation, s_conflicts[_i].body) ==
                          DTKV_BUSY,
                      s_conflicts[_i].waits);
}
END_TEST

START_TEST (a_decision_is_fenced_if_its_sessions_have_changed)
{
    dtkv_cross_step_t decision = s_decision ();
    decision.flags |= DTKV_CROSS_DESCRIBED;
    decision.sessions = (msgpack_slice_t){(const uint8_t *) "\x90", 1};
    ck_assert_int_eq (s_apply (decision), DTKV_VERDICT_FENCED);
}
END_TEST

START_TEST (a_vote_for_one_branch_does_not_count_for_the_other)
{
    ck_assert_int_eq (
        cross_world_do (s_world, PROTOCOL_TRANSACTION,
                        "[[[0 'a.none']] [[PUT ['b.k' 'then']]] [[PUT ['b.k' 'else']]]]"),
        0);
    ck_assert_int_eq (kv_get (s_group, "b.k", 0), 0);
    ck_assert_str_eq (kv_reply (s_group), "[0 \"else\"]");
}
END_TEST

START_TEST (a_limit_that_is_lowered_after_the_vote_does_not_stop_the_commit)
{
    (void) s_prepare (7, WRITE ("a long value"), 1);
    s_group->store->limits.value_bytes_max = 1;
    (void) s_tell (DTKV_CROSS_COMMIT, 7);
    ck_assert_int_eq (kv_get (s_group, "b.k", 0), 0);
}
END_TEST

START_TEST (a_guarded_renewal_keeps_its_lock_in_place)
{
    (void) s_prepare_as ((dtkv_cross_step_t){.id = 7, .operation = PROTOCOL_LOCK_RENEW},
                         "['b.lock' 1]");
    ck_assert_int_eq (kv_remove (s_group, "b.lock", 0), DTKV_BUSY);
}
END_TEST

START_TEST (a_step_is_refused_below_its_level_or_if_it_is_cut)
{
    dt_buffer_clear (&s_group->body);
    dtkv_cross_step_write (&(dtkv_cross_step_t){.kind = DTKV_CROSS_ASK, .since = 1},
                           &s_group->body);
    s_group->body.bytes -= _i == 0;
    dtkv_store_tell_level (s_group->store, _i ? DT_LEVEL_CORRECTIONS - 1 : DT_LEVEL);
    ck_assert_int_ne (kv_apply (s_group, DTKV_CROSS), 0);
    ck_assert_uint_eq (s_group->store->tree.cross->holds.fence, 0);
}
END_TEST

START_TEST (an_impossible_index_is_not_exceeded)
{
    (void) s_apply ((dtkv_cross_step_t){.kind = DTKV_CROSS_TOUCH, .least_index = UINT64_MAX / 2});
    ck_assert_uint_lt (s_verdict.index, UINT32_MAX);
}
END_TEST

START_TEST (a_write_waits_if_only_the_votes_of_others_fill_its_quota)
{
    ck_assert_int_eq (kv_apply_text (s_group, PROTOCOL_MKDIR, "['b.q']"), 0);
    ck_assert_int_eq (kv_apply_text (s_group, PROTOCOL_PUT, "['@quota.b/q' 'keys 1' 1]"), 0);
    (void) s_prepare (1, READ, 1);
    (void) s_prepare (2, "[[] [[GET ['b.q.a']]]]", 1);
    ck_assert_int_eq (s_prepare (2, "[[] [[PUT ['b.q.a' '']]]]", 2), DTKV_VERDICT_VOTED);
    ck_assert_int_eq (s_code, 0);
    ck_assert_uint_eq (s_group->store->tree.cross->holds.promises, 1);
    (void) s_tell (DTKV_CROSS_DOUBT, 2);
    ck_assert_uint_eq (s_group->store->tree.cross->holds.promises, 0);
    (void) s_prepare (3, _i ? "[[] [[PUT ['b.q.b' '']]]]" : "[[] [[BATCH_PUT [[['b.q.b' '']]]]]]",
                      1);
    ck_assert_int_eq (s_code, DTKV_BUSY);
}
END_TEST

START_TEST (a_table_is_read_only_if_its_tickets_give_an_order)
{
    const uint64_t tickets[] = {4, 0, 5, 11};
    const msgpack_slice_t claims = {(const uint8_t *) "\xc4\x01k\xc3", 4};
    dtkv_holds_t written = {0}, read = {0};
    dtkv_holds_put (&written, &(dtkv_hold_t){.id = 1, .ticket = 5, .claims = claims});
    dtkv_holds_put (&written, &(dtkv_hold_t){.id = 2, .ticket = tickets[_i], .claims = claims});
    dt_buffer_t bytes = {0};
    dtkv_holds_write (&written, &bytes);
    ck_assert_int_eq (dtkv_holds_read (&read, &(msgpack_slice_t){bytes.data, bytes.bytes}, 10),
                      _i == 0);
    dt_buffer_deinit (&bytes);
    dtkv_holds_deinit (&written);
    dtkv_holds_deinit (&read);
}
END_TEST

// A hold with the ticket 5 in group 2, how the other group answers, and the step that group 2 then gets.
static const struct {
    const char *list; // Of groups and tickets; NULL if there is no answer.
    dtkv_hold_state_t state;
    dtkv_verdict_kind_t answer;
    bool is_abandoned;
    uint32_t step;
} s_orphans[] = {
    {"\2\5", DTKV_HOLD_GRANTED, DTKV_VERDICT_COMMITTED, false, DTKV_CROSS_COMMIT},
    {"\2\4\3\5", DTKV_HOLD_GRANTED, DTKV_VERDICT_COMMITTED, false, DTKV_CROSS_RELEASE},
    {"\2\5", DTKV_HOLD_GRANTED, DTKV_VERDICT_FENCED, false, DTKV_CROSS_RELEASE},
    {"\2\5", DTKV_HOLD_WAITING, DTKV_VERDICT_FENCED, false, DTKV_CROSS_DOUBT},
    {NULL, DTKV_HOLD_GRANTED, 0, false, DTKV_CROSS_DOUBT},
    {NULL, DTKV_HOLD_DOUBTFUL, 0, true, DTKV_CROSS_RELEASE},
    {NULL, DTKV_HOLD_DECIDED, 0, false, 0},
    {NULL, DTKV_HOLD_DECIDED, 0, true, DTKV_CROSS_FORGET},
};
enum { ORPHANS = sizeof s_orphans / sizeof *s_orphans };
static dtkv_cross_step_t s_ending;

static void s_answer_orphan (void *row, uint32_t group, const dtkv_cross_step_t *step,
                             cross_heard_fn *fn, void *argument)
{
    if (group == 2) {
        s_ending = *step;
        return;
    }
    const char *list = s_orphans[*(int *) row].list;
    const dtkv_verdict_t verdict = {.kind = s_orphans[*(int *) row].answer,
                                    .list = {(const uint8_t *) list, list ? strlen (list) : 0}};
    fn (argument, &(cross_heard_t){.group = group, .verdict = list ? &verdict : NULL});
}

static bool s_is_abandoned (void *row, uint32_t group)
{
    return group == 1 && s_orphans[*(int *) row].is_abandoned;
}

START_TEST (an_orphan_ends_only_as_its_home_has_decided)
{
    dtkv_holds_t holds = {0};
    dt_buffer_t found = {0};
    dtkv_holds_put (&holds, &(dtkv_hold_t){.id = 7,
                                           .ticket = 5,
                                           .home = 1,
                                           .state = s_orphans[_i].state,
                                           .body = {(const uint8_t *) "\1\3", 2}});
    while (found.bytes == 0) {
        cross_orphans_find (&holds, &found);
    }
    s_ending = (dtkv_cross_step_t){0};
    cross_orphans_resolve (
        &(cross_port_t){.argument = &_i, .send = s_answer_orphan, .is_abandoned = s_is_abandoned},
        &(dt_by_id_t){0}, 2, &found);
    ck_assert_uint_eq (s_ending.kind, s_orphans[_i].step);
    if (s_ending.kind == DTKV_CROSS_COMMIT || s_ending.kind == DTKV_CROSS_RELEASE) {
        ck_assert_uint_eq (s_ending.ticket, 5);
    }
    dt_buffer_deinit (&found);
    dtkv_holds_deinit (&holds);
}
END_TEST

START_TEST (a_commit_in_a_frozen_subtree_makes_its_move_copy_once_more)
{
    dtkv_departure_t *departure = &s_group->store->tree.migration->departure;
    const dtkv_departure_t before = *departure;
    (void) s_prepare (7, WRITE ("1"), 1);
    departure->phase = PROTOCOL_SUBTREE_FROZEN;
    (void) s_tell (DTKV_CROSS_COMMIT, 7);
    ck_assert_uint_eq (departure->frozen_index, s_verdict.index);
    *departure = before;
}
END_TEST

START_TEST (a_hold_is_found_among_many_and_hides_nothing_from_operators)
{
    (void) s_prepare (1, "[[] [[PUT ['b.z' '']] [PUT ['b.d' '']] [PUT ['b.a' '']]]]", 1);
    ck_assert_int_eq (kv_get (s_group, "b.a", 0), DTKV_BUSY);
    ck_assert_int_eq (kv_get (s_group, "b.d.deep.er", 0), DTKV_BUSY);
    ck_assert_int_eq (kv_get (s_group, "b.e", 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_list (s_group, "b", 0, 0, 0, NULL), DTKV_BUSY);
    ck_assert_int_eq (kv_list (s_group, "b", PROTOCOL_FLAG_MOUNTS_ONLY, 0, 0, NULL), 0);
    ck_assert_int_eq (kv_put (s_group, "b.a", "", PROTOCOL_FLAG_MOUNTS_ONLY), DTKV_BUSY);
}
END_TEST

START_TEST (a_decision_ties_its_own_entry_to_the_vote)
{
    (void) s_apply (s_decision ());
    msgpack_cursor_t tie = dtkv_cursor_of (s_verdict.tie.data, s_verdict.tie.bytes);
    dtkv_tie_member_t member;
    ck_assert (dtkv_tie_next (&tie, &member) && member.ticket == s_verdict.index);
    ck_assert (dtkv_tie_next (&tie, &member) && member.ticket == s_world->groups[2].outcome.index);
}
END_TEST

static dtkv_vote_t s_vote (void)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (s_verdict.vote.data, s_verdict.vote.bytes);
    dtkv_vote_t vote;
    ck_assert (dtkv_vote_read (&vote, &cursor));
    return vote;
}

START_TEST (only_a_vote_for_a_write_has_a_stamp_and_the_decision_is_not_before_it)
{
    ck_assert_int_eq (kv_apply_text (s_group, PROTOCOL_VERSIONS_SET, "['b.x' 1 0]"), 0);
    dtkv_stamps_observe (s_group->store->tree.versions, 1);
    s_group->context.wall_ms += 3600000;
    (void) s_prepare (1, "[[] [[GET ['b.x']]]]", 1);
    ck_assert_uint_eq (s_vote ().stamp, 0);
    (void) s_prepare (2, "[[] [[PUT ['b.y' '']]]]", 1);
    const dtkv_vote_t vote = s_vote ();
    ck_assert (vote.stamp > 0 && !vote.is_provisional);
    const dtkv_cross_step_t decision = s_decision ();
    ck_assert_int_eq (s_apply (decision), DTKV_VERDICT_COMMITTED);
    ck_assert_uint_gt (s_verdict.stamp, vote.stamp);
    ck_assert_uint_eq (s_hold (decision.id)->stamp, s_verdict.stamp);
}
END_TEST

START_TEST (a_table_that_is_empty_cut_or_ahead_or_repeats_an_id_is_refused)
{
    dtkv_holds_t written = {0}, read = {0};
    dt_buffer_t one = {0}, table = {0}, bytes = {0};
    dtkv_holds_put (&written, &(dtkv_hold_t){.id = 1, .ticket = 5});
    dtkv_holds_write (&written, &one);
    msgpack_cursor_t cursor = dtkv_cursor_of (one.data, one.bytes);
    const msgpack_slice_t sound = msgpack_cursor_bytes (&cursor); // Its first byte is the fence.
    const struct {
        size_t fence, copies, cut;
    } tables[] = {{10, 1, 0}, {0, 0, 0}, {0, 1, 1}, {11, 0, 0}, {0, 2, 0}};
    msgpack_write_uint (&table, tables[_i].fence);
    for (size_t i = 0; i < tables[_i].copies; i++) {
        dt_buffer_append (&table, sound.data + 1, sound.bytes - 1 - tables[_i].cut);
    }
    msgpack_write_bin (&bytes, table.data, (uint32_t) table.bytes);
    ck_assert_int_eq (dtkv_holds_read (&read, &(msgpack_slice_t){bytes.data, bytes.bytes}, 10),
                      _i == 0);
    ck_assert (tables[_i].cut == 0 || dtkv_holds_is_empty (&read));
    dt_buffer_deinit (&one);
    dt_buffer_deinit (&table);
    dt_buffer_deinit (&bytes);
    dtkv_holds_deinit (&written);
    dtkv_holds_deinit (&read);
}
END_TEST

START_TEST (a_table_is_not_read_beyond_the_memory_that_a_group_can_have_used)
{
    dtkv_holds_t holds = {0};
    dt_buffer_t bytes = {0};
    const size_t large = DTKV_HOLDS_ENCODED_MAX;
    uint8_t *body = dt_zalloc (1, large);
    dtkv_holds_put (&holds, &(dtkv_hold_t){.id = 1, .ticket = 5, .body = {body, large}});
    free (body);
    dtkv_holds_put (&holds, &(dtkv_hold_t){.id = 2, .ticket = 6});
    dtkv_holds_write (&holds, &bytes);
    dtkv_holds_clear (&holds);
    ck_assert (!dtkv_holds_read (&holds, &(msgpack_slice_t){bytes.data, bytes.bytes}, 10));
    ck_assert_ptr_nonnull (dtkv_holds_find (&holds, 1));
    ck_assert_ptr_null (dtkv_holds_find (&holds, 2));
    dt_buffer_deinit (&bytes);
    dtkv_holds_deinit (&holds);
}
END_TEST

START_TEST (a_failed_item_without_a_veto_blocks_the_decision_instead_of_failing_the_batch)
{
    cross_world_send (s_world, 1,
                      cross_world_call (s_world, PROTOCOL_BATCH_REMOVE, "[['c' 'a.x'] 0]"));
    cross_world_run (s_world, DTKV_CROSS_PREPARE);
    cross_world_run (s_world, DTKV_CROSS_DECIDE);
    dtkv_cross_step_t decision =
        s_world->messages[cross_world_find (s_world, DTKV_CROSS_DECIDE)]->step;
    msgpack_cursor_t cursor = dtkv_cursor_of (decision.votes.data, decision.votes.bytes);
    dtkv_vote_t vote;
    ck_assert (dtkv_vote_read (&vote, &cursor));
    dt_buffer_t votes = {0}, reply = {0};
    kv_pack (&reply, "[true 0]");
    vote.code = DTKV_NOT_OWNER;
    vote.reply = dtkv_slice_of (&reply);
    dtkv_vote_write (&vote, &votes);
    decision.votes = dtkv_slice_of (&votes);
    s_group = s_home;
    ck_assert_int_eq (s_apply (decision), DTKV_VERDICT_BLOCKED);
    ck_assert_int_eq (kv_get (s_home, "a.x", 0), 0);
    dt_buffer_deinit (&votes);
    dt_buffer_deinit (&reply);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_cross_steps");
    TCase *tcase = tcase_create ("guards");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, only_a_later_round_replaces_a_vote_and_none_does_while_it_is_in_doubt);
    tcase_add_loop_test (tcase, a_commit_or_a_release_ends_only_the_hold_with_its_ticket, 0, 2);
    tcase_add_test (tcase, the_search_for_orphans_does_not_commit_a_late_duplicate_of_a_hold);
    tcase_add_test (tcase, readers_share_a_path_and_nobody_overtakes_a_waiting_writer);
    tcase_add_test (tcase, a_hold_in_doubt_keeps_its_paths_and_nobody_waits_behind_it);
    tcase_add_test (tcase, a_hold_that_has_not_voted_for_a_write_commits_none);
    tcase_add_loop_test (tcase, a_part_that_is_malformed_or_lives_elsewhere_gives_up_its_hold, 0,
                         2);
    tcase_add_test (tcase, a_decision_is_carried_out_once_and_kept_until_it_is_forgotten);
    tcase_add_test (tcase, a_question_prevents_the_decision_for_good_but_no_later_one);
    tcase_add_test (tcase, a_decision_with_wrong_routes_or_votes_writes_nothing);
    tcase_add_loop_test (tcase, a_decision_with_a_malformed_or_denying_vote_is_refused, 0, 4);
    tcase_add_loop_test (tcase, a_hold_stops_the_writes_that_could_change_its_result, 0, CONFLICTS);
    tcase_add_test (tcase, a_decision_is_fenced_if_its_sessions_have_changed);
    tcase_add_test (tcase, a_vote_for_one_branch_does_not_count_for_the_other);
    tcase_add_test (tcase, a_limit_that_is_lowered_after_the_vote_does_not_stop_the_commit);
    tcase_add_test (tcase, a_guarded_renewal_keeps_its_lock_in_place);
    tcase_add_loop_test (tcase, a_step_is_refused_below_its_level_or_if_it_is_cut, 0, 2);
    tcase_add_test (tcase, an_impossible_index_is_not_exceeded);
    tcase_add_loop_test (tcase, a_write_waits_if_only_the_votes_of_others_fill_its_quota, 0, 2);
    tcase_add_loop_test (tcase, a_table_is_read_only_if_its_tickets_give_an_order, 0, 4);
    tcase_add_loop_test (tcase, an_orphan_ends_only_as_its_home_has_decided, 0, ORPHANS);
    tcase_add_test (tcase, a_commit_in_a_frozen_subtree_makes_its_move_copy_once_more);
    tcase_add_test (tcase, a_hold_is_found_among_many_and_hides_nothing_from_operators);
    tcase_add_test (tcase, a_decision_ties_its_own_entry_to_the_vote);
    tcase_add_test (tcase, only_a_vote_for_a_write_has_a_stamp_and_the_decision_is_not_before_it);
    tcase_add_test (tcase, a_table_is_not_read_beyond_the_memory_that_a_group_can_have_used);
    tcase_add_loop_test (tcase, a_table_that_is_empty_cut_or_ahead_or_repeats_an_id_is_refused, 0,
                         5);
    tcase_add_test (tcase,
                    a_failed_item_without_a_veto_blocks_the_decision_instead_of_failing_the_batch);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
