// A session of HTTP/1.1: one request after the other, each a call.
//
//     HEAD --head is complete--> BODY --all of it came--> DONE --answer is sent--> HEAD
//
// Incomplete lines and pipelined requests wait in `in`.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/rpc/etcd_grpc.h"
#include "dtkv/etcd/rpc/etcd_session.h"
#include "dtkv/etcd/rpc/etcd_web.h"
#include "transport/http/http_reader.h"

enum {
    IDLE_MS = 3 * 60 * 1000,
    HEAD_BYTES_MAX = 32 * 1024,
    AHEAD_BYTES_MAX = 256 * 1024,        // of further requests while one is answered
    FRAME_BYTES = 20,                    // a chunk's first line and its end, at most
    UNREAD_BYTES_MAX = 64 * 1024 * 1024, // of a body that nobody wants: more, and it ends here
};

typedef enum { STATE_HEAD, STATE_BODY, STATE_DONE } s_state_t;

typedef struct {
    etcd_session_t session; // first
    etcd_call_t call;
    s_state_t state;
    http_reader_t reader;
    dt_buffer_t lines; // a copy of what the reader gets, since tabs in it are changed
    dt_buffer_t in;    // what the client sent and nobody has read
    dt_buffer_t head;  // of the answer, and "100 Continue"
    bool old;          // HTTP/1.0
    bool busy;         // there is a call
    bool begun;        // its answer has a head
    bool streams;      // its answer is chunked, or ends with the connection
    bool finished;     // all of its answer is in `out`
    size_t framed;     // bytes of `out` that are chunks already
    bool closes;       // the connection ends with this answer
} s_http1_t;

static s_http1_t *s_cast (etcd_session_t *session)
{
    return (s_http1_t *) session;
}

// --- answers -------------------------------------------------------------------------------------

static void s_add (dt_buffer_t *head, const char *text)
{
    dt_buffer_append (head, text, strlen (text));
}

// Fixed texts are appended, not formatted: formatting them costs a tenth of a small request.
static void s_write_head (s_http1_t *self)
{
    const etcd_call_t *call = &self->call;
    dt_buffer_t *head = &self->head;
    int status = call->status ? call->status : 200;
    char line[64];
    snprintf (line, sizeof line, "HTTP/1.1 %d ", status);
    s_add (head, line);
    s_add (head, http_status_str (status));
    s_add (head, "\r\nContent-Type: ");
    s_add (head, call->form->type);
    self->streams = !call->ended;
    if (!self->streams) {
        snprintf (line, sizeof line, "\r\nContent-Length: %zu", call->out.bytes);
        s_add (head, line);
    } else if (self->old) { // the end of the connection is the end of the answer
        self->closes = true;
    } else {
        s_add (head, "\r\nTransfer-Encoding: chunked");
    }
    // A client of HTTP/1.0 waits for the connection to end unless it is told that it stays open.
    if (self->closes || self->old) {
        s_add (head, self->closes ? "\r\nConnection: close" : "\r\nConnection: keep-alive");
    }
    s_add (head, "\r\n\r\n");
}

// Make one chunk of what has come into `out` since the last one: APISIX reads a chunk as a line.
static void s_frame (s_http1_t *self)
{
    dt_buffer_t *out = &self->call.out;
    size_t from = self->call.taken + self->framed;
    size_t bytes = out->bytes - from;
    if (bytes > 0) {
        char line[FRAME_BYTES];
        size_t length = (size_t) snprintf (line, sizeof line, "%zx\r\n", bytes);
        dt_buffer_reserve (out, length + 2);
        memmove (out->data + from + length, out->data + from, bytes);
        memcpy (out->data + from, line, length);
        out->bytes += length;
        dt_buffer_append (out, "\r\n", 2);
    }
    if (self->call.ended) {
        dt_buffer_append (out, "0\r\n\r\n", 5);
    }
    self->framed = out->bytes - self->call.taken;
}

static void s_send (etcd_call_t *call)
{
    s_http1_t *self = (s_http1_t *) ((char *) call - offsetof (s_http1_t, call));
    if (!self->begun) {
        self->begun = true;
        s_write_head (self);
    }
    if (call->head_only) {
        etcd_call_take (call, etcd_call_waiting (call));
    }
    if (self->streams && !self->old) {
        s_frame (self);
    }
    self->finished = call->ended;
    self->session.on_more (self->session.owner);
}

// --- requests ------------------------------------------------------------------------------------

static void s_begin_call (s_http1_t *self)
{
    etcd_call_init (&self->call, &self->session.link, s_send);
    self->busy = true;
    self->begun = self->streams = self->finished = false;
    self->framed = 0;
}

// What cannot be understood is answered, and then nothing can be read any more.
static void s_fail (s_http1_t *self, int status)
{
    self->closes = true;
    self->state = STATE_DONE;
    if (!self->busy) {
        s_begin_call (self);
        etcd_web_fail (&self->call, status);
    } else {
        etcd_call_refuse (&self->call, ETCD_INVALID_ARGUMENT, "%s", http_status_str (status));
    }
}

static bool s_is_given_up (const s_http1_t *self)
{
    return self->session.is_abandoned && !self->session.outlasts_input;
}

static void s_hear_end (s_http1_t *self)
{
    self->state = STATE_DONE;
    etcd_call_receive_end (&self->call);
}

// What the gateway needs from the headers. The texts belong to the reader.
typedef struct {
    const char *token, *limit; // Authorization and Grpc-Timeout; NULL: none.
    bool of_page;              // A page in a browser has sent the request.
    bool has_connection;       // There is a Connection header.
    bool expects_other;        // An Expect header asks for something other than "100-continue".
} s_headers_t;

static const char *s_after (const char *text)
{
    return text + strlen (text) + 1;
}

static s_headers_t s_find_headers (const dt_buffer_t *texts)
{
    s_headers_t found = {};
    for (size_t at = 0; at < texts->bytes;) {
        const char *name = (const char *) texts->data + at, *value = s_after (name);
        at += (size_t) (s_after (value) - name);
        if (strcasecmp (name, "Authorization") == 0) {
            found.token = value;
        } else if (strcasecmp (name, "Grpc-Timeout") == 0) {
            found.limit = value;
        } else if (strcasecmp (name, "Expect") == 0) {
            found.expects_other |= *value && strcasecmp (value, "100-continue") != 0;
        }
        found.of_page |= strcasecmp (name, "Origin") == 0;
        found.has_connection |= strcasecmp (name, "Connection") == 0;
    }
    return found;
}

static bool s_is_method (const char *verb)
{
    for (enum http_method method = HTTP_DELETE; method <= HTTP_SOURCE; method++) {
        if (strcmp (verb, http_method_str (method)) == 0) {
            return true;
        }
    }
    return false;
}

static etcd_http_text_t s_text (const char *text)
{
    return (etcd_http_text_t){text, strlen (text)};
}

// Begin the call for the head that the reader has. Returns 0, or the status that refuses it.
static int s_begin (s_http1_t *self, bool has_bare_feed)
{
    const http_reader_t *reader = &self->reader;
    const s_headers_t headers = s_find_headers (&reader->headers);
    const char *verb = (const char *) reader->line.data, *path = s_after (verb);
    const bool only_reads =
        reader->is_done && (strcmp (verb, "GET") == 0 || strcmp (verb, "HEAD") == 0);
    if (reader->is_encoded || headers.expects_other || reader->is_later) {
        return reader->is_encoded ? 501 : headers.expects_other ? 417 : 505;
    }
    // Probes written with echo and nc end their lines in LF alone. A proxy may split such lines in another
    // way, so they are taken only from a request that changes nothing and is the last of its connection.
    if (reader->malformed || !s_is_method (verb) || (has_bare_feed && !only_reads)) {
        return 400;
    }
    s_begin_call (self);
    // http-parser takes Proxy-Connection for Connection, which must not keep HTTP/1.0 open.
    self->closes = reader->closes || has_bare_feed || (reader->is_old && !headers.has_connection);
    self->old = reader->is_old;
    self->session.outlasts_input = only_reads;
    self->call.token = headers.token ? strdup (headers.token) : NULL;
    etcd_web_begin (&self->call, s_text (verb), s_text (path), s_text (s_after (path)),
                    headers.of_page);
    int64_t limit_ms =
        headers.limit ? etcd_grpc_timeout_ms (headers.limit, strlen (headers.limit)) : -1;
    if (limit_ms >= 0 && !self->call.ended) {
        etcd_call_set_limit (&self->call, limit_ms);
    }
    if (reader->expects && !self->call.ended) {
        s_add (&self->head, "HTTP/1.1 100 Continue\r\n\r\n");
    }
    // A client that waits sends no body to an answer that it has.
    self->closes =
        self->closes || (reader->expects && self->call.ended) || reader->left > UNREAD_BYTES_MAX;
    self->state = STATE_BODY;
    if (reader->is_done && !s_is_given_up (self)) {
        s_hear_end (self);
    }
    return 0;
}

// HTTP allows a tab after a length or a chunk size, where http-parser takes only a space.
static const uint8_t *s_without_tabs (s_http1_t *self, const uint8_t *data, size_t bytes)
{
    dt_buffer_clear (&self->lines);
    dt_buffer_append (&self->lines, data, bytes);
    uint8_t *copy = self->lines.data;
    for (uint8_t *tab = copy; (tab = memchr (tab, '\t', bytes - (size_t) (tab - copy)));) {
        *tab = ' ';
    }
    return copy;
}

// Each of these reads from the beginning of `data` and returns how many bytes that were; 0: it needs more.

static size_t s_read_head (s_http1_t *self, const uint8_t *data, size_t bytes)
{
    size_t blank = 0; // empty lines in front of a request are passed over [RFC 9112 2.2]
    while (blank < bytes && (data[blank] == '\r' || data[blank] == '\n')) {
        blank++;
    }
    if (blank > 0) {
        return blank;
    }
    const size_t length = http_reader_head_bytes (data, bytes, 0);
    if (length == 0 && bytes < HEAD_BYTES_MAX) {
        return 0;
    }
    bool has_bare_feed = false;
    for (size_t i = 1; i < length; i++) {
        has_bare_feed |= data[i] == '\n' && data[i - 1] != '\r';
    }
    int status =
        length == 0 || length > HEAD_BYTES_MAX
            ? 431
            : http_reader_head (&self->reader, s_without_tabs (self, data, length), length);
    status = status ? status : s_begin (self, has_bare_feed);
    if (status != 0) {
        s_fail (self, status);
        return bytes;
    }
    return length;
}

// Bytes of the body, or one line of a chunked body: a chunk's size, a chunk's end, or a trailer.
static size_t s_read_body (s_http1_t *self, const uint8_t *data, size_t bytes)
{
    size_t used;
    if (self->reader.left > 0) {
        used = http_reader_body (&self->reader, data, bytes, NULL);
        etcd_call_receive (&self->call, data, used);
    } else {
        const uint8_t *feed = memchr (data, '\n', bytes);
        const size_t length = feed ? (size_t) (feed - data) + 1 : bytes;
        used = http_reader_body (&self->reader, s_without_tabs (self, data, length), length, NULL);
    }
    if (self->reader.malformed) {
        s_fail (self, 400);
        return bytes;
    }
    if (self->reader.is_done) {
        s_hear_end (self);
    }
    return used;
}

static size_t s_read (s_http1_t *self, const uint8_t *data, size_t bytes)
{
    if (self->state != STATE_BODY) {
        return self->state == STATE_HEAD ? s_read_head (self, data, bytes) : 0;
    }
    return s_is_given_up (self) ? 0 : s_read_body (self, data, bytes);
}

// Read on, as far as it goes.
static size_t s_read_all (s_http1_t *self, const uint8_t *data, size_t bytes)
{
    size_t done = 0, part = 1;
    while (done < bytes && part > 0) {
        part = s_read (self, data + done, bytes - done);
        done += part;
    }
    return done;
}

// --- the session ---------------------------------------------------------------------------------

static bool s_take (etcd_session_t *session, const uint8_t *data, size_t bytes)
{
    s_http1_t *self = s_cast (session);
    dt_buffer_t *in = &self->in;
    if (in->bytes == 0) { // mostly a request comes whole, and is read where it is
        size_t done = s_read_all (self, data, bytes);
        data += done;
        bytes -= done;
    }
    dt_buffer_append (in, data, bytes);
    if (in->bytes > 0) {
        size_t done = s_read_all (self, in->data, in->bytes);
        in->bytes -= done;
        memmove (in->data, in->data + done, in->bytes);
    }
    return in->bytes <= AHEAD_BYTES_MAX;
}

// The answer is sent, and the request was read: the next one has its turn.
static void s_next (s_http1_t *self)
{
    etcd_call_deinit (&self->call);
    http_reader_deinit (&self->reader);
    self->busy = false;
    self->session.outlasts_input = false;
    self->state = STATE_HEAD;
    if (!self->closes && self->in.bytes > 0) {
        (void) s_take (&self->session, (const uint8_t *) "", 0);
    }
}

static bool s_give (etcd_session_t *session, dt_buffer_t *out, size_t most)
{
    s_http1_t *self = s_cast (session);
    dt_buffer_append (out, self->head.data, self->head.bytes);
    dt_buffer_clear (&self->head);
    size_t waiting = self->busy ? etcd_call_waiting (&self->call) : 0;
    size_t part = out->bytes >= most ? 0 : most - out->bytes;
    part = waiting < part ? waiting : part;
    if (part > 0 && self->begun) {
        dt_buffer_append (out, self->call.out.data + self->call.taken, part);
        self->framed -= part < self->framed ? part : self->framed;
        etcd_call_take (&self->call, part);
        waiting = etcd_call_waiting (&self->call);
    }
    if (self->busy && self->finished && waiting == 0) {
        if (self->closes) {
            return false;
        }
        if (self->state == STATE_DONE) {
            s_next (self);
        }
    }
    return self->busy || !self->closes;
}

static void s_stop (etcd_session_t *session)
{
    s_http1_t *self = s_cast (session);
    self->closes = true;
    if (self->busy) {
        etcd_call_stop (&self->call);
    }
    session->on_more (session->owner);
}

static void s_destroy (etcd_session_t *session)
{
    s_http1_t *self = s_cast (session);
    if (self->busy) {
        etcd_call_deinit (&self->call);
    }
    etcd_link_deinit (&session->link);
    etcd_call_free (&self->call);
    http_reader_deinit (&self->reader);
    dt_buffer_deinit (&self->in);
    dt_buffer_deinit (&self->lines);
    dt_buffer_deinit (&self->head);
    free (self);
}

etcd_session_t *etcd_http1_new (etcd_service_t *service, void (*on_more) (void *owner), void *owner)
{
    static const etcd_session_type_t type = {s_take, s_give, s_stop, s_destroy, IDLE_MS};
    s_http1_t *self = dt_zalloc (1, sizeof *self);
    self->session = (etcd_session_t){
        .type = &type, .link = {.service = service}, .on_more = on_more, .owner = owner};
    return &self->session;
}
