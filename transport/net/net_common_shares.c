// net_common_shares - decides whether a client may have one more request waiting at the node.

#include "transport/net/net_common.h"

#define SECOND_NS INT64_C (1000000000)
#define CREDIT_NS (10 * SECOND_NS) // See net_claim_t.is_on_credit.

// The ledger's rows state these figures.
enum {
    UPKEEP_SIZE = 2048, // Of the pools `renewals` and `releases`.
    UPKEEP_ASSURED =
        4, // An owner that has nothing in such a pool gets this much even if it is full.
    RENEWALS_MORE = 20000,  // Per second, beyond the limit on writes.
    RELEASES_MORE = 2000,   // The same.
    WAITS_SIZE_MAX = 65536, // A group looks at all its waiting reads in one step.
    TURNS_PART = 3,         // This part of a limit on writes is assured to those with a turn.
    UPKEEP_BYTES = 2 * UPKEEP_SIZE * NET_CLASS_UNIT_BYTES,
};

static const protocol_pool_t s_pools[NET_CLASSES] = {
    [NET_CLASS_WAIT] = PROTOCOL_POOL_WAITS,
    [NET_CLASS_RENEWAL] = PROTOCOL_POOL_RENEWALS,
    [NET_CLASS_RELEASE] = PROTOCOL_POOL_RELEASES,
};

static uint64_t s_own_limit (const client_account_t *account, protocol_pool_t pool)
{
    return account ? atomic_load (&account->limits[pool]) : 0;
}

// The size of request-bytes, which has the memory for all classes.
static uint64_t s_bytes_max (const net_common_t *self)
{
    const client_accounts_t *accounts = self->pools.accounts;
    const uint64_t size =
        accounts ? client_accounts_size (accounts, PROTOCOL_POOL_REQUEST_BYTES) : 0;
    return size > 0 ? size : UINT64_MAX / 4;
}

static uint64_t s_bytes (const net_common_t *self)
{
    return self->shares.all.bytes + self->shares.all.amounts[NET_CLASS_WAIT] * NET_CLASS_UNIT_BYTES;
}

static bool s_has_space (const net_common_t *self, uint64_t bytes)
{
    return s_bytes (self) + bytes + UPKEEP_BYTES <= s_bytes_max (self);
}

static uint64_t s_size (const net_common_t *self, net_class_t of_class)
{
    const uint64_t waits = s_bytes_max (self) / 2 / NET_CLASS_UNIT_BYTES;
    return of_class != NET_CLASS_WAIT ? UPKEEP_SIZE
           : waits < WAITS_SIZE_MAX   ? waits
                                      : WAITS_SIZE_MAX;
}

static uint64_t s_share (const net_common_t *self, net_class_t of_class, uint64_t used)
{
    return protocol_ledger_share (s_pools[of_class], s_size (self, of_class),
                                  self->shares.all.amounts[of_class], used);
}

static uint64_t s_share_of_bytes (const net_common_t *self, uint64_t used)
{
    return protocol_ledger_share (PROTOCOL_POOL_REQUEST_BYTES, s_bytes_max (self), s_bytes (self),
                                  used);
}

static net_rate_t s_rate (const net_common_t *self, const net_applicant_t *who)
{
    const uint64_t own = s_own_limit (who->account, PROTOCOL_POOL_WRITES);
    return (net_rate_t){NET_CLASS_WORK, own ? own : self->settings.writes_max, 0};
}

// A principal's own limit is for all its client keys together, and the node's setting for each of them.
static uint64_t s_limited (const net_applicant_t *who, protocol_pool_t pool)
{
    return who->key == 0 || s_own_limit (who->account, pool) > 0 ? who->owner : who->key;
}

// These two return false.
static bool s_refuse (const net_applicant_t *who, const char *text)
{
    dt_buffer_printf (who->why, "%s%c", text, 0);
    return false;
}

static bool s_refuse_by_limit (const net_applicant_t *who, protocol_pool_t pool,
                               const char *setting)
{
    const uint64_t own = s_own_limit (who->account, pool);
    if (own == 0) {
        return s_refuse (who, setting);
    }
    protocol_ledger_refuse (who->why, pool, own, true);
    return false;
}

// A turn overdraws the rate, so other writes pay for it. It leaves most of the credit to acknowledgements.
static bool s_pays_turn (net_common_t *self, uint64_t owner, net_rate_t rate, int64_t now_ns)
{
    const net_rate_t turns = {NET_CLASS_WAIT, (rate.writes_max - 1) / TURNS_PART + 1, 0};
    rate.credit_ns = SECOND_NS;
    return net_shares_pay (&self->shares, owner, &turns, now_ns) &&
           net_shares_pay (&self->shares, owner, &rate, now_ns);
}

static bool s_admits_work (net_common_t *self, const net_applicant_t *who, int64_t now_ns)
{
    const uint64_t own = s_own_limit (who->account, PROTOCOL_POOL_IN_FLIGHT);
    const uint64_t most = own ? own : self->settings.in_flight_max;
    const uint64_t used = net_shares_find (&self->shares, s_limited (who, PROTOCOL_POOL_IN_FLIGHT))
                              ->amounts[NET_CLASS_WORK];
    if (most > 0 && used >= most + who->has_turn) {
        return s_refuse_by_limit (
            who, PROTOCOL_POOL_IN_FLIGHT,
            "this client has too many requests in flight on this node (client-in-flight-max)");
    }
    const net_rate_t rate = s_rate (self, who);
    const uint64_t payer = s_limited (who, PROTOCOL_POOL_WRITES);
    return !who->is_write || net_shares_pay (&self->shares, payer, &rate, now_ns) ||
           (who->has_turn && s_pays_turn (self, payer, rate, now_ns)) ||
           s_refuse_by_limit (who, PROTOCOL_POOL_WRITES,
                              "this client has exceeded its rate limit for writes on this node "
                              "(client-writes-max)");
}

static bool s_admits_aside (net_common_t *self, const net_applicant_t *who, const net_use_t *use,
                            int64_t now_ns)
{
    const uint64_t used = net_shares_find (&self->shares, who->owner)->amounts[use->of_class];
    const bool fits = used + use->amount <= s_share (self, use->of_class, used);
    if (use->of_class == NET_CLASS_WAIT) {
        return fits && s_has_space (self, use->amount * NET_CLASS_UNIT_BYTES);
    }
    net_rate_t rate = s_rate (self, who);
    if (who->is_on_credit) {
        rate.credit_ns = CREDIT_NS;
    } else if (rate.writes_max > 0) {
        rate.of_class = use->of_class;
        rate.writes_max += use->of_class == NET_CLASS_RENEWAL ? RENEWALS_MORE : RELEASES_MORE;
    }
    return (fits || (used == 0 && use->amount <= UPKEEP_ASSURED)) &&
           (!who->is_write ||
            net_shares_pay (&self->shares, s_limited (who, PROTOCOL_POOL_WRITES), &rate, now_ns));
}

bool net_common_take (net_common_t *self, const net_applicant_t *who, net_class_t of_class)
{
    const net_use_t use = {who->owner, of_class, net_class_amount (of_class, who->body_bytes),
                           .key = of_class == NET_CLASS_WORK ? who->key : 0};
    const int64_t now_ns = self->env->now_ns (self->env);
    pthread_mutex_lock (&self->lock);
    const bool is_admitted = of_class == NET_CLASS_WORK ? s_admits_work (self, who, now_ns)
                                                        : s_admits_aside (self, who, &use, now_ns);
    if (is_admitted) {
        net_shares_add (&self->shares, &use, now_ns);
    }
    pthread_mutex_unlock (&self->lock);
    return is_admitted;
}

// A client that has nothing waiting is refused only if the pool is full.
static bool s_admits_bytes (const net_common_t *self, const net_applicant_t *who, uint64_t bytes,
                            uint64_t yielding_bytes)
{
    const uint64_t used = net_shares_find (&self->shares, who->owner)->bytes;
    const uint64_t own = s_own_limit (who->account, PROTOCOL_POOL_REQUEST_BYTES);
    const uint64_t share = s_share_of_bytes (self, used);
    const bool is_own = own > 0 && own <= share;
    if (used > 0 && used + bytes > (is_own ? own : share)) {
        protocol_ledger_refuse (who->why, PROTOCOL_POOL_REQUEST_BYTES, is_own ? own : share,
                                is_own);
        return false;
    }
    if (!s_has_space (self, bytes)) {
        return s_refuse (who, "waiting requests have filled their part of memory-max on this node "
                              "(request-bytes in dtctl usage); try again");
    }
    return yielding_bytes == 0 || used < yielding_bytes ||
           s_refuse (who,
                     "this client has used up its share of in-flight-max on this node; try again");
}

bool net_common_take_bytes (net_common_t *self, const net_applicant_t *who, uint64_t yielding_bytes)
{
    const net_use_t use = {.owner = who->owner, .bytes = who->body_bytes + NET_CHARGED_BYTES_MORE};
    const int64_t now_ns = self->env->now_ns (self->env);
    pthread_mutex_lock (&self->lock);
    const bool is_admitted = s_admits_bytes (self, who, use.bytes, yielding_bytes);
    if (is_admitted) {
        net_shares_add (&self->shares, &use, now_ns);
    }
    pthread_mutex_unlock (&self->lock);
    return is_admitted;
}

void net_common_give_back (net_common_t *self, const net_use_t *use)
{
    pthread_mutex_lock (&self->lock);
    net_shares_remove (&self->shares, use);
    pthread_mutex_unlock (&self->lock);
}

void net_common_forget_shares (net_common_t *self)
{
    pthread_mutex_lock (&self->lock);
    net_shares_forget (&self->shares);
    pthread_mutex_unlock (&self->lock);
}

void net_common_renew_accounts (net_common_t *self, bool has_own_rates)
{
    pthread_mutex_lock (&self->lock);
    self->has_own_rates = has_own_rates;
    net_common_note_limits (self);
    pthread_mutex_unlock (&self->lock);
}

// The lock is held. `share` is NULL for all clients.
static void s_usage (const net_common_t *self, const net_share_t *share, protocol_usage_t *row)
{
    if (row->pool == PROTOCOL_POOL_REQUEST_BYTES) {
        row->used = share ? share->bytes : s_bytes (self);
        row->limit = share ? s_share_of_bytes (self, row->used) : s_bytes_max (self);
    } else if (row->pool == PROTOCOL_POOL_IN_FLIGHT) {
        row->used = share ? share->amounts[NET_CLASS_WORK] : atomic_load (&self->in_flight);
        row->limit = net_common_in_flight_max (self);
    }
    for (net_class_t of_class = NET_CLASS_WAIT; of_class < NET_CLASSES; of_class++) {
        if (row->pool == s_pools[of_class]) {
            row->used = (share ? share : &self->shares.all)->amounts[of_class];
            row->limit = share ? s_share (self, of_class, row->used) : s_size (self, of_class);
        }
    }
}

void net_common_usage (net_common_t *self, const client_account_t *account, protocol_usage_t *rows)
{
    const int64_t now_ns = self->env->now_ns (self->env);
    pthread_mutex_lock (&self->lock);
    const net_share_t *share =
        account ? net_shares_find (&self->shares, net_account_owner (account)) : NULL;
    for (protocol_pool_t pool = 0; pool < PROTOCOL_POOLS; pool++) {
        s_usage (self, share, &rows[pool]);
    }
    if (share && s_own_limit (account, PROTOCOL_POOL_WRITES) > 0) {
        const int64_t paid_ns = share->paid_ns[NET_CLASS_WORK];
        const double seconds = paid_ns > now_ns ? (double) (paid_ns - now_ns) / SECOND_NS : 0;
        rows[PROTOCOL_POOL_WRITES].used =
            (uint64_t) (seconds * (double) s_own_limit (account, PROTOCOL_POOL_WRITES));
    }
    if (share && s_own_limit (account, PROTOCOL_POOL_IN_FLIGHT) == 0 &&
        self->settings.in_flight_max > 0) {
        rows[PROTOCOL_POOL_IN_FLIGHT].limit = self->settings.in_flight_max;
    }
    pthread_mutex_unlock (&self->lock);
}
