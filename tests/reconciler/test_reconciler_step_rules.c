// What a step does next, for each kind of configuration that it can meet.

#include <check.h>
#include <string.h>

#include "dtkv/cluster/reconciler/reconciler_step_rules.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"

enum {
    INDEX = 100,
    CHECKED = RECONCILER_MARK_CHECKED,
    JOINED = CHECKED | RECONCILER_MARK_JOINED,
    OBSERVER = RECONCILER_MARK_OBSERVER,
    KEEPS = RECONCILER_MARK_KEEPS_TARGET,
    UNDO = RECONCILER_MARK_UNDO,
    UNDOING = UNDO | RECONCILER_MARK_UNSWAPPED,
};

static reconciler_config_t s_config;
static reconciler_decision_t s_decision;

// Each digit is a node.
static cluster_ids_t s_ids (const char *digits)
{
    cluster_ids_t ids = {0};
    for (; *digits; digits++) {
        cluster_ids_add (&ids, (uint32_t) (*digits - '0'));
    }
    return ids;
}

// A group in which the first voter leads and all other members have caught up.
static void s_group (const char *voters, const char *observers)
{
    s_config = (reconciler_config_t){
        .index = INDEX, .voters = s_ids (voters), .observers = s_ids (observers)};
    s_config.leader = s_config.voters.ids[0];
    for (uint32_t id = 1; id <= 9; id++) {
        if (id == s_config.leader) {
            s_config.members[s_config.members_count++].id = id;
        } else if (cluster_ids_has (&s_config.voters, id) ||
                   cluster_ids_has (&s_config.observers, id)) {
            s_config.members[s_config.members_count++] = (reconciler_member_t){
                .id = id, .is_active = true, .match = INDEX, .applied = INDEX};
        }
    }
}

static reconciler_member_t *s_member (uint32_t id)
{
    return reconciler_config_member (&s_config, id);
}

static reconciler_action_t s_decide (uint32_t kind, uint32_t from, uint32_t to, uint32_t marks)
{
    s_decision = reconciler_step_decide (&(cluster_step_t){kind, 7, from, to, marks}, &s_config);
    return s_decision.action;
}

// The step that moves the replica from node 3 to node 4.
static reconciler_action_t s_move (uint32_t marks)
{
    return s_decide (CLUSTER_STEP_MOVE, 3, 4, marks);
}

static bool s_gives (const char *voters, const char *observers)
{
    const reconciler_lists_t lists = {s_ids (voters), s_ids (observers)};
    return memcmp (&lists, &s_decision.lists, sizeof lists) == 0;
}

START_TEST (a_move_adds_an_observer_and_then_swaps_in_one_change)
{
    s_group ("123", "9");
    ck_assert (s_move (0) == RECONCILER_ACTION_MARK && s_decision.marks == CHECKED);
    ck_assert (s_move (CHECKED) == RECONCILER_ACTION_JOIN && s_gives ("123", "49"));
    s_group ("123", "49");
    ck_assert (s_move (CHECKED) == RECONCILER_ACTION_MARK);
    ck_assert (s_move (CHECKED | s_decision.marks) == RECONCILER_ACTION_CHANGE);
    ck_assert (s_gives ("124", "9"));
    s_group ("124", "9");
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_DONE && s_decision.leftover == 3);
}
END_TEST

START_TEST (the_source_stays_until_the_target_has_caught_up)
{
    s_group ("123", "4");
    s_member (4)->applied = INDEX - 1;
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_CATCH_UP);
    s_group ("123", "4");
    s_member (2)->match = INDEX + 5001;
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_CATCH_UP);
    s_group ("123", "4");
    s_member (4)->is_repairing = true;
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_CATCH_UP);
    s_group ("123", "4");
    s_member (4)->is_damaged = true;
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_WAIT);
    s_group ("123", "4");
    s_member (4)->is_active = false;
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_WAIT);
}
END_TEST

START_TEST (a_target_with_a_full_disk_is_given_up)
{
    s_group ("123", "4");
    s_member (4)->is_disk_full = true;
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_BACK_OFF);
    s_member (4)->receives_snapshot = true;
    ck_assert (s_decide (CLUSTER_STEP_ADD, 0, 4, JOINED) == RECONCILER_ACTION_BACK_OFF);
    ck_assert_ptr_nonnull (strstr (s_decision.why, "the disk of node 4 is too full"));
    ck_assert (s_move (JOINED | UNDOING) == RECONCILER_ACTION_CHANGE && s_gives ("123", ""));
}
END_TEST

START_TEST (a_target_that_lacks_memory_stays_an_observer)
{
    s_group ("123", "4");
    s_member (4)->lacks_memory = true;
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_HOLD);
    ck_assert (s_decide (CLUSTER_STEP_ADD, 0, 4, JOINED) == RECONCILER_ACTION_HOLD);
    ck_assert (s_move (JOINED | UNDOING) == RECONCILER_ACTION_CHANGE && s_gives ("123", ""));
}
END_TEST

START_TEST (a_dead_source_is_replaced)
{
    s_group ("123", "4");
    *s_member (3) = (reconciler_member_t){.id = 3};
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_CHANGE && s_gives ("124", ""));
}
END_TEST

START_TEST (an_observer_is_replaced_by_an_observer)
{
    s_group ("12", "3");
    ck_assert (s_move (0) == RECONCILER_ACTION_MARK && s_decision.marks == (CHECKED | OBSERVER));
    s_group ("12", "34");
    ck_assert (s_move (JOINED | OBSERVER) == RECONCILER_ACTION_CHANGE && s_gives ("12", "4"));
    s_group ("12", "4");
    ck_assert (s_move (JOINED | OBSERVER) == RECONCILER_ACTION_DONE);
}
END_TEST

START_TEST (an_only_voter_keeps_its_replica_until_it_has_handed_over)
{
    s_group ("3", "");
    ck_assert (s_move (CHECKED) == RECONCILER_ACTION_JOIN);
    s_group ("3", "4");
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_CHANGE && s_gives ("4", ""));
    s_group ("4", "");
    s_config.leader = 3;
    s_member (4)->applied = INDEX;
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_WAIT);
}
END_TEST

START_TEST (nothing_follows_from_a_configuration_that_may_not_last)
{
    s_group ("124", "");
    s_config.index++;
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_WAIT);
    s_group ("123", "4");
    s_config.is_joint = true;
    ck_assert (s_move (JOINED | UNDO) == RECONCILER_ACTION_WAIT);
    ck_assert_ptr_nonnull (strstr (s_decision.why, "dtctl config commit"));
    s_config.commits_itself = true;
    ck_assert (s_move (JOINED | UNDO) == RECONCILER_ACTION_WAIT);
}
END_TEST

START_TEST (a_source_is_remembered_when_the_target_is_removed_after_the_swap)
{
    s_group ("12", "");
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_MARK);
    ck_assert_uint_eq (s_decision.marks, RECONCILER_MARK_STRANDED);
    ck_assert (s_move (JOINED | RECONCILER_MARK_STRANDED) == RECONCILER_ACTION_GIVE_UP);
    // Here the operator has removed the source instead, and may want to keep its replica.
    s_group ("12", "4");
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_GIVE_UP);
    s_group ("12", "");
    ck_assert (s_move (JOINED | UNDOING) == RECONCILER_ACTION_UNDONE && s_decision.leftover == 4);
}
END_TEST

START_TEST (undoing_removes_only_the_steps_own_observer)
{
    s_group ("123", "49");
    ck_assert (s_move (JOINED | UNDOING) == RECONCILER_ACTION_CHANGE && s_gives ("123", "9"));
    ck_assert (s_move (0) == RECONCILER_ACTION_MARK && s_decision.marks == (JOINED | KEEPS));
    ck_assert (s_move (JOINED | KEEPS | UNDOING) == RECONCILER_ACTION_UNDONE &&
               !s_decision.leftover);
    s_group ("123", "9");
    ck_assert (s_move (CHECKED | UNDO) == RECONCILER_ACTION_UNDONE && s_decision.leftover == 4);
    ck_assert (s_move (UNDO) == RECONCILER_ACTION_UNDONE && !s_decision.leftover);
    s_group ("124", "");
    ck_assert (s_move (JOINED | UNDO) == RECONCILER_ACTION_DONE && s_decision.leftover == 3);
}
END_TEST

START_TEST (a_successor_that_is_down_and_is_to_leave_is_dropped)
{
    s_group ("123", "5");
    s_member (5)->succeeds = 5;
    ck_assert (s_decide (CLUSTER_STEP_MOVE, 5, 4, 0) == RECONCILER_ACTION_GIVE_UP);
    s_member (5)->is_active = false;
    ck_assert (s_decide (CLUSTER_STEP_MOVE, 5, 4, 0) == RECONCILER_ACTION_CHANGE);
    ck_assert (s_gives ("123", ""));
}
END_TEST

START_TEST (an_operators_change_is_never_undone)
{
    s_group ("1234", ""); // The target was promoted.
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_GIVE_UP);
    ck_assert (s_move (JOINED | UNDOING) == RECONCILER_ACTION_UNDONE && !s_decision.leftover);
    s_group ("123", "4"); // It is to replace another node.
    s_member (4)->succeeds = 2;
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_GIVE_UP);
    ck_assert (s_move (JOINED | UNDOING) == RECONCILER_ACTION_UNDONE && !s_decision.leftover);
    s_group ("123", "45"); // Another node is to replace the source.
    s_member (5)->succeeds = 3;
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_GIVE_UP);
    s_group ("12", "4"); // The source was removed.
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_GIVE_UP);
    s_group ("12", "34"); // The source was demoted.
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_GIVE_UP);
    s_group ("123", ""); // The target was removed.
    ck_assert (s_move (JOINED) == RECONCILER_ACTION_FAIL);
    s_group ("124", ""); // The same move was made first, so the old replica is not the step's.
    ck_assert (s_move (0) == RECONCILER_ACTION_GIVE_UP);
    ck_assert (s_move (CHECKED | UNDO) == RECONCILER_ACTION_UNDONE && !s_decision.leftover);
}
END_TEST

START_TEST (a_voter_is_added_once_it_has_caught_up)
{
    s_group ("12", "4");
    ck_assert (s_decide (CLUSTER_STEP_ADD, 0, 4, JOINED) == RECONCILER_ACTION_CHANGE);
    ck_assert (s_gives ("124", ""));
    s_group ("124", "");
    ck_assert (s_decide (CLUSTER_STEP_ADD, 0, 4, JOINED) == RECONCILER_ACTION_DONE);
    ck_assert_uint_eq (s_decision.leftover, 0);
}
END_TEST

START_TEST (a_voter_that_is_needed_is_not_removed)
{
    s_group ("12345", "");
    ck_assert (s_decide (CLUSTER_STEP_REMOVE, 3, 0, JOINED) == RECONCILER_ACTION_CHANGE);
    ck_assert (s_gives ("1245", ""));
    s_member (5)->is_active = false;
    ck_assert (s_decide (CLUSTER_STEP_REMOVE, 3, 0, JOINED) == RECONCILER_ACTION_WAIT);
    ck_assert (s_decide (CLUSTER_STEP_REMOVE, 5, 0, JOINED) == RECONCILER_ACTION_CHANGE);
    s_group ("3", "");
    ck_assert (s_decide (CLUSTER_STEP_REMOVE, 3, 0, JOINED) == RECONCILER_ACTION_GIVE_UP);
}
END_TEST

START_TEST (only_a_voter_that_has_caught_up_is_made_the_leader)
{
    s_group ("123", "4");
    ck_assert (s_decide (CLUSTER_STEP_LEAD, 1, 2, 0) == RECONCILER_ACTION_TRANSFER);
    ck_assert (s_decide (CLUSTER_STEP_LEAD, 2, 1, 0) == RECONCILER_ACTION_DONE);
    ck_assert (s_decide (CLUSTER_STEP_LEAD, 1, 4, 0) == RECONCILER_ACTION_GIVE_UP);
    s_member (2)->is_active = false;
    ck_assert (s_decide (CLUSTER_STEP_LEAD, 1, 2, 0) == RECONCILER_ACTION_WAIT);
}
END_TEST

START_TEST (a_step_of_a_later_version_fails_its_plan)
{
    s_group ("123", "");
    ck_assert (s_decide (99, 3, 4, 0) == RECONCILER_ACTION_FAIL);
    ck_assert (s_decide (99, 3, 4, UNDO) == RECONCILER_ACTION_UNDONE);
}
END_TEST

START_TEST (a_new_replica_gets_the_groups_machine_and_is_not_in_its_lists)
{
    dt_buffer_t reply = {0};
    const group_settings_t given = group_settings_one (GROUP_SETTING_MACHINE, 'q');
    const group_settings_t settings = group_settings_in_force (&given, &(group_settings_t){0});
    msgpack_write_map (&reply, 4);
    msgpack_write_text (&reply, "term");
    msgpack_write_uint (&reply, 9);
    msgpack_write_text (&reply, "voters");
    protocol_ids_write (&reply, (const uint32_t[]){1, 4}, 2);
    msgpack_write_text (&reply, "members");
    msgpack_write_array (&reply, 2);
    for (uint32_t id = 1; id <= 4; id += 3) {
        msgpack_write_map (&reply, 1);
        msgpack_write_text (&reply, "id");
        msgpack_write_uint (&reply, id);
    }
    msgpack_write_text (&reply, "settings");
    protocol_settings_write_list (&reply, &settings);
    ck_assert_int_eq (reconciler_config_read (&s_config, reply.data, reply.bytes - 1),
                      DT_ERR_MALFORMED);
    ck_assert_int_eq (reconciler_config_read (&s_config, reply.data, reply.bytes), 0);

    // Node 1 was started alone, so only the catalog has its addresses.
    cluster_node_t node = {.id = 1, .peer = "P", .service = "S"};
    dt_buffer_t body = {0};
    reconciler_config_write_replica (&s_config, 4,
                                     &(cluster_catalog_t){.nodes = &node, .nodes_count = 1}, &body);
    const char expected[] = "\x96\x91\x01\x90\x91\x93\x01\xa1P\xa1S\x02\x91\x92\xa7machineq\x09";
    ck_assert_uint_eq (body.bytes, sizeof expected - 1);
    ck_assert_mem_eq (body.data, expected, body.bytes);
    dt_buffer_deinit (&body);
    dt_buffer_deinit (&reply);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("reconciler_step_rules");
    TCase *tests = tcase_create ("rules");
    tcase_add_test (tests, a_move_adds_an_observer_and_then_swaps_in_one_change);
    tcase_add_test (tests, the_source_stays_until_the_target_has_caught_up);
    tcase_add_test (tests, a_target_with_a_full_disk_is_given_up);
    tcase_add_test (tests, a_target_that_lacks_memory_stays_an_observer);
    tcase_add_test (tests, a_dead_source_is_replaced);
    tcase_add_test (tests, an_observer_is_replaced_by_an_observer);
    tcase_add_test (tests, an_only_voter_keeps_its_replica_until_it_has_handed_over);
    tcase_add_test (tests, nothing_follows_from_a_configuration_that_may_not_last);
    tcase_add_test (tests, a_source_is_remembered_when_the_target_is_removed_after_the_swap);
    tcase_add_test (tests, undoing_removes_only_the_steps_own_observer);
    tcase_add_test (tests, a_successor_that_is_down_and_is_to_leave_is_dropped);
    tcase_add_test (tests, an_operators_change_is_never_undone);
    tcase_add_test (tests, a_voter_is_added_once_it_has_caught_up);
    tcase_add_test (tests, a_voter_that_is_needed_is_not_removed);
    tcase_add_test (tests, only_a_voter_that_has_caught_up_is_made_the_leader);
    tcase_add_test (tests, a_step_of_a_later_version_fails_its_plan);
    tcase_add_test (tests, a_new_replica_gets_the_groups_machine_and_is_not_in_its_lists);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
