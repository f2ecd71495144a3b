#include "dtkv/service/backup/backup_trees.h"

#include <inttypes.h>
#include <string.h>

#include "base/dt_error.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "raft/session/dtkv_path.h"

enum {
    DIRECTORIES_MAX = 100000, // That are kept of one group.
    SHARED_MAX = 300000,      // The groups of a backup share so many.
};

static size_t s_most (const backup_trees_t *self)
{
    const size_t most = self->directories_max;
    return most > 0 && most < DIRECTORIES_MAX ? most : DIRECTORIES_MAX;
}

void backup_trees_deinit (backup_trees_t *self)
{
    backup_outlines_deinit (&self->all);
}

// Add a group. The caller fills in its outline, and then adds its directories.
static backup_outline_t *s_add_group (backup_trees_t *self, uint32_t id,
                                      const dtkv_mounts_t *mounts)
{
    backup_outline_t *outline = backup_outlines_add (&self->all, id);
    for (uint32_t i = 0; i < mounts->count; i++) {
        const dtkv_mount_t *mount = dtkv_mounts_at (mounts, i);
        dtkv_mounts_add (&outline->mounts, mount->path, mount->path_bytes, mount->group);
    }
    return outline;
}

// Add the next directory of the group that was added last. False if no more are kept.
static bool s_add_directory (backup_trees_t *self, const backup_directory_t *directory)
{
    dt_buffer_t *directories = &self->all.groups[self->all.count - 1].directories;
    if (backup_directory_at (directories, s_most (self) - 1)) {
        return false;
    }
    backup_directories_add (directories, directory);
    return true;
}

void backup_trees_add_tree (backup_trees_t *self, uint32_t id, const dtkv_tree_t *tree)
{
    backup_outline_t *outline = s_add_group (self, id, &tree->mounts);
    outline->is_known = tree->migration->departure.phase != PROTOCOL_SUBTREE_SWITCHED;
    outline->has_sent = tree->migration->departure.token != 0;
    outline->switch_index = tree->migration->switch_index;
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
            wants_more = s_add_directory (self, &directory);
        }
    }
    dtkv_walk_deinit (&walk);
}

// --- the files of a backup -----------------------------------------------------------------------

bool backup_trees_may_disagree (const backup_manifest_t *manifest)
{
    for (size_t i = 0; i < manifest->groups_count; i++) {
        if (manifest->groups[i].is_unread) {
            return false; // A reader that knows the format searches for itself.
        }
    }
    for (size_t i = 0; manifest->groups_count > 1 && i < manifest->groups_count; i++) {
        const backup_group_t *group = &manifest->groups[i];
        if (group->revival > 0 || group->index + group->index_offset >= BACKUP_DISPUTE_LEAP) {
            return true;
        }
    }
    return false;
}

static void s_on_directory (void *self, const dt_buffer_t *path, const dtkv_node_record_t *record)
{
    const backup_directory_t directory = {
        .path = *path,
        .create_index = record->create_index,
        .create_ms = record->create_ms,
        .has_content = record->child_version > 0 || record->flags & DTKV_NODE_TOPIC,
    };
    (void) s_add_directory (self, &directory); // The search notices what is missing.
}

int backup_trees_load (backup_trees_t *self, const backup_manifest_t *manifest,
                       backup_trees_scan_fn *scan, void *context)
{
    const backup_consumer_t consumer = {.context = self, .on_directory = s_on_directory};
    int first_rc = 0;
    self->all.first_group = manifest->first_group ? manifest->first_group : 1;
    for (size_t i = 0; first_rc != DT_ERR_INTERRUPTED && i < manifest->groups_count; i++) {
        const backup_group_t *group = &manifest->groups[i];
        if (!group->is_tree) {
            continue;
        }
        self->directories_max = 1 + SHARED_MAX / manifest->groups_count;
        backup_outline_t *outline = s_add_group (self, group->id, &group->mounts);
        backup_group_t found = {0};
        const int rc = scan (context, group, &consumer, &found);
        outline->is_known = rc == 0 && !found.is_switching;
        outline->is_revived = found.revival > 0;
        outline->has_sent = found.has_sent;
        outline->switch_index = found.switch_index;
        backup_group_deinit (&found);
        first_rc = first_rc && rc != DT_ERR_INTERRUPTED ? first_rc : rc;
    }
    return first_rc;
}

// --- the search ----------------------------------------------------------------------------------

// The position of the first directory that is not before the path.
static size_t s_seek (const dt_buffer_t *directories, const dt_buffer_t *path)
{
    const backup_directory_t *items = (const backup_directory_t *) directories->data;
    size_t low = 0, high = directories->bytes / sizeof *items;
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
    const backup_trees_t *self = context;
    const dt_buffer_t *directories = &self->all.groups[group].directories;
    const size_t at = s_seek (directories, path);
    const backup_directory_t *item = backup_directory_at (directories, at);
    if (!item) {
        return at < s_most (self);
    }
    if (dtkv_path_compare (item->path.data, item->path.bytes, path->data, path->bytes) == 0) {
        backup_directories_add (found, item);
    }
    return true;
}

static bool s_list (void *context, size_t group, const dt_buffer_t *parent, dt_buffer_t *cursor,
                    dt_buffer_t *found)
{
    (void) cursor; // There is only one page.
    const backup_trees_t *self = context;
    const dt_buffer_t *directories = &self->all.groups[group].directories;
    const size_t skipped = parent->bytes > 0 ? parent->bytes + 1 : 0;
    size_t at = s_seek (directories, parent);
    for (const backup_directory_t *item; (item = backup_directory_at (directories, at)); at++) {
        const dt_buffer_t *path = &item->path;
        if (!dtkv_path_is_below (path->data, path->bytes, parent->data, parent->bytes)) {
            break;
        }
        if (path->bytes > skipped && !memchr (path->data + skipped, '.', path->bytes - skipped)) {
            backup_directories_add (found, item);
        }
    }
    return at < s_most (self);
}

size_t backup_trees_tell (backup_trees_t *self, const dt_env_t *env, const char *part)
{
    const backup_tree_reader_t reader = {s_find, s_list, self, SIZE_MAX / 2};
    dt_buffer_t lines = {0};
    const size_t count = backup_dispute_find (&self->all, &reader, &lines);
    for (size_t i = 0; i < self->all.count; i++) {
        if (self->all.groups[i].is_cut_short) {
            dt_log_warn (env, part,
                         "group %" PRIu32 " has too many directories to check here that it agrees "
                         "with the other groups; run dtctl mounts while the cluster is running",
                         self->all.groups[i].id);
        }
    }
    for (size_t at = 0; at < lines.bytes; at += strlen ((const char *) lines.data + at) + 1) {
        dt_log_warn (env, part, "%s", (const char *) lines.data + at);
    }
    dt_buffer_deinit (&lines);
    return count;
}
