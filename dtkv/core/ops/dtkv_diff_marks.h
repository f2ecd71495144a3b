// dtkv_diff_marks - the diff that tells which earlier values are secret (PROTOCOL.md).
//
// It lists the marks that have gone. If its start has a mark of the past, it also lists the renamed keys.

#ifndef DTKV_DIFF_MARKS_H
#define DTKV_DIFF_MARKS_H

#include "dtkv/core/ops/dtkv_ops.h"
#include "dtkv/core/tree/dtkv_past.h"

// Whether the request asks for renames, and the history does not know those among these changes.
bool dtkv_diff_lacks_renames (const dtkv_view_t *view, const dtkv_request_t *request,
                              dtkv_changes_t changes);

// Append the items for the changes of one path, and return how many they are.
uint32_t dtkv_diff_write_marks (const dtkv_view_t *view, const dtkv_request_t *request,
                                dtkv_changes_t changes, dt_buffer_t *out);

#endif // DTKV_DIFF_MARKS_H
