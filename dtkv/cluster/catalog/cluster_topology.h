// cluster_topology - numbers the nodes and zones of a catalog, and states the zone rule.
//
// Code that visits every replica of every group uses these numbers instead of ids and names. A
// node's number is its place in the catalog's array. A node without a zone is a zone by itself,
// because nothing says that it fails together with another node. Private to dtkv/cluster/catalog.

#ifndef CLUSTER_TOPOLOGY_H
#define CLUSTER_TOPOLOGY_H

#include "dtkv/cluster/catalog/cluster_catalog.h"

enum { CLUSTER_TOPOLOGY_SLOTS = 4 * CLUSTER_NODES_MAX };

typedef struct {
    // The number of nodes. It is also the number of any node that the catalog does not list.
    uint16_t count;
    uint32_t ids[CLUSTER_NODES_MAX + 1];    // By number; 0 for a node that is not listed.
    uint16_t zones[CLUSTER_NODES_MAX + 1];  // By number: the number of the zone's first node.
    uint16_t slots[CLUSTER_TOPOLOGY_SLOTS]; // A hash table of numbers, by id. `count` is empty.
} cluster_topology_t;

// The result does not refer to the catalog. Free it with free ().
cluster_topology_t *cluster_topology_new (const cluster_catalog_t *catalog);

// The slot that holds the number of this node, or else the empty slot where it would be.
static inline uint32_t cluster_topology_slot (const cluster_topology_t *self, uint32_t id)
{
    uint32_t slot = (id * 2654435761u >> 16) % CLUSTER_TOPOLOGY_SLOTS;
    while (self->slots[slot] != self->count && self->ids[self->slots[slot]] != id) {
        slot = (slot + 1) % CLUSTER_TOPOLOGY_SLOTS;
    }
    return slot;
}

static inline uint16_t cluster_topology_number (const cluster_topology_t *self, uint32_t id)
{
    return self->slots[cluster_topology_slot (self, id)];
}

// The most voters that one zone may hold without being a majority. A sole voter has to be somewhere.
static inline uint32_t cluster_topology_zone_limit (uint32_t voters)
{
    return voters < 2 ? 1 : voters / 2;
}

// How many of these nodes are in the zone of `node`. A node that is not listed shares no zone.
static inline uint32_t cluster_topology_in_zone (const cluster_topology_t *self,
                                                 const uint16_t *nodes, uint32_t count,
                                                 uint16_t node)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < count; i++) {
        found += self->zones[nodes[i]] == self->zones[node];
    }
    return node == self->count ? 0 : found;
}

// Whether one zone holds a majority of these voters.
bool cluster_topology_is_crowded (const cluster_topology_t *self, const uint16_t *voters,
                                  uint32_t count);

#endif // CLUSTER_TOPOLOGY_H
