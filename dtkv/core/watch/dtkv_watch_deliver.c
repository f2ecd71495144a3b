// What is sent to streams: matching and pushes.
//
// A stream normally pauses only between log entries, because a client need not
// acknowledge a part of an entry. A watch with the option `pieces` may also pause within an entry.
// The rest of the entry then waits in the history, like any other unsent change.
//
// Any stream is interrupted when it has overdrawn its turn by far, even within an event. Without
// `pieces`, it then finishes the entry in its next turns, whatever its window is.

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "dtkv/core/watch/dtkv_watch_prefix.h"
#include "dtkv/core/watch/dtkv_watch_private.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum {
    LOOK_COST = 64,         // Of the budget, for looking up a path or a range.
    COMPARE_COST = 32,      // For comparing an event with a watch.
    PATH_BYTES_PER_UNIT = 8, // Both also cost one unit for this many bytes of the path.
    PUSH_COST = 512,        // For a push, apart from its bytes.
    SEND_COST = 8 * 1024,   // For a push to another connection than the last: a system call.
    FOUND_MAX = 512,        // The watches of one stream that are looked up for one event.
    RANGES_MAX = 4096,      // The ranges of all streams that are looked through for them.
};

static const dtkv_history_t *s_history (const dtkv_watches_t *self)
{
    return &self->view.mirror.history;
}

bool watch_may (const dtkv_watches_t *self, uint64_t who, uint32_t filters, const uint8_t *path,
                size_t bytes)
{
    const dtkv_access_t *access = &self->view.access;
    uint32_t right = filters & WATCH_FILTER_NO_VALUES ? PROTOCOL_RIGHT_LIST : PROTOCOL_RIGHT_WATCH;
    return !access->in_force ||
           dtkv_access_may (access, dtkv_access_who (access, who), right, path, bytes);
}

void watch_rewind (dtkv_watches_t *self, watch_stream_t *stream, uint64_t position)
{
    if (stream->open_entry != 0) { // Nothing of that entry was sent, so it can begin again.
        dt_assert (!stream->mid_entry);
        const uint64_t start = dtkv_history_find (s_history (self), stream->open_entry - 1);
        position = start < position ? start : position;
        stream->open_entry = 0;
        stream->is_mid_event = false;
        stream->sweeps[WATCH_SWEEP_EVENT] = NULL;
    }
    // The stream's other watches may want events that were not heard yet.
    uint64_t at = position < self->heard ? position : self->heard;
    if (stream->scanning && position >= stream->scan_at) {
        return; // it comes there
    }
    // If the sweep is still under way, the stream has not moved on since it began.
    if (stream->replaying && !stream->sweeps[WATCH_SWEEP_REWIND]) {
        stream->rewound_from = stream->scan_index;
        watch_sweep_begin (self, stream, WATCH_SWEEP_REWIND);
    }
    if (stream->pending_count && stream->pending[stream->pending_first] < at) {
        at = stream->pending[stream->pending_first];
    }
    const dtkv_history_t *history = s_history (self);
    stream->scanning = true;
    stream->scan_at = at;
    stream->scan_index =
        at > history->first ? dtkv_history_at (history, at - 1)->index : history->floor;
    stream->pending_count = 0;
    watch_stream_set_ready (&self->registry, stream, true);
}

// --- pushes --------------------------------------------------------------------------------------

bool watch_has_credit (const watch_stream_t *stream)
{
    return stream->sent_bytes - stream->acked_bytes < stream->window_bytes &&
           stream->seq - stream->acked < WATCH_UNACKED_MAX;
}

bool watch_has_room (const dtkv_watches_t *self, const watch_stream_t *stream)
{
    return watch_has_credit (stream) &&
           stream->sent_bytes - stream->acked_bytes + self->items.bytes < stream->window_bytes;
}

uint64_t watch_complete_index (const watch_stream_t *stream)
{
    if (stream->ended_count || stream->resyncs_count || stream->sweeps[WATCH_SWEEP_LOSS]) {
        return stream->lag_index;
    }
    const uint64_t index =
        stream->replaying && stream->scan_index < stream->seen ? stream->scan_index : stream->seen;
    // After a switch, this group's indexes mean something else for the subtree. With other watches in
    // the stream, a lower index would make those repeat changes after a lost connection.
    const uint64_t until = stream->count == 1 ? stream->first->until : 0;
    return until != 0 && until < index ? until : index;
}

static void s_push (dtkv_watches_t *self, watch_stream_t *stream, dtkv_push_t kind,
                    const dt_buffer_t *items, uint32_t count)
{
    if (stream->seq - stream->acked == WATCH_UNACKED_MAX) {
        // Only in the middle of an entry: the ring forgets one, which is then acknowledged late.
        stream->acked++;
        stream->acked_bytes = stream->totals[stream->acked % WATCH_UNACKED_MAX];
    }
    dt_buffer_t *body = &self->body;
    uint64_t applied = self->view.applied;
    uint64_t complete =
        dt_planted (DT_PLANTED_WATCH_PROGRESS_EARLY) ? applied : watch_complete_index (stream);
    // The stop travels with the last changes before it, so that the client takes both in one step.
    watch_parts_t *parts = stream->parts;
    const bool ends_entry =
        kind == DTKV_PUSH_EVENTS || kind == DTKV_PUSH_PROGRESS || kind == DTKV_PUSH_CUT_OFF;
    const bool has_stop = parts && ends_entry && parts->stop.bytes > 0 && !parts->has_told_stop &&
                          complete >= stream->first->until;
    const watch_settled_t settled = parts && ends_entry && !has_stop && !stream->paging
                                        ? watch_settled (self, stream->first, complete)
                                        : (watch_settled_t){.ticket = complete};
    const bool is_unsettled = settled.ticket < complete;
    dt_buffer_clear (body);
    msgpack_write_array (body, is_unsettled ? 7 : has_stop ? 5 : 4);
    msgpack_write_uint (body, kind);
    msgpack_write_uint (body, ++stream->seq);
    msgpack_write_array (body, count);
    if (items) {
        dt_buffer_append (body, items->data, items->bytes);
    }
    msgpack_write_uint (body, applied);
    if (has_stop) {
        dt_buffer_append (body, parts->stop.data, parts->stop.bytes);
        parts->has_told_stop = true;
    } else if (is_unsettled) {
        msgpack_write_nil (body);
        msgpack_write_uint (body, settled.ticket);
        msgpack_write_bool (body, settled.is_in_doubt);
    }
    stream->sent_bytes += body->bytes;
    stream->totals[stream->seq % WATCH_UNACKED_MAX] = stream->sent_bytes;
    stream->pushed_ms = self->now_ms;
    self->budget -= (int64_t) body->bytes + PUSH_COST;
    self->budget -= stream->client_hash == self->last_client ? 0 : SEND_COST;
    self->last_client = stream->client_hash;
    self->send (self->context, &(dtkv_watch_client_t){stream->client, stream->client_bytes, 0},
                stream->request_id, DTKV_SUCCESS, complete, body->data, body->bytes);
}

void watch_send_progress (dtkv_watches_t *self, watch_stream_t *stream)
{
    s_push (self, stream, self->cut_off ? DTKV_PUSH_CUT_OFF : DTKV_PUSH_PROGRESS, NULL, 0);
}

static bool s_takes_pieces (const watch_stream_t *stream)
{
    return stream->first && stream->first->pieces;
}

void watch_flush (dtkv_watches_t *self, watch_stream_t *stream, dtkv_push_t kind)
{
    // An entry that was begun needs its last push, even if no later event of it was for the watch.
    if (self->items_count || (kind == DTKV_PUSH_EVENTS && stream->mid_entry)) {
        stream->mid_entry = kind == DTKV_PUSH_EVENTS_MORE;
        s_push (self, stream, kind, &self->items, self->items_count);
        dt_buffer_clear (&self->items);
        self->items_count = 0;
    }
}

void watch_add_head (dtkv_watches_t *self, const watch_t *watch, uint64_t index,
                        uint32_t elements)
{
    msgpack_write_array (&self->items, elements);
    msgpack_write_uint (&self->items, watch->id);
    msgpack_write_uint (&self->items, index);
    self->items_count++;
    self->items_index = index;
}

// --- events --------------------------------------------------------------------------------------

// Such an event is sent in full, whatever the watch's filters and mode are.
static bool s_is_reported_move (const dtkv_watches_t *self, const watch_t *watch,
                                const dtkv_event_t *event)
{
    return watch->reports_moves && watch_is_switch (self, event);
}

// The newer event of a directory may be its move, which a watch with parts does not get.
static bool s_may_have_moved (const dtkv_watches_t *self, const dtkv_event_t *event)
{
    return event->index <= self->view.mounts_index && event->after_bytes > 0 &&
           (dtkv_image_flags (dtkv_event_after (event), event->after_bytes) & DTKV_NODE_DIRECTORY);
}

static bool s_is_due (const watch_t *watch, uint64_t index)
{
    return index > watch->after && (watch->until == 0 || index <= watch->until) &&
           (watch_is_replaying (watch) || index > watch->stream->seen);
}

static bool s_wants (dtkv_watches_t *self, const watch_t *watch, const dtkv_event_t *event)
{
    uint8_t unwanted =
        event->kind == DTKV_EVENT_PUT ? WATCH_FILTER_NO_PUTS : WATCH_FILTER_NO_REMOVES;
    if ((watch->filters & unwanted) && !s_is_reported_move (self, watch, event)) {
        return false;
    }
    if (!s_is_due (watch, event->index)) {
        return false;
    }
    const watch_parts_t *parts = watch->stream->parts;
    if (parts && !watch_parts_want (self, parts, event)) {
        return false;
    }
    // Paths whose state was not read yet will be read as they are then.
    const watch_paging_t *paging = watch->paging;
    if (paging && (!paging->begun || dt_planted (DT_PLANTED_WATCH_INITIAL_GAP) ||
                   dtkv_path_compare (event->path, event->path_bytes, paging->cursor.data,
                                      paging->cursor.bytes) > 0)) {
        return false;
    }
    return !watch->latest || watch->until != 0 || !watch_view_has_newer (&self->view, event, self->registry.seed) ||
           s_is_reported_move (self, watch, event) || (parts && s_may_have_moved (self, event));
}

static void s_add_event (dtkv_watches_t *self, watch_t *watch, const dtkv_event_t *event)
{
    if (self->items.bytes > WATCH_PUSH_BYTES || dt_planted (DT_PLANTED_WATCH_ENTRY_SPLIT)) {
        bool same = self->items_index == event->index && !dt_planted (DT_PLANTED_WATCH_ENTRY_SPLIT);
        watch_flush (self, watch->stream, same ? DTKV_PUSH_EVENTS_MORE : DTKV_PUSH_EVENTS);
    }
    uint8_t filters =
        s_is_reported_move (self, watch, event) ? WATCH_FILTER_PREVIOUS : watch->filters;
    bool previous = filters & WATCH_FILTER_PREVIOUS;
    bool put = event->kind == DTKV_EVENT_PUT;
    bool values = !(filters & WATCH_FILTER_NO_VALUES);
    watch_add_head (self, watch, event->index, previous ? 6 : put ? 5 : 4);
    msgpack_write_uint (&self->items, event->kind);
    msgpack_write_bin (&self->items, event->path, event->path_bytes);
    if (put || previous) {
        dtkv_image_write (&self->items, dtkv_event_after (event), event->after_bytes, values, true);
    }
    if (previous) {
        dtkv_image_write (&self->items, dtkv_event_before (event), event->before_bytes, values,
                          true);
    }
}

static void s_offer (dtkv_watches_t *self, watch_t *watch, const dtkv_event_t *event)
{
    // The other groups count on the tie, even if the filters leave nothing of the entry.
    watch_parts_t *parts = watch->stream->parts;
    if (event->index <= s_history (self)->tied_index && parts && event->index > parts->tied_index &&
        !watch->paging && s_is_due (watch, event->index) &&
        (watch_parts_want (self, parts, event) || watch_event_has_mount (event))) {
        parts->tied_index = event->index;
        watch_add_tie (self, watch, event->index);
    }
    if (s_wants (self, watch, event)) {
        s_add_event (self, watch, event);
    }
}

// The watches of one stream that cover an event.
typedef struct {
    watch_t *watches[FOUND_MAX];
    uint32_t count;
} s_found_t;

static bool s_find_on_place (const dtkv_watches_t *self, const watch_stream_t *stream,
                             const watch_place_t *place, const watch_prefix_t *prefix,
                             s_found_t *found)
{
    watch_t *watch = watch_on_place (&self->registry, stream, place, NULL);
    for (; watch && found->count < FOUND_MAX;
         watch = watch_on_place (&self->registry, stream, place, watch)) {
        found->watches[found->count] = watch;
        found->count += watch_prefix_reaches (prefix, watch);
    }
    return !watch;
}

// Look the watches up by the event's path. False: they are too many for one step, or other streams have
// so many ranges around the path that it is cheaper to compare the event with each watch.
static bool s_find (dtkv_watches_t *self, const watch_stream_t *stream, const dtkv_event_t *event,
                    s_found_t *found)
{
    uint64_t ranges_left = stream->count < RANGES_MAX ? stream->count : RANGES_MAX;
    watch_prefix_t prefix = {.path = event->path, .bytes = event->path_bytes};
    for (found->count = 0; !prefix.end; watch_prefix_next (&prefix)) {
        self->budget -= LOOK_COST + (int64_t) prefix.bytes / PATH_BYTES_PER_UNIT;
        const watch_place_t *place = watch_place_find (&self->registry, prefix.path, prefix.bytes);
        if (!place) {
            continue;
        }
        if (!s_find_on_place (self, stream, place, &prefix, found)) {
            return false;
        }
        msgpack_slice_t name;
        watch_range_t *range = watch_prefix_range (&prefix, place, &name);
        for (; range; range = watch_ranges_next (range, name)) {
            self->budget -= LOOK_COST;
            if (ranges_left-- == 0 || !s_find_on_place (self, stream, range->place, &prefix, found)) {
                return false;
            }
        }
    }
    const uint64_t bytes = (uint64_t) event->path_bytes + event->before_bytes + event->after_bytes;
    return found->count <= 1 || found->count * bytes <= WATCH_OVERDRAFT;
}

bool watch_covers (const watch_t *watch, const uint8_t *path, size_t bytes)
{
    const watch_place_t *place = watch->place;
    const size_t top = place->path_bytes;
    if (bytes < top || memcmp (path, place->path, top) != 0) {
        return false;
    }
    if (bytes == top) {
        return !place->range;
    }
    if (watch->depth == 0 || (top > 0 && path[top] != '.')) {
        return false;
    }
    const uint8_t *name = path + (top > 0 ? top + 1 : 0);
    const uint8_t *end = path + bytes;
    const uint8_t *dot = memchr (name, '.', (size_t) (end - name));
    return (!dot || watch->depth >= 2) &&
           (!place->range ||
            dtkv_range_has (&place->range->names, name, (size_t) ((dot ? dot : end) - name)));
}

// Offer an event to the stream's watches. False: it was interrupted, and has to be called again.
static bool s_look_at (dtkv_watches_t *self, watch_stream_t *stream, const dtkv_event_t *event)
{
    const int64_t cost = COMPARE_COST + event->path_bytes / PATH_BYTES_PER_UNIT;
    watch_t **next = &stream->sweeps[WATCH_SWEEP_EVENT];
    s_found_t found;
    if (!stream->is_mid_event && stream->count != 1 && s_find (self, stream, event, &found)) {
        self->budget -= cost * found.count;
        for (uint32_t i = 0; i < found.count; i++) {
            s_offer (self, found.watches[i], event);
        }
        return true;
    }
    *next = stream->is_mid_event ? *next : stream->first;
    while (*next) {
        watch_t *watch = *next;
        *next = watch->stream_next;
        self->budget -= cost;
        if (watch_covers (watch, event->path, event->path_bytes)) {
            s_offer (self, watch, event);
        }
        if (self->budget < -WATCH_OVERDRAFT) {
            break;
        }
    }
    stream->is_mid_event = *next != NULL;
    return !stream->is_mid_event;
}

// Position of the next event for a stream; false: there is none.
static bool s_next_position (const dtkv_watches_t *self, const watch_stream_t *stream,
                             uint64_t *position)
{
    if (stream->scanning) {
        *position = stream->scan_at;
        return stream->scan_at < s_history (self)->next;
    }
    *position = stream->pending_count ? stream->pending[stream->pending_first] : 0;
    return stream->pending_count > 0;
}

static void s_pass (watch_stream_t *stream)
{
    if (stream->scanning) {
        stream->scan_at++;
    } else {
        stream->pending_first = (stream->pending_first + 1) % WATCH_PENDING_MAX;
        stream->pending_count--;
    }
}

// An entry was sent whole. Watches that replay are done once they are where the others are.
static void s_entry_done (watch_stream_t *stream, uint64_t index)
{
    stream->scan_index = index;
    if (index >= stream->seen) {
        stream->seen = index;
        watch_stream_end_replay (stream);
    }
}

static void s_all_events_sent (dtkv_watches_t *self, watch_stream_t *stream)
{
    uint64_t applied = self->view.applied;
    stream->scanning = false;
    stream->seen = applied > stream->seen ? applied : stream->seen;
    watch_stream_end_replay (stream);
}

// Whether the client has, or is about to get, some items of `entry`.
static bool s_has_begun (const dtkv_watches_t *self, const watch_stream_t *stream, uint64_t entry)
{
    return stream->mid_entry || (self->items_count && self->items_index == entry);
}

static void s_interrupt (dtkv_watches_t *self, watch_stream_t *stream, uint64_t entry)
{
    stream->open_entry = entry;
    watch_flush (self, stream,
                 s_has_begun (self, stream, entry) ? DTKV_PUSH_EVENTS_MORE : DTKV_PUSH_EVENTS);
}

// Send events as far as the window and the budget allow. An entry that was interrupted is only
// finished: new access rules may have come meanwhile, and they apply to the entries after it.
static void s_serve_events (dtkv_watches_t *self, watch_stream_t *stream)
{
    const dtkv_history_t *history = s_history (self);
    const bool only_finishes = stream->open_entry != 0;
    uint64_t position;
    uint64_t entry = stream->open_entry; // being sent
    dt_assert (self->items_count == 0);
    stream->open_entry = 0;
    while (s_next_position (self, stream, &position)) {
        if (position < history->first) {
            watch_lag (self, stream);
            return;
        }
        const dtkv_event_t *event = dtkv_history_at (history, position);
        // A call begins with room and budget, so it gets further by at least one watch.
        const bool should_pause = entry && (!watch_has_room (self, stream) || self->budget <= 0);
        if (entry && event->index != entry) {
            s_entry_done (stream, entry);
            // The client holds all pieces up to this push, so they must not run on into the next entry.
            if (should_pause || only_finishes || stream->mid_entry) {
                watch_flush (self, stream, DTKV_PUSH_EVENTS);
                return;
            }
        } else if (should_pause && s_takes_pieces (stream) && s_has_begun (self, stream, entry)) {
            watch_flush (self, stream, DTKV_PUSH_EVENTS_MORE);
            return;
        } else if (self->budget < -WATCH_OVERDRAFT) {
            s_interrupt (self, stream, entry);
            return;
        }
        if (stream->parts && event->index != entry) {
            watch_judge_entry (self, stream->first, event->index);
        }
        entry = event->index;
        if (!s_look_at (self, stream, event)) {
            s_interrupt (self, stream, entry);
            return;
        }
        s_pass (stream);
    }
    s_all_events_sent (self, stream);
    watch_flush (self, stream, DTKV_PUSH_EVENTS);
}

// --- streams -------------------------------------------------------------------------------------

void watch_lag (dtkv_watches_t *self, watch_stream_t *stream)
{
    // Only a client that has asked for pieces knows how to give up a part of an entry.
    stream->is_broken |= stream->mid_entry && !s_takes_pieces (stream);
    stream->lag_index = watch_complete_index (stream);
    stream->pending_count = 0;
    stream->open_entry = 0;
    stream->mid_entry = stream->is_mid_event = false;
    stream->sweeps[WATCH_SWEEP_EVENT] = NULL;
    s_all_events_sent (self, stream);
    watch_sweep_begin (self, stream, WATCH_SWEEP_LOSS);
}

// Send one kind of notices.
static void s_send_notices (dtkv_watches_t *self, watch_stream_t *stream, dtkv_push_t kind,
                            dt_buffer_t *items, uint32_t *count)
{
    uint32_t sent = *count;
    *count = 0;
    s_push (self, stream, kind, items, sent);
    dt_buffer_deinit (items);
}

bool watch_has_backlog (const watch_stream_t *stream)
{
    bool has_backlog = stream->scanning || stream->pending_count;
    for (int i = 0; i < WATCH_SWEEPS; i++) {
        has_backlog |= stream->sweeps[i] != NULL;
    }
    return has_backlog;
}

static bool s_may_work (const watch_stream_t *stream)
{
    const bool ignores_window = stream->sweeps[WATCH_SWEEP_SWITCH] ||
                                (stream->mid_entry && !s_takes_pieces (stream));
    return !stream->is_broken && (ignores_window || watch_has_credit (stream));
}

// New rules judge a stream before anything more is sent to it. New mount points are looked at once it
// has been sent all that came before them.
bool watch_serve (dtkv_watches_t *self, watch_stream_t *stream)
{
    while (s_may_work (stream)) {
        if (self->budget <= 0) {
            return false;
        }
        if (stream->sweeps[WATCH_SWEEP_SWITCH]) {
            watch_sweep (self, stream, WATCH_SWEEP_SWITCH);
        } else if (stream->sweeps[WATCH_SWEEP_REWIND]) {
            watch_sweep (self, stream, WATCH_SWEEP_REWIND);
        } else if (stream->resyncs_count) {
            s_send_notices (self, stream, DTKV_PUSH_RESYNC, &stream->resyncs,
                            &stream->resyncs_count);
        } else if (stream->ended_count) {
            s_send_notices (self, stream, DTKV_PUSH_ENDED, &stream->ended, &stream->ended_count);
        } else if (stream->sweeps[WATCH_SWEEP_LOSS]) {
            watch_sweep (self, stream, WATCH_SWEEP_LOSS);
        } else if (stream->sweeps[WATCH_SWEEP_RULES] && stream->open_entry == 0) {
            watch_sweep (self, stream, WATCH_SWEEP_RULES);
        } else if (stream->scanning || stream->pending_count) {
            s_serve_events (self, stream);
        } else {
            s_all_events_sent (self, stream);
            if (stream->sweeps[WATCH_SWEEP_MOUNTS]) {
                watch_sweep (self, stream, WATCH_SWEEP_MOUNTS);
            } else if (!stream->paging || !watch_serve_page (self, stream)) {
                return true;
            }
        }
    }
    return true;
}
