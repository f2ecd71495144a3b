#include "dtkv/cluster/reconciler/cluster_trust.h"

#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_planted.h"

cluster_stamp_t cluster_stamp_of (const cluster_catalog_t *catalog)
{
    return (cluster_stamp_t){catalog->generation, catalog->founding_id, catalog->created_ms,
                             catalog->version};
}

bool cluster_stamp_is_same_catalog (const cluster_stamp_t *self, const cluster_stamp_t *other)
{
    return self->generation != 0 && self->generation == other->generation &&
           self->founding_id == other->founding_id;
}

bool cluster_stamp_supersedes (const cluster_stamp_t *offered, const cluster_stamp_t *own)
{
    if (dt_planted (DT_PLANTED_OLD_COPY_TAKEN) && cluster_stamp_is_same_catalog (offered, own)) {
        return offered->version != own->version;
    }
    return offered->generation > own->generation ||
           (cluster_stamp_is_same_catalog (offered, own) && offered->version > own->version);
}

bool cluster_stamp_is_rival (const cluster_stamp_t *self, const cluster_stamp_t *other)
{
    return self->generation != 0 && self->generation == other->generation &&
           self->founding_id != other->founding_id;
}

bool cluster_stamp_beats (const cluster_stamp_t *self, const cluster_stamp_t *rival)
{
    dt_assert (cluster_stamp_is_rival (self, rival));
    // The older catalog is more likely to hold settings that an operator has made.
    return self->created_ms != rival->created_ms ? self->created_ms < rival->created_ms
                                                 : self->founding_id < rival->founding_id;
}

bool cluster_stamp_write_replaces (const cluster_stamp_t *written, const cluster_stamp_t *own)
{
    // A reconciler needs the nodes of its own catalog, even if its node has followed a rival so far.
    return cluster_stamp_supersedes (written, own) || cluster_stamp_is_rival (written, own);
}

bool cluster_trust_has (const cluster_catalog_t *catalog, const cluster_node_t *node)
{
    if (node->state == CLUSTER_NODE_NEW) {
        return cluster_group_has (&catalog->group, node->id);
    }
    return node->state == CLUSTER_NODE_ACTIVE || node->state == CLUSTER_NODE_DRAINING ||
           node->state == CLUSTER_NODE_DRAINED;
}

bool cluster_trust_is_key (const uint8_t key[CLUSTER_KEY_BYTES])
{
    static const uint8_t none[CLUSTER_KEY_BYTES];
    return memcmp (key, none, sizeof none) != 0;
}

bool cluster_trust_believes (const cluster_stamp_t *own, const cluster_answerer_t *answerer)
{
    // Founders that lost their disks come back with the same ids and addresses, and found a new,
    // empty cluster. Only their data directories tell them apart from the real ones.
    if (answerer->recorded_directory_id != 0) {
        return answerer->directory_id == answerer->recorded_directory_id;
    }
    // A node at a configured address is believed by a node that knows no better. Otherwise its
    // catalog must descend from the same first generation.
    return own->generation == 0 || answerer->stamp.created_ms == own->created_ms;
}
