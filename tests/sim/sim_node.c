#include "tests/sim/sim_node.h"

#include <stdio.h>
#include <stdlib.h>

#include "actors/actor_system.h"
#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_level.h"
#include "dtkv/core/ops/dtkv_room.h"
#include "dtkv/core/dtkv_snapshot_check.h"
#include "raft/session/dtkv_config.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "raft/engine/node_groups.h"
#include "raft/engine/node_machine.h"
#include "raft/engine/node_rules.h"
#include "dtkv/cluster/crossing/cross_service.h"
#include "dtkv/cluster/crossing/migrator.h"
#include "dtkv/cluster/crossing/quota_sync.h"
#include "raft/core/raft_internal.h"
#include "raft/hosting/raft_calls_actor.h"
#include "raft/node/raft_node_internal.h"
#include "storage/node/data_dir.h"
#include "storage/node/hidden_groups.h"
#include "storage/vfs/vfs_bounded.h"
#include "tests/sim/sim_database.h"
#include "tests/sim/sim_fingerprint.h"
#include "transport/net/net_crowd.h"
#include "transport/protocol/protocol_catalog.h"
#include "dtkv/server/store/node_tree.h"

#define CALL_NS INT64_C (1000000000)

enum {
    TURNS_MAX = 200000,
    WATCHES_MAX = 100000,
    STREAMS_MAX = 10000,
    OPEN_FILES_MAX = 512,
    LANES_MAX = 2,
};

struct sim_node {
    sim_node_options_t options;
    vfs_sim_t *mount;              // of the disk
    log_journal_t *journal;
    disk_reserve_t *reserve;       // NULL: none is kept
    raft_memory_t memory;          // of the states
    rules_board_t *rules;          // who may do what
    vfs_bounded_t *few[LANES_MAX]; // through which the node's actors reach it
    _Atomic int64_t progress_ns;   // Of all of them.
    data_dir_t *data_dir;          //
    node_config_t config;          // what the catalog of groups begins with
    node_groups_t groups;          //
    fiber_dispatcher_t *dispatcher;
    actor_system_t *system;                   // hosts on the dispatcher
    sim_port_t *port;                         // owned by the node
    peer_port_t *peer_port;                   // owned by the node; NULL: there are no others
    raft_node_t *node;                        // NULL: the data directory could not be opened
    dt_machine_t *inner[SIM_NODE_GROUPS_MAX]; // the stores' machines; owned by the node
    dt_machine_t *outer[SIM_NODE_GROUPS_MAX]; // what wraps or replaces them; the same
    cluster_actor_t *cluster;                 // NULL: it has none
    peer_book_t *book;                        // of the cluster actor
    quota_sync_t *quotas;                     // NULL: it has no migrator
    migrator_t *migrator;                     // NULL: it has none
    cross_service_t *crossing;                // The same.
    int failure;                              // why, or the error an actor died of
    bool stopping;                            // see sim_node_stop_begin
};

static int s_open_data_dir (sim_node_t *self)
{
    int rc = data_dir_open (
        &(data_dir_options_t){
            .vfs = vfs_sim_vfs (self->mount),
            .env = self->options.env,
            .name = "sim",
            .cluster_id = self->options.cluster_id,
            .node_id = self->options.node_id,
            .is_new = true,
        },
        &self->data_dir);
    rc = rc ? rc
            : log_journal_open (vfs_sim_vfs (self->mount), self->options.env,
                                data_dir_identity (self->data_dir),
                                self->options.uses_journal ? LOG_JOURNAL_ALWAYS : LOG_JOURNAL_NEVER,
                                &self->journal);
    rc = rc ? rc
            : node_groups_load (&self->groups, vfs_sim_vfs (self->mount), self->options.env,
                                &self->config, self->options.cluster_id);
    if (rc == 0 && (self->options.has_hidden_groups || self->options.has_cluster_actor)) {
        self->groups.hidden = hidden_groups_load (vfs_sim_vfs (self->mount), self->options.env,
                                                  data_dir_identity (self->data_dir));
    }
    return rc;
}

// What dtd would have been told by its settings.
static void s_set_config (sim_node_t *self)
{
    const sim_node_options_t *options = &self->options;
    self->config = (node_config_t){
        .data_dir = (char *) (uintptr_t) "sim",
        .members = (raft_config_t *) (uintptr_t) (options->bootstrap ? options->bootstrap
                                                                     : options->contacts),
        .join = !options->bootstrap,
        .node_id = options->node_id,
    };
    for (size_t i = 0; i < options->groups_count; i++) {
        if (!options->groups[i].later) {
            self->config.groups[self->config.groups_count++] = options->groups[i].group_id;
        }
    }
}

// groups_count if the options do not name the group.
static size_t s_place (const sim_node_t *self, uint32_t group_id)
{
    size_t place = 0;
    while (place < self->options.groups_count && self->options.groups[place].group_id != group_id) {
        place++;
    }
    return place;
}

// Each node has another offset for all zones, and each third lacks the zone Some/Where.
static bool s_read_zone (void *argument, const char *name, int64_t from_s, int64_t to_s,
                         dtkv_zone_t *zone)
{
    (void) from_s, (void) to_s;
    const uint32_t id = ((const sim_node_t *) argument)->options.node_id;
    *zone = (dtkv_zone_t){1, {{0, id % 12 * 3600}}};
    return id % 3 != 0 || strcmp (name, "Some/Where") != 0;
}

static dt_machine_t *s_new_database (sim_node_t *self, uint32_t group_id)
{
    const sim_node_options_t *options = &self->options;
    sim_database_home_t home = {vfs_sim_vfs (self->mount), options->disk};
    dt_machine_disk_t hooks = {.size = sizeof hooks};
    dt_machine_t *machine =
        session_machine_new (dt_machine_create (sim_database_new, &home, group_id, &hooks), "database",
                             &(session_options_t){.limits = DTKV_LIMITS_DEFAULT, .group_id = group_id});
    char parent[DATA_DIR_PATH_BYTES];
    data_dir_group_path (parent, group_id);
    const storage_identity_t identity = {options->cluster_id, group_id, options->node_id};
    session_machine_heed (machine, self->rules);
    session_machine_use_disk (machine, &hooks);
    session_machine_locate (machine, &(session_location_t){home.vfs, "", parent, options->env, identity});
    return machine;
}

static dt_machine_t *s_new_machine (void *argument, uint32_t group_id,
                                    const group_settings_t *settings)
{
    (void) settings;
    sim_node_t *self = argument;
    size_t place = s_place (self, group_id);
    if (group_id == self->options.database_group) {
        return self->outer[place] = s_new_database (self, group_id);
    }
    dtkv_store_options_t store = self->options.store;
    store.group_id = group_id;
    if (self->migrator) {
        store.on_spans = quota_sync_on_spans;
        store.spans_argument = self->quotas;
        store.on_migration = migrator_on_migration;
        store.migration_argument = self->migrator;
        store.on_holds = cross_service_on_holds;
        store.holds_argument = self->crossing;
    }
    dt_machine_t *machine = sim_fingerprint_tap (dtkv_machine_new (&store));
    dtkv_machine_count_memory (machine, &self->memory);
    dtkv_machine_heed (machine, self->rules);
    dtkv_machine_use_zones (machine, (dtkv_zones_t){s_read_zone, self});
    if (store.history_saved_above) {
        dtkv_machine_let_save_history (machine, self->options.env);
    }
    if (self->options.store.history_bytes_max) {
        dtkv_machine_let_watch (machine, &(dtkv_watches_options_t){.watches_max = WATCHES_MAX,
                                                                   .streams_max = STREAMS_MAX});
    }
    if (place == self->options.groups_count) {
        dt_assert (self->options.has_cluster_actor);
        return machine;
    }
    const sim_node_group_t *wanted = &self->options.groups[place];
    self->inner[place] = machine;
    self->outer[place] = wanted->wrap ? wanted->wrap (wanted->wrap_argument, machine) : machine;
    return self->outer[place];
}

static void s_make_groups (sim_node_t *self, raft_node_group_t *groups)
{
    for (size_t i = 0; i < self->groups.count; i++) {
        const node_group_t *group = &self->groups.groups[i];
        bool begins = group->first && raft_config_is_member (group->first, self->options.node_id);
        groups[i] = (raft_node_group_t){.group_id = group->group_id,
                                        .existed = group->existed,
                                        .machine = s_new_machine (self, group->group_id, NULL),
                                        .bootstrap = begins ? group->first : NULL,
                                        .contacts = begins         ? NULL
                                                    : group->first ? group->first
                                                                   : self->options.contacts};
    }
}

static void s_tell_pacer (dt_machine_t *machine, raft_pacer_t *pacer)
{
    dtkv_store_set_pacer (dtkv_machine_store (machine), pacer);
}

// Whatever wraps the store's machine passes a restore on to it.
static bool s_restores_aside (const dt_machine_t *machine)
{
    return !raft_machine_is_on_disk (&node_machine_talk, machine);
}

// A machine that the node does not know wraps the store's machine, and writes its snapshots.
static snapshot_check_new_fn *s_snapshot_check (const dt_machine_t *machine)
{
    snapshot_check_new_fn *known = node_machine_talk.snapshot_check (machine);
    return known ? known : dtkv_snapshot_check_new;
}

static bool s_wants_no_replay (dt_machine_t *live, const raft_past_query_t *query, int code,
                               raft_past_start_t *start)
{
    (void) live, (void) query, (void) code, (void) start;
    return false;
}

static uint64_t s_earliest_ms (const dt_machine_t *live, raft_past_start_t oldest)
{
    (void) live;
    return oldest.wall_ms;
}

// The checks of a saved history expect all of it after a restart.
static bool s_has_revisions (const dt_machine_t *live)
{
    (void) live;
    return true;
}

// A machine behind a `wrap` cannot be replayed, but its node can keep the files.
static const raft_past_ops_t s_unread_past = {
    .has_past = s_restores_aside,
    .has_revisions = s_has_revisions,
    .wants_replay = s_wants_no_replay,
    .earliest_ms = s_earliest_ms,
};

static raft_machine_talk_t s_talk (const sim_node_t *self)
{
    raft_machine_talk_t talk = node_machine_talk;
    talk.restores_aside = s_restores_aside;
    talk.snapshot_check = s_snapshot_check;
    talk.tell_who = self->options.tell_who ? self->options.tell_who : talk.tell_who;
    talk.tell_level = self->options.tell_level ? self->options.tell_level : talk.tell_level;
    talk.take_time = self->options.take_time;
    talk.tell_pacer = talk.take_time ? s_tell_pacer : NULL;
    talk.feed = self->options.feed ? self->options.feed : talk.feed;
    talk.past = self->options.groups[0].wrap ? &s_unread_past : talk.past;
    talk.past = self->options.past_age_ms ? talk.past : NULL;
    return talk;
}

static void s_on_rules (void *argument)
{
    raft_node_renew_rules (((sim_node_t *) argument)->node);
}

static actor_host_t *s_host (sim_node_t *self)
{
    return actor_system_add_local (self->system, self->dispatcher);
}

// Returns how many lanes there are.
static size_t s_place_actors (sim_node_t *self, actor_host_t **net, raft_lane_t lanes[LANES_MAX])
{
    *net = s_host (self);
    lanes[0] = (raft_lane_t){*net, *net, *net, vfs_bounded_vfs (self->few[0]), *net, *net};
    if (self->options.placement == SIM_NODE_SPREAD) {
        lanes[0].raft = s_host (self);
        lanes[0].disk = s_host (self);
        lanes[0].machine = s_host (self);
        lanes[0].ttl = s_host (self);
        lanes[0].watch = s_host (self);
    }
    if (self->options.placement != SIM_NODE_LANES) {
        return 1;
    }
    for (size_t i = 0; i < LANES_MAX; i++) {
        actor_host_t *host = s_host (self);
        lanes[i] = (raft_lane_t){host, host, host, vfs_bounded_vfs (self->few[i]), host, host};
    }
    return LANES_MAX;
}

static sim_port_t *s_new_port (const sim_node_t *self)
{
    sim_port_t *port = sim_port_new (self->options.reply, self->options.reply_argument);
    sim_port_prove (port, self->options.who);
    return port;
}

static net_heard_t s_ignore_rules (void *argument, const uint8_t *rules, size_t bytes)
{
    (void) argument;
    (void) rules;
    (void) bytes;
    return NET_HEARD_ALL;
}

static void s_add_cluster_actor (sim_node_t *self, raft_node_options_t *options)
{
    options->default_group = 1;
    options->founds_no_group = self->config.groups_count == 0;
    const raft_config_t *members = self->options.members;
    const cluster_actor_options_t actor = {.listening = peer_address_of (self->options.endpoint,
                                                                         self->options.service),
                                           .members = members ? members : self->config.members,
                                           .seed = self->options.seed,
                                           .zone = self->options.zone,
                                           .rejoin_step = self->options.rejoin_step,
                                           .unwrap = self->options.unwrap,
                                           .first_group = self->config.join ? 0 : 1};
    self->cluster = cluster_actor_new (&actor, options);
    self->book = options->book;
    if (self->options.ignores_told_rules) { // The cluster actor has copied the real guard.
        options->guard.hear = options->guard.hear_record = s_ignore_rules;
    }
}

// When a gain is reported, the machine has applied an entry of the new term, and so all earlier ones.
static void s_check_leadership (void *argument, uint32_t group_id, uint64_t term)
{
    sim_node_t *self = argument;
    if (term == 0 || s_place (self, group_id) >= self->options.groups_count) {
        return;
    }
    const raft_core_t *core = raft_node_core (self->node, group_id);
    const dt_machine_t *machine = self->outer[s_place (self, group_id)];
    raft_term_t applied_term = 0;
    (void) raft_log_term (core->log, machine->ops->applied (machine), &applied_term);
    dt_assert (applied_term == term);
}

static void s_start_node (sim_node_t *self)
{
    self->rules = node_rules_new_board (&self->config, &self->groups);
    if (self->options.rules_page_bytes > 0) {
        rules_board_set_sizes (self->rules, 0, self->options.rules_page_bytes);
    }
    rules_board_on_news (self->rules, s_on_rules, self);
    if (self->options.has_migrator) {
        self->quotas = quota_sync_new (self->options.env);
        self->migrator = migrator_new (self->options.env);
        self->crossing = cross_service_new (self->options.env);
    }
    self->system = actor_system_new (self->options.env);
    actor_host_t *net;
    raft_lane_t lanes[LANES_MAX];
    size_t lanes_count = s_place_actors (self, &net, lanes);
    self->port = s_new_port (self);
    raft_front_t fronts[2] = {{net, sim_port_base (self->port)}};
    // Where writes gather, a net actor waits until its thread has nothing else to do. Two of them on
    // one thread would wait for each other, and time stands still meanwhile.
    bool gathers = self->options.writes_gather || self->options.groups_count > NET_CROWD_FEW;
    size_t fronts_count = lanes_count > 1 && !gathers ? 2 : 1;
    if (fronts_count > 1) {
        sim_port_t *other = s_new_port (self);
        sim_port_share (self->port, other);
        fronts[1] = (raft_front_t){s_host (self), sim_port_base (other)};
    }
    if (self->options.net) {
        self->peer_port =
            sim_net_open (self->options.net, self->options.node_id, self->options.endpoint);
    }
    raft_node_group_t *groups = dt_zalloc (self->groups.count + 1, sizeof *groups);
    s_make_groups (self, groups);
    uint32_t key = self->peer_port && self->peer_port->closed ? self->options.node_id : 0;
    raft_node_options_t options = {
        .system = self->system,
        .fronts = fronts,
        .fronts_count = fronts_count,
        .peers = net,
        .lanes = lanes,
        .lanes_count = lanes_count,
        .peer_port = self->peer_port,
        .reserve = self->reserve,
        .journal = self->journal,
        .checks_files = self->options.checks_files,
        .memory = &self->memory,
        .needs = dtkv_room_needed,
        .boot_id = self->options.env->entropy (self->options.env) | 1,
        .directory_id = data_dir_identity (self->data_dir)->id,
        .node_key = {{(uint8_t) key, key != 0}},
        .election_timeout_ms = self->options.election_timeout_ms,
        .lease_max_ms = self->options.lease_max_ms ? self->options.lease_max_ms
                                                   : (uint16_t) self->options.election_timeout_ms,
        .presets = self->options.presets,
        .cluster_id = self->options.cluster_id,
        .node_id = self->options.node_id,
        .is_new = true,
        .server_version = "sim",
        .segment_bytes = self->options.segment_bytes,
        .past_age_ms = self->options.past_age_ms,
        .past_bytes_max = self->options.past_bytes_max ? self->options.past_bytes_max : UINT64_MAX,
        .writes_gather = self->options.writes_gather,
        .catch_up_rate = self->options.catch_up_rate,
        .replica_reads_min = self->options.replica_reads_min,
        .groups = groups,
        .groups_count = self->groups.count,
        .catalog = self->groups.catalog,
        .cluster = self->options.cluster,
        .hidden = self->groups.hidden,
        .new_hidden_machine = node_machine_new_hidden,
        .contacts = self->options.contacts,
        .service = self->options.service,
        .data_name = "sim",
        .level = dtkv_operation_level,
        .new_machine = s_new_machine,
        .machine_argument = self,
        .talk = s_talk (self),
        .leadership = {s_check_leadership, self},
        .guard = rules_board_guard (self->rules),
    };
    group_settings_give (&options.presets, GROUP_SETTING_SLEEP_AFTER, self->options.sleep_after_ms);
    group_settings_give (&options.presets, GROUP_SETTING_SNAPSHOT_AFTER,
                         self->options.snapshot_after_bytes);
    if (self->options.is_read_only) {
        group_settings_give (&options.presets, GROUP_SETTING_READ_ONLY, 1);
    }
    dtkv_machine_limits (&self->options.store.limits, &options.limits);
    options.limits.frame_bytes_max = PROTOCOL_FRAME_BYTES_MAX;
    options.limits.in_flight_max = self->options.in_flight_max;
    if (self->options.has_cluster_actor) {
        s_add_cluster_actor (self, &options);
    }
    if (self->migrator) {
        quota_sync_serve (self->quotas, self->cluster, &options);
        migrator_serve (self->migrator, self->cluster, &options);
        cross_service_serve (self->crossing, self->cluster, &options);
    }
    self->node = raft_node_new (&options);
    atomic_store (&self->node->level, self->options.founding_level);
    free (groups);
    for (size_t i = 0; self->reserve && i < LANES_MAX; i++) {
        vfs_bounded_on_full (self->few[i], raft_node_make_room, self->node);
    }
    actor_system_start (self->system);
}

sim_node_t *sim_node_start (const sim_node_options_t *options)
{
    sim_node_t *self = dt_zalloc (1, sizeof *self);
    self->options = *options;
    self->options.cluster_id = options->cluster_id ? options->cluster_id : SIM_NODE_CLUSTER_ID;
    self->mount = vfs_sim_mount (options->disk, "", NULL, NULL);
    for (size_t i = 0; i < LANES_MAX; i++) {
        self->few[i] =
            vfs_bounded_new (vfs_sim_vfs (self->mount),
                             options->open_files_max ? options->open_files_max : OPEN_FILES_MAX);
        vfs_bounded_share_progress (self->few[i], &self->progress_ns, fiber_now_ns);
    }
    self->memory.bytes_max = options->memory_max;
    self->memory.ceiling_bytes = options->memory_max / 2 * 3;
    if (options->reserve_bytes > 0) {
        self->reserve = disk_reserve_new (&(disk_reserve_options_t){
            .vfs = vfs_sim_vfs (self->mount),
            .env = options->env,
            .path = "reserve",
            .bytes = options->reserve_bytes,
        });
    }
    s_set_config (self);
    self->dispatcher = fiber_dispatcher_new (&(fiber_dispatcher_options_t){
        .name = "sim",
        .backend = options->backend,
        .env = options->env,
    });
    // The directory is opened outside of any fiber, where nothing can wait; the node's own
    // operations take their time.
    self->failure = s_open_data_dir (self);
    vfs_sim_set_delay (self->mount, options->delay, options->delay_argument);
    if (self->failure == 0) {
        s_start_node (self);
    }
    return self;
}

void sim_node_free_memory (sim_node_t *self)
{
    self->memory.bytes_max = 0;
}

void sim_node_turn (sim_node_t *self, int64_t deadline_ns)
{
    fiber_dispatcher_turn (self->dispatcher, deadline_ns);
}

int64_t sim_node_next_ns (const sim_node_t *self)
{
    return fiber_dispatcher_ready (self->dispatcher)
               ? INT64_MIN
               : fiber_dispatcher_next_deadline_ns (self->dispatcher);
}

bool sim_node_ready (const sim_node_t *self)
{
    return self->node && raft_node_ready (self->node);
}

unsigned sim_node_snapshot_alarms (const sim_node_t *self)
{
    return self->node ? atomic_load (&raft_node_measures (self->node)->snapshot_alarms) : 0;
}

int sim_node_failure (const sim_node_t *self)
{
    // A node survives a snapshot that it cannot load, but writing one is a bug.
    dt_assert (self->options.may_reject_snapshots || sim_node_snapshot_alarms (self) == 0);
    if (self->failure != 0 || !self->node) {
        return self->failure;
    }
    int rc = fiber_dispatcher_failure (self->dispatcher);
    return rc ? rc : raft_node_failure (self->node);
}

sim_port_t *sim_node_port (sim_node_t *self)
{
    return self->port;
}

const dtkv_store_t *sim_node_store (sim_node_t *self, uint32_t group_id)
{
    size_t place = s_place (self, group_id);
    dt_assert (place < self->options.groups_count);
    return dtkv_machine_store (self->inner[place]);
}

const raft_core_t *sim_node_core (sim_node_t *self, uint32_t group_id)
{
    return raft_node_core (self->node, group_id);
}

bool sim_node_hosts (const sim_node_t *self, uint32_t group_id)
{
    const group_catalog_t *list =
        protocol_is_catalog_group (group_id) ? self->groups.hidden : self->groups.catalog;
    const group_entry_t *entry = list ? group_catalog_find (list, group_id) : NULL;
    return entry && entry->state != GROUP_REMOVING && entry->state != GROUP_REMOVED;
}

bool sim_node_list_has_failed (const sim_node_t *self)
{
    return group_catalog_failure (self->groups.catalog) != 0 ||
           (self->groups.hidden && group_catalog_failure (self->groups.hidden) != 0);
}

bool sim_node_cannot_host_catalog (const sim_node_t *self)
{
    return self->options.has_cluster_actor && !self->groups.hidden;
}

bool sim_node_group_has_failed (sim_node_t *self, uint32_t group_id)
{
    int failure;
    return raft_node_group_state (self->node, group_id, &failure) == RAFT_NODE_GROUP_FAILED;
}

rules_version_t sim_node_rules (sim_node_t *self)
{
    dt_buffer_t written = {0};
    rules_version_t version;
    rules_board_guard (self->rules).write_version (self->rules, &written);
    bool is_read = rules_version_read (&version, written.data, written.bytes);
    dt_assert (is_read);
    dt_buffer_deinit (&written);
    return version;
}

cluster_actor_t *sim_node_cluster_actor (sim_node_t *self)
{
    dt_assert (self->cluster);
    return self->cluster;
}

peer_book_t *sim_node_book (const sim_node_t *self)
{
    return self->book;
}

typedef struct {
    raft_calls_t *calls;
    raft_call_t call;
    sim_node_call_fn *fn;
    void *argument;
} s_call_t;

static void s_call (void *argument)
{
    s_call_t *job = argument;
    raft_call_reply_t reply = {0};
    job->call.deadline_ns = fiber_now_ns () + CALL_NS;
    if (raft_calls_request (job->calls, &job->call, &reply) == 0) {
        job->fn (job->argument, &job->call, &reply);
    }
    dt_buffer_deinit (&reply.body);
    free (job);
}

static void s_start_call (void *argument)
{
    s_call_t *job = argument;
    if (!fiber_start (actor_group (raft_calls_actor (job->calls)), "call", s_call, job, NULL)) {
        free (job);
    }
}

void sim_node_call (sim_node_t *self, const raft_call_t *call, sim_node_call_fn *fn, void *argument)
{
    s_call_t *job = dt_malloc (sizeof *job);
    *job = (s_call_t){raft_node_calls (self->node), *call, fn, argument};
    if (fiber_group_post (actor_group (raft_calls_actor (job->calls)), s_start_call, job) != 0) {
        free (job);
    }
}

void sim_node_stop_begin (sim_node_t *self)
{
    self->stopping = true;
    if (self->node) {
        raft_node_stop_begin (self->node);
    }
}

bool sim_node_stopped (sim_node_t *self)
{
    return !self->node || raft_node_stop_step (self->node);
}

// A stop that does not end is a bug: say which fibers wait for what.
static void s_expect_end (sim_node_t *self, int turns)
{
    if (turns == TURNS_MAX / 2) {
        // A disk that stays full holds back a stop until somebody makes room, as an operator would.
        vfs_sim_set_faults (self->options.disk, NULL);
    }
    if (turns < TURNS_MAX) {
        return;
    }
    dt_buffer_t census = {0};
    fiber_dispatcher_census (self->dispatcher, &census);
    fprintf (stderr, "the node does not stop:\n%.*s", (int) census.bytes, (char *) census.data);
    dt_unreachable ();
}

static void s_wind_down (sim_node_t **self_p)
{
    sim_node_t *self = *self_p;
    *self_p = NULL;
    if (!self->stopping) {
        sim_node_stop_begin (self);
    }
    if (self->node) {
        int turns = 0;
        while (!raft_node_stop_step (self->node)) {
            s_expect_end (self, turns++);
            fiber_dispatcher_turn (self->dispatcher, FIBER_FOREVER);
        }
        fiber_dispatcher_request_stop (self->dispatcher);
        while (fiber_dispatcher_turn (self->dispatcher, FIBER_FOREVER)) {
            dt_assert (turns++ < TURNS_MAX);
        }
        actor_system_join (self->system);
        cluster_actor_destroy (&self->cluster);
        raft_node_destroy (&self->node);
        quota_sync_destroy (&self->quotas);
        migrator_destroy (&self->migrator);
        cross_service_destroy (&self->crossing);
        actor_system_destroy (&self->system);
    }
    fiber_dispatcher_destroy (&self->dispatcher);
    rules_board_destroy (&self->rules);
    node_groups_deinit (&self->groups);
    data_dir_close (&self->data_dir);
    for (size_t i = 0; i < LANES_MAX; i++) {
        vfs_bounded_destroy (&self->few[i]);
    }
    log_journal_destroy (&self->journal);
    disk_reserve_destroy (&self->reserve);
    vfs_sim_unmount (&self->mount);
    free (self);
}

void sim_node_stop (sim_node_t **self_p)
{
    s_wind_down (self_p);
}

// The process is dead to everybody outside.
static void s_cut_off (sim_node_t *self)
{
    if (self->port) {
        sim_port_cut (self->port);
    }
    if (self->peer_port) {
        sim_net_kill (self->peer_port);
    }
}

void sim_node_crash (sim_node_t **self_p)
{
    s_cut_off (*self_p);
    vfs_sim_crash ((*self_p)->options.disk);
    s_wind_down (self_p);
}

void sim_node_kill (sim_node_t **self_p)
{
    s_cut_off (*self_p);
    vfs_sim_kill ((*self_p)->options.disk);
    s_wind_down (self_p);
}
