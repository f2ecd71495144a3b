// dtkv_rules_copy - keeps a copy of the access rules in the tree.

#ifndef DTKV_RULES_COPY_H
#define DTKV_RULES_COPY_H

#include "dtkv/core/ops/dtkv_ops.h"
#include "raft/session/dtkv_rules.h"

// As dtkv_rules_take.
int dtkv_rules_copy (dtkv_context_t *context, const dtkv_access_t *access, const void *rules,
                     size_t bytes);

#endif // DTKV_RULES_COPY_H
