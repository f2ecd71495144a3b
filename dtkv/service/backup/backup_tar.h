// backup_tar - the files of a backup directory as one tar stream (docs/design/backups.md).
//
// The writer puts the manifest last, and nothing after the two blocks that end the archive. The reader
// needs both, so a stream that lacks even its last byte is refused. Through libarchive, it takes all
// formats of tar. It ignores paths, owners and hard links, and passes on only the names that a backup has.

#ifndef BACKUP_TAR_H
#define BACKUP_TAR_H

#include "dtkv/service/backup/backup_dir.h"

enum { BACKUP_TAR_BLOCK_BYTES = 512 };

// Whether the first bytes of a stream are those of a tar archive.
bool backup_tar_is_start (const uint8_t *data, size_t bytes);

// Hand the backup in a directory to `take`. Failures other than those of `take` are logged.
int backup_tar_write (const char *directory, const dt_env_t *env, backup_bytes_fn *take,
                      void *context);

// The same for some pieces in the directory of a log (backup_log.h). No reader here takes that stream.
int backup_tar_write_log (const char *directory, uint64_t first, uint64_t last, const dt_env_t *env,
                          backup_bytes_fn *take, void *context);

// The callbacks return 0 or a DT_ERR_* code, and report their own failures.
typedef struct {
    void *context;
    int (*read) (void *context, uint8_t *data, size_t *bytes); // Fewer than *bytes only at the end.
    int (*begin) (void *context, const backup_name_t *name);
    backup_bytes_fn *write; // The content of the file that was begun last.
} backup_tar_reader_t;

// Read a whole stream. Unless a callback has failed, DT_ERR_CORRUPT comes with *why.
int backup_tar_read (const backup_tar_reader_t *reader, backup_why_t *why);

#endif // BACKUP_TAR_H
