// Reads at a node of the program's choice, or at the one that answers soonest.
//
// Round-trip times are measured on the requests that the loop sends anyway: hello and the list of
// members. To find the nearest node, the loop connects to all nodes. A node that does not answer,
// or that redirects reads, is avoided for a while.

#include <time.h>

#include "dtkv/client/connection/client_loop.h"

static int64_t s_now_ns (void)
{
    struct timespec now;
    clock_gettime (CLOCK_MONOTONIC, &now);
    return (int64_t) now.tv_sec * 1000000000 + now.tv_nsec;
}

void client_nearest_asked (client_link_t *link)
{
    link->asked_ns = s_now_ns ();
}

void client_nearest_answered (client_link_t *link)
{
    if (link->asked_ns) {
        link->round_trip_ns = s_now_ns () - link->asked_ns;
        link->asked_ns = 0;
    }
}

// Of several links to one node a connected one is best, of several nodes the nearest.
static bool s_is_better (const client_link_t *link, const client_link_t *best)
{
    if (!best || best->state != LINK_READY) {
        return !best || link->state == LINK_READY;
    }
    return link->state == LINK_READY && link->round_trip_ns < best->round_trip_ns;
}

// Connect to every address whose node id is not known yet.
static void s_find_out (client_loop_t *self)
{
    for (uint32_t i = 0; i < self->link_count; i++) {
        if (self->links[i].node_id == 0) {
            (void) client_link_is_usable (self, i);
        }
    }
}

int client_nearest_choose (client_loop_t *self, uint32_t node)
{
    const client_link_t *best = NULL;
    self->measures = self->measures || node == DT_NEAREST_NODE;
    for (uint32_t i = 0; i < self->link_count; i++) {
        client_link_t *link = &self->links[i];
        bool wanted = node == DT_NEAREST_NODE || link->node_id == node;
        if (wanted && client_link_is_usable (self, i) && s_is_better (link, best)) {
            best = link;
        }
    }
    if (!best) {
        s_find_out (self);
    }
    // The nearest node is chosen among the connected ones: a read does not wait for a measurement.
    bool waits = best && best->state != LINK_READY;
    return !best || (waits && node == DT_NEAREST_NODE) ? CLIENT_NO_CHOICE
           : waits                                     ? -1
                                                       : (int) (best - self->links);
}
