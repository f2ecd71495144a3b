// backup_save - writes a backup of every group of a cluster into a directory.
//
// The backup is fresh and whole, or the call fails and leaves the directory as it was. Fresh: it has
// every write that was acknowledged before the call. Whole: it has every group that the source
// knows, and each mount point in it leads to a saved group that holds the subtree. A subtree
// that is moving is in one group, and a transaction is in all of its groups or in none. Apart from
// that, the groups are not from the same instant.
//
// If the cluster itself has a subtree in dispute or an unfinished topic, or if transactions may be
// partly in the backup, the call succeeds, logs a warning for each, and keeps the old backup. The
// caller must look at backup_manifest_defects.
//
// The call blocks, and holds about one chunk of a snapshot and the list of message files in memory.
// After a revival or a restore, it also holds the directories of backup_trees.h.

#ifndef BACKUP_SAVE_H
#define BACKUP_SAVE_H

#include "base/dt_env.h"
#include "dtkv/service/backup/backup_manifest.h"

typedef struct {
    const char *directory; // It is made if it is missing, but its parent must exist.
    const backup_source_t *source;
    const dt_env_t *env;           // Gives the time, and takes errors and warnings.
    const curve_key_t *recipients; // The public keys to encrypt the backup to.
    size_t recipients_count;       // From 0, for no encryption, to BACKUP_RECIPIENTS_MAX.
    const char *earlier; // A backup whose messages need not be fetched. NULL: that in `directory`.
} backup_save_options_t;

// On success, *manifest is filled, and the caller deinits it. Each failure is logged with its cause:
//
//     DT_ERR_NO_QUORUM     The cluster could not be surveyed, or a group could not be saved.
//     DT_ERR_CHANGE_BUSY   Groups or mount points kept changing, or a mount or move is half done.
//     DT_ERR_EXISTS        The directory holds something that this backup must not replace.
//     DT_ERR_IN_USE        Another process uses the directory.
//     DT_ERR_INVALID       A recipient's key cannot be used.
//     DT_ERR_DENIED, DT_ERR_INTERRUPTED, and the errors of the disk.
int backup_save (const backup_save_options_t *options, backup_manifest_t *manifest);

#endif // BACKUP_SAVE_H
