#include "dtkv/cli/files/dtctl_source.h"

#include <inttypes.h>

#include "base/dt_error.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_peers.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cli/files/dtctl_snapshot_take.h"
#include "dtkv/cluster/cluster_lineage.h"

enum {
    USUAL_FIRST_GROUP = 1,
    MEMBERS_TRIED_MAX = 3, // Each takes a second to answer if the catalog has no quorum.
};

typedef struct {
    uint32_t node_id;
    dt_client_t *client; // NULL if the node did not answer.
} s_member_t;

// --- the cluster ---------------------------------------------------------------------------------

// Without a catalog, the lowest group that was found passes for the first. That would be wrong if
// group 1 lives on nodes that are down, and nothing leads from the other groups to it. So group 1 is
// taken to exist unless every node answers and the nearest one denies it.
static void s_suspect_first_group (dtctl_source_t *self)
{
    cluster_catalog_t *catalog = &self->view.catalog;
    const dt_call_options_t options = {.group = USUAL_FIRST_GROUP,
                                       .timeout_ms = self->ctl->timeout_ms};
    if (catalog->generation == 0 && catalog->first_group != USUAL_FIRST_GROUP &&
        (self->view.nodes_silent > 0 || cluster_catalog_group (catalog, USUAL_FIRST_GROUP) ||
         dt_client_group_get (self->ctl->client, &options, NULL) != DT_UNKNOWN_GROUP)) {
        (void) cluster_catalog_put_group (catalog, USUAL_FIRST_GROUP);
        catalog->first_group = USUAL_FIRST_GROUP;
    }
}

// A node that has lost its disk may belong to a new cluster with the same cluster id.
static bool s_has_reconciler (const dtctl_source_t *self, dt_client_t *client)
{
    const cluster_catalog_t *known = &self->view.catalog;
    admin_cluster_call_t call = {.client = client, .timeout_ms = self->ctl->timeout_ms};
    cluster_catalog_t head = {0};
    const bool has = admin_cluster_get (&call, ADMIN_CLUSTER_PLANS, &head) == DT_SUCCESS &&
                     head.reconciler != 0 &&
                     (known->generation == 0 || head.created_ms == known->created_ms);
    cluster_catalog_deinit (&head);
    return has;
}

dt_client_t *dtctl_source_member (dtctl_source_t *self)
{
    const cluster_catalog_t *catalog = &self->view.catalog;
    uint32_t tries = self->has_sought ? 0 : MEMBERS_TRIED_MAX;
    self->has_sought = true;
    // The first pass tries the catalog's voters, because one of them is the reconciler.
    for (size_t i = 0; i < 2 * catalog->nodes_count && tries > 0 && !self->member; i++) {
        const bool is_first_pass = i < catalog->nodes_count;
        const cluster_node_t *node = &catalog->nodes[is_first_pass ? i : i - catalog->nodes_count];
        if (cluster_ids_has (&catalog->group.voters, node->id) == is_first_pass && node->is_up &&
            node->state == CLUSTER_NODE_ACTIVE && node->id != self->ctl->limits.node_id &&
            !admin_hosts_is_old (node->version)) {
            tries--;
            self->member = dtctl_peers_open (self->ctl, node->service);
            if (self->member && !s_has_reconciler (self, self->member)) {
                dt_client_close (&self->member);
            }
        }
    }
    return self->member;
}

// Only the reconciler knows all groups. The command's node cannot ask it if that node is too old,
// is not a member or is cut off.
static int s_take_view (dtctl_source_t *self, admin_cluster_source_t cluster)
{
    if (!self->member) {
        const int code = admin_cluster_view (&self->view, &cluster);
        if (code != DT_SUCCESS || self->view.catalog.reconciler != 0 ||
            self->view.code == DT_DENIED || !dtctl_source_member (self)) {
            return code;
        }
    }
    self->source.nearest = 0; // If the command's node is cut off, it has no fresh snapshots.
    cluster.client = self->member;
    return admin_cluster_view (&self->view, &cluster);
}

static int s_refresh_view (dtctl_source_t *self, backup_why_t *why)
{
    admin_cluster_source_t cluster =
        dtctl_view_source (self->ctl, ADMIN_CLUSTER_SURVEY | ADMIN_CLUSTER_MOUNTS);
    cluster.group = USUAL_FIRST_GROUP;
    const admin_cluster_t *view = &self->view;
    const int code = s_take_view (self, cluster);
    if (code == DT_DENIED) {
        return backup_why (why, DT_ERR_DENIED, "a backup needs the permission `admin` on `.`");
    }
    if (code != DT_SUCCESS) {
        return backup_why (why, DT_ERR_TIMEOUT, "no node answered");
    }
    if (!view->is_complete && view->nodes_silent == 0 && view->groups_unknown == 0) {
        return backup_why (why, DT_ERR_TIMEOUT,
                           "the nodes did not answer in time; wait longer with --timeout");
    }
    s_suspect_first_group (self);
    return 0;
}

bool dtctl_source_lacks_groups (const dtctl_source_t *self, backup_why_t *why)
{
    const cluster_catalog_t *catalog = &self->view.catalog;
    char rivalry[CLUSTER_TEXT_BYTES];
    if (cluster_lineage_has_rivals (catalog, rivalry)) {
        (void) backup_why (why, 0, "%s", rivalry);
        return true;
    }
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        if (!node->is_up && node->groups_unlisted > 0) {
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

static int s_survey (void *context, cluster_catalog_t *catalog, backup_why_t *why)
{
    dtctl_source_t *self = context;
    int rc = s_refresh_view (self, why);
    if (rc == 0 && dtctl_source_lacks_groups (self, why)) {
        rc = DT_ERR_NOT_READY;
    }
    if (rc == 0) {
        cluster_catalog_copy (catalog, &self->view.catalog);
    }
    return rc;
}

int dtctl_source_survey (dtctl_source_t *self)
{
    backup_why_t why;
    if (s_refresh_view (self, &why) != 0) {
        dtctl_complain ("%s: cannot list the groups of the cluster: %s", self->action, why.text);
        return DTCTL_EXIT_UNAVAILABLE;
    }
    return 0;
}

void dtctl_source_note_gaps (const dtctl_source_t *self)
{
    const cluster_catalog_t *catalog = &self->view.catalog;
    if (self->view.removed_node != 0) {
        dtctl_complain ("note: node %" PRIu32 " was removed from the cluster. Use the endpoint of "
                        "a member",
                        self->view.removed_node);
    }
    const cluster_node_t *asked = cluster_catalog_node (catalog, self->ctl->limits.node_id);
    if (catalog->generation == 0 && asked && asked->state == CLUSTER_NODE_NEW) {
        dtctl_complain ("note: node %" PRIu32 " is not a member of the cluster, so it may not "
                        "know all groups. Use the endpoint of a member",
                        asked->id);
    }
    for (size_t i = 0; catalog->reconciler == 0 && i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        if (!node->is_up &&
            (node->state == CLUSTER_NODE_ACTIVE || node->state == CLUSTER_NODE_DRAINING)) {
            dtctl_complain ("note: node %" PRIu32 " did not answer, and no current catalog could "
                            "be read. If a group is known only to that node and is not mounted, "
                            "it is not in the backup",
                            node->id);
        }
    }
}

// --- one replica ---------------------------------------------------------------------------------

// NULL if the node does not answer. That is remembered, so a dead node costs one wait at most.
static dt_client_t *s_client (dtctl_source_t *self, uint32_t node_id)
{
    const s_member_t *known = (const s_member_t *) self->members.data;
    for (size_t i = 0; i < self->members.bytes / sizeof *known; i++) {
        if (known[i].node_id == node_id) {
            return known[i].client;
        }
    }
    const cluster_node_t *node = cluster_catalog_node (&self->view.catalog, node_id);
    if (!node || !node->is_up) {
        return NULL;
    }
    s_member_t member = {.node_id = node_id};
    char error[DTCTL_ERROR_BYTES];
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = node->service;
    options.name = "dtctl backup";
    options.connect_timeout_ms = self->ctl->timeout_ms;
    if (dtctl_open (&self->ctl->secret, &member.client, &options, error, sizeof error) !=
        DT_SUCCESS) {
        member.client = NULL;
    }
    dt_buffer_append (&self->members, &member, sizeof member);
    return member.client;
}

// Make a context like the command's own, whose requests go to a replica.
static int s_address (dtctl_source_t *self, backup_replica_t replica, dtctl_t *ctl,
                      backup_why_t *why)
{
    *ctl = *self->ctl;
    self->ctl->spent_ms = 0;
    ctl->group = replica.group;
    if (replica.node == 0) {
        return 0;
    }
    ctl->client = s_client (self, replica.node);
    return ctl->client && dt_client_limits (ctl->client, &ctl->limits) == DT_SUCCESS
               ? 0
               : backup_why (why, DT_ERR_TIMEOUT, "it does not answer");
}

// Where a failure is explained: in *why if another member can be tried, or else on standard error.
static backup_why_t *s_explanation (const dtctl_source_t *self, backup_why_t *why)
{
    (void) backup_why (why, 0, "see the message above");
    return self->view.catalog.groups_count > 0 ? why : NULL;
}

static int s_note_failure (dtctl_source_t *self, int exit_code)
{
    bool is_final = exit_code == DTCTL_EXIT_DENIED || exit_code == DTCTL_EXIT_SIGNAL;
    self->exit_code = self->exit_code && !is_final ? self->exit_code : exit_code;
    return exit_code == 0                   ? 0
           : exit_code == DTCTL_EXIT_DENIED ? DT_ERR_DENIED
           : exit_code == DTCTL_EXIT_SIGNAL ? DT_ERR_INTERRUPTED
                                            : DT_ERR_NOT_READY;
}

static int s_take (void *context, backup_replica_t replica, backup_taken_t *taken,
                   backup_why_t *why)
{
    dtctl_source_t *self = context;
    dtctl_t ctl;
    dtctl_progress_clear (&self->progress);
    int rc = s_address (self, replica, &ctl, why);
    return rc ? rc
              : s_note_failure (self, dtctl_snapshot_take_for_backup (&ctl, self->action, taken,
                                                                      s_explanation (self, why)));
}

// Why a reply shows that the snapshot can no longer be read. NULL: it does not.
static const char *s_loss (int code, const dt_result_t *result, const backup_taken_t *taken)
{
    bool answered = dt_code_is_success (code) || code == DT_NOT_FOUND;
    if (answered && result->node_id != taken->node_id) {
        return "the node that took the snapshot stopped answering";
    }
    return code == DT_NOT_FOUND   ? "the node has replaced the snapshot with newer ones"
           : code == DT_NO_QUORUM ? "the node lost its leader while it took the snapshot"
                                  : NULL;
}

static int s_read (void *context, backup_replica_t replica, const backup_taken_t *taken,
                   uint64_t offset, dt_buffer_t *piece, backup_why_t *why)
{
    dtctl_source_t *self = context;
    dtctl_t ctl;
    int rc = s_address (self, replica, &ctl, why);
    if (rc != 0) {
        return rc;
    }
    const dt_call_options_t options = dtctl_call_options (&ctl, 0);
    dt_result_t *result = NULL;
    dt_bytes_t bytes = {0};
    uint64_t total = 0;
    int code = dt_client_snapshot_read (ctl.client, taken->index, offset, &options, &result);
    const char *loss = s_loss (code, result, taken);
    if (loss) {
        rc = backup_why (why, DT_ERR_AGAIN, "%s", loss);
    } else if (!dt_code_is_success (code)) {
        dtctl_progress_clear (&self->progress);
        rc = s_note_failure (
            self, dtctl_snapshot_fail (self->action, code, result, s_explanation (self, why)));
    } else if (!dt_result_piece (result, &bytes, &total) || total != taken->bytes) {
        rc = backup_why (why, DT_ERR_MALFORMED, "the node's answer does not fit its snapshot");
    } else {
        dt_buffer_append (piece, bytes.data, bytes.bytes);
        self->bytes += bytes.bytes;
        dtctl_progress_show (&self->progress, 0, self->bytes);
    }
    dt_result_free (&result);
    return rc;
}

static int s_ask_moves (void *context, backup_replica_t replica, dt_buffer_t *body,
                        backup_why_t *why)
{
    dtctl_source_t *self = context;
    dtctl_t ctl;
    int rc = s_address (self, replica, &ctl, why);
    if (rc != 0) {
        return rc;
    }
    dt_result_t *result = NULL;
    const int code = dtctl_snapshot_ask_moves (&ctl, DT_READ_LINEARIZABLE, &result);
    if (code == DT_SUCCESS) {
        dt_buffer_append (body, result->body.data, result->body.bytes);
    } else {
        rc = dtctl_interrupted ()           ? DT_ERR_INTERRUPTED
             : code == DT_UNKNOWN_OPERATION ? DT_ERR_UNKNOWN_OPERATION
             : code == DT_DENIED            ? DT_ERR_DENIED
                                            : DT_ERR_NOT_READY;
        (void) backup_why (why, rc, "%s", dt_code_text (code));
    }
    dt_result_free (&result);
    return rc;
}

static int s_ask_blocks (void *context, backup_replica_t replica, const dt_buffer_t *request,
                         dt_buffer_t *body, backup_why_t *why)
{
    dtctl_source_t *self = context;
    dtctl_t ctl;
    int rc = s_address (self, replica, &ctl, why);
    if (rc != 0) {
        return rc;
    }
    const dt_call_options_t options = dtctl_call_options (&ctl, 0);
    dt_result_t *result = NULL;
    const int code = dt_client_admin (ctl.client, (dt_admin_t) DT_OPERATION_TOPIC_FILE_READ,
                                      dt_bytes (request->data, request->bytes), &options, &result);
    if (code == DT_SUCCESS) {
        dt_buffer_append (body, result->body.data, result->body.bytes);
        self->bytes += result->body.bytes;
        dtctl_progress_show (&self->progress, 0, self->bytes);
    } else if (code == DT_NOT_FOUND) {
        rc = backup_why (why, DT_ERR_AGAIN, "the node has deleted it");
    } else if (code == DT_CORRUPT) {
        rc =
            backup_why (why, DT_ERR_CORRUPT, "it is damaged beyond repair; trim the topic past it");
    } else {
        dtctl_progress_clear (&self->progress);
        rc = s_note_failure (
            self, dtctl_snapshot_fail (self->action, code, result, s_explanation (self, why)));
    }
    dt_result_free (&result);
    return rc;
}

static bool s_pause (void *context, uint32_t duration_ms)
{
    (void) context;
    if (duration_ms > 0) {
        dtctl_nap (duration_ms);
    }
    return !dtctl_interrupted ();
}

void dtctl_source_init (dtctl_source_t *self, dtctl_t *ctl, const char *action)
{
    *self = (dtctl_source_t){
        .source = {self, ctl->limits.node_id, s_survey, s_take, s_read, s_ask_moves, s_pause,
                   s_ask_blocks},
        .ctl = ctl,
        .action = action,
    };
    dtctl_progress_init (&self->progress, "saved");
}

void dtctl_source_deinit (dtctl_source_t *self)
{
    s_member_t *members = (s_member_t *) self->members.data;
    for (size_t i = 0; i < self->members.bytes / sizeof *members; i++) {
        dt_client_close (&members[i].client);
    }
    dt_buffer_deinit (&self->members);
    dt_client_close (&self->member);
    admin_cluster_deinit (&self->view);
}
