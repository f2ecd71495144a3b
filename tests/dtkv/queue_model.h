// queue_model - one topic with its work queues, as docs/internals/PROTOCOL.md and
// docs/use/QUEUES.md describe them.
//
// It has a slot for every offset, and keeps nothing that it can count. It shares no code with the store.

#ifndef QUEUE_MODEL_H
#define QUEUE_MODEL_H

#include <stdbool.h>

#include "transport/protocol/protocol_queue.h"

enum { MODEL_KEYS = 4 };
enum { MODEL_QUEUES = 2, MODEL_OFFSETS = 200, MODEL_TAKES = 8, MODEL_SESSIONS = 3, MODEL_NIL = -1 };

typedef struct {
    int token, session, count, lease_ms;
    int due_ms; // The end of its wait.
    int name;
    bool is_repeated;
} model_take_t;

typedef struct {
    bool exists, is_copied, has_reason;
    int state, attempts, cause;
    int key; // 0 if it has none, or the queue did not need it.
    int due_ms, time_ms;
    model_take_t take; // Zeroed unless it is held.
} model_job_t;

// What a rate remembers.
typedef struct {
    int at_ms; // The last start by the even schedule.
    int count, token;
    bool counts_held; // `count` includes every held job.
} model_starts_t;

typedef struct {
    int id; // 0 if the queue does not exist.
    int settings[PROTOCOL_QUEUE_SETTINGS];
    int next, acknowledged, failures, missed;
    model_job_t jobs[MODEL_OFFSETS];
    model_take_t takes[MODEL_TAKES]; // Those that wait, oldest first.
    int take_count;
    bool is_cancelled[MODEL_OFFSETS]; // Only from `next` on.
    uint64_t turn;                    // The hash of the key that has had the last one.
    model_starts_t starts, key_starts[MODEL_KEYS];
} model_queue_t;

typedef struct {
    int id; // 0 if it is not open.
    int due_ms;
} model_session_t;

// It starts zeroed.
typedef struct {
    int now_ms, wall_ms;
    int first, end;
    int old_end;                 // Before the current entry.
    int keys[MODEL_OFFSETS];     // 0 for a message without one.
    uint64_t hashes[MODEL_KEYS]; // Of the keys, which take turns in that order.
    int messages_max, until_consumed;
    bool keeps_leases; // As from feature level 11 on: jobs outlive a session that expires.
    model_queue_t queues[MODEL_QUEUES];
    model_session_t sessions[MODEL_SESSIONS];
} queue_model_t;

typedef struct {
    int action, cause;
    int delay_ms; // Or MODEL_NIL.
    bool has_reason;
} model_outcome_t;

void queue_model_add (const queue_model_t *self, model_queue_t *queue, int id);

// The number of jobs in a state, and of those that are not dead.
int queue_model_count (const model_queue_t *queue, int state);
int queue_model_open (const model_queue_t *queue);
int queue_model_blocked (const model_queue_t *queue);

// Whether it has to learn the keys of its messages.
bool queue_model_is_keyed (const model_queue_t *queue);

// What clients are told as `next`.
int queue_model_next (const model_queue_t *queue);

// Returns whether there was such a job.
bool queue_model_cancel (const queue_model_t *self, model_queue_t *queue, int offset);

// Tell a queue the keys at these offsets. The limit of its look-ahead is beyond MODEL_OFFSETS.
void queue_model_learn_keys (const queue_model_t *self, model_queue_t *queue, int from, int to);

// Returns the number of jobs that the take gets now.
int queue_model_take (const queue_model_t *self, model_queue_t *queue, model_take_t take);

// Whether a token may settle or extend a job.
bool queue_model_holds (const queue_model_t *self, const model_job_t *job, int token);

// End an attempt. Returns whether that makes a dead letter.
bool queue_model_settle (const queue_model_t *self, model_queue_t *queue, model_job_t *job,
                         model_outcome_t outcome);
void queue_model_end_wait (model_queue_t *queue, int token);
void queue_model_end_session (queue_model_t *self, model_session_t *session);

// Apply a CLOCK entry. Returns whether it has ended a lease or a delay.
bool queue_model_expire (queue_model_t *self);

// After each entry: pass on the new keys, apply retention, and serve the waiting takes.
void queue_model_finish_entry (queue_model_t *self);

// Call the first before take_end releases a job, and the second after a change of settings.
void queue_model_uncount_start (const queue_model_t *self, model_queue_t *queue,
                                const model_job_t *job);
void queue_model_follow_rates (const queue_model_t *self, model_queue_t *queue);

#endif // QUEUE_MODEL_H
