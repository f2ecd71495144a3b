// One replica in a revival: which steps it refuses, whom it follows, and what a restart keeps.

#include <check.h>

#include "base/dt_error.h"
#include "raft/core/raft_internal.h"
#include "tests/raft/one_core.h"
#include "tests/run_suite.h"

#define TERM(revival, term) (((uint64_t) (revival) << RAFT_REVIVAL_SHIFT) + (term))
#define MINUTE_NS           INT64_C (60000000000)

// Node 1 of the voters 1 to 3 and the observer 4. Unless its last term is 0, it has ten entries.
static void s_start (raft_hard_state_t hard_state, raft_term_t last_term, raft_index_t repair_until)
{
    one_core_end ();
    bootstrap = (raft_config_t){0};
    for (raft_node_id_t id = 1; id <= 4; id++) {
        raft_node_list_add (id == 4 ? &bootstrap.observers : &bootstrap.voters, id);
        raft_config_describe (&bootstrap, &(raft_node_info_t){.id = id, .peer = "tcp://node:1"});
    }
    const raft_index_t last = last_term ? 10 : 0;
    core = raft_core_new (
        &(raft_core_options_t){.node_id = 1,
                               .bootstrap = &bootstrap,
                               .recovered = {.hard_state = hard_state,
                                             .snapshot_index = last,
                                             .snapshot_term = last_term,
                                             .snapshot_config_index = last,
                                             .snapshot_config = last ? &bootstrap : NULL,
                                             .repair_until = repair_until}});
    raft_effects_init (&effects);
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_START});
}

static void s_start_in (raft_term_t term)
{
    s_start ((raft_hard_state_t){term, 0}, term, 0);
}

static void s_setup (void)
{
    s_start_in (3);
}

static raft_survivor_t s_look (void)
{
    raft_survivor_t survivor;
    raft_core_survivor (core, &survivor);
    return survivor;
}

// The step that a coordinator would send now. The source of an invitation is node 2.
static raft_revival_step_t s_step (raft_revival_kind_t kind, uint64_t revival)
{
    const raft_survivor_t seen = s_look ();
    return (raft_revival_step_t){kind,        revival,   kind == RAFT_REVIVAL_LEAD ? 1 : 2,
                                 seen.commit, seen.last, seen.last_term,
                                 {0}};
}

static int s_ask (raft_revival_step_t step)
{
    const raft_term_t before = core->hard_state.term;
    raft_effects_clear (&effects);
    raft_revival_step (core, &(raft_event_t){.revive.step = &step}, &effects);
    const int rc = one_core_find (RAFT_EFFECT_CONFIG_ANSWER)->config_answer.rc;
    ck_assert (rc == 0 || core->hard_state.term == before);
    return rc;
}

static raft_message_t s_append (raft_term_t term)
{
    return (raft_message_t){.kind = RAFT_MESSAGE_APPEND, .from = 2, .to = 1, .term = term};
}

static raft_message_t s_notice (uint64_t revival)
{
    return (raft_message_t){.kind = RAFT_MESSAGE_GONE, .from = 3, .to = 1, .gone = {99, revival}};
}

// Whether the rest of the core gets the message.
static bool s_hears (raft_message_t message)
{
    raft_effects_clear (&effects);
    return raft_revival_hear (core, &message, &effects);
}

static bool s_enters (raft_message_t message)
{
    raft_message_t *copy = raft_message_new (message.kind);
    *copy = message;
    one_core_step_at (core->now_ns / 1000000,
                      (raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = copy});
    return core->hard_state.term == message.term;
}

static int s_sent (void)
{
    int count = 0;
    for (size_t i = 0; i < effects.count; i++) {
        count += effects.items[i].kind == RAFT_EFFECT_SEND;
    }
    return count;
}

START_TEST (a_step_for_another_log_is_refused)
{
    raft_revival_step_t step = s_step (_i < 3 ? RAFT_REVIVAL_INVITE : RAFT_REVIVAL_LEAD, 1);
    uint64_t *const fields[] = {&step.commit, &step.last, &step.last_term};
    --*fields[_i % 3];
    ck_assert_int_eq (s_ask (step), DT_ERR_CHANGE_BUSY);
    ++*fields[_i % 3];
    ck_assert_int_eq (s_ask (step), 0);
}
END_TEST

START_TEST (a_step_needs_a_new_number_within_the_limit)
{
    s_start_in (TERM (2, 5));
    const uint64_t wrong[] = {1, 2, RAFT_REVIVALS_MAX + 1};
    for (size_t i = 0; i < 3; i++) {
        ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_LEAD, wrong[i])), DT_ERR_CHANGE_BUSY);
        ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_SUPERSEDE, wrong[i])), 0);
        ck_assert_uint_eq (s_look ().flags, 0);
    }
    ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_LEAD, RAFT_REVIVALS_MAX)), 0);
}
END_TEST

START_TEST (a_leader_forbids_a_revival_unless_it_has_missed_one)
{
    ck_assert (s_enters (s_append (4)));
    ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_LEAD, 1)), DT_ERR_CHANGE_BUSY);
    ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_INVITE, 1)), DT_ERR_CHANGE_BUSY);
    ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_INVITE, 2)), 0);
}
END_TEST

START_TEST (a_busy_or_diverged_replica_says_so_and_may_follow_but_not_lead)
{
    core->disk_full = _i == 0;
    core->install.index = _i == 1;
    core->stopping = _i == 2;
    core->durable -= _i == 3;
    core->disk_stalled = _i == 4;
    core->astray.at = _i == 5;
    ck_assert_uint_eq (s_look ().flags, _i == 5 ? RAFT_SURVIVOR_ASTRAY : RAFT_SURVIVOR_BUSY);
    ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_LEAD, 1)), DT_ERR_CHANGE_BUSY);
    ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_INVITE, 1)), 0);
}
END_TEST

START_TEST (a_replica_says_that_it_is_retired_or_has_failed_and_then_takes_no_step)
{
    core->retired = true;
    ck_assert_uint_eq (s_look ().flags, RAFT_SURVIVOR_RETIRED);
    core->role = RAFT_FAILED;
    ck_assert_uint_eq (s_look ().flags, RAFT_SURVIVOR_FAILED);
    ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_INVITE, 1)), DT_ERR_CHANGE_BUSY);
}
END_TEST

START_TEST (one_number_has_one_source)
{
    ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_INVITE, 2)), 0);
    core->now_ns += 2 * MINUTE_NS;
    raft_revival_step_t other = s_step (RAFT_REVIVAL_INVITE, 2);
    other.source = 3;
    ck_assert_int_eq (s_ask (other), DT_ERR_BAD_CHANGE);
    ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_INVITE, 1)), DT_ERR_BAD_CHANGE);
    ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_INVITE, 2)), 0);
    other.revival = 3;
    ck_assert_int_eq (s_ask (other), 0);
    ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_SUPERSEDE, 1)), 0);
    ck_assert (core->revival.is_superseded);
}
END_TEST

START_TEST (only_an_append_of_the_inviting_source_leads_into_a_revival)
{
    const raft_message_t right = s_append (TERM (1, 1));
    ck_assert (!s_enters (right));
    ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_INVITE, 1)), 0);
    raft_message_t wrong[] = {right,
                              right,
                              right,
                              s_append (TERM (2, 1)),
                              s_append (TERM (1, 0)),
                              s_append (TERM (1, RAFT_TERM_LEAP_MAX + 1))};
    wrong[0].from = 3;
    wrong[1].stranger = true;
    wrong[2].kind = RAFT_MESSAGE_VOTE;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        ck_assert_msg (!s_enters (wrong[i]), "message %zu", i);
    }
    ck_assert (!s_hears (s_notice (1)));
    ck_assert (s_enters (right));
    ck_assert_uint_eq (s_look ().flags, 0);
}
END_TEST

START_TEST (a_high_term_does_not_carry_a_replica_into_the_next_revival)
{
    s_start_in (TERM (1, 0) - 1);
    ck_assert (!s_enters (s_append (TERM (1, 1))));
}
END_TEST

START_TEST (an_invitation_ends_after_a_minute_or_when_the_log_changes)
{
    ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_INVITE, 1)), 0);
    ck_assert (!s_hears (s_notice (1)) && !core->revival.is_superseded);
    core->now_ns += _i == 0 ? MINUTE_NS : 0;
    core->revival.step.commit -= _i == 1;
    ck_assert (!s_enters (s_append (TERM (1, 1))));
    ck_assert (!s_hears (s_notice (1)) && core->revival.is_superseded);
}
END_TEST

START_TEST (an_empty_replica_is_no_source_and_needs_no_invitation)
{
    s_start_in (0);
    ck_assert_int_eq (s_ask (s_step (RAFT_REVIVAL_LEAD, 1)), DT_ERR_CHANGE_BUSY);
    ck_assert (!s_hears (s_notice (1)) && !core->revival.is_superseded);
    s_start (core->hard_state, 0, 0);
    ck_assert (!core->revival.is_superseded);
    ck_assert (!s_enters (s_append (TERM (RAFT_REVIVALS_MAX + 1, 1))));
    raft_message_t message = s_append (TERM (2, 1));
    message.kind = RAFT_MESSAGE_APPEND_REPLY;
    ck_assert (!s_enters (message));
    message.kind = _i ? RAFT_MESSAGE_VOTE : RAFT_MESSAGE_APPEND;
    ck_assert (s_enters (message));
}
END_TEST

START_TEST (a_superseded_replica_tells_the_others_and_hears_nobody_even_after_a_restart)
{
    raft_message_t rumour = s_notice (1);
    rumour.stranger = true;
    ck_assert (!s_hears (rumour));
    ck_assert (s_hears (s_notice (0)));
    ck_assert_uint_eq (s_look ().flags, 0);
    ck_assert (!s_hears (s_notice (1)));
    ck_assert_int_eq (s_sent (), 3);
    for (int starts = 0; starts < 2; starts++) {
        ck_assert_uint_eq (s_look ().flags, RAFT_SURVIVOR_SUPERSEDED);
        ck_assert (core->retired);
        ck_assert (!s_hears (s_append (TERM (1, 5))));
        ck_assert (!s_hears (s_append (9)));
        ck_assert_int_eq (s_sent (), 1);
        s_start (core->hard_state, 3, 0);
    }
}
END_TEST

START_TEST (only_a_replica_that_has_the_revivals_entry_turns_the_lost_nodes_away)
{
    s_start ((raft_hard_state_t){TERM (1, 1), 0}, _i ? TERM (1, 1) : 3, 0);
    ck_assert (!s_hears (s_append (1000)));
    ck_assert_int_eq (s_sent (), _i);
    ck_assert (!s_hears (s_notice (0)));
    ck_assert_int_eq (s_sent (), 0);
    bool has_campaigned = false;
    for (int64_t ms = 0; ms < 10000; ms += 50) {
        core->durable_ns = core->now_ns; // The disk answers.
        one_core_step_at (ms, (raft_event_t){.kind = RAFT_EVENT_TICK});
        has_campaigned |= s_sent () > 0;
    }
    ck_assert_int_eq (has_campaigned, _i); // Nor does the other campaign.
}
END_TEST

START_TEST (only_the_undamaged_source_finishes_an_interrupted_revival)
{
    const raft_hard_state_t source = {TERM (1, 1), 1};
    s_start (source, 3, 0);
    ck_assert_int_eq (core->role, RAFT_CANDIDATE);
    s_start (source, 3, 20);
    ck_assert_int_eq (core->role, RAFT_FOLLOWER);
    ck_assert_uint_eq (s_look ().flags, RAFT_SURVIVOR_REPAIRING);
    s_start (source, TERM (1, 1), 0);
    ck_assert_int_eq (core->role, RAFT_FOLLOWER);
    s_start ((raft_hard_state_t){TERM (1, 1), 2}, 3, 0);
    ck_assert_int_eq (core->role, RAFT_FOLLOWER);
    s_start ((raft_hard_state_t){TERM (1, 2), 1}, 3, 0);
    ck_assert_int_eq (core->role, RAFT_FOLLOWER);
}
END_TEST

START_TEST (the_source_keeps_only_the_invited_and_ends_its_repair)
{
    s_start ((raft_hard_state_t){3, 0}, 3, 20);
    raft_revival_step_t step = s_step (RAFT_REVIVAL_LEAD, 1);
    step.invited = (raft_node_list_t){3, {1, 2, 4}};
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_REVIVE, .revive.step = &step});
    one_core_step_at (
        0, (raft_event_t){.kind = RAFT_EVENT_HARD_STATE_DURABLE, .hard_state = {TERM (1, 1), 1}});
    ck_assert_ptr_nonnull (one_core_find (RAFT_EFFECT_REPAIRED));
    const raft_config_t *config = raft_core_config_now (core);
    ck_assert (raft_node_list_equal (&config->voters, &(raft_node_list_t){1, {1}}));
    ck_assert (raft_node_list_equal (&config->observers, &(raft_node_list_t){2, {2, 4}}));
    ck_assert_str_eq (raft_config_node (config, 1)->peer, "tcp://node:1");
    ck_assert_uint_eq (raft_config_node (config, 2)->succeeds, 2);
    ck_assert_uint_eq (raft_config_node (config, 4)->succeeds, 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_revival_steps");
    TCase *tcase = tcase_create ("guards");
    tcase_add_checked_fixture (tcase, s_setup, one_core_end);
    tcase_add_loop_test (tcase, a_step_for_another_log_is_refused, 0, 6);
    tcase_add_test (tcase, a_step_needs_a_new_number_within_the_limit);
    tcase_add_test (tcase, a_leader_forbids_a_revival_unless_it_has_missed_one);
    tcase_add_loop_test (tcase, a_busy_or_diverged_replica_says_so_and_may_follow_but_not_lead, 0,
                         6);
    tcase_add_test (tcase, a_replica_says_that_it_is_retired_or_has_failed_and_then_takes_no_step);
    tcase_add_test (tcase, one_number_has_one_source);
    tcase_add_test (tcase, only_an_append_of_the_inviting_source_leads_into_a_revival);
    tcase_add_test (tcase, a_high_term_does_not_carry_a_replica_into_the_next_revival);
    tcase_add_loop_test (tcase, an_invitation_ends_after_a_minute_or_when_the_log_changes, 0, 2);
    tcase_add_loop_test (tcase, an_empty_replica_is_no_source_and_needs_no_invitation, 0, 2);
    tcase_add_test (tcase,
                    a_superseded_replica_tells_the_others_and_hears_nobody_even_after_a_restart);
    tcase_add_loop_test (
        tcase, only_a_replica_that_has_the_revivals_entry_turns_the_lost_nodes_away, 0, 2);
    tcase_add_test (tcase, only_the_undamaged_source_finishes_an_interrupted_revival);
    tcase_add_test (tcase, the_source_keeps_only_the_invited_and_ends_its_repair);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
