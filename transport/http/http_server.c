#include "transport/http/http_server.h"

#include <microhttpd.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/tcp/tcp_listen.h"

enum {
    STACK_BYTES = 512 * 1024,
    ANSWERS_BYTES_MAX = 64 * 1024 * 1024,
    SHORT_ANSWER_BYTES = 64 * 1024, // It is sent whatever else is waiting.
    PIECE_BYTES = 32 * 1024,
    BODIES_MAX = 16, // of the longest that may be there at the same time
    LOOK_MS = 200,   // between looks whether who hears a stream is still there
};

struct http_server {
    http_options_t options;
    char address[TCP_ADDRESS_BYTES];
    struct MHD_Daemon *daemon;
    http_tls_pair_t *first_pair; // The library keeps pointers to its text. NULL without TLS.
    atomic_bool stops;
    atomic_size_t bodies;  // bytes of all that are on their way in or being dealt with
    atomic_size_t answers; // Bytes of the long answers that have not been sent yet.
};

// An answer that goes on.
typedef struct {
    http_server_t *server;
    struct MHD_Connection *connection;
    http_stream_fn *next;
    void (*end) (void *argument);
    void *argument;
    dt_buffer_t piece;
    size_t sent;    // of the piece
    bool last;      // there is none after it
    size_t counted; // What the piece counts towards the limit for answers.
} s_stream_t;

// --- what handlers see ---------------------------------------------------------------------------

const char *http_request_header (const http_request_t *self, const char *name)
{
    return MHD_lookup_connection_value (self->connection, MHD_HEADER_KIND, name);
}

bool http_request_parameter (const http_request_t *self, const char *name, const char **value)
{
    const char *found = NULL;
    bool there = MHD_lookup_connection_value_n (self->connection, MHD_GET_ARGUMENT_KIND, name,
                                                strlen (name), &found, NULL) == MHD_YES;
    if (value) {
        *value = found ? found : "";
    }
    return there;
}

typedef struct {
    const char *name;
    char terminator; // It follows each value.
    dt_buffer_t *values;
} s_collection_t;

static enum MHD_Result s_collect (void *argument, enum MHD_ValueKind kind, const char *key,
                                  const char *value)
{
    s_collection_t *collection = argument;
    if ((kind == MHD_HEADER_KIND ? strcasecmp : strcmp) (key, collection->name) == 0) {
        dt_buffer_printf (collection->values, "%s%c", value ? value : "", collection->terminator);
    }
    return MHD_YES;
}

const char *http_request_header_list (const http_request_t *self, const char *name,
                                      dt_buffer_t *list)
{
    s_collection_t collection = {.name = name, .terminator = ',', .values = list};
    (void) MHD_get_connection_values (self->connection, MHD_HEADER_KIND, s_collect, &collection);
    if (list->bytes == 0) {
        return NULL;
    }
    list->data[list->bytes - 1] = 0;
    return (const char *) list->data;
}

void http_request_parameter_values (const http_request_t *self, const char *name,
                                    dt_buffer_t *values)
{
    s_collection_t collection = {.name = name, .values = values};
    (void) MHD_get_connection_values (self->connection, MHD_GET_ARGUMENT_KIND, s_collect,
                                      &collection);
}

typedef struct {
    const char *const *names;
    const char *foreign;
} s_search_t;

static enum MHD_Result s_look_at_name (void *argument, enum MHD_ValueKind kind, const char *key,
                                       const char *value)
{
    s_search_t *search = argument;
    (void) kind;
    (void) value;
    for (const char *const *name = search->names; *name; name++) {
        if (strcmp (*name, key) == 0) {
            return MHD_YES;
        }
    }
    search->foreign = key;
    return MHD_NO;
}

const char *http_request_foreign (const http_request_t *self, const char *const *names)
{
    s_search_t search = {.names = names};
    (void) MHD_get_connection_values (self->connection, MHD_GET_ARGUMENT_KIND, s_look_at_name,
                                      &search);
    return search.foreign;
}

void http_answer_header (http_answer_t *self, const char *name, const char *value)
{
    dt_buffer_append (&self->headers, name, strlen (name) + 1);
    for (; *value; value++) {
        dt_buffer_append (&self->headers, value, *value >= ' ' && *value <= '~');
    }
    dt_buffer_append (&self->headers, "", 1);
}

// --- streams -------------------------------------------------------------------------------------

static bool s_is_left (struct MHD_Connection *connection)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info (connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    struct pollfd peer = {.fd = info->connect_fd, .events = POLLRDHUP};
    return poll (&peer, 1, 0) == 1 && (peer.revents & (POLLRDHUP | POLLHUP | POLLERR));
}

bool http_request_is_abandoned (const http_request_t *self)
{
    return atomic_load (&self->server->stops) || s_is_left (self->connection);
}

bool http_request_has_space (const http_request_t *self, size_t bytes)
{
    return bytes <= SHORT_ANSWER_BYTES ||
           atomic_load (&self->server->answers) + bytes <= ANSWERS_BYTES_MAX;
}

static void s_drop_piece (s_stream_t *self)
{
    atomic_fetch_sub (&self->server->answers, self->counted);
    dt_buffer_deinit (&self->piece);
    self->counted = self->sent = 0;
}

static void s_take_piece (s_stream_t *self)
{
    s_drop_piece (self);
    self->last = !self->next (self->argument, LOOK_MS, &self->piece);
    if (self->piece.bytes <= SHORT_ANSWER_BYTES) {
        return;
    }
    self->counted = self->piece.bytes;
    const size_t before = atomic_fetch_add (&self->server->answers, self->counted);
    if (before > 0 && before + self->counted > ANSWERS_BYTES_MAX) {
        s_drop_piece (self);
        self->last = true;
    }
}

static ssize_t s_read_stream (void *argument, uint64_t position, char *place, size_t room)
{
    s_stream_t *self = argument;
    (void) position;
    while (self->sent == self->piece.bytes) {
        if (self->last || atomic_load (&self->server->stops) || s_is_left (self->connection)) {
            return MHD_CONTENT_READER_END_OF_STREAM;
        }
        s_take_piece (self);
    }
    size_t left = self->piece.bytes - self->sent;
    size_t bytes = left < room ? left : room;
    memcpy (place, self->piece.data + self->sent, bytes);
    self->sent += bytes;
    return (ssize_t) bytes;
}

static void s_end_stream (void *argument)
{
    s_stream_t *self = argument;
    self->end (self->argument);
    s_drop_piece (self);
    free (self);
}

// --- answers -------------------------------------------------------------------------------------

static struct MHD_Response *s_respond (http_server_t *self, struct MHD_Connection *connection,
                                       http_answer_t *answer)
{
    if (answer->stream) {
        s_stream_t *stream = dt_zalloc (1, sizeof *stream);
        *stream = (s_stream_t){.server = self,
                               .connection = connection,
                               .next = answer->stream,
                               .end = answer->stream_end,
                               .argument = answer->stream_argument,
                               .piece = answer->body};
        return MHD_create_response_from_callback (MHD_SIZE_UNKNOWN, PIECE_BYTES, s_read_stream,
                                                  stream, s_end_stream);
    }
    size_t bytes;
    uint8_t *body = dt_buffer_detach (&answer->body, &bytes);
    return MHD_create_response_from_buffer (bytes, body, MHD_RESPMEM_MUST_FREE);
}

// Send an answer and free what it holds.
static enum MHD_Result s_send (http_server_t *self, struct MHD_Connection *connection,
                               http_answer_t *answer)
{
    struct MHD_Response *response = s_respond (self, connection, answer);
    enum MHD_Result sent = MHD_NO;
    if (response) {
        const char *end = (char *) answer->headers.data + answer->headers.bytes;
        for (const char *name = end - answer->headers.bytes; name < end;) {
            const char *value = name + strlen (name) + 1;
            (void) MHD_add_response_header (response, name, value);
            name = value + strlen (value) + 1;
        }
        if (answer->type) {
            (void) MHD_add_response_header (response, MHD_HTTP_HEADER_CONTENT_TYPE, answer->type);
        }
        sent = MHD_queue_response (connection, (unsigned) answer->status, response);
        MHD_destroy_response (response);
    }
    dt_buffer_deinit (&answer->headers);
    return sent;
}

// Count an answer until its request ends, or replace it. The answer to a write is never replaced,
// because the write has happened.
static void s_limit_answer (http_server_t *self, http_request_t *request, http_answer_t *answer)
{
    const size_t bytes = answer->body.bytes;
    if (bytes <= SHORT_ANSWER_BYTES || answer->stream) {
        return;
    }
    const size_t before = atomic_fetch_add (&self->answers, bytes);
    if (before == 0 || before + bytes <= ANSWERS_BYTES_MAX ||
        strcmp (request->method, "GET") != 0) {
        request->answer_bytes = bytes;
        return;
    }
    atomic_fetch_sub (&self->answers, bytes);
    dt_buffer_deinit (&answer->body);
    dt_buffer_deinit (&answer->headers);
    *answer = (http_answer_t){.status = 503, .type = "text/plain; charset=utf-8"};
    http_answer_header (answer, "Retry-After", "1");
    dt_buffer_printf (&answer->body, "answers that clients have not read have reached the limit of "
                                     "64 MiB; try again\n");
}

static enum MHD_Result s_answer (http_server_t *self, struct MHD_Connection *connection,
                                 http_request_t *request)
{
    http_answer_t answer = {.status = 500};
    request->server = self;
    self->options.handler (self->options.argument, request, &answer);
    s_limit_answer (self, request, &answer);
    if (request->malformed) { // The line may have said where the request ends.
        http_answer_header (&answer, "Connection", "close");
    }
    return s_send (self, connection, &answer);
}

// --- requests ------------------------------------------------------------------------------------

// What is asked of a proxy names the host, too: http://HOST/PATH.
static const char *s_skip_host (const char *target)
{
    if (strncmp (target, "http://", 7) == 0 || strncmp (target, "https://", 8) == 0) {
        const char *slash = strchr (strchr (target, '/') + 2, '/');
        return slash ? slash : "/";
    }
    return target;
}

// Note a header line that the library has accepted although RFC 9112 (sections 2.2 and 5) does not.
static enum MHD_Result s_check_header (void *argument, enum MHD_ValueKind kind, const char *name,
                                       const char *value)
{
    static const char token[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                "!#$%&'*+-.^_`|~";
    http_request_t *request = argument;
    (void) kind;
    // libmicrohttpd 0.9.75 appends a continuation line to a copy of the name, not to the value. The
    // result may be a valid name ("If-None-Match*"), but the copy lies after the value in memory.
    // From version 1.0 on the library joins such lines correctly.
    if (MHD_VERSION < 0x01000000 && value && (uintptr_t) value < (uintptr_t) name) {
        request->malformed = "a header continues on the next line; write each header on one line";
    } else if (!*name || name[strspn (name, token)]) {
        request->malformed = "a header name contains a space, a tab or another character that is "
                             "not allowed; write \"Name: value\" with nothing before the colon";
    } else if (value && strchr (value, '\r')) {
        request->malformed = "a header value contains a carriage return; end each line with CR LF";
    }
    return request->malformed ? MHD_NO : MHD_YES;
}

static http_request_t *s_begin (struct MHD_Connection *connection, const char *method,
                                const char *target)
{
    http_request_t *request = dt_zalloc (1, sizeof *request);
    *request = (http_request_t){
        .method = method, .target = s_skip_host (target), .connection = connection};
    (void) MHD_get_connection_values (connection, MHD_HEADER_KIND, s_check_header, request);
    return request;
}

static void s_take_body (http_server_t *self, http_request_t *request, const char *data,
                         size_t bytes)
{
    size_t most = self->options.body_bytes_max;
    if (request->refused) {
        return; // the rest is read, so that the answer is heard
    }
    if (request->body.bytes + bytes > most) {
        request->refused = 413;
    } else if (atomic_load (&self->bodies) + bytes > BODIES_MAX * most) {
        request->refused = 503;
    } else {
        atomic_fetch_add (&self->bodies, bytes);
        dt_buffer_append (&request->body, data, bytes);
    }
}

// The library calls this once the head is there, again for each part of the body, and at the end.
static enum MHD_Result s_on_request (void *argument, struct MHD_Connection *connection,
                                     const char *target, const char *method, const char *version,
                                     const char *data, size_t *bytes, void **context)
{
    http_server_t *self = argument;
    http_request_t *request = *context;
    (void) version;
    if (!request) {
        *context = s_begin (connection, method, target);
        return MHD_YES;
    }
    if (*bytes > 0) {
        s_take_body (self, request, data, *bytes);
        *bytes = 0;
        return MHD_YES;
    }
    return s_answer (self, connection, request);
}

static void s_on_end (void *argument, struct MHD_Connection *connection, void **context,
                      enum MHD_RequestTerminationCode how)
{
    http_server_t *self = argument;
    http_request_t *request = *context;
    (void) connection;
    (void) how;
    if (request) {
        atomic_fetch_sub (&self->bodies, request->body.bytes);
        atomic_fetch_sub (&self->answers, request->answer_bytes);
        dt_buffer_deinit (&request->body);
        free (request);
        *context = NULL;
    }
}

// Leave percent signs as they are.
static size_t s_keep_escapes (void *argument, struct MHD_Connection *connection, char *text)
{
    (void) argument;
    (void) connection;
    return strlen (text);
}

// --- the server ----------------------------------------------------------------------------------

// The library loads its certificate only once, so each connection is given the current one. It calls
// this before the connection's thread starts, and after that thread has ended.
static void s_on_connection (void *argument, struct MHD_Connection *connection, void **context,
                             enum MHD_ConnectionNotificationCode event)
{
    const http_server_t *self = argument;
    if (event == MHD_CONNECTION_NOTIFY_STARTED) {
        *context = http_tls_acquire (self->options.tls);
        http_tls_present (
            *context,
            MHD_get_connection_info (connection, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session);
    } else {
        http_tls_release (*context);
    }
}

int http_server_start (http_server_t **self_p, const http_options_t *options, const dt_env_t *env)
{
    http_server_t *self = dt_zalloc (1, sizeof *self);
    self->options = *options;
    int listener;
    int rc = tcp_listen (env, options->what, options->endpoint, 128, &listener, self->address);
    if (rc != 0) {
        free (self);
        return rc;
    }
    // poll, since a node has more files than select can name.
    unsigned flags = MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC |
                     (options->patient ? MHD_USE_THREAD_PER_CONNECTION : 0);
    struct MHD_OptionItem tls[5] = {{MHD_OPTION_END, 0, NULL}};
    if (options->tls) {
        static char versions[] = "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1";
        flags |= MHD_USE_TLS;
        self->first_pair = http_tls_acquire (options->tls);
        tls[0] = (struct MHD_OptionItem){MHD_OPTION_HTTPS_MEM_CERT, 0,
                                         (void *) http_tls_certificate (self->first_pair)};
        tls[1] = (struct MHD_OptionItem){MHD_OPTION_HTTPS_MEM_KEY, 0,
                                         (void *) http_tls_key (self->first_pair)};
        tls[2] = (struct MHD_OptionItem){MHD_OPTION_HTTPS_PRIORITIES, 0, versions};
        tls[3] =
            (struct MHD_OptionItem){MHD_OPTION_NOTIFY_CONNECTION, (intptr_t) s_on_connection, self};
    }
    self->daemon = MHD_start_daemon (
        flags, 0, NULL, NULL, s_on_request, self, MHD_OPTION_LISTEN_SOCKET, listener,
        MHD_OPTION_CONNECTION_LIMIT, options->connections_max, MHD_OPTION_CONNECTION_TIMEOUT,
        options->silence_s, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
        2 * options->head_bytes_max, // half of it is for what comes in
        MHD_OPTION_THREAD_STACK_SIZE, (size_t) STACK_BYTES, MHD_OPTION_NOTIFY_COMPLETED, s_on_end,
        self, MHD_OPTION_UNESCAPE_CALLBACK, s_keep_escapes, NULL, MHD_OPTION_ARRAY, tls,
        MHD_OPTION_END);
    dt_assert (self->daemon); // as threads of the node itself, which cannot be missing either
    *self_p = self;
    return 0;
}

const char *http_server_address (const http_server_t *self)
{
    return self->address;
}

void http_server_stop (http_server_t **self_p)
{
    http_server_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        atomic_store (&self->stops, true);
        MHD_stop_daemon (self->daemon);
        http_tls_release (self->first_pair);
        free (self);
    }
}
