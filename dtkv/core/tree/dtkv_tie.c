#include "dtkv/core/tree/dtkv_tie.h"

#include <string.h>

#include "base/dt_assert.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/msgpack_writer.h"

// The list stops growing once it is too long.
static void s_list (void *context, const uint8_t *path, size_t bytes)
{
    dt_buffer_t *paths = context;
    if (paths->bytes <= DTKV_TIE_PATHS_BYTES_MAX) {
        msgpack_write_bin (paths, path, (uint32_t) bytes);
    }
}

// Keep `top` at or above all paths so far.
static void s_cover (void *context, const uint8_t *path, size_t bytes)
{
    dt_buffer_t *top = context;
    if (!top->data) {
        (void) dt_buffer_reserve (top, bytes);
        dt_buffer_append (top, path, bytes);
    }
    dt_assert (top->data);
    while (top->bytes > DTKV_TIE_PATHS_BYTES_MAX ||
           !dtkv_path_is_below (path, bytes, top->data, top->bytes)) {
        const uint8_t *dot = memrchr (top->data, '.', top->bytes);
        top->bytes = dot ? (size_t) (dot - top->data) : 0;
    }
}

void dtkv_tie_write_paths (const dtkv_undo_t *undo, dt_buffer_t *paths)
{
    dtkv_undo_visit (undo, s_list, paths);
    if (paths->bytes > DTKV_TIE_PATHS_BYTES_MAX) {
        dt_buffer_t top = {0};
        dtkv_undo_visit (undo, s_cover, &top);
        dt_buffer_clear (paths);
        msgpack_write_bin (paths, top.data, (uint32_t) top.bytes);
        dt_buffer_deinit (&top);
    }
}

void dtkv_tie_add (dt_buffer_t *tie, dtkv_tie_member_t member)
{
    msgpack_write_uint (tie, member.group);
    msgpack_write_uint (tie, member.ticket);
    msgpack_write_bin (tie, member.paths.data, (uint32_t) member.paths.bytes);
}

bool dtkv_tie_next (msgpack_cursor_t *tie, dtkv_tie_member_t *member)
{
    if (msgpack_cursor_left (tie) == 0) {
        return false;
    }
    member->group = (uint32_t) msgpack_cursor_uint_max (tie, UINT32_MAX);
    member->ticket = msgpack_cursor_uint (tie);
    member->paths = msgpack_cursor_bytes (tie);
    return tie->rc == 0;
}
