// dtkv_store_history - decides when the store's history records, rests and is saved.

#include "base/dt_assert.h"
#include "dtkv/core/dtkv_store_read.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/tree/dtkv_past.h"
#include "raft/session/dtkv_internal.h"

enum {
    PACE_MS = 1000,    // the history is to reach back so far
    EVENT_BYTES = 300, // what a change takes beside its values
};

static void s_set_history_rests (dtkv_store_t *self, bool rests)
{
    if (rests == !self->tree.history) {
        return;
    }
    // One that rested knows since when nothing was changed.
    dtkv_history_rest (&self->history, rests, rests ? self->applied_index : self->history.floor);
    self->tree.history = rests ? NULL : &self->history;
}

// Once a second of cluster time: would what was changed since have fitted? Asked before the entry
// is applied: the first change after a busy time, or after a restart that went through one, is kept
// for watchers that are on their way back.
void dtkv_store_pace_history (dtkv_store_t *self, const dt_entry_t *entry)
{
    uint64_t passed_ms = self->cluster_time_ms - self->pace_from_ms;
    if (entry->operation != DTKV_JOB_COPY &&
        !dtkv_operation_has (entry->operation, DTKV_BYPASSES_TREE)) {
        // A small value is in the history twice, and a large one once.
        const uint64_t bytes = entry->payload_bytes;
        self->pace_bytes += (bytes < DTKV_IMAGE_LARGE_BYTES ? 2 * bytes : bytes) + EVENT_BYTES;
    }
    if (passed_ms >= PACE_MS) {
        bool fast = self->pace_bytes / passed_ms > dtkv_history_bound (&self->history) / PACE_MS;
        self->history.is_compact = dtkv_store_saves_history (self);
        s_set_history_rests (self, fast && self->history_may_rest &&
                                       !dtkv_store_saves_history (self) &&
                                       self->cluster_time_ms >= self->history_awake_ms);
        self->pace_from_ms = self->cluster_time_ms;
        self->pace_bytes = 0;
    }
}

uint64_t dtkv_store_wake_history (dtkv_store_t *self)
{
    self->history_awake_ms = self->cluster_time_ms + DTKV_HISTORY_AWAKE_MS;
    // It may have begun to rest with this very entry, whose changes are recorded after all.
    if (self->history.rests && self->history.floor == self->applied_index) {
        self->history.floor--;
    }
    if (self->history.bytes_max) {
        s_set_history_rests (self, false);
    }
    // Without a history, only this entry itself can be asked about.
    return self->history.bytes_max ? self->history.floor : self->applied_index;
}

void dtkv_store_keep_history (dtkv_store_t *self, uint64_t bytes_max)
{
    dt_assert (self->history.bytes_max > 0);
    dt_assert (bytes_max > 0);
    self->history.bytes_max = bytes_max;
    self->history.is_compact = dtkv_store_saves_history (self);
    dtkv_history_trim (&self->history);
}

void dtkv_store_tell_history_inherited (dtkv_store_t *self, bool is_inherited)
{
    self->is_history_inherited = is_inherited;
}

bool dtkv_store_saves_history (const dtkv_store_t *self)
{
    return self->history_saved_above > 0 && self->history.bytes_max > self->history_saved_above &&
           (!self->is_history_inherited || self->tree.tracks);
}

bool dtkv_store_history_is_full (const dtkv_store_t *self)
{
    const uint64_t complete = dtkv_history_complete_after (&self->history);
    return complete > self->history_start && complete > self->tree.forgotten;
}

uint64_t dtkv_store_aged_index (const dtkv_store_t *self, uint64_t known)
{
    const bool has_limit = self->past_age_ms != 0 && !self->tree.tracks;
    const dtkv_since_t since = {has_limit ? dtkv_left (self->read_wall_ms, self->past_age_ms) : 0,
                                UINT64_MAX, &self->history, .dates = &self->dates};
    return dtkv_most (dtkv_since_index (&since, known), known);
}

void dtkv_store_let_history_rest (dtkv_store_t *self, bool may)
{
    self->history_may_rest = may;
    if (!may && self->history.bytes_max) {
        s_set_history_rests (self, false);
    }
}

void dtkv_store_keep_history_awake (dtkv_store_t *self, uint64_t duration_ms)
{
    const uint64_t awake_ms = self->cluster_time_ms + duration_ms;
    if (awake_ms > self->history_awake_ms) {
        self->history_awake_ms = awake_ms;
    }
    dtkv_store_let_history_rest (self, false);
}

void dtkv_store_finish_history (dtkv_store_t *self, const dt_entry_t *entry)
{
    dtkv_recording_finish (&self->tree, self->applied_index);
    dtkv_history_trim (&self->history);
    if (self->history.next != self->history_dated) {
        self->history_dated = self->history.next;
        if (entry->operation != PROTOCOL_PUT) {
            dtkv_history_dates_add (&self->dates, self->applied_index, entry->wall_ms);
        }
        dtkv_history_dates_trim (&self->dates, self->history.floor);
    } else if (entry->type == DT_ENTRY_NOOP && dtkv_history_dates_first (&self->dates) == 0) {
        dtkv_history_dates_add (&self->dates, self->applied_index, entry->wall_ms);
    }
    if (!self->tree.history && (entry->type == DT_ENTRY_COMMAND || entry->type == DT_ENTRY_CLOCK)) {
        self->history.floor = self->applied_index;
    }
    dtkv_pasts_forget (self->pasts, dtkv_history_oldest (&self->history));
}
