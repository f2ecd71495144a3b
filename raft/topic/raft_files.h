// raft_files - the message files of one group on this node (docs/design/topics.md).
//
// It writes the blocks that the state machine produces, answers planned reads, fetches and repairs
// files from other replicas, and removes the files that are no longer needed. It runs inside the
// group's snapshot actor, in fibers that exist only while they have work.
//
// The raft log keeps a message safe until a snapshot covers its entry. So there is one rule: a snapshot
// becomes durable only after every block that it names, and those blocks stay while it is the newest.

#ifndef RAFT_FILES_H
#define RAFT_FILES_H

#include "base/dt_env.h"
#include "raft/core/raft_config.h"
#include "raft/machine/raft_topic_gate.h"
#include "raft/machine/raft_topic_messages.h"
#include "storage/node/disk_reserve.h"
#include "storage/topic/topic_manifest.h"
#include "transport/peer/peer_message.h"

typedef struct raft_files raft_files_t;

// To the group's actor.
enum {
    FILES_MEMBERS = 480, // files_members_t: it is filled in and sent back.
    FILES_WANT_SNAPSHOT, // actor_message_t: a new snapshot would let files be removed.
};

typedef struct {
    actor_message_t message;
    raft_node_list_t others; // The group's members, without this node.
    bool is_known;           // False while the group is still recovering.
    bool has_leader;         // It has recovered, and is in touch with a leader.
} files_members_t;

// All pointers are borrowed.
typedef struct {
    actor_t *actor; // The one that it runs in.
    actor_t *group;
    actor_t *peers; // NULL if there are no other nodes.
    const dt_env_t *env;
    vfs_t *vfs;
    const char *directory; // The group's.
    uint32_t group_id;
    uint32_t node_id;
    raft_topic_gate_t *gate;
    const disk_reserve_t *reserve;          // May be NULL.
    raft_pace_t *pace;                      // Of what is sent to other nodes.
    void (*on_disk_failed) (void *context); // Nothing is written after this call.
    void *context;
} raft_files_options_t;

raft_files_t *raft_files_new (const raft_files_options_t *options);

// Make all fibers, and all calls that wait, end soon. raft_files_join waits for the fibers.
void raft_files_stop (raft_files_t *self);
void raft_files_join (raft_files_t *self);

// Accepts NULL.
void raft_files_destroy (raft_files_t **self_p);

// Take a message of the actor if it is about message files. It never waits. False if it is not.
bool raft_files_take (raft_files_t *self, actor_message_t *message);

// The machine has loaded the snapshot with this index and list of files. The index is 0 if the group
// starts without a snapshot.
void raft_files_load (raft_files_t *self, uint64_t index, const topic_manifest_t *manifest);

// The machine has begun a snapshot, which names exactly the blocks that have been taken so far.
void raft_files_begin_snapshot (raft_files_t *self, uint64_t index);

// Wait until those blocks are durable. DT_ERR_NO_SPACE, DT_ERR_DISK_FAILED, DT_ERR_STOPPING.
int raft_files_sync (raft_files_t *self);

// That snapshot is durable and has this size, or it has failed and the size is 0.
void raft_files_end_snapshot (raft_files_t *self, uint64_t bytes);

// Whether the snapshot with this index names any file.
bool raft_files_are_named (const raft_files_t *self, uint64_t index);

// Keep the files of a snapshot for half a minute more, because a node or a backup is fetching them.
void raft_files_pin (raft_files_t *self, uint64_t index);

// The same until a given time, or until the snapshot is pinned again.
void raft_files_pin_until (raft_files_t *self, uint64_t index, int64_t until_ns);

// Keep the files that no snapshot names for a minute more, because a transfer may need them.
void raft_files_keep_unnamed (raft_files_t *self);

typedef struct {
    uint64_t index; // Of a snapshot that is being received.
    const topic_manifest_t *manifest;
    raft_node_list_t sources; // The sender, and then the other members.
    const bool *is_cancelled;
} raft_files_fetch_t;

// Wait until all files of that snapshot are durable and verified here. Only the blocks that are lacking
// are fetched, and they stay if the call fails. DT_ERR_CORRUPT: no source has some of them. Also
// DT_ERR_TIMEOUT, DT_ERR_CANCELLED, and the errors of raft_files_sync.
int raft_files_fetch (raft_files_t *self, const raft_files_fetch_t *fetch);

#endif // RAFT_FILES_H
