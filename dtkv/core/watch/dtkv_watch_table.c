#include "dtkv/core/watch/dtkv_watch_table.h"

#include "base/dt_memory.h"

enum {
    BUCKETS_MIN = 16,
    SPARSE = 2, // The table shrinks while it has more than this many buckets for each item.
};

// A bucket of the upper half that is not in use yet is still part of its twin in the lower half.
static watch_link_t **s_bucket (const watch_table_t *self, uint64_t hash)
{
    const uint64_t at = hash & (self->capacity - 1);
    return &self->buckets[at < self->used ? at : at - self->capacity / 2];
}

static void s_set_capacity (watch_table_t *self, uint64_t capacity)
{
    self->buckets = dt_realloc (self->buckets, capacity * sizeof (watch_link_t *));
    self->capacity = capacity;
}

static void s_split (watch_table_t *self)
{
    if (self->used == self->capacity) {
        s_set_capacity (self, 2 * self->capacity);
    }
    const uint64_t half = self->capacity / 2;
    watch_link_t **ends[] = {&self->buckets[self->used - half], &self->buckets[self->used]};
    for (watch_link_t *link = *ends[0]; link; link = link->next) {
        const int side = (link->hash & half) != 0;
        *ends[side] = link;
        ends[side] = &link->next;
    }
    *ends[0] = *ends[1] = NULL;
    self->used++;
}

static void s_merge (watch_table_t *self)
{
    const uint64_t half = self->capacity / 2;
    self->used--;
    watch_link_t **end = &self->buckets[self->used - half];
    while (*end) {
        end = &(*end)->next;
    }
    *end = self->buckets[self->used];
    if (self->used == half) {
        s_set_capacity (self, half);
    }
}

void watch_table_insert (watch_table_t *self, watch_link_t *link, uint64_t hash)
{
    if (self->capacity == 0) {
        self->buckets = dt_zalloc (BUCKETS_MIN, sizeof (watch_link_t *));
        self->capacity = self->used = BUCKETS_MIN;
    } else if (self->count == self->used) {
        s_split (self);
    }
    watch_link_t **bucket = s_bucket (self, hash);
    link->hash = hash;
    link->next = *bucket;
    *bucket = link;
    self->count++;
}

void watch_table_remove (watch_table_t *self, const watch_link_t *link)
{
    watch_link_t **place = s_bucket (self, link->hash);
    while (*place != link) {
        place = &(*place)->next;
    }
    *place = link->next;
    self->count--;
    // Nobody is charged for the buckets of items that are gone.
    while (self->used > BUCKETS_MIN && self->used > SPARSE * self->count) {
        s_merge (self);
    }
}

static watch_link_t *s_find (watch_link_t *link, uint64_t hash)
{
    while (link && link->hash != hash) {
        link = link->next;
    }
    return link;
}

watch_link_t *watch_table_first (const watch_table_t *self, uint64_t hash)
{
    return self->count > 0 ? s_find (*s_bucket (self, hash), hash) : NULL;
}

watch_link_t *watch_table_next (const watch_link_t *link)
{
    return s_find (link->next, link->hash);
}
