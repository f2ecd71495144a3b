// console_figures_json - picks the figures for the console's graphs from a node's metrics. Pure.

#ifndef CONSOLE_FIGURES_JSON_H
#define CONSOLE_FIGURES_JSON_H

#include <jansson.h>

#include "dtkv/client/dt_client.h"

// `metrics` is text in Prometheus's format. Returns the fields of one node of /v1/cluster/figures,
// which the caller owns. `now_ms` is used if the text does not say when it was made.
json_t *console_figures_json (dt_bytes_t metrics, int64_t now_ms);

#endif // CONSOLE_FIGURES_JSON_H
