// admin_work - a piece of work on one group: reading its configuration, and asking single nodes.
//
// Unless a comment says that a function returns a code, it reports failures as service_caller.h says.

#ifndef ADMIN_WORK_H
#define ADMIN_WORK_H

#include "dtkv/service/cluster/admin_cluster.h"
#include "dtkv/service/service_retry.h"

typedef struct {
    service_caller_t *caller;
    uint32_t group;  // 0: the group of requests that name none.
    bool is_dry_run; // Nothing is changed.
    // Report what has become of a group on a node. May be NULL.
    void (*show) (service_caller_t *caller, uint32_t group, uint32_t node, const char *state,
                  const char *detail);

    // The rest starts as zeros.
    char unreached[ADMIN_WHY_BYTES]; // Why the last node could not be reached. It is usually empty.
    char detail[512];                // Why the node that was settled last has refused.
    uint32_t undone;                 // The nodes on which the work is not done.
    bool is_denied;                  // One of them has said that a permission is missing.
} admin_work_t;

dt_call_options_t admin_work_options (const admin_work_t *self);
service_retry_t admin_work_retry (const admin_work_t *self, uint32_t pause_ms);

// Free the result of a request, after reporting it if it has failed.
int admin_work_finish (admin_work_t *self, const char *action, int code, dt_result_t **result_p);

// Whether a change that was refused with this code is to be repeated. Pauses if so.
bool admin_work_again (const service_retry_t *retry, int code);

// Whose word on a configuration will do.
typedef enum {
    ADMIN_WORK_ANY,    // That of the node that answers.
    ADMIN_WORK_LEADER, // The leader's if it answers, because only it knows how far the others are.
    ADMIN_WORK_LATEST, // The same, but wait for a leader, because other nodes may be behind.
} admin_work_source_t;

// Read the group's configuration. Returns a code. `result_p` is as for admin_read_config.
int admin_work_read (admin_work_t *self, admin_work_source_t source, dt_group_t *config,
                     dt_result_t **result_p);

// The same, but a failure is reported.
int admin_work_config (admin_work_t *self, admin_work_source_t source, dt_group_t *config);

// The configuration as one node has it. Returns false if that node does not say.
bool admin_work_ask_config (admin_work_t *self, const dt_group_node_t *node, dt_group_t *config);

// The group's id, also if `group` is 0. Returns 0 if no node tells it.
uint32_t admin_work_group_id (admin_work_t *self);

// Link to a node, of whichever cluster. Returns the link's client, or NULL with the link closed.
dt_client_t *admin_work_link (admin_work_t *self, const dt_group_node_t *node, admin_link_t *link);

// A request about the group to one node: `call`, or else dt_client_group_add with `plan`.
typedef struct {
    int (*call) (dt_client_t *client, const dt_call_options_t *options, dt_result_t **result_p);
    const dt_group_plan_t *plan;
    bool is_brief; // Wait only ADMIN_ASK_MS.
} admin_question_t;

// Returns a code, which is DT_TIMEOUT if the node cannot be reached. `result_p` may be NULL.
int admin_work_ask (admin_work_t *self, const dt_group_node_t *node, admin_question_t question,
                    dt_result_t **result_p);

// Whether a node has refused group_add because the group was removed from it. `result` may be NULL.
bool admin_work_had_group (int code, const dt_result_t *result);

// Call `show` about the work's group.
void admin_work_show (const admin_work_t *self, uint32_t node, const char *state,
                      const char *detail);

// Show a node's answer, count it in `undone` if it is a failure, and free the result. `past` is the
// state after a success. If it is NULL, neither success nor silence is shown or counted.
void admin_work_settle (admin_work_t *self, uint32_t node, const char *past, int code,
                        dt_result_t **result_p);

// Fail if `undone` is not 0.
int admin_work_conclude (admin_work_t *self);

// Ask nodes of whichever cluster for their lists of groups. Probe i is that of node i.
admin_probes_t admin_work_list (const admin_work_t *self, const dt_group_node_t *nodes,
                                uint32_t count);

// What one of these probes says about the work's group.
typedef struct {
    uint32_t node_id; // Of the node that is at the address; 0 if none was reached.
    uint64_t cluster_id;
    bool has_listed;
    bool has_replica;
    admin_hosted_t state; // Of that replica.
    char failure[sizeof ((admin_replica_t *) NULL)->failure];
    admin_absent_t absence; // It is judged only if the expected node is there.
} admin_found_t;

admin_found_t admin_work_probe (const admin_work_t *self, const dt_group_node_t *node);

#endif // ADMIN_WORK_H
