// cross_listing - answers a recursive list with one moment of all the groups that its page shows (docs/design/sharding.md).
//
// Pure: no clock, no sockets, no fibers. The functions correspond to those of cross_coordinator.h.

#ifndef CROSS_LISTING_H
#define CROSS_LISTING_H

#include "base/dt_by_id.h"
#include "dtkv/cluster/crossing/cross_port.h"

// Zero it, and set the first three fields.
typedef struct {
    const cross_port_t *port;
    uint64_t *next_id; // Holds share their ids with transactions.
    uint32_t node_id;
    dt_by_id_t items; // Owned.
} cross_listings_t;

// Takes a batch of one valid list. `is_long`: it has been admitted with a long reply.
void cross_listings_add (cross_listings_t *self, net_requests_t *request, bool is_long);

void cross_listings_nudge (cross_listings_t *self, uint64_t id);
bool cross_listings_is_running (const cross_listings_t *self, uint64_t id);
void cross_listings_tick (cross_listings_t *self, int64_t now_ns);
void cross_listings_stop (cross_listings_t *self);
void cross_listings_deinit (cross_listings_t *self);

#endif // CROSS_LISTING_H
