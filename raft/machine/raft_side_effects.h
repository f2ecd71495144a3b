// raft_side_effects - output that state machines produce while they apply entries, such as audit
// records. It must be on disk before the log is compacted past those entries, because they cannot be
// applied again after that.

#ifndef RAFT_SIDE_EFFECTS_H
#define RAFT_SIDE_EFFECTS_H

#include <stdbool.h>
#include <stdint.h>

// None of these functions may block. A zeroed struct means that there are no side effects.
typedef struct {
    void *context; // Passed to each function.
    // Whether more output can be buffered. While this is false, the caller applies no entries.
    bool (*has_room) (void *context);
    // Report that a group has applied all entries up to `index`. Returns a mark that stands for all
    // output so far.
    uint64_t (*mark) (void *context, uint32_t group_id, uint64_t index);
    // Whether all output up to `mark` is on disk. If it is not, this call asks for it to be written.
    bool (*is_safe) (void *context, uint64_t mark);
} raft_side_effects_t;

#endif // RAFT_SIDE_EFFECTS_H
