#include "dtkv/etcd/api/etcd_contender.h"

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/etcd/api/etcd_feed.h"
#include "dtkv/etcd/api/etcd_lease.h"
#include "dtkv/etcd/rpc/etcd_message.h"
#include "dtkv/etcd/store/etcd_range.h"

enum { S_TTL = 60 }; // seconds

typedef struct {
    etcd_reader_t reader; // first; of the key before ours
    etcd_unary_t unary;
    etcd_contender_reply_t *reply;
    int64_t lease;
    Etcdserverpb__RangeRequest queue; // points into `bounds`
    dt_buffer_t bounds, key;
    ProtobufCBinaryData value; // owned
    int64_t created;           // the revision that made the key; 0: not yet
    etcd_range_t range;        // who stands before us
} s_contender_t;

Etcdserverpb__RangeRequest etcd_contender_queue (ProtobufCBinaryData name, dt_buffer_t *keys)
{
    // From NAME/ up to before NAME0, as the zero comes behind the slash.
    dt_buffer_append (keys, name.data, name.len);
    dt_buffer_append (keys, "/", 1);
    dt_buffer_append (keys, name.data, name.len);
    dt_buffer_append (keys, "0", 1);
    Etcdserverpb__RangeRequest queue = ETCDSERVERPB__RANGE_REQUEST__INIT;
    queue.key = (ProtobufCBinaryData){name.len + 1, keys->data};
    queue.range_end = (ProtobufCBinaryData){name.len + 1, keys->data + name.len + 1};
    queue.sort_target = ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__CREATE;
    return queue;
}

void etcd_contender_fail (etcd_call_t *call, etcd_error_t error)
{
    char text[ETCD_ERROR_TEXT_BYTES];
    etcd_call_end (call, ETCD_UNKNOWN, etcd_error_report (call, error, text));
}

static void s_free (s_contender_t *self)
{
    etcd_feed_leave (&self->reader);
    dt_buffer_deinit (&self->bounds);
    free (self->value.data);
    dt_buffer_deinit (&self->key);
    free (self);
}

static void s_fail (s_contender_t *self, etcd_error_t error)
{
    etcd_contender_fail (self->unary.call, error);
    s_free (self);
}

// --- leaving -------------------------------------------------------------------------------------

static void s_on_removed (void *user, const dt_result_t *result)
{
    (void) result; // if it could not be, the key goes with its lease
    s_free (user);
}

// Nothing is under way, and nobody waits: take the key away, if it is there and ours.
static void s_remove (s_contender_t *self)
{
    if (!self->created) {
        s_free (self);
        return;
    }
    dt_bytes_t path = etcd_store_path (self->unary.store, self->key.data, self->key.bytes);
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_create_index (txn, path, (uint64_t) self->created);
    dt_txn_remove (txn, path, 0);
    ETCD_STORE_ASK (self->unary.store, s_on_removed, self, dt_client_transaction_async, txn, NULL);
    dt_txn_destroy (&txn);
}

void etcd_contender_gone (etcd_call_t *call)
{
    s_contender_t *self = etcd_call_context (call);
    if (self) {
        self->unary.call = NULL;
        if (self->reader.feed) { // else an answer is under way, and finds that nobody waits
            etcd_feed_leave (&self->reader);
            s_remove (self);
        }
    }
}

// --- waiting -------------------------------------------------------------------------------------

static void s_look (s_contender_t *self);

static void s_on_changed (etcd_reader_t *reader, int64_t revision, Mvccpb__Event **events,
                          size_t count)
{
    (void) revision;
    (void) events;
    (void) count;
    etcd_feed_leave (reader);
    s_look ((s_contender_t *) reader);
}

static void s_on_lost (etcd_reader_t *reader, int64_t compacted, int code, const char *limit)
{
    (void) limit;
    if (compacted) {
        s_look ((s_contender_t *) reader);
    } else {
        s_fail ((s_contender_t *) reader, etcd_error_of (code));
    }
}

static const etcd_reader_calls_t s_calls = {s_on_changed, NULL, s_on_lost};

// The last two that were created up to us: we, and who is before us.
static void s_on_looked (void *user, bool done, etcd_error_t error)
{
    s_contender_t *self = user;
    Etcdserverpb__RangeResponse found = ETCDSERVERPB__RANGE_RESPONSE__INIT;
    int64_t revision = (int64_t) self->range.revision;
    if (!self->unary.call) {
        etcd_range_deinit (&self->range);
        s_remove (self);
        return;
    }
    if (done) {
        etcd_range_answer (&self->range, &found);
    }
    if (done && found.n_kvs == 2) {
        const etcd_feed_range_t before = {.key = found.kvs[1]->key, .filters = DT_WATCH_NO_PUTS};
        etcd_feed_join (self->unary.store, &self->reader, &before, revision + 1);
        etcd_range_deinit (&self->range);
        return;
    }
    // A key that went while it waited went with its lease.
    bool first = found.n_kvs == 1 && found.kvs[0]->create_revision == self->created;
    etcd_range_deinit (&self->range);
    if (!first) {
        s_fail (self, done ? ETCD_ERROR_LEASE_NOT_FOUND : error);
        return;
    }
    V3electionpb__LeaderKey place = V3ELECTIONPB__LEADER_KEY__INIT;
    place.name = (ProtobufCBinaryData){self->queue.key.len - 1, self->queue.key.data};
    place.key = (ProtobufCBinaryData){self->key.bytes, self->key.data};
    place.rev = self->created;
    place.lease = self->lease;
    self->reply (&self->unary, &place, (uint64_t) revision);
    s_free (self);
}

static void s_look (s_contender_t *self)
{
    Etcdserverpb__RangeRequest request = self->queue;
    request.sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND;
    request.max_create_revision = self->created;
    request.limit = 2;
    request.keys_only = true;
    etcd_range_init (&self->range, self->unary.store, &request);
    etcd_range_fetch (&self->range, s_on_looked, self);
}

// --- entering ------------------------------------------------------------------------------------

static void s_on_entered (void *user, const dt_result_t *result);

// Make the key if it is not there. If it is, its owner asks again: it keeps its place, with the new value.
static void s_enter (s_contender_t *self)
{
    dt_bytes_t value = dt_bytes (self->value.data, self->value.len);
    dt_buffer_clear (&self->key);
    dt_buffer_append (&self->key, self->queue.key.data, self->queue.key.len);
    dt_buffer_printf (&self->key, "%lx", (unsigned long) self->lease);
    dt_bytes_t path = etcd_store_path (self->unary.store, self->key.data, self->key.bytes);
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_absent (txn, path);
    dt_txn_put_attached (txn, path, value, etcd_lease_session (self->lease), DT_PARENTS);
    dt_txn_else (txn);
    dt_txn_get (txn, path, DT_META);
    ETCD_STORE_ASK (self->unary.store, s_on_entered, self, dt_client_transaction_async, txn, NULL);
    dt_txn_destroy (&txn);
}

static void s_on_renamed (void *user, const dt_result_t *result)
{
    s_contender_t *self = user;
    bool succeeded = false;
    if (!self->unary.call) {
        s_remove (self);
    } else if (!dt_result_txn (result, &succeeded, &(dt_iterator_t){0})) {
        s_fail (self, etcd_error_of_result (result));
    } else if (succeeded) {
        s_look (self);
    } else {
        s_enter (self); // it has gone just now
    }
}

// The key was there with another value.
static void s_rename (s_contender_t *self)
{
    dt_bytes_t path = etcd_store_path (self->unary.store, self->key.data, self->key.bytes);
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_create_index (txn, path, (uint64_t) self->created);
    dt_txn_put_attached (txn, path, dt_bytes (self->value.data, self->value.len),
                         etcd_lease_session (self->lease), 0);
    ETCD_STORE_ASK (self->unary.store, s_on_renamed, self, dt_client_transaction_async, txn, NULL);
    dt_txn_destroy (&txn);
}

static void s_on_entered (void *user, const dt_result_t *result)
{
    s_contender_t *self = user;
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
    if (!self->unary.call) {
        s_remove (self);
    } else if (!read || !self->created) {
        s_fail (self, etcd_error_of_result (result));
    } else if (!succeeded && etcd_binary_compare (etcd_binary (node.value), self->value) != 0) {
        s_rename (self);
    } else {
        s_look (self);
    }
}

static void s_on_lease (void *user, const dt_result_t *result, int64_t id)
{
    s_contender_t *self = user;
    self->lease = id;
    if (!self->unary.call) {
        s_free (self);
    } else if (!dt_code_is_success (result->code)) {
        s_fail (self, etcd_error_of_result (result));
    } else {
        s_enter (self);
    }
}

void etcd_contender_begin (etcd_call_t *call, const V3electionpb__CampaignRequest *request,
                           etcd_contender_reply_t *reply)
{
    etcd_store_t *store = etcd_store_of (call);
    if (!store) {
        return;
    }
    s_contender_t *self = dt_zalloc (1, sizeof *self);
    self->reader.calls = &s_calls;
    self->reader.owner = etcd_call_owner (call);
    self->unary = (etcd_unary_t){call, store};
    self->reply = reply;
    self->lease = request->lease;
    self->queue = etcd_contender_queue (request->name, &self->bounds);
    self->value = etcd_binary_copy (request->value);
    etcd_call_set_context (call, self);
    if (self->lease) {
        s_enter (self);
    } else {
        etcd_lease_open (store, etcd_call_owner (call), 0, S_TTL, s_on_lease, self);
    }
}
