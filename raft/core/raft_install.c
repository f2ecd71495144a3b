// A leader's snapshot in place of the log: the host has received, verified and stored it; now log
// and state machine are replaced by it [RAFT-22, DISK-18].
//
// Whoever restarts in the middle finds the new snapshot and a log that does not fit it, which
// recovery restarts behind the snapshot.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_trace.h"

bool raft_install_runs (const raft_core_t *self)
{
    return self->install.index > 0;
}

bool raft_core_takes_snapshot (const raft_core_t *self, raft_node_id_t from, raft_term_t term)
{
    return self->role == RAFT_FOLLOWER && self->leader == from && self->hard_state.term == term &&
           raft_core_term_durable (self) && !self->stopping && !self->install.begun;
}

void raft_install_forget (raft_core_t *self)
{
    free (self->install.config);
    self->install = (raft_install_t){0};
}

// Why a received snapshot is of no use; NULL: it is.
static const char *s_useless (const raft_core_t *self, raft_index_t index)
{
    if (self->role != RAFT_FOLLOWER || self->stopping) {
        return "this node is not a follower, or is stopping";
    }
    if (self->install.begun || index <= self->install.index) {
        return "another snapshot is being installed";
    }
    if (self->astray.at > 0) {
        return index <= self->handed ? "it is no newer than this node's diverged state" : NULL;
    }
    return index <= self->commit ? "this node has already committed every entry that it covers"
                                 : NULL;
}

void raft_install_received (raft_core_t *self, const raft_event_t *event, raft_effects_t *effects)
{
    raft_index_t index = event->snapshot_received.index;
    if (raft_origin_fails_at (self, event->snapshot_received.from, index, effects)) {
        return;
    }
    const char *why = raft_level_knows (self, event->snapshot_received.config)
                          ? s_useless (self, index)
                          : "it needs a newer version";
    if (why) {
        raft_trace (self, DT_LOG_INFO, "ignore snapshot index=%lu from=%u: %s", index,
                    event->snapshot_received.from, why);
        return;
    }
    raft_term_t term = 0;
    bool has_all = raft_log_term (self->log, index, &term) == RAFT_TERM_KNOWN &&
                   term == event->snapshot_received.term;
    if (has_all && self->astray.at == 0) {
        // The log has all of it: what a leader snapshotted is committed.
        raft_trace (self, DT_LOG_INFO, "snapshot index=%lu: the log already contains this entry",
                    index);
        self->commit = index;
        return;
    }
    raft_install_forget (self);
    self->install = (raft_install_t){
        .index = index,
        .term = event->snapshot_received.term,
        .cluster_time_ms = event->snapshot_received.cluster_time_ms,
        .bytes = event->snapshot_received.bytes,
        .config_index = event->snapshot_received.config_index,
        .config =
            dt_memdup (event->snapshot_received.config, sizeof *event->snapshot_received.config),
        .beside_log = has_all,
    };
    raft_trace (self, DT_LOG_INFO, "install snapshot index=%lu term=%lu from=%u", index,
                self->install.term, event->snapshot_received.from);
}

static void s_emit (const raft_install_t *install, raft_effects_t *effects)
{
    raft_effect_t *effect = raft_effects_add (effects, RAFT_EFFECT_INSTALL);
    effect->install.index = install->index;
    effect->install.term = install->term;
    effect->install.beside_log = install->beside_log;
}

// The machine gets another state, and goes on from there with what the log has.
static void s_begin_beside_log (raft_core_t *self, raft_effects_t *effects)
{
    raft_install_t *install = &self->install;
    install->begun = true;
    self->commit = install->index > self->commit ? install->index : self->commit;
    self->handed = install->index;
    self->handed_cluster_ms = install->cluster_time_ms;
    raft_commit_note_applied (self, install->index);
    self->snapshot.index = install->index;
    self->snapshot.term = install->term;
    self->snapshot.bytes = install->bytes;
    self->snapshot.mark_bytes =
        raft_log_bytes_end (self->log) - raft_log_bytes_after (self->log, install->index);
    raft_log_set_snapshot (self->log, install->index, install->term);
    s_emit (install, effects);
}

// From here on this is a log that begins behind the snapshot.
static void s_begin (raft_core_t *self, raft_effects_t *effects)
{
    raft_install_t *install = &self->install;
    install->begun = true;
    // They happened or not: the machine skips them.
    raft_commit_abandon (self, self->handed, DT_ERR_OUTCOME_UNKNOWN, effects);
    raft_log_reset (self->log, install->index, install->term, install->cluster_time_ms);
    self->commit = install->index;
    self->handed = install->index;
    self->handed_cluster_ms = install->cluster_time_ms;
    self->durable = install->index;
    self->applied = install->index;
    self->handed_disk = 0;
    self->disk_last = install->index;
    // A longer log that had this entry would not be replaced: nothing behind it was committed.
    self->shown = self->shown < install->index ? self->shown : install->index;
    self->options.recovered.log_last = 0;
    self->verified = 0;
    raft_config_stack_destroy (&self->configs);
    self->bootstrap_due = false;
    self->snapshot.index = install->index;
    self->snapshot.term = install->term;
    self->snapshot.bytes = install->bytes;
    self->snapshot.mark_bytes = raft_log_bytes_end (self->log);
    self->cuts++;
    s_emit (install, effects);
    raft_membership_push (self, install->config_index, install->config, effects);
}

void raft_install_settle (raft_core_t *self, raft_effects_t *effects)
{
    raft_install_t *install = &self->install;
    if (install->index == 0 || install->begun) {
        return;
    }
    raft_index_t has = install->beside_log ? self->handed : self->commit;
    if (self->role != RAFT_FOLLOWER || install->index <= has) {
        raft_install_forget (self); // overtaken
        return;
    }
    // The machine is left alone until it has done what it was given, and no snapshot is taken of
    // it.
    bool idle = !self->snapshot.in_progress && self->applied == self->handed;
    if (idle && !self->stopping && !install->beside_log) {
        s_begin (self, effects);
    } else if (idle && !self->stopping && self->durable >= install->index) {
        s_begin_beside_log (self, effects);
    }
}

void raft_install_done (raft_core_t *self, const raft_event_t *event, raft_effects_t *effects)
{
    (void) effects;
    if (self->role == RAFT_FAILED) {
        raft_install_forget (self); // a stop waits for it
        return;
    }
    dt_assert (self->install.begun);
    dt_assert (event->snapshot_installed.index == self->install.index);
    raft_trace (self, DT_LOG_INFO, "snapshot installed index=%lu", self->install.index);
    raft_divergence_restored (self, self->install.index);
    if (!self->install.beside_log) {
        self->verified = self->install.index; // committed, hence the leader's
    }
    raft_install_forget (self);
    self->ack_due = self->leader != 0;
}
