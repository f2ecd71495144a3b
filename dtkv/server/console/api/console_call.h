// console_call - one request while it is answered: what handlers of routes share.

#ifndef CONSOLE_CALL_H
#define CONSOLE_CALL_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/dt_env.h"
#include "dtkv/client/dt_client.h"
#include "dtkv/client/dt_client_work.h"
#include "dtkv/server/console/api/console_clients.h"
#include "dtkv/server/console/api/console_condition.h"
#include "dtkv/server/console/api/console_json.h"
#include "dtkv/server/console/api/console_view.h"
#include "dtkv/service/topic/topic_batch.h"
#include "dtkv/service/txn_marker.h"
#include "transport/http/http_server.h"
#include "transport/http/http_threads.h"

// The cluster as it was seen last, for all who ask soon after.
typedef struct {
    pthread_mutex_t lock;
    uint64_t who;      // number of the client; 0: nothing was seen
    uint64_t question; // What the parameters of the request asked for.
    int64_t at_ns;
    dt_buffer_t text;
} console_seen_t;

// What all requests share.
typedef struct {
    http_loop_t *loop;
    http_threads_t *threads;
    int64_t fiber_credit;                    // So many more short jobs may get a fiber.
    http_line_t work;                        // For console_call_charge.
    LIST_HEAD (, console_laggards) laggards; // For console_stream.
    http_backlog_t new_polls;                // They begin without a thread,
    const client_account_t *poller;          // and all belong to this principal.
    http_backlog_t due_polls;                // For console_poll.
    console_seen_t seen;                     // For /v1/cluster.
    console_seen_t overview;                 // For /v1/cluster/overview.
    pthread_mutex_t lock;                    // For counting waits, and for the fields below.
    uint32_t default_group;                  // 0: not known.
    int64_t default_group_ms;                // When a node has named it.
} console_port_t;

typedef struct console_call console_call_t;

// A handler, or a later step of one.
typedef void (console_handler_fn) (console_call_t *call);

// The state of console_run.c and console_wait.c.
typedef struct {
    const struct console_route *route;
    http_job_t job;
    http_task_t task;            // In place of the job.
    console_handler_fn *step;    // What the job, or `timer`, runs.
    console_handler_fn *next;    // What follows the job on the loop; NULL: the answer is sent.
    console_handler_fn *on_news; // See console_wait_listen.
    tcp_timer_t timer, tick;
    int64_t due_ms;               // When a long poll must be answered; 0: it is another request.
    http_claim_t claim;           // Of console_call_charge.
    uint64_t charged;             // Without the turn.
    _Atomic (const char *) ended; // Why the caller may not wait any longer, or NULL. It is static.
    bool is_short;                // Its jobs may run on fibers.
    bool is_on_loop;              // The handler must not block; see console_run_again.
    bool is_admitted;             // Its connection counts for its principal.
    bool is_waiting;              // It counts among the waits.
    bool has_waiting_client;      // From console_clients_take_to_wait.
    bool is_streaming;            // The head of its answer has been sent.
} console_run_t;

// The state of console_once.c.
typedef struct {
    enum {
        CONSOLE_ONCE_NONE,     // The request is not numbered.
        CONSOLE_ONCE_OPEN,     // Another copy of it may still take effect.
        CONSOLE_ONCE_CLAIMED,  // This copy has written TXN_MARK_BEGUN.
        CONSOLE_ONCE_SEALED,   // A refusal holds for all copies,
        CONSOLE_ONCE_UNSEALED, // or only for this one.
        CONSOLE_ONCE_UNUSABLE, // Likewise, because no copy can write the marker.
    } stage;
    txn_marker_t marker;
    txn_mark_t mark; // What the marker is known to say of this request, or all zero.
    uint64_t
        repeated_index; // The marker's, if the handler has been given kept results; otherwise 0.
} console_once_t;

// One thread at a time works on it: the loop's, or one of the pool.
struct console_call {
    const dt_env_t *env;
    console_clients_t *clients;
    console_port_t *port;
    console_seen_t *seen;     // The port's.
    console_seen_t *overview; // The port's.
    http_request_t *request;
    http_answer_t *answer;
    console_run_t run;
    console_once_t once;
    int code, reason;              // Of the error that it has been answered with.
    void *state;                   // Of a handler that waits. It is freed with the call.
    dt_client_t *client;           // of who asks
    dt_buffer_t path;              // of the key, behind the route's part of the address
    bool directory;                // it ended with a slash
    bool persists;                 // It waits for work or a lock, or settles or renews one.
    bool has_turn;                 // See console_call_take_turn.
    console_condition_t condition; // All lines of If-Match and If-None-Match.
    dt_call_options_t reading;     // How to read. Only console_stale_run and watches set it.
    uint64_t at;                   // The moment of the past that it reads, or 0.
    json_t *error_fields;          // What console_error_field has collected, or NULL. Owned.
    dt_queue_name_t queue;         // Or the timer or producer. console_call_split sets it.
    int variant;                   // Of the action that the body names; see console_action_t.
    // The call owns what follows, so a handler can return at any point. See console_call_release.
    json_t *body;        // The request's body, or NULL until the handler has read it.
    topic_batch_t batch; // The messages in that body.
    dt_result_t *result; // The last reply, or NULL; see console_reply.
    json_t *kept;        // The copies of console_call_keep, or NULL.
};

// A list of names that ends with NULL. CONSOLE_NAMES (NULL) is empty.
#define CONSOLE_NAMES(...) ((const char *const[]) {__VA_ARGS__, NULL})

// Free what the call owns for its handler, which has returned.
void console_call_release (console_call_t *self);

// A copy that lasts until the handler returns. Its data is NULL if that of `bytes` is.
dt_bytes_t console_call_keep (console_call_t *self, dt_bytes_t bytes);

// Free the last reply, and return the place for the next one.
static inline dt_result_t **console_reply (console_call_t *self)
{
    dt_result_free (&self->result);
    return &self->result;
}

static inline int64_t console_call_now_ms (const console_call_t *self)
{
    return self->env->now_ns (self->env) / 1000000;
}

static inline dt_bytes_t console_call_path (const console_call_t *self)
{
    return dt_bytes (self->path.data, self->path.bytes);
}

static inline console_asker_t console_call_asker (const console_call_t *self)
{
    return (console_asker_t) {.clients = self->clients,
                              .authorization = http_request_header (self->request, "Authorization"),
                              .client = self->client};
}

// The options of a read with these flags, which is stale if the request asks for that.
static inline dt_call_options_t console_call_reading (const console_call_t *self, uint32_t flags)
{
    dt_call_options_t options = self->reading;
    options.flags = flags;
    return options;
}

static inline bool console_call_is_stale (const console_call_t *self)
{
    return self->reading.read_mode == DT_READ_STALE;
}

// Whether the address has a parameter, whatever its value. Flags take console_call_flag.
bool console_call_has (const console_call_t *self, const char *name);

// These take what is wrong upon themselves: after false the answer says it.
//
// All parameters of the address are among these names, which end with NULL.
bool console_call_allows (console_call_t *self, const char *const *names);
// A parameter that is on or off: `name` alone, or with true, 1, yes, on, false, 0, no or off in any
// case. *flag is false if there is none.
bool console_call_flag (console_call_t *self, const char *name, bool *flag);
// The same for a flag that removes data. It refuses `name=`, which may be an unset variable.
bool console_call_removal_flag (console_call_t *self, const char *name, bool *flag);
// For a request that removes: its path does not look as if a variable was unset. So it does not end with a
// slash, and is empty only with `allows_root` and the flag `root`.
bool console_call_names_target (console_call_t *self, bool allows_root);
// A parameter as it was sent; *text is NULL if there is none. Here and below, a parameter that is
// repeated with another value is refused.
bool console_call_parameter (console_call_t *self, const char *name, const char **text);
// A parameter that is a number; *number stays as it is if there is none.
bool console_call_number (console_call_t *self, const char *name, uint64_t max, uint64_t *number);
// A parameter's bytes, decoded and kept.
bool console_call_text (console_call_t *self, const char *name, dt_bytes_t *text);
// A parameter that is a path as addresses have it.
bool console_call_place (console_call_t *self, const char *name, dt_buffer_t *path);

// How many items a list is to have, 1 to 1000; 100 if the address does not say.
bool console_call_limit (console_call_t *self, uint64_t *limit);

// The same with another maximum. *limit has the default.
bool console_call_limit_to (console_call_t *self, uint64_t max, uint64_t *limit);

// The body as JSON, which *body owns. `flags` are added to those for json_loadb.
bool console_call_json (console_call_t *self, size_t flags, json_t **body);

// The path is not the root.
bool console_call_has_path (console_call_t *self);

// The request has neither If-Match nor If-None-Match.
bool console_call_is_unconditional (console_call_t *self);

// The request has no condition other than either If-Match: * or If-None-Match: *.
bool console_call_has_no_tag (console_call_t *self);

// A write may carry this message. Returns false after answering.
bool console_check_message (console_call_t *self, dt_bytes_t message);

// Charge the caller for so much more memory until the handler returns. Call it before the memory is taken.
// It waits while the caller's principal is over its share.
bool console_call_charge (console_call_t *self, uint64_t bytes);

// Charge the caller for an answer's JSON with so many objects, and so many bytes of paths and values.
bool console_call_charge_json (console_call_t *self, uint64_t items, uint64_t bytes);

// The same for the JSON of a whole reply, which may be NULL. A short one is free, and never waits.
bool console_call_charge_reply (console_call_t *self, const dt_result_t *result);

// Charge the caller, once, for a request that reads much more than it sends.
bool console_call_take_turn (console_call_t *self);

// Split the path into that of a topic and the name of its consumer, as self->queue. The path of a
// timer or producer may also have `directory` between the two.
bool console_call_split (console_call_t *self, const char *directory);

// A parameter that is the id of a topic or queue; *id is 0 if there is none.
bool console_call_id (console_call_t *self, const char *name, uint64_t *id);

// Answer with the status 400. Returns false.
bool console_refuse_input (console_call_t *self, const service_problem_t *problem);

// The group where a path lives; 0: nobody knows.
uint32_t console_group_of (dt_client_t *client, dt_bytes_t path);

// The group of the paths that are below no mount point, as of the last few seconds. On the loop, it
// is 0 if a node would have to be asked.
uint32_t console_default_group (console_call_t *self);

// Answers. JSON belongs to the answer from then on.
void console_answer_json (console_call_t *self, int status, json_t *json);
void console_answer_empty (console_call_t *self, int status);
// Items of a list, and where the next page begins (null: nowhere).
void console_answer_page (console_call_t *self, json_t *items, json_t *next);
// The index of a key's last change, as its entity tag.
void console_answer_tag (console_call_t *self, uint64_t index);

// Given a reply's index, answer with that of the state that was read, as the header Dongting-Index, and
// return it. 0 adds no header. That is also the result for a time in the past, whose index no reply has.
uint64_t console_answer_index (console_call_t *self, uint64_t index);

// Answer as `look` does, or with its last answer if that was given within a second, to the same client
// key and for the same question. So several open pages cost no more than one.
void console_answer_seen (console_call_t *self, console_seen_t *seen, uint64_t question,
                          void (*look) (console_call_t *self, uint64_t question));

// Answer with `status` if the request to the node has succeeded, and otherwise with its failure.
void console_finish (console_call_t *self, int code, int status);

// The same with a body. `json` is NULL if the request has failed or its reply is malformed.
void console_finish_json (console_call_t *self, int code, int status, json_t *json);

// The same with the body {name: the number that `read` finds in the last reply}.
void console_finish_number (console_call_t *self, int code, const char *name,
                            bool (*read) (const dt_result_t *result, uint64_t *number));

// Set a field of the error that the request may get later. Takes ownership of `value`.
void console_error_field (console_call_t *self, const char *name, json_t *value);

// Answer why something was not done. result may be NULL. Returns false, as do those below.
bool console_fail (console_call_t *self, int code, const dt_result_t *result);
// The same, and free the result.
bool console_fail_free (console_call_t *self, int code, dt_result_t **result_p);
// The same for the last reply. A code of success means that the reply is malformed.
bool console_fail_reply (console_call_t *self, int code);
// The same in words of our own. `code` may be a reason.
bool console_refuse (console_call_t *self, int status, int code, const char *format, ...)
    __attribute__ ((format (printf, 4, 5)));
// The same with status 503, for a caller that is over its share of a pool. `what` begins the text.
bool console_refuse_share (console_call_t *self, int code, protocol_pool_t pool, const char *what);
#define console_invalid(self, ...) console_refuse (self, 400, DT_INVALID, __VA_ARGS__)

// Answer with a failure of console_clients_take.
bool console_refuse_client (console_call_t *self, int code, int reason, const char *error);

// Borrow the caller's client as console_clients_take does, or answer why it has none and return false.
bool console_call_take_client (console_call_t *self, const char *endpoint, dt_client_t **client);

#endif // CONSOLE_CALL_H
