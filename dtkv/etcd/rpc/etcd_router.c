#include "dtkv/etcd/rpc/etcd_router.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/etcd/rpc/etcd_shape.h"

enum {
    SLOTS = 512, // several times as many as there are paths
    JSON_PATH_BYTES_MAX = 128,
};

typedef struct {
    const char *path; // NULL: free
    size_t bytes;
    etcd_route_t route;
} s_slot_t;

struct etcd_router {
    s_slot_t slots[SLOTS]; // a path is in the first free one from its hash on
    size_t used;
};

static const s_slot_t *s_find (const etcd_router_t *self, const char *path, size_t bytes)
{
    size_t at = dt_hash64 (path, bytes, 0) % SLOTS;
    while (self->slots[at].path &&
           (self->slots[at].bytes != bytes || memcmp (self->slots[at].path, path, bytes) != 0)) {
        at = (at + 1) % SLOTS;
    }
    return &self->slots[at];
}

static void s_add (etcd_router_t *self, const char *path, etcd_route_t route)
{
    s_slot_t *slot = (s_slot_t *) s_find (self, path, strlen (path));
    dt_assert (!slot->path);
    dt_assert (self->used < SLOTS / 2);
    *slot = (s_slot_t){.path = path, .bytes = strlen (path), .route = route};
    self->used++;
}

etcd_router_t *etcd_router_new (const etcd_method_t *const *tables)
{
    etcd_router_t *self = dt_zalloc (1, sizeof *self);
    for (; *tables; tables++) {
        for (const etcd_method_t *method = *tables; method->path; method++) {
            etcd_route_t route = {method, dt_zalloc (1, sizeof *route.tally),
                                  !method->on_page && etcd_shape_needs_check (method->request)};
            s_add (self, method->path, route);
            if (method->json_path) {
                s_add (self, method->json_path, route);
            }
        }
    }
    return self;
}

void etcd_router_destroy (etcd_router_t **self_p)
{
    for (const etcd_route_t *route = NULL;
         *self_p && (route = etcd_router_next (*self_p, route));) {
        free (route->tally);
    }
    free (*self_p);
    *self_p = NULL;
}

// Its path of gRPC has the slot, not that of JSON.
static bool s_is_first (const s_slot_t *slot)
{
    return slot->path && slot->path == slot->route.method->path;
}

const etcd_route_t *etcd_router_next (const etcd_router_t *self, const etcd_route_t *route)
{
    const s_slot_t *slot = self->slots;
    if (route) {
        slot = (const s_slot_t *) ((const char *) route - offsetof (s_slot_t, route)) + 1;
    }
    while (slot < self->slots + SLOTS && !s_is_first (slot)) {
        slot++;
    }
    return slot < self->slots + SLOTS ? &slot->route : NULL;
}

const etcd_route_t *etcd_router_find (const etcd_router_t *self, const char *path, size_t bytes)
{
    const s_slot_t *slot = s_find (self, path, bytes);
    return s_is_first (slot) && !slot->route.method->on_page ? &slot->route : NULL;
}

const etcd_route_t *etcd_router_find_page (const etcd_router_t *self, const char *path,
                                           size_t bytes)
{
    const s_slot_t *slot = s_find (self, path, bytes);
    return slot->path && slot->route.method->on_page ? &slot->route : NULL;
}

static bool s_skip (const char **path, size_t *bytes, const char *prefix)
{
    size_t length = strlen (prefix);
    if (*bytes < length || memcmp (*path, prefix, length) != 0) {
        return false;
    }
    *path += length;
    *bytes -= length;
    return true;
}

const etcd_route_t *etcd_router_find_json (const etcd_router_t *self, const char *path,
                                           size_t bytes)
{
    char known[JSON_PATH_BYTES_MAX];
    if (!s_skip (&path, &bytes, "/v3/") && !s_skip (&path, &bytes, "/v3beta/")) {
        return NULL;
    }
    const char *part = path;
    size_t left = bytes;
    if (s_skip (&part, &left, "kv/lease/")) { // /v3/kv/lease/revoke is /v3/lease/revoke
        path += strlen ("kv/");
        bytes -= strlen ("kv/");
    }
    size_t prefix = strlen ("/v3/");
    if (bytes > sizeof known - prefix) {
        return NULL;
    }
    memcpy (known, "/v3/", prefix);
    memcpy (known + prefix, path, bytes);
    const s_slot_t *slot = s_find (self, known, prefix + bytes);
    return slot->path && slot->route.method->json_path == slot->path ? &slot->route : NULL;
}

bool etcd_router_has_service (const etcd_router_t *self, const char *path, size_t bytes)
{
    const char *end = memrchr (path, '/', bytes);
    size_t length = end ? (size_t) (end - path) + 1 : 0;
    for (size_t i = 0; length > 1 && i < SLOTS; i++) {
        const s_slot_t *slot = &self->slots[i];
        if (s_is_first (slot) && slot->bytes > length && memcmp (slot->path, path, length) == 0) {
            return true;
        }
    }
    return false;
}
