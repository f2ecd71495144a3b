#include "dtkv/etcd/store/etcd_txn_check.h"

#include <stdlib.h>

#include "base/dt_buffer.h"
#include "dtkv/etcd/rpc/etcd_message.h"

typedef ProtobufCBinaryData s_key_t;

// Where a deletion ends: before that key, or right behind it.
typedef struct {
    s_key_t key;
    bool behind;
} s_end_t;

// `reach` is the farthest end of this deletion and all before it, once they are sorted.
typedef struct {
    s_key_t begin;
    s_end_t end, reach;
} s_cut_t;

// What a list of operations may write: puts, s_key_t in order; deletions, s_cut_t by where they begin.
typedef struct {
    dt_buffer_t puts;
    dt_buffer_t cuts;
} s_writes_t;

static bool s_refuse (etcd_error_t *error, etcd_error_t why)
{
    *error = why;
    return false;
}

// --- sizes and keys --------------------------------------------------------------------------------

bool etcd_range_check (const Etcdserverpb__RangeRequest *request, etcd_error_t *error)
{
    if (request->key.len == 0) {
        return s_refuse (error, ETCD_ERROR_EMPTY_KEY);
    }
    if ((unsigned) request->sort_order > ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND ||
        (unsigned) request->sort_target > ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VALUE) {
        return s_refuse (error, ETCD_ERROR_INVALID_SORT_OPTION);
    }
    return true;
}

bool etcd_put_check (const Etcdserverpb__PutRequest *request, etcd_error_t *error)
{
    if (request->key.len == 0) {
        return s_refuse (error, ETCD_ERROR_EMPTY_KEY);
    }
    if (request->ignore_value && request->value.len > 0) {
        return s_refuse (error, ETCD_ERROR_VALUE_PROVIDED);
    }
    if (request->ignore_lease && request->lease != 0) {
        return s_refuse (error, ETCD_ERROR_LEASE_PROVIDED);
    }
    return true;
}

// Messages may hold any number where a name is meant. etcd takes what it does not know for true.
static bool s_is_known (const Etcdserverpb__Compare *compare)
{
    return (unsigned) compare->target <= ETCDSERVERPB__COMPARE__COMPARE_TARGET__LEASE &&
           (unsigned) compare->result <= ETCDSERVERPB__COMPARE__COMPARE_RESULT__NOT_EQUAL;
}

static bool s_check_txn (const Etcdserverpb__TxnRequest *request, size_t operations_max,
                         etcd_error_t *error);

static bool s_check_operation (const Etcdserverpb__RequestOp *operation, size_t operations_max,
                               etcd_error_t *error)
{
    switch (operation->request_case) {
    case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE:
        return etcd_range_check (operation->request_range, error);
    case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT:
        return etcd_put_check (operation->request_put, error);
    case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
        return operation->request_delete_range->key.len > 0 ||
               s_refuse (error, ETCD_ERROR_EMPTY_KEY);
    case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN:
        return s_check_txn (operation->request_txn, operations_max, error);
    default:
        return s_refuse (error, ETCD_ERROR_KEY_NOT_FOUND);
    }
}

static bool s_check_txn (const Etcdserverpb__TxnRequest *request, size_t operations_max,
                         etcd_error_t *error)
{
    size_t most = request->n_compare;
    most = most < request->n_success ? request->n_success : most;
    most = most < request->n_failure ? request->n_failure : most;
    if (most > operations_max) {
        return s_refuse (error, ETCD_ERROR_TOO_MANY_OPERATIONS);
    }
    for (size_t i = 0; i < request->n_compare; i++) {
        if (request->compare[i]->key.len == 0) {
            return s_refuse (error, ETCD_ERROR_EMPTY_KEY);
        }
        if (!s_is_known (request->compare[i])) {
            return s_refuse (error, ETCD_ERROR_UNKNOWN_COMPARISON);
        }
    }
    const Etcdserverpb__RequestOp *operation;
    for (size_t i = 0; (operation = etcd_txn_operation (request, i)); i++) {
        if (!s_check_operation (operation, operations_max - most, error)) {
            return false;
        }
    }
    return true;
}

// --- keys written twice ----------------------------------------------------------------------------

static bool s_is_farther (s_end_t a, s_end_t b)
{
    int order = etcd_binary_compare (a.key, b.key);
    return order > 0 || (order == 0 && a.behind && !b.behind);
}

static int s_compare_keys (const void *a, const void *b)
{
    return etcd_binary_compare (*(const s_key_t *) a, *(const s_key_t *) b);
}

static int s_compare_cuts (const void *a, const void *b)
{
    return etcd_binary_compare (((const s_cut_t *) a)->begin, ((const s_cut_t *) b)->begin);
}

static void s_sort (dt_buffer_t *items, size_t size, int (*compare) (const void *, const void *))
{
    if (items->bytes > size) {
        qsort (items->data, items->bytes / size, size, compare);
    }
}

static void s_sort_cuts (dt_buffer_t *cuts)
{
    s_sort (cuts, sizeof (s_cut_t), s_compare_cuts);
    s_cut_t *cut = (s_cut_t *) cuts->data;
    for (size_t i = 0; i < cuts->bytes / sizeof *cut; i++) {
        cut[i].reach = cut[i].end;
        if (i > 0 && s_is_farther (cut[i - 1].reach, cut[i].end)) {
            cut[i].reach = cut[i - 1].reach;
        }
    }
}

static bool s_has_put (const dt_buffer_t *puts, s_key_t key)
{
    return puts->bytes > 0 &&
           bsearch (&key, puts->data, puts->bytes / sizeof key, sizeof key, s_compare_keys);
}

// Does the last deletion that begins at the key or before it, or one before that, reach beyond it?
static bool s_is_cut (const dt_buffer_t *cuts, s_key_t key)
{
    const s_cut_t *cut = (const s_cut_t *) cuts->data;
    size_t low = 0;
    size_t high = cuts->bytes / sizeof *cut;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (etcd_binary_compare (cut[middle].begin, key) <= 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low > 0 && s_is_farther (cut[low - 1].reach, (s_end_t){.key = key});
}

// Add puts that must not be there yet, except those in `alternative`, of which only one can happen.
static bool s_add_puts (s_writes_t *self, const dt_buffer_t *puts, const dt_buffer_t *alternative)
{
    const s_key_t *key = (const s_key_t *) puts->data;
    dt_buffer_t fresh = {0};
    bool good = true;
    for (size_t i = 0; good && i < puts->bytes / sizeof *key; i++) {
        bool there = s_has_put (&self->puts, key[i]);
        good = !s_is_cut (&self->cuts, key[i]) &&
               (!there || (alternative && s_has_put (alternative, key[i])));
        if (!there) {
            dt_buffer_append (&fresh, &key[i], sizeof key[i]);
        }
    }
    dt_buffer_append (&self->puts, fresh.data, fresh.bytes);
    s_sort (&self->puts, sizeof *key, s_compare_keys);
    dt_buffer_deinit (&fresh);
    return good;
}

// As in etcd, a deletion that goes on to the end of all keys is not looked at.
static void s_add_cut (dt_buffer_t *cuts, const Etcdserverpb__DeleteRangeRequest *request)
{
    bool alone = request->range_end.len == 0;
    s_cut_t cut = {
        .begin = request->key,
        .end = {.key = alone ? request->key : request->range_end, .behind = alone},
    };
    if (alone || etcd_binary_compare (cut.begin, cut.end.key) < 0) {
        dt_buffer_append (cuts, &cut, sizeof cut);
    }
}

static void s_writes_deinit (s_writes_t *self)
{
    dt_buffer_deinit (&self->puts);
    dt_buffer_deinit (&self->cuts);
}

static bool s_collect (s_writes_t *self, Etcdserverpb__RequestOp *const *operations, size_t count);

// What a transaction within this one may write, by one branch or the other.
static bool s_collect_txn (s_writes_t *self, const Etcdserverpb__TxnRequest *request)
{
    s_writes_t success = {0};
    s_writes_t failure = {0};
    bool good = s_collect (&success, request->success, request->n_success) &&
                s_collect (&failure, request->failure, request->n_failure) &&
                s_add_puts (self, &success.puts, NULL) &&
                s_add_puts (self, &failure.puts, &success.puts);
    dt_buffer_append (&self->cuts, success.cuts.data, success.cuts.bytes);
    dt_buffer_append (&self->cuts, failure.cuts.data, failure.cuts.bytes);
    s_sort_cuts (&self->cuts);
    s_writes_deinit (&success);
    s_writes_deinit (&failure);
    return good;
}

// In the order in which etcd looks: deletions, transactions, puts.
static bool s_collect (s_writes_t *self, Etcdserverpb__RequestOp *const *operations, size_t count)
{
    dt_buffer_t puts = {0};
    bool good = true;
    for (size_t i = 0; i < count; i++) {
        if (operations[i]->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE) {
            s_add_cut (&self->cuts, operations[i]->request_delete_range);
        } else if (operations[i]->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT) {
            dt_buffer_append (&puts, &operations[i]->request_put->key, sizeof (s_key_t));
        }
    }
    s_sort_cuts (&self->cuts);
    for (size_t i = 0; good && i < count; i++) {
        if (operations[i]->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN) {
            good = s_collect_txn (self, operations[i]->request_txn);
        }
    }
    s_sort (&puts, sizeof (s_key_t), s_compare_keys);
    const s_key_t *key = (const s_key_t *) puts.data;
    for (size_t i = 1; good && i < puts.bytes / sizeof *key; i++) {
        good = etcd_binary_compare (key[i - 1], key[i]) != 0;
    }
    good = good && s_add_puts (self, &puts, NULL);
    dt_buffer_deinit (&puts);
    return good;
}

bool etcd_txn_check (const Etcdserverpb__TxnRequest *request, size_t operations_max,
                     etcd_error_t *error)
{
    if (!s_check_txn (request, operations_max, error)) {
        return false;
    }
    s_writes_t success = {0};
    s_writes_t failure = {0};
    bool good = s_collect (&success, request->success, request->n_success) &&
                s_collect (&failure, request->failure, request->n_failure);
    s_writes_deinit (&success);
    s_writes_deinit (&failure);
    return good || s_refuse (error, ETCD_ERROR_DUPLICATE_KEY);
}
