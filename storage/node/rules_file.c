#include "storage/node/rules_file.h"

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
    FILE_BYTES_MAX = 16 * 1024 * 1024, // Rules have 1 MiB of names and values at most.
};

static const char s_magic[8] = "DTRULES";
static const char s_draft[] = RULES_FILE_NAME ".tmp";

static uint32_t s_crc (const uint8_t *data, size_t bytes)
{
    return dt_crc32c (0, data + CLUSTER_AT, bytes - CLUSTER_AT);
}

static int s_check (const uint8_t *data, size_t bytes, uint64_t cluster_id)
{
    if (bytes <= HEADER_BYTES || memcmp (data, s_magic, sizeof s_magic) != 0) {
        return DT_ERR_CORRUPT;
    }
    if (bytes_get_u32 (data + VERSION_AT) > RULES_FILE_VERSION) {
        return DT_ERR_NEWER_FORMAT;
    }
    if (bytes_get_u32 (data + CRC_AT) != s_crc (data, bytes)) {
        return DT_ERR_CORRUPT;
    }
    return bytes_get_u64 (data + CLUSTER_AT) == cluster_id ? 0 : DT_ERR_FOREIGN;
}

int rules_file_load (vfs_t *vfs, uint64_t cluster_id, dt_buffer_t *record)
{
    vfs_file_t *file = NULL;
    int rc = vfs->ops->open (vfs, RULES_FILE_NAME, VFS_READ, &file);
    if (rc != 0) {
        return rc;
    }
    uint64_t size = 0;
    size_t bytes = 0;
    rc = file->ops->size (file, &size);
    if (rc == 0 && size > FILE_BYTES_MAX) {
        rc = DT_ERR_CORRUPT;
    }
    uint8_t *data = rc == 0 ? dt_malloc (size + 1) : NULL;
    rc = rc ? rc : file->ops->read (file, data, size, 0, &bytes);
    (void) file->ops->close (file); // It was only read, so nothing can be lost.
    rc = rc ? rc : s_check (data, bytes, cluster_id);
    if (rc == 0) {
        dt_buffer_append (record, data + HEADER_BYTES, bytes - HEADER_BYTES);
    }
    free (data);
    return rc;
}

static int s_write_draft (vfs_t *vfs, const uint8_t *data, size_t bytes)
{
    vfs_file_t *file = NULL;
    int rc = vfs->ops->open (vfs, s_draft, VFS_WRITE | VFS_CREATE | VFS_TRUNCATE, &file);
    if (rc != 0) {
        return rc;
    }
    rc = file->ops->write_sync (file, data, bytes, 0);
    int closed = file->ops->close (file);
    return rc ? rc : closed;
}

int rules_file_save (vfs_t *vfs, uint64_t cluster_id, const dt_buffer_t *record)
{
    dt_assert (record->bytes > 0);
    size_t bytes = HEADER_BYTES + record->bytes;
    uint8_t *data = dt_malloc (bytes);
    memcpy (data, s_magic, sizeof s_magic);
    bytes_put_u32 (data + VERSION_AT, RULES_FILE_VERSION);
    bytes_put_u64 (data + CLUSTER_AT, cluster_id);
    memcpy (data + HEADER_BYTES, record->data, record->bytes);
    bytes_put_u32 (data + CRC_AT, s_crc (data, bytes));
    int rc = s_write_draft (vfs, data, bytes);
    free (data);
    rc = rc ? rc : vfs->ops->rename (vfs, s_draft, RULES_FILE_NAME);
    return rc ? rc : vfs->ops->sync_directory (vfs, "");
}
