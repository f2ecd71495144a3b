// dtctl_topics - what any command may have to know about topics.

#ifndef DTCTL_TOPICS_H
#define DTCTL_TOPICS_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/client/dt_client_partition.h"
#include "dtkv/service/topic/topic_rules.h"

// Describe a topic. On success, its consumers and source point into *result_p, which the caller
// frees. If result_p is NULL, it has none. Returns 0, or an exit code after complaining.
int dtctl_topic_get (dtctl_t *self, dt_bytes_t path, dt_topic_t *topic, dt_result_t **result_p);

// If there is a topic at or below a path, print "PATH is a topic; " and the consequence on standard
// error, and return true. False also if the topics cannot be listed.
bool dtctl_note_topic (dtctl_t *self, dt_bytes_t path, const char *consequence);

// Check the name of a consumer. Returns 0, or an exit code after complaining.
int dtctl_check_consumer (dtctl_t *self, const char *where, dt_bytes_t name);

// The same for a timer or a producer.
int dtctl_check_name (dtctl_t *self, const char *where, dt_bytes_t name);

// dt_partitioned_open, which also notes whether it was denied. A partitioned topic then looks like
// a directory, so the advice for DT_NOT_TOPIC names the permission. Both are for the calling thread.
int dtctl_partitioned_open (dtctl_t *self, dt_bytes_t path, const dt_call_options_t *options,
                            dt_partitioned_t **topic_p, dt_result_t **result_p);
bool dtctl_partitioned_was_denied (void);

// Note the code of a dt_partitioned_open that was called elsewhere.
void dtctl_partitioned_note (int code);

// Complain that the command needs one of the `count` partitions, and return the exit code.
int dtctl_need_one_partition (dt_bytes_t path, uint32_t count, bool takes_key);

// dtctl_fail for a request to one topic, or the complaint above if the path has partitions.
int dtctl_fail_topic (dtctl_t *self, const char *action, dt_bytes_t path, bool takes_key, int code,
                      const dt_result_t *result);

// What a key or directory with DT_NODE_TOPIC is.
typedef struct {
    const char *kind;    // Such as "topic" or "timer".
    const char *command; // The one that shows it.
    char letter;         // Its type in ls -l. Only a topic has 'q'.
} dtctl_topic_part_t;

// The node's path is `top` followed by `name`. Either may be empty.
dtctl_topic_part_t dtctl_topic_part (dt_bytes_t top, dt_bytes_t name, const dt_node_t *node);

// A listing does not say what a mount point leads to. If the latest item of a listing of `top` is that of
// a topic, add DT_NODE_TOPIC to its flags. Returns 0, or an exit code after complaining.
int dtctl_mark_mounted_topic (dtctl_t *self, const dt_list_t *list, dt_bytes_t top,
                              dt_list_item_t *item);

#endif // DTCTL_TOPICS_H
