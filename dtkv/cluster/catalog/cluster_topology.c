#include "dtkv/cluster/catalog/cluster_topology.h"

#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

static uint16_t s_zone (const cluster_topology_t *self, const cluster_node_t *nodes, uint16_t node)
{
    for (uint16_t other = 0; nodes[node].zone[0] && other < node; other++) {
        if (self->zones[other] == other && strcmp (nodes[other].zone, nodes[node].zone) == 0) {
            return other;
        }
    }
    return node;
}

cluster_topology_t *cluster_topology_new (const cluster_catalog_t *catalog)
{
    dt_assert (catalog->nodes_count <= CLUSTER_NODES_MAX);
    cluster_topology_t *self = dt_zalloc (1, sizeof *self);
    self->count = (uint16_t) catalog->nodes_count;
    for (size_t slot = 0; slot < CLUSTER_TOPOLOGY_SLOTS; slot++) {
        self->slots[slot] = self->count;
    }
    for (uint16_t node = 0; node < self->count; node++) {
        self->ids[node] = catalog->nodes[node].id;
        self->zones[node] = s_zone (self, catalog->nodes, node);
        self->slots[cluster_topology_slot (self, self->ids[node])] = node;
    }
    self->zones[self->count] = self->count;
    return self;
}

bool cluster_topology_is_crowded (const cluster_topology_t *self, const uint16_t *voters,
                                  uint32_t count)
{
    // A majority has a member in the first half, rounded up.
    const uint32_t limit = cluster_topology_zone_limit (count);
    for (uint32_t i = 0; i + limit < count; i++) {
        if (cluster_topology_in_zone (self, voters, count, voters[i]) > limit) {
            return true;
        }
    }
    return false;
}
