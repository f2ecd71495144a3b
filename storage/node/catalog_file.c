#include "storage/node/catalog_file.h"

#include "storage/node/record_file.h"

static const record_file_t s_file = {
    .name = CATALOG_FILE_NAME,
    .draft = CATALOG_FILE_NAME ".tmp",
    .magic = "DTCATLG",
    .version = CATALOG_FILE_VERSION,
    .bytes_max = CATALOG_FILE_BYTES_MAX,
};

int catalog_file_load (vfs_t *vfs, uint64_t cluster_id, dt_buffer_t *record)
{
    return record_file_load (&s_file, vfs, cluster_id, record);
}

int catalog_file_save (vfs_t *vfs, uint64_t cluster_id, const dt_buffer_t *record)
{
    return record_file_save (&s_file, vfs, cluster_id, record);
}
