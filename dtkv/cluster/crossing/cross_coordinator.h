// cross_coordinator - carries out the requests of this node's clients that need several groups (docs/design/sharding.md).
//
// It also queues for a request of one group that a hold is in the way of. It keeps nothing that matters:
// if the node dies, the groups finish or abort its transactions themselves (cross_orphans.h).
//
// Pure: no clock, no sockets, no fibers.

#ifndef CROSS_COORDINATOR_H
#define CROSS_COORDINATOR_H

#include "dtkv/cluster/crossing/cross_port.h"
#include "dtkv/cluster/crossing/cross_routes.h"

typedef struct cross_coordinator cross_coordinator_t;

typedef enum {
    CROSS_SPANS,      // The request seems to need several groups.
    CROSS_IS_HELD,    // It is a write that has met a hold.
    CROSS_MAKE_WAY,   // It is a read that has. It only wants its turn, and gets no answer.
    CROSS_SESSION,    // A session that it names reaches into other groups.
    CROSS_FIGURES,    // A quota has refused it by figures that may be old.
    CROSS_LONG_REPLY, // See `postpone` in cross_port_t.
} cross_cause_t;

typedef struct {
    net_requests_t *request; // Owned: a batch of one request.
    cross_cause_t cause;
} cross_arrival_t;

// The routes are borrowed. `seed` must be random, because ids are made from it.
cross_coordinator_t *cross_coordinator_new (const cross_port_t *port, cross_routes_t *routes,
                                            uint32_t node_id, uint64_t seed);

// Accepts NULL. The port must not call back afterwards.
void cross_coordinator_destroy (cross_coordinator_t **self_p);

// Takes a batch of one request. Its group is the home.
void cross_coordinator_add (cross_coordinator_t *self, net_requests_t *request,
                            cross_cause_t cause);

// It is the turn of a hold that has waited.
void cross_coordinator_nudge (cross_coordinator_t *self, uint32_t group, uint64_t id);

// Whether the attempt with this id still needs its holds.
bool cross_coordinator_is_running (const cross_coordinator_t *self, uint64_t id);

// See `renew` in cross_port_t.
void cross_coordinator_renewed (cross_coordinator_t *self, uint32_t group, uint64_t id);

// Call this every CROSS_TICK_NS while there is work. The time is on the clock of the requests' deadlines.
#define CROSS_TICK_NS (50 * INT64_C (1000000))
void cross_coordinator_tick (cross_coordinator_t *self, int64_t now_ns);
bool cross_coordinator_has_work (const cross_coordinator_t *self);

// Whether a request that writes in several groups is under way.
bool cross_coordinator_is_writing (const cross_coordinator_t *self);

// Answer all requests, because the node stops.
void cross_coordinator_stop (cross_coordinator_t *self);

#endif // CROSS_COORDINATOR_H
