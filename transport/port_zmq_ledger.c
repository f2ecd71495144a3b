#include "transport/port_zmq_ledger.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"

#define BUCKETS_MIN 64

enum {
    SHORT_BYTES = 4096,   // The longest frame of joined replies.
    ASSURED_BYTES = 4096, // A connection that has less in short replies gets another.
    REFUSALS_PART = 16,   // Short replies may exceed the total by this part of it.
    QUEUED_BYTES = 256,   // libzmq's memory and ours for a body and its delimiter.
    ENVELOPE_FACTOR = 32, // A frame takes 64 bytes in the queue, and at least 2 in a route.
};

// How a body counts.
typedef struct {
    client_accounts_t *accounts; // NULL: only in this ledger.
    client_account_t *payer;     // May be NULL.
    uint32_t more_bytes;         // Beside its own; not 0 exactly if it is a short reply.
    bool is_assured;             // It counts only for its connection.
} s_charge_t;

// The sum over all clients. Outlives the ledger while bodies are inside libzmq.
typedef struct {
    atomic_size_t bytes;
    atomic_size_t short_bytes; // The part of that in short replies.
    atomic_uint references; // the ledger's and one per account
} s_total_t;

struct port_zmq_account {
    atomic_size_t bytes;      // waiting for this client
    atomic_size_t short_bytes; // The same for short replies, which `bytes` leaves out.
    atomic_uint references;   // the ledger's and one per body inside libzmq
    s_total_t *total;         //
    s_charge_t charge;        // For the next body; used on the port's thread only.
    port_zmq_account_t *next; // in its bucket
    uint64_t hash;            // of the route
    uint8_t door;             // of the route
    uint8_t route_bytes;      //
    uint8_t route[];          //
};

struct port_zmq_ledger {
    size_t client_bytes_max;
    size_t total_bytes_max;
    size_t backlog_bytes_max; // the total, for a client that already has something waiting
    uint64_t seed;
    s_total_t *total;
    port_zmq_account_t **buckets;
    size_t bucket_count; // a power of two
    size_t accounts;     // in the buckets
    size_t sweep_at;     // number of accounts at which settled ones are looked for
};

// A body inside libzmq. Its bytes are set last, with release, and read first, with acquire: the
// handover through libzmq's queues would do, but is not visible to those who check for races.
typedef struct {
    port_zmq_account_t *account;
    s_charge_t charge;
    bool keep; // set and read on the port's thread only
    atomic_size_t bytes;
} s_body_t;

static void s_total_unref (s_total_t *total)
{
    if (atomic_fetch_sub (&total->references, 1) == 1) {
        free (total);
    }
}

static void s_account_unref (port_zmq_account_t *account)
{
    if (atomic_fetch_sub (&account->references, 1) == 1) {
        s_total_unref (account->total);
        free (account);
    }
}

port_zmq_ledger_t *port_zmq_ledger_new (size_t client_bytes_max, size_t total_bytes_max,
                                        uint64_t seed)
{
    port_zmq_ledger_t *self = dt_zalloc (1, sizeof *self);
    self->client_bytes_max = client_bytes_max;
    self->total_bytes_max = total_bytes_max;
    self->backlog_bytes_max = total_bytes_max;
    self->seed = seed;
    self->total = dt_zalloc (1, sizeof *self->total);
    atomic_init (&self->total->references, 1);
    self->bucket_count = BUCKETS_MIN;
    self->buckets = dt_zalloc (self->bucket_count, sizeof *self->buckets);
    self->sweep_at = BUCKETS_MIN;
    return self;
}

void port_zmq_ledger_keep_reserve (port_zmq_ledger_t *self)
{
    self->backlog_bytes_max =
        transport_backlog_bytes_max (self->client_bytes_max, self->total_bytes_max);
}

void port_zmq_ledger_destroy (port_zmq_ledger_t **self_p)
{
    port_zmq_ledger_t *self = *self_p;
    if (!self) {
        return;
    }
    for (size_t i = 0; i < self->bucket_count; i++) {
        while (self->buckets[i]) {
            port_zmq_account_t *account = self->buckets[i];
            self->buckets[i] = account->next;
            s_account_unref (account);
        }
    }
    s_total_unref (self->total);
    free (self->buckets);
    free (self);
    *self_p = NULL;
}

// Move the accounts with something waiting into `count` buckets and let go of the others.
static void s_sweep (port_zmq_ledger_t *self, size_t count)
{
    port_zmq_account_t **buckets = dt_zalloc (count, sizeof *buckets);
    for (size_t i = 0; i < self->bucket_count; i++) {
        port_zmq_account_t *next;
        for (port_zmq_account_t *account = self->buckets[i]; account; account = next) {
            next = account->next;
            if (atomic_load (&account->references) == 1) {
                self->accounts--;
                s_account_unref (account);
                continue;
            }
            account->next = buckets[account->hash & (count - 1)];
            buckets[account->hash & (count - 1)] = account;
        }
    }
    free (self->buckets);
    self->buckets = buckets;
    self->bucket_count = count;
}

static port_zmq_account_t *s_open (port_zmq_ledger_t *self, const transport_route_t *route,
                                   uint64_t hash)
{
    const size_t route_bytes = transport_route_connection_bytes (route);
    if (self->accounts >= self->sweep_at) {
        s_sweep (self, self->bucket_count);
        if (self->accounts > self->bucket_count) {
            s_sweep (self, self->bucket_count * 2);
        }
        self->sweep_at = 2 * self->accounts + BUCKETS_MIN;
    }
    port_zmq_account_t *account = dt_zalloc (1, sizeof *account + route_bytes);
    atomic_init (&account->references, 1);
    account->total = self->total;
    atomic_fetch_add (&self->total->references, 1);
    account->hash = hash;
    account->door = route->door;
    account->route_bytes = (uint8_t) route_bytes;
    memcpy (account->route, route->data, route_bytes);
    account->next = self->buckets[hash & (self->bucket_count - 1)];
    self->buckets[hash & (self->bucket_count - 1)] = account;
    self->accounts++;
    return account;
}

static port_zmq_account_t *s_account (port_zmq_ledger_t *self, const transport_route_t *route)
{
    const size_t route_bytes = transport_route_connection_bytes (route);
    uint64_t hash = dt_hash64 (route->data, route_bytes, self->seed);
    port_zmq_account_t *account = self->buckets[hash & (self->bucket_count - 1)];
    while (account && (account->hash != hash || account->door != route->door ||
                       account->route_bytes != route_bytes ||
                       memcmp (account->route, route->data, route_bytes) != 0)) {
        account = account->next;
    }
    return account ? account : s_open (self, route, hash);
}

port_zmq_account_t *port_zmq_ledger_admit (port_zmq_ledger_t *self, const transport_route_t *route,
                                           size_t bytes)
{
    size_t total = atomic_load (&self->total->bytes);
    if (total != 0 && total + bytes > self->total_bytes_max) {
        return NULL;
    }
    port_zmq_account_t *account = s_account (self, route);
    size_t waiting = atomic_load (&account->bytes);
    const bool fits =
        waiting + bytes <= self->client_bytes_max && total + bytes <= self->backlog_bytes_max;
    return waiting == 0 || fits ? account : NULL;
}

// An owner that is far beyond its share leaves the last eighth of the total to others. Long replies can
// fill the share or the total, and the refusals of further ones must still get through.
static bool s_has_space_for_short (const port_zmq_ledger_t *self, const s_charge_t *charge,
                                   size_t cost)
{
    const size_t size = self->total_bytes_max, reserve = size / REFUSALS_PART;
    const size_t total = atomic_load (&self->total->bytes) + cost;
    const bool has_space = total <= size - size / CLIENT_EXCESS_PART;
    const bool has_reserve = atomic_load (&self->total->short_bytes) + cost <= reserve;
    if (!charge->payer) {
        return has_space || has_reserve;
    }
    const protocol_usage_t usage =
        client_accounts_usage (charge->accounts, charge->payer, PROTOCOL_POOL_REPLY_BYTES);
    const uint64_t wanted = usage.used + cost;
    if (wanted <= usage.limit) {
        return true;
    }
    const uint64_t excess = wanted - usage.limit;
    return has_reserve || (excess <= reserve / 4 && total <= size + reserve) ||
           (has_space &&
            excess <= client_accounts_size (charge->accounts, usage.pool) / CLIENT_EXCESS_PART);
}

port_zmq_account_t *port_zmq_ledger_admit_reply (port_zmq_ledger_t *self,
                                                 const transport_route_t *route, size_t bytes,
                                                 client_accounts_t *accounts, uint64_t who)
{
    const bool is_short = bytes <= SHORT_BYTES;
    port_zmq_account_t *account =
        is_short ? s_account (self, route) : port_zmq_ledger_admit (self, route, bytes);
    if (!account) {
        return NULL;
    }
    const size_t waiting = atomic_load (&account->short_bytes);
    s_charge_t *charge = &account->charge;
    *charge = (s_charge_t){
        .more_bytes = is_short ? QUEUED_BYTES + ENVELOPE_FACTOR * route->envelope_bytes : 0,
        .is_assured = is_short && waiting < ASSURED_BYTES,
    };
    if (charge->is_assured) {
        return account;
    }
    charge->accounts = accounts;
    charge->payer = accounts ? client_accounts_find (accounts, who) : NULL;
    const size_t cost = bytes + charge->more_bytes;
    return !is_short || (waiting + cost <= self->client_bytes_max &&
                         s_has_space_for_short (self, charge, cost))
               ? account
               : NULL;
}

// Add a body to its sums (sign 1), or take it out (-1).
static void s_count (const s_body_t *body, size_t bytes, int64_t sign)
{
    const s_charge_t *charge = &body->charge;
    port_zmq_account_t *account = body->account;
    const int64_t cost = sign * (int64_t) (bytes + charge->more_bytes);
    if (!charge->is_assured) {
        atomic_fetch_add (&account->total->bytes, (size_t) cost);
        atomic_fetch_add (&account->total->short_bytes, charge->more_bytes ? (size_t) cost : 0);
    }
    atomic_fetch_add (charge->more_bytes ? &account->short_bytes : &account->bytes, (size_t) cost);
    if (charge->accounts) {
        client_accounts_add (charge->accounts, charge->payer, PROTOCOL_POOL_REPLY_BYTES, cost);
    }
}

void *port_zmq_ledger_enter (port_zmq_account_t *account, size_t bytes)
{
    s_body_t *body = dt_malloc (sizeof *body);
    body->account = account;
    body->keep = false;
    body->charge = account->charge;
    atomic_fetch_add (&account->references, 1);
    s_count (body, bytes, 1);
    atomic_store_explicit (&body->bytes, bytes, memory_order_release);
    return body;
}

void port_zmq_ledger_keep (void *hint)
{
    ((s_body_t *) hint)->keep = true;
}

void port_zmq_ledger_return (void *data, void *hint)
{
    s_body_t *body = hint;
    size_t bytes = atomic_load_explicit (&body->bytes, memory_order_acquire);
    s_count (body, bytes, -1);
    s_account_unref (body->account);
    if (!body->keep) {
        free (data);
    }
    free (body);
}

size_t port_zmq_ledger_bytes (const port_zmq_ledger_t *self)
{
    return atomic_load (&self->total->bytes);
}
