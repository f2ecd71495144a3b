#include "dtkv/etcd/store/etcd_txn_plan.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_txn.h"
#include "dtkv/etcd/rpc/etcd_message.h"
#include "dtkv/etcd/store/etcd_txn_check.h"

#define S_IS(operation, NAME)                                                                      \
    ((operation)->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_##NAME)

enum {
    S_COPIES_MAX =
        128, // Only the first reads get a copy, because each write is compared with them.
    S_COPIED_KEYS_MAX = 500000, // Half of the keys that one transaction may compare.
};

// --- copies ----------------------------------------------------------------------------------------

static bool s_is_before_end (dt_bytes_t name, const dt_range_t *range)
{
    return range->to_end || etcd_binary_compare (etcd_binary (name), etcd_binary (range->to)) < 0;
}

static bool s_overlap (const dt_range_t *one, const dt_range_t *other)
{
    return s_is_before_end (one->from, other) && s_is_before_end (other->from, one);
}

// Mark the reads so far that a write changes, if they can have more than one page.
static void s_want_copies (etcd_txn_plan_t *self, const ProtobufCBinaryData *key,
                           const ProtobufCBinaryData *range_end)
{
    if (self->count == 0) {
        return;
    }
    dt_buffer_t names = {0};
    const dt_range_t written = etcd_range_of (key, range_end, &names);
    for (size_t i = 0; i < self->count && i < S_COPIES_MAX; i++) {
        etcd_txn_read_t *read = &self->reads[i];
        read->wants_copy |= !read->first && !read->is_previous &&
                            read->operation->request_range->range_end.len > 0 &&
                            !read->operation->request_range->count_only &&
                            etcd_rows_wanted (&read->range.rows) > 1 &&
                            s_overlap (&read->range.bounds, &written);
    }
    dt_buffer_deinit (&names);
}

// The request of a range, or one for the keys of a write.
static Etcdserverpb__RangeRequest s_range_request (const Etcdserverpb__RequestOp *operation)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    if (S_IS (operation, RANGE)) {
        request = *operation->request_range;
    } else if (S_IS (operation, PUT)) {
        request.key = operation->request_put->key;
    } else {
        request.key = operation->request_delete_range->key;
        request.range_end = operation->request_delete_range->range_end;
    }
    return request;
}

etcd_range_t *etcd_txn_plan_next_copy (etcd_txn_plan_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        etcd_txn_read_t *read = &self->reads[i];
        if (read->wants_copy && !read->copy.store) {
            const Etcdserverpb__RangeRequest request = s_range_request (read->operation);
            etcd_range_init (&read->copy, self->store, &request);
            return &read->copy;
        }
    }
    return NULL;
}

// Both outermost branches begin with these checks: nested transactions that have only a condition.
static void s_add_copy_checks (etcd_txn_plan_t *self, dt_txn_t *txn)
{
    uint64_t keys = 0;
    for (size_t i = 0; i < self->count; i++) {
        etcd_txn_read_t *read = &self->reads[i];
        const bool is_needed = read->is_deferred ? read->copy.count > 0 : read->copy.next.bytes > 0;
        read->checks_copy = is_needed && keys + read->copy.count <= S_COPIED_KEYS_MAX;
        if (!read->checks_copy) {
            continue;
        }
        keys += read->copy.count;
        const dt_comparison_t unchanged = {.what = DT_TXN_MODIFY_INDEX,
                                           .relation = DT_TXN_LESS,
                                           .number = read->copy.revision + 1};
        dt_txn_t *check = dt_txn_new ();
        dt_txn_compare_range (check, etcd_store_root (self->store), &read->copy.bounds, &unchanged);
        dt_txn_nested (txn, check);
        dt_txn_destroy (&check);
    }
}

static bool s_take_copy_checks (etcd_txn_plan_t *self, dt_iterator_t *items)
{
    for (size_t i = 0; i < self->count; i++) {
        etcd_txn_read_t *read = &self->reads[i];
        dt_result_t check;
        dt_iterator_t none;
        if (read->checks_copy && !(dt_txn_result_next (items, &check) &&
                                   dt_result_txn (&check, &read->copy_holds, &none))) {
            return false;
        }
    }
    return true;
}

// If no key was written and their number is the same, then none was deleted either.
static void s_use_copy (etcd_txn_read_t *read)
{
    if (read->copy_holds && read->copy.count == read->range.count) {
        etcd_range_deinit (&read->range);
        read->range = read->copy;
        read->whole = true;
    } else {
        etcd_range_deinit (&read->copy);
    }
    read->copy = (etcd_range_t){0};
}

// --- reads -----------------------------------------------------------------------------------------

static etcd_txn_read_t *s_add_read (etcd_txn_plan_t *self, const Etcdserverpb__RequestOp *operation,
                                    bool is_previous)
{
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 2;
        self->reads = dt_realloc (self->reads, self->capacity * sizeof *self->reads);
    }
    const Etcdserverpb__RangeRequest request = s_range_request (operation);
    const bool first = !is_previous && (S_IS (operation, PUT) || request.revision > 0);
    etcd_txn_read_t *read = &self->reads[self->count++];
    *read = (etcd_txn_read_t){.operation = operation,
                              .is_previous = is_previous,
                              .is_deferred = self->is_large && !first && !request.count_only,
                              .first = first};
    etcd_range_init (&read->range, self->store, &request);
    return read;
}

static bool s_wants_previous (const Etcdserverpb__RequestOp *operation)
{
    return (S_IS (operation, PUT) && operation->request_put->prev_kv) ||
           (S_IS (operation, DELETE_RANGE) && operation->request_delete_range->prev_kv);
}

// A write of a large transaction.
typedef struct {
    dt_buffer_t names; // Owned.
    dt_range_t keys;   // Points into them.
    size_t reads;      // So many come before it.
    bool is_put;
} s_write_t;

// `writes` gets the s_write_t of a large transaction.
static void s_add_reads (etcd_txn_plan_t *self, const Etcdserverpb__TxnRequest *request,
                         dt_buffer_t *writes)
{
    const Etcdserverpb__RequestOp *operation;
    for (size_t i = 0; (operation = etcd_txn_operation (request, i)); i++) {
        if (S_IS (operation, TXN)) {
            s_add_reads (self, operation->request_txn, writes);
        } else if (S_IS (operation, RANGE)) {
            (void) s_add_read (self, operation, false);
        } else if (S_IS (operation, PUT) || S_IS (operation, DELETE_RANGE)) {
            const Etcdserverpb__RangeRequest keys = s_range_request (operation);
            s_want_copies (self, &keys.key, &keys.range_end);
            if (self->is_large && s_wants_previous (operation)) {
                (void) s_add_read (self, operation, true);
            }
            if (S_IS (operation, PUT) && operation->request_put->ignore_value) {
                (void) s_add_read (self, operation, false);
            }
            if (self->is_large) {
                s_write_t write = {.reads = self->count, .is_put = S_IS (operation, PUT)};
                write.keys = etcd_range_of (&keys.key, &keys.range_end, &write.names);
                dt_buffer_append (writes, &write, sizeof write);
            }
        }
    }
}

// etcd lets some transactions both put and delete a key. The history does not have the state in between,
// so the reads that see it cannot be deferred.
static void s_keep_reads_between (etcd_txn_plan_t *self, const s_write_t *put,
                                  const s_write_t *writes, size_t count)
{
    size_t from = put->reads, to = put->reads;
    for (const s_write_t *write = writes; write < writes + count; write++) {
        if (!write->is_put && s_overlap (&write->keys, &put->keys)) {
            from = write->reads < from ? write->reads : from;
            to = write->reads > to ? write->reads : to;
        }
    }
    for (size_t i = from; i < to; i++) {
        self->reads[i].is_deferred &= !s_overlap (&self->reads[i].range.bounds, &put->keys);
    }
}

void etcd_txn_plan_init (etcd_txn_plan_t *self, etcd_store_t *store,
                         const Etcdserverpb__TxnRequest *request, bool is_large)
{
    *self = (etcd_txn_plan_t){.store = store, .request = request, .is_large = is_large};
    dt_buffer_t buffer = {0};
    s_add_reads (self, request, &buffer);
    s_write_t *writes = (s_write_t *) buffer.data;
    const size_t count = buffer.bytes / sizeof *writes;
    for (size_t i = 0; i < count; i++) {
        if (writes[i].is_put) {
            s_keep_reads_between (self, &writes[i], writes, count);
        }
    }
    // These copies also show whether the response fits, before anything is written.
    for (size_t i = 0; count > 0 && i < self->count && i < S_COPIES_MAX; i++) {
        self->reads[i].wants_copy |= self->reads[i].is_deferred;
    }
    for (size_t i = 0; i < count; i++) {
        dt_buffer_deinit (&writes[i].names);
    }
    dt_buffer_deinit (&buffer);
}

void etcd_txn_plan_deinit (etcd_txn_plan_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        etcd_range_deinit (&self->reads[i].range);
        etcd_range_deinit (&self->reads[i].copy);
    }
    free (self->reads);
    etcd_writes_deinit (&self->writes);
    void *const *memory = (void *const *) self->memory.data;
    for (size_t i = 0; i < self->memory.bytes / sizeof *memory; i++) {
        free (memory[i]);
    }
    dt_buffer_deinit (&self->memory);
    dt_buffer_deinit (&self->early);
    *self = (etcd_txn_plan_t){0};
}

// Operations are looked at in the order of their reads, now and then with some left out.
static etcd_txn_read_t *s_read_of (etcd_txn_plan_t *self, const Etcdserverpb__RequestOp *operation,
                                   bool is_previous)
{
    while (self->reads[self->recent].operation != operation ||
           self->reads[self->recent].is_previous != is_previous) {
        self->recent = (self->recent + 1) % self->count;
    }
    return &self->reads[self->recent];
}

// The read that replaces the prev_kv of an operation; or NULL.
static etcd_txn_read_t *s_deferred_previous (etcd_txn_plan_t *self,
                                             const Etcdserverpb__RequestOp *operation)
{
    etcd_txn_read_t *read =
        self->is_large && s_wants_previous (operation) ? s_read_of (self, operation, true) : NULL;
    return read && read->is_deferred ? read : NULL;
}

etcd_txn_read_t *etcd_txn_plan_next (etcd_txn_plan_t *self, bool first)
{
    for (size_t i = 0; i < self->count; i++) {
        const etcd_txn_read_t *read = &self->reads[i];
        if (read->first == first && !read->whole && (first || read->answer)) {
            return &self->reads[i];
        }
    }
    return NULL;
}

void etcd_txn_plan_fetch (const etcd_txn_plan_t *self, etcd_range_t *range, etcd_range_done_t *done,
                          void *user)
{
    for (size_t i = 0; i < self->count; i++) {
        const etcd_txn_read_t *read = &self->reads[i];
        range->other_bytes += read->range.bytes + read->copy.bytes;
        range->other_rows += &read->range == range ? 0 : read->range.rows.count;
        range->other_rows += read->copy.rows.count;
    }
    etcd_range_fetch (range, done, user);
}

bool etcd_txn_plan_keeps (const etcd_txn_plan_t *self, uint64_t *revisions)
{
    bool keeps = false;
    *revisions = 0;
    for (size_t i = 0; i < self->count; i++) {
        const etcd_rows_t *rows = &self->reads[i].range.rows;
        if (S_IS (self->reads[i].operation, PUT) && !self->reads[i].is_previous) {
            keeps = true;
            *revisions =
                *revisions * 31 + (rows->count ? (uint64_t) rows->rows[0].mod_revision : 0);
        }
    }
    return keeps;
}

// --- the store's transaction -----------------------------------------------------------------------

#define S_TARGET(NAME)   ETCDSERVERPB__COMPARE__COMPARE_TARGET__##NAME
#define S_RELATION(NAME) ETCDSERVERPB__COMPARE__COMPARE_RESULT__##NAME
#define S_UNION(NAME)    ETCDSERVERPB__COMPARE__TARGET_UNION_##NAME

// What etcd's comparison is to the store. A number or value of another kind than the target's counts as none.
static dt_comparison_t s_comparison (const Etcdserverpb__Compare *compare)
{
    static const struct {
        dt_txn_what_t what;
        int given;
    } targets[] = {
        [S_TARGET (VERSION)] = {DT_TXN_VERSION, S_UNION (VERSION)},
        [S_TARGET (CREATE)] = {DT_TXN_CREATE_INDEX, S_UNION (CREATE_REVISION)},
        [S_TARGET (MOD)] = {DT_TXN_MODIFY_INDEX, S_UNION (MOD_REVISION)},
        [S_TARGET (VALUE)] = {DT_TXN_VALUE, S_UNION (VALUE)},
        [S_TARGET (LEASE)] = {DT_TXN_OWNER, S_UNION (LEASE)},
    };
    static const dt_txn_relation_t relations[] = {
        [S_RELATION (EQUAL)] = DT_TXN_EQUAL,
        [S_RELATION (GREATER)] = DT_TXN_GREATER,
        [S_RELATION (LESS)] = DT_TXN_LESS,
        [S_RELATION (NOT_EQUAL)] = DT_TXN_NOT_EQUAL,
    };
    dt_comparison_t comparison = {
        .what = targets[compare->target].what,
        .relation = relations[compare->result],
    };
    if ((int) compare->target_union_case != targets[compare->target].given) {
        return comparison;
    }
    if (comparison.what == DT_TXN_VALUE) {
        comparison.value = dt_bytes (compare->value.data, compare->value.len);
    } else if (compare->version <
               0) { // all numbers of the union stand there; the store's begin at 0
        bool holds =
            compare->result == S_RELATION (GREATER) || compare->result == S_RELATION (NOT_EQUAL);
        comparison.relation = holds ? DT_TXN_NOT_EQUAL : DT_TXN_EQUAL;
        comparison.number = UINT64_MAX; // nothing has it
    } else if (comparison.what == DT_TXN_OWNER) {
        comparison.number = etcd_store_session (compare->lease);
    } else {
        comparison.number = (uint64_t) compare->version;
    }
    return comparison;
}

static void s_add_compare (etcd_store_t *store, dt_txn_t *txn, const Etcdserverpb__Compare *compare)
{
    dt_comparison_t comparison = s_comparison (compare);
    if (compare->range_end.len == 0) {
        dt_txn_compare (txn, etcd_store_path (store, compare->key.data, compare->key.len),
                        &comparison);
        return;
    }
    dt_buffer_t names = {0};
    dt_range_t range = etcd_range_of (&compare->key, &compare->range_end, &names);
    dt_txn_compare_range (txn, etcd_store_root (store), &range, &comparison);
    dt_buffer_deinit (&names);
}

dt_txn_t *etcd_txn_conditions (etcd_store_t *store, const Etcdserverpb__TxnRequest *request)
{
    dt_txn_t *txn = dt_txn_new ();
    for (size_t i = 0; i < request->n_compare; i++) {
        s_add_compare (store, txn, request->compare[i]);
    }
    return txn;
}

static void s_add_put (dt_txn_t *txn, dt_bytes_t path, dt_bytes_t value,
                       const Etcdserverpb__PutRequest *request, uint32_t flags)
{
    flags |= DT_PARENTS;
    if (request->ignore_lease) {
        dt_txn_put (txn, path, value, flags | DT_KEEP_TTL);
    } else if (request->lease) {
        dt_txn_put_attached (txn, path, value, etcd_store_session (request->lease), flags);
    } else {
        dt_txn_put (txn, path, value, flags);
    }
}

// Fail, and all with it, where a value is or nothing: it gets no child. Nor does a directory in the end, as
// what is removed from it is not there.
static void s_add_failure (dt_txn_t *txn, dt_bytes_t path)
{
    dt_buffer_t child = {0};
    dt_buffer_append (&child, path.data, path.bytes);
    dt_buffer_append (&child, ".--", 3);
    dt_txn_put (txn, dt_bytes (child.data, child.bytes - 1), dt_text (""), 0);
    dt_txn_remove (txn, dt_bytes (child.data, child.bytes), 0);
    dt_buffer_deinit (&child);
}

// A put that keeps something of what is there stands in a transaction of its own, behind the condition
// that it is still there, with the value that was read.
static void s_add_keeping (etcd_txn_plan_t *self, dt_txn_t *txn,
                           const Etcdserverpb__RequestOp *operation, uint32_t flags)
{
    const Etcdserverpb__PutRequest *request = operation->request_put;
    dt_bytes_t path = etcd_store_path (self->store, request->key.data, request->key.len);
    dt_bytes_t value = dt_bytes (request->value.data, request->value.len);
    dt_comparison_t there = {.what = DT_TXN_MODIFY_INDEX, .relation = DT_TXN_GREATER};
    if (request->ignore_value) {
        const etcd_rows_t *rows = &s_read_of (self, operation, false)->range.rows;
        there.relation = DT_TXN_EQUAL;
        there.number = rows->count ? (uint64_t) rows->rows[0].mod_revision : UINT64_MAX;
        value = rows->count ? dt_bytes (rows->rows[0].value.data, rows->rows[0].value.len) : value;
    }
    dt_txn_t *inner = dt_txn_new ();
    dt_txn_compare (inner, path, &there);
    s_add_put (inner, path, value, request, flags);
    dt_txn_else (inner);
    s_add_failure (inner, path);
    dt_txn_nested (txn, inner);
    dt_txn_destroy (&inner);
}

static void s_add_first_page (dt_txn_t *txn, dt_bytes_t root, const etcd_txn_read_t *read)
{
    const dt_range_t range = etcd_range_next (&read->range);
    const uint32_t flags =
        read->is_deferred ? DT_ABSENT_OK | DT_COUNT_ONLY : etcd_range_flags (&read->range);
    dt_txn_range_list (txn, root, &range, flags);
}

static dt_txn_t *s_build (etcd_txn_plan_t *self, const Etcdserverpb__TxnRequest *request);

static void s_add_operation (etcd_txn_plan_t *self, dt_txn_t *txn,
                             const Etcdserverpb__RequestOp *operation)
{
    dt_bytes_t root = etcd_store_root (self->store);
    const etcd_txn_read_t *previous = s_deferred_previous (self, operation);
    const uint32_t flags = s_wants_previous (operation) && !previous ? DT_PREVIOUS | DT_META : 0;
    if (previous) {
        s_add_first_page (txn, root, previous);
    }
    if (S_IS (operation, RANGE)) {
        const etcd_txn_read_t *read = s_read_of (self, operation, false);
        if (!read->first) {
            s_add_first_page (txn, root, read);
        }
    } else if (S_IS (operation, PUT)) {
        const Etcdserverpb__PutRequest *request = operation->request_put;
        if (request->ignore_value || request->ignore_lease) {
            s_add_keeping (self, txn, operation, flags);
        } else {
            s_add_put (txn, etcd_store_path (self->store, request->key.data, request->key.len),
                       dt_bytes (request->value.data, request->value.len), request, flags);
        }
    } else if (S_IS (operation, DELETE_RANGE)) {
        const Etcdserverpb__DeleteRangeRequest *request = operation->request_delete_range;
        dt_buffer_t names = {0};
        dt_range_t range = etcd_range_of (&request->key, &request->range_end, &names);
        dt_txn_range_remove (txn, root, &range, DT_ABSENT_OK | flags);
        dt_buffer_deinit (&names);
    } else if (S_IS (operation, TXN)) {
        dt_txn_t *inner = s_build (self, operation->request_txn);
        dt_txn_nested (txn, inner);
        dt_txn_destroy (&inner);
    } else {
        // This path is never valid. Reading it needs no permission, and is not a write.
        dt_buffer_t path = {0};
        dt_buffer_append (&path, root.data, root.bytes);
        dt_buffer_append (&path, "..", 2);
        dt_txn_get (txn, dt_bytes (path.data, path.bytes), 0);
        dt_buffer_deinit (&path);
    }
}

static dt_txn_t *s_build (etcd_txn_plan_t *self, const Etcdserverpb__TxnRequest *request)
{
    dt_txn_t *txn = etcd_txn_conditions (self->store, request);
    if (request == self->request) {
        s_add_copy_checks (self, txn);
    }
    for (size_t i = 0; i < request->n_success; i++) {
        s_add_operation (self, txn, request->success[i]);
    }
    dt_txn_else (txn);
    if (request == self->request) {
        s_add_copy_checks (self, txn);
    }
    for (size_t i = 0; i < request->n_failure; i++) {
        s_add_operation (self, txn, request->failure[i]);
    }
    return txn;
}

dt_txn_t *etcd_txn_plan_build (etcd_txn_plan_t *self)
{
    return s_build (self, self->request);
}

// --- the answer ------------------------------------------------------------------------------------

// Zeroed memory that lives as long as the plan.
static void *s_take (etcd_txn_plan_t *self, size_t bytes)
{
    void *memory = dt_zalloc (1, bytes);
    dt_buffer_append (&self->memory, &memory, sizeof memory);
    return memory;
}

// As in etcd, with a revision and nothing else: Kubernetes takes the version of an object from there.
static Etcdserverpb__ResponseHeader *s_header (etcd_txn_plan_t *self, uint64_t index)
{
    Etcdserverpb__ResponseHeader *header = s_take (self, sizeof *header);
    etcdserverpb__response_header__init (header);
    header->revision = (int64_t) etcd_head_revision (etcd_store_head (self->store), index);
    if (!self->has_changed) {
        dt_buffer_append (&self->early, (const void *) &header, sizeof (void *));
    }
    return header;
}

// The operations so far have not seen this change, so a watch from their revision must get it.
static void s_note_change (etcd_txn_plan_t *self, uint64_t index)
{
    Etcdserverpb__ResponseHeader *const *early = (void *) self->early.data;
    for (size_t i = 0; i < self->early.bytes / sizeof (void *); i++) {
        early[i]->revision = (int64_t) etcd_head_before (etcd_store_head (self->store), index);
    }
    dt_buffer_clear (&self->early);
    self->has_changed = true;
}

// A range of the past was read before; any other has its first page here.
static bool s_take_read (etcd_txn_plan_t *self, etcd_txn_read_t *read, dt_iterator_t *items,
                         uint64_t index, Etcdserverpb__ResponseOp *to)
{
    dt_result_t page;
    if (!read->first) {
        if (!dt_txn_result_next (items, &page)) {
            return false;
        }
        page.index = index;
        read->whole =
            etcd_range_take (&read->range, &page) && !(read->is_deferred && read->range.count > 0);
        read->range.index = index;
        read->range.writes = &self->writes;
        read->range.earlier = self->writes.count;
        s_use_copy (read);
    }
    read->answer = to;
    return true;
}

static bool s_take_range (etcd_txn_plan_t *self, const Etcdserverpb__RequestOp *operation,
                          dt_iterator_t *items, uint64_t index, Etcdserverpb__ResponseOp *to)
{
    to->response_case = ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE;
    to->response_range = s_take (self, sizeof *to->response_range);
    etcdserverpb__range_response__init (to->response_range);
    to->response_range->header = s_header (self, index);
    return s_take_read (self, s_read_of (self, operation, false), items, index, to);
}

static void s_note_write (etcd_txn_plan_t *self, const ProtobufCBinaryData *key,
                          const ProtobufCBinaryData *range_end)
{
    if (self->count > 0) { // else nobody asks
        dt_buffer_t names = {0};
        dt_range_t range = etcd_range_of (key, range_end, &names);
        etcd_writes_add (&self->writes, &range);
        // The copies were checked before the first operation, and later reads must see this write.
        for (size_t i = 0; i < self->count && i < S_COPIES_MAX; i++) {
            self->reads[i].copy_holds &= !s_overlap (&self->reads[i].range.bounds, &range);
        }
        dt_buffer_deinit (&names);
    }
}

static void s_take_put (etcd_txn_plan_t *self, const Etcdserverpb__PutRequest *request,
                        const dt_result_t *result, Etcdserverpb__ResponseOp *to)
{
    Etcdserverpb__PutResponse *answer = s_take (self, sizeof *answer);
    etcdserverpb__put_response__init (answer);
    s_note_change (self, result->index);
    answer->header = s_header (self, result->index);
    dt_node_t node;
    if (request->prev_kv && dt_result_node (result, &node)) {
        answer->prev_kv = s_take (self, sizeof *answer->prev_kv);
        etcd_store_key_value (answer->prev_kv, dt_bytes (request->key.data, request->key.len),
                              &node);
    }
    to->response_case = ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_PUT;
    to->response_put = answer;
}

static void s_take_removal (etcd_txn_plan_t *self, const dt_result_t *result,
                            Etcdserverpb__ResponseOp *to)
{
    Etcdserverpb__DeleteRangeResponse *answer = s_take (self, sizeof *answer);
    etcdserverpb__delete_range_response__init (answer);
    etcd_rows_t rows;
    etcd_rows_init (&rows, NULL);
    etcd_rows_answer_deleted (&rows, result, answer);
    if (answer->deleted > 0) {
        s_note_change (self, result->index);
    }
    answer->header = s_header (self, result->index);
    // The answer points at them.
    dt_buffer_append (&self->memory, &rows.rows, sizeof rows.rows);
    dt_buffer_append (&self->memory, &rows.order, sizeof rows.order);
    to->response_case = ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE;
    to->response_delete_range = answer;
}

static Etcdserverpb__TxnResponse *s_take_txn (etcd_txn_plan_t *self,
                                              const Etcdserverpb__TxnRequest *request,
                                              const dt_result_t *result);

// A put that depends on what is there stands in a transaction of its own.
static bool s_unwrap (const Etcdserverpb__RequestOp *operation, dt_result_t *result)
{
    dt_iterator_t items;
    bool wrapped = S_IS (operation, PUT) &&
                   (operation->request_put->ignore_value || operation->request_put->ignore_lease);
    dt_result_t inner = *result;
    return !wrapped ||
           (dt_result_txn (&inner, NULL, &items) && dt_txn_result_next (&items, result));
}

static bool s_take_operation (etcd_txn_plan_t *self, const Etcdserverpb__RequestOp *operation,
                              dt_iterator_t *items, uint64_t index, Etcdserverpb__ResponseOp *to)
{
    if (S_IS (operation, RANGE)) {
        return s_take_range (self, operation, items, index, to);
    }
    etcd_txn_read_t *previous = s_deferred_previous (self, operation);
    if (previous && !s_take_read (self, previous, items, index, to)) {
        return false;
    }
    dt_result_t result;
    if (!dt_txn_result_next (items, &result) || !s_unwrap (operation, &result)) {
        return false;
    }
    result.index = index;
    if (S_IS (operation, PUT)) {
        s_note_write (self, &operation->request_put->key, &(ProtobufCBinaryData){0});
        s_take_put (self, operation->request_put, &result, to);
    } else if (S_IS (operation, DELETE_RANGE)) {
        s_note_write (self, &operation->request_delete_range->key,
                      &operation->request_delete_range->range_end);
        s_take_removal (self, &result, to);
    } else {
        to->response_case = ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_TXN;
        to->response_txn = s_take_txn (self, operation->request_txn, &result);
        return to->response_txn != NULL;
    }
    return true;
}

// NULL: it is no answer to this request.
static Etcdserverpb__TxnResponse *s_take_txn (etcd_txn_plan_t *self,
                                              const Etcdserverpb__TxnRequest *request,
                                              const dt_result_t *result)
{
    dt_iterator_t items;
    bool succeeded;
    if (!dt_result_txn (result, &succeeded, &items) ||
        (request == self->request && !s_take_copy_checks (self, &items))) {
        return NULL;
    }
    size_t count = succeeded ? request->n_success : request->n_failure;
    Etcdserverpb__RequestOp **operations = succeeded ? request->success : request->failure;
    Etcdserverpb__TxnResponse *answer = s_take (self, sizeof *answer);
    Etcdserverpb__ResponseOp *responses = s_take (self, (count + 1) * sizeof *responses);
    etcdserverpb__txn_response__init (answer);
    answer->succeeded = succeeded;
    answer->responses = s_take (self, (count + 1) * sizeof *answer->responses);
    answer->n_responses = count;
    for (size_t i = 0; i < count; i++) {
        answer->responses[i] = &responses[i];
        etcdserverpb__response_op__init (&responses[i]);
        if (!s_take_operation (self, operations[i], &items, result->index, &responses[i])) {
            return NULL;
        }
    }
    answer->header = s_header (self, result->index);
    return answer;
}

bool etcd_txn_plan_take (etcd_txn_plan_t *self, const dt_result_t *result)
{
    self->answer = s_take_txn (self, self->request, result);
    return self->answer != NULL;
}

static void s_answer_read (etcd_txn_read_t *read)
{
    Etcdserverpb__RangeResponse previous = ETCDSERVERPB__RANGE_RESPONSE__INIT;
    etcd_range_answer (&read->range, read->is_previous ? &previous : read->answer->response_range);
    if (S_IS (read->operation, PUT)) {
        read->answer->response_put->prev_kv = previous.n_kvs > 0 ? previous.kvs[0] : NULL;
    } else if (S_IS (read->operation, DELETE_RANGE)) {
        read->answer->response_delete_range->prev_kvs = previous.kvs;
        read->answer->response_delete_range->n_prev_kvs = previous.n_kvs;
    }
}

Etcdserverpb__TxnResponse *etcd_txn_plan_answer (etcd_txn_plan_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        if (self->reads[i].answer) {
            s_answer_read (&self->reads[i]);
        }
    }
    return self->answer;
}
