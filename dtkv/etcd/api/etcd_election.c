#include "dtkv/etcd/api/etcd_methods.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/etcd/api/etcd_contender.h"
#include "dtkv/etcd/api/etcd_feed.h"
#include "dtkv/etcd/api/etcd_lease.h"
#include "dtkv/etcd/api/etcd_unary.h"
#include "dtkv/etcd/proto/v3electionpb.pb-c.h"
#include "dtkv/etcd/store/etcd_range.h"

// etcd's own service gives all errors this code.
static void s_fail (etcd_call_t *call, const char *text)
{
    etcd_call_end (call, ETCD_UNKNOWN, text);
}

static void s_report (etcd_call_t *call, etcd_error_t error)
{
    char text[ETCD_ERROR_TEXT_BYTES];
    s_fail (call, etcd_error_report (call, error, text));
}

static const char s_not_leader[] = "election: not leader";
static const char s_no_leader[] = "election: no leader";
static const char s_no_key[] = "\"leader\" field must be provided";

// --- Campaign ------------------------------------------------------------------------------------

typedef struct {
    etcd_call_t *call;
    etcd_store_t *store;
    etcd_contender_t *contender;
    dt_buffer_t name;
} s_campaign_t;

static void s_free_campaign (s_campaign_t *self)
{
    dt_buffer_deinit (&self->name);
    free (self);
}

static void s_on_elected (void *user, const etcd_place_t *place, etcd_error_t error)
{
    s_campaign_t *self = user;
    if (place) {
        V3electionpb__CampaignResponse answer = V3ELECTIONPB__CAMPAIGN_RESPONSE__INIT;
        V3electionpb__LeaderKey leader = V3ELECTIONPB__LEADER_KEY__INIT;
        Etcdserverpb__ResponseHeader header;
        etcd_store_header (self->store, &header, (uint64_t) place->revision);
        leader.name = (ProtobufCBinaryData){self->name.bytes, self->name.data};
        leader.key = (ProtobufCBinaryData){place->key.bytes, (uint8_t *) place->key.data};
        leader.rev = place->created;
        leader.lease = place->lease;
        answer.header = &header;
        answer.leader = &leader;
        etcd_call_reply (self->call, &answer.base);
    } else {
        s_report (self->call, error);
    }
    s_free_campaign (self);
}

static void s_campaign (etcd_call_t *call, const ProtobufCMessage *message)
{
    const V3electionpb__CampaignRequest *request = (const V3electionpb__CampaignRequest *) message;
    etcd_store_t *store = etcd_store_of (call);
    if (!store) {
        return;
    }
    s_campaign_t *self = dt_zalloc (1, sizeof *self);
    self->call = call;
    self->store = store;
    dt_buffer_append (&self->name, request->name.data, request->name.len);
    etcd_call_set_context (call, self);
    self->contender =
        etcd_contender_new (store, dt_bytes (request->name.data, request->name.len), request->lease,
                            dt_bytes (request->value.data, request->value.len), s_on_elected, self);
}

static void s_campaign_gone (etcd_call_t *call)
{
    s_campaign_t *self = etcd_call_context (call);
    if (self) {
        etcd_contender_leave (&self->contender);
        s_free_campaign (self);
    }
}

// --- Proclaim and Resign -------------------------------------------------------------------------

typedef struct {
    etcd_unary_t unary; // first
    etcd_store_t *store;
    bool resigns;
} s_change_t;

static void s_answer_change (s_change_t *self, uint64_t index)
{
    Etcdserverpb__ResponseHeader header;
    V3electionpb__ProclaimResponse proclaimed = V3ELECTIONPB__PROCLAIM_RESPONSE__INIT;
    V3electionpb__ResignResponse resigned = V3ELECTIONPB__RESIGN_RESPONSE__INIT;
    etcd_store_header (self->store, &header, index);
    proclaimed.header = resigned.header = &header;
    etcd_call_reply (self->unary.call, self->resigns ? &resigned.base : &proclaimed.base);
}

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
        s_report (self->unary.call, etcd_lease_error (result));
    } else if (succeeded || self->resigns) { // who leads no more has resigned
        s_answer_change (self, result->index);
    } else {
        s_fail (self->unary.call, s_not_leader);
    }
    free (self);
}

// Change the leader's key if it is still the one that was made when he was elected.
static void s_change (etcd_call_t *call, const V3electionpb__LeaderKey *leader,
                      const ProtobufCBinaryData *value)
{
    if (!leader) {
        s_fail (call, s_no_key);
        return;
    }
    if (leader->key.len == 0) {
        s_fail (call, etcd_error_text (ETCD_ERROR_EMPTY_KEY));
        return;
    }
    etcd_store_t *store = etcd_store_of (call);
    if (!store) {
        return;
    }
    s_change_t *self = etcd_unary_new (call, sizeof *self);
    self->store = store;
    self->resigns = !value;
    dt_bytes_t path = etcd_store_path (store, leader->key.data, leader->key.len);
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_create_index (txn, path, (uint64_t) leader->rev);
    if (value) {
        dt_txn_put_attached (txn, path, dt_bytes (value->data, value->len),
                             leader->lease ? etcd_lease_session (leader->lease) : 0, 0);
    } else {
        dt_txn_remove (txn, path, 0);
    }
    ETCD_STORE_ASK (store, s_on_changed, self, dt_client_transaction_async, txn, NULL);
    dt_txn_destroy (&txn);
}

static void s_proclaim (etcd_call_t *call, const ProtobufCMessage *message)
{
    const V3electionpb__ProclaimRequest *request = (const V3electionpb__ProclaimRequest *) message;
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
    bool asking; // who leads
    bool elects; // nobody leads; whoever comes does
    dt_buffer_t name;
    etcd_range_t range;
} s_listener_t;

static void s_free_listener (s_listener_t *self)
{
    etcd_feed_leave (&self->reader);
    dt_buffer_deinit (&self->name);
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

// All keys of the election: NAME/ up to before NAME0, as the zero comes behind the slash.
static Etcdserverpb__RangeRequest s_all (const s_listener_t *self, dt_buffer_t *end)
{
    Etcdserverpb__RangeRequest all = ETCDSERVERPB__RANGE_REQUEST__INIT;
    dt_buffer_append (end, self->name.data, self->name.bytes);
    dt_assert (end->data); // the slash at least
    end->data[end->bytes - 1]++;
    all.key = (ProtobufCBinaryData){self->name.bytes, self->name.data};
    all.range_end = (ProtobufCBinaryData){end->bytes, end->data};
    return all;
}

static void s_look (s_listener_t *self);

// Read on behind `revision`: one key, or all that come.
static void s_listen (s_listener_t *self, const Mvccpb__KeyValue *leader, int64_t revision)
{
    dt_buffer_t end = {0};
    Etcdserverpb__RangeRequest all = s_all (self, &end);
    etcd_feed_range_t range = {.key = dt_bytes (all.key.data, all.key.len),
                               .range_end = dt_bytes (all.range_end.data, all.range_end.len),
                               .filters = DT_WATCH_NO_REMOVES};
    if (leader) {
        range = (etcd_feed_range_t){.key = dt_bytes (leader->key.data, leader->key.len)};
    }
    self->elects = !leader;
    etcd_feed_join (self->store, &self->reader, &range, revision + 1);
    dt_buffer_deinit (&end);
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

static void s_on_passed (etcd_reader_t *reader, int64_t revision)
{
    (void) reader;
    (void) revision;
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
        s_report (self->call, etcd_error_of (code));
    }
    s_free_listener (self);
}

static const etcd_reader_calls_t s_calls = {s_on_event, s_on_passed, s_on_lost};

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
        s_report (self->call, error);
    } else if (self->call && !leader && !self->observes) {
        s_fail (self->call, s_no_leader);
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
    dt_buffer_t end = {0};
    Etcdserverpb__RangeRequest request = s_all (self, &end);
    request.sort_target = ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__CREATE;
    request.sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__ASCEND;
    request.limit = 1;
    self->asking = true;
    etcd_range_init (&self->range, self->store, &request);
    etcd_range_fetch (&self->range, s_on_looked, self);
    dt_buffer_deinit (&end);
}

static void s_begin (etcd_call_t *call, const ProtobufCMessage *message, bool observes)
{
    const V3electionpb__LeaderRequest *request = (const V3electionpb__LeaderRequest *) message;
    etcd_store_t *store = etcd_store_of (call);
    if (!store) {
        return;
    }
    s_listener_t *self = dt_zalloc (1, sizeof *self);
    self->reader.calls = &s_calls;
    self->call = call;
    self->store = store;
    self->observes = observes;
    dt_buffer_append (&self->name, request->name.data, request->name.len);
    dt_buffer_append (&self->name, "/", 1);
    etcd_call_set_context (call, self);
    s_look (self);
}

static void s_leader (etcd_call_t *call, const ProtobufCMessage *message)
{
    s_begin (call, message, false);
}

static void s_observe (etcd_call_t *call, const ProtobufCMessage *message)
{
    s_begin (call, message, true);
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

#define S_METHOD(name, json, type, of, function, gone)                                             \
    .path = "/v3electionpb.Election/" name, .json_path = "/v3/election/" json,                     \
    .request = &v3electionpb__##type##_request__descriptor,                                        \
    .answer = &v3electionpb__##of##_response__descriptor, .on_message = (function),                \
    .on_gone = (gone)

const etcd_method_t etcd_election_methods[] = {
    {S_METHOD ("Campaign", "campaign", campaign, campaign, s_campaign, s_campaign_gone)},
    {S_METHOD ("Proclaim", "proclaim", proclaim, proclaim, s_proclaim, etcd_unary_gone)},
    {S_METHOD ("Resign", "resign", resign, resign, s_resign, etcd_unary_gone)},
    {S_METHOD ("Leader", "leader", leader, leader, s_leader, s_listener_gone)},
    {S_METHOD ("Observe", "observe", leader, leader, s_observe, s_listener_gone), .streams = true,
     .on_room = s_on_room},
    {0},
};
