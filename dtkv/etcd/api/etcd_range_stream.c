// RangeStream: each page that a node returns becomes one response. Only the last response has the
// header, `count` and `more`, so that merging all responses gives the response of Range.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/api/etcd_download.h"
#include "dtkv/etcd/api/etcd_methods.h"
#include "dtkv/etcd/store/etcd_range.h"
#include "dtkv/etcd/store/etcd_txn_check.h"

typedef struct {
    etcd_download_t download; // first
    etcd_range_t range;
} s_stream_t;

static void s_destroy (etcd_download_t *download)
{
    s_stream_t *self = (s_stream_t *) download;
    etcd_range_deinit (&self->range);
    free (self);
}

static void s_on_page (void *user, bool done, etcd_error_t error)
{
    s_stream_t *self = user;
    if (!etcd_download_is_wanted (&self->download)) {
        return;
    }
    if (!done) {
        etcd_error_end (self->download.call, error);
        s_destroy (&self->download);
        return;
    }
    Etcdserverpb__RangeStreamResponse answer = ETCDSERVERPB__RANGE_STREAM_RESPONSE__INIT;
    Etcdserverpb__RangeResponse part = ETCDSERVERPB__RANGE_RESPONSE__INIT;
    Etcdserverpb__ResponseHeader header;
    const bool is_last = self->range.is_complete;
    answer.range_response = &part;
    etcd_range_answer (&self->range, &part);
    if (is_last) {
        etcd_store_header (self->range.store, &header, self->range.revision);
        header.raft_term = self->range.term ? self->range.term : header.raft_term;
        part.header = &header;
    } else {
        part.count = 0;
    }
    if (!etcd_download_send (&self->download, &answer.base)) {
        return;
    }
    if (is_last) {
        etcd_download_end (&self->download, ETCD_OK, NULL);
    } else {
        etcd_range_drop_rows (&self->range);
        etcd_download_continue (&self->download);
    }
}

static void s_fetch (etcd_download_t *download, etcd_store_t *store)
{
    s_stream_t *self = (s_stream_t *) download;
    self->range.store = store;
    etcd_range_fetch (&self->range, s_on_page, self);
}

// Why a request cannot be streamed, in etcd's words; or NULL.
static const char *s_refusal (const Etcdserverpb__RangeRequest *request)
{
    // Range sorts by a target other than the key even if the request names no order.
    if (request->sort_target != ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__KEY ||
        request->sort_order == ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND) {
        return "RangeStream does not support custom sort orders";
    }
    if (request->min_mod_revision || request->max_mod_revision || request->min_create_revision ||
        request->max_create_revision) {
        return "RangeStream does not support revision filters";
    }
    return NULL;
}

void etcd_range_stream (etcd_call_t *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__RangeRequest *request = (const Etcdserverpb__RangeRequest *) message;
    etcd_error_t error;
    if (!etcd_range_check (request, &error)) {
        etcd_error_end (call, error);
        return;
    }
    const char *refusal = s_refusal (request);
    if (refusal) {
        etcd_call_end (call, ETCD_UNIMPLEMENTED, refusal);
        return;
    }
    s_stream_t *self = dt_zalloc (1, sizeof *self);
    self->download = (etcd_download_t){.fetch = s_fetch, .destroy = s_destroy};
    etcd_range_init (&self->range, NULL, request);
    self->range.by_page = true;
    etcd_download_begin (&self->download, call);
}
