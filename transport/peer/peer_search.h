// peer_search - chooses the address to which a link leads. Pure.
//
// A link stays at an address as long as that works. Otherwise it tries these in turn:
//
//     1. what groups and the catalog have on record, as resolved by the node's newest announcement
//     2. the announced address
//     3. the address in this node's settings
//     4. the node's offers
//     5. an address at which the node was seen, or else the seed
//
// Trying an address decides nothing. The process there must still prove who it is (peer_identity.h), and
// only the node itself turns the outcome into an announcement (peer_own.h).

#ifndef PEER_SEARCH_H
#define PEER_SEARCH_H

#include "transport/peer/peer_address.h"

typedef struct {
    peer_address_t address;
    uint32_t references; // 0 marks a free place.
    bool is_unbound;     // A group that has it does not know the node's data directory yet.
    uint64_t failed;     // The hash of the endpoint that was tried for it in vain; 0 if none was.
} peer_record_t;

// The different addresses that are on record for one node. All zero: none are.
typedef struct {
    peer_record_t *items; // Owned.
    uint32_t count;       // Of places.
} peer_records_t;

// Add a reference to an address, and return its place. Equal addresses share a place.
uint32_t peer_records_add (peer_records_t *self, const peer_address_t *address);
void peer_records_drop (peer_records_t *self, uint32_t place);
void peer_records_deinit (peer_records_t *self);

// All zero: no address is known.
typedef struct {
    peer_records_t records;
    uint32_t preferred;         // The place of the record that is tried first.
    peer_announcement_t newest; // A copy of the book's.
    peer_address_t hint;        // From this node's settings.
    char offers[PEER_OFFERS][PEER_ADDRESS_BYTES];
    char lead[PEER_ADDRESS_BYTES];
    uint32_t rounds; // Times that all addresses were tried since the last news of the node.
    bool is_seeking; // A new incarnation is running, and has not been found yet.
} peer_search_t;

// The endpoint to try first; empty if there is none.
const char *peer_search_first (const peer_search_t *self);

// Whether an endpoint is among those to try, and whether it is among the first two kinds.
bool peer_search_has (const peer_search_t *self, const char *endpoint);
bool peer_search_is_recorded (const peer_search_t *self, const char *endpoint);

// A new incarnation is running. Its recorded addresses get a fair try before any other.
void peer_search_begin (peer_search_t *self);

// The link does not work at this endpoint. Returns the next one, which is equal if there is no other.
const char *peer_search_fail (peer_search_t *self, const char *endpoint);

// The link works at this endpoint.
void peer_search_succeed (peer_search_t *self, const char *endpoint);

// What to tell the node about a link that works at this endpoint. The boot id is left 0.
peer_reach_t peer_search_report (const peer_search_t *self, const char *endpoint);

#endif // PEER_SEARCH_H
