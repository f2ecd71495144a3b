// transport_port - where messages of clients come in and replies go out.
//
// A table of functions with two real twins, on a ZeroMQ ROUTER (port_zmq.h) and without libzmq
// (port_zmtp.h), and a simulated one. None of them blocks or suspends. One thread uses a port, from its
// first receive or send on.
//
// Delivery is that of ZeroMQ: at most once, in order per client while its connection lasts.

#ifndef TRANSPORT_PORT_H
#define TRANSPORT_PORT_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/dt_blob.h"
#include "base/dt_buffer.h"
#include "transport/security/curve_key.h"

enum {
    TRANSPORT_ROUTE_BYTES_MAX = 255,
    TRANSPORT_SHARE_BYTES = 8 * 1024, // a frame this long is shared, shorter ones are copied
    TRANSPORT_DOORS_MAX = 4,          // sockets of a port
};

// Which client a message came from: the key to answer it by. A plain value; two routes are of one
// client exactly if they are equal. Only data[0 .. bytes) is ever set. It begins with the port's name
// for the connection and ends with the message's envelope, by which clients behind a proxy differ.
typedef struct {
    uint8_t door; // the port's socket it came by; behind a net actor that of all its node's ports
    uint8_t bytes;
    uint8_t envelope_bytes; // at the end of data, as in protocol_envelope_t
    uint8_t data[TRANSPORT_ROUTE_BYTES_MAX];
} transport_route_t;

// Copy a route; cheaper than an assignment, as routes are mostly 5 bytes long.
static inline void transport_route_copy (transport_route_t *self, const transport_route_t *from)
{
    self->door = from->door;
    self->bytes = from->bytes;
    self->envelope_bytes = from->envelope_bytes;
    memcpy (self->data, from->data, from->bytes);
}

static inline bool transport_route_equal (const transport_route_t *self,
                                          const transport_route_t *other)
{
    return self->door == other->door && self->bytes == other->bytes &&
           self->envelope_bytes == other->envelope_bytes &&
           memcmp (self->data, other->data, self->bytes) == 0;
}

// How many of the first bytes of a route name its connection. Limits apply to connections: a client
// can choose a new envelope for every message.
static inline size_t transport_route_connection_bytes (const transport_route_t *self)
{
    return (size_t) (self->bytes - self->envelope_bytes);
}

// Append an envelope, as in protocol_envelope_t, to a route that has none. False: it does not fit.
static inline bool transport_route_add_envelope (transport_route_t *self, const uint8_t *envelope,
                                                 size_t bytes)
{
    if (self->bytes + bytes > TRANSPORT_ROUTE_BYTES_MAX) {
        return false;
    }
    memcpy (self->data + self->bytes, envelope, bytes);
    self->bytes += (uint8_t) bytes;
    self->envelope_bytes = (uint8_t) bytes;
    return true;
}

// How much of a port's memory for replies may be in use when a connection that is already behind
// gets another reply. Clients may stop reading for any length of time, so the last quarter is kept
// for those that have nothing waiting, as far as that leaves one client its full limit.
static inline size_t transport_backlog_bytes_max (size_t client_bytes_max, size_t total_bytes_max)
{
    const size_t most = total_bytes_max - total_bytes_max / 4;
    const size_t one = client_bytes_max < total_bytes_max ? client_bytes_max : total_bytes_max;
    return most > one ? most : one;
}

// A message of a client. The receiver owns `owner` and calls release (owner) once, on any thread,
// when nobody reads data any more; dt_blob_wrap ((void *) data, bytes, release, owner) shares it.
typedef struct {
    transport_route_t route; // where it came from
    uint64_t who;        // number of the sender's key (security/zap_rules.h): never what he says
                         // himself. 0: nobody in particular, as all are at plain listeners
    bool delimiter;      // an empty frame stood before the body: answers need one too
    const uint8_t *data; // the body frame
    size_t bytes;        //
    void *owner;         // of data
    dt_blob_free_fn *release; //
} transport_message_t;

// Release the message's memory.
static inline void transport_message_release (transport_message_t *message)
{
    message->release (message->owner);
    message->owner = NULL;
}

// The body as a blob that may be kept for long; the message is gone. libzmq cuts short frames out
// of a buffer of 18 KiB, all of which each of them would hold on to [ZMQ-17].
static inline dt_blob_t *transport_message_keep (transport_message_t *message)
{
    if (message->bytes >= TRANSPORT_SHARE_BYTES) {
        return dt_blob_wrap ((void *) (uintptr_t) message->data, message->bytes, message->release,
                             message->owner);
    }
    dt_blob_t *blob = dt_blob_new (message->bytes);
    if (message->bytes > 0) {
        memcpy (dt_blob_data (blob), message->data, message->bytes);
    }
    transport_message_release (message);
    return blob;
}

// What a port has counted since it was made.
typedef struct {
    uint64_t received;       // messages handed out
    uint64_t received_bytes; // in their bodies
    uint64_t malformed;      // messages dropped for the frames before their body
    uint64_t sent;           // messages accepted for sending
    uint64_t sent_bytes;     // in their bodies
    uint64_t busy;           // sends refused: the client does not read
    uint64_t gone;           // sends refused: the client is not connected
} transport_counters_t;

// Tells any thread whether a connection is still open, for as long as its port lives. All zero: unknown.
typedef struct {
    const atomic_uint *cell; // It has `value` until the port notices that the connection has ended.
    unsigned value;
} transport_presence_t;

static inline bool transport_presence_is_gone (const transport_presence_t *self)
{
    return self->cell && atomic_load_explicit (self->cell, memory_order_relaxed) != self->value;
}

typedef struct transport_port transport_port_t;

struct transport_port {
    // Take the next message. 0: *message is the caller's.
    // DT_ERR_AGAIN: none is there. DT_ERR_MALFORMED: a message, or a stretch of an endless one, was
    // dropped; call again. DT_ERR_CLOSED: the port is of no use any more.
    int (*receive) (transport_port_t *self, transport_message_t *message);

    // Send one message to a client: the route's envelope, an empty frame if `delimiter`, the body. On success
    // the body's bytes are taken: the buffer comes back empty, with or without its memory.
    // On error the body is untouched. DT_ERR_BUSY: too much is waiting for this client already; a
    // later try may succeed. DT_ERR_NOT_FOUND: the client is not connected. DT_ERR_CLOSED.
    int (*send) (transport_port_t *self, const transport_route_t *route, bool delimiter,
                 dt_buffer_t *body);

    // The ZeroMQ sockets to wait on until receive has something, by number from 0 on; NULL: there
    // are no more.
    void *(*poll_socket) (transport_port_t *self, size_t at);

    // For a port that has one descriptor instead (NULL for the others): it can be read while receive has
    // something.
    int (*poll_fd) (transport_port_t *self);

    // For a port without either (NULL for the others): call fn (argument) whenever receive
    // has something again. fn NULL: no more.
    void (*notify) (transport_port_t *self, void (*fn) (void *argument), void *argument);

    // Show this pair where connections are encrypted. If it is another one, who came by such a
    // listener has to connect again. NULL: there are none.
    void (*show) (transport_port_t *self, const curve_pair_t *pair);

    // The presence of the connection that the last message came from. NULL: the port cannot tell.
    transport_presence_t (*presence) (transport_port_t *self, const transport_route_t *route);

    // Counters so far; the port's own, valid while it lives.
    const transport_counters_t *(*counters) (transport_port_t *self);

    // Drop what was not sent, free the port and null the pointer. Accepts a NULL port.
    // Messages received before stay valid until released.
    void (*close) (transport_port_t **self_p);

    // The user of the port sets this before a send: the client's transport_message_t.who, for whose
    // principal the body counts while it waits. A port that knows it for each connection ignores it.
    uint64_t who;
};

#endif // TRANSPORT_PORT_H
