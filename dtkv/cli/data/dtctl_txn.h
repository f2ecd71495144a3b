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

// txn_route, which also reports its look for partitions. If it returns true, it has replaced *txn_p.
bool dtctl_txn_route (dtctl_t *self, txn_t *txn, const dt_result_t *result, dt_txn_t **txn_p);

// The limit on the text of a transaction, in bytes.
uint64_t dtctl_txn_text_max (const dtctl_t *self);

// Name the statement that made such a transaction fail, as in "line 2, publish a.b". `name` stays as
// it is if the result blames none of them. `result` may be NULL.
void dtctl_txn_blame (const txn_t *txn, const dt_result_t *result, char *name, size_t room);

#endif // DTCTL_TXN_H
