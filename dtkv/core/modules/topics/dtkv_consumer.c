#include "dtkv/core/modules/topics/dtkv_consumer.h"

#include "dtkv/core/modules/quotas/dtkv_quota.h"
#include "dtkv/core/modules/topics/dtkv_topic_lookup.h"
#include "dtkv/core/ops/dtkv_share.h"

enum { REMOVED_BYTES_MAX = 16 * 1024 }; // Beyond this, a topic forgets the oldest names.

bool dtkv_consumer_has_valid_name (const dtkv_path_t *path, dt_buffer_t *why)
{
    if (path->bytes > 0 && *dtkv_path_name (path) != '@') {
        return true;
    }
    (void) dtkv_refuse (why, DTKV_INVALID_KEY,
                        "a consumer needs a name that does not begin with @");
    return false;
}

int dtkv_consumer_add (dtkv_context_t *self, const dtkv_path_t *path, const char *value,
                       size_t bytes)
{
    dtkv_directory_t *topic =
        dtkv_node_directory (dtkv_tree_find (self->tree, path->data, path->parent_bytes));
    if (dtkv_path_name_bytes (path) > PROTOCOL_CONSUMER_NAME_BYTES_MAX) {
        return dtkv_refuse (self->why, DTKV_KEY_TOO_LONG,
                            "the name of a consumer can have at most %d bytes",
                            PROTOCOL_CONSUMER_NAME_BYTES_MAX);
    }
    // Clients recognize a partitioned topic by a key with this name and the topic flag.
    if (dtkv_path_name_bytes (path) == strlen (PROTOCOL_PARTITIONS_KEY) &&
        memcmp (dtkv_path_name (path), PROTOCOL_PARTITIONS_KEY, dtkv_path_name_bytes (path)) == 0) {
        return dtkv_refuse (self->why, DTKV_INVALID_KEY,
                            "the name `partitions` is reserved; give the consumer another name");
    }
    if (dtkv_topic_count_consumers (topic) >= PROTOCOL_CONSUMERS_MAX) {
        return dtkv_refuse (self->why, PROTOCOL_REASON_FIXED_LIMIT,
                            "the topic already has %d consumers, which is the limit",
                            PROTOCOL_CONSUMERS_MAX);
    }
    const int code = dtkv_quota_judge_new (self, topic, path->parent_bytes, path,
                                           &(dtkv_load_t){.nodes = 1, .bytes = bytes});
    if (code == 0) {
        dtkv_node_t *node =
            dtkv_node_new_value (dtkv_path_name (path), dtkv_path_name_bytes (path), value, bytes);
        node->flags |= DTKV_NODE_TOPIC;
        dtkv_tree_create (self->tree, &self->change, topic, path, node);
    }
    return code;
}

int dtkv_consumer_find_queue (const dtkv_tree_t *tree, const dtkv_request_t *request,
                              dt_buffer_t *why, dtkv_found_queue_t *found)
{
    *found = (dtkv_found_queue_t){0};
    if (!dtkv_consumer_has_valid_name (&request->path, why)) {
        return DTKV_INVALID_KEY;
    }
    const dtkv_path_t parent = dtkv_path_parent (&request->path);
    const int code = dtkv_topic_lookup (tree, &parent, 0, why, &found->topic);
    if (code) {
        return code;
    }
    const dtkv_node_t *node = dtkv_tree_find (tree, request->path.data, request->path.bytes);
    if (!node || (request->queue.id != 0 && request->queue.id != node->create_index)) {
        return dtkv_refuse (why, DTKV_NOT_FOUND,
                            request->queue.id ? "the queue has been removed"
                                              : "the topic has no such queue");
    }
    if (!dtkv_consumer_is_queue (node)) {
        return dtkv_refuse (
            why, DTKV_WRONG_CONSUMER,
            "the consumer is a reader's position, not a work queue; use another name");
    }
    found->at = dtkv_topic_find_queue (found->topic, node->create_index);
    found->queue = found->topic->queues[found->at];
    return 0;
}

int dtkv_consumer_add_queue (dtkv_context_t *self, const dtkv_path_t *path,
                             dtkv_found_queue_t *found)
{
    dtkv_topics_t *topics = self->tree->topics;
    dt_buffer_clear (self->why);
    if (found->topic->queue_count >= PROTOCOL_TOPIC_QUEUES_MAX) {
        return dtkv_refuse (self->why, PROTOCOL_REASON_FIXED_LIMIT,
                            "the topic already has %d queues, which is the limit",
                            PROTOCOL_TOPIC_QUEUES_MAX);
    }
    if (dtkv_topics_totals (topics)->queues >= PROTOCOL_QUEUES_MAX) {
        return dtkv_refuse (self->why, PROTOCOL_REASON_FIXED_LIMIT,
                            "the group already has %d queues, which is the limit",
                            PROTOCOL_QUEUES_MAX);
    }
    int code = dtkv_share_judge (self, PROTOCOL_POOL_QUEUES, path);
    code =
        code ? code
             : dtkv_consumer_add (self, path, PROTOCOL_QUEUE_VALUE, strlen (PROTOCOL_QUEUE_VALUE));
    if (code == 0) {
        found->topic = dtkv_topics_open (topics, found->topic);
        found->at = found->topic->queue_count;
        dtkv_topics_add_queue (topics, found->topic, self->change.index);
        found->queue = found->topic->queues[found->at];
    }
    return code;
}

static msgpack_slice_t s_removed (const dtkv_context_t *self, const dtkv_topic_t *topic)
{
    const dtkv_node_t *key =
        dtkv_topic_child (dtkv_topic_directory (topic, self->tree), PROTOCOL_TOPIC_REMOVED);
    return key ? (msgpack_slice_t){dtkv_node_value (key), key->value_bytes} : (msgpack_slice_t){0};
}

// Take the first name off a list of removed queues.
static msgpack_slice_t s_next_name (msgpack_slice_t *names)
{
    const uint8_t *dot = memchr (names->data, '.', names->bytes);
    const msgpack_slice_t name = {names->data, dot ? (size_t) (dot - names->data) : names->bytes};
    const size_t bytes = name.bytes + (dot != NULL);
    *names = (msgpack_slice_t){names->data + bytes, names->bytes - bytes};
    return name;
}

int dtkv_consumer_judge_removed (const dtkv_context_t *self, const dtkv_path_t *path,
                                 const dtkv_topic_t *topic)
{
    const msgpack_slice_t name = {dtkv_path_name (path), dtkv_path_name_bytes (path)};
    for (msgpack_slice_t names = s_removed (self, topic); names.bytes > 0;) {
        if (dtkv_slice_compare (s_next_name (&names), name) == 0) {
            return dtkv_refuse (self->why, DTKV_NOT_FOUND,
                                "the queue has been removed; to work on it again, add it with "
                                "dtctl queue add");
        }
    }
    return 0;
}

// The key is small, and replaces a queue, so no quota refuses it.
void dtkv_consumer_note_removed (dtkv_context_t *self, const dtkv_path_t *queue,
                                 const dtkv_topic_t *topic)
{
    const msgpack_slice_t name = {dtkv_path_name (queue), dtkv_path_name_bytes (queue)};
    const size_t bytes_max = dtkv_least (REMOVED_BYTES_MAX, self->limits->value_bytes_max);
    dt_buffer_t value = {0}, text = {0};
    for (msgpack_slice_t names = s_removed (self, topic); names.bytes > 0;) {
        const bool fits = names.bytes + name.bytes < bytes_max;
        const msgpack_slice_t other = s_next_name (&names);
        if (fits && dtkv_slice_compare (other, name) != 0) {
            dt_buffer_append (&value, other.data, other.bytes);
            dt_buffer_append (&value, ".", 1);
        }
    }
    dt_buffer_append (&value, name.data, name.bytes);
    dt_buffer_append (&value, ".", 1);
    dt_buffer_append (&text, queue->data, queue->parent_bytes);
    dt_buffer_printf (&text, ".%s", PROTOCOL_TOPIC_REMOVED);
    dtkv_directory_t *directory = dtkv_topic_directory (topic, self->tree);
    dtkv_node_t *key = dtkv_topic_child (directory, PROTOCOL_TOPIC_REMOVED);
    dtkv_path_t path;
    const bool has_path = dtkv_path_parse (&path, text.data, text.bytes, &DTKV_LIMITS_WIDEST) == 0;
    if (has_path && key) {
        dtkv_tree_overwrite (self->tree, &self->change, key, &path, value.data, value.bytes);
    } else if (has_path) {
        key = dtkv_node_new_value (dtkv_path_name (&path), dtkv_path_name_bytes (&path), value.data,
                                   value.bytes);
        key->flags |= DTKV_NODE_TOPIC;
        dtkv_tree_create (self->tree, &self->change, directory, &path, key);
    }
    dt_buffer_deinit (&value);
    dt_buffer_deinit (&text);
}

dtkv_queue_t *dtkv_consumer_open_queue (dtkv_context_t *self, dtkv_found_queue_t *found)
{
    dtkv_topic_t *topic = dtkv_topics_open (self->tree->topics, found->topic);
    dtkv_queue_t *queue = dtkv_topic_open_queue (topic, found->at);
    found->topic = topic;
    found->queue = queue;
    return queue;
}
