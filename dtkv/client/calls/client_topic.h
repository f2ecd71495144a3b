// client_topic - the requests about topics that the publisher, the listing and queues build on.

#ifndef CLIENT_TOPIC_H
#define CLIENT_TOPIC_H

#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/dt_client_queue.h"

// Publish `count` messages that client_put_messages has encoded.
int client_publish_encoded (dt_client_t *self, dt_bytes_t path, dt_bytes_t messages, uint32_t count,
                            const dt_call_options_t *options, dt_callback_t *callback, void *user);

// Told of a mounted subtree whose topics are missing from a listing, or some of them.
typedef void (client_left_out_t) (void *user, dt_bytes_t path, uint32_t group, int code);

// dt_client_topic_list, which is this call without `left_out`. With it, a group that is down does not
// hide the others: each group is asked by its id, beginning with options->group, and a mounted group
// has 3 seconds to answer. `visit` then ends only the listing of one subtree, and the path must be a
// directory. `filter` may be NULL.
int client_topic_walk (dt_client_t *self, dt_bytes_t path, dt_topic_visit_t *visit,
                       client_left_out_t *left_out, client_walk_filter_t *filter, void *user,
                       const dt_call_options_t *options, dt_result_t **result_p);

// Send a body that consists of the path and `count` encoded elements.
int client_topic_send (dt_client_t *self, dt_operation_t operation, dt_bytes_t path,
                       dt_bytes_t elements, uint32_t count, const dt_call_options_t *options,
                       dt_callback_t *callback, void *user);

// How long a read of this client may wait at a node.
uint64_t client_topic_wait_ms (const dt_client_t *self, uint32_t wanted_ms);

// Workers and readers report what client_result_is_hidden_outage finds as DT_TIMEOUT, like any
// other outage. DT_UNKNOWN_GROUP is left for a group of which no node knows a host. Returns the code
// to report, and puts it into `result`, which may be NULL.
int client_outage_as_timeout (int code, dt_result_t *result);

#endif // CLIENT_TOPIC_H
