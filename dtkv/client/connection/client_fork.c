#include "dtkv/client/connection/client_fork.h"

#include <pthread.h>

#include "dtkv/client/connection/client_loop.h"

_Atomic (uint32_t) client_forks;

static pthread_once_t s_once = PTHREAD_ONCE_INIT;

static void s_is_child (void)
{
    atomic_fetch_add_explicit (&client_forks, 1, memory_order_relaxed);
    client_loops_forget ();
}

static void s_count (void)
{
    pthread_atfork (NULL, NULL, s_is_child);
}

uint32_t client_process (void)
{
    pthread_once (&s_once, s_count);
    return atomic_load_explicit (&client_forks, memory_order_relaxed);
}
