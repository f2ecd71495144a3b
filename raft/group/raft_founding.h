// raft_founding - recognizes the log of a sole founder that has not been used yet.

#ifndef RAFT_FOUNDING_H
#define RAFT_FOUNDING_H

#include <stdbool.h>
#include <stdint.h>

// Such a log has a configuration, the leader's empty entry, and at most one more configuration.
// Another group's leader can continue it, because no command is in the way.
static inline bool raft_founding_is_all (uint64_t last_index, uint64_t config_index)
{
    return last_index <= 2 || (last_index == 3 && config_index == 3);
}

#endif // RAFT_FOUNDING_H
