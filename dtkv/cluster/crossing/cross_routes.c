#include "dtkv/cluster/crossing/cross_routes.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_reach.h"
#include "dtkv/core/ops/dtkv_route.h"
#include "dtkv/core/ops/dtkv_visit.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_operation.h"

enum { BYTES_MAX = 16 * 1024 * 1024 }; // Then all routes are dropped, and learnt again.

typedef struct {
    uint32_t home, group;
    msgpack_slice_t path; // It is in the same allocation.
    bool is_collected;    // Only during cross_routes_collect.
} s_route_t;

static bool s_is_not_after (const void *item, const void *key)
{
    const s_route_t *one = item, *other = key;
    return one->home != other->home ? one->home < other->home
                                    : dtkv_path_compare (one->path.data, one->path.bytes,
                                                         other->path.data, other->path.bytes) <= 0;
}

static bool s_is_below (msgpack_slice_t path, msgpack_slice_t top)
{
    return dtkv_path_is_below (path.data, path.bytes, top.data, top.bytes);
}

// The last of a home's routes that is not after a path; or NULL. *end is the position behind it.
static s_route_t *s_search (const cross_routes_t *self, uint32_t home, msgpack_slice_t path,
                            size_t *end)
{
    void *last;
    *end =
        dt_ranked_search (&self->items, s_is_not_after, &(s_route_t){home, 0, path, false}, &last);
    return last && ((s_route_t *) last)->home == home ? last : NULL;
}

// The longest route at or above a path; or NULL.
static s_route_t *s_find (const cross_routes_t *self, uint32_t home, msgpack_slice_t path)
{
    size_t end;
    for (s_route_t *route; path.bytes > 0 && (route = s_search (self, home, path, &end));) {
        if (s_is_below (path, route->path)) {
            return route;
        }
        // A route above the path would be above this one too.
        const size_t shared =
            dtkv_path_shared (path.data, path.bytes, route->path.data, route->path.bytes);
        const uint8_t *dot = memrchr (path.data, '.', shared);
        path.bytes = dot ? (size_t) (dot - path.data) : 0;
    }
    return NULL;
}

// The next route above a route; or NULL.
static s_route_t *s_outer (const cross_routes_t *self, const s_route_t *route)
{
    const uint8_t *path = route->path.data, *dot = memrchr (path, '.', route->path.bytes);
    return dot ? s_find (self, route->home, (msgpack_slice_t){path, (size_t) (dot - path)}) : NULL;
}

// The group to which the home itself would send a path on.
static uint32_t s_next_group (const cross_routes_t *self, uint32_t home, msgpack_slice_t path)
{
    uint32_t group = home;
    for (const s_route_t *route = s_find (self, home, path); route; route = s_outer (self, route)) {
        group = route->group;
    }
    return group;
}

uint32_t cross_routes_find (const cross_routes_t *self, uint32_t home, msgpack_slice_t path)
{
    const s_route_t *route = s_find (self, home, path);
    return route ? route->group : home;
}

static size_t s_memory (const s_route_t *route)
{
    return DT_RANKED_ITEM_MEMORY + sizeof *route + route->path.bytes;
}

static void s_remove (cross_routes_t *self, size_t at)
{
    s_route_t *route = dt_ranked_remove (&self->items, at);
    self->bytes -= s_memory (route);
    free (route);
}

static bool s_learn (cross_routes_t *self, s_route_t wanted)
{
    size_t at;
    const s_route_t *route = s_search (self, wanted.home, wanted.path, &at);
    const bool is_known = route && dtkv_slice_compare (route->path, wanted.path) == 0;
    if (is_known && route->group == wanted.group) {
        return false;
    }
    at -= is_known;
    bool has_changed = wanted.group != 0;
    while ((route = dt_ranked_at (&self->items, at)) && route->home == wanted.home &&
           s_is_below (route->path, wanted.path)) {
        s_remove (self, at);
        has_changed = true;
    }
    if (wanted.group != 0) {
        s_route_t *added = dt_malloc (sizeof *added + wanted.path.bytes);
        *added = wanted;
        added->path.data = memcpy (added + 1, wanted.path.data, wanted.path.bytes);
        dt_ranked_insert (&self->items, at, added);
        self->bytes += s_memory (added);
    }
    return has_changed;
}

bool cross_routes_learn (cross_routes_t *self, uint32_t home, msgpack_slice_t mounts)
{
    bool has_changed = false;
    pthread_mutex_lock (&self->lock);
    if (self->bytes > BYTES_MAX) {
        dt_ranked_deinit (&self->items, free);
        self->bytes = 0;
    }
    msgpack_cursor_t cursor = dtkv_cursor_of (mounts.data, mounts.bytes);
    while (msgpack_cursor_left (&cursor) > 0) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
        const uint32_t group = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
        has_changed |= cursor.rc == 0 && path.bytes > 0 &&
                       s_learn (self, (s_route_t){home, group, path, false});
    }
    pthread_mutex_unlock (&self->lock);
    return has_changed;
}

void cross_routes_forget (cross_routes_t *self, uint32_t home, uint32_t group)
{
    size_t at;
    pthread_mutex_lock (&self->lock);
    (void) s_search (self, home, (msgpack_slice_t){0}, &at);
    for (const s_route_t *route;
         (route = dt_ranked_at (&self->items, at)) && route->home == home;) {
        if (group == 0 || route->group == group) {
            s_remove (self, at);
        } else {
            at++;
        }
    }
    pthread_mutex_unlock (&self->lock);
}

typedef struct {
    const cross_routes_t *routes;
    uint32_t home;
    dt_buffer_t taken; // The s_route_t pointers.
    size_t home_bytes; // Of the present place.
    uint32_t source;   // The group of the latest move's source.
    bool is_needed;    // An operation needs several groups.
    bool takes_all;    // Also the routes of the other operations are wanted.
} s_collecting_t;

// One route too many is enough to refuse the request.
static bool s_take (s_collecting_t *self, s_route_t *route)
{
    const bool has_room = self->taken.bytes <= DTKV_ROUTES_MAX * sizeof (s_route_t *);
    self->is_needed |= route->path.bytes > self->home_bytes;
    if (has_room && !route->is_collected) {
        route->is_collected = true;
        dt_buffer_append (&self->taken, (const void *) &route, sizeof (s_route_t *));
    }
    return has_room;
}

static void s_take_reached (void *context, msgpack_slice_t path, bool is_subtree)
{
    s_collecting_t *self = context;
    s_route_t *route;
    size_t at;
    (void) s_search (self->routes, self->home, path, &at);
    while (is_subtree && (route = dt_ranked_at (&self->routes->items, at)) &&
           route->home == self->home && s_is_below (route->path, path) && s_take (self, route)) {
        at++;
    }
    route = s_find (self->routes, self->home, path);
    while (route && s_take (self, route)) {
        route = s_outer (self->routes, route);
    }
}

static void s_take_place (void *context, const dtkv_place_t *place)
{
    s_collecting_t *self = context;
    const msgpack_slice_t path = {place->path.data, place->home_bytes};
    self->home_bytes = path.bytes;
    if (self->takes_all) {
        s_take_reached (self, path, false);
        return;
    }
    dtkv_reach (place, s_take_reached, self);
    if (place->operation == PROTOCOL_MOVE) {
        const uint32_t group = cross_routes_find (self->routes, self->home, path);
        self->is_needed |= place->creates && group != self->source;
        self->source = group;
    }
}

typedef struct {
    const cross_routes_t *routes;
    uint32_t home;
    uint32_t (*find) (const cross_routes_t *routes, uint32_t home, msgpack_slice_t path);
    uint32_t first; // The group of the first path; 0 before that.
    bool spans;
} s_span_t;

static void s_on_place (void *context, const dtkv_place_t *place)
{
    s_span_t *span = context;
    if (!span->spans) {
        const uint32_t group = span->find (span->routes, span->home,
                                           (msgpack_slice_t){place->path.data, place->home_bytes});
        span->spans = span->first != 0 && group != span->first;
        span->first = group;
    }
}

static bool s_spans (s_span_t span, uint16_t operation, const dtkv_request_t *request)
{
    dtkv_visit (operation, request, &DTKV_LIMITS_WIDEST, s_on_place, &span);
    return span.spans;
}

void cross_routes_collect (const cross_routes_t *self, uint32_t home, uint16_t operation,
                           bool is_spanning, const dtkv_request_t *request, dt_buffer_t *routes)
{
    s_collecting_t collecting = {.routes = self, .home = home};
    dtkv_visit (operation, request, &DTKV_LIMITS_WIDEST, s_take_place, &collecting);
    // Only the home knows whether a topic's mount point goes too (dtkv_route_topic_removal), unless a
    // guard makes the request span groups anyway.
    const msgpack_slice_t topic = dtkv_route_removed_topic (operation, request);
    const s_span_t span = {self, home, cross_routes_find, 0, false};
    if (topic.bytes > 0 && (is_spanning || s_spans (span, operation, request))) {
        const s_route_t *route = s_find (self, home, topic);
        collecting.is_needed = route && route->path.bytes == topic.bytes;
    }
    collecting.takes_all = collecting.is_needed;
    if (collecting.takes_all) {
        dtkv_visit (operation, request, &DTKV_LIMITS_WIDEST, s_take_place, &collecting);
    }
    for (size_t at = 0; at < collecting.taken.bytes; at += sizeof (s_route_t *)) {
        s_route_t *route;
        memcpy ((void *) &route, collecting.taken.data + at, sizeof (s_route_t *));
        route->is_collected = false;
        if (collecting.is_needed) {
            msgpack_write_bin (routes, route->path.data, (uint32_t) route->path.bytes);
            msgpack_write_uint (routes, route->group);
        }
    }
    dt_buffer_deinit (&collecting.taken);
}

bool cross_routes_span (cross_routes_t *self, uint32_t home, uint16_t operation,
                        msgpack_slice_t body, bool counts_home)
{
    const s_span_t span = {self, home, s_next_group, counts_home ? home : 0, false};
    dtkv_request_t request;
    size_t at;
    pthread_mutex_lock (&self->lock);
    (void) s_search (self, home, (msgpack_slice_t){0}, &at);
    const s_route_t *first = dt_ranked_at (&self->items, at);
    const bool spans = first && first->home == home &&
                       dtkv_request_decode (&request, operation, body.data, body.bytes,
                                            &DTKV_LIMITS_WIDEST) == 0 &&
                       s_spans (span, operation, &request);
    pthread_mutex_unlock (&self->lock);
    return spans;
}

void cross_routes_init (cross_routes_t *self)
{
    *self = (cross_routes_t){0};
    pthread_mutex_init (&self->lock, NULL);
}

void cross_routes_deinit (cross_routes_t *self)
{
    dt_ranked_deinit (&self->items, free);
    pthread_mutex_destroy (&self->lock);
}
