// dtkv_expire - what ends by itself: temporary nodes and sessions, with all that a session owns.

#ifndef DTKV_EXPIRE_H
#define DTKV_EXPIRE_H

#include <stdint.h>

#include "dtkv/core/ops/dtkv_types.h"
#include "raft/session/dtkv_path.h"
#include "raft/session/dtkv_session.h"
#include "dtkv/core/tree/dtkv_tree.h"

// Remove nodes and sessions whose deadline has come, in order of deadline and of the entry that
// made them, until none is left or a fixed amount of work is done. A session goes with all that it
// owns, a directory with all that is below it.
void dtkv_expire (dtkv_tree_t *tree, dtkv_sessions_t *sessions, const dtkv_change_t *change,
                  uint64_t now_ms, dtkv_types_t *types);

// The cluster time at which expire may have something to do; UINT64_MAX: never. Timers for a time of
// day are left out.
uint64_t dtkv_expire_due_ms (const dtkv_tree_t *tree, const dtkv_sessions_t *sessions);

// End a session, take back its jobs unless they outlive its expiry, and remove what it owns, in order of
// creation. Returns the work, counted in nodes.
uint64_t dtkv_end_session (dtkv_tree_t *tree, dtkv_sessions_t *sessions, dtkv_session_t *session,
                           const dtkv_change_t *change, uint64_t now_ms, dtkv_types_t *types);

// For a module whose own nodes are due: remove one, give it another lifetime, or look at it again soon.
void dtkv_expire_remove (dtkv_tree_t *tree, dtkv_node_t *node, const dtkv_change_t *change,
                         uint64_t now_ms);
void dtkv_expire_renew (dtkv_tree_t *tree, dtkv_node_t *node, const dtkv_change_t *change,
                        dtkv_lifetime_t lifetime);
void dtkv_expire_postpone (dtkv_tree_t *tree, dtkv_node_t *node, const dtkv_change_t *change,
                           uint64_t now_ms);

#endif // DTKV_EXPIRE_H
