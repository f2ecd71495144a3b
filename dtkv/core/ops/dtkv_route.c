#include "dtkv/core/ops/dtkv_route.h"

#include <string.h>

#include "dtkv/core/ops/dtkv_reach.h"
#include "dtkv/core/ops/dtkv_visit.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

// A path of the request and the mount point it goes through; NULL: it belongs here.
typedef struct {
    msgpack_slice_t path;
    const dtkv_mount_t *mount;
} s_place_t;

typedef struct {
    const dtkv_mounts_t *mounts;
    s_place_t first;
    s_place_t other;            // in another group than the first
    bool any;                   // first is known
    bool spans;                 // so is other
    bool has_several;           // The paths go through different mount points.
    const dtkv_mount_t *mark;   // One of the mount points names group 0; or NULL.
    const dtkv_mount_t *last;   // The one that was listed last,
    dt_buffer_t *list;          // if they are listed,
    const dtkv_routes_t *known; // except for these.
    bool follows_reach;
} s_route_t;

static bool s_same_group (const dtkv_mount_t *a, const dtkv_mount_t *b)
{
    return a && b ? a->group == b->group : a == b;
}

// An unmount begins by putting a mark in the place of the subtree, also where that is an enclave.
static bool s_replaces_enclave (const dtkv_mounts_t *mounts, const dtkv_place_t *place)
{
    const dtkv_path_t *path = &place->path;
    const dtkv_mount_t *enclave =
        place->operation == PROTOCOL_MOUNT
            ? dtkv_borders_above (mounts, DTKV_ENCLAVE, path->data, path->bytes)
            : NULL;
    return enclave && enclave->path_bytes == path->bytes;
}

static void s_add (void *context, const dtkv_place_t *place)
{
    s_route_t *self = context;
    const dtkv_path_t *path = &place->path;
    const s_place_t found = {{path->data, path->bytes},
                             s_replaces_enclave (self->mounts, place)
                                 ? NULL
                                 : dtkv_mounts_above (self->mounts, path->data, place->home_bytes)};
    if (found.mount && found.mount->group == 0) {
        self->mark = found.mount;
    }
    if (self->list && found.mount && found.mount != self->last &&
        !dtkv_routes_have (self->known, found.mount)) {
        msgpack_write_bin (self->list, found.mount->path, found.mount->path_bytes);
        msgpack_write_uint (self->list, found.mount->group);
        self->last = found.mount;
    }
    if (!self->any) {
        self->first = found;
        self->any = true;
    } else if (!self->spans && !s_same_group (found.mount, self->first.mount)) {
        self->other = found;
        self->spans = true;
    }
    self->has_several |= found.mount != self->first.mount;
    if (self->list && !found.mount) {
        dtkv_routes_correct (self->known, self->mounts, place, self->list);
    }
    const dtkv_mount_t *reached = self->follows_reach && !self->spans && !found.mount
                                      ? dtkv_reach_mount (self->mounts, place)
                                      : NULL;
    if (reached) {
        self->other = (s_place_t){{reached->path, reached->path_bytes}, reached};
        self->spans = true;
    }
}

int dtkv_reply_moved (dt_buffer_t *reply, const dtkv_mount_t *mount)
{
    msgpack_write_array (reply, 2);
    msgpack_write_bin (reply, mount->path, mount->path_bytes);
    msgpack_write_uint (reply, mount->group);
    return DTKV_MOVED;
}

static void s_reply_place (dt_buffer_t *reply, const s_place_t *place)
{
    msgpack_write_array (reply, 2);
    msgpack_write_bin (reply, place->path.data, (uint32_t) place->path.bytes);
    if (place->mount) {
        msgpack_write_uint (reply, place->mount->group);
    } else {
        msgpack_write_nil (reply);
    }
}

enum { NAMED_MAX = 256 };

typedef struct {
    const dtkv_mounts_t *mounts;
    const dtkv_mount_t *items[NAMED_MAX];
    uint32_t count;
} s_named_t;

static void s_name (void *context, const dtkv_place_t *place)
{
    s_named_t *self = context;
    const dtkv_mount_t *mount =
        dtkv_mounts_above (self->mounts, place->path.data, place->home_bytes);
    uint32_t at = 0;
    while (at < self->count && self->items[at] != mount) {
        at++;
    }
    if (at == self->count && at < NAMED_MAX) {
        self->items[self->count++] = mount;
    }
}

// A client sends such a request straight to the other group only once it knows all its mount points.
static int s_reply_all_mounts (const dtkv_mounts_t *mounts, uint16_t operation,
                               const dtkv_request_t *request, const dtkv_limits_t *limits,
                               dt_buffer_t *reply)
{
    s_named_t named = {.mounts = mounts};
    dtkv_visit (operation, request, limits, s_name, &named);
    msgpack_write_array (reply, 3);
    msgpack_write_bin (reply, named.items[0]->path, named.items[0]->path_bytes);
    msgpack_write_uint (reply, named.items[0]->group);
    msgpack_write_array (reply, named.count - 1);
    for (uint32_t i = 1; i < named.count; i++) {
        msgpack_write_bin (reply, named.items[i]->path, named.items[i]->path_bytes);
    }
    return DTKV_MOVED;
}

int dtkv_route (const dtkv_tree_t *tree, uint16_t operation, const dtkv_request_t *request,
                const dtkv_limits_t *limits, dt_buffer_t *reply)
{
    s_route_t route = {.mounts = &tree->mounts, .follows_reach = tree->has_shares};
    dtkv_visit (operation, request, limits, s_add, &route);
    if (route.spans && route.mark && tree->has_shares) {
        return dtkv_reply_moved (reply, route.mark); // This group does not know where that is.
    }
    if (route.spans) {
        msgpack_write_array (reply, 2);
        s_reply_place (reply, &route.first);
        s_reply_place (reply, &route.other);
        return DTKV_SPANS_GROUPS;
    }
    if (route.has_several && tree->has_level_13) {
        return s_reply_all_mounts (&tree->mounts, operation, request, limits, reply);
    }
    return route.first.mount ? dtkv_reply_moved (reply, route.first.mount) : 0;
}

bool dtkv_route_is_team (const dtkv_access_t *access, const dtkv_principal_t *who,
                         msgpack_slice_t path)
{
    return dtkv_access_may (access, who, PROTOCOL_RIGHT_CREATE, path.data, path.bytes) &&
           !dtkv_access_may (access, who, PROTOCOL_RIGHT_ADMIN, path.data, path.bytes) &&
           !dtkv_access_may (access, who, PROTOCOL_RIGHT_CREATE, NULL, 0) &&
           !dtkv_access_may (access, who, PROTOCOL_RIGHT_OPERATE, NULL, 0);
}

msgpack_slice_t dtkv_route_removed_topic (uint16_t operation, const dtkv_request_t *request)
{
    if (operation == PROTOCOL_GUARDED && request->guarded.operation == PROTOCOL_TOPIC_REMOVE) {
        const msgpack_slice_t body = request->guarded.body;
        msgpack_cursor_t cursor = dtkv_cursor_of (body.data, body.bytes);
        (void) msgpack_cursor_array (&cursor);
        return msgpack_cursor_bytes (&cursor);
    }
    return operation == PROTOCOL_TOPIC_REMOVE
               ? (msgpack_slice_t){request->path.data, request->path.bytes}
               : (msgpack_slice_t){0};
}

int dtkv_route_topic_removal (const dtkv_tree_t *tree, const dtkv_principal_t *who,
                              msgpack_slice_t topic, dt_buffer_t *reply, size_t start)
{
    const dtkv_mount_t *mount =
        topic.bytes > 0 ? dtkv_mounts_above (&tree->mounts, topic.data, topic.bytes) : NULL;
    if (!tree->has_shares || !who || !mount || mount->group == 0 ||
        mount->path_bytes != topic.bytes || !dtkv_route_is_team (tree->access, who, topic)) {
        return DTKV_MOVED;
    }
    reply->bytes = start;
    msgpack_write_array (reply, 2);
    const uint8_t *dot = memrchr (topic.data, '.', topic.bytes);
    s_reply_place (reply, &(s_place_t){{topic.data, dot ? (size_t) (dot - topic.data) : 0}, NULL});
    s_reply_place (reply, &(s_place_t){topic, mount});
    return DTKV_SPANS_GROUPS;
}

bool dtkv_route_list (const dtkv_tree_t *tree, uint16_t operation, const dtkv_request_t *request,
                      const dtkv_limits_t *limits, const dtkv_routes_t *routes, dt_buffer_t *list)
{
    static const dtkv_routes_t none;
    s_route_t route = {.mounts = &tree->mounts, .list = list, .known = routes ? routes : &none};
    const size_t before = list->bytes;
    if ((tree->mounts.count | tree->mounts.border_bytes | route.known->count) != 0) {
        dtkv_visit (operation, request, limits, s_add, &route);
    }
    return list->bytes > before;
}
