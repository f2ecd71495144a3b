// sim_cluster_internal - what the files of sim_cluster share. sim_cluster.c: a run and its phases;
// sim_cluster_node.c: nodes and their lives; sim_cluster_faults.c: what goes wrong;
// sim_cluster_members.c: the operator.

#ifndef SIM_CLUSTER_INTERNAL_H
#define SIM_CLUSTER_INTERNAL_H

#include "base/dt_random.h"
#include "tests/sim/sim_cluster.h"
#include "tests/sim/sim_cluster_check.h"
#include "tests/sim/sim_lan.h"
#include "tests/sim/sim_rate.h"
#include "tests/sim/sim_register.h"

#define SIM_CLUSTER_MS(n) (INT64_C (1000000) * (n))

enum {
    SIM_CLUSTER_NUMBERS = 1000,     // of clients, for each group;
    SIM_CLUSTER_REGISTERS = 500,    // from here on those of its registers,
    SIM_CLUSTER_WATCHERS = 600,     // of its watchers,
    SIM_CLUSTER_OPERATOR = 900,     // of its operator
    SIM_CLUSTER_GUEST = 950,        // of who asks for the guest (sim_cluster_guest.c)
    SIM_CLUSTER_GUEST_ID = 100,     // group
    SIM_CLUSTER_SETTINGS = 960,     // of who changes its settings (sim_cluster_settings.c)
    SIM_CLUSTER_DIRECTOR = 970,     // of the director
    SIM_CLUSTER_SETTINGS_MAX = 200, // such changes in a run
    SIM_CLUSTER_GROUPS_MAX = SIM_NODE_GROUPS_MAX - 1, // and the guest
    SIM_CLUSTER_DRIFT_PPM = 4900, // clocks' rates differ by less than the 10 permille raft allows
};

typedef struct sim_cluster sim_cluster_t;

typedef struct {
    sim_cluster_t *cluster;
    uint32_t id; // from 1
    char endpoint[32];
    dt_env_t env;
    vfs_sim_disk_t *disk;
    vfs_sim_faults_t disk_faults;
    sim_rate_t disk_rate;
    bool lost;              // its disk is gone: its id never runs again
    bool joins;             // it waits to be added to the groups
    bool is_left_out;       // Its groups were revived without it, so its replicas are not checked.
    int64_t wall_ms;        // offset of its wall clock
    int32_t ppm;            // of its monotonic clock
    sim_clock_t *clock;     // of this life; NULL: it is down
    sim_node_t *node;       // NULL: it is down
    int64_t start_ns;       // when a node that is down starts
    int64_t resume_ns;      // it stands still until then
    int64_t mends_until_ns; // groups whose disk failed are started again until then; 0: none are
    int64_t stop_by_ns;     // it stops in order until then; INT64_MAX: it does not
} sim_cluster_node_t;

typedef struct {
    uint32_t id; // from 1
    sim_check_t *check;
    sim_cluster_check_t *replicas;
    sim_clients_t *clients;
    sim_registers_t *registers;
    sim_watchers_t *watchers;
    int64_t quiet_from_ns;  // its clients stand still from then ...
    int64_t quiet_until_ns; // ... until then
    bool is_gone;           // An operator has removed it, so its clients have stopped.
    uint64_t set_index;     // of the newest settings it said it had taken; 0: none
} sim_cluster_group_t;

// Two nodes that are made to claim one group.
typedef struct {
    uint32_t leader, challenger; // 0: no duel is on
} sim_cluster_duel_t;

// A group that comes and goes; by node [id - 1].
typedef struct {
    dt_random_t random;
    bool comes, stays;                                             // in this run
    bool goes;                                                     // it is being removed
    int64_t next_ns;                                               // of the next request
    bool came[SIM_CLUSTER_NODES_MAX], gone[SIM_CLUSTER_NODES_MAX]; // the node said so
    bool told_to_go[SIM_CLUSTER_NODES_MAX];                        // it may have gone
} sim_cluster_guest_t;

// Changes of settings, by number.
typedef struct {
    dt_random_t random;
    int64_t next_ns;                          // of the next one
    uint32_t count;                           // so far
    uint64_t index[SIM_CLUSTER_SETTINGS_MAX]; // where they stand; 0: nobody said so
} sim_cluster_settings_t;

// What another program adds to this world. Each function gets `self` as its first argument.
typedef struct {
    void *self;
    // Adjust the options with which a node is about to start.
    void (*configure) (void *self, const sim_cluster_node_t *node, sim_node_options_t *options);
    // A node has had a turn, or its life has ended.
    void (*look) (void *self, const sim_cluster_node_t *node);
    // A node has sent this part of a frame to another. May be NULL.
    void (*told) (void *self, uint32_t from, uint32_t to, const peer_part_t *part);
    // A reply has come for the client SIM_CLUSTER_DIRECTOR.
    void (*take) (void *self, const protocol_reply_t *reply);
    // Do what is due, and return when the next thing will be.
    int64_t (*act) (void *self);
    // The id of the node that the next fault should hit; 0 leaves that to chance.
    uint32_t (*aim) (void *self);
} sim_cluster_director_t;

struct sim_cluster {
    const sim_cluster_director_t *director; // NULL: there is none.
    int64_t director_ns;                    // When the director acts next.
    uint32_t slowdown;                      // Clients pause this many times as long as usual.
    bool has_no_clients;                    // The groups' own clients do nothing.
    bool has_mounts;                        // Clients mount and unmount subtrees.
    uint64_t seed;
    bool verbose;
    dt_random_t clock, disk_time, faults, entropy; // streams
    dt_random_t rest;                              // of groups that sleep
    fiber_backend_sim_t *world;                    // its time is the world's
    sim_net_t *net;
    uint32_t nodes_count;
    sim_cluster_node_t nodes[SIM_CLUSTER_NODES_MAX]; // [id - 1]
    uint32_t groups_count;
    sim_cluster_group_t groups[SIM_CLUSTER_GROUPS_MAX]; // [id - 1]
    sim_cluster_guest_t guest;
    sim_cluster_settings_t settings;
    raft_config_t config;       // the first one
    raft_config_t contacts;     // all nodes there may ever be
    sim_node_options_t options; // what all nodes have in common
    uint64_t latency_ns;        // of disks, at most
    bool enabled[SIM_CLUSTER_FAULTS];
    sim_net_faults_t net_faults;
    sim_watchers_options_t watchers; // of each group
    int64_t mean_fault_ns;           // between faults
    int64_t next_fault_ns;           //
    sim_cluster_duel_t duel;
    int64_t asked_ns[SIM_CLUSTER_NODES_MAX]
                    [SIM_CLUSTER_GROUPS_MAX + 1]; // [id - 1][group, 0: guest]
                                                  // when a node asked for votes last
    bool calm;                                    // no more faults
    uint64_t operations;                          // of the operator
    uint64_t trace;
    dt_buffer_t *events;
    sim_cluster_totals_t *totals;
};

// Create a world that has neither nodes nor groups yet.
sim_cluster_t *sim_cluster_new (uint64_t seed, bool verbose, dt_buffer_t *events,
                                sim_cluster_totals_t *totals);

// End the run: fill in its result, add its counters to the totals, and free everything.
void sim_cluster_destroy (sim_cluster_t **self_p, sim_result_t *result);

// Draw what all nodes have in common. The first `members` nodes found the cluster.
void sim_cluster_draw_options (sim_cluster_t *self, uint32_t members, dt_random_t *swarm);

// Add the checkers and the clients of the next group. Call this before the nodes start.
void sim_cluster_add_group (sim_cluster_t *self, dt_random_t *swarm);

// Let so much time pass, or less if something is found wrong.
void sim_cluster_pass (sim_cluster_t *self, int64_t ns);

// Let faults happen for so long, and then mend everything.
void sim_cluster_storm (sim_cluster_t *self, int64_t ns);

// Its two ends, for a caller that does something between them.
void sim_cluster_storm_begin (sim_cluster_t *self);
void sim_cluster_storm_end (sim_cluster_t *self);

// Print a line of the story, if the run is verbose.
void sim_cluster_say (const sim_cluster_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

// A client sends a request to a node, unless that is down.
void sim_cluster_send (const sim_cluster_node_t *node, uint32_t client,
                       const protocol_request_t *request);

// One of the nodes in a set that has the bit 1 << id for each, by chance; 0 if the set is empty.
uint32_t sim_cluster_any (dt_random_t *random, uint32_t nodes);

// Fail the run unless a history of registers is linearizable.
void sim_cluster_judge (sim_cluster_t *self, const lin_history_t *history, const char *name);

// The liveness phase: faults end, clients finish, and all replicas of a group reach one state.
void sim_cluster_come_to_rest (sim_cluster_t *self);

int64_t sim_cluster_now_ns (const sim_cluster_t *self);

// A word of the trace.
void sim_cluster_event (sim_cluster_t *self, uint64_t word);

// The first finding of any group; NULL: none.
const char *sim_cluster_failure (const sim_cluster_t *self);

// The leader of a group that serves, and what it says; NULL: none.
const raft_core_t *sim_cluster_leader (const sim_cluster_t *self, uint32_t group_id,
                                       raft_status_t *status);

// sim_cluster_node.c
// Make a node that is down and starts at once.
void sim_cluster_node_init (sim_cluster_t *self, uint32_t id, bool joins);
// End its life, if it has one, and free it.
void sim_cluster_node_deinit (sim_cluster_node_t *self);
// It runs, and has not failed.
bool sim_cluster_node_up (const sim_cluster_node_t *self);
// Whether it can do something now; when it can next, in the world's time.
bool sim_cluster_node_due (const sim_cluster_node_t *self);
int64_t sim_cluster_node_next_ns (const sim_cluster_node_t *self);
// Start it if it is time, give it its turn, look at it, end its life if that is over.
void sim_cluster_node_step (sim_cluster_node_t *self);
// End its life now by sim_node_crash or sim_node_kill; it starts again within restart_ns.
void sim_cluster_node_end (sim_cluster_node_t *self, void (*end) (sim_node_t **),
                           int64_t restart_ns);
// Begin to stop it in order.
void sim_cluster_node_stop (sim_cluster_node_t *self);
// The consensus of a group in it; NULL: none now.
const raft_core_t *sim_cluster_node_core (const sim_cluster_node_t *self, uint32_t group_id);

// sim_cluster_members.c
// Ask for another leader.
void sim_cluster_transfer (sim_cluster_t *self, const sim_cluster_group_t *group);
void sim_cluster_hand_over (sim_cluster_t *self,
                            const sim_cluster_group_t *group); // to the fittest
// Ask for other members; tidy: only to end what was begun and to replace machines that are lost.
void sim_cluster_change_members (sim_cluster_t *self, const sim_cluster_group_t *group, bool tidy);
// Nothing of that kind is left to do.
bool sim_cluster_members_tidy (const sim_cluster_t *self, const raft_config_t *config);
// Have a node start one of its groups again, and go on itself.
void sim_cluster_restart_group (sim_cluster_t *self, const sim_cluster_node_t *node,
                                uint32_t group_id);
// A node is lost with its disk, and another one comes with an id of its own. False: it would take
// some group's majority away, or there is no further id.
bool sim_cluster_lose (sim_cluster_t *self, sim_cluster_node_t *node);

// sim_cluster_guest.c
// After the groups were made.
void sim_cluster_guest_init (sim_cluster_t *self);
// Ask a node to take the guest or to let it go, if it is time. next_ns is when the next time is.
void sim_cluster_guest_act (sim_cluster_t *self);
void sim_cluster_guest_take (sim_cluster_t *self, const uint8_t *data, size_t bytes);
// After each turn of a node: what has gone has gone.
void sim_cluster_guest_look (sim_cluster_t *self, const sim_cluster_node_t *node);
// A node without the guest, though it came and was never told to go; 0: there is none, as it has to
// be soon after the last fault.
uint32_t sim_cluster_guest_missed (const sim_cluster_t *self);
// Whether a guest that all its members host has a leader, all whose entries they have applied.
bool sim_cluster_guest_works (const sim_cluster_t *self);

// sim_cluster_left.c
// A node has told another something.
void sim_cluster_left_told (sim_cluster_t *self, uint32_t from, const peer_part_t *part);
// A node that has asked for votes lately in a group in which it has no part any more; 0: none. So
// it has to be within some time after the last fault.
uint32_t sim_cluster_left_restless (const sim_cluster_t *self);
int64_t sim_cluster_left_patience_ns (void);

// sim_cluster_settings.c
void sim_cluster_settings_init (sim_cluster_t *self);
// Ask a group for other settings, if it is time. next_ns is when the next time is.
void sim_cluster_settings_act (sim_cluster_t *self);
void sim_cluster_settings_take (sim_cluster_t *self, sim_cluster_group_t *group,
                                const uint8_t *data, size_t bytes);
// At the end: a group at rest has the newest settings it said it had taken, or later ones.
void sim_cluster_settings_judge (sim_cluster_t *self, const sim_cluster_group_t *group);

// sim_cluster_rot.c
// By chance, flip bits of the log of a node, which starts again soon. A cluster at rest.
bool sim_cluster_rot (sim_cluster_t *self);

// sim_cluster_faults.c
void sim_cluster_draw_faults (sim_cluster_t *self, dt_random_t *swarm);
// One fault happens.
void sim_cluster_break (sim_cluster_t *self);
// Faults end, and all that is down comes up.
void sim_cluster_mend (sim_cluster_t *self);

#endif // SIM_CLUSTER_INTERNAL_H
