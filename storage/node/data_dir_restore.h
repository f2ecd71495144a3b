// data_dir_restore - recognises a data directory whose restore has not been finished.
//
// A restore begins by creating the draft of the identity file, and ends by renaming that draft. A new node
// has no groups yet when it writes its draft. So only an unfinished restore has a draft beside a group.

#ifndef DATA_DIR_RESTORE_H
#define DATA_DIR_RESTORE_H

#include "storage/vfs/vfs.h"

// Make the draft and the directory of the groups. Call this before a group is written. data_dir_open with `restored` finishes the restore.
int data_dir_begin_restore (vfs_t *vfs);

bool data_dir_is_half_restored (vfs_t *vfs);

#endif // DATA_DIR_RESTORE_H
