// Plans that move a subtree, against a fake cluster. DT_TEST_LOG=1 prints the reconciler's log.

#include "tests/reconciler/plan_script.h"
#include "tests/run_suite.h"

static cluster_goal_t s_subtree (const char *path)
{
    cluster_goal_t goal = {.kind = CLUSTER_PLAN_SUBTREE,
                           .subtree = {1, 2, 0, (uint32_t) strlen (path), ""}};
    memcpy (goal.subtree.path, path, goal.subtree.path_bytes);
    return goal;
}

static uint64_t s_begin_move (const char *path)
{
    const uint32_t before = fake.moves_begun;
    uint64_t id = fake_start (s_subtree (path));
    FAKE_AWAIT (fake.moves_begun > before);
    return id;
}

SCRIPT (a_subtree_plan_mirrors_its_move_with_few_writes, 2)
{
    uint64_t id = s_begin_move ("a");
    const uint32_t edits = fake.edits;
    for (; fake.keys_arrived < 1000; fake.keys_arrived++) {
        fake_sleep (0.1);
    }
    FAKE_AWAIT (fake_plan (id)->steps_done == 95);
    ck_assert_uint_le (fake.edits - edits, 20);
    fake.keys_arrived = 10;
    FAKE_AWAIT (strstr (fake_plan (id)->message, "the copy has started again"));
    fake.departure.note = (msgpack_slice_t){(const uint8_t *) "no space", 8};
    FAKE_AWAIT (strstr (fake_plan (id)->message, "no space"));
    fake.departure.phase = PROTOCOL_SUBTREE_DONE;
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
    ck_assert_uint_eq (fake_plan (id)->steps_done, 100);
    ck_assert_str_eq (fake_plan (id)->message, "");
}

SCRIPT (a_subtree_plan_fails_with_the_reason_of_its_source, 2)
{
    uint64_t id = s_begin_move ("a");
    fake.departure.note = (msgpack_slice_t){(const uint8_t *) "no space", 8};
    fake.departure.phase = PROTOCOL_SUBTREE_FAILED;
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_FAILED);
    ck_assert_str_eq (fake_plan (id)->message, "no space");
    fake.move_refusal = "the path does not exist";
    id = fake_start (s_subtree ("b"));
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_FAILED);
    ASSERT_SAYS (fake_plan (id)->message, "the path does not exist");
}

SCRIPT (only_the_unused_new_target_of_a_failed_move_is_removed, 4)
{
    enum { UNUSED = 2, USED, NOT_NEW };
    fake.move_refusal = "the path does not exist";
    for (uint32_t group = UNUSED; group <= NOT_NEW; group++) {
        cluster_goal_t goal = s_subtree ("a");
        cluster_plan_t plan;
        goal.subtree.target = group;
        fake.groups[group].is_blank = group != USED;
        ck_assert_int_eq (fake_submit (goal, group == NOT_NEW ? 1 : ~group, false, &plan), 0);
        ck_assert_uint_eq (fake_finish (plan.id), CLUSTER_PLAN_FAILED);
    }
    fake.is_down[3] = true;
    fake_sleep (6);
    ck_assert_uint_eq (fake.groups[UNUSED].replicas.count, 3); // It is the client's turn.
    FAKE_AWAIT (fake.groups[UNUSED].replicas.count == 1);
    fake.is_down[3] = false;
    FAKE_AWAIT (fake.groups[UNUSED].replicas.count == 0);
    fake_sleep (10);
    fake.groups[USED].is_blank = true;
    fake_sleep (60);
    ck_assert_uint_eq (fake.groups[USED].replicas.count, 3);
    ck_assert_uint_eq (fake.groups[NOT_NEW].replicas.count, 3);
}

SCRIPT (a_subtree_plan_is_cancelled_until_the_switch, 2)
{
    uint64_t id = s_begin_move ("a");
    ck_assert_int_eq (fake_cancel (id, false), 0);
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_CANCELLED);
    ck_assert_uint_eq (fake.departure.phase, PROTOCOL_SUBTREE_CANCELLED);
    id = s_begin_move ("a");
    fake.departure.phase = PROTOCOL_SUBTREE_SWITCHED;
    ck_assert_int_eq (fake_cancel (id, false), 0);
    fake_sleep (10);
    ck_assert_uint_eq (fake_plan (id)->state, CLUSTER_PLAN_CANCELLING);
    fake.departure.phase = PROTOCOL_SUBTREE_DONE;
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
}

SCRIPT (a_subtree_plan_begins_one_move_however_often_the_reconciler_crashes, 2)
{
    for (uint32_t point = 1; point <= 40; point++) {
        uint64_t id = fake_start (s_subtree ("a"));
        fake.crash_at = fake.suspensions + point;
        FAKE_AWAIT (fake.moves_begun == point);
        fake.departure.phase = PROTOCOL_SUBTREE_DONE;
        ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
        ck_assert_uint_eq (fake.moves_begun, point);
        fake.crash_at = 0;
        fake_sleep (1);
    }
    ck_assert_uint_gt (fake.terms, 5);
}

SCRIPT (a_subtree_plan_keeps_its_turn_unless_it_is_stuck, 2)
{
    cluster_plan_t refused;
    uint64_t id = s_begin_move ("a");
    cluster_goal_t elsewhere = s_subtree ("a");
    elsewhere.subtree.target++;
    ck_assert_int_eq (fake_submit (elsewhere, 0, false, &refused), BAD_CHANGE);
    ASSERT_SAYS (fake.reason, "moves this subtree");
    uint64_t next_move = fake_start (s_subtree ("ab"));
    uint64_t admission = fake_start (s_admission (4));
    fake_sleep (100);
    ck_assert_uint_eq (fake_plan (admission)->state, CLUSTER_PLAN_QUEUED);
    fake.departure.note = (msgpack_slice_t){(const uint8_t *) "no leader", 9};
    ck_assert_uint_eq (fake_finish (admission), CLUSTER_PLAN_DONE);
    // The second move must not replace the outcome of the first before its plan has read it.
    fake.departure.phase = PROTOCOL_SUBTREE_DONE;
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
    FAKE_AWAIT (fake.moves_begun == 2);
    fake.departure.phase = PROTOCOL_SUBTREE_DONE;
    ck_assert_uint_eq (fake_finish (next_move), CLUSTER_PLAN_DONE);
}

// Move `a` from group 1 to group 2, and return a plan that then looks for `a.b` in group 1.
static uint64_t s_follow_parent (bool has_left)
{
    const uint64_t id = s_begin_move ("a");
    fake.departure.phase = PROTOCOL_SUBTREE_DONE;
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
    fake.groups[1].has_lost_path = has_left;
    return fake_start (s_subtree ("a.b"));
}

SCRIPT (a_subtree_plan_follows_a_move_that_its_client_has_just_missed, 2)
{
    const uint64_t id = s_follow_parent (true);
    ck_assert_uint_eq (fake_finish (id), CLUSTER_PLAN_DONE);
    ASSERT_SAYS (fake_plan (id)->message, "an earlier plan has left the subtree in that group");
    ck_assert_uint_eq (fake.moves_begun, 1);
}

// `a` has been removed and created again, so it is back in group 1.
SCRIPT (a_subtree_plan_does_not_follow_a_move_that_a_removal_has_undone, 2)
{
    const uint64_t id = s_follow_parent (false);
    FAKE_AWAIT (fake.moves_begun == 2 || cluster_plan_has_ended (fake_plan (id)));
    ck_assert_uint_eq (fake.moves_begun, 2);
}

int main (void)
{
    Suite *suite = suite_create ("reconciler_subtrees");
    TCase *tests = tcase_create ("subtrees");
    tcase_add_test (tests, a_subtree_plan_mirrors_its_move_with_few_writes);
    tcase_add_test (tests, a_subtree_plan_fails_with_the_reason_of_its_source);
    tcase_add_test (tests, only_the_unused_new_target_of_a_failed_move_is_removed);
    tcase_add_test (tests, a_subtree_plan_is_cancelled_until_the_switch);
    tcase_add_test (tests, a_subtree_plan_begins_one_move_however_often_the_reconciler_crashes);
    tcase_add_test (tests, a_subtree_plan_keeps_its_turn_unless_it_is_stuck);
    tcase_add_test (tests, a_subtree_plan_follows_a_move_that_its_client_has_just_missed);
    tcase_add_test (tests, a_subtree_plan_does_not_follow_a_move_that_a_removal_has_undone);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
