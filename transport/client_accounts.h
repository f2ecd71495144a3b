// client_accounts - how much of a node's pools each principal uses, and may use. Thread safe.
//
// A node has one table. Its ports and net actors count in it, and the access rules say which client
// keys belong to which account. Without access rules there are no accounts, and only the totals are
// counted. An account is made when its principal first comes or gets limits. It lives as long as the
// table, so a pointer to one may be kept.
//
// A principal may use its share of a pool (protocol_ledger.h), or its own limit if that is lower.

#ifndef CLIENT_ACCOUNTS_H
#define CLIENT_ACCOUNTS_H

#include <stdatomic.h>

#include "transport/protocol/protocol_usage.h"

enum { CLIENT_EXCESS_PART = 8 }; // Some replies may exceed a share by this part of reply-bytes.

typedef struct client_accounts client_accounts_t;

typedef struct client_account {
    atomic_uint_least64_t used[PROTOCOL_POOLS_OF_PORTS];
    atomic_uint_least64_t limits[PROTOCOL_POOLS_OF_PORTS]; // Those set for this principal; 0: none.
    uint64_t number;                                       // Unique in the table, and never 0.
    bool is_listed;              // The rules name it. Protected by the table's lock.
    uint64_t hash;               // Of the name.
    struct client_account *next; // In its chain of the table.
    size_t name_bytes;
    uint8_t name[];
} client_account_t;

// Create a table for pools of these sizes. A size of 0 means that the pool has no limit.
client_accounts_t *client_accounts_new (const uint64_t sizes[PROTOCOL_POOLS_OF_PORTS]);

// Accepts NULL. Nothing may count in the table any more.
void client_accounts_destroy (client_accounts_t **self_p);

typedef struct {
    msgpack_slice_t name;
    const protocol_own_limits_t *limits; // NULL: it has none.
} client_principal_t;

// The principal of a client (transport_message_t.who) under some access rules.
typedef client_principal_t (client_principal_fn) (const void *rules, uint64_t who);

// Set the secret seed of dt_hash64 for names, before there are accounts.
void client_accounts_seed (client_accounts_t *self, uint64_t seed);

// Find principals in these rules, which are borrowed until the next call. NULL: there are none.
void client_accounts_set (client_accounts_t *self, client_principal_fn *fn, const void *rules);

// A principal was added, has other limits, or is no longer listed in the rules.
void client_accounts_update (client_accounts_t *self, const client_principal_t *principal,
                             bool is_listed);

// The own limit of the principal whose name has this hash; 0: none.
uint64_t client_accounts_limit (client_accounts_t *self, uint64_t hash, protocol_pool_t pool);

// The account of a client. NULL without access rules, and for the local administrator.
client_account_t *client_accounts_find (client_accounts_t *self, uint64_t who);

// Tell of each account that the rules name, in the order of names.
typedef void (client_account_fn) (void *argument, const client_account_t *account);
void client_accounts_each (client_accounts_t *self, client_account_fn *fn, void *argument);

// Count more or less of a pool for an account, which may be NULL, and for the total.
void client_accounts_add (client_accounts_t *self, client_account_t *account, protocol_pool_t pool,
                          int64_t amount);

uint64_t client_accounts_total (const client_accounts_t *self, protocol_pool_t pool);
uint64_t client_accounts_size (const client_accounts_t *self, protocol_pool_t pool);

// What an account uses of a pool that is counted here, and its share or its own limit, whichever is lower.
// For NULL: the total and the size.
protocol_usage_t client_accounts_usage (const client_accounts_t *self,
                                        const client_account_t *account, protocol_pool_t pool);

typedef enum {
    CLIENT_FITS,
    CLIENT_OVER_OWN_LIMIT, // The limit that was set for the principal.
    CLIENT_OVER_SHARE,     // Its share of the pool.
    CLIENT_OVER_POOL,      // The pool is full.
} client_verdict_t;

// Whether an account, which may be NULL, may have `amount` more. An account that has nothing is only
// refused if the pool is full, so that a single large item can pass.
client_verdict_t client_accounts_judge (const client_accounts_t *self,
                                        const client_account_t *account, protocol_pool_t pool,
                                        uint64_t amount);

// Why a connection was refused or closed, for the log.
const char *client_verdict_of_connection (client_verdict_t verdict);

#endif // CLIENT_ACCOUNTS_H
