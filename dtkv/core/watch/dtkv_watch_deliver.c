// What is sent to streams: matching and pushes.
//
// A stream normally pauses only between log entries, because the C client of version 0.2.0 does not
// acknowledge a part of an entry. A watch with the option `pieces` may also pause within an entry.
// The rest of the entry then waits in the history, like any other unsent change.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "dtkv/core/watch/dtkv_watch_private.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum {
    HEAR_STEPS = 16 * 1024, // Of one call: places that are looked up, and watches that are woken.
    WAKE_STEPS_MIN = 1024,  // One event may take this many steps, plus one for each stream.
    LOOK_COST = 64,         // what looking at an event costs of the budget
    FEW_WATCHES = 16,       // of one stream
};

static const dtkv_history_t *s_history (const dtkv_watches_t *self)
{
    return &self->view.mirror.history;
}

// --- matching ------------------------------------------------------------------------------------

// The prefixes of a path that are paths, the whole one first, the root last.
typedef struct {
    const uint8_t *path;
    size_t bytes;
    size_t below;   // bytes of the prefix one level further down
    unsigned above; // levels above the whole path
    bool end;
} s_prefix_t;

static void s_prefix_next (s_prefix_t *self)
{
    if (self->bytes == 0) {
        self->end = true;
        return;
    }
    const uint8_t *dot = memrchr (self->path, '.', self->bytes);
    self->below = self->bytes;
    self->bytes = dot ? (size_t) (dot - self->path) : 0;
    self->above++;
}

// The first range of a place's children that the path lies in; NULL: there is none.
static watch_range_t *s_range (const s_prefix_t *self, const watch_place_t *place,
                               msgpack_slice_t *name)
{
    if (!place->ranges || self->above == 0) {
        return NULL;
    }
    size_t skip = self->bytes ? self->bytes + 1 : 0;
    *name = (msgpack_slice_t){self->path + skip, self->below - skip};
    return watch_ranges_first (place->ranges, *name);
}

static bool s_reaches (const watch_t *watch, unsigned above)
{
    return watch->depth >= 2 || above <= watch->depth;
}

static void s_wake (dtkv_watches_t *self, watch_stream_t *stream, uint64_t position)
{
    if (dt_planted (DT_PLANTED_WATCH_SLOW_LOSES) && !watch_has_credit (stream)) {
        return;
    }
    if (!stream->scanning) {
        if (stream->pending_count == WATCH_PENDING_MAX) {
            stream->scanning = true;
            stream->scan_at = stream->pending[stream->pending_first];
            stream->scan_index = stream->seen;
            stream->pending_count = 0;
        } else {
            if (!stream->pending) {
                stream->pending = dt_malloc (WATCH_PENDING_MAX * sizeof *stream->pending);
            }
            uint32_t end = stream->pending_first + stream->pending_count;
            uint64_t last =
                stream->pending_count ? stream->pending[(end - 1) % WATCH_PENDING_MAX] : UINT64_MAX;
            if (last != position) {
                stream->pending[end % WATCH_PENDING_MAX] = position;
                stream->pending_count++;
            }
        }
    }
    if (!stream->ready) {
        watch_stream_set_ready (&self->registry, stream, true);
    }
}

// Wake the streams that watch a place. Each watch takes a step; it stops when none is left.
static void s_wake_place (dtkv_watches_t *self, const watch_place_t *place, unsigned above,
                          uint64_t position, int64_t *steps_left)
{
    for (watch_t *watch = place->first; watch && --*steps_left > 0; watch = watch->place_next) {
        if (s_reaches (watch, above)) {
            s_wake (self, watch->stream, position);
        }
    }
}

// Returns the steps that it took. A million watches may cover one event. It is then cheaper to wake
// every stream, which does no harm because a stream matches each event again before sending it.
static int64_t s_hear_event (dtkv_watches_t *self, const dtkv_event_t *event)
{
    const int64_t steps_max = WAKE_STEPS_MIN + (int64_t) self->registry.streams.count;
    int64_t left = steps_max;
    s_prefix_t prefix = {.path = event->path, .bytes = event->path_bytes};
    for (; !prefix.end && --left > 0; s_prefix_next (&prefix)) {
        const watch_place_t *place = watch_place_find (&self->registry, prefix.path, prefix.bytes);
        if (!place) {
            continue;
        }
        msgpack_slice_t name;
        s_wake_place (self, place, prefix.above, event->position, &left);
        for (watch_range_t *range = s_range (&prefix, place, &name); range && left > 0;
             range = watch_ranges_next (range, name)) {
            s_wake_place (self, range->place, prefix.above, event->position, &left);
        }
    }
    if (left > 0) {
        return steps_max - left;
    }
    for (watch_stream_t *stream = self->registry.tick_first; stream; stream = stream->tick_next) {
        s_wake (self, stream, event->position);
    }
    return 2 * steps_max;
}

bool watch_may (const dtkv_watches_t *self, uint64_t who, uint32_t filters, const uint8_t *path,
                size_t bytes)
{
    const dtkv_access_t *access = &self->view.access;
    uint32_t right = filters & WATCH_FILTER_NO_VALUES ? PROTOCOL_RIGHT_LIST : PROTOCOL_RIGHT_WATCH;
    return !access->in_force ||
           dtkv_access_may (access, dtkv_access_who (access, who), right, path, bytes);
}

void watch_hear_block (dtkv_watches_t *self, const dtkv_watch_block_t *block, bool has_new_mounts)
{
    const dtkv_history_t *history = s_history (self);
    if (block->is_first) {
        self->switch_index = block->applied;
    }
    watch_hear_switches (self);
    // It is not known whom lost events concerned.
    const bool has_lost =
        block->is_first || (self->heard < history->first && self->registry.watches.count > 0);
    if (has_lost || self->registry.watches.count == 0) {
        self->heard = history->next;
    }
    if (!has_lost && !has_new_mounts && !block->access) {
        return;
    }
    for (watch_stream_t *stream = self->registry.tick_first; stream; stream = stream->tick_next) {
        // New rules judge a stream before anything more is sent to it. New mount points are looked at
        // once it has been sent all that came before them.
        stream->judge |= block->access != NULL;
        stream->moved |= has_new_mounts;
        watch_stream_set_ready (&self->registry, stream, true);
        if (has_lost) {
            watch_lag (self, stream);
        }
    }
}

bool watch_hear (dtkv_watches_t *self)
{
    const dtkv_history_t *history = s_history (self);
    for (int64_t steps = 0; self->heard < history->next && steps < HEAR_STEPS; self->heard++) {
        steps += s_hear_event (self, dtkv_history_at (history, self->heard));
    }
    return self->heard == history->next;
}

void watch_rewind (dtkv_watches_t *self, watch_stream_t *stream, uint64_t position)
{
    uint64_t at = position;
    if (stream->scanning && position >= stream->scan_at) {
        return; // it comes there
    }
    if (stream->scanning) {
        // Those that replay already have had everything up to here.
        for (watch_t *watch = stream->replaying; watch; watch = watch->special_next) {
            watch->after = stream->scan_index > watch->after ? stream->scan_index : watch->after;
        }
    } else if (stream->pending_count) {
        uint64_t first = stream->pending[stream->pending_first];
        at = first < position ? first : position;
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

// Up to which entry everything was sent to every watch whose initial state is complete.
static uint64_t s_complete_index (const watch_stream_t *stream)
{
    if (stream->ended_count || stream->resyncs_count) {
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
        dt_planted (DT_PLANTED_WATCH_PROGRESS_EARLY) ? applied : s_complete_index (stream);
    dt_buffer_clear (body);
    msgpack_write_array (body, 4);
    msgpack_write_uint (body, kind);
    msgpack_write_uint (body, ++stream->seq);
    msgpack_write_array (body, count);
    if (items) {
        dt_buffer_append (body, items->data, items->bytes);
    }
    msgpack_write_uint (body, applied);
    stream->sent_bytes += body->bytes;
    stream->totals[stream->seq % WATCH_UNACKED_MAX] = stream->sent_bytes;
    stream->pushed_ms = self->now_ms;
    self->budget -= self->budget < body->bytes ? self->budget : body->bytes;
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

static bool s_is_mid_entry (const watch_stream_t *stream)
{
    return stream->first && stream->first->mid_entry;
}

void watch_flush (dtkv_watches_t *self, watch_stream_t *stream, dtkv_push_t kind)
{
    // An entry that was begun needs its last push, even if no later event of it was for the watch.
    if (self->items_count || (kind == DTKV_PUSH_EVENTS && s_is_mid_entry (stream))) {
        if (s_takes_pieces (stream)) {
            stream->first->mid_entry = kind == DTKV_PUSH_EVENTS_MORE;
        }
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

static bool s_wants (dtkv_watches_t *self, const watch_t *watch, const dtkv_event_t *event)
{
    uint8_t unwanted =
        event->kind == DTKV_EVENT_PUT ? WATCH_FILTER_NO_PUTS : WATCH_FILTER_NO_REMOVES;
    if ((watch->filters & unwanted) && !s_is_reported_move (self, watch, event)) {
        return false;
    }
    if (event->index <= watch->after || (watch->until != 0 && event->index > watch->until) ||
        (!watch->replaying && event->index <= watch->stream->seen)) {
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
           s_is_reported_move (self, watch, event);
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

static void s_look_from (dtkv_watches_t *self, watch_stream_t *stream, const watch_place_t *place,
                         unsigned above, const dtkv_event_t *event)
{
    watch_t *watch = watch_on_place (&self->registry, stream, place, NULL);
    for (; watch; watch = watch_on_place (&self->registry, stream, place, watch)) {
        if (s_reaches (watch, above) && s_wants (self, watch, event)) {
            s_add_event (self, watch, event);
        }
    }
}

// The same for the ranges of a place's children that the path lies in. Others may watch thousands of
// them: a stream of few watches looks at its own.
static void s_look_in_ranges (dtkv_watches_t *self, watch_stream_t *stream,
                              const watch_place_t *place, const s_prefix_t *prefix,
                              const dtkv_event_t *event)
{
    msgpack_slice_t name;
    watch_range_t *range = s_range (prefix, place, &name);
    if (range && stream->count <= FEW_WATCHES) {
        for (watch_t *watch = stream->first; watch; watch = watch->stream_next) {
            const watch_range_t *own = watch->place->range;
            if (own && own->directory == place &&
                dtkv_range_has (&own->names, name.data, name.bytes) &&
                s_reaches (watch, prefix->above) && s_wants (self, watch, event)) {
                s_add_event (self, watch, event);
            }
        }
        return;
    }
    for (; range; range = watch_ranges_next (range, name)) {
        s_look_from (self, stream, range->place, prefix->above, event);
    }
}

static void s_look_at (dtkv_watches_t *self, watch_stream_t *stream, const dtkv_event_t *event)
{
    s_prefix_t prefix = {.path = event->path, .bytes = event->path_bytes};
    for (; !prefix.end; s_prefix_next (&prefix)) {
        const watch_place_t *place = watch_place_find (&self->registry, prefix.path, prefix.bytes);
        if (!place) {
            continue;
        }
        s_look_from (self, stream, place, prefix.above, event);
        s_look_in_ranges (self, stream, place, &prefix, event);
    }
    self->budget -= self->budget < LOOK_COST ? self->budget : LOOK_COST;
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

static void s_end_replay (watch_stream_t *stream)
{
    while (stream->replaying) {
        watch_set_replaying (stream->replaying, false);
    }
}

// An entry was sent whole. Watches that replay are done once they are where the others are.
static void s_entry_done (watch_stream_t *stream, uint64_t index)
{
    stream->scan_index = index;
    if (index >= stream->seen) {
        stream->seen = index;
        s_end_replay (stream);
    }
}

static void s_all_events_sent (dtkv_watches_t *self, watch_stream_t *stream)
{
    uint64_t applied = self->view.applied;
    stream->scanning = false;
    stream->seen = applied > stream->seen ? applied : stream->seen;
    s_end_replay (stream);
}

// Whether the stream may pause before the next event of `entry`, of which it has passed some.
static bool s_may_pause_within (const dtkv_watches_t *self, const watch_stream_t *stream,
                                uint64_t entry)
{
    return s_takes_pieces (stream) &&
           (s_is_mid_entry (stream) || (self->items_count && self->items_index == entry));
}

// Send events as far as the window and the budget allow. True: all there are.
static bool s_serve_events (dtkv_watches_t *self, watch_stream_t *stream)
{
    const dtkv_history_t *history = s_history (self);
    uint64_t position;
    uint64_t entry = 0; // being sent
    dt_assert (self->items_count == 0);
    while (s_next_position (self, stream, &position)) {
        if (position < history->first) {
            watch_lag (self, stream);
            return true;
        }
        const dtkv_event_t *event = dtkv_history_at (history, position);
        if (entry && event->index != entry) {
            s_entry_done (stream, entry);
            if (s_is_mid_entry (stream)) {
                // The client holds all pieces up to this push, so they must not run on into the next entry.
                watch_flush (self, stream, DTKV_PUSH_EVENTS);
            }
        }
        // A call begins with room and budget, so it passes at least one event.
        if (entry && (!watch_has_room (self, stream) || self->budget == 0)) {
            const bool within = event->index == entry;
            if (!within || s_may_pause_within (self, stream, entry)) {
                watch_flush (self, stream, within ? DTKV_PUSH_EVENTS_MORE : DTKV_PUSH_EVENTS);
                return false;
            }
        }
        entry = event->index;
        s_look_at (self, stream, event);
        s_pass (stream);
    }
    s_all_events_sent (self, stream);
    watch_flush (self, stream, DTKV_PUSH_EVENTS);
    return true;
}

// --- streams -------------------------------------------------------------------------------------

static void s_note_resync (watch_stream_t *stream, const watch_t *watch, uint64_t index)
{
    const bool spans_move = watch->pieces && watch->until != 0 && watch->until_bytes == 0;
    msgpack_write_array (&stream->resyncs, spans_move ? 3 : 2);
    msgpack_write_uint (&stream->resyncs, watch->id);
    msgpack_write_uint (&stream->resyncs, index);
    if (spans_move) {
        msgpack_write_uint (&stream->resyncs, DTKV_MOVED);
    }
    stream->resyncs_count++;
}

// `mount`: where it goes on; with DTKV_MOVED only. `continues`: it has missed nothing.
static void s_note_ended (watch_stream_t *stream, const watch_t *watch, uint64_t index, int code,
                          const dtkv_mount_t *mount, bool continues)
{
    const bool spans_move =
        code == DTKV_LAGGED && watch->follows && watch->until != 0 && watch->until_bytes == 0;
    msgpack_write_array (&stream->ended, continues ? 6 : mount ? 5 : spans_move ? 4 : 3);
    msgpack_write_uint (&stream->ended, watch->id);
    msgpack_write_uint (&stream->ended, (uint64_t) code);
    msgpack_write_uint (&stream->ended, watch->until && watch->until < index ? watch->until : index);
    if (spans_move) {
        msgpack_write_uint (&stream->ended, DTKV_MOVED);
    }
    if (mount) {
        msgpack_write_bin (&stream->ended, mount->path, mount->path_bytes);
        msgpack_write_uint (&stream->ended, mount->group);
    }
    if (continues) {
        msgpack_write_uint (&stream->ended, 1);
    }
    stream->ended_count++;
}

// A watch has missed changes: end it, or restart it.
static void s_miss (dtkv_watches_t *self, watch_stream_t *stream, watch_t *watch)
{
    if (!watch->falls_back && !watch->paging) {
        s_note_ended (stream, watch, stream->lag_index, DTKV_LAGGED, NULL, false);
        watch_destroy (&self->registry, &watch);
        return;
    }
    if (!watch->paging || watch->paging->begun) {
        s_note_resync (stream, watch, stream->lag_index);
    }
    // The state may be older than what a client that came from another node had seen.
    watch->after = 0;
    watch->until = 0;
    watch->mid_entry = false;
    watch_set_paging (watch, true);
}

// End the watches on what lives in other groups. All events were sent.
static void s_end_moved (dtkv_watches_t *self, watch_stream_t *stream)
{
    const dtkv_mounts_t *mounts = &self->view.mounts;
    stream->moved = false;
    stream->lag_index = s_complete_index (stream);
    for (watch_t *watch = stream->first, *next; watch; watch = next) {
        next = watch->stream_next;
        watch_place_t *place = watch->place;
        const dtkv_mount_t left = {place->path, watch->until_bytes, watch->until_group};
        const bool has_left = watch->until != 0 && watch->until_bytes > 0;
        const dtkv_mount_t *mount =
            has_left ? &left : dtkv_mounts_above (mounts, place->path, place->path_bytes);
        if (mount) {
            // The watch of the Python package 0.2.0 hangs if the item has a sixth element.
            s_note_ended (stream, watch, stream->lag_index, DTKV_MOVED, mount,
                          has_left && !watch->paging && watch->follows);
            watch_destroy (&self->registry, &watch);
        } else if (watch->until != 0) {
            s_miss (self, stream, watch);
        }
    }
}

// End the watches on what their client may not watch any more, wherever they stand: of what came
// since, nothing is sent.
static void s_end_denied (dtkv_watches_t *self, watch_stream_t *stream)
{
    stream->judge = false;
    stream->lag_index = s_complete_index (stream);
    for (watch_t *watch = stream->first, *next; watch; watch = next) {
        next = watch->stream_next;
        if (!dt_planted (DT_PLANTED_ACCESS_OF_THE_PAST) &&
            !watch_may (self, stream->who, watch->filters, watch->place->path,
                        watch->place->path_bytes)) {
            s_note_ended (stream, watch, stream->lag_index, DTKV_DENIED, NULL, false);
            watch_destroy (&self->registry, &watch);
        }
    }
}

void watch_lag (dtkv_watches_t *self, watch_stream_t *stream)
{
    stream->lag_index = s_complete_index (stream);
    for (watch_t *watch = stream->first, *next; watch; watch = next) {
        next = watch->stream_next;
        s_miss (self, stream, watch);
    }
    stream->pending_count = 0;
    s_all_events_sent (self, stream);
    watch_stream_set_ready (&self->registry, stream, true);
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

bool watch_serve (dtkv_watches_t *self, watch_stream_t *stream)
{
    while (watch_has_credit (stream)) {
        if (self->budget == 0) {
            return false;
        }
        if (stream->judge) {
            s_end_denied (self, stream);
        } else if (stream->resyncs_count) {
            s_send_notices (self, stream, DTKV_PUSH_RESYNC, &stream->resyncs,
                            &stream->resyncs_count);
        } else if (stream->ended_count) {
            s_send_notices (self, stream, DTKV_PUSH_ENDED, &stream->ended, &stream->ended_count);
        } else if (stream->scanning || stream->pending_count) {
            s_serve_events (self, stream);
        } else if (stream->moved) {
            s_all_events_sent (self, stream);
            s_end_moved (self, stream);
        } else if (stream->paging) {
            s_all_events_sent (self, stream);
            if (!watch_serve_page (self, stream)) {
                return true;
            }
        } else {
            s_all_events_sent (self, stream);
            return true;
        }
    }
    return true;
}
