// dtkv_versions_record - turns the changes of an entry into versions.
//
// Only the first touch of a path counts, and it is compared with the tree at the end of the entry. So
// it does no harm to touch a path that does not change.

#include "base/dt_assert.h"
#include "dtkv/core/modules/versions/dtkv_splices.h"
#include "dtkv/core/modules/versions/dtkv_stamps.h"
#include "dtkv/core/modules/versions/dtkv_versions_ops.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "raft/session/dtkv_cost.h"

enum { VERSION_NS = 4 * DTKV_COST_ITEM_NS, COSTLY_TYPES_BYTES = 1024 };

static bool s_fits (const dtkv_versions_t *self, uint64_t nodes, uint64_t bytes)
{
    return self->visits + nodes <= DTKV_VERSIONS_WRITE_NODES_MAX &&
           self->touched.bytes + bytes <= DTKV_VERSIONS_WRITE_BYTES_MAX;
}

// The paths and values of a subtree. It stops counting at the limit.
static uint64_t s_subtree_bytes (const dtkv_tree_t *tree, const dtkv_node_t *top, size_t path_bytes)
{
    uint64_t bytes = path_bytes + top->value_bytes;
    if (!dtkv_node_is_directory (top)) {
        return bytes;
    }
    dt_buffer_t path = {0};
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (top), NULL, 0);
    for (const dtkv_node_t *node;
         bytes <= DTKV_VERSIONS_WRITE_BYTES_MAX && (node = dtkv_walk_next (&walk));) {
        dt_buffer_clear (&path);
        dtkv_node_path (node, &path);
        bytes += path.bytes + node->value_bytes;
        raft_pacer_charge (tree->pacer, DTKV_COST_VISIT_NS);
    }
    dtkv_walk_deinit (&walk);
    dt_buffer_deinit (&path);
    return bytes;
}

int dtkv_versions_admit_removal (dtkv_context_t *context, const dtkv_path_t *path,
                                 const dtkv_node_t *node, const dtkv_range_span_t *span)
{
    const dtkv_tree_t *tree = context->tree;
    const dtkv_versions_t *self = tree->versions;
    if (!self || !tree->has_level_13 || (context->part && context->part->is_promised)) {
        return 0;
    }
    uint64_t nodes = 0, bytes = 0;
    dtkv_scope_t scope;
    for (bool has = dtkv_scope_first (self, path->data, path->bytes, &scope); has;
         has = dtkv_scope_next (self, path->bytes, &scope)) {
        const bool is_inside = scope.path_bytes <= path->bytes;
        const dtkv_node_t *top =
            is_inside ? node : dtkv_tree_find (tree, scope.path, scope.path_bytes);
        if (!top || !dtkv_scope_is_on (&scope) || (span && !is_inside) ||
            dtkv_state_of_node (top).kind == DTKV_STATE_ABSENT) {
            continue;
        }
        nodes += span ? span->values : dtkv_node_subtree_nodes (top);
        if (s_fits (self, nodes, bytes)) {
            bytes += span ? span->bytes + span->values * path->bytes
                          : s_subtree_bytes (tree, top, is_inside ? path->bytes : scope.path_bytes);
        }
        if (!s_fits (self, nodes, bytes)) {
            return dtkv_versions_refuse (
                context->why, DTKV_BATCH_TOO_LARGE, dtkv_scope_top (&scope),
                "keeps versions, and one write can keep those of at most %d keys and %d MiB; "
                "remove or rename it in parts, as dtctl rm -r does",
                DTKV_VERSIONS_WRITE_NODES_MAX, DTKV_VERSIONS_WRITE_BYTES_MAX >> 20);
        }
    }
    return 0;
}

// Whether the entry may touch `count` more nodes. Below level 13, it leaves a gap in this scope instead
// of being refused.
static bool s_admit (const dtkv_tree_t *tree, const dtkv_scope_t *scope, uint64_t count)
{
    dtkv_versions_t *self = tree->versions;
    if (tree->has_level_13 || s_fits (self, count, 0)) {
        self->visits += count;
        return true;
    }
    dtkv_rows_put (&self->gaps, (msgpack_slice_t){scope->path, scope->path_bytes},
                   (dtkv_row_value_t){0});
    return false;
}

void dtkv_versions_note_loss (dtkv_versions_t *self, const dtkv_path_t *path)
{
    dtkv_scope_t scope;
    if (dtkv_scope_first (self, path->data, path->bytes, &scope) && dtkv_scope_is_on (&scope)) {
        dtkv_rows_put (&self->gaps, dtkv_scope_top (&scope), (dtkv_row_value_t){0});
    }
}

static void s_touch_one (const dtkv_tree_t *tree, const dtkv_node_t *node, bool is_new)
{
    dtkv_rows_t *touched = &tree->versions->touched;
    dt_buffer_t path = {0};
    dt_buffer_t buffer = {0};
    dtkv_node_path (node, &path);
    const msgpack_slice_t key =
        dtkv_version_key (&buffer, (msgpack_slice_t){path.data, path.bytes}, 0);
    if (!dtkv_rows_get (touched, key)) {
        const dtkv_state_t state = dtkv_state_of_node (is_new ? NULL : node);
        const uint64_t words[DTKV_VERSION_WORDS] = {state.kind};
        dtkv_rows_put (touched, key, (dtkv_row_value_t){words, DTKV_VERSION_WORDS, state.value});
    }
    raft_pacer_charge (tree->pacer, dtkv_cost_of_item (path.bytes + node->value_bytes));
    dt_buffer_deinit (&buffer);
    dt_buffer_deinit (&path);
}

static void s_touch_subtree (const dtkv_tree_t *tree, const dtkv_scope_t *scope,
                             const dtkv_node_t *top, bool is_new)
{
    if (!top || !dtkv_scope_is_on (scope) ||
        !s_admit (tree, scope, dtkv_node_subtree_nodes (top))) {
        return;
    }
    s_touch_one (tree, top, is_new);
    if (!dtkv_node_is_directory (top)) {
        return;
    }
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (top), NULL, 0);
    for (const dtkv_node_t *node; (node = dtkv_walk_next (&walk)) && s_admit (tree, scope, 0);) {
        s_touch_one (tree, node, is_new);
    }
    dtkv_walk_deinit (&walk);
}

// `is_new`: the node and all below it have just come, or have become permanent.
static void s_touch (const dtkv_tree_t *tree, const dtkv_node_t *node, const dtkv_path_t *path,
                     bool is_new)
{
    if (dtkv_state_of_node (node).kind == DTKV_STATE_ABSENT) {
        return;
    }
    dtkv_scope_t scope;
    for (bool has = dtkv_scope_first (tree->versions, path->data, path->bytes, &scope); has;
         has = dtkv_scope_next (tree->versions, path->bytes, &scope)) {
        const bool is_inside = scope.path_bytes <= path->bytes;
        s_touch_subtree (tree, &scope,
                         is_inside ? node : dtkv_tree_find (tree, scope.path, scope.path_bytes),
                         is_new);
        raft_pacer_charge (tree->pacer, DTKV_COST_NODE_NS);
    }
}

static void s_touch_span (const dtkv_tree_t *tree, const dtkv_directory_t *directory,
                          const dtkv_path_t *path, dtkv_range_span_t span)
{
    dtkv_versions_t *self = tree->versions;
    if (dtkv_state_of_node (&directory->node).kind == DTKV_STATE_ABSENT) {
        return;
    }
    dtkv_scope_t scope;
    for (bool has = dtkv_scope_first (self, path->data, path->bytes, &scope); has;
         has = dtkv_scope_next (self, path->bytes, &scope)) {
        if (scope.path_bytes > path->bytes) {
            const dtkv_node_t *top = dtkv_tree_find (tree, scope.path, scope.path_bytes);
            const bool may_go = top && top->parent == directory && !dtkv_node_is_directory (top);
            s_touch_subtree (tree, &scope, may_go ? top : NULL, false);
        } else if (dtkv_scope_is_on (&scope) && s_admit (tree, &scope, span.values)) {
            while (span.values > 0 && s_admit (tree, &scope, 0)) {
                s_touch_one (tree, dtkv_range_span_take (&span, &directory->children), false);
            }
        }
        raft_pacer_charge (tree->pacer, DTKV_COST_NODE_NS);
    }
}

void dtkv_versions_discard (dtkv_versions_t *self)
{
    dtkv_rows_deinit (&self->moves);
    dtkv_rows_deinit (&self->departures);
    dtkv_rows_deinit (&self->touched);
    dtkv_rows_deinit (&self->gaps);
    self->visits = 0;
}

void dtkv_versions_listen (const dtkv_tree_t *tree, const dtkv_notice_t *notice)
{
    if (notice->kind == DTKV_TREE_UNDONE) {
        dtkv_versions_discard (tree->versions);
    } else if (notice->span) {
        s_touch_span (tree, dtkv_node_directory (notice->node), notice->path, *notice->span);
    } else if (notice->kind != DTKV_TREE_UPDATED || notice->is_converted) {
        s_touch (tree, notice->node, notice->path,
                 notice->kind == DTKV_TREE_CREATED || notice->is_converted);
    }
}

void dtkv_versions_note_departure (dtkv_versions_t *self, const dtkv_path_t *from,
                                   const dtkv_path_t *to)
{
    if (dtkv_versions_overlap (self, from) && self->tree->has_level_14) {
        dtkv_rows_put (&self->departures, (msgpack_slice_t){from->data, from->bytes},
                       (dtkv_row_value_t){.data = {to->data, to->bytes}});
        self->visits++;
    }
}

void dtkv_versions_note_move (dtkv_versions_t *self, const dtkv_path_t *from, const dtkv_path_t *to)
{
    dtkv_versions_note_departure (self, from, to);
    if (dtkv_versions_overlap (self, to)) {
        dtkv_rows_put (&self->moves, (msgpack_slice_t){to->data, to->bytes},
                       (dtkv_row_value_t){.data = {from->data, from->bytes}});
        self->visits++; // The entry must be settled, even if no version comes of it.
    }
}

typedef struct {
    dtkv_tree_t *tree;
    const dtkv_change_t *change;
    uint64_t now_ms;
    dtkv_author_t author;
    dtkv_stamped_t stamped; // For the scopes that have stamps. The stamp is 0 until one needs it.
    dtkv_scope_t scope;     // The one that is being settled,
    dtkv_stamped_t write;   // and where the entry goes in it.
    dt_buffer_t key;        // Scratch space.
    dt_buffer_t path;       // Likewise.
    dt_buffer_t source;     // Likewise.
    uint32_t steps;         // The work on `%types` that the pacer has yet to be charged for.
} s_settling_t;

static void s_open_scope (s_settling_t *self, msgpack_slice_t path)
{
    const bool exists =
        dtkv_scope_first (self->tree->versions, path.data, path.bytes, &self->scope);
    dt_assert (exists);
    // Only a stamp can stand for the index of another group, which the writer of a transaction was told.
    if (self->stamped.index != self->change->index && !dtkv_scope_has_stamps (&self->scope)) {
        self->scope.first = (dtkv_stamped_t){self->change->index - 1, self->change->index - 1};
        dtkv_scope_store (self->tree->versions, &self->scope);
    }
    const bool has_stamps = dtkv_scope_has_stamps (&self->scope);
    if (has_stamps && self->stamped.stamp == 0) {
        self->stamped.stamp = dtkv_stamps_next (self->tree->versions, self->change->wall_ms, false);
    }
    self->write =
        has_stamps ? self->stamped : (dtkv_stamped_t){self->change->index, self->change->index};
}

// A transaction does not hold the `%types` keys beside its paths, nor the parents that it creates. If a
// later write has overtaken it at one of those, its changes in this group need a later stamp too.
static void s_take_agreed (s_settling_t *self)
{
    dtkv_versions_t *versions = self->tree->versions;
    self->stamped = versions->agreed;
    dtkv_stamps_observe (versions, self->stamped.stamp);
    const dtkv_rows_t *touched = &versions->touched;
    for (const dtkv_row_t *row = dtkv_rows_after (touched, (msgpack_slice_t){0}, 0); row;
         row = dtkv_rows_after (touched, dtkv_row_key (row), 0)) {
        const msgpack_slice_t path = dtkv_versions_row_path (row, &self->path);
        raft_pacer_charge (self->tree->pacer, dtkv_cost_of_item (path.bytes));
        if (dtkv_versions_seek (versions, path.bytes, path, self->stamped.stamp, true)) {
            self->stamped.stamp = dtkv_stamps_next (versions, self->change->wall_ms, true);
            return;
        }
    }
}

static void s_add_write (s_settling_t *self, dtkv_extent_t extent)
{
    dtkv_versions_t *versions = self->tree->versions;
    const uint64_t words[] = {self->change->wall_ms,   self->now_ms,
                              self->change->writer,    extent,
                              self->author.name.bytes, self->write.index};
    dt_buffer_t text = {0};
    dt_buffer_append (&text, self->author.name.data, self->author.name.bytes);
    dt_buffer_append (&text, self->author.message.data, self->author.message.bytes);
    dtkv_scope_put (
        versions, &self->scope,
        dtkv_write_key (&self->key, &self->scope, self->write.stamp, (msgpack_slice_t){0}),
        (dtkv_row_value_t){words, dtkv_write_words (self->write.stamp), {text.data, text.bytes}});
    dt_buffer_deinit (&text);
    dtkv_scope_store (versions, &self->scope);
    dtkv_versions_schedule (versions, &self->scope);
}

// The other path of a node that the entry has moved, by itself or with a directory; or empty.
static msgpack_slice_t s_source (s_settling_t *self, const dtkv_rows_t *moves, msgpack_slice_t path)
{
    dt_buffer_clear (&self->source);
    for (size_t end = moves->bytes > 0 ? path.bytes : 0; end > 0; end--) {
        const dtkv_row_t *move = end == path.bytes || path.data[end] == '.'
                                     ? dtkv_rows_get (moves, (msgpack_slice_t){path.data, end})
                                     : NULL;
        if (move) {
            const msgpack_slice_t from = dtkv_row_data (move, 0);
            dt_buffer_append (&self->source, from.data, from.bytes);
            dt_buffer_append (&self->source, path.data + end, path.bytes - end);
            break;
        }
    }
    return (msgpack_slice_t){self->source.data, self->source.bytes};
}

// False if the path is as it was.
static bool s_add_version (s_settling_t *self, msgpack_slice_t path, dtkv_state_t before)
{
    dtkv_versions_t *versions = self->tree->versions;
    const dtkv_state_t after =
        dtkv_state_of_node (dtkv_tree_find (self->tree, path.data, path.bytes));
    if (dtkv_state_equals (before, after) || dtkv_versions_is_away (versions, path)) {
        return false;
    }
    // No client can write to what is frozen, but whatever else does must not be lost.
    dtkv_versions_disturb (versions, path, self->change->index);
    const msgpack_slice_t key = dtkv_version_key (&self->key, path, self->write.stamp);
    const dtkv_row_t *last = dtkv_rows_before (&versions->rows, key, key.bytes - 8);
    const uint64_t words[] = {before.kind, last ? dtkv_versions_row_index (last) : 0,
                              last ? dtkv_row_word (last, DTKV_VERSION_NUMBER) + 1 : 0};
    dtkv_scope_put (versions, &self->scope, key,
                    (dtkv_row_value_t){words, DTKV_VERSION_WORDS, before.value});
    self->scope.versions++;
    uint64_t change[DTKV_CHANGE_WORDS] = {after.kind};
    if (dtkv_versions_is_types (path)) {
        if (before.value.bytes >= COSTLY_TYPES_BYTES) {
            dtkv_rows_put (&versions->costly, dtkv_scope_top (&self->scope), (dtkv_row_value_t){0});
            versions->costly_versions++;
        }
        dtkv_splices_add (versions, &self->scope, dtkv_rows_get (&versions->rows, key));
        change[DTKV_CHANGE_SWEEP_INDEX] = dtkv_versions_sweep_types (
            versions, &self->scope, path, words[DTKV_VERSION_SINCE], &self->steps);
    } else if (words[DTKV_VERSION_NUMBER] >= self->scope.count) {
        (void) dtkv_versions_trim_path (versions, &self->scope, path);
    }
    const msgpack_slice_t source = s_source (
        self, after.kind == DTKV_STATE_ABSENT ? &versions->departures : &versions->moves, path);
    dtkv_scope_put (versions, &self->scope,
                    dtkv_write_key (&self->key, &self->scope, self->write.stamp, path),
                    (dtkv_row_value_t){change, DTKV_CHANGE_WORDS, source});
    return true;
}

// Settle and remove the touched rows of the scope that `row` is the first of.
static void s_settle_scope (s_settling_t *self, const dtkv_row_t *row)
{
    dtkv_rows_t *touched = &self->tree->versions->touched;
    s_open_scope (self, dtkv_versions_row_path (row, &self->path));
    const bool has_gap = self->scope.oldest_index >= self->write.stamp;
    bool has_changed = false;
    while (row) {
        has_changed |= !has_gap && s_add_version (self, dtkv_versions_row_path (row, &self->path),
                                                  dtkv_state_of_row (row));
        raft_pacer_charge (self->tree->pacer, VERSION_NS + row->name_bytes + row->value_bytes +
                                                  (uint64_t) self->steps * DTKV_COST_ITEM_NS);
        self->steps = 0;
        const dtkv_row_t *next =
            dtkv_rows_after (touched, dtkv_row_key (row), self->scope.path_bytes + 2);
        dtkv_rows_remove (touched, row);
        row = next;
    }
    if (has_changed) {
        s_add_write (self, DTKV_EXTENT_ALL);
    }
}

void dtkv_versions_settle (dtkv_tree_t *tree, const dtkv_change_t *change, uint64_t now_ms,
                           dtkv_author_t author)
{
    dtkv_versions_t *versions = tree->versions;
    const msgpack_slice_t none = {0};
    s_settling_t self = {.tree = tree, .change = change, .now_ms = now_ms, .author = author};
    self.stamped.index = versions->agreed.index ? versions->agreed.index : change->index;
    if (versions->agreed.stamp != 0 && dtkv_stamps_latest (versions) != 0) {
        s_take_agreed (&self);
    }
    for (const dtkv_row_t *gap; (gap = dtkv_rows_after (&versions->gaps, none, 0));) {
        s_open_scope (&self, dtkv_row_key (gap));
        dtkv_scope_lose_before (&self.scope, self.write);
        dtkv_versions_disturb (versions, dtkv_row_key (gap), change->index);
        s_add_write (&self, DTKV_EXTENT_GAP);
        dtkv_rows_remove (&versions->gaps, gap);
    }
    for (const dtkv_row_t *row; (row = dtkv_rows_after (&versions->touched, none, 0));) {
        s_settle_scope (&self, row);
    }
    dt_buffer_deinit (&self.key);
    dt_buffer_deinit (&self.path);
    dt_buffer_deinit (&self.source);
    dtkv_versions_discard (versions);
}
