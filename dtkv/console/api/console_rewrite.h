// console_rewrite - a write that depends on what was read, and starts again if that has changed.

#ifndef CONSOLE_REWRITE_H
#define CONSOLE_REWRITE_H

#include "dtkv/console/api/console_call.h"

// A key or directory as it was read.
typedef struct {
    dt_result_t *result; // Owned. The node points into it.
    dt_node_t node;      // All zero if the path does not exist; then so is its modify index.
} console_found_t;

// Read a path with its metadata. Returns a code; a missing path is a success. In any case the
// caller frees found->result.
int console_find (console_call_t *call, dt_bytes_t path, console_found_t *found);

// Add the condition that a path has this modify index, or does not exist if the index is 0.
void console_expect (dt_txn_t *txn, dt_bytes_t path, uint64_t index);

// If-Match and If-None-Match hold for `node`. Returns false after answering the request.
bool console_check_condition (console_call_t *call, const dt_node_t *node);

// The call's path exists as `node`, and is a directory if it ended with a slash. Returns false after
// answering the request.
bool console_check_target (console_call_t *call, const dt_node_t *node);

// Fill an empty transaction, including its conditions. `node` is what console_find gave for the
// call's path. Returns false after answering the request.
typedef bool (console_plan_fn) (console_call_t *call, const dt_node_t *node, const void *wanted,
                                dt_txn_t *txn);

// Read the call's path, check If-Match and If-None-Match, and commit what `plan` builds. Repeats
// this while a condition of the transaction is false. Returns false after answering with an error.
// Otherwise *first has the code of the first operation and the index of the write, but no body.
bool console_rewrite (console_call_t *call, console_plan_fn *plan, const void *wanted,
                      dt_result_t *first);

#endif // CONSOLE_REWRITE_H
