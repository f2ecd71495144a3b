// raft_group_actor - the actor of one raft group: it feeds events to the pure core and carries out
// its effects.
//
// Wiring only. Start-up: load the newest snapshot (snapshot actor), open log and hard state (log
// writer), create the core from what they found, START. A group that cannot start or go on says why
// in a log line and refuses everything from then on; the others of the node go on without it. If it
// was the last one, it is fatal to the process. The parts stand in raft_group_*.c.

#ifndef RAFT_GROUP_ACTOR_H
#define RAFT_GROUP_ACTOR_H

#include <stdatomic.h>

#include "actors/actor.h"
#include "raft/core/raft_core.h"
#include "raft/core/raft_pace.h"
#include "raft/group/raft_admission.h"
#include "raft/machine/raft_relay.h"
#include "raft/group/raft_leadership.h"
#include "raft/group/raft_measures.h"
#include "raft/group/raft_memory.h"
#include "raft/group/raft_veto.h"
#include "raft/machine/raft_judge.h"
#include "raft/machine/raft_topic_gate.h"
#include "raft/ttl/raft_times.h"
#include "storage/node/disk_reserve.h"
#include "transport/net/net_guard.h"

typedef struct raft_group raft_group_t;

enum { RAFT_RECOVERIES_MAX = 128 }; // of a node's groups at a time

// How little room a write is content with.
typedef raft_room_t (raft_needs_fn) (uint16_t operation, const uint8_t *body, size_t bytes);

// Groups that recover, of all that share it, on one host: only so many do at a time, since each has
// files open then, and what is read and synced together is done sooner.
typedef struct {
    unsigned count_max;         // recover at a time, at least 1; the rest begins as zeros
    unsigned count;             // recover now
    raft_group_t *first, *last; // wait for their turn
} raft_recoveries_t;

typedef struct {
    const char *name; // of the actor
    uint32_t group_id;
    uint32_t node_id;
    uint64_t directory_id; // of the node's data directory; 0: none is told
    curve_key_t node_key;  // by which other nodes know this one; all zero: it has none
    bool is_new;           // the node's directory was just made: nothing to recover [DISK-13]
    const raft_config_t *bootstrap; // first configuration of a new group, copied; NULL: the node
                                    // waits to be added to it
    const raft_config_t *contacts;  // nodes to link with until the group's configuration is known;
                                    // NULL: none; outlives the actor
    uint32_t election_timeout_ms;   // see raft_core_options_t
    uint16_t lease_max_ms;          //
    uint32_t heartbeat_ms;          //
    group_settings_t presets;       //
    // What an operation asks of those who apply it (base/dt_level.h); NULL: they all know it.
    uint32_t (*level) (uint16_t operation, const uint8_t *body, size_t bytes);
    bool no_lease;                   //
    uint64_t log_keep_entries;       //
    uint64_t log_keep_bytes;         //
    uint64_t log_retain_bytes;       //
    const raft_pace_t *pace;         // borrowed: of the node, its rate as catch_up_rate; NULL: none
    uint32_t replica_reads_min;      //
    uint32_t log_hold_times;         //
    uint64_t snapshot_after_entries; //
    uint64_t uncommitted_bytes_max;  //
    uint64_t unapplied_bytes_max;    //
    atomic_size_t *alive; // borrowed: the node's groups that have not failed; NULL: it is alone
    atomic_uint *node_level;       // Borrowed, or NULL. The highest level of the node's groups.
    const atomic_bool *closing;    // borrowed: the node is closing the group; NULL: it never does
    raft_recoveries_t *recoveries; // borrowed: of the node
    const disk_reserve_t *reserve; // borrowed: of the disk; NULL: there is none
    const raft_memory_t *memory;   // borrowed: of the node's states; NULL: without limit
    atomic_uint *snapshot_alarms;  // Borrowed, or NULL. As in raft_measures_t.
    raft_alarmed_t *alarmed;       // Likewise. It is set if snapshot_alarms is.
    raft_measures_t *measures;     // borrowed: of the node; NULL: nobody asks
    bool closes_orphans;           // its machine can be asked for MACHINE_ORPHANS
    raft_needs_fn *needs;          // NULL: every write needs ANY
    raft_judge_fn *judge;          // NULL if the machine refuses nothing in advance.
    const void *judged_machine;    // Borrowed, for `judge`.
    struct raft_machine_thread *machine_thread; // Borrowed. NULL unless the machine may block there.
    const char *machine_name;                   // Borrowed, or NULL.
    net_guard_t guard;             // of the node
    raft_admission_t admission;    // of the node
    raft_relay_t relay;            // of the node
    raft_leadership_t leadership;    // of the node
    raft_veto_t veto;                // Is asked about new members and voters.
    struct peer_book *book; // Borrowed: the node's address book. May be NULL.
    actor_t *ttl;        // The ttl actor of the group's lane.
    raft_times_t *times; // Borrowed from the node. It knows the group.
    const dt_env_t *env; // Borrowed. NULL selects that of the host.
    bool is_hidden;      // It holds the cluster's catalog. Its failure never ends the process.
    const raft_topic_gate_t *topic_gate; // Borrowed. NULL if the machine cannot have topics.
    bool (*publishes) (uint16_t operation, const uint8_t *body, size_t bytes); // Set if there is one.
} raft_group_options_t;

// To the keeper of the node: this node has no part in the group any more, or has again. No more
// than an actor_message_t.
enum { RAFT_GROUP_PART_CHANGED = 700 };

// To a group, as short: there are newer rules of who may do what.
enum { RAFT_GROUP_RULES = 701 };

// To the keeper, from the group where the access rules are made: its configuration in force.
enum { RAFT_GROUP_MEMBERS = 702 };

typedef struct {
    actor_message_t message;
    uint32_t group_id;
    raft_index_t index;       // The entry that has the configuration.
    bool leads;               // This node leads the group.
    uint32_t count;           // At most RAFT_CONFIG_NODES_MAX.
    raft_node_info_t nodes[]; // The members whose addresses are known.
} raft_group_members_t;

// Create the actor on a host.
raft_group_t *raft_group_new (actor_host_t *host, const raft_group_options_t *options);

// Name the others, before the host starts. net may be NULL: refusals are dropped. peers may be
// NULL: the group has no other node. keeper may be NULL.
void raft_group_connect (raft_group_t *self, actor_t *log_writer, actor_t *machine,
                         actor_t *snapshot, actor_t *net, actor_t *peers, actor_t *keeper);

// Free it after the host was joined. Accepts NULL.
void raft_group_destroy (raft_group_t **self_p);

actor_t *raft_group_actor (raft_group_t *self);

// Its consensus, while its host does not run; NULL until recovery is done.
const raft_core_t *raft_group_core (const raft_group_t *self);

// How many reads were requested here. On the group's thread.
uint64_t raft_group_reads (const raft_group_t *self);

// Ready: this node leads and takes writes. Any thread.
bool raft_group_ready (const raft_group_t *self);

// Settled: it is ready, or follows a leader, or is retired, or has failed and others live. Any
// thread.
bool raft_group_settled (const raft_group_t *self);

// Takes part: it has recovered and waits for other voters at most; alone it is settled. Any thread.
bool raft_group_takes_part (const raft_group_t *self);

// It has applied what it found committed on its disk, or has failed. Any thread.
bool raft_group_replayed (const raft_group_t *self);

// It had applied at least one entry when it had replayed. Any thread.
bool raft_group_has_entries (const raft_group_t *self);

// Retired: this node has no part in the group any more. Any thread.
bool raft_group_retired (const raft_group_t *self);

// The replica's current term; 0 while it recovers. Any thread.
raft_term_t raft_group_term (const raft_group_t *self);

// The latest revival that this replica knows of, and whether that has left it out. Any thread.
uint64_t raft_group_revival (const raft_group_t *self, bool *is_superseded);

// The index of the latest configuration, if this node is a member of that; otherwise 0. UINT64_MAX
// while the group recovers. Any thread.
// *term is that of the log's last entry when that configuration came into force.
raft_index_t raft_group_member_index (const raft_group_t *self, raft_term_t *term);

// Why the group has failed; 0: it has not. Any thread.
int raft_group_failure (const raft_group_t *self);

// The one definition of a sick replica: why it cannot take ordinary writes or publishes, for a reason
// of its own node. A static text of at most 23 bytes, or NULL. Call it on the group's thread.
const char *raft_group_sickness (const raft_group_t *self);

// The same, or the error of its disk, which ends it as well but leaves the node nothing to give up.
int raft_group_trouble (const raft_group_t *self);

// The actor has ended: what it is sent is never answered. Any thread.
bool raft_group_ended (const raft_group_t *self);

#endif // RAFT_GROUP_ACTOR_H
