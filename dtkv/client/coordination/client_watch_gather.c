#include "dtkv/client/coordination/client_watch_gather.h"

#include <string.h>

#include "transport/protocol/msgpack_cursor.h"

enum { WEIGHT_MAX = 64 << 20, WRITE_WEIGHT = 4096 }; // A write weighs this, plus its bytes.

void client_watch_gather_deinit (client_watch_gather_t *self)
{
    dt_buffer_deinit (&self->missing);
    dt_buffer_deinit (&self->seen);
    dt_buffer_deinit (&self->changes);
    *self = (client_watch_gather_t){0};
}

// The search goes backwards, because the entries of a transaction come at about the same time.
static client_missing_t *s_find (const dt_buffer_t *list, client_missing_t entry)
{
    client_missing_t *items = (client_missing_t *) (void *) list->data;
    for (size_t i = list->bytes / sizeof *items; i-- > 0;) {
        if (items[i].ticket == entry.ticket && items[i].group == entry.group) {
            return &items[i];
        }
    }
    return NULL;
}

void client_watch_gather_note (client_watch_gather_t *self, uint32_t group, dt_bytes_t tie)
{
    if (tie.bytes == 0) {
        return;
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, tie.data, tie.bytes);
    client_missing_t entry = {
        .ticket = msgpack_cursor_uint (&cursor), .group = group, .source = group};
    dt_buffer_append (&self->seen, &entry, sizeof entry);
    client_missing_t *awaited = s_find (&self->missing, entry);
    if (awaited) {
        self->missing.bytes -= sizeof entry;
        memmove (awaited, self->missing.data + self->missing.bytes, sizeof entry);
    }
    while (msgpack_cursor_left (&cursor) > 0) {
        entry.group = (uint32_t) msgpack_cursor_uint (&cursor);
        entry.ticket = msgpack_cursor_uint (&cursor);
        if (!s_find (&self->missing, entry) && !s_find (&self->seen, entry)) {
            dt_buffer_append (&self->missing, &entry, sizeof entry);
        }
    }
}

void client_watch_gather_keep (client_watch_gather_t *self, const dt_watch_event_t *event)
{
    if (event->count > 0) {
        const uint8_t *start = event->changes.place;
        const size_t bytes = (size_t) ((const uint8_t *) event->changes.end - start);
        dt_buffer_append (&self->changes, start, bytes);
        self->count += event->count;
        self->weight += WRITE_WEIGHT + bytes;
    }
}

bool client_watch_gather_is_full (const client_watch_gather_t *self)
{
    return self->weight > WEIGHT_MAX;
}
