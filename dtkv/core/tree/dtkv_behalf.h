// dtkv_behalf - whether the store may still act for a principal whose request has long been answered
// (docs/design/access.md). dtkv_review.h ends what it may no longer do.

#ifndef DTKV_BEHALF_H
#define DTKV_BEHALF_H

#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_session.h"

// The rules by which a tree's entries judge that, or NULL if they do not.
static inline const dtkv_access_t *dtkv_behalf_rules (const dtkv_tree_t *tree)
{
    return tree->rules && tree->rules->in_force ? tree->rules : NULL;
}

// Who a node's writer or a session's principal is now. Before there were rules, a writer was the number
// of a client key. Like an unknown key, a number that no principal has stands for `anyone`.
const dtkv_principal_t *dtkv_behalf_of (const dtkv_access_t *rules, uint64_t number);

// Whether a principal has the permission that an operation needs, on the path of a node.
bool dtkv_behalf_may (const dtkv_access_t *rules, const dtkv_principal_t *who, uint16_t operation,
                      const dtkv_node_t *node);

// The same at a path.
bool dtkv_behalf_may_at (const dtkv_access_t *rules, const dtkv_principal_t *who,
                         uint16_t operation, msgpack_slice_t path);

// Whether a session may no longer have a lock contender or a key that it owns.
bool dtkv_behalf_has_lost (const dtkv_tree_t *tree, const dtkv_session_t *session,
                           const dtkv_node_t *node);

#endif // DTKV_BEHALF_H
