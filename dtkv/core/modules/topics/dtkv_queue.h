// dtkv_queue - the replicated state of one work queue, and the life of its jobs (docs/design/topics.md).
//
// Every offset below `next` is finished, missed, parked, or a job. Waiting takes are state too, so the
// entry that publishes a message also hands it out.

#ifndef DTKV_QUEUE_H
#define DTKV_QUEUE_H

#include "dtkv/core/modules/topics/dtkv_flow.h"
#include "dtkv/core/modules/topics/dtkv_jobs.h"
#include "raft/machine/raft_topic_outbox.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/msgpack_cursor.h"

typedef struct {
    uint64_t token;   // The index of its entry.
    uint64_t session; // Or 0. See DTKV_HOLDER_PRINCIPAL.
    uint64_t due_ms;  // The cluster time at which it stops waiting.
    uint32_t count;   // The most jobs that it wants.
    uint32_t lease_ms;
    uint64_t name; // Or 0. See DTKV_NAME_REPEATED.
} dtkv_take_t;

typedef struct {
    uint64_t id; // The create index of its key.
    uint64_t settings[PROTOCOL_QUEUE_SETTINGS];
    uint64_t next; // The first offset that has never been handed out.
    uint64_t acknowledged;
    uint64_t failures;
    uint64_t missed;
    dtkv_jobs_t jobs;
    dtkv_flow_t flow;
    dtkv_take_t *takes; // Owned: those that wait, oldest first.
    size_t take_count;
    uint64_t takes_digest;
    uint64_t due_ms;     // Nothing is due before this time. It can differ between replicas.
    uint32_t references; // One for each copy of its topic. Only a queue with one may change.
} dtkv_queue_t;

// What a queue needs to know about its topic and about the current entry.
typedef struct {
    uint64_t first;
    uint64_t end;
    uint64_t wall_ms;
    uint64_t cluster_ms;
    uint64_t *group_jobs; // The jobs and waiting takes of the group. New jobs are added to it.
    uint64_t jobs_max;    // The topic has space for jobs until that count is so high.
    raft_topic_outbox_t *outbox;
    bool may_park;       // The group is at feature level 11.
    bool has_many_rates; // As in dtkv_agreed_t.
} dtkv_queue_context_t;

static inline uint64_t dtkv_queue_jobs_left (const dtkv_queue_context_t *context)
{
    return dtkv_left (context->jobs_max, *context->group_jobs);
}

// How the attempts of consecutive jobs end.
typedef struct {
    uint64_t offset;
    uint64_t count;
    uint64_t delay_ms; // UINT64_MAX: the backoff after a failure, and none after a release.
    msgpack_slice_t reason;
    protocol_settle_t action;
} dtkv_settlement_t;

// Each returns a queue with one reference.
dtkv_queue_t *dtkv_queue_new (uint64_t id, uint64_t next);
dtkv_queue_t *dtkv_queue_copy (const dtkv_queue_t *self);

// Drop a reference and null the pointer.
void dtkv_queue_release (dtkv_queue_t **self_p);

// Whether it has a setting that version 0.3.0 lacks, and whether it has anything of that kind.
bool dtkv_queue_has_flow_settings (const dtkv_queue_t *self);
bool dtkv_queue_has_flow (const dtkv_queue_t *self);

// Whether it has to know the key of a message before it can hand it out.
static inline bool dtkv_queue_is_keyed (const dtkv_queue_t *self)
{
    return self->settings[PROTOCOL_QUEUE_ORDER_BY_KEY] | self->settings[PROTOCOL_QUEUE_FAIR] |
           self->settings[PROTOCOL_QUEUE_KEY_RATE] | self->flow.parked.count;
}

uint64_t dtkv_queue_digest (const dtkv_queue_t *self);
uint64_t dtkv_queue_memory (const dtkv_queue_t *self);

// The number of jobs that are not dead.
uint64_t dtkv_queue_open_jobs (const dtkv_queue_t *self);

// Those that count towards max-open. Most ready jobs of a keyed queue have never been started.
uint64_t dtkv_queue_started_jobs (const dtkv_queue_t *self);

// `next`, plus the cancelled messages after it. The topic's end minus this is the rest of the backlog.
uint64_t dtkv_queue_reported_next (const dtkv_queue_t *self);

// The offset of the oldest message that is ready, parked or not reached yet. It may be the topic's end.
uint64_t dtkv_queue_oldest_waiting (const dtkv_queue_t *self);

// The offset of the oldest message that is neither finished nor dead.
uint64_t dtkv_queue_position (const dtkv_queue_t *self);

// The lowest offset, from `first` on, that the topic must keep for this queue.
uint64_t dtkv_queue_needed_from (const dtkv_queue_t *self, uint64_t first);

// The exact cluster time of the next deadline, or UINT64_MAX. It looks at every job.
uint64_t dtkv_queue_find_due_ms (const dtkv_queue_t *self);

// The first job that a token holds, and the next one. NULL if there is none.
dtkv_job_t *dtkv_queue_first_held (const dtkv_queue_t *self, uint64_t token, uint64_t cluster_ms);
dtkv_job_t *dtkv_queue_next_held (const dtkv_queue_t *self, dtkv_job_t *job, uint64_t token);

// Whether a session holds a job or has a waiting take.
bool dtkv_queue_has_session (const dtkv_queue_t *self, uint64_t session);

// Whether the queue keeps its invariants in a topic with these offsets.
bool dtkv_queue_is_sound (const dtkv_queue_t *self, uint64_t first, uint64_t end);

static inline void dtkv_queue_note_due (dtkv_queue_t *self, uint64_t due_ms)
{
    self->due_ms = due_ms > 0 && due_ms < self->due_ms ? due_ms : self->due_ms;
}

// --- from messages to jobs: dtkv_queue_keys.c ---

// How much the queue's group can still take.
typedef struct {
    uint64_t group_jobs;
    uint64_t jobs_left; // What dtkv_topics_jobs_left returns.
    bool has_many_rates;
} dtkv_queue_space_t;

static inline dtkv_queue_space_t dtkv_queue_space (const dtkv_queue_context_t *context)
{
    return (dtkv_queue_space_t) {*context->group_jobs, dtkv_queue_jobs_left (context),
                                 context->has_many_rates};
}

// Whether a keyed queue has as many jobs as it makes without looking at their keys.
bool dtkv_queue_is_window_full (const dtkv_queue_t *self, dtkv_queue_space_t space);

// How many keys a keyed queue wants now, from `next` on. It is 0 for other queues.
uint64_t dtkv_queue_keys_wanted (const dtkv_queue_t *self, dtkv_queue_space_t space);

// The same when space is short.
uint64_t dtkv_queue_keys_needed (const dtkv_queue_t *self);

// How many keys it wants again, from flow.reread_from on.
uint64_t dtkv_queue_reread_wanted (const dtkv_queue_t *self, dtkv_queue_space_t space);

// The hashes of the keys of consecutive messages, as u64.
typedef struct {
    uint64_t offset;
    uint64_t count;
    const uint8_t *hashes;
} dtkv_keys_t;

// Make ready jobs of those of the messages that the queue wants, or park them.
void dtkv_queue_learn_keys (dtkv_queue_t *self, const dtkv_keys_t *keys,
                            const dtkv_queue_context_t *context);

// Raise `next` to at least this offset, and then past cancelled messages. Returns how many it has left
// out that were not cancelled.
uint64_t dtkv_queue_advance (dtkv_queue_t *self, uint64_t offset);

// At the end of an entry: count deleted parked messages as missed, and choose the keys to read again.
// Returns at how many jobs it has looked.
uint64_t dtkv_queue_review_parked (dtkv_queue_t *self, const dtkv_queue_context_t *context);

// Whether what that has remembered is right.
bool dtkv_queue_review_is_sound (const dtkv_queue_t *self);

// The offset before which no message is parked. It is `next` if none is.
uint64_t dtkv_queue_parked_from (const dtkv_queue_t *self);

typedef enum {
    DTKV_CANCEL_NO_JOB,
    DTKV_CANCEL_DONE,
    DTKV_CANCEL_NEEDS_KEY, // Whether the message is parked depends on its key.
    DTKV_CANCEL_FULL,      // The queue cannot remember another cancelled message.
} dtkv_cancel_t;

// Finish the message at an offset without a worker. `key` is NULL, or points to the hash of its key.
dtkv_cancel_t dtkv_queue_cancel (dtkv_queue_t *self, uint64_t offset, const uint64_t *key,
                                 const dtkv_queue_context_t *context);

// --- rate limits: dtkv_queue_rate.c ---

// The cluster time from which the queue's rate, or that of a key, lets a job start. 0 if it does now.
uint64_t dtkv_queue_rate_wait (const dtkv_queue_t *self, uint64_t cluster_ms);
uint64_t dtkv_queue_key_rate_wait (const dtkv_queue_t *self, uint64_t key,
                                   const dtkv_queue_context_t *context);

// Whether the queue remembers the rates of as many keys as it may.
bool dtkv_queue_limits_all_keys (const dtkv_queue_t *self, dtkv_queue_space_t space);

// Forget the keys whose rates no longer depend on their earlier jobs. Returns when the next one follows.
uint64_t dtkv_queue_forget_rates (dtkv_queue_t *self, const dtkv_queue_context_t *context);

// Count the start of a job that both rates allow.
void dtkv_queue_count_start (dtkv_queue_t *self, uint64_t key, uint64_t token, uint64_t cluster_ms);

// Take that back for a held job, unless the rate may have forgotten its start.
void dtkv_queue_uncount_start (dtkv_queue_t *self, const dtkv_job_t *job, uint64_t cluster_ms);

// After a change of settings: drop the state of those that are off, and let new rates apply.
void dtkv_queue_follow_settings (dtkv_queue_t *self, uint64_t cluster_ms);

// --- the start of an attempt: dtkv_queue_take.c ---

// `jobs_left` is what dtkv_topics_jobs_left returns.
protocol_blocked_t dtkv_queue_blocked (const dtkv_queue_t *self, uint64_t jobs_left);

// The same for a client, with the reasons that only follow from the last take. `cluster_ms` is 0 if it is
// not known. With `may_guess`, the result need not be that of a node of version 0.3.0.
protocol_blocked_t dtkv_queue_explain (const dtkv_queue_t *self, uint64_t end, uint64_t cluster_ms,
                                       dtkv_queue_space_t space, bool may_guess);

// Give a take the jobs that are available now. Returns their number.
uint32_t dtkv_queue_hand_out (dtkv_queue_t *self, const dtkv_take_t *take,
                              const dtkv_queue_context_t *context);

// Find the take of the same holder and name as `take`, and mark it as repeated. Its jobs' lease restarts.
// Returns its token and how many jobs it holds, or 0 if it neither waits nor holds any.
uint64_t dtkv_queue_repeat_take (dtkv_queue_t *self, const dtkv_take_t *take, uint64_t cluster_ms,
                                 uint32_t *count);

// Whether a waiting take or a job has a name.
bool dtkv_queue_has_names (const dtkv_queue_t *self);

// Let a take wait. Its token is above those of all others.
void dtkv_queue_add_take (dtkv_queue_t *self, const dtkv_take_t *take);
bool dtkv_queue_has_take (const dtkv_queue_t *self, uint64_t token);

// End the waits that have the pattern's token or its session, or that are due by its time.
void dtkv_queue_end_takes (dtkv_queue_t *self, const dtkv_take_t *pattern,
                           raft_topic_outbox_t *outbox);

// The same for those that a function picks.
typedef bool (dtkv_take_pick_fn) (void *context, const dtkv_take_t *take);
void dtkv_queue_end_takes_if (dtkv_queue_t *self, dtkv_take_pick_fn *pick, void *context,
                              raft_topic_outbox_t *outbox);

// At the end of an entry: count what the topic has deleted as missed, and serve the waiting takes.
// Returns at how many jobs it has looked for them.
uint64_t dtkv_queue_serve (dtkv_queue_t *self, const dtkv_queue_context_t *context);

// --- the end of an attempt: dtkv_queue_settle.c ---

// Whether an action makes a dead letter of a held job.
bool dtkv_queue_is_fatal (const dtkv_queue_t *self, const dtkv_job_t *job,
                          protocol_settle_t action);

// All the jobs must be held.
void dtkv_queue_settle (dtkv_queue_t *self, const dtkv_settlement_t *settlement,
                        const dtkv_queue_context_t *context);

// End the leases, delays and waits that are due.
void dtkv_queue_expire (dtkv_queue_t *self, const dtkv_queue_context_t *context);

// Release a held job that its worker has not started. It costs no attempt, and nothing of a rate.
void dtkv_queue_take_back (dtkv_queue_t *self, dtkv_job_t *job,
                           const dtkv_queue_context_t *context);

// Take back a held job whose worker has gone with its session.
void dtkv_queue_lose (dtkv_queue_t *self, dtkv_job_t *job, const dtkv_queue_context_t *context);

// End a session's waits, and take back its jobs. Unless `heir` is 0, they stay held and get that holder instead.
void dtkv_queue_end_session (dtkv_queue_t *self, uint64_t session, uint64_t heir,
                             const dtkv_queue_context_t *context);

// Discard or redrive the dead letters at `count` offsets. Returns their number.
uint64_t dtkv_queue_settle_dead (dtkv_queue_t *self, protocol_dead_action_t action, uint64_t offset,
                                 uint64_t count);

// Continue at an offset. The dead letters before it stay, and unless it `skips`, the other jobs too.
void dtkv_queue_seek (dtkv_queue_t *self, uint64_t offset, bool skips);

#endif // DTKV_QUEUE_H
