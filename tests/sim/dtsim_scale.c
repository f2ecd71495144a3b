// dtsim_scale - measures a large cluster of whole simulated nodes: the size of its catalog, its
// traffic at rest, and the time that it takes to recover from the loss of a node.
//
//     dtsim_scale NODES GROUPS [MOVES_MAX]
//
// The nodes have the default timeouts and stand in three zones. Each group is empty, and has one
// voter in each zone. A frame takes 0.1 ms, a sync 1 ms, and computing takes no time.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_random.h"
#include "dtkv/cluster/cluster_wire.h"
#include "raft/group/raft_change.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_node.h"
#include "transport/peer/peer_protocol.h"
#include "transport/protocol/protocol_catalog.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_reply.h"
#include "transport/protocol/protocol_request.h"

#define MS(n) (INT64_C (1000000) * (n))

enum { ZONES = 3, POLL_MS = 100, PATIENCE_S = 600, SETTLE_S = 10, REST_S = 10, OPEN_MAX = 16 };

typedef struct s_world s_world_t;

typedef struct {
    s_world_t *world;
    raft_node_info_t info;
    dt_env_t env;
    vfs_sim_disk_t *disk;
    sim_clock_t *clock;
    sim_node_t *node;    // NULL once it is lost.
    uint32_t next_group; // It has been asked to create all of its groups below this one.
    uint32_t open;       // Requests that it has not answered.
} s_node_t;

struct s_world {
    uint32_t nodes_count;
    uint32_t groups_count;
    dt_random_t random;
    fiber_backend_sim_t *backend;
    sim_net_t *net;
    raft_config_t founders;
    s_node_t nodes[SIM_NET_NODES_MAX]; // By id - 1.
    uint32_t (*voters)[ZONES];         // Owned. By group id - 1.
    uint64_t bytes;                    // Of all frames between nodes so far.
    uint64_t catalog_bytes; // Of their parts that are node calls or of the catalog group.
};

static void s_die (const char *why)
{
    fprintf (stderr, "dtsim_scale: %s\n", why);
    exit (1);
}

// --- nodes and time ------------------------------------------------------------------------------

static int64_t s_now_ns (const s_world_t *self)
{
    return fiber_backend_sim_now_ns (self->backend);
}

static int64_t s_node_now_ns (const dt_env_t *env)
{
    return sim_clock_now_ns (((const s_node_t *) env->context)->clock);
}

static int64_t s_node_wall_ms (const dt_env_t *env)
{
    return INT64_C (1700000000000) + s_now_ns (((const s_node_t *) env->context)->world) / MS (1);
}

static uint64_t s_node_entropy (const dt_env_t *env)
{
    return dt_random_next (&((s_node_t *) env->context)->world->random);
}

static void s_node_log (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    const s_node_t *node = env->context;
    if (!node->node) {
        return; // It is being killed, so all its writes fail.
    }
    fprintf (stderr, "%.3f node %" PRIu32 " %s %s\n", (double) s_now_ns (node->world) / 1e9,
             node->info.id, dt_log_level_name (level), line);
}

static void s_disk_delay (void *argument, vfs_sim_op_t op, uint64_t bytes, int64_t stall_ns)
{
    (void) argument;
    if ((op == VFS_SIM_SYNC || op == VFS_SIM_SYNC_DIRECTORY) && fiber_self ()) {
        (void) fiber_sleep_until (fiber_now_ns () + MS (1) + (int64_t) bytes + stall_ns);
    }
}

static void s_on_reply (void *argument, uint32_t client, const uint8_t *data, size_t bytes)
{
    (void) client;
    s_node_t *node = argument;
    msgpack_cursor_t cursor;
    protocol_reply_t reply;
    msgpack_cursor_init (&cursor, data, bytes);
    while (protocol_reply_next (&cursor, &reply) == 1) {
        if (reply.code != 0) {
            fprintf (stderr, "node %" PRIu32 ": code %" PRIu32 " %.*s\n", node->info.id, reply.code,
                     (int) reply.message.bytes,
                     reply.message.data ? (const char *) reply.message.data : "");
            s_die ("a request was refused");
        }
        node->open--;
    }
}

static void s_on_frame (void *argument, uint32_t from, uint32_t to, const uint8_t *data,
                        size_t bytes)
{
    (void) from;
    (void) to;
    s_world_t *self = argument;
    peer_frame_t frame;
    peer_part_t part;
    self->bytes += bytes;
    if (peer_frame_read (&frame, data, bytes) != 0) {
        s_die ("a frame is malformed");
    }
    while (peer_frame_next (&frame, &part) == 1) {
        bool is_call =
            part.group == 0 && (part.kind == PEER_LINK_CALL || part.kind == PEER_LINK_CALL_REPLY);
        if (is_call || protocol_is_catalog_group (part.group)) {
            self->catalog_bytes += part.bytes;
        }
    }
}

static void s_start (s_world_t *self, s_node_t *node)
{
    static const char *const zones[ZONES] = {"a", "b", "c"};
    uint32_t id = node->info.id;
    node->env = (dt_env_t){.now_ns = s_node_now_ns,
                           .wall_ms = s_node_wall_ms,
                           .entropy = s_node_entropy,
                           .log = s_node_log,
                           .log_level = DT_LOG_ERROR,
                           .context = node};
    node->clock = sim_clock_new (self->backend, MS (1000));
    node->disk = vfs_sim_disk_new (id, &node->env);
    node->node = sim_node_start (&(sim_node_options_t){
        .env = &node->env,
        .backend = sim_clock_base (node->clock),
        .disk = node->disk,
        .delay = s_disk_delay,
        .reply = s_on_reply,
        .reply_argument = node,
        .snapshot_after_bytes = 16 << 20,
        .in_flight_max = 1000,
        .store = {.limits = DTKV_LIMITS_DEFAULT},
        .node_id = id,
        .sleep_after_ms = 3000,
        .bootstrap = id <= ZONES ? &self->founders : NULL,
        .contacts = &self->founders,
        .net = self->net,
        .endpoint = node->info.peer,
        .service = node->info.service,
        .zone = zones[(id - 1) % ZONES],
        .has_cluster_actor = true,
        .groups = {{.group_id = 1, .later = id > ZONES}},
        .groups_count = 1,
    });
}

static int64_t s_next_ns (const s_node_t *node)
{
    return node->node ? sim_clock_to_world (node->clock, sim_node_next_ns (node->node)) : INT64_MAX;
}

static void s_pass (s_world_t *self, int64_t ms)
{
    int64_t until_ns = s_now_ns (self) + MS (ms);
    fiber_backend_t *backend = fiber_backend_sim_base (self->backend);
    while (s_now_ns (self) < until_ns) {
        int64_t next_ns = until_ns;
        for (s_node_t *node = self->nodes; node < self->nodes + self->nodes_count; node++) {
            int64_t node_ns;
            while ((node_ns = s_next_ns (node)) <= s_now_ns (self)) {
                sim_node_turn (node->node, INT64_MIN);
            }
            next_ns = node_ns < next_ns ? node_ns : next_ns;
        }
        int64_t net_ns = fiber_backend_sim_next_ns (self->backend);
        backend->ops->wait (backend, net_ns < next_ns ? net_ns : next_ns);
    }
}

// Let time pass until a condition holds. Returns how many seconds that took.
static double s_await (s_world_t *self, bool (*holds) (s_world_t *self), const char *otherwise)
{
    int64_t begin_ns = s_now_ns (self);
    while (!holds (self)) {
        if (s_now_ns (self) - begin_ns > MS (1000) * PATIENCE_S) {
            s_die (otherwise);
        }
        s_pass (self, POLL_MS);
    }
    return (double) (s_now_ns (self) - begin_ns) / 1e9;
}

// --- the operator --------------------------------------------------------------------------------

// Frees the body.
static void s_ask (s_node_t *node, uint32_t operation, uint32_t group_id, dt_buffer_t *body)
{
    dt_buffer_t frame = {0};
    protocol_request_write (&frame, &(protocol_request_t){.id = group_id + 1,
                                                          .operation = operation,
                                                          .group = group_id,
                                                          .timeout_ms = 60000,
                                                          .body = {body->data, body->bytes}});
    sim_port_push (sim_node_port (node->node), 0, frame.data, frame.bytes);
    node->open++;
    dt_buffer_deinit (&frame);
    dt_buffer_deinit (body);
}

static void s_describe (const s_world_t *self, const uint32_t voters[ZONES], raft_config_t *config)
{
    for (size_t zone = 0; zone < ZONES; zone++) {
        raft_node_list_add (&config->voters, voters[zone]);
        raft_config_describe (config, &self->nodes[voters[zone] - 1].info);
    }
}

// Ask each node for a few more of its groups. Returns true once all exist.
static bool s_create_groups (s_world_t *self)
{
    bool is_done = true;
    for (s_node_t *node = self->nodes; node < self->nodes + self->nodes_count; node++) {
        for (; node->next_group <= self->groups_count && node->open < OPEN_MAX;
             node->next_group++) {
            const uint32_t *voters = self->voters[node->next_group - 1];
            if (voters[(node->info.id - 1) % ZONES] == node->info.id) {
                raft_config_t config = {0};
                dt_buffer_t body = {0};
                s_describe (self, voters, &config);
                raft_change_write (&body, &config, 0, 0);
                s_ask (node, PROTOCOL_GROUP_ADD, node->next_group, &body);
            }
        }
        is_done = is_done && node->open == 0;
    }
    return is_done;
}

// The reconciler's view; an empty one if there is no reconciler.
static const cluster_catalog_t *s_view (const s_world_t *self)
{
    static const cluster_catalog_t none;
    for (const s_node_t *node = self->nodes; node < self->nodes + self->nodes_count; node++) {
        const cluster_catalog_t *view =
            node->node ? cluster_actor_view (sim_node_cluster_actor (node->node)) : NULL;
        if (view) {
            return view;
        }
    }
    return &none;
}

static bool s_is_healthy (s_world_t *self)
{
    const cluster_catalog_t *view = s_view (self);
    cluster_health_t health = cluster_health (view);
    return view->groups_count == self->groups_count && health.groups_unavailable == 0 &&
           health.groups_degraded == 0;
}

// Whether each group that a lost node has led has another leader. The nodes themselves are asked.
static bool s_all_are_led (s_world_t *self)
{
    for (uint32_t id = 1; id <= self->groups_count; id++) {
        bool is_led = false;
        for (size_t zone = 0; zone < ZONES && !is_led; zone++) {
            sim_node_t *node = self->nodes[self->voters[id - 1][zone] - 1].node;
            const raft_core_t *core = node ? sim_node_core (node, id) : NULL;
            raft_status_t status = {0};
            if (core) {
                raft_core_status (core, &status);
            }
            is_led = status.ready;
        }
        if (!is_led) {
            return false;
        }
    }
    return true;
}

static bool s_plan_is_done (s_world_t *self)
{
    const cluster_catalog_t *view = s_view (self);
    if (view->plans_count > 0 && view->plans[0].state == CLUSTER_PLAN_FAILED) {
        s_die (view->plans[0].message);
    }
    return view->plans_count > 0 && view->plans[0].state == CLUSTER_PLAN_DONE;
}

// --- measurements --------------------------------------------------------------------------------

static uint64_t s_bytes_written (const s_world_t *self)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        bytes += vfs_sim_counters (self->nodes[i].disk)->bytes_written;
    }
    return bytes;
}

static void s_measure_rest (s_world_t *self)
{
    dt_buffer_t stored = {0};
    cluster_wire_write (s_view (self), CLUSTER_WIRE_STORED, &stored);
    printf ("catalog: %zu bytes\n", stored.bytes);
    dt_buffer_deinit (&stored);
    uint64_t written = s_bytes_written (self);
    self->bytes = self->catalog_bytes = 0;
    s_pass (self, 1000 * REST_S);
    printf ("at rest, all nodes together: %" PRIu64 " bytes/s sent, %" PRIu64
            " of them for the catalog; %" PRIu64 " bytes/s written\n",
            self->bytes / REST_S, self->catalog_bytes / REST_S,
            (s_bytes_written (self) - written) / REST_S);
}

static void s_measure_loss (s_world_t *self, const char *moves_max)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_array (&body, 2);
    msgpack_write_text (&body, "moves-max");
    msgpack_write_text (&body, moves_max);
    s_ask (&self->nodes[0], PROTOCOL_CLUSTER_SET, 0, &body);
    s_pass (self, 1000);

    s_node_t *lost = &self->nodes[self->nodes_count - 1];
    cluster_share_t share = cluster_health_share (s_view (self), lost->info.id);
    sim_clock_detach (lost->clock);
    sim_node_crash (&lost->node);
    printf ("a node with %" PRIu32 " replicas is lost; it led %" PRIu32 " groups\n", share.replicas,
            share.leaders);
    printf ("all groups have a leader after %.1f s\n",
            s_await (self, s_all_are_led, "a group has no leader"));

    msgpack_write_array (&body, 3);
    cluster_wire_write_goal (&(cluster_goal_t){.kind = CLUSTER_PLAN_REMOVE, .node = lost->info.id},
                             &body);
    msgpack_write_uint (&body, 1);
    msgpack_write_uint (&body, 0);
    s_ask (&self->nodes[0], PROTOCOL_PLAN_SUBMIT, 0, &body);
    printf ("a plan has removed the node after another %.1f s, with moves-max %s\n",
            s_await (self, s_plan_is_done, "the plan does not end"), moves_max);
    s_await (self, s_is_healthy, "the groups do not recover");
}

// --- a run ---------------------------------------------------------------------------------------

// The groups take turns on the nodes of the first zone, and are placed by chance in the others.
static void s_place_groups (s_world_t *self)
{
    self->voters = dt_zalloc (self->groups_count, sizeof *self->voters);
    for (uint32_t i = 0; i < self->groups_count; i++) {
        for (uint32_t zone = 0; zone < ZONES; zone++) {
            uint32_t count = (self->nodes_count - zone + ZONES - 1) / ZONES;
            dt_assert (count > 0);
            uint64_t place =
                zone == 0 || i == 0 ? i % count : dt_random_below (&self->random, count);
            self->voters[i][zone] = (uint32_t) place * ZONES + zone + 1;
        }
    }
}

static void s_init (s_world_t *self)
{
    dt_random_init (&self->random, 1);
    self->backend = fiber_backend_sim_new (1, true);
    self->net = sim_net_new (self->backend, 1);
    sim_net_watch (self->net, s_on_frame, self);
    for (uint32_t id = 1; id <= self->nodes_count; id++) {
        s_node_t *node = &self->nodes[id - 1];
        *node = (s_node_t){.world = self, .info.id = id, .next_group = 2};
        snprintf (node->info.peer, sizeof node->info.peer, "tcp://node-%" PRIu32 ":9331", id);
        snprintf (node->info.service, sizeof node->info.service, "tcp://node-%" PRIu32 ":9332", id);
    }
    s_place_groups (self);
    s_describe (self, self->voters[0], &self->founders);
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        s_start (self, &self->nodes[i]);
    }
}

static void s_deinit (s_world_t *self)
{
    for (s_node_t *node = self->nodes; node < self->nodes + self->nodes_count; node++) {
        if (node->node) {
            sim_clock_detach (node->clock);
            sim_node_kill (&node->node);
        }
        vfs_sim_disk_destroy (&node->disk);
        sim_clock_destroy (&node->clock);
    }
    sim_net_destroy (&self->net);
    fiber_backend_sim_destroy (&self->backend);
    free (self->voters);
}

int main (int argc, char **argv)
{
    int nodes = argc == 3 || argc == 4 ? atoi (argv[1]) : 0;
    int groups = nodes ? atoi (argv[2]) : 0;
    if (nodes < 2 * ZONES || nodes > SIM_NET_NODES_MAX || groups < 2 * nodes ||
        groups > CLUSTER_GROUPS_MAX) {
        fprintf (stderr,
                 "usage: dtsim_scale NODES GROUPS [MOVES_MAX], with %d to %d nodes and at least "
                 "twice as many groups\n",
                 2 * ZONES, SIM_NET_NODES_MAX);
        return 2;
    }
    setvbuf (stdout, NULL, _IOLBF, 0);
    s_world_t *self = dt_zalloc (1, sizeof *self);
    self->nodes_count = (uint32_t) nodes;
    self->groups_count = (uint32_t) groups;
    s_init (self);
    s_pass (self, 3000);
    double took_s = s_await (self, s_create_groups, "the groups are not created");
    took_s += s_await (self, s_is_healthy, "the catalog does not list all groups as healthy");
    printf ("%d nodes: %d groups are created and in the catalog after %.1f s\n", nodes, groups,
            took_s);
    s_pass (self, 1000 * SETTLE_S);
    s_measure_rest (self);
    s_measure_loss (self, argc == 4 ? argv[3] : "2");
    s_deinit (self);
    free (self);
    return 0;
}
