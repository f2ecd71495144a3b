#include "dtkv/core/tree/dtkv_history.h"

#include <stdlib.h>

#include "base/dt_aligned.h"
#include "base/dt_assert.h"
#include "base/dt_copy.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"
#include "dtkv/core/tree/dtkv_history_chunk.h"
#include "dtkv/core/tree/dtkv_mounts.h"
#include "dtkv/core/tree/dtkv_node.h"
#include "raft/session/dtkv_path.h"
#include "dtkv/core/tree/dtkv_pack.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

enum {
    CHUNK_BYTES_MAX = 64 * 1024,
    CHUNKS_MIN = 16, // of a full history, which loses one at a time
    // A chunk's large images go with it, so they are limited too, unless it has only one event.
    CHUNK_LARGE_BYTES_MAX = 1024 * 1024,
    // A chunk that may reach that limit before it is full has only this part of the limit.
    SMALL_CHUNK_DIVISOR = 64,
    LINE_BYTES = DTKV_HISTORY_LINE_BYTES,
    EVENTS_START = 256,
    CATCH_UP_EVENTS = 64, // A reader records so many events of the backlog at a time.
    BYTES_PER_EVENT = 1024, // A value there counts as one more event for each so many bytes.
};

void dtkv_history_init (dtkv_history_t *self, uint64_t bytes_max, dtkv_history_share_t *share)
{
    *self = (dtkv_history_t){.bytes_max = bytes_max, .share = share};
}

uint64_t dtkv_history_bound (const dtkv_history_t *self)
{
    if (!self->share) {
        return self->bytes_max;
    }
    uint64_t total = self->share->bytes_max;
    total = total > self->bytes_max ? total : self->bytes_max;
    unsigned others =
        atomic_load_explicit (&self->share->sharers, memory_order_relaxed) - self->shares;
    if (others == 0) { // This saves a division for each entry.
        return self->bytes_max;
    }
    uint64_t part = total / (others + 1);
    part = part > DTKV_HISTORY_PART_MIN ? part : DTKV_HISTORY_PART_MIN;
    return part < self->bytes_max ? part : self->bytes_max;
}

// Be counted among those that share, or not.
static void s_share (dtkv_history_t *self, bool shares)
{
    if (self->share && self->shares != shares) {
        self->shares = shares;
        atomic_fetch_add (&self->share->sharers, shares ? 1 : -1);
    }
}

static size_t s_whole_lines (size_t bytes)
{
    return (bytes + LINE_BYTES - 1) / LINE_BYTES * LINE_BYTES;
}

// The size of an event with its path and images.
static size_t s_event_bytes (const dtkv_event_t *event)
{
    return sizeof *event + event->path_bytes +
           dtkv_image_place_bytes (event->before_bytes, event->is_compact) +
           dtkv_image_place_bytes (event->after_bytes, event->is_compact);
}

msgpack_slice_t dtkv_event_tie (const dtkv_event_t *self)
{
    if (!self->has_tie) {
        return (msgpack_slice_t){0};
    }
    const uint8_t *place = (const uint8_t *) self + s_event_bytes (self);
    uint32_t bytes;
    memcpy (&bytes, place, sizeof bytes);
    return (msgpack_slice_t){place + sizeof bytes, bytes};
}

// Goes through the large images of a chunk's events.
typedef struct {
    const dtkv_history_chunk_t *chunk;
    size_t offset;   // Of the current event.
    bool is_halfway; // The image before its change has been looked at.
    size_t bytes;    // The sum of the images so far.
} s_large_walk_t;

// The next large image, or NULL.
static const uint8_t *s_next_large (s_large_walk_t *self)
{
    while (self->bytes < self->chunk->large_bytes && self->offset < self->chunk->used) {
        const dtkv_event_t *event = (const dtkv_event_t *) (self->chunk->data + self->offset);
        const bool is_after = self->is_halfway;
        const uint32_t bytes = is_after ? event->after_bytes : event->before_bytes;
        self->is_halfway = !is_after;
        if (is_after) {
            const size_t tie_bytes =
                event->has_tie ? sizeof (uint32_t) + dtkv_event_tie (event).bytes : 0;
            self->offset += s_whole_lines (s_event_bytes (event) + tie_bytes);
        }
        if (dtkv_image_is_large (bytes, event->is_compact)) {
            self->bytes += bytes;
            return is_after ? dtkv_event_after (event) : dtkv_event_before (event);
        }
    }
    return NULL;
}

void dtkv_history_chunk_shorten (dtkv_history_chunk_t *self, size_t used)
{
    s_large_walk_t walk = {.chunk = self, .offset = used};
    for (const uint8_t *image; (image = s_next_large (&walk));) {
        dtkv_history_image_release (image);
    }
    self->large_bytes -= walk.bytes;
    self->used = used;
}

// The events of a chunk from an offset on leave the history: their images no longer count.
static void s_let_go (dtkv_history_t *self, const dtkv_history_chunk_t *chunk, size_t offset)
{
    if (chunk->large_bytes == 0) {
        return;
    }
    dt_copy_fence (); // A mirror may be the one that frees the chunk, and reads its events for that.
    s_large_walk_t walk = {.chunk = chunk, .offset = offset};
    for (const uint8_t *image; (image = s_next_large (&walk));) {
        dtkv_history_images_let_go (&self->images, image);
    }
}

// The backlog's chunks were inserted before later ones, so all of these are numbered again.
static void s_end_backlog (dtkv_history_t *self)
{
    for (dtkv_history_chunk_t *chunk = self->backlog.origin; chunk && chunk->behind;
         chunk = chunk->behind) {
        chunk->behind->serial = chunk->serial + 1;
    }
    dt_buffer_deinit (&self->backlog.path);
    self->backlog = (dtkv_backlog_t){0};
}

static void s_free_chunks (dtkv_history_t *self)
{
    s_end_backlog (self);
    s_share (self, false);
    while (self->oldest) {
        dtkv_history_chunk_t *chunk = self->oldest;
        self->oldest = chunk->behind;
        s_let_go (self, chunk, 0);
        dtkv_history_chunk_release (chunk);
    }
    dtkv_history_images_deinit (&self->images);
    self->newest = NULL;
    self->chunk_bytes = 0;
}

void dtkv_history_rest (dtkv_history_t *self, bool rests, uint64_t floor)
{
    dt_assert (!self->recording);
    s_free_chunks (self);
    self->first = self->next;
    self->floor = floor;
    self->rests = rests;
    s_share (self, rests);
}

void dtkv_history_deinit (dtkv_history_t *self)
{
    s_free_chunks (self);
    free (self->events);
    dt_buffer_deinit (&self->record);
    dt_buffer_deinit (&self->of_mounts);
    dtkv_renames_deinit (&self->renames);
    dtkv_gap_deinit (&self->gap);
    *self = (dtkv_history_t){0};
}

// The share of the bound that may go with one chunk, up to a limit.
static size_t s_chunk_share (const dtkv_history_t *self, size_t bytes_max)
{
    const uint64_t bytes = dtkv_history_bound (self) / CHUNKS_MIN;
    return bytes < bytes_max ? bytes : bytes_max;
}

// Begin a chunk with an event of `bytes`, whose large images have `large_bytes`.
static dtkv_history_chunk_t *s_add_chunk (dtkv_history_t *self, size_t bytes, size_t large_bytes)
{
    size_t room = s_chunk_share (self, CHUNK_BYTES_MAX);
    const size_t large_bytes_max = s_chunk_share (self, CHUNK_LARGE_BYTES_MAX);
    if (large_bytes > large_bytes_max / 2) {
        room = 0; // Another such event would not fit.
    } else if (large_bytes > 0 || (self->newest && self->newest->large_bytes > 0)) {
        room = large_bytes_max / SMALL_CHUNK_DIVISOR;
    }
    room = room > bytes ? room / LINE_BYTES * LINE_BYTES : bytes;
    dtkv_history_chunk_t *chunk = dt_aligned_new (LINE_BYTES, sizeof *chunk + room);
    *chunk = (dtkv_history_chunk_t){
        .ahead = self->newest,
        .serial = self->chunks_made++,
        .references = 1,
        .bytes = room,
        .last = self->next,
    };
    if (self->newest) {
        self->newest->behind = chunk;
    } else {
        self->oldest = chunk;
    }
    self->newest = chunk;
    self->chunk_bytes += room;
    return chunk;
}

static inline __attribute__ ((always_inline)) dtkv_history_chunk_t *s_chunk_with_room (dtkv_history_t *self, size_t bytes,
                                                size_t large_bytes)
{
    dtkv_history_chunk_t *chunk = self->newest;
    if (!chunk || chunk->bytes - chunk->used < bytes ||
        (large_bytes > 0 && chunk->used > 0 &&
         chunk->large_bytes + large_bytes > s_chunk_share (self, CHUNK_LARGE_BYTES_MAX))) {
        chunk = s_add_chunk (self, bytes, large_bytes);
    }
    chunk->large_bytes += large_bytes;
    return chunk;
}

static uint32_t s_add_image (dtkv_history_t *self, const dtkv_node_t *node)
{
    size_t from = self->record.bytes;
    if (node) {
        dtkv_reply_node (&self->record, node, PROTOCOL_FLAG_META);
    }
    return (uint32_t) (self->record.bytes - from);
}

void dtkv_history_begin (dtkv_history_t *self, const uint8_t *path, size_t path_bytes,
                         const dtkv_node_t *before)
{
    dt_assert (!self->recording);
    self->recording = true;
    dt_buffer_clear (&self->record);
    dt_buffer_reserve (&self->record, sizeof (dtkv_event_t));
    self->record.bytes = sizeof (dtkv_event_t); // written by the end
    dt_buffer_append (&self->record, path, path_bytes);
    self->path_bytes = (uint32_t) path_bytes;
    self->before_bytes = s_add_image (self, before);
}

static void s_grow (dtkv_history_t *self, uint64_t added)
{
    uint64_t capacity = self->capacity ? self->capacity * 2 : EVENTS_START;
    while (capacity < self->next - self->first + added) {
        capacity *= 2;
    }
    const dtkv_event_t **events = dt_malloc (capacity * sizeof *events);
    for (uint64_t i = self->first; i < self->next; i++) {
        events[i & (capacity - 1)] = self->events[i & (self->capacity - 1)];
    }
    free (self->events);
    self->events = events;
    self->capacity = capacity;
}

// Replace the large images in the record by pointers. Returns the size of those images.
static __attribute__ ((noinline)) size_t s_hold_large (dtkv_history_t *self, uint32_t after_bytes)
{
    const uint32_t sizes[] = {self->before_bytes, after_bytes};
    uint8_t *path = self->record.data + sizeof (dtkv_event_t);
    uint8_t *place = path + self->path_bytes;
    const uint8_t *image = place;
    size_t large_bytes = 0;
    for (int i = 0; i < 2; image += sizes[i++]) {
        if (dtkv_image_is_large (sizes[i], self->is_compact)) {
            const uint8_t *held =
                dtkv_history_images_hold (&self->images, path, self->path_bytes, image, sizes[i]);
            memcpy (place, &held, sizeof held);
            large_bytes += sizes[i];
        } else {
            memmove (place, image, sizes[i]);
        }
        place += dtkv_image_place_bytes (sizes[i], self->is_compact);
    }
    self->record.bytes = (size_t) (place - self->record.data);
    return large_bytes;
}

static bool s_is_mount (const uint8_t *image, size_t bytes)
{
    return bytes > 0 && (dtkv_image_flags (image, bytes) & DTKV_NODE_MOUNT);
}

// Forget the positions of dropped events. The oldest ones go when they have become half of all.
static void s_prune_mounts (dtkv_history_t *self)
{
    uint64_t *positions = (uint64_t *) self->of_mounts.data;
    size_t count = self->of_mounts.bytes / sizeof *positions;
    while (count > 0 && positions[count - 1] >= self->next) {
        count--;
    }
    const size_t half = count / 2;
    if (half > 0 && positions[half - 1] < self->first) {
        count -= half;
        memmove (positions, positions + half, count * sizeof *positions);
    }
    self->of_mounts.bytes = count * sizeof *positions;
}

// It is inlined, so that an event without a tie does not pay for ties.
static inline __attribute__ ((always_inline)) size_t
s_end (dtkv_history_t *self, uint64_t index, const dtkv_node_t *after, msgpack_slice_t tie)
{
    dt_assert (self->recording);
    self->recording = false;
    if (self->next - self->first == self->capacity) {
        s_grow (self, 1);
    }
    s_add_image (self, after);
    const uint32_t after_bytes = (uint32_t) (self->record.bytes - sizeof (dtkv_event_t)) -
                                 self->path_bytes - self->before_bytes;
    const uint8_t *before = self->record.data + sizeof (dtkv_event_t) + self->path_bytes;
    if (s_is_mount (before, self->before_bytes) ||
        s_is_mount (before + self->before_bytes, after_bytes)) {
        s_prune_mounts (self);
        dt_buffer_append (&self->of_mounts, &self->next, sizeof self->next);
        if (after_bytes == 0 && dtkv_image_group (before, self->before_bytes)) {
            self->unmounted_index = index;
        }
    }
    const size_t large_bytes = dtkv_image_is_large (self->record.bytes, self->is_compact)
                                   ? s_hold_large (self, after_bytes)
                                   : 0;
    if (tie.bytes > 0) {
        const uint32_t tie_bytes = (uint32_t) tie.bytes;
        dt_buffer_append (&self->record, &tie_bytes, sizeof tie_bytes);
        dt_buffer_append (&self->record, tie.data, tie.bytes);
    }
    size_t bytes = s_whole_lines (self->record.bytes);
    dt_buffer_reserve (&self->record, LINE_BYTES); // whole lines are copied
    dtkv_history_chunk_t *chunk = s_chunk_with_room (self, bytes, large_bytes);
    uint8_t *place = chunk->data + chunk->used;
    dtkv_event_t event = {
        .index = index,
        .position = self->next,
        .path = place + sizeof event,
        .path_bytes = self->path_bytes,
        .before_bytes = self->before_bytes,
        .after_bytes = after_bytes,
        .kind = after_bytes > 0 ? DTKV_EVENT_PUT : DTKV_EVENT_REMOVE,
        .is_compact = self->is_compact,
        .has_tie = tie.bytes > 0,
    };
    memcpy (self->record.data, &event, sizeof event);
    // Most of it is never read: it must not push the tree out of the cache.
    dt_copy_past_cache (place, self->record.data, bytes);
    self->events[self->next & (self->capacity - 1)] = (const dtkv_event_t *) place;
    chunk->used += bytes;
    chunk->last = ++self->next;
    return bytes + large_bytes + sizeof *self->events;
}

size_t dtkv_history_end (dtkv_history_t *self, uint64_t index, const dtkv_node_t *after)
{
    return s_end (self, index, after, (msgpack_slice_t){0});
}

static void s_begin_with_images (dtkv_history_t *self, msgpack_slice_t path, msgpack_slice_t before,
                                 msgpack_slice_t after)
{
    dtkv_history_begin (self, path.data, path.bytes, NULL);
    dt_buffer_append (&self->record, before.data, before.bytes);
    dt_buffer_append (&self->record, after.data, after.bytes);
    self->before_bytes = (uint32_t) before.bytes;
}

void dtkv_history_add (dtkv_history_t *self, uint64_t index, msgpack_slice_t path,
                       msgpack_slice_t before, msgpack_slice_t after)
{
    s_begin_with_images (self, path, before, after);
    dtkv_history_end (self, index, NULL);
    self->renames.unknown_index = index;
}

// A cut has holes in the places of the directories that stayed.
static const dtkv_node_t *s_take_removed (dtkv_backlog_t *self)
{
    const dtkv_node_t *node = NULL;
    for (; !node; self->at = dtkv_order_next (self->removed.values, self->at)) {
        dtkv_order_prefetch (self->removed.values, self->at);
        node = dtkv_order_at (self->removed.values, self->at);
    }
    return node;
}

static const dtkv_node_t *s_last_removed (const dtkv_order_t *values)
{
    dtkv_position_t at = {.leaf = values->count};
    while (!dtkv_order_at (values, at)) {
        (void) dtkv_order_back (values, &at);
    }
    return dtkv_order_at (values, at);
}

static void s_record_removed (dtkv_history_t *self, const dtkv_node_t *node)
{
    dt_buffer_t *path = &self->backlog.path;
    dt_buffer_append (path, dtkv_node_name (node), node->name_bytes);
    dtkv_history_begin (self, path->data, path->bytes, node);
    self->deferred_bytes += dtkv_history_end (self, self->backlog.removed.index, NULL);
    path->bytes -= node->name_bytes;
}

// The two ends are recorded at once, because ties, the status and dtkv_history_drop_last look at them.
void dtkv_history_defer (dtkv_history_t *self, msgpack_slice_t path, const dtkv_removed_t *removed)
{
    dtkv_backlog_t *backlog = &self->backlog;
    const dtkv_order_t *values = removed->values;
    dt_assert (backlog->count == 0);
    dt_assert (values->nodes >= 3);
    if (self->next - self->first + values->nodes > self->capacity) {
        s_grow (self, values->nodes);
    }
    self->deferred_bytes = 0;
    backlog->removed = *removed;
    dt_buffer_append (&backlog->path, path.data, path.bytes);
    dt_buffer_append (&backlog->path, ".", path.bytes > 0);
    s_record_removed (self, s_take_removed (backlog));
    backlog->origin = backlog->chunk = self->newest;
    backlog->next = self->next;
    backlog->count = values->nodes - 2;
    self->next += backlog->count;
    (void) s_add_chunk (self, LINE_BYTES, 0);
    s_record_removed (self, s_last_removed (values));
}

// The later events are set aside meanwhile, so that those of the backlog are appended like any others.
uint64_t dtkv_history_catch_up (dtkv_history_t *self, uint64_t budget)
{
    dtkv_backlog_t *backlog = &self->backlog;
    dt_assert (backlog->count > 0);
    dtkv_history_chunk_t *const later = backlog->chunk->behind, *const newest = self->newest;
    const uint64_t next = self->next;
    self->newest = backlog->chunk;
    self->next = backlog->next;
    if (dt_planted (DT_PLANTED_BACKLOG_STARTS_OVER)) {
        backlog->at = (dtkv_position_t){0};
    }
    for (; budget > 0 && backlog->count > 0; backlog->count--) {
        const dtkv_node_t *node = s_take_removed (backlog);
        s_record_removed (self, node);
        budget -= dtkv_least (budget, 1 + node->value_bytes / BYTES_PER_EVENT);
    }
    backlog->next = self->next;
    backlog->chunk = later->ahead = self->newest;
    backlog->chunk->behind = later;
    self->newest = newest;
    self->next = next;
    if (backlog->count == 0) {
        s_end_backlog (self);
    }
    return budget;
}

void dtkv_history_catch_up_to (const dtkv_history_t *self, uint64_t position)
{
    while (self->backlog.count > 0 && self->backlog.next <= position) {
        raft_pacer_t *pacer = *self->backlog.removed.pacer;
        (void) dtkv_history_catch_up ((dtkv_history_t *) self, CATCH_UP_EVENTS);
        if (pacer) { // A read cannot be suspended here, so it has to yield the thread instead.
            const bool wants_stop = pacer->wants_stop;
            pacer->wants_stop = false;
            raft_pacer_charge (pacer, (uint64_t) CATCH_UP_EVENTS * DTKV_COST_NODE_NS);
            pacer->wants_stop = wants_stop;
        }
    }
}

// The event is recorded again, because the home knows the tie only after it has made its own changes.
void dtkv_history_tie (dtkv_history_t *self, uint64_t index, msgpack_slice_t tie)
{
    const dtkv_event_t *last =
        self->first < self->next ? dtkv_history_at (self, self->next - 1) : NULL;
    if (tie.bytes == 0 || !last || last->index != index) {
        return;
    }
    s_begin_with_images (self, dtkv_event_path (last),
                         (msgpack_slice_t){dtkv_event_before (last), last->before_bytes},
                         (msgpack_slice_t){dtkv_event_after (last), last->after_bytes});
    self->recording = false;
    dtkv_history_drop_last (self, 1);
    self->recording = true;
    (void) s_end (self, index, NULL, tie);
    self->tied_index = index;
}

msgpack_slice_t dtkv_history_tie_of (const dtkv_history_t *self, uint64_t index)
{
    const uint64_t end = dtkv_history_find (self, index);
    const dtkv_event_t *last = end > self->first ? dtkv_history_at (self, end - 1) : NULL;
    return last && last->index == index ? dtkv_event_tie (last) : (msgpack_slice_t){0};
}

void dtkv_history_leave_gap (dtkv_history_t *self, uint64_t index, dtkv_gap_t *gap)
{
    dtkv_gap_deinit (&self->gap);
    self->gap = *gap;
    *gap = (dtkv_gap_t){0};
    self->gap_index = index;
    self->gaps++;
}

void dtkv_history_drop_last (dtkv_history_t *self, uint64_t events)
{
    dt_assert (events <= self->next - self->first);
    dt_assert (!self->recording);
    dt_assert (events > 0);
    self->next -= events;
    s_prune_mounts (self);
    dt_assert (!dtkv_history_is_deferred (self, self->next));
    if (self->next < self->backlog.next) {
        s_end_backlog (self);
    }
    // The chunks after that of the first dropped event are new, so no mirror has heard of them.
    while (self->newest != self->oldest && self->newest->ahead->last > self->next) {
        dtkv_history_chunk_t *chunk = self->newest;
        self->newest = chunk->ahead;
        self->newest->behind = NULL;
        self->chunk_bytes -= chunk->bytes;
        self->chunks_made--;
        s_let_go (self, chunk, 0);
        dtkv_history_chunk_release (chunk);
    }
    const uint8_t *place = (const uint8_t *) dtkv_history_at (self, self->next);
    const size_t used = (size_t) (place - self->newest->data);
    s_let_go (self, self->newest, used);
    dtkv_history_chunk_shorten (self->newest, used);
    self->newest->last = self->next;
    dt_assert (self->newest->used < self->newest->bytes);
}

uint64_t dtkv_history_bytes (const dtkv_history_t *self)
{
    // What is free in the newest chunk does not count: a small history would keep nothing.
    size_t unused = self->newest ? self->newest->bytes - self->newest->used : 0;
    return self->chunk_bytes - unused + self->images.bytes +
           (self->next - self->first) * sizeof *self->events;
}

static void s_drop_oldest_chunk (dtkv_history_t *self)
{
    dtkv_history_chunk_t *chunk = self->oldest;
    s_let_go (self, chunk, 0);
    if (chunk == self->newest) {
        if (atomic_load_explicit (&chunk->references, memory_order_acquire) == 1) {
            dtkv_history_chunk_shorten (chunk, 0); // for what comes next
            return;
        }
        self->newest = NULL; // A mirror may still be reading it.
    }
    self->oldest = chunk->behind;
    self->chunk_bytes -= chunk->bytes;
    dtkv_history_chunk_release (chunk);
}

void dtkv_history_forget (dtkv_history_t *self, uint64_t index)
{
    self->forgotten = index > self->forgotten ? index : self->forgotten;
}

void dtkv_history_drop (dtkv_history_t *self, uint64_t index)
{
    dt_assert (self->backlog.count == 0);
    self->floor = dtkv_most (self->floor, index);
    self->first = dtkv_history_find (self, index);
    while (self->oldest && self->oldest->last <= self->first &&
           (self->oldest != self->newest || self->oldest->used > 0)) {
        s_drop_oldest_chunk (self);
    }
}

static uint64_t s_index_at (const dtkv_history_t *self, uint64_t position)
{
    return dtkv_history_is_deferred (self, position) ? self->backlog.removed.index
                                                     : dtkv_history_at (self, position)->index;
}

void dtkv_history_trim (dtkv_history_t *self)
{
    s_share (self, self->rests || dtkv_history_bytes (self) > DTKV_HISTORY_PART_MIN / 2);
    uint64_t bound = dtkv_history_bound (self);
    // Even without events, there may be chunks whose events were dropped.
    while (dtkv_history_bytes (self) > bound && self->oldest &&
           (self->first < self->next || self->oldest != self->newest || self->images.count > 0)) {
        if (self->oldest->last > self->first) {
            self->floor = dtkv_history_at (self, self->oldest->last - 1)->index;
            self->first = self->oldest->last;
        }
        // What the next chunk has of the same entry goes too.
        if (self->first < self->next && s_index_at (self, self->first) == self->floor) {
            self->first = dtkv_history_find (self, self->floor);
        }
        if (self->backlog.count > 0 && self->first > self->backlog.next) {
            s_end_backlog (self);
        }
        s_drop_oldest_chunk (self);
    }
}

uint64_t dtkv_history_find (const dtkv_history_t *self, uint64_t index)
{
    uint64_t low = self->first;
    uint64_t high = self->next;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (s_index_at (self, middle) > index) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

void dtkv_history_check (const dtkv_history_t *self)
{
    size_t bytes = 0;
    uint64_t last = 0;
    uint64_t holders = 0;
    dt_assert (!self->recording);
    dt_assert (self->first <= self->next);
    for (const dtkv_history_chunk_t *chunk = self->oldest; chunk; chunk = chunk->behind) {
        dt_assert (chunk->used <= chunk->bytes);
        dt_assert (chunk->last >= last);
        dt_assert (chunk->last <= self->next);
        dt_assert (!chunk->behind || chunk->behind->ahead == chunk);
        dt_assert (self->backlog.count > 0 ||
                   chunk->serial + 1 == (chunk->behind ? chunk->behind->serial : self->chunks_made));
        last = chunk->last;
        bytes += chunk->bytes;
        s_large_walk_t walk = {.chunk = chunk};
        while (s_next_large (&walk)) {
            holders++;
        }
        dt_assert (walk.bytes == chunk->large_bytes);
    }
    dtkv_history_images_check (&self->images, holders);
    dt_assert (bytes == self->chunk_bytes);
    uint64_t index = self->floor;
    for (uint64_t i = self->first; i < self->next; i++) {
        if (dtkv_history_is_deferred (self, i)) {
            dt_assert (index == self->backlog.removed.index);
            continue;
        }
        const dtkv_event_t *event = dtkv_history_at (self, i);
        dt_assert (event->position == i);
        dt_assert (event->index >= index);
        dt_assert (event->index > self->floor);
        dt_assert ((event->kind == DTKV_EVENT_PUT) == (event->after_bytes > 0));
        dt_assert (event->kind == DTKV_EVENT_PUT || event->before_bytes > 0);
        index = event->index;
    }
}

// --- images --------------------------------------------------------------------------------------

void dtkv_image_write (dt_buffer_t *out, const uint8_t *image, size_t bytes, bool with_value,
                       bool with_meta)
{
    if (bytes == 0) {
        msgpack_write_nil (out);
        return;
    }
    if (with_value && with_meta) {
        dt_buffer_append (out, image, bytes);
        return;
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, image, bytes);
    msgpack_cursor_array (&cursor);
    msgpack_slice_t flags = msgpack_cursor_object (&cursor, 0);
    msgpack_slice_t value = msgpack_cursor_object (&cursor, 0);
    msgpack_slice_t meta = msgpack_cursor_object (&cursor, 1);
    dt_assert (msgpack_cursor_finished (&cursor));
    msgpack_write_array (out, with_meta ? 3 : 2);
    dt_buffer_append (out, flags.data, flags.bytes);
    if (with_value) {
        dt_buffer_append (out, value.data, value.bytes);
    } else {
        msgpack_write_nil (out);
    }
    if (with_meta) {
        dt_buffer_append (out, meta.data, meta.bytes);
    }
}

bool dtkv_image_is_sound (msgpack_slice_t image)
{
    enum { META_ELEMENTS = 9 };
    if (image.bytes == 0) {
        return true;
    }
    msgpack_cursor_t cursor = dtkv_cursor_of (image.data, image.bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    msgpack_cursor_uint_max (&cursor, UINT8_MAX);
    if (!msgpack_cursor_take_nil (&cursor)) {
        msgpack_cursor_bytes (&cursor);
    }
    const uint32_t meta_elements = msgpack_cursor_array (&cursor);
    for (int i = 0; i < META_ELEMENTS; i++) {
        msgpack_cursor_uint (&cursor);
    }
    return elements == 3 && meta_elements == META_ELEMENTS && msgpack_cursor_finished (&cursor);
}

// The number at a place of an image's meta.
static uint64_t s_image_meta (const uint8_t *image, size_t bytes, unsigned place)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, image, bytes);
    msgpack_cursor_array (&cursor);
    msgpack_cursor_skip (&cursor, 0);
    msgpack_cursor_skip (&cursor, 0);
    msgpack_cursor_array (&cursor);
    for (; place > 0; place--) {
        msgpack_cursor_uint (&cursor);
    }
    return msgpack_cursor_uint (&cursor);
}

uint64_t dtkv_image_modify_index (const uint8_t *image, size_t bytes)
{
    return s_image_meta (image, bytes, 1);
}

uint64_t dtkv_image_modify_ms (const uint8_t *image, size_t bytes)
{
    return s_image_meta (image, bytes, 5);
}

uint32_t dtkv_image_flags (const uint8_t *image, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, image, bytes);
    msgpack_cursor_array (&cursor);
    return (uint32_t) msgpack_cursor_uint (&cursor);
}

uint32_t dtkv_image_group (const uint8_t *image, size_t bytes)
{
    if (!s_is_mount (image, bytes)) {
        return 0;
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, image, bytes);
    msgpack_cursor_array (&cursor);
    msgpack_cursor_skip (&cursor, 0);
    const msgpack_slice_t value = msgpack_cursor_bytes (&cursor);
    uint32_t group = 0;
    return dtkv_mount_read (value.data, value.bytes, &group) ? group : 0;
}

bool dtkv_event_is_of_mount (const dtkv_event_t *self)
{
    return s_is_mount (dtkv_event_before (self), self->before_bytes) ||
           s_is_mount (dtkv_event_after (self), self->after_bytes);
}

const dtkv_event_t *dtkv_history_next_of_mount (const dtkv_history_t *self, size_t *at)
{
    const uint64_t *positions = (const uint64_t *) self->of_mounts.data;
    while (*at < self->of_mounts.bytes / sizeof *positions) {
        const uint64_t position = positions[(*at)++];
        if (position >= self->first) {
            return dtkv_history_at (self, position);
        }
    }
    return NULL;
}

const dtkv_event_t *dtkv_history_next_unmount (const dtkv_history_t *self, msgpack_slice_t path,
                                               uint64_t index)
{
    for (uint64_t at = dtkv_history_find (self, index); at < self->next; at++) {
        const dtkv_event_t *event = dtkv_history_at (self, at);
        if (dtkv_path_is_below (path.data, path.bytes, event->path, event->path_bytes) &&
            dtkv_event_unmounted_group (event)) {
            return event;
        }
    }
    return NULL;
}

uint64_t dtkv_event_time_ms (const dtkv_event_t *self)
{
    const uint8_t *image = dtkv_event_after (self);
    return self->after_bytes > 0 && dtkv_image_modify_index (image, self->after_bytes) == self->index
               ? dtkv_image_modify_ms (image, self->after_bytes)
               : 0;
}
