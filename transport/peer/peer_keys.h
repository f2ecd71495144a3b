// peer_keys - by which keys a node speaks to others, and by which it knows them. Pure.
//
// At first a node proves with the cluster's key that it is one. It has a key of its own, too, which
// the others note in the configuration of a group; from then on only that one proves who it is.
// Others may not know that yet, or show another key of the cluster while that is changed: so there
// are several ways to connect, to be tried in turn.
//
// While a node changes its own key it has both pairs, and shows the old one until all its groups have
// the new one. Afterwards it keeps the old one for nodes that were away.

#ifndef PEER_KEYS_H
#define PEER_KEYS_H

#include "transport/peer/peer_port.h"
#include "transport/security/key_table.h"

typedef struct {
    curve_keyring_t cluster; // none: connections are plain
    curve_keyring_t own;     // of this node, the newest first
    bool renewed;            // all its groups know it by the newest
    bool proves;             // others know it by its own
    peer_pin_t pins[PEER_PINS_MAX];
    size_t pins_count;
} peer_keys_t;

// How many ways there are; 0: plainly.
size_t peer_keys_ways (const peer_keys_t *self);

// One of them: the pair to show, and what the other side is to show. The first is the likeliest.
// The last cluster.count ways are those that present a cluster key.
const curve_pair_t *peer_keys_way (const peer_keys_t *self, size_t way, curve_key_t *theirs);

// Whether a public key is one that this node may show now.
bool peer_keys_has (const peer_keys_t *self, const curve_key_t *key);

// Who is let in: by a node's own key as peer_known_who says, by the cluster's as number 0.
void peer_keys_table (const peer_keys_t *self, key_table_t *table);

#endif // PEER_KEYS_H
