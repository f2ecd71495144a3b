#include "dtkv/service/etcd/etcd_remote.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/dt_archive.h"
#include "base/dt_assert.h"
#include "base/dt_buffer.h"
#include "base/dt_memory.h"
#include "base/dt_pause_posix.h"
#include "dtkv/service/etcd/etcd_curl.h"
#include "dtkv/service/etcd/proto/dongtingpb.pb-c.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"
#include "dtkv/service/etcd/proto/healthpb.pb-c.h"
#include "dtkv/service/service_retry.h"

enum {
    S_FRAME_BYTES = 5, // before each message: 0 (not compressed), and its length in network order
    S_ANSWER_BYTES_MAX = 1 << 30,
    S_ERROR_BYTES = 600,
    S_NO_STATUS = -1,
    S_KEEPALIVE_S = 10,
    S_CALL_WAIT_MS = 1,
    S_CURL_REUSES = 0x080000, // since 8.0.0
};

typedef struct {
    const char *name;
    const ProtobufCMessageDescriptor *request, *answer;
} s_method_t;

// clang-format off
#define S_METHOD(name, type) {name, &type##_request__descriptor, &type##_response__descriptor}
// clang-format on

static const s_method_t s_methods[] = {
    S_METHOD ("etcdserverpb.KV/Range", etcdserverpb__range),
    S_METHOD ("etcdserverpb.KV/Txn", etcdserverpb__txn),
    S_METHOD ("etcdserverpb.Watch/Watch", etcdserverpb__watch),
    S_METHOD ("etcdserverpb.Lease/LeaseGrant", etcdserverpb__lease_grant),
    S_METHOD ("etcdserverpb.Lease/LeaseRevoke", etcdserverpb__lease_revoke),
    S_METHOD ("etcdserverpb.Lease/LeaseKeepAlive", etcdserverpb__lease_keep_alive),
    S_METHOD ("etcdserverpb.Lease/LeaseTimeToLive", etcdserverpb__lease_time_to_live),
    S_METHOD ("etcdserverpb.Lease/LeaseLeases", etcdserverpb__lease_leases),
    S_METHOD ("etcdserverpb.Auth/Authenticate", etcdserverpb__authenticate),
    S_METHOD ("etcdserverpb.Auth/UserList", etcdserverpb__auth_user_list),
    S_METHOD ("dongtingpb.Move/Import", dongtingpb__import),
    S_METHOD ("dongtingpb.Move/Limits", dongtingpb__limits),
    S_METHOD ("dongtingpb.Move/RaiseRevision", dongtingpb__raise_revision),
    S_METHOD ("grpc.health.v1.Health/Check", grpc__health__v1__health_check),
};

typedef struct {
    char *url;             // http[s]://HOST:PORT
    char *user, *password; // NULL: no login
} s_endpoint_t;

struct etcd_remote {
    etcd_curl_t curl;
    etcd_remote_options_t options;
    s_endpoint_t *endpoints;
    size_t count, at;         // how many, and who is asked
    ProtobufCMessage *answer; // to the last call; owned
    char *token;              // of the login; NULL: none yet
    CURLM *multi;             // keeps the connection from call to call
    CURL *easy;               // of the calls
    bool connected;           // that was used last, and not in vain
    char error[S_ERROR_BYTES];
    etcd_remote_t *twins[ETCD_REMOTE_CALLS_MAX]; // Owned: for calls at the same time; or NULL.
};

// One request and what has come for it.
typedef struct {
    etcd_remote_t *owner;
    const s_method_t *method;
    CURL *easy;
    struct curl_slist *headers;
    dt_buffer_t request, answer;
    size_t taken;  // of the answer
    int status;    // what the server says at the end, S_NO_STATUS before
    char *message; // with it, percent-encoded; NULL: none
    char transport[CURL_ERROR_SIZE];
} s_exchange_t;

struct etcd_remote_watch {
    CURLM *multi;
    s_exchange_t exchange;
    bool ended;
    CURLcode outcome; // once it has ended
};

// Endpoints
// ------------------------------------------------------------------------------------------

static char *s_unescape (const etcd_curl_t *curl, const char *text, size_t bytes)
{
    char *plain = curl->easy_unescape (NULL, text, (int) bytes, NULL);
    char *copy = dt_strdup (plain ? plain : "");
    curl->free (plain);
    return copy;
}

static s_endpoint_t s_endpoint (const etcd_curl_t *curl, const char *text, size_t bytes)
{
    s_endpoint_t endpoint = {0};
    const char *end = text + bytes;
    const char *scheme_end = memmem (text, bytes, "://", 3);
    const char *host = scheme_end ? scheme_end + 3 : text;
    const char *at = memrchr (host, '@', (size_t) (end - host));
    dt_buffer_t url = {0};
    dt_buffer_printf (&url, "%.*s", scheme_end ? (int) (host - text) : 7,
                      scheme_end ? text : "http://");
    if (at) {
        const char *colon = memchr (host, ':', (size_t) (at - host));
        const char *user_end = colon ? colon : at;
        endpoint.user = s_unescape (curl, host, (size_t) (user_end - host));
        endpoint.password =
            colon ? s_unescape (curl, colon + 1, (size_t) (at - colon - 1)) : dt_strdup ("");
        host = at + 1;
    }
    while (end > host && end[-1] == '/') {
        end--;
    }
    dt_buffer_append (&url, host, (size_t) (end - host));
    dt_buffer_append (&url, "", 1);
    endpoint.url = (char *) dt_buffer_detach (&url, &bytes);
    return endpoint;
}

etcd_remote_t *etcd_remote_new (const etcd_remote_options_t *options)
{
    etcd_remote_t *self = dt_zalloc (1, sizeof *self);
    if (!etcd_curl_load (&self->curl)) {
        free (self);
        return NULL;
    }
    self->options = *options;
    self->multi = self->curl.multi_init ();
    self->easy = self->curl.easy_init ();
    const char *rest = options->endpoints;
    do {
        size_t bytes = strcspn (rest, ",");
        self->endpoints = dt_realloc (self->endpoints, (self->count + 1) * sizeof *self->endpoints);
        self->endpoints[self->count++] = s_endpoint (&self->curl, rest, bytes);
        rest += bytes + (rest[bytes] == ',');
    } while (*rest);
    return self;
}

void etcd_remote_destroy (etcd_remote_t **self_p)
{
    etcd_remote_t *self = *self_p;
    if (!self) {
        return;
    }
    for (size_t i = 0; i < ETCD_REMOTE_CALLS_MAX; i++) {
        etcd_remote_destroy (&self->twins[i]);
    }
    self->curl.easy_cleanup (self->easy);
    self->curl.multi_cleanup (self->multi);
    for (size_t i = 0; i < self->count; i++) {
        free (self->endpoints[i].url);
        free (self->endpoints[i].user);
        free (self->endpoints[i].password);
    }
    free (self->endpoints);
    protobuf_c_message_free_unpacked (self->answer, NULL);
    free (self->token);
    free (self);
    *self_p = NULL;
}

static bool s_has_tls (const s_endpoint_t *endpoint)
{
    return strncasecmp (endpoint->url, "https://", 8) == 0;
}

bool etcd_remote_uses_tls (const etcd_remote_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        if (s_has_tls (&self->endpoints[i])) {
            return true;
        }
    }
    return false;
}

const char *etcd_remote_plain_url (const etcd_remote_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        if (!s_has_tls (&self->endpoints[i])) {
            return self->endpoints[i].url;
        }
    }
    return NULL;
}

const char *etcd_remote_error (const etcd_remote_t *self)
{
    return self->error;
}

// Exchanges
// ------------------------------------------------------------------------------------------

static size_t s_on_data (char *data, size_t one, size_t bytes, void *user)
{
    s_exchange_t *self = user;
    (void) one;
    if (self->answer.bytes + bytes > S_ANSWER_BYTES_MAX) {
        return 0; // ends it
    }
    dt_buffer_append (&self->answer, data, bytes);
    return bytes;
}

// The value of a header line. It has no data unless the line begins with `name`, which has the colon.
static dt_bytes_t s_header (const char *line, size_t bytes, const char *name)
{
    if (bytes < strlen (name) || strncasecmp (line, name, strlen (name)) != 0) {
        return dt_bytes (NULL, 0);
    }
    const char *begin = line + strlen (name), *end = line + bytes;
    while (begin < end && *begin == ' ') {
        begin++;
    }
    while (end > begin && (end[-1] == '\r' || end[-1] == '\n')) {
        end--;
    }
    return dt_bytes (begin, (size_t) (end - begin));
}

static size_t s_on_header (char *line, size_t one, size_t bytes, void *user)
{
    s_exchange_t *self = user;
    const dt_bytes_t status = s_header (line, bytes, "grpc-status:");
    const dt_bytes_t message = s_header (line, bytes, "grpc-message:");
    (void) one;
    if (status.data) {
        char digits[8] = "";
        memcpy (digits, status.data, status.bytes < 7 ? status.bytes : 7);
        self->status = atoi (digits);
    } else if (message.data) {
        free (self->message);
        self->message = s_unescape (&self->owner->curl, message.data, message.bytes);
    }
    return bytes;
}

// Say what has gone wrong at the endpoint that is asked now. Returns `code`.
static int s_fail (etcd_remote_t *self, int code, const char *text)
{
    snprintf (self->error, S_ERROR_BYTES, "%s %s", self->endpoints[self->at].url, text);
    return code;
}

// Add a request, whose type selects the method.
static void s_add_message (s_exchange_t *self, const ProtobufCMessage *message)
{
    for (self->method = s_methods; self->method->request != message->descriptor; self->method++) {
        dt_assert (self->method + 1 < s_methods + sizeof s_methods / sizeof *s_methods);
    }
    dt_buffer_t *out = &self->request;
    size_t bytes = protobuf_c_message_get_packed_size (message);
    uint8_t *frame = dt_buffer_reserve (out, S_FRAME_BYTES + bytes);
    frame[0] = 0;
    for (int i = 0; i < 4; i++) {
        frame[1 + i] = (uint8_t) (bytes >> (24 - 8 * i));
    }
    protobuf_c_message_pack (message, frame + S_FRAME_BYTES);
    out->bytes += S_FRAME_BYTES + bytes;
}

// Take the next whole message that has come; NULL: there is none. *code is set if it is malformed.
static ProtobufCMessage *s_take_message (s_exchange_t *self, int *code)
{
    const uint8_t *frame = self->answer.data + self->taken;
    size_t left = self->answer.bytes - self->taken;
    if (left < S_FRAME_BYTES) {
        return NULL;
    }
    size_t bytes =
        (size_t) frame[1] << 24 | (size_t) frame[2] << 16 | (size_t) frame[3] << 8 | frame[4];
    if (frame[0] == 0 && left - S_FRAME_BYTES < bytes) {
        return NULL;
    }
    ProtobufCMessage *message =
        frame[0] == 0
            ? protobuf_c_message_unpack (self->method->answer, NULL, bytes, frame + S_FRAME_BYTES)
            : NULL;
    if (!message) {
        *code = s_fail (self->owner, ETCD_REMOTE_INVALID,
                        "sent a reply that is not valid in etcd's v3 API");
        return NULL;
    }
    self->taken += S_FRAME_BYTES + bytes;
    if (self->taken > self->answer.bytes / 2) { // what is moved was paid for by what was taken
        self->answer.bytes -= self->taken;
        memmove (self->answer.data, self->answer.data + self->taken, self->answer.bytes);
        self->taken = 0;
    }
    return message;
}

// HTTP/2 without asking before, as gRPC wants it without TLS. Before 8.0.0 libcurl then begins it anew on a
// connection that has it already, which fails; asked politely, it goes on there. Should it have to connect
// again by this, the server refuses HTTP/1.1, and s_send repeats the call.
static long s_http_version (const s_exchange_t *self, const char *url)
{
    const etcd_remote_t *owner = self->owner;
    bool goes_on = self->easy == owner->easy && owner->connected &&
                   owner->curl.version_info (CURLVERSION_NOW)->version_num < S_CURL_REUSES;
    return strncmp (url, "https", 5) == 0 ? (long) CURL_HTTP_VERSION_2TLS
           : goes_on                      ? (long) CURL_HTTP_VERSION_2
                                          : (long) CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE;
}

// Prepare what is in self->request for the endpoint that is asked now.
static void s_prepare (s_exchange_t *self, uint32_t timeout_ms)
{
    etcd_remote_t *owner = self->owner;
    const etcd_curl_t *curl = &owner->curl;
    const char *url = owner->endpoints[owner->at].url;
    dt_buffer_t text = {0};
    self->status = S_NO_STATUS;
    free (self->message);
    self->message = NULL;
    self->taken = 0;
    dt_buffer_clear (&self->answer);
    curl->slist_free_all (self->headers);
    self->headers = curl->slist_append (NULL, "content-type: application/grpc");
    self->headers = curl->slist_append (self->headers, "te: trailers");
    self->headers = curl->slist_append (self->headers, "expect:");
    if (owner->token) {
        dt_buffer_printf (&text, "token: %s%c", owner->token, 0);
        self->headers = curl->slist_append (self->headers, (char *) text.data);
    }
    dt_buffer_clear (&text);
    dt_buffer_printf (&text, "%s/%s%c", url, self->method->name, 0);
    curl->easy_setopt (self->easy, CURLOPT_URL, (char *) text.data);
    curl->easy_setopt (self->easy, CURLOPT_HTTP_VERSION, s_http_version (self, url));
    curl->easy_setopt (self->easy, CURLOPT_HTTPHEADER, self->headers);
    curl->easy_setopt (self->easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t) self->request.bytes);
    curl->easy_setopt (self->easy, CURLOPT_POSTFIELDS,
                       self->request.data ? (char *) self->request.data : "");
    curl->easy_setopt (self->easy, CURLOPT_WRITEFUNCTION, s_on_data);
    curl->easy_setopt (self->easy, CURLOPT_WRITEDATA, self);
    curl->easy_setopt (self->easy, CURLOPT_HEADERFUNCTION, s_on_header);
    curl->easy_setopt (self->easy, CURLOPT_HEADERDATA, self);
    curl->easy_setopt (self->easy, CURLOPT_ERRORBUFFER, self->transport);
    curl->easy_setopt (self->easy, CURLOPT_CONNECTTIMEOUT_MS, (long) owner->options.timeout_ms);
    curl->easy_setopt (self->easy, CURLOPT_TIMEOUT_MS, (long) timeout_ms);
    curl->easy_setopt (self->easy, CURLOPT_NOSIGNAL, 1L);
    curl->easy_setopt (self->easy, CURLOPT_NOPROXY, "*");
    curl->easy_setopt (self->easy, CURLOPT_TCP_KEEPALIVE, 1L);
    curl->easy_setopt (self->easy, CURLOPT_TCP_KEEPIDLE, (long) S_KEEPALIVE_S);
    curl->easy_setopt (self->easy, CURLOPT_TCP_KEEPINTVL, (long) S_KEEPALIVE_S);
    if (owner->options.ca) {
        curl->easy_setopt (self->easy, CURLOPT_CAINFO, owner->options.ca);
        // libcurl would otherwise also trust the system's directory of authorities.
        curl->easy_setopt (self->easy, CURLOPT_CAPATH, (char *) NULL);
    } else if (dt_archive_certificates) {
        curl->easy_setopt (self->easy, CURLOPT_CAINFO, dt_archive_certificates ());
    }
    if (owner->options.cert) {
        curl->easy_setopt (self->easy, CURLOPT_SSLCERT, owner->options.cert);
        curl->easy_setopt (self->easy, CURLOPT_SSLKEY,
                           owner->options.cert_key ? owner->options.cert_key : owner->options.cert);
    }
    dt_buffer_deinit (&text);
}

static void s_exchange_deinit (s_exchange_t *self)
{
    self->owner->curl.slist_free_all (self->headers);
    free (self->message);
    dt_buffer_deinit (&self->request);
    dt_buffer_deinit (&self->answer);
}

// gRPC's code for how it went, with self->owner->error if not well.
static int s_outcome (s_exchange_t *self, CURLcode outcome)
{
    etcd_remote_t *owner = self->owner;
    const char *url = owner->endpoints[owner->at].url;
    long http = 0;
    owner->curl.easy_getinfo (self->easy, CURLINFO_RESPONSE_CODE, &http);
    if (outcome == CURLE_OK && self->status == 0) {
        *owner->error = 0;
        return 0;
    }
    if (outcome == CURLE_OK && self->status != S_NO_STATUS) {
        snprintf (owner->error, S_ERROR_BYTES, "%s: %s", url,
                  self->message ? self->message : "refused");
        return self->status;
    }
    if (outcome == CURLE_OK) {
        snprintf (owner->error, S_ERROR_BYTES, "%s does not speak etcd's v3 API (HTTP status %ld)",
                  url, http);
    } else {
        snprintf (owner->error, S_ERROR_BYTES, "%s: %s", url,
                  *self->transport ? self->transport : owner->curl.easy_strerror (outcome));
    }
    return ETCD_REMOTE_UNAVAILABLE;
}

// Have sockets read and written, then wait until there is more to do, at most so long. True: it has ended.
//
// libcurl 7.88 may hold back what it has read already until it is asked again, and tells nobody: while
// something comes it is asked all the time.
static bool s_turn (const etcd_curl_t *curl, CURLM *multi, const dt_buffer_t *answer,
                    uint32_t wait_ms, CURLcode *outcome)
{
    int running, waiting;
    size_t bytes = answer->bytes;
    curl->multi_perform (multi, &running);
    const CURLMsg *said = curl->multi_info_read (multi, &waiting);
    if (said && said->msg == CURLMSG_DONE) {
        *outcome = said->data.result;
        return true;
    }
    if (answer->bytes == bytes && wait_ms > 0) {
        curl->multi_poll (multi, NULL, 0, (int) wait_ms, NULL);
    }
    return false;
}

// Calls
// ------------------------------------------------------------------------------------------

static int s_end_call (s_exchange_t *self, CURLcode outcome)
{
    etcd_remote_t *owner = self->owner;
    owner->curl.multi_remove_handle (owner->multi, self->easy);
    const int code = s_outcome (self, outcome);
    owner->connected = code != ETCD_REMOTE_UNAVAILABLE;
    if (!owner->connected) {
        // libcurl keeps a connection even after a timeout. Close it, because the next call begins
        // HTTP/2 again (see s_http_version).
        owner->curl.multi_cleanup (owner->multi);
        owner->multi = owner->curl.multi_init ();
    }
    return code;
}

static int s_perform (s_exchange_t *self)
{
    etcd_remote_t *owner = self->owner;
    CURLcode outcome;
    s_prepare (self, owner->options.timeout_ms);
    owner->curl.multi_add_handle (owner->multi, self->easy);
    while (!s_turn (&owner->curl, owner->multi, &self->answer, S_CALL_WAIT_MS, &outcome)) {
    }
    return s_end_call (self, outcome);
}

// Log in, if the endpoint has a name for that and it was not done.
static int s_login (etcd_remote_t *self)
{
    const s_endpoint_t *endpoint = &self->endpoints[self->at];
    if (!endpoint->user || self->token) {
        return 0;
    }
    s_exchange_t exchange = {.owner = self, .easy = self->easy};
    Etcdserverpb__AuthenticateRequest request = ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
    request.name = endpoint->user;
    request.password = endpoint->password;
    s_add_message (&exchange, &request.base);
    int code = s_perform (&exchange);
    ProtobufCMessage *message = code ? NULL : s_take_message (&exchange, &code);
    if (message) {
        self->token = dt_strdup (((Etcdserverpb__AuthenticateResponse *) message)->token);
        protobuf_c_message_free_unpacked (message, NULL);
    } else if (code == ETCD_REMOTE_PRECONDITION) {
        code = 0; // logins are not enabled there, and not needed
    }
    s_exchange_deinit (&exchange);
    return code;
}

// Send what is in the exchange: to the next endpoint if one does not serve, with a new login if the old one
// has run out.
static int s_send (s_exchange_t *self)
{
    etcd_remote_t *owner = self->owner;
    int code = 0;
    for (size_t tries = owner->count + 1; tries > 0; tries--) {
        code = s_login (owner);
        code = code ? code : s_perform (self);
        if (code == ETCD_REMOTE_UNAVAILABLE) {
            owner->at = (owner->at + 1) % owner->count;
        } else if (code == ETCD_REMOTE_UNAUTHENTICATED && owner->token) {
            free (owner->token);
            owner->token = NULL;
        } else {
            break;
        }
    }
    return code;
}

int etcd_remote_call_many (etcd_remote_t *self, const ProtobufCMessage *const *requests,
                           size_t count, etcd_remote_answer_fn *each, void *context)
{
    dt_assert (count > 0);
    s_exchange_t exchange = {.owner = self, .easy = self->easy};
    for (size_t i = 0; i < count; i++) {
        s_add_message (&exchange, requests[i]);
    }
    int code = s_send (&exchange);
    ProtobufCMessage *answer;
    while (code == 0 && (answer = s_take_message (&exchange, &code))) {
        each (context, answer);
        protobuf_c_message_free_unpacked (answer, NULL);
    }
    s_exchange_deinit (&exchange);
    return code;
}

int etcd_remote_call (etcd_remote_t *self, const ProtobufCMessage *request)
{
    protobuf_c_message_free_unpacked (etcd_remote_take_answer (self), NULL);
    s_exchange_t exchange = {.owner = self, .easy = self->easy};
    s_add_message (&exchange, request);
    int code = s_send (&exchange);
    self->answer = code ? NULL : s_take_message (&exchange, &code);
    if (code == 0 && !self->answer) {
        code = s_fail (self, ETCD_REMOTE_UNAVAILABLE, "sent an empty reply");
    }
    s_exchange_deinit (&exchange);
    return code;
}

// Each call gets its own connection, because libcurl before 8.0.0 cannot share one (see s_http_version).
static void s_begin_at_twin (etcd_remote_t *self, size_t number, const ProtobufCMessage *request,
                             s_exchange_t *exchange)
{
    if (!self->twins[number]) {
        self->twins[number] = etcd_remote_new (&self->options);
    }
    etcd_remote_t *twin = self->twins[number];
    dt_assert (twin);
    twin->at = self->at;
    free (twin->token);
    twin->token = self->token ? dt_strdup (self->token) : NULL;
    *exchange = (s_exchange_t){.owner = twin, .easy = twin->easy};
    s_add_message (exchange, request);
    s_prepare (exchange, self->options.timeout_ms);
    self->curl.multi_add_handle (twin->multi, twin->easy);
}

int etcd_remote_call_together (etcd_remote_t *self, const ProtobufCMessage *const *requests,
                               size_t count, int *codes, etcd_remote_code_t harmless)
{
    dt_assert (count <= ETCD_REMOTE_CALLS_MAX);
    s_exchange_t exchanges[ETCD_REMOTE_CALLS_MAX];
    for (size_t i = 0; i < count; i++) {
        s_begin_at_twin (self, i, requests[i], &exchanges[i]);
    }
    bool has_ended[ETCD_REMOTE_CALLS_MAX] = {0};
    for (size_t left = count; left > 0; dt_pause_ms (S_CALL_WAIT_MS)) {
        for (size_t i = 0; i < count; i++) {
            CURLcode outcome;
            if (!has_ended[i] &&
                s_turn (&self->curl, self->twins[i]->multi, &exchanges[i].answer, 0, &outcome)) {
                codes[i] = s_end_call (&exchanges[i], outcome);
                s_exchange_deinit (&exchanges[i]);
                has_ended[i] = true;
                left--;
            }
        }
    }
    // An ordinary call tries the other endpoints and a new login, and explains its failure.
    for (size_t i = 0; i < count; i++) {
        if (codes[i] != 0 && codes[i] != (int) harmless) {
            codes[i] = etcd_remote_call (self, requests[i]);
        }
        if (codes[i] != 0 && codes[i] != (int) harmless) {
            return codes[i];
        }
    }
    return 0;
}

const void *etcd_remote_answer (const etcd_remote_t *self)
{
    dt_assert (self->answer);
    return self->answer;
}

void *etcd_remote_take_answer (etcd_remote_t *self)
{
    ProtobufCMessage *answer = self->answer;
    self->answer = NULL;
    return answer;
}

// Watches
// ------------------------------------------------------------------------------------------

etcd_remote_watch_t *etcd_remote_watch_new (etcd_remote_t *owner, const ProtobufCMessage *request)
{
    const etcd_curl_t *curl = &owner->curl;
    etcd_remote_watch_t *self = dt_zalloc (1, sizeof *self);
    self->multi = curl->multi_init ();
    self->exchange = (s_exchange_t){.owner = owner, .easy = curl->easy_init ()};
    s_add_message (&self->exchange, request);
    s_prepare (&self->exchange, 0);
    curl->multi_add_handle (self->multi, self->exchange.easy);
    return self;
}

void etcd_remote_watch_destroy (etcd_remote_watch_t **self_p)
{
    etcd_remote_watch_t *self = *self_p;
    if (!self) {
        return;
    }
    const etcd_curl_t *curl = &self->exchange.owner->curl;
    curl->multi_remove_handle (self->multi, self->exchange.easy);
    curl->easy_cleanup (self->exchange.easy);
    curl->multi_cleanup (self->multi);
    s_exchange_deinit (&self->exchange);
    free (self);
    *self_p = NULL;
}

int etcd_remote_watch_next (etcd_remote_watch_t *self, uint32_t wait_ms, ProtobufCMessage **answer)
{
    s_exchange_t *exchange = &self->exchange;
    etcd_remote_t *owner = exchange->owner;
    uint64_t deadline_ms = service_now_ms () + wait_ms;
    int code = 0;
    for (bool is_dry = false;;) {
        *answer = s_take_message (exchange, &code);
        if (*answer || code != 0) {
            return code;
        }
        if (self->ended) {
            code = s_outcome (exchange, self->outcome);
            return code ? code : s_fail (owner, ETCD_REMOTE_UNAVAILABLE, "ended the stream");
        }
        uint64_t now_ms = service_now_ms ();
        if (is_dry && (now_ms >= deadline_ms || owner->options.caller->is_interrupted ())) {
            return 0;
        }
        uint64_t left_ms = now_ms < deadline_ms ? deadline_ms - now_ms : 0;
        const size_t bytes = exchange->answer.bytes;
        bool begun = exchange->answer.bytes > exchange->taken;
        self->ended = s_turn (&owner->curl, self->multi, &exchange->answer,
                              begun ? S_CALL_WAIT_MS : (uint32_t) left_ms, &self->outcome);
        is_dry = exchange->answer.bytes == bytes;
    }
}
