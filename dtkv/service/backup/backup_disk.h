// backup_disk - notices that the disk of backup-dir is not mounted, also after a restart.
//
// The path then leads to the disk below the mount point, where a backup would protect nothing. So the file
// backup_disk in the data directory records where the path has last led. The disk is missing if the path now
// leads to another directory, on a disk that is further out. Any disk may take the place of the former one.

#ifndef BACKUP_DISK_H
#define BACKUP_DISK_H

#include "base/dt_env.h"
#include "dtkv/service/backup/backup_source.h"

#define BACKUP_DISK_FILE_NAME "backup_disk"

enum { BACKUP_DISK_FILE_VERSION = 1 };

// Where a path leads. All zero is unknown.
typedef struct {
    uint64_t inode; // Of the directory; 0 if that does not exist.
    uint64_t depth; // How many names the path of its mount point has.
    // A bind mount is a mount point in any case. Bit 0: the device is not that of /. Bit 1: nor of data-dir.
    uint64_t apart;
} backup_place_t;

// The caller sets the first three fields, which are borrowed, and leaves the others zero.
typedef struct {
    const char *setting; // backup-dir. The record of another value is ignored.
    const char *data_dir;
    const dt_env_t *env;

    backup_place_t known; // At the last use.
    bool is_saved;        // The file has that.
    bool has_warned;      // That the file cannot be written.
} backup_disk_t;

// `path` is backup-dir, whose last part may be missing. This changes no file, and logs nothing.
// DT_ERR_NOT_FOUND: the disk is not mounted. DT_ERR_IO: the directory above is missing.
int backup_disk_check (backup_disk_t *self, const char *path, backup_why_t *why);

// The same, but after a success the path's present disk is the one to expect.
int backup_disk_use (backup_disk_t *self, const char *path, backup_why_t *why);

#endif // BACKUP_DISK_H
