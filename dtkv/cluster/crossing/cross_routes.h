// cross_routes - the mount points that a coordinator has learnt, for each home.
//
// They are only hints: each group checks that the paths of its part are its own. One thread changes the
// routes and finds paths in them. Any thread may call cross_routes_span.

#ifndef CROSS_ROUTES_H
#define CROSS_ROUTES_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/dt_buffer.h"
#include "base/dt_ranked.h"
#include "dtkv/core/ops/dtkv_request.h"
#include "transport/protocol/msgpack_cursor.h"

typedef struct {
    pthread_mutex_t lock;
    dt_ranked_t items; // Owned, by home and then by path.
    atomic_size_t bytes;
} cross_routes_t;

void cross_routes_init (cross_routes_t *self);
void cross_routes_deinit (cross_routes_t *self);

// The group to which the longest known mount point above a path leads; otherwise the home.
uint32_t cross_routes_find (const cross_routes_t *self, uint32_t home, msgpack_slice_t path);

// Take a run of paths and groups. Group 0 drops the routes at and below its path. Returns whether
// anything has changed.
bool cross_routes_learn (cross_routes_t *self, uint32_t home, msgpack_slice_t mounts);

// Drop a home's routes to one group, or with group 0, all of them.
void cross_routes_forget (cross_routes_t *self, uint32_t home, uint32_t group);

// If a request has an operation that needs several groups at once, append the routes that dtkv_spread.h
// needs for it. A topic_remove at a mount point is such an operation if the request spans groups, or
// if the home has said so (`is_spanning`).
void cross_routes_collect (const cross_routes_t *self, uint32_t home, uint16_t operation,
                           bool is_spanning, const dtkv_request_t *request, dt_buffer_t *routes);

// Whether the ways to a request's paths are known to part in the home. With `counts_home`, one ends there.
// If they part further down, the home's answer MOVED takes the client to the lowest group above them.
bool cross_routes_span (cross_routes_t *self, uint32_t home, uint16_t operation,
                        msgpack_slice_t body, bool counts_home);

#endif // CROSS_ROUTES_H
