// The catalog of groups: what it remembers, what a crash leaves of a change, what damage does.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "quiet_env.h"
#include "storage/node/data_dir.h"
#include "storage/node/group_catalog.h"
#include "storage/vfs/vfs_sim.h"
#include "tests/run_suite.h"

enum { CLUSTER = 0xabc, NODE = 2 };

static dt_env_t s_env;
static vfs_sim_disk_t *s_disk;
static vfs_sim_t *s_mount;
static vfs_t *s_vfs;
static group_catalog_t *s_catalog;

static void s_remount (void)
{
    group_catalog_destroy (&s_catalog);
    vfs_sim_unmount (&s_mount);
    s_mount = vfs_sim_mount (s_disk, "", NULL, NULL);
    s_vfs = vfs_sim_vfs (s_mount);
}

static void s_start (uint64_t seed)
{
    quiet_env_init (&s_env);
    s_disk = vfs_sim_disk_new (seed, &s_env);
    s_remount ();
    s_catalog = group_catalog_new (CLUSTER, NODE);
}

static void s_setup (void)
{
    s_start (1);
}

static void s_teardown (void)
{
    group_catalog_destroy (&s_catalog);
    vfs_sim_unmount (&s_mount);
    vfs_sim_disk_destroy (&s_disk);
}

static int s_load (void)
{
    const char *why = NULL;
    group_catalog_destroy (&s_catalog);
    int rc = group_catalog_load (s_vfs, CLUSTER, NODE, &s_catalog, &why);
    ck_assert (rc == 0 || why);
    return rc;
}

static void s_crash (void)
{
    vfs_sim_crash (s_disk);
    s_remount ();
}

static int s_add (uint32_t group_id)
{
    return group_catalog_add (s_catalog, s_vfs, group_id, (const uint8_t *) "who", 3);
}

static int s_move (uint32_t group_id, group_state_t state)
{
    return group_catalog_move (s_catalog, s_vfs, group_id, state);
}

static int s_state (uint32_t group_id)
{
    const group_entry_t *entry = group_catalog_find (s_catalog, group_id);
    return entry ? (int) entry->state : 0;
}

START_TEST (added_groups_survive_a_crash_in_order)
{
    ck_assert_int_eq (s_add (7), 0);
    ck_assert_int_eq (s_add (3), 0);
    ck_assert_int_eq (s_move (7, GROUP_SERVING), 0);
    s_crash ();
    ck_assert_int_eq (s_load (), 0);
    size_t count;
    const group_entry_t *entries = group_catalog_entries (s_catalog, &count);
    ck_assert_uint_eq (count, 2);
    ck_assert_uint_eq (entries[0].group_id, 3);
    ck_assert_int_eq (entries[0].state, GROUP_CREATING);
    ck_assert_uint_eq (entries[1].group_id, 7);
    ck_assert_int_eq (entries[1].state, GROUP_SERVING);
    ck_assert_uint_eq (entries[1].bytes, 3);
    ck_assert_mem_eq (entries[1].definition, "who", 3);
}
END_TEST

START_TEST (a_group_is_added_once)
{
    ck_assert_int_eq (s_add (7), 0);
    ck_assert_int_eq (s_add (7), DT_ERR_EXISTS);
}
END_TEST

START_TEST (several_groups_are_added_all_or_none)
{
    const uint32_t ids[] = {9, 2, 5};
    const uint8_t *who = (const uint8_t *) "who";
    ck_assert_int_eq (s_add (5), 0);
    ck_assert_int_eq (group_catalog_add_many (s_catalog, s_vfs, ids, 3, who, 3), DT_ERR_EXISTS);
    ck_assert_int_eq (s_state (9), 0);
    ck_assert_int_eq (group_catalog_add_many (s_catalog, s_vfs, ids, 2, who, 3), 0);
    s_crash ();
    ck_assert_int_eq (s_load (), 0);
    ck_assert_int_eq (s_state (2), GROUP_CREATING);
    ck_assert_int_eq (s_state (5), GROUP_CREATING);
    ck_assert_int_eq (s_state (9), GROUP_CREATING);
}
END_TEST

START_TEST (a_removed_group_is_remembered_and_never_added_again)
{
    ck_assert_int_eq (s_add (7), 0);
    ck_assert_int_eq (s_move (7, GROUP_REMOVING), 0);
    ck_assert_int_eq (s_move (7, GROUP_REMOVED), 0);
    ck_assert_int_eq (s_add (7), DT_ERR_EXISTS);
    s_crash ();
    ck_assert_int_eq (s_load (), 0);
    ck_assert_int_eq (s_state (7), GROUP_REMOVED);
    ck_assert_ptr_null (group_catalog_find (s_catalog, 7)->definition);
    ck_assert_int_eq (s_add (7), DT_ERR_EXISTS);
}
END_TEST

START_TEST (a_definition_that_is_too_long_is_refused)
{
    uint8_t *bytes = calloc (1, GROUP_DEFINITION_BYTES_MAX + 1);
    ck_assert_int_eq (
        group_catalog_add (s_catalog, s_vfs, 1, bytes, GROUP_DEFINITION_BYTES_MAX + 1),
        DT_ERR_TOO_BIG);
    ck_assert_int_eq (group_catalog_add (s_catalog, s_vfs, 1, bytes, GROUP_DEFINITION_BYTES_MAX),
                      0);
    free (bytes);
}
END_TEST

START_TEST (no_catalog_is_told_apart)
{
    ck_assert_int_eq (s_load (), DT_ERR_NOT_FOUND);
}
END_TEST

START_TEST (a_catalog_of_another_node_is_refused)
{
    const char *why = NULL;
    group_catalog_t *other = NULL;
    ck_assert_int_eq (s_add (7), 0);
    ck_assert_int_eq (group_catalog_load (s_vfs, CLUSTER, NODE + 1, &other, &why), DT_ERR_FOREIGN);
    ck_assert_int_eq (group_catalog_load (s_vfs, CLUSTER + 1, NODE, &other, &why), DT_ERR_FOREIGN);
    ck_assert_ptr_null (other);
}
END_TEST

START_TEST (every_flipped_bit_is_noticed)
{
    ck_assert_int_eq (s_add (7), 0);
    ck_assert_int_eq (s_add (9), 0);
    size_t bytes;
    free (group_catalog_encode (s_catalog, &bytes));
    for (uint64_t bit = 0; bit < 8 * bytes; bit++) {
        uint8_t mask = (uint8_t) (1u << bit % 8);
        ck_assert_int_eq (vfs_sim_rot (s_disk, GROUP_CATALOG_NAME, bit / 8, mask), 0);
        ck_assert_int_eq (s_load (), DT_ERR_CORRUPT);
        ck_assert_int_eq (vfs_sim_rot (s_disk, GROUP_CATALOG_NAME, bit / 8, mask), 0);
    }
    ck_assert_int_eq (s_load (), 0);
}
END_TEST

START_TEST (every_length_but_the_right_one_is_damage)
{
    const char *why = NULL;
    group_catalog_t *other = NULL;
    ck_assert_int_eq (s_add (7), 0);
    size_t bytes;
    uint8_t *data = group_catalog_encode (s_catalog, &bytes);
    for (size_t length = 0; length < bytes; length++) {
        ck_assert_int_eq (group_catalog_decode (data, length, &other, &why), DT_ERR_CORRUPT);
    }
    ck_assert_int_eq (group_catalog_decode (data, bytes, &other, &why), 0);
    group_catalog_destroy (&other);
    free (data);
}
END_TEST

START_TEST (after_an_error_of_the_disk_nothing_is_changed_any_more)
{
    ck_assert_int_eq (s_add (7), 0);
    vfs_sim_fail_at (s_disk, VFS_SIM_RENAME, 1, DT_ERR_IO);
    ck_assert_int_eq (s_add (8), DT_ERR_IO);
    ck_assert_int_eq (s_add (9), DT_ERR_IO);
    s_crash ();
    ck_assert_int_eq (s_load (), 0);
    ck_assert_int_eq (s_state (7), GROUP_CREATING);
    ck_assert_int_eq (s_state (9), 0);
}
END_TEST

START_TEST (full_disk_refuses_a_change_and_takes_it_later)
{
    for (int known = 0; known < 2; known++) { // without a file yet, and with one
        vfs_sim_faults_t full = {.capacity_bytes = vfs_sim_used_bytes (s_disk) + 1};
        vfs_sim_set_faults (s_disk, &full);
        ck_assert_int_eq (s_add (8), DT_ERR_NO_SPACE);
        ck_assert_int_eq (s_state (8), 0);
        ck_assert_int_eq (s_state (7), known ? GROUP_CREATING : 0);
        if (known) {
            ck_assert_int_eq (s_move (7, GROUP_REMOVING), DT_ERR_NO_SPACE);
            ck_assert_int_eq (s_state (7), GROUP_CREATING);
        }
        ck_assert_int_eq (group_catalog_failure (s_catalog), 0);
        vfs_sim_set_faults (s_disk, NULL);
        ck_assert_int_eq (s_add (known ? 8 : 7), 0);
    }
    s_crash ();
    ck_assert_int_eq (s_load (), 0);
    ck_assert_int_eq (s_state (7), GROUP_CREATING);
    ck_assert_int_eq (s_state (8), GROUP_CREATING);
}
END_TEST

// The life of group 8, in steps; 7 was there before and stays.
static int s_step (int step)
{
    switch (step) {
    case 0:
        return s_add (8);
    case 1:
        return s_move (8, GROUP_SERVING);
    case 2:
        return s_move (8, GROUP_REMOVING);
    default:
        return s_move (8, GROUP_REMOVED);
    }
}

START_TEST (crash_at_every_step_leaves_the_state_before_or_after)
{
    int before = 0;
    int after = 0;
    for (uint64_t seed = 0; seed < 20; seed++) {
        int rc = -1;
        for (uint64_t nth = 1; rc != 0; nth++) {
            s_teardown ();
            s_start (seed * 1000 + nth);
            ck_assert_int_eq (s_add (7), 0);
            vfs_sim_crash_at (s_disk, nth);
            int step = 0;
            while (step < 4 && (rc = s_step (step)) == 0) {
                step++;
            }
            s_crash ();
            ck_assert_int_eq (s_load (), 0);
            ck_assert_int_eq (s_state (7), GROUP_CREATING);
            // States are numbered in the order of the steps.
            ck_assert (s_state (8) == step || (rc != 0 && s_state (8) == step + 1));
            before += rc != 0 && s_state (8) == step;
            after += rc != 0 && s_state (8) == step + 1;
        }
    }
    ck_assert_int_gt (before, 50);
    ck_assert_int_gt (after, 5);
}
END_TEST

static void s_note_name (void *argument, const char *name, bool is_directory)
{
    int *found = argument;
    ck_assert (is_directory);
    *found |= strcmp (name, "8") == 0 ? 1 : strcmp (name, "removed-8") == 0 ? 2 : 4;
}

// 1: under its own name, 2: under that of a removed group.
static int s_names (void)
{
    int found = 0;
    ck_assert_int_eq (s_vfs->ops->list (s_vfs, "groups", s_note_name, &found), 0);
    return found;
}

START_TEST (crash_at_every_step_of_putting_away_leaves_one_name)
{
    for (uint64_t seed = 0; seed < 20; seed++) {
        int rc = -1;
        for (uint64_t nth = 1; rc != 0; nth++) {
            s_teardown ();
            s_start (seed * 1000 + nth);
            ck_assert_int_eq (s_vfs->ops->mkdir (s_vfs, "groups"), 0);
            ck_assert_int_eq (s_vfs->ops->mkdir (s_vfs, "groups/8"), 0);
            ck_assert_int_eq (s_vfs->ops->sync_directory (s_vfs, "groups"), 0);
            ck_assert_int_eq (s_vfs->ops->sync_directory (s_vfs, ""), 0);
            vfs_sim_crash_at (s_disk, nth);
            rc = data_dir_put_group_away (s_vfs, 8);
            s_crash ();
            ck_assert (s_names () == 2 || (rc != 0 && s_names () == 1));
            ck_assert_int_eq (data_dir_put_group_away (s_vfs, 8), 0);
            ck_assert_int_eq (s_names (), 2);
        }
    }
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("group_catalog");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, added_groups_survive_a_crash_in_order);
    tcase_add_test (tcase, a_group_is_added_once);
    tcase_add_test (tcase, several_groups_are_added_all_or_none);
    tcase_add_test (tcase, a_removed_group_is_remembered_and_never_added_again);
    tcase_add_test (tcase, a_definition_that_is_too_long_is_refused);
    tcase_add_test (tcase, no_catalog_is_told_apart);
    tcase_add_test (tcase, a_catalog_of_another_node_is_refused);
    tcase_add_test (tcase, every_flipped_bit_is_noticed);
    tcase_add_test (tcase, every_length_but_the_right_one_is_damage);
    tcase_add_test (tcase, after_an_error_of_the_disk_nothing_is_changed_any_more);
    tcase_add_test (tcase, full_disk_refuses_a_change_and_takes_it_later);
    tcase_add_test (tcase, crash_at_every_step_leaves_the_state_before_or_after);
    tcase_add_test (tcase, crash_at_every_step_of_putting_away_leaves_one_name);
    Suite *suite = suite_create ("group_catalog");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
