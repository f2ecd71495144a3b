#include "dtkv/core/modules/topics/dtkv_feeds.h"

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/core/tree/dtkv_behalf.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_revoked.h"

void dtkv_feed_deinit (dtkv_feed_t *self)
{
    dt_buffer_deinit (&self->topic);
    dt_buffer_deinit (&self->source);
    dt_buffer_deinit (&self->messages);
    dt_buffer_deinit (&self->first_path);
    dt_buffer_deinit (&self->unmounted);
}

static void s_remove (dtkv_feeds_t *self, size_t at)
{
    dt_assert (at < self->count);
    dtkv_feed_t *feed = &self->items[at];
    dtkv_feed_deinit (feed);
    memmove (feed, feed + 1, (--self->count - at) * sizeof *feed);
}

void dtkv_feeds_deinit (dtkv_feeds_t *self)
{
    while (self->count > 0) {
        s_remove (self, self->count - 1);
    }
    free (self->items);
    self->items = NULL;
}

void dtkv_feeds_update (dtkv_tree_t *tree, const uint8_t *path, size_t bytes)
{
    dtkv_feeds_t *self = &tree->topics->feeds;
    size_t at = self->count;
    int order;
    while (at > 0 &&
           (order = dtkv_path_compare (self->items[at - 1].topic.data,
                                       self->items[at - 1].topic.bytes, path, bytes)) >= 0) {
        at--;
        if (order == 0) {
            s_remove (self, at);
        }
    }
    const dtkv_topic_t *topic = dtkv_topics_find (tree->topics, path, bytes);
    const dtkv_node_t *source =
        topic && !topic->is_hidden
            ? dtkv_topic_child (dtkv_topic_directory (topic, tree), PROTOCOL_TOPIC_SOURCE_KEY)
            : NULL;
    if (source) {
        self->items = dt_realloc (self->items, (self->count + 1) * sizeof *self->items);
        dtkv_feed_t *feed = &self->items[at];
        memmove (feed + 1, feed, (self->count++ - at) * sizeof *feed);
        *feed =
            (dtkv_feed_t){.id = source->create_index, .is_stopped = dtkv_feed_is_stopped (source)};
        dt_buffer_append (&feed->topic, path, bytes);
        dt_buffer_append (&feed->source, dtkv_node_value (source), source->value_bytes);
    }
    dtkv_tree_listen (tree, DTKV_MODULE_topics, self->count + tree->topics->taps.count > 0);
}

uint64_t dtkv_feeds_count_stopped (const dtkv_tree_t *tree)
{
    uint64_t count = 0;
    for (size_t i = 0; tree->rules && i < tree->topics->feeds.count; i++) {
        count += tree->topics->feeds.items[i].is_stopped;
    }
    return count;
}

// A feed of what anyone may watch reveals nothing. So one from before the rules continues in a cluster
// that stays open, although `anyone` may not manage topics there.
uint32_t dtkv_feed_lacks_at (const dtkv_access_t *rules, uint64_t writer, msgpack_slice_t topic,
                             msgpack_slice_t source)
{
    if (!rules->in_force) {
        return 0;
    }
    const dtkv_principal_t *who = dtkv_behalf_of (rules, writer);
    const bool may_watch = dtkv_access_may (rules, who, PROTOCOL_RIGHT_READ | PROTOCOL_RIGHT_WATCH,
                                            source.data, source.bytes);
    if (who->number == DTKV_ACCESS_NOBODY) {
        return may_watch ? 0 : PROTOCOL_REVOKED_UNKNOWN | PROTOCOL_REVOKED_SOURCE;
    }
    const bool may_fill = dtkv_behalf_may_at (rules, who, PROTOCOL_TIMER_SET, topic) ||
                          dtkv_behalf_may_at (rules, who, PROTOCOL_TOPIC_SOURCE, topic);
    return (may_watch ? 0 : PROTOCOL_REVOKED_SOURCE) | (may_fill ? 0 : PROTOCOL_REVOKED_TOPIC);
}

uint32_t dtkv_feed_lacks (const dtkv_access_t *rules, const dtkv_node_t *key)
{
    dt_buffer_t topic = {0};
    dtkv_node_path (&key->parent->node, &topic);
    const uint32_t lacks =
        dtkv_feed_lacks_at (rules, key->writer, dtkv_slice_of (&topic),
                            (msgpack_slice_t){dtkv_node_value (key), key->value_bytes});
    dt_buffer_deinit (&topic);
    return lacks;
}

static bool s_is_inside (const dt_buffer_t *inner, const dtkv_path_t *path)
{
    return dtkv_path_is_below (inner->data, inner->bytes, path->data, path->bytes);
}

bool dtkv_feed_overlaps (const dtkv_feed_t *feed, const dtkv_path_t *path)
{
    return s_is_inside (&feed->source, path) ||
           dtkv_path_is_below (path->data, path->bytes, feed->source.data, feed->source.bytes);
}

bool dtkv_feed_has_tap (const dtkv_tree_t *tree, const dtkv_feed_t *feed)
{
    const dtkv_taps_t *taps = &tree->topics->taps;
    return taps->count > 0 &&
           dtkv_taps_find (taps, (dtkv_feed_name_t){feed->id, dtkv_slice_of (&feed->topic),
                                                    dtkv_slice_of (&feed->source)});
}

const dtkv_feed_t *dtkv_feeds_separated (const dtkv_tree_t *tree, const dtkv_path_t *path)
{
    const dtkv_feeds_t *self = &tree->topics->feeds;
    for (size_t i = 0; i < self->count; i++) {
        const dtkv_feed_t *feed = &self->items[i];
        if ((s_is_inside (&feed->topic, path) ? !s_is_inside (&feed->source, path)
                                              : dtkv_feed_overlaps (feed, path)) &&
            !dtkv_feed_has_tap (tree, feed)) {
            return feed;
        }
    }
    return NULL;
}
