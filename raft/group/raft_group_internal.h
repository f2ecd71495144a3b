// raft_group_internal - the state of a group actor, shared by raft_group_*.c and nobody else.

#ifndef RAFT_GROUP_INTERNAL_H
#define RAFT_GROUP_INTERNAL_H

#include <stdatomic.h>

#include "raft/group/raft_clocks.h"
#include "raft/group/raft_group_actor.h"
#include "raft/group/raft_group_copies.h"
#include "raft/group/raft_group_machine.h"
#include "raft/group/raft_group_orphans.h"
#include "raft/group/raft_wire.h"
#include "raft/machine/raft_machine_actor.h"
#include "raft/snapshot/raft_snapshot_actor.h"
#include "storage/log/log_writer_actor.h"
#include "transport/peer/peer_message.h"

enum { RAFT_GROUP_MET_MAX = 4 }; // leaders and candidates no configuration here may have

// Where the nodes of a configuration are; all that is kept of it here.
typedef struct {
    raft_node_info_t *items; // owned
    uint32_t count;
    raft_index_t index; // of the configuration's entry
} raft_group_nodes_t;

// What happened since the group began here, for its status.
typedef struct {
    uint64_t leader_changes;    // terms of which a leader was seen, but for the first one
    raft_term_t led_term;       // the last of them; 0: none
    uint64_t reads;             // Requests for reads, whatever their outcome was.
    uint64_t writes_refused;    // or their outcome is unknown
    uint64_t repairs;           // logs and states that were mended from the others
    uint64_t snapshot_taken_ms; // wall clock: when the newest one was saved; 0: before
    uint64_t backup_taken_ms;   // wall clock: when a client last had a whole one; 0: before
    uint64_t log_writes;        // durable writes of the log
    uint64_t log_writes_slow;   // of them, those that took over 10 ms
    int64_t log_write_ns;       // time they took, all together
    bool is_snapshot_rejected;  // The last snapshot that was taken, received or tried at the start.
} raft_group_tally_t;

// How the group finds out that it has caught up, when the guard of the access rules waits for that.
typedef struct {
    bool is_wanted;  // The guard waits for this group.
    bool is_reading; // A linearizable read of nothing is in the core.
    uint64_t index;  // The read was confirmed, and this entry has to be applied; 0: not yet.
    int64_t next_ns; // No read is begun before this time.
} raft_group_barrier_t;

// What a leader does so that its group has the newest access rules.
typedef struct {
    uint64_t term;         // In which the index was set.
    uint64_t index;        // The last entry that may change the group's copy of the rules.
    bool is_unfinished;    // More has to be proposed once that entry is applied.
    uint64_t sought_term;  // In which term it last looked for sessions of removed principals,
    uint64_t losses;       // and net_guard_t.losses then.
} raft_group_rules_t;

// Which snapshots are fit to be backups (raft_group_backup.c).
typedef struct {
    actor_message_t *queued;    // Requests for a snapshot whose read has ended in this round.
    uint64_t confirmed_index;   // Snapshots from this index on satisfy the latest request; 0: none.
    uint64_t unconfirmed_index; // Snapshots up to this index are known or suspected to lack some.
    bool is_holding;            // The snapshot that has just begun goes into memory.
    uint64_t held_index;        // Of such a snapshot that is complete, until its request is answered.
    uint64_t held_bytes;        // Its size; 0 if there is none.
    dt_buffer_t log_reads;      // The log_read requests that wait for the log writer, oldest first.
} raft_group_backups_t;

// The comparison of wall clocks (raft_group_wall.c).
typedef struct {
    bool has_timers;        // The group has timers for a time of day,
    bool had_timers;        // or has had some since the last round of questions.
    bool has_heard;         // Another voter has told its clock.
    bool must_ask;          // The next round is due at once.
    raft_term_t round_term; // Of the last round,
    int64_t round_ns;       // and when that was.
    raft_clocks_t clocks;
} raft_group_wall_t;

// Writes that wait to be admitted.
typedef struct {
    dt_buffer_t writes;     // Owned pointers to net_requests_t, oldest first.
    dt_buffer_t principals; // The uint64_t of each principal that has some.
    unsigned news;          // Of raft_admission_t, when they were last judged.
    int64_t again_ns;       // When they are judged again without news.
} raft_group_waiting_t;

struct raft_group {
    actor_t *actor;                                 // owned by its host
    const dt_env_t *env;                            // borrowed
    int64_t opened_ns;                              // when recovery was still to begin
    raft_group_options_t options;                   // name and bootstrap are not kept
    raft_config_t *bootstrap;                       // owned; until there is a core
    actor_t *log_writer, *machine, *snapshot, *net; // whom it talks to
    actor_t *peers;                                 // NULL in a node without any
    actor_t *keeper;                                // NULL: groups neither come nor go
    raft_core_t *core;                              // NULL until recovery is done
    raft_effects_t effects;                         // reused
    bool recovery_waits;                            // until others have recovered
    raft_group_t *next_recovery;                    // who waits as well
    int64_t recovery_end_ns;                        // others wait until then; FIBER_FOREVER: no
    snapshot_loaded_t *loaded;                      // what the snapshot actor found, until START
    bool drained;                                   // the core has nothing in flight any more
    atomic_bool ended;                              // the main fiber has left its loop
    bool has_told_leadership;                       // The last report was a gain.
    atomic_bool ready;                              // requests are taken
    atomic_int failure;                             // failed_rc, for other threads
    atomic_int disk_failure;                        // why the core has failed, or 0
    atomic_bool settled;                            // there is a leader, here or elsewhere
    atomic_bool waits;                              // for other voters, who may not run yet
    atomic_bool retired;                            // this node has no part in the group any more
    atomic_bool superseded;                         // It was revived without this replica.
    atomic_uint_least64_t term;                     // The current one.
    uint64_t last_wall_ms;                          // Of the last entry appended or replayed; or 0.
    atomic_uint_least64_t member_index;             // See raft_group_member_index.
    atomic_uint_least64_t member_term;              // The same. It is stored before the index.
    bool has_returned;                              // See raft_recovered_t.
    atomic_bool replayed;                           // it has applied what it found committed
    atomic_bool has_entries;                        // and that was something
    raft_group_barrier_t barrier;                   // for the guard of the access rules
    // Replay: entries the core wants applied but that are only on disk. What must reach the machine
    // after them waits in `held`.
    uint64_t replay_next, replay_last; // still to be read; next > last: no replay
    uint64_t applied;                  // the machine reported
    uint64_t sharded_index;            // The same as clients see it; 0 unless the machine is sharded.
    uint64_t erasure;                  // The last one that the log writer was told of.
    uint64_t replay_behind;            // The last entry before the latest read.
    bool replay_reading;               // a read is on its way
    bool log_failed;                   // it said so, and answers nothing any more
    bool lost;                         // recovery, replay or install can never be finished
    bool stop_told;                    // the actor is to stop
    int failed_rc;                     // why; 0: the group has not failed
    bool fatal;                        // it was the node's last one
    const char *failed_why;            // the same in words; static
    raft_group_tally_t tally;
    raft_group_backups_t backups;
    int64_t ttl_due_ns;          // The deadline that the ttl actor has, or RAFT_NEVER_NS.
    time_record_t time_told;     // What raft_times was told last,
    uint64_t time_told_entry_ms; // and the time of the entry that it names.
    raft_group_wall_t wall;
    raft_group_waiting_t waiting;
    raft_group_machine_t watched;
    raft_copies_t copies;        // of messages, for work queues
    raft_orphans_t orphans;      // sessions of removed principals that are still to be closed
    actor_message_t *held;       // oldest first
    actor_message_t **held_tail; // where the next one goes
    // Between nodes.
    raft_wire_cache_t wire;                   // entries encoded last
    raft_group_nodes_t nodes;                 // of the configuration told last by the core
    raft_group_nodes_t nodes_before;          // of the one before: those who left are still told so
    bool nodes_told;                          // the core heard which nodes are there
    int64_t wrong_directory_log_ns;           // A wrong directory is not logged before then.
    group_settings_t machine_settings;        // the machine was told last
    raft_node_id_t leader;                    // 0: not known
    raft_room_t memory_room, disk_room;       // the core was told last
    // The other members that have reported low disk space, and until when each report counts.
    raft_node_id_t low_nodes[RAFT_CONFIG_NODES_MAX];
    int64_t low_until_ns[RAFT_CONFIG_NODES_MAX];
    int64_t any_low_until_ns; // The latest of these times.
    uint32_t referred;                        // of nodes: clients are sent to one after the other
    raft_group_rules_t rules;                 // access rules on their way into the log
    bool unled;                               // the machine was told so
    int64_t leader_lost_ns;  // When the last period without a working leader began.
    int64_t leader_found_ns; // When that period ended; INT64_MAX while it lasts.
    raft_node_info_t hinted;                  // The node to which a client was last referred.
    raft_node_info_t met[RAFT_GROUP_MET_MAX]; // who told where they are; id 0: nobody
    uint32_t met_next;                        // in the order in which they are replaced
    uint64_t origin_told;                     // To the snapshot actor.
    uint64_t install_index;                   // a snapshot is being installed; 0: not
    uint64_t install_term;                    // of its last entry
    bool install_resets;                      // the log is still to be replaced for it
};

enum { RAFT_GROUP_COOKIE_REPLAY = 0 }; // others: the node a FETCH is for
#define RAFT_GROUP_COOKIE_LOG_READ UINT64_MAX

// raft_group_admission.c
typedef void (raft_group_propose_fn) (raft_group_t *self, net_requests_t *requests);
// Take the writes out of a batch that are refused or have to wait.
void raft_group_admit (raft_group_t *self, net_requests_t *requests);
// Call the second function after each round, and at this time at the latest. It passes the waiting
// writes to `propose` if there is news. With NULL, it refuses them because the group stops.
int64_t raft_group_waiting_due_ns (const raft_group_t *self);
void raft_group_resume_waiting (raft_group_t *self, raft_group_propose_fn *propose);

// raft_group_rules.c
// Put rules of who may do what into the log that it lacks, if this node leads; first: only if it has
// none at all. False: that cannot be done now, so no client's write may follow.
bool raft_group_renew_rules (raft_group_t *self, bool first);
// Have the core append a CLOCK entry if one is due, after the rules that the group lacks.
void raft_group_propose_clock (raft_group_t *self);
// The guard has news, or the group has started.
void raft_group_on_rules (raft_group_t *self);
// Tell the keeper who the members are, if the rules are made in this group.
void raft_group_tell_members (raft_group_t *self);
// After each round of events: tell the guard once the group has caught up, if it waits for that.
// Returns when to be called again at the latest.
int64_t raft_group_follow_rules (raft_group_t *self);
// Take the core's answer to the read that this began. False: the answer is to another read.
bool raft_group_on_barrier (raft_group_t *self, const raft_effect_t *effect);

// raft_group_actor.c
// Give an event to the core, with the clocks as they are now [LEASE-4].
void raft_group_step (raft_group_t *self, raft_event_t *event);
// Tell the operator that a hidden group has failed. Its other log lines are muted.
void raft_group_warn_hidden (const raft_group_t *self, int rc, const char *why);

// How fast nodes that are behind are sent the log for now; 0: no limit.
uint64_t raft_group_catch_up_rate (const raft_group_t *self);

// The group cannot go on: it answers whoever waits, and refuses everything until it is stopped. The
// last group of a node to fail ends the process, unless it is being closed. why: static.
void raft_group_fail (raft_group_t *self, int rc, const char *why);

// raft_group_time.c
// Tell raft_times what has changed: after each round of events, and when the actor has ended.
void raft_group_tell_time (raft_group_t *self, bool has_ended);

// raft_group_wall.c. The time of day for an event. `passed_ns` includes the time of suspension.
uint64_t raft_group_wall_ms (raft_group_t *self, int64_t passed_ns);
// That time minus the node's wall clock. It is 0 at a follower that does not ask for the clocks.
int64_t raft_group_wall_shift_ms (const raft_group_t *self);
// Ask the other replicas for their clocks, if that is due. Call it after each step of the core.
void raft_group_compare_clocks (raft_group_t *self, int64_t now_ns, bool has_applied);
// Note whether the machine has timers for a time of day, before the core gets that report.
void raft_group_note_wall_timers (raft_group_t *self, bool has_timers);
// Ask a node that has just become reachable, because it has missed what was sent before.
void raft_group_retell_wall_time (raft_group_t *self, raft_node_id_t node_id);
// Whether a CLOCK entry must wait, because it would fire timers by this node's clock alone.
bool raft_group_awaits_clocks (const raft_group_t *self);
// When raft_group_compare_clocks has to be called even without a step; or RAFT_NEVER_NS.
int64_t raft_group_wall_due_ns (const raft_group_t *self);
void raft_group_on_wall_time (raft_group_t *self, peer_message_t *peer); // Consumes the message.

// raft_group_effects.c
void raft_group_carry_out (raft_group_t *self);
// Report a gain or loss of leadership, if there was one (raft_leadership.h).
void raft_group_tell_leadership (raft_group_t *self);

// raft_group_replay.c: what goes to the machine, and what is read for it.
void raft_group_to_machine (raft_group_t *self, actor_message_t *message);
// Hand a batch's entries to the machine; takes the reference.
void raft_group_apply (raft_group_t *self, log_batch_t *batch, uint64_t first, uint64_t last,
                       bool silent, const net_passed_t *passed);
// The core wants entries applied that are only on disk.
void raft_group_replay (raft_group_t *self, uint64_t first, uint64_t last);
void raft_group_replay_more (raft_group_t *self);
void raft_group_on_replay_read (raft_group_t *self, log_writer_read_done_t *done);
// The log failed: what it did not deliver for a replay will never come.
void raft_group_lose_replay (raft_group_t *self);
// Answer those whose requests wait for a replay that will never be done.
void raft_group_refuse_held (raft_group_t *self);

// raft_group_reply.c: what clients are told.
void raft_group_send_replies (raft_group_t *self, net_replies_t *replies);
void raft_group_refuse (raft_group_t *self, const net_requests_t *requests, uint32_t from,
                        uint32_t to, int rc, const char *text);
// The same for requests that have waited in the core, with the record of that wait.
void raft_group_refuse_after (raft_group_t *self, const net_requests_t *requests, uint32_t from,
                              uint32_t to, int rc, const char *text, const net_passed_t *passed);
// The same for one that a member does not know, or may not (raft_core_judge_level).
void raft_group_refuse_newer (raft_group_t *self, const net_requests_t *requests, uint32_t at,
                              int rc, raft_node_id_t node);
// Refuse and free them if old members keep the group below the minimum level. Returns whether it did.
bool raft_group_refuse_for_old_members (raft_group_t *self, net_requests_t *requests);
// Refuse all of them, which are freed.
void raft_group_refuse_all (raft_group_t *self, net_requests_t *requests, int rc, const char *text);
// Answer the only request there is, and free it.
void raft_group_answer (raft_group_t *self, net_requests_t *requests, int rc, uint64_t index,
                        const dt_buffer_t *body, const char *text);

// raft_group_admin.c: requests about the group itself.
void raft_group_on_admin (raft_group_t *self, net_requests_t *requests);
void raft_group_answer_change (raft_group_t *self, const raft_effect_t *effect);
void raft_group_answer_transfer (raft_group_t *self, const raft_effect_t *effect);

// raft_group_revival.c
void raft_group_on_revive (raft_group_t *self, net_requests_t *requests);
// Whether requests must be refused because a revival has left this replica out.
bool raft_group_is_out_of_service (const raft_group_t *self, const net_requests_t *requests);
// Whether a PEER_KIND_UNHEARD is from before a revival. It becomes an append then, which the core
// only answers with a notice.
bool raft_group_hears_stranger (const raft_group_t *self, peer_message_t *peer);

// raft_group_log_read.c: committed entries that clients ask for. Requests are taken over.
void raft_group_on_log_read (raft_group_t *self, net_requests_t *requests);
// The read that precedes it has ended.
void raft_group_fetch_log_read (raft_group_t *self, const raft_effect_t *effect);
void raft_group_answer_log_read (raft_group_t *self, const log_writer_read_done_t *done);
// The log writer will not answer.
void raft_group_refuse_log_reads (raft_group_t *self, int rc);

// raft_group_backup.c: snapshots that clients ask for. Requests are taken over.
void raft_group_on_snapshot_take (raft_group_t *self, net_requests_t *requests);
void raft_group_on_snapshot_read (raft_group_t *self, net_requests_t *requests);
// The read that precedes a snapshot has ended. The core must not be stepped while its effects are
// carried out, so the request waits for raft_group_take_queued_snapshots.
void raft_group_queue_snapshot (raft_group_t *self, const raft_effect_t *effect);
// Returns whether any request was queued; the core may then have new effects.
bool raft_group_take_queued_snapshots (raft_group_t *self);
void raft_group_answer_snapshot (raft_group_t *self, const raft_effect_t *effect);
void raft_group_on_snapshot_unusable (raft_group_t *self, snapshot_reuse_t *reuse);
void raft_group_on_backed_up (raft_group_t *self, const snapshot_backed_up_t *backed_up);

// raft_group_erasure.c: its steps, in order.
void raft_group_see_erasure (raft_group_t *self, uint64_t id);
void raft_group_on_sealed (raft_group_t *self, uint64_t index);
void raft_group_on_snapshots_erased (raft_group_t *self, uint64_t index);

// raft_group_peers.c: other nodes, and snapshots to and from them.
void raft_group_on_peer (raft_group_t *self, peer_message_t *message);
void raft_group_on_reached (raft_group_t *self, const peer_reached_t *reached);
void raft_group_on_lost (raft_group_t *self, const peer_reached_t *lost);

// A node has another key of its own.
void raft_group_on_renews (raft_group_t *self, const peer_renews_t *renews);

// raft_group_addresses.c
// Have the leader put new addresses into the configuration.
void raft_group_on_moved (raft_group_t *self, const peer_nodes_t *moved);
// Replace the addresses in the target of a change that present members have left.
void raft_group_resolve_target (const raft_group_t *self, raft_config_t *target);
// Where clients reach a member now. Valid until the next call.
const char *raft_group_service_of (raft_group_t *self, const raft_node_info_t *node);
void raft_group_send (raft_group_t *self, const raft_message_t *message);
void raft_group_new_config (raft_group_t *self, const raft_effect_t *effect);
// Count the group's level in options.node_level.
void raft_group_note_level (raft_group_t *self);
// Have links made to whom this node talks.
void raft_group_tell_nodes (raft_group_t *self);
void raft_group_send_snapshot (raft_group_t *self, const raft_effect_t *effect);
void raft_group_cancel_snapshot (raft_group_t *self, raft_node_id_t node);
void raft_group_on_snapshot_sent (raft_group_t *self, const snapshot_sent_t *sent);
void raft_group_on_snapshot_received (raft_group_t *self, const snapshot_received_t *received);
void raft_group_fetch (raft_group_t *self, const raft_effect_t *effect);
void raft_group_on_fetched (raft_group_t *self, log_writer_read_done_t *done);
// Replace log and machine by the received snapshot: log first, then the machine.
void raft_group_install (raft_group_t *self, const raft_effect_t *effect);
void raft_group_on_reset (raft_group_t *self);
// The log failed: if it was to be replaced, it never will be.
void raft_group_lose_install (raft_group_t *self);
void raft_group_on_install_loaded (raft_group_t *self, const snapshot_loaded_t *loaded);

// raft_group_recovery.c
// Recover, as soon as others leave room for it.
void raft_group_recover (raft_group_t *self);
// It has recovered, never will, or takes so long that others need not wait for it.
void raft_group_leave_recovery (raft_group_t *self);
void raft_group_on_loaded (raft_group_t *self, snapshot_loaded_t *loaded);
void raft_group_on_opened (raft_group_t *self, const log_writer_opened_t *opened);

// --- raft_group_topics.c -------------------------------------------------------------------------

// A voter that is low on disk space, if there is no quorum without such voters. Otherwise 0.
raft_node_id_t raft_group_low_disk_node (const raft_group_t *self, int64_t now_ns);

// Refuse the writes that publish, if the message files cannot take more. The batch may become empty.
void raft_group_hold_publishes (raft_group_t *self, net_requests_t *requests);

// Each of these takes its message.
void raft_group_name_others (raft_group_t *self, files_members_t *members);
void raft_group_on_files_message (raft_group_t *self, peer_message_t *peer);
void raft_group_on_topic_file_read (raft_group_t *self, net_requests_t *requests);

// The index of the last entry in the log; 0 if this node does not lead.
static inline uint64_t raft_group_last_as_leader (const raft_group_t *group)
{
    if (!group->core) {
        return 0;
    }
    raft_status_t status;
    raft_core_status (group->core, &status);
    return status.role == RAFT_LEADER ? status.last : 0;
}

#endif // RAFT_GROUP_INTERNAL_H
