#include "dtkv/etcd/rpc/etcd_shares.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/etcd/rpc/etcd_list.h"

#define AT(NAME) (PROTOCOL_POOL_GATEWAY_##NAME - ETCD_POOL_FIRST)
#define MIB      (UINT64_C (1) << 20)

static uint64_t s_least (uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

// The pools take half of the memory. The other half is for the response that is being encoded, which
// is counted only afterwards. In JSON and in a buffer that doubles, it may have twice the size of the ranges.
void etcd_shares_init (etcd_shares_t *self, uint64_t memory_bytes)
{
    const uint64_t memory = memory_bytes ? memory_bytes : UINT64_MAX;
    *self = (etcd_shares_t){.strangers.references = 1, .memory_bytes = memory};
    self->size[AT (CONNECTIONS)] = UINT32_MAX; // The gateway lowers it to its limit on open files.
    self->size[AT (BYTES)] = s_least (1024 * MIB, memory / 8);
    // Seven eighths of what a store's client takes, so the rest is left for renewals and the gateway.
    self->size[AT (REQUEST_BYTES)] = s_least (224 * MIB, memory / 16);
    // At its full size, a share holds the largest answer, 2 GiB.
    self->size[AT (RANGE_BYTES)] = s_least (3072 * MIB, memory / 4);
    self->size[AT (WATCH_BYTES)] = 50000000; // A group's 10,000 streams (etcd_feed.c).
    self->backlogs_bytes_max = s_least (128 * MIB, memory / 16);
    // The size of `gateway-leases` is the group's sessions-max, which the first lease looks up.
}

uint64_t etcd_shares_response_bytes_max (const etcd_shares_t *self)
{
    return protocol_ledger_share (PROTOCOL_POOL_GATEWAY_RANGE_BYTES, self->size[AT (RANGE_BYTES)],
                                  0, 0);
}

bool etcd_shares_may_read_on (const etcd_shares_t *self)
{
    return !etcd_shares_is_over (self, self->payer, PROTOCOL_POOL_GATEWAY_RANGE_BYTES, 0) &&
           self->used[AT (RANGE_BYTES)] + self->used[AT (BYTES)] < self->memory_bytes / 2;
}

etcd_account_t *etcd_shares_open (etcd_shares_t *self, const char *name)
{
    etcd_account_t *account = name ? self->named : NULL;
    while (account && strcmp (account->name, name) != 0) {
        account = account->next;
    }
    if (!account) {
        account = dt_zalloc (1, sizeof *account);
        if (name) {
            account->name = dt_strdup (name);
            ETCD_LIST_PUSH (&self->named, account);
        }
    }
    account->references++;
    return account;
}

void etcd_account_assign (etcd_account_t **reference, etcd_account_t *account)
{
    etcd_account_t *old = *reference;
    *reference = account;
    if (account) {
        account->references++;
    }
    if (old && --old->references == 0) {
        for (size_t i = 0; i < ETCD_POOLS; i++) {
            dt_assert (old->used[i] == 0);
        }
        ETCD_LIST_REMOVE (old);
        free (old->name);
        free (old);
    }
}

bool etcd_shares_is_team (const etcd_shares_t *self, const etcd_account_t *account)
{
    return self->has_teams && account && account->name &&
           strncmp (account->name, ETCD_ACCOUNT_USER, strlen (ETCD_ACCOUNT_USER)) == 0 &&
           strcmp (account->name, ETCD_ACCOUNT_USER "root") != 0;
}

static uint64_t s_counted (const etcd_shares_t *self, protocol_pool_t pool, uint64_t used)
{
    const uint64_t most = protocol_ledger_share (pool, self->size[pool - ETCD_POOL_FIRST], 0, 0);
    // Leases are granted one by one, and the size of their pool can change.
    return used < most || pool == PROTOCOL_POOL_GATEWAY_LEASES ? used : most;
}

void etcd_shares_charge (etcd_shares_t *self, etcd_payer_t payer, protocol_pool_t pool,
                         int64_t amount)
{
    if (!payer.account || amount == 0) {
        return;
    }
    const size_t at = pool - ETCD_POOL_FIRST;
    uint64_t *used = &payer.account->used[at];
    dt_assert (amount > 0 || *used >= (uint64_t) -amount);
    self->counted[at] -= s_counted (self, pool, *used);
    *used += (uint64_t) amount;
    self->counted[at] += s_counted (self, pool, *used);
    self->used[at] += (uint64_t) amount;
    payer.account->finishing_bytes += payer.finishes ? (uint64_t) amount : 0;
}

uint64_t etcd_shares_of (const etcd_shares_t *self, const etcd_account_t *account,
                         protocol_pool_t pool)
{
    const size_t at = pool - ETCD_POOL_FIRST;
    return protocol_ledger_share (pool, self->size[at], self->counted[at],
                                  s_counted (self, pool, account->used[at]));
}

bool etcd_shares_is_over (const etcd_shares_t *self, etcd_payer_t payer, protocol_pool_t pool,
                          uint64_t slack)
{
    if (!payer.account || etcd_payer_is_spared (payer)) {
        return false;
    }
    return payer.account->used[pool - ETCD_POOL_FIRST] >=
           slack + etcd_shares_of (self, payer.account, pool);
}
