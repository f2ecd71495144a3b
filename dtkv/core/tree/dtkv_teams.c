#include "dtkv/core/tree/dtkv_teams.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_types.h"

enum {
    TEAM_RIGHTS = PROTOCOL_RIGHT_READ | PROTOCOL_RIGHT_WRITE | PROTOCOL_RIGHT_CREATE,
    EXPIRY_EVERY_MS = 1000,
};

// A buffer of pointers to teams.
typedef struct {
    dtkv_team_t **at, **end;
} s_list_t;

static s_list_t s_list (const dt_buffer_t *buffer)
{
    dtkv_team_t **teams = (dtkv_team_t **) (void *) buffer->data;
    return (s_list_t){teams, teams ? teams + buffer->bytes / sizeof (void *) : nullptr};
}

static dtkv_team_t *s_next (s_list_t *list)
{
    return list->at != list->end ? *list->at++ : nullptr;
}

static void s_append (dt_buffer_t *buffer, dtkv_team_t *team)
{
    dt_buffer_append (buffer, (const void *) &team, sizeof (void *));
}

dtkv_teams_t *dtkv_teams_new (dtkv_tree_t *tree, dtkv_teams_budget_t *budget,
                              const raft_memory_t *memory)
{
    dtkv_teams_t *self = tree->teams = dt_zalloc (1, sizeof *self);
    self->tree = tree;
    self->space = (dtkv_team_space_t){tree, budget, memory};
    return self;
}

static void s_remove (dtkv_teams_t *self, size_t at)
{
    dtkv_team_t *team = dt_ranked_remove (&self->items, at);
    dtkv_team_destroy (&team, &self->space);
    dtkv_tree_listen (self->tree, DTKV_MODULES, dtkv_teams_exist (self));
}

void dtkv_teams_destroy (dtkv_teams_t **self_p)
{
    dtkv_teams_t *self = *self_p;
    if (!self) {
        return;
    }
    while (dtkv_teams_exist (self)) {
        s_remove (self, 0);
    }
    dtkv_access_map_release (&self->rules);
    dtkv_switches_deinit (&self->switches);
    dt_buffer_deinit (&self->found);
    dt_buffer_deinit (&self->events);
    dt_buffer_deinit (&self->touched);
    free (self);
    *self_p = nullptr;
}

dtkv_team_t *dtkv_teams_add (dtkv_teams_t *self, msgpack_slice_t path, dtkv_dated_t start)
{
    void *last;
    const size_t at = dtkv_by_path_through (&self->items, path.data, path.bytes, &last);
    dtkv_team_t *team = last;
    if (!team || dtkv_bytes_compare (team->path, team->path_bytes, path.data, path.bytes) != 0) {
        team = dtkv_team_new (path, start);
        dt_ranked_insert (&self->items, at, team);
        dtkv_tree_listen (self->tree, DTKV_MODULES, true);
    }
    return team;
}

// --- which teams a path concerns -----------------------------------------------------------------

static msgpack_slice_t s_parent (msgpack_slice_t path)
{
    const uint8_t *dot = memrchr (path.data, '.', path.bytes);
    return (msgpack_slice_t){path.data, dot ? (size_t) (dot - path.data) : 0};
}

// Teams may be nested. If the one before a path does not contain it, only one above both can.
static void s_find_above (dtkv_teams_t *self, msgpack_slice_t path)
{
    void *last;
    while (path.bytes > 0 && dtkv_by_path_through (&self->items, path.data, path.bytes, &last)) {
        dtkv_team_t *team = last;
        if (dtkv_path_is_below (path.data, path.bytes, team->path, team->path_bytes)) {
            s_append (&self->found, team);
            path.bytes = team->path_bytes;
        }
        do {
            path = s_parent (path);
        } while (!dtkv_path_is_below (team->path, team->path_bytes, path.data, path.bytes));
    }
}

static void s_find_below (dtkv_teams_t *self, msgpack_slice_t path)
{
    for (size_t at = dtkv_by_path_through (&self->items, path.data, path.bytes, nullptr);; at++) {
        dtkv_team_t *team = dt_ranked_at (&self->items, at);
        if (!team || !dtkv_path_is_below (team->path, team->path_bytes, path.data, path.bytes)) {
            return;
        }
        s_append (&self->found, team);
    }
}

// As in dtkv_focus.h, a team needs the directories above its own, and their types.
static s_list_t s_find (dtkv_teams_t *self, msgpack_slice_t path)
{
    dt_buffer_clear (&self->found);
    s_find_above (self, path);
    s_find_below (self, protocol_types_is_path (path.data, path.bytes) ? s_parent (path) : path);
    return s_list (&self->found);
}

// --- recording -----------------------------------------------------------------------------------

void dtkv_teams_begin (dtkv_teams_t *self, msgpack_slice_t path, const dtkv_node_t *before)
{
    s_list_t found = s_find (self, path);
    for (dtkv_team_t *team; (team = s_next (&found));) {
        if (!dtkv_team_has_overflowed (team)) {
            dtkv_history_begin (&dtkv_team_history (team, &self->space)->events, path.data,
                                path.bytes, before);
        }
    }
}

void dtkv_teams_end (dtkv_teams_t *self, uint64_t index, const dtkv_node_t *after)
{
    s_list_t found = s_list (&self->found);
    for (dtkv_team_t *team; (team = s_next (&found));) {
        if (!team->history->events.recording) {
            continue;
        }
        const size_t bytes = dtkv_history_end (&team->history->events, index, after);
        team->history->entry_bytes += bytes;
        team->history->entry_index = index;
        s_append (&self->events, team);
        if (self->tree->undo) {
            self->tree->undo->team_events++;
        }
        raft_pacer_charge (self->tree->pacer, dtkv_cost_of_item (bytes));
    }
}

static void s_record (dtkv_teams_t *self, const dtkv_notice_t *notice, msgpack_slice_t path,
                      const dtkv_node_t *node)
{
    const bool is_new = notice->kind == DTKV_TREE_CREATED;
    dtkv_teams_begin (self, path, is_new ? nullptr : node);
    dtkv_teams_end (self, notice->index, is_new ? node : nullptr);
}

// Whether a team that a path concerns may still record what is below it.
static bool s_wants_below (dtkv_teams_t *self, msgpack_slice_t path)
{
    s_list_t found = s_find (self, path);
    dtkv_team_t *team;
    while ((team = s_next (&found)) && dtkv_team_has_overflowed (team)) {
    }
    return team != nullptr;
}

static void s_record_span (dtkv_teams_t *self, const dtkv_notice_t *notice, msgpack_slice_t top)
{
    dt_buffer_t path = {};
    dt_buffer_append (&path, top.data, top.bytes);
    dt_buffer_append (&path, ".", top.bytes > 0);
    const size_t name_at = path.bytes;
    for (dtkv_range_span_t span = *notice->span; span.values > 0 && s_wants_below (self, top);) {
        const dtkv_node_t *node =
            dtkv_range_span_take (&span, &dtkv_node_directory (notice->node)->children);
        path.bytes = name_at;
        dt_buffer_append (&path, dtkv_node_name (node), node->name_bytes);
        s_record (self, notice, dtkv_slice_of (&path), node);
        raft_pacer_charge (self->tree->pacer, DTKV_COST_VISIT_NS);
    }
    dt_buffer_deinit (&path);
}

static void s_record_subtree (dtkv_teams_t *self, const dtkv_notice_t *notice, msgpack_slice_t top)
{
    s_record (self, notice, top, notice->node);
    if (dtkv_node_subtree_nodes (notice->node) == 1) {
        return;
    }
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (notice->node), top.data, top.bytes);
    for (const dtkv_node_t *node; s_wants_below (self, top) && (node = dtkv_walk_next (&walk));) {
        s_record (self, notice, dtkv_slice_of (&walk.path), node);
        raft_pacer_charge (self->tree->pacer, DTKV_COST_VISIT_NS);
    }
    dtkv_walk_deinit (&walk);
}

void dtkv_teams_listen (dtkv_teams_t *self, const dtkv_notice_t *notice)
{
    if (notice->kind == DTKV_TREE_CREATED || notice->kind == DTKV_TREE_REMOVING) {
        const msgpack_slice_t top = {notice->path->data, notice->path->bytes};
        (notice->span ? s_record_span : s_record_subtree) (self, notice, top);
    }
}

void dtkv_teams_note_rename (dtkv_teams_t *self, uint64_t index, msgpack_slice_t from,
                             msgpack_slice_t to)
{
    for (int end = 0; end < 2; end++) { // A second row for the same position replaces the first.
        s_list_t found = s_find (self, end ? to : from);
        for (dtkv_team_t *team; (team = s_next (&found));) {
            dtkv_history_t *events = &dtkv_team_history (team, &self->space)->events;
            dtkv_renames_add (&events->renames, (dtkv_renames_event_t){index, events->next, from},
                              to, events->first);
        }
    }
}

void dtkv_teams_take_back (dtkv_teams_t *self, uint64_t events)
{
    for (; events > 0 && !dt_planted (DT_PLANTED_TEAM_KEEPS_UNDONE); events--) {
        dtkv_team_history_t *history = s_list (&self->events).end[-1]->history;
        self->events.bytes -= sizeof (void *);
        dtkv_history_drop_last (&history->events, 1);
        history->entry_bytes = 0;
    }
}

void dtkv_teams_note_write (dtkv_teams_t *self, dtkv_focus_write_t write)
{
    s_list_t events = s_list (&self->events);
    for (dtkv_team_t *team; (team = s_next (&events));) {
        write.index = team->history->entry_index;
        dtkv_team_note_write (team, write);
    }
}

void dtkv_teams_tie (dtkv_teams_t *self, uint64_t index, msgpack_slice_t tie)
{
    s_list_t touched = self ? s_list (&self->touched) : (s_list_t){};
    for (dtkv_team_t *team; (team = s_next (&touched));) {
        if (team->history) {
            dtkv_history_tie (&team->history->events, index, tie);
        }
    }
}

// --- between entries -----------------------------------------------------------------------------

typedef struct {
    dtkv_teams_t *teams;
    dtkv_dated_t entry;
} s_following_t;

static void s_count_grants (const s_following_t *self, const dtkv_access_rule_t *rule, int change)
{
    const bool is_principal = rule && rule->written.kind == DTKV_RULE_PRINCIPAL;
    for (uint32_t i = 0; is_principal && i < rule->who.grants_count; i++) {
        const dtkv_grant_t *grant = &rule->who.grants[i];
        if ((grant->rights & TEAM_RIGHTS) == TEAM_RIGHTS && grant->path_bytes > 0 &&
            *grant->path != '@' && !protocol_types_is_path (grant->path, grant->path_bytes)) {
            const msgpack_slice_t path = {grant->path, grant->path_bytes};
            dtkv_team_t *team = dtkv_teams_add (self->teams, path, self->entry);
            team->principals += (uint32_t) change;
            team->ended_ms = self->entry.wall_ms;
        }
    }
}

static bool s_follow_rule (void *following, dtkv_access_rule_t *before, dtkv_access_rule_t *after)
{
    s_count_grants (following, after, 1);
    s_count_grants (following, before, -1);
    return true;
}

static void s_follow_rules (dtkv_teams_t *self, dtkv_dated_t entry)
{
    dtkv_access_map_t *rules = self->tree->access->rules;
    if (rules != self->rules && self->tree->has_level_14) {
        dtkv_access_map_compare (self->rules, rules, DTKV_NUMBERS_ALL, s_follow_rule,
                                 &(s_following_t){self, entry});
        dtkv_access_map_release (&self->rules);
        self->rules = dtkv_access_map_hold (rules);
    }
}

static void s_start_all_at (dtkv_teams_t *self, dtkv_dated_t start)
{
    dtkv_team_t *team;
    for (size_t at = 0; (team = dt_ranked_at (&self->items, at)); at++) {
        dtkv_team_start_at (team, start);
    }
}

// A history cannot reach back beyond a switch or a setback that is forgotten.
static void s_expire_turns (dtkv_teams_t *self, uint64_t old_ms)
{
    dtkv_switches_t *switches = &self->switches;
    while (switches->count > 0 && switches->items->wall_ms < old_ms) {
        s_start_all_at (self, (dtkv_dated_t){switches->items->index, old_ms});
        dtkv_switches_trim (switches, switches->items->index + 1);
    }
    dtkv_setbacks_t *setbacks = &self->setbacks;
    while (setbacks->count > 0 && setbacks->items->from_ms < old_ms) {
        s_start_all_at (self, (dtkv_dated_t){setbacks->items->last, old_ms});
        memmove (setbacks->items, setbacks->items + 1, --setbacks->count * sizeof *setbacks->items);
    }
}

uint64_t dtkv_teams_expire (dtkv_teams_t *self, uint64_t now_ms)
{
    const uint64_t old_ms = dtkv_left (now_ms, self->space.budget->age_ms);
    self->expired_ms = now_ms;
    s_expire_turns (self, old_ms);
    uint64_t newest_ms = 0;
    for (size_t at = dt_ranked_count (&self->items); at-- > 0;) {
        dtkv_team_t *team = dt_ranked_at (&self->items, at);
        dtkv_team_expire (team, &self->space, (dtkv_team_clock_t){&self->setbacks, now_ms});
        if (team->history) {
            const dtkv_team_history_t *history = team->history;
            newest_ms = dtkv_most (
                newest_ms, dtkv_focus_find (&history->writes, history->noted_index).wall_ms);
        }
        // The rules are not followed before the first entry after a snapshot.
        if (self->rules == self->tree->access->rules && team->principals == 0 &&
            team->ended_ms < old_ms && !team->is_touched) {
            s_remove (self, at);
        }
    }
    return newest_ms ? newest_ms + self->space.budget->age_ms : 0;
}

// Turn the list of events into one of the teams that they belong to.
static void s_collect_touched (dtkv_teams_t *self)
{
    s_list_t list = s_list (&self->touched);
    for (dtkv_team_t *team; (team = s_next (&list));) {
        team->is_touched = false;
    }
    dt_buffer_clear (&self->touched);
    list = s_list (&self->events);
    for (dtkv_team_t *team; (team = s_next (&list));) {
        if (!team->is_touched) {
            team->is_touched = true;
            s_append (&self->touched, team);
        }
    }
    dt_buffer_clear (&self->events);
}

void dtkv_teams_finish (dtkv_teams_t *self, dtkv_dated_t entry, const dtkv_switches_t *switches)
{
    s_follow_rules (self, entry);
    if (!dtkv_teams_exist (self)) {
        return;
    }
    dtkv_setbacks_observe (&self->setbacks, entry.index, entry.wall_ms);
    if (switches->count > 0 && switches->items[switches->count - 1].index == entry.index) {
        dtkv_switches_add (&self->switches, &switches->items[switches->count - 1], 0);
    }
    dtkv_teams_note_write (self, (dtkv_focus_write_t){.wall_ms = entry.wall_ms});
    s_collect_touched (self);
    s_list_t touched = s_list (&self->touched);
    for (dtkv_team_t *team; (team = s_next (&touched));) {
        dtkv_team_fit (team, &self->space, (dtkv_team_clock_t){&self->setbacks, entry.wall_ms});
    }
    const bool forgets = self->forgotten != dtkv_tree_past_floor (self->tree);
    if (forgets) {
        self->forgotten = dtkv_tree_past_floor (self->tree);
        s_start_all_at (self, (dtkv_dated_t){self->forgotten, entry.wall_ms});
    }
    if (forgets || entry.wall_ms - self->expired_ms >= EXPIRY_EVERY_MS) {
        dtkv_teams_expire (self, entry.wall_ms);
    }
}

// --- reading -------------------------------------------------------------------------------------

dtkv_team_t *dtkv_teams_find (dtkv_teams_t *self, msgpack_slice_t path, uint64_t now_ms)
{
    if (!dtkv_teams_exist (self)) {
        return nullptr;
    }
    const bool is_types = protocol_types_is_path (path.data, path.bytes);
    dtkv_team_t *best = nullptr;
    s_list_t found = s_find (self, path);
    for (dtkv_team_t *team; (team = s_next (&found));) {
        if ((is_types || team->path_bytes <= path.bytes) &&
            (!best || team->start.index < best->start.index)) {
            best = team;
        }
    }
    if (best) {
        dtkv_team_expire (best, &self->space, (dtkv_team_clock_t){&self->setbacks, now_ms});
    }
    return best;
}

void dtkv_teams_check (const dtkv_teams_t *self)
{
    const dtkv_team_t *team;
    for (size_t at = 0; self && (team = dt_ranked_at (&self->items, at)); at++) {
        dt_assert (self->events.bytes == 0);
        dtkv_team_check (team);
    }
}
