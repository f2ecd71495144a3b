// dtctl_outbox - copies of the messages that wait for the next request.

#ifndef DTCTL_OUTBOX_H
#define DTCTL_OUTBOX_H

#include "dtkv/client/dt_client_queue.h"

// Start from a zeroed struct, and clear it at the end.
typedef struct {
    dt_message_t *messages; // Owned, with their bytes.
    size_t count;
    size_t capacity;
    size_t headers; // Of all messages.
    size_t bytes;   // At least their size in a request.
} dtctl_outbox_t;

// Whether the message can join the others in one request or timer. Always true if there are none.
bool dtctl_outbox_fits (const dtctl_outbox_t *self, const dt_message_t *message,
                        const dt_limits_t *limits, size_t bytes_max);

void dtctl_outbox_add (dtctl_outbox_t *self, const dt_message_t *message);

// Free everything. It can then be used again.
void dtctl_outbox_clear (dtctl_outbox_t *self);

#endif // DTCTL_OUTBOX_H
