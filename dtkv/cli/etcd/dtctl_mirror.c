#include "dtkv/cli/etcd/dtctl_mirror.h"

#include <stdio.h>
#include <string.h>

#include "base/dt_buffer.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/etcd/proto/etcdserverpb.pb-c.h"

enum {
    S_PAGE_KEYS_MIN = 16,
    S_PAGE_KEYS_MAX = 1000,
    S_PAGE_BYTES = 1024 * 1024, // what a page should have, by what the keys before had
};

// The least key, and as an end: no end.
static const ProtobufCBinaryData s_zero = {1, (uint8_t *) ""};

// Reading all keys in order
// ------------------------------------------------------------------------------------------

typedef struct {
    dtctl_etcd_t *etcd;
    int64_t revision; // 0: as it is now
    int64_t limit;
    dt_buffer_t next; // the least key that is still to come
    Etcdserverpb__RangeResponse *page;
    size_t at; // in the page
} s_cursor_t;

static int s_range (dtctl_etcd_t *etcd, const Etcdserverpb__RangeRequest *request,
                    Etcdserverpb__RangeResponse **answer)
{
    ProtobufCMessage *message = NULL;
    int code = dtctl_etcd_call (etcd, "etcdserverpb.KV/Range", &request->base,
                                &etcdserverpb__range_response__descriptor, &message);
    *answer = (Etcdserverpb__RangeResponse *) message;
    return code;
}

static void s_range_free (Etcdserverpb__RangeResponse **answer)
{
    if (*answer) {
        protobuf_c_message_free_unpacked (&(*answer)->base, NULL);
        *answer = NULL;
    }
}

static void s_cursor_deinit (s_cursor_t *self)
{
    s_range_free (&self->page);
    dt_buffer_deinit (&self->next);
}

static int s_turn_page (s_cursor_t *self)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    s_range_free (&self->page);
    self->at = 0;
    request.key =
        self->next.bytes ? (ProtobufCBinaryData){self->next.bytes, self->next.data} : s_zero;
    request.range_end = s_zero;
    request.revision = self->revision;
    request.limit = self->limit ? self->limit : S_PAGE_KEYS_MIN;
    int code = s_range (self->etcd, &request, &self->page);
    size_t count = code == 0 ? self->page->n_kvs : 0, bytes = 1;
    for (size_t i = 0; i < count; i++) {
        bytes += self->page->kvs[i]->value.len;
    }
    if (count > 0) {
        const Mvccpb__KeyValue *last = self->page->kvs[count - 1];
        dt_buffer_clear (&self->next);
        dt_buffer_append (&self->next, last->key.data, last->key.len);
        dt_buffer_append (&self->next, "", 1);
        uint64_t fitting = (uint64_t) S_PAGE_BYTES * count / bytes;
        self->limit = fitting < S_PAGE_KEYS_MIN   ? S_PAGE_KEYS_MIN
                      : fitting < S_PAGE_KEYS_MAX ? (int64_t) fitting
                                                  : S_PAGE_KEYS_MAX;
    }
    return code;
}

// The key at which it stands; *kv NULL: there are no more.
static int s_peek (s_cursor_t *self, const Mvccpb__KeyValue **kv)
{
    int code = 0;
    if (!self->page || (self->at == self->page->n_kvs && self->page->more)) {
        code = s_turn_page (self);
    }
    *kv = code == 0 && self->at < self->page->n_kvs ? self->page->kvs[self->at] : NULL;
    return code;
}

// Copying
// ------------------------------------------------------------------------------------------

static int s_order (ProtobufCBinaryData a, ProtobufCBinaryData b)
{
    int order = memcmp (a.data, b.data, a.len < b.len ? a.len : b.len);
    return order ? order : (a.len > b.len) - (a.len < b.len);
}

// Have a key changed over there. value NULL: removed.
static int s_change (mirror_t *self, const Mvccpb__KeyValue *kv, bool remove, int64_t lease)
{
    int code = 0;
    if (!mirror_batch_takes (&self->batch, kv->key, remove ? 0 : kv->value.len)) {
        code = mirror_batch_send (&self->batch, self->to);
    }
    mirror_batch_add (&self->batch, kv->key, remove ? NULL : &kv->value, lease);
    return code;
}

// Take the next key of either side, or of both if it is the same. *more is false at the end.
static int s_merge (mirror_t *self, s_cursor_t *here, s_cursor_t *there, bool *more)
{
    const Mvccpb__KeyValue *ours, *theirs;
    int code = s_peek (here, &ours);
    if (code == 0) {
        code = s_peek (there, &theirs);
    }
    *more = code == 0 && (ours || theirs);
    if (!*more) {
        return code;
    }
    int order = !ours ? 1 : !theirs ? -1 : s_order (ours->key, theirs->key);
    if (order > 0) {
        there->at++;
        return s_change (self, theirs, true, 0);
    }
    here->at++;
    there->at += order == 0;
    self->keys++;
    self->bytes += ours->value.len;
    int64_t lease = ours->lease;
    code = mirror_lease_need (&self->leases, &lease);
    if (code == 0 &&
        (order != 0 || lease != theirs->lease || ours->value.len != theirs->value.len ||
         memcmp (ours->value.data, theirs->value.data, ours->value.len) != 0)) {
        code = s_change (self, ours, false, lease);
    }
    return code;
}

int mirror_copy (mirror_t *self)
{
    s_cursor_t here = {.etcd = self->from}, there = {.etcd = self->to};
    const Mvccpb__KeyValue *first;
    self->keys = self->bytes = 0;
    self->leases.lost = false;
    mirror_batch_clear (&self->batch); // of an attempt that failed
    int code = s_peek (&here, &first);
    // All further pages are of the revision that the first one was read at.
    here.revision = code == 0 ? here.page->header->revision : 0;
    for (bool more = true; code == 0 && more && !dtctl_interrupted ();) {
        code = s_merge (self, &here, &there, &more);
        dtctl_progress_show (self->progress, self->keys, self->bytes);
        if (code == 0) {
            code = mirror_leases_renew (&self->leases);
        }
    }
    if (code == 0 && !dtctl_interrupted ()) {
        code = mirror_batch_send (&self->batch, self->to);
        self->seen = code == 0 ? here.revision : 0;
    }
    s_cursor_deinit (&here);
    s_cursor_deinit (&there);
    return code;
}

// Following
// ------------------------------------------------------------------------------------------

dtctl_etcd_watch_t *mirror_watch (mirror_t *self)
{
    Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
    Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
    mirror_batch_clear (&self->batch); // what a watch before this one left comes again
    create.key = create.range_end = s_zero;
    create.start_revision = self->seen + 1;
    create.progress_notify = true;
    request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
    request.create_request = &create;
    return dtctl_etcd_watch_new (self->from, "etcdserverpb.Watch/Watch", &request.base);
}

// Have what one revision changed made over there: with what waits already, or after it if a key is in both.
static int s_take_revision (mirror_t *self, Mvccpb__Event *const *events, size_t count)
{
    size_t bytes = 0;
    int code = 0;
    for (size_t i = 0; i < count; i++) {
        bytes += events[i]->kv->key.len + events[i]->kv->value.len;
    }
    bool together = self->batch.count + count <= MIRROR_BATCH_ITEMS;
    for (size_t i = 0; i < count && together; i++) {
        together = mirror_batch_takes (&self->batch, events[i]->kv->key, bytes);
    }
    if (!together) {
        code = mirror_batch_send (&self->batch, self->to);
    }
    for (size_t i = 0; i < count && code == 0; i++) {
        bool remove = events[i]->type == MVCCPB__EVENT__EVENT_TYPE__DELETE;
        int64_t lease = remove ? 0 : events[i]->kv->lease;
        code = mirror_lease_need (&self->leases, &lease);
        if (code == 0) {
            code = s_change (self, events[i]->kv, remove, lease);
        }
    }
    self->changes += count;
    return code;
}

static int s_take_events (mirror_t *self, Mvccpb__Event *const *events, size_t count)
{
    int code = 0;
    for (size_t begin = 0, end; begin < count && code == 0; begin = end) {
        int64_t revision = events[begin]->kv->mod_revision;
        for (end = begin; end < count && events[end]->kv->mod_revision == revision; end++) {
        }
        code = s_take_revision (self, events + begin, end - begin);
    }
    return code ? code : mirror_batch_send (&self->batch, self->to);
}

static int s_take (mirror_t *self, const Etcdserverpb__WatchResponse *answer)
{
    if (answer->canceled && answer->compact_revision == 0) {
        snprintf (self->refusal, sizeof self->refusal, "the watch was cancelled: %s",
                  answer->cancel_reason);
        return DTCTL_ETCD_PRECONDITION;
    }
    if (answer->canceled) {
        self->seen = 0; // what it needs was compacted
        return 0;
    }
    int code = s_take_events (self, answer->events, answer->n_events);
    if (code == 0 && answer->n_events > 0) {
        self->seen = answer->events[answer->n_events - 1]->kv->mod_revision;
    } else if (code == 0 && !answer->created && answer->header->revision > self->seen) {
        self->seen = answer->header->revision; // a progress answer: nothing happened up to there
    }
    return code;
}

int mirror_follow (mirror_t *self, dtctl_etcd_watch_t *watch, uint32_t wait_ms)
{
    ProtobufCMessage *answer = NULL;
    int code =
        dtctl_etcd_watch_next (watch, wait_ms, &etcdserverpb__watch_response__descriptor, &answer);
    if (answer) {
        code = s_take (self, (const void *) answer);
        protobuf_c_message_free_unpacked (answer, NULL);
    }
    if (code == 0) {
        code = mirror_leases_renew (&self->leases);
    }
    if (self->leases.lost) {
        self->seen = 0; // keys went with it
    }
    return code;
}

// Revisions of a gateway also rise when leases are renewed. Nothing is missing if no key is newer than
// what was seen, and there are as many as then.
static int s_is_unchanged (mirror_t *self, int64_t revision, bool *unchanged)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RangeResponse *then = NULL, *now = NULL;
    request.key = request.range_end = s_zero;
    request.revision = self->seen;
    request.count_only = true;
    int code = s_range (self->from, &request, &then);
    if (code == 0) {
        request.revision = revision;
        request.count_only = false;
        request.keys_only = true;
        request.min_mod_revision = self->seen + 1;
        request.limit = 1;
        code = s_range (self->from, &request, &now);
    }
    *unchanged = code == 0 && now->n_kvs == 0 && now->count == then->count;
    s_range_free (&then);
    s_range_free (&now);
    return code == DTCTL_ETCD_OUT_OF_RANGE ? 0 : code; // compacted: nobody can tell
}

int mirror_is_equal (mirror_t *self, bool thorough, bool *equal, int64_t *revision)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RangeResponse *answer = NULL;
    request.key = s_zero;
    int code = s_range (self->from, &request, &answer);
    if (code == 0) {
        *revision = answer->header->revision;
        *equal = self->seen >= *revision;
        if (!*equal && thorough && self->seen != 0) {
            code = s_is_unchanged (self, *revision, equal);
        }
    }
    s_range_free (&answer);
    return code;
}

const char *mirror_error (const mirror_t *self)
{
    const char *here = dtctl_etcd_error (self->from);
    return *self->refusal ? self->refusal : *here ? here : dtctl_etcd_error (self->to);
}

void mirror_deinit (mirror_t *self)
{
    mirror_batch_deinit (&self->batch);
    mirror_leases_deinit (&self->leases);
}
