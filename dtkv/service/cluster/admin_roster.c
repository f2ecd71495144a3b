#include "dtkv/service/cluster/admin_roster.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/catalog/cluster_health.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/service/cluster/admin_group.h"

void admin_roster_deinit (admin_roster_t *self)
{
    free (self->nodes);
}

const dt_group_node_t *admin_roster_find (const admin_roster_t *self, uint32_t id)
{
    for (uint32_t i = 0; i < self->count; i++) {
        if (self->nodes[i].id == id) {
            return &self->nodes[i];
        }
    }
    return NULL;
}

bool admin_roster_is_member (const admin_roster_t *self, uint32_t id)
{
    return admin_change_has (&self->voters, id) || admin_change_has (&self->observers, id);
}

void admin_roster_add (admin_roster_t *self, const dt_group_node_t *node)
{
    if (node->service[0] && !admin_roster_find (self, node->id)) {
        self->nodes = dt_realloc (self->nodes, (self->count + 1) * sizeof *node);
        self->nodes[self->count++] = *node;
    }
}

// Add the nodes at the caller's endpoints, as they name themselves, or only the one with this id.
static void s_add_endpoints (admin_roster_t *self, dt_group_node_t node)
{
    const service_caller_t *caller = self->work.caller;
    const uint32_t wanted = node.id;
    for (const char *text = caller->cluster.endpoints;
         *text && !admin_roster_find (self, wanted);) {
        const size_t bytes = strcspn (text, ",");
        admin_take_text (node.service, sizeof node.service, dt_bytes (text, bytes));
        admin_link_t link;
        if (admin_work_link (&self->work, &node, &link) &&
            link.limits.cluster_id == caller->limits.cluster_id &&
            (wanted == 0 || link.limits.node_id == wanted)) {
            node.id = link.limits.node_id;
            admin_roster_add (self, &node);
        }
        admin_link_close (&link);
        text += bytes + (text[bytes] == ',');
    }
}

void admin_roster_add_members (admin_roster_t *self, const dt_group_t *config)
{
    for (uint32_t i = 0; i < config->members_count; i++) {
        const dt_group_node_t *node = &config->members[i];
        if (!node->service[0] && node->id == self->work.caller->limits.node_id) {
            s_add_endpoints (self, *node); // A node that runs alone has never said where it is.
        }
        admin_roster_add (self, node);
    }
}

int admin_roster_begin (admin_roster_t *self)
{
    service_caller_t *caller = self->work.caller;
    dt_group_t config;
    dt_result_t *result = NULL;
    const int code =
        admin_read_config (caller->client, caller->options (caller, 0), &config, &result);
    // No node would tell this principal anything. A group that has failed is not unknown.
    if (code == DT_DENIED || (code == DT_UNKNOWN_GROUP && caller->group != 0)) {
        return service_fail_free (caller, dt_bytes (NULL, 0), code, &result);
    }
    dt_result_free (&result);
    if (code == DT_SUCCESS) {
        admin_roster_add_members (self, &config);
    } else {
        s_add_endpoints (self, (dt_group_node_t){0});
    }
    return 0;
}

void admin_roster_learn (admin_roster_t *self, const dt_node_ids_t *but)
{
    const uint32_t known = self->count;
    for (uint32_t i = 0; i < known && self->voters.count == 0; i++) {
        dt_group_t config;
        if (!admin_change_has (but, self->nodes[i].id) &&
            admin_work_ask_config (&self->work, &self->nodes[i], &config)) {
            self->voters = config.voters;
            self->observers = config.observers;
            self->leader = config.leader;
            self->read_only = admin_group_is_read_only (&config) ? config.index : 0;
            admin_roster_add_members (self, &config);
        }
    }
}

// A survey starts at the connected node, whose group does not have its address if it runs alone. The
// other endpoints are left out, because they may name unrelated nodes that have the same cluster id.
static void s_view (const admin_roster_t *self, admin_cluster_t *view)
{
    const service_caller_t *caller = self->work.caller;
    const dt_group_node_t *connected = admin_roster_find (self, caller->limits.node_id);
    admin_cluster_source_t source = caller->cluster;
    source.flags = ADMIN_CLUSTER_FRESH;
    source.endpoints = connected && !connected->peer[0] ? connected->service : NULL;
    source.group = self->work.group;
    (void) admin_cluster_view (view, &source);
}

dt_group_node_t admin_roster_place (const cluster_node_t *node)
{
    dt_group_node_t place = {.id = node->id};
    snprintf (place.peer, sizeof place.peer, "%s", node->peer);
    snprintf (place.service, sizeof place.service, "%s", node->service);
    return place;
}

static void s_add_node (admin_roster_t *self, const cluster_node_t *node)
{
    const dt_group_node_t place = admin_roster_place (node);
    admin_roster_add (self, &place);
}

uint32_t admin_roster_look_up (admin_roster_t *self, const dt_node_ids_t *ids)
{
    admin_cluster_t view = {0};
    bool has_view = false;
    uint32_t lacking = 0;
    for (uint32_t i = 0; i < ids->count; i++) {
        if (admin_roster_find (self, ids->ids[i])) {
            continue;
        }
        if (!has_view) {
            s_view (self, &view);
            has_view = true;
        }
        const cluster_node_t *node = cluster_catalog_node (&view.catalog, ids->ids[i]);
        if (node && node->state != CLUSTER_NODE_REMOVED) {
            s_add_node (self, node);
        }
        if (node && node->state == CLUSTER_NODE_NEW) { // Only the node itself vouches for this.
            service_remark (self->work.caller,
                            "note: node %" PRIu32 " is not a member of any group, and says that "
                            "it is at %s (clients: %s)",
                            node->id, node->peer, node->service);
        }
        lacking = lacking || admin_roster_find (self, ids->ids[i]) ? lacking : ids->ids[i];
    }
    admin_cluster_deinit (&view);
    return lacking;
}

// A node that is down matters if it is a member. One that is up may also have a leftover replica.
static bool s_is_involved (const admin_work_t *work, const cluster_catalog_t *catalog,
                           const cluster_node_t *node)
{
    const bool answers = node->is_up && node->state != CLUSTER_NODE_REMOVED;
    if (work->group == 0) {
        return answers || cluster_health_share (catalog, node->id).replicas > 0;
    }
    const cluster_group_t *group = cluster_catalog_group (catalog, work->group);
    const dt_group_node_t place = admin_roster_place (node);
    return (group && cluster_group_has (group, node->id)) ||
           (answers && admin_work_probe (work, &place).has_replica);
}

void admin_roster_add_involved (admin_roster_t *self)
{
    admin_cluster_t view = {0};
    s_view (self, &view);
    for (size_t i = 0; i < view.catalog.nodes_count; i++) {
        const cluster_node_t *node = &view.catalog.nodes[i];
        if (!admin_roster_find (self, node->id) &&
            s_is_involved (&self->work, &view.catalog, node)) {
            s_add_node (self, node);
        }
    }
    admin_cluster_deinit (&view);
}

// The group may be on other nodes than the caller's own group, and may have failed on all of them.
void admin_roster_add_hosts (admin_roster_t *self)
{
    admin_roster_learn (self, &(dt_node_ids_t){0});
    if (self->voters.count == 0) {
        admin_roster_add_involved (self);
    }
}

void admin_roster_add_admitted (admin_roster_t *self, admin_cluster_t *view)
{
    s_view (self, view);
    for (size_t i = 0; i < view->catalog.nodes_count; i++) {
        if (admin_cluster_is_admitted (&view->catalog, &view->catalog.nodes[i])) {
            s_add_node (self, &view->catalog.nodes[i]);
        }
    }
}

int admin_roster_tell_left_out (const admin_roster_t *self, const admin_cluster_t *view)
{
    service_caller_t *caller = self->work.caller;
    int rc = 0;
    for (size_t i = 0; i < view->catalog.nodes_count; i++) {
        const cluster_node_t *node = &view->catalog.nodes[i];
        if (admin_roster_find (self, node->id)) {
            continue;
        }
        if (admin_cluster_is_admitted (&view->catalog, node)) {
            rc = service_complain (caller, SERVICE_UNSTEADY,
                                   "node %" PRIu32
                                   " was left out, because its address is not known: "
                                   "give it with --node",
                                   node->id);
        } else if (node->state == CLUSTER_NODE_NEW && node->is_up) {
            service_remark (caller,
                            "note: node %" PRIu32 " was left out: it waits for dtctl node add",
                            node->id);
        }
    }
    // A node that did not answer has been named already.
    if (!view->is_complete && (view->nodes_silent == 0 || view->groups_unknown > 0)) {
        rc =
            service_complain (caller, SERVICE_UNSTEADY,
                              "nodes may have been left out, because not all groups of the cluster "
                              "could be found; check with dtctl node ls");
    }
    return rc;
}
