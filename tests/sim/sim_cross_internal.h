// sim_cross_internal - what the files of sim_cross share.
//
//     sim_cross.c         the phases
//     sim_cross_call.c    how a client gets one request answered
//     sim_cross_work.c    which requests the clients make
//     sim_cross_learn.c   what the replies add to the history
//     sim_cross_steps.c   what must hold for the steps in the logs, and the crashes that follow them

#ifndef SIM_CROSS_INTERNAL_H
#define SIM_CROSS_INTERNAL_H

#include "tests/lin/lin_serial.h"
#include "tests/sim/sim_cross.h"
#include "transport/protocol/protocol_operation.h"

// What each place has. In the history, a key is the place times ten plus one of these.
typedef enum {
    SIM_CROSS_REGISTER,                         // Two keys that get values by put.
    SIM_CROSS_COUNTER = SIM_CROSS_REGISTER + 2, // Two that get them by increment.
    SIM_CROSS_TOPIC = SIM_CROSS_COUNTER + 2,    // Its value is its end.
    SIM_CROSS_LOCK,                             // Its value is the latest token.
    SIM_CROSS_QUEUE,                            // Each job is a key that is written once.
    SIM_CROSS_ABSENT,                           // It never exists.
} sim_cross_slot_t;

enum {
    SIM_CROSS_ITEMS_MAX = 10,
    SIM_CROSS_RECENT = 64,
    // A session outlasts the run, so every outcome becomes known. No other session has this time to live.
    SIM_CROSS_SESSION_MS = 80000001,
};

// An operation, a condition or a guard.
typedef struct {
    uint32_t operation; // 0 if the item is not there.
    uint32_t place, slot;
    uint64_t value;  // That is written or expected, or a token.
    uint64_t offset; // Of a job.
    bool is_else;    // It applies if the condition does not hold.
} sim_cross_item_t;

typedef struct {
    uint32_t operation; // A transaction, a batch, or that of the only item; 0 if none is open.
    uint32_t group;     // Of an operation on a session. Otherwise 0.
    sim_cross_item_t guard, condition;
    sim_cross_item_t items[SIM_CROSS_ITEMS_MAX];
    uint32_t count;
} sim_cross_request_t;

typedef struct {
    uint64_t id, seq;
} sim_cross_session_t;

typedef struct {
    uint32_t routes[SIM_CROSS_PLACES];
    sim_cross_session_t sessions[SIM_CLUSTER_GROUPS_MAX + 1]; // By group.
    sim_cross_item_t lock;                                    // The last one that it has got.
    sim_cross_item_t job; // The next thing to do with the job that it has taken.
    uint64_t answers;

    sim_cross_request_t request;
    protocol_request_t sent; // The latest attempt.
    dt_buffer_t body;
    uint32_t code; // Of the latest reply.
    int64_t began_ns;
    int64_t next_ns; // Of the next attempt or request.
} sim_cross_client_t;

// A session that a group has opened. Its client may have missed the reply, and opened another.
typedef struct {
    uint32_t group;
    uint64_t id;
} sim_cross_opened_t;

// A transaction that a group has prepared lately.
typedef struct {
    uint64_t id;
    uint32_t node, home, other;
    uint64_t ticket; // Of the other group's hold, once the home has committed.
} sim_cross_known_t;

typedef struct {
    uint32_t node; // 0 if no crash is planned.
    int64_t due_ns;
    uint64_t kind;
    sim_cross_victim_t victim;
} sim_cross_crash_t;

struct sim_cross {
    sim_cluster_t *cluster;
    sim_cross_options_t options;
    dt_random_t random;
    sim_cross_client_t clients[SIM_CROSS_CLIENTS];
    enum { SIM_CROSS_IDLE, SIM_CROSS_BUSY, SIM_CROSS_RUSH } mood;
    int64_t pause_ns; // The longest time between two requests of a busy client.
    uint64_t serial;  // The source of ids and values.

    dt_buffer_t opened;  // A run of sim_cross_opened_t.
    dt_buffer_t written; // A run of sim_cross_written_t.
    lin_serial_t history;
    uint64_t latest[SIM_CROSS_PLACES][SIM_CROSS_TOPIC]; // The values that were seen last.
    uint64_t jobs[SIM_CROSS_PLACES];                    // That clients have acknowledged,
    uint64_t counted_jobs[SIM_CROSS_PLACES];            // and that the queue has counted.

    sim_cross_known_t known[SIM_CROSS_RECENT]; // By the remainder of the id.
    bool wants_crash[DTKV_CROSS_KINDS][SIM_CROSS_VICTIMS];
    bool is_source[SIM_CLUSTER_GROUPS_MAX + 1]; // A subtree is being copied out of the group.
    uint32_t crashes_in_moves; // So many more are wanted while a source awaits a commit.
    sim_cross_crash_t crash;
    sim_cross_known_t doubted; // The operator is about to commit it, unless its id is 0.
    uint64_t end_id;           // Of the operator's latest request.
};

static inline uint64_t sim_cross_below (sim_cross_t *self, uint64_t bound)
{
    return dt_random_below (&self->random, bound);
}

// Such steps happen only after a fault or a long wait.
static inline bool sim_cross_is_rare (uint64_t kind)
{
    return kind == DTKV_CROSS_ASK || kind == DTKV_CROSS_DOUBT || kind == DTKV_CROSS_TOUCH;
}

// sim_cross_call.c
// Open a request.
void sim_cross_call (sim_cross_t *self, sim_cross_client_t *client,
                     const sim_cross_request_t *request);
void sim_cross_attempt (sim_cross_t *self, sim_cross_client_t *client);

// sim_cross_work.c
sim_cross_request_t sim_cross_plain (sim_cross_item_t item);
// Make up the client's next request.
sim_cross_request_t sim_cross_draw (sim_cross_t *self, sim_cross_client_t *client);
void sim_cross_path (const sim_cross_t *self, const sim_cross_item_t *item,
                     char path[SIM_CROSS_PATH_BYTES]);
// Append the body of a request, and return the operation with which it is sent.
uint32_t sim_cross_write (const sim_cross_t *self, const sim_cross_request_t *request,
                          dt_buffer_t *body);

// sim_cross_learn.c
// Take the answer to the client's request. False if it is not one that the request may get.
bool sim_cross_learn (sim_cross_t *self, sim_cross_client_t *client, const protocol_reply_t *reply);

// sim_cross_steps.c
// Carry out the planned crash if it is due. Returns when it will be.
int64_t sim_cross_crash (sim_cross_t *self);
void sim_cross_end_doubt (sim_cross_t *self);

#endif // SIM_CROSS_INTERNAL_H
