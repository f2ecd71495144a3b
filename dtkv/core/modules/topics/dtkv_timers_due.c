#include "dtkv/core/modules/topics/dtkv_timers_due.h"

#include "base/dt_hash.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/cross/dtkv_claims.h"
#include "dtkv/core/modules/topics/dtkv_schedule_ops.h"
#include "dtkv/core/modules/topics/dtkv_timer.h"
#include "dtkv/core/ops/dtkv_expire.h"
#include "dtkv/core/tree/dtkv_behalf.h"

enum { WORK_MAX = 512 }; // FROZEN. Of one entry, counted in removed keys.

enum { NO_TURN = DTKV_TURNS };

static dtkv_node_t *s_first (dtkv_tree_t *tree, dtkv_expiry_t kind, uint64_t until_ms,
                             uint32_t turn)
{
    dtkv_temporaries_t *all = &tree->temporaries;
    return turn == NO_TURN ? dtkv_temporaries_first_due (all, kind, until_ms, tree->pacer)
                           : dtkv_temporaries_due_in_turn (all, kind, until_ms, tree->pacer, turn);
}

// The timer that has been due for longest, each by its own clock; NULL if none is due. With a turn, only
// the timers of the next principal count.
static dtkv_node_t *s_next_timer (dtkv_tree_t *tree, uint64_t wall_ms, uint64_t now_ms,
                                  uint32_t turn)
{
    const uint64_t until_ms = DTKV_DEADLINE_WALL + wall_ms;
    dtkv_node_t *delayed = s_first (tree, DTKV_EXPIRY_TIMERS, now_ms, turn);
    dtkv_node_t *timed = s_first (tree, DTKV_EXPIRY_WALL_TIMERS, until_ms, turn);
    if (!delayed || !timed) {
        return delayed ? delayed : timed;
    }
    if (turn != NO_TURN && dtkv_deadlines_turn (delayed) != dtkv_deadlines_turn (timed)) {
        return dtkv_deadlines_turns_until (delayed, turn) < dtkv_deadlines_turns_until (timed, turn)
                   ? delayed
                   : timed;
    }
    const uint64_t delayed_for_ms = now_ms - dtkv_node_lifetime (delayed).deadline_ms;
    const uint64_t timed_for_ms = until_ms - dtkv_node_lifetime (timed).deadline_ms;
    if (delayed_for_ms != timed_for_ms) {
        return delayed_for_ms > timed_for_ms ? delayed : timed;
    }
    return dtkv_deadlines_compare_created (delayed, timed) < 0 ? delayed : timed;
}

void dtkv_timers_fire_due (dtkv_tree_t *tree, const dt_entry_t *entry, uint64_t now_ms)
{
    const dtkv_change_t *change = &(dtkv_change_t){entry->index, entry->wall_ms, entry->principal};
    tree->topics->is_disk_low = entry->operation == RAFT_CLOCK_DISK_LOW;
    dt_buffer_clear (&tree->topics->zones_to_check); // Only a leader takes them out.
    // Principals take turns in the second half of the work, so one's backlog does not delay the others.
    const bool has_turns = tree->has_timer_turns && dtkv_behalf_rules (tree);
    // They begin anywhere, or after the principal that has had the first half.
    const uint64_t chance = dt_hash_mix (entry->index);
    uint32_t turn = (uint32_t) (chance % DTKV_TURNS);
    bool has_had_turn = false;
    for (uint64_t work = 0; work < WORK_MAX || (has_turns && !has_had_turn); work++) {
        has_had_turn = has_turns && work >= WORK_MAX / 2;
        dtkv_node_t *node =
            s_next_timer (tree, change->wall_ms, now_ms, has_had_turn ? turn : NO_TURN);
        if (!node) {
            return;
        }
        turn = has_had_turn || chance % 2 ? (dtkv_deadlines_turn (node) + 1) % DTKV_TURNS : turn;
        if (dtkv_hidden_has (&tree->hidden, node) || dtkv_timer_awaits_rules (tree->rules, node) ||
            dtkv_claims_keep_node (tree, node)) {
            dtkv_expire_postpone (tree, node, change, now_ms);
        } else if (dtkv_timer_lacks (tree->rules, node) &&
                   !dt_planted (DT_PLANTED_TIMER_OUTLIVES_RIGHT)) {
            dtkv_expire_renew (tree, node, change, dtkv_timer_held_lifetime (now_ms));
            tree->topics->has_no_held_timer = false;
        } else if (dtkv_node_is_schedule (node)) {
            work += dtkv_schedule_wake (tree, node, change, now_ms);
        } else {
            work += dtkv_timer_fire (tree, node, NULL, (dtkv_topic_now_t){change->wall_ms, now_ms});
            dtkv_expire_remove (tree, node, change, now_ms);
        }
    }
}
