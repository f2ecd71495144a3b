// The row of tracked paths in the table of modules.

#include "base/dt_level.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/tracks/dtkv_tracks.h"

// Below the level nothing is told, so that no client raises the level just by sending `track`.
protocol_changed_t dtkv_store_changed (const dtkv_store_t *self, uint64_t tracked_id)
{
    _Static_assert (DT_LEVEL_TRACKS == DT_LEVEL_LARGE_REMOVALS, "one flag stands for both");
    protocol_changed_t changed = dtkv_tracks_find (self->tree.tracks, tracked_id);
    changed.is_told = self->agreed.large_removals || changed.index > 0;
    return changed;
}

static void s_deinit (dtkv_store_t *store)
{
    dtkv_tracks_destroy (&store->tree);
}

static void s_check (const dtkv_store_t *store)
{
    dtkv_tracks_check (store->tree.tracks, store->applied_index);
}

static uint64_t s_digest (const dtkv_store_t *store)
{
    return dtkv_tracks_digest (store->tree.tracks);
}

static void s_after_entry (dtkv_store_t *store)
{
    if (store->tree.tracks) {
        dtkv_tracks_settle (&store->tree, store->applied_index,
                            dtkv_history_oldest (&store->history));
    }
}

static void s_write_head (const dtkv_store_t *store, dt_buffer_t *out)
{
    dtkv_tracks_write (store->tree.tracks, out);
}

static uint64_t s_head_bytes_max (const dtkv_header_t *header)
{
    (void) header;
    return DTKV_TRACKS_BYTES_MAX;
}

static int s_read_head (const dtkv_loading_t *loading, msgpack_slice_t *rest)
{
    return dtkv_tracks_read (&loading->store->tree, rest, loading->header->applied_index)
               ? 0
               : DT_ERR_CORRUPT;
}

static int s_admit_mount (dtkv_context_t *context, const dtkv_request_t *mount,
                          const dtkv_node_t *node)
{
    (void) node;
    return context->tree->has_level_13
               ? dtkv_tracks_admit_leaving (context->tree, &mount->path, context->why)
               : 0;
}

static const dtkv_hooks_t s_hooks = {
    .admit_mount = s_admit_mount,
    .after_entry = s_after_entry,
    .write_head = s_write_head,
    .head_bytes_max = s_head_bytes_max,
    .read_head = s_read_head,
};

// clang-format off
DTKV_MODULE (tracks, {
    .init = NULL, // Its state is NULL while no path is tracked.
    .deinit = s_deinit,
    .check = s_check,
    .digest = s_digest,
    .memory = NULL, // It is at most DTKV_TRACKS_BYTES_MAX.
    .listen = dtkv_tracks_listen,
    .next_deadline = NULL,
    .expire = NULL,
    .end_entry = NULL,
    .end_session = NULL,
    .revoke = NULL,
    .has_grants = NULL,
    .revive = NULL, // `after_entry` notices the jump, and a switch too.
    .format = NULL,
    .begin_save = NULL, // All of its state is in its head.
    .save = NULL,
    .end_save = NULL,
    .load = NULL,
    .end_load = NULL,
    .export = NULL, // A tracked path stays in its group.
    .end_export = NULL,
    .import = NULL,
    .moved_bytes = NULL,
    .switched = NULL,
    .discard = NULL,
    .hooks = &s_hooks,
});
// clang-format on
