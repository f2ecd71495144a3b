// dtkv_meters - what one part of a transaction adds to the quotas that span groups (docs/design/sharding.md).
//
// A group cannot judge such a quota alone, because another part may free space or take it. So a part first
// only has to fit the limit together with what its own group holds. Its vote has a *reading* for each quota:
// by how much the usage changes, and how much was left. The home adds the readings up. If they exceed a
// quota, the groups renew their figures, and the transaction starts again. If they still do, it starts once
// more as a *strict* one. Its parts then run one after the other, and each counts what the others add, so
// that the refusal names an operation.
//
// FROZEN: all of this decides the results of entries from level 11 on.

#ifndef DTKV_METERS_H
#define DTKV_METERS_H

#include "dtkv/core/modules/cross/dtkv_split.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/tree/dtkv_tree.h"

// Zero it, and set the first three fields.
typedef struct dtkv_meters {
    const dtkv_tree_t *tree;
    uint32_t group;
    bool is_strict;
    dt_buffer_t items; // Private.
} dtkv_meters_t;

void dtkv_meters_deinit (dtkv_meters_t *self);

// Call this before the part runs. `others` is a run of the other parts' readings, if it is strict. Quotas
// beyond a fixed number get no meter, and are judged as for a write within the group.
void dtkv_meters_start (dtkv_meters_t *self, uint16_t operation, const dtkv_request_t *request,
                        msgpack_slice_t others);

// The usage against which the part is judged, given all that is `used`. `self` may be NULL.
dtkv_used_t dtkv_meters_count (const dtkv_meters_t *self, const dtkv_quota_t *quota,
                               dtkv_used_t used);

// Append the readings, while the part's changes are in the tree. `margin` counts as used.
void dtkv_meters_read (const dtkv_meters_t *self, dtkv_growth_t margin, dt_buffer_t *readings);

// Append the readings of the parts that write, except those of part `except`.
void dtkv_meters_collect (const dtkv_split_t *split, const dtkv_vote_t *votes, size_t parts,
                          const uint8_t *outcome, size_t except, dt_buffer_t *readings);

// Whether the sums of these readings add nothing to a quota, or no more than it has left.
bool dtkv_meters_fit (msgpack_slice_t readings);

#endif // DTKV_METERS_H
