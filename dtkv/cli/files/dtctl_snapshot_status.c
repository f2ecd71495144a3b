// dtctl_snapshot_status - the command snapshot status: whether a saved snapshot is whole, and what it
// is of. Reads the file alone; no node is asked.

#include <inttypes.h>

#include "dtkv/cli/files/dtctl_snapshot_file.h"

static void s_show (dtctl_t *self, const snapshot_info_t *info, const storage_identity_t *identity)
{
    dtctl_output_t *out = self->out;
    dtctl_output_simple (out,
                         "whole: group %" PRIu32 " of cluster %" PRIu64 ", index %" PRIu64
                         ", %" PRIu64 " bytes\n",
                         identity->group_id, identity->cluster_id, info->index, info->file_bytes);
    dtctl_output_begin (out);
    dtctl_output_id (out, "cluster_id", identity->cluster_id);
    dtctl_output_number (out, "group", identity->group_id);
    dtctl_output_number (out, "index", info->index);
    dtctl_output_number (out, "bytes", info->file_bytes);
    dtctl_output_time (out, "created", info->created_ms);
    dtctl_output_end (out);
}

int dtctl_snapshot_status (dtctl_t *self, const char *file)
{
    snapshot_info_t info;
    storage_identity_t identity;
    int rc = dtctl_snapshot_read ("snapshot status", file, NULL, NULL, &info, &identity);
    if (rc == 0) {
        s_show (self, &info, &identity);
    }
    return rc;
}
