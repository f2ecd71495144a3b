// peer_own - decides what this node announces about its own addresses. Pure.
//
// A node cannot see from its settings alone where others reach it, because there may be a proxy or NAT
// in between. So it announces a new peer address only if the operator has named one for others to use, or
// once another node has reached it there. A new service address cannot be tried by other nodes, so it is
// announced when its setting changes, or together with the peer address.

#ifndef PEER_OWN_H
#define PEER_OWN_H

#include "transport/peer/peer_address.h"

// What the settings say about this node.
typedef struct {
    peer_address_t advertised; // `advertise-peer` and `advertise-service`.
    peer_address_t named;      // The node's own entry in `members`, which may be outdated.
    peer_address_t listening;  // `replicate` and `service`, unless they are wildcards.
} peer_own_settings_t;

// How other nodes have reached this one.
typedef enum {
    PEER_ROUTE_UNKNOWN,
    PEER_ROUTE_DIRECT,  // At the address on which it listens.
    PEER_ROUTE_PROXIED, // At another one: through a proxy or NAT, or by another name.
} peer_route_t;

typedef struct {
    peer_announcement_t announcement; // Its serial is 0 until there is something to announce.
    peer_own_settings_t settings;     // Of the last start.
    peer_route_t route;
    bool has_listened; // The node listens, or has listened, on its announced peer address.

    // These are about this incarnation, and are not stored.
    bool has_moved;   // It has changed its addresses.
    bool has_adopted; // It has taken a peer address from a report.
} peer_own_t;

// Begin without any memory of earlier starts.
void peer_own_init (peer_own_t *self, uint32_t node_id, uint64_t directory_id,
                    const peer_own_settings_t *settings);

// Continue with what peer_own_read has found, and with the present settings.
void peer_own_restart (peer_own_t *self, const peer_own_settings_t *settings);

// Take another node's report about its link to this incarnation.
void peer_own_hear (peer_own_t *self, const peer_reach_t *reach);

// Another node has this announcement of this node. It may be newer than the one that was stored.
void peer_own_recall (peer_own_t *self, const peer_announcement_t *known);

// Where others should try this node if its recorded address fails. While `is_early`, a proxy that the
// node does not know of may still be looking for it, and must not be bypassed.
void peer_own_offer (const peer_own_t *self, bool is_early,
                     char offers[PEER_OFFERS][PEER_ADDRESS_BYTES]);

// The node's best guess at its addresses. It is empty if only the operator knows them.
peer_address_t peer_own_guess (const peer_own_t *self);

void peer_own_write (const peer_own_t *self, dt_buffer_t *out);
void peer_own_read (peer_own_t *self, msgpack_cursor_t *cursor);

#endif // PEER_OWN_H
