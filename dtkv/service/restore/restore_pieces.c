// Cuts what is restored into pieces, and decides whether the backup may say what each piece holds.
//
// The subtree is cut at each mount point of the backup and at each mount point of the cluster. Every
// piece then comes from one group's file and goes into one group, however the mounts have changed
// since the backup. All pieces are planned before the first write, with one group in memory at a time.
// A snapshot file has only the first piece.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/service/backup/backup_queue.h"
#include "dtkv/service/restore/restore_internal.h"
#include "dtkv/service/tree/document_types.h"
#include "raft/session/dtkv_path.h"

enum { MOUNT_DEPTH_MAX = 64 }; // Mount points above one path.

typedef struct {
    restore_t *restore;
    service_caller_t *caller;
    const backup_manifest_t *manifest;
    bool is_file;                 // The backup is a snapshot file.
    const backup_group_t *loaded; // The group that `store` holds, or NULL.
    dtkv_store_t *store;
    dtkv_store_t *empty;     // Its root stands for a directory that the backup does not have.
    backup_queue_t covered;  // The groups of the cluster that pieces go into, or that are mounted.
    backup_queue_t separate; // The groups whose own tree is restored.

    // The tree that is being planned.
    uint32_t saved_root, root; // The groups that hold its root in the backup and in the cluster.
    restore_piece_t *pieces; // Owned. The first is the top, and each comes after the one above it.
    size_t count;
} s_job_t;

// The removals for which the backup must cover the path.
static uint64_t s_removals (const restore_t *restore)
{
    return restore->removed - restore->emptied;
}

// --- the cluster ---------------------------------------------------------------------------------

// Where a path is now, whether or not a key is there.
typedef struct {
    uint32_t group;
    bool is_mount_point; // The path is known to be one.
    bool is_followed;    // The client has followed a mount point, which may be the path.
} s_owner_t;

// Follow the mount points from the tree's root. The client library would start at the default group
// of the node that it is connected to, which need not be the group that holds the root. It follows them itself
// only from the group that it was opened for.
static int s_find_owner (const s_job_t *self, dt_bytes_t path, bool may_be_denied, s_owner_t *owner)
{
    dt_result_t *result = NULL;
    dt_bytes_t mount;
    uint32_t next = self->root;
    int code = DT_MOVED;
    *owner = (s_owner_t){0};
    for (int depth = 0; code == DT_MOVED && next != 0 && depth < MOUNT_DEPTH_MAX; depth++) {
        const dt_call_options_t options = restore_read_options (self->restore, next, 0);
        dt_result_free (&result);
        code = dt_client_get (self->caller->client, path, &options, &result);
        owner->group = result && result->group ? result->group : next;
        owner->is_followed |= owner->group != next;
        if (code == DT_MOVED && !dt_result_moved (result, &mount, &next)) {
            next = 0;
        } else if (code == DT_MOVED && mount.bytes == path.bytes) {
            owner->is_mount_point = true;
        }
    }
    if (!dt_code_is_success (code) && code != DT_NOT_FOUND &&
        !(code == DT_DENIED && may_be_denied)) {
        return service_fail_free (self->caller, path, code, &result);
    }
    dt_result_free (&result);
    return 0;
}

// The next mount points below a path.
typedef struct {
    bool may_be_denied; // There then seem to be none.
    dt_bytes_t name; // If one is at or above this relative path, `name_ms` says when it was made.
    uint64_t name_ms;
    backup_group_t found; // Only its `mounts` are used. Their paths are relative.
} s_mounts_t;

static int s_list_mounts (const s_job_t *self, uint32_t holder, dt_bytes_t path, s_mounts_t *out)
{
    service_caller_t *caller = self->caller;
    client_walk_t walk = client_walk (caller->client, path,
                                      restore_read_options (self->restore, holder, DT_META), 0);
    while (client_walk_next (&walk)) {
        (void) backup_group_add_mount (&out->found, walk.name.data, walk.name.bytes, walk.group);
        if (dtkv_path_is_below (out->name.data, out->name.bytes, walk.name.data, walk.name.bytes)) {
            out->name_ms = walk.meta.create_time_ms;
        }
    }
    const bool has_failed = walk.code && !(walk.code == DT_DENIED && out->may_be_denied);
    const int rc = has_failed ? caller->fail (caller, path, walk.code, walk.result) : 0;
    (void) client_walk_end (&walk);
    return rc;
}

// --- cutting -------------------------------------------------------------------------------------

// Add the piece at `name` below the paths `from` and `to`.
static void s_add_piece (s_job_t *self, dt_bytes_t from, dt_bytes_t to, dt_bytes_t name,
                         bool is_mounted)
{
    self->pieces = dt_realloc (self->pieces, (self->count + 1) * sizeof *self->pieces);
    restore_piece_t *piece = &self->pieces[self->count++];
    *piece = (restore_piece_t){.is_mounted = is_mounted, .is_separate = self->separate.count > 0};
    restore_join (&piece->from, from, name);
    restore_join (&piece->to, to, name);
}

static int s_check_saved_mount (const s_job_t *self, uint32_t holder, const dtkv_mount_t *mount)
{
    backup_why_t why;
    if (mount->group == 0) {
        return service_refuse (
            self->caller, SERVICE_NOT_FOUND,
            "nothing was done: the subtree %.*s was no longer stored in group %" PRIu32
            " when this backup was taken; use the backup of the group that stored "
            "the subtree at that time",
            (int) mount->path_bytes, (const char *) mount->path, holder);
    }
    if (self->is_file) {
        return service_refuse (self->caller, SERVICE_NOT_FOUND,
                               "nothing was done: the file is a backup of group %" PRIu32
                               ", but the subtree %.*s was stored in group %" PRIu32
                               " at that time; use that group's backup",
                               holder, (int) mount->path_bytes, (const char *) mount->path,
                               mount->group);
    }
    return backup_manifest_resolves (self->manifest, mount, &why)
               ? 0
               : service_refuse (self->caller, SERVICE_NOT_FOUND, "nothing was done: %s", why.text);
}

static int s_load (s_job_t *self, const backup_group_t *group)
{
    if (self->loaded == group) {
        return 0;
    }
    dtkv_store_destroy (&self->store);
    int rc = backup_reader_load (self->restore->reader, group, &self->store);
    self->loaded = rc ? NULL : group;
    return rc;
}

static int s_find_saved_group (s_job_t *self, restore_piece_t *piece)
{
    piece->saved = backup_manifest_group (self->manifest, self->saved_root);
    if (!piece->saved || !piece->saved->is_tree) {
        return service_refuse (self->caller, SERVICE_NOT_FOUND,
                               "nothing was done: the backup has no keys of group %" PRIu32,
                               self->saved_root);
    }
    // Each mount point that resolves is deeper than the one before, so the loop ends.
    const dtkv_mount_t *mount;
    while (
        piece->from.bytes > 0 &&
        (mount = dtkv_mounts_above (&piece->saved->mounts, piece->from.data, piece->from.bytes))) {
        const int rc = s_check_saved_mount (self, piece->saved->id, mount);
        if (rc != 0) {
            return rc;
        }
        // The restore needs nothing else from an outer group, so a damaged file does not stop it.
        piece->was_secret_outside |=
            piece == self->pieces && s_load (self, piece->saved) == 0 &&
            restore_types_is_below_secret (self->store, restore_bytes (&piece->from));
        piece->is_saved_mount = mount->path_bytes == piece->from.bytes;
        piece->saved = backup_manifest_group (self->manifest, mount->group);
    }
    return 0;
}

// Add the pieces directly below one. A cut that lies below another cut is found from there later.
static void s_cut (s_job_t *self, size_t number, const dtkv_mounts_t *live)
{
    const restore_piece_t piece = self->pieces[number]; // The array moves, but the paths do not.
    const dt_bytes_t from = restore_bytes (&piece.from);
    const size_t skipped = from.bytes ? from.bytes + 1 : 0;
    backup_group_t saved = {0};
    for (uint32_t i = 0; i < piece.saved->mounts.count; i++) {
        const dtkv_mount_t *mount = dtkv_mounts_at (&piece.saved->mounts, i);
        if (mount->group == 0 ||
            !dtkv_path_is_below (mount->path, mount->path_bytes, from.data, from.bytes)) {
            continue;
        }
        const dt_bytes_t name = dt_bytes (mount->path + skipped, mount->path_bytes - skipped);
        if (!dtkv_mounts_above (live, name.data, name.bytes)) {
            (void) backup_group_add_mount (&saved, name.data, name.bytes, mount->group);
            s_add_piece (self, from, restore_bytes (&piece.to), name, false);
        }
    }
    for (uint32_t i = 0; i < live->count; i++) {
        const dtkv_mount_t *mount = dtkv_mounts_at (live, i);
        if (!dtkv_mounts_above (&saved.mounts, mount->path, mount->path_bytes)) {
            s_add_piece (self, from, restore_bytes (&piece.to),
                         dt_bytes (mount->path, mount->path_bytes), true);
        }
    }
    backup_group_deinit (&saved);
}

// A subtree that moves while its parent is compared with the backup would be left out or planned
// twice. `before` has the mount points at which the piece was cut.
static int s_check_cuts (const s_job_t *self, const restore_piece_t *piece,
                         const backup_group_t *before)
{
    s_mounts_t now = {0};
    int rc = s_list_mounts (self, piece->group, restore_bytes (&piece->to), &now);
    bool is_same = now.found.mounts.count == before->mounts.count;
    for (uint32_t i = 0; is_same && i < now.found.mounts.count; i++) {
        is_same = backup_group_has_mount (before, dtkv_mounts_at (&now.found.mounts, i));
    }
    backup_group_deinit (&now.found);
    return rc || is_same
               ? rc
               : restore_refuse (self->restore, SERVICE_IN_THE_WAY, restore_bytes (&piece->to),
                                 "has a subtree that was just moved, mounted or unmounted; run "
                                 "the command again");
}

// --- what a snapshot file covers -----------------------------------------------------------------
// A key that is missing from the file may just have lived in another group, so the file is no reason to
// remove that key. A group's file also has empty directories above its mount point, which look like any
// other. Only the running cluster can tell where a path lives.

// Refuse a path that has the file's group mounted below it, because none of the file's keys are there.
static int s_check_below (const s_job_t *self, dt_bytes_t from, uint32_t owner)
{
    const dt_bytes_t shown = from.bytes ? from : dt_text (".");
    s_mounts_t below = {.may_be_denied = true};
    const int listed = s_list_mounts (self, owner, from, &below);
    int rc = listed;
    for (uint32_t i = 0; listed == 0 && i < below.found.mounts.count; i++) {
        const dtkv_mount_t *mount = dtkv_mounts_at (&below.found.mounts, i);
        if (mount->group == self->saved_root) {
            rc = service_refuse (self->caller, SERVICE_IN_THE_WAY,
                                 "nothing was done: the file is a backup of group %" PRIu32
                                 ", but %.*s lives in group %" PRIu32
                                 "; to use this backup, restore %.*s%s%.*s instead",
                                 self->saved_root, (int) shown.bytes, (const char *) shown.data,
                                 owner, (int) from.bytes, (const char *) shown.data,
                                 from.bytes ? "." : "", (int) mount->path_bytes,
                                 (const char *) mount->path);
        }
    }
    backup_group_deinit (&below.found);
    return rc;
}

// When the innermost mount point at or above a path was made. *mounted_ms stays as it is if there is
// none, or the principal may not list it.
static int s_find_mount_time (const s_job_t *self, dt_bytes_t path, uint64_t *mounted_ms)
{
    int rc = 0;
    uint32_t group = self->root;
    for (size_t known = 0; rc == 0 && group != 0 && known < path.bytes;) {
        const size_t rest = known ? known + 1 : 0;
        s_mounts_t next = {.may_be_denied = true,
                           .name = dt_bytes ((const char *) path.data + rest, path.bytes - rest)};
        rc = s_list_mounts (self, group, dt_bytes (path.data, known), &next);
        const dtkv_mount_t *mount =
            dtkv_mounts_above (&next.found.mounts, next.name.data, next.name.bytes);
        group = mount ? mount->group : 0;
        if (mount) {
            known = rest + mount->path_bytes;
            *mounted_ms = next.name_ms;
        }
        backup_group_deinit (&next.found);
    }
    return rc;
}

// Refuse removals unless the path lives in the file's group, and did so when the file was saved.
static int s_check_removals (const s_job_t *self, dt_bytes_t from, s_owner_t owner)
{
    const bool is_own = owner.group == self->saved_root;
    uint64_t mounted_ms = 0;
    const int rc = is_own ? s_find_mount_time (self, from, &mounted_ms) : 0;
    if (rc != 0 || (is_own && mounted_ms <= self->loaded->created_ms)) {
        return rc;
    }
    const dt_bytes_t shown = from.bytes ? from : dt_text (".");
    service_note (self->caller,
                  "nothing was done: the file is a backup of group %" PRIu32
                  ", but %.*s %s group %" PRIu32 "%s",
                  self->saved_root, (int) shown.bytes, (const char *) shown.data,
                  is_own ? "was mounted on" : "lives in", owner.group,
                  is_own ? " after the backup was taken" : "");
    return service_refuse (
        self->caller, SERVICE_IN_THE_WAY,
        "the restore would remove %" PRIu64
        " keys that this backup does not cover; keep them with --keep-new, or restore "
        "to another path with --to",
        s_removals (self->restore));
}

static int s_check_file (const s_job_t *self, const restore_piece_t *piece)
{
    restore_t *restore = self->restore;
    const dt_bytes_t from = restore->from;
    const bool in_place =
        dtkv_bytes_compare (from.data, from.bytes, piece->to.data, piece->to.bytes) == 0;
    restore->other_group =
        restore->is_to_named && piece->group != self->saved_root ? piece->group : 0;
    if (s_removals (restore) == 0 && !in_place) {
        return 0;
    }
    // With --to the principal needs no permission on the path that the file names.
    s_owner_t owner;
    int rc = s_find_owner (self, from, true, &owner);
    if (rc == 0 && owner.group != self->saved_root && in_place) {
        rc = s_check_below (self, from, owner.group);
    }
    return rc || s_removals (restore) == 0 ? rc : s_check_removals (self, from, owner);
}

// --- planning ------------------------------------------------------------------------------------

static int s_plan_keys (s_job_t *self, const restore_piece_t *piece)
{
    restore_t *restore = self->restore;
    const dt_bytes_t from = restore_bytes (&piece->from), to = restore_bytes (&piece->to);
    if (!piece->top && piece == self->pieces) {
        return restore_refuse (restore, SERVICE_NOT_FOUND, from, "is not in the backup");
    }
    if (piece->top && piece->is_mounted && !dtkv_node_is_directory (piece->top)) {
        // Whoever may write a mounted subtree can put a key in its place. That must not stop the rest.
        if (piece->is_saved_mount && piece != self->pieces) {
            service_note (self->caller,
                          "%.*s is left out: its mount point led to a key; restore that key to "
                          "another path with --to",
                          (int) from.bytes, (const char *) from.data);
            restore->is_incomplete = true;
            return 0;
        }
        return restore_refuse (restore, SERVICE_IN_THE_WAY, to,
                               "is a key in the backup, but a mount point now; unmount it first");
    }
    // The plan for that group's own tree would remove the keys of this piece.
    if (piece->group != self->root && backup_queue_has (&self->separate, piece->group)) {
        return restore_refuse (restore, SERVICE_IN_THE_WAY, to,
                               "has just been moved or mounted; run the command again");
    }
    const uint64_t removed = s_removals (restore);
    backup_queue_push (&self->covered, piece->group);
    const int rc = restore_keys_add (
        restore, piece, piece->top ? piece->top : &dtkv_store_tree (self->empty)->root->node);
    if (rc == 0) {
        restore_settings_tell (restore, piece);
    }
    if (rc != 0 || self->is_file) {
        return rc ? rc : s_check_file (self, piece);
    }
    // Without a manifest, the files may be of different ages. A key that a file lacks may then be
    // in a group that was mounted later.
    bool is_doubtful = !backup_reader_has_manifest (restore->reader) && !restore->is_to_named &&
                       (!piece->top || piece->saved->id != piece->group);
    return is_doubtful && s_removals (restore) > removed
               ? restore_refuse (
                     restore, SERVICE_IN_THE_WAY, from,
                     "has moved to another group, and a backup without a manifest may not cover "
                     "its keys; keep them with --keep-new, or restore elsewhere with --to")
               : 0;
}

static int s_plan_topics (s_job_t *self, const restore_piece_t *piece)
{
    restore_t *restore = self->restore;
    const size_t before = restore->count;
    int rc = piece->top && !restore->is_keys_only ? restore_topics_add (restore, piece) : 0;
    // A group that is asked directly takes the source of a feed for a path in its own tree.
    for (size_t i = before; rc == 0 && i < restore->count; i++) {
        restore_topic_t *item = &restore->items[i];
        s_owner_t owner = {.group = item->group};
        rc = item->source.bytes > 0
                 ? s_find_owner (self, restore_bytes (&item->source), false, &owner)
                 : 0;
        item->is_source_apart = owner.group != item->group;
    }
    return rc;
}

// Find the groups of a piece, and load it.
static int s_locate (s_job_t *self, restore_piece_t *piece)
{
    s_owner_t owner;
    int rc = s_find_saved_group (self, piece);
    rc = rc ? rc : s_load (self, piece->saved);
    rc = rc ? rc : s_find_owner (self, restore_bytes (&piece->to), false, &owner);
    if (rc == 0) {
        const dtkv_tree_t *tree = dtkv_store_tree (self->store);
        piece->group = owner.group;
        piece->was_mounted = piece->is_saved_mount && !owner.is_mount_point;
        piece->store = self->store;
        piece->top = piece->from.bytes ? dtkv_tree_find (tree, piece->from.data, piece->from.bytes)
                                       : &tree->root->node;
        piece->is_mounted |= owner.is_mount_point;
    }
    if (rc == 0 && owner.is_followed && piece->top && !dtkv_node_is_directory (piece->top)) {
        const dt_bytes_t parent = document_directory (document_prefix (restore_bytes (&piece->to)));
        rc = s_find_owner (self, parent, true, &owner);
        piece->is_mounted |= owner.group != piece->group;
    }
    return rc;
}

// One subtree whose mount point led nowhere must not keep the rest of the tree from being restored.
static bool s_leaves_out (const s_job_t *self, const restore_piece_t *piece)
{
    const backup_group_t *group = backup_manifest_group (self->manifest, self->saved_root);
    const dtkv_mount_t *mount;
    while ((mount = dtkv_mounts_above (&group->mounts, piece->from.data, piece->from.bytes))) {
        backup_why_t why = {"its mount point led to no group"};
        if (mount->group == 0 || !backup_manifest_resolves (self->manifest, mount, &why)) {
            service_note (self->caller, "%.*s is left out: %s", (int) piece->from.bytes,
                          (const char *) piece->from.data, why.text);
            self->restore->is_incomplete = true;
            return true;
        }
        group = backup_manifest_group (self->manifest, mount->group);
    }
    return false;
}

// A snapshot file lacks the subtrees that were in other groups.
static void s_note_shards (const s_job_t *self, const restore_piece_t *piece)
{
    for (uint32_t i = 0; i < piece->saved->mounts.count; i++) {
        const dtkv_mount_t *mount = dtkv_mounts_at (&piece->saved->mounts, i);
        if (mount->group != 0 && dtkv_path_is_below (mount->path, mount->path_bytes,
                                                     piece->from.data, piece->from.bytes)) {
            service_note (self->caller,
                          "%.*s is left out: it was in group %" PRIu32
                          ", which this file lacks; use a backup from dtctl backup save",
                          (int) mount->path_bytes, (const char *) mount->path, mount->group);
            self->restore->is_incomplete = true;
        }
    }
}

static int s_plan_piece (s_job_t *self, size_t number)
{
    restore_piece_t *piece = &self->pieces[number];
    if (number > 0 && backup_reader_has_manifest (self->restore->reader) &&
        s_leaves_out (self, piece)) {
        return 0;
    }
    int rc = s_locate (self, piece);
    if (rc == 0 && self->is_file) {
        s_note_shards (self, piece);
    }
    if (rc != 0 || self->is_file) {
        return rc ? rc : s_plan_keys (self, piece);
    }
    s_mounts_t live = {0};
    rc = s_list_mounts (self, piece->group, restore_bytes (&piece->to), &live);
    if (rc == 0) {
        s_cut (self, number, &live.found.mounts);
        piece = &self->pieces[number];
        piece->mounts = &live.found.mounts;
    }
    restore_obstacle_t *obstacle =
        restore_obstacles_find (self->restore, piece->group, restore_bytes (&piece->to));
    if (obstacle && piece->top) {
        restore_obstacle_count (obstacle, piece->top);
    } else {
        rc = rc ? rc : s_plan_keys (self, piece);
        rc = rc ? rc : s_plan_topics (self, piece);
    }
    rc = rc ? rc : s_check_cuts (self, piece, &live.found);
    piece->mounts = NULL;
    backup_group_deinit (&live.found);
    return rc;
}

// Other trees than the first are restored only as a whole, so `from` and `to` fit them too.
static int s_plan_tree (s_job_t *self, uint32_t saved_root, uint32_t root)
{
    int rc = 0;
    self->saved_root = saved_root;
    self->root = root;
    s_add_piece (self, self->restore->from, self->restore->to, dt_bytes (NULL, 0), false);
    for (size_t i = 0; rc == 0 && i < self->count; i++) {
        rc = s_plan_piece (self, i);
    }
    for (; self->count > 0; self->count--) {
        dt_buffer_deinit (&self->pieces[self->count - 1].from);
        dt_buffer_deinit (&self->pieces[self->count - 1].to);
    }
    return rc;
}

// --- the groups outside of the main tree ---------------------------------------------------------

// Whether the loaded group has a key that a restore would write, or a topic.
static bool s_has_keys (const s_job_t *self)
{
    restore_plan_t plan;
    restore_plan_init (&plan, &dtkv_store_tree (self->store)->root->node, true, false);
    restore_plan_end (&plan);
    bool has_keys = plan.topics > 0 && !self->restore->is_keys_only;
    for (size_t i = 0; i < plan.count; i++) {
        has_keys = has_keys || !plan.steps[i].directory;
    }
    restore_plan_deinit (&plan);
    return has_keys;
}

// Plan the own tree of a group that was not mounted, or say why it is left out.
static int s_plan_group (s_job_t *self, const backup_group_t *group)
{
    const char *obstacle = !group->is_tree ? "it runs the state machine of an application"
                           : !cluster_catalog_group (self->restore->catalog, group->id)
                               ? "the cluster has no such group; create it with dtctl group add"
                           : backup_queue_has (&self->covered, group->id)
                               ? "it was not mounted when the backup was taken, but it is now"
                               : NULL;
    if (!obstacle) {
        backup_queue_push (&self->separate, group->id);
        return s_plan_tree (self, group->id, group->id);
    }
    int rc = group->is_tree ? s_load (self, group) : 0;
    if (rc == 0 && (!group->is_tree || s_has_keys (self))) {
        service_note (self->caller, "group %" PRIu32 " is left out: %s", group->id, obstacle);
        self->restore->is_incomplete = true;
    }
    return rc;
}

static int s_plan_other_groups (s_job_t *self, uint32_t first)
{
    const cluster_catalog_t *catalog = self->restore->catalog;
    const backup_manifest_t *manifest = self->manifest;
    backup_queue_t reached = {0};
    backup_queue_push (&reached, first);
    for (size_t i = 0; i < manifest->groups_count; i++) {
        for (uint32_t j = 0; j < manifest->groups[i].mounts.count; j++) {
            backup_queue_push (&reached, dtkv_mounts_at (&manifest->groups[i].mounts, j)->group);
        }
    }
    // A group may hold a subtree of a tree that is planned later, or not at all.
    for (size_t i = 0; i < catalog->mounts_count; i++) {
        backup_queue_push (&self->covered, catalog->mounts[i].group);
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < manifest->groups_count; i++) {
        if (!backup_queue_has (&reached, manifest->groups[i].id)) {
            rc = s_plan_group (self, &manifest->groups[i]);
        }
    }
    backup_queue_deinit (&reached);
    return rc;
}

// --- the whole -----------------------------------------------------------------------------------

// Only a snapshot file leaves out what is behind mount points.
static void s_tell_left (const s_job_t *self)
{
    const restore_t *restore = self->restore;
    uint64_t temporary = 0, locks = 0, mounts = 0, topics = 0;
    for (size_t i = 0; i < restore->parts_count; i++) {
        const restore_plan_t *plan = &restore->parts[i].plan;
        temporary += plan->temporary;
        locks += plan->locks;
        topics += restore->is_keys_only ? plan->topics : 0;
        mounts += self->is_file ? plan->mounts : 0;
    }
    if (temporary + locks > 0) {
        service_note (self->caller,
                      "not restored, because they are short-lived: %" PRIu64
                      " temporary keys, %" PRIu64 " locks",
                      temporary, locks);
    }
    if (mounts > 0) {
        service_note (self->caller,
                      "left out: %" PRIu64
                      " mount points; their contents are in the backups of other groups",
                      mounts);
    }
    if (topics > 0) {
        service_note (self->caller,
                      "left out: %" PRIu64
                      " topics, with their messages, consumers, timers and producers",
                      topics);
    }
}

int restore_plan (restore_t *self)
{
    const backup_manifest_t *manifest = backup_reader_manifest (self->reader);
    s_job_t job = {.restore = self,
                   .caller = self->caller,
                   .manifest = manifest,
                   .is_file = backup_reader_is_file (self->reader),
                   .empty =
                       dtkv_store_new (&(dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT})};
    dt_assert (!self->wants_all || self->from.bytes + self->to.bytes == 0);
    const uint32_t first = job.is_file                                     ? manifest->groups->id
                           : manifest->first_group && !self->is_root_named ? manifest->first_group
                                                                           : self->root;
    int rc = s_plan_tree (&job, first, self->root);
    rc = rc || !self->wants_all ? rc : s_plan_other_groups (&job, first);
    if (rc == 0) {
        restore_mounts_plan (self);
        s_tell_left (&job);
        restore_obstacles_tell (self);
    }
    free (job.pieces);
    dtkv_store_destroy (&job.store);
    dtkv_store_destroy (&job.empty);
    backup_queue_deinit (&job.covered);
    backup_queue_deinit (&job.separate);
    return rc;
}
