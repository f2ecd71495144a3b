#include "transport/client_accounts.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "transport/security/zap_rules.h"

enum { CHAINS_MIN = 16 };

struct client_accounts {
    uint64_t sizes[PROTOCOL_POOLS_OF_PORTS];
    atomic_uint_least64_t totals[PROTOCOL_POOLS_OF_PORTS];
    uint64_t seed;
    atomic_bool has_rules;        // `rules` is not NULL. Read without the lock.
    pthread_mutex_t lock;         // Protects the fields below. Nothing else is locked inside it.
    client_account_t **chains;    // Owned, with their accounts.
    size_t chains_count;          // A power of 2.
    size_t count;                 // Of accounts.
    client_principal_fn *look_up; // In `rules`.
    const void *rules;            // Borrowed.
};

client_accounts_t *client_accounts_new (const uint64_t sizes[PROTOCOL_POOLS_OF_PORTS])
{
    client_accounts_t *self = dt_zalloc (1, sizeof *self);
    memcpy (self->sizes, sizes, sizeof self->sizes);
    self->chains_count = CHAINS_MIN;
    self->chains = dt_zalloc (CHAINS_MIN, sizeof (client_account_t *));
    pthread_mutex_init (&self->lock, NULL);
    return self;
}

void client_accounts_destroy (client_accounts_t **self_p)
{
    client_accounts_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    for (size_t i = 0; i < self->chains_count; i++) {
        for (client_account_t *account = self->chains[i], *next; account; account = next) {
            next = account->next;
            free (account);
        }
    }
    free (self->chains);
    pthread_mutex_destroy (&self->lock);
    free (self);
}

void client_accounts_seed (client_accounts_t *self, uint64_t seed)
{
    dt_assert (self->count == 0);
    self->seed = seed;
}

static client_account_t **s_chain (const client_accounts_t *self, uint64_t hash)
{
    return &self->chains[hash & (self->chains_count - 1)];
}

static void s_link (client_accounts_t *self, client_account_t *account)
{
    account->next = *s_chain (self, account->hash);
    *s_chain (self, account->hash) = account;
}

static void s_grow (client_accounts_t *self)
{
    client_account_t **chains = self->chains;
    self->chains_count *= 2;
    self->chains = dt_zalloc (self->chains_count, sizeof (client_account_t *));
    for (size_t i = 0; i < self->chains_count / 2; i++) {
        for (client_account_t *account = chains[i], *next; account; account = next) {
            next = account->next;
            s_link (self, account);
        }
    }
    free (chains);
}

// The lock is held. NULL if there is no such account and none is to be made.
static client_account_t *s_account (client_accounts_t *self, msgpack_slice_t name, bool makes)
{
    const uint64_t hash = dt_hash64 (name.data, name.bytes, self->seed);
    client_account_t *account = *s_chain (self, hash);
    while (account && (account->name_bytes != name.bytes ||
                       memcmp (account->name, name.data, name.bytes) != 0)) {
        account = account->next;
    }
    if (account || !makes) {
        return account;
    }
    if (self->count == self->chains_count) {
        s_grow (self);
    }
    account = dt_zalloc (1, sizeof *account + name.bytes);
    account->number = ++self->count;
    account->hash = hash;
    account->name_bytes = name.bytes;
    memcpy (account->name, name.data, name.bytes);
    s_link (self, account);
    return account;
}

static void s_list (client_account_t *account, const protocol_own_limits_t *limits, bool is_listed)
{
    account->is_listed = is_listed;
    for (int pool = 0; pool < PROTOCOL_POOLS_OF_PORTS; pool++) {
        atomic_store (&account->limits[pool], limits ? limits->values[pool] : 0);
    }
}

void client_accounts_set (client_accounts_t *self, client_principal_fn *fn, const void *rules)
{
    pthread_mutex_lock (&self->lock);
    self->look_up = fn;
    self->rules = rules;
    atomic_store (&self->has_rules, rules != NULL);
    pthread_mutex_unlock (&self->lock);
}

void client_accounts_update (client_accounts_t *self, const client_principal_t *principal,
                             bool is_listed)
{
    pthread_mutex_lock (&self->lock);
    client_account_t *account = s_account (self, principal->name, is_listed && principal->limits);
    if (account) {
        s_list (account, principal->limits, is_listed);
    }
    pthread_mutex_unlock (&self->lock);
}

client_account_t *client_accounts_find (client_accounts_t *self, uint64_t who)
{
    if (who == ZAP_ADMINISTRATOR || zap_is_surplus (who) || !atomic_load (&self->has_rules)) {
        return NULL;
    }
    client_account_t *account = NULL;
    pthread_mutex_lock (&self->lock);
    if (self->rules) {
        const client_principal_t principal = self->look_up (self->rules, who);
        account = s_account (self, principal.name, true);
        if (!account->is_listed) {
            s_list (account, principal.limits, true);
        }
    }
    pthread_mutex_unlock (&self->lock);
    return account;
}

uint64_t client_accounts_limit (client_accounts_t *self, uint64_t hash, protocol_pool_t pool)
{
    pthread_mutex_lock (&self->lock);
    const client_account_t *account = *s_chain (self, hash);
    while (account && account->hash != hash) {
        account = account->next;
    }
    pthread_mutex_unlock (&self->lock);
    return account ? atomic_load (&account->limits[pool]) : 0;
}

static int s_compare_accounts (const void *one, const void *other)
{
    const client_account_t *a = *(client_account_t *const *) one;
    const client_account_t *b = *(client_account_t *const *) other;
    const size_t bytes = a->name_bytes < b->name_bytes ? a->name_bytes : b->name_bytes;
    const int order = memcmp (a->name, b->name, bytes);
    return order ? order : (a->name_bytes > bytes) - (b->name_bytes > bytes);
}

void client_accounts_each (client_accounts_t *self, client_account_fn *fn, void *argument)
{
    size_t count = 0;
    pthread_mutex_lock (&self->lock);
    client_account_t **listed = dt_zalloc (self->count + 1, sizeof (client_account_t *));
    for (size_t i = 0; self->rules && i < self->chains_count; i++) {
        for (client_account_t *account = self->chains[i]; account; account = account->next) {
            listed[count] = account;
            count += account->is_listed;
        }
    }
    pthread_mutex_unlock (&self->lock);
    qsort (listed, count, sizeof (client_account_t *), s_compare_accounts);
    for (size_t i = 0; i < count; i++) {
        fn (argument, listed[i]);
    }
    free (listed);
}

void client_accounts_add (client_accounts_t *self, client_account_t *account, protocol_pool_t pool,
                          int64_t amount)
{
    atomic_fetch_add_explicit (&self->totals[pool], (uint64_t) amount, memory_order_relaxed);
    if (account) {
        atomic_fetch_add_explicit (&account->used[pool], (uint64_t) amount, memory_order_relaxed);
    }
}

uint64_t client_accounts_total (const client_accounts_t *self, protocol_pool_t pool)
{
    return atomic_load_explicit (&self->totals[pool], memory_order_relaxed);
}

uint64_t client_accounts_size (const client_accounts_t *self, protocol_pool_t pool)
{
    return self->sizes[pool];
}

protocol_usage_t client_accounts_usage (const client_accounts_t *self,
                                        const client_account_t *account, protocol_pool_t pool)
{
    const uint64_t size = self->sizes[pool];
    const uint64_t total = client_accounts_total (self, pool);
    protocol_usage_t row = {
        .pool = pool, .used = total, .limit = size ? size : PROTOCOL_USAGE_NONE};
    if (account) {
        row.used = atomic_load (&account->used[pool]);
        row.limit = size ? protocol_ledger_share (pool, size, total, row.used) : row.limit;
        protocol_usage_lower (&row, atomic_load (&account->limits[pool]));
    }
    return row;
}

client_verdict_t client_accounts_judge (const client_accounts_t *self,
                                        const client_account_t *account, protocol_pool_t pool,
                                        uint64_t amount)
{
    const protocol_usage_t usage = client_accounts_usage (self, account, pool);
    if (account && usage.used > 0 && usage.used + amount > usage.limit) {
        return usage.is_own_limit ? CLIENT_OVER_OWN_LIMIT : CLIENT_OVER_SHARE;
    }
    const uint64_t size = self->sizes[pool];
    return size > 0 && client_accounts_total (self, pool) + amount > size ? CLIENT_OVER_POOL
                                                                          : CLIENT_FITS;
}

const char *client_verdict_of_connection (client_verdict_t verdict)
{
    switch (verdict) {
    case CLIENT_OVER_OWN_LIMIT:
        return "its principal has reached its limit `connections` (see dtctl usage)";
    case CLIENT_OVER_SHARE:
        return "its principal has used up its share of the connections that memory-max allows "
               "(see dtctl usage)";
    default:
        return "the node has all the connections that memory-max allows (see dtctl usage)";
    }
}
