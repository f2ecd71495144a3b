// net_common - what the net actors of a node count together: limits hold for the node whichever of
// them a client came to, and so does what an administrator is told.
//
// Any thread.

#ifndef NET_COMMON_H
#define NET_COMMON_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/dt_env.h"
#include "base/dt_hash.h"
#include "base/dt_histogram.h"
#include "transport/client_accounts.h"
#include "transport/net/net_answered.h"
#include "transport/net/net_messages.h"
#include "transport/net/net_report.h"
#include "transport/net/net_shares.h"
#include "transport/net/net_slow.h"

enum { NET_COMMON_OPERATIONS = 256 };

// What may change while the node runs.
typedef struct {
    net_share_limits_t shares; // what one client may take
    int64_t slow_ns;           // requests that take longer are told in the log; 0: none is
    uint64_t in_flight_max;    // requests accepted and not yet answered
} net_limits_t;

// Short requests are not charged until so many are in flight that they could take this part of the pool
// request-bytes. From then on every read and write is.
enum { NET_UNCHARGED_PART = 4 };

typedef struct net_common net_common_t;

// The node's pools. All zero: only the limits of net_limits_t apply, and `usage` is answered with nil.
typedef struct {
    client_accounts_t *accounts; // Borrowed.
    // Any thread. If `only` is not NULL, the reply has no rows of other principals.
    void (*write_usage) (void *argument, net_common_t *common, const client_account_t *only,
                         dt_buffer_t *body);
    void *argument;
} net_pools_t;

struct net_common {
    const dt_env_t *env;      // borrowed
    net_pools_t pools;        // Set before the net actors start.
    atomic_bool limits;       // shares have some
    atomic_bool shares_syncs; // The groups' logs do, so a further batch costs no write.
    atomic_bool is_leaving;   // The node is about to stop, and serves only its own calls.
    net_report_t reports;     // from the process, which finds out here that one is wanted
    atomic_size_t in_flight;  // requests accepted and not yet answered, as told once a round
    atomic_uint_least64_t in_flight_max;                         // of them
    _Atomic (dt_histogram_t *) durations[NET_COMMON_OPERATIONS]; // owned: of requests; NULL: none
    pthread_mutex_t lock;        // of what follows, and for who adds durations; held for moments
    net_shares_t shares;         // of clients
    net_share_limits_t settings; // For clients that have no limits of their own.
    bool has_own_rates;          // Some principal has its own limit of requests or writes.
    net_slow_t slow;             // requests that took longest
    int64_t slow_ns;             // those that take longer are told in the log; 0: none is
    net_report_made_t report;    // the last one from the process
    int64_t slow_told_ns;        // when the log had one last: at most one line a second,
    uint64_t slow_left_out;      // and so many were left out since

    _Atomic (struct net_rpc *) rpc; // Borrowed. NULL unless a program embeds the node.
};

void net_common_init (net_common_t *self, const dt_env_t *env, const net_limits_t *limits);
void net_common_deinit (net_common_t *self);

// Other limits hold from now on.
void net_common_adjust (net_common_t *self, const net_limits_t *limits);

static inline uint64_t net_common_in_flight_max (const net_common_t *self)
{
    return atomic_load_explicit (&self->in_flight_max, memory_order_relaxed);
}

// After a change of `settings` or `has_own_rates`.
static inline void net_common_note_limits (net_common_t *self)
{
    atomic_store (&self->limits, self->settings.in_flight_max > 0 ||
                                     self->settings.writes_max > 0 || self->has_own_rates);
}

// Whether clients are limited. If not, work is NET_CLASS_UNCOUNTED.
static inline bool net_common_limits (const net_common_t *self)
{
    return atomic_load_explicit (&self->limits, memory_order_relaxed);
}

// As net_client_t.owner.
static inline uint64_t net_account_owner (const client_account_t *account)
{
    return dt_hash_mix (account->number) | 1;
}

// A request that asks to be counted.
typedef struct {
    uint64_t owner;
    const client_account_t *account; // Has its own limits; may be NULL.
    size_t body_bytes;
    bool is_write;     // It counts towards a rate.
    bool is_on_credit; // As in net_claim_t.
    bool has_turn;     // Likewise.
    dt_buffer_t *why;  // A refusal of work or of bytes appends its text here, with a NUL.
    uint64_t key;      // See net_client_key. 0: the owner stands for it.
} net_applicant_t;

// Count a request in the pool of a class, unless its owner is at a limit there.
bool net_common_take (net_common_t *self, const net_applicant_t *who, net_class_t of_class);

// The same for request-bytes, which is counted whatever net_common_limits says. `yielding_bytes` is not
// 0 if the node is near in-flight-max: a client that has so much is then refused.
bool net_common_take_bytes (net_common_t *self, const net_applicant_t *who,
                            uint64_t yielding_bytes);

void net_common_give_back (net_common_t *self, const net_use_t *use);

// As net_shares_forget.
void net_common_forget_shares (net_common_t *self);

// The accounts have new rules. `has_own_rates`: some account limits requests in flight or writes.
void net_common_renew_accounts (net_common_t *self, bool has_own_rates);

// In `rows`, which has one row for each pool, fill in `used` and `limit` of the pools that are counted
// here: for an account, apart from its own limits, or (NULL) for all clients.
void net_common_usage (net_common_t *self, const client_account_t *account, protocol_usage_t *rows);

// Requests were answered: note how long they took, and log the slow ones.
void net_common_measure (net_common_t *self, net_answered_t *answered);

// As net_slow.h has them.
int64_t net_common_worth_ns (net_common_t *self, int64_t now_ns);
void net_common_write_slow (net_common_t *self, uint64_t items_max, dt_buffer_t *body);

// Append the process's last report. If that is old, nothing: another one is wanted then.
void net_common_report (net_common_t *self, dt_buffer_t *body);

// How long requests of an operation took, from being read to being answered; those that waited
// because they wanted to are left out. NULL: there were none. It lives as long as self.
const dt_histogram_t *net_common_durations (const net_common_t *self, uint32_t operation);

#endif // NET_COMMON_H
