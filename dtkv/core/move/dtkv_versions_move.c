#include "dtkv/core/move/dtkv_versions_move.h"

#include "base/dt_assert.h"
#include "base/dt_level.h"
#include "base/dt_planted.h"
#include "dtkv/core/tree/dtkv_helpers.h"
#include "storage/storage_bytes.h"
#include "transport/protocol/msgpack_writer.h"

enum { ID_BYTES = sizeof (uint64_t), END_OF_ROWS = 0 };

static const msgpack_slice_t s_none = {0};

static msgpack_slice_t s_slice (const dt_buffer_t *buffer)
{
    return (msgpack_slice_t){buffer->data, buffer->bytes};
}

// The row of a scope after a key, or the first one if the key is empty. V rows come before W rows.
static const dtkv_row_t *s_row_after (const dtkv_versions_t *versions, const dtkv_scope_t *scope,
                                      msgpack_slice_t key)
{
    if (key.bytes > 0 && key.data[0] == 'W') {
        return dtkv_rows_after (&versions->rows, key, DTKV_WRITE_SCOPE_BYTES);
    }
    const msgpack_slice_t top = {scope->path, scope->path_bytes};
    const dtkv_row_t *row = key.bytes > 0 ? dtkv_rows_after (&versions->rows, key, top.bytes + 2)
                                          : dtkv_versions_seek (versions, top.bytes, top, 0, false);
    if (!row) {
        dt_buffer_t first = {0};
        row = dtkv_rows_from (&versions->rows, dtkv_write_key (&first, scope, UINT64_MAX, s_none),
                              DTKV_WRITE_SCOPE_BYTES);
        dt_buffer_deinit (&first);
    }
    return row;
}

// --- the source's leader ---------------------------------------------------------------------------

static msgpack_slice_t s_changed_key (dtkv_versions_export_t *self, const dtkv_scope_t *scope,
                                      msgpack_slice_t key)
{
    dtkv_buffer_set (&self->key, (const uint8_t *) &scope->id, ID_BYTES);
    dt_buffer_append (&self->key, key.data, key.bytes);
    return s_slice (&self->key);
}

static void s_observe (void *context, const dtkv_scope_t *scope, msgpack_slice_t key, bool removes)
{
    dtkv_versions_export_t *self = context;
    if (!dtkv_path_is_below (scope->path, scope->path_bytes, self->top->data, self->top->bytes)) {
        return;
    }
    if (!dtkv_rows_get (&self->changed, s_changed_key (self, scope, s_none))) {
        dtkv_rows_put (&self->changed, s_slice (&self->key),
                       (dtkv_row_value_t){.data = {scope->path, scope->path_bytes}});
    }
    if (key.bytes == 0) {
        self->is_overrun |= removes;
        return;
    }
    const dtkv_row_t *noted = dtkv_rows_get (&self->changed, s_changed_key (self, scope, key));
    if (!noted) {
        const uint64_t may_be_sent = dtkv_rows_get (&self->versions->rows, key) != NULL;
        dtkv_rows_put (&self->changed, s_slice (&self->key),
                       (dtkv_row_value_t){&may_be_sent, 1, {0}});
    } else if (removes && !dtkv_row_word (noted, 0)) {
        dtkv_rows_remove (&self->changed, noted);
    }
}

// Go on with this scope, if there is one.
static void s_scan_next (dtkv_versions_export_t *self, bool exists, const dtkv_scope_t *scope)
{
    self->is_scanning = exists;
    dt_buffer_clear (&self->passed);
    if (exists) {
        dt_assert (scope->path_bytes >= self->top->bytes);
        dtkv_buffer_set (&self->scope, scope->path, scope->path_bytes);
    }
}

void dtkv_versions_export_follow (dtkv_versions_export_t *self, const dtkv_mover_t *mover,
                                  const dt_buffer_t *top)
{
    dtkv_versions_t *versions = mover->tree->versions;
    if (self->versions || !versions) {
        return;
    }
    self->versions = versions;
    self->top = top;
    self->begun_index = *mover->applied_index;
    versions->observe = dt_planted (DT_PLANTED_SUBTREE_CHANGES_UNTRACKED) ? NULL : s_observe;
    versions->observe_context = self;
    dtkv_scope_t scope;
    s_scan_next (self, dtkv_scope_first (versions, top->data, top->bytes, &scope), &scope);
}

void dtkv_versions_export_deinit (dtkv_versions_export_t *self)
{
    if (self->versions) {
        self->versions->observe = NULL;
    }
    dtkv_rows_deinit (&self->changed);
    dt_buffer_deinit (&self->scope);
    dt_buffer_deinit (&self->passed);
    dt_buffer_deinit (&self->key);
}

static void s_write_bin (dt_buffer_t *out, msgpack_slice_t bytes)
{
    msgpack_write_bin (out, bytes.bytes > 0 ? bytes.data : (const uint8_t *) "",
                       (uint32_t) bytes.bytes);
}

// Load the scope at a path, and begin its record.
static void s_write_scope (dtkv_versions_export_t *self, msgpack_slice_t path, dtkv_scope_t *scope,
                           dt_buffer_t *out)
{
    const bool exists = dtkv_scope_first (self->versions, path.data, path.bytes, scope);
    dt_assert (exists && scope->path_bytes == path.bytes);
    const dtkv_row_t *cursor =
        dtkv_rows_get (&self->versions->rows, dtkv_cursor_key (&self->key, scope));
    msgpack_write_uint (out, DTKV_RECORD_ROW);
    s_write_bin (out, path);
    msgpack_write_uint (out, scope->count);
    msgpack_write_uint (out, scope->keep_ms);
    msgpack_write_uint (out, scope->oldest_index);
    msgpack_write_uint (out, scope->versions);
    s_write_bin (out, cursor ? dtkv_row_data (cursor, 0) : s_none);
}

// Send the row with a key as it is now, which may be absent. It then no longer counts as changed.
static void s_write_row (dtkv_versions_export_t *self, const dtkv_scope_t *scope,
                         msgpack_slice_t key, dt_buffer_t *out)
{
    const dtkv_row_t *row = dtkv_rows_get (&self->versions->rows, key);
    dtkv_row_t *absent = row ? NULL : dtkv_node_new_value (key.data, key.bytes, NULL, 0);
    const dtkv_row_t *shown = row ? row : absent;
    msgpack_write_uint (out, key.data[0]);
    msgpack_write_uint (out, dtkv_versions_row_index (shown));
    s_write_bin (out, dtkv_versions_row_path (shown, &self->key));
    msgpack_write_bool (out, row != NULL);
    s_write_bin (out, dtkv_row_data (shown, 0));
    dtkv_node_destroy (&absent);
    dtkv_rows_remove (&self->changed,
                      dtkv_rows_get (&self->changed, s_changed_key (self, scope, key)));
}

static void s_scan (dtkv_versions_export_t *self, size_t bytes_max, dt_buffer_t *out)
{
    dtkv_scope_t scope;
    s_write_scope (self, s_slice (&self->scope), &scope, out);
    const dtkv_row_t *row = s_row_after (self->versions, &scope, s_slice (&self->passed));
    for (bool has_room = true; row && has_room; has_room = out->bytes < bytes_max) {
        const msgpack_slice_t key = dtkv_row_key (row);
        s_write_row (self, &scope, key, out);
        dtkv_buffer_set (&self->passed, key.data, key.bytes);
        // The pass must not chase a key that is written faster than its versions are sent.
        if (key.data[0] == 'V' && dtkv_versions_row_index (row) > self->begun_index) {
            dtkv_version_key (&self->passed, dtkv_versions_row_path (row, &self->key), UINT64_MAX);
        }
        row = s_row_after (self->versions, &scope, s_slice (&self->passed));
    }
    msgpack_write_uint (out, END_OF_ROWS);
    if (!row) {
        s_scan_next (self, dtkv_scope_next (self->versions, self->top->bytes, &scope), &scope);
    }
}

// A scope stays among the changes until its last row is sent, so its latest figures are sent too.
static void s_send_changed (dtkv_versions_export_t *self, size_t bytes_max, dt_buffer_t *out)
{
    const dtkv_row_t *head = dtkv_rows_after (&self->changed, s_none, 0);
    const msgpack_slice_t id = dtkv_row_key (head);
    dt_assert (id.bytes == ID_BYTES);
    dtkv_scope_t scope;
    s_write_scope (self, dtkv_row_data (head, 0), &scope, out);
    const dtkv_row_t *noted = dtkv_rows_after (&self->changed, id, ID_BYTES);
    for (bool has_room = true; noted && has_room; has_room = out->bytes < bytes_max) {
        const msgpack_slice_t key = dtkv_row_key (noted);
        s_write_row (self, &scope, (msgpack_slice_t){key.data + ID_BYTES, key.bytes - ID_BYTES},
                     out);
        noted = dtkv_rows_after (&self->changed, id, ID_BYTES);
    }
    msgpack_write_uint (out, END_OF_ROWS);
    if (!noted) {
        dtkv_rows_remove (&self->changed, head);
    }
}

void dtkv_versions_export_fill (dtkv_versions_export_t *self, size_t bytes_max, dt_buffer_t *out)
{
    dt_assert (!self->is_overrun);
    while (self->is_scanning && out->bytes < bytes_max) {
        s_scan (self, bytes_max, out);
    }
    while (self->changed.order.nodes > 0 && out->bytes < bytes_max) {
        s_send_changed (self, bytes_max, out);
    }
}

// --- the target ------------------------------------------------------------------------------------

// Find or make the hidden scope at a path. Returns 0 or the step's result code.
static int s_open_scope (dtkv_stepping_t *stepping, msgpack_slice_t bytes, dtkv_scope_t *scope)
{
    const dtkv_tree_t *tree = stepping->mover->tree;
    dtkv_path_t path;
    if (bytes.bytes > DTKV_SCOPE_PATH_BYTES_MAX || !dtkv_stepping_path (&path, bytes) ||
        !dtkv_path_is_below (path.data, path.bytes, tree->hidden.path.data,
                             tree->hidden.path.bytes)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    if (dtkv_scope_first_stored (tree->versions, path.data, path.bytes, scope)) {
        return scope->path_bytes == path.bytes ? 0 : DTKV_CLIENT_REQ_ERROR;
    }
    if (dtkv_versions_count_scopes (tree) >= DTKV_SCOPES_MAX) {
        return dtkv_refuse (stepping->context.why, DTKV_BAD_CHANGE,
                            "the target would have more than %d subtrees that keep versions",
                            DTKV_SCOPES_MAX);
    }
    // The source's id may be in use here. This uses up an index, so no other scope can get the same.
    *scope = (dtkv_scope_t){.id = stepping->context.change.index, .path_bytes = path.bytes};
    memcpy (scope->path, path.data, path.bytes);
    dtkv_stepping_exceed (stepping, scope->id);
    return 0;
}

// Make a write as old in this group's time as it is in the source's. The source's clock was read before
// the page travelled, so the write cannot expire early. False if the row is malformed.
static bool s_put_write (const dtkv_stepping_t *stepping, dtkv_scope_t *scope, msgpack_slice_t key,
                         msgpack_slice_t value)
{
    uint64_t words[DTKV_WRITE_WORDS];
    if (value.bytes < sizeof words) {
        return false;
    }
    for (size_t i = 0; i < DTKV_WRITE_WORDS; i++) {
        words[i] = bytes_get_u64 (value.data + i * sizeof *words);
    }
    words[DTKV_WRITE_CLUSTER_MS] += stepping->context.now_ms - stepping->step.source_ms;
    const msgpack_slice_t text = {value.data + sizeof words, value.bytes - sizeof words};
    if (words[DTKV_WRITE_NAME_BYTES] > text.bytes) {
        return false;
    }
    dtkv_scope_put (stepping->mover->tree->versions, scope, key,
                    (dtkv_row_value_t){words, DTKV_WRITE_WORDS, text});
    return true;
}

// Returns false at the end of the record, or if it is malformed, which fails the cursor.
static bool s_take_row (const dtkv_stepping_t *stepping, dtkv_scope_t *scope,
                        msgpack_cursor_t *cursor, dt_buffer_t *buffer)
{
    dtkv_versions_t *versions = stepping->mover->tree->versions;
    const uint64_t kind = msgpack_cursor_uint (cursor);
    if (kind == END_OF_ROWS) {
        return false;
    }
    const uint64_t index = msgpack_cursor_uint_max (cursor, stepping->step.source_index);
    const msgpack_slice_t path = msgpack_cursor_bytes (cursor);
    const bool exists = msgpack_cursor_bool (cursor);
    const msgpack_slice_t value = msgpack_cursor_bytes (cursor);
    const bool is_write = kind == 'W' && path.bytes == 0;
    dtkv_require (cursor, (kind == 'V' || kind == 'W') && index > 0);
    dtkv_require (cursor, path.bytes < UINT16_MAX - DTKV_WRITE_KEY_BYTES &&
                              value.bytes <= DTKV_VALUE_BYTES_CEILING);
    dtkv_require (cursor, is_write || dtkv_path_is_below (path.data, path.bytes, scope->path,
                                                          scope->path_bytes));
    if (cursor->rc != 0) {
        return false;
    }
    const msgpack_slice_t key = kind == 'V' ? dtkv_version_key (buffer, path, index)
                                            : dtkv_write_key (buffer, scope, index, path);
    if (!exists) {
        dtkv_scope_remove (versions, scope, dtkv_rows_get (&versions->rows, key));
    } else if (is_write) {
        dtkv_require (cursor, s_put_write (stepping, scope, key, value));
    } else {
        dtkv_scope_put (versions, scope, key, (dtkv_row_value_t){.data = value});
    }
    return cursor->rc == 0;
}

int dtkv_versions_move_take (dtkv_stepping_t *stepping, msgpack_slice_t *rest)
{
    if (!stepping->mover->agreed->has_corrections) {
        // Members that run 0.3.0 refuse the record with the same code.
        return dtkv_refuse (stepping->context.why, DTKV_CLIENT_REQ_ERROR,
                            "the subtree keeps versions, but the target is below feature level %d; "
                            "run dtctl level raise",
                            DT_LEVEL_CORRECTIONS);
    }
    msgpack_cursor_t cursor = dtkv_cursor_of (rest->data + 1, rest->bytes - 1);
    dtkv_scope_t scope;
    const int code = s_open_scope (stepping, msgpack_cursor_bytes (&cursor), &scope);
    if (code != 0) {
        return code;
    }
    scope.count = msgpack_cursor_uint_max (&cursor, DTKV_VERSIONS_COUNT_MAX);
    scope.keep_ms = msgpack_cursor_uint_max (&cursor, DTKV_TTL_MS_MAX);
    scope.oldest_index = msgpack_cursor_uint_max (&cursor, stepping->step.source_index);
    scope.versions = msgpack_cursor_uint (&cursor);
    const msgpack_slice_t trimming = msgpack_cursor_bytes (&cursor);
    if (cursor.rc != 0 || trimming.bytes > DTKV_VALUE_BYTES_CEILING) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    dtkv_versions_t *versions = dtkv_versions_of (stepping->mover->tree);
    dt_buffer_t key = {0};
    dtkv_rows_remove (&versions->rows,
                      dtkv_rows_get (&versions->rows, dtkv_cursor_key (&key, &scope)));
    if (trimming.bytes > 0 && scope.count > 0) {
        dtkv_rows_put (&versions->rows, s_slice (&key), (dtkv_row_value_t){.data = trimming});
    }
    while (s_take_row (stepping, &scope, &cursor, &key)) {
    }
    dt_buffer_deinit (&key);
    dtkv_scope_store (versions, &scope); // Also after a fault, so that each row has its scope.
    const size_t left = cursor.rc == 0 ? msgpack_cursor_left (&cursor) : 0;
    *rest = (msgpack_slice_t){rest->data + rest->bytes - left, left};
    return cursor.rc == 0 ? 0 : DTKV_CLIENT_REQ_ERROR;
}

// --- leftovers -------------------------------------------------------------------------------------

void dtkv_versions_move_purge (dtkv_tree_t *tree, uint64_t *budget)
{
    dtkv_versions_t *versions = tree->versions;
    const dt_buffer_t *top = &tree->hidden.path;
    dtkv_scope_t scope;
    while (*budget > 0 && dtkv_scope_first_stored (versions, top->data, top->bytes, &scope)) {
        dt_assert (scope.path_bytes >= top->bytes);
        const dtkv_row_t *row;
        for (--*budget; (row = s_row_after (versions, &scope, s_none)) && *budget > 0; --*budget) {
            dtkv_scope_remove (versions, &scope, row);
        }
        // A scope that is off goes with its last byte.
        scope.count = scope.keep_ms = 0;
        scope.bytes = row ? scope.bytes : 0;
        dtkv_versions_recount (versions, &scope);
        dtkv_scope_store (versions, &scope);
    }
}
