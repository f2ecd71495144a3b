// A preloaded library that imitates a large host: 64 processors, and the limits FAKE_FILES and FAKE_TASKS.

#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#pragma GCC visibility push(default)

int sched_getaffinity (pid_t pid, size_t bytes, cpu_set_t *set)
{
    (void) pid;
    memset (set, 0, bytes);
    memset (set, 0xff, 8);
    return 0;
}

int getrlimit (__rlimit_resource_t resource, struct rlimit *limit)
{
    const int rc = prlimit (0, resource, NULL, limit);
    const char *fake = getenv (resource == RLIMIT_NOFILE ? "FAKE_FILES" : "FAKE_TASKS");
    if ((resource == RLIMIT_NOFILE || resource == RLIMIT_NPROC) && fake) {
        limit->rlim_cur = limit->rlim_max = strtoul (fake, NULL, 10);
    }
    return rc;
}
