// etcd_metrics - the metrics that the gateway measures itself: its process, its calls and its probes.
//
// They have etcd's names, so that its dashboards and alerts find them. api/etcd_metrics_page.c adds the
// metrics of the cluster.

#ifndef ETCD_METRICS_H
#define ETCD_METRICS_H

#include "dtkv/etcd/rpc/etcd_call.h"
#include "transport/http/http_metrics.h"

// The checks of /readyz. /livez has only the serializable read.
typedef enum {
    ETCD_CHECK_DATA_CORRUPTION,
    ETCD_CHECK_SERIALIZABLE_READ,
    ETCD_CHECK_LINEARIZABLE_READ,
    ETCD_CHECK_NON_LEARNER,
    ETCD_CHECK_AUTH, // etcd does not have this one.
    ETCD_CHECKS,
} etcd_check_t;

extern const char *const etcd_check_names[ETCD_CHECKS];

typedef struct {
    uint64_t passed, failed;
    bool passed_last;
} etcd_probe_count_t;

// All zero at first.
typedef struct {
    etcd_probe_count_t health;
    etcd_probe_count_t checks[2][ETCD_CHECKS]; // of /readyz, and of /livez
} etcd_probe_counts_t;

// Count the result of /health, or of one check, in the gateway that serves `call`.
void etcd_metrics_count_health (etcd_call_t *call, bool passed);
void etcd_metrics_count_check (etcd_call_t *call, bool is_livez, etcd_check_t check, bool passed);

// Add the metrics of the gateway that serves `call`.
void etcd_metrics_add (metrics_text_t *text, const etcd_call_t *call);

// The help text of one of these metrics; "" for any other name.
const char *etcd_metrics_help (const char *name);

#endif // ETCD_METRICS_H
