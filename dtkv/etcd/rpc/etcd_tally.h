// etcd_tally - how often a method was called, how its calls ended, and how long they took; and how
// often each probe has passed. Pure.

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

// The checks of /readyz. /livez has only the serializable read.
typedef enum {
    ETCD_CHECK_DATA_CORRUPTION,
    ETCD_CHECK_SERIALIZABLE_READ,
    ETCD_CHECK_LINEARIZABLE_READ,
    ETCD_CHECK_NON_LEARNER,
    ETCD_CHECK_AUTH, // etcd does not have this one.
    ETCD_CHECKS,
} etcd_check_t;

static const char *const etcd_check_names[ETCD_CHECKS] = {
    "data_corruption", "serializable_read", "linearizable_read", "non_learner", "auth"};

typedef struct {
    uint64_t passed, failed;
    bool passed_last;
} etcd_probe_count_t;

// All zero at first.
typedef struct {
    etcd_probe_count_t health;
    etcd_probe_count_t checks[2][ETCD_CHECKS]; // of /readyz, and of /livez
} etcd_probe_counts_t;

#endif // ETCD_TALLY_H
