#include "dtkv/server/console/api/console_run.h"

#include <semaphore.h>
#include <stdlib.h>

#include "base/dt_heap_posix.h"
#include "base/dt_memory.h"
#include "base/dt_pause_posix.h"
#include "dtkv/client/open/client_open.h"
#include "dtkv/server/console/api/console_body.h"
#include "dtkv/server/console/api/console_file.h"
#include "dtkv/server/console/api/console_masks.h"
#include "dtkv/server/console/api/console_once.h"
#include "dtkv/server/console/api/console_path.h"
#include "dtkv/server/console/api/console_watch.h"
#include "dtkv/service/service_json.h"

enum {
    TURN_BYTES = 12 * 1024 * 1024,
    THREAD_BYTES = 128 * 1024,   // Charges up to this are part of the cost of a thread.
    STEP_BYTES = 1024 * 1024,    // Small charges are taken ahead in such steps.
    INVITED_BYTES = 1024 * 1024, // A value up to this size is invited without asking its group.
    TRIM_BYTES = 16 * 1024 * 1024,
    PARSING_BYTES = 64 * 1024, // A longer body takes milliseconds to parse.
    HEAVY_PENALTY = 100, // After a fiber has had replies of that size, so many jobs get threads.
};

// The kinds of requests, each with threads of its own.
static const http_kind_t s_identifying = {4, false};
static const http_kind_t s_about_cluster = {4, false};
static const http_kind_t s_stale = {4, false};
static const http_kind_t s_large = {8, true};   // Reads and long bodies, whose values take memory.
static const http_kind_t s_parsing = {8, true}; // Long bodies other than plain values.
static const http_kind_t s_polling = {8, true}; // Long polls, as they begin.
static const http_kind_t s_writing = {64, true};
static const http_kind_t s_queueing = {24, true};  // For a lock, which takes three requests.
static const http_kind_t s_finishing = {32, true}; // Acknowledgements, renewals and releases.

// In place of s_large and s_writing, for requests that get a fiber.
static const http_kind_t s_short_reading = {32, true};
static const http_kind_t s_short_writing = {128, true};

typedef struct {
    console_call_t call;
    http_answer_t answer;
    dt_buffer_t match, none_match;
} s_whole_t;

console_call_t *console_run_new (console_port_t *port, console_clients_t *clients,
                                 const dt_env_t *env, http_request_t *request)
{
    s_whole_t *whole = dt_zalloc (1, sizeof *whole);
    console_call_t *call = &whole->call;
    call->env = env;
    call->clients = clients;
    call->port = port;
    call->seen = &port->seen;
    call->overview = &port->overview;
    call->request = request;
    call->answer = &whole->answer;
    call->answer->status = 500;
    call->condition.match = http_request_header_list (request, "If-Match", &whole->match);
    call->condition.none_match =
        http_request_header_list (request, "If-None-Match", &whole->none_match);
    return call;
}

// Every job that leaves status 403 checks the token afterwards.
static void s_only_check (console_call_t *call)
{
    (void) call;
}

void console_run_end (console_call_t *call)
{
    s_whole_t *whole = (s_whole_t *) call;
    const char *ended = atomic_load (&call->run.ended);
    tcp_timer_stop (&call->run.timer);
    if (console_once_needs_seal (call)) {
        console_wait_listen (call, NULL);
        console_wait_work (call, console_once_end);
        return;
    }
    if (call->run.is_waiting && call->answer->status == 403 && call->run.step != s_only_check) {
        console_wait_listen (call, NULL);
        console_wait_work (call, s_only_check);
        return;
    }
    if (ended && !call->run.is_streaming && call->answer->status != 401) {
        console_refuse (call, 401, DT_REASON_KEY_REFUSED, "%s", ended);
    }
    console_wait_end (call);
    console_once_deinit (call);
    if (call->client) {
        console_clients_give_back (call->clients, call->client);
    }
    if (call->run.is_streaming) {
        http_request_end (call->request);
    } else {
        http_request_answer (call->request, call->answer);
    }
    console_call_release (call);
    json_decref (call->error_fields);
    dt_buffer_deinit (&call->path);
    dt_buffer_deinit (&whole->match);
    dt_buffer_deinit (&whole->none_match);
    free (call->state);
    free (whole);
}

// --- memory --------------------------------------------------------------------------------------

typedef struct {
    console_call_t *call;
    uint64_t kept, wanted;
    bool is_granted;
    dt_pausable_t *fiber; // Or NULL.
    sem_t done;
} s_charge_t;

static void s_on_charged (void *argument, bool is_granted)
{
    s_charge_t *charge = argument;
    charge->is_granted = is_granted;
    if (charge->fiber) {
        charge->fiber->resume (charge->fiber, 0);
    }
    sem_post (&charge->done);
}

static void s_charge (void *argument)
{
    s_charge_t *charge = argument;
    console_call_t *call = charge->call;
    http_claim_t *claim = &call->run.claim;
    claim->owner = call->request->owner;
    claim->on_end = s_on_charged;
    claim->argument = charge;
    // Requests that wait for a group without a quorum hold their turns for seconds.
    claim->stretches = call->run.job.is_first && charge->wanted <= TURN_BYTES + THREAD_BYTES;
    http_line_keep (&call->port->work, claim, charge->kept);
    http_line_ask (&call->port->work, claim, charge->wanted - claim->held);
}

// While the request waits, it keeps what it has been charged for parsing, but gives up its turn.
static bool s_hold (console_call_t *call, uint64_t more, bool has_turn)
{
    s_charge_t charge = {.call = call,
                         .fiber = dt_pausable,
                         .kept = call->run.charged,
                         .wanted = call->run.charged + more + (has_turn ? TURN_BYTES : 0)};
    if (charge.wanted > call->run.claim.held + THREAD_BYTES) {
        http_task_t task;
        charge.wanted += more > 0 && more < THREAD_BYTES ? STEP_BYTES : 0;
        sem_init (&charge.done, 0, 0);
        http_loop_post (call->port->loop, &task, s_charge, &charge);
        if (charge.fiber) {
            charge.fiber->pause (charge.fiber, -1);
        }
        while (sem_wait (&charge.done) != 0) {
        }
        sem_destroy (&charge.done);
        if (!charge.is_granted) {
            return console_refuse_share (call, DT_BUSY, PROTOCOL_POOL_HTTP_WORK_BYTES,
                                         "the request has waited too long for memory; try again");
        }
    }
    call->run.charged += more;
    call->has_turn = has_turn;
    return true;
}

bool console_call_charge (console_call_t *self, uint64_t bytes)
{
    return s_hold (self, bytes, self->has_turn);
}

// An object with a dozen fields takes ITEM_BYTES. A text is copied, and escaped in up to six bytes each.
bool console_call_charge_json (console_call_t *self, uint64_t items, uint64_t bytes)
{
    enum { ITEM_BYTES = 2560, TEXT_FACTOR = 8 };
    return console_call_charge (self, items * ITEM_BYTES + bytes * TEXT_FACTOR);
}

bool console_call_charge_reply (console_call_t *self, const dt_result_t *result)
{
    enum { ITEM_BYTES_MIN = 8, ITEMS_MAX = 4096 };
    const size_t bytes = result ? result->body.bytes : 0, items = bytes / ITEM_BYTES_MIN;
    return bytes <= HTTP_FREE_BYTES ||
           console_call_charge_json (self, items < ITEMS_MAX ? items : ITEMS_MAX, bytes);
}

bool console_call_take_turn (console_call_t *self)
{
    return s_hold (self, 0, true);
}

// The allocator would keep freed memory for each thread, after the pool has given it to another request.
// A short transaction is charged for the most that it could read, which it seldom does.
static void s_trim (const console_call_t *call)
{
    const bool is_estimate = call->run.route->run == console_transaction &&
                             call->request->body.bytes <= CONSOLE_SHORT_BODY_BYTES;
    if (call->run.charged > TRIM_BYTES && !is_estimate) {
        dt_heap_trim ();
        dt_heap_trim_thread ();
    }
}

// --- jobs ----------------------------------------------------------------------------------------

// False, after answering: the caller's token has been revoked.
static bool s_check_token (console_call_t *call)
{
    return console_clients_expiry (call->clients, call->client) == 0 ||
           !console_credential_is_revoked (call->client) ||
           console_refuse (call, 401, DT_REASON_KEY_REFUSED, CONSOLE_REVOKED_TEXT);
}

static void s_work (void *argument)
{
    console_call_t *call = argument;
    call->run.step (call);
    if (!call->run.next) {
        console_call_release (call);
        s_trim (call);
    }
    if (call->answer->status == 403) { // It may have been revoked in the meantime.
        (void) s_check_token (call);
    }
}

// Nobody knows beforehand how large a reply is, and large ones would hold up the loop. So each short job that
// ends allows one more fiber, and one that was heavy sends the next ones to threads.
static bool s_gets_fiber (const console_call_t *call)
{
    return call->run.is_short && call->port->fiber_credit >= 0;
}

static void s_settle_credit (const console_call_t *call)
{
    int64_t *credit = &call->port->fiber_credit;
    const http_job_t *job = &call->run.job;
    *credit = job->result_bytes > PARSING_BYTES ? -HEAVY_PENALTY
                                                : *credit + job->is_short + call->run.is_short;
}

static void s_on_done (void *argument)
{
    console_call_t *call = argument;
    s_settle_credit (call);
    tcp_timer_stop (&call->run.timer);
    http_line_keep (&call->port->work, &call->run.claim, 0);
    call->run.charged = 0;
    call->has_turn = false;
    (call->run.next ? call->run.next : console_run_end) (call);
}

void console_run_job (console_call_t *call, const http_kind_t *kind, console_handler_fn *step)
{
    console_run_t *run = &call->run;
    run->step = step;
    run->next = NULL;
    if (s_gets_fiber (call)) {
        kind = kind == &s_writing ? &s_short_writing : kind == &s_large ? &s_short_reading : kind;
    }
    run->job = (http_job_t){.kind = kind,
                            .group = kind->has_group ? run->job.group : 0,
                            .principal = call->request->owner.account,
                            .run = s_work,
                            .on_done = s_on_done,
                            .argument = call,
                            .computes = kind == &s_parsing && call->request->owner.account,
                            .is_short = s_gets_fiber (call)};
    call->port->fiber_credit -= run->job.is_short;
    http_threads_add (call->port->threads, &run->job);
}

static void s_on_late (void *argument)
{
    console_call_t *call = argument;
    if (!http_threads_cancel (call->port->threads, &call->run.job)) {
        return;
    }
    if (call->run.due_ms && console_call_now_ms (call) >= call->run.due_ms) {
        console_fail (call, DT_TIMEOUT, NULL);
    } else {
        console_refuse (call, 503, DT_BUSY,
                        "the console runs at most %u such requests at a time, and this request has "
                        "waited for %d seconds; try again",
                        call->run.job.kind->width, CONSOLE_TURN_WAIT_MS / 1000);
    }
    console_run_end (call);
}

// For the jobs that come before the handler has done anything, and so can be given up.
static void s_queue (console_call_t *call, const http_kind_t *kind, console_handler_fn *step)
{
    if (call->request->is_doomed) {
        console_fail (call, DT_STOPPING, NULL);
        console_run_end (call);
        return;
    }
    tcp_loop_t *loop = http_loop_events (call->port->loop);
    const int64_t left_ms =
        call->run.due_ms ? call->run.due_ms - tcp_loop_now_ms (loop) : INT64_MAX;
    tcp_timer_start (loop, &call->run.timer,
                     left_ms < CONSOLE_TURN_WAIT_MS ? left_ms : CONSOLE_TURN_WAIT_MS, s_on_late,
                     call);
    console_run_job (call, kind, step);
}

// --- kinds of requests ---------------------------------------------------------------------------

static bool s_is_among (const json_t *object, const char *const *actions)
{
    const char *action = json_string_value (json_object_get (object, "do"));
    while (action && *actions && strcmp (*actions, action) != 0) {
        actions++;
    }
    return action && *actions;
}

static bool s_finishes (const json_t *object)
{
    return s_is_among (object, CONSOLE_NAMES ("ack", "fail", "reject", "release", "extend", "end",
                                              "renew", "withdraw"));
}

// Only a POST names an action in its body.
static bool s_may_finish (const console_call_t *call)
{
    return strcmp (call->run.route->method, "POST") == 0 &&
           call->request->reader.left <= HTTP_FREE_BYTES;
}

// A transaction works in the group of its first path, and finishes if it settles a job.
static const http_kind_t *s_kind_of_transaction (console_call_t *call, json_t *body)
{
    const json_t *operations = json_object_get (body, "then");
    json_t *first = json_array_get (operations, 0);
    dt_buffer_t path = {0};
    service_problem_t problem;
    if (first && service_json_path (first, "path", &path, &problem)) {
        call->run.job.group = client_open_group_of (call->client, dt_bytes (path.data, path.bytes));
    }
    dt_buffer_deinit (&path);
    for (size_t i = 0; i < json_array_size (operations); i++) {
        if (s_finishes (json_array_get (operations, i))) {
            return &s_finishing;
        }
    }
    return &s_writing;
}

// Moves may have to ask other nodes about marks, and reads take memory.
static bool s_only_writes (const json_t *operations)
{
    bool does = true;
    for (size_t i = 0; does && i < json_array_size (operations); i++) {
        const json_t *each = json_array_get (operations, i);
        does = !json_object_get (each, "previous") &&
               (s_finishes (each) ||
                s_is_among (each, CONSOLE_NAMES ("put", "increment", "publish", "delete")));
    }
    return does;
}

// The handler parses the body again, and refuses what is wrong with it.
static const http_kind_t *s_kind_of_action (console_call_t *call)
{
    const dt_buffer_t *text = &call->request->body;
    json_t *body = json_loadb ((const char *) text->data, text->bytes, JSON_ALLOW_NUL, NULL);
    const http_kind_t *kind = s_finishes (body) ? &s_finishing : &s_writing;
    call->run.is_short = call->run.route->run != console_keys_post || kind == &s_finishing;
    if (call->run.route->run == console_transaction) {
        call->run.is_short = s_only_writes (json_object_get (body, "then")) &&
                             s_only_writes (json_object_get (body, "else"));
        kind = s_kind_of_transaction (call, body);
    } else if (json_number_value (json_object_get (body, "wait_ms")) > 0) {
        kind = call->run.route->run == console_hold ? &s_queueing : &console_waiting;
    }
    call->persists = kind == &s_finishing;
    json_decref (body);
    return kind;
}

// The time that a long poll waits for a thread counts too. The handler refuses an invalid wait_ms.
static const http_kind_t *s_kind_of_poll (console_call_t *call)
{
    const char *text;
    console_word_t word;
    const uint32_t wait_ms = http_request_parameter (call->request, "wait_ms", &text)
                                 ? (uint32_t) strtoul (console_path_word (&word, text), NULL, 10)
                                 : 0;
    call->run.due_ms = console_call_now_ms (call) + wait_ms + CONSOLE_OVERTIME_MS;
    return &s_polling;
}

// Whether the request is about one key, and its handler waits only for the caller's client.
static bool s_is_about_one_key (console_call_t *call)
{
    console_handler_fn *handler = call->run.route->run;
    const char *const *others =
        CONSOLE_NAMES ("at", "stale", "max_age_ms", "type", "secret", "recursive");
    while (*others && !console_call_has (call, *others)) {
        others++;
    }
    return (handler == console_keys_get || handler == console_keys_put ||
            handler == console_keys_delete) &&
           !*others && !call->directory && !console_call_is_from_page (call);
}

// Also sets the group of the job, as far as the caller's client knows it.
static const http_kind_t *s_kind (console_call_t *call)
{
    const console_route_t *route = call->run.route;
    const size_t bytes = call->request->body.bytes;
    const bool has_path = route->address[strlen (route->address) - 1] == '/';
    call->run.job.group =
        has_path ? client_open_group_of (call->client, console_call_path (call)) : UINT32_MAX;
    if ((route->run == console_watch && console_watch_is_poll (call)) ||
        (route->run == console_messages_get && console_call_has (call, "wait_ms"))) {
        return s_kind_of_poll (call);
    }
    call->run.is_short = bytes <= CONSOLE_SHORT_BODY_BYTES &&
                         (s_is_about_one_key (call) || route->run == console_messages_post);
    if (strcmp (route->method, "GET") == 0) {
        const bool is_stale =
            console_call_has (call, "stale") || console_call_has (call, "max_age_ms");
        return !has_path ? &s_about_cluster : is_stale ? &s_stale : &s_large;
    }
    if (bytes > CONSOLE_SHORT_BODY_BYTES) {
        return bytes > PARSING_BYTES && route->run != console_keys_put ? &s_parsing : &s_large;
    }
    const bool has_action = route->run == console_jobs_post || route->run == console_hold ||
                            route->run == console_keys_post ||
                            route->run == console_sessions_post ||
                            route->run == console_transaction;
    return has_action && bytes > 0 && bytes <= HTTP_FREE_BYTES ? s_kind_of_action (call)
                                                               : &s_writing;
}

// --- from the head to the handler ----------------------------------------------------------------

bool console_run_check_body (console_call_t *call)
{
    const http_request_t *request = call->request;
    console_handler_fn *handler = call->run.route->run;
    if (request->refused == 413 && handler == console_documents_put) {
        return console_file_fits (call, UINT64_MAX, DT_VALUE_TOO_LONG);
    }
    if (request->refused == 413 && handler == console_keys_put) {
        return console_refuse (call, 413, DT_VALUE_TOO_LONG,
                               "the body exceeds the limit of 4194304 bytes; a value is also "
                               "limited by value-bytes-max, which is 1 MiB by default");
    }
    if (request->refused == 413) {
        return console_refuse (call, 413, DT_VALUE_TOO_LONG,
                               "the request body exceeds the limit of %d bytes",
                               CONSOLE_BODY_BYTES_MAX);
    }
    if (request->refused == 503) {
        return console_refuse_share (call, DT_BUSY, PROTOCOL_POOL_HTTP_BODY_BYTES,
                                     "too many large bodies are being sent at once");
    }
    if (request->refused && request->is_doomed) {
        return console_fail (call, DT_STOPPING, NULL);
    }
    return !request->refused ||
           console_invalid (call, "%s",
                            request->malformed ? request->malformed : "the body is incomplete");
}

static void s_refuse_connection (console_call_t *call)
{
    console_refuse_share (call, DT_BUSY, PROTOCOL_POOL_HTTP_CONNECTIONS,
                          "too many connections are open");
    console_run_end (call);
}

// A client that has given a write up may have made a later one at another node. One that has only ended its
// own side of the connection looks the same, and gets this answer.
static bool s_check_client (console_call_t *call)
{
    return strcmp (call->run.route->method, "GET") == 0 ||
           !http_request_is_abandoned (call->request) ||
           (call->request->is_doomed
                ? console_fail (call, DT_STOPPING, NULL)
                : console_invalid (call, "the connection was closed before this write could run; "
                                         "keep both of its directions open until the response"));
}

static void s_handle (console_call_t *call)
{
    if (s_check_client (call) && s_check_token (call)) {
        console_route_run (call->run.route, call);
    }
}

static void s_queue_poll (console_call_t *call)
{
    s_queue (call, &s_polling, s_handle);
}

void console_run_again (console_call_t *call)
{
    call->run.next = s_queue_poll;
}

static void s_handle_on_loop (void *argument)
{
    console_call_t *call = argument;
    call->run.next = NULL;
    call->run.is_on_loop = true;
    console_route_run (call->run.route, call);
    call->run.is_on_loop = false;
    (call->run.next ? call->run.next : console_run_end) (call);
}

// A token is checked on a thread. Threads also let a principal pass another principal's backlog.
static void s_dispatch (console_call_t *call, const http_kind_t *kind)
{
    console_port_t *port = call->port;
    const client_account_t *account = call->request->owner.account;
    if (kind != &s_polling || call->run.route->run != console_watch ||
        (port->new_polls.first && port->poller != account) ||
        console_clients_expiry (call->clients, call->client) != 0) {
        s_queue (call, kind, s_handle);
        return;
    }
    port->poller = account;
    http_loop_defer (port->loop, &port->new_polls, &call->run.task, s_handle_on_loop, call);
}

static void s_on_body (console_call_t *call)
{
    if (!console_run_check_body (call)) {
        console_run_end (call);
        return;
    }
    const http_kind_t *kind = s_kind (call);
    if (call->run.is_admitted || http_request_admit (call->request, kind == &s_finishing)) {
        s_dispatch (call, kind);
    } else {
        s_refuse_connection (call);
    }
}

static void s_on_event (void *argument, http_event_t event)
{
    console_call_t *call = argument;
    if (event == HTTP_BODY) {
        s_on_body (call);
    } else if (tcp_timer_runs (&call->run.tick)) {
        console_wait_tell (call);
    } else if (call->request->is_doomed &&
               http_threads_cancel (call->port->threads, &call->run.job)) {
        console_fail (call, DT_STOPPING, NULL);
        console_run_end (call);
    }
}

static void s_read_body (console_call_t *call)
{
    http_request_read_body (call->request);
}

static void s_check_value (console_call_t *call)
{
    call->run.next = console_body_fits_value (call) ? s_read_body : NULL;
}

// A client that waits for 100 Continue is not asked for a body that its route would refuse.
static void s_invite (console_call_t *call)
{
    const http_reader_t *reader = &call->request->reader;
    const uint64_t bytes = reader->expects ? reader->left : 0;
    console_handler_fn *handler = call->run.route->run;
    if (handler == console_documents_put && !console_file_fits (call, bytes, DT_TOO_BIG)) {
        console_run_end (call);
    } else if (handler == console_keys_put && bytes > INVITED_BYTES) {
        call->run.job.group = client_open_group_of (call->client, console_call_path (call));
        s_queue (call, &s_large, s_check_value);
    } else {
        s_read_body (call);
    }
}

// Over its share, a principal may still send a short body, because that may finish its work.
static void s_admit (console_call_t *call)
{
    call->run.is_admitted = http_request_admit (call->request, false);
    if (call->run.is_admitted || s_may_finish (call)) {
        s_invite (call);
    } else {
        s_refuse_connection (call);
    }
}

static void s_identify (console_call_t *call)
{
    if (console_call_take_client (call, NULL, &call->client) && s_check_token (call)) {
        call->run.next = s_admit;
    }
}

void console_run_begin (console_call_t *call, const console_route_t *route)
{
    http_request_t *request = call->request;
    char error[CONSOLE_ERROR_BYTES];
    call->run.route = route;
    request->on_event = s_on_event;
    request->user = call;
    if (!console_clients_find (call->clients, http_request_header (request, "Authorization"),
                               &request->who, &request->owner.account, &call->client, error)) {
        console_refuse (call, 401, DT_DENIED, "%s", error);
        console_run_end (call);
    } else if (call->client) {
        s_admit (call);
    } else {
        s_queue (call, &s_identifying, s_identify);
    }
}
