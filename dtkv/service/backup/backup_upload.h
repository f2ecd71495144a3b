// backup_upload - gives the newest scheduled backup, and its log, to the command of the setting backup-upload.
//
// The link .uploaded-OWNER in backup-dir names the last backup that the command has taken. So an upload
// that has failed is still due after a restart. The directory of a log has such a link too.

#ifndef BACKUP_UPLOAD_H
#define BACKUP_UPLOAD_H

#include <stdatomic.h>

#include "dtkv/service/backup/backup_store.h"

typedef struct {
    const char *command; // For a shell. It gets the tar stream, and $DONGTING_BACKUP.
    int64_t patience_ms; // The command is killed if it neither reads nor ends for so long.
    const atomic_bool *is_stopping;
    void (*meanwhile) (void *context); // Called again and again while the command runs.
    void *context;
} backup_upload_t;

// Upload the newest backup, unless that has been done. It blocks. It succeeds only if the command has read
// the whole stream and no stage of it has failed. A failure is logged, except for DT_ERR_INTERRUPTED.
int backup_upload (const backup_upload_t *options, const backup_store_t *store);

// The same for the pieces up to `count` in the directory of a log. Their stream is named NAME.log.FIRST.
int backup_upload_log (const backup_upload_t *options, const char *directory, uint64_t count,
                       const dt_env_t *env);

// Whether a command, or a script that it names by a path, mentions DONGTING_BACKUP. Any other command may
// write every stream to one place, where a piece of the log must not replace the backup.
bool backup_upload_uses_name (const char *command);

#endif // BACKUP_UPLOAD_H
