// KV but for its transactions.

#include "dtkv/etcd/api/etcd_kv.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/etcd/api/etcd_download.h"
#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/store/etcd_compactor.h"
#include "dtkv/etcd/store/etcd_key.h"
#include "dtkv/etcd/store/etcd_range.h"
#include "dtkv/etcd/store/etcd_txn_check.h"

typedef struct {
    etcd_unary_t unary;
    etcd_store_t *store;
    Etcdserverpb__RangeRequest request; // but for its keys
    dt_buffer_t key;                    // of one key alone
    bool omits_value;                   // of that key: the store is asked to leave it out
    etcd_range_t range;                 // of several; its term is also that of one key
} s_range_t;

static void s_range_destroy (s_range_t *self)
{
    dt_buffer_deinit (&self->key);
    if (self->range.store) {
        etcd_range_deinit (&self->range);
    }
    free (self);
}

// --- Range ---------------------------------------------------------------------------------------

static void s_answer_range (s_range_t *self, Etcdserverpb__RangeResponse *answer, uint64_t revision)
{
    Etcdserverpb__ResponseHeader header;
    etcd_store_header (self->store, &header, revision);
    header.raft_term = self->range.term ? self->range.term : header.raft_term;
    answer->header = &header;
    etcd_call_reply (self->unary.call, &answer->base);
    answer->header = NULL;
}

static void s_get (s_range_t *self);

static void s_on_got (void *user, const dt_result_t *result)
{
    s_range_t *self = user;
    Etcdserverpb__RangeResponse answer = ETCDSERVERPB__RANGE_RESPONSE__INIT;
    Mvccpb__KeyValue row;
    Mvccpb__KeyValue *rows = &row;
    dt_node_t node;
    if (!self->unary.call) {
        goto out;
    }
    // Nodes of release 0.2.0 do not know DT_NO_VALUES.
    if (self->omits_value && result->code == DT_CLIENT_REQ_ERROR) {
        self->omits_value = false;
        s_get (self);
        return;
    }
    if (result->code == DT_CLIENT_REQ_ERROR && self->request.revision > 0) {
        etcd_error_end (self->unary.call, ETCD_ERROR_FUTURE_REVISION);
        goto out;
    }
    if (!dt_code_is_success (result->code) && result->code != DT_NOT_FOUND) {
        etcd_error_end (self->unary.call, etcd_error_of_result (result));
        goto out;
    }
    if (etcd_store_is_future (self->store, result, self->request.revision)) {
        etcd_error_end (self->unary.call, ETCD_ERROR_FUTURE_REVISION);
        goto out;
    }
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
out:
    s_range_destroy (self);
}

static void s_on_ranged (void *user, bool done, etcd_error_t error)
{
    s_range_t *self = user;
    if (self->unary.call && done) {
        Etcdserverpb__RangeResponse answer = ETCDSERVERPB__RANGE_RESPONSE__INIT;
        etcd_range_answer (&self->range, &answer);
        s_answer_range (self, &answer, self->range.revision);
    } else if (self->unary.call) {
        etcd_error_end (self->unary.call, error);
    }
    s_range_destroy (self);
}

static void s_get (s_range_t *self)
{
    dt_call_options_t options = {
        .flags = DT_META | (self->omits_value ? DT_NO_VALUES : 0),
    };
    dt_bytes_t path = etcd_store_path (self->store, self->key.data, self->key.bytes);
    etcd_store_t *source = self->store;
    if (self->request.serializable) {
        source = etcd_store_serializable (self->store, &options);
        self->range.term = etcd_store_term (self->store);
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
    const Etcdserverpb__RangeRequest *request = (const Etcdserverpb__RangeRequest *) message;
    etcd_error_t error;
    if (!etcd_range_check (request, &error)) {
        etcd_error_end (call, error);
        return;
    }
    etcd_store_t *store = etcd_store_of (call);
    if (!store) {
        return;
    }
    s_range_t *self = etcd_unary_new (call, sizeof *self);
    self->store = store;
    self->request = *request;
    if (request->range_end.len == 0) {
        dt_buffer_append (&self->key, request->key.data, request->key.len);
        self->omits_value = request->keys_only || request->count_only;
        s_get (self);
    } else {
        etcd_range_init (&self->range, store, request);
        etcd_range_fetch (&self->range, s_on_ranged, self);
    }
}

// --- Put, DeleteRange and Compact ------------------------------------------------------------------

typedef struct {
    etcd_unary_t unary;
    etcd_store_t *store;
    dt_buffer_t key;  // of a put that tells what was there
    int64_t revision; // of a compaction
} s_write_t;

static s_write_t *s_write_new (etcd_call_t *call, etcd_store_t *store)
{
    s_write_t *self = etcd_unary_new (call, sizeof *self);
    self->store = store;
    return self;
}

static void s_write_destroy (s_write_t *self)
{
    dt_buffer_deinit (&self->key);
    free (self);
}

// Is there somebody to hear that it was done? Whoever is to hear that it failed does.
static bool s_was_done (s_write_t *self, const dt_result_t *result)
{
    if (self->unary.call && !dt_code_is_success (result->code)) {
        etcd_error_end (self->unary.call, etcd_error_of_result (result));
        return false;
    }
    return self->unary.call != NULL;
}

static void s_on_put (void *user, const dt_result_t *result)
{
    s_write_t *self = user;
    if (s_was_done (self, result)) {
        Etcdserverpb__PutResponse answer = ETCDSERVERPB__PUT_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        Mvccpb__KeyValue before;
        dt_node_t node;
        etcd_store_header (self->store, &header, result->index);
        answer.header = &header;
        if (self->key.bytes > 0 && dt_result_node (result, &node)) {
            etcd_store_key_value (&before, dt_bytes (self->key.data, self->key.bytes), &node);
            answer.prev_kv = &before;
        }
        etcd_call_reply (self->unary.call, &answer.base);
    }
    s_write_destroy (self);
}

static void s_put (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__PutRequest *request = (const Etcdserverpb__PutRequest *) message;
    etcd_error_t error;
    if (!etcd_put_check (request, &error)) {
        etcd_error_end (call, error);
        return;
    }
    if (request->ignore_value || request->ignore_lease) {
        etcd_txn_put (call, message);
        return;
    }
    etcd_store_t *store = etcd_store_of (call);
    if (!store) {
        return;
    }
    s_write_t *self = s_write_new (call, store);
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

static void s_on_deleted (void *user, const dt_result_t *result)
{
    s_write_t *self = user;
    if (s_was_done (self, result)) {
        Etcdserverpb__DeleteRangeResponse answer = ETCDSERVERPB__DELETE_RANGE_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        etcd_rows_t rows;
        etcd_rows_init (&rows, NULL);
        etcd_store_header (self->store, &header, result->index);
        answer.header = &header;
        etcd_rows_answer_deleted (&rows, result, &answer);
        etcd_call_reply (self->unary.call, &answer.base);
        etcd_rows_deinit (&rows);
    }
    s_write_destroy (self);
}

static void s_delete (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__DeleteRangeRequest *request =
        (const Etcdserverpb__DeleteRangeRequest *) message;
    if (request->key.len == 0) {
        etcd_error_end (call, ETCD_ERROR_EMPTY_KEY);
        return;
    }
    etcd_store_t *store = etcd_store_of (call);
    if (!store) {
        return;
    }
    dt_buffer_t names = {0};
    dt_range_t range = etcd_range_of (&request->key, &request->range_end, &names);
    dt_call_options_t options = {.flags =
                                     DT_ABSENT_OK | (request->prev_kv ? DT_PREVIOUS | DT_META : 0)};
    ETCD_STORE_ASK (store, s_on_deleted, s_write_new (call, store), dt_client_range_remove_async,
                    etcd_store_root (store), &range, &options);
    dt_buffer_deinit (&names);
}

static void s_on_compacted (void *user, const dt_result_t *result)
{
    s_write_t *self = user;
    if (self->unary.call && result->code == DT_CLIENT_REQ_ERROR) {
        etcd_error_end (self->unary.call, ETCD_ERROR_FUTURE_REVISION);
    } else if (s_was_done (self, result)) {
        etcd_compactor_note_request (etcd_call_compactor (self->unary.call),
                                     (uint64_t) self->revision);
        Etcdserverpb__CompactionResponse answer = ETCDSERVERPB__COMPACTION_RESPONSE__INIT;
        Etcdserverpb__ResponseHeader header;
        etcd_store_header (self->store, &header, result->index);
        answer.header = &header;
        etcd_call_reply (self->unary.call, &answer.base);
    }
    s_write_destroy (self);
}

// The store would also accept an index between the current revision and its own.
static void s_on_present (void *user, const dt_result_t *result)
{
    s_write_t *self = user;
    if (self->unary.call && result->index == 0) {
        etcd_error_end (self->unary.call, etcd_error_of_result (result));
    } else if (self->unary.call && etcd_store_is_future (self->store, result, self->revision)) {
        etcd_error_end (self->unary.call, ETCD_ERROR_FUTURE_REVISION);
    } else if (self->unary.call) {
        ETCD_STORE_ASK (self->store, s_on_compacted, self, dt_client_forget_async,
                        (uint64_t) self->revision, NULL);
        return;
    }
    s_write_destroy (self);
}

static void s_compact (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__CompactionRequest *request =
        (const Etcdserverpb__CompactionRequest *) message;
    etcd_store_t *store = etcd_store_of (call);
    if (!store) {
        return;
    }
    // etcd has begun at revision 1: what is not above 0 was compacted before.
    if (request->revision <= 0) {
        etcd_error_end (call, ETCD_ERROR_COMPACTED);
        return;
    }
    s_write_t *self = s_write_new (call, store);
    self->revision = request->revision;
    ETCD_STORE_ASK (store, s_on_present, self, dt_client_get_async, etcd_store_root (store), NULL);
}

const etcd_method_t etcd_kv_methods[] = {
    {
        .path = "/etcdserverpb.KV/Range",
        .json_path = "/v3/kv/range",
        .request = &etcdserverpb__range_request__descriptor,
        .answer = &etcdserverpb__range_response__descriptor,
        .on_message = s_range,
        .on_gone = etcd_unary_gone,
    },
    {
        .path = "/etcdserverpb.KV/RangeStream", // etcd has no JSON form of it either.
        .request = &etcdserverpb__range_request__descriptor,
        .answer = &etcdserverpb__range_stream_response__descriptor,
        .streams = true,
        .on_message = etcd_range_stream,
        .on_gone = etcd_download_gone,
        .on_room = etcd_download_room,
    },
    {
        .path = "/etcdserverpb.KV/Put",
        .json_path = "/v3/kv/put",
        .request = &etcdserverpb__put_request__descriptor,
        .answer = &etcdserverpb__put_response__descriptor,
        .on_message = s_put,
        .on_gone = etcd_unary_gone,
    },
    {
        .path = "/etcdserverpb.KV/DeleteRange",
        .json_path = "/v3/kv/deleterange",
        .request = &etcdserverpb__delete_range_request__descriptor,
        .answer = &etcdserverpb__delete_range_response__descriptor,
        .on_message = s_delete,
        .on_gone = etcd_unary_gone,
    },
    {
        .path = "/etcdserverpb.KV/Txn",
        .json_path = "/v3/kv/txn",
        .request = &etcdserverpb__txn_request__descriptor,
        .answer = &etcdserverpb__txn_response__descriptor,
        .on_message = etcd_txn,
        .on_gone = etcd_unary_gone,
    },
    {
        .path = "/etcdserverpb.KV/Compact",
        .json_path = "/v3/kv/compaction",
        .request = &etcdserverpb__compaction_request__descriptor,
        .answer = &etcdserverpb__compaction_response__descriptor,
        .on_message = s_compact,
        .on_gone = etcd_unary_gone,
    },
    {0},
};
