// The groups of a node: how their actors are made, wired, and taken down again while others run.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "actors/actor_host.h"
#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/machine/raft_machine_calls.h"
#include "raft/node/raft_node_internal.h"
#include "storage/node/hidden_groups.h"
#include "transport/protocol/protocol_catalog.h"
#include "transport/protocol/protocol_operation.h"

#define POLL_NS INT64_C (1000000)

enum {
    SPARES_MAX = LOG_SPARES_LIMIT - LOG_SPARES_DEFAULT,
    LOG_KEEP_ENTRIES = 10000,
    LOG_HOLD_TIMES = 4,
    LOG_RETAIN_BYTES = 32 * 1024 * 1024,
    UNCOMMITTED_BYTES_MAX = 64 * 1024 * 1024,
    UNCOMMITTED_PART = 8, // of the memory for states, at most
};

// The cluster's catalog is small and rarely changes, and its replicas must stay cheap.
enum {
    HIDDEN_SNAPSHOT_AFTER_BYTES = 4 * 1024 * 1024,
    HIDDEN_LOG_KEEP_ENTRIES = 1000,
    HIDDEN_LOG_RETAIN_BYTES = 256 * 1024,
    HIDDEN_SLEEP_AFTER_MS = 3000,
    HIDDEN_SPARES_MAX = 1,
};

enum { NAME_BYTES = 64 }; // Of an actor.

// What is on its way to the state is not counted there yet, and must not overdraw it by much. This
// bounds what a leader proposes. What a follower takes must not depend on its memory: it has to
// hold whatever the leader has not committed, or nothing ever would be.
static uint64_t s_uncommitted_bytes_max (const raft_memory_t *memory)
{
    uint64_t part = memory ? memory->bytes_max / UNCOMMITTED_PART : 0;
    return part > 0 && part < UNCOMMITTED_BYTES_MAX ? part : UNCOMMITTED_BYTES_MAX;
}

void raft_node_init_budgets (raft_node_t *self, const raft_memory_t *memory)
{
    enum { SCRUB_BYTES_PER_SECOND = 8 * 1024 * 1024 };
    if (memory) {
        self->held_budget.ceiling_bytes = memory->ceiling_bytes;
        const uint64_t own = self->options.replay_ceiling_bytes, ceiling = memory->ceiling_bytes;
        self->held_budget.replay_ceiling_bytes = own && (!ceiling || own < ceiling) ? own : ceiling;
        self->held_budget.states_bytes = &memory->bytes;
    }
    self->topic_budget.bytes_max = s_uncommitted_bytes_max (memory) / 2;
    self->topic_budget.scrub.bytes_per_second = SCRUB_BYTES_PER_SECOND;
}

static raft_topic_gate_t *s_new_topic_gate (raft_node_t *node, const raft_node_group_t *group)
{
    const raft_machine_talk_t *talk = &node->options.talk;
    if (group->is_hidden || !talk->outbox || !talk->outbox (group->machine)) {
        return NULL;
    }
    raft_topic_gate_t *gate = dt_zalloc (1, sizeof *gate);
    gate->budget = &node->topic_budget;
    atomic_init (&gate->low_until_ns, INT64_MIN);
    return gate;
}

// --- actors --------------------------------------------------------------------------------------

static int s_check (void *argument, uint32_t operation, const uint8_t *body, size_t bytes,
                    uint16_t *kind, const char **text)
{
    const dt_machine_t *machine = argument;
    if (protocol_is (operation, PROTOCOL_KIND_ADMIN)) {
        *kind = NET_ADMIN;
        return 0;
    }
    bool writes = false;
    int code = machine->ops->check (machine, operation, body, bytes, &writes, text);
    *kind = writes ? NET_WRITE : NET_READ;
    return code;
}

// The same for a node with an application's machines.
static int s_check_deep (void *argument, uint32_t operation, const uint8_t *body, size_t bytes,
                         uint16_t *kind, const char **text)
{
    if (protocol_is (operation, PROTOCOL_KIND_ADMIN)) {
        return s_check (argument, operation, body, bytes, kind, text);
    }
    bool writes = false;
    int code = raft_machine_check (argument, operation, body, bytes, &writes, text);
    *kind = writes ? NET_WRITE : NET_READ;
    return code;
}

static void s_name (const raft_hosted_t *self, const char *part, char name[static NAME_BYTES])
{
    if (self->is_hidden) {
        snprintf (name, NAME_BYTES, "catalog-%s-%u", part,
                  protocol_catalog_generation (self->group_id));
    } else {
        snprintf (name, NAME_BYTES, "%s-%u", part, self->group_id);
    }
}

static const dt_env_t *s_env (const raft_node_t *node, const raft_hosted_t *self)
{
    return self->is_hidden ? &node->muted : NULL;
}

// A hidden group has no part in the access rules, the metrics or the limit on memory, and the
// node's settings for groups are not meant for it.
static void s_hide (const raft_node_t *node, raft_group_options_t *options)
{
    options->is_hidden = true;
    // It records no node keys; the catalog lists them. A group takes a new member's key on trust,
    // and would vouch for a node that has lost the key by which its other groups know it.
    options->node_key = (curve_key_t){0};
    options->env = &node->muted;
    options->alive = NULL;
    options->guard = (net_guard_t){0};
    options->veto = (raft_veto_t){0};
    options->admission = (raft_admission_t){0};
    options->relay = (raft_relay_t){0};
    options->closes_orphans = false;
    options->measures = NULL;
    options->memory = NULL;
    options->uncommitted_bytes_max = UNCOMMITTED_BYTES_MAX;
    options->snapshot_after_entries = 0;
    options->log_keep_entries = HIDDEN_LOG_KEEP_ENTRIES;
    options->log_keep_bytes = HIDDEN_SNAPSHOT_AFTER_BYTES / 2;
    options->log_retain_bytes = HIDDEN_LOG_RETAIN_BYTES;
    group_settings_give (&options->presets, GROUP_SETTING_SNAPSHOT_AFTER,
                         HIDDEN_SNAPSHOT_AFTER_BYTES);
    group_settings_give (&options->presets, GROUP_SETTING_SLEEP_AFTER, HIDDEN_SLEEP_AFTER_MS);
    group_settings_give (&options->presets, GROUP_SETTING_HISTORY_BYTES_MAX, 0);
    group_settings_give (&options->presets, GROUP_SETTING_READ_ONLY, 0);
}

static void s_new_raft_group (raft_node_t *node, raft_hosted_t *self,
                              const raft_node_group_t *group)
{
    const raft_node_options_t *options = &node->options;
    char name[NAME_BYTES];
    s_name (self, "raft", name);
    raft_group_options_t wanted = {0};
    wanted.name = name;
    wanted.group_id = group->group_id;
    wanted.alive = &node->alive;
    wanted.node_level = &node->level;
    wanted.closing = &self->closing;
    wanted.recoveries = &node->recoveries[self->lane];
    wanted.ttl = raft_ttl_actor (node->ttls[self->lane]);
    wanted.times = node->times;
    wanted.node_id = options->node_id;
    wanted.directory_id = options->directory_id;
    pthread_mutex_lock (&node->lock);
    wanted.node_key = options->node_key;
    pthread_mutex_unlock (&node->lock);
    wanted.is_new = options->is_new && !group->existed;
    wanted.contacts = self->contacts;
    wanted.bootstrap = options->is_new ? group->bootstrap : NULL;
    wanted.election_timeout_ms = options->election_timeout_ms;
    wanted.lease_max_ms = options->lease_max_ms;
    wanted.heartbeat_ms = options->heartbeat_ms;
    wanted.presets = options->presets;
    wanted.level = options->level;
    wanted.closes_orphans = options->talk.orphans != NULL;
    wanted.snapshot_after_entries = options->snapshot_after_entries;
    wanted.needs = options->needs;
    wanted.judge = options->talk.judge;
    wanted.judged_machine = group->machine;
    wanted.machine_thread = self->app;
    wanted.machine_name = options->talk.name ? options->talk.name (group->machine) : NULL;
    wanted.topic_gate = self->topic_gate;
    wanted.publishes = options->talk.publishes;
    wanted.guard = options->guard;
    wanted.admission = options->admission;
    wanted.relay = options->relay;
    wanted.leadership = options->leadership;
    wanted.veto = options->cluster_view.veto;
    wanted.book = options->book;
    wanted.memory = options->memory;
    wanted.measures = &node->measures;
    wanted.snapshot_alarms = &node->measures.snapshot_alarms;
    wanted.alarmed = &node->measures.alarmed;
    wanted.reserve = options->reserve;
    wanted.uncommitted_bytes_max = s_uncommitted_bytes_max (options->memory);
    if (node->peers) { // a peer that is a little behind must not need a snapshot or the disk
        wanted.log_keep_entries = LOG_KEEP_ENTRIES;
        wanted.log_retain_bytes = LOG_RETAIN_BYTES;
        wanted.log_keep_bytes = options->presets.values[GROUP_SETTING_SNAPSHOT_AFTER] / 2;
        wanted.log_hold_times = LOG_HOLD_TIMES;
        wanted.pace = &node->pace;
        wanted.replica_reads_min = options->replica_reads_min;
    }
    if (self->is_hidden) {
        s_hide (node, &wanted);
    }
    self->group = raft_group_new (node->lanes[self->lane].raft, &wanted);
}

// Enough for what one snapshot makes free: files are then recycled for ever, never deleted (which
// makes the file system discard blocks) and allocated again.
static uint32_t s_spares (const raft_node_options_t *options)
{
    uint32_t segment_bytes =
        options->segment_bytes ? options->segment_bytes : LOG_SEGMENT_BYTES_DEFAULT;
    uint64_t freed = options->presets.values[GROUP_SETTING_SNAPSHOT_AFTER] / segment_bytes;
    return (uint32_t) (freed < SPARES_MAX ? freed : SPARES_MAX) + LOG_SPARES_DEFAULT;
}

// Each further group checks less often while it is idle, so that thousands of them cost little.
static uint32_t s_check_ms (const raft_node_t *node)
{
    enum { FIRST_MS = 3000, FURTHER_MS = 250 };
    return node->options.checks_files ? FIRST_MS + FURTHER_MS * (uint32_t) node->groups_count : 0;
}

static void s_new_disk_actors (raft_node_t *node, raft_hosted_t *self, const dt_machine_t *machine)
{
    const raft_node_options_t *options = &node->options;
    const bool aside = options->talk.restores_aside && options->talk.restores_aside (machine);
    const bool has_history = options->talk.history && options->talk.history->can_save (machine);
    const bool is_on_disk = raft_machine_is_on_disk (&options->talk, machine);
    snapshot_check_new_fn *new_check =
        options->talk.snapshot_check ? options->talk.snapshot_check (machine) : NULL;
    const raft_lane_t *lane = &node->lanes[self->lane];
    char name[NAME_BYTES];
    char directory[64];
    snprintf (directory, sizeof directory, "%sgroups/%u",
              self->is_hidden ? HIDDEN_GROUPS_DIRECTORY "/" : "", self->group_id);
    uint32_t segment_bytes =
        self->is_hidden ? RAFT_NODE_HIDDEN_SEGMENT_BYTES : options->segment_bytes;
    uint32_t spares_max = self->is_hidden ? HIDDEN_SPARES_MAX : s_spares (options);
    storage_identity_t identity = {options->cluster_id, self->group_id, options->node_id};
    uint32_t stall_ms =
        options->election_timeout_ms > LOG_WRITER_STALL_MS ? options->election_timeout_ms : 0;
    const uint64_t tail_bytes =
        node->peers ? options->presets.values[GROUP_SETTING_SNAPSHOT_AFTER] / 2 : 0;
    s_name (self, "log", name);
    self->log_writer = log_writer_new (lane->disk, &(log_writer_options_t){
                                                       .name = name,
                                                       .vfs = lane->vfs,
                                                       .directory = directory,
                                                       .identity = identity,
                                                       .segment_bytes = segment_bytes,
                                                       .spares_max = spares_max,
                                                       .stall_ms = stall_ms,
                                                       .check_ms = s_check_ms (node),
                                                       .env = s_env (node, self),
                                                       .reserve = options->reserve,
                                                       .keeps_past = self->past.budget != NULL,
                                                       .tail_bytes = tail_bytes,
                                                       .giving_way_ns = &node->past_budget.giving_way_ns,
                                                       .journal = self->is_hidden ? NULL : options->journal,
                                                       // Such a machine resumes only from the segments.
                                                       .syncs_alone = is_on_disk,
                                                   });
    s_name (self, "snapshot", name);
    self->snapshots = raft_snapshots_new (lane->disk, &(raft_snapshots_options_t){
                                                          .name = name,
                                                          .vfs = lane->vfs,
                                                          .directory = directory,
                                                          .identity = identity,
                                                          .pace = &node->pace,
                                                          .env = s_env (node, self),
                                                          .is_hidden = self->is_hidden,
                                                          .restores_aside = aside,
                                                          .new_check = new_check,
                                                          .has_history = has_history,
                                                          .is_on_disk = is_on_disk,
                                                          .topic_gate = self->topic_gate,
                                                          .held_budget = &node->held_budget,
                                                          .past = self->past.budget ? &self->past : NULL,
                                                          .log_writer = log_writer_actor (self->log_writer),
                                                          .reserve = options->reserve,
                                                      });
}

static void s_new_machine (raft_node_t *node, raft_hosted_t *self, dt_machine_t *machine)
{
    char name[NAME_BYTES];
    s_name (self, "kv", name);
    const raft_side_effects_t trail =
        self->is_hidden ? (raft_side_effects_t){0} : node->options.trail;
    actor_t *watch = raft_watch_actor (node->watches[self->lane]);
    actor_host_t *host = self->app ? self->app->host : node->lanes[self->lane].machine;
    self->machine =
        raft_machine_host_new (host, &(raft_machine_host_options_t){
                                                                    .name = name,
                                                                    .machine = machine,
                                                                    .talk = node->options.talk,
                                                                    .relay = node->options.relay,
                                                                    .watch = watch,
                                                                    .topic_gate = self->topic_gate,
                                                                    .grow_heap = node->options.grow_heap,
                                                                    .trail = trail,
                                                                    .stack_bytes = node->options.machine_stack_bytes,
                                                                    .env = s_env (node, self),
                                                                    .group_id = self->group_id,
                                                                    .past = self->past.budget ? &self->past : NULL,
                                                                    .log_writer = log_writer_actor (self->log_writer),
                                                                    .held_budget = &node->held_budget,
                                                                });
}

static void s_connect (raft_node_t *node, raft_hosted_t *self)
{
    actor_t *raft_actor = raft_group_actor (self->group);
    actor_t *machine_actor = raft_machine_host_actor (self->machine);
    actor_t *snapshot_actor = raft_snapshots_actor (self->snapshots);
    actor_t *net = net_actor (node->nets[0]);
    actor_t *peers = node->peers ? peers_actor (node->peers) : NULL;
    raft_group_connect (self->group, log_writer_actor (self->log_writer), machine_actor,
                        snapshot_actor, net, peers,
                        node->keeper && !self->is_hidden ? raft_keeper_actor (node->keeper) : NULL);
    raft_machine_host_connect (self->machine, raft_actor, snapshot_actor, net);
    raft_snapshots_connect (self->snapshots, raft_actor, machine_actor, peers, net);
}

void raft_hosted_actors (const raft_hosted_t *self, actor_t *actors[static RAFT_HOSTED_ACTORS])
{
    actors[0] = raft_group_actor (self->group);
    actors[1] = raft_snapshots_actor (self->snapshots);
    actors[2] = raft_machine_host_actor (self->machine);
    actors[3] = log_writer_actor (self->log_writer);
}

void raft_hosted_destroy (raft_hosted_t **self_p)
{
    raft_hosted_t *self = *self_p;
    *self_p = NULL;
    raft_group_destroy (&self->group);
    log_writer_destroy (&self->log_writer);
    raft_snapshots_destroy (&self->snapshots);
    raft_machine_host_destroy (&self->machine);
    free (self->topic_gate);
    free (self->contacts);
    free (self);
}

// --- network -------------------------------------------------------------------------------------

// What is done on a thread of the network.
typedef struct {
    raft_node_t *node;
    const raft_hosted_t *hosted;
    net_t *net; // on whose thread; NULL: on that of the peers
    size_t in_flight;
} s_order_t;

static void s_on_host (actor_host_t *host, fiber_fn *fn, s_order_t *order)
{
    if (actor_host_running (host)) {
        actor_host_call (host, fn, order);
    } else {
        fn (order);
    }
}

static void s_on_peers (raft_node_t *node, const raft_hosted_t *hosted, fiber_fn *fn)
{
    s_order_t order = {.node = node, .hosted = hosted};
    if (node->peers) {
        s_on_host (node->options.peers, fn, &order);
    }
}

// Returns what they have counted.
static size_t s_on_nets (raft_node_t *node, const raft_hosted_t *hosted, fiber_fn *fn)
{
    s_order_t order = {.node = node, .hosted = hosted};
    for (size_t i = 0; i < node->options.fronts_count; i++) {
        order.net = node->nets[i];
        s_on_host (actor_host_of (net_actor (order.net)), fn, &order);
    }
    return order.in_flight;
}

static void s_let_peers_in (void *argument)
{
    const s_order_t *order = argument;
    peers_add_group (order->node->peers, order->hosted->group_id,
                     raft_group_actor (order->hosted->group));
}

static void s_let_clients_in (void *argument)
{
    const s_order_t *order = argument;
    net_add_group (order->net,
                   &(net_group_t){
                       .group_id = order->hosted->group_id,
                       .actor = raft_group_actor (order->hosted->group),
                       .check = order->node->options.machine_stack_bytes ? s_check_deep : s_check,
                       .check_argument = raft_machine_host_machine (order->hosted->machine),
                       .limits = order->node->options.talk.limits,
                       .weigh = order->node->options.talk.weigh,
                       .is_hidden = order->hosted->is_hidden,
                   });
}

static void s_let_no_clients_in (void *argument)
{
    const s_order_t *order = argument;
    net_close_group (order->net, order->hosted->group_id);
}

static void s_count_in_flight (void *argument)
{
    s_order_t *order = argument;
    order->in_flight += net_group_in_flight (order->net, order->hosted->group_id);
}

static void s_forget_clients (void *argument)
{
    const s_order_t *order = argument;
    net_remove_group (order->net, order->hosted->group_id);
}

static void s_forget_peers (void *argument)
{
    const s_order_t *order = argument;
    peers_remove_group (order->node->peers, order->hosted->group_id);
}

static void s_add_to_ttl (void *argument)
{
    const s_order_t *order = argument;
    raft_ttl_add_group (order->node->ttls[order->hosted->lane], order->hosted->group_id,
                        raft_group_actor (order->hosted->group));
}

static void s_remove_from_ttl (void *argument)
{
    const s_order_t *order = argument;
    raft_ttl_remove_group (order->node->ttls[order->hosted->lane], order->hosted->group_id);
}

static void s_on_ttl (raft_node_t *node, const raft_hosted_t *hosted, fiber_fn *fn)
{
    s_on_host (node->lanes[hosted->lane].ttl, fn, &(s_order_t){.node = node, .hosted = hosted});
}

// --- coming --------------------------------------------------------------------------------------

static void s_admit (const raft_hosted_t *self)
{
    actor_t *actors[RAFT_HOSTED_ACTORS];
    raft_hosted_actors (self, actors);
    for (int i = RAFT_HOSTED_ACTORS; i-- > 0;) { // who is asked before who asks
        actor_host_admit (actors[i]);
    }
}

static void s_enlist (raft_node_t *self, raft_hosted_t *hosted)
{
    pthread_mutex_lock (&self->lock);
    self->groups = dt_realloc (self->groups, (self->groups_count + 1) * sizeof *self->groups);
    self->groups[self->groups_count++] = hosted;
    pthread_mutex_unlock (&self->lock);
}

static void s_strike (raft_node_t *self, const raft_hosted_t *hosted)
{
    pthread_mutex_lock (&self->lock);
    size_t place = 0;
    while (self->groups[place] != hosted) {
        place++;
    }
    self->groups_count--;
    memmove (&self->groups[place], &self->groups[place + 1],
             (self->groups_count - place) * sizeof *self->groups);
    self->lane_groups[hosted->lane] -= !hosted->is_hidden;
    pthread_mutex_unlock (&self->lock);
}

static size_t s_take_lane (raft_node_t *self)
{
    pthread_mutex_lock (&self->lock);
    size_t lane = raft_lane_of_next (self->lane_groups, self->options.lanes_count);
    self->lane_groups[lane]++;
    pthread_mutex_unlock (&self->lock);
    return lane;
}

void raft_node_host (raft_node_t *self, const raft_node_group_t *group)
{
    raft_hosted_t *hosted = dt_zalloc (1, sizeof *hosted);
    hosted->group_id = group->group_id;
    hosted->is_hidden = group->is_hidden;
    hosted->lane = group->is_hidden ? 0 : s_take_lane (self);
    const bool is_built_in = self->options.is_built_in && self->options.is_built_in (group->machine);
    hosted->app = self->options.apps && !is_built_in ? &self->apps[hosted->lane] : NULL;
    hosted->contacts =
        group->contacts ? dt_memdup (group->contacts, sizeof *group->contacts) : NULL;
    atomic_fetch_add (&self->alive, !group->is_hidden);
    hosted->topic_gate = s_new_topic_gate (self, group);
    const raft_past_ops_t *past = group->is_hidden ? NULL : self->options.talk.past;
    hosted->past.budget = past && past->has_past (group->machine) ? &self->past_budget : NULL;
    raft_times_add_group (self->times, hosted->group_id);
    s_new_raft_group (self, hosted, group);
    s_new_disk_actors (self, hosted, group->machine);
    s_new_machine (self, hosted, group->machine);
    s_connect (self, hosted);
    s_on_ttl (self, hosted, s_add_to_ttl);
    s_on_peers (self, hosted, s_let_peers_in); // before the group names its nodes
    if (actor_host_running (self->options.peers)) {
        s_admit (hosted);
    }
    (void) s_on_nets (self, hosted, s_let_clients_in);
    s_enlist (self, hosted);
}

// --- going ---------------------------------------------------------------------------------------

static void s_nap (void)
{
    (void) fiber_sleep_until (fiber_now_ns () + POLL_NS);
}

// Whoever was accepted has been answered, or never will be.
static int s_await_answers (raft_node_t *self, raft_hosted_t *hosted)
{
    for (;;) {
        if (s_on_nets (self, hosted, s_count_in_flight) == 0 || raft_group_ended (hosted->group)) {
            return 0;
        }
        if (atomic_load (&self->stopping)) {
            return DT_ERR_STOPPING;
        }
        s_nap ();
    }
}

static void s_stop (const raft_hosted_t *self)
{
    actor_t *actors[RAFT_HOSTED_ACTORS];
    raft_hosted_actors (self, actors);
    for (int i = 0; i < RAFT_HOSTED_ACTORS; i++) {
        fiber_group_request_stop (actor_group (actors[i]));
        while (!fiber_group_finished (actor_group (actors[i]))) {
            s_nap ();
        }
    }
}

static void s_dismiss (const raft_hosted_t *self)
{
    actor_t *actors[RAFT_HOSTED_ACTORS];
    raft_hosted_actors (self, actors);
    for (int i = 0; i < RAFT_HOSTED_ACTORS; i++) {
        while (!actor_ended (actors[i])) {
            s_nap ();
        }
    }
    for (int i = 0; i < RAFT_HOSTED_ACTORS; i++) {
        actor_host_dismiss (&actors[i]);
    }
}

static raft_hosted_t *s_find (raft_node_t *self, uint32_t group_id)
{
    raft_hosted_t *found = NULL;
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; !found && i < self->groups_count; i++) {
        found = self->groups[i]->group_id == group_id ? self->groups[i] : NULL;
    }
    pthread_mutex_unlock (&self->lock);
    return found;
}

// A large state takes long to free, and whoever shares this thread must not wait for it.
typedef struct {
    raft_hosted_t *hosted;
    atomic_bool done;
} s_end_t;

static void *s_free_hosted (void *argument)
{
    s_end_t *end = argument;
    raft_hosted_destroy (&end->hosted);
    atomic_store (&end->done, true);
    return NULL;
}

static void s_destroy (raft_node_t *self, raft_hosted_t *hosted)
{
    s_end_t end = {.hosted = hosted};
    pthread_t thread;
    bool has_threads = actor_host_backend (self->options.peers) != NULL; // not simulated
    if (!has_threads || pthread_create (&thread, NULL, s_free_hosted, &end) != 0) {
        raft_hosted_destroy (&hosted);
        return;
    }
    while (!atomic_load (&end.done)) {
        s_nap ();
    }
    pthread_join (thread, NULL);
}

int raft_node_close_group (raft_node_t *self, uint32_t group_id)
{
    raft_hosted_t *hosted = s_find (self, group_id);
    if (!hosted) {
        return 0;
    }
    atomic_store (&hosted->closing, true);
    (void) s_on_nets (self, hosted, s_let_no_clients_in);
    log_writer_hurry (hosted->log_writer);
    raft_machine_host_end_streams (hosted->machine);
    int rc = s_await_answers (self, hosted);
    if (rc != 0) {
        return rc;
    }
    if (self->calls) {
        raft_calls_drain_group (self->calls, group_id);
    }
    s_stop (hosted);
    if (self->calls) {
        raft_calls_drain_replies (self->calls);
    }
    (void) s_on_nets (self, hosted, s_forget_clients);
    s_on_peers (self, hosted, s_forget_peers);
    s_on_ttl (self, hosted, s_remove_from_ttl);
    s_dismiss (hosted);
    s_strike (self, hosted);
    if (!atomic_load (&hosted->past.is_elsewhere)) {
        atomic_fetch_sub (&self->past_budget.disk_bytes, atomic_load (&hosted->past.bytes));
    }
    if (!hosted->is_hidden && raft_group_failure (hosted->group) == 0) {
        atomic_fetch_sub (&self->alive, 1);
    }
    s_destroy (self, hosted);
    atomic_fetch_add (&self->group_changes, 1);
    return 0;
}

uint32_t raft_node_memory_changes (const raft_node_t *self)
{
    return atomic_load (&self->group_changes) + atomic_load (&self->held_budget.releases);
}

int raft_node_open_group (raft_node_t *self, const raft_node_group_t *group)
{
    if (atomic_load (&self->stopping)) {
        return DT_ERR_STOPPING;
    }
    raft_node_host (self, group);
    atomic_fetch_add (&self->group_changes, 1);
    return 0;
}

raft_node_group_state_t raft_node_group_state (raft_node_t *self, uint32_t group_id, int *failure)
{
    const raft_hosted_t *hosted = s_find (self, group_id);
    *failure = hosted ? raft_group_trouble (hosted->group) : 0;
    if (!hosted || atomic_load (&hosted->closing)) {
        return RAFT_NODE_GROUP_CLOSED;
    }
    if (*failure != 0) {
        return RAFT_NODE_GROUP_FAILED;
    }
    if (raft_group_ready (hosted->group)) {
        return RAFT_NODE_GROUP_LEADS;
    }
    if (raft_group_retired (hosted->group)) {
        return RAFT_NODE_GROUP_RETIRED;
    }
    return raft_group_settled (hosted->group) ? RAFT_NODE_GROUP_FOLLOWS : RAFT_NODE_GROUP_STARTS;
}

raft_term_t raft_node_group_term (raft_node_t *self, uint32_t group_id)
{
    const raft_hosted_t *hosted = s_find (self, group_id);
    return hosted && !atomic_load (&hosted->closing) ? raft_group_term (hosted->group) : 0;
}

uint64_t raft_node_group_revival (raft_node_t *self, uint32_t group_id, bool *is_superseded)
{
    const raft_hosted_t *hosted = s_find (self, group_id);
    *is_superseded = false;
    return hosted ? raft_group_revival (hosted->group, is_superseded) : 0;
}

raft_index_t raft_node_member_index (raft_node_t *self, uint32_t group_id, raft_term_t *term)
{
    const raft_hosted_t *hosted = s_find (self, group_id);
    *term = 0;
    return hosted ? raft_group_member_index (hosted->group, term) : 0;
}

static int s_compare_ids (const void *one, const void *other)
{
    uint32_t a = *(const uint32_t *) one;
    uint32_t b = *(const uint32_t *) other;
    return (a > b) - (a < b);
}

// The hidden groups, or the others in which this node has a part.
static uint32_t *s_list (raft_node_t *self, bool are_hidden, uint32_t *count)
{
    pthread_mutex_lock (&self->lock);
    uint32_t *ids = dt_malloc ((self->groups_count + 1) * sizeof *ids);
    *count = 0;
    for (size_t i = 0; i < self->groups_count; i++) {
        const raft_hosted_t *hosted = self->groups[i];
        if (hosted->is_hidden == are_hidden && !atomic_load (&hosted->closing) &&
            (are_hidden || !raft_group_retired (hosted->group))) {
            ids[(*count)++] = hosted->group_id;
        }
    }
    pthread_mutex_unlock (&self->lock);
    qsort (ids, *count, sizeof *ids, s_compare_ids);
    return ids;
}

uint32_t *raft_node_taking_part (raft_node_t *self, uint32_t *count)
{
    return s_list (self, false, count);
}

uint32_t *raft_node_hidden_groups (raft_node_t *self, uint32_t *count)
{
    return s_list (self, true, count);
}
