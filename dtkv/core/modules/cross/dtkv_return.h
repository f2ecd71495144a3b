// dtkv_return - a mounted directory with settings moves back before it is removed or renamed (docs/design/sharding.md).
//
// A quota, kept versions and a change feed belong to a path and outlast its directory. Only a move takes
// them to another group. So a request that would leave one behind gets BUSY, and starts that move.
// FROZEN: this decides the results of entries from level 11 on.

#ifndef DTKV_RETURN_H
#define DTKV_RETURN_H

#include "dtkv/core/modules/cross/dtkv_spread.h"
#include "dtkv/core/ops/dtkv_ops.h"

// Call this in a trial, when a mounted directory has gone. It may set the part's `returning`.
void dtkv_return_note (const dtkv_context_t *context, const dtkv_path_t *path);

// Pieces do not keep a renamed directory's place in an ordered map, so its mounted parts move back too.
// The coordinator decides that, from what this appends to the verdict on a trial: true and the path of a
// directory that has a place, or false and the path of a mounted one that can move back. It changes no state.
void dtkv_return_note_rename (const dtkv_context_t *context, const dtkv_request_t *piece,
                              const dtkv_node_t *node);

// Whether a request that would succeed has to wait for moves. Then append to `list` the source of each
// move that can begin now, followed by a bin with the body of its subtree_move.
bool dtkv_return_plan (const dtkv_spread_t *spread, const dtkv_split_t *split,
                       const dtkv_vote_t *votes, size_t parts, const uint8_t *outcome,
                       uint64_t token, dt_buffer_t *list);

#endif // DTKV_RETURN_H
