// client_places - what a client remembers of mount points: which subtree lives in which group.
//
// Pure, and only a help: a node that is asked for what lives elsewhere says so. Remembered as nodes
// said it last; what does not fit any more is forgotten.

#ifndef CLIENT_PLACES_H
#define CLIENT_PLACES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dtkv/client/dt_client_types.h"

enum {
    CLIENT_PLACES_MAX = 10000,
    CLIENT_WAY_MAX = 8, // Below so many nested mount points, the nodes show the rest of the way.
};

typedef struct {
    uint8_t *path; // owned
    size_t path_bytes;
    uint32_t group;
} client_place_t;

typedef struct {
    client_place_t *items; // owned, by path as bytes
    size_t count;
    size_t capacity;
    bool keeps_all; // It is not a cache, so CLIENT_PLACES_MAX does not apply.
} client_places_t;

void client_places_deinit (client_places_t *self);

// Remember a mount point. What is remembered below it is forgotten: it was said by another group.
void client_places_learn (client_places_t *self, dt_bytes_t path, uint32_t group);

// Forget a mount point and what is below it.
void client_places_forget (client_places_t *self, dt_bytes_t path);

// Forget all that leads to a group.
void client_places_forget_group (client_places_t *self, uint32_t group);

// The group behind the lowest mount point at or above a path; 0: none is known.
uint32_t client_places_find (const client_places_t *self, dt_bytes_t path);

// Where the paths of one request live.
typedef struct {
    uint32_t group; // Of all so far, or else the one in which their ways part; 0: the client's own.
    bool any;       // there was one
    bool mixed;     // they differ
    bool attaches;  // The request attaches a key to a session.
    bool seeks_host; // It is about a node, and any node that hosts the group will do.
    uint32_t node;   // No other node may get it; 0: any may.
    uint32_t depth;  // Of `way`.
    uint32_t way[CLIENT_WAY_MAX]; // The groups that all of them lead through, from the top down.
} client_route_t;

// Add a path to a route, which starts as all zero.
void client_places_route (const client_places_t *self, client_route_t *route, dt_bytes_t path);

// How long to wait for a subtree that is changing groups, after `pauses` earlier waits. The switch
// usually takes tens of milliseconds, so the pause grows slowly: a client oversleeps the switch by a
// fraction of the time that it has already waited, where doubling would double that time.
static inline int64_t client_places_pause_ms (uint32_t pauses)
{
    return pauses < 44 ? 4 + pauses * pauses / 8 : 250;
}

#endif // CLIENT_PLACES_H
