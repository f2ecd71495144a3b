// A restore writes keys and topics. This names what else a subtree had in the backup, and lacks now.

#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "dtkv/core/tree/dtkv_by_path.h"
#include "dtkv/service/cluster/admin_losses.h"
#include "dtkv/service/restore/restore_internal.h"

// Whether a saved path is in the piece, and not behind one of its mount points, then or now.
static bool s_is_in (const restore_piece_t *piece, const uint8_t *path, size_t bytes)
{
    const size_t skipped = piece->from.bytes ? piece->from.bytes + 1 : 0;
    if (bytes <= piece->from.bytes) {
        return bytes == piece->from.bytes;
    }
    return !dtkv_mounts_above (&piece->saved->mounts, path, bytes) &&
           !(piece->mounts && dtkv_mounts_above (piece->mounts, path + skipped, bytes - skipped));
}

void restore_settings_tell (restore_t *self, const restore_piece_t *piece)
{
    if (piece->top && piece->group != piece->saved->id) {
        uint32_t voters = 0;
        for (size_t i = 0; i < piece->saved->members_count; i++) {
            voters += piece->saved->members[i].is_voter;
        }
        admin_losses_tell_voters (self->caller, piece->group, restore_bytes (&piece->to), voters);
    }
    const dt_bytes_t path = restore_bytes (&piece->from);
    if (!piece->top ||
        dtkv_bytes_compare (path.data, path.bytes, piece->to.data, piece->to.bytes) != 0) {
        return; // A copy at another path has had no settings.
    }
    const dtkv_tree_t *tree = dtkv_store_tree (piece->store);
    admin_losses_t saved = {0};
    size_t at = dtkv_by_path_before (&tree->quotas->items, path.data, path.bytes);
    for (const dtkv_quota_t *quota;
         (quota = dtkv_quotas_next_own (tree->quotas, &at, path.data, path.bytes));) {
        if (s_is_in (piece, quota->path, quota->path_bytes)) {
            admin_losses_add_quota (&saved, dt_bytes (quota->path, quota->path_bytes),
                                    &quota->limits);
        }
    }
    dtkv_scope_t scope;
    for (bool has = dtkv_scope_first (tree->versions, path.data, path.bytes, &scope); has;
         has = dtkv_scope_next (tree->versions, path.bytes, &scope)) {
        const msgpack_slice_t root = dtkv_scope_root (&scope);
        if (s_is_in (piece, root.data, root.bytes)) {
            admin_losses_add_versions (
                &saved, dt_bytes (root.data, root.bytes),
                (dt_versions_limits_t){.count = scope.count, .keep_ms = scope.keep_ms});
        }
    }
    admin_losses_tell (&saved, self->caller, piece->group, path, "in the backup");
    admin_losses_deinit (&saved);
}
