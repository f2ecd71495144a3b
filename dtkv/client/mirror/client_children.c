#include "dtkv/client/mirror/client_children.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/mirror/client_tree.h"

enum { CHUNK_VALUES_MAX = 256 };

static client_chunk_t *s_chunk_new (const dt_value_t *values, size_t count)
{
    client_chunk_t *self = dt_zalloc (1, sizeof *self + count * sizeof *values);
    atomic_init (&self->references, 1);
    self->count = count;
    memcpy (self->values, values, count * sizeof *values);
    return self;
}

static void s_chunk_release (client_chunk_t *self)
{
    if (atomic_fetch_sub (&self->references, 1) == 1) {
        for (size_t i = 0; i < self->count; i++) {
            client_entry_release (self->values[i].entry);
        }
        free (self);
    }
}

void client_children_share (client_children_t *self, const client_children_t *other)
{
    *self = *other;
    self->runs = dt_memdup (other->runs, other->run_count * sizeof *other->runs);
    for (size_t i = 0; i < self->run_count; i++) {
        dt_assert (self->runs[i].chunk->is_sealed);
        atomic_fetch_add (&self->runs[i].chunk->references, 1);
    }
}

void client_children_deinit (client_children_t *self)
{
    for (size_t i = 0; i < self->run_count; i++) {
        s_chunk_release (self->runs[i].chunk);
    }
    free (self->runs);
}

// The last run that begins at or before a position.
static client_run_t *s_run (const client_children_t *self, size_t position)
{
    size_t low = 0;
    for (size_t high = self->run_count; high - low > 1;) {
        const size_t middle = low + (high - low) / 2;
        *(self->runs[middle].start <= position ? &low : &high) = middle;
    }
    return &self->runs[low];
}

static client_run_t *s_own_run (client_children_t *self, size_t position)
{
    client_run_t *run = s_run (self, position);
    client_chunk_t *old = run->chunk;
    if (old->is_sealed) {
        run->chunk = s_chunk_new (old->values, old->count);
        for (size_t i = 0; i < old->count; i++) {
            atomic_fetch_add (&old->values[i].entry->references, 1);
        }
        s_chunk_release (old);
    }
    return run;
}

dt_value_t *client_children_at (const client_children_t *self, size_t position)
{
    dt_assert (position < self->count);
    const client_run_t *run = s_run (self, position);
    return &run->chunk->values[position - run->start];
}

dt_value_t *client_children_own (client_children_t *self, size_t position)
{
    (void) s_own_run (self, position);
    return client_children_at (self, position);
}

static void s_add_run (client_children_t *self, size_t at, client_run_t run)
{
    self->runs = dt_realloc (self->runs, (self->run_count + 1) * sizeof run);
    memmove (self->runs + at + 1, self->runs + at, (self->run_count++ - at) * sizeof run);
    self->runs[at] = run;
}

// A run has gained or lost a child.
static void s_count (client_children_t *self, client_run_t *run, int change)
{
    self->count += (size_t) change;
    run->chunk->count += (size_t) change;
    while (++run < self->runs + self->run_count) {
        run->start += (size_t) change;
    }
}

dt_value_t *client_children_insert (client_children_t *self, size_t position)
{
    if (self->count == 0) {
        s_add_run (self, 0, (client_run_t){s_chunk_new (&(dt_value_t){0}, 0), 0});
    }
    client_run_t *run = s_own_run (self, position);
    client_chunk_t *chunk = run->chunk =
        dt_realloc (run->chunk, sizeof *chunk + (run->chunk->count + 1) * sizeof (dt_value_t));
    dt_value_t *child = &chunk->values[position - run->start];
    memmove (child + 1, child, (run->start + chunk->count - position) * sizeof *child);
    *child = (dt_value_t){0};
    s_count (self, run, 1);
    if (chunk->count > CHUNK_VALUES_MAX) {
        const size_t kept = chunk->count / 2;
        const client_run_t rest = {s_chunk_new (chunk->values + kept, chunk->count - kept),
                                   run->start + kept};
        chunk->count = kept;
        s_add_run (self, (size_t) (run - self->runs) + 1, rest);
    }
    return client_children_at (self, position);
}

void client_children_remove (client_children_t *self, size_t position)
{
    client_run_t *run = s_run (self, position);
    dt_assert (!run->chunk->is_sealed);
    s_count (self, run, -1);
    dt_value_t *child = &run->chunk->values[position - run->start];
    memmove (child, child + 1, (run->start + run->chunk->count - position) * sizeof *child);
    if (run->chunk->count == 0) {
        s_chunk_release (run->chunk);
        memmove (run, run + 1, (size_t) (self->runs + --self->run_count - run) * sizeof *run);
    }
}
