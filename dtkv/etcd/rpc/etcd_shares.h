// etcd_shares - who uses how much of a gateway's pools (PROTOCOL_GATEWAY_POOLS). Pure.
//
// There is an account for each etcd user, principal or certificate name. A client without any of these has
// an account for each connection, unless a login is required: then all such clients are `strangers`.

#ifndef ETCD_SHARES_H
#define ETCD_SHARES_H

#include "transport/protocol/protocol_ledger.h"

enum {
    ETCD_POOL_FIRST = PROTOCOL_POOL_GATEWAY_CONNECTIONS,
    ETCD_POOLS = PROTOCOL_POOL_GATEWAY_LOGINS - ETCD_POOL_FIRST, // etcd_password.h has the logins.
    // The least that a request to the nodes costs. So the pool also limits their number.
    ETCD_REQUEST_COST_MIN = 2560,
    // What a key of a range counts as, besides its page: it has a row, and is longer in a response.
    ETCD_ROW_COST = 128,
    // What an account that is over a share may still use for renewals and releases.
    ETCD_FINISHING_BYTES = 16 << 20,
};

typedef struct etcd_account {
    struct etcd_account *next, **at; // Among the accounts with a name.
    char *name;                      // Owned; NULL for that of a connection, and for the strangers.
    size_t references;
    uint64_t used[ETCD_POOLS];
    uint64_t finishing_bytes; // The part of all its bytes that is for renewals and releases.
} etcd_account_t;

// Who is charged for something.
typedef struct {
    etcd_account_t *account; // NULL: the gateway itself, which is not counted.
    bool finishes;           // It renews or releases something.
} etcd_payer_t;

// It must not be moved.
typedef struct etcd_shares {
    uint64_t memory_bytes;       // That the gateway has.
    uint64_t backlogs_bytes_max; // Of the events that all feeds keep for slow watches.
    uint64_t size[ETCD_POOLS];
    uint64_t used[ETCD_POOLS];
    // The same, without what an account has beyond the largest share. One huge answer can take an account
    // there, and must not leave the others with nothing.
    uint64_t counted[ETCD_POOLS];
    etcd_account_t *named;
    etcd_account_t strangers;
    // For whom a method is running, and the size of the request that it was given. The store charges its
    // requests to this payer, and sets it again while it hands out their replies.
    etcd_payer_t payer;
    size_t request_bytes;
    uint64_t generation; // It rises when the users change.
    bool needs_login;
    bool has_teams; // A login is required, and there are several users besides root.
} etcd_shares_t;

// Size the pools for a gateway with so much memory; 0 if that is not known.
void etcd_shares_init (etcd_shares_t *self, uint64_t memory_bytes);

// The most that the ranges of one response may count as, even if nobody else reads.
uint64_t etcd_shares_response_bytes_max (const etcd_shares_t *self);

// Whether the present payer may fetch another page of a range. Unread responses count too, because each
// account may have one beyond its share.
bool etcd_shares_may_read_on (const etcd_shares_t *self);

// A reference to the account with a name, or to a new one if the name is NULL.
etcd_account_t *etcd_shares_open (etcd_shares_t *self, const char *name);

// Let a reference point to another account. Either may be NULL. The last reference frees an account.
void etcd_account_assign (etcd_account_t **reference, etcd_account_t *account);

void etcd_shares_charge (etcd_shares_t *self, etcd_payer_t payer, protocol_pool_t pool,
                         int64_t amount);

// How much of a pool an account may use now.
uint64_t etcd_shares_of (const etcd_shares_t *self, const etcd_account_t *account,
                         protocol_pool_t pool);

// Whether the payer has used up its share, and `slack` beyond it.
bool etcd_shares_is_over (const etcd_shares_t *self, etcd_payer_t payer, protocol_pool_t pool,
                          uint64_t slack);

#define ETCD_ACCOUNT_USER "user " // The account of an etcd user has this before the user's name.

// Whether an account, which may be NULL, gets only a share of the leases and watches that the nodes allow
// the gateway. The nodes cannot tell etcd's users apart.
bool etcd_shares_is_team (const etcd_shares_t *self, const etcd_account_t *account);

// Whether the payer renews or releases something, and may do so in spite of all limits.
static inline bool etcd_payer_is_spared (etcd_payer_t payer)
{
    return payer.finishes && payer.account->finishing_bytes < ETCD_FINISHING_BYTES;
}

#endif // ETCD_SHARES_H
