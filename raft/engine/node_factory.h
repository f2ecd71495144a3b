// node_factory - makes the state machines of a running node's groups, each on the right thread.

#ifndef NODE_FACTORY_H
#define NODE_FACTORY_H

#include "actors/actor_host.h"
#include "raft/engine/node_machine.h"
#include "storage/vfs/vfs_posix.h"

// All is borrowed.
typedef struct {
    const node_config_t *config;
    const dt_env_t *env;
    node_machine_shares_t shares;
    vfs_posix_t *vfs; // Of the data directory.
    uint64_t cluster_id;
    actor_host_t *app; // A thread on which the application's `create` may block; or NULL.
} node_factory_t;

// As new_machine and lacks_machine of raft_node_options_t. Once the threads run, the first needs a fiber.
dt_machine_t *node_factory_new_machine (void *factory, uint32_t group_id,
                                        const group_settings_t *settings);
const char *node_factory_lacks_machine (void *factory, uint32_t group_id,
                                        const group_settings_t *settings);

#endif // NODE_FACTORY_H
