// raft_machine_actor - the actor that runs one group's state machine (for DtKV: the kv actor).
//
// Wiring only: it takes entries, reads and snapshot requests in the order in which they were sent,
// calls the machine, packs the replies of everything that had piled up into one frame for each
// client and sends them to the net actor.
//
// It works in slices of about a millisecond. Reads that do not fit into a slice are deferred, and
// their owners take turns (raft_turns.h). Later messages may overtake a deferred read. A request that
// takes longer than a slice is interrupted (raft_pacer.h).

#ifndef RAFT_MACHINE_ACTOR_H
#define RAFT_MACHINE_ACTOR_H

#include "actors/actor.h"
#include "raft/core/raft_config.h"
#include "raft/machine/raft_held_budget.h"
#include "raft/machine/raft_machine_talk.h"
#include "raft/machine/raft_past_gauge.h"
#include "raft/machine/raft_side_effects.h"
#include "raft/machine/raft_topic_gate.h"
#include "storage/log/log_entry.h"
#include "transport/net/net_messages.h"

typedef struct raft_machine_host raft_machine_host_t;

enum {
    // Group to machine; NET_READ (net_requests_t) too, once the group released it.
    MACHINE_APPLY = 300, // machine_apply_t: answered by MACHINE_APPLIED, many at once
    MACHINE_STATUS,      // machine_status_t: answered to the client
    MACHINE_SNAPSHOT,    // machine_snapshot_t: begin one; goes on to the snapshot actor
    MACHINE_LED,         // machine_led_t: beside the entries, at once
    MACHINE_SETTINGS,    // machine_settings_t: the same
    MACHINE_ORPHANS,     // machine_orphans_t: filled in and sent back to the group
    MACHINE_COPY,        // machine_copy_t: likewise, by way of the message files
    MACHINE_RULES,       // actor_message_t: the node may have new rules; sent back if wants_rules
    // Snapshot actor to machine.
    MACHINE_SNAPSHOT_NEXT = 310, // actor_message_t: answered by MACHINE_SNAPSHOT_CHUNK
    MACHINE_SNAPSHOT_END,        // actor_message_t: no more of it is wanted
    MACHINE_RESTORE,             // machine_restore_t: answered by MACHINE_RESTORED
    MACHINE_HISTORY_NEXT,        // machine_history_next_t: answered by MACHINE_SNAPSHOT_CHUNK
    MACHINE_HISTORY_LOAD,        // machine_restore_t: answered by MACHINE_RESTORED
    MACHINE_OPEN,                // machine_open_t: comes back as MACHINE_OPENED
    // Machine to group.
    MACHINE_APPLIED = 350, // machine_applied_t
    MACHINE_PROPOSE,       // machine_copy_t: an entry that needs no messages; only a leader heeds it
    // Machine to snapshot actor.
    MACHINE_SNAPSHOT_BEGUN = 360, // machine_snapshot_t
    MACHINE_SNAPSHOT_CHUNK,       // machine_chunk_t
    MACHINE_RESTORED,             // machine_restored_t
    MACHINE_OPENED,               // machine_open_t
    MACHINE_BASE,                 // machine_base_t: filled in and sent back
};

// What belongs to a snapshot beside the machine's bytes.
typedef struct {
    uint64_t index;           // last entry it contains
    uint64_t term;            // of that entry
    uint64_t cluster_time_ms; // of that entry
    uint64_t origin;          // what the group was restored from; 0: not known
    uint64_t config_index;    // of the entry that holds config
    raft_config_t config;     // in force at index
} raft_snapshot_meta_t;

typedef struct {
    actor_message_t message;
    log_batch_t *batch;   // owned reference; its origin is a net_requests_t, or NULL
    uint64_t first, last; // part of it
    bool silent;          // whoever asked has been answered: no replies
    net_passed_t passed;  // where they did, and when
} machine_apply_t;

typedef struct {
    actor_message_t message;
    net_requests_t *requests; // owned: one status request
    dt_buffer_t pairs;        // owned: name and value of what the group says
    uint32_t count;           // pairs so far
    uint64_t index;           // group index of the answer
} machine_status_t;

typedef struct {
    actor_message_t message;
    bool led; // this node hears a leader now, or does not any more
} machine_led_t;

typedef struct {
    actor_message_t message;
    group_settings_t settings; // in force, those for machines
} machine_settings_t;

enum { MACHINE_ORPHANS_MAX = 64 };

typedef struct {
    actor_message_t message;
    uint32_t count;                            // 0: there are none
    uint64_t session_ids[MACHINE_ORPHANS_MAX]; // open sessions whose principal was removed
} machine_orphans_t;

typedef struct {
    actor_message_t message;
    dt_buffer_t payload; // Owned: of the entry to propose.
    uint16_t operation;  // Of that entry.
    bool is_read;        // The messages have been appended to the payload.
    bool is_reduced;     // Only a summary has, so the entry goes through when disk or memory are full.
} machine_copy_t;

typedef struct {
    actor_message_t message;
    raft_snapshot_meta_t meta;
    bool is_held;    // It goes into memory, for a backup, and not to the disk.
    uint64_t digest; // BEGUN: of the machine's state
    bool has_history;            // BEGUN: the machine wants a history saved,
    raft_history_span_t history; // and this is how far it reaches.
} machine_snapshot_t;

// Only between the beginning and the end of a snapshot.
typedef struct {
    actor_message_t message;
    bool is_first;            // A stream begins,
    raft_history_span_t span; // with these changes.
} machine_history_next_t;

typedef struct {
    actor_message_t message;
    dt_buffer_t bytes; // owned
    bool done;         // the last one
    bool has_failed;   // The machine gives the snapshot up, and has logged why.
} machine_chunk_t;

// A piece of the snapshot with which a replay of the past begins (raft_past.h).
typedef struct {
    actor_message_t message;
    uint64_t serial;         // Of the replay.
    uint64_t offset;         // In the snapshot's content. At 0, the snapshot actor chooses the base:
    raft_past_start_t start; // the newest one that is this old, or else the oldest one.
    uint64_t index, term;    // Of the base. 0 stands for the empty state.
    uint64_t latest_ms;      // Its entry was written by then. UINT64_MAX for the empty state.
    bool is_oldest;
    int rc;            // 0, or why the base cannot be read.
    dt_buffer_t bytes; // Owned. It is empty after the last piece.
    uint64_t total_bytes;
    uint32_t level; // That of the base's configuration.
} machine_base_t;

// The first message to a machine on disk.
typedef struct {
    actor_message_t message;
    bool starts_over;    // It has been opened, but what it found cannot be used.
    int rc;              // OPENED: 0, or why the group cannot start.
    raft_resume_t found; // OPENED: the state that the machine has now.
} machine_open_t;

typedef struct {
    actor_message_t message;
    dt_buffer_t bytes; // owned; the machine's bytes, next piece
    bool first, last;  // piece
    uint32_t level;    // With the last piece: that of the snapshot's configuration.
    uint64_t digest;   // With the last piece: the digest that the state must have.
    bool abandon;      // No piece: forget the earlier ones (see restores_aside). Not answered.
} machine_restore_t;

typedef struct {
    actor_message_t message;
    int rc;          // of this piece
    uint64_t digest; // after the last piece: of the restored state
} machine_restored_t;

typedef struct {
    actor_message_t message;
    uint64_t index;
    uint64_t due_ms;      // as dt_machine_ops_t says, after that entry
    uint64_t index_offset; // as raft_machine_talk_t says, after that entry
    uint64_t wall_due_ms;  // The same; UINT64_MAX if the machine has no such deadline.
    bool is_sharded;       // As raft_machine_talk_t says, after that entry.
    uint64_t erasure;      // Likewise.
    bool stopped;         // the machine cannot carry out the next one
    bool is_on_disk;      // Then its files are the likely cause.
    uint64_t mark_index;  // what the state was lately: after this entry, 0: not said,
    uint64_t mark_digest; // its digest
    raft_copies_wanted_t may_want_copies; // See raft_machine_talk_t.
} machine_applied_t;

typedef struct {
    const char *name;      // of the actor
    dt_machine_t *machine; // owned from here on
    raft_machine_talk_t talk;
    raft_relay_t relay;
    actor_t *watch;            // Serves the streams of machines that have a feed; may be NULL.
    raft_side_effects_t trail; // of its group
    uint32_t group_id;
    const dt_env_t *env; // Borrowed. NULL selects that of the host.
    size_t stack_bytes; // On which the machine's functions run; 0: a fiber's usual stack.
    void (*grow_heap) (bool ahead); // dt_heap_grow, for large restores and replays. May be NULL.
    const raft_topic_gate_t *topic_gate; // Borrowed. NULL if the machine cannot have topics.
    raft_past_gauge_t *past;             // Borrowed. NULL if the machine has no past.
    actor_t *log_writer;                 // Set if `past` is.
    raft_held_budget_t *held_budget;     // Borrowed, for replays. NULL: there is no limit.
} raft_machine_host_options_t;

// Create the actor on a host.
raft_machine_host_t *raft_machine_host_new (actor_host_t *host,
                                            const raft_machine_host_options_t *options);

// Name the others, before the host starts. net may be NULL: replies are dropped.
void raft_machine_host_connect (raft_machine_host_t *self, actor_t *group, actor_t *snapshot,
                                actor_t *net);

// The node is about to stop: tell the clients of streams, and let no new ones be. Any thread.
void raft_machine_host_end_streams (raft_machine_host_t *self);

// Free it and the machine, after the host was joined. Accepts NULL.
void raft_machine_host_destroy (raft_machine_host_t **self_p);

actor_t *raft_machine_host_actor (raft_machine_host_t *self);

// The machine, for tests and the simulator, while no fiber of the host runs.
dt_machine_t *raft_machine_host_machine (raft_machine_host_t *self);

// Whether the machine has been interrupted in the middle of a request. Nothing may look at its state
// then. Call it on the host's thread.
bool raft_machine_host_is_interrupted (const raft_machine_host_t *self);

// Allocate a message of one of the types above; its free function releases what it owns.
void *raft_machine_message_new (uint16_t type);

#endif // RAFT_MACHINE_ACTOR_H
