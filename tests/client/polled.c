// Linked with --wrap, it makes each client of a test a polled one, with a thread that is its program's loop.

#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/dt_client_poll.h"

// The names are the linker's.
int polled_open (dt_client_t **client_p, const dt_client_options_t *options, char *error,
                 size_t error_bytes) __asm__ ("__wrap_dt_client_open");
int polled_open_with_key (dt_client_t **client_p, const dt_client_options_t *options,
                          dt_bytes_t text, char *error,
                          size_t error_bytes) __asm__ ("__wrap_dt_client_open_with_key");
int polled_open_with_file (dt_client_t **client_p, const dt_client_options_t *options,
                           const char *file, char *error,
                           size_t error_bytes) __asm__ ("__wrap_dt_client_open_with_key_file");
void polled_close (dt_client_t **client_p) __asm__ ("__wrap_dt_client_close");
void polled_really_close (dt_client_t **client_p) __asm__ ("__real_dt_client_close");

typedef struct s_loop {
    struct s_loop *next;
    dt_client_t *client;
    pthread_t thread;
    pthread_barrier_t begun; // the client is this thread's: others may wait for it
    int stop;                // eventfd
} s_loop_t;

static pthread_mutex_t s_lock = PTHREAD_MUTEX_INITIALIZER;
static s_loop_t *s_loops;

static void *s_run (void *loop)
{
    s_loop_t *self = loop;
    struct pollfd waits[] = {{.fd = dt_client_fd (self->client), .events = POLLIN},
                             {.fd = self->stop, .events = POLLIN}};
    int rc = dt_client_run (self->client);
    pthread_barrier_wait (&self->begun);
    while (rc == 0 && !waits[1].revents) {
        if (poll (waits, 2, -1) > 0 && waits[0].revents) {
            rc = dt_client_run (self->client);
        }
    }
    dt_assert (rc == 0);
    return NULL;
}

static int s_open (dt_client_t **client_p, const dt_client_options_t *options,
                   const dt_client_key_t *key, char *error, size_t error_bytes)
{
    int code = dt_client_open_polled (client_p, options, key, error, error_bytes);
    if (code) {
        return code;
    }
    s_loop_t *self = dt_zalloc (1, sizeof *self);
    self->client = *client_p;
    self->stop = eventfd (0, EFD_CLOEXEC);
    pthread_barrier_init (&self->begun, NULL, 2);
    int rc = pthread_create (&self->thread, NULL, s_run, self);
    dt_assert (rc == 0);
    pthread_barrier_wait (&self->begun);
    pthread_mutex_lock (&s_lock);
    self->next = s_loops;
    s_loops = self;
    pthread_mutex_unlock (&s_lock);
    return 0;
}

int polled_open (dt_client_t **client_p, const dt_client_options_t *options, char *error,
                 size_t error_bytes)
{
    return s_open (client_p, options, NULL, error, error_bytes);
}

int polled_open_with_key (dt_client_t **client_p, const dt_client_options_t *options,
                          dt_bytes_t text, char *error, size_t error_bytes)
{
    return s_open (client_p, options, &(dt_client_key_t){.text = text}, error, error_bytes);
}

int polled_open_with_file (dt_client_t **client_p, const dt_client_options_t *options,
                           const char *file, char *error, size_t error_bytes)
{
    return s_open (client_p, options, &(dt_client_key_t){.file = file}, error, error_bytes);
}

void polled_close (dt_client_t **client_p)
{
    pthread_mutex_lock (&s_lock);
    s_loop_t **at = &s_loops;
    while (*at && (*at)->client != *client_p) {
        at = &(*at)->next;
    }
    s_loop_t *self = *at;
    *at = self ? self->next : NULL;
    pthread_mutex_unlock (&s_lock);
    if (self) {
        eventfd_write (self->stop, 1);
        pthread_join (self->thread, NULL);
        pthread_barrier_destroy (&self->begun);
        close (self->stop);
        free (self);
    }
    polled_really_close (client_p);
}
