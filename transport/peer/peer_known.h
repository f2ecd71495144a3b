// peer_known - by which keys this node's groups know another node. Pure.
//
// While a node changes its own key, some groups have the new one and some still the old: both count.
// One that no group has any more counts until the node was heard by one that they have, and for a
// while longer, since frames may be on their way. A node that was taken out is thus still known.

#ifndef PEER_KNOWN_H
#define PEER_KNOWN_H

#include "transport/security/curve_key.h"

// A node changes its key again only when all that it talks to know the last one: so groups that lag
// have three different ones at most.
enum { PEER_KNOWN_KEYS = 4 };

typedef struct {
    curve_key_t key;  // all zero: none
    uint32_t groups;  // that have it
    int64_t until_ns; // if none has: it counts before then
    int64_t old_ns;   // if none has: the node was first heard by it then; 0: it was not
} peer_known_key_t;

// All zero: by none.
typedef struct {
    peer_known_key_t keys[PEER_KNOWN_KEYS];
} peer_known_t;

// A group has this key. Returns its place, for drop.
uint8_t peer_known_add (peer_known_t *self, const curve_key_t *key);

// A group has it no more.
void peer_known_drop (peer_known_t *self, uint8_t place);

bool peer_known_any (const peer_known_t *self);

// Whether one of the keys, by its place, counts.
bool peer_known_counts (const peer_known_t *self, size_t place, int64_t now_ns);

// What a connection proves by a node's own key (transport_message_t.who): the node in the lower half,
// and which of its keys.
uint64_t peer_known_who (uint32_t node_id, const curve_key_t *key);

// Whether `who` proves a key that some group still has in its configuration.
bool peer_known_is_current (const peer_known_t *self, uint64_t who);

// The key that `who` proves, or NULL if it is not one of these.
const curve_key_t *peer_known_key (const peer_known_t *self, uint64_t who);

// How many times keys have been added and not dropped.
uint32_t peer_known_references (const peer_known_t *self);

typedef enum {
    PEER_KNOWN_BY_NONE, // that key does not count
    PEER_KNOWN_BY_OLD,  // it does, but the node should have come by another one long since
    PEER_KNOWN_BY_THIS,
} peer_known_by_t;

// A frame of the node came by a connection that proves `who`. late_ns: how long others may still be
// on their way.
peer_known_by_t peer_known_hear (peer_known_t *self, uint64_t who, int64_t late_ns, int64_t now_ns);

#endif // PEER_KNOWN_H
