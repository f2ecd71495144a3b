#include "dtkv/core/tree/dtkv_temporary.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_cost.h"

enum { OWNERS_MIN = 16, PURGED_AT_ONCE = 32 };

static uint32_t s_records (const dtkv_temporaries_t *self)
{
    uint32_t count = 0;
    for (int kind = 0; kind < DTKV_EXPIRY_KINDS; kind++) {
        count += dtkv_deadlines_count (&self->deadlines[kind]);
    }
    return count;
}

static dtkv_temporary_t *s_record_at (const dtkv_temporaries_t *self, uint32_t position)
{
    const dtkv_deadlines_t *deadlines = self->deadlines;
    while (position >= dtkv_deadlines_count (deadlines)) {
        position -= dtkv_deadlines_count (deadlines++);
    }
    return dtkv_deadlines_at (deadlines, position);
}

void dtkv_temporaries_deinit (dtkv_temporaries_t *self)
{
    for (uint32_t i = 0; i < s_records (self); i++) {
        s_record_at (self, i)->node = NULL;
    }
    dtkv_temporaries_abandon (self);
}

void dtkv_temporaries_abandon (dtkv_temporaries_t *self)
{
    for (int kind = 0; kind < DTKV_EXPIRY_KINDS; kind++) {
        dtkv_deadlines_deinit (&self->deadlines[kind]);
    }
    free (self->owners);
    *self = (dtkv_temporaries_t){0};
}

static bool s_has_removed (const dtkv_temporaries_t *self)
{
    return s_records (self) > self->count;
}

bool dtkv_temporaries_is_in_tree (const dtkv_temporaries_t *self, const dtkv_temporary_t *temporary)
{
    return !s_has_removed (self) || dtkv_node_is_in_tree (temporary->node);
}

// Owners.

static uint32_t s_home (const dtkv_temporaries_t *self, uint64_t id)
{
    return (uint32_t) dt_hash_mix (id) & (self->owners_capacity - 1);
}

static dtkv_owner_t *s_owner (const dtkv_temporaries_t *self, uint64_t id)
{
    uint32_t slot = s_home (self, id);
    while (self->owners[slot].id && self->owners[slot].id != id) {
        slot = (slot + 1) & (self->owners_capacity - 1);
    }
    return &self->owners[slot];
}

static void s_owners_grow (dtkv_temporaries_t *self)
{
    dtkv_owner_t *old = self->owners;
    uint32_t old_capacity = self->owners_capacity;
    self->owners_capacity = old_capacity ? old_capacity * 2 : OWNERS_MIN;
    self->owners = dt_zalloc (self->owners_capacity, sizeof self->owners[0]);
    for (uint32_t i = 0; i < old_capacity; i++) {
        if (old[i].id) {
            *s_owner (self, old[i].id) = old[i];
        }
    }
    free (old);
}

static void s_owner_add (dtkv_temporaries_t *self, dtkv_temporary_t *temporary)
{
    if ((self->owners_count + 1) * 2 > self->owners_capacity) {
        s_owners_grow (self);
    }
    dtkv_owner_t *owner = s_owner (self, temporary->lifetime.owner);
    if (!owner->id) {
        owner->id = temporary->lifetime.owner;
        self->owners_count++;
    }
    temporary->before = NULL;
    temporary->behind = owner->first;
    if (owner->first) {
        owner->first->before = temporary;
    }
    owner->first = temporary;
    owner->count++;
}

// Free the slot of an owner that owns nothing any more; those behind it close the gap.
static void s_owner_free (dtkv_temporaries_t *self, dtkv_owner_t *owner)
{
    uint32_t mask = self->owners_capacity - 1;
    uint32_t hole = (uint32_t) (owner - self->owners);
    for (uint32_t slot = (hole + 1) & mask; self->owners[slot].id; slot = (slot + 1) & mask) {
        uint32_t home = s_home (self, self->owners[slot].id);
        if (((slot - home) & mask) >= ((slot - hole) & mask)) {
            self->owners[hole] = self->owners[slot];
            hole = slot;
        }
    }
    self->owners[hole] = (dtkv_owner_t){0};
    self->owners_count--;
}

static void s_owner_remove (dtkv_temporaries_t *self, dtkv_temporary_t *temporary)
{
    dtkv_owner_t *owner = s_owner (self, temporary->lifetime.owner);
    *(temporary->before ? &temporary->before->behind : &owner->first) = temporary->behind;
    if (temporary->behind) {
        temporary->behind->before = temporary->before;
    }
    temporary->before = temporary->behind = NULL;
    if (--owner->count == 0) {
        s_owner_free (self, owner);
    }
}

// The whole.

static void s_count (dtkv_temporaries_t *self, dtkv_sums_t sums)
{
    self->count += sums.temporaries;
    self->contenders += sums.contenders;
    self->attached += sums.attached;
}

void dtkv_temporaries_add (dtkv_temporaries_t *self, dtkv_node_t *node)
{
    self->had_schedule |= dtkv_node_is_schedule (node);
    dtkv_temporary_t *temporary = dtkv_node_temporary (node);
    temporary->node = node;
    dtkv_deadlines_add (&self->deadlines[dtkv_node_expiry (node)], temporary);
    self->directories += dtkv_node_is_directory (node);
    s_count (self, dtkv_sums_of_temporary (node));
    if (temporary->lifetime.owner) {
        s_owner_add (self, temporary);
    }
}

static void s_take_out (dtkv_temporaries_t *self, dtkv_node_t *node)
{
    dtkv_temporary_t *temporary = dtkv_node_temporary (node);
    dt_assert (temporary->node == node);
    if (temporary->lifetime.owner) {
        s_owner_remove (self, temporary);
    }
    dtkv_deadlines_remove (&self->deadlines[dtkv_node_expiry (node)], temporary);
    self->directories -= dtkv_node_is_directory (node);
    temporary->node = NULL;
}

void dtkv_temporaries_remove (dtkv_temporaries_t *self, dtkv_node_t *node)
{
    s_take_out (self, node);
    s_count (self, dtkv_sums_negate (dtkv_sums_of_temporary (node)));
}

void dtkv_temporaries_count_many (dtkv_temporaries_t *self, dtkv_sums_t sums)
{
    if (sums.temporaries != 0) {
        s_count (self, sums);
        self->epoch++;
        for (int kind = 0; kind < DTKV_EXPIRY_KINDS; kind++) {
            dtkv_deadlines_forget_paths (&self->deadlines[kind]);
        }
    }
}

void dtkv_temporaries_purge (dtkv_temporaries_t *self, dtkv_node_t *node)
{
    const dtkv_temporary_t *temporary = dtkv_node_temporary (node);
    if (temporary->node) {
        if (temporary->lifetime.owner) {
            s_owner (self, temporary->lifetime.owner)->removed--;
        }
        s_take_out (self, node);
    }
}

void dtkv_temporaries_purge_earliest (dtkv_temporaries_t *self)
{
    for (int i = 0; i < PURGED_AT_ONCE && self->count > 0 && s_has_removed (self); i++) {
        const dtkv_deadline_heap_t *heap = &self->deadlines[DTKV_EXPIRY_KEYS].waiting;
        dtkv_node_t *node = heap->count > 0 ? heap->items[0]->node : NULL;
        if (!node || dtkv_node_is_in_tree (node)) {
            return;
        }
        dtkv_temporaries_purge (self, node);
    }
}

uint64_t dtkv_temporaries_due_ms (const dtkv_temporaries_t *self)
{
    if (self->count == 0) {
        return UINT64_MAX;
    }
    const uint64_t others_ms = dtkv_deadlines_earliest_ms (&self->deadlines[DTKV_EXPIRY_KEYS]);
    const uint64_t timers_ms = dtkv_deadlines_earliest_ms (&self->deadlines[DTKV_EXPIRY_TIMERS]);
    return others_ms < timers_ms ? others_ms : timers_ms;
}

uint64_t dtkv_temporaries_wall_due_ms (const dtkv_temporaries_t *self)
{
    const uint64_t due_ms = dtkv_deadlines_earliest_ms (&self->deadlines[DTKV_EXPIRY_WALL_TIMERS]);
    return self->count == 0 || due_ms == UINT64_MAX ? UINT64_MAX : due_ms - DTKV_DEADLINE_WALL;
}

dtkv_node_t *dtkv_temporaries_first_due (dtkv_temporaries_t *self, dtkv_expiry_t kind, uint64_t until_ms,
                                         raft_pacer_t *pacer)
{
    while (self->count > 0) {
        const dtkv_temporary_t *first =
            dtkv_deadlines_next (&self->deadlines[kind], until_ms, s_has_removed (self));
        if (!first || first->is_due) {
            return first ? first->node : NULL;
        }
        dtkv_temporaries_purge (self, first->node);
        raft_pacer_charge (pacer, DTKV_COST_NODE_NS);
    }
    return NULL;
}

dtkv_node_t *dtkv_temporaries_due_in_turn (dtkv_temporaries_t *self, dtkv_expiry_t kind,
                                           uint64_t until_ms, raft_pacer_t *pacer, uint32_t turn)
{
    dtkv_deadlines_t *deadlines = &self->deadlines[kind];
    for (dtkv_temporary_t *next; (next = dtkv_deadlines_overdue (deadlines, until_ms));) {
        if (dtkv_temporaries_is_in_tree (self, next)) {
            dtkv_deadlines_make_due (deadlines, next);
        } else {
            dtkv_temporaries_purge (self, next->node);
        }
        raft_pacer_charge (pacer, DTKV_COST_NODE_NS);
    }
    return dtkv_deadlines_next_in_turn (deadlines, until_ms, turn);
}

uint32_t dtkv_temporaries_owned (const dtkv_temporaries_t *self, uint64_t id)
{
    dtkv_owner_t *owner = self->owners_count ? s_owner (self, id) : NULL;
    if (!owner || !owner->id) {
        return 0;
    }
    if (!s_has_removed (self)) {
        return owner->count;
    }
    if (owner->epoch != self->epoch) {
        owner->epoch = self->epoch;
        owner->removed = 0;
        for (const dtkv_temporary_t *at = owner->first; at; at = at->behind) {
            owner->removed += !dtkv_node_is_in_tree (at->node);
        }
    }
    return owner->count - owner->removed;
}

bool dtkv_temporaries_owns_at_least (const dtkv_temporaries_t *self, uint64_t owner, uint32_t count)
{
    const uint32_t at_most = self->owners_count ? s_owner (self, owner)->count : 0;
    return at_most >= count && dtkv_temporaries_owned (self, owner) >= count;
}

static const dtkv_temporary_t *s_skip_removed (const dtkv_temporaries_t *self,
                                               const dtkv_temporary_t *at)
{
    while (at && !dtkv_temporaries_is_in_tree (self, at)) {
        at = at->behind;
    }
    return at;
}

const dtkv_temporary_t *dtkv_temporaries_of (const dtkv_temporaries_t *self, uint64_t owner)
{
    return self->owners_count ? s_skip_removed (self, s_owner (self, owner)->first) : NULL;
}

const dtkv_temporary_t *dtkv_temporaries_next (const dtkv_temporaries_t *self,
                                               const dtkv_temporary_t *owned)
{
    return s_skip_removed (self, owned->behind);
}

dtkv_node_t *dtkv_temporaries_find (const dtkv_temporaries_t *self, uint64_t owner,
                                    const dtkv_directory_t *lock)
{
    if (self->owners_count == 0) {
        return NULL;
    }
    for (dtkv_temporary_t *at = s_owner (self, owner)->first; at; at = at->behind) {
        if (at->node->parent == lock && dtkv_temporaries_is_in_tree (self, at)) {
            return at->node;
        }
    }
    return NULL;
}

static int s_compare_slots (const void *a, const void *b)
{
    return dtkv_deadlines_compare_created (*(dtkv_node_t *const *) a, *(dtkv_node_t *const *) b);
}

void dtkv_temporaries_list (const dtkv_temporaries_t *self, uint64_t owner, dtkv_node_t **nodes)
{
    size_t count = 0;
    for (const dtkv_temporary_t *at = dtkv_temporaries_of (self, owner); at;
         at = dtkv_temporaries_next (self, at)) {
        nodes[count++] = at->node;
    }
    qsort (nodes, count, sizeof nodes[0], s_compare_slots);
}

void dtkv_temporaries_check (const dtkv_temporaries_t *self)
{
    uint32_t directories = 0;
    uint32_t contenders = 0;
    uint32_t attached = 0;
    uint32_t owned = 0;
    uint32_t in_tree = 0;
    for (int kind = 0; kind < DTKV_EXPIRY_KINDS; kind++) {
        dtkv_deadlines_check (&self->deadlines[kind]);
    }
    for (uint32_t i = 0; i < s_records (self); i++) {
        const dtkv_temporary_t *temporary = s_record_at (self, i);
        const bool is_in_tree = dtkv_node_is_in_tree (temporary->node);
        in_tree += is_in_tree;
        dt_assert (dtkv_node_temporary (temporary->node) == temporary);
        dt_assert (temporary->lifetime.owner || temporary->lifetime.ttl_ms);
        dt_assert (temporary->lifetime.ttl_ms || temporary->lifetime.deadline_ms == UINT64_MAX);
        directories += dtkv_node_is_directory (temporary->node);
        contenders += is_in_tree && (temporary->node->flags & DTKV_NODE_LOCK);
        attached += is_in_tree && dtkv_node_is_attached (temporary->node);
        dt_assert (dtkv_node_is_attached (temporary->node) == temporary->lifetime.attached);
        dt_assert (!temporary->lifetime.attached || temporary->lifetime.owner);
        owned += temporary->lifetime.owner != 0;
    }
    dt_assert (in_tree == self->count);
    dt_assert (directories == self->directories);
    dt_assert (contenders == self->contenders);
    dt_assert (attached == self->attached);
    uint32_t owners = 0;
    for (uint32_t slot = 0; slot < self->owners_capacity; slot++) {
        const dtkv_owner_t *owner = &self->owners[slot];
        uint32_t count = 0;
        uint32_t removed = 0;
        for (const dtkv_temporary_t *at = owner->first; at; at = at->behind) {
            dt_assert (at->lifetime.owner == owner->id);
            count++;
            removed += !dtkv_node_is_in_tree (at->node);
        }
        dt_assert (owner->epoch != self->epoch || owner->removed == removed);
        dt_assert (count == owner->count);
        dt_assert ((owner->id != 0) == (count > 0));
        owners += owner->id != 0;
        owned -= count;
    }
    dt_assert (owners == self->owners_count);
    dt_assert (owned == 0);
}
