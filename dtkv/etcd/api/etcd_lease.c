#include "dtkv/etcd/api/etcd_lease.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "base/dt_assert.h"
#include "dtkv/client/calls/client_lease.h"
#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/proto/etcdserverpb.pb-c.h"
#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/store/etcd_leases.h"

#define S_TTL_MAX       INT64_C (9000000000) // seconds; etcd refuses more
#define S_STORE_TTL_MAX INT64_C (3153600000) // what the store takes: 100 years

enum { S_TTL_MIN = 2 }; // what etcd makes of less

etcd_error_t etcd_lease_error (const dt_result_t *result)
{
    switch (result->code) {
    case DT_SESSION_UNKNOWN:
        return ETCD_ERROR_LEASE_NOT_FOUND;
    case DT_SESSION_EXISTS:
        return ETCD_ERROR_LEASE_EXISTS;
    default:
        return etcd_error_of_result (result);
    }
}

// --- grant ---------------------------------------------------------------------------------------

typedef struct {
    etcd_store_t *store;
    int64_t id;
    uint64_t ttl_ms;
    bool drawn;    // the id is ours
    bool is_owned; // The node is too old for sessions that belong to no principal.
    etcd_lease_opened_t *done;
    void *user;
} s_opening_t;

// Positive, as etcd's.
static int64_t s_draw (void)
{
    uint64_t id = 0;
    while (id == 0) {
        ssize_t bytes = getrandom (&id, sizeof id, 0);
        dt_assert (bytes == sizeof id); // so few are always there
        id &= INT64_MAX;
    }
    return (int64_t) id;
}

static void s_ask_open (s_opening_t *self);

static void s_on_opened (void *user, const dt_result_t *result)
{
    s_opening_t *self = user;
    if (result->code == DT_SESSION_EXISTS && self->drawn) {
        s_ask_open (self);
        return;
    }
    if (result->code == DT_CLIENT_REQ_ERROR && !self->is_owned) {
        self->is_owned = true;
        s_ask_open (self);
        return;
    }
    self->done (self->user, result, self->id);
    free (self);
}

static void s_ask_open (s_opening_t *self)
{
    self->id = self->drawn ? s_draw () : self->id;
    ETCD_STORE_ASK (
        self->store, s_on_opened, self,
        (self->is_owned ? dt_client_session_open_as_async : client_session_open_shared_async),
        (uint64_t) self->id, self->ttl_ms, NULL);
}

void etcd_lease_open (etcd_store_t *store, int64_t id, int64_t ttl, etcd_lease_opened_t *done,
                      void *user)
{
    s_opening_t *self = dt_malloc (sizeof *self);
    ttl = ttl < S_STORE_TTL_MAX ? ttl : S_STORE_TTL_MAX;
    *self = (s_opening_t){.store = store,
                          .id = id,
                          .ttl_ms = (uint64_t) ttl * 1000,
                          .drawn = id == 0,
                          .done = done,
                          .user = user};
    s_ask_open (self);
}

typedef struct {
    etcd_unary_t unary; // first
    etcd_store_t *store;
    int64_t ttl;
} s_grant_t;

static void s_on_granted (void *user, const dt_result_t *result, int64_t id)
{
    s_grant_t *self = user;
    etcd_call_t *call = self->unary.call;
    if (call && !dt_code_is_success (result->code)) {
        etcd_error_end (call, etcd_lease_error (result));
    } else if (call) {
        Etcdserverpb__LeaseGrantResponse answer = ETCDSERVERPB__LEASE_GRANT_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        etcd_store_header (self->store, &header, result->index);
        answer.header = &header;
        answer.id = id;
        answer.ttl = self->ttl;
        etcd_call_reply (call, &answer.base);
    }
    free (self);
}

static void s_grant (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__LeaseGrantRequest *request =
        (const Etcdserverpb__LeaseGrantRequest *) message;
    etcd_store_t *store = etcd_store_of (call);
    if (!store) {
        return;
    }
    if (request->ttl > S_TTL_MAX) {
        etcd_error_end (call, ETCD_ERROR_LEASE_TTL_TOO_LARGE);
        return;
    }
    if (request->id < 0) { // a session has no sign; etcd's own ids are positive
        etcd_call_end (call, ETCD_INVALID_ARGUMENT, "etcdserver: a lease ID must not be negative");
        return;
    }
    s_grant_t *self = etcd_unary_new (call, sizeof *self);
    self->store = store;
    self->ttl = request->ttl > S_TTL_MIN ? request->ttl : S_TTL_MIN;
    etcd_lease_open (store, request->id, self->ttl, s_on_granted, self);
}

// --- revoke --------------------------------------------------------------------------------------

typedef struct {
    etcd_unary_t unary; // first
    etcd_store_t *store;
} s_revoke_t;

static void s_on_revoked (void *user, const dt_result_t *result)
{
    s_revoke_t *self = user;
    etcd_call_t *call = self->unary.call;
    if (call && !dt_code_is_success (result->code)) {
        etcd_error_end (call, etcd_lease_error (result));
    } else if (call) {
        Etcdserverpb__LeaseRevokeResponse answer = ETCDSERVERPB__LEASE_REVOKE_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        etcd_store_header (self->store, &header, result->index);
        answer.header = &header;
        etcd_call_reply (call, &answer.base);
    }
    free (self);
}

static void s_revoke (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__LeaseRevokeRequest *request =
        (const Etcdserverpb__LeaseRevokeRequest *) message;
    etcd_store_t *store = etcd_store_of (call);
    if (!store) {
        return;
    }
    s_revoke_t *self = etcd_unary_new (call, sizeof *self);
    self->store = store;
    ETCD_STORE_ASK (store, s_on_revoked, self, dt_client_session_close_async,
                    etcd_lease_session (request->id), NULL);
}

// --- keep alive ----------------------------------------------------------------------------------

// A stream of them. Each request is a write of the store; the client library sends those of one turn
// together, of however many streams.
typedef struct {
    etcd_call_t *call; // NULL: the client has gone
    etcd_store_t *store;
    size_t asked; // not answered yet
    bool ended;   // the client has said everything
} s_alive_t;

typedef struct {
    s_alive_t *stream;
    int64_t id;
    int64_t revision; // when it was asked for: what the lease's end has done is not below it
} s_renewal_t;

// `result` is the answer that ends the stream, or NULL.
static void s_end_alive (s_alive_t *self, const dt_result_t *result)
{
    etcd_call_t *call = self->call;
    self->call = NULL;
    etcd_call_set_context (call, NULL);
    if (result && result->code) {
        etcd_error_end (call, etcd_lease_error (result));
    } else {
        etcd_call_end (call, ETCD_OK, NULL);
    }
}

static void s_on_renewed (void *user, const dt_result_t *result)
{
    s_renewal_t *renewal = user;
    s_alive_t *self = renewal->stream;
    bool gone = result->code == DT_SESSION_UNKNOWN;
    uint64_t id;
    uint64_t ttl_ms = 0;
    self->asked--;
    if (self->call && !gone && !dt_result_session (result, &id, &ttl_ms)) {
        s_end_alive (self, result);
    } else if (self->call) {
        Etcdserverpb__LeaseKeepAliveResponse answer = ETCDSERVERPB__LEASE_KEEP_ALIVE_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        etcd_store_header (self->store, &header, (uint64_t) renewal->revision);
        answer.header = &header;
        answer.id = renewal->id;
        answer.ttl = (int64_t) (ttl_ms / 1000);
        etcd_call_answer (self->call, &answer.base);
        if (self->ended && self->asked == 0) {
            s_end_alive (self, NULL);
        }
    }
    if (!self->call && self->asked == 0) {
        free (self);
    }
    free (renewal);
}

static void s_keep_alive (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__LeaseKeepAliveRequest *request =
        (const Etcdserverpb__LeaseKeepAliveRequest *) message;
    s_alive_t *self = etcd_call_context (call);
    if (!self) {
        etcd_store_t *store = etcd_store_of (call);
        if (!store) {
            return;
        }
        self = dt_zalloc (1, sizeof *self);
        self->call = call;
        self->store = store;
        etcd_call_set_context (call, self);
    }
    s_renewal_t *renewal = dt_malloc (sizeof *renewal);
    Etcdserverpb__ResponseHeader header;
    etcd_store_header (self->store, &header, 0);
    *renewal = (s_renewal_t){.stream = self, .id = request->id, .revision = header.revision};
    self->asked++;
    ETCD_STORE_ASK (self->store, s_on_renewed, renewal, dt_client_session_keepalive_async,
                    etcd_lease_session (request->id), NULL);
}

static void s_keep_alive_ended (etcd_call_t *call)
{
    s_alive_t *self = etcd_call_context (call);
    if (!self) {
        etcd_call_end (call, ETCD_OK, NULL);
        return;
    }
    self->ended = true;
    if (self->asked == 0) {
        s_end_alive (self, NULL);
        free (self);
    }
}

static void s_keep_alive_gone (etcd_call_t *call)
{
    s_alive_t *self = etcd_call_context (call);
    if (self) {
        self->call = NULL;
        if (self->asked == 0) {
            free (self);
        }
    }
}

// --- time to live --------------------------------------------------------------------------------

typedef struct {
    etcd_unary_t unary; // first
    etcd_store_t *store;
    int64_t id;
    bool wants_keys;
    dt_buffer_t keys; // one after the other
    size_t *ends;     // of each
    size_t count, capacity;
    dt_buffer_t after; // where the next page begins
} s_left_t;

static void s_free_left (s_left_t *self)
{
    dt_buffer_deinit (&self->keys);
    dt_buffer_deinit (&self->after);
    free (self->ends);
    free (self);
}

static void s_take_keys (s_left_t *self, dt_iterator_t *paths)
{
    for (dt_bytes_t path; dt_session_path_next (paths, &path);) {
        if (!etcd_store_key (self->store, path, &self->keys)) {
            continue; // something else that the session owns
        }
        if (self->count == self->capacity) {
            self->capacity = self->capacity ? 2 * self->capacity : 16;
            self->ends = dt_realloc (self->ends, self->capacity * sizeof *self->ends);
        }
        self->ends[self->count++] = self->keys.bytes;
    }
}

// session: NULL: the lease is gone.
static void s_tell_left (s_left_t *self, const dt_session_t *session, uint64_t index)
{
    Etcdserverpb__LeaseTimeToLiveResponse answer = ETCDSERVERPB__LEASE_TIME_TO_LIVE_RESPONSE__INIT;
    Etcdserverpb__ResponseHeader header;
    ProtobufCBinaryData *keys = dt_malloc (self->count * sizeof *keys);
    for (size_t i = 0, start = 0; i < self->count; start = self->ends[i++]) {
        keys[i] = (ProtobufCBinaryData){self->ends[i] - start, self->keys.data + start};
    }
    etcd_store_header (self->store, &header, index);
    answer.header = &header;
    answer.id = self->id;
    answer.ttl = session ? (int64_t) (session->left_ms / 1000) : -1;
    answer.grantedttl = session ? (int64_t) (session->ttl_ms / 1000) : 0;
    answer.keys = keys;
    answer.n_keys = self->count;
    etcd_call_reply (self->unary.call, &answer.base);
    free (keys);
}

static void s_ask_left (s_left_t *self);

static void s_on_left (void *user, const dt_result_t *result)
{
    s_left_t *self = user;
    dt_session_t session;
    dt_iterator_t paths;
    bool known = dt_result_session_get (result, &session, &paths);
    if (!self->unary.call) {
        s_free_left (self);
        return;
    }
    if (!known && result->code != DT_SESSION_UNKNOWN) {
        etcd_error_end (self->unary.call, etcd_lease_error (result));
        s_free_left (self);
        return;
    }
    if (known && self->wants_keys) {
        s_take_keys (self, &paths);
        if (session.next.bytes) {
            dt_buffer_clear (&self->after);
            dt_buffer_append (&self->after, session.next.data, session.next.bytes);
            s_ask_left (self);
            return;
        }
    }
    s_tell_left (self, known ? &session : NULL, result->index);
    s_free_left (self);
}

static void s_ask_left (s_left_t *self)
{
    ETCD_STORE_ASK (self->store, s_on_left, self, dt_client_session_get_async,
                    etcd_lease_session (self->id), dt_bytes (self->after.data, self->after.bytes),
                    self->wants_keys ? 0 : 1, NULL);
}

static void s_time_to_live (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__LeaseTimeToLiveRequest *request =
        (const Etcdserverpb__LeaseTimeToLiveRequest *) message;
    etcd_store_t *store = etcd_store_of (call);
    if (!store) {
        return;
    }
    s_left_t *self = etcd_unary_new (call, sizeof *self);
    self->store = store;
    self->id = request->id;
    self->wants_keys = request->keys;
    s_ask_left (self);
}

// --- list ----------------------------------------------------------------------------------------

typedef struct {
    etcd_unary_t unary; // first
    etcd_store_t *store;
} s_list_t;

static void s_tell_list (s_list_t *self, const etcd_leases_t *found, uint64_t index)
{
    Etcdserverpb__LeaseLeasesResponse answer = ETCDSERVERPB__LEASE_LEASES_RESPONSE__INIT;
    Etcdserverpb__ResponseHeader header;
    Etcdserverpb__LeaseStatus *leases = dt_malloc (found->count * sizeof *leases);
    Etcdserverpb__LeaseStatus **pointers = dt_malloc (found->count * sizeof (void *));
    for (size_t i = 0; i < found->count; i++) {
        etcdserverpb__lease_status__init (&leases[i]);
        leases[i].id = found->ids[i];
        pointers[i] = &leases[i];
    }
    etcd_store_header (self->store, &header, index);
    answer.header = &header;
    answer.leases = pointers;
    answer.n_leases = found->count;
    etcd_call_reply (self->unary.call, &answer.base);
    free (pointers);
    free (leases);
}

static void s_on_list (void *user, const dt_result_t *result, etcd_leases_t *found)
{
    s_list_t *self = user;
    if (self->unary.call && found) {
        s_tell_list (self, found, result->index);
    } else if (self->unary.call) {
        etcd_error_end (self->unary.call, etcd_lease_error (result));
    }
    free (self);
}

static void s_leases (etcd_call_t *call, const ProtobufCMessage *message)
{
    etcd_store_t *store = etcd_store_of (call);
    (void) message;
    if (!store) {
        return;
    }
    s_list_t *self = etcd_unary_new (call, sizeof *self);
    self->store = store;
    etcd_leases_list (store, s_on_list, self);
}

// --- the service ---------------------------------------------------------------------------------

#define S_UNARY(name, json, type, function)                                                        \
    {                                                                                              \
        .path = "/etcdserverpb.Lease/" name, .json_path = (json),                                  \
        .request = &etcdserverpb__##type##_request__descriptor,                                    \
        .answer = &etcdserverpb__##type##_response__descriptor, .on_message = (function),          \
        .on_gone = etcd_unary_gone,                                                                \
    }

const etcd_method_t etcd_lease_methods[] = {
    S_UNARY ("LeaseGrant", "/v3/lease/grant", lease_grant, s_grant),
    S_UNARY ("LeaseRevoke", "/v3/lease/revoke", lease_revoke, s_revoke),
    S_UNARY ("LeaseTimeToLive", "/v3/lease/timetolive", lease_time_to_live, s_time_to_live),
    S_UNARY ("LeaseLeases", "/v3/lease/leases", lease_leases, s_leases),
    {
        .path = "/etcdserverpb.Lease/LeaseKeepAlive",
        .json_path = "/v3/lease/keepalive",
        .request = &etcdserverpb__lease_keep_alive_request__descriptor,
        .answer = &etcdserverpb__lease_keep_alive_response__descriptor,
        .streams = true,
        .on_message = s_keep_alive,
        .on_end = s_keep_alive_ended,
        .on_gone = s_keep_alive_gone,
    },
    {0},
};
