#include "dtkv/etcd/api/etcd_lease.h"

#include <stdlib.h>
#include <sys/random.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/calls/client_lease.h"
#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/store/etcd_lease_shares.h"
#include "dtkv/etcd/store/etcd_leases.h"
#include "transport/protocol/protocol_ledger.h"

#define S_TTL_MAX       INT64_C (9000000000) // seconds; etcd refuses more
#define S_STORE_TTL_MAX INT64_C (3153600000) // what the store takes: 100 years

enum { S_TTL_MIN = 2 }; // what etcd makes of less

// --- grant ---------------------------------------------------------------------------------------

typedef struct {
    etcd_lease_claim_t claim; // first
    etcd_store_t *store;
    int64_t id;
    uint64_t ttl_ms;
    bool drawn; // the id is ours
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
    etcd_lease_settle (self->store, &self->claim, self->id, result);
    self->done (self->user, result, self->id);
    free (self);
}

static void s_ask_open (s_opening_t *self)
{
    self->id = self->drawn ? s_draw () : self->id;
    ETCD_STORE_ASK (self->store, s_on_opened, self, client_session_open_shared_async,
                    (uint64_t) self->id, self->ttl_ms, NULL);
}

static void s_on_decided (etcd_lease_claim_t *claim, bool is_allowed)
{
    s_opening_t *self = (s_opening_t *) claim;
    if (is_allowed) {
        s_ask_open (self);
        return;
    }
    dt_buffer_t why = {0};
    protocol_ledger_refuse (&why, PROTOCOL_POOL_GATEWAY_LEASES, claim->share, false);
    const dt_result_t refusal = {.code = DT_TOO_MANY_SESSIONS,
                                 .outcome = DT_OUTCOME_NOT_DONE,
                                 .message = dt_text ((const char *) why.data)};
    etcd_store_answered (etcd_store_ask (self->store, s_on_opened, self), &refusal);
    dt_buffer_deinit (&why);
}

void etcd_lease_open (etcd_store_t *store, struct etcd_account *owner, int64_t id, int64_t ttl,
                      etcd_lease_opened_t *done, void *user)
{
    s_opening_t *self = dt_malloc (sizeof *self);
    ttl = ttl < S_STORE_TTL_MAX ? ttl : S_STORE_TTL_MAX;
    *self = (s_opening_t){.claim.decided = s_on_decided,
                          .store = store,
                          .id = id,
                          .ttl_ms = (uint64_t) ttl * 1000,
                          .drawn = id == 0,
                          .done = done,
                          .user = user};
    etcd_lease_claim (store, &self->claim, owner);
}

typedef struct {
    etcd_unary_t unary; // first
    int64_t ttl;
} s_grant_t;

static void s_on_granted (void *user, const dt_result_t *result, int64_t id)
{
    s_grant_t *self = user;
    if (result->code == DT_SESSION_EXISTS) {
        etcd_unary_fail (&self->unary, ETCD_ERROR_LEASE_EXISTS);
    } else if (etcd_unary_check (&self->unary, result)) {
        Etcdserverpb__LeaseGrantResponse answer = ETCDSERVERPB__LEASE_GRANT_RESPONSE__INIT;
        answer.id = id;
        answer.ttl = self->ttl;
        etcd_unary_reply (&self->unary, &answer.base, result->index);
    }
    free (self);
}

static void s_grant (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__LeaseGrantRequest *request = (const void *) message;
    s_grant_t *self = etcd_unary_begin (call, sizeof *self);
    if (!self) {
        return;
    }
    if (request->ttl > S_TTL_MAX) {
        etcd_error_end (call, ETCD_ERROR_LEASE_TTL_TOO_LARGE);
        free (self);
    } else if (request->id < 0) { // a session has no sign; etcd's own ids are positive
        etcd_call_end (call, ETCD_INVALID_ARGUMENT, "etcdserver: a lease ID must not be negative");
        free (self);
    } else {
        self->ttl = request->ttl > S_TTL_MIN ? request->ttl : S_TTL_MIN;
        etcd_lease_open (self->unary.store, etcd_call_owner (call), request->id, self->ttl,
                         s_on_granted, self);
    }
}

// --- revoke --------------------------------------------------------------------------------------

static void s_on_revoked (void *unary, const dt_result_t *result)
{
    if (etcd_unary_check (unary, result)) {
        etcd_unary_reply (unary, NULL, result->index);
    }
    free (unary);
}

static void s_revoke (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__LeaseRevokeRequest *request = (const void *) message;
    etcd_unary_t *self = etcd_unary_begin (call, sizeof *self);
    if (self) {
        ETCD_STORE_ASK (self->store, s_on_revoked, self, dt_client_session_close_async,
                        etcd_lease_session (request->id), NULL);
    }
}

// --- keep alive ----------------------------------------------------------------------------------

// A stream of them. Each request is a write of the store; the client library sends those of one turn
// together, of however many streams.
typedef struct {
    etcd_unary_t unary; // first
    size_t asked;       // not answered yet
    bool ended;         // the client has said everything
} s_alive_t;

typedef struct {
    s_alive_t *stream;
    int64_t id;
    uint64_t revision; // when it was asked for: what the lease's end has done is not below it
} s_renewal_t;

// `result` is the answer that ends the stream, or NULL.
static void s_end_alive (s_alive_t *self, const dt_result_t *result)
{
    etcd_call_t *call = self->unary.call;
    self->unary.call = NULL;
    etcd_call_set_context (call, NULL);
    if (result && result->code) {
        etcd_error_end (call, etcd_error_of_result (result));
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
    if (self->unary.call && !gone && !dt_result_session (result, &id, &ttl_ms)) {
        s_end_alive (self, result);
    } else if (self->unary.call) {
        Etcdserverpb__LeaseKeepAliveResponse answer = ETCDSERVERPB__LEASE_KEEP_ALIVE_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        etcd_store_header (self->unary.store, &header, renewal->revision);
        answer.header = &header;
        answer.id = renewal->id;
        answer.ttl = (int64_t) (ttl_ms / 1000);
        etcd_call_answer (self->unary.call, &answer.base);
        if (self->ended && self->asked == 0) {
            s_end_alive (self, NULL);
        }
    }
    if (!self->unary.call && self->asked == 0) {
        free (self);
    }
    free (renewal);
}

static void s_keep_alive (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__LeaseKeepAliveRequest *request = (const void *) message;
    s_alive_t *self = etcd_call_context (call);
    self = self ? self : etcd_unary_begin (call, sizeof *self);
    if (!self) {
        return;
    }
    s_renewal_t *renewal = dt_malloc (sizeof *renewal);
    *renewal = (s_renewal_t){self, request->id,
                             etcd_head_revision (etcd_store_head (self->unary.store), 0)};
    self->asked++;
    ETCD_STORE_ASK (self->unary.store, s_on_renewed, renewal, dt_client_session_keepalive_async,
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
        self->unary.call = NULL;
        if (self->asked == 0) {
            free (self);
        }
    }
}

// --- time to live --------------------------------------------------------------------------------

typedef struct {
    etcd_unary_t unary; // first
    int64_t id;
    bool wants_keys;
    dt_buffer_t keys; // one after the other
    dt_buffer_t list; // ProtobufCBinaryData, of each; only its length is set until all have come
} s_left_t;

static void s_take_keys (s_left_t *self, dt_iterator_t *paths)
{
    for (dt_bytes_t path; dt_session_path_next (paths, &path);) {
        const size_t start = self->keys.bytes;
        if (etcd_store_key (self->unary.store, path, &self->keys)) { // It may own other paths, too.
            const ProtobufCBinaryData key = {.len = self->keys.bytes - start};
            dt_buffer_append (&self->list, &key, sizeof key);
        }
    }
}

// session: NULL: the lease is gone.
static void s_tell_left (s_left_t *self, const dt_session_t *session, uint64_t index)
{
    Etcdserverpb__LeaseTimeToLiveResponse answer = ETCDSERVERPB__LEASE_TIME_TO_LIVE_RESPONSE__INIT;
    answer.id = self->id;
    answer.ttl = session ? (int64_t) (session->left_ms / 1000) : -1;
    answer.grantedttl = session ? (int64_t) (session->ttl_ms / 1000) : 0;
    answer.keys = (ProtobufCBinaryData *) self->list.data;
    answer.n_keys = self->list.bytes / sizeof *answer.keys;
    for (size_t i = 0, start = 0; i < answer.n_keys; start += answer.keys[i++].len) {
        answer.keys[i].data = self->keys.data + start;
    }
    etcd_unary_reply (&self->unary, &answer.base, index);
}

static void s_ask_left (s_left_t *self, dt_bytes_t after);

static void s_on_left (void *user, const dt_result_t *result)
{
    s_left_t *self = user;
    dt_session_t session;
    dt_iterator_t paths;
    const bool known = dt_result_session_get (result, &session, &paths);
    if (self->unary.call && known && self->wants_keys) {
        s_take_keys (self, &paths);
        if (session.next.bytes) {
            s_ask_left (self, session.next);
            return;
        }
    }
    if (!known && result->code != DT_SESSION_UNKNOWN) {
        etcd_unary_fail (&self->unary, etcd_error_of_result (result));
    } else if (self->unary.call) {
        s_tell_left (self, known ? &session : NULL, result->index);
    }
    dt_buffer_deinit (&self->keys);
    dt_buffer_deinit (&self->list);
    free (self);
}

static void s_ask_left (s_left_t *self, dt_bytes_t after)
{
    ETCD_STORE_ASK (self->unary.store, s_on_left, self, dt_client_session_get_async,
                    etcd_lease_session (self->id), after, self->wants_keys ? 0 : 1, NULL);
}

static void s_time_to_live (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__LeaseTimeToLiveRequest *request = (const void *) message;
    s_left_t *self = etcd_unary_begin (call, sizeof *self);
    if (self) {
        self->id = request->id;
        self->wants_keys = request->keys;
        s_ask_left (self, dt_bytes (NULL, 0));
    }
}

// --- list ----------------------------------------------------------------------------------------

static void s_tell_list (const etcd_unary_t *self, const etcd_leases_t *found, uint64_t index)
{
    Etcdserverpb__LeaseLeasesResponse answer = ETCDSERVERPB__LEASE_LEASES_RESPONSE__INIT;
    Etcdserverpb__LeaseStatus *leases = dt_malloc (found->count * sizeof *leases);
    Etcdserverpb__LeaseStatus **pointers = dt_malloc (found->count * sizeof (void *));
    for (size_t i = 0; i < found->count; i++) {
        etcdserverpb__lease_status__init (&leases[i]);
        leases[i].id = found->ids[i];
        pointers[i] = &leases[i];
    }
    answer.leases = pointers;
    answer.n_leases = found->count;
    etcd_unary_reply (self, &answer.base, index);
    free (pointers);
    free (leases);
}

static void s_on_list (void *user, const dt_result_t *result, etcd_leases_t *found)
{
    etcd_unary_t *self = user;
    if (!found) {
        etcd_unary_fail (self, etcd_error_of_result (result));
    } else if (self->call) {
        s_tell_list (self, found, result->index);
    }
    free (self);
}

static void s_leases (etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) message;
    etcd_unary_t *self = etcd_unary_begin (call, sizeof *self);
    if (self) {
        etcd_leases_list (self->store, s_on_list, self);
    }
}

// --- the service ---------------------------------------------------------------------------------

const etcd_method_t etcd_lease_methods[] = {
    {ETCD_UNARY ("/etcdserverpb.Lease/LeaseGrant", "/v3/lease/grant", etcdserverpb__lease_grant,
                 s_grant)},
    {ETCD_UNARY ("/etcdserverpb.Lease/LeaseRevoke", "/v3/lease/revoke", etcdserverpb__lease_revoke,
                 s_revoke),
     .finishes = true},
    {ETCD_UNARY ("/etcdserverpb.Lease/LeaseTimeToLive", "/v3/lease/timetolive",
                 etcdserverpb__lease_time_to_live, s_time_to_live)},
    {ETCD_UNARY ("/etcdserverpb.Lease/LeaseLeases", "/v3/lease/leases", etcdserverpb__lease_leases,
                 s_leases)},
    {ETCD_METHOD ("/etcdserverpb.Lease/LeaseKeepAlive", "/v3/lease/keepalive",
                  etcdserverpb__lease_keep_alive, s_keep_alive),
     .streams = true, .finishes = true, .on_end = s_keep_alive_ended, .on_gone = s_keep_alive_gone},
    {0},
};
