#include "raft/node/raft_node.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "actors/actor_host.h"
#include "base/dt_assert.h"
#include "base/dt_env_muted.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/node/raft_node_internal.h"

#define STOP_NAP_US 200

enum {
    STOPPING_MAX = 256, // groups that stop at the same time
    RECOVERIES_MIN = 8, // that each lane may have at a time
};

// Groups hear of a node's silence after the time after which they would miss a leader there.
static uint32_t s_silent_ms (const raft_node_options_t *options)
{
    return options->election_timeout_ms ? options->election_timeout_ms : 1000;
}

static void s_free_message (actor_message_t *message)
{
    free (message);
}

static net_t *s_new_net (raft_node_t *self, const raft_node_options_t *options, uint8_t number)
{
    char name[16];
    snprintf (name, sizeof name, number > 0 ? "net-%u" : "net", number + 1u);
    return net_new (options->fronts[number].host, &(net_options_t){
                                                      .name = name,
                                                      .port = options->fronts[number].port,
                                                      .cluster_id = options->cluster_id,
                                                      .node_id = options->node_id,
                                                      .server_version = options->server_version,
                                                      .limits = options->limits,
                                                      .common = &self->common,
                                                      .number = number,
                                                      .witness = options->witness,
                                                      .writes_gather = options->writes_gather,
                                                      .default_group = options->default_group,
                                                      .guard = options->guard,
                                                  });
}

// Those that may change while it runs.
static net_limits_t s_limits (const raft_node_options_t *options)
{
    return (net_limits_t){options->shares, options->slow_ns, options->limits.in_flight_max};
}

static void s_new_network (raft_node_t *self, const raft_node_options_t *options)
{
    dt_assert (options->fronts_count >= 1);
    dt_assert (options->fronts_count <= NETS_MAX);
    const net_limits_t limits = s_limits (options);
    net_common_init (&self->common, self->env, &limits);
    self->common.pools = options->pools;
    for (size_t i = 0; i < options->fronts_count; i++) {
        self->nets[i] = s_new_net (self, options, (uint8_t) i);
    }
    if (options->peer_port) {
        const peers_options_t wanted = {
            .name = "peers",
            .port = options->peer_port,
            .cluster_id = options->cluster_id,
            .node_id = options->node_id,
            .own = options->node_key,
            .boot_id = options->boot_id,
            .silent_after_ms = s_silent_ms (options),
            .directory_id = options->directory_id,
            .on_wrong_directory = options->on_wrong_directory,
            .argument = options->wrong_directory_argument,
            .is_self_made = options->is_self_made,
            .book = options->book,
        };
        self->peers = peers_new (options->peers, &wanted);
    }
}

// Together the lanes have as many groups recover at a time as one alone would.
static void s_take_lanes (raft_node_t *self, const raft_node_options_t *options)
{
    dt_assert (options->lanes_count >= 1);
    dt_assert (options->lanes_count <= RAFT_LANES_MAX);
    memcpy (self->lanes, options->lanes, options->lanes_count * sizeof *options->lanes);
    self->options.lanes = self->lanes;
    unsigned part = RAFT_RECOVERIES_MAX / (unsigned) options->lanes_count;
    for (size_t i = 0; i < options->lanes_count; i++) {
        self->recoveries[i].count_max = part < RECOVERIES_MIN ? RECOVERIES_MIN : part;
        self->apps[i].host = options->apps ? options->apps[i] : NULL;
    }
}

static void s_new_lane_actors (raft_node_t *self)
{
    for (unsigned i = 0; i < self->options.lanes_count; i++) {
        char name[24];
        snprintf (name, sizeof name, i > 0 ? "ttl-%u" : "ttl", i + 1);
        self->ttls[i] = raft_ttl_new (self->lanes[i].ttl, name);
        snprintf (name, sizeof name, i > 0 ? "watch-%u" : "watch", i + 1);
        self->watches[i] = raft_watch_new (self->lanes[i].watch, name);
    }
}

static void s_new_calls (raft_node_t *self)
{
    if (self->options.cluster.run) {
        self->calls = raft_calls_new (self, &self->options, net_actor (self->nets[0]), self->peers);
    }
    if (self->calls && self->peers) {
        peers_set_calls (self->peers, raft_calls_actor (self->calls));
    }
    if (self->calls && self->keeper) {
        raft_keeper_connect_calls (self->keeper, raft_calls_actor (self->calls));
    }
}

raft_node_t *raft_node_new (const raft_node_options_t *options)
{
    dt_assert (options->groups_count >= 1 || options->catalog);
    dt_assert (options->groups_count <= RAFT_NODE_GROUPS_MAX);
    raft_node_t *self = dt_zalloc (1, sizeof *self);
    self->env = actor_host_env (options->peers);
    dt_env_muted_init (&self->muted, self->env);
    self->options = *options;
    self->options.groups = NULL;
    self->options.fronts = NULL;
    self->measures.plain = options->plain;
    self->measures.wall = &self->wall;
    raft_wall_watch_init (&self->wall, self->env);
    s_take_lanes (self, options);
    s_new_lane_actors (self);
    self->times = raft_times_new (self->lanes[0].disk, self->lanes[0].vfs, options->cluster_id);
    self->pace.bytes_per_second = options->catch_up_rate;
    raft_node_init_budgets (self, options->memory);
    pthread_mutex_init (&self->lock, NULL);
    if (options->reserve) {
        self->disk_keeper = disk_keeper_new (options->lanes[0].disk, options->reserve);
    }
    if (options->talk.past && options->past_age_ms > 0 && options->past_bytes_max > 0) {
        raft_node_keep_past (self);
    }
    s_new_network (self, options);
    if (options->journal) {
        self->journal = log_journal_start (options->journal, options->lanes[0].disk,
                                           &(log_journal_options_t){.vfs = options->lanes[0].vfs,
                                                                    .reserve = options->reserve,
                                                                    .segment_bytes = options->segment_bytes,
                                                                    .is_on = &self->common.shares_syncs});
    }
    if (options->catalog) {
        self->keeper = raft_keeper_new (options->lanes[0].disk, self, &self->options);
        raft_keeper_connect (self->keeper, net_actor (self->nets[0]),
                             self->peers ? peers_actor (self->peers) : NULL);
        if (self->peers) {
            peers_add_group (self->peers, PEER_GROUP_OF_NODE, raft_keeper_actor (self->keeper));
        }
        for (size_t i = 0; i < options->fronts_count; i++) {
            net_set_keeper (self->nets[i], raft_keeper_actor (self->keeper));
        }
        s_new_calls (self);
    }
    for (size_t i = 0; i < options->groups_count; i++) {
        raft_node_host (self, &options->groups[i]);
    }
    if (self->keeper) {
        raft_keeper_open_hidden (self->keeper);
    }
    return self;
}

// Neither the reserve nor the past of this disk would make room on another one.
bool raft_node_make_room (void *argument, vfs_t *inner, const char *path, bool waits)
{
    enum { RETRY_NS = 1000 * 1000 * 1000 };
    raft_node_t *self = argument;
    waits = waits && !atomic_load (&self->stopping);
    char directory[PATH_MAX];
    const char *slash = strrchr (path, '/');
    (void) snprintf (directory, sizeof directory, "%.*s", slash ? (int) (slash - path) : 0, path);
    if (vfs_is_elsewhere (inner, directory)) {
        return waits && fiber_sleep_unless_stopping (fiber_now_ns () + RETRY_NS) == 0;
    }
    return raft_node_past_gives_way (self) || disk_keeper_make_room (self->disk_keeper, inner, waits);
}

// Whether all groups are so far. Asked again and again while thousands of them start: begins where
// it found one that was not.
static bool s_all (raft_node_t *self, bool (*is_so_far) (const raft_group_t *group))
{
    bool all = true;
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; all && i < self->groups_count; i++) {
        size_t place = (self->unsettled + i) % self->groups_count;
        const raft_hosted_t *hosted = self->groups[place];
        if (!hosted->is_hidden && !is_so_far (hosted->group) && !atomic_load (&hosted->closing)) {
            self->unsettled = place;
            all = false;
        }
    }
    pthread_mutex_unlock (&self->lock);
    return all;
}

bool raft_node_ready (raft_node_t *self)
{
    return raft_node_knows_rules (self) && s_all (self, raft_group_settled);
}

bool raft_node_knows_rules (const raft_node_t *self)
{
    const net_guard_t *guard = &self->options.guard;
    return !guard->knowledge || guard->knowledge (guard->argument) == NET_RULES_SURE;
}

void raft_node_set_rules_stale (raft_node_t *self, bool stale)
{
    atomic_store (&self->measures.rules_stale, stale);
}

raft_node_replay_t raft_node_replay (raft_node_t *self)
{
    raft_node_replay_t replay = {.is_done = true};
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < self->groups_count; i++) {
        if (self->groups[i]->is_hidden) {
            continue;
        }
        replay.groups++;
        replay.is_done = replay.is_done && raft_group_replayed (self->groups[i]->group);
        replay.has_entries = replay.has_entries || raft_group_has_entries (self->groups[i]->group);
    }
    pthread_mutex_unlock (&self->lock);
    return replay;
}

bool raft_node_takes_part (raft_node_t *self)
{
    return s_all (self, raft_group_takes_part);
}

int raft_node_failure (raft_node_t *self)
{
    int rc = 0;
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; rc == 0 && i < self->groups_count; i++) {
        rc = raft_group_failure (self->groups[i]->group);
        if (rc != 0 && self->groups[i]->is_hidden) {
            rc = dt_planted (DT_PLANTED_CATALOG_IS_VITAL) ? DT_ERR_DISK_FAILED : 0;
        }
    }
    pthread_mutex_unlock (&self->lock);
    return rc;
}

bool raft_node_doubts (raft_node_t *self, uint32_t node_id, uint64_t directory_id)
{
    return self->keeper && raft_keeper_doubts (self->keeper, node_id, directory_id);
}

void raft_node_renew_rules (raft_node_t *self)
{
    if (self->keeper) {
        raft_keeper_renew_rules (self->keeper);
    }
}

void raft_node_pass_on_rules (raft_node_t *self, actor_t *from)
{
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < self->groups_count; i++) {
        if (!self->groups[i]->is_hidden && !atomic_load (&self->groups[i]->closing)) {
            actor_message_t *message = dt_zalloc (1, sizeof *message);
            message->type = RAFT_GROUP_RULES;
            message->free_fn = s_free_message;
            actor_answer (from, raft_group_actor (self->groups[i]->group), message);
        }
    }
    pthread_mutex_unlock (&self->lock);
}

void raft_node_counters (const raft_node_t *self, net_counters_t *counters)
{
    *counters = (net_counters_t){0};
    for (size_t i = 0; i < self->options.fronts_count; i++) {
        net_add_counters (self->nets[i], counters);
    }
}

const dt_histogram_t *raft_node_durations (const raft_node_t *self, uint32_t operation)
{
    return net_common_durations (&self->common, operation);
}

void raft_node_set_setting_alarm (raft_node_t *self, size_t place, const char *name)
{
    dt_assert (place < RAFT_SETTING_ALARMS_MAX);
    atomic_store (&self->measures.setting_alarms[place], name);
}

void raft_node_set_api_endpoint (raft_node_t *self, const char *endpoint)
{
    atomic_store (&self->measures.api_endpoint, endpoint);
}

const raft_measures_t *raft_node_measures (const raft_node_t *self)
{
    return &self->measures;
}

net_report_t *raft_node_reports (raft_node_t *self)
{
    return &self->common.reports;
}

net_common_t *raft_node_net (raft_node_t *self)
{
    return &self->common;
}

void raft_node_adjust (raft_node_t *self, const raft_node_options_t *options)
{
    const net_limits_t limits = s_limits (options);
    net_common_adjust (&self->common, &limits);
    atomic_store (&self->pace.bytes_per_second, options->catch_up_rate);
}

// On their way to the thread that a port belongs to.
typedef struct {
    void *whose; // net_t or peers_t
    curve_keyring_t keys;
} s_keys_t;

static void s_show (void *argument)
{
    s_keys_t *self = argument;
    net_show (self->whose, &self->keys.pairs[0]);
    curve_wipe (self, sizeof *self);
    free (self);
}

static void s_take_keys (void *argument)
{
    s_keys_t *self = argument;
    peers_take_keys (self->whose, &self->keys);
    curve_wipe (self, sizeof *self);
    free (self);
}

static void s_post_keys (actor_t *actor, void (*fn) (void *argument), void *whose,
                         const curve_keyring_t *keys)
{
    s_keys_t *message = dt_malloc (sizeof *message);
    *message = (s_keys_t){whose, *keys};
    if (fiber_group_post (actor_group (actor), fn, message) != 0) {
        curve_wipe (message, sizeof *message); // it has stopped
        free (message);
    }
}

void raft_node_take_keys (raft_node_t *self, const curve_keyring_t *keys)
{
    for (size_t i = 0; i < self->options.fronts_count; i++) {
        s_post_keys (net_actor (self->nets[i]), s_show, self->nets[i], keys);
    }
    if (self->peers) {
        s_post_keys (peers_actor (self->peers), s_take_keys, self->peers, keys);
    }
}

static void s_take_own (void *argument)
{
    s_keys_t *self = argument;
    peers_take_own (self->whose, &self->keys);
    curve_wipe (self, sizeof *self);
    free (self);
}

void raft_node_take_own (raft_node_t *self, const curve_keyring_t *own)
{
    pthread_mutex_lock (&self->lock);
    self->options.node_key = own->pairs[0].public_key; // of groups that begin
    pthread_mutex_unlock (&self->lock);
    if (self->peers) {
        s_post_keys (peers_actor (self->peers), s_take_own, self->peers, own);
    }
}

curve_key_t raft_node_own_key (raft_node_t *self)
{
    pthread_mutex_lock (&self->lock);
    const curve_key_t key = self->options.node_key;
    pthread_mutex_unlock (&self->lock);
    return key;
}

bool raft_node_own_is_known (const raft_node_t *self)
{
    return !self->peers || peers_own_is_known (self->peers);
}

struct raft_keeper *raft_node_keeper (raft_node_t *self)
{
    return self->keeper;
}

// --- stopping ------------------------------------------------------------------------------------

static void s_end_streams (raft_node_t *self)
{
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < self->groups_count; i++) {
        log_writer_hurry (self->groups[i]->log_writer);
        raft_machine_host_end_streams (self->groups[i]->machine);
    }
    pthread_mutex_unlock (&self->lock);
}

void raft_node_stop_begin (raft_node_t *self)
{
    atomic_store (&self->stopping, true);
    for (size_t i = 0; i < self->options.fronts_count; i++) {
        net_drain (self->nets[i]);
    }
    if (self->calls) {
        raft_calls_stop_begin (self->calls);
    }
    s_end_streams (self);
}

static bool s_nets_drained (const raft_node_t *self)
{
    bool drained = true;
    for (size_t i = 0; i < self->options.fronts_count; i++) {
        drained = drained && net_drained (self->nets[i]);
    }
    return drained;
}

// Everything that was accepted is answered, or somebody who would have to answer it is gone.
static bool s_drained (raft_node_t *self)
{
    // The keeper ends this early only if its thread has failed, and then closes no group any more.
    bool drained = (s_nets_drained (self) &&
                    !(self->calls && raft_calls_has_commands (self->calls))) ||
                   (self->keeper &&
                    fiber_group_finished (actor_group (raft_keeper_actor (self->keeper))));
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; !drained && i < self->groups_count; i++) {
        const raft_hosted_t *hosted = self->groups[i]; // the keeper sees to one that is leaving
        drained = !atomic_load (&hosted->closing) && raft_group_ended (hosted->group);
    }
    pthread_mutex_unlock (&self->lock);
    return drained;
}

// Whoever waits for answers of another stops before that other; the network stops last, when every
// reply has been handed to it. The keeper has ended: groups neither come nor go any more.
static void s_set_stop_order (raft_node_t *self)
{
    size_t count = self->groups_count;
    self->stop_order =
        dt_zalloc (count * RAFT_HOSTED_ACTORS + (size_t) 2 * RAFT_LANES_MAX + 6 + NETS_MAX,
                   sizeof (actor_t *));
    for (size_t i = 0; i < count; i++) {
        actor_t *actors[RAFT_HOSTED_ACTORS];
        raft_hosted_actors (self->groups[i], actors);
        for (size_t j = 0; j < RAFT_HOSTED_ACTORS; j++) {
            self->stop_order[j * count + i] = actors[j];
        }
    }
    self->stop_count = count * RAFT_HOSTED_ACTORS;
    for (size_t i = 0; i < self->options.lanes_count; i++) {
        self->stop_order[self->stop_count++] = raft_ttl_actor (self->ttls[i]);
        self->stop_order[self->stop_count++] = raft_watch_actor (self->watches[i]);
    }
    self->stop_order[self->stop_count++] = raft_times_actor (self->times);
    if (self->past) {
        self->stop_order[self->stop_count++] = self->past;
    }
    if (self->journal) {
        self->stop_order[self->stop_count++] = self->journal;
    }
    if (self->disk_keeper) {
        self->stop_order[self->stop_count++] = disk_keeper_actor (self->disk_keeper);
    }
    if (self->calls) {
        self->stop_order[self->stop_count++] = raft_calls_actor (self->calls);
    }
    if (self->peers) {
        self->stop_order[self->stop_count++] = peers_actor (self->peers);
    }
    for (size_t i = 0; i < self->options.fronts_count; i++) {
        self->stop_order[self->stop_count++] = net_actor (self->nets[i]);
    }
}

static bool s_stopped (actor_t *actor)
{
    fiber_group_request_stop (actor_group (actor));
    return fiber_group_finished (actor_group (actor));
}

// The cluster actor asks the keeper, so it stops first.
static bool s_stopped_keeper (raft_node_t *self)
{
    return (!self->calls || s_stopped (raft_calls_actor (self->calls)) ||
            raft_calls_only_refuses (self->calls)) &&
           (!self->keeper || s_stopped (raft_keeper_actor (self->keeper)));
}

// Groups stop side by side, each kind of actor after the one before it: those up to here may be
// asked now. Not all at once, since each may need the disk once more, and files to be open.
static size_t s_may_stop (const raft_node_t *self)
{
    size_t next = self->stop_next;
    size_t count = self->groups_count;
    if (next >= count * RAFT_HOSTED_ACTORS) {
        return next + 1;
    }
    size_t end = (next / count + 1) * count;
    return end - next > STOPPING_MAX ? next + STOPPING_MAX : end;
}

bool raft_node_stop_step (raft_node_t *self)
{
    if (!self->stop_order) {
        if (!s_drained (self) || !s_stopped_keeper (self)) {
            return false;
        }
        s_end_streams (self); // of a group that came meanwhile
        s_set_stop_order (self);
    }
    while (self->stop_next < self->stop_count) {
        size_t end = s_may_stop (self);
        for (; self->stop_asked < end; self->stop_asked++) {
            fiber_group_request_stop (actor_group (self->stop_order[self->stop_asked]));
        }
        if (!fiber_group_finished (actor_group (self->stop_order[self->stop_next]))) {
            return false;
        }
        self->stop_next++;
    }
    return true;
}

static const char *s_late (const raft_node_t *self)
{
    if (self->stop_order) {
        return actor_name (self->stop_order[self->stop_next]);
    }
    if (!s_nets_drained (self)) {
        return "pending client requests to be answered";
    }
    bool has_calls =
        self->calls && !fiber_group_finished (actor_group (raft_calls_actor (self->calls)));
    return has_calls ? "the cluster actor" : "the actor that manages groups";
}

int raft_node_stop (raft_node_t *self, int64_t deadline_ns)
{
    // Commands at other nodes get half of the time, so that they cannot make the stop fail.
    const int64_t hurry_ns = self->env->now_ns (self->env) / 2 + deadline_ns / 2;
    raft_node_stop_begin (self);
    while (!raft_node_stop_step (self)) {
        if (self->calls && self->env->now_ns (self->env) >= hurry_ns) {
            raft_calls_hurry (self->calls);
        }
        if (self->env->now_ns (self->env) >= deadline_ns) {
            dt_log_error (self->env, "stop", "gave up waiting for %s", s_late (self));
            return DT_ERR_TIMEOUT;
        }
        usleep (STOP_NAP_US);
    }
    return 0;
}

void raft_node_destroy (raft_node_t **self_p)
{
    raft_node_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    for (size_t i = 0; i < self->groups_count; i++) {
        raft_hosted_destroy (&self->groups[i]);
    }
    for (size_t i = 0; i < self->options.lanes_count; i++) {
        raft_ttl_destroy (&self->ttls[i]);
        raft_watch_destroy (&self->watches[i]);
    }
    raft_times_destroy (&self->times);
    raft_calls_destroy (&self->calls);
    raft_keeper_destroy (&self->keeper);
    disk_keeper_destroy (&self->disk_keeper);
    peers_destroy (&self->peers);
    for (size_t i = 0; i < self->options.fronts_count; i++) {
        net_destroy (&self->nets[i]);
    }
    net_common_deinit (&self->common);
    raft_measures_deinit (&self->measures);
    pthread_mutex_destroy (&self->lock);
    free (self->groups);
    free (self->stop_order);
    free (self);
}

// --- for tests -----------------------------------------------------------------------------------

const raft_core_t *raft_node_core (const raft_node_t *self, uint32_t group_id)
{
    for (size_t i = 0; i < self->groups_count; i++) {
        if (self->groups[i]->group_id == group_id) {
            return raft_group_core (self->groups[i]->group);
        }
    }
    return NULL;
}

raft_calls_t *raft_node_calls (const raft_node_t *self)
{
    return self->calls;
}
