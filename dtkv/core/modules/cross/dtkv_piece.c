#include "dtkv/core/modules/cross/dtkv_piece.h"

#include "base/dt_assert.h"
#include "dtkv/core/modules/cross/dtkv_return.h"
#include "dtkv/core/modules/topics/dtkv_topic_lookup.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_tested.h"
#include "dtkv/core/ops/dtkv_transaction.h"
#include "dtkv/core/ops/dtkv_types.h"

enum { HEADER = 0x93 }; // An array of three, where the operations themselves never have an array.

void dtkv_piece_write (const dtkv_piece_t *self, dt_buffer_t *body)
{
    msgpack_write_array (body, 3);
    msgpack_write_uint (body, self->role);
    msgpack_write_uint (body, self->number);
    msgpack_write_bin (body, self->cargo.data, (uint32_t) self->cargo.bytes);
}

void dtkv_piece_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    msgpack_cursor_t *cursor = &decoder->cursor;
    if (decoder->left == 0 || msgpack_cursor_left (cursor) == 0 || *cursor->place != HEADER) {
        return;
    }
    decoder->left--;
    decoder->unknown = true;
    (void) msgpack_cursor_array (cursor);
    request->piece.role = (dtkv_piece_role_t) msgpack_cursor_uint_max (cursor, DTKV_PIECE_DIGEST);
    request->piece.number = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    request->piece.cargo = msgpack_cursor_bytes (cursor);
    dtkv_require (cursor, request->piece.role != DTKV_PIECE_NONE);
}

static void s_look (void *context, uint16_t operation, msgpack_slice_t body)
{
    bool *is_found = context;
    dtkv_request_t request;
    (void) dtkv_request_decode (&request, operation, body.data, body.bytes, &DTKV_LIMITS_WIDEST);
    *is_found |= dtkv_piece_role (operation, &request) != DTKV_PIECE_NONE;
    if (operation == PROTOCOL_TRANSACTION) {
        dtkv_transaction_visit (request.items, NULL, s_look, is_found);
    }
}

bool dtkv_piece_is_inside (uint16_t operation, msgpack_slice_t body)
{
    bool is_found = false;
    dtkv_request_unguard (&operation, &body);
    s_look (&is_found, operation, body);
    return is_found;
}

void dtkv_piece_report (const dtkv_context_t *context, const dtkv_piece_t *self,
                        msgpack_slice_t finding)
{
    msgpack_write_uint (&context->part->findings, self->number);
    msgpack_write_bin (&context->part->findings, finding.data, (uint32_t) finding.bytes);
}

void dtkv_piece_report_number (const dtkv_context_t *context, const dtkv_piece_t *self,
                               uint64_t finding)
{
    uint8_t bytes[MSGPACK_HEADER_BYTES_MAX];
    const size_t length = (size_t) (msgpack_put_uint (bytes, finding) - bytes);
    dtkv_piece_report (context, self, (msgpack_slice_t){bytes, length});
}

// --- removing --------------------------------------------------------------------------------------

// Clients with old routes still come for a mark or a left area, so those must stay.
static bool s_has_mark_below (const dtkv_mounts_t *mounts, const dtkv_path_t *path)
{
    const size_t end = dtkv_by_path_end (&mounts->items, path->data, path->bytes);
    for (size_t at = dtkv_mounts_before (mounts, path->data, path->bytes); at < end; at++) {
        if (dtkv_mounts_at (mounts, at)->group == 0) {
            return true;
        }
    }
    return dtkv_borders_below (mounts, DTKV_LEFT_AREA, path->data, path->bytes) != NULL;
}

// They go first, so that the rest of a large subtree can go without a visit to each key (docs/design/store.md).
static void s_remove_mounts (dtkv_context_t *context, const dtkv_path_t *top)
{
    dtkv_tree_t *tree = context->tree;
    dt_buffer_t bytes = {0};
    while (dtkv_mounts_below (&tree->mounts, top->data, top->bytes)) {
        const dtkv_mount_t *mount = dtkv_mounts_at (
            &tree->mounts, dtkv_mounts_before (&tree->mounts, top->data, top->bytes));
        dtkv_buffer_set (&bytes, mount->path, mount->path_bytes);
        dtkv_path_t path;
        const int code = dtkv_path_parse (&path, bytes.data, bytes.bytes, &DTKV_LIMITS_WIDEST);
        dt_assert (code == 0);
        dtkv_tree_remove (tree, &context->change, dtkv_tree_find (tree, path.data, path.bytes),
                          &path);
    }
    dt_buffer_deinit (&bytes);
}

// The directory is missing if a client has removed it in this group alone. Then only a client that knows
// the mount point could write below it, and a mark sends that one back as well.
static int s_leave_mark (dtkv_context_t *context, const dtkv_path_t *path, dtkv_directory_t *parent)
{
    const int code = parent ? 0
                            : dtkv_make_parent (context, path, PROTOCOL_FLAG_PARENTS,
                                                &(dtkv_load_t){.nodes = 1}, &parent);
    if (code == 0) {
        dtkv_tree_create (
            context->tree, &context->change, parent, path,
            dtkv_node_new_mount (dtkv_path_name (path), dtkv_path_name_bytes (path), 0));
    }
    return code;
}

int dtkv_piece_remove (dtkv_context_t *context, dtkv_piece_role_t role, const dtkv_path_t *path,
                       uint32_t flags)
{
    dt_assert (context->part);
    dt_assert (context->tree->undo); // A refusal may come after a change.
    if (s_has_mark_below (&context->tree->mounts, path)) {
        return dtkv_reply_nil (context, DTKV_MOUNT_POINT);
    }
    if ((flags & PROTOCOL_FLAG_RECURSIVE) &&
        dtkv_mounts_below (&context->tree->mounts, path->data, path->bytes)) {
        const int refusal = dtkv_tested_judge (context, path);
        if (refusal) {
            return dtkv_reply_nil (context, refusal);
        }
    }
    const dtkv_node_t *node = dtkv_tree_find (context->tree, path->data, path->bytes);
    dtkv_directory_t *parent = node ? node->parent : NULL;
    const bool is_mount = node && dtkv_node_is_mount (node);
    if (is_mount && role == DTKV_PIECE_OUTER && context->tree->has_level_13) {
        dtkv_types_remove (context->types, node, path);
    }
    if (is_mount || (flags & PROTOCOL_FLAG_RECURSIVE)) {
        s_remove_mounts (context, path);
    }
    if (role == DTKV_PIECE_OUTER) {
        return is_mount ? dtkv_reply_nil (context, DTKV_SUCCESS)
                        : dtkv_remove_node (context, path, flags);
    }
    // The group that loses the mount point reports the directory itself.
    context->tree->topics->feeds.unreported = is_mount ? NULL : node;
    const int code = dtkv_remove_node (context, path, flags | PROTOCOL_FLAG_ABSENT_OK);
    context->tree->topics->feeds.unreported = NULL;
    if (code == 0 && !context->part->is_promised) {
        dtkv_return_note (context, path);
    }
    return code ? code : s_leave_mark (context, path, parent);
}

// The removal of a topic cannot be taken back, so the trial only looks. No operation follows this one.
int dtkv_piece_remove_topic (dtkv_context_t *context, const dtkv_request_t *request)
{
    dt_assert (context->part);
    dtkv_tree_t *tree = context->tree;
    const dtkv_path_t *path = &request->path;
    msgpack_cursor_t cargo = dtkv_cursor_of (request->piece.cargo.data, request->piece.cargo.bytes);
    const dtkv_request_t removal = {.path = *path, .topic.id = msgpack_cursor_uint (&cargo)};
    const dtkv_topic_t *topic;
    int code = dtkv_topic_lookup (tree, path, removal.topic.id, context->why, &topic);
    if (code && !(code == DTKV_NOT_TOPIC && topic)) { // An unfinished topic can be removed.
        return dtkv_reply_nil (context, code);
    }
    dt_buffer_clear (context->why);
    if (!context->part->is_promised) {
        context->part->deferred = (msgpack_slice_t){path->data, path->bytes};
        dtkv_return_note (context, path);
        return dtkv_reply_nil (context, DTKV_SUCCESS);
    }
    dtkv_directory_t *parent = dtkv_tree_find (tree, path->data, path->bytes)->parent;
    dtkv_undo_t *undo = tree->undo;
    tree->undo = NULL;
    code = dtkv_definition (PROTOCOL_TOPIC_REMOVE)->write (context, &removal);
    dt_assert (code == DTKV_SUCCESS);
    code = s_leave_mark (context, path, parent);
    tree->undo = undo;
    return code;
}
