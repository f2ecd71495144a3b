// backup_replace - protects the backup that a new one is about to replace.
//
// The decision needs only the public part of the old manifest, so it works for encrypted backups.

#ifndef BACKUP_REPLACE_H
#define BACKUP_REPLACE_H

#include <sys/stat.h>

#include "dtkv/service/backup/backup_dir.h"

// Whether the new backup has all that the old one has, apart from what clients have changed since.
// Otherwise the verdict is BACKUP_KEEP or BACKUP_REFUSE, and *why has a reason that can follow "because".
// A defect counts only when it first appears, so one that lasts keeps only the last backup before it.
backup_verdict_t backup_replace_judge (const backup_manifest_t *old, const backup_manifest_t *fresh,
                                       backup_why_t *why);

// Call this before backup_dir_commit. If the old backup may have data that the new one lacks, it is
// preserved in a subdirectory. DT_ERR_EXISTS: the cluster has lost writes, the old backup is
// encrypted and the new one is not, or the directory is not meant for backups. Failures are logged.
int backup_replace_prepare (const backup_dir_t *dir, const backup_manifest_t *fresh);

// A snapshot file that is about to be replaced. Everything is borrowed.
typedef struct {
    const char *path;
    const char *name;          // The path as the user gave it.
    const char *draft;         // The path of the whole new file.
    const struct stat *before; // What was at the path when the new backup began; NULL: nothing.
    bool is_stale;             // The new backup need not be current.
    const dt_env_t *env;
} backup_replaced_t;

// The same for such a file, which is preserved under a second name. That of another group or cluster
// is only worth a warning. After a failure, the old file is unchanged.
int backup_replace_prepare_file (const backup_replaced_t *file);

#endif // BACKUP_REPLACE_H
