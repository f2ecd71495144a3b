// Backups of a pretended cluster whose groups, mount points and subtrees change meanwhile.

#include <stdio.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "dtkv/service/backup/backup_dir.h"
#include "dtkv/service/backup/backup_moves.h"
#include "dtkv/service/backup/backup_reader.h"
#include "tests/backup/backup_fixture.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_subtree.h"

// NOLINTBEGIN
int __wrap_fsync (int fd);

// The tests cut no power, so they need not wait for the disk.
int __wrap_fsync (int fd)
{
    (void) fd;
    return 0;
}
// NOLINTEND

// --- groups and mount points ---------------------------------------------------------------------

START_TEST (a_quiet_cluster_is_read_once)
{
    fake_cluster_put (&cluster, 1, "a", 900000); // The mount point comes in the second chunk.
    fake_cluster_put (&cluster, 1, "b", 900000);
    fake_cluster_mount (&cluster, 1, "m", 3);
    fake_cluster_mount (&cluster, 3, "n", 2);
    ck_assert_int_eq (fixture_save (), 0);
    fixture_assert_current ();
    ck_assert_int_eq (cluster.takes[1] + cluster.takes[2] + cluster.takes[3], 3);
    ck_assert (backup_group_has_mount (&saved.groups[0], &(dtkv_mount_t){(uint8_t *) "m", 1, 3}));
    ck_assert_str_eq (logged, "");
}

START_TEST (a_group_that_only_a_mount_point_names_is_saved)
{
    cluster.is_unlisted[3] = true;
    fake_cluster_mount (&cluster, 2, "m", 3);
    ck_assert_int_eq (fixture_save (), 0);
    fixture_assert_current ();
}

static void s_mount (fake_cluster_t *self)
{
    fake_cluster_mount (self, 1, "m", 3);
    fake_cluster_put (self, 3, "moved", 1);
}

static void s_unmount (fake_cluster_t *self)
{
    fake_cluster_mount (self, 3, "m", 0);
    fake_cluster_unmount (self, 1, "m");
}

START_TEST (a_mount_during_the_backup_is_in_both_groups)
{
    cluster.trigger = (uint32_t) _i;
    cluster.meanwhile = s_mount;
    ck_assert_int_eq (fixture_save (), 0);
    fixture_assert_current ();
}

START_TEST (an_unmount_during_the_backup_is_in_both_groups)
{
    fake_cluster_mount (&cluster, 1, "m", 3);
    cluster.trigger = (uint32_t) _i;
    cluster.meanwhile = s_unmount;
    ck_assert_int_eq (fixture_save (), 0);
    fixture_assert_current ();
}

START_TEST (a_half_done_unmount_fails_the_backup)
{
    fake_cluster_mount (&cluster, 1, "m", 3);
    fake_cluster_mount (&cluster, 3, "m", 0);
    ck_assert_int_eq (fixture_save (), DT_ERR_CHANGE_BUSY);
    assert_logged ("the mount point m leads to group 3, which does not hold that subtree");
    ck_assert_int_ne (access ("b", F_OK), 0);
}

static void s_add_rules (void)
{
    fake_cluster_mkdir (&cluster, 1, "@access");
}

START_TEST (among_teams_a_half_done_unmount_is_named_but_stops_no_backup)
{
    s_add_rules ();
    fake_cluster_mount (&cluster, 1, "m", 3);
    fake_cluster_mount (&cluster, 3, "m", 0);
    ck_assert_int_eq (fixture_save (), 0);
    assert_logged ("the mount point m leads to group 3, which does not hold that subtree");
    ck_assert_int_eq (fixture_verify ("b", NULL), 0);
}

static bool s_has_listed_all (void *context)
{
    (void) context;
    return true;
}

START_TEST (a_mount_point_of_a_group_that_cannot_exist_is_named_but_stops_no_backup)
{
    s_add_rules ();
    cluster.source.has_listed_all = s_has_listed_all;
    fake_cluster_mount (&cluster, 1, "m", 6);
    ck_assert_int_eq (fixture_save (), 0);
    assert_logged ("the mount point m leads to group 6, which is not in the backup");
    ck_assert_int_eq (fixture_verify ("b", NULL), 0);
}

static void s_keep_mounting (fake_cluster_t *self)
{
    static unsigned count;
    char path[16];
    snprintf (path, sizeof path, "m%u", count++);
    fake_cluster_mount (self, 1, path, 3);
    self->takes[1] = 0;
}

START_TEST (mounts_without_end_stop_no_backup)
{
    s_add_rules ();
    cluster.trigger = 1;
    cluster.meanwhile = s_keep_mounting;
    ck_assert_int_eq (fixture_save (), 0);
    ck_assert_int_eq (fixture_verify ("b", NULL), 0);
}

START_TEST (a_mount_point_of_a_lost_group_fails_the_backup)
{
    fake_cluster_mount (&cluster, 1, "m", 6);
    ck_assert_int_eq (fixture_save (), DT_ERR_CHANGE_BUSY);
    assert_logged ("the mount point m leads to group 6, which is not in the backup");
}

static void s_swap_groups (fake_cluster_t *self)
{
    dtkv_store_destroy (&self->stores[3]);
    fake_cluster_reset (self, 4);
}

START_TEST (groups_may_come_and_go_during_the_backup)
{
    cluster.trigger = 1;
    cluster.meanwhile = s_swap_groups;
    ck_assert_int_eq (fixture_save (), 0);
    fixture_assert_current ();
}

START_TEST (other_members_stand_in_for_those_that_fail)
{
    fake_cluster_deinit (&cluster);
    fake_cluster_init (&cluster, 1);
    cluster.read_rc[1] = DT_ERR_TIMEOUT;
    cluster.damages[2] = true;
    cluster.read_rc[3] = DT_ERR_AGAIN;
    ck_assert_int_eq (fixture_save (), 0);
    ck_assert_int_eq (cluster.last_node, 3);
    ck_assert_int_eq (cluster.takes[1], 4);
    fixture_assert_current ();
}

START_TEST (a_snapshot_that_no_node_can_load_is_not_saved)
{
    memset (cluster.misstates, true, sizeof cluster.misstates);
    ck_assert_int_ne (fixture_save (), 0);
    ck_assert_ptr_nonnull (strstr (logged, "no node can load it"));
}

START_TEST (a_denial_is_not_tried_at_other_members)
{
    cluster.take_rc[1] = DT_ERR_DENIED;
    ck_assert_int_eq (fixture_save (), DT_ERR_DENIED);
    ck_assert_int_eq (cluster.takes[1], 0);
}

START_TEST (each_group_without_a_quorum_is_named_and_the_old_backup_stays)
{
    uint64_t index = 0;
    ck_assert_int_eq (fixture_save (), 0);
    fake_cluster_put (&cluster, 1, "new", 1);
    cluster.lacks_quorum[2] = cluster.lacks_quorum[3] = true;
    ck_assert_int_eq (fixture_save (), DT_ERR_NO_QUORUM);
    assert_logged ("group 2 cannot be saved: node 1: no leader. node 2: no leader. node 3");
    assert_logged ("group 3 cannot be saved");
    ck_assert_int_eq (fixture_verify ("b", &index), 0);
    ck_assert_uint_eq (index, 1);
}

// --- subtrees that move --------------------------------------------------------------------------

// Away from the parent's group, on to a third group, and back.
static const fake_move_t round_trip[] = {{.source = 1, .target = 2},
                                         {.source = 2, .target = 3, .holder = 1},
                                         {.source = 3, .target = 1, .holder = 1}};

// Make the directory "s", with a key and a mount point in it, and plan a leg of its round trip.
static void s_plan_move (int leg)
{
    fake_cluster_deinit (&cluster);
    fake_cluster_init (&cluster, 4);
    fake_cluster_mkdir (&cluster, 1, "s");
    fake_cluster_put (&cluster, 1, "s.key", 5000);
    fake_cluster_mount (&cluster, 1, "s.mount", 4);
    fake_cluster_mount (&cluster, 1, "t", 4); // Its record follows those of a hidden subtree.
    for (int i = 0; i <= leg; i++) {
        cluster.move = round_trip[i];
        fake_cluster_advance_move (&cluster, i < leg ? FAKE_MOVE_DONE : FAKE_MOVE_PLANNED);
    }
}

// The backup's group 1 leads to this group, and no other group serves the directory's content.
static void s_assert_home (uint32_t home)
{
    const dtkv_mount_t inner = {(uint8_t *) "s.mount", 7, 4};
    ck_assert_msg (fixture_verify ("b", NULL) == 0, "%.900s", logged);
    ck_assert (backup_group_has_mount (&saved.groups[0], &(dtkv_mount_t){(uint8_t *) "t", 1, 4}));
    ck_assert (home == 1 || backup_group_has_mount (&saved.groups[0],
                                                    &(dtkv_mount_t){(uint8_t *) "s", 1, home}));
    backup_reader_t *reader = NULL;
    const backup_reader_options_t options = {.directory = "b", .env = &env};
    ck_assert_int_eq (backup_reader_open (&options, &reader), 0);
    for (size_t i = 0; i < saved.groups_count; i++) {
        const backup_group_t *group = &backup_reader_manifest (reader)->groups[i];
        dtkv_store_t *store = NULL;
        dt_buffer_t reply = {0};
        ck_assert_int_eq (backup_reader_load (reader, group, &store), 0);
        const int code = dtkv_store_read (store, PROTOCOL_GET, "\x91\xc4\x05s.key", 8, &reply);
        ck_assert_int_eq (code == DTKV_SUCCESS, group->id == home);
        ck_assert_int_eq (backup_group_has_mount (group, &inner), group->id == home);
        ck_assert_uint_eq (group->index + group->index_offset, dtkv_store_applied_index (store));
        dt_buffer_deinit (&reply);
        dtkv_store_destroy (&store);
    }
    backup_reader_close (&reader);
}

static uint32_t later_stage; // Where s_advance takes the move.

static void s_advance (fake_cluster_t *self)
{
    fake_cluster_advance_move (self, later_stage);
}

// The move goes from any stage to any later one after the snapshot of any group.
START_TEST (a_subtree_that_moves_during_the_backup_is_saved_once)
{
    const fake_move_t *move = &round_trip[_i / 3];
    for (uint32_t stage = FAKE_MOVE_PLANNED; stage <= FAKE_MOVE_DONE; stage++) {
        for (later_stage = stage; later_stage <= FAKE_MOVE_DONE; later_stage++) {
            s_plan_move (_i / 3);
            fake_cluster_advance_move (&cluster, stage);
            cluster.trigger = 1 + (uint32_t) _i % 3;
            cluster.meanwhile = s_advance;
            ck_assert_msg (fixture_save () == 0, "%.900s", logged);
            s_assert_home (later_stage < FAKE_MOVE_SWITCHED ? move->source : move->target);
            ck_assert_str_eq (logged, "");
            fixture_remove ("b");
        }
    }
}

START_TEST (a_newer_tree_is_saved_after_its_last_move)
{
    s_plan_move (1);
    cluster.is_newer = cluster.damages[1] = true;
    cluster.trigger = (uint32_t) _i;
    cluster.meanwhile = s_advance;
    later_stage = FAKE_MOVE_DONE;
    ck_assert_msg (fixture_save () == 0, "%.900s", logged);
    assert_logged ("has a newer format");
    ck_assert_uint_ne (cluster.last_node, 1);
    ck_assert_uint_eq (saved.groups_count, 4);
    for (uint32_t id = 1; id <= 4; id++) {
        ck_assert_uint_eq (backup_manifest_group (&saved, id)->digest,
                           dtkv_store_digest (cluster.stores[id]));
    }
    ck_assert_int_eq (fixture_save (), 0);
    ck_assert_int_eq (fixture_verify ("b", NULL), DT_ERR_NEWER_FORMAT);
}

START_TEST (a_reader_completes_what_an_older_program_could_not_list)
{
    s_plan_move (1);
    ck_assert_int_eq (fixture_save (), 0);
    saved.groups[0].is_unread = saved.groups[1].is_unread = true;
    dtkv_mounts_deinit (&saved.groups[0].mounts);
    saved.groups[1].index_offset++;
    saved.groups[2].members_count = 0;
    dt_buffer_t text = {0};
    backup_manifest_write (&saved, NULL, &text);
    FILE *file = fopen ("b/manifest.json", "w");
    ck_assert (file && fwrite (text.data, text.bytes, 1, file) == 1 && fclose (file) == 0);
    dt_buffer_deinit (&text);
    ck_assert_int_eq (fixture_verify ("b", NULL), 0);
    backup_reader_t *reader;
    ck_assert_int_eq (
        backup_reader_open (&(backup_reader_options_t){.directory = "b", .env = &env}, &reader), 0);
    ck_assert_uint_eq (backup_reader_manifest (reader)->groups[2].members_count, FAKE_NODES);
    backup_reader_close (&reader);
}

START_TEST (a_part_is_saved_while_its_directory_joins_it)
{
    const dtkv_mount_t in_part = {(uint8_t *) "s.dir.part.mount", 16, 3};
    for (uint32_t stage = FAKE_MOVE_PLANNED; stage <= FAKE_MOVE_DONE; stage++) {
        s_plan_move (0);
        dtkv_store_tell_level (cluster.stores[2], DT_LEVEL_CORRECTIONS);
        static const char *const directories[] = {"s", "s.dir", "s.dir.part", "s.dir.part.mount"};
        for (uint32_t group = 1; group <= 3; group++) {
            for (uint32_t depth = group == 1; depth <= group; depth++) {
                fake_cluster_mkdir (&cluster, group, directories[depth]);
            }
        }
        fake_cluster_mount (&cluster, 1, "s.dir.part", 2);
        fake_cluster_mount (&cluster, 2, "s.dir.part.mount", 3);
        fake_cluster_advance_move (&cluster, stage);
        ck_assert_msg (fixture_save () == 0, "%.900s", logged);
        s_assert_home (stage < FAKE_MOVE_SWITCHED ? 1 : 2);
        ck_assert (backup_group_has_mount (&saved.groups[1], &in_part));
        ck_assert_str_eq (logged, "");
        fixture_remove ("b");
    }
}

// 0: the target has missed the move. 1: the source has, so clients reach its old copy.
START_TEST (a_backup_in_dispute_says_so_and_keeps_the_last_good_one)
{
    const uint32_t revived = _i ? 1 : 2;
    s_plan_move (0);
    fake_cluster_advance_move (&cluster, FAKE_MOVE_DONE);
    fake_cluster_mkdir (&cluster, 4, "s");
    fake_cluster_mkdir (&cluster, 4, "s.mount");
    fake_cluster_mkdir (&cluster, 4, "t");
    ck_assert_int_eq (fixture_save (), 0);

    cluster.revivals[revived] = 1;
    ck_assert_int_eq (fixture_save (), 0);
    ck_assert (saved.is_searched && saved.disputes == 0);
    assert_logged ("kept-1, because group");

    fake_cluster_reset (&cluster, revived);
    if (revived == 1) {
        fake_cluster_mkdir (&cluster, 1, "s");
    }
    for (int i = 0; i < 50; i++) {
        const char name[] = {(char) ('a' + i % 26), (char) ('a' + i / 26), 0};
        fake_cluster_put (&cluster, revived, name, 1); // The index gives nothing away.
    }
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq (fixture_save (), 0);
        ck_assert_uint_eq (backup_manifest_defects (&saved).disputes, 1);
    }
    assert_logged ("kept-2, because the groups of the next backup disagree");
    ck_assert_int_ne (access ("b/kept-3", F_OK), 0);

    backup_reader_t *reader = NULL;
    logged[0] = 0;
    ck_assert_int_eq (
        backup_reader_open (&(backup_reader_options_t){.directory = "b", .env = &env}, &reader), 0);
    ck_assert_uint_eq (backup_reader_find_disputes (reader), 1);
    assert_logged (_i ? "about s: its newest data is in group 2" : "about s: its mount point");
    ck_assert (backup_reader_is_disputed (reader, "s.key", 5));
    ck_assert (!backup_reader_is_disputed (reader, "t", 1));
    backup_reader_close (&reader);
}

START_TEST (a_move_that_is_copying_costs_no_second_snapshot)
{
    s_plan_move (0);
    fake_cluster_advance_move (&cluster, FAKE_MOVE_FROZEN);
    ck_assert_int_eq (fixture_save (), 0);
    ck_assert_int_eq (cluster.takes[1] + cluster.takes[2] + cluster.takes[3], 3);
}

START_TEST (a_switch_that_does_not_end_fails_the_backup_and_is_named)
{
    s_plan_move (1);
    cluster.move.is_stuck = true;
    fake_cluster_advance_move (&cluster, (uint32_t) _i);
    ck_assert_int_eq (fixture_save (), DT_ERR_CHANGE_BUSY);
    assert_logged ("the move of s from group 2 to group 3 is stuck");
    ck_assert_int_ne (access ("b", F_OK), 0);
}

// The directory makes a whole round trip after each snapshot of group 1.
static void s_keep_moving (fake_cluster_t *self)
{
    for (size_t i = 0; i < sizeof round_trip / sizeof *round_trip; i++) {
        self->move = round_trip[i];
        fake_cluster_advance_move (self, FAKE_MOVE_DONE);
    }
    self->takes[1] = 0;
}

START_TEST (moves_without_end_fail_the_backup_and_are_named)
{
    s_plan_move (0);
    cluster.trigger = 1;
    cluster.meanwhile = s_keep_moving;
    ck_assert_int_eq (fixture_save (), DT_ERR_CHANGE_BUSY);
    assert_logged ("in 8 attempts: the move of s from group ");
}

START_TEST (any_member_says_whether_a_subtree_has_moved)
{
    cluster.moves_rc[1] = cluster.moves_rc[2] = DT_ERR_TIMEOUT;
    ck_assert_int_eq (fixture_save (), 0);
    cluster.moves_rc[3] = DT_ERR_UNKNOWN_OPERATION;
    ck_assert_int_eq (fixture_save (), 0);
    cluster.moves_rc[3] = DT_ERR_NOT_READY;
    ck_assert_int_eq (fixture_save (), DT_ERR_CHANGE_BUSY);
    assert_logged ("cannot be asked whether a subtree has moved: planned failure");
}

START_TEST (a_snapshot_must_reach_the_index_less_the_offset)
{
    dt_buffer_t body = {0};
    protocol_subtree_status_write (&(protocol_subtree_status_t){.index_offset = 1000}, &body);
    const msgpack_slice_t status = {body.data, body.bytes};
    ck_assert_uint_eq (backup_moves_position (1050, status, 1020), 50);
    // Before position 20 the offset may have been lower, so position 10 need not have index 1010.
    ck_assert_uint_eq (backup_moves_position (1010, status, 1020), 20);
    ck_assert_uint_eq (backup_moves_position (1050, (msgpack_slice_t){body.data, 1}, 1020), 1050);
    dt_buffer_deinit (&body);
}

int main (void)
{
    Suite *suite = suite_create ("backup");
    TCase *tests = tcase_create ("backup");
    tcase_add_checked_fixture (tests, fixture_setup, fixture_teardown);
    tcase_add_test (tests, a_quiet_cluster_is_read_once);
    tcase_add_test (tests, a_group_that_only_a_mount_point_names_is_saved);
    tcase_add_loop_test (tests, a_mount_during_the_backup_is_in_both_groups, 1, 4);
    tcase_add_loop_test (tests, an_unmount_during_the_backup_is_in_both_groups, 1, 4);
    tcase_add_test (tests, a_half_done_unmount_fails_the_backup);
    tcase_add_test (tests, among_teams_a_half_done_unmount_is_named_but_stops_no_backup);
    tcase_add_test (tests, a_mount_point_of_a_group_that_cannot_exist_is_named_but_stops_no_backup);
    tcase_add_test (tests, mounts_without_end_stop_no_backup);
    tcase_add_test (tests, a_mount_point_of_a_lost_group_fails_the_backup);
    tcase_add_test (tests, groups_may_come_and_go_during_the_backup);
    tcase_add_loop_test (tests, a_subtree_that_moves_during_the_backup_is_saved_once, 0, 9);
    tcase_add_test (tests, a_part_is_saved_while_its_directory_joins_it);
    tcase_add_loop_test (tests, a_backup_in_dispute_says_so_and_keeps_the_last_good_one, 0, 2);
    tcase_add_test (tests, a_move_that_is_copying_costs_no_second_snapshot);
    tcase_add_loop_test (tests, a_switch_that_does_not_end_fails_the_backup_and_is_named,
                         FAKE_MOVE_SWITCHED, FAKE_MOVE_DONE);
    tcase_add_test (tests, moves_without_end_fail_the_backup_and_are_named);
    tcase_add_test (tests, any_member_says_whether_a_subtree_has_moved);
    tcase_add_test (tests, a_snapshot_must_reach_the_index_less_the_offset);
    tcase_add_test (tests, other_members_stand_in_for_those_that_fail);
    tcase_add_test (tests, a_snapshot_that_no_node_can_load_is_not_saved);
    tcase_add_test (tests, a_denial_is_not_tried_at_other_members);
    tcase_add_test (tests, each_group_without_a_quorum_is_named_and_the_old_backup_stays);
    tcase_add_loop_test (tests, a_newer_tree_is_saved_after_its_last_move, 1, 4);
    tcase_add_test (tests, a_reader_completes_what_an_older_program_could_not_list);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
