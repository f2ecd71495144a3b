#include "raft/engine/node_fit.h"

#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include "actors/fiber/fiber_disk.h"
#include "base/dt_error.h"
#include "base/dt_resources_posix.h"
#include "raft/engine/node_descriptors.h"
#include "raft/engine/node_ports.h"

static const char s_part[] = "node"; // in log lines

// Those this process may use: its affinity mask, or fewer if a CPU quota says so.
static size_t s_processors (void)
{
    cpu_set_t set;
    size_t count = sched_getaffinity (0, sizeof set, &set) == 0
                       ? (size_t) CPU_COUNT (&set)
                       : (size_t) sysconf (_SC_NPROCESSORS_ONLN);
    uint64_t quota = dt_resources_processors ("");
    return quota < count ? (size_t) quota : count;
}

// Under a tight limit, optional threads could take the place of those that the node needs.
static bool s_has_threads_to_spare (void)
{
    const uint64_t ample = 1024;
    struct rlimit limit;
    return getrlimit (RLIMIT_NPROC, &limit) == 0 && limit.rlim_cur >= ample &&
           dt_resources_tasks ("") >= ample;
}

int node_fit_threads (const node_config_t *config, const dt_env_t *env, size_t groups,
                      node_threads_t *threads, const char **why)
{
    const size_t processors = s_processors ();
    const uint64_t left = node_descriptors_left (config->adjusts_process);
    const node_threads_t wanted = node_threads (config, processors, groups);
    *threads = node_threads_within (config, processors, groups, left);
    // A relay passes its connections to a single port.
    if (!node_ports_share (config->service) || config->allow_plain != NODE_PLAIN_NONE) {
        threads->fronts = 1;
    }
    const uint64_t least = node_threads_descriptors_least (threads);
    const uint64_t needed = least + least / 7; // dtd holds back an eighth of the limit.
    if (needed > left) {
        dt_log_error (
            env, s_part,
            "the node's threads need %llu file descriptors, but the process can open only "
            "%llu more; raise the limit (ulimit -n, LimitNOFILE=), or lower placement",
            (unsigned long long) needed, (unsigned long long) left);
        *why = "the limit on open files is too low (ulimit -n)";
        return DT_ERR_IO;
    }
    if (threads->lanes < wanted.lanes || threads->spread != wanted.spread) {
        dt_log_warn (env, s_part,
                     "the limit on open files is too low to use all %zu processors, so the node "
                     "starts fewer threads; raise it (ulimit -n, LimitNOFILE=)",
                     processors);
    }
    threads->spare_descriptors = left - least;
    if (s_has_threads_to_spare ()) {
        fiber_disk_helpers_allow_extra ();
    }
    return 0;
}
