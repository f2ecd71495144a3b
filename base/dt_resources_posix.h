// dt_resources_posix - how much memory, and how many processors and threads, this process may use.
//
// Control groups (a container, a systemd unit) of versions 1 and 2 are read. A limit of any ancestor
// counts too, so the result is the lowest one.
// `root` is "" for this machine; tests give a directory that stands for its /.

#ifndef DT_RESOURCES_POSIX_H
#define DT_RESOURCES_POSIX_H

#include <stdint.h>

#define DT_RESOURCES_UNLIMITED UINT64_MAX

// The machine's memory, or less if the process is throttled (memory.high) or killed before that, or has
// limits of its own (ulimit). 0: not known.
uint64_t dt_resources_memory (const char *root);

// The CPU quota in processors, rounded up: at least 1.
uint64_t dt_resources_processors (const char *root);

// The most threads and processes.
uint64_t dt_resources_tasks (const char *root);

// Under `ulimit -v` or `-d`, give smaller stacks to all threads that the process starts from now on.
// These limits count a whole stack, however little of it is used. For programs, not for libraries.
void dt_resources_limit_stacks (void);

#endif // DT_RESOURCES_POSIX_H
