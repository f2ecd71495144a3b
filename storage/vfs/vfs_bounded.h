// vfs_bounded - a disk of which only so many files are open at a time.
//
// A node of many groups has several files of each in use, and most groups sleep. This vfs stands
// before another one and closes there whatever was not used for longest, once more than open_max
// files are open; the next use opens it again. Its files stay usable as those of the other one:
// through renames, and when they are unlinked while somebody has them.
//
// A file that holds writes without a sync, or that had an error, stays open: the kernel tells of a
// failed write only those who had the file open [DISK-10]. Files in use at this moment stay open
// too, so there may be more than open_max for a while.
//
// The calls of all groups pass through here, so this is also where the disk's progress is noted.

#ifndef VFS_BOUNDED_H
#define VFS_BOUNDED_H

#include "storage/vfs/vfs.h"

typedef struct vfs_bounded vfs_bounded_t;

// inner is borrowed for the life of the object. open_max is at least 1.
vfs_bounded_t *vfs_bounded_new (vfs_t *inner, uint32_t open_max);

// Called when there is no space for something. True: some was made, and what was to be written is
// written again, all of it; who wanted to allocate is told, and may try again. waits: the place has
// been allocated before, so nobody reckons with this; a file system that copies on write may want
// new room all the same. Then it had better wait for some. inner: for calls about it. path: of the file.
typedef bool (vfs_make_room_fn) (void *argument, vfs_t *inner, const char *path, bool waits);
void vfs_bounded_on_full (vfs_bounded_t *self, vfs_make_room_fn *make_room, void *argument);

// Keep vfs_progress_ns at this place, which is borrowed and which the threads of a node share. The
// clock is fiber_now_ns, passed in because tools use this library without fibers.
void vfs_bounded_share_progress (vfs_bounded_t *self, _Atomic int64_t *progress_ns,
                                 int64_t (*now_ns) (void));

// Free it. Its files must be closed before (asserted). Accepts NULL.
void vfs_bounded_destroy (vfs_bounded_t **self_p);

// The table of functions, valid as long as the object.
vfs_t *vfs_bounded_vfs (vfs_bounded_t *self);

// How many files are open in the inner vfs now.
uint32_t vfs_bounded_open_count (const vfs_bounded_t *self);

#endif // VFS_BOUNDED_H
