// What import-etcd remembers of expired keys, with two pretended servers and a pretended clock.

#include <check.h>
#include <string.h>

#include "dtkv/service/etcd/etcd_mirror.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"
#include "dtkv/service/service_retry.h"
#include "tests/run_suite.h"

enum { TTL_S = 10, ROUNDS = 500, HELD = 1 };

// A server has only leases, whose ids are below ROUNDS. The key of lease N is put at revision N.
struct etcd_remote {
    bool has[ROUNDS];
    int64_t revision;
    ProtobufCMessage *answer;
};

static etcd_remote_t s_from, s_to;
static uint64_t s_now_ms;
static Mvccpb__Event *s_event; // The next answer of the watch, or NULL.

uint64_t service_now_ms (void)
{
    return s_now_ms;
}

void service_note (service_caller_t *self, const char *format, ...)
{
    (void) self;
    ck_abort_msg ("unexpected warning: %s", format);
}

const char *etcd_remote_error (const etcd_remote_t *self)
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

static ProtobufCMessage *s_answer_for_keys (etcd_remote_t *self, const ProtobufCMessage *request)
{
    Etcdserverpb__ResponseHeader header = ETCDSERVERPB__RESPONSE_HEADER__INIT;
    if (request->descriptor == &etcdserverpb__txn_request__descriptor) {
        const Etcdserverpb__RequestOp *op =
            ((const Etcdserverpb__TxnRequest *) request)->success[0]->request_txn->success[0];
        Etcdserverpb__TxnResponse written = ETCDSERVERPB__TXN_RESPONSE__INIT;
        Etcdserverpb__TxnResponse guarded = ETCDSERVERPB__TXN_RESPONSE__INIT;
        Etcdserverpb__ResponseOp response = ETCDSERVERPB__RESPONSE_OP__INIT, *responses = &response;
        guarded.succeeded = true;
        response.response_case = ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_TXN;
        response.response_txn = &guarded;
        written.n_responses = 1;
        written.responses = &responses;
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

void *etcd_remote_take_answer (etcd_remote_t *self)
{
    ProtobufCMessage *answer = self->answer;
    self->answer = NULL;
    return answer;
}

const void *etcd_remote_answer (const etcd_remote_t *self)
{
    return self->answer;
}

int etcd_remote_call (etcd_remote_t *self, const ProtobufCMessage *request)
{
    const ProtobufCMessageDescriptor *type = request->descriptor;
    protobuf_c_message_free_unpacked (etcd_remote_take_answer (self), NULL);
    if (type == &etcdserverpb__lease_time_to_live_request__descriptor) {
        Etcdserverpb__LeaseTimeToLiveResponse left =
            ETCDSERVERPB__LEASE_TIME_TO_LIVE_RESPONSE__INIT;
        const int64_t id = ((const Etcdserverpb__LeaseTimeToLiveRequest *) request)->id;
        left.ttl = self->has[id] ? TTL_S : -1;
        left.grantedttl = TTL_S;
        self->answer = s_copy (&left.base);
    } else if (type == &etcdserverpb__lease_grant_request__descriptor) {
        self->has[((const Etcdserverpb__LeaseGrantRequest *) request)->id] = true;
    } else if (type == &etcdserverpb__range_request__descriptor ||
               type == &etcdserverpb__txn_request__descriptor) {
        self->answer = s_answer_for_keys (self, request);
    } else { // An empty list makes the mirror ask for each lease.
        ck_assert_ptr_eq (type, &etcdserverpb__lease_leases_request__descriptor);
        self->answer = protobuf_c_message_unpack (&etcdserverpb__lease_leases_response__descriptor,
                                                  NULL, 0, NULL);
    }
    return 0;
}

int etcd_remote_call_many (etcd_remote_t *self, const ProtobufCMessage *const *requests,
                           size_t count, etcd_remote_answer_fn *each, void *context)
{
    (void) self, (void) count, (void) each, (void) context;
    ck_assert_ptr_eq (requests[0]->descriptor, &etcdserverpb__lease_keep_alive_request__descriptor);
    return 0;
}

int etcd_remote_call_together (etcd_remote_t *self, const ProtobufCMessage *const *requests,
                               size_t count, int *codes, etcd_remote_code_t harmless)
{
    (void) harmless;
    for (size_t i = 0; i < count; i++) {
        codes[i] = etcd_remote_call (self, requests[i]);
    }
    return 0;
}

etcd_remote_watch_t *etcd_remote_watch_new (etcd_remote_t *self, const ProtobufCMessage *request)
{
    (void) self, (void) request;
    return NULL;
}

int etcd_remote_watch_next (etcd_remote_watch_t *self, uint32_t wait_ms, ProtobufCMessage **answer)
{
    (void) self;
    Etcdserverpb__WatchResponse response = ETCDSERVERPB__WATCH_RESPONSE__INIT;
    response.events = &s_event;
    response.n_events = 1;
    *answer = s_event ? s_copy (&response.base) : NULL;
    s_event = NULL;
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
