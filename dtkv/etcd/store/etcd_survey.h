// etcd_survey - fetches a node's status and the quotas over etcd's keys, and derives the alarms.
//
// One round of requests runs at a time, and serves everybody who was waiting when it began. So any
// number of probes and scrapes put a bounded load on the nodes.

#ifndef ETCD_SURVEY_H
#define ETCD_SURVEY_H

#include "dtkv/etcd/store/etcd_space.h"
#include "dtkv/etcd/store/etcd_store.h"
#include "dtkv/service/cluster/admin_node.h"

typedef struct etcd_survey etcd_survey_t;

// What the last round found.
typedef struct {
    int code;                // Of the request for the status. DT_NOT_READY before the first round.
    uint32_t node_id;        // The node that `node` and the next three numbers describe.
    admin_node_t node;       // All zero unless `code` is DT_SUCCESS.
    uint64_t last_index;     // Of the node's log.
    uint64_t bytes;          // Of all names and values in the group.
    uint64_t quotas;         // How many the group has.
    uint64_t leader_changes; // Terms with a leader that this gateway has seen.
    etcd_usage_t usage;
    bool no_space, corrupt; // The alarms.
} etcd_findings_t;

// All three are borrowed. The status comes from etcd_monitor_ask_status.
etcd_survey_t *etcd_survey_new (etcd_monitor_t *monitor, etcd_store_t *store, const dt_env_t *env);

// Call it after the store has been closed, when no request is pending. Accepts a NULL survey.
void etcd_survey_destroy (etcd_survey_t **self_p);

const etcd_findings_t *etcd_survey_findings (const etcd_survey_t *self);

// Call `done` (may be NULL) once the findings are newer than this call. That takes a few seconds at most.
void etcd_survey_refresh (etcd_survey_t *self, tcp_loop_function_t done, void *user);

// The same, but if no node answered in the last round, call `done` before returning.
void etcd_survey_refresh_quickly (etcd_survey_t *self, tcp_loop_function_t done, void *user);

// Note a failed request of any client. It may raise NOSPACE.
void etcd_survey_note_failure (etcd_survey_t *self, const dt_result_t *result);

// See etcd_space_disarm.
void etcd_survey_disarm (etcd_survey_t *self);

#endif // ETCD_SURVEY_H
