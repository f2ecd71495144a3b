// peer_seed_zmq - asks one node which cluster it belongs to, before this node has a peer port.
//
// It blocks the calling thread, and uses a ZeroMQ context of its own.

#ifndef PEER_SEED_ZMQ_H
#define PEER_SEED_ZMQ_H

#include "base/dt_buffer.h"
#include "base/dt_env.h"
#include "transport/security/curve_key.h"

enum { PEER_SEED_NIL_BYTES = 1 }; // A node without data answers with nil.

typedef struct {
    const char *endpoint;        // The peer endpoint of the node to ask.
    const curve_keyring_t *keys; // The cluster keys, which are tried in turn. Without any: plain.
    uint32_t node_id;            // The id that this node wants to use.
    uint64_t directory_id;       // Of this node's data directory; 0 if it has none yet.
    int64_t deadline_ns;         // On the clock of the environment.
    bool accepts_empty;          // The answer of a node without data counts too.
} peer_seed_question_t;

typedef enum {
    PEER_SEED_UNREACHABLE,  // No connection could be made.
    PEER_SEED_NO_HANDSHAKE, // The other side has another key, or none, or speaks another protocol.
    PEER_SEED_SILENT,       // It accepted the connection, but sent nothing useful.
    PEER_SEED_CLIENT_PORT,  // It is a node's endpoint for clients.
    PEER_SEED_TOO_OLD,      // It does not know the question.
    PEER_SEED_ANSWERED,     // All fields of the answer are set.
} peer_seed_outcome_t;

// Start with all zero.
typedef struct {
    uint64_t cluster_id;
    uint32_t node_id; // Of the node that answered.
    dt_buffer_t body; // Owned: the body of its PEER_LINK_SEED_ANSWER.
} peer_seed_answer_t;

// Ask until the outcome is certain or the deadline has passed.
peer_seed_outcome_t peer_seed_ask (const peer_seed_question_t *question, const dt_env_t *env,
                                   peer_seed_answer_t *answer);

#endif // PEER_SEED_ZMQ_H
