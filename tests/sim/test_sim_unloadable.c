// Snapshots that the state machine cannot load, on whole nodes.
//
// Planted bugs make them. With SNAPSHOT_UNLOADABLE the check finds them. With SNAPSHOT_CHECK_IGNORED they
// stay on the disk, as if an older release had written them.

#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "tests/run_suite.h"
#include "tests/sim/few_nodes.h"
#include "transport/protocol/protocol_catalog.h"
#include "transport/protocol/protocol_operation.h"

enum { GROUP = 1, REJECTED = -DT_ERR_CORRUPT, LARGE_BYTES = 50000 };

#define SNAPSHOTS "groups/1/snapshots"
#define LOG       "groups/1/log"

static few_nodes_t s_world;
static uint32_t s_id; // The follower that is tested. Nodes 2 and 3 place their actors differently.

static void s_restart (uint32_t id)
{
    vfs_sim_crash_at (s_world.lan.nodes[id].disk, 0);
    few_nodes_crash (&s_world, id);
    few_nodes_start (&s_world, id);
    few_nodes_pass (&s_world, 1000);
}

static void s_setup (uint64_t seed)
{
    dt_planted_bug = DT_PLANTED_NONE;
    few_nodes_init (&s_world, seed);
    s_id = 2 + seed % 2;
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        s_world.nodes[id].may_reject_snapshots = true;
        s_restart (id);
    }
    few_nodes_lead (&s_world, GROUP);
}

static void s_put (int count, size_t bytes)
{
    static char value[LARGE_BYTES + 1];
    static unsigned puts;
    for (int i = 0; i < count; i++, puts++) {
        memset (value, 'a' + (int) (puts % 26), bytes);
        value[bytes] = 0;
        const char *path = puts % 3 == 0 ? "a" : "b";
        ck_assert_uint_le (few_nodes_call (&s_world, 1, GROUP, PROTOCOL_PUT, path, value),
                           DTKV_SUCCESS_OVERWRITE);
    }
    few_nodes_pass (&s_world, 100);
}

// Write a little, and have a node take a snapshot while a bug is planted. Returns the reply's code.
static uint32_t s_snapshot (uint32_t id, unsigned bug)
{
    s_put (2, 10);
    dt_planted_bug = bug;
    const uint32_t code =
        few_nodes_ask (&s_world, (few_request_t){id, GROUP, PROTOCOL_SNAPSHOT_TAKE, {0}, true});
    dt_planted_bug = DT_PLANTED_NONE;
    return code;
}

static unsigned s_alarms (uint32_t id)
{
    return sim_node_snapshot_alarms (s_world.lan.nodes[id].node);
}

static raft_status_t s_status (uint32_t id)
{
    return few_nodes_status (&s_world, id, GROUP);
}

static int s_files (const char *directory)
{
    return few_nodes_count_files (&s_world, s_id, directory);
}

static bool s_has_the_leaders_state (void)
{
    const sim_node_t *node = s_world.lan.nodes[s_id].node;
    return sim_node_failure (node) == 0 &&
           dtkv_store_digest (sim_node_store (s_world.lan.nodes[s_id].node, GROUP)) ==
               dtkv_store_digest (sim_node_store (s_world.lan.nodes[1].node, GROUP));
}

static unsigned s_count_logged (const char *text)
{
    unsigned count = 0;
    const size_t bytes = strlen (text);
    for (size_t at = 0; at + bytes <= s_world.log.bytes; at++) {
        count += s_world.log.data[at] == (uint8_t) *text &&
                 memcmp (s_world.log.data + at, text, bytes) == 0;
    }
    return count;
}

// The second run has the bug that the failed check is ignored, and must show the harm.
START_TEST (a_node_deletes_nothing_for_a_snapshot_that_it_cannot_load)
{
    const bool is_real = _i == 0;
    s_setup (0);
    ck_assert_uint_eq (s_snapshot (s_id, DT_PLANTED_NONE), 0);
    ck_assert_uint_eq (s_snapshot (s_id, DT_PLANTED_NONE), 0);
    const raft_status_t before = s_status (s_id);
    dt_planted_bug = is_real ? DT_PLANTED_SNAPSHOT_UNLOADABLE : DT_PLANTED_SNAPSHOT_CHECK_IGNORED;
    s_put (40, LARGE_BYTES); // The nodes take snapshots by themselves, and go on serving.
    ck_assert_int_eq (s_status (s_id).first == before.first, is_real);
    ck_assert_int_eq (s_status (s_id).snapshot == before.snapshot, is_real);
    ck_assert_uint_eq (s_alarms (s_id), is_real);
    ck_assert_int_eq (s_files (SNAPSHOTS), 2);
    s_restart (s_id);
    ck_assert_int_eq (s_has_the_leaders_state (), is_real);
    few_nodes_deinit (&s_world);
}
END_TEST

START_TEST (the_alarm_lasts_until_a_snapshot_is_accepted)
{
    s_setup ((uint64_t) _i);
    ck_assert_uint_eq (s_snapshot (s_id, DT_PLANTED_SNAPSHOT_UNLOADABLE), REJECTED);
    ck_assert_uint_eq (s_snapshot (s_id, DT_PLANTED_SNAPSHOT_UNLOADABLE), REJECTED);
    ck_assert (few_nodes_logged (&s_world, "is rejected: its checksums are correct"));
    ck_assert_int_eq (s_files (SNAPSHOTS), 0);
    ck_assert_uint_eq (s_alarms (s_id), 1);
    ck_assert_uint_eq (s_alarms (1), 0);
    ck_assert_uint_eq (s_snapshot (s_id, DT_PLANTED_NONE), 0);
    ck_assert_uint_eq (s_alarms (s_id), 0);
    few_nodes_deinit (&s_world);
}
END_TEST

// The pauses are at least 30, 60 and 120 seconds, and at most one and a half times that.
START_TEST (a_node_tries_again_by_itself_and_ever_more_rarely)
{
    s_setup (1);
    few_nodes_crash (&s_world, 2);
    dt_planted_bug = DT_PLANTED_SNAPSHOT_UNLOADABLE;
    s_put (3, LARGE_BYTES);
    few_nodes_pass (&s_world, 200000);
    ck_assert_uint_eq (s_count_logged ("is rejected"), 6); // Three on each running node.
    dt_planted_bug = DT_PLANTED_NONE;
    few_nodes_pass (&s_world, 120000);
    ck_assert_uint_eq (s_alarms (1) + s_alarms (3), 0);
    few_nodes_deinit (&s_world);
}
END_TEST

START_TEST (a_power_cut_at_any_step_leaves_no_unchecked_snapshot)
{
    uint32_t code = FEW_DEAD;
    uint64_t nth = 1;
    s_setup (0);
    ck_assert_uint_eq (s_snapshot (s_id, DT_PLANTED_NONE), 0);
    for (; code == FEW_DEAD; nth++) {
        s_put (2, 10);
        few_nodes_pass (&s_world, 2000); // The node has saved its commit index.
        vfs_sim_crash_at (s_world.lan.nodes[s_id].disk, nth);
        dt_planted_bug = DT_PLANTED_SNAPSHOT_UNLOADABLE;
        code = few_nodes_ask (&s_world,
                              (few_request_t){s_id, GROUP, PROTOCOL_SNAPSHOT_TAKE, {0}, true});
        dt_planted_bug = DT_PLANTED_NONE;
        s_restart (s_id);
        ck_assert_int_eq (s_files (SNAPSHOTS), 1);
        ck_assert (s_has_the_leaders_state ());
    }
    ck_assert_uint_eq (code, REJECTED);
    ck_assert_uint_gt (nth, 4);
    few_nodes_deinit (&s_world);
}
END_TEST

START_TEST (a_follower_keeps_its_log_when_the_leaders_snapshot_is_unloadable)
{
    s_setup ((uint64_t) _i);
    ck_assert_uint_eq (s_snapshot (s_id, DT_PLANTED_NONE), 0);
    const raft_status_t before = s_status (s_id);
    few_nodes_crash (&s_world, s_id);
    s_put (200, LARGE_BYTES); // This is more than the leader's log keeps.
    ck_assert_uint_eq (s_snapshot (1, DT_PLANTED_SNAPSHOT_CHECK_IGNORED), 0);
    dt_planted_bug = DT_PLANTED_SNAPSHOT_UNLOADABLE; // The leader cannot write a good one yet.
    few_nodes_start (&s_world, s_id);
    few_nodes_pass (&s_world, 20000);
    dt_planted_bug = DT_PLANTED_NONE;
    ck_assert_uint_eq (s_count_logged ("can no longer be used"), 1);
    ck_assert_uint_eq (s_count_logged ("is rejected"), 2); // The leader has tried once.
    ck_assert_uint_eq (s_alarms (1), 1);
    ck_assert_uint_eq (s_count_logged ("from node 1 is rejected"), 1);
    ck_assert_uint_eq (s_alarms (s_id), 1);
    ck_assert_uint_eq (s_status (s_id).first, before.first);
    ck_assert_uint_eq (s_status (s_id).last, before.last);
    ck_assert_int_eq (s_files (SNAPSHOTS), 1);
    ck_assert_uint_eq (s_snapshot (1, DT_PLANTED_NONE), 0);
    few_nodes_pass (&s_world, 5000);
    ck_assert (s_has_the_leaders_state ());
    ck_assert_uint_eq (s_alarms (s_id), 0);
    few_nodes_deinit (&s_world);
}
END_TEST

START_TEST (a_leader_replaces_its_snapshot_when_a_follower_rejects_it)
{
    s_setup (0);
    few_nodes_crash (&s_world, s_id);
    s_put (200, LARGE_BYTES);
    ck_assert_uint_eq (s_snapshot (1, DT_PLANTED_SNAPSHOT_CHECK_IGNORED), 0);
    few_nodes_start (&s_world, s_id);
    few_nodes_pass (&s_world, 8000);
    ck_assert_uint_eq (s_count_logged ("from node 1 is rejected"), 1);
    ck_assert (s_has_the_leaders_state ());
    ck_assert_uint_eq (s_alarms (1) + s_alarms (s_id), 0);
    few_nodes_deinit (&s_world);
}
END_TEST

START_TEST (the_catalogs_group_raises_the_alarm_too)
{
    const uint32_t hidden = protocol_catalog_group (1);
    static char value[LARGE_BYTES + 1];
    memset (value, 'a', LARGE_BYTES);
    s_setup (0);
    few_nodes_found (&s_world, hidden);
    dt_planted_bug = DT_PLANTED_SNAPSHOT_UNLOADABLE;
    for (int i = 0; i < 200 && s_alarms (1) == 0; i++) {
        ck_assert_uint_le (few_nodes_call (&s_world, 1, hidden, PROTOCOL_PUT, "a", value),
                           DTKV_SUCCESS_OVERWRITE);
    }
    ck_assert_uint_eq (s_alarms (1), 1);
    ck_assert_uint_eq (few_nodes_status (&s_world, 1, hidden).snapshot, 0);
    ck_assert (few_nodes_logged (&s_world, "is rejected"));
    few_nodes_deinit (&s_world);
}
END_TEST

static const struct {
    unsigned good, bad; // Snapshots, in this order.
    unsigned bug;       // At the start.
} s_starts[] = {{1, 1, DT_PLANTED_NONE},
                {0, 1, DT_PLANTED_NONE},
                {0, 2, DT_PLANTED_NONE},
                {1, 1, DT_PLANTED_SNAPSHOT_NO_FALLBACK}};

START_TEST (a_node_starts_without_a_rejected_snapshot_if_its_log_allows)
{
    const bool is_real = s_starts[_i].bug == DT_PLANTED_NONE;
    s_setup ((uint64_t) _i);
    for (unsigned i = 0; i < s_starts[_i].good + s_starts[_i].bad; i++) {
        const bool is_good = i < s_starts[_i].good;
        ck_assert_uint_eq (
            s_snapshot (s_id, is_good ? DT_PLANTED_NONE : DT_PLANTED_SNAPSHOT_CHECK_IGNORED), 0);
    }
    s_put (2, 10);
    few_nodes_pass (&s_world, 2000);
    few_nodes_isolate (&s_world, s_id, true); // The state must come from its own disk.
    dt_planted_bug = s_starts[_i].bug;
    s_restart (s_id);
    ck_assert_int_eq (s_has_the_leaders_state (), is_real);
    if (is_real) {
        ck_assert (few_nodes_logged (&s_world, s_starts[_i].good ? "starts from snapshot"
                                                                 : "starts from the log alone"));
        ck_assert_uint_eq (s_count_logged ("The group starts from"), 1);
        ck_assert_uint_eq (s_alarms (s_id), 1);
        few_nodes_isolate (&s_world, s_id, false);
        few_nodes_pass (&s_world, 2000);
        ck_assert_uint_eq (s_snapshot (s_id, DT_PLANTED_NONE), 0);
        ck_assert_uint_eq (s_alarms (s_id), 0);
        ck_assert_int_eq (s_files (SNAPSHOTS),
                          1 + s_starts[_i].good); // The rejected ones are gone.
    }
    ck_assert (!few_nodes_logged (&s_world, "different state machine"));
    few_nodes_deinit (&s_world);
}
END_TEST

// Repairing from the others would be wrong: they may all have the same snapshot.
START_TEST (a_node_whose_log_does_not_allow_it_refuses_and_deletes_nothing)
{
    s_setup (0);
    ck_assert_uint_eq (s_snapshot (s_id, DT_PLANTED_NONE), 0);
    dt_planted_bug = DT_PLANTED_SNAPSHOT_CHECK_IGNORED;
    s_put (40, LARGE_BYTES);
    few_nodes_pass (&s_world, 2000);
    dt_planted_bug = DT_PLANTED_NONE;
    few_nodes_kill (&s_world, s_id);
    if (_i == 1) {
        few_nodes_delete (&s_world, s_id, LOG);
    }
    const int segments = s_files (LOG);
    s_restart (s_id);
    ck_assert_int_eq (sim_node_failure (s_world.lan.nodes[s_id].node), DT_ERR_CORRUPT);
    ck_assert (few_nodes_logged (&s_world, "No older snapshot and log can take its place"));
    ck_assert (!few_nodes_logged (&s_world, "REPAIR"));
    ck_assert (!few_nodes_logged (&s_world, "starts from"));
    ck_assert (!few_nodes_logged (&s_world, "different state machine"));
    ck_assert_int_eq (s_files (SNAPSHOTS), 2);
    ck_assert_int_eq (s_files (LOG), segments);
    few_nodes_deinit (&s_world);
}
END_TEST

START_TEST (after_two_rejected_snapshots_the_start_replaces_the_newer_one)
{
    s_setup (0);
    ck_assert_uint_eq (s_snapshot (s_id, DT_PLANTED_SNAPSHOT_CHECK_IGNORED), 0);
    ck_assert_uint_eq (s_snapshot (s_id, DT_PLANTED_SNAPSHOT_CHECK_IGNORED), 0);
    char expected[160];
    snprintf (
        expected, sizeof expected,
        "snapshot %" PRIu64
        " is rejected: its checksums are correct, but its state cannot be loaded. The group starts",
        s_status (s_id).snapshot);
    few_nodes_pass (&s_world, 2000);
    s_restart (s_id);
    ck_assert (few_nodes_logged (&s_world, expected));
    ck_assert (s_has_the_leaders_state ());
    few_nodes_deinit (&s_world);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_unloadable");
    TCase *tcase = tcase_create ("unloadable");
    tcase_add_loop_test (tcase, a_node_deletes_nothing_for_a_snapshot_that_it_cannot_load, 0, 2);
    tcase_add_loop_test (tcase, the_alarm_lasts_until_a_snapshot_is_accepted, 0, 2);
    tcase_add_test (tcase, a_node_tries_again_by_itself_and_ever_more_rarely);
    tcase_add_test (tcase, a_power_cut_at_any_step_leaves_no_unchecked_snapshot);
    tcase_add_loop_test (tcase, a_follower_keeps_its_log_when_the_leaders_snapshot_is_unloadable, 0,
                         2);
    tcase_add_test (tcase, a_leader_replaces_its_snapshot_when_a_follower_rejects_it);
    tcase_add_test (tcase, the_catalogs_group_raises_the_alarm_too);
    tcase_add_loop_test (tcase, a_node_starts_without_a_rejected_snapshot_if_its_log_allows, 0, 4);
    tcase_add_loop_test (tcase, a_node_whose_log_does_not_allow_it_refuses_and_deletes_nothing, 0,
                         2);
    tcase_add_test (tcase, after_two_rejected_snapshots_the_start_replaces_the_newer_one);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
