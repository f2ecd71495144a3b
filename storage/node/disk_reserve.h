// disk_reserve - room on the disk that is kept for when there is none.
//
// A file of so many bytes, which nothing is written to. When a call finds no space the file is
// given up, and what must go on does: the log's next segment, snapshots that let it shrink, writes
// that take away. From then on the disk is *short*, until there is room for the file again. Who
// would fill it up in the meantime asks first (disk_reserve_is_short). One fiber at a time keeps;
// any may give, on whatever thread.

#ifndef DISK_RESERVE_H
#define DISK_RESERVE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_env.h"
#include "storage/vfs/vfs.h"

typedef struct disk_reserve disk_reserve_t;

typedef struct {
    vfs_t *vfs;          // borrowed: of who keeps
    const dt_env_t *env; // borrowed
    const char *path;    // of the file; outlives the object
    uint64_t bytes;      // more than 0
} disk_reserve_options_t;

disk_reserve_t *disk_reserve_new (const disk_reserve_options_t *options);
void disk_reserve_destroy (disk_reserve_t **self_p); // accepts NULL; the file stays

// Make the file whole if there is room for it and a quarter more. 0: it is whole.
// DT_ERR_NO_SPACE: not yet. Other errors are the disk's; nothing depends on them.
int disk_reserve_keep (disk_reserve_t *self);

// There was no space for something. vfs: the caller's own way to the disk, since a vfs suspends
// fibers of one thread only. True: now there may be, try again.
bool disk_reserve_give (disk_reserve_t *self, vfs_t *vfs);

// The size of the whole reserve, whether or not it is held now. Any thread.
uint64_t disk_reserve_bytes (const disk_reserve_t *self);

// How many bytes disk_reserve_give would release now. Any thread.
uint64_t disk_reserve_held (const disk_reserve_t *self);

// Whether there was no space since the file was whole last. Any thread.
bool disk_reserve_is_short (const disk_reserve_t *self);

#endif // DISK_RESERVE_H
