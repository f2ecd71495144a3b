// mount, unmount: a subtree begins to live in another group, or in this one again.
//
// Neither knows of the other group: whoever mounts makes the directory there first, and before an
// unmount it is mounted away there (docs/internals/PROTOCOL.md, "Mount points"). Both are done again without
// harm.

#include <inttypes.h>

#include "dtkv/core/modules/dtkv_module.h"
#include "dtkv/core/modules/quotas/dtkv_quota.h"
#include "dtkv/core/modules/topics/dtkv_feed_span.h"
#include "dtkv/core/modules/topics/dtkv_topic_lookup.h"
#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_route.h"
#include "dtkv/core/ops/dtkv_share.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_index.h"

// For a change feed, the directory stays.
static void s_replace (dtkv_context_t *self, dtkv_node_t *old, const dtkv_path_t *path,
                       dtkv_node_t *node)
{
    dtkv_feeds_t *feeds = &self->tree->topics->feeds;
    dtkv_directory_t *parent = old->parent;
    const bool was_muted = self->tree->is_muted;
    feeds->unreported = old;
    dtkv_tree_remove (self->tree, &self->change, old, path);
    feeds->unreported = NULL;
    self->tree->is_muted = true;
    dtkv_tree_create (self->tree, &self->change, parent, path, node);
    self->tree->is_muted = was_muted;
}

// May a mount point take the place of a node that is none? 0, or why not.
static int s_may_replace (const dtkv_context_t *self, const dtkv_node_t *node,
                          const dtkv_path_t *path, uint32_t flags)
{
    if (dtkv_node_refusal (node)) {
        return dtkv_node_refusal (node);
    }
    if (!dtkv_node_is_directory (node)) {
        return DTKV_VALUE_EXISTS;
    }
    if (dtkv_node_is_temporary (node)) {
        return DTKV_IS_TEMP_NODE;
    }
    const dtkv_directory_t *directory = dtkv_node_directory (node);
    if (directory->descendants && !(flags & PROTOCOL_FLAG_RECURSIVE)) {
        return DTKV_HAS_CHILDREN;
    }
    if (directory->descendants + 1 > self->removals_left) {
        return DTKV_BATCH_TOO_LARGE;
    }
    if (directory->sums.contenders > 0) {
        return DTKV_IS_LOCK_NODE;
    }
    if (dtkv_topic_is_below (self->tree, path)) {
        return DTKV_IS_TOPIC;
    }
    if (dtkv_mounts_below (&self->tree->mounts, path->data, path->bytes)) {
        return DTKV_MOUNT_POINT;
    }
    return dtkv_tree_temporary_above (node->parent) ? DTKV_UNDER_TEMP_DIR : 0;
}

static bool s_is_table_full (const dtkv_context_t *self, const dtkv_path_t *path)
{
    const dtkv_mounts_t *mounts = &self->tree->mounts;
    const bool fits =
        mounts->count < DTKV_MOUNTS_MAX &&
        (path->bytes <= DTKV_MOUNT_SHORT_BYTES || mounts->path_bytes < DTKV_MOUNTS_PATH_BYTES_MAX);
    return mounts->count >= self->limits->batch_items_max && !(self->has_level_11 && fits);
}

static size_t s_value_bytes (uint32_t group)
{
    dt_buffer_t value = {0};
    dtkv_mount_write (group, &value);
    const size_t bytes = value.bytes;
    dt_buffer_deinit (&value);
    return bytes;
}

// The directory for a mount point where nothing is. It must not end with one above it: nobody would
// find what is in the other group.
static int s_make_parent (dtkv_context_t *self, const dtkv_request_t *request,
                          dtkv_directory_t **parent)
{
    const dtkv_load_t load = {
        .nodes = 1,
        .bytes = s_value_bytes (request->subtree.target),
    };
    self->lifetime = (dtkv_lifetime_t){.ttl_ms = 1}; // as what may not be below a temporary one
    int code = dtkv_make_parent (self, &request->path, request->flags, &load, parent);
    self->lifetime = (dtkv_lifetime_t){0};
    return code;
}

static void s_decode_mount (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->subtree.target = (uint32_t) msgpack_cursor_uint_max (&decoder->cursor, UINT32_MAX);
    request->flags = dtkv_decoder_flags (decoder);
    // Logs from below level 13 may have anything here.
    msgpack_cursor_t ahead = decoder->cursor;
    (void) msgpack_cursor_uint (&ahead);
    if (ahead.rc == 0 && dtkv_decoder_more (decoder)) {
        request->subtree.former_index = msgpack_cursor_uint (&decoder->cursor);
    }
}

// This group is about to get the path from a group that is at `former`. Its indexes, and so its fencing
// tokens, continue above that. Whoever may mount may do this, so it has a bound.
static int s_take_over (dtkv_context_t *self, uint64_t former)
{
    const uint64_t index = self->change.index;
    if (former >= index && former > PROTOCOL_INDEX_MAX / 4) {
        return dtkv_refuse (self->why, DTKV_BAD_CHANGE,
                            "fencing tokens at this path would fall; first run dtctl --group %" PRIu32
                            " raise-index with a number above %" PRIu64,
                            self->tree->group_id, former);
    }
    const uint64_t next = protocol_index_apart (self->tree->group_id, index, former);
    self->tree->skips_to = next > index && former <= PROTOCOL_INDEX_MAX / 4 ? next : 0;
    return DTKV_SUCCESS;
}

int dtkv_mount (dtkv_context_t *self, const dtkv_request_t *request)
{
    const dtkv_path_t *path = &request->path;
    uint32_t group = request->subtree.target;
    if (path->bytes == 0) {
        return dtkv_reply_nil (self, DTKV_INVALID_KEY);
    }
    if (self->tree->has_level_13 && request->subtree.former_index > 0 &&
        group == self->tree->group_id) {
        return dtkv_reply_nil (self, s_take_over (self, request->subtree.former_index));
    }
    dtkv_node_t *node = dtkv_tree_find (self->tree, path->data, path->bytes);
    if (node && dtkv_node_is_mount (node)) {
        const dtkv_mount_t *mount =
            dtkv_mounts_above (&self->tree->mounts, path->data, path->bytes);
        return mount->group == group ? dtkv_reply_nil (self, DTKV_SUCCESS)
                                     : dtkv_reply_moved (self->body, mount);
    }
    int code = node ? s_may_replace (self, node, path, request->flags) : 0;
    code = code ? code : DTKV_FIRST_OF (DTKV_ENTRY_ORDER, hooks->admit_mount, self, request, node);
    if (!code && s_is_table_full (self, path)) {
        code = DTKV_BATCH_TOO_LARGE;
    }
    code = code ? code : dtkv_share_judge (self, PROTOCOL_POOL_MOUNTS, path);
    if (!code && node) {
        code = dtkv_quota_judge_value (self, node, path, s_value_bytes (group));
    }
    dtkv_directory_t *parent = NULL;
    if (!code && !node) {
        code = s_make_parent (self, request, &parent);
    }
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    dtkv_node_t *mount =
        dtkv_node_new_mount (dtkv_path_name (path), dtkv_path_name_bytes (path), group);
    if (node) {
        s_replace (self, node, path, mount);
    } else {
        dtkv_tree_create (self->tree, &self->change, parent, path, mount);
    }
    dtkv_feeds_note_mount (self, request);
    return dtkv_reply_nil (self, DTKV_SUCCESS);
}

static void s_decode_unmount (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->subtree.is_any_target = !dtkv_decoder_more (decoder);
    if (!request->subtree.is_any_target) {
        request->subtree.target = (uint32_t) msgpack_cursor_uint_max (&decoder->cursor, UINT32_MAX);
    }
}

int dtkv_unmount (dtkv_context_t *self, const dtkv_request_t *request)
{
    const dtkv_path_t *path = &request->path;
    dtkv_mounts_t *mounts = &self->tree->mounts;
    const dtkv_mount_t *area = dtkv_borders_above (mounts, DTKV_LEFT_AREA, path->data, path->bytes);
    if (area && area->path_bytes == path->bytes) { // To clients, it is a mount point of group 0.
        if (!request->subtree.is_any_target && request->subtree.target != 0) {
            return dtkv_reply_moved (self->body, area);
        }
        dtkv_borders_drop (mounts, DTKV_ENCLAVE, path->data, path->bytes);
        dtkv_borders_drop (mounts, DTKV_LEFT_AREA, path->data, path->bytes);
        return dtkv_reply_nil (self, DTKV_SUCCESS);
    }
    dtkv_node_t *node = dtkv_tree_find (self->tree, path->data, path->bytes);
    if (!node) {
        return dtkv_reply_nil (self, DTKV_NOT_FOUND);
    }
    if (!dtkv_node_is_mount (node)) {
        return dtkv_reply_nil (self,
                               dtkv_node_is_directory (node) ? DTKV_DIR_EXISTS : DTKV_VALUE_EXISTS);
    }
    const dtkv_mount_t *mount = dtkv_mounts_above (&self->tree->mounts, path->data, path->bytes);
    if (!request->subtree.is_any_target && request->subtree.target != mount->group) {
        return dtkv_reply_moved (self->body, mount);
    }
    if (self->tree->splices_types && mount->group != 0) { // From feature level 12 on.
        dtkv_versions_note_loss (self->tree->versions, path);
    }
    s_replace (self, node, path,
                      dtkv_node_new_directory (dtkv_path_name (path), dtkv_path_name_bytes (path)));
    return dtkv_reply_nil (self, DTKV_SUCCESS);
}

DTKV_WRITE (mount, 2, s_decode_mount, .traits = DTKV_UPROOTS);
DTKV_WRITE (unmount, 1, s_decode_unmount, .traits = DTKV_UPROOTS);
