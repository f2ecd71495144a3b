// net_common_shares - decides whether a client may have one more request waiting at the node.

#include "base/dt_hash.h"
#include "transport/net/net_common.h"

#define SECOND_NS INT64_C (1000000000)

// Without any bound, one client could fill the node's in-flight-max with requests for upkeep.
enum { UPKEEP_IN_FLIGHT_MORE = 1000 };

static client_account_t *s_account (const net_common_t *self, const net_client_t *client)
{
    return self->pools.accounts ? client_accounts_find (self->pools.accounts, client->who) : NULL;
}

static uint64_t s_own_limit (const client_account_t *account, protocol_pool_t pool)
{
    return account ? atomic_load (&account->limits[pool]) : 0;
}

static bool s_has_own_rates (const client_account_t *account)
{
    return s_own_limit (account, PROTOCOL_POOL_IN_FLIGHT) ||
           s_own_limit (account, PROTOCOL_POOL_WRITES);
}

// The number under which net_shares counts a principal.
static uint64_t s_number (const client_account_t *account)
{
    return dt_hash_mix (account->number) | 1;
}

// The node's settings limit each client key. A principal with limits of its own is counted as a whole.
static uint64_t s_rate_owner (const client_account_t *account, const net_client_t *client)
{
    return s_has_own_rates (account) ? s_number (account) : net_client_owner (client);
}

const char *net_common_take_share (net_common_t *self, const net_client_t *client, bool write,
                                   bool is_upkeep)
{
    const client_account_t *account = s_account (self, client);
    const uint64_t in_flight_max = s_own_limit (account, PROTOCOL_POOL_IN_FLIGHT);
    const uint64_t writes_max = s_own_limit (account, PROTOCOL_POOL_WRITES);
    const int64_t now_ns = self->env->now_ns (self->env);
    pthread_mutex_lock (&self->lock);
    net_share_limits_t limits = {
        in_flight_max ? in_flight_max : self->shares.limits.in_flight_max,
        writes_max ? writes_max : self->shares.limits.writes_max,
    };
    if (is_upkeep) {
        limits.writes_max = 0;
        limits.in_flight_max += limits.in_flight_max > 0 ? UPKEEP_IN_FLIGHT_MORE : 0;
    }
    const net_share_answer_t answer = net_shares_take_within (
        &self->shares, s_rate_owner (account, client), write, now_ns, &limits);
    pthread_mutex_unlock (&self->lock);
    switch (answer) {
    case NET_SHARE_WRITES:
        return writes_max
                   ? "this principal has exceeded its limit `writes` on this node (see dtctl "
                     "usage)"
                   : "this client has exceeded its rate limit for writes on this node "
                     "(client-writes-max)";
    case NET_SHARE_IN_FLIGHT:
        return in_flight_max ? "this principal has reached its limit `in-flight` on this node (see "
                               "dtctl usage)"
                             : "this client has too many requests in flight on this node "
                               "(client-in-flight-max)";
    default:
        return NULL;
    }
}

void net_common_give_back (net_common_t *self, const net_client_t *client, uint64_t requests)
{
    const uint64_t owner = s_rate_owner (s_account (self, client), client);
    pthread_mutex_lock (&self->lock);
    net_shares_give_back (&self->shares, owner, requests);
    pthread_mutex_unlock (&self->lock);
}

static uint64_t s_size (const net_common_t *self)
{
    const client_accounts_t *accounts = self->pools.accounts;
    return accounts ? client_accounts_size (accounts, PROTOCOL_POOL_REQUEST_BYTES) : 0;
}

// The lock is held. A client that has nothing waiting is refused only if the pool is full.
static const char *s_refusal (const net_common_t *self, uint64_t own, uint64_t used, uint64_t bytes)
{
    const uint64_t size = s_size (self);
    if (used > 0 && own > 0 && used + bytes > own) {
        return "this principal's waiting requests have reached its limit `request-bytes` on this "
               "node (see dtctl usage); try again";
    }
    if (used > 0 && used + bytes > protocol_share (size, self->shares.bytes, used)) {
        return "this client's waiting requests have used up its share of memory-max on this node "
               "(request-bytes in dtctl usage); try again";
    }
    if (size > 0 && self->shares.bytes + bytes > size) {
        return "waiting requests have filled their part of memory-max on this node (request-bytes "
               "in dtctl usage); try again";
    }
    return NULL;
}

const char *net_common_take_bytes (net_common_t *self, const net_client_t *client, uint64_t bytes,
                                   uint64_t yielding_bytes)
{
    const client_account_t *account = s_account (self, client);
    const uint64_t owner = account ? s_number (account) : net_client_owner (client);
    const int64_t now_ns = self->env->now_ns (self->env);
    pthread_mutex_lock (&self->lock);
    const uint64_t used = net_shares_use (&self->shares, owner, now_ns).bytes;
    const char *refusal =
        s_refusal (self, s_own_limit (account, PROTOCOL_POOL_REQUEST_BYTES), used, bytes);
    if (!refusal && yielding_bytes > 0 && used >= yielding_bytes) {
        refusal = "this client has used up its share of in-flight-max on this node; try again";
    }
    if (!refusal) {
        net_shares_add_bytes (&self->shares, owner, bytes, now_ns);
    }
    pthread_mutex_unlock (&self->lock);
    return refusal;
}

void net_common_give_bytes (net_common_t *self, const net_client_t *client, uint64_t bytes)
{
    const client_account_t *account = s_account (self, client);
    const uint64_t owner = account ? s_number (account) : net_client_owner (client);
    pthread_mutex_lock (&self->lock);
    net_shares_remove_bytes (&self->shares, owner, bytes);
    pthread_mutex_unlock (&self->lock);
}

void net_common_forget_shares (net_common_t *self)
{
    pthread_mutex_lock (&self->lock);
    net_shares_forget (&self->shares);
    pthread_mutex_unlock (&self->lock);
}

// A key may have gone to another principal, so the replies would be given back to the wrong one.
void net_common_renew_accounts (net_common_t *self, bool has_own_rates)
{
    pthread_mutex_lock (&self->lock);
    self->has_own_rates = has_own_rates;
    net_shares_forget (&self->shares);
    atomic_store (&self->limits, net_shares_limit (&self->shares) || has_own_rates);
    pthread_mutex_unlock (&self->lock);
}

void net_common_usage (net_common_t *self, const client_account_t *account, protocol_usage_t *row)
{
    const int64_t now_ns = self->env->now_ns (self->env);
    const uint64_t writes_max = s_own_limit (account, PROTOCOL_POOL_WRITES);
    pthread_mutex_lock (&self->lock);
    const uint64_t total = self->shares.bytes;
    const net_share_use_t use =
        account ? net_shares_use (&self->shares, s_number (account), now_ns) : (net_share_use_t){0};
    pthread_mutex_unlock (&self->lock);
    if (row->pool == PROTOCOL_POOL_REQUEST_BYTES) {
        row->used = account ? use.bytes : total;
        row->limit = account ? protocol_share (s_size (self), total, use.bytes) : s_size (self);
    } else if (row->pool == PROTOCOL_POOL_IN_FLIGHT && (!account || s_has_own_rates (account))) {
        row->used = account ? use.in_flight : atomic_load (&self->in_flight);
        row->limit = net_common_in_flight_max (self);
    } else if (row->pool == PROTOCOL_POOL_WRITES && writes_max > 0) {
        row->used = (uint64_t) ((double) use.writes_ns / (double) SECOND_NS * (double) writes_max);
    }
}
