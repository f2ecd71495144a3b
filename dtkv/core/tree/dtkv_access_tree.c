#include "dtkv/core/tree/dtkv_access_tree.h"

#include "base/dt_assert.h"
#include "raft/session/dtkv_cost.h"

bool dtkv_access_is_rule (const dtkv_node_t *node)
{
    return !dtkv_node_is_directory (node) && !dtkv_node_is_mount (node) &&
           !(node->flags & DTKV_NODE_LOCK);
}

typedef struct {
    dtkv_access_editor_t editor;
    const dtkv_tree_t *tree;
    dtkv_rule_kind_t kind;             // Whose directory is being read.
    const dtkv_directory_t *directory; // NULL: there is none.
} s_follower_t;

// The directory at a path; NULL: there is none that can hold rules.
static const dtkv_directory_t *s_directory (const dtkv_tree_t *tree, const char *path)
{
    const dtkv_node_t *node = dtkv_tree_find (tree, (const uint8_t *) path, strlen (path));
    return node && dtkv_node_is_directory (node) ? dtkv_node_directory (node) : NULL;
}

// What an index of this tree says beside its rules. Clients of an open node cannot claim to be the
// local administrator, so they cannot lock everybody out by making the directory.
static dtkv_access_t s_read_head (const dtkv_tree_t *tree)
{
    const dtkv_directory_t *top = s_directory (tree, DTKV_ACCESS_PATH);
    dtkv_access_t head = {
        .in_force =
            top && top->node.writer == DTKV_ACCESS_LOCAL && !dtkv_node_is_temporary (&top->node),
        .built_from = tree->access_changes,
    };
    const dtkv_node_t *node = dtkv_tree_find (tree, (const uint8_t *) DTKV_ACCESS_PATH_COPY,
                                              strlen (DTKV_ACCESS_PATH_COPY));
    if (head.in_force && node) {
        const msgpack_slice_t value = {dtkv_node_value (node), node->value_bytes};
        dtkv_access_read_origin (&head, value, node->modify_index);
    }
    return head;
}

// `node` is what the tree has at the rule's path, or NULL.
static void s_follow_node (s_follower_t *self, dtkv_rule_t rule, const dtkv_node_t *node)
{
    const dtkv_rule_reading_t *reading = &self->editor.reading;
    raft_pacer_charge (reading->pacer, DTKV_COST_NODE_NS);
    if (!node || !dtkv_access_is_rule (node)) {
        dtkv_access_remove (&self->editor, &rule);
        return;
    }
    const msgpack_slice_t value = {dtkv_node_value (node), node->value_bytes};
    dtkv_access_put_stored (&self->editor, rule, value, node->create_index);
}

static bool s_remove_if_gone (void *context, dtkv_access_rule_t *none, dtkv_access_rule_t *rule)
{
    (void) none;
    s_follower_t *self = context;
    const msgpack_slice_t name = rule->written.name;
    dtkv_position_t position;
    raft_pacer_charge (self->tree->pacer, DTKV_COST_NODE_NS);
    if (rule->written.kind == self->kind &&
        !(self->directory &&
          dtkv_order_find (&self->directory->children, name.data, name.bytes, &position))) {
        dtkv_access_remove (&self->editor, &rule->written);
    }
    return true;
}

static void s_follow_directory (s_follower_t *self, dtkv_rule_kind_t kind)
{
    self->kind = kind;
    self->directory = s_directory (self->tree, dtkv_access_directory (kind));
    dtkv_access_map_t *before = dtkv_access_map_hold (self->editor.access->rules);
    dtkv_access_map_compare (NULL, before, DTKV_NUMBERS_ALL, s_remove_if_gone, self);
    dtkv_access_map_release (&before);
    dtkv_position_t position = {0};
    const dtkv_node_t *node;
    while (self->directory && (node = dtkv_order_at (&self->directory->children, position))) {
        s_follow_node (
            self, (dtkv_rule_t){.kind = kind, .name = {dtkv_node_name (node), node->name_bytes}},
            node);
        position = dtkv_order_next (&self->directory->children, position);
    }
}

// `directories` has a bit for each kind of which all rules are read.
static void s_follow (dtkv_access_t *self, const dtkv_tree_t *tree, const dtkv_limits_t *limits,
                      unsigned directories)
{
    s_follower_t follower = {
        .editor = {.access = self, .reading = {limits, self->source != 0, tree->pacer}},
        .tree = tree,
    };
    msgpack_cursor_t paths;
    msgpack_cursor_init (&paths, tree->access_paths.data, tree->access_paths.bytes);
    while (self->in_force && msgpack_cursor_left (&paths) > 0) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&paths);
        dt_assert (paths.rc == 0);
        dtkv_rule_t named;
        if (dtkv_access_name_rule (path, &named)) {
            s_follow_node (&follower, named, dtkv_tree_find (tree, path.data, path.bytes));
        }
        // The tree does not note each value of a large removal.
        for (dtkv_rule_kind_t kind = 0; kind < DTKV_RULE_KINDS; kind++) {
            const char *directory = dtkv_access_directory (kind);
            const bool is_it =
                path.bytes == strlen (directory) && memcmp (path.data, directory, path.bytes) == 0;
            directories |= (unsigned) is_it << kind;
        }
    }
    for (dtkv_rule_kind_t kind = 0; self->in_force && kind < DTKV_RULE_KINDS; kind++) {
        if (directories >> kind & 1) {
            s_follow_directory (&follower, kind);
        }
    }
    dtkv_access_finish (&follower.editor);
}

void dtkv_access_build (dtkv_access_t *self, const dtkv_tree_t *tree, const dtkv_limits_t *limits)
{
    dtkv_access_deinit (self);
    *self = s_read_head (tree);
    s_follow (self, tree, limits, ~0U);
}

void dtkv_access_renew (dtkv_access_t *self, const dtkv_tree_t *tree, const dtkv_limits_t *limits)
{
    const dtkv_access_t head = s_read_head (tree);
    if (tree->has_new_access || head.in_force != self->in_force ||
        (head.source != 0) != (self->source != 0)) {
        dtkv_access_build (self, tree, limits);
        return;
    }
    self->source = head.source;
    self->source_index = head.source_index;
    self->is_partial = head.is_partial;
    self->copied_at = head.copied_at;
    self->built_from = head.built_from;
    s_follow (self, tree, limits, 0);
}
