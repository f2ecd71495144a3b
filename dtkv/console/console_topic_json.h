// console_topic_json - topics and messages as JSON (docs/HTTP.md). It does no I/O.
//
// The caller owns each result.

#ifndef CONSOLE_TOPIC_JSON_H
#define CONSOLE_TOPIC_JSON_H

#include "dtkv/client/dt_client_queue.h"
#include "dtkv/console/console_json.h"

// A topic with its settings and consumers.
json_t *console_json_topic (dt_bytes_t path, const dt_topic_t *topic);

// A message that has been read.
json_t *console_json_message (const dt_message_t *message);

#endif // CONSOLE_TOPIC_JSON_H
