#include "dtkv/core/tree/dtkv_history_moments.h"

#include "base/dt_planted.h"
#include "dtkv/core/tree/dtkv_tie.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_path.h"

// Two groups can commit two transactions in opposite orders. This is how far apart that is looked for.
enum { OVERTAKING_MS = 60000 };

// The events of one log entry.
typedef struct {
    uint64_t index;
    uint64_t time_ms;       // 0 if it is not known, as for a removal that came from a history file.
    bool writes;            // It changed data in the subtree.
    bool touches;           // It did that, or changed a mount point in the subtree or above it.
    dtkv_anchor_t decision; // Of the transaction that it carries out, if any,
    uint64_t vote;          // and the index at which this group agreed to that; or else `index`.
    uint64_t vote_ms;       // 0 if it is not known.
    bool is_shared;         // That transaction may have changed the subtree in another group.
} s_entry_t;

void dtkv_moments_walks_deinit (dtkv_moments_walks_t *self)
{
    for (size_t i = 0; i < DTKV_MOMENTS_WALKS; i++) {
        dt_buffer_deinit (&self->items[i].question);
    }
}

// The last walk for a question, which is the path and some numbers. It is empty if there was none, or if the
// history or the clock no longer vouches for it.
static dtkv_moments_walk_t *s_recall (const dtkv_moments_t *self, const uint64_t *numbers,
                                      size_t bytes)
{
    dt_buffer_t question = {0};
    dt_buffer_append (&question, &bytes, sizeof bytes);
    dt_buffer_append (&question, numbers, bytes);
    dt_buffer_append (&question, &self->history->gap_index, sizeof self->history->gap_index);
    dt_buffer_append (&question, self->path.data, self->path.bytes);
    dtkv_moments_walks_t *walks = self->walks;
    dtkv_moments_walk_t *walk = walks->items, *end = walk + DTKV_MOMENTS_WALKS;
    while (walk < end &&
           dtkv_slice_compare (dtkv_slice_of (&walk->question), dtkv_slice_of (&question)) != 0) {
        walk++;
    }
    const bool is_valid =
        walk < end && walk->to >= self->history->first && self->setbacks->count == 0;
    walk = walk < end ? walk : &walks->items[walks->next++ % DTKV_MOMENTS_WALKS];
    dt_buffer_deinit (&walk->question);
    walk->question = question;
    walk->from = is_valid ? walk->from : 0;
    return walk;
}

static bool s_overlaps (msgpack_slice_t top, msgpack_slice_t paths)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (paths.data, paths.bytes);
    while (cursor.rc == 0 && msgpack_cursor_left (&cursor) > 0) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
        if (dtkv_path_is_below (path.data, path.bytes, top.data, top.bytes) ||
            dtkv_path_is_below (top.data, top.bytes, path.data, path.bytes)) {
            return true;
        }
    }
    return false;
}

static void s_read_tie (const dtkv_moments_t *self, msgpack_slice_t tie, s_entry_t *entry)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (tie.data, tie.bytes);
    entry->vote = entry->index;
    for (dtkv_tie_member_t member; dtkv_tie_next (&cursor, &member);) {
        if (entry->decision.group == 0) {
            entry->decision = (dtkv_anchor_t){member.group, member.ticket};
        }
        if (member.group == 0) {
            entry->vote_ms = member.ticket;
        } else if (member.group == self->group) {
            entry->vote = member.ticket;
        } else {
            entry->is_shared = entry->is_shared || s_overlaps (self->path, member.paths);
        }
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
    entry.vote_ms = entry.vote == entry.index ? entry.time_ms : entry.vote_ms;
    return entry;
}

static protocol_period_t s_period (const dtkv_moments_t *self, dtkv_dated_t entry)
{
    if (dt_planted (DT_PLANTED_PAST_CUT_GUESSED)) {
        return (protocol_period_t){.earliest_ms = entry.wall_ms, .latest_ms = entry.wall_ms};
    }
    return dtkv_setbacks_period (self->setbacks, entry, self->now_ms);
}

// The time of an entry, or 0 if the clock may have been wrong.
static uint64_t s_trusted_ms (const dtkv_moments_t *self, dtkv_dated_t entry)
{
    const protocol_period_t period = s_period (self, entry);
    return period.earliest_ms == period.latest_ms ? entry.wall_ms : 0;
}

bool dtkv_moment_follows (dtkv_moment_t moment, uint64_t write_ms)
{
    return moment.is_given
               ? write_ms <= moment.time_ms
               : write_ms < moment.time_ms && moment.time_ms - write_ms >= moment.margin_ms;
}

static bool s_precedes (const dtkv_moments_t *self, dtkv_moment_t moment, dtkv_dated_t entry)
{
    const uint64_t write_ms = s_period (self, entry).earliest_ms;
    return write_ms > moment.time_ms &&
           (moment.is_given || write_ms - moment.time_ms >= moment.margin_ms);
}

static uint64_t s_time_of_write (const dtkv_moments_t *self, uint64_t index)
{
    const uint64_t complete = dtkv_history_complete_after (self->history);
    uint64_t position = dtkv_history_find (self->history, index);
    if (position > self->history->first) {
        const dtkv_event_t *last = dtkv_history_at (self->history, position - 1);
        uint64_t time_ms = dtkv_event_time_ms (last); // Reading a large entry is the last resort.
        time_ms = time_ms ? time_ms : dtkv_history_dates_time_of (self->dates, last->index);
        time_ms = time_ms ? time_ms : s_read_back (self, &position).time_ms;
        if (last->index >= complete) {
            return s_trusted_ms (self, (dtkv_dated_t){last->index, time_ms});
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
    if (history->focus) { // It lacks the writes at other paths.
        return 0;
    }
    const uint64_t decision_ms = dtkv_history_dates_latest (self->decisions, index);
    if (decision_ms > write_ms) {
        return s_trusted_ms (self, (dtkv_dated_t){index, decision_ms});
    }
    return decision_ms == 0 && self->decisions->is_cut ? 0 : write_ms;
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

static bool s_is_before (const dtkv_moments_t *self, dtkv_moment_t moment, const s_entry_t *entry)
{
    const dtkv_dated_t commit = {entry->index, entry->time_ms};
    return s_is_anchored (moment, entry)
               ? entry->decision.index <= moment.anchor.index
               : dtkv_moment_follows (moment, s_period (self, commit).latest_ms);
}

// Whether a write that may be after the moment precedes `last`, which is before the moment and begins at
// `position`. No index then has the one without the other.
static bool s_is_overtaken (const dtkv_moments_t *self, dtkv_moment_t moment, uint64_t position,
                            const s_entry_t *last)
{
    // The vote for a transaction precedes all that its home has decided after it.
    const bool is_own = s_is_anchored (moment, last) && last->decision.index == moment.anchor.index;
    while (position > self->history->first && self->history->tied_index != 0) {
        const s_entry_t entry = s_read_back (self, &position);
        const bool follows_vote = entry.index > last->vote;
        if (!follows_vote && (is_own || entry.time_ms + OVERTAKING_MS < moment.time_ms)) {
            break;
        }
        if (entry.writes && (follows_vote || s_is_anchored (moment, &entry)) &&
            !s_is_before (self, moment, &entry)) {
            return true;
        }
    }
    return false;
}

bool dtkv_moments_straddle (const dtkv_moments_t *self, uint64_t index, bool is_strict)
{
    const dtkv_history_t *history = self->history;
    if (history->tied_index < index || history->tied_index == 0) {
        return false;
    }
    const dtkv_moment_t moment = {.anchor = dtkv_moments_anchor_of (self, index)};
    s_entry_t own = {.index = index};
    s_read_tie (self, dtkv_history_tie_of (history, index), &own);
    // The index stands for the last write or decision up to it.
    const uint64_t after = dtkv_history_find (history, index);
    const bool is_decision = dtkv_history_dates_time_of (self->decisions, index) != 0;
    const uint64_t last = is_decision || after == history->first || history->focus
                              ? index
                              : dtkv_history_at (history, after - 1)->index;
    const uint64_t first = dtkv_history_find (history, own.vote);
    const uint64_t question[] = {index, last, first, is_strict};
    dtkv_moments_walk_t *walk = s_recall (self, question, sizeof question);
    const uint64_t from = dtkv_history_find (history, history->tied_index);
    for (uint64_t position = from; position > first && position != walk->from;) {
        const s_entry_t entry = s_read_back (self, &position);
        const bool is_misplaced = s_is_anchored (moment, &entry)
                                      ? s_is_before (self, moment, &entry) != (entry.index <= index)
                                      : entry.vote < last && entry.index > index;
        if (is_misplaced && entry.writes && (is_strict || entry.is_shared)) {
            return true;
        }
    }
    walk->from = from;
    walk->to = first;
    return false;
}

// Whether the history is whole from before a moment on, although none of its events is that old.
static bool s_opens_before (const dtkv_moments_t *self, dtkv_moment_t moment)
{
    const uint64_t complete = dtkv_history_complete_after (self->history);
    const uint64_t opening = dtkv_history_dates_first (self->dates);
    if (self->dates->opening_ms != 0 && self->dates->opening_index == complete &&
        dtkv_moment_follows (moment, self->dates->opening_ms)) {
        return true;
    }
    return (complete == 0 && !moment.needs_group) ||
           (opening != 0 && opening >= complete &&
            dtkv_moment_follows (moment, dtkv_history_dates_time_of (self->dates, opening)));
}

// The search goes backwards, because the times do not ascend if the clocks of two leaders differ.
dtkv_moment_outcome_t dtkv_moments_find (const dtkv_moments_t *self, dtkv_moment_t moment,
                                         uint64_t *index)
{
    const dtkv_history_t *history = self->history;
    const uint64_t lowest =
        moment.is_bounded ? moment.since + 1 : dtkv_history_complete_after (history);
    const uint64_t found = moment.until ? moment.until : self->applied_index;
    if (moment.anchor.group == self->group) { // The referrals have led back to the index's group.
        *index = dtkv_most (dtkv_least (found, moment.anchor.index), moment.since);
        return dtkv_moments_straddle (self, *index, true) ? DTKV_MOMENT_UNCERTAIN
                                                          : DTKV_MOMENT_FOUND;
    }
    const uint64_t question[] = {moment.time_ms,   moment.anchor.group, moment.anchor.index,
                                 moment.margin_ms, moment.is_bounded,   moment.since,
                                 moment.is_given,  moment.needs_group};
    dtkv_moments_walk_t *walk = s_recall (self, question, sizeof question);
    const uint64_t from = dtkv_history_find (history, found);
    uint64_t position = from, touched = 0;
    bool is_reached = moment.is_bounded;
    uint64_t doubt = UINT64_MAX; // The earliest vote of the writes that cannot be placed so far.
    while (position > history->first && dtkv_history_at (history, position - 1)->index >= lowest) {
        if (position == walk->from && doubt == UINT64_MAX) {
            is_reached = true;
            position = walk->to;
            touched = walk->touched ? walk->touched : touched;
            break;
        }
        const s_entry_t entry = s_read_back (self, &position);
        const bool is_anchored = s_is_anchored (moment, &entry);
        // What begins after a later entry, or after the anchor's own commit, is later too.
        const bool is_later =
            is_anchored ? entry.decision.index >= moment.anchor.index
                        : s_precedes (self, moment, (dtkv_dated_t){entry.index, entry.time_ms});
        doubt = is_later && entry.index < doubt ? UINT64_MAX : doubt;
        if (s_is_before (self, moment, &entry)) {
            is_reached = true;
            doubt = s_is_overtaken (self, moment, position, &entry) ? 0 : doubt;
            break;
        }
        if (entry.writes && !is_anchored &&
            !s_precedes (self, moment, (dtkv_dated_t){entry.vote, entry.vote_ms})) {
            doubt = dtkv_least (doubt, entry.vote);
        }
        touched = entry.touches ? entry.index : touched;
    }
    if (!is_reached && !s_opens_before (self, moment)) {
        return DTKV_MOMENT_LOST;
    }
    *index = touched ? touched - !dt_planted (DT_PLANTED_PAST_CUT_LATE) : found;
    if (doubt != UINT64_MAX) {
        return DTKV_MOMENT_UNCERTAIN;
    }
    *walk = (dtkv_moments_walk_t){walk->question, from, position, touched};
    return DTKV_MOMENT_FOUND;
}
