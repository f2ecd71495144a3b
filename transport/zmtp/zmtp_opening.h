// zmtp_opening - follows the first bytes that a client sends, to learn its security mechanism and to
// limit its handshake [ZeroMQ RFC 23]. It does not validate the handshake. It also follows the frames of a
// plain connection, because libzmq keeps a multipart message until its last frame arrives. Pure.

#ifndef ZMTP_OPENING_H
#define ZMTP_OPENING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    ZMTP_OPENING_PROMPT_BYTES = 11,    // The signature and the major version.
    ZMTP_OPENING_MECHANISM_BYTES = 32, // The greeting, up to the end of the mechanism's name.
    ZMTP_OPENING_HEAD_BYTES = 73,      // The greeting and the longest header of a frame.
};

// A client names its mechanism only after it has received this much of the server's greeting. These
// bytes are the same for all mechanisms.
extern const uint8_t zmtp_opening_prompt[ZMTP_OPENING_PROMPT_BYTES];

// All zero: nothing has arrived.
typedef struct {
    uint8_t head[ZMTP_OPENING_HEAD_BYTES]; // The first bytes from the client.
    uint64_t received;                     // All bytes from the client, also those after `head`.
    uint64_t frame_at;    // Where the next frame begins, counted from the end of the greeting.
    uint8_t header[9];    // What has arrived of that frame's header.
    uint64_t parts_bytes; // libzmq's memory for the frames of a message that more will follow.
} zmtp_opening_t;

// Take the next bytes from the client.
void zmtp_opening_add (zmtp_opening_t *self, const uint8_t *data, size_t bytes);

// Whether the client has asked for version 3 or later without encryption. False until
// ZMTP_OPENING_MECHANISM_BYTES have arrived.
bool zmtp_opening_is_plain (const zmtp_opening_t *self);

// Whether the client's handshake, or what precedes the last frame of a plain message, is larger than
// PENDING_HANDSHAKE_BYTES_MAX. `written` is the number of bytes that the server has sent to it.
bool zmtp_opening_is_oversized (const zmtp_opening_t *self, uint64_t written);

#endif // ZMTP_OPENING_H
