// dtkv_temporary - the tree's temporary nodes: by deadline, and by the session that owns them.
//
// A temporary node carries one of these records (dtkv_node.h); a permanent one pays nothing. This
// index holds those of the nodes in the tree and owns none of them.
//
// The nodes of a large removal (dtkv_removal.h) stay in the index until they are freed. The counts and
// functions here leave them out, unless they say otherwise.

#ifndef DTKV_TEMPORARY_H
#define DTKV_TEMPORARY_H

#include <stdbool.h>
#include <stdint.h>

#include "dtkv/core/tree/dtkv_deadlines.h"
#include "dtkv/core/tree/dtkv_node.h"

struct raft_pacer;

struct dtkv_temporary {
    dtkv_lifetime_t lifetime;
    uint64_t changed_index;   // entry that last changed the lifetime
    dtkv_node_t *node;        // whose it is; NULL: in no tree
    uint32_t heap_slot;       // Its position in a heap of dtkv_deadlines_t,
    bool is_due;              // whether that is one of the second heaps,
    uint16_t due_heap;        // and which.
    dtkv_temporary_t *before; // among those of the owner, in no order
    dtkv_temporary_t *behind;
};

// What one session owns.
typedef struct {
    uint64_t id; // 0: the slot is free
    dtkv_temporary_t *first;
    uint32_t count;   // Including removed nodes.
    uint32_t removed; // How many of them are removed. Valid only if `epoch` is that of the index.
    uint64_t epoch;
} dtkv_owner_t;

// Added to the deadline of a timer that was set for a time of day. The rest of that deadline is then
// in ms since 1970, and is compared with the wall time of entries instead of their cluster time.
#define DTKV_DEADLINE_WALL (UINT64_C (1) << 62)

static inline bool dtkv_deadline_is_wall (uint64_t deadline_ms)
{
    return deadline_ms / DTKV_DEADLINE_WALL == 1;
}

// Each kind has its own order of deadlines. Timers are apart, so that very many delay no lock.
typedef enum {
    DTKV_EXPIRY_KEYS,
    DTKV_EXPIRY_TIMERS,
    DTKV_EXPIRY_WALL_TIMERS,
    DTKV_EXPIRY_KINDS,
} dtkv_expiry_t;

// The node must be temporary.
static inline dtkv_expiry_t dtkv_node_expiry (const dtkv_node_t *node)
{
    if (!(node->flags & DTKV_NODE_TOPIC)) {
        return DTKV_EXPIRY_KEYS;
    }
    return dtkv_deadline_is_wall (dtkv_node_temporary (node)->lifetime.deadline_ms)
               ? DTKV_EXPIRY_WALL_TIMERS
               : DTKV_EXPIRY_TIMERS;
}

// Whether a node is a timer that repeats. Its value then begins with a bin, and not with an array.
static inline bool dtkv_node_is_schedule (const dtkv_node_t *node)
{
    return node->flags == (DTKV_NODE_TOPIC | DTKV_NODE_TEMPORARY) && node->value_bytes > 0 &&
           (*dtkv_node_value (node) == 0xc4 || *dtkv_node_value (node) == 0xc5);
}

typedef struct {
    dtkv_deadlines_t deadlines[DTKV_EXPIRY_KINDS];
    uint64_t epoch; // Rises whenever a large removal is made or taken back.
    uint32_t count;
    uint32_t directories;     // Temporary ones, including those that are removed.
    uint32_t contenders;      // of locks
    uint32_t attached;        // that are everybody's to change
    dtkv_owner_t *owners;     // owned: open addressing by id; NULL: nothing was ever owned
    uint32_t owners_capacity; // power of 2
    uint32_t owners_count;
    bool had_schedule; // It is true while there is one, and may stay so afterwards.
} dtkv_temporaries_t;

// put_attached can make a key temporary that is already below a temporary directory. No other node
// there can end by itself.
static inline bool dtkv_temporary_may_nest (const dtkv_node_t *node)
{
    return !dtkv_node_is_temporary (node) || (node->flags & ~DTKV_NODE_ATTACHED) == DTKV_NODE_TEMPORARY;
}

// A zeroed index is an empty one. The nodes outlive it.
void dtkv_temporaries_deinit (dtkv_temporaries_t *self);

// Add a temporary node that was linked into the tree; take it out, before it is unlinked or its
// lifetime changes.
void dtkv_temporaries_add (dtkv_temporaries_t *self, dtkv_node_t *node);
void dtkv_temporaries_remove (dtkv_temporaries_t *self, dtkv_node_t *node);

// Add the sums of a large removal to the counts: negated when it is made, and as they are when it is
// taken back.
void dtkv_temporaries_count_many (dtkv_temporaries_t *self, dtkv_sums_t sums);

// Take out a node of a large removal that will not be taken back, if it is still in the index.
void dtkv_temporaries_purge (dtkv_temporaries_t *self, dtkv_node_t *node);

// Whether the node of a record in the index has not been removed.
bool dtkv_temporaries_is_in_tree (const dtkv_temporaries_t *self, const dtkv_temporary_t *temporary);

// Forget all nodes without a visit. Their records must have `node` set to NULL before they are freed.
void dtkv_temporaries_abandon (dtkv_temporaries_t *self);

// Purge a few removed nodes if they have the earliest deadlines, so that these rarely cause a CLOCK
// entry. Not during a transaction.
void dtkv_temporaries_purge_earliest (dtkv_temporaries_t *self);

// No node expires before this cluster time, apart from timers for a time of day. It may be the deadline
// of a removed node.
uint64_t dtkv_temporaries_due_ms (const dtkv_temporaries_t *self);

// The same for those timers, in ms since 1970.
uint64_t dtkv_temporaries_wall_due_ms (const dtkv_temporaries_t *self);

// The node that expires first, or NULL if none does by `until_ms`. Not during a transaction. The work
// is charged to `pacer`, which may be NULL. It looks only at the nodes of one kind.
dtkv_node_t *dtkv_temporaries_first_due (dtkv_temporaries_t *self, dtkv_expiry_t kind, uint64_t until_ms,
                                         struct raft_pacer *pacer);

// The same among the timers of one writer: the next from `turn` on that has one due (dtkv_deadlines.h).
dtkv_node_t *dtkv_temporaries_due_in_turn (dtkv_temporaries_t *self, dtkv_expiry_t kind,
                                           uint64_t until_ms, struct raft_pacer *pacer,
                                           uint32_t turn);

// How many nodes a session owns. After a large removal, the first call has to visit them.
uint32_t dtkv_temporaries_owned (const dtkv_temporaries_t *self, uint64_t id);

// Whether it owns at least `count` nodes, which rarely needs a visit.
bool dtkv_temporaries_owns_at_least (const dtkv_temporaries_t *self, uint64_t owner, uint32_t count);

// The node that a session owns directly in a directory, a lock: there is one at most. NULL: none.
dtkv_node_t *dtkv_temporaries_find (const dtkv_temporaries_t *self, uint64_t owner,
                                    const dtkv_directory_t *lock);

// The first of what a session owns, and the one after another, in no order. NULL at the end.
const dtkv_temporary_t *dtkv_temporaries_of (const dtkv_temporaries_t *self, uint64_t owner);
const dtkv_temporary_t *dtkv_temporaries_next (const dtkv_temporaries_t *self,
                                               const dtkv_temporary_t *owned);

// Fill `nodes` with all that a session owns, in order of create index and path.
void dtkv_temporaries_list (const dtkv_temporaries_t *self, uint64_t owner, dtkv_node_t **nodes);

// Assert the whole invariant, and that each node is temporary.
void dtkv_temporaries_check (const dtkv_temporaries_t *self);

#endif // DTKV_TEMPORARY_H
