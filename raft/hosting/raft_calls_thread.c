// Each question gets a fiber of the calls' actor. The thread may leave before that fiber ends, so
// they share a record on the heap, and the last of the two frees it.

#include "raft/hosting/raft_calls_thread.h"

#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/hosting/raft_calls_internal.h"

enum { LOOK_NS = 50 * 1000 * 1000, SECOND_NS = 1000 * 1000 * 1000 };

typedef struct {
    raft_calls_t *calls;
    raft_call_t call;        // Its body points into `body`.
    dt_buffer_t body;        // A copy of the thread's.
    uint32_t timeout_ms;     // As in the question.
    raft_call_reply_t reply; // The fiber's until `is_done`.
    int rc;                  // Valid once `is_done`.
    atomic_int users;        // The thread and the fiber.
    pthread_mutex_t lock;    // Guards `is_done`.
    pthread_cond_t done;     // On the monotonic clock.
    bool is_done;
} s_shared_t;

static void s_release (s_shared_t *self)
{
    if (atomic_fetch_sub (&self->users, 1) == 1) {
        pthread_cond_destroy (&self->done);
        pthread_mutex_destroy (&self->lock);
        dt_buffer_deinit (&self->body);
        dt_buffer_deinit (&self->reply.body);
        free (self);
    }
}

static void s_finish (s_shared_t *self, int rc)
{
    pthread_mutex_lock (&self->lock);
    self->rc = rc;
    self->is_done = true;
    pthread_cond_signal (&self->done);
    pthread_mutex_unlock (&self->lock);
    s_release (self);
}

static void s_run (void *argument)
{
    s_shared_t *self = argument;
    self->call.deadline_ns = fiber_now_ns () + RAFT_CALLS_MS (self->timeout_ms);
    s_finish (self, raft_calls_request (self->calls, &self->call, &self->reply));
}

static void s_begin (void *argument)
{
    s_shared_t *self = argument;
    if (self->calls->is_stopping) {
        s_finish (self, DT_ERR_CANCELLED);
    } else if (!fiber_start (actor_group (self->calls->actor), "question", s_run, self, NULL)) {
        s_finish (self, DT_ERR_BUSY);
    }
}

static s_shared_t *s_new (raft_calls_t *calls, const raft_calls_question_t *question)
{
    s_shared_t *self = dt_zalloc (1, sizeof *self);
    self->calls = calls;
    self->call = question->call;
    self->timeout_ms = question->timeout_ms;
    dt_buffer_append (&self->body, question->call.body, question->call.bytes);
    self->call.body = self->body.data;
    atomic_init (&self->users, 2);
    pthread_condattr_t attributes;
    pthread_condattr_init (&attributes);
    pthread_condattr_setclock (&attributes, CLOCK_MONOTONIC);
    pthread_cond_init (&self->done, &attributes);
    pthread_condattr_destroy (&attributes);
    pthread_mutex_init (&self->lock, NULL);
    return self;
}

// Returns whether the fiber has finished.
static bool s_wait (s_shared_t *self, const atomic_bool *is_abandoned)
{
    pthread_mutex_lock (&self->lock);
    while (!self->is_done && !atomic_load (is_abandoned)) {
        struct timespec until;
        clock_gettime (CLOCK_MONOTONIC, &until);
        until.tv_sec += (until.tv_nsec + LOOK_NS) / SECOND_NS;
        until.tv_nsec = (until.tv_nsec + LOOK_NS) % SECOND_NS;
        (void) pthread_cond_timedwait (&self->done, &self->lock, &until);
    }
    const bool is_done = self->is_done;
    pthread_mutex_unlock (&self->lock);
    return is_done;
}

int raft_calls_ask (raft_calls_t *self, const raft_calls_question_t *question,
                    raft_call_reply_t *reply)
{
    s_shared_t *shared = s_new (self, question);
    int rc = DT_ERR_CANCELLED;
    if (fiber_group_post (actor_group (self->actor), s_begin, shared) != 0) {
        atomic_store (&shared->users, 1); // There will be no fiber.
    } else {
        rc = s_wait (shared, question->is_abandoned) ? shared->rc : DT_ERR_INTERRUPTED;
    }
    if (rc == 0) {
        const raft_call_reply_t unused = *reply;
        *reply = shared->reply;
        shared->reply = unused;
    }
    s_release (shared);
    return rc;
}
