// document_removals - finds the writes that have removed keys, in the history of the nodes.

#ifndef DOCUMENT_REMOVALS_H
#define DOCUMENT_REMOVALS_H

#include "dtkv/service/service_caller.h"

// A revert of `path` to `index - 1` undoes it.
typedef struct {
    uint64_t index;   // Of the write.
    dt_bytes_t path;  // The deepest one that covers the removed entries.
    uint64_t count;   // Of those keys and directories. A mounted subtree counts as one.
    bool has_mounts;  // There are such subtrees.
    bool has_changed; // The revert would also take back later writes, or that is not known.
} document_removal_t;

// Returns false to stop.
typedef bool (document_removal_fn) (void *user, const document_removal_t *removal);

// Call `each` for the removals at, below or above a path, newest first, and then for those in each subtree
// that is mounted below it. What a revert cannot bring back is left out. Finding none is a failure.
int document_removals_each (service_caller_t *caller, dt_bytes_t path, document_removal_fn *each,
                            void *user);

#endif // DOCUMENT_REMOVALS_H
