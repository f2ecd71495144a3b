// migrator_internal - what the files of the migrator share.
//
// Each piece of work for a group is a job with a fiber of its own, which is never cancelled. A job ends
// when this node no longer leads the group, and the next round starts it again if it is still needed.

#ifndef MIGRATOR_INTERNAL_H
#define MIGRATOR_INTERNAL_H

#include "dtkv/cluster/crossing/group_service.h"
#include "dtkv/cluster/crossing/migrator.h"
#include "dtkv/core/dtkv_store.h"
#include "dtkv/core/modules/migration/dtkv_step.h"
#include "dtkv/core/modules/topics/dtkv_taps.h"

typedef struct migrator_job migrator_job_t;
typedef void (migrator_job_fn) (migrator_job_t *job);

struct migrator_job {
    migrator_t *migrator;
    migrator_job_t *next;
    migrator_job_fn *run;
    dt_buffer_t sessions;    // For migrator_identify.
    raft_call_reply_t reply; // To its last request.
    uint64_t key;            // The migrator_feed_key of its tap; or 0.
    uint32_t group_id;
    uint32_t timeouts; // Of its requests, in a row.
};

struct migrator {
    group_service_t service; // It counts the stores that have work for their leaders.
    migrator_job_t *jobs;
    int64_t paused_until_ns; // No move begins its switch before then, for the sake of a backup.
};

migrator_job_fn migrator_send_subtree; // In the source, until the move has ended.
migrator_job_fn migrator_ask_sources;  // In the target, while it has an arrival or guest sessions.
migrator_job_fn migrator_identify;     // In the target, once.
migrator_job_fn migrator_run_line;     // In a group that has waiting moves, until all have begun.
migrator_job_fn migrator_drop_unused;  // In a group that was created for a move, once.

// Call this when a move has failed or been cancelled. It starts migrator_drop_unused if that applies.
void migrator_note_unmoved (migrator_t *self, uint64_t token, uint32_t target);

// For one tap of a change feed, until it has no more such work.
migrator_job_fn migrator_deliver_changes;
migrator_job_fn migrator_run_errands;
uint64_t migrator_feed_key (const dtkv_tap_t *tap);

// migrator_calls.c. All of these suspend the fiber.

// Whether this node leads the job's group, has applied the entries of earlier terms, and is not stopping.
bool migrator_leads (const migrator_job_t *job);

// Call `fn` with the group's store, on the store's thread. False if the node has no such store.
typedef void (migrator_visit_fn) (void *argument, dtkv_store_t *store);
bool migrator_visit (const migrator_job_t *job, migrator_visit_fn *fn, void *argument);

// Wait for a time. It may end sooner.
void migrator_pause (const migrator_job_t *job, int64_t duration_ns);

// Have a group apply a step, or answer a linearizable read. `route` NULL means the job's own group on
// this node. The result is a code of the protocol, and job->reply has the rest. A step whose result is
// 64 or more may still be applied. Messages never change, so they are read without asking a quorum.
int migrator_step (migrator_job_t *job, group_route_t *route, const dtkv_step_t *step);
int migrator_call (migrator_job_t *job, group_route_t *route, uint32_t operation,
                   const dt_buffer_t *body);

// Whether an operator has given a group up, with its data.
bool migrator_is_abandoned (const migrator_job_t *job, uint32_t group_id);

// Takes the message CLUSTER_MOVE_STEP.
raft_call_handler_fn migrator_answer;

#endif // MIGRATOR_INTERNAL_H
