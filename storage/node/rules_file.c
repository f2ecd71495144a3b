#include "storage/node/rules_file.h"

#include "storage/node/record_file.h"

static const record_file_t s_file = {
    .name = RULES_FILE_NAME,
    .draft = RULES_FILE_NAME ".tmp",
    .magic = "DTRULES",
    .version = RULES_FILE_VERSION,
    .bytes_max = 16 * 1024 * 1024, // Rules have 1 MiB of names and values at most.
};

int rules_file_load (vfs_t *vfs, uint64_t cluster_id, dt_buffer_t *record)
{
    return record_file_load (&s_file, vfs, cluster_id, record);
}

int rules_file_save (vfs_t *vfs, uint64_t cluster_id, const dt_buffer_t *record)
{
    return record_file_save (&s_file, vfs, cluster_id, record);
}
