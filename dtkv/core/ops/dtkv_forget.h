// dtkv_forget - what the permission check needs to know about a forget.

#ifndef DTKV_FORGET_H
#define DTKV_FORGET_H

#include "dtkv/core/ops/dtkv_permit.h"

// Whether a forget erases only a subtree, and so needs only `admin` there. If so, *path is set.
bool dtkv_forget_is_of_subtree (const dtkv_tree_t *tree, const dtkv_limits_t *limits,
                                const dtkv_request_t *request, dtkv_path_t *path);

#endif // DTKV_FORGET_H
