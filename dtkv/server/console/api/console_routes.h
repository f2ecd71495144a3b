// console_routes - the routes of the HTTP API (docs/reference/HTTP.md), their handlers, and what
// those share.

#ifndef CONSOLE_ROUTES_H
#define CONSOLE_ROUTES_H

#include "dtkv/client/dt_client_queue.h"
#include "dtkv/server/console/api/console_fields.h"
#include "dtkv/server/console/api/console_items.h"
#include "dtkv/service/cluster/admin_cluster.h"
#include "transport/protocol/protocol_label.h"

typedef enum {
    CONSOLE_ANY,           // The handler decides.
    CONSOLE_UNCONDITIONAL, // If-Match and If-None-Match are refused.
    CONSOLE_REMOVAL, // So is a body, which may hold a condition that was meant to limit the removal.
} console_form_t;

// The pools of a route. Every request counts for the port, and causes operations that have their own charges.
#define CONSOLE_CHARGE_PORT                                                                        \
    (PROTOCOL_IN (HTTP_CONNECTIONS) | PROTOCOL_IN (HTTP_KEYS) | PROTOCOL_IN (HTTP_BODY_BYTES) |    \
     PROTOCOL_IN (HTTP_WORK_BYTES) | PROTOCOL_IN (HTTP_ANSWER_BYTES))
#define CONSOLE_CHARGE_WAIT  (CONSOLE_CHARGE_PORT | PROTOCOL_IN (HTTP_WAITS))
#define CONSOLE_CHARGE_WATCH (CONSOLE_CHARGE_WAIT | PROTOCOL_IN (HTTP_WATCHES))

typedef struct console_route {
    const char *method;
    const char *address;     // If it ends with a slash, the path of a key follows.
    console_handler_fn *run; // The path has been read, and the caller has a client.
    console_form_t form;
    const char *const *parameters; // All that are allowed. NULL: the handler checks them.
    protocol_charge_t charge;      // Keep it last: then a row that lacks it does not compile.
} console_route_t;

// It ends with a row of zeros.
extern const console_route_t console_routes[];

// Check the form and the parameters of a request, and let the route's handler answer.
void console_route_run (const console_route_t *route, console_call_t *call);

// Check a PUT, POST or DELETE. False: the answer names the header that is refused.
bool console_write_headers_check (console_call_t *call);

// Answer a request with `read`, which must take its options from console_call_reading and allow the
// parameters stale and max_age_ms. If the request has one of them, the call's client is connected
// to this node until `read` returns, and `read` must not write.
void console_stale_run (console_call_t *call, console_handler_fn *read);

// Keys, locks and documents.
console_handler_fn console_keys_get, console_keys_put, console_keys_post, console_keys_delete;
console_handler_fn console_watch, console_history, console_transaction, console_locks, console_hold;
console_handler_fn console_documents_get, console_documents_put, console_check;
console_handler_fn console_log_get, console_log_post;

// For GET /v1/keys/: a page of a directory, and the types in it.
console_handler_fn console_list, console_documents_get_types;
// The same page in numeric order. `after` is a name.
void console_list_in_order (console_call_t *call, uint64_t limit, dt_bytes_t after,
                            dt_bytes_t moment, bool names, bool values, bool reveals);
// Answer with such a page. `items` is borrowed, and `after` is empty after the last page.
void console_list_answer (console_call_t *self, console_items_t *items, uint64_t index,
                          dt_bytes_t after, dt_bytes_t moment, uint32_t unanswered);

// For POST /v1/keys/: the actions, and their variants.
console_handler_fn console_ttl, console_move;
enum { CONSOLE_RENEW, CONSOLE_SET_TTL, CONSOLE_COPY, CONSOLE_MOVE };

// A page of a list ends at this many mount points, because each costs a request.
enum { CONSOLE_LISTED_MOUNTS = 256 };
// An entry of `left_out`: a mounted subtree whose group could not be asked.
json_t *console_json_left_out (dt_bytes_t path, uint32_t group, int code);

// The cluster.
console_handler_fn console_cluster, console_overview, console_figures, console_lead,
    console_members;
// The label of a session that is opened for the caller.
void console_sessions_label (const console_call_t *call, char label[PROTOCOL_LABEL_BYTES_MAX + 1]);

console_handler_fn console_sessions_post, console_sessions_delete;
console_handler_fn console_sessions, console_quotas, console_slow, console_usage, console_self;

// Get a view of the whole cluster, which the caller frees. Returns false after answering with an error.
bool console_overview_view (console_call_t *self, admin_cluster_t *view);

// Topics and work queues.
console_handler_fn console_topics_get, console_topics_put, console_topics_delete;
console_handler_fn console_messages_get, console_messages_post, console_messages_delete;
console_handler_fn console_positions_put, console_positions_delete;
console_handler_fn console_queues_get, console_queues_put, console_queues_post,
    console_queues_delete;
console_handler_fn console_jobs_get, console_jobs_post;
console_handler_fn console_timers_get, console_timers_put, console_timers_post,
    console_timers_delete;
console_handler_fn console_producers_get, console_producers_post, console_producers_delete;
console_handler_fn console_sources_put, console_sources_delete;
console_handler_fn console_partitions_get, console_partitions_put, console_partitions_post;

// A page of topics, for GET /v1/topics/; and the action "take" of /v1/jobs/.
console_handler_fn console_topic_list, console_take;

// Give an answer about topics or a queue their last hour if the request has the flag `past`, which the
// caller has checked. Accepts NULL, and returns the answer.
json_t *console_with_past (console_call_t *call, json_t *answer);

// Read a topic's settings from the body, if there is one. Returns false after answering with an error.
bool console_topic_settings (console_call_t *self, dt_topic_settings_t *settings);

// Answer with a page of a topic's timers or producers, which `ask` requests and `show` formats.
typedef int (console_page_fn) (dt_client_t *client, dt_bytes_t topic, dt_bytes_t after,
                               uint32_t items_max, const dt_call_options_t *options,
                               dt_result_t **result_p);
void console_topic_children (console_call_t *self, console_page_fn *ask,
                             json_t *(*show) (dt_bytes_t topic, const dt_result_t *result));

#endif // CONSOLE_ROUTES_H
