// node_permit - the file that lets a node without data create its cluster, once (docs/design/cluster.md).
//
// `dtd --create` writes it into the empty data directory, and the first start deletes it. It names its
// own inode and time of birth, so a copy is not a permit. The directory gets its id only at that start.

#ifndef NODE_PERMIT_H
#define NODE_PERMIT_H

#include "raft/engine/node_config.h"

// Prepare the data directory. DT_ERR_USAGE if it has data, or if the node joins a cluster. Errors of
// the disk. *why says what is wrong.
int node_permit_write (const node_config_t *config, const dt_env_t *env, node_complaint_t *why);

// Whether the settings would have the node create a cluster with others, and it has no permit.
bool node_permit_is_missing (const node_config_t *config);

// Call this before the data directory is opened. DT_ERR_USAGE, which is logged, if the node has
// neither data nor the permit that it needs.
int node_permit_check (const node_config_t *config, const dt_env_t *env);

// Call this after that check. Whether the node has a peer endpoint and is about to create a cluster by
// itself. That is allowed, but it may be the first node of a cluster that has grown since.
bool node_permit_is_waived (const node_config_t *config);

// Call this once the node has data. DT_ERR_IO, which is logged, if the permit cannot be deleted.
int node_permit_use_up (const node_config_t *config, const dt_env_t *env);

#endif // NODE_PERMIT_H
