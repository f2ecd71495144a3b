// protocol_envelope - the frames that come before a request's body and go back before its reply.
//
// Each ROUTER-DEALER proxy puts one frame with its client's id in front of a message, and a REQ
// socket with ZMQ_REQ_CORRELATE adds one with a request number. The node does not interpret them.
// The empty delimiter frame that may follow them is not part of the envelope.

#ifndef PROTOCOL_ENVELOPE_H
#define PROTOCOL_ENVELOPE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum {
    PROTOCOL_ENVELOPE_FRAMES_MAX = 16,
    PROTOCOL_ENVELOPE_BYTES_MAX = 240, // of all frames, counting one extra byte for each
};

// An envelope that is being read. It is empty if `frames` and `bytes` are 0.
typedef struct {
    uint8_t frames;                            // in data
    uint8_t bytes;                             // used of data
    uint8_t data[PROTOCOL_ENVELOPE_BYTES_MAX]; // for each frame its length, then its content
} protocol_envelope_t;

// Whether a frame of `bytes` bytes can be added. An empty frame cannot.
static inline bool protocol_envelope_fits (const protocol_envelope_t *self, size_t bytes)
{
    return bytes > 0 && self->frames < PROTOCOL_ENVELOPE_FRAMES_MAX &&
           bytes < (size_t) (PROTOCOL_ENVELOPE_BYTES_MAX - self->bytes);
}

// Add a frame that fits.
static inline void protocol_envelope_add (protocol_envelope_t *self, const void *data, size_t bytes)
{
    self->data[self->bytes] = (uint8_t) bytes;
    memcpy (self->data + self->bytes + 1, data, bytes);
    self->bytes += (uint8_t) (1 + bytes);
    self->frames++;
}

#endif // PROTOCOL_ENVELOPE_H
