#include "dtkv/core/topic/dtkv_feeds.h"

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/topic/dtkv_topics.h"
#include "dtkv/core/tree/dtkv_behalf.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_revoked.h"

static void s_remove (dtkv_feeds_t *self, size_t at)
{
    dt_assert (at < self->count);
    dtkv_feed_t *feed = &self->items[at];
    dt_buffer_deinit (&feed->topic);
    dt_buffer_deinit (&feed->source);
    dt_buffer_deinit (&feed->messages);
    dt_buffer_deinit (&feed->first_path);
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
        *feed = (dtkv_feed_t){.is_stopped = dtkv_feed_is_stopped (source)};
        dt_buffer_append (&feed->topic, path, bytes);
        dt_buffer_append (&feed->source, dtkv_node_value (source), source->value_bytes);
    }
    tree->listener = self->count > 0 ? dtkv_feeds_listen : NULL;
}

// A feed of what anyone may watch reveals nothing. So one from before the rules continues in a cluster
// that stays open, although `anyone` may not manage topics there.
uint32_t dtkv_feed_lacks (const dtkv_access_t *rules, const dtkv_node_t *key)
{
    if (!rules->in_force) {
        return 0;
    }
    const dtkv_principal_t *who = dtkv_behalf_of (rules, key->writer);
    const bool may_watch = dtkv_access_may (rules, who, PROTOCOL_RIGHT_READ | PROTOCOL_RIGHT_WATCH,
                                            dtkv_node_value (key), key->value_bytes);
    if (who->number == DTKV_ACCESS_NOBODY) {
        return may_watch ? 0 : PROTOCOL_REVOKED_UNKNOWN | PROTOCOL_REVOKED_SOURCE;
    }
    const bool may_fill = dtkv_behalf_may (rules, who, PROTOCOL_TIMER_SET, &key->parent->node) ||
                          dtkv_behalf_may (rules, who, PROTOCOL_TOPIC_SOURCE, &key->parent->node);
    return (may_watch ? 0 : PROTOCOL_REVOKED_SOURCE) | (may_fill ? 0 : PROTOCOL_REVOKED_TOPIC);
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

const dtkv_feed_t *dtkv_feeds_separated (const dtkv_feeds_t *self, const dtkv_path_t *path)
{
    for (size_t i = 0; i < self->count; i++) {
        const dtkv_feed_t *feed = &self->items[i];
        if (s_is_inside (&feed->topic, path) ? !s_is_inside (&feed->source, path)
                                             : dtkv_feed_overlaps (feed, path)) {
            return feed;
        }
    }
    return NULL;
}
