#include "dtkv/service/cluster/admin_mounts.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/service/cluster/admin_cluster.h"
#include "dtkv/service/cluster/admin_subtree.h"
#include "dtkv/service/service_retry.h"

enum { S_SWITCH_POLL_MS = 50, S_WALKS_MAX = 3, S_CATALOG_WAIT_MS = 1000 };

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
        next = mount.bytes != walk->path.bytes ? 0
               : next                          ? next
                      : admin_subtree_next_group (caller, walk->group, mount, walk->result->index);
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
    admin_cluster_call_t call = {.client = client, .timeout_ms = S_CATALOG_WAIT_MS};
    cluster_catalog_t catalog = {0};
    (void) admin_cluster_get (&call, ADMIN_CLUSTER_FRESH | ADMIN_CLUSTER_PLANS, &catalog);
    cluster_catalog_deinit (&catalog);
}
