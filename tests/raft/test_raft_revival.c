// The plan of a revival, and the bytes that it is made from.

#include <check.h>
#include <string.h>

#include "raft/group/raft_revival_wire.h"
#include "tests/run_suite.h"

#define REVIVED(term) ((UINT64_C (1) << RAFT_REVIVAL_SHIFT) + (term))

static raft_survivor_t s_all[4];
static size_t s_count;

// A replica of a group with the voters 1 to 5 and the observer 6. Its log has only one term.
static raft_survivor_t *s_add (raft_node_id_t node, raft_term_t term, raft_index_t commit,
                               raft_index_t last)
{
    raft_survivor_t *survivor = &s_all[s_count++];
    *survivor = (raft_survivor_t){.node = node,
                                  .directory_id = 100 + node,
                                  .term = term,
                                  .commit = commit,
                                  .commit_term = term,
                                  .last = last,
                                  .last_term = term,
                                  .runs_count = 1,
                                  .runs = {{commit, term}}};
    raft_config_t *config = &survivor->config;
    for (raft_node_id_t id = 1; id <= 6; id++) {
        raft_node_list_add (id == 6 ? &config->observers : &config->voters, id);
        raft_config_describe (config, &(raft_node_info_t){.id = id, .directory_id = 100 + id});
    }
    return survivor;
}

static raft_revival_plan_t s_plan (void)
{
    return raft_revival_plan (s_all, s_count, 0);
}

static void s_setup (void)
{
    s_count = 0;
}

START_TEST (a_leader_or_a_quorum_forbids_it)
{
    s_add (1, 2, 10, 10)->leader = 4;
    ck_assert_int_eq (raft_revival_plan (s_all, 1, 3).verdict, RAFT_REVIVAL_HAS_LEADER);
    ck_assert_uint_eq (s_plan ().revival, 0);
    s_all[0].leader = 0;
    s_add (2, 2, 10, 12);
    s_add (6, 2, 10, 12);
    ck_assert_int_eq (s_plan ().verdict, RAFT_REVIVAL_POSSIBLE);
    raft_survivor_t *third = s_add (3, 2, 9, 9);
    ck_assert_int_eq (s_plan ().verdict, RAFT_REVIVAL_HAS_QUORUM);
    ck_assert_uint_eq (s_plan ().witness->node, 2);

    third->flags = RAFT_SURVIVOR_REPAIRING; // It cannot vote, but it can follow.
    ck_assert_uint_eq (s_plan ().invited.count, 3);
    third->flags = 0;
    third->directory_id++; // Another disk does neither.
    ck_assert_int_eq (s_plan ().verdict, RAFT_REVIVAL_POSSIBLE);
    ck_assert_uint_eq (s_plan ().invited.count, 2);
}
END_TEST

START_TEST (the_latest_log_wins_whatever_its_role_and_the_order_are)
{
    s_add (2, 2, 10, 20);
    s_add (6, 3, 10, 11)->runs[0].term = 2;
    s_all[1].commit_term = 2;
    const raft_revival_plan_t plan = s_plan ();
    ck_assert_uint_eq (plan.witness->node, 6);
    ck_assert_uint_eq (plan.revival, 1);
    ck_assert (!plan.drops_commits);
    ck_assert (raft_node_list_equal (&plan.invited, &(raft_node_list_t){1, {2}}));
    ck_assert (raft_node_list_equal (&plan.left_out, &(raft_node_list_t){4, {1, 3, 4, 5}}));
    s_add (1, 3, 10, 11);
    ck_assert_uint_eq (s_plan ().witness->node, 1);
}
END_TEST

// Entry 11 of term 3 was never committed, and entry 11 of term 2 was, by a later leader.
START_TEST (a_committed_entry_beats_a_later_term)
{
    s_add (1, 3, 10, 11)->commit_term = 2;
    s_all[0].runs_count = 2;
    s_all[0].runs[0].term = 2;
    s_all[0].runs[1] = (raft_term_run_t){11, 3};
    s_add (2, 2, 11, 11);
    ck_assert_uint_eq (s_plan ().witness->node, 2);
    ck_assert_uint_eq (s_plan ().invited.count, 1);

    s_all[1].flags = RAFT_SURVIVOR_ASTRAY; // Its state is of no use, and it must not follow.
    const raft_revival_plan_t plan = s_plan ();
    ck_assert_uint_eq (plan.witness->node, 1);
    ck_assert (plan.drops_commits && raft_node_list_has (&plan.left_out, 2));
}
END_TEST

START_TEST (replicas_from_before_a_revival_are_neither_a_quorum_nor_a_source)
{
    s_add (1, 90, 500, 500)->leader = 1;
    s_add (2, 90, 500, 500);
    s_add (3, 90, 500, 500);
    s_add (4, REVIVED (1), 20, 20);
    const raft_revival_plan_t plan = s_plan ();
    ck_assert_uint_eq (plan.witness->node, 4);
    ck_assert_uint_eq (plan.revival, 2);
    ck_assert_uint_eq (plan.invited.count, 0);
}
END_TEST

START_TEST (a_leftover_of_another_group_is_not_chosen)
{
    s_add (1, 2, 10, 10);
    s_add (9, 7, 70, 70)->flags = RAFT_SURVIVOR_RETIRED;
    ck_assert_uint_eq (s_plan ().witness->node, 1);
    s_all[0].flags = RAFT_SURVIVOR_FAILED;
    ck_assert_uint_eq (s_plan ().witness->node, 9);
}
END_TEST

START_TEST (it_needs_a_source_that_can_write_and_a_free_number)
{
    ck_assert_int_eq (s_plan ().verdict, RAFT_REVIVAL_NO_SOURCE);
    s_add (1, 0, 0, 0);
    ck_assert_int_eq (s_plan ().verdict, RAFT_REVIVAL_NO_SOURCE);
    s_add (2, 2, 10, 10)->flags = RAFT_SURVIVOR_BUSY;
    ck_assert_int_eq (s_plan ().verdict, RAFT_REVIVAL_BUSY);
    s_all[1].flags = 0;
    ck_assert_uint_eq (raft_revival_plan (s_all, 2, 4).revival, 5);
    ck_assert (raft_revival_plan (s_all, 2, 4).drops_commits);
    ck_assert_int_eq (raft_revival_plan (s_all, 2, RAFT_REVIVALS_MAX).verdict,
                      RAFT_REVIVAL_USED_UP);
}
END_TEST

START_TEST (a_survivor_is_read_whole_or_not_at_all)
{
    dt_buffer_t bytes = {0}, again = {0};
    s_add (3, REVIVED (4), 10, 12)->last_wall_ms = 1234;
    raft_survivor_write (&s_all[0], &bytes);
    for (size_t cut = 0; cut < bytes.bytes; cut++) {
        ck_assert (!raft_survivor_read (&s_all[1], (msgpack_slice_t){bytes.data, cut}));
    }
    ck_assert (raft_survivor_read (&s_all[1], (msgpack_slice_t){bytes.data, bytes.bytes}));
    ck_assert (raft_config_equal (&s_all[0].config, &s_all[1].config));
    raft_survivor_write (&s_all[1], &again);
    ck_assert_uint_eq (again.bytes, bytes.bytes);
    ck_assert_mem_eq (again.data, bytes.data, bytes.bytes);
    dt_buffer_deinit (&bytes);
    dt_buffer_deinit (&again);
}
END_TEST

START_TEST (a_quorum_needs_a_candidate_that_all_its_voters_would_elect)
{
    s_add (1, REVIVED (2), 10, 10);
    s_add (2, REVIVED (2), 10, 10);
    raft_survivor_t *best = s_add (3, REVIVED (2), 10, 12);
    s_all[2].config.nodes[0].directory_id = 0; // Any disk of node 1 will do,
    s_all[2].config.nodes[2].directory_id++;   // and a candidate always has its own vote.
    ck_assert_int_eq (s_plan ().verdict, RAFT_REVIVAL_HAS_QUORUM);
    const uint32_t flags[] = {RAFT_SURVIVOR_RETIRED, RAFT_SURVIVOR_SUPERSEDED,
                              RAFT_SURVIVOR_FAILED};
    if (_i < 3) {
        best->flags = flags[_i];
    } else if (_i == 3) {
        s_all[0].term = s_all[0].last_term = 2;
    } else if (_i == 4) {
        s_all[0].last_term = s_all[1].last_term = best->last_term = 2;
    } else {
        best->config.voters = (raft_node_list_t){2, {1, 2}};
    }
    ck_assert_int_eq (s_plan ().verdict, RAFT_REVIVAL_POSSIBLE);
}
END_TEST

START_TEST (a_replica_in_repair_is_no_candidate_even_if_the_others_are_a_majority)
{
    for (raft_node_id_t id = 1; id <= 3; id++) {
        s_add (id, 2, 10, 10)->flags = RAFT_SURVIVOR_RETIRED;
    }
    s_add (4, 2, 10, 10)->flags = RAFT_SURVIVOR_REPAIRING;
    ck_assert_int_eq (s_plan ().verdict, RAFT_REVIVAL_POSSIBLE);
}
END_TEST

START_TEST (a_retired_replica_is_believed_if_it_is_listed_or_of_a_later_revival)
{
    s_add (1, 2, 10, 10);
    s_add (_i ? 9 : 2, _i ? REVIVED (1) : 2, 20, 20)->flags = RAFT_SURVIVOR_RETIRED;
    ck_assert_ptr_eq (s_plan ().witness, &s_all[1]);
    s_all[1].flags |= RAFT_SURVIVOR_ASTRAY;
    ck_assert_ptr_eq (s_plan ().witness, &s_all[0]);
}
END_TEST

START_TEST (a_replica_follows_only_a_source_that_has_its_commits)
{
    raft_survivor_t *source = s_add (1, 2, 10, 12);
    raft_survivor_t *other = s_add (2, 2, 12, 12);
    other->flags = RAFT_SURVIVOR_ASTRAY;
    ck_assert (s_plan ().invited.count == 1 && !s_plan ().drops_commits);
    source->last = 11;
    ck_assert (s_plan ().invited.count == 0 && s_plan ().drops_commits);
    other->directory_id++; // Its commits are those of another group.
    ck_assert (!s_plan ().drops_commits);
    other->directory_id--;
    source->last = 12;
    source->runs_count = other->commit_term = 0; // Two unknown terms are not equal.
    ck_assert_uint_eq (s_plan ().invited.count, 0);
}
END_TEST

START_TEST (an_empty_replica_is_invited_but_no_failed_one_and_none_of_an_earlier_revival)
{
    s_add (1, REVIVED (1), 20, 20);
    s_add (2, 0, 0, 0);
    s_add (3, REVIVED (1), 20, 20)->flags = RAFT_SURVIVOR_FAILED;
    s_add (4, 2, 5, 5);
    const raft_revival_plan_t plan = s_plan ();
    ck_assert (raft_node_list_equal (&plan.invited, &(raft_node_list_t){1, {2}}));
    ck_assert (!plan.drops_commits);
    s_all[3].commit = s_all[3].last = 500;
    ck_assert_uint_eq (s_plan ().witness->node, 1);
}
END_TEST

START_TEST (the_source_does_not_depend_on_the_order_of_the_answers)
{
    s_add (2, 2, 11, 12);
    s_add (6, 2, 11, 12);
    s_add (1, 2, 11, 11);
    ck_assert_uint_eq (s_plan ().witness->node, 2);
    s_count = 2;
    s_add (1, 3, 10, 11); // Its last entry is not the committed one.
    ck_assert_uint_eq (s_plan ().witness->node, 2);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("raft_revival");
    tcase_add_checked_fixture (tcase, s_setup, NULL);
    tcase_add_test (tcase, a_leader_or_a_quorum_forbids_it);
    tcase_add_test (tcase, the_latest_log_wins_whatever_its_role_and_the_order_are);
    tcase_add_test (tcase, a_committed_entry_beats_a_later_term);
    tcase_add_test (tcase, replicas_from_before_a_revival_are_neither_a_quorum_nor_a_source);
    tcase_add_test (tcase, a_leftover_of_another_group_is_not_chosen);
    tcase_add_test (tcase, it_needs_a_source_that_can_write_and_a_free_number);
    tcase_add_test (tcase, a_survivor_is_read_whole_or_not_at_all);
    tcase_add_loop_test (tcase, a_quorum_needs_a_candidate_that_all_its_voters_would_elect, 0, 6);
    tcase_add_test (tcase, a_replica_in_repair_is_no_candidate_even_if_the_others_are_a_majority);
    tcase_add_loop_test (tcase, a_retired_replica_is_believed_if_it_is_listed_or_of_a_later_revival,
                         0, 2);
    tcase_add_test (tcase, a_replica_follows_only_a_source_that_has_its_commits);
    tcase_add_test (tcase,
                    an_empty_replica_is_invited_but_no_failed_one_and_none_of_an_earlier_revival);
    tcase_add_test (tcase, the_source_does_not_depend_on_the_order_of_the_answers);
    Suite *suite = suite_create ("raft_revival");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
