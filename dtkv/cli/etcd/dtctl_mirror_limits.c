#include "dtkv/cli/etcd/dtctl_mirror_limits.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/etcd/dtctl_mirror_cursor.h"
#include "dtkv/etcd/proto/dongtingpb.pb-c.h"

enum { NAMED_MAX = 20 }; // Of each kind of finding. The rest are only counted.

typedef enum { KIND_KEY, KIND_VALUE, KIND_LEASE, KIND_TOTAL, KINDS } s_kind_t;

typedef struct {
    mirror_t *mirror;
    const Dongtingpb__LimitsResponse *limits;
    uint64_t findings[KINDS];
    uint64_t keys, bytes; // Of the source, so far.
    dt_buffer_t attached; // An int64_t for each key that has a lease: the lease's id.
} s_check_t;

static __attribute__ ((format (printf, 3, 4))) void s_find (s_check_t *self, s_kind_t kind,
                                                            const char *format, ...)
{
    if (self->findings[kind]++ >= NAMED_MAX) {
        return;
    }
    char text[1024];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (text, sizeof text, format, arguments);
    va_end (arguments);
    dtctl_progress_clear (self->mirror->progress);
    dtctl_complain ("import-etcd: %s", text);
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
        dtctl_progress_show (self->mirror->progress, self->keys, self->bytes);
        mirror_cursor_advance (&cursor);
    }
    mirror_cursor_deinit (&cursor);
    return code;
}

static int s_by_id (const void *one, const void *other)
{
    const int64_t a = *(const int64_t *) one, b = *(const int64_t *) other;
    return (a > b) - (a < b);
}

static void s_check_attached (s_check_t *self)
{
    int64_t *ids = (void *) self->attached.data;
    const size_t count = self->attached.bytes / sizeof *ids;
    if (count > 0) {
        qsort (ids, count, sizeof *ids, s_by_id);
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
                "the source has %zu leases, but the limit is %" PRIu64 " (the nodes' sessions-max)",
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

static int s_check (s_check_t *self)
{
    int code = s_check_keys (self);
    code = code ? code : s_check_leases (self);
    if (code != 0) {
        return code;
    }
    s_check_attached (self);
    s_check_quota (self, self->keys, self->limits->quota_keys_max, "keys");
    s_check_quota (self, self->bytes, self->limits->quota_bytes_max, "bytes of keys and values");
    uint64_t findings = 0;
    for (size_t kind = 0; kind < KINDS; kind++) {
        findings += self->findings[kind];
    }
    if (findings == 0) {
        return 0;
    }
    snprintf (self->mirror->refusal, sizeof self->mirror->refusal,
              "nothing was copied, because the source exceeds the destination's limits in %" PRIu64
              " %s; raise the limits, or remove the data from the source",
              findings, findings == 1 ? "case" : "cases");
    return DTCTL_ETCD_EXHAUSTED;
}

int mirror_check_limits (mirror_t *mirror)
{
    ProtobufCMessage *answer = NULL;
    Dongtingpb__LimitsRequest request = DONGTINGPB__LIMITS_REQUEST__INIT;
    int code = dtctl_etcd_call (mirror->to, "dongtingpb.Move/Limits", &request.base,
                                &dongtingpb__limits_response__descriptor, &answer);
    if (code != 0) {
        return code;
    }
    s_check_t self = {.mirror = mirror, .limits = (const void *) answer};
    mirror->batch.request_bytes_max = self.limits->request_bytes_max;
    mirror->has_import = self.limits->has_import;
    code = s_check (&self);
    dt_buffer_deinit (&self.attached);
    protobuf_c_message_free_unpacked (answer, NULL);
    return code;
}
