// dtkv_split - divides a request among groups, and joins their replies (docs/design/sharding.md).
//
// Each group gets a *part*, which is an ordinary request. Part 0 is the home's. The guards of a part are
// those whose locks its group has. Behind them, the part of a batch has that group's items, and the part
// of a transaction is
//
//     [ no conditions, [ a question ..., an operation that applies ... ], [ another operation ... ] ]
//
// A question is a nested transaction that has only the group's conditions of one transaction in the
// request. The *outcome* has a byte for each of those transactions, the outermost first, which says whether
// all its conditions hold. It decides which operations apply. The others are there to be held.
//
// The coordinator and the home's replicas divide a request in the same way, so all of this is FROZEN.

#ifndef DTKV_SPLIT_H
#define DTKV_SPLIT_H

#include "dtkv/core/modules/cross/dtkv_cross.h"
#include "dtkv/core/ops/dtkv_request.h"

enum { DTKV_PARTS_MAX = 255 };

// The part to which a path belongs; DTKV_PARTS_MAX if there is none.
typedef uint8_t (dtkv_part_fn) (void *context, msgpack_slice_t path);

// A transaction in the request.
typedef struct {
    msgpack_cursor_t conditions; // At the first.
    uint32_t count;              // Of the conditions.
    uint32_t place;              // Of the first one.
    uint32_t parent;             // The transaction that contains it,
    bool branch;                 // and in which branch: true for conditions that hold.
    uint32_t first, end;         // Its operations, with those of the transactions in it.
} dtkv_split_block_t;

typedef struct {
    msgpack_slice_t body;
    uint32_t block;  // The transaction that contains it,
    bool branch;     // and in which branch.
    uint8_t part;    // DTKV_PARTS_MAX for a nested transaction, and a batch that is divided.
    uint16_t number; // Of the operation.
    uint32_t place;  // Of a batch: that of its first item. Of a nested transaction: its block.
} dtkv_split_operation_t;

// It borrows the request's body.
typedef struct {
    dtkv_request_t guards;  // The request, if it is guarded; otherwise its item_count is 0.
    uint16_t number;        // The operation behind the guards.
    dt_buffer_t blocks;     // Empty unless that is a transaction.
    dt_buffer_t operations; // Those in the transaction, or else that one alone.
    dt_buffer_t places;     // All results of the dtkv_part_fn, in order.
    bool is_whole;          // No operation needs two groups at once.
    bool needs_guests;      // A part other than the home's may give something to a session.
} dtkv_split_t;

// Divide a request. Call dtkv_split_deinit whatever this returns. False if it cannot be divided.
// `decoded` is the body, if the caller has decoded it with success; otherwise NULL.
bool dtkv_split_init (dtkv_split_t *self, uint16_t operation, msgpack_slice_t body,
                      const dtkv_request_t *decoded, dtkv_part_fn *part_of, void *context);
void dtkv_split_deinit (dtkv_split_t *self);

// Set the outcome from the votes of all parts. Conditions that have no answer are assumed to hold.
void dtkv_split_judge (const dtkv_split_t *self, const dtkv_vote_t *votes, size_t parts,
                       dt_buffer_t *outcome);

// Append the body of a part, and return its operation.
uint16_t dtkv_split_write (const dtkv_split_t *self, uint8_t part, const uint8_t *outcome,
                           dt_buffer_t *body);

typedef enum {
    DTKV_PART_IDLE, // None of its operations applies.
    DTKV_PART_READS,
    DTKV_PART_WRITES,
} dtkv_part_role_t;

dtkv_part_role_t dtkv_split_role (const dtkv_split_t *self, uint8_t part, const uint8_t *outcome);

// Whether a vote is about the operations of its part that apply.
bool dtkv_split_fits (const dtkv_split_t *self, uint8_t part, const dtkv_vote_t *vote,
                      const uint8_t *outcome);

// The part whose vote refuses the whole request, whatever the outcome is; `parts` if there is none.
size_t dtkv_split_refusal (const dtkv_split_t *self, const dtkv_vote_t *votes, size_t parts);

typedef struct {
    int code;
    bool is_done;  // The request has succeeded.
    size_t blamed; // Otherwise, the part that has failed first; SIZE_MAX if the reply is too large.
    size_t failed; // One more than the position of the operation that has failed; 0 if none has.
} dtkv_joined_t;

#define DTKV_JOINED_TOO_LARGE                                                                      \
    "the reply would exceed the limit of 4 MiB, so nothing was changed; ask for fewer values in "  \
    "one request"

// Append the reply that one group would have given. Each vote must fit the outcome, unless its part is
// idle or a vote refuses the request. `may_refuse`: the limit on the size of a reply applies.
dtkv_joined_t dtkv_split_join (const dtkv_split_t *self, const dtkv_vote_t *votes, size_t parts,
                               const uint8_t *outcome, bool may_refuse, dt_buffer_t *reply);

// --- for the two files of this module --------------------------------------------------------------

static inline const dtkv_split_block_t *dtkv_split_block (const dtkv_split_t *self, size_t at)
{
    return (const dtkv_split_block_t *) (const void *) self->blocks.data + at;
}

static inline size_t dtkv_split_blocks (const dtkv_split_t *self)
{
    return self->blocks.bytes / sizeof (dtkv_split_block_t);
}

static inline const dtkv_split_operation_t *dtkv_split_operation (const dtkv_split_t *self,
                                                                  size_t at)
{
    return (const dtkv_split_operation_t *) (const void *) self->operations.data + at;
}

static inline size_t dtkv_split_operations (const dtkv_split_t *self)
{
    return self->operations.bytes / sizeof (dtkv_split_operation_t);
}

bool dtkv_split_applies (const dtkv_split_t *self, const dtkv_split_operation_t *operation,
                         const uint8_t *outcome);

// How many items of a batch belong to a part. For another operation, 1 or 0.
uint32_t dtkv_split_share (const dtkv_split_t *self, const dtkv_split_operation_t *operation,
                           uint8_t part);

// How many questions a part has.
uint32_t dtkv_split_questions (const dtkv_split_t *self, uint8_t part);

// The number of items of a batch, and the cursor at the first one.
uint32_t dtkv_split_items (const dtkv_split_operation_t *batch, msgpack_cursor_t *cursor);

#endif // DTKV_SPLIT_H
