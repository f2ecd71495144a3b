#include "dtkv/service/save/save_source.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_error.h"
#include "dtkv/cluster/catalog/cluster_lineage.h"
#include "dtkv/service/save/save_replica.h"
#include "transport/protocol/protocol_admin.h"

void save_note (const save_source_t *self, const char *format, ...)
{
    backup_why_t note;
    va_list arguments;
    va_start (arguments, format);
    (void) vsnprintf (note.text, sizeof note.text, format, arguments);
    va_end (arguments);
    self->port.note (self->port.context, note.text);
}

// Without a catalog, the lowest group that was found passes for the first. That would be wrong if
// the usual first group lives on nodes that are down, and nothing leads from the other groups to
// it. So a client takes it to exist unless every node answers and the nearest one denies it.
static void s_suspect_first_group (save_source_t *self)
{
    cluster_catalog_t *catalog = &self->view.catalog;
    const uint32_t first = self->port.first_group;
    const dt_call_options_t options = {.group = first, .timeout_ms = self->port.options.timeout_ms};
    if (catalog->generation != 0 || catalog->first_group == first) {
        return;
    }
    if (cluster_catalog_group (catalog, first) ||
        (self->home.client &&
         (self->view.nodes_silent > 0 ||
          dt_client_group_get (self->home.client, &options, NULL) != DT_UNKNOWN_GROUP))) {
        (void) cluster_catalog_put_group (catalog, first);
        catalog->first_group = first;
    }
}

static bool s_seek_member (save_source_t *self)
{
    if (!self->has_sought) {
        self->has_sought = true;
        (void) admin_cluster_find_member (&self->member, &self->port.cluster, &self->view.catalog,
                                          ADMIN_HAS_RECONCILER);
    }
    return self->member.client != NULL;
}

// Only the reconciler knows all groups. The nearest node cannot ask it if that node is an engine, is
// not a member or is cut off.
static int s_take_view (save_source_t *self)
{
    admin_cluster_t *view = &self->view;
    admin_cluster_source_t cluster = self->port.cluster;
    cluster.flags =
        cluster.send ? ADMIN_CLUSTER_FRESH : ADMIN_CLUSTER_SURVEY | ADMIN_CLUSTER_MOUNTS;
    cluster.group = self->port.first_group;
    if (!self->member.client) {
        const int code = admin_cluster_view (view, &cluster);
        if (code != DT_SUCCESS || view->catalog.reconciler != 0 || view->code == DT_DENIED ||
            !s_seek_member (self)) {
            return code;
        }
    }
    self->source.nearest = 0; // If that node is cut off, it has no fresh snapshots.
    cluster.client = self->member.client;
    return admin_cluster_view (view, &cluster);
}

int save_source_survey (save_source_t *self, backup_why_t *why)
{
    const admin_cluster_t *view = &self->view;
    const int code = s_take_view (self);
    if (code == DT_DENIED) {
        return backup_why (why, DT_ERR_DENIED,
                           "a backup needs the permission `admin` on `.`, or `backup`");
    }
    if (code != DT_SUCCESS) {
        return backup_why (why, DT_ERR_TIMEOUT, "no node answered");
    }
    if (self->home.client && !view->is_complete && view->nodes_silent == 0 &&
        view->groups_unknown == 0) {
        return backup_why (why, DT_ERR_TIMEOUT,
                           "the nodes did not answer in time; wait longer with --timeout");
    }
    s_suspect_first_group (self);
    return 0;
}

// Whether the last survey has certainly missed groups, whose ids are not known. *why then says so.
static bool s_lacks_groups (const save_source_t *self, backup_why_t *why)
{
    const cluster_catalog_t *catalog = &self->view.catalog;
    char rivalry[CLUSTER_TEXT_BYTES];
    if (cluster_lineage_has_rivals (catalog, rivalry)) {
        (void) backup_why (why, 0, "%s", rivalry);
        return true;
    }
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        if (node->groups_unlisted > 0 && !self->home.client) { // It does not trust node calls.
            (void) backup_why (why, 0,
                               "node %" PRIu32 " hosts groups but was never added to the cluster; "
                               "run `dtctl node add %" PRIu32 " --empty`, or `dtctl node remove "
                               "%" PRIu32 "` if it is gone for good",
                               node->id, node->id, node->id);
            return true;
        }
        if (node->groups_unlisted > 0 && !node->is_up) {
            (void) backup_why (why, 0,
                               "node %" PRIu32 " hosts groups that the catalog does not list, and "
                               "it does not answer at its client endpoint. Start it, or run "
                               "`dtctl node remove %" PRIu32 "` if it is gone for good",
                               node->id, node->id);
            return true;
        }
    }
    return false;
}

// Engines have no catalog, so only a shared group leads from one to another. A list of endpoints that
// is shorter than the nodes that were found may also lack nodes that cannot be found.
static bool s_may_lack_engines (const save_source_t *self, backup_why_t *why)
{
    const cluster_catalog_t *catalog = &self->view.catalog;
    const cluster_node_t *asked = cluster_catalog_node (catalog, self->home.limits.node_id);
    if (!self->home.client || self->view.code != DT_UNKNOWN_OPERATION || !asked || !*asked->peer) {
        return false;
    }
    size_t listed = 1;
    for (const char *at = self->port.cluster.endpoints; at && *at; at++) {
        listed += *at == ',';
    }
    if (listed < catalog->nodes_count) {
        (void) backup_why (why, 0,
                           "this cluster has no catalog that lists its nodes, so groups could be "
                           "missed. Give all nodes in --endpoint; there are at least %zu",
                           catalog->nodes_count);
    }
    return listed < catalog->nodes_count;
}

void save_source_note_gaps (const save_source_t *self)
{
    const admin_cluster_t *view = &self->view;
    const cluster_catalog_t *catalog = &view->catalog;
    if (view->removed_node != 0) {
        save_note (self,
                   "node %" PRIu32 " was removed from the cluster. Use the endpoint of a member",
                   view->removed_node);
    }
    const cluster_node_t *asked = cluster_catalog_node (catalog, self->home.limits.node_id);
    if (self->home.client && catalog->generation == 0 && asked &&
        asked->state == CLUSTER_NODE_NEW) {
        save_note (self,
                   "node %" PRIu32
                   " is not a member of the cluster, so it may not know all groups. "
                   "Use the endpoint of a member",
                   asked->id);
    }
    for (size_t i = 0; catalog->reconciler == 0 && i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        if (!node->is_up &&
            (node->state == CLUSTER_NODE_ACTIVE || node->state == CLUSTER_NODE_DRAINING)) {
            save_note (
                self,
                "node %" PRIu32 " did not answer, and no current catalog could be read. If a "
                "group is known only to that node and is not mounted, it is not in the backup",
                node->id);
        }
    }
}

// Node calls cannot turn to another member.
static int s_check_node_calls (save_source_t *self, backup_why_t *why)
{
    admin_cluster_t *view = &self->view;
    cluster_catalog_t *catalog = &view->catalog;
    // A node without a peer endpoint does not know the request.
    if (view->code != DT_SUCCESS && view->code != DT_UNKNOWN_OPERATION) {
        return backup_why (why, DT_ERR_NOT_READY, "%s", dt_code_text (view->code));
    }
    if (view->removed_node != 0) {
        return backup_why (why, DT_ERR_NOT_READY,
                           "this node was removed from the cluster; set backup-dir on a member");
    }
    for (size_t i = 0; catalog->generation == 0 && i < catalog->nodes_count; i++) {
        if (!catalog->nodes[i].is_up) {
            return backup_why (why, DT_ERR_TIMEOUT,
                               "there is no catalog, and node %" PRIu32 " is needed: it does not "
                               "answer, or does not trust this node",
                               catalog->nodes[i].id);
        }
    }
    catalog->cluster_id = self->port.cluster.cluster_id;
    save_source_note_gaps (self);
    return 0;
}

static bool s_pause (void *context, uint32_t duration_ms)
{
    const save_source_t *self = context;
    return self->port.pause (self->port.context, duration_ms);
}

// A catalog that was rebuilt lacks the groups whose nodes are all down.
// Without a catalog, only a single node can be sure that it knows all nodes.
static bool s_has_listed_all (void *context)
{
    const admin_cluster_t *view = &((const save_source_t *) context)->view;
    const cluster_catalog_t *catalog = &view->catalog;
    bool has_all = catalog->generation != 0 || catalog->nodes_count == 1;
    for (size_t i = 0; has_all && i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        has_all = node->state == CLUSTER_NODE_REMOVED || node->is_up;
    }
    return has_all && (view->is_complete || view->is_surveyed);
}

// A survey lists every group that a mount point names, even if no node has it.
static void s_drop_phantoms (const admin_cluster_t *view, cluster_catalog_t *catalog)
{
    for (size_t at = catalog->groups_count; at-- > 0;) {
        const uint32_t id = catalog->groups[at].id;
        bool exists = catalog->groups[at].voters.count > 0 || id == catalog->first_group;
        for (size_t i = 0; !exists && i < catalog->nodes_count; i++) {
            const admin_probe_t *probe = admin_probes_find (&view->probes, catalog->nodes[i].id);
            const admin_replica_t *replica = admin_probe_replica (probe, id);
            exists = replica && replica->state != ADMIN_HOSTED_REMOVED;
        }
        if (!exists) {
            cluster_catalog_drop_group (catalog, id);
        }
    }
}

static int s_survey (void *context, cluster_catalog_t *catalog, backup_why_t *why)
{
    save_source_t *self = context;
    int rc = save_source_survey (self, why);
    rc = rc || self->home.client ? rc : s_check_node_calls (self, why);
    if (rc == 0 && (s_lacks_groups (self, why) || s_may_lack_engines (self, why))) {
        rc = DT_ERR_NOT_READY;
    }
    if (rc == 0) {
        cluster_catalog_copy (catalog, &self->view.catalog);
    }
    if (rc == 0 && self->view.is_surveyed && s_has_listed_all (self)) {
        s_drop_phantoms (&self->view, catalog);
    }
    return rc == 0 || s_pause (self, 0) ? rc : backup_why (why, DT_ERR_INTERRUPTED, "interrupted");
}

// The catalog names the node of a scheduled backup, but no client.
static int s_record_at (const save_source_t *self, admin_link_t *link)
{
    const dt_call_options_t options = {.timeout_ms = self->port.options.timeout_ms};
    return link->client
               ? admin_link_ask (link, DT_ADMIN_BACKUP_NOTE, dt_bytes (NULL, 0), options)
               : admin_link_ask_number (link, DT_ADMIN_BACKUP_NOTE, link->limits.node_id, options);
}

int save_source_record (save_source_t *self, backup_why_t *why)
{
    const cluster_catalog_t *catalog = &self->view.catalog;
    if (catalog->generation == 0 && (catalog->nodes_count <= 1 || !self->home.client)) {
        return 0; // The node would log the refusal as a warning.
    }
    admin_link_t *link = self->member.client ? &self->member : &self->home;
    int code = s_record_at (self, link);
    if (code == DT_NO_QUORUM && link == &self->home && s_seek_member (self)) {
        link = &self->member;
        code = s_record_at (self, link);
    }
    if (code == DT_SUCCESS || code == DT_UNKNOWN_OPERATION || catalog->generation == 0) {
        return 0;
    }
    const dt_bytes_t text =
        link->result.message.bytes ? link->result.message : dt_text (dt_code_text (code));
    return backup_why (why, DT_ERR_NOT_READY, "%.*s", (int) text.bytes, (const char *) text.data);
}

void save_source_init (save_source_t *self, const save_port_t *port)
{
    *self = (save_source_t){.port = *port, .piece = dt_piece (PROTOCOL_PIECE_BYTES)};
    (void) admin_link_home (&self->home, &self->port.cluster);
    self->source = (backup_source_t){.context = self,
                                     .nearest = self->home.limits.node_id,
                                     .survey = s_survey,
                                     .has_listed_all = s_has_listed_all,
                                     .pause = s_pause};
    save_replica_connect (&self->source);
}

void save_source_deinit (save_source_t *self)
{
    admin_link_t *links = (admin_link_t *) self->links.data;
    for (size_t i = 0; i < self->links.bytes / sizeof *links; i++) {
        admin_link_close (&links[i]);
    }
    dt_buffer_deinit (&self->links);
    dt_buffer_deinit (&self->paused);
    admin_link_close (&self->member);
    admin_link_close (&self->home);
    admin_cluster_deinit (&self->view);
}
