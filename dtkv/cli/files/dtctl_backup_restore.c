// Restores a subtree from a backup directory into a running cluster, across mount points.
//
// The subtree is cut at each mount point of the backup and at each mount point of the cluster. Every
// piece then comes from one group's file and goes into one group, however the mounts have changed
// since the backup. All pieces are planned before the first write, with one group in memory at a time.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/backup/backup_queue.h"
#include "dtkv/cli/files/dtctl_backup.h"
#include "dtkv/cli/files/dtctl_restore.h"
#include "dtkv/cli/files/dtctl_source.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/core/tree/dtkv_path.h"

enum { MOUNT_DEPTH_MAX = 64 }; // Mount points above one path.

// A subtree up to the next cuts.
typedef struct {
    dt_buffer_t from;            // Its path in the backup.
    dt_buffer_t to;              // Its path in the cluster.
    const backup_group_t *saved; // The group that held it when the backup was taken.
    uint32_t group;              // The group that holds it now.
    bool is_mounted;             // The cluster has a mount point at `to`.
    bool was_mounted;            // Only the backup has one there.
} s_piece_t;

// A tree that is restored, or a subtree of it.
typedef struct {
    uint32_t saved_root, root; // The groups that hold its root in the backup and in the cluster.
    dt_bytes_t from, to;
    bool is_separate;  // It is the own tree of a group that is not mounted.
    s_piece_t *pieces; // Owned. The first is the top, and each comes after the one above it.
    size_t count;
} s_tree_t;

typedef struct {
    dtctl_t *ctl;
    const char *action;
    backup_reader_t *reader;
    const backup_manifest_t *manifest;
    const backup_group_t *loaded; // The group that `store` holds, or NULL.
    dtkv_store_t *store;
    dtkv_store_t *empty;     // Its root stands for a directory that the backup does not have.
    backup_queue_t covered;  // The groups of the cluster that pieces go into, or that are mounted.
    backup_queue_t separate; // The groups whose own tree is restored.
    const cluster_catalog_t *catalog; // Of the cluster; empty with --group.
    dtctl_restore_t restore;
    dtctl_restore_topics_t topics;
} s_job_t;

static dt_bytes_t s_bytes (const dt_buffer_t *buffer)
{
    return dt_bytes (buffer->data, buffer->bytes);
}

// Append a name to a path. Either may be empty.
static void s_join (dt_buffer_t *out, dt_bytes_t path, dt_bytes_t name)
{
    dt_buffer_append (out, path.data, path.bytes);
    dt_buffer_append (out, ".", path.bytes && name.bytes);
    dt_buffer_append (out, name.data, name.bytes);
}

static int s_refuse (const s_job_t *self, int rc, dt_bytes_t path, const char *problem)
{
    const dt_bytes_t shown = path.bytes ? path : dt_text (".");
    dtctl_complain ("%s: nothing was done: %.*s %s", self->action, (int) shown.bytes,
                    (const char *) shown.data, problem);
    return rc;
}

// --- cutting -------------------------------------------------------------------------------------

// Add the piece at `name` below another piece, whose paths are `from` and `to`.
static void s_add_piece (s_tree_t *tree, dt_bytes_t from, dt_bytes_t to, dt_bytes_t name,
                         bool is_mounted)
{
    tree->pieces = dt_realloc (tree->pieces, (tree->count + 1) * sizeof *tree->pieces);
    s_piece_t *piece = &tree->pieces[tree->count++];
    *piece = (s_piece_t){.is_mounted = is_mounted};
    s_join (&piece->from, from, name);
    s_join (&piece->to, to, name);
}

static int s_find_saved_group (const s_job_t *self, const s_tree_t *tree, s_piece_t *piece)
{
    backup_why_t why;
    piece->saved = backup_manifest_group (self->manifest, tree->saved_root);
    if (!piece->saved || !piece->saved->is_tree) {
        dtctl_complain ("%s: nothing was done: the backup has no keys of group %" PRIu32,
                        self->action, tree->saved_root);
        return DTCTL_EXIT_NOT_FOUND;
    }
    // Each mount point that resolves is deeper than the one before, so the loop ends.
    const dtkv_mount_t *mount;
    while (
        piece->from.bytes > 0 &&
        (mount = dtkv_mounts_above (&piece->saved->mounts, piece->from.data, piece->from.bytes))) {
        if (mount->group == 0) {
            return s_refuse (self, DTCTL_EXIT_NOT_FOUND, s_bytes (&piece->from),
                             "had left that group when the backup was taken");
        }
        if (!backup_manifest_resolves (self->manifest, mount, &why)) {
            dtctl_complain ("%s: nothing was done: %s", self->action, why.text);
            return DTCTL_EXIT_NOT_FOUND;
        }
        piece->was_mounted = mount->path_bytes == piece->from.bytes;
        piece->saved = backup_manifest_group (self->manifest, mount->group);
    }
    return 0;
}

// Follow the mount points from the tree's root. The client library would start at the default group
// of the node that it is connected to, which need not be the group that holds the root.
static int s_find_group (const s_job_t *self, const s_tree_t *tree, s_piece_t *piece)
{
    dt_result_t *result = NULL;
    dt_bytes_t mount;
    uint32_t next = tree->root;
    int code = DT_MOVED;
    for (int depth = 0; code == DT_MOVED && next != 0 && depth < MOUNT_DEPTH_MAX; depth++) {
        dt_call_options_t options = dtctl_call_options (self->ctl, 0);
        options.group = piece->group = next;
        dt_result_free (&result);
        code = dt_client_get (self->ctl->client, s_bytes (&piece->to), &options, &result);
        if (code == DT_MOVED && !dt_result_moved (result, &mount, &next)) {
            next = 0;
        } else if (code == DT_MOVED && mount.bytes == piece->to.bytes) {
            piece->was_mounted = false;
        }
    }
    if (!dt_code_is_success (code) && code != DT_NOT_FOUND) {
        return dtctl_fail_free (self->action, s_bytes (&piece->to), code, &result);
    }
    dt_result_free (&result);
    return 0;
}

// Gather the next mount points below a piece in the cluster, by their paths relative to the piece.
static int s_list_mounts (const s_job_t *self, const s_piece_t *piece, backup_group_t *live)
{
    dt_call_options_t options = dtctl_call_options (self->ctl, DT_RECURSIVE | DT_MOUNTS_ONLY);
    options.group = piece->group;
    dt_list_t *list = dt_list_open (self->ctl->client, s_bytes (&piece->to), 0, &options);
    dt_list_item_t item;
    uint32_t group = 0;
    int code;
    while ((code = dt_list_next (list, &item)) == DT_SUCCESS) {
        if (dt_node_group (&item.node, &group) && group != 0) {
            (void) backup_group_add_mount (live, item.name.data, item.name.bytes, group);
        }
    }
    bool is_no_directory =
        code == DT_NOT_FOUND || code == DT_VALUE_EXISTS || code == DT_PARENT_NOT_DIR;
    int rc = dt_list_done (list) || is_no_directory
                 ? 0
                 : dtctl_fail (self->action, s_bytes (&piece->to), code, dt_list_result (list));
    dt_list_close (&list);
    return rc;
}

// Add the pieces directly below one. A cut that lies below another cut is found from there later.
static void s_cut (s_tree_t *tree, size_t number, const dtkv_mounts_t *live)
{
    const s_piece_t piece = tree->pieces[number]; // The array moves, but the paths do not.
    const dt_bytes_t from = s_bytes (&piece.from);
    const size_t skipped = from.bytes ? from.bytes + 1 : 0;
    backup_group_t saved = {0};
    for (uint32_t i = 0; i < piece.saved->mounts.count; i++) {
        const dtkv_mount_t *mount = &piece.saved->mounts.items[i];
        if (mount->group == 0 ||
            !dtkv_path_is_below (mount->path, mount->path_bytes, from.data, from.bytes)) {
            continue;
        }
        const dt_bytes_t name = dt_bytes (mount->path + skipped, mount->path_bytes - skipped);
        if (!dtkv_mounts_above (live, name.data, name.bytes)) {
            (void) backup_group_add_mount (&saved, name.data, name.bytes, mount->group);
            s_add_piece (tree, from, s_bytes (&piece.to), name, false);
        }
    }
    for (uint32_t i = 0; i < live->count; i++) {
        const dtkv_mount_t *mount = &live->items[i];
        if (!dtkv_mounts_above (&saved.mounts, mount->path, mount->path_bytes)) {
            s_add_piece (tree, from, s_bytes (&piece.to), dt_bytes (mount->path, mount->path_bytes),
                         true);
        }
    }
    backup_group_deinit (&saved);
}

// A subtree that moves while its parent is compared with the backup would be left out or planned
// twice. `before` has the mount points at which the piece was cut.
static int s_check_cuts (const s_job_t *self, const s_piece_t *piece, const backup_group_t *before)
{
    backup_group_t now = {0};
    int rc = s_list_mounts (self, piece, &now);
    bool is_same = now.mounts.count == before->mounts.count;
    for (uint32_t i = 0; is_same && i < now.mounts.count; i++) {
        is_same = backup_group_has_mount (before, &now.mounts.items[i]);
    }
    backup_group_deinit (&now);
    return rc || is_same ? rc
                         : s_refuse (self, DTCTL_EXIT_PRECONDITION, s_bytes (&piece->to),
                                     "has a subtree that was just moved, mounted or unmounted; run "
                                     "the command again");
}

// --- planning ------------------------------------------------------------------------------------

static int s_load (s_job_t *self, const backup_group_t *group)
{
    if (self->loaded == group) {
        return 0;
    }
    dtkv_store_destroy (&self->store);
    int rc = backup_reader_load (self->reader, group, &self->store);
    self->loaded = rc ? NULL : group;
    return dtctl_backup_exit_of (rc);
}

static int s_plan_piece (s_job_t *self, const s_tree_t *tree, const s_piece_t *piece)
{
    const dt_bytes_t from = s_bytes (&piece->from);
    const dtkv_tree_t *saved = dtkv_store_tree (self->store);
    const dtkv_node_t *top =
        from.bytes ? dtkv_tree_find (saved, from.data, from.bytes) : &saved->root->node;
    if (!top && piece == tree->pieces) {
        return s_refuse (self, DTCTL_EXIT_NOT_FOUND, from, "is not in the backup");
    }
    if (top && piece->is_mounted && !dtkv_node_is_directory (top)) {
        return s_refuse (self, DTCTL_EXIT_PRECONDITION, s_bytes (&piece->to),
                         "is a key in the backup, but a mount point now; unmount it first");
    }
    // The plan for that group's own tree would remove the keys of this piece.
    if (piece->group != tree->root && backup_queue_has (&self->separate, piece->group)) {
        return s_refuse (self, DTCTL_EXIT_PRECONDITION, s_bytes (&piece->to),
                         "has just been moved or mounted; run the command again");
    }
    const uint64_t removed = self->restore.removed;
    const dtctl_restore_subtree_t subtree = {
        .top = top ? top : &dtkv_store_tree (self->empty)->root->node,
        .is_root = from.bytes == 0,
        .to = s_bytes (&piece->to),
        .group = piece->group,
        .names_group = tree->is_separate,
    };
    int rc = dtctl_restore_add (&self->restore, &subtree);
    // Without a manifest, the files may be of different ages. A key that a file lacks may then be
    // in a group that was mounted later.
    bool is_doubtful = !backup_reader_has_manifest (self->reader) &&
                       !dtctl_args_has (&self->ctl->args, "to") &&
                       (!top || piece->saved->id != piece->group);
    if (rc == 0 && is_doubtful && self->restore.removed > removed) {
        rc = s_refuse (self, DTCTL_EXIT_PRECONDITION, from,
                       "has moved to another group, and a backup without a manifest may not cover "
                       "its keys; keep them with --keep-new, or restore elsewhere with --to");
    }
    backup_queue_push (&self->covered, piece->group);
    return rc;
}

static int s_plan_topics (s_job_t *self, const s_tree_t *tree, const s_piece_t *piece,
                          const dtkv_mounts_t *live)
{
    const dtkv_tree_t *saved = dtkv_store_tree (self->store);
    const bool is_same_cluster = self->catalog->cluster_id == self->manifest->cluster_id;
    const dtctl_topic_piece_t topics = {
        .store = self->store,
        .saved = piece->saved,
        .top = piece->from.bytes ? dtkv_tree_find (saved, piece->from.data, piece->from.bytes)
                                 : &saved->root->node,
        .from = s_bytes (&piece->from),
        .to = s_bytes (&piece->to),
        .root_from = tree->from,
        .root_to = tree->to,
        .mounts = live,
        .group = piece->group,
        .names_group = tree->is_separate,
        .is_same_cluster = is_same_cluster,
        .may_mount = is_same_cluster && piece->was_mounted && piece->saved->id != piece->group &&
                     cluster_catalog_group (self->catalog, piece->saved->id),
    };
    const size_t before = self->topics.count;
    int rc =
        self->restore.topics && topics.top ? dtctl_restore_topics_add (&self->topics, &topics) : 0;
    // A group that is asked directly takes the source of a feed for a path in its own tree.
    for (size_t i = before; rc == 0 && i < self->topics.count; i++) {
        dtctl_restored_topic_t *item = &self->topics.items[i];
        s_piece_t source = {.to = item->source, .group = item->group};
        rc = item->source.bytes > 0 ? s_find_group (self, tree, &source) : 0;
        if (rc == 0 && source.group != item->group) {
            dtctl_restore_topics_drop_source (&self->topics, item, "it is in another group");
        }
    }
    return rc;
}

static int s_plan_tree (s_job_t *self, s_tree_t tree)
{
    int rc = 0;
    s_add_piece (&tree, tree.from, tree.to, dt_bytes (NULL, 0), false);
    for (size_t i = 0; rc == 0 && i < tree.count; i++) {
        backup_group_t live = {0};
        rc = s_find_saved_group (self, &tree, &tree.pieces[i]);
        rc = rc ? rc : s_find_group (self, &tree, &tree.pieces[i]);
        rc = rc ? rc : s_list_mounts (self, &tree.pieces[i], &live);
        if (rc == 0) {
            s_cut (&tree, i, &live.mounts);
        }
        rc = rc ? rc : s_load (self, tree.pieces[i].saved);
        rc = rc ? rc : s_plan_piece (self, &tree, &tree.pieces[i]);
        rc = rc ? rc : s_plan_topics (self, &tree, &tree.pieces[i], &live.mounts);
        rc = rc ? rc : s_check_cuts (self, &tree.pieces[i], &live);
        backup_group_deinit (&live);
    }
    for (size_t i = 0; i < tree.count; i++) {
        dt_buffer_deinit (&tree.pieces[i].from);
        dt_buffer_deinit (&tree.pieces[i].to);
    }
    free (tree.pieces);
    return rc;
}

// --- the groups outside of the main tree ---------------------------------------------------------

// Whether the loaded group has a key that a restore would write, or a topic.
static bool s_has_keys (const s_job_t *self)
{
    dtctl_restore_plan_t plan;
    dtctl_restore_plan_init (&plan, &dtkv_store_tree (self->store)->root->node, true, false);
    dtctl_restore_plan_end (&plan);
    bool has_keys = plan.topics > 0 && !dtctl_args_has (&self->ctl->args, "keys-only");
    for (size_t i = 0; i < plan.count; i++) {
        has_keys = has_keys || !plan.steps[i].directory;
    }
    dtctl_restore_plan_deinit (&plan);
    return has_keys;
}

// Plan the own tree of a group that was not mounted, or say why it is left out.
static int s_plan_group (s_job_t *self, const cluster_catalog_t *catalog,
                         const backup_group_t *group, size_t *left_out)
{
    const char *obstacle = !group->is_tree ? "it runs the state machine of an application"
                           : !cluster_catalog_group (catalog, group->id)
                               ? "the cluster has no such group; create it with dtctl group add"
                           : backup_queue_has (&self->covered, group->id)
                               ? "it was not mounted when the backup was taken, but it is now"
                               : NULL;
    if (!obstacle) {
        backup_queue_push (&self->separate, group->id);
        return s_plan_tree (
            self, (s_tree_t){.saved_root = group->id, .root = group->id, .is_separate = true});
    }
    int rc = group->is_tree ? s_load (self, group) : 0;
    if (rc == 0 && (!group->is_tree || s_has_keys (self))) {
        dtctl_complain ("%s: group %" PRIu32 " is left out: %s", self->action, group->id, obstacle);
        (*left_out)++;
    }
    return rc;
}

static int s_plan_other_groups (s_job_t *self, const cluster_catalog_t *catalog, uint32_t first,
                                size_t *left_out)
{
    const backup_manifest_t *manifest = self->manifest;
    backup_queue_t reached = {0};
    backup_queue_push (&reached, first);
    for (size_t i = 0; i < manifest->groups_count; i++) {
        for (uint32_t j = 0; j < manifest->groups[i].mounts.count; j++) {
            backup_queue_push (&reached, manifest->groups[i].mounts.items[j].group);
        }
    }
    // A group may hold a subtree of a tree that is planned later, or not at all.
    for (size_t i = 0; i < catalog->mounts_count; i++) {
        backup_queue_push (&self->covered, catalog->mounts[i].group);
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < manifest->groups_count; i++) {
        if (!backup_queue_has (&reached, manifest->groups[i].id)) {
            rc = s_plan_group (self, catalog, &manifest->groups[i], left_out);
        }
    }
    backup_queue_deinit (&reached);
    return rc;
}

// --- the command ---------------------------------------------------------------------------------

// The user is told before being asked.
static bool s_is_disputed (const s_job_t *self, const s_tree_t *tree)
{
    const size_t disputes = backup_reader_find_disputes (self->reader);
    const bool is_disputed =
        backup_reader_is_disputed (self->reader, tree->from.data, tree->from.bytes);
    if (is_disputed) {
        dtctl_complain ("warning: the groups disagreed when this backup was taken, so it may give "
                        "an old copy, or nothing, for the subtrees above. Use an earlier backup");
    } else if (disputes > 0) {
        dtctl_complain ("note: the groups disagreed when this backup was taken, but not about what "
                        "is restored now");
    }
    return is_disputed;
}

static int s_run (s_job_t *self, s_tree_t tree, bool wants_all)
{
    dtctl_source_t source;
    const cluster_catalog_t *catalog = &source.view.catalog;
    size_t left_out = s_is_disputed (self, &tree);
    self->catalog = catalog;
    dtctl_source_init (&source, self->ctl, self->action);
    int rc = tree.root ? 0 : dtctl_source_survey (&source);
    if (rc == 0 && tree.root == 0) {
        tree.root = catalog->first_group;
        tree.saved_root = self->manifest->first_group ? self->manifest->first_group : tree.root;
    }
    rc = rc ? rc : s_plan_tree (self, tree);
    if (rc == 0 && wants_all) {
        rc = s_plan_other_groups (self, catalog, tree.saved_root, &left_out);
    }
    self->catalog = NULL;
    dtctl_source_deinit (&source);
    dtkv_store_destroy (&self->store);
    rc = rc ? rc : dtctl_restore_finish (&self->restore);
    return rc == 0 && (left_out > 0 || self->topics.is_incomplete) ? DTCTL_EXIT_ERROR : rc;
}

int dtctl_backup_restore (dtctl_t *ctl, const char *action, const char *directory, const char *path)
{
    s_job_t self = {.ctl = ctl,
                    .action = action,
                    .restore = {.ctl = ctl, .action = action, .crosses_mounts = true}};
    s_tree_t tree = {.saved_root = ctl->group, .root = ctl->group};
    const char *to = dtctl_args_value (&ctl->args, "to");
    const char *from = path ? path : ".";
    dt_env_t env;
    dtctl_backup_env (&env, action);
    int rc = dtctl_connect (ctl);
    rc = rc ? rc : dtctl_take_path (ctl, from, true, &tree.from);
    rc = rc ? rc : dtctl_take_path (ctl, to ? to : from, true, &tree.to);
    dtctl_catch_signals ();
    rc = rc ? rc : dtctl_backup_open (ctl, directory, &env, &self.reader);
    rc = rc ? rc : dtctl_backup_exit_of (backup_reader_require_key (self.reader));
    if (rc == 0) {
        self.manifest = backup_reader_manifest (self.reader);
        self.topics = (dtctl_restore_topics_t){.ctl = ctl, .action = action, .reader = self.reader};
        self.restore.topics = dtctl_args_has (&ctl->args, "keys-only") ? NULL : &self.topics;
        self.empty = dtkv_store_new (&(dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT});
        rc = s_run (&self, tree, !path && !to && tree.root == 0);
    }
    ctl->group = tree.root;
    dtctl_restore_deinit (&self.restore);
    dtctl_restore_topics_deinit (&self.topics);
    dtkv_store_destroy (&self.empty);
    backup_queue_deinit (&self.covered);
    backup_queue_deinit (&self.separate);
    backup_reader_close (&self.reader);
    return rc;
}
