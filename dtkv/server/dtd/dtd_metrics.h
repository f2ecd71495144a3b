// dtd_metrics - what a node says to those who watch over it: /metrics for Prometheus, /livez,
// /readyz.
//
// It asks the node as any client would, so that an answer means that clients get answers, too. Each
// number and truth value of a group's `status` is a metric, those of an application's state machine
// included.

#ifndef DTD_METRICS_H
#define DTD_METRICS_H

#include "base/dt_env.h"
#include "dtkv/server/dtd/dtd_backup.h"
#include "dtkv/server/dtd/dtd_log.h"
#include "raft/engine/node.h"

typedef struct dtd_metrics dtd_metrics_t;

// Serve the pages at config->metrics for a node. Errors of dtd_http_start. config, node, log
// and env are borrowed, and so is backup, which may be NULL. start_ms: when the process started.
int dtd_metrics_start (dtd_metrics_t **self_p, const node_config_t *config, const node_t *node,
                       const dtd_log_t *log, dtd_backup_t *backup, int64_t start_ms,
                       const dt_env_t *env);

// Accepts NULL.
void dtd_metrics_stop (dtd_metrics_t **self_p);

#endif // DTD_METRICS_H
