// dtkv_diff_part - one group's share of a diff that covers the whole tree (docs/design/sharding.md).
//
// The past of a subtree is spread over the groups that have held parts of it. A group answers for its own
// history, and refers the client to the other parts. A referral has a path, a group and a ticket, which
// says where that part begins and ends. The client only passes tickets on and merges the answers.

#ifndef DTKV_DIFF_PART_H
#define DTKV_DIFF_PART_H

#include "dtkv/core/ops/dtkv_ops.h"
#include "dtkv/core/tree/dtkv_history_moments.h"

typedef struct {
    uint64_t from, to; // The events after `from` and up to `to` belong to the part.
    // Added to their indexes, this orders them among the events of the same key in other parts.
    uint64_t base;
    uint64_t ceiling;      // No index counts for more. The next stay begins above it.
    dt_buffer_t referrals; // Owned: a run of [ path, group, ticket ].
    uint32_t referral_count;
} dtkv_diff_part_t;

// Find the part that a request asks for. Returns 0, or a code and why. Call deinit in either case.
int dtkv_diff_part_find (dtkv_diff_part_t *self, const dtkv_view_t *view,
                         const dtkv_request_t *request);

void dtkv_diff_part_deinit (dtkv_diff_part_t *self);

// Find an index at which the subtree of any read was as it was at a time. Returns 0, or a code and why.
int dtkv_diff_part_locate (const dtkv_view_t *view, const dtkv_request_t *request, uint64_t time_ms,
                           uint64_t *index);

// The marked indexes of the diff that a ticket belongs to; 0 for one that had no mark.
void dtkv_diff_part_read_marks (msgpack_slice_t ticket, uint64_t marked[2]);

// The number that orders an event among those of the same key in other parts.
uint64_t dtkv_diff_part_order (const dtkv_diff_part_t *self, const dtkv_event_t *event);

// What a view has for placing the writes of a subtree in time.
dtkv_moments_t dtkv_view_moments (const dtkv_view_t *view, msgpack_slice_t path);

// Refuse an index that belongs to another group. Returns the code.
int dtkv_refuse_foreign_index (dt_buffer_t *why, uint64_t index);

#endif // DTKV_DIFF_PART_H
