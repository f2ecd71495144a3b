// dtkv_versions_renames - the renames among the kept changes, by which masks and erasures follow a key.
//
// They are few, so they have an index. Each of its rows has the key of the version, the kind of the state
// afterwards, and the other path. It is derived from the W rows, and is not replicated.

#include "dtkv/core/modules/versions/dtkv_versions_ops.h"
#include "dtkv/core/ops/dtkv_page.h"
#include "raft/session/dtkv_cost.h"

void dtkv_versions_index_rename (dtkv_versions_t *self, const dtkv_row_t *row, bool is_added)
{
    const msgpack_slice_t other = dtkv_row_data (row, DTKV_CHANGE_WORDS);
    if (*dtkv_node_name (row) != 'W' || row->name_bytes <= DTKV_WRITE_KEY_BYTES + 1 ||
        other.bytes == 0) {
        return;
    }
    dt_buffer_t path = {}, buffer = {};
    const msgpack_slice_t key = dtkv_version_key (&buffer, dtkv_versions_row_path (row, &path),
                                                  dtkv_versions_row_index (row));
    const uint64_t kind = dtkv_row_word (row, DTKV_CHANGE_KIND);
    if (is_added) {
        dtkv_rows_put (&self->renames, key, (dtkv_row_value_t){&kind, 1, other});
    } else {
        dtkv_rows_remove (&self->renames, dtkv_rows_get (&self->renames, key));
    }
    dt_buffer_deinit (&path);
    dt_buffer_deinit (&buffer);
}

static bool s_is_shown (const dtkv_versions_t *self, const dtkv_since_t *since,
                        msgpack_slice_t path, uint64_t stamp)
{
    dtkv_scope_t scope;
    return dtkv_scope_first (self, path.data, path.bytes, &scope) && dtkv_scope_is_on (&scope) &&
           !dtkv_versions_is_away (self, path) &&
           !dtkv_write_is_hidden (dtkv_scope_write (self, &scope, stamp), since);
}

// [ from, to, whether this group has `to` now ]. A target that the caller may not read is left empty.
static void s_write_item (const dtkv_view_t *view, const dtkv_row_t *row, msgpack_slice_t path,
                          dt_buffer_t *out)
{
    const dtkv_permit_t *permit = view->permit;
    const bool has_left = dtkv_row_word (row, 0) == DTKV_STATE_ABSENT;
    const msgpack_slice_t from = has_left ? path : dtkv_row_data (row, 1);
    const msgpack_slice_t to = has_left ? dtkv_row_data (row, 1) : path;
    const bool may = !permit || dtkv_access_may (permit->access, permit->who, PROTOCOL_RIGHT_READ,
                                                 to.data, to.bytes);
    msgpack_write_array (out, 3);
    msgpack_write_bin (out, from.data, (uint32_t) from.bytes);
    msgpack_write_bin (out, to.data, may ? (uint32_t) to.bytes : 0);
    msgpack_write_bool (out, may && dtkv_tree_find (view->tree, to.data, to.bytes));
}

int dtkv_versions_list_renames (const dtkv_view_t *view, const dtkv_request_t *request,
                                dt_buffer_t *reply)
{
    const dtkv_versions_t *self = view->tree->versions;
    const msgpack_slice_t top = {request->path.data, request->path.bytes};
    const msgpack_slice_t after = request->after.bytes > 0 ? request->after : top;
    if (!dtkv_path_is_below (after.data, after.bytes, top.data, top.bytes)) {
        return dtkv_answer_nil (reply, DTKV_INVALID_CURSOR);
    }
    const dtkv_since_t since = dtkv_view_since (view, request);
    const size_t shared = top.bytes > 0 ? top.bytes + 2 : 1;
    dt_buffer_t key = {}, buffer = {};
    const dtkv_row_t *row =
        self ? dtkv_rows_from (&self->renames,
                               dtkv_version_key (&key, after, request->versions.index), shared)
             : nullptr;
    dtkv_page_t page;
    msgpack_write_array (reply, 4);
    dtkv_page_open (&page, reply, DTKV_VERSIONS_STEP, view->limits->list_bytes_max);
    for (uint32_t i = 0; row && i < DTKV_VERSIONS_STEP; i++) {
        const msgpack_slice_t path = dtkv_versions_row_path (row, &buffer);
        const size_t start = reply->bytes;
        raft_pacer_charge (view->tree->pacer, dtkv_cost_of_item (path.bytes));
        if (s_is_shown (self, &since, path, dtkv_versions_row_index (row))) {
            s_write_item (view, row, path, reply);
            if (!dtkv_page_keep (&page, start)) {
                break;
            }
        }
        row = dtkv_rows_after (&self->renames, dtkv_row_key (row), shared);
    }
    dtkv_page_close (&page);
    const msgpack_slice_t next =
        row ? dtkv_versions_row_path (row, &buffer) : (msgpack_slice_t){top.data, 0};
    msgpack_write_uint (reply, row ? dtkv_versions_row_index (row) : 0);
    msgpack_write_bin (reply, next.data, (uint32_t) next.bytes);
    dtkv_versions_refer (view->tree, &request->path, reply);
    dt_buffer_deinit (&key);
    dt_buffer_deinit (&buffer);
    return DTKV_SUCCESS;
}
