#include "dtkv/cli/files/dtctl_restore_scope.h"

#include <inttypes.h>
#include <string.h>

#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/core/tree/dtkv_path.h"

enum { MOUNT_DEPTH_MAX = 64 }; // mount points above one path

static const char s_restore[] = "snapshot restore";

// The path as the command line has it, for "%.*s".
static dt_bytes_t s_shown (dt_bytes_t path)
{
    return path.bytes ? path : dt_text (".");
}

int dtctl_restore_scope_check_backup (const dtctl_restore_scope_t *self)
{
    const dtkv_mount_t *mount =
        self->from.bytes
            ? dtkv_mounts_above (&self->tree->mounts, self->from.data, self->from.bytes)
            : NULL;
    if (!mount) {
        return 0;
    }
    if (mount->group == 0) {
        dtctl_complain (
            "%s: nothing was done: the subtree %.*s was no longer stored in group %" PRIu32
            " when this backup was taken; use the backup of the group that stored "
            "the subtree at that time",
            s_restore, (int) mount->path_bytes, (const char *) mount->path, self->group);
    } else {
        dtctl_complain ("%s: nothing was done: the file is a backup of group %" PRIu32
                        ", but the subtree %.*s was stored in group %" PRIu32
                        " at that time; use that group's backup",
                        s_restore, self->group, (int) mount->path_bytes, (const char *) mount->path,
                        mount->group);
    }
    return DTCTL_EXIT_NOT_FOUND;
}

// --- the cluster ---------------------------------------------------------------------------------

// The number of the group that requests go to if they name none.
static int s_find_default_group (dtctl_t *ctl, uint32_t *group)
{
    *group = dtctl_group_id (ctl);
    if (*group == 0) {
        dtctl_complain ("%s: no member of the first group answers", s_restore);
    }
    return *group ? 0 : DTCTL_EXIT_UNAVAILABLE;
}

// The group in which a path lives now, whether or not a key is there.
static int s_find_owner (dtctl_t *ctl, dt_bytes_t path, uint32_t *group)
{
    const dt_call_options_t options = dtctl_call_options (ctl, 0);
    dt_result_t *result = NULL;
    int code = dt_client_get (ctl->client, path, &options, &result);
    // With --to the principal needs no permission on the path that the file names.
    if (!dt_code_is_success (code) && code != DT_NOT_FOUND && code != DT_DENIED) {
        return dtctl_fail_free (s_restore, path, code, &result);
    }
    *group = result ? result->group : 0;
    dt_result_free (&result);
    return *group ? 0 : s_find_default_group (ctl, group);
}

// When the innermost mount point at or above a path was made. 0: there is none, or the principal
// may not list it.
static uint64_t s_mounted_at_ms (dtctl_t *ctl, dt_bytes_t path)
{
    dt_call_options_t options = dtctl_call_options (ctl, DT_RECURSIVE | DT_MOUNTS_ONLY | DT_META);
    uint64_t mounted_ms = 0;
    size_t known_bytes = 0; // of the path, up to the mount point found last
    bool found = true;
    for (int depth = 0; found && known_bytes < path.bytes && depth < MOUNT_DEPTH_MAX; depth++) {
        dt_list_t *list =
            dt_list_open (ctl->client, dt_bytes (path.data, known_bytes), 0, &options);
        size_t rest_at = known_bytes ? known_bytes + 1 : 0;
        dt_list_item_t item;
        found = false;
        while (!found && dt_list_next (list, &item) == DT_SUCCESS) {
            found = dtkv_path_is_below ((const uint8_t *) path.data + rest_at, path.bytes - rest_at,
                                        item.name.data, item.name.bytes);
        }
        if (found) {
            known_bytes = rest_at + item.name.bytes;
            mounted_ms = item.node.meta.create_time_ms;
        }
        dt_list_close (&list);
    }
    return mounted_ms;
}

// Refuse a path that has the file's group mounted below it. Returns 0 if it has not.
static int s_refuse_above_mount (const dtctl_restore_scope_t *self, dtctl_t *ctl, uint32_t owner)
{
    const dt_call_options_t options = dtctl_call_options (ctl, DT_RECURSIVE | DT_MOUNTS_ONLY);
    const dt_bytes_t shown = s_shown (self->from);
    dt_list_t *list = dt_list_open (ctl->client, self->from, 0, &options);
    dt_list_item_t item;
    int rc = 0;
    while (dt_list_next (list, &item) == DT_SUCCESS) {
        uint32_t group = 0;
        if (dt_node_group (&item.node, &group) && group == self->group) {
            dtctl_complain ("%s: nothing was done: the file is a backup of group %" PRIu32
                            ", but %.*s lives in group %" PRIu32
                            "; to use this backup, restore %.*s%s%.*s instead",
                            s_restore, self->group, (int) shown.bytes, (const char *) shown.data,
                            owner, (int) self->from.bytes, (const char *) shown.data,
                            self->from.bytes ? "." : "", (int) item.name.bytes,
                            (const char *) item.name.data);
            rc = DTCTL_EXIT_PRECONDITION;
        }
    }
    dt_list_close (&list);
    return rc;
}

static int s_refuse_removals (const dtctl_restore_scope_t *self, uint32_t owner, uint64_t removals)
{
    const dt_bytes_t shown = s_shown (self->from);
    dtctl_complain ("%s: nothing was done: the file is a backup of group %" PRIu32
                    ", but %.*s %s group %" PRIu32 "%s",
                    s_restore, self->group, (int) shown.bytes, (const char *) shown.data,
                    owner == self->group ? "was mounted on" : "lives in", owner,
                    owner == self->group ? " after the backup was taken" : "");
    dtctl_complain ("%s: the restore would remove %" PRIu64
                    " keys that this backup does not cover; keep them with --keep-new, or restore "
                    "to another path with --to",
                    s_restore, removals);
    return DTCTL_EXIT_PRECONDITION;
}

int dtctl_restore_scope_find_other_group (const dtctl_restore_scope_t *self, dtctl_t *ctl,
                                          uint32_t *group)
{
    uint32_t owner = 0;
    int rc = dtctl_args_has (&ctl->args, "to") ? s_find_owner (ctl, self->to, &owner) : 0;
    *group = owner == self->group ? 0 : owner;
    return rc;
}

int dtctl_restore_scope_check_cluster (const dtctl_restore_scope_t *self, dtctl_t *ctl,
                                       uint64_t removals)
{
    bool in_place =
        self->from.bytes == self->to.bytes &&
        (self->to.bytes == 0 || memcmp (self->from.data, self->to.data, self->to.bytes) == 0);
    if (removals == 0 && !in_place) {
        return 0;
    }
    uint32_t owner = 0;
    int rc = s_find_owner (ctl, self->from, &owner);
    if (rc == 0 && owner != self->group && in_place) {
        rc = s_refuse_above_mount (self, ctl, owner);
    }
    if (rc == 0 && removals > 0 &&
        (owner != self->group || s_mounted_at_ms (ctl, self->from) > self->created_ms)) {
        rc = s_refuse_removals (self, owner, removals);
    }
    return rc;
}
