// backup_spool - a backup that comes through a pipe, kept for as long as it is read.
//
// A snapshot is verified before it is used, which takes reading it from more than one place. A pipe
// has none but the next.

#ifndef BACKUP_SPOOL_H
#define BACKUP_SPOOL_H

#include "base/dt_env.h"

typedef struct {
    int fd;        // -1: the backup can be read as it is
    char path[40]; // of the copy, while it is open
} backup_spool_t;

// Take in what `backup` gives, if that is `-` (standard input) or a pipe: into a file without a
// name in `directory`, whose disk has room for the data. DT_ERR_IO, DT_ERR_NO_SPACE,
// DT_ERR_NOT_FOUND: logged. `is_interrupted` may be NULL. Close it in any case.
int backup_spool_open (backup_spool_t *self, const char *backup, const char *directory,
                       const dt_env_t *env, bool (*is_interrupted) (void));

// Where the backup is to be read: at the copy, or at its own place.
const char *backup_spool_path (const backup_spool_t *self, const char *backup);

void backup_spool_close (backup_spool_t *self);

#endif // BACKUP_SPOOL_H
