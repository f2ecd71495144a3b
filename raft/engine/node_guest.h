// node_guest - what a node does differently because it runs inside another program.

#ifndef NODE_GUEST_H
#define NODE_GUEST_H

#include "raft/engine/node_config.h"

// Prepare the process as the setting adjust-process says, and warn of settings that have no effect here.
// DT_ERR_IO, with a line in the log, if the process has too few file descriptors left.
int node_guest_arrive (const node_config_t *config, const node_texts_t *texts, const dt_env_t *env);

// The stack for the program's state machines; 0 if it has none.
size_t node_guest_stack_bytes (const node_config_t *config);

// The stack of a new thread, or less under `ulimit -v`.
size_t node_guest_thread_stack_bytes (void);

#endif // NODE_GUEST_H
