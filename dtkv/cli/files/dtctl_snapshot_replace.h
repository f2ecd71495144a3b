// dtctl_snapshot_replace - protects the backup that `snapshot save` is about to replace.
//
// dtkv/backup/backup_group.h says how the two are compared.

#ifndef DTCTL_SNAPSHOT_REPLACE_H
#define DTCTL_SNAPSHOT_REPLACE_H

#include "dtkv/cli/text/dtctl_target.h"

// Call this when the target holds the whole new backup, before dtctl_target_finish. If the old file
// may have data that the new one lacks, it gets a second name and a note is printed. `name` is the
// target as the user named it. Returns 0 if the target may be finished, or an exit code after
// complaining; the old file is then unchanged.
int dtctl_snapshot_protect_old (const dtctl_target_t *target, const char *name, bool is_stale);

#endif // DTCTL_SNAPSHOT_REPLACE_H
