#include "raft/engine/node_guest.h"

#include <pthread.h>
#include <string.h>
#include <sys/resource.h>

#include "actors/actor_system.h"
#include "actors/fiber/fiber_stack.h"
#include "base/dt_error.h"
#include "raft/engine/node_descriptors.h"
#include "raft/engine/node_store.h"
#include "raft/engine/node_threads.h"

enum {
    STACK_BYTES_LEAST = 64 * 1024, // The node's own code needs a part of it.
    STACKS_IN_LIMIT = 4096,        // Each group has a stack, and so many must fit into `ulimit -v`.
    DESCRIPTORS_LEAST = 36,        // For one group on one thread.
    DESCRIPTORS_OF_APP = 6,        // For the thread of the state machines.
};

// The beginnings of the names of settings that only dtd follows, and that only the store does.
static const char *const s_of_program[] = {"log-file", "log-format", "pid-file",     "rejoin",
                                           "metrics",  "console",    "stop-timeout", "backup-",
                                           "zmq-api",  NULL};
static const char *const s_of_store[] = {"history-", "watches-", "client-watch-", "zone", NULL};
static const char *const s_of_machines[] = {"machine-stack", "machine-thread", NULL};

static bool s_is_among (const char *name, const char *const *beginnings)
{
    while (*beginnings && strncmp (name, *beginnings, strlen (*beginnings)) != 0) {
        beginnings++;
    }
    return *beginnings != NULL;
}

static const char *s_why_unused (const node_config_t *config, const char *name)
{
    if (s_is_among (name, s_of_program)) {
        return "only the program dtd uses it";
    }
    if (!node_store.new_tree && s_is_among (name, s_of_store)) {
        return "libdongting-engine has no store";
    }
    return s_is_among (name, s_of_machines) && config->machines_count == 0
               ? "the program has no state machine"
               : NULL;
}

int node_guest_arrive (const node_config_t *config, const node_texts_t *texts, const dt_env_t *env)
{
    const int least = DESCRIPTORS_LEAST + (node_threads_has_apps (config) ? DESCRIPTORS_OF_APP : 0);
    // libzmq aborts if it gets no descriptor for a thread.
    if (node_descriptors_left (config->adjusts_process) < (uint64_t) least) {
        dt_log_error (env, "node",
                      "the process can open fewer than %d more files; raise `ulimit -n`", least);
        return DT_ERR_IO;
    }
    // czmq's own state is the process's, so the first node decides.
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once (&once,
                  config->adjusts_process ? actor_system_init_process : actor_system_join_process);
    for (int at = 0; at < node_settings_count; at++) {
        const char *name = node_setting_name (at);
        const char *why = s_why_unused (config, name);
        if (why && texts->sources[at] != NODE_SOURCE_DEFAULT &&
            strcmp (texts->values[at], node_setting_preset (at)) != 0) {
            dt_log_warn (env, "node", "the setting %s has no effect, because %s", name, why);
        }
    }
    return 0;
}

size_t node_guest_thread_stack_bytes (void)
{
    size_t bytes = 0;
    pthread_attr_t attributes;
    if (pthread_getattr_default_np (&attributes) == 0) {
        (void) pthread_attr_getstacksize (&attributes, &bytes);
        pthread_attr_destroy (&attributes);
    }
    struct rlimit limit;
    if (getrlimit (RLIMIT_AS, &limit) == 0 && limit.rlim_cur / STACKS_IN_LIMIT < bytes) {
        bytes = limit.rlim_cur / STACKS_IN_LIMIT;
    }
    return bytes < FIBER_STACK_BYTES_MAX ? bytes : FIBER_STACK_BYTES_MAX;
}

size_t node_guest_stack_bytes (const node_config_t *config)
{
    if (config->machines_count == 0) {
        return 0;
    }
    const size_t bytes = config->machine_stack_bytes ? config->machine_stack_bytes
                                                     : node_guest_thread_stack_bytes ();
    return bytes > STACK_BYTES_LEAST ? bytes : STACK_BYTES_LEAST;
}
