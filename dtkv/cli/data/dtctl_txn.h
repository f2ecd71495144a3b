// dtctl_txn - a transaction that another program has written.

#ifndef DTCTL_TXN_H
#define DTCTL_TXN_H

#include "dtkv/cli/data/dtctl_statement.h"
#include "dtkv/cli/dtctl.h"

// Read a transaction without `else` from an open file. It may be empty. Returns 0 with *txn_p,
// which the caller destroys, or an exit code after complaining. Any thread may call it.
// The caller initializes and deinitializes `statements`.
int dtctl_txn_read (dtctl_t *self, int fd, const char *name, dtctl_statements_t *statements,
                    dt_txn_t **txn_p);

// Call this with the transaction's result, which may be NULL. After a refusal, it directs each statement
// with a message key and a partitioned topic to the key's partition. If there was one, it replaces
// *txn_p and returns true: send it again. Ordinary topics thus cost no extra request.
bool dtctl_txn_route (dtctl_t *self, dtctl_statements_t *statements, const dt_result_t *result,
                      dt_txn_t **txn_p);

// The limit on the text of a transaction, in bytes.
uint64_t dtctl_txn_text_max (const dtctl_t *self);

// Name the statement that made such a transaction fail, as in "line 2, publish a.b". `name` stays as
// it is if the result blames none of them. `result` may be NULL.
void dtctl_txn_blame (const dtctl_statements_t *statements, const dt_result_t *result, char *name,
                      size_t room);

#endif // DTCTL_TXN_H
