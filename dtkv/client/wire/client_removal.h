// client_removal - keeps a missing value from widening the removal of a range.

#ifndef CLIENT_REMOVAL_H
#define CLIENT_REMOVAL_H

#include "dtkv/client/dt_client_range.h"

#define CLIENT_NO_BOUND "a bound of the removal is empty; to remove all keys, pass dt_range_all ()"

static inline bool client_removal_is_bounded (const dt_range_t *range)
{
    const bool is_open = range->from.bytes == 0;
    return !(is_open && (range->from.data || range->to_end)) &&
           (range->to_end || range->to.bytes > 0);
}

#endif // CLIENT_REMOVAL_H
