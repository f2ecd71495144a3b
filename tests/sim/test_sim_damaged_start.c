// A node that starts with damaged snapshots has every write that it had, or serves nothing.

#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "tests/run_suite.h"
#include "tests/sim/few_nodes.h"
#include "transport/protocol/protocol_operation.h"

#define SNAPSHOTS "groups/1/snapshots"
#define LOG       "groups/1/log"

enum { PATH_BYTES = 128, LARGE_BYTES = 50000 };

static few_nodes_t s_world;
static char s_snapshots[2][PATH_BYTES]; // The older one first.

static void s_teardown (void)
{
    few_nodes_deinit (&s_world);
}

static sim_node_t *s_node (void)
{
    return s_world.lan.nodes[1].node;
}

// A sole voter is also configured as one, because that counts while no snapshot can be read.
static void s_begin (bool is_alone)
{
    few_nodes_init (&s_world, 3);
    if (is_alone) {
        few_nodes_change (&s_world, 1, "1", "");
        few_nodes_crash (&s_world, 2);
        few_nodes_crash (&s_world, 3);
        s_world.founders = (raft_config_t){0};
        sim_lan_list (&s_world.founders, &s_world.founders.voters, 1);
    }
}

static void s_put (const char *value)
{
    ck_assert_uint_le (few_nodes_call (&s_world, 1, 1, PROTOCOL_PUT, "key", value),
                       DTKV_SUCCESS_OVERWRITE);
}

static void s_drop_start_of_log (void)
{
    static char large[LARGE_BYTES + 1];
    memset (large, 'v', LARGE_BYTES);
    for (int i = 0; i < 40; i++) {
        s_put (large);
    }
    few_nodes_pass (&s_world, 1000);
    ck_assert_uint_gt (few_nodes_status (&s_world, 1, 1).first, 1);
}

static void s_take_snapshots_and_crash (void)
{
    for (int i = 0; i < 2; i++) {
        s_put (i ? "newest" : "newer");
        ck_assert_uint_eq (
            few_nodes_ask (&s_world, (few_request_t){1, 1, PROTOCOL_SNAPSHOT_TAKE, {0}, true}), 0);
        const raft_status_t status = few_nodes_status (&s_world, 1, 1);
        snprintf (s_snapshots[i], PATH_BYTES, SNAPSHOTS "/%020" PRIu64 "-%020" PRIu64 ".snapshot",
                  status.snapshot, status.hard_state.term);
    }
    few_nodes_pass (&s_world, 100);
    few_nodes_crash (&s_world, 1);
}

// The name says that the snapshot had entries beyond the end of the log.
static void s_postdate_newest (void)
{
    const char *later = SNAPSHOTS "/00000000000000001000-00000000000000000009.snapshot";
    vfs_sim_t *mount = vfs_sim_mount (s_world.lan.nodes[1].disk, "", NULL, NULL);
    vfs_t *vfs = vfs_sim_vfs (mount);
    ck_assert_int_eq (vfs->ops->rename (vfs, s_snapshots[1], later), 0);
    vfs_sim_unmount (&mount);
    snprintf (s_snapshots[1], PATH_BYTES, "%s", later);
}

static void s_damage_and_start (int count)
{
    for (int i = 2 - count; i < 2; i++) {
        ck_assert_int_eq (vfs_sim_rot (s_world.lan.nodes[1].disk, s_snapshots[i], 100, 1), 0);
    }
    few_nodes_start (&s_world, 1);
    few_nodes_pass (&s_world, 5000);
}

static void s_check_whole (void)
{
    ck_assert_int_eq (sim_node_failure (s_node ()), 0);
    ck_assert_uint_eq (few_nodes_call (&s_world, 1, 1, PROTOCOL_GET, "key", NULL), 0);
    ck_assert (few_nodes_replied (&s_world, "newest"));
}

static void s_check_refusal (int damaged)
{
    const int segments = few_nodes_count_files (&s_world, 1, LOG);
    s_damage_and_start (damaged);
    ck_assert_int_ne (sim_node_failure (s_node ()), 0);
    ck_assert (few_nodes_logged (&s_world,
                                 damaged == 2 ? "snapshots cannot be used" : "log ends before it"));
    ck_assert_int_eq (few_nodes_count_files (&s_world, 1, SNAPSHOTS), 2);
    ck_assert_int_eq (few_nodes_count_files (&s_world, 1, LOG), segments);
}

START_TEST (a_sole_voter_with_its_whole_log_does_without_snapshots)
{
    s_begin (true);
    s_take_snapshots_and_crash ();
    s_damage_and_start (1 + _i);
    s_check_whole ();
}
END_TEST

START_TEST (a_sole_voter_whose_log_begins_too_late_refuses_and_deletes_nothing)
{
    s_begin (true);
    s_drop_start_of_log ();
    s_take_snapshots_and_crash ();
    s_check_refusal (2);
}
END_TEST

START_TEST (a_voter_among_others_gets_back_what_it_has_lost)
{
    s_begin (false);
    s_drop_start_of_log ();
    s_take_snapshots_and_crash ();
    s_postdate_newest ();
    s_damage_and_start (1 + _i);
    s_check_whole ();
}
END_TEST

START_TEST (a_sole_voter_whose_log_ends_before_a_damaged_snapshot_refuses)
{
    s_begin (true);
    s_take_snapshots_and_crash ();
    s_postdate_newest ();
    if (_i == 0) { // The older snapshot knows the voters better than the settings do.
        sim_lan_list (&s_world.founders, &s_world.founders.voters, 2);
    }
    s_check_refusal (1 + _i);
}
END_TEST

START_TEST (a_sole_voter_without_snapshots_does_not_start_in_the_middle_of_its_log)
{
    s_begin (true);
    s_drop_start_of_log ();
    s_take_snapshots_and_crash ();
    few_nodes_delete (&s_world, 1, SNAPSHOTS);
    s_damage_and_start (0);
    ck_assert_int_ne (sim_node_failure (s_node ()), 0);
}
END_TEST

START_TEST (a_bad_sector_counts_as_damage)
{
    s_begin (true);
    s_take_snapshots_and_crash ();
    ck_assert_int_eq (vfs_sim_spoil (s_world.lan.nodes[1].disk, s_snapshots[1], 0), 0);
    s_damage_and_start (0);
    s_check_whole ();
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_damaged_start");
    TCase *tcase = tcase_create ("guards");
    tcase_add_checked_fixture (tcase, NULL, s_teardown);
    tcase_add_loop_test (tcase, a_sole_voter_with_its_whole_log_does_without_snapshots, 0, 2);
    tcase_add_test (tcase, a_sole_voter_whose_log_begins_too_late_refuses_and_deletes_nothing);
    tcase_add_loop_test (tcase, a_voter_among_others_gets_back_what_it_has_lost, 0, 2);
    tcase_add_loop_test (tcase, a_sole_voter_whose_log_ends_before_a_damaged_snapshot_refuses, 0,
                         2);
    tcase_add_test (tcase, a_sole_voter_without_snapshots_does_not_start_in_the_middle_of_its_log);
    tcase_add_test (tcase, a_bad_sector_counts_as_damage);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
