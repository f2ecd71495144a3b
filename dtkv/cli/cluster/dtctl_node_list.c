// dtctl_node_list - the command node with its subcommands, and node ls.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "dtkv/cli/cluster/dtctl_plan.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/cluster/catalog/cluster_health.h"
#include "dtkv/service/cluster/admin_alarms.h"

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

static int s_list (dtctl_t *self)
{
    admin_cluster_t view = {0};
    int rc = dtctl_view_get (self, ADMIN_CLUSTER_FRESH, &view);
    if (rc != 0) {
        return rc;
    }
    const cluster_catalog_t *catalog = &view.catalog;
    bool has_new_node = false;
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        has_new_node |= catalog->nodes[i].state == CLUSTER_NODE_NEW;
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
                        " cannot reach its leader, so dtctl asked the nodes itself. The list may "
                        "be incomplete or outdated",
                        self->limits.node_id);
    } else if (catalog->generation == 0 && has_new_node) {
        dtctl_complain ("note: the node that was asked has no copy of the cluster's catalog. The "
                        "list may be incomplete or outdated; ask an active node with --endpoint");
    }
    admin_alarms_tell_gaps (DTCTL_CALLER (self), &view);
    rc = view.is_complete ? 0 : DTCTL_EXIT_UNAVAILABLE;
    admin_cluster_deinit (&view);
    return rc;
}

static int dtctl_node (dtctl_t *self)
{
#define S_PLAN_FLAGS "dry-run", "no-wait", "wait"
    static const dtctl_verb_t verbs[] = {
        {"ls", "", 0, 0, s_list, {"all"}, false},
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

// clang-format off
static const dtctl_flag_t s_node_flags[] = {
    {"empty", 0, NULL, "add: admit the node, but move no replicas to it", false},
    {"replicas", 0, "NUMBER", "add: also make it a voter of each group with fewer voters than this",
     false},
    {"shrink", 0, NULL, "drain, remove: drop the replicas that no other node can take", false},
    {"dry-run", 'n', NULL, "only show the steps, and the failures tolerated before and after",
     false},
    {"no-wait", 0, NULL, "start the plan, print its id and exit", false},
    {"wait", 'w', "DURATION", "stop waiting after this time, with exit code 7 (default: no limit)",
     false},
    {"all", 0, NULL,
     "settings, set: every node of the cluster, or of --group; ls: include removed nodes", false},
    {"keep", 0, NULL, "set: keep the new value when the node restarts", false},
    {"node", 0, "NODE", "with --all, also contact this node: 4=tcp://HOST:9331,tcp://HOST:9332",
     true},
    {0},
};

const dtctl_command_t dtctl_command_node = {
    "node", DTCTL_SECTION_CLUSTER, "ls|add|drain|remove|replace|settings|set [ID...|NAME...]",
    "list, add, drain, remove or replace whole nodes, or change their settings",
    "ls                 list all nodes, with their state, replicas, leaders, version and zone\n"
    "add ID             admit a node that is running, and give it its share of the replicas. Prints\n"
    "                   the node's address and node key; use --dry-run to check them first\n"
    "drain ID           move all replicas off a node. The node stays in the cluster, and `node add`\n"
    "                   puts it back into service\n"
    "remove ID          move all replicas off a node, and remove the node for good. It may be down\n"
    "replace OLD NEW    admit NEW, move all replicas of OLD to it, and remove OLD. OLD may be down\n"
    "settings [NAME...] print each setting's name, value and source. Settings marked `live` can be\n"
    "                   changed at run time\n"
    "set NAME VALUE...  change settings immediately. A change lasts until the node restarts. With\n"
    "                   --keep, it is permanent. It overrides flags, environment variables and the\n"
    "                   configuration file. The value `default` removes the override\n"
    "\n"
    "Start a new node with `dtd --seed ENDPOINT`, the peer address of any node, before you admit it.\n"
    "add, drain, remove and replace act on all groups. Each starts a plan and shows its progress. The\n"
    "cluster carries out the plan even if dtctl exits; see dtctl plan --help, also for the exit codes.\n"
    "A group's fault tolerance is never lowered on the way, unless you give --shrink.\n"
    "\n"
    "  dtctl node ls\n"
    "  dtctl node add 4 --dry-run\n"
    "  dtctl node replace 2 5\n"
    "  dtctl node remove 3 --shrink\n"
    "  dtctl node set log-level debug slow-request 20ms\n"
    "  dtctl node set --all --keep client-writes-max 5000\n"
    "  dtctl node set log-level default\n",
    s_node_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_node};
// clang-format on
