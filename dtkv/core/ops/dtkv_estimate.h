// dtkv_estimate - how long the next step of a transaction will take, for transaction-work-max.
//
// The estimates decide whether a transaction is refused. So they depend only on the request and on the
// replicated state, and changing one needs a new feature level. docs/QUOTAS.md lists them.

#ifndef DTKV_ESTIMATE_H
#define DTKV_ESTIMATE_H

#include "dtkv/core/ops/dtkv_compare.h"
#include "dtkv/core/ops/dtkv_request.h"

// Both return nanoseconds, and visit no more than a few keys.
uint64_t dtkv_estimate_condition (const dtkv_tree_t *tree, const dtkv_compare_t *condition);
uint64_t dtkv_estimate_operation (const dtkv_tree_t *tree, const dtkv_limits_t *limits,
                                  uint16_t operation, const dtkv_request_t *request);

#endif // DTKV_ESTIMATE_H
