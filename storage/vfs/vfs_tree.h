// vfs_tree - deletes directories of any depth. Symbolic links in them are deleted, and not followed.
//
// Both calls return 0 if the directory is missing. The caller syncs what must be durable.

#ifndef VFS_TREE_H
#define VFS_TREE_H

#include "storage/vfs/vfs.h"

// Delete everything in a directory, except its entries with these names. The list ends in NULL, or is NULL.
int vfs_tree_clear (vfs_t *vfs, const char *path, const char *const *spared);

// Delete the directory too.
int vfs_tree_remove (vfs_t *vfs, const char *path);

#endif // VFS_TREE_H
