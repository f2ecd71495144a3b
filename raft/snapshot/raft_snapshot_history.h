// raft_snapshot_history - the files that keep a machine's history beside its snapshots (docs/design/history.md).
//
// A history file has the format and the name of its snapshot, but ends in `.history`. It has the changes
// since the previous file, and names that file by its index and state digest. The files that lead up to the
// current snapshot form the chain. All others are deleted.
//
// Nothing here can fail a snapshot or a start. A file that cannot be written or read is logged, and the
// history then begins after it. Only the snapshot actor's disk fiber uses this object.

#ifndef RAFT_SNAPSHOT_HISTORY_H
#define RAFT_SNAPSHOT_HISTORY_H

#include "raft/snapshot/raft_snapshot_internal.h"

typedef struct snapshot_history snapshot_history_t;

// The owner's store must be open. This does not touch the disk.
snapshot_history_t *raft_snapshot_history_new (raft_snapshots_t *owner);

// Drop a file that is being written or read. Call this before the owner's store is closed. Accepts NULL.
void raft_snapshot_history_destroy (snapshot_history_t **self_p);

// A snapshot has begun. Returns true if the machine has been asked for a chunk of its history.
bool raft_snapshot_history_save (snapshot_history_t *self, const machine_snapshot_t *snapshot);

// Write that chunk. Returns true if the machine has been asked for another.
bool raft_snapshot_history_take_chunk (snapshot_history_t *self, const machine_chunk_t *chunk);

// The snapshot is durable, or has been given up. Deletes the files that are no longer needed.
void raft_snapshot_history_end_saving (snapshot_history_t *self, bool is_durable);

// The machine has restored a snapshot at the start. Returns true if it has been sent a piece of its history.
bool raft_snapshot_history_load (snapshot_history_t *self, const snapshot_info_t *snapshot);

// The machine has answered that piece with `rc`. Returns true if it has been sent another.
bool raft_snapshot_history_go_on (snapshot_history_t *self, int rc);

// Delete the files of the snapshots up to this one, and do not save their changes again.
void raft_snapshot_history_expire (snapshot_history_t *self, uint64_t index);

// Delete all files, because the machine now has a snapshot from another node.
void raft_snapshot_history_discard (snapshot_history_t *self);

#endif // RAFT_SNAPSHOT_HISTORY_H
