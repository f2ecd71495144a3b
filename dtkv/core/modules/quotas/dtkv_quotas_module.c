// The row of quotas in the table of modules.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/quotas/dtkv_exchange.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "raft/session/dtkv_helpers.h"

static void s_init (dtkv_store_t *store, const dtkv_store_options_t *options)
{
    dtkv_quotas_t *self = store->tree.quotas = dt_zalloc (1, sizeof *self);
    self->on_spans = options->on_spans;
    self->spans_argument = options->spans_argument;
}

static void s_deinit (dtkv_store_t *store)
{
    dtkv_quotas_t *self = store->tree.quotas;
    if (self->on_spans && self->spans) {
        self->on_spans (self->spans_argument, false);
    }
    dtkv_quotas_deinit (self);
    free (self);
}

static void s_check (const dtkv_store_t *store)
{
    dtkv_quotas_check (&store->tree);
}

static uint64_t s_digest (const dtkv_store_t *store)
{
    return dtkv_links_digest (&store->tree.quotas->remotes);
}

static uint64_t s_memory (const dtkv_store_t *store)
{
    return store->tree.quotas->memory + store->tree.quotas->remotes.memory;
}

uint32_t dtkv_store_quotas_near (const dtkv_store_t *self)
{
    return dtkv_quotas_near (self->tree.quotas, &self->tree);
}

static bool s_apply (dtkv_store_t *store, const dt_entry_t *entry, dt_buffer_t *body, int *code)
{
    if (entry->operation != DTKV_REMOTE_SET || !store->agreed.quotas) {
        return false;
    }
    const msgpack_slice_t payload = {entry->payload, entry->payload_bytes};
    const bool is_valid = dtkv_exchange_apply (&store->tree, payload, store->agreed.has_level_11);
    *code = dtkv_answer_nil (body, is_valid ? DTKV_SUCCESS : DTKV_CLIENT_REQ_ERROR);
    return true;
}

static __attribute__ ((noinline)) void s_renew (dtkv_tree_t *tree)
{
    const dtkv_quotas_t *self = tree->quotas;
    const bool spanned = self->spans;
    dtkv_quotas_renew (tree);
    dt_assert (self->built_from == tree->quota_changes);
    dt_assert (self->touched.bytes == 0);
    dt_assert (self->own_count <= self->count);
    dt_assert (self->near <= self->own_count);
    if (self->on_spans && self->spans != spanned) {
        self->on_spans (self->spans_argument, self->spans);
    }
}

// A quota holds from the entry after the one that sets it.
static void s_after_entry (dtkv_store_t *store)
{
    const dtkv_quotas_t *self = store->tree.quotas;
    if ((self->built_from != store->tree.quota_changes || self->is_backlogged) &&
        store->agreed.quotas) {
        s_renew (&store->tree);
    }
}

// Quotas on messages came with the same level as large removals.
static void s_follow_level (dtkv_store_t *store)
{
    dtkv_quotas_follow (&store->tree, store->agreed.quotas, store->agreed.large_removals);
    s_after_entry (store);
}

static void s_format (const dtkv_store_t *store, dtkv_header_t *header)
{
    header->remotes_bytes = store->tree.quotas->remotes.bytes;
}

static void s_write_head (const dtkv_store_t *store, dt_buffer_t *out)
{
    const size_t start = out->bytes;
    dtkv_links_write (&store->tree.quotas->remotes, out);
    dt_assert (out->bytes - start == store->tree.quotas->remotes.bytes); // As the header says.
}

static uint64_t s_head_bytes_max (const dtkv_header_t *header)
{
    return header->agreed.quotas ? dtkv_least (header->remotes_bytes, DTKV_LINKS_BYTES_MAX) : 0;
}

// It is the first head.
static int s_read_head (const dtkv_loading_t *loading, msgpack_slice_t *rest)
{
    const size_t bytes = loading->header->remotes_bytes;
    dtkv_remotes_t remotes = {0};
    if (bytes > s_head_bytes_max (loading->header) ||
        !dtkv_remotes_read (&remotes, rest->data, bytes)) {
        return DT_ERR_CORRUPT;
    }
    dtkv_quotas_record (&loading->store->tree, &remotes, false);
    dtkv_remotes_deinit (&remotes);
    *rest = (msgpack_slice_t){rest->data + bytes, rest->bytes - bytes};
    return 0;
}

static bool s_needs_node (dtkv_tree_t *tree, const dtkv_node_t *node, const dt_buffer_t *path)
{
    (void) tree;
    (void) node;
    return dtkv_path_is_below (path->data, path->bytes, (const uint8_t *) PROTOCOL_QUOTA_PATH,
                               sizeof PROTOCOL_QUOTA_PATH - 1);
}

static const dtkv_hooks_t s_hooks = {
    .follow_level = s_follow_level,
    .apply = s_apply,
    .after_entry = s_after_entry,
    .write_head = s_write_head,
    .head_bytes_max = s_head_bytes_max,
    .read_head = s_read_head,
    .needs_node = s_needs_node,
};

// clang-format off
DTKV_MODULE (quotas, {
    .init = s_init,
    .deinit = s_deinit,
    .check = s_check,
    .digest = s_digest,
    .memory = s_memory,
    .listen = NULL, // The tree tells it directly, also of what is loaded or undone.
    .next_deadline = NULL,
    .expire = NULL,
    .end_entry = NULL,
    .end_session = NULL,
    .revoke = NULL,
    .has_grants = NULL,
    .revive = NULL,
    .format = s_format,
    .begin_save = NULL, // Quotas are keys, and the rest is in its head.
    .save = NULL,
    .end_save = NULL,
    .load = NULL,
    .end_load = NULL,
    .export = NULL, // The step ATTACH carries their keys.
    .end_export = NULL,
    .import = NULL,
    .moved_bytes = NULL,
    .switched = NULL,
    .discard = NULL,
    .hooks = &s_hooks,
});
// clang-format on
