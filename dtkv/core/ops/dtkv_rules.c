#include "dtkv/core/ops/dtkv_rules.h"

#include <string.h>

#include "dtkv/core/tree/dtkv_access.h"
#include "dtkv/core/tree/dtkv_access_text.h"
#include "dtkv/core/tree/dtkv_cost.h"
#include "dtkv/core/tree/dtkv_result.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

enum { RULE_ELEMENTS = 3 };

static const uint8_t *s_bytes (const char *text)
{
    return (const uint8_t *) text;
}

static dtkv_node_t *s_top (const dtkv_tree_t *tree)
{
    return dtkv_tree_find (tree, s_bytes (DTKV_ACCESS_PATH), strlen (DTKV_ACCESS_PATH));
}

static bool s_is_who (const uint8_t *path, size_t bytes)
{
    const char who[] = DTKV_ACCESS_PATH_WHO ".";
    return bytes > sizeof who - 1 && memcmp (path, who, sizeof who - 1) == 0;
}

static bool s_is_origin (const dt_buffer_t *path)
{
    return path->bytes == strlen (DTKV_ACCESS_PATH_COPY) &&
           memcmp (path->data, DTKV_ACCESS_PATH_COPY, path->bytes) == 0;
}

// --- writing -------------------------------------------------------------------------------------

void dtkv_rules_write (const dtkv_tree_t *tree, const dtkv_access_t *access, uint32_t group,
                       uint64_t index, dt_buffer_t *out)
{
    msgpack_write_array (out, RULE_ELEMENTS);
    msgpack_write_uint (out, group);
    msgpack_write_uint (out, index);
    if (!access->in_force) {
        msgpack_write_nil (out);
        return;
    }
    dt_buffer_t rules = {0}, text = {0};
    uint32_t count = 0;
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (s_top (tree)), DTKV_ACCESS_PATH,
                    strlen (DTKV_ACCESS_PATH));
    for (const dtkv_node_t *node; (node = dtkv_walk_next (&walk));) {
        if (dtkv_access_is_rule (node) && !(access->source && s_is_origin (&walk.path))) {
            // In a copy, a principal's number is already a line of its value.
            bool who = access->source == 0 && s_is_who (walk.path.data, walk.path.bytes);
            msgpack_write_array (&rules, RULE_ELEMENTS);
            msgpack_write_bin (&rules, walk.path.data, (uint32_t) walk.path.bytes);
            dt_buffer_clear (&text);
            dtkv_access_text_order ((msgpack_slice_t){dtkv_node_value (node), node->value_bytes},
                                    &text);
            msgpack_write_bin (&rules, text.data, node->value_bytes);
            msgpack_write_uint (&rules, who ? node->create_index : 0);
            count++;
            raft_pacer_charge (tree->pacer, dtkv_cost_of_item (node->value_bytes));
        }
    }
    dtkv_walk_deinit (&walk);
    msgpack_write_array (out, count);
    dt_buffer_append (out, rules.data, rules.bytes);
    dt_buffer_deinit (&rules);
    dt_buffer_deinit (&text);
}

// --- reading -------------------------------------------------------------------------------------

typedef struct {
    uint32_t group;
    uint64_t index;
    bool in_force;
    uint32_t count;
    msgpack_cursor_t rules; // at the first
} s_copy_t;

typedef struct {
    msgpack_slice_t path;
    msgpack_slice_t value;
    uint64_t number;
} s_rule_t;

static s_rule_t s_next (msgpack_cursor_t *cursor)
{
    s_rule_t rule = {0};
    dtkv_require_array (cursor, RULE_ELEMENTS);
    rule.path = msgpack_cursor_bytes (cursor);
    rule.value = msgpack_cursor_bytes (cursor);
    rule.number = msgpack_cursor_uint (cursor);
    return rule;
}

// It comes from another node: believe nothing.
static bool s_read (s_copy_t *copy, const dtkv_limits_t *limits, const void *data, size_t bytes)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (data, bytes);
    if (msgpack_cursor_array (&cursor) != RULE_ELEMENTS) {
        return false;
    }
    copy->group = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
    copy->index = msgpack_cursor_uint (&cursor);
    copy->in_force = !msgpack_cursor_take_nil (&cursor);
    copy->count = copy->in_force ? msgpack_cursor_array (&cursor) : 0;
    copy->rules = cursor;
    msgpack_slice_t before = {0};
    for (uint32_t i = 0; i < copy->count && cursor.rc == 0; i++) {
        dtkv_path_t path;
        s_rule_t rule = s_next (&cursor);
        if (cursor.rc != 0 ||
            dtkv_path_compare (before.data, before.bytes, rule.path.data, rule.path.bytes) >= 0 ||
            dtkv_path_parse (&path, rule.path.data, rule.path.bytes, limits) != 0 ||
            rule.path.bytes <= strlen (DTKV_ACCESS_PATH) ||
            !dtkv_path_is_below (rule.path.data, rule.path.bytes, s_bytes (DTKV_ACCESS_PATH),
                                 strlen (DTKV_ACCESS_PATH))) {
            return false;
        }
        before = rule.path;
    }
    return copy->group != 0 && msgpack_cursor_finished (&cursor);
}

void dtkv_rules_origin (const void *rules, size_t bytes, uint32_t *group, uint64_t *index)
{
    s_copy_t copy;
    const dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    bool read = s_read (&copy, &limits, rules, bytes);
    *group = read ? copy.group : 0;
    *index = read ? copy.index : 0;
}

// --- taking over ---------------------------------------------------------------------------------

static void s_remove (dtkv_context_t *context, const uint8_t *data, size_t bytes)
{
    dtkv_path_t path;
    dtkv_node_t *node = dtkv_tree_find (context->tree, data, bytes);
    if (node && dtkv_path_parse (&path, data, bytes, context->limits) == 0) {
        dtkv_tree_remove (context->tree, &context->change, node, &path);
    }
}

// Remove the rules that are not in the copy. Both are in the order of paths.
static void s_remove_others (dtkv_context_t *context, const s_copy_t *copy)
{
    msgpack_cursor_t cursor = copy->rules;
    uint32_t left = copy->count;
    s_rule_t rule = left ? s_next (&cursor) : (s_rule_t){0};
    dt_buffer_t gone = {0}; // paths, each behind its length
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (s_top (context->tree)), DTKV_ACCESS_PATH,
                    strlen (DTKV_ACCESS_PATH));
    for (const dtkv_node_t *node; (node = dtkv_walk_next (&walk));) {
        int order = -1;
        while (left && (order = dtkv_path_compare (rule.path.data, rule.path.bytes, walk.path.data,
                                                   walk.path.bytes)) < 0) {
            rule = --left ? s_next (&cursor) : rule;
        }
        if (!dtkv_node_is_directory (node) && !s_is_origin (&walk.path) &&
            (left == 0 || order != 0)) {
            msgpack_write_bin (&gone, walk.path.data, (uint32_t) walk.path.bytes);
        }
    }
    dtkv_walk_deinit (&walk);
    msgpack_cursor_init (&cursor, gone.data, gone.bytes);
    while (msgpack_cursor_left (&cursor) > 0) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
        s_remove (context, path.data, path.bytes);
    }
    dt_buffer_deinit (&gone);
}

static void s_put (dtkv_context_t *context, const uint8_t *data, size_t bytes,
                   const dt_buffer_t *value)
{
    dtkv_request_t request = {
        .value = {value->data, value->bytes},
        .flags = PROTOCOL_FLAG_PARENTS,
    };
    const dtkv_node_t *node = dtkv_tree_find (context->tree, data, bytes);
    bool same = node && dtkv_bytes_compare (dtkv_node_value (node), node->value_bytes, value->data,
                                            value->bytes) == 0;
    if (!same && dtkv_path_parse (&request.path, data, bytes, context->limits) == 0) {
        size_t before = context->body->bytes;
        dtkv_put (context, &request);
        context->body->bytes = before;
    }
}

static void s_put_rule (dtkv_context_t *context, const s_rule_t *rule)
{
    dt_buffer_t value = {0};
    if (rule->number) {
        dt_buffer_printf (&value, "number %llu\n", (unsigned long long) rule->number);
    }
    dt_buffer_append (&value, rule->value.data, rule->value.bytes);
    s_put (context, rule->path.data, rule->path.bytes, &value);
    dt_buffer_deinit (&value);
}

int dtkv_rules_take (dtkv_context_t *context, const dtkv_access_t *access, const void *rules,
                     size_t bytes)
{
    s_copy_t copy;
    bool own = access->in_force && access->source == 0;
    if (own || !s_read (&copy, context->limits, rules, bytes) ||
        (access->source == copy.group && access->source_index >= copy.index)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    const dtkv_node_t *top = s_top (context->tree);
    if (top && (!copy.in_force || !access->in_force)) {
        s_remove (context, s_bytes (DTKV_ACCESS_PATH), strlen (DTKV_ACCESS_PATH));
        top = NULL;
    }
    if (!copy.in_force) {
        return DTKV_SUCCESS;
    }
    if (top) {
        s_remove_others (context, &copy);
    }
    msgpack_cursor_t cursor = copy.rules;
    for (uint32_t i = 0; i < copy.count; i++) {
        s_rule_t rule = s_next (&cursor);
        s_put_rule (context, &rule);
        raft_pacer_charge (context->tree->pacer, dtkv_cost_of_item (rule.value.bytes));
    }
    dt_buffer_t from = {0};
    dt_buffer_printf (&from, "%u %llu", copy.group, (unsigned long long) copy.index);
    s_put (context, s_bytes (DTKV_ACCESS_PATH_COPY), strlen (DTKV_ACCESS_PATH_COPY), &from);
    dt_buffer_deinit (&from);
    return DTKV_SUCCESS;
}
