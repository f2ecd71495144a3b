#include "storage/node/address_file.h"

#include "storage/node/record_file.h"

static const record_file_t s_file = {
    .name = ADDRESS_FILE_NAME,
    .draft = ADDRESS_FILE_NAME ".tmp",
    .magic = "DTADDR",
    .version = ADDRESS_FILE_VERSION,
    .bytes_max = 1024 * 1024,
};

int address_file_load (vfs_t *vfs, uint64_t cluster_id, dt_buffer_t *record)
{
    return record_file_load (&s_file, vfs, cluster_id, record);
}

int address_file_save (vfs_t *vfs, uint64_t cluster_id, const dt_buffer_t *record)
{
    return record_file_save (&s_file, vfs, cluster_id, record);
}
