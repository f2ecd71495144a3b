// The scanner keeps the node's report up to date, and notices when the node leads the catalog group.
// It scans only when another fiber needs the report.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/reconciler/reconciler.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "raft/node/raft_node_inspect.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_catalog.h"

#define LEAD_CHECK_NS CLUSTER_MS (200)

// A report is reused for this long, plus a time for each replica. That keeps the share of processor
// time that scans take at rest the same, however many groups there are.
#define REPORT_AGE_NS         CLUSTER_MS (400)
#define REPORT_AGE_REPLICA_NS CLUSTER_MS (2)
#define LOAD_WINDOW_NS        CLUSTER_MS (2000)

enum {
    LAG_ENTRIES_MAX = 5000, // As for an observer that is to become a voter.
    NOISE_PART = 8,         // Sizes and loads are reported when they have changed by this part.
};

typedef struct {
    cluster_actor_t *actor;
    int64_t now_ns;
    bool needs_machines;
    bool is_disk_full;
    const char *sickness; // Of the first replica that has one, or NULL.
} s_scan_t;

#define S_SET(replica, field, value)                                                               \
    do {                                                                                           \
        (replica)->is_dirty |= (replica)->field != (value);                                        \
        (replica)->field = (value);                                                                \
    } while (0)

static void s_set_roughly (cluster_replica_t *replica, uint64_t *field, uint64_t value)
{
    uint64_t difference = value > *field ? value - *field : *field - value;
    if (difference > *field / NOISE_PART) {
        *field = value;
        replica->is_dirty = true;
    }
}

static void s_add_ids (cluster_ids_t *ids, const raft_node_list_t *list, const cluster_ids_t *but)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (!but || !cluster_ids_has (but, list->ids[i])) {
            (void) cluster_ids_add (ids, list->ids[i]);
        }
    }
}

static cluster_config_t *s_config_new (const raft_config_at_t *at)
{
    const raft_config_t *from = &at->config;
    cluster_config_t *config = cluster_config_new (from->nodes_count);
    config->index = at->index;
    s_add_ids (&config->voters, &from->voters, NULL);
    s_add_ids (&config->next_voters, &from->next_voters, NULL);
    s_add_ids (&config->observers, &from->observers, NULL);
    s_add_ids (&config->observers, &from->next_voters, &config->voters);
    s_add_ids (&config->observers, &from->next_observers, &config->voters);
    for (uint32_t i = 0; i < from->nodes_count; i++) {
        const raft_node_info_t *node = &from->nodes[i];
        cluster_member_t *member = &config->members[i];
        member->id = node->id;
        member->directory_id = node->directory_id;
        memcpy (member->key, node->key.bytes, sizeof member->key);
        memcpy (member->peer, node->peer, strlen (node->peer));
        memcpy (member->service, node->service, strlen (node->service));
    }
    return config;
}

static void s_read_config (cluster_replica_t *replica, const raft_core_t *core,
                           const raft_status_t *status, uint32_t me)
{
    const raft_config_at_t *at = raft_core_config (core);
    bool is_changing = at && (at->index > status->commit || raft_config_is_joint (&at->config));
    for (uint32_t i = 0; at && i < at->config.nodes_count; i++) {
        is_changing = is_changing || at->config.nodes[i].succeeds != 0;
    }
    S_SET (replica, is_changing, is_changing);
    const bool is_alone = at && at->config.voters.count == 1 && at->config.voters.ids[0] == me;
    replica->can_catch_up =
        (status->leader != 0 || is_alone) && status->repair_until == 0 && !status->disk_full;
    // A configuration that is not committed may still be rolled back.
    if (at && at->index <= status->commit &&
        (!replica->config || replica->config->index != at->index ||
         replica->config->revival != status->revival)) {
        free (replica->config);
        replica->config = s_config_new (at);
        replica->config->revival = status->revival;
        replica->is_dirty = true;
    }
}

static void s_read_peers (cluster_replica_t *replica, const raft_core_t *core,
                          const raft_status_t *status)
{
    cluster_ids_t healthy = {0};
    if (status->role == RAFT_LEADER) {
        raft_peer_status_t peers[RAFT_CONFIG_NODES_MAX];
        uint32_t count = raft_core_peers (core, peers, RAFT_CONFIG_NODES_MAX);
        (void) cluster_ids_add (&healthy, status->leader);
        for (uint32_t i = 0; i < count && i < RAFT_CONFIG_NODES_MAX; i++) {
            const raft_peer_status_t *peer = &peers[i];
            // Under heavy load, a sound follower can be many entries behind for a moment. It has
            // caught up if it has what was committed at the last scan.
            bool is_near = peer->match + LAG_ENTRIES_MAX >= status->commit ||
                           (replica->commit > 0 && peer->match >= replica->commit);
            if (peer->active && peer->match > 0 && peer->state != RAFT_PEER_SNAPSHOT && is_near &&
                !peer->repairing && !peer->outdated && !peer->is_behind) {
                (void) cluster_ids_add (&healthy, peer->id);
            }
        }
    }
    replica->is_dirty |= memcmp (&healthy, &replica->healthy, sizeof healthy) != 0;
    replica->healthy = healthy;
}

static void s_read_load (cluster_replica_t *replica, uint64_t work, int64_t now_ns)
{
    bool is_counting = replica->work_ns != 0 && work >= replica->work;
    int64_t taken_ns = now_ns - replica->work_ns;
    if (is_counting && taken_ns < LOAD_WINDOW_NS) {
        return;
    }
    if (is_counting) {
        uint64_t load = (work - replica->work) * 1000 / (uint64_t) (taken_ns / CLUSTER_MS (1));
        s_set_roughly (replica, &replica->load, load);
    }
    replica->work = work;
    replica->work_ns = now_ns;
}

static void s_read_status (s_scan_t *scan, cluster_replica_t *replica, const raft_inspected_t *seen)
{
    raft_status_t status;
    raft_core_status (seen->core, &status);
    bool leads = status.role == RAFT_LEADER;
    if (status.hard_state.term != replica->term || status.leader != replica->leader) {
        replica->commit = 0;
        replica->work_ns = 0;
    }
    // A replica that is replaying its log still has the mount points of long ago.
    bool has_leader = leads ? status.ready : status.leader != 0 && status.repair_until == 0;
    bool is_current = has_leader && (status.applied >= status.commit ||
                                     (replica->commit > 0 && status.applied >= replica->commit));
    uint32_t state = status.retired ? CLUSTER_REPLICA_RETIRED : CLUSTER_REPLICA_RUNNING;
    replica->needs_machine = status.applied != replica->applied || replica->state != state;
    S_SET (replica, state, state);
    S_SET (replica, term, status.hard_state.term);
    S_SET (replica, leader, status.leader);
    S_SET (replica, is_current, is_current);
    replica->has_started |= is_current;
    s_read_config (replica, seen->core, &status, scan->actor->facts.id);
    s_read_peers (replica, seen->core, &status);
    s_read_load (replica, seen->reads + (leads ? status.commit : 0), scan->now_ns);
    if (!replica->is_tree) {
        s_set_roughly (replica, &replica->bytes, status.snapshot_bytes);
    }
    replica->commit = has_leader ? status.commit : 0;
    replica->applied = status.applied;
    scan->needs_machines = scan->needs_machines || replica->needs_machine;
    scan->is_disk_full = scan->is_disk_full || (status.disk_full && !leads);
}

// The configuration stays valid as long as the replica has not been removed.
static void s_set_idle (cluster_replica_t *replica, uint32_t state)
{
    S_SET (replica, state, state);
    S_SET (replica, leader, 0);
    S_SET (replica, is_current, false);
    if (state == CLUSTER_REPLICA_REMOVED) {
        free (replica->config);
        replica->config = NULL;
        dt_buffer_deinit (&replica->mounts);
        replica->move_target = 0;
    }
}

// On the thread of the group.
static void s_visit_core (void *argument, const raft_inspected_t *seen)
{
    s_scan_t *scan = argument;
    scan->sickness = scan->sickness ? scan->sickness : seen->sickness;
    cluster_replica_t *replica = cluster_report_find (&scan->actor->report, seen->group_id);
    if (!replica || replica->is_seen) {
        return;
    }
    replica->is_seen = true;
    if (seen->has_failed || !seen->core) {
        s_set_idle (replica, seen->has_failed ? CLUSTER_REPLICA_FAILED : CLUSTER_REPLICA_CLOSED);
    } else {
        s_read_status (scan, replica, seen);
    }
}

static void s_read_mounts (cluster_replica_t *replica, const dtkv_mounts_t *mounts)
{
    if (replica->mounts.bytes > 0 && replica->mounts_digest == mounts->digest) {
        return;
    }
    replica->mounts_digest = mounts->digest;
    dt_buffer_t written = {0};
    cluster_report_write_mounts (mounts, &written);
    replica->is_dirty |=
        written.bytes != replica->mounts.bytes ||
        (written.bytes > 0 && memcmp (written.data, replica->mounts.data, written.bytes) != 0);
    dt_buffer_deinit (&replica->mounts);
    replica->mounts = written;
}

// Rounded down, so that small groups have nothing to report.
static uint64_t s_overhead_bytes (const dtkv_store_t *store)
{
    enum { UNIT_BYTES = 128 * 1024 };
    const uint64_t memory = dtkv_store_memory (store), bytes = dtkv_store_bytes (store);
    return memory > bytes ? (memory - bytes) / UNIT_BYTES * UNIT_BYTES : 0;
}

// On the thread of the state machine.
static void s_visit_machine (void *argument, const raft_inspected_t *seen)
{
    s_scan_t *scan = argument;
    cluster_replica_t *replica = cluster_report_find (&scan->actor->report, seen->group_id);
    if (!replica || !replica->needs_machine) {
        return;
    }
    replica->needs_machine = false;
    dt_machine_t *machine =
        scan->actor->unwrap ? scan->actor->unwrap (seen->machine) : seen->machine;
    S_SET (replica, is_tree, dtkv_machine_is (machine));
    if (replica->is_tree && !replica->is_hidden) {
        const dtkv_store_t *store = dtkv_machine_store (machine);
        s_set_roughly (replica, &replica->bytes, dtkv_store_bytes (store));
        s_set_roughly (replica, &replica->overhead_bytes, s_overhead_bytes (store));
        s_read_mounts (replica, &dtkv_store_tree (store)->mounts);
        const dtkv_departure_t *move = &dtkv_store_tree (store)->migration->departure;
        replica->move_token = move->token;
        replica->move_target = protocol_subtree_is_running (move->phase) ? move->target : 0;
    }
}

// A node that has joined the group later was given the members of that time, and is no voter there.
static uint64_t s_founders (const group_entry_t *entry, uint32_t node_id)
{
    raft_config_t *config = dt_zalloc (1, sizeof *config);
    uint64_t founders = 0;
    if (entry->bytes > 0 && raft_config_decode (entry->definition, entry->bytes, config) == 0 &&
        raft_config_is_voter (config, node_id)) {
        cluster_ids_t voters = {0};
        s_add_ids (&voters, &config->voters, NULL);
        dt_buffer_t written = {0};
        protocol_ids_write (&written, voters.ids, voters.count);
        founders = dt_hash64 (written.data, written.bytes, 0) | 1;
        dt_buffer_deinit (&written);
    }
    free (config);
    return founders;
}

// The keeper runs on this thread, so its list of groups can be read here.
static void s_enter_replicas (cluster_actor_t *self)
{
    size_t count;
    const group_entry_t *entries = group_catalog_entries (self->options.catalog, &count);
    for (size_t i = 0; i < count; i++) {
        cluster_replica_t *replica = cluster_report_put (&self->report, entries[i].group_id);
        replica->has_started |= entries[i].state == GROUP_CREATING;
        if (entries[i].state == GROUP_REMOVING || entries[i].state == GROUP_REMOVED) {
            replica->is_seen = true;
            s_set_idle (replica, CLUSTER_REPLICA_REMOVED);
        } else if (!replica->config) {
            const uint64_t founders = s_founders (&entries[i], self->facts.id);
            S_SET (replica, founders, founders);
        }
    }
    uint32_t hidden_count;
    uint32_t *hidden = raft_node_hidden_groups (self->node, &hidden_count);
    for (uint32_t i = 0; i < hidden_count; i++) {
        cluster_report_put (&self->report, hidden[i])->is_hidden = true;
    }
    free (hidden);
}

static void s_finish_replica (cluster_actor_t *self, cluster_replica_t *replica)
{
    int failure;
    if (!replica->is_seen && replica->state != CLUSTER_REPLICA_CLOSED &&
        raft_node_group_state (self->node, replica->group, &failure) == RAFT_NODE_GROUP_CLOSED) {
        s_set_idle (replica, CLUSTER_REPLICA_CLOSED);
    }
    if (replica->needs_machine) {
        // The walk has missed the machine. The next scan has to look at it.
        s_set_idle (replica, CLUSTER_REPLICA_CLOSED);
    }
    replica->changed = replica->is_dirty ? ++self->report.sequence : replica->changed;
    replica->is_dirty = replica->is_seen = replica->needs_machine = false;
}

static void s_read_facts (cluster_actor_t *self, const s_scan_t *scan)
{
    const raft_node_options_t *options = &self->options;
    cluster_node_t *node = &self->report.node;
    *node = self->facts;
    const peer_address_t address = peer_book_guess (options->book);
    memcpy (node->peer, address.peer, strlen (address.peer));
    memcpy (node->service, address.service, strlen (address.service));
    const raft_call_sender_t identity = raft_calls_identity (self->calls);
    memcpy (node->key, identity.key.bytes, sizeof node->key);
    node->memory_bytes = options->memory ? atomic_load (&options->memory->bytes) : 0;
    node->memory_bytes_max = options->memory ? options->memory->bytes_max : 0;
    node->is_disk_full =
        options->reserve ? disk_reserve_is_short (options->reserve) : scan->is_disk_full;
    snprintf (node->sickness, sizeof node->sickness, "%s", scan->sickness ? scan->sickness : "");
}

static void s_scan (cluster_actor_t *self)
{
    s_scan_t scan = {.actor = self, .now_ns = fiber_now_ns ()};
    self->scans_begun++;
    self->scanned_ns = scan.now_ns;
    s_enter_replicas (self);
    raft_node_inspect (self->node,
                       &(raft_inspection_t){RAFT_INSPECT_CORES, 0, s_visit_core, &scan});
    if (scan.needs_machines) {
        raft_node_inspect (self->node,
                           &(raft_inspection_t){RAFT_INSPECT_MACHINES, 0, s_visit_machine, &scan});
    }
    for (size_t i = 0; i < self->report.count; i++) {
        s_finish_replica (self, &self->report.replicas[i]);
    }
    s_read_facts (self, &scan);
    self->scans_done++;
    fiber_condition_signal_all (self->changed);
}

int cluster_actor_scan (cluster_actor_t *self, bool is_fresh)
{
    int64_t age_max_ns = REPORT_AGE_NS + (int64_t) self->report.count * REPORT_AGE_REPLICA_NS;
    uint64_t needed = self->scans_begun;
    if (is_fresh || needed == 0 || fiber_now_ns () - self->scanned_ns > age_max_ns) {
        self->scans_wanted = ++needed;
        fiber_condition_signal (self->scan_wanted);
    }
    int rc = 0;
    while (self->scans_done < needed || self->scans_done < self->scans_begun) {
        if (rc == DT_ERR_CANCELLED || self->is_stopping) {
            return DT_ERR_CANCELLED;
        }
        rc = fiber_condition_wait (self->changed, FIBER_FOREVER);
    }
    return 0;
}

static void s_visit_leader (void *term, const raft_inspected_t *seen)
{
    raft_status_t status = {0};
    if (seen->core) {
        raft_core_status (seen->core, &status);
    }
    *(uint64_t *) term = status.role == RAFT_LEADER && status.ready ? status.hard_state.term : 0;
}

// The highest generation whose group this node leads, and its term there; or 0.
static uint32_t s_led_generation (cluster_actor_t *self, uint64_t *term)
{
    uint32_t count, generation = 0;
    uint32_t *hidden = raft_node_hidden_groups (self->node, &count);
    *term = 0;
    while (count-- > 0 && *term == 0) {
        int failure;
        if (raft_node_group_state (self->node, hidden[count], &failure) == RAFT_NODE_GROUP_LEADS) {
            generation = protocol_catalog_generation (hidden[count]);
            raft_node_inspect (self->node, &(raft_inspection_t){RAFT_INSPECT_CORES, hidden[count],
                                                                s_visit_leader, term});
        }
    }
    free (hidden);
    return *term ? generation : 0;
}

static void s_follow_leadership (cluster_actor_t *self)
{
    uint64_t term;
    uint32_t generation = s_led_generation (self, &term);
    reconciler_t *reconciler = self->reconciler;
    if (reconciler && (reconciler->generation != generation || reconciler->term != term)) {
        reconciler_end (reconciler);
    }
    if (!self->reconciler && !self->is_stopping && generation != 0 &&
        generation >= self->copy.generation && fiber_now_ns () >= self->next_term_ns) {
        reconciler_start (self, generation, term);
    }
}

void cluster_actor_run_scanner (void *argument)
{
    cluster_actor_t *self = argument;
    int64_t check_ns = 0;
    while (!self->is_stopping) {
        if (fiber_now_ns () >= check_ns) {
            s_follow_leadership (self);
            check_ns = fiber_now_ns () + LEAD_CHECK_NS;
        } else if (self->scans_wanted > self->scans_begun) {
            s_scan (self);
            fiber_yield (); // Those who have waited read the report before the next scan begins.
        } else {
            (void) fiber_condition_wait (self->scan_wanted, check_ns);
        }
    }
}
