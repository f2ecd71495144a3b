// sim_node - a whole node, all its actors, on a simulated disk, clock and port, in one thread.
//
// A node can be crashed at any moment: its disk decides what survives, its clients and the other
// nodes hear nothing more, and its actors are wound down through their error paths (a second test:
// every failure leaves a process that can still end).

#ifndef SIM_NODE_H
#define SIM_NODE_H

#include "actors/fiber/fiber_backend_sim.h"
#include "actors/fiber/fiber_dispatcher.h"
#include "base/dt_env.h"
#include "dtkv/core/dtkv_store.h"
#include "raft/session/machine/rules_edition.h"
#include "dtkv/cluster/reconciler/cluster_actor.h"
#include "raft/core/raft_core.h"
#include "raft/hosting/raft_calls.h"
#include "raft/machine/dt_machine.h"
#include "storage/vfs/vfs_sim.h"
#include "tests/sim/sim_net.h"
#include "tests/sim/sim_port.h"

enum { SIM_NODE_GROUPS_MAX = 9, SIM_NODE_CLUSTER_ID = 77 };

typedef struct sim_node sim_node_t;

// Most seeds of campaigns, which count from the time. The seeds that are kept run as they were found.
static inline bool sim_seed_uses_journal (uint64_t seed)
{
    return seed >= UINT64_C (1799400000000000) && seed % 11 > 2;
}

// Put a machine of one's own before the store's, to see what it is told and answers. Takes `inner`
// over and returns the machine the node gets.
typedef dt_machine_t *(sim_node_wrap_fn) (void *argument, dt_machine_t *inner);

typedef struct {
    uint32_t group_id;
    bool later;             // it is not there at first: it comes by request
    sim_node_wrap_fn *wrap; // see there; may be NULL
    void *wrap_argument;    //
} sim_node_group_t;

// On which hosts a node's actors run. They share a dispatcher; mail between them takes a while.
typedef enum {
    SIM_NODE_COMPACT, // one
    SIM_NODE_SPREAD,  // one for each kind of actor
    SIM_NODE_LANES,   // two lanes, and two fronts for clients
    SIM_NODE_PLACEMENTS
} sim_node_placement_t;

typedef struct {
    const dt_env_t *env;            // simulated clocks; borrowed
    fiber_backend_t *backend;       // simulated, its time is env's; borrowed
    vfs_sim_disk_t *disk;           // survives the node; borrowed
    vfs_sim_delay_fn *delay;        // of disk operations; may be NULL
    void *delay_argument;           //
    sim_port_reply_fn *reply;       // of the clients
    void *reply_argument;           //
    uint64_t reserve_bytes;         // kept on the disk for when it is full; 0: none
    uint64_t past_age_ms;           // 0: its machines have no past.
    uint64_t past_bytes_max;        // 0: only the disk limits it.
    uint64_t memory_max;            // for the states; 0: no limit
    uint32_t open_files_max;        // on the disk, about; 0: as many as a real node
    sim_node_placement_t placement; //
    uint32_t segment_bytes;         // of the log
    uint64_t snapshot_after_bytes;  //
    bool uses_journal;              // for all writes that may go there
    bool writes_gather;             // as if many groups wrote
    uint32_t replica_reads_min;     // see raft_core_options_t
    uint64_t catch_up_rate;         // to nodes that are behind; 0: as fast as it goes
    uint64_t in_flight_max;         // requests
    dtkv_store_options_t store;     // of each group; with a history clients may watch
    uint32_t node_id;               //
    uint64_t cluster_id;            // 0: SIM_NODE_CLUSTER_ID
    uint32_t election_timeout_ms;   // 0: default
    uint16_t lease_max_ms;          // The longest election timeout of any node; 0: this node's.
    group_settings_t presets;       // Further settings for groups that have none of their own.
    bool is_read_only;              // its groups, unless their own settings say otherwise
    uint32_t founding_level; // New groups begin at this feature level, as beside old ones; 0: the newest.
    uint32_t sleep_after_ms;        // of idle groups; 0: never
    const raft_config_t *bootstrap; // of new groups; NULL: the node joins others
    const raft_config_t *contacts;  // of a node that joins; borrowed while it lives; may be NULL
    sim_net_t *net;                 // to the other nodes; borrowed; NULL: there are none
    const char *endpoint;           // of the node in the network
    sim_node_group_t groups[SIM_NODE_GROUPS_MAX];
    size_t groups_count;
    uint64_t (*who) (uint32_t client);                      // what connections prove; NULL: nothing
    void (*tell_who) (dt_machine_t *machine, uint64_t who); // before each request; may be NULL
    void (*tell_level) (dt_machine_t *machine, uint32_t level); // after a restore; may be NULL
    // If not NULL, the work that stores charge takes simulated time: this function lets it pass. A
    // `wrap` must then return the machine that it was given.
    void (*take_time) (dt_machine_t *machine, uint64_t work_ns);
    struct raft_feed *(*feed) (dt_machine_t *machine);          // of wrapped machines; may be NULL
    uint32_t database_group; // This group has the machine of sim_database.h; or 0.
    bool has_hidden_groups; // It may host the cluster's catalog.
    // It runs the cluster actor and may host the catalog, as dtd does. It also hosts groups that
    // are not among `groups`. Its default group is 1.
    bool has_cluster_actor;
    // It ignores the rules in the messages of other keepers, so changes reach it only through the
    // catalog and its own groups.
    bool ignores_told_rules;
    // If not 0, access rules of any size travel as changes, in pages of this size.
    size_t rules_page_bytes;
    // It moves subtrees and counts quotas across groups, as dtd does. Its groups have no `wrap`.
    bool has_migrator;
    dt_machine_t *(*unwrap) (dt_machine_t *machine); // See cluster_actor_options_t.
    const char *zone;    // Borrowed; NULL if it has none.
    const char *service; // Borrowed: where clients are told that they reach it. May be NULL.
    const raft_config_t *members; // Addresses in its settings. NULL: `bootstrap`, or `contacts`.
    const char *seed;             // Its setting `seed`; may be NULL.
    uint32_t rejoin_step;         // See cluster_actor_options_t.
    raft_calls_service_t cluster; // The service that makes node calls; all zero if there is none.
    bool may_reject_snapshots; // Otherwise sim_node_failure asserts that none is rejected.
    bool checks_files;         // See raft_node_options_t.
} sim_node_options_t;

// Start a node on the disk: recovery begins with the next turns of the dispatcher.
sim_node_t *sim_node_start (const sim_node_options_t *options);

// Let the states take as much memory as they like from now on.
void sim_node_free_memory (sim_node_t *self);

// One round of its dispatcher, which may let time pass up to deadline_ns.
void sim_node_turn (sim_node_t *self, int64_t deadline_ns);

// When it has something to do next, by its own clock; not after now: now.
int64_t sim_node_next_ns (const sim_node_t *self);

// Each group has a leader, here or elsewhere.
bool sim_node_ready (const sim_node_t *self);

// The error of an actor the process would have died of, or of a group that has failed; 0: none.
int sim_node_failure (const sim_node_t *self);

// How many of the node's groups have rejected their last snapshot.
unsigned sim_node_snapshot_alarms (const sim_node_t *self);

// Where clients send.
sim_port_t *sim_node_port (sim_node_t *self);

// The store of a group, and its consensus (NULL: the group is recovering, or not there), for checks
// between turns. Only of a node that has not failed; the store only of a group that is there.
const dtkv_store_t *sim_node_store (sim_node_t *self, uint32_t group_id);
const raft_core_t *sim_node_core (sim_node_t *self, uint32_t group_id);

// Whether the node's list of groups has the group, which may be a hidden one, and not as removed.
bool sim_node_hosts (const sim_node_t *self, uint32_t group_id);

// Whether a write to one of its lists of groups has failed. Groups then cannot come or go until the
// node is restarted.
bool sim_node_list_has_failed (const sim_node_t *self);

// Whether it could not use the directory for the cluster's catalog when it started.
bool sim_node_cannot_host_catalog (const sim_node_t *self);

// Whether its replica of a group has failed, also during recovery.
bool sim_node_group_has_failed (sim_node_t *self, uint32_t group_id);

// The version of the access rules that the node goes by.
rules_version_t sim_node_rules (sim_node_t *self);

// The cluster actor of a node that has one and has not failed.
cluster_actor_t *sim_node_cluster_actor (sim_node_t *self);

// NULL if it has no cluster actor.
peer_book_t *sim_node_book (const sim_node_t *self);

// Have the cluster actor send a request without a body. `fn` gets the reply, if one comes within a
// second.
typedef void (sim_node_call_fn) (void *argument, const raft_call_t *call,
                                 const raft_call_reply_t *reply);
void sim_node_call (sim_node_t *self, const raft_call_t *call, sim_node_call_fn *fn,
                    void *argument);

// Stop in order, turning the dispatcher until everything has ended, then free the node.
void sim_node_stop (sim_node_t **self_p);

// The same for a node that needs others to come to its end: begin; between turns, until `stopped`
// is true; then sim_node_stop.
void sim_node_stop_begin (sim_node_t *self);
bool sim_node_stopped (sim_node_t *self);

// Kill the process and cut the power: only what was synced certainly survives. Frees the node.
void sim_node_crash (sim_node_t **self_p);

// Kill the process only: the disk's cache survives. Frees the node.
void sim_node_kill (sim_node_t **self_p);

#endif // SIM_NODE_H
