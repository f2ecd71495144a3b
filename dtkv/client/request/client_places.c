#include "dtkv/client/request/client_places.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"

void client_places_deinit (client_places_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free (self->items[i].path);
    }
    free (self->items);
    *self = (client_places_t){0};
}

static int s_compare (const client_place_t *place, const uint8_t *path, size_t bytes)
{
    size_t common = place->path_bytes < bytes ? place->path_bytes : bytes;
    int order = common ? memcmp (place->path, path, common) : 0;
    return order ? order : (place->path_bytes > bytes) - (place->path_bytes < bytes);
}

// Where a path stands or would stand.
static size_t s_search (const client_places_t *self, const uint8_t *path, size_t bytes, bool *found)
{
    size_t low = 0;
    size_t high = self->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (s_compare (&self->items[middle], path, bytes) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *found = low < self->count && s_compare (&self->items[low], path, bytes) == 0;
    return low;
}

// The paths that begin with the same bytes follow one another, so only those are looked at.
void client_places_forget (client_places_t *self, dt_bytes_t path)
{
    size_t kept = s_search (self, path.data, path.bytes, &(bool){false});
    size_t at = kept;
    for (; at < self->count && self->items[at].path_bytes >= path.bytes &&
           memcmp (self->items[at].path, path.data, path.bytes) == 0;
         at++) {
        const client_place_t place = self->items[at];
        if (place.path_bytes == path.bytes || place.path[path.bytes] == '.') {
            free (place.path);
        } else {
            self->items[kept++] = place;
        }
    }
    if (kept < at) {
        memmove (self->items + kept, self->items + at, (self->count - at) * sizeof self->items[0]);
        self->count -= at - kept;
    }
}

void client_places_forget_group (client_places_t *self, uint32_t group)
{
    size_t kept = 0;
    for (size_t i = 0; i < self->count; i++) {
        if (self->items[i].group == group) {
            free (self->items[i].path);
        } else {
            self->items[kept++] = self->items[i];
        }
    }
    self->count = kept;
}

void client_places_learn (client_places_t *self, dt_bytes_t path, uint32_t group)
{
    bool found;
    size_t i = s_search (self, path.data, path.bytes, &found);
    if (path.bytes == 0 || (found && self->items[i].group == group)) {
        return;
    }
    client_places_forget (self, path);
    if (self->count == CLIENT_PLACES_MAX && !self->keeps_all) {
        client_places_deinit (self); // nodes say it again
    }
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? self->capacity * 2 : 8;
        self->items = dt_realloc (self->items, self->capacity * sizeof self->items[0]);
    }
    i = s_search (self, path.data, path.bytes, &found);
    memmove (self->items + i + 1, self->items + i, (self->count - i) * sizeof self->items[0]);
    self->items[i] = (client_place_t){dt_memdup (path.data, path.bytes), path.bytes, group};
    self->count++;
}

uint32_t client_places_find (const client_places_t *self, dt_bytes_t path)
{
    const uint8_t *data = path.data;
    for (size_t bytes = path.bytes; bytes > 0;) {
        bool found;
        size_t i = s_search (self, data, bytes, &found);
        if (found) {
            return self->items[i].group;
        }
        const uint8_t *dot = memrchr (data, '.', bytes);
        bytes = dot ? (size_t) (dot - data) : 0;
    }
    return 0;
}

void client_places_route (const client_places_t *self, client_route_t *route, dt_bytes_t path)
{
    const uint8_t *data = path.data;
    uint32_t group = 0, depth = 0, shared = 0;
    for (size_t bytes = 0; self->count > 0 && bytes < path.bytes; bytes++) {
        const uint8_t *dot = memchr (data + bytes, '.', path.bytes - bytes);
        bytes = dot ? (size_t) (dot - data) : path.bytes;
        bool found;
        const size_t i = s_search (self, data, bytes, &found);
        if (!found) {
            continue;
        }
        group = self->items[i].group;
        if (!route->any && depth < CLIENT_WAY_MAX) {
            route->way[route->depth++] = group;
        }
        shared += shared == depth && depth < route->depth && route->way[depth] == group;
        depth++;
    }
    route->mixed |= route->any && group != route->group;
    route->any = true;
    route->depth = shared;
    route->group = !route->mixed ? group : shared > 0 ? route->way[shared - 1] : 0;
}
