// admin_work - a piece of work on one group: reading its configuration, and asking single nodes.
//
// Unless a comment says that a function returns a code, it reports failures as service_caller.h says.

#ifndef ADMIN_WORK_H
#define ADMIN_WORK_H

#include "dtkv/client/dt_client_group.h"
#include "dtkv/service/service_caller.h"
#include "dtkv/service/service_retry.h"

enum { ADMIN_WORK_BRIEF_MS = 2000 }; // So that a dead node does not hold up the work.

typedef struct admin_work admin_work_t;
struct admin_work {
    service_caller_t *caller;
    uint32_t group;        // 0: the group of requests that name none.
    uint32_t timeout_ms;   // For each step that has to wait.
    bool is_dry_run;       // Nothing is changed.
    const char *unreached; // Where the caller's `open` leaves the cause of a failure. May be NULL.
    // Report what has become of the group on a node. May be NULL.
    void (*show) (const admin_work_t *self, uint32_t node, const char *state, const char *detail);

    // The rest starts as zeros.
    const char *action; // The name of the request that `fail` is called for.
    char detail[512];   // Why the node that was settled last has refused.
    uint32_t undone;    // The nodes on which the work is not done.
    bool is_denied;     // One of them has said that a permission is missing.
};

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

// Read the group's configuration. Returns a code. The caller frees *result_p.
int admin_work_read (const admin_work_t *self, admin_work_source_t source, dt_group_t *config,
                     dt_result_t **result_p);

// The same, but a failure is reported.
int admin_work_config (admin_work_t *self, admin_work_source_t source, dt_group_t *config);

// The group's id, also if `group` is 0. Returns 0 if no node tells it.
uint32_t admin_work_group_id (const admin_work_t *self);

// A request about the group to one node: `call`, or else dt_client_group_add with `plan`.
typedef struct {
    int (*call) (dt_client_t *client, const dt_call_options_t *options, dt_result_t **result_p);
    const dt_group_plan_t *plan;
    bool is_brief; // Wait only ADMIN_WORK_BRIEF_MS.
} admin_question_t;

// Returns a code, which is DT_TIMEOUT if the node cannot be reached. `result_p` may be NULL.
int admin_work_ask (const admin_work_t *self, const dt_group_node_t *node,
                    admin_question_t question, dt_result_t **result_p);

// Whether a node has refused group_add because the group was removed from it. `result` may be NULL.
bool admin_work_had_group (int code, const dt_result_t *result);

// Show a node's answer, count it in `undone` if it is a failure, and free the result. `past` is the
// state after a success. If it is NULL, neither success nor silence is shown or counted.
void admin_work_settle (admin_work_t *self, uint32_t node, const char *past, int code,
                        dt_result_t **result_p);

// Fail if `undone` is not 0.
int admin_work_conclude (admin_work_t *self);

// What a node says about itself and its replica of the group.
typedef struct {
    dt_limits_t limits; // All zero if the node was not reached.
    char state[32];     // As in dt_hosted_t. It is empty if the node has no replica.
    char failure[512];
    bool is_absent;   // It is the expected node, and certainly has no replica.
    bool was_removed; // It has had one.
} admin_found_t;

// Returns whether the node has listed its groups.
bool admin_work_probe (const admin_work_t *self, const dt_group_node_t *node, admin_found_t *found);

#endif // ADMIN_WORK_H
