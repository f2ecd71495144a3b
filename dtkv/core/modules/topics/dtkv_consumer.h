// dtkv_consumer - finds and creates consumers, for the operations on positions and work queues.

#ifndef DTKV_CONSUMER_H
#define DTKV_CONSUMER_H

#include "dtkv/core/modules/topics/dtkv_topic.h"
#include "dtkv/core/ops/dtkv_ops.h"

typedef struct {
    const dtkv_topic_t *topic; // It is set if the topic exists.
    const dtkv_queue_t *queue;
    size_t at; // Among the topic's queues.
} dtkv_found_queue_t;

// If it has not, `why` gets the text for DTKV_INVALID_KEY.
bool dtkv_consumer_has_valid_name (const dtkv_path_t *path, dt_buffer_t *why);

// Create a consumer's key in a topic that exists. Returns 0 or the code of the refusal.
int dtkv_consumer_add (dtkv_context_t *self, const dtkv_path_t *path, const char *value,
                       size_t bytes);

// Find the queue at the request's path. It must have the request's queue.id, unless that is 0.
int dtkv_consumer_find_queue (const dtkv_tree_t *tree, const dtkv_request_t *request,
                              dt_buffer_t *why, dtkv_found_queue_t *found);

// Create the queue that was not found, at its topic's oldest message.
int dtkv_consumer_add_queue (dtkv_context_t *self, const dtkv_path_t *path,
                             dtkv_found_queue_t *found);

// Let the current entry change the queue and its topic. It updates `found`.
dtkv_queue_t *dtkv_consumer_open_queue (dtkv_context_t *self, dtkv_found_queue_t *found);

// Returns 0, or the refusal of a worker that would create a queue which the topic has had before.
int dtkv_consumer_judge_removed (const dtkv_context_t *self, const dtkv_path_t *path,
                                 const dtkv_topic_t *topic);

// Have a topic remember the name of a queue for that.
void dtkv_consumer_note_removed (dtkv_context_t *self, const dtkv_path_t *queue,
                                 const dtkv_topic_t *topic);

#endif // DTKV_CONSUMER_H
