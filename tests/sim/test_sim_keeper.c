// Groups that come to a running node, leave it and start again, as its keeper is asked.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "raft/group/raft_change.h"
#include "storage/node/data_dir.h"
#include "storage/node/group_catalog.h"
#include "tests/run_suite.h"
#include "tests/sim/one_node.h"
#include "transport/protocol/protocol_operation.h"

START_TEST (a_group_comes_and_goes_while_another_serves)
{
    one_node_t world;
    one_node_init (&world);
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_PUT, "a", "one"), 0);
    one_node_add_guest (&world);
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_PUT, "a", "guest"), 0);
    one_node_add_guest (&world); // again: nothing happens
    one_node_expect_value (&world, "a", "guest");
    ck_assert_uint_eq (one_node_ask_keeper (&world, PROTOCOL_GROUP_REMOVE, false), 0);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, world.reply.body.data, world.reply.body.bytes);
    ck_assert_uint_eq (msgpack_cursor_array (&cursor), 1);
    msgpack_slice_t place = msgpack_cursor_bytes (&cursor);
    ck_assert_uint_eq (place.bytes, strlen ("sim/groups/removed-7"));
    ck_assert_mem_eq (place.data, "sim/groups/removed-7", place.bytes);
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_GET, "a", NULL), 67);
    ck_assert_uint_eq (one_node_ask_keeper (&world, PROTOCOL_GROUP_REMOVE, false), 0);
    world.group = 0;
    one_node_expect_value (&world, "a", "one");
    one_node_deinit (&world);
}
END_TEST

START_TEST (who_has_just_begun_does_not_say_that_nobody_has_a_group)
{
    one_node_t world;
    one_node_init (&world);
    world.group = GUEST;
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_GET, "a", NULL),
                       67); // there is nobody to ask
    sim_node_stop (&world.node);
    for (raft_node_id_t id = 1; id <= 2; id++) {
        ck_assert (raft_node_list_add (&world.known.voters, id));
        ck_assert (raft_config_describe (&world.known, &(raft_node_info_t){.id = id}));
    }
    world.net = sim_net_new (world.backend, 1);
    one_node_start (&world);
    world.group = GUEST;
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_GET, "a", NULL), 69);
    one_node_let_pass (&world, 5 * INT64_C (1000000000));
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_GET, "a", NULL),
                       69); // node 2 has told nothing
    one_node_let_pass (&world, 5 * INT64_C (1000000000));
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_GET, "a", NULL), 67); // and is not there
    sim_node_stop (&world.node);
    sim_net_destroy (&world.net);
    one_node_start (&world);
    one_node_deinit (&world);
}
END_TEST

// Ask the node to host a group of one voter, whose clients go to tcp://*:9332.
static uint32_t s_add_with_old_address (one_node_t *self, uint32_t voter)
{
    raft_config_t config = raft_config_sole (voter);
    raft_config_describe (
        &config,
        &(raft_node_info_t){.id = voter, .peer = "tcp://b:9331", .service = "tcp://*:9332"});
    dt_buffer_t body = {0};
    raft_change_write (&body, &config, 0, 0);
    self->group = GUEST;
    return one_node_ask (self, PROTOCOL_GROUP_ADD, &body, false);
}

START_TEST (a_node_waits_for_a_group_whatever_addresses_that_has)
{
    one_node_t world;
    one_node_init (&world);
    sim_node_stop (&world.node);
    world.net = sim_net_new (world.backend, 1);
    one_node_start (&world);
    ck_assert_uint_eq (s_add_with_old_address (&world, 1), 84); // it would begin with that
    ck_assert_uint_eq (s_add_with_old_address (&world, 2), 0);
    sim_node_stop (&world.node);
    sim_net_destroy (&world.net);
    one_node_launch (&world);
    one_node_deinit (&world);
}
END_TEST

START_TEST (a_group_that_came_is_there_after_a_power_cut)
{
    one_node_t world;
    one_node_init (&world);
    one_node_add_guest (&world);
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_PUT, "a", "guest"), 0);
    sim_node_crash (&world.node);
    one_node_start (&world);
    world.group = GUEST;
    one_node_expect_value (&world, "a", "guest");
    one_node_deinit (&world);
}
END_TEST

static group_state_t s_catalog_state (const one_node_t *self)
{
    group_catalog_t *catalog;
    const char *why;
    vfs_sim_t *mount = vfs_sim_mount (self->disk, "", NULL, NULL);
    ck_assert_int_eq (group_catalog_load (vfs_sim_vfs (mount), CLUSTER, 1, &catalog, &why), 0);
    group_state_t state = group_catalog_find (catalog, GUEST)->state;
    group_catalog_destroy (&catalog);
    vfs_sim_unmount (&mount);
    return state;
}

START_TEST (a_group_that_came_before_the_disk_was_full_is_noted_later) // [DISK-13]
{
    one_node_t world;
    one_node_init (&world);
    one_node_add_guest (&world);
    vfs_sim_fail_at (world.disk, VFS_SIM_CREATE, 1, DT_ERR_NO_SPACE);
    one_node_let_pass (&world, 5 * INT64_C (1000000000));
    ck_assert_int_eq (s_catalog_state (&world), GROUP_CREATING);
    one_node_let_pass (&world, 60 * INT64_C (1000000000));
    ck_assert_int_eq (s_catalog_state (&world), GROUP_SERVING);
    one_node_deinit (&world);
}
END_TEST

START_TEST (a_removed_group_never_comes_back)
{
    one_node_t world;
    one_node_init (&world);
    one_node_add_guest (&world);
    ck_assert_uint_eq (one_node_ask_keeper (&world, PROTOCOL_GROUP_REMOVE, false), 0);
    ck_assert_uint_eq (one_node_ask_keeper (&world, PROTOCOL_GROUP_ADD, false), 76);
    sim_node_crash (&world.node);
    one_node_start (&world);
    world.group = GUEST;
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_GET, "a", NULL), 67);
    ck_assert_uint_eq (one_node_ask_keeper (&world, PROTOCOL_GROUP_ADD, false), 76);
    one_node_deinit (&world);
}
END_TEST

START_TEST (a_group_starts_again_with_what_it_had)
{
    one_node_t world;
    one_node_init (&world);
    one_node_add_guest (&world);
    for (int i = 0; i < 5; i++) {
        ck_assert_uint_eq (one_node_call (&world, PROTOCOL_PUT, "a", "guest"), i ? 3 : 0);
        ck_assert_uint_eq (one_node_ask_keeper (&world, PROTOCOL_GROUP_RESTART, false), 0);
        one_node_wait_ready (&world);
        one_node_expect_value (&world, "a", "guest");
    }
    one_node_deinit (&world);
}
END_TEST

START_TEST (a_group_whose_promises_are_lost_does_not_begin_anew) // [DISK-13]
{
    one_node_t world;
    char path[DATA_DIR_PATH_BYTES];
    one_node_init (&world);
    one_node_add_guest (&world);
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_PUT, "a", "guest"), 0);
    one_node_let_pass (&world, 60 * INT64_C (1000000000));
    ck_assert_int_eq (s_catalog_state (&world), GROUP_SERVING);
    vfs_sim_t *mount = vfs_sim_mount (world.disk, "", NULL, NULL);
    vfs_t *vfs = vfs_sim_vfs (mount);
    data_dir_hard_state_path (path, GUEST);
    ck_assert_int_eq (vfs->ops->unlink (vfs, path), 0);
    vfs_sim_unmount (&mount);
    ck_assert_uint_eq (one_node_ask_keeper (&world, PROTOCOL_GROUP_RESTART, false), 78);
    one_node_expect_value (&world, "a", "guest"); // it was left as it was
    one_node_deinit (&world);
}
END_TEST

// What the keeper has just listed the guest with.
static void s_expect_listed (const one_node_t *self, const char *expected)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, self->reply.body.data, self->reply.body.bytes);
    uint32_t count = msgpack_cursor_array (&cursor);
    for (uint32_t i = 0; i < count; i++) {
        msgpack_cursor_array (&cursor);
        uint64_t group = msgpack_cursor_uint (&cursor);
        msgpack_slice_t state = msgpack_cursor_bytes (&cursor);
        msgpack_cursor_bytes (&cursor);
        if (group == GUEST) {
            ck_assert_uint_eq (state.bytes, strlen (expected));
            ck_assert_mem_eq (state.data, expected, state.bytes);
            return;
        }
    }
    ck_abort_msg ("the guest is not there");
}

static void s_expect_state (one_node_t *self, const char *expected)
{
    ck_assert_uint_eq (one_node_ask_keeper (self, PROTOCOL_GROUP_LIST, false), 0);
    s_expect_listed (self, expected);
}

// A group whose disk refused a write or a sync once is of no use, and alone in it. Started again it
// has all it acknowledged.
static void s_fail_disk_and_restart (vfs_sim_op_t operation)
{
    one_node_t world;
    one_node_init (&world);
    one_node_add_guest (&world);
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_PUT, "a", "guest"), 0);
    s_expect_state (&world, "leads");
    vfs_sim_fail_at (world.disk, operation, 1, DT_ERR_IO);
    ck_assert_uint_ge (one_node_call (&world, PROTOCOL_PUT, "b", "lost"), 74);
    vfs_sim_fail_at (world.disk, operation, 0, 0);
    s_expect_state (&world, "has failed");
    world.group = 0;
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_PUT, "a", "one"), 0);
    ck_assert_uint_eq (one_node_ask_keeper (&world, PROTOCOL_GROUP_RESTART, false), 0);
    one_node_wait_ready (&world);
    s_expect_state (&world, "leads");
    one_node_expect_value (&world, "a", "guest");
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_PUT, "c", "new"), 0);
    one_node_deinit (&world);
}

START_TEST (a_group_whose_disk_failed_starts_again_alone)
{
    s_fail_disk_and_restart (VFS_SIM_WRITE);
    s_fail_disk_and_restart (VFS_SIM_SYNC);
}
END_TEST

// --- disks that hang -----------------------------------------------------------------------------

static void s_send (one_node_t *self, uint32_t operation, uint32_t group)
{
    dt_buffer_t body = one_node_keeper_body (operation);
    self->group = group;
    one_node_send (self, operation, &body);
}

// The code of the answer to a request, which may not be the last one.
static uint32_t s_await_reply (one_node_t *self, uint64_t id)
{
    for (int i = 0; i < 10000 && self->reply.id != id; i++) {
        sim_node_turn (self->node, INT64_MAX);
    }
    ck_assert_uint_eq (self->reply.id, id);
    return self->reply.code;
}

// Ask something while other requests wait.
static uint32_t s_ask_beside (one_node_t *self, uint32_t operation, uint32_t group)
{
    s_send (self, operation, group);
    return s_await_reply (self, self->next_id);
}

// The guest is there, and its log cannot finish a write.
static void s_init_hung (one_node_t *self)
{
    one_node_init (self);
    one_node_add_guest (self);
    one_node_let_pass (self, 5 * INT64_C (1000000000));
    one_node_expect_replies (self);
    self->hung = "log-7";
    dt_buffer_t body = one_node_texts ("a", "guest");
    one_node_send (self, PROTOCOL_PUT, &body);
}

START_TEST (a_change_of_a_group_whose_disk_hangs_holds_up_nothing_else)
{
    one_node_t world;
    s_init_hung (&world);
    s_send (&world, PROTOCOL_GROUP_RESTART, GUEST);
    uint64_t restart = world.next_id;
    s_send (&world, PROTOCOL_GROUP_REMOVE, GUEST);
    uint64_t removal = world.next_id;
    one_node_let_pass (&world, 10000000);
    ck_assert_uint_eq (s_ask_beside (&world, PROTOCOL_GROUP_LIST, GUEST), 0);
    s_expect_listed (&world, "closed");
    ck_assert_uint_eq (s_ask_beside (&world, PROTOCOL_GET, 99), 67);
    ck_assert_uint_eq (s_ask_beside (&world, PROTOCOL_GROUP_ADD, STRANGER), 0);
    ck_assert_uint_eq (s_ask_beside (&world, PROTOCOL_GROUP_RESTART, STRANGER), 0);
    ck_assert_uint_eq (s_ask_beside (&world, PROTOCOL_GROUP_REMOVE, STRANGER), 0);
    ck_assert_uint_eq (world.replies, 5);
    world.hung = NULL;
    ck_assert_uint_eq (s_await_reply (&world, restart), 0); // not refused: it was first
    ck_assert_uint_eq (s_await_reply (&world, removal), 0);
    ck_assert (world.answered);
    one_node_deinit (&world);
}
END_TEST

START_TEST (who_piles_up_changes_of_one_group_leaves_room_for_others)
{
    one_node_t world;
    s_init_hung (&world);
    for (int i = 0; i < 4; i++) {
        s_send (&world, PROTOCOL_GROUP_RESTART, GUEST);
    }
    ck_assert_uint_eq (s_ask_beside (&world, PROTOCOL_GROUP_RESTART, GUEST), 70);
    ck_assert_uint_eq (s_ask_beside (&world, PROTOCOL_GROUP_ADD, STRANGER), 0);
    world.hung = NULL;
    one_node_await_replies (&world, false);
    one_node_deinit (&world);
}
END_TEST

START_TEST (changes_that_wait_for_the_catalog_are_not_too_many)
{
    one_node_t world;
    one_node_init (&world);
    one_node_let_pass (&world, 5 * INT64_C (1000000000));
    one_node_expect_replies (&world);
    world.hung = "groups";
    for (uint32_t i = 0; i < 256; i++) {
        s_send (&world, PROTOCOL_GROUP_ADD, 100 + i);
        one_node_let_pass (&world, 1000000);
    }
    ck_assert_uint_eq (world.replies, 0);
    ck_assert_uint_eq (s_ask_beside (&world, PROTOCOL_GROUP_ADD, STRANGER), 70);
    ck_assert_uint_eq (s_ask_beside (&world, PROTOCOL_GROUP_LIST, GUEST), 0);
    world.hung = NULL;
    sim_node_crash (&world.node);
    one_node_start (&world);
    one_node_deinit (&world);
}
END_TEST

// --- power cuts ----------------------------------------------------------------------------------

// Cut the power at the nth change of the disk from now on, while the keeper does something. True:
// it was done before that.
static bool s_cut_during (one_node_t *self, uint32_t operation, uint64_t nth)
{
    vfs_sim_crash_at (self->disk, nth);
    uint32_t code = one_node_ask_keeper (self, operation, true);
    bool done = self->answered && code == 0;
    vfs_sim_crash_at (self->disk, 0);
    sim_node_crash (&self->node);
    one_node_start (self);
    self->group = GUEST;
    return done;
}

START_TEST (a_power_cut_at_any_step_of_an_add_leaves_a_group_or_none)
{
    bool done = false;
    for (uint64_t nth = 1; !done; nth++) {
        one_node_t world;
        one_node_init (&world);
        done = s_cut_during (&world, PROTOCOL_GROUP_ADD, nth);
        uint32_t code = one_node_call (&world, PROTOCOL_PUT, "a", "guest");
        ck_assert (code == 0 || (code == 67 && !done));
        one_node_add_guest (&world);
        ck_assert_uint_eq (one_node_call (&world, PROTOCOL_PUT, "a", "guest"), code == 0 ? 3 : 0);
        one_node_deinit (&world);
    }
}
END_TEST

START_TEST (a_power_cut_at_any_step_of_a_removal_leaves_all_or_nothing)
{
    bool done = false;
    for (uint64_t nth = 1; !done; nth++) {
        one_node_t world;
        one_node_init (&world);
        one_node_add_guest (&world);
        ck_assert_uint_eq (one_node_call (&world, PROTOCOL_PUT, "a", "guest"), 0);
        done = s_cut_during (&world, PROTOCOL_GROUP_REMOVE, nth);
        uint32_t code = one_node_call (&world, PROTOCOL_GET, "a", NULL);
        ck_assert (code == 67 || (code == 0 && !done));
        ck_assert_uint_eq (one_node_ask_keeper (&world, PROTOCOL_GROUP_REMOVE, false), 0);
        ck_assert_uint_eq (one_node_ask_keeper (&world, PROTOCOL_GROUP_ADD, false), 76);
        one_node_deinit (&world);
    }
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("sim_keeper");
    tcase_add_test (tcase, a_group_comes_and_goes_while_another_serves);
    tcase_add_test (tcase, who_has_just_begun_does_not_say_that_nobody_has_a_group);
    tcase_add_test (tcase, a_node_waits_for_a_group_whatever_addresses_that_has);
    tcase_add_test (tcase, a_group_that_came_is_there_after_a_power_cut);
    tcase_add_test (tcase, a_group_that_came_before_the_disk_was_full_is_noted_later);
    tcase_add_test (tcase, a_removed_group_never_comes_back);
    tcase_add_test (tcase, a_group_starts_again_with_what_it_had);
    tcase_add_test (tcase, a_group_whose_promises_are_lost_does_not_begin_anew);
    tcase_add_test (tcase, a_group_whose_disk_failed_starts_again_alone);
    tcase_add_test (tcase, a_change_of_a_group_whose_disk_hangs_holds_up_nothing_else);
    tcase_add_test (tcase, who_piles_up_changes_of_one_group_leaves_room_for_others);
    tcase_add_test (tcase, changes_that_wait_for_the_catalog_are_not_too_many);
    tcase_add_test (tcase, a_power_cut_at_any_step_of_an_add_leaves_a_group_or_none);
    tcase_add_test (tcase, a_power_cut_at_any_step_of_a_removal_leaves_all_or_nothing);
    Suite *suite = suite_create ("sim_keeper");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
