// node_plan - what a new group begins with, as an application writes it.

#ifndef NODE_PLAN_H
#define NODE_PLAN_H

#include "raft/engine/node_config.h"

// Read the plan into *config. preset: the members if it names none.
// DT_ERR_USAGE: *why says what is wrong.
int node_plan_read (const dt_server_group_t *plan, const raft_config_t *preset,
                    raft_config_t *config, node_complaint_t *why);

#endif // NODE_PLAN_H
