// node_options - what the settings of a node mean for the engine.

#ifndef NODE_OPTIONS_H
#define NODE_OPTIONS_H

#include "raft/engine/node_config.h"
#include "raft/node/raft_node.h"

// Set what follows from the settings alone; the rest stays as it is. The options borrow from the
// configuration.
void node_options_take (raft_node_options_t *options, const node_config_t *config);

#endif // NODE_OPTIONS_H
