#include "storage/node/record_file.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_crc32c.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "storage/storage_bytes.h"

enum {
    VERSION_AT = 8,
    CRC_AT = 12,
    CLUSTER_AT = 16,
    HEADER_BYTES = 24,
    KIB = 1024,
    MIB = 1024 * KIB,
};

const record_file_t address_file = {ADDRESS_FILE_NAME, ADDRESS_FILE_NAME ".tmp", "DTADDR",
                                    ADDRESS_FILE_VERSION, MIB};
const record_file_t catalog_file = {CATALOG_FILE_NAME, CATALOG_FILE_NAME ".tmp", "DTCATLG",
                                    CATALOG_FILE_VERSION, 64 * (size_t) MIB};
// Rules take 64 MiB at most.
const record_file_t rules_file = {RULES_FILE_NAME, RULES_FILE_NAME ".tmp", "DTRULES",
                                  RULES_FILE_VERSION, 80 * (size_t) MIB};
const record_file_t seed_file = {SEED_FILE_NAME, SEED_FILE_NAME ".tmp", "DTSEED", SEED_FILE_VERSION,
                                 64 * (size_t) KIB};

static uint32_t s_crc (const uint8_t *data, size_t bytes)
{
    return dt_crc32c (0, data + CLUSTER_AT, bytes - CLUSTER_AT);
}

static int s_check (const record_file_t *self, const uint8_t *data, size_t bytes,
                    uint64_t cluster_id)
{
    if (bytes <= HEADER_BYTES || memcmp (data, self->magic, sizeof self->magic) != 0) {
        return DT_ERR_CORRUPT;
    }
    if (bytes_get_u32 (data + VERSION_AT) > self->version) {
        return DT_ERR_NEWER_FORMAT;
    }
    if (bytes_get_u32 (data + CRC_AT) != s_crc (data, bytes)) {
        return DT_ERR_CORRUPT;
    }
    return bytes_get_u64 (data + CLUSTER_AT) == cluster_id ? 0 : DT_ERR_FOREIGN;
}

int record_file_load (const record_file_t *self, vfs_t *vfs, uint64_t cluster_id,
                      dt_buffer_t *record)
{
    vfs_file_t *file = NULL;
    int rc = vfs->ops->open (vfs, self->name, VFS_READ, &file);
    if (rc != 0) {
        return rc;
    }
    uint64_t size = 0;
    size_t bytes = 0;
    rc = file->ops->size (file, &size);
    if (rc == 0 && size > self->bytes_max) {
        rc = DT_ERR_CORRUPT;
    }
    uint8_t *data = rc == 0 ? dt_malloc (size + 1) : NULL;
    rc = rc ? rc : file->ops->read (file, data, size, 0, &bytes);
    (void) file->ops->close (file); // It was only read, so nothing can be lost.
    rc = rc ? rc : s_check (self, data, bytes, cluster_id);
    if (rc == 0) {
        dt_buffer_append (record, data + HEADER_BYTES, bytes - HEADER_BYTES);
    }
    free (data);
    return rc;
}

static int s_write_draft (const record_file_t *self, vfs_t *vfs, const uint8_t *data, size_t bytes)
{
    vfs_file_t *file = NULL;
    int rc = vfs->ops->open (vfs, self->draft, VFS_WRITE | VFS_CREATE | VFS_TRUNCATE, &file);
    if (rc != 0) {
        return rc;
    }
    rc = file->ops->write_sync (file, data, bytes, 0);
    int closed = file->ops->close (file);
    rc = rc ? rc : closed;
    if (rc == DT_ERR_NO_SPACE) {
        (void) vfs->ops->unlink (vfs, self->draft); // The groups need the space that it has taken.
    }
    return rc;
}

int record_file_save (const record_file_t *self, vfs_t *vfs, uint64_t cluster_id,
                      const dt_buffer_t *record)
{
    dt_assert (record->bytes > 0);
    size_t bytes = HEADER_BYTES + record->bytes;
    if (bytes > self->bytes_max) {
        return DT_ERR_TOO_BIG;
    }
    uint8_t *data = dt_malloc (bytes);
    memcpy (data, self->magic, sizeof self->magic);
    bytes_put_u32 (data + VERSION_AT, self->version);
    bytes_put_u64 (data + CLUSTER_AT, cluster_id);
    memcpy (data + HEADER_BYTES, record->data, record->bytes);
    bytes_put_u32 (data + CRC_AT, s_crc (data, bytes));
    int rc = s_write_draft (self, vfs, data, bytes);
    free (data);
    rc = rc ? rc : vfs->ops->rename (vfs, self->draft, self->name);
    return rc ? rc : vfs->ops->sync_directory (vfs, "");
}
