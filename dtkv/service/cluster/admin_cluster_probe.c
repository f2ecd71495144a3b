#include "dtkv/service/cluster/admin_cluster_probe.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/cluster/catalog/cluster_health.h"
#include "dtkv/service/cluster/admin_cluster.h"
#include "dtkv/service/service_retry.h"
#include "raft/core/raft_types.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_revival.h"

enum { S_ROUND_MAX = 128 }; // Each probe takes two threads and a few descriptors.

// The work at one address. While requests are in flight, only their callbacks touch the probe.
typedef struct {
    admin_probe_t *probe;
    const admin_probing_t *probing;
    admin_link_t link;
    pthread_t thread;
    bool has_thread;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    size_t pending; // Guarded by the lock.
} s_task_t;

// The context of the callbacks for one replica.
typedef struct {
    s_task_t *task;
    admin_replica_t *replica;
} s_request_t;

static const admin_probe_t s_none;

// Wait until at most `pending_max` requests are in flight, and then count `added` more.
static void s_wait (s_task_t *task, size_t pending_max, size_t added)
{
    pthread_mutex_lock (&task->lock);
    while (task->pending > pending_max) {
        pthread_cond_wait (&task->changed, &task->lock);
    }
    task->pending += added;
    pthread_mutex_unlock (&task->lock);
}

static void s_finish (s_task_t *task)
{
    pthread_mutex_lock (&task->lock);
    task->pending--;
    pthread_cond_signal (&task->changed);
    pthread_mutex_unlock (&task->lock);
}

static void s_add_ids (cluster_ids_t *set, const dt_node_ids_t *ids)
{
    for (uint32_t i = 0; i < ids->count; i++) {
        cluster_ids_add (set, ids->ids[i]);
    }
}

static void s_take_config (admin_probe_t *self, admin_replica_t *replica, const dt_group_t *config)
{
    cluster_group_t *group = &replica->group;
    replica->term = config->term;
    group->config_index = config->index;
    group->revival = raft_term_revival (config->term);
    group->leader = config->leader;
    group->is_changing = config->joint;
    s_add_ids (&group->voters, &config->voters);
    s_add_ids (&group->observers, &config->observers);
    if (config->joint) {
        s_add_ids (&group->next_voters, &config->next_voters);
    }
    for (uint32_t i = 0; i < config->members_count; i++) {
        const dt_group_node_t *member = &config->members[i];
        group->is_changing |= member->succeeds != 0;
        cluster_node_t *node = cluster_catalog_put_node (&self->named, member->id);
        if (node && !node->service[0]) {
            snprintf (node->peer, sizeof node->peer, "%s", member->peer);
            snprintf (node->service, sizeof node->service, "%s", member->service);
            node->directory_id = member->directory;
        }
    }
}

static bool s_runs (const admin_replica_t *replica)
{
    return replica->state == ADMIN_HOSTED_LEADS || replica->state == ADMIN_HOSTED_FOLLOWS;
}

static void s_on_config (void *user, const dt_result_t *result)
{
    s_request_t *request = user;
    dt_group_t config;
    if (result->code == DT_SUCCESS && dt_result_group (result, &config)) {
        if (s_runs (request->replica)) {
            s_take_config (request->task->probe, request->replica, &config);
        } else {
            s_add_ids (&request->replica->starting_voters, &config.voters);
        }
    }
    s_finish (request->task);
}

static void s_on_status (void *user, const dt_result_t *result)
{
    s_request_t *request = user;
    admin_probe_t *probe = request->task->probe;
    admin_replica_t *replica = request->replica;
    const admin_node_t *status = &replica->status;
    // A client that has lost its node turns to others, and they speak only for themselves.
    if (result->code == DT_SUCCESS && result->node_id == replica->node_id) {
        admin_node_read (&replica->status, result);
        probe->status = probe->status.answers ? probe->status : *status;
        if (status->sickness[0]) {
            memcpy (probe->node.sickness, status->sickness, sizeof probe->node.sickness);
        }
    }
    if (s_runs (replica) && status->answers) {
        replica->is_healthy = strcmp (admin_node_health (status), "ok") == 0 &&
                              !cluster_health_is_disabling (status->sickness);
        replica->state =
            strcmp (status->role, "leader") == 0 ? ADMIN_HOSTED_LEADS : ADMIN_HOSTED_FOLLOWS;
        replica->group.bytes = status->bytes;
        replica->group.is_tree = status->is_tree;
        probe->node.is_disk_full |= status->disk_full;
        probe->node.memory_bytes += status->memory_bytes;
    } else if (s_runs (replica) && result->code == DT_DENIED) {
        replica->is_healthy = true; // That it runs is all that this principal may know.
    }
    s_finish (request->task);
}

static bool s_is_wanted (const admin_probing_t *probing, uint32_t group)
{
    const admin_cluster_source_t *source = probing->source;
    bool is_wanted = !source->only_groups;
    for (uint32_t i = 0; !is_wanted && i < source->only_groups_count; i++) {
        is_wanted = source->only_groups[i] == group;
    }
    return is_wanted && (group == source->group || service_now_ms () < probing->deadline_ms);
}

static void s_post (s_request_t *request, uint32_t operation, uint32_t timeout_ms,
                    dt_callback_t *callback)
{
    s_task_t *task = request->task;
    const dt_call_options_t options = {.group = request->replica->group.id,
                                       .timeout_ms = timeout_ms};
    s_wait (task, ADMIN_LINK_WINDOW, 1);
    if (admin_link_post (&task->link, operation, options, callback, request) != 0) {
        s_finish (task);
    }
}

// Ask for the status and the configuration of the replicas that run, or of the others.
static void s_ask_replicas (s_task_t *task, bool running, uint32_t timeout_ms)
{
    admin_probe_t *self = task->probe;
    pthread_mutex_init (&task->lock, NULL);
    pthread_cond_init (&task->changed, NULL);
    s_request_t *requests = dt_zalloc (self->replicas_count + 1, sizeof *requests);
    // Node calls are made one by one, so they stop at the first that is not answered.
    for (size_t i = 0; i < self->replicas_count && task->link.result.code != DT_TIMEOUT; i++) {
        admin_replica_t *replica = &self->replicas[i];
        if (s_runs (replica) != running || replica->state == ADMIN_HOSTED_REMOVED ||
            !s_is_wanted (task->probing, replica->group.id)) {
            continue;
        }
        requests[i] = (s_request_t){task, replica};
        const bool has_config = running || replica->state == ADMIN_HOSTED_STARTS;
        if (replica->node_id != 0) {
            s_post (&requests[i], DT_OPERATION_STATUS, timeout_ms, s_on_status);
        }
        if (has_config && !task->probing->source->only_groups) {
            s_post (&requests[i], DT_ADMIN_CONFIG_GET, timeout_ms, s_on_config);
        }
    }
    s_wait (task, 0, 0);
    free (requests);
    pthread_cond_destroy (&task->changed);
    pthread_mutex_destroy (&task->lock);
}

static int s_compare_groups (const void *one, const void *other)
{
    const admin_replica_t *a = one, *b = other;
    return (a->group.id > b->group.id) - (a->group.id < b->group.id);
}

static bool s_list_replicas (admin_probe_t *self, admin_link_t *link)
{
    const dt_result_t *result = &link->result;
    dt_iterator_t groups;
    const dt_call_options_t options = {.timeout_ms = admin_link_brief_ms (link->source)};
    const int code =
        admin_link_ask_number (link, DT_ADMIN_GROUP_LIST, PROTOCOL_GROUP_LIST_REMOVED, options);
    if (code != DT_SUCCESS || !dt_result_hosted (result, &groups) ||
        (result->node_id != self->node.id && result->node_id != self->expected_id)) {
        return false;
    }
    self->node.id = result->node_id; // A shared client may have greeted another node last.
    self->replicas = dt_zalloc ((size_t) groups.left + 1, sizeof *self->replicas);
    for (dt_hosted_t hosted; dt_hosted_next (&groups, &hosted);) {
        const admin_hosted_t state = admin_node_hosted (hosted.state);
        admin_replica_t *replica = &self->replicas[self->replicas_count++];
        *replica = (admin_replica_t){
            .group.id = hosted.group,
            .node_id = self->node.id,
            .state = state,
            .is_superseded = admin_says (hosted.failure, PROTOCOL_GROUP_SUPERSEDED),
        };
        admin_take_text (replica->words, sizeof replica->words, hosted.state);
        admin_take_text (replica->failure, sizeof replica->failure, hosted.failure);
        if (state == ADMIN_HOSTED_FAILED) { // It may be unable to give its status.
            snprintf (self->node.sickness, sizeof self->node.sickness, "replica failed");
        }
    }
    qsort (self->replicas, self->replicas_count, sizeof *self->replicas, s_compare_groups);
    return !groups.malformed;
}

// Read the mount points in one group. Returns a code.
static int s_list_mounts (const s_task_t *task, uint32_t group)
{
    const dt_call_options_t options = {.group = group,
                                       .timeout_ms = admin_link_brief_ms (task->link.source),
                                       .read_mode = DT_READ_STALE};
    client_walk_t walk = client_walk (task->link.client, dt_bytes (NULL, 0), options, 0);
    bool has_time;
    while ((has_time = service_now_ms () < task->probing->deadline_ms) &&
           client_walk_next (&walk)) {
        cluster_mount_t *mount = walk.group == group
                                     ? NULL
                                     : cluster_catalog_put_mount (&task->probe->named, group,
                                                                  walk.path.data, walk.path.bytes);
        if (mount) {
            mount->group = walk.group;
        }
    }
    const int code = client_walk_end (&walk);
    return has_time ? code : DT_TIMEOUT;
}

// The mount points of a group are read at its leader, or at every replica while it has none.
static void s_find_mounts (const s_task_t *task)
{
    admin_probe_t *self = task->probe;
    // The first failure ends the search: a denial would repeat for every group, and be audited.
    for (size_t i = 0; i < self->replicas_count && self->mounts_code == DT_SUCCESS; i++) {
        const admin_replica_t *replica = &self->replicas[i];
        if (replica->group.is_tree &&
            (replica->state == ADMIN_HOSTED_LEADS || replica->group.leader == 0)) {
            self->mounts_group = replica->group.id;
            self->mounts_code = s_list_mounts (task, replica->group.id);
        }
    }
}

// A node without groups has no status, so only its settings show that it accepts plain connections.
static bool s_allows_plain (admin_link_t *link)
{
    const dt_call_options_t options = {.timeout_ms = admin_link_brief_ms (link->source)};
    if (admin_link_ask (link, DT_ADMIN_NODE_SETTINGS, dt_bytes (NULL, 0), options) != DT_SUCCESS) {
        return false;
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, link->result.body.data, link->result.body.bytes);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
        (void) msgpack_cursor_array (&cursor);
        const msgpack_slice_t name = msgpack_cursor_bytes (&cursor);
        const msgpack_slice_t value = msgpack_cursor_bytes (&cursor);
        (void) msgpack_cursor_bytes (&cursor);
        (void) msgpack_cursor_bool (&cursor);
        if (cursor.rc == 0 && admin_says (dt_bytes (name.data, name.bytes), "allow-plain")) {
            return !admin_says (dt_bytes (value.data, value.bytes), "none");
        }
    }
    return false;
}

static void s_ask_node (s_task_t *task)
{
    admin_probe_t *self = task->probe;
    const admin_cluster_source_t *source = task->probing->source;
    s_ask_replicas (task, true, source->timeout_ms);
    if (task->probing->wants_mounts) {
        s_find_mounts (task);
    }
    if (!(source->flags & ADMIN_CLUSTER_STATES)) {
        return;
    }
    // These come last, because their refusals may turn the client to another node.
    s_ask_replicas (task, false, admin_link_brief_ms (source));
    bool hosts = false;
    for (size_t i = 0; i < self->replicas_count; i++) {
        hosts |= self->replicas[i].state != ADMIN_HOSTED_REMOVED;
    }
    if (!hosts && !source->only_groups) {
        self->status.insecure = self->status.started_plain = s_allows_plain (&task->link);
    }
}

static void *s_run (void *argument)
{
    s_task_t *task = argument;
    admin_probe_t *self = task->probe;
    admin_link_t *link = &task->link;
    const admin_cluster_source_t *source = task->probing->source;
    const admin_address_t address = {.node_id = self->expected_id,
                                     .endpoint = self->endpoint,
                                     .is_any_cluster = source->flags & ADMIN_CLUSTER_FOREIGN};
    self->is_reached = admin_link_open (link, source, address) == DT_SUCCESS;
    memcpy (self->why, link->why, sizeof self->why);
    self->node.id = link->limits.node_id;
    self->cluster_id = link->limits.cluster_id;
    self->has_answered = self->is_reached && s_list_replicas (self, link);
    if (self->has_answered) {
        snprintf (self->node.version, sizeof self->node.version, "%s", link->limits.server_version);
    } else {
        self->replicas_count = 0;
    }
    if (self->has_answered && !(source->flags & ADMIN_CLUSTER_BRIEF)) {
        s_ask_node (task);
    }
    admin_link_close (link);
    return NULL;
}

// --- all addresses -------------------------------------------------------------------------------

static admin_probe_t *s_append (admin_probes_t *self, uint32_t node_id, dt_bytes_t endpoint)
{
    if ((self->count & (self->count - 1)) == 0) {
        self->items = dt_realloc (self->items, (2 * self->count + 1) * sizeof *self->items);
    }
    admin_probe_t *probe = &self->items[self->count++];
    *probe = (admin_probe_t){.expected_id = node_id, .endpoint = dt_zalloc (endpoint.bytes + 1, 1)};
    memcpy (probe->endpoint, endpoint.data, endpoint.bytes);
    return probe;
}

void admin_probes_add (admin_probes_t *self, uint32_t node_id, dt_bytes_t endpoint)
{
    for (size_t i = 0; i < self->count; i++) {
        // A successor may have the address of the node that it has replaced.
        if (admin_says (endpoint, self->items[i].endpoint) &&
            (node_id == 0 || self->items[i].expected_id == node_id)) {
            return;
        }
    }
    (void) s_append (self, node_id, endpoint);
}

admin_probing_t admin_probes_begin (admin_probes_t *self, const admin_cluster_source_t *source)
{
    for (uint32_t i = 0; i < source->nodes_count; i++) {
        const dt_group_node_t *node = &source->nodes[i];
        // A node that runs alone has never said where it is.
        const bool is_alone = !node->service[0] && source->endpoints;
        admin_probes_add (self, node->id, dt_text (is_alone ? source->endpoints : node->service));
    }
    // Node calls wait for one dead node after the other, so they get all the time that they need.
    const uint64_t deadline_ms = service_now_ms () + 3 * (uint64_t) source->timeout_ms;
    return (admin_probing_t){.source = source,
                             .deadline_ms = source->send ? UINT64_MAX : deadline_ms};
}

void admin_probes_run (admin_probes_t *self, const admin_probing_t *probing)
{
    s_task_t *tasks = dt_zalloc (S_ROUND_MAX, sizeof *tasks);
    size_t count = 0;
    while (self->asked < self->count && count < S_ROUND_MAX) {
        admin_probe_t *probe = &self->items[self->asked++];
        if (!probe->is_skipped) {
            s_task_t *task = &tasks[count++];
            *task = (s_task_t){.probe = probe, .probing = probing};
            task->has_thread =
                !probing->source->send && pthread_create (&task->thread, NULL, s_run, task) == 0;
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (tasks[i].has_thread) {
            pthread_join (tasks[i].thread, NULL);
        } else if (service_now_ms () < probing->deadline_ms) {
            (void) s_run (&tasks[i]);
        }
    }
    free (tasks);
}

void admin_probes_ask (admin_probes_t *self, const admin_cluster_source_t *source)
{
    const admin_probing_t probing = admin_probes_begin (self, source);
    while (self->asked < self->count) {
        admin_probes_run (self, &probing);
    }
}

admin_probe_t *admin_probes_refer (admin_probes_t *self, const admin_probing_t *probing,
                                   const uint32_t *groups, size_t count)
{
    s_task_t task = {.probe = s_append (self, 0, dt_text ("")), .probing = probing};
    admin_probe_t *probe = task.probe;
    probe->is_skipped = true;
    probe->replicas = dt_zalloc (count + 1, sizeof *probe->replicas);
    probe->replicas_count = count;
    for (size_t i = 0; i < count; i++) {
        probe->replicas[i] =
            (admin_replica_t){.group.id = groups[i], .state = ADMIN_HOSTED_FOLLOWS};
    }
    (void) admin_link_home (&task.link, probing->source);
    s_ask_replicas (&task, true, admin_link_brief_ms (probing->source));
    admin_link_close (&task.link);
    return probe;
}

void admin_probes_deinit (admin_probes_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free (self->items[i].endpoint);
        free (self->items[i].replicas);
        cluster_catalog_deinit (&self->items[i].named);
    }
    free (self->items);
    *self = (admin_probes_t){0};
}

// --- what the nodes have said --------------------------------------------------------------------

const admin_probe_t *admin_probes_find (const admin_probes_t *self, uint32_t node_id)
{
    for (size_t i = 0; i < self->count; i++) {
        if (self->items[i].has_answered && self->items[i].node.id == node_id) {
            return &self->items[i];
        }
    }
    return &s_none;
}

const admin_probe_t *admin_probes_at (const admin_probes_t *self, const dt_group_node_t *member)
{
    for (size_t i = 0; member->service[0] && i < self->count; i++) {
        const admin_probe_t *probe = &self->items[i];
        if (probe->expected_id == member->id && strcmp (probe->endpoint, member->service) == 0) {
            return probe;
        }
    }
    return admin_probes_find (self, member->id);
}

const admin_replica_t *admin_probe_replica (const admin_probe_t *self, uint32_t group)
{
    const admin_replica_t key = {.group.id = group};
    return self->has_answered
               ? bsearch (&key, self->replicas, self->replicas_count, sizeof key, s_compare_groups)
               : NULL;
}

admin_absent_t admin_probe_absence (const admin_probe_t *self, uint32_t group)
{
    if (!self->has_answered || group == 0) {
        return ADMIN_ABSENT_NO;
    }
    const admin_replica_t *replica = admin_probe_replica (self, group);
    return !replica                                 ? ADMIN_ABSENT_NEVER
           : replica->state == ADMIN_HOSTED_REMOVED ? ADMIN_ABSENT_REMOVED
                                                    : ADMIN_ABSENT_NO;
}

admin_node_t admin_probes_status (const admin_probes_t *self, const dt_group_node_t *member,
                                  uint32_t group)
{
    const admin_probe_t *probe = admin_probes_at (self, member);
    const admin_replica_t *replica = admin_probe_replica (probe, group);
    if (probe->node.id != member->id || !(replica || (group == 0 && probe->status.answers))) {
        return (admin_node_t){.why = probe->why};
    }
    return replica ? replica->status : probe->status;
}

uint64_t admin_probes_compare (const admin_probes_t *self, const dt_group_t *config, uint32_t group,
                               admin_node_t states[DT_GROUP_NODES_MAX])
{
    uint64_t reach = 0;
    for (uint32_t i = 0; i < config->members_count; i++) {
        states[i] = admin_probes_status (self, &config->members[i], group);
        reach = states[i].applied_index > reach ? states[i].applied_index : reach;
    }
    admin_nodes_compare (states, config->members_count);
    return reach;
}
