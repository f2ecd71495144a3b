// dtsim_scale - measures a large cluster of whole simulated nodes: the size of its catalog, its
// traffic at rest, and the time that it takes to recover from the loss of a node.
//
//     dtsim_scale NODES GROUPS [MOVES_MAX]
//     dtsim_scale NODES GROUPS --load CROSS_PERCENT REGION_GROUPS [FAR_PERCENT [BYTE_NS]]
//
// The second form measures the throughput of transactions instead (sim_load.h). With --early-load, it
// does so while the catalog is being sent to all nodes.
//
// The nodes have the default timeouts and stand in three zones. Each group is empty, and has one
// voter in each zone. A frame takes 0.1 ms, a sync 1 ms, and computing takes no time.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_random.h"
#include "dtkv/cluster/catalog/cluster_wire.h"
#include "raft/group/raft_change.h"
#include "tests/sim/sim_load.h"
#include "transport/peer/peer_protocol.h"
#include "transport/protocol/protocol_catalog.h"
#include "transport/protocol/protocol_operation.h"

#define MS(n) (INT64_C (1000000) * (n))

enum { ZONES = 3, POLL_MS = 100, PATIENCE_S = 600, SETTLE_S = 10, REST_S = 10, OPEN_MAX = 16 };

typedef struct {
    uint32_t next_group; // It has been asked to create all of its groups below this one.
    uint32_t open;       // Requests that it has not answered.
} s_node_t;

typedef struct {
    sim_lan_t lan;
    uint32_t groups_count;
    raft_config_t founders;
    s_node_t nodes[SIM_NET_NODES_MAX + 1]; // By id.
    uint32_t (*voters)[ZONES];             // Owned. By group id - 1.
    uint64_t bytes;                        // Of all frames between nodes so far.
    uint64_t catalog_bytes; // Of their parts that are node calls or of the catalog group.
    sim_load_t *load;       // Owned. NULL unless the throughput is being measured.
} s_world_t;

static void s_die (const char *why)
{
    fprintf (stderr, "dtsim_scale: %s\n", why);
    exit (1);
}

// --- nodes and time ------------------------------------------------------------------------------

static void s_log (const sim_lan_node_t *node, dt_log_level_t level, const char *line)
{
    if (node->node) { // Otherwise it is being killed, so all its writes fail.
        sim_lan_print (node, level, line);
    }
}

static void s_disk_delay (void *argument, vfs_sim_op_t op, uint64_t bytes, int64_t stall_ns)
{
    (void) argument;
    if ((op == VFS_SIM_SYNC || op == VFS_SIM_SYNC_DIRECTORY) && fiber_self ()) {
        (void) fiber_sleep_until (fiber_now_ns () + MS (1) + (int64_t) bytes + stall_ns);
    }
}

// Each node has one client, whose number is the node's id.
static void s_on_reply (void *argument, uint32_t client, const uint8_t *data, size_t bytes)
{
    s_world_t *self = argument;
    if (self->load) {
        sim_load_take (self->load, client, data, bytes);
        return;
    }
    msgpack_cursor_t frame = sim_wire_cursor (data, bytes);
    for (protocol_reply_t reply; protocol_reply_next (&frame, &reply) == 1;) {
        if (reply.code != 0) {
            fprintf (stderr, "node %" PRIu32 ": code %" PRIu32 " %.*s\n", client, reply.code,
                     (int) reply.message.bytes,
                     reply.message.data ? (const char *) reply.message.data : "");
            s_die ("a request was refused");
        }
        self->nodes[client].open--;
    }
}

static void s_on_frame (void *argument, uint32_t from, uint32_t to, const uint8_t *data,
                        size_t bytes)
{
    s_world_t *self = argument;
    peer_frame_t frame;
    peer_part_t part;
    self->bytes += bytes;
    if (self->load) {
        sim_load_see_frame (self->load, from, to, bytes);
    }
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

static void s_start (s_world_t *self, uint32_t id)
{
    static const char *const zones[ZONES] = {"a", "b", "c"};
    sim_lan_node_t *node = &self->lan.nodes[id];
    self->nodes[id].next_group = 2;
    sim_lan_start (node, &(sim_node_options_t){
                             .delay = s_disk_delay,
                             .reply = s_on_reply,
                             .reply_argument = self,
                             .snapshot_after_bytes = 16 << 20,
                             .in_flight_max = 200000,
                             .store = {.limits = DTKV_LIMITS_DEFAULT},
                             .sleep_after_ms = 3000,
                             .bootstrap = id <= ZONES ? &self->founders : NULL,
                             .contacts = &self->founders,
                             .net = self->lan.net,
                             .service = node->address.service,
                             .zone = zones[(id - 1) % ZONES],
                             .has_cluster_actor = true,
                             .has_migrator = true,
                             .groups = {{.group_id = 1, .later = id > ZONES}},
                             .groups_count = 1,
                         });
}

// Let time pass until a condition holds. Returns how many seconds that took.
static double s_await (s_world_t *self, bool (*holds) (s_world_t *self), const char *otherwise)
{
    int64_t begin_ns = sim_lan_now_ns (&self->lan);
    while (!holds (self)) {
        if (sim_lan_now_ns (&self->lan) - begin_ns > MS (1000) * PATIENCE_S) {
            s_die (otherwise);
        }
        sim_lan_pass (&self->lan, POLL_MS);
    }
    return (double) (sim_lan_now_ns (&self->lan) - begin_ns) / 1e9;
}

// --- the operator --------------------------------------------------------------------------------

// Frees the body.
static void s_ask (s_world_t *self, uint32_t id, uint32_t operation, uint32_t group_id,
                   dt_buffer_t *body)
{
    sim_wire_send (sim_node_port (self->lan.nodes[id].node), id,
                   &(protocol_request_t){.id = group_id + 1,
                                         .operation = operation,
                                         .group = group_id,
                                         .timeout_ms = 60000,
                                         .body = {body->data, body->bytes}});
    self->nodes[id].open++;
    dt_buffer_deinit (body);
}

static void s_describe (const uint32_t voters[ZONES], raft_config_t *config)
{
    for (size_t zone = 0; zone < ZONES; zone++) {
        sim_lan_list (config, &config->voters, voters[zone]);
    }
}

// Ask each node for a few more of its groups. Returns true once all exist.
static bool s_create_groups (s_world_t *self)
{
    bool is_done = true;
    for (uint32_t id = 1; id <= self->lan.count; id++) {
        s_node_t *node = &self->nodes[id];
        for (; node->next_group <= self->groups_count && node->open < OPEN_MAX;
             node->next_group++) {
            const uint32_t *voters = self->voters[node->next_group - 1];
            if (voters[(id - 1) % ZONES] == id) {
                raft_config_t config = {0};
                dt_buffer_t body = {0};
                s_describe (voters, &config);
                raft_change_write (&body, &config, 0, 0);
                s_ask (self, id, PROTOCOL_GROUP_ADD, node->next_group, &body);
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
    for (uint32_t id = 1; id <= self->lan.count; id++) {
        sim_node_t *node = self->lan.nodes[id].node;
        const cluster_catalog_t *view =
            node ? cluster_actor_view (sim_node_cluster_actor (node)) : NULL;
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
            sim_node_t *node = self->lan.nodes[self->voters[id - 1][zone]].node;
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
    for (uint32_t id = 1; id <= self->lan.count; id++) {
        bytes += vfs_sim_counters (self->lan.nodes[id].disk)->bytes_written;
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
    sim_lan_pass (&self->lan, 1000 * REST_S);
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
    s_ask (self, 1, PROTOCOL_CLUSTER_SET, 0, &body);
    sim_lan_pass (&self->lan, 1000);

    sim_lan_node_t *lost = &self->lan.nodes[self->lan.count];
    cluster_share_t share = cluster_health_share (s_view (self), lost->id);
    sim_lan_end (lost, sim_node_crash);
    printf ("a node with %" PRIu32 " replicas is lost; it led %" PRIu32 " groups\n", share.replicas,
            share.leaders);
    printf ("all groups have a leader after %.1f s\n",
            s_await (self, s_all_are_led, "a group has no leader"));

    sim_wire_write_plan (&body, &(cluster_goal_t){.kind = CLUSTER_PLAN_REMOVE, .node = lost->id}, 1,
                         false);
    s_ask (self, 1, PROTOCOL_PLAN_SUBMIT, 0, &body);
    printf ("a plan has removed the node after another %.1f s, with moves-max %s\n",
            s_await (self, s_plan_is_done, "the plan does not end"), moves_max);
    s_await (self, s_is_healthy, "the groups do not recover");
}

static void s_measure_load (s_world_t *self, bool is_early, int count, char **words)
{
    const sim_load_options_t options = {.lan = &self->lan,
                                        .voters = self->voters,
                                        .groups = self->groups_count,
                                        .is_early = is_early,
                                        .cross_percent = (uint32_t) atoi (words[0]),
                                        .region_groups = (uint32_t) atoi (words[1]),
                                        .far_percent = count > 2 ? (uint32_t) atoi (words[2]) : 0,
                                        .byte_ns = count > 3 ? (uint32_t) atoi (words[3]) : 4000};
    if (options.cross_percent > 100 || options.far_percent > 100 || options.region_groups < 2 ||
        options.groups % options.region_groups != 0) {
        s_die ("percentages must be from 0 to 100, and REGION_GROUPS a divisor of GROUPS above 1");
    }
    self->load = sim_load_new (&options);
    if (!sim_load_run (self->load)) {
        s_die ("the load has failed");
    }
}

// --- a run ---------------------------------------------------------------------------------------

// The groups take turns on the nodes of the first zone, and are placed by chance in the others.
static void s_place_groups (s_world_t *self)
{
    self->voters = dt_zalloc (self->groups_count, sizeof *self->voters);
    for (uint32_t i = 0; i < self->groups_count; i++) {
        for (uint32_t zone = 0; zone < ZONES; zone++) {
            uint32_t count = (self->lan.count - zone + ZONES - 1) / ZONES;
            dt_assert (count > 0);
            uint64_t place =
                zone == 0 || i == 0 ? i % count : dt_random_below (&self->lan.random, count);
            self->voters[i][zone] = (uint32_t) place * ZONES + zone + 1;
        }
    }
}

static void s_init (s_world_t *self)
{
    sim_lan_init (&self->lan, 1);
    sim_net_watch (self->lan.net, s_on_frame, self);
    s_place_groups (self);
    s_describe (self->voters[0], &self->founders);
    for (uint32_t id = 1; id <= self->lan.count; id++) {
        s_start (self, id);
    }
}

int main (int argc, char **argv)
{
    const bool is_early = argc > 3 && strcmp (argv[3], "--early-load") == 0;
    const bool has_load = argc >= 6 && argc <= 8 && (is_early || strcmp (argv[3], "--load") == 0);
    int nodes = argc == 3 || argc == 4 || has_load ? atoi (argv[1]) : 0;
    int groups = nodes ? atoi (argv[2]) : 0;
    if (nodes < 2 * ZONES || nodes > SIM_NET_NODES_MAX || groups < 2 * nodes ||
        groups > CLUSTER_GROUPS_MAX) {
        fprintf (
            stderr,
            "usage: dtsim_scale NODES GROUPS [MOVES_MAX | --[early-]load CROSS_PERCENT "
            "REGION_GROUPS "
            "[FAR_PERCENT [BYTE_NS]]], with %d to %d nodes and at least twice as many groups\n",
            2 * ZONES, SIM_NET_NODES_MAX);
        return 2;
    }
    setvbuf (stdout, NULL, _IOLBF, 0);
    s_world_t *self = dt_zalloc (1, sizeof *self);
    self->lan = (sim_lan_t){.count = (uint32_t) nodes,
                            .log_level = DT_LOG_ERROR,
                            .log = s_log,
                            .epoch_ms = INT64_C (1700000000000)};
    self->groups_count = (uint32_t) groups;
    s_init (self);
    sim_lan_pass (&self->lan, 3000);
    double took_s = s_await (self, s_create_groups, "the groups are not created");
    took_s += s_await (self, s_is_healthy, "the catalog does not list all groups as healthy");
    printf ("%d nodes: %d groups are created and in the catalog after %.1f s\n", nodes, groups,
            took_s);
    sim_lan_pass (&self->lan, 1000 * SETTLE_S);
    if (has_load) {
        s_measure_load (self, is_early, argc - 4, argv + 4);
    } else {
        s_measure_rest (self);
        s_measure_loss (self, argc == 4 ? argv[3] : "2");
    }
    sim_lan_deinit (&self->lan);
    sim_load_destroy (&self->load);
    free (self->voters);
    free (self);
    return 0;
}
