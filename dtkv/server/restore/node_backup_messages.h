// node_backup_messages - brings the message files of a loaded backup into a new data directory.
//
// They come from a backup with a manifest, or from a group's directory together with the blocks that the
// replay of its log has produced. The calls do nothing for a state that names no message files.

#ifndef NODE_BACKUP_MESSAGES_H
#define NODE_BACKUP_MESSAGES_H

#include "dtkv/server/restore/node_backup.h"
#include "storage/vfs/vfs.h"

// Call this after applying log entries. Of their blocks, only those that the files lack stay in memory.
void node_backup_messages_collect (node_backup_t *backup);

// DT_ERR_INVALID, which is logged: the backup is a snapshot without the message files that it names.
int node_backup_messages_require (const node_backup_t *backup, const dt_env_t *env);

// Verify the files, and write them durably into the group's directory on `target`, which must exist.
// DT_ERR_CORRUPT: messages are missing or damaged, and the log names them. With `salvage` that is only a
// warning, and their blocks stay unreadable.
int node_backup_messages_write (node_backup_t *backup, vfs_t *target, bool salvage,
                                const dt_env_t *env);

#endif // NODE_BACKUP_MESSAGES_H
