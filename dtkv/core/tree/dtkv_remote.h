// dtkv_remote - what a group knows about the usage of quotas in other groups.
//
// Replicas must refuse the same writes, so these figures are part of the replicated state. The leader
// replaces all of them with one log entry (dtkv/core/ops/dtkv_exchange.h). They are in snapshots and
// digests, but they are not keys, so clients can neither see nor write them.
//
// The encoding is a run of msgpack arrays, in the order of dtkv_link_compare:
//
//     [ group, path, keys, bytes, disk ? ]
//         Usage: this group mounts `group` at `path`. So much is stored below that path, in that
//         group and in the groups that it mounts.
//     [ group, path, keys, bytes, home, quota-path, keys-max, bytes-max, disk ?, disk-max ? ]
//         Bound: `group` mounts this group at `path`. The quota on `quota-path`, which is set in the
//         group `home`, covers that path. So much of the quota is used outside of `path`.

#ifndef DTKV_REMOTE_H
#define DTKV_REMOTE_H

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"

enum {
    // The operation of the log entry, whose payload is [ encoded records ]. Like DTKV_RULES_COPY,
    // it has no row in the protocol, so no client can send it.
    DTKV_REMOTE_SET = 257,
    DTKV_REMOTE_BYTES_MAX = 1024 * 1024, // Of all encoded records of a group.
};

#define DTKV_USED_MAX (UINT64_C (1) << 60) // Sums stop here, so they cannot overflow.

// What is stored below a path.
typedef struct {
    uint64_t keys;
    uint64_t bytes; // Of names and values.
    uint64_t disk;  // Bytes of messages.
} dtkv_used_t;

typedef enum {
    DTKV_LINK_USAGE = 0, // The other group is mounted by this one.
    DTKV_LINK_BOUND = 1, // The other group mounts this one.
} dtkv_link_kind_t;

// A mount point, as one of its two groups sees it.
typedef struct {
    dtkv_link_kind_t kind;
    uint32_t group;       // The other group. Never 0.
    msgpack_slice_t path; // Borrowed. Never empty.
} dtkv_link_t;

typedef struct {
    dtkv_link_t link;
    dtkv_used_t used;
    // The rest is zero in a usage.
    uint32_t home;              // The group in which the quota is set.
    msgpack_slice_t quota_path; // Borrowed. It is above the link's path.
    uint64_t keys_max;          // PROTOCOL_QUOTA_NONE if there is no limit.
    uint64_t bytes_max;         // Likewise.
    uint64_t disk_max;          // Likewise.
} dtkv_remote_t;

// All zero is an empty set of records.
typedef struct {
    dt_buffer_t encoded;  // Owned.
    dtkv_remote_t *items; // Owned. They point into `encoded`.
    uint32_t count;
} dtkv_remotes_t;

dtkv_used_t dtkv_used_add (dtkv_used_t one, dtkv_used_t other);

// Orders by kind, then by path, then by group. The result is like that of strcmp.
int dtkv_link_compare (const dtkv_link_t *one, const dtkv_link_t *other);

// Append the encoding of a record.
void dtkv_remote_write (const dtkv_remote_t *self, dt_buffer_t *out);

// Replace the records by a copy of encoded ones. If these are malformed, too long or out of order,
// return false and change nothing.
bool dtkv_remotes_read (dtkv_remotes_t *self, const void *data, size_t bytes);

void dtkv_remotes_deinit (dtkv_remotes_t *self);

// The position of the first record whose link does not come before `link`.
uint32_t dtkv_remotes_from (const dtkv_remotes_t *self, const dtkv_link_t *link);

// The first record of a link; NULL if there is none.
const dtkv_remote_t *dtkv_remotes_find (const dtkv_remotes_t *self, const dtkv_link_t *link);

#endif // DTKV_REMOTE_H
