// History files on simulated disks: power cuts, failing writes, damage, and a snapshot from the leader.
//
// Node 1 leads and is never restarted. Its history is what the histories of the others are judged by.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "tests/sim/few_nodes.h"
#include "transport/protocol/protocol_operation.h"

enum { GROUP = 1, LIMIT = 1024 * 1024, PATH_BYTES = 128 };

#define SNAPSHOTS "groups/1/snapshots"

static few_nodes_t s_world;
static uint32_t s_id; // The follower that is tested. Nodes 2 and 3 place their actors differently.

static void s_restart (uint32_t id)
{
    vfs_sim_crash_at (s_world.lan.nodes[id].disk, 0);
    few_nodes_crash (&s_world, id);
    few_nodes_start (&s_world, id);
    few_nodes_pass (&s_world, 1000);
    ck_assert_int_eq (sim_node_failure (s_world.lan.nodes[id].node), 0);
}

static void s_setup_with (uint64_t seed)
{
    few_nodes_init (&s_world, seed);
    s_id = 2 + seed % 2;
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        s_world.nodes[id].history_bytes_max = LIMIT;
        s_restart (id);
    }
    few_nodes_lead (&s_world, GROUP);
}

static void s_put (int count, size_t bytes)
{
    static char value[60000];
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

static uint32_t s_take_snapshot (uint32_t id)
{
    return few_nodes_ask (&s_world, (few_request_t){id, GROUP, PROTOCOL_SNAPSHOT_TAKE, {0}, true});
}

static const dtkv_store_t *s_store (uint32_t id)
{
    return sim_node_store (s_world.lan.nodes[id].node, GROUP);
}

// Write a little and take a snapshot. Returns its index.
static uint64_t s_step (void)
{
    s_put (2, 10);
    ck_assert_uint_eq (s_take_snapshot (s_id), 0);
    return dtkv_store_applied_index (s_store (s_id));
}

// The follower has the leader's events from where its history begins. Returns that index.
static uint64_t s_judge (void)
{
    ck_assert_uint_eq (dtkv_store_applied_index (s_store (s_id)),
                       dtkv_store_applied_index (s_store (1)));
    const dtkv_history_t *truth = dtkv_store_history (s_store (1));
    const dtkv_history_t *history = dtkv_store_history (s_store (s_id));
    dtkv_history_check (history);
    const uint64_t oldest = dtkv_history_oldest (history);
    const uint64_t after = oldest > truth->floor ? oldest : truth->floor;
    uint64_t here = dtkv_history_find (history, after);
    uint64_t there = dtkv_history_find (truth, after);
    ck_assert_uint_eq (history->next - here, truth->next - there);
    for (; here < history->next; here++, there++) {
        const dtkv_event_t *a = dtkv_history_at (history, here);
        const dtkv_event_t *b = dtkv_history_at (truth, there);
        ck_assert (a->index == b->index && a->before_bytes == b->before_bytes &&
                   a->after_bytes == b->after_bytes &&
                   memcmp (dtkv_event_before (a), dtkv_event_before (b), a->before_bytes) == 0 &&
                   memcmp (dtkv_event_after (a), dtkv_event_after (b), a->after_bytes) == 0);
    }
    return oldest;
}

// Beside its history files, the follower keeps two snapshots.
static int s_count_history_files (void)
{
    return few_nodes_count_files (&s_world, s_id, SNAPSHOTS) - 2;
}

static void s_path (uint64_t index, const char *suffix, char path[PATH_BYTES])
{
    snprintf (path, PATH_BYTES, SNAPSHOTS "/%020llu-%020llu.%s", (unsigned long long) index,
              (unsigned long long) few_nodes_status (&s_world, 1, GROUP).hard_state.term, suffix);
}

START_TEST (a_power_cut_at_any_step_of_a_snapshot_loses_no_history)
{
    uint32_t code = FEW_DEAD;
    uint64_t nth = 1;
    for (; code != 0; nth++) {
        s_setup_with (2 * nth + (uint64_t) _i);
        s_step ();
        s_step ();
        s_put (2, 10);
        vfs_sim_crash_at (s_world.lan.nodes[s_id].disk, nth);
        code = s_take_snapshot (s_id);
        ck_assert (code == 0 || code == FEW_DEAD);
        s_restart (s_id);
        ck_assert_uint_eq (s_judge (), 0);
        s_step ();
        s_restart (s_id);
        ck_assert_uint_eq (s_judge (), 0);
        few_nodes_deinit (&s_world);
    }
    ck_assert_uint_gt (nth, 10);
}
END_TEST

START_TEST (a_history_file_that_cannot_be_written_does_not_fail_its_snapshot)
{
    s_setup_with ((uint64_t) _i);
    s_step ();
    s_put (2, 10);
    // The snapshot's own file is created first.
    vfs_sim_fail_at (s_world.lan.nodes[s_id].disk, VFS_SIM_CREATE, 2, DT_ERR_NO_SPACE);
    ck_assert_uint_eq (s_take_snapshot (s_id), 0);
    ck_assert (few_nodes_logged (&s_world, "the history is not saved with snapshot"));
    const uint64_t index = dtkv_store_applied_index (s_store (s_id));
    if (_i == 1) {
        s_step (); // This saves the whole history again.
    }
    s_restart (s_id);
    ck_assert_uint_eq (s_judge (), _i == 1 ? 0 : index);
    few_nodes_deinit (&s_world);
}
END_TEST

// The reserve is released for the snapshot's file, or for the history file that has been begun.
START_TEST (a_disk_that_is_almost_full_gives_up_the_history_files)
{
    s_setup_with ((uint64_t) _i);
    s_world.nodes[s_id].reserve_bytes = LIMIT;
    s_restart (s_id);
    s_step ();
    s_step ();
    s_put (2, 10);
    vfs_sim_fail_at (s_world.lan.nodes[s_id].disk, VFS_SIM_CREATE, 1 + (uint64_t) _i,
                     DT_ERR_NO_SPACE);
    ck_assert_uint_eq (s_take_snapshot (s_id), 0);
    ck_assert (few_nodes_logged (&s_world, "the disk is almost full. If the node restarts"));
    ck_assert_int_le (s_count_history_files (), 0);
    few_nodes_pass (&s_world, 20000); // The reserve is back.
    s_step ();
    s_restart (s_id);
    ck_assert_uint_eq (s_judge (), 0);
    few_nodes_deinit (&s_world);
}
END_TEST

// Each of three files is deleted, or damaged in its header, its content or a sector.
START_TEST (the_history_begins_after_a_file_that_is_damaged_or_missing)
{
    s_setup_with ((uint64_t) _i);
    uint64_t indexes[3];
    for (int i = 0; i < 3; i++) {
        indexes[i] = s_step ();
    }
    s_put (2, 10);
    char path[PATH_BYTES];
    s_path (indexes[_i % 3], "history", path);
    vfs_sim_disk_t *disk = s_world.lan.nodes[s_id].disk;
    if (_i / 3 == 0) {
        few_nodes_delete (&s_world, s_id, path);
    } else if (_i / 3 == 1) {
        ck_assert_int_eq (vfs_sim_spoil (disk, path, 4096), 0);
    } else {
        ck_assert_int_eq (vfs_sim_rot (disk, path, _i / 3 == 2 ? 40 : 4096 + 60, 1), 0);
    }
    s_restart (s_id);
    ck_assert_uint_eq (s_judge (), indexes[_i % 3]);
    ck_assert_int_eq (s_count_history_files (), 2 - _i % 3);
    s_step ();
    s_restart (s_id);
    ck_assert_uint_eq (s_judge (), indexes[_i % 3]);
    few_nodes_deinit (&s_world);
}
END_TEST

START_TEST (a_start_from_the_previous_snapshot_has_the_history_too)
{
    s_setup_with (1);
    s_step ();
    s_step ();
    char path[PATH_BYTES];
    s_path (s_step (), "snapshot", path);
    ck_assert_int_eq (vfs_sim_rot (s_world.lan.nodes[s_id].disk, path, 4096 + 60, 1), 0);
    s_restart (s_id);
    ck_assert (few_nodes_logged (&s_world, "trying the previous snapshot"));
    ck_assert_uint_eq (s_judge (), 0);
    few_nodes_deinit (&s_world);
}
END_TEST

START_TEST (the_history_begins_at_a_snapshot_from_the_leader)
{
    s_setup_with ((uint64_t) _i);
    const uint64_t own = s_step ();
    few_nodes_crash (&s_world, s_id);
    s_put (200, 50000); // This is more than the leader's log keeps.
    few_nodes_start (&s_world, s_id);
    few_nodes_pass (&s_world, 5000);
    s_put (2, 10);
    const uint64_t installed = s_judge ();
    ck_assert_uint_gt (installed, own + 100);
    ck_assert (!dtkv_store_history_is_full (s_store (s_id)));
    s_step ();
    s_restart (s_id);
    ck_assert_uint_eq (s_judge (), installed);
    few_nodes_deinit (&s_world);
}
END_TEST

START_TEST (history_files_are_bounded_in_size_and_number)
{
    s_setup_with (1);
    for (int i = 0; i < 140; i++) {
        s_step ();
        ck_assert_int_le (s_count_history_files (), 128);
    }
    s_restart (s_id);
    ck_assert_uint_eq (s_judge (), 0);
    s_put (200, 50000); // The nodes take snapshots by themselves meanwhile.
    ck_assert_int_le (s_count_history_files (), LIMIT / 50000 + 1);
    s_restart (s_id);
    ck_assert_uint_le (s_judge (), dtkv_store_history (s_store (1))->floor + 2);
    few_nodes_deinit (&s_world);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_history");
    TCase *tcase = tcase_create ("history");
    tcase_add_loop_test (tcase, a_power_cut_at_any_step_of_a_snapshot_loses_no_history, 0, 2);
    tcase_add_loop_test (tcase, a_history_file_that_cannot_be_written_does_not_fail_its_snapshot, 0,
                         2);
    tcase_add_loop_test (tcase, the_history_begins_after_a_file_that_is_damaged_or_missing, 0, 12);
    tcase_add_loop_test (tcase, a_disk_that_is_almost_full_gives_up_the_history_files, 0, 2);
    tcase_add_test (tcase, a_start_from_the_previous_snapshot_has_the_history_too);
    tcase_add_loop_test (tcase, the_history_begins_at_a_snapshot_from_the_leader, 0, 2);
    tcase_add_test (tcase, history_files_are_bounded_in_size_and_number);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
