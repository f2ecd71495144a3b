// versions_log: the kept changes at and below a path, newest write first.

#include "dtkv/core/modules/versions/dtkv_splices.h"
#include "dtkv/core/modules/versions/dtkv_versions_ops.h"
#include "dtkv/core/modules/versions/dtkv_versions_order.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_page.h"
#include "transport/protocol/msgpack_writer.h"

typedef struct {
    const dtkv_tree_t *tree;
    dtkv_scope_t scope;
    msgpack_slice_t top; // The request's path.
    dtkv_since_t since;
    bool is_cut; // The log ends at the reader's permission.
    dtkv_page_t page;
    uint64_t index;    // The log continues with the newest write up to this index; 0 at the end.
    uint64_t given;    // PROTOCOL_STAMP_GIVEN if that is a stamp; otherwise 0.
    dt_buffer_t after; // The last path of the write at `index` that was shown; or empty.
    dt_buffer_t key;   // Scratch space.
    dt_buffer_t path;  // Likewise.
} s_log_t;

static void s_write_state (const s_log_t *self, msgpack_slice_t path, dtkv_state_t state)
{
    dt_buffer_t *out = self->page.reply;
    dt_buffer_t value = {0};
    state = dtkv_splices_resolve (self->tree->versions, path, state, &value);
    if (state.kind == DTKV_STATE_KEY) {
        msgpack_write_bin (out, state.value.data, (uint32_t) state.value.bytes);
    } else {
        msgpack_write_uint (out, state.kind);
    }
    dt_buffer_deinit (&value);
}

static void s_pass (s_log_t *self, msgpack_slice_t path)
{
    dtkv_buffer_set (&self->after, path.data, path.bytes);
}

// `change` is NULL for a gap. Returns false if the page is full.
static bool s_add (s_log_t *self, const dtkv_row_t *write, const dtkv_row_t *change)
{
    const msgpack_slice_t path = change ? dtkv_versions_row_path (change, &self->path) : self->top;
    // An old version of `%types` may be kept only for the sake of other keys, without the next one.
    // The change that replaced it can be neither shown nor undone.
    if (change && dtkv_versions_is_types (path) && self->index >= self->scope.oldest_index &&
        dtkv_state_at (self->tree, &self->scope, path, self->index).kind == DTKV_STATE_UNKNOWN) {
        s_pass (self, path);
        return true;
    }
    if (change && dtkv_versions_is_away (self->tree->versions, path)) {
        s_pass (self, path);
        return true;
    }
    const dtkv_row_t *version =
        change ? dtkv_versions_seek (self->tree->versions, path.bytes, path, self->index, true)
               : NULL;
    const dtkv_state_t unknown = {.kind = DTKV_STATE_UNKNOWN};
    const dtkv_state_t after =
        change ? (dtkv_state_t){.kind = dtkv_row_word (change, DTKV_CHANGE_KIND)} : unknown;
    const msgpack_slice_t text = dtkv_write_text (write);
    const uint32_t name_bytes = (uint32_t) dtkv_row_word (write, DTKV_WRITE_NAME_BYTES);
    dt_buffer_t *out = self->page.reply;
    const size_t start = out->bytes;
    msgpack_write_array (out, self->given ? 11 : 10);
    msgpack_write_uint (out, dtkv_write_index (write));
    msgpack_write_uint (out, dtkv_row_word (write, DTKV_WRITE_WALL_MS));
    msgpack_write_uint (out, dtkv_row_word (write, DTKV_WRITE_WRITER));
    msgpack_write_bin (out, text.data, name_bytes);
    msgpack_write_bin (out, text.data + name_bytes, (uint32_t) text.bytes - name_bytes);
    msgpack_write_bool (out, dtkv_row_word (write, DTKV_WRITE_EXTENT) == DTKV_EXTENT_ALL);
    msgpack_write_bin (out, path.data, (uint32_t) path.bytes);
    s_write_state (self, path, version ? dtkv_state_of_row (version) : unknown);
    s_write_state (self, path,
                   after.kind == DTKV_STATE_KEY
                       ? dtkv_state_at (self->tree, &self->scope, path, self->index)
                       : after);
    const msgpack_slice_t source = change && after.kind != DTKV_STATE_ABSENT
                                       ? dtkv_row_data (change, DTKV_CHANGE_WORDS)
                                       : (msgpack_slice_t){0};
    msgpack_write_bin (out, source.bytes ? source.data : path.data, (uint32_t) source.bytes);
    if (self->given) {
        msgpack_write_uint (out, self->index | self->given);
    }
    if (!dtkv_page_keep (&self->page, start)) {
        return false;
    }
    s_pass (self, path);
    return true;
}

// Show one change, or go on to the write before. Returns false if the page ends.
static bool s_step (s_log_t *self)
{
    const dtkv_rows_t *rows = &self->tree->versions->rows;
    const dtkv_row_t *write = dtkv_rows_from (
        rows, dtkv_write_key (&self->key, &self->scope, self->index, (msgpack_slice_t){0}),
        DTKV_WRITE_SCOPE_BYTES);
    self->is_cut = write && dtkv_write_is_hidden (write, &self->since);
    const uint64_t index = write && !self->is_cut ? dtkv_versions_row_index (write) : 0;
    if (index != self->index) {
        self->index = index;
        dt_buffer_clear (&self->after);
    }
    if (index == 0) {
        return false;
    }
    const bool begins = self->after.bytes == 0;
    const msgpack_slice_t key = dtkv_write_key (
        &self->key, &self->scope, index,
        begins ? self->top : (msgpack_slice_t){self->after.data, self->after.bytes});
    const size_t shared = DTKV_WRITE_KEY_BYTES + self->top.bytes + 1;
    const dtkv_row_t *change =
        begins ? dtkv_rows_from (rows, key, shared) : dtkv_rows_after (rows, key, shared);
    if (change || (begins && dtkv_row_word (write, DTKV_WRITE_EXTENT) == DTKV_EXTENT_GAP)) {
        return s_add (self, write, change);
    }
    self->index--;
    dt_buffer_clear (&self->after);
    return true;
}

static int s_tell_moment (const dtkv_view_t *view, const dtkv_request_t *request,
                          const dtkv_scope_t *scope, dt_buffer_t *reply)
{
    const uint64_t index = request->versions.index;
    const protocol_moment_t moment =
        dtkv_versions_order (view, scope, index, dtkv_versions_moment (view, scope, index)).moment;
    msgpack_write_array (reply, 7);
    msgpack_write_uint (reply, moment.kind);
    msgpack_write_uint (reply, moment.least);
    msgpack_write_uint (reply, moment.most);
    msgpack_write_uint (reply, dtkv_scope_root (scope).bytes);
    dtkv_versions_refer (view->tree, &request->path, reply);
    msgpack_write_uint (reply, moment.early_ms);
    msgpack_write_uint (reply, moment.late_ms);
    return DTKV_SUCCESS;
}

// In a scope with stamps, begin at the stamp of the request's index. Returns 0 or a code.
static int s_place (s_log_t *self, const dtkv_view_t *view, const dtkv_request_t *request)
{
    self->given = PROTOCOL_STAMP_GIVEN;
    protocol_moment_t moment = {PROTOCOL_MOMENT_EXACT, .most = PROTOCOL_STAMP_GIVEN - 1};
    const int code =
        request->versions.index ? dtkv_versions_place (view, request, &self->scope, &moment) : 0;
    self->index = protocol_moment_latest (moment);
    return code;
}

int dtkv_versions_log (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    if (request->versions.parts == PROTOCOL_PARTS_RENAMES) {
        return dtkv_versions_list_renames (view, request, reply);
    }
    s_log_t self = {.tree = view->tree,
                    .top = {request->path.data, request->path.bytes},
                    .since = dtkv_view_since (view, request),
                    .index = request->versions.index ? request->versions.index : UINT64_MAX};
    int code = dtkv_versions_lookup (view->tree, request, &self.scope, view->why);
    const bool has_stamps = code == 0 && dtkv_scope_has_stamps (&self.scope);
    if (has_stamps && request->versions.parts == PROTOCOL_PARTS_MOMENT) {
        return s_tell_moment (view, request, &self.scope, reply);
    }
    code = has_stamps ? s_place (&self, view, request) : code;
    if (code) {
        return dtkv_answer_nil (reply, code);
    }
    const bool refers = has_stamps && request->versions.parts;
    dt_buffer_append (&self.after, request->after.data, request->after.bytes);
    msgpack_write_array (reply, refers ? 6 : 3);
    dtkv_page_open (&self.page, reply, DTKV_VERSIONS_STEP, view->limits->list_bytes_max);
    uint32_t steps = 0;
    while (steps < DTKV_VERSIONS_STEP && s_step (&self)) {
        steps++;
    }
    dtkv_page_close (&self.page);
    msgpack_write_uint (reply, self.index ? self.index | self.given : 0);
    msgpack_write_bin (reply, self.after.bytes ? self.after.data : self.top.data,
                       (uint32_t) self.after.bytes);
    if (refers) {
        dtkv_versions_refer (view->tree, &request->path, reply);
        msgpack_write_uint (reply, self.scope.lost_stamp);
        msgpack_write_uint (reply, self.scope.split_stamp);
    }
    if (self.is_cut) {
        (void) dtkv_refuse (view->why, 0, PROTOCOL_LOG_IS_CUT);
    }
    dt_buffer_deinit (&self.after);
    dt_buffer_deinit (&self.key);
    dt_buffer_deinit (&self.path);
    return DTKV_SUCCESS;
}

DTKV_READ (versions_log, 1, dtkv_versions_decode_cursor);
