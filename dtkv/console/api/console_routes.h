// console_routes - what each route does with a request (docs/HTTP.md). The address was read, and who
// asks has a client.

#ifndef CONSOLE_ROUTES_H
#define CONSOLE_ROUTES_H

#include "dtkv/client/dt_client_queue.h"
#include "dtkv/console/api/console_call.h"
#include "dtkv/service/cluster/admin_cluster.h"

typedef struct {
    const char *method;
    const char *address; // If it ends with a slash, the path of a key follows.
    void (*run) (console_call_t *call);
} console_route_t;

// The routes, by subject. Each table ends with a row of zeros.
extern const console_route_t console_routes_keys[];
extern const console_route_t console_routes_documents[];
extern const console_route_t console_routes_topics[];
extern const console_route_t console_routes_cluster[];

// /v1/keys/
void console_keys_get (console_call_t *self);
void console_keys_put (console_call_t *self);
void console_keys_delete (console_call_t *self);

// /v1/history/
void console_history (console_call_t *self);

// /v1/watch/
void console_watch (console_call_t *self);

// A page of a directory, when the address ends with a slash.
void console_list (console_call_t *self);

// The paths of the mount points below the call's directory, where a search does not look. The caller
// owns the array, which is NULL if there are none. Returns false after answering with an error.
bool console_list_mounts (console_call_t *self, json_t **mounts_p);
// An entry of `left_out`: a mounted subtree whose group could not be asked.
json_t *console_json_left_out (dt_bytes_t path, uint32_t group, int code);

// /v1/cluster
void console_cluster (console_call_t *self);

// /v1/cluster/overview
void console_overview (console_call_t *self);

// Get a view of the whole cluster, which the caller frees. Returns false after answering with an error.
bool console_overview_view (console_call_t *self, admin_cluster_t *view);

// /v1/cluster/figures
void console_figures (console_call_t *self);

// /v1/cluster/leader, /v1/cluster/members
void console_lead (console_call_t *self);
void console_members (console_call_t *self);

// /v1/locks/, /v1/sessions and /v1/sessions/NUMBER, /v1/quotas/
void console_locks (console_call_t *self);
void console_sessions (console_call_t *self);
void console_quotas (console_call_t *self);

// /v1/topics/
void console_topics_get (console_call_t *self);
void console_topics_put (console_call_t *self);
void console_topics_delete (console_call_t *self);

// A page of topics, when the address ends with a slash.
void console_topic_list (console_call_t *self);

// Read a topic's settings from the body. Returns false after answering with an error.
bool console_topic_settings (console_call_t *self, dt_topic_settings_t *settings);

// Answer with a page of a topic's timers or producers, which `ask` requests and `show` formats.
typedef int (console_page_fn) (dt_client_t *client, dt_bytes_t topic, dt_bytes_t after,
                               uint32_t items_max, const dt_call_options_t *options,
                               dt_result_t **result_p);
void console_topic_children (console_call_t *self, console_page_fn *ask,
                             json_t *(*show) (dt_bytes_t topic, const dt_result_t *result));

// Read the messages in the body. If they are valid, `send` publishes them and answers.
typedef void (console_send_fn) (console_call_t *self, const dt_message_t *messages, size_t count);
void console_publish (console_call_t *self, console_send_fn *send);

// /v1/messages/
void console_messages_get (console_call_t *self);
void console_messages_post (console_call_t *self);
void console_messages_delete (console_call_t *self);

// /v1/positions/
void console_positions_put (console_call_t *self);
void console_positions_delete (console_call_t *self);

// /v1/queues/
void console_queues_get (console_call_t *self);
void console_queues_put (console_call_t *self);
void console_queues_post (console_call_t *self);
void console_queues_delete (console_call_t *self);

// /v1/jobs/
void console_jobs_get (console_call_t *self);
void console_jobs_post (console_call_t *self);

// /v1/timers/
void console_timers_get (console_call_t *self);
void console_timers_put (console_call_t *self);
void console_timers_post (console_call_t *self);
void console_timers_delete (console_call_t *self);

// /v1/producers/
void console_producers_get (console_call_t *self);
void console_producers_post (console_call_t *self);
void console_producers_delete (console_call_t *self);

// /v1/sources/
void console_sources_put (console_call_t *self);
void console_sources_delete (console_call_t *self);

// /v1/partitions/
void console_partitions_get (console_call_t *self);
void console_partitions_put (console_call_t *self);
void console_partitions_post (console_call_t *self);

// /v1/transaction
void console_transaction (console_call_t *self);

// /v1/slow
void console_slow (console_call_t *self);
void console_usage (console_call_t *self);

#endif // CONSOLE_ROUTES_H
