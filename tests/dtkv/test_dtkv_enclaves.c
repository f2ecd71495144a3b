// Moves to a group that has a mark above the path, or holds parts of the subtree (docs/design/sharding.md).

#include <check.h>
#include <stdio.h>

#include "base/dt_level.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "raft/session/dtkv_record.h"
#include "tests/dtkv/kv_move.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

enum { GROUPS = 4 };

static kv_fixture_t s_groups[GROUPS + 1]; // By id. Group 1 holds the root.
static kv_fixture_t *const s_one = &s_groups[1];
static kv_fixture_t *const s_two = &s_groups[2];
static kv_fixture_t *const s_three = &s_groups[3];
static dtkv_step_t s_move; // What all steps of the latest move have in common.
static dtkv_export_progress_t s_progress;
static size_t s_page_bytes;

static const dtkv_tree_t *s_tree (const kv_fixture_t *group)
{
    return dtkv_store_tree (group->store);
}

static void s_setup (void)
{
    s_page_bytes = 200;
    for (uint32_t id = 1; id <= GROUPS; id++) {
        kv_fixture_t *group = &s_groups[id];
        kv_fixture_init (group, &DTKV_LIMITS_DEFAULT);
        dtkv_store_destroy (&group->store);
        group->store = dtkv_store_new (&(dtkv_store_options_t){
            .limits = DTKV_LIMITS_DEFAULT, .history_bytes_max = 1 << 20, .group_id = id});
        dtkv_store_agree (group->store, &(dtkv_agreed_t){.quotas = true});
        dtkv_store_tell_level (group->store, DT_LEVEL_CORRECTIONS);
    }
    kv_batch_put (s_one, "app.k=1 app.db.k=2 app.web.k=3 app.web.deep.x.k=4",
                  PROTOCOL_FLAG_PARENTS);
}

static void s_teardown (void)
{
    for (uint32_t id = 1; id <= GROUPS; id++) {
        kv_move_check_snapshot (s_groups[id].store);
        kv_fixture_deinit (&s_groups[id]);
    }
}

// Apply a step of the latest move, and check the state that it leaves.
static int s_step (uint32_t id, dtkv_step_t step)
{
    kv_fixture_t *group = &s_groups[id];
    step.token = step.attempt = s_move.token;
    step.groups = s_move.groups;
    step.path = s_move.path;
    dt_buffer_clear (&group->body);
    dtkv_step_write (&step, &group->body);
    const int code = kv_apply (group, DTKV_STEP);
    kv_move_check_snapshot (group->store);
    return code;
}

#define STEP(role, name, ...)                                                                      \
    ck_assert_int_eq (                                                                             \
        s_step (s_move.groups.role, (dtkv_step_t){.kind = DTKV_STEP_##name, __VA_ARGS__}), 0)

// Returns the code of the target's first step.
static int s_begin (const char *path, dtkv_subtree_groups_t groups)
{
    char body[64];
    kv_fixture_t *source = &s_groups[groups.source];
    s_move = (dtkv_step_t){.token = s_move.token + 1,
                           .groups = groups,
                           .path = {(const uint8_t *) path, strlen (path)}};
    snprintf (body, sizeof body, "['%s' %u %u %d]", path, groups.target, groups.holder,
              (int) s_move.token);
    ck_assert_int_eq (kv_apply_text (source, PROTOCOL_SUBTREE_MOVE, body), DTKV_SUCCESS);
    STEP (source, RESTART);
    dtkv_export_begin (dtkv_store_mover (source->store), s_move.token);
    dt_buffer_t run = {0};
    dtkv_subtree_list_enclaves (s_tree (source), s_move.path, groups.target, &run);
    const int code = s_step (groups.target,
                             (dtkv_step_t){.kind = DTKV_STEP_OPEN, .data = {run.data, run.bytes}});
    dt_buffer_deinit (&run);
    return code;
}

// Freeze the subtree and send it. Returns the code of the last page.
static int s_copy (void)
{
    kv_fixture_t *target = &s_groups[s_move.groups.target];
    STEP (source, FREEZE);
    int code;
    do {
        dt_buffer_clear (&target->body);
        ck_assert (dtkv_export_next (dtkv_store_mover (s_groups[s_move.groups.source].store),
                                     s_move.token, 0, s_page_bytes, &target->body, &s_progress));
        code = s_progress.is_empty ? 0 : kv_apply (target, DTKV_STEP);
        kv_move_check_snapshot (target->store);
    } while (code == 0 && s_progress.frozen_index == 0);
    return code;
}

static void s_purge (kv_fixture_t *group)
{
    while (s_tree (group)->hidden.top) {
        kv_clock (group, s_tree (group)->migration->purge_ms);
        kv_move_check_snapshot (group->store);
    }
}

static void s_finish (void)
{
    kv_fixture_t *source = &s_groups[s_move.groups.source];
    STEP (source, SWITCH, .frozen_index = s_progress.frozen_index);
    STEP (target, ATTACH, .source_index = s_tree (source)->migration->departure.switch_index,
          .frozen_index = s_progress.frozen_index);
    if (s_move.groups.holder == s_move.groups.target) {
        s_move.groups.holder = 0;
    } else if (s_move.groups.holder != 0) {
        STEP (holder, REPOINT);
    }
    STEP (source, FINISH);
    s_purge (source);
}

static void s_cancel (void)
{
    kv_fixture_t *target = &s_groups[s_move.groups.target];
    STEP (source, FAIL);
    STEP (target, DISCARD, .page = s_tree (target)->migration->arrival.pages);
    s_purge (target);
}

static void s_move_all (const char *path, uint32_t source, uint32_t target, uint32_t holder)
{
    ck_assert_int_eq (s_begin (path, (dtkv_subtree_groups_t){source, target, holder}), 0);
    ck_assert_int_eq (s_copy (), 0);
    s_finish ();
}

#define ASSERT_MOVED(group, path, reply)                                                           \
    do {                                                                                           \
        ck_assert_int_eq (kv_put (group, path, "stale", PROTOCOL_FLAG_PARENTS), DTKV_MOVED);       \
        ck_assert_str_eq (kv_reply (group), reply);                                                \
    } while (0)

#define ASSERT_SERVED(group, path)                                                                 \
    ck_assert_int_eq (kv_put (group, path, "new", 0), DTKV_SUCCESS_OVERWRITE)

static uint8_t s_snapshot_version (const kv_fixture_t *group)
{
    dt_buffer_t stream = {0};
    kv_snapshot (group->store, 1000, &stream);
    const uint8_t version = stream.data[8];
    dt_buffer_deinit (&stream);
    return version;
}

// Group 2 gets the mark of `app`, which is then in group 3.
static void s_pass_through (void)
{
    s_move_all ("app", 1, 2, 0);
    s_move_all ("app", 2, 3, 1);
}

// --- below a mark ----------------------------------------------------------------------------------

START_TEST (a_group_takes_back_a_part_and_redirects_the_rest)
{
    s_pass_through ();
    ck_assert_int_eq (s_begin ("app.web.deep", (dtkv_subtree_groups_t){3, 2, 0}), 0);
    ck_assert_int_eq (s_copy (), 0);
    ASSERT_MOVED (s_two, "app.web.deep.x.k", "[\"app\" 0]");
    s_finish ();
    ASSERT_SERVED (s_two, "app.web.deep.x.k");
    ASSERT_MOVED (s_three, "app.web.deep.x.k", "[\"app.web.deep\" 2]");
    ASSERT_MOVED (s_two, "app.k", "[\"app\" 0]");
    ASSERT_MOVED (s_two, "app.web.deeper.k", "[\"app\" 0]");
    ck_assert_int_eq (kv_list (s_two, "app.web", 0, 0, 0, NULL), DTKV_MOVED);
    ck_assert_int_eq (kv_batch_put (s_two, "app.web.deep.y=1 app.y=1", 0), DTKV_MOVED);
    ck_assert_int_eq (kv_remove (s_two, "app.web.deep", PROTOCOL_FLAG_RECURSIVE), DTKV_MOVED);
    ck_assert_int_eq (kv_remove (s_two, "app", PROTOCOL_FLAG_RECURSIVE), DTKV_MOUNT_POINT);
    ck_assert_uint_eq (s_snapshot_version (s_two), DTKV_SNAPSHOT_ONE_TREE);
}
END_TEST

START_TEST (a_tree_with_a_mount_point_has_a_newer_format)
{
    ck_assert_uint_lt (s_snapshot_version (s_one), DTKV_SNAPSHOT_ONE_TREE);
    s_pass_through ();
    ck_assert_uint_eq (s_snapshot_version (s_one), DTKV_SNAPSHOT_ONE_TREE);
}
END_TEST

START_TEST (the_mark_is_back_when_the_last_part_has_left_or_does_not_come)
{
    s_pass_through ();
    s_move_all ("app.db", 3, 2, 0);
    ck_assert_int_eq (s_begin ("app.web.deep", (dtkv_subtree_groups_t){3, 2, 0}), 0);
    ck_assert_int_eq (s_copy (), 0);
    s_cancel ();
    ck_assert_uint_eq (dtkv_store_nodes (s_two->store), 3); // app, app.db and app.db.k
    ASSERT_SERVED (s_two, "app.db.k");
    s_move_all ("app.db", 2, 3, 3);
    ASSERT_MOVED (s_two, "app.db.k", "[\"app\" 0]");
    ck_assert_uint_eq (dtkv_store_nodes (s_two->store), 1);
    ck_assert_uint_eq (s_tree (s_two)->mounts.border_bytes, 0);
}
END_TEST

START_TEST (a_child_of_a_part_leaves_and_comes_back)
{
    s_pass_through ();
    s_move_all ("app.web", 3, 2, 0);
    s_move_all ("app.web.deep", 2, 4, 0);
    ASSERT_MOVED (s_two, "app.web.deep.x.k", "[\"app.web.deep\" 4]");
    s_move_all ("app.web.deep", 4, 2, 2);
    ASSERT_SERVED (s_two, "app.web.deep.x.k");
    ASSERT_SERVED (s_two, "app.web.k");
    ASSERT_MOVED (s_two, "app.db.k", "[\"app\" 0]");
}
END_TEST

START_TEST (a_part_can_be_unmounted)
{
    s_pass_through ();
    s_move_all ("app.db", 3, 2, 0);
    for (int repeats = 0; repeats < 2; repeats++) {
        ck_assert_int_eq (kv_apply_text (s_two, PROTOCOL_MOUNT, "['app.db' 0 4]"), DTKV_SUCCESS);
    }
    ASSERT_MOVED (s_two, "app.db.k", "[\"app\" 0]");
    ck_assert_int_eq (kv_apply_text (s_three, PROTOCOL_UNMOUNT, "['app.db' 2]"), DTKV_SUCCESS);
    kv_put (s_three, "app.db.x.k", "v", PROTOCOL_FLAG_PARENTS);
    static const char *const paths[] = {"app", "app.db", "app.db.x"};
    s_move_all (paths[_i], 3, 2, _i == 0);
    ASSERT_SERVED (s_two, "app.db.x.k");
    ck_assert_int_eq (kv_get (s_two, "app.db.y", 0), _i == 2 ? DTKV_MOVED : DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_get (s_two, "app.k", 0), _i == 0 ? DTKV_SUCCESS : DTKV_MOVED);
}
END_TEST

START_TEST (unmount_removes_a_left_area_as_it_does_a_mark)
{
    s_pass_through ();
    s_move_all ("app.db", 3, 2, 0);
    ck_assert_int_eq (kv_apply_text (s_two, PROTOCOL_UNMOUNT, "['app' 3]"), DTKV_MOVED);
    ck_assert_int_eq (kv_apply_text (s_two, PROTOCOL_UNMOUNT, "['app' 0]"), DTKV_SUCCESS);
    ck_assert_int_eq (kv_get (s_two, "app.k", 0), DTKV_NOT_FOUND);
    ASSERT_SERVED (s_two, "app.db.k");
}
END_TEST

START_TEST (a_refused_part_leaves_the_mark_in_place)
{
    s_pass_through ();
    if (_i == 0) {
        dtkv_store_tell_level (s_two->store, DT_LEVEL_CORRECTIONS - 1);
    } else {
        kv_put (s_two, "@quota./", "keys 0", PROTOCOL_FLAG_PARENTS);
    }
    ck_assert_int_eq (s_begin ("app.db", (dtkv_subtree_groups_t){3, 2, 0}), DTKV_BAD_CHANGE);
    ASSERT_MOVED (s_two, "app.db.k", "[\"app\" 0]");
    ck_assert_uint_eq (s_tree (s_two)->mounts.border_bytes, 0);
}
END_TEST

START_TEST (a_group_takes_nothing_below_a_mount_point_that_leads_elsewhere)
{
    s_move_all ("app", 1, 2, 0);
    ck_assert_int_eq (s_begin ("app.db", (dtkv_subtree_groups_t){2, 1, 0}), DTKV_BAD_CHANGE);
    ck_assert_ptr_nonnull (strstr (dtkv_store_why (s_one->store), "mount point above"));
}
END_TEST

// Watches are served from such a copy.
START_TEST (a_copy_of_the_index_has_the_borders)
{
    dtkv_mounts_t copy = {0};
    dt_buffer_t changes = {0};
    s_pass_through ();
    s_move_all ("app.db", 3, 2, 0);
    s_move_all ("app.web", 3, 2, 0);
    s_move_all ("app.web", 2, 3, 3);
    dtkv_mounts_t index = s_tree (s_two)->mounts;
    index.journal.bytes *= (size_t) _i; // Without the journal, the whole index is sent.
    dtkv_mounts_write_since (&index, 0, &changes);
    dtkv_mounts_replay (&copy, &changes);
    ck_assert_ptr_null (dtkv_mounts_above (&copy, (const uint8_t *) "app.db.k", 8));
    ck_assert_uint_eq (dtkv_mounts_above (&copy, (const uint8_t *) "app.web", 7)->path_bytes, 3);
    dtkv_mounts_deinit (&copy);
    dt_buffer_deinit (&changes);
}
END_TEST

// --- around what the target holds ------------------------------------------------------------------

// Group 2 gets a child and a grandchild of `app`, and a mark. Returns the group that has `app`.
static uint32_t s_scatter (bool has_mark_above)
{
    const uint32_t home = has_mark_above ? 3 : 1;
    if (has_mark_above) {
        s_pass_through ();
    }
    kv_put (&s_groups[home], "app.old.k", "v", PROTOCOL_FLAG_PARENTS);
    s_move_all ("app.old", home, 2, 0);
    s_move_all ("app.old", 2, home, home);
    s_move_all ("app.db", home, 2, 0);
    s_move_all ("app.web.deep", home, 2, 0);
    ck_assert_int_eq (kv_apply_text (s_two, PROTOCOL_MOUNT, "['app.db.m' 9]"), 0);
    ck_assert_int_eq (kv_apply_text (&s_groups[home], PROTOCOL_MOUNT, "['app.m' 8]"), 0);
    ck_assert_int_eq (kv_apply_text (s_two, PROTOCOL_TOPIC_SET, "['app.db.topic' 1 []]"), 0);
    ck_assert_int_eq (kv_apply_text (&s_groups[home], PROTOCOL_TOPIC_SET, "['app.topic' 1 []]"), 0);
    ck_assert_int_eq (s_begin ("app", (dtkv_subtree_groups_t){home, 2, has_mark_above}), 0);
    return home;
}

static void s_assert_only_parts_are_served (void)
{
    ASSERT_SERVED (s_two, "app.db.k");
    ASSERT_SERVED (s_two, "app.web.deep.x.k");
    ASSERT_MOVED (s_two, "app.db.m.k", "[\"app.db.m\" 9]");
    ASSERT_MOVED (s_two, "app.web.k", "[\"app\" 0]");
    ASSERT_MOVED (s_two, "app.old.k", "[\"app\" 0]");
    ASSERT_MOVED (s_two, "app.m.k", "[\"app\" 0]");
}

START_TEST (a_directory_joins_its_parts_which_are_served_throughout)
{
    s_scatter (_i);
    s_assert_only_parts_are_served ();
    ck_assert_int_eq (s_copy (), 0);
    s_assert_only_parts_are_served ();
    ck_assert_int_eq (kv_apply_text (s_two, PROTOCOL_MOUNT, "['app.web.deep' 0 4]"),
                      DTKV_MOUNT_POINT);
    s_finish ();
    ck_assert_int_eq (kv_batch_get (s_two, "app.k app.db.k app.web.k app.web.deep.x.k", 0), 0);
    ASSERT_SERVED (s_two, "app.old.k");
    ASSERT_MOVED (s_two, "app.m.k", "[\"app.m\" 8]");
    ck_assert_uint_eq (s_tree (s_two)->mounts.border_bytes, 0);
    ck_assert_uint_eq (s_tree (s_two)->topics->count, 2);
    s_move_all ("app", 2, 1, 1);
    ASSERT_SERVED (s_one, "app.db.k");
    ASSERT_MOVED (s_two, "app.db.k", "[\"app\" 0]");
}
END_TEST

START_TEST (a_cancelled_move_deletes_the_copy_but_not_the_parts)
{
    const uint32_t home = s_scatter (_i);
    s_page_bytes = 100000;
    for (int i = 0; i < 1500; i++) { // More than one entry deletes.
        char path[32];
        snprintf (path, sizeof path, "app.web.%d", i);
        kv_put (&s_groups[home], path, "v", 0);
    }
    ck_assert_int_eq (s_copy (), 0);
    s_cancel ();
    s_assert_only_parts_are_served ();
    ck_assert_uint_eq (s_tree (s_two)->topics->count, 1);
    ck_assert_ptr_null (dtkv_tree_find (s_tree (s_two), (const uint8_t *) "app.web.0", 9));
    s_move_all ("app", home, 2, (uint32_t) _i);
}
END_TEST

START_TEST (a_cancelled_move_leaves_no_border_where_no_client_can_be_misled)
{
    s_move_all ("app.db", 1, 2, 0);
    ck_assert_int_eq (s_begin ("app", (dtkv_subtree_groups_t){1, 2, 0}), 0);
    ck_assert_int_eq (s_copy (), 0);
    s_cancel ();
    ck_assert_uint_eq (dtkv_store_nodes (s_two->store), 3);
    ck_assert_uint_eq (s_tree (s_two)->mounts.border_bytes, 0);
}
END_TEST

START_TEST (parts_join_inside_a_left_area)
{
    s_pass_through ();
    s_move_all ("app.web.deep.x", 3, 2, 0);
    s_move_all ("app.web", 3, 2, 0);
    ASSERT_SERVED (s_two, "app.web.k");
    ASSERT_SERVED (s_two, "app.web.deep.x.k");
    ASSERT_MOVED (s_two, "app.k", "[\"app\" 0]");
}
END_TEST

START_TEST (keys_in_a_part_expire_while_the_copy_arrives)
{
    s_scatter (false);
    kv_put_temp (s_two, "app.db.t", "v", 1000, 0);
    kv_clock (s_two, 60000);
    ck_assert_int_eq (kv_get (s_two, "app.db.t", 0), DTKV_NOT_FOUND);
}
END_TEST

START_TEST (a_part_is_not_replaced_while_the_copy_arrives)
{
    kv_mkdir (s_one, "app.empty", 0);
    ck_assert_int_eq (kv_apply_text (s_one, PROTOCOL_TOPIC_SET, "['app.topic' 1 []]"), 0);
    s_move_all ("app.empty", 1, 2, 0);
    s_move_all ("app.topic", 1, 2, 0);
    ck_assert_int_eq (s_begin ("app", (dtkv_subtree_groups_t){1, 2, 0}), 0);
    ck_assert_int_eq (kv_apply_text (s_two, PROTOCOL_TOPIC_SET, "['app.empty' 1 []]"),
                      DTKV_DIR_EXISTS);
    ck_assert_int_eq (kv_mkdir_temp (s_two, "app.empty", 5, PROTOCOL_FLAG_CONVERT),
                      DTKV_MOUNT_POINT);
    ck_assert_int_eq (kv_apply_text (s_two, PROTOCOL_TOPIC_REMOVE, "['app.topic']"),
                      DTKV_MOUNT_POINT);
    ck_assert_int_eq (kv_apply_text (s_two, PROTOCOL_TOPIC_BEGIN, "['app.topic' 0 0 0]"),
                      DTKV_MOUNT_POINT);
    ck_assert_int_ne (kv_apply_text (s_two, PROTOCOL_VERSIONS_SET, "['app.empty' 5 0]"), 0);
    ck_assert_int_eq (s_copy (), 0);
    s_finish ();
    ck_assert_int_eq (kv_apply_text (s_two, PROTOCOL_VERSIONS_SET, "['app.empty' 5 0]"), 0);
}
END_TEST

START_TEST (a_part_keeps_its_past)
{
    char body[64];
    s_scatter (false);
    kv_put (s_two, "app.db.k", "then", 0);
    snprintf (body, sizeof body, "['app.db.k' %d]", (int) s_two->outcome.index);
    ck_assert_int_eq (s_copy (), 0);
    ASSERT_SERVED (s_two, "app.db.k");
    s_finish ();
    ck_assert_int_eq (kv_read_text (s_two, PROTOCOL_GET_AT, body), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (s_two), "[0 \"then\"]");
    snprintf (body, sizeof body, "['app.web' %d]", (int) s_progress.frozen_index);
    ck_assert_int_eq (kv_read_text (s_two, PROTOCOL_DIFF, body), DTKV_COMPACTED);
}
END_TEST

START_TEST (a_part_that_is_unmounted_by_force_fails_the_move_and_stays)
{
    s_scatter (false);
    ck_assert_int_eq (kv_apply_text (s_one, PROTOCOL_UNMOUNT, "['app.web.deep']"), 0);
    if (_i == 1) {
        ck_assert_int_eq (kv_remove (s_one, "app.web", PROTOCOL_FLAG_RECURSIVE), 0);
    }
    ck_assert_int_eq (s_copy (), DTKV_BAD_CHANGE);
    s_cancel ();
    s_assert_only_parts_are_served ();
}
END_TEST

START_TEST (only_what_the_subtree_mounts_counts_as_a_part)
{
    static const char *const reasons[] = {"already holds data", "no permanent directory",
                                          "already holds data"};
    s_move_all ("app.db", 1, 2, 0);
    if (_i == 0) {
        kv_put (s_two, "app.stray", "v", 0);
    } else if (_i == 1) {
        kv_remove (s_two, "app.db", PROTOCOL_FLAG_RECURSIVE);
    } else {
        dtkv_store_tell_level (s_two->store, DT_LEVEL_CORRECTIONS - 1);
    }
    ck_assert_int_eq (s_begin ("app", (dtkv_subtree_groups_t){1, 2, 0}), DTKV_BAD_CHANGE);
    ck_assert_ptr_nonnull (strstr (dtkv_store_why (s_two->store), reasons[_i]));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_enclaves");
    TCase *tcase = tcase_create ("facts");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_group_takes_back_a_part_and_redirects_the_rest);
    tcase_add_test (tcase, a_tree_with_a_mount_point_has_a_newer_format);
    tcase_add_test (tcase, the_mark_is_back_when_the_last_part_has_left_or_does_not_come);
    tcase_add_test (tcase, a_child_of_a_part_leaves_and_comes_back);
    tcase_add_loop_test (tcase, a_part_can_be_unmounted, 0, 3);
    tcase_add_test (tcase, unmount_removes_a_left_area_as_it_does_a_mark);
    tcase_add_loop_test (tcase, a_refused_part_leaves_the_mark_in_place, 0, 2);
    tcase_add_test (tcase, a_group_takes_nothing_below_a_mount_point_that_leads_elsewhere);
    tcase_add_loop_test (tcase, a_copy_of_the_index_has_the_borders, 0, 2);
    tcase_add_loop_test (tcase, a_directory_joins_its_parts_which_are_served_throughout, 0, 2);
    tcase_add_loop_test (tcase, a_cancelled_move_deletes_the_copy_but_not_the_parts, 0, 2);
    tcase_add_test (tcase, a_cancelled_move_leaves_no_border_where_no_client_can_be_misled);
    tcase_add_test (tcase, parts_join_inside_a_left_area);
    tcase_add_test (tcase, keys_in_a_part_expire_while_the_copy_arrives);
    tcase_add_test (tcase, a_part_is_not_replaced_while_the_copy_arrives);
    tcase_add_test (tcase, a_part_keeps_its_past);
    tcase_add_loop_test (tcase, a_part_that_is_unmounted_by_force_fails_the_move_and_stays, 0, 2);
    tcase_add_loop_test (tcase, only_what_the_subtree_mounts_counts_as_a_part, 0, 3);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
