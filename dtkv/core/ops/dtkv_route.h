// dtkv_route - does a request belong to this group? It does if none of its paths goes through a
// mount point.
//
// The question is asked once for a whole request, before anything of it is done: what is answered
// with MOVED or SPANS_GROUPS did nothing.

#ifndef DTKV_ROUTE_H
#define DTKV_ROUTE_H

#include "base/dt_buffer.h"
#include "dtkv/core/ops/dtkv_request.h"
#include "raft/session/dtkv_access.h"
#include "dtkv/core/tree/dtkv_tree.h"

struct dtkv_routes;

// 0: it does; nothing is appended. DTKV_MOVED, with [ mount-point, group, others ? ]: all its
// paths go through mount points of one group. DTKV_SPANS_GROUPS, with two of its paths and their groups: no
// group can do it alone. From feature level 11 on, that is DTKV_MOVED if one of the groups is 0,
// and a request also spans the groups that it reaches (dtkv_reach.h).
int dtkv_route (const dtkv_tree_t *tree, uint16_t operation, const dtkv_request_t *request,
                const dtkv_limits_t *limits, dt_buffer_t *reply);

// `dtctl team add` grants `create` without `admin`. No principal of release 0.3.0 has that.
bool dtkv_route_is_team (const dtkv_access_t *access, const dtkv_principal_t *who,
                         msgpack_slice_t path);

// A team's topic_remove takes the topic's mount point along, so it spans groups. If `topic` is a mount
// point of this group, replace the reply that begins at `start`, and return DTKV_SPANS_GROUPS. Otherwise
// return DTKV_MOVED.
int dtkv_route_topic_removal (const dtkv_tree_t *tree, const dtkv_principal_t *who,
                              msgpack_slice_t topic, dt_buffer_t *reply, size_t start);

// The path of the topic that a request removes, with or without guards. It is empty for other requests.
msgpack_slice_t dtkv_route_removed_topic (uint16_t operation, const dtkv_request_t *request);

// Append the path and group of each mount point that a request goes through or reaches, unless the
// routes have it (dtkv_routes_correct). They may be NULL. False if nothing was appended.
bool dtkv_route_list (const dtkv_tree_t *tree, uint16_t operation, const dtkv_request_t *request,
                      const dtkv_limits_t *limits, const struct dtkv_routes *routes,
                      dt_buffer_t *list);

// Append [ mount-point, group ] and return DTKV_MOVED.
int dtkv_reply_moved (dt_buffer_t *reply, const dtkv_mount_t *mount);

#endif // DTKV_ROUTE_H
