// raft_snapshot_resume - whether a machine on disk can go on from the state in its own files.
//
// An entry is applied only when it is committed and on this node's disk. So a state whose last entry
// is in the log, with the same term, is the state of that log [RAFT 5.3]. Any other state is left
// from before an install, or from a log that has since been damaged, rolled back or replaced.

#include <stdio.h>

#include "raft/snapshot/raft_snapshot_internal.h"
#include "storage/log/log_store.h"

enum { PATH_BYTES = 1024 };

// The entry's type, or a negative error.
static int s_read_type (log_store_t *log, uint64_t index)
{
    log_batch_t *batch = NULL;
    const int rc = log_store_read (log, index, index, 0, &batch);
    const int type = rc ? rc : batch->entries[0].type;
    log_batch_unref (&batch);
    return type;
}

static bool s_log_has (const raft_snapshots_t *self, const snapshot_info_t *snapshot,
                       const raft_resume_t *state)
{
    char path[PATH_BYTES];
    (void) snprintf (path, sizeof path, "%s/log", self->directory);
    const log_store_options_t options = {
        .vfs = self->options.vfs,
        .env = self->env,
        .directory = path,
        .identity = self->options.identity,
        .snapshot_index = snapshot->index,
        .snapshot_term = snapshot->term,
        .applied = {state->index, state->config_index},
        .salvage = true, // A repair keeps what stands before the damage.
    };
    log_store_t *log = NULL;
    log_report_t report;
    uint64_t term = 0;
    // The start reads these two entries, and they may be in segments that were not verified.
    const bool has = log_store_open_readonly (&options, &log, &report) == 0 &&
                     log_store_term (log, state->index, &term) == 0 && term == state->term &&
                     s_read_type (log, log_store_last (log)) >= 0 &&
                     (state->config_index <= snapshot->index ||
                      s_read_type (log, state->config_index) == LOG_ENTRY_CONFIG);
    log_store_close (&log);
    return has;
}

bool raft_snapshots_can_resume (raft_snapshots_t *self, const raft_resume_t *state,
                                snapshot_reader_t **reader_p, snapshot_info_t *newest)
{
    *newest = (snapshot_info_t){0};
    int rc = snapshot_store_list (self->store, newest, 1);
    if (rc > 0) {
        rc = snapshot_reader_open (self->store, newest->index, newest->term, reader_p, newest);
    }
    const bool fits = rc == 0 && state->index >= newest->index &&
                      (state->index == newest->index ? state->digest == newest->state_digest
                                                     : s_log_has (self, newest, state));
    if (!fits) {
        snapshot_reader_close (reader_p);
    }
    return fits;
}
