// subtree_move, subtree_cancel, subtree_status and subtree_check. These only record and report a move.
// The source's leader carries it out (dtkv_step.h).

#include "dtkv/core/modules/migration/dtkv_subtree.h"

#include <inttypes.h>

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/dtkv_module.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/modules/tracks/dtkv_tracks.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_route.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "transport/protocol/msgpack_writer.h"

enum { REMAINS_MAX = 10000 }; // Nodes that earlier moves may have left at the target's path.

static const char s_too_many_parts[] = "would hold too many parts of subtrees that live elsewhere";

static int s_is_busy (const dtkv_tree_t *tree, dt_buffer_t *why)
{
    return dtkv_refuse (why, DTKV_CHANGE_BUSY,
                        "group %" PRIu32 " is still busy with an earlier move", tree->group_id);
}

int dtkv_subtree_may_leave (const dtkv_tree_t *tree, const dtkv_path_t *path,
                            const dtkv_subtree_groups_t *groups, dt_buffer_t *why)
{
    const dtkv_node_t *node = dtkv_tree_find (tree, path->data, path->bytes);
    const char *fault = NULL;
    if (path->bytes == 0 || *path->data == '@') {
        fault = "the root directory, and paths that begin with @, cannot be moved";
    } else if (!node) {
        fault = "the path does not exist";
    } else if (node->parent->node.flags & DTKV_NODE_TOPIC) {
        fault = "a part of a topic cannot be moved; move the whole topic";
    } else if ((node->flags & ~DTKV_NODE_TOPIC) != DTKV_NODE_DIRECTORY ||
               dtkv_tree_temporary_above (node->parent)) {
        fault = "only a topic or a permanent directory can be moved, and not one in a temporary "
                "directory";
    } else if (dtkv_borders_below (&tree->mounts, DTKV_LEFT_AREA, path->data, path->bytes)) {
        fault =
            "the group holds only parts of a directory below the path; move those parts instead";
    } else if (DTKV_FIRST_OF (DTKV_ENTRY_ORDER, hooks->admit_move, tree, path, why)) {
        return DTKV_BAD_CHANGE;
    } else if (groups->target == groups->source) {
        fault = "the subtree is already in that group";
    } else if (groups->target == 0 || groups->holder == groups->source) {
        fault = "the target must not be 0, and the holder must not be the source";
    }
    if (fault) {
        return dtkv_refuse (why, DTKV_BAD_CHANGE, "%s", fault);
    }
    const dtkv_migration_t *migration = tree->migration;
    const bool is_busy =
        protocol_subtree_is_running (migration->departure.phase) || migration->arrival.attempt != 0;
    return is_busy ? s_is_busy (tree, why) : 0;
}

// Whether a node is what unmounts and moves leave behind: mount points that lead to group 0, and the
// directories above them. An empty directory further down may be a subtree that is mounted from here.
// The enclaves in `parts` do not count.
static bool s_is_remains (const dtkv_node_t *top, const dtkv_path_t *path,
                          const dtkv_mounts_t *parts)
{
    if (top->flags != DTKV_NODE_DIRECTORY) {
        return false;
    }
    bool is_remains = true;
    uint64_t nodes = 1;
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (top), path->data, path->bytes);
    for (const dtkv_node_t *node; is_remains && (node = dtkv_walk_next (&walk));) {
        if (dtkv_borders_above (parts, DTKV_ENCLAVE, walk.path.data, walk.path.bytes)) {
            walk.entered = NULL;
            continue;
        }
        is_remains = ++nodes <= REMAINS_MAX &&
                     (dtkv_node_is_mount (node) ? *dtkv_node_value (node) == '0'
                                                : node->flags == DTKV_NODE_DIRECTORY &&
                                                      dtkv_node_subtree_nodes (node) > 1);
    }
    dtkv_walk_deinit (&walk);
    return is_remains;
}

void dtkv_subtree_list_enclaves (const dtkv_tree_t *tree, msgpack_slice_t path, uint32_t target,
                                 dt_buffer_t *run)
{
    const size_t end = dtkv_by_path_end (&tree->mounts.items, path.data, path.bytes);
    // A list that is cut short here is still too long for the target.
    for (size_t at = dtkv_mounts_before (&tree->mounts, path.data, path.bytes);
         at < end && run->bytes < DTKV_BORDERS_BYTES_MAX; at++) {
        const dtkv_mount_t *mount = dtkv_mounts_at (&tree->mounts, at);
        if (mount->group == target) {
            msgpack_write_bin (run, mount->path, mount->path_bytes);
        }
    }
}

// Whether the target serves each of the enclaves in `parts`, and nothing above them.
static bool s_holds_parts (const dtkv_tree_t *tree, const dtkv_path_t *path,
                           const dtkv_mounts_t *parts)
{
    const dtkv_mount_t *part;
    for (size_t i = 0; (part = dt_ranked_at (&parts->borders[DTKV_ENCLAVE], i)); i++) {
        const dtkv_node_t *node = dtkv_tree_find (tree, part->path, part->path_bytes);
        if (!node || (node->flags & ~DTKV_NODE_TOPIC) != DTKV_NODE_DIRECTORY ||
            part->path_bytes == path->bytes ||
            !dtkv_path_is_below (part->path, part->path_bytes, path->data, path->bytes) ||
            dtkv_mounts_above (&tree->mounts, part->path, part->path_bytes) ||
            dtkv_borders_below (&tree->mounts, DTKV_LEFT_AREA, part->path, part->path_bytes) ||
            dtkv_borders_above (&tree->mounts, DTKV_ENCLAVE, path->data, path->bytes)) {
            return false;
        }
    }
    return true;
}

msgpack_slice_t dtkv_subtree_enclave_to_fetch (const dtkv_tree_t *tree, msgpack_slice_t enclaves)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (enclaves.data, enclaves.bytes);
    while (msgpack_cursor_left (&cursor) > 0 && cursor.rc == 0) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
        if (DTKV_FIRST_OF (DTKV_ENTRY_ORDER, hooks->must_fetch, tree, path)) {
            return path;
        }
    }
    return (msgpack_slice_t){0};
}

// The node at a path, or else the lowest one above it.
static const dtkv_node_t *s_lowest (const dtkv_tree_t *tree, dtkv_path_t path)
{
    const dtkv_node_t *node;
    while (!(node = dtkv_tree_find (tree, path.data, path.bytes))) {
        path = dtkv_path_parent (&path);
    }
    return node;
}

// Left areas do not nest, so a mark in the middle of an enclave cannot become one.
static bool s_may_become_area (const dtkv_tree_t *tree, const dtkv_mount_t *mount)
{
    const dtkv_mount_t *enclave =
        dtkv_borders_above (&tree->mounts, DTKV_ENCLAVE, mount->path, mount->path_bytes);
    return dtkv_subtree_may_have_borders (tree) && mount->group == 0 &&
           !(enclave && enclave->path_bytes < mount->path_bytes);
}

// Whether there is space for the borders of an arrival. It adds at most two at or above its path.
static bool s_borders_fit (const dtkv_tree_t *tree, const dtkv_path_t *path,
                           const dtkv_mounts_t *parts)
{
    return tree->mounts.border_bytes + parts->border_bytes +
               2 * ((uint64_t) path->bytes + DTKV_MOUNT_MEMORY) <=
           DTKV_BORDERS_BYTES_MAX;
}

// What is in the way at the target's path; NULL if nothing is.
static const char *s_obstacle (const dtkv_tree_t *tree, const dtkv_path_t *path,
                               const dtkv_subtree_groups_t *groups, const dtkv_mounts_t *parts)
{
    const dtkv_mount_t *mount = dtkv_mounts_node_above (&tree->mounts, path->data, path->bytes);
    if (mount && mount->path_bytes < path->bytes && !s_may_become_area (tree, mount)) {
        return "has a mount point above the path; choose another group, such as a new one";
    }
    const dtkv_mount_t *above = dtkv_mounts_above (&tree->mounts, path->data, path->bytes);
    const bool needs_borders =
        parts->border_bytes > 0 || (above && above->path_bytes < path->bytes);
    if (needs_borders && !s_borders_fit (tree, path, parts)) {
        return s_too_many_parts;
    }
    if (!s_holds_parts (tree, path, parts)) {
        return "is mounted in the subtree, but has no permanent directory or topic there; unmount "
               "it first";
    }
    const bool returns = groups->holder == groups->target && dtkv_subtree_may_have_borders (tree);
    const char *obstacle =
        DTKV_FIRST_OF (DTKV_SAVING_ORDER, hooks->obstacle, tree, path, parts, returns);
    if (obstacle) {
        return obstacle;
    }
    if (groups->holder == groups->target) {
        return mount && mount->group == groups->source ? NULL
                                                       : "does not mount the source at the path";
    }
    if (mount) {
        return mount->group == 0 ? NULL : "already has a mount point at the path";
    }
    const dtkv_node_t *node = dtkv_tree_find (tree, path->data, path->bytes);
    if (node && !s_is_remains (node, path, parts)) {
        return "already holds data at the path";
    }
    node = s_lowest (tree, *path);
    return node->flags != DTKV_NODE_DIRECTORY || dtkv_tree_temporary_above (node->parent)
               ? "has a key, a lock, a topic or a temporary directory above the path"
               : NULL;
}

// The same, for the enclaves that a run lists.
static const char *s_obstacle_beside (const dtkv_tree_t *tree, const dtkv_path_t *path,
                                      const dtkv_subtree_groups_t *groups, msgpack_slice_t enclaves)
{
    if (enclaves.bytes > 0 && !dtkv_subtree_may_have_borders (tree)) {
        return "holds a part of the subtree, and is below feature level 11; run dtctl level raise";
    }
    dtkv_mounts_t parts = {0};
    const char *obstacle = dtkv_borders_read (&parts, DTKV_ENCLAVE, enclaves)
                               ? s_obstacle (tree, path, groups, &parts)
                               : s_too_many_parts;
    dtkv_mounts_deinit (&parts);
    return obstacle;
}

// Whether a transaction has been promised a write at or above a path.
static bool s_is_held (const dtkv_tree_t *tree, msgpack_slice_t path)
{
    dt_buffer_t child = {0};
    dt_buffer_append (&child, path.data, path.bytes);
    dt_buffer_printf (&child, ".@");
    const bool is_held = dtkv_holds_against (
        &tree->cross->holds, (msgpack_slice_t){child.data, child.bytes}, false, DTKV_HOLD_GRANTED);
    dt_buffer_deinit (&child);
    return is_held;
}

// The commit of a removal can come long after the home has let others write there again.
static bool s_may_be_removed (const dtkv_tree_t *tree, const dtkv_path_t *path,
                              msgpack_slice_t enclaves)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (enclaves.data, enclaves.bytes);
    bool is_held = s_is_held (tree, (msgpack_slice_t){path->data, path->bytes});
    while (!is_held && msgpack_cursor_left (&cursor) > 0 && cursor.rc == 0) {
        is_held = s_is_held (tree, msgpack_cursor_bytes (&cursor));
    }
    return is_held;
}

int dtkv_subtree_may_arrive (const dtkv_tree_t *tree, const dtkv_path_t *path,
                             const dtkv_subtree_groups_t *groups, msgpack_slice_t enclaves,
                             dt_buffer_t *why)
{
    const dtkv_departure_t *departure = &tree->migration->departure;
    if (departure->phase == PROTOCOL_SUBTREE_SWITCHED) {
        return s_is_busy (tree, why); // Its mount point is not final yet.
    }
    // Two opposite moves run together if the inner one fetches an enclave for the outer one, which waits.
    const dt_buffer_t *leaving = &departure->path;
    const bool is_opposite = dtkv_subtree_may_have_borders (tree) &&
                             dtkv_departure_is_copying (departure) &&
                             departure->target == groups->source && leaving->bytes != path->bytes;
    if (is_opposite && departure->holder == departure->target &&
        dtkv_path_is_below (leaving->data, leaving->bytes, path->data, path->bytes)) {
        return s_is_busy (tree, why);
    }
    const bool is_fetched =
        is_opposite && groups->holder == groups->target &&
        departure->phase == PROTOCOL_SUBTREE_COPYING &&
        dtkv_path_is_below (path->data, path->bytes, leaving->data, leaving->bytes);
    // The nodes of a hidden subtree are not data that the group holds.
    const dt_buffer_t *hidden = &tree->hidden.path;
    if (dtkv_subtree_may_have_borders (tree) && tree->hidden.top &&
        !dtkv_departure_is_copying (departure) &&
        (dtkv_path_is_below (path->data, path->bytes, hidden->data, hidden->bytes) ||
         dtkv_path_is_below (hidden->data, hidden->bytes, path->data, path->bytes))) {
        return s_is_busy (tree, why);
    }
    // Waiting for a departure could last for ever, because that move may be waiting for this one.
    const char *obstacle = path->bytes == 0 || *path->data == '@' ? "cannot take that path"
                           : dtkv_departure_is_copying (departure) && !is_fetched
                               ? "is moving a subtree to another group"
                               : s_obstacle_beside (tree, path, groups, enclaves);
    if (obstacle) {
        return dtkv_refuse (why, DTKV_BAD_CHANGE, "the target, group %" PRIu32 ", %s",
                            groups->target, obstacle);
    }
    if (tree->cross->holds.granted > 0 && s_may_be_removed (tree, path, enclaves)) {
        return dtkv_refuse (why, DTKV_CHANGE_BUSY,
                            "an unfinished transaction may remove a directory that the target, "
                            "group %" PRIu32 ", already has",
                            groups->target);
    }
    return tree->hidden.top ? s_is_busy (tree, why) : 0;
}

static uint32_t s_read_group (dtkv_decoder_t *decoder)
{
    return (uint32_t) msgpack_cursor_uint_max (&decoder->cursor, UINT32_MAX);
}

static uint64_t s_read_token (dtkv_decoder_t *decoder)
{
    const uint64_t token = msgpack_cursor_uint (&decoder->cursor);
    dtkv_require (&decoder->cursor, token != 0);
    return token;
}

static void s_decode_move (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->subtree.target = s_read_group (decoder);
    request->subtree.holder = s_read_group (decoder);
    request->subtree.token = s_read_token (decoder);
}

// Replace the record of a departure that has ended.
static dtkv_departure_t *s_begin (dtkv_migration_t *migration, uint64_t token, uint32_t phase)
{
    dtkv_departure_t *departure = &migration->departure;
    dt_assert (token != 0); // That token stands for "no move".
    dt_assert (!protocol_subtree_is_running (departure->phase));
    dt_buffer_deinit (&departure->path);
    dt_buffer_deinit (&departure->note);
    *departure = (dtkv_departure_t){.token = token, .phase = phase};
    migration->is_used = true;
    return departure;
}

// The move is judged when its turn has come, because earlier ones may change its groups.
static int s_join_line (dtkv_context_t *self, const dtkv_request_t *request)
{
    const size_t skip = sizeof PROTOCOL_LINE_PREFIX - 1;
    const protocol_waiting_t move = {
        .token = request->subtree.token,
        .path = {request->path.data + skip, request->path.bytes - skip},
        .target = request->subtree.target};
    if (move.path.bytes > PROTOCOL_LINE_PATH_BYTES_MAX) {
        return DTKV_KEY_TOO_LONG;
    }
    return dtkv_line_join (self->tree->migration, &move)
               ? DTKV_SUCCESS
               : dtkv_refuse (self->why, DTKV_CHANGE_BUSY,
                              "%d moves are waiting, which is the limit; cancel one or wait until "
                              "one has ended",
                              PROTOCOL_LINE_MOVES_MAX);
}

int dtkv_subtree_move (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_migration_t *migration = self->tree->migration;
    if (migration->departure.token == request->subtree.token) {
        return dtkv_reply_nil (self, DTKV_SUCCESS);
    }
    if (self->has_level_11 && request->path.bytes >= sizeof PROTOCOL_LINE_PREFIX &&
        memcmp (request->path.data, PROTOCOL_LINE_PREFIX, sizeof PROTOCOL_LINE_PREFIX - 1) == 0) {
        return dtkv_reply_nil (self, s_join_line (self, request));
    }
    const dtkv_subtree_groups_t groups = {self->tree->group_id, request->subtree.target,
                                          request->subtree.holder};
    int code = dtkv_subtree_may_leave (self->tree, &request->path, &groups, self->why);
    if (code == 0 && self->tree->has_level_13) {
        code = dtkv_tracks_admit_leaving (self->tree, &request->path, self->why);
    }
    if (code == 0) {
        dtkv_departure_t *departure =
            s_begin (migration, request->subtree.token, PROTOCOL_SUBTREE_COPYING);
        departure->target = request->subtree.target;
        departure->holder = request->subtree.holder;
        dt_buffer_append (&departure->path, request->path.data, request->path.bytes);
        dt_assert (departure->path.bytes > 0);
        dt_assert (departure->target != 0 && departure->target != self->tree->group_id);
        dt_assert (dtkv_migration_is_sound (self->tree));
    }
    return dtkv_reply_nil (self, code);
}

static void s_decode_cancel (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->subtree.token = s_read_token (decoder);
}

int dtkv_subtree_cancel (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_migration_t *migration = self->tree->migration;
    dtkv_departure_t *departure = &migration->departure;
    if (dtkv_line_update (migration, request->subtree.token, NULL) &&
        departure->token != request->subtree.token) {
        return dtkv_reply_nil (self, DTKV_SUCCESS);
    }
    int code = DTKV_SUCCESS;
    if (departure->token != request->subtree.token &&
        protocol_subtree_is_running (departure->phase)) {
        code = dtkv_refuse (self->why, DTKV_CHANGE_BUSY, "the group is running a different move");
    } else if (departure->token != request->subtree.token) {
        // The request that begins this move may still be on its way.
        s_begin (migration, request->subtree.token, PROTOCOL_SUBTREE_CANCELLED);
    } else if (dtkv_departure_is_copying (departure)) {
        dtkv_departure_end (departure, PROTOCOL_SUBTREE_CANCELLED, (msgpack_slice_t){0});
    } else if (departure->switch_index != 0 && !dt_planted (DT_PLANTED_SUBTREE_CANCELLED_LATE)) {
        code =
            dtkv_refuse (self->why, DTKV_BAD_CHANGE,
                         "the subtree has already switched to group %" PRIu32, departure->target);
    }
    // A client that is told of a cancellation relies on the move not going on.
    dt_assert (code != DTKV_SUCCESS || !protocol_subtree_is_running (departure->phase));
    dtkv_migration_check (self->tree);
    return dtkv_reply_nil (self, code);
}

static void s_decode_status (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    msgpack_cursor_t *cursor = &decoder->cursor;
    request->subtree.has_sessions = dtkv_decoder_more (decoder);
    request->item_count = request->subtree.has_sessions ? msgpack_cursor_array (cursor) : 0;
    request->items = *cursor;
    dtkv_require (cursor, request->item_count <= PROTOCOL_SUBTREE_SESSIONS_MAX);
    for (uint32_t i = 0; i < request->item_count && cursor->rc == 0; i++) {
        dtkv_require_array (cursor, 2);
        msgpack_cursor_uint (cursor);
        msgpack_cursor_uint (cursor);
    }
}

// A session counts as ended only once the group has removed it. Its deadline alone does not decide
// that, because a read-only group suspends expiry, and a new leader may be behind this one's clock.
static void s_find_ended (const dtkv_view_t *view, const dtkv_request_t *request,
                          dt_buffer_t *ended, dt_buffer_t *clients)
{
    msgpack_cursor_t cursor = request->items;
    for (uint32_t i = 0; i < request->item_count; i++) {
        msgpack_cursor_array (&cursor);
        const dtkv_session_t *session =
            dtkv_sessions_find (view->sessions, msgpack_cursor_uint (&cursor), 0);
        const uint64_t opened = msgpack_cursor_uint (&cursor);
        const uint8_t has_ended = !session || session->opened != opened;
        dt_buffer_append (ended, &has_ended, 1);
        msgpack_write_uint (clients,
                            !has_ended && session->identity ? session->identity->client_id : 0);
    }
}

dtkv_used_t dtkv_subtree_hidden_size (const dtkv_tree_t *tree)
{
    dtkv_used_t size = tree->hidden.top ? dtkv_hidden_size (tree) : (dtkv_used_t){0};
    size.bytes += DTKV_SUM (DTKV_ENTRY_ORDER, moved_bytes, tree, &tree->hidden.path);
    size.disk = DTKV_SUM (DTKV_ENTRY_ORDER, hooks->hidden_disk_bytes, tree);
    return size;
}

static protocol_departure_t s_describe_departure (const dtkv_tree_t *tree)
{
    const dtkv_departure_t *departure = &tree->migration->departure;
    dtkv_used_t size = {0};
    if (dtkv_departure_is_copying (departure)) {
        size = dtkv_tree_used (tree, departure->path.data, departure->path.bytes);
    } else if (departure->phase == PROTOCOL_SUBTREE_SWITCHED) {
        size = dtkv_subtree_hidden_size (tree);
    }
    return (protocol_departure_t){
        .token = departure->token,
        .attempt = departure->attempt,
        .keys = size.keys,
        .bytes = size.bytes,
        .disk_bytes = size.disk,
        .path = {departure->path.data, departure->path.bytes},
        .note = {departure->note.data, departure->note.bytes},
        .phase = departure->phase,
        .target = departure->target,
        .holder = departure->holder,
    };
}

static bool s_is_blank (const dtkv_view_t *view)
{
    static const char path[] = "@access";
    const dtkv_node_t *rules = dtkv_tree_find (view->tree, (const uint8_t *) path, sizeof path - 1);
    return view->sessions->count == 0 &&
           view->tree->root->descendants == (rules ? dtkv_node_subtree_nodes (rules) : 0);
}

int dtkv_subtree_status (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    const dtkv_tree_t *tree = view->tree;
    const dtkv_migration_t *migration = tree->migration;
    const dtkv_used_t hidden = dtkv_subtree_hidden_size (tree);
    dt_buffer_t ended = {0};
    dt_buffer_t clients = {0};
    s_find_ended (view, request, &ended, &clients);
    protocol_subtree_status_t status = {
        .departure = s_describe_departure (tree),
        .leftover_keys = migration->purge_ms != 0 ? hidden.keys + 1 : 0,
        .switch_index = migration->switch_index,
        .index_offset = tree->index_offset,
        .ended = {ended.data, ended.bytes},
        .clients = {clients.data, clients.bytes},
        .line = {migration->line.data, migration->line.bytes},
        .is_blank = request->subtree.has_sessions && s_is_blank (view),
    };
    if (migration->arrival.attempt != 0) {
        status.arrival = (protocol_arrival_t){
            .keys = hidden.keys,
            .bytes = hidden.bytes,
            .disk_bytes = hidden.disk,
            .path = {tree->hidden.path.data, tree->hidden.path.bytes},
            .source = migration->arrival.source,
        };
    }
    protocol_subtree_status_write (&status, reply);
    dt_buffer_deinit (&ended);
    dt_buffer_deinit (&clients);
    return DTKV_SUCCESS;
}

static void s_decode_check (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    msgpack_slice_t path;
    if (dtkv_decoder_bytes (decoder, DTKV_INVALID_KEY, &path)) {
        dtkv_decoder_refuse (decoder, dtkv_path_parse (&request->subtree.checked, path.data,
                                                       path.bytes, decoder->limits));
    }
    request->subtree.source = s_read_group (decoder);
    request->subtree.target = s_read_group (decoder);
    request->subtree.holder = s_read_group (decoder);
    request->subtree.enclaves = dtkv_decoder_more (decoder)
                                    ? msgpack_cursor_bytes (&decoder->cursor)
                                    : (msgpack_slice_t){0};
}

// A guest session has an id of the client-chosen kind, but need not stand for such a session.
static bool s_is_leased (const dtkv_sessions_t *sessions, const dtkv_lifetime_t *lifetime)
{
    if (lifetime->attached || lifetime->owner < DTKV_SESSION_CLIENT_CHOSEN) {
        return lifetime->attached;
    }
    return !dtkv_session_is_guest (dtkv_sessions_find (sessions, lifetime->owner, 0));
}

static uint64_t s_count_leased (const dtkv_view_t *view, const dtkv_path_t *path)
{
    const dtkv_temporaries_t *temporaries = &view->tree->temporaries;
    const dtkv_node_t *top = dtkv_tree_find (view->tree, path->data, path->bytes);
    const bool has_leases = temporaries->attached > 0 || view->sessions->client_chosen > 0;
    uint64_t count = 0;
    const dtkv_deadlines_t *keys = &temporaries->deadlines[DTKV_EXPIRY_KEYS];
    for (uint32_t i = 0; has_leases && i < dtkv_deadlines_count (keys); i++) {
        const dtkv_temporary_t *temporary = dtkv_deadlines_at (keys, i);
        if (dtkv_temporaries_is_in_tree (temporaries, temporary) &&
            s_is_leased (view->sessions, &temporary->lifetime)) {
            const dtkv_directory_t *above = temporary->node->parent;
            while (above && &above->node != top) {
                above = above->node.parent;
            }
            count += above != NULL;
        }
    }
    return count;
}

static void s_lower_free (uint64_t *free_now, uint64_t limit, uint64_t used)
{
    const uint64_t left = limit > used ? limit - used : 0;
    if (limit != PROTOCOL_QUOTA_NONE && left < *free_now) {
        *free_now = left;
    }
}

static void s_find_free (const dtkv_tree_t *tree, const dtkv_path_t *path,
                         protocol_subtree_check_t *check)
{
    const dtkv_quota_t *quota = dtkv_quotas_above (tree->quotas, path->data, path->bytes);
    for (; quota; quota = quota->above) {
        if (!quota->bound) {
            const dtkv_used_t used = dtkv_quota_used (quota, tree);
            s_lower_free (&check->keys_free, quota->limits.keys_max, used.keys);
            s_lower_free (&check->bytes_free, quota->limits.bytes_max, used.bytes);
            s_lower_free (&check->disk_free, quota->limits.disk_max, used.disk);
        }
    }
}

int dtkv_subtree_check (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    const dtkv_tree_t *tree = view->tree;
    const dtkv_path_t *path = &request->subtree.checked;
    const dtkv_subtree_groups_t groups = {request->subtree.source, request->subtree.target,
                                          request->subtree.holder};
    const bool is_source = tree->group_id == groups.source;
    const dtkv_mount_t *mount = dtkv_mounts_above (&tree->mounts, path->data, path->bytes);
    if (is_source && mount) {
        return dtkv_reply_moved (reply, mount);
    }
    int code = is_source ? dtkv_subtree_may_leave (tree, path, &groups, view->why)
                         : dtkv_subtree_may_arrive (tree, path, &groups, request->subtree.enclaves,
                                                    view->why);
    // This is only a read, so it can refuse at any feature level.
    code = code || !is_source ? code : dtkv_tracks_admit_leaving (tree, path, view->why);
    if (code != 0) {
        return dtkv_answer_nil (reply, code);
    }
    const dtkv_used_t size =
        is_source ? dtkv_tree_used (tree, path->data, path->bytes) : (dtkv_used_t){0};
    protocol_subtree_check_t check = {
        .keys = size.keys,
        .bytes = size.bytes,
        .key_bytes_max = view->limits->key_bytes_max,
        .value_bytes_max = view->limits->value_bytes_max,
        .depth_max = view->limits->depth_max,
        .leased_keys = is_source ? s_count_leased (view, path) : 0,
        .keys_free = UINT64_MAX,
        .bytes_free = UINT64_MAX,
        .disk_bytes = size.disk,
        .disk_free = UINT64_MAX,
    };
    // The holder's quotas count the subtree already.
    if (!is_source && groups.holder != groups.target) {
        s_find_free (tree, path, &check);
    }
    dt_buffer_t enclaves = {0};
    if (is_source && dtkv_subtree_may_have_borders (tree)) {
        dtkv_subtree_list_enclaves (tree, (msgpack_slice_t){path->data, path->bytes}, groups.target,
                                    &enclaves);
    }
    const msgpack_slice_t fetched = dtkv_subtree_enclave_to_fetch (tree, request->subtree.enclaves);
    if (!is_source && fetched.bytes > 0) {
        msgpack_write_bin (&enclaves, fetched.data, (uint32_t) fetched.bytes);
    }
    check.enclaves = (msgpack_slice_t){enclaves.data, enclaves.bytes};
    protocol_subtree_check_write (&check, reply);
    dt_buffer_deinit (&enclaves);
    return DTKV_SUCCESS;
}

DTKV_WRITE (subtree_move, 4, s_decode_move);
DTKV_WRITE (subtree_cancel, 1, s_decode_cancel);
DTKV_READ (subtree_status, 0, s_decode_status);
DTKV_READ (subtree_check, 4, s_decode_check);
