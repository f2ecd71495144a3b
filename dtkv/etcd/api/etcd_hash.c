// Three steps: the cluster says how far it is, the node lists the keys page by page once it is as far,
// and its status says where its past ends. No more than a page is kept.

#include "dtkv/etcd/api/etcd_hash.h"

#include "base/dt_hash.h"
#include "dtkv/client/dt_client_range.h"
#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/store/etcd_monitor.h"
#include "dtkv/etcd/store/etcd_rows.h"

typedef struct {
    etcd_unary_t unary;   // first
    etcd_store_t *source; // of the pages
    uint64_t revision;    // that is hashed
    uint64_t present;     // The current revision when the call began.
    uint64_t hash;        // of the pages so far
} s_hash_t;

enum { S_ABSENT_MS = 500 }; // for a node that did not serve at the last check, but may be back

static bool s_own_node_serves (const etcd_store_t *store)
{
    return etcd_monitor_state (etcd_store_monitor (store))->own_node_serves;
}

uint32_t etcd_hash_timeout_ms (const etcd_store_t *store)
{
    return s_own_node_serves (store) ? 0 : S_ABSENT_MS;
}

bool etcd_hash_end_without_node (etcd_call_t *call, const etcd_store_t *store,
                                 const dt_result_t *result)
{
    if (!call || dt_code_is_success (result->code) || s_own_node_serves (store)) {
        return false;
    }
    // Not UNAVAILABLE, after which etcdctl would try again until its deadline, and show no reason.
    etcd_call_end (call, ETCD_FAILED_PRECONDITION,
                   "etcdserver: there is no replica to hash, because the gateway's own node (its "
                   "first endpoint) is down or is not a member; ask another gateway");
    return true;
}

// Is there nothing more to do? Then whoever still listens was told why, and it is freed.
static bool s_is_over (s_hash_t *self, int code)
{
    if (self->unary.call && dt_code_is_success (code)) {
        return false;
    }
    if (self->unary.call) {
        etcd_error_end (self->unary.call, etcd_error_of (code));
    }
    free (self);
    return true;
}

// The same, after a request to the own node.
static bool s_is_over_at_node (s_hash_t *self, const dt_result_t *result)
{
    if (etcd_hash_end_without_node (self->unary.call, self->unary.store, result)) {
        free (self);
        return true;
    }
    return s_is_over (self, result->code);
}

static void s_on_status (void *user, const dt_result_t *result)
{
    s_hash_t *self = user;
    if (s_is_over_at_node (self, result)) {
        return;
    }
    Etcdserverpb__HashKVResponse answer = ETCDSERVERPB__HASH_KVRESPONSE__INIT;
    answer.hash = (uint32_t) (self->hash ^ self->hash >> 32);
    answer.hash_revision = (int64_t) self->revision;
    answer.compact_revision = (int64_t) etcd_store_status_number (result, "history_from");
    etcd_unary_reply (&self->unary, &answer.base, self->present);
    free (self);
}

static uint64_t s_add (uint64_t hash, const Mvccpb__KeyValue *row)
{
    const int64_t numbers[] = {row->create_revision, row->mod_revision, row->version, row->lease};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        hash = dt_hash_mix (hash ^ (uint64_t) numbers[i]);
    }
    hash = dt_hash64 (row->key.data, row->key.len, hash);
    return dt_hash64 (row->value.data, row->value.len, hash);
}

static void s_ask_page (s_hash_t *self, dt_bytes_t from);

static void s_on_page (void *user, const dt_result_t *result)
{
    s_hash_t *self = user;
    if (result->code == DT_DENIED && self->source != self->unary.store) {
        // The gateway's key may not read, a login may. That one asks whichever node it likes.
        self->source = self->unary.store;
        self->hash = 1;
        s_ask_page (self, dt_bytes (NULL, 0));
        return;
    }
    if (s_is_over_at_node (self, result)) {
        return;
    }
    etcd_rows_t rows;
    dt_bytes_t next;
    uint64_t count;
    etcd_rows_init (&rows, NULL);
    bool more = etcd_rows_take (&rows, result, &next, &count) && next.bytes > 0;
    for (size_t i = 0; i < rows.count; i++) {
        self->hash = s_add (self->hash, &rows.rows[i]);
    }
    etcd_rows_deinit (&rows);
    if (more) {
        s_ask_page (self, next);
    } else {
        ETCD_STORE_ASK (
            etcd_store_home (self->unary.store), s_on_status, self, dt_client_status_async,
            &(dt_call_options_t){.timeout_ms = etcd_hash_timeout_ms (self->unary.store)});
    }
}

static void s_ask_page (s_hash_t *self, dt_bytes_t from)
{
    dt_range_t range = {.from = from, .to_end = true, .index = self->revision};
    dt_call_options_t options = {.flags = DT_ABSENT_OK | DT_META,
                                 .read_mode = DT_READ_STALE,
                                 .min_index = self->present,
                                 .timeout_ms = etcd_hash_timeout_ms (self->unary.store)};
    ETCD_STORE_ASK (self->source, s_on_page, self, dt_client_range_list_async,
                    etcd_store_root (self->unary.store), &range, &options);
}

static void s_on_present (void *user, const dt_result_t *result)
{
    s_hash_t *self = user;
    if (s_is_over (self, result->code == DT_NOT_FOUND ? DT_SUCCESS : result->code)) {
        return;
    }
    if (etcd_store_is_future (self->unary.store, result, (int64_t) self->revision)) {
        etcd_error_end (self->unary.call, ETCD_ERROR_FUTURE_REVISION);
        free (self);
        return;
    }
    self->present = etcd_head_revision (etcd_store_head (self->unary.store), result->index);
    self->revision = self->revision ? self->revision : self->present;
    s_ask_page (self, dt_bytes (NULL, 0));
}

void etcd_hash_kv (etcd_call_t *call, const ProtobufCMessage *message)
{
    int64_t revision = ((const Etcdserverpb__HashKVRequest *) message)->revision;
    s_hash_t *self = etcd_unary_begin (call, sizeof *self);
    if (!self) {
        return;
    }
    etcd_store_t *store = self->unary.store;
    self->source = etcd_store_home (store);
    self->revision = revision > 0 ? (uint64_t) revision : 0;
    self->hash = 1;
    ETCD_STORE_ASK (store, s_on_present, self, dt_client_get_async, etcd_store_root (store), NULL);
}
