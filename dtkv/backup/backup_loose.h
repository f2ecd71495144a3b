// backup_loose - saves each group as a snapshot file of its own, without a manifest.
//
// Unlike backup_save, it replaces one file at a time, and a group that fails does not keep the others
// from being saved. So it also works while groups have no quorum.

#ifndef BACKUP_LOOSE_H
#define BACKUP_LOOSE_H

#include "dtkv/backup/backup_fetch.h"
#include "dtkv/backup/backup_queue.h"

// The caller sets the members up to `context`, which are borrowed, and leaves the others zero.
typedef struct {
    const char *directory; // It exists, and has no manifest.
    const backup_source_t *source;
    const cluster_catalog_t *catalog;
    const dt_env_t *env;
    bool is_stale; // The groups need no quorum, so they cannot say whether subtrees have moved.
    bool (*is_interrupted) (void);
    // Give `fetch` a sink, run it, and replace the file. Returns 0, or any code after reporting a failure.
    int (*save) (void *context, backup_fetch_t *fetch, const char *file);
    void *context;

    backup_queue_t known;    // All groups. It grows by those that the saved mount points lead to.
    size_t tried;            // So many of them have had their first turn.
    backup_manifest_t saved; // Those whose last turn succeeded.
    int rc;
} backup_loose_t;

// Returns the first failure, which has been reported: a code of `save` or of backup_moves.h, or
// DT_ERR_CHANGE_BUSY if the files may not fit together. Files from earlier backups get a warning.
int backup_loose_save (backup_loose_t *self);

void backup_loose_deinit (backup_loose_t *self);

#endif // BACKUP_LOOSE_H
