// net_class - decides in which pool of the ledger a request counts until it is answered (docs/design/access.md).
//
// Requests that wait, renew or release have pools of their own, so that the limits on other work neither
// count nor refuse them. Beyond its share of such a pool, a request is ordinary work. Pure.

#ifndef NET_CLASS_H
#define NET_CLASS_H

#include "transport/protocol/protocol_request.h"

typedef enum {
    NET_CLASS_UNCOUNTED, // Work, while no client's requests are limited.
    NET_CLASS_WORK,
    NET_CLASS_WAIT,
    NET_CLASS_RENEWAL,
    NET_CLASS_RELEASE,
    NET_CLASSES,
} net_class_t;

// The pools that a request asks for.
typedef struct {
    bool may_wait;      // It tries NET_CLASS_WAIT first.
    net_class_t upkeep; // NET_CLASS_RENEWAL or NET_CLASS_RELEASE; NET_CLASS_WORK if it is neither.
    bool is_on_credit;  // It also changes keys. So it counts as a write, but may overdraw the rate.
    bool has_turn; // It starts a worker or a job, so its owner's other work must not starve it.
} net_claim_t;

// For a request that has passed its group's check.
net_claim_t net_class_claim (const protocol_request_t *request);

enum {
    NET_CHARGED_BYTES_MORE = 512, // What a request counts beside its body.
    NET_CLASS_UNIT_BYTES = 1024,
};

// How much a request counts in the pool of its class.
static inline uint64_t net_class_amount (net_class_t of_class, size_t body_bytes)
{
    return of_class > NET_CLASS_WORK
               ? 1 + (body_bytes + NET_CHARGED_BYTES_MORE) / NET_CLASS_UNIT_BYTES
               : of_class == NET_CLASS_WORK;
}

#endif // NET_CLASS_H
