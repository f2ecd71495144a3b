// The pieces of a move. Each group that has some of the keys reports them as its cargo, and removes them.
// The destination's group gets the cargoes one after the other, and creates the keys.
//
// A cargo is a run of four objects for each key or directory, parents first: its whole path; its value, or
// nil; its version, or for a directory its child version without the present children; and its type.
// If one of them cannot be moved, the cargo is only the code that says why. The destination then fails with
// that code, unless it has a reason that one group would have found first.

#include "base/dt_assert.h"
#include "dtkv/core/modules/cross/dtkv_piece.h"
#include "dtkv/core/modules/cross/dtkv_return.h"
#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "dtkv/core/ops/dtkv_types.h"
#include "dtkv/core/tree/dtkv_recording.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "raft/session/dtkv_cost.h"
#include "transport/protocol/protocol_types.h"

typedef struct {
    msgpack_slice_t path, value;
    bool is_directory;
    uint64_t version;
    uint32_t type;
    const uint8_t *type_at; // Where the cargo has it.
} s_key_t;

// --- leaving ---------------------------------------------------------------------------------------

static int s_load (const dtkv_context_t *context, const dtkv_node_t *node, msgpack_slice_t path,
                   uint32_t type, dt_buffer_t *cargo)
{
    if (dtkv_node_is_mount (node)) { // The group behind it reports the directory.
        return 0;
    }
    msgpack_write_bin (cargo, path.data, (uint32_t) path.bytes);
    if (dtkv_node_is_directory (node)) {
        const dtkv_directory_t *directory = dtkv_node_directory (node);
        msgpack_write_nil (cargo);
        msgpack_write_uint (cargo, dtkv_left (directory->child_version, directory->children.nodes));
    } else {
        msgpack_write_bin (cargo, dtkv_node_value (node), node->value_bytes);
        msgpack_write_uint (cargo, node->version);
    }
    msgpack_write_uint (cargo, type);
    raft_pacer_charge (context->tree->pacer, dtkv_cost_of_item (path.bytes + node->value_bytes));
    if (context->part->findings.bytes + cargo->bytes > DTKV_FINDINGS_BYTES_MAX) {
        return dtkv_refuse (context->why, DTKV_BATCH_TOO_LARGE,
                            "one request can move only %d MiB of paths and values between groups; "
                            "move smaller directories",
                            DTKV_FINDINGS_BYTES_MAX >> 20);
    }
    return dtkv_move_judge_node (node);
}

static bool s_is_refusal (int code)
{
    return code != 0 && code != DTKV_BATCH_TOO_LARGE;
}

static int s_report_cargo (const dtkv_context_t *context, const dtkv_request_t *request,
                           const dtkv_node_t *node, uint32_t type)
{
    dt_assert (!context->part->is_promised);
    const dtkv_path_t *from = &request->path;
    if (dtkv_node_subtree_nodes (node) > context->removals_left) {
        return DTKV_BATCH_TOO_LARGE;
    }
    dt_buffer_t cargo = {0};
    int code = s_load (context, node, (msgpack_slice_t){from->data, from->bytes}, type, &cargo);
    if (dtkv_node_is_directory (node)) {
        dtkv_walk_t walk;
        dtkv_walk_init (&walk, dtkv_node_directory (node), from->data, from->bytes);
        for (const dtkv_node_t *below; code == 0 && (below = dtkv_walk_next (&walk));) {
            code = s_load (context, below, (msgpack_slice_t){walk.path.data, walk.path.bytes}, 0,
                           &cargo);
        }
        dtkv_walk_deinit (&walk);
    }
    if (s_is_refusal (code)) {
        dt_assert (code > 0);
        dt_assert (code < DTKV_RESULT_COUNT); // s_find_refusal would overlook it.
        dtkv_piece_report_number (context, &request->piece, (uint64_t) code);
    } else if (code == 0) {
        dtkv_piece_report (context, &request->piece, (msgpack_slice_t){cargo.data, cargo.bytes});
    }
    dt_buffer_deinit (&cargo);
    return code;
}

static int s_depart (dtkv_context_t *context, const dtkv_request_t *request)
{
    const dtkv_path_t *from = &request->path, *to = &request->to;
    const dtkv_node_t *node = dtkv_tree_find (context->tree, from->data, from->bytes);
    int code = 0;
    if (request->piece.role == DTKV_PIECE_OUTER) {
        const bool is_within = dtkv_path_is_below (to->data, to->bytes, from->data, from->bytes);
        code = from->bytes == 0          ? DTKV_INVALID_KEY
               : !node                   ? DTKV_NOT_FOUND
               : !is_within              ? 0
               : to->bytes > from->bytes ? DTKV_INVALID_KEY
                                         : DTKV_DIR_EXISTS;
    }
    if (code == 0 && node) {
        dtkv_return_note_rename (context, request, node);
        const uint32_t type = dtkv_types_depart (context->types, &context->change, node, request);
        code = context->part->is_promised ? 0 : s_report_cargo (context, request, node, type);
        if (s_is_refusal (code)) {
            return dtkv_reply_nil (context, DTKV_SUCCESS);
        }
        dtkv_recording_note_rename (context->tree, context->change.index, from, to);
        dtkv_versions_note_departure (context->tree->versions, from, to);
    }
    context->tested = NULL; // A move loses no key.
    return code ? dtkv_reply_nil (context, code)
                : dtkv_piece_remove (context, request->piece.role, from, PROTOCOL_FLAG_RECURSIVE);
}

// --- arriving --------------------------------------------------------------------------------------

static s_key_t s_read_key (msgpack_cursor_t *cargo)
{
    s_key_t key = {.path = msgpack_cursor_bytes (cargo)};
    key.is_directory = msgpack_cursor_take_nil (cargo);
    key.value = key.is_directory ? (msgpack_slice_t){0} : msgpack_cursor_bytes (cargo);
    key.version = msgpack_cursor_uint (cargo);
    key.type_at = cargo->place;
    key.type = (uint32_t) msgpack_cursor_uint_max (cargo, UINT16_MAX);
    return key;
}

// The code that a source has put in the place of its cargo; or 0.
static int s_find_refusal (msgpack_cursor_t cargo)
{
    while (msgpack_cursor_has_bytes (&cargo)) {
        (void) s_read_key (&cargo);
    }
    return (int) msgpack_cursor_uint_max (&cargo, DTKV_RESULT_COUNT - 1);
}

static int s_create (dtkv_context_t *context, const s_key_t *key, const dtkv_path_t *path,
                     uint32_t flags)
{
    dtkv_tree_t *tree = context->tree;
    if (!key->is_directory) {
        dt_assert (tree->imported_version == 0);
        tree->imported_version = key->version;
        const int code = key->value.bytes > context->limits->value_bytes_max
                             ? DTKV_VALUE_TOO_LONG
                             : dtkv_put_value (context, path, key->value, flags);
        tree->imported_version = 0;
        return code;
    }
    const int code = dtkv_make_directory (context, path, flags);
    if (code == 0) { // Sequential names continue where they were.
        dtkv_node_t *made = dtkv_tree_find (tree, path->data, path->bytes);
        dt_assert (made);
        dt_assert (dtkv_node_is_directory (made));
        dtkv_tree_set_child_version (tree, dtkv_node_directory (made), path->data, path->bytes,
                                     key->version, context->change.index);
    }
    return code;
}

static int s_unload (dtkv_context_t *context, const dtkv_request_t *request, const s_key_t *key,
                     dt_buffer_t *whole)
{
    const dtkv_path_t *from = &request->path;
    if (!dtkv_path_is_below (key->path.data, key->path.bytes, from->data, from->bytes)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    if (context->removals_left == 0) {
        return DTKV_BATCH_TOO_LARGE;
    }
    context->removals_left--;
    dtkv_buffer_set (whole, request->to.data, request->to.bytes);
    dt_buffer_append (whole, key->path.data + from->bytes, key->path.bytes - from->bytes);
    raft_pacer_charge (context->tree->pacer, dtkv_cost_of_item (whole->bytes + key->value.bytes));
    dtkv_path_t path;
    int code = dtkv_path_parse (&path, whole->data, whole->bytes, context->limits);
    return code ? code : s_create (context, key, &path, request->flags & PROTOCOL_FLAG_PARENTS);
}

// There is no cargo while the source has not voted.
static int s_arrive (dtkv_context_t *context, const dtkv_request_t *request)
{
    const size_t reply_at = context->body->bytes;
    msgpack_cursor_t cargo = dtkv_cursor_of (request->piece.cargo.data, request->piece.cargo.bytes);
    dt_buffer_t whole = {0};
    int code = request->piece.cargo.bytes == 0 ? DTKV_NOT_FOUND
                                               : dtkv_move_judge_target (context, &request->to);
    code = code ? code : s_find_refusal (cargo);
    if (code == 0) {
        dtkv_recording_note_rename (context->tree, context->change.index, &request->path,
                                    &request->to);
    }
    uint32_t type = 0;
    while (code == 0 && msgpack_cursor_left (&cargo) > 0) {
        const s_key_t key = s_read_key (&cargo);
        code = cargo.rc ? DTKV_CLIENT_REQ_ERROR : s_unload (context, request, &key, &whole);
        type = key.path.bytes == request->path.bytes ? key.type : type;
        context->body->bytes = reply_at;
    }
    if (code == 0) {
        // The `%types` keys beside the path are not held, so they may have filled up since the vote.
        code = dtkv_types_arrive (context->types, &context->change, request, type);
        code = context->part->is_promised ? 0 : code;
    }
    if (code == 0) {
        dtkv_versions_note_move (context->tree->versions, &request->path, &request->to);
    }
    dt_buffer_deinit (&whole);
    return dtkv_reply_nil (context, code);
}

int dtkv_piece_move (dtkv_context_t *context, const dtkv_request_t *request)
{
    return request->piece.role == DTKV_PIECE_ARRIVAL ? s_arrive (context, request)
                                                     : s_depart (context, request);
}

// --- marks that only the home knows ----------------------------------------------------------------

// As dtkv_types_depart would have returned it with the secret mark.
static uint32_t s_marked (uint32_t type)
{
    return 1 + ((type ? type - 1 : 0) | protocol_traits (PROTOCOL_TYPE_TEXT, PROTOCOL_MARK_SECRET));
}

bool dtkv_piece_is_unmarked (const dtkv_request_t *arrival)
{
    msgpack_cursor_t cargo = dtkv_cursor_of (arrival->piece.cargo.data, arrival->piece.cargo.bytes);
    const s_key_t top = s_read_key (&cargo);
    return cargo.rc == 0 && top.path.bytes == arrival->path.bytes &&
           top.type != s_marked (top.type);
}

void dtkv_piece_mark (msgpack_slice_t findings, const dtkv_rows_t *sources, dt_buffer_t *out)
{
    dt_buffer_t marked = {0};
    msgpack_cursor_t cursor = dtkv_cursor_of (findings.data, findings.bytes);
    while (msgpack_cursor_left (&cursor) > 0 && cursor.rc == 0) {
        msgpack_write_uint (out, msgpack_cursor_uint (&cursor));
        msgpack_slice_t finding = msgpack_cursor_bytes (&cursor);
        msgpack_cursor_t cargo = dtkv_cursor_of (finding.data, finding.bytes);
        const s_key_t top = s_read_key (&cargo);
        if (cargo.rc == 0 && dtkv_rows_get (sources, top.path)) {
            dtkv_buffer_set (&marked, finding.data, (size_t) (top.type_at - finding.data));
            msgpack_write_uint (&marked, s_marked (top.type));
            dt_buffer_append (&marked, cargo.place, msgpack_cursor_left (&cargo));
            finding = dtkv_slice_of (&marked);
        }
        msgpack_write_bin (out, finding.data, (uint32_t) finding.bytes);
    }
    dt_buffer_deinit (&marked);
}
