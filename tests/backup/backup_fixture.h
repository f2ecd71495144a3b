// backup_fixture - a pretended cluster, and a temporary working directory to save it in.

#ifndef BACKUP_FIXTURE_H
#define BACKUP_FIXTURE_H

#include <check.h>
#include <string.h>

#include "dtkv/service/backup/backup_save.h"
#include "tests/backup/fake_cluster.h"

extern fake_cluster_t cluster;
extern backup_manifest_t saved; // By the last backup that succeeded.
extern dt_env_t env;
extern char logged[16384];

#define assert_logged(text) ck_assert_msg (strstr (logged, text), "the log is: %.900s", logged)

void fixture_setup (void);
void fixture_teardown (void);

// Remove a directory with all that it contains.
void fixture_remove (const char *path);

// Save the cluster into the directory `b`.
int fixture_save (void);

// *index: that of group 1. It may be NULL.
int fixture_verify (const char *directory, uint64_t *index);

// The backup is intact, and has each group as it is now.
void fixture_assert_current (void);

#endif // BACKUP_FIXTURE_H
