// dtctl_snapshot_status - the command snapshot status: whether a saved snapshot is whole, and what it
// is of. Reads the file alone; no node is asked.

#include <inttypes.h>

#include "dtkv/cli/files/dtctl_snapshot_file.h"
#include "storage/topic/topic_manifest.h"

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

static int s_feed (void *list, const void *data, size_t bytes)
{
    return topic_manifest_feed (list, data, bytes);
}

int dtctl_snapshot_status (dtctl_t *self, const char *file)
{
    snapshot_info_t info;
    storage_identity_t identity;
    topic_manifest_t list = {0};
    int rc = dtctl_snapshot_read ("snapshot status", file, s_feed, &list, &info, &identity);
    if (rc == 0 && list.count > 0 && !dtctl_args_has (&self->args, "keys-only")) {
        dtctl_complain ("snapshot status: %s is intact, but does not contain the messages of its "
                        "topics. Use dtctl backup save and backup verify, or give --keys-only",
                        file);
        rc = DTCTL_EXIT_PRECONDITION;
    }
    topic_manifest_deinit (&list);
    if (rc == 0) {
        s_show (self, &info, &identity);
    }
    return rc;
}
