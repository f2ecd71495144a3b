// versions_set, versions_list and versions_forget.

#include "dtkv/core/modules/versions/dtkv_versions_ops.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/dt_assert.h"
#include "base/dt_escape.h"
#include "base/dt_level.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/versions/dtkv_splices.h"
#include "dtkv/core/modules/versions/dtkv_stamps.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_page.h"
#include "dtkv/core/ops/dtkv_share.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_index.h"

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

// An index that the writer was told may be of another group, so a write with a stamp has only its time.
bool dtkv_write_is_hidden (const dtkv_row_t *write, const dtkv_since_t *since)
{
    const uint64_t stamp = write ? dtkv_versions_row_index (write) : 0;
    return dtkv_since_follows (
        since, (dtkv_dated_t){stamp < PROTOCOL_STAMP_LEAST ? stamp : 0,
                              write ? dtkv_row_word (write, DTKV_WRITE_WALL_MS) : 0});
}

static bool s_has_mounts (const dtkv_tree_t *tree, const dtkv_path_t *path)
{
    return dtkv_mounts_below (&tree->mounts, path->data, path->bytes);
}

int dtkv_versions_lookup (const dtkv_tree_t *tree, const dtkv_request_t *request,
                          dtkv_scope_t *scope, dt_buffer_t *why)
{
    const dtkv_path_t *path = &request->path;
    if (!dtkv_scope_first (tree->versions, path->data, path->bytes, scope) ||
        scope->path_bytes > path->bytes || !dtkv_scope_is_on (scope) ||
        (request->versions.parts && tree->has_shares && !dtkv_scope_has_stamps (scope))) {
        (void) dtkv_refuse (
            why, 0, "the path is not in a subtree that keeps versions (see dtctl versions)");
        return DTKV_NOT_FOUND;
    }
    if (dtkv_scope_has_stamps (scope) && !request->versions.parts && s_has_mounts (tree, path)) {
        return dtkv_versions_refuse_parts (why);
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
    if (path->bytes > DTKV_SCOPE_PATH_BYTES_MAX) {
        return dtkv_versions_refuse (why, DTKV_BAD_CHANGE, dtkv_scope_root (&scope),
                                     " keeps versions, so the path of a directory that leaves it "
                                     "can have at most %d bytes",
                                     DTKV_SCOPE_PATH_BYTES_MAX);
    }
    return tree->has_shares // They came with the same level.
               ? 0
               : dtkv_versions_refuse (why, DTKV_BAD_CHANGE, dtkv_scope_root (&scope),
                                       " keeps versions, which cannot move below feature level "
                                       "%d; run dtctl level raise",
                                       DT_LEVEL_CORRECTIONS);
}

int dtkv_versions_judge_mount (const dtkv_tree_t *tree, const dtkv_path_t *path, dt_buffer_t *why)
{
    dtkv_scope_t scope;
    return dtkv_scope_first (tree->versions, path->data, path->bytes, &scope)
               ? dtkv_versions_refuse (
                     why, PROTOCOL_REASON_MUST_BE_ONE_GROUP, dtkv_scope_root (&scope),
                     " keeps versions, which change groups only with dtctl move-subtree; dtctl "
                     "versions --off deletes them")
               : 0;
}

// Nodes up to 0.3.0 apply a write whatever follows its known elements, so this must not fail.
static uint64_t s_decode_added (dtkv_decoder_t *decoder)
{
    msgpack_cursor_t next = decoder->cursor;
    const uint64_t number = decoder->left > 0 ? msgpack_cursor_uint (&next) : 0;
    return number > 0 && next.rc == 0 ? dtkv_decoder_optional (decoder, UINT64_MAX) : 0;
}

static void s_decode_set (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->versions.count = msgpack_cursor_uint_max (&decoder->cursor, DTKV_VERSIONS_COUNT_MAX);
    request->versions.keep_ms = msgpack_cursor_uint_max (&decoder->cursor, DTKV_TTL_MS_MAX);
    dtkv_require (&decoder->cursor,
                  request->versions.keep_ms == 0 || request->versions.keep_ms >= KEEP_MS_MIN);
    request->only_removes = request->versions.count == 0 && request->versions.keep_ms == 0;
    request->versions.root_bytes = s_decode_added (decoder);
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
        self->has_level_11 && path->bytes >= tree->migration->departure.path.bytes;
    // A directory that arrives around this path would hide the versions along with its own.
    const dt_buffer_t *hidden = &tree->hidden.path;
    const bool is_surrounded = tree->hidden.top && dtkv_path_is_below (path->data, path->bytes,
                                                                       hidden->data, hidden->bytes);
    // So would one that arrives inside it, or whose own versions are not deleted yet.
    dtkv_scope_t other;
    const bool hides_part =
        self->has_level_11 && tree->hidden.top &&
        dtkv_path_is_below (hidden->data, hidden->bytes, path->data, path->bytes) &&
        (tree->migration->arrival.attempt != 0 ||
         dtkv_scope_first_stored (tree->versions, hidden->data, hidden->bytes, &other));
    if (is_surrounded || hides_part || (s_has_mounts (tree, path) && !self->has_level_11) ||
        (dtkv_migration_overlaps (tree, path) && !moves_whole)) {
        return dtkv_refuse (
            self->why, PROTOCOL_REASON_MUST_BE_ONE_GROUP,
            self->has_level_11 ? "a part of the subtree is being moved to another group; turn "
                                 "versions on when the move has ended"
                               : "a subtree that keeps versions must be in one group, but this one "
                                 "contains a mount point or takes part in a move");
    }
    return dtkv_versions_count_scopes (tree) < DTKV_SCOPES_MAX
               ? dtkv_share_judge (self, PROTOCOL_POOL_VERSIONED, path)
               : dtkv_refuse (self->why, DTKV_OVER_QUOTA,
                              "at most %d subtrees of a group can keep versions", DTKV_SCOPES_MAX);
}

// A group that has never had a range of indexes of its own would repeat the indexes of the other parts.
// Returns the index at which the group continues.
static uint64_t s_move_apart (const dtkv_context_t *self)
{
    dtkv_migration_t *migration = self->tree->migration;
    const uint64_t index = self->change.index;
    if (index >= PROTOCOL_INDEX_DISTANCE || migration->arrival.attempt != 0 ||
        protocol_subtree_is_running (migration->departure.phase)) {
        return index;
    }
    const uint64_t apart = protocol_index_apart (self->tree->group_id, index, index);
    dtkv_versions_skip (self->tree, (msgpack_slice_t){0}, index, apart);
    self->tree->index_offset += apart - index;
    migration->is_used = true;
    return apart;
}

static void s_make_scope (const dtkv_context_t *self, const dtkv_path_t *path, size_t root_bytes,
                          dtkv_scope_t *scope)
{
    dt_assert (path->bytes > 0 && path->bytes <= sizeof scope->path);
    const bool is_part = root_bytes < path->bytes;
    const uint64_t index = is_part ? s_move_apart (self) : self->change.index;
    *scope = (dtkv_scope_t){.id = index,
                            .oldest_index = index,
                            .root_bytes = is_part ? root_bytes : 0,
                            .path_bytes = path->bytes};
    memcpy (scope->path, path->data, path->bytes);
    if (is_part || s_has_mounts (self->tree, path)) {
        // The parts are set first. This keeps them before the top, even in the same millisecond.
        scope->oldest_index = protocol_stamp_of (self->change.wall_ms) - 1;
        scope->first = (dtkv_stamped_t){scope->oldest_index, index};
    }
}

// The setting belongs to the root, so the permission on a part is not enough.
static int s_permit_root (const dtkv_context_t *self, dtkv_request_t request, size_t root_bytes)
{
    const dtkv_path_t path = request.path;
    if (root_bytes > path.bytes || (root_bytes < path.bytes && path.data[root_bytes] != '.') ||
        dtkv_path_parse (&request.path, path.data, root_bytes, self->limits) != 0) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    const dtkv_permit_t permit = {self->tree, self->access, self->limits, self->who,
                                  .why = self->why};
    return self->who ? dtkv_permit (&permit, PROTOCOL_VERSIONS_SET, &request) : 0;
}

// Find or make the scope that the request is about. `root_bytes` is 0 unless the client sets each part.
static int s_open (const dtkv_context_t *self, const dtkv_request_t *request, size_t root_bytes,
                   dtkv_scope_t *scope)
{
    const dtkv_path_t *path = &request->path;
    const bool turns_on = !request->only_removes;
    const bool needs_parts =
        root_bytes == 0 && self->has_level_11 && s_has_mounts (self->tree, path);
    root_bytes = root_bytes ? root_bytes : path->bytes;
    if (!dtkv_scope_first (self->tree->versions, path->data, path->bytes, scope)) {
        int code = turns_on ? s_judge_new (self, path)
                            : dtkv_refuse (self->why, DTKV_NOT_FOUND, "the path keeps no versions");
        code = code == 0 && needs_parts ? dtkv_versions_refuse_parts (self->why) : code;
        if (code == 0) {
            s_make_scope (self, path, root_bytes, scope);
        }
        return code;
    }
    const char *fault =
        turns_on && !dtkv_scope_is_on (scope)
            ? " is still deleting its versions; try again in a moment"
        : dtkv_scope_root (scope).bytes != root_bytes ||
                (turns_on && scope->path_bytes > path->bytes)
            ? " keeps versions, so a path above or below it cannot have a setting of its own"
            : NULL;
    if (fault) {
        return dtkv_versions_refuse (self->why, DTKV_CAS_MISMATCH, dtkv_scope_root (scope), "%s",
                                     fault);
    }
    return needs_parts ? dtkv_versions_refuse_parts (self->why) : 0;
}

static void s_change_limits (dtkv_context_t *self, const dtkv_request_t *request,
                             dtkv_scope_t *scope)
{
    dtkv_versions_t *versions = dtkv_versions_of (self->tree);
    dt_assert (request->versions.count <= DTKV_VERSIONS_COUNT_MAX);
    scope->keep_ms = request->versions.keep_ms;
    if (scope->count != request->versions.count) {
        scope->count = request->versions.count;
        dtkv_versions_recount (versions, scope);
    }
    dtkv_scope_store (versions, scope);
    dtkv_versions_disturb (versions, dtkv_scope_top (scope), self->change.index);
    dtkv_versions_schedule_all (versions);
    dtkv_versions_trim (versions, self->now_ms);
}

int dtkv_versions_set (dtkv_context_t *self, const dtkv_request_t *request)
{
    const size_t root_bytes = self->has_level_11 ? request->versions.root_bytes : 0;
    dtkv_scope_t scope;
    int code = root_bytes ? s_permit_root (self, *request, root_bytes) : 0;
    code = code ? code : s_open (self, request, root_bytes, &scope);
    if (code == 0) {
        s_change_limits (self, request, &scope);
    }
    // A group that has nothing to turn off may still lead to one that has.
    const bool has_none =
        request->only_removes && (code == DTKV_NOT_FOUND || code == DTKV_CAS_MISMATCH);
    if (root_bytes == 0 || (code != 0 && !has_none)) {
        return dtkv_reply_nil (self, code);
    }
    msgpack_write_array (self->body, 2);
    msgpack_write_bool (self->body, code == 0);
    dtkv_versions_refer (self->tree, &request->path, self->body);
    if (self->why) {
        dt_buffer_clear (self->why);
    }
    return DTKV_SUCCESS;
}

static void s_decode_list (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->versions.parts = dtkv_decoder_optional (decoder, PROTOCOL_PARTS_PAGE);
}

int dtkv_versions_list (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    const dtkv_versions_t *versions = view->tree->versions;
    const dtkv_path_t *path = &request->path;
    if (request->versions.parts && !view->tree->has_shares) {
        return dtkv_answer_nil (
            reply, dtkv_refuse (view->why, PROTOCOL_REASON_MUST_BE_ONE_GROUP,
                                "a subtree that keeps versions must be in one group below feature "
                                "level %d; run dtctl level raise",
                                DT_LEVEL_CORRECTIONS));
    }
    dtkv_page_t page;
    dtkv_scope_t scope;
    msgpack_write_array (reply, request->versions.parts ? 3 : 2);
    dtkv_page_open (&page, reply, DTKV_SCOPES_MAX, UINT64_MAX);
    for (bool has = dtkv_scope_first (versions, path->data, path->bytes, &scope); has;
         has = dtkv_scope_next (versions, path->bytes, &scope)) {
        const size_t before = reply->bytes;
        const bool has_stamps = dtkv_scope_has_stamps (&scope);
        msgpack_write_array (reply, has_stamps ? 7 : 6);
        msgpack_write_bin (reply, scope.path, (uint32_t) dtkv_scope_root (&scope).bytes);
        msgpack_write_uint (reply, scope.count);
        msgpack_write_uint (reply, scope.keep_ms);
        msgpack_write_uint (reply, dtkv_stamps_index (versions, &scope, scope.oldest_index));
        msgpack_write_uint (reply, scope.versions);
        msgpack_write_uint (reply, scope.bytes);
        if (has_stamps) {
            msgpack_write_uint (reply, scope.oldest_index);
        }
        (void) dtkv_page_keep (&page, before);
    }
    dtkv_page_close (&page);
    msgpack_write_bool (reply, s_has_mounts (view->tree, path));
    if (request->versions.parts) {
        dtkv_versions_refer (view->tree, path, reply);
    }
    return DTKV_SUCCESS;
}

void dtkv_versions_decode_cursor (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->versions.index = dtkv_decoder_optional (decoder, UINT64_MAX);
    dtkv_decoder_after (decoder, &request->after);
    request->versions.parts = s_decode_added (decoder);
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
    dt_buffer_t buffer = {0};
    for (uint32_t i = 0; row && i < DTKV_VERSIONS_STEP; i++) {
        const dtkv_row_t *next =
            dtkv_rows_after (&versions->rows, dtkv_row_key (row), top.bytes + 2);
        const msgpack_slice_t path = dtkv_versions_row_path (row, &buffer);
        const dtkv_state_t state = dtkv_state_of_row (row);
        if ((state.kind == DTKV_STATE_KEY || dtkv_state_is_spliced (state)) &&
            !dtkv_versions_is_away (versions, path)) {
            dtkv_versions_disturb (versions, path, self->change.index);
            const uint64_t words[] = {DTKV_STATE_ERASED, dtkv_row_word (row, DTKV_VERSION_SINCE),
                                      dtkv_row_word (row, DTKV_VERSION_NUMBER)};
            dtkv_scope_put (versions, &scope, dtkv_row_key (row),
                            (dtkv_row_value_t){words, DTKV_VERSION_WORDS, {0}});
            erased++;
        }
        row = next;
    }
    dtkv_scope_store (versions, &scope);
    const bool refers = request->versions.parts && self->has_level_11;
    const msgpack_slice_t next =
        row ? dtkv_versions_row_path (row, &buffer) : (msgpack_slice_t){top.data, 0};
    msgpack_write_array (self->body, refers ? 4 : 3);
    msgpack_write_uint (self->body, erased);
    msgpack_write_uint (self->body, row ? dtkv_versions_row_index (row) : 0);
    msgpack_write_bin (self->body, next.data, (uint32_t) next.bytes);
    if (refers) {
        dtkv_versions_refer (self->tree, &request->path, self->body);
    }
    dt_buffer_deinit (&buffer);
    return DTKV_SUCCESS;
}

static void s_size_reply_of_forget (const dtkv_request_t *request, dtkv_reply_size_t *size)
{
    (void) request;
    size->is_unbounded = true; // Its cursor may be any path.
}

static void s_size_reply_of_set (const dtkv_request_t *request, dtkv_reply_size_t *size)
{
    size->is_unbounded |= request->versions.root_bytes > 0; // It lists mount points.
}

DTKV_WRITE (versions_set, 3, s_decode_set, .traits = DTKV_OPEN_ENDED | DTKV_FOR_CREATORS,
            .size_reply = s_size_reply_of_set);
DTKV_READ (versions_list, 1, s_decode_list);
DTKV_WRITE (versions_forget, 1, dtkv_versions_decode_cursor, .traits = DTKV_OPEN_ENDED,
            .size_reply = s_size_reply_of_forget);
