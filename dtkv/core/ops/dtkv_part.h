// dtkv_part - what differs for a write that is one group's part of a transaction across groups.
//
// A part is first tried out and taken back. The group's vote then promises that it will succeed, so when it
// is carried out, no quota or limit may refuse it, and it must do exactly what the trial did.

#ifndef DTKV_PART_H
#define DTKV_PART_H

#include "dtkv/core/tree/dtkv_used.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_operation.h"

typedef struct dtkv_part {
    bool is_trial;
    bool is_promised;
    bool is_untried;       // The trial has met a write that cannot be taken back, and left it out.
    bool is_over_quota;    // A quota has refused an item of a batch.
    uint64_t tried_index;  // Timers are named after it; 0: after the entry.
    dtkv_growth_t margin;  // A trial counts this as used already.
    dt_buffer_t answers;   // Owned. See dtkv_vote_t.
    dt_buffer_t findings;  // Owned. See dtkv_piece.h.
    dt_buffer_t returning; // Owned. See dtkv_vote_t.
    dt_buffer_t *renames;  // Of a trial; otherwise NULL. See dtkv_return_note_rename.
    msgpack_slice_t
        deferred;          // The path that only the commit will change, if the trial changes none.
    uint32_t failed_item;  // As in dtkv_vote_t.
    uint64_t items;        // How many items of batches have been begun.
    dt_buffer_t refusals;  // Owned: the number and code of each of those that the trial refused.
    msgpack_cursor_t next; // When it is promised: at the next of these refusals.
    struct dtkv_caller *caller;       // The client's sessions (dtkv_caller.h). NULL in the home.
    const struct dtkv_meters *meters; // See dtkv_meters.h. NULL if the part is judged alone.
} dtkv_part_t;

// Whether the tree's undo log can take the operation back.
static inline bool dtkv_part_can_try (uint16_t operation)
{
    return operation == PROTOCOL_TRANSACTION ||
           protocol_may_be_inside (operation, PROTOCOL_INSIDE_TRANSACTION);
}

static inline bool dtkv_part_is_promised (const dtkv_part_t *self)
{
    return self && self->is_promised;
}

static inline dtkv_growth_t dtkv_part_margin (const dtkv_part_t *self)
{
    return self ? self->margin : (dtkv_growth_t) {0};
}

#endif // DTKV_PART_H
