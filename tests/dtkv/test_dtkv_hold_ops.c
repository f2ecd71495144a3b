// What operators see of transactions across groups, how they end one, and whose memory it takes (docs/design/backups.md).

#include <check.h>
#include <inttypes.h>
#include <stdio.h>

#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "raft/session/dtkv_helpers.h"
#include "tests/dtkv/cross_world.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_holds.h"
#include "transport/protocol/protocol_operation.h"

static cross_world_t *s_world;
static kv_fixture_t *s_two;

static void s_setup (void)
{
    s_world = cross_world_new ();
    s_two = &s_world->groups[2];
    ck_assert_int_eq (cross_world_do (s_world, PROTOCOL_BATCH_GET, "[['a' 'b']]"), 0);
}

static void s_teardown (void)
{
    cross_world_destroy (&s_world);
}

static protocol_holds_t s_list (kv_fixture_t *group, uint32_t items_max, uint64_t first_id)
{
    char body[64];
    snprintf (body, sizeof body, "[%" PRIu32 " %" PRIu64 "]", items_max, first_id);
    ck_assert_int_eq (kv_read_text (group, PROTOCOL_TRANSACTION_LIST, body), 0);
    protocol_holds_t page;
    ck_assert (
        protocol_holds_read (&page, (msgpack_slice_t){group->reply.data, group->reply.bytes}));
    return page;
}

static protocol_hold_t s_first (kv_fixture_t *group, uint64_t first_id)
{
    protocol_holds_t page = s_list (group, 1, first_id);
    protocol_hold_t hold;
    ck_assert (protocol_hold_next (&hold, &page.items));
    ck_assert_uint_eq (page.items.bytes, 0);
    return hold;
}

static int s_end (kv_fixture_t *group, uint64_t id, int commits)
{
    char body[64];
    snprintf (body, sizeof body, "[%" PRIu64 " %d]", id, commits);
    return kv_apply_text (group, PROTOCOL_TRANSACTION_END, body);
}

static void s_send (void)
{
    cross_world_send (s_world, 1,
                      cross_world_call (s_world, PROTOCOL_TRANSACTION,
                                        "[[] [[PUT ['a.k' '1']] [PUT ['b.k' '1']]]]"));
}

START_TEST (the_list_shows_each_state_in_pages)
{
    s_send ();
    s_send ();
    cross_world_run (s_world, DTKV_CROSS_COMMIT);
    const protocol_holds_t page = s_list (s_two, 1, 0);
    ck_assert_uint_eq (page.count, 2);
    ck_assert_uint_eq (page.promises, 1);
    ck_assert_uint_eq (s_first (s_two, page.next_id).state, PROTOCOL_HOLD_WAITING);
    ck_assert_uint_eq (s_list (s_two, 1, page.next_id).next_id, 0);
    const protocol_hold_t hold = s_first (s_two, 0);
    ck_assert_uint_eq (hold.state, PROTOCOL_HOLD_PREPARED);
    ck_assert_uint_eq (hold.home, 1);
    ck_assert_uint_eq (hold.paths_count, 1);
    ck_assert_mem_eq (hold.paths.data, "\xc4\3b.k\xc3", 6);
    const protocol_hold_t record = s_first (&s_world->groups[1], 0);
    ck_assert_uint_eq (record.id, hold.id);
    ck_assert_uint_eq (record.state, PROTOCOL_HOLD_COMMITTED);
    ck_assert_mem_eq (record.groups.data, "\2", 1);
    ck_assert_int_eq (s_end (&s_world->groups[1], record.id, 0), DTKV_BAD_CHANGE);
}
END_TEST

START_TEST (only_a_transaction_in_doubt_is_ended_by_force)
{
    s_send ();
    cross_world_run (s_world, DTKV_CROSS_DECIDE);
    cross_world_lose (s_world, 0, false);
    const uint64_t id = s_first (s_two, 0).id;
    ck_assert_int_eq (s_end (s_two, id + 1, _i), DTKV_NOT_FOUND);
    ck_assert_int_eq (s_end (s_two, id, _i), DTKV_BAD_CHANGE);
    while (s_world->count == 0) {
        cross_world_search (s_world);
    }
    cross_world_lose (s_world, cross_world_find (s_world, DTKV_CROSS_ASK), false);
    cross_world_run (s_world, 0);
    ck_assert_uint_eq (s_first (s_two, 0).state, PROTOCOL_HOLD_IN_DOUBT);
    ck_assert_int_eq (s_end (s_two, id, _i), 0);
    ck_assert_int_eq (s_end (s_two, id, _i), 0);
    ck_assert_int_eq (s_end (s_two, id, !_i), DTKV_BAD_CHANGE);
    cross_world_reload (s_world, 2);
    cross_world_search (s_world);
    ck_assert_uint_eq (cross_world_find (s_world, DTKV_CROSS_ASK), s_world->count);
    cross_world_run (s_world, 0);
    ck_assert_uint_eq (s_list (s_two, 0, 0).count, 0);
    ck_assert_int_eq (kv_get (s_two, "b.k", 0), _i ? 0 : DTKV_NOT_FOUND);
}
END_TEST

// The first step of an unmount marks the subtree as gone in its own group.
START_TEST (a_subtree_is_not_unmounted_before_its_part_is_written)
{
    char body[32];
    snprintf (body, sizeof body, "['b' 0 %d]", PROTOCOL_FLAG_RECURSIVE);
    s_send ();
    cross_world_run (s_world, DTKV_CROSS_COMMIT);
    ck_assert_int_eq (kv_apply_text (s_two, PROTOCOL_MOUNT, body), DTKV_BUSY);
    ck_assert_int_eq (dtkv_store_obstacle (s_two->store), RAFT_OBSTACLE_HELD);
}
END_TEST

static int s_prepare_large (uint64_t principal, uint64_t id)
{
    static const uint8_t value[512 * 1024];
    char path[32];
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_bin (&body, path, (uint32_t) snprintf (path, sizeof path, "b.%" PRIu64, id));
    msgpack_write_bin (&body, value, sizeof value);
    dt_buffer_clear (&s_two->body);
    dtkv_cross_step_write (&(dtkv_cross_step_t){.kind = DTKV_CROSS_PREPARE,
                                                .id = id,
                                                .home = 1,
                                                .round = 1,
                                                .principal = principal,
                                                .operation = PROTOCOL_PUT,
                                                .body = {body.data, body.bytes}},
                           &s_two->body);
    dt_buffer_deinit (&body);
    return kv_apply (s_two, DTKV_CROSS);
}

START_TEST (one_principal_cannot_take_all_the_memory)
{
    uint64_t id = 1;
    while (s_prepare_large (7, id) == 0) {
        id++;
    }
    ck_assert_ptr_nonnull (strstr (dtkv_store_why (s_two->store), "hold-bytes"));
    ck_assert_uint_eq (s_list (s_two, 0, 0).count, 96); // 48 MiB.
    ck_assert_int_eq (s_prepare_large (8, id), 0);
    cross_world_settle (s_world);
    ck_assert_uint_eq (dtkv_holds_memory_of (&dtkv_store_tree (s_two->store)->cross->holds, 7), 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_hold_ops");
    TCase *tcase = tcase_create ("facts");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, the_list_shows_each_state_in_pages);
    tcase_add_loop_test (tcase, only_a_transaction_in_doubt_is_ended_by_force, 0, 2);
    tcase_add_test (tcase, a_subtree_is_not_unmounted_before_its_part_is_written);
    tcase_add_test (tcase, one_principal_cannot_take_all_the_memory);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
