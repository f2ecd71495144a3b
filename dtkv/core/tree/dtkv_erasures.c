#include "dtkv/core/tree/dtkv_erasures.h"

#include "raft/machine/raft_pacer.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_code.h"

typedef struct {
    msgpack_slice_t path;
    uint64_t index;
} s_erasure_t;

static bool s_next (msgpack_cursor_t *list, s_erasure_t *erasure)
{
    if (msgpack_cursor_left (list) == 0) {
        return false;
    }
    erasure->path = msgpack_cursor_bytes (list);
    erasure->index = msgpack_cursor_uint (list);
    return list->rc == 0;
}

static void s_write (dt_buffer_t *list, s_erasure_t erasure)
{
    msgpack_write_bin (list, erasure.path.data, (uint32_t) erasure.path.bytes);
    msgpack_write_uint (list, erasure.index);
}

static bool s_is_below (msgpack_slice_t path, msgpack_slice_t top)
{
    return dtkv_path_is_below (path.data, path.bytes, top.data, top.bytes);
}

bool dtkv_erasures_add (dt_buffer_t *self, msgpack_slice_t path, msgpack_slice_t owned,
                        uint64_t index, uint64_t forgotten)
{
    uint32_t others = 0;
    msgpack_cursor_t list = dtkv_cursor_of (self->data, self->bytes);
    for (s_erasure_t old; s_next (&list, &old);) {
        others +=
            old.index > forgotten && s_is_below (old.path, owned) && !s_is_below (old.path, path);
    }
    const s_erasure_t added = {others < DTKV_ERASURES_PER_OWNER ? path : owned, index};
    dt_buffer_t kept = {0};
    list = dtkv_cursor_of (self->data, self->bytes);
    for (s_erasure_t old; s_next (&list, &old);) {
        if (old.index > forgotten && !s_is_below (old.path, added.path)) {
            s_write (&kept, old);
        }
    }
    s_write (&kept, added);
    if (kept.bytes > DTKV_ERASURES_BYTES_MAX) {
        dt_buffer_deinit (&kept);
        return false;
    }
    dt_buffer_deinit (self);
    *self = kept;
    return true;
}

bool dtkv_erasures_are_sound (msgpack_slice_t list, uint64_t index_max)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (list.data, list.bytes);
    for (s_erasure_t erasure; s_next (&cursor, &erasure);) {
        if (erasure.index > index_max) {
            return false;
        }
    }
    return cursor.rc == 0;
}

bool dtkv_erasures_hide (const dt_buffer_t *self, const dtkv_event_t *event)
{
    msgpack_cursor_t list = dtkv_cursor_of (self->data, self->bytes);
    for (s_erasure_t erasure; s_next (&list, &erasure);) {
        if (event->index < erasure.index && s_is_below (dtkv_event_path (event), erasure.path)) {
            return true;
        }
    }
    return false;
}

// Most reads meet no erasure, and then do not look at the history.
uint64_t dtkv_erasures_last (const dt_buffer_t *self, const dtkv_history_t *history,
                             msgpack_slice_t path, uint64_t after, struct raft_pacer *pacer)
{
    dt_buffer_t met = {0};
    uint64_t until = after, last = 0;
    msgpack_cursor_t list = dtkv_cursor_of (self->data, self->bytes);
    for (s_erasure_t erasure; s_next (&list, &erasure);) {
        if (erasure.index > after &&
            (s_is_below (path, erasure.path) || s_is_below (erasure.path, path))) {
            s_write (&met, erasure);
            until = dtkv_most (until, erasure.index);
        }
    }
    const uint64_t first = dtkv_history_find (history, after);
    for (uint64_t end = dtkv_history_find (history, until); end > first && last == 0; end--) {
        const dtkv_event_t *event = dtkv_history_at (history, end - 1);
        raft_pacer_charge (pacer, DTKV_COST_VISIT_NS);
        if (s_is_below (dtkv_event_path (event), path)) {
            raft_pacer_charge (pacer, met.bytes / DTKV_COST_BYTES_PER_NS);
            last = dtkv_erasures_hide (&met, event) ? event->index : 0;
        }
    }
    dt_buffer_deinit (&met);
    return last;
}

int dtkv_erasures_refuse (dt_buffer_t *why)
{
    return dtkv_refuse (why, PROTOCOL_REASON_BEFORE_PAST,
                        "earlier values at or below this path were erased with dtctl forget "
                        "--versions; give a later moment, or the other paths one by one");
}
