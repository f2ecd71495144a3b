#include "tests/etcd/fake_methods.h"

#include "base/dt_assert.h"
#include "dtkv/etcd/rpc/etcd_query.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"

enum { BLOB_BYTES = 32 * 1024 }; // of one answer

size_t fake_calls, fake_gone, fake_blob_bytes, fake_waited;

static int s_known; // what a context points to

static void s_meet (etcd_call_t *call)
{
    if (!etcd_call_context (call)) {
        etcd_call_set_context (call, &s_known);
        fake_calls++;
    }
}

static void s_on_gone (etcd_call_t *call)
{
    dt_assert (etcd_call_context (call) == &s_known);
    fake_calls--;
    fake_gone++;
}

static void s_end (etcd_call_t *call, etcd_code_t code, const char *text)
{
    fake_calls--;
    etcd_call_end (call, code, text);
}

static void s_on_range (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__RangeRequest *request = (const Etcdserverpb__RangeRequest *) message;
    Mvccpb__KeyValue pair = MVCCPB__KEY_VALUE__INIT;
    Mvccpb__KeyValue *pairs = &pair;
    Etcdserverpb__RangeResponse answer = ETCDSERVERPB__RANGE_RESPONSE__INIT;
    s_meet (call);
    if (request->key.len == 0) {
        s_end (call, ETCD_INVALID_ARGUMENT, "etcdserver: key is not provided");
        return;
    }
    pair.key = request->key;
    answer.kvs = &pairs;
    answer.n_kvs = 1;
    answer.count = request->limit;
    fake_calls--;
    etcd_call_reply (call, &answer.base);
}

static void s_on_txn (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__TxnRequest *request = (const Etcdserverpb__TxnRequest *) message;
    Etcdserverpb__TxnResponse answer = ETCDSERVERPB__TXN_RESPONSE__INIT;
    s_meet (call);
    answer.succeeded = request->n_compare > 0;
    fake_calls--;
    etcd_call_reply (call, &answer.base);
}

static void s_put_later (void *argument)
{
    etcd_call_t **call = argument; // where s_on_put left it
    Etcdserverpb__PutResponse answer = ETCDSERVERPB__PUT_RESPONSE__INIT;
    if (*call) {
        etcd_call_t *answered = *call;
        *call = NULL;
        fake_calls--;
        etcd_call_reply (answered, &answer.base);
    }
}

enum { PUTS_MAX = 64 };
static etcd_call_t *s_puts[PUTS_MAX]; // that wait for the end of the turn

static void s_on_put (etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) message;
    s_meet (call);
    for (int i = 0; i < PUTS_MAX; i++) {
        if (!s_puts[i]) {
            s_puts[i] = call;
            tcp_loop_defer (etcd_call_loop (call), s_put_later, &s_puts[i]);
            return;
        }
    }
    s_end (call, ETCD_RESOURCE_EXHAUSTED, "etcdserver: too many requests");
}

static void s_on_put_gone (etcd_call_t *call)
{
    s_on_gone (call);
    for (int i = 0; i < PUTS_MAX; i++) {
        s_puts[i] = s_puts[i] == call ? NULL : s_puts[i];
    }
}

static void s_on_watch (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__WatchRequest *request = (const Etcdserverpb__WatchRequest *) message;
    Etcdserverpb__WatchResponse answer = ETCDSERVERPB__WATCH_RESPONSE__INIT;
    s_meet (call);
    answer.created =
        request->request_union_case == ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
    etcd_call_answer (call, &answer.base);
}

static void s_on_watch_end (etcd_call_t *call)
{
    s_meet (call);
    s_end (call, ETCD_OK, NULL);
}

static void s_on_grant (etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) message;
    s_meet (call);
}

// The context of a snapshot stays &s_known: there is one at a time, and this is how much of it is sent.
static size_t s_sent;

static void s_on_room (etcd_call_t *call)
{
    static uint8_t blob[BLOB_BYTES];
    Etcdserverpb__SnapshotResponse answer = ETCDSERVERPB__SNAPSHOT_RESPONSE__INIT;
    while (s_sent < fake_blob_bytes && !etcd_call_is_full (call)) {
        answer.blob = (ProtobufCBinaryData){.len = BLOB_BYTES, .data = blob};
        etcd_call_answer (call, &answer.base);
        s_sent += BLOB_BYTES;
        size_t waiting = etcd_call_waiting (call);
        fake_waited = waiting > fake_waited ? waiting : fake_waited;
    }
    if (s_sent >= fake_blob_bytes) {
        s_end (call, ETCD_OK, NULL);
    }
}

static void s_on_snapshot (etcd_call_t *call, const ProtobufCMessage *message)
{
    (void) message;
    s_meet (call);
    s_sent = 0;
    s_on_room (call);
}

static void s_on_page (etcd_call_t *call, const char *query)
{
    const bool excludes = etcd_query_has (query, "exclude", "NOSPACE");
    dt_assert (!excludes || etcd_query_has (query, "exclude", NULL));
    dt_buffer_t body = {0};
    dt_buffer_printf (&body, "%s\n", excludes ? "ok" : "full");
    etcd_call_show (call, excludes ? 200 : 503, ETCD_PAGE_TEXT, &body);
    dt_buffer_deinit (&body);
}

static const etcd_method_t s_methods[] = {
    {.path = "/health", .on_page = s_on_page},
    {.path = "/etcdserverpb.KV/Range",
     .json_path = "/v3/kv/range",
     .request = &etcdserverpb__range_request__descriptor,
     .answer = &etcdserverpb__range_response__descriptor,
     .on_message = s_on_range},
    {.path = "/etcdserverpb.KV/Txn",
     .json_path = "/v3/kv/txn",
     .request = &etcdserverpb__txn_request__descriptor,
     .answer = &etcdserverpb__txn_response__descriptor,
     .on_message = s_on_txn},
    {.path = "/etcdserverpb.KV/Put",
     .json_path = "/v3/kv/put",
     .request = &etcdserverpb__put_request__descriptor,
     .answer = &etcdserverpb__put_response__descriptor,
     .on_message = s_on_put,
     .on_gone = s_on_put_gone},
    {.path = "/etcdserverpb.Watch/Watch",
     .json_path = "/v3/watch",
     .request = &etcdserverpb__watch_request__descriptor,
     .answer = &etcdserverpb__watch_response__descriptor,
     .streams = true,
     .on_message = s_on_watch,
     .on_end = s_on_watch_end,
     .on_gone = s_on_gone},
    {.path = "/etcdserverpb.Lease/LeaseGrant",
     .json_path = "/v3/lease/grant",
     .request = &etcdserverpb__lease_grant_request__descriptor,
     .answer = &etcdserverpb__lease_grant_response__descriptor,
     .on_message = s_on_grant,
     .on_gone = s_on_gone},
    {.path = "/etcdserverpb.Maintenance/Snapshot",
     .json_path = "/v3/maintenance/snapshot",
     .request = &etcdserverpb__snapshot_request__descriptor,
     .answer = &etcdserverpb__snapshot_response__descriptor,
     .streams = true,
     .on_message = s_on_snapshot,
     .on_gone = s_on_gone,
     .on_room = s_on_room},
    {0},
};

const etcd_method_t *const fake_tables[] = {s_methods, NULL};
