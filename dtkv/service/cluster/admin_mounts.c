#include "dtkv/service/cluster/admin_mounts.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/service/cluster/admin_cluster.h"
#include "dtkv/service/cluster/admin_subtree.h"
#include "dtkv/service/service_retry.h"
#include "raft/session/dtkv_path.h"

enum { S_SWITCH_POLL_MS = 50, S_WALKS_MAX = 3, S_CATALOG_WAIT_MS = 1000, S_RETRY_MS = 200 };

void admin_mounts_add (admin_mounts_t *self, dt_bytes_t path, uint32_t group)
{
    self->items = dt_realloc (self->items, (self->count + 1) * sizeof *self->items);
    self->items[self->count] = (admin_mount_t){.group = group};
    dt_buffer_append (&self->items[self->count++].path, path.data, path.bytes);
}

void admin_mounts_deinit (admin_mounts_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        dt_buffer_deinit (&self->items[i].path);
    }
    free (self->items);
    *self = (admin_mounts_t){0};
}

// The group of a mount point has answered DT_MOVED. While a move switches over, its source forwards to
// the target, which may not serve the subtree yet. Returns whether another attempt follows.
static bool s_follow (admin_mounts_t *self, service_caller_t *caller, client_walk_t *walk,
                      const service_retry_t *retry)
{
    dt_bytes_t mount;
    uint32_t next = 0;
    if (walk->result && dt_result_moved (walk->result, &mount, &next)) {
        if (next == 0) { // The group may name a directory above, of which it holds only parts.
            next = admin_subtree_next_group (caller, walk->group, walk->path, walk->result->index);
        } else if (mount.bytes != walk->path.bytes) {
            next = 0;
        }
    }
    if (next == 0 || !service_retry_wait (retry)) {
        service_warn (caller,
                      "%.*s: group %" PRIu32
                      " does not have this subtree. If a mount or unmount was interrupted, "
                      "run that command again. If the subtree is being moved, try again "
                      "later. After a revival or a restore, dtctl cluster names the repair",
                      (int) walk->path.bytes, (const char *) walk->path.data, walk->group);
        return false;
    }
    for (admin_mount_t *item = self->items; item < self->items + self->count; item++) {
        if (item->path.bytes == walk->path.bytes &&
            memcmp (item->path.data, walk->path.data, walk->path.bytes) == 0) {
            item->group = next;
        }
    }
    client_walk_enter (walk, next);
    return true;
}

static int s_walk (admin_mounts_t *self, service_caller_t *caller, bool *has_followed)
{
    admin_mounts_deinit (self);
    client_walk_t walk = client_walk (caller->client, dt_bytes (NULL, 0),
                                      caller->options (caller, 0), CLIENT_WALK_DEPARTED);
    service_retry_t retry = {0};
    *has_followed = false;
    int rc = 0;
    while (rc == 0 && (client_walk_next (&walk) || walk.code)) {
        if (walk.code == DT_MOVED && walk.path.bytes > 0) {
            retry =
                *has_followed ? retry : service_retry (caller->timeout_ms, S_SWITCH_POLL_MS, NULL);
            *has_followed |= s_follow (self, caller, &walk, &retry);
        } else if (walk.code != DT_SUCCESS) {
            rc = caller->fail (caller, walk.path, walk.code, walk.result);
        } else {
            admin_mounts_add (self, walk.path, walk.group);
            if (walk.group != 0) {
                client_walk_enter (&walk, walk.group);
            }
        }
    }
    (void) client_walk_end (&walk);
    return rc;
}

int admin_mounts_list (admin_mounts_t *self, service_caller_t *caller)
{
    // A subtree that has returned to its parent's group during a walk has no mount point any more.
    bool has_followed = true;
    int rc = 0;
    for (int i = 0; rc == 0 && has_followed && i < S_WALKS_MAX; i++) {
        rc = s_walk (self, caller, &has_followed);
    }
    return rc;
}

bool admin_mounts_tell_moves (const admin_mounts_t *self, service_caller_t *caller)
{
    bool may_ask = admin_subtree_tell_move (caller, caller->group);
    for (size_t i = 0; may_ask && i < self->count; i++) {
        const uint32_t group = self->items[i].group;
        size_t first = 0;
        while (self->items[first].group != group) {
            first++;
        }
        may_ask = first < i || group == 0 || group == caller->group ||
                  admin_subtree_tell_move (caller, group);
    }
    return may_ask;
}

bool admin_mounts_lead_to (service_caller_t *caller, uint32_t group, dt_buffer_t *path)
{
    dt_call_options_t options = caller->options (caller, 0);
    options.group = 0; // The client's, also if the caller has turned to another one.
    options.read_mode = DT_READ_STALE;
    client_walk_t walk = client_walk (caller->client, dt_bytes (NULL, 0), options, 0);
    bool found = false;
    while (!found && (client_walk_next (&walk) || walk.code)) {
        found = !walk.code && walk.group == group;
        if (found) {
            dt_buffer_append (path, walk.path.data, walk.path.bytes);
        } else if (!walk.code) {
            client_walk_enter (&walk, walk.group);
        }
    }
    (void) client_walk_end (&walk);
    return found;
}

void admin_mounts_tell_unasked (service_caller_t *caller)
{
    service_warn (caller,
                  "note: not every group could be asked for its mount points, so a new one may "
                  "have been missed; dtctl cluster shows the groups that are down");
}

typedef struct {
    uint32_t holder; // 0 if no mount point was found.
    int code;        // The holder's answer about it.
    bool is_certain; // Every group has listed its mount points.
} s_found_t;

// The catalog may still list a mount point that has just been changed or removed.
static s_found_t s_confirm (service_caller_t *caller, const cluster_mount_t *mount)
{
    const dt_call_options_t options = {.group = mount->parent, .timeout_ms = caller->timeout_ms};
    dt_result_t *result = NULL;
    dt_bytes_t path;
    uint32_t group;
    const int code = dt_client_get (caller->client, dt_bytes (mount->path, mount->path_bytes),
                                    &options, &result);
    const bool is_gone = code == DT_MOVED
                             ? dt_result_moved (result, &path, &group) && group != mount->group
                             : code == DT_SUCCESS || code == DT_NOT_FOUND;
    dt_result_free (&result);
    return (s_found_t){.holder = is_gone ? 0 : mount->parent, .code = code};
}

static s_found_t s_find (service_caller_t *caller, uint32_t group, dt_bytes_t top,
                         dt_buffer_t *path)
{
    admin_cluster_source_t source = caller->cluster;
    source.flags = ADMIN_CLUSTER_ALL_MOUNTS;
    admin_cluster_t view = {0};
    s_found_t found = {0};
    (void) admin_cluster_view (&view, &source); // After a failure the view is empty.
    for (size_t i = 0; found.holder == 0 && i < view.catalog.mounts_count; i++) {
        const cluster_mount_t *mount = &view.catalog.mounts[i];
        dt_buffer_clear (path);
        dt_buffer_append (path, mount->path, mount->path_bytes);
        if (mount->group == group &&
            (top.bytes == 0 || dtkv_path_is_below (path->data, path->bytes, top.data, top.bytes))) {
            found = s_confirm (caller, mount);
        }
    }
    found.is_certain = found.holder != 0 || (view.knows_mounts && view.is_complete);
    admin_cluster_deinit (&view);
    return found;
}

// An unknown holder has either all its nodes down or has just been removed. In the second case the
// catalog soon drops its mount points.
uint32_t admin_mounts_find (service_caller_t *caller, uint32_t group, dt_bytes_t top,
                            dt_buffer_t *path)
{
    const service_retry_t retry = service_retry (caller->timeout_ms, S_RETRY_MS, NULL);
    s_found_t found = s_find (caller, group, top, path);
    while (found.holder != 0 && found.code == DT_UNKNOWN_GROUP && service_retry_wait (&retry)) {
        found = s_find (caller, group, top, path);
    }
    if (!found.is_certain) {
        admin_mounts_tell_unasked (caller);
    }
    return found.holder;
}

uint32_t admin_mounts_group_of (dt_client_t *client, dt_bytes_t path,
                                const dt_call_options_t *options)
{
    dt_result_t *result = NULL;
    (void) dt_client_get (client, path, options, &result);
    const uint32_t group = result ? result->group : 0;
    dt_result_free (&result);
    return group;
}

void admin_mounts_update_catalog (dt_client_t *client)
{
    cluster_catalog_t catalog = {0};
    (void) admin_cluster_get (client, S_CATALOG_WAIT_MS, ADMIN_CLUSTER_FRESH | ADMIN_CLUSTER_PLANS,
                              &catalog);
    cluster_catalog_deinit (&catalog);
}
