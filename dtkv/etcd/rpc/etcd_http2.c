// A session of HTTP/2, by libnghttp2: it knows frames, windows, priorities and header compression.
// Here streams become calls.

#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/etcd/rpc/etcd_grpc.h"
#include "dtkv/etcd/rpc/etcd_list.h"
#include "dtkv/etcd/rpc/etcd_session.h"
#include "dtkv/etcd/rpc/etcd_web.h"

enum {
    IDLE_MS = 30 * 60 * 1000,
    STREAM_WINDOW_BYTES = 1024 * 1024,      // of requests that nobody has read
    SESSION_WINDOW_BYTES = 8 * 1024 * 1024, // of all streams together
    SPARE_STREAMS_MAX = 64,
    // Streams that a client cancels at once, and then a second. Whoever keeps on above it is cut off.
    // Go's client cancels a stream whenever a caller gives up.
    RESETS_BURST = 20000,
    RESETS_PER_SECOND = 5000,
    PING_PERIOD_MS = 100,
    PING_BYTES = 32 * 1024, // half of HTTP/2's initial window
};

typedef struct s_stream {
    etcd_call_t call; // first: a call is found by it
    struct etcd_http2 *session;
    struct s_stream *next, **at; // among the open ones; `next` also among the spare ones
    int32_t id;
    bool answered; // its answer has begun
} s_stream_t;

// What headers say, until they are complete.
typedef struct {
    dt_buffer_t path;
    int64_t limit_ms; // -1: none
    char *token;      // of gRPC; owned, NULL: none
    char *web_token;  // of the JSON form; the same
    char verb[8];     // of HTTP; cut if it is none of ours
    bool grpc;
    bool has_leader; // or the call is to end
    bool of_page;    // a page in a browser sent it
    bool encoded;    // by something that is not known here
    bool bad_limit;  // there is one that cannot be read
} s_head_t;

typedef struct etcd_http2 {
    etcd_session_t session; // first
    nghttp2_session *frames;
    s_head_t head;
    s_stream_t *open;
    s_stream_t *spare; // with their buffers, for the next ones
    int spare_count;
    dt_buffer_t *out;       // where frames go, during give
    size_t most;            // that it is to have
    int64_t ping_due_ms;    // The next ping waits until this time,
    size_t ping_bytes;      // unless these bytes, sent since the last acknowledgement, are many.
    tcp_timer_t ping_timer; // It runs while a ping waits.
    uint8_t ping[8];        // The data of that ping.
    bool stops;
    bool ends; // the client knows that no call is taken any more
} etcd_http2_t;

static etcd_http2_t *s_cast (etcd_session_t *session)
{
    return (etcd_http2_t *) session;
}

// --- pings ---------------------------------------------------------------------------------------

// Go's gRPC client measures the connection's bandwidth with pings. It sends one whenever it receives
// data and has no ping outstanding. If every ping were acknowledged at once, each small response would
// cost the gateway another read and another write. So a ping waits if it closely follows the last
// acknowledgement. It stops waiting when much is sent, because the client's window must then grow.

// False: the client has sent too many pings without reading the acknowledgements.
static bool s_acknowledge_ping (etcd_http2_t *self)
{
    tcp_timer_stop (&self->ping_timer);
    self->ping_due_ms = tcp_loop_now_ms (self->session.link.service->loop) + PING_PERIOD_MS;
    self->ping_bytes = 0;
    return nghttp2_submit_ping (self->frames, NGHTTP2_FLAG_ACK, self->ping) == 0;
}

static void s_on_ping_due (void *session)
{
    etcd_http2_t *self = session;
    (void) s_acknowledge_ping (self); // A flood ends the connection at its next ping.
    self->session.on_more (self->session.owner);
}

// Only one ping waits at a time. False as for s_acknowledge_ping.
static bool s_take_ping (etcd_http2_t *self, const nghttp2_ping *ping)
{
    if (tcp_timer_runs (&self->ping_timer) && !s_acknowledge_ping (self)) {
        return false;
    }
    memcpy (self->ping, ping->opaque_data, sizeof self->ping);
    tcp_loop_t *loop = self->session.link.service->loop;
    const int64_t delay_ms = self->ping_due_ms - tcp_loop_now_ms (loop);
    if (delay_ms <= 0 || self->ping_bytes >= PING_BYTES) {
        return s_acknowledge_ping (self);
    }
    tcp_timer_start (loop, &self->ping_timer, delay_ms, s_on_ping_due, self);
    return true;
}

// --- answers -------------------------------------------------------------------------------------

static nghttp2_nv s_pair (const char *name, const char *value, uint8_t flags)
{
    return (nghttp2_nv){.name = (uint8_t *) name,
                        .value = (uint8_t *) value,
                        .namelen = strlen (name),
                        .valuelen = strlen (value),
                        .flags = NGHTTP2_NV_FLAG_NO_COPY_NAME | flags};
}

// grpc-status and grpc-message. The library copies what is not static.
static size_t s_trailers (const etcd_call_t *call, nghttp2_nv pairs[2], dt_buffer_t *text)
{
    static const char *const codes[] = {"0", "1",  "2",  "3",  "4",  "5",  "6",  "7", "8",
                                        "9", "10", "11", "12", "13", "14", "15", "16"};
    pairs[0] = s_pair ("grpc-status", codes[call->code], NGHTTP2_NV_FLAG_NO_COPY_VALUE);
    if (!call->text) {
        return 1;
    }
    etcd_grpc_write_text (text, call->text);
    dt_buffer_append (text, "", 1);
    pairs[1] = s_pair ("grpc-message", (const char *) text->data, NGHTTP2_NV_FLAG_NO_INDEX);
    return 2;
}

static void s_submit_trailers (etcd_http2_t *self, const s_stream_t *stream)
{
    nghttp2_nv pairs[2];
    dt_buffer_t text = {0};
    size_t count = s_trailers (&stream->call, pairs, &text);
    int rc = nghttp2_submit_trailer (self->frames, stream->id, pairs, count);
    dt_assert (rc == 0);
    dt_buffer_deinit (&text);
}

// How much of the answer the next frame has.
static ssize_t s_on_read (nghttp2_session *frames, int32_t id, uint8_t *to, size_t length,
                          uint32_t *flags, nghttp2_data_source *source, void *user)
{
    (void) frames;
    (void) id;
    (void) to;
    s_stream_t *stream = source->ptr;
    size_t waiting = etcd_call_waiting (&stream->call);
    if (waiting == 0 && !stream->call.ended) {
        return NGHTTP2_ERR_DEFERRED;
    }
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (waiting > length) {
        return (ssize_t) length;
    }
    if (stream->call.ended) {
        *flags |= NGHTTP2_DATA_FLAG_EOF;
        if (stream->call.form->trailers) {
            *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
            s_submit_trailers (user, stream);
        }
    }
    return (ssize_t) waiting;
}

static int s_on_send_data (nghttp2_session *frames, nghttp2_frame *frame, const uint8_t *head,
                           size_t length, nghttp2_data_source *source, void *user)
{
    (void) frames;
    (void) frame;
    etcd_http2_t *self = user;
    if (self->out->bytes >= self->most) {
        return NGHTTP2_ERR_WOULDBLOCK;
    }
    s_stream_t *stream = source->ptr;
    etcd_call_t *call = &stream->call;
    dt_buffer_append (self->out, head, 9);
    if (length > 0) {
        dt_buffer_append (self->out, call->out.data + call->taken, length);
        etcd_call_take (call, length);
    }
    self->ping_bytes += length;
    if (self->ping_bytes >= PING_BYTES && tcp_timer_runs (&self->ping_timer)) {
        (void) s_acknowledge_ping (self);
    }
    return 0;
}

static void s_submit_answer (etcd_http2_t *self, s_stream_t *stream)
{
    const etcd_call_t *call = &stream->call;
    char status[8];
    snprintf (status, sizeof status, "%u", call->status ? call->status : 200U);
    nghttp2_nv pairs[4] = {s_pair (":status", status, 0),
                           s_pair ("content-type", call->form->type, 0)};
    size_t count = 2;
    nghttp2_data_provider provider = {.source.ptr = stream, .read_callback = s_on_read};
    bool bare = call->ended && etcd_call_waiting (call) == 0;
    dt_buffer_t text = {0};
    if (bare && call->form->trailers) { // one frame has it all
        count += s_trailers (call, pairs + count, &text);
    }
    int rc =
        nghttp2_submit_response (self->frames, stream->id, pairs, count, bare ? NULL : &provider);
    dt_assert (rc == 0);
    dt_buffer_deinit (&text);
}

static void s_send (etcd_call_t *call)
{
    s_stream_t *stream = (s_stream_t *) call;
    etcd_http2_t *self = stream->session;
    if (call->head_only) {
        etcd_call_take (call, etcd_call_waiting (call));
    }
    if (stream->answered) {
        // An error means that its turn comes anyway.
        (void) nghttp2_session_resume_data (self->frames, stream->id);
    } else {
        stream->answered = true;
        s_submit_answer (self, stream);
    }
    self->session.on_more (self->session.owner);
}

// A client that goes on with its request after the answer's end is told to stop.
static int s_on_frame_sent (nghttp2_session *frames, const nghttp2_frame *frame, void *user)
{
    (void) user;
    bool ends = frame->hd.type <= NGHTTP2_HEADERS && frame->hd.flags & NGHTTP2_FLAG_END_STREAM;
    if (ends && nghttp2_session_get_stream_remote_close (frames, frame->hd.stream_id) == 0) {
        (void) nghttp2_submit_rst_stream (frames, NGHTTP2_FLAG_NONE, frame->hd.stream_id,
                                          NGHTTP2_NO_ERROR);
    }
    return 0;
}

// --- requests ------------------------------------------------------------------------------------

static bool s_is (const uint8_t *name, size_t bytes, const char *wanted)
{
    return bytes == strlen (wanted) && memcmp (name, wanted, bytes) == 0;
}

static void s_clear_head (s_head_t *head)
{
    free (head->token);
    free (head->web_token);
    dt_buffer_clear (&head->path);
    *head = (s_head_t){.path = head->path, .limit_ms = -1};
}

static int s_on_begin_headers (nghttp2_session *frames, const nghttp2_frame *frame, void *user)
{
    etcd_http2_t *self = user;
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST) {
        return 0;
    }
    if (etcd_link_is_flooded (&self->session.link)) {
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    }
    s_clear_head (&self->head);
    s_stream_t *stream = self->spare;
    if (stream) {
        self->spare = stream->next;
        self->spare_count--;
    } else {
        stream = dt_zalloc (1, sizeof *stream);
    }
    stream->session = self;
    ETCD_LIST_PUSH (&self->open, stream);
    stream->id = frame->hd.stream_id;
    stream->answered = false;
    etcd_call_init (&stream->call, &self->session.link, s_send);
    nghttp2_session_set_stream_user_data (frames, stream->id, stream);
    return 0;
}

static int s_on_header (nghttp2_session *frames, const nghttp2_frame *frame, const uint8_t *name,
                        size_t name_bytes, const uint8_t *value, size_t bytes, uint8_t flags,
                        void *user)
{
    (void) frames;
    (void) flags;
    s_head_t *head = &((etcd_http2_t *) user)->head;
    const char *text = (const char *) value;
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST) {
        return 0; // trailers of a request
    }
    switch (name_bytes) { // most headers are none of these
    case 5:
        if (s_is (name, name_bytes, ":path") && head->path.bytes == 0) {
            dt_buffer_append (&head->path, value, bytes);
        } else if (s_is (name, name_bytes, "token") && !head->token) {
            head->token = strndup (text, bytes);
        }
        break;
    case 6:
        head->of_page = head->of_page || s_is (name, name_bytes, "origin");
        break;
    case 7:
        if (s_is (name, name_bytes, ":method")) {
            snprintf (head->verb, sizeof head->verb, "%.*s", (int) (bytes < 8 ? bytes : 8), text);
        }
        break;
    case 9:
        head->has_leader = head->has_leader ||
                           (s_is (name, name_bytes, "hasleader") && s_is (value, bytes, "true"));
        break;
    case 12:
        if (s_is (name, name_bytes, "content-type")) {
            head->grpc = etcd_grpc_is_type (text, bytes);
        } else if (s_is (name, name_bytes, "grpc-timeout")) {
            head->limit_ms = etcd_grpc_timeout_ms (text, bytes);
            head->bad_limit = head->limit_ms < 0;
        }
        break;
    case 13:
        if (s_is (name, name_bytes, "grpc-encoding")) {
            head->encoded = !s_is (value, bytes, "identity");
        } else if (s_is (name, name_bytes, "authorization") && !head->web_token) {
            head->web_token = strndup (text, bytes);
        }
        break;
    default:
        break;
    }
    return 0;
}

static void s_begin (etcd_http2_t *self, s_stream_t *stream)
{
    s_head_t *head = &self->head;
    etcd_call_t *call = &stream->call;
    char **token = head->grpc ? &head->token : &head->web_token;
    call->token = *token;
    *token = NULL;
    const char *path = head->path.data ? (const char *) head->path.data : "";
    if (head->grpc) {
        etcd_grpc_begin (call, path, head->path.bytes);
    } else {
        const char *query = memchr (path, '?', head->path.bytes);
        const size_t bytes = query ? (size_t) (query - path) : head->path.bytes;
        etcd_web_begin (
            call, (etcd_http_text_t){head->verb, strlen (head->verb)},
            (etcd_http_text_t){path, bytes},
            (etcd_http_text_t){query ? query + 1 : NULL, query ? head->path.bytes - bytes - 1 : 0},
            head->of_page);
    }
    if (head->encoded) {
        etcd_call_refuse (call, ETCD_UNIMPLEMENTED,
                          "grpc: Decompressor is not installed for grpc-encoding");
    } else if (head->bad_limit) {
        etcd_call_refuse (call, ETCD_INTERNAL, "malformed grpc-timeout");
    } else if (head->limit_ms >= 0 && !call->ended) {
        etcd_call_set_limit (call, head->limit_ms);
    }
    if (head->grpc && head->has_leader && !call->ended) {
        etcd_call_need_leader (call);
    }
}

static int s_on_data (nghttp2_session *frames, uint8_t flags, int32_t id, const uint8_t *data,
                      size_t bytes, void *user)
{
    (void) flags;
    (void) user;
    s_stream_t *stream = nghttp2_session_get_stream_user_data (frames, id);
    if (stream) {
        etcd_call_receive (&stream->call, data, bytes);
    }
    return 0;
}

static int s_on_frame (nghttp2_session *frames, const nghttp2_frame *frame, void *user)
{
    if (frame->hd.type == NGHTTP2_PING && !(frame->hd.flags & NGHTTP2_FLAG_ACK)) {
        return s_take_ping (user, &frame->ping) ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
    }
    if (frame->hd.type > NGHTTP2_HEADERS) {
        return 0;
    }
    s_stream_t *stream = nghttp2_session_get_stream_user_data (frames, frame->hd.stream_id);
    if (!stream) {
        return 0;
    }
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
        s_begin (user, stream);
    }
    if (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) {
        etcd_call_receive_end (&stream->call);
    }
    return 0;
}

static void s_free (s_stream_t *stream)
{
    etcd_call_free (&stream->call);
    free (stream);
}

static int s_on_close (nghttp2_session *frames, int32_t id, uint32_t error, void *user)
{
    (void) error;
    etcd_http2_t *self = user;
    s_stream_t *stream = nghttp2_session_get_stream_user_data (frames, id);
    if (!stream) {
        return 0;
    }
    ETCD_LIST_REMOVE (stream);
    etcd_call_deinit (&stream->call);
    if (self->spare_count < SPARE_STREAMS_MAX) {
        stream->next = self->spare;
        self->spare = stream;
        self->spare_count++;
    } else {
        s_free (stream);
    }
    return 0;
}

// --- the session ---------------------------------------------------------------------------------

static bool s_take (etcd_session_t *session, const uint8_t *data, size_t bytes)
{
    etcd_http2_t *self = s_cast (session);
    return !self->session.is_abandoned && nghttp2_session_mem_recv (self->frames, data, bytes) >= 0;
}

// Once the last call is answered, the connection has no use any more: say so. False: it is of use, or
// that was said.
static bool s_end (etcd_http2_t *self)
{
    if (!self->stops || self->ends || self->open) {
        return false;
    }
    self->ends = true;
    return nghttp2_session_terminate_session (self->frames, NGHTTP2_NO_ERROR) == 0;
}

static bool s_give (etcd_session_t *session, dt_buffer_t *out, size_t most)
{
    etcd_http2_t *self = s_cast (session);
    self->out = out;
    self->most = most;
    while (out->bytes < most) {
        const uint8_t *frame = NULL;
        ssize_t bytes = nghttp2_session_mem_send (self->frames, &frame);
        if (bytes < 0) {
            return false;
        }
        if (bytes == 0 && (out->bytes >= most || !s_end (self))) {
            break;
        }
        dt_buffer_append (out, frame, (size_t) bytes);
    }
    return nghttp2_session_want_read (self->frames) || nghttp2_session_want_write (self->frames);
}

static void s_stop (etcd_session_t *session)
{
    etcd_http2_t *self = s_cast (session);
    if (!self->stops) {
        self->stops = true;
        (void) nghttp2_submit_shutdown_notice (self->frames);
        for (s_stream_t *stream = self->open; stream; stream = stream->next) {
            etcd_call_stop (&stream->call);
        }
        self->session.on_more (self->session.owner);
    }
}

static void s_free_all (s_stream_t *stream)
{
    while (stream) {
        s_stream_t *next = stream->next;
        s_free (stream);
        stream = next;
    }
}

static void s_destroy (etcd_session_t *session)
{
    etcd_http2_t *self = s_cast (session);
    // A method that hears of it may yet answer others here.
    for (s_stream_t *stream = self->open; stream; stream = stream->next) {
        etcd_call_deinit (&stream->call);
    }
    etcd_link_deinit (&session->link);
    tcp_timer_stop (&self->ping_timer);
    nghttp2_session_del (self->frames);
    s_free_all (self->open);
    s_free_all (self->spare);
    s_clear_head (&self->head);
    dt_buffer_deinit (&self->head.path);
    free (self);
}

static nghttp2_session *s_new_frames (etcd_http2_t *self)
{
    nghttp2_session_callbacks *callbacks = NULL;
    nghttp2_option *option = NULL;
    nghttp2_session *frames = NULL;
    int rc = nghttp2_session_callbacks_new (&callbacks);
    dt_assert (rc == 0);
    nghttp2_session_callbacks_set_on_begin_headers_callback (callbacks, s_on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback (callbacks, s_on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback (callbacks, s_on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback (callbacks, s_on_frame);
    nghttp2_session_callbacks_set_on_frame_send_callback (callbacks, s_on_frame_sent);
    nghttp2_session_callbacks_set_on_stream_close_callback (callbacks, s_on_close);
    nghttp2_session_callbacks_set_send_data_callback (callbacks, s_on_send_data);
    rc = nghttp2_option_new (&option);
    dt_assert (rc == 0);
    nghttp2_option_set_no_closed_streams (option, 1);
    nghttp2_option_set_no_auto_ping_ack (option, 1);
    // etcdctl sends a whole URL as :authority, which the library would refuse. What is read of headers
    // is checked here.
    nghttp2_option_set_no_http_messaging (option, 1);
    nghttp2_option_set_stream_reset_rate_limit (option, RESETS_BURST, RESETS_PER_SECOND);
    rc = nghttp2_session_server_new2 (&frames, callbacks, self, option);
    dt_assert (rc == 0);
    nghttp2_option_del (option);
    nghttp2_session_callbacks_del (callbacks);
    return frames;
}

etcd_session_t *etcd_http2_new (etcd_service_t *service, void (*on_more) (void *owner), void *owner)
{
    static const etcd_session_type_t type = {s_take, s_give, s_stop, s_destroy, IDLE_MS};
    etcd_http2_t *self = dt_zalloc (1, sizeof *self);
    self->session = (etcd_session_t){
        .type = &type, .link = {.service = service}, .on_more = on_more, .owner = owner};
    self->head.limit_ms = -1;
    self->frames = s_new_frames (self);
    // No limit of streams is announced, as by etcd: the Go client's further calls would wait for
    // watches to end, without a word.
    nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, STREAM_WINDOW_BYTES},
    };
    int rc = nghttp2_submit_settings (self->frames, NGHTTP2_FLAG_NONE, settings, 1);
    dt_assert (rc == 0);
    rc = nghttp2_session_set_local_window_size (self->frames, NGHTTP2_FLAG_NONE, 0,
                                                SESSION_WINDOW_BYTES);
    dt_assert (rc == 0);
    return &self->session;
}
