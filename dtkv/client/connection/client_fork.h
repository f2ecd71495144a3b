// client_fork - which process something belongs to.
//
// A child that a program forks has its clients' memory, but not their threads, and locks as they
// happened to be: nothing in it may be waited for, or locked. So what has threads behind it notes
// its process, and every call looks first whether that is this one.

#ifndef CLIENT_FORK_H
#define CLIENT_FORK_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define CLIENT_NO_CHILD "the client was opened before the process forked: open another one"

// How often the processes above forked, down to this one.
extern _Atomic (uint32_t) client_forks;

// The number of this process, to be noted. Forks are counted from the first call on.
uint32_t client_process (void);

// Does it belong to a process above this one?
static inline bool client_is_inherited (uint32_t process)
{
    return __builtin_expect (process != atomic_load_explicit (&client_forks, memory_order_relaxed),
                             0);
}

#endif // CLIENT_FORK_H
