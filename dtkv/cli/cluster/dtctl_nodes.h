// dtctl_nodes - the nodes that a command about groups asks, each for itself at its own endpoint.

#ifndef DTCTL_NODES_H
#define DTCTL_NODES_H

#include "dtkv/service/cluster/admin_cluster.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/cluster/cluster_catalog.h"

enum { DTCTL_NODES_ASK_MS = 2000 }; // a dead node must not hold up the others

// The name of a client that asks one node. With the name of the command's own client it would share
// that client's connections if the endpoint is the same, and any connected node could answer.
#define DTCTL_NODES_CLIENT_NAME "dtctl node"

// The nodes that are asked, and about what.
typedef struct {
    dtctl_t *ctl;
    uint32_t group; // 0: all groups
    uint32_t leader;
    uint32_t count;
    dt_group_node_t nodes[CLUSTER_NODES_MAX];
    dt_node_ids_t voters, observers; // of the group, or of the one to be made
    dt_node_ids_t waiting;           // get the group, and wait until its members add them
    uint64_t read_only; // index at which the group took its last write; 0: it takes some
} dtctl_nodes_t;

// What a node says of a group it hosts.
typedef struct {
    uint32_t group;
    char state[32];
    char failure[512];
} dtctl_hosted_t;

// The node of an id; NULL: not known.
dt_group_node_t *dtctl_nodes_find (dtctl_nodes_t *work, uint32_t id);

// A call of the client library that a node is asked by, or a plan that dt_client_group_add gives
// it.
typedef struct {
    int (*call) (dt_client_t *client, const dt_call_options_t *options, dt_result_t **result_p);
    const dt_group_plan_t *plan;
    uint32_t wait_ms;
} dtctl_question_t;

// Open a client to one node. False: it does not answer; work->ctl->unknown says why, if anybody knows.
bool dtctl_nodes_open (const dtctl_nodes_t *work, const dt_group_node_t *node, uint32_t wait_ms,
                       dt_client_t **client);

// Ask one node; returns the client's code, DT_TIMEOUT if it does not answer. *result is the
// caller's.
int dtctl_nodes_ask (const dtctl_nodes_t *work, const dt_group_node_t *node,
                     const dtctl_question_t *question, dt_result_t **result);

// Have one node do it. Returns its code, 0 if there was nothing to do, DT_DENIED only if a right is
// missing; shows it if it is not silent success. past: what has become of the group there.
int dtctl_nodes_do (const dtctl_nodes_t *work, const dt_group_node_t *node,
                    const dtctl_question_t *question, const char *past, bool show);

// On how many nodes something is not done, and whether one of them does not allow it.
typedef struct {
    uint32_t count;
    bool denied;
} dtctl_left_t;

// Take what dtctl_nodes_do returned into account.
void dtctl_left_add (dtctl_left_t *self, int code);

// Complain that so many nodes are left to be done, if there are any. Returns 0, or an exit code.
int dtctl_nodes_tell_left (const dtctl_left_t *left);

// Who answers at node->service. False: nobody does.
bool dtctl_nodes_identify (const dtctl_nodes_t *work, const dt_group_node_t *node,
                           dt_limits_t *limits);

// The index since which a group takes no writes; 0: it takes them.
uint64_t dtctl_nodes_read_only_since (const dt_group_t *group);

// The group's own configuration, from whichever of the nodes known has it; `but` are not asked.
void dtctl_nodes_learn (dtctl_nodes_t *work, const dt_node_ids_t *but);

// Read a flag's numbers of nodes, like 1,2,3; without the flag none, but it cannot be empty. 0, or
// an exit code after complaining: each has to be known (check_ids alone), so that it can be asked.
int dtctl_nodes_take_ids (dtctl_nodes_t *work, const char *flag, dt_node_ids_t *ids);
int dtctl_nodes_read_ids (dtctl_t *self, const char *flag, dt_node_ids_t *ids);
int dtctl_nodes_check_ids (dtctl_nodes_t *work, const dt_node_ids_t *ids);

// Know the members of a group.
void dtctl_nodes_know (dtctl_nodes_t *work, const dt_group_t *config);

// Know those of these nodes that are not known yet, if the cluster has their addresses.
void dtctl_nodes_look_up (dtctl_nodes_t *work, const dt_node_ids_t *ids);

// Know the other nodes of the cluster that have to do with work->group, or with any group if it is 0.
void dtctl_nodes_know_cluster (dtctl_nodes_t *work);

// Know every node that has replicas or was admitted.
// The caller frees `view`, which stays empty if no node answers.
void dtctl_nodes_know_admitted (dtctl_nodes_t *work, admin_cluster_t *view);

// Name the nodes of a view that are not known, and so are not asked. Returns the exit code.
int dtctl_nodes_tell_left_out (dtctl_nodes_t *nodes, const admin_cluster_t *view);

// Know the node at each endpoint, as it names itself.
void dtctl_nodes_know_endpoints (dtctl_nodes_t *work);

// The nodes of the group that --group names, and those of the flag node.
int dtctl_nodes_begin (dtctl_nodes_t *work, dtctl_t *self, dt_group_t **config);

// The same for what needs no more than somebody to ask: where that group is not to be had, since it has
// failed or none was named, the nodes of the endpoints.
int dtctl_nodes_begin_alone (dtctl_nodes_t *work, dtctl_t *self);

// The same, and without --group every other node of the cluster. A node that is left out is named, but
// does not change the exit code.
int dtctl_nodes_begin_all (dtctl_nodes_t *work, dtctl_t *self);

// Show a line about a group on a node.
void dtctl_nodes_show (const dtctl_nodes_t *work, uint32_t group, uint32_t node, const char *state,
                       const char *detail);

// Show that the node asked last does not answer, and where it was looked for.
void dtctl_nodes_show_silent (const dtctl_nodes_t *work, const dt_group_node_t *node);

// What a node hosts: shown, and what it says of the group asked about kept in *found (state "" if
// it is not there). Returns whether it answered.
bool dtctl_nodes_list (const dtctl_nodes_t *work, const dt_group_node_t *node, bool show,
                       dtctl_hosted_t *found);

// Whether a node refuses group_add because the group was removed from it. `result` may be NULL.
bool dtctl_nodes_had_group (int code, const dt_result_t *result);

// group add: create work->group on work->voters and work->observers, with the settings of `plan`, and
// wait for its leader. With --dry-run, only ask the nodes. Returns 0, or an exit code after complaining.
int dtctl_group_create (dtctl_nodes_t *work, dt_group_plan_t *plan);

// Whether one of those nodes would refuse the group, because it once hosted a group with that id.
bool dtctl_group_was_removed (const dtctl_nodes_t *work, const dt_group_plan_t *plan);

// group rm ID: have the nodes let the group go.
int dtctl_group_remove (dtctl_nodes_t *work, const dt_group_t *config);

// The flags of the command group.
extern const dtctl_flag_t dtctl_group_flags[];

#endif // DTCTL_NODES_H
