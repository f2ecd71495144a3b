// Hearing: finding the streams that new events concern, and waking them.
//
// Nothing is sent until all events of the view are heard, so this work delays every client, and must
// not grow with the product of events and watches. A stream matches each event again in its own turn.
// It is therefore always safe to wake too many streams, or to let them scan all events. A round, which
// lasts until all events are heard, does so in three stages:
//
// 1. A stream is given the position of each event that concerns it.
// 2. After EXACT_STEPS, the streams on a crowded place scan, and the place is not visited again.
// 3. After ROUND_STEPS, all streams scan, and the remaining events are skipped.

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/watch/dtkv_watch_prefix.h"
#include "dtkv/core/watch/dtkv_watch_private.h"

// A step visits one place or one watch.
enum {
    CALL_STEPS = WATCH_CALL_BUDGET / 32, // Of one call.
    EVENT_STEPS = CALL_STEPS / 16, // Of one event, plus one for each stream. Then all are woken.
    EXACT_STEPS = 2 * CALL_STEPS,  // See above. These two count only crowded places and ranges.
    ROUND_STEPS = 8 * CALL_STEPS,  // See above.
    GAP_STEPS = 32 * 1024,         // For finding the streams that a gap concerns.
    STEP_BYTES = 128,              // Hashing this much of a path counts as a step.
    FEW_WATCHES = 4,               // A place with more watches is crowded.
    PROMPT_MAX = 64,               // The streams that one round lets go before the others.
};

// One event that is being heard.
typedef struct {
    uint64_t position;     // Of the event.
    watch_prefix_t prefix; // Of its path.
    bool scans;            // The round is in its second stage.
    int64_t steps_left;    // At 0, the search is given up.
} s_search_t;

static void s_scan (watch_stream_t *stream, uint64_t position)
{
    stream->scanning = true;
    stream->scan_at = stream->pending_count ? stream->pending[stream->pending_first] : position;
    stream->scan_index = stream->seen;
    stream->pending_count = 0;
}

static void s_add_pending (watch_stream_t *stream, uint64_t position)
{
    if (stream->pending_count == 0) {
        stream->pending_first = 0; // This part of the ring is most likely in the cache.
    }
    const uint32_t end = stream->pending_first + stream->pending_count;
    if (stream->pending_count == 0 || stream->pending[(end - 1) % WATCH_PENDING_MAX] != position) {
        stream->pending[end % WATCH_PENDING_MAX] = position;
        stream->pending_count++;
    }
}

static void s_wake (dtkv_watches_t *self, watch_stream_t *stream, uint64_t position, bool scans)
{
    if (dt_planted (DT_PLANTED_WATCH_SLOW_LOSES) && !watch_has_credit (stream)) {
        return;
    }
    if (!stream->scanning && (scans || stream->pending_count == WATCH_PENDING_MAX)) {
        s_scan (stream, position);
    } else if (!stream->scanning) {
        s_add_pending (stream, position);
    }
    watch_stream_set_ready (&self->registry, stream, true);
}

static void s_wake_place (dtkv_watches_t *self, s_search_t *search, watch_place_t *place)
{
    const bool is_crowded = place->count > FEW_WATCHES;
    const bool scans = is_crowded && search->scans;
    if (place->scanned_round == self->round.number) {
        return;
    }
    if (scans) {
        place->scanned_round = self->round.number;
    }
    for (watch_t *watch = place->first; watch && --search->steps_left > 0;
         watch = watch->place_next) {
        self->round.steps += is_crowded;
        // A watch that is too shallow for this event may cover a later one, which skips the place.
        if (!scans && !watch_prefix_reaches (&search->prefix, watch)) {
            continue;
        }
        s_wake (self, watch->stream, search->position, scans);
        if (!is_crowded && self->round.prompted++ < PROMPT_MAX) {
            watch_stream_prompt (&self->registry, watch->stream);
        }
    }
}

static void s_search_prefix (dtkv_watches_t *self, s_search_t *search)
{
    const watch_prefix_t *prefix = &search->prefix;
    watch_place_t *place = watch_place_find (&self->registry, prefix->path, prefix->bytes);
    if (!place) {
        return;
    }
    s_wake_place (self, search, place);
    msgpack_slice_t name;
    watch_range_t *range = watch_prefix_range (prefix, place, &name);
    for (int i = 0; range && --search->steps_left > 0; range = watch_ranges_next (range, name)) {
        self->round.steps += ++i > FEW_WATCHES;
        s_wake_place (self, search, range->place);
    }
}

// Hear the next event, or all that are left. Returns the steps that it took.
static int64_t s_hear_next (dtkv_watches_t *self)
{
    const dtkv_history_t *history = &self->view.mirror.history;
    const dtkv_event_t *event = dtkv_history_at (history, self->heard++);
    const int64_t streams = (int64_t) self->registry.streams.count;
    const int64_t steps_max = self->round.steps < ROUND_STEPS ? EVENT_STEPS + streams : 0;
    s_search_t search = {
        .position = event->position,
        .prefix = {.path = event->path, .bytes = event->path_bytes},
        .scans = self->round.steps >= EXACT_STEPS,
        .steps_left = steps_max,
    };
    watch_prefix_shorten (&search.prefix, self->registry.path_bytes_max);
    int64_t steps = 0;
    for (; !search.prefix.end && search.steps_left > 0; watch_prefix_next (&search.prefix)) {
        steps += 1 + (int64_t) search.prefix.bytes / STEP_BYTES;
        s_search_prefix (self, &search);
    }
    steps += steps_max - search.steps_left;
    if (search.steps_left > 0) {
        return steps;
    }
    for (watch_stream_t *stream = self->registry.tick_first; stream; stream = stream->tick_next) {
        s_wake (self, stream, search.position, search.scans);
    }
    self->round.steps += streams;
    self->heard = search.scans ? history->next : self->heard;
    return steps + streams;
}

bool watch_hear (dtkv_watches_t *self)
{
    const uint64_t end = self->view.mirror.history.next;
    if (!self->round.is_open) {
        self->round = (watch_round_t){.number = self->round.number + 1};
    }
    for (int64_t steps = 0; self->heard < end && steps < CALL_STEPS;) {
        steps += s_hear_next (self);
    }
    self->round.is_open = self->heard < end;
    return !self->round.is_open;
}

// A stream with more watches than there are steps left is taken to be concerned.
static bool s_is_in_gap (const watch_stream_t *stream, const dtkv_gap_t *gap, int64_t *steps_left)
{
    if (stream->count > FEW_WATCHES && (int64_t) stream->count > *steps_left) {
        return true;
    }
    for (const watch_t *watch = stream->first; watch; watch = watch->stream_next) {
        const watch_place_t *place = watch->place;
        *steps_left -= 1 + (int64_t) place->path_bytes / STEP_BYTES;
        if (dtkv_gap_concerns (gap, (msgpack_slice_t){place->path, place->path_bytes}, watch->depth,
                               place->range ? &place->range->names : NULL)) {
            return true;
        }
    }
    return false;
}

// The entry that has taken a watched path away may have no event at that path, but it stops the stream.
static bool s_has_left (const dtkv_watches_t *self, const watch_stream_t *stream)
{
    const watch_place_t *place = stream->parts && stream->first ? stream->first->place : NULL;
    return place && stream->parts->items->is_top && stream->parts->items->is_own &&
           dtkv_mounts_above (&self->view.mounts, place->path, place->path_bytes);
}

void watch_hear_block (dtkv_watches_t *self, const dtkv_watch_block_t *block, bool has_new_mounts)
{
    const dtkv_history_t *history = &self->view.mirror.history;
    if (block->is_first) {
        self->switch_index = block->applied;
    }
    watch_hear_switches (self);
    // It is not known whom lost events concerned.
    const bool has_watches = self->registry.watches.count > 0;
    const bool has_lost = block->is_first || (self->heard < history->first && has_watches);
    if (has_lost || !has_watches) {
        self->heard = history->next;
    }
    // Every event that has yet to be heard is in the view.
    dt_assert (history->first <= self->heard && self->heard <= history->next);
    if (!has_lost && !has_new_mounts && !self->view.has_lost_rights && !block->gap) {
        return;
    }
    int64_t gap_steps = GAP_STEPS;
    for (watch_stream_t *stream = self->registry.tick_first; stream; stream = stream->tick_next) {
        if (self->view.has_lost_rights) {
            watch_sweep_begin (self, stream, WATCH_SWEEP_RULES);
        }
        if (has_new_mounts) {
            watch_sweep_begin (self, stream, WATCH_SWEEP_MOUNTS);
        }
        if (has_new_mounts && self->heard < history->next && s_has_left (self, stream)) {
            s_wake (self, stream, self->heard, true);
        }
        if (has_lost || (block->gap && s_is_in_gap (stream, block->gap, &gap_steps))) {
            watch_lag (self, stream);
        }
    }
}
