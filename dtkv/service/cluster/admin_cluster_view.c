// admin_cluster_view - the reconciler's view of a cluster, or else a survey of its nodes.
//
// A survey runs in rounds. Each round asks all addresses that are known and have not been asked,
// concurrently, so dead nodes cost one wait per round and not one each. The answers name more nodes
// for the next round. At the end, the reports about each group are folded into one record.

#include "dtkv/service/cluster/admin_cluster.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_buffer.h"
#include "base/dt_memory.h"
#include "dtkv/service/cluster/admin_cluster_probe.h"

enum {
    S_TIMEOUT_MS = 5000,
    S_ROUND_MAX = 128, // Each probe takes two threads and a few descriptors.
};

// An address at which a node may answer.
typedef struct {
    char endpoint[CLUSTER_ENDPOINT_BYTES];
    uint32_t node_id; // Of the node that is expected there; 0 if that is not known.
} s_address_t;

typedef struct {
    admin_cluster_t *view;  // Its catalog grows with the answers.
    admin_probe_t model;    // What all probes have in common.
    dt_buffer_t addresses;  // Distinct s_address_t, in the order in which they were found.
    size_t addresses_asked; // So many of them have had their turn.
    dt_buffer_t replicas;   // Every admin_replica_t that was reported.
    cluster_catalog_t seen; // Its groups are those that were reported or asked for by referral.
    admin_hosts_t older;    // The groups that the nodes have heard of on older nodes.
} s_survey_t;

static size_t s_addresses_count (const s_survey_t *self)
{
    return self->addresses.bytes / sizeof (s_address_t);
}

static void s_add_address (s_survey_t *self, uint32_t node_id, const char *endpoint, size_t bytes)
{
    s_address_t address = {.node_id = node_id};
    if (bytes == 0 || bytes >= sizeof address.endpoint) {
        return;
    }
    memcpy (address.endpoint, endpoint, bytes);
    const s_address_t *known = (const s_address_t *) self->addresses.data;
    for (size_t i = 0; i < s_addresses_count (self); i++) {
        // A successor may have the address of the node that it has replaced.
        if (strcmp (known[i].endpoint, address.endpoint) == 0 &&
            (node_id == 0 || known[i].node_id == node_id)) {
            return;
        }
    }
    dt_buffer_append (&self->addresses, &address, sizeof address);
}

static void s_take_nodes (s_survey_t *self, const cluster_catalog_t *named)
{
    for (size_t i = 0; i < named->nodes_count; i++) {
        const cluster_node_t *member = &named->nodes[i];
        cluster_node_t *node = cluster_catalog_put_node (&self->view->catalog, member->id);
        if (node && !node->peer[0]) {
            memcpy (node->peer, member->peer, sizeof node->peer);
            node->directory_id = member->directory_id;
        }
        if (node && !node->service[0]) {
            memcpy (node->service, member->service, sizeof node->service);
        }
        s_add_address (self, member->id, member->service, strlen (member->service));
    }
}

static void s_take_groups (s_survey_t *self, const admin_probe_t *probe)
{
    cluster_catalog_t *catalog = &self->view->catalog;
    for (size_t i = 0; i < probe->replicas_count; i++) {
        admin_replica_t replica = probe->replicas[i];
        const cluster_node_t *node = cluster_catalog_node (catalog, replica.node_id);
        replica.is_stranger = node && node->state == CLUSTER_NODE_NEW;
        cluster_catalog_put_group (&self->seen, replica.group.id);
        const cluster_group_t *group = cluster_catalog_group (catalog, replica.group.id);
        if ((group && cluster_ids_has (&group->rivals, replica.node_id)) ||
            cluster_catalog_is_abandoned (catalog, replica.group.id)) {
            continue;
        }
        if (replica.group.id != 0 && (replica.node_id != 0 || replica.group.voters.count > 0)) {
            dt_buffer_append (&self->replicas, &replica, sizeof replica);
        }
    }
    for (size_t i = 0; i < probe->named.mounts_count; i++) {
        const cluster_mount_t *found = &probe->named.mounts[i];
        cluster_mount_t *mount =
            cluster_catalog_put_mount (catalog, found->parent, found->path, found->path_bytes);
        if (mount) {
            mount->group = found->group;
        }
    }
}

static void s_take_answer (s_survey_t *self, const admin_probe_t *probe)
{
    cluster_catalog_t *catalog = &self->view->catalog;
    cluster_node_t *node = cluster_catalog_put_node (catalog, probe->node.id);
    if (!node || node->is_up) { // It has answered at another address.
        return;
    }
    node->is_up = true;
    node->is_disk_full = probe->node.is_disk_full;
    node->memory_bytes = probe->node.memory_bytes;
    memcpy (node->version, probe->node.version, sizeof node->version);
    s_take_nodes (self, &probe->named);
    node = cluster_catalog_node (catalog, probe->node.id);
    if (!node->service[0]) { // A node that runs alone has never said where it is.
        memcpy (node->service, probe->endpoint, sizeof node->service);
    }
    s_take_groups (self, probe);
    self->view->knows_mounts &= !probe->lacks_mounts;
    for (size_t i = 0; i < probe->older.count; i++) {
        admin_hosts_add (&self->older, &probe->older.items[i]);
    }
}

static void *s_run_probe (void *probe)
{
    admin_probe_run (probe);
    return NULL;
}

static bool s_is_worth_asking (const s_survey_t *self, const s_address_t *address)
{
    const cluster_node_t *node = cluster_catalog_node (&self->view->catalog, address->node_id);
    return !(node && node->is_up) && !cluster_ids_has (&self->model.source->down, address->node_id);
}

static void s_run_round (s_survey_t *self)
{
    admin_probe_t *probes = dt_zalloc (S_ROUND_MAX, sizeof *probes);
    pthread_t threads[S_ROUND_MAX];
    bool has_thread[S_ROUND_MAX];
    size_t count = 0;
    while (self->addresses_asked < s_addresses_count (self) && count < S_ROUND_MAX) {
        const s_address_t *address = (s_address_t *) self->addresses.data + self->addresses_asked++;
        if (s_is_worth_asking (self, address)) {
            probes[count] = self->model;
            memcpy (probes[count].endpoint, address->endpoint, sizeof address->endpoint);
            has_thread[count] =
                pthread_create (&threads[count], NULL, s_run_probe, &probes[count]) == 0;
            count++;
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (has_thread[i]) {
            pthread_join (threads[i], NULL);
        } else if (admin_probe_now_ms () < self->model.deadline_ms) {
            admin_probe_run (&probes[i]);
        }
        if (probes[i].has_answered) {
            s_take_answer (self, &probes[i]);
        }
        admin_probe_deinit (&probes[i]);
    }
    free (probes);
}

static void s_refer (s_survey_t *self, const uint32_t *groups, size_t count)
{
    admin_probe_t probe = self->model;
    admin_probe_refer (&probe, groups, count);
    s_take_nodes (self, &probe.named);
    s_take_groups (self, &probe);
    admin_probe_deinit (&probe);
}

// Add the addresses of the older nodes with groups that nobody has reported. False if none is new.
static bool s_follow_older_nodes (s_survey_t *self)
{
    for (size_t i = 0; i < self->older.count; i++) {
        const admin_host_t *host = &self->older.items[i];
        if (admin_host_is_unlisted (host, &self->view->catalog) &&
            !cluster_catalog_group (&self->seen, host->group)) {
            s_add_address (self, host->node, host->service, strlen (host->service));
        }
    }
    return self->addresses_asked < s_addresses_count (self);
}

// Look for the groups that must exist but that no node has reported. False if there are none.
static bool s_follow_referrals (s_survey_t *self)
{
    const cluster_catalog_t *catalog = &self->view->catalog;
    uint32_t *groups = dt_zalloc (catalog->mounts_count + 1, sizeof *groups);
    size_t count = 0;
    for (size_t i = 0; i <= catalog->mounts_count; i++) {
        uint32_t id =
            i < catalog->mounts_count ? catalog->mounts[i].group : self->model.source->group;
        if (id != 0 && !cluster_catalog_group (&self->seen, id) &&
            cluster_catalog_put_group (&self->seen, id)) {
            groups[count++] = id;
        }
    }
    if (count > 0) {
        s_refer (self, groups, count);
    }
    free (groups);
    return count > 0;
}

// By group. The best witness of a group comes first: the latest term, then its leader, and then
// the latest configuration. A stranger comes last, because it may have started a group of its own
// with the same id.
static int s_compare_replicas (const void *one, const void *other)
{
    const admin_replica_t *a = one, *b = other;
    const uint64_t keys[][2] = {
        {a->group.id, b->group.id},
        {b->group.voters.count > 0, a->group.voters.count > 0},
        {a->is_stranger, b->is_stranger},
        {b->term, a->term},
        {b->leads, a->leads},
        {b->group.config_index, a->group.config_index},
    };
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        if (keys[i][0] != keys[i][1]) {
            return keys[i][0] < keys[i][1] ? -1 : 1;
        }
    }
    return 0;
}

// Whether a replica leads a revived group a second time: from before the revival, or after a separate
// one. The catalog notices the latter only while it has a quorum, and trusts both nodes.
static bool s_leads_apart (const cluster_group_t *group, const admin_replica_t *replica)
{
    const cluster_group_t *other = &replica->group;
    if (group->revival == 0 || !replica->leads || other->voters.count == 0 ||
        cluster_group_has (group, replica->node_id)) {
        return false;
    }
    if (other->revival != group->revival) {
        return !replica->is_stranger;
    }
    for (uint32_t i = 0; i < other->voters.count; i++) {
        if (cluster_group_has (group, other->voters.ids[i])) {
            return false;
        }
    }
    return true;
}

// Fold the reports about one group, which are in the order above.
static void s_fold_group (cluster_group_t *group, const admin_replica_t *replicas, size_t count)
{
    // A node that was removed from the group may have raised its term in vain since. It does not
    // outvote a replica that knows a later configuration and has a leader.
    const admin_replica_t *best = replicas;
    for (size_t i = 1; i < count && best->group.leader == 0 && !replicas[i].is_stranger; i++) {
        const cluster_group_t *other = &replicas[i].group;
        if (other->revival < best->group.revival) {
            continue;
        }
        if (other->config_index > best->group.config_index ||
            (other->config_index == best->group.config_index && replicas[i].leads)) {
            best = &replicas[i];
        }
    }
    if (best->group.voters.count > 0) {
        const cluster_group_t before = *group;
        *group = best->group;
        group->is_tree |= before.is_tree;
        group->load = before.load;
        group->founders = before.founders;
        group->rivals = before.rivals;
    }
    for (size_t i = 0; i < count; i++) {
        const admin_replica_t *replica = &replicas[i];
        // An older version, or a replica that is cut off, does not know it yet.
        const bool is_unaware = replica->node_id != 0 && replica->group.voters.count > 0 &&
                                replica->group.revival < group->revival;
        if (replica->is_superseded || is_unaware) {
            (void) cluster_ids_add (&group->superseded, replica->node_id);
        }
        if (s_leads_apart (group, replica)) {
            (void) cluster_ids_add (&group->rivals, replica->node_id);
        }
    }
    admin_state_t states[2 * CLUSTER_MEMBERS_MAX];
    const admin_replica_t *members[2 * CLUSTER_MEMBERS_MAX];
    size_t known = 0;
    for (size_t i = 0; i < count && known < sizeof states / sizeof *states; i++) {
        group->is_tree |= replicas[i].group.is_tree;
        if (cluster_group_has (group, replicas[i].node_id)) {
            states[known] = replicas[i].compared;
            members[known++] = &replicas[i];
        }
    }
    for (size_t i = 0; i < known; i++) {
        if (members[i]->is_healthy && !admin_states_differ (states, known, i)) {
            cluster_ids_add (&group->healthy, members[i]->node_id);
        }
    }
}

// Whether a group that only the catalog lists has been removed since: most voters do not have it.
static bool s_is_gone (const cluster_catalog_t *catalog, const cluster_group_t *group)
{
    uint32_t up = 0;
    for (uint32_t i = 0; i < group->voters.count; i++) {
        const cluster_node_t *node = cluster_catalog_node (catalog, group->voters.ids[i]);
        up += node && node->is_up;
    }
    return 2 * up > group->voters.count;
}

static void s_fold_groups (s_survey_t *self)
{
    cluster_catalog_t *catalog = &self->view->catalog;
    admin_replica_t *replicas = (admin_replica_t *) self->replicas.data;
    const size_t count = self->replicas.bytes / sizeof *replicas;
    cluster_catalog_t reported = {0};
    if (count > 0) {
        qsort (replicas, count, sizeof *replicas, s_compare_replicas);
    }
    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && replicas[end].group.id == replicas[first].group.id) {
            end++;
        }
        cluster_group_t *group = cluster_catalog_put_group (catalog, replicas[first].group.id);
        if (group) {
            s_fold_group (group, replicas + first, end - first);
            cluster_catalog_put_group (&reported, group->id);
        }
    }
    for (size_t i = catalog->groups_count; i-- > 0;) {
        const cluster_group_t *group = &catalog->groups[i];
        if (!cluster_catalog_group (&reported, group->id) && s_is_gone (catalog, group)) {
            cluster_catalog_drop_group (catalog, group->id);
        }
    }
    // The catalog's mount points may be older than its groups, but those just read are not.
    for (size_t i = 0; self->model.wants_mounts && i < catalog->mounts_count; i++) {
        cluster_catalog_put_group (catalog, catalog->mounts[i].group);
    }
    if (catalog->first_group == 0 && catalog->groups_count > 0) {
        catalog->first_group = catalog->groups[0].id;
    }
    cluster_catalog_deinit (&reported);
}

// An older node that does not answer is taken to host what it last said. Its groups' configurations
// are not known, so it counts as a voter.
static void s_fold_older_nodes (s_survey_t *self)
{
    cluster_catalog_t *catalog = &self->view->catalog;
    size_t kept = 0;
    for (size_t i = 0; i < self->older.count; i++) {
        const admin_host_t *host = &self->older.items[i];
        const cluster_node_t *node = cluster_catalog_node (catalog, host->node);
        if (admin_host_is_unlisted (host, catalog) && !(node && node->is_up)) {
            self->older.items[kept++] = *host;
        }
    }
    for (size_t i = 0; i < kept; i++) {
        const admin_host_t *host = &self->older.items[i];
        cluster_node_t *node = cluster_catalog_put_node (catalog, host->node);
        cluster_group_t *group = cluster_catalog_put_group (catalog, host->group);
        if (node && !node->service[0]) {
            memcpy (node->service, host->service, sizeof node->service);
        }
        if (node && group) {
            (void) cluster_ids_add (&group->voters, node->id);
        }
    }
}

static bool s_is_member (const cluster_catalog_t *catalog, uint32_t node_id)
{
    for (size_t i = 0; i < catalog->groups_count; i++) {
        if (cluster_group_has (&catalog->groups[i], node_id)) {
            return true;
        }
    }
    return false;
}

// Give a state to the nodes that the catalog does not have yet, by the reconciler's rule.
static void s_fold_nodes (cluster_catalog_t *catalog)
{
    for (size_t i = catalog->nodes_count; i-- > 0;) {
        cluster_node_t *node = &catalog->nodes[i];
        if (node->state <= CLUSTER_NODE_NEW && node->groups_unlisted == 0 &&
            s_is_member (catalog, node->id)) {
            node->state = CLUSTER_NODE_ACTIVE;
        } else if (node->state == 0 && node->is_up) {
            node->state = CLUSTER_NODE_NEW;
        } else if (node->state == 0) { // Only an outdated configuration has named it.
            cluster_catalog_drop_node (catalog, node->id);
        }
    }
}

// Keep what the catalog knows as the starting point, without what the survey observes itself.
static void s_begin (s_survey_t *self)
{
    cluster_catalog_t *catalog = &self->view->catalog;
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        cluster_node_t *node = &catalog->nodes[i];
        node->is_up = false;
        if (node->state != CLUSTER_NODE_REMOVED) {
            s_add_address (self, node->id, node->service, strlen (node->service));
        }
    }
    for (size_t i = 0; i < catalog->groups_count; i++) {
        catalog->groups[i].leader = 0;
        catalog->groups[i].healthy = (cluster_ids_t){0};
        catalog->groups[i].superseded = (cluster_ids_t){0};
    }
    if (catalog->nodes_count == 0) {
        s_refer (self, &(uint32_t){0}, 1); // The members of the client's own group.
    }
    for (const char *text = self->model.source->endpoints; text && *text;) {
        size_t bytes = strcspn (text, ", ");
        s_add_address (self, 0, text, bytes);
        text += bytes + (text[bytes] != 0);
    }
}

// Mount points that are read again replace the catalog's, unless some of them cannot be read.
static void s_restore_mounts (cluster_catalog_t *catalog, const cluster_catalog_t *before)
{
    for (size_t i = 0; i < before->mounts_count; i++) {
        const cluster_mount_t *old = &before->mounts[i];
        cluster_mount_t *mount =
            cluster_catalog_put_mount (catalog, old->parent, old->path, old->path_bytes);
        if (mount && mount->group == 0) {
            mount->group = old->group;
        }
    }
}

// Returns false if time ran out before all addresses were asked.
static bool s_survey (admin_cluster_t *view, const admin_cluster_source_t *source)
{
    cluster_catalog_t *catalog = &view->catalog;
    s_survey_t self = {
        .view = view,
        .model = {.source = source,
                  .cluster_id = catalog->cluster_id,
                  .deadline_ms = admin_probe_now_ms () + 3 * (int64_t) source->timeout_ms,
                  .wants_mounts = catalog->generation == 0 || source->flags & ADMIN_CLUSTER_MOUNTS},
    };
    cluster_catalog_t before = {0};
    if (self.model.wants_mounts) {
        before =
            (cluster_catalog_t){.mounts = catalog->mounts, .mounts_count = catalog->mounts_count};
        catalog->mounts = NULL;
        catalog->mounts_count = 0;
    }
    s_begin (&self);
    bool has_more = true;
    while (has_more && admin_probe_now_ms () < self.model.deadline_ms) {
        s_run_round (&self);
        has_more = self.addresses_asked < s_addresses_count (&self) ||
                   s_follow_older_nodes (&self) || s_follow_referrals (&self);
    }
    s_fold_groups (&self);
    s_fold_older_nodes (&self);
    s_fold_nodes (catalog);
    for (size_t i = 0; self.model.wants_mounts && i < catalog->groups_count; i++) {
        const cluster_node_t *leader = cluster_catalog_node (catalog, catalog->groups[i].leader);
        view->knows_mounts &= leader && leader->is_up;
    }
    if (!view->knows_mounts) {
        s_restore_mounts (catalog, &before);
    }
    cluster_catalog_deinit (&before);
    cluster_catalog_deinit (&self.seen);
    admin_hosts_deinit (&self.older);
    dt_buffer_deinit (&self.addresses);
    dt_buffer_deinit (&self.replicas);
    return !has_more;
}

bool admin_cluster_is_silent (const cluster_node_t *node)
{
    return !node->is_up && (node->state == CLUSTER_NODE_ACTIVE ||
                            node->state == CLUSTER_NODE_DRAINING || node->groups_unlisted > 0);
}

// Whether the catalog is the reconciler's, and no node has told it of groups that it does not list.
static bool s_lists_all_groups (const cluster_catalog_t *catalog)
{
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        if (catalog->nodes[i].groups_unlisted > 0) {
            return false;
        }
    }
    return catalog->reconciler != 0;
}

// Count what is not known. Returns whether any node is up.
static bool s_count_gaps (admin_cluster_t *self)
{
    const cluster_catalog_t *catalog = &self->catalog;
    bool any = false;
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        any |= node->is_up;
        self->nodes_silent += admin_cluster_is_silent (node);
    }
    for (size_t i = 0; i < catalog->groups_count; i++) {
        self->groups_unknown += catalog->groups[i].voters.count == 0;
    }
    return any;
}

// The copy of a removed node is never updated again, so one of the members that it lists is asked.
static void s_ask_member (admin_cluster_t *self, const admin_cluster_source_t *source)
{
    const int64_t deadline_ms = admin_probe_now_ms () + source->timeout_ms;
    cluster_catalog_t found = {0};
    for (size_t i = 0; i < self->catalog.nodes_count && found.reconciler == 0 &&
                       admin_probe_now_ms () < deadline_ms;
         i++) {
        const cluster_node_t *node = &self->catalog.nodes[i];
        admin_probe_t probe = {.source = source};
        memcpy (probe.endpoint, node->service, sizeof probe.endpoint);
        admin_cluster_call_t call = {.timeout_ms = source->timeout_ms};
        if (node->state == CLUSTER_NODE_ACTIVE && admin_probe_open (&probe, &call.client) == 0) {
            (void) admin_cluster_get (&call, source->flags & ADMIN_CLUSTER_FRESH, &found);
        }
        dt_client_close (&call.client);
    }
    if (found.reconciler != 0 && found.created_ms == self->catalog.created_ms) {
        cluster_catalog_copy (&self->catalog, &found);
    }
    cluster_catalog_deinit (&found);
}

int admin_cluster_view (admin_cluster_t *self, const admin_cluster_source_t *given)
{
    dt_assert (given->client);
    admin_cluster_source_t source = *given;
    source.timeout_ms = source.timeout_ms ? source.timeout_ms : S_TIMEOUT_MS;
    admin_cluster_deinit (self);
    admin_cluster_call_t call = {.client = source.client, .timeout_ms = source.timeout_ms};
    self->code = admin_cluster_get (&call, source.flags & ADMIN_CLUSTER_FRESH, &self->catalog);
    dt_limits_t limits = {0};
    int code = dt_client_limits (source.client, &limits);
    const cluster_node_t *asked = cluster_catalog_node (&self->catalog, limits.node_id);
    if (asked && asked->state == CLUSTER_NODE_REMOVED && self->catalog.reconciler == 0) {
        self->removed_node = asked->id;
        s_ask_member (self, &source);
    }
    const bool lists_all = s_lists_all_groups (&self->catalog);
    self->is_surveyed = !lists_all || source.flags & ADMIN_CLUSTER_SURVEY;
    self->knows_mounts = true;
    bool has_ended = true;
    if (code == DT_SUCCESS && self->is_surveyed) {
        self->catalog.cluster_id = limits.cluster_id;
        has_ended = s_survey (self, &source);
    }
    if (!s_count_gaps (self) && self->is_surveyed) {
        // A principal without any permission may not even list a node's groups.
        const bool is_denied = self->code == DT_DENIED;
        admin_cluster_deinit (self);
        return is_denied ? DT_DENIED : DT_TIMEOUT;
    }
    self->is_complete =
        has_ended && self->groups_unknown == 0 && (lists_all || self->nodes_silent == 0);
    return DT_SUCCESS;
}

void admin_cluster_deinit (admin_cluster_t *self)
{
    cluster_catalog_deinit (&self->catalog);
    *self = (admin_cluster_t){0};
}
