// net_shares - counts what each owner (net_client_owner) has unanswered at a node, and its writes.
//
// Writes are counted like water: a second's worth may come at once, and no more than flows in after
// that. Owners that rest are forgotten. Pure: the time is given.

#ifndef NET_SHARES_H
#define NET_SHARES_H

#include <stdbool.h>
#include <stdint.h>

#include "transport/net/net_class.h"

typedef struct {
    uint64_t in_flight_max; // requests accepted and not yet answered; 0: any number
    uint64_t writes_max;    // a second; 0: any number
} net_share_limits_t;

typedef struct {
    uint64_t owner;                // 0: the slot is free.
    uint64_t amounts[NET_CLASSES]; // See net_class_amount.
    uint64_t bytes;                // Of its charged requests.
    int64_t paid_ns[NET_CLASSES];  // Up to when its writes have used up what flows in.
} net_share_t;

// All zero: nothing is counted.
typedef struct {
    net_share_t *slots; // owned: hash table
    uint32_t capacity;  // power of 2, or 0
    uint32_t used;      // slots
    net_share_t all;    // The amounts and bytes of all owners together.
} net_shares_t;

// What some requests of one owner and class count.
typedef struct {
    uint64_t owner; // Not 0.
    net_class_t of_class;
    uint64_t amount;
    uint64_t bytes;
    uint64_t
        key; // If it is neither 0 nor the owner, the amount counts for this client key as well.
} net_use_t;

void net_shares_deinit (net_shares_t *self);

// What an owner uses; all zero if it rests. Valid until the table is changed.
const net_share_t *net_shares_find (const net_shares_t *self, uint64_t owner);

// Count more, or less but never below 0.
void net_shares_add (net_shares_t *self, const net_use_t *use, int64_t now_ns);
void net_shares_remove (net_shares_t *self, const net_use_t *use);

typedef struct {
    net_class_t of_class; // Each class has its own allowance. That of waits counts turns.
    uint64_t writes_max;  // Per second; 0: any number.
    int64_t credit_ns;    // How far the allowance may be overdrawn.
} net_rate_t;

// Count one write. False, and nothing is counted: it would exceed the rate.
bool net_shares_pay (net_shares_t *self, uint64_t owner, const net_rate_t *rate, int64_t now_ns);

// Nobody will answer some that are in flight, and nobody knows whose they are: count anew. What is
// answered all the same is then counted twice, in the clients' favour.
void net_shares_forget (net_shares_t *self);

#endif // NET_SHARES_H
