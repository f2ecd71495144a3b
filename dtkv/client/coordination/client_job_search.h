// client_job_search - finds a worker's next take among the partitions of a topic.
//
// A search asks the partition whose turn it is. If that has no job or is slow, it waits at all of
// them. The first take that gets jobs goes to the worker. A thread of its own ends the other takes,
// also those whose replies arrive while the application is working.
//
// By priority, there are no turns: it asks each queue as soon as all earlier ones are empty or slow.

#ifndef CLIENT_JOB_SEARCH_H
#define CLIENT_JOB_SEARCH_H

#include <stdatomic.h>

#include "dtkv/client/coordination/client_job_lease.h"

enum { CLIENT_TAKE_OUTCOME_MS_MAX = 300000 }; // How long a worker asks for the outcome of one take.

typedef struct client_job_search client_job_search_t;

// What it points to is borrowed until the search is destroyed.
typedef struct {
    dt_client_t *client;
    const dt_queue_name_t *queues;
    uint32_t count;
    bool is_by_priority;
    const dt_worker_options_t *how;
    const dt_call_options_t *options;
    const atomic_bool *gives_up; // Once it is set, no take outlasts its timeout.
} client_search_config_t;

typedef enum {
    CLIENT_SEARCH_NOTHING,  // Nothing has happened for a moment.
    CLIENT_SEARCH_ANSWERED, // A partition has described its queue in `taken`.
    CLIENT_SEARCH_RETRYING, // A request has ended with `failure`, and will be repeated.
    CLIENT_SEARCH_REFUSED,  // The same, but repeating it will not help.
    CLIENT_SEARCH_FOUND,   // The caller now owns `hold`. If the take had to wait, taken.count is 0.
    CLIENT_SEARCH_DRAINED, // In this search, every partition has said that nothing is unfinished.
} client_search_kind_t;

typedef struct {
    client_search_kind_t kind;
    uint32_t partition;
    dt_taken_t taken;
    client_hold_t hold;
    dt_result_t *failure; // The caller frees it.
} client_search_event_t;

// NULL if no thread can be started.
client_job_search_t *client_job_search_new (const client_search_config_t *config);

// Waits for the requests in flight. Returns 0, or why a take could not be ended. Accepts NULL.
int client_job_search_destroy (client_job_search_t **self_p);

// Begin or continue a search, and wait briefly for its next event. The caller must own no take.
client_search_event_t client_job_search_next (client_job_search_t *self);

// End the search, and wait until the partitions that respond have ended their takes.
void client_job_search_end (client_job_search_t *self);

// Whether jobs remain to be given back, or a busy worker's take is still unanswered.
bool client_job_search_may_hold (client_job_search_t *self);

// End the take that was last found, in the background.
void client_job_search_release (client_job_search_t *self, uint32_t partition);

// How long a worker's next take waits. `last_ms` is the previous wait, or 0 if a job has come since.
uint32_t client_take_wait_ms (const dt_worker_options_t *how, uint32_t last_ms);

// How long a read of such a take waits.
uint32_t client_take_read_wait_ms (uint32_t take_wait_ms);

#endif // CLIENT_JOB_SEARCH_H
