// dtkv_access_changes - what was granted and revoked between two states of the access rules.
//
//     added principal alice; granted alice: key 5f0c...; revoked from role reader: read app
//
// The rules are compared, not the requests, so it does not matter which operation changed them.

#ifndef DTKV_ACCESS_CHANGES_H
#define DTKV_ACCESS_CHANGES_H

#include "base/dt_buffer.h"
#include "raft/machine/raft_pacer.h"
#include "raft/session/dtkv_access.h"

// Append the changes in words. Nothing is appended if there are none. `pacer` may be NULL.
// With `has_times`, it is also news that a permission shows the whole past (dtkv_access_since.h).
void dtkv_access_describe_changes (dt_buffer_t *out, const dtkv_access_t *before,
                                   const dtkv_access_t *after, bool has_times, raft_pacer_t *pacer);

#endif // DTKV_ACCESS_CHANGES_H
