// etcd_tally - how often a method was called, how its calls ended, and how long they took. Pure.

#ifndef ETCD_TALLY_H
#define ETCD_TALLY_H

#include <stdint.h>

#include "dtkv/etcd/rpc/etcd_call.h"

enum { ETCD_TALLY_BUCKETS = 11 };

// The upper bounds of the buckets. They are those of etcd.
static const int64_t etcd_tally_bounds_ms[ETCD_TALLY_BUCKETS] = {5,   10,   25,   50,   100,  250,
                                                                 500, 1000, 2500, 5000, 10000};

typedef struct {
    uint64_t begun;                           // calls
    uint64_t ended[ETCD_CODES];               // calls, by their code
    uint64_t received, sent;                  // messages
    uint64_t took_ms;                         // all calls that have ended
    uint64_t buckets[ETCD_TALLY_BUCKETS + 1]; // calls; the last bucket has no upper bound
} etcd_tally_t;

static inline void etcd_tally_end (etcd_tally_t *self, etcd_code_t code, int64_t took_ms)
{
    int bucket = 0;
    while (bucket < ETCD_TALLY_BUCKETS && took_ms > etcd_tally_bounds_ms[bucket]) {
        bucket++;
    }
    self->ended[code]++;
    self->took_ms += (uint64_t) took_ms;
    self->buckets[bucket]++;
}

#endif // ETCD_TALLY_H
