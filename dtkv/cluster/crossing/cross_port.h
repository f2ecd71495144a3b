// cross_port - how the coordinator and the search for orphans reach groups, other nodes and clients.
//
// The node's service and the tests each implement it. No function waits, or calls back before it returns.

#ifndef CROSS_PORT_H
#define CROSS_PORT_H

#include "dtkv/core/modules/cross/dtkv_cross.h"
#include "transport/net/net_messages.h"

typedef struct {
    uint64_t id; // Of the step,
    uint8_t kind;
    uint32_t group;                // and where it went.
    const protocol_reply_t *reply; // Its code is 77 if the step may still be applied.
    const dtkv_verdict_t *verdict; // NULL unless the group has applied the step.
} cross_heard_t;

typedef void (cross_heard_fn) (void *argument, const cross_heard_t *heard);

typedef struct {
    void *argument;
    // Have a group apply a step, at most once. `fn` is called exactly once, unless it is NULL.
    void (*send) (void *argument, uint32_t group, const dtkv_cross_step_t *step, cross_heard_fn *fn,
                  void *fn_argument);
    // Answer the only request of a batch.
    void (*answer) (void *argument, const net_requests_t *request, const net_answer_t *answer);
    // Whether an operator has given a group up, with its data.
    bool (*is_abandoned) (void *argument, uint32_t group);
    // Have a group renew its figures about the quotas above the paths of a request. Unless this returns
    // false, cross_coordinator_renewed follows once with the id, also if the renewal fails.
    bool (*renew) (void *argument, uint32_t group, const net_request_t *request, uint64_t id);
    // Take back a request whose reply is long. It is added again as CROSS_LONG_REPLY when there is memory for it.
    void (*postpone) (void *argument, net_requests_t *request);
    // Whether the latest steps for a group's log have timed out.
    bool (*is_silent) (void *argument, uint32_t group);
} cross_port_t;

enum {
    CROSS_TEXT_BYTES = 640,
    CROSS_TOUCH_TICKS = 4,   // Between two touches of a hold.
    CROSS_CONFLICTS_MAX = 2, // After so many, a read takes holds.
};

// Whether the step of a read has reached an older node, or a group without a tree.
bool cross_heard_is_unsupported (const cross_heard_t *heard);

// Whether nobody knows if the group has applied the step.
bool cross_heard_is_unknown (const cross_heard_t *heard);

// Whether a group that has answered a step with this DT_ERR_* is available.
bool cross_is_refusal (int rc);

// The client's answer if a group has not carried out a step, or not in time. It borrows `text`.
net_answer_t cross_explain (uint32_t group, const protocol_reply_t *reply,
                            char text[CROSS_TEXT_BYTES]);
net_answer_t cross_explain_timeout (uint32_t group, bool is_queued, char text[CROSS_TEXT_BYTES]);

#endif // CROSS_PORT_H
