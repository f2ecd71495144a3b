// A stream's requests are answered in their order. First the store is asked how far it is, once for all that
// have come by then: that is the revision a watch "from now on" begins behind, and what a progress answer
// promises. What a watch waits for comes by etcd_feed.h, what its client is told by etcd_watch_state.h.
// Without a quorum, the last revision that the gateway has heard of is used, as a member of etcd uses its own.
// But no node sends past events then, so a request for them ends the stream.
//
// A client that does not read is sent no more: a watch that has something to say then pauses. Once there is
// room, the paused watches continue in turn, from the backlog of their feed or else from the nodes' history.
// So the client costs the gateway no more than ETCD_CALL_WAITING_HIGH and an answer, beside the limited
// backlogs. What it asks for is charged to its call as long as it is kept.

#include "dtkv/etcd/api/etcd_methods.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/etcd/api/etcd_feed.h"
#include "dtkv/etcd/api/etcd_watch_state.h"
#include "dtkv/etcd/auth/etcd_guard.h"
#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/rpc/etcd_message.h"
#include "dtkv/etcd/store/etcd_store.h"

enum {
    S_NOTIFY_MS = 5000,    // between answers that say how far a watch is
    S_REQUEST_BYTES = 256, // of memory for one, beside what is in it
    S_ASK_MS = 2500,       // for the store to say how far it is
    S_WORK_MAX = 1 << 20,  // Watches that a stream's requests look at in one turn of the loop.
};

typedef struct s_stream s_stream_t;

// What a client asked for, until it is its turn.
typedef struct s_request {
    struct s_request *next;
    Etcdserverpb__WatchRequest *message; // owned
    size_t bytes;                        // that are charged for it
    char *denial;                        // owned; why the watch may not be created, or NULL
} s_request_t;

typedef struct s_progress {
    struct s_progress *next; // first
    int64_t revision;        // to be told once every watch was sent all up to it
} s_progress_t;

// A watch of the stream, with where its changes come from.
typedef struct s_reader {
    etcd_reader_t reader; // first
    s_stream_t *stream;
    etcd_watch_t *watch;
    etcd_feed_range_t range; // Its keys are owned.
    // Its place among the paused readers of the stream; paused_at is NULL if it is not paused.
    struct s_reader *paused_next, **paused_at;
} s_reader_t;

struct s_stream {
    etcd_call_t *call; // NULL: the client has gone
    etcd_store_t *store;
    etcd_watch_state_t state;
    s_request_t *first, **end; // requests
    size_t waiting, asked;     // how many these are, how many of them wait for the answer under way
    s_progress_t *progress, **progress_end;
    size_t progress_count;
    size_t behind; // watches that were not sent everything up to the first of these
    s_reader_t *paused, **paused_end; // wait for the client to read; the longest waiting is first
    bool resumes;                     // the loop will call s_resume
    bool notifies;                    // The store will call s_notify.
    tcp_timer_t notify;
};

// Count what is kept for the client, or with a sign of -1 what is not any more.
static void s_charge (s_stream_t *self, int sign, size_t bytes)
{
    if (self->call) {
        etcd_call_charge (self->call, sign * (ptrdiff_t) bytes);
    }
}

// --- readers -------------------------------------------------------------------------------------

// Was it not sent yet all that the first progress to be told promises?
static bool s_is_behind (const s_stream_t *self, const etcd_watch_t *watch)
{
    return self->progress && watch->next <= self->progress->revision;
}

static void s_join (s_reader_t *self)
{
    etcd_feed_join (self->stream->store, &self->reader, &self->range, self->watch->next);
    if (s_is_behind (self->stream, self->watch)) {
        etcd_feed_ask (&self->reader);
    }
}

static void s_pause (s_reader_t *self)
{
    s_stream_t *stream = self->stream;
    etcd_feed_hold (&self->reader, etcd_call_backlogs_bytes (stream->call));
    self->paused_next = NULL;
    self->paused_at = stream->paused_end;
    *stream->paused_end = self;
    stream->paused_end = &self->paused_next;
}

static void s_unpause (s_reader_t *self)
{
    dt_assert (self->paused_at);
    *self->paused_at = self->paused_next;
    if (self->paused_next) {
        self->paused_next->paused_at = self->paused_at;
    } else {
        self->stream->paused_end = self->paused_at;
    }
    self->paused_at = NULL;
}

// With its watch, and a feed that has its range once more.
static size_t s_reader_bytes (const s_reader_t *self)
{
    return sizeof *self + sizeof *self->watch +
           2 * (self->range.key.len + self->range.range_end.len);
}

static void s_free_reader (s_reader_t *self)
{
    s_charge (self->stream, -1, s_reader_bytes (self));
    etcd_feed_leave (&self->reader);
    if (self->paused_at) {
        s_unpause (self);
    }
    free (self->range.key.data);
    free (self->range.range_end.data);
    free (self);
}

// --- progress on request -------------------------------------------------------------------------

// Find out who has yet to be sent something before the first progress can be told.
static void s_count_behind (s_stream_t *self)
{
    self->behind = 0;
    for (size_t i = 0; self->progress && i < self->state.count; i++) {
        etcd_watch_t *watch = self->state.items[i];
        s_reader_t *reader = watch->user;
        if (reader->reader.feed) {
            etcd_watch_state_passed (watch, etcd_feed_position (&reader->reader));
        }
        if (s_is_behind (self, watch)) {
            self->behind++;
            if (reader->reader.feed) {
                etcd_feed_ask (&reader->reader);
            }
        }
    }
}

static void s_tell_progress (s_stream_t *self)
{
    while (self->progress && self->behind == 0) {
        s_progress_t *progress = self->progress;
        self->progress = progress->next;
        self->progress_end = self->progress ? self->progress_end : &self->progress;
        etcd_watch_state_progress (&self->state, progress->revision);
        free (progress);
        self->progress_count--;
        s_charge (self, -1, sizeof *progress);
        s_count_behind (self);
    }
}

// A watch that was behind may have caught up.
static void s_moved_on (s_stream_t *self, bool was_behind, const etcd_watch_t *watch)
{
    if (was_behind && !s_is_behind (self, watch)) {
        self->behind--;
        s_tell_progress (self);
    }
}

static void s_want_progress (s_stream_t *self, int64_t revision)
{
    // Each answer looks at all watches, so beyond a limit one answer serves several requests.
    if (self->progress_count > 1 && self->progress_count * self->state.count > S_WORK_MAX) {
        ((s_progress_t *) self->progress_end)->revision = revision;
        return;
    }
    s_progress_t *progress = dt_zalloc (1, sizeof *progress);
    self->progress_count++;
    progress->revision = revision;
    s_charge (self, 1, sizeof *progress);
    bool first = !self->progress;
    *self->progress_end = progress;
    self->progress_end = &progress->next;
    if (first) {
        s_count_behind (self);
        s_tell_progress (self);
    }
}

// --- what happens --------------------------------------------------------------------------------

static void s_on_changed (etcd_reader_t *reader, int64_t revision, Mvccpb__Event **events,
                          size_t count)
{
    s_reader_t *self = (s_reader_t *) reader;
    s_stream_t *stream = self->stream;
    bool behind = s_is_behind (stream, self->watch);
    if (etcd_call_is_full (stream->call)) {
        // Watches that pause at the same revision can then share a feed, should they have to join again.
        etcd_watch_state_passed (self->watch, revision - 1);
        s_pause (self);
    } else {
        etcd_watch_state_events (&stream->state, self->watch, revision, events, count);
    }
    s_moved_on (stream, behind, self->watch);
}

static void s_on_passed (etcd_reader_t *reader, int64_t revision)
{
    s_reader_t *self = (s_reader_t *) reader;
    bool behind = s_is_behind (self->stream, self->watch);
    etcd_watch_state_passed (self->watch, revision);
    if (s_is_behind (self->stream, self->watch)) {
        etcd_feed_ask (reader);
    }
    s_moved_on (self->stream, behind, self->watch);
}

static void s_cancel (s_reader_t *self, int64_t compacted, const char *reason)
{
    s_stream_t *stream = self->stream;
    etcd_watch_t *watch = self->watch;
    bool behind = s_is_behind (stream, watch);
    s_free_reader (self);
    etcd_watch_state_cancel (&stream->state, watch, 0, compacted, reason);
    if (behind) {
        stream->behind--;
        s_tell_progress (stream);
    }
}

static void s_on_gone (etcd_call_t *call);

static void s_on_lost (etcd_reader_t *reader, int64_t compacted, int code, const char *limit)
{
    s_reader_t *self = (s_reader_t *) reader;
    char text[ETCD_ERROR_TEXT_BYTES];
    const char *reason = compacted ? NULL
                         : *limit
                             ? limit
                             : etcd_error_report (self->stream->call, etcd_error_of (code), text);
    // etcd's Go client drops the reason for cancelling a watch, but shows the error of a stream.
    if (code == DT_TOO_MANY_WATCHES && self->stream->state.count == 1 && !self->stream->first) {
        etcd_call_t *call = self->stream->call;
        s_on_gone (call);
        etcd_call_end (call, ETCD_RESOURCE_EXHAUSTED, reason);
        return;
    }
    s_cancel (self, compacted, reason);
}

static const etcd_reader_calls_t s_calls = {s_on_changed, s_on_passed, s_on_lost};

static void s_free_stream (s_stream_t *self);

static void s_notify (void *user, const dt_result_t *result)
{
    s_stream_t *self = user;
    (void) result; // The store has taken note of its revision.
    self->notifies = false;
    if (!self->call) {
        s_free_stream (self);
        return;
    }
    const etcd_head_t *head = etcd_store_head (self->store);
    for (size_t i = 0; i < self->state.count; i++) {
        etcd_watch_t *watch = self->state.items[i];
        s_reader_t *reader = watch->user;
        if (watch->notify && !reader->paused_at && !etcd_call_is_full (self->call)) {
            const uint64_t position = (uint64_t) etcd_feed_position (&reader->reader);
            const uint64_t revision = position > 0 ? etcd_head_revision (head, position) : 0;
            etcd_watch_state_notify (&self->state, watch, (int64_t) revision);
        }
    }
}

// A feed knows only up to which index it has come. Which revision that is, a reply has to tell.
static void s_on_notify (void *argument)
{
    s_stream_t *self = argument;
    if (!self->notifies) {
        const dt_call_options_t options = {.read_mode = DT_READ_STALE,
                                           .timeout_ms = S_NOTIFY_MS / 5};
        self->notifies = true;
        ETCD_STORE_ASK (self->store, s_notify, self, dt_client_get_async,
                        etcd_store_root (self->store), &options);
    }
    tcp_timer_start (etcd_call_loop (self->call), &self->notify, S_NOTIFY_MS, s_on_notify, self);
}

// --- what is asked for ---------------------------------------------------------------------------

static uint32_t s_filters (const Etcdserverpb__WatchCreateRequest *request)
{
    uint32_t filters = request->prev_kv ? DT_WATCH_PREVIOUS : 0;
    for (size_t i = 0; i < request->n_filters; i++) {
        switch (request->filters[i]) {
        case ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NOPUT:
            filters |= DT_WATCH_NO_PUTS;
            break;
        case ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NODELETE:
            filters |= DT_WATCH_NO_REMOVES;
            break;
        default:
            break;
        }
    }
    return filters;
}

static void s_create (s_stream_t *self, int64_t revision, Etcdserverpb__WatchCreateRequest *request)
{
    etcd_watch_t *watch = etcd_watch_state_create (&self->state, revision, request);
    if (!watch) {
        return;
    }
    // The history may have dropped the entries since the last change, which concerned no key.
    const uint64_t after = (uint64_t) watch->next - 1;
    etcd_watch_state_passed (watch,
                             (int64_t) etcd_head_same_until (etcd_store_head (self->store), after));
    s_reader_t *reader = dt_zalloc (1, sizeof *reader);
    reader->reader.calls = &s_calls;
    reader->reader.owner = etcd_call_owner (self->call);
    reader->stream = self;
    reader->watch = watch;
    reader->range.filters = s_filters (request);
    // No key stands for the first one there can be.
    reader->range.key = etcd_binary_copy (request->key.len ? request->key : ETCD_LOWEST_KEY);
    reader->range.range_end = etcd_binary_copy (request->range_end);
    watch->user = reader;
    s_charge (self, 1, s_reader_bytes (reader));
    if (s_is_behind (self, watch)) {
        self->behind++;
    }
    s_join (reader);
    if (watch->notify && !tcp_timer_runs (&self->notify)) {
        tcp_timer_start (etcd_call_loop (self->call), &self->notify, S_NOTIFY_MS, s_on_notify,
                         self);
    }
}

static void s_carry_out (s_stream_t *self, int64_t revision,
                         const Etcdserverpb__WatchRequest *request)
{
    etcd_watch_t *watch;
    switch (request->request_union_case) {
    case ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST:
        s_create (self, revision, request->create_request);
        break;
    case ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CANCEL_REQUEST:
        watch = etcd_watch_state_find (&self->state, request->cancel_request->watch_id);
        if (watch) {
            s_cancel (watch->user, 0, NULL);
        }
        break;
    case ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_PROGRESS_REQUEST:
        s_want_progress (self, revision);
        break;
    default:
        break; // etcd takes no notice either
    }
}

static void s_free_request (s_stream_t *self)
{
    s_request_t *request = self->first;
    self->first = request->next;
    self->end = self->first ? self->end : &self->first;
    self->waiting--;
    s_charge (self, -1, request->bytes);
    etcdserverpb__watch_request__free_unpacked (request->message, NULL);
    free (request->denial);
    free (request);
}

// The client has gone. The stream is freed once the store and the loop have made their last calls.
static void s_free_stream (s_stream_t *self)
{
    if (self->asked || self->resumes || self->notifies) {
        return;
    }
    while (self->first) {
        s_free_request (self);
    }
    free (self);
}

// Whether one of the first requests needs events that have already happened.
static bool s_wants_past (const s_stream_t *self, size_t count)
{
    const int64_t revision = (int64_t) etcd_head_revision (etcd_store_head (self->store), 0);
    for (const s_request_t *request = self->first; count > 0; request = request->next, count--) {
        const Etcdserverpb__WatchRequest *message = request->message;
        if (message->request_union_case ==
                ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST &&
            !request->denial && message->create_request->start_revision > 0 &&
            message->create_request->start_revision <= revision) {
            return true;
        }
    }
    return false;
}

static void s_ask (s_stream_t *self);

static void s_on_revision (void *user, const dt_result_t *result)
{
    s_stream_t *self = user;
    size_t asked = self->asked;
    self->asked = 0;
    if (!self->call) {
        s_free_stream (self);
        return;
    }
    const etcd_head_t *head = etcd_store_head (self->store);
    // If the read is denied, each watch will hear whether it may be.
    const int64_t revision = (int64_t) etcd_head_revision (head, result->index);
    const etcd_error_t error = etcd_error_of_result (result);
    const bool is_outage = error == ETCD_ERROR_TIMEOUT || error == ETCD_ERROR_NO_LEADER;
    if (revision == 0 || (is_outage && s_wants_past (self, asked))) {
        etcd_call_t *call = self->call;
        s_on_gone (call);
        // etcd's Go client opens the stream again after a timeout, but gives up after "no leader".
        etcd_error_end (call, is_outage ? ETCD_ERROR_TIMEOUT : error);
        return;
    }
    for (; asked; asked--) {
        if (self->first->denial) {
            etcd_watch_state_refuse (&self->state, revision, self->first->denial);
        } else {
            s_carry_out (self, revision, self->first->message);
        }
        s_free_request (self);
    }
    if (self->waiting) {
        s_ask (self);
    }
}

// How many requests to carry out at once. One for progress looks at all watches, and others move pointers.
static size_t s_batch (const s_stream_t *self)
{
    size_t count = 0, work = 0;
    for (const s_request_t *request = self->first; request && work < S_WORK_MAX;
         request = request->next, count++) {
        const bool is_progress = request->message->request_union_case ==
                                 ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_PROGRESS_REQUEST;
        work += 1 + (self->state.count + count) / (is_progress ? 1 : 256);
    }
    return count;
}

// Ask how far the store is. Whatever is said about the directory, it has an index.
static void s_ask (s_stream_t *self)
{
    self->asked = s_batch (self);
    const bool wants_past = s_wants_past (self, self->asked);
    if (!wants_past && etcd_call_is_leaderless (self->call)) {
        etcd_store_asked (etcd_store_ask (self->store, s_on_revision, self), DT_NOT_LEADER);
    } else {
        ETCD_STORE_ASK (self->store, s_on_revision, self, dt_client_get_async,
                        etcd_store_root (self->store),
                        &(dt_call_options_t){.timeout_ms = wants_past ? 0 : S_ASK_MS});
    }
}

// --- the method ----------------------------------------------------------------------------------

static void s_on_answer (void *context, int64_t revision, Etcdserverpb__WatchResponse *answer)
{
    const s_stream_t *self = context;
    Etcdserverpb__ResponseHeader header;
    etcd_store_header (self->store, &header, (uint64_t) revision);
    answer->header = &header;
    etcd_call_answer (self->call, &answer->base);
}

static s_stream_t *s_open (etcd_call_t *call)
{
    etcd_store_t *store = etcd_store_of (call);
    if (!store) {
        return NULL;
    }
    s_stream_t *self = dt_zalloc (1, sizeof *self);
    self->call = call;
    self->store = store;
    self->end = &self->first;
    self->progress_end = &self->progress;
    self->paused_end = &self->paused;
    // As in etcd, a fragment is as large as a request may be.
    const size_t fragment_bytes = etcd_request_limits_message_bytes (etcd_call_limits (call));
    etcd_watch_state_init (&self->state, fragment_bytes, s_on_answer, self);
    etcd_call_set_context (call, self);
    return self;
}

static void s_on_message (etcd_call_t *call, const ProtobufCMessage *message)
{
    s_stream_t *self = etcd_call_context (call);
    self = self ? self : s_open (call);
    if (!self) {
        return;
    }
    s_request_t *request = dt_zalloc (1, sizeof *request);
    request->message = etcd_message_copy (message);
    request->denial = etcd_call_denial (call) ? dt_strdup (etcd_call_denial (call)) : NULL;
    request->bytes = S_REQUEST_BYTES + etcd_call_message_bytes (call);
    s_charge (self, 1, request->bytes);
    *self->end = request;
    self->end = &request->next;
    self->waiting++;
    if (!self->asked) {
        s_ask (self);
    }
}

// A client that has nothing more to ask for still listens.
static void s_on_end (etcd_call_t *call)
{
    (void) call;
}

static void s_on_gone (etcd_call_t *call)
{
    s_stream_t *self = etcd_call_context (call);
    if (!self) {
        return;
    }
    self->call = NULL;
    tcp_timer_stop (&self->notify);
    for (size_t i = 0; i < self->state.count; i++) {
        s_free_reader (self->state.items[i]->user);
    }
    etcd_watch_state_deinit (&self->state);
    while (self->progress) {
        s_progress_t *progress = self->progress;
        self->progress = progress->next;
        free (progress);
    }
    s_free_stream (self);
}

static void s_resume (void *argument)
{
    s_stream_t *self = argument;
    self->resumes = false;
    if (!self->call) {
        s_free_stream (self);
        return;
    }
    while (self->paused && !etcd_call_is_full (self->call)) {
        s_reader_t *reader = self->paused;
        s_unpause (reader);
        if (reader->reader.feed) {
            etcd_feed_resume (&reader->reader);
        } else {
            s_join (reader);
        }
    }
}

// The carrier is in the middle of sending, so more answers have to wait until it has returned.
static void s_on_room (etcd_call_t *call)
{
    s_stream_t *self = etcd_call_context (call);
    if (self->paused && !self->resumes) {
        self->resumes = true;
        tcp_loop_defer (etcd_call_loop (call), s_resume, self);
    }
}

static void s_on_permissions (etcd_call_t *call)
{
    s_stream_t *self = etcd_call_context (call);
    dt_buffer_t reason = {0};
    for (s_request_t *request = self->first; request; request = request->next) {
        if (!request->denial && etcd_guard_denies (call, &request->message->base, &reason)) {
            request->denial = dt_strdup ((const char *) reason.data);
        }
    }
    Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
    Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
    request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
    request.create_request = &create;
    for (size_t i = self->state.count; i-- > 0;) {
        s_reader_t *reader = self->state.items[i]->user;
        create.key = reader->range.key;
        create.range_end = reader->range.range_end;
        if (etcd_guard_denies (call, &request.base, &reason)) {
            s_cancel (reader, 0, (const char *) reason.data);
        }
    }
    dt_buffer_deinit (&reason);
}

const etcd_method_t etcd_watch_methods[] = {
    {ETCD_METHOD ("/etcdserverpb.Watch/Watch", "/v3/watch", etcdserverpb__watch, s_on_message),
     .streams = true, .on_end = s_on_end, .on_gone = s_on_gone, .on_room = s_on_room,
     .on_permissions = s_on_permissions},
    {0},
};
