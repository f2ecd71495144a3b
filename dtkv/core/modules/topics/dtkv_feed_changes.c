// dtkv_feed_changes - turns the changes of an entry into the messages of its change feeds.

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/topics/dtkv_tap_topic.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "raft/session/dtkv_cost.h"

enum { KEPT_BYTES = 4096 }; // A feed keeps a buffer of up to this size between entries.

// Writes the messages of one notice to one feed.
typedef struct {
    const dtkv_tree_t *tree;
    dtkv_feeds_t *feeds;
    dtkv_feed_t *feed;
    const char *change;
    bool has_values;
    char index[24];
} s_writer_t;

static s_writer_t s_writer (const dtkv_tree_t *tree, dtkv_feed_t *feed, const char *change)
{
    s_writer_t self = {.tree = tree, .feeds = &tree->topics->feeds, .feed = feed, .change = change};
    snprintf (self.index, sizeof self.index, "%" PRIu64, self.feeds->index);
    return self;
}

static void s_write_header (dt_buffer_t *out, const char *name, const char *value)
{
    msgpack_write_bin (out, name, (uint32_t) strlen (name));
    msgpack_write_bin (out, value, (uint32_t) strlen (value));
}

// `node` is NULL for a stop, and for a reload of a path at which nothing is.
static void s_write (const s_writer_t *self, const dtkv_node_t *node, msgpack_slice_t path)
{
    dt_buffer_t *out = &self->feed->messages;
    const bool is_key = node && !dtkv_node_is_directory (node) && !dtkv_node_is_mount (node);
    const bool is_lock = node && (node->flags & DTKV_NODE_LOCK);
    msgpack_write_array (out, 8);
    if (is_key && self->has_values) {
        msgpack_write_bin (out, dtkv_node_value (node), node->value_bytes);
    } else {
        msgpack_write_nil (out);
    }
    msgpack_write_bin (out, path.data, (uint32_t) path.bytes);
    s_write_header (out, "change", self->change);
    s_write_header (out, "kind", is_lock ? "lock" : is_key ? "key" : "directory");
    s_write_header (out, "index", self->index);
}

// Whether `count` more messages fit. Otherwise the feed has overflowed.
static bool s_fits (const s_writer_t *self, uint64_t count)
{
    self->feed->collected.has_overflowed |=
        self->feeds->messages + count > DTKV_FEED_MESSAGES_MAX ||
        self->feeds->bytes > DTKV_FEED_BYTES_MAX;
    return !self->feed->collected.has_overflowed;
}

static void s_add (const s_writer_t *self, const dtkv_node_t *node, msgpack_slice_t path)
{
    if (node == self->feeds->unreported || !s_fits (self, 1)) {
        return;
    }
    dtkv_feed_extent_t *collected = &self->feed->collected;
    s_write (self, node, path);
    const size_t bytes = self->feed->messages.bytes - collected->bytes;
    collected->count++;
    collected->bytes += bytes;
    self->feeds->messages++;
    self->feeds->bytes += bytes;
    raft_pacer_charge (self->tree->pacer, DTKV_COST_NODE_NS + bytes / DTKV_COST_BYTES_PER_NS);
}

static void s_add_node (const s_writer_t *self, const dtkv_node_t *node, dt_buffer_t *scratch)
{
    dt_buffer_clear (scratch);
    dtkv_node_path (node, scratch);
    s_add (self, node, (msgpack_slice_t){scratch->data, scratch->bytes});
}

// A directory is created before what is in it, and removed after it.
static void s_add_subtree (const s_writer_t *self, const dtkv_node_t *top)
{
    const uint64_t count = dtkv_node_subtree_nodes (top);
    if (!s_fits (self, count)) {
        return;
    }
    const dtkv_node_t **nodes = dt_malloc (count * sizeof *nodes);
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (top), NULL, 0);
    for (uint64_t i = 0; i < count; i++) {
        nodes[i] = i == 0 ? top : dtkv_walk_next (&walk);
    }
    for (uint64_t i = 0; i < count && s_fits (self, 1); i++) {
        s_add_node (self, nodes[self->has_values ? i : count - 1 - i], &walk.path);
    }
    dtkv_walk_deinit (&walk);
    free (nodes);
}

static void s_add_span (const s_writer_t *self, const dtkv_node_t *parent, dtkv_range_span_t span)
{
    dt_buffer_t scratch = {0};
    while (span.values > 0 && s_fits (self, span.values)) {
        s_add_node (self, dtkv_range_span_take (&span, &dtkv_node_directory (parent)->children),
                    &scratch);
    }
    dt_buffer_deinit (&scratch);
}

static dtkv_topic_t *s_open (const dtkv_tree_t *tree, msgpack_slice_t path)
{
    const dtkv_topic_t *topic = dtkv_topics_find (tree->topics, path.data, path.bytes);
    dt_assert (topic);
    return dtkv_topics_open (tree->topics, topic);
}

// Both paths are in the source, so the search ends there at the latest.
static void s_cover (dtkv_feed_t *feed, msgpack_slice_t path)
{
    size_t *bytes = &feed->collected.cover_bytes;
    if (*bytes == 0) {
        dt_buffer_clear (&feed->first_path);
        dt_buffer_append (&feed->first_path, path.data, path.bytes);
        *bytes = path.bytes;
    }
    const uint8_t *first = feed->first_path.data;
    while (!dtkv_path_is_below (path.data, path.bytes, first, *bytes)) {
        *bytes = (size_t) ((const uint8_t *) memrchr (first, '.', *bytes) - first);
    }
}

// The notice is about the source or about something in it.
static void s_collect (const dtkv_tree_t *tree, dtkv_feed_t *feed, const dtkv_notice_t *notice)
{
    static const char *const changes[] = {"create", "update", "remove"};
    dtkv_feeds_t *feeds = &tree->topics->feeds;
    const msgpack_slice_t path = {notice->path->data, notice->path->bytes};
    const bool removes = notice->kind == DTKV_TREE_REMOVING;
    if (feed->collected.cover_bytes == 0 && feed->id != 0) {
        (void) s_open (tree, dtkv_slice_of (&feed->topic));
    }
    feeds->index = notice->index;
    s_cover (feed, path);
    s_writer_t writer = s_writer (
        tree, feed,
        removes && feeds->expiry_index == notice->index ? "expire" : changes[notice->kind]);
    writer.has_values = !removes;
    if (notice->span) {
        s_add_span (&writer, notice->node, *notice->span);
    } else if (notice->kind != DTKV_TREE_UPDATED && dtkv_node_subtree_nodes (notice->node) > 1) {
        s_add_subtree (&writer, notice->node);
    } else {
        s_add (&writer, notice->node, path);
    }
    if (!tree->undo) {
        feed->certain = feed->collected;
    }
}

static int s_compare_names (const dtkv_node_t *one, const dtkv_node_t *other)
{
    return dtkv_bytes_compare (dtkv_node_name (one), one->name_bytes, dtkv_node_name (other),
                               other->name_bytes);
}

static bool s_is_in_span (const dtkv_node_t *node, const dtkv_notice_t *notice)
{
    const dtkv_directory_t *parent = dtkv_node_directory (notice->node);
    const dtkv_node_t *end = dtkv_order_at (&parent->children, notice->span->end);
    return node->parent == parent && !dtkv_node_is_directory (node) &&
           s_compare_names (node, dtkv_order_at (&parent->children, notice->span->begin)) >= 0 &&
           (!end || s_compare_names (node, end) < 0);
}

// The notice is about a directory above the source.
static void s_collect_source (const dtkv_tree_t *tree, dtkv_feed_t *feed,
                              const dtkv_notice_t *notice)
{
    const dtkv_path_t path = {.data = feed->source.data, .bytes = (uint32_t) feed->source.bytes};
    const dtkv_node_t *source = dtkv_tree_find (tree, path.data, path.bytes);
    if (source && !dtkv_node_is_mount (source) && notice->kind != DTKV_TREE_UPDATED &&
        (!notice->span || s_is_in_span (source, notice))) {
        s_collect (tree, feed,
                   &(dtkv_notice_t){notice->kind, notice->index, source, &path, NULL, false});
    }
}

static void s_hear (const dtkv_tree_t *tree, dtkv_feed_t *feed, const dtkv_notice_t *notice)
{
    if (notice->path->bytes >= feed->source.bytes) {
        s_collect (tree, feed, notice);
    } else {
        s_collect_source (tree, feed, notice);
    }
}

// A mount point stands for the mounted directory. When it goes, the other group may still have changes.
static void s_hear_mount (const dtkv_tree_t *tree, dtkv_feed_t *feed, const dtkv_notice_t *notice)
{
    const dtkv_node_t *node = notice->node;
    uint32_t group;
    if (!dtkv_mount_read (dtkv_node_value (node), node->value_bytes, &group) || group == 0) {
        return;
    }
    if (notice->kind == DTKV_TREE_REMOVING) {
        msgpack_write_bin (&feed->unmounted, notice->path->data, notice->path->bytes);
        msgpack_write_uint (&feed->unmounted, group);
        feed->collected.unmounted_bytes = feed->unmounted.bytes;
        tree->topics->feeds.index = notice->index;
    }
    if (notice->path->bytes >= feed->source.bytes) {
        s_collect (tree, feed, notice);
    } else if (!tree->undo) {
        feed->certain = feed->collected;
    }
}

// A group also has directories above its parts, which belong to other groups.
static bool s_concerns (const dtkv_tap_t *tap, const dtkv_notice_t *notice)
{
    const dtkv_path_t *path = notice->path;
    return dtkv_borders_above (&tap->parts, DTKV_ENCLAVE, path->data, path->bytes) ||
           ((path->bytes < tap->feed.source.bytes || dtkv_node_subtree_nodes (notice->node) > 1) &&
            dtkv_borders_below (&tap->parts, DTKV_ENCLAVE, path->data, path->bytes));
}

static void s_undo (dtkv_feed_t *feed)
{
    feed->collected = feed->certain;
    feed->messages.bytes = feed->certain.bytes;
    feed->unmounted.bytes = feed->certain.unmounted_bytes;
}

void dtkv_feeds_listen (const dtkv_tree_t *tree, const dtkv_notice_t *notice)
{
    const dtkv_feeds_t *self = &tree->topics->feeds;
    const dtkv_taps_t *taps = &tree->topics->taps;
    const bool is_undone = notice->kind == DTKV_TREE_UNDONE;
    if (is_undone ? dt_planted (DT_PLANTED_FEED_KEEPS_ABORTED)
                  : notice->kind == DTKV_TREE_UPDATING || (notice->node->flags & DTKV_NODE_TOPIC) ||
                        tree->is_muted) {
        return;
    }
    const bool is_mount = !is_undone && dtkv_node_is_mount (notice->node);
    for (dtkv_feed_t *feed = self->items; !is_mount && feed < self->items + self->count; feed++) {
        if (is_undone) {
            s_undo (feed);
        } else if (!(feed->is_stopped && tree->rules) && dtkv_feed_overlaps (feed, notice->path) &&
                   !dtkv_feed_has_tap (tree, feed)) {
            s_hear (tree, feed, notice);
        }
    }
    for (size_t i = 0; i < taps->count; i++) {
        if (is_undone) {
            s_undo (&taps->items[i]->feed);
        } else if (s_concerns (taps->items[i], notice)) {
            (is_mount ? s_hear_mount : s_hear) (tree, &taps->items[i]->feed, notice);
        }
    }
}

void dtkv_feeds_reload (const dtkv_tree_t *tree, const dtkv_path_t *path, uint64_t index)
{
    dtkv_feeds_t *self = &tree->topics->feeds;
    for (dtkv_feed_t *feed = self->items; feed < self->items + self->count; feed++) {
        if (dtkv_bytes_compare (feed->topic.data, feed->topic.bytes, path->data, path->bytes) ==
            0) {
            (void) s_open (tree, dtkv_slice_of (&feed->topic));
            s_cover (feed, (msgpack_slice_t){feed->source.data, feed->source.bytes});
            feed->collected.has_overflowed = true;
            self->index = index;
        }
    }
}

void dtkv_feeds_mend (const dtkv_tree_t *tree, uint64_t index)
{
    if (tree->topics->taps.count > 0) {
        tree->topics->feeds.index = index;
    }
}

static void s_replace_by_reload (const dtkv_tree_t *tree, dtkv_feed_t *feed)
{
    const bool stops = feed->is_stopped && tree->rules;
    const s_writer_t writer = s_writer (tree, feed, stops ? "stop" : "reload");
    const msgpack_slice_t path = {feed->first_path.data, feed->collected.cover_bytes};
    dt_buffer_clear (&feed->messages);
    s_write (&writer, stops ? NULL : dtkv_tree_find (tree, path.data, path.bytes), path);
    feed->collected.count = 1;
    writer.feeds->reloads += !stops;
}

// A feed that is older than a disk quota need not fit into it.
static bool s_has_outgrown_quota (const dtkv_tree_t *tree, const dtkv_topic_t *topic)
{
    const uint64_t bytes_max = topic->settings[PROTOCOL_TOPIC_BYTES_MAX];
    const dtkv_quota_t *quota = dtkv_quotas_above (tree->quotas, topic->path, topic->path_bytes);
    while (quota && ((bytes_max > 0 && bytes_max <= quota->limits.disk_max) ||
                     dtkv_quota_used (quota, tree).disk <= quota->limits.disk_max)) {
        quota = quota->above;
    }
    return quota != NULL;
}

// Such a feed stops growing, but does not shrink: files that it finishes replace its oldest ones.
void dtkv_feed_append (const dtkv_tree_t *tree, msgpack_slice_t path, msgpack_slice_t messages,
                       uint64_t count, dtkv_topic_now_t now)
{
    dtkv_topic_t *topic = s_open (tree, path);
    const dtkv_publish_t publish = {
        .topic = topic, .messages = dtkv_cursor_of (messages.data, messages.bytes), .count = count};
    const size_t old = topic->file_count > 0 ? topic->file_count - 1 : 0; // Finished files.
    dtkv_topics_append (tree->topics, &publish, now, tree->pacer);
    if (topic->file_count <= old + 1 || !tree->has_shares || !s_has_outgrown_quota (tree, topic)) {
        return;
    }
    uint64_t growth = 0;
    for (size_t i = old; i + 1 < topic->file_count; i++) {
        growth += topic->files[i].bytes;
    }
    for (size_t i = 0; i < old && (i == 0 || growth >= topic->files[0].bytes); i++) {
        growth = dtkv_left (growth, topic->files[0].bytes);
        dtkv_topic_delete_before (topic, topic->files[0].end, tree->topics->outbox);
    }
}

static void s_reset (dtkv_feed_t *feed)
{
    feed->collected = feed->certain = (dtkv_feed_extent_t){0};
    dt_buffer_clear (&feed->messages);
    dt_buffer_deinit (&feed->unmounted);
    if (feed->messages.capacity > KEPT_BYTES) {
        dt_buffer_deinit (&feed->messages);
    }
}

static void s_await_unmounted (const dtkv_tree_t *tree, dtkv_tap_t *tap, dtkv_topic_now_t now)
{
    const dt_buffer_t *run = &tap->feed.unmounted;
    for (msgpack_cursor_t cursor = dtkv_cursor_of (run->data, run->bytes);
         msgpack_cursor_left (&cursor) > 0;) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
        const dtkv_errand_t errand = {.kind = DTKV_ERRAND_AWAIT,
                                      .group = (uint32_t) msgpack_cursor_uint (&cursor),
                                      .index = tree->topics->feeds.index,
                                      .time_ms = now.cluster_ms};
        (void) dtkv_tap_add_errand (&tree->topics->taps, tap, errand, path);
    }
}

// Once a tap has left a change out, it keeps nothing until its outbox is empty. Then a reload follows.
static void s_flush_tap (const dtkv_tree_t *tree, dtkv_tap_t *tap, dtkv_topic_now_t now)
{
    dtkv_taps_t *taps = &tree->topics->taps;
    dtkv_feed_t *feed = &tap->feed;
    const dtkv_feed_name_t name = dtkv_tap_name (tap);
    s_await_unmounted (tree, tap, now);
    if (feed->collected.has_overflowed && !feed->is_stopped) {
        s_replace_by_reload (tree, feed);
    }
    if (feed->collected.count == 0 && !feed->collected.has_overflowed && !tap->has_gap) {
        return;
    }
    const dtkv_node_t *key = dtkv_feed_key_of (tree, name);
    const bool is_direct = key && !tap->first && !dtkv_tap_awaits (tap, UINT64_MAX) &&
                           !dtkv_feed_is_frozen (tree, name.topic);
    tap->has_gap |= feed->is_stopped || (!is_direct && tap->bytes + feed->messages.bytes >
                                                           dtkv_tap_bytes_max (taps, tap));
    if (tap->has_gap && (feed->is_stopped || tap->first)) {
        return;
    }
    if (tap->has_gap) {
        s_cover (feed, name.source);
        s_replace_by_reload (tree, feed);
        tap->has_gap = false;
    }
    if (!is_direct) {
        dtkv_tap_enqueue (
            taps, tap,
            (dtkv_parcel_t){.index = tree->topics->feeds.index,
                            .time_ms = now.cluster_ms,
                            .cover = {feed->first_path.data, feed->collected.cover_bytes},
                            .messages = dtkv_slice_of (&feed->messages)});
    } else if (!dtkv_feed_is_stopped (key)) {
        dtkv_feed_append (tree, name.topic, dtkv_slice_of (&feed->messages), feed->collected.count,
                          now);
    }
}

void dtkv_feeds_flush (dtkv_feeds_t *self, const dtkv_tree_t *tree, dtkv_topic_now_t now)
{
    for (size_t i = 0; self->index != 0 && i < self->count; i++) {
        dtkv_feed_t *feed = &self->items[i];
        if (feed->collected.has_overflowed) {
            s_replace_by_reload (tree, feed);
        }
        if (feed->collected.count > 0) {
            dtkv_feed_append (tree, dtkv_slice_of (&feed->topic), dtkv_slice_of (&feed->messages),
                              feed->collected.count, now);
        }
        s_reset (feed);
    }
    for (size_t i = 0; self->index != 0 && i < tree->topics->taps.count; i++) {
        s_flush_tap (tree, tree->topics->taps.items[i], now);
        s_reset (&tree->topics->taps.items[i]->feed);
    }
    self->index = self->messages = self->bytes = 0;
}
