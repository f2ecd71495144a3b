// versions_set, versions_list and versions_forget.

#include "dtkv/core/ops/dtkv_versions_ops.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/dt_assert.h"
#include "base/dt_escape.h"
#include "base/dt_level.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_page.h"
#include "dtkv/core/ops/dtkv_share.h"
#include "transport/protocol/msgpack_writer.h"

enum { SHOWN_BYTES = 200, KEEP_MS_MIN = 1000 };

int dtkv_versions_refuse (dt_buffer_t *why, int code, msgpack_slice_t path, const char *format, ...)
{
    char text[256];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (text, sizeof text, format, arguments);
    va_end (arguments);
    if (why) {
        dt_buffer_clear (why);
        dt_escape (why, path.data, path.bytes < SHOWN_BYTES ? path.bytes : SHOWN_BYTES, "");
        dt_buffer_append (why, text, strlen (text));
    }
    return protocol_why_end (why, code);
}

static msgpack_slice_t s_top (const dtkv_scope_t *scope)
{
    return (msgpack_slice_t){scope->path, scope->path_bytes};
}

int dtkv_versions_lookup (const dtkv_tree_t *tree, const dtkv_request_t *request,
                          dtkv_scope_t *scope, dt_buffer_t *why)
{
    const dtkv_path_t *path = &request->path;
    if (!dtkv_scope_first (tree->versions, path->data, path->bytes, scope) ||
        scope->path_bytes > path->bytes || !dtkv_scope_is_on (scope)) {
        (void) dtkv_refuse (
            why, 0, "the path is not in a subtree that keeps versions (see dtctl versions)");
        return DTKV_NOT_FOUND;
    }
    // Permissions were checked for the path, so the cursor must not lead out of it.
    const msgpack_slice_t after = request->after;
    return after.bytes == 0 || dtkv_path_is_below (after.data, after.bytes, path->data, path->bytes)
               ? 0
               : DTKV_INVALID_CURSOR;
}

int dtkv_versions_judge_move (const dtkv_tree_t *tree, const dtkv_path_t *path, dt_buffer_t *why)
{
    dtkv_scope_t scope;
    if (!dtkv_scope_first (tree->versions, path->data, path->bytes, &scope)) {
        return 0;
    }
    if (scope.path_bytes < path->bytes) {
        return dtkv_versions_refuse (why, DTKV_BAD_CHANGE, s_top (&scope),
                                     " keeps versions, so all of it must stay in one group; move "
                                     "all of it, or delete the versions with dtctl versions --off");
    }
    return tree->has_shares // They came with the same level.
               ? 0
               : dtkv_versions_refuse (why, DTKV_BAD_CHANGE, s_top (&scope),
                                       " keeps versions, which cannot move below feature level "
                                       "%d; run dtctl level raise",
                                       DT_LEVEL_CORRECTIONS);
}

int dtkv_versions_judge_leaving (const dtkv_tree_t *tree, const dtkv_path_t *path, int code,
                                 dt_buffer_t *why)
{
    dtkv_scope_t scope;
    return dtkv_scope_first (tree->versions, path->data, path->bytes, &scope)
               ? dtkv_versions_refuse (
                     why, code, s_top (&scope),
                     " keeps versions, so all of it must stay in this group; dtctl "
                     "versions --off deletes the versions")
               : 0;
}

static void s_decode_set (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->versions.count = msgpack_cursor_uint_max (&decoder->cursor, DTKV_VERSIONS_COUNT_MAX);
    request->versions.keep_ms = msgpack_cursor_uint_max (&decoder->cursor, DTKV_TTL_MS_MAX);
    dtkv_require (&decoder->cursor,
                  request->versions.keep_ms == 0 || request->versions.keep_ms >= KEEP_MS_MIN);
    request->only_removes = request->versions.count == 0 && request->versions.keep_ms == 0;
}

static int s_judge_new (const dtkv_context_t *self, const dtkv_path_t *path)
{
    const dtkv_tree_t *tree = self->tree;
    if (path->bytes == 0 || path->data[0] == '@' || path->bytes > DTKV_SCOPE_PATH_BYTES_MAX) {
        return dtkv_refuse (self->why, DTKV_INVALID_KEY,
                            "a path that keeps versions cannot be the root, begin with @, or "
                            "have more than %d bytes",
                            DTKV_SCOPE_PATH_BYTES_MAX);
    }
    const bool moves_whole =
        self->has_corrections && path->bytes >= tree->migration.departure.path.bytes;
    // A directory that arrives around this path would hide the versions along with its own.
    const dt_buffer_t *hidden = &tree->hidden.path;
    const bool is_surrounded = tree->hidden.top && dtkv_path_is_below (path->data, path->bytes,
                                                                       hidden->data, hidden->bytes);
    if (is_surrounded || dtkv_mounts_below (&tree->mounts, path->data, path->bytes) ||
        (dtkv_migration_overlaps (tree, path) && !moves_whole)) {
        return dtkv_refuse (self->why, PROTOCOL_REASON_MUST_BE_ONE_GROUP,
                            "a subtree that keeps versions must be in one group, but this one "
                            "contains a mount point or takes part in a move");
    }
    return dtkv_versions_count_scopes (tree) < DTKV_SCOPES_MAX
               ? dtkv_share_judge (self, PROTOCOL_POOL_VERSIONED, path)
               : dtkv_refuse (self->why, DTKV_OVER_QUOTA,
                              "at most %d subtrees of a group can keep versions", DTKV_SCOPES_MAX);
}

// Find or make the scope that the request is about.
static int s_open (const dtkv_context_t *self, const dtkv_request_t *request, dtkv_scope_t *scope)
{
    const dtkv_path_t *path = &request->path;
    const bool turns_on = request->versions.count > 0 || request->versions.keep_ms > 0;
    if (dtkv_scope_first (self->tree->versions, path->data, path->bytes, scope)) {
        const char *fault =
            turns_on && !dtkv_scope_is_on (scope)
                ? " is still deleting its versions; try again in a moment"
            : scope->path_bytes != path->bytes
                ? " keeps versions, so a path above or below it cannot have a setting of its own"
                : NULL;
        return fault
                   ? dtkv_versions_refuse (self->why, DTKV_CAS_MISMATCH, s_top (scope), "%s", fault)
                   : 0;
    }
    *scope = (dtkv_scope_t){.id = self->change.index, .oldest_index = self->change.index};
    const int code = turns_on
                         ? s_judge_new (self, path)
                         : dtkv_refuse (self->why, DTKV_NOT_FOUND, "the path keeps no versions");
    if (!code) {
        dt_assert (path->bytes > 0 && path->bytes <= sizeof scope->path);
        scope->path_bytes = path->bytes;
        memcpy (scope->path, path->data, path->bytes);
    }
    return code;
}

int dtkv_versions_set (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_scope_t scope;
    const int code = s_open (self, request, &scope);
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    dtkv_versions_t *versions = dtkv_versions_of (self->tree);
    dt_assert (scope.path_bytes == request->path.bytes);
    dt_assert (request->versions.count <= DTKV_VERSIONS_COUNT_MAX);
    scope.keep_ms = request->versions.keep_ms;
    if (scope.count != request->versions.count) {
        scope.count = request->versions.count;
        dtkv_versions_recount (versions, &scope);
    }
    dtkv_scope_store (versions, &scope);
    dtkv_versions_schedule_all (versions);
    dtkv_versions_trim (versions, self->now_ms);
    return dtkv_reply_nil (self, DTKV_SUCCESS);
}

int dtkv_versions_list (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    const dtkv_versions_t *versions = view->tree->versions;
    const dtkv_path_t *path = &request->path;
    dtkv_page_t page;
    dtkv_scope_t scope;
    msgpack_write_array (reply, 2);
    dtkv_page_open (&page, reply, DTKV_SCOPES_MAX, UINT64_MAX);
    for (bool has = dtkv_scope_first (versions, path->data, path->bytes, &scope); has;
         has = dtkv_scope_next (versions, path->bytes, &scope)) {
        const size_t before = reply->bytes;
        msgpack_write_array (reply, 6);
        msgpack_write_bin (reply, scope.path, (uint32_t) scope.path_bytes);
        msgpack_write_uint (reply, scope.count);
        msgpack_write_uint (reply, scope.keep_ms);
        msgpack_write_uint (reply, scope.oldest_index);
        msgpack_write_uint (reply, scope.versions);
        msgpack_write_uint (reply, scope.bytes);
        (void) dtkv_page_keep (&page, before);
    }
    dtkv_page_close (&page);
    msgpack_write_bool (reply, dtkv_mounts_below (&view->tree->mounts, path->data, path->bytes));
    return DTKV_SUCCESS;
}

void dtkv_versions_decode_cursor (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->versions.index = dtkv_decoder_optional (decoder, UINT64_MAX);
    dtkv_decoder_after (decoder, request);
}

int dtkv_versions_forget (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_scope_t scope;
    const int code = dtkv_versions_lookup (self->tree, request, &scope, self->why);
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    dtkv_versions_t *versions = self->tree->versions;
    const msgpack_slice_t top = {request->path.data, request->path.bytes};
    const dtkv_row_t *row =
        dtkv_versions_seek (versions, top.bytes, request->after.bytes ? request->after : top,
                            request->versions.index, false);
    if (!row && request->versions.index == 0 && !dtkv_tree_find (self->tree, top.data, top.bytes)) {
        return dtkv_reply_nil (
            self,
            dtkv_refuse (self->why, DTKV_NOT_FOUND,
                         "the path does not exist and has no versions, so nothing was erased"));
    }
    uint64_t erased = 0;
    for (uint32_t i = 0; row && i < DTKV_VERSIONS_STEP; i++) {
        const dtkv_row_t *next =
            dtkv_rows_after (&versions->rows, dtkv_row_key (row), top.bytes + 2);
        if (dtkv_row_word (row, DTKV_VERSION_KIND) == DTKV_STATE_KEY) {
            const uint64_t words[] = {DTKV_STATE_ERASED, dtkv_row_word (row, DTKV_VERSION_SINCE),
                                      dtkv_row_word (row, DTKV_VERSION_NUMBER)};
            dtkv_scope_put (versions, &scope, dtkv_row_key (row),
                            (dtkv_row_value_t){words, DTKV_VERSION_WORDS, {0}});
            erased++;
        }
        row = next;
    }
    dtkv_scope_store (versions, &scope);
    dt_buffer_t buffer = {0};
    const msgpack_slice_t next =
        row ? dtkv_versions_row_path (row, &buffer) : (msgpack_slice_t){top.data, 0};
    msgpack_write_array (self->body, 3);
    msgpack_write_uint (self->body, erased);
    msgpack_write_uint (self->body, row ? dtkv_versions_row_index (row) : 0);
    msgpack_write_bin (self->body, next.data, (uint32_t) next.bytes);
    dt_buffer_deinit (&buffer);
    return DTKV_SUCCESS;
}

static void s_size_reply_of_forget (const dtkv_request_t *request, dtkv_reply_size_t *size)
{
    (void) request;
    size->is_unbounded = true; // Its cursor may be any path.
}

DTKV_WRITE (versions_set, 3, s_decode_set, .traits = DTKV_OPEN_ENDED | DTKV_FOR_CREATORS);
DTKV_READ (versions_list, 1, NULL);
DTKV_WRITE (versions_forget, 1, dtkv_versions_decode_cursor, .traits = DTKV_OPEN_ENDED,
            .size_reply = s_size_reply_of_forget);
