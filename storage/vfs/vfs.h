// vfs - the disk as storage code sees it: a table of functions.
//
// Calls look synchronous. A twin may block the calling thread (vfs_posix: tools and tests), suspend
// the calling fiber (vfs_uring: the node) or spend virtual time (vfs_sim). Return 0 or DT_ERR_IO,
// DT_ERR_NO_SPACE, DT_ERR_NOT_FOUND, DT_ERR_EXISTS, DT_ERR_PERMISSION, DT_ERR_IN_USE; the twin logs
// or records errno and path. A process without a free descriptor gets DT_ERR_NO_FILES from
// vfs_posix; vfs_uring waits for one, since no disk has failed. Paths are relative to the vfs's
// root directory, '/'-separated, without "..". After any error of write, sync, rename, truncate or
// close the file is not to be used again [DISK-10].

#ifndef VFS_H
#define VFS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct vfs vfs_t;
typedef struct vfs_file vfs_file_t;

enum {
    VFS_READ = 0,     // open an existing file for reading
    VFS_WRITE = 1,    // open an existing file for reading and writing
    VFS_CREATE = 2,   // with VFS_WRITE: create it; DT_ERR_EXISTS if it exists
    VFS_TRUNCATE = 4, // with VFS_CREATE: an existing file is emptied instead
    VFS_UNCACHED = 8, // Without VFS_WRITE. A hint that aligned reads should bypass the page cache.
};

#define VFS_LOCK_NAME "lock"

typedef void (vfs_list_fn) (void *argument, const char *name, bool is_directory);

typedef struct {
    int (*open) (vfs_t *self, const char *path, int flags, vfs_file_t **file);
    int (*rename) (vfs_t *self, const char *from, const char *to); // replaces `to`
    int (*unlink) (vfs_t *self, const char *path);
    int (*mkdir) (vfs_t *self, const char *path); // 0 if the directory is there already
    int (*rmdir) (vfs_t *self, const char *path);
    // Make the entries of a directory durable [DISK-5].
    int (*sync_directory) (vfs_t *self, const char *path);
    // Call fn for each entry, in byte order of the names.
    int (*list) (vfs_t *self, const char *path, vfs_list_fn *fn, void *argument);
    // Lock this directory tree for the life of the vfs; DT_ERR_IN_USE: somebody has it, on this
    // machine or on another one that shares the disk. VFS_WRITE: for this process alone, by a file
    // VFS_LOCK_NAME in the directory; VFS_READ: shared by readers, and nothing is made.
    int (*lock) (vfs_t *self, const char *path, int flags);
    // Bytes free for this process on the disk that holds a directory.
    int (*free_bytes) (vfs_t *self, const char *path, uint64_t *bytes);
    // Whether a process that started now would not find this open file at the path, because the file
    // or a directory above it was deleted, moved or replaced. False if in doubt. May be NULL.
    bool (*is_lost) (vfs_t *self, const char *path, vfs_file_t *file);
    // When a slow read or write_sync last succeeded, on any thread and by the clock of fibers; 0: never.
    // This tells a busy disk from one that stands still. May be NULL.
    int64_t (*progress_ns) (vfs_t *self);
    // A number that is the same for the directories of one file system. May be NULL.
    uint64_t (*device) (vfs_t *self, const char *path);

    int (*close) (vfs_file_t *file); // the file is freed, whatever the result
    // The same, but the caller neither waits for its disk nor learns the result. NULL: not
    // possible.
    void (*close_later) (vfs_file_t *file);
    // Read up to `bytes`; fewer only at the end of the file.
    int (*read) (vfs_file_t *file, void *buffer, size_t bytes, uint64_t offset, size_t *got);
    // Write all bytes or fail.
    int (*write) (vfs_file_t *file, const void *buffer, size_t bytes, uint64_t offset);
    // fdatasync: content and, if changed, the size.
    int (*sync) (vfs_file_t *file);
    // Write these bytes and make them durable, in one trip. Earlier writes of the file need a sync
    // of their own.
    int (*write_sync) (vfs_file_t *file, const void *buffer, size_t bytes, uint64_t offset);
    // The size of a sector, from 512 to 4096, if write_syncs of whole sectors may overlap: each then
    // makes its own bytes durable and reports its own errors. 0 or NULL: no write_syncs may overlap.
    uint32_t (*overlaps) (const vfs_file_t *file);
    int (*size) (vfs_file_t *file, uint64_t *bytes);
    int (*truncate) (vfs_file_t *file, uint64_t bytes);
    // Reserve real blocks (posix_fallocate) for [0, bytes) without changing content.
    int (*allocate) (vfs_file_t *file, uint64_t bytes);
    // Make `bytes` from `offset` on, which lie within the file, read as zeros without writing them.
    // Their space stays reserved. Durable after a sync. DT_ERR_UNSUPPORTED: the file system cannot
    // promise that; nothing was changed, and the file may be used further. NULL: never possible.
    int (*clear) (vfs_file_t *file, uint64_t offset, uint64_t bytes);
    // A hint that these bytes will be read soon. It does not wait for them. May be NULL.
    void (*prefetch) (vfs_file_t *file, uint64_t offset, uint64_t bytes);
} vfs_ops_t;

struct vfs {
    const vfs_ops_t *ops;
};

struct vfs_file {
    const vfs_ops_t *ops;
};

static inline uint32_t vfs_overlaps (const vfs_file_t *file)
{
    return file && file->ops->overlaps ? file->ops->overlaps (file) : 0;
}

static inline bool vfs_is_lost (vfs_t *self, const char *path, vfs_file_t *file)
{
    return self->ops->is_lost && self->ops->is_lost (self, path, file);
}

static inline int64_t vfs_progress_ns (vfs_t *self)
{
    return self->ops->progress_ns ? self->ops->progress_ns (self) : 0;
}

static inline uint64_t vfs_device (vfs_t *self, const char *path)
{
    return self->ops->device ? self->ops->device (self, path) : 0;
}

// Whether a directory is known to be on another file system than the root.
static inline bool vfs_is_elsewhere (vfs_t *self, const char *path)
{
    const uint64_t device = vfs_device (self, path), root = vfs_device (self, "");
    return device != 0 && root != 0 && device != root;
}

#endif // VFS_H
