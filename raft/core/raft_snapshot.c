// Snapshots: when one is taken, and what may leave the log after it.

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_trace.h"

#define DUE_TIMES       UINT64_C (64) // as much log as the last snapshot has
#define DUE_BYTES_LEAST (8 * UINT64_C (1024 * 1024))
#define DUE_BYTES_BRISK (32 * UINT64_C (1024 * 1024)) // least, within so long after the last one
#define BRISK_NS        (1000 * INT64_C (1000000))

#define SCARCE_RETRY_MS INT64_C (5000) // between two while the disk lives on its reserve

enum { REJECTED_DOUBLINGS_MAX = 4 }; // Of snapshot_retry_ms.

// The next snapshot will probably be rejected too, so only a client can have it taken early.
static bool s_rests_after_rejection (const raft_core_t *self)
{
    return self->snapshot.rejections > 0 && self->now_ns < self->snapshot.retry_at_ns;
}

// The newest snapshot must be written again, even if nothing has happened since.
static bool s_is_bad (const raft_core_t *self)
{
    return self->snapshot.index > 0 && self->snapshot.index == self->snapshot.bad_index;
}

// The start has passed over a damaged file. A snapshot that is at least as new makes that file go.
static bool s_can_replace_damaged (const raft_core_t *self)
{
    raft_index_t damaged = self->options.recovered.damaged_index;
    return self->snapshot.index < damaged && self->handed >= damaged;
}

// Whether the disk lives on its reserve: whatever makes the log shorter is worth it.
static bool s_is_scarce (const raft_core_t *self)
{
    return self->disk_room != RAFT_ROOM_ANY;
}

static void s_answer (void *request, int rc, const raft_snapshot_t *snapshot,
                      raft_effects_t *effects)
{
    raft_effect_t *effect = raft_effects_add (effects, RAFT_EFFECT_SNAPSHOT_ANSWER);
    effect->snapshot_answer.request = request;
    effect->snapshot_answer.rc = rc;
    if (rc == 0) {
        effect->snapshot_answer.index = snapshot->index;
        effect->snapshot_answer.bytes = snapshot->bytes;
    }
}

// The log's position (raft_log_bytes_end) at the last entry handed to the machine.
static uint64_t s_handed_bytes (const raft_core_t *self)
{
    return raft_log_bytes_end (self->log) - raft_log_bytes_after (self->log, self->handed);
}

// Take a snapshot at the last entry handed over, which is not on disk only: the core knows it.
static void s_begin (raft_core_t *self, raft_effects_t *effects)
{
    raft_snapshot_t *snapshot = &self->snapshot;
    raft_term_t term = 0;
    raft_term_lookup_t found = raft_log_term (self->log, self->handed, &term);
    dt_assert (found == RAFT_TERM_KNOWN);
    raft_index_t of = dt_planted (DT_PLANTED_SNAPSHOT_WITHOUT_CONFIG)
                          ? raft_config_stack_floor (self->configs)
                          : self->handed;
    const raft_config_at_t *at = raft_config_stack_at (self->configs, of);
    raft_effect_t *effect = raft_effects_add (effects, RAFT_EFFECT_SNAPSHOT);
    effect->snapshot.index = self->handed;
    effect->snapshot.term = term;
    effect->snapshot.cluster_time_ms = self->handed_cluster_ms;
    effect->snapshot.config_index = at->index;
    effect->snapshot.config = dt_memdup (&at->config, sizeof at->config);
    snapshot->in_progress = true;
    snapshot->taking_index = self->handed;
    snapshot->taking_term = term;
    snapshot->taking_mark_bytes = s_handed_bytes (self);
    raft_trace (self, s_is_scarce (self) ? DT_LOG_DEBUG : DT_LOG_INFO,
                "take snapshot index=%lu term=%lu config_index=%lu", self->handed, term, at->index);
}

// Whether there is more to put into a snapshot than the last one has, and the core knows term and
// time of its last entry, which it does not inside the range it found on disk.
static bool s_is_possible (const raft_core_t *self)
{
    return (self->handed > self->snapshot.index || s_is_bad (self)) && !raft_commit_replays (self) &&
           self->astray.at == 0 && !raft_install_runs (self) &&
           self->handed >= self->options.recovered.log_last;
}

// How much log calls for the next one: less for a small state, so that a node with many groups does
// not keep all that each of them ever wrote. A large state is not written again for little log: the
// disk would do nothing else, and the log would be gone before a node that is sent a snapshot has
// it. Replicas with equal logs begin one after the other, so that a quorum has its disks to itself.
static uint64_t s_due_bytes (const raft_core_t *self)
{
    uint64_t after = self->settings.values[GROUP_SETTING_SNAPSHOT_AFTER];
    uint64_t bytes = self->snapshot.bytes;
    if (bytes > after) {
        return bytes;
    }
    bool brisk = self->snapshot.index > 0 && self->now_ns - self->snapshot.saved_ns < BRISK_NS;
    uint64_t least = brisk ? DUE_BYTES_BRISK : DUE_BYTES_LEAST;
    uint64_t due = bytes > least / DUE_TIMES ? bytes * DUE_TIMES : least;
    due = due < after ? due : after;
    if (self->snapshot.index > 0) {
        return due;
    }
    const raft_node_list_t *voters = &raft_core_config_now (self)->voters;
    uint32_t before = 0;
    for (uint32_t i = 0; i < voters->count; i++) {
        before += voters->ids[i] < self->options.node_id;
    }
    return before < voters->count ? due - due / voters->count * before : due;
}

// Whether the log has grown past what the policy allows. The first comparisons are cheap.
static bool s_is_due (const raft_core_t *self)
{
    const raft_core_options_t *options = &self->options;
    uint64_t entries = self->handed - self->snapshot.index;
    const raft_index_t erased = self->snapshot.erase_index;
    if (s_is_bad (self) || s_can_replace_damaged (self) ||
        (self->snapshot.index < erased && self->handed >= erased)) {
        return true;
    }
    if (s_is_scarce (self)) {
        return entries > 0; // perhaps removals: what is left takes less, and the log can go
    }
    if (options->snapshot_after_entries > 0 && entries >= options->snapshot_after_entries) {
        return true;
    }
    if (self->settings.values[GROUP_SETTING_SNAPSHOT_AFTER] == 0) {
        return false;
    }
    uint64_t due = s_due_bytes (self);
    return raft_log_bytes_end (self->log) - self->snapshot.mark_bytes >= due &&
           s_handed_bytes (self) - self->snapshot.mark_bytes >= due;
}

// Whether the policy wants one, now or once retry_at_ns has come.
static bool s_is_wanted (const raft_core_t *self)
{
    return !self->snapshot.in_progress && !self->stopping && self->role != RAFT_FAILED &&
           s_is_possible (self) && s_is_due (self);
}

void raft_core_erase (raft_core_t *self, raft_index_t index)
{
    self->snapshot.erase_index = index;
}

static void s_finish_erasure (raft_core_t *self, raft_effects_t *effects)
{
    raft_log_compact (self->log, self->snapshot.erase_index);
    self->snapshot.erase_index = 0;
    raft_effects_add (effects, RAFT_EFFECT_COMPACT)->compact.index = raft_log_first (self->log) - 1;
}

void raft_snapshot_settle (raft_core_t *self, raft_effects_t *effects)
{
    if (self->snapshot.erase_index > 0 && self->snapshot.index >= self->snapshot.erase_index &&
        self->role != RAFT_FAILED && !self->stopping) {
        s_finish_erasure (self, effects);
    }
    if (self->now_ns >= self->snapshot.retry_at_ns && s_is_wanted (self)) {
        s_begin (self, effects);
    }
}

void raft_snapshot_want (raft_core_t *self, raft_effects_t *effects)
{
    if (!self->snapshot.in_progress && !self->stopping && self->role != RAFT_FAILED &&
        s_is_possible (self) && !s_rests_after_rejection (self)) {
        s_begin (self, effects);
    }
}

void raft_snapshot_replace (raft_core_t *self, raft_effects_t *effects)
{
    bool idle = self->snapshot.index == raft_log_last (self->log);
    if (idle && !self->stopping && !self->disk_full && self->transfer.to == 0) {
        raft_propose_noop (self, effects); // or there would be nothing to put into another one
    } else {
        raft_snapshot_want (self, effects);
    }
}

int64_t raft_snapshot_deadline_ns (const raft_core_t *self)
{
    bool waits = self->snapshot.retry_at_ns > self->now_ns && s_is_wanted (self);
    return waits ? self->snapshot.retry_at_ns : RAFT_NEVER_NS;
}

// 0: a snapshot may begin; 1: the last one is as new as can be; else why there is none now.
static int s_may_take (const raft_core_t *self)
{
    if (self->role == RAFT_FAILED) {
        return self->failed_rc;
    }
    if (self->stopping) {
        return DT_ERR_STOPPING;
    }
    if (self->snapshot.in_progress) {
        return DT_ERR_SNAPSHOT_BUSY;
    }
    if (self->handed > 0 && self->handed == self->snapshot.index && !s_is_bad (self)) {
        return 1;
    }
    return s_is_possible (self) ? 0 : DT_ERR_NOT_READY;
}

void raft_snapshot_take (raft_core_t *self, const raft_event_t *event, raft_effects_t *effects)
{
    void *request = event->snapshot_take.request;
    if (event->snapshot_take.bad_index == self->snapshot.index) {
        self->snapshot.bad_index = self->snapshot.index;
    }
    int rc = !request && s_rests_after_rejection (self) ? DT_ERR_NOT_READY : s_may_take (self);
    if (rc < 0) {
        raft_trace (self, DT_LOG_DEBUG, "refuse snapshot rc=%s handed=%lu", dt_error_name (rc),
                    self->handed);
        s_answer (request, rc, NULL, effects);
    } else if (rc == 1) {
        s_answer (request, 0, &self->snapshot, effects);
        effects->items[effects->count - 1].snapshot_answer.is_reused = true;
    } else {
        self->snapshot.has_request = true;
        self->snapshot.request = request;
        s_begin (self, effects);
    }
}

// The one in progress has ended.
static void s_end (raft_core_t *self, int rc, raft_effects_t *effects)
{
    raft_snapshot_t *snapshot = &self->snapshot;
    snapshot->in_progress = false;
    if (snapshot->has_request) {
        s_answer (snapshot->request, rc, snapshot, effects);
        snapshot->has_request = false;
        snapshot->request = NULL;
    }
}

// What an entry weighs, about, by those between the last two snapshots; 0: not known.
static uint64_t s_entry_bytes (const raft_core_t *self)
{
    uint64_t entries = self->snapshot.index - self->snapshot.before;
    uint64_t bytes = self->snapshot.mark_bytes - self->snapshot.before_bytes;
    return entries > 0 && bytes > 0 ? bytes / entries + 1 : 0;
}

// How many entries stay below a snapshot: as long as they weigh less than it they are the shorter
// way for a node that was away.
static uint64_t s_keep_entries (const raft_core_t *self)
{
    uint64_t keep = self->options.log_keep_entries;
    uint64_t each = s_entry_bytes (self);
    if (self->options.log_keep_bytes > 0 && each > 0) {
        uint64_t worth = self->snapshot.bytes / each;
        uint64_t fit = self->options.log_keep_bytes / each;
        keep = worth > keep ? worth : keep;
        keep = fit < keep ? fit : keep;
    }
    return keep;
}

// Up to where the log may go. A node that is sent a snapshot goes on from the log behind it. If
// that were gone by then, it would be sent the next one, and the next, as long as clients write
// faster than it takes them in. But it must not lack too much, and a full disk has no room for
// that.
static raft_index_t s_spare (const raft_core_t *self, raft_index_t upto)
{
    const raft_snapshot_t *snapshot = &self->snapshot;
    raft_index_t had = raft_replicate_had (self, upto);
    uint64_t after = self->settings.values[GROUP_SETTING_SNAPSHOT_AFTER];
    uint64_t most = snapshot->bytes > after ? snapshot->bytes : after;
    uint64_t held = (snapshot->index - had) * s_entry_bytes (self);
    return self->disk_full || s_is_scarce (self) || held > most * self->options.log_hold_times
               ? upto
               : had;
}

// Let go of what the snapshot covers. Only now: it is durable, directory included [DISK-8].
static void s_compact (raft_core_t *self, raft_effects_t *effects)
{
    raft_snapshot_t *snapshot = &self->snapshot;
    raft_index_t keep = s_is_scarce (self) ? 0 : s_keep_entries (self);
    raft_config_stack_compact (self->configs, snapshot->index);
    if (snapshot->index <= keep || snapshot->index - keep < raft_log_first (self->log)) {
        return;
    }
    raft_index_t upto = s_spare (self, snapshot->index - keep);
    if (upto < snapshot->index - keep) {
        raft_trace (self, DT_LOG_INFO,
                    "keeping the log from entry %lu for a lagging node, instead of compacting it up to %lu",
                    upto < raft_log_first (self->log) ? raft_log_first (self->log) : upto + 1,
                    snapshot->index - keep);
    }
    if (upto >= raft_log_first (self->log)) {
        raft_log_compact (self->log, upto);
        raft_effects_add (effects, RAFT_EFFECT_COMPACT)->compact.index = upto;
    }
}

void raft_snapshot_make_room (raft_core_t *self, raft_effects_t *effects)
{
    // Nothing is written now, so no further snapshot would come to do it.
    if (self->disk_full && self->snapshot.index > 0 && self->role != RAFT_FAILED) {
        s_compact (self, effects);
    }
}

void raft_snapshot_saved (raft_core_t *self, const raft_event_t *event, raft_effects_t *effects)
{
    raft_snapshot_t *snapshot = &self->snapshot;
    if (self->role == RAFT_FAILED) {
        return; // abandoned; what it covers stays in the log
    }
    dt_assert (snapshot->in_progress);
    dt_assert (event->snapshot_saved.index == snapshot->taking_index);
    dt_assert (event->snapshot_saved.term == snapshot->taking_term);
    raft_commit_note_applied (self, snapshot->taking_index); // two actors report, in any order
    if (snapshot->taking_index > snapshot->index) { // Otherwise a bad file was replaced.
        snapshot->before = snapshot->index;
        snapshot->before_bytes = snapshot->mark_bytes;
        raft_log_set_snapshot (self->log, snapshot->taking_index, snapshot->taking_term);
    }
    snapshot->bad_index = 0;
    snapshot->index = snapshot->taking_index;
    snapshot->term = snapshot->taking_term;
    snapshot->bytes = event->snapshot_saved.bytes;
    snapshot->saved_ns = self->now_ns;
    snapshot->rejections = 0;
    snapshot->mark_bytes = snapshot->taking_mark_bytes;
    snapshot->retry_at_ns =
        s_is_scarce (self) ? self->now_ns + SCARCE_RETRY_MS * 1000000 : INT64_MIN;
    raft_trace (self, DT_LOG_INFO, "snapshot saved index=%lu term=%lu bytes=%lu", snapshot->index,
                snapshot->term, snapshot->bytes);
    s_compact (self, effects);
    s_end (self, 0, effects);
}

void raft_snapshot_failed (raft_core_t *self, const raft_event_t *event, raft_effects_t *effects)
{
    raft_snapshot_t *snapshot = &self->snapshot;
    if (self->role == RAFT_FAILED) {
        return;
    }
    dt_assert (event->failed.rc < 0);
    dt_assert (snapshot->in_progress);
    // Groups of one node fail together when its disk fills up; they come back one by one.
    uint64_t retry_ms = s_is_scarce (self) ? SCARCE_RETRY_MS : self->options.snapshot_retry_ms;
    if (event->failed.is_rejected) {
        retry_ms <<= snapshot->rejections < REJECTED_DOUBLINGS_MAX ? snapshot->rejections
                                                                   : REJECTED_DOUBLINGS_MAX;
        snapshot->rejections++;
    }
    retry_ms += dt_random_below (&self->random, retry_ms / 2 + 1);
    snapshot->retry_at_ns = self->now_ns + (int64_t) retry_ms * 1000000;
    raft_trace (self, s_is_scarce (self) ? DT_LOG_DEBUG : DT_LOG_WARN,
                "snapshot failed rc=%s index=%lu retry_ms=%lu", dt_error_name (event->failed.rc),
                snapshot->taking_index, retry_ms);
    s_end (self, event->failed.rc, effects);
}

void raft_snapshot_abandon (raft_core_t *self, int rc, raft_effects_t *effects)
{
    if (self->snapshot.in_progress) {
        s_end (self, rc, effects);
    }
}
