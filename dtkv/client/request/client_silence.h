// client_silence - tells a slow node from a dead one.
//
// docs/internals/CLIENTS.md, "Slow or dead", gives the rule. Only the I/O thread calls these
// functions, except for the inline ones.

#ifndef CLIENT_SILENCE_H
#define CLIENT_SILENCE_H

#include "dtkv/client/request/client_internal.h"
#include "transport/protocol/protocol_operation.h"

static inline bool client_is_renewal (uint8_t operation)
{
    return operation == PROTOCOL_SESSION_KEEPALIVE || operation == PROTOCOL_LOCK_RENEW ||
           operation == PROTOCOL_TAKE_EXTEND;
}

// The time between two checks of a request that is late.
static inline int64_t client_silence_step_ms (const dt_client_t *self)
{
    return ((int64_t) self->options.attempt_timeout_ms + 4) / 5;
}

// The time until the first check of a request that may be sent again.
static inline int64_t client_silence_first_ms (const dt_client_t *self, uint8_t operation)
{
    return client_silence_step_ms (self) * (client_is_renewal (operation) ? 1 : 3);
}

// Whether a request is one that client_open_set_patience is about. 0 is the client's timeout.
static inline bool client_silence_is_brief (const dt_client_t *self, uint32_t timeout_ms,
                                            uint8_t flags)
{
    const uint32_t patience_ms = atomic_load_explicit (&self->patience_ms, memory_order_relaxed);
    return !(flags & SLOT_WRITE) &&
           (timeout_ms ? timeout_ms : self->options.timeout_ms) < patience_ms / 4 * 3;
}

// Until when a brief wait lasts for the sake of connections that are being made. Any thread may ask.
int64_t client_silence_connecting_ms (const dt_client_t *self);

// The time after which a request gets no further attempt.
int64_t client_silence_deadline_ms (const dt_client_t *self, const client_slot_t *slot);

// Whether the reply to a request that is past its deadline is still waited for.
bool client_silence_is_in_overtime (dt_client_t *self, const client_slot_t *slot,
                                    const client_frame_t *frame);

// Whether a link is known to be receiving data that holds up the reply to a ping.
bool client_silence_is_receiving (const dt_client_t *self, uint32_t link);

// The group has carried out this request, which was sent in this frame.
void client_silence_note_progress (dt_client_t *self, const client_slot_t *slot,
                                   const client_frame_t *frame);

// A ping was answered.
void client_silence_note_pong (client_loop_t *loop, uint32_t link);

// Whether a reply may be waiting behind data that is still crossing a READY link. Sends pings to
// find out, so ask again after client_silence_step_ms.
bool client_silence_is_backed_up (dt_client_t *self, uint32_t link);

// Move the deadline of a write that has reached it, if client_open_wait_in_line says so.
void client_silence_extend (dt_client_t *self, client_slot_t *slot, const client_frame_t *frame);

// Check a request that was sent and is not answered. Returns when to check again. 0: the attempt
// counts as lost, and the link for the next one is chosen.
int64_t client_silence_check (dt_client_t *self, client_slot_t *slot, const client_frame_t *frame);

#endif // CLIENT_SILENCE_H
