// peer_vacancy_zmq - holds the peer endpoint of a node that has no data yet.
//
// It answers each question for a seed (peer_seed_zmq.h) with nil, and nothing else. It has
// a thread and a ZeroMQ context of its own.

#ifndef PEER_VACANCY_ZMQ_H
#define PEER_VACANCY_ZMQ_H

#include "base/dt_env.h"
#include "transport/security/curve_key.h"

typedef struct peer_vacancy peer_vacancy_t;

typedef struct {
    const char *endpoint;     // With a numeric address.
    const curve_pair_t *pair; // The cluster key. NULL: plain.
    uint32_t node_id;
    uint64_t cluster_id;
    // Called on the thread for each frame from a running node of that cluster.
    void (*on_caller) (void *argument, uint32_t node_id);
    void *argument;
} peer_vacancy_options_t;

// Errors are logged, and are those of zmq_edge_bind.
int peer_vacancy_new (peer_vacancy_t **self_p, const peer_vacancy_options_t *options,
                      const dt_env_t *env);

// The endpoint is free afterwards. Accepts NULL.
void peer_vacancy_destroy (peer_vacancy_t **self_p);

#endif // PEER_VACANCY_ZMQ_H
