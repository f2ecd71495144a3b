// node_seed - turns the setting `seed` into the settings of a node that joins a cluster.
//
// The first start asks the seed for the cluster's id and members, and stores them in the data
// directory (storage/node/record_file.h). Later starts use that file, with or without the setting. They
// ask again only if the setting names another seed than before, or if the file is damaged. If the
// file is missing, a start without the setting is refused, unless `join` is yes.

#ifndef NODE_SEED_H
#define NODE_SEED_H

#include "raft/engine/node_config.h"

// Call this before node_start. If the node has a seed or has joined through one, it sets `join`,
// `members`, `cluster_id` and the groups in *config. Otherwise it changes nothing. It may block for
// ten seconds, and it creates no data directory unless the seed has accepted the node.
// DT_ERR_USAGE: a setting is wrong. DT_ERR_TIMEOUT: the seed did not answer. Or an error of the data
// directory. In each case *why says what to do.
int node_seed_resolve (node_config_t *config, const dt_env_t *env, node_complaint_t *why);

#endif // NODE_SEED_H
