#include "transport/http/http_threads.h"

#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "transport/http/http_fibers.h"

enum {
    SHARED_THREADS = HTTP_THREADS_MAX / 8 * 7, // The rest is for principals with nothing in a lane.
    IDLE_MS = 2000,
    RETRY_MS = 100, // After a thread could not be started.
};

// The waiting jobs of one principal in one lane. It is never empty.
typedef struct http_queue {
    TAILQ_HEAD (, http_job) jobs;
    TAILQ_ENTRY (http_queue) link;
} s_queue_t;

typedef struct s_worker {
    http_threads_t *pool;
    pthread_t thread;
    sem_t go;
    http_job_t *job; // NULL: it is idle, and `go` ends it.
    http_task_t done;
    tcp_timer_t idle;
    LIST_ENTRY (s_worker) link;
} s_worker_t;

struct http_threads {
    http_loop_t *loop;
    TAILQ_HEAD (, http_queue) queues; // The one that was served last is at the end.
    TAILQ_HEAD (, http_job) running;
    LIST_HEAD (, s_worker) idle;
    http_fibers_t *fibers;
    tcp_timer_t retry;
    unsigned computing_max; // See http_job_t.computes.
};

// How many running jobs have something in common with a waiting one.
typedef struct {
    unsigned own, lane, kind, group, all;
} s_load_t;

// Whether it counts towards HTTP_THREADS_MAX.
static bool s_is_counted (const http_job_t *job)
{
    return job->kind->has_group && !job->is_short;
}

static s_load_t s_load (const http_threads_t *self, const http_job_t *job)
{
    s_load_t load = {0};
    for (const http_job_t *other = TAILQ_FIRST (&self->running); other;
         other = TAILQ_NEXT (other, link)) {
        const bool is_lane = other->kind == job->kind && other->group == job->group;
        load.own += is_lane && other->principal == job->principal;
        load.lane += is_lane;
        load.kind += other->kind == job->kind;
        load.group += s_is_counted (other) && other->group == job->group;
        load.all += s_is_counted (other);
    }
    return load;
}

static bool s_may_start (const http_job_t *job, const s_load_t *load)
{
    const http_kind_t *kind = job->kind;
    if (load->own == 0) {
        return load->lane < 2 * kind->width &&
               (!s_is_counted (job) || load->all < HTTP_THREADS_MAX);
    }
    // A group gets three quarters of what the other groups leave.
    const bool is_spare =
        load->all < SHARED_THREADS && load->group < 3 * (SHARED_THREADS - load->all);
    return load->lane < kind->width && load->kind < 2 * kind->width &&
           (!s_is_counted (job) || is_spare);
}

// The job to start next, or NULL.
static http_job_t *s_choose (const http_threads_t *self)
{
    http_job_t *best = NULL;
    unsigned fewest = UINT32_MAX;
    for (s_queue_t *at = TAILQ_FIRST (&self->queues); at && fewest > 0;
         at = TAILQ_NEXT (at, link)) {
        http_job_t *job = TAILQ_FIRST (&at->jobs);
        const s_load_t load = s_load (self, job);
        if (load.own < fewest && s_may_start (job, &load) &&
            (!job->computes || load.own < self->computing_max)) {
            best = job;
            best->is_first = load.own == 0;
            fewest = load.own;
        }
    }
    return best;
}

static void s_retire (void *argument)
{
    s_worker_t *worker = argument;
    LIST_REMOVE (worker, link);
    tcp_timer_stop (&worker->idle);
    sem_post (&worker->go);
    pthread_join (worker->thread, NULL);
    sem_destroy (&worker->go);
    free (worker);
}

static void s_start_jobs (void *argument);

static void s_run (void *argument)
{
    const http_job_t *job = argument;
    job->run (job->argument);
}

static void s_end (void *argument, size_t result_bytes)
{
    http_job_t *job = argument;
    http_threads_t *self = job->pool;
    TAILQ_REMOVE (&self->running, job, link);
    job->result_bytes = result_bytes;
    job->on_done (job->argument);
    s_start_jobs (self);
}

static void s_on_done (void *argument)
{
    s_worker_t *worker = argument;
    http_threads_t *self = worker->pool;
    http_job_t *job = worker->job;
    worker->job = NULL;
    LIST_INSERT_HEAD (&self->idle, worker, link);
    tcp_timer_start (http_loop_events (self->loop), &worker->idle, IDLE_MS, s_retire, worker);
    s_end (job, 0);
}

static void *s_work (void *argument)
{
    s_worker_t *worker = argument;
    for (;;) {
        while (sem_wait (&worker->go) != 0) {
        }
        if (!worker->job) {
            return NULL;
        }
        s_run (worker->job);
        http_loop_post (worker->pool->loop, &worker->done, s_on_done, worker);
    }
}

// A worker that is in no list. NULL: the process may start no further thread.
static s_worker_t *s_hire (http_threads_t *self)
{
    s_worker_t *worker = LIST_FIRST (&self->idle);
    if (worker) {
        LIST_REMOVE (worker, link);
        tcp_timer_stop (&worker->idle);
        return worker;
    }
    worker = dt_zalloc (1, sizeof *worker);
    worker->pool = self;
    sem_init (&worker->go, 0, 0);
    pthread_attr_t attributes;
    pthread_attr_init (&attributes);
    pthread_attr_setstacksize (&attributes, HTTP_HANDLER_STACK_BYTES);
    const int rc = pthread_create (&worker->thread, &attributes, s_work, worker);
    pthread_attr_destroy (&attributes);
    if (rc != 0) {
        sem_destroy (&worker->go);
        free (worker);
        return NULL;
    }
    return worker;
}

static void s_start_jobs (void *argument)
{
    http_threads_t *self = argument;
    for (http_job_t *job; (job = s_choose (self));) {
        job->is_short = job->is_short && http_fibers_start (self->fibers, s_run, s_end, job);
        s_worker_t *worker = job->is_short ? NULL : s_hire (self);
        if (!job->is_short && !worker) {
            tcp_timer_start (http_loop_events (self->loop), &self->retry, RETRY_MS, s_start_jobs,
                             self);
            return;
        }
        TAILQ_REMOVE (&self->queues, job->queue, link);
        TAILQ_INSERT_TAIL (&self->queues, job->queue, link);
        http_threads_cancel (self, job);
        TAILQ_INSERT_TAIL (&self->running, job, link);
        if (worker) {
            worker->job = job;
            sem_post (&worker->go);
        }
    }
}

http_threads_t *http_threads_new (http_loop_t *loop)
{
    http_threads_t *self = dt_zalloc (1, sizeof *self);
    self->loop = loop;
    self->fibers = http_fibers_new (loop);
    TAILQ_INIT (&self->queues);
    TAILQ_INIT (&self->running);
    cpu_set_t set;
    const int processors =
        sched_getaffinity (0, sizeof set, &set) == 0 ? CPU_COUNT (&set) : CPU_SETSIZE;
    self->computing_max = processors > 1 ? (unsigned) processors / 2 : 1;
    return self;
}

void http_threads_destroy (http_threads_t **self_p)
{
    http_threads_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        dt_assert (TAILQ_EMPTY (&self->running));
        dt_assert (TAILQ_EMPTY (&self->queues));
        for (s_worker_t *next = LIST_FIRST (&self->idle), *worker; (worker = next);) {
            next = LIST_NEXT (worker, link);
            s_retire (worker);
        }
        tcp_timer_stop (&self->retry);
        http_fibers_destroy (&self->fibers);
        free (self);
    }
}

void http_threads_add (http_threads_t *self, http_job_t *job)
{
    s_queue_t *queue = TAILQ_FIRST (&self->queues);
    for (; queue; queue = TAILQ_NEXT (queue, link)) {
        const http_job_t *first = TAILQ_FIRST (&queue->jobs);
        if (first->kind == job->kind && first->group == job->group &&
            first->principal == job->principal) {
            break;
        }
    }
    const bool is_new = !queue;
    if (is_new) {
        queue = dt_zalloc (1, sizeof *queue);
        TAILQ_INIT (&queue->jobs);
        TAILQ_INSERT_TAIL (&self->queues, queue, link);
    }
    TAILQ_INSERT_TAIL (&queue->jobs, job, link);
    job->pool = self;
    job->queue = queue;
    if (is_new) { // Otherwise the job before it could not start either.
        s_start_jobs (self);
    }
}

bool http_threads_cancel (http_threads_t *self, http_job_t *job)
{
    s_queue_t *queue = job->queue;
    if (!queue) {
        return false;
    }
    job->queue = NULL;
    TAILQ_REMOVE (&queue->jobs, job, link);
    if (TAILQ_EMPTY (&queue->jobs)) {
        TAILQ_REMOVE (&self->queues, queue, link);
        free (queue);
    }
    return true;
}
