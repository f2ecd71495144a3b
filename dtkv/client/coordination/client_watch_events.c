#include "dtkv/client/coordination/client_watch_events.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/coordination/client_watch_piece.h"

enum { AWAY_AFTER = 3 }; // Failures in a row, after which other lanes need not wait for a stream.

static dt_bytes_t s_copy (dt_bytes_t bytes)
{
    return dt_bytes (bytes.bytes ? dt_memdup (bytes.data, bytes.bytes) : NULL, bytes.bytes);
}

void client_watch_events_init (client_watch_events_t *self, const dt_watch_options_t *options,
                               const dt_range_t *range, client_parts_t *parts)
{
    *self = (client_watch_events_t){.options = *options, .is_ranged = range != NULL};
    self->cluster = parts->cluster;
    if (range) {
        self->range = *range;
        self->range.from = s_copy (range->from);
        self->range.to = range->to_end ? dt_bytes (NULL, 0) : s_copy (range->to);
    }
    self->tells_begin = options->initial && parts->count == 0;
    if (parts->count == 0) {
        // No store comes as far as the highest index, so the one before it is as good.
        const uint64_t after = options->after_index - (options->after_index == CLIENT_NO_INDEX);
        const bool resumes = options->resume && !options->initial;
        client_parts_set (parts,
                          (client_part_t){options->path, 0, resumes ? after : CLIENT_NO_INDEX});
    }
    self->options.path = s_copy (options->path);
    client_merge_init (&self->merge, parts, self->tells_begin);
    self->taken = client_merge_index (&self->merge);
}

void client_watch_events_deinit (client_watch_events_t *self)
{
    client_merge_deinit (&self->merge);
    free ((void *) self->options.path.data);
    free ((void *) self->range.from.data);
    free ((void *) self->range.to.data);
}

bool client_watch_events_is_open (const client_watch_events_t *self)
{
    return self->last.code == 0;
}

// --- sources -------------------------------------------------------------------------------------

void client_watch_source_init (client_watch_source_t *source, client_watch_events_t *events,
                               client_merge_lane_t *lane, uint64_t seed)
{
    dt_assert (!lane->stream);
    dt_watch_options_t options = events->options;
    options.initial = lane->wants_state;
    options.resume = lane->after != CLIENT_NO_INDEX;
    options.after_index = lane->after;
    options.progress = true;
    // While one group of a cursor is slow to answer, the others can go on.
    const bool is_quiet = lane->is_sequel || (options.resume && events->merge.parts.count > 1);
    *source = (client_watch_source_t){.lane = lane, .is_served = is_quiet};
    lane->stream = source;
    client_watch_state_init (&source->state, &options, seed);
    if (events->is_ranged) {
        client_watch_state_set_range (&source->state, &events->range);
    }
    if (options.resume && (is_quiet || lane->group != 0)) {
        client_watch_state_arrive (&source->state, lane->group, is_quiet);
    }
}

void client_watch_source_deinit (client_watch_source_t *source)
{
    dt_assert (source->lane->is_closed);
    client_watch_state_deinit (&source->state);
    free (source->lane);
}

void client_watch_events_prepare (client_watch_events_t *self, client_watch_source_t *source)
{
    client_watch_state_t *state = &source->state;
    dt_buffer_clear (&state->parts);
    if (!(self->options.filters & DT_WATCH_MOVES)) {
        client_merge_write_request (&self->merge, source->lane, &state->parts);
    }
    state->patience = client_merge_patience (&self->merge, source->lane);
}

// --- gaps and the end ----------------------------------------------------------------------------

static void s_finish (client_watch_events_t *self, dt_watch_event_t last)
{
    self->last = last;
    self->has_told_last = false;
    self->merge.generation++;
    for (client_merge_lane_t *lane = self->merge.lanes; lane; lane = lane->next) {
        client_watch_source_t *source = lane->stream;
        if (source) {
            client_watch_state_end (&source->state, last.code);
        }
    }
}

void client_watch_events_end (client_watch_events_t *self, int code)
{
    s_finish (self, (dt_watch_event_t){.kind = DT_WATCH_ENDED, .code = code});
}

static void s_restart (client_watch_events_t *self)
{
    client_merge_restart (&self->merge);
    self->cluster = 0;
    self->last.code = 0;
    self->has_begun = self->is_shown = self->tells_ready = false;
    self->tells_begin = self->merge.phase == CLIENT_MERGE_LOADING;
}

// A stream cannot continue, so all begin again. A state that was under way is simply given once more.
static void s_miss (client_watch_events_t *self, int code, uint64_t oldest_index)
{
    if (client_merge_is_live (&self->merge) && !self->options.restart) {
        s_finish (self, (dt_watch_event_t){
                            .kind = DT_WATCH_GAP, .code = code, .oldest_index = oldest_index});
        return;
    }
    if (self->is_shown) {
        self->notice = (dt_watch_event_t){.kind = DT_WATCH_AWAY, .code = code};
    }
    s_restart (self);
}

bool client_watch_events_restart (client_watch_events_t *self)
{
    const bool is_at_gap = self->last.code != 0 && self->last.kind == DT_WATCH_GAP;
    if (is_at_gap) {
        s_restart (self);
    }
    return is_at_gap;
}

// --- what comes ----------------------------------------------------------------------------------

void client_watch_events_reply (client_watch_events_t *self, client_watch_source_t *source,
                                int64_t now_ms, unsigned nodes, client_watch_send_t sent,
                                const dt_result_t *reply)
{
    client_watch_state_t *state = &source->state;
    client_merge_lane_t *lane = source->lane;
    const bool was_adding = state->phase == CLIENT_WATCH_ADDING;
    state->serial = ++self->serial;
    client_watch_state_reply (state, now_ms, nodes, sent, reply);
    if (lane->is_closed || !was_adding || state->phase != CLIENT_WATCH_LIVE) {
        return;
    }
    client_merge_answer_t answer = {.index = reply->index, .is_anew = state->wants_state};
    (void) client_watch_read_parts (reply->body, &answer.group, &answer.news);
    if (self->merge.parts.count == 1 && client_watch_news (answer.news).left == 0) {
        answer.is_anew = false; // The stream's own STATE_BEGIN says so, in its turn.
    } else if (answer.is_anew && !lane->has_given) {
        client_watch_state_forget (state);
    }
    if (!client_merge_opened (&self->merge, lane, &answer)) {
        s_miss (self, DT_MOVED, 0);
    }
}

void client_watch_events_meet (client_watch_events_t *self, uint64_t cluster)
{
    if (self->cluster == 0) {
        self->cluster = cluster;
    } else if (cluster != 0 && cluster != self->cluster && self->last.code == 0) {
        s_miss (self, DT_CLIENT_REQ_ERROR, 0);
    }
}

// Make an event of a stream, or only its stop, the piece of its lane.
static void s_offer (client_watch_source_t *source, const dt_watch_event_t *event)
{
    const client_watch_state_t *state = &source->state;
    const client_watch_piece_t *first = event->kind == DT_WATCH_PROGRESS ? NULL : state->first;
    client_merge_lane_t *lane = source->lane;
    lane->has_piece = true;
    lane->piece = (client_merge_piece_t){.event = *event,
                                         .reached = event->index,
                                         .tie = state->given_tie,
                                         .serial = first ? first->serial : state->serial};
    if (event->kind == DT_WATCH_CHANGES && event->count == 0) {
        lane->piece.event.kind = DT_WATCH_PROGRESS;
    }
    if (first && first->index < event->index) { // Not beyond what the push vouches for.
        lane->piece.reached = first->index;
    }
    if (lane->wants_state && event->kind != DT_WATCH_STATE_END) {
        lane->piece.reached = CLIENT_NO_INDEX;
    }
    const bool is_last = !first || (event->kind == DT_WATCH_CHANGES && !first->next &&
                                    state->given_count == first->left);
    if (state->stop.bytes > 0 && is_last) {
        lane->piece.stop = dt_bytes (state->stop.data, state->stop.bytes);
        lane->piece.reached = state->index;
    }
}

static void s_take_ready (client_watch_events_t *self, client_watch_source_t *source,
                          const dt_watch_event_t *event)
{
    client_merge_lane_t *lane = source->lane;
    if (source->was_ready && source->is_served) { // The stream has followed a move by itself.
        lane->reached = event->index;
        self->tells_ready = true;
    } else if (lane->group == self->merge.parts.items->group && lane->group != self->ready_group) {
        self->tells_ready = true;
    }
    source->was_ready = source->is_served = true;
}

// An event that says why a stream is not served, and how far it has come.
static void s_take_trouble (client_watch_events_t *self, client_watch_source_t *source,
                            const dt_watch_event_t *event)
{
    client_merge_lane_t *lane = source->lane;
    const bool is_top = lane->group == self->merge.parts.items->group;
    source->is_served = false;
    if (lane->reached != CLIENT_NO_INDEX && source->state.stop.bytes == 0) {
        lane->reached = event->index;
    }
    if (self->last.code != 0) {
        return;
    }
    if (event->kind == DT_WATCH_GAP) {
        s_miss (self, event->code, is_top ? event->oldest_index : 0);
    } else if (event->kind == DT_WATCH_AWAY) {
        self->notice = event->code == DT_TOO_MANY_WATCHES ? *event : self->notice;
    } else if (event->code == DT_UNKNOWN_GROUP && lane->group != 0 && !(is_top && self->stays)) {
        s_miss (self, DT_MOVED, 0); // The group has been removed, perhaps after a move.
    } else {
        client_watch_events_end (self, event->code);
    }
}

// Give a lane its next piece, if its stream has one. False: the lanes have changed.
static bool s_fill (client_watch_events_t *self, client_watch_source_t *source)
{
    client_watch_state_t *state = &source->state;
    client_merge_lane_t *lane = source->lane;
    const uint64_t generation = self->merge.generation;
    dt_watch_event_t event;
    lane->is_away = state->failures >= AWAY_AFTER;
    lane->settled = state->entries;
    while (!lane->has_piece && !lane->is_held && generation == self->merge.generation) {
        if (!client_watch_state_take (state, &event)) {
            if (state->stop.bytes > 0) {
                s_offer (source, &(dt_watch_event_t){.kind = DT_WATCH_PROGRESS});
            }
            break;
        }
        if (event.kind == DT_WATCH_READY) {
            s_take_ready (self, source, &event);
        } else if (event.kind == DT_WATCH_STATE_BEGIN) {
            self->tells_begin |= lane->has_given;
        } else if (event.kind >= DT_WATCH_AWAY) {
            s_take_trouble (self, source, &event);
        } else {
            s_offer (source, &event);
        }
    }
    return generation == self->merge.generation;
}

static void s_fill_all (client_watch_events_t *self)
{
    for (client_merge_lane_t *lane = self->merge.lanes; lane;) {
        lane = !lane->stream || s_fill (self, lane->stream) ? lane->next : self->merge.lanes;
    }
}

// --- what is given -------------------------------------------------------------------------------

// The first lane that no node serves; or NULL.
static const client_merge_lane_t *s_unserved (const client_watch_events_t *self)
{
    const client_merge_lane_t *lane = self->merge.lanes;
    while (lane && (lane->stream ? ((const client_watch_source_t *) lane->stream)->is_served
                                 : lane->is_sequel)) {
        lane = lane->next;
    }
    return lane;
}

static bool s_may_begin (const client_watch_events_t *self)
{
    const bool needs_all = self->merge.phase != CLIENT_MERGE_LIVE;
    for (const client_merge_lane_t *lane = self->merge.lanes; lane; lane = lane->next) {
        const client_watch_source_t *source = lane->stream;
        if ((source && source->was_ready) != needs_all) {
            return !needs_all;
        }
    }
    return needs_all;
}

// What has to be said before the next changes.
static bool s_give_status (client_watch_events_t *self, dt_watch_event_t *event)
{
    const client_merge_lane_t *unserved = s_unserved (self);
    const bool is_open = self->last.code == 0;
    const bool is_stuck = unserved || client_merge_is_in_doubt (&self->merge);
    if (self->notice.code != 0 || (is_open && self->is_shown && is_stuck)) {
        const client_watch_source_t *source = unserved ? unserved->stream : NULL;
        event->kind = DT_WATCH_AWAY;
        event->code = self->notice.code ? self->notice.code
                      : source          ? source->state.code
                      : unserved        ? DT_MOVED
                                        : DT_BUSY;
        self->notice.code = 0;
        self->is_shown = false;
        return true;
    }
    if (self->has_begun ? !is_stuck && (!self->is_shown || self->tells_ready)
                        : s_may_begin (self)) {
        event->kind = DT_WATCH_READY;
        self->has_begun = self->is_shown = true;
        self->tells_ready = false;
        self->ready_group = self->merge.parts.items->group;
        return true;
    }
    if (self->has_begun && self->tells_begin) {
        event->kind = DT_WATCH_STATE_BEGIN;
        self->tells_begin = false;
        return true;
    }
    return false;
}

static bool s_is_confirmed (const client_watch_events_t *self)
{
    for (const client_merge_lane_t *lane = self->merge.lanes; lane; lane = lane->next) {
        const client_watch_source_t *source = lane->stream;
        if (!source || lane->is_held || lane->wants_state ||
            lane->reached < source->state.horizon) {
            return false;
        }
    }
    return !self->merge.gathering;
}

// Take a piece from the merge. False: there is none.
static bool s_take_piece (client_watch_events_t *self, client_merge_piece_t *piece)
{
    const uint32_t group = self->merge.parts.items->group;
    void *stream = NULL;
    const bool has_taken = self->has_begun && client_merge_take (&self->merge, piece, &stream);
    self->giver = stream;
    self->has_kept |= has_taken && self->merge.gathering;
    if (self->stays && self->merge.parts.items->group != group) {
        client_watch_events_end (self, DT_MOVED);
    } else if (self->last.code == 0 && self->merge.gathering &&
               client_watch_gather_is_full (&self->merge.gather)) {
        s_miss (self, DT_LAGGED, 0);
    }
    return has_taken;
}

bool client_watch_events_take (client_watch_events_t *self, dt_watch_event_t *event)
{
    client_merge_piece_t piece;
    for (self->giver = NULL; !self->has_told_last || self->last.code == 0; self->giver = NULL) {
        s_fill_all (self);
        *event = (dt_watch_event_t){.index = self->taken = client_merge_index (&self->merge)};
        const bool is_at_gap = self->last.code != 0 && self->last.kind == DT_WATCH_GAP;
        if (!is_at_gap && s_give_status (self, event)) {
            return true;
        }
        if (is_at_gap || !s_take_piece (self, &piece)) {
            break;
        }
        const bool is_progress = piece.event.kind == DT_WATCH_PROGRESS;
        if (!is_progress || (self->options.progress && piece.stop.bytes == 0 &&
                             self->merge.phase == CLIENT_MERGE_LIVE && !self->merge.gathering)) {
            self->taken = is_progress ? piece.event.index : self->taken;
            *event = piece.event;
            return true;
        }
    }
    if (self->last.code != 0) {
        const bool is_news = !self->has_told_last;
        *event = self->last;
        event->index = self->taken;
        self->has_told_last = true;
        return is_news;
    }
    event->kind = DT_WATCH_PROGRESS;
    const bool confirms = self->confirmed != self->asked && s_is_confirmed (self);
    self->confirmed = confirms ? self->asked : self->confirmed;
    return confirms;
}

void client_watch_events_ask (client_watch_events_t *self)
{
    for (client_merge_lane_t *lane = self->merge.lanes; lane; lane = lane->next) {
        client_watch_source_t *source = lane->stream;
        if (source) {
            client_watch_state_ask (&source->state);
        }
    }
}

uint64_t client_watch_events_confirm (client_watch_events_t *self)
{
    client_watch_events_ask (self);
    return ++self->asked;
}

void client_watch_events_status (const client_watch_events_t *self, dt_watch_status_t *status)
{
    *status = (dt_watch_status_t){.index = self->taken, .served = true, .code = self->last.code};
    for (const client_merge_lane_t *lane = self->merge.lanes; lane; lane = lane->next) {
        const client_watch_source_t *source = lane->stream;
        status->served &= source && source->state.phase == CLIENT_WATCH_LIVE;
        if (source) {
            const bool is_top = lane->group == self->merge.parts.items->group;
            status->applied_index = is_top ? source->state.applied : status->applied_index;
            status->waiting_bytes += source->state.waiting_bytes;
            status->code = status->code ? status->code : source->state.code;
        }
    }
}

const char *client_watch_events_message (const client_watch_events_t *self)
{
    for (const client_merge_lane_t *lane = self->merge.lanes; lane; lane = lane->next) {
        const client_watch_source_t *source = lane->stream;
        if (source && source->state.limit) {
            return source->state.limit;
        }
    }
    return client_merge_is_in_doubt (&self->merge) ? "the watch waits for a transaction that is in "
                                                     "doubt, because the group that decides "
                                                     "it does not answer"
                                                   : "";
}
