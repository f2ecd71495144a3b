// raft_internal - the state of a core, shared by the files of raft/core and by nobody else.
//
// An event's handler only changes state and emits what must precede everything else; what follows
// from the new state (commit, apply, reads, snapshot policy, status, drained, deadline) is settled
// after each event, in that order, by raft_core_step.

#ifndef RAFT_INTERNAL_H
#define RAFT_INTERNAL_H

#include "base/dt_random.h"
#include "raft/core/raft_core.h"
#include "raft/core/raft_log.h"
#include "raft/core/raft_pace.h"

// What a read still needs before the machine may answer it.
typedef enum {
    RAFT_STAGE_ROUND,  // LEADER: a quorum that confirms a round begun after the read arrived
    RAFT_STAGE_LEADER, // FOLLOWER: the leader's answer to a question asked after the read arrived
    RAFT_STAGE_APPLY,  // entry `index` handed to the machine
} raft_read_stage_t;

typedef struct {
    void *request;       // the host's; NULL: a peer's question
    raft_index_t index;  // may be answered once this is handed to the machine
    uint64_t min_index;  // the client has seen this index, which includes the machine's offset
    int64_t deadline_ns; // answered with TIMEOUT from then on
    uint64_t number;     // ROUND: of the round; LEADER: of the question
    uint64_t sequence;   // a peer's question: its number
    raft_node_id_t node; // a peer's question: whose
    uint8_t stage;       // raft_read_stage_t
    bool lease_will_do;  // ROUND: a lease confirms it too
    bool wants_lease;    // a peer's question: it would answer reads by itself
    bool bounded;        // STALE with a bound: fails with TOO_STALE
    // The read also waits for an entry with the group's present time. At deadline_ns it gives that
    // up, and goes on as an ordinary read until last_deadline_ns.
    bool wants_time;
    int64_t last_deadline_ns;
} raft_pending_read_t;

typedef struct {
    raft_pending_read_t *items; // owned; in order of arrival
    uint32_t count;
    uint32_t capacity;
    raft_index_t lowest_index;   // APPLY: not above any item's index
    int64_t nearest_deadline_ns; // not after any item's deadline
    uint32_t unconfirmed;        // items in stage ROUND or LEADER
    // FOLLOWER: questions to the leader.
    uint64_t asked;           // number of the last one sent
    uint64_t answered;        // of the last one answered
    int64_t asked_ns;         // when it was sent
    raft_index_t fresh_index; // once this is applied, the state is as fresh as
    int64_t fresh_ns;         // this moment; INT64_MIN: not known
    uint64_t index_offset;    // what the machine has last said that it adds to indexes
} raft_reads_t;

// A message to a peer that was not acknowledged yet.
typedef struct {
    raft_index_t last; // of its entries
    uint64_t bytes;    // their weight
} raft_flight_t;

// A peer's clock beside this node's: see raft_clock.c.
typedef struct {
    int64_t begun_ns;   // the first answer of the window: when its round began,
    int64_t heard_ns;   // when it came,
    uint64_t showed_ns; // and what the peer's clock showed in between; 0: there is none yet
    int64_t error_ppm;  // how much it gained in the window before
    bool off;           // that is too much: it supports no lease
} raft_peer_clock_t;

// What a leader knows of a peer that wants to answer reads by itself: see raft_replica.c.
typedef struct {
    int64_t until_ns; // it may do so until then at the latest, by this clock; in the past: it may
                      // not
    uint64_t revoked; // the first round that says it may not any more; 0: none does
    bool asks;        // it asked in this term
    bool late;        // writes waited for it, and it has not had one in time since
    raft_index_t due; // the entry by which that is judged,
    int64_t due_ns;   // when others agreed on it,
    bool awaited;     // and whether it still lacks it
} raft_reader_t;

// Whether a voter stores committed entries in time (raft_lag.c).
typedef struct {
    raft_index_t index; // The commit index that it has to reach next,
    int64_t since_ns;   // and since when.
    bool is_behind;
} raft_lag_t;

// Heartbeats that overtake the entries on a full link (raft_replicate.c).
typedef struct {
    int64_t next_ns;       // None is sent before then.
    uint64_t round;        // Of the first that is not answered; 0 if all are.
    raft_index_t sent;     // The last entry that was sent before that one.
    int64_t again_ns;      // One has overtaken entries. If another does so before this time,
    int64_t full_until_ns; // the link counts as full until then.
} raft_express_t;

// A leader that waits for disks (raft_stall.c).
typedef struct {
    raft_index_t index;   // The entry that tests the other disks.
    int64_t since_ns;     // When its own disk was found stalled.
    int64_t leave_ns;     // It stops leading then; 0 while its own disk works.
    int64_t no_other_ns;  // When the other voters last had too few working disks for a quorum.
    bool is_handing_over; // It has asked another voter to lead.
    bool stops_time;      // Nobody can write, so the group's time stands still.
} raft_stall_t;

// A peer as a leader sees it:
//
//     PROBE --(an append was accepted)--> PIPELINE
//       ^  \                                 |
//       |   +--(the log begins too late)--> SNAPSHOT   (PIPELINE too)
//       +---(rejected, restarted, lost)------+---(sent, or caught up by itself)--> PROBE
typedef struct {
    raft_node_id_t id;
    raft_peer_state_t state;
    raft_index_t match;       // agreed and durable there; falls only if it is lost [RAFT-16]
    raft_index_t next;        // first entry not sent yet
    raft_index_t commit_told; // highest commit index sent
    uint64_t round_acked;     // highest round it confirmed
    uint16_t promise_ms;      // How long a lease may rest on that round [LEASE-7].
    int64_t heard_ns;         // last reply of this term; INT64_MIN: none
    int64_t fit_ns;           // last one of them that came with a disk that works
    int64_t retry_ns;         // PROBE: not sent again before; SNAPSHOT: not tried before
    int64_t commit_due_ns;    // when it is told of the commit index at the latest
    bool owed;                // must be sent something that carries the current round
    bool fetching;            // a FETCH from `next` on is on its way
    int64_t fetch_ns;         // when the FETCH may go that it waits for; RAFT_NEVER_NS: none does
    raft_pace_t pace;         // of what is fetched for it
    bool sending_snapshot;    // a SNAPSHOT_SEND is on its way
    raft_index_t snapshot_index; // its last entry, at least, or of the last one it got; 0: none
    bool repairing;              // it says so, or that it went astray: its match does not count
                                 // [DISK-12]
    uint64_t repair_round;       // the last round in whose answer it said so
    raft_room_t memory_room;     // as it said
    raft_room_t disk_room;       // the same
    bool snapshot_lacks_space;   // The last snapshot that it was sent did not fit on its disk.
    bool leaving;                // no member any more; kept until it knows
    uint64_t slept_round;        // it slept when it answered this round; 0: it did not lately
    int64_t leave_by_ns;         // leaving: forgotten at the latest
    raft_index_t last;           // of its log, as it said
    raft_index_t applied;        // as it said
    uint64_t directory_id;       // of its data directory, as it said; 0: not yet
    curve_key_t key;             // by which others are to know it, as it said; all zero: not yet
    curve_key_t new_key;         // that takes the place of the one it has proved; all zero: none
    uint32_t level;              // what it can apply, as it said; 0: not yet
    raft_index_t compared;       // last entry after which its state was compared with this node's,
    uint64_t digest;             // what it was,
    raft_index_t differs;        // and since when they differ; 0: they do not
    raft_index_t astray;         // its state is wrong, by majority, since then; 0: it is not
    bool is_foreign;             // Its log is not this one, so its answers do not count.
    raft_index_t ahead_until;    // It has applied this entry, which the leader lacked; or 0.
    bool waits_for_state;        // it says that it knows, and applies nothing more
    bool is_stalled;             // Its disk, as it said.
    uint64_t match_round;        // The current round when `match` last rose.
    uint64_t rollback_round;     // The first since it was found rolled back; 0 once it is repaired.
    raft_lag_t lag;              //
    raft_express_t express;      //
    raft_peer_clock_t clock;     //
    raft_reader_t reader;        //
    raft_flight_t *flights;      // owned; ring, in order
    uint32_t flights_first, flights_count, flights_capacity;
    uint64_t flights_bytes;
} raft_peer_t;

// What a replica has seen of logs with another origin (raft_origin.c).
typedef struct {
    raft_node_id_t node;   // The one that was refused last; 0 if none was.
    int64_t until_ns;      // That is reported until then.
    int64_t log_ns;        // No refusal is logged before then.
    bool has_met_restored; // Another node has shown a restored log.
} raft_conflict_t;

enum { RAFT_ROUNDS_KEPT = 64 };

// What only a leader has.
typedef struct {
    raft_index_t own_first;    // first entry of its term
    raft_index_t risen;        // The entry by which it ended a level that was too low; or 0.
    raft_index_t clock;        // last CLOCK entry of its term; 0: none
    int64_t since_ns;          // cluster time is since_cluster_ms plus what
    uint64_t since_cluster_ms; // passed since
    raft_peer_t *peers;        // owned; ascending by id, this node not among them
    uint32_t peers_count;
    raft_index_t agreed; // a quorum has it; not committed while somebody who reads lacks it
    uint64_t round;      // the current one, from 1
    int64_t round_ns[RAFT_ROUNDS_KEPT]; // when round r began, at r % RAFT_ROUNDS_KEPT
    uint64_t lease_round;               // no lease rests on earlier ones
    uint64_t read_round;                // last round begun for reads
    int64_t heartbeat_ns;               // when the next round begins at the latest
    bool renounced;                     // no lease any more in this term [LEASE-2]
    bool judges;                        // states were compared: see raft_divergence.c
    bool disputed;                      // no majority agrees on the state: it was said
    int64_t leave_ns;                   // with a full disk: not handed over again before
    bool left;                          // it was handed over because this node goes
    uint64_t growth;                    // bytes a second the log grows by, as measured
    uint64_t growth_mark;               // where it ended then
    int64_t growth_ns;                  // when that was
    raft_lag_t lag;                     // of its own disk
    raft_stall_t stall;                 //
    raft_stall_t machine_stall;         // Its index is 0 while the state machine works.
} raft_lead_t;

// A vote that may be told once the hard state that holds it is durable [RAFT-1].
typedef struct {
    raft_node_id_t to; // 0: none
    raft_term_t campaign_term;
    bool granted;
} raft_vote_due_t;

// What the host was told to note of the commit index.
typedef struct {
    raft_index_t told; // the last one
    raft_index_t seen; // the newest there is to tell,
    int64_t rest_ns;   // which is told if it stays until then,
    int64_t latest_ns; // or then at the latest
} raft_note_t;

// An operator's change of the configuration.
typedef struct {
    void *request;      // NULL: nobody waits
    bool waits;         // for `index` to be committed
    bool through;       // for the configuration after the joint one
    raft_index_t index; // of the CONFIG entry
} raft_change_wait_t;

// Handing leadership over.
typedef struct {
    void *request;           // who waits for the answer
    bool waits;              // somebody does
    raft_node_id_t to;       // LEADER: under way; 0: not
    bool sent;               // TRANSFER was sent, the lease is renounced
    int64_t deadline_ns;     // given up
    int64_t resend_ns;       //
    bool anybody;            // may lead: if `to` does not take over,
    int64_t next_ns;         // the next fittest is asked from then on,
    raft_node_list_t passed; // except those who did not
} raft_transfer_t;

// A received snapshot that replaces log and machine.
typedef struct {
    raft_index_t index; // 0: none
    raft_term_t term;
    uint64_t cluster_time_ms;
    uint64_t bytes;
    raft_index_t config_index;
    raft_config_t *config; // owned
    bool begun;            // INSTALL was emitted, its end is awaited
    bool beside_log;       // only the machine is replaced: the log has all that follows
} raft_install_t;

enum { RAFT_MARKS_KEPT = 16 };

// See raft_divergence.c.
typedef struct {
    raft_state_mark_t marks[RAFT_MARKS_KEPT]; // of the own state, newest first; index 0: none
    raft_index_t at;  // the state was wrong after this entry; 0: as far as is known it is right
    int64_t since_ns; // when this node heard of it
    raft_index_t restored; // it came from a leader at this entry: what is said of earlier ones is
                           // void
} raft_divergence_t;

// The newest of the group's time that was heard: see raft_time.c.
typedef struct {
    uint64_t cluster_ms;   // 0: nothing
    raft_index_t last;     // of the log it was heard with,
    raft_term_t last_term; // and the term of that entry
    int64_t at_ns;         // when it was
} raft_time_heard_t;

// A follower or observer that answers reads by itself: see raft_replica.c.
typedef struct {
    int64_t until_ns;        // it may until then, by its clock; in the past: it may not
    raft_index_t from;       // once it has acknowledged this entry
    int64_t asked_ns;        // when it asked for that
    uint64_t void_upto;      // answers to questions up to here allow nothing any more
    bool renews;             // it is time to ask again
    bool wants;              // it is asked for many reads
    uint64_t reads;          // that came
    int64_t window_ns;       // since then
    raft_term_t former_term; // in which earlier lives
    raft_index_t former;     // may have acknowledged entries up to here
} raft_replica_t;

// See raft_sleep.c.
typedef struct {
    bool asleep;           // no timers, no heartbeats
    bool asking;           // LEADER: its heartbeats ask the others to sleep
    uint64_t round;        // LEADER: the first that asked; FOLLOWER: the last one it slept at
    int64_t busy_ns;       // LEADER: when there was something to do last
    int64_t asking_ns;     // LEADER: since when it asks
    int64_t woke_ns;       // LEADER: when it woke up last; INT64_MIN: never
    int64_t look_ns;       // asleep: when a follower checks on the leader, a leader on lost members
    int64_t call_ns;       // FOLLOWER: awake: when it calls the leader; RAFT_NEVER_NS: no need
    int64_t seek_ns;       // FOLLOWER: when it asks who leads, if it has to
    raft_node_list_t lost; // members whose node the host does not hear
} raft_sleep_t;

typedef struct {
    raft_index_t index;    // of the newest durable snapshot; 0: none
    raft_term_t term;      // of that entry
    uint64_t bytes;        // its size on disk
    int64_t saved_ns;      // when it was taken here; 0: not in this life
    uint64_t mark_bytes;   // log position (raft_log_bytes_end) it reaches to
    raft_index_t before;   // index and position of the one before it
    uint64_t before_bytes; //

    bool in_progress;          // one is being taken:
    raft_index_t taking_index; // its last entry
    raft_term_t taking_term;   // of that entry
    uint64_t taking_mark_bytes;
    bool has_request;    // somebody waits for its end
    void *request;       // who: the host's
    int64_t retry_at_ns; // not tried by policy before, after a failure
    uint32_t rejections; // Snapshots that the machine has rejected since the last good one.
    raft_index_t bad_index; // The file of this snapshot cannot be used any more; or 0.
    raft_index_t unreadable; // The log cannot be read at this applied entry; or 0.
    raft_index_t erase_index; // See raft_core_erase; 0 once that is done.
} raft_snapshot_t;

// See raft_revival.c.
typedef struct {
    bool is_superseded;       // The group was revived without this replica.
    raft_revival_step_t step; // The last INVITE or LEAD that was accepted; its revival is 0 if none.
    int64_t invited_until_ns; // The invitation ends then.
} raft_revival_t;

struct raft_core {
    raft_core_options_t options; // limits with defaults filled in; recovered.configs is not valid
    group_settings_t settings;   // in force
    raft_node_list_t gone;       // nodes that have let the group go for good
    bool retired;                // see raft_retire.c
    dt_random_t random;

    int64_t now_ns;          // of the event being handled; never runs backwards
    int64_t suspended_ns;    // of the machine; now_ns leaves it out
    uint64_t wall_ms;        // of the event being handled
    bool started;            // START was seen
    bool stopping;           // STOP was seen
    bool drained;            // DRAINED was emitted
    bool disk_full;          // the host said so
    bool disk_stalled;       // the same
    raft_room_t memory_room; // the same; of this node
    raft_room_t disk_room;   // the same, while not disk_full
    bool machine_stalled;    // The host said so.
    int64_t barred_ns;       // When that was last false, or a leader was last known.

    raft_role_t role;
    int failed_rc;         // 0, or why role is FAILED
    bool ready;            // LEADER and commit >= own_first
    raft_node_id_t leader; // 0: not known
    raft_effect_t told;    // the last STATUS effect

    raft_hard_state_t hard_state;         // in force
    raft_hard_state_t hard_state_durable; // known to be on disk

    raft_log_t *log;
    raft_config_stack_t *configs; // NULL: the group's configuration is not known here
    bool bootstrap_due;           // the first entry of the log is to be the bootstrap configuration

    raft_index_t durable; // of this node's log
    int64_t durable_ns;   // when the disk last owed nothing, or went on
    raft_moments_t durable_at;
    bool stall_told;     // FOLLOWER: it stalls, and clients that waited for it know
    int64_t proven_ns;   // when it last did what it was asked
    bool proving;        // the hard state is written once more, to see whether it still does
    uint64_t cuts;       // TRUNCATE and INSTALL effects so far
    raft_index_t commit; // known committed
    raft_moments_t commit_at;
    raft_node_id_t speaker; // of the event being handled: whose message it is; else this node
    int64_t trip_ns;        // the same: how long it took him to answer a round; 0: he did not
    raft_note_t note;
    int64_t begun_ns;    // START
    raft_index_t shown;  // an earlier life may have answered reads from entries up to here
    raft_index_t handed; // APPLY effects were given up to here
    raft_index_t
        handed_disk; // up to here without a batch; while applied is below, nothing is handed
    uint64_t handed_cluster_ms; // cluster time of the entry at handed
    raft_index_t applied;       // the machine reported
    uint64_t due_ms;            // and wants a CLOCK entry then; 0: no wish
    uint64_t wall_due_ms;       // The same by the wall clock.
    uint64_t stamped_wall_ms;   // Of the last entry that this node has appended as a leader.

    raft_index_t disk_last; // up to here the log was found on disk at the start

    // Elections.
    int64_t election_ns;      // when to campaign; RAFT_NEVER_NS: never
    int64_t heard_ns;         // FOLLOWER: last message of the leader; INT64_MIN: none
    int64_t voted_until_ns;   // after a vote, time for the candidate to win
    int64_t turns_ns;         // voters take turns from then on, until there is a leader
    int64_t bound_until_ns;   // an earlier life may have promised not to vote [LEASE-3]
    bool asking;              // FOLLOWER: a pre-vote is under way
    raft_node_list_t granted; // pre-vote, CANDIDATE: who votes for this node
    raft_node_list_t refused; // and who does not
    bool transfer_vote;       // CANDIDATE: the old leader asked for it
    raft_vote_due_t vote_due;

    // Following.
    raft_index_t verified;          // log agrees with this term's leader up to here [RAFT-15]
    uint64_t round_heard;           // highest round of this term's leader
    uint64_t origin;                // what the group was restored from; 0: not known
    raft_conflict_t conflict;       // with logs of another origin
    bool ack_due;                   // the leader is owed an answer as soon as the term is durable
    raft_index_t acked;             // match told last in this term
    int64_t replied_ns;             // when the leader was answered last
    raft_message_t *reject;         // owned: rejection that waits with it; NULL: none
    bool is_express_due;            // That answer is to an express heartbeat.
    raft_index_t behind_until;      // A leader found this node far behind, at this commit index
    uint64_t behind_revival;        // and in this revival. A later one may have a shorter log.
    raft_time_heard_t time_heard;

    raft_lead_t lead; // LEADER
    raft_change_wait_t change;
    raft_transfer_t transfer;
    raft_install_t install;
    raft_index_t told_config; // index of the configuration CONFIG told last
    bool told_any_config;
    raft_index_t repair_until; // not 0: see raft_recovered_t
    raft_term_t repair_term;   // whose leader has said how far its log reaches
    raft_divergence_t astray;
    raft_revival_t revival;

    raft_reads_t reads;
    raft_replica_t replica;
    raft_snapshot_t snapshot;
    raft_sleep_t sleep;
};

typedef void (raft_handler_fn) (raft_core_t *self, const raft_event_t *event,
                                raft_effects_t *effects);

// Emit a message to a peer; kind, term, from and to are filled in. Valid until the next effect.
raft_message_t *raft_core_send (raft_core_t *self, raft_node_id_t to, raft_message_kind_t kind,
                                raft_effects_t *effects);
// Say in a message where this node is.
void raft_core_introduce (const raft_core_t *self, raft_message_t *message);
// Have the hard state in force written.
void raft_core_persist (raft_core_t *self, raft_effects_t *effects);
// Whether the term is on disk, so that it may be revealed [RAFT-1].
bool raft_core_term_durable (const raft_core_t *self);
// The configuration in force; NULL: none is known.
const raft_config_t *raft_core_config_now (const raft_core_t *self);
// Whether the configuration in force has no voter but this node.
bool raft_core_is_alone (const raft_core_t *self);
// Fail the group for good: disk, or state that cannot be.
void raft_core_fail (raft_core_t *self, int rc, const char *why, raft_effects_t *effects);
// What a FAILED node tells those who ask: other nodes may serve them, if there are any.
int raft_core_failed_rc (const raft_core_t *self);
// The shortest election timeout: what a follower promises a leader.
int64_t raft_core_promise_ns (const raft_core_t *self);
// A span as long as it may last by a clock that is slow [LEASE-3].
int64_t raft_core_slow_ns (const raft_core_t *self, int64_t span_ns);
// How long this node lets a lease rest on its answer, or its own lease last [LEASE-7].
uint16_t raft_lease_offer_ms (const raft_core_t *self);

// raft_election.c
raft_handler_fn raft_election_start;
raft_handler_fn raft_election_hard_state_durable;
void raft_election_on_vote (raft_core_t *self, const raft_message_t *message,
                            raft_effects_t *effects);
void raft_election_on_vote_reply (raft_core_t *self, const raft_message_t *message,
                                  raft_effects_t *effects);
void raft_election_on_transfer (raft_core_t *self, const raft_message_t *message,
                                raft_effects_t *effects);
// Become follower of a term, which may be a new one, under a leader (0: not known).
void raft_election_follow (raft_core_t *self, raft_term_t term, raft_node_id_t leader,
                           raft_effects_t *effects);
// Begin the next term as a candidate, without asking first.
void raft_election_campaign (raft_core_t *self, raft_effects_t *effects);
// The leader was heard: put off the next campaign.
void raft_election_heard (raft_core_t *self);
// Send a pre-vote only so that a node sees where this log ends. The term must be durable.
void raft_election_show_log (raft_core_t *self, raft_node_id_t to, raft_effects_t *effects);
// Wait a whole election time for the leader from now on.
void raft_election_wait (raft_core_t *self);
// The leader is gone: campaign as soon as what it was promised allows.
void raft_election_hurry (raft_core_t *self);
// Campaign if it is time.
void raft_election_settle (raft_core_t *self, raft_effects_t *effects);
// A leader whose own first entry is committed is ready [RAFT-11].
void raft_election_note_ready (raft_core_t *self);
// Emit STATUS if role, leader, term or readiness changed since the last one.
void raft_election_tell (raft_core_t *self, raft_effects_t *effects);
int64_t raft_election_deadline_ns (const raft_core_t *self);

// raft_repair.c: a log that lost entries.
// Whether the leader is to be asked how far its log reaches.
bool raft_repair_asks (const raft_core_t *self);
// It answered.
void raft_repair_note_last (raft_core_t *self, raft_index_t last);
// End the repair once the log is whole.
void raft_repair_settle (raft_core_t *self, raft_effects_t *effects);

// raft_rollback.c: a follower that has come back with an older image of its disk.
// Whether a leader must ignore this answer, because the peer was rolled back and cannot be repaired yet.
bool raft_rollback_holds_back (raft_core_t *self, raft_peer_t *peer, const raft_append_reply_t *reply);
// The leader says that this node has acknowledged entries which it lacks.
void raft_rollback_hear (raft_core_t *self, raft_effects_t *effects);

// raft_lag.c: a leader judges which voters are far behind.
void raft_lag_settle (raft_core_t *self);

// raft_stall.c: why a leader must step down because of its own disk or those of others; or NULL.
const char *raft_stall_settle (raft_core_t *self, raft_effects_t *effects);

// A leader whose state machine stalls hands over, and such a follower does not campaign.
void raft_stall_settle_machine (raft_core_t *self, raft_effects_t *effects);
bool raft_stall_bars_campaign (const raft_core_t *self);

// raft_divergence.c: replicas whose states differ.
// Until when a node whose state is wrong takes no part in elections; in the past: it does.
int64_t raft_divergence_barred_until_ns (const raft_core_t *self);
// The machine has said what its state was.
void raft_divergence_note (raft_core_t *self, const raft_state_mark_t *mark);
// The leader says that this node's state was wrong after an entry.
void raft_divergence_hear (raft_core_t *self, raft_index_t at, raft_effects_t *effects);
// The state came anew from the leader, at an entry.
void raft_divergence_restored (raft_core_t *self, raft_index_t index);
// A leader compares a peer's state with its own,
void raft_divergence_on_reply (raft_core_t *self, raft_peer_t *peer, const raft_append_reply_t *reply);
// and draws its conclusions.
void raft_divergence_settle (raft_core_t *self, raft_effects_t *effects);

// raft_propose.c
raft_handler_fn raft_propose;
// Begin a leader's term: append the bootstrap configuration if it is due, then the NOOP [RAFT-6].
void raft_propose_first (raft_core_t *self, raft_effects_t *effects);
// The entry that a snapshot needs in order to have the group's present time, which is appended if the
// log lacks one. 0: no deadline depends on that time, or nothing can be appended.
raft_index_t raft_propose_time (raft_core_t *self, raft_effects_t *effects);
// Append an entry that does nothing.
void raft_propose_noop (raft_core_t *self, raft_effects_t *effects);
// A leader appends a CLOCK entry if its machine wants one by now.
raft_handler_fn raft_propose_clock;
// Append a configuration as LEADER; it is in force at once. Returns its index.
raft_index_t raft_propose_config (raft_core_t *self, const raft_config_t *config,
                                  raft_effects_t *effects);
// The same for the entry that revives the group.
void raft_propose_revival (raft_core_t *self, const raft_config_t *config, raft_effects_t *effects);

// raft_revival.c
raft_handler_fn raft_revival_step;
// Go on from what the disk says of a revival. True: there is nothing else to start.
bool raft_revival_start (raft_core_t *self, raft_effects_t *effects);
// Whether the log is from before the revival that the term belongs to.
bool raft_revival_is_pending (const raft_core_t *self);
// Write the first entry of a revival, as a LEADER that has no peers yet.
void raft_revival_begin (raft_core_t *self, raft_effects_t *effects);
// Look at a message before anything else does. False: it must not be handled.
bool raft_revival_hear (raft_core_t *self, const raft_message_t *message, raft_effects_t *effects);

// raft_origin.c
// Whether this log is empty and another node's is restored. The group must then not be founded again.
bool raft_origin_awaits_backup (const raft_core_t *self);
// Why a candidate gets no vote because of its origin; NULL if that is no reason.
const char *raft_origin_judge_candidate (raft_core_t *self, const raft_message_t *message,
                                         raft_effects_t *effects);
// Whether an append of any term is from a log of another origin. The replica may have failed then.
bool raft_origin_refuses_leader (raft_core_t *self, const raft_message_t *message,
                                 raft_effects_t *effects);
// Take a sound append of this term or a later one. False: it contradicts what is committed here, and
// the replica has failed.
bool raft_origin_hear (raft_core_t *self, const raft_message_t *message, raft_effects_t *effects);
// Whether a leader must ignore this answer.
bool raft_origin_refuses_follower (raft_core_t *self, raft_peer_t *peer,
                                   const raft_append_reply_t *reply);
// Whether a leader must give no read index to a node, whose log is foreign or may still prove to be.
bool raft_origin_doubts_follower (raft_core_t *self, raft_node_id_t id);
// A node says that a restore has given this group to other nodes than itself.
void raft_origin_on_notice (raft_core_t *self, raft_node_id_t node, raft_effects_t *effects);
// Fail if this log was founded, and a node names an index of the group that is in a restored log.
bool raft_origin_fails_at (raft_core_t *self, raft_node_id_t node, raft_index_t index,
                           raft_effects_t *effects);

// raft_time.c: the group's own time.
// A leader's; never behind the last entry's.
uint64_t raft_time_ms (const raft_core_t *self);
// From where on a leader that begins counts.
uint64_t raft_time_begin_ms (const raft_core_t *self);
// The leader of this term said so; 0: nothing.
void raft_time_hear (raft_core_t *self, uint64_t cluster_ms);
// A follower that slept until now was led meanwhile.
void raft_time_note_slept (raft_core_t *self);
// This leader ends: it may be the next one, too.
void raft_time_note_led (raft_core_t *self);
// Take a time that a voter or an earlier process knew, if `position` names the log's last entry.
void raft_time_adopt (raft_core_t *self, uint64_t position, uint64_t cluster_ms);
// Put what this node knows of the time into its answer to a candidate.
void raft_time_tell_candidate (const raft_core_t *self, raft_vote_reply_t *reply);

// raft_level.c
// The highest level entries may have.
uint32_t raft_level_in_force (const raft_core_t *self);
// Whether this node can apply what stands behind a configuration.
bool raft_level_knows (const raft_core_t *self, const raft_config_t *config);
// Whether a peer has told that it cannot apply what the log may hold: it went back to an older
// version, and gets no entries until it is upgraded.
bool raft_level_is_outdated (const raft_core_t *self, const raft_peer_t *peer);
// What all members of a leader's group know; 0: not all have told yet.
uint32_t raft_level_of_members (const raft_core_t *self);
// Whether a leader's group is new: it has not recorded the data directory of any member yet.
bool raft_level_is_founding (const raft_core_t *self);
// Whether the group is below options.level_min, and whether this leader is to raise it now.
bool raft_level_is_too_low (const raft_core_t *self);
bool raft_level_must_rise (const raft_core_t *self);
// The level at which a new group begins. This leader and all members that it has heard can apply it.
uint32_t raft_level_of_founders (const raft_core_t *self);
// Have entries of a level allowed, as LEADER, by an entry of their own if need be. 0, or why not.
int raft_level_raise (raft_core_t *self, uint32_t level, const char **why, raft_effects_t *effects);
// raft_room.c
// Before an event is handled: what there is room for now.
void raft_room_note (raft_core_t *self, const raft_event_t *event);
// What there is room for on this node's disk.
raft_room_t raft_room_on_disk (const raft_core_t *self);
// Whether the memory of this peer would stop the group's writes if it became a voter.
bool raft_room_lacks_memory (const raft_core_t *self, const raft_peer_t *peer);

// raft_commit.c
raft_handler_fn raft_commit_appended;
raft_handler_fn raft_commit_applied;
// Advance the commit index and hand over what may be applied.
void raft_commit_settle (raft_core_t *self, raft_effects_t *effects);
// Have the commit index noted now and then, for the next start.
void raft_commit_settle_note (raft_core_t *self, raft_effects_t *effects);
int64_t raft_commit_note_deadline_ns (const raft_core_t *self);
// The same at once: this life ends.
void raft_commit_note_last (raft_core_t *self, raft_effects_t *effects);
// Refuse with rc what was proposed here in entries past an index; later they are applied silently,
// or never.
void raft_commit_abandon (raft_core_t *self, raft_index_t after, int rc, raft_effects_t *effects);
// The machine has applied everything up to an index, which was handed to it.
void raft_commit_note_applied (raft_core_t *self, raft_index_t index);
// Whether a replay from disk is under way, during which the machine gets nothing else.
bool raft_commit_replays (const raft_core_t *self);

// raft_follow.c: the log of a follower.
void raft_follow_on_append (raft_core_t *self, raft_message_t *message, raft_effects_t *effects);
// Let a node of an earlier term know this one [RAFT-9].
void raft_follow_tell_term (raft_core_t *self, raft_node_id_t to, raft_effects_t *effects);
// Answer the leader what it may be told.
void raft_follow_settle (raft_core_t *self, raft_effects_t *effects);

// raft_peer.c: one peer of a leader.
void raft_peers_begin (raft_core_t *self);
void raft_peers_end (raft_core_t *self, raft_effects_t *effects);
// Make the peers those of the configuration in force.
void raft_peers_adjust (raft_core_t *self);
// Forget peers that left and know it, or had their time.
void raft_peers_forget (raft_core_t *self);
raft_peer_t *raft_peers_find (raft_core_t *self, raft_node_id_t id);
// Begin to find out anew where the peer's log agrees; nothing sent counts any more.
void raft_peer_probe (raft_peer_t *peer, raft_index_t next);
// It agrees up to next - 1: send on without waiting.
void raft_peer_pipeline (raft_peer_t *peer);
void raft_peer_note_flight (raft_peer_t *peer, raft_index_t last, uint64_t bytes);
void raft_peer_note_match (raft_peer_t *peer, raft_index_t match);
bool raft_peer_is_active (const raft_core_t *self, const raft_peer_t *peer);

// raft_replicate.c: what a leader sends.
void raft_replicate_on_reply (raft_core_t *self, const raft_message_t *message,
                              raft_effects_t *effects);
raft_handler_fn raft_replicate_peer_reached;
raft_handler_fn raft_replicate_fetched;
raft_handler_fn raft_replicate_snapshot_sent;
void raft_replicate_settle (raft_core_t *self, raft_effects_t *effects);
int64_t raft_replicate_deadline_ns (const raft_core_t *self);
// The last entry, up to `upto`, that all nodes that answer have, or will have after the snapshot
// they are sent.
raft_index_t raft_replicate_had (const raft_core_t *self, raft_index_t upto);

// raft_catch_up.c: how fast a node that is far behind is sent the log.
// From when on entries may be read from the disk for it.
int64_t raft_catch_up_from_ns (const raft_core_t *self, const raft_peer_t *peer);
// It is sent so much that was.
void raft_catch_up_note (raft_core_t *self, raft_peer_t *peer, uint64_t bytes);

// raft_lease.c: what a quorum's answers allow a leader.
// Begin a round: everybody is owed a message that carries it.
void raft_lease_begin_round (raft_core_t *self);
// The highest round a quorum confirmed.
uint64_t raft_lease_confirmed (const raft_core_t *self);
// Until when no other leader can exist; INT64_MIN: no lease.
int64_t raft_lease_until_ns (const raft_core_t *self);
// Whether reads may be answered without asking, now.
bool raft_lease_holds (const raft_core_t *self);
// When a quorum that can write was last heard, the begin of the term and the end of a sleep
// counting as such.
int64_t raft_lease_quorum_heard_ns (const raft_core_t *self);
// Whether the disk still has to answer something.
bool raft_lease_disk_owes (const raft_core_t *self);
// Whether it has owed something for an election timeout: nobody should count on this node.
bool raft_lease_disk_stalls (const raft_core_t *self);
// Step down if no quorum or the own disk answers.
void raft_lease_settle (raft_core_t *self, raft_effects_t *effects);
int64_t raft_lease_deadline_ns (const raft_core_t *self);

// Whether so many voters' clocks agree with this one that there can be a lease.
bool raft_lease_has_clocks (const raft_core_t *self);

// raft_clock.c: what clocks are worth.
// Before anything else is done with an event: what the machine slept through ends leases.
void raft_clock_note_suspended (raft_core_t *self, const raft_event_t *event);
// What this node tells others that its clock shows.
uint64_t raft_clock_shows_ns (const raft_core_t *self);
// A leader compares a peer's clock with its own.
void raft_clock_compare (raft_core_t *self, raft_peer_t *peer, const raft_append_reply_t *reply);

// raft_sleep.c: a group that nobody uses.
// Before an event is handled: whether it wakes the group.
void raft_sleep_note (raft_core_t *self, const raft_event_t *event);
// End sleep, if there is any: a leader's heartbeats begin, a follower calls the leader.
void raft_sleep_wake (raft_core_t *self, const char *why);
// The same without telling anybody: role or leader are others now, or the leader was heard.
void raft_sleep_end (raft_core_t *self);
// Somebody wants votes: wake up. True: this node slept under a leader whose node is there.
bool raft_sleep_disturb (raft_core_t *self);
raft_handler_fn raft_sleep_peer_lost;
void raft_sleep_peer_reached (raft_core_t *self, const raft_event_t *event);
// A follower has taken a message of its leader.
void raft_sleep_on_append (raft_core_t *self, const raft_message_t *message,
                           raft_effects_t *effects);
void raft_sleep_on_wake (raft_core_t *self, const raft_message_t *message, raft_effects_t *effects);
// This leader fails: tell those who may sleep.
void raft_sleep_give_up (raft_core_t *self, raft_effects_t *effects);
// From when on a leader may expect answers: the begin of its term, or the end of its last sleep.
int64_t raft_sleep_since_ns (const raft_core_t *self);
// Whether a leader sleeps or did so less than an election timeout ago.
bool raft_sleep_is_rested (const raft_core_t *self);
// Whether a leader's message asks a peer to sleep.
bool raft_sleep_asks (const raft_core_t *self, const raft_peer_t *peer);
// Whether a peer is not there, so that a sleeping leader sends it only the heartbeats it is owed.
bool raft_sleep_spares (const raft_core_t *self, const raft_peer_t *peer);
// Whether a peer that has not been heard is silent because it slept.
bool raft_sleep_vouches (const raft_core_t *self, const raft_peer_t *peer);
void raft_sleep_settle (raft_core_t *self, raft_effects_t *effects);
int64_t raft_sleep_deadline_ns (const raft_core_t *self);

// raft_read.c
raft_handler_fn raft_read;
void raft_read_on_question (raft_core_t *self, const raft_message_t *message,
                            raft_effects_t *effects);
void raft_read_on_answer (raft_core_t *self, const raft_message_t *message,
                          raft_effects_t *effects);
// Answer what can be answered and what has waited too long.
void raft_read_settle (raft_core_t *self, raft_effects_t *effects);
// Answer with rc every read that waits for an entry from `first` on, or for a confirmation
// [RAFT-13]; 0: also those that wait for a snapshot to be installed.
void raft_read_fail (raft_core_t *self, raft_index_t first, int rc, raft_effects_t *effects);
// The leader is another or none: what waits for a confirmation by the old one is refused.
void raft_read_fail_unconfirmed (raft_core_t *self, int rc, raft_effects_t *effects);
int64_t raft_read_deadline_ns (const raft_core_t *self);
// A leader ends: remember how fresh its state is.
void raft_read_note_led (raft_core_t *self);
raft_index_t raft_read_needed (const raft_core_t *self, const raft_pending_read_t *read);
void raft_read_note_offset (raft_core_t *self, uint64_t index_offset);

// raft_replica.c: followers and observers that answer reads by themselves.
// A life begins.
void raft_replica_start (raft_core_t *self);
// A read came that the leader would have to be asked about.
void raft_replica_note_read (raft_core_t *self);
// Whether the state here is all there is, so that such a read may be answered from it.
bool raft_replica_serves (raft_core_t *self);
// Until when that may be so, by this node's clock; in the past: it is not.
int64_t raft_replica_holds_until_ns (const raft_core_t *self);
// The last entry that a leader of this term may count on here.
raft_index_t raft_replica_told (const raft_core_t *self);
// Whether questions to the leader ask for a lease; and one has come, perhaps.
bool raft_replica_wants (const raft_core_t *self);
void raft_replica_granted (raft_core_t *self, const raft_read_reply_t *reply);
// It ends: the leader is another or none, or said so, or time was lost.
void raft_replica_drop (raft_core_t *self);
// Another configuration is in force.
void raft_replica_note_config (raft_core_t *self);
// A leader gives a peer a lease of so many ms, which binds it from now on; 0: it does not.
uint32_t raft_replica_grant (raft_core_t *self, raft_node_id_t id);
// How much of what a quorum has may be committed: what all have who answer reads.
raft_index_t raft_replica_cap (const raft_core_t *self, raft_index_t match);
void raft_replica_on_reply (raft_peer_t *peer, const raft_append_reply_t *reply);
// Take leases back from those who keep writes waiting, and from all before a transfer.
void raft_replica_settle (raft_core_t *self);
// When the last of them has ended for sure, by this leader's clock.
int64_t raft_replica_until_ns (const raft_core_t *self);
int64_t raft_replica_deadline_ns (const raft_core_t *self);

// raft_snapshot.c
raft_handler_fn raft_snapshot_take;
raft_handler_fn raft_snapshot_saved;
raft_handler_fn raft_snapshot_failed;
// Take a snapshot if the policy says so.
void raft_snapshot_settle (raft_core_t *self, raft_effects_t *effects);
// Take one as soon as possible, whatever the policy says: a peer needs it.
void raft_snapshot_want (raft_core_t *self, raft_effects_t *effects);
// The newest one cannot be read any more: a leader takes another.
void raft_snapshot_replace (raft_core_t *self, raft_effects_t *effects);
// The disk is full: cut off what the log holds for others.
void raft_snapshot_make_room (raft_core_t *self, raft_effects_t *effects);
// Forget the one in progress; whoever waits for it is answered with rc.
void raft_snapshot_abandon (raft_core_t *self, int rc, raft_effects_t *effects);
// When settle has to be called again, by itself.
int64_t raft_snapshot_deadline_ns (const raft_core_t *self);

// raft_install.c: a snapshot of the leader's in place of the log.
raft_handler_fn raft_install_received;
raft_handler_fn raft_install_done;
// Whether log and machine are being replaced: nothing may be handed to them.
bool raft_install_runs (const raft_core_t *self);
void raft_install_settle (raft_core_t *self, raft_effects_t *effects);
void raft_install_forget (raft_core_t *self);

// raft_membership.c
raft_handler_fn raft_membership_change;
raft_handler_fn raft_membership_peer_renews;
// What the configuration in force says of settings, if there is one, and this node of the others.
group_settings_t raft_membership_settings (const raft_core_t *self);
// Put the configuration of an appended CONFIG entry in force, and take back those of entries from
// `from` on.
void raft_membership_push (raft_core_t *self, raft_index_t index, const raft_config_t *config,
                           raft_effects_t *effects);
void raft_membership_truncate (raft_core_t *self, raft_index_t from, raft_effects_t *effects);
void raft_membership_settle (raft_core_t *self, raft_effects_t *effects);
// The group knows this node by another data directory: it must not take part [RAFT-29].
void raft_membership_foreign (raft_core_t *self, raft_effects_t *effects);
// Whoever waits for a change is answered with rc.
void raft_membership_abandon (raft_core_t *self, int rc, raft_effects_t *effects);

// As LEADER: whether a node lacks little of the log, and whether a majority of voters is alive.
bool raft_membership_is_caught_up (raft_core_t *self, raft_node_id_t id);
bool raft_membership_lives (raft_core_t *self, const raft_node_list_t *voters);

// raft_succession.c
// Whether a node could take its new place now without holding up the group.
bool raft_succession_is_ready (raft_core_t *self, raft_node_id_t id);
// Have the one new voter of a target observe until it has caught up: next, a copy of the
// configuration in force, says so then. False: next is of no use, the target is another change, has
// caught up already, or the feature level is too low.
bool raft_succession_begin (raft_core_t *self, const raft_config_t *target, raft_config_t *next);
// Have an observer of `next` take another one's place once it has caught up. Nothing happens if they are
// no observers, or not all members know of successors.
void raft_succession_plan (const raft_core_t *self, const raft_change_t *change,
                           raft_config_t *next);
// Members of `now` have left: who was to take the place of an observer among them stays what it is.
void raft_succession_release (const raft_config_t *now, raft_config_t *next);
// Have successors stay observers. False: there are none.
bool raft_succession_cancel (raft_config_t *config);
// Have a successor that has caught up take its place, as LEADER of a plain configuration. False: nobody
// has.
bool raft_succession_settle (raft_core_t *self, raft_effects_t *effects);

// raft_retire.c
// Whether a candidate has no part in the group any more, as far as is decided; it is then told so.
bool raft_retire_turns_away (raft_core_t *self, const raft_message_t *message,
                             raft_effects_t *effects);
// Whether this node has no part in the group any more, as far as it knows.
bool raft_retire_is_left (const raft_core_t *self);
void raft_retire_on_gone (raft_core_t *self, const raft_message_t *message,
                          raft_effects_t *effects);

// raft_transfer.c
raft_handler_fn raft_transfer;
void raft_transfer_settle (raft_core_t *self, raft_effects_t *effects);
int64_t raft_transfer_deadline_ns (const raft_core_t *self);
// Begin to hand over to the fittest voter, if there is one and no transfer is under way.
void raft_transfer_to_heir (raft_core_t *self, const char *why);
bool raft_transfer_has_heir (raft_core_t *self);
// Whether entries could be committed without this leader's disk.
bool raft_transfer_others_have_room (raft_core_t *self);
// This leader has to go: have the fittest of the others lead, else the next. False: somebody leads,
// or nobody can, and there is nothing more to wait for.
bool raft_transfer_leave (raft_core_t *self, raft_effects_t *effects);

#endif // RAFT_INTERNAL_H
