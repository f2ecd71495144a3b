// node_fork - makes a forked child let go of a node's locks and listening sockets.
//
// A child that does not call exec would otherwise keep the node from starting again.

#ifndef NODE_FORK_H
#define NODE_FORK_H

#include "raft/engine/node_ports.h"
#include "storage/vfs/vfs_posix.h"

typedef struct node_fork node_fork_t;

// `vfs` and `audit_file`, which may be empty, are borrowed until the object is destroyed.
node_fork_t *node_fork_new (const vfs_posix_t *vfs, const char *audit_file,
                            const node_ports_t *ports);
void node_fork_destroy (node_fork_t **self_p);

// A number that is higher in a child than in its parent, once a node has started.
unsigned node_fork_generation (void);

#endif // NODE_FORK_H
