#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "dtkv/service/cluster/admin_change.h"
#include "tests/run_suite.h"

// Voters 1, 2, 3 and observer 4.
static dt_group_t s_now (void)
{
    dt_group_t now = {.index = 70, .members_count = 4};
    now.voters = (dt_node_ids_t){3, {1, 2, 3}};
    now.observers = (dt_node_ids_t){1, {4}};
    for (uint32_t i = 0; i < 4; i++) {
        now.members[i].id = i + 1;
        strcpy (now.members[i].peer, "tcp://h:1");
        strcpy (now.members[i].service, "tcp://h:2");
    }
    return now;
}

static dt_group_plan_t s_target;
static const char *s_why;

static int s_change (const dt_group_t *now, admin_change_kind_t kind, uint32_t id, const char *peer)
{
    admin_change_t change = {.kind = kind, .id = id, .peer = peer, .service = peer};
    return admin_change_target (now, &change, &s_target, &s_why);
}

START_TEST (new_node_becomes_observer_with_its_endpoints)
{
    dt_group_t now = s_now ();
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_ADD_OBSERVER, 9, "tcp://n:1"), 0);
    ck_assert (admin_change_has (&s_target.observers, 9));
    ck_assert_uint_eq (s_target.voters.count, 3);
    ck_assert_uint_eq (s_target.members_count, 5);
    ck_assert_str_eq (s_target.members[4].peer, "tcp://n:1");
    ck_assert_uint_eq (s_target.index, 70); // else it could undo what others change meanwhile
}
END_TEST

START_TEST (new_node_without_endpoints_is_refused)
{
    dt_group_t now = s_now ();
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_ADD_OBSERVER, 9, NULL), DT_ERR_BAD_CHANGE);
    ck_assert_ptr_nonnull (strstr (s_why, "--peer"));
}
END_TEST

START_TEST (observer_is_promoted_and_voter_demoted)
{
    dt_group_t now = s_now ();
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_PROMOTE, 4, NULL), 0);
    ck_assert_uint_eq (s_target.voters.count, 4);
    ck_assert_uint_eq (s_target.observers.count, 0);
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_ADD_OBSERVER, 3, NULL), 0);
    ck_assert_uint_eq (s_target.voters.count, 2);
    ck_assert (admin_change_has (&s_target.observers, 3));
}
END_TEST

START_TEST (voter_that_has_moved_keeps_its_vote)
{
    dt_group_t now = s_now ();
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_ADD_VOTER, 2, "tcp://new:1"), 0);
    ck_assert_uint_eq (s_target.voters.count, 3);
    ck_assert_uint_eq (s_target.observers.count, 1);
    ck_assert_str_eq (s_target.members[1].peer, "tcp://new:1");
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_ADD_VOTER, 2, NULL), 1);
}
END_TEST

START_TEST (stranger_cannot_be_promoted)
{
    dt_group_t now = s_now ();
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_PROMOTE, 9, NULL), DT_ERR_BAD_CHANGE);
}
END_TEST

START_TEST (what_is_done_already_needs_nothing)
{
    dt_group_t now = s_now ();
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_PROMOTE, 1, NULL), 1);
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_ADD_OBSERVER, 4, NULL), 1);
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_REMOVE, 9, NULL), 1);
}
END_TEST

START_TEST (only_voter_stays)
{
    dt_group_t now = s_now ();
    now.voters.count = 1;
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_REMOVE, 1, NULL), DT_ERR_BAD_CHANGE);
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_ADD_OBSERVER, 1, NULL), DT_ERR_BAD_CHANGE);
}
END_TEST

START_TEST (joint_configuration_takes_no_change)
{
    dt_group_t now = s_now ();
    now.joint = true;
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_REMOVE, 1, NULL), DT_ERR_BAD_CHANGE);
}
END_TEST

static int s_replace (const dt_group_t *now, uint32_t old, uint32_t id, const char *peer)
{
    admin_change_t change = {
        .kind = ADMIN_CHANGE_REPLACE, .id = id, .replaced = old, .peer = peer, .service = peer};
    return admin_change_target (now, &change, &s_target, &s_why);
}

START_TEST (replaced_voter_leaves_as_the_other_comes)
{
    dt_group_t now = s_now ();
    ck_assert_int_eq (s_replace (&now, 2, 4, NULL), 0);
    ck_assert (!admin_change_has (&s_target.voters, 2));
    ck_assert (admin_change_has (&s_target.voters, 4));
    ck_assert_uint_eq (s_target.voters.count, 3);
    ck_assert_uint_eq (s_target.observers.count, 0);
}
END_TEST

START_TEST (replaced_observer_gives_an_observer)
{
    dt_group_t now = s_now ();
    ck_assert_int_eq (s_replace (&now, 4, 9, "tcp://n:1"), 0);
    ck_assert (admin_change_has (&s_target.observers, 9));
    ck_assert_uint_eq (s_target.observers.count, 1);
    ck_assert_uint_eq (s_target.voters.count, 3);
}
END_TEST

START_TEST (replacing_twice_needs_nothing_and_a_stranger_is_refused)
{
    dt_group_t now = s_now ();
    ck_assert_int_eq (s_replace (&now, 8, 3, NULL), 1);
    ck_assert_int_eq (s_replace (&now, 8, 9, "tcp://n:1"), DT_ERR_BAD_CHANGE);
}
END_TEST

START_TEST (tolerance_is_less_than_half)
{
    const uint32_t expected[] = {0, 0, 0, 1, 1, 2, 2, 3};
    for (uint32_t count = 0; count < 8; count++) {
        dt_node_ids_t voters = {.count = count};
        ck_assert_uint_eq (admin_change_tolerates (&voters), expected[count]);
    }
}
END_TEST

START_TEST (configuration_nobody_has_applied_may_vanish)
{
    dt_group_t now = s_now ();
    ck_assert (!admin_change_may_vanish (&now)); // not the leader's answer: nobody knows
    now.leader = 1;
    for (uint32_t i = 1; i < 4; i++) {
        now.members[i].followed = true;
        now.members[i].applied = now.index - 1;
    }
    ck_assert (admin_change_may_vanish (&now));
    now.members[2].applied = now.index;
    ck_assert (!admin_change_may_vanish (&now));
    now.members[2].applied = 0;
    now.voters.count = 1; // the leader decides alone
    ck_assert (!admin_change_may_vanish (&now));
}
END_TEST

START_TEST (quorum_is_spared_or_lacks_voters)
{
    dt_node_ids_t voters = {.count = 5, .ids = {1, 2, 3, 4, 5}};
    dt_node_ids_t well = {.count = 4, .ids = {5, 2, 4, 7}}; // 7 is an observer
    ck_assert_int_eq (admin_change_spare (&voters, &well), 0);
    ck_assert_int_eq (admin_change_spare (&voters, &voters), 2);
    well.count = 2;
    ck_assert_int_eq (admin_change_spare (&voters, &well), -1);
}
END_TEST

START_TEST (new_voter_comes_in_one_change_and_stays_a_successor_until_that_is_ended)
{
    dt_group_t now = s_now ();
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_ADD_VOTER, 9, "tcp://n:1"), 0);
    ck_assert (admin_change_has (&s_target.voters, 9));
    ck_assert (!admin_change_has (&s_target.observers, 9));
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_ADD_VOTER, 9, NULL), DT_ERR_BAD_CHANGE);
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_ADD_VOTER, 1, NULL), 1);
    now.members[3].succeeds = 2;
    ck_assert_uint_eq (admin_change_succeeds (&now, 4), 2);
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_ADD_OBSERVER, 4, NULL), DT_ERR_BAD_CHANGE);
    ck_assert_int_eq (s_change (&now, ADMIN_CHANGE_ADD_VOTER, 4, NULL), 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("admin_change");
    TCase *tcase = tcase_create ("changes");
    tcase_add_test (tcase, new_node_becomes_observer_with_its_endpoints);
    tcase_add_test (tcase, new_node_without_endpoints_is_refused);
    tcase_add_test (tcase, observer_is_promoted_and_voter_demoted);
    tcase_add_test (tcase, voter_that_has_moved_keeps_its_vote);
    tcase_add_test (tcase, stranger_cannot_be_promoted);
    tcase_add_test (tcase, what_is_done_already_needs_nothing);
    tcase_add_test (tcase, only_voter_stays);
    tcase_add_test (tcase, joint_configuration_takes_no_change);
    tcase_add_test (tcase, replaced_voter_leaves_as_the_other_comes);
    tcase_add_test (tcase, replaced_observer_gives_an_observer);
    tcase_add_test (tcase, replacing_twice_needs_nothing_and_a_stranger_is_refused);
    tcase_add_test (tcase, tolerance_is_less_than_half);
    tcase_add_test (tcase, configuration_nobody_has_applied_may_vanish);
    tcase_add_test (tcase, quorum_is_spared_or_lacks_voters);
    tcase_add_test (tcase, new_voter_comes_in_one_change_and_stays_a_successor_until_that_is_ended);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
