// cluster_founding - decides whether, where and as which generation a catalog is made. Pure.

#ifndef CLUSTER_FOUNDING_H
#define CLUSTER_FOUNDING_H

#include "dtkv/cluster/reconciler/cluster_messages.h"

enum { CLUSTER_FOUNDERS_MAX = 5 };

// What a node has learned by greeting another node, or itself.
typedef struct {
    uint32_t node_id;
    bool has_answered; // It has answered, and it is the node that this one has on record.
    cluster_welcome_t welcome;
} cluster_sighting_t;

typedef struct {
    cluster_sighting_t *sightings; // Owned.
    size_t count;
} cluster_survey_t;

typedef struct {
    uint32_t generation;  // The lowest one of which no node has a copy or a replica.
    cluster_ids_t voters; // Empty if no catalog may be made now.
    uint32_t reconciler;  // A reconciler that some node still hears from; 0 if there is none.
    uint32_t informed;    // A node with a newer copy that it does not give to this node; or 0.
    bool is_hasty; // Another voter may still answer, or an earlier attempt may still succeed.
} cluster_founding_t;

// The first catalog, which the leader of the first group founds on that group's voters.
cluster_founding_t cluster_founding_first (const cluster_survey_t *survey,
                                           const cluster_ids_t *voters);

// A later generation, on those nodes of `known` that have answered. Active nodes are preferred.
cluster_founding_t cluster_founding_again (const cluster_survey_t *survey,
                                           const cluster_catalog_t *known);

typedef struct {
    uint64_t cluster_id;
    uint32_t generation;
    uint64_t founding_id;
    uint32_t first_group;
    uint64_t now_ms; // Wall-clock time.
} cluster_seed_t;

// Turn the newest copy, which may be empty, into the first contents of a new generation. Settings,
// nodes, groups, mount points and the backup record are kept. Plans that had not ended fail.
void cluster_founding_seed (cluster_catalog_t *catalog, const cluster_seed_t *seed);

#endif // CLUSTER_FOUNDING_H
