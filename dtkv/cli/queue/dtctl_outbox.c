#include "dtkv/cli/queue/dtctl_outbox.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "transport/protocol/protocol_topic.h"

enum {
    S_BYTES_MAX = 512 * 1024,
    S_ITEMS_MAX = 5000,
    S_OVERHEAD_BYTES = 16, // The encoding around a message or a header.
};

static size_t s_bytes (const dt_message_t *message)
{
    size_t bytes = S_OVERHEAD_BYTES + message->key.bytes + message->value.bytes;
    for (uint32_t i = 0; i < message->header_count; i++) {
        bytes +=
            S_OVERHEAD_BYTES + message->headers[i].name.bytes + message->headers[i].value.bytes;
    }
    return bytes;
}

bool dtctl_outbox_fits (const dtctl_outbox_t *self, const dt_message_t *message,
                        const dt_limits_t *limits, size_t bytes_max)
{
    const size_t bytes = self->bytes + s_bytes (message);
    const size_t items =
        self->count + 1 + (self->headers + message->header_count) / PROTOCOL_HEADERS_PER_ITEM;
    return self->count == 0 ||
           (items <= S_ITEMS_MAX && items <= limits->batch_items_max / 2 && bytes <= bytes_max &&
            bytes <= S_BYTES_MAX && bytes <= limits->frame_bytes_max / 2 &&
            bytes <= limits->value_bytes_max + PROTOCOL_TIMER_EXTRA_BYTES / 2);
}

static void s_move (dt_bytes_t *bytes, uint8_t **place)
{
    if (bytes->data) {
        bytes->data = memcpy (*place, bytes->data, bytes->bytes);
        *place += bytes->bytes;
    }
}

// Each message has one allocation, which begins with its headers.
void dtctl_outbox_add (dtctl_outbox_t *self, const dt_message_t *message)
{
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 16;
        self->messages = dt_realloc (self->messages, self->capacity * sizeof *self->messages);
    }
    const size_t bytes = s_bytes (message);
    dt_header_t *headers = dt_zalloc (1, message->header_count * sizeof *headers + bytes);
    uint8_t *place = (uint8_t *) (headers + message->header_count);
    const uint8_t *end = place + bytes;
    dt_message_t *copy = &self->messages[self->count++];
    *copy = *message;
    copy->headers = headers;
    s_move (&copy->key, &place);
    s_move (&copy->value, &place);
    for (uint32_t i = 0; i < message->header_count; i++) {
        headers[i] = message->headers[i];
        s_move (&headers[i].name, &place);
        s_move (&headers[i].value, &place);
    }
    dt_assert (place <= end);
    self->headers += message->header_count;
    self->bytes += bytes;
}

void dtctl_outbox_clear (dtctl_outbox_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free ((void *) self->messages[i].headers);
    }
    free (self->messages);
    *self = (dtctl_outbox_t){0};
}
