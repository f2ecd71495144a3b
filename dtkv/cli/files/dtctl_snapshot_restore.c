// dtctl_snapshot_restore - the command snapshot restore: a subtree of a saved snapshot into a cluster
// that runs.

#include <inttypes.h>

#include "dtkv/cli/files/dtctl_restore.h"
#include "dtkv/cli/files/dtctl_restore_scope.h"
#include "dtkv/cli/files/dtctl_snapshot_file.h"
#include "dtkv/core/dtkv_snapshot.h"

static const char s_restore[] = "snapshot restore";

typedef struct {
    dtctl_t *ctl;
    dt_bytes_t from, to; // the subtree in the backup, and in the cluster
    dtkv_store_t *store; // owned: the backup
    dtctl_restore_scope_t scope;
} s_restore_t;

static int s_feed (void *argument, const void *data, size_t bytes)
{
    return dtkv_restore_feed (argument, data, bytes);
}

static int s_load (s_restore_t *self, const char *file)
{
    snapshot_info_t info;
    storage_identity_t identity;
    dtkv_restore_t *restore =
        dtkv_restore_new (&(dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT});
    int rc = dtctl_snapshot_read (s_restore, file, s_feed, restore, &info, &identity);
    if (rc == 0 && dtkv_restore_finish (restore, &self->store) != 0) {
        dtctl_complain ("%s: %s: this is a backup of a group that is not a key-value store",
                        s_restore, file);
        rc = DTCTL_EXIT_CORRUPT;
    }
    if (rc == 0 && dtkv_store_digest (self->store) != info.state_digest) {
        dtctl_complain ("%s: %s: its checksums are correct, but its state does not match its "
                        "digest; nothing was changed. Use another backup",
                        s_restore, file);
        rc = DTCTL_EXIT_CORRUPT;
    }
    if (rc == 0) {
        self->scope = (dtctl_restore_scope_t){.tree = dtkv_store_tree (self->store),
                                              .group = identity.group_id,
                                              .created_ms = info.created_ms,
                                              .from = self->from,
                                              .to = self->to};
    }
    dtkv_restore_destroy (&restore);
    return rc;
}

// The subtree wanted; NULL after complaining: the backup has none.
static const dtkv_node_t *s_find (const s_restore_t *self)
{
    const dtkv_tree_t *tree = dtkv_store_tree (self->store);
    const dtkv_node_t *top = self->from.bytes
                                 ? dtkv_tree_find (tree, self->from.data, self->from.bytes)
                                 : &tree->root->node;
    if (!top) {
        dtctl_complain ("%s: there is no %.*s in the backup", s_restore, (int) self->from.bytes,
                        (const char *) self->from.data);
    }
    return top;
}

static void s_tell_other_group (const s_restore_t *self, uint32_t group)
{
    const dt_bytes_t to = self->to.bytes ? self->to : dt_text (".");
    dtctl_complain ("note: the file is a backup of group %" PRIu32
                    ", but the restore replaces keys at %.*s, which are in group %" PRIu32,
                    self->scope.group, (int) to.bytes, (const char *) to.data, group);
}

static int s_run (s_restore_t *self, const dtkv_node_t *top)
{
    dtctl_restore_t restore = {.ctl = self->ctl, .action = s_restore};
    const dtctl_restore_subtree_t subtree = {
        .top = top, .is_root = self->from.bytes == 0, .to = self->to, .group = self->ctl->group};
    int rc = dtctl_restore_add (&restore, &subtree);
    rc = rc ? rc : dtctl_restore_scope_check_cluster (&self->scope, self->ctl, restore.removed);
    rc = rc ? rc
            : dtctl_restore_scope_find_other_group (&self->scope, self->ctl, &restore.other_group);
    if (rc == 0 && restore.other_group) {
        s_tell_other_group (self, restore.other_group);
    }
    rc = rc ? rc : dtctl_restore_finish (&restore);
    dtctl_restore_deinit (&restore);
    return rc;
}

int dtctl_snapshot_restore (dtctl_t *ctl, const char *file, const char *path)
{
    s_restore_t self = {.ctl = ctl};
    const char *to = dtctl_args_value (&ctl->args, "to");
    int rc = dtctl_connect (ctl);
    rc = rc ? rc : dtctl_take_path (ctl, path, true, &self.from);
    rc = rc ? rc : dtctl_take_path (ctl, to ? to : path, true, &self.to);
    dtctl_catch_signals ();
    rc = rc ? rc : s_load (&self, file);
    rc = rc ? rc : dtctl_restore_scope_check_backup (&self.scope);
    if (rc == 0) {
        const dtkv_node_t *top = s_find (&self);
        rc = top ? s_run (&self, top) : DTCTL_EXIT_NOT_FOUND;
    }
    dtkv_store_destroy (&self.store);
    return rc;
}
