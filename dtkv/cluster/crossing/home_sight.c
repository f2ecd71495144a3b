// How the leader of a group describes what the group has at a path, and how it is asked.

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/crossing/home_internal.h"
#include "dtkv/cluster/reconciler/cluster_messages.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "raft/node/raft_node_inspect.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_catalog.h"

#define CALL_NS  CLUSTER_MS (400)
#define PAUSE_NS CLUSTER_MS (20) // Before another node is tried.

enum {
    NUMBERS = sizeof (home_sight_t) / sizeof (uint64_t),
    QUOTAS_MAX = 10000, // So many are looked at to count the strays.
    LEARNED_BYTES_MAX = 4 * 1024 * 1024,
};

typedef struct {
    raft_node_t *node;
    uint32_t group;
    msgpack_slice_t path;
    uint32_t scope_bytes;
    home_sight_t sight;
} s_job_t;

static uint64_t s_setter (const dtkv_tree_t *tree, const dtkv_quota_t *quota)
{
    dt_buffer_t key = {0};
    dt_buffer_printf (&key, "%s.", PROTOCOL_QUOTA_PATH);
    protocol_quota_name_write (quota->path, quota->path_bytes, &key);
    const dtkv_node_t *node = dtkv_tree_find (tree, key.data, key.bytes);
    dt_buffer_deinit (&key);
    return node ? node->writer : 0;
}

// A quota on the path of a mount point counts nothing.
static void s_see_quotas (const dtkv_tree_t *tree, msgpack_slice_t path, home_sight_t *sight)
{
    const dtkv_quota_t *highest = NULL;
    for (const dtkv_quota_t *quota = dtkv_quotas_above (tree->quotas, path.data, path.bytes); quota;
         quota = quota->above) {
        if (quota->bound && sight->bound_bytes == HOME_NONE) {
            sight->bound_bytes = quota->path_bytes;
        } else if (!quota->bound && quota->path_bytes < sight->mount_bytes) {
            highest = quota;
        }
    }
    if (highest) {
        sight->quota_bytes = highest->path_bytes;
        sight->setter = s_setter (tree, highest);
    }
}

static bool s_is_prefix (msgpack_slice_t path, uint32_t bytes)
{
    return bytes == 0 || bytes == path.bytes || path.data[bytes] == '.';
}

// `mounts` may be NULL.
static uint32_t s_clear_bytes (const dt_ranked_t *quotas, const dtkv_mounts_t *mounts,
                               msgpack_slice_t path)
{
    for (uint32_t bytes = 0; bytes <= path.bytes; bytes++) {
        if (s_is_prefix (path, bytes) &&
            !(mounts && dtkv_mounts_below (mounts, path.data, bytes)) &&
            dtkv_by_path_before (quotas, path.data, bytes) ==
                dtkv_by_path_end (quotas, path.data, bytes)) {
            return bytes;
        }
    }
    return HOME_NONE;
}

// The directory of a counted subtree and its parent are no strays either.
static uint64_t s_strays (const dtkv_tree_t *tree, msgpack_slice_t scope)
{
    const dt_ranked_t *quotas = &tree->quotas->items;
    const size_t first = dtkv_by_path_before (quotas, scope.data, scope.bytes);
    const size_t end = dtkv_by_path_end (quotas, scope.data, scope.bytes);
    const dtkv_quota_t *last = NULL;
    uint64_t counted = 0;
    for (size_t at = first; at < end && at < first + QUOTAS_MAX; at++) {
        const dtkv_quota_t *quota = dt_ranked_at (quotas, at);
        if (quota->bound && !(last && dtkv_path_is_below (quota->path, quota->path_bytes,
                                                          last->path, last->path_bytes))) {
            counted += dtkv_tree_used (tree, quota->path, quota->path_bytes).keys + 2;
            last = quota;
        }
    }
    const uint64_t keys = dtkv_tree_used (tree, scope.data, scope.bytes).keys;
    return keys > counted ? keys - counted : 0;
}

static void s_visit_core (void *argument, const raft_inspected_t *seen)
{
    s_job_t *job = argument;
    raft_status_t status = {0};
    if (seen->core) {
        raft_core_status (seen->core, &status);
    }
    job->sight.leader = status.leader;
    job->sight.is_led = status.caught_up;
}

static void s_visit_machine (void *argument, const raft_inspected_t *seen)
{
    s_job_t *job = argument;
    home_sight_t *sight = &job->sight;
    sight->is_led = true;
    sight->is_tree = dtkv_machine_is (seen->machine);
    if (!sight->is_tree) {
        return;
    }
    const dtkv_tree_t *tree = dtkv_store_tree (dtkv_machine_store (seen->machine));
    const dtkv_mount_t *mount = dtkv_mounts_above (&tree->mounts, job->path.data, job->path.bytes);
    if (mount) {
        sight->mount_bytes = mount->path_bytes;
        sight->mount_group = mount->group;
    }
    sight->can_skip = tree->has_level_13;
    sight->clear_bytes = s_clear_bytes (&tree->quotas->items, &tree->mounts, job->path);
    sight->unmounted_bytes = s_clear_bytes (&(dt_ranked_t){0}, &tree->mounts, job->path);
    const dtkv_node_t *node = mount ? NULL : dtkv_tree_find (tree, job->path.data, job->path.bytes);
    sight->is_directory = node && dtkv_node_is_directory (node);
    s_see_quotas (tree, job->path, sight);
    if (job->scope_bytes > 0) {
        sight->strays = s_strays (tree, (msgpack_slice_t){job->path.data, job->scope_bytes});
    }
}

static void s_inspect_replica (s_job_t *job)
{
    raft_node_inspect (
        job->node, &(raft_inspection_t){RAFT_INSPECT_MACHINES, job->group, s_visit_machine, job});
}

static void s_inspect (void *argument)
{
    s_job_t *job = argument;
    raft_node_inspect (job->node,
                       &(raft_inspection_t){RAFT_INSPECT_CORES, job->group, s_visit_core, job});
    if (job->sight.is_led) {
        job->sight.is_led = false; // The group may leave the node before it is visited again.
        s_inspect_replica (job);
    }
}

void home_sight_answer (void *argument, const raft_call_asked_t *asked, raft_call_reply_t *reply)
{
    home_guard_t *self = argument;
    s_job_t job = {.node = raft_calls_node (self->service.calls),
                   .sight = {.mount_bytes = HOME_NONE,
                             .quota_bytes = HOME_NONE,
                             .bound_bytes = HOME_NONE,
                             .clear_bytes = HOME_NONE}};
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, asked->body, asked->bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    job.group = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
    job.path = msgpack_cursor_bytes (&cursor);
    job.scope_bytes = (uint32_t) msgpack_cursor_uint_max (&cursor, job.path.bytes);
    if (cursor.rc != 0 || elements < 3 || job.group == 0) {
        reply->code = DT_ERR_MALFORMED;
        return;
    }
    // An unmount that is admitted after this look has itself looked at the asker's group.
    job.sight.is_changing = home_guard_is_unmounting (self, job.group, job.path);
    group_service_run_apart (s_inspect, &job);
    uint64_t numbers[NUMBERS];
    memcpy (numbers, &job.sight, sizeof numbers);
    for (size_t i = 0; i < NUMBERS; i++) {
        msgpack_write_uint (&reply->body, numbers[i]);
    }
}

static bool s_read (const dt_buffer_t *body, size_t path_bytes, home_sight_t *sight)
{
    uint64_t numbers[NUMBERS];
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body->data, body->bytes);
    for (size_t i = 0; i < NUMBERS; i++) {
        numbers[i] = msgpack_cursor_uint (&cursor);
    }
    memcpy (sight, numbers, sizeof numbers);
    const uint64_t lengths[] = {sight->mount_bytes, sight->quota_bytes, sight->bound_bytes,
                                sight->clear_bytes, sight->unmounted_bytes};
    bool is_sound = cursor.rc == 0;
    for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++) {
        is_sound = is_sound && (lengths[i] <= path_bytes || lengths[i] == HOME_NONE);
    }
    return is_sound;
}

// Returns as home_sight_ask. `route` then names the next node to try, or none.
static int s_ask_node (home_guard_t *self, group_route_t *route, const home_question_t *question,
                       home_sight_t *sight)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 3);
    msgpack_write_uint (&body, route->id);
    msgpack_write_bin (&body, question->path.data, (uint32_t) question->path.bytes);
    msgpack_write_uint (&body, question->scope_bytes);
    const raft_call_t call = {.node_id = group_service_route (&self->service, route),
                              .operation = CLUSTER_HOME,
                              .body = body.data,
                              .bytes = body.bytes,
                              .deadline_ns = fiber_now_ns () + CALL_NS,
                              .grace_ns = CLUSTER_GRACE_NS};
    if (call.node_id != 0 && call.node_id != self->service.node_id) {
        cluster_actor_want_link (self->service.cluster, call.node_id);
    }
    raft_call_reply_t reply = {0};
    int rc = DT_ERR_NOT_READY;
    route->node = 0;
    if (call.node_id != 0 && raft_calls_message (self->service.calls, &call, &reply) == 0) {
        if (reply.code == DT_ERR_UNKNOWN_OPERATION) {
            rc = reply.code;
        } else if (reply.code == 0 && s_read (&reply.body, question->path.bytes, sight)) {
            rc = sight->is_led ? 0 : rc;
            route->node = sight->leader == call.node_id ? 0 : (uint32_t) sight->leader;
        }
    }
    dt_buffer_deinit (&reply.body);
    dt_buffer_deinit (&body);
    return rc;
}

// A cluster of one node has no catalog.
static bool s_is_alone (const group_service_t *service)
{
    if (!service->cluster || service->cluster->copy.generation != 0) {
        return !service->cluster;
    }
    cluster_catalog_t known = {0};
    const bool is_alone = cluster_actor_known (service->cluster, &known) == 0 &&
                          known.nodes_count == 1 && !service->cluster->has_met_stranger;
    cluster_catalog_deinit (&known);
    return is_alone;
}

int home_sight_ask (home_guard_t *self, uint32_t group, const home_question_t *question,
                    home_sight_t *sight, int64_t deadline_ns)
{
    group_service_t *service = &self->service;
    const group_entry_t *entry = group_catalog_find (service->catalog, group);
    const bool is_hosted = entry && entry->state != GROUP_REMOVED;
    if (protocol_is_catalog_group (group) || (!is_hosted && s_is_alone (service))) {
        return DT_ERR_UNKNOWN_GROUP;
    }
    group_route_t route = {.id = group, .node = is_hosted ? service->node_id : 0};
    bool is_seen = false;
    for (uint32_t tries = 0; !service->is_stopping; tries++) {
        const int rc = s_ask_node (self, &route, question, sight);
        is_seen = is_seen || route.node != 0;
        if (rc != DT_ERR_NOT_READY) {
            return rc;
        }
        if (fiber_now_ns () >= deadline_ns) {
            break;
        }
        if (route.node == 0 || tries > 2) {
            const bool has_route =
                route.node != 0 || (service->cluster && service->cluster->copy.nodes_count > 0);
            route.node = has_route ? route.node : service->node_id;
            (void) fiber_sleep_until (fiber_now_ns () + PAUSE_NS);
        }
    }
    return !is_seen && !service->is_stopping && group_service_is_absent (service, group)
               ? DT_ERR_UNKNOWN_GROUP
               : DT_ERR_NOT_READY;
}

// --- while the first group is silent -------------------------------------------------------------

static bool s_has_learned (const home_guard_t *self, msgpack_slice_t path, uint32_t bytes,
                           size_t *at)
{
    *at = dtkv_by_path_before (&self->quotas, path.data, bytes);
    return *at < dtkv_by_path_through (&self->quotas, path.data, bytes, NULL);
}

static void s_unlearn (home_guard_t *self, size_t at)
{
    dtkv_pathed_t *quota = dt_ranked_remove (&self->quotas, at);
    self->quotas_bytes -= DT_RANKED_ITEM_MEMORY + sizeof *quota + quota->path_bytes;
    free (quota);
}

void home_sight_learn (home_guard_t *self, msgpack_slice_t path, uint32_t quota_bytes)
{
    const dt_env_t *env = self->service.env;
    size_t at;
    for (uint32_t bytes = 0; bytes <= path.bytes && bytes < quota_bytes; bytes++) {
        if (s_is_prefix (path, bytes) && s_has_learned (self, path, bytes, &at)) {
            s_unlearn (self, at);
        }
    }
    while (self->quotas_bytes > LEARNED_BYTES_MAX) {
        s_unlearn (self, env->entropy (env) % dt_ranked_count (&self->quotas));
    }
    if (quota_bytes != HOME_NONE && !s_has_learned (self, path, quota_bytes, &at)) {
        dtkv_pathed_t *quota = dt_malloc (sizeof *quota + quota_bytes);
        *quota = (dtkv_pathed_t){memcpy (quota + 1, path.data, quota_bytes), quota_bytes};
        dt_ranked_insert (&self->quotas, at, quota);
        self->quotas_bytes += DT_RANKED_ITEM_MEMORY + sizeof *quota + quota_bytes;
    }
}

void home_sight_recall (home_guard_t *self, uint32_t group, msgpack_slice_t path,
                        home_sight_t *sight)
{
    s_job_t job = {raft_calls_node (self->service.calls), group, path,
                   .sight = {.mount_bytes = HOME_NONE, .quota_bytes = HOME_NONE}};
    s_inspect_replica (&job);
    *sight = job.sight;
    const uint32_t clear_bytes = s_clear_bytes (&self->quotas, NULL, path);
    sight->clear_bytes = clear_bytes > sight->clear_bytes ? clear_bytes : sight->clear_bytes;
    size_t at;
    for (uint32_t bytes = 0; bytes <= path.bytes && bytes < sight->quota_bytes; bytes++) {
        if (s_is_prefix (path, bytes) && s_has_learned (self, path, bytes, &at)) {
            sight->quota_bytes = bytes;
        }
    }
}
