// The row of transactions across groups in the table of modules.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/cross/dtkv_crossing.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"

static void s_init (dtkv_store_t *store, const dtkv_store_options_t *options)
{
    dtkv_cross_t *self = store->tree.cross = dt_zalloc (1, sizeof *self);
    self->on_holds = options->on_holds;
    self->holds_argument = options->holds_argument;
}

static void s_deinit (dtkv_store_t *store)
{
    dtkv_cross_t *self = store->tree.cross;
    if (self->has_reported_holds) {
        self->on_holds (self->holds_argument, -1);
    }
    dtkv_crossing_drop_spares (store);
    dtkv_holds_deinit (&self->holds);
    free (self);
}

static void s_check (const dtkv_store_t *store)
{
    dtkv_holds_check (&store->tree.cross->holds);
    dt_assert (!store->tree.cross->crossing);
}

static uint64_t s_digest (const dtkv_store_t *store)
{
    return dtkv_holds_digest (&store->tree.cross->holds);
}

static uint64_t s_memory (const dtkv_store_t *store)
{
    return store->tree.cross->holds.memory;
}

static int s_admit (dtkv_store_t *store, const dt_entry_t *entry, const dtkv_request_t *request)
{
    return store->tree.cross->holds.granted > 0
               ? dtkv_store_check_holds (store, entry->operation, request)
               : 0;
}

// The freeze lets no new transaction in, so those that hold the subtree end soon.
static int s_admit_switch (dtkv_stepping_t *stepping)
{
    const dtkv_tree_t *tree = stepping->context.tree;
    const bool is_held =
        stepping->step.kind == DTKV_STEP_SWITCH &&
        dtkv_holds_against (&tree->cross->holds, dtkv_slice_of (&tree->migration->departure.path),
                            true, DTKV_HOLD_GRANTED);
    return is_held && !dt_planted (DT_PLANTED_CROSS_SWITCH_IGNORES) ? DTKV_NOT_FOUND : 0;
}

static void s_format (const dtkv_store_t *store, dtkv_header_t *header)
{
    if (!dtkv_holds_is_empty (&store->tree.cross->holds)) {
        dtkv_header_require (header, DTKV_SNAPSHOT_ONE_TREE);
    }
}

static void s_write_head (const dtkv_store_t *store, dt_buffer_t *out)
{
    dtkv_holds_write (&store->tree.cross->holds, out);
}

static uint64_t s_head_bytes_max (const dtkv_header_t *header)
{
    return dtkv_header_is_one_tree (header) ? DTKV_HOLDS_ENCODED_MAX : 0;
}

static int s_read_head (const dtkv_loading_t *loading, msgpack_slice_t *rest)
{
    const dtkv_header_t *header = loading->header;
    const bool is_sound =
        !dtkv_header_is_one_tree (header) ||
        dtkv_holds_read (&loading->store->tree.cross->holds, rest, header->applied_index);
    return is_sound ? 0 : DT_ERR_CORRUPT;
}

static void s_start (dtkv_store_t *store)
{
    dtkv_cross_t *self = store->tree.cross;
    if (dt_planted (DT_PLANTED_CROSS_HOLDS_UNSAVED)) {
        dtkv_holds_deinit (&self->holds);
    }
    self->holds.written_position = dtkv_store_log_index (store);
    dtkv_crossing_report_holds (self);
}

static const dtkv_hooks_t s_hooks = {
    .wrap = dtkv_crossing_wrap,
    .admit = s_admit,
    .write_head = s_write_head,
    .head_bytes_max = s_head_bytes_max,
    .read_head = s_read_head,
    .start = s_start,
    .admit_switch = s_admit_switch,
};

// clang-format off
DTKV_MODULE (cross, {
    .init = s_init,
    .deinit = s_deinit,
    .check = s_check,
    .digest = s_digest,
    .memory = s_memory,
    .listen = NULL,
    .next_deadline = NULL, // A hold never expires. Only its home knows the result.
    .expire = NULL,
    .end_entry = NULL,
    .end_session = NULL, // A session with held keys ends later (dtkv_claims.h).
    .revoke = NULL, // A vote is a promise. Its commit brings a review.
    .has_grants = NULL,
    .revive = NULL,
    .format = s_format,
    .begin_save = NULL, // All of its state is in its head.
    .save = NULL,
    .end_save = NULL,
    .load = NULL,
    .end_load = NULL,
    .export = NULL, // The switch waits until nothing in the subtree is held.
    .end_export = NULL,
    .import = NULL,
    .moved_bytes = NULL,
    .switched = NULL,
    .discard = NULL,
    .hooks = &s_hooks,
});
// clang-format on
