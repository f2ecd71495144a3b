// turns_world - a whole node whose state machine takes simulated time for its work.
//
// The store charges its own work by the keys and bytes that it visits (dtkv_cost.h). A few operations
// take a fixed time on top of that, in one piece. Every test fails if a step is longer than STEP_MS_MAX
// or if the bystander waits longer than WAIT_MS_MAX, unless it has planted a bug.
//
// Its programs are compiled with planted bugs. None is active unless a test plants it.

#ifndef TURNS_WORLD_H
#define TURNS_WORLD_H

#include "base/dt_planted.h"
#include "dtkv/server/audit/node_acts.h"
#include "tests/sim/sim_node.h"
#include "transport/protocol/protocol_operation.h"

#define MS INT64_C (1000000)

enum { HEAVY, HEAVY_TOO, BYSTANDER, CROWD, CLIENTS = CROWD + 12 };

enum { MANY = 400, SEEDS = 12, STEP_MS_MAX = 12, WAIT_MS_MAX = 50, CODES = 128 };

enum { IN_FLIGHT_MAX = 60000 };

typedef struct {
    uint64_t sent, answered;
    uint64_t codes[CODES]; // How many replies had each code.
    uint64_t last_id;      // Of the last reply that was not a refusal.
    uint64_t last_index;   // Of that reply.
} turns_client_t;

typedef struct {
    dt_env_t env;
    fiber_backend_sim_t *backend;
    vfs_sim_disk_t *disk;
    sim_node_t *node;
    const dt_machine_ops_t *inner; // The functions of the store.
    dt_machine_ops_t ops;          // The same, but they take time.
    int64_t step_ns;               // The work in the current round of the dispatcher.
    int64_t longest_step_ns;
    int64_t work_ns;         // All work so far.
    int64_t longest_wait_ns; // Of the bystander.
    bool has_one_principal;  // HEAVY and HEAVY_TOO prove the same key.
    bool has_administrator;  // HEAVY is the local administrator.
    uint32_t timeout_ms;     // Of the next requests.
    dt_env_t acts_env;       // Its log only counts bytes.
    node_acts_t *acts;       // It logs the administrative acts, as in dtd.
    uint64_t logged_bytes;   // Of all acts.
    uint64_t applied;        // The number of entries.
    turns_client_t clients[CLIENTS];
} turns_world_t;

extern turns_world_t turns_world;  // The machine's functions have no other way to it.
extern uint64_t turns_work_ms_max; // The transaction-work-max of the next world; 0: none.

// Start the node with a planted bug or DT_PLANTED_NONE, and wait until it is ready.
void turns_begin (int seed, unsigned bug);

// Check the longest step and wait, and stop the node. It must answer whatever is left waiting.
void turns_end (void);

int64_t turns_now_ns (void);

// One round of the node's dispatcher.
void turns_step (void);

// Send one frame of equal requests, and free the body.
void turns_send_body (uint32_t client, uint32_t operation, dt_buffer_t *body, int count);

// The same with a body that is about a path, or about "key".
void turns_send_at (uint32_t client, uint32_t operation, const char *path, int count);
void turns_send (uint32_t client, uint32_t operation, int count);

// Returns how long it took until the client had this many replies.
int64_t turns_await (uint32_t client, uint64_t replies);

// The bystander puts and gets in turn until the heavy client has all its replies. Returns its longest
// wait.
int64_t turns_stand_by (void);

#endif // TURNS_WORLD_H
