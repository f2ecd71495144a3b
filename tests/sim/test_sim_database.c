// State machines on disk, on three whole nodes. DATABASE_SEEDS sets how many random runs there are.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "tests/run_suite.h"
#include "tests/sim/few_nodes.h"
#include "tests/sim/sim_database.h"
#include "tests/sim/sim_restore.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_revival.h"

enum { PAYLOAD_BYTES = 8000, ATTEMPTS_MAX = 2000, SEEDS = 3, PLANTED_SEEDS = 200 };

enum { OPENED_UNFINISHED = 42 }; // The exit code if files count that were never committed.

static few_nodes_t s_world;
static uint32_t s_group;
static uint32_t s_asked;   // The node that has answered last.
static uint32_t s_away;    // A node that is left down; or 0.
static uint64_t s_session; // Of the client.
static uint64_t s_count;   // Its commands that were answered.

static uint64_t s_random (uint64_t below)
{
    return dt_random_below (&sim_databases.random, below);
}

static sim_lan_node_t *s_node (uint32_t id)
{
    return &s_world.lan.nodes[id];
}

static raft_status_t s_status (uint32_t id)
{
    return few_nodes_status (&s_world, id, s_group);
}

static void s_restart (uint32_t id, void (*end) (sim_node_t **))
{
    sim_lan_end (s_node (id), end);
    if (vfs_sim_stopped (s_node (id)->disk)) {
        vfs_sim_crash (s_node (id)->disk);
    }
    vfs_sim_crash_at (s_node (id)->disk, 0);
    few_nodes_start (&s_world, id);
}

// Returns whether the node `except` is well.
static bool s_restart_the_fallen (uint32_t except)
{
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        sim_node_t *node = s_node (id)->node;
        if (node && id != except &&
            (vfs_sim_stopped (s_node (id)->disk) || sim_node_failure (node) != 0)) {
            if (few_nodes_logged (&s_world, "no valid token") ||
                (sim_databases.wrong && strstr (sim_databases.wrong, "half of a restore"))) {
                _exit (OPENED_UNFINISHED);
            }
            s_restart (id, s_random (4) ? sim_node_crash : sim_node_kill);
        }
    }
    return except == 0 || sim_node_failure (s_node (except)->node) == 0;
}

static uint32_t s_ask (uint32_t id, uint32_t operation, dt_buffer_t body)
{
    return few_nodes_ask (&s_world, (few_request_t){id, s_group, operation, body, true});
}

// Repeat a request at one node after the other, until it succeeds. This frees the body.
static void s_insist (uint32_t operation, dt_buffer_t body)
{
    for (int attempt = 0;; attempt++, s_asked = s_asked % FEW_NODES + 1) {
        ck_assert_msg (attempt < ATTEMPTS_MAX, "no progress: %u %s", s_world.code, s_world.text);
        s_restart_the_fallen (0);
        if (s_node (s_asked)->node) {
            dt_buffer_t copy = {0};
            dt_buffer_append (&copy, body.data, body.bytes);
            if (s_ask (s_asked, operation, copy) == 0) {
                break;
            }
        }
        few_nodes_pass (&s_world, 50);
    }
    dt_buffer_deinit (&body);
}

static dt_buffer_t s_body (uint64_t number, size_t bytes)
{
    static uint64_t payload[PAYLOAD_BYTES / 8];
    dt_buffer_t body = {0};
    payload[0] = number;
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, 0);
    msgpack_write_bin (&body, payload, bytes);
    return body;
}

static uint64_t s_replied (void)
{
    uint64_t count;
    memcpy (&count, s_world.body.data + s_world.body.bytes - 8, 8);
    return count;
}

static void s_repeat_last (void)
{
    s_world.session = s_session;
    s_world.seq = s_count;
    s_insist (PROTOCOL_COMMAND, s_body (s_count, PAYLOAD_BYTES));
    s_world.session = s_world.seq = 0;
    ck_assert_uint_eq (s_replied (), s_count);
}

static void s_write (uint64_t commands)
{
    while (commands-- > 0) {
        s_count++;
        s_repeat_last ();
    }
}

static void s_expect_count (uint32_t id)
{
    ck_assert_uint_eq (s_ask (id, PROTOCOL_QUERY, s_body (0, 0)), 0);
    ck_assert_uint_eq (s_replied (), s_count);
}

static void s_open_session (void)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_uint (&body, 86400000);
    s_insist (PROTOCOL_SESSION_OPEN, body);
    s_session = s_world.index;
}

static void s_begin (uint64_t seed, uint32_t group)
{
    few_nodes_init (&s_world, seed);
    sim_databases = (sim_databases_t){0};
    dt_random_init_stream (&sim_databases.random, seed, "database");
    s_world.database_group = s_group = group;
    for (uint32_t id = 1; id <= FEW_NODES; id++) { // The log has no command yet.
        s_world.nodes[id].may_reject_snapshots = true;
        s_restart (id, sim_node_kill);
    }
    few_nodes_lead (&s_world, 1);
    if (group == FEW_GUEST) {
        few_nodes_found (&s_world, group);
    }
    s_asked = 1;
    s_count = s_away = 0;
    s_open_session ();
}

static void s_end (void)
{
    ck_assert (!few_nodes_logged (&s_world, "differs from that of"));
    ck_assert (!few_nodes_logged (&s_world, "have diverged"));
    few_nodes_deinit (&s_world);
    ck_assert_pstr_eq (sim_databases.wrong, NULL);
}

static uint32_t s_take_snapshot (uint32_t id)
{
    return s_ask (id, PROTOCOL_SNAPSHOT_TAKE, (dt_buffer_t){0});
}

static void s_disturb (void)
{
    const uint32_t id = 1 + (uint32_t) s_random (FEW_NODES);
    const uint64_t kind = s_random (5);
    if (kind == 0 && s_away == 0) { // It will need a snapshot.
        few_nodes_crash (&s_world, s_away = id);
        s_write (220);
    } else if (kind <= 1) {
        s_restart (s_away ? s_away : id, sim_node_crash);
        s_away = 0;
    } else if (kind == 2) {
        for (uint32_t each = 1; each <= FEW_NODES; each++) {
            s_restart (each, s_random (2) ? sim_node_crash : sim_node_kill);
        }
        s_away = 0;
    } else {
        few_nodes_pass (&s_world, (int64_t) s_random (1500));
    }
}

static void s_run_at_random (uint64_t seed)
{
    s_begin (seed, 1);
    s_world.meanwhile = s_restart_the_fallen; // A command waits for its quorum.
    static const uint32_t cuts[SIM_DATABASE_EVENTS] = {5, 10, 80, 20, 10, 50, 0};
    static const uint32_t failures[SIM_DATABASE_EVENTS] = {3, 3, 0, 0, 3, 5, 0};
    memcpy (sim_databases.cut_percent, cuts, sizeof cuts);
    memcpy (sim_databases.fail_percent, failures, sizeof failures);
    for (int round = 0; round < 30; round++) {
        s_write (1 + s_random (20));
        s_disturb ();
        s_repeat_last ();
        s_asked = 1 + (uint32_t) s_random (FEW_NODES);
        s_insist (PROTOCOL_QUERY, s_body (0, 0));
        ck_assert_uint_eq (s_replied (), s_count);
    }
    memset (sim_databases.cut_percent, 0, sizeof cuts);
    memset (sim_databases.fail_percent, 0, sizeof failures);
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        s_restart (id, sim_node_crash);
    }
    few_nodes_pass (&s_world, 5000);
}

START_TEST (each_command_counts_once_through_power_cuts_and_failures)
{
    s_run_at_random ((uint64_t) _i);
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        s_expect_count (id);
    }
    ck_assert (few_nodes_logged (&s_world, "resumes from its own files"));
    s_end ();
}
END_TEST

START_TEST (the_random_runs_find_a_marker_that_comes_early)
{
    dt_planted_bug = DT_PLANTED_MACHINE_MARKED_EARLY;
    for (uint64_t seed = 2; seed < PLANTED_SEEDS; seed++) { // The first one is known to find it.
        s_run_at_random (seed);
        few_nodes_deinit (&s_world);
    }
}
END_TEST

// Several segments follow node 1's snapshot, and the first has a change of members.
static void s_write_beyond_a_snapshot (void)
{
    s_write (5);
    ck_assert_uint_eq (s_take_snapshot (1), 0);
    few_nodes_change (&s_world, 1, "1", "23");
    s_write (80);
    few_nodes_pass (&s_world, 1500);
    ck_assert_uint_gt (s_status (1).config_index, s_status (1).snapshot);
}

START_TEST (a_restart_reads_neither_the_snapshot_nor_the_applied_log)
{
    dt_planted_bug = _i ? DT_PLANTED_TOKEN_WITHOUT_CONFIG : DT_PLANTED_NONE;
    s_begin (1, 1);
    s_write_beyond_a_snapshot ();
    const uint64_t config_index = s_status (1).config_index;
    const uint64_t applies = sim_databases.seen[SIM_DATABASE_APPLY];
    const vfs_sim_counters_t *disk = vfs_sim_counters (s_node (1)->disk);
    const uint64_t bytes_read = disk->bytes_read;
    s_restart (1, sim_node_kill);
    few_nodes_pass (&s_world, 100);
    ck_assert_uint_lt (disk->bytes_read - bytes_read, SIM_DATABASE_SNAPSHOT_BYTES);
    ck_assert_int_eq (s_status (1).config_index == config_index, !_i);
    if (!_i) {
        s_repeat_last ();
        ck_assert_uint_eq (sim_databases.seen[SIM_DATABASE_APPLY], applies);
        ck_assert_uint_eq (sim_databases.seen[SIM_DATABASE_RESTORE], 0);
        s_write (40); // The log from before the restart counts towards the next snapshot.
        few_nodes_pass (&s_world, 500);
        ck_assert_uint_gt (s_status (1).snapshot, config_index);
    }
    s_end ();
}
END_TEST

START_TEST (damage_that_the_start_has_skipped_is_covered_by_a_new_snapshot)
{
    s_begin (1, 1);
    few_nodes_crash (&s_world, 3);
    s_write_beyond_a_snapshot ();
    few_nodes_kill (&s_world, 1);
    ck_assert_int_eq (
        vfs_sim_rot (s_node (1)->disk, "groups/1/log/00000000000000000003.log", 20000, 1), 0);
    few_nodes_start (&s_world, 1);
    few_nodes_start (&s_world, 3);
    few_nodes_pass (&s_world, 5000);
    ck_assert (few_nodes_logged (&s_world, "is damaged in a part"));
    s_expect_count (3);
    s_end ();
}
END_TEST

START_TEST (files_that_are_ahead_of_a_damaged_log_are_kept_aside)
{
    s_begin (1, 1);
    s_write (2);
    few_nodes_pass (&s_world, 1500);
    few_nodes_crash (&s_world, 2);
    ck_assert_int_eq (
        vfs_sim_rot (s_node (2)->disk, "groups/1/log/00000000000000000001.log", 12000, 1), 0);
    few_nodes_start (&s_world, 2);
    vfs_sim_crash_at (s_node (2)->disk, 1 + (uint64_t) _i);
    few_nodes_pass (&s_world, 500);
    s_restart (2, sim_node_crash);
    few_nodes_pass (&s_world, 3000);
    s_write (1);
    s_expect_count (2);
    ck_assert_int_eq (few_nodes_count_files (&s_world, 2, "groups/1/machine/.old/1"), 2);
    s_end ();
}
END_TEST

START_TEST (files_without_a_token_are_kept_and_deleted_ones_are_rebuilt)
{
    s_begin (1, 1);
    s_write_beyond_a_snapshot ();
    few_nodes_crash (&s_world, 1);
    ck_assert_int_eq (vfs_sim_rot (s_node (1)->disk, "groups/1/machine/0", 0, 1), 0);
    ck_assert_int_eq (vfs_sim_rot (s_node (1)->disk, "groups/1/machine/1", 0, 1), 0);
    few_nodes_start (&s_world, 1);
    few_nodes_pass (&s_world, 100);
    ck_assert (few_nodes_logged (&s_world, "no valid token"));
    few_nodes_crash (&s_world, 1);
    ck_assert_int_eq (vfs_sim_rot (s_node (1)->disk, "groups/1/machine/1", 1000, 1), 0);
    few_nodes_delete (&s_world, 1, "groups/1/machine");
    few_nodes_start (&s_world, 1);
    s_write (1);
    ck_assert_uint_eq (sim_databases.seen[SIM_DATABASE_RESTORE], 1);
    s_end ();
}
END_TEST

START_TEST (a_failed_snapshot_keeps_the_log_and_is_tried_again)
{
    s_begin (1, 1);
    sim_databases.fail_percent[SIM_DATABASE_SAVE] = 100;
    s_write (40);
    ck_assert_uint_ne (s_take_snapshot (1), 0);
    ck_assert (few_nodes_logged (&s_world, "cannot save a snapshot: the volume is full"));
    ck_assert_uint_eq (s_status (1).first, 1);
    ck_assert_uint_eq (sim_node_snapshot_alarms (s_node (1)->node), 1);
    sim_databases.fail_percent[SIM_DATABASE_SAVE] = 0;
    few_nodes_pass (&s_world, 100000);
    ck_assert_uint_gt (s_status (1).first, 1);
    ck_assert_uint_eq (sim_node_snapshot_alarms (s_node (1)->node), 0);
    s_end ();
}
END_TEST

START_TEST (commands_and_commits_go_on_while_a_snapshot_has_nothing)
{
    s_begin (1, 1);
    sim_databases.withholds = true;
    s_write (20);
    const uint64_t commits = sim_databases.seen[SIM_DATABASE_COMMIT];
    few_nodes_pass (&s_world, 1100);
    ck_assert_uint_gt (sim_databases.empty_calls, 0);
    ck_assert_uint_eq (sim_databases.seen[SIM_DATABASE_COMMIT], commits + FEW_NODES);
    ck_assert_uint_eq (s_status (1).snapshot, 0);
    sim_databases.withholds = false;
    few_nodes_pass (&s_world, 100);
    ck_assert_uint_gt (s_status (1).snapshot, 0);
    s_end ();
}
END_TEST

START_TEST (a_machine_that_has_stopped_commits_nothing_more)
{
    s_begin (1, 1);
    s_write (1);
    few_nodes_pass (&s_world, 100);
    sim_databases.fail_percent[SIM_DATABASE_APPLY] = 100;
    (void) s_ask (1, PROTOCOL_COMMAND, s_body (++s_count, 8));
    few_nodes_pass (&s_world, 3000);
    ck_assert (few_nodes_logged (&s_world, "has stopped: the volume is full"));
    sim_databases.fail_percent[SIM_DATABASE_APPLY] = 0;
    s_restart (1, sim_node_stop);
    s_insist (PROTOCOL_QUERY, s_body (0, 0));
    few_nodes_pass (&s_world, 1000);
    s_expect_count (1);
    s_end ();
}
END_TEST

START_TEST (a_new_replica_that_cannot_commit_fails_at_once)
{
    s_begin (1, 1);
    few_nodes_pass (&s_world, 1500);
    few_nodes_crash (&s_world, 2);
    few_nodes_delete (&s_world, 2, "groups/1/machine");
    sim_databases.fail_percent[SIM_DATABASE_COMMIT] = 100;
    few_nodes_start (&s_world, 2);
    few_nodes_pass (&s_world, 100);
    ck_assert_int_eq (sim_node_failure (s_node (2)->node), DT_ERR_IO);
    s_end ();
}
END_TEST

START_TEST (a_replica_that_returns_begins_without_its_old_files)
{
    s_begin (1, FEW_GUEST);
    s_write (3);
    few_nodes_pass (&s_world, 1500);
    few_nodes_change (&s_world, s_group, "12", "");
    few_request_t request = {3, s_group, PROTOCOL_GROUP_REMOVE, {0}, false};
    ck_assert_uint_eq (few_nodes_ask (&s_world, request), 0);
    s_write (3);
    request.operation = PROTOCOL_GROUP_ADD;
    request.body = few_nodes_members ("12", "", PROTOCOL_GROUP_RETURN, 0);
    ck_assert_uint_eq (few_nodes_ask (&s_world, request), 0);
    few_nodes_change (&s_world, s_group, "12", "3");
    few_nodes_change (&s_world, s_group, "123", "");
    s_expect_count (3);
    ck_assert (!few_nodes_logged (&s_world, "resumes from"));
    s_end ();
}
END_TEST

START_TEST (a_revived_group_goes_on_from_its_files)
{
    s_begin (1, FEW_GUEST);
    s_write (3);
    few_nodes_pass (&s_world, 1500);
    few_nodes_crash (&s_world, 2);
    few_nodes_crash (&s_world, 3);
    s_world.nodes[1].has_cluster_actor = true;
    s_restart (1, sim_node_crash);
    few_nodes_pass (&s_world, 5000);
    few_request_t request = {.node = 1, .operation = PROTOCOL_GROUP_REVIVE, .by_client = true};
    protocol_revive_write (&(protocol_revive_t){.group = s_group}, &request.body);
    ck_assert_msg (few_nodes_ask (&s_world, request) == 0, "%s", s_world.text);
    s_open_session ();
    const uint64_t index = s_world.index;
    few_nodes_pass (&s_world, 1500);
    s_restart (1, sim_node_crash);
    few_nodes_pass (&s_world, 2000);
    s_expect_count (1);
    ck_assert_uint_gt (s_world.index, index);
    ck_assert_uint_eq (sim_databases.seen[SIM_DATABASE_APPLY], s_count * FEW_NODES);
    s_end ();
}
END_TEST

// The power is cut at each step of the restore, which then starts again on an empty disk.
static void s_restore (vfs_sim_disk_t *from, uint32_t id)
{
    int rc = -1;
    for (uint64_t step = id; rc != 0; step += FEW_NODES) {
        ck_assert_uint_lt (step, 300);
        vfs_sim_disk_destroy (&s_node (id)->disk);
        s_node (id)->disk = vfs_sim_disk_new (step, NULL);
        vfs_sim_crash_at (s_node (id)->disk, step);
        rc = sim_restore_database (from, 1, s_node (id)->disk, &s_world.founders, id,
                                   &s_node (id)->env);
        vfs_sim_crash (s_node (id)->disk);
    }
    ck_assert_int_eq (few_nodes_count_files (&s_world, id, "scratch"), -1);
}

START_TEST (a_backup_is_restored_into_a_new_cluster)
{
    s_begin (1, 1);
    s_write (5);
    ck_assert_uint_eq (s_take_snapshot (1), 0);
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        few_nodes_crash (&s_world, id);
    }
    vfs_sim_disk_t *backup = vfs_sim_disk_clone (s_node (1)->disk, 1);
    s_world.cluster_id = SIM_RESTORE_CLUSTER_ID;
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        s_restore (backup, id);
        s_restart (id, sim_node_crash);
    }
    vfs_sim_disk_destroy (&backup);
    sim_databases.cut_percent[SIM_DATABASE_RESTORE] = 80;
    s_repeat_last ();
    s_write (5);
    s_end ();
}
END_TEST

int main (void)
{
    const char *seeds = getenv ("DATABASE_SEEDS");
    TCase *tcase = tcase_create ("sim_database");
    tcase_set_timeout (tcase, 120);
    tcase_add_loop_test (tcase, each_command_counts_once_through_power_cuts_and_failures, 0,
                         seeds ? (int) strtol (seeds, NULL, 10) : SEEDS);
    // A commit fails before a snapshot, and the digest must not be compared afterwards.
    tcase_add_loop_test (tcase, each_command_counts_once_through_power_cuts_and_failures, 29, 30);
    tcase_add_exit_test (tcase, the_random_runs_find_a_marker_that_comes_early, OPENED_UNFINISHED);
    tcase_add_loop_test (tcase, a_restart_reads_neither_the_snapshot_nor_the_applied_log, 0, 2);
    tcase_add_test (tcase, damage_that_the_start_has_skipped_is_covered_by_a_new_snapshot);
    tcase_add_loop_test (tcase, files_that_are_ahead_of_a_damaged_log_are_kept_aside, 0, 20);
    tcase_add_test (tcase, files_without_a_token_are_kept_and_deleted_ones_are_rebuilt);
    tcase_add_test (tcase, a_failed_snapshot_keeps_the_log_and_is_tried_again);
    tcase_add_test (tcase, commands_and_commits_go_on_while_a_snapshot_has_nothing);
    tcase_add_test (tcase, a_machine_that_has_stopped_commits_nothing_more);
    tcase_add_test (tcase, a_new_replica_that_cannot_commit_fails_at_once);
    tcase_add_test (tcase, a_replica_that_returns_begins_without_its_old_files);
    tcase_add_test (tcase, a_revived_group_goes_on_from_its_files);
    tcase_add_test (tcase, a_backup_is_restored_into_a_new_cluster);
    Suite *suite = suite_create ("sim_database");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
