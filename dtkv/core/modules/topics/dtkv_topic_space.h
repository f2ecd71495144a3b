// dtkv_topic_space - what topics take of a group's memory, and how much more they may take (docs/design/access.md).
//
// Each directory has the sums of the topics at and below it. Such directories cannot be renamed or
// removed, and a hidden topic counts as empty, so the tree never has to adjust these sums.
//
// Jobs and copies also come into being without a request, so their shares belong to subtrees, not to
// principals. Under access rules, each top-level directory has a share of the group's pool, and each
// directory with a quota has a share of the share above it.

#ifndef DTKV_TOPIC_SPACE_H
#define DTKV_TOPIC_SPACE_H

#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/modules/topics/dtkv_topic_nodes.h"
#include "transport/protocol/protocol_ledger.h"

// The costs in the pool `topic-memory`. They decide results, so changing one needs a new feature level.
enum {
    DTKV_TOPIC_MEMORY = 4608, // Most of it is the unfinished block. The path comes on top.
    DTKV_JOB_MEMORY = 192,
    DTKV_QUEUE_MEMORY = PROTOCOL_QUEUE_JOBS_ASSURED * DTKV_JOB_MEMORY, // At least.
    DTKV_TOPIC_MEMORY_ASSURED = 8 * 1024 * 1024,                       // Under any quota.
};

// Record what a topic takes now, in its directory and in those above; or record that it takes nothing.
void dtkv_topic_charge (const dtkv_topic_t *topic, const dtkv_tree_t *tree);
void dtkv_topic_refund (const dtkv_topic_t *topic, const dtkv_tree_t *tree);

// The size of a quota's pool `topic-memory`. It is PROTOCOL_QUOTA_NONE if bytes are not limited.
static inline uint64_t dtkv_topic_memory_max (const dtkv_quota_t *quota)
{
    return dtkv_most (quota->limits.bytes_max, DTKV_TOPIC_MEMORY_ASSURED);
}

// What a subtree uses of the pool `jobs`, `job-copies` or `topic-memory`.
uint64_t dtkv_topic_space_used (const dtkv_directory_t *directory, protocol_pool_t pool);

// How much more its shares and quotas allow, if the group's pool has `size`. UINT64_MAX: none applies.
uint64_t dtkv_topic_space_left (const dtkv_tree_t *tree, const dtkv_directory_t *directory,
                                msgpack_slice_t path, protocol_pool_t pool, uint64_t size);

// How many more jobs fit into a topic's shares and quotas, if the group has `group_jobs`.
uint64_t dtkv_topic_jobs_left (const dtkv_topic_t *topic, const dtkv_tree_t *tree,
                               uint64_t group_jobs);

// The same for the bytes of copies, if the group's pool has `size`. Copies leave a part of each quota
// free, so that workers can still commit their results. UINT64_MAX: neither a share nor a quota applies.
uint64_t dtkv_topic_copies_left (const dtkv_topic_t *topic, const dtkv_tree_t *tree, uint64_t size);

#endif // DTKV_TOPIC_SPACE_H
