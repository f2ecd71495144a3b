// node_keys - the keys of a node's cluster, and whether it may listen without any.
//
// Whoever reaches a plain endpoint can read and change everything. On this machine only that is as
// it should be; on a network the operator has to ask for it (setting insecure).

#ifndef NODE_KEYS_H
#define NODE_KEYS_H

#include "raft/engine/node_config.h"
#include "transport/security/curve_key.h"

// Read the file that the setting cluster-key names; without one there are no pairs. The pair
// that the node presents comes first. The caller wipes *keys.
// DT_ERR_USAGE: the file is of no use, or the node would be open to others and must not be;
// *why says so, with the remedy.
int node_keys_load (const node_config_t *config, curve_keyring_t *keys, node_complaint_t *why);

// The same at the start: logs what is wrong, and whether others reach the node without a key.
int node_keys_begin (const node_config_t *config, const dt_env_t *env, curve_keyring_t *keys);

// The same for a running node; logs which key it presents from now on. The file's rotation step
// decides that, so reading a file twice changes nothing. `before` is what the node had: its public
// keys matter only for a file of version 0.2.0, which has two pairs and no step.
int node_keys_reload (const node_config_t *config, const dt_env_t *env,
                      const curve_keyring_t *before, curve_keyring_t *keys, node_complaint_t *why);

// Whether the node serves only its admin socket while its cluster has no access rules. Anybody can make a
// client key, so encryption alone keeps nobody out.
bool node_keys_need_rules (const node_config_t *config);

#endif // NODE_KEYS_H
