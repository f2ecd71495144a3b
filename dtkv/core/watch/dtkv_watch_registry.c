#include "dtkv/core/watch/dtkv_watch_registry.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"

enum {
    HEAP_COST = 16,   // What the heap adds to an allocation.
    BUCKETS_COST = 2 * sizeof (watch_link_t *), // Of an item in a table that has just grown.
};

#define of_link(link, type, member)                                                                \
    ((type *) ((uint8_t *) (uintptr_t) (link) -offsetof (type, member)))

// --- memory --------------------------------------------------------------------------------------

size_t watch_stream_bytes (const watch_stream_t *stream)
{
    return sizeof *stream + stream->client_bytes + sizeof *stream->owner + 3 * HEAP_COST +
           2 * BUCKETS_COST;
}

size_t watch_bytes (size_t path_bytes, const dtkv_range_t *names)
{
    const size_t place = sizeof (watch_place_t) + path_bytes + HEAP_COST;
    const size_t range =
        names ? place + sizeof (watch_range_t) + names->from.bytes + names->to.bytes + HEAP_COST : 0;
    return sizeof (watch_t) + sizeof (watch_paging_t) + 2 * HEAP_COST + 3 * BUCKETS_COST + place +
           range;
}

static size_t s_watch_bytes (const watch_t *watch)
{
    const watch_place_t *place = watch->place;
    return watch_bytes (place->path_bytes, place->range ? &place->range->names : NULL);
}

const char *watch_stream_charge (watch_stream_t *stream, size_t bytes)
{
    const watch_owner_t *owner = stream->owner;
    const char *refusal =
        owner->pool ? owner->pool->take (owner->pool, owner->link.hash, bytes) : NULL;
    stream->charged += refusal ? 0 : bytes;
    return refusal;
}

const char *watch_stream_charge_paging (watch_stream_t *stream)
{
    watch_paging_t *paging = stream->paging ? stream->paging->paging : NULL;
    if (!paging || paging->cursor.capacity <= paging->charged) {
        return NULL;
    }
    const char *refusal = watch_stream_charge (stream, paging->cursor.capacity - paging->charged);
    if (!refusal) {
        paging->charged = paging->cursor.capacity;
    }
    return refusal;
}

static void s_refund (watch_stream_t *stream, size_t bytes)
{
    const watch_owner_t *owner = stream->owner;
    dt_assert (stream->charged >= bytes);
    stream->charged -= bytes;
    if (owner->pool && bytes > 0) {
        owner->pool->give (owner->pool, owner->link.hash, bytes);
    }
}

// --- lists ---------------------------------------------------------------------------------------

void watch_stream_set_ready (watch_registry_t *self, watch_stream_t *stream, bool ready)
{
    if (!ready) {
        watch_line_remove (&stream->owner->ready, &stream->ready);
    } else if (!stream->ready.next) {
        watch_line_add (&stream->owner->ready, &stream->ready, &self->ready);
    }
}

void watch_stream_prompt (watch_registry_t *self, watch_stream_t *stream)
{
    if (stream->owner->ready.queue == &self->ready) {
        watch_line_move (&stream->owner->ready, &self->prompt);
    }
}

// The two queues alternate, so that neither can starve the other.
watch_stream_t *watch_stream_next_ready (watch_registry_t *self)
{
    self->was_prompt = !watch_ring_is_empty (&self->prompt) &&
                       (!self->was_prompt || watch_ring_is_empty (&self->ready));
    watch_ring_t *link =
        watch_queue_turn (self->was_prompt ? &self->prompt : &self->ready, &self->ready);
    return link ? of_link (link, watch_stream_t, ready) : NULL;
}

watch_stream_t *watch_stream_next_awaiting (watch_registry_t *self)
{
    watch_ring_t *link = watch_queue_turn (&self->awaiting, &self->awaiting);
    if (!link) {
        return NULL;
    }
    watch_stream_t *stream = of_link (link, watch_stream_t, awaiting);
    watch_line_remove (&stream->owner->awaiting, link);
    return stream;
}

static void s_leave_ticks (watch_registry_t *self, watch_stream_t *stream)
{
    *(stream->tick_prev ? &stream->tick_prev->tick_next : &self->tick_first) = stream->tick_next;
    *(stream->tick_next ? &stream->tick_next->tick_prev : &self->tick_last) = stream->tick_prev;
    stream->tick_prev = stream->tick_next = NULL;
}

static void s_enter_ticks (watch_registry_t *self, watch_stream_t *stream)
{
    stream->tick_prev = self->tick_last;
    *(self->tick_last ? &self->tick_last->tick_next : &self->tick_first) = stream;
    self->tick_last = stream;
}

void watch_stream_set_tick (watch_registry_t *self, watch_stream_t *stream, uint64_t tick_ms)
{
    s_leave_ticks (self, stream);
    stream->tick_ms = tick_ms;
    s_enter_ticks (self, stream);
}

static void s_enter_special (watch_t **list, watch_t *watch)
{
    watch->special_prev = NULL;
    watch->special_next = *list;
    if (*list) {
        (*list)->special_prev = watch;
    }
    *list = watch;
}

static void s_leave_special (watch_t **list, watch_t *watch)
{
    *(watch->special_prev ? &watch->special_prev->special_next : list) = watch->special_next;
    if (watch->special_next) {
        watch->special_next->special_prev = watch->special_prev;
    }
    watch->special_prev = watch->special_next = NULL;
}

void watch_stream_end_replay (watch_stream_t *stream)
{
    if (stream->replaying > 0) {
        stream->replaying = 0;
        stream->replay = stream->replay % UINT32_MAX + 1;
    }
}

void watch_set_replaying (watch_t *watch, bool on)
{
    dt_assert (!watch->paging);
    watch->stream->replaying -= watch_is_replaying (watch);
    watch->stream->replaying += on;
    watch->replay = on ? watch->stream->replay : 0;
}

void watch_set_paging (watch_t *watch, bool on)
{
    if (watch->paging) {
        s_leave_special (&watch->stream->paging, watch);
        s_refund (watch->stream, watch->paging->charged);
        dt_buffer_deinit (&watch->paging->cursor);
        free (watch->paging);
        watch->paging = NULL;
    }
    if (on) {
        watch_set_replaying (watch, false);
        watch->paging = dt_zalloc (1, sizeof *watch->paging);
        s_enter_special (&watch->stream->paging, watch);
    }
}

// --- watches -------------------------------------------------------------------------------------

static uint64_t s_path_hash (const watch_registry_t *self, const uint8_t *path, size_t bytes)
{
    return dt_hash64 (path, bytes, self->seed);
}

static uint64_t s_pair_hash (const watch_stream_t *stream, uint64_t other)
{
    return dt_hash_mix (stream->by_id.hash ^ dt_hash_mix (other));
}

static uint64_t s_on_place_hash (const watch_stream_t *stream, const watch_place_t *place)
{
    return s_pair_hash (stream, (uint64_t) (uintptr_t) place);
}

watch_place_t *watch_place_find (const watch_registry_t *self, const uint8_t *path, size_t bytes)
{
    watch_link_t *link = watch_table_first (&self->places, s_path_hash (self, path, bytes));
    for (; link; link = watch_table_next (link)) {
        watch_place_t *place = of_link (link, watch_place_t, link);
        if (place->path_bytes == bytes && memcmp (place->path, path, bytes) == 0) {
            return place;
        }
    }
    return NULL;
}

watch_place_t *watch_place_find_range (const watch_registry_t *self, const uint8_t *path,
                                       size_t bytes, const dtkv_range_t *names)
{
    const watch_place_t *directory = watch_place_find (self, path, bytes);
    const watch_range_t *range = directory ? watch_ranges_find (directory->ranges, names) : NULL;
    return range ? range->place : NULL;
}

static watch_place_t *s_place_new (const uint8_t *path, size_t bytes)
{
    watch_place_t *place = dt_malloc (sizeof *place + bytes);
    *place = (watch_place_t){.path_bytes = (uint32_t) bytes};
    memcpy (place->path, path, bytes);
    return place;
}

static watch_place_t *s_place (watch_registry_t *self, const uint8_t *path, size_t bytes)
{
    watch_place_t *place = watch_place_find (self, path, bytes);
    if (!place) {
        place = s_place_new (path, bytes);
        if (bytes > self->path_bytes_max || self->places.count == 0) {
            self->path_bytes_max = bytes;
        }
        watch_table_insert (&self->places, &place->link, s_path_hash (self, path, bytes));
    }
    return place;
}

static void s_copy (uint8_t *place, msgpack_slice_t bytes)
{
    if (bytes.bytes) {
        memcpy (place, bytes.data, bytes.bytes);
    }
}

// The place of a range; its names stand behind it in one allocation.
static watch_place_t *s_range_place (const watch_registry_t *self, watch_place_t *directory,
                                     const dtkv_range_t *names)
{
    watch_range_t *range = watch_ranges_find (directory->ranges, names);
    if (range) {
        return range->place;
    }
    range = dt_malloc (sizeof *range + names->from.bytes + names->to.bytes);
    uint8_t *from = (uint8_t *) (range + 1);
    uint8_t *to = from + names->from.bytes;
    s_copy (from, names->from);
    s_copy (to, names->to);
    *range = (watch_range_t){
        .names = {{from, names->from.bytes}, {to, names->to.bytes}, names->to_end},
        .place = s_place_new (directory->path, directory->path_bytes),
        .directory = directory,
        .priority = dt_hash64 (from, names->from.bytes + names->to.bytes, self->seed),
    };
    range->place->range = range;
    watch_ranges_insert (&directory->ranges, range);
    return range->place;
}

// Free a place that nobody watches any more, and so its directory's if it is a range.
static void s_release_place (watch_registry_t *self, watch_place_t *place)
{
    if (place->first || place->ranges) {
        return;
    }
    watch_range_t *range = place->range;
    if (range) {
        watch_ranges_remove (&range->directory->ranges, range);
        s_release_place (self, range->directory);
        free (range);
    } else {
        watch_table_remove (&self->places, &place->link);
    }
    free (place);
}

watch_t *watch_new (watch_registry_t *self, watch_stream_t *stream, const uint8_t *path,
                    size_t bytes, const dtkv_range_t *names, const watch_t *like)
{
    watch_place_t *place = s_place (self, path, bytes);
    watch_t *watch = dt_zalloc (1, sizeof *watch);
    *watch = (watch_t){
        .stream = stream,
        .place = names ? s_range_place (self, place, names) : place,
        .id = like->id,
        .after = like->after,
        .depth = like->depth,
        .filters = like->filters,
        .latest = like->latest,
        .falls_back = like->falls_back,
        .follows = like->follows,
        .reports_moves = like->reports_moves,
        .pieces = like->pieces,
    };
    watch->place_next = watch->place->first;
    if (watch->place_next) {
        watch->place_next->place_prev = watch;
    }
    watch->place->first = watch;
    watch->place->count++;
    watch->stream_next = stream->first;
    if (stream->first) {
        stream->first->stream_prev = watch;
    }
    stream->first = watch;
    stream->count++;
    stream->owner->watches++;
    watch_table_insert (&self->ids, &watch->by_id, s_pair_hash (stream, watch->id));
    watch_table_insert (&self->watches, &watch->by_place, s_on_place_hash (stream, watch->place));
    return watch;
}

watch_t *watch_find (const watch_registry_t *self, const watch_stream_t *stream, uint32_t id)
{
    watch_link_t *link = watch_table_first (&self->ids, s_pair_hash (stream, id));
    for (; link; link = watch_table_next (link)) {
        watch_t *watch = of_link (link, watch_t, by_id);
        if (watch->stream == stream && watch->id == id) {
            return watch;
        }
    }
    return NULL;
}

watch_t *watch_on_place (const watch_registry_t *self, const watch_stream_t *stream,
                         const watch_place_t *place, const watch_t *from)
{
    watch_link_t *link = from ? watch_table_next (&from->by_place)
                              : watch_table_first (&self->watches, s_on_place_hash (stream, place));
    for (; link; link = watch_table_next (link)) {
        watch_t *watch = of_link (link, watch_t, by_place);
        if (watch->stream == stream && watch->place == place) {
            return watch;
        }
    }
    return NULL;
}

void watch_destroy (watch_registry_t *self, watch_t **watch_p)
{
    watch_t *watch = *watch_p;
    watch_stream_t *stream = watch->stream;
    watch_place_t *place = watch->place;
    *watch_p = NULL;
    watch_set_paging (watch, false);
    watch_set_replaying (watch, false);
    for (int i = 0; i < WATCH_SWEEPS; i++) {
        stream->sweeps[i] = stream->sweeps[i] == watch ? watch->stream_next : stream->sweeps[i];
    }
    if (watch->pieces) { // Its client gives up the entry that it has only a part of.
        stream->mid_entry = false;
        stream->open_entry = 0;
    }
    if (stream->parts) {
        s_refund (stream, stream->parts->charged);
        watch_parts_destroy (&stream->parts);
    }
    watch_table_remove (&self->ids, &watch->by_id);
    watch_table_remove (&self->watches, &watch->by_place);
    *(watch->stream_prev ? &watch->stream_prev->stream_next : &stream->first) = watch->stream_next;
    if (watch->stream_next) {
        watch->stream_next->stream_prev = watch->stream_prev;
    }
    stream->count--;
    stream->owner->watches--;
    s_refund (stream, s_watch_bytes (watch));
    *(watch->place_prev ? &watch->place_prev->place_next : &place->first) = watch->place_next;
    if (watch->place_next) {
        watch->place_next->place_prev = watch->place_prev;
    }
    place->count--;
    s_release_place (self, place);
    free (watch);
}

// --- streams -------------------------------------------------------------------------------------

void watch_registry_init (watch_registry_t *self, uint64_t seed, dtkv_watch_pool_t *pool)
{
    *self = (watch_registry_t){.seed = seed, .pool = pool};
    watch_ring_init (&self->prompt);
    watch_ring_init (&self->ready);
    watch_ring_init (&self->awaiting);
    watch_ring_init (&self->closed);
}

void watch_registry_deinit (watch_registry_t *self)
{
    dt_assert (self->streams.count == 0);
    dt_assert (self->places.count == 0);
    free (self->places.buckets);
    free (self->ids.buckets);
    free (self->watches.buckets);
    free (self->streams.buckets);
    free (self->owners.buckets);
}

static uint64_t s_stream_hash (uint64_t id)
{
    return dt_hash_mix (id);
}

static watch_owner_t *s_owner (watch_registry_t *self, uint64_t number)
{
    watch_link_t *link = watch_table_first (&self->owners, number);
    if (link) {
        return of_link (link, watch_owner_t, link);
    }
    watch_owner_t *owner = dt_zalloc (1, sizeof *owner);
    owner->pool = self->pool;
    watch_table_insert (&self->owners, &owner->link, number);
    return owner;
}

watch_stream_t *watch_stream_new (watch_registry_t *self, uint64_t id, const void *client,
                                  size_t client_bytes, uint64_t owner)
{
    watch_stream_t *stream = dt_zalloc (1, sizeof *stream);
    stream->owner = s_owner (self, owner);
    stream->owner->streams++;
    stream->id = id;
    stream->client = dt_malloc (client_bytes + 1);
    memcpy (stream->client, client, client_bytes);
    stream->client_bytes = client_bytes;
    stream->client_hash = dt_hash64 (client, client_bytes, self->seed);
    stream->replay = 1;
    watch_table_insert (&self->streams, &stream->by_id, s_stream_hash (id));
    s_enter_ticks (self, stream);
    return stream;
}

watch_stream_t *watch_stream_find (const watch_registry_t *self, uint64_t id)
{
    watch_link_t *link = watch_table_first (&self->streams, s_stream_hash (id));
    for (; link; link = watch_table_next (link)) {
        watch_stream_t *stream = of_link (link, watch_stream_t, by_id);
        if (stream->id == id) {
            return stream;
        }
    }
    return NULL;
}

void watch_stream_close (watch_registry_t *self, watch_stream_t *stream)
{
    s_leave_ticks (self, stream);
    watch_table_remove (&self->streams, &stream->by_id);
    watch_line_remove (&stream->owner->awaiting, &stream->awaiting);
    watch_ring_insert (&self->closed, &stream->closed);
    watch_stream_set_ready (self, stream, true);
}

watch_stream_t *watch_stream_find_closed (const watch_registry_t *self)
{
    return watch_ring_is_empty (&self->closed) ? NULL
                                               : of_link (self->closed.next, watch_stream_t, closed);
}

void watch_stream_destroy (watch_registry_t *self, watch_stream_t **stream_p)
{
    watch_stream_t *stream = *stream_p;
    *stream_p = NULL;
    if (!stream->closed.next) {
        watch_stream_close (self, stream);
    }
    while (stream->first) {
        watch_t *watch = stream->first;
        watch_destroy (self, &watch);
    }
    watch_stream_set_ready (self, stream, false);
    watch_ring_remove (&stream->closed);
    s_refund (stream, stream->charged);
    if (--stream->owner->streams == 0) {
        watch_table_remove (&self->owners, &stream->owner->link);
        free (stream->owner);
    }
    dt_buffer_deinit (&stream->ended);
    dt_buffer_deinit (&stream->resyncs);
    free (stream->client);
    free (stream);
}

// --- check ---------------------------------------------------------------------------------------

static void s_check_stream (const watch_registry_t *self, const watch_stream_t *stream)
{
    uint64_t count = 0;
    uint64_t replaying = 0;
    uint64_t bytes = watch_stream_bytes (stream);
    for (const watch_t *watch = stream->first; watch; watch = watch->stream_next) {
        count++;
        bytes += s_watch_bytes (watch) + (watch->paging ? watch->paging->charged : 0);
        dt_assert (watch->stream == stream);
        dt_assert (watch_find (self, stream, watch->id) == watch);
        const watch_place_t *place = watch->place;
        dt_assert (place == (place->range
                                 ? watch_place_find_range (self, place->path, place->path_bytes,
                                                           &place->range->names)
                                 : watch_place_find (self, place->path, place->path_bytes)));
        dt_assert (!watch->paging || !watch_is_replaying (watch));
        replaying += watch_is_replaying (watch);
    }
    dt_assert (count == stream->count);
    dt_assert (bytes + (stream->parts ? stream->parts->charged : 0) == stream->charged);
    dt_assert (watch_table_first (&self->owners, stream->owner->link.hash) == &stream->owner->link);
    dt_assert (replaying == stream->replaying);
    for (int i = 0; i < WATCH_SWEEPS; i++) {
        dt_assert (!stream->sweeps[i] || stream->sweeps[i]->stream == stream);
    }
    for (const watch_t *watch = stream->paging; watch; watch = watch->special_next) {
        dt_assert (watch->paging);
        dt_assert (watch->stream == stream);
    }
    dt_assert (!stream->replaying || stream->scanning);
    dt_assert (!stream->scanning || stream->pending_count == 0);
    dt_assert (stream->pending_count <= WATCH_PENDING_MAX);
    dt_assert (stream->acked <= stream->seq);
    dt_assert (stream->seq - stream->acked <= WATCH_UNACKED_MAX);
}

void watch_registry_check (const watch_registry_t *self)
{
    uint64_t streams = 0;
    uint64_t watches = 0;
    uint64_t tick_ms = 0;
    for (const watch_stream_t *stream = self->tick_first; stream; stream = stream->tick_next) {
        dt_assert (stream->tick_ms >= tick_ms);
        tick_ms = stream->tick_ms;
        streams++;
        watches += stream->count;
        s_check_stream (self, stream);
    }
    for (uint64_t i = 0; i < self->places.used; i++) {
        for (const watch_link_t *link = self->places.buckets[i]; link; link = link->next) {
            const watch_place_t *place = of_link (link, watch_place_t, link);
            dt_assert (place->first || watch_ranges_check (place->ranges) > 0);
        }
    }
    dt_assert (streams == self->streams.count);
    for (const watch_ring_t *link = self->closed.next; link != &self->closed; link = link->next) {
        const watch_stream_t *stream = of_link (link, watch_stream_t, closed);
        dt_assert (stream->ready.next);
        streams++;
        watches += stream->count;
        s_check_stream (self, stream);
    }
    dt_assert (watches == self->watches.count);
    dt_assert (watches == self->ids.count);
    dt_assert (self->places.count <= watches);
    for (uint64_t i = 0; i < self->owners.used; i++) {
        for (const watch_link_t *link = self->owners.buckets[i]; link; link = link->next) {
            const watch_owner_t *owner = of_link (link, watch_owner_t, link);
            dt_assert (owner->streams > 0);
            streams -= owner->streams;
            watches -= owner->watches;
        }
    }
    dt_assert (streams == 0);
    dt_assert (watches == 0);
}
