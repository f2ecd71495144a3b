// catalog_file - the file in which a node keeps its copy of the cluster's catalog.
//
// The format is that of record_file.h, with the magic number "DTCATLG". Versions before 0.3.0
// ignore the file. It is not the node's list of its own groups, which is group_catalog.h.

#ifndef CATALOG_FILE_H
#define CATALOG_FILE_H

#include "base/dt_buffer.h"
#include "storage/vfs/vfs.h"

#define CATALOG_FILE_NAME "cluster_catalog"

enum {
    CATALOG_FILE_VERSION = 1,
    CATALOG_FILE_BYTES_MAX = 64 * 1024 * 1024,
};

// See record_file_load and record_file_save. The root of the vfs is the data directory.
int catalog_file_load (vfs_t *vfs, uint64_t cluster_id, dt_buffer_t *record);
int catalog_file_save (vfs_t *vfs, uint64_t cluster_id, const dt_buffer_t *record);

#endif // CATALOG_FILE_H
