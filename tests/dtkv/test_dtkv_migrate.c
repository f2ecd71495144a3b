// The move of a subtree, fact by fact.

#include <check.h>
#include <signal.h>
#include <stdio.h>

#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "tests/dtkv/kv_move.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

static kv_move_t s_move;
static kv_fixture_t *const s_source = &s_move.source;
static kv_fixture_t *const s_target = &s_move.target;

static void s_setup (void)
{
    kv_move_init (&s_move, &DTKV_LIMITS_DEFAULT);
    s_source->context.index = 1000;
    kv_put (s_source, "a.k", "v", PROTOCOL_FLAG_PARENTS);
}

static void s_teardown (void)
{
    kv_move_deinit (&s_move);
}

static int s_step (kv_fixture_t *group, uint32_t kind)
{
    return kv_move_step (group, (dtkv_step_t){.kind = kind});
}

static void s_assert_refused (kv_fixture_t *group, const char *body, const char *words)
{
    ck_assert_int_eq (kv_read_text (group, PROTOCOL_SUBTREE_CHECK, body), DTKV_BAD_CHANGE);
    ck_assert_msg (strstr (dtkv_store_why (group->store), words), "%s",
                   dtkv_store_why (group->store));
}

START_TEST (one_group_at_most_serves_the_subtree)
{
    kv_move_begin (&s_move);
    kv_move_page (&s_move, 4096);
    ck_assert_int_eq (kv_put (s_source, "a.k", "w", 0), DTKV_SUCCESS_OVERWRITE);
    ck_assert_int_eq (kv_get (s_target, "a.k", 0), DTKV_MOVED);
    kv_move_freeze (&s_move);
    ck_assert_int_eq (kv_put (s_source, "a.k", "x", 0), DTKV_BUSY);
    ck_assert_int_eq (kv_put (s_source, "ab", "x", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_get (s_source, "a.k", 0), DTKV_SUCCESS);
    kv_move_switch (&s_move);
    ck_assert_int_eq (kv_put (s_source, "a.k", "x", 0), DTKV_MOVED);
    ck_assert_str_eq (kv_reply (s_source), "[\"a\" 2]");
    ck_assert_int_eq (kv_put (s_target, "a.k", "x", 0), DTKV_MOVED);
    ck_assert_uint_eq (dtkv_store_nodes (s_source->store), 2);
    kv_move_attach (&s_move);
    kv_move_attach (&s_move);
    ck_assert_int_eq (kv_get (s_target, "a.k", 0), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (s_target), "[0 \"w\"]");
}
END_TEST

static void s_put_many (const char *directory, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        char path[32];
        snprintf (path, sizeof path, "%s.%u", directory, i);
        kv_put (s_source, path, "v", PROTOCOL_FLAG_PARENTS);
    }
}

static bool s_has_export (void)
{
    return dtkv_store_tree (s_source->store)->observe != NULL;
}

START_TEST (a_removal_during_the_copy_reaches_the_target)
{
    s_put_many ("a.range", 300);
    s_put_many ("a.tree", 300);
    s_put_many ("outside", 20000);
    kv_move_begin (&s_move);
    kv_move_page (&s_move, 1024 * 1024);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_RANGE_REMOVE, "['a.range' nil nil]"), 0);
    ck_assert_int_eq (kv_remove (s_source, "a.tree", PROTOCOL_FLAG_RECURSIVE), DTKV_SUCCESS);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_RANGE_REMOVE, "['outside' nil nil]"), 0);
    ck_assert_uint_eq (dtkv_store_tree (s_source->store)->unswept, 20000);
    kv_move_freeze (&s_move);
    kv_move_switch (&s_move);
    kv_move_attach (&s_move);
    ck_assert_uint_eq (dtkv_store_nodes (s_target->store), 3); // a, a.k and a.range
}
END_TEST

START_TEST (a_very_large_removal_ends_the_copy_instead_of_noting_each_path)
{
    s_put_many ("a.range", 20000);
    kv_move_begin (&s_move);
    ck_assert (s_has_export ());
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_RANGE_REMOVE, "['a.range' nil nil]"), 0);
    ck_assert_uint_eq (dtkv_store_tree (s_source->store)->unswept, 20000);
    ck_assert (!s_has_export ());
}
END_TEST

START_TEST (indexes_in_the_target_are_above_the_switch)
{
    kv_move_all (&s_move);
    kv_put (s_target, "a.k", "w", 0);
    ck_assert_uint_gt (s_target->outcome.index,
                       dtkv_store_tree (s_source->store)->migration->departure.switch_index);
    ck_assert_uint_eq (dtkv_store_log_index (s_target->store), s_target->context.index);
}
END_TEST

START_TEST (a_freeze_ends_by_itself_and_then_cannot_switch)
{
    kv_move_begin (&s_move);
    kv_move_freeze (&s_move);
    ck_assert_uint_eq (dtkv_store_due_ms (s_source->store), 3000);
    kv_clock (s_source, 3000);
    ck_assert_int_eq (kv_put (s_source, "a.new", "x", 0), DTKV_SUCCESS);
    ck_assert_int_eq (s_step (s_source, DTKV_STEP_FREEZE), DTKV_SUCCESS);
    const dtkv_step_t late = {.kind = DTKV_STEP_SWITCH,
                              .frozen_index = s_move.progress.frozen_index};
    ck_assert_int_eq (kv_move_step (s_source, late), DTKV_NOT_FOUND);
}
END_TEST

START_TEST (a_repeated_write_gets_its_reply_and_a_refused_one_is_not_kept)
{
    kv_session (s_source, PROTOCOL_SESSION_OPEN, 60000);
    s_source->context.session_id = s_source->outcome.index;
    s_source->context.session_seq = 1;
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_INCREMENT, "['a.n' 5]"), DTKV_SUCCESS);
    s_source->context.session_seq = 0;
    kv_move_begin (&s_move);
    kv_move_freeze (&s_move);
    s_source->context.session_seq = 2;
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_INCREMENT, "['a.n' 5]"), DTKV_BUSY);
    kv_move_switch (&s_move);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_INCREMENT, "['a.n' 5]"), DTKV_MOVED);
    s_source->context.session_seq = 1;
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_INCREMENT, "['a.n' 5]"), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (s_source), "[5]");
}
END_TEST

START_TEST (a_key_keeps_its_time_to_live_by_the_targets_clock)
{
    s_target->context.cluster_time_ms = 500000;
    kv_put_temp (s_source, "a.t", "v", 8000, 0);
    kv_clock (s_source, 4000);
    kv_move_all (&s_move);
    ck_assert_uint_eq (dtkv_store_due_ms (s_target->store), 505000);
    kv_clock (s_target, 505000);
    ck_assert_int_eq (kv_get (s_target, "a.t", 0), DTKV_NOT_FOUND);
}
END_TEST

START_TEST (only_the_source_lets_a_copied_key_expire)
{
    kv_mkdir_temp (s_source, "a.t", 8000, 0);
    kv_put (s_source, "a.t.k", "v", 0);
    kv_move_begin (&s_move);
    kv_move_page (&s_move, 4096);
    kv_clock (s_target, 20000);
    kv_update_ttl (s_source, "a.t", 60000);
    kv_move_freeze (&s_move);
    kv_move_switch (&s_move);
    kv_move_attach (&s_move);
    ck_assert_int_eq (kv_get (s_target, "a.t.k", 0), DTKV_SUCCESS);
}
END_TEST

START_TEST (quotas_and_mount_points_in_the_subtree_move_with_it)
{
    kv_apply_text (s_source, PROTOCOL_MOUNT, "['a.m' 9]");
    kv_put (s_source, "@quota.a", "keys 2\n", PROTOCOL_FLAG_PARENTS);
    kv_put (s_source, "@quota.ab", "keys 2\n", 0);
    kv_move_all (&s_move);
    ck_assert_int_eq (kv_put (s_target, "a.new", "v", 0), DTKV_OVER_QUOTA);
    ck_assert_int_eq (kv_get (s_target, "a.m.k", 0), DTKV_MOVED);
    ck_assert_str_eq (kv_reply (s_target), "[\"a.m\" 9]");
    ck_assert_int_eq (kv_get (s_target, "@quota.ab", 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_get (s_source, "@quota.a", 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_get (s_source, "@quota.ab", 0), DTKV_SUCCESS);
}
END_TEST

START_TEST (the_directory_stays_in_place_until_its_old_copy_is_deleted)
{
    kv_move_begin (&s_move);
    ck_assert_int_eq (kv_remove (s_source, "a", PROTOCOL_FLAG_RECURSIVE), DTKV_MOUNT_POINT);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_MOVE, "['a' 'b']"), DTKV_MOUNT_POINT);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_MOUNT, "['a' 9 4]"), DTKV_MOUNT_POINT);
    ck_assert_int_eq (kv_mkdir_temp (s_source, "a", 5, PROTOCOL_FLAG_CONVERT), DTKV_MOUNT_POINT);
    ck_assert_int_eq (kv_apply_text (s_target, PROTOCOL_UNMOUNT, "['a']"), DTKV_MOUNT_POINT);
    kv_move_freeze (&s_move);
    kv_move_switch (&s_move);
    ck_assert_int_eq (s_step (s_source, DTKV_STEP_FINISH), DTKV_SUCCESS);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_UNMOUNT, "['a']"), DTKV_MOUNT_POINT);
    kv_clock (s_source, dtkv_store_due_ms (s_source->store));
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_UNMOUNT, "['a']"), DTKV_SUCCESS);
}
END_TEST

START_TEST (large_removals_take_many_entries)
{
    for (int i = 0; i < 20000; i++) {
        char path[32];
        snprintf (path, sizeof path, "a.big.d%d.k%d", i % 4, i);
        kv_put (s_source, path, "v", PROTOCOL_FLAG_PARENTS);
    }
    kv_move_begin (&s_move);
    kv_move_page (&s_move, 1 << 22);
    for (int i = 0; i < 4; i++) {
        char path[32];
        snprintf (path, sizeof path, "a.big.d%d", i);
        kv_remove (s_source, path, PROTOCOL_FLAG_RECURSIVE);
    }
    kv_remove (s_source, "a.big", 0);
    const uint64_t before = s_target->context.index;
    kv_move_page (&s_move, 4096);
    ck_assert_uint_eq (s_target->context.index, before + 2);
    ck_assert_uint_eq (dtkv_store_tree (s_target->store)->hidden.top->descendants, 1);
}
END_TEST

START_TEST (a_cancelled_move_leaves_nothing_in_the_target)
{
    kv_move_begin (&s_move);
    kv_move_freeze (&s_move);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_SUBTREE_CANCEL, "[78]"), DTKV_CHANGE_BUSY);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_SUBTREE_CANCEL, "[77]"), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (s_source, "a.k", "w", 0), DTKV_SUCCESS_OVERWRITE);
    ck_assert_int_eq (s_step (s_source, DTKV_STEP_FREEZE), DTKV_NOT_FOUND);
    ck_assert_int_eq (s_step (s_target, DTKV_STEP_DISCARD), DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_move_step (s_target, (dtkv_step_t){.kind = DTKV_STEP_DISCARD, .page = 1}),
                      0);
    kv_clock (s_target, dtkv_store_due_ms (s_target->store));
    ck_assert_uint_eq (dtkv_store_tree (s_target->store)->table.nodes, 0);
    ck_assert_int_eq (s_step (s_target, DTKV_STEP_ATTACH), DTKV_NOT_FOUND);
}
END_TEST

static void s_raise_level (kv_fixture_t *group)
{
    dtkv_store_agree (group->store, &(dtkv_agreed_t){.quotas = true, .has_level_11 = true});
}

START_TEST (a_deleted_copy_takes_only_the_directories_that_its_move_has_made)
{
    static const struct {
        const char *before, *meanwhile; // What a client creates.
        uint64_t left;
    } cases[] = {
        {NULL, NULL, 3}, {NULL, NULL, 0}, {"x", NULL, 1}, {"x.y.z.a", NULL, 4}, {NULL, "x.y.b", 3}};
    if (_i > 0) {
        s_raise_level (s_target);
    }
    if (cases[_i].before) {
        kv_mkdir (s_target, cases[_i].before, PROTOCOL_FLAG_PARENTS);
    }
    dt_buffer_clear (&s_target->body);
    dtkv_step_write (&(dtkv_step_t){.kind = DTKV_STEP_OPEN,
                                    .attempt = KV_ATTEMPT,
                                    .groups = {KV_SOURCE, KV_TARGET, 0},
                                    .path = {(const uint8_t *) "x.y.z.a", 7}},
                     &s_target->body);
    ck_assert_int_eq (kv_apply (s_target, DTKV_STEP), DTKV_SUCCESS);
    kv_move_check_snapshot (s_target->store);
    if (cases[_i].meanwhile) {
        kv_mkdir (s_target, cases[_i].meanwhile, 0);
    }
    ck_assert_int_eq (s_step (s_target, DTKV_STEP_DISCARD), DTKV_SUCCESS);
    kv_clock (s_target, dtkv_store_due_ms (s_target->store));
    ck_assert_uint_eq (dtkv_store_nodes (s_target->store), cases[_i].left);
}
END_TEST

START_TEST (the_line_is_bounded_and_needs_the_level)
{
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_SUBTREE_MOVE, "['@line.a' 2 0 1]"),
                      DTKV_BAD_CHANGE);
    ck_assert_int_eq (s_step (s_source, DTKV_STEP_DEQUEUE), DTKV_CLIENT_REQ_ERROR);
    s_raise_level (s_source);
    for (int i = 0; i < 2 * (PROTOCOL_LINE_MOVES_MAX + 1); i++) {
        char body[32];
        snprintf (body, sizeof body, "['@line.a' 2 0 %d]", 1 + i / 2);
        ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_SUBTREE_MOVE, body),
                          i / 2 < PROTOCOL_LINE_MOVES_MAX ? DTKV_SUCCESS : DTKV_CHANGE_BUSY);
    }
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_SUBTREE_CANCEL, "[3]"), DTKV_SUCCESS);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_SUBTREE_MOVE, "['@line.a' 2 0 99]"), 0);
}
END_TEST

START_TEST (a_cancel_may_come_first_but_not_after_the_switch)
{
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_SUBTREE_CANCEL, "[5]"), DTKV_SUCCESS);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_SUBTREE_MOVE, "['a' 2 0 5]"), DTKV_SUCCESS);
    kv_move_begin (&s_move);
    kv_move_freeze (&s_move);
    kv_move_switch (&s_move);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_SUBTREE_CANCEL, "[77]"), DTKV_BAD_CHANGE);
    ck_assert_int_eq (s_step (s_source, DTKV_STEP_FAIL), DTKV_NOT_FOUND);
}
END_TEST

START_TEST (refusals_name_their_cause)
{
    kv_mkdir_temp (s_source, "t", 5000, 0);
    s_assert_refused (s_source, "['' 1 2 0]", "root");
    s_assert_refused (s_source, "['@quota' 1 2 0]", "begin with @");
    s_assert_refused (s_source, "['none' 1 2 0]", "does not exist");
    s_assert_refused (s_source, "['a.k' 1 2 0]", "permanent directory");
    s_assert_refused (s_source, "['t' 1 2 0]", "permanent directory");
    s_assert_refused (s_source, "['a' 1 1 0]", "already in that group");
    kv_mkdir (s_target, "a.empty", PROTOCOL_FLAG_PARENTS);
    kv_put (s_target, "v", "v", 0);
    kv_apply_text (s_target, PROTOCOL_MOUNT, "['m' 9]");
    s_assert_refused (s_target, "['a' 1 2 0]", "already holds data");
    s_assert_refused (s_target, "['v.x' 1 2 0]", "above the path");
    s_assert_refused (s_target, "['m.x' 1 2 0]", "mount point above");
    s_assert_refused (s_target, "['m' 1 2 0]", "mount point at");
    s_assert_refused (s_target, "['m' 1 2 2]", "does not mount the source");
    ck_assert_int_eq (kv_read_text (s_target, PROTOCOL_SUBTREE_CHECK, "['m' 9 2 2]"), DTKV_SUCCESS);
    kv_apply_text (s_target, PROTOCOL_MOUNT, "['a.empty' 0]");
    ck_assert_int_eq (kv_read_text (s_target, PROTOCOL_SUBTREE_CHECK, "['a' 1 2 0]"), DTKV_SUCCESS);
    kv_move_all (&s_move);
}
END_TEST

START_TEST (the_target_knows_the_past_only_from_the_freeze_on)
{
    char body[64];
    kv_put (s_source, "a.k", "w", 0);
    kv_move_all (&s_move);
    kv_put (s_target, "a.k", "x", 0);
    ck_assert_int_eq (kv_read_text (s_target, PROTOCOL_GET_AT, "['a.k' 1001]"), DTKV_COMPACTED);
    ck_assert_int_eq (kv_read_text (s_target, PROTOCOL_DIFF, "['' 1001]"), DTKV_COMPACTED);
    snprintf (body, sizeof body, "['a.k' %d]", (int) s_move.progress.frozen_index);
    ck_assert_int_eq (kv_read_text (s_target, PROTOCOL_GET_AT, body), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (s_target), "[0 \"w\"]");
}
END_TEST

START_TEST (a_subtree_that_moves_gets_no_second_move_and_no_feed)
{
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_TOPIC_SET, "['t' 1 []]"), DTKV_SUCCESS);
    kv_move_begin (&s_move);
    const uint64_t before = dtkv_store_content_digest (s_source->store);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_SUBTREE_MOVE, "['a' 3 0 78]"),
                      DTKV_CHANGE_BUSY);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_TOPIC_SOURCE, "['t' 'a']"),
                      DTKV_MOUNT_POINT);
    ck_assert_uint_eq (dtkv_store_content_digest (s_source->store), before);
}
END_TEST

// --- steps that come late, early or damaged ------------------------------------------------------

static void s_assert_ignored (kv_fixture_t *group, dtkv_step_t step, int code)
{
    const uint64_t before = dtkv_store_content_digest (group->store);
    dt_buffer_clear (&group->body);
    dtkv_step_write (&step, &group->body);
    ck_assert_int_eq (kv_apply (group, DTKV_STEP), code);
    ck_assert_uint_eq (dtkv_store_content_digest (group->store), before);
}

#define STEP(name, ...)                                                                            \
    ((dtkv_step_t){.kind = DTKV_STEP_##name, .token = KV_TOKEN, .attempt = KV_ATTEMPT, __VA_ARGS__})

START_TEST (a_step_out_of_turn_changes_nothing)
{
    kv_move_begin (&s_move);
    s_assert_ignored (s_source, STEP (SWITCH), DTKV_NOT_FOUND);
    s_assert_ignored (s_source, STEP (FINISH), DTKV_NOT_FOUND);
    s_assert_ignored (s_target, STEP (PAGE, .page = 2), DTKV_NOT_FOUND);
    s_assert_ignored (s_target, STEP (ATTACH), DTKV_CLIENT_REQ_ERROR);
    kv_move_freeze (&s_move);
    s_assert_ignored (s_source, STEP (FINISH), DTKV_NOT_FOUND);
    s_assert_ignored (s_target, STEP (PAGE, .page = 1), DTKV_SUCCESS);
    kv_move_switch (&s_move);
    s_assert_ignored (s_source, STEP (RESTART), DTKV_NOT_FOUND);
    s_assert_ignored (s_source, STEP (THAW), DTKV_NOT_FOUND);
    kv_move_attach (&s_move);
    s_assert_ignored (s_target, STEP (DISCARD, .page = 1), DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_get (s_target, "a.k", 0), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_step_of_another_move_or_attempt_changes_nothing)
{
    kv_move_begin (&s_move);
    kv_move_freeze (&s_move);
    for (uint32_t kind = DTKV_STEP_RESTART; kind <= DTKV_STEP_DISCARD; kind++) {
        const dtkv_step_t step = {.kind = kind,
                                  .token = KV_TOKEN + 1,
                                  .attempt = KV_ATTEMPT + 1,
                                  .page = 1,
                                  .frozen_index = s_move.progress.frozen_index};
        if (kind != DTKV_STEP_OPEN) {
            s_assert_ignored (kind < DTKV_STEP_OPEN ? s_source : s_target, step, DTKV_NOT_FOUND);
        }
    }
}
END_TEST

START_TEST (a_copy_that_differs_from_the_source_is_not_complete)
{
    dtkv_step_t last;
    dt_buffer_t page = {0};
    kv_move_begin (&s_move);
    ck_assert_int_eq (s_step (s_source, DTKV_STEP_FREEZE), DTKV_SUCCESS);
    ck_assert (dtkv_export_next (dtkv_store_mover (s_source->store), KV_ATTEMPT, 0, 4096, &page,
                                 &s_move.progress));
    ck_assert (dtkv_step_read (&last, (msgpack_slice_t){page.data, page.bytes}) && last.is_last);
    last.size.keys += _i == 0;
    last.size.bytes += _i == 1;
    last.appendix_digest += _i == 2;
    last.data.bytes -= _i == 3;
    ck_assert_int_eq (kv_move_step (s_target, last),
                      _i < 3 ? DTKV_BAD_CHANGE : DTKV_CLIENT_REQ_ERROR);
    ck_assert (!dtkv_store_tree (s_target->store)->migration->arrival.is_complete);
    dt_buffer_deinit (&page);
}
END_TEST

START_TEST (a_mount_point_is_repointed_only_from_the_source_and_while_no_move_uses_it)
{
    const msgpack_slice_t path = {(const uint8_t *) "a.m", 3};
    const dtkv_step_t repoint = STEP (REPOINT, .path = path, .groups = {.source = 8, .target = 9});
    s_assert_ignored (s_source, repoint, DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_MOUNT, "['a.m' 8]"), DTKV_SUCCESS);
    s_assert_ignored (s_source, STEP (REPOINT, .path = path, .groups = {.source = 7, .target = 9}),
                      DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_MOUNT, "['left' 0]"), DTKV_SUCCESS);
    dtkv_step_t at_earlier_source = repoint;
    at_earlier_source.path = (msgpack_slice_t){(const uint8_t *) "left", 4};
    s_assert_ignored (s_source, at_earlier_source, DTKV_MOVED);
    kv_move_begin (&s_move);
    kv_move_freeze (&s_move);
    s_assert_ignored (s_source, repoint, DTKV_BUSY);
    s_assert_ignored (s_source, STEP (END), DTKV_BUSY);
}
END_TEST

START_TEST (a_target_whose_quota_is_full_does_not_begin_a_copy)
{
    kv_put (s_target, "@quota./", "keys 0", PROTOCOL_FLAG_PARENTS);
    ck_assert_int_eq (s_step (s_target, DTKV_STEP_OPEN), DTKV_BAD_CHANGE);
    ck_assert_int_eq (kv_get (s_target, "a", 0), DTKV_NOT_FOUND);
}
END_TEST

START_TEST (a_subtree_that_mounts_its_target_is_noticed_before_the_switch)
{
    kv_move_t move;
    kv_move_init (&move, &DTKV_LIMITS_DEFAULT);
    kv_put (&move.source, "a.k", "v", PROTOCOL_FLAG_PARENTS);
    ck_assert_int_eq (kv_apply_text (&move.source, PROTOCOL_MOUNT, "['a.elsewhere' 3]"), 0);
    ck_assert_int_eq (kv_apply_text (&move.source, PROTOCOL_MOUNT, "['ab' 2]"), 0);
    kv_move_begin (&move);
    const dtkv_tree_t *tree = dtkv_store_tree (move.source.store);
    const msgpack_slice_t path = {(const uint8_t *) "a", 1};
    dt_buffer_t run = {0};
    dtkv_subtree_list_enclaves (tree, path, KV_TARGET, &run);
    ck_assert_uint_eq (run.bytes, 0);
    ck_assert_int_eq (kv_apply_text (&move.source, PROTOCOL_MOUNT, "['a.target' 2]"), 0);
    dtkv_subtree_list_enclaves (tree, path, KV_TARGET, &run);
    ck_assert_uint_eq (run.bytes, 2 + strlen ("a.target"));
    dt_buffer_deinit (&run);
    kv_move_deinit (&move);
}
END_TEST

// Each case damages the state as a bug would.
START_TEST (a_broken_invariant_aborts)
{
    dtkv_tree_t *source = dtkv_store_mover (s_source->store)->tree;
    dtkv_tree_t *target = dtkv_store_mover (s_target->store)->tree;
    kv_move_begin (&s_move);
    kv_move_freeze (&s_move);
    kv_move_switch (&s_move);
    if (_i == 0) {
        dtkv_departure_enter (&source->migration->departure, PROTOCOL_SUBTREE_COPYING);
    } else if (_i == 1) {
        target->migration->purge_ms = 1; // It would delete the copy that is arriving.
        kv_clock (s_target, 5000);
    } else {
        dtkv_mounts_remove (&source->mounts, (const uint8_t *) "a", 1);
        dtkv_hidden_check (source);
    }
    ck_abort_msg ("no assertion has failed");
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_migrate");
    TCase *tcase = tcase_create ("facts");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, one_group_at_most_serves_the_subtree);
    tcase_add_test (tcase, a_removal_during_the_copy_reaches_the_target);
    tcase_add_test (tcase, a_very_large_removal_ends_the_copy_instead_of_noting_each_path);
    tcase_add_test (tcase, indexes_in_the_target_are_above_the_switch);
    tcase_add_test (tcase, a_freeze_ends_by_itself_and_then_cannot_switch);
    tcase_add_test (tcase, a_repeated_write_gets_its_reply_and_a_refused_one_is_not_kept);
    tcase_add_test (tcase, a_key_keeps_its_time_to_live_by_the_targets_clock);
    tcase_add_test (tcase, only_the_source_lets_a_copied_key_expire);
    tcase_add_test (tcase, quotas_and_mount_points_in_the_subtree_move_with_it);
    tcase_add_test (tcase, the_directory_stays_in_place_until_its_old_copy_is_deleted);
    tcase_add_test (tcase, large_removals_take_many_entries);
    tcase_add_test (tcase, a_cancelled_move_leaves_nothing_in_the_target);
    tcase_add_loop_test (tcase, a_deleted_copy_takes_only_the_directories_that_its_move_has_made, 0,
                         5);
    tcase_add_test (tcase, the_line_is_bounded_and_needs_the_level);
    tcase_add_test (tcase, a_cancel_may_come_first_but_not_after_the_switch);
    tcase_add_test (tcase, refusals_name_their_cause);
    tcase_add_test (tcase, the_target_knows_the_past_only_from_the_freeze_on);
    tcase_add_test (tcase, a_step_out_of_turn_changes_nothing);
    tcase_add_test (tcase, a_step_of_another_move_or_attempt_changes_nothing);
    tcase_add_loop_test (tcase, a_copy_that_differs_from_the_source_is_not_complete, 0, 4);
    tcase_add_test (tcase,
                    a_mount_point_is_repointed_only_from_the_source_and_while_no_move_uses_it);
    tcase_add_test (tcase, a_target_whose_quota_is_full_does_not_begin_a_copy);
    tcase_add_test (tcase, a_subtree_that_moves_gets_no_second_move_and_no_feed);
    tcase_add_test (tcase, a_subtree_that_mounts_its_target_is_noticed_before_the_switch);
    tcase_add_loop_test_raise_signal (tcase, a_broken_invariant_aborts, SIGABRT, 0, 3);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
