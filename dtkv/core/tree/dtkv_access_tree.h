// dtkv_access_tree - makes an index of the access rules follow the keys below `@access`.

#ifndef DTKV_ACCESS_TREE_H
#define DTKV_ACCESS_TREE_H

#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/session/dtkv_access.h"

// Read all rules of a tree again.
void dtkv_access_build (dtkv_access_t *self, const struct dtkv_tree *tree,
                        const dtkv_limits_t *limits);

// Read those that the tree has noted as changed. The index must be up to date with all others.
void dtkv_access_renew (dtkv_access_t *self, const struct dtkv_tree *tree,
                        const dtkv_limits_t *limits);

// Is a node below `@access` of the kind that holds a rule?
bool dtkv_access_is_rule (const struct dtkv_node *node);

#endif // DTKV_ACCESS_TREE_H
