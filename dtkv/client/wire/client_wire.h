// client_wire - one connection to a node, from connect to close. A wire never reconnects.
//
// There are two implementations. The one with libzmq can encrypt, and libzmq's thread keeps reading
// during a slow callback. The plain one has no thread, so a request and its reply cause no thread
// switch (docs/design/clients.md). In a loop with an I/O thread,
// client_standby.h reads it during a slow callback. Only closing blocks.
//
// A wire puts its descriptors into the epoll of its loop, and takes them out again: a forked child may
// keep them open. Their events have `mark` or `mark + 1` in data.u64.

#ifndef CLIENT_WIRE_H
#define CLIENT_WIRE_H

#include <sys/epoll.h>
#include <zmq.h>

#include "dtkv/client/wire/client_frame.h"
#include "dtkv/client/wire/client_secret.h"
#include "transport/zmtp/zmtp_stream.h"

enum {
    CLIENT_WIRE_MARKS = 2, // of one wire
    // A machine that is gone is noticed after 10 + 3 * 5 seconds, and after 5 if something waits for it.
    CLIENT_WIRE_IDLE_S = 10,
    CLIENT_WIRE_PROBE_S = 5,
    CLIENT_WIRE_PROBES = 3,
    CLIENT_WIRE_UNTAKEN_MS = 5000,
};

typedef struct {
    const char *endpoint;   // with an address, not the name of a host
    size_t frame_bytes_max; // a longer one ends the connection
    int epoll;
    uint64_t mark;
    bool awaits_hang_up; // a plain wire lingers until the node has read all, not only the kernel
} client_wire_options_t;

typedef enum {
    CLIENT_WIRE_QUIET,
    CLIENT_WIRE_OPENED,    // the handshake is complete: the wire carries messages
    CLIENT_WIRE_ENDED,     // what came before can still be received
    CLIENT_WIRE_MESSAGE,   // one has come
    CLIENT_WIRE_MALFORMED, // the peer sent something that no node sends
} client_wire_status_t;

// It outlives its wire, which a callback may end.
typedef struct {
    const uint8_t *data;
    size_t bytes;
    zmtp_chunk_t *chunk; // holds them; NULL: `part` does
    zmq_msg_t part;
} client_message_t;

static inline void client_message_release (client_message_t *self)
{
    if (self->chunk) {
        zmtp_chunk_release (self->chunk);
    } else {
        zmq_msg_close (&self->part);
    }
}

// Take over a message. `from` is not to be released.
static inline void client_message_move (client_message_t *self, client_message_t *from)
{
    self->data = from->data;
    self->bytes = from->bytes;
    self->chunk = from->chunk;
    if (!self->chunk) {
        zmq_msg_init (&self->part);
        zmq_msg_move (&self->part, &from->part);
        self->data = zmq_msg_data (&self->part); // A short message lies in the part itself.
    }
}

typedef struct client_wire client_wire_t;

struct client_wire {
    // Handle an epoll event; call it until it returns QUIET. It may return OPENED or ENDED first.
    // If the wire ends without having been open, *end says why.
    client_wire_status_t (*look) (client_wire_t *self, const struct epoll_event *event,
                                  client_end_t *end);

    // Once it is open: QUIET, MALFORMED, or MESSAGE, which is the caller's to release.
    client_wire_status_t (*receive) (client_wire_t *self, client_message_t *message);

    // Once it is open. With an arena the bytes are in it, and need not be copied. False: they will
    // certainly not arrive.
    bool (*send) (client_wire_t *self, const uint8_t *data, size_t bytes, client_arena_t *arena);

    // End a round: what was sent is on its way. True: there is more to receive, of which no event tells.
    bool (*settle) (client_wire_t *self);

    // While it is muted, a message causes no epoll event. The end of the connection still does.
    void (*mute) (client_wire_t *self, bool is_muted);

    // Free it; linger_ms for what is still to be sent.
    void (*close) (client_wire_t *self, int linger_ms);

    int fd;     // Becomes readable when a message arrives, once `settle` has returned false.
    int socket; // The connection itself, only to ask the kernel about it; -1: not known.
};

// Begin to connect; NULL: errno says why it cannot.

// A DEALER of libzmq. With a secret it encrypts, to a node that shows this one of its cluster keys.
client_wire_t *client_wire_zmq_new (const client_wire_options_t *options, void *context,
                                    const client_secret_t *secret, uint32_t cluster_key);

// A socket that speaks ZeroMQ's protocol itself, without encryption.
client_wire_t *client_wire_plain_new (const client_wire_options_t *options);

// A probe that only reads the greeting of a port and does not identify itself: OPENED if the port
// is plain, ENDED with CLIENT_END_MECHANISM if it encrypts.
client_wire_t *client_wire_ask_new (const client_wire_options_t *options);

#endif // CLIENT_WIRE_H
