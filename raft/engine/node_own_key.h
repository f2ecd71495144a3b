// node_own_key - the pair of keys by which other nodes know this one: node.key in its data directory.
//
// The others note it when they first meet, and know the node by it from then on. While it is changed
// the file has both pairs, whole at every moment: a node that starts shows what the others take.
// The old one stays for nodes that were away, until the next change.

#ifndef NODE_OWN_KEY_H
#define NODE_OWN_KEY_H

#include "base/dt_env.h"
#include "raft/engine/node_config.h"
#include "transport/security/curve_key.h"

// Read it, or make it if it is missing; the caller wipes *own. Errors as node_start, logged.
int node_own_key_load (const node_config_t *config, const dt_env_t *env, curve_keyring_t *own);

// Make a new pair if somebody asks for one, by a file new-key in the data directory, which is removed
// then. Nobody does: *own stays empty. is_known: nobody needs the pair before the newest any more.
// DT_ERR_USAGE: it cannot be now, as *why says; nothing has changed.
int node_own_key_renew (const node_config_t *config, const dt_env_t *env, bool is_known,
                        curve_keyring_t *own, node_complaint_t *why);

#endif // NODE_OWN_KEY_H
