// The folder KEPT holds made_sample in format 1: whole, and as records. Never change its files.

#include <stdio.h>
#include <string.h>

#include "dtkv/cluster/catalog/cluster_wire.h"
#include "tests/cluster/made_cluster.h"
#include "tests/run_suite.h"

static cluster_catalog_t s_sample, s_read;
static dt_buffer_t s_buffer, s_names;

static void s_setup (void)
{
    made_sample (&s_sample);
}

static void s_teardown (void)
{
    cluster_catalog_deinit (&s_sample);
    cluster_catalog_deinit (&s_read);
    dt_buffer_deinit (&s_buffer);
    dt_buffer_deinit (&s_names);
}

static int s_write_and_read (cluster_wire_form_t form)
{
    dt_buffer_clear (&s_buffer);
    cluster_wire_write (&s_sample, form, &s_buffer);
    return cluster_wire_read (&s_read, s_buffer.data, s_buffer.bytes);
}

static void s_apply (void *context, const char *name, const void *value, size_t bytes)
{
    dt_buffer_printf (&s_names, "%s%s ", value ? "" : "-", name);
    ck_assert_int_eq (cluster_wire_apply (context, name, value, bytes), 0);
}

// Bring s_read up to s_sample, and return the names of the records. A '-' marks a removal.
static const char *s_catch_up (void)
{
    cluster_catalog_t before = {0};
    cluster_catalog_copy (&before, &s_read);
    dt_buffer_clear (&s_names);
    cluster_wire_diff (&before, &s_sample, s_apply, &s_read);
    dt_buffer_append (&s_names, "", 1);
    cluster_catalog_deinit (&before);
    return (const char *) s_names.data;
}

#define APPLY(name, text) cluster_wire_apply (&s_read, name, text, sizeof (text) - 1)

START_TEST (observed_form_keeps_every_field)
{
    s_sample.nodes[0].disk_free_bytes = 9000 * MIB;
    ck_assert_int_eq (s_write_and_read (CLUSTER_WIRE_OBSERVED), 0);
    ck_assert (made_equal (&s_read, &s_sample));
}
END_TEST

START_TEST (goal_keeps_a_subtree_with_any_path_up_to_the_limit)
{
    cluster_goal_t *goal = &s_sample.plans[0].goal;
    *goal = (cluster_goal_t){.kind = CLUSTER_PLAN_SUBTREE,
                             .subtree = {1, 70000, 3, CLUSTER_PATH_BYTES_MAX, "a\0\xff"}};
    ck_assert_int_eq (s_write_and_read (CLUSTER_WIRE_OBSERVED), 0);
    ck_assert (made_equal (&s_read, &s_sample));

    // [ 6, 0, 0, 0, 0, [ a path of 1025 bytes, 0, 0, 0 ] ]
    const uint8_t too_long[CLUSTER_PATH_BYTES_MAX + 14] = {0x96, 6, 0, 0, 0, 0, 0x94, 0xc5, 4, 1};
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, too_long, sizeof too_long);
    cluster_wire_read_goal (goal, &cursor);
    ck_assert_int_ne (cursor.rc, 0);
}
END_TEST

START_TEST (stored_form_keeps_only_replicated_fields)
{
    made_sample (&s_read);
    ck_assert_int_eq (s_write_and_read (CLUSTER_WIRE_STORED), 0);
    made_unobserved (&s_sample);
    ck_assert (made_equal (&s_read, &s_sample));
}
END_TEST

START_TEST (founders_rivals_and_abandoned_groups_are_stored)
{
    s_sample.groups[0].founders = 77;
    s_sample.groups[1].rivals = (cluster_ids_t){2, {5, 6}};
    s_sample.abandoned = (cluster_abandoned_t){2, {12, 11}};
    s_catch_up ();
    ck_assert_uint_eq (s_read.groups[0].founders, 77);
    ck_assert (cluster_ids_has (&s_read.groups[1].rivals, 6));
    ck_assert (cluster_catalog_is_abandoned (&s_read, 11));
    s_sample.groups[1].rivals = (cluster_ids_t){0};
    ck_assert_str_eq (s_catch_up (), "group.900 ");
    ck_assert_uint_eq (s_read.groups[1].rivals.count, 0);
}
END_TEST

START_TEST (orphans_are_stored)
{
    s_sample.orphans = (cluster_orphans_t){2, {{7, 4}, {8, 5}}};
    s_catch_up ();
    ck_assert_mem_eq (&s_read.orphans, &s_sample.orphans, sizeof s_read.orphans);
    s_sample.orphans.count = 0;
    ck_assert_str_eq (s_catch_up (), "head ");
    ck_assert_uint_eq (s_read.orphans.count, 0);
}
END_TEST

static void s_set_rules (uint64_t index, size_t bytes)
{
    dt_buffer_deinit (&s_sample.rules.content);
    s_sample.rules = (cluster_access_t){.group = 900, .index = index, .in_force = true};
    memset (dt_buffer_reserve (&s_sample.rules.content, bytes), 'r', bytes);
    s_sample.rules.content.bytes = bytes;
}

START_TEST (only_the_private_form_has_the_content_of_the_rules)
{
    s_set_rules (12, 100000);
    for (cluster_wire_form_t form = CLUSTER_WIRE_STORED; form <= CLUSTER_WIRE_OBSERVED; form++) {
        ck_assert_int_eq (s_write_and_read (form), 0);
        ck_assert_uint_lt (s_buffer.bytes, 4096);
        ck_assert_uint_eq (s_read.rules.index, 12);
        ck_assert_uint_eq (s_read.rules.content.bytes, 0);
    }
    ck_assert_int_eq (s_write_and_read (CLUSTER_WIRE_PRIVATE), 0);
    made_unobserved (&s_sample);
    ck_assert (made_equal (&s_read, &s_sample));
}
END_TEST

START_TEST (rules_are_one_record_that_changes_only_with_the_edition)
{
    made_sample (&s_read);
    s_set_rules (12, CLUSTER_ACCESS_BYTES_MAX);
    ck_assert_str_eq (s_catch_up (), "rules ");
    s_sample.version++;
    ck_assert_str_eq (s_catch_up (), "head ");
    ck_assert (made_equal (&s_read, &s_sample));
    s_set_rules (13, 5);
    ck_assert_str_eq (s_catch_up (), "rules ");
    ck_assert (made_equal (&s_read, &s_sample));
    cluster_access_copy (&s_sample.rules, &(cluster_access_t){0});
    ck_assert_str_eq (s_catch_up (), "-rules ");
    ck_assert (made_equal (&s_read, &s_sample));
}
END_TEST

START_TEST (rules_without_an_origin_or_over_the_limit_are_refused)
{
    ck_assert_int_eq (APPLY ("rules", "\x92\x01\x94\x00\x05\xc3\xc4\x01r"), DT_ERR_MALFORMED);
    ck_assert_int_eq (APPLY ("rules", "\x92\x01\x94\x01\x00\xc3\xc4\x01r"), DT_ERR_MALFORMED);
    ck_assert_uint_eq (s_read.rules.content.bytes, 0);
    ck_assert_int_eq (APPLY ("rules", "\x92\x01\x94\x01\x05\xc3\xc4\x01r"), 0);
    ck_assert_uint_eq (s_read.rules.index, 5);
    s_set_rules (12, CLUSTER_ACCESS_BYTES_MAX + 1);
    ck_assert_int_eq (s_write_and_read (CLUSTER_WIRE_PRIVATE), DT_ERR_MALFORMED);
}
END_TEST

START_TEST (empty_catalog_can_be_sent)
{
    cluster_catalog_deinit (&s_sample);
    ck_assert_int_eq (s_write_and_read (CLUSTER_WIRE_OBSERVED), 0);
    ck_assert (made_equal (&s_read, &s_sample));
}
END_TEST

static void s_load_kept (const char *name)
{
    char path[sizeof KEPT + 64];
    snprintf (path, sizeof path, "%s/%s", KEPT, name);
    FILE *file = fopen (path, "rb");
    ck_assert_msg (file, "cannot open %s", path);
    dt_buffer_clear (&s_buffer);
    s_buffer.bytes = fread (dt_buffer_reserve (&s_buffer, 4096), 1, 4096, file);
    fclose (file);
}

START_TEST (kept_catalog_of_format_1_is_readable)
{
    s_load_kept ("catalog");
    ck_assert_int_eq (cluster_wire_read (&s_read, s_buffer.data, s_buffer.bytes), 0);
    ck_assert (made_equal (&s_read, &s_sample));
}
END_TEST

// This also fails if the name of a record changes, because no kept file has the new name.
static void s_apply_kept (void *context, const char *name, const void *value, size_t bytes)
{
    (void) value;
    (void) bytes;
    s_load_kept (name);
    s_apply (context, name, s_buffer.data, s_buffer.bytes);
}

START_TEST (kept_records_of_format_1_are_readable)
{
    cluster_wire_diff (&(cluster_catalog_t){0}, &s_sample, s_apply_kept, &s_read);
    made_unobserved (&s_sample);
    ck_assert (made_equal (&s_read, &s_sample));
}
END_TEST

START_TEST (large_catalog_is_compact)
{
    cluster_catalog_deinit (&s_sample);
    made_cluster (&s_sample, (made_shape_t){100, 3, 10000, 1});
    ck_assert_int_eq (s_write_and_read (CLUSTER_WIRE_OBSERVED), 0);
    ck_assert (made_equal (&s_read, &s_sample));
    ck_assert_uint_lt (s_buffer.bytes, 320 * 1024);
    ck_assert_int_eq (s_write_and_read (CLUSTER_WIRE_STORED), 0);
    ck_assert_uint_lt (s_buffer.bytes, 200 * 1024);
}
END_TEST

START_TEST (cut_or_padded_catalog_is_refused_and_leaves_nothing)
{
    cluster_wire_write (&s_sample, CLUSTER_WIRE_OBSERVED, &s_buffer);
    const size_t whole = s_buffer.bytes;
    dt_buffer_append (&s_buffer, "", 1);
    for (size_t bytes = 0; bytes <= whole + 1; bytes++) {
        ck_assert_int_eq (cluster_wire_read (&s_read, s_buffer.data, bytes),
                          bytes == whole ? 0 : DT_ERR_MALFORMED);
        ck_assert (made_equal (&s_read, bytes == whole ? &s_sample : &(cluster_catalog_t){0}));
    }
}
END_TEST

START_TEST (records_out_of_order_are_refused)
{
    const uint32_t ids[] = {1, 0, 70001};
    for (size_t i = 0; i < sizeof ids / sizeof *ids; i++) {
        s_sample.nodes[1].id = ids[i];
        ck_assert_int_eq (s_write_and_read (CLUSTER_WIRE_STORED), DT_ERR_MALFORMED);
    }
}
END_TEST

START_TEST (newer_format_is_told_from_damage)
{
    ck_assert_int_eq (cluster_wire_read (&s_read, "\x91\x02", 2), DT_ERR_NEWER_FORMAT);
    ck_assert_int_eq (cluster_wire_read (&s_read, "\x91\x01", 2), DT_ERR_MALFORMED);
    ck_assert_int_eq (APPLY ("group.5", "\x92\x02\xc0"), DT_ERR_NEWER_FORMAT);
}
END_TEST

START_TEST (appended_elements_and_new_kinds_of_records_are_skipped)
{
    // Both the record and the group in it have one element more than format 1.
    ck_assert_int_eq (
        APPLY ("group.5",
               "\x93\x01\x99\x05\x09\x92\x01\x02\x90\xc3\x90\xc0\x92\x00\x90\x91\xa1x\x07"),
        0);
    ck_assert_uint_eq (cluster_catalog_group (&s_read, 5)->config_index, 9);
    ck_assert_int_eq (APPLY ("headline", "?"), 0);

    cluster_wire_write (&s_sample, CLUSTER_WIRE_OBSERVED, &s_buffer);
    s_buffer.data[0]++;
    dt_buffer_append (&s_buffer, "\x81\x01\x02", 3);
    ck_assert_int_eq (cluster_wire_read (&s_read, s_buffer.data, s_buffer.bytes), 0);
    ck_assert (made_equal (&s_read, &s_sample));
}
END_TEST

START_TEST (bad_record_changes_nothing)
{
    made_sample (&s_read);
#define GROUP_1(voters) "\x92\x01\x97\x01\x09" voters "\x90\xc3\x90\xc0"
    ck_assert_int_eq (APPLY ("group.900", GROUP_1 ("\x91\x01")), DT_ERR_MALFORMED);
    ck_assert_int_eq (APPLY ("group.01", GROUP_1 ("\x91\x01")), DT_ERR_MALFORMED);
    ck_assert_int_eq (APPLY ("node.1", GROUP_1 ("\x91\x01")), DT_ERR_MALFORMED);
    ck_assert_int_eq (APPLY ("head", GROUP_1 ("\x91\x01")), DT_ERR_MALFORMED);
    ck_assert_int_eq (APPLY ("group.1", GROUP_1 ("\x92\x02\x01")), DT_ERR_MALFORMED);
    ck_assert_int_eq (APPLY ("group.1", GROUP_1 ("\x91\x00")), DT_ERR_MALFORMED);
    ck_assert_int_eq (APPLY ("group.1", GROUP_1 ("\x91\x01") "\x01"), DT_ERR_MALFORMED);
    ck_assert_int_eq (APPLY ("mount.1-0", "\x92\x01\x93\xa1/\x01\x02"), DT_ERR_MALFORMED);
    ck_assert_int_eq (cluster_wire_apply (&s_read, "node.4294967297", NULL, 0), DT_ERR_MALFORMED);
    ck_assert (made_equal (&s_read, &s_sample));
    ck_assert_int_eq (APPLY ("group.1", GROUP_1 ("\x91\x01")), 0);
}
END_TEST

START_TEST (diff_names_only_what_has_changed)
{
    made_sample (&s_read);
    ck_assert_str_eq (s_catch_up (), "");
    s_sample.version++;
    strcpy (s_sample.nodes[2].zone, "z");
    s_sample.groups[1].config_index++;
    cluster_catalog_drop_group (&s_sample, 1);
    cluster_catalog_drop_plan (&s_sample, 6);
    ck_assert_str_eq (s_catch_up (), "head node.3 -group.1 group.900 -plan.6 ");
    // So applying a record has kept the observed fields.
    ck_assert (made_equal (&s_read, &s_sample));
    made_unobserved (&s_sample);
    ck_assert_str_eq (s_catch_up (), "");
}
END_TEST

START_TEST (mounts_are_changed_and_removed_by_name)
{
    made_sample (&s_read);
    cluster_catalog_put_mount (&s_sample, 1, "/a", 2)->group = 5;
    cluster_catalog_put_mount (&s_sample, 2, "/jobs", 5)->group = 6;
    cluster_catalog_put_mount (&s_sample, 900, "/jobs/\0\xff", 8)->group = 8;
    s_catch_up ();
    cluster_catalog_drop_mount (&s_sample, 1, "/jobs", 5);
    s_catch_up ();
    ck_assert (made_equal (&s_read, &s_sample));
}
END_TEST

START_TEST (full_array_takes_a_record_in_place_of_another)
{
    for (uint64_t id = 10; s_sample.plans_count < CLUSTER_PLANS_MAX; id++) {
        cluster_catalog_put_plan (&s_sample, id);
    }
    s_catch_up ();
    cluster_catalog_drop_plan (&s_sample, 20);
    cluster_catalog_put_plan (&s_sample, 1);
    ck_assert_str_eq (s_catch_up (), "-plan.20 plan.1 ");
}
END_TEST

START_TEST (removing_every_record_leaves_an_empty_catalog)
{
    s_catch_up ();
    ck_assert_int_eq (cluster_wire_apply (&s_read, "head", NULL, 0), 0);
    ck_assert_uint_eq (s_read.generation, 0);
    cluster_catalog_deinit (&s_sample);
    s_catch_up ();
    ck_assert (made_equal (&s_read, &s_sample));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("cluster_wire");
    TCase *tcase = tcase_create ("all");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, observed_form_keeps_every_field);
    tcase_add_test (tcase, goal_keeps_a_subtree_with_any_path_up_to_the_limit);
    tcase_add_test (tcase, stored_form_keeps_only_replicated_fields);
    tcase_add_test (tcase, founders_rivals_and_abandoned_groups_are_stored);
    tcase_add_test (tcase, orphans_are_stored);
    tcase_add_test (tcase, only_the_private_form_has_the_content_of_the_rules);
    tcase_add_test (tcase, rules_are_one_record_that_changes_only_with_the_edition);
    tcase_add_test (tcase, rules_without_an_origin_or_over_the_limit_are_refused);
    tcase_add_test (tcase, empty_catalog_can_be_sent);
    tcase_add_test (tcase, kept_catalog_of_format_1_is_readable);
    tcase_add_test (tcase, kept_records_of_format_1_are_readable);
    tcase_add_test (tcase, large_catalog_is_compact);
    tcase_add_test (tcase, cut_or_padded_catalog_is_refused_and_leaves_nothing);
    tcase_add_test (tcase, records_out_of_order_are_refused);
    tcase_add_test (tcase, newer_format_is_told_from_damage);
    tcase_add_test (tcase, appended_elements_and_new_kinds_of_records_are_skipped);
    tcase_add_test (tcase, bad_record_changes_nothing);
    tcase_add_test (tcase, diff_names_only_what_has_changed);
    tcase_add_test (tcase, mounts_are_changed_and_removed_by_name);
    tcase_add_test (tcase, full_array_takes_a_record_in_place_of_another);
    tcase_add_test (tcase, removing_every_record_leaves_an_empty_catalog);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
