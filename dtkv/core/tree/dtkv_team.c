#include "dtkv/core/tree/dtkv_team.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_quota.h"

enum {
    QUOTA_DIVISOR = 4,
    USUAL_BYTES = 64 << 20, // Without a limit on bytes in this group.
    LEAST_BYTES = 1 << 20,  // However small the quota is.
    MEMORY_DIVISOR = 4,     // All histories take at most this part of the node's memory,
    OVERDRAFT_DIVISOR = 16, // and this part even if the data has filled it.
    READER_MS = 30000,      // What a read has looked up is kept so long.
};

dtkv_team_t *dtkv_team_new (msgpack_slice_t path, dtkv_dated_t start)
{
    dtkv_team_t *self = dt_malloc (sizeof *self + path.bytes);
    *self = (dtkv_team_t){.path = memcpy (self + 1, path.data, path.bytes),
                          .path_bytes = (uint32_t) path.bytes,
                          .ended_ms = start.wall_ms,
                          .start = start};
    return self;
}

static void s_count (dtkv_team_history_t *history, dtkv_teams_budget_t *budget, uint64_t bytes)
{
    atomic_fetch_add_explicit (&budget->bytes, bytes - history->counted_bytes,
                               memory_order_relaxed);
    history->counted_bytes = bytes;
}

static void s_free_history (dtkv_team_t *self, dtkv_teams_budget_t *budget)
{
    dtkv_team_history_t *history = self->history;
    if (history) {
        s_count (history, budget, 0);
        atomic_fetch_sub (&budget->count, 1);
        dtkv_history_deinit (&history->events);
        dtkv_focus_deinit (&history->writes);
        dtkv_history_dates_deinit (&history->dates);
        dtkv_pasts_deinit (&history->pasts);
        free (history);
        self->history = nullptr;
    }
}

void dtkv_team_destroy (dtkv_team_t **self_p, const dtkv_team_space_t *space)
{
    if (*self_p) {
        s_free_history (*self_p, space->budget);
        free (*self_p);
        *self_p = nullptr;
    }
}

static uint64_t s_quota_bytes (const dtkv_team_t *self, const dtkv_tree_t *tree)
{
    dt_buffer_t path = {};
    dt_buffer_printf (&path, PROTOCOL_QUOTA_PATH ".");
    protocol_quota_name_write (self->path, self->path_bytes, &path);
    const dtkv_node_t *key = dtkv_tree_find (tree, path.data, path.bytes);
    dt_buffer_deinit (&path);
    protocol_quota_t quota;
    return key && protocol_quota_read (dtkv_node_value (key), key->value_bytes, &quota) &&
                   quota.bytes_max != PROTOCOL_QUOTA_NONE
               ? dtkv_most (quota.bytes_max / QUOTA_DIVISOR, LEAST_BYTES)
               : USUAL_BYTES;
}

// Make the parts of the history begin where the team says.
static void s_follow_start (dtkv_team_t *self)
{
    dtkv_team_history_t *history = self->history;
    dtkv_history_drop (&history->events, self->start.index);
    dtkv_focus_trim (&history->writes, self->start.index);
    dtkv_pasts_forget (&history->pasts, self->start.index);
    dtkv_history_dates_trim (&history->dates, self->start.index);
    history->dates.opening_index = self->start.index;
    history->dates.opening_ms = self->start.wall_ms;
}

dtkv_team_history_t *dtkv_team_history (dtkv_team_t *self, const dtkv_team_space_t *space)
{
    if (!self->history) {
        dtkv_team_history_t *history = self->history = dt_zalloc (1, sizeof *history);
        history->quota_bytes = s_quota_bytes (self, space->tree);
        dtkv_history_init (&history->events, history->quota_bytes, nullptr);
        history->events.focus = &history->writes;
        history->events.is_compact = true;
        atomic_fetch_add (&space->budget->count, 1);
        s_follow_start (self);
    }
    return self->history;
}

void dtkv_team_note_write (dtkv_team_t *self, dtkv_focus_write_t write)
{
    dtkv_team_history_t *history = self->history;
    if (write.index > history->noted_index) {
        history->noted_index = write.index;
        dtkv_focus_note (&history->writes, &write);
        dtkv_history_dates_add (&history->dates, write.index, write.wall_ms);
    }
}

void dtkv_team_start_at (dtkv_team_t *self, dtkv_dated_t start)
{
    if (start.index > self->start.index) {
        self->start = (dtkv_dated_t){start.index, dtkv_most (start.wall_ms, self->start.wall_ms)};
        if (self->history) {
            s_follow_start (self);
        }
    }
}

// An entry whose clock may have been behind is only known to have been written by now.
static void s_start_at_entry (dtkv_team_t *self, uint64_t index, dtkv_team_clock_t clock)
{
    const dtkv_dated_t entry = {index, dtkv_focus_find (&self->history->writes, index).wall_ms};
    const uint64_t latest_ms = dtkv_setbacks_period (clock.setbacks, entry, clock.now_ms).latest_ms;
    dtkv_team_start_at (
        self, (dtkv_dated_t){index, latest_ms == PROTOCOL_NEVER_MS ? clock.now_ms : latest_ms});
}

// A team can count on an equal part of the node's memory for histories, and may use what the others leave.
static uint64_t s_bytes_max (const dtkv_team_history_t *history, const dtkv_team_space_t *space)
{
    const uint64_t memory_max = space->memory ? space->memory->bytes_max : 0;
    if (memory_max == 0) {
        return history->quota_bytes;
    }
    const uint64_t unused = dtkv_left (memory_max, atomic_load (&space->memory->bytes));
    const uint64_t total = dtkv_least (dtkv_most (unused, memory_max / OVERDRAFT_DIVISOR),
                                       memory_max / MEMORY_DIVISOR);
    const uint64_t others = atomic_load (&space->budget->bytes) - history->counted_bytes;
    return dtkv_least (history->quota_bytes, dtkv_most (total / atomic_load (&space->budget->count),
                                                        dtkv_left (total, others)));
}

static uint64_t s_other_bytes (const dtkv_team_history_t *history)
{
    return history->writes.writes.bytes + history->writes.texts.bytes + history->dates.dates.bytes;
}

void dtkv_team_fit (dtkv_team_t *self, const dtkv_team_space_t *space, dtkv_team_clock_t clock)
{
    dtkv_team_history_t *history = self->history;
    dtkv_history_t *events = &history->events;
    if (dtkv_team_has_overflowed (self)) {
        s_start_at_entry (self, history->noted_index, clock);
    }
    history->entry_bytes = 0;
    events->bytes_max = dtkv_most (
        dtkv_left (s_bytes_max (history, space), s_other_bytes (history)), DTKV_HISTORY_PART_MIN);
    dtkv_history_trim (events);
    if (events->floor > self->start.index) {
        s_start_at_entry (self, events->floor, clock);
    }
    s_count (history, space->budget, dtkv_history_bytes (events) + s_other_bytes (history));
}

void dtkv_team_expire (dtkv_team_t *self, const dtkv_team_space_t *space, dtkv_team_clock_t clock)
{
    dtkv_team_history_t *history = self->history;
    if (!history) {
        return;
    }
    const uint64_t old =
        dtkv_history_dates_find (&history->dates, dtkv_left (clock.now_ms, space->budget->age_ms));
    s_start_at_entry (self, old, clock);
    history->quota_bytes = s_quota_bytes (self, space->tree);
    dtkv_team_fit (self, space, clock);
    if (history->events.first == history->events.next) {
        s_free_history (self, space->budget);
    } else if (history->pasts.questions > 0 && clock.now_ms > history->read_ms + READER_MS) {
        dtkv_pasts_deinit (&history->pasts);
        history->pasts = (dtkv_pasts_t){};
    }
}

void dtkv_team_check (const dtkv_team_t *self)
{
    const dtkv_team_history_t *history = self->history;
    if (history) {
        dtkv_history_check (&history->events);
        dt_assert (history->events.floor == self->start.index);
        dt_assert (history->dates.opening_index == self->start.index);
        dt_assert (history->entry_bytes == 0);
    }
}
