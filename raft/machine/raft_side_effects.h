// raft_side_effects - what machines tell the world while they apply entries, and what of it must be safe
// before the log may forget these.

#ifndef RAFT_SIDE_EFFECTS_H
#define RAFT_SIDE_EFFECTS_H

#include <stdbool.h>
#include <stdint.h>

// Never wait. A zeroed one: there is no such thing.
typedef struct {
    void *context;
    // False: apply nothing for a moment, else more is told than can be kept.
    bool (*has_room) (void *context);
    // All entries of a group up to this one were applied: how much was told so far.
    uint64_t (*mark) (void *context, uint32_t group_id, uint64_t index);
    // Is that much on the disk? If not, it is brought there.
    bool (*is_safe) (void *context, uint64_t mark);
} raft_side_effects_t;

#endif // RAFT_SIDE_EFFECTS_H
