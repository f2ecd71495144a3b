// document_revert_mounts - finds out whether the subtrees that a revert cannot reach have changed.
//
// An index means nothing in another group. So the time of the index is compared with the times of
// the changes in that group, less the measured difference of their clocks. What cannot be dated counts as
// changed.

#ifndef DOCUMENT_REVERT_MOUNTS_H
#define DOCUMENT_REVERT_MOUNTS_H

#include "dtkv/service/service_caller.h"

// Name the mount points below a path. Returns false if one of their subtrees may have changed since
// `index` of the path's group, or if the search has failed.
bool document_revert_say_mounts (service_caller_t *caller, dt_bytes_t path, uint64_t index);

#endif // DOCUMENT_REVERT_MOUNTS_H
