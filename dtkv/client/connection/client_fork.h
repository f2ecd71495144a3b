// client_fork - which process something belongs to.
//
// A forked child has the memory of its parent's clients, but not their threads, and their mutexes
// are in an arbitrary state. The child must not lock or wait for any of it. So each object that
// depends on a thread records its process, and every call checks that first.

#ifndef CLIENT_FORK_H
#define CLIENT_FORK_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define CLIENT_NO_CHILD "the client was opened before the process forked: open another one"

// The number of forks between the first process and this one.
extern _Atomic (uint32_t) client_forks;

// The number of this process, to be noted. Forks are counted from the first call on.
uint32_t client_process (void);

// Whether a recorded process is an ancestor of this one.
static inline bool client_is_inherited (uint32_t process)
{
    return __builtin_expect (process != atomic_load_explicit (&client_forks, memory_order_relaxed),
                             0);
}

#endif // CLIENT_FORK_H
