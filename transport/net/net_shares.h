// net_shares - how much of a node one client may take: requests in flight, and writes a second.
//
// It also counts the bytes of large requests, of which each client has a share (client_accounts.h).
//
// So that one that floods is told to wait, and the others notice nothing. Writes are counted like
// water: a second's worth may come at once, and no more than flows in after that. Clients that rest
// are forgotten. Pure: the time is given.

#ifndef NET_SHARES_H
#define NET_SHARES_H

#include <stdbool.h>
#include <stdint.h>

typedef struct {
    uint64_t in_flight_max; // requests accepted and not yet answered; 0: any number
    uint64_t writes_max;    // a second; 0: any number
} net_share_limits_t;

typedef struct net_share net_share_t; // of one client

typedef struct {
    net_share_limits_t limits;
    net_share_t *slots; // owned: hash table
    uint32_t capacity;  // power of 2, or 0
    uint32_t used;      // slots
    uint64_t bytes;     // Of the large requests of all clients.
} net_shares_t;

typedef enum {
    NET_SHARE_GRANTED,
    NET_SHARE_IN_FLIGHT, // too many requests are
    NET_SHARE_WRITES,    // there were too many
} net_share_answer_t;

void net_shares_init (net_shares_t *self, const net_share_limits_t *limits);
void net_shares_deinit (net_shares_t *self);

static inline bool net_shares_limit (const net_shares_t *self)
{
    return self->limits.in_flight_max > 0 || self->limits.writes_max > 0;
}

// A client, by a number that is not 0, wants to have a request carried out.
net_share_answer_t net_shares_take_within (net_shares_t *self, uint64_t client, bool write,
                                           int64_t now_ns, const net_share_limits_t *limits);

// Count more bytes for a client, or fewer, but never below 0.
void net_shares_add_bytes (net_shares_t *self, uint64_t client, uint64_t bytes, int64_t now_ns);
void net_shares_remove_bytes (net_shares_t *self, uint64_t client, uint64_t bytes);

typedef struct {
    uint64_t in_flight;
    uint64_t bytes;
    int64_t writes_ns; // How much of a second's allowance of writes is used up.
} net_share_use_t;

net_share_use_t net_shares_use (const net_shares_t *self, uint64_t client, int64_t now_ns);

// So many of its requests were answered.
void net_shares_give_back (net_shares_t *self, uint64_t client, uint64_t requests);

// Nobody will answer some that are in flight, and nobody knows whose they are: count anew. What is
// answered all the same is then counted twice, in the clients' favour.
void net_shares_forget (net_shares_t *self);

#endif // NET_SHARES_H
