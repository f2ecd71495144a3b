// vfs_below - a vfs whose root is a directory of another vfs.
//
// It only changes paths. The files that it opens are those of the other vfs.

#ifndef VFS_BELOW_H
#define VFS_BELOW_H

#include "storage/vfs/vfs.h"

typedef struct {
    vfs_t base;            // What callers use.
    vfs_t *outer;          // Borrowed.
    const char *directory; // Borrowed. The path of the root in `outer`; it need not exist.
} vfs_below_t;

// Returns the vfs, which lives as long as `self` does. There is nothing to free.
vfs_t *vfs_below_init (vfs_below_t *self, vfs_t *outer, const char *directory);

#endif // VFS_BELOW_H
