// dtkv_holds - what a group keeps for transactions across groups (docs/design/sharding.md).
//
// A transaction has at most one hold in a group. The hold claims paths, each for reading or writing. Two
// claims conflict if one path is at or below the other, and one of them writes.
//
//     WAITING --> GRANTED --> DOUBTFUL        DECIDED
//
// Holds are granted in the order of their tickets. Only a granted or doubtful hold stops other requests.
// A DECIDED record claims nothing. It says that a transaction whose home is this group has committed.
//
// A snapshot has the table as one bin, if there are records or a fence: the fence, and then each record
// as an array of the fields of dtkv_hold_t, in the order of ids. Such a snapshot has version 8.

#ifndef DTKV_HOLDS_H
#define DTKV_HOLDS_H

#include "base/dt_by_id.h"
#include "dtkv/core/tree/dtkv_by_path.h"
#include "dtkv/core/tree/dtkv_used.h"
#include "transport/protocol/msgpack_cursor.h"

// These decide results, so they are a part of the state machine.
enum {
    DTKV_HOLDS_BYTES_MAX =
        64 * 1024 * 1024,     // Of `memory`, beyond which no hold is added or granted.
    DTKV_HOLDS_RETRY_MS = 20, // An expiry that meets a hold waits so long.
    DTKV_HOLDS_WRITERS = 64,
};

enum { DTKV_HOLDS_ENCODED_MAX = 4 * DTKV_HOLDS_BYTES_MAX };

// The numbers are stored.
typedef enum {
    DTKV_HOLD_WAITING,
    DTKV_HOLD_GRANTED,
    DTKV_HOLD_DOUBTFUL, // It is granted, and its home does not answer.
    DTKV_HOLD_DECIDED,
} dtkv_hold_state_t;

typedef struct {
    uint64_t id; // Of the transaction.
    union {
        uint64_t ticket;        // The index of the entry that added the hold.
        uint64_t decided_index; // DECIDED: the index of the decision.
    };
    uint64_t since;         // An index that the home had reached when the transaction began.
    uint64_t began_ms;      // The wall time of that entry.
    uint64_t key;           // The principal of the client's request, as in dt_entry_t.
    uint64_t writer;        // The principal's number.
    uint64_t tried_index;   // The entry that has tried the write out; 0 if none has.
    uint64_t stamp;         // DECIDED: under which kept versions file the write; or 0.
    uint32_t state;         // A dtkv_hold_state_t.
    uint32_t home;          // The group that decides.
    uint32_t node;          // The node that coordinates.
    uint32_t round;         // Of the latest PREPARE.
    uint32_t operation;     // Of the write.
    uint32_t forced;        // A protocol_forced_t: how an operator has ended it.
    bool is_proven;         // As in dt_entry_t.
    msgpack_slice_t claims; // A run of paths, each followed by whether it is written.
    msgpack_slice_t body;   // Of the write, if there is one. DECIDED: a run of groups and tickets.
    msgpack_slice_t refusals; // See dtkv_part_t.
    msgpack_slice_t caller;   // See dtkv_caller_write. Empty in the home.
    msgpack_slice_t tie;      // DECIDED: see dtkv_tie.h.
    uint32_t quiet_rounds;    // The node counts them to find orphans. It is not replicated.
} dtkv_hold_t;

// All zero is an empty table.
typedef struct dtkv_holds {
    dt_by_id_t items;   // Owned.
    dt_ranked_t claims; // In the order of paths, and then of tickets.
    uint64_t fence;     // A transaction whose `since` is lower can no longer commit.
    uint64_t digest;    // Of the records.
    uint64_t memory;
    uint32_t granted; // Including the doubtful ones.
    uint32_t waiting;
    dtkv_growth_t *promised; // Owned: DTKV_HOLDS_WRITERS sums, by the writer's remainder; or NULL.

    uint32_t doubtful;
    uint32_t promises;         // The holds in the state GRANTED that have a write.
    dt_by_id_t shares;         // Owned: `memory` by writer.
    uint64_t written_position; // As in protocol_holds_t. These two are not replicated.
    uint64_t written_ms;
} dtkv_holds_t;

void dtkv_holds_deinit (dtkv_holds_t *self);

// NULL if there is none.
dtkv_hold_t *dtkv_holds_find (const dtkv_holds_t *self, uint64_t id);
dtkv_hold_t *dtkv_holds_at (const dtkv_holds_t *self, size_t at);

// Of the first hold whose id is at least this one.
size_t dtkv_holds_position (const dtkv_holds_t *self, uint64_t id);

// Add a copy of a hold, or replace the one with its id. `hold` may borrow from the one that it replaces.
void dtkv_holds_put (dtkv_holds_t *self, const dtkv_hold_t *hold);

// Take a hold out, for the caller to free. Appends to `freed` the nodes and ids of some waiting holds that
// can now be granted.
dtkv_hold_t *dtkv_holds_take (dtkv_holds_t *self, uint64_t id, dt_buffer_t *freed);

void dtkv_claim_write (dt_buffer_t *claims, msgpack_slice_t path, bool writes);

// A hold in the state GRANTED or DOUBTFUL, or only in the latter, that conflicts with a claim; or NULL.
const dtkv_hold_t *dtkv_holds_against (const dtkv_holds_t *self, msgpack_slice_t path, bool writes,
                                       dtkv_hold_state_t state);

// The same for any of a run of claims.
const dtkv_hold_t *dtkv_holds_against_any (const dtkv_holds_t *self, msgpack_slice_t claims,
                                           dtkv_hold_state_t state);

// Whether no hold with a lower ticket conflicts with these claims.
bool dtkv_holds_is_turn (const dtkv_holds_t *self, msgpack_slice_t claims, uint64_t ticket);

// Append the paths that a hold claims for writing, as a run.
void dtkv_hold_write_paths (const dtkv_hold_t *hold, dt_buffer_t *paths);

// For the writer of a hold, without what an earlier round of that hold has promised.
dtkv_growth_t dtkv_holds_promised (const dtkv_holds_t *self, const dtkv_hold_t *hold);

// The part of `memory` that a principal's transactions take, and how much they may take.
uint64_t dtkv_holds_memory_of (const dtkv_holds_t *self, uint64_t writer);
uint64_t dtkv_holds_share (const dtkv_holds_t *self, uint64_t writer);

// Drop all holds and records. The fence stays.
void dtkv_holds_clear (dtkv_holds_t *self);

// 0 for an empty table.
uint64_t dtkv_holds_digest (const dtkv_holds_t *self);

static inline bool dtkv_holds_is_empty (const dtkv_holds_t *self)
{
    return self->memory == 0 && self->fence == 0;
}

// Append the encoding, which is empty for an empty table.
void dtkv_holds_write (const dtkv_holds_t *self, dt_buffer_t *out);

// Read an encoding from the start of `encoded`, if there is one, and move behind it. False if it is
// malformed, or has an index above `index`.
bool dtkv_holds_read (dtkv_holds_t *self, msgpack_slice_t *encoded, uint64_t index);

// Assert the whole invariant.
void dtkv_holds_check (const dtkv_holds_t *self);

#endif // DTKV_HOLDS_H
