#include "dtkv/core/modules/topics/dtkv_facts.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/modules/topics/dtkv_words.h"

// A large table grows in steps, because an allocator may copy all of it each time.
static size_t s_bytes_for (size_t count)
{
    enum { STEP = 256 };
    return (count < STEP ? count : (count + STEP - 1) / STEP * STEP) * sizeof (dtkv_fact_t);
}

// Make room for this number of rows, which is not 0.
static void s_resize (dtkv_facts_t *self, size_t count)
{
    if (s_bytes_for (count) != s_bytes_for (self->count)) {
        self->items = dt_realloc (self->items, s_bytes_for (count));
    }
}

void dtkv_facts_clear (dtkv_facts_t *self)
{
    free (self->items);
    *self = (dtkv_facts_t){0};
}

dtkv_facts_t dtkv_facts_copy (const dtkv_facts_t *self)
{
    dtkv_facts_t copy = *self;
    copy.items = self->count ? dt_memdup (self->items, s_bytes_for (self->count)) : NULL;
    return copy;
}

// The search does not branch on its comparisons, because those of hashes cannot be predicted.
size_t dtkv_facts_before (const dtkv_facts_t *self, uint64_t id)
{
    size_t low = 0;
    for (size_t count = self->count; count > 0; count /= 2) {
        low += (self->items[low + count / 2].id < id) * (count - count / 2);
    }
    return low;
}

const dtkv_fact_t *dtkv_facts_find (const dtkv_facts_t *self, uint64_t id)
{
    const size_t at = dtkv_facts_before (self, id);
    return at < self->count && self->items[at].id == id ? &self->items[at] : NULL;
}

// `sign` is 1 or -1. The sums wrap around.
static void s_sum (dtkv_facts_t *self, dtkv_fact_t row, int64_t sign)
{
    self->total += (uint64_t) sign * row.count;
    self->digest +=
        (uint64_t) sign * dtkv_words_hash (0, (const uint64_t[]){row.id, row.at, row.count}, 3);
}

void dtkv_facts_put (dtkv_facts_t *self, dtkv_fact_t row)
{
    const size_t at = dtkv_facts_before (self, row.id);
    if (at < self->count && self->items[at].id == row.id) {
        s_sum (self, self->items[at], -1);
    } else {
        s_resize (self, self->count + 1);
        memmove (self->items + at + 1, self->items + at, (self->count++ - at) * sizeof row);
    }
    self->items[at] = row;
    s_sum (self, row, 1);
}

static void s_shrink (dtkv_facts_t *self, size_t count)
{
    if (count == 0) {
        dt_assert (self->total == 0 && self->digest == 0);
        dtkv_facts_clear (self);
    } else if (count < self->count) {
        s_resize (self, count);
        self->count = count;
    }
}

void dtkv_facts_remove (dtkv_facts_t *self, size_t from, size_t to)
{
    dt_assert (from <= to && to <= self->count);
    for (size_t i = from; i < to; i++) {
        s_sum (self, self->items[i], -1);
    }
    if (from < to) {
        memmove (self->items + from, self->items + to, (self->count - to) * sizeof *self->items);
        s_shrink (self, self->count - (to - from));
    }
}

void dtkv_facts_revise (dtkv_facts_t *self, dtkv_fact_revise_fn *revise, void *context)
{
    size_t kept = 0;
    for (size_t i = 0; i < self->count; i++) {
        const dtkv_fact_t old = self->items[i];
        dtkv_fact_t row = old;
        if (!revise (context, &row)) {
            s_sum (self, old, -1);
            continue;
        }
        dt_assert (row.id == old.id);
        if (row.at != old.at || row.count != old.count) {
            s_sum (self, old, -1);
            s_sum (self, row, 1);
        }
        self->items[kept++] = row;
    }
    s_shrink (self, kept);
}

void dtkv_facts_write (const dtkv_facts_t *self, dt_buffer_t *out)
{
    for (size_t i = 0; i < self->count; i++) {
        const dtkv_fact_t *row = &self->items[i];
        dtkv_words_write ((const uint64_t[]){row->id, row->at, row->count}, 3, out);
    }
}

bool dtkv_facts_read (dtkv_facts_t *self, const uint8_t *data, size_t count)
{
    dt_assert (self->count == 0);
    self->items = count ? dt_malloc (s_bytes_for (count)) : NULL;
    for (uint64_t words[3]; self->count < count; self->count++) {
        data = dtkv_words_read (data, words, 3);
        if (self->count > 0 && words[0] <= self->items[self->count - 1].id) {
            return false;
        }
        self->items[self->count] = (dtkv_fact_t){words[0], words[1], words[2]};
        s_sum (self, self->items[self->count], 1);
    }
    return true;
}
