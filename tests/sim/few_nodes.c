#include "tests/sim/few_nodes.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "raft/group/raft_change.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_reply.h"
#include "transport/protocol/protocol_request.h"

#define MS(n) (INT64_C (1000000) * (n))

enum { ELECTION_MS = 300, STEP_MS = 10, PATIENCE_MS = 30000, PATH_BYTES = 256 };

static const char *const s_peers[] = {"", "tcp://a:1", "tcp://b:1", "tcp://c:1"};
static const char *const s_services[] = {"", "tcp://a:2", "tcp://b:2", "tcp://c:2"};

// --- what a node is given ------------------------------------------------------------------------

static int64_t s_now_ns (const dt_env_t *env)
{
    const few_node_t *node = env->context;
    return sim_clock_now_ns (node->clock);
}

static int64_t s_wall_ms (const dt_env_t *env)
{
    return s_now_ns (env) / MS (1);
}

static uint64_t s_entropy (const dt_env_t *env)
{
    few_nodes_t *self = ((few_node_t *) env->context)->world;
    self->entropy = dt_hash64 (&self->entropy, sizeof self->entropy, 1);
    return self->entropy;
}

static void s_log (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    const few_node_t *node = env->context;
    dt_buffer_printf (&node->world->log, "%u %s %s\n", node->id, dt_log_level_name (level), line);
}

static void s_delay (void *context, vfs_sim_op_t op, uint64_t bytes, int64_t stall_ns)
{
    (void) context;
    (void) op;
    (void) bytes;
    (void) fiber_sleep_until (fiber_now_ns () + MS (1) / 10 + stall_ns);
}

static void s_take_reply (few_nodes_t *self, uint32_t code, const void *body, size_t bytes)
{
    self->is_answered = true;
    self->code = code;
    if (bytes > 0) {
        dt_buffer_append (&self->body, body, bytes);
    }
}

static void s_on_reply (void *argument, uint32_t client, const uint8_t *data, size_t bytes)
{
    (void) client;
    msgpack_cursor_t cursor;
    protocol_reply_t reply;
    msgpack_cursor_init (&cursor, data, bytes);
    ck_assert_int_eq (protocol_reply_next (&cursor, &reply), 1);
    few_nodes_t *self = argument;
    snprintf (self->text, sizeof self->text, "%.*s", (int) reply.message.bytes,
              reply.message.data ? (const char *) reply.message.data : "");
    s_take_reply (self, reply.code, reply.body.data, reply.body.bytes);
}

static uint64_t s_who (uint32_t client)
{
    return client - 1;
}

static void s_run_calls (void *argument, raft_calls_t *calls)
{
    few_node_t *node = argument;
    int rc = 0;
    while (rc != DT_ERR_CANCELLED) {
        if (!node->due) {
            rc = fiber_sleep_until (fiber_now_ns () + MS (STEP_MS));
            continue;
        }
        raft_call_t call = *node->due;
        raft_call_reply_t reply = {0};
        node->due = NULL;
        call.deadline_ns = fiber_now_ns () + MS (PATIENCE_MS / 10);
        rc = raft_calls_request (calls, &call, &reply);
        s_take_reply (node->world, rc ? FEW_UNANSWERED : (uint32_t) abs (reply.code),
                      reply.body.data, reply.body.bytes);
        dt_buffer_deinit (&reply.body);
    }
}

// --- nodes ---------------------------------------------------------------------------------------

static raft_config_t s_config (const char *voters, const char *observers)
{
    raft_config_t config = {0};
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        raft_node_list_t *list = strchr (voters, (int) ('0' + id))      ? &config.voters
                                 : strchr (observers, (int) ('0' + id)) ? &config.observers
                                                                        : NULL;
        raft_node_info_t info = {.id = id};
        snprintf (info.peer, sizeof info.peer, "%s", s_peers[id]);
        snprintf (info.service, sizeof info.service, "%s", s_services[id]);
        ck_assert (!list ||
                   (raft_node_list_add (list, id) && raft_config_describe (&config, &info)));
    }
    return config;
}

void few_nodes_start (few_nodes_t *self, uint32_t id)
{
    few_node_t *node = &self->nodes[id];
    const raft_calls_service_t calls = {.argument = node, .run = s_run_calls};
    node->clock = sim_clock_new (self->backend, fiber_backend_sim_now_ns (self->backend));
    node->node = sim_node_start (&(sim_node_options_t){
        .env = &node->env,
        .backend = sim_clock_base (node->clock),
        .disk = node->disk,
        .delay = s_delay,
        .reply = s_on_reply,
        .reply_argument = self,
        .memory_max = node->memory_max,
        .catch_up_rate = node->catch_up_rate,
        .reserve_bytes = node->reserve_bytes,
        .placement = (sim_node_placement_t) (id % SIM_NODE_PLACEMENTS),
        .segment_bytes = 64 * 1024,
        .snapshot_after_bytes = 64 * 1024,
        .in_flight_max = 1000,
        .store = {.limits = DTKV_LIMITS_DEFAULT,
                  .history_bytes_max = node->history_bytes_max,
                  .history_saved_above = node->history_bytes_max / 2},
        .node_id = id,
        .election_timeout_ms = ELECTION_MS,
        .bootstrap = &self->founders,
        .contacts = &self->founders,
        .net = self->net,
        .endpoint = s_peers[id],
        .groups = {{.group_id = 1},
                   {.group_id = FEW_GUEST, .later = true},
                   {.group_id = node->extra_group}},
        .groups_count = node->extra_group ? 3 : 2,
        .has_hidden_groups = true,
        .who = s_who,
        .sleep_after_ms = node->sleep_after_ms,
        .has_cluster_actor = node->has_cluster_actor,
        .has_migrator = node->has_cluster_actor,
        .cluster = node->has_cluster_actor ? (raft_calls_service_t){0} : calls,
        .may_reject_snapshots = node->may_reject_snapshots,
    });
    ck_assert_int_eq (sim_node_failure (node->node), 0);
}

static void s_end (few_node_t *node, void (*end) (sim_node_t **))
{
    if (node->node) {
        node->due = NULL;
        sim_clock_detach (node->clock);
        end (&node->node);
        sim_clock_destroy (&node->clock);
    }
}

void few_nodes_crash (few_nodes_t *self, uint32_t id)
{
    s_end (&self->nodes[id], sim_node_crash);
}

void few_nodes_kill (few_nodes_t *self, uint32_t id)
{
    s_end (&self->nodes[id], sim_node_kill);
}

static int64_t s_next_ns (const few_node_t *node)
{
    return node->node ? sim_clock_to_world (node->clock, sim_node_next_ns (node->node)) : INT64_MAX;
}

void few_nodes_pass (few_nodes_t *self, int64_t time_ms)
{
    int64_t until_ns = fiber_backend_sim_now_ns (self->backend) + MS (time_ms);
    fiber_backend_t *backend = fiber_backend_sim_base (self->backend);
    while (fiber_backend_sim_now_ns (self->backend) < until_ns) {
        int64_t next_ns = fiber_backend_sim_next_ns (self->backend);
        for (uint32_t id = 1; id <= FEW_NODES; id++) {
            int64_t node_ns = s_next_ns (&self->nodes[id]);
            next_ns = node_ns < next_ns ? node_ns : next_ns;
        }
        backend->ops->wait (backend, next_ns < until_ns ? next_ns : until_ns);
        for (uint32_t id = 1; id <= FEW_NODES; id++) {
            if (s_next_ns (&self->nodes[id]) <= fiber_backend_sim_now_ns (self->backend)) {
                sim_node_turn (self->nodes[id].node, INT64_MIN);
            }
        }
    }
}

void few_nodes_isolate (few_nodes_t *self, uint32_t id, bool is_cut)
{
    for (uint32_t other = 1; other <= FEW_NODES; other++) {
        if (other != id) {
            sim_net_cut (self->net, id, other, is_cut);
            sim_net_cut (self->net, other, id, is_cut);
        }
    }
}

void few_nodes_init (few_nodes_t *self, uint64_t seed)
{
    *self = (few_nodes_t){.entropy = seed, .founders = s_config ("123", "")};
    self->backend = fiber_backend_sim_new (seed, true);
    self->net = sim_net_new (self->backend, seed);
    sim_net_encrypt (self->net);
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        few_node_t *node = &self->nodes[id];
        *node = (few_node_t){.world = self, .id = id, .disk = vfs_sim_disk_new (seed + id, NULL)};
        node->env = (dt_env_t){.now_ns = s_now_ns,
                               .wall_ms = s_wall_ms,
                               .entropy = s_entropy,
                               .log = s_log,
                               .log_level = DT_LOG_INFO,
                               .context = node};
        few_nodes_start (self, id);
    }
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        for (int ms = 0; !sim_node_ready (self->nodes[id].node); ms += STEP_MS) {
            ck_assert_int_lt (ms, PATIENCE_MS);
            few_nodes_pass (self, STEP_MS);
        }
    }
}

void few_nodes_deinit (few_nodes_t *self)
{
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        few_nodes_crash (self, id);
        vfs_sim_disk_destroy (&self->nodes[id].disk);
    }
    sim_net_destroy (&self->net);
    fiber_backend_sim_destroy (&self->backend);
    dt_buffer_deinit (&self->log);
    dt_buffer_deinit (&self->body);
}

// --- requests ------------------------------------------------------------------------------------

static void s_send_as_client (few_node_t *node, const few_request_t *request)
{
    dt_buffer_t frame = {0};
    protocol_request_write (&frame, &(protocol_request_t){
                                        .id = 1,
                                        .operation = request->operation,
                                        .group = request->group,
                                        .body = {request->body.data, request->body.bytes},
                                    });
    sim_port_push (sim_node_port (node->node), node->world->who + 1, frame.data, frame.bytes);
    dt_buffer_deinit (&frame);
}

uint32_t few_nodes_ask (few_nodes_t *self, few_request_t request)
{
    few_node_t *node = &self->nodes[request.node];
    const raft_call_t call = {
        .node_id = request.node,
        .group_id = request.group,
        .operation = request.operation,
        .body = request.body.data,
        .bytes = request.body.bytes,
    };
    self->is_answered = false;
    dt_buffer_clear (&self->body);
    if (request.by_client) {
        s_send_as_client (node, &request);
    } else {
        node->due = &call;
    }
    for (int ms = 0; !self->is_answered && !vfs_sim_stopped (node->disk); ms += STEP_MS) {
        ck_assert_int_lt (ms, PATIENCE_MS);
        few_nodes_pass (self, STEP_MS);
    }
    node->due = NULL;
    dt_buffer_deinit (&request.body);
    return vfs_sim_stopped (node->disk) ? FEW_DEAD : self->code;
}

uint32_t few_nodes_call (few_nodes_t *self, uint32_t id, uint32_t group, uint32_t operation,
                         const char *path, const char *value)
{
    few_request_t request = {.node = id, .group = group, .operation = operation};
    msgpack_write_array (&request.body, (path != NULL) + (value != NULL));
    if (path) {
        msgpack_write_text (&request.body, path);
    }
    if (value) {
        msgpack_write_text (&request.body, value);
    }
    return few_nodes_ask (self, request);
}

dt_buffer_t few_nodes_members (const char *voters, const char *observers, uint32_t flags,
                               uint64_t term)
{
    const raft_config_t config = s_config (voters, observers);
    dt_buffer_t body = {0};
    raft_change_write (&body, &config, flags, term);
    return body;
}

dt_buffer_t few_nodes_numbers (uint64_t first, uint64_t second)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, first);
    msgpack_write_uint (&body, second);
    return body;
}

raft_status_t few_nodes_status (few_nodes_t *self, uint32_t id, uint32_t group)
{
    const raft_core_t *core = sim_node_core (self->nodes[id].node, group);
    ck_assert_msg (core, "node %u has no group %u", id, group);
    raft_status_t status;
    raft_core_status (core, &status);
    return status;
}

static bool s_leads (few_nodes_t *self, uint32_t id, uint32_t group)
{
    sim_node_t *node = self->nodes[id].node;
    return node && sim_node_core (node, group) && few_nodes_status (self, id, group).ready;
}

void few_nodes_lead (few_nodes_t *self, uint32_t group)
{
    for (int ms = 0; !s_leads (self, 1, group); ms += ELECTION_MS) {
        ck_assert_int_lt (ms, PATIENCE_MS);
        for (uint32_t id = 2; id <= FEW_NODES; id++) {
            if (s_leads (self, id, group)) {
                (void) few_nodes_ask (self, (few_request_t){id, group, PROTOCOL_TRANSFER_LEADER,
                                                            few_nodes_numbers (1, 0), false});
            }
        }
        few_nodes_pass (self, ELECTION_MS);
    }
}

void few_nodes_found (few_nodes_t *self, uint32_t group)
{
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        const few_request_t add = {id, group, PROTOCOL_GROUP_ADD,
                                   few_nodes_members ("123", "", 0, 0), false};
        ck_assert_uint_eq (few_nodes_ask (self, add), 0);
    }
    few_nodes_lead (self, group);
}

void few_nodes_change (few_nodes_t *self, uint32_t group, const char *voters, const char *observers)
{
    uint32_t code = FEW_UNANSWERED;
    for (int ms = 0; code != 0; ms += ELECTION_MS) {
        ck_assert_msg (ms < PATIENCE_MS, "the change is refused with code %u", code);
        few_nodes_lead (self, group);
        dt_buffer_t body = few_nodes_members (voters, observers, PROTOCOL_CHANGE_AUTO_COMMIT, 0);
        code =
            few_nodes_ask (self, (few_request_t){1, group, PROTOCOL_CONFIG_PREPARE, body, false});
        few_nodes_pass (self, ELECTION_MS);
    }
}

// --- what is left behind -------------------------------------------------------------------------

static bool s_contains (const dt_buffer_t *buffer, const char *text)
{
    return buffer->bytes > 0 && memmem (buffer->data, buffer->bytes, text, strlen (text));
}

bool few_nodes_logged (const few_nodes_t *self, const char *text)
{
    return s_contains (&self->log, text);
}

bool few_nodes_replied (const few_nodes_t *self, const char *text)
{
    return s_contains (&self->body, text);
}

typedef struct {
    int count;
    char last[PATH_BYTES / 2]; // The last name.
} s_listing_t;

static void s_note_name (void *argument, const char *name, bool is_directory)
{
    (void) is_directory;
    s_listing_t *listing = argument;
    listing->count++;
    snprintf (listing->last, sizeof listing->last, "%s", name);
}

int few_nodes_count_files (few_nodes_t *self, uint32_t id, const char *path)
{
    vfs_sim_t *mount = vfs_sim_mount (self->nodes[id].disk, "", NULL, NULL);
    vfs_t *vfs = vfs_sim_vfs (mount);
    s_listing_t listing = {0};
    int rc = vfs->ops->list (vfs, path, s_note_name, &listing);
    vfs_sim_unmount (&mount);
    return rc == 0 ? listing.count : -1;
}

// Delete one file or empty directory at or below a path. True if that was the path itself.
static bool s_delete_one (vfs_t *vfs, const char *root)
{
    char path[PATH_BYTES];
    snprintf (path, sizeof path, "%s", root);
    s_listing_t listing = {0};
    int rc;
    while ((rc = vfs->ops->list (vfs, path, s_note_name, &listing)) == 0 && listing.count > 0) {
        size_t used = strlen (path);
        snprintf (path + used, sizeof path - used, "/%s", listing.last);
        listing.count = 0;
    }
    ck_assert_int_eq (rc == 0 ? vfs->ops->rmdir (vfs, path) : vfs->ops->unlink (vfs, path), 0);
    bool is_root = strcmp (path, root) == 0;
    char *slash = strrchr (path, '/');
    *(slash ? slash : path) = 0;
    ck_assert_int_eq (vfs->ops->sync_directory (vfs, path), 0);
    return is_root;
}

void few_nodes_delete (few_nodes_t *self, uint32_t id, const char *path)
{
    vfs_sim_t *mount = vfs_sim_mount (self->nodes[id].disk, "", NULL, NULL);
    while (!s_delete_one (vfs_sim_vfs (mount), path)) {
    }
    vfs_sim_unmount (&mount);
}
