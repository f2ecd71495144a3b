// What a group tells a client that reads kept versions from several groups (docs/design/sharding.md).

#include "dtkv/core/modules/versions/dtkv_stamps.h"
#include "dtkv/core/modules/versions/dtkv_versions_ops.h"
#include "dtkv/core/ops/dtkv_diff_part.h"
#include "dtkv/core/tree/dtkv_switches.h"
#include "raft/session/dtkv_cost.h"
#include "transport/protocol/msgpack_writer.h"

int dtkv_versions_refuse_parts (dt_buffer_t *why)
{
    return dtkv_refuse (why, DTKV_MOUNT_POINT,
                        "parts of this subtree are in other groups, so do not name a group");
}

void dtkv_versions_refer (const dtkv_tree_t *tree, const dtkv_path_t *path, dt_buffer_t *reply)
{
    const size_t first = dtkv_mounts_before (&tree->mounts, path->data, path->bytes);
    const size_t end = dtkv_by_path_end (&tree->mounts.items, path->data, path->bytes);
    msgpack_write_array (reply, (uint32_t) (end - first));
    for (size_t at = first; at < end; at++) {
        const dtkv_mount_t *mount = dtkv_mounts_at (&tree->mounts, at);
        msgpack_write_bin (reply, mount->path, mount->path_bytes);
        raft_pacer_charge (tree->pacer, dtkv_cost_of_item (mount->path_bytes));
    }
}

// Whether this group has given out an index while it had the scope, as far as its history shows.
static bool s_is_own (const dtkv_view_t *view, const dtkv_scope_t *scope, uint64_t index)
{
    const dtkv_switch_t *arrival =
        dtkv_switches_last_arrival (view->switches, scope->path, scope->path_bytes, UINT64_MAX);
    return index >= (arrival ? arrival->index : scope->id) && index <= view->applied_index &&
           view->history->bytes_max > 0 && index >= dtkv_history_oldest (view->history) &&
           !dtkv_switches_is_foreign (view->switches, NULL, index);
}

protocol_moment_t dtkv_versions_moment (const dtkv_view_t *view, const dtkv_scope_t *scope,
                                        uint64_t index)
{
    if (index & PROTOCOL_STAMP_GIVEN) {
        const uint64_t stamp = index - PROTOCOL_STAMP_GIVEN;
        return (protocol_moment_t){PROTOCOL_MOMENT_EXACT, stamp, .most = stamp};
    }
    const protocol_moment_t kept = dtkv_stamps_find (view->tree->versions, scope, index);
    if (kept.kind >= PROTOCOL_MOMENT_EXACT || !s_is_own (view, scope, index)) {
        return kept;
    }
    const dtkv_history_t *history = view->history;
    const dtkv_moments_t moments = dtkv_view_moments (view, dtkv_scope_top (scope));
    const uint64_t time_ms = dtkv_moments_time_of (&moments, index);
    const uint64_t after = dtkv_history_find (history, index);
    const bool is_write =
        after > history->first && dtkv_history_at (history, after - 1)->index == index;
    const protocol_moment_t dated = {is_write ? PROTOCOL_MOMENT_TIMED : PROTOCOL_MOMENT_DATED,
                                     protocol_stamp_of (time_ms) - 1,
                                     .most = PROTOCOL_STAMP_GIVEN - 1};
    return time_ms > 1 ? protocol_moment_join (kept, dated) : kept;
}

int dtkv_versions_place (const dtkv_view_t *view, const dtkv_request_t *request,
                         const dtkv_scope_t *scope, protocol_moment_t *moment)
{
    const dtkv_versions_request_t *asked = &request->versions;
    if (asked->parts && !(asked->index & PROTOCOL_STAMP_GIVEN)) {
        *moment = asked->moment;
        return 0;
    }
    *moment = dtkv_versions_moment (view, scope, asked->index);
    const bool has_others = scope->root_bytes > 0 ||
                            dtkv_mounts_below (&view->tree->mounts, scope->path, scope->path_bytes);
    return has_others && moment->kind < PROTOCOL_MOMENT_TIMED
               ? dtkv_versions_refuse_parts (view->why)
               : 0;
}
