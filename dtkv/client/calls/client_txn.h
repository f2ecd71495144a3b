// client_txn - what the worker needs of a transaction.

#ifndef CLIENT_TXN_H
#define CLIENT_TXN_H

#include "dtkv/client/dt_client.h"

// Copy a transaction. Operations that are added to the copy run when its conditions hold.
dt_txn_t *client_txn_reopen (const dt_txn_t *txn);

#endif // CLIENT_TXN_H
