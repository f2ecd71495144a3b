// dtkv_transact - a transaction that is being carried out, and how far it has come.
//
// It holds no pointer into the tree. A transaction that only reads can therefore stop, and continue
// after entries have been applied, provided that they have not changed what it reads.

#ifndef DTKV_TRANSACT_H
#define DTKV_TRANSACT_H

#include "dtkv/core/ops/dtkv_compare.h"
#include "dtkv/core/ops/dtkv_ops.h"
#include "dtkv/core/ops/dtkv_transaction.h"

// The outermost transaction, or one that is nested in it.
typedef struct {
    msgpack_cursor_t cursor; // At its next condition or operation.
    uint32_t conditions;     // How many of them are still to be judged.
    uint32_t operations;     // How many of the chosen branch are still to come.
    bool is_decided;         // The branch has been chosen.
    bool holds;              // All conditions so far hold.
    size_t bin_at;           // Where the header of a nested transaction's reply goes.
} dtkv_transact_level_t;

typedef struct {
    msgpack_cursor_t items; // The request's conditions and branches.
    bool nests;             // The request holds other transactions.
    bool is_judged;         // All conditions have been judged, and the operations have begun.
    dt_buffer_t hold;       // A byte for each transaction that is carried out, in their order.
    size_t turn;            // The place in `hold` of the next transaction to begin.
    dtkv_looks_t looks;     // Of the range conditions.
    dt_buffer_t tested;     // See dtkv_tested.h.
    uint64_t work_ns;       // The estimate for its steps so far; 0 if there is no limit.
    size_t reply_at;        // Where the reply begins in the context's body.
    uint32_t count;         // The operations in the chosen branch of the outermost transaction.
    uint32_t depth;         // How many levels are in use.
    dtkv_transact_level_t levels[DTKV_TRANSACTION_NESTED_MAX + 1];
    bool reads_topics; // It has looked at a topic, whose changes are not in the history.
} dtkv_transact_t;

// Begin a decoded transaction. It borrows the request's body.
void dtkv_transact_init (dtkv_transact_t *self, const dtkv_request_t *request,
                         const dtkv_limits_t *limits);
void dtkv_transact_deinit (dtkv_transact_t *self);

// Carry it out, and return its code. Returns RAFT_READ_SUSPENDED if the tree's pacer became due first:
// then call this again with the same context. If the transaction fails, the caller takes back what it
// has written.
int dtkv_transact_continue (dtkv_transact_t *self, dtkv_context_t *context);

// Take back what has been written under an undo log, with the messages and jobs that are staged.
void dtkv_transact_take_back (dtkv_tree_t *tree, dtkv_undo_t *undo);

// Refuse a transaction or patch whose work exceeds the context's limit, and name that limit.
int dtkv_transact_refuse_work (const dtkv_context_t *context, const char *whose,
                               const char *advice);

#endif // DTKV_TRANSACT_H
