// dtkv_transaction - the form of a transaction's body: conditions, and the operations of two
// branches (docs/internals/PROTOCOL.md section 4).
//
// One of the operations may be a transaction itself, whose body is then a bin: so nesting costs no
// depth of msgpack. What is not of the form is refused as a whole; operations with a wrong path or
// value are well-formed, and fail when they are carried out (dtkv_transaction of dtkv_ops.h).

#ifndef DTKV_TRANSACTION_H
#define DTKV_TRANSACTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "transport/protocol/msgpack_cursor.h"

enum { DTKV_TRANSACTION_NESTED_MAX = 3 }; // below the outermost

// Does the transaction of that body write? As cheaply as can be; true if it cannot be told.
bool dtkv_transaction_writes (const void *body, size_t bytes);

// Whether either branch has a publish.
bool dtkv_transaction_publishes (const void *body, size_t bytes);

// The highest level of what stands in it (dtkv_level.h), of a body that was decoded.
uint32_t dtkv_transaction_level (const void *body, size_t bytes);

// Tell of every condition's path and every operation of both branches, of a body that was decoded.
// A nested transaction is one operation, with its own body. `condition` may be NULL.
typedef void (dtkv_condition_fn) (void *context, msgpack_slice_t path);
typedef void (dtkv_operation_fn) (void *context, uint16_t operation, msgpack_slice_t body);
void dtkv_transaction_visit (msgpack_cursor_t cursor, dtkv_condition_fn *condition,
                             dtkv_operation_fn *operation, void *context);

// Tell of the operations of one branch only: that for conditions which hold, or the other.
void dtkv_transaction_visit_branch (msgpack_cursor_t cursor, bool hold,
                                    dtkv_operation_fn *operation, void *context);

// --- for who carries it out ----------------------------------------------------------------------

typedef struct {
    uint16_t operation;
    msgpack_slice_t body; // of a nested transaction: what its bin holds
    bool unknown;         // it has elements that this version does not know
} dtkv_transaction_item_t;

// Read the next operation of a branch. What is none fails the cursor.
dtkv_transaction_item_t dtkv_transaction_item (msgpack_cursor_t *cursor);

// Behind the conditions, go to the operations of the branch that applies; how many there are.
uint32_t dtkv_transaction_choose (msgpack_cursor_t *cursor, bool hold);

// At the conditions of a nested transaction that was decoded.
msgpack_cursor_t dtkv_transaction_inside (const dtkv_transaction_item_t *item);

#endif // DTKV_TRANSACTION_H
