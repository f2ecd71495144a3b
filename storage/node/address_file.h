// address_file - the file in which a node keeps its address book.
//
// The format is that of record_file.h, with the magic number "DTADDR". Versions up to 0.3.0 ignore it.

#ifndef ADDRESS_FILE_H
#define ADDRESS_FILE_H

#include "base/dt_buffer.h"
#include "storage/vfs/vfs.h"

#define ADDRESS_FILE_NAME "addresses"

enum {
    ADDRESS_FILE_VERSION = 1,
};

// As record_file_load and record_file_save.
int address_file_load (vfs_t *vfs, uint64_t cluster_id, dt_buffer_t *record);
int address_file_save (vfs_t *vfs, uint64_t cluster_id, const dt_buffer_t *record);

#endif // ADDRESS_FILE_H
