// Which groups a node hosts after a start: what settings and catalog say, what a crash left.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "raft/engine/node_groups.h"
#include "storage/node/data_dir.h"
#include "storage/vfs/vfs_sim.h"
#include "tests/run_suite.h"
#include "tests/storage/quiet_env.h"

enum { CLUSTER = 0xabc, NODE = 2 };

static dt_env_t s_env;
static vfs_sim_disk_t *s_disk;
static vfs_sim_t *s_mount;
static vfs_t *s_vfs;
static node_groups_t s_groups;
static raft_config_t s_members;
static node_config_t s_config;

static void s_remount (void)
{
    node_groups_deinit (&s_groups);
    vfs_sim_unmount (&s_mount);
    s_mount = vfs_sim_mount (s_disk, "", NULL, NULL);
    s_vfs = vfs_sim_vfs (s_mount);
}

static void s_start (uint64_t seed)
{
    quiet_env_init (&s_env);
    s_disk = vfs_sim_disk_new (seed, &s_env);
    s_remount ();
    ck_assert_int_eq (s_vfs->ops->mkdir (s_vfs, "groups"), 0);
    ck_assert_int_eq (s_vfs->ops->sync_directory (s_vfs, ""), 0);
    s_members = raft_config_sole (NODE);
    s_config = (node_config_t){
        .data_dir = (char *) (uintptr_t) "/data/x",
        .members = &s_members,
        .node_id = NODE,
        .groups = {5, 3},
        .groups_count = 2,
    };
}

static void s_setup (void)
{
    s_start (1);
}

static void s_teardown (void)
{
    node_groups_deinit (&s_groups);
    vfs_sim_unmount (&s_mount);
    vfs_sim_disk_destroy (&s_disk);
}

static int s_load (void)
{
    node_groups_deinit (&s_groups);
    return node_groups_load (&s_groups, s_vfs, &s_env, &s_config, CLUSTER);
}

static void s_crash (void)
{
    vfs_sim_crash (s_disk);
    s_remount ();
}

static void s_put (const char *path)
{
    vfs_file_t *file = NULL;
    ck_assert_int_eq (s_vfs->ops->open (s_vfs, path, VFS_WRITE | VFS_CREATE, &file), 0);
    ck_assert_int_eq (file->ops->write_sync (file, "x", 1, 0), 0);
    ck_assert_int_eq (file->ops->close (file), 0);
}

static int s_move (uint32_t group_id, group_state_t state)
{
    return group_catalog_move (s_groups.catalog, s_vfs, group_id, state);
}

START_TEST (groups_of_the_settings_are_the_first_catalog)
{
    ck_assert_int_eq (s_load (), 0);
    ck_assert_uint_eq (s_groups.count, 2);
    ck_assert_uint_eq (s_groups.groups[0].group_id, 5);
    ck_assert_uint_eq (s_groups.groups[1].group_id, 3);
    ck_assert (!s_groups.groups[0].existed);
    ck_assert (raft_config_equal (s_groups.groups[0].first, &s_members));
    s_crash ();
    uint32_t ids[4];
    ck_assert_int_eq (data_dir_groups (s_vfs, ids, 4), 2);
    ck_assert_int_eq (s_load (), 0);
    ck_assert_uint_eq (s_groups.count, 2);
}
END_TEST

static uint64_t s_syncs_of_first_start (uint32_t groups)
{
    s_teardown ();
    s_start (1);
    s_config.groups_count = groups;
    for (uint32_t i = 0; i < groups; i++) {
        s_config.groups[i] = i + 1;
    }
    const vfs_sim_counters_t *counters = vfs_sim_counters (s_disk);
    uint64_t before = counters->ops[VFS_SIM_SYNC] + counters->ops[VFS_SIM_SYNC_DIRECTORY];
    ck_assert_int_eq (s_load (), 0);
    ck_assert_uint_eq (s_groups.count, groups);
    return counters->ops[VFS_SIM_SYNC] + counters->ops[VFS_SIM_SYNC_DIRECTORY] - before;
}

START_TEST (a_first_start_with_many_groups_syncs_as_often_as_with_one)
{
    ck_assert_uint_eq (s_syncs_of_first_start (500), s_syncs_of_first_start (1));
}
END_TEST

START_TEST (a_disk_that_fills_after_a_creation_does_not_prevent_a_start)
{
    ck_assert_int_eq (s_load (), 0);
    s_put ("groups/5/hard_state");
    vfs_sim_set_faults (s_disk, &(vfs_sim_faults_t){.capacity_bytes = 1});
    ck_assert_int_eq (s_load (), 0);
    ck_assert (s_groups.groups[0].existed);
    ck_assert (!s_groups.groups[1].existed);
}
END_TEST

START_TEST (a_group_that_lost_its_hard_state_is_not_begun_anew)
{
    ck_assert_int_eq (s_load (), 0);
    s_put ("groups/5/hard_state");
    ck_assert_int_eq (s_load (), 0);
    ck_assert (s_groups.groups[0].existed);
    ck_assert (!s_groups.groups[1].existed);
    ck_assert_int_eq (s_vfs->ops->unlink (s_vfs, "groups/5/hard_state"), 0);
    ck_assert_int_eq (s_load (), 0); // the other one goes on
    ck_assert (s_groups.groups[0].existed);
    ck_assert (quiet_env_said ("/data/x/groups/5/hard_state is missing, so its data is lost"));
    ck_assert_uint_eq (s_groups.lost, 1);
}
END_TEST

START_TEST (a_directory_older_than_its_catalog_keeps_its_groups)
{
    ck_assert_int_eq (s_vfs->ops->mkdir (s_vfs, "groups/5"), 0);
    s_put ("groups/5/hard_state");
    ck_assert_int_eq (s_load (), 0);
    ck_assert (s_groups.groups[0].existed);
}
END_TEST

START_TEST (a_group_the_settings_name_no_more_is_still_hosted)
{
    ck_assert_int_eq (s_load (), 0);
    s_config.groups_count = 1;
    ck_assert_int_eq (s_load (), 0);
    ck_assert_uint_eq (s_groups.count, 2);
    ck_assert_uint_eq (s_groups.groups[1].group_id, 3);
    ck_assert (raft_config_equal (s_groups.groups[1].first, &s_members));
    ck_assert (quiet_env_said ("group 3 is hosted on this node"));
}
END_TEST

START_TEST (a_group_that_was_to_wait_still_waits)
{
    s_config.join = true;
    ck_assert_int_eq (s_load (), 0);
    ck_assert_ptr_null (s_groups.groups[0].first);
    s_config.groups_count = 1;
    s_config.join = false;
    ck_assert_int_eq (s_load (), 0);
    ck_assert_ptr_null (s_groups.groups[1].first);
}
END_TEST

START_TEST (a_removed_group_does_not_come_back_by_the_settings)
{
    ck_assert_int_eq (s_load (), 0);
    ck_assert_int_eq (s_move (5, GROUP_REMOVING), 0);
    ck_assert_int_eq (s_move (5, GROUP_REMOVED), 0);
    ck_assert_int_eq (s_load (), 0);
    ck_assert_uint_eq (s_groups.count, 1);
    ck_assert_uint_eq (s_groups.groups[0].group_id, 3);
    ck_assert (quiet_env_said ("group 5 was removed from this node"));
}
END_TEST

START_TEST (a_node_whose_last_group_was_removed_starts_without_any)
{
    s_config.groups_count = 1;
    ck_assert_int_eq (s_load (), 0);
    ck_assert_int_eq (s_move (5, GROUP_REMOVING), 0);
    ck_assert_int_eq (s_load (), 0);
    ck_assert_uint_eq (s_groups.count, 0);
}
END_TEST

START_TEST (a_damaged_catalog_is_refused_with_the_remedy)
{
    ck_assert_int_eq (s_load (), 0);
    ck_assert_int_eq (vfs_sim_rot (s_disk, GROUP_CATALOG_NAME, 30, 1), 0);
    ck_assert_int_eq (s_load (), DT_ERR_CORRUPT);
    ck_assert (quiet_env_said ("replace the node under a new id"));
}
END_TEST

START_TEST (a_catalog_that_is_gone_is_refused_where_it_knew_more_than_the_settings)
{
    const char *const traces[] = {"groups/7", "groups/removed-5"}; // added; removed
    ck_assert_int_eq (s_load (), 0);
    ck_assert_int_eq (s_vfs->ops->unlink (s_vfs, GROUP_CATALOG_NAME), 0);
    ck_assert_int_eq (s_load (), 0);
    for (int i = 0; i < 2; i++) {
        s_teardown ();
        s_start (1);
        ck_assert_int_eq (s_vfs->ops->mkdir (s_vfs, traces[i]), 0);
        ck_assert_int_eq (s_load (), DT_ERR_CORRUPT);
        ck_assert (quiet_env_said (traces[i]));
        ck_assert (quiet_env_said ("Restore that file"));
    }
}
END_TEST

START_TEST (crash_at_every_step_of_a_first_start_can_be_taken_up)
{
    for (uint64_t seed = 0; seed < 20; seed++) {
        int rc = -1;
        for (uint64_t nth = 1; rc != 0; nth++) {
            s_teardown ();
            s_start (seed * 1000 + nth);
            vfs_sim_crash_at (s_disk, nth);
            rc = s_load ();
            s_crash ();
            ck_assert_int_eq (s_load (), 0);
            ck_assert_uint_eq (s_groups.count, 2);
            ck_assert (!s_groups.groups[0].existed && !s_groups.groups[1].existed);
        }
    }
}
END_TEST

START_TEST (crash_at_every_step_of_finishing_a_removal_ends_it_all_the_same)
{
    for (uint64_t seed = 0; seed < 20; seed++) {
        int rc = -1;
        for (uint64_t nth = 1; rc != 0; nth++) {
            s_teardown ();
            s_start (seed * 1000 + nth);
            ck_assert_int_eq (s_load (), 0);
            s_put ("groups/5/hard_state");
            ck_assert_int_eq (s_vfs->ops->sync_directory (s_vfs, "groups/5"), 0);
            ck_assert_int_eq (s_move (5, GROUP_REMOVING), 0);
            vfs_sim_crash_at (s_disk, nth);
            rc = s_load ();
            s_crash ();
            ck_assert_int_eq (s_load (), 0);
            ck_assert_uint_eq (s_groups.count, 1);
            uint32_t ids[4];
            ck_assert_int_eq (data_dir_groups (s_vfs, ids, 4), 1);
            vfs_file_t *file = NULL;
            ck_assert_int_eq (
                s_vfs->ops->open (s_vfs, "groups/removed-5/hard_state", VFS_READ, &file), 0);
            ck_assert_int_eq (file->ops->close (file), 0);
        }
    }
}
END_TEST

START_TEST (only_a_group_that_exists_may_have_a_reserved_id)
{
    s_config.groups[1] = 4294960001;
    ck_assert_int_eq (s_load (), DT_ERR_USAGE);
    ck_assert (quiet_env_said ("are reserved for the cluster's catalog; choose another id"));
    // An earlier release or a restore has made it.
    ck_assert_int_eq (s_vfs->ops->mkdir (s_vfs, "groups/4294960001"), 0);
    s_put ("groups/4294960001/hard_state");
    for (int start = 0; start < 2; start++) {
        ck_assert_int_eq (s_load (), 0);
        ck_assert_uint_eq (s_groups.groups[1].group_id, 4294960001);
    }
    s_config.groups[0] = 4294960000;
    s_config.groups[1] = 4294965001;
    ck_assert_int_eq (s_load (), 0);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("node_groups");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, groups_of_the_settings_are_the_first_catalog);
    tcase_add_test (tcase, a_disk_that_fills_after_a_creation_does_not_prevent_a_start);
    tcase_add_test (tcase, a_first_start_with_many_groups_syncs_as_often_as_with_one);
    tcase_add_test (tcase, a_group_that_lost_its_hard_state_is_not_begun_anew);
    tcase_add_test (tcase, a_directory_older_than_its_catalog_keeps_its_groups);
    tcase_add_test (tcase, a_group_the_settings_name_no_more_is_still_hosted);
    tcase_add_test (tcase, a_group_that_was_to_wait_still_waits);
    tcase_add_test (tcase, a_removed_group_does_not_come_back_by_the_settings);
    tcase_add_test (tcase, a_node_whose_last_group_was_removed_starts_without_any);
    tcase_add_test (tcase, a_damaged_catalog_is_refused_with_the_remedy);
    tcase_add_test (tcase, a_catalog_that_is_gone_is_refused_where_it_knew_more_than_the_settings);
    tcase_add_test (tcase, crash_at_every_step_of_a_first_start_can_be_taken_up);
    tcase_add_test (tcase, crash_at_every_step_of_finishing_a_removal_ends_it_all_the_same);
    tcase_add_test (tcase, only_a_group_that_exists_may_have_a_reserved_id);
    Suite *suite = suite_create ("node_groups");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
