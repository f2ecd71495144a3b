// Clients of HTTP/1.1 and HTTP/2, without sockets: what they send and what they get.

#include <check.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/rpc/etcd_grpc.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"
#include "tests/etcd/fake_service.h"
#include "tests/run_suite.h"

enum { PLENTY = 1024 * 1024 * 1024 };

// --- HTTP/1.1 ------------------------------------------------------------------------------------

// What a client gets for a text that comes in pieces of so many bytes.
static char *s_ask (fake_service_t *service, const char *text, size_t piece)
{
    dt_buffer_t out = {0};
    for (size_t at = 0, bytes = strlen (text); at < bytes; at += piece) {
        fake_service_take (service, text + at, bytes - at < piece ? bytes - at : piece);
        fake_service_give (service, &out, PLENTY);
    }
    dt_buffer_append (&out, "", 1);
    return (char *) out.data;
}

static void s_expect (const char *text, const char *wanted, size_t piece)
{
    fake_service_t service;
    fake_service_init (&service, etcd_http1_new);
    char *got = s_ask (&service, text, piece);
    ck_assert_str_eq (got, wanted);
    free (got);
    fake_service_deinit (&service);
}

#define RANGE_HEAD "POST /v3/kv/range HTTP/1.1\r\n"
#define JSON_HEAD  "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n"

START_TEST (requests_are_answered_in_order_however_they_arrive)
{
    static const char text[] = RANGE_HEAD "Content-Length: 14\r\n\r\n{\"key\":\"Zm9v\"}" RANGE_HEAD
                                          "Transfer-Encoding: chunked\r\n\r\n"
                                          "8\r\n{\"key\":\"\r\n6;x\r\nYmFy\"}\r\n0\r\nA: b\r\n\r\n"
                                          "GET /version HTTP/1.1\r\n\r\n";
    static const char wanted[] =
        JSON_HEAD "Content-Length: 24\r\n\r\n{\"kvs\":[{\"key\":\"Zm9v\"}]}" JSON_HEAD
                  "Content-Length: 24\r\n\r\n{\"kvs\":[{\"key\":\"YmFy\"}]}" JSON_HEAD
                  "Content-Length: 62\r\n\r\n"
                  "{\"etcdserver\":\"3.6.5\",\"etcdcluster\":\"3.6.0\",\"storage\":\"3.6.0\"}";
    static const size_t pieces[] = {1, 2, 7, 50, 10000};
    s_expect (text, wanted, pieces[_i]);
}
END_TEST

#define FOO          "{\"key\":\"Zm9v\"}"
#define FOO_ANSWER   "{\"kvs\":[{\"key\":\"Zm9v\"}]}"
#define CHUNKED_HEAD RANGE_HEAD "Transfer-Encoding: chunked\r\n\r\n"

START_TEST (unusual_requests_are_answered_and_keep_the_connection)
{
    static const char *const rows[] = {
        RANGE_HEAD "Content-Length: 14\r\nContent-Length: 14\r\n\r\n" FOO,
        RANGE_HEAD "Content-Length:\t014 \t\r\nEmpty:\r\nName: \xc3\xa9\r\n\r\n" FOO,
        RANGE_HEAD "Connection: Upgrade\r\nUpgrade: h2c\r\nContent-Length: 14\r\n\r\n" FOO,
        RANGE_HEAD "Connection: Upgrade\r\nUpgrade: h2c\r\nTransfer-Encoding: Chunked\t\r\n\r\n"
                   "E\t;x=y\r\n" FOO "\r\n0\r\n\r\n",
        CHUNKED_HEAD "00e\r\n" FOO "\r\n0\r\nOrigin: a\r\nExpect: b\r\n\r\n",
        "\r\nPOST /v3/kv/range?\xc3\xa9 HTTP/1.1\r\nContent-Length: 14\r\n\r\n" FOO,
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char twice[512];
        snprintf (twice, sizeof twice, "%s%s", rows[i], rows[i]);
        s_expect (twice,
                  JSON_HEAD "Content-Length: 24\r\n\r\n" FOO_ANSWER JSON_HEAD
                            "Content-Length: 24\r\n\r\n" FOO_ANSWER,
                  _i ? 1 : 10000);
    }
}
END_TEST

static void s_check_token (etcd_gate_t *gate, etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) gate;
    ck_assert_str_eq (call->token, "abc");
    etcd_call_deliver (call, message, NULL);
}

static bool s_is_stranger (etcd_gate_t *, const etcd_call_t *, dt_buffer_t *)
{
    return false;
}

START_TEST (heads_are_read)
{
    etcd_gate_t gate = {.on_message = s_check_token, .identify = s_is_stranger};
    fake_service_t service;
    fake_service_init (&service, etcd_http1_new);
    service.service.gate = &gate;
    char *got = s_ask (&service,
                       "POST /v3/kv/range?x=1 HTTP/1.1\r\nHost: a\r\ncontent-length: 14\r\n"
                       "Authorization:  abc \r\nExpect: 100-continue\r\n"
                       "Connection: x, Close\r\n\r\n",
                       10000);
    ck_assert_str_eq (got, "HTTP/1.1 100 Continue\r\n\r\n");
    free (got);
    got = s_ask (&service, FOO, 10000);
    ck_assert_str_eq (got, JSON_HEAD "Content-Length: 24\r\nConnection: close\r\n\r\n" FOO_ANSWER);
    free (got);
    fake_service_deinit (&service);
}
END_TEST

START_TEST (heads_that_servers_read_differently_are_refused)
{
    static const struct {
        const char *text;
        int status;
    } rows[] = {
        {"GET / HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nContent-Length: +1\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nContent-Length : 1\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nA: b\r\n c\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nA: b\r\n\tc\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nA: b\nContent-Length: 1\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nA: b\r\n\rX\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nContent-Length:\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nTransfer-Encoding: chunked\r\nContent-Length: 1\r\n\r\n", 400},
        {"CONNECT a:1 HTTP/1.1\r\nContent-Length: 1\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nnothing\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nTransfer-Encoding: gzip, chunked\r\n\r\n", 501},
        {"GET / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nExpect: more\r\n\r\n", 417},
        {"GET / HTTP/3.0\r\n\r\n", 505},
        {"GET /\r\n\r\n", 400},
        {"GET / HXXP/1.1\r\n\r\n", 400},
        {"GET / HTTP/1.2\r\n\r\n", 505},
        {"GET / HTTP/1.1\r\nTransfer-Encoding: gzip\r\n\r\n", 501},
        {"FETCH / HTTP/1.1\r\n\r\n", 400},
        {"POST / HTTP/1.1\n\n", 400},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        fake_service_t service;
        fake_service_init (&service, etcd_http1_new);
        char *got = s_ask (&service, rows[i].text, 10000);
        ck_assert_msg (strstr (got, "\r\nConnection: close\r\n"), "%s", rows[i].text);
        ck_assert_msg (atoi (got + strlen ("HTTP/1.1 ")) == rows[i].status, "%s%s", rows[i].text,
                       got);
        free (got);
        fake_service_deinit (&service);
    }
}
END_TEST

START_TEST (a_get_with_bare_line_feeds_is_the_last_request)
{
    s_expect ("GET /nothing HTTP/1.1\nHost: a\n\nGET /version HTTP/1.1\r\n\r\n",
              "HTTP/1.1 404 Not Found\r\nContent-Type: text/plain; charset=utf-8\r\n"
              "Content-Length: 10\r\nConnection: close\r\n\r\nNot Found\n",
              10000);
}
END_TEST

START_TEST (a_chunk_size_is_hexadecimal)
{
    char text[1024];
    snprintf (text, sizeof text, CHUNKED_HEAD "1aF;x=y\r\n%*s\r\n0\r\n\r\n", 0x1af, FOO);
    s_expect (text, JSON_HEAD "Content-Length: 24\r\n\r\n" FOO_ANSWER, 10000);
}
END_TEST

START_TEST (malformed_chunks_are_refused)
{
    static const char *const rows[] = {
        CHUNKED_HEAD "\r\n",
        CHUNKED_HEAD "-1\r\n",
        CHUNKED_HEAD "\xe9\r\n\r\n",
        CHUNKED_HEAD "0 e\r\n\r\n",
        CHUNKED_HEAD "10000000000000000\r\n",
        CHUNKED_HEAD "e\n" FOO "\r\n0\r\n\r\n",
        CHUNKED_HEAD "e\rX" FOO "\r\n0\r\n\r\n",
        CHUNKED_HEAD "e;x\ny\r\n" FOO "\r\n0\r\n\r\n",
        CHUNKED_HEAD "e\r\n" FOO "XX0\r\n\r\n",
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        s_expect (rows[i],
                  "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\n"
                  "Content-Length: 56\r\nConnection: close\r\n\r\n"
                  "{\"error\":\"Bad Request\",\"message\":\"Bad Request\",\"code\":3}",
                  _i ? 1 : 10000);
    }
}
END_TEST

START_TEST (a_head_may_have_32_kib)
{
    static char text[32 * 1024 + 2];
    int filler = 32 * 1024 - (int) strlen ("GET /x HTTP/1.1\r\nA: \r\n\r\n") + _i;
    snprintf (text, sizeof text, "GET /x HTTP/1.1\r\nA: %0*d\r\n\r\n", filler, 0);
    fake_service_t service;
    fake_service_init (&service, etcd_http1_new);
    char *got = s_ask (&service, text, 10000);
    ck_assert_mem_eq (got, _i ? "HTTP/1.1 431" : "HTTP/1.1 404", 12);
    free (got);
    fake_service_deinit (&service);
}
END_TEST

START_TEST (http_1_0_is_told_whether_the_connection_stays)
{
    s_expect ("POST /v3/kv/range HTTP/1.0\r\nConnection: keep-alive\r\n"
              "Content-Length: 14\r\n\r\n" FOO
              "POST /v3/kv/range HTTP/1.0\r\nProxy-Connection: keep-alive\r\n"
              "Content-Length: 14\r\n\r\n" FOO,
              JSON_HEAD "Content-Length: 24\r\nConnection: keep-alive\r\n\r\n" FOO_ANSWER JSON_HEAD
                        "Content-Length: 24\r\nConnection: close\r\n\r\n" FOO_ANSWER,
              10000);
}
END_TEST

START_TEST (an_answer_that_takes_its_time_keeps_its_place)
{
    s_expect ("POST /v3/kv/put HTTP/1.1\r\nContent-Length: 0\r\n\r\nGET /nothing HTTP/1.1\r\n"
              "Connection: close\r\n\r\n",
              JSON_HEAD
              "Content-Length: 2\r\n\r\n{}HTTP/1.1 404 Not Found\r\nContent-Type: "
              "text/plain; charset=utf-8\r\nContent-Length: 10\r\nConnection: close\r\n\r\n"
              "Not Found\n",
              10000);
}
END_TEST

START_TEST (each_answer_of_a_stream_is_a_chunk)
{
    s_expect ("POST /v3/watch HTTP/1.1\r\nContent-Length: 43\r\n\r\n"
              "{\"create_request\":{}}{\"cancel_request\":{}",
              "", 10000); // one byte is missing
    s_expect ("POST /v3/watch HTTP/1.1\r\nContent-Length: 42\r\n\r\n"
              "{\"create_request\":{}}{\"cancel_request\":{}}",
              JSON_HEAD
              "Transfer-Encoding: chunked\r\n\r\n1c\r\n{\"result\":{\"created\":true}}\n\r\n"
              "e\r\n{\"result\":{}}\n\r\n0\r\n\r\n",
              10000);
    s_expect ("POST /v3/watch HTTP/1.0\r\nContent-Length: 21\r\n\r\n{\"create_request\":{}}",
              JSON_HEAD "Connection: close\r\n\r\n{\"result\":{\"created\":true}}\n", 10000);
}
END_TEST

START_TEST (errors_have_their_status)
{
    s_expect (
        RANGE_HEAD "\r\n",
        "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nContent-Length: 96\r\n\r\n"
        "{\"error\":\"etcdserver: key is not provided\",\"message\":\"etcdserver: key is not "
        "provided\",\"code\":3}",
        10000);
    s_expect ("nonsense\r\n\r\n",
              "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\n"
              "Content-Length: 12\r\nConnection: close\r\n\r\nBad Request\n",
              10000);
}
END_TEST

START_TEST (a_client_that_goes_away_takes_its_call_along)
{
    fake_service_t service;
    fake_service_init (&service, etcd_http1_new);
    free (s_ask (&service, "POST /v3/lease/grant HTTP/1.1\r\n\r\n", 10000));
    ck_assert_uint_eq (fake_calls, 1);
    fake_gone = 0;
    fake_service_deinit (&service);
    ck_assert_uint_eq (fake_gone, 1);
}
END_TEST

// --- HTTP/2 --------------------------------------------------------------------------------------

// A client of gRPC, and what it has of the answer to each call.
typedef struct {
    dt_buffer_t body;
    char status[4], message[100];
    bool closed;
    uint32_t error; // of HTTP/2
} s_answer_t;

enum { CALLS_MAX = 32 };

typedef struct {
    fake_service_t service;
    nghttp2_session *frames;
    s_answer_t answers[CALLS_MAX * 2]; // by stream
    const uint8_t *body;               // of the request that is being sent
    size_t body_bytes;
    bool ends;      // the request ends with it
    char pongs[16]; // The first byte of each ping that was acknowledged.
} s_client_t;

static int s_on_header (nghttp2_session *frames, const nghttp2_frame *frame, const uint8_t *name,
                        size_t name_bytes, const uint8_t *value, size_t bytes, uint8_t flags,
                        void *user)
{
    (void) frames;
    (void) flags;
    s_answer_t *answer = &((s_client_t *) user)->answers[frame->hd.stream_id];
    if (name_bytes == 11 && memcmp (name, "grpc-status", 11) == 0) {
        snprintf (answer->status, sizeof answer->status, "%.*s", (int) bytes, (const char *) value);
    } else if (name_bytes == 12 && memcmp (name, "grpc-message", 12) == 0) {
        snprintf (answer->message, sizeof answer->message, "%.*s", (int) bytes,
                  (const char *) value);
    }
    return 0;
}

static int s_on_data (nghttp2_session *frames, uint8_t flags, int32_t id, const uint8_t *data,
                      size_t bytes, void *user)
{
    (void) frames;
    (void) flags;
    dt_buffer_append (&((s_client_t *) user)->answers[id].body, data, bytes);
    return 0;
}

static int s_on_frame (nghttp2_session *frames, const nghttp2_frame *frame, void *user)
{
    (void) frames;
    char *pongs = ((s_client_t *) user)->pongs;
    if (frame->hd.type == NGHTTP2_PING && frame->hd.flags & NGHTTP2_FLAG_ACK) {
        pongs[strlen (pongs)] = (char) frame->ping.opaque_data[0];
    }
    return 0;
}

static int s_on_close (nghttp2_session *frames, int32_t id, uint32_t error, void *user)
{
    (void) frames;
    s_answer_t *answer = &((s_client_t *) user)->answers[id];
    answer->closed = true;
    answer->error = error;
    return 0;
}

static ssize_t s_on_read (nghttp2_session *frames, int32_t id, uint8_t *to, size_t length,
                          uint32_t *flags, nghttp2_data_source *source, void *user)
{
    (void) frames;
    (void) id;
    (void) source;
    s_client_t *self = user;
    size_t part = self->body_bytes < length ? self->body_bytes : length;
    memcpy (to, self->body, part);
    self->body += part;
    self->body_bytes -= part;
    if (self->body_bytes == 0 && !self->ends && part == 0) {
        return NGHTTP2_ERR_DEFERRED;
    }
    *flags |= self->body_bytes == 0 && self->ends ? NGHTTP2_DATA_FLAG_EOF : 0;
    return (ssize_t) part;
}

static void s_connect (s_client_t *self, bool consumes)
{
    memset (self, 0, sizeof *self);
    fake_service_init (&self->service, etcd_http2_new);
    nghttp2_session_callbacks *callbacks = NULL;
    nghttp2_option *option = NULL;
    nghttp2_session_callbacks_new (&callbacks);
    nghttp2_session_callbacks_set_on_header_callback (callbacks, s_on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback (callbacks, s_on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback (callbacks, s_on_close);
    nghttp2_session_callbacks_set_on_frame_recv_callback (callbacks, s_on_frame);
    nghttp2_option_new (&option);
    nghttp2_option_set_no_auto_window_update (option, !consumes);
    nghttp2_session_client_new2 (&self->frames, callbacks, self, option);
    nghttp2_session_callbacks_del (callbacks);
    nghttp2_option_del (option);
    nghttp2_submit_settings (self->frames, NGHTTP2_FLAG_NONE, NULL, 0);
}

static void s_disconnect (s_client_t *self)
{
    nghttp2_session_del (self->frames);
    for (size_t i = 0; i < CALLS_MAX * 2; i++) {
        dt_buffer_deinit (&self->answers[i].body);
    }
    fake_service_deinit (&self->service);
}

// Let both sides say what they have to, until neither has more.
static void s_talk (s_client_t *self)
{
    for (bool talks = true; talks;) {
        talks = false;
        const uint8_t *data = NULL;
        for (ssize_t bytes = 0; (bytes = nghttp2_session_mem_send (self->frames, &data)) > 0;) {
            fake_service_take (&self->service, data, (size_t) bytes);
            talks = true;
        }
        dt_buffer_t out = {0};
        fake_service_give (&self->service, &out, PLENTY);
        if (out.bytes > 0) {
            ck_assert_int_eq (nghttp2_session_mem_recv (self->frames, out.data, out.bytes),
                              (ssize_t) out.bytes);
            talks = true;
        }
        dt_buffer_deinit (&out);
    }
}

#define PAIR(name, value)                                                                          \
    {(uint8_t *) (name), (uint8_t *) (value), strlen (name), strlen (value), 0}

// Begin a call. Its request is sent at once, in frames of the library's choice.
static int32_t s_begin (s_client_t *self, const char *path, const char *limit, const void *body,
                        size_t bytes, bool ends)
{
    nghttp2_nv head[] = {PAIR (":method", "POST"),
                         PAIR (":scheme", "http"),
                         PAIR (":path", path),
                         PAIR (":authority", "http://db1:2379"), // as etcdctl has it
                         PAIR ("content-type", "application/grpc"),
                         PAIR ("te", "trailers"),
                         PAIR ("grpc-timeout", limit ? limit : "")};
    nghttp2_data_provider provider = {.read_callback = s_on_read};
    self->body = body;
    self->body_bytes = bytes;
    self->ends = ends;
    int32_t id = nghttp2_submit_request (self->frames, NULL, head, limit ? 7 : 6, &provider, NULL);
    ck_assert_int_gt (id, 0);
    s_talk (self);
    return id;
}

// A message with its prefix; the caller frees it.
static uint8_t *s_pack (const ProtobufCMessage *message, size_t *bytes)
{
    size_t length = protobuf_c_message_get_packed_size (message);
    uint8_t *data = dt_malloc (length + ETCD_GRPC_PREFIX_BYTES);
    etcd_grpc_write_prefix (data, (uint32_t) length);
    protobuf_c_message_pack (message, data + ETCD_GRPC_PREFIX_BYTES);
    *bytes = length + ETCD_GRPC_PREFIX_BYTES;
    return data;
}

static int32_t s_ask_range (s_client_t *self, size_t key_bytes)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    uint8_t *key = dt_zalloc (key_bytes + 1, 1);
    request.key = (ProtobufCBinaryData){.len = key_bytes, .data = key};
    request.limit = 7;
    size_t bytes = 0;
    uint8_t *body = s_pack (&request.base, &bytes);
    int32_t id = s_begin (self, "/etcdserverpb.KV/Range", NULL, body, bytes, true);
    free (body);
    free (key);
    return id;
}

START_TEST (a_call_is_answered_with_trailers)
{
    static const size_t sizes[] = {1, 100, 20000, 1500000};
    s_client_t client;
    s_connect (&client, true);
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        const s_answer_t *answer = &client.answers[s_ask_range (&client, sizes[i])];
        ck_assert_str_eq (answer->status, "0");
        ck_assert (answer->closed);
        ck_assert_uint_eq (answer->error, 0);
        Etcdserverpb__RangeResponse *range =
            etcdserverpb__range_response__unpack (NULL, answer->body.bytes - ETCD_GRPC_PREFIX_BYTES,
                                                  answer->body.data + ETCD_GRPC_PREFIX_BYTES);
        ck_assert_ptr_nonnull (range);
        ck_assert_uint_eq (range->kvs[0]->key.len, sizes[i]);
        ck_assert_int_eq (range->count, 7);
        etcdserverpb__range_response__free_unpacked (range, NULL);
    }
    s_disconnect (&client);
}
END_TEST

static void s_expect_error (const char *path, const char *limit, const char *body, size_t bytes,
                            const char *status, const char *message)
{
    s_client_t client;
    s_connect (&client, true);
    const s_answer_t *answer = &client.answers[s_begin (&client, path, limit, body, bytes, true)];
    ck_assert_str_eq (answer->status, status);
    ck_assert_str_eq (answer->message, message);
    ck_assert (answer->closed);
    s_disconnect (&client);
}

START_TEST (errors_are_told_in_etcds_words)
{
    static const char range[] = "/etcdserverpb.KV/Range";
    s_expect_error (range, NULL, "\0\0\0\0\0", 5, "3", "etcdserver: key is not provided");
    s_expect_error ("/etcdserverpb.KV/Strange", NULL, "", 0, "12",
                    "unknown method Strange for service etcdserverpb.KV");
    s_expect_error ("/strange.KV/Range", NULL, "", 0, "12", "unknown service strange.KV");
    s_expect_error ("/", NULL, "", 0, "12", "malformed method name: \"/\"");
    s_expect_error (range, NULL, "\0\0\0\0\1\377", 6, "13",
                    "grpc: error unmarshalling request: not a valid etcdserverpb.RangeRequest");
    s_expect_error (range, NULL, "\0\0\0\0\5\377", 6, "13",
                    "the request ends in the middle of a message");
    s_expect_error (range, NULL, "\1\0\0\0\0", 5, "13",
                    "grpc: compressed flag set with identity or empty encoding");
    s_expect_error (range, NULL, "\0\0\40\0\1", 5, "8",
                    "grpc: received message larger than max (2097153 vs. 2097152)");
    s_expect_error (range, NULL, "", 0, "13", "the request has no message");
    s_expect_error (range, "soon", "\0\0\0\0\0", 5, "13", "malformed grpc-timeout");
}
END_TEST

START_TEST (a_request_over_the_limit_is_refused_in_etcds_words)
{
    s_client_t client;
    s_connect (&client, true);
    const s_answer_t *answer = &client.answers[s_ask_range (&client, 1600000)];
    ck_assert_str_eq (answer->status, "3");
    ck_assert_str_eq (answer->message, "etcdserver: request is too large");
    ck_assert_str_eq (client.answers[s_ask_range (&client, 5)].status, "0");
    s_disconnect (&client);
}
END_TEST

START_TEST (a_call_that_lasts_too_long_is_ended)
{
    s_client_t client;
    s_connect (&client, true);
    int32_t id = s_begin (&client, "/etcdserverpb.Lease/LeaseGrant", "20m", "\0\0\0\0\0", 5, true);
    ck_assert (!client.answers[id].closed);
    fake_gone = 0;
    for (int i = 0; i < 1000 && fake_gone == 0; i++) {
        tcp_loop_turn (client.service.service.loop, 10);
    }
    s_talk (&client);
    ck_assert_str_eq (client.answers[id].status, "4");
    ck_assert_uint_eq (fake_gone, 1);
    s_disconnect (&client);
}
END_TEST

START_TEST (who_cancels_is_forgotten)
{
    s_client_t client;
    s_connect (&client, true);
    int32_t id = s_begin (&client, "/etcdserverpb.Watch/Watch", NULL, "\0\0\0\0\0", 5, false);
    ck_assert_uint_eq (client.answers[id].body.bytes, 5);
    ck_assert_uint_eq (fake_calls, 1);
    nghttp2_submit_rst_stream (client.frames, NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL);
    s_talk (&client);
    ck_assert_uint_eq (fake_calls, 0);
    s_disconnect (&client);
}
END_TEST

// The loop does not turn, so no time passes. False: the gateway ends the connection.
static bool s_ping (s_client_t *self, char name)
{
    const uint8_t frame[17] = {0, 0, 8, NGHTTP2_PING, [9] = (uint8_t) name};
    self->service.more = true;
    return self->service.session->type->take (self->service.session, frame, sizeof frame);
}

START_TEST (a_ping_that_closely_follows_another_waits_for_time_or_data)
{
    s_client_t client;
    s_connect (&client, true);
    s_talk (&client);
    ck_assert (s_ping (&client, 'a') && s_ping (&client, 'b') && s_ping (&client, 'c'));
    s_talk (&client);
    ck_assert_str_eq (client.pongs, "ab");
    for (int i = 0; i < 1000 && strlen (client.pongs) < 3; i++) {
        tcp_loop_turn (client.service.service.loop, 10);
        s_talk (&client);
    }
    ck_assert_str_eq (client.pongs, "abc");

    ck_assert (s_ping (&client, 'd'));
    (void) s_ask_range (&client, 40000);
    ck_assert_str_eq (client.pongs, "abcd");

    int pings = 0;
    while (pings < 100000 && s_ping (&client, 'e')) {
        pings++;
    }
    ck_assert_msg (pings < 100000, "a client that reads no acknowledgements is not cut off");
    s_disconnect (&client);
}
END_TEST

START_TEST (a_slow_reader_costs_a_bounded_buffer_and_holds_up_nobody)
{
    enum { BLOB = 50 * 1024 * 1024 };
    s_client_t client;
    s_connect (&client, false); // takes as much as its windows have, and no more until it says so
    fake_blob_bytes = BLOB;
    fake_waited = 0;
    int32_t slow =
        s_begin (&client, "/etcdserverpb.Maintenance/Snapshot", NULL, "\0\0\0\0\0", 5, true);
    s_answer_t *answer = &client.answers[slow];
    ck_assert_uint_le (answer->body.bytes, 65535);
    ck_assert_uint_gt (answer->body.bytes, 0);
    // Room for others on the connection, none on the stream.
    nghttp2_session_consume_connection (client.frames, answer->body.bytes);
    s_talk (&client);
    ck_assert_str_eq (client.answers[s_ask_range (&client, 5)].status, "0");
    ck_assert (!answer->closed);
    for (size_t taken = 0; !answer->closed;) {
        ck_assert_uint_gt (answer->body.bytes, taken);
        size_t part = answer->body.bytes - taken;
        taken = answer->body.bytes;
        nghttp2_session_consume_stream (client.frames, slow, part);
        nghttp2_session_consume_connection (client.frames, part);
        s_talk (&client);
    }
    ck_assert_uint_gt (answer->body.bytes, BLOB);
    ck_assert_uint_le (fake_waited, ETCD_CALL_WAITING_HIGH + 64 * 1024);
    s_disconnect (&client);
}
END_TEST

START_TEST (a_stop_ends_what_could_last_for_ever)
{
    s_client_t client;
    s_connect (&client, true);
    int32_t watch = s_begin (&client, "/etcdserverpb.Watch/Watch", NULL, "\0\0\0\0\0", 5, false);
    client.service.service.stops = true;
    client.service.session->type->stop (client.service.session);
    s_talk (&client);
    ck_assert_str_eq (client.answers[watch].status, "14");
    ck_assert_str_eq (client.answers[watch].message, "etcdserver: server stopped");
    ck_assert (client.service.ends);
    s_disconnect (&client);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("etcd_session");
    TCase *tcase = tcase_create ("HTTP/1.1");
    tcase_add_loop_test (tcase, requests_are_answered_in_order_however_they_arrive, 0, 5);
    tcase_add_loop_test (tcase, unusual_requests_are_answered_and_keep_the_connection, 0, 2);
    tcase_add_test (tcase, heads_are_read);
    tcase_add_test (tcase, heads_that_servers_read_differently_are_refused);
    tcase_add_test (tcase, a_get_with_bare_line_feeds_is_the_last_request);
    tcase_add_test (tcase, a_chunk_size_is_hexadecimal);
    tcase_add_loop_test (tcase, malformed_chunks_are_refused, 0, 2);
    tcase_add_loop_test (tcase, a_head_may_have_32_kib, 0, 2);
    tcase_add_test (tcase, http_1_0_is_told_whether_the_connection_stays);
    tcase_add_test (tcase, an_answer_that_takes_its_time_keeps_its_place);
    tcase_add_test (tcase, each_answer_of_a_stream_is_a_chunk);
    tcase_add_test (tcase, errors_have_their_status);
    tcase_add_test (tcase, a_client_that_goes_away_takes_its_call_along);
    suite_add_tcase (suite, tcase);
    tcase = tcase_create ("HTTP/2");
    tcase_add_test (tcase, a_call_is_answered_with_trailers);
    tcase_add_test (tcase, errors_are_told_in_etcds_words);
    tcase_add_test (tcase, a_request_over_the_limit_is_refused_in_etcds_words);
    tcase_add_test (tcase, a_call_that_lasts_too_long_is_ended);
    tcase_add_test (tcase, who_cancels_is_forgotten);
    tcase_add_test (tcase, a_ping_that_closely_follows_another_waits_for_time_or_data);
    tcase_add_test (tcase, a_slow_reader_costs_a_bounded_buffer_and_holds_up_nobody);
    tcase_add_test (tcase, a_stop_ends_what_could_last_for_ever);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
