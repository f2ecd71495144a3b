// The row of moves in the table of modules.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/migration/dtkv_export.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "raft/session/dtkv_helpers.h"

static void s_init (dtkv_store_t *store, const dtkv_store_options_t *options)
{
    dtkv_migration_t *self = store->tree.migration = dt_zalloc (1, sizeof *self);
    self->mover = dt_malloc (sizeof *self->mover);
    *self->mover = (dtkv_mover_t){
        .tree = &store->tree,
        .sessions = &store->sessions,
        .limits = &store->limits,
        .agreed = &store->agreed,
        .cluster_time_ms = &store->cluster_time_ms,
        .applied_index = &store->applied_index,
        .why = store->why,
        .store = store,
        .on_migration = options->on_migration,
        .migration_argument = options->migration_argument,
    };
}

dtkv_mover_t *dtkv_store_mover (dtkv_store_t *self)
{
    return self->tree.migration->mover;
}

static void s_deinit (dtkv_store_t *store)
{
    dtkv_mover_t *mover = dtkv_store_mover (store);
    if (mover->needs_leader) {
        dtkv_mover_tell_migrator (mover, -1);
    }
    dtkv_export_free (mover);
    dt_buffer_deinit (&mover->unidentified);
    free (mover);
    dtkv_migration_deinit (store->tree.migration);
    free (store->tree.migration);
}

static void s_check (const dtkv_store_t *store)
{
    dt_assert (dtkv_migration_is_sound (&store->tree));
    dt_assert (store->tree.migration->is_used || store->tree.index_offset == 0);
}

static uint64_t s_digest (const dtkv_store_t *store)
{
    dt_buffer_t encoded = {0};
    dtkv_migration_write (&store->tree, &encoded);
    const uint64_t digest = encoded.bytes > 0 ? dt_hash64 (encoded.data, encoded.bytes, 1) : 0;
    dt_buffer_deinit (&encoded);
    return digest;
}

static void s_next_deadline (const dtkv_store_t *store, uint64_t *due_ms)
{
    if (store->tree.migration->purge_ms != 0) {
        *due_ms = dtkv_least (*due_ms, store->tree.migration->purge_ms);
    }
}

static bool s_apply (dtkv_store_t *store, const dt_entry_t *entry, dt_buffer_t *body, int *code)
{
    if (entry->operation != DTKV_STEP) {
        return false;
    }
    *code = dtkv_migrate_step (dtkv_store_mover (store), entry, body);
    return true;
}

static int s_admit (dtkv_store_t *store, const dt_entry_t *entry, const dtkv_request_t *request)
{
    const dtkv_migration_t *self = store->tree.migration;
    return self->is_used ? dtkv_migrate_admit (self->mover, entry, request) : 0;
}

// A review leaves frozen and hidden nodes alone, so another one follows when they no longer are.
static void s_end_entry (dtkv_store_t *store, const dt_entry_t *entry)
{
    const dtkv_migration_t *self = store->tree.migration;
    if (self->is_used) {
        const bool was_frozen = self->mover->was_frozen;
        dtkv_migrate_settle (self->mover, entry);
        store->tree.needs_review |= self->switch_index == store->applied_index ||
                                    (was_frozen && !dtkv_migration_is_frozen (self));
    }
}

static void s_end_review (dtkv_store_t *store, const dt_entry_t *entry)
{
    (void) entry;
    if (store->tree.migration->is_used) {
        dtkv_migrate_settle (dtkv_store_mover (store), NULL);
    }
}

// The format has the store's index offset in this module's head.
static void s_skip (dtkv_tree_t *tree, uint64_t last, uint64_t next)
{
    tree->migration->is_used |= next != last;
}

static void s_revive (dtkv_store_t *store, uint64_t index, uint64_t rise)
{
    s_skip (&store->tree, index - rise, index);
}

static void s_format (const dtkv_store_t *store, dtkv_header_t *header)
{
    // dtctl 0.3.0 looks like a supported client, but its backup could split a transaction across groups.
    // It refuses this format.
    if (store->tree.mounts.count > 0 || store->tree.mounts.border_bytes > 0 ||
        store->tree.migration->line.bytes > 0) {
        dtkv_header_require (header, DTKV_SNAPSHOT_ONE_TREE);
    }
}

static void s_write_head (const dtkv_store_t *store, dt_buffer_t *out)
{
    dtkv_migration_write (&store->tree, out);
}

static uint64_t s_head_bytes_max (const dtkv_header_t *header)
{
    (void) header;
    return DTKV_MIGRATION_BYTES_MAX;
}

// It is the last head, and takes all that is left.
static int s_read_head (const dtkv_loading_t *loading, msgpack_slice_t *rest)
{
    dtkv_tree_t *tree = &loading->store->tree;
    const bool is_sound = dtkv_migration_read (tree, *rest);
    rest->bytes = 0;
    return is_sound && tree->index_offset <= loading->header->applied_index ? 0 : DT_ERR_CORRUPT;
}

static bool s_needs_node (dtkv_tree_t *tree, const dtkv_node_t *node, const dt_buffer_t *path)
{
    (void) node;
    const dt_buffer_t *departing = &tree->migration->departure.path;
    return dtkv_bytes_compare (path->data, path->bytes, departing->data, departing->bytes) == 0;
}

static int s_end_load (const dtkv_loading_t *loading)
{
    const dtkv_tree_t *tree = &loading->store->tree;
    for (const dtkv_session_t *session = dtkv_sessions_behind (tree->sessions, 0); session;
         session = dtkv_sessions_next (session)) {
        if (session->identity && !tree->migration->is_used) {
            return DT_ERR_CORRUPT;
        }
    }
    return dtkv_migration_is_sound (tree) ? 0 : DT_ERR_CORRUPT;
}

static void s_start (dtkv_store_t *store)
{
    dtkv_store_mover (store)->restored_index = store->applied_index;
    dtkv_migrate_settle (dtkv_store_mover (store), NULL);
}

static const dtkv_hooks_t s_hooks = {
    .apply = s_apply,
    .admit = s_admit,
    .skip = s_skip,
    .end_review = s_end_review,
    .write_head = s_write_head,
    .head_bytes_max = s_head_bytes_max,
    .read_head = s_read_head,
    .needs_node = s_needs_node,
    .start = s_start,
};

// clang-format off
DTKV_MODULE (migration, {
    .init = s_init,
    .deinit = s_deinit,
    .check = s_check,
    .digest = s_digest,
    .memory = NULL, // The tree counts the hidden subtree.
    .listen = NULL,
    .next_deadline = s_next_deadline,
    .expire = NULL, // `end_entry` deletes leftovers and ends a freeze.
    .end_entry = s_end_entry,
    .end_session = NULL,
    .revoke = NULL,
    .has_grants = NULL,
    .revive = s_revive,
    .format = s_format,
    .begin_save = NULL, // All of its state is in its head.
    .save = NULL,
    .end_save = NULL,
    .load = NULL,
    .end_load = s_end_load,
    .export = NULL, // It calls these duties of the others.
    .end_export = NULL,
    .import = NULL,
    .moved_bytes = NULL,
    .switched = NULL,
    .discard = NULL,
    .hooks = &s_hooks,
});
// clang-format on
