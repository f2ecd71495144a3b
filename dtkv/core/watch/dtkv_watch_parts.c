#include "dtkv/core/watch/dtkv_watch_parts.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/msgpack_writer.h"

// [ passed, part ... ]. Returns the number of parts.
static uint32_t s_read_head (msgpack_cursor_t *cursor, uint64_t *passed)
{
    const uint32_t count = msgpack_cursor_array (cursor) - 1;
    *passed = msgpack_cursor_uint (cursor);
    dtkv_require (cursor, count > 0 && count <= WATCH_PARTS_MAX);
    return count;
}

// [ path, group, index or nil ]
static watch_part_t s_read_part (msgpack_cursor_t *cursor)
{
    watch_part_t part = {0};
    dtkv_require (cursor, msgpack_cursor_array (cursor) == 3);
    part.path = msgpack_cursor_bytes (cursor);
    part.group = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    part.index = msgpack_cursor_take_nil (cursor)
                     ? WATCH_PART_NO_INDEX
                     : msgpack_cursor_uint_max (cursor, WATCH_PART_NO_INDEX - 1);
    return part;
}

bool watch_parts_skip (msgpack_cursor_t *cursor)
{
    uint64_t passed;
    if (msgpack_cursor_kind (cursor) != MSGPACK_KIND_ARRAY) {
        return false;
    }
    for (uint32_t left = s_read_head (cursor, &passed); left > 0 && cursor->rc == 0; left--) {
        (void) s_read_part (cursor);
    }
    return true;
}

static msgpack_slice_t s_copy (msgpack_slice_t path)
{
    return (msgpack_slice_t){path.bytes > 0 ? dt_memdup (path.data, path.bytes) : dt_zalloc (1, 1),
                             path.bytes};
}

watch_parts_t *watch_parts_new (msgpack_slice_t option, msgpack_slice_t top, uint32_t own_group)
{
    const dtkv_limits_t limits = DTKV_LIMITS_WIDEST;
    msgpack_cursor_t cursor = dtkv_cursor_of (option.data, option.bytes);
    watch_parts_t *self = dt_zalloc (1, sizeof *self);
    self->count = s_read_head (&cursor, &self->passed);
    self->items = dt_malloc (self->count * sizeof *self->items);
    bool is_valid = true;
    for (watch_part_t *part = self->items; part < self->items + self->count; part++) {
        *part = s_read_part (&cursor);
        const msgpack_slice_t path = part->path = s_copy (part->path);
        part->is_top = path.bytes == top.bytes;
        part->is_own = part->group == 0 ? part->is_top : part->group == own_group;
        is_valid = is_valid && dtkv_path_is_below (path.data, path.bytes, top.data, top.bytes) &&
                   dtkv_path_parse (&(dtkv_path_t){0}, path.data, path.bytes, &limits) == 0;
    }
    dt_assert (cursor.rc == 0);
    if (!is_valid || !watch_parts_sort (self)) {
        watch_parts_destroy (&self);
    }
    return self;
}

void watch_parts_destroy (watch_parts_t **self_p)
{
    watch_parts_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    for (uint32_t i = 0; i < self->count; i++) {
        free ((void *) self->items[i].path.data);
    }
    free (self->items);
    dt_buffer_deinit (&self->stop);
    free (self);
}

void watch_parts_add (watch_parts_t *self, msgpack_slice_t path, uint32_t group)
{
    self->items = dt_realloc (self->items, (self->count + 1) * sizeof *self->items);
    self->items[self->count++] = (watch_part_t){
        .path = s_copy (path), .group = group, .index = WATCH_PART_NO_INDEX, .is_news = true};
}

static int s_compare (const void *one, const void *other)
{
    const msgpack_slice_t a = ((const watch_part_t *) one)->path;
    const msgpack_slice_t b = ((const watch_part_t *) other)->path;
    return dtkv_path_compare (a.data, a.bytes, b.data, b.bytes);
}

// The part that holds a path, given the last one that is not after the path.
static watch_part_t *s_climb (watch_part_t *part, const uint8_t *path, size_t bytes)
{
    while (part && !dtkv_path_is_below (path, bytes, part->path.data, part->path.bytes)) {
        part = part->above;
    }
    return part;
}

bool watch_parts_sort (watch_parts_t *self)
{
    qsort (self->items, self->count, sizeof *self->items, s_compare);
    self->items[0].above = NULL;
    for (watch_part_t *part = self->items + 1; part < self->items + self->count; part++) {
        if (s_compare (part - 1, part) == 0) {
            return false;
        }
        part->above = s_climb (part - 1, part->path.data, part->path.bytes);
    }
    return true;
}

size_t watch_parts_bytes (const watch_parts_t *self)
{
    size_t bytes = sizeof *self;
    for (uint32_t i = 0; i < self->count; i++) {
        bytes += sizeof *self->items + 2 * self->items[i].path.bytes; // A handover may repeat it.
    }
    return bytes;
}

watch_part_t *watch_parts_find (const watch_parts_t *self, const uint8_t *path, size_t bytes)
{
    uint32_t low = 0;
    for (uint32_t high = self->count; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        const msgpack_slice_t other = self->items[middle].path;
        if (dtkv_path_compare (other.data, other.bytes, path, bytes) <= 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low > 0 ? s_climb (&self->items[low - 1], path, bytes) : NULL;
}

bool watch_parts_page_from (watch_parts_t *self, uint32_t position)
{
    for (; position < self->count; position++) {
        if (self->items[position].is_own) {
            self->paged = position;
            self->is_page_new = true;
            return true;
        }
    }
    return false;
}

void watch_part_write (dt_buffer_t *out, msgpack_slice_t path, uint32_t group, uint64_t index)
{
    msgpack_write_array (out, 3);
    msgpack_write_bin (out, path.data, (uint32_t) path.bytes);
    msgpack_write_uint (out, group);
    if (index == WATCH_PART_NO_INDEX) {
        msgpack_write_nil (out);
    } else {
        msgpack_write_uint (out, index);
    }
}

void watch_parts_write_news (const watch_parts_t *self, dt_buffer_t *out)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        count += self->items[i].is_news;
    }
    msgpack_write_array (out, count);
    for (const watch_part_t *part = self->items; part < self->items + self->count; part++) {
        if (part->is_news) {
            watch_part_write (out, part->path, part->group, part->index);
        }
    }
}
