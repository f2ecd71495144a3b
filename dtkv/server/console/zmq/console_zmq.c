// A request passes these steps. Long bodies and replies are translated on a thread.
//
//     s_begin -> handler -> s_admit -> s_read_body -> handler -> s_answer -> s_send
//
// Unlike a socket of HTTP, libzmq cannot hold a body back. So what does not fit is refused at once.

#include "dtkv/server/console/zmq/console_zmq.h"

#include <semaphore.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/server/console/api/console_run.h"
#include "dtkv/server/console/zmq/console_frame.h"
#include "transport/zmq_census.h"
#include "transport/zmq_edge.h"

enum {
    LOOP_BYTES = 16 * 1024, // More is translated on a thread.
    TURN_REQUESTS = 64,
    STRANGERS_BYTES = 32 * 1024 * 1024, // For all requests whose sender is not known yet.
};

static const http_kind_t s_translating = {2, false};

typedef struct s_exchange {
    http_request_t request; // It comes first, so that a request is also its exchange.
    console_zmq_t *zmq;
    transport_message_t message; // Its owner is NULL once the frame has been freed.
    console_frame_t frame;
    size_t unowned;     // What it counts as among the strangers.
    bool is_admitted;   // It counts for its principal.
    bool is_evicted;    // The strangers had no space for it.
    http_claim_t claim; // For the frame and the body.
    http_job_t job;
    http_task_t task;
    http_answer_t answer; // Its status is 0 while the handler has the request.
    uint64_t unsent;      // What the answer counts as.
    dt_buffer_t reply;
    LIST_ENTRY (s_exchange) link;
} s_exchange_t;

struct console_zmq {
    tcp_source_t source; // It comes first, so that its handler finds the rest.
    console_zmq_options_t options;
    http_loop_t *loop;
    LIST_HEAD (, s_exchange) exchanges;
    size_t unowned;           // Of all exchanges.
    bool is_due;              // The socket will be read at the end of this turn.
    const curve_pair_t *pair; // During console_zmq_show.
    bool stops;
    sem_t stopped;
};

static void s_receive (void *argument);

// libzmq's descriptor signals only a change, and any use of the socket may swallow that signal.
static void s_make_due (console_zmq_t *self)
{
    if (!self->is_due && !self->stops) {
        self->is_due = true;
        tcp_loop_finish (http_loop_events (self->loop), s_receive, self);
    }
}

// `then` runs on the loop, and never before this returns.
static void s_translate (s_exchange_t *self, size_t bytes, tcp_loop_function_t run,
                         tcp_loop_function_t then)
{
    if (bytes <= LOOP_BYTES) {
        run (self);
        http_loop_postpone (self->zmq->loop, &self->task, then, self);
        return;
    }
    self->job = (http_job_t){.kind = &s_translating,
                             .principal = self->request.owner.account,
                             .run = run,
                             .on_done = then,
                             .argument = self};
    http_threads_add (self->zmq->options.threads, &self->job);
}

static void s_set_unowned (s_exchange_t *self, size_t bytes)
{
    self->zmq->unowned += bytes - self->unowned;
    self->unowned = bytes;
}

// --- replies -------------------------------------------------------------------------------------

static void s_free (s_exchange_t *self)
{
    console_zmq_t *zmq = self->zmq;
    const http_owner_t owner = self->request.owner;
    http_line_keep (http_server_bodies (zmq->options.server), &self->claim, 0);
    http_share_set (owner, PROTOCOL_POOL_HTTP_ANSWER_BYTES, &self->unsent, 0);
    http_share_add (owner, PROTOCOL_POOL_HTTP_CONNECTIONS, -(int64_t) self->is_admitted);
    s_set_unowned (self, 0);
    if (self->message.owner) {
        transport_message_release (&self->message);
    }
    http_reader_deinit (&self->request.reader);
    dt_buffer_deinit (&self->request.body);
    http_answer_deinit (&self->answer);
    dt_buffer_deinit (&self->reply);
    LIST_REMOVE (self, link);
    free (self);
    if (zmq->stops && LIST_EMPTY (&zmq->exchanges)) {
        dt_assert (zmq->unowned == 0);
        sem_post (&zmq->stopped);
    }
}

static void s_set_error (s_exchange_t *self, int code, const char *text)
{
    const dt_outcome_t outcome =
        code == DT_OUTCOME_UNKNOWN ? DT_OUTCOME_UNCERTAIN : DT_OUTCOME_NOT_DONE;
    http_answer_deinit (&self->answer);
    self->answer.status = console_status (code, outcome);
    self->answer.type = "application/json";
    if (self->answer.status == 503) {
        http_answer_header (&self->answer, "Retry-After", "1");
    }
    console_json_append (&self->answer.body, console_json_error (code, 0, outcome, dt_text (text)));
}

static void s_shorten (s_exchange_t *self)
{
    s_set_error (self, strcmp (self->request.method, "GET") == 0 ? DT_BUSY : DT_OUTCOME_UNKNOWN,
                 "the reply was dropped, because too many long replies have not been read yet");
}

static void s_write_reply (void *argument)
{
    s_exchange_t *self = argument;
    dt_buffer_clear (&self->reply);
    console_frame_write (&self->frame, &self->answer, &self->reply);
}

// The port limits short replies, each connection and the whole pool, but not a principal's long replies.
static int s_try_to_send (s_exchange_t *self)
{
    transport_port_t *port = self->zmq->options.port;
    const http_owner_t owner = self->request.owner;
    if (self->reply.bytes > HTTP_FREE_BYTES &&
        client_accounts_judge (owner.accounts, owner.account, PROTOCOL_POOL_REPLY_BYTES,
                               self->reply.bytes) != CLIENT_FITS) {
        return DT_ERR_BUSY;
    }
    port->who = self->is_admitted ? self->request.who : 0;
    return port->send (port, &self->message.route, self->message.delimiter, &self->reply);
}

// A client that has left, or reads nothing at all, gets no reply.
static void s_send (void *argument)
{
    s_exchange_t *self = argument;
    if (s_try_to_send (self) == DT_ERR_BUSY && self->is_admitted) {
        s_shorten (self);
        s_write_reply (self);
        (void) s_try_to_send (self);
    }
    s_make_due (self->zmq);
    s_free (self);
}

static void s_answer (http_request_t *request, http_answer_t *answer)
{
    const protocol_pool_t pool = PROTOCOL_POOL_HTTP_ANSWER_BYTES;
    s_exchange_t *self = (s_exchange_t *) request;
    dt_assert (!answer->is_stream);
    dt_assert (self->answer.status == 0);
    self->answer = *answer;
    *answer = (http_answer_t){0};
    const size_t bytes = self->answer.body.bytes;
    if (self->is_evicted) {
        s_set_error (self, DT_BUSY,
                     "too many requests are waiting for their tokens to be verified; try again");
    } else if (bytes > LOOP_BYTES && !http_share_stretches (request->owner, pool, bytes)) {
        s_shorten (self);
    } else if (bytes > LOOP_BYTES) {
        http_share_set (request->owner, pool, &self->unsent, bytes);
    }
    s_translate (self, self->answer.body.bytes, s_write_reply, s_send);
}

// --- requests ------------------------------------------------------------------------------------

static bool s_admit (http_request_t *request, bool stretches)
{
    const protocol_pool_t pool = PROTOCOL_POOL_HTTP_CONNECTIONS;
    s_exchange_t *self = (s_exchange_t *) request;
    dt_assert (!self->is_admitted);
    self->is_admitted =
        (stretches ? http_share_stretches : http_share_fits) (request->owner, pool, 1);
    if (self->is_admitted) {
        http_share_add (request->owner, pool, 1);
        s_set_unowned (self, 0);
        zmq_census_identify (&request->presence, request->who);
    }
    return self->is_admitted;
}

static void s_write_body (void *argument)
{
    s_exchange_t *self = argument;
    http_request_t *request = &self->request;
    if (!request->refused) {
        request->malformed = console_frame_read_body (&self->frame, request);
        const bool is_long = !self->frame.is_nested && request->body.bytes > CONSOLE_BODY_BYTES_MAX;
        request->refused = request->malformed ? 400 : is_long ? 413 : 0;
    }
    transport_message_release (&self->message);
}

static void s_tell_body (void *argument)
{
    s_exchange_t *self = argument;
    http_request_t *request = &self->request;
    http_line_keep (http_server_bodies (self->zmq->options.server), &self->claim,
                    self->message.bytes - self->frame.body.bytes + request->body.bytes);
    request->on_event (request->user, HTTP_BODY);
}

static void s_read_body (http_request_t *request)
{
    s_exchange_t *self = (s_exchange_t *) request;
    self->claim.owner = request->owner;
    if (self->message.bytes > HTTP_FREE_BYTES &&
        !http_line_take (http_server_bodies (self->zmq->options.server), &self->claim,
                         self->message.bytes + console_frame_cost (&self->frame))) {
        request->refused = 503;
    }
    s_translate (self, request->refused ? 0 : self->frame.body.bytes, s_write_body, s_tell_body);
}

static void s_abandon (s_exchange_t *self)
{
    http_request_t *request = &self->request;
    request->is_doomed = true;
    atomic_store (&request->is_abandoned, true);
    if (self->answer.status == 0) {
        request->on_event (request->user, HTTP_GONE);
    }
}

static void s_hand_over (s_exchange_t *self)
{
    console_zmq_t *zmq = self->zmq;
    transport_port_t *port = zmq->options.port;
    const bool is_long = self->frame.is_nested && self->frame.body.bytes > CONSOLE_BODY_BYTES_MAX;
    self->request.refused = is_long ? 413 : 0;
    self->request.presence = port->presence (port, &self->message.route);
    if (strcmp (self->request.method, "GET") != 0 && zmq_edge_has_sender_gone (&self->message)) {
        atomic_store (&self->request.is_abandoned, true);
    }
    (void) snprintf (self->request.peer, sizeof self->request.peer, "%s",
                     zmq_edge_sender (&self->message));
    s_set_unowned (self, self->message.bytes + HTTP_FREE_BYTES);
    zmq->options.handler (zmq->options.argument, &self->request);
    if (self->unowned > 0 && self->answer.status == 0 && zmq->unowned > STRANGERS_BYTES) {
        self->is_evicted = true;
        s_abandon (self);
    }
}

static void s_begin (console_zmq_t *zmq, const transport_message_t *message)
{
    static const http_carrier_t carrier = {s_admit, s_read_body, s_answer, .has_streams = false};
    s_exchange_t *self = dt_zalloc (1, sizeof *self);
    self->request.carrier = &carrier;
    self->request.owner.accounts = zmq->options.accounts;
    self->zmq = zmq;
    self->message = *message;
    LIST_INSERT_HEAD (&zmq->exchanges, self, link);
    const msgpack_slice_t frame = {message->data, message->bytes};
    service_problem_t problem;
    if (console_frame_read (&self->frame, frame, &self->request, &problem)) {
        s_hand_over (self);
        return;
    }
    if (!console_frame_refuse_native (frame, &self->reply)) {
        s_set_error (self, DT_INVALID, problem.text);
        s_write_reply (self);
    }
    s_send (self);
}

// A message of too many frames comes without a body, and is answered as an empty one.
static void s_receive (void *argument)
{
    console_zmq_t *self = argument;
    transport_port_t *port = self->options.port;
    self->is_due = false;
    for (int i = 0; i < TURN_REQUESTS && !self->stops; i++) {
        transport_message_t message = {0};
        const int rc = port->receive (port, &message);
        if (rc != 0 && rc != DT_ERR_MALFORMED) {
            return;
        }
        if (rc == 0 && message.bytes == 0 && !message.delimiter) {
            transport_message_release (&message); // ZMQ_PROBE_ROUTER, perhaps through a proxy.
        } else if (message.route.bytes > 0) {
            s_begin (self, &message);
        }
        if (message.bytes > HTTP_FREE_BYTES && http_loop_is_late (self->loop)) {
            break;
        }
    }
    s_make_due (self);
}

// --- the socket ----------------------------------------------------------------------------------

static void s_on_ready (tcp_source_t *source, uint32_t events)
{
    (void) events;
    s_make_due ((console_zmq_t *) source);
}

static void s_start (void *argument)
{
    console_zmq_t *self = argument;
    transport_port_t *port = self->options.port;
    int rc = zmq_getsockopt (port->poll_socket (port, 0), ZMQ_FD, &self->source.fd,
                             &(size_t){sizeof self->source.fd});
    dt_assert (rc == 0);
    rc = tcp_loop_watch (http_loop_events (self->loop), &self->source, EPOLLIN | EPOLLET);
    dt_assert (rc == 0);
    s_make_due (self);
}

console_zmq_t *console_zmq_start (const console_zmq_options_t *options)
{
    console_zmq_t *self = dt_zalloc (1, sizeof *self);
    self->source.on_ready = s_on_ready;
    self->options = *options;
    self->loop = http_server_loop (options->server);
    sem_init (&self->stopped, 0, 0);
    http_loop_call (self->loop, s_start, self);
    return self;
}

static void s_show (void *argument)
{
    console_zmq_t *self = argument;
    self->options.port->show (self->options.port, self->pair);
    s_make_due (self);
}

void console_zmq_show (console_zmq_t *self, const curve_pair_t *pair)
{
    self->pair = pair;
    http_loop_call (self->loop, s_show, self);
}

static void s_stop (void *argument)
{
    console_zmq_t *self = argument;
    self->stops = true;
    s_exchange_t *exchange = LIST_FIRST (&self->exchanges);
    if (!exchange) { // Otherwise the last one does this.
        sem_post (&self->stopped);
    }
    for (; exchange; exchange = LIST_NEXT (exchange, link)) {
        s_abandon (exchange);
    }
}

void console_zmq_stop (console_zmq_t *self)
{
    if (self) {
        http_loop_call (self->loop, s_stop, self);
        while (sem_wait (&self->stopped) != 0) {
        }
    }
}

void console_zmq_destroy (console_zmq_t **self_p)
{
    if (*self_p) {
        dt_assert (LIST_EMPTY (&(*self_p)->exchanges));
        sem_destroy (&(*self_p)->stopped);
        free (*self_p);
        *self_p = NULL;
    }
}
