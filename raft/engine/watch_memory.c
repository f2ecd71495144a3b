#include "raft/engine/watch_memory.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "raft/machine/raft_machine_client.h"
#include "transport/protocol/protocol_ledger.h"

enum {
    BUCKETS = 4096,
    RESERVE_PART = 2 * RAFT_MEMORY_OVERDRAFT, // Of the memory limit.
    RESERVE_BYTES_MIN = 4 * WATCH_MEMORY_SMALL_BYTES,
};

typedef struct s_account s_account_t;

struct s_account {
    s_account_t *next; // In the same bucket.
    uint64_t client;   // See dtkv_watch_pool.h.
    uint64_t bytes;    // Never 0.
};

typedef struct {
    dtkv_watch_pool_t pool;        // First: what the groups see.
    raft_memory_t *memory;         // Borrowed. It includes `bytes`.
    watch_memory_limit_fn *limit;  // Tells the clients' own limits; may be NULL.
    void *limit_argument;          // For `limit`.
    pthread_mutex_t lock;          // Protects the fields below.
    uint64_t client_bytes_max;     // 0: no limit is set.
    uint64_t bytes;                // The sum of all accounts.
    uint64_t small_bytes;          // The same, but at most WATCH_MEMORY_SMALL_BYTES of each.
    s_account_t *buckets[BUCKETS]; // Owned.
} s_memory_t;

// The link that points to a client's account, or at which the account would be added.
static s_account_t **s_find (s_memory_t *self, uint64_t client)
{
    s_account_t **link = &self->buckets[client % BUCKETS];
    while (*link && (*link)->client != client) {
        link = &(*link)->next;
    }
    return link;
}

static uint64_t s_larger (uint64_t one, uint64_t other)
{
    return one > other ? one : other;
}

static uint64_t s_minus (uint64_t from, uint64_t amount)
{
    return from > amount ? from - amount : 0;
}

static uint64_t s_small_part (uint64_t bytes)
{
    return bytes < WATCH_MEMORY_SMALL_BYTES ? bytes : WATCH_MEMORY_SMALL_BYTES;
}

static uint64_t s_own_limit (const s_memory_t *self, uint64_t client)
{
    return self->limit ? self->limit (self->limit_argument, client) : 0;
}

static uint64_t s_reserve (const s_memory_t *self)
{
    return s_larger (self->memory->bytes_max / RESERVE_PART, RESERVE_BYTES_MIN);
}

static uint64_t s_capacity (const s_memory_t *self)
{
    const uint64_t data = s_minus (atomic_load (&self->memory->bytes), self->bytes);
    return s_larger (s_minus (self->memory->bytes_max, data) / 2, s_reserve (self));
}

static uint64_t s_share (const s_memory_t *self, uint64_t held)
{
    return protocol_ledger_share (PROTOCOL_POOL_WATCH_BYTES, s_capacity (self), self->bytes, held);
}

static const char *s_refusal (const s_memory_t *self, uint64_t client, uint64_t held,
                              uint64_t bytes)
{
    const uint64_t own = s_own_limit (self, client);
    if (own > 0 && held + bytes > own) {
        return "this principal's watches have reached its limit `watch-bytes` on this node; close "
               "some of them (see dtctl usage)";
    }
    if (own == 0 && self->client_bytes_max > 0 && held + bytes > self->client_bytes_max) {
        return "this client's watches have reached client-watch-bytes-max on this node; close "
               "some of them, or raise the setting";
    }
    const uint64_t limit = self->memory->bytes_max;
    const bool is_small = held + bytes <= WATCH_MEMORY_SMALL_BYTES;
    if (limit == 0 || (is_small && self->small_bytes + bytes <= s_reserve (self))) {
        return NULL;
    }
    if (held + bytes <= s_share (self, held)) {
        return NULL;
    }
    return is_small ? "other clients use all of this node's memory for watches; use another node, "
                      "or raise memory-max"
                    : "this client's watches have used up its share of memory-max on this node; "
                      "close some of them, or raise memory-max";
}

static void s_set (s_memory_t *self, s_account_t **link, uint64_t bytes)
{
    s_account_t *account = *link;
    atomic_fetch_add (&self->memory->bytes, bytes - account->bytes);
    self->bytes += bytes - account->bytes;
    self->small_bytes += s_small_part (bytes) - s_small_part (account->bytes);
    account->bytes = bytes;
    if (bytes == 0) {
        *link = account->next;
        free (account);
    }
}

static const char *s_take (dtkv_watch_pool_t *pool, uint64_t client, size_t bytes)
{
    s_memory_t *self = (s_memory_t *) pool;
    pthread_mutex_lock (&self->lock);
    s_account_t **link = s_find (self, client);
    const char *refusal = s_refusal (self, client, *link ? (*link)->bytes : 0, bytes);
    if (!refusal) {
        if (!*link) {
            *link = dt_zalloc (1, sizeof **link);
            (*link)->client = client;
        }
        s_set (self, link, (*link)->bytes + bytes);
    }
    pthread_mutex_unlock (&self->lock);
    return refusal;
}

static void s_give (dtkv_watch_pool_t *pool, uint64_t client, size_t bytes)
{
    s_memory_t *self = (s_memory_t *) pool;
    pthread_mutex_lock (&self->lock);
    s_account_t **link = s_find (self, client);
    dt_assert (*link);
    dt_assert ((*link)->bytes >= bytes);
    s_set (self, link, (*link)->bytes - bytes);
    pthread_mutex_unlock (&self->lock);
}

static uint64_t s_held (dtkv_watch_pool_t *pool, uint64_t client)
{
    s_memory_t *self = (s_memory_t *) pool;
    pthread_mutex_lock (&self->lock);
    const s_account_t *account = *s_find (self, client);
    const uint64_t bytes = account ? account->bytes : 0;
    pthread_mutex_unlock (&self->lock);
    return bytes;
}

static uint64_t s_connection (const dtkv_watch_pool_t *pool, const uint8_t *name, size_t bytes)
{
    dt_assert (bytes >= RAFT_MACHINE_CLIENT_TAIL);
    const size_t route_bytes = bytes - RAFT_MACHINE_CLIENT_TAIL;
    const uint8_t socket_number = name[route_bytes];
    const uint8_t envelope_bytes = name[route_bytes + 1];
    // The pool's own seed is that of principals, so a routing id cannot pass for a principal's name.
    return dt_hash64 (name, route_bytes - envelope_bytes,
                      dt_hash_mix (pool->seed + 1 + socket_number));
}

dtkv_watch_pool_t *watch_memory_new (raft_memory_t *memory, uint64_t seed)
{
    s_memory_t *self = dt_zalloc (1, sizeof *self);
    self->pool = (dtkv_watch_pool_t){seed, s_connection, s_take, s_give, s_held};
    self->memory = memory;
    pthread_mutex_init (&self->lock, NULL);
    return &self->pool;
}

void watch_memory_destroy (dtkv_watch_pool_t **pool_p)
{
    s_memory_t *self = (s_memory_t *) *pool_p;
    *pool_p = NULL;
    if (!self) {
        return;
    }
    dt_assert (self->bytes == 0);
    pthread_mutex_destroy (&self->lock);
    free (self);
}

void watch_memory_limit_clients (dtkv_watch_pool_t *pool, uint64_t bytes_max)
{
    s_memory_t *self = (s_memory_t *) pool;
    pthread_mutex_lock (&self->lock);
    self->client_bytes_max = bytes_max;
    pthread_mutex_unlock (&self->lock);
}

void watch_memory_limit_by (dtkv_watch_pool_t *pool, watch_memory_limit_fn *limit, void *argument)
{
    s_memory_t *self = (s_memory_t *) pool;
    self->limit = limit;
    self->limit_argument = argument;
}

uint64_t watch_memory_share (dtkv_watch_pool_t *pool, uint64_t client)
{
    s_memory_t *self = (s_memory_t *) pool;
    pthread_mutex_lock (&self->lock);
    const s_account_t *account = *s_find (self, client);
    const uint64_t share = s_share (self, account ? account->bytes : 0);
    const uint64_t setting = s_own_limit (self, client) ? 0 : self->client_bytes_max;
    pthread_mutex_unlock (&self->lock);
    return setting > 0 && setting < share ? setting : share;
}

void watch_memory_total (dtkv_watch_pool_t *pool, uint64_t *bytes, uint64_t *bytes_max)
{
    s_memory_t *self = (s_memory_t *) pool;
    pthread_mutex_lock (&self->lock);
    *bytes = self->bytes;
    *bytes_max = s_capacity (self);
    pthread_mutex_unlock (&self->lock);
}
