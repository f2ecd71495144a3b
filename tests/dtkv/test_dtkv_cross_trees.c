// Removes, moves and patches across mount points (docs/design/sharding.md): what the twin model cannot compare.

#include <check.h>
#include <inttypes.h>
#include <stdio.h>

#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/quotas/dtkv_exchange.h"
#include "dtkv/core/ops/dtkv_patch.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/session/dtkv_helpers.h"
#include "tests/dtkv/cross_world.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

static cross_world_t *s_world;
static kv_fixture_t *s_one, *s_two, *s_three;

#define MUST(group, operation, body)                                                               \
    ck_assert_int_eq (kv_apply_text (group, PROTOCOL_##operation, body), 0)
#define EXPECT(operation, body, code)                                                              \
    ck_assert_int_eq (cross_world_do (s_world, PROTOCOL_##operation, body), DTKV_##code)

static void s_setup (void)
{
    s_world = cross_world_new ();
    s_one = &s_world->groups[1];
    s_two = &s_world->groups[2];
    s_three = &s_world->groups[3];
    MUST (s_two, PUT, "['b.k' '2']");
    MUST (s_three, PUT, "['b.n.k' '3']");
}

static void s_teardown (void)
{
    cross_world_destroy (&s_world);
}

static const dtkv_node_t *s_node (const kv_fixture_t *group, const char *path)
{
    return dtkv_tree_find (dtkv_store_tree (group->store), (const uint8_t *) path, strlen (path));
}

static void s_assert_untouched (void)
{
    ck_assert_ptr_nonnull (s_node (s_one, "b"));
    ck_assert_ptr_nonnull (s_node (s_two, "b.k"));
    ck_assert_ptr_nonnull (s_node (s_three, "b.n.k"));
}

static void s_open_session (kv_fixture_t *group)
{
    MUST (group, SESSION_OPEN, "[60000]");
    group->context.session_id = group->outcome.index;
}

START_TEST (a_removed_directory_leaves_marks_that_send_clients_back)
{
    EXPECT (REMOVE, "['b' 4]", SUCCESS);
    ck_assert_ptr_null (s_node (s_one, "b"));
    ck_assert_int_eq (kv_put (s_two, "b.k", "late", PROTOCOL_FLAG_PARENTS), DTKV_MOVED);
    ck_assert_str_eq (kv_reply (s_two), "[\"b\" 0]");
    ck_assert_int_eq (kv_put (s_three, "b.n.k", "late", PROTOCOL_FLAG_PARENTS), DTKV_MOVED);
    ck_assert_str_eq (kv_reply (s_three), "[\"b.n\" 0]");
}
END_TEST

// The second time, the group that takes the path over is not the home.
START_TEST (indexes_of_a_removed_path_do_not_run_backwards)
{
    MUST (s_three, RAISE_INDEX, "[5000]");
    ck_assert_int_eq (kv_put (s_three, "b.n.k", "4", 0), DTKV_SUCCESS_OVERWRITE);
    const uint64_t before = s_node (s_three, "b.n.k")->modify_index;
    EXPECT (TRANSACTION,
            _i ? "[[] [[PUT ['a.k' '1']] [REMOVE ['b.n' 4]] [PUT ['b.n.k' '5' 1]]]]"
               : "[[] [[REMOVE ['b' 4]] [PUT ['b.n.k' '5' 1]]]]",
            SUCCESS);
    ck_assert_uint_gt (before, 5000);
    ck_assert_uint_gt (s_node (_i ? s_two : s_one, "b.n.k")->create_index, before);
}
END_TEST

START_TEST (a_lock_in_a_mounted_group_refuses_the_whole)
{
    s_open_session (s_three);
    MUST (s_three, LOCK, "['b.n.lock' 0 0]");
    s_three->context.session_id = 0;
    EXPECT (REMOVE, "['b' 4]", IS_LOCK_NODE);
    EXPECT (MOVE, "['b' 'a.b']", IS_LOCK_NODE);
    EXPECT (PATCH, "['' nil nil [[0 'a.k' '1'] [3 'b']]]", IS_TEMP_NODE);
    ck_assert_str_eq (kv_reply (s_one), "1");
    ck_assert_ptr_null (s_node (s_one, "a.k"));
    s_assert_untouched ();
}
END_TEST

START_TEST (a_removal_does_not_strand_a_quota_or_kept_versions)
{
    if (_i == 0) {
        MUST (s_three, PUT, "['@quota.b/n' 'keys 5' 1]");
    } else {
        MUST (s_three, VERSIONS_SET, "['b.n' 5 0]");
    }
    const dtkv_departure_t *move = &dtkv_store_tree (s_three->store)->migration->departure;
    EXPECT (TRANSACTION, "[[] [[REMOVE ['b' 4]] [REMOVE ['absent']]]]", NOT_FOUND);
    EXPECT (MOVE, "['b' 'absent.b']", PARENT_DIR_NOT_EXISTS);
    ck_assert_uint_eq (move->token, 0); // A request that fails anyway moves nothing.
    EXPECT (REMOVE, "['b' 4]", BUSY);
    ck_assert (dtkv_departure_is_copying (move));
    ck_assert_uint_eq (move->path.bytes, strlen ("b.n"));
    ck_assert_uint_eq (move->target, 2);
    ck_assert_uint_eq (move->holder, 2);
    ck_assert_uint_eq (dtkv_store_tree (s_two->store)->migration->departure.token, 0);
    s_assert_untouched ();
}
END_TEST

START_TEST (a_move_cannot_exceed_the_quota_of_its_destination)
{
    MUST (s_one, PUT, "['@quota.a' 'keys 3' 1]");
    EXPECT (MOVE, "['b' 'a.b']", OVER_QUOTA);
    s_assert_untouched ();
    EXPECT (MOVE, "['b.n' 'a.n']", SUCCESS);
}
END_TEST

// A quota on `b`, of which group 2 uses two keys and group 3 one.
static void s_limit_keys (unsigned most)
{
    char body[96];
    snprintf (body, sizeof body, "['@quota.b' 'keys %u' 1]", most);
    MUST (s_two, PUT, body);
    ck_assert_int_eq (kv_apply_text (s_two, DTKV_REMOTE_SET, "[<[3 'b.n' 1 2]>]"), 0);
    snprintf (body, sizeof body, "[<[2 'b.n' 2 4 2 'b' %u 1000]>]", most);
    ck_assert_int_eq (kv_apply_text (s_three, DTKV_REMOTE_SET, body), 0);
}

static int s_do_in_two (uint16_t operation, const char *body)
{
    cross_call_t *call = cross_world_call (s_world, operation, body);
    call->home = 2;
    cross_world_send (s_world, 1, call);
    cross_world_run (s_world, 0);
    return call->code;
}

START_TEST (a_full_quota_admits_what_adds_nothing_across_groups)
{
    s_limit_keys (3);
    ck_assert_int_eq (s_do_in_two (PROTOCOL_MOVE, "['b.k' 'b.n.l']"), 0);
    ck_assert_int_eq (s_do_in_two (PROTOCOL_MOVE, "['b.n.l' 'b.k']"), 0);
    EXPECT (TRANSACTION, "[[[0 'a']] [[MOVE ['b.k' 'b.n.l']] [MOVE ['b.n.k' 'b.k']]]]", SUCCESS);
    EXPECT (TRANSACTION, "[[[0 'a']] [[REMOVE ['b.n.l']] [PUT ['b.l' '1']]]]", SUCCESS);
    ck_assert_ptr_nonnull (s_node (s_two, "b.l"));
}
END_TEST

START_TEST (only_a_removal_below_the_quota_makes_space_in_it)
{
    static const char *const writes[] = {
        "[[] [[REMOVE ['c.k']] [PUT ['b.l' '1']]]]",
        "[[] [[MOVE ['c.k' 'b.l']]]]",
        "[[] [[REMOVE ['b.k']] [PUT ['b.n.l' '1']] [PUT ['b.n.m' '1']]]]",
        "[[] [[TRANSACTION <[[[0 'a.absent']] [[REMOVE ['b.k']]]]>] [PUT ['b.n.l' '1']]]]",
    };
    MUST (s_three, PUT, "['c.k' '1']");
    s_limit_keys (3);
    EXPECT (TRANSACTION, writes[_i], OVER_QUOTA);
    ck_assert_ptr_nonnull (s_node (s_two, "b.k"));
}
END_TEST

START_TEST (parts_share_what_a_quota_has_left)
{
    s_limit_keys (4);
    ck_assert_int_eq (s_do_in_two (PROTOCOL_BATCH_PUT, "[[['b.l' '1'] ['b.n.l' '1']] 32]"),
                      DTKV_OVER_QUOTA);
    EXPECT (BATCH_PUT, "[[['a.l' '1'] ['b.l' '1'] ['b.n.l' '1']] 32]", OVER_QUOTA);
    EXPECT (TRANSACTION, "[[[0 'c.absent']] [] [[PUT ['b.l' '1']] [PUT ['b.n.l' '1']]]]",
            OVER_QUOTA);
    ck_assert (!s_node (s_two, "b.l") && !s_node (s_three, "b.n.l"));
    ck_assert_int_eq (s_do_in_two (PROTOCOL_BATCH_PUT, "[[['b.l' '1'] ['b.n.l' '1']]]"), 0);
    ck_assert (s_node (s_two, "b.l") && !s_node (s_three, "b.n.l"));
}
END_TEST

// Otherwise a team could empty one group again and again, and fill it before the figures arrive.
START_TEST (no_group_takes_more_than_the_whole_quota)
{
    s_limit_keys (2);
    EXPECT (MOVE, "['b.n.k' 'b.l']", OVER_QUOTA);
    EXPECT (MOVE, "['b.k' 'b.n.l']", SUCCESS);
}
END_TEST

// The second half of the cases frees no space, so the refusal stands.
START_TEST (a_quota_refuses_only_after_the_figures_have_been_renewed)
{
    static const struct {
        uint16_t operation;
        const char *body;
    } writes[] = {
        {PROTOCOL_PUT, "['b.l' '1']"},
        {PROTOCOL_BATCH_PUT, "[[['b.k' '3'] ['b.l' '1']]]"},
        {PROTOCOL_TRANSACTION, "[[] [[BATCH_PUT [[['b.k' '3'] ['b.l' '1']]]]]]"},
        {PROTOCOL_TRANSACTION, "[[[0 'b.n']] [[PUT ['b.k' '3']] [PUT ['b.l' '1']]]]"},
    };
    const int kind = _i % 4;
    const bool frees = _i < 4, is_batch = kind == 1 || kind == 2;
    s_limit_keys (3);
    s_world->renews = true;
    cross_call_t *call = cross_world_call (s_world, writes[kind].operation, writes[kind].body);
    call->home = 2;
    cross_world_send (s_world, 1, call);
    cross_world_run (s_world, 0);
    ck_assert (call->is_pending);
    ck_assert_uint_eq (s_node (s_two, "b.k")->version, 1);
    if (frees) {
        ck_assert_int_eq (kv_apply_text (s_two, DTKV_REMOTE_SET, "[<[3 'b.n' 0 0]>]"), 0);
    }
    for (uint32_t group = 2; group <= 3; group++) {
        ck_assert_uint_eq (s_world->count, 0);
        cross_coordinator_renewed (s_world->nodes[1].coordinator, group, s_world->renewing[group]);
        cross_world_run (s_world, 0);
    }
    ck_assert_int_eq (call->code, frees || is_batch ? 0 : DTKV_OVER_QUOTA);
    ck_assert_int_eq (s_node (s_two, "b.l") != NULL, frees);
    ck_assert_uint_eq (s_node (s_two, "b.k")->version, 1 + (is_batch || (frees && kind > 0)));
}
END_TEST

// Group 2 still counts two keys that group 3 has removed. The write needs that space, and also the key that
// it removes there itself. In the second case, it needs one more.
START_TEST (new_figures_count_together_with_what_the_transaction_frees)
{
    static const char *const writes[] = {
        "[[] [[REMOVE ['b.n.k']] [PUT ['b.l' '1']] [PUT ['b.m' '1']]]]",
        "[[] [[REMOVE ['b.n.k']] [PUT ['b.l' '1']] [PUT ['b.m' '1']] [PUT ['b.n.l' '1']]]]",
    };
    s_limit_keys (4);
    ck_assert_int_eq (kv_apply_text (s_two, DTKV_REMOTE_SET, "[<[3 'b.n' 3 6]>]"), 0);
    s_world->renews = true;
    cross_call_t *call = cross_world_call (s_world, PROTOCOL_TRANSACTION, writes[_i]);
    call->home = 2;
    cross_world_send (s_world, 1, call);
    cross_world_run (s_world, 0);
    ck_assert (call->is_pending);
    ck_assert_int_eq (kv_apply_text (s_two, DTKV_REMOTE_SET, "[<[3 'b.n' 1 2]>]"), 0);
    for (uint32_t group = 2; group <= 3; group++) {
        cross_coordinator_renewed (s_world->nodes[1].coordinator, group, s_world->renewing[group]);
    }
    cross_world_run (s_world, 0);
    ck_assert (!call->is_pending);
    ck_assert_int_eq (call->code, _i ? DTKV_OVER_QUOTA : 0);
    ck_assert_int_eq (s_node (s_two, "b.m") != NULL, !_i);
    ck_assert_int_eq (s_node (s_three, "b.n.k") != NULL, _i);
}
END_TEST

static const char *s_sources (kv_fixture_t *group, uint32_t kind, const char *path, uint32_t count)
{
    dt_buffer_clear (&group->reply);
    msgpack_write_array (&group->reply, 3 * count);
    dtkv_exchange_sources (dtkv_store_tree (group->store), kind,
                           (msgpack_slice_t){(const uint8_t *) path, strlen (path)}, &group->reply);
    ck_assert (count > 0 || group->reply.bytes == 1);
    return kv_reply (group);
}

START_TEST (a_renewal_follows_only_the_links_of_its_quota_and_never_turns_back)
{
    s_limit_keys (3);
    ck_assert_str_eq (s_sources (s_two, DTKV_SOURCES_OF_WRITE, "b.k", 1), "[0 3 \"b.n\"]");
    ck_assert_str_eq (s_sources (s_two, DTKV_LINK_USAGE, "b", 1), "[0 3 \"b.n\"]");
    ck_assert_str_eq (s_sources (s_two, DTKV_LINK_BOUND, "b.n", 0), "[]");
    ck_assert_str_eq (s_sources (s_three, DTKV_SOURCES_OF_WRITE, "b.n.k", 1), "[1 2 \"b.n\"]");
    ck_assert_str_eq (s_sources (s_three, DTKV_SOURCES_OF_WRITE, "b", 1), "[1 2 \"b.n\"]");
    ck_assert_str_eq (s_sources (s_three, DTKV_SOURCES_OF_WRITE, "c.k", 0), "[]");
    ck_assert_str_eq (s_sources (s_three, DTKV_LINK_USAGE, "b.n", 0), "[]");
}
END_TEST

START_TEST (a_directory_above_a_mount_point_is_told_why_it_gets_no_time_to_live)
{
    ck_assert_int_eq (s_do_in_two (PROTOCOL_MKDIR_TEMP, "['b' 1000 512]"), DTKV_MOUNT_POINT);
    ck_assert_ptr_nonnull (strstr (s_world->calls[0].text, "move-subtree PATH --to parent"));
}
END_TEST

START_TEST (a_running_move_refuses_no_compare_and_set_on_its_directory)
{
    MUST (s_one, SUBTREE_MOVE, "['a' 3 0 7]");
    EXPECT (COMPARE_AND_SET, "['a' 0 nil 'x']", CAS_MISMATCH);
    EXPECT (COMPARE_AND_SET, "['a' 0 'x' nil]", CAS_MISMATCH);
    EXPECT (COMPARE_AND_SET, "['a' 1 1 nil]", BUSY);
    MUST (s_one, SUBTREE_CANCEL, "[7]");
}
END_TEST

START_TEST (a_guard_in_any_group_fences_all_of_them)
{
    static const char *const writes[] = {"REMOVE ['b' 4]", "MOVE ['b' 'a.b']",
                                         "PATCH ['' nil nil [[3 'b']]]"};
    char body[96];
    s_open_session (s_three);
    MUST (s_three, LOCK, "['c.lock' 0 0]");
    s_three->context.session_id = 0;
    const unsigned token = (unsigned) s_three->outcome.index;
    snprintf (body, sizeof body, "[[['c.lock' %u]] %s]", token + 1, writes[_i]);
    EXPECT (GUARDED, body, FENCED);
    s_assert_untouched ();
    snprintf (body, sizeof body, "[[['c.lock' %u]] %s]", token, writes[_i]);
    EXPECT (GUARDED, body, SUCCESS);
    ck_assert_ptr_null (s_node (s_three, "b.n.k"));
}
END_TEST

static uint64_t s_digest (const kv_fixture_t *group, const char *path)
{
    const dtkv_node_t *node = s_node (group, path);
    return protocol_patch_digest (path, strlen (path), node->modify_index, dtkv_node_value (node),
                                  node->value_bytes);
}

START_TEST (a_digest_notices_any_change_in_any_group)
{
    static const struct {
        uint16_t operation;
        const char *body;
    } changes[] = {{PROTOCOL_GET, "['b.n.k']"},
                   {PROTOCOL_PUT, "['b.n.k' '3']"},
                   {PROTOCOL_REMOVE, "['b.n.k']"},
                   {PROTOCOL_MKDIR, "['b.n.d']"},
                   {PROTOCOL_REMOVE, "['b.k']"}};
    char body[96];
    const uint64_t digest = s_digest (s_two, "b") + s_digest (s_two, "b.k") +
                            s_digest (s_three, "b.n") + s_digest (s_three, "b.n.k");
    snprintf (body, sizeof body, "['b' nil %" PRIu64 " [[0 'x' '1']]]", digest);
    (void) cross_world_do (s_world, changes[_i].operation, changes[_i].body);
    ck_assert_int_eq (cross_world_do (s_world, PROTOCOL_PATCH, body), _i ? DTKV_CAS_MISMATCH : 0);
    ck_assert_int_eq (s_node (s_two, "b.x") == NULL, _i > 0);
}
END_TEST

START_TEST (a_mounted_group_gets_the_message_of_a_patch)
{
    cross_call_t *call =
        cross_world_call (s_world, PROTOCOL_PATCH, "['' 'why' nil [[0 'c.k' '1']]]");
    cross_world_send (s_world, 1, call);
    cross_world_run (s_world, DTKV_CROSS_COMMIT);
    const dtkv_hold_t *hold = dtkv_holds_at (&dtkv_store_tree (s_three->store)->cross->holds, 0);
    const msgpack_slice_t message =
        dtkv_patch_message ((uint16_t) hold->operation, hold->body.data, hold->body.bytes);
    ck_assert_uint_eq (message.bytes, 3);
    ck_assert_mem_eq (message.data, "why", 3);
}
END_TEST

START_TEST (a_running_move_delays_only_what_removes_its_directory)
{
    MUST (s_three, MKDIR, "['b.n.d']");
    MUST (s_three, SUBTREE_MOVE, "['b.n.d' 4 0 77]");
    EXPECT (REMOVE, "['b' 4]", BUSY);
    EXPECT (MOVE, "['b' 'a.b']", BUSY);
    EXPECT (PATCH, "['b' nil nil [[3 'n.d']]]", BUSY);
    EXPECT (PATCH, "['b' nil nil [[0 'k' '4'] [0 'n.d.k' '4'] [0 'n.k' '4']]]", SUCCESS);
    MUST (s_three, SUBTREE_CANCEL, "[77]");
    EXPECT (REMOVE, "['b' 4]", SUCCESS);
}
END_TEST

START_TEST (no_move_begins_in_a_directory_whose_removal_is_promised)
{
    MUST (s_three, MKDIR, "['b.n.d']");
    cross_world_send (s_world, 1, cross_world_call (s_world, PROTOCOL_REMOVE, "['b' 4]"));
    cross_world_run (s_world, DTKV_CROSS_COMMIT);
    ck_assert_int_eq (kv_apply_text (s_three, PROTOCOL_SUBTREE_MOVE, "['b.n.d' 4 0 77]"),
                      DTKV_BUSY);
    // The home has let go of the path already, so a new directory could be moved in.
    ck_assert_int_eq (kv_read_text (s_three, PROTOCOL_SUBTREE_CHECK, "['b.n.new' 1 3 0]"),
                      DTKV_CHANGE_BUSY);
}
END_TEST

START_TEST (a_group_that_is_no_longer_mounted_keeps_its_keys)
{
    EXPECT (BATCH_GET, "[['a' 'b.k' 'b.n.k']]", SUCCESS);
    MUST (s_two, UNMOUNT, "['b.n']");
    EXPECT (REMOVE, "['b' 4]", SUCCESS);
    ck_assert_ptr_nonnull (s_node (s_three, "b.n.k"));
}
END_TEST

START_TEST (a_mount_point_that_the_coordinator_does_not_know_is_not_abandoned)
{
    EXPECT (BATCH_GET, "[['a' 'b.k' 'b.n.k']]", SUCCESS);
    MUST (s_two, MOUNT, "['b.o' 3]");
    MUST (s_three, PUT, "['b.o.k' '1' 1]");
    EXPECT (MOVE, "['b' 'a.b']", SUCCESS);
    ck_assert_ptr_nonnull (s_node (s_one, "a.b.o.k"));
    ck_assert_ptr_null (s_node (s_three, "b.o.k"));
}
END_TEST

START_TEST (a_nested_removal_is_refused_only_if_a_later_operation_depends_on_it)
{
    EXPECT (TRANSACTION,
            "[[] [[TRANSACTION <[[[0 'a']] [[REMOVE ['b' 4]]]]>] [PUT ['b.k' '1' 1]]]]",
            SPANS_GROUPS);
    s_assert_untouched ();
    EXPECT (
        TRANSACTION,
        "[[] [[TRANSACTION <[[[0 'a']] [[REMOVE ['b' 4]] [PUT ['b' '1']]]]>] [PUT ['c.k' '1']]]]",
        SUCCESS);
    ck_assert_uint_eq (s_node (s_one, "b")->flags, 0);
}
END_TEST

START_TEST (sequential_names_continue_in_a_directory_that_has_moved)
{
    ck_assert_int_eq (kv_remove (s_three, "b.n.k", 0), 0);
    MUST (s_three, PUT, "['b.n.k' '3']");
    EXPECT (MOVE, "['b.n' 'a.n']", SUCCESS);
    EXPECT (PUT, "['a.n.s' 'v' 1024]", SUCCESS);
    ck_assert_str_eq (kv_reply (s_one), "\"a.n.s00000000000000000004\"");
}
END_TEST

// The reply comes from the trial, and the key from the commit. The directory is new, or was made again.
START_TEST (a_sequential_name_across_groups_is_the_one_that_is_reported)
{
    dtkv_store_tell_level (s_two->store, DT_LEVEL_ONLY_FORWARD);
    ck_assert_int_eq (kv_remove (s_two, "b.k", 0), 0);
    if (_i > 0) {
        MUST (s_two, MKDIR, "['b.q']");
    }
    if (_i > 1) {
        MUST (s_two, RAISE_INDEX, "[3000000000000]");
    }
    EXPECT (TRANSACTION, "[[] [[PUT ['a.k' '1']] [PUT ['b.q.s' 'v' 1025]]]]", SUCCESS);
    char path[32];
    (void) snprintf (path, sizeof path, "%.25s", strstr (kv_reply (s_one), "b.q.s"));
    ck_assert_ptr_nonnull (s_node (s_two, path));
    ck_assert (_i == 0 || strcmp (path, "b.q.s00000000000000000001") > 0);
}
END_TEST

START_TEST (too_large_a_move_says_so_and_changes_nothing)
{
    static char value[1000 * 1000];
    memset (value, 'v', sizeof value - 1);
    for (char name[] = "b.n.0"; name[4] < '4'; name[4]++) {
        ck_assert_int_eq (kv_put (s_three, name, value, 0), 0);
    }
    EXPECT (MOVE, "['b' 'a.b']", BATCH_TOO_LARGE);
    ck_assert_ptr_nonnull (strstr (s_world->calls[0].text, "3 MiB"));
    s_assert_untouched ();
}
END_TEST

START_TEST (a_transaction_does_not_read_past_a_mount_point_silently)
{
    EXPECT (TRANSACTION, "[[] [[LIST ['b']] [LIST ['b.n' 4]]]]", SUCCESS);
    // The value of the mount point `b.n` is "3", but a directory has no value.
    char body[96];
    snprintf (body, sizeof body, "[[[9 'b' [%d 0 '3' 'n' 'o']]] []]", DTKV_WHAT_VALUE);
    EXPECT (TRANSACTION, body, SUCCESS);
    ck_assert_str_eq (kv_reply (s_one), "[false []]");
    snprintf (body, sizeof body, "[[[9 'b' [%d 1 0 'a' 'z']]] []]", DTKV_WHAT_MODIFY_INDEX);
    EXPECT (TRANSACTION, body, MOUNT_POINT);
    snprintf (body, sizeof body, "[[[9 'b' [%d 1 0 'a' 'n']]] []]", DTKV_WHAT_MODIFY_INDEX);
    EXPECT (TRANSACTION, body, SUCCESS);
    EXPECT (RANGE_REMOVE, "['b' 'a' 'z']", SUCCESS);
    ck_assert_str_eq (kv_reply (s_one), "[[] nil 1]");
    ck_assert_ptr_nonnull (s_node (s_two, "b.n"));
}
END_TEST

START_TEST (the_types_of_a_directory_stay_as_they_were_at_the_vote)
{
    MUST (s_two, PUT, "['b.%types' 'x']");
    cross_world_send (s_world, 1,
                      cross_world_call (s_world, PROTOCOL_TRANSACTION,
                                        "[[] [[PUT ['a.k' '1']] [REMOVE ['b.%types']]]]"));
    cross_world_run (s_world, DTKV_CROSS_COMMIT);
    ck_assert_int_eq (kv_remove (s_two, "b.k", 0), DTKV_BUSY);
}
END_TEST

// `b` is not empty, so it is left out. After _i steps, `c` gets a quota, which may leave it out too.
START_TEST (a_batch_ends_whenever_an_earlier_item_begins_to_fail)
{
    cross_call_t *call = cross_world_call (s_world, PROTOCOL_BATCH_REMOVE, "[['c' 'b'] 0]");
    cross_world_send (s_world, 1, call);
    for (int step = 0; step < _i && s_world->count > 0; step++) {
        cross_world_deliver (s_world, 0);
    }
    (void) kv_apply_text (s_three, PROTOCOL_PUT, "['@quota.c' 'keys 5' 1]");
    cross_world_settle (s_world);
    ck_assert (!call->is_pending);
    s_assert_untouched ();
}
END_TEST

START_TEST (an_owned_key_in_the_home_may_precede_a_move)
{
    MUST (s_one, PUT, "['a.k' '1']");
    EXPECT (TRANSACTION, "[[] [[PUT_TEMP ['a.o' '1' 0 128]] [MOVE ['a.k' 'b.new']]]]", SUCCESS);
    ck_assert_ptr_nonnull (s_node (s_one, "a.o"));
    ck_assert_ptr_nonnull (s_node (s_two, "b.new"));
}
END_TEST

START_TEST (pieces_cannot_multiply_a_request_without_limit)
{
    char body[256];
    for (int i = 0; i < 100; i++) {
        snprintf (body, sizeof body, "['a.%0200d' 2]", i);
        MUST (s_one, MOUNT, body);
    }
    dt_buffer_t lists = {0};
    dt_buffer_printf (&lists, "[[] [[PUT ['c.k' '1']]");
    for (int i = 0; i < 500; i++) {
        dt_buffer_printf (&lists, " [LIST ['a' 4]]");
    }
    dt_buffer_append (&lists, "]]", 3);
    EXPECT (TRANSACTION, (const char *) lists.data, SPANS_GROUPS);
    ck_assert_ptr_nonnull (strstr (s_world->calls[s_world->calls_count - 1].text, "at most 8 MiB"));
    dt_buffer_deinit (&lists);
}
END_TEST

START_TEST (a_removal_that_reaches_too_far_is_told_its_limit)
{
    char body[64];
    for (int i = 0; i < (_i ? 4097 : 255); i++) {
        snprintf (body, sizeof body, "['a.m%d' %d]", i, _i ? 2 : 10 + i);
        MUST (s_one, MOUNT, body);
    }
    EXPECT (REMOVE, "['a' 4]", SPANS_GROUPS);
    ck_assert_ptr_nonnull (strstr (s_world->calls[s_world->calls_count - 1].text,
                                   _i ? "at most 4096 mount points" : "at most 255 groups"));
}
END_TEST

START_TEST (no_client_can_send_a_piece)
{
    static const struct {
        uint16_t operation;
        const char *body;
    } requests[] = {
        {PROTOCOL_REMOVE, "['b' [1 0 ''] 4]"},
        {PROTOCOL_MOVE, "['a' 'x' [3 0 ''] 0]"},
        {PROTOCOL_PATCH, "['a' [4 0 ''] nil nil []]"},
        {PROTOCOL_TRANSACTION, "[[] [[PATCH ['a' nil nil []]]]]"},
        {PROTOCOL_TRANSACTION, "[[] [] [[REMOVE ['.' [1 0 ''] 4]]]]"},
        {PROTOCOL_GUARDED,
         "[[['l' 1]] TRANSACTION [[] [[TRANSACTION <[[] [[REMOVE ['b' [2 0 ''] 4]]]]>]]]]"},
    };
    dt_buffer_t body = {0};
    kv_pack (&body, requests[_i].body);
    ck_assert_int_eq (
        dtkv_operation_admit (requests[_i].operation, body.data, body.bytes, &DTKV_LIMITS_DEFAULT),
        DTKV_CLIENT_REQ_ERROR);
    dt_buffer_deinit (&body);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_cross_trees");
    TCase *tcase = tcase_create ("trees");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_removed_directory_leaves_marks_that_send_clients_back);
    tcase_add_loop_test (tcase, indexes_of_a_removed_path_do_not_run_backwards, 0, 2);
    tcase_add_test (tcase, a_lock_in_a_mounted_group_refuses_the_whole);
    tcase_add_loop_test (tcase, a_removal_does_not_strand_a_quota_or_kept_versions, 0, 2);
    tcase_add_test (tcase, a_move_cannot_exceed_the_quota_of_its_destination);
    tcase_add_test (tcase, a_full_quota_admits_what_adds_nothing_across_groups);
    tcase_add_loop_test (tcase, only_a_removal_below_the_quota_makes_space_in_it, 0, 4);
    tcase_add_test (tcase, parts_share_what_a_quota_has_left);
    tcase_add_test (tcase, no_group_takes_more_than_the_whole_quota);
    tcase_add_loop_test (tcase, a_quota_refuses_only_after_the_figures_have_been_renewed, 0, 8);
    tcase_add_loop_test (tcase, new_figures_count_together_with_what_the_transaction_frees, 0, 2);
    tcase_add_test (tcase, a_renewal_follows_only_the_links_of_its_quota_and_never_turns_back);
    tcase_add_test (tcase, a_directory_above_a_mount_point_is_told_why_it_gets_no_time_to_live);
    tcase_add_test (tcase, a_running_move_refuses_no_compare_and_set_on_its_directory);
    tcase_add_loop_test (tcase, a_guard_in_any_group_fences_all_of_them, 0, 3);
    tcase_add_loop_test (tcase, a_digest_notices_any_change_in_any_group, 0, 5);
    tcase_add_test (tcase, a_mounted_group_gets_the_message_of_a_patch);
    tcase_add_test (tcase, a_running_move_delays_only_what_removes_its_directory);
    tcase_add_test (tcase, no_move_begins_in_a_directory_whose_removal_is_promised);
    tcase_add_test (tcase, a_group_that_is_no_longer_mounted_keeps_its_keys);
    tcase_add_test (tcase, a_mount_point_that_the_coordinator_does_not_know_is_not_abandoned);
    tcase_add_test (tcase, a_nested_removal_is_refused_only_if_a_later_operation_depends_on_it);
    tcase_add_test (tcase, sequential_names_continue_in_a_directory_that_has_moved);
    tcase_add_loop_test (tcase, a_sequential_name_across_groups_is_the_one_that_is_reported, 0, 3);
    tcase_add_test (tcase, too_large_a_move_says_so_and_changes_nothing);
    tcase_add_test (tcase, a_transaction_does_not_read_past_a_mount_point_silently);
    tcase_add_test (tcase, the_types_of_a_directory_stay_as_they_were_at_the_vote);
    tcase_add_loop_test (tcase, a_batch_ends_whenever_an_earlier_item_begins_to_fail, 0, 40);
    tcase_add_test (tcase, an_owned_key_in_the_home_may_precede_a_move);
    tcase_add_loop_test (tcase, a_removal_that_reaches_too_far_is_told_its_limit, 0, 2);
    tcase_add_test (tcase, pieces_cannot_multiply_a_request_without_limit);
    tcase_add_loop_test (tcase, no_client_can_send_a_piece, 0, 6);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
