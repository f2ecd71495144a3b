#include "dtkv/service/cluster/admin_alarms.h"

#include <inttypes.h>

#include "dtkv/cluster/catalog/cluster_health.h"
#include "dtkv/service/service_ids.h"

// --- what nodes report about themselves ----------------------------------------------------------

// Each of these warns of one kind of alarm at a node, and returns whether the node has it.
typedef bool (s_alarm_fn) (service_caller_t *caller, uint32_t id, const admin_node_t *state);

static bool s_tell_rules (service_caller_t *caller, uint32_t id, const admin_node_t *state)
{
    if (state->rules_stale) {
        service_warn (
            caller,
            "unhealthy: the access rules of node %u may be outdated, because none of "
            "the nodes listed in its `members` setting answers. Start those nodes, or add a "
            "running node to that setting and restart the unhealthy node",
            id);
    }
    return state->rules_stale;
}

static bool s_tell_snapshots (service_caller_t *caller, uint32_t id, const admin_node_t *state)
{
    if (state->snapshot_alarms > 0) {
        service_warn (caller,
                      "unhealthy: node %u has rejected the last snapshot of %" PRIu64
                      " of its groups because it cannot be saved or loaded (group %s); the node's "
                      "log says more",
                      id, state->snapshot_alarms,
                      state->alarm_groups[0] ? state->alarm_groups : "unknown");
    }
    return state->snapshot_alarms > 0;
}

static bool s_tell_clock (service_caller_t *caller, uint32_t id, const admin_node_t *state)
{
    static const char timers[] =
        "so timers for a time of day may fire early or late; check time synchronization";
    const double seconds = (double) state->clock_jump_ms / 1000;
    if (state->clock_ahead_node == id) {
        service_warn (caller,
                      "unhealthy: the wall clock of node %u was %.1f s ahead of most others in "
                      "the last ten minutes; check its time synchronization",
                      id, seconds);
    } else if (state->clock_ahead_node != 0) {
        service_warn (caller,
                      "unhealthy: the wall clock of node %" PRIu64 " was %.1f s ahead of that "
                      "of node %u in the last ten minutes, %s",
                      state->clock_ahead_node, seconds, id, timers);
    } else if (state->clock_jump_ms > 0) {
        service_warn (caller,
                      "unhealthy: the wall clock of node %u has jumped by %.1f s in the last "
                      "ten minutes, %s",
                      id, seconds, timers);
    }
    return state->clock_ahead_node != 0 || state->clock_jump_ms > 0;
}

static bool s_tell_topics (service_caller_t *caller, uint32_t id, const admin_node_t *state)
{
    const bool refuses = state->low_disk_node != 0 && state->leader == id;
    if (state->damaged_files > 0) {
        service_warn (caller, "node %u has damaged message files; its log names them", id);
    }
    if (refuses) {
        service_warn (caller, "publishes are refused: the disk of node %" PRIu64 " is nearly full",
                      state->low_disk_node);
    }
    return refuses || state->damaged_files > 0;
}

static bool s_tell_origin (service_caller_t *caller, uint32_t id, const admin_node_t *state)
{
    if (state->origin_conflict != 0) {
        service_warn (caller,
                      "unhealthy: node %u refuses node %" PRIu64
                      ", because their logs have different origins: only one of them was "
                      "restored from a backup, or they began with different backups or old "
                      "copies. The log of node %u says what to do",
                      id, state->origin_conflict, id);
    }
    return state->origin_conflict != 0;
}

static bool s_tell_settings (service_caller_t *caller, uint32_t id, const admin_node_t *state)
{
    if (state->setting_alarms[0]) {
        service_warn (
            caller,
            "alarm: node %u serves clients, but the features with these settings are not working: "
            "%s. Its log says why, and it recovers by itself once the cause is gone",
            id, state->setting_alarms);
    }
    return state->setting_alarms[0];
}

// It covers every group that the view has asked about.
static bool s_tell_sickness (service_caller_t *caller, uint32_t id, const admin_cluster_t *view)
{
    const admin_probe_t *probe = admin_probes_find (&view->probes, id);
    service_ids_t groups = {0};
    for (size_t i = 0; i < probe->replicas_count; i++) {
        const admin_replica_t *replica = &probe->replicas[i];
        if (probe->node.sickness[0] &&
            strcmp (replica->status.sickness, probe->node.sickness) == 0) {
            service_ids_add (&groups, replica->group.id);
        }
    }
    if (groups.count > 0) {
        service_warn (caller,
                      "unhealthy: node %u cannot store all writes of %s: %s; its log says more", id,
                      service_ids_text (&groups, "group"), probe->node.sickness);
    }
    return groups.count > 0;
}

// The status of the members, and then of the view's nodes, by one number. It is all zero for a node of
// the view that is a member or is not admitted.
static const admin_node_t *s_state_at (const dt_group_t *config, const admin_node_t *states,
                                       const admin_cluster_t *view, size_t at, uint32_t *id)
{
    static const admin_node_t none;
    if (at < config->members_count) {
        *id = config->members[at].id;
        return &states[at];
    }
    const cluster_node_t *node = &view->catalog.nodes[at - config->members_count];
    bool is_other = admin_cluster_is_admitted (&view->catalog, node);
    for (uint32_t i = 0; i < config->members_count; i++) {
        is_other &= config->members[i].id != node->id;
    }
    *id = node->id;
    return is_other ? &admin_probes_find (&view->probes, node->id)->status : &none;
}

bool admin_alarms_tell (service_caller_t *caller, const dt_group_t *config,
                        const admin_node_t *states, const admin_cluster_t *view)
{
    static s_alarm_fn *const kinds[] = {s_tell_rules, s_tell_snapshots, s_tell_clock, s_tell_topics,
                                        s_tell_origin};
    bool has_any = false;
    for (size_t kind = 0; kind < sizeof kinds / sizeof *kinds; kind++) {
        for (uint32_t i = 0; i < config->members_count; i++) {
            has_any |= kinds[kind](caller, config->members[i].id, &states[i]);
        }
    }
    for (size_t i = 0; i < config->members_count + view->catalog.nodes_count; i++) {
        uint32_t id;
        const admin_node_t *state = s_state_at (config, states, view, i, &id);
        has_any |= s_tell_settings (caller, id, state);
        // With --group there is no catalog, and only that group counts.
        if (state->answers && (view->catalog.nodes_count > 0 || state->sickness[0])) {
            has_any |= s_tell_sickness (caller, id, view);
        }
    }
    return has_any;
}

void admin_alarms_tell_insecure (service_caller_t *caller, const dt_group_t *config,
                                 const admin_node_t *states, const admin_cluster_t *view)
{
    dt_buffer_t plain = {0};
    for (size_t i = 0; i < config->members_count + view->catalog.nodes_count; i++) {
        uint32_t id;
        const admin_node_t *state = s_state_at (config, states, view, i, &id);
        if (state->insecure && state->started_plain) {
            dt_buffer_printf (&plain, "%s%" PRIu32, plain.bytes ? ", " : "", id);
        }
    }
    if (plain.bytes > 0) {
        service_warn (caller,
                      "the following nodes still accept unencrypted connections without a key, "
                      "because their setting allow-plain is not none: %.*s",
                      (int) plain.bytes, (const char *) plain.data);
    }
    dt_buffer_deinit (&plain);
}

// --- what is missing -----------------------------------------------------------------------------

static void s_tell_node (service_caller_t *caller, const cluster_catalog_t *catalog,
                         uint32_t node_id, const admin_probe_t *probe)
{
    service_ids_t never = {0}, removed = {0};
    for (size_t i = 0; i < catalog->groups_count; i++) {
        const cluster_group_t *group = &catalog->groups[i];
        const admin_absent_t absence = admin_probe_absence (probe, group->id);
        if (absence != ADMIN_ABSENT_NO && cluster_group_has (group, node_id)) {
            service_ids_add (absence == ADMIN_ABSENT_NEVER ? &never : &removed, group->id);
        }
    }
    if (never.count > 0 && cluster_catalog_node (catalog, node_id)->state == CLUSTER_NODE_REMOVED) {
        service_warn (caller,
                      "node %" PRIu32 " was removed from the cluster, but is still a member of %s. "
                      "Take it out with dtctl --group %" PRIu32 " member remove %" PRIu32 "%s",
                      node_id, service_ids_text (&never, "group"), never.ids[0], node_id,
                      never.count > 1 ? ". Repeat that for each group" : "");
    } else if (never.count > 0) {
        const cluster_group_t *example = cluster_catalog_group (catalog, never.ids[0]);
        service_warn (caller,
                      "node %" PRIu32 " is a member of %s, but has no replica: it started "
                      "without the backup, or missed dtctl group add. Keep its data directory, "
                      "and run dtctl --group %" PRIu32 " member add %" PRIu32 "%s%s",
                      node_id, service_ids_text (&never, "group"), example->id, node_id,
                      cluster_ids_has (&example->observers, node_id) ? " --observer" : "",
                      never.count > 1
                          ? ". Repeat that for each group, with --observer only where it observes"
                          : "");
    }
    if (removed.count > 0) {
        service_warn (caller,
                      "node %" PRIu32 " is a member of %s, but its replica was removed. Finish "
                      "dtctl group rm, or take the node out with dtctl --group %" PRIu32
                      " member remove %" PRIu32,
                      node_id, service_ids_text (&removed, "group"), removed.ids[0], node_id);
    }
}

// Whether the voters that have had the group are too few for a quorum, even if all are started.
static bool s_lacks_majority (const cluster_group_t *group, const admin_probes_t *probes)
{
    uint32_t lacking = 0;
    for (uint32_t i = 0; i < group->voters.count; i++) {
        const admin_probe_t *probe = admin_probes_find (probes, group->voters.ids[i]);
        lacking += admin_probe_absence (probe, group->id) == ADMIN_ABSENT_NEVER;
    }
    return lacking > 0 && 2 * lacking >= group->voters.count;
}

static bool s_tell_quorums (service_caller_t *caller, const cluster_catalog_t *catalog,
                            const admin_probes_t *probes)
{
    service_ids_t groups = {0};
    for (size_t i = 0; i < catalog->groups_count; i++) {
        if (s_lacks_majority (&catalog->groups[i], probes)) {
            service_ids_add (&groups, catalog->groups[i].id);
        }
    }
    if (groups.count > 0) {
        service_warn (caller,
                      "too few voters of %s have a replica. Repair any other groups first, then "
                      "run dtctl group revive %" PRIu32
                      "%s and member add, but do not remove any node. If the revival finds no "
                      "replica, stop all nodes and restore the backup on each of them",
                      service_ids_text (&groups, "group"), groups.ids[0],
                      groups.count > 1 ? " (for each group)" : "");
    }
    return groups.count >= cluster_health (catalog).groups_unavailable;
}

bool admin_alarms_tell_absent (service_caller_t *caller, const admin_cluster_t *view)
{
    const admin_probes_t *probes = &view->probes;
    cluster_catalog_t catalog = {0};
    cluster_catalog_copy (&catalog, &view->catalog);
    // A view has no members from a replica that is still waiting for its first leader.
    for (size_t i = 0; i < catalog.groups_count; i++) {
        cluster_group_t *group = &catalog.groups[i];
        for (size_t j = 0; group->voters.count == 0 && j < probes->count; j++) {
            const admin_replica_t *replica = admin_probe_replica (&probes->items[j], group->id);
            group->voters = replica ? replica->starting_voters : group->voters;
        }
    }
    for (size_t i = 0; i < catalog.nodes_count; i++) {
        const uint32_t id = catalog.nodes[i].id;
        s_tell_node (caller, &catalog, id, admin_probes_find (probes, id));
    }
    const bool covers_all = s_tell_quorums (caller, &catalog, probes);
    cluster_catalog_deinit (&catalog);
    return covers_all;
}

void admin_alarms_tell_gaps (service_caller_t *caller, const admin_cluster_t *view)
{
    const cluster_catalog_t *catalog = &view->catalog;
    service_ids_t silent = {0}, unknown = {0};
    if (view->removed_node != 0) {
        service_remark (caller,
                        "note: node %" PRIu32 " was removed from the cluster, so %s. Use the "
                        "endpoint of a member",
                        view->removed_node,
                        catalog->reconciler ? "a member was asked instead"
                                            : "its list of nodes and groups may be outdated");
    }
    if (view->is_complete) {
        return;
    }
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        if (admin_cluster_is_silent (node)) {
            service_ids_add (&silent, node->id);
        }
    }
    for (size_t i = 0; i < catalog->groups_count; i++) {
        if (catalog->groups[i].voters.count == 0) {
            service_ids_add (&unknown, catalog->groups[i].id);
        }
    }
    if (silent.count > 0) {
        service_warn (caller,
                      "%s did not answer: groups that no other node hosts may have been left out",
                      service_ids_text (&silent, "node"));
    }
    if (unknown.count > 0) {
        service_warn (caller, "no node reported the members of %s",
                      service_ids_text (&unknown, "group"));
    }
    if (silent.count == 0 && unknown.count == 0) {
        service_warn (caller, "some nodes were not asked in time: raise --timeout");
    }
}
