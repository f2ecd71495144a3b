// etcd_monitor - watches the cluster on behalf of the whole gateway.
//
// Once a second it checks the gateway's own node and the members, and has the survey and the registry
// do their work. While the own node is down or is not a member, another node reports in its place.

#ifndef ETCD_MONITOR_H
#define ETCD_MONITOR_H

#include "dtkv/client/dt_client_group.h"
#include "dtkv/etcd/store/etcd_registry.h"
#include "dtkv/etcd/store/etcd_store.h"
#include "dtkv/etcd/store/etcd_survey.h"

// Every principal may read this key, even one without any permission.
#define ETCD_MONITOR_READABLE "@access.self"

typedef struct {
    uint32_t own_node;      // The node at the first endpoint; 0 if it has never answered.
    bool own_node_serves;   // It answered the last ping and is a member. True until that is known.
    bool is_learner;        // The own node serves, and is known not to be a voter.
    uint64_t failed_pings;  // To the own node.
    bool has_leader;        // The last linearizable read succeeded.
    int64_t led_ms;         // When one last did.
    uint64_t failed_writes; // They found no leader, or their outcome is unknown.
    // Another cluster, or an older state of this one, now answers at the endpoints. All that the
    // gateway remembers is wrong then, so its store must be closed and opened again.
    bool is_replaced;
} etcd_monitor_state_t;

// The store creates the monitor, and owns it.
etcd_monitor_t *etcd_monitor_new (etcd_store_t *store);

// Stop it before its store is closed, and destroy it afterwards. Both accept a NULL monitor.
void etcd_monitor_stop (etcd_monitor_t *self);
void etcd_monitor_destroy (etcd_monitor_t **self_p);

const etcd_monitor_state_t *etcd_monitor_state (const etcd_monitor_t *self);
etcd_survey_t *etcd_monitor_survey (etcd_monitor_t *self);
etcd_registry_t *etcd_monitor_registry (etcd_monitor_t *self);

// A store that asks other nodes while the own node does not serve; NULL if there is none.
etcd_store_t *etcd_monitor_substitute (etcd_monitor_t *self);

// Whether the own node serves, but knew no leader in the last survey.
bool etcd_monitor_is_cut_off (const etcd_monitor_t *self);

// Ask for the status of the node that reports for the gateway. `store` is the caller's. The own node may
// have failed just now, so other nodes are asked as well while it is silent. The first status counts.
void etcd_monitor_ask_status (etcd_monitor_t *self, etcd_store_t *store, uint32_t timeout_ms,
                              etcd_store_done_t *done, void *user);

// Note the members that a node has reported. Afterwards, the gateway stands for one of them.
void etcd_monitor_note_group (etcd_monitor_t *self, const dt_group_t *group, uint32_t node);

// Note a failed request of any client.
void etcd_monitor_note_failure (etcd_monitor_t *self, const dt_result_t *result);

// Make a read that needs no permission, and pass its result to `done` (may be NULL).
void etcd_monitor_read (etcd_monitor_t *self, const dt_call_options_t *options,
                        etcd_store_done_t *done, void *user);

// Whether a node has served such a read.
bool etcd_monitor_was_served (const dt_result_t *result);

#endif // ETCD_MONITOR_H
