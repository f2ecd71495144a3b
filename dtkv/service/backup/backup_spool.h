// backup_spool - a backup that comes through a pipe, kept for as long as it is read.
//
// A snapshot is verified before it is used, which takes reading it from more than one place. A pipe
// has none but the next. A tar stream is unpacked into a temporary directory.

#ifndef BACKUP_SPOOL_H
#define BACKUP_SPOOL_H

#include <limits.h>

#include "base/dt_env.h"

typedef struct {
    int fd;              // -1: the backup can be read as it is
    char path[PATH_MAX]; // of the copy, while it is open
    bool is_directory;   // Closing removes it.
} backup_spool_t;

// Whether `backup` is `-` (standard input), a pipe, a device or a tar file.
bool backup_spool_is_needed (const char *backup);

// Take in what such a backup gives. A snapshot goes into a file without a name in `directory`, whose disk
// has room for the data; with NULL, it must be a tar stream. DT_ERR_IO, DT_ERR_NO_SPACE,
// DT_ERR_NOT_FOUND, DT_ERR_CORRUPT: logged. `is_interrupted` may be NULL. Close it in any case.
int backup_spool_open (backup_spool_t *self, const char *backup, const char *directory,
                       const dt_env_t *env, bool (*is_interrupted) (void));

// The directory `usual`, or another one for temporary files if `usual` is missing or read-only.
const char *backup_spool_writable (const char *usual);

// Make an empty directory in $TMPDIR or /var/tmp. Close it in any case.
int backup_spool_open_directory (backup_spool_t *self, const dt_env_t *env);

// Where the backup is to be read: at the copy, or at its own place.
const char *backup_spool_path (const backup_spool_t *self, const char *backup);

void backup_spool_close (backup_spool_t *self);

#endif // BACKUP_SPOOL_H
