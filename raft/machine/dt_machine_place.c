// Where a machine runs: process, thread, host, processor, environment. As in dt_machine_world.c, functions
// of the C library are defined once more, and pass calls on outside of the machine.

#include <dlfcn.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "raft/machine/dt_machine_world.h"

enum {
    SHIFT_ID = 1009,       // between the processes of two replicas
    STACK_BYTES = 16384,   // that a call of a machine finds written over
    REPLICAS_MAX = 8,      // with a thread of their own
    THREAD_BYTES = 131072, // of its stack
};

// The C library's own, looked up once.
#define REAL(name)                                                                                 \
    ({                                                                                             \
        static __typeof__ (&(name)) s_real;                                                        \
        if (!s_real) {                                                                             \
            s_real = (__typeof__ (&(name))) dlsym (RTLD_NEXT, #name);                              \
        }                                                                                          \
        s_real;                                                                                    \
    })

// What lies on the stack below is the replica's own: it shows in padding and in variables that
// nobody wrote.
__attribute__ ((noinline)) void machine_place_stir_stack (unsigned replica)
{
    uint8_t below[STACK_BYTES];
    memset (below, (int) (0x51 + replica), sizeof below);
    __asm__ volatile ("" : : "r"(below) : "memory"); // or it would not be done
}

static pid_t s_own_id (const char *name, pid_t real)
{
    unsigned replica;
    return machine_world_asks (name, &replica) ? real + (pid_t) (replica + 1) * SHIFT_ID : real;
}

pid_t getpid (void)
{
    return s_own_id ("getpid", REAL (getpid) ());
}

pid_t getppid (void)
{
    return s_own_id ("getppid", REAL (getppid) ());
}

pid_t gettid (void)
{
    return s_own_id ("gettid", REAL (gettid) ());
}

static void *s_sleep (void *unused)
{
    (void) unused;
    for (;;) {
        pause ();
    }
    return NULL;
}

// A thread is more than a number: it can be asked things. So each replica has one that sleeps.
MACHINE_WORLD_EARLY pthread_t pthread_self (void)
{
    static pthread_t s_threads[REPLICAS_MAX];
    static bool s_there[REPLICAS_MAX];
    unsigned replica;
    pthread_t self = REAL (pthread_self) ();
    if (!machine_world_asks ("pthread_self", &replica) || replica >= REPLICAS_MAX) {
        return self;
    }
    if (!s_there[replica]) {
        pthread_attr_t attributes;
        machine_world_leave ();
        pthread_attr_init (&attributes);
        pthread_attr_setstacksize (&attributes, THREAD_BYTES);
        pthread_attr_setdetachstate (&attributes, PTHREAD_CREATE_DETACHED);
        s_there[replica] = pthread_create (&s_threads[replica], &attributes, s_sleep, NULL) == 0;
        pthread_attr_destroy (&attributes);
        machine_world_return ();
    }
    return s_there[replica] ? s_threads[replica] : self;
}

int gethostname (char *name, size_t bytes)
{
    unsigned replica;
    if (!machine_world_asks ("gethostname", &replica)) {
        return REAL (gethostname) (name, bytes);
    }
    snprintf (name, bytes, "replica-%u", replica);
    return 0;
}

int uname (struct utsname *name)
{
    unsigned replica;
    int rc = REAL (uname) (name);
    if (rc == 0 && machine_world_asks ("uname", &replica)) {
        snprintf (name->nodename, sizeof name->nodename, "replica-%u", replica);
        snprintf (name->release, sizeof name->release, "6.%u", replica);
    }
    return rc;
}

int sched_getcpu (void)
{
    unsigned replica;
    return machine_world_asks ("sched_getcpu", &replica) ? (int) replica : REAL (sched_getcpu) ();
}

// What is set for the first replica is not for the others, and the other way round.
static char *s_own_variable (const char *name, char *real)
{
    static char s_set[] = "1";
    unsigned replica;
    if (!machine_world_asks (name, &replica) || replica == 0) {
        return real;
    }
    return real ? NULL : s_set;
}

char *getenv (const char *name)
{
    return s_own_variable ("getenv", REAL (getenv) (name));
}

char *secure_getenv (const char *name)
{
    return s_own_variable ("secure_getenv", REAL (secure_getenv) (name));
}
