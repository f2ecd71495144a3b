#include "dtkv/node/node_backup_outline.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "dtkv/machine/dtkv_machine.h"

enum { DIRECTORIES_MAX = 100000 }; // That are kept of one group.

static size_t s_count (const dt_buffer_t *directories)
{
    return directories->bytes / sizeof (backup_directory_t);
}

static void s_add_directories (dt_buffer_t *directories, const dtkv_tree_t *tree)
{
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, tree->root, NULL, 0);
    for (const dtkv_node_t *node;
         s_count (directories) < DIRECTORIES_MAX && (node = dtkv_walk_next (&walk));) {
        if (dtkv_node_is_directory (node)) {
            const backup_directory_t directory = {
                .path = walk.path,
                .create_index = node->create_index,
                .create_ms = node->create_ms,
                .has_content =
                    dtkv_node_directory (node)->child_version > 0 || node->flags & DTKV_NODE_TOPIC,
            };
            backup_directories_add (directories, &directory);
        }
    }
    dtkv_walk_deinit (&walk);
}

void node_backup_outline_add (node_backup_outlines_t *self, const node_backup_t *backup)
{
    if (!dtkv_machine_is (backup->machine)) {
        return;
    }
    const dtkv_tree_t *tree = dtkv_store_tree (dtkv_machine_store (backup->machine));
    backup_outline_t *outline = backup_outlines_add (&self->all, backup->group_id);
    outline->is_known = tree->migration.departure.phase != PROTOCOL_SUBTREE_SWITCHED;
    outline->has_sent = tree->migration.departure.token != 0;
    outline->switch_index = tree->migration.switch_index;
    for (uint32_t i = 0; i < tree->mounts.count; i++) {
        const dtkv_mount_t *mount = &tree->mounts.items[i];
        dtkv_mounts_add (&outline->mounts, mount->path, mount->path_bytes, mount->group);
    }
    self->directories = dt_realloc (self->directories, self->all.count * sizeof (dt_buffer_t));
    self->directories[self->all.count - 1] = (dt_buffer_t){0};
    s_add_directories (&self->directories[self->all.count - 1], tree);
}

// The position of the first directory that is not before the path.
static size_t s_seek (const dt_buffer_t *directories, const dt_buffer_t *path)
{
    const backup_directory_t *items = (const backup_directory_t *) directories->data;
    size_t low = 0, high = s_count (directories);
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        const dt_buffer_t *other = &items[middle].path;
        if (dtkv_path_compare (other->data, other->bytes, path->data, path->bytes) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool s_find (void *context, size_t group, const dt_buffer_t *path, dt_buffer_t *found)
{
    const dt_buffer_t *directories = (const dt_buffer_t *) context + group;
    const size_t at = s_seek (directories, path);
    if (at == s_count (directories)) {
        return at < DIRECTORIES_MAX;
    }
    const backup_directory_t *item = (const backup_directory_t *) directories->data + at;
    if (dtkv_path_compare (item->path.data, item->path.bytes, path->data, path->bytes) == 0) {
        backup_directories_add (found, item);
    }
    return true;
}

static bool s_list (void *context, size_t group, const dt_buffer_t *parent, dt_buffer_t *cursor,
                    dt_buffer_t *found)
{
    (void) cursor; // There is only one page.
    const dt_buffer_t *directories = (const dt_buffer_t *) context + group;
    const size_t skipped = parent->bytes > 0 ? parent->bytes + 1 : 0;
    size_t at = s_seek (directories, parent);
    for (; at < s_count (directories); at++) {
        const backup_directory_t *item = (const backup_directory_t *) directories->data + at;
        const dt_buffer_t *path = &item->path;
        if (!dtkv_path_is_below (path->data, path->bytes, parent->data, parent->bytes)) {
            break;
        }
        if (path->bytes > skipped && !memchr (path->data + skipped, '.', path->bytes - skipped)) {
            backup_directories_add (found, item);
        }
    }
    return at < DIRECTORIES_MAX;
}

size_t node_backup_outline_tell (node_backup_outlines_t *self, const dt_env_t *env)
{
    const backup_tree_reader_t reader = {s_find, s_list, self->directories, SIZE_MAX / 2};
    dt_buffer_t lines = {0};
    const size_t count = backup_dispute_find (&self->all, &reader, &lines);
    for (size_t i = 0; i < self->all.count; i++) {
        if (self->all.groups[i].is_cut_short) {
            dt_log_warn (env, "restore",
                         "group %" PRIu32 " has too many directories to check here that it agrees "
                         "with the other groups; run dtctl mounts after the start",
                         self->all.groups[i].id);
        }
    }
    for (size_t at = 0; at < lines.bytes; at += strlen ((const char *) lines.data + at) + 1) {
        dt_log_warn (env, "restore", "%s", (const char *) lines.data + at);
    }
    dt_buffer_deinit (&lines);
    return count;
}

void node_backup_outlines_deinit (node_backup_outlines_t *self)
{
    for (size_t i = 0; i < self->all.count; i++) {
        backup_directories_deinit (&self->directories[i]);
    }
    free (self->directories);
    self->directories = NULL;
    backup_outlines_deinit (&self->all);
}
