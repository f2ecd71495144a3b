#include "dtkv/cluster/crossing/cross_pause.h"

#include "transport/protocol/protocol_holds.h"

bool cross_pause_read (cross_pause_request_t *request, const void *body, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body, bytes);
    const uint32_t count = msgpack_cursor_array (&cursor);
    request->duration_ms = msgpack_cursor_uint_max (&cursor, CROSS_PAUSE_MOVES_MS_MAX);
    request->waits = count > 1 && msgpack_cursor_uint_max (&cursor, 1);
    request->of_moves = count > 2 && msgpack_cursor_uint_max (&cursor, 1);
    return cursor.rc == 0 && (request->of_moves || request->duration_ms <= PROTOCOL_PAUSE_MS_MAX);
}

bool cross_pause_takes (cross_pause_t *self, net_requests_t *request, cross_cause_t cause,
                        int64_t now_ns)
{
    const bool waits = now_ns < self->until_ns &&
                       (cause == CROSS_SPANS || cause == CROSS_LONG_REPLY) &&
                       request->message.type != NET_READ;
    if (waits) {
        dt_buffer_append (&self->waiting, &(cross_arrival_t){request, cause},
                          sizeof (cross_arrival_t));
    }
    return waits;
}

void cross_pause_resume (cross_pause_t *self, cross_coordinator_t *coordinator, int64_t now_ns)
{
    if (now_ns < self->until_ns) {
        return;
    }
    const cross_arrival_t *waiting = (const void *) self->waiting.data;
    for (size_t i = 0; i < self->waiting.bytes / sizeof *waiting; i++) {
        cross_coordinator_add (coordinator, waiting[i].request, waiting[i].cause);
    }
    dt_buffer_deinit (&self->waiting);
}

int64_t cross_pause_due_ns (const cross_pause_t *self)
{
    return self->waiting.bytes > 0 ? self->until_ns : INT64_MAX;
}
