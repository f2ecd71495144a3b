#include "tests/watch/watch_truth.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"

enum { SLOTS_START = 256 };

void watch_truth_init (watch_truth_t *self)
{
    *self = (watch_truth_t){.slots_count = SLOTS_START};
    self->slots = dt_zalloc (SLOTS_START, sizeof *self->slots);
    self->paths = dt_zalloc (SLOTS_START / 2, sizeof *self->paths);
}

void watch_truth_deinit (watch_truth_t *self)
{
    free (self->changes);
    free (self->paths);
    free (self->slots);
    dt_buffer_deinit (&self->bytes);
}

// --- paths ---------------------------------------------------------------------------------------

// The slot of a path, or the free one where it would go.
static uint32_t s_slot (const watch_truth_t *self, const uint8_t *path, size_t bytes)
{
    uint32_t slot = (uint32_t) dt_hash64 (bytes ? path : (const uint8_t *) "", bytes, 0);
    for (;; slot++) {
        uint32_t number = self->slots[slot & (self->slots_count - 1)];
        const watch_path_t *there = number ? &self->paths[number - 1] : NULL;
        if (!there || (there->length == bytes &&
                       memcmp (self->bytes.data + there->place, path, bytes) == 0)) {
            return slot & (self->slots_count - 1);
        }
    }
}

uint32_t watch_truth_path (const watch_truth_t *self, const uint8_t *path, size_t bytes)
{
    return self->slots[s_slot (self, path, bytes)] - 1;
}

static void s_grow_paths (watch_truth_t *self)
{
    self->slots_count *= 2;
    free (self->slots);
    self->slots = dt_zalloc (self->slots_count, sizeof *self->slots);
    self->paths = dt_realloc (self->paths, self->slots_count / 2 * sizeof *self->paths);
    for (uint32_t i = 0; i < self->paths_count; i++) {
        const watch_path_t *path = &self->paths[i];
        self->slots[s_slot (self, self->bytes.data + path->place, path->length)] = i + 1;
    }
}

static uint32_t s_add_path (watch_truth_t *self, const uint8_t *path, size_t bytes)
{
    uint32_t slot = s_slot (self, path, bytes);
    if (self->slots[slot]) {
        return self->slots[slot] - 1;
    }
    if (self->paths_count == self->slots_count / 2) {
        s_grow_paths (self);
        slot = s_slot (self, path, bytes);
    }
    self->paths[self->paths_count] =
        (watch_path_t){.place = self->bytes.bytes, .length = bytes, .last = WATCH_NOWHERE};
    dt_buffer_append (&self->bytes, path, bytes);
    self->slots[slot] = ++self->paths_count;
    return self->paths_count - 1;
}

// --- changes -------------------------------------------------------------------------------------

// Whatever the store says was there before is what the change before this one left.
static void s_check_chain (const watch_truth_t *self, const dtkv_event_t *event, size_t older)
{
    uint64_t left = 0;
    if (older != WATCH_NOWHERE && self->changes[older].after_bytes) {
        const watch_change_t *change = &self->changes[older];
        left = dtkv_image_modify_index (watch_truth_now (self, change), change->after_bytes);
    }
    uint64_t found = event->before_bytes
                         ? dtkv_image_modify_index (dtkv_event_before (event), event->before_bytes)
                         : 0;
    dt_assert (left == found);
}

static void s_take_one (watch_truth_t *self, const dtkv_event_t *event)
{
    uint32_t number = s_add_path (self, event->path, event->path_bytes);
    size_t older = self->paths[number].last;
    s_check_chain (self, event, older);
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? self->capacity * 2 : 256;
        self->changes = dt_realloc (self->changes, self->capacity * sizeof *self->changes);
    }
    if (older != WATCH_NOWHERE) {
        self->changes[older].newer = self->count;
    }
    self->paths[number].last = self->count;
    self->changes[self->count++] = (watch_change_t){
        .index = event->index,
        .kind = event->kind,
        .path = number,
        .older = older,
        .newer = WATCH_NOWHERE,
        .images = self->bytes.bytes,
        .before_bytes = event->before_bytes,
        .after_bytes = event->after_bytes,
    };
    dt_buffer_append (&self->bytes, dtkv_event_before (event), event->before_bytes);
    dt_buffer_append (&self->bytes, dtkv_event_after (event), event->after_bytes);
}

void watch_truth_take (watch_truth_t *self, const dtkv_store_t *store)
{
    const dtkv_history_t *history = dtkv_store_history (store);
    dt_assert (self->taken >= history->first);
    for (; self->taken < history->next; self->taken++) {
        s_take_one (self, dtkv_history_at (history, self->taken));
    }
    self->applied = dtkv_store_applied_index (store);
}

size_t watch_truth_after (const watch_truth_t *self, uint64_t index)
{
    size_t low = 0;
    size_t high = self->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (self->changes[middle].index > index) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

size_t watch_truth_at (const watch_truth_t *self, uint32_t path, uint64_t index)
{
    size_t at = self->paths[path].last;
    while (at != WATCH_NOWHERE && self->changes[at].index > index) {
        at = self->changes[at].older;
    }
    return at;
}
