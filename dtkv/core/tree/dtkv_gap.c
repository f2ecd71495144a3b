#include "dtkv/core/tree/dtkv_gap.h"

#include <string.h>

#include "dtkv/core/tree/dtkv_path.h"

void dtkv_gap_deinit (dtkv_gap_t *self)
{
    dt_buffer_deinit (&self->bytes);
    *self = (dtkv_gap_t){0};
}

void dtkv_gap_set_subtree (dtkv_gap_t *self, msgpack_slice_t path)
{
    dtkv_gap_deinit (self);
    dt_buffer_append (&self->bytes, path.data, path.bytes);
    self->path_bytes = (uint32_t) path.bytes;
}

void dtkv_gap_narrow (dtkv_gap_t *self, msgpack_slice_t first, msgpack_slice_t last)
{
    dt_buffer_append (&self->bytes, first.data, first.bytes);
    dt_buffer_append (&self->bytes, last.data, last.bytes);
    self->first_bytes = (uint32_t) first.bytes;
}

void dtkv_gap_copy (dtkv_gap_t *self, const dtkv_gap_t *other)
{
    *self = (dtkv_gap_t){.path_bytes = other->path_bytes, .first_bytes = other->first_bytes};
    dt_buffer_append (&self->bytes, other->bytes.data, other->bytes.bytes);
}

// The name of the child of `top` at or below which a longer path lies.
static msgpack_slice_t s_child_name (msgpack_slice_t top, msgpack_slice_t path)
{
    const size_t skip = top.bytes ? top.bytes + 1 : 0;
    const uint8_t *name = path.data + skip;
    const uint8_t *dot = memchr (name, '.', path.bytes - skip);
    return (msgpack_slice_t){name, dot ? (size_t) (dot - name) : path.bytes - skip};
}

static int s_compare (msgpack_slice_t one, msgpack_slice_t other)
{
    return dtkv_bytes_compare (one.data, one.bytes, other.data, other.bytes);
}

bool dtkv_gap_concerns (const dtkv_gap_t *self, msgpack_slice_t path, uint32_t depth,
                        const dtkv_range_t *range)
{
    const msgpack_slice_t top = {self->bytes.data, self->path_bytes};
    if (!dtkv_path_is_below (path.data, path.bytes, top.data, top.bytes)) {
        if (depth == 0 || !dtkv_path_is_below (top.data, top.bytes, path.data, path.bytes)) {
            return false;
        }
        const msgpack_slice_t name = s_child_name (path, top);
        return !range || dtkv_range_has (range, name.data, name.bytes);
    }
    if (self->first_bytes == 0) {
        return true;
    }
    const msgpack_slice_t first = {top.data + top.bytes, self->first_bytes};
    const msgpack_slice_t last = {first.data + first.bytes,
                                  self->bytes.bytes - top.bytes - first.bytes};
    if (path.bytes > top.bytes) {
        const msgpack_slice_t name = s_child_name (top, path);
        return s_compare (first, name) <= 0 && s_compare (name, last) <= 0;
    }
    return depth > 0 && (!range || (s_compare (range->from, last) <= 0 &&
                                    (range->to_end || s_compare (first, range->to) < 0)));
}
