#include "dtkv/etcd/store/etcd_range.h"

#include "dtkv/etcd/rpc/etcd_shares.h"
#include "dtkv/etcd/store/etcd_key.h"

enum {
    S_ATTEMPTS_MAX = 8,
    S_REPLY_BYTES_MAX = 4 * 1024 * 1024,
};

// No client takes an answer of more than 2 GiB.
#define S_BYTES_MAX ((uint64_t) 2 << 30)

dt_range_t etcd_range_of (const ProtobufCBinaryData *key, const ProtobufCBinaryData *range_end,
                          dt_buffer_t *names)
{
    etcd_key_span_t span = etcd_key_span (range_end->data, range_end->len);
    etcd_key_encode (names, key->data, key->len);
    size_t from_bytes = names->bytes;
    if (span == ETCD_KEY_BOUNDS) {
        etcd_key_encode (names, range_end->data, range_end->len);
    } else if (span == ETCD_KEY_ONE) {
        // Up to the next name there can be.
        dt_buffer_reserve (names, from_bytes + 1);
        dt_buffer_append (names, names->data, from_bytes);
        dt_buffer_append (names, "", 1);
    }
    return (dt_range_t){
        .from = dt_bytes (names->data, from_bytes),
        .to = dt_bytes (names->data + from_bytes, names->bytes - from_bytes),
        .to_end = span == ETCD_KEY_TO_END,
    };
}

void etcd_range_init (etcd_range_t *self, etcd_store_t *store,
                      const Etcdserverpb__RangeRequest *request)
{
    *self = (etcd_range_t){.store = store};
    etcd_rows_init (&self->rows, request);
    self->bounds = etcd_range_of (&request->key, &request->range_end, &self->names);
    self->bounds.reverse = etcd_rows_reverse (request);
    self->index = request->revision > 0 ? (uint64_t) request->revision : 0;
    self->omits_values = !request->count_only && !etcd_rows_need_values (request);
}

// The rows go with the pages into which they point.
static void s_drop_pages (etcd_range_t *self)
{
    const dt_result_t *const *pages = (const dt_result_t *const *) self->pages.data;
    for (size_t i = 0; i < self->pages.bytes / sizeof *pages; i++) {
        etcd_store_let_go (pages[i]);
    }
    dt_buffer_clear (&self->pages);
    self->bytes = 0;
    self->rows.count = 0;
    self->rows.cut = false;
}

void etcd_range_deinit (etcd_range_t *self)
{
    s_drop_pages (self);
    dt_buffer_deinit (&self->pages);
    dt_buffer_deinit (&self->next);
    dt_buffer_deinit (&self->names);
    etcd_rows_deinit (&self->rows);
}

dt_range_t etcd_range_next (const etcd_range_t *self)
{
    uint32_t wanted = etcd_rows_wanted (&self->rows);
    dt_range_t range = self->bounds;
    range.index = self->index;
    range.items_max = wanted == UINT32_MAX ? 0 : wanted;
    dt_bytes_t next = dt_bytes (self->next.data, self->next.bytes);
    if (next.bytes > 0 && range.reverse) {
        range.to = next;
        range.to_end = false;
    } else if (next.bytes > 0) {
        range.from = next;
    }
    if (self->writes && etcd_writes_narrow (self->writes, self->earlier, &range)) {
        range.index--;
    }
    return range;
}

// Where the page that was asked for ends, if that is before the range does; else no bytes.
static dt_bytes_t s_short_end (const etcd_range_t *self)
{
    dt_range_t page = etcd_range_next (self);
    dt_bytes_t end = page.reverse ? page.from : page.to;
    dt_bytes_t last = page.reverse ? self->bounds.from : self->bounds.to;
    return end.data == last.data ? dt_bytes (NULL, 0) : end;
}

uint32_t etcd_range_flags (const etcd_range_t *self)
{
    return DT_ABSENT_OK | (self->rows.request.count_only ? DT_COUNT_ONLY : DT_META) |
           (self->omits_values ? DT_NO_VALUES : 0);
}

bool etcd_range_take (etcd_range_t *self, const dt_result_t *page)
{
    dt_bytes_t next;
    uint64_t count;
    if (!etcd_rows_take (&self->rows, page, &next, &count)) {
        return true;
    }
    if (self->revision == 0) {
        self->revision = page->index;
        self->count = count;
    }
    bool more = next.bytes > 0;
    next = more ? next : s_short_end (self);
    if (next.bytes == 0) {
        return true;
    }
    if (etcd_rows_wanted (&self->rows) == 0) {
        self->rows.cut = more || self->rows.count < self->count;
        return true;
    }
    dt_buffer_clear (&self->next);
    dt_buffer_append (&self->next, next.data, next.bytes);
    self->index = self->index ? self->index : page->index;
    return false;
}

static void s_on_page (void *user, const dt_result_t *result);

static void s_ask (etcd_range_t *self)
{
    const Etcdserverpb__RangeRequest *request = &self->rows.request;
    dt_range_t range = etcd_range_next (self);
    dt_call_options_t options = {
        .flags = etcd_range_flags (self),
        // Another node may answer the next page.
        .min_index = self->revision > 0 ? self->index : 0,
    };
    etcd_store_t *source = self->store;
    if (request->serializable) {
        source = etcd_store_serializable (self->store, &options);
        self->term = self->revision == 0 ? etcd_store_term (self->store) : self->term;
    }
    ETCD_STORE_ASK (source, s_on_page, self, dt_client_range_list_async,
                    etcd_store_root (self->store), &range, &options);
}

// Writes went on, and the store has forgotten the first page's moment: begin anew.
static void s_restart (etcd_range_t *self)
{
    s_drop_pages (self);
    dt_buffer_clear (&self->next);
    self->index = 0;
    self->revision = 0;
    self->attempts++;
    s_ask (self);
}

etcd_error_t etcd_range_error (const Etcdserverpb__RangeRequest *request, const dt_result_t *result)
{
    return result->code == DT_CLIENT_REQ_ERROR && request->revision > 0
               ? ETCD_ERROR_FUTURE_REVISION
               : etcd_error_of_result (result);
}

static void s_on_page (void *user, const dt_result_t *result)
{
    etcd_range_t *self = user;
    if (result->code == DT_COMPACTED && self->pages.bytes > 0 && self->rows.request.revision <= 0 &&
        !self->writes && self->attempts < S_ATTEMPTS_MAX) {
        s_restart (self);
        return;
    }
    if (!dt_code_is_success (result->code)) {
        self->done (self->user, false, etcd_range_error (&self->rows.request, result));
        return;
    }
    if (etcd_store_is_future (self->store, result, self->rows.request.revision)) {
        self->done (self->user, false, ETCD_ERROR_FUTURE_REVISION);
        return;
    }
    dt_buffer_append (&self->pages, &result, sizeof result);
    const size_t rows = self->rows.count;
    self->bytes += result->body.bytes;
    self->is_complete = etcd_range_take (self, result);
    etcd_store_keep (result, self->rows.count - rows);
    const etcd_shares_t *shares = etcd_store_shares (self->store);
    const uint64_t bytes = self->bytes + self->other_bytes;
    // With a margin for the transaction's own reply, so that it never fills the share by itself.
    const uint64_t cost =
        bytes + (self->rows.count + self->other_rows) * ETCD_ROW_COST + S_REPLY_BYTES_MAX;
    const bool ends = self->is_complete || self->by_page;
    const bool may_grow = !ends || self->other_bytes > 0;
    if (may_grow && bytes > S_BYTES_MAX) {
        self->done (self->user, false, ETCD_ERROR_RESPONSE_TOO_LARGE);
    } else if (may_grow && cost > etcd_shares_response_bytes_max (shares)) {
        self->done (self->user, false, ETCD_ERROR_RESPONSE_OVER_MEMORY);
    } else if (may_grow && !etcd_shares_may_read_on (shares)) {
        self->done (self->user, false, ETCD_ERROR_TOO_MANY_REQUESTS);
    } else if (ends) {
        self->done (self->user, true, 0);
    } else {
        s_ask (self);
    }
}

void etcd_range_fetch (etcd_range_t *self, etcd_range_done_t *done, void *user)
{
    self->done = done;
    self->user = user;
    s_ask (self);
}

void etcd_range_drop_rows (etcd_range_t *self)
{
    Etcdserverpb__RangeRequest *request = &self->rows.request;
    request->limit -= request->limit > 0 ? (int64_t) self->rows.count : 0;
    s_drop_pages (self);
}

void etcd_range_answer (etcd_range_t *self, Etcdserverpb__RangeResponse *answer)
{
    etcd_rows_answer (&self->rows, answer);
    answer->count = (int64_t) self->count;
}
