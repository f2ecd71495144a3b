#include "dtkv/etcd/api/etcd_contender.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/etcd/api/etcd_feed.h"
#include "dtkv/etcd/api/etcd_lease.h"
#include "dtkv/etcd/store/etcd_range.h"

enum { S_TTL = 60 }; // seconds

struct etcd_contender {
    etcd_reader_t reader; // first; of the key before ours
    etcd_store_t *store;
    etcd_contender_done_t *done; // NULL: nobody waits any more
    void *user;
    int64_t lease;
    dt_buffer_t name, value;
    dt_buffer_t key;
    int64_t created;    // 0: not yet
    etcd_range_t range; // who stands before us
};

static void s_free (etcd_contender_t *self)
{
    etcd_feed_leave (&self->reader);
    dt_buffer_deinit (&self->name);
    dt_buffer_deinit (&self->value);
    dt_buffer_deinit (&self->key);
    free (self);
}

static void s_finish (etcd_contender_t *self, const etcd_place_t *place, etcd_error_t error)
{
    self->done (self->user, place, error);
    s_free (self);
}

// --- leaving -------------------------------------------------------------------------------------

static void s_on_removed (void *user, const dt_result_t *result)
{
    (void) result; // if it could not be, the key goes with its lease
    s_free (user);
}

// Nothing is under way, and nobody waits: take the key away, if it is there and ours.
static void s_remove (etcd_contender_t *self)
{
    if (!self->created) {
        s_free (self);
        return;
    }
    dt_bytes_t path = etcd_store_path (self->store, self->key.data, self->key.bytes);
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_create_index (txn, path, (uint64_t) self->created);
    dt_txn_remove (txn, path, 0);
    ETCD_STORE_ASK (self->store, s_on_removed, self, dt_client_transaction_async, txn, NULL);
    dt_txn_destroy (&txn);
}

void etcd_contender_leave (etcd_contender_t **self_p)
{
    etcd_contender_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        self->done = NULL;
        if (self->reader.feed) { // else an answer is under way, and finds that nobody waits
            etcd_feed_leave (&self->reader);
            s_remove (self);
        }
    }
}

// --- waiting -------------------------------------------------------------------------------------

static void s_look (etcd_contender_t *self);

static void s_on_changed (etcd_reader_t *reader, int64_t revision, Mvccpb__Event **events,
                          size_t count)
{
    (void) revision;
    (void) events;
    (void) count;
    etcd_feed_leave (reader);
    s_look ((etcd_contender_t *) reader);
}

static void s_on_passed (etcd_reader_t *reader, int64_t revision)
{
    (void) reader;
    (void) revision;
}

static void s_on_lost (etcd_reader_t *reader, int64_t compacted, int code, const char *limit)
{
    (void) limit;
    if (compacted) {
        s_look ((etcd_contender_t *) reader);
    } else {
        s_finish ((etcd_contender_t *) reader, NULL, etcd_error_of (code));
    }
}

static const etcd_reader_calls_t s_calls = {s_on_changed, s_on_passed, s_on_lost};

// Wait until a key is removed that was there at `revision`.
static void s_wait_for (etcd_contender_t *self, const ProtobufCBinaryData *key, int64_t revision)
{
    etcd_feed_range_t range = {.key = dt_bytes (key->data, key->len), .filters = DT_WATCH_NO_PUTS};
    self->reader.calls = &s_calls;
    etcd_feed_join (self->store, &self->reader, &range, revision + 1);
}

// The last two that were created up to us: we, and who is before us.
static void s_on_looked (void *user, bool done, etcd_error_t error)
{
    etcd_contender_t *self = user;
    Etcdserverpb__RangeResponse found = ETCDSERVERPB__RANGE_RESPONSE__INIT;
    int64_t revision = (int64_t) self->range.revision;
    if (!self->done) {
        etcd_range_deinit (&self->range);
        s_remove (self);
        return;
    }
    if (done) {
        etcd_range_answer (&self->range, &found);
    }
    if (done && found.n_kvs == 2) {
        s_wait_for (self, &found.kvs[1]->key, revision);
        etcd_range_deinit (&self->range);
        return;
    }
    // A key that went while it waited went with its lease.
    bool first = found.n_kvs == 1 && found.kvs[0]->create_revision == self->created;
    etcd_range_deinit (&self->range);
    etcd_place_t place = {.key = dt_bytes (self->key.data, self->key.bytes),
                          .lease = self->lease,
                          .created = self->created,
                          .revision = revision};
    s_finish (self, first ? &place : NULL, done ? ETCD_ERROR_LEASE_NOT_FOUND : error);
}

static void s_look (etcd_contender_t *self)
{
    // Behind the slash of the prefix comes the zero: NAME/ up to before NAME0.
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    uint8_t *end = dt_memdup (self->name.data, self->name.bytes);
    end[self->name.bytes - 1]++;
    request.key = (ProtobufCBinaryData){self->name.bytes, self->name.data};
    request.range_end = (ProtobufCBinaryData){self->name.bytes, end};
    request.sort_target = ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__CREATE;
    request.sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND;
    request.max_create_revision = self->created;
    request.limit = 2;
    request.keys_only = true;
    etcd_range_init (&self->range, self->store, &request);
    free (end);
    etcd_range_fetch (&self->range, s_on_looked, self);
}

// --- entering ------------------------------------------------------------------------------------

static void s_on_entered (void *user, const dt_result_t *result);

// Make the key if it is not there. If it is, its owner asks again: it keeps its place, with the new value.
static void s_enter (etcd_contender_t *self)
{
    dt_bytes_t value = dt_bytes (self->value.data, self->value.bytes);
    dt_buffer_clear (&self->key);
    dt_buffer_append (&self->key, self->name.data, self->name.bytes);
    dt_buffer_printf (&self->key, "%lx", (unsigned long) self->lease);
    dt_bytes_t path = etcd_store_path (self->store, self->key.data, self->key.bytes);
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_absent (txn, path);
    dt_txn_put_attached (txn, path, value, etcd_lease_session (self->lease), DT_PARENTS);
    dt_txn_else (txn);
    dt_txn_get (txn, path, DT_META);
    ETCD_STORE_ASK (self->store, s_on_entered, self, dt_client_transaction_async, txn, NULL);
    dt_txn_destroy (&txn);
}

static void s_on_renamed (void *user, const dt_result_t *result)
{
    etcd_contender_t *self = user;
    bool succeeded = false;
    if (!self->done) {
        s_remove (self);
    } else if (!dt_result_txn (result, &succeeded, &(dt_iterator_t){0})) {
        s_finish (self, NULL, etcd_lease_error (result));
    } else if (succeeded) {
        s_look (self);
    } else {
        s_enter (self); // it has gone just now
    }
}

// The key was there with another value.
static void s_rename (etcd_contender_t *self)
{
    dt_bytes_t path = etcd_store_path (self->store, self->key.data, self->key.bytes);
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_create_index (txn, path, (uint64_t) self->created);
    dt_txn_put_attached (txn, path, dt_bytes (self->value.data, self->value.bytes),
                         etcd_lease_session (self->lease), 0);
    ETCD_STORE_ASK (self->store, s_on_renamed, self, dt_client_transaction_async, txn, NULL);
    dt_txn_destroy (&txn);
}

static void s_on_entered (void *user, const dt_result_t *result)
{
    etcd_contender_t *self = user;
    bool succeeded = false;
    dt_iterator_t results;
    dt_result_t got;
    dt_node_t node = {0};
    bool read = dt_code_is_success (result->code) && dt_result_txn (result, &succeeded, &results);
    if (read && succeeded) {
        self->created = (int64_t) result->index;
    } else if (read && dt_txn_result_next (&results, &got) && dt_result_node (&got, &node)) {
        self->created = (int64_t) node.meta.create_index;
    }
    if (!self->done) {
        s_remove (self);
    } else if (!read || !self->created) {
        s_finish (self, NULL, etcd_lease_error (result));
    } else if (!succeeded && (node.value.bytes != self->value.bytes ||
                              (node.value.bytes && memcmp (node.value.data, self->value.data,
                                                           node.value.bytes) != 0))) {
        s_rename (self);
    } else {
        s_look (self);
    }
}

static void s_on_lease (void *user, const dt_result_t *result, int64_t id)
{
    etcd_contender_t *self = user;
    self->lease = id;
    if (!self->done) {
        s_free (self);
    } else if (!dt_code_is_success (result->code)) {
        s_finish (self, NULL, etcd_lease_error (result));
    } else {
        s_enter (self);
    }
}

etcd_contender_t *etcd_contender_new (etcd_store_t *store, dt_bytes_t name, int64_t lease,
                                      dt_bytes_t value, etcd_contender_done_t *done, void *user)
{
    etcd_contender_t *self = dt_zalloc (1, sizeof *self);
    self->store = store;
    self->done = done;
    self->user = user;
    self->lease = lease;
    dt_buffer_append (&self->name, name.data, name.bytes);
    dt_buffer_append (&self->name, "/", 1);
    dt_buffer_append (&self->value, value.data, value.bytes);
    if (lease) {
        s_enter (self);
    } else {
        etcd_lease_open (store, 0, S_TTL, s_on_lease, self);
    }
    return self;
}
