// sim_queues - a workload for sim_topics: workers and operators of two work queues.
//
// The jobs are the messages of SIM_TOPICS_LIMITED, and their results go to SIM_TOPICS_TRIMMED. A take
// may happen twice or get lost with its session. All other writes use the client's own session, which
// never ends, so their outcome and index are known. docs/internals/SIMULATOR.md lists the checks.

#ifndef SIM_QUEUES_H
#define SIM_QUEUES_H

#include "tests/sim/sim_topics.h"
#include "transport/protocol/protocol_queue.h"

enum { SIM_QUEUES = 2, SIM_QUEUES_OPERATORS = 2 }; // The other clients are workers.

// Stands for nil among the numbers of a request.
#define SIM_QUEUES_NIL UINT64_MAX

// What a reply says about a job. Writes come first, because a read at the same index sees them.
typedef enum {
    SIM_JOB_ACKNOWLEDGED = PROTOCOL_SETTLE_ACK,
    SIM_JOB_FAILED = PROTOCOL_SETTLE_FAIL,
    SIM_JOB_REJECTED = PROTOCOL_SETTLE_REJECT,
    SIM_JOB_RELEASED = PROTOCOL_SETTLE_RELEASE,
    SIM_JOB_DISCARDED = 4,
    SIM_JOB_REDRIVEN = 5,
    SIM_JOB_HELD = 6,
    SIM_JOB_DEAD = 7,
    SIM_JOB_KINDS = 8,
} sim_job_kind_t;

typedef struct {
    uint64_t offset;
    uint64_t index; // Of the reply.
    sim_job_kind_t kind;
    uint64_t token, attempt; // 0 unless the reply went to a worker.
} sim_job_event_t;

typedef struct {
    sim_topics_totals_t topics;
    uint64_t events[SIM_JOB_KINDS];
    uint64_t copies; // Messages that were read after the topic had deleted them.
    uint64_t waits;  // Takes that got their jobs later.
    uint64_t fenced; // Requests of workers that had lost their jobs.
} sim_queues_totals_t;

typedef struct {
    const char *path;
    uint64_t lease_ms, attempts_max;
    bool is_ordered; // By key.
    bool is_fair;
    uint64_t rate, key_rate; // Per second, or 0.
    dt_buffer_t starts;      // For sim_queues_rate.c.
    uint64_t stuck;          // How many jobs are being held for ever.
    uint64_t acknowledged;   // The queue's own count, at the last topic_get.
    dt_buffer_t dead;        // A uint64_t for each dead letter of the last job_list.
    dt_buffer_t events;      // Of type sim_job_event_t.
} sim_queue_t;

typedef struct {
    uint64_t token;   // 0 if the worker has no take.
    uint64_t session; // Or 0.
    uint64_t count;   // Of its jobs; 0 if it had to wait.
    uint64_t lease_ms;
    uint64_t attempt;             // 0 until it has been read.
    uint64_t next, read, end;     // The offsets up to which it is settled, is read, and reaches.
    int64_t lease_ns, session_ns; // Neither can run out before this time.
    bool has_ended;               // By take_end or session_close.
} sim_take_t;

typedef struct sim_queues sim_queues_t;
typedef struct sim_queues_user sim_queues_user_t;

typedef void (sim_queues_judge_fn) (sim_queues_user_t *self, const protocol_reply_t *reply,
                                    msgpack_cursor_t *body);

// A worker or an operator.
struct sim_queues_user {
    sim_queues_t *run;
    sim_topics_t *world;
    sim_topics_client_t *client;
    sim_queue_t *queue;
    sim_queues_judge_fn *judge; // Of its call. NULL leaves that to sim_topics.
    sim_job_kind_t action;      // What the call does to jobs.
    uint64_t offset, count;     // Which jobs those are.
    uint64_t index;             // The highest of its replies.
    sim_take_t take;
    bool is_draining; // It works without faults of its own, until only stuck jobs are left.
};

struct sim_queues {
    sim_queues_totals_t *totals;
    sim_queue_t queues[SIM_QUEUES];
    sim_queues_user_t users[SIM_TOPICS_CLIENTS];
    uint64_t first; // Of the topic, at the last topic_get.
    bool is_cured;  // No message is poisoned any more.
};

// Run a seed: see sim_preset_t. `totals` is a sim_queues_totals_t.
void sim_queues_run (uint64_t seed, bool verbose, dt_buffer_t *events, void *totals,
                     sim_result_t *result);

// Give an idle user a call. The caller writes its body to the buffer that is returned.
dt_buffer_t *sim_queues_begin (sim_queues_user_t *self, uint32_t operation,
                               sim_queues_judge_fn *judge);

// Write an array of a path, unless that is NULL, and numbers.
void sim_queues_write (dt_buffer_t *body, const char *path, const uint64_t *numbers, size_t count);
#define SIM_QUEUES_WRITE(body, path, ...)                                                          \
    sim_queues_write (body, path, (uint64_t[]) {__VA_ARGS__},                                      \
                      sizeof ((uint64_t[]) {__VA_ARGS__}) / sizeof (uint64_t))

// Whether the reply has code 0. Fails the run unless it has that code or `refusal`.
bool sim_queues_succeeded (sim_queues_user_t *self, const protocol_reply_t *reply,
                           uint32_t refusal);

// Check the array of messages in a reply of take_read, and return its length.
uint32_t sim_queues_judge_messages (sim_queues_user_t *self, uint64_t offset,
                                    msgpack_cursor_t *body);

// --- sim_queues_worker.c: each gives the user one call.

void sim_queues_work (sim_queues_user_t *self);
void sim_queues_take_for_ever (sim_queues_user_t *self);
void sim_queues_read (sim_queues_user_t *self);
void sim_queues_acknowledge (sim_queues_user_t *self, uint64_t count);

// --- sim_queues_operator.c: likewise.

void sim_queues_operate (sim_queues_user_t *self);
void sim_queues_limit_topic (sim_queues_user_t *self);
void sim_queues_publish (sim_queues_user_t *self);
void sim_queues_set (sim_queues_user_t *self, bool is_paused);
void sim_queues_get (sim_queues_user_t *self);
void sim_queues_list (sim_queues_user_t *self);
void sim_queues_read_dead (sim_queues_user_t *self, uint64_t offset);
void sim_queues_settle_dead (sim_queues_user_t *self, uint64_t offset, sim_job_kind_t action);

// --- sim_queues_history.c

const char *sim_job_kind_name (sim_job_kind_t kind);

// Record the same event for `count` consecutive jobs of the user's queue.
void sim_queues_note (sim_queues_user_t *self, sim_job_event_t event, uint64_t count);

// Check the events of every job. The queue must have been drained, and then listed and described.
void sim_queues_judge_history (sim_topics_t *world, sim_queue_t *queue);

// --- sim_queues_rate.c

// Record when the jobs of the user's take were handed out. Call it before the take is extended.
void sim_queues_note_starts (sim_queues_user_t *self);

// Forget those that the user is about to give back unstarted.
void sim_queues_forget_starts (sim_queues_user_t *self);

// Check that no second has more of those starts than the queue's rates allow.
void sim_queues_judge_rates (sim_topics_t *world, sim_queue_t *queue);

// --- sim_queues_order.c

// Check the order of each key's jobs. The queue's history must have passed its check.
void sim_queues_judge_order (sim_topics_t *world, sim_queue_t *queue);

#endif // SIM_QUEUES_H
