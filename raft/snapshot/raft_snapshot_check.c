// raft_snapshot_check - what a node does about snapshots that its state machine cannot load.
//
// A new snapshot is checked while it still has its temporary name. So a rejected one, or one whose
// check a crash has interrupted, is never seen by the code that deletes logs and older snapshots.

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "raft/snapshot/raft_snapshot_internal.h"
#include "storage/log/log_store.h"

enum { PATH_BYTES = 1024 };

static void s_raise_alarm (raft_snapshots_t *self)
{
    actor_answer (self->actor, self->group, raft_snapshots_message_new (SNAPSHOT_REJECTED));
}

static snapshot_check_t *s_check_new (const raft_snapshots_t *self,
                                      const snapshot_finishing_t *snapshot)
{
    if (!self->options.new_check) {
        return NULL;
    }
    // The digest depends on all keys, so nobody can choose keys that collide under this seed.
    snapshot_check_t *check = self->options.new_check (snapshot->state_digest);
    check->pause = fiber_yield;
    // These mean that the wrong program runs here. Loading says so, and the right one can use the file.
    check->passes_foreign = snapshot->from != 0;
    check->passes_newer = snapshot->from != 0;
    return check;
}

int raft_snapshots_finish (raft_snapshots_t *self, snapshot_writer_t **writer_p,
                           snapshot_finishing_t *snapshot)
{
    snapshot_check_t *check = s_check_new (self, snapshot);
    const int rc =
        snapshot_writer_finish_checked (writer_p, snapshot->state_digest, check, &snapshot->info);
    snapshot->is_rejected = rc != 0 && check && check->why[0];
    if (snapshot->is_rejected) {
        char origin[32] = "";
        if (snapshot->from != 0) {
            (void) snprintf (origin, sizeof origin, " from node %" PRIu32, snapshot->from);
        }
        dt_log_error (self->alarm_env, actor_name (self->actor),
                      "snapshot %" PRIu64
                      "%s is rejected: %s. The node keeps its log and its older "
                      "snapshots; see docs/TROUBLESHOOTING.md",
                      snapshot->index, origin, check->why);
        s_raise_alarm (self);
    }
    snapshot_check_destroy (&check);
    return rc;
}

// Opening the log would discard it if it did not continue the snapshot, so it is only inspected here.
static bool s_log_leads (const raft_snapshots_t *self, const snapshot_info_t *from,
                         uint64_t index_min)
{
    char path[PATH_BYTES];
    (void) snprintf (path, sizeof path, "%s/log", self->directory);
    const log_store_options_t options = {
        .vfs = self->options.vfs,
        .env = self->env,
        .directory = path,
        .identity = self->options.identity,
        .snapshot_index = from->index,
        .snapshot_term = from->term,
    };
    log_report_t report;
    return log_store_inspect (&options, &report) == 0 && !report.restarted &&
           report.last_index >= index_min;
}

int raft_snapshots_fall_back (raft_snapshots_t *self, const snapshot_info_t *rejected,
                              uint64_t index_min, snapshot_info_t *older)
{
    dt_assert (index_min >= rejected->index);
    snapshot_store_reject (self->store, rejected);
    snapshot_info_t found = {0};
    const int rc = snapshot_store_newest (self->store, &found, NULL);
    const bool has_none = rc == DT_ERR_NOT_FOUND || rc == DT_ERR_CORRUPT;
    if ((rc != 0 && !has_none) || !s_log_leads (self, &found, index_min)) {
        dt_log_error (self->alarm_env, actor_name (self->actor),
                      "snapshot %" PRIu64 " is rejected: its checksums are correct, but its state "
                      "cannot be loaded. No older snapshot and log can take its place. No files "
                      "were changed; see docs/TROUBLESHOOTING.md",
                      rejected->index);
        return DT_ERR_CORRUPT;
    }
    char instead[48] = "the log alone";
    if (!has_none) {
        (void) snprintf (instead, sizeof instead, "snapshot %" PRIu64 " and the log", found.index);
    }
    dt_log_error (self->alarm_env, actor_name (self->actor),
                  "snapshot %" PRIu64
                  " is rejected: its checksums are correct, but its state cannot "
                  "be loaded. The group starts from %s instead; see docs/TROUBLESHOOTING.md",
                  rejected->index, instead);
    s_raise_alarm (self);
    *older = found;
    return 0;
}
