// home_guard - keeps a principal from escaping its quotas through other groups (docs/design/access.md).
//
// A path's home is the group to which the mount points lead from the first group. A write that adds
// data anywhere else is refused if a quota covers the path at its home. The guard also judges the
// mounts and unmounts of principals without `operate`, and keeps a team from removing the directory that
// a mount point leads to. It does nothing without access rules.
//
// It is a group service (group_service.h), and the node's raft_admission_t. The order of calls is:
// home_guard_new, home_guard_serve, raft_node_new, ..., raft_node_destroy, home_guard_destroy.

#ifndef HOME_GUARD_H
#define HOME_GUARD_H

#include "dtkv/cluster/reconciler/cluster_actor.h"
#include "raft/session/machine/rules_board.h"

typedef struct home_guard home_guard_t;

home_guard_t *home_guard_new (const dt_env_t *env);

// Accepts NULL.
void home_guard_destroy (home_guard_t **self_p);

// Enter the guard in `node->admission`, and its service in `node->cluster`. `cluster` is the node's
// cluster actor, or NULL if it has no peer endpoint. `rules` is borrowed.
void home_guard_serve (home_guard_t *self, rules_board_t *rules, cluster_actor_t *cluster,
                       raft_node_options_t *node);

#endif // HOME_GUARD_H
