// client_worker_private - the state of a dt_worker_t.
//
// A worker has at most one take, and one page of that take's jobs:
//
//     jobs:  0 ...... first ...... next ...... count
//              done     the caller's   not started
//
// take_end releases whatever the token still holds. So it is sent only when the caller's jobs are
// known to be settled. Otherwise the take is left to its lease, which counts as a failed attempt.
//
// In a partitioned topic, each take comes from a search, and the worker turns to its partition. Queues in
// order of priority are treated as partitions.

#ifndef CLIENT_WORKER_PRIVATE_H
#define CLIENT_WORKER_PRIVATE_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/dt_buffer.h"
#include "dtkv/client/coordination/client_job_search.h"

enum { CLIENT_WORKER_RETRY_MS = 200 };

typedef struct {
    client_hold_t hold; // While the worker has no take, hold.token is 0.
    bool is_waiting;    // It has not had any jobs yet.
    bool has_more;      // A page remains to be read, from `offset` on.
    bool has_backlog;   // It got its jobs at once, and the queue had more unfinished messages.
    dt_result_t *page;  // Owned: the first page, if it came with the take and is still unread.
    uint64_t offset;
    uint64_t open; // Its unsettled jobs, with those whose messages retention has deleted.
    size_t first;  // This and the next two are as in the diagram above.
    size_t next;
    size_t count;
    int64_t reading_ms; // Since when its next page is due; 0: it has not been asked for.
    int64_t extend_ms;  // When to extend the lease, if that page has not come by then.
    bool is_given_back; // The page has taken too long, or the queue is drained.
} client_worker_take_t;

// What the application has been told about one partition.
typedef struct {
    uint64_t missed;
    dt_blocked_t blocked;
    int64_t remind_ms; // When a failure is worth another notice.
} client_worker_reported_t;

struct dt_worker {
    dt_client_t *client;
    dt_buffer_t path;
    uint32_t partitions; // 0 for an ordinary topic.
    bool is_by_priority;
    dt_bytes_t *topics; // The paths of a partitioned topic; otherwise NULL.
    dt_queue_name_t
        *queues; // This array and the next have an element for each partition, or just one.
    client_worker_reported_t *reported;
    uint32_t partition;    // The current one. It changes only while there is no take.
    dt_queue_name_t queue; // Of that partition. It points into `topics` and `path`.
    dt_worker_options_t how;
    dt_call_options_t options;
    const char *invalid; // NULL, or why the worker cannot be used.
    client_job_lease_t *lease;
    client_job_search_t *search; // NULL for an ordinary topic.
    atomic_bool is_stopped;      // By either of the next two.
    atomic_bool is_graceful;     // dt_worker_stop_gracefully was called.
    atomic_bool gives_up;        // dt_worker_stop was called.
    atomic_bool is_shut_down;   // The stop is not the job's fault, so an unsettled job is released.
    _Atomic (pthread_t) caller; // The thread that last asked for a job,
    atomic_int blocked_signals; // and how many signals it blocks outside a handler.
    bool is_busy;               // It has not found its queue empty since its last job.
    bool takes_ahead;

    client_worker_take_t take;
    int64_t rest_ms;     // It takes no job before this time.
    uint32_t wait_ms;    // Of the last take. 0 if a job has come since.
    dt_result_t *reply;  // To the last request of dt_worker_next.
    dt_result_t *page;   // The jobs point into it,
    dt_buffer_t headers; // and into this array of dt_header_t.
    dt_job_t *jobs;      // This array and the next one have how.batch elements.
    bool *is_settled;
    int end_code; // Of the take_end with which the worker last gave up, for dt_worker_close.
};

// client_worker.c

// Begin a call that waits. It clears *result_p, and returns 0 or the code of a refusal.
int client_worker_begin (const dt_worker_t *self, dt_result_t **result_p);

// client_worker_notice.c

// Give a notice to the application, or print it if the application takes none.
__attribute__ ((format (printf, 4, 5))) void client_worker_notify (dt_worker_t *self,
                                                                   dt_notice_kind_t kind,
                                                                   uint64_t number,
                                                                   const char *format, ...);

// Report that a request is being retried, at most once a minute for each partition.
void client_worker_remind (dt_worker_t *self, int code);

// Remind, and sleep before the next try.
void client_worker_pause (dt_worker_t *self, int code, int pause_ms);

// Report missed messages and a blocked queue, if the reply to a take has news of them.
void client_worker_report (dt_worker_t *self, const dt_taken_t *taken);

// client_worker_take.c

// Ask the only queue for a take. DT_NO_MESSAGE: it is drained.
int client_worker_take (dt_worker_t *self);

// Send an acknowledgement, which is either `settle` or `txn`, in one frame with the next take. That take
// does not wait, because nobody would extend the lease of jobs that came later. If it fails,
// dt_worker_next asks again. Returns the code of the acknowledgement.
int client_worker_ack_and_take (dt_worker_t *self, const dt_settle_t *settle, const dt_txn_t *txn,
                                const dt_call_options_t *options, dt_result_t **result_p);

// Handle the next event of the search, which may bring a take. DT_NO_MESSAGE: all queues are drained.
int client_worker_search (dt_worker_t *self);

// Read the next page of the take's jobs.
int client_worker_read (dt_worker_t *self);

// client_worker_release.c

// Fail the jobs that the caller has left unsettled, unless the worker was shut down.
int client_worker_fail_unsettled (dt_worker_t *self, dt_result_t **result_p);

// Drop the take without telling the queue, and stop extending its lease.
void client_worker_forget_take (dt_worker_t *self);

// Whether the worker is stopping gracefully, and so keeps trying to release its jobs.
bool client_worker_is_in_grace (dt_worker_t *self);

// Drop the take. Its remaining jobs are released if the caller's jobs are settled.
int client_worker_end_take (dt_worker_t *self);

// End the takes that the search has open in other partitions.
void client_worker_end_search (dt_worker_t *self);

// client_worker_settle.c

// Start the job timeout of the caller's jobs again.
void client_worker_restart_timeout (dt_worker_t *self);

#endif
