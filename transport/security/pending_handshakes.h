// pending_handshakes - decides which connections to close because their unfinished handshakes hold too
// much memory. Pure.
//
// libzmq applies one frame size limit to messages and to handshake commands, and buffers a frame as it
// arrives. So a connection that has shown no key can hold 8 MiB until the handshake times out. libzmq
// reports the descriptor of each accepted connection, but not whose handshake has succeeded. That is
// inferred from the number of bytes that have passed:
//
// - Encrypted: the node writes the READY command only to a client that it has let in. A connection
//   that has not been sent that much may send PENDING_HANDSHAKE_BYTES_MAX.
// - Plain: the node writes READY at once, so it is only known how many handshakes are unfinished. If
//   that is N, the N largest new connections that have had no reply may together send
//   PENDING_HANDSHAKES_PLAIN_BYTES_MAX. Beyond that they are all closed.

#ifndef PENDING_HANDSHAKES_H
#define PENDING_HANDSHAKES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    PENDING_HANDSHAKE_BYTES_MAX = 16 * 1024, // a usual handshake has less than 600 bytes
    PENDING_HANDSHAKES_PLAIN_BYTES_MAX = 32 * 1024 * 1024,
    // The greeting has 64 bytes and WELCOME 170. ERROR brings that to 246, and READY to 301.
    PENDING_HANDSHAKE_ENCRYPTED_WRITTEN_MAX = 270,
};

typedef struct {
    int fd;                 // libzmq's; it may be closed, or reused, at any time
    uint16_t port;          // of the listener
    size_t frame_bytes_max; // of the listener
    int64_t accepted_ns;    // when libzmq reported it
    uint64_t received;      // bytes from the other side, at the last measurement
    uint64_t read;          // Of `received`, those that libzmq has taken from the kernel.
    uint64_t written;       // bytes to the other side, at the last measurement
    bool is_matched;        // plain only: some handshake's success was counted against this one
} pending_handshake_t;

// How connections are measured and closed.
typedef struct {
    // Set `received`, `read` and `written`. False: the connection is gone.
    bool (*measure) (pending_handshake_t *connection);
    void (*close) (const pending_handshake_t *connection);
} pending_handshake_ops_t;

// All zero but for `encrypted`: empty.
typedef struct {
    bool encrypted;             // of all its connections
    pending_handshake_t *items; // owned, in no order; each descriptor at most once
    size_t count;
    size_t capacity;
} pending_handshakes_t;

void pending_handshakes_deinit (pending_handshakes_t *self);

// A connection was accepted. It replaces an earlier one with the same descriptor.
void pending_handshakes_add (pending_handshakes_t *self, const pending_handshake_t *connection);

// The handshake of some plain connection has succeeded.
void pending_handshakes_succeeded (pending_handshakes_t *self);

// Measure all connections, forget those that are finished or gone, and close those over the limit.
// Returns how many were closed. Call it every few milliseconds while `count` is not 0.
size_t pending_handshakes_enforce (pending_handshakes_t *self, const pending_handshake_ops_t *ops,
                                   int64_t now_ns);

#endif // PENDING_HANDSHAKES_H
