// etcd_head - turns the indexes of the cluster's replies into etcd's revisions (docs/design/etcd.md). It does no I/O.
//
// Every log entry has an index, but only an entry that changes a key makes a revision. The group tracks
// the gateway's root, and each reply says which entry last changed it. That entry's index is the current
// revision. While the root is not tracked, every index counts as a revision.

#ifndef ETCD_HEAD_H
#define ETCD_HEAD_H

#include "dtkv/client/dt_client.h"
#include "transport/protocol/protocol_changed.h"

// The revision of the keys at an index.
typedef struct {
    uint64_t index, revision;
} etcd_head_point_t;

// Zeroed: nothing has been heard.
typedef struct {
    uint64_t index;              // Of the last reply that showed the state of a group.
    protocol_changed_t changed;  // What that reply said about the root.
    uint64_t revision;           // The highest that has been heard of.
    etcd_head_point_t latest[2]; // Of the replies with the two highest indexes, highest first.
    bool is_tracked; // The gateway's group has reported on the root, and has not stopped.
} etcd_head_t;

// Take note of a reply. Returns true if it shows the state of a group.
bool etcd_head_hear (etcd_head_t *self, const dt_result_t *result,
                     const protocol_changed_t *changed);

// A watch has reported that this entry changed a key.
void etcd_head_hear_change (etcd_head_t *self, uint64_t index);

// A revision at which the keys were as they were at `index`; for 0, the highest revision heard of. The
// index must be one up to which all changes have been heard of, such as that of a reply.
//
// For the last reply this is exactly its revision. For an older index it may be the index itself, but
// only if a later revision exists. Thus the result is never in the future.
uint64_t etcd_head_revision (const etcd_head_t *self, uint64_t index);

// A revision at which the keys were as they were just before the entry at `index`. It is that of the
// previous change if a recent reply has shown it, and otherwise the previous index.
uint64_t etcd_head_before (const etcd_head_t *self, uint64_t index);

// The latest index at which the keys are known to be as they were at `revision`. A watch that begins
// there misses nothing, and does not need the history in between.
uint64_t etcd_head_same_until (const etcd_head_t *self, uint64_t revision);

#endif // ETCD_HEAD_H
