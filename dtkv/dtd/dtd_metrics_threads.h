// dtd_metrics_threads - how much processor time each of this process's threads has used: the busiest
// one is what a node can do at most.

#ifndef DTD_METRICS_THREADS_H
#define DTD_METRICS_THREADS_H

#include "transport/http/http_metrics.h"

// Adds a sample for each name; threads of one name count as one. Without /proc there are none.
void metrics_add_threads (metrics_text_t *text);

#endif // DTD_METRICS_THREADS_H
