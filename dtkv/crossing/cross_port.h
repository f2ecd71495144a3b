// cross_port - how the coordinator and the search for orphans reach groups, other nodes and clients.
//
// The node's service and the tests each implement it. No function waits, or calls back before it returns.

#ifndef CROSS_PORT_H
#define CROSS_PORT_H

#include "dtkv/core/ops/dtkv_cross.h"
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
} cross_port_t;

#endif // CROSS_PORT_H
