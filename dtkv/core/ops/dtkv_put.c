// put, mkdir, and the creation of missing parents.

#include <string.h>

#include "base/dt_planted.h"
#include "dtkv/core/modules/quotas/dtkv_quota.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_types.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_access_since.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_index.h"

enum {
    NUMBER_BYTES = 20, // of a uint64_t in decimal, with zeros in front
    SIBLINGS_MAX = 64, // So many names of another form may lie above the highest number.
};

// The counter does not follow a name above this, which was not made by a counter.
constexpr uint64_t NUMBER_MAX = UINT64_C (1) << 53;

// Create the directories from `have` bytes of the path's parent on, one segment after the other.
static dtkv_directory_t *s_create_parents (dtkv_context_t *self, const dtkv_path_t *path,
                                           dtkv_directory_t *directory, uint32_t have)
{
    while (have < path->parent_bytes) {
        uint32_t start = have ? have + 1 : 0;
        const uint8_t *dot = memchr (path->data + start, '.', path->bytes - start);
        dtkv_path_t missing = {
            .data = path->data,
            .bytes = (uint32_t) (dot - path->data),
            .parent_bytes = have,
        };
        dtkv_node_t *node = dtkv_node_new_directory (path->data + start, missing.bytes - start);
        dtkv_tree_create (self->tree, &self->change, directory, &missing, node);
        directory = dtkv_node_directory (node);
        have = missing.bytes;
        raft_pacer_charge (self->tree->pacer, dtkv_cost_of_item (have));
    }
    return directory;
}

// May a node, and as many directories as are missing above it, be created in a directory? A
// temporary directory goes in one entry with all that is below it, and nothing in it ends before.
static int s_may_create (const dtkv_context_t *self, dtkv_directory_t *directory, uint64_t missing)
{
    if (dtkv_node_refusal (&directory->node)) {
        return dtkv_node_is_lock (&directory->node) ? DTKV_PARENT_IS_LOCK : DTKV_IS_TOPIC;
    }
    if (self->tree->temporaries.directories == 0) {
        return 0;
    }
    const dtkv_directory_t *temporary = dtkv_tree_temporary_above (directory);
    if (!temporary) {
        return 0;
    }
    if (dtkv_lifetime_ends (&self->lifetime)) {
        return DTKV_UNDER_TEMP_DIR;
    }
    return temporary->descendants + missing + 1 > self->limits->batch_items_max
               ? DTKV_BATCH_TOO_LARGE
               : 0;
}

int dtkv_make_parent (dtkv_context_t *self, const dtkv_path_t *path, uint32_t flags,
                      const dtkv_load_t *load, dtkv_directory_t **parent)
{
    uint64_t missing = 0;
    dtkv_path_t above = dtkv_path_parent (path);
    dtkv_node_t *node = dtkv_tree_find (self->tree, above.data, above.bytes);
    while (!node && (flags & PROTOCOL_FLAG_PARENTS)) {
        missing++;
        above = dtkv_path_parent (&above);
        node = dtkv_tree_find (self->tree, above.data, above.bytes);
    }
    if (!node) {
        return DTKV_PARENT_DIR_NOT_EXISTS;
    }
    if (!dtkv_node_is_directory (node)) {
        return DTKV_PARENT_NOT_DIR;
    }
    int code = s_may_create (self, dtkv_node_directory (node), missing);
    if (code) {
        return code;
    }
    if (missing > self->parents_left) {
        return DTKV_BATCH_TOO_LARGE;
    }
    code = dtkv_quota_judge_new (self, dtkv_node_directory (node), above.bytes, path, load);
    if (code) {
        return code;
    }
    self->parents_left -= missing;
    *parent = s_create_parents (self, path, dtkv_node_directory (node), above.bytes);
    return 0;
}

static int s_refuse_existing (dtkv_context_t *self, const dtkv_node_t *node)
{
    return dtkv_reply_nil (self,
                           dtkv_node_is_directory (node) ? DTKV_DIR_EXISTS : DTKV_VALUE_EXISTS);
}

// Create a node, a directory if there is no value.
static void s_create (dtkv_context_t *self, dtkv_directory_t *parent, const dtkv_path_t *path,
                      const msgpack_slice_t *value)
{
    const uint8_t *name = dtkv_path_name (path);
    uint32_t name_bytes = dtkv_path_name_bytes (path);
    dtkv_node_t *node = value ? dtkv_node_new_value_for (name, name_bytes, value->data,
                                                         value->bytes, &self->lifetime)
                              : dtkv_node_new_directory_for (name, name_bytes, &self->lifetime);
    dtkv_tree_create (self->tree, &self->change, parent, path, node);
}

static int s_create_below (dtkv_context_t *self, const dtkv_path_t *path, uint32_t flags,
                           const msgpack_slice_t *value)
{
    dtkv_directory_t *parent;
    const dtkv_load_t load = {.nodes = 1, .bytes = value ? value->bytes : 0};
    int code = dtkv_make_parent (self, path, flags, &load, &parent);
    if (!code) {
        s_create (self, parent, path, value);
    }
    return dtkv_reply_nil (self, code);
}

// The highest number among the children that are named like `base` and a number; or 0.
static uint64_t s_highest_sibling (const dtkv_directory_t *parent, const dtkv_path_t *base)
{
    const size_t bytes = dtkv_path_name_bytes (base);
    dt_buffer_t bound = {0};
    dt_buffer_append (&bound, dtkv_path_name (base), bytes);
    dt_buffer_printf (&bound, "%0*llu", NUMBER_BYTES, (unsigned long long) NUMBER_MAX);
    dtkv_position_t at;
    (void) dtkv_order_find (&parent->children, bound.data, bound.bytes, &at);
    dt_buffer_deinit (&bound);
    for (int i = 0; i < SIBLINGS_MAX && dtkv_order_back (&parent->children, &at); i++) {
        const dtkv_node_t *node = dtkv_order_at (&parent->children, at);
        const uint8_t *name = dtkv_node_name (node);
        if (node->name_bytes < bytes || memcmp (name, dtkv_path_name (base), bytes) != 0) {
            break;
        }
        uint64_t number = 0;
        size_t end = bytes;
        for (; end < node->name_bytes && name[end] >= '0' && name[end] <= '9'; end++) {
            number = number * 10 + (name[end] - '0');
        }
        if (end == node->name_bytes && end == bytes + NUMBER_BYTES) {
            return number;
        }
    }
    return 0;
}

// Whether anything was ever removed from a directory above this one.
static bool s_may_have_existed (const dtkv_directory_t *directory)
{
    while ((directory = directory->node.parent)) {
        if (directory->child_version > directory->children.nodes) {
            return true;
        }
    }
    return false;
}

// Numbers may have been given out that the directory does not know of: in an earlier directory at its
// path, or in writes that a restore or a revival has lost. Those stayed below the indexes of their time.
// A part of a transaction across groups runs twice, and must get the same number at a later index.
static uint64_t s_last_number (const dtkv_context_t *self, const dtkv_directory_t *parent,
                               const dtkv_path_t *base)
{
    uint64_t last = parent->child_version;
    if (!self->tree->has_level_14 || dt_planted (DT_PLANTED_SEQUENCE_RESTARTS)) {
        return last;
    }
    const uint64_t created = parent->node.create_index;
    if (last < created &&
        (self->part ? created != self->change.index : s_may_have_existed (parent))) {
        last = created;
    }
    const uint64_t position = self->change.index - self->tree->index_offset;
    const uint64_t leapt = self->change.index - (self->part ? position % PROTOCOL_INDEX_LEAP : 0);
    last = protocol_index_may_be_lost (last + 1, leapt) ? leapt : last;
    return dtkv_most (last, s_highest_sibling (parent, base));
}

// Create a node of which the name ends in its parent's new child version.
static int s_create_sequential (dtkv_context_t *self, const dtkv_path_t *base, uint32_t flags,
                                const msgpack_slice_t *value)
{
    if (base->bytes == 0) {
        return dtkv_reply_nil (self, DTKV_INVALID_KEY);
    }
    if (base->bytes + NUMBER_BYTES > self->limits->key_bytes_max) {
        return dtkv_reply_nil (self, DTKV_KEY_TOO_LONG);
    }
    dtkv_directory_t *parent;
    const dtkv_load_t load = {
        .nodes = 1,
        .bytes = value ? value->bytes : 0,
        .suffix_bytes = NUMBER_BYTES,
    };
    int code = dtkv_make_parent (self, base, flags, &load, &parent);
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    dt_buffer_t name = {0};
    dt_buffer_append (&name, base->data, base->bytes);
    const uint64_t number = s_last_number (self, parent, base) + 1;
    dt_buffer_printf (&name, "%0*llu", NUMBER_BYTES, (unsigned long long) number);
    dtkv_path_t path = *base;
    path.data = name.data;
    path.bytes = (uint32_t) name.bytes;
    const dtkv_node_t *node = dtkv_tree_find (self->tree, path.data, path.bytes);
    if (node) {
        code = s_refuse_existing (self, node);
    } else {
        s_create (self, parent, &path, value);
        if (parent->child_version != number) { // Undoing the creation takes this back too.
            dtkv_tree_set_child_version (self->tree, parent, path.data, path.parent_bytes, number,
                                         self->change.index);
        }
        msgpack_write_bin (self->body, path.data, path.bytes);
    }
    dt_buffer_deinit (&name);
    return code;
}

// Does a value keep how long it lives when it is replaced? One that is attached is taken out again
// by a put that attaches it to nothing.
static bool s_keeps_lifetime (const dtkv_context_t *self, const dtkv_node_t *node, uint32_t flags)
{
    if (flags & (PROTOCOL_FLAG_KEEP_TTL | PROTOCOL_FLAG_CONVERT)) {
        return !(flags & PROTOCOL_FLAG_CONVERT);
    }
    return !dtkv_node_is_attached (node) && !self->lifetime.attached;
}

// Returns 0, or the refusal of a write with KEEP_TTL that would give a permanent key.
static int s_judge_keeping (const dtkv_context_t *self, const dtkv_path_t *path, uint32_t flags)
{
    if (!self->tree->has_level_13 || dtkv_lifetime_ends (&self->lifetime) ||
        dtkv_part_is_promised (self->part)) {
        return 0;
    }
    if (flags & (PROTOCOL_FLAG_CONVERT | PROTOCOL_FLAG_SEQUENTIAL)) {
        return dtkv_refuse (self->why, DTKV_CLIENT_REQ_ERROR,
                            "keep-ttl cannot be combined with convert or sequential, which would "
                            "give a permanent key; leave one of them out");
    }
    return dtkv_tree_find (self->tree, path->data, path->bytes)
               ? 0
               : dtkv_refuse (self->why, DTKV_NOT_FOUND,
                              "the key has expired or never existed, so it has no time to live to "
                              "keep; write it with a time to live");
}

static inline int s_put_value (dtkv_context_t *self, const dtkv_path_t *path, msgpack_slice_t value,
                               uint32_t flags)
{
    if (flags & PROTOCOL_FLAG_KEEP_TTL) {
        const int code = s_judge_keeping (self, path, flags);
        if (code) {
            return dtkv_reply_nil (self, code);
        }
    }
    if (flags & PROTOCOL_FLAG_SEQUENTIAL) {
        return s_create_sequential (self, path, flags, &value);
    }
    if (__builtin_expect (dtkv_quota_is_one (self, path), 0)) {
        int code = dtkv_quota_judge_text (self, path, value);
        if (code) {
            return dtkv_reply_nil (self, code);
        }
    }
    dtkv_node_t *node = dtkv_tree_find (self->tree, path->data, path->bytes);
    if (node) {
        if (dtkv_node_refusal (node)) {
            return dtkv_reply_nil (self, dtkv_node_refusal (node));
        }
        if (dtkv_node_is_directory (node)) {
            return dtkv_reply_nil (self, DTKV_DIR_EXISTS);
        }
        int refusal = dtkv_may_put_temporary (self, node, flags);
        refusal = refusal ? refusal : dtkv_types_judge_value (self, node, path, value);
        if (!refusal) {
            refusal = dtkv_quota_judge_value (self, node, path, value.bytes);
        }
        if (refusal) {
            return dtkv_reply_nil (self, refusal);
        }
        if (!dtkv_reply_previous (self, node, flags)) {
            return dtkv_reply_nil (self, DTKV_BATCH_TOO_LARGE);
        }
        if (s_keeps_lifetime (self, node, flags)) {
            dtkv_tree_overwrite (self->tree, &self->change, node, path, value.data, value.bytes);
        } else {
            dtkv_tree_overwrite_for (self->tree, &self->change, node, path, value.data, value.bytes,
                                     &self->lifetime);
        }
        return DTKV_SUCCESS_OVERWRITE;
    }
    return s_create_below (self, path, flags, &value);
}

// A rule that is made in this group gets the times of its permissions.
static __attribute__ ((noinline)) int s_put_special (dtkv_context_t *self, const dtkv_path_t *path,
                                                     msgpack_slice_t value, uint32_t flags)
{
    const dtkv_access_t *access = self->tree->access;
    dtkv_rule_t rule;
    dt_buffer_t text = {0};
    if (self->tree->has_level_14 && access->in_force && access->source == 0 && value.bytes > 0 &&
        dtkv_access_name_rule ((msgpack_slice_t){path->data, path->bytes}, &rule) &&
        rule.kind != DTKV_RULE_LIMITS) {
        rule.text = value;
        dtkv_access_stamp (access, &rule, &(dtkv_rule_reading_t){self->limits, false, self->tree->pacer},
                           self->change.wall_ms, &text);
        value = (msgpack_slice_t){text.bytes > 0 ? text.data : value.data, text.bytes};
    }
    const int code = s_put_value (self, path, value, flags);
    dt_buffer_deinit (&text);
    return code;
}

int dtkv_put_value (dtkv_context_t *self, const dtkv_path_t *path, msgpack_slice_t value,
                    uint32_t flags)
{
    return __builtin_expect (path->bytes > 0 && *path->data == '@', 0)
               ? s_put_special (self, path, value, flags)
               : s_put_value (self, path, value, flags);
}

int dtkv_make_directory (dtkv_context_t *self, const dtkv_path_t *path, uint32_t flags)
{
    if (flags & PROTOCOL_FLAG_SEQUENTIAL) {
        return s_create_sequential (self, path, flags, NULL);
    }
    dtkv_node_t *node = dtkv_tree_find (self->tree, path->data, path->bytes);
    if (dtkv_node_refusal (node)) {
        return dtkv_reply_nil (self, dtkv_node_refusal (node));
    }
    if (node && dtkv_node_is_temporary (node) && dtkv_node_is_directory (node)) {
        return dtkv_mkdir_permanent (self, node, path, flags);
    }
    return node ? s_refuse_existing (self, node) : s_create_below (self, path, flags, NULL);
}

static void s_decode_put (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    dtkv_decoder_value (decoder, &request->value);
    request->flags = dtkv_decoder_flags (decoder);
}

int dtkv_put (dtkv_context_t *self, const dtkv_request_t *request)
{
    return dtkv_put_value (self, &request->path, request->value, request->flags);
}

int dtkv_mkdir (dtkv_context_t *self, const dtkv_request_t *request)
{
    return dtkv_make_directory (self, &request->path, request->flags);
}

DTKV_WRITE (put, 2, s_decode_put,
            .traits = DTKV_MAKES_PARENTS | DTKV_EDITS_RULES | DTKV_RETURNS_KEY);
DTKV_WRITE (mkdir, 1, dtkv_decode_flags, .traits = DTKV_MAKES_PARENTS | DTKV_EDITS_RULES,
            .harmless_code = DTKV_DIR_EXISTS);
