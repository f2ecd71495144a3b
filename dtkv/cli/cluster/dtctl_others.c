#include "dtkv/cli/cluster/dtctl_others.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_level.h"
#include "base/dt_rejoin.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cluster/catalog/cluster_lineage.h"
#include "dtkv/service/cluster/admin_alarms.h"
#include "dtkv/service/cluster/admin_moved.h"

enum { S_LINES_MAX = 5 }; // If more groups have the same trouble, one line lists them.

void dtctl_others_init (dtctl_others_t *self, dtctl_t *ctl, const dt_group_t *config,
                        uint32_t group)
{
    // The reconciler's reports may be a moment old, and this command promises to ask each node.
    admin_cluster_source_t source = dtctl_view_source (
        ctl, ADMIN_CLUSTER_SURVEY | ADMIN_CLUSTER_STATES | ADMIN_CLUSTER_REDIRECT);
    source.nodes = config->members;
    source.nodes_count = config->members_count;
    source.group = group;
    *self = (dtctl_others_t){.is_wanted = ctl->group == 0, .ctl = ctl};
    self->code = self->is_wanted ? admin_cluster_view (&self->view, &source) : DT_SUCCESS;
    self->health = cluster_health (&self->view.catalog);
    if (self->view.probes.count == 0) {
        admin_probes_ask (&self->view.probes, &source);
    }
}

void dtctl_others_deinit (dtctl_others_t *self)
{
    admin_cluster_deinit (&self->view);
}

static uint64_t s_count_superseded (const cluster_catalog_t *catalog)
{
    uint64_t count = 0;
    for (size_t i = 0; i < catalog->groups_count; i++) {
        count += catalog->groups[i].superseded.count;
    }
    return count;
}

void dtctl_others_output (const dtctl_others_t *self, dtctl_output_t *out)
{
    if (self->is_wanted && self->code == DT_SUCCESS &&
        dtctl_output_format (out) == DTCTL_FORMAT_JSON) {
        dtctl_output_number (out, "cluster_groups", self->view.catalog.groups_count);
        dtctl_output_number (out, "cluster_groups_degraded", self->health.groups_degraded);
        dtctl_output_number (out, "cluster_groups_unavailable", self->health.groups_unavailable);
        dtctl_output_number (out, "cluster_nodes_down", self->health.nodes_down);
        dtctl_output_signed (out, "cluster_tolerates", self->health.tolerates);
        dtctl_output_bool (out, "cluster_complete", self->view.is_complete);
        dtctl_output_number (out, "cluster_replicas_superseded",
                             s_count_superseded (&self->view.catalog));
    }
}

static service_ids_t s_unhealthy_members (const cluster_catalog_t *catalog,
                                          const cluster_group_t *group)
{
    service_ids_t members = {0};
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const uint32_t id = catalog->nodes[i].id;
        if (cluster_group_has (group, id) && !cluster_ids_has (&group->healthy, id)) {
            service_ids_add (&members, id);
        }
    }
    return members;
}

static bool s_is_unavailable (const cluster_group_t *group)
{
    return group->leader == 0 || cluster_health_tolerates (group) < 0;
}

static void s_tell_group (const cluster_catalog_t *catalog, const cluster_group_t *group)
{
    service_ids_t members = s_unhealthy_members (catalog, group);
    const int tolerates = cluster_health_tolerates (group);
    char outlook[64];
    if (group->voters.count == 0) {
        snprintf (outlook, sizeof outlook, "unavailable: it runs on no node that answered");
    } else if (s_is_unavailable (group)) {
        snprintf (outlook, sizeof outlook, "unavailable: it has no %s",
                  tolerates < 0 ? "healthy quorum" : "leader");
    } else {
        snprintf (outlook, sizeof outlook, "degraded: it tolerates %d more failed voter%s",
                  tolerates, dtctl_plural ((uint64_t) tolerates));
    }
    dtctl_complain ("group %" PRIu32 " is %s%s%s", group->id, outlook,
                    members.count ? "; it is not healthy on " : "",
                    members.count ? service_ids_text (&members, "node") : "");
}

static void s_tell_groups (const cluster_catalog_t *catalog, bool unavailable)
{
    service_ids_t groups = {0};
    for (size_t i = 0; i < catalog->groups_count; i++) {
        const cluster_group_t *group = &catalog->groups[i];
        if (s_is_unavailable (group) == unavailable &&
            (unavailable || s_unhealthy_members (catalog, group).count > 0)) {
            service_ids_add (&groups, group->id);
        }
    }
    if (groups.count > S_LINES_MAX) {
        dtctl_complain ("%" PRIu32 " groups are %s: %s. Check one with dtctl --group %" PRIu32
                        " cluster",
                        groups.count, unavailable ? "unavailable" : "degraded",
                        service_ids_text (&groups, "group"), groups.ids[0]);
        return;
    }
    for (uint32_t i = 0; i < groups.count; i++) {
        s_tell_group (catalog, cluster_catalog_group (catalog, groups.ids[i]));
    }
}

// Returns the number of nodes that belong to the cluster.
static uint32_t s_tell_nodes (const cluster_catalog_t *catalog)
{
    service_ids_t down = {0}, idle = {0}, waiting = {0}, stalled = {0};
    uint32_t count = 0;
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        const bool has_replicas = cluster_health_share (catalog, node->id).replicas > 0;
        const bool belongs = admin_cluster_is_admitted (catalog, node);
        count += belongs;
        if (belongs && !node->is_up) {
            service_ids_add (has_replicas ? &down : &idle, node->id);
        } else if (node->state == CLUSTER_NODE_NEW && node->is_up) {
            const bool is_stalled = node->id > DT_REJOIN_STEP && catalog->reconciler == 0;
            service_ids_add (is_stalled ? &stalled : &waiting, node->id);
        }
    }
    if (down.count > 0 && dtctl_was_over_connections ()) {
        dtctl_complain ("could not ask %s; check again when the limit `connections` allows it",
                        service_ids_text (&down, "node"));
    } else if (down.count > 0 && catalog->reconciler == 0) { // No plan can run.
        dtctl_complain ("no answer from %s. Start a node that is down",
                        service_ids_text (&down, "node"));
    } else if (down.count > 0) {
        dtctl_complain ("no answer from %s. Start a node that is down, or move its replicas with "
                        "dtctl node replace or dtctl node remove",
                        service_ids_text (&down, "node"));
    }
    if (idle.count > 0) {
        dtctl_view_remark ("note: down, but without replicas: %s",
                           service_ids_text (&idle, "node"));
    }
    if (stalled.count > 0) {
        dtctl_view_remark (
            "note: waiting for the cluster's catalog to have a quorum: %s. If most of its voters "
            "have lost their data, run `dtctl catalog rebuild` at a node that has not",
            service_ids_text (&stalled, "node"));
    }
    if (waiting.count > 0) {
        dtctl_view_remark ("note: waiting for dtctl node add: %s",
                           service_ids_text (&waiting, "node"));
    }
    return count;
}

static void s_tell_notes (const dtctl_others_t *self)
{
    const cluster_catalog_t *catalog = &self->view.catalog;
    if (catalog->generation != 0 && catalog->reconciler == 0 && self->view.removed_node == 0) {
        dtctl_view_remark ("note: the cluster's catalog has no quorum, or the node that was asked "
                           "cannot reach its leader; see dtctl catalog show");
    }
    if (self->health.groups_at_zone_risk > 0) {
        dtctl_view_remark ("note: %" PRIu32 " group%s would not survive the loss of one zone; "
                           "dtctl balance spreads the replicas over the zones",
                           self->health.groups_at_zone_risk,
                           dtctl_plural (self->health.groups_at_zone_risk));
    }
    service_ids_t unlisted = {0};
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        if (catalog->nodes[i].groups_unlisted > 0) {
            service_ids_add (&unlisted, catalog->nodes[i].id);
        }
    }
    if (unlisted.count > 0) {
        dtctl_view_remark (
            "note: the catalog and its plans leave out some groups on %s; admit each "
            "node with dtctl node add ID --empty",
            service_ids_text (&unlisted, "node"));
    }
    service_ids_t plans = {0};
    for (size_t i = 0; i < catalog->plans_count; i++) {
        const cluster_plan_t *plan = &catalog->plans[i];
        if (cluster_plan_has_ended (plan)) {
            continue;
        }
        service_ids_add (&plans, (uint32_t) plan->id);
        if (*plan->message) {
            dtctl_view_remark ("note: plan %" PRIu64 ": %s", plan->id, plan->message);
        }
    }
    if (plans.count > 0) {
        dtctl_view_remark ("note: in progress: %s; see dtctl plan ls",
                           service_ids_text (&plans, "plan"));
    }
}

// Both sides may have acknowledged writes, so only the operator can choose.
static void s_tell_second_revival (const cluster_group_t *group)
{
    if (group->revival != 0) {
        dtctl_view_remark (
            "note: group %" PRIu32 " was revived. If node %" PRIu32 " has missed that, "
            "or has revived it separately, both sides now accept writes that the other "
            "lacks. Keep clients away from that node until you have removed its "
            "replica; dtctl --endpoint with its address reads its data",
            group->id, group->rivals.ids[0]);
    }
}

// Returns whether any group has rivals.
static bool s_tell_rivals (const cluster_catalog_t *catalog)
{
    bool any = false;
    for (size_t i = 0; i < catalog->groups_count; i++) {
        if (catalog->groups[i].rivals.count > 0) {
            char why[CLUSTER_TEXT_BYTES];
            cluster_lineage_describe (&catalog->groups[i], why);
            dtctl_complain ("%s", why);
            s_tell_second_revival (&catalog->groups[i]);
            any = true;
        }
    }
    return any;
}

static void s_tell_superseded (const cluster_catalog_t *catalog)
{
    for (size_t i = 0; i < catalog->groups_count; i++) {
        const cluster_group_t *group = &catalog->groups[i];
        for (uint32_t j = 0; j < group->superseded.count; j++) {
            const uint32_t node = group->superseded.ids[j];
            dtctl_view_remark ("note: group %" PRIu32 " was revived without the replica on node "
                               "%" PRIu32 ", which is refused. Remove it with dtctl group rm "
                               "%" PRIu32 " --on %" PRIu32,
                               group->id, node, group->id, node);
        }
    }
}

// The first group without a leader stands for all, because each one costs connections.
static void s_tell_remedy (const dtctl_others_t *self)
{
    const cluster_catalog_t *catalog = &self->view.catalog;
    size_t at = 0;
    while (at < catalog->groups_count && catalog->groups[at].leader != 0) {
        at++;
    }
    if (at < catalog->groups_count &&
        admin_moved_find_majority (DTCTL_CALLER (self->ctl), catalog, &catalog->groups[at]).count >
            0) {
        dtctl_view_remark ("note: most voters of group %" PRIu32 " are running, so it is not lost. "
                           "If they elect no leader, check the network between them. If their "
                           "addresses have changed, correct the setting `members` or `seed`",
                           catalog->groups[at].id);
    }
    dtctl_view_remark ("note: if most voters of a group are lost for good, see dtctl group "
                       "revive --all --dry-run");
}

bool dtctl_others_tell_too_old (const admin_probes_t *probes)
{
    bool has_told = false;
    for (size_t i = 0; i < probes->count; i++) {
        if (strcmp (probes->items[i].why, ADMIN_WHY_TOO_OLD) == 0) {
            dtctl_complain ("the node at %s " DT_TOO_OLD, probes->items[i].endpoint);
            has_told = true;
        }
    }
    return has_told;
}

int dtctl_others_tell (const dtctl_others_t *self)
{
    if (!self->is_wanted) {
        return 0;
    }
    if (self->code != DT_SUCCESS) {
        dtctl_complain ("the other groups were not checked, because no node answered");
        return DTCTL_EXIT_UNAVAILABLE;
    }
    const cluster_catalog_t *catalog = &self->view.catalog;
    const cluster_health_t *health = &self->health;
    if (catalog->groups_count > 1) { // The lines about the members say all about a sole group.
        s_tell_groups (catalog, true);
        s_tell_groups (catalog, false);
    }
    const bool has_rivals = s_tell_rivals (catalog);
    s_tell_superseded (catalog);
    const bool is_explained =
        self->is_explained || admin_alarms_tell_absent (DTCTL_CALLER (self->ctl), &self->view);
    if (health->groups_unavailable > 0 && !is_explained) {
        s_tell_remedy (self);
    }
    const uint32_t nodes = s_tell_nodes (catalog);
    admin_alarms_tell_gaps (DTCTL_CALLER (self->ctl), &self->view);
    s_tell_notes (self);
    if (nodes > 1 && health->tolerates >= 0) {
        char weakest[48] = "";
        if (catalog->groups_count > 1) {
            snprintf (weakest, sizeof weakest, " (the limit is set by group %" PRIu32 ")",
                      health->weakest_group);
        }
        dtctl_view_remark ("the cluster has %zu group%s and %" PRIu32
                           " nodes, and tolerates %d more failed node%s%s",
                           catalog->groups_count, dtctl_plural (catalog->groups_count), nodes,
                           health->tolerates, dtctl_plural ((uint64_t) health->tolerates), weakest);
    }
    // A silent node without replicas is only a note. Running out of time is a failure.
    const bool is_cut_short = !self->view.is_complete && self->view.nodes_silent == 0;
    return health->groups_degraded > 0 || health->groups_unavailable > 0 || is_cut_short ||
                   has_rivals
               ? DTCTL_EXIT_UNAVAILABLE
               : 0;
}

void dtctl_others_name_groups (dtctl_t *ctl, dtctl_others_change_t change,
                               const dt_group_node_t *node, uint32_t successor)
{
    // No other group may lead to the node any more, so the survey is given its address.
    admin_cluster_source_t source = dtctl_view_source (ctl, ADMIN_CLUSTER_FRESH);
    source.endpoints = node->service[0] ? node->service : ctl->endpoints;
    admin_cluster_t view = {0};
    const uint32_t changed = dtctl_group_id (ctl);
    const bool is_known = admin_cluster_view (&view, &source) == DT_SUCCESS;
    service_ids_t groups = {0};
    for (size_t i = 0; i < view.catalog.groups_count; i++) {
        const cluster_group_t *group = &view.catalog.groups[i];
        if (group->id != changed && cluster_group_has (group, node->id)) {
            service_ids_add (&groups, group->id);
        }
    }
    char advice[160];
    if (change == DTCTL_OTHERS_REMOVED) {
        snprintf (advice, sizeof advice,
                  "To take it out of all groups, run dtctl node remove %" PRIu32, node->id);
    } else if (change == DTCTL_OTHERS_REPLACED) {
        snprintf (advice, sizeof advice,
                  "To replace it in all groups, run dtctl node replace %" PRIu32 " %" PRIu32,
                  node->id, successor);
    } else {
        snprintf (advice, sizeof advice,
                  "Nodes announce their own addresses to all groups. For a proxy, "
                  "repeat this command with --group for each of them");
    }
    dtctl_output_flush (ctl->out);
    if (groups.count > 0) {
        dtctl_view_remark ("note: this command changes one group, and node %" PRIu32
                           " is also a member of %s. %s",
                           node->id, service_ids_text (&groups, "group"), advice);
    }
    if (is_known) {
        admin_alarms_tell_gaps (DTCTL_CALLER (ctl), &view);
    } else {
        dtctl_view_remark ("note: dtctl could not find out whether node %" PRIu32
                           " is a member of further groups; check with dtctl node ls",
                           node->id);
    }
    admin_cluster_deinit (&view);
}
