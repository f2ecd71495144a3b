// raft_node - wires the actors of one node together, starts and stops them in order.
//
// A node: a net actor, or several, one peers actor if there are other nodes, and for each group a group
// actor, a log writer, a machine actor and a snapshot actor. On which hosts they run is the
// caller's choice: all on one, each kind on its own, or groups spread over lanes (raft_lanes.h).

#ifndef RAFT_NODE_H
#define RAFT_NODE_H

#include "actors/actor_system.h"
#include "raft/group/raft_group_actor.h"
#include "raft/hosting/raft_calls.h"
#include "raft/machine/raft_machine_talk.h"
#include "raft/machine/raft_side_effects.h"
#include "raft/node/raft_lanes.h"
#include "storage/log/log_journal.h"
#include "storage/node/disk_reserve_actor.h"
#include "storage/node/group_catalog.h"
#include "storage/vfs/vfs.h"
#include "transport/net/net_actor.h"
#include "transport/peer/peer_actor.h"

typedef struct raft_node raft_node_t;

enum { RAFT_NODE_GROUPS_MAX = 16384 };

// The largest log file of a hidden group. One entry must fit in it.
enum { RAFT_NODE_HIDDEN_SEGMENT_BYTES = 4 * 1024 * 1024 };

// Where the actors of some of the groups run. Lanes share no host.
typedef struct {
    actor_host_t *raft;
    actor_host_t *disk; // log writers and snapshots: whose fibers the vfs may suspend
    actor_host_t *machine;
    vfs_t *vfs; // borrowed; its root is the data directory, whichever lane it is of
    actor_host_t *ttl;
    actor_host_t *watch;
} raft_lane_t;

// Where clients are served. The endpoints of all fronts are the same.
typedef struct {
    actor_host_t *host;
    transport_port_t *port; // owned from here on
} raft_front_t;

typedef struct {
    uint32_t group_id;              // from 1
    dt_machine_t *machine;          // owned from here on
    const raft_config_t *bootstrap; // borrowed for the call: first configuration of a new group;
                                    // NULL: this node waits to be added to it
    const raft_config_t
        *contacts; // borrowed for the call: whom to link with until then; NULL: nobody
    bool existed;  // it had a hard state: without one its data is lost [DISK-13]
    bool is_hidden; // It holds the cluster's catalog (protocol_catalog.h).
} raft_node_group_t;

// The settings of the program that runs the node, for operators who ask and change them. `answer`
// gets PROTOCOL_NODE_SETTINGS or PROTOCOL_NODE_SET with its body, as the protocol has them, and adds
// the body of the reply. Or it returns a DT_ERR_*, and adds the reason, a text with its zero. Any
// thread, which may wait for disks.
typedef struct raft_node_settings {
    int (*answer) (void *argument, uint32_t operation, const uint8_t *body, size_t bytes,
                   dt_buffer_t *reply);
    void *argument;
} raft_node_settings_t; // all zero: operators have no say

// What the node's copy of the cluster's catalog says. Any thread. All zero if there is no catalog.
typedef struct {
    void *argument;
    // Fill in the id and service of a node that hosts a group; `turn` chooses among them. False if
    // the copy does not list the group, or may be outdated.
    bool (*find_host) (void *argument, uint32_t group_id, uint32_t turn, raft_node_info_t *host);
    // Whether changes of the access rules reach this node through the catalog at present.
    bool (*has_current_rules) (void *argument);
    raft_veto_t veto; // It is not asked about hidden groups.
} raft_node_cluster_view_t;

typedef struct {
    actor_system_t *system;       // borrowed
    const raft_front_t *fronts;   // borrowed for the call
    size_t fronts_count;          // 1 .. NETS_MAX
    const raft_lane_t *lanes;     // borrowed for the call; the first has the node's own actors,
    size_t lanes_count;           // too: 1 .. RAFT_LANES_MAX
    actor_host_t *const *apps;    // Borrowed: for each lane, the host of an application's machines.
                                  // NULL: they run where the built-in ones do.
    bool (*is_built_in) (const dt_machine_t *machine); // NULL: no machine is.
    actor_host_t *peers;          // of the actor that talks with other nodes
    peer_port_t *peer_port;       // owned from here on; NULL: there are no other nodes
    bool checks_files;            // A group stops if its files are deleted or replaced.
    disk_reserve_t *reserve;      // borrowed: of the disk, kept by the first lane's vfs; NULL:
                                  // there is none
    log_journal_t *journal;       // Borrowed, or NULL: that of the data directory.
    uint64_t boot_id;             // of this process, random; not 0
    uint64_t directory_id;        // of the data directory; 0: none is told
    curve_key_t node_key;         // by which other nodes know this one; all zero: it has none
    uint32_t election_timeout_ms; // 0: 1000
    uint16_t lease_max_ms;        // See raft_core_options_t.
    uint32_t heartbeat_ms;        // 0: a tenth of it
    group_settings_t presets;     // of groups that say nothing else
    uint64_t cluster_id;
    uint32_t node_id;
    bool is_new;                     // the data directory was just made [DISK-13]
    const char *server_version;      // outlives the node
    protocol_limits_t limits;        // told in hello
    net_share_limits_t shares;       // what one client may take
    int64_t slow_ns;                 // see net_options_t
    uint32_t segment_bytes;          // of the logs; 0: default
    uint64_t snapshot_after_entries; // 0: never by entries
    uint64_t replay_ceiling_bytes;   // For the states and the replays of the past; 0: as in `memory`.
    uint64_t past_age_ms;            // For so long the groups keep old snapshots and entries,
    uint64_t past_bytes_max;         // as far as they fit into this space together.
    bool writes_gather;              // as if many groups wrote (net_crowd.h): for the simulator
    uint32_t replica_reads_min;      // see raft_core_options_t
    uint64_t catch_up_rate;          // bytes a second of snapshots to nodes that are behind, and of
                                     // each group's log; 0: no limit
    const raft_memory_t *memory;     // borrowed: what the machines count in; NULL: without limit
    raft_needs_fn *needs;            // see raft_group_options_t
    const raft_node_group_t *groups; // borrowed for the call
    size_t groups_count;             // 1 .. RAFT_NODE_GROUPS_MAX; 0 with a catalog
    uint32_t default_group;          // what group 0 in a request means; 0: the first of groups
    // Groups come and go by request (raft_keeper_actor.h):
    group_catalog_t *catalog; // borrowed, while the node runs nobody else uses it; NULL: they do
                              // not, and the rest means nothing
    const raft_config_t
        *contacts;        // borrowed: of groups that wait and do not say whom for; may be NULL
    const char *service;  // borrowed: where clients reach this node from elsewhere; NULL: not known
    const plain_access_t *plain; // Borrowed, for the status; NULL unless allow-plain was set.
    bool founds_no_group; // its settings name no group, so nothing links it with `contacts`
    const char *data_name; // borrowed: how people call the data directory
    // What an operation asks of those who apply it (base/dt_level.h); NULL: every version knows
    // all.
    uint32_t (*level) (uint16_t operation, const uint8_t *body, size_t bytes);
    // The machine of a group that comes with these settings; NULL: none. It returns NULL if the machine
    // cannot be used, and has logged why.
    dt_machine_t *(*new_machine) (void *argument, uint32_t group_id,
                                  const group_settings_t *settings);
    // Why this program has none for them (static text), or NULL. NULL: it has all.
    const char *(*lacks_machine) (void *argument, uint32_t group_id,
                                  const group_settings_t *settings);
    void *machine_argument;   // of both
    raft_machine_talk_t talk; // with all machines
    size_t machine_stack_bytes; // For an application's machines; 0 if the node has none.
    void (*grow_heap) (bool ahead); // As in raft_machine_host_options_t.
    raft_side_effects_t trail;       // that they leave together
    net_guard_t guard;        // who may do what
    net_pools_t pools;        // Of which each principal has a share.
    raft_node_settings_t settings;
    net_witness_t witness; // who is told of administrative requests
    // See peers_wrong_directory_fn. May be NULL.
    void (*on_wrong_directory) (void *argument, uint32_t witness_id);
    void *wrong_directory_argument;
    bool is_self_made; // As in peers_options_t.
    raft_calls_service_t cluster; // The service that makes node calls. It needs a catalog.
    raft_node_cluster_view_t cluster_view;
    raft_admission_t admission;
    raft_relay_t relay;
    raft_leadership_t leadership;
    peer_book_t *book; // Borrowed: the address book, which the service opens. May be NULL.
    // Borrowed, like `catalog`: the list of the hidden groups (storage/node/hidden_groups.h), which
    // the node opens by itself. NULL if it cannot host any.
    group_catalog_t *hidden;
    dt_machine_t *(*new_hidden_machine) (const dt_env_t *env, uint32_t group_id);
} raft_node_options_t;

// Create the actors of a node on hosts that do not run yet.
raft_node_t *raft_node_new (const raft_node_options_t *options);

// For vfs_bounded_on_full of every lane; of a raft_node_t that has a reserve.
bool raft_node_make_room (void *self, vfs_t *inner, const char *path, bool waits);

// The node knows the access rules, and all groups that have not failed have a leader, here or
// elsewhere. Any thread.
bool raft_node_ready (raft_node_t *self);

// The node is sure of the access rules, so it serves clients. Any thread.
bool raft_node_knows_rules (const raft_node_t *self);

// By the keeper: whether the node may have missed changes of the rules. Status and metrics show it.
void raft_node_set_rules_stale (raft_node_t *self, bool stale);

typedef struct {
    size_t groups;    // The node hosts so many.
    bool is_done;     // Each has applied what it found committed on its disk, or has failed.
    bool has_entries; // At least one of them found something.
} raft_node_replay_t;

// How far the groups have come since the start. Any thread.
raft_node_replay_t raft_node_replay (raft_node_t *self);

// All groups that have not failed have recovered and wait for other voters at most. Any thread.
bool raft_node_takes_part (raft_node_t *self);

// The error of a group that has failed; 0: none has. Any thread.
int raft_node_failure (raft_node_t *self);

// Whether this node knows another data directory for a member of the rules group (raft_seeds_disown),
// or has yet to read its file of access rules. Only on the disk host of the first lane.
bool raft_node_doubts (raft_node_t *self, uint32_t node_id, uint64_t directory_id);

// The guard knows newer rules: other nodes and the groups hear of them. Any thread.
void raft_node_renew_rules (raft_node_t *self);

// What is left of a running node's groups. A closed one is not there, or about to go.
typedef enum {
    RAFT_NODE_GROUP_CLOSED,
    RAFT_NODE_GROUP_STARTS,
    RAFT_NODE_GROUP_LEADS,
    RAFT_NODE_GROUP_FOLLOWS,
    RAFT_NODE_GROUP_RETIRED, // the others go on without this node, or have removed the group
    RAFT_NODE_GROUP_FAILED,
} raft_node_group_state_t;

// Any thread. *failure: why it has failed, or 0.
raft_node_group_state_t raft_node_group_state (raft_node_t *self, uint32_t group_id, int *failure);

// See raft_group_term; 0 if the group is not open. On the keeper's host.
raft_term_t raft_node_group_term (raft_node_t *self, uint32_t group_id);

// See raft_group_revival; 0 and false if the group is not open. By the keeper.
uint64_t raft_node_group_revival (raft_node_t *self, uint32_t group_id, bool *is_superseded);

// See raft_group_member_index; 0 if the group is not open. By the keeper.
raft_index_t raft_node_member_index (raft_node_t *self, uint32_t group_id, raft_term_t *term);

// Tell its groups that there are newer rules, on behalf of an actor that runs.
void raft_node_pass_on_rules (raft_node_t *self, actor_t *from);

// How many groups have been opened or closed, and large replays freed, since the node started. Any thread.
uint32_t raft_node_memory_changes (const raft_node_t *self);

// The groups this node has a part in, ascending; the caller frees them. Any thread.
uint32_t *raft_node_taking_part (raft_node_t *self, uint32_t *count);

// The hidden groups (protocol_catalog.h) that are open on this node, ascending, also those that have
// failed or are left over. The caller frees them. Any thread, from raft_node_new on.
uint32_t *raft_node_hidden_groups (raft_node_t *self, uint32_t *count);

// What came from clients so far. Any thread.
void raft_node_counters (const raft_node_t *self, net_counters_t *counters);

// How long requests of an operation took; NULL: there were none. How long groups waited for disks
// and other nodes. Any thread; both live as long as the node.
const dt_histogram_t *raft_node_durations (const raft_node_t *self, uint32_t operation);
const raft_measures_t *raft_node_measures (const raft_node_t *self);

// Put a static name, or NULL, into a place of `setting_alarms` there. Any thread.
void raft_node_set_setting_alarm (raft_node_t *self, size_t place, const char *name);

// Set `api_endpoint` there, to a text that outlives the node. Any thread.
void raft_node_set_api_endpoint (raft_node_t *self, const char *endpoint);

// Where the node's process finds out that a report is wanted, and leaves it. Any thread; it lives as
// long as the node.
net_report_t *raft_node_reports (raft_node_t *self);

// What the node's net actors count together. It lives as long as the node. Any thread.
net_common_t *raft_node_net (raft_node_t *self);

// Other limits hold from now on. Of the options only `shares`, `slow_ns`, `limits.in_flight_max` and
// `catch_up_rate` are looked at. Any thread.
void raft_node_adjust (raft_node_t *self, const raft_node_options_t *options);

// The cluster's key is being changed: its ports use these from now on. Any thread, before the stop.
void raft_node_take_keys (raft_node_t *self, const curve_keyring_t *keys);

// This node's own key is being changed: its pairs are these, the newest first. The same way.
void raft_node_take_own (raft_node_t *self, const curve_keyring_t *own);

// The public part of this node's newest key; all zero if it has none. Any thread.
curve_key_t raft_node_own_key (raft_node_t *self);

// Whether its groups and the nodes it talks to know it by the newest, so that another change may
// begin. Any thread.
bool raft_node_own_is_known (const raft_node_t *self);

// The keeper of a node that has a catalog (raft_keeper_actor.h); else NULL.
struct raft_keeper *raft_node_keeper (raft_node_t *self);

// By the keeper, from a fiber of one of the hosts, others of which may do so with other groups:
// open a group that is not there; its directory is. DT_ERR_STOPPING: the node is stopping; the
// machine is still the caller's.
int raft_node_open_group (raft_node_t *self, const raft_node_group_t *group);

// The same way: refuse a group's new requests, answer what was accepted, end its actors, close its
// files; the others go on. 0 if it is not there. DT_ERR_STOPPING: the node began to stop meanwhile,
// and stops this group with the others.
int raft_node_close_group (raft_node_t *self, uint32_t group_id);

// Stop in order: refuse new requests, answer what was accepted, stop the groups, their machines and
// disks, the network. From the thread that started the system, while the hosts run.
// DT_ERR_TIMEOUT: not everything had ended by the deadline (env's clock); the rest is logged.
int raft_node_stop (raft_node_t *self, int64_t deadline_ns);

// The same for a caller that turns the dispatcher itself: begin, then call `step` until it is true.
void raft_node_stop_begin (raft_node_t *self);
bool raft_node_stop_step (raft_node_t *self);

// Free the node after the system was joined. Accepts NULL.
void raft_node_destroy (raft_node_t **self_p);

// The consensus of a group, for the simulator, while no host runs. NULL: no such group, or it has
// not recovered yet.
const raft_core_t *raft_node_core (const raft_node_t *self, uint32_t group_id);

// The node's calls, for the simulator. NULL if it has no cluster actor.
raft_calls_t *raft_node_calls (const raft_node_t *self);

#endif // RAFT_NODE_H
