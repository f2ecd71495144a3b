// zmtp_stream - the bytes of one connection: what has come and is not whole yet, and what the other
// side has not taken yet. Never blocks. Used by one thread, but for what it hands out.

#ifndef ZMTP_STREAM_H
#define ZMTP_STREAM_H

#include <stdatomic.h>

#include "transport/protocol/zmtp.h"

// Memory that bytes are read into. Whoever holds a message from it is counted; the last one frees it.
typedef struct {
    atomic_uint users;
    size_t capacity;
    uint8_t data[];
} zmtp_chunk_t;

zmtp_chunk_t *zmtp_chunk_new (size_t capacity);
void zmtp_chunk_release (void *chunk); // any thread

typedef struct {
    int fd;                // owned
    zmtp_t zmtp;           //
    zmtp_chunk_t *partial; // owned: a frame that is not whole yet; NULL: there is none
    size_t partial_bytes;  // of it
    dt_buffer_t unsent;    // what the other side has not taken yet, behind what it has
    size_t sent;           // of it
    bool broken;           // nothing can be sent any more; what has come is still read
} zmtp_stream_t;

void zmtp_stream_deinit (zmtp_stream_t *self);

// Read what has come, behind what is partial, or else into *scratch, which is replaced if somebody
// still holds a message from it. The bytes are then (*chunk)->data [0 .. result). 0: there is nothing;
// -1: the connection has ended.
ptrdiff_t zmtp_stream_read (zmtp_stream_t *self, zmtp_chunk_t **scratch, zmtp_chunk_t **chunk);

// Keep the end of a chunk that was read, from `at` on, until there are `wanted` bytes of it.
void zmtp_stream_keep (zmtp_stream_t *self, zmtp_chunk_t *chunk, size_t at, size_t end,
                       size_t wanted);

static inline size_t zmtp_stream_waiting (const zmtp_stream_t *self)
{
    return self->unsent.bytes - self->sent;
}

// Send a header (ZMTP_PREFIX_BYTES_MAX) and a body, whose bytes are taken, with or without their memory; what the client does
// not take waits.
void zmtp_stream_send (zmtp_stream_t *self, const uint8_t *header, size_t header_bytes,
                       dt_buffer_t *body);

// Have bytes wait behind all others, to leave together with them.
void zmtp_stream_add (zmtp_stream_t *self, const void *data, size_t bytes);

// Send what waits, as far as the other side takes it.
void zmtp_stream_flush (zmtp_stream_t *self);

// Whether the other machine has acknowledged nothing for silence_ms although TCP has asked it several
// times. A program that only does not read is not dead: its kernel still answers.
bool zmtp_stream_is_dead (const zmtp_stream_t *self, uint32_t silence_ms);

#endif // ZMTP_STREAM_H
