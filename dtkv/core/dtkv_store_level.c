// dtkv_store_level - makes the store follow the feature level and the settings of its group.

#include "base/dt_level.h"
#include "base/dt_planted.h"
#include "dtkv/core/dtkv_store_private.h"
#include "transport/protocol/protocol_operation.h"

// A copy of the rules can arrive before the group has the level for all of their lines.
static void s_follow_rights (dtkv_store_t *self)
{
    _Static_assert (DT_LEVEL_NARROW_RIGHTS == DT_LEVEL_CORRECTIONS, "one flag stands for both");
    const uint64_t unknown = self->agreed.has_level_11 ? 0 : PROTOCOL_RIGHTS_NARROW;
    const bool differs = unknown != self->usual.unknown_rights;
    self->limits.unknown_rights = self->usual.unknown_rights = unknown;
    if (differs && self->access.in_force) {
        dtkv_access_build (&self->access, &self->tree, &self->usual);
    }
}

static void s_follow_level (dtkv_store_t *self)
{
    dtkv_tree_t *tree = &self->tree;
    s_follow_rights (self);
    tree->has_shares = self->agreed.has_level_11; // They came with the same level.
    tree->splices_types = self->agreed.splices_types;
    tree->has_timer_turns = self->agreed.has_timer_turns;
    tree->has_many_rates = self->agreed.has_many_rates;
    tree->has_level_13 = self->agreed.has_level_13;
    tree->has_level_14 = self->agreed.has_level_14;
    self->types.carries_marks = self->agreed.carries_marks;
    tree->rules = self->agreed.has_level_11 ? &self->access : NULL;
    DTKV_CALL (DTKV_ENTRY_ORDER, hooks->follow_level, self);
}

void dtkv_store_agree_on_sessions (dtkv_store_t *self, uint32_t sessions_max)
{
    self->agreed.sessions_max = sessions_max;
    dtkv_agreed_limit (&self->agreed, &self->usual, self->node_sessions_max, &self->limits);
}

void dtkv_store_agree (dtkv_store_t *self, const dtkv_agreed_t *agreed)
{
    const bool quotas = self->agreed.quotas || agreed->quotas;
    self->agreed = *agreed;
    self->agreed.quotas = quotas;
    self->limits.transaction_ms_max = agreed->transaction_ms_max;
    dtkv_store_agree_on_sessions (self, agreed->sessions_max);
    s_follow_level (self);
}

void dtkv_store_tell_level (dtkv_store_t *self, uint32_t level)
{
    self->agreed.has_level_13 = level >= DT_LEVEL_SAFE_DEFAULTS;
    self->agreed.has_level_14 = level >= DT_LEVEL_OWN_PAST;
    dtkv_store_agree_on_sessions (self, self->agreed.sessions_max);
    self->agreed.reply_shares =
        level >= DT_LEVEL_REPLY_SHARES && !dt_planted (DT_PLANTED_REPLY_SHARES_FORGOTTEN);
    self->agreed.large_removals = level >= DT_LEVEL_LARGE_REMOVALS;
    self->agreed.wall_timers = level >= DT_LEVEL_WALL_TIME;
    self->agreed.has_level_11 = level >= DT_LEVEL_CORRECTIONS;
    self->agreed.voids_sessions = level >= DT_LEVEL_VOID_SESSIONS;
    self->agreed.splices_types = level >= DT_LEVEL_SPLICES;
    self->agreed.has_timer_turns = level >= DT_LEVEL_TIMER_TURNS;
    self->agreed.has_many_rates = level >= DT_LEVEL_MANY_RATES;
    self->agreed.carries_marks = level >= DT_LEVEL_INHERITED_MARKS;
    s_follow_level (self);
}
