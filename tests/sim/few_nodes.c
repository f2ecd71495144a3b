#include "tests/sim/few_nodes.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "raft/group/raft_change.h"
#include "transport/protocol/protocol_operation.h"

#define MS(n) (INT64_C (1000000) * (n))

enum { ELECTION_MS = 300, STEP_MS = 10, PATIENCE_MS = 30000, PATH_BYTES = 256 };

// --- what a node is given ------------------------------------------------------------------------

static void s_log (const sim_lan_node_t *node, dt_log_level_t level, const char *line)
{
    few_nodes_t *self = node->lan->owner;
    dt_buffer_printf (&self->log, "%u %s %s\n", node->id, dt_log_level_name (level), line);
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
    msgpack_cursor_t cursor = sim_wire_cursor (data, bytes);
    protocol_reply_t reply;
    ck_assert_int_eq (protocol_reply_next (&cursor, &reply), 1);
    few_nodes_t *self = argument;
    self->index = reply.index;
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
        if (list) {
            sim_lan_list (&config, list, id);
        }
    }
    return config;
}

void few_nodes_start (few_nodes_t *self, uint32_t id)
{
    few_node_t *node = &self->nodes[id];
    const raft_calls_service_t calls = {.argument = node, .run = s_run_calls};
    sim_lan_start (&self->lan.nodes[id],
                   &(sim_node_options_t){
                       .delay = s_delay,
                       .reply = s_on_reply,
                       .reply_argument = self,
                       .memory_max = node->memory_max,
                       .catch_up_rate = node->catch_up_rate,
                       .reserve_bytes = node->reserve_bytes,
                       .past_age_ms = node->past_age_ms,
                       .past_bytes_max = node->past_bytes_max,
                       .checks_files = node->checks_files,
                       .placement = (sim_node_placement_t) (id % SIM_NODE_PLACEMENTS),
                       .segment_bytes = 64 * 1024,
                       .snapshot_after_bytes = 64 * 1024,
                       .in_flight_max = 1000,
                       .store = {.limits = DTKV_LIMITS_DEFAULT,
                                 .teams_budget = node->teams.age_ms ? &node->teams : NULL,
                                 .history_bytes_max = node->history_bytes_max,
                                 .history_saved_above = node->history_bytes_max / 2},
                       .election_timeout_ms = ELECTION_MS,
                       .bootstrap = &self->founders,
                       .contacts = &self->founders,
                       .net = self->lan.net,
                       .groups = {{.group_id = 1},
                                  {.group_id = FEW_GUEST, .later = true},
                                  {.group_id = node->extra_group}},
                       .groups_count = node->extra_group ? 3 : 2,
                       .has_hidden_groups = true,
                       .cluster_id = self->cluster_id,
                       .database_group = self->database_group,
                       .who = s_who,
                       .sleep_after_ms = node->sleep_after_ms,
                       .has_cluster_actor = node->has_cluster_actor,
                       .has_migrator = node->has_cluster_actor,
                       .cluster = node->has_cluster_actor ? (raft_calls_service_t){0} : calls,
                       .may_reject_snapshots = node->may_reject_snapshots,
                   });
    ck_assert_int_eq (sim_node_failure (self->lan.nodes[id].node), 0);
}

void few_nodes_crash (few_nodes_t *self, uint32_t id)
{
    sim_lan_end (&self->lan.nodes[id], sim_node_crash);
}

void few_nodes_kill (few_nodes_t *self, uint32_t id)
{
    sim_lan_end (&self->lan.nodes[id], sim_node_kill);
}

void few_nodes_pass (few_nodes_t *self, int64_t time_ms)
{
    sim_lan_pass (&self->lan, time_ms);
}

void few_nodes_isolate (few_nodes_t *self, uint32_t id, bool is_cut)
{
    for (uint32_t other = 1; other <= FEW_NODES; other++) {
        sim_net_cut (self->lan.net, id, other, is_cut);
        sim_net_cut (self->lan.net, other, id, is_cut);
    }
}

void few_nodes_init (few_nodes_t *self, uint64_t seed)
{
    *self = (few_nodes_t){
        .lan = {.count = FEW_NODES, .log_level = DT_LOG_INFO, .log = s_log, .owner = self},
        .founders = s_config ("123", "")};
    sim_lan_init (&self->lan, seed);
    sim_net_encrypt (self->lan.net);
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        self->nodes[id].world = self;
        self->lan.nodes[id].disk = vfs_sim_disk_new (seed + id, NULL);
        few_nodes_start (self, id);
    }
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        for (int ms = 0; !sim_node_ready (self->lan.nodes[id].node); ms += STEP_MS) {
            ck_assert_int_lt (ms, PATIENCE_MS);
            few_nodes_pass (self, STEP_MS);
        }
    }
}

void few_nodes_deinit (few_nodes_t *self)
{
    sim_lan_deinit (&self->lan);
    dt_buffer_deinit (&self->log);
    dt_buffer_deinit (&self->body);
}

// --- requests ------------------------------------------------------------------------------------

uint32_t few_nodes_ask (few_nodes_t *self, few_request_t request)
{
    const sim_lan_node_t *node = &self->lan.nodes[request.node];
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
        sim_wire_send (sim_node_port (node->node), self->who + 1,
                       &(protocol_request_t){.id = 1,
                                             .operation = request.operation,
                                             .group = request.group,
                                             .session_id = self->session,
                                             .session_seq = self->seq,
                                             .session_ack = self->seq,
                                             .body = {call.body, call.bytes}});
    } else {
        self->nodes[request.node].due = &call;
    }
    for (int ms = 0; !self->is_answered && !vfs_sim_stopped (node->disk); ms += STEP_MS) {
        ck_assert_int_lt (ms, PATIENCE_MS);
        few_nodes_pass (self, STEP_MS);
        if (self->meanwhile && !self->meanwhile (request.node)) {
            s_take_reply (self, FEW_DEAD, NULL, 0);
        }
    }
    self->nodes[request.node].due = NULL;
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
    const raft_core_t *core = sim_node_core (self->lan.nodes[id].node, group);
    ck_assert_msg (core, "node %u has no group %u", id, group);
    raft_status_t status;
    raft_core_status (core, &status);
    return status;
}

static bool s_leads (few_nodes_t *self, uint32_t id, uint32_t group)
{
    sim_node_t *node = self->lan.nodes[id].node;
    const bool runs = node && sim_node_core (node, group);
    const raft_status_t status = runs ? few_nodes_status (self, id, group) : (raft_status_t){0};
    return status.ready && status.level >= DT_LEVEL_MIN;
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
    vfs_sim_t *mount = vfs_sim_mount (self->lan.nodes[id].disk, "", NULL, NULL);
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
    vfs_sim_t *mount = vfs_sim_mount (self->lan.nodes[id].disk, "", NULL, NULL);
    while (!s_delete_one (vfs_sim_vfs (mount), path)) {
    }
    vfs_sim_unmount (&mount);
}
