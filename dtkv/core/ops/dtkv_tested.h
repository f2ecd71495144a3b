// dtkv_tested - makes a condition on a directory cover the keys that a transaction removes with it.
//
// A directory's version and index do not change with its keys. So each such condition that holds is noted with
// the index up to which it shows that its sender knew the directory. A recursive removal then takes nothing newer.

#ifndef DTKV_TESTED_H
#define DTKV_TESTED_H

#include "dtkv/core/ops/dtkv_compare.h"
#include "dtkv/core/ops/dtkv_ops.h"

// Add a condition that holds to a list, if it is of that kind. The list borrows the condition's path.
void dtkv_tested_note (dt_buffer_t *tested, const dtkv_tree_t *tree,
                       const dtkv_compare_t *condition);

// Returns 0, or why the context's conditions do not allow the removal of everything below a path.
int dtkv_tested_judge (const dtkv_context_t *context, const dtkv_path_t *path);

// The same for a move. It loses no key, so only a condition with an upper bound on the index counts.
int dtkv_tested_judge_move (const dtkv_context_t *context, const dtkv_path_t *path);

#endif // DTKV_TESTED_H
