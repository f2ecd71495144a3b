// peer_address - a node's addresses, and its announcement that they have changed. Pure.
//
// Addresses are on record in many places: in each group's configuration, in the catalog, in settings and
// in files. One rule says which of them still count
// (docs/design/network.md):
//
//     A recorded address is used unless the node's newest announcement lists it as one that it has left.
//
// So an outdated record cannot bring an old address back, and the address of a proxy, which the node never
// had, stays. docs/internals/PEER_PROTOCOL.md has the encoding.

#ifndef PEER_ADDRESS_H
#define PEER_ADDRESS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_codec.h"

enum {
    PEER_ADDRESS_BYTES = 96, // Of an endpoint, with its NUL.
    PEER_LEFT_MAX = 32,      // Endpoints that an announcement remembers.
    PEER_OFFERS = 3,         // Endpoints at which a node asks to be tried.
};

// An empty endpoint is not known.
typedef struct {
    char peer[PEER_ADDRESS_BYTES];
    char service[PEER_ADDRESS_BYTES];
} peer_address_t;

typedef enum { PEER_FOR_NODES, PEER_FOR_CLIENTS, PEER_PURPOSES } peer_purpose_t;

// Only the node itself makes its announcements. All zero: it has made none.
typedef struct {
    uint32_t node_id;
    uint64_t directory_id;
    uint64_t serial; // Rises with each change. No clock is involved.
    peer_address_t address;
    bool is_advertised[PEER_PURPOSES]; // The operator has set it, so it replaces any other.
    uint32_t left_count;
    uint64_t left[PEER_LEFT_MAX]; // Hashes of the endpoints that the node has left, oldest first.
} peer_announcement_t;

// What a node tells another about its link to it.
typedef struct {
    uint64_t boot_id;       // The incarnation that has answered on the link; 0 if none has.
    peer_address_t reached; // Where the link leads, with the service that is on record beside that.
    peer_address_t failed;  // A record at which that incarnation was not found; empty if none.
} peer_reach_t;

// The beginning of an `addresses` part. Announcements follow it.
typedef struct {
    uint64_t directory_id; // The sender's.
    char offers[PEER_OFFERS][PEER_ADDRESS_BYTES];
    peer_reach_t reach;
} peer_whereabouts_t;

// NULL counts as empty, and so does an endpoint that is too long.
peer_address_t peer_address_of (const char *peer, const char *service);
bool peer_address_equals (const peer_address_t *self, const peer_address_t *other);

// The endpoint to use in place of a recorded one. It points to `recorded` or into `self`.
const char *peer_announcement_resolve (const peer_announcement_t *self, peer_purpose_t purpose,
                                       const char *recorded);

// Replace both recorded endpoints, which have PEER_ADDRESS_BYTES. Returns whether one has changed.
bool peer_announcement_apply (const peer_announcement_t *self, char *peer, char *service);

bool peer_announcement_has_left (const peer_announcement_t *self, peer_purpose_t purpose,
                                 const char *endpoint);

// Note that the node has left an endpoint. This does nothing for an empty one or the present one.
void peer_announcement_leave (peer_announcement_t *self, peer_purpose_t purpose,
                              const char *endpoint);

// Leave the present endpoint for another, unless that is empty.
void peer_announcement_move (peer_announcement_t *self, peer_purpose_t purpose,
                             const char *endpoint);

bool peer_announcement_equals (const peer_announcement_t *self, const peer_announcement_t *other);

// The readers fail the cursor if the bytes are malformed, or if nobody could connect to an endpoint.
void peer_address_codec (msgpack_codec_t codec, peer_address_t *self);
void peer_announcement_codec (msgpack_codec_t codec, peer_announcement_t *self);
void peer_announcement_write (const peer_announcement_t *self, dt_buffer_t *out);
void peer_announcement_read (peer_announcement_t *self, msgpack_cursor_t *cursor);
void peer_whereabouts_write (const peer_whereabouts_t *self, dt_buffer_t *out);
void peer_whereabouts_read (peer_whereabouts_t *self, msgpack_cursor_t *cursor);

#endif // PEER_ADDRESS_H
