// dtctl_group - what the commands about one group share.

#ifndef DTCTL_GROUP_H
#define DTCTL_GROUP_H

#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/service/cluster/admin_group.h"
#include "dtkv/service/cluster/admin_replicas.h"

// The configuration, from the leader if one answers, who alone knows how far the others are.
// Connects if that was not done yet. *rc is 0 or an exit code, after complaining. The caller frees
// the result in any case.
dt_group_t *dtctl_group_config (dtctl_t *self, int *rc);

// The id of the command's group, also if --group was not given. 0: it is not known.
uint32_t dtctl_group_id (dtctl_t *self);

// Read the settings among the command's arguments, "sleep-after=0s", from that one on; wanted has
// room for DT_GROUP_SETTINGS_MAX. 0, or an exit code after complaining.
int dtctl_group_settings (dtctl_t *self, size_t from, dt_group_setting_t *wanted, uint32_t *count);

// group set ID KEY=VALUE..., group show ID: the group's settings. self->group is the group.
int dtctl_group_set (dtctl_t *self);
int dtctl_group_show (dtctl_t *self);

// group rm ID: have the nodes let the group go.
int dtctl_group_remove (dtctl_nodes_t *nodes);

// group revive ID, or with the id 0, group revive --all.
int dtctl_revive (dtctl_t *self, uint32_t group_id);

#endif // DTCTL_GROUP_H
