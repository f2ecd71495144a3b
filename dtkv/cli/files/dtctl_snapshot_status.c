// dtctl_snapshot_status - the command snapshot status: whether a saved snapshot is whole, and what it
// is of. Reads the file alone; no node is asked.

#include <inttypes.h>

#include "base/dt_error.h"
#include "dtkv/backup/backup_topic.h"
#include "dtkv/cli/files/dtctl_backup.h"
#include "dtkv/cli/files/dtctl_snapshot_file.h"
#include "dtkv/core/dtkv_snapshot_check.h"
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

typedef struct {
    topic_manifest_t *list;
    snapshot_check_t *check;
} s_readers_t;

static int s_feed (void *argument, const void *data, size_t bytes)
{
    const s_readers_t *readers = argument;
    snapshot_check_feed (readers->check, data, bytes);
    return topic_manifest_feed (readers->list, data, bytes);
}

// Returns 0, or an exit code after complaining.
static int s_read (const char *file, topic_manifest_t *list, snapshot_info_t *info,
                   storage_identity_t *identity)
{
    s_readers_t readers = {list, dtkv_snapshot_check_new (dtctl_now_ms ())};
    readers.check->passes_foreign = true; // Only an application can read its own state.
    int code = dtctl_snapshot_read ("snapshot status", file, s_feed, &readers, info, identity);
    const int rc = code ? 0 : snapshot_check_finish (readers.check, info->state_digest);
    if (rc != 0) {
        dtctl_complain ("snapshot status: %s: %s", file, readers.check->why);
        code = rc == DT_ERR_CORRUPT ? DTCTL_EXIT_CORRUPT : DTCTL_EXIT_ERROR;
    }
    if (code == 0) {
        dt_env_t env;
        dtctl_backup_env (&env, "snapshot status");
        (void) backup_topic_warn_unfinished (dtkv_snapshot_check_topics (readers.check),
                                             identity->group_id, &env);
    }
    snapshot_check_destroy (&readers.check);
    return code;
}

int dtctl_snapshot_status (dtctl_t *self, const char *file)
{
    snapshot_info_t info;
    storage_identity_t identity;
    topic_manifest_t list = {0};
    int rc = s_read (file, &list, &info, &identity);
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
