#include "dtkv/node/node_backup_outline.h"

#include "dtkv/core/tree/dtkv_tree.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "dtkv/machine/dtkv_machine.h"

static void s_add_directories (backup_trees_t *trees, const dtkv_tree_t *tree)
{
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, tree->root, NULL, 0);
    bool wants_more = true;
    for (const dtkv_node_t *node; wants_more && (node = dtkv_walk_next (&walk));) {
        if (dtkv_node_is_directory (node)) {
            const backup_directory_t directory = {
                .path = walk.path,
                .create_index = node->create_index,
                .create_ms = node->create_ms,
                .has_content =
                    dtkv_node_directory (node)->child_version > 0 || node->flags & DTKV_NODE_TOPIC,
            };
            wants_more = backup_trees_add_directory (trees, &directory);
        }
    }
    dtkv_walk_deinit (&walk);
}

void node_backup_outline_add (backup_trees_t *trees, const node_backup_t *backup)
{
    if (!dtkv_machine_is (backup->machine)) {
        return;
    }
    const dtkv_tree_t *tree = dtkv_store_tree (dtkv_machine_store (backup->machine));
    backup_outline_t *outline = backup_trees_add (trees, backup->group_id, &tree->mounts);
    outline->is_known = tree->migration.departure.phase != PROTOCOL_SUBTREE_SWITCHED;
    outline->has_sent = tree->migration.departure.token != 0;
    outline->switch_index = tree->migration.switch_index;
    s_add_directories (trees, tree);
}
