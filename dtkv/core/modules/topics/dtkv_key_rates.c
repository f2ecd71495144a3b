#include "dtkv/core/modules/topics/dtkv_key_rates.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/modules/topics/dtkv_words.h"
#include "transport/protocol/protocol_queue.h"

enum { PART_SHIFT = 54, UNDIVIDED_MAX = 8192 };

static dtkv_key_rates_part_t *s_part_of (const dtkv_key_rates_t *self, uint64_t id)
{
    return &self->parts[self->part_count > 1 ? id >> PART_SHIFT : 0];
}

static bool s_is_before (uint64_t at, uint64_t other)
{
    return (int64_t) (at - other) < 0;
}

static void s_find_oldest (dtkv_key_rates_part_t *part)
{
    for (size_t i = 0; i < part->rows.count; i++) {
        if (i == 0 || s_is_before (part->rows.items[i].at, part->oldest)) {
            part->oldest = part->rows.items[i].at;
        }
    }
}

// `sign` is -1 before a part changes, and 1 afterwards.
static void s_sum (dtkv_key_rates_t *self, const dtkv_key_rates_part_t *part, int64_t sign)
{
    self->count += (size_t) sign * part->rows.count;
    self->digest += (uint64_t) sign * part->rows.digest;
}

static void s_put (dtkv_key_rates_t *self, dtkv_fact_t row)
{
    dtkv_key_rates_part_t *part = s_part_of (self, row.id);
    const dtkv_fact_t *old = dtkv_facts_find (&part->rows, row.id);
    const bool was_oldest = old && old->at == part->oldest;
    s_sum (self, part, -1);
    dtkv_facts_put (&part->rows, row);
    s_sum (self, part, 1);
    if (part->rows.count == 1 || s_is_before (row.at, part->oldest)) {
        part->oldest = row.at;
    } else if (was_oldest) {
        s_find_oldest (part);
    }
}

static void s_rebuild (dtkv_key_rates_t *self, size_t part_count)
{
    dtkv_key_rates_t old = *self;
    *self = (dtkv_key_rates_t){dt_zalloc (part_count, sizeof *self->parts), part_count, 0, 0};
    for (size_t i = 0; i < old.part_count; i++) {
        for (size_t j = 0; j < old.parts[i].rows.count; j++) {
            s_put (self, old.parts[i].rows.items[j]);
        }
    }
    dt_assert (self->digest == old.digest);
    dtkv_key_rates_clear (&old);
}

void dtkv_key_rates_clear (dtkv_key_rates_t *self)
{
    for (size_t i = 0; i < self->part_count; i++) {
        dtkv_facts_clear (&self->parts[i].rows);
    }
    free (self->parts);
    *self = (dtkv_key_rates_t){0};
}

dtkv_key_rates_t dtkv_key_rates_copy (const dtkv_key_rates_t *self)
{
    dtkv_key_rates_t copy = *self;
    if (self->parts) {
        copy.parts = dt_memdup (self->parts, self->part_count * sizeof *self->parts);
        for (size_t i = 0; i < self->part_count; i++) {
            copy.parts[i].rows = dtkv_facts_copy (&self->parts[i].rows);
        }
    }
    return copy;
}

const dtkv_fact_t *dtkv_key_rates_find (const dtkv_key_rates_t *self, uint64_t id)
{
    return self->count > 0 ? dtkv_facts_find (&s_part_of (self, id)->rows, id) : NULL;
}

void dtkv_key_rates_put (dtkv_key_rates_t *self, dtkv_fact_t row)
{
    const size_t part_count = self->count < UNDIVIDED_MAX ? 1 : DTKV_KEY_RATES_PARTS;
    if (self->part_count < part_count) {
        s_rebuild (self, part_count);
    }
    s_put (self, row);
}

void dtkv_key_rates_remove (dtkv_key_rates_t *self, uint64_t id)
{
    if (dtkv_key_rates_find (self, id)) {
        dtkv_key_rates_part_t *part = s_part_of (self, id);
        const size_t at = dtkv_facts_before (&part->rows, id);
        s_sum (self, part, -1);
        dtkv_facts_remove (&part->rows, at, at + 1);
        s_sum (self, part, 1);
        s_find_oldest (part);
    }
}

static void s_revise (dtkv_key_rates_t *self, dtkv_key_rates_part_t *part,
                      dtkv_fact_revise_fn *revise, void *context)
{
    s_sum (self, part, -1);
    dtkv_facts_revise (&part->rows, revise, context);
    s_sum (self, part, 1);
    s_find_oldest (part);
}

void dtkv_key_rates_revise (dtkv_key_rates_t *self, dtkv_fact_revise_fn *revise, void *context)
{
    for (size_t i = 0; i < self->part_count; i++) {
        s_revise (self, &self->parts[i], revise, context);
    }
}

// The digest chooses where to begin, so each part gets its turn without a stored position.
void dtkv_key_rates_revise_old (dtkv_key_rates_t *self, uint64_t until, dtkv_fact_revise_fn *revise,
                                void *context)
{
    const size_t first = self->digest % DTKV_KEY_RATES_PARTS;
    for (size_t i = 0, rows = 0; i < self->part_count && rows < PROTOCOL_LIMITED_KEYS_MAX; i++) {
        dtkv_key_rates_part_t *part = &self->parts[(first + i) % self->part_count];
        if (part->rows.count > 0 && !s_is_before (until, part->oldest)) {
            rows += part->rows.count;
            s_revise (self, part, revise, context);
        }
    }
    if (self->part_count > 1 && self->count < UNDIVIDED_MAX / 4) {
        s_rebuild (self, 1);
    }
}

uint64_t dtkv_key_rates_oldest (const dtkv_key_rates_t *self)
{
    const dtkv_key_rates_part_t *oldest = NULL;
    for (size_t i = 0; i < self->part_count; i++) {
        const dtkv_key_rates_part_t *part = &self->parts[i];
        if (part->rows.count > 0 && (!oldest || s_is_before (part->oldest, oldest->oldest))) {
            oldest = part;
        }
    }
    dt_assert (oldest);
    return oldest->oldest;
}

bool dtkv_key_rates_is_large (const dtkv_key_rates_t *self)
{
    return self->count > PROTOCOL_LIMITED_KEYS_MAX;
}

dtkv_facts_t dtkv_key_rates_part (const dtkv_key_rates_t *self, size_t part)
{
    dt_assert (part < DTKV_KEY_RATES_PARTS);
    const uint64_t first = (uint64_t) part << PART_SHIFT;
    const uint64_t end = (uint64_t) (part + 1) << PART_SHIFT; // It is 0 after the last part.
    if (self->count == 0) {
        return (dtkv_facts_t){0};
    }
    const dtkv_facts_t *rows = &s_part_of (self, first)->rows;
    const size_t from = dtkv_facts_before (rows, first);
    const size_t to = end ? dtkv_facts_before (rows, end) : rows->count;
    return (dtkv_facts_t){.items = from < to ? rows->items + from : NULL, .count = to - from};
}

void dtkv_key_rates_write (const dtkv_key_rates_t *self, dt_buffer_t *out)
{
    for (size_t i = 0; i < self->part_count; i++) {
        dtkv_facts_write (&self->parts[i].rows, out);
    }
}

bool dtkv_key_rates_read (dtkv_key_rates_t *self, const uint8_t *data, size_t count)
{
    dt_assert (self->count == 0);
    for (uint64_t words[3], last = 0; self->count < count; last = words[0]) {
        data = dtkv_words_read (data, words, 3);
        if (self->count > 0 && words[0] <= last) {
            return false;
        }
        dtkv_key_rates_put (self, (dtkv_fact_t){words[0], words[1], words[2]});
    }
    return true;
}
