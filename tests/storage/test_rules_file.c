#include <check.h>
#include <string.h>

#include "base/dt_error.h"
#include "storage/node/record_file.h"
#include "storage/vfs/vfs_sim.h"
#include "tests/run_suite.h"

enum { CLUSTER = 7, HEADER_BYTES = 24, VERSION_AT = 8 };

static void s_quiet (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    (void) env;
    (void) level;
    (void) line;
}

static const dt_env_t s_env = {.log = s_quiet, .log_level = DT_LOG_ERROR};

static int s_save (vfs_sim_disk_t *disk, const char *text)
{
    vfs_sim_t *mount = vfs_sim_mount (disk, "", NULL, NULL);
    dt_buffer_t record = {0};
    dt_buffer_append (&record, text, strlen (text));
    int rc = record_file_save (&rules_file, vfs_sim_vfs (mount), CLUSTER, &record);
    dt_buffer_deinit (&record);
    vfs_sim_unmount (&mount);
    return rc;
}

// Returns the error, or else whether the file holds this text.
static int s_holds (vfs_sim_disk_t *disk, uint64_t cluster_id, const char *text)
{
    vfs_sim_t *mount = vfs_sim_mount (disk, "", NULL, NULL);
    dt_buffer_t record = {0};
    int rc = record_file_load (&rules_file, vfs_sim_vfs (mount), cluster_id, &record);
    ck_assert ((rc == 0) == (record.bytes > 0));
    if (rc == 0) {
        rc = record.bytes == strlen (text) && memcmp (record.data, text, record.bytes) == 0;
    }
    dt_buffer_deinit (&record);
    vfs_sim_unmount (&mount);
    return rc;
}

START_TEST (a_power_cut_leaves_the_old_record_or_the_new_one)
{
    int rc = DT_ERR_IO;
    for (uint64_t step = 1; rc != 0; step++) {
        vfs_sim_disk_t *disk = vfs_sim_disk_new ((uint64_t) _i, &s_env);
        ck_assert_int_eq (s_holds (disk, CLUSTER, ""), DT_ERR_NOT_FOUND);
        ck_assert_int_eq (s_save (disk, "old"), 0);
        vfs_sim_crash_at (disk, step);
        rc = s_save (disk, "newer");
        vfs_sim_crash (disk);
        ck_assert (s_holds (disk, CLUSTER, "newer") == 1 ||
                   (rc != 0 && s_holds (disk, CLUSTER, "old") == 1));
        vfs_sim_disk_destroy (&disk);
    }
}
END_TEST

START_TEST (a_damaged_or_foreign_file_is_not_believed)
{
    for (uint64_t offset = 0; offset < HEADER_BYTES + strlen ("rules"); offset++) {
        vfs_sim_disk_t *disk = vfs_sim_disk_new (1, &s_env);
        ck_assert_int_eq (s_save (disk, "rules"), 0);
        ck_assert_int_eq (s_holds (disk, CLUSTER + 1, "rules"), DT_ERR_FOREIGN);
        ck_assert_int_eq (vfs_sim_rot (disk, RULES_FILE_NAME, offset, 2), 0);
        bool is_version = offset >= VERSION_AT && offset < VERSION_AT + sizeof (uint32_t);
        ck_assert_int_eq (s_holds (disk, CLUSTER, "rules"),
                          is_version ? DT_ERR_NEWER_FORMAT : DT_ERR_CORRUPT);
        vfs_sim_disk_destroy (&disk);
    }
}
END_TEST

// Whether the catalog's file holds exactly this record.
static bool s_holds_catalog (vfs_t *vfs, const dt_buffer_t *wanted)
{
    dt_buffer_t record = {0};
    ck_assert_int_eq (record_file_load (&catalog_file, vfs, CLUSTER, &record), 0);
    bool is_same =
        record.bytes == wanted->bytes && memcmp (record.data, wanted->data, record.bytes) == 0;
    dt_buffer_deinit (&record);
    return is_same;
}

START_TEST (a_power_cut_leaves_the_old_catalog_or_the_new_one)
{
    dt_buffer_t old = {0}, large = {0};
    dt_buffer_printf (&old, "old");
    for (unsigned i = 0; large.bytes < 2 * 1024 * 1024; i++) {
        dt_buffer_printf (&large, "%100u", i);
    }
    int rc = DT_ERR_IO;
    for (uint64_t step = 1; rc != 0; step++) {
        vfs_sim_disk_t *disk = vfs_sim_disk_new (step, &s_env);
        ck_assert_int_eq (s_save (disk, "rules"), 0);
        vfs_sim_t *mount = vfs_sim_mount (disk, "", NULL, NULL);
        ck_assert_int_eq (record_file_save (&catalog_file, vfs_sim_vfs (mount), CLUSTER, &old), 0);
        vfs_sim_crash_at (disk, step);
        rc = record_file_save (&catalog_file, vfs_sim_vfs (mount), CLUSTER, &large);
        vfs_sim_crash (disk);
        vfs_sim_unmount (&mount);
        mount = vfs_sim_mount (disk, "", NULL, NULL);
        vfs_t *vfs = vfs_sim_vfs (mount);
        ck_assert (s_holds_catalog (vfs, &large) || (rc != 0 && s_holds_catalog (vfs, &old)));
        ck_assert_int_eq (s_holds (disk, CLUSTER, "rules"), 1);
        ck_assert_int_eq (vfs->ops->rename (vfs, RULES_FILE_NAME, CATALOG_FILE_NAME), 0);
        ck_assert_int_eq (record_file_load (&catalog_file, vfs, CLUSTER, &old), DT_ERR_CORRUPT);
        vfs_sim_unmount (&mount);
        vfs_sim_disk_destroy (&disk);
    }
    dt_buffer_deinit (&old);
    dt_buffer_deinit (&large);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("rules_file");
    TCase *tcase = tcase_create ("file");
    tcase_add_loop_test (tcase, a_power_cut_leaves_the_old_record_or_the_new_one, 1, 20);
    tcase_add_test (tcase, a_damaged_or_foreign_file_is_not_believed);
    tcase_add_test (tcase, a_power_cut_leaves_the_old_catalog_or_the_new_one);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
