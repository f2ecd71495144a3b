// console_topic_json - topics, queues, messages and jobs as JSON (docs/HTTP.md). It does no I/O.
//
// The caller owns each result.

#ifndef CONSOLE_TOPIC_JSON_H
#define CONSOLE_TOPIC_JSON_H

#include "dtkv/client/dt_client_work.h"
#include "dtkv/console/console_json.h"

// A topic with its settings and consumers.
json_t *console_json_topic (dt_bytes_t path, const dt_topic_t *topic);

// A message that has been read.
json_t *console_json_message (const dt_message_t *message);

// A position or a queue of this topic. `path` includes the consumer's name.
json_t *console_json_consumer (dt_bytes_t path, const dt_topic_t *topic,
                               const dt_consumer_t *consumer);

// A job in a list.
json_t *console_json_job (const dt_job_info_t *job);

// The answer to a take. It takes ownership of `items`.
json_t *console_json_taken (const dt_taken_t *taken, json_t *items);

// The state that console_json_job shows under this name. False if there is none.
bool console_job_state_find (dt_bytes_t name, dt_job_state_t *state);

#endif // CONSOLE_TOPIC_JSON_H
