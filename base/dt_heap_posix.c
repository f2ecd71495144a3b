#include "base/dt_heap_posix.h"

#include <stdlib.h> // tells whether this is glibc

#ifdef __GLIBC__
#include <malloc.h>
#include <sys/resource.h>

void dt_heap_keep (void)
{
    mallopt (M_MMAP_THRESHOLD, 64 * 1024 * 1024);
    mallopt (M_TRIM_THRESHOLD, 256 * 1024 * 1024);
    // Each arena reserves 64 MiB of address space, and a thread that starts may get a new one. Under
    // `ulimit -v` a few threads would leave nothing for the program, so allow one arena for each GiB.
    struct rlimit limit;
    if (getrlimit (RLIMIT_AS, &limit) == 0 && limit.rlim_cur >> 30 < 1024) {
        mallopt (M_ARENA_MAX, limit.rlim_cur >> 30 > 0 ? (int) (limit.rlim_cur >> 30) : 1);
    }
}

void dt_heap_trim (void)
{
    malloc_trim (0);
}

#else

void dt_heap_keep (void)
{
}

void dt_heap_trim (void)
{
}

#endif
