// dtd_metrics_process - what is told of a node without asking it: the process, its disk, and what
// clients and connections it had.

#ifndef DTD_METRICS_PROCESS_H
#define DTD_METRICS_PROCESS_H

#include "dtkv/dtd/dtd_log.h"
#include "dtkv/node/node.h"
#include "transport/http/http_metrics.h"

typedef struct {
    const node_config_t *config; // all borrowed
    const node_t *node;
    const dtd_log_t *log;
    int64_t start_ms; // wall clock: when the process began
} metrics_process_t;

void metrics_add_process (metrics_text_t *text, const metrics_process_t *process);

#endif // DTD_METRICS_PROCESS_H
