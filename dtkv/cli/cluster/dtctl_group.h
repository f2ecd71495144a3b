// dtctl_group - what commands about a group's nodes share: the configuration as the
// leader knows it.

#ifndef DTCTL_GROUP_H
#define DTCTL_GROUP_H

#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/service/cluster/admin_group.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/client/dt_client_group.h"

// The configuration, from the leader if one answers, who alone knows how far the others are.
// Connects if that was not done yet. *rc is 0 or an exit code, after complaining. The caller frees
// the result in any case.
dt_group_t *dtctl_group_config (dtctl_t *self, int *rc);

// The same, to say what is to change: waits for a leader until the time limit, since a node that
// was away may know an old configuration. If none answers it is what others know, with the index
// by which the leader tells whether it still holds.
dt_group_t *dtctl_group_latest (dtctl_t *self, int *rc);

// Whether a configuration is the leader's own answer.
bool dtctl_group_is_from_leader (const dt_group_t *config);

// The configuration from whichever node answers: who is in the group and where, without waiting for a
// leader.
dt_group_t *dtctl_group_members (dtctl_t *self, int *rc);

// Before change->id is added to the group: complete where it is, in *place, to which the change
// then points, and have it host the group if it runs and does not. 0, or an exit code after
// complaining.
int dtctl_group_bring (dtctl_t *self, const dt_group_t *config, admin_change_t *change,
                       dt_group_node_t *place);

// The id of the command's group, also if --group was not given. 0: it is not known.
uint32_t dtctl_group_id (dtctl_t *self);

// Read the settings among the command's arguments, "sleep-after=0s", from that one on; wanted has
// room for DT_GROUP_SETTINGS_MAX. 0, or an exit code after complaining.
int dtctl_group_settings (dtctl_t *self, size_t from, dt_group_setting_t *wanted, uint32_t *count);

// group set ID KEY=VALUE..., group show ID: the group's settings. self->group is the group.
int dtctl_group_set (dtctl_t *self);
int dtctl_group_show (dtctl_t *self);

#endif // DTCTL_GROUP_H
