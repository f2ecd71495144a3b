// dtctl_peers - turns to the other nodes of a cluster for what the command's own node cannot say.
//
// A node older than 0.3.0 has no catalog and does not report to the reconciler. So it does not know
// that it was removed, and the catalog does not know its version.

#ifndef DTCTL_PEERS_H
#define DTCTL_PEERS_H

#include "dtkv/cli/dtctl_reach.h"
#include "dtkv/service/cluster/admin_cluster.h"
#include "dtkv/service/cluster/admin_hosts.h"

// Connect to an active node of `known`, other than the command's own, whose catalog is of no earlier
// generation. Returns a client, which the caller closes, or NULL if there is no such node.
dt_client_t *dtctl_peers_find_catalog (const dtctl_t *ctl, const cluster_catalog_t *known,
                                       bool needs_reconciler);

// Set the version of each admitted node that is up to the version that it runs now. A node that does
// not answer keeps the version that it last reported. Returns whether any of these nodes has heard
// of a group on an older node that the catalog lacks.
bool dtctl_peers_ask_versions (const dtctl_t *ctl, cluster_catalog_t *catalog);

#endif // DTCTL_PEERS_H
