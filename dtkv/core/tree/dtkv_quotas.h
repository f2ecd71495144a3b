// dtkv_quotas - how much may stand below which paths: what the nodes below `@quota` say, ready for
// use (transport/protocol/protocol_quota.h).
//
// They are ordinary state: replicated, and in snapshots, the history and backups. This index is
// derived from it, as dtkv_mounts is: rebuilt when something there changed, no part of digests or
// snapshots. What cannot be read there limits nothing.
//
// How much is used needs no index: each directory counts what is below it. What other groups use
// comes from the tree's remote records (dtkv_remote.h). Each bound among them appears here as a quota
// on the path at which this group is mounted.

#ifndef DTKV_QUOTAS_H
#define DTKV_QUOTAS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dtkv/core/tree/dtkv_remote.h"
#include "transport/protocol/protocol_quota.h"

struct dtkv_tree;

typedef struct dtkv_quota dtkv_quota_t;

struct dtkv_quota {
    uint8_t *path; // owned
    uint32_t path_bytes;
    const dtkv_quota_t *above; // the next one that holds for this path, too; NULL: none
    protocol_quota_t limits;
    dtkv_used_t elsewhere;      // What other groups use of it.
    const dtkv_remote_t *bound; // The record that it comes from; NULL if it is set in this group.
    bool spans;                 // It is a bound, or there is a mount point below its path.
};

typedef struct {
    dtkv_quota_t *items; // owned, in the order of paths
    uint32_t count;
    uint32_t own_count;  // Those that are set in this group.
    bool spans;          // One of them spans groups, or the tree has remote records.
    uint64_t built_from; // changes of the tree's quotas that it knows
    bool in_force;       // the members agreed on quotas: before that there are none
    bool knows_disk;     // All members can read a quota that limits messages.
} dtkv_quotas_t;

void dtkv_quotas_deinit (dtkv_quotas_t *self);

// Read the quotas of a tree again.
void dtkv_quotas_build (dtkv_quotas_t *self, const struct dtkv_tree *tree);

// The position of the first one at or behind a path, or behind it only, in the order of paths.
uint32_t dtkv_quotas_from (const dtkv_quotas_t *self, const uint8_t *path, size_t bytes,
                           bool behind);

// The lowest one at a path or above it; NULL: there is none.
const dtkv_quota_t *dtkv_quotas_above (const dtkv_quotas_t *self, const uint8_t *path,
                                       size_t bytes);

// What stands below a path, there or not. The bytes include kept versions and copies of jobs.
dtkv_used_t dtkv_tree_used (const struct dtkv_tree *tree, const uint8_t *path, size_t bytes);

// What other groups hold below the mount points that are below a path, as far as it is recorded.
dtkv_used_t dtkv_tree_mounted (const struct dtkv_tree *tree, const uint8_t *path, size_t bytes);

// What is used of a quota, in this group and in others.
dtkv_used_t dtkv_quota_used (const dtkv_quota_t *self, const struct dtkv_tree *tree);

// How many are near: what the soft marks are for.
uint32_t dtkv_quotas_near (const dtkv_quotas_t *self, const struct dtkv_tree *tree);

// How much is used of the one that is nearest to be full, in percent; 0: there is none.
uint32_t dtkv_quotas_use_percent (const dtkv_quotas_t *self, const struct dtkv_tree *tree);

#endif // DTKV_QUOTAS_H
