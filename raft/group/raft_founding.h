// raft_founding - recognizes the log of a sole founder that has not been used yet.

#ifndef RAFT_FOUNDING_H
#define RAFT_FOUNDING_H

#include <stdbool.h>
#include <stdint.h>

// Such a log has a configuration, the leader's empty entry, and at most two more configurations:
// the second records the node key. Another group's leader may continue it, since it has no command.
static inline bool raft_founding_is_all (uint64_t last_index, uint64_t config_index)
{
    return last_index <= 2 || (last_index <= 4 && config_index == last_index);
}

#endif // RAFT_FOUNDING_H
