// dtkv_owner - the session that reads and conditions name as the owner of a node.

#ifndef DTKV_OWNER_H
#define DTKV_OWNER_H

#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/session/dtkv_session.h"

// From feature level 11 on, a key that is attached to a guest shows the id that the program has chosen.
// An assigned id would be taken for another session of this group, so the guest's id stays then.
static inline uint64_t dtkv_owner_shown (const dtkv_tree_t *tree, const dtkv_node_t *node)
{
    const dtkv_lifetime_t lifetime = dtkv_node_lifetime (node);
    const dtkv_session_t *owner = lifetime.attached && tree->has_shares && tree->sessions
                                      ? dtkv_sessions_find (tree->sessions, lifetime.owner, 0)
                                      : NULL;
    return owner && owner->identity && owner->identity->home_id >= DTKV_SESSION_CLIENT_CHOSEN
               ? owner->identity->home_id
               : lifetime.owner;
}

#endif // DTKV_OWNER_H
