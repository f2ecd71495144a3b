// reconciler_step_calls - the requests that the reconciler sends to the nodes of one group.
//
// All functions suspend the fiber. They return 0, or a negative DT_ERR_* and set `why`. A request
// that has failed may still be carried out, and each is safe to repeat.

#ifndef RECONCILER_STEP_CALLS_H
#define RECONCILER_STEP_CALLS_H

#include "dtkv/cluster/reconciler/reconciler_plans.h"
#include "dtkv/cluster/reconciler/reconciler_step_config.h"

// Set `port` and `group_id`, and leave the rest zero.
typedef struct {
    const reconciler_port_t *port;
    uint32_t group_id;
    uint32_t leader;              // The node to ask first; 0 if none is known.
    uint64_t index_min;           // An older configuration comes from a deposed leader.
    reconciler_config_t config;   // Valid after a successful read.
    char why[CLUSTER_TEXT_BYTES]; // Why the last function has failed.
} reconciler_calls_t;

// Read the configuration from the group's leader. DT_ERR_NOT_FOUND: the group has been removed.
int reconciler_calls_read (reconciler_calls_t *self);

// Change the group from the configuration that was read. DT_ERR_BAD_CHANGE: it will never work.
int reconciler_calls_change (reconciler_calls_t *self, const reconciler_lists_t *lists);

// Make sure that the configuration that was read is committed. This writes nothing.
int reconciler_calls_confirm (reconciler_calls_t *self);

// Transfer leadership from the leader that was read.
int reconciler_calls_transfer (reconciler_calls_t *self, uint32_t node_id);

// Give a node a replica unless it has one. DT_ERR_BAD_CHANGE: the node cannot host the group.
int reconciler_calls_give (reconciler_calls_t *self, uint32_t node_id);

// Check that a node answers and carries out the reconciler's requests. No group is involved.
int reconciler_calls_ping (reconciler_calls_t *self, uint32_t node_id);

// Delete a node's replica. The configuration that was read must be confirmed and lack the node.
int reconciler_calls_delete (reconciler_calls_t *self, uint32_t node_id);

// Remove a node's replica of a group that has been removed. Its files are kept, as on the other nodes.
int reconciler_calls_retire (reconciler_calls_t *self, uint32_t node_id);

// Find the group's leader, and send it a request of the tree. `what` completes the sentence "node 4
// cannot ... group 7". A refusal is returned as its negated result code.
int reconciler_calls_ask (reconciler_calls_t *self, uint32_t operation, const dt_buffer_t *body,
                          const char *what, dt_buffer_t *reply);

// Find a data group or the catalog's own group; NULL if there is none.
cluster_group_t *reconciler_find_group (const cluster_catalog_t *catalog, uint32_t group_id);

// Whether the node is up, and runs a version that answers node calls.
bool reconciler_can_call (const cluster_catalog_t *view, uint32_t node_id);

// Whether an error from the port means that the term is over.
bool reconciler_is_over (int rc);

// Format a text for the catalog. One that is too long is cut between two characters.
void reconciler_format (char *text, size_t size, const char *format, ...)
    __attribute__ ((format (printf, 3, 4)));

#endif // RECONCILER_STEP_CALLS_H
