#include "actors/actor_system.h"

#include <czmq.h>
#include <dlfcn.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "actors/fiber/fiber_backend_real.h"
#include "base/dt_assert.h"
#include "base/dt_memory.h"

#define SILENT_NS (5 * INT64_C (1000000000))

enum { REPORT_MS = 1000 };

struct actor_system {
    const dt_env_t *env;
    actor_host_t *hosts[ACTOR_HOSTS_MAX]; // owned
    bool lanes[ACTOR_HOSTS_MAX];          // exchange no mail with each other
    const actor_host_t *partners[ACTOR_HOSTS_MAX]; // Of the hosts that may block; otherwise NULL.
    bool silent[ACTOR_HOSTS_MAX];         // was reported as not turning
    unsigned count;                       // hosts
    bool local;                           // the hosts run on a borrowed dispatcher
    bool started;                         // threads run
};

enum { LAST_ROUNDS_US = 20000, SOCKETS_MAX = 16384, RANDOM_STATE_BYTES = 32 };

static atomic_uint s_running; // systems whose threads run

// exit () without an orderly stop: czmq is about to close the sockets the threads use.
static void s_on_exit (void)
{
    if (atomic_load (&s_running) > 0) {
        fiber_backend_real_freeze ();
        usleep (LAST_ROUNDS_US);
        zsys_set_logstream (NULL); // it would complain of each
    }
}

// czmq also seeds random (), whose numbers may be an application's.
static void *s_init_czmq (void)
{
    char aside[RANDOM_STATE_BYTES];
    char *own = initstate (1, aside, sizeof aside);
    void *context = zsys_init (); // registers czmq's exit handler; the last one registered runs first
    setstate (own);
    (void) atexit (s_on_exit);
    return context;
}

void actor_system_join_process (void)
{
    struct sigaction interrupt, terminate, after;
    sigaction (SIGINT, NULL, &interrupt);
    sigaction (SIGTERM, NULL, &terminate);
    (void) s_init_czmq ();
    sigaction (SIGINT, NULL, &after);
    if (after.sa_handler != interrupt.sa_handler) { // The program has not used czmq yet.
        zsys_handler_reset ();
        sigaction (SIGINT, &interrupt, NULL);
        sigaction (SIGTERM, &terminate, NULL);
    }
}

static void s_restore_unless_of_czmq (int number, const struct sigaction *action)
{
    Dl_info czmq, handler;
    if (!dladdr (zsys_init, &czmq) || !dladdr (action->sa_handler, &handler) ||
        handler.dli_fbase != czmq.dli_fbase) {
        sigaction (number, action, NULL);
    }
}

// czmq puts back the handlers that it once found, even if the program has set its own since.
static void s_end_czmq_handlers (void)
{
    struct sigaction interrupt, terminate;
    sigaction (SIGINT, NULL, &interrupt);
    sigaction (SIGTERM, NULL, &terminate);
    zsys_handler_set (NULL);
    s_restore_unless_of_czmq (SIGINT, &interrupt);
    s_restore_unless_of_czmq (SIGTERM, &terminate);
}

void actor_system_init_process (void)
{
    // czmq reads limits from the environment and installs handlers for SIGINT and SIGTERM
    // [ZMQ-3].
    const char *names[] = {"ZSYS_SIGHANDLER", "ZSYS_IO_THREADS", "ZSYS_MAX_SOCKETS",
                           "ZSYS_LINGER",     "ZSYS_SNDHWM",     "ZSYS_RCVHWM",
                           "ZSYS_PIPEHWM",    "ZSYS_IPV6",       "ZSYS_LOGSTREAM",
                           "ZSYS_LOGIDENT",   "ZSYS_LOGSENDER",  "ZSYS_MAX_MSGSZ"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        unsetenv (names[i]);
    }
    s_end_czmq_handlers ();
    // zsys_set_max_sockets would abort a program that has a socket. This has no effect then.
    (void) zmq_ctx_set (s_init_czmq (), ZMQ_MAX_SOCKETS, SOCKETS_MAX);
    zsys_set_linger (0);
}

actor_system_t *actor_system_new (const dt_env_t *env)
{
    actor_system_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    return self;
}

void actor_system_destroy (actor_system_t **self_p)
{
    actor_system_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    dt_assert (!self->started);
    for (unsigned i = self->count; i-- > 0;) {
        actor_host_destroy (&self->hosts[i]);
    }
    free (self);
}

actor_host_t *actor_system_add_host (actor_system_t *self, const char *name, bool use_uring)
{
    dt_assert (!self->started && !self->local);
    dt_assert (self->count < ACTOR_HOSTS_MAX);
    actor_host_t *host = actor_host_new (self->env, name, self->count, use_uring);
    self->hosts[self->count++] = host;
    return host;
}

actor_host_t *actor_system_add_lane (actor_system_t *self, const char *name, bool use_uring)
{
    self->lanes[self->count] = true;
    return actor_system_add_host (self, name, use_uring);
}

actor_host_t *actor_system_add_blocking (actor_system_t *self, const char *name,
                                         const actor_host_t *partner)
{
    self->partners[self->count] = partner;
    return actor_system_add_lane (self, name, false);
}

actor_host_t *actor_system_add_local (actor_system_t *self, fiber_dispatcher_t *dispatcher)
{
    dt_assert (self->count == 0 || self->local);
    dt_assert (self->count < ACTOR_HOSTS_MAX);
    self->local = true;
    actor_host_t *host = actor_host_new_on (self->env, dispatcher, self->count);
    self->hosts[self->count++] = host;
    return host;
}

void actor_system_start (actor_system_t *self)
{
    dt_assert (!self->started);
    for (unsigned i = 0; i < self->count; i++) {
        for (unsigned j = 0; j < self->count; j++) {
            const bool are_partners =
                self->partners[i] == self->hosts[j] || self->partners[j] == self->hosts[i];
            if (are_partners || (i != j && !(self->lanes[i] && self->lanes[j]))) {
                actor_host_connect (self->hosts[i], self->hosts[j]);
            }
        }
    }
    for (unsigned i = 0; i < self->count; i++) {
        actor_host_start (self->hosts[i]);
    }
    for (unsigned i = 0; i < self->count; i++) {
        actor_host_make_thread (self->hosts[i]);
    }
    for (unsigned i = 0; i < self->count; i++) {
        actor_host_run (self->hosts[i]);
    }
    self->started = true;
    atomic_fetch_add (&s_running, 1);
}

void actor_system_join (actor_system_t *self)
{
    if (!self->started) {
        return;
    }
    for (unsigned i = 0; i < self->count; i++) {
        actor_host_join (self->hosts[i]);
    }
    self->started = false;
    atomic_fetch_sub (&s_running, 1);
}

int actor_system_watch (actor_system_t *self)
{
    for (unsigned i = 0; i < self->count; i++) {
        actor_host_t *host = self->hosts[i];
        int rc = actor_host_failure (host);
        if (rc != 0) {
            return rc;
        }
        int64_t silent_ns = actor_host_silent_ns (host);
        if (silent_ns > SILENT_NS && !self->silent[i]) {
            self->silent[i] = true;
            if (self->partners[i]) {
                dt_log_warn (self->env, "watchdog", "thread %s has been busy for %d ms",
                             actor_host_name (host), (int) (silent_ns / 1000000));
            } else {
                dt_log_error (self->env, "watchdog", "thread %s has been stuck for %d ms",
                              actor_host_name (host), (int) (silent_ns / 1000000));
            }
        } else if (silent_ns < SILENT_NS && self->silent[i]) {
            self->silent[i] = false;
            dt_log_warn (self->env, "watchdog", "thread %s is running again",
                         actor_host_name (host));
        }
        actor_host_ping (host);
    }
    return 0;
}

bool actor_system_turns (const actor_system_t *self)
{
    for (unsigned i = 0; i < self->count; i++) {
        if (self->silent[i]) {
            return false;
        }
    }
    return true;
}

void actor_system_post (actor_system_t *self, void (*function) (void *), void *argument)
{
    for (unsigned i = 0; i < self->count; i++) {
        actor_host_post (self->hosts[i], function, argument);
    }
}

void actor_system_report (actor_system_t *self)
{
    for (unsigned i = 0; i < self->count; i++) {
        actor_host_report (self->hosts[i]);
        actor_host_ping (self->hosts[i]); // answered behind the report
    }
    for (int ms = 0; ms < REPORT_MS; ms++) {
        bool open = false;
        for (unsigned i = 0; i < self->count; i++) {
            open = open || actor_host_silent_ns (self->hosts[i]) > 0;
        }
        if (!open) {
            return;
        }
        zclock_sleep (1);
    }
}
