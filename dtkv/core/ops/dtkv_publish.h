// dtkv_publish - what publish shares with timers and named producers.

#ifndef DTKV_PUBLISH_H
#define DTKV_PUBLISH_H

#include "dtkv/core/ops/dtkv_decoder.h"
#include "dtkv/core/ops/dtkv_ops.h"

// Read an array of messages. In the request, items_max is their number, and bytes_max what they add to
// the topic's size. False if they are too many; the rest of the body has not been read then.
bool dtkv_publish_decode_messages (dtkv_request_t *request, dtkv_decoder_t *decoder);

// 0, or why the topic does not take the request's messages.
int dtkv_publish_judge (const dtkv_context_t *self, const dtkv_topic_t *topic,
                        const dtkv_request_t *request);

// Stage the messages, and append the reply.
void dtkv_publish_accept (dtkv_context_t *self, const dtkv_topic_t *topic,
                          const dtkv_request_t *request);

// A publish with a named producer (dtkv_producer_ops.c).
dtkv_write_fn dtkv_publish_in_sequence;

#endif // DTKV_PUBLISH_H
