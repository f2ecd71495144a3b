// What import-etcd remembers of expired keys, with two pretended servers and a pretended clock.

#include <check.h>
#include <string.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/etcd/dtctl_mirror.h"
#include "dtkv/etcd/proto/etcdserverpb.pb-c.h"
#include "tests/run_suite.h"

enum { TTL_S = 10, ROUNDS = 500, HELD = 1 };

// A server has only leases, whose ids are below ROUNDS. The key of lease N is put at revision N.
struct dtctl_etcd {
    bool has[ROUNDS];
    int64_t revision;
};

static dtctl_etcd_t s_from, s_to;
static uint64_t s_now_ms;
static Mvccpb__Event *s_event; // The next answer of the watch, or NULL.

uint64_t dtctl_now_ms (void)
{
    return s_now_ms;
}

bool dtctl_interrupted (void)
{
    return false;
}

void dtctl_complain (const char *format, ...)
{
    ck_abort_msg ("unexpected warning: %s", format);
}

void dtctl_progress_show (dtctl_progress_t *self, uint64_t keys, uint64_t bytes)
{
    (void) self, (void) keys, (void) bytes;
}

void dtctl_progress_clear (dtctl_progress_t *self)
{
    (void) self;
}

const char *dtctl_etcd_error (const dtctl_etcd_t *self)
{
    (void) self;
    return "";
}

static ProtobufCMessage *s_copy (const ProtobufCMessage *message)
{
    uint8_t packed[256];
    ck_assert_uint_le (protobuf_c_message_get_packed_size (message), sizeof packed);
    const size_t bytes = protobuf_c_message_pack (message, packed);
    return protobuf_c_message_unpack (message->descriptor, NULL, bytes, packed);
}

static ProtobufCMessage *s_answer_for_keys (dtctl_etcd_t *self, const ProtobufCMessage *request)
{
    Etcdserverpb__ResponseHeader header = ETCDSERVERPB__RESPONSE_HEADER__INIT;
    if (request->descriptor == &etcdserverpb__txn_request__descriptor) {
        const Etcdserverpb__RequestOp *op =
            ((const Etcdserverpb__TxnRequest *) request)->success[0];
        Etcdserverpb__TxnResponse written = ETCDSERVERPB__TXN_RESPONSE__INIT;
        // The mirror also reads the keys that it has written. None of them existed before.
        ck_assert_int_ne (op->request_case, ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE);
        self->revision += op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
        header.revision = self->revision;
        written.header = &header;
        return s_copy (&written.base);
    }
    int64_t lease = 0;
    const ProtobufCBinaryData key = ((const Etcdserverpb__RangeRequest *) request)->key;
    memcpy (&lease, key.data, key.len);
    Mvccpb__KeyValue kv = MVCCPB__KEY_VALUE__INIT, *kvs = &kv;
    Etcdserverpb__RangeResponse found = ETCDSERVERPB__RANGE_RESPONSE__INIT;
    kv.key = kv.value = key;
    kv.mod_revision = lease;
    header.revision = self->revision;
    found.header = &header;
    found.kvs = &kvs;
    found.n_kvs = lease > 0 && lease <= self->revision;
    return s_copy (&found.base);
}

int dtctl_etcd_call (dtctl_etcd_t *self, const char *method, const ProtobufCMessage *request,
                     const ProtobufCMessageDescriptor *type, ProtobufCMessage **answer)
{
    if (strcmp (method, "etcdserverpb.Lease/LeaseTimeToLive") == 0) {
        Etcdserverpb__LeaseTimeToLiveResponse left =
            ETCDSERVERPB__LEASE_TIME_TO_LIVE_RESPONSE__INIT;
        const int64_t id = ((const Etcdserverpb__LeaseTimeToLiveRequest *) request)->id;
        left.ttl = self->has[id] ? TTL_S : -1;
        left.grantedttl = TTL_S;
        *answer = s_copy (&left.base);
    } else if (strstr (method, ".KV/")) {
        *answer = s_answer_for_keys (self, request);
    } else { // An empty list makes the mirror ask for each lease.
        ck_assert_str_eq (method, "etcdserverpb.Lease/LeaseLeases");
        *answer = protobuf_c_message_unpack (type, NULL, 0, NULL);
    }
    return 0;
}

int dtctl_etcd_do (dtctl_etcd_t *self, const char *method, const ProtobufCMessage *request,
                   const ProtobufCMessageDescriptor *type)
{
    (void) type;
    ck_assert_str_eq (method, "etcdserverpb.Lease/LeaseGrant");
    self->has[((const Etcdserverpb__LeaseGrantRequest *) request)->id] = true;
    return 0;
}

int dtctl_etcd_call_many (dtctl_etcd_t *self, const char *method,
                          const ProtobufCMessage *const *requests, size_t count,
                          const ProtobufCMessageDescriptor *type, dtctl_etcd_answer_fn *each,
                          void *context)
{
    (void) self, (void) requests, (void) count, (void) type, (void) each, (void) context;
    ck_assert_str_eq (method, "etcdserverpb.Lease/LeaseKeepAlive");
    return 0;
}

dtctl_etcd_watch_t *dtctl_etcd_watch_new (dtctl_etcd_t *self, const char *method,
                                          const ProtobufCMessage *request)
{
    (void) self, (void) method, (void) request;
    return NULL;
}

int dtctl_etcd_watch_next (dtctl_etcd_watch_t *self, uint32_t wait_ms,
                           const ProtobufCMessageDescriptor *type, ProtobufCMessage **answer)
{
    (void) self, (void) type;
    Etcdserverpb__WatchResponse response = ETCDSERVERPB__WATCH_RESPONSE__INIT;
    response.events = &s_event;
    response.n_events = 1;
    *answer = s_event ? s_copy (&response.base) : NULL;
    s_now_ms += wait_ms;
    return 0;
}

// The mirror sees a put or a delete of the key that belongs to a lease.
static void s_follow (mirror_t *mirror, int64_t lease, Mvccpb__Event__EventType type)
{
    Mvccpb__KeyValue kv = MVCCPB__KEY_VALUE__INIT;
    Mvccpb__Event event = MVCCPB__EVENT__INIT;
    kv.key = (ProtobufCBinaryData){sizeof lease, (uint8_t *) &lease};
    kv.value = kv.key;
    kv.mod_revision = mirror->seen + 1;
    kv.lease = type == MVCCPB__EVENT__EVENT_TYPE__PUT ? lease : 0;
    event.type = type;
    event.kv = &kv;
    s_event = &event;
    const int code = mirror_follow (mirror, NULL, 0);
    s_event = NULL;
    ck_assert_int_eq (code, 0);
}

static void s_let_a_ttl_pass (mirror_t *mirror)
{
    for (int i = 0; i <= TTL_S; i++) {
        ck_assert_int_eq (mirror_follow (mirror, NULL, 1000), 0);
    }
}

static mirror_entry_state_t s_state (mirror_t *mirror, int64_t lease)
{
    const ProtobufCBinaryData key = {sizeof lease, (uint8_t *) &lease};
    return mirror_record_entry (&mirror->record, key)->state;
}

START_TEST (an_expired_key_is_remembered_only_while_the_destination_has_its_lease)
{
    mirror_t mirror = {
        .from = &s_from,
        .to = &s_to,
        .leases = {.from = &s_from, .to = &s_to},
        .revisions = {.is_unable = true},
        .seen = 1,
    };
    for (int64_t lease = HELD; lease < ROUNDS; lease++) {
        s_from.has[lease] = true;
        s_follow (&mirror, lease, MVCCPB__EVENT__EVENT_TYPE__PUT);
        s_now_ms += (uint64_t) TTL_S * 1000;
        s_from.has[lease] = false;
        s_follow (&mirror, lease, MVCCPB__EVENT__EVENT_TYPE__DELETE);
        s_let_a_ttl_pass (&mirror);
        ck_assert_int_eq (s_state (&mirror, lease), MIRROR_ENTRY_LEFT);
        s_to.has[lease] = lease == HELD; // Only this one's holder has switched over.
    }
    ck_assert_int_eq (s_state (&mirror, HELD), MIRROR_ENTRY_LEFT);
    ck_assert_uint_lt (mirror.record.capacity, ROUNDS / 4);
    ck_assert_uint_lt (mirror.leases.left.count, 5);

    s_to.has[HELD] = false;
    s_let_a_ttl_pass (&mirror);
    s_let_a_ttl_pass (&mirror);
    ck_assert_int_eq (s_state (&mirror, HELD), MIRROR_ENTRY_ABSENT);
    ck_assert_uint_eq (mirror.leases.left.count, 0);
    mirror_deinit (&mirror);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("etcd_mirror");
    TCase *tcase = tcase_create ("expired");
    tcase_add_test (tcase, an_expired_key_is_remembered_only_while_the_destination_has_its_lease);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
