// cross_links - carries the steps of transactions to groups, in batches.
//
// The steps that pile up for a group become one node call and one log batch. Steps that only read may go
// to any replica. All functions are for the fibers of the service's actor.

#ifndef CROSS_LINKS_H
#define CROSS_LINKS_H

#include "base/dt_by_id.h"
#include "dtkv/cluster/crossing/cross_port.h"
#include "dtkv/cluster/crossing/group_service.h"

typedef struct {
    group_service_t *service;
    void *argument;
    void (*nudge) (void *argument, uint32_t group, uint64_t id); // As cross_coordinator_nudge.
    bool (*is_running) (void *argument, uint64_t id);            // As cross_coordinator_is_running.
    void (*settle) (void *argument); // The replies to a batch have been handed out.
    dt_by_id_t links;                // Owned, by group. Start with the rest zero.
    uint32_t senders;                // Fibers that are at work.
    dt_buffer_t encoded;             // Scratch.
} cross_links_t;

// After the actor has ended. The steps that are left get the reply STOPPING.
void cross_links_deinit (cross_links_t *self);

// As cross_port_t.send.
void cross_links_send (cross_links_t *self, uint32_t group, const dtkv_cross_step_t *step,
                       cross_heard_fn *fn, void *argument);

// As cross_port_t.is_silent.
bool cross_links_is_silent (const cross_links_t *self, uint32_t group);

// Start fibers for steps that could get none when they were sent. Returns whether any are left.
bool cross_links_resume (cross_links_t *self);

// Ask a node which of a run of ids its coordinator still works on, and append those to `running`.
// A silent node confirms none.
void cross_links_ask_running (cross_links_t *self, uint32_t node, const dt_buffer_t *ids,
                              dt_buffer_t *running);

// Takes the message CLUSTER_CROSS.
void cross_links_answer (cross_links_t *self, const raft_call_asked_t *asked,
                         raft_call_reply_t *reply);

#endif // CROSS_LINKS_H
