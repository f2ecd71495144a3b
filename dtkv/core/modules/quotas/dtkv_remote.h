// dtkv_remote - what a group knows about the usage of quotas in other groups.
//
// Replicas must refuse the same writes, so these figures are part of the replicated state. The leader
// changes them with log entries (dtkv/core/modules/quotas/dtkv_exchange.h). They are in snapshots and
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

#include "base/dt_ranked.h"
#include "dtkv/core/tree/dtkv_used.h"
#include "raft/session/dtkv_internal.h"
#include "transport/protocol/msgpack_cursor.h"

// The payload of the entry DTKV_REMOTE_SET is one of:
//
//     [ records ]           These replace all records.
//     [ records, dropped ]  The links of `dropped` lose their records, and those of `records` get new
//                           ones. It needs DT_LEVEL_CORRECTIONS.

enum {
    DTKV_REMOTE_BYTES_MAX = 1024 * 1024,       // Of the records in the first form.
    DTKV_LINKS_BYTES_MAX = 1024 * 1024 * 1024, // Of all encoded records of a group.
};

#define DTKV_USED_MAX (UINT64_C (1) << 60) // Sums stop here, so they cannot overflow.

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

// Replace the records by a copy of encoded ones. If these are malformed or out of order,
// return false and change nothing.
bool dtkv_remotes_read (dtkv_remotes_t *self, const void *data, size_t bytes);

void dtkv_remotes_deinit (dtkv_remotes_t *self);

// All records of a group. All zero is an empty table.
typedef struct {
    dt_ranked_t items; // Owned: a dtkv_remotes_t for each link, in their order.
    uint32_t count;    // Of links.
    uint64_t bytes;    // Of the encoded records.
    uint64_t memory;
    uint64_t hashes; // The sum of the hashes of the items.
    uint64_t digest; // 0 if it has to be computed.
} dtkv_links_t;

void dtkv_links_deinit (dtkv_links_t *self);

// The records of a link; NULL if it has none.
const dtkv_remotes_t *dtkv_links_find (const dtkv_links_t *self, const dtkv_link_t *link);

// Give the link of `first` a copy of the `count` records that begin there. Returns the copy, or NULL
// if `count` is 0.
const dtkv_remotes_t *dtkv_links_put (dtkv_links_t *self, const dtkv_remote_t *first,
                                      uint32_t count);

// Append the encoding of all records.
void dtkv_links_write (const dtkv_links_t *self, dt_buffer_t *out);

// 0 if there are no records.
uint64_t dtkv_links_digest (dtkv_links_t *self);

#endif // DTKV_REMOTE_H
