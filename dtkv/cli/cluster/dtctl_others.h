// dtctl_others - what the commands about one group say about the cluster's other groups.
//
// All of it goes to standard error or into new JSON fields, so their released output is unchanged.

#ifndef DTCTL_OTHERS_H
#define DTCTL_OTHERS_H

#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/cluster/catalog/cluster_health.h"

// The judgement of all groups, for `dtctl cluster`.
typedef struct {
    bool is_wanted; // If not, the view has only its probes.
    dtctl_t *ctl;
    bool is_explained; // The caller has named a cause, and other remedies would mislead.
    int code;          // Of the survey. The rest is valid if it has succeeded.
    admin_cluster_t view;
    cluster_health_t health;
} dtctl_others_t;

// Ask the members of a group. Without --group, also survey the cluster.
void dtctl_others_init (dtctl_others_t *self, dtctl_t *ctl, const dt_group_t *config,
                        uint32_t group);
void dtctl_others_deinit (dtctl_others_t *self);

// Add the fields about the whole cluster to a JSON record.
void dtctl_others_output (const dtctl_others_t *self, dtctl_output_t *out);

// Name the nodes that are too old to be asked. If there are any, silence says nothing about health.
bool dtctl_others_tell_too_old (const admin_probes_t *probes);

// Name the groups and nodes in trouble, and sum up. Returns the exit code.
int dtctl_others_tell (const dtctl_others_t *self);

typedef enum {
    DTCTL_OTHERS_REMOVED,  // `member remove`
    DTCTL_OTHERS_REPLACED, // `member replace`
    DTCTL_OTHERS_MOVED,    // `member add` with a new address
} dtctl_others_change_t;

// After a change of one group, name the other groups that have the node, and the command that
// changes them all. `successor` is only for DTCTL_OTHERS_REPLACED.
void dtctl_others_name_groups (dtctl_t *ctl, dtctl_others_change_t change,
                               const dt_group_node_t *node, uint32_t successor);

#endif // DTCTL_OTHERS_H
