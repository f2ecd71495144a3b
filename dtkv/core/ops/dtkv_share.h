// dtkv_share - a principal's shares of the tables of a group (protocol_ledger.h, docs/design/access.md).
//
// Sessions count for the principal that has them. An entry of any other table has a path, and counts for
// each principal that was granted more than reading there. So no owner is stored with it.
//
// Shares apply from feature level 11 on, and only under access rules. Each function that judges returns
// 0, or the code of a refusal that it has explained in `why`.

#ifndef DTKV_SHARE_H
#define DTKV_SHARE_H

#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/ops/dtkv_ops.h"

// Whether the request comes from a team, which is any principal that may not write the whole tree. The
// next three functions restrict only teams.
bool dtkv_share_applies (const dtkv_context_t *self);

// May the request add an entry at a path to a table, such as PROTOCOL_POOL_TOPICS?
int dtkv_share_judge (const dtkv_context_t *self, protocol_pool_t pool, const dtkv_path_t *path);

// Whether an entry at a path counts for the request's principal. For others than teams, all entries do.
bool dtkv_share_counts (const dtkv_context_t *self, msgpack_slice_t path);

// May a quota that limits bytes, but not keys, have so many keys? Each takes memory that is not counted.
int dtkv_share_judge_keys (const dtkv_context_t *self, const dtkv_quota_t *quota, uint64_t keys);

// Add to the unfinished text of a refusal how much of a quota the copies of jobs take, if any.
void dtkv_share_mention_copies (const dtkv_context_t *self, const dtkv_quota_t *quota);

// May a principal get another shared session? Access rules are in force. This also knows the limits of
// lower feature levels. `why` may be NULL.
int dtkv_share_judge_lease (const dtkv_tree_t *tree, const dtkv_sessions_t *sessions,
                            const dtkv_principal_t *who, dt_buffer_t *why);

#endif // DTKV_SHARE_H
