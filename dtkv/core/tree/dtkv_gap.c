#include "dtkv/core/tree/dtkv_gap.h"

#include <string.h>

#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_path.h"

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

void dtkv_gap_copy (dtkv_gap_t *self, const dtkv_gap_t *other)
{
    *self = (dtkv_gap_t){.path_bytes = other->path_bytes, .first_bytes = other->first_bytes};
    dt_buffer_append (&self->bytes, other->bytes.data, other->bytes.bytes);
}

static msgpack_slice_t s_first (const dtkv_gap_t *self)
{
    return (msgpack_slice_t){self->bytes.data + self->path_bytes, self->first_bytes};
}

static msgpack_slice_t s_last (const dtkv_gap_t *self)
{
    const size_t skip = (size_t) self->path_bytes + self->first_bytes;
    return (msgpack_slice_t){self->bytes.data + skip, self->bytes.bytes - skip};
}

// The slices may point into the gap itself.
static void s_set_range (dtkv_gap_t *self, msgpack_slice_t top, msgpack_slice_t first,
                         msgpack_slice_t last)
{
    dtkv_gap_t range = {.path_bytes = (uint32_t) top.bytes, .first_bytes = (uint32_t) first.bytes};
    dt_buffer_append (&range.bytes, top.data, top.bytes);
    dt_buffer_append (&range.bytes, first.data, first.bytes);
    dt_buffer_append (&range.bytes, last.data, last.bytes);
    dtkv_gap_deinit (self);
    *self = range;
}

void dtkv_gap_widen (dtkv_gap_t *self, msgpack_slice_t path)
{
    const msgpack_slice_t top = {self->bytes.data, self->path_bytes};
    msgpack_slice_t common = top;
    while (!dtkv_path_is_below (path.data, path.bytes, common.data, common.bytes)) {
        const uint8_t *dot = memrchr (common.data, '.', common.bytes);
        common.bytes = dot ? (size_t) (dot - common.data) : 0;
    }
    const bool rises = common.bytes < top.bytes;
    if (common.bytes == path.bytes) {
        dtkv_gap_set_subtree (self, path);
    } else if (rises || self->first_bytes > 0) {
        const msgpack_slice_t name = dtkv_child_name (common.bytes, path);
        const msgpack_slice_t first = rises ? dtkv_child_name (common.bytes, top) : s_first (self);
        const msgpack_slice_t last = rises ? first : s_last (self);
        if (dtkv_slice_compare (name, first) < 0) {
            s_set_range (self, common, name, last);
        } else if (dtkv_slice_compare (name, last) > 0) {
            s_set_range (self, common, first, name);
        }
    }
}

bool dtkv_gap_concerns (const dtkv_gap_t *self, msgpack_slice_t path, uint32_t depth,
                        const dtkv_range_t *range)
{
    const msgpack_slice_t top = {self->bytes.data, self->path_bytes};
    if (!dtkv_path_is_below (path.data, path.bytes, top.data, top.bytes)) {
        if (depth == 0 || !dtkv_path_is_below (top.data, top.bytes, path.data, path.bytes)) {
            return false;
        }
        const msgpack_slice_t name = dtkv_child_name (path.bytes, top);
        return !range || dtkv_range_has (range, name.data, name.bytes);
    }
    if (self->first_bytes == 0) {
        return true;
    }
    const msgpack_slice_t first = s_first (self);
    const msgpack_slice_t last = s_last (self);
    if (path.bytes > top.bytes) {
        const msgpack_slice_t name = dtkv_child_name (top.bytes, path);
        return dtkv_slice_compare (first, name) <= 0 && dtkv_slice_compare (name, last) <= 0;
    }
    return depth > 0 && (!range || (dtkv_slice_compare (range->from, last) <= 0 &&
                                    (range->to_end || dtkv_slice_compare (first, range->to) < 0)));
}
