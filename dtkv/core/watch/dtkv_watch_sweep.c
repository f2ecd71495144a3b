// Sweeps: work that visits every watch of a stream.
//
// A stream may have a million watches, so a sweep runs in slices, in the stream's own turns. New watches
// are added at the head of the stream's list, where a sweep that has begun does not visit them. The
// notices that a slice leaves are sent before the next slice, which keeps each push small.

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "dtkv/core/watch/dtkv_watch_private.h"
#include "transport/protocol/msgpack_writer.h"

enum {
    VISIT_COST = 128,   // Of the budget, plus the length of the watched path.
    DESTROY_COST = 384, // For a watch that is freed.
};

static void s_destroy (dtkv_watches_t *self, watch_t *watch)
{
    self->budget -= DESTROY_COST;
    watch_destroy (&self->registry, &watch);
}

// --- notices -------------------------------------------------------------------------------------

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
    const watch_parts_t *parts = stream->parts;
    const bool has_stop = parts && parts->stop.bytes > 0;
    const bool spans_move = code == DTKV_LAGGED && (watch->follows || parts) && watch->until != 0 &&
                            watch->until_bytes == 0 && !has_stop;
    if (has_stop && index >= parts->stop_index) { // The next stream has to come to the stop again.
        index = parts->stop_index - 1;
    }
    msgpack_write_array (&stream->ended, continues ? 6 : mount ? 5 : spans_move ? 4 : 3);
    msgpack_write_uint (&stream->ended, watch->id);
    msgpack_write_uint (&stream->ended, (uint64_t) code);
    msgpack_write_uint (&stream->ended,
                        watch->until && watch->until < index ? watch->until : index);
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

// --- visits --------------------------------------------------------------------------------------

// A watch that replays has had everything up to where the stream was.
static void s_visit_for_rewind (dtkv_watches_t *self, watch_t *watch)
{
    (void) self;
    if (watch_is_replaying (watch) && watch->after < watch->stream->rewound_from) {
        watch->after = watch->stream->rewound_from;
    }
}

// A watch has missed changes: end it, or restart it.
static void s_visit_for_loss (dtkv_watches_t *self, watch_t *watch)
{
    watch_stream_t *stream = watch->stream;
    if (stream->parts || (!watch->falls_back && !watch->paging)) {
        s_note_ended (stream, watch, stream->lag_index, DTKV_LAGGED, NULL, false);
        s_destroy (self, watch);
        return;
    }
    if (!watch->paging || watch->paging->begun) {
        s_note_resync (stream, watch, stream->lag_index);
    }
    // The state may be older than what a client that came from another node had seen.
    watch->after = 0;
    watch->until = 0;
    watch_set_paging (watch, true);
}

// End a watch on what its client may no longer watch. Its unsent changes are dropped.
static void s_visit_for_rules (dtkv_watches_t *self, watch_t *watch)
{
    watch_stream_t *stream = watch->stream;
    const watch_place_t *place = watch->place;
    if (!dt_planted (DT_PLANTED_ACCESS_OF_THE_PAST) &&
        !watch_may (self, stream->who, watch->filters, place->path, place->path_bytes)) {
        s_note_ended (stream, watch, stream->lag_index, DTKV_DENIED, NULL, false);
        s_destroy (self, watch);
    }
}

// End a watch with parts that has come to its stop. False: it is to be treated like any other watch,
// because the watched path itself has been mounted or unmounted.
static bool s_visit_parts (dtkv_watches_t *self, watch_t *watch)
{
    const watch_parts_t *parts = watch->stream->parts;
    const watch_place_t *place = watch->place;
    if (parts->stop.bytes > 0) {
        if (!parts->has_told_stop) {
            watch_send_progress (self, watch->stream);
        }
        dt_assert (parts->has_told_stop);
        watch->stream->asked = false; // The stop has said how far it is.
        s_destroy (self, watch);
        return true;
    }
    if (parts->items->is_top && parts->items->is_own && !watch->paging &&
        dtkv_mounts_above (&self->view.mounts, place->path, place->path_bytes)) {
        return false;
    }
    if (watch->until != 0 || !watch_parts_are_served (self, watch)) {
        watch->until = watch->until ? watch->until : self->view.applied;
        s_visit_for_loss (self, watch);
    }
    return true;
}

// End a watch on what is in another group. All events were sent.
static void s_visit_for_mounts (dtkv_watches_t *self, watch_t *watch)
{
    if (watch->stream->parts && s_visit_parts (self, watch)) {
        return;
    }
    watch_place_t *place = watch->place;
    const dtkv_mount_t left = {place->path, watch->until_bytes, watch->until_group};
    const bool has_left = watch->until != 0 && watch->until_bytes > 0;
    const dtkv_mount_t *mount =
        has_left ? &left : dtkv_mounts_above (&self->view.mounts, place->path, place->path_bytes);
    if (mount) {
        s_note_ended (watch->stream, watch, watch->stream->lag_index, DTKV_MOVED, mount,
                      has_left && !watch->paging && watch->follows);
        s_destroy (self, watch);
    } else if (watch_is_blind (self, watch)) {
        s_note_ended (watch->stream, watch, watch->stream->lag_index, DTKV_LAGGED, NULL, false);
        s_destroy (self, watch);
    } else if (watch->until != 0) {
        s_visit_for_loss (self, watch);
    }
}

// --- sweeps --------------------------------------------------------------------------------------

static void (*const s_visits[WATCH_SWEEPS]) (dtkv_watches_t *self, watch_t *watch) = {
    [WATCH_SWEEP_SWITCH] = watch_visit_for_switches, [WATCH_SWEEP_REWIND] = s_visit_for_rewind,
    [WATCH_SWEEP_LOSS] = s_visit_for_loss,           [WATCH_SWEEP_RULES] = s_visit_for_rules,
    [WATCH_SWEEP_MOUNTS] = s_visit_for_mounts,
};

void watch_sweep_begin (dtkv_watches_t *self, watch_stream_t *stream, watch_sweep_t sweep)
{
    stream->sweeps[sweep] = stream->first;
    watch_stream_set_ready (&self->registry, stream, true);
}

void watch_sweep (dtkv_watches_t *self, watch_stream_t *stream, watch_sweep_t sweep)
{
    dt_assert (s_visits[sweep]);
    stream->lag_index = watch_complete_index (stream);
    while (stream->sweeps[sweep] && self->budget > 0) {
        watch_t *watch = stream->sweeps[sweep];
        stream->sweeps[sweep] = watch->stream_next;
        self->budget -= VISIT_COST + watch->place->path_bytes;
        s_visits[sweep](self, watch);
    }
}

void watch_sweep_closed (dtkv_watches_t *self, watch_stream_t *stream)
{
    dt_assert (stream->closed.next);
    while (stream->first && self->budget > 0) {
        s_destroy (self, stream->first);
    }
    if (!stream->first) {
        self->budget -= DESTROY_COST;
        watch_stream_destroy (&self->registry, &stream);
    }
}
