// dtctl_txn - a transaction that another program has written.

#ifndef DTCTL_TXN_H
#define DTCTL_TXN_H

#include "dtkv/cli/dtctl.h"

// Read a transaction without `else` from an open file. It may be empty. Returns 0 with *txn_p,
// which the caller destroys, or an exit code after complaining. Any thread may call it.
int dtctl_txn_read (dtctl_t *self, int fd, const char *name, dt_txn_t **txn_p);

#endif // DTCTL_TXN_H
