// node_fit - fits a node's threads to the processors and limits of its process.

#ifndef NODE_FIT_H
#define NODE_FIT_H

#include "base/dt_env.h"
#include "raft/engine/node_threads.h"

// Fails, and sets `why`, if the process cannot open enough files for the threads that the settings demand.
int node_fit_threads (const node_config_t *config, const dt_env_t *env, size_t groups,
                      node_threads_t *threads, const char **why);

#endif // NODE_FIT_H
