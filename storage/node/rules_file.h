// rules_file - the file in which a node remembers the access rules over restarts.
//
// The format is that of record_file.h, with the magic number "DTRULES". The file is a cache: a node
// that has none asks its groups or other nodes, and versions before 0.3.0 ignore it.

#ifndef RULES_FILE_H
#define RULES_FILE_H

#include "base/dt_buffer.h"
#include "storage/vfs/vfs.h"

#define RULES_FILE_NAME "access_rules"

enum {
    RULES_FILE_VERSION = 1,
};

// Append the file's record. DT_ERR_NOT_FOUND, DT_ERR_CORRUPT, DT_ERR_NEWER_FORMAT, DT_ERR_FOREIGN
// (it is another cluster's), or an error of the disk; nothing is appended then.
int rules_file_load (vfs_t *vfs, uint64_t cluster_id, dt_buffer_t *record);

// Replace the file durably. After an error it holds the old record or the new one.
int rules_file_save (vfs_t *vfs, uint64_t cluster_id, const dt_buffer_t *record);

#endif // RULES_FILE_H
