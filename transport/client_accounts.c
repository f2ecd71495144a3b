#include "transport/client_accounts.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "transport/security/zap_rules.h"

typedef struct {
    uint64_t who;
    client_account_t *account;
} s_key_t;

struct client_accounts {
    uint64_t sizes[PROTOCOL_POOLS_OF_PORTS];
    atomic_uint_least64_t totals[PROTOCOL_POOLS_OF_PORTS];
    atomic_bool has_rules;       // `anyone` is not NULL. Read without the lock.
    pthread_mutex_t lock;        // Protects the fields below.
    client_account_t **accounts; // Owned, in the order of names.
    size_t count;                // Of `accounts`.
    s_key_t *keys;               // Owned, ascending by `who`.
    size_t keys_count;           // Of `keys`.
    client_account_t *anyone;    // Has the clients whose key is not in `keys`.
};

client_accounts_t *client_accounts_new (const uint64_t sizes[PROTOCOL_POOLS_OF_PORTS])
{
    client_accounts_t *self = dt_zalloc (1, sizeof *self);
    memcpy (self->sizes, sizes, sizeof self->sizes);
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
    for (size_t i = 0; i < self->count; i++) {
        free (self->accounts[i]);
    }
    free (self->accounts);
    free (self->keys);
    pthread_mutex_destroy (&self->lock);
    free (self);
}

static int s_compare_name (const void *name, const void *element)
{
    const msgpack_slice_t *one = name;
    const client_account_t *other = *(client_account_t *const *) element;
    const size_t bytes = one->bytes < other->name_bytes ? one->bytes : other->name_bytes;
    const int order = memcmp (one->data, other->name, bytes);
    return order ? order : (one->bytes > bytes) - (other->name_bytes > bytes);
}

static int s_compare_accounts (const void *one, const void *other)
{
    const client_account_t *account = *(client_account_t *const *) one;
    return s_compare_name (&(msgpack_slice_t){account->name, account->name_bytes}, other);
}

static int s_compare_keys (const void *one, const void *other)
{
    const uint64_t a = ((const s_key_t *) one)->who;
    const uint64_t b = ((const s_key_t *) other)->who;
    return (a > b) - (a < b);
}

// Find a principal among the first `sorted` accounts, or append an account for it.
static client_account_t *s_list (client_accounts_t *self, size_t sorted,
                                 const client_principal_t *principal)
{
    client_account_t **found = bsearch (&principal->name, self->accounts, sorted,
                                        sizeof (client_account_t *), s_compare_name);
    client_account_t *account =
        found ? *found : dt_zalloc (1, sizeof *account + principal->name.bytes);
    if (!found) {
        account->name_bytes = principal->name.bytes;
        memcpy (account->name, principal->name.data, principal->name.bytes);
        self->accounts[self->count++] = account;
        account->number = self->count;
    }
    account->is_listed = true;
    for (int pool = 0; pool < PROTOCOL_POOLS_OF_PORTS; pool++) {
        atomic_store (&account->limits[pool], principal->limits.values[pool]);
    }
    return account;
}

void client_accounts_set (client_accounts_t *self, const client_rules_t *rules)
{
    client_account_t **listed =
        dt_zalloc (rules->principals_count + 1, sizeof (client_account_t *));
    pthread_mutex_lock (&self->lock);
    const size_t sorted = self->count;
    self->accounts = dt_realloc (self->accounts, (sorted + rules->principals_count + 1) *
                                                     sizeof (client_account_t *));
    for (size_t i = 0; i < sorted; i++) {
        self->accounts[i]->is_listed = false;
    }
    for (uint32_t i = 0; i < rules->principals_count; i++) {
        listed[i] = s_list (self, sorted, &rules->principals[i]);
    }
    qsort (self->accounts, self->count, sizeof (client_account_t *), s_compare_accounts);

    self->keys_count = rules->keys_count;
    self->keys = dt_realloc (self->keys, (self->keys_count + 1) * sizeof *self->keys);
    for (size_t i = 0; i < self->keys_count; i++) {
        dt_assert (rules->keys[i].principal < rules->principals_count);
        self->keys[i] = (s_key_t){rules->keys[i].who, listed[rules->keys[i].principal]};
    }
    qsort (self->keys, self->keys_count, sizeof *self->keys, s_compare_keys);
    self->anyone = listed[0];
    atomic_store (&self->has_rules, self->anyone != NULL);
    pthread_mutex_unlock (&self->lock);
    free (listed);
}

client_account_t *client_accounts_find (client_accounts_t *self, uint64_t who)
{
    if (who == ZAP_ADMINISTRATOR || zap_is_surplus (who) || !atomic_load (&self->has_rules)) {
        return NULL;
    }
    pthread_mutex_lock (&self->lock);
    const s_key_t *key =
        bsearch (&(s_key_t){.who = who}, self->keys, self->keys_count, sizeof *key, s_compare_keys);
    client_account_t *account = key ? key->account : self->anyone;
    pthread_mutex_unlock (&self->lock);
    return account;
}

void client_accounts_each (client_accounts_t *self, client_account_fn *fn, void *argument)
{
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < self->count; i++) {
        if (self->accounts[i]->is_listed) {
            fn (argument, self->accounts[i]);
        }
    }
    pthread_mutex_unlock (&self->lock);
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
