// dtctl_peers - turns to the other nodes of a cluster for what the command's own node cannot say.

#ifndef DTCTL_PEERS_H
#define DTCTL_PEERS_H

#include "dtkv/cli/dtctl_reach.h"

// Connect to an active node of `known`, other than the command's own, whose catalog is of no earlier
// generation. Returns a client, which the caller closes, or NULL if there is no such node.
dt_client_t *dtctl_peers_find_catalog (const dtctl_t *ctl, const cluster_catalog_t *known,
                                       bool needs_reconciler);

#endif // DTCTL_PEERS_H
