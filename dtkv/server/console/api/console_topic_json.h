// console_topic_json - topics, queues, messages and jobs as JSON (docs/reference/HTTP.md). It does
// no I/O.
//
// The caller owns each result.

#ifndef CONSOLE_TOPIC_JSON_H
#define CONSOLE_TOPIC_JSON_H

#include "dtkv/client/dt_client_producer.h"
#include "dtkv/client/dt_client_work.h"
#include "dtkv/client/wire/client_timer_body.h"
#include "dtkv/server/console/api/console_json.h"
#include "dtkv/service/topic/topic_rules.h"

// A topic with its settings and consumers.
json_t *console_json_topic (dt_bytes_t path, const dt_topic_t *topic);

// A message that has been read.
json_t *console_json_message (const dt_message_t *message);

// What a message counts towards the size of an answer.
size_t console_message_bytes (const dt_message_t *message);

// The name and path of a topic's timer or producer. The path is its key's, so conditions can use it.
json_t *console_json_child (dt_bytes_t topic, const char *directory, dt_bytes_t name);

// The same with its figures.
json_t *console_json_timer (dt_bytes_t topic, const dt_timer_t *timer,
                            const client_timer_more_t *more);
json_t *console_json_producer (dt_bytes_t topic, const dt_producer_info_t *producer);

// A page with the items of a list, or NULL if the list is malformed. It takes `items` and `next`.
json_t *console_json_page (json_t *items, const dt_iterator_t *list, json_t *next);

// A page of timers or producers, or NULL if the reply is malformed.
json_t *console_json_timers (dt_bytes_t topic, const dt_result_t *result);
json_t *console_json_producers (dt_bytes_t topic, const dt_result_t *result);

// A position or a queue of this topic. `path` includes the consumer's name.
json_t *console_json_consumer (dt_bytes_t path, const dt_topic_t *topic,
                               const dt_consumer_t *consumer);

// A job in a list.
json_t *console_json_job (const dt_job_info_t *job);

// The answer to a take. It takes ownership of `items`.
json_t *console_json_taken (const dt_taken_t *taken, json_t *items);

#endif // CONSOLE_TOPIC_JSON_H
