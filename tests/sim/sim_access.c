#include "tests/sim/sim_access.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "raft/group/raft_change.h"
#include "raft/session/dtkv_result.h"
#include "tests/sim/sim_access_judge.h"
#include "tests/sim/sim_lan.h"
#include "tests/sim/sim_restore.h"
#include "transport/protocol/protocol_operation.h"

#define MS(n) (INT64_C (1000000) * (n))

enum { FOUNDERS = 3, LONER = 4, JOINER = 5, RESTORED = 6, NODES = 6 }; // ids
enum { RULES_GROUP = 1, LONE_GROUP = 103, SHARED_GROUP = 104 };

enum {
    EPISODES = 6,
    ELECTION_MS = 300,
    SPREAD_MS = 1000,  // A change of the rules holds at all nodes that can be reached after this.
    SETTLE_MS = 10000, // Links that were cut work again after this.
    PROBE_MS = 40,     // between two rounds of requests
    RETRY_MS = 300,    // of the administrator
    RETRIES_MAX = 100,
    NO_CODE = -1,
    CATALOG_EPISODES = 3,
    CATALOG_WITHIN_S = 90, // After the last fault, every copy has the newest rules.
};

typedef struct {
    uint32_t node_id;
    uint32_t client;
    uint32_t group_id;
    uint32_t operation;
    unsigned permission; // that it needs; 0: it is the administrator's
    uint32_t oldest;     // The oldest version of the rules by which it may be judged.
    int code;            // of the reply; NO_CODE: none has come
} s_request_t;

typedef struct {
    dt_buffer_t *events;
    sim_access_totals_t *totals;
    sim_result_t *result;
    sim_lan_t lan;
    raft_config_t founders;
    raft_config_t restored; // the members of the new cluster
    bool restores_beside;   // That cluster begins a group 1, too.
    // By id: the index of the rules that a node went by at the last look, in this life.
    uint64_t editions[NODES + 1];
    uint64_t listed[NODES + 1]; // The same for the rules in its copy of the catalog.
    sim_access_judge_t judge;
    uint32_t oldest;       // No node may go by an older version of the rules.
    s_request_t *requests; // [id - 1]
    size_t requests_count;
    bool has_moved;        // The joiner alone hosts the group where the rules are made.
    bool has_catalog;      // The nodes run the cluster actor.
    bool is_catalog_alone; // Nodes that start ignore the rules that other keepers send.
    size_t page_bytes;     // As sim_node_options_t.rules_page_bytes.
} s_world_t;

static __attribute__ ((format (printf, 2, 3))) void s_fail (s_world_t *self, const char *format,
                                                            ...)
{
    va_list arguments;
    va_start (arguments, format);
    if (!self->result->failure[0]) {
        vsnprintf (self->result->failure, sizeof self->result->failure, format, arguments);
    }
    va_end (arguments);
}

static bool s_chance (s_world_t *self, uint64_t one_in)
{
    return dt_random_chance (&self->lan.random, 1, one_in);
}

// --- requests ------------------------------------------------------------------------------------

static bool s_is_served (int code)
{
    return code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE || code == DTKV_NOT_FOUND;
}

static void s_judge_reply (s_world_t *self, const s_request_t *request)
{
    self->totals->served += s_is_served (request->code);
    self->totals->denied += request->code == -DT_ERR_DENIED;
    self->totals->not_ready += request->code == -DT_ERR_NOT_READY;
    if (s_is_served (request->code) &&
        !sim_access_judge_allows (&self->judge, request->oldest, request->client,
                                  request->permission)) {
        s_fail (self,
                "node %" PRIu32 " served %s in group %" PRIu32 " to client %" PRIu32
                ", which versions %" PRIu32 " to %" PRIu32 " of the rules all forbid",
                request->node_id, protocol_operation_name (request->operation), request->group_id,
                request->client, request->oldest, self->judge.sent);
    }
}

static void s_on_reply (void *argument, uint32_t client, const uint8_t *data, size_t bytes)
{
    s_world_t *self = argument;
    msgpack_cursor_t frame = sim_wire_cursor (data, bytes);
    for (protocol_reply_t reply; protocol_reply_next (&frame, &reply) == 1;) {
        dt_assert (reply.id >= 1 && reply.id <= self->requests_count);
        s_request_t *request = &self->requests[reply.id - 1];
        dt_assert (request->client == client);
        request->code = (int) reply.code;
        const uint64_t event[] = {reply.id, reply.code, (uint64_t) sim_lan_now_ns (&self->lan)};
        self->result->trace = dt_hash64 (event, sizeof event, self->result->trace);
        dt_buffer_append (self->events, &self->result->trace, sizeof self->result->trace);
        if (request->permission != 0) {
            s_judge_reply (self, request);
        }
    }
}

// Returns the request's place in `requests`. A node that is down never answers.
static size_t s_send (s_world_t *self, const s_request_t *request, const dt_buffer_t *body,
                      bool is_stale)
{
    size_t place = self->requests_count++;
    self->requests = dt_realloc (self->requests, self->requests_count * sizeof *self->requests);
    self->requests[place] = *request;
    self->requests[place].code = NO_CODE;
    sim_node_t *node = self->lan.nodes[request->node_id].node;
    const protocol_request_t sent = {
        .id = place + 1,
        .operation = request->operation,
        .group = request->group_id,
        .timeout_ms = request->group_id ? RETRY_MS : SETTLE_MS,
        .read_mode = is_stale ? RAFT_READ_STALE : 0,
        .body = {body->data, body->bytes},
    };
    if (node) {
        sim_wire_send (sim_node_port (node), request->client, &sent);
    }
    return place;
}

static uint32_t s_some_group (s_world_t *self, uint32_t node_id)
{
    if (node_id == RESTORED && self->restores_beside && s_chance (self, 2)) {
        return RULES_GROUP;
    }
    if (node_id == LONER || node_id == RESTORED) {
        return LONE_GROUP;
    }
    if (self->has_moved) {
        return RULES_GROUP;
    }
    return node_id == JOINER || s_chance (self, 2) ? SHARED_GROUP : RULES_GROUP;
}

typedef struct {
    uint32_t operation;
    unsigned permissions; // Each of them is enough.
    const char *path;     // The topic does not exist, which only a permitted client learns.
    const char *rest;     // The other arguments, as MessagePack.
    uint32_t arguments;
} s_probe_t;

static const s_probe_t s_probes[] = {
    {PROTOCOL_GET, SIM_ACCESS_READ, "key", "", 1},
    {PROTOCOL_SLOW, SIM_ACCESS_OPERATE, NULL, "", 0},
    {PROTOCOL_PUT, SIM_ACCESS_WRITE, "key", "\xa1v", 2},
    {PROTOCOL_PUBLISH, SIM_ACCESS_WRITE | SIM_ACCESS_PUBLISH, "topic", "\x91\x91\xa1v", 2},
    {PROTOCOL_SETTLE, SIM_ACCESS_WRITE, "topic.queue", "\x01\x01\x01", 4},
    {PROTOCOL_TOPIC_REMOVE, SIM_ACCESS_CREATE, "topic", "", 1},
};

enum { READ_PROBES = 2, PROBES = sizeof s_probes / sizeof *s_probes };

// A third of the probes are writes, which take turns.
static const s_probe_t *s_some_probe (s_world_t *self)
{
    const uint64_t kind = dt_random_below (&self->lan.random, 3);
    return &s_probes[kind == 1 ? READ_PROBES + self->requests_count % (PROBES - READ_PROBES)
                               : kind / 2];
}

// Have a client ask a node for something that needs a permission.
static void s_probe (s_world_t *self, uint32_t node_id, uint32_t client, const s_probe_t *probe)
{
    s_request_t request = {
        .node_id = node_id,
        .client = client,
        .group_id = s_some_group (self, node_id),
        .operation = probe->operation,
        .permission = probe->permissions,
        .oldest = self->oldest,
    };
    bool is_stale = request.operation == PROTOCOL_GET && s_chance (self, 2);
    if (request.group_id == RULES_GROUP && request.operation != PROTOCOL_SLOW && !is_stale) {
        request.oldest = self->judge.acknowledged;
    }
    dt_buffer_t body = {0};
    msgpack_write_array (&body, probe->arguments);
    if (probe->path) {
        msgpack_write_text (&body, probe->path);
    }
    dt_buffer_append (&body, probe->rest, strlen (probe->rest));
    s_send (self, &request, &body, is_stale);
    dt_buffer_deinit (&body);
}

// --- nodes and time ------------------------------------------------------------------------------

// A slow disk makes the time long in which a node listens and has not yet read its logs.
static void s_disk_delay (void *argument, vfs_sim_op_t op, uint64_t bytes, int64_t stall_ns)
{
    (void) op;
    (void) bytes;
    s_world_t *self = argument;
    (void) fiber_sleep_until (fiber_now_ns () + stall_ns +
                              (int64_t) dt_random_below (&self->lan.random, MS (4)));
}

static void s_choose_groups (const s_world_t *self, uint32_t id, sim_node_options_t *options)
{
    sim_node_group_t *groups = options->groups;
    if (id <= FOUNDERS) {
        options->bootstrap = &self->founders;
        groups[options->groups_count++] = (sim_node_group_t){.group_id = RULES_GROUP};
        groups[options->groups_count++] = (sim_node_group_t){.group_id = SHARED_GROUP};
    } else if (id == RESTORED) {
        options->bootstrap = &self->restored;
        options->cluster_id = SIM_RESTORE_CLUSTER_ID;
        options->net = NULL;
        groups[options->groups_count++] =
            (sim_node_group_t){.group_id = RULES_GROUP, .later = !self->restores_beside};
        groups[options->groups_count++] = (sim_node_group_t){.group_id = LONE_GROUP};
    } else {
        options->contacts = &self->founders;
        groups[options->groups_count++] = (sim_node_group_t){
            .group_id = id == LONER ? LONE_GROUP : SHARED_GROUP, .later = id == LONER};
        if (id == JOINER) {
            groups[options->groups_count++] =
                (sim_node_group_t){.group_id = RULES_GROUP, .later = true};
        }
    }
}

static void s_start (s_world_t *self, uint32_t id)
{
    sim_node_options_t options = {
        .delay = s_disk_delay,
        .delay_argument = self,
        .reply = s_on_reply,
        .reply_argument = self,
        .placement =
            (sim_node_placement_t) dt_random_below (&self->lan.random, SIM_NODE_PLACEMENTS),
        .segment_bytes = 64 * 1024,
        .snapshot_after_bytes = 4096,
        .in_flight_max = 1000,
        .store = {.limits = DTKV_LIMITS_DEFAULT},
        .election_timeout_ms = ELECTION_MS,
        .sleep_after_ms = ELECTION_MS,
        .net = self->lan.net,
        .who = sim_access_who,
        .has_cluster_actor = self->has_catalog && id != RESTORED,
        .rules_page_bytes = self->page_bytes,
        .ignores_told_rules = self->is_catalog_alone,
    };
    self->editions[id] = self->listed[id] = 0;
    s_choose_groups (self, id, &options);
    sim_lan_start (&self->lan.nodes[id], &options);
    self->totals->starts++;
}

static void s_end (s_world_t *self, uint32_t id)
{
    if (self->lan.nodes[id].node) {
        sim_lan_end (&self->lan.nodes[id], s_chance (self, 2) ? sim_node_crash : sim_node_kill);
    }
}

static void s_check_editions (s_world_t *self, uint32_t id, sim_node_t *node)
{
    cluster_catalog_t copy = {0};
    cluster_actor_copy (sim_node_cluster_actor (node), &copy);
    uint64_t edition = sim_node_rules (node).index;
    if (edition < self->editions[id] || copy.rules.index < self->listed[id]) {
        s_fail (self,
                "node %" PRIu32 " had edition %" PRIu64 " of the rules and %" PRIu64
                " in its catalog, and now has %" PRIu64 " and %" PRIu64,
                id, self->editions[id], self->listed[id], edition, copy.rules.index);
    }
    self->editions[id] = edition;
    self->listed[id] = copy.rules.index;
    cluster_catalog_deinit (&copy);
}

static void s_pass (s_world_t *self, int64_t ms)
{
    int64_t until_ns = sim_lan_now_ns (&self->lan) + MS (ms);
    while (sim_lan_now_ns (&self->lan) < until_ns && !self->result->failure[0]) {
        uint32_t failed = sim_lan_step (&self->lan, until_ns);
        if (failed) {
            s_fail (self, "node %" PRIu32 " has failed", failed);
        }
    }
    for (uint32_t id = 1; self->has_catalog && id <= JOINER && !self->result->failure[0]; id++) {
        if (self->lan.nodes[id].node) {
            s_check_editions (self, id, self->lan.nodes[id].node);
        }
    }
}

// Let time pass while clients ask all nodes that run.
static void s_pass_probing (s_world_t *self, int64_t ms)
{
    for (; ms > 0; ms -= PROBE_MS) {
        for (uint32_t id = 1; id <= NODES; id++) {
            if (self->lan.nodes[id].node) {
                s_probe (self, id,
                         (uint32_t) dt_random_below (&self->lan.random, SIM_ACCESS_CLIENTS),
                         s_some_probe (self));
            }
        }
        s_pass (self, PROBE_MS);
    }
}

// --- the administrator ---------------------------------------------------------------------------

// Send a request to the nodes first .. last until one has carried it out. Frees the body.
static bool s_administer (s_world_t *self, const s_request_t *wanted, uint32_t last,
                          dt_buffer_t *body, int tries)
{
    s_request_t request = *wanted;
    request.client = SIM_ACCESS_LOCAL;
    bool is_done = false;
    for (; tries > 0 && !is_done && !self->result->failure[0]; tries--) {
        size_t first = self->requests_count;
        for (request.node_id = wanted->node_id; request.node_id <= last; request.node_id++) {
            s_send (self, &request, body, false);
        }
        s_pass_probing (self, RETRY_MS);
        for (size_t i = first; i <= first + last - wanted->node_id; i++) {
            // A comparison fails only because an earlier attempt has succeeded.
            is_done = is_done || self->requests[i].code == DTKV_SUCCESS ||
                      self->requests[i].code == DTKV_CAS_MISMATCH;
        }
    }
    dt_buffer_deinit (body);
    return is_done;
}

static void s_insist (s_world_t *self, const s_request_t *request, uint32_t last, dt_buffer_t *body)
{
    if (!s_administer (self, request, last, body, RETRIES_MAX)) {
        s_fail (self, "the administrator's %s is never carried out",
                protocol_operation_name (request->operation));
    }
}

// Try to commit the newest version of the rules.
static void s_commit_rules (s_world_t *self, int tries)
{
    sim_access_judge_t *judge = &self->judge;
    if (judge->acknowledged == judge->sent) {
        return;
    }
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 5);
    msgpack_write_text (&body, judge->changed ? "@access.who.bob" : "@access.who.ann");
    msgpack_write_uint (&body,
                        1); // It compares the key's version, so a late attempt changes nothing.
    msgpack_write_uint (&body, judge->writes[judge->changed] - 1);
    msgpack_write_text (&body, judge->rules[judge->changed]);
    msgpack_write_uint (&body, PROTOCOL_FLAG_PARENTS);
    const s_request_t request = {.node_id = self->has_moved ? JOINER : 1,
                                 .group_id = RULES_GROUP,
                                 .operation = PROTOCOL_COMPARE_AND_SET};
    if (s_administer (self, &request, self->has_moved ? JOINER : FOUNDERS, &body, tries)) {
        judge->acknowledged = judge->sent;
        self->totals->changes++;
    }
}

// Give a node that has just come its group.
static void s_admit (s_world_t *self, uint32_t id)
{
    raft_config_t *config = dt_zalloc (1, sizeof *config);
    dt_buffer_t body = {0};
    s_request_t request = {.node_id = id, .group_id = LONE_GROUP, .operation = PROTOCOL_GROUP_ADD};
    if (id == JOINER) {
        *config = self->founders;
        request = (s_request_t){
            .node_id = 1, .group_id = SHARED_GROUP, .operation = PROTOCOL_CONFIG_PREPARE};
    }
    sim_lan_list (config, id == JOINER ? &config->observers : &config->voters, id);
    raft_change_write (&body, config, 0, 0);
    s_insist (self, &request, id == JOINER ? FOUNDERS : id, &body);
    free (config);
}

// Have the catalog trust the loner, whose group no mount point leads to.
static void s_add_loner (s_world_t *self)
{
    dt_buffer_t body = {0};
    const cluster_goal_t goal = {
        .kind = CLUSTER_PLAN_ADD, .flags = CLUSTER_PLAN_EMPTY, .node = LONER};
    sim_wire_write_plan (&body, &goal, 1, false);
    s_send (
        self,
        &(s_request_t){.node_id = 1, .client = SIM_ACCESS_LOCAL, .operation = PROTOCOL_PLAN_SUBMIT},
        &body, false);
    dt_buffer_deinit (&body);
}

// A running node whose copy of the catalog lacks the newest rules; 0 if there is none.
static uint32_t s_find_outdated (s_world_t *self)
{
    uint64_t newest = 0;
    for (uint32_t id = 1; id <= JOINER; id++) {
        bool hosts = self->has_moved ? id == JOINER : id <= FOUNDERS;
        // A replica that has loaded a snapshot gives the same rules a higher index, so the lowest counts.
        newest =
            hosts && (newest == 0 || self->editions[id] < newest) ? self->editions[id] : newest;
    }
    for (uint32_t id = 1; id <= JOINER; id++) {
        sim_node_t *node = self->lan.nodes[id].node;
        if (node && (self->listed[id] < newest ||
                     !cluster_actor_summary (sim_node_cluster_actor (node)).reconciler)) {
            return id;
        }
    }
    return 0;
}

static void s_await_catalog (s_world_t *self)
{
    for (uint32_t s = 0, id; !self->result->failure[0] && (id = s_find_outdated (self)) != 0; s++) {
        if (s == CATALOG_WITHIN_S) {
            s_fail (self, "the catalog on node %" PRIu32 " does not get the newest rules", id);
        } else if (self->has_moved && s % 10 == 0) {
            const s_request_t request = {.node_id = JOINER,
                                         .client = SIM_ACCESS_LOCAL,
                                         .operation = PROTOCOL_CATALOG_REBUILD};
            dt_buffer_t body = {0};
            msgpack_write_array (&body, 0);
            s_send (self, &request, &body, false);
            dt_buffer_deinit (&body);
        } else if (!self->has_moved && !self->is_catalog_alone) {
            s_add_loner (self);
        }
        s_pass (self, 1000);
    }
}

// Restart the running nodes, so that they ignore the rules that other keepers send, or no longer do.
static void s_leave_to_catalog (s_world_t *self, bool is_alone)
{
    self->is_catalog_alone = is_alone;
    for (uint32_t id = 1; id <= JOINER; id++) {
        if (self->lan.nodes[id].node) {
            s_end (self, id);
            s_start (self, id);
        }
    }
    s_pass (self, SETTLE_MS);
}

// --- a run ---------------------------------------------------------------------------------------

// When all is well, every node serves exactly what the rules allow. Without this, a node that
// refused everything would pass.
static void s_check_at_rest (s_world_t *self)
{
    // A write renews a group's copy of the rules, which would hide faults. So writes wait for the end.
    const size_t probes = self->lan.nodes[RESTORED].node ? PROBES : READ_PROBES;
    size_t first = self->requests_count;
    for (uint32_t id = 1; id <= NODES; id++) {
        for (uint32_t client = 0; self->lan.nodes[id].node && client < SIM_ACCESS_CLIENTS;
             client++) {
            for (size_t i = 0; i < probes; i++) {
                s_probe (self, id, client, &s_probes[i]);
            }
        }
    }
    s_pass (self, RETRY_MS);
    for (size_t i = first; i < self->requests_count; i++) {
        const s_request_t *request = &self->requests[i];
        bool allowed = sim_access_judge_allows (&self->judge, self->judge.sent, request->client,
                                                request->permission);
        if (allowed ? !s_is_served (request->code) : request->code != -DT_ERR_DENIED) {
            s_fail (self, "at rest, node %" PRIu32 " answers %s of client %" PRIu32 " with code %d",
                    request->node_id, protocol_operation_name (request->operation), request->client,
                    request->code);
        }
    }
}

// Take nodes down and cut the network, change the rules, and bring the nodes back. `comes`: a new
// node comes with them; 0: none does.
static void s_run_episode (s_world_t *self, uint32_t comes)
{
    uint32_t founders_up = 0;
    for (uint32_t id = 1; id <= JOINER; id++) {
        if (s_chance (self, 3)) {
            s_end (self, id);
        }
        founders_up += id <= FOUNDERS && self->lan.nodes[id].node;
    }
    bool is_cut = s_chance (self, 2);
    for (uint32_t id = 1; is_cut && id <= JOINER; id++) {
        bool is_alone = s_chance (self, 3);
        for (uint32_t other = 1; is_alone && other <= JOINER; other++) {
            sim_net_cut (self->lan.net, id, other, true);
            sim_net_cut (self->lan.net, other, id, true);
        }
    }
    if (!s_chance (self, 4)) {
        sim_access_judge_change (&self->judge, &self->lan.random);
        s_commit_rules (self, 5);
    }
    s_pass_probing (self, SPREAD_MS);
    if (!is_cut && founders_up > FOUNDERS / 2 && !self->is_catalog_alone) {
        self->oldest = self->judge.acknowledged; // even for the nodes that have missed it
    }
    for (uint32_t id = 1; id <= JOINER; id++) {
        if (!self->lan.nodes[id].node && (self->lan.nodes[id].disk || id == comes)) {
            s_start (self, id);
        }
    }
    s_pass_probing (self, 6 * ELECTION_MS);
    sim_net_heal (self->lan.net);
    s_commit_rules (self, RETRIES_MAX);
    if (comes != 0) {
        s_admit (self, comes);
    }
    s_pass (self, SETTLE_MS);
    if (self->is_catalog_alone) {
        s_await_catalog (self);
    }
    self->oldest = self->judge.acknowledged;
    s_check_at_rest (self);
}

static void s_run_catalog_alone (s_world_t *self)
{
    s_await_catalog (self);
    s_leave_to_catalog (self, true);
    for (int episode = 0; episode < CATALOG_EPISODES && !self->result->failure[0]; episode++) {
        s_run_episode (self, 0);
    }
    s_leave_to_catalog (self, false);
}

// The catalog has lost its quorum with the founders, and has missed the changes since.
static void s_run_rebuild (s_world_t *self)
{
    s_leave_to_catalog (self, true);
    sim_access_judge_change (&self->judge, &self->lan.random);
    s_commit_rules (self, RETRIES_MAX);
    s_await_catalog (self);
    self->oldest = self->judge.acknowledged;
    s_check_at_rest (self);
}

static void s_change_members (s_world_t *self, const raft_config_t *config)
{
    dt_buffer_t body = {0};
    raft_change_write (&body, config, PROTOCOL_CHANGE_AUTO_COMMIT, 0);
    const s_request_t request = {
        .node_id = 1, .group_id = RULES_GROUP, .operation = PROTOCOL_CONFIG_PREPARE};
    s_insist (self, &request, FOUNDERS, &body);
    s_pass_probing (self, SPREAD_MS);
}

// Replace all nodes that the loner's settings name. It must still hear of each change.
static void s_run_move (s_world_t *self)
{
    raft_config_t *config = dt_memdup (&self->founders, sizeof *config);
    dt_buffer_t body = {0};
    raft_change_write (&body, config, 0, 0);
    const s_request_t request = {
        .node_id = JOINER, .group_id = RULES_GROUP, .operation = PROTOCOL_GROUP_ADD};
    s_insist (self, &request, JOINER, &body);
    sim_lan_list (config, &config->observers, JOINER);
    s_change_members (self, config);
    *config = (raft_config_t){0};
    sim_lan_list (config, &config->voters, JOINER);
    s_change_members (self, config);
    free (config);
    for (uint32_t id = 1; id <= FOUNDERS; id++) {
        s_end (self, id);
    }
    self->has_moved = true;
    for (int round = 0; round < 2 && !self->result->failure[0]; round++) {
        bool restarts = s_chance (self, 2);
        if (restarts) {
            s_end (self, LONER);
        }
        sim_access_judge_change (&self->judge, &self->lan.random);
        s_commit_rules (self, RETRIES_MAX);
        s_pass_probing (self, SPREAD_MS);
        self->oldest = self->judge.acknowledged;
        if (restarts) {
            s_start (self, LONER);
        }
        s_pass_probing (self, 6 * ELECTION_MS);
        s_check_at_rest (self);
    }
}

// The backup of a group has the rules that held at its last write.
static void s_run_restore (s_world_t *self)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_text (&body, "last");
    msgpack_write_text (&body, "write");
    s_request_t request = {.node_id = LONER, .group_id = LONE_GROUP, .operation = PROTOCOL_PUT};
    s_insist (self, &request, LONER, &body);
    request.operation = PROTOCOL_SNAPSHOT_TAKE;
    s_insist (self, &request, LONER, &body);
    for (uint32_t id = 1; id <= JOINER; id++) {
        s_end (self, id);
    }
    sim_lan_node_t *node = &self->lan.nodes[RESTORED];
    node->disk = vfs_sim_disk_new (RESTORED, &node->env);
    self->restores_beside = s_chance (self, 2);
    int rc = sim_restore (self->lan.nodes[LONER].disk, LONE_GROUP, node->disk, &self->restored,
                          RESTORED, &node->env);
    if (rc != 0) {
        s_fail (self, "the group cannot be restored: %s", dt_error_text (rc));
        return;
    }
    self->totals->restores++;
    for (int life = 0; life < 2; life++) {
        s_end (self, RESTORED);
        s_start (self, RESTORED);
        s_pass_probing (self, 4 * ELECTION_MS);
        s_check_at_rest (self);
    }
}

static void s_init (s_world_t *self, uint64_t seed, bool verbose)
{
    self->lan = (sim_lan_t){
        .count = NODES, .log_level = DT_LOG_INFO, .log = verbose ? sim_lan_print : NULL};
    sim_lan_init (&self->lan, seed);
    dt_random_init_stream (&self->lan.random, seed, "access");
    self->has_catalog = seed % 2 == 1;
    static const size_t pages[] = {0, 1, 4096}; // Whole rules, one rule in a page, or all in one.
    self->page_bytes = pages[seed % 3];
    if (s_chance (self, 2)) {
        sim_net_encrypt (self->lan.net);
    }
    sim_lan_list (&self->restored, &self->restored.voters, RESTORED);
    for (uint32_t id = 1; id <= FOUNDERS; id++) {
        sim_lan_list (&self->founders, &self->founders.voters, id);
    }
}

static void s_deinit (s_world_t *self)
{
    for (uint32_t id = 1; id <= NODES; id++) {
        s_end (self, id);
    }
    sim_lan_deinit (&self->lan);
    free (self->requests);
}

void sim_access_run (uint64_t seed, bool verbose, dt_buffer_t *events, void *totals,
                     sim_result_t *result)
{
    s_world_t *self = dt_zalloc (1, sizeof *self);
    *result = (sim_result_t){0};
    self->events = events;
    self->totals = totals;
    self->result = result;
    s_init (self, seed, verbose);
    for (uint32_t id = 1; id <= FOUNDERS; id++) {
        s_start (self, id);
    }
    s_pass_probing (self, 10 * ELECTION_MS);
    uint64_t loner_comes = dt_random_below (&self->lan.random, EPISODES / 2);
    uint64_t joiner_comes =
        (loner_comes + 1 + dt_random_below (&self->lan.random, 2)) % (EPISODES / 2);
    for (uint64_t episode = 0; episode < EPISODES && !result->failure[0]; episode++) {
        s_run_episode (self, episode == loner_comes ? LONER : episode == joiner_comes ? JOINER : 0);
    }
    if (!result->failure[0] && self->has_catalog) {
        s_run_catalog_alone (self);
    }
    if (!result->failure[0] && s_chance (self, 2)) {
        s_run_move (self);
    }
    if (!result->failure[0] && self->has_catalog && self->has_moved) {
        s_run_rebuild (self);
    }
    if (!result->failure[0]) {
        s_run_restore (self);
    }
    result->virtual_ns = sim_lan_now_ns (&self->lan);
    s_deinit (self);
    free (self);
}
