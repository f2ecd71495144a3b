// dtctl_nodes - the nodes that a command asks, each for itself: the flags that name them, and the
// lines about them. Functions that return an int return 0, or an exit code after complaining.

#ifndef DTCTL_NODES_H
#define DTCTL_NODES_H

#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/service/cluster/admin_roster.h"

// It starts as zeros, and must not be copied. End it with admin_roster_deinit in any case.
typedef struct {
    dtctl_t *ctl;
    dtctl_caller_t caller;
    admin_roster_t roster;
    bool lacks_nodes; // dtctl_nodes_begin_all has said that it left some out.
} dtctl_nodes_t;

// Work on a group that prints a line for what becomes of it on each node. `caller` is dtctl's.
admin_work_t dtctl_nodes_work (service_caller_t *caller, uint32_t group);

// Connect, and find the nodes as admin_roster_begin does, and those of the flag node. The work is about
// `group`.
int dtctl_nodes_begin (dtctl_nodes_t *self, dtctl_t *ctl, uint32_t group);

// The same for what needs the configuration of the group that --group names. It stays as it is if the
// nodes have no group yet, and are known by the flag alone.
int dtctl_nodes_begin_with (dtctl_nodes_t *self, dtctl_t *ctl, uint32_t group, dt_group_t *config);

// Begin, and without --group find every other node of the cluster. A node that is left out is named, but
// does not change the exit code.
int dtctl_nodes_begin_all (dtctl_nodes_t *self, dtctl_t *ctl);

// Read a flag's numbers of nodes, like 1,2,3; without the flag none, but it cannot be empty.
int dtctl_nodes_read_ids (dtctl_t *ctl, const char *flag, dt_node_ids_t *ids);

// Find the address of each of these nodes, so that it can be asked.
int dtctl_nodes_check_ids (dtctl_nodes_t *self, const dt_node_ids_t *ids);

// Both.
int dtctl_nodes_take_ids (dtctl_nodes_t *self, const char *flag, dt_node_ids_t *ids);

#endif // DTCTL_NODES_H
