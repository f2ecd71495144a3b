// Proposals: what is accepted, what is stamped into the entries, and a leader's own first entries.

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_trace.h"
#include "transport/protocol/protocol_operation.h"

// Stamp a batch, put it behind the log and have it written.
static void s_append (raft_core_t *self, log_batch_t *batch, uint64_t bytes,
                      raft_effects_t *effects)
{
    dt_assert (self->role == RAFT_LEADER);
    raft_index_t first = raft_log_last (self->log) + 1;
    uint64_t cluster_time_ms = raft_time_ms (self);
    for (uint32_t i = 0; i < batch->count; i++) {
        log_entry_t *entry = &batch->entries[i];
        entry->index = first + i;
        entry->term = self->hard_state.term;
        entry->cluster_time_ms = cluster_time_ms;
        entry->wall_ms = self->wall_ms;
    }
    self->stamped_wall_ms = self->wall_ms;
    raft_log_piece_t piece = {
        .batch = batch, .first = first, .last = first + batch->count - 1, .bytes = bytes};
    raft_log_append (self->log, &piece);
    raft_effect_t *effect = raft_effects_add (effects, RAFT_EFFECT_APPEND);
    effect->append.batch = batch; // the reference moves on
    effect->append.first = piece.first;
    effect->append.last = piece.last;
}

// A batch of one configuration, and perhaps more entries behind it.
static log_batch_t *s_config_batch (const raft_config_t *config, uint32_t capacity)
{
    log_batch_t *batch = log_batch_new (capacity);
    dt_buffer_t bytes = {0};
    raft_config_encode (config, &bytes);
    batch->blob = dt_blob_new (bytes.bytes);
    memcpy (dt_blob_data (batch->blob), bytes.data, bytes.bytes);
    batch->entries[batch->count++] = (log_entry_t){.type = LOG_ENTRY_CONFIG,
                                                   .payload = dt_blob_data (batch->blob),
                                                   .payload_bytes = (uint32_t) bytes.bytes};
    dt_buffer_deinit (&bytes);
    return batch;
}

static void s_append_own (raft_core_t *self, log_batch_t *batch, raft_effects_t *effects)
{
    uint64_t bytes =
        log_batch_payload_bytes (batch) + (uint64_t) batch->count * RAFT_ENTRY_OVERHEAD_BYTES;
    s_append (self, batch, bytes, effects);
}

void raft_propose_first (raft_core_t *self, raft_effects_t *effects)
{
    if (!self->bootstrap_due) {
        if (!dt_planted (DT_PLANTED_NO_NOOP)) {
            raft_propose_noop (self, effects);
        }
        return;
    }
    dt_assert (raft_log_last (self->log) == 0);
    raft_config_t *first = dt_memdup (raft_core_config_now (self), sizeof *first);
    if (self->lead.peers_count == 0) {
        raft_config_raise_at (first, raft_level_of_founders (self),
                              &self->options.presets); // the only founder
    }
    log_batch_t *batch = s_config_batch (first, 2);
    raft_trace (self, DT_LOG_INFO, "bootstrap voters=%u observers=%u", first->voters.count,
                first->observers.count);
    raft_membership_push (self, 1, first, effects); // moves what it is put on
    free (first);
    batch->entries[batch->count++] = (log_entry_t){.type = LOG_ENTRY_NOOP};
    s_append_own (self, batch, effects);
}

void raft_propose_noop (raft_core_t *self, raft_effects_t *effects)
{
    log_batch_t *batch = log_batch_new (1);
    batch->entries[batch->count++] = (log_entry_t){.type = LOG_ENTRY_NOOP};
    s_append_own (self, batch, effects);
}

// The entry expires nothing, so a read-only group can have it too.
raft_index_t raft_propose_time (raft_core_t *self, raft_effects_t *effects)
{
    enum { QUIET_MS = 1000 };
    if (self->role != RAFT_LEADER || self->due_ms == 0 || self->disk_full || self->stopping ||
        self->transfer.to != 0 || self->astray.at > 0) {
        return 0;
    }
    if (raft_time_ms (self) - raft_log_cluster_time_ms (self->log) >= QUIET_MS) {
        raft_sleep_wake (self, "a backup");
        raft_propose_noop (self, effects);
    }
    return raft_log_last (self->log);
}

raft_index_t raft_propose_config (raft_core_t *self, const raft_config_t *config,
                                  raft_effects_t *effects)
{
    raft_index_t index = raft_log_last (self->log) + 1;
    s_append_own (self, s_config_batch (config, 1), effects);
    raft_membership_push (self, index, config, effects);
    return index;
}

void raft_propose_revival (raft_core_t *self, const raft_config_t *config, raft_effects_t *effects)
{
    log_batch_t *batch = s_config_batch (config, 1);
    batch->entries[0].operation = PROTOCOL_GROUP_REVIVE;
    s_append_own (self, batch, effects);
    raft_membership_push (self, raft_log_last (self->log), config, effects);
}

// Whether a CLOCK entry may be appended once the machine wants one: what it wants is known as of
// this term, and there is never more than one on its way.
static bool s_clock_may_come (const raft_core_t *self)
{
    return self->role == RAFT_LEADER && (self->due_ms > 0 || self->wall_due_ms > 0) &&
           !self->stopping && self->transfer.to == 0 && !self->disk_full &&
           !self->settings.values[GROUP_SETTING_READ_ONLY] &&
           self->applied >= self->lead.own_first && self->applied >= self->lead.clock &&
           !(dt_planted (DT_PLANTED_EXPIRY_FORGOTTEN) && self->lead.clock > 0);
}

// The machine's earliest deadline in the group's time, going by the wall clock of this step. If that
// clock has jumped back, the machine must see an entry, because it may have chosen deadlines by it.
static uint64_t s_due_ms (const raft_core_t *self)
{
    enum { BACK_MS = 60000 };
    uint64_t due_ms = self->due_ms > 0 ? self->due_ms : UINT64_MAX;
    if (self->wall_due_ms == 0) {
        return due_ms;
    }
    if (self->wall_ms + BACK_MS < self->stamped_wall_ms) {
        return 0;
    }
    uint64_t left_ms = self->wall_due_ms > self->wall_ms ? self->wall_due_ms - self->wall_ms : 0;
    uint64_t wall_due_ms = raft_time_ms (self) + left_ms;
    return wall_due_ms < due_ms ? wall_due_ms : due_ms;
}

int64_t raft_core_clock_due_ns (const raft_core_t *self)
{
    if (!s_clock_may_come (self)) {
        return RAFT_NEVER_NS;
    }
    uint64_t due_ms = s_due_ms (self);
    if (due_ms <= raft_time_ms (self)) {
        return self->now_ns;
    }
    uint64_t wait_ms = due_ms - self->lead.since_cluster_ms;
    uint64_t wait_ms_max = (uint64_t) (RAFT_NEVER_NS - self->lead.since_ns) / 1000000;
    return wait_ms < wait_ms_max ? self->lead.since_ns + (int64_t) wait_ms * 1000000
                                 : RAFT_NEVER_NS;
}

void raft_propose_clock (raft_core_t *self, const raft_event_t *event, raft_effects_t *effects)
{
    if (!s_clock_may_come (self) || s_due_ms (self) > raft_time_ms (self)) {
        return;
    }
    log_batch_t *batch = log_batch_new (1);
    batch->entries[batch->count++] =
        (log_entry_t){.type = LOG_ENTRY_CLOCK, .operation = event->clock_operation};
    self->lead.clock = raft_log_last (self->log) + 1;
    s_append_own (self, batch, effects);
}

// What one look over a batch's entries tells.
typedef struct {
    uint64_t bytes;             // weight
    uint32_t payload_bytes_max; // of the longest
    bool commands_only;
} batch_facts_t;

static batch_facts_t s_look (const log_batch_t *batch)
{
    batch_facts_t facts = {.bytes = (uint64_t) batch->count * RAFT_ENTRY_OVERHEAD_BYTES};
    uint32_t foreign = 0;
    for (uint32_t i = 0; i < batch->count; i++) {
        const log_entry_t *entry = &batch->entries[i];
        facts.bytes += entry->payload_bytes;
        if (entry->payload_bytes > facts.payload_bytes_max) {
            facts.payload_bytes_max = entry->payload_bytes;
        }
        foreign |= entry->type ^ LOG_ENTRY_COMMAND;
    }
    facts.commands_only = foreign == 0;
    return facts;
}

// 0, or why a batch is not accepted now, with the reason in words.
static int s_may_append (raft_core_t *self, const batch_facts_t *facts, raft_room_t needs,
                         const char **why)
{
    if (self->role == RAFT_FAILED) {
        *why = "the group failed here";
        return raft_core_failed_rc (self);
    }
    if (self->stopping) {
        *why = "stopping";
        return DT_ERR_STOPPING;
    }
    if (self->role != RAFT_LEADER) {
        *why = self->role == RAFT_CANDIDATE ? "campaigning" : "not leader";
        return self->role == RAFT_CANDIDATE ? DT_ERR_NOT_READY : DT_ERR_NOT_LEADER;
    }
    if (self->transfer.to != 0) {
        *why = "leadership is being transferred";
        return DT_ERR_NOT_READY;
    }
    if (self->astray.at > 0) {
        *why = "this node's state has diverged";
        return DT_ERR_NOT_READY;
    }
    if (raft_level_is_too_low (self)) {
        *why = "the feature level is too low";
        return DT_ERR_NOT_READY;
    }
    if (self->settings.values[GROUP_SETTING_READ_ONLY] && needs != RAFT_ROOM_NONE) {
        *why = "the group is read-only";
        return DT_ERR_READ_ONLY;
    }
    if (!facts->commands_only) {
        *why = "an entry is not a command";
        return DT_ERR_INVALID;
    }
    if (facts->payload_bytes_max > self->options.payload_bytes_max) {
        *why = "a payload is too long";
        return DT_ERR_TOO_BIG;
    }
    if (self->disk_full) {
        // If the others have space, one of them is about to lead, and the client should try again.
        *why = "the disk is full";
        return raft_transfer_others_have_room (self) ? DT_ERR_NOT_READY : DT_ERR_NO_SPACE;
    }
    raft_bound_t bound;
    raft_core_bound (self, &bound);
    if (needs < bound.room) {
        *why = "there is not enough memory or disk space";
        return bound.rc;
    }
    // A batch over a limit of its own size is let in when nothing else is: it would never be.
    uint64_t uncommitted = raft_log_bytes_after (self->log, self->commit);
    if (uncommitted > 0 && uncommitted + facts->bytes > self->options.uncommitted_bytes_max) {
        *why = "uncommitted_bytes_max";
        return DT_ERR_BUSY;
    }
    uint64_t unapplied = raft_log_bytes_after (self->log, self->applied);
    if (unapplied > 0 && unapplied + facts->bytes > self->options.unapplied_bytes_max) {
        *why = "unapplied_bytes_max";
        return DT_ERR_BUSY;
    }
    return 0;
}

void raft_propose (raft_core_t *self, const raft_event_t *event, raft_effects_t *effects)
{
    log_batch_t *batch = event->propose.batch;
    dt_assert (batch->count > 0);
    batch_facts_t facts = s_look (batch);
    const char *why = NULL;
    int rc = s_may_append (self, &facts, event->propose.needs, &why);
    if (rc == 0) {
        rc = raft_level_raise (self, event->propose.level, &why, effects);
    }
    if (rc == 0) {
        s_append (self, batch, facts.bytes, effects);
        return;
    }
    raft_trace (self, DT_LOG_DEBUG, "refuse proposal rc=%s entries=%u bytes=%lu: %s",
                dt_error_name (rc), batch->count, facts.bytes, why);
    raft_effect_t *effect = raft_effects_add (effects, RAFT_EFFECT_REFUSE);
    effect->refuse.batch = batch; // the reference moves on
    effect->refuse.to = batch->count;
    effect->refuse.rc = rc;
}
