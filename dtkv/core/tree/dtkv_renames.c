#include "dtkv/core/tree/dtkv_renames.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_path.h"

typedef struct {
    uint64_t index, position;
    size_t from_bytes, to_bytes;
    uint8_t paths[]; // The old path, and then the new one.
} s_row_t;

static s_row_t **s_rows (const dtkv_renames_t *self, size_t *count)
{
    *count = self->rows.bytes / sizeof (s_row_t *);
    return (s_row_t **) (void *) self->rows.data;
}

// Keep the rows from `first` up to but not including `end`.
static void s_keep (dtkv_renames_t *self, size_t first, size_t end)
{
    size_t count;
    s_row_t **rows = s_rows (self, &count);
    dt_assert (first <= end && end <= count);
    for (size_t i = end; i < count; i++) {
        free (rows[i]);
    }
    for (size_t i = 0; i < first; i++) {
        free (rows[i]);
    }
    self->rows.bytes = (end - first) * sizeof (s_row_t *);
    if (first > 0) {
        memmove ((void *) rows, (void *) (rows + first), self->rows.bytes);
    }
}

void dtkv_renames_deinit (dtkv_renames_t *self)
{
    s_keep (self, 0, 0);
    dt_buffer_deinit (&self->rows);
}

// How many rows begin before a position.
static size_t s_count_before (const dtkv_renames_t *self, uint64_t position)
{
    size_t low = 0, high;
    s_row_t *const *rows = s_rows (self, &high);
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (rows[middle]->position < position) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

void dtkv_renames_at (const dtkv_renames_t *self, dtkv_renames_event_t event,
                      msgpack_slice_t paths[2])
{
    size_t count;
    s_row_t *const *rows = s_rows (self, &count);
    const size_t at = s_count_before (self, event.position);
    const s_row_t *row = at < count ? rows[at] : NULL;
    if (row && row->position == event.position && row->index == event.index) {
        paths[0] = (msgpack_slice_t){row->paths, row->from_bytes};
        paths[1] = (msgpack_slice_t){row->paths + row->from_bytes, row->to_bytes};
    }
}

// Old rows go when they are half of all, so that each row is moved only a few times.
void dtkv_renames_add (dtkv_renames_t *self, dtkv_renames_event_t from, msgpack_slice_t to,
                       uint64_t oldest)
{
    const size_t end = s_count_before (self, from.position), old = s_count_before (self, oldest);
    s_keep (self, old > end / 2 ? old - 1 : 0, end);
    s_row_t *row = dt_malloc (sizeof *row + from.path.bytes + to.bytes);
    *row = (s_row_t){from.index, from.position, from.path.bytes, to.bytes};
    memcpy (row->paths, from.path.data, from.path.bytes);
    memcpy (row->paths + from.path.bytes, to.data, to.bytes);
    dt_buffer_append (&self->rows, (const void *) &row, sizeof (s_row_t *));
}

// Give an event's path its name at the other end of the last rename before it.
static bool s_translate (const dtkv_renames_t *self, dtkv_renames_event_t event, bool is_creation,
                         dt_buffer_t *other)
{
    size_t count;
    s_row_t *const *rows = s_rows (self, &count);
    const size_t end = s_count_before (self, event.position + 1);
    const s_row_t *row = end > 0 ? rows[end - 1] : NULL;
    if (!row || row->index != event.index) {
        return false;
    }
    const msgpack_slice_t ends[] = {{row->paths, row->from_bytes},
                                    {row->paths + row->from_bytes, row->to_bytes}};
    const msgpack_slice_t own = ends[is_creation];
    if (!dtkv_path_is_below (event.path.data, event.path.bytes, own.data, own.bytes)) {
        return false;
    }
    dtkv_buffer_set (other, ends[!is_creation].data, ends[!is_creation].bytes);
    dt_buffer_append (other, event.path.data + own.bytes, event.path.bytes - own.bytes);
    return true;
}

bool dtkv_renames_find (const dtkv_renames_t *self, dtkv_renames_event_t removal, dt_buffer_t *to)
{
    return s_translate (self, removal, false, to);
}

bool dtkv_renames_find_source (const dtkv_renames_t *self, dtkv_renames_event_t creation,
                               dt_buffer_t *from)
{
    return s_translate (self, creation, true, from);
}
