#include "dtkv/node/node_backup_outline.h"

#include <string.h>

#include "dtkv/core/tree/dtkv_tree.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "dtkv/machine/dtkv_machine.h"

static void s_add_directories (backup_outline_t *outline, const dtkv_tree_t *tree)
{
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, tree->root, NULL, 0);
    for (const dtkv_node_t *node; !outline->is_cut_short && (node = dtkv_walk_next (&walk));) {
        if (dtkv_node_is_directory (node)) {
            const backup_directory_t directory = {
                .path = walk.path,
                .create_index = node->create_index,
                .create_ms = node->create_ms,
                .has_content =
                    dtkv_node_directory (node)->child_version > 0 || node->flags & DTKV_NODE_TOPIC,
            };
            (void) backup_outline_add (outline, &directory);
        }
    }
    dtkv_walk_deinit (&walk);
}

void node_backup_outline_add (backup_outlines_t *outlines, const node_backup_t *backup)
{
    if (!dtkv_machine_is (backup->machine)) {
        return;
    }
    const dtkv_tree_t *tree = dtkv_store_tree (dtkv_machine_store (backup->machine));
    backup_outline_t *outline = backup_outlines_add (outlines, backup->group_id);
    outline->is_known = tree->migration.departure.phase != PROTOCOL_SUBTREE_SWITCHED;
    outline->has_sent = tree->migration.departure.token != 0;
    outline->switch_index = tree->migration.switch_index;
    for (uint32_t i = 0; i < tree->mounts.count; i++) {
        const dtkv_mount_t *mount = &tree->mounts.items[i];
        dtkv_mounts_add (&outline->mounts, mount->path, mount->path_bytes, mount->group);
    }
    s_add_directories (outline, tree);
}

size_t node_backup_outline_tell (const backup_outlines_t *outlines, const dt_env_t *env)
{
    dt_buffer_t lines = {0};
    const size_t count = backup_dispute_find (outlines, &lines);
    for (size_t at = 0; at < lines.bytes; at += strlen ((const char *) lines.data + at) + 1) {
        dt_log_warn (env, "restore", "%s", (const char *) lines.data + at);
    }
    dt_buffer_deinit (&lines);
    return count;
}
