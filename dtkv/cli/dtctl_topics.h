// dtctl_topics - what any command may have to know about topics.

#ifndef DTCTL_TOPICS_H
#define DTCTL_TOPICS_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/client/dt_client_queue.h"

// Describe a topic. On success, its consumers and source point into *result_p, which the caller
// frees. If result_p is NULL, it has none. Returns 0, or an exit code after complaining.
int dtctl_topic_get (dtctl_t *self, dt_bytes_t path, dt_topic_t *topic, dt_result_t **result_p);

// If there is a topic at or below a path, print "PATH is a topic; " and the consequence on standard
// error, and return true. False also if the topics cannot be listed, as on an older node.
bool dtctl_note_topic (dtctl_t *self, dt_bytes_t path, const char *consequence);

// Check the name of a consumer. Returns 0, or an exit code after complaining.
int dtctl_check_consumer (dtctl_t *self, const char *where, dt_bytes_t name);

// The same for a timer or a producer.
int dtctl_check_name (dtctl_t *self, const char *where, dt_bytes_t name);

// After a command that works on one topic has ended with `rc`: if that is because the path is a
// partitioned topic, name its partitions. Returns `rc`.
int dtctl_need_one_partition (dtctl_t *self, dt_bytes_t path, int rc);

// What a key or directory with DT_NODE_TOPIC is.
typedef struct {
    const char *kind;    // Such as "topic" or "timer".
    const char *command; // The one that shows it.
    char letter;         // Its type in ls -l. Only a topic has 'q'.
} dtctl_topic_part_t;

// The node's path is `top` followed by `name`. Either may be empty.
dtctl_topic_part_t dtctl_topic_part (dt_bytes_t top, dt_bytes_t name, const dt_node_t *node);

#endif // DTCTL_TOPICS_H
