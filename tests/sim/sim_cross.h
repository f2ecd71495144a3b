// sim_cross - clients whose requests span groups, for the presets in which subtrees move.
//
// They use a few keys, a topic, a queue and a lock below each of some paths, and know nothing of the groups
// but what MOVED tells them. Each repeats its request until it has the answer, so the history is complete. It
// must be strictly serializable (lin_serial.h). Nodes crash on purpose at the steps of their transactions.

#ifndef SIM_CROSS_H
#define SIM_CROSS_H

#include "dtkv/core/modules/cross/dtkv_cross.h"
#include "tests/sim/sim_director.h"

enum {
    SIM_CROSS_CLIENTS = 4,
    SIM_CROSS_PLACES = 4,
    SIM_CROSS_PATH_BYTES = 64,
    SIM_CROSS_SENDER = 254, // The low byte of the id of each request.
};

typedef enum {
    SIM_CROSS_COORDINATOR,
    SIM_CROSS_HOME_LEADER,
    SIM_CROSS_OTHER_LEADER, // That of a group which has prepared a part.
    SIM_CROSS_VICTIMS,
} sim_cross_victim_t;

typedef struct {
    uint64_t judged;                  // Requests in the histories.
    uint64_t guarded, jobs;           // Guarded writes and acknowledgements that have succeeded.
    uint64_t ended;                   // Transactions in doubt that the operator has committed.
    uint64_t steps[DTKV_CROSS_KINDS]; // That groups have applied.
    uint64_t crashes[DTKV_CROSS_KINDS][SIM_CROSS_VICTIMS]; // Just after such a step.
} sim_cross_totals_t;

typedef struct {
    sim_cluster_t *cluster;
    sim_cross_totals_t *totals;
    const char *places[SIM_CROSS_PLACES]; // Directories that are in group 1 at first.
    uint32_t groups;                      // Those from 1 to this number hold the tree.
    uint32_t client;                      // The world's number for the connection.
    bool has_rivals;   // Other clients set limits and quotas, so a write may be refused for good.
    bool never_forces; // The operator commits no transaction that is in doubt.
} sim_cross_options_t;

// A value that a key has got. No key gets one twice.
typedef struct {
    uint32_t transaction; // Its number in the history.
    char path[SIM_CROSS_PATH_BYTES];
    uint64_t value;
} sim_cross_written_t;

typedef struct sim_cross sim_cross_t;

sim_cross_t *sim_cross_new (const sim_cross_options_t *options);

// Accepts NULL.
void sim_cross_destroy (sim_cross_t **self_p);

// --- for the director ------------------------------------------------------------------------------

// Do what is due, and return when the next thing will be.
int64_t sim_cross_act (sim_cross_t *self);

void sim_cross_take (sim_cross_t *self, const protocol_reply_t *reply);

// A group has applied an entry for the first time.
void sim_cross_see_entry (sim_cross_t *self, uint32_t group, const dtkv_store_t *store,
                          const dt_entry_t *entry);

// What the answered requests have written, one transaction after the other. Returns the count.
size_t sim_cross_written (const sim_cross_t *self, const sim_cross_written_t **items);

// --- phases, of which the first and the last need a cluster without faults -------------------------

// Open the sessions, and create the keys.
void sim_cross_set_up (sim_cross_t *self);

// Let the clients begin requests, or not.
void sim_cross_set_busy (sim_cross_t *self, bool is_busy);

// Check that nobody starves when all want the same keys. Then read everything, close the sessions, and judge
// the history.
void sim_cross_finish (sim_cross_t *self);

// --- totals ----------------------------------------------------------------------------------------

void sim_cross_print (const sim_cross_totals_t *totals);

// Whether each kind of node has crashed at each step. Prints those that have not.
bool sim_cross_covers (const sim_cross_totals_t *totals);

#endif // SIM_CROSS_H
