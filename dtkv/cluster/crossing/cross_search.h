// cross_search - one round of the search for orphans (cross_orphans.h) in the groups that a node leads.
//
// Touches wait for the log, so a quiet hold may only be a slow one. Its coordinator is therefore asked
// first, without the log.

#ifndef CROSS_SEARCH_H
#define CROSS_SEARCH_H

#include "dtkv/cluster/crossing/cross_links.h"

// Suspends the fiber, which must never be cancelled. `open` is as for cross_orphans_resolve.
void cross_search (cross_links_t *links, const cross_port_t *port, dt_by_id_t *open);

#endif // CROSS_SEARCH_H
