#include "dtkv/core/tree/dtkv_deadlines.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_temporary.h"
#include "raft/session/dtkv_path.h"

enum { HEAP_MIN = 16 };

static int s_compare_paths (const dtkv_node_t *a, const dtkv_node_t *b)
{
    if (a->parent == b->parent) {
        return dtkv_bytes_compare (dtkv_node_name (a), a->name_bytes, dtkv_node_name (b),
                                   b->name_bytes);
    }
    dt_buffer_t paths[2] = {{0}, {0}};
    dt_buffer_t keys[2] = {{0}, {0}};
    dtkv_node_path (a, &paths[0]);
    dtkv_node_path (b, &paths[1]);
    for (int i = 0; i < 2; i++) {
        dtkv_path_sort_key (paths[i].data, paths[i].bytes, &keys[i]);
    }
    int order = dtkv_bytes_compare (keys[0].data, keys[0].bytes, keys[1].data, keys[1].bytes);
    for (int i = 0; i < 2; i++) {
        dt_buffer_deinit (&paths[i]);
        dt_buffer_deinit (&keys[i]);
    }
    return order;
}

// The path decides among nodes that one entry created, because it is the same on every replica.
int dtkv_deadlines_compare_created (const dtkv_node_t *a, const dtkv_node_t *b)
{
    if (a->create_index != b->create_index) {
        return a->create_index < b->create_index ? -1 : 1;
    }
    return a == b ? 0 : s_compare_paths (a, b);
}

// Paths count only if both nodes are due.
static bool s_earlier (const dtkv_temporary_t *a, const dtkv_temporary_t *b)
{
    if (a->lifetime.deadline_ms != b->lifetime.deadline_ms) {
        return a->lifetime.deadline_ms < b->lifetime.deadline_ms;
    }
    return a->is_due && b->is_due ? dtkv_deadlines_compare_created (a->node, b->node) < 0
                                  : a->node->create_index < b->node->create_index;
}

static void s_set (dtkv_deadline_heap_t *heap, uint32_t slot, dtkv_temporary_t *temporary)
{
    heap->items[slot] = temporary;
    temporary->heap_slot = slot;
}

static void s_up (dtkv_deadline_heap_t *heap, dtkv_temporary_t *temporary)
{
    uint32_t slot = temporary->heap_slot;
    while (slot && s_earlier (temporary, heap->items[(slot - 1) / 2])) {
        s_set (heap, slot, heap->items[(slot - 1) / 2]);
        slot = (slot - 1) / 2;
    }
    s_set (heap, slot, temporary);
}

static void s_down (dtkv_deadline_heap_t *heap, dtkv_temporary_t *temporary)
{
    uint32_t slot = temporary->heap_slot;
    for (uint32_t child; (child = 2 * slot + 1) < heap->count; slot = child) {
        child += child + 1 < heap->count && s_earlier (heap->items[child + 1], heap->items[child]);
        if (!s_earlier (heap->items[child], temporary)) {
            break;
        }
        s_set (heap, slot, heap->items[child]);
    }
    s_set (heap, slot, temporary);
}

// The heap for the due records of a turn. An empty one is used again.
static uint16_t s_due_heap (dtkv_deadlines_t *self, uint32_t turn)
{
    uint32_t unused = self->due_heaps;
    for (uint32_t i = self->due_heaps; i-- > 0;) {
        if (self->due[i].turn == turn) {
            return (uint16_t) i;
        }
        unused = self->due[i].count == 0 ? i : unused;
    }
    if (unused == self->due_heaps) {
        self->due = dt_realloc (self->due, ++self->due_heaps * sizeof *self->due);
        self->due[unused] = (dtkv_deadline_heap_t){0};
    }
    dt_assert (unused < DTKV_TURNS);
    self->due[unused].turn = turn;
    return (uint16_t) unused;
}

static void s_insert (dtkv_deadlines_t *self, dtkv_temporary_t *temporary, bool is_due)
{
    temporary->due_heap = is_due ? s_due_heap (self, dtkv_deadlines_turn (temporary->node)) : 0;
    self->due_count += is_due;
    dtkv_deadline_heap_t *heap = is_due ? &self->due[temporary->due_heap] : &self->waiting;
    if (heap->count == heap->capacity) {
        heap->capacity = heap->capacity ? heap->capacity * 2 : HEAP_MIN;
        heap->items = dt_realloc (heap->items, heap->capacity * sizeof (dtkv_temporary_t *));
    }
    temporary->is_due = is_due;
    temporary->heap_slot = heap->count++;
    s_up (heap, temporary);
}

static dtkv_temporary_t *s_top (const dtkv_deadline_heap_t *heap)
{
    return heap->count ? heap->items[0] : NULL;
}

static dtkv_temporary_t *s_first_due (const dtkv_deadlines_t *self)
{
    dtkv_temporary_t *first = NULL;
    for (uint32_t i = 0; i < self->due_heaps; i++) {
        dtkv_temporary_t *top = s_top (&self->due[i]);
        first = top && (!first || s_earlier (top, first)) ? top : first;
    }
    return first;
}

void dtkv_deadlines_deinit (dtkv_deadlines_t *self)
{
    free (self->waiting.items);
    for (uint32_t i = 0; i < self->due_heaps; i++) {
        free (self->due[i].items);
    }
    free (self->due);
    *self = (dtkv_deadlines_t){0};
}

void dtkv_deadlines_add (dtkv_deadlines_t *self, dtkv_temporary_t *temporary)
{
    s_insert (self, temporary, false);
}

void dtkv_deadlines_remove (dtkv_deadlines_t *self, const dtkv_temporary_t *temporary)
{
    dtkv_deadline_heap_t *heap =
        temporary->is_due ? &self->due[temporary->due_heap] : &self->waiting;
    dtkv_temporary_t *last = heap->items[--heap->count];
    if (last != temporary) {
        s_set (heap, temporary->heap_slot, last);
        s_down (heap, last);
        s_up (heap, last);
    }
    self->due_count -= temporary->is_due;
    while (self->due_heaps > 1 && self->due[self->due_heaps - 1].count == 0) {
        free (self->due[--self->due_heaps].items);
    }
}

dtkv_temporary_t *dtkv_deadlines_at (const dtkv_deadlines_t *self, uint32_t position)
{
    if (position >= self->due_count) {
        return self->waiting.items[position - self->due_count];
    }
    const dtkv_deadline_heap_t *heap = self->due;
    for (; position >= heap->count; heap++) {
        position -= heap->count;
    }
    return heap->items[position];
}

uint64_t dtkv_deadlines_earliest_ms (const dtkv_deadlines_t *self)
{
    const dtkv_temporary_t *waiting = s_top (&self->waiting), *due = s_first_due (self);
    const dtkv_temporary_t *first = waiting && (!due || s_earlier (waiting, due)) ? waiting : due;
    return first ? first->lifetime.deadline_ms : UINT64_MAX;
}

dtkv_temporary_t *dtkv_deadlines_next (dtkv_deadlines_t *self, uint64_t until_ms, bool has_removed)
{
    for (;;) {
        dtkv_temporary_t *waiting = s_top (&self->waiting), *due = s_first_due (self);
        if (!waiting || waiting->lifetime.deadline_ms > until_ms ||
            (due && s_earlier (due, waiting))) {
            return due && due->lifetime.deadline_ms <= until_ms ? due : NULL;
        }
        if (has_removed && !dtkv_node_is_in_tree (waiting->node)) {
            return waiting;
        }
        dtkv_deadlines_make_due (self, waiting);
    }
}

dtkv_temporary_t *dtkv_deadlines_overdue (const dtkv_deadlines_t *self, uint64_t until_ms)
{
    dtkv_temporary_t *top = s_top (&self->waiting);
    return top && top->lifetime.deadline_ms <= until_ms ? top : NULL;
}

void dtkv_deadlines_make_due (dtkv_deadlines_t *self, dtkv_temporary_t *temporary)
{
    dtkv_deadlines_remove (self, temporary);
    s_insert (self, temporary, true);
}

dtkv_node_t *dtkv_deadlines_next_in_turn (const dtkv_deadlines_t *self, uint64_t until_ms,
                                          uint32_t turn)
{
    dt_assert (!dtkv_deadlines_overdue (self, until_ms));
    dtkv_node_t *next = NULL;
    for (uint32_t i = 0; i < self->due_heaps; i++) {
        const dtkv_temporary_t *top = s_top (&self->due[i]);
        if (!top || top->lifetime.deadline_ms > until_ms) {
            continue;
        }
        dt_assert (dtkv_deadlines_turn (top->node) == self->due[i].turn);
        if (!next || dtkv_deadlines_turns_until (top->node, turn) <
                         dtkv_deadlines_turns_until (next, turn)) {
            next = top->node;
        }
    }
    return next;
}

void dtkv_deadlines_forget_paths (dtkv_deadlines_t *self)
{
    for (uint32_t i = 0; i < self->due_heaps; i++) {
        while (self->due[i].count > 0) {
            s_insert (self, self->due[i].items[--self->due[i].count], false);
        }
    }
    self->due_count = 0;
}

static void s_check (const dtkv_deadline_heap_t *heap, bool is_due)
{
    for (uint32_t slot = 0; slot < heap->count; slot++) {
        const dtkv_temporary_t *temporary = heap->items[slot];
        dt_assert (temporary->heap_slot == slot);
        dt_assert (temporary->is_due == is_due);
        dt_assert (!is_due || dtkv_node_is_in_tree (temporary->node));
        dt_assert (slot == 0 || !s_earlier (temporary, heap->items[(slot - 1) / 2]));
    }
}

void dtkv_deadlines_check (const dtkv_deadlines_t *self)
{
    s_check (&self->waiting, false);
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->due_heaps; i++) {
        s_check (&self->due[i], true);
        count += self->due[i].count;
    }
    dt_assert (count == self->due_count);
}
