// dtd_past - keeps the last hour of the node's figures in memory, for the console's graphs.
//
// A thread takes a sample every ten seconds. It asks only this node's replicas, by node calls and stale
// reads, which wake no group and do not count as requests.

#ifndef DTD_PAST_H
#define DTD_PAST_H

#include "dtkv/server/console/api/console_trends.h"
#include "raft/engine/node.h"

typedef struct dtd_past dtd_past_t;

// All arguments are borrowed. Only a node with a console keeps the past of topics and queues.
dtd_past_t *dtd_past_new (const node_config_t *config, node_t *node, const dt_env_t *env);

// Call this before node_stop. Accepts NULL.
void dtd_past_destroy (dtd_past_t **self_p);

// Append the samples, as console_samples.h describes. Any thread.
void dtd_past_write (dtd_past_t *self, dt_buffer_t *text);

// They live as long as self.
console_trends_t *dtd_past_trends (dtd_past_t *self);

#endif // DTD_PAST_H
