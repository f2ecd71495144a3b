// node_wrong_directory - stops a founder that has lost its data directory and made a new one.
//
// Such a node cannot tell that from a first start, and a majority of them founds the cluster again,
// without data and without access rules. Once another founder has exposed the new directory, the
// file `wrong-directory` in it keeps the node from starting, also while that founder is down.

#ifndef NODE_WRONG_DIRECTORY_H
#define NODE_WRONG_DIRECTORY_H

#include "raft/engine/node_config.h"
#include "transport/peer/peer_port.h"

// Log what the witness has reported and what to do, and mark the directory. Waits for the disk.
void node_wrong_directory_mark (const node_config_t *config, const dt_env_t *env,
                                uint32_t witness_id);

// For a node that has just created its cluster by itself, before anything else reads the port: wait until
// former peers have had the time to call. DT_ERR_FOREIGN, with the directory marked, if one does.
int node_wrong_directory_listen (const node_config_t *config, const dt_env_t *env,
                                 peer_port_t *port);

// DT_ERR_FOREIGN, with a log line, if the directory is marked.
int node_wrong_directory_check (const node_config_t *config, const dt_env_t *env);

#endif // NODE_WRONG_DIRECTORY_H
