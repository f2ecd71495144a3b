#include "dtkv/service/cluster/admin_cluster_probe.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/service/cluster/admin_node.h"
#include "raft/core/raft_types.h"
#include "transport/protocol/protocol_revival.h"

enum {
    S_CONNECT_MS = 2000, // A dead node must not hold up the survey.
    S_WINDOW = 256,      // Requests in flight to one node, which has other clients too.
};

// The requests that are in flight. Only their callbacks touch the probe until all have ended.
typedef struct {
    admin_probe_t *probe;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    size_t pending; // Guarded by the lock.
} s_batch_t;

// The context of the callbacks for one replica.
typedef struct {
    s_batch_t *batch;
    admin_replica_t *replica;
} s_request_t;

int64_t admin_probe_now_ms (void)
{
    struct timespec now;
    clock_gettime (CLOCK_MONOTONIC, &now);
    return (int64_t) now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static bool s_says (dt_bytes_t text, const char *expected)
{
    return text.bytes == strlen (expected) && memcmp (text.data, expected, text.bytes) == 0;
}

static uint32_t s_connect_ms (const admin_probe_t *self)
{
    return self->source->timeout_ms < S_CONNECT_MS ? self->source->timeout_ms : S_CONNECT_MS;
}

// Wait until at most `pending_max` requests are in flight, and then count `added` more.
static void s_wait (s_batch_t *batch, size_t pending_max, size_t added)
{
    pthread_mutex_lock (&batch->lock);
    while (batch->pending > pending_max) {
        pthread_cond_wait (&batch->changed, &batch->lock);
    }
    batch->pending += added;
    pthread_mutex_unlock (&batch->lock);
}

static void s_finish (s_batch_t *batch)
{
    pthread_mutex_lock (&batch->lock);
    batch->pending--;
    pthread_cond_signal (&batch->changed);
    pthread_mutex_unlock (&batch->lock);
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

static void s_on_config (void *user, const dt_result_t *result)
{
    s_request_t *request = user;
    dt_group_t config;
    if (result->code == DT_SUCCESS && dt_result_group (result, &config)) {
        s_take_config (request->batch->probe, request->replica, &config);
    }
    s_finish (request->batch);
}

static void s_take_status (admin_probe_t *self, admin_replica_t *replica, const dt_result_t *result)
{
    admin_node_t state = {0};
    admin_node_read (&state, result);
    replica->is_healthy = strcmp (admin_node_health (&state), "ok") == 0;
    replica->leads = strcmp (state.role, "leader") == 0;
    replica->compared = state.compared;
    self->node.is_disk_full |= state.disk_full;
    dt_iterator_t items;
    dt_status_item_t item;
    for (bool has = dt_result_status (result, &items);
         has && dt_status_item_next (&items, &item);) {
        if (s_says (item.name, "bytes")) {
            replica->group.bytes = item.number;
        } else if (s_says (item.name, "memory_bytes")) {
            self->node.memory_bytes += item.number;
        } else if (s_says (item.name, "nodes")) { // Only a tree counts its keys.
            replica->group.is_tree = true;
        }
    }
}

static void s_on_status (void *user, const dt_result_t *result)
{
    s_request_t *request = user;
    admin_replica_t *replica = request->replica;
    // A client that has lost its node turns to others, and they speak only for themselves.
    if (result->code == DT_SUCCESS && result->node_id == replica->node_id) {
        s_take_status (request->batch->probe, replica, result);
    } else if (result->code == DT_DENIED) {
        replica->is_healthy = true; // That it runs is all that this principal may know.
    }
    s_finish (request->batch);
}

// Ask for the configuration and the status of each replica that runs, many at a time.
static void s_ask_replicas (admin_probe_t *self, dt_client_t *client, uint32_t timeout_ms)
{
    s_batch_t batch = {self, PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, 0};
    s_request_t *requests = dt_zalloc (self->replicas_count + 1, sizeof *requests);
    for (size_t i = 0; i < self->replicas_count && admin_probe_now_ms () < self->deadline_ms; i++) {
        admin_replica_t *replica = &self->replicas[i];
        if (!replica->runs) {
            continue;
        }
        const dt_call_options_t options = {.group = replica->group.id, .timeout_ms = timeout_ms};
        requests[i] = (s_request_t){&batch, replica};
        s_wait (&batch, S_WINDOW, 2);
        if (replica->node_id == 0 ||
            dt_client_status_async (client, &options, s_on_status, &requests[i]) != 0) {
            s_finish (&batch);
        }
        if (dt_client_admin_async (client, DT_ADMIN_CONFIG_GET, dt_bytes (NULL, 0), &options,
                                   s_on_config, &requests[i]) != 0) {
            s_finish (&batch);
        }
    }
    s_wait (&batch, 0, 0);
    free (requests);
    pthread_cond_destroy (&batch.changed);
    pthread_mutex_destroy (&batch.lock);
}

static bool s_list_replicas (admin_probe_t *self, dt_client_t *client)
{
    const dt_call_options_t options = {.timeout_ms = s_connect_ms (self)};
    dt_result_t *result = NULL;
    dt_iterator_t groups;
    bool listed = admin_hosts_ask (&self->older, client, &options, &result) == DT_SUCCESS &&
                  result->node_id == self->node.id && dt_result_hosted (result, &groups);
    if (listed) {
        self->replicas = dt_zalloc ((size_t) groups.left + 1, sizeof *self->replicas);
    }
    for (dt_hosted_t hosted; listed && dt_hosted_next (&groups, &hosted);) {
        const bool is_superseded = s_says (hosted.failure, PROTOCOL_GROUP_SUPERSEDED);
        if ((is_superseded || !s_says (hosted.state, "is left over")) &&
            !s_says (hosted.state, "closed") && !s_says (hosted.state, PROTOCOL_GROUP_ELSEWHERE)) {
            bool leads = s_says (hosted.state, "leads");
            self->replicas[self->replicas_count++] = (admin_replica_t){
                .group.id = hosted.group,
                .node_id = self->node.id,
                .runs = leads || s_says (hosted.state, "follows"),
                .leads = leads,
                .is_superseded = is_superseded,
            };
        }
    }
    dt_result_free (&result);
    return listed && !groups.malformed;
}

// Read the mount points in one group. Returns a code.
static int s_list_mounts (admin_probe_t *self, dt_client_t *client, uint32_t group)
{
    const dt_call_options_t options = {.group = group,
                                       .timeout_ms = s_connect_ms (self),
                                       .flags = DT_RECURSIVE | DT_MOUNTS_ONLY,
                                       .read_mode = DT_READ_STALE};
    dt_list_t *list = dt_list_open (client, dt_bytes (NULL, 0), 0, &options);
    dt_list_item_t item;
    int code = DT_TIMEOUT;
    while (admin_probe_now_ms () < self->deadline_ms &&
           (code = dt_list_next (list, &item)) == DT_SUCCESS) {
        uint32_t mounted = 0;
        if (dt_node_group (&item.node, &mounted) && mounted != 0 && mounted != group) {
            cluster_mount_t *mount =
                cluster_catalog_put_mount (&self->named, group, item.name.data, item.name.bytes);
            if (mount) {
                mount->group = mounted;
            }
        }
    }
    code = dt_list_done (list) ? DT_SUCCESS : code == DT_SUCCESS ? DT_TIMEOUT : code;
    dt_list_close (&list);
    return code;
}

// The mount points of a group are read at its leader, or at every replica while it has none.
static void s_find_mounts (admin_probe_t *self, dt_client_t *client)
{
    // The first failure ends the search: a denial would repeat for every group, and be audited.
    for (size_t i = 0; i < self->replicas_count && !self->lacks_mounts; i++) {
        const admin_replica_t *replica = &self->replicas[i];
        if (replica->group.is_tree && (replica->leads || replica->group.leader == 0)) {
            self->lacks_mounts = s_list_mounts (self, client, replica->group.id) != DT_SUCCESS;
        }
    }
}

int admin_probe_open (const admin_probe_t *self, dt_client_t **client_p)
{
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = self->endpoint;
    options.name = "survey"; // A name of its own gives it connections of its own.
    options.connect_timeout_ms = s_connect_ms (self);
    options.in_flight_max = 2 * S_WINDOW;
    const admin_cluster_source_t *source = self->source;
    return source->open ? source->open (source->context, client_p, &options)
                        : dt_client_open (client_p, &options, NULL, 0);
}

void admin_probe_run (admin_probe_t *self)
{
    dt_client_t *client = NULL;
    dt_limits_t limits;
    if (admin_probe_open (self, &client) == DT_SUCCESS &&
        dt_client_limits (client, &limits) == DT_SUCCESS && limits.cluster_id == self->cluster_id) {
        self->node.id = limits.node_id;
        snprintf (self->node.version, sizeof self->node.version, "%s", limits.server_version);
        self->has_answered = s_list_replicas (self, client);
    }
    if (self->has_answered) {
        s_ask_replicas (self, client, self->source->timeout_ms);
    }
    if (self->has_answered && self->wants_mounts) {
        s_find_mounts (self, client);
    }
    dt_client_close (&client);
}

void admin_probe_refer (admin_probe_t *self, const uint32_t *groups, size_t count)
{
    self->replicas = dt_zalloc (count + 1, sizeof *self->replicas);
    self->replicas_count = count;
    for (size_t i = 0; i < count; i++) {
        self->replicas[i] = (admin_replica_t){.group.id = groups[i], .runs = true};
    }
    s_ask_replicas (self, self->source->client, s_connect_ms (self));
}

void admin_probe_deinit (admin_probe_t *self)
{
    free (self->replicas);
    cluster_catalog_deinit (&self->named);
    admin_hosts_deinit (&self->older);
    *self = (admin_probe_t){0};
}
