// raft_snapshot_internal - what the files of the snapshot actor share. Only raft_snapshot_*.c
// include it.
//
// Fibers, all of the actor's group: "main" takes messages and never waits for anything else; "disk"
// saves and loads (raft_snapshot_disk.c); "receive" takes in what a leader sends; one "send" for
// each node that is sent to; "read" answers clients; "base" reads for a replay; "prune"; "measure". All but the first live as long as they have
// something to do. They share the store, which allows that, and the fields below.

#ifndef RAFT_SNAPSHOT_INTERNAL_H
#define RAFT_SNAPSHOT_INTERNAL_H

#include "actors/fiber/fiber_channel.h"
#include "actors/fiber/fiber_condition.h"
#include "base/dt_env.h"
#include "raft/snapshot/raft_snapshot_actor.h"
#include "storage/log/log_writer_actor.h"
#include "storage/snapshot/snapshot_image.h"
#include "storage/snapshot/snapshot_store.h"
#include "transport/net/net_messages.h"
#include "transport/peer/peer_message.h"

typedef struct snapshot_disk snapshot_disk_t;
typedef struct snapshot_sender snapshot_sender_t;
typedef struct snapshot_receiver snapshot_receiver_t;
typedef struct snapshot_serving snapshot_serving_t;

typedef struct {
    log_base_t log;
    uint64_t created_ms;
} raft_base_t;

// All zero while the group has no snapshot.
typedef struct {
    uint64_t floor;                   // No older snapshot is a base.
    raft_base_t bases[LOG_BASES_MAX]; // Oldest first. The last one is what the group stands on.
    uint32_t count;
    bool has_unneeded; // A former base is still to be removed.
    uint64_t expired;  // The newest base that is too old. No file from before it may stay.
    uint64_t disk_bytes_max; // What a disk of the group's own allows; 0 until it has been measured.
    bool is_measuring;
} raft_past_t;

struct raft_snapshots {
    actor_t *actor;                   // owned by its host
    const dt_env_t *env;              // borrowed
    const dt_env_t *alarm_env;        // Borrowed. It is not muted for a hidden group.
    raft_snapshots_options_t options; // defaults filled in; name is not kept
    char *directory;                  // owned
    actor_t *group, *machine, *peers; // whom it talks to; peers may be NULL
    actor_t *net;                     // the same; may be NULL
    snapshot_store_t *store;          // NULL until the first SNAPSHOT_LOAD
    uint64_t base;                    // index of what the group stands on: loaded or saved last
    uint64_t erased;                  // Of the last snapshot_erase_t; or 0.
    uint64_t origin;                  // Of the snapshots that it receives.
    bool pruning, prune_again;        // one fiber prunes, another wanted to
    bool is_elsewhere;                // The group is not on the disk that has the reserve.
    bool disk_failed;                 // the group was told so
    snapshot_disk_t *disk;            // owned
    snapshot_receiver_t *receiver;    // owned
    snapshot_serving_t *serving;      // owned
    raft_files_t *files;              // Owned. NULL if the machine cannot have topics.
    snapshot_sender_t *senders;       // that were not cancelled
    unsigned fibers;                  // besides main
    raft_past_t past;                 // See raft_snapshot_past.c.
    fiber_condition_t *ended;         // one of them has ended
    struct {
        uint64_t index; // See snapshot_keep_t.
        int64_t until_ns;
    } kept;
    struct {
        uint64_t index;   // Of the last snapshot that was checked because a receiver refused it.
        int64_t until_ns; // It is not checked for that reason again before this time.
        bool is_bad;
    } doubted;
};

// Start one of the fibers; it calls raft_snapshots_fiber_ended last.
void raft_snapshots_fiber_start (raft_snapshots_t *self, const char *name, fiber_fn *fn,
                                 void *argument);
void raft_snapshots_fiber_ended (raft_snapshots_t *self);

// Remove old snapshots, but not what the group stands on and nothing newer. 0, or the store's
// error.
int raft_snapshots_prune (raft_snapshots_t *self);
// Whether the disk lives on its reserve.
bool raft_snapshots_lack_room (const raft_snapshots_t *self);

// An error of the store: the group is told if it is final for the disk [DISK-10].
void raft_snapshots_see_error (raft_snapshots_t *self, int rc);

// Send a body to a node, best effort; takes head and blob (may be NULL) over.
void raft_snapshots_send (raft_snapshots_t *self, uint32_t node_id, uint64_t term, uint8_t kind,
                          dt_buffer_t *head, dt_blob_t *blob);

// The feature level of a snapshot; 0 if its configuration cannot be read.
uint32_t raft_snapshots_level (const snapshot_reader_t *reader);

// --- the past (raft_snapshot_past.c) -------------------------------------------------------------

// Choose the bases anew from the files, and offer them to the log writer. This waits for the disk.
void raft_snapshot_past_review (raft_snapshots_t *self);

// Drop the bases that are too old, and offer the others.
void raft_snapshot_past_trim (raft_snapshots_t *self, const snapshot_trim_t *trim);

// Give up the bases below an index. They go, with their log, at the next raft_snapshots_prune.
void raft_snapshot_past_end (raft_snapshots_t *self, uint64_t index);

// The log writer's answers.
void raft_snapshot_past_on_retained (raft_snapshots_t *self, const log_writer_retained_t *retained);
void raft_snapshot_past_on_read (raft_snapshots_t *self, const log_writer_read_done_t *done);

// Fill in a piece of a base, and send it back to the machine.
void raft_snapshot_past_read (raft_snapshots_t *self, machine_base_t *piece);

// --- checking (raft_snapshot_check.c) ------------------------------------------------------------

// A snapshot of which all content has been written.
typedef struct {
    uint64_t index;
    uint64_t state_digest;
    uint32_t from;        // The node that has sent it; 0 if it is this node's own.
    snapshot_info_t info; // Set on success.
    bool is_rejected;     // Set if the error is that of the check.
} snapshot_finishing_t;

// As snapshot_writer_finish, if the machine's reader accepts the file. A rejection is logged and
// reported to the group.
int raft_snapshots_finish (raft_snapshots_t *self, snapshot_writer_t **writer_p,
                           snapshot_finishing_t *snapshot);

// Check the file of an existing snapshot as a new one is checked. A failure is logged, and a rejection
// is reported to the group. Sets *info on success.
int raft_snapshots_check_again (raft_snapshots_t *self, uint64_t index, snapshot_info_t *info);

// Another node has refused this snapshot as corrupt. Returns whether the file here is to blame.
bool raft_snapshots_is_to_blame (raft_snapshots_t *self, uint64_t index);

// The group starts without the snapshot `rejected`: from the one at `index`, or from the log if that is 0.
void raft_snapshots_tell_fallback (raft_snapshots_t *self, uint64_t rejected, uint64_t index);

// Whether the log reaches from the first entry up to the newest snapshot. Changes nothing on the disk.
bool raft_snapshots_log_suffices (const raft_snapshots_t *self);

// The machine has rejected this snapshot at the start. Choose what to start from instead: 0 and an
// older snapshot, or 0 and the index 0 for the log alone. An error if the log does not lead from there
// up to entry `index_min`. Changes nothing on the disk.
int raft_snapshots_fall_back (raft_snapshots_t *self, const snapshot_info_t *rejected,
                              uint64_t index_min, snapshot_info_t *older);

// Whether a machine on disk can go on from this state (raft_snapshot_resume.c). If so, *reader_p and
// *newest are those of the newest snapshot, if there is one. Its content has not been verified.
bool raft_snapshots_can_resume (raft_snapshots_t *self, const raft_resume_t *state,
                                snapshot_reader_t **reader_p, snapshot_info_t *newest);

// --- saving and loading --------------------------------------------------------------------------

snapshot_disk_t *raft_snapshot_disk_new (raft_snapshots_t *self);
void raft_snapshot_disk_destroy (snapshot_disk_t **self_p);
void raft_snapshot_disk_stop (snapshot_disk_t *self);
// Takes a SNAPSHOT_LOAD or a message of the machine over.
void raft_snapshot_disk_take (snapshot_disk_t *self, actor_message_t *message);

// --- sending -------------------------------------------------------------------------------------

// Begin a transfer, in place of one to the same node.
void raft_snapshot_send_begin (raft_snapshots_t *self, const snapshot_send_t *send);
// End transfers to a node (0: to all) without report.
void raft_snapshot_send_cancel (raft_snapshots_t *self, uint32_t node_id);
// A node has answered.
void raft_snapshot_send_on_reply (raft_snapshots_t *self, const peer_message_t *message);

// --- receiving -----------------------------------------------------------------------------------

snapshot_receiver_t *raft_snapshot_receiver_new (raft_snapshots_t *self);
void raft_snapshot_receiver_destroy (snapshot_receiver_t **self_p);
void raft_snapshot_receiver_stop (snapshot_receiver_t *self);
// Takes a SNAPSHOT_CHUNK over.
void raft_snapshot_receiver_take (snapshot_receiver_t *self, peer_message_t *message);

// --- reading by clients --------------------------------------------------------------------------

snapshot_serving_t *raft_snapshot_serving_new (raft_snapshots_t *self);
void raft_snapshot_serving_destroy (snapshot_serving_t **self_p);
// Takes a SNAPSHOT_READ request of a client, or a SNAPSHOT_REUSE, over.
void raft_snapshot_serving_take (snapshot_serving_t *self, actor_message_t *message);
// Serve a finished snapshot from memory, for as long as clients keep reading it. This takes it over.
// No other one may be held.
void raft_snapshot_serving_hold (snapshot_serving_t *self, snapshot_image_t **image_p);
// Count memory for the snapshot that is to be held next. False if the node cannot spare it. Either way it
// counts until the next release.
bool raft_snapshot_serving_charge (snapshot_serving_t *self, uint64_t bytes);
// Free the held snapshot if there is one, and give back the memory that was counted.
void raft_snapshot_serving_release (snapshot_serving_t *self);
// The size of the snapshot with this index if it is held, which it then stays for a while; otherwise 0.
uint64_t raft_snapshot_serving_renew (snapshot_serving_t *self, uint64_t index);
// Free a held snapshot that nobody reads. Returns when to call this again.
int64_t raft_snapshot_serving_expire (snapshot_serving_t *self);

#endif // RAFT_SNAPSHOT_INTERNAL_H
