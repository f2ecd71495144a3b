// A session of HTTP/1.1: one request after the other, each a call.
//
//     HEAD --head is complete--> BODY / SIZE --all of it came--> DONE --answer is sent--> HEAD
//
// A chunked body is SIZE (a chunk's first line), BODY (its bytes), LINE (its end), and so on, then
// TRAILERS. What the client sends ahead of its time waits in `in`.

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

typedef enum {
    STATE_HEAD,
    STATE_BODY,
    STATE_SIZE,
    STATE_LINE,
    STATE_TRAILERS,
    STATE_DONE
} s_state_t;

typedef struct {
    etcd_session_t session; // first
    etcd_call_t call;
    s_state_t state;
    dt_buffer_t in;   // what the client sent and nobody has read
    dt_buffer_t head; // of the answer, and "100 Continue"
    uint64_t left;    // bytes of the body or the chunk that are to come
    bool chunked;     // the request's body
    bool old;         // HTTP/1.0
    bool busy;        // there is a call
    bool begun;       // its answer has a head
    bool streams;     // its answer is chunked, or ends with the connection
    bool finished;    // all of its answer is in `out`
    size_t framed;    // bytes of `out` that are chunks already
    bool closes;      // the connection ends with this answer
} s_http1_t;

static s_http1_t *s_cast (etcd_session_t *session)
{
    return (s_http1_t *) session;
}

// --- answers -------------------------------------------------------------------------------------

static void s_write_head (s_http1_t *self)
{
    const etcd_call_t *call = &self->call;
    unsigned status = call->status ? call->status : 200;
    dt_buffer_printf (&self->head, "HTTP/1.1 %u %s\r\nContent-Type: %s\r\n", status,
                      etcd_web_status_text ((int) status), call->form->type);
    self->streams = !call->ended;
    if (!self->streams) {
        dt_buffer_printf (&self->head, "Content-Length: %zu\r\n", call->out.bytes);
    } else if (self->old) { // the end of the connection is the end of the answer
        self->closes = true;
    } else {
        dt_buffer_printf (&self->head, "Transfer-Encoding: chunked\r\n");
    }
    dt_buffer_printf (&self->head, self->closes ? "Connection: close\r\n\r\n" : "\r\n");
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

static const etcd_carrier_t s_carrier = {s_send};

// --- requests ------------------------------------------------------------------------------------

static void s_begin_call (s_http1_t *self)
{
    etcd_call_init (&self->call, &self->session.link, &s_carrier);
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
        etcd_call_refuse (&self->call, ETCD_INVALID_ARGUMENT, "%s", etcd_web_status_text (status));
    }
}

static void s_hear_end (s_http1_t *self)
{
    self->state = STATE_DONE;
    if (!self->call.ended) {
        self->call.form->hear_end (&self->call);
    }
}

static void s_begin (s_http1_t *self, const etcd_http_head_t *head)
{
    s_begin_call (self);
    self->closes = head->closes;
    self->old = head->old;
    self->chunked = head->chunked;
    self->left = head->length;
    self->call.token = head->token.data ? strndup (head->token.data, head->token.bytes) : NULL;
    etcd_web_begin (&self->call, head->verb, head->path, head->of_page);
    int64_t limit_ms =
        head->limit.data ? etcd_grpc_timeout_ms (head->limit.data, head->limit.bytes) : -1;
    if (limit_ms >= 0 && !self->call.ended) {
        etcd_call_set_limit (&self->call, limit_ms);
    }
    if (head->waits && !self->call.ended) {
        dt_buffer_printf (&self->head, "HTTP/1.1 100 Continue\r\n\r\n");
    }
    // A client that waits sends no body to an answer that it has.
    self->closes =
        self->closes || (head->waits && self->call.ended) || self->left > UNREAD_BYTES_MAX;
    self->state = self->chunked ? STATE_SIZE : STATE_BODY;
    if (!self->chunked && self->left == 0) {
        s_hear_end (self);
    }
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
    size_t length = etcd_http_head_find (data, bytes);
    if (length == 0 && bytes < ETCD_HTTP_HEAD_BYTES_MAX) {
        return 0;
    }
    etcd_http_head_t head;
    int status = length == 0 || length > ETCD_HTTP_HEAD_BYTES_MAX
                     ? 431
                     : etcd_http_head_read (&head, (const char *) data, length);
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
    if (!self->call.ended) {
        self->call.form->hear (&self->call, data, part);
    }
    if (self->left == 0 && self->chunked) {
        self->state = STATE_LINE;
    } else if (self->left == 0) {
        s_hear_end (self);
    }
    return part;
}

// The lines around chunks.
static size_t s_read_line (s_http1_t *self, const uint8_t *data, size_t bytes)
{
    const uint8_t *end = memchr (data, '\n', bytes);
    if (!end || end == data || end[-1] != '\r') {
        if (end || bytes >= LINE_BYTES_MAX) {
            s_fail (self, 400);
            return bytes;
        }
        return 0;
    }
    size_t length = (size_t) (end - data) - 1;
    if (self->state == STATE_SIZE) {
        if (!etcd_http_chunk_read ((const char *) data, length, &self->left)) {
            s_fail (self, 400);
            return bytes;
        }
        self->state = self->left > 0 ? STATE_BODY : STATE_TRAILERS;
    } else if (self->state == STATE_LINE) {
        if (length != 0) {
            s_fail (self, 400);
            return bytes;
        }
        self->state = STATE_SIZE;
    } else if (length == 0) {
        s_hear_end (self);
    }
    return length + 2;
}

static size_t s_read (s_http1_t *self, const uint8_t *data, size_t bytes)
{
    switch (self->state) {
    case STATE_HEAD:
        return s_read_head (self, data, bytes);
    case STATE_BODY:
        return s_read_body (self, data, bytes);
    case STATE_DONE:
        return 0;
    default:
        return s_read_line (self, data, bytes);
    }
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
    etcd_call_free (&self->call);
    dt_buffer_deinit (&self->in);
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
