#include "dtkv/etcd/api/etcd_watch_state.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/etcd/rpc/etcd_message.h"
#include "dtkv/etcd/store/etcd_key.h"

void etcd_watch_state_init (etcd_watch_state_t *self, size_t bytes_max,
                            etcd_watch_answer_fn *answer, void *context)
{
    *self = (etcd_watch_state_t){.answer = answer, .context = context, .bytes_max = bytes_max};
}

void etcd_watch_state_deinit (etcd_watch_state_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free (self->items[i]);
    }
    free (self->items);
    *self = (etcd_watch_state_t){0};
}

// --- the table -----------------------------------------------------------------------------------

// Where the watch of this id stands, or would stand.
static size_t s_place (const etcd_watch_state_t *self, int64_t id)
{
    size_t low = 0;
    size_t high = self->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (self->items[middle]->id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

etcd_watch_t *etcd_watch_state_find (const etcd_watch_state_t *self, int64_t id)
{
    size_t place = s_place (self, id);
    return place < self->count && self->items[place]->id == id ? self->items[place] : NULL;
}

static void s_insert (etcd_watch_state_t *self, etcd_watch_t *watch)
{
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 4;
        self->items = dt_realloc (self->items, self->capacity * sizeof *self->items);
    }
    size_t place = s_place (self, watch->id);
    memmove (self->items + place + 1, self->items + place,
             (self->count - place) * sizeof *self->items);
    self->items[place] = watch;
    self->count++;
}

static void s_remove (etcd_watch_state_t *self, etcd_watch_t *watch)
{
    size_t place = s_place (self, watch->id);
    dt_assert (place < self->count && self->items[place] == watch);
    self->count--;
    memmove (self->items + place, self->items + place + 1,
             (self->count - place) * sizeof *self->items);
    free (watch);
}

// --- making --------------------------------------------------------------------------------------

static bool s_is_empty (const Etcdserverpb__WatchCreateRequest *request)
{
    return etcd_key_span (request->range_end.data, request->range_end.len) == ETCD_KEY_BOUNDS &&
           etcd_binary_compare (request->key, request->range_end) >= 0;
}

// The texts are those of etcd, which clients may compare.
static const char *s_refusal (const etcd_watch_state_t *self,
                              const Etcdserverpb__WatchCreateRequest *request)
{
    if (s_is_empty (request)) {
        return "mvcc: watcher range is empty";
    }
    return request->watch_id && etcd_watch_state_find (self, request->watch_id)
               ? "mvcc: duplicate watch ID provided on the WatchStream"
               : NULL;
}

static int64_t s_choose_id (etcd_watch_state_t *self, int64_t requested)
{
    if (requested && requested != ETCD_WATCH_NONE) {
        return requested;
    }
    while (etcd_watch_state_find (self, self->next_id)) {
        self->next_id++;
    }
    return self->next_id++;
}

void etcd_watch_state_refuse (etcd_watch_state_t *self, int64_t revision, const char *reason)
{
    Etcdserverpb__WatchResponse answer = ETCDSERVERPB__WATCH_RESPONSE__INIT;
    answer.watch_id = ETCD_WATCH_NONE;
    answer.created = true;
    answer.canceled = true;
    answer.cancel_reason = (char *) reason;
    self->answer (self->context, revision, &answer);
}

etcd_watch_t *etcd_watch_state_create (etcd_watch_state_t *self, int64_t revision,
                                       const Etcdserverpb__WatchCreateRequest *request)
{
    Etcdserverpb__WatchResponse answer = ETCDSERVERPB__WATCH_RESPONSE__INIT;
    const char *refusal = s_refusal (self, request);
    answer.created = true;
    if (refusal) {
        etcd_watch_state_refuse (self, revision, refusal);
        return NULL;
    }
    etcd_watch_t *watch = dt_zalloc (1, sizeof *watch);
    watch->id = s_choose_id (self, request->watch_id);
    watch->next = request->start_revision > 0 ? request->start_revision : revision + 1;
    watch->awaited = watch->next > revision + 1 ? watch->next : 0;
    watch->told = watch->next - 1;
    watch->fragment = request->fragment;
    watch->notify = request->progress_notify;
    s_insert (self, watch);
    answer.watch_id = watch->id;
    self->answer (self->context, revision, &answer);
    return watch;
}

// --- events --------------------------------------------------------------------------------------

// What an event takes in an answer: itself, its tag, and a length of at most 5 bytes.
static size_t s_weight (const Mvccpb__Event *event)
{
    return protobuf_c_message_get_packed_size (&event->base) + 6;
}

// How many of the events go into one answer: one at least.
static size_t s_portion (const etcd_watch_state_t *self, Mvccpb__Event **events, size_t count)
{
    size_t bytes = s_weight (events[0]);
    size_t portion = 1;
    while (portion < count && (bytes += s_weight (events[portion])) <= self->bytes_max) {
        portion++;
    }
    return portion;
}

void etcd_watch_state_events (etcd_watch_state_t *self, etcd_watch_t *watch, int64_t revision,
                              Mvccpb__Event **events, size_t count)
{
    if (revision < watch->next) {
        return;
    }
    watch->next = revision + 1;
    watch->told = revision;
    watch->quiet = false;
    while (count) {
        Etcdserverpb__WatchResponse answer = ETCDSERVERPB__WATCH_RESPONSE__INIT;
        size_t portion = watch->fragment ? s_portion (self, events, count) : count;
        answer.watch_id = watch->id;
        answer.events = events;
        answer.n_events = portion;
        events += portion;
        count -= portion;
        answer.fragment = count > 0; // more of this revision follows
        self->answer (self->context, revision, &answer);
    }
}

// --- progress ------------------------------------------------------------------------------------

void etcd_watch_state_passed (etcd_watch_t *watch, int64_t revision)
{
    watch->next = revision >= watch->next ? revision + 1 : watch->next;
}

static void s_say_progress (etcd_watch_state_t *self, int64_t id, int64_t revision)
{
    Etcdserverpb__WatchResponse answer = ETCDSERVERPB__WATCH_RESPONSE__INIT;
    answer.watch_id = id;
    self->answer (self->context, revision, &answer);
}

void etcd_watch_state_notify (etcd_watch_state_t *self, etcd_watch_t *watch, int64_t revision)
{
    bool quiet = watch->quiet;
    watch->quiet = true;
    // Until the store is where a watch begins, its feed stands at a revision that is still to come.
    if (watch->notify && quiet && revision >= watch->awaited && revision >= watch->told) {
        watch->told = revision;
        s_say_progress (self, watch->id, revision);
    }
}

// Whether it is not known that the store has reached the revision before the watch's first.
static bool s_is_in_future (const etcd_watch_t *watch, int64_t revision)
{
    return watch->told < watch->awaited && revision < watch->told;
}

// The lowest revision from `revision` on that is right for every watch, or 0.
static int64_t s_common_progress (const etcd_watch_state_t *self, int64_t revision)
{
    int64_t lowest = revision;
    int64_t highest = INT64_MAX;
    for (size_t i = 0; i < self->count; i++) {
        const etcd_watch_t *watch = self->items[i];
        if (s_is_in_future (watch, revision)) {
            return 0;
        }
        const int64_t sent = watch->next - 1 > revision ? watch->next - 1 : revision;
        lowest = watch->told > lowest ? watch->told : lowest;
        highest = sent < highest ? sent : highest;
    }
    return lowest <= highest ? lowest : 0;
}

void etcd_watch_state_progress (etcd_watch_state_t *self, int64_t revision)
{
    const int64_t common = s_common_progress (self, revision);
    for (size_t i = 0; i < self->count; i++) {
        etcd_watch_t *watch = self->items[i];
        if (common) {
            watch->told = common;
        } else if (!s_is_in_future (watch, revision)) {
            watch->told = revision > watch->told ? revision : watch->told;
            s_say_progress (self, watch->id, watch->told);
        }
    }
    if (common) {
        s_say_progress (self, ETCD_WATCH_NONE, common);
    }
}

// --- the end -------------------------------------------------------------------------------------

void etcd_watch_state_cancel (etcd_watch_state_t *self, etcd_watch_t *watch, int64_t revision,
                              int64_t compacted, const char *reason)
{
    Etcdserverpb__WatchResponse answer = ETCDSERVERPB__WATCH_RESPONSE__INIT;
    answer.watch_id = watch->id;
    answer.canceled = true;
    answer.compact_revision = compacted;
    answer.cancel_reason = reason ? (char *) reason : answer.cancel_reason;
    s_remove (self, watch);
    self->answer (self->context, revision, &answer);
}

void etcd_watch_state_check (const etcd_watch_state_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        dt_assert (i == 0 || self->items[i - 1]->id < self->items[i]->id);
        dt_assert (self->items[i]->next > 0);
    }
}
