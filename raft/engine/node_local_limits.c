#include "raft/engine/node_local_limits.h"

#include <stdlib.h>

#include "actors/fiber/fiber.h"
#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "raft/engine/dt_replica.h"

#define LOOK_NS INT64_C (250000000)

enum {
    READS_MAX = 768,
    BYTES_MAX = 16 * 1024 * 1024,
    RESERVE_PARTS = 8,
    FORWARDS_MAX = 128, // To one node. A route gets half of what the others leave.
    FORWARDS_MIN = 2,   // A route gets so many in any case.
};

// --- requests in flight --------------------------------------------------------------------------

static node_load_t **s_find_load (node_load_t *self, uint32_t group_id)
{
    node_load_t **place = &self->next;
    while (*place && (*place)->group_id != group_id) {
        place = &(*place)->next;
    }
    return place;
}

// Beyond the limit there is a reserve of the same size. A group may have a part of what is left of it.
static bool s_fits (size_t wanted, size_t of_group, size_t limit)
{
    return wanted <= limit || of_group == 0 || wanted + RESERVE_PARTS * of_group <= 2 * limit;
}

bool node_load_add (node_load_t *self, const raft_call_t *call, bool writes)
{
    node_load_t *group = *s_find_load (self, call->group_id);
    if (!group) {
        group = dt_memdup (&(node_load_t){.next = self->next, .group_id = call->group_id},
                           sizeof *group);
        self->next = group;
    }
    if (!s_fits (self->counts[writes] + 1, group->counts[writes],
                 writes ? DT_REPLICA_IN_FLIGHT_MAX : READS_MAX) ||
        !s_fits (self->bytes + call->bytes, group->bytes, BYTES_MAX)) {
        return false;
    }
    self->counts[writes]++;
    self->bytes += call->bytes;
    group->counts[writes]++;
    group->bytes += call->bytes;
    dt_assert (group->counts[writes] <= DT_REPLICA_IN_FLIGHT_MAX);
    return true;
}

void node_load_remove (node_load_t *self, const raft_call_t *call, bool writes)
{
    node_load_t **place = s_find_load (self, call->group_id);
    node_load_t *group = *place;
    dt_assert (group);
    dt_assert (group->counts[writes] > 0);
    self->counts[writes]--;
    self->bytes -= call->bytes;
    group->counts[writes]--;
    group->bytes -= call->bytes;
    if (group->counts[false] + group->counts[true] == 0) {
        *place = group->next;
        free (group);
    }
}

// --- writes on their way to leaders --------------------------------------------------------------

struct node_route {
    node_route_t *next;          // In the list.
    uint32_t node_id;            // The leader.
    uint32_t group_id;           // Its group.
    uint64_t term;               // A restarted node never answers the writes of its earlier terms.
    uint32_t sent;               // Writes that have entered.
    uint32_t users;              // These, and the ones that wait.
    fiber_condition_t *released; // Owned.
};

static node_route_t *s_use_route (node_route_t **routes, const raft_call_t *call, uint64_t term)
{
    node_route_t *route = *routes;
    while (route && (route->group_id != call->group_id || route->node_id != call->node_id ||
                     route->term != term)) {
        route = route->next;
    }
    if (!route) {
        route = dt_malloc (sizeof *route);
        *route = (node_route_t){*routes, call->node_id, call->group_id, term,
                                .released = fiber_condition_new ("call to a leader")};
        *routes = route;
    }
    route->users++;
    return route;
}

static void s_release_route (node_route_t **routes, node_route_t *route)
{
    if (--route->users > 0) {
        return;
    }
    while (*routes != route) {
        routes = &(*routes)->next;
    }
    *routes = route->next;
    fiber_condition_destroy (&route->released);
    free (route);
}

static bool s_is_full (const node_route_t *routes, const node_route_t *route)
{
    if (route->sent < FORWARDS_MIN) {
        return false;
    }
    uint32_t to_node = 0;
    for (; routes; routes = routes->next) {
        to_node += routes->node_id == route->node_id ? routes->sent : 0;
    }
    return to_node + route->sent >= FORWARDS_MAX;
}

node_route_t *node_route_enter (node_route_t **routes, const raft_call_t *call, uint64_t term)
{
    node_route_t *route = s_use_route (routes, call, term);
    // All waiters leave at the same moment, so that they come back in their order.
    const int64_t look_ns = (fiber_now_ns () / LOOK_NS + 1) * LOOK_NS;
    const int64_t until_ns = look_ns < call->deadline_ns ? look_ns : call->deadline_ns;
    while (s_is_full (*routes, route)) {
        if (fiber_condition_wait (route->released, until_ns) != 0) {
            s_release_route (routes, route);
            return NULL;
        }
    }
    route->sent++;
    return route;
}

void node_route_leave (node_route_t **routes, node_route_t *route)
{
    dt_assert (route->sent > 0);
    route->sent--;
    fiber_condition_signal_later (route->released);
    s_release_route (routes, route);
}
