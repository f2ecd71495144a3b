// Whether a group needs a revival, and which replica it starts from.

#include "base/dt_assert.h"
#include "raft/core/raft_quorum.h"
#include "raft/core/raft_revival.h"

typedef struct {
    const raft_survivor_t *items;
    size_t count;
    uint64_t revival; // The latest one that anybody knows of.
} s_all_t;

static uint64_t s_log_revival (const raft_survivor_t *survivor)
{
    return raft_term_revival (survivor->last_term);
}

static bool s_is_behind (const raft_survivor_t *survivor, const raft_survivor_t *other)
{
    return survivor->last_term != other->last_term ? survivor->last_term < other->last_term
                                                   : survivor->last < other->last;
}

// Whether a log has all that another replica has committed. Both are of the same revival.
static bool s_has_commits (const raft_survivor_t *survivor, const raft_survivor_t *other)
{
    if (survivor->commit >= other->commit) {
        return true;
    }
    raft_term_t term = 0;
    for (uint32_t i = 0; i < survivor->runs_count && survivor->runs[i].first <= other->commit;
         i++) {
        term = survivor->runs[i].term;
    }
    return survivor->last >= other->commit && term != 0 && term == other->commit_term;
}

static bool s_lists (const raft_survivor_t *survivor, const raft_survivor_t *other)
{
    const raft_node_info_t *node = raft_config_node (&survivor->config, other->node);
    return node && (node->directory_id == 0 || node->directory_id == other->directory_id);
}

// Whether a replica takes part in the elections of the latest revival.
static bool s_votes (const s_all_t *all, const raft_survivor_t *survivor)
{
    const uint32_t bars = RAFT_SURVIVOR_REPAIRING | RAFT_SURVIVOR_SUPERSEDED | RAFT_SURVIVOR_FAILED;
    return !(survivor->flags & bars) && raft_term_revival (survivor->term) == all->revival;
}

static bool s_can_win (const s_all_t *all, const raft_survivor_t *candidate)
{
    if (!s_votes (all, candidate) || (candidate->flags & RAFT_SURVIVOR_RETIRED) ||
        s_log_revival (candidate) != all->revival ||
        !raft_config_is_voter (&candidate->config, candidate->node)) {
        return false;
    }
    raft_node_list_t granted = {0};
    for (size_t i = 0; i < all->count; i++) {
        const raft_survivor_t *voter = &all->items[i];
        if (s_votes (all, voter) && !s_is_behind (candidate, voter) &&
            (voter == candidate || s_lists (candidate, voter))) {
            (void) raft_node_list_add (&granted, voter->node);
        }
    }
    return raft_quorum_votes (&candidate->config, &granted, &(raft_node_list_t){0}) ==
           RAFT_VOTE_WON;
}

static raft_revival_plan_t s_find_life (const s_all_t *all)
{
    for (size_t i = 0; i < all->count; i++) {
        const raft_survivor_t *survivor = &all->items[i];
        if (survivor->leader != 0 && raft_term_revival (survivor->term) == all->revival) {
            return (raft_revival_plan_t){.verdict = RAFT_REVIVAL_HAS_LEADER, .witness = survivor};
        }
    }
    for (size_t i = 0; i < all->count; i++) {
        if (s_can_win (all, &all->items[i])) {
            return (raft_revival_plan_t){.verdict = RAFT_REVIVAL_HAS_QUORUM,
                                         .witness = &all->items[i]};
        }
    }
    return (raft_revival_plan_t){.verdict = RAFT_REVIVAL_POSSIBLE};
}

static bool s_has_data (const raft_survivor_t *survivor)
{
    return survivor->last > 0 && !(survivor->flags & (RAFT_SURVIVOR_ASTRAY | RAFT_SURVIVOR_FAILED));
}

// A retired replica may be left from an earlier group with the same id. It is believed if another
// replica lists it, or if there is no other kind.
static bool s_may_be_source (const s_all_t *all, const raft_survivor_t *survivor)
{
    if (!s_has_data (survivor) || !(survivor->flags & RAFT_SURVIVOR_RETIRED)) {
        return s_has_data (survivor);
    }
    bool has_rival = false;
    for (size_t i = 0; i < all->count; i++) {
        const raft_survivor_t *other = &all->items[i];
        if (s_has_data (other) && !(other->flags & RAFT_SURVIVOR_RETIRED)) {
            if (s_lists (other, survivor) || s_log_revival (other) < s_log_revival (survivor)) {
                return true;
            }
            has_rival = true;
        }
    }
    return !has_rival;
}

// The log that would win an election can still lack an entry that another survivor has committed,
// because the lost nodes would have refused it their votes. Known commits therefore come first.
static const raft_survivor_t *s_best (const s_all_t *all)
{
    const raft_survivor_t *surest = NULL;
    for (size_t i = 0; i < all->count; i++) {
        const raft_survivor_t *survivor = &all->items[i];
        if (s_may_be_source (all, survivor) &&
            (!surest || s_log_revival (survivor) > s_log_revival (surest) ||
             (s_log_revival (survivor) == s_log_revival (surest) &&
              survivor->commit > surest->commit))) {
            surest = survivor;
        }
    }
    const raft_survivor_t *best = surest;
    for (size_t i = 0; best && i < all->count; i++) {
        const raft_survivor_t *survivor = &all->items[i];
        // The lower id breaks a tie, so that two coordinators choose the same source.
        const bool is_better = s_is_behind (best, survivor) ||
                               (!s_is_behind (survivor, best) && survivor->node < best->node);
        if (is_better && s_may_be_source (all, survivor) && s_has_commits (survivor, surest)) {
            best = survivor;
        }
    }
    dt_assert (!best || s_log_revival (best) == s_log_revival (surest));
    dt_assert (!best || s_has_commits (best, surest));
    return best;
}

static void s_sort_out (const s_all_t *all, raft_revival_plan_t *plan)
{
    const raft_survivor_t *source = plan->witness;
    plan->drops_commits = s_log_revival (source) < all->revival;
    for (uint32_t i = 0; i < source->config.nodes_count; i++) {
        (void) raft_node_list_add (&plan->left_out, source->config.nodes[i].id);
    }
    for (size_t i = 0; i < all->count; i++) {
        const raft_survivor_t *other = &all->items[i];
        const bool is_peer = s_lists (source, other) && other != source;
        const bool is_alike = other->last == 0 || s_log_revival (other) == s_log_revival (source);
        const bool fits = is_alike && s_has_commits (source, other);
        plan->drops_commits |= is_peer && is_alike && !fits;
        // One place is kept for a source that its own configuration has dropped.
        if (is_peer && fits && !(other->flags & RAFT_SURVIVOR_FAILED) &&
            plan->invited.count < RAFT_CONFIG_NODES_MAX - 1) {
            (void) raft_node_list_add (&plan->invited, other->node);
            (void) raft_node_list_remove (&plan->left_out, other->node);
        } else {
            (void) raft_node_list_add (&plan->left_out, other->node);
        }
    }
    (void) raft_node_list_remove (&plan->left_out, source->node);
}

// Survivors come from the network, so only what the rules above establish for any input is asserted.
static void s_check (const s_all_t *all, const raft_revival_plan_t *plan)
{
    const raft_survivor_t *source = plan->witness;
    dt_assert (s_has_data (source));
    dt_assert (plan->revival <= RAFT_REVIVALS_MAX);
    dt_assert (plan->invited.count < RAFT_CONFIG_NODES_MAX);
    dt_assert (!raft_node_list_has (&plan->invited, source->node));
    dt_assert (!raft_node_list_has (&plan->left_out, source->node));
    for (size_t i = 0; i < all->count; i++) {
        const raft_survivor_t *other = &all->items[i];
        dt_assert (raft_term_revival (other->term) < plan->revival);
        if (raft_node_list_has (&plan->invited, other->node)) {
            dt_assert (!raft_node_list_has (&plan->left_out, other->node));
            dt_assert (s_lists (source, other));
            dt_assert (s_has_commits (source, other)); // It never has to undo a commit.
        }
    }
}

raft_revival_plan_t raft_revival_plan (const raft_survivor_t *survivors, size_t count,
                                       uint64_t revival)
{
    s_all_t all = {survivors, count, 0};
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < i; j++) {
            dt_assert (survivors[j].node != survivors[i].node);
        }
        const uint64_t own = raft_term_revival (survivors[i].term);
        all.revival = own > all.revival ? own : all.revival;
    }
    // The caller's number may be that of an earlier group with the same id, so it never hides a
    // leader or a quorum.
    raft_revival_plan_t plan = s_find_life (&all);
    if (plan.verdict != RAFT_REVIVAL_POSSIBLE) {
        return plan;
    }
    all.revival = revival > all.revival ? revival : all.revival;
    plan.witness = s_best (&all);
    if (!plan.witness) {
        plan.verdict = RAFT_REVIVAL_NO_SOURCE;
    } else if (plan.witness->flags & RAFT_SURVIVOR_BUSY) {
        plan.verdict = RAFT_REVIVAL_BUSY;
    } else if (all.revival >= RAFT_REVIVALS_MAX) {
        plan.verdict = RAFT_REVIVAL_USED_UP;
    } else {
        plan.revival = all.revival + 1;
        s_sort_out (&all, &plan);
        s_check (&all, &plan);
    }
    return plan;
}
