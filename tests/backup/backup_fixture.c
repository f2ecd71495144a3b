#include "tests/backup/backup_fixture.h"

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/dt_env_posix.h"
#include "dtkv/service/backup/backup_reader.h"

fake_cluster_t cluster;
backup_manifest_t saved;
dt_env_t env;
char logged[16384];
static char root[64];

static void s_log (const dt_env_t *self, dt_log_level_t level, const char *line)
{
    (void) self;
    (void) level;
    size_t used = strlen (logged);
    snprintf (logged + used, sizeof logged - used, "%s\n", line);
}

static int s_remove_one (const char *path, const struct stat *status, int kind, struct FTW *walk)
{
    (void) status;
    (void) kind;
    (void) walk;
    return remove (path);
}

void fixture_remove (const char *path)
{
    ck_assert_int_eq (nftw (path, s_remove_one, 8, FTW_DEPTH | FTW_PHYS), 0);
}

void fixture_setup (void)
{
    strcpy (root, "/tmp/dt-backup-XXXXXX");
    ck_assert (mkdtemp (root) && chdir (root) == 0);
    dt_env_posix_init (&env, -1, DT_LOG_WARN);
    env.log = s_log;
    logged[0] = 0;
    fake_cluster_init (&cluster, 3);
}

void fixture_teardown (void)
{
    fake_cluster_deinit (&cluster);
    backup_manifest_deinit (&saved);
    fixture_remove (root);
}

int fixture_save (void)
{
    backup_manifest_deinit (&saved);
    return backup_save (&(backup_save_options_t){"b", &cluster.source, &env, NULL, 0, NULL},
                        &saved);
}

int fixture_verify (const char *directory, uint64_t *index)
{
    backup_reader_t *reader = NULL;
    int rc = backup_reader_open (&(backup_reader_options_t){.directory = directory, .env = &env},
                                 &reader);
    rc = rc ? rc : backup_reader_check_layout (reader);
    for (size_t i = 0; rc == 0 && i < backup_reader_manifest (reader)->groups_count; i++) {
        rc = backup_reader_verify (reader, &backup_reader_manifest (reader)->groups[i]);
    }
    if (rc == 0 && index) {
        ck_assert (backup_reader_has_manifest (reader));
        *index = backup_reader_manifest (reader)->groups[0].index;
    }
    backup_reader_close (&reader);
    return rc;
}

void fixture_assert_current (void)
{
    ck_assert_msg (fixture_verify ("b", NULL) == 0, "%.900s", logged);
    for (uint32_t id = 1; id < FAKE_GROUPS_MAX; id++) {
        const backup_group_t *group = backup_manifest_group (&saved, id);
        ck_assert_int_eq (group != NULL, cluster.stores[id] != NULL);
        ck_assert (!group || group->digest == dtkv_store_digest (cluster.stores[id]));
    }
}
