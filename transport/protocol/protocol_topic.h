// protocol_topic - the numbers and limits of the operations on topics (docs/internals/PROTOCOL.md,
// "Topics").

#ifndef PROTOCOL_TOPIC_H
#define PROTOCOL_TOPIC_H

#include "transport/protocol/msgpack_writer.h"

enum {
    PROTOCOL_TOPICS_MAX = 150000, // In one group.
    PROTOCOL_TOPICS_MAX_AT_LEVEL_10 = 100000,
    PROTOCOL_CONSUMERS_MAX = 1000, // Of one topic.
    PROTOCOL_CONSUMER_NAME_BYTES_MAX = 255,
    PROTOCOL_HEADERS_MAX = 128,                     // Of one message.
    PROTOCOL_KEY_AND_HEADERS_BYTES_MAX = 64 * 1024, // Of one message, together.
    PROTOCOL_HEADERS_PER_ITEM = 16,                 // So many headers count as one item of a batch.
    PROTOCOL_TOPIC_BYTES_MIN = 64 * 1024,           // The lowest limit on a topic's size.
    PROTOCOL_TOPIC_KEEP_MS_MIN = 1000,              // The lowest limit on a message's age.
    PROTOCOL_TOPIC_WAIT_MS_MAX = 60000,             // A read waits no longer.
    PROTOCOL_TIMER_NAME_BYTES_MAX = 255,            // Also of a producer's name.
    PROTOCOL_TIMER_EXTRA_BYTES = 128 * 1024,        // A timer can be so much larger than a value.
    PROTOCOL_CHECKPOINT_BYTES_MAX = 256,
    PROTOCOL_PRODUCER_BATCHES = 5, // A producer remembers so many publishes.
    PROTOCOL_FEEDS_MAX = 100,      // In one group.
    PROTOCOL_OVERLAPPING_FEEDS_MAX = 4,
    PROTOCOL_PARTITIONS_MAX = 256,
};

// The children of a topic that are not consumers.
#define PROTOCOL_TOPIC_TIMERS     "@timers"
#define PROTOCOL_TOPIC_PRODUCERS  "@producers"
#define PROTOCOL_TOPIC_SOURCE_KEY "@source"
#define PROTOCOL_TOPIC_REMOVED    "@removed"

// The key that marks a directory as a partitioned topic.
#define PROTOCOL_PARTITIONS_KEY "partitions"

// The modes of topic_set and queue_set.
typedef enum {
    PROTOCOL_TOPIC_CREATE_OR_CHANGE = 0,
    PROTOCOL_TOPIC_CREATE = 1,
    PROTOCOL_TOPIC_CHANGE = 2,
    PROTOCOL_TOPIC_CREATE_OR_KEEP = 3,
    PROTOCOL_TOPIC_DECLARE = 4, // Only for queues: an existing one must have the given settings.
} protocol_topic_mode_t;

// A topic's settings, in their order on the wire and in snapshots. Each is 0 by default.
typedef enum {
    PROTOCOL_TOPIC_KEEP_MS,
    PROTOCOL_TOPIC_BYTES_MAX,
    PROTOCOL_TOPIC_MESSAGES_MAX,
    PROTOCOL_TOPIC_UNTIL_CONSUMED,   // 1: delete the messages that all consumers have passed.
    PROTOCOL_TOPIC_REFUSE_WHEN_FULL, // 1: refuse new messages instead of deleting old ones.
    PROTOCOL_TOPIC_SETTINGS,
} protocol_topic_setting_t;

// Where topic_read starts, and what its number means.
typedef enum {
    PROTOCOL_START_OFFSET = 0, // At that offset.
    PROTOCOL_START_FIRST = 1,  // So many messages after the oldest one.
    PROTOCOL_START_END = 2,    // So many messages before the end.
    PROTOCOL_START_TIME = 3,   // At the first message that has at least that time.
} protocol_start_t;

// What the reply to topic_read says before its messages. The reply to take_read has the same form.
typedef struct {
    uint64_t topic;  // The topic's id.
    uint64_t first;  // The offset of its oldest message.
    uint64_t end;    // The offset that its next message will get.
    uint64_t offset; // Of the reply's first message.
} protocol_topic_page_t;

// Begin such a reply. `count` messages must follow.
static inline void protocol_topic_page_write (const protocol_topic_page_t *self, uint32_t count,
                                              dt_buffer_t *out)
{
    msgpack_write_array (out, 5);
    msgpack_write_uint (out, self->topic);
    msgpack_write_uint (out, self->first);
    msgpack_write_uint (out, self->end);
    msgpack_write_uint (out, self->offset);
    msgpack_write_array (out, count);
}

#endif // PROTOCOL_TOPIC_H
