// dtctl_node_list - the command node with its subcommands, and node ls.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "dtkv/cli/cluster/dtctl_peers.h"
#include "dtkv/cli/cluster/dtctl_plan.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/cluster/cluster_health.h"

void dtctl_node_key_text (const cluster_node_t *node, char text[2 * CLUSTER_KEY_BYTES + 1])
{
    static const uint8_t none[CLUSTER_KEY_BYTES];
    text[0] = 0;
    for (size_t i = 0; i < CLUSTER_KEY_BYTES && memcmp (node->key, none, sizeof none) != 0; i++) {
        snprintf (text + 2 * i, 3, "%02x", node->key[i]);
    }
}

static void s_show (dtctl_t *self, const cluster_catalog_t *catalog, const cluster_node_t *node)
{
    dtctl_output_t *out = self->out;
    cluster_share_t share = cluster_health_share (catalog, node->id);
    share.leaders = node->is_up ? share.leaders : 0; // A group that sleeps may not know it yet.
    const char *health = node->state == CLUSTER_NODE_REMOVED ? "-"
                         : !node->is_up                      ? "down"
                         : node->is_disk_full                ? "disk-full"
                                                             : "up";
    dt_buffer_t size = {0};
    dtctl_text_size (&size, share.bytes);
    dtctl_view_print (
        self,
        "%-4" PRIu32 " %-8s %-9s replicas %-5" PRIu32 " leaders %-5" PRIu32
        " %10.*s  version %-10s %s%s%s",
        node->id, cluster_node_state_name (node->state), health, share.replicas, share.leaders,
        (int) size.bytes, (const char *) size.data, node->version[0] ? node->version : "?",
        node->service[0] ? node->service : "?", node->zone[0] ? "  zone " : "", node->zone);
    dt_buffer_deinit (&size);
    dtctl_output_begin (out);
    dtctl_output_number (out, "id", node->id);
    dtctl_output_text (out, "state", cluster_node_state_name (node->state));
    dtctl_output_text (out, "health", health);
    dtctl_output_number (out, "replicas", share.replicas);
    dtctl_output_number (out, "leaders", share.leaders);
    dtctl_output_number (out, "bytes", share.bytes);
    dtctl_output_text (out, "zone", node->zone);
    dtctl_output_text (out, "version", node->version);
    dtctl_output_text (out, "peer", node->peer);
    dtctl_output_text (out, "service", node->service);
    if (dtctl_output_format (out) == DTCTL_FORMAT_JSON) {
        char key[2 * CLUSTER_KEY_BYTES + 1];
        dtctl_node_key_text (node, key);
        dtctl_output_text (out, "key", key);
        dtctl_output_number (out, "memory_bytes", node->memory_bytes);
        if (catalog->reconciler != 0) {
            dtctl_output_number (out, "load", share.load);
        } else {
            dtctl_output_null (out, "load"); // A survey does not measure it.
        }
    }
    dtctl_output_end (out);
}

// A group whose nodes are all too old to report may be known only by its mount point.
static bool s_lacks_mounted_group (const cluster_catalog_t *catalog)
{
    for (size_t i = 0; i < catalog->mounts_count; i++) {
        const uint32_t group = catalog->mounts[i].group;
        if (group != 0 && !cluster_catalog_group (catalog, group) &&
            !cluster_catalog_is_abandoned (catalog, group)) {
            return true;
        }
    }
    return false;
}

// The reconciler cannot reach a member that none of its groups has met, even if that node is running.
static bool s_has_unmet_member (const cluster_catalog_t *catalog)
{
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        if (admin_cluster_is_silent (&catalog->nodes[i]) && catalog->nodes[i].directory_id == 0) {
            return true;
        }
    }
    return false;
}

int dtctl_node_list (dtctl_t *self)
{
    admin_cluster_t view = {0};
    int rc = dtctl_view_get (self, ADMIN_CLUSTER_FRESH, &view);
    if (rc == 0 && !view.is_surveyed &&
        (s_lacks_mounted_group (&view.catalog) || s_has_unmet_member (&view.catalog) ||
         dtctl_peers_ask_versions (self, &view.catalog))) {
        rc = dtctl_view_get (self, ADMIN_CLUSTER_FRESH | ADMIN_CLUSTER_SURVEY, &view);
    }
    if (rc != 0) {
        return rc;
    }
    const cluster_catalog_t *catalog = &view.catalog;
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        if (catalog->nodes[i].state != CLUSTER_NODE_REMOVED ||
            dtctl_args_has (&self->args, "all")) {
            s_show (self, catalog, &catalog->nodes[i]);
        }
    }
    if (view.code == DT_DENIED) {
        dtctl_complain ("note: zones and nodes without replicas are left out, because you lack the "
                        "operate permission");
    } else if (catalog->reconciler == 0 && catalog->generation != 0) {
        dtctl_complain ("note: the cluster's catalog has no quorum, or node %" PRIu32
                        " cannot reach its leader, so dtctl asked the nodes itself",
                        self->limits.node_id);
    }
    dtctl_view_tell_gaps (&view);
    rc = view.is_complete ? 0 : DTCTL_EXIT_UNAVAILABLE;
    admin_cluster_deinit (&view);
    return rc;
}

int dtctl_node (dtctl_t *self)
{
#define S_PLAN_FLAGS "dry-run", "no-wait", "wait"
    static const dtctl_verb_t verbs[] = {
        {"ls", "", 0, 0, dtctl_node_list, {"all"}, false},
        {"add", "ID", 1, 1, dtctl_node_add, {S_PLAN_FLAGS, "empty", "replicas"}, false},
        {"drain", "ID", 1, 1, dtctl_node_drain, {S_PLAN_FLAGS, "shrink"}, false},
        {"remove", "ID", 1, 1, dtctl_node_remove, {S_PLAN_FLAGS, "shrink"}, false},
        {"replace", "OLD NEW", 2, 2, dtctl_node_replace, {S_PLAN_FLAGS}, false},
        // These two check their own arguments. Both have always accepted all three flags.
        {"settings", "", 0, SIZE_MAX, dtctl_node_settings, {"all", "keep", "node"}, true},
        {"set", "", 0, SIZE_MAX, dtctl_node_settings, {"all", "keep", "node"}, true},
        {0},
    };
#undef S_PLAN_FLAGS
    return dtctl_verb_run (self, verbs);
}
