// node_store - what a node has only together with the store: trees, the cluster's catalog, the services
// that span groups, and the audit log (docs/design/engine.md).
//
// There are two implementations, and a library links one: dtkv/server/store for libdongting-node and
// dtd, and raft/engine/alone for libdongting-engine. Each also defines node_machine_talk and node_restore.

#ifndef NODE_STORE_H
#define NODE_STORE_H

#include "raft/engine/node.h"
#include "raft/engine/node_groups.h"
#include "raft/engine/node_machine.h"
#include "raft/node/raft_node.h"

typedef struct node_store node_store_t;

typedef dt_machine_t *(node_tree_fn) (const node_config_t *config, uint32_t group_id,
                                      const dt_env_t *env, const node_machine_shares_t *shares);

// The engine has only `create`, which leaves *self_p NULL, and `serve`.
typedef struct {
    // Makes the state machine of a tree, for node_machine_new.
    node_tree_fn *new_tree;

    // A starting node calls the next five in this order. All arguments are borrowed, and errors are logged.

    // DT_ERR_USAGE: a setting needs what this library does not have.
    int (*create) (node_store_t **self_p, const node_config_t *config, const dt_env_t *env);

    // Find the hidden groups, and open the audit file. Only the latter can fail.
    int (*open) (node_store_t *self, vfs_t *vfs, const data_dir_identity_t *identity,
                 node_groups_t *groups);

    // Create the services, which follow these access rules.
    void (*heed) (node_store_t *self, rules_board_t *rules);

    // What an application's group reports its entries to. Also later, from any thread.
    session_witness_t (*witness) (node_store_t *self, uint32_t group_id);

    // Add the services to the node's options, which are otherwise complete.
    void (*serve) (node_store_t *self, const peer_address_t *listening,
                   raft_node_options_t *options);

    // Call it after the node's actors have been destroyed.
    void (*destroy) (node_store_t **self_p);

    // The store's parts of the functions in node.h.
    void (*watch) (node_store_t *self);
    void (*hold_links) (node_store_t *self, bool holds);
    void (*reopen_audit) (node_store_t *self);
    node_audit_state_t (*audit) (const node_store_t *self);
} node_store_ops_t;

extern const node_store_ops_t node_store;

// Fill the data directory of the settings, which must be empty or missing. The backup may come
// through a pipe, or from standard input: `-`. A crash, or an error, leaves a directory that no
// node starts with. Errors are logged with the remedy: those of node_backup_load and of the disk;
// DT_ERR_INVALID: the settings do not fit; DT_ERR_FOREIGN: the directory is not empty;
// DT_ERR_NOT_FOUND: the backup lacks a group that the settings name or a mount point leads to.
// Without `salvage`, so does a doubtful backup, but a node can then start with the directory.
int node_restore (const node_config_t *config, const char *backup, bool salvage,
                  const dt_env_t *env);

#endif // NODE_STORE_H
