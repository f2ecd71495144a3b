// KV but for its transactions.

#include "dtkv/client/calls/client_lease.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/etcd/api/etcd_download.h"
#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/rpc/etcd_message.h"
#include "dtkv/etcd/store/etcd_compactor.h"
#include "dtkv/etcd/store/etcd_range.h"
#include "dtkv/etcd/store/etcd_txn_check.h"

typedef struct {
    etcd_unary_t unary;
    Etcdserverpb__RangeRequest request; // but for its keys
    dt_buffer_t key;                    // of one key alone
    bool omits_value;                   // of that key: the store is asked to leave it out
    etcd_range_t range;                 // of several; its term is also that of one key
} s_range_t;

static void s_range_destroy (s_range_t *self)
{
    dt_buffer_deinit (&self->key);
    etcd_range_deinit (&self->range);
    free (self);
}

// --- Range ---------------------------------------------------------------------------------------

static void s_answer_range (s_range_t *self, Etcdserverpb__RangeResponse *answer, uint64_t revision)
{
    Etcdserverpb__ResponseHeader header;
    etcd_store_header (self->unary.store, &header, revision);
    header.raft_term = self->range.term ? self->range.term : header.raft_term;
    answer->header = &header;
    etcd_call_reply (self->unary.call, &answer->base);
    answer->header = NULL;
}

static void s_get (s_range_t *self);

static void s_answer_key (s_range_t *self, const dt_result_t *result)
{
    Etcdserverpb__RangeResponse answer = ETCDSERVERPB__RANGE_RESPONSE__INIT;
    Mvccpb__KeyValue row;
    Mvccpb__KeyValue *rows = &row;
    dt_node_t node;
    if (dt_result_node (result, &node) && !(node.flags & DT_NODE_DIRECTORY)) {
        answer.count = 1;
        etcd_store_key_value (&row, dt_bytes (self->key.data, self->key.bytes), &node);
        if (!self->request.count_only && etcd_rows_passes (&self->request, &row)) {
            row.value = self->request.keys_only ? (ProtobufCBinaryData){0} : row.value;
            answer.kvs = &rows;
            answer.n_kvs = 1;
        }
    }
    s_answer_range (self, &answer, result->index);
}

static void s_on_got (void *user, const dt_result_t *result)
{
    s_range_t *self = user;
    etcd_call_t *call = self->unary.call;
    const bool is_read = dt_code_is_success (result->code) || result->code == DT_NOT_FOUND;
    if (!is_read) {
        etcd_unary_fail (&self->unary, etcd_range_error (&self->request, result));
    } else if (call && etcd_store_is_future (self->unary.store, result, self->request.revision)) {
        etcd_error_end (call, ETCD_ERROR_FUTURE_REVISION);
    } else if (call) {
        s_answer_key (self, result);
    }
    s_range_destroy (self);
}

static void s_on_ranged (void *user, bool done, etcd_error_t error)
{
    s_range_t *self = user;
    if (!done) {
        etcd_unary_fail (&self->unary, error);
    } else if (self->unary.call) {
        Etcdserverpb__RangeResponse answer = ETCDSERVERPB__RANGE_RESPONSE__INIT;
        etcd_range_answer (&self->range, &answer);
        s_answer_range (self, &answer, self->range.revision);
    }
    s_range_destroy (self);
}

static void s_get (s_range_t *self)
{
    dt_call_options_t options = {
        .flags = DT_META | (self->omits_value ? DT_NO_VALUES : 0),
    };
    dt_bytes_t path = etcd_store_path (self->unary.store, self->key.data, self->key.bytes);
    etcd_store_t *source = self->unary.store;
    if (self->request.serializable) {
        source = etcd_store_serializable (self->unary.store, &options);
        self->range.term = etcd_store_term (self->unary.store);
    }
    if (self->request.revision > 0) {
        ETCD_STORE_ASK (source, s_on_got, self, dt_client_get_at_async, path,
                        (uint64_t) self->request.revision, &options);
    } else {
        ETCD_STORE_ASK (source, s_on_got, self, dt_client_get_async, path, &options);
    }
}

static void s_range (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__RangeRequest *request = (const void *) message;
    etcd_error_t error;
    if (!etcd_range_check (request, &error)) {
        etcd_error_end (call, error);
        return;
    }
    s_range_t *self = etcd_unary_begin (call, sizeof *self);
    if (!self) {
        return;
    }
    self->request = *request;
    if (request->range_end.len == 0) {
        dt_buffer_append (&self->key, request->key.data, request->key.len);
        self->omits_value = request->keys_only || request->count_only;
        s_get (self);
    } else {
        etcd_range_init (&self->range, self->unary.store, request);
        etcd_range_fetch (&self->range, s_on_ranged, self);
    }
}

// --- Put, DeleteRange and Compact ------------------------------------------------------------------

typedef struct {
    etcd_unary_t unary;
    dt_buffer_t key; // if the put tells what was there
} s_put_t;

static void s_on_put (void *user, const dt_result_t *result)
{
    s_put_t *self = user;
    if (etcd_unary_check (&self->unary, result)) {
        Etcdserverpb__PutResponse answer = ETCDSERVERPB__PUT_RESPONSE__INIT;
        Mvccpb__KeyValue before;
        dt_node_t node;
        if (self->key.bytes > 0 && dt_result_node (result, &node)) {
            etcd_store_key_value (&before, dt_bytes (self->key.data, self->key.bytes), &node);
            answer.prev_kv = &before;
        }
        etcd_unary_reply (&self->unary, &answer.base, result->index);
    }
    dt_buffer_deinit (&self->key);
    free (self);
}

static void s_put (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__PutRequest *request = (const void *) message;
    etcd_error_t error;
    if (!etcd_put_check (request, &error)) {
        etcd_error_end (call, error);
        return;
    }
    if (request->ignore_value || request->ignore_lease) {
        etcd_txn_single (call, message);
        return;
    }
    s_put_t *self = etcd_unary_begin (call, sizeof *self);
    if (!self) {
        return;
    }
    etcd_store_t *store = self->unary.store;
    dt_call_options_t options = {.flags = DT_PARENTS};
    if (request->prev_kv) {
        options.flags |= DT_PREVIOUS | DT_META;
        dt_buffer_append (&self->key, request->key.data, request->key.len);
    }
    dt_bytes_t path = etcd_store_path (store, request->key.data, request->key.len);
    dt_bytes_t value = dt_bytes (request->value.data, request->value.len);
    if (request->lease) {
        ETCD_STORE_ASK (store, s_on_put, self, dt_client_put_attached_async, path, value,
                        etcd_store_session (request->lease), &options);
    } else {
        ETCD_STORE_ASK (store, s_on_put, self, dt_client_put_async, path, value, &options);
    }
}

typedef struct {
    etcd_unary_t unary;
    ProtobufCMessage *request; // Owned; NULL without prev_kv.
} s_delete_t;

static void s_on_deleted (void *unary, const dt_result_t *result)
{
    const s_delete_t *self = unary;
    if (self->unary.call && self->request && etcd_error_is_reply_limit (result)) {
        etcd_txn_single (self->unary.call, self->request);
    } else if (etcd_unary_check (unary, result)) {
        Etcdserverpb__DeleteRangeResponse answer = ETCDSERVERPB__DELETE_RANGE_RESPONSE__INIT;
        etcd_rows_t rows;
        etcd_rows_init (&rows, NULL);
        etcd_rows_answer_deleted (&rows, result, &answer);
        etcd_unary_reply (unary, &answer.base, result->index);
        etcd_rows_deinit (&rows);
    }
    protobuf_c_message_free_unpacked (self->request, NULL);
    free (unary);
}

static void s_delete (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__DeleteRangeRequest *request = (const void *) message;
    if (request->key.len == 0) {
        etcd_error_end (call, ETCD_ERROR_EMPTY_KEY);
        return;
    }
    s_delete_t *self = etcd_unary_begin (call, sizeof *self);
    if (!self) {
        return;
    }
    self->request = request->prev_kv ? etcd_message_copy (message) : NULL;
    dt_buffer_t names = {0};
    dt_range_t range = etcd_range_of (&request->key, &request->range_end, &names);
    dt_call_options_t options = {.flags =
                                     DT_ABSENT_OK | (request->prev_kv ? DT_PREVIOUS | DT_META : 0)};
    ETCD_STORE_ASK (self->unary.store, s_on_deleted, self, dt_client_range_remove_async,
                    etcd_store_root (self->unary.store), &range, &options);
    dt_buffer_deinit (&names);
}

typedef struct {
    etcd_unary_t unary;
    int64_t revision;
} s_compact_t;

static void s_on_compacted (void *user, const dt_result_t *result)
{
    s_compact_t *self = user;
    if (result->code == DT_CLIENT_REQ_ERROR) {
        etcd_unary_fail (&self->unary, ETCD_ERROR_FUTURE_REVISION);
    } else if (etcd_unary_check (&self->unary, result)) {
        etcd_compactor_note_request (etcd_call_compactor (self->unary.call),
                                     (uint64_t) self->revision);
        etcd_unary_reply (&self->unary, NULL, result->index);
    }
    free (self);
}

// The store would also accept an index between the current revision and its own.
static void s_on_present (void *user, const dt_result_t *result)
{
    s_compact_t *self = user;
    if (result->index == 0) {
        etcd_unary_fail (&self->unary, etcd_error_of_result (result));
    } else if (self->unary.call &&
               etcd_store_is_future (self->unary.store, result, self->revision)) {
        etcd_error_end (self->unary.call, ETCD_ERROR_FUTURE_REVISION);
    } else if (self->unary.call) {
        ETCD_STORE_ASK (self->unary.store, s_on_compacted, self, client_compact_async,
                        (uint64_t) self->revision, NULL);
        return;
    }
    free (self);
}

static void s_compact (etcd_call_t *call, const ProtobufCMessage *message)
{
    s_compact_t *self = etcd_unary_begin (call, sizeof *self);
    if (!self) {
        return;
    }
    self->revision = ((const Etcdserverpb__CompactionRequest *) message)->revision;
    // etcd has begun at revision 1: what is not above 0 was compacted before.
    if (self->revision <= 0) {
        etcd_error_end (call, ETCD_ERROR_COMPACTED);
        free (self);
        return;
    }
    ETCD_STORE_ASK (self->unary.store, s_on_present, self, dt_client_get_async,
                    etcd_store_root (self->unary.store), NULL);
}

const etcd_method_t etcd_kv_methods[] = {
    {ETCD_UNARY ("/etcdserverpb.KV/Range", "/v3/kv/range", etcdserverpb__range, s_range)},
    {
        .path = "/etcdserverpb.KV/RangeStream", // etcd has no JSON form of it either.
        .request = &etcdserverpb__range_request__descriptor,
        .answer = &etcdserverpb__range_stream_response__descriptor,
        .streams = true,
        .on_message = etcd_range_stream,
        .on_gone = etcd_download_gone,
        .on_room = etcd_download_room,
    },
    {ETCD_UNARY ("/etcdserverpb.KV/Put", "/v3/kv/put", etcdserverpb__put, s_put)},
    {ETCD_UNARY ("/etcdserverpb.KV/DeleteRange", "/v3/kv/deleterange", etcdserverpb__delete_range,
                 s_delete)},
    {ETCD_UNARY ("/etcdserverpb.KV/Txn", "/v3/kv/txn", etcdserverpb__txn, etcd_txn)},
    {ETCD_UNARY ("/etcdserverpb.KV/Compact", "/v3/kv/compaction", etcdserverpb__compaction,
                 s_compact)},
    {0},
};
