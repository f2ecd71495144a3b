// dtkv_agreed - what the members of a group agreed on by an entry of its log, and what decides
// results behind that entry.
//
// It is a part of the state: in snapshots and, once there is something, in digests.

#ifndef DTKV_AGREED_H
#define DTKV_AGREED_H

#include <stdbool.h>
#include <stdint.h>

#include "raft/session/dtkv_limits.h"

typedef struct {
    bool quotas;                 // all members know them, and those below `@quota` hold: for ever
    uint32_t key_bytes_max;      // as in dtkv_limits_t; 0: nothing was said, and the program's hold
    uint32_t value_bytes_max;    //
    uint32_t depth_max;          //
    uint32_t batch_items_max;    //
    uint32_t transaction_ms_max; // As in dtkv_limits_t.
    uint32_t sessions_max;       // Likewise; 0: see dtkv_store_options_t.
    // The group's level has shares of kept replies (dtkv_session.h). This field is in neither the
    // tree's snapshot nor the digest, so that the programs of 0.2.0 can still read the tree. After a
    // restore it comes from the configuration that the snapshot file carries.
    bool reply_shares;
    // The group's level allows removals of any size (docs/design/store.md). It is kept like `reply_shares`.
    bool large_removals;
    // The group's level has timers for a time of day (docs/design/raft.md). It is kept in the same way.
    bool wall_timers;
    // The group has feature level 11, with all that base/dt_level.h lists. It is kept in the same way.
    bool has_level_11;
    // The group's level has void sessions (dtkv_void.h). It is kept in the same way.
    bool voids_sessions;
    // The group's level has the two changes of docs/design/store.md. They are kept in the same way.
    bool splices_types;
    bool carries_marks;
    // The same for the changes to timers (docs/design/topics.md) and to the rates of keys (docs/design/topics.md).
    bool has_timer_turns;
    bool has_many_rates;
    // The group has feature level 13, or 14. They are kept in the same way.
    bool has_level_13;
    bool has_level_14;
} dtkv_agreed_t;

static inline bool dtkv_agreed_is_empty (const dtkv_agreed_t *self)
{
    return !self->quotas && self->key_bytes_max == 0 && self->value_bytes_max == 0 &&
           self->depth_max == 0 && self->batch_items_max == 0 && self->transaction_ms_max == 0 &&
           self->sessions_max == 0;
}

// Set the limits that can be agreed on. Below level 13, each node may have its own for sessions.
static inline void dtkv_agreed_limit (const dtkv_agreed_t *self, const dtkv_limits_t *usual,
                                      uint32_t node_sessions_max, dtkv_limits_t *limits)
{
    limits->key_bytes_max = self->key_bytes_max ? self->key_bytes_max : usual->key_bytes_max;
    limits->value_bytes_max =
        self->value_bytes_max ? self->value_bytes_max : usual->value_bytes_max;
    limits->depth_max = self->depth_max ? self->depth_max : usual->depth_max;
    limits->batch_items_max =
        self->batch_items_max ? self->batch_items_max : usual->batch_items_max;
    limits->sessions_max = self->sessions_max                         ? self->sessions_max
                           : node_sessions_max && !self->has_level_13 ? node_sessions_max
                                                                      : usual->sessions_max;
}

#endif // DTKV_AGREED_H
