// dtkv_tree_digest - how the tree's digest is kept up with its changes.
//
// A node that is overwritten again and again would be hashed each time though nobody looks at the
// digest in between. So an overwritten node only owes it: it stands in `owing`, its own `digest` is
// its place there, and it adds nothing to the sum until the digest is asked for. A directory
// whose child version changes owes it in the same way.
//
// Every change of the sum also goes into the sums of the directories above the node, and into the tally
// of its leaf. A large removal subtracts those (dtkv_removal.h).

#ifndef DTKV_TREE_DIGEST_H
#define DTKV_TREE_DIGEST_H

#include "dtkv/core/tree/dtkv_tree.h"

// Add to the sum what a node that adds nothing is worth now.
void dtkv_tree_digest_add (dtkv_tree_t *self, dtkv_node_t *node, const uint8_t *path,
                           size_t path_bytes);

// Take out of the sum what a node adds, or let it owe nothing.
void dtkv_tree_digest_drop (dtkv_tree_t *self, dtkv_node_t *node);

// The same as to drop and add a node.
void dtkv_tree_digest_renew (dtkv_tree_t *self, dtkv_node_t *node, const uint8_t *path,
                             size_t path_bytes);

// Let a node of the tree owe what it is worth. False, and nothing is changed: too many owe already.
bool dtkv_tree_digest_owe (dtkv_tree_t *self, dtkv_node_t *node);

// Assert that sum and owing nodes together are the digest.
void dtkv_tree_digest_check (const dtkv_tree_t *self);

#endif // DTKV_TREE_DIGEST_H
