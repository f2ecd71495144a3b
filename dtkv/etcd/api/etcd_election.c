#include "dtkv/etcd/api/etcd_methods.h"

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/etcd/api/etcd_contender.h"
#include "dtkv/etcd/api/etcd_feed.h"
#include "dtkv/etcd/store/etcd_range.h"

// etcd's own service gives all errors this code.
static void s_fail (etcd_call_t *call, const char *text)
{
    etcd_call_end (call, ETCD_UNKNOWN, text);
}

// --- Campaign ------------------------------------------------------------------------------------

static void s_reply_elected (const etcd_unary_t *unary, V3electionpb__LeaderKey *first,
                             uint64_t revision)
{
    V3electionpb__CampaignResponse answer = V3ELECTIONPB__CAMPAIGN_RESPONSE__INIT;
    answer.leader = first;
    etcd_unary_reply (unary, &answer.base, revision);
}

static void s_campaign (etcd_call_t *call, const ProtobufCMessage *message)
{
    etcd_contender_begin (call, (const void *) message, s_reply_elected);
}

// --- Proclaim and Resign -------------------------------------------------------------------------

typedef struct {
    etcd_unary_t unary; // first
    bool resigns;
} s_change_t;

static void s_on_changed (void *user, const dt_result_t *result)
{
    s_change_t *self = user;
    bool succeeded;
    dt_iterator_t results;
    if (!self->unary.call) {
        free (self);
        return;
    }
    if (!dt_code_is_success (result->code) || !dt_result_txn (result, &succeeded, &results)) {
        etcd_contender_fail (self->unary.call, etcd_error_of_result (result));
    } else if (succeeded || self->resigns) { // who leads no more has resigned
        etcd_unary_reply (&self->unary, NULL, result->index);
    } else {
        s_fail (self->unary.call, "election: not leader");
    }
    free (self);
}

// Change the leader's key if it is still the one that was made when he was elected.
static void s_change (etcd_call_t *call, const V3electionpb__LeaderKey *leader,
                      const ProtobufCBinaryData *value)
{
    if (!leader) {
        s_fail (call, "\"leader\" field must be provided");
        return;
    }
    if (leader->key.len == 0) {
        s_fail (call, etcd_error_text (ETCD_ERROR_EMPTY_KEY));
        return;
    }
    s_change_t *self = etcd_unary_begin (call, sizeof *self);
    if (!self) {
        return;
    }
    etcd_store_t *store = self->unary.store;
    self->resigns = !value;
    dt_bytes_t path = etcd_store_path (store, leader->key.data, leader->key.len);
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_create_index (txn, path, (uint64_t) leader->rev);
    if (value) {
        dt_txn_put_attached (txn, path, dt_bytes (value->data, value->len),
                             etcd_store_session (leader->lease), 0);
    } else {
        dt_txn_remove (txn, path, 0);
    }
    ETCD_STORE_ASK (store, s_on_changed, self, dt_client_transaction_async, txn, NULL);
    dt_txn_destroy (&txn);
}

static void s_proclaim (etcd_call_t *call, const ProtobufCMessage *message)
{
    const V3electionpb__ProclaimRequest *request = (const void *) message;
    s_change (call, request->leader, &request->value);
}

static void s_resign (etcd_call_t *call, const ProtobufCMessage *message)
{
    s_change (call, ((const V3electionpb__ResignRequest *) message)->leader, NULL);
}

// --- Leader and Observe --------------------------------------------------------------------------

// Leader answers once. Observe goes on: it reads the leader's key, or while there is none the whole
// election, and looks who leads when the key has gone.
typedef struct {
    etcd_reader_t reader; // first
    etcd_call_t *call;    // NULL: the client has gone
    etcd_store_t *store;
    bool observes;
    bool asking;                      // who leads
    bool elects;                      // nobody leads; whoever comes does
    Etcdserverpb__RangeRequest queue; // for its first key; points into `bounds`
    dt_buffer_t bounds;
    etcd_range_t range;
} s_listener_t;

static void s_free_listener (s_listener_t *self)
{
    etcd_feed_leave (&self->reader);
    dt_buffer_deinit (&self->bounds);
    free (self);
}

static void s_say (s_listener_t *self, Mvccpb__KeyValue *leader, int64_t revision)
{
    V3electionpb__LeaderResponse answer = V3ELECTIONPB__LEADER_RESPONSE__INIT;
    Etcdserverpb__ResponseHeader header;
    etcd_store_header (self->store, &header, (uint64_t) revision);
    answer.header = &header;
    answer.kv = leader;
    etcd_call_answer (self->call, &answer.base);
}

static void s_look (s_listener_t *self);

// Read on behind `revision`: one key, or all that come.
static void s_listen (s_listener_t *self, const Mvccpb__KeyValue *leader, int64_t revision)
{
    etcd_feed_range_t range = {self->queue.key, self->queue.range_end, DT_WATCH_NO_REMOVES};
    if (leader) {
        range = (etcd_feed_range_t){.key = leader->key};
    }
    self->elects = !leader;
    etcd_feed_join (self->store, &self->reader, &range, revision + 1);
}

static void s_on_event (etcd_reader_t *reader, int64_t revision, Mvccpb__Event **events,
                        size_t count)
{
    s_listener_t *self = (s_listener_t *) reader;
    (void) count; // of one key there is one event, and who came first leads
    bool removed = events[0]->type == MVCCPB__EVENT__EVENT_TYPE__DELETE;
    if (removed || etcd_call_is_full (self->call)) {
        etcd_feed_leave (reader);
    }
    if (removed) {
        s_look (self);
    } else if (reader->feed) { // else on_room looks
        s_say (self, events[0]->kv, revision);
        if (self->elects) {
            etcd_feed_leave (reader);
            s_listen (self, events[0]->kv, revision);
        }
    }
}

static void s_on_lost (etcd_reader_t *reader, int64_t compacted, int code, const char *limit)
{
    s_listener_t *self = (s_listener_t *) reader;
    if (compacted) {
        s_look (self);
        return;
    }
    if (*limit) {
        s_fail (self->call, limit);
    } else {
        etcd_contender_fail (self->call, etcd_error_of (code));
    }
    s_free_listener (self);
}

static const etcd_reader_calls_t s_calls = {s_on_event, NULL, s_on_lost};

static void s_on_looked (void *user, bool done, etcd_error_t error)
{
    s_listener_t *self = user;
    Etcdserverpb__RangeResponse found = ETCDSERVERPB__RANGE_RESPONSE__INIT;
    int64_t revision = (int64_t) self->range.revision;
    self->asking = false;
    if (done && self->call) {
        etcd_range_answer (&self->range, &found);
    }
    Mvccpb__KeyValue *leader = found.n_kvs ? found.kvs[0] : NULL;
    bool over = !self->call || !done || !self->observes;
    if (self->call && !done) {
        etcd_contender_fail (self->call, error);
    } else if (self->call && !leader && !self->observes) {
        s_fail (self->call, "election: no leader");
    } else if (self->call) {
        if (leader) {
            s_say (self, leader, revision);
        }
        if (self->observes) {
            s_listen (self, leader, revision);
        } else {
            etcd_call_end (self->call, ETCD_OK, NULL);
        }
    }
    etcd_range_deinit (&self->range);
    if (over) {
        s_free_listener (self);
    }
}

// Who was created first?
static void s_look (s_listener_t *self)
{
    self->asking = true;
    etcd_range_init (&self->range, self->store, &self->queue);
    etcd_range_fetch (&self->range, s_on_looked, self);
}

static void s_leader (etcd_call_t *call, const ProtobufCMessage *message)
{
    const V3electionpb__LeaderRequest *request = (const void *) message;
    etcd_store_t *store = etcd_store_of (call);
    if (!store) {
        return;
    }
    s_listener_t *self = dt_zalloc (1, sizeof *self);
    self->reader.calls = &s_calls;
    self->reader.owner = etcd_call_owner (call);
    self->call = call;
    self->store = store;
    self->observes = etcd_call_method (call)->streams;
    self->queue = etcd_contender_queue (request->name, &self->bounds);
    self->queue.sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__ASCEND;
    self->queue.limit = 1;
    etcd_call_set_context (call, self);
    s_look (self);
}

static void s_listener_gone (etcd_call_t *call)
{
    s_listener_t *self = etcd_call_context (call);
    if (!self) {
        return;
    }
    self->call = NULL;
    if (!self->asking) {
        s_free_listener (self);
    }
}

// A client that did not read is told who leads by now.
static void s_on_room (etcd_call_t *call)
{
    s_listener_t *self = etcd_call_context (call);
    if (!self->asking && !self->reader.feed) {
        s_look (self);
    }
}

const etcd_method_t etcd_election_methods[] = {
    {ETCD_METHOD ("/v3electionpb.Election/Campaign", "/v3/election/campaign",
                  v3electionpb__campaign, s_campaign),
     .waits = true, .on_gone = etcd_contender_gone},
    {ETCD_UNARY ("/v3electionpb.Election/Proclaim", "/v3/election/proclaim", v3electionpb__proclaim,
                 s_proclaim)},
    {ETCD_UNARY ("/v3electionpb.Election/Resign", "/v3/election/resign", v3electionpb__resign,
                 s_resign),
     .finishes = true},
    {ETCD_METHOD ("/v3electionpb.Election/Leader", "/v3/election/leader", v3electionpb__leader,
                  s_leader),
     .on_gone = s_listener_gone},
    {ETCD_METHOD ("/v3electionpb.Election/Observe", "/v3/election/observe", v3electionpb__leader,
                  s_leader),
     .streams = true, .on_gone = s_listener_gone, .on_room = s_on_room},
    {0},
};
