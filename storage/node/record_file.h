// record_file - a file in the data directory that holds one record and is replaced as a whole.
//
//     offset  bytes  what
//     0       8      magic number, which tells the kinds of file apart
//     8       4      version of the format
//     12      4      CRC32C of everything after it
//     16      8      cluster id
//     24             the record, of which this layer knows nothing
//
// Pure: all I/O goes through the vfs, and may suspend the calling fiber.

#ifndef RECORD_FILE_H
#define RECORD_FILE_H

#include "base/dt_buffer.h"
#include "storage/vfs/vfs.h"

// One kind of file.
typedef struct {
    const char *name;  // In the root of the vfs.
    const char *draft; // The name of a new file until it is complete.
    char magic[8];     // Padded with zeros.
    uint32_t version;  // This program writes it, and reads no higher one.
    size_t bytes_max;  // Of the whole file.
} record_file_t;

// Append the file's record. DT_ERR_NOT_FOUND, DT_ERR_CORRUPT, DT_ERR_NEWER_FORMAT, DT_ERR_FOREIGN
// (it is another cluster's), or an error of the disk; nothing is appended then.
int record_file_load (const record_file_t *self, vfs_t *vfs, uint64_t cluster_id,
                      dt_buffer_t *record);

// Replace the file durably by one with this record, which is not empty. One call at a time.
// DT_ERR_TOO_BIG, or an error of the disk; the file then holds the old record or the new one.
int record_file_save (const record_file_t *self, vfs_t *vfs, uint64_t cluster_id,
                      const dt_buffer_t *record);

#endif // RECORD_FILE_H
