#include "dtkv/client/coordination/client_thread.h"

#include <signal.h>
#include <time.h>

static void s_deinit (client_thread_t *self)
{
    pthread_cond_destroy (&self->changed);
    pthread_mutex_destroy (&self->lock);
}

bool client_thread_start (client_thread_t *self, void *(*run) (void *user), void *user)
{
    pthread_condattr_t monotonic;
    pthread_condattr_init (&monotonic);
    pthread_condattr_setclock (&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init (&self->changed, &monotonic);
    pthread_condattr_destroy (&monotonic);
    pthread_mutex_init (&self->lock, NULL);
    sigset_t all, before;
    sigfillset (&all);
    pthread_sigmask (SIG_SETMASK, &all, &before);
    const int error = pthread_create (&self->id, NULL, run, user);
    pthread_sigmask (SIG_SETMASK, &before, NULL);
    if (error) {
        s_deinit (self);
    }
    return error == 0;
}

void client_thread_join (client_thread_t *self)
{
    pthread_join (self->id, NULL);
    s_deinit (self);
}

// client_now_ms lags behind the clock of the condition variable, so the time is a relative one.
void client_thread_wait (client_thread_t *self, int64_t ms)
{
    struct timespec now;
    clock_gettime (CLOCK_MONOTONIC, &now);
    const int64_t ns = now.tv_nsec + ms * 1000000;
    const struct timespec until = {now.tv_sec + ns / 1000000000, ns % 1000000000};
    pthread_cond_timedwait (&self->changed, &self->lock, &until);
}
