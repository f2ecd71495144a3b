// put_temp, mkdir_temp, update_ttl: nodes that end by themselves, and who may change them.

#include "dtkv/core/modules/quotas/dtkv_quota.h"
#include "dtkv/core/modules/topics/dtkv_topic_lookup.h"
#include "dtkv/core/ops/dtkv_caller.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_types.h"
#include "dtkv/core/ops/dtkv_reach.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

bool dtkv_may_change (const dtkv_context_t *self, const dtkv_node_t *node)
{
    const dtkv_lifetime_t lifetime = dtkv_node_lifetime (node);
    return lifetime.owner == 0 || lifetime.owner == self->session || lifetime.attached ||
           (dtkv_caller_of (self) && dtkv_caller_owns (dtkv_caller_of (self), self->sessions, node));
}

int dtkv_may_put_temporary (const dtkv_context_t *self, const dtkv_node_t *node, uint32_t flags)
{
    if (!dtkv_node_is_temporary (node) || dtkv_node_is_attached (node)) {
        return 0;
    }
    if (!(flags & (PROTOCOL_FLAG_KEEP_TTL | PROTOCOL_FLAG_CONVERT))) {
        return DTKV_IS_TEMP_NODE;
    }
    return dtkv_may_change (self, node) ? 0 : DTKV_NOT_OWNER;
}

int dtkv_mkdir_permanent (dtkv_context_t *self, dtkv_node_t *node, const dtkv_path_t *path,
                          uint32_t flags)
{
    if (!(flags & PROTOCOL_FLAG_CONVERT)) {
        return dtkv_reply_nil (self, DTKV_IS_TEMP_NODE);
    }
    if (!dtkv_may_change (self, node)) {
        return dtkv_reply_nil (self, DTKV_NOT_OWNER);
    }
    if (dtkv_quota_judge_versions (self, path)) {
        return dtkv_reply_nil (self, DTKV_OVER_QUOTA);
    }
    const dtkv_lifetime_t for_ever = {0};
    dtkv_tree_convert (self->tree, &self->change, node, path, &for_ever);
    return dtkv_reply_nil (self, DTKV_SUCCESS_OVERWRITE);
}

static uint64_t s_deadline (const dtkv_context_t *self, uint64_t ttl_ms)
{
    return ttl_ms == 0 || ttl_ms > UINT64_MAX - self->now_ms ? UINT64_MAX : self->now_ms + ttl_ms;
}

// How long the request lets a node live, which is there already or not. 0, or why the session may
// not own it.
static int s_lifetime (const dtkv_context_t *self, const dtkv_request_t *request,
                       const dtkv_node_t *node, dtkv_lifetime_t *lifetime)
{
    const dtkv_lifetime_t before = node ? dtkv_node_lifetime (node) : (dtkv_lifetime_t){0};
    const uint64_t owner = before.owner;
    bool owned = request->flags & PROTOCOL_FLAG_OWNED;
    if (owned && !self->session) {
        return DTKV_SESSION_UNKNOWN;
    }
    if (owned && owner != self->session &&
        dtkv_temporaries_owns_at_least (&self->tree->temporaries, self->session,
                                        self->limits->session_nodes_max)) {
        return DTKV_TOO_MANY_OWNED;
    }
    *lifetime = (dtkv_lifetime_t){
        .owner = owned ? self->session : owner,
        .ttl_ms = request->key.ttl_ms,
        .deadline_ms = s_deadline (self, request->key.ttl_ms),
        .attached = before.attached && !owned,
    };
    return 0;
}

// Whether the request's session has the same principal as the session that owns a node. The owner
// may be a guest, and it may have expired without having been removed yet.
static bool s_has_same_principal (const dtkv_context_t *self, const dtkv_node_t *node)
{
    if (!self->session) {
        return false;
    }
    const dtkv_session_t *heir = dtkv_sessions_find (self->sessions, self->session, 0);
    const dtkv_session_t *owner =
        dtkv_sessions_find (self->sessions, dtkv_node_lifetime (node).owner, 0);
    return heir && owner && heir->principal == owner->principal;
}

// May a node that exists, a value or a directory as asked for, get a new lifetime?
static int s_may_renew (const dtkv_context_t *self, const dtkv_node_t *node, uint32_t flags)
{
    if (dtkv_node_is_temporary (node)) {
        const bool may = ((flags & PROTOCOL_FLAG_TAKE_OVER) && s_has_same_principal (self, node)) ||
                         dtkv_may_change (self, node);
        return may ? 0 : DTKV_NOT_OWNER;
    }
    if (!(flags & PROTOCOL_FLAG_CONVERT)) {
        return DTKV_NOT_TEMP_NODE;
    }
    if (!node->parent) {
        return DTKV_INVALID_KEY;
    }
    return dtkv_tree_temporary_above (node->parent) ? DTKV_UNDER_TEMP_DIR : 0;
}

// The node at the request's path; NULL if the request makes up a path of its own.
static dtkv_node_t *s_existing (const dtkv_context_t *self, const dtkv_request_t *request)
{
    return request->flags & PROTOCOL_FLAG_SEQUENTIAL
               ? NULL
               : dtkv_tree_find (self->tree, request->path.data, request->path.bytes);
}

// The flags of something temporary: without a time to live it needs an owner.
static void s_read_flags (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->flags = dtkv_decoder_flags (decoder);
    // No old log contains this bit, because older versions refuse it when a request arrives.
    if (request->flags & PROTOCOL_FLAG_TAKE_OVER) {
        request->flags |= PROTOCOL_FLAG_OWNED;
    }
    if (request->key.ttl_ms == 0 && !(request->flags & PROTOCOL_FLAG_OWNED)) {
        dtkv_decoder_refuse (decoder, DTKV_INVALID_TTL);
    }
}

static void s_decode_put_temp (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    dtkv_decoder_value (decoder, &request->value);
    request->key.ttl_ms = dtkv_decoder_ttl (decoder);
    s_read_flags (request, decoder);
}

// Whether put_temp is asked to leave the lifetime of a temporary key alone.
static bool s_keeps_ttl (uint32_t flags)
{
    const uint32_t overriding = PROTOCOL_FLAG_CONVERT | PROTOCOL_FLAG_TAKE_OVER;
    return (flags & PROTOCOL_FLAG_KEEP_TTL) && !(flags & overriding);
}

int dtkv_put_temp (dtkv_context_t *self, const dtkv_request_t *request)
{
    const dtkv_path_t *path = &request->path;
    dtkv_lifetime_t lifetime;
    dtkv_node_t *node = s_existing (self, request);
    if (dtkv_node_refusal (node)) {
        return dtkv_reply_nil (self, dtkv_node_refusal (node));
    }
    if (node && dtkv_node_is_directory (node)) {
        return dtkv_reply_nil (self, DTKV_DIR_EXISTS);
    }
    int code = node ? s_may_renew (self, node, request->flags) : 0;
    if (!code && node && s_keeps_ttl (request->flags) && self->has_level_11) {
        return dtkv_put_value (self, path, request->value, request->flags);
    }
    if (!code) {
        code = s_lifetime (self, request, node, &lifetime);
    }
    if (!code && node) {
        code = dtkv_types_judge_value (self, node, path, request->value);
        code = code ? code : dtkv_quota_judge_value (self, node, path, request->value.bytes);
    }
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    if (!node) {
        self->lifetime = lifetime;
        code = dtkv_put_value (self, path, request->value, request->flags);
        self->lifetime = (dtkv_lifetime_t){0};
        return code;
    }
    if (!dtkv_reply_previous (self, node, request->flags)) {
        return dtkv_reply_nil (self, DTKV_BATCH_TOO_LARGE);
    }
    dtkv_tree_overwrite_for (self->tree, &self->change, node, path, request->value.data,
                             request->value.bytes, &lifetime);
    return DTKV_SUCCESS_OVERWRITE;
}

// May a permanent directory go in one entry, and is there nothing below it that ends before?
static int s_may_end (const dtkv_context_t *self, const dtkv_directory_t *directory,
                      const dtkv_path_t *path)
{
    if (dtkv_topic_is_below (self->tree, path)) {
        return DTKV_IS_TOPIC;
    }
    if (dtkv_mounts_below (&self->tree->mounts, path->data, path->bytes)) {
        return dtkv_refuse (self->why, DTKV_MOUNT_POINT, DTKV_TTL_SPANS_GROUPS);
    }
    if (directory->descendants > self->limits->batch_items_max) {
        return DTKV_BATCH_TOO_LARGE;
    }
    if (directory->sums.contenders > 0) {
        return DTKV_IS_LOCK_NODE;
    }
    return directory->sums.temporaries > 0 ? DTKV_IS_TEMP_NODE : 0;
}

static int s_mkdir_existing (dtkv_context_t *self, const dtkv_request_t *request, dtkv_node_t *node)
{
    dtkv_lifetime_t lifetime;
    bool renews = dtkv_node_is_temporary (node);
    int code = s_may_renew (self, node, request->flags);
    if (!code && !renews) {
        code = s_may_end (self, dtkv_node_directory (node), &request->path);
    }
    if (!code) {
        code = s_lifetime (self, request, node, &lifetime);
    }
    if (code) {
        return code;
    }
    if (renews) {
        dtkv_tree_renew (self->tree, &self->change, node, &request->path, &lifetime);
        // To the new owner, DIR_EXISTS would look like a refusal.
        return request->flags & PROTOCOL_FLAG_TAKE_OVER ? DTKV_SUCCESS_OVERWRITE : DTKV_DIR_EXISTS;
    }
    dtkv_tree_convert (self->tree, &self->change, node, &request->path, &lifetime);
    return DTKV_SUCCESS_OVERWRITE;
}

static void s_decode_mkdir_temp (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->key.ttl_ms = dtkv_decoder_ttl (decoder);
    s_read_flags (request, decoder);
}

int dtkv_mkdir_temp (dtkv_context_t *self, const dtkv_request_t *request)
{
    const dtkv_path_t *path = &request->path;
    dtkv_node_t *node = s_existing (self, request);
    if (dtkv_node_refusal (node)) {
        return dtkv_reply_nil (self, dtkv_node_refusal (node));
    }
    if (node) {
        return dtkv_reply_nil (self, dtkv_node_is_directory (node)
                                         ? s_mkdir_existing (self, request, node)
                                         : DTKV_VALUE_EXISTS);
    }
    int code = s_lifetime (self, request, NULL, &self->lifetime);
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    code = dtkv_make_directory (self, path, request->flags);
    self->lifetime = (dtkv_lifetime_t){0};
    return code;
}

static void s_decode_update_ttl (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->key.ttl_ms = dtkv_decoder_ttl (decoder);
}

int dtkv_update_ttl (dtkv_context_t *self, const dtkv_request_t *request)
{
    const dtkv_path_t *path = &request->path;
    dtkv_node_t *node = dtkv_tree_find (self->tree, path->data, path->bytes);
    if (dtkv_node_refusal (node)) {
        return dtkv_reply_nil (self, dtkv_node_refusal (node));
    }
    if (!node || !dtkv_node_is_temporary (node)) {
        return dtkv_reply_nil (self, node ? DTKV_NOT_TEMP_NODE : DTKV_NOT_FOUND);
    }
    if (!dtkv_may_change (self, node)) {
        return dtkv_reply_nil (self, DTKV_NOT_OWNER);
    }
    dtkv_lifetime_t lifetime = dtkv_node_lifetime (node);
    if (request->key.ttl_ms == 0 && !lifetime.owner) {
        return dtkv_reply_nil (self, DTKV_INVALID_TTL);
    }
    lifetime.ttl_ms = request->key.ttl_ms;
    lifetime.deadline_ms = s_deadline (self, request->key.ttl_ms);
    dtkv_tree_renew (self->tree, &self->change, node, path, &lifetime);
    msgpack_write_array (self->body, 1);
    msgpack_write_uint (self->body, lifetime.ttl_ms);
    return DTKV_SUCCESS;
}

DTKV_WRITE (put_temp, 3, s_decode_put_temp, .traits = DTKV_MAKES_PARENTS | DTKV_RETURNS_KEY);
DTKV_WRITE (mkdir_temp, 2, s_decode_mkdir_temp, .traits = DTKV_MAKES_PARENTS | DTKV_UPROOTS,
            .harmless_code = DTKV_DIR_EXISTS);
DTKV_WRITE (update_ttl, 2, s_decode_update_ttl);
