// console_trends - the last hour of topics and queues, for the console's graphs. Any thread.
//
// The node notes what its own replicas say. A handler may only ask about the topics and queues that a
// node has just shown to the caller, so the caller's permissions decide here too (docs/design/clients.md).

#ifndef CONSOLE_TRENDS_H
#define CONSOLE_TRENDS_H

#include <jansson.h>
#include <stdint.h>

enum {
    CONSOLE_STEP_MS = 10000,   // Steps begin at multiples of this, by the wall clock.
    CONSOLE_STEPS = 360,       // So many are kept.
    CONSOLE_TRENDS_MAX = 1000, // Topics and queues. Each takes 4.3 KiB.
};

typedef struct console_trends console_trends_t;

console_trends_t *console_trends_new (void);

// Accepts NULL.
void console_trends_destroy (console_trends_t **self_p);

// Note a topic and its queues, as console_json_topic shows them. Call it once in a step. Beyond the
// limit, a new one gets the place of one that has been idle or absent for an hour, or is left out.
void console_trends_note (console_trends_t *self, int64_t now_ms, const json_t *topic);

// Give an answer the field `past`. The answer is a topic, a queue or a page of topics.
void console_trends_show (console_trends_t *self, int64_t now_ms, json_t *answer);

#endif // CONSOLE_TRENDS_H
