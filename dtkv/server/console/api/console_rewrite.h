// console_rewrite - a write that depends on what was read, and starts again if that has changed.

#ifndef CONSOLE_REWRITE_H
#define CONSOLE_REWRITE_H

#include "dtkv/server/console/api/console_call.h"

// Read a path with its metadata. The node points into the last reply. It is all zero if the path does
// not exist, and so is its modify index. Returns false after answering the request.
bool console_find (console_call_t *call, dt_bytes_t path, dt_node_t *node);

// If `node` is a directory, as read at an index: the index in If-Match since which it has not changed itself.
// Otherwise 0, also if a restore or a revival may have undone that index.
uint64_t console_matched_index (console_call_t *call, const dt_node_t *node, uint64_t read_index);

// If-Match and If-None-Match hold for `node`. Returns false after answering the request.
bool console_check_condition (console_call_t *call, const dt_node_t *node, uint64_t read_index);

// The call's path exists as `node`, and is a directory if it ended with a slash. Returns false after
// answering the request.
bool console_check_target (console_call_t *call, const dt_node_t *node);

// Add the operations to a transaction, whose condition is that the call's path is still `node`, as
// console_find gave it. Returns false after answering the request.
typedef bool (console_plan_fn) (console_call_t *call, const dt_node_t *node, const void *wanted,
                                dt_txn_t *txn);

// Read the call's path, check If-Match and If-None-Match, and commit what `plan` builds. Repeats
// this while a condition of the transaction is false. Returns false after answering with an error.
// Otherwise *first has the code of the first operation and the index of the write, but no body.
bool console_rewrite (console_call_t *call, console_plan_fn *plan, const void *wanted,
                      dt_result_t *first);

#endif // CONSOLE_REWRITE_H
