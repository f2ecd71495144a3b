// etcd_router - which method a path means.

#ifndef ETCD_ROUTER_H
#define ETCD_ROUTER_H

#include "dtkv/etcd/rpc/etcd_call.h"
#include "dtkv/etcd/rpc/etcd_tally.h"

typedef struct {
    const etcd_method_t *method;
    etcd_tally_t *tally; // the router's
    bool needs_check;    // Its requests are checked before they are unpacked (etcd_shape.h).
} etcd_route_t;

typedef struct etcd_router etcd_router_t;

// Tables end with a row whose path is NULL; `tables` ends with NULL. Both must stay. A path that
// comes twice is a programming error.
etcd_router_t *etcd_router_new (const etcd_method_t *const *tables);
void etcd_router_destroy (etcd_router_t **self_p);

// By "/etcdserverpb.KV/Range". NULL: there is none.
const etcd_route_t *etcd_router_find (const etcd_router_t *self, const char *path, size_t bytes);

// By "/health". NULL: there is no such page.
const etcd_route_t *etcd_router_find_page (const etcd_router_t *self, const char *path,
                                           size_t bytes);

// By "/v3/kv/range". Other names that etcd knows for it count, too: /v3beta/..., /v3/kv/lease/...
const etcd_route_t *etcd_router_find_json (const etcd_router_t *self, const char *path,
                                           size_t bytes);

// The method or page after this one, in any order; NULL begins and ends.
const etcd_route_t *etcd_router_next (const etcd_router_t *self, const etcd_route_t *route);

// Whether any method belongs to the service of a path, "/etcdserverpb.KV/Strange": one error or the
// other.
bool etcd_router_has_service (const etcd_router_t *self, const char *path, size_t bytes);

#endif // ETCD_ROUTER_H
