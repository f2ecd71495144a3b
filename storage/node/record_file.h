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

#define ADDRESS_FILE_NAME "addresses"
#define CATALOG_FILE_NAME "cluster_catalog"
#define RULES_FILE_NAME   "access_rules"
#define SEED_FILE_NAME    "joined"

enum {
    ADDRESS_FILE_VERSION = 1,
    CATALOG_FILE_VERSION = 1,
    RULES_FILE_VERSION = 1,
    SEED_FILE_VERSION = 1,
};

// The node's address book. Versions up to 0.3.0 ignore it, and those before 0.3.0 ignore all four.
extern const record_file_t address_file;

// Its copy of the cluster's catalog. The list of its own groups is group_catalog.h.
extern const record_file_t catalog_file;

// The access rules. This is a cache: a node that has none asks its groups or other nodes.
extern const record_file_t rules_file;

// The members that it has learned from a seed. A node that has this file never founds a cluster.
extern const record_file_t seed_file;

// Append the file's record. DT_ERR_NOT_FOUND, DT_ERR_CORRUPT, DT_ERR_NEWER_FORMAT, DT_ERR_FOREIGN
// (it is another cluster's), or an error of the disk; nothing is appended then.
int record_file_load (const record_file_t *self, vfs_t *vfs, uint64_t cluster_id,
                      dt_buffer_t *record);

// Replace the file durably by one with this record, which is not empty. One call at a time.
// DT_ERR_TOO_BIG, or an error of the disk; the file then holds the old record or the new one.
int record_file_save (const record_file_t *self, vfs_t *vfs, uint64_t cluster_id,
                      const dt_buffer_t *record);

#endif // RECORD_FILE_H
