#include "dtkv/service/cluster/admin_revival.h"

#include <inttypes.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/service/cluster/admin_moved.h"
#include "dtkv/service/cluster/admin_subtree.h"

#define RULES_LEAP UINT64_C (1000000000000) // Each revival adds this to the index of the rules.

enum {
    WINDOW = 32,             // A node works on at most 64 requests about the cluster.
    WAIT_FOR_LOST_MS = 2000, // The node spends about this long on those that do not answer.
};

typedef struct {
    admin_revival_t *item;
    sem_t *answered;
} s_request_t;

static void s_on_reply (void *user, const dt_result_t *result)
{
    const s_request_t *request = user;
    admin_revival_t *item = request->item;
    item->code = result->code;
    if (result->code != DT_SUCCESS && result->message.bytes > 0) {
        admin_take_text (item->why, sizeof item->why, result->message);
    }
    const msgpack_slice_t body = {result->body.data, result->body.bytes};
    if (result->code == DT_SUCCESS && !protocol_revived_read (&item->revived, body)) {
        item->code = DT_MALFORMED;
    }
    sem_post (request->answered);
}

// Returns whether a reply will come.
static bool s_send (dt_client_t *client, uint32_t timeout_ms, s_request_t *request)
{
    dt_buffer_t body = {0};
    protocol_revive_write (&request->item->request, &body);
    const int code =
        dt_client_admin_async (client, DT_ADMIN_GROUP_REVIVE, dt_bytes (body.data, body.bytes),
                               &(dt_call_options_t){.timeout_ms = timeout_ms}, s_on_reply, request);
    dt_buffer_deinit (&body);
    if (code != DT_SUCCESS) {
        request->item->code = code;
    }
    return code == DT_SUCCESS;
}

// Send group_revive for each item whose code is DT_SUCCESS, and wait for the replies. The node waits
// for the lost nodes each time, so many requests are sent together.
static void s_send_all (dt_client_t *client, uint32_t timeout_ms, admin_revival_t *items,
                        size_t count)
{
    sem_t answered;
    sem_init (&answered, 0, 0);
    for (size_t next = 0; next < count;) {
        s_request_t requests[WINDOW];
        size_t sent = 0;
        for (; next < count && sent < WINDOW; next++) {
            requests[sent] = (s_request_t){&items[next], &answered};
            sent += items[next].code == DT_SUCCESS && s_send (client, timeout_ms, &requests[sent]);
        }
        while (sent > 0) {
            sent -= sem_wait (&answered) == 0; // A signal may interrupt the wait.
        }
    }
    sem_destroy (&answered);
}

// The node has the guards, but a client may reach a leader from which the node is cut off.
static void s_add (admin_revivals_t *self, uint32_t id)
{
    const cluster_group_t *group = cluster_catalog_group (&self->view.catalog, id);
    const cluster_node_t *leader =
        group ? cluster_catalog_node (&self->view.catalog, group->leader) : NULL;
    admin_revival_t *item = &self->items[self->count++];
    item->request = (protocol_revive_t){.group = id, .is_dry_run = true};
    if (leader && leader->is_up && cluster_ids_has (&group->healthy, leader->id)) {
        item->code = DT_BAD_CHANGE;
        snprintf (item->why, sizeof item->why, "it is not lost: node %" PRIu32 " leads it",
                  leader->id);
    }
}

cluster_ids_t admin_revival_ids (const protocol_revived_nodes_t *nodes)
{
    cluster_ids_t set = {0};
    for (uint32_t i = 0; i < nodes->count; i++) {
        (void) cluster_ids_add (&set, nodes->ids[i]);
    }
    return set;
}

// The node takes a member for lost if it cannot reach it, for example at an old address.
static void s_refuse_if_running (const admin_revivals_t *self, admin_revival_t *item)
{
    const cluster_catalog_t *catalog = &self->view.catalog;
    const cluster_group_t *group = cluster_catalog_group (catalog, item->request.group);
    if (!group || (item->code != DT_SUCCESS && item->code != DT_NO_QUORUM)) {
        return;
    }
    const cluster_ids_t left_out =
        item->code == DT_SUCCESS ? admin_revival_ids (&item->revived.left_out) : group->voters;
    service_ids_t missed =
        admin_moved_find_missed (self->caller, catalog, &self->moved, group, &left_out);
    if (missed.count > 0) {
        item->code = DT_CHANGE_BUSY;
        snprintf (item->why, sizeof item->why,
                  "it would lose %.80s, which answered dtctl. Check the network, and `members` or "
                  "`seed` if addresses have changed; or stop each node that you want to leave out",
                  service_ids_text (&missed, "node"));
    }
}

// Send the requests, report those that fail, and keep the others.
static void s_ask (admin_revivals_t *self, bool skips_living)
{
    service_caller_t *caller = self->caller;
    s_send_all (caller->client, caller->timeout_ms + WAIT_FOR_LOST_MS, self->items, self->count);
    size_t kept = 0;
    for (size_t i = 0; i < self->count; i++) {
        admin_revival_t *item = &self->items[i];
        if (item->request.is_dry_run) {
            s_refuse_if_running (self, item);
        }
        if (item->code == DT_SUCCESS) {
            self->items[kept++] = *item;
        } else if (!skips_living || item->code != DT_BAD_CHANGE) {
            const int rc = self->on_failure (caller, item);
            self->rc = self->rc ? self->rc : rc;
        }
    }
    self->count = kept;
}

dt_client_t *admin_revivals_peer (const admin_revivals_t *self, uint32_t node_id)
{
    const cluster_node_t *node = cluster_catalog_node (&self->view.catalog, node_id);
    if (!node) {
        return NULL;
    }
    admin_link_t *peer = &self->peers[node - self->view.catalog.nodes];
    return peer->client ? peer->client
                        : admin_link_try (peer, &self->caller->cluster, node->service);
}

// The caller's node may have missed what other nodes know about the mount points and the rules.
static void s_take_newest_records (admin_revivals_t *self)
{
    cluster_catalog_t *own = &self->view.catalog;
    for (size_t i = 0; own->reconciler == 0 && i < own->nodes_count; i++) {
        const cluster_node_t *node = &own->nodes[i];
        dt_client_t *client = node->is_up ? admin_revivals_peer (self, node->id) : NULL;
        cluster_catalog_t copy = {0};
        if (client &&
            admin_cluster_get (client, WAIT_FOR_LOST_MS, ADMIN_CLUSTER_LOCAL, &copy) ==
                DT_SUCCESS &&
            copy.founding_id == own->founding_id && copy.version > own->version) {
            cluster_mount_t *mounts = own->mounts;
            const size_t mounts_count = own->mounts_count;
            own->mounts = copy.mounts;
            own->mounts_count = copy.mounts_count;
            copy.mounts = mounts;
            copy.mounts_count = mounts_count;
            own->version = copy.version;
            cluster_access_copy (&own->rules, &copy.rules);
        }
        cluster_catalog_deinit (&copy);
    }
}

// Call this after the dry run, while the source is as it was.
static void s_read_source (admin_revivals_t *self, admin_revival_t *item)
{
    const cluster_catalog_t *catalog = &self->view.catalog;
    const cluster_group_t *group = cluster_catalog_group (catalog, item->request.group);
    const bool has_rules = admin_revivals_rules_group (self) == item->request.group;
    if (!has_rules && !(group && group->is_tree)) {
        return;
    }
    dt_client_t *client = admin_revivals_peer (self, item->revived.source);
    const dt_call_options_t options = {
        .group = item->request.group, .timeout_ms = ADMIN_ASK_MS, .read_mode = DT_READ_STALE};
    protocol_subtree_status_t status;
    if (client && admin_subtree_status (client, options, &status, NULL) == DT_SUCCESS) {
        item->position = item->revived.last_index - status.index_offset + 1;
    }
    // A replica that has just restarted answers no read, but it has a status.
    dt_result_t *result = NULL;
    if (client && has_rules && dt_client_status (client, &options, &result) == DT_SUCCESS) {
        admin_node_t source = {0};
        admin_node_read (&source, result);
        self->kept_rules = item->revived.last_index - source.index_offset +
                           (item->revived.revival - 1) * RULES_LEAP;
        self->undoes_rules |= catalog->rules.index > self->kept_rules;
    }
    dt_result_free (&result);
}

void admin_revivals_try (admin_revivals_t *self, uint32_t group)
{
    const cluster_catalog_t *catalog = &self->view.catalog;
    if (self->view.removed_node != 0) {
        self->rc = service_complain (self->caller, DT_BAD_CHANGE,
                                     "group revive: node %" PRIu32
                                     " was removed from the cluster; use the "
                                     "endpoint of a member",
                                     self->view.removed_node);
        return;
    }
    self->moved = admin_moved_tell (self->caller, catalog);
    const size_t count = group ? 1 : catalog->groups_count;
    self->items = dt_zalloc (count + 1, sizeof *self->items);
    self->peers = dt_zalloc (catalog->nodes_count + 1, sizeof *self->peers);
    for (size_t i = 0; i < count; i++) {
        s_add (self, group ? group : catalog->groups[i].id);
    }
    s_ask (self, group == 0);
    if (self->count > 0) {
        s_take_newest_records (self);
    }
    for (size_t i = 0; i < self->count; i++) {
        s_read_source (self, &self->items[i]);
    }
}

void admin_revivals_carry_out (admin_revivals_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        admin_revival_t *item = &self->items[i];
        item->request = (protocol_revive_t){item->request.group, false, item->revived.source,
                                            item->revived.last_index};
    }
    s_ask (self, false);
}

void admin_revivals_deinit (admin_revivals_t *self)
{
    for (size_t i = 0; self->peers && i < self->view.catalog.nodes_count; i++) {
        admin_link_close (&self->peers[i]);
    }
    free (self->peers);
    free (self->items);
    admin_cluster_deinit (&self->view);
}
