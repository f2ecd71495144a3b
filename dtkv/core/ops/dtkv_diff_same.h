// dtkv_diff_same - tells whether a path that was written is as it was before.

#ifndef DTKV_DIFF_SAME_H
#define DTKV_DIFF_SAME_H

#include "dtkv/core/tree/dtkv_history.h"

// Whether a diff with these flags has nothing to show for a path, given its first and its last event. With
// META, any write to a node that still exists is a difference.
bool dtkv_diff_is_same (const dtkv_event_t *first, const dtkv_event_t *last, uint32_t flags);

// Append a hash of the value before and one of the value after, for a client that joins parts without values.
void dtkv_diff_write_hashes (dt_buffer_t *out, const dtkv_event_t *first, const dtkv_event_t *last);

#endif // DTKV_DIFF_SAME_H
