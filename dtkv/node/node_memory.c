#include "dtkv/node/node_memory.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>

#include "dtkv/node/node_cgroup.h"

enum { LINE_BYTES = 512 };

static uint64_t s_least (uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

static uint64_t s_of_machine (const char *root)
{
    char line[PATH_MAX];
    uint64_t kib = 0;
    snprintf (line, sizeof line, "%s/proc/meminfo", root);
    FILE *file = fopen (line, "re");
    while (file && kib == 0 && fgets (line, LINE_BYTES, file)) {
        if (sscanf (line, "MemTotal: %" SCNu64 " kB", &kib) != 1) {
            kib = 0;
        }
    }
    if (file) {
        fclose (file);
    }
    struct sysinfo info;
    if (kib == 0 && !*root && sysinfo (&info) == 0) { // a chroot without /proc
        return (uint64_t) info.totalram * info.mem_unit;
    }
    return kib > 0 ? kib * 1024 : UINT64_MAX;
}

static uint64_t s_of_process (void)
{
    uint64_t least = UINT64_MAX;
    struct rlimit limit;
    if (getrlimit (RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
        least = s_least (least, limit.rlim_cur);
    }
    if (getrlimit (RLIMIT_DATA, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
        least = s_least (least, limit.rlim_cur);
    }
    return least;
}

uint64_t node_memory_found (const char *root)
{
    uint64_t least = s_least (s_of_machine (root), node_cgroup_memory (root));
    least = s_least (least, s_of_process ());
    return least == UINT64_MAX ? 0 : least;
}

uint64_t node_memory_for_states (uint64_t found, uint64_t histories)
{
    return (found - s_least (histories, found / 4)) / 2;
}
