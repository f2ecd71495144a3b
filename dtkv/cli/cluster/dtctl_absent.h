// dtctl_absent - finds the members of a group that are running but have no replica of it.
//
// That happens when a node starts without the backup that the others were restored from, or misses
// `group add`. No node repairs this by itself, because it cannot know whether it has voted in the
// group with an earlier data directory (ADR 0067).

#ifndef DTCTL_ABSENT_H
#define DTCTL_ABSENT_H

#include "dtkv/cli/cluster/dtctl_nodes.h"

typedef enum {
    DTCTL_ABSENT_NO,      // The node has a replica, or does not answer.
    DTCTL_ABSENT_NEVER,   // Its data directory has never held the group.
    DTCTL_ABSENT_REMOVED, // `group rm` took the replica, or a restore put the group elsewhere.
} dtctl_absent_t;

// What a probe shows about one group.
dtctl_absent_t dtctl_absent_judge (const admin_probe_t *probe, uint32_t group);

// Ask a node about one group. The group 0 stands for the command's group.
dtctl_absent_t dtctl_absent_ask (dtctl_t *ctl, const dt_group_node_t *node, uint32_t group);

// Tell the operator the cause and the remedy for the members without a replica, from a survey with
// ADMIN_CLUSTER_STATES. Returns whether that covers every unavailable group.
bool dtctl_absent_tell (const admin_cluster_t *view);

#endif // DTCTL_ABSENT_H
