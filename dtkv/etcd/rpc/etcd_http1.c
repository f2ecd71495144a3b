// A session of HTTP/1.1: one request after the other, each a call.
//
//     HEAD --head is complete--> BODY --all of it came--> DONE --answer is sent--> HEAD
//
// http-parser gets a head, and each line of a chunked body, only when it is complete. Incomplete
// lines and pipelined requests wait in `in`.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/rpc/etcd_grpc.h"
#include "dtkv/etcd/rpc/etcd_session.h"
#include "dtkv/etcd/rpc/etcd_web.h"

enum {
    IDLE_MS = 3 * 60 * 1000,
    LINE_BYTES_MAX = 1024,               // of a chunk's first line, and of trailers
    AHEAD_BYTES_MAX = 256 * 1024,        // of further requests while one is answered
    FRAME_BYTES = 20,                    // a chunk's first line and its end, at most
    UNREAD_BYTES_MAX = 64 * 1024 * 1024, // of a body that nobody wants: more, and it ends here
};

typedef enum { STATE_HEAD, STATE_BODY, STATE_DONE } s_state_t;

typedef struct {
    etcd_session_t session; // first
    etcd_call_t call;
    s_state_t state;
    http_parser parser;
    dt_buffer_t lines; // a copy of what the parser reads, since tabs in it are changed
    dt_buffer_t in;    // what the client sent and nobody has read
    dt_buffer_t head;  // of the answer, and "100 Continue"
    uint64_t left;     // bytes of the body or the chunk that are to come
    bool in_chunk;     // the CRLF that ends a chunk's bytes is still to come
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

static void s_begin (s_http1_t *self, const etcd_http_head_t *head)
{
    s_begin_call (self);
    self->closes = head->closes;
    self->old = head->old;
    self->session.outlasts_input = head->only_reads;
    self->parser.data = self;
    self->left = head->length;
    self->call.token = head->token.data ? strndup (head->token.data, head->token.bytes) : NULL;
    etcd_web_begin (&self->call, head->verb, head->path, head->query, head->of_page);
    int64_t limit_ms =
        head->limit.data ? etcd_grpc_timeout_ms (head->limit.data, head->limit.bytes) : -1;
    if (limit_ms >= 0 && !self->call.ended) {
        etcd_call_set_limit (&self->call, limit_ms);
    }
    if (head->waits && !self->call.ended) {
        s_add (&self->head, "HTTP/1.1 100 Continue\r\n\r\n");
    }
    // A client that waits sends no body to an answer that it has.
    self->closes =
        self->closes || (head->waits && self->call.ended) || self->left > UNREAD_BYTES_MAX;
    self->state = STATE_BODY;
    if (!head->chunked && self->left == 0 && !s_is_given_up (self)) {
        s_hear_end (self);
    }
}

static int s_on_chunk (http_parser *parser)
{
    s_http1_t *self = parser->data;
    self->left = parser->content_length;
    self->in_chunk = self->left > 0;
    return 0;
}

static int s_on_body (http_parser *parser, const char *data, size_t bytes)
{
    s_http1_t *self = parser->data;
    etcd_call_receive (&self->call, (const uint8_t *) data, bytes);
    return 0;
}

static int s_on_end (http_parser *parser)
{
    s_hear_end (parser->data);
    return 0;
}

static const http_parser_settings s_body_settings = {
    .on_chunk_header = s_on_chunk, .on_body = s_on_body, .on_message_complete = s_on_end};

static char *s_copy_lines (s_http1_t *self, const uint8_t *data, size_t bytes)
{
    dt_buffer_clear (&self->lines);
    dt_buffer_append (&self->lines, data, bytes);
    dt_buffer_append (&self->lines, "", 1);
    return (char *) self->lines.data;
}

// The length of a head, whose lines may end in CRLF or in LF; 0: it is not complete.
static size_t s_head_bytes (const uint8_t *data, size_t bytes, bool *has_bare_feed)
{
    const uint8_t *line = data;
    for (const uint8_t *feed; (feed = memchr (line, '\n', bytes - (size_t) (line - data)));) {
        const bool has_return = feed > line && feed[-1] == '\r';
        *has_bare_feed = *has_bare_feed || !has_return;
        if (feed - has_return == line) {
            return (size_t) (feed - data) + 1;
        }
        line = feed + 1;
    }
    return 0;
}

// Probes written with echo and nc end their lines in LF alone. A proxy may split such lines in another
// way, so they are taken only from a request that changes nothing and is the last of its connection.
static int s_read_loose_head (s_http1_t *self, etcd_http_head_t *head, const uint8_t *data,
                              size_t bytes)
{
    dt_buffer_t *lines = &self->lines;
    dt_buffer_clear (lines);
    for (size_t i = 0; i < bytes; i++) {
        if (data[i] == '\n' && (i == 0 || data[i - 1] != '\r')) {
            dt_buffer_append (lines, "\r", 1);
        }
        dt_buffer_append (lines, data + i, 1);
    }
    dt_buffer_append (lines, "", 1);
    int status = etcd_http_head_read (head, &self->parser, (char *) lines->data, lines->bytes - 1);
    head->closes = true;
    return status != 0 || head->only_reads ? status : 400;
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
    bool has_bare_feed = false;
    size_t length = s_head_bytes (data, bytes, &has_bare_feed);
    if (length == 0 && bytes < ETCD_HTTP_HEAD_BYTES_MAX) {
        return 0;
    }
    etcd_http_head_t head;
    int status = length == 0 || length > ETCD_HTTP_HEAD_BYTES_MAX ? 431
                 : has_bare_feed ? s_read_loose_head (self, &head, data, length)
                                 : etcd_http_head_read (&head, &self->parser,
                                                        s_copy_lines (self, data, length), length);
    if (status != 0) {
        s_fail (self, status);
        return bytes;
    }
    s_begin (self, &head);
    return length;
}

static size_t s_read_body (s_http1_t *self, const uint8_t *data, size_t bytes)
{
    size_t part = bytes < self->left ? bytes : (size_t) self->left;
    self->left -= part;
    if (http_parser_execute (&self->parser, &s_body_settings, (const char *) data, part) != part) {
        s_fail (self, 400);
    }
    return part;
}

// The library skips the two bytes after a chunk unseen. In a chunk size it reads bytes above 127 as
// the digit 0, and ignores whatever follows a space.
static bool s_is_plausible (const s_http1_t *self, const char *line)
{
    if (self->in_chunk || (self->parser.flags & F_TRAILING)) {
        return !self->in_chunk || *line == '\r';
    }
    line += strspn (line, "0123456789abcdefABCDEF");
    line += strspn (line, " \t");
    return *line == ';' || *line == '\r';
}

// A line of a chunked body: a chunk's size, a chunk's end, or a trailer.
static size_t s_read_line (s_http1_t *self, const uint8_t *data, size_t bytes)
{
    const uint8_t *end = memchr (data, '\n', bytes);
    if (!end && bytes < LINE_BYTES_MAX) {
        return 0;
    }
    size_t length = end ? (size_t) (end - data) + 1 : 0;
    char *line = s_copy_lines (self, data, length);
    bool plausible = end && s_is_plausible (self, line);
    self->in_chunk = false;
    if (!plausible || !etcd_http_parse_lines (&self->parser, &s_body_settings, line, length)) {
        s_fail (self, 400);
        return bytes;
    }
    return length;
}

static size_t s_read (s_http1_t *self, const uint8_t *data, size_t bytes)
{
    if (self->state != STATE_BODY) {
        return self->state == STATE_HEAD ? s_read_head (self, data, bytes) : 0;
    }
    if (s_is_given_up (self)) {
        return 0;
    }
    return self->left > 0 ? s_read_body (self, data, bytes) : s_read_line (self, data, bytes);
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
