// admin_cluster - the reconciler's view of a cluster, or else a survey of its nodes.
//
// A survey runs in rounds. Each round asks all addresses that are known and have not been asked,
// concurrently, so dead nodes cost one wait per round and not one each. The answers name more nodes
// for the next round. At the end, the reports about each group are folded into one record.

#include "dtkv/service/cluster/admin_cluster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/catalog/cluster_health.h"
#include "dtkv/cluster/catalog/cluster_wire.h"
#include "dtkv/service/service_retry.h"

enum {
    S_TIMEOUT_MS = 5000,
    S_MEMBER_CONNECT_MS = 1000,
    S_MEMBERS_TRIED_MAX = 3, // Each takes a second to answer if the catalog has no quorum.
};

typedef struct {
    admin_cluster_t *view; // Its catalog and its probes grow with the answers.
    admin_probing_t probing;
    dt_buffer_t replicas;   // A pointer to every admin_replica_t that counts.
    cluster_catalog_t seen; // Its groups are those that were reported or asked for by referral.
} s_survey_t;

// Node calls need no address, and ask each node once.
static void s_add_address (s_survey_t *self, uint32_t node_id, const char *endpoint)
{
    const bool by_id = self->probing.source->send;
    if (by_id || *endpoint) {
        admin_probes_add (&self->view->probes, node_id, dt_text (by_id ? "" : endpoint));
    }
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
        s_add_address (self, member->id, member->service);
    }
}

static void s_take_groups (s_survey_t *self, const admin_probe_t *probe)
{
    cluster_catalog_t *catalog = &self->view->catalog;
    for (size_t i = 0; i < probe->replicas_count; i++) {
        admin_replica_t *replica = &probe->replicas[i];
        const uint32_t id = replica->group.id;
        if (replica->state == ADMIN_HOSTED_CLOSED || replica->state == ADMIN_HOSTED_REMOVED ||
            (replica->state == ADMIN_HOSTED_LEFT_OVER && !replica->is_superseded)) {
            continue;
        }
        const cluster_node_t *node = cluster_catalog_node (catalog, replica->node_id);
        replica->is_stranger = node && node->state == CLUSTER_NODE_NEW;
        cluster_catalog_put_group (&self->seen, id);
        const cluster_group_t *group = cluster_catalog_group (catalog, id);
        if ((group && cluster_ids_has (&group->rivals, replica->node_id)) ||
            cluster_catalog_is_abandoned (catalog, id)) {
            continue;
        }
        if (id != 0 && (replica->node_id != 0 || replica->group.voters.count > 0)) {
            dt_buffer_append (&self->replicas, (const void *) &replica, sizeof (admin_replica_t *));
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
    self->view->knows_mounts &= catalog->mounts_count < CLUSTER_MOUNTS_MAX;
}

// This adds probes, and so moves them.
static void s_take_answer (s_survey_t *self, size_t at)
{
    const admin_probe_t copy = self->view->probes.items[at], *probe = &copy;
    cluster_catalog_t *catalog = &self->view->catalog;
    cluster_node_t *node = cluster_catalog_put_node (catalog, probe->node.id);
    if (!node || node->is_up) { // It has answered at another address.
        return;
    }
    node->is_up = true;
    node->is_disk_full = probe->node.is_disk_full;
    memcpy (node->sickness, probe->node.sickness, sizeof node->sickness);
    node->memory_bytes = probe->node.memory_bytes;
    if (probe->node.version[0]) {
        memcpy (node->version, probe->node.version, sizeof node->version);
    }
    s_take_nodes (self, &probe->named);
    node = cluster_catalog_node (catalog, probe->node.id);
    // A node that runs alone has never said where it is.
    if (!node->service[0] && strlen (probe->endpoint) < sizeof node->service) {
        snprintf (node->service, sizeof node->service, "%s", probe->endpoint);
    }
    s_take_groups (self, probe);
    self->view->knows_mounts &= probe->mounts_code == DT_SUCCESS;
}

static void s_run_round (s_survey_t *self)
{
    admin_probes_t *probes = &self->view->probes;
    const size_t first = probes->asked;
    for (size_t i = first; i < probes->count; i++) {
        admin_probe_t *probe = &probes->items[i];
        const cluster_node_t *node =
            cluster_catalog_node (&self->view->catalog, probe->expected_id);
        probe->is_skipped |= node && node->is_up;
    }
    admin_probes_run (probes, &self->probing);
    for (size_t i = first; i < probes->asked; i++) {
        if (probes->items[i].has_answered) {
            s_take_answer (self, i);
        }
    }
}

static void s_refer (s_survey_t *self, const uint32_t *groups, size_t count)
{
    const admin_probe_t probe =
        *admin_probes_refer (&self->view->probes, &self->probing, groups, count);
    s_take_nodes (self, &probe.named);
    s_take_groups (self, &probe);
}

static bool s_has_unasked (const s_survey_t *self)
{
    return self->view->probes.asked < self->view->probes.count;
}

static bool s_leads (const admin_replica_t *replica)
{
    return replica->state == ADMIN_HOSTED_LEADS;
}

// Look for the groups that must exist but that no node has reported. False if there are none.
static bool s_follow_referrals (s_survey_t *self)
{
    const cluster_catalog_t *catalog = &self->view->catalog;
    uint32_t *groups = dt_zalloc (catalog->mounts_count + 1, sizeof *groups);
    size_t count = 0;
    for (size_t i = 0; i <= catalog->mounts_count; i++) {
        uint32_t id =
            i < catalog->mounts_count ? catalog->mounts[i].group : self->probing.source->group;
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
    const admin_replica_t *a = *(admin_replica_t *const *) one;
    const admin_replica_t *b = *(admin_replica_t *const *) other;
    const uint64_t keys[][2] = {
        {a->group.id, b->group.id},       {b->group.voters.count > 0, a->group.voters.count > 0},
        {a->is_stranger, b->is_stranger}, {b->term, a->term},
        {s_leads (b), s_leads (a)},       {b->group.config_index, a->group.config_index},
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
    if (group->revival == 0 || !s_leads (replica) || other->voters.count == 0 ||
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
static void s_fold_group (cluster_group_t *group, admin_replica_t *const *replicas, size_t count)
{
    // A node that was removed from the group may have raised its term in vain since. It does not
    // outvote a replica that knows a later configuration and has a leader.
    const admin_replica_t *best = replicas[0];
    for (size_t i = 1; i < count && best->group.leader == 0 && !replicas[i]->is_stranger; i++) {
        const cluster_group_t *other = &replicas[i]->group;
        if (other->revival < best->group.revival) {
            continue;
        }
        if (other->config_index > best->group.config_index ||
            (other->config_index == best->group.config_index && s_leads (replicas[i]))) {
            best = replicas[i];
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
        const admin_replica_t *replica = replicas[i];
        // A replica that is cut off does not know it yet.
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
        group->is_tree |= replicas[i]->group.is_tree;
        if (cluster_group_has (group, replicas[i]->node_id)) {
            states[known] = replicas[i]->status.compared;
            members[known++] = replicas[i];
        }
    }
    for (size_t i = 0; i < known; i++) {
        bool is_behind = false;
        for (size_t j = 0; j < known; j++) {
            is_behind |= admin_node_finds_behind (&members[j]->status, members[i]->node_id);
        }
        if (members[i]->is_healthy && !is_behind && !admin_states_differ (states, known, i)) {
            cluster_ids_add (&group->healthy, members[i]->node_id);
        }
    }
}

// Whether a group that only the catalog lists has been removed since: most voters do not have it.
static bool s_is_gone (const admin_probes_t *probes, const cluster_group_t *group)
{
    uint32_t lacking = 0;
    for (uint32_t i = 0; i < group->voters.count; i++) {
        const admin_probe_t *probe = admin_probes_find (probes, group->voters.ids[i]);
        const admin_replica_t *replica = admin_probe_replica (probe, group->id);
        lacking += probe->has_answered && !(replica && replica->state == ADMIN_HOSTED_CLOSED);
    }
    return 2 * lacking > group->voters.count;
}

static void s_fold_groups (s_survey_t *self)
{
    cluster_catalog_t *catalog = &self->view->catalog;
    admin_replica_t **replicas = (admin_replica_t **) self->replicas.data;
    const size_t count = self->replicas.bytes / sizeof (admin_replica_t *);
    cluster_catalog_t reported = {0};
    if (count > 0) {
        qsort ((void *) replicas, count, sizeof (admin_replica_t *), s_compare_replicas);
    }
    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && replicas[end]->group.id == replicas[first]->group.id) {
            end++;
        }
        cluster_group_t *group = cluster_catalog_put_group (catalog, replicas[first]->group.id);
        if (group) {
            s_fold_group (group, replicas + first, end - first);
            cluster_catalog_put_group (&reported, group->id);
        }
    }
    for (size_t i = catalog->groups_count; i-- > 0;) {
        const cluster_group_t *group = &catalog->groups[i];
        if (!cluster_catalog_group (&reported, group->id) &&
            s_is_gone (&self->view->probes, group)) {
            cluster_catalog_drop_group (catalog, group->id);
        }
    }
    // The catalog's mount points may be older than its groups, but those just read are not.
    for (size_t i = 0; self->probing.wants_mounts && i < catalog->mounts_count; i++) {
        cluster_catalog_put_group (catalog, catalog->mounts[i].group);
    }
    if (catalog->first_group == 0 && catalog->groups_count > 0) {
        catalog->first_group = catalog->groups[0].id;
    }
    cluster_catalog_deinit (&reported);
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
            s_add_address (self, node->id, node->service);
        }
    }
    for (size_t i = 0; i < catalog->groups_count; i++) {
        catalog->groups[i].leader = 0;
        catalog->groups[i].healthy = (cluster_ids_t){0};
        catalog->groups[i].superseded = (cluster_ids_t){0};
    }
    if (self->probing.source->send) {
        s_add_address (self, self->probing.source->node_id, "");
    } else if (catalog->nodes_count == 0) {
        s_refer (self, &(uint32_t){0}, 1); // The members of the client's own group.
    }
    for (const char *text = self->probing.source->endpoints; text && *text;) {
        size_t bytes = strcspn (text, ", ");
        if (bytes > 0) {
            admin_probes_add (&self->view->probes, 0, dt_bytes (text, bytes));
        }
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
    s_survey_t self = {.view = view, .probing = admin_probes_begin (&view->probes, source)};
    self.probing.wants_mounts =
        !source->send && (catalog->generation == 0 || source->flags & ADMIN_CLUSTER_MOUNTS);
    cluster_catalog_t before = {0};
    if (self.probing.wants_mounts) {
        before =
            (cluster_catalog_t){.mounts = catalog->mounts, .mounts_count = catalog->mounts_count};
        catalog->mounts = NULL;
        catalog->mounts_count = 0;
    }
    s_begin (&self);
    bool has_more = true;
    while (has_more && (view->probes.asked == 0 || service_now_ms () < self.probing.deadline_ms)) {
        s_run_round (&self);
        has_more = s_has_unasked (&self) || s_follow_referrals (&self);
    }
    s_fold_groups (&self);
    s_fold_nodes (catalog);
    for (size_t i = 0; self.probing.wants_mounts && i < catalog->groups_count; i++) {
        const cluster_node_t *leader = cluster_catalog_node (catalog, catalog->groups[i].leader);
        view->knows_mounts &= leader && leader->is_up;
    }
    if (!view->knows_mounts) {
        s_restore_mounts (catalog, &before);
    }
    cluster_catalog_deinit (&before);
    cluster_catalog_deinit (&self.seen);
    dt_buffer_deinit (&self.replicas);
    return !has_more;
}

bool admin_cluster_is_admitted (const cluster_catalog_t *catalog, const cluster_node_t *node)
{
    return cluster_health_share (catalog, node->id).replicas > 0 ||
           (node->state != CLUSTER_NODE_NEW && node->state != CLUSTER_NODE_REMOVED);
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

int admin_cluster_get_at (admin_link_t *link, uint32_t flags, cluster_catalog_t *catalog)
{
    const dt_call_options_t options = {.timeout_ms = link->source->timeout_ms};
    flags &= ADMIN_CLUSTER_FRESH | ADMIN_CLUSTER_LOCAL | ADMIN_CLUSTER_PLANS;
    const int code = admin_link_ask_number (link, DT_ADMIN_CLUSTER_GET, flags, options);
    if (code != DT_SUCCESS) {
        return code;
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, link->result.body.data, link->result.body.bytes);
    const msgpack_slice_t bytes = msgpack_cursor_bytes (&cursor);
    cluster_catalog_t read = {0};
    if (cursor.rc != 0 || cluster_wire_read (&read, bytes.data, bytes.bytes) != 0) {
        return DT_MALFORMED;
    }
    cluster_catalog_deinit (catalog);
    *catalog = read;
    return DT_SUCCESS;
}

int admin_cluster_get (dt_client_t *client, uint32_t timeout_ms, uint32_t flags,
                       cluster_catalog_t *catalog)
{
    const admin_cluster_source_t source = {.client = client, .timeout_ms = timeout_ms};
    admin_link_t link = {.source = &source, .client = client};
    const int code = admin_cluster_get_at (&link, flags, catalog);
    admin_link_close (&link);
    return code;
}

static bool s_meets (admin_link_t *link, const cluster_catalog_t *known, admin_member_need_t need)
{
    static const uint32_t flags[] = {[ADMIN_HAS_CATALOG] = ADMIN_CLUSTER_LOCAL,
                                     [ADMIN_HAS_ANY_RECONCILER] = ADMIN_CLUSTER_FRESH,
                                     [ADMIN_HAS_RECONCILER] = ADMIN_CLUSTER_PLANS};
    cluster_catalog_t found = {0};
    bool meets = admin_cluster_get_at (link, flags[need], &found) == DT_SUCCESS &&
                 found.generation != 0 && found.generation >= known->generation &&
                 (need == ADMIN_HAS_CATALOG || found.reconciler != 0);
    // A node that has lost its disk may belong to a new cluster with the same cluster id.
    if (need == ADMIN_HAS_RECONCILER && known->generation != 0) {
        meets = meets && found.created_ms == known->created_ms;
    }
    cluster_catalog_deinit (&found);
    return meets;
}

bool admin_cluster_find_member (admin_link_t *link, const admin_cluster_source_t *source,
                                const cluster_catalog_t *known, admin_member_need_t need)
{
    (void) admin_link_home (link, source);
    const uint32_t nearest = link->limits.node_id;
    admin_link_close (link);
    bool knows_who_is_up = false;
    for (size_t i = 0; i < known->nodes_count; i++) {
        knows_who_is_up |= known->nodes[i].is_up;
    }
    size_t tries = source->send ? 0 : need == ADMIN_HAS_RECONCILER ? S_MEMBERS_TRIED_MAX : SIZE_MAX;
    // The first pass tries the catalog's voters, because one of them is the reconciler.
    for (size_t i = 0; i < 2 * known->nodes_count && tries > 0; i++) {
        const bool is_first_pass = i < known->nodes_count;
        const cluster_node_t *node = &known->nodes[is_first_pass ? i : i - known->nodes_count];
        if (cluster_ids_has (&known->group.voters, node->id) != is_first_pass ||
            node->id == nearest || node->state != CLUSTER_NODE_ACTIVE ||
            node->is_up != knows_who_is_up) {
            continue;
        }
        tries--;
        const admin_address_t address = {.node_id = node->id,
                                         .endpoint = node->service,
                                         .name = "member",
                                         .connect_ms = S_MEMBER_CONNECT_MS};
        if (admin_link_open (link, source, address) == DT_SUCCESS && s_meets (link, known, need)) {
            return true;
        }
        admin_link_close (link);
    }
    return false;
}

// Get the catalog. *nearest becomes what the nearest node says of itself. Returns a code.
static int s_get_catalog (admin_cluster_t *self, const admin_cluster_source_t *source,
                          dt_limits_t *nearest)
{
    const uint32_t flags = source->flags & ADMIN_CLUSTER_FRESH;
    admin_link_t link;
    (void) admin_link_home (&link, source);
    self->code = admin_cluster_get_at (&link, flags, &self->catalog);
    admin_link_close (&link);
    const int code = admin_link_home (&link, source); // The client may have turned to another node.
    *nearest = link.limits;
    const cluster_node_t *asked = cluster_catalog_node (&self->catalog, nearest->node_id);
    if (asked && asked->state == CLUSTER_NODE_REMOVED && self->catalog.reconciler == 0) {
        // The copy of a removed node is never updated again, so one of the members is asked.
        self->removed_node = asked->id;
        if (admin_cluster_find_member (&link, source, &self->catalog, ADMIN_HAS_RECONCILER)) {
            (void) admin_cluster_get_at (&link, flags, &self->catalog);
        }
    }
    admin_link_close (&link);
    return code;
}

static int s_view (admin_cluster_t *self, const admin_cluster_source_t *source,
                   dt_limits_t *nearest)
{
    admin_cluster_deinit (self);
    const int code = s_get_catalog (self, source, nearest);
    const bool lists_all = s_lists_all_groups (&self->catalog);
    self->is_surveyed = source->send ? self->catalog.reconciler == 0 && self->removed_node == 0
                                     : !lists_all || source->flags & ADMIN_CLUSTER_SURVEY;
    self->knows_mounts = true;
    bool has_ended = true;
    if (code == DT_SUCCESS && self->is_surveyed) {
        self->catalog.cluster_id = nearest->cluster_id;
        has_ended = s_survey (self, source);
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

// Without a catalog, a removed node looks like a new one, and nodes without replicas are missed.
static void s_redirect (admin_cluster_t *self, admin_cluster_source_t source, uint32_t nearest)
{
    const cluster_node_t *asked = cluster_catalog_node (&self->catalog, nearest);
    const bool is_engine =
        self->code == DT_UNKNOWN_OPERATION && !(source.flags & ADMIN_CLUSTER_SURVEY);
    admin_link_t member;
    if ((!is_engine && !(asked && asked->state == CLUSTER_NODE_NEW)) ||
        !admin_cluster_find_member (&member, &source, &self->catalog, ADMIN_HAS_CATALOG)) {
        return;
    }
    admin_cluster_source_t there = source;
    there.client = member.client;
    there.endpoints = NULL;
    admin_cluster_t other = {0};
    (void) s_view (&other, &there, &(dt_limits_t){0}); // After a failure it is empty.
    asked = cluster_catalog_node (&other.catalog, nearest);
    if (asked && other.catalog.reconciler != 0) {
        other.removed_node = asked->state == CLUSTER_NODE_REMOVED ? nearest : 0;
        admin_cluster_deinit (self);
        *self = other;
    } else {
        admin_cluster_deinit (&other);
    }
    admin_link_close (&member);
}

int admin_cluster_view (admin_cluster_t *self, const admin_cluster_source_t *given)
{
    dt_assert (!given->client != !given->send);
    admin_cluster_source_t source = *given;
    source.timeout_ms = source.timeout_ms ? source.timeout_ms : S_TIMEOUT_MS;
    dt_limits_t nearest;
    const int code = s_view (self, &source, &nearest);
    if (code == DT_SUCCESS && self->catalog.generation == 0 &&
        source.flags & ADMIN_CLUSTER_REDIRECT) {
        s_redirect (self, source, nearest.node_id);
    }
    return code;
}

int admin_cluster_see (admin_cluster_t *self, service_caller_t *caller, uint32_t flags)
{
    admin_cluster_source_t source = caller->cluster;
    source.flags = flags | ADMIN_CLUSTER_REDIRECT;
    const int code = admin_cluster_view (self, &source);
    return code == DT_SUCCESS ? 0 : caller->fail (caller, dt_bytes (NULL, 0), code, NULL);
}

void admin_cluster_deinit (admin_cluster_t *self)
{
    cluster_catalog_deinit (&self->catalog);
    admin_probes_deinit (&self->probes);
    *self = (admin_cluster_t){0};
}
