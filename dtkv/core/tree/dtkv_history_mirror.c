#include "dtkv/core/tree/dtkv_history_mirror.h"

#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_copy.h"
#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_history_chunk.h"
#include "raft/session/dtkv_helpers.h"

enum { EVENTS_START = 256 };

static dtkv_history_mark_t s_mark (const dtkv_history_t *self)
{
    return (dtkv_history_mark_t){
        .first = self->first,
        .next = self->next,
        .floor = self->floor,
        .forgotten = self->forgotten,
        .gap_index = self->gap_index,
        .tied_index = self->tied_index,
        .oldest_chunk = self->oldest ? self->oldest->serial : self->chunks_made,
        .next_chunk = self->chunks_made,
    };
}

bool dtkv_history_is_past (const dtkv_history_t *self, const dtkv_history_mark_t *mark)
{
    const dtkv_history_mark_t now = s_mark (self);
    return memcmp (&now, mark, sizeof now) != 0;
}

static void s_cut_chunks (const dtkv_history_t *self, size_t count, dtkv_history_part_t *part)
{
    part->chunks = dt_malloc (count * sizeof (dtkv_history_chunk_t *));
    part->chunks_count = count;
    dtkv_history_chunk_t *chunk = self->newest;
    for (size_t i = count; i-- > 0; chunk = chunk->ahead) {
        atomic_fetch_add_explicit (&chunk->references, 1, memory_order_relaxed);
        part->chunks[i] = chunk;
        part->bytes += chunk->bytes;
    }
}

static void s_cut_events (const dtkv_history_t *self, size_t count, dtkv_history_part_t *part)
{
    part->events = dt_malloc (count * sizeof (dtkv_event_t *));
    part->events_count = count;
    part->bytes += count * sizeof (dtkv_event_t *);
    for (size_t i = 0; i < count; i++) {
        part->events[i] = dtkv_history_at (self, self->next - count + i);
    }
    for (size_t i = 0; self->images.count > 0 && i < count; i++) {
        part->bytes += dtkv_event_large_bytes (part->events[i]);
    }
    dt_copy_fence ();
}

void dtkv_history_cut (const dtkv_history_t *self, dtkv_history_mark_t *mark,
                       dtkv_history_part_t *part)
{
    dt_assert (!self->recording);
    dt_assert (mark->next <= self->next);
    dtkv_history_catch_up_to (self, UINT64_MAX);
    const dtkv_history_mark_t now = s_mark (self);
    const size_t chunks = now.next_chunk - dtkv_most (mark->next_chunk, now.oldest_chunk);
    const size_t events = now.next - dtkv_most (mark->next, now.first);
    *part = (dtkv_history_part_t){.mark = now};
    *mark = now;
    if (chunks > 0) {
        s_cut_chunks (self, chunks, part);
    }
    if (events > 0) {
        s_cut_events (self, events, part);
    }
}

void dtkv_history_part_deinit (dtkv_history_part_t *self)
{
    for (size_t i = 0; i < self->chunks_count; i++) {
        dtkv_history_chunk_release (self->chunks[i]);
    }
    free (self->chunks);
    free (self->events);
    *self = (dtkv_history_part_t){0};
}

static void s_add_chunks (dtkv_history_mirror_t *self, dtkv_history_part_t *part)
{
    const size_t size = sizeof (dtkv_history_chunk_t *);
    size_t dropped = 0;
    while (dropped < self->chunks_count &&
           self->chunks[dropped]->serial < part->mark.oldest_chunk) {
        dtkv_history_chunk_release (self->chunks[dropped++]);
    }
    if (dropped > 0) {
        self->chunks_count -= dropped;
        memmove (self->chunks, self->chunks + dropped, self->chunks_count * size);
    }
    if (part->chunks_count > 0) {
        self->chunks = dt_realloc (self->chunks, (self->chunks_count + part->chunks_count) * size);
        memcpy (self->chunks + self->chunks_count, part->chunks, part->chunks_count * size);
        self->chunks_count += part->chunks_count;
        part->chunks_count = 0;
    }
}

static void s_grow (dtkv_history_t *ring, uint64_t count)
{
    uint64_t capacity = EVENTS_START;
    while (capacity < count) {
        capacity *= 2;
    }
    const dtkv_event_t **events = dt_malloc (capacity * sizeof (dtkv_event_t *));
    for (uint64_t i = ring->first; i < ring->next; i++) {
        events[i & (capacity - 1)] = dtkv_history_at (ring, i);
    }
    free (ring->events);
    ring->events = events;
    ring->capacity = capacity;
}

void dtkv_history_mirror_add (dtkv_history_mirror_t *self, dtkv_history_part_t *part)
{
    dtkv_history_t *ring = &self->history;
    const dtkv_history_mark_t *mark = &part->mark;
    ring->first = mark->first;
    ring->next = dtkv_most (ring->next, mark->first);
    ring->floor = mark->floor;
    ring->forgotten = mark->forgotten;
    ring->gap_index = mark->gap_index;
    ring->tied_index = mark->tied_index;
    dt_assert (ring->next + part->events_count == mark->next);
    if (mark->next - mark->first > ring->capacity) {
        s_grow (ring, mark->next - mark->first);
    }
    for (size_t i = 0; i < part->events_count; i++) {
        ring->events[ring->next++ & (ring->capacity - 1)] = part->events[i];
    }
    s_add_chunks (self, part);
}

void dtkv_history_mirror_deinit (dtkv_history_mirror_t *self)
{
    for (size_t i = 0; i < self->chunks_count; i++) {
        dtkv_history_chunk_release (self->chunks[i]);
    }
    free (self->chunks);
    free (self->history.events);
    *self = (dtkv_history_mirror_t){0};
}
