// dtkv_deadlines - the order in which temporary nodes expire: by deadline, create index and path.
//
// A node that was removed with many others stays here until it is freed (dtkv_sweep.h), and has no path
// meanwhile. The main heap therefore ignores paths. Nodes move to a second heap, which also compares
// paths, only when they are next to expire. Each writer has its own second heap, so that writers can
// take turns.

#ifndef DTKV_DEADLINES_H
#define DTKV_DEADLINES_H

#include "dtkv/core/tree/dtkv_node.h"

typedef struct {
    dtkv_temporary_t **items; // Owned binary heap.
    uint32_t count;
    uint32_t capacity;
    uint32_t turn; // In a heap of due records, what dtkv_deadlines_turn returns for each.
} dtkv_deadline_heap_t;

// All zero is empty. It owns none of the records.
typedef struct {
    dtkv_deadline_heap_t waiting;
    dtkv_deadline_heap_t *due; // Owned, in no order. All their records are in the tree.
    uint32_t due_heaps;
    uint32_t due_count; // Of those records.
} dtkv_deadlines_t;

void dtkv_deadlines_deinit (dtkv_deadlines_t *self);

void dtkv_deadlines_add (dtkv_deadlines_t *self, dtkv_temporary_t *temporary);
void dtkv_deadlines_remove (dtkv_deadlines_t *self, const dtkv_temporary_t *temporary);

static inline uint32_t dtkv_deadlines_count (const dtkv_deadlines_t *self)
{
    return self->waiting.count + self->due_count;
}

// The record at a position below the count. Positions follow no order.
dtkv_temporary_t *dtkv_deadlines_at (const dtkv_deadlines_t *self, uint32_t position);

// The earliest deadline, or UINT64_MAX if there is none.
uint64_t dtkv_deadlines_earliest_ms (const dtkv_deadlines_t *self);

// The record that expires first, or NULL if no deadline is at or before `until_ms`. If `has_removed` is
// set, it may instead return that of a removed node, which the caller takes out before it asks again.
dtkv_temporary_t *dtkv_deadlines_next (dtkv_deadlines_t *self, uint64_t until_ms, bool has_removed);

// FROZEN. Writers take turns round a ring of this size, which bounds the number of heaps.
enum { DTKV_TURNS = 4093 };

static inline uint32_t dtkv_deadlines_turn (const dtkv_node_t *node)
{
    return (uint32_t) (node->writer % DTKV_TURNS);
}

static inline uint32_t dtkv_deadlines_turns_until (const dtkv_node_t *node, uint32_t turn)
{
    return (dtkv_deadlines_turn (node) + DTKV_TURNS - turn) % DTKV_TURNS;
}

// A record of the main heap that is due, or NULL. The caller takes it out, or makes it due.
dtkv_temporary_t *dtkv_deadlines_overdue (const dtkv_deadlines_t *self, uint64_t until_ms);
void dtkv_deadlines_make_due (dtkv_deadlines_t *self, dtkv_temporary_t *temporary);

// Once none is left: the first due node of the next writer from `turn` on that has one; or NULL.
dtkv_node_t *dtkv_deadlines_next_in_turn (const dtkv_deadlines_t *self, uint64_t until_ms,
                                          uint32_t turn);

// Call this when nodes lose their paths without being taken out.
void dtkv_deadlines_forget_paths (dtkv_deadlines_t *self);

// Order two nodes of the tree by create index, and then by path.
int dtkv_deadlines_compare_created (const dtkv_node_t *a, const dtkv_node_t *b);

// Assert the whole invariant.
void dtkv_deadlines_check (const dtkv_deadlines_t *self);

#endif // DTKV_DEADLINES_H
