// Whole plans against a fake cluster. DT_TEST_LOG=1 prints the reconciler's log.

#include <check.h>
#include <signal.h>
#include <string.h>

#include "tests/reconciler/plan_script.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

static const cluster_goal_t s_balance = {.kind = CLUSTER_PLAN_BALANCE};

static cluster_goal_t s_goal (uint32_t kind, uint32_t node)
{
    return (cluster_goal_t){.kind = kind, .node = node};
}

static cluster_goal_t s_replace (uint32_t node, uint32_t successor)
{
    return (cluster_goal_t){.kind = CLUSTER_PLAN_REPLACE, .node = node, .successor = successor};
}

static void s_admit (uint32_t node)
{
    ck_assert_uint_eq (fake_finish (fake_start (s_admission (node))), CLUSTER_PLAN_DONE);
}

// Of data groups.
static uint32_t s_votes (uint32_t node)
{
    uint32_t count = 0;
    for (uint32_t i = 1; i < FAKE_GROUPS; i++) {
        count += cluster_ids_has (&fake.groups[i].voters, node);
    }
    return count;
}

// Start to drain node 3, and return when node 4 has been catching up with group 1 for a second.
static uint64_t s_drain_slowly (void)
{
    s_admit (4);
    fake.catch_up_ns = FAKE_SECONDS (8);
    uint64_t id = fake_start (s_goal (CLUSTER_PLAN_DRAIN, 3));
    FAKE_AWAIT (cluster_ids_has (&fake.groups[1].observers, 4));
    fake_sleep (1);
    return id;
}

SCRIPT (added_nodes_get_their_share_two_moves_at_a_time, 8)
{
    uint64_t id = fake_start (s_goal (CLUSTER_PLAN_ADD, 4));
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
    ck_assert_uint_eq (fake_node_state (4), CLUSTER_NODE_ACTIVE);
    ck_assert_uint_eq (s_votes (4), 6);
    ck_assert_uint_eq (fake.observers_max, 2);
    ck_assert_uint_ge (fake_plan (id)->steps_done, 6);
    ck_assert_uint_eq (fake_plan (id)->steps_done, fake_plan (id)->steps_total);
    ck_assert_str_eq (fake_plan (id)->asked_by, "alice");
    s_admit (5);
    FAKE_AWAIT (fake.groups[FAKE_CATALOG].voters.count == 5);
    fake_assert_tidy ();
}

SCRIPT (the_setting_limits_the_moves, 8)
{
    fake.catalog.settings.moves_max = 5;
    ck_assert_uint_eq (fake_finish (fake_start (s_replace (3, 4))), CLUSTER_PLAN_DONE);
    ck_assert_uint_eq (fake.observers_max, 5);
}

SCRIPT (transfers_of_leadership_are_paced, 9)
{
    uint64_t id = fake_start (s_balance);
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
    ck_assert_uint_eq (fake_plan (id)->steps_done, 6);
    ck_assert_int_ge (fake.transfer_gap_ns, FAKE_SECONDS (0.09));
}

SCRIPT (a_node_is_removed_only_after_it_has_left_the_catalog, 1)
{
    fake_place (1, (cluster_ids_t){2, {2, 3}});
    s_admit (4);
    fake.catch_up_ns = FAKE_SECONDS (5);
    uint64_t id = fake_start (s_goal (CLUSTER_PLAN_REMOVE, 1));
    FAKE_AWAIT (strstr (fake_plan (id)->message, "node 1 has yet to leave the catalog's group"));
    ck_assert_uint_eq (fake_node_state (1), CLUSTER_NODE_DRAINING);
    FAKE_AWAIT (fake_node_state (1) == CLUSTER_NODE_REMOVED);
    ck_assert (!cluster_ids_has (&fake.groups[FAKE_CATALOG].replicas, 1));
    ck_assert_str_eq (fake_plan (id)->message, "");
}

SCRIPT (a_drained_node_can_be_added_again, 4)
{
    s_admit (4);
    ck_assert_uint_eq (fake_finish (fake_start (s_goal (CLUSTER_PLAN_DRAIN, 2))),
                       CLUSTER_PLAN_DONE);
    ck_assert_uint_eq (fake_node_state (2), CLUSTER_NODE_DRAINED);
    ck_assert_uint_eq (s_votes (2), 0);
    ck_assert_uint_eq (fake_finish (fake_start (s_goal (CLUSTER_PLAN_ADD, 2))), CLUSTER_PLAN_DONE);
    ck_assert_uint_eq (s_votes (2), 3);
    fake_assert_tidy ();
}

SCRIPT (shrinking_drops_replicas, 3)
{
    cluster_goal_t goal = s_goal (CLUSTER_PLAN_REMOVE, 3);
    cluster_plan_t plan;
    ck_assert_int_eq (fake_submit (goal, 1, false, &plan), BAD_CHANGE);
    ck_assert_uint_eq (fake.edits, 0);
    goal.flags = CLUSTER_PLAN_SHRINK;
    ck_assert_uint_eq (fake_finish (fake_start (goal)), CLUSTER_PLAN_DONE);
    ck_assert_uint_eq (fake.groups[2].voters.count, 2);
    fake_assert_tidy ();
}

static uint32_t s_crash_at;
static bool s_cancels;

static void s_crash_once (void)
{
    fake.crash_at = s_crash_at;
    fake_place (2, (cluster_ids_t){1, {1}});
    uint64_t id = fake_start (s_replace (1, 4));
    if (s_cancels) {
        FAKE_AWAIT (fake.groups[1].observers.count > 0);
        ck_assert_int_eq (fake_cancel (id, false), 0);
    }
    ck_assert_uint_eq (fake_finish (id), s_cancels ? CLUSTER_PLAN_CANCELLED : CLUSTER_PLAN_DONE);
    ck_assert_uint_eq (fake.catalog.plans_count, 1);
    ck_assert_uint_eq (fake_node_state (1), s_cancels ? CLUSTER_NODE_ACTIVE : CLUSTER_NODE_REMOVED);
    ck_assert_uint_eq (s_votes (1), s_cancels ? 3 : 0);
    ck_assert_uint_eq (s_votes (4), s_cancels ? 0 : 3);
    ck_assert_uint_eq (fake_plan (id)->steps_done, s_cancels ? 0 : 3);
    fake_assert_tidy ();
}

START_TEST (a_plan_and_its_cancellation_survive_a_crash_at_any_point)
{
    s_cancels = _i == 1;
    s_crash_at = 0;
    do {
        s_crash_at++;
        fake_run (3, s_crash_once);
    } while (fake.suspensions >= s_crash_at);
    ck_assert_uint_gt (s_crash_at, 50);
}
END_TEST

SCRIPT (a_repeated_request_starts_no_second_plan, 2)
{
    cluster_plan_t plan;
    ck_assert_int_eq (fake_submit (s_replace (3, 4), 7, false, &plan), 0);
    ck_assert_int_eq (fake_submit (s_replace (3, 4), 8, false, &plan), 0);
    ck_assert_uint_eq (plan.id, 1);
    fake_finish (1);
    ck_assert_int_eq (fake_submit (s_replace (3, 4), 7, false, &plan), 0);
    ck_assert_uint_eq (plan.state, CLUSTER_PLAN_DONE);
    ck_assert_int_eq (fake_submit (s_balance, 7, false, &plan), BAD_CHANGE);
    ASSERT_SAYS (fake.reason, "same token");
    ck_assert_uint_eq (fake.catalog.plans_count, 1);
}

SCRIPT (dry_runs_change_nothing, 2)
{
    cluster_plan_t plan;
    ck_assert_int_eq (fake_submit (s_replace (3, 4), 7, true, &plan), 0);
    fake_sleep (5);
    ck_assert_uint_eq (plan.id, 0);
    ck_assert_uint_eq (plan.steps_total, 2);
    ck_assert_uint_eq (fake.edits, 0);
    uint64_t id = fake_start (s_replace (3, 4));
    ck_assert_int_eq (fake_cancel (id, true), 0);
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
    ck_assert_int_eq (fake_cancel (id, false), 0);
    ck_assert_uint_eq (fake_plan (id)->state, CLUSTER_PLAN_DONE);
    ck_assert_int_eq (fake_cancel (id + 1, false), NOT_FOUND);
}

SCRIPT (malformed_requests_are_refused, 1)
{
    const char *const bodies[] = {"\xc0", "\x90", "\x91\xa1x", "\x92\x01\x02", "\x93\x01\xc2\x01"};
    for (size_t i = 0; i < sizeof bodies / sizeof *bodies; i++) {
        dt_buffer_t body = {.data = (uint8_t *) bodies[i], .bytes = strlen (bodies[i])};
        cluster_plan_t plan;
        ck_assert_int_eq (fake_answer (PROTOCOL_PLAN_SUBMIT, &body, &plan), MALFORMED);
        ck_assert_int_eq (fake_answer (PROTOCOL_PLAN_CANCEL, &body, &plan), MALFORMED);
    }
    ck_assert_uint_eq (fake.edits, 0);
}

SCRIPT (the_queue_is_bounded_and_runs_in_order, 1)
{
    uint64_t first = s_drain_slowly ();
    cluster_plan_t plan;
    ck_assert_int_eq (fake_submit (s_goal (CLUSTER_PLAN_ADD, 3), 1, false, &plan), BAD_CHANGE);
    ASSERT_SAYS (fake.reason, "moves the replicas off node 3");
    cluster_goal_t goal = s_goal (CLUSTER_PLAN_ADD, 4);
    for (goal.replicas = 1; goal.replicas < 16; goal.replicas++) {
        fake_start (goal);
    }
    ck_assert_int_eq (fake_submit (goal, 1, false, &plan), BAD_CHANGE);
    ASSERT_SAYS (fake.reason, "16 plans");
    fake_sleep (5);
    ASSERT_SAYS (fake_plan (first + 1)->message, "plan 2 runs first");
    ck_assert_uint_eq (fake_plan (first + 1)->state, CLUSTER_PLAN_QUEUED);
    ck_assert_int_eq (fake_cancel (first + 1, false), 0);
    ck_assert_uint_eq (fake_plan (first + 1)->state, CLUSTER_PLAN_CANCELLED);
    ck_assert_uint_eq (fake_finish (first + 15), CLUSTER_PLAN_DONE);
    ck_assert_uint_le (fake_plan (first)->ended_ms, fake_plan (first + 2)->ended_ms);
}

SCRIPT (the_oldest_ended_plans_make_way, 1)
{
    for (int i = 0; i < CLUSTER_PLANS_MAX + 3; i++) {
        s_admit (4);
    }
    ck_assert_uint_eq (fake.catalog.plans_count, CLUSTER_PLANS_MAX);
    ck_assert_uint_eq (fake.catalog.plans[0].id, 4);
}

SCRIPT (a_cancelled_plan_leaves_nothing_behind, 4)
{
    uint64_t id = s_drain_slowly ();
    ck_assert_int_eq (fake_cancel (id, false), 0);
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_CANCELLED);
    ck_assert_str_eq (fake_plan (id)->message, "cancelled by alice");
    ck_assert_uint_eq (fake_node_state (3), CLUSTER_NODE_ACTIVE);
    ck_assert_uint_eq (s_votes (3), 4);
    fake_assert_tidy ();
}

SCRIPT (a_target_that_dies_is_replaced_and_cleaned_up_when_it_returns, 1)
{
    uint64_t id = s_drain_slowly ();
    fake.is_down[4] = true;
    FAKE_AWAIT (fake.groups[1].observers.count == 0);
    s_admit (5);
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
    ck_assert_uint_eq (s_votes (5), 1);
    ck_assert (cluster_ids_has (&fake.groups[1].replicas, 4));
    fake.is_down[4] = false;
    FAKE_AWAIT (!cluster_ids_has (&fake.groups[1].replicas, 4));
}

SCRIPT (only_what_a_plan_has_left_is_deleted, 3)
{
    s_admit (4);
    fake_place (3, (cluster_ids_t){2, {1, 2}});
    cluster_ids_add (&fake.groups[3].replicas, 3); // An operator has removed this member.
    fake.is_down[3] = true;
    ck_assert_uint_eq (fake_finish (fake_start (s_goal (CLUSTER_PLAN_DRAIN, 3))),
                       CLUSTER_PLAN_DONE);
    cluster_ids_add (&fake.groups[2].observers, 3); // An operator has added it again.
    fake.groups[2].index++;
    fake.is_down[3] = false;
    fake_sleep (60);
    ck_assert (!cluster_ids_has (&fake.groups[FAKE_CATALOG].replicas, 3));
    ck_assert (!cluster_ids_has (&fake.groups[1].replicas, 3));
    ck_assert (cluster_ids_has (&fake.groups[2].replicas, 3));
    ck_assert (cluster_ids_has (&fake.groups[3].replicas, 3));
    ck_assert_uint_eq (fake.catalog.groups[1].leftovers.count, 0);
}

SCRIPT (a_waiting_plan_says_why_and_lets_its_repair_go_first, 6)
{
    fake.is_down[3] = true;
    uint64_t id = fake_start (s_balance);
    fake_sleep (5);
    const cluster_plan_t seen = *fake_plan (id);
    ASSERT_SAYS (seen.message, "waiting since 2027-01-15T08:00:0");
    ASSERT_SAYS (seen.message, "node 3");
    const uint32_t edits = fake.edits;
    fake.crash_at = fake.suspensions + 1;
    ck_assert_int_eq (fake_submit (s_balance, 0, true, &(cluster_plan_t){0}), 0);
    fake_sleep (600);
    ck_assert_uint_eq (fake.terms, 2);
    ck_assert_uint_eq (fake.edits, edits);
    ck_assert_uint_eq (fake_finish (fake_start (s_replace (3, 4))), CLUSTER_PLAN_DONE);
    ck_assert_uint_eq (fake.catalog.groups[0].leftovers.count, 0);
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
    fake_assert_tidy ();
}

SCRIPT (a_waiting_plan_still_counts_its_blocked_steps, 9)
{
    s_admit (4);
    s_admit (5);
    fake_place (8, (cluster_ids_t){3, {1, 2, 4}});
    fake_place (9, (cluster_ids_t){3, {1, 2, 4}});
    fake.catalog.settings.moves_max = 1;
    fake.catch_up_ns = FAKE_SECONDS (3);
    uint64_t id = fake_start (s_balance);
    FAKE_AWAIT (fake_plan (id)->steps_count > 0);
    const uint32_t expected = fake_plan (id)->steps_total;
    fake.is_down[3] = true;
    fake_sleep (60);
    ASSERT_SAYS (fake_plan (id)->message, "node 3");
    ck_assert_uint_ge (fake_plan (id)->steps_done, 2);
    ck_assert_uint_ge (fake_plan (id)->steps_total, expected);
    ck_assert_uint_lt (fake_plan (id)->steps_done, fake_plan (id)->steps_total);
    fake.is_down[3] = false;
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
}

SCRIPT (a_full_disk_undoes_the_step_and_pauses_the_plan, 1)
{
    uint64_t id = s_drain_slowly ();
    fake.full_node = 4;
    fake_sleep (2);
    for (int i = 0; i < 2500; i++) {
        fake_assert_tidy ();
        fake_sleep (0.01);
    }
    ASSERT_SAYS (fake_plan (id)->message, "the disk of node 4 is too full");
    fake.full_node = 0;
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
    fake.full_node = 3;
    id = fake_start (s_replace (4, 3));
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_FAILED);
    ASSERT_SAYS (fake_plan (id)->message, "the disk of node 3 is too full");
    fake_assert_tidy ();
}

SCRIPT (a_plan_that_gets_on_again_stops_saying_that_it_waits, 9)
{
    fake.catalog.settings.moves_max = 1;
    uint64_t id = s_drain_slowly ();
    fake.catch_up_ns = FAKE_SECONDS (0.3);
    FAKE_AWAIT (strstr (fake_plan (id)->message, "node 4 is catching up with group 1"));
    FAKE_AWAIT (fake_plan (id)->steps_done == 5);
    ck_assert_str_eq (fake_plan (id)->message, "");
}

SCRIPT (a_group_without_a_leader_does_not_hold_up_the_others, 4)
{
    fake.catalog.settings.moves_max = 1;
    fake_place (1, (cluster_ids_t){2, {3, 5}});
    uint64_t id = s_drain_slowly ();
    fake.is_down[5] = true;
    FAKE_AWAIT (s_votes (3) == 1);
    FAKE_AWAIT (strstr (fake_plan (id)->message, "group 1 has no leader"));
    ck_assert_uint_eq (fake_plan (id)->state, CLUSTER_PLAN_RUNNING);
    fake.is_down[5] = false;
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
    fake_assert_tidy ();
}

SCRIPT (a_plan_fails_if_its_steps_never_work, 2)
{
    fake.mute_node = 4;
    uint64_t id = fake_start (s_replace (3, 4));
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_FAILED);
    ASSERT_SAYS (fake_plan (id)->message, "gave up after 6 attempts: node 4 does not answer");
    ck_assert_uint_eq (fake_node_state (3), CLUSTER_NODE_ACTIVE);
    fake_assert_tidy ();
}

SCRIPT (a_plan_fails_with_the_reason_of_a_node_that_refuses, 2)
{
    fake.lacks_machine = 4;
    uint64_t id = fake_start (s_replace (3, 4));
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_FAILED);
    ASSERT_SAYS (fake_plan (id)->message, "no such state machine");
    fake_assert_tidy ();
}

SCRIPT (a_plan_waits_for_a_new_node_to_learn_of_its_admission, 1)
{
    fake.wary_node = 4;
    uint64_t id = fake_start (s_replace (3, 4));
    FAKE_AWAIT (strstr (fake_plan (id)->message, "node 4 has yet to learn that it was admitted"));
    fake.wary_node = 0;
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
}

SCRIPT (a_plan_neither_adds_nor_deletes_the_replica_of_a_rival, 2)
{
    s_admit (4);
    cluster_ids_add (&fake.groups[2].replicas, 4);
    cluster_ids_add (&cluster_catalog_group (&fake.catalog, 2)->rivals, 4);
    cluster_plan_t plan;
    ck_assert_int_eq (fake_submit (s_balance, 0, false, &plan), BAD_CHANGE);
    fake.is_down[3] = true;
    uint64_t id = fake_start (s_replace (3, 4));
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_FAILED);
    ASSERT_SAYS (fake_plan (id)->message, "group 2 exists twice");
    ck_assert (cluster_ids_has (&fake.groups[2].replicas, 4));
    ck_assert (!cluster_ids_has (&fake.groups[2].observers, 4));
}

SCRIPT (a_plan_that_goes_round_in_circles_fails, 6)
{
    uint64_t id = fake_start (s_balance);
    for (int i = 0; i < 10000 && !cluster_plan_has_ended (fake_plan (id)); i++) {
        fake.groups[1 + i % 6].leader = 1;
        fake_sleep (0.01);
    }
    ck_assert_uint_eq (fake_plan (id)->state, CLUSTER_PLAN_FAILED);
}

SCRIPT (a_member_that_an_operator_removes_is_not_added_again, 1)
{
    uint64_t id = s_drain_slowly ();
    fake.groups[1].observers = (cluster_ids_t){0};
    const uint64_t index = ++fake.groups[1].index;
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_FAILED);
    ASSERT_SAYS (fake_plan (id)->message, "another client removed node 4 from group 1");
    ck_assert_uint_eq (fake.groups[1].index, index);
    fake_assert_tidy ();
}

// The swap goes through, and an operator removes the target before the step has looked again.
SCRIPT (a_cancelled_move_deletes_the_source_that_its_swap_has_removed, 1)
{
    uint64_t id = s_drain_slowly ();
    ck_assert_int_eq (fake_cancel (id, false), 0);
    fake.groups[1].voters = (cluster_ids_t){2, {1, 2}};
    fake.groups[1].observers = (cluster_ids_t){0};
    fake.groups[1].index++;
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_CANCELLED);
    fake_sleep (10);
    fake_assert_tidy ();
}

SCRIPT (a_cancelled_move_keeps_the_source_that_an_operator_has_removed, 1)
{
    uint64_t id = s_drain_slowly ();
    ck_assert_int_eq (fake_cancel (id, false), 0);
    fake.groups[1].voters = (cluster_ids_t){2, {1, 2}};
    fake.groups[1].index++;
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_CANCELLED);
    fake_sleep (10);
    ck_assert (cluster_ids_has (&fake.groups[1].replicas, 3));
    ck_assert (!cluster_ids_has (&fake.groups[1].replicas, 4));
}

SCRIPT (a_group_that_an_operator_removes_leaves_no_orphan, 2)
{
    uint64_t id = s_drain_slowly ();
    fake.groups[1] = (fake_group_t){.replicas = {1, {4}}};
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
    fake_assert_tidy ();
}

// Group 1 is removed while it moves from node 3 to node 4, which is down.
static void s_orphan_node_4 (void)
{
    uint64_t id = s_drain_slowly ();
    fake.is_down[4] = true;
    fake.groups[1] = (fake_group_t){.replicas = {1, {4}}};
    (void) fake_cancel (id, false);
    fake_finish (id);
    fake_sleep (100);
    ck_assert (cluster_ids_has (&fake.groups[1].replicas, 4));
}

SCRIPT (an_orphan_on_a_node_that_was_down_is_removed_when_it_returns, 1)
{
    s_orphan_node_4 ();
    fake.is_down[4] = false;
    fake_sleep (60);
    ck_assert_uint_eq (fake.catalog.orphans.count, 0);
    fake_assert_tidy ();
}

SCRIPT (an_orphan_is_spared_once_its_node_is_in_a_new_group_with_the_id, 1)
{
    s_orphan_node_4 ();
    fake.is_down[4] = false;
    fake_place (1, (cluster_ids_t){3, {1, 2, 4}});
    fake_sleep (60);
    ck_assert_uint_eq (fake.catalog.orphans.count, 0);
    fake_assert_tidy ();
}

SCRIPT (a_leftover_on_a_node_that_refuses_calls_does_not_wake_its_group, 1)
{
    fake_sleep (1);
    fake.wary_node = 4;
    cluster_ids_add (&fake.groups[1].replicas, 4);
    cluster_ids_add (&fake.catalog.groups[0].leftovers, 4);
    fake_sleep (100);
    ck_assert_uint_eq (fake.confirmations, 0);
    fake.wary_node = 0;
    fake_sleep (40);
    fake_assert_tidy ();
}

SCRIPT (a_leftover_is_not_forgotten_when_its_group_is_removed, 1)
{
    fake.is_down[3] = true;
    fake_finish (fake_start (
        (cluster_goal_t){.kind = CLUSTER_PLAN_ADD, .flags = CLUSTER_PLAN_EMPTY, .node = 4}));
    fake_finish (fake_start ((cluster_goal_t){.kind = CLUSTER_PLAN_DRAIN, .node = 3}));
    ck_assert (cluster_ids_has (&fake.catalog.groups[0].leftovers, 3));
    fake.groups[1] = (fake_group_t){.replicas = {1, {3}}};
    FAKE_AWAIT (fake.catalog.groups_count == 0);
    fake.is_down[3] = false;
    fake_sleep (60);
    fake_assert_tidy ();
}

SCRIPT (the_catalog_leaves_a_node_that_released_commands_took_out, 1)
{
    fake_place (1, (cluster_ids_t){3, {2, 3, 4}});
    cluster_catalog_node (&fake.catalog, 1)->state = CLUSTER_NODE_NEW;
    fake_sleep (1);
    ck_assert_mem_eq (&fake.groups[FAKE_CATALOG].voters, &fake.groups[1].voters,
                      sizeof (cluster_ids_t));
    fake_assert_tidy ();
}

SCRIPT (a_founder_that_was_down_gets_the_catalog, 1)
{
    cluster_ids_remove (&fake.groups[FAKE_CATALOG].replicas, 3);
    fake.is_down[3] = true;
    fake_sleep (100);
    fake.is_down[3] = false;
    fake_sleep (2);
    fake_assert_tidy ();
}

SCRIPT (a_failed_replica_of_the_catalog_does_not_hold_up_a_drain, 1)
{
    s_admit (4);
    s_admit (5);
    FAKE_AWAIT (fake.groups[FAKE_CATALOG].voters.count == 5 && fake.catalog.tending.kind == 0);
    fake.groups[FAKE_CATALOG].caught_up_ns[3] = INT64_MAX;
    ck_assert_uint_eq (fake_finish (fake_start (s_goal (CLUSTER_PLAN_DRAIN, 2))),
                       CLUSTER_PLAN_DONE);
}

SCRIPT (a_failed_replica_of_the_catalog_is_made_again, 1)
{
    fake_group_t *group = &fake.groups[FAKE_CATALOG];
    group->caught_up_ns[3] = INT64_MAX;
    fake_sleep (20);
    ck_assert_uint_eq (fake.edits, 0);
    FAKE_AWAIT (!cluster_ids_has (&group->replicas, 3));
    FAKE_AWAIT (group->voters.count == 3);
    fake_assert_tidy ();
}

SCRIPT (continuous_balancing_comes_to_rest, 6)
{
    fake_sleep (100);
    ck_assert_uint_eq (fake.edits, 0);
    fake.catalog.settings.balances = true;
    FAKE_AWAIT (fake.catalog.plans_count == 1);
    ck_assert_uint_eq (fake_finish (1), CLUSTER_PLAN_DONE);
    for (uint32_t i = 1; i <= 6; i++) {
        fake.groups[i].leader = 1;
    }
    FAKE_AWAIT (fake.catalog.plans_count == 2);
    ck_assert_uint_ge (fake_plan (2)->created_ms, fake_plan (1)->ended_ms + 30000);
    ck_assert_uint_eq (fake_finish (2), CLUSTER_PLAN_DONE);
    const uint32_t work = fake.edits + fake.calls;
    fake_sleep (600);
    ck_assert_uint_eq (fake.edits + fake.calls, work);
}

SCRIPT (continuous_balancing_makes_way_for_an_operator, 8)
{
    s_admit (4);
    fake.catch_up_ns = FAKE_SECONDS (8);
    fake.catalog.settings.balances = true;
    FAKE_AWAIT (fake.observers_max > 0);
    uint64_t id = fake_start (s_admission (5));
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
    ck_assert_uint_eq (fake_finish (id - 1), CLUSTER_PLAN_CANCELLED);
    ck_assert_str_eq (fake_plan (id - 1)->asked_by, "continuous balancing");
    ck_assert_uint_eq (s_votes (4), 0);
}

START_TEST (an_edit_that_breaks_an_invariant_of_plans_aborts)
{
    cluster_plan_t before = {.id = 1,
                             .state = CLUSTER_PLAN_CANCELLING,
                             .steps_done = 1,
                             .steps_count = 1,
                             .steps = {{CLUSTER_STEP_MOVE, 7, 1, 2, 1}}};
    cluster_plan_t after[] = {before, before, before, before, before, before};
    after[0].id = 2;
    after[1].state = CLUSTER_PLAN_RUNNING;
    after[2].state = CLUSTER_PLAN_CANCELLED;
    after[3].steps_done = 0;
    after[4].steps[0].marks = 0;
    after[5].steps[after[5].steps_count++] = (cluster_step_t){CLUSTER_STEP_MOVE, 8, 1, 2, 0};
    reconciler_plans_check_edit (&(cluster_catalog_t){.plans = &before, .plans_count = 1},
                                 &(cluster_catalog_t){.plans = &after[_i], .plans_count = 1});
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("reconciler_plans");
    TCase *tests = tcase_create ("plans");
    tcase_add_test (tests, added_nodes_get_their_share_two_moves_at_a_time);
    tcase_add_test (tests, the_setting_limits_the_moves);
    tcase_add_test (tests, transfers_of_leadership_are_paced);
    tcase_add_test (tests, a_node_is_removed_only_after_it_has_left_the_catalog);
    tcase_add_test (tests, a_drained_node_can_be_added_again);
    tcase_add_test (tests, shrinking_drops_replicas);
    tcase_add_test (tests, a_repeated_request_starts_no_second_plan);
    tcase_add_test (tests, dry_runs_change_nothing);
    tcase_add_test (tests, malformed_requests_are_refused);
    tcase_add_test (tests, the_queue_is_bounded_and_runs_in_order);
    tcase_add_test (tests, the_oldest_ended_plans_make_way);
    tcase_add_test (tests, a_cancelled_plan_leaves_nothing_behind);
    tcase_add_test (tests, a_target_that_dies_is_replaced_and_cleaned_up_when_it_returns);
    tcase_add_test (tests, only_what_a_plan_has_left_is_deleted);
    tcase_add_test (tests, a_waiting_plan_says_why_and_lets_its_repair_go_first);
    tcase_add_test (tests, a_waiting_plan_still_counts_its_blocked_steps);
    tcase_add_test (tests, a_full_disk_undoes_the_step_and_pauses_the_plan);
    tcase_add_test (tests, a_plan_that_gets_on_again_stops_saying_that_it_waits);
    tcase_add_test (tests, a_group_without_a_leader_does_not_hold_up_the_others);
    tcase_add_test (tests, a_plan_fails_if_its_steps_never_work);
    tcase_add_test (tests, a_plan_fails_with_the_reason_of_a_node_that_refuses);
    tcase_add_test (tests, a_plan_waits_for_a_new_node_to_learn_of_its_admission);
    tcase_add_test (tests, a_plan_neither_adds_nor_deletes_the_replica_of_a_rival);
    tcase_add_test (tests, a_plan_that_goes_round_in_circles_fails);
    tcase_add_test (tests, a_member_that_an_operator_removes_is_not_added_again);
    tcase_add_test (tests, a_cancelled_move_deletes_the_source_that_its_swap_has_removed);
    tcase_add_test (tests, a_cancelled_move_keeps_the_source_that_an_operator_has_removed);
    tcase_add_test (tests, a_group_that_an_operator_removes_leaves_no_orphan);
    tcase_add_test (tests, an_orphan_on_a_node_that_was_down_is_removed_when_it_returns);
    tcase_add_test (tests, an_orphan_is_spared_once_its_node_is_in_a_new_group_with_the_id);
    tcase_add_test (tests, a_leftover_on_a_node_that_refuses_calls_does_not_wake_its_group);
    tcase_add_test (tests, a_leftover_is_not_forgotten_when_its_group_is_removed);
    tcase_add_test (tests, the_catalog_leaves_a_node_that_released_commands_took_out);
    tcase_add_test (tests, a_founder_that_was_down_gets_the_catalog);
    tcase_add_test (tests, a_failed_replica_of_the_catalog_does_not_hold_up_a_drain);
    tcase_add_test (tests, a_failed_replica_of_the_catalog_is_made_again);
    tcase_add_test (tests, continuous_balancing_comes_to_rest);
    tcase_add_test (tests, continuous_balancing_makes_way_for_an_operator);
    tcase_add_loop_test (tests, a_plan_and_its_cancellation_survive_a_crash_at_any_point, 0, 2);
    tcase_add_loop_test_raise_signal (tests, an_edit_that_breaks_an_invariant_of_plans_aborts,
                                      SIGABRT, 0, 6);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
