// Permissions look only at the patch's own path, so their cost does not grow with the items. That is
// enough because a permission covers a whole subtree, and because an item is refused in a path that
// begins with @. Routing looks at the items only if there is a mount point below the path.

#include "dtkv/core/ops/dtkv_patch.h"

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/cross/dtkv_piece.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_transact.h"
#include "dtkv/core/ops/dtkv_types.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "raft/session/dtkv_cost.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_patch.h"

typedef dtkv_patch_item_t s_item_t;

static s_item_t s_read_item (msgpack_cursor_t *cursor)
{
    s_item_t item = {0};
    const uint32_t elements = msgpack_cursor_array (cursor);
    item.action =
        (protocol_patch_action_t) msgpack_cursor_uint_max (cursor, PROTOCOL_PATCH_REMOVE_TREE);
    item.name = msgpack_cursor_bytes (cursor);
    if (elements != (item.action == PROTOCOL_PATCH_PUT ? 3 : 2)) {
        msgpack_cursor_fail (cursor);
    } else if (item.action == PROTOCOL_PATCH_PUT) {
        item.value = msgpack_cursor_bytes (cursor);
    }
    return item;
}

static msgpack_slice_t s_read_message (msgpack_cursor_t *cursor)
{
    const msgpack_slice_t message =
        msgpack_cursor_take_nil (cursor) ? (msgpack_slice_t){0} : msgpack_cursor_bytes (cursor);
    dtkv_require (cursor, message.bytes <= PROTOCOL_PATCH_MESSAGE_BYTES_MAX);
    return cursor->rc == 0 ? message : (msgpack_slice_t){0};
}

static bool s_is_at_number (msgpack_cursor_t cursor)
{
    (void) msgpack_cursor_uint (&cursor);
    return cursor.rc == 0;
}

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    msgpack_cursor_t *cursor = &decoder->cursor;
    dtkv_piece_decode (request, decoder);
    (void) s_read_message (cursor);
    request->flags = PROTOCOL_FLAG_PARENTS;
    request->patch.is_conditional = !msgpack_cursor_take_nil (cursor);
    request->rights =
        request->patch.is_conditional ? PROTOCOL_RIGHT_WRITE | PROTOCOL_RIGHT_READ : 0;
    request->patch.has_digest = request->patch.is_conditional && s_is_at_number (*cursor);
    if (request->patch.has_digest) {
        request->patch.digest = msgpack_cursor_uint (cursor);
    } else if (request->patch.is_conditional) {
        dtkv_require_array (cursor, 2);
        request->patch.index = msgpack_cursor_uint (cursor);
        request->patch.count = msgpack_cursor_uint (cursor);
    }
    request->item_count = msgpack_cursor_array (cursor);
    if (request->item_count > PROTOCOL_PATCH_ITEMS_MAX) {
        dtkv_decoder_abandon (decoder);
        return;
    }
    request->items = *cursor;
    request->only_removes = true;
    uint64_t paths_bytes = 0;
    for (uint32_t i = 0; i < request->item_count && cursor->rc == 0; i++) {
        const s_item_t item = s_read_item (cursor);
        request->only_removes &= item.action >= PROTOCOL_PATCH_REMOVE;
        paths_bytes += request->path.bytes + 1 + item.name.bytes;
    }
    if (paths_bytes > PROTOCOL_PATCH_PATHS_BYTES_MAX) {
        dtkv_decoder_refuse (decoder, DTKV_BATCH_TOO_LARGE);
    }
}

dtkv_patch_item_t dtkv_patch_next (dtkv_request_t *request, dt_buffer_t *path)
{
    const s_item_t item = s_read_item (&request->items);
    dt_assert (request->items.rc == 0);
    dtkv_buffer_set (path, request->path.data, request->path.bytes);
    dt_buffer_append (path, ".", request->path.bytes > 0 && item.name.bytes > 0);
    dt_buffer_append (path, item.name.data, item.name.bytes);
    return item;
}

msgpack_slice_t dtkv_patch_message (uint16_t operation, const void *body, size_t bytes)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (body, bytes);
    uint64_t inner = operation;
    if (operation == PROTOCOL_GUARDED) {
        (void) msgpack_cursor_array (&cursor);
        msgpack_cursor_skip (&cursor, DTKV_INNER_DEPTH);
        inner = msgpack_cursor_uint (&cursor);
    }
    const bool is_part = inner == PROTOCOL_TRANSACTION;
    if (is_part) { // It has no conditions, and its first piece has the message.
        (void) msgpack_cursor_array (&cursor);
        dtkv_require_array (&cursor, 0);
        dtkv_require (&cursor, msgpack_cursor_array (&cursor) > 0);
        (void) msgpack_cursor_array (&cursor);
        inner = msgpack_cursor_uint (&cursor);
    }
    if (inner != PROTOCOL_PATCH) {
        return (msgpack_slice_t){0};
    }
    (void) msgpack_cursor_array (&cursor);
    (void) msgpack_cursor_bytes (&cursor);
    if (is_part) {
        msgpack_cursor_skip (&cursor, DTKV_INNER_DEPTH);
    }
    return s_read_message (&cursor);
}

// Whether a patch can change the node, provided that it can change the directory above it.
static bool s_is_ordinary (const dtkv_tree_t *tree, const dtkv_node_t *node)
{
    return (node->flags & ~DTKV_NODE_DIRECTORY) == 0 &&
           !(node->parent == tree->root && *dtkv_node_name (node) == '@');
}

// A write or a creation leaves a newer index. A removal leaves none, but it lowers the count.
static bool s_is_unchanged (const dtkv_tree_t *tree, const dtkv_request_t *request)
{
    const dtkv_node_t *top = dtkv_tree_find (tree, request->path.data, request->path.bytes);
    if (!top || !s_is_ordinary (tree, top)) {
        return request->patch.count == 0;
    }
    // Renaming a directory above the path can bring other keys here, which keep their old indexes.
    bool is_newer = top->modify_index > request->patch.index;
    for (const dtkv_directory_t *above = top->parent; above; above = above->node.parent) {
        is_newer |= above->node.modify_index > request->patch.index;
    }
    uint64_t count = 1;
    if (dtkv_node_is_directory (top)) {
        dtkv_walk_t walk;
        dtkv_walk_init (&walk, dtkv_node_directory (top), NULL, 0);
        for (const dtkv_node_t *node;
             !is_newer && count <= request->patch.count && (node = dtkv_walk_next (&walk));) {
            if (s_is_ordinary (tree, node)) {
                is_newer = node->modify_index > request->patch.index;
                count++;
            } else {
                walk.entered = NULL;
            }
            raft_pacer_charge (tree->pacer, DTKV_COST_VISIT_NS + node->name_bytes);
        }
        dtkv_walk_deinit (&walk);
    }
    return !is_newer &&
           (count == request->patch.count || dt_planted (DT_PLANTED_PATCH_MISSES_REMOVAL));
}

static uint64_t s_digest_of (const dtkv_node_t *node, const uint8_t *path, size_t bytes)
{
    return protocol_patch_digest (path, bytes, node->modify_index, dtkv_node_value (node),
                                  node->value_bytes);
}

// Of the ordinary keys and directories at and below a path in this group.
static uint64_t s_digest (const dtkv_tree_t *tree, const dtkv_path_t *path)
{
    const dtkv_node_t *top = dtkv_tree_find (tree, path->data, path->bytes);
    if (!top || !s_is_ordinary (tree, top)) {
        return 0;
    }
    uint64_t digest = s_digest_of (top, path->data, path->bytes);
    if (!dtkv_node_is_directory (top)) {
        return digest;
    }
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (top), path->data, path->bytes);
    for (const dtkv_node_t *node; (node = dtkv_walk_next (&walk));) {
        if (s_is_ordinary (tree, node)) {
            digest += s_digest_of (node, walk.path.data, walk.path.bytes);
        } else {
            walk.entered = NULL;
        }
        raft_pacer_charge (tree->pacer, dtkv_cost_of_item (walk.path.bytes + node->value_bytes));
    }
    dtkv_walk_deinit (&walk);
    return digest;
}

// FROZEN, like the estimates of transactions.
static uint64_t s_estimate (const dtkv_context_t *context, const dtkv_request_t *request)
{
    const dtkv_directory_t *top =
        dtkv_find_directory (context->tree, request->path.data, request->path.bytes);
    const uint64_t walked = top && request->patch.is_conditional ? top->descendants : 0;
    const uint64_t hashed = top && request->patch.has_digest ? top->below_bytes : 0;
    return (uint64_t) request->item_count * DTKV_COST_OPERATION_NS + walked * DTKV_COST_LISTED_NS +
           hashed / DTKV_COST_BYTES_PER_NS;
}

// 0, or why the patch is refused as a whole.
static int s_admit (const dtkv_context_t *self, const dtkv_request_t *request)
{
    if (self->work_ms_max > 0 && s_estimate (self, request) > self->work_ms_max * 1000000) {
        return dtkv_transact_refuse_work (self, "the", "; use a smaller subtree");
    }
    if (!request->patch.is_conditional) {
        return 0;
    }
    if (request->piece.role == DTKV_PIECE_DIGEST) { // The home compares the sum of all groups.
        if (!self->part->is_promised) {
            dtkv_piece_report_number (self, &request->piece, s_digest (self->tree, &request->path));
        }
        return 0;
    }
    if (dtkv_mounts_below (&self->tree->mounts, request->path.data, request->path.bytes)) {
        return DTKV_MOUNT_POINT;
    }
    if (request->patch.has_digest) {
        return s_digest (self->tree, &request->path) == request->patch.digest ? 0
                                                                              : DTKV_CAS_MISMATCH;
    }
    return s_is_unchanged (self->tree, request) ? 0 : DTKV_CAS_MISMATCH;
}

// The precondition does not see temporary keys, so an item must not destroy one that has just come.
static int s_judge_temporary (const dtkv_tree_t *tree, const dtkv_path_t *path, bool takes_along)
{
    dtkv_path_t lowest = *path;
    const dtkv_node_t *node;
    while (!(node = dtkv_tree_find (tree, lowest.data, lowest.bytes))) {
        lowest = dtkv_path_parent (&lowest);
    }
    const bool exists = lowest.bytes == path->bytes;
    if (dtkv_node_refusal (node)) {
        return dtkv_node_refusal (node);
    }
    if (dtkv_node_is_temporary (node) || dtkv_tree_temporary_above (node->parent)) {
        return DTKV_IS_TEMP_NODE;
    }
    return exists && takes_along && dtkv_node_is_directory (node) &&
                   dtkv_node_directory (node)->sums.temporaries > 0
               ? DTKV_IS_TEMP_NODE
               : 0;
}

static bool s_takes_mounts (dtkv_piece_role_t role)
{
    return role == DTKV_PIECE_OUTER || role == DTKV_PIECE_MOUNTED;
}

static int s_remove (dtkv_context_t *self, dtkv_piece_role_t role, const s_item_t *item,
                     const dtkv_path_t *path)
{
    const uint32_t flags = item->action == PROTOCOL_PATCH_REMOVE_TREE ? PROTOCOL_FLAG_RECURSIVE : 0;
    if (s_takes_mounts (role)) {
        return dtkv_piece_remove (self, role, path, flags);
    }
    // Another group may mount the patch's own directory, and only that group would know.
    const dtkv_node_t *top =
        item->name.bytes == 0 ? dtkv_tree_find (self->tree, path->data, path->bytes) : NULL;
    if (top && dtkv_node_is_directory (top)) {
        return DTKV_INVALID_KEY;
    }
    return dtkv_remove_node (self, path, flags);
}

static int s_run_item (dtkv_context_t *self, dtkv_piece_role_t role, const s_item_t *item,
                       const dt_buffer_t *whole)
{
    const dtkv_tree_t *tree = self->tree;
    if (whole->bytes == 0 || *whole->data == '@') {
        return DTKV_INVALID_KEY;
    }
    dtkv_path_t path;
    int code = dtkv_path_parse (&path, whole->data, whole->bytes, self->limits);
    if (code) {
        return code;
    }
    if (item->value.bytes > self->limits->value_bytes_max) {
        return DTKV_VALUE_TOO_LONG;
    }
    if (!s_takes_mounts (role) && dtkv_mounts_above (&tree->mounts, path.data, path.bytes)) {
        return DTKV_MOUNT_POINT;
    }
    code = s_judge_temporary (tree, &path, item->action == PROTOCOL_PATCH_REMOVE_TREE);
    if (code) {
        return code;
    }
    if (item->name.bytes > 0) { // The apply of release 0.3.0 writes `%types` without the marks.
        dtkv_types_keep_secrets (self->types, path.data, path.bytes);
    }
    switch (item->action) {
    case PROTOCOL_PATCH_PUT:
        code = dtkv_put_value (self, &path, item->value, PROTOCOL_FLAG_PARENTS);
        return code == DTKV_SUCCESS_OVERWRITE ? 0 : code;
    case PROTOCOL_PATCH_MKDIR:
        code = dtkv_make_directory (self, &path, PROTOCOL_FLAG_PARENTS);
        return code == DTKV_DIR_EXISTS ? 0 : code;
    default:
        return s_remove (self, role, item, &path);
    }
}

int dtkv_patch (dtkv_context_t *self, const dtkv_request_t *request)
{
    const dtkv_piece_role_t role = request->piece.role;
    dtkv_undo_t *const outer = self->tree->undo; // A piece is taken back with its part.
    dt_assert (!outer == (role == DTKV_PIECE_NONE));
    int code = s_admit (self, request);
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    const size_t reply_at = self->body->bytes;
    dtkv_request_t items = *request;
    dt_buffer_t path = {0};
    dtkv_undo_t undo = {0};
    uint32_t begun = 0;
    self->tree->undo = outer ? outer : &undo;
    for (; code == 0 && begun < request->item_count; begun++) {
        const s_item_t item = dtkv_patch_next (&items, &path);
        code = s_run_item (self, role, &item, &path);
        self->body->bytes = reply_at;
        raft_pacer_charge (self->tree->pacer, dtkv_cost_of_item (path.bytes + item.value.bytes));
    }
    self->tree->undo = outer;
    dt_buffer_deinit (&path);
    if (code == 0) {
        dtkv_undo_commit (&undo);
        return dtkv_reply_nil (self, DTKV_SUCCESS);
    }
    if (outer) {
        dtkv_piece_report_number (self, &request->piece, begun - 1);
    } else {
        dtkv_undo_rollback (&undo, self->tree);
    }
    msgpack_write_uint (self->body, begun - 1);
    return code;
}

static void s_weigh (dtkv_work_t *work, msgpack_cursor_t arguments)
{
    msgpack_cursor_skip (&arguments, DTKV_INNER_DEPTH);
    msgpack_cursor_skip (&arguments, DTKV_INNER_DEPTH);
    work->items += msgpack_cursor_array (&arguments);
}

static void s_size_reply (const dtkv_request_t *request, dtkv_reply_size_t *size)
{
    (void) request;
    *size = (dtkv_reply_size_t){0}; // The reply has no part for each item.
}

static void s_list_changes (dtkv_request_t request, dtkv_place_fn *place, void *context)
{
    static const uint16_t operations[] = {PROTOCOL_PUT, PROTOCOL_MKDIR, PROTOCOL_REMOVE,
                                          PROTOCOL_REMOVE};
    dt_buffer_t path = {0};
    for (uint32_t i = 0; i < request.item_count; i++) {
        const uint16_t operation = operations[dtkv_patch_next (&request, &path).action];
        place (context,
               &(dtkv_place_t){.operation = operation,
                               .path = {.data = path.data, .bytes = (uint32_t) path.bytes}});
    }
    dt_buffer_deinit (&path);
}

DTKV_WRITE (
    patch, 4, s_decode, .traits = DTKV_OPEN_ENDED | DTKV_REACHES_BELOW, .weigh = s_weigh,
    .size_reply = s_size_reply, .list_changes = s_list_changes,
    .too_many = "a patch can have 200000 items, whose whole paths can have 32 MiB together");
