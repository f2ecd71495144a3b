// raft_core - the consensus of one group as one step function: event in, effects out.
//
// Pure: no I/O, no clock, no thread. Time comes in with each event, the next deadline goes out,
// chance is a PRNG it owns. Not thread safe; one fiber group owns it.
//
// Invariants, between steps (raft_core_check):
//
//     snapshot <= applied <= handed to the machine <= min (commit, durable) <= last
//     first - 1 <= snapshot: the log on disk continues without a gap from the snapshot
//     entries above min (durable, applied) are in memory, older ones may be
//     the newest configuration in the log is in force
//
// Several voters: RAFT 1-33 and LEASE 1-6 of the requirements; each rule is named where it stands.

#ifndef RAFT_CORE_H
#define RAFT_CORE_H

#include "base/dt_env.h"
#include "raft/core/raft_config.h"
#include "raft/core/raft_effects.h"
#include "raft/core/raft_event.h"
#include "raft/core/raft_types.h"

typedef struct raft_core raft_core_t;

// Take one trace line without newline ("become leader term=3 ..."). ERROR: the group failed; INFO:
// roles, snapshots; DEBUG: refusals, which always say why.
typedef void (raft_trace_fn) (void *argument, dt_log_level_t level, const char *line);

// What recovery found on disk. All durable [DISK-9]. Zeroed: a new group.
typedef struct {
    raft_hard_state_t hard_state;

    raft_index_t snapshot_index;          // last entry of the newest snapshot; 0: there is none
    raft_term_t snapshot_term;            // of that entry
    uint64_t snapshot_cluster_time_ms;    // of that entry
    uint64_t snapshot_bytes;              // its size, for status
    uint64_t snapshot_origin;             // what the group was restored from; 0: not known
    raft_index_t snapshot_config_index;   // of the entry that held snapshot_config
    const raft_config_t *snapshot_config; // in force at snapshot_index; borrowed for the call

    raft_index_t log_first;            // of the log on disk; 0: the log is empty
    raft_index_t log_last;             // 0: the log is empty
    raft_term_t log_last_term;         // of the entry at log_last
    uint64_t log_last_cluster_time_ms; // of the entry at log_last
    uint64_t log_bytes; // of the entries past the snapshot, about; for the snapshot policy
    const raft_config_at_t *configs; // CONFIG entries of the log, ascending; borrowed for the call
    size_t configs_count;
    const raft_term_run_t *terms; // of the log's entries, ascending; borrowed for the call
    size_t terms_count;
    raft_index_t applied;      // The machine has the entries up to here in its own files; or 0.
    raft_index_t noted;        // of the last NOTE effect that is on disk; 0: none
    raft_index_t repair_until; // not 0: the disk lost entries up to here that it may have
                               // acknowledged (UINT64_MAX: nobody knows how far); no vote and no
                               // quorum until they are back. Durable: given again at every start
                               // until the REPAIRED effect [DISK-12]
    bool has_returned; // The repair is that of a replica that has returned, not one of damage.
    raft_index_t damaged_index; // Of the newest snapshot, if its file is damaged; or 0.
    uint64_t time_position;     // Of the raft_time_state_t that the host has kept; 0 if it has none.
    uint64_t time_ms;           // How far that time had come.
} raft_recovered_t;

typedef struct {
    uint32_t group_id;              // for traces
    raft_node_id_t node_id;         // this node, not 0
    raft_recovered_t recovered;     // what the disk holds
    const raft_config_t *bootstrap; // first configuration of a new group, unused if the disk holds
                                    // one; borrowed for the call; NULL: none is given
    uint64_t directory_id;          // of this node's data directory; 0: none is told
    curve_key_t node_key;           // by which other nodes know this one; all zero: it has none
    bool is_new;                  // the data directory was just made: no promise binds it [LEASE-3]
    int64_t opened_ns;            // by then every earlier life of this node had ended; 0: at START
    uint32_t election_timeout_ms; // shortest; drawn up to twice as long; 0: 1000
    uint32_t heartbeat_ms;        // 0: a tenth of election_timeout_ms
    group_settings_t presets;     // as this node is set, for a group that says nothing else
    uint32_t clock_drift_permille;   // most that two clocks' rates differ; 0: 10 [LEASE-1]
    uint32_t clock_window_ms;        // clocks are compared over at least so long; 0: 60 000
    uint16_t lease_max_ms;           // The same on all nodes, so only tests set it; 0: 1000.
    uint32_t lease_guard_ms;         // taken off every lease; 0: 5
    uint32_t level;                  // what this node can apply; 0: DT_LEVEL
    uint32_t level_min;              // A leader raises its group to this level before it serves.
    uint32_t node_level;             // The highest of the node's other groups; 0 if it has none.
    uint32_t payload_bytes_max;      // the log takes no longer one; 0: LOG_ENTRY_PAYLOAD_BYTES_MAX
    uint64_t append_bytes_max;       // of entries in one message; 0: 512 KiB
    uint64_t in_flight_bytes_max;    // appended and not acknowledged, for each peer; 0: 16 MiB
    uint32_t in_flight_appends_max;  // the same, in messages; 0: 256
    uint64_t catch_up_rate;          // bytes a second of log read from the disk for a node without
                                     // which a quorum stands, or more if the log grows so fast;
                                     // 0: as fast as it goes
    uint64_t catch_up_entries;       // an observer may lag this far and become a voter; 0: 5000
    uint64_t uncommitted_bytes_max;  // proposals past the commit index; 0: 64 MiB [RAFT-20]
    uint64_t unapplied_bytes_max;    // proposals not applied yet; 0: 128 MiB [RAFT-20]
    uint32_t reads_max;              // reads that wait; 0: 10 000 [RAFT-13]
    uint32_t replica_reads_min;      // linearizable reads within a tenth of election_timeout_ms
                                     // that make a replica ask for a lease; 0: 10
    uint64_t snapshot_after_entries; // entries applied since the last one; 0: not by entries
    uint32_t snapshot_retry_ms;      // after a failed one, plus up to half of it; 0: 30 000
    uint64_t log_keep_entries;       // left on disk below a snapshot; 0 for a group of one voter
    uint64_t log_keep_bytes;         // not 0: more stays, as much as the snapshot weighs, but no
                                     // more than about this
    uint32_t log_hold_times;   // a leader's log keeps what a node that answers lacks, but no more
                               // than so many times what calls for a snapshot; 0: it is cut off all
                               // the same
    uint64_t log_retain_bytes; // most applied entries that stay in memory for a slow follower
    uint64_t seed;             // of the PRNG
    raft_trace_fn *trace;      // may be NULL
    void *trace_argument;      // given to trace
    dt_log_level_t trace_level; // lines below it are not formatted
} raft_core_options_t;

// Check options, above all what came from the disk. 0, or an error whose reason is one line in
// *reason (static text; reason may be NULL):
// DT_ERR_INVALID: an option out of its range; DT_ERR_GAP: entries are missing between snapshot and
// log [DISK-8]; DT_ERR_CORRUPT: the parts found on disk contradict each other.
int raft_core_options_check (const raft_core_options_t *options, const char **reason);

// Create a core. The options must pass raft_core_options_check (asserted); they are copied.
raft_core_t *raft_core_new (const raft_core_options_t *options);

// Destroy a core and its references to batches. Accepts a NULL core. Requests still waiting are
// not answered: send STOP and wait for DRAINED, or DISK_FAILED, which answers everything at once.
void raft_core_destroy (raft_core_t **self_p);

// Handle one event and add what has to be done to effects (see raft_event.h, raft_effects.h).
// Events out of contract, such as APPLIED above what was handed over, are asserted.
void raft_core_step (raft_core_t *self, const raft_event_t *event, raft_effects_t *effects);

// A snapshot of the core's state, for status requests, metrics and tests.
typedef struct {
    raft_role_t role;
    bool ready;                // leader whose own-term entry is committed
    bool caught_up;            // and applied
    bool stopping;             // STOP was seen
    bool disk_full;            // of proposals only those that need little room are taken, or none
    bool disk_stalls;          // a write takes longer than an election timeout
    bool is_behind;            // It is a voter that is far behind (raft_lag.c).
    raft_room_t memory_room;   // of this node
    bool snapshot_in_progress; // a SNAPSHOT effect waits for its end
    int failed_rc;             // 0, or why the role is FAILED
    raft_hard_state_t hard_state; // in force (perhaps not durable yet)
    raft_node_id_t leader;        // 0: not known
    raft_index_t first;           // of the log; last + 1 when it is empty
    raft_index_t last;            // of the log
    raft_index_t durable;         // entries on this node's disk
    raft_index_t commit;          // known committed
    raft_index_t handed;          // APPLY effects were given up to here
    raft_index_t applied;         // the machine reported
    raft_index_t snapshot;        // last entry of the newest snapshot; 0: none
    uint64_t snapshot_bytes;      // its size
    uint64_t cluster_time_ms;     // of the last entry
    uint64_t uncommitted_bytes;   // counted against uncommitted_bytes_max
    uint64_t unapplied_bytes;     // counted against unapplied_bytes_max
    uint64_t memory_bytes;        // entries held in memory
    uint32_t reads_waiting;       // counted against reads_max
    raft_index_t config_index;    // of the configuration in force
    uint32_t level;               // that it allows
    uint32_t level_of_members;    // what all members know; a leader's, 0 elsewhere or if not all
                                  // have told
    int64_t lease_until_ns;       // leader: end of its lease; INT64_MIN: none
    int64_t reads_until_ns;       // others: until when they may answer reads by themselves
    raft_index_t reads_from;      // and from which entry on the state has to be for that
    int64_t suspended_ns;         // of the machine, as far as is known
    bool clocks_off;              // leader: too many voters' clocks differ from its own for a lease
    raft_index_t repair_until;    // see raft_recovered_t; 0: sound
    raft_index_t astray;        // the state was wrong after this entry, see raft_divergence.c; 0: sound
    raft_state_mark_t mark;     // what the state was lately
    raft_node_id_t transfer_to; // leader: a transfer is under way; 0: none
    bool asleep;                // see raft_sleep.c
    bool retired;               // see raft_retire.c
    bool superseded;            // the group was revived without this replica; it is retired too
    uint64_t revival;           // of the log's last entry, and so of the configuration in force
} raft_status_t;

void raft_core_status (const raft_core_t *self, raft_status_t *status);

// From now on lines below a level are not traced.
void raft_core_trace_from (raft_core_t *self, dt_log_level_t level);

// From now on nodes that are behind are sent the log at this rate: options have it as catch_up_rate.
void raft_core_catch_up_at (raft_core_t *self, uint64_t rate);

// From the next event on, the state machine counts as hanging, or no longer. While it hangs, the host
// sends a TICK at least once a second.
void raft_core_set_machine_stalled (raft_core_t *self, bool is_stalled);

// From the next event on, work towards a snapshot that covers this entry. Then emit a COMPACT that covers
// it too, even if other nodes still need those entries.
void raft_core_erase (raft_core_t *self, raft_index_t index);

// The group's time in ms as far as this node knows it, to tell people how long something lives.
uint64_t raft_core_time_ms (const raft_core_t *self);

// What a host has to keep so that the group's time survives a restart (raft_time.c).
typedef struct {
    // Names the log's last entry, for which alone `time_ms` holds. It is 0 if nothing new is to be kept:
    // the machine has no deadline, that entry is not durable yet, or the group has failed here.
    uint64_t position;
    uint64_t entry_ms; // The time of that entry.
    uint64_t time_ms;  // The group's time at `at_ns`.
    int64_t at_ns;     // The last step.
    bool is_running;   // The group has deadlines and a leader, so its time follows this node's clock.
} raft_time_state_t;

// The position of a log whose last entry has this index, term and time.
uint64_t raft_time_position (raft_index_t index, raft_term_t term, uint64_t entry_ms);

// Any step may change the result.
raft_time_state_t raft_core_time_state (const raft_core_t *self);

// How a leader sees a peer.
typedef enum {
    RAFT_PEER_PROBE,    // where its log agrees is being found out
    RAFT_PEER_PIPELINE, // it follows; appends are sent without waiting
    RAFT_PEER_SNAPSHOT, // it gets a snapshot, as the log does not reach back far enough
} raft_peer_state_t;

typedef struct {
    raft_node_id_t id;
    raft_peer_state_t state;
    bool active;          // heard from within an election timeout
    bool repairing;       // it says so: does not count
    bool differs;         // its state was another one than this node's when they were last compared
    bool is_behind;       // It is a voter that is far behind, or was rolled back.
    bool paced;           // far behind, and nobody waits for it: what it lacks comes in its time
    uint32_t level;       // what it can apply, as it said; 0: not yet
    bool outdated;        // that is not enough for the log: it gets no entries
    bool disk_full;       // Its disk is full, or has no space for the snapshot that it needs.
    bool lacks_memory;    // Its memory is full, and that of the voters is not.
    bool reads;           // it answers linearizable reads by itself, see raft_replica.c
    bool clock_off;       // its clock differs too much from this one's: supports no lease
    int64_t clock_ppm;    // how much it gained on this one when they were last compared
    raft_index_t match;   // agreed and durable there
    raft_index_t next;    // sent next
    raft_index_t last;    // of its log, as it said
    raft_index_t applied; // as it said
    uint64_t in_flight_bytes;
    int64_t heard_ns; // INT64_MIN: never in this term
} raft_peer_status_t;

// The peers a leader replicates to, ascending by id; none otherwise. Returns how many there are;
// fills up to max.
uint32_t raft_core_peers (const raft_core_t *self, raft_peer_status_t *peers, uint32_t max);

// The name of a state in lower case.
const char *raft_peer_state_name (raft_peer_state_t state);

// Whether pieces of a snapshot that come from a node, sent in a term, may be stored: it leads this
// one durably, so that no snapshot on the disk is of a later term than the hard state.
bool raft_core_takes_snapshot (const raft_core_t *self, raft_node_id_t from, raft_term_t term);

// A leader's: how long the sender of the message that was handled last took to answer a heartbeat;
// 0: it was no such answer.
int64_t raft_core_trip_ns (const raft_core_t *self);

// When the state machine needs its next CLOCK entry, on this node's clock. RAFT_NEVER_NS if it needs
// none, or if this node cannot append one at present: only a leader does, and only once its first
// entry and its last CLOCK entry are applied. Any step may change the result.
int64_t raft_core_clock_due_ns (const raft_core_t *self);

// What bounds the next write at this leader; nobody else bounds any. A refused PROPOSE was.
void raft_core_bound (const raft_core_t *self, raft_bound_t *bound);

// The configuration in force, and its index; valid until the next step. NULL: none is known.
const raft_config_at_t *raft_core_config (const raft_core_t *self);

// Whether entries of a level may be proposed here, as far as members matter: 0, also where this
// node does not lead. DT_ERR_UNKNOWN_OPERATION: *node does not know it. DT_ERR_NO_QUORUM: *node has
// not been heard, and may not. DT_ERR_NOT_READY: the same, for a leader that just began.
int raft_core_judge_level (const raft_core_t *self, uint32_t level, raft_node_id_t *node);

// The level of the newest version in the group, as far as this node knows: the level that finishes
// an upgrade. While any member is older, raft_core_judge_level refuses it and names that member.
uint32_t raft_core_newest_level (const raft_core_t *self);

// The level in force. 0 if the group is still being founded, or its configuration is not known.
uint32_t raft_core_founded_level (const raft_core_t *self);

// As in raft_status_t, but cheap enough for each step.
raft_role_t raft_core_role (const raft_core_t *self);
raft_term_t raft_core_term (const raft_core_t *self);

// The term of the last entry of the log, or the current term if that one is not known.
raft_term_t raft_core_last_term (const raft_core_t *self);

// What the group was restored from, for the next snapshot; 0: not known (raft_origin.c).
uint64_t raft_core_origin (const raft_core_t *self);

// Describe this replica for the plan of a revival. `last_wall_ms` is left to the host.
void raft_core_survivor (const raft_core_t *self, raft_survivor_t *survivor);

// The whole invariant (asserted). Linear in what is in memory.
void raft_core_check (const raft_core_t *self);

#endif // RAFT_CORE_H
