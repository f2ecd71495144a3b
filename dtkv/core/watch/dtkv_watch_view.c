#include "dtkv/core/watch/dtkv_watch_view.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_erasures.h"
#include "dtkv/core/tree/dtkv_since.h"
#include "raft/session/dtkv_helpers.h"

enum {
    NEWEST_EVENTS_MAX = 16 * 1024, // Only this many of the last events are entered at a time.
    NEWEST_SLOTS_EACH = 4,         // The table has this many slots for each of them.
    NEWEST_PROBES = 8,             // The slots in which a path may be.
};

void watch_view_clear (watch_view_t *self)
{
    dtkv_history_mirror_deinit (&self->mirror);
    dtkv_access_deinit (&self->access);
    dtkv_mounts_deinit (&self->mounts);
    dtkv_switches_deinit (&self->switches);
    dt_buffer_deinit (&self->arriving);
    dt_buffer_deinit (&self->doubts);
    dt_buffer_deinit (&self->erasures);
    free (self->newest);
    *self = (watch_view_t){.access.in_force = true};
}

void watch_view_add (watch_view_t *self, dtkv_watch_block_t *block)
{
    if (block->is_first) {
        watch_view_clear (self);
    }
    self->applied = block->applied;
    self->rules_index = block->rules_index;
    self->aged_index = block->aged_index;
    self->limits = block->limits;
    dtkv_history_mirror_add (&self->mirror, &block->changes);
    self->has_lost_rights =
        block->access && (block->is_first || dtkv_access_has_lost (&self->access, block->access));
    if (block->access) {
        dtkv_access_deinit (&self->access);
        self->access = *block->access;
        *block->access = (dtkv_access_t){0};
    }
    dtkv_mounts_replay (&self->mounts, &block->mounts);
    if (block->is_first || block->mounts.bytes > 0) {
        self->mounts_index = block->applied;
    }
    self->group = block->group;
    dt_buffer_deinit (&self->arriving);
    self->arriving = block->arriving;
    block->arriving = (dt_buffer_t){0};
    self->has_arrived_whole = block->has_arrived_whole;
    self->settled = block->settled;
    if (block->has_new_doubts) {
        dt_buffer_deinit (&self->doubts);
        self->doubts = block->doubts;
        block->doubts = (dt_buffer_t){0};
        self->doubts_index = block->applied;
    }
    if (block->erasures.bytes > 0) {
        dt_buffer_deinit (&self->erasures);
        self->erasures = block->erasures;
        block->erasures = (dt_buffer_t){0};
    }
    if (block->switches) {
        dtkv_switches_deinit (&self->switches);
        self->switches = *block->switches;
        *block->switches = (dtkv_switches_t){0};
    }
}

// The last change that is too old, and has replaced a value which the watch would show; or 0.
static uint64_t s_last_aged (const watch_view_t *self, const watch_asked_t *asked)
{
    const dtkv_history_t *history = &self->mirror.history;
    const uint64_t first = dtkv_history_find (history, asked->after);
    for (uint64_t end = dtkv_history_find (history, self->aged_index); end > first; end--) {
        const dtkv_event_t *event = dtkv_history_at (history, end - 1);
        if (dtkv_path_is_below (event->path, event->path_bytes, asked->path.data,
                                asked->path.bytes) &&
            dtkv_since_hides (self->aged_index, event) &&
            (asked->has_previous || dtkv_image_modify_index (dtkv_event_before (event),
                                                             event->before_bytes) > asked->after)) {
            return event->index;
        }
    }
    return 0;
}

uint64_t watch_view_oldest (const watch_view_t *self, const watch_asked_t *asked)
{
    const dtkv_history_t *history = &self->mirror.history;
    const dtkv_since_t since = {
        dtkv_access_since (&self->access, dtkv_access_who (&self->access, asked->who), asked->path),
        self->rules_index, .history = history};
    const uint64_t hidden =
        dtkv_most (dtkv_since_last (&since, asked->path, asked->after),
                   dtkv_erasures_last (&self->erasures, history, asked->path, asked->after, NULL));
    return dtkv_most (dtkv_most (dtkv_history_oldest_watch (history), hidden),
                      s_last_aged (self, asked));
}

// --- the newest event of a path ------------------------------------------------------------------

static bool s_has_path (const watch_view_t *self, uint64_t slot, const dtkv_event_t *event)
{
    const dtkv_history_t *history = &self->mirror.history;
    if (slot <= history->first) {
        return false;
    }
    const dtkv_event_t *other = dtkv_history_at (history, slot - 1);
    return other->path_bytes == event->path_bytes &&
           memcmp (other->path, event->path, event->path_bytes) == 0;
}

// The slot that has the event's path, or else the one with the oldest event.
static uint64_t *s_slot (const watch_view_t *self, const dtkv_event_t *event, uint64_t seed)
{
    const uint64_t hash = dt_hash64 (event->path, event->path_bytes, seed);
    uint64_t *oldest = &self->newest[hash & (self->newest_capacity - 1)];
    for (uint64_t i = 0; i < NEWEST_PROBES && *oldest != 0; i++) {
        uint64_t *slot = &self->newest[(hash + i) & (self->newest_capacity - 1)];
        if (s_has_path (self, *slot, event)) {
            return slot;
        }
        oldest = *slot < *oldest ? slot : oldest;
    }
    return oldest;
}

// The table is kept up only while a watch asks for it.
static void s_catch_up (watch_view_t *self, uint64_t seed)
{
    const dtkv_history_t *history = &self->mirror.history;
    const uint64_t events =
        history->capacity < NEWEST_EVENTS_MAX ? history->capacity : NEWEST_EVENTS_MAX;
    if (self->newest_capacity < events * NEWEST_SLOTS_EACH) {
        free (self->newest);
        self->newest_capacity = events * NEWEST_SLOTS_EACH;
        self->newest = dt_zalloc (self->newest_capacity, sizeof *self->newest);
        self->newest_next = 0;
    }
    uint64_t from = history->first > self->newest_next ? history->first : self->newest_next;
    from = history->next - from > events ? history->next - events : from;
    for (; from < history->next; from++) {
        *s_slot (self, dtkv_history_at (history, from), seed) = from + 1;
    }
    self->newest_next = history->next;
}

bool watch_view_has_newer (watch_view_t *self, const dtkv_event_t *event, uint64_t seed)
{
    if (event->position + 1 == self->mirror.history.next) {
        return false;
    }
    s_catch_up (self, seed);
    const uint64_t slot = *s_slot (self, event, seed);
    if (slot <= event->position + 1 || !s_has_path (self, slot, event)) {
        return false;
    }
    const dtkv_event_t *newest = dtkv_history_at (&self->mirror.history, slot - 1);
    return newest->index > event->index || newest->kind != event->kind;
}
