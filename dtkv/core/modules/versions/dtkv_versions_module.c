// The row of kept versions in the table of modules.

#include "base/dt_assert.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/versions/dtkv_stamps.h"
#include "dtkv/core/modules/versions/dtkv_versions_move.h"
#include "dtkv/core/modules/versions/dtkv_versions_ops.h"
#include "dtkv/core/ops/dtkv_patch.h"

enum { BYTES_PER_LOOK = 64 }; // What a row counts in a step of a snapshot, also if it is skipped.

static void s_deinit (dtkv_store_t *store)
{
    dtkv_versions_end_export (store);
    dtkv_versions_destroy (&store->tree.versions);
}

static void s_check (const dtkv_store_t *store)
{
    const dtkv_versions_t *self = store->tree.versions;
    if (self) {
        dtkv_rows_check (&self->rows);
        dtkv_rows_check (&self->by_index);
        dt_assert (self->visits == 0);
        dt_assert (self->touched.bytes == 0);
        dt_assert (self->gaps.bytes == 0);
        dt_assert (self->agreed.stamp == 0);
    }
}

static uint64_t s_digest (const dtkv_store_t *store)
{
    return dtkv_versions_digest (store->tree.versions);
}

static uint64_t s_memory (const dtkv_store_t *store)
{
    return store->tree.versions ? dtkv_versions_memory (store->tree.versions) : 0;
}

static void s_next_deadline (const dtkv_store_t *store, uint64_t *due_ms)
{
    if (store->tree.versions) {
        *due_ms = dtkv_least (*due_ms, store->tree.versions->due_ms);
    }
}

static __attribute__ ((noinline)) void s_settle (dtkv_store_t *store, const dt_entry_t *entry)
{
    dtkv_versions_t *self = store->tree.versions;
    const dtkv_change_t change = {entry->index, entry->wall_ms, entry->principal};
    if (self->visits > 0 || self->gaps.bytes > 0) {
        const dtkv_author_t author = {
            .name = store->who ? (msgpack_slice_t){store->who->name, store->who->name_bytes}
                               : (msgpack_slice_t){0},
            .message = dtkv_patch_message (entry->operation, entry->payload, entry->payload_bytes),
        };
        dtkv_versions_settle (&store->tree, &change, store->cluster_time_ms, author);
    }
    if (entry->type == DT_ENTRY_CLOCK) {
        dtkv_versions_trim (self, store->cluster_time_ms);
    }
}

static void s_end_entry (dtkv_store_t *store, const dt_entry_t *entry)
{
    if (store->tree.versions) {
        s_settle (store, entry);
    }
}

static int s_admit_mount (dtkv_context_t *context, const dtkv_request_t *mount,
                          const dtkv_node_t *node)
{
    (void) node;
    return dtkv_versions_judge_mount (context->tree, &mount->path, context->why);
}

static void s_skip (dtkv_tree_t *tree, uint64_t last, uint64_t next)
{
    dtkv_versions_skip (tree, (msgpack_slice_t){0}, last, next);
}

static void s_revive (dtkv_store_t *store, uint64_t index, uint64_t rise)
{
    if (store->tree.has_level_13) {
        dtkv_versions_skip_lost (&store->tree, index - rise - 1, index);
    }
}

static void s_schedule (dtkv_tree_t *tree)
{
    if (tree->versions) {
        dtkv_versions_schedule_all (tree->versions);
    }
}

// --- snapshots -------------------------------------------------------------------------------------

static void s_format (const dtkv_store_t *store, dtkv_header_t *header)
{
    header->has_versions = s_memory (store) > 0;
    if (dtkv_versions_need_one_tree (store->tree.versions)) {
        dtkv_header_require (header, DTKV_SNAPSHOT_ONE_TREE);
    }
}

static void s_begin_save (dtkv_store_t *store)
{
    if (s_memory (store) > 0) {
        dtkv_rows_snapshot_begin (&store->tree.versions->rows);
    }
}

static bool s_save (dtkv_store_t *store, size_t end, dt_buffer_t *out)
{
    dtkv_versions_t *self = store->tree.versions;
    bool has_more = self && self->rows.snapshot_serial != 0;
    for (size_t looks = 0; has_more && out->bytes + looks * BYTES_PER_LOOK < end; looks++) {
        has_more = dtkv_rows_snapshot_step (&self->rows, DTKV_RECORD_ROW, out);
    }
    return !has_more;
}

static void s_end_save (dtkv_store_t *store)
{
    if (store->tree.versions) {
        dtkv_rows_snapshot_end (&store->tree.versions->rows);
    }
}

// A row is compared only with the one before it, so a check keeps no other.
static int64_t s_load (const dtkv_loading_t *loading, const uint8_t *data, size_t bytes)
{
    if (*data != DTKV_RECORD_ROW) {
        return DTKV_NOT_MINE;
    }
    dtkv_tree_t *tree = &loading->store->tree;
    const int64_t taken = dtkv_versions_restore (tree, data, bytes);
    dtkv_rows_t *rows = &tree->versions->rows;
    if (loading->is_checking && rows->order.nodes > 1) {
        const uint64_t digest = rows->digest;
        dtkv_rows_remove (rows, dtkv_order_at (&rows->order, (dtkv_position_t){0}));
        rows->digest = digest;
        dtkv_rows_deinit (&tree->versions->by_index);
        dtkv_rows_deinit (&tree->versions->renames);
    }
    return taken;
}

static int s_end_load (const dtkv_loading_t *loading)
{
    dtkv_tree_t *tree = &loading->store->tree;
    s_schedule (tree);
    return loading->header->has_versions == (tree->versions != NULL) ? 0 : DT_ERR_CORRUPT;
}

// --- moves -----------------------------------------------------------------------------------------

static const char *s_obstacle (const dtkv_tree_t *tree, const dtkv_path_t *path,
                               const dtkv_mounts_t *enclaves, bool returns)
{
    dtkv_scope_t scope;
    bool has = !returns && dtkv_scope_first (tree->versions, path->data, path->bytes, &scope);
    while (has && dtkv_borders_above (enclaves, DTKV_ENCLAVE, scope.path, scope.path_bytes)) {
        has = dtkv_scope_next (tree->versions, path->bytes, &scope);
    }
    return has ? "keeps versions at the path; if it has a part of the subtree, first move that "
                 "back with --to parent"
               : NULL;
}

// Two scopes cannot be joined in one entry.
static bool s_must_fetch (const dtkv_tree_t *tree, msgpack_slice_t enclave)
{
    dtkv_scope_t scope;
    return dtkv_scope_first (tree->versions, enclave.data, enclave.bytes, &scope) &&
           scope.path_bytes >= enclave.bytes;
}

static void s_end_page (dtkv_stepping_t *stepping, int *code)
{
    (void) code;
    const dtkv_tree_t *tree = stepping->context.tree;
    if (dtkv_stamps_latest (tree->versions) != 0) { // Both groups may write to one log meanwhile.
        dtkv_stepping_move_apart (stepping, tree->group_id);
    }
}

static uint64_t s_moved_bytes (const dtkv_tree_t *tree, const dt_buffer_t *top)
{
    return dtkv_versions_whole_bytes (tree->versions, top);
}

static void s_switched (dtkv_stepping_t *stepping, const dt_buffer_t *top, bool arrives)
{
    dtkv_tree_t *tree = stepping->context.tree;
    const uint64_t index = stepping->context.change.index;
    dtkv_versions_note_switch (tree->versions, top, arrives ? stepping->step.source_index : index);
    if (arrives) {
        dtkv_versions_skip (tree, dtkv_slice_of (top), stepping->step.source_index, index);
    }
}

static const dtkv_hooks_t s_hooks = {
    .admit_mount = s_admit_mount,
    .admit_removal = dtkv_versions_admit_removal,
    .skip = s_skip,
    .admit_move = dtkv_versions_judge_move,
    .begin_page = dtkv_versions_begin_page,
    .obstacle = s_obstacle,
    .must_fetch = s_must_fetch,
    .end_page = s_end_page,
    .discarded = s_schedule,
};

// clang-format off
DTKV_MODULE (versions, {
    .init = NULL, // Its state is NULL until a subtree keeps versions.
    .deinit = s_deinit,
    .check = s_check,
    .digest = s_digest,
    .memory = s_memory,
    .listen = dtkv_versions_listen,
    .next_deadline = s_next_deadline,
    .expire = NULL, // `end_entry` trims, after it has recorded the expired keys.
    .end_entry = s_end_entry,
    .end_session = NULL,
    .revoke = NULL,
    .has_grants = NULL,
    .revive = s_revive,
    .format = s_format,
    .begin_save = s_begin_save,
    .save = s_save,
    .end_save = s_end_save,
    .load = s_load,
    .end_load = s_end_load,
    .export = dtkv_versions_export,
    .end_export = dtkv_versions_end_export,
    .import = dtkv_versions_import,
    .moved_bytes = s_moved_bytes,
    .switched = s_switched,
    .discard = dtkv_versions_move_purge,
    .hooks = &s_hooks,
});
// clang-format on
