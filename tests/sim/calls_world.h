// calls_world - simulated nodes whose cluster actor makes the calls that a test orders.
//
// Nodes 1 and 2 found group 1. Node 3 has no group and names them as its members, so it is a stranger.

#ifndef CALLS_WORLD_H
#define CALLS_WORLD_H

#include "raft/hosting/raft_calls.h"
#include "tests/sim/sim_lan.h"

#define MS(n) (INT64_C (1000000) * (n))

enum { FOUNDERS = 2, STRANGER = 3, NODES = 3, NO_CODE = 1000 };

// What the service does with a message.
enum {
    ECHO = 200, // It answers with the body.
    SLOW_ECHO,  // The same, after a second.
};

typedef struct calls_world calls_world_t;

typedef struct {
    bool is_old;               // It has no cluster actor, so it ignores calls.
    raft_calls_t *calls;       // Set once its service runs.
    fiber_group_t *fibers;     // Those of its cluster actor.
    raft_call_sender_t sender; // Of the last message that it got.
    unsigned messages;         // How many it got.
    unsigned warnings;         // Lines in its log.
} calls_node_t;

struct calls_world {
    sim_lan_t lan;
    sim_node_placement_t placement;
    raft_config_t founders;
    calls_node_t nodes[NODES + 1]; // By id.
    int client_code;               // Of the last reply to a client; NO_CODE before it.
    dt_buffer_t client_body;       // Its body.
};

// A call, and what became of it.
typedef struct {
    raft_call_t call;   // Its deadline is set when it begins.
    int64_t timeout_ms; // 0 means 3000.
    raft_calls_t *calls;
    bool is_message;
    bool is_done;
    int rc;
    raft_call_reply_t reply;
} calls_order_t;

// Start all nodes and wait until they serve. `variant` chooses the placement and the encryption.
enum { VARIANTS = 2 * SIM_NODE_PLACEMENTS };
void calls_world_init (calls_world_t *self, int variant);
void calls_world_deinit (calls_world_t *self);

void calls_world_start (calls_world_t *self, uint32_t id);
void calls_world_kill (calls_world_t *self, uint32_t id);
void calls_world_pass (calls_world_t *self, int64_t ms);

// Begin a call at a node; wait for its end; or do both. The last two return the reply's code, or
// the error if no reply came.
void calls_world_begin (calls_world_t *self, uint32_t from, calls_order_t *order);
int calls_world_finish (calls_world_t *self, calls_order_t *order);
int calls_world_call (calls_world_t *self, uint32_t from, calls_order_t *order);

// Describe a node truthfully, with its address.
raft_call_node_t calls_world_describe (calls_world_t *self, uint32_t id, raft_call_trust_t trust);

// Make this the only node in the list of node `at`.
void calls_world_list (calls_world_t *self, uint32_t at, const raft_call_node_t *node);

// Send a client's request without waiting; or wait for the code of the reply too.
void calls_world_push (calls_world_t *self, uint32_t to, const raft_call_t *request);
int calls_world_ask (calls_world_t *self, uint32_t to, const raft_call_t *request);

#endif // CALLS_WORLD_H
