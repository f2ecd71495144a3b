// backup_upload - gives a backup, or pieces of its log, to the command of the setting backup-upload.

#ifndef BACKUP_UPLOAD_H
#define BACKUP_UPLOAD_H

#include <stdatomic.h>

#include "base/dt_env.h"

typedef struct {
    const char *command; // For a shell. It gets the tar stream, and $DONGTING_BACKUP.
    int64_t patience_ms; // The command is killed if it neither reads nor ends for so long.
    const atomic_bool *is_stopping;
    void (*meanwhile) (void *context); // Called again and again while the command runs.
    void *context;
} backup_upload_t;

// What is uploaded.
typedef struct {
    const char *path, *name; // Its directory, and the value of $DONGTING_BACKUP.
    uint64_t first, last;    // The pieces of a log; 0 for a backup.
} backup_stream_t;

// It blocks. It succeeds only if the command has read the whole stream and no stage of it has failed. A
// failure is logged, except for DT_ERR_INTERRUPTED.
int backup_upload (const backup_upload_t *options, const backup_stream_t *stream,
                   const dt_env_t *env);

#endif // BACKUP_UPLOAD_H
