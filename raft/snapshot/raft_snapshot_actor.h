// raft_snapshot_actor - the actor that moves one group's snapshots: between the state machine and
// disk, and between the disks of two nodes.
//
// Saving: the machine says that it has begun one (MACHINE_SNAPSHOT_BEGUN); this actor pulls it
// chunk by chunk at the pace of the disk, so that neither memory nor a write waits for the whole.
// Loading: a snapshot is fed to the machine piece by piece and its digest compared afterwards.
// Sending and receiving: raft_snapshot_send.c and raft_snapshot_receive.c say how.
// The actor also runs the message files that snapshots name (raft/topic/raft_files.h).

#ifndef RAFT_SNAPSHOT_ACTOR_H
#define RAFT_SNAPSHOT_ACTOR_H

#include "actors/actor.h"
#include "raft/core/raft_pace.h"
#include "raft/machine/raft_machine_actor.h"
#include "raft/topic/raft_files.h"
#include "storage/node/disk_reserve.h"
#include "storage/storage_identity.h"
#include "storage/vfs/vfs.h"
#include "transport/net/net_messages.h"

typedef struct raft_snapshots raft_snapshots_t;

enum {
    // Group to snapshot actor; also PEER_MESSAGE (peer_message_t) of the kinds SNAPSHOT_CHUNK and
    // SNAPSHOT_REPLY, from a member of the group, once the group has looked at the term: a chunk is
    // of the leader of the group's present term.
    SNAPSHOT_LOAD = 400, // snapshot_load_t: answered by SNAPSHOT_LOADED
    SNAPSHOT_SEND,       // snapshot_send_t: answered by SNAPSHOT_SENT unless cancelled
    SNAPSHOT_CANCEL,     // snapshot_cancel_t: no SNAPSHOT_SENT is sent any more
                         // also NET_ADMIN (net_requests_t), a client's snapshot_read: answered here
    SNAPSHOT_REUSE,      // snapshot_reuse_t: the client is answered here, or see SNAPSHOT_UNUSABLE
    SNAPSHOT_ORIGIN,     // snapshot_origin_t: not answered
    SNAPSHOT_KEEP,       // snapshot_keep_t: not answered
    SNAPSHOT_TRIM,       // snapshot_trim_t, from the actor `past`: not answered
    SNAPSHOT_ERASE,      // snapshot_erase_t: answered by SNAPSHOT_ERASED
    SNAPSHOT_EXPIRE,     // snapshot_erase_t, to its own disk fiber: answered by SNAPSHOT_ERASED
    // Snapshot actor to group.
    SNAPSHOT_LOADED = 450, // snapshot_loaded_t
    SNAPSHOT_SAVED,        // snapshot_saved_t
    SNAPSHOT_ERASED,       // snapshot_erase_t
    SNAPSHOT_BACKED_UP,    // snapshot_backed_up_t
    SNAPSHOT_SENT,         // snapshot_sent_t
    SNAPSHOT_RECEIVED,     // snapshot_received_t
    SNAPSHOT_DISK_FAILED,  // actor_message_t, once: nothing can be saved or received any more
    SNAPSHOT_REJECTED,     // actor_message_t: the machine's reader has rejected a snapshot
    SNAPSHOT_STALE,        // snapshot_erase_t: this snapshot has values that are too old; replace it
    SNAPSHOT_UNUSABLE,     // snapshot_reuse_t, sent back: the file has failed its check
};

// A client has asked for a snapshot, and an existing one will do if its file is still good.
typedef struct {
    actor_message_t message;
    uint64_t index;           // Of that snapshot.
    net_requests_t *requests; // Owned; may be taken out.
} snapshot_reuse_t;

// What the group was restored from. Chunks do not say that, so the group does before it passes them on.
typedef struct {
    actor_message_t message;
    uint64_t origin;
} snapshot_origin_t;

// A backup will fetch this snapshot later, so newer ones must not replace it for a while.
typedef struct {
    actor_message_t message;
    uint64_t index;
} snapshot_keep_t;

// The snapshots before this entry go: before the answer if there is a later one, or else once there is.
typedef struct {
    actor_message_t message;
    uint64_t index;
} snapshot_erase_t;

// Drop the past that is too old, and more until it takes less than the limit.
typedef struct {
    actor_message_t message;
    uint64_t bytes_limit;
    bool renews; // Also seal the log and take a snapshot, so that the entries so far can go in their time.
} snapshot_trim_t;

// At any time, but one after the other, and not while the machine takes a snapshot (one that is
// being saved all the same is given up first). Its answer tells when the machine has the state.
typedef struct {
    actor_message_t message;
    uint64_t index, term; // of the received snapshot to install; 0: the newest that verifies
} snapshot_load_t;

typedef struct {
    actor_message_t message;
    int rc;                    // 0, or why the group cannot go on
    bool found;                // there was one: meta and bytes are set
    raft_snapshot_meta_t meta; //
    uint64_t bytes;            // on disk
    bool log_suffices;         // All snapshots are damaged, but the log still has all their entries.
    uint64_t damaged_index;    // Of the newest snapshot, if the start found it damaged; or 0.
    bool is_on_disk;           // The machine is.
    raft_resume_t resumed;     // The state that a machine on disk goes on from; or all zero.
} snapshot_loaded_t;

typedef struct {
    actor_message_t message;
    int rc;               // 0: it is durable, directory included
    bool is_rejected;     // rc is that of the check
    uint64_t index, term; // of the snapshot
    uint64_t bytes;       // on disk
    uint64_t held_bytes;  // If not 0, it is only in memory, and rc is DT_ERR_NO_SPACE.
} snapshot_saved_t;

// A client has fetched the last piece of a snapshot, and did not ask for stale data.
typedef struct {
    actor_message_t message;
    uint64_t index; // of the snapshot
} snapshot_backed_up_t;

// Stream the newest snapshot to a node. A transfer to that node that still runs is cancelled.
typedef struct {
    actor_message_t message;
    uint32_t node_id;
    uint64_t term;      // the group's: of the messages
    uint64_t index_min; // of use only if it contains this entry
} snapshot_send_t;

typedef struct {
    actor_message_t message;
    uint32_t node_id; // 0: to all nodes
} snapshot_cancel_t;

typedef struct {
    actor_message_t message;
    uint32_t node_id;
    uint64_t term;  // as asked for
    uint64_t index; // rc 0: of the snapshot that is durable over there, or of one it contains
    // 0. NOT_FOUND: there is none here that reaches index_min: take one. TIMEOUT: the node does not
    // answer. NO_SPACE, DISK_FAILED, ...: of its disk. MALFORMED, NEWER_FORMAT: it cannot read it.
    int rc;
} snapshot_sent_t;

// A leader's snapshot is here, verified and durable. It, and the one the group stands on, are not
// pruned before a newer one was loaded or saved [RAFT-22]. The same one is reported again if it is
// sent again before that.
typedef struct {
    actor_message_t message;
    uint32_t from;             // node
    raft_snapshot_meta_t meta; //
    uint64_t bytes;            // on disk
} snapshot_received_t;

typedef struct {
    const char *name;              // of the actor
    vfs_t *vfs;                    // borrowed
    const char *directory;         // of the group, copied; holds snapshots/
    storage_identity_t identity;   // cluster, group, node
    unsigned keep;                 // snapshots kept; 0: 2; on a disk that is short 1
    const disk_reserve_t *reserve; // borrowed: of the disk; NULL: there is none
    // Of sending. Memory: a piece and 1 MiB for each node sent to, and window_bytes on the way;
    // receiving takes 1 MiB and twice the window.
    uint32_t piece_bytes;  // of one message; 0: SNAPSHOT_PIECE_BYTES_MAX
    uint32_t window_bytes; // sent to one node and not acknowledged; 0: 2 MiB
    raft_pace_t *pace;     // shared by a node's snapshot actors; borrowed; NULL: no limit
    uint32_t resend_ms;    // without an answer, at first; doubles up to eightfold; 0: 500
    uint32_t resend_max;   // times in a row, then the node does not answer; 0: 8
    uint32_t idle_ms;      // receiving: a transfer that stands still this long is given up; 0: 60 s
    const dt_env_t *env; // Borrowed. NULL selects that of the host.
    bool is_hidden;      // Its messages carry PEER_KIND_HIDDEN.
    bool restores_aside; // See raft_machine_talk_t. A start then reads the snapshot only once.
    snapshot_check_new_fn *new_check; // Must accept each new snapshot. NULL: there is no check.
    bool is_on_disk;     // The machine is (raft_disk.h).
    bool has_history;    // The machine can save a history (raft_history.h).
    raft_topic_gate_t *topic_gate; // Borrowed. NULL if the machine cannot have topics.
    raft_held_budget_t *held_budget; // Borrowed. NULL: there is no limit.
    raft_past_gauge_t *past;         // Borrowed. NULL if the machine has no past.
    actor_t *log_writer;             // Set if `past` is.
} raft_snapshots_options_t;

// Create the actor on a host.
raft_snapshots_t *raft_snapshots_new (actor_host_t *host, const raft_snapshots_options_t *options);

// Name the others, before the host starts. peers may be NULL: nothing is sent or received; net may
// be: no client reads.
void raft_snapshots_connect (raft_snapshots_t *self, actor_t *group, actor_t *machine,
                             actor_t *peers, actor_t *net);

// Free it after the host was joined. Accepts NULL.
void raft_snapshots_destroy (raft_snapshots_t **self_p);

actor_t *raft_snapshots_actor (raft_snapshots_t *self);

// Allocate a zeroed message of one of the types above (not a PEER_MESSAGE).
void *raft_snapshots_message_new (uint16_t type);

#endif // RAFT_SNAPSHOT_ACTOR_H
