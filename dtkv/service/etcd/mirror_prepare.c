// mirror_prepare - finds what the destination would refuse, before anything is copied.

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <sodium.h>

#include "dtkv/service/etcd/etcd_mirror.h"
#include "dtkv/service/etcd/mirror_cursor.h"
#include "dtkv/service/etcd/proto/dongtingpb.pb-c.h"
#include "dtkv/service/etcd/proto/healthpb.pb-c.h"

enum {
    NAMED_MAX = 20, // Of each kind of finding. The rest are only counted.
    S_PROBE_TTL_S = 5,
    S_HEALTH_TRIES = 3,
};

typedef enum { KIND_KEY, KIND_VALUE, KIND_LEASE, KIND_TOTAL, KINDS } s_kind_t;

typedef struct {
    mirror_t *mirror;
    const Dongtingpb__LimitsResponse *limits; // Valid, because only the source is called meanwhile.
    uint64_t findings[KINDS], total;
    uint64_t keys, bytes; // Of the source, so far.
    dt_buffer_t attached; // An int64_t for each key that has a lease: the lease's id.
} s_check_t;

static __attribute__ ((format (printf, 3, 4))) void s_find (s_check_t *self, s_kind_t kind,
                                                            const char *format, ...)
{
    self->total++;
    if (self->findings[kind]++ >= NAMED_MAX) {
        return;
    }
    char text[1024];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (text, sizeof text, format, arguments);
    va_end (arguments);
    service_note (self->mirror->caller, "%s", text);
}

// The size of a key in the store, as dtkv/etcd/store/etcd_key.h spells it.
static uint64_t s_stored_bytes (ProtobufCBinaryData key)
{
    uint64_t bytes = key.len;
    for (size_t i = 0; i < key.len; i++) {
        bytes += key.data[i] == '.' || (i > 0 && key.data[i - 1] == '-' && key.data[i] >= '}');
    }
    return bytes;
}

static void s_check_key (s_check_t *self, const Mvccpb__KeyValue *kv)
{
    const Dongtingpb__LimitsResponse *limits = self->limits;
    const uint64_t key_bytes = s_stored_bytes (kv->key);
    if (key_bytes > limits->key_bytes_max) {
        s_find (self, KIND_KEY,
                "the key %s takes %" PRIu64 " bytes, but the limit is %" PRIu64
                " (the group's key-bytes-max)",
                mirror_key_text (kv->key).text, key_bytes, limits->key_bytes_max);
    }
    if (kv->key.len + kv->value.len + MIRROR_WRAPPING_BYTES > limits->request_bytes_max) {
        s_find (self, KIND_VALUE,
                "the value of %s has %zu bytes, which does not fit in a request of at most %" PRIu64
                " bytes (the gateway's max-request-bytes)",
                mirror_key_text (kv->key).text, kv->value.len, limits->request_bytes_max);
    } else if (kv->value.len > limits->value_bytes_max) {
        s_find (self, KIND_VALUE,
                "the value of %s has %zu bytes, but the limit is %" PRIu64
                " (the group's value-bytes-max)",
                mirror_key_text (kv->key).text, kv->value.len, limits->value_bytes_max);
    }
    if (kv->lease != 0) {
        dt_buffer_append (&self->attached, &kv->lease, sizeof kv->lease);
    }
    self->keys++;
    self->bytes += kv->key.len + kv->value.len;
}

// The pages need not be of one revision, so a compaction at the source cannot make this fail.
static int s_check_keys (s_check_t *self)
{
    mirror_cursor_t cursor = {.etcd = self->mirror->from, .db = self->mirror->db};
    const Mvccpb__KeyValue *kv;
    int code;
    while ((code = mirror_cursor_peek (&cursor, &kv)) == 0 && kv) {
        s_check_key (self, kv);
        self->mirror->show (self->mirror->caller, self->keys, self->bytes);
        cursor.at++;
    }
    mirror_cursor_deinit (&cursor);
    return code;
}

static void s_check_attached (s_check_t *self)
{
    int64_t *ids = (void *) self->attached.data;
    const size_t count = self->attached.bytes / sizeof *ids;
    if (count > 0) {
        qsort (ids, count, sizeof *ids, mirror_lease_compare_ids);
    }
    for (size_t begin = 0, end = 0; begin < count; begin = end) {
        while (end < count && ids[end] == ids[begin]) {
            end++;
        }
        if (end - begin > self->limits->lease_keys_max) {
            s_find (self, KIND_LEASE,
                    "lease %016" PRIx64 " has %zu keys, but the limit is %" PRIu64,
                    (uint64_t) ids[begin], end - begin, self->limits->lease_keys_max);
        }
    }
}

static int s_check_leases (s_check_t *self)
{
    const Dongtingpb__LimitsResponse *limits = self->limits;
    int64_t *ids;
    size_t count;
    const int code = mirror_leases_of_source (&self->mirror->leases, &ids, &count);
    if (code != 0) {
        return code;
    }
    for (size_t i = 0; i < count; i++) {
        if (ids[i] < 0) {
            s_find (self, KIND_LEASE, "lease %" PRId64 " has a negative id, which is not supported",
                    ids[i]);
        }
    }
    if (count > limits->leases_max) {
        s_find (self, KIND_TOTAL,
                "the source has %zu leases, but the limit is %" PRIu64
                " (the group's sessions-max)",
                count, limits->leases_max);
    }
    free (ids);
    return 0;
}

static void s_check_quota (s_check_t *self, uint64_t used, uint64_t limit, const char *unit)
{
    if (used > limit) {
        s_find (self, KIND_TOTAL,
                "the source has %" PRIu64 " %s, but the destination's quota is %" PRIu64
                " (dtctl quota set)",
                used, unit, limit);
    }
}

// Read all keys and leases of the source, and name those that are over a limit of the destination.
static int s_check_limits (mirror_t *mirror)
{
    Dongtingpb__LimitsRequest request = DONGTINGPB__LIMITS_REQUEST__INIT;
    int code = etcd_remote_call (mirror->to, &request.base);
    if (code != 0) {
        return code;
    }
    s_check_t self = {.mirror = mirror, .limits = etcd_remote_answer (mirror->to)};
    mirror->batch.request_bytes_max = self.limits->request_bytes_max;
    code = s_check_keys (&self);
    code = code ? code : s_check_leases (&self);
    if (code == 0) {
        s_check_attached (&self);
        s_check_quota (&self, self.keys, self.limits->quota_keys_max, "keys");
        s_check_quota (&self, self.bytes, self.limits->quota_bytes_max, "bytes of keys and values");
    }
    dt_buffer_deinit (&self.attached);
    if (code != 0 || self.total == 0) {
        return code;
    }
    snprintf (mirror->refusal, sizeof mirror->refusal,
              "nothing was copied, because the source exceeds the destination's limits in %" PRIu64
              " %s; raise the limits, or remove the data from the source",
              self.total, self.total == 1 ? "case" : "cases");
    return ETCD_REMOTE_EXHAUSTED;
}

// Is the other side the same etcd, by whatever address? Then it would follow its own changes for ever. It is
// if it has a lease that the other one is given. Ids of clusters tell nothing: all that were started with the
// same names have the same.
static int s_check_apart (mirror_t *mirror)
{
    mirror_lease_t lease = {0};
    int64_t id;
    randombytes_buf (&id, sizeof id);
    id = (id & INT64_MAX) | 1;
    int code = mirror_lease_grant (mirror->to, id, S_PROBE_TTL_S);
    if (code != 0) {
        return code;
    }
    code = mirror_lease_ask (mirror->from, id, &lease);
    int revoked = mirror_lease_revoke (mirror->to, id);
    if (lease.ttl_s > 0) {
        snprintf (mirror->refusal, sizeof mirror->refusal,
                  "the source (FROM) and the destination (--to) are the same etcd cluster");
        return ETCD_REMOTE_INVALID;
    }
    return code ? code : revoked;
}

// Ask gRPC's health service whether the destination has the service Move. Calling a method of Move
// would not do: etcd resets the stream of an unknown method so early that libcurl often loses the
// answer. For the same reason, a server that serves keys but never answers this question has no Move.
static int s_find_move (etcd_remote_t *to, bool *has_move)
{
    Grpc__Health__V1__HealthCheckRequest request = GRPC__HEALTH__V1__HEALTH_CHECK_REQUEST__INIT;
    request.service = "dongtingpb.Move";
    int code = 0;
    for (int tries = 0; tries < S_HEALTH_TRIES && code == 0; tries++) {
        code = etcd_remote_call (to, &request.base);
        *has_move = code == 0;
        if (code == 0 || code == ETCD_REMOTE_NOT_FOUND || code == ETCD_REMOTE_UNIMPLEMENTED) {
            return 0;
        }
        if (code == ETCD_REMOTE_UNAVAILABLE) {
            code = mirror_get (to, MIRROR_ZERO, 0);
        }
    }
    return code;
}

// What is over there and not here would go.
static int s_check_room (mirror_t *mirror)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    request.key = request.range_end = MIRROR_ZERO;
    request.count_only = true;
    int code = etcd_remote_call (mirror->to, &request.base);
    if (code != 0) {
        return code;
    }
    const Etcdserverpb__RangeResponse *answer = etcd_remote_answer (mirror->to);
    const int64_t count = answer->count;
    mirror->replaced = answer->header->revision;
    if (count > 0 && !mirror->replaces) {
        snprintf (mirror->refusal, sizeof mirror->refusal,
                  "the destination has %" PRId64
                  " keys already; give --replace to overwrite them with the source's keys and to "
                  "remove any key that the source does not have",
                  count);
        return ETCD_REMOTE_PRECONDITION;
    }
    return 0;
}

// Every version of etcd refuses a login with FAILED_PRECONDITION while authentication is disabled.
// Authentication needs a user, so most servers are spared the failed login in their logs.
static int s_has_auth (etcd_remote_t *etcd, bool *has_auth)
{
    Etcdserverpb__AuthUserListRequest list = ETCDSERVERPB__AUTH_USER_LIST_REQUEST__INIT;
    int code = etcd_remote_call (etcd, &list.base);
    *has_auth = false;
    if (code == 0 &&
        ((const Etcdserverpb__AuthUserListResponse *) etcd_remote_answer (etcd))->n_users == 0) {
        return 0;
    }
    Etcdserverpb__AuthenticateRequest login = ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
    login.name = login.password = "dtctl import-etcd";
    code = etcd_remote_call (etcd, &login.base);
    *has_auth = code == ETCD_REMOTE_INVALID;
    return *has_auth || code == ETCD_REMOTE_PRECONDITION ? 0 : code;
}

// etcd's API does not reveal passwords, so users cannot be copied.
static int s_check_auth (mirror_t *mirror)
{
    bool is_needed = mirror->db && mirror->db->has_auth, has_auth = false;
    int code = mirror->db ? 0 : s_has_auth (mirror->from, &is_needed);
    code = code || !is_needed ? code : s_has_auth (mirror->to, &has_auth);
    if (code != 0 || !is_needed || has_auth) {
        return code;
    }
    snprintf (mirror->refusal, sizeof mirror->refusal,
              "the source has authentication enabled, but the destination would serve the keys "
              "without it. Users and roles are not copied, so create them there, run etcdctl auth "
              "enable, and put root:PASSWORD@ before the address in --to. Or give --without-auth");
    return ETCD_REMOTE_PRECONDITION;
}

// Find out whether the destination takes the keys' versions.
static int s_check_versions (mirror_t *mirror)
{
    const int code =
        mirror->revisions.has_move ? mirror_batch_ask_for_versions (&mirror->batch, mirror->to) : 0;
    if (code != 0 || mirror->batch.has_versions || mirror->revisions.renumbers) {
        return code;
    }
    snprintf (mirror->refusal, sizeof mirror->refusal,
              "the destination cannot keep the keys' versions, so they may go back, and a program "
              "that draws ids from a version would repeat ids. It is etcd or an old gateway, and "
              "etcd's API cannot set a version. If no program relies on versions, give --renumber, "
              "and restart all programs when you switch them over");
    return ETCD_REMOTE_PRECONDITION;
}

int mirror_prepare (mirror_t *self)
{
    self->batch.piece = dt_piece (MIRROR_BATCH_BYTES / 4);
    int code = self->db ? 0 : s_check_apart (self);
    code = code ? code : s_check_room (self);
    code = code ? code : s_find_move (self->to, &self->revisions.has_move);
    code = code || !self->revisions.has_move ? code : s_check_limits (self);
    code = code ? code : s_check_versions (self);
    return code || self->opens ? code : s_check_auth (self);
}
