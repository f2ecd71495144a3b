// dtkv_work - estimates from a write's body how long the write will take to apply.

#ifndef DTKV_WORK_H
#define DTKV_WORK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "transport/protocol/msgpack_cursor.h"

typedef struct {
    // Conditions, operations, items of batches, and the directories that a deep path may create. 0 for
    // most writes of a single key.
    uint32_t items;
    bool is_open_ended; // It may visit a range or a subtree, whose size the body does not show.
    bool scans; // It may visit the same keys each time that it is sent. Then it is open-ended.
} dtkv_work_t;

// The body must have passed dtkv_operation_admit. Both branches of a transaction count.
dtkv_work_t dtkv_work_of (uint16_t operation, const uint8_t *body, size_t bytes);

// A range is open-ended unless it has room for only one name, as for a single key of etcd.
void dtkv_work_of_range (dtkv_work_t *work, msgpack_cursor_t arguments);

// The limit on the work of a transaction or patch: the lower of the group's transaction-work-max and
// the principal's work-ms. In all three, 0 means no limit. The result is below 2^32.
static inline uint64_t dtkv_work_limit (uint64_t group_ms, uint64_t own_ms)
{
    own_ms = own_ms < UINT32_MAX ? own_ms : UINT32_MAX;
    return own_ms > 0 && (group_ms == 0 || own_ms < group_ms) ? own_ms : group_ms;
}

#endif // DTKV_WORK_H
