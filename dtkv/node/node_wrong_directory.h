// node_wrong_directory - stops a founder that has lost its data directory and made a new one.
//
// Such a node cannot tell that from a first start, and a majority of them founds the cluster again,
// without data and without access rules. Once another founder has exposed the new directory, the
// file `wrong-directory` in it keeps the node from starting, also while that founder is down.

#ifndef NODE_WRONG_DIRECTORY_H
#define NODE_WRONG_DIRECTORY_H

#include "dtkv/node/node_config.h"

// Log what the witness has reported and what to do, and mark the directory. Waits for the disk.
void node_wrong_directory_mark (const node_config_t *config, const dt_env_t *env,
                                uint32_t witness_id);

// DT_ERR_FOREIGN, with a log line, if the directory is marked.
int node_wrong_directory_check (const node_config_t *config, const dt_env_t *env);

#endif // NODE_WRONG_DIRECTORY_H
