// client_topic - the requests about topics that the publisher and the listing build on.

#ifndef CLIENT_TOPIC_H
#define CLIENT_TOPIC_H

#include "dtkv/client/dt_client_queue.h"

// Publish `count` messages that client_put_messages has encoded.
int client_publish_encoded (dt_client_t *self, dt_bytes_t path, dt_bytes_t messages, uint32_t count,
                            const dt_call_options_t *options, dt_callback_t *callback, void *user);

// Get one page of topic_list from one group.
int client_topic_list_page (dt_client_t *self, dt_bytes_t path, dt_bytes_t after,
                            const dt_call_options_t *options, dt_result_t **result_p);

#endif // CLIENT_TOPIC_H
