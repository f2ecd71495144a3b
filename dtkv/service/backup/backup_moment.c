#include "dtkv/service/backup/backup_moment.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "base/dt_sorted.h"
#include "dtkv/core/modules/cross/dtkv_cross.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/migration/dtkv_step.h"
#include "raft/session/dtkv_helpers.h"

typedef struct backup_moment_group {
    backup_bounds_t bounds; // First, for dt_sorted.h.
    uint64_t end;
    uint64_t switch_index; // As in the state after the last entry that was seen.
    bool is_switched;      // Likewise: its departure is in that phase.
    size_t next_edge;      // The cut has dealt with the edges from this group before that one.
} s_group_t;

// An entry.
typedef struct {
    uint32_t group; // Its position in `groups`.
    uint64_t index;
} s_place_t;

// What an entry has done, or relies on.
typedef struct {
    enum s_deed { VOTED, DECIDED, SWITCHED, ATTACHED, REPOINTED } deed;
    uint64_t id;     // Of the transaction, or the attempt of the move.
    uint64_t ticket; // Of a vote.
    s_place_t place;
} s_fact_t;

typedef struct {
    s_place_t cause, effect;
} s_edge_t;

typedef struct {
    s_place_t decision;
    uint32_t group; // The id of the group that has to commit.
    uint64_t id, ticket, stamp, decided_index;
} s_part_t;

typedef struct {
    s_place_t switched;
    uint64_t switch_ms;
    uint64_t finish_index; // UINT64_MAX if that has not been seen.
} s_move_t;

#define ITEMS(buffer, type) ((type *) (void *) (buffer).data)
#define COUNT(buffer, type) ((buffer).bytes / sizeof (type))

void backup_moment_deinit (backup_moment_t *self)
{
    free (self->groups);
    dt_buffer_deinit (&self->causes);
    dt_buffer_deinit (&self->effects);
    dt_buffer_deinit (&self->parts);
    dt_buffer_deinit (&self->moves);
    *self = (backup_moment_t){0};
}

// --- watching the replay -------------------------------------------------------------------------

static s_place_t s_here (const backup_moment_t *self, const dtkv_store_t *store)
{
    return (s_place_t){(uint32_t) self->groups_count - 1, dtkv_store_log_index (store)};
}

static void s_note (const backup_moment_t *self, dt_buffer_t *facts, s_fact_t fact)
{
    if (fact.place.index > self->groups[fact.place.group].bounds.floor) {
        dt_buffer_append (facts, &fact, sizeof fact);
    }
}

static void s_note_parts (backup_moment_t *self, s_place_t place, const dtkv_hold_t *record)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (record->body.data, record->body.bytes);
    while (record->state == DTKV_HOLD_DECIDED && msgpack_cursor_left (&cursor) > 0) {
        s_part_t part = {place, .id = record->id, .stamp = record->stamp,
                         .decided_index = record->decided_index};
        part.group = (uint32_t) msgpack_cursor_uint (&cursor);
        part.ticket = msgpack_cursor_uint (&cursor);
        dt_buffer_append (&self->parts, &part, sizeof part);
    }
}

// A decision that the home has forgotten by then has been carried out everywhere.
static void s_see_floor (backup_moment_t *self, const dtkv_store_t *store)
{
    const dtkv_holds_t *holds = &dtkv_store_tree (store)->cross->holds;
    for (size_t at = 0; dtkv_holds_at (holds, at); at++) {
        s_note_parts (self, s_here (self, store), dtkv_holds_at (holds, at));
    }
}

static void s_see_decision (backup_moment_t *self, const dtkv_store_t *store,
                            const dtkv_cross_step_t *step)
{
    const s_place_t place = s_here (self, store);
    s_note (self, &self->causes, (s_fact_t){DECIDED, step->id, 0, place});
    msgpack_cursor_t cursor = dtkv_cursor_of (step->votes.data, step->votes.bytes);
    dtkv_vote_t vote;
    while (!dt_planted (DT_PLANTED_MOMENT_SPLITS_TRANSACTION) &&
           msgpack_cursor_left (&cursor) > 0 && dtkv_vote_read (&vote, &cursor)) {
        s_note (self, &self->effects, (s_fact_t){VOTED, step->id, vote.ticket, place});
    }
    const dtkv_hold_t *record = dtkv_holds_find (&dtkv_store_tree (store)->cross->holds, step->id);
    if (record) {
        s_note_parts (self, place, record);
    }
}

static void s_see_transaction (backup_moment_t *self, const dtkv_store_t *store,
                               const dt_entry_t *entry, const dt_buffer_t *reply)
{
    dtkv_cross_step_t step;
    dtkv_verdict_t verdict;
    if (!dtkv_cross_step_read (&step, (msgpack_slice_t){entry->payload, entry->payload_bytes}) ||
        !dtkv_verdict_read (&verdict, dtkv_slice_of (reply))) {
        return;
    }
    const s_place_t place = s_here (self, store);
    msgpack_cursor_t cursor = dtkv_cursor_of (verdict.vote.data, verdict.vote.bytes);
    dtkv_vote_t vote;
    if (step.kind == DTKV_CROSS_PREPARE && verdict.kind == DTKV_VERDICT_VOTED &&
        dtkv_vote_read (&vote, &cursor) && vote.ticket != 0) {
        s_note (self, &self->causes, (s_fact_t){VOTED, step.id, vote.ticket, place});
    } else if (step.kind == DTKV_CROSS_DECIDE && verdict.kind == DTKV_VERDICT_COMMITTED) {
        s_see_decision (self, store, &step);
    } else if (step.kind == DTKV_CROSS_COMMIT && verdict.kind == DTKV_VERDICT_COMMITTED) {
        s_note (self, &self->effects, (s_fact_t){DECIDED, step.id, 0, place});
    }
}

// The entry has changed who serves a path.
static void s_see_move (backup_moment_t *self, const dtkv_store_t *store, const dt_entry_t *entry)
{
    const s_place_t place = s_here (self, store);
    s_group_t *group = &self->groups[place.group];
    const dtkv_departure_t *departure = &dtkv_store_tree (store)->migration->departure;
    const bool was_switched = group->is_switched;
    group->is_switched = departure->phase == PROTOCOL_SUBTREE_SWITCHED;
    dtkv_step_t step;
    if (group->is_switched && !was_switched) {
        const s_move_t move = {place, entry->wall_ms, UINT64_MAX};
        dt_buffer_append (&self->moves, &move, sizeof move);
        s_note (self, &self->causes, (s_fact_t){SWITCHED, departure->attempt, 0, place});
    } else if (was_switched && !group->is_switched) {
        ITEMS (self->moves, s_move_t)[COUNT (self->moves, s_move_t) - 1].finish_index = place.index;
        s_note (self, &self->effects, (s_fact_t){ATTACHED, departure->attempt, 0, place});
        s_note (self, &self->effects, (s_fact_t){REPOINTED, departure->attempt, 0, place});
    } else if (entry->operation == DTKV_STEP &&
               dtkv_step_read (&step, (msgpack_slice_t){entry->payload, entry->payload_bytes})) {
        const bool attaches = step.kind == DTKV_STEP_ATTACH;
        s_note (self, &self->effects,
                (s_fact_t){attaches ? SWITCHED : ATTACHED, step.attempt, 0, place});
        s_note (self, &self->causes,
                (s_fact_t){attaches ? ATTACHED : REPOINTED, step.attempt, 0, place});
    }
}

void backup_moment_add (backup_moment_t *self, backup_bounds_t bounds, const dtkv_store_t *store)
{
    dt_assert (self->groups_count == 0 ||
               self->groups[self->groups_count - 1].bounds.id < bounds.id);
    dt_assert (dtkv_store_log_index (store) <= bounds.floor);
    s_group_t *group = dt_sorted_put (&self->groups, &self->groups_count, sizeof *group, bounds.id);
    *group = (s_group_t){.bounds = bounds,
                         .end = bounds.least,
                         .switch_index = dtkv_store_tree (store)->migration->switch_index};
    if (dtkv_store_log_index (store) == bounds.floor) {
        s_see_floor (self, store);
    }
}

void backup_moment_see (backup_moment_t *self, const dtkv_store_t *store, const dt_entry_t *entry,
                        const dt_buffer_t *reply)
{
    s_group_t *group = &self->groups[self->groups_count - 1];
    if (entry->index == group->end + 1 && backup_moment_admits (self, group->bounds, entry)) {
        group->end++;
    }
    if (entry->index == group->bounds.floor) {
        s_see_floor (self, store);
    } else if (entry->index > group->bounds.floor && entry->operation == DTKV_CROSS) {
        s_see_transaction (self, store, entry, reply);
    }
    const uint64_t switch_index = dtkv_store_tree (store)->migration->switch_index;
    if (switch_index != group->switch_index) {
        group->switch_index = switch_index;
        s_see_move (self, store, entry);
    }
}

// --- the cut -------------------------------------------------------------------------------------

static int s_order (uint64_t one, uint64_t other)
{
    return (one > other) - (one < other);
}

static int s_compare_facts (const void *one, const void *other)
{
    const s_fact_t *a = one, *b = other;
    return a->id != b->id       ? s_order (a->id, b->id)
           : a->deed != b->deed ? s_order (a->deed, b->deed)
                                : s_order (a->ticket, b->ticket);
}

// By the groups of their causes, and there the latest first.
static int s_compare_edges (const void *one, const void *other)
{
    const s_place_t *a = &((const s_edge_t *) one)->cause, *b = &((const s_edge_t *) other)->cause;
    return a->group != b->group ? s_order (a->group, b->group) : s_order (b->index, a->index);
}

static void s_sort (dt_buffer_t *items, size_t bytes, int (*compare) (const void *, const void *))
{
    if (items->bytes > 0) {
        qsort (items->data, items->bytes / bytes, bytes, compare);
    }
}

// A cause that was not seen is at or below a floor, or in a group that has been removed.
static void s_find_edges (backup_moment_t *self, dt_buffer_t *edges)
{
    s_sort (&self->causes, sizeof (s_fact_t), s_compare_facts);
    s_sort (&self->effects, sizeof (s_fact_t), s_compare_facts);
    const s_fact_t *causes = ITEMS (self->causes, s_fact_t);
    const size_t count = COUNT (self->causes, s_fact_t);
    for (size_t i = 0, first = 0; i < COUNT (self->effects, s_fact_t); i++) {
        const s_fact_t *effect = &ITEMS (self->effects, s_fact_t)[i];
        while (first < count && s_compare_facts (&causes[first], effect) < 0) {
            first++;
        }
        for (size_t at = first; at < count && s_compare_facts (&causes[at], effect) == 0; at++) {
            const s_edge_t edge = {causes[at].place, effect->place};
            dt_buffer_append (edges, &edge, sizeof edge);
        }
    }
    s_sort (edges, sizeof (s_edge_t), s_compare_edges);
}

static bool s_includes (const backup_moment_t *self, s_place_t place)
{
    return place.index <= self->groups[place.group].end;
}

// Leave out the effects of what is left out in one group. Returns whether there were any.
static bool s_drop_effects (backup_moment_t *self, uint32_t group, const dt_buffer_t *edges)
{
    bool has_dropped = false;
    for (size_t *at = &self->groups[group].next_edge; *at < COUNT (*edges, s_edge_t); ++*at) {
        const s_edge_t *edge = &ITEMS (*edges, s_edge_t)[*at];
        if (edge->cause.group > group ||
            (edge->cause.group == group && s_includes (self, edge->cause))) {
            break;
        }
        if (edge->cause.group == group && s_includes (self, edge->effect)) {
            self->groups[edge->effect.group].end = edge->effect.index - 1;
            has_dropped = true;
        }
    }
    return has_dropped;
}

bool backup_moment_cut (backup_moment_t *self, uint64_t *switch_ms)
{
    dt_buffer_t edges = {0};
    s_find_edges (self, &edges);
    for (bool has_dropped = true; has_dropped;) {
        has_dropped = false;
        for (uint32_t group = 0; group < self->groups_count; group++) {
            has_dropped |= s_drop_effects (self, group, &edges);
        }
    }
    dt_buffer_deinit (&edges);
    *switch_ms = UINT64_MAX;
    for (size_t i = 0; i < COUNT (self->moves, s_move_t); i++) {
        const s_move_t *move = &ITEMS (self->moves, s_move_t)[i];
        if (s_includes (self, move->switched) &&
            !s_includes (self, (s_place_t){move->switched.group, move->finish_index})) {
            *switch_ms = dtkv_least (*switch_ms, move->switch_ms);
        }
    }
    return *switch_ms == UINT64_MAX || dt_planted (DT_PLANTED_MOMENT_SPLITS_MOVE);
}

uint64_t backup_moment_end (const backup_moment_t *self, uint32_t group)
{
    const s_group_t *found =
        dt_sorted_find (self->groups, self->groups_count, sizeof *found, group);
    return found ? found->end : 0;
}

void backup_moment_finish (const backup_moment_t *self, uint32_t group, dtkv_store_t *store,
                           dt_entry_t *last)
{
    dt_buffer_t payload = {0}, reply = {0};
    for (size_t i = 0; i < COUNT (self->parts, s_part_t); i++) {
        const s_part_t *part = &ITEMS (self->parts, s_part_t)[i];
        const dtkv_hold_t *hold =
            dtkv_holds_find (&dtkv_store_tree (store)->cross->holds, part->id);
        if (part->group != group || !s_includes (self, part->decision) || !hold ||
            hold->ticket != part->ticket) {
            continue;
        }
        dt_buffer_clear (&payload);
        dt_buffer_clear (&reply);
        dtkv_cross_step_write (&(dtkv_cross_step_t){.kind = DTKV_CROSS_COMMIT,
                                                    .id = part->id,
                                                    .ticket = part->ticket,
                                                    .stamp = part->stamp,
                                                    .decided_index = part->decided_index},
                               &payload);
        const dt_entry_t commit = {.type = DT_ENTRY_COMMAND,
                                   .operation = DTKV_CROSS,
                                   .index = ++last->index,
                                   .term = last->term,
                                   .cluster_time_ms = last->cluster_time_ms,
                                   .wall_ms = self->time_ms,
                                   .payload = payload.data,
                                   .payload_bytes = (uint32_t) payload.bytes};
        (void) dtkv_store_apply (store, &commit, &reply, &(dtkv_outcome_t){0});
    }
    dt_buffer_deinit (&payload);
    dt_buffer_deinit (&reply);
}
