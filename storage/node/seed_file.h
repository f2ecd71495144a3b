// seed_file - the file in which a node that joined through a seed remembers the cluster's members.
//
// The format is that of record_file.h, with the magic number "DTSEED". A node that has this file
// never founds a cluster. Versions before 0.3.0 ignore it.

#ifndef SEED_FILE_H
#define SEED_FILE_H

#include "base/dt_buffer.h"
#include "storage/vfs/vfs.h"

#define SEED_FILE_NAME "joined"

enum {
    SEED_FILE_VERSION = 1,
};

// As record_file_load and record_file_save.
int seed_file_load (vfs_t *vfs, uint64_t cluster_id, dt_buffer_t *record);
int seed_file_save (vfs_t *vfs, uint64_t cluster_id, const dt_buffer_t *record);

#endif // SEED_FILE_H
