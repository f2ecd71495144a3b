// dtkv_versions_skips - the ranges of indexes that a scope has skipped, which belong to other groups
// or to lost writes.
//
// The node's list of jumps (dtkv_switches.h) ends with its history, but kept versions last longer.

#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "transport/protocol/protocol_index.h"

enum { SKIPS_MAX = 32 }; // Of one scope. It decides results, so it is a part of the state machine.

static msgpack_slice_t s_key (dt_buffer_t *key, const dtkv_scope_t *scope, uint64_t next)
{
    const msgpack_slice_t made = dtkv_write_key (key, scope, next, (msgpack_slice_t){0});
    key->data[0] = 'K';
    return made;
}

const dtkv_row_t *dtkv_scope_next_skip (const dtkv_versions_t *self, const dtkv_scope_t *scope,
                                        const dtkv_row_t *skip)
{
    dt_buffer_t key = {0};
    skip =
        dtkv_rows_after (&self->rows, skip ? dtkv_row_key (skip) : s_key (&key, scope, UINT64_MAX),
                         DTKV_WRITE_SCOPE_BYTES);
    dt_buffer_deinit (&key);
    return skip;
}

void dtkv_scope_drop_skips (dtkv_versions_t *self, const dtkv_scope_t *scope, uint32_t kept)
{
    const dtkv_row_t *last = NULL;
    for (const dtkv_row_t *skip; (skip = dtkv_scope_next_skip (self, scope, last));) {
        if (kept > 0) {
            kept--;
            last = skip;
        } else {
            dtkv_rows_remove (&self->rows, skip);
        }
    }
}

void dtkv_scope_skip (dtkv_versions_t *self, const dtkv_scope_t *scope, uint64_t last,
                      uint64_t next)
{
    if (next > last && next - last >= PROTOCOL_INDEX_DISTANCE / 16) {
        dt_buffer_t key = {0};
        dtkv_rows_put (&self->rows, s_key (&key, scope, next), (dtkv_row_value_t){&last, 1, {0}});
        dt_buffer_deinit (&key);
        dtkv_scope_drop_skips (self, scope, SKIPS_MAX);
    }
}

static void s_skip_all (dtkv_versions_t *self, msgpack_slice_t path, uint64_t last, uint64_t next)
{
    dtkv_scope_t scope;
    for (bool has = dtkv_scope_first (self, path.data, path.bytes, &scope); has;
         has = dtkv_scope_next (self, path.bytes, &scope)) {
        if (!dtkv_scope_has_stamps (&scope)) {
            dtkv_scope_skip (self, &scope, last, next);
        }
    }
}

void dtkv_versions_skip (dtkv_tree_t *tree, msgpack_slice_t path, uint64_t last, uint64_t next)
{
    if (tree->has_shares) {
        s_skip_all (tree->versions, path, last, next);
    }
}

void dtkv_versions_skip_lost (dtkv_tree_t *tree, uint64_t last, uint64_t next)
{
    s_skip_all (tree->versions, (msgpack_slice_t){0}, last, next);
}

// Clients get the state before an entry by subtracting 1, so the index before `next` is not foreign.
bool dtkv_scope_has_skipped (const dtkv_versions_t *self, const dtkv_scope_t *scope, uint64_t index)
{
    dt_buffer_t key = {0};
    const dtkv_row_t *skip =
        dtkv_rows_before (&self->rows, s_key (&key, scope, index + 1), DTKV_WRITE_SCOPE_BYTES);
    dt_buffer_deinit (&key);
    return skip && index < UINT64_MAX && dtkv_row_word (skip, 0) < index;
}
