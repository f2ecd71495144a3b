// http_threads - runs blocking handlers on a bounded pool of threads, at which principals take turns.
//
// A lane is one kind of job for one group. A full lane keeps no other lane waiting, so a group without a
// quorum blocks only its own requests. Within a lane, the next job is that of the principal that runs the
// fewest. Threads start when they are needed, and end after two idle seconds. A short job gets a fiber
// instead (http_fibers.h).
//
// All functions but http_threads_destroy run on the loop's thread.

#ifndef HTTP_THREADS_H
#define HTTP_THREADS_H

#include <sys/queue.h>

#include "transport/http/http_loop.h"

enum { HTTP_THREADS_MAX = 128 }; // For groups. Each other kind may add twice its width.

typedef struct http_threads http_threads_t;

typedef struct {
    // A lane runs so many jobs at once, and as many again for principals that have none there.
    unsigned width;
    bool has_group; // False: these jobs need no quorum, and never wait for those that do.
} http_kind_t;

// It is embedded in its request. The caller sets the fields above `is_first`.
typedef struct http_job {
    const http_kind_t *kind;
    const void *principal;       // Only compared.
    tcp_loop_function_t run;     // On a thread of the pool.
    tcp_loop_function_t on_done; // Afterwards, on the loop's thread.
    void *argument;
    uint32_t group;
    bool computes;       // In a lane, a principal runs one such job for every two processors.
    bool is_short;       // It may run on a fiber.
    bool is_first;       // When it began, its principal had no other job running in the lane.
    size_t result_bytes; // What it has waited for on a fiber.
    http_threads_t *pool;
    struct http_queue *queue;    // NULL unless it waits for a thread.
    TAILQ_ENTRY (http_job) link; // In that queue, and then among the running jobs.
} http_job_t;

// The loop is borrowed.
http_threads_t *http_threads_new (http_loop_t *loop);

// After the loop's thread has ended, with no job left. Accepts NULL.
void http_threads_destroy (http_threads_t **self_p);

void http_threads_add (http_threads_t *self, http_job_t *job);

// Take back a job that waits for a thread. False: it does not wait.
bool http_threads_cancel (http_threads_t *self, http_job_t *job);

#endif // HTTP_THREADS_H
