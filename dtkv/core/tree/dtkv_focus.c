#include "dtkv/core/tree/dtkv_focus.h"

#include <stdlib.h>
#include <string.h>

#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/protocol_types.h"

typedef struct {
    uint64_t index, wall_ms, writer;
    size_t text; // Where the name and the message begin in `texts`.
    uint32_t name_bytes, message_bytes;
} s_row_t;

void dtkv_focus_deinit (dtkv_focus_t *self)
{
    for (uint32_t i = 0; i < self->count; i++) {
        dt_buffer_deinit (&self->paths[i]);
    }
    dt_buffer_deinit (&self->writes);
    dt_buffer_deinit (&self->texts);
    *self = (dtkv_focus_t){0};
}

// --- paths ---------------------------------------------------------------------------------------

static bool s_is_below (msgpack_slice_t path, msgpack_slice_t top)
{
    return dtkv_path_is_below (path.data, path.bytes, top.data, top.bytes);
}

static msgpack_slice_t s_parent (msgpack_slice_t path)
{
    const uint8_t *dot = path.bytes > 0 ? memrchr (path.data, '.', path.bytes) : NULL;
    return (msgpack_slice_t){path.data, dot ? (size_t) (dot - path.data) : 0};
}

static void s_remove (dtkv_focus_t *self, uint32_t at)
{
    dt_buffer_deinit (&self->paths[at]);
    memmove (self->paths + at, self->paths + at + 1, (--self->count - at) * sizeof *self->paths);
    self->paths[self->count] = (dt_buffer_t){0};
}

// Put a subtree in the place of those below it. The path may point into one of them.
static void s_cover (dtkv_focus_t *self, msgpack_slice_t path)
{
    dt_buffer_t top = {};
    dt_buffer_append (&top, path.data, path.bytes);
    for (uint32_t i = self->count; i-- > 0;) {
        if (s_is_below (dtkv_slice_of (&self->paths[i]), dtkv_slice_of (&top))) {
            s_remove (self, i);
        }
    }
    self->paths[self->count++] = top;
}

// The longest path that has two of the subtrees below it.
static msgpack_slice_t s_deepest_fork (const dtkv_focus_t *self)
{
    msgpack_slice_t deepest = {};
    for (uint32_t i = 0; i < self->count; i++) {
        for (uint32_t j = 0; j < i; j++) {
            msgpack_slice_t above = dtkv_slice_of (&self->paths[i]);
            while (above.bytes > deepest.bytes &&
                   !s_is_below (dtkv_slice_of (&self->paths[j]), above)) {
                above = s_parent (above);
            }
            deepest = above.bytes > deepest.bytes ? above : deepest;
        }
    }
    return deepest;
}

void dtkv_focus_add (dtkv_focus_t *self, msgpack_slice_t path)
{
    if (dtkv_focus_has_subtree (self, path)) {
        return;
    }
    const msgpack_slice_t parent = s_parent (path);
    for (uint32_t i = 0; i < self->count && parent.bytes > 0; i++) {
        if (dtkv_slice_compare (s_parent (dtkv_slice_of (&self->paths[i])), parent) == 0) {
            path = parent;
        }
    }
    s_cover (self, path);
    if (self->count > DTKV_FOCUS_PATHS_MAX) {
        s_cover (self, s_deepest_fork (self));
    }
}

void dtkv_focus_copy (dtkv_focus_t *self, const dtkv_focus_t *other)
{
    for (; self->count < other->count; self->count++) {
        const dt_buffer_t *path = &other->paths[self->count];
        dt_buffer_append (&self->paths[self->count], path->data, path->bytes);
    }
}

bool dtkv_focus_has_subtree (const dtkv_focus_t *self, msgpack_slice_t path)
{
    const bool is_types = protocol_types_is_path (path.data, path.bytes);
    for (uint32_t i = 0; i < self->count; i++) {
        const msgpack_slice_t top = dtkv_slice_of (&self->paths[i]);
        if (s_is_below (path, top) || (is_types && s_is_below (top, s_parent (path)))) {
            return true;
        }
    }
    return false;
}

bool dtkv_focus_meets (const dtkv_focus_t *self, msgpack_slice_t path)
{
    for (uint32_t i = 0; i < self->count; i++) {
        if (s_is_below (dtkv_slice_of (&self->paths[i]), path)) {
            return true;
        }
    }
    return dtkv_focus_has_subtree (self, path);
}

// --- writes --------------------------------------------------------------------------------------

void dtkv_focus_note (dtkv_focus_t *self, const dtkv_focus_write_t *write)
{
    const s_row_t row = {write->index,
                         write->wall_ms,
                         write->writer,
                         self->texts.bytes,
                         (uint32_t) write->name.bytes,
                         (uint32_t) write->message.bytes};
    dt_buffer_append (&self->writes, &row, sizeof row);
    dt_buffer_append (&self->texts, write->name.data, write->name.bytes);
    dt_buffer_append (&self->texts, write->message.data, write->message.bytes);
}

static int s_compare (const void *index, const void *row)
{
    const uint64_t one = *(const uint64_t *) index, other = ((const s_row_t *) row)->index;
    return (one > other) - (one < other);
}

dtkv_focus_write_t dtkv_focus_find (const dtkv_focus_t *self, uint64_t index)
{
    const size_t count = self->writes.bytes / sizeof (s_row_t);
    const s_row_t *row =
        count > 0 ? bsearch (&index, self->writes.data, count, sizeof *row, s_compare) : NULL;
    const uint8_t *text =
        row && self->texts.data ? self->texts.data + row->text : (const uint8_t *) "";
    return row ? (dtkv_focus_write_t){index,
                                      row->wall_ms,
                                      row->writer,
                                      {text, row->name_bytes},
                                      {text + row->name_bytes, row->message_bytes}}
               : (dtkv_focus_write_t){.index = index, .name = {text, 0}, .message = {text, 0}};
}

void dtkv_focus_trim (dtkv_focus_t *self, uint64_t index)
{
    const s_row_t *rows = (const s_row_t *) (const void *) self->writes.data;
    const size_t count = self->writes.bytes / sizeof *rows;
    if (count == 0 || rows[count / 2].index > index) {
        return;
    }
    dtkv_focus_t kept = {};
    for (size_t i = count / 2; i < count; i++) {
        if (rows[i].index > index) {
            const dtkv_focus_write_t write = dtkv_focus_find (self, rows[i].index);
            dtkv_focus_note (&kept, &write);
        }
    }
    dt_buffer_deinit (&self->writes);
    dt_buffer_deinit (&self->texts);
    self->writes = kept.writes;
    self->texts = kept.texts;
}
