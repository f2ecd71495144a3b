// quota_sync_internal - the state of quota_sync, shared by its files.
//
// The message CLUSTER_QUOTAS holds questions back to back, and its reply holds as many answers:
//
//     question   [ kind, group, path, asker ]   A dtkv_link_t of the group `asker`.
//     answer     bin                            The records for that link.
//                number                         The node does not lead `group`. This one does; or 0.
//
// If the message names a group, it asks that group to renew its figures (quota_sync_renew.c).

#ifndef QUOTA_SYNC_INTERNAL_H
#define QUOTA_SYNC_INTERNAL_H

#include "dtkv/cluster/crossing/group_service.h"
#include "dtkv/cluster/crossing/quota_sync.h"
#include "dtkv/core/modules/quotas/dtkv_exchange.h"

// A group here was asked for its usage by a group that it does not know about.
typedef struct {
    uint32_t group;   // The group that was asked.
    dtkv_link_t link; // Its link to the asker. The path is owned.
    uint32_t node;    // The node that leads the asker.
} quota_hint_t;

// What the node knows about a group that it hosts or has to ask.
typedef struct {
    group_route_t route;
    int64_t drift_ns; // Since when its records have been slightly out of date; or 0.
    int64_t retry_ns; // After a failed write, there is none before this time.
    dtkv_exchange_turn_t turn;

    // These are valid for one round.
    bool is_led;              // This node leads it, and has applied the entries of earlier terms.
    bool is_hurried;          // A write waits for its figures.
    dtkv_exchange_t exchange; // Empty unless it is led.
} quota_group_t;

struct quota_sync {
    group_service_t service; // It counts the stores whose quotas span groups.
    quota_hint_t *hints;     // Owned. They wait for the next round.
    size_t hints_count;
    quota_group_t *groups; // Owned, ordered by id. Only rounds use them.
    size_t groups_count;
    dt_buffer_t hurried;      // The ids of the groups for whose next round a write waits.
    uint64_t begun, finished; // How many rounds.
    fiber_condition_t *ended; // Signalled after each round. NULL unless the service runs.
    uint32_t waiting;         // The fibers that wait for it.
};

// quota_sync_round.c
// Ask all questions of the groups that this node leads, and record the answers. The calling fiber must
// never be cancelled. Unless the round `is_regular`, only the hurried groups take part.
void quota_sync_round (quota_sync_t *self, bool is_regular);

// quota_sync_renew.c
raft_call_handler_fn quota_sync_answer_renewal;

// quota_sync_answer.c
raft_call_handler_fn quota_sync_answer;
void quota_hints_free (quota_hint_t *hints, size_t count);

#endif // QUOTA_SYNC_INTERNAL_H
