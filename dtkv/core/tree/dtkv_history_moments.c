#include "dtkv/core/tree/dtkv_history_moments.h"

#include "dtkv/core/tree/dtkv_cost.h"
#include "dtkv/core/tree/dtkv_helpers.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "dtkv/core/tree/dtkv_tie.h"

// The events of one log entry.
typedef struct {
    uint64_t index;
    uint64_t time_ms;       // 0 if it is not known, as for a removal that came from a history file.
    bool writes;            // It changed data in the subtree.
    bool touches;           // It did that, or changed a mount point in the subtree or above it.
    dtkv_anchor_t decision; // Of the transaction that it carries out, if any,
    uint64_t vote;          // and the index at which this group agreed to that.
} s_entry_t;

static void s_read_tie (const dtkv_moments_t *self, msgpack_slice_t tie, s_entry_t *entry)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (tie.data, tie.bytes);
    for (dtkv_tie_member_t member; dtkv_tie_next (&cursor, &member);) {
        if (entry->decision.group == 0) {
            entry->decision = (dtkv_anchor_t){member.group, member.ticket};
        }
        entry->vote = member.group == self->group ? member.ticket : entry->vote;
    }
}

// Read the entry that ends at a position, and move to its beginning.
static s_entry_t s_read_back (const dtkv_moments_t *self, uint64_t *position)
{
    const dtkv_history_t *history = self->history;
    const msgpack_slice_t top = self->path;
    s_entry_t entry = {.index = dtkv_history_at (history, *position - 1)->index};
    s_read_tie (self, dtkv_event_tie (dtkv_history_at (history, *position - 1)), &entry);
    for (; *position > history->first; --*position) {
        const dtkv_event_t *event = dtkv_history_at (history, *position - 1);
        if (event->index != entry.index) {
            break;
        }
        raft_pacer_charge (self->pacer, DTKV_COST_VISIT_NS);
        entry.time_ms = entry.time_ms ? entry.time_ms : dtkv_event_time_ms (event);
        if (dtkv_path_is_below (event->path, event->path_bytes, top.data, top.bytes)) {
            entry.touches = true;
            entry.writes = entry.writes || !dtkv_event_is_of_mount (event);
        } else if (dtkv_path_is_below (top.data, top.bytes, event->path, event->path_bytes)) {
            entry.touches = entry.touches || dtkv_event_is_of_mount (event);
        }
    }
    entry.time_ms =
        entry.time_ms ? entry.time_ms : dtkv_history_dates_time_of (self->dates, entry.index);
    return entry;
}

// The least time by which a write must precede the moment.
static uint64_t s_lead_ms (dtkv_moment_t moment)
{
    return moment.margin_ms ? moment.margin_ms : !moment.is_end;
}

bool dtkv_moment_follows (dtkv_moment_t moment, uint64_t write_ms)
{
    return write_ms <= moment.time_ms && moment.time_ms - write_ms >= s_lead_ms (moment);
}

static uint64_t s_time_of_write (const dtkv_moments_t *self, uint64_t index)
{
    const uint64_t complete = dtkv_history_complete_after (self->history);
    uint64_t position = dtkv_history_find (self->history, index);
    if (position > self->history->first) {
        const s_entry_t entry = s_read_back (self, &position);
        if (entry.index >= complete) {
            return entry.time_ms;
        }
    }
    if (complete == 0) {
        return 1;
    }
    const uint64_t opening = dtkv_history_dates_first (self->dates);
    return opening >= complete && opening <= index
               ? dtkv_history_dates_time_of (self->dates, opening)
               : 0;
}

uint64_t dtkv_moments_time_of (const dtkv_moments_t *self, uint64_t index)
{
    const dtkv_history_t *history = self->history;
    const uint64_t write_ms = s_time_of_write (self, index);
    const uint64_t after = dtkv_history_find (history, index);
    if (write_ms == 0 ||
        (after > history->first && dtkv_history_at (history, after - 1)->index == index)) {
        return write_ms;
    }
    const uint64_t decision_ms = dtkv_history_dates_latest (self->decisions, index);
    return decision_ms == 0 && self->decisions->is_cut ? 0 : dtkv_most (write_ms, decision_ms);
}

dtkv_anchor_t dtkv_moments_anchor_of (const dtkv_moments_t *self, uint64_t index)
{
    s_entry_t entry = {0};
    s_read_tie (self, dtkv_history_tie_of (self->history, index), &entry);
    return entry.decision.group != 0 ? entry.decision : (dtkv_anchor_t){self->group, index};
}

static bool s_is_anchored (dtkv_moment_t moment, const s_entry_t *entry)
{
    return entry->decision.group != 0 && entry->decision.group == moment.anchor.group;
}

static bool s_is_before (dtkv_moment_t moment, const s_entry_t *entry)
{
    return s_is_anchored (moment, entry)
               ? entry->decision.index <= moment.anchor.index
               : entry->time_ms && dtkv_moment_follows (moment, entry->time_ms);
}

// Whether a write that may be after the moment has come between a transaction's vote and its commit, which
// begins at `position`. No index then has the one without the other.
static bool s_is_overtaken (const dtkv_moments_t *self, dtkv_moment_t moment, uint64_t position,
                            uint64_t vote)
{
    const dtkv_history_t *history = self->history;
    while (position > history->first && dtkv_history_at (history, position - 1)->index > vote) {
        const s_entry_t entry = s_read_back (self, &position);
        if (entry.writes && !s_is_before (moment, &entry)) {
            return true;
        }
    }
    return false;
}

// Whether the history is whole from before a moment on, although none of its events is that old.
static bool s_opens_before (const dtkv_moments_t *self, dtkv_moment_t moment)
{
    const uint64_t complete = dtkv_history_complete_after (self->history);
    const uint64_t opening = dtkv_history_dates_first (self->dates);
    return complete == 0 ||
           (opening >= complete &&
            dtkv_moment_follows (moment, dtkv_history_dates_time_of (self->dates, opening)));
}

// The search goes backwards, because the times do not ascend if the clocks of two leaders differ.
dtkv_moment_outcome_t dtkv_moments_find (const dtkv_moments_t *self, dtkv_moment_t moment,
                                         uint64_t *index)
{
    const dtkv_history_t *history = self->history;
    const uint64_t lowest =
        moment.is_end ? moment.since + 1 : dtkv_history_complete_after (history);
    uint64_t found = moment.until ? moment.until : self->applied_index;
    if (moment.anchor.group == self->group) { // The referrals have led back to the index's group.
        *index = dtkv_most (dtkv_least (found, moment.anchor.index), moment.since);
        return DTKV_MOMENT_FOUND;
    }
    uint64_t position = dtkv_history_find (history, found);
    bool is_reached = moment.is_end;
    bool is_uncertain = false;
    while (position > history->first && dtkv_history_at (history, position - 1)->index >= lowest) {
        const s_entry_t entry = s_read_back (self, &position);
        const bool is_anchored = s_is_anchored (moment, &entry);
        if (s_is_before (moment, &entry)) {
            is_reached = true;
            if (is_anchored && moment.margin_ms > 0) {
                // What follows the anchor's own commit is later, whatever the clocks say.
                is_uncertain = (is_uncertain && entry.decision.index != moment.anchor.index) ||
                               s_is_overtaken (self, moment, position, entry.vote);
            }
            break;
        }
        // All that follows a write which is certainly later is later too.
        const bool is_later = is_anchored || (entry.time_ms >= moment.time_ms &&
                                              entry.time_ms - moment.time_ms >= moment.margin_ms);
        is_uncertain = !is_later && (is_uncertain || entry.writes);
        found = entry.touches ? entry.index - 1 : found;
    }
    if (!is_reached && !s_opens_before (self, moment)) {
        return DTKV_MOMENT_LOST;
    }
    *index = found;
    return is_uncertain ? DTKV_MOMENT_UNCERTAIN : DTKV_MOMENT_FOUND;
}
