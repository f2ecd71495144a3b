// dt_client_work - work queues: a topic's messages, shared among workers as jobs.
//
//     dt_queue_name_t queue = {.topic = dt_text ("jobs.resize"), .consumer = dt_text ("thumbs")};
//     dt_worker_t *worker = dt_worker_open (client, &queue, NULL, NULL);
//     dt_worker_take_ahead (worker);
//     for (const dt_job_t *job; dt_worker_next (worker, &job) == DT_SUCCESS;) {
//         resize (job->message.value);
//         dt_job_ack (job, NULL, NULL);
//     }
//     dt_worker_close (&worker);
//
// Codes, options and results are as in dt_client.h. A consumer that is a position instead of a queue
// gives DT_WRONG_CONSUMER. All writes accept guards, except take, take_extend and take_end.

#ifndef DT_CLIENT_WORK_H
#define DT_CLIENT_WORK_H

#include "dt_client_queue.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct {
    dt_bytes_t topic;    // The topic's path.
    dt_bytes_t consumer; // A name of 1 to 255 bytes, without dots.
} dt_queue_name_t;

#define DT_TAKE_MAX         1000       // The most jobs in one take.
#define DT_REASON_BYTES_MAX 256        // A longer reason is cut, and then ends in "...".
#define DT_BACKOFF          UINT64_MAX // As the delay of a failed job: the queue's backoff.

// Workers ----------------------------------------------------------------------------------------
//
// A worker takes jobs under the client's session, and has a thread that extends their lease. It
// outlasts failed nodes and lost sessions. Use a worker and its jobs from one thread at a time, and
// not in callbacks. To work in parallel, open one for each thread; they can share a client.
// If a group's hosts are down, or the topic is switching groups, its calls give DT_TIMEOUT.

typedef struct dt_worker dt_worker_t;

typedef struct {
    dt_message_t message;
    uint64_t attempt; // From 1.
    uint64_t token;
    dt_worker_t *worker;
    dt_bytes_t topic; // The path of its topic or partition. Valid until the worker is closed.
} dt_job_t;

typedef enum {
    DT_NOTICE_MISSED,    // Retention has deleted unfinished messages, now `number` in all.
    DT_NOTICE_BLOCKED,   // `number` is a dt_blocked_t: the queue is paused or at a limit.
    DT_NOTICE_RETRYING,  // Requests fail with the code `number`. It is repeated once a minute.
    DT_NOTICE_UNSETTLED, // `number` jobs were left unsettled, or were lost unstarted. 0: unknown.
    DT_NOTICE_DAMAGED,   // No replica can read a job's message. The worker takes others.
} dt_notice_kind_t;

typedef struct {
    dt_notice_kind_t kind;
    uint64_t number;
    const char *text; // A sentence for a log.
    dt_bytes_t topic; // The path of the topic or partition that it is about.
} dt_notice_t;

// A zeroed struct, or NULL, means the defaults.
typedef struct {
    uint32_t batch;          // Take up to this many jobs at once. 0 is 1.
    uint32_t lease_ms;       // 0: the queue's lease.
    uint64_t job_timeout_ms; // Fail a job this long after giving it. 0: never.
    uint64_t queue_id;       // Work only on this queue. With 0, a missing queue is created.
    bool drain;              // End when the queue has no unfinished message.
    // Called within the worker's calls, which it must not make itself. NULL prints to stderr.
    void (*notice) (void *user, const dt_notice_t *notice);
    void *user;
} dt_worker_options_t;

// Nothing is sent before the first dt_worker_next. Arguments are copied. Of `options`, the group,
// the timeout and the principal apply. Close the worker before the client.
DT_PUBLIC dt_worker_t *dt_worker_open (dt_client_t *client, const dt_queue_name_t *queue,
                                       const dt_worker_options_t *how,
                                       const dt_call_options_t *options);

// The same for several queues, which may be of different topics and groups. Each job comes from the
// first of them that has one. A group that does not answer within a second is skipped.
DT_PUBLIC dt_worker_t *dt_worker_open_by_priority (dt_client_t *client,
                                                   const dt_queue_name_t *queues, uint32_t count,
                                                   const dt_worker_options_t *how,
                                                   const dt_call_options_t *options);

// Wait for a job, which is valid until the next call. If the previous job is unsettled, it is
// failed first. Codes other than DT_SUCCESS:
//   DT_NO_MESSAGE  The queue is drained, or dt_worker_stop was called.
//   DT_NOT_FOUND   The topic does not exist, or the queue has been removed.
// Any other code is a refusal that retrying will not cure, such as DT_DENIED.
DT_PUBLIC int dt_worker_next (dt_worker_t *self, const dt_job_t **job);

// The same for an array of 1 to `batch` jobs with consecutive offsets.
DT_PUBLIC int dt_worker_next_batch (dt_worker_t *self, const dt_job_t **jobs, size_t *count);

// Promise to call dt_worker_next, dt_worker_next_batch or dt_worker_close right after each
// acknowledgement. While short jobs are waiting, dt_job_ack and dt_worker_ack then also take the next
// ones, in the same round trip and disk write. A worker that stops releases those without using an
// attempt. Like dt_worker_next, such an acknowledgement may wait past its timeout during an outage.
// This has no effect with guards, or on a worker of several queues or partitions.
DT_PUBLIC void dt_worker_take_ahead (dt_worker_t *self);

// The reply that made the last dt_worker_next fail, or NULL. The worker owns it.
DT_PUBLIC const dt_result_t *dt_worker_failure (const dt_worker_t *self);

// The path of the topic or partition that the last job or failure came from.
DT_PUBLIC dt_bytes_t dt_worker_topic (const dt_worker_t *self);

// The same with the name of the queue.
DT_PUBLIC dt_queue_name_t dt_worker_queue (const dt_worker_t *self);

// Settle a job. DT_NOT_HELD: it is lost, or was settled before. dt_result_count says whether it has
// become a dead letter. With `options` NULL, those of the worker apply.
DT_PUBLIC int dt_job_ack (const dt_job_t *job, const dt_call_options_t *options,
                          dt_result_t **result_p);
DT_PUBLIC int dt_job_fail (const dt_job_t *job, uint64_t delay_ms, dt_bytes_t reason,
                           dt_result_t **result_p);
DT_PUBLIC int dt_job_reject (const dt_job_t *job, dt_bytes_t reason, dt_result_t **result_p);
DT_PUBLIC int dt_job_release (const dt_job_t *job, uint64_t delay_ms, dt_result_t **result_p);

// Acknowledge, in one request, all unsettled jobs that the last dt_worker_next or
// dt_worker_next_batch has given. DT_NOT_HELD also if there are none.
DT_PUBLIC int dt_worker_ack (dt_worker_t *self, const dt_call_options_t *options,
                             dt_result_t **result_p);

// The same within a transaction, whose effects therefore happen exactly once. The acknowledgement
// follows the operations for when the conditions hold. If they do not hold (see dt_result_txn), the
// jobs stay unsettled. `txn` is not changed.
DT_PUBLIC int dt_worker_commit (dt_worker_t *self, const dt_txn_t *txn,
                                const dt_call_options_t *options, dt_result_t **result_p);

// Whether to repeat a call that settles or extends jobs and has returned `code`. True, after a
// notice and a pause, for an outage, a read-only group or a lack of space. False once the jobs are
// lost or have timed out. After dt_worker_stop, it releases them instead of returning true.
DT_PUBLIC bool dt_worker_retry (dt_worker_t *self, int code);

// Restart the lease and the job timeout now. DT_NOT_HELD.
DT_PUBLIC int dt_job_extend (const dt_job_t *job, dt_result_t **result_p);

// False once the job is settled, has passed its job timeout, or is known to be lost. It asks no
// node, so a loss shows only after the next extension.
DT_PUBLIC bool dt_job_held (const dt_job_t *job);

// Make dt_worker_next return DT_NO_MESSAGE from now on, within about a second if it is waiting.
// Jobs that it has given stay held. Any thread may call this, and so may a signal handler. After
// a call from another thread or from a handler that blocks its signal, as sigaction does by default,
// unsettled jobs are released instead of failed.
DT_PUBLIC void dt_worker_stop (dt_worker_t *self);

// The same, but unsettled jobs are released whoever calls it. Until dt_worker_stop is called, the
// worker also outlasts an outage to give back the jobs that it has taken.
DT_PUBLIC void dt_worker_stop_gracefully (dt_worker_t *self);

// Fail the jobs that were given and are unsettled, release those that were not given, free the
// worker and null the pointer. Accepts NULL. After a code other than 0, jobs may stay held until
// their lease ends. Where blocking is not allowed, it fails and leaves the worker open.
// See dt_worker_stop for when unsettled jobs are released instead.
DT_PUBLIC int dt_worker_close (dt_worker_t **self_p);

// Managing queues --------------------------------------------------------------------------------

typedef struct {
    dt_from_t from;
    uint64_t number;
} dt_queue_start_t;

// Create a queue. `settings` may be NULL, and `start` NULL is the oldest message. DT_IS_TOPIC: it
// exists. With `exist_ok`, it is then left as it is, and the code is DT_SUCCESS_OVERWRITE, or
// DT_CLIENT_REQ_ERROR if you ask for order by key and the queue is unordered.
DT_PUBLIC int dt_client_queue_add (dt_client_t *self, const dt_queue_name_t *queue,
                                   const dt_queue_settings_t *settings,
                                   const dt_queue_start_t *start, bool exist_ok,
                                   const dt_call_options_t *options, dt_result_t **result_p);

// Create a queue, or check that it has the given settings. A worker's permissions are enough. If it
// exists, the code is DT_SUCCESS_OVERWRITE, or DT_VALUE_EXISTS with a message that names the
// differences. `start` applies only to a new queue.
DT_PUBLIC int dt_client_queue_declare (dt_client_t *self, const dt_queue_name_t *queue,
                                       const dt_queue_settings_t *settings,
                                       const dt_queue_start_t *start,
                                       const dt_call_options_t *options, dt_result_t **result_p);

// Change, pause or resume an existing queue; the code is then DT_SUCCESS_OVERWRITE.
DT_PUBLIC int dt_client_queue_set (dt_client_t *self, const dt_queue_name_t *queue,
                                   const dt_queue_settings_t *settings,
                                   const dt_call_options_t *options, dt_result_t **result_p);

// Move a queue; the code is then DT_SUCCESS_OVERWRITE. It forgets all its jobs, except the dead
// letters before `start`. A move to the topic's oldest offset also keeps the open jobs before it,
// which exist only as copies. DT_TRIMMED, DT_BEYOND_END.
DT_PUBLIC int dt_client_queue_seek (dt_client_t *self, const dt_queue_name_t *queue,
                                    const dt_queue_start_t *start, const dt_call_options_t *options,
                                    dt_result_t **result_p);

typedef enum {
    DT_QUEUE_CREATE_OR_CHANGE = 0,
    DT_QUEUE_CREATE = 1,
    DT_QUEUE_CHANGE = 2,
    DT_QUEUE_CREATE_OR_KEEP = 3,
    DT_QUEUE_DECLARE = 4,
} dt_queue_mode_t;

// The request behind the four calls above. `settings` may be NULL, and `offset` DT_UNCHANGED.
DT_PUBLIC int dt_client_queue_set_async (dt_client_t *self, const dt_queue_name_t *queue,
                                         dt_queue_mode_t mode, const dt_queue_settings_t *settings,
                                         uint64_t offset, const dt_call_options_t *options,
                                         dt_callback_t *callback, void *user);

// Like those four calls, with the further settings. `settings`, `flow` and `start` may be NULL. With
// DT_QUEUE_CHANGE or DT_QUEUE_CREATE_OR_CHANGE, a start moves an existing queue.
DT_PUBLIC int dt_client_queue_configure (dt_client_t *self, const dt_queue_name_t *queue,
                                         dt_queue_mode_t mode, const dt_queue_settings_t *settings,
                                         const dt_queue_flow_t *flow, const dt_queue_start_t *start,
                                         const dt_call_options_t *options, dt_result_t **result_p);

// Get the time since the oldest waiting message was published, or 0 if none waits. Jobs that are
// held, delayed or dead do not count.
DT_PUBLIC int dt_client_queue_age (dt_client_t *self, const dt_queue_name_t *queue,
                                   const dt_call_options_t *options, uint64_t *age_ms,
                                   dt_result_t **result_p);

// Describe a queue. consumer->name is queue->consumer. The result is that of dt_client_topic_get,
// or NULL if the topic exists and has no such queue.
DT_PUBLIC int dt_client_queue_get (dt_client_t *self, const dt_queue_name_t *queue,
                                   const dt_call_options_t *options, dt_consumer_t *consumer,
                                   dt_result_t **result_p);

// Remove a queue with its jobs and dead letters. `queue_id` may be 0.
DT_PUBLIC int dt_client_queue_remove (dt_client_t *self, const dt_queue_name_t *queue,
                                      uint64_t queue_id, const dt_call_options_t *options,
                                      dt_result_t **result_p);
DT_PUBLIC int dt_client_queue_remove_async (dt_client_t *self, const dt_queue_name_t *queue,
                                            uint64_t queue_id, const dt_call_options_t *options,
                                            dt_callback_t *callback, void *user);

// Inspecting jobs and dead letters ---------------------------------------------------------------

typedef enum {
    DT_JOB_HELD = 0,    // A worker has it.
    DT_JOB_DELAYED = 1, // It waits for its next attempt.
    DT_JOB_READY = 2,   // It waits for a worker, or for the earlier jobs with its key.
    DT_JOB_DEAD = 3,
} dt_job_state_t;

typedef enum {
    DT_CAUSE_NONE = 0,
    DT_CAUSE_FAILED = 1,
    DT_CAUSE_REJECTED = 2,
    DT_CAUSE_LEASE = 3,   // The lease ran out.
    DT_CAUSE_SESSION = 4, // The worker's session ended.
} dt_cause_t;

typedef struct {
    uint64_t offset;
    uint64_t attempts;
    uint64_t token;
    uint64_t session_id;
    uint64_t left_ms; // Time left of the lease or the delay.
    uint64_t time_ms; // When it was last taken or given back, since 1970.
    dt_job_state_t state;
    dt_cause_t cause;  // Why the last attempt failed.
    dt_bytes_t reason; // The worker's text. Its data is NULL if there is none.
} dt_job_info_t;

// A zeroed struct, or NULL, lists all jobs from the first on.
typedef struct {
    uint32_t states;    // Bits such as 1 << DT_JOB_DEAD.
    uint32_t items_max; // Per page. 0 is the node's limit.
    uint64_t offset;
} dt_job_list_t;

// List one page of jobs. If *more is true, ask again from the offset after the last one.
DT_PUBLIC int dt_client_job_list (dt_client_t *self, const dt_queue_name_t *queue,
                                  const dt_job_list_t *list, const dt_call_options_t *options,
                                  dt_result_t **result_p);
DT_PUBLIC int dt_client_job_list_async (dt_client_t *self, const dt_queue_name_t *queue,
                                        const dt_job_list_t *list, const dt_call_options_t *options,
                                        dt_callback_t *callback, void *user);
DT_PUBLIC bool dt_result_jobs (const dt_result_t *result, dt_iterator_t *iterator, bool *more);
DT_PUBLIC bool dt_job_info_next (dt_iterator_t *iterator, dt_job_info_t *job);

// Get the message of a job in any state: take_read with token 0. See dt_result_take_page.
DT_PUBLIC int dt_client_job_read (dt_client_t *self, const dt_queue_name_t *queue, uint64_t offset,
                                  const dt_call_options_t *options, dt_result_t **result_p);

// Remove the job at an offset in any state, even before it has been handed out. A worker that holds
// it gets DT_NOT_HELD. dt_result_count gives 1, or 0 if there was none.
DT_PUBLIC int dt_client_job_cancel (dt_client_t *self, const dt_queue_name_t *queue,
                                    uint64_t offset, const dt_call_options_t *options,
                                    dt_result_t **result_p);

typedef enum {
    DT_DEAD_DISCARD = 0,
    DT_DEAD_REDRIVE = 1, // The job is ready again, and its attempts start again.
} dt_dead_action_t;

#define DT_ALL_OFFSETS UINT64_MAX

typedef struct {
    dt_dead_action_t action;
    uint64_t offset;
    uint64_t count; // The number of offsets: at least 1, or DT_ALL_OFFSETS.
} dt_dead_settle_t;

// Discard or redrive the dead letters in a range of offsets. dt_result_count gives their number.
DT_PUBLIC int dt_client_dead_settle (dt_client_t *self, const dt_queue_name_t *queue,
                                     const dt_dead_settle_t *settle,
                                     const dt_call_options_t *options, dt_result_t **result_p);
DT_PUBLIC int dt_client_dead_settle_async (dt_client_t *self, const dt_queue_name_t *queue,
                                           const dt_dead_settle_t *settle,
                                           const dt_call_options_t *options,
                                           dt_callback_t *callback, void *user);

// The number that dead_settle, settle, take_extend or take_end has returned.
DT_PUBLIC bool dt_result_count (const dt_result_t *result, uint64_t *count);

// The requests of a worker -----------------------------------------------------------------------
//
// For programs that cannot block. docs/internals/PROTOCOL.md, "Work queues", says how to combine
// them.

// A zeroed struct, or NULL, takes one job if there is one.
typedef struct {
    uint32_t count;    // 0 is 1.
    uint32_t wait_ms;  // If there is no job, the take stays registered for this long.
    uint32_t lease_ms; // 0: the queue's lease.
    uint64_t queue_id; // With 0, a missing queue is created.
} dt_take_t;

typedef struct {
    uint64_t queue_id;
    uint64_t token; // 0 if the take has no jobs and does not wait.
    uint64_t count;
    uint64_t lease_ms;
    uint64_t missed;
    uint64_t unfinished;
    dt_blocked_t blocked;
} dt_taken_t;

DT_PUBLIC int dt_client_take (dt_client_t *self, const dt_queue_name_t *queue,
                              const dt_take_t *take, const dt_call_options_t *options,
                              dt_result_t **result_p);
DT_PUBLIC int dt_client_take_async (dt_client_t *self, const dt_queue_name_t *queue,
                                    const dt_take_t *take, const dt_call_options_t *options,
                                    dt_callback_t *callback, void *user);
DT_PUBLIC bool dt_result_taken (const dt_result_t *result, dt_taken_t *taken);

typedef struct {
    uint64_t token;
    uint64_t offset;
    uint32_t wait_ms; // It is limited as in dt_client_topic_read.
} dt_take_read_t;

DT_PUBLIC int dt_client_take_read (dt_client_t *self, const dt_queue_name_t *queue,
                                   const dt_take_read_t *read, const dt_call_options_t *options,
                                   dt_result_t **result_p);
DT_PUBLIC int dt_client_take_read_async (dt_client_t *self, const dt_queue_name_t *queue,
                                         const dt_take_read_t *read,
                                         const dt_call_options_t *options, dt_callback_t *callback,
                                         void *user);

// Open the messages for dt_message_next. page->end is the end of the take's jobs, and topic_id and
// first are 0. `attempt` may be NULL.
DT_PUBLIC bool dt_result_take_page (const dt_result_t *result, dt_topic_page_t *page,
                                    uint64_t *attempt);

// Restart the lease of a token's jobs. `lease_ms` may be 0.
DT_PUBLIC int dt_client_take_extend (dt_client_t *self, const dt_queue_name_t *queue,
                                     uint64_t token, uint32_t lease_ms,
                                     const dt_call_options_t *options, dt_result_t **result_p);
DT_PUBLIC int dt_client_take_extend_async (dt_client_t *self, const dt_queue_name_t *queue,
                                           uint64_t token, uint32_t lease_ms,
                                           const dt_call_options_t *options,
                                           dt_callback_t *callback, void *user);

// Release a token's jobs, and end its wait.
DT_PUBLIC int dt_client_take_end (dt_client_t *self, const dt_queue_name_t *queue, uint64_t token,
                                  const dt_call_options_t *options, dt_result_t **result_p);
DT_PUBLIC int dt_client_take_end_async (dt_client_t *self, const dt_queue_name_t *queue,
                                        uint64_t token, const dt_call_options_t *options,
                                        dt_callback_t *callback, void *user);

typedef enum {
    DT_SETTLE_ACK = 0,
    DT_SETTLE_FAIL = 1,
    DT_SETTLE_REJECT = 2,
    DT_SETTLE_RELEASE = 3,
} dt_settle_action_t;

typedef struct {
    uint64_t token;
    uint64_t offset;
    uint32_t count; // 0 is 1.
    dt_settle_action_t action;
    uint64_t delay_ms; // For fail, where it may be DT_BACKOFF, and for release.
    dt_bytes_t reason; // For fail and reject.
} dt_settle_t;

DT_PUBLIC int dt_client_settle (dt_client_t *self, const dt_queue_name_t *queue,
                                const dt_settle_t *settle, const dt_call_options_t *options,
                                dt_result_t **result_p);
DT_PUBLIC int dt_client_settle_async (dt_client_t *self, const dt_queue_name_t *queue,
                                      const dt_settle_t *settle, const dt_call_options_t *options,
                                      dt_callback_t *callback, void *user);

// As an operation of a transaction, which fails with DT_NOT_HELD unless the token holds the jobs.
DT_PUBLIC void dt_txn_settle (dt_txn_t *self, const dt_queue_name_t *queue,
                              const dt_settle_t *settle);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_WORK_H
