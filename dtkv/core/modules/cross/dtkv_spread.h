// dtkv_spread - rewrites a request so that no operation in it needs two groups at once (docs/design/sharding.md).
//
// Each remove, move or patch that does becomes a *bundle*: a nested transaction of pieces (dtkv_piece.h).
// So does a recursive list, whose pieces are ordinary lists.
// The result is a transaction, which dtkv_split.h divides by its paths. When the replies have been joined,
// those of each bundle are folded into the one reply that the client expects.
//
// The result depends on what the groups have found, so the coordinator rewrites the request until that no
// longer changes it. The home's replicas repeat the last rewriting, so all of this is FROZEN.

#ifndef DTKV_SPREAD_H
#define DTKV_SPREAD_H

#include "dtkv/core/modules/cross/dtkv_split.h"
#include "dtkv/core/ops/dtkv_reach.h"

// Each operation can become a piece for every mount point.
enum { DTKV_SPREAD_BYTES_MAX = 8 << 20 };

// Zero it, and set the first four fields. It borrows the request's body.
typedef struct {
    uint32_t home;
    dt_buffer_t routes;   // The mount points above the request's paths, and those that it reaches.
    dt_buffer_t findings; // Of all parts.
    // The items of batches that one group has refused, so that the others must leave them out: a run of
    // their offsets in the request, each followed by the code.
    dt_buffer_t vetoes;

    uint16_t operation; // The result. It is 0 while the request has not been rewritten.
    dt_buffer_t body;
    dtkv_routes_t table;  // Of `routes`.
    bool renames_in_home; // A bundle renames a child of one of the home's directories.

    // Private.
    dt_buffer_t heirs; // The uint32_t ids of the groups that lose mount points.
    bool may_veto;     // It has a batch that is not atomic.
    uint16_t number;   // The client's operation behind the guards.
    uint64_t digest;   // That a patch expects.
    dt_buffer_t bundles, slots;
    dt_buffer_t found;   // The finding of each slot, as a msgpack_slice_t.
    dt_buffer_t detours; // The paths whose mount point an earlier operation removes.
} dtkv_spread_t;

void dtkv_spread_deinit (dtkv_spread_t *self);

// Rewrite a request, also again. False if that is impossible: it reaches too many mount points, is nested
// too deeply, or uses a path whose mount point a nested transaction may or may not have removed.
bool dtkv_spread_write (dtkv_spread_t *self, uint16_t operation, msgpack_slice_t body);

// The group of a path that points into `body`.
uint32_t dtkv_spread_group (const dtkv_spread_t *self, msgpack_slice_t path);

// Whether a group loses a mount point, and so takes over paths.
bool dtkv_spread_is_heir (const dtkv_spread_t *self, uint32_t group);

// Take the findings of the home's last trial, which are borrowed. False if they would change the result.
bool dtkv_spread_confirm (dtkv_spread_t *self, msgpack_slice_t findings);

// If the votes fail because of an item that may fail alone, add a veto for it and return true.
bool dtkv_spread_veto (dtkv_spread_t *self, const dtkv_split_t *split, const dtkv_vote_t *votes,
                       size_t parts, const uint8_t *outcome);

// As dtkv_split_join, for a request that may have been rewritten.
dtkv_joined_t dtkv_spread_join (const dtkv_spread_t *self, const dtkv_split_t *split,
                                const dtkv_vote_t *votes, size_t parts, const uint8_t *outcome,
                                bool may_refuse, dt_buffer_t *reply);

// --- for the files of this module ------------------------------------------------------------------

typedef struct {
    uint32_t block;      // Its number in the dtkv_split_t.
    uint32_t first, end; // Its slots.
    uint32_t items;      // Of a batch, or the most of a list's page.
    uint32_t bytes_max;  // Of a list's page.
    uint32_t path_bytes; // Of a list.
    uint16_t operation;
    bool is_atomic;
} dtkv_bundle_t;

typedef enum {
    DTKV_SLOT_SILENT,
    DTKV_SLOT_SHOWN,  // Its reply is that of the operation or item.
    DTKV_SLOT_CARGO,  // It finds keys that leave.
    DTKV_SLOT_DIGEST, // It finds a digest.
    DTKV_SLOT_RUN,    // It is a batch of consecutive items.
    DTKV_SLOT_PAGE, // It is a list. `item` is its route's position plus 1, or 0 at the list's path.
    DTKV_SLOT_VETOED, // It stands for an item whose pieces do not apply.
} dtkv_slot_kind_t;

// An operation in a bundle. Its position among all slots is the number of its piece.
typedef struct {
    dtkv_slot_kind_t kind;
    uint32_t item;   // The position of its first item in the batch or patch.
    uint32_t offset; // Of that item in the request, if it may be vetoed; otherwise 0.
    uint32_t code;   // Of the veto.
} dtkv_slot_t;

static inline const dtkv_slot_t *dtkv_spread_slot (const dtkv_spread_t *self, size_t at)
{
    return (const dtkv_slot_t *) (const void *) self->slots.data + at;
}

static inline uint32_t dtkv_spread_slots (const dtkv_spread_t *self)
{
    return (uint32_t) (self->slots.bytes / sizeof (dtkv_slot_t));
}

// Its data is NULL if there is none.
msgpack_slice_t dtkv_spread_found (const dtkv_spread_t *self, size_t slot);

// Enter a run of findings in `found`.
void dtkv_spread_note (dtkv_spread_t *self, msgpack_slice_t findings);

// Make one page of the results of a list's bundle. The cursor is at the first result.
void dtkv_spread_fold_pages (const dtkv_spread_t *self, const dtkv_bundle_t *bundle,
                             msgpack_cursor_t results, dt_buffer_t *reply);

#endif // DTKV_SPREAD_H
