// cluster_trust - which nodes a node trusts, and which catalog it follows. Pure.

#ifndef CLUSTER_TRUST_H
#define CLUSTER_TRUST_H

#include "dtkv/cluster/catalog/cluster_catalog.h"

// Names one state of one catalog. All zero means that there is no catalog.
typedef struct {
    uint32_t generation;
    uint64_t founding_id;
    uint64_t created_ms;
    uint64_t version;
} cluster_stamp_t;

cluster_stamp_t cluster_stamp_of (const cluster_catalog_t *catalog);

// Whether both are states of the same catalog, whatever their versions are.
bool cluster_stamp_is_same_catalog (const cluster_stamp_t *self, const cluster_stamp_t *other);

// Whether a node whose copy is `own` should replace it by `offered`.
bool cluster_stamp_supersedes (const cluster_stamp_t *offered, const cluster_stamp_t *own);

// Two catalogs of one generation are rivals. They arise when nodes that cannot reach each other
// found or rebuild at the same time. Neither supersedes the other, because their raft groups have
// the same id. The one that wins rebuilds itself, and its next generation supersedes both.
bool cluster_stamp_is_rival (const cluster_stamp_t *self, const cluster_stamp_t *other);
bool cluster_stamp_beats (const cluster_stamp_t *self, const cluster_stamp_t *rival);

// Whether a reconciler should replace its node's copy, `own`, by the version that it has written. The
// reply to the write may come so late that a successor has already sent the node a newer version.
bool cluster_stamp_write_replaces (const cluster_stamp_t *written, const cluster_stamp_t *own);

// Whether the catalog trusts one of its nodes. A NEW node is trusted only until it has left the
// catalog's own group, in which it may even be the leader.
bool cluster_trust_has (const cluster_catalog_t *catalog, const cluster_node_t *node);

// Whether a key is not all zero.
bool cluster_trust_is_key (const uint8_t key[CLUSTER_KEY_BYTES]);

// The answer of a node that this node has called.
typedef struct {
    uint64_t recorded_directory_id; // What this node has on record for it; 0 if nothing.
    uint64_t directory_id;          // What it says.
    cluster_stamp_t stamp;          // Its copy.
} cluster_answerer_t;

// Whether a node whose copy is `own` may take a catalog from that node.
bool cluster_trust_believes (const cluster_stamp_t *own, const cluster_answerer_t *answerer);

#endif // CLUSTER_TRUST_H
