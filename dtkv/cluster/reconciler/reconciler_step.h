// reconciler_step - carries out one recorded step, in the calling fiber.
//
// The step is in the catalog: among the steps of a plan, or as the step that tends the catalog's own
// group. It is undone if its plan is cancelled or it makes no progress, and its record is removed
// once it has ended. Another reconciler can take over at any point.

#ifndef RECONCILER_STEP_H
#define RECONCILER_STEP_H

#include "dtkv/cluster/reconciler/reconciler_step_calls.h"

// Others may read the fields while the step runs.
typedef struct {
    reconciler_calls_t calls;
    uint64_t plan_id;    // 0 if it tends the catalog's own group.
    cluster_step_t step; // A copy of its record.
    bool is_done;        // It has ended, and was not undone.
    bool is_stuck;       // It has long been able neither to go on nor to be undone.
    bool backs_off;      // It was given up for a cause that will last.
    int64_t progress_ns; // When it last made progress.
    uint64_t progress;   // A number that changes when its target or its group moves on.
    char waits_for[CLUSTER_TEXT_BYTES]; // Empty while it does not wait.
    char setback[CLUSTER_TEXT_BYTES];   // Why it was given up; empty if it was not, or cancelled.
} reconciler_step_t;

void reconciler_step_init (reconciler_step_t *self, const reconciler_port_t *port, uint64_t plan_id,
                           const cluster_step_t *step);

// Returns 0 once the step has ended, or an error of the port, after which it may still be recorded.
int reconciler_step_run (reconciler_step_t *self);

// The record of the step that a plan has in progress on a group; NULL if there is none.
cluster_step_t *reconciler_step_find (const cluster_catalog_t *catalog, uint64_t plan_id,
                                      uint32_t group_id);

// Delete the replicas that steps had to leave on nodes that are up now, and remove those nodes from
// the group's `leftovers`. No step may work on the group meanwhile. Returns 0 if nothing is left
// that could be done now.
int reconciler_step_sweep (const reconciler_port_t *port, uint32_t group_id);

// The same for one of the catalog's `orphans`. The replica's files are kept, as on the group's members.
int reconciler_step_sweep_orphan (const reconciler_port_t *port, cluster_orphan_t orphan);

#endif // RECONCILER_STEP_H
