// node - how a node comes up and goes down: data directory, hosts, ports, groups.

#include "raft/engine/node.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "actors/actor_system.h"
#include "base/dt_error.h"
#include "base/dt_heap_posix.h"
#include "base/dt_memory.h"
#include "base/dt_resources_posix.h"
#include "raft/engine/watch_memory.h"
#include "raft/engine/node_factory.h"
#include "raft/engine/node_fit.h"
#include "raft/engine/node_fork.h"
#include "raft/engine/node_groups.h"
#include "raft/engine/node_guest.h"
#include "raft/engine/node_hosts.h"
#include "raft/engine/node_keys.h"
#include "raft/engine/node_machine.h"
#include "raft/engine/node_memory.h"
#include "raft/engine/node_options.h"
#include "raft/engine/node_own_key.h"
#include "raft/engine/node_permit.h"
#include "raft/engine/node_ports.h"
#include "raft/engine/node_rules.h"
#include "raft/engine/node_store.h"
#include "raft/engine/node_wrong_directory.h"
#include "raft/hosting/raft_keeper_actor.h"
#include "raft/node/raft_node.h"
#include "storage/node/data_dir.h"
#include "storage/node/data_dir_restore.h"
#include "storage/vfs/disk_kind_posix.h"
#include "storage/vfs/vfs_posix.h"
#include "transport/protocol/protocol_endpoint.h"

enum {
    LAST_REPLIES_US = 100000,
    RESERVE_PART = 16, // of the disk, at most
    RESERVE_ALIGN = 1024 * 1024,
    SEGMENT_BYTES_LEAST = 16 * 1024 * 1024, // takes the longest entry
};

#define TRIM_AFTER_NS (5 * INT64_C (1000000000)) // all groups had a leader
#define TRIM_DELAY_NS (2 * INT64_C (1000000000)) // After a group was opened or closed.

static const char s_part[] = "node"; // in log lines

struct node {
    const node_config_t *config;  // borrowed
    const dt_env_t *env;          // borrowed
    vfs_posix_t *vfs;             // holds the lock of the data directory
    data_dir_t *data_dir;         //
    node_groups_t groups;         // which groups it hosts
    uint64_t cluster_id;          // of the data directory
    bool is_self_made;            // See node_permit_is_waived.
    char api_endpoint[80]; // Where the port of zmq-api listens.
    node_ports_t ports;           // where it listens
    curve_key_t key;              // by which other nodes know it; all zero: connections are plain
    node_fork_t *fork;            // What a forked child lets go of.
    node_rules_t rules;           // who may do what, as far as this node knows
    node_factory_t factory;       // Of its state machines.
    node_hosts_t hosts;           // its threads
    uint64_t reserve_bytes;       // of the disk
    log_journal_t *journal;
    disk_reserve_t *reserve;      // NULL: the disk is too small for one
    raft_node_t *node;            // NULL: it was not started
    node_store_t *store;          // Owned. NULL in the engine.
    net_witness_t witness;        // It is told of administrative acts; may be all zero.
    uint32_t group_changes;       // Those for which a trim has been planned.
    int64_t changes_trim_ns;      // When that trim is due; 0 if it is done.
    int64_t trim_ns;              // when to give back what the start took; 0: not known yet
    raft_memory_t memory;         // of the groups' states
    dtkv_watch_pool_t *watches;   // Owned: the memory for their watches.
    node_shares_t *shares;        // Owned: what each principal uses of the node.
};

// --- data directory ------------------------------------------------------------------------------

static int s_choose_cluster_id (node_t *self)
{
    self->cluster_id = self->config->cluster_id;
    if (self->cluster_id != 0) {
        return 0;
    }
    data_dir_identity_t identity;
    const char *why = NULL;
    int rc = data_dir_read_identity (vfs_posix_vfs (self->vfs), &identity, &why);
    if (rc == 0) {
        self->cluster_id = identity.cluster_id;
    } else {
        // A damaged or foreign identity is refused, with its reason, by the open that follows.
        self->cluster_id = self->env->entropy (self->env) >> 1 | 1;
    }
    return 0;
}

static node_pools_t s_bound_memory (node_t *self, uint64_t connection_bytes)
{
    const node_memory_options_t options = {
        .found_bytes = dt_resources_memory (""),
        .states_bytes = self->config->memory_max,
        .history_bytes = self->config->history_bytes_total,
        .has_peers = *self->config->replicate != 0,
        .console = !*self->config->console && !*self->config->zmq_api ? NODE_CONSOLE_NONE
                   : *self->config->console_cert                      ? NODE_CONSOLE_TLS
                                                                      : NODE_CONSOLE_PLAIN,
        .clients_bytes = self->config->max_clients * connection_bytes,
    };
    const node_memory_plan_t plan = node_memory_plan (&options);
    self->memory.bytes_max = plan.states_bytes;
    self->memory.ceiling_bytes = node_memory_ceiling (options.found_bytes, options.history_bytes);
    const bool is_short = options.found_bytes > 0 && plan.total_bytes > options.found_bytes;
    // The worst case matters to someone who sizes a node. The default limit follows the machine.
    if (is_short || self->config->memory_max > 0) {
        dt_log_info (self->env, s_part,
                     "memory limit for data: %llu MiB (memory-max); with full buffers, the node "
                     "needs %llu MiB, and up to about 100 MiB more for each further busy group",
                     (unsigned long long) plan.states_bytes >> 20,
                     (unsigned long long) plan.total_bytes >> 20);
    } else {
        dt_log_info (self->env, s_part,
                     "memory limit for data: %llu MiB (memory-max); memory is taken only as it is used",
                     (unsigned long long) plan.states_bytes >> 20);
    }
    if (is_short && plan.states_bytes <= plan.advised_bytes) {
        dt_log_warn (self->env, s_part,
                     "only %llu MiB of memory are available, so the node can run out of memory "
                     "under load that fills its network buffers; give it more to rule that out",
                     (unsigned long long) options.found_bytes >> 20);
    } else if (is_short) {
        dt_log_warn (self->env, s_part,
                     "only %llu MiB of memory are available, so the node can run out of memory "
                     "under load; give it more, or set memory-max to at most %llu MiB",
                     (unsigned long long) options.found_bytes >> 20,
                     (unsigned long long) plan.advised_bytes >> 20);
    }
    const uint64_t connections = plan.pools.connection_bytes / connection_bytes;
    const uint64_t share = protocol_ledger_share (PROTOCOL_POOL_CONNECTIONS, connections, 0, 0);
    if (share < self->config->max_clients) {
        dt_log_warn (self->env, s_part,
                     "the memory that remains after memory-max is enough for %llu connections, and "
                     "for %llu of one principal, but max-clients is %llu; give the node more "
                     "memory, or lower max-clients",
                     (unsigned long long) connections, (unsigned long long) share,
                     (unsigned long long) self->config->max_clients);
    }
    return plan.pools;
}

static const char s_reserve_path[] = "reserve";

// Loading finishes an interrupted change of the groups, and so may write before the actor runs that
// releases the reserve on a full disk.
static int s_load_groups (node_t *self)
{
    vfs_t *vfs = vfs_posix_vfs (self->vfs);
    int rc = node_groups_load (&self->groups, vfs, self->env, self->config, self->cluster_id);
    if (rc != DT_ERR_NO_SPACE || vfs->ops->unlink (vfs, s_reserve_path) != 0) {
        return rc;
    }
    dt_log_warn (self->env, s_part, "the disk is full: releasing the reserve and trying again");
    node_groups_deinit (&self->groups);
    rc = vfs->ops->sync_directory (vfs, "");
    return rc ? rc : node_groups_load (&self->groups, vfs, self->env, self->config, self->cluster_id);
}

static int s_open_data_dir (node_t *self)
{
    int rc = vfs_posix_make_root (self->config->data_dir, self->env);
    if (rc == 0) {
        rc = vfs_posix_new (self->config->data_dir, self->env, &self->vfs);
    }
    if (rc == 0) {
        disk_kind_warn (self->config->data_dir, self->env);
        rc = node_wrong_directory_check (self->config, self->env);
    }
    if (rc == 0) {
        rc = s_choose_cluster_id (self);
    }
    if (rc == 0) {
        rc = data_dir_open (
            &(data_dir_options_t){
                .vfs = vfs_posix_vfs (self->vfs),
                .env = self->env,
                .name = self->config->data_dir,
                .cluster_id = self->cluster_id,
                .node_id = self->config->node_id,
                .is_new = true,
            },
            &self->data_dir);
    }
    rc = rc ? rc
            : log_journal_open (vfs_posix_vfs (self->vfs), self->env, data_dir_identity (self->data_dir),
                                (log_journal_use_t) self->config->journal, &self->journal);
    rc = rc ? rc : node_permit_use_up (self->config, self->env);
    return rc ? rc : s_load_groups (self);
}

static void s_on_wrong_directory (void *argument, uint32_t witness_id)
{
    const node_t *self = argument;
    node_wrong_directory_mark (self->config, self->env, witness_id);
    fiber_fatal (DT_ERR_FOREIGN, "this node was started with the wrong data directory");
}

// --- the node ------------------------------------------------------------------------------------

static node_factory_t s_factory (node_t *self)
{
    return (node_factory_t){
        .config = self->config,
        .env = self->env,
        .shares = {&self->memory, self->rules.board, self->watches, self->store},
        .vfs = self->vfs,
        .cluster_id = self->cluster_id,
        .app = node_threads_has_apps (self->config) ? self->hosts.apps[0] : NULL,
    };
}

// NULL if nobody can be told to connect to the endpoint.
static const char *s_if_address (const char *endpoint)
{
    size_t bytes = strlen (endpoint);
    bool is_address =
        bytes <= RAFT_ENDPOINT_BYTES_MAX && protocol_endpoint_is_address (endpoint, bytes);
    return is_address ? endpoint : NULL;
}

// Where clients elsewhere reach this node: as the cluster's settings say, else its own endpoint if
// that names a host.
static const char *s_known_endpoint (const node_t *self)
{
    const raft_node_info_t *me = raft_config_node (self->config->members, self->config->node_id);
    if (*self->config->advertise_service) {
        return self->config->advertise_service;
    }
    return me && me->service[0] ? me->service : s_if_address (self->ports.named);
}

// An empty variable in a script is easily taken for no members.
static void s_tell_alone (const node_t *self, const node_group_t *group)
{
    if (*self->config->replicate && !group->existed && group->first->voters.count == 1) {
        dt_log_warn (
            self->env, s_part,
            "group %u begins with this node alone, because `members` lists no other node. Do not "
            "start the same group separately on other nodes; add those nodes with dtctl member add",
            group->group_id);
    }
}

// A sixteenth of a small disk, in whole blocks.
static uint64_t s_reserve_bytes (const node_t *self)
{
    struct statvfs disk;
    if (statvfs (self->config->data_dir, &disk) != 0) {
        return 0;
    }
    uint64_t part = (uint64_t) disk.f_blocks * disk.f_frsize / RESERVE_PART;
    // In memory the reserve costs RAM, so it gets only what the smallest segments need.
    const uint64_t most =
        disk_kind_is_memory (self->config->data_dir) ? 2 * SEGMENT_BYTES_LEAST : UINT64_MAX;
    part = part < self->config->reserve_bytes ? part : self->config->reserve_bytes;
    part = part < most ? part : most;
    return part - part % RESERVE_ALIGN;
}

// A log that needs its next file must find room for it in the reserve, and leave some.
static uint32_t s_segment_bytes (const node_t *self)
{
    uint64_t fits = self->reserve_bytes / 2;
    fits = fits > SEGMENT_BYTES_LEAST ? fits - fits % 4096 : SEGMENT_BYTES_LEAST;
    return (uint32_t) (self->config->segment_bytes < fits || self->reserve_bytes == 0
                           ? self->config->segment_bytes
                           : fits);
}

static void s_drop_machines (raft_node_group_t *groups, size_t count)
{
    while (count-- > 0) {
        groups[count].machine->ops->destroy (groups[count].machine);
    }
    free (groups);
}

static uint64_t s_past_bytes_max (const node_t *self)
{
    const uint64_t usual = UINT64_C (4) << 30;
    struct statvfs disk;
    if (self->config->past_bytes_max > 0 || statvfs (self->config->data_dir, &disk) != 0) {
        return self->config->past_bytes_max;
    }
    const uint64_t tenth = (uint64_t) disk.f_blocks * disk.f_frsize / 10;
    return tenth < usual ? tenth : usual;
}

static int s_new_node (node_t *self)
{
    raft_node_group_t *groups = dt_zalloc (self->groups.count + 1, sizeof *groups);
    self->factory = s_factory (self);
    for (size_t i = 0; i < self->groups.count; i++) {
        const node_group_t *group = &self->groups.groups[i];
        bool begins = group->first && raft_config_is_member (group->first, self->config->node_id);
        if (begins) {
            s_tell_alone (self, group);
        }
        groups[i] = (raft_node_group_t){
            .group_id = group->group_id,
            .existed = group->existed,
            .machine = node_factory_new_machine (&self->factory, group->group_id, &group->settings),
            .bootstrap = begins ? group->first : NULL,
            .contacts = begins         ? NULL
                        : group->first ? group->first
                                       : self->config->members,
        };
        if (!groups[i].machine) {
            s_drop_machines (groups, i);
            return DT_ERR_USAGE;
        }
    }
    raft_front_t fronts[NETS_MAX];
    for (size_t i = 0; i < self->hosts.fronts_count; i++) {
        fronts[i] = (raft_front_t){self->hosts.fronts[i], self->ports.clients[i]};
        self->ports.clients[i] = NULL;
    }
    raft_node_options_t options = {
        .system = self->hosts.system,
        .fronts = fronts,
        .fronts_count = self->hosts.fronts_count,
        .peers = self->hosts.peers,
        .lanes = self->hosts.lanes,
        .lanes_count = self->hosts.count,
        .apps = self->hosts.apps[0] ? self->hosts.apps : NULL,
        .peer_port = self->ports.peers,
        .reserve = self->reserve,
        .journal = self->journal,
        .checks_files = true,
        .boot_id = self->env->entropy (self->env) | 1,
        .directory_id = data_dir_identity (self->data_dir)->id,
        .node_key = self->key,
        .cluster_id = self->cluster_id,
        .is_new = true,
        .server_version = NODE_VERSION,
        .segment_bytes = s_segment_bytes (self),
        .memory = &self->memory,
        .needs = session_ops_room,
        .groups = groups,
        .groups_count = self->groups.count,
        .catalog = self->groups.catalog,
        .hidden = self->groups.hidden,
        .service = s_known_endpoint (self),
        .plain = self->ports.client_relay ? &self->ports.plain : NULL,
        // A node that joins founds nothing, and its group refuses a wrong directory.
        .on_wrong_directory = self->config->join ? NULL : s_on_wrong_directory,
        .wrong_directory_argument = self,
        .is_self_made = self->is_self_made,
        .level = session_ops_level,
        .new_machine = node_factory_new_machine,
        .lacks_machine = node_factory_lacks_machine,
        .machine_argument = &self->factory,
        .talk = node_machine_talk,
        .machine_stack_bytes = node_guest_stack_bytes (self->config),
        .grow_heap = dt_heap_grow,
        .guard = rules_board_guard (self->rules.board),
        .pools = {node_shares_accounts (self->shares), node_shares_write_usage, self->shares},
        .settings = self->config->steered ? *self->config->steered : (raft_node_settings_t){0},
    };
    node_options_take (&options, self->config);
    options.past_bytes_max = s_past_bytes_max (self);
    options.guard.shuts_out = rules_board_shuts_out;
    options.guard.is_closed = node_keys_need_rules (self->config) ? rules_board_is_empty : NULL;
    const peer_address_t listening =
        peer_address_of (s_if_address (self->config->replicate), s_if_address (self->ports.named));
    node_store.serve (self->store, &listening, &options);
    self->witness = options.witness;
    self->ports.peers = NULL;
    self->node = raft_node_new (&options);
    if (self->reserve) {
        node_hosts_on_full (&self->hosts, raft_node_make_room, self->node);
    }
    free (groups);
    for (size_t i = 0; i < self->groups.count; i++) { // the node has copies
        free (self->groups.groups[i].first);
        self->groups.groups[i].first = NULL;
    }
    return 0;
}

static int s_start (node_t *self, const char **why)
{
    node_pairs_t pairs = {0}; // first: a node that must not start leaves no data directory behind
    int rc = node_store.create (&self->store, self->config, self->env);
    rc = rc ? rc : node_keys_begin (self->config, self->env, &pairs.cluster);
    if (rc == 0) {
        rc = node_permit_check (self->config, self->env);
        *why = rc ? "it has no data, and dtd --create has not prepared it" : NULL;
    }
    self->is_self_made = node_permit_is_waived (self->config);
    rc = rc ? rc : s_open_data_dir (self);
    if (rc == DT_ERR_FOREIGN && self->vfs && data_dir_is_half_restored (vfs_posix_vfs (self->vfs))) {
        *why = "the restore into its data directory was not finished";
    }
    if (rc == 0 && pairs.cluster.count > 0) {
        rc = node_own_key_load (self->config, self->env, &pairs.own);
        self->key = pairs.own.pairs[0].public_key;
    }
    if (rc == 0 && self->store) {
        rc = node_store.open (self->store, vfs_posix_vfs (self->vfs),
                              data_dir_identity (self->data_dir), &self->groups);
        *why = rc ? "the audit file cannot be used" : NULL;
    }
    node_threads_t threads = {0};
    rc = rc ? rc : node_fit_threads (self->config, self->env, self->groups.count, &threads, why);
    if (rc == 0) {
        const uint64_t connection_bytes = node_ports_connection_bytes (self->config, &threads);
        self->shares = node_shares_new (&(node_shares_options_t){
            .pools = s_bound_memory (self, connection_bytes),
            .connection_bytes = connection_bytes,
            .watches = self->watches,
        });
        rc = node_ports_open (&self->ports, self->config, &pairs, &threads, self->env,
                              node_shares_accounts (self->shares));
    }
    curve_wipe (&pairs, sizeof pairs);
    if (rc == 0 && self->is_self_made) {
        rc = node_wrong_directory_listen (self->config, self->env, self->ports.peers);
        *why = rc ? "it has no data, but is a member of an existing cluster" : NULL;
    }
    if (rc != 0) {
        return rc;
    }
    self->fork = node_fork_new (self->vfs, self->config->audit_file, &self->ports);
    rc = node_hosts_open (&self->hosts, self->config, &threads, self->env);
    if (rc != 0) {
        return rc;
    }
    self->reserve_bytes = s_reserve_bytes (self);
    if (self->reserve_bytes > 0) {
        self->reserve = disk_reserve_new (&(disk_reserve_options_t){
            .vfs = node_hosts_disk (&self->hosts),
            .env = self->env,
            .path = s_reserve_path,
            .bytes = self->reserve_bytes,
        });
    }
    dt_log_info (self->env, s_part,
                 "dongting %s, node %u of cluster %llu, data in %s, clients at %s", NODE_VERSION,
                 self->config->node_id, (unsigned long long) self->cluster_id,
                 self->config->data_dir, self->ports.service);
    node_rules_init (&self->rules, node_rules_new_board (self->config, &self->groups),
                     self->ports.judge, &self->node, self->shares,
                     *self->config->initial_admin);
    if (self->store) {
        node_store.heed (self->store, self->rules.board);
    }
    rc = s_new_node (self);
    if (rc != 0) {
        return rc;
    }
    node_shares_renew (self->shares, self->rules.board, raft_node_net (self->node));
    actor_system_start (self->hosts.system);
    return 0;
}

// --- the whole -----------------------------------------------------------------------------------

// Free what a start has made so far, or what a stop has left.
static void s_free (node_t **self_p)
{
    node_t *self = *self_p;
    *self_p = NULL;
    raft_node_destroy (&self->node);
    if (self->store) {
        node_store.destroy (&self->store);
    }
    node_hosts_close (&self->hosts);
    node_rules_deinit (&self->rules);
    log_journal_destroy (&self->journal);
    disk_reserve_destroy (&self->reserve);
    node_ports_close (&self->ports);
    node_groups_deinit (&self->groups);
    node_fork_destroy (&self->fork);
    data_dir_close (&self->data_dir);
    vfs_posix_destroy (&self->vfs);
    node_shares_destroy (&self->shares);
    watch_memory_destroy (&self->watches);
    free (self);
}

int node_start (node_t **self_p, const node_config_t *config, const dt_env_t *env, const char **why)
{
    node_t *self = dt_zalloc (1, sizeof *self);
    self->config = config;
    self->env = env;
    self->watches = watch_memory_new (&self->memory, env->entropy (env));
    watch_memory_limit_clients (self->watches, config->client_watch_bytes_max);
    // The threads made here take no signals; who they belong to decides on those [ZMQ-12].
    sigset_t all, before;
    sigfillset (&all);
    pthread_sigmask (SIG_SETMASK, &all, &before);
    const char *cause = NULL;
    int rc = s_start (self, &cause);
    if (rc != 0 && self->hosts.system) { // Only a host that has run can be destroyed.
        actor_system_start (self->hosts.system);
        actor_system_join (self->hosts.system);
    }
    pthread_sigmask (SIG_SETMASK, &before, NULL);
    if (rc != 0) {
        if (why) {
            *why = cause ? cause : dt_error_text (rc);
        }
        s_free (&self);
        return rc;
    }
    *self_p = self;
    return 0;
}

bool node_ready (const node_t *self)
{
    return raft_node_ready (self->node) &&
           !(*self->config->initial_admin && node_needs_first_rules (self));
}

bool node_needs_first_rules (const node_t *self)
{
    return node_keys_need_rules (self->config) && raft_node_knows_rules (self->node) &&
           rules_board_is_empty (self->rules.board);
}

bool node_takes_part (const node_t *self)
{
    return raft_node_takes_part (self->node);
}

const char *node_endpoint (const node_t *self)
{
    return self->ports.service;
}

const char *node_admin_socket (const node_t *self)
{
    return self->ports.admin_socket;
}

bool node_is_insecure (const node_t *self)
{
    return atomic_load (&self->ports.plain.clients.is_allowed);
}

void node_connections (const node_t *self, zap_counters_t *counters)
{
    zap_server_counters (self->ports.judge, counters);
}

void node_memory (const node_t *self, uint64_t *bytes, uint64_t *bytes_max)
{
    *bytes = atomic_load (&self->memory.bytes);
    *bytes_max = self->memory.bytes_max;
}

node_store_t *node_store_of (const node_t *self)
{
    return self->store;
}

const data_dir_identity_t *node_identity (const node_t *self)
{
    return data_dir_identity (self->data_dir);
}

raft_calls_t *node_calls (const node_t *self)
{
    return raft_node_calls (self->node);
}

int node_ask (node_t *self, const raft_calls_question_t *question, raft_call_reply_t *reply)
{
    return raft_calls_ask (raft_node_calls (self->node), question, reply);
}

void node_hold_links (node_t *self, bool holds)
{
    if (self->store) {
        node_store.hold_links (self->store, holds);
    }
}

net_common_t *node_net (const node_t *self)
{
    return raft_node_net (self->node);
}

void node_counters (const node_t *self, net_counters_t *counters)
{
    raft_node_counters (self->node, counters);
}

const dt_histogram_t *node_durations (const node_t *self, uint32_t operation)
{
    return raft_node_durations (self->node, operation);
}

int node_open_api (node_t *self, const port_zmq_listener_t *listener, transport_port_t **port_p)
{
    const int rc =
        node_ports_open_api (&self->ports, listener, self->env, node_accounts (self), port_p);
    if (rc == 0) {
        (void) snprintf (self->api_endpoint, sizeof self->api_endpoint, "%s", listener->endpoint);
        raft_node_set_api_endpoint (self->node, self->api_endpoint);
    }
    return rc;
}

client_accounts_t *node_accounts (const node_t *self)
{
    return node_shares_accounts (self->shares);
}

const raft_measures_t *node_measures (const node_t *self)
{
    return raft_node_measures (self->node);
}

void node_set_setting_alarm (node_t *self, size_t place, const char *name)
{
    raft_node_set_setting_alarm (self->node, place, name);
}

net_report_t *node_reports (node_t *self)
{
    return raft_node_reports (self->node);
}

static void s_trim_thread (void *argument)
{
    (void) argument;
    dt_heap_trim_thread ();
}

// The C library keeps the memory of a closed group or a replay, and what a new one needed to catch up. Trimming
// holds up allocations, so a series of such changes shares one trim.
static void s_trim_after_changes (node_t *self, int64_t now_ns)
{
    const uint32_t changes = raft_node_memory_changes (self->node);
    if (self->changes_trim_ns != 0 && now_ns >= self->changes_trim_ns) {
        self->changes_trim_ns = 0;
        dt_heap_trim ();
        actor_system_post (self->hosts.system, s_trim_thread, NULL);
    }
    if (self->changes_trim_ns == 0 && changes != self->group_changes) {
        self->group_changes = changes;
        self->changes_trim_ns = now_ns + TRIM_DELAY_NS;
    }
}

int node_watch (node_t *self)
{
    // Recovery takes more memory than what goes on does.
    int64_t now_ns = self->env->now_ns (self->env);
    if (self->trim_ns == 0 && node_ready (self)) {
        self->trim_ns = now_ns + TRIM_AFTER_NS;
    } else if (self->trim_ns != 0 && now_ns >= self->trim_ns) {
        self->trim_ns = INT64_MAX;
        dt_heap_trim ();
    }
    s_trim_after_changes (self, now_ns);
    if (self->store) {
        node_store.watch (self->store);
    }
    return actor_system_watch (self->hosts.system);
}

static int s_renew_own (node_t *self, node_complaint_t *why)
{
    curve_keyring_t own = {0};
    bool is_known = node_ready (self) && raft_node_own_is_known (self->node);
    int rc = node_own_key_renew (self->config, self->env, is_known, &own, why);
    if (own.count > 0) {
        raft_node_take_own (self->node, &own);
    }
    curve_wipe (&own, sizeof own);
    return rc;
}

int node_read_keys (node_t *self, node_complaint_t *why)
{
    if (!*self->config->cluster_key) {
        return 0;
    }
    curve_keyring_t keys = {0};
    int rc = node_ports_read_keys (&self->ports, self->config, self->env, &keys, why);
    if (keys.count > 0) {
        raft_node_take_keys (self->node, &keys);
    }
    curve_wipe (&keys, sizeof keys);
    return rc ? rc : s_renew_own (self, why);
}

bool node_turns (const node_t *self)
{
    return actor_system_turns (self->hosts.system);
}

void node_reopen_audit (node_t *self)
{
    if (self->store) {
        node_store.reopen_audit (self->store);
    }
}

node_audit_state_t node_audit (const node_t *self)
{
    return self->store ? node_store.audit (self->store) : (node_audit_state_t){0};
}

void node_report (node_t *self)
{
    actor_system_report (self->hosts.system);
}

int node_change_group (node_t *self, uint32_t operation, uint32_t group_id, const dt_buffer_t *body,
                       node_complaint_t *why)
{
    raft_keeper_question_t question = {.operation = operation, .group_id = group_id, .body = body};
    raft_keeper_ask (raft_node_keeper (self->node), &question);
    snprintf (why->text, sizeof why->text, "%s", question.text);
    const net_act_t act = {
        .who = DTKV_ACCESS_LOCAL,
        .operation = operation,
        .group_id = group_id,
        .code = (uint32_t) abs (question.rc),
        .body = {body->data, body->bytes},
    };
    if (self->witness.tell) {
        self->witness.tell (self->witness.argument, &act);
    }
    return question.rc;
}

int node_stop (node_t **self_p, uint64_t timeout_ms)
{
    node_t *self = *self_p;
    int64_t deadline_ns = self->env->now_ns (self->env) + (int64_t) timeout_ms * INT64_C (1000000);
    int rc = raft_node_stop (self->node, deadline_ns);
    if (rc != 0) {
        return rc;
    }
    actor_system_join (self->hosts.system);
    // An error is logged; the next start tries again.
    (void) node_groups_settle (&self->groups, vfs_posix_vfs (self->vfs), self->env, self->config);
    // A client with ZMQ_IMMEDIATE loses what it has received and not read when its connection ends.
    // Give all of them the time to read their last replies.
    usleep (LAST_REPLIES_US);
    s_free (self_p);
    return 0;
}

void node_adjust (node_t *self)
{
    raft_node_options_t options = {0};
    node_options_take (&options, self->config);
    raft_node_adjust (self->node, &options);
    watch_memory_limit_clients (self->watches, self->config->client_watch_bytes_max);
    node_ports_restrict (&self->ports, self->config->allow_plain, self->env);
}
