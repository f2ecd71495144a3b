// raft_times - the actor that keeps the time of a node's quiet groups across restarts (docs/design/raft.md).
//
// A log knows its group's time only up to the last entry. Groups that have deadlines therefore tell
// this object how their time relates to the node's clock, and tell it again only when that changes.
// While one of them is quiet, the actor saves the clock every RAFT_TIMES_SAVE_MS (time_file.h), with
// one write for the whole node. Otherwise it writes nothing. It never wakes a group.
//
// If the file cannot be read or written, the node logs that and keeps serving.

#ifndef RAFT_TIMES_H
#define RAFT_TIMES_H

#include "actors/actor.h"
#include "storage/node/time_file.h"

enum { RAFT_TIMES_SAVE_MS = 2000 };

typedef struct raft_times raft_times_t;

// Create the actor on the host that `vfs` belongs to. Stop it after the groups: it then saves once more.
raft_times_t *raft_times_new (actor_host_t *host, vfs_t *vfs, uint64_t cluster_id);

// Free it after the host was joined. Accepts NULL.
void raft_times_destroy (raft_times_t **self_p);

actor_t *raft_times_actor (raft_times_t *self);

// Make a group known, unless it is already. Any thread. The file's records are kept only for the groups
// that are known when the hosts start.
void raft_times_add_group (raft_times_t *self, uint32_t group_id);

// The record that a known group had when it last ended on this node. It waits until the file has been
// read, or the calling fiber is to stop.
time_record_t raft_times_recall (raft_times_t *self, uint32_t group_id);

// From the actor of a known group: replace its record. `entry_ms` is the time of the entry that the
// record's position names.
void raft_times_tell (raft_times_t *self, actor_t *group, const time_record_t *record,
                      uint64_t entry_ms);

#endif // RAFT_TIMES_H
