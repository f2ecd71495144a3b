// dtkv_node_record - a node of the tree in snapshots (dtkv_record.h) and digests (dtkv_digest.h).

#ifndef DTKV_NODE_RECORD_H
#define DTKV_NODE_RECORD_H

#include "dtkv/core/tree/dtkv_node.h"
#include "raft/session/dtkv_digest.h"
#include "raft/session/dtkv_record.h"

void dtkv_record_write_node (const dtkv_node_t *node, uint32_t depth, const uint8_t *name,
                             size_t name_bytes, dt_buffer_t *out);
// The same with the value of another node.
void dtkv_record_write_copy (const dtkv_node_t *node, const dtkv_node_t *original, uint32_t depth,
                             const uint8_t *name, size_t name_bytes, dt_buffer_t *out);

// Whether the fields of a node's record agree with each other, and none of its indexes is above
// `index_max`. Its depth, name and version are not judged.
bool dtkv_record_node_is_sound (const dtkv_node_record_t *record, uint64_t index_max);

// Make the node that a sound record describes, in no tree.
dtkv_node_t *dtkv_record_new_node (const dtkv_node_record_t *record, const uint8_t *name,
                                   size_t name_bytes, const uint8_t *value);

// Give a node a record's indexes, versions, times and writer.
void dtkv_record_set_metadata (const dtkv_node_record_t *record, dtkv_node_t *node);

// What a node at a path adds: hash of path, value and all metadata.
uint64_t dtkv_digest_node (const uint8_t *path, size_t path_bytes, const dtkv_node_t *node);

// The same, but a large value is read only the first time: the node keeps its hash.
uint64_t dtkv_digest_node_cached (const uint8_t *path, size_t path_bytes, dtkv_node_t *node);

#endif // DTKV_NODE_RECORD_H
