#include "transport/work_alarm_linux.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

#define SIGNAL                                                                                     \
    (SIGRTMAX - 5) // Programs count up from SIGRTMIN; valgrind, qemu and Java take the last few.

#ifndef sigev_notify_thread_id // Before glibc 2.41.
#define sigev_notify_thread_id _sigev_un._tid
#endif

struct work_alarm {
    timer_t timer;
    int fd;
};

work_alarm_t *work_alarm_new (void)
{
    sigset_t signals;
    sigemptyset (&signals);
    sigaddset (&signals, SIGNAL);
    (void) pthread_sigmask (SIG_BLOCK, &signals, NULL);
    struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = SIGNAL};
    event.sigev_notify_thread_id = gettid ();
    work_alarm_t self = {.fd = signalfd (-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK)};
    if (self.fd < 0) {
        return NULL;
    }
    if (timer_create (CLOCK_PROCESS_CPUTIME_ID, &event, &self.timer) != 0) {
        close (self.fd);
        return NULL;
    }
    return dt_memdup (&self, sizeof self);
}

void work_alarm_destroy (work_alarm_t **self_p)
{
    work_alarm_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        timer_delete (self->timer);
        close (self->fd);
        free (self);
    }
}

int work_alarm_set (work_alarm_t *self, int64_t work_ns)
{
    struct signalfd_siginfo rung;
    const ssize_t bytes = read (self->fd, &rung, sizeof rung);
    dt_assert (bytes < 0 || bytes == sizeof rung);
    const int rc =
        timer_settime (self->timer, 0, &(struct itimerspec){.it_value.tv_nsec = work_ns}, NULL);
    dt_assert (rc == 0);
    return self->fd;
}
