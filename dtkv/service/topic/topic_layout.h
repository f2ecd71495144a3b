// topic_layout - creates a partitioned topic in one or several groups, and removes its mount points.
//
// Each function returns a code, and can be repeated after a failure. The caller frees *result_p,
// which is the last reply or NULL.

#ifndef TOPIC_LAYOUT_H
#define TOPIC_LAYOUT_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client_partition.h"

typedef struct {
    dt_client_t *client;
    dt_call_options_t options; // Those of a write, without flags.
    dt_bytes_t path;
    const dt_topic_settings_t *settings;
    uint32_t count;
    uint32_t groups[DT_PARTITIONS_MAX]; // The partitions go into these in turn.
    uint32_t group_count;               // 0 leaves them in the directory's group.
    uint32_t home; // With `groups`: the client's group. It becomes that of the directory.
    void (*note) (dt_bytes_t partition, const char *text); // May be NULL.
    // topic_layout_add sets the rest.
    dt_buffer_t partition;  // The one that has failed, or empty. The caller frees it.
    uint32_t existing;      // It has failed because the topic exists, with so many partitions.
    uint32_t unknown_group; // It has failed because no node has this one of `groups`.
    bool is_repair;         // The topic existed, but lacked partitions.
    bool has_begun;         // A failure has left the topic incomplete.
} topic_layout_t;

// Create the topic, or the partitions that it lacks. DT_IS_TOPIC if it is complete, and
// DT_VALUE_EXISTS if it has another count.
int topic_layout_add (topic_layout_t *self, dt_result_t **result_p);

// Whether a request to a partition has failed because the partition does not exist.
bool topic_layout_is_gone (int code, uint32_t group);

// Remove the mount point of a partition whose topic is gone, if it has one.
int topic_layout_unmount (dt_client_t *client, dt_bytes_t partition,
                          const dt_call_options_t *options, dt_result_t **result_p);

#endif // TOPIC_LAYOUT_H
