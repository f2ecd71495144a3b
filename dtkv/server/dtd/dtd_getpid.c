// dtd_getpid - answers getpid from memory, for all libraries in the process.
//
// libzmq calls getpid at each look at a socket, to notice a fork. Those are a third of a node's system calls
// (docs/design/threads.md). This belongs to the program: a library must not replace a function of its host.

#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

static pid_t s_pid; // Written only while the process has one thread.

static void s_remember (void)
{
    s_pid = (pid_t) syscall (SYS_getpid);
}

static __attribute__ ((constructor)) void s_start (void)
{
    if (pthread_atfork (NULL, NULL, s_remember) == 0) {
        s_remember ();
    }
}

__attribute__ ((visibility ("default"))) pid_t getpid (void)
{
    return s_pid ? s_pid : (pid_t) syscall (SYS_getpid);
}
