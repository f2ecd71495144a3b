// dtkv_diff_writes - the items of a diff that lists each write (protocol_past.h).

#ifndef DTKV_DIFF_WRITES_H
#define DTKV_DIFF_WRITES_H

#include "dtkv/core/ops/dtkv_ops.h"
#include "dtkv/core/tree/dtkv_past.h"

// Whether a request is for such a diff. Only a store with a focus can answer it.
bool dtkv_diff_lists_writes (const dtkv_request_t *request);

// Append an item for each write to one path, and return their number. Mount points have none.
uint32_t dtkv_diff_write_each (const dtkv_view_t *view, const dtkv_request_t *request,
                               dtkv_changes_t changes, dt_buffer_t *out);

#endif // DTKV_DIFF_WRITES_H
