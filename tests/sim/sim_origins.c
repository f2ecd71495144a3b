#include "tests/sim/sim_origins.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "raft/core/raft_origin.h"
#include "tests/sim/sim_lan.h"
#include "tests/sim/sim_restore.h"
#include "transport/protocol/protocol_operation.h"

#define MS(n) (INT64_C (1000000) * (n))

enum {
    NODES = 3,
    OLD = NODES + 1, // The single node that the backups are from.
    GROUP = 1,
    BACKUPS = 2,
    ELECTION_MS = 300,
    TICK_MS = 50,
    REQUEST_MS = 400,
    STORM_TICKS = 120,
    PATIENCE_TICKS = 600,
};

typedef enum { IDLE, PUTS, GETS_WRITTEN, GETS_BACKUP, SETS_UP } s_errand_t;

typedef struct s_world s_world_t;

// A node and its client.
typedef struct {
    s_world_t *world;
    uint32_t id;
    s_errand_t errand;
    uint64_t request; // Its id, which also names the key that it puts.
    int64_t give_up_ns;
    uint64_t answered;         // The last request that succeeded.
    raft_index_t acknowledged; // Of a put that has yet to be checked, or 0.
    raft_index_t durable;      // What the node's core said last.
    uint64_t origin;           // Likewise.
    bool refuses;              // It has failed, or reports a conflict.
} s_node_t;

struct s_world {
    sim_lan_t lan;
    raft_config_t members;
    raft_config_t old_members;
    s_node_t nodes[OLD + 1]; // By id; the first is not used.
    uint64_t requests;
    uint64_t written; // The last put that was acknowledged.
    uint32_t backup;  // One more than the number of the backup that reads have shown; 1 for none.
    sim_result_t *result;
};

__attribute__ ((format (printf, 2, 3))) static void s_fail (s_world_t *self, const char *format,
                                                            ...)
{
    if (!self->result->failure[0]) {
        va_list arguments;
        va_start (arguments, format);
        vsnprintf (self->result->failure, sizeof self->result->failure, format, arguments);
        va_end (arguments);
    }
}

static uint32_t s_below (s_world_t *self, uint32_t limit)
{
    return (uint32_t) dt_random_between (&self->lan.random, 0, limit - 1);
}

// --- checks --------------------------------------------------------------------------------------

static bool s_status (s_world_t *self, uint32_t id, raft_status_t *status)
{
    sim_node_t *node = self->lan.nodes[id].node;
    const raft_core_t *core = node && !sim_node_failure (node) ? sim_node_core (node, GROUP) : NULL;
    if (core) {
        raft_core_status (core, status);
    }
    return core != NULL;
}

static void s_look_at (s_world_t *self, uint32_t id)
{
    const sim_lan_node_t *place = &self->lan.nodes[id];
    s_node_t *node = &self->nodes[id];
    const int failure = place->node ? sim_node_failure (place->node) : 0;
    if (failure != 0 && failure != DT_ERR_FOREIGN) {
        s_fail (self, "node %u of a mixed restore fails: %s", id, dt_error_text (failure));
    }
    node->refuses = failure != 0;
    raft_status_t own;
    raft_status_t leader;
    if (!s_status (self, id, &own)) {
        return;
    }
    const raft_core_t *core = sim_node_core (place->node, GROUP);
    node->durable = own.durable;
    node->origin = raft_core_origin (core);
    node->refuses = raft_origin_conflict (core, place->env.now_ns (&place->env)) != 0;
    if (own.role == RAFT_FOLLOWER && own.leader != 0 && s_status (self, own.leader, &leader) &&
        leader.role == RAFT_LEADER && leader.hard_state.term == own.hard_state.term &&
        own.commit > leader.last) {
        s_fail (self, "node %u has committed %" PRIu64 ", but follows a log that ends at %" PRIu64,
                id, own.commit, leader.last);
    }
}

// Replies come during a turn, and cores can be looked at only after it.
static void s_check_put (s_world_t *self, s_node_t *node)
{
    const raft_index_t index = node->acknowledged;
    node->acknowledged = 0;
    uint32_t disks = 0;
    for (const s_node_t *other = self->nodes + 1; other <= self->nodes + NODES; other++) {
        disks += other->origin == node->origin && other->durable >= index &&
                 other->durable / RAFT_RESTORE_STEP == index / RAFT_RESTORE_STEP;
    }
    if (index > 0 && disks <= NODES / 2) {
        s_fail (self, "node %u acknowledges entry %" PRIu64 ", which is on %u disks", node->id,
                index, disks);
    }
}

// The old node wrote the number of each backup into it.
static void s_check_backup (s_world_t *self, const s_node_t *node, const protocol_reply_t *reply)
{
    const bool is_first =
        reply->code == 0 && memmem (reply->body.data, reply->body.bytes, "no. 1", 5);
    const uint32_t backup = reply->code != 0 ? 1 : is_first ? 2 : 3;
    if (self->backup != 0 && self->backup != backup) {
        s_fail (self, "a linearizable read at node %u shows backup %u, after one has shown %u",
                node->id, backup - 1, self->backup - 1);
    }
    self->backup = backup;
}

static void s_on_reply (void *argument, uint32_t client, const uint8_t *data, size_t bytes)
{
    (void) client;
    s_node_t *node = argument;
    s_world_t *self = node->world;
    msgpack_cursor_t cursor = sim_wire_cursor (data, bytes);
    protocol_reply_t reply;
    if (protocol_reply_next (&cursor, &reply) != 1 || reply.id != node->request) {
        return;
    }
    const bool is_absent = reply.code == DTKV_NOT_FOUND;
    const bool is_done = reply.code == 0 || reply.code == DTKV_SUCCESS_OVERWRITE;
    if (node->errand == PUTS && is_done) {
        node->acknowledged = reply.index;
        self->written = node->request;
    } else if (node->errand == GETS_BACKUP && (reply.code == 0 || is_absent)) {
        s_check_backup (self, node, &reply);
    } else if (node->errand == GETS_WRITTEN && is_absent) {
        s_fail (self, "a linearizable read at node %u lacks an acknowledged write", node->id);
    }
    node->answered = is_done ? node->request : node->answered;
    node->errand = IDLE;
}

// --- nodes and clients ---------------------------------------------------------------------------

static void s_delay (void *context, vfs_sim_op_t op, uint64_t bytes, int64_t stall_ns)
{
    (void) op;
    (void) bytes;
    (void) fiber_sleep_until (fiber_now_ns () + MS (1 + s_below (context, 8)) / 2 + stall_ns);
}

static void s_start (s_world_t *self, uint32_t id)
{
    self->nodes[id].errand = IDLE;
    sim_lan_start (&self->lan.nodes[id],
                   &(sim_node_options_t){
                       .delay = s_delay,
                       .delay_argument = self,
                       .reply = s_on_reply,
                       .reply_argument = &self->nodes[id],
                       .segment_bytes = 64 * 1024,
                       .snapshot_after_bytes = 64 * 1024,
                       .in_flight_max = 1000,
                       .store = {.limits = DTKV_LIMITS_DEFAULT},
                       .cluster_id = id == OLD ? 0 : SIM_RESTORE_CLUSTER_ID,
                       .election_timeout_ms = ELECTION_MS,
                       .bootstrap = id == OLD ? &self->old_members : &self->members,
                       .net = id == OLD ? NULL : self->lan.net,
                       .groups = {{.group_id = GROUP}},
                       .groups_count = 1,
                   });
}

static void s_tick (s_world_t *self)
{
    const int64_t until_ns = sim_lan_now_ns (&self->lan) + MS (TICK_MS);
    while (sim_lan_now_ns (&self->lan) < until_ns && !self->result->failure[0]) {
        (void) sim_lan_step (&self->lan, until_ns);
        for (uint32_t id = 1; id <= NODES; id++) {
            s_look_at (self, id);
        }
        for (uint32_t id = 1; id <= NODES; id++) {
            s_check_put (self, &self->nodes[id]);
        }
    }
}

static void s_send (s_node_t *node, uint32_t operation, const char *key, const char *value)
{
    s_world_t *self = node->world;
    dt_buffer_t body = {0};
    msgpack_write_array (&body, (key != NULL) + (value != NULL));
    if (key) {
        msgpack_write_text (&body, key);
    }
    if (value) {
        msgpack_write_text (&body, value);
    }
    node->request = ++self->requests;
    node->give_up_ns = sim_lan_now_ns (&self->lan) + MS (2 * REQUEST_MS);
    sim_wire_send (sim_node_port (self->lan.nodes[node->id].node), 1,
                   &(protocol_request_t){.id = node->request,
                                         .operation = operation,
                                         .timeout_ms = REQUEST_MS,
                                         .body = {body.data, body.bytes}});
    dt_buffer_deinit (&body);
}

static bool s_can_ask (const s_node_t *node)
{
    const sim_lan_t *lan = &node->world->lan;
    return lan->nodes[node->id].node &&
           (node->errand == IDLE || sim_lan_now_ns (lan) >= node->give_up_ns);
}

static void s_use (s_world_t *self)
{
    for (s_node_t *node = self->nodes + 1; node <= self->nodes + NODES; node++) {
        if (!s_can_ask (node)) {
            continue;
        }
        const s_errand_t drawn = (s_errand_t) (PUTS + s_below (self, 3));
        node->errand = drawn == GETS_WRITTEN && self->written == 0 ? PUTS : drawn;
        const bool puts = node->errand == PUTS;
        char key[32];
        snprintf (key, sizeof key, "k%" PRIu64, puts ? self->requests + 1 : self->written);
        s_send (node, puts ? PROTOCOL_PUT : PROTOCOL_GET,
                node->errand == GETS_BACKUP ? "backup" : key, puts ? "v" : NULL);
    }
}

// --- the run -------------------------------------------------------------------------------------

static void s_insist (s_world_t *self, uint32_t operation, const char *key, const char *value)
{
    s_node_t *old = &self->nodes[OLD];
    const uint64_t before = self->requests;
    for (int tick = 0; old->answered <= before && tick < PATIENCE_TICKS; tick++) {
        if (s_can_ask (old)) {
            old->errand = SETS_UP;
            s_send (old, operation, key, value);
        }
        s_tick (self);
    }
    if (old->answered <= before) {
        s_fail (self, "the node that is to be backed up does not serve");
    }
}

static void s_restore (s_world_t *self)
{
    uint32_t backups[NODES + 1]; // By id; 0 for a node that begins empty.
    for (uint32_t id = 1; id <= NODES; id++) {
        const uint32_t drawn = s_below (self, 5);
        backups[id] = drawn < 2 ? 0 : drawn < 4 ? 1 : 2;
    }
    for (uint32_t backup = 1; backup <= BACKUPS; backup++) {
        s_start (self, OLD);
        s_insist (self, PROTOCOL_PUT, "backup", backup == 1 ? "no. 1" : "no. 2");
        s_insist (self, PROTOCOL_SNAPSHOT_TAKE, NULL, NULL);
        sim_lan_end (&self->lan.nodes[OLD], sim_node_kill);
        for (uint32_t id = 1; id <= NODES && !self->result->failure[0]; id++) {
            sim_lan_node_t *node = &self->lan.nodes[id];
            if (backups[id] != backup) {
                continue;
            }
            node->disk = vfs_sim_disk_new (id, &node->env);
            const int rc = sim_restore (self->lan.nodes[OLD].disk, GROUP, node->disk,
                                        &self->members, id, &node->env);
            if (rc != 0) {
                s_fail (self, "node %u cannot be restored: %s", id, dt_error_text (rc));
            }
        }
    }
}

static void s_storm (s_world_t *self)
{
    const uint32_t rarity = 2 + s_below (self, 12);
    for (int tick = 0; tick < STORM_TICKS && !self->result->failure[0]; tick++) {
        const uint32_t id = 1 + s_below (self, NODES);
        const uint32_t other = 1 + (id + s_below (self, NODES - 1)) % NODES;
        sim_lan_node_t *node = &self->lan.nodes[id];
        const uint32_t event = s_below (self, 4 * rarity);
        if (!node->node && event < 4) {
            s_start (self, id);
        } else if (event == 0) {
            sim_lan_end (node, sim_node_crash);
        } else if (event <= 2) {
            sim_net_cut (self->lan.net, id, other, event == 1);
        }
        s_use (self);
        s_tick (self);
    }
}

// Without faults, two nodes serve, and the third serves too or says that it refuses them. Nodes that
// have failed are started again while nobody serves, as an operator would do.
static void s_come_to_rest (s_world_t *self)
{
    for (uint32_t pair = 0; pair < NODES * NODES; pair++) {
        sim_net_cut (self->lan.net, 1 + pair / NODES, 1 + pair % NODES, false);
    }
    const uint64_t before = self->requests;
    for (int tick = 0; tick < PATIENCE_TICKS && !self->result->failure[0]; tick++) {
        uint32_t serving = 0;
        uint32_t refusing = 0;
        for (uint32_t id = 1; id <= NODES; id++) {
            sim_lan_node_t *node = &self->lan.nodes[id];
            if (node->node && sim_node_failure (node->node) != 0 && tick % 100 == 99) {
                sim_lan_end (node, sim_node_kill);
            }
            if (!node->node) {
                s_start (self, id);
            }
            serving += self->nodes[id].answered > before;
            refusing += self->nodes[id].answered <= before && self->nodes[id].refuses;
        }
        if (serving > NODES / 2 && serving + refusing == NODES) {
            return;
        }
        s_use (self);
        s_tick (self);
    }
    s_fail (self, "after a mixed restore, a node neither serves nor reports a conflict");
}

void sim_origins_run (uint64_t seed, bool verbose, sim_result_t *result)
{
    s_world_t *self = dt_zalloc (1, sizeof *self);
    self->result = result;
    self->lan =
        (sim_lan_t){.count = OLD, .log_level = DT_LOG_INFO, .log = verbose ? sim_lan_print : NULL};
    sim_lan_init (&self->lan, seed);
    for (uint32_t id = 1; id <= OLD; id++) {
        raft_config_t *config = id == OLD ? &self->old_members : &self->members;
        sim_lan_list (config, &config->voters, id);
        self->nodes[id] = (s_node_t){.world = self, .id = id};
    }
    s_restore (self);
    s_storm (self);
    s_come_to_rest (self);
    result->trace = dt_hash_mix (result->trace + fiber_backend_sim_trace (self->lan.backend));
    result->virtual_ns += sim_lan_now_ns (&self->lan);
    sim_lan_deinit (&self->lan);
    free (self);
}
