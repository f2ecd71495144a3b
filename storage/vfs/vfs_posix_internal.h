// vfs_posix_internal - what the other real twin of the disk shares with vfs_posix.

#ifndef VFS_POSIX_INTERNAL_H
#define VFS_POSIX_INTERNAL_H

#include "storage/vfs/vfs.h"

enum { VFS_POSIX_SECTOR_BYTES = 512 }; // smallest of any disk

// The descriptor of a file opened by vfs_posix.
int vfs_posix_file_descriptor (const vfs_file_t *file);

// Open the same file once more for writing past the page cache, each write durable when it returns
// (O_DIRECT, O_DSYNC); to be closed by the caller. -1: the file system cannot do that.
// Without VFS_WRITE in `flags`, it is opened for reading past the page cache instead.
int vfs_posix_file_open_direct (const vfs_file_t *file, int flags);

// Do such writes go straight to the device, sector by sector? Some file systems accept O_DIRECT and
// use the page cache all the same. Returns the size of a sector, or 0 if they do or it is not known.
uint32_t vfs_posix_file_direct_bytes (const vfs_file_t *file);

// Open a directory, given by the first so many bytes of a path, as nothing but a place (O_PATH), if
// that needs no disk; to be closed by the caller. -1: it does, or cannot be done.
int vfs_posix_open_place (const vfs_t *vfs, const char *path, size_t bytes);

// Log that a call on such a file failed with an errno, and return the DT_ERR_* for it.
int vfs_posix_file_error (const vfs_file_t *file, int error, const char *call);

#endif // VFS_POSIX_INTERNAL_H
