// What a watch says is copied into its feed's queue, and handed out when the client library has returned: a
// reader may end the feed, or the store.

#include "dtkv/etcd/api/etcd_feed.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/client/dt_client_range.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/etcd/store/etcd_key.h"

enum {
    S_QUEUE_BYTES_MAX = 8 * 1024 * 1024, // waiting for the loop; beyond that the watch begins anew
    S_BUCKETS = 4096,
    S_STUCK_MS = 10000, // for so long the same changes may be lost on their way from a node
};

// One event of the client library, with the bytes it points to behind it.
typedef struct s_told {
    struct s_told *next;
    dt_watch_event_t event;
    uint8_t bytes[];
} s_told_t;

struct etcd_feed {
    etcd_store_t *store;
    tcp_loop_t *loop;
    etcd_feed_t *next, **at; // in the table; at is NULL: not there
    dt_buffer_t packed;      // the watched range, as s_write_range packs it
    uint64_t hash;           // of it
    int64_t position;        // everything up to it was handed out
    etcd_reader_t *readers;
    etcd_reader_t *coming; // the next to be called
    dt_watch_t *watch;
    bool busy; // readers are being called
    bool dead; // to be freed

    uint64_t lost_after; // the revision behind which changes were last lost on their way
    int64_t lost_ms;     // when that began; 0: never

    // What the watch has left.
    s_told_t *first, **end;
    size_t bytes;  // of these
    int64_t heard; // everything up to it was left
    bool asked;    // somebody waits for `heard` to rise
    bool posted;   // the loop will look
    bool overrun;  // changes were dropped
};

struct etcd_feeds {
    etcd_feed_t *buckets[S_BUCKETS];
    size_t count;
};

// --- what the watch says -------------------------------------------------------------------------

static s_told_t *s_copy (const dt_watch_event_t *event)
{
    size_t bytes = (size_t) (event->changes.end - event->changes.place);
    s_told_t *told = dt_malloc (sizeof *told + bytes);
    told->next = NULL;
    told->event = *event;
    if (bytes) {
        memcpy (told->bytes, event->changes.place, bytes);
    }
    told->event.changes.place = told->bytes;
    told->event.changes.end = told->bytes + bytes;
    return told;
}

static void s_look (void *feed);

static void s_post (etcd_feed_t *self)
{
    if (!self->posted) {
        self->posted = true;
        tcp_loop_defer (self->loop, s_look, self);
    }
}

// A node of version 0.2.0 sends a revision all at once, and drops what a connection has no room for.
// A far larger revision would be asked for and lost for ever, while its clients think all is quiet.
static bool s_is_stuck (etcd_feed_t *self, const dt_watch_event_t *event)
{
    if (event->kind != DT_WATCH_AWAY || event->code != DT_LAGGED) {
        return false;
    }
    int64_t now_ms = tcp_loop_now_ms (self->loop);
    if (self->lost_ms == 0 || event->index != self->lost_after) {
        self->lost_after = event->index;
        self->lost_ms = now_ms;
    }
    return now_ms - self->lost_ms >= S_STUCK_MS;
}

static void s_on_event (void *user, dt_watch_t *watch, const dt_watch_event_t *event)
{
    etcd_feed_t *self = user;
    dt_watch_event_t gap = {.kind = DT_WATCH_GAP, .code = DT_LAGGED};
    if (s_is_stuck (self, event)) {
        gap.oldest_index = event->index + 1;
        event = &gap; // clients of etcd read anew after a compaction
    }
    bool changes = event->kind == DT_WATCH_CHANGES;
    (void) watch;
    if (event->kind == DT_WATCH_READY || event->kind == DT_WATCH_AWAY) {
        return; // nothing is lost meanwhile
    }
    self->overrun |= changes && self->bytes > S_QUEUE_BYTES_MAX;
    if (self->overrun) {
        s_post (self);
    } else if (event->kind == DT_WATCH_PROGRESS) {
        self->heard = (int64_t) event->index;
        if (self->asked) {
            s_post (self);
        }
    } else {
        s_told_t *told = s_copy (event);
        *self->end = told;
        self->end = &told->next;
        self->bytes += sizeof *told + (size_t) (told->event.changes.end - told->bytes);
        self->heard = changes ? (int64_t) event->index : self->heard;
        s_post (self);
    }
}

// --- lifecycle -----------------------------------------------------------------------------------

static void s_write_bytes (dt_buffer_t *out, dt_bytes_t bytes)
{
    dt_buffer_append (out, &bytes.bytes, sizeof bytes.bytes);
    dt_buffer_append (out, bytes.data, bytes.bytes);
}

static dt_bytes_t s_read_bytes (const uint8_t **place)
{
    dt_bytes_t bytes;
    memcpy (&bytes.bytes, *place, sizeof bytes.bytes);
    bytes.data = *place + sizeof bytes.bytes;
    *place += sizeof bytes.bytes + bytes.bytes;
    return bytes;
}

static void s_write_range (dt_buffer_t *out, const etcd_feed_range_t *range)
{
    dt_buffer_append (out, &range->filters, sizeof range->filters);
    s_write_bytes (out, range->key);
    s_write_bytes (out, range->range_end);
}

static etcd_feed_range_t s_read_range (const dt_buffer_t *packed)
{
    etcd_feed_range_t range;
    const uint8_t *place = packed->data + sizeof range.filters;
    memcpy (&range.filters, packed->data, sizeof range.filters);
    range.key = s_read_bytes (&place);
    range.range_end = s_read_bytes (&place);
    return range;
}

// Watch one key by its path, several by the range of their names.
static int s_watch (etcd_feed_t *self, dt_client_t *client, dt_watch_options_t *options)
{
    etcd_feed_range_t watched = s_read_range (&self->packed);
    etcd_key_span_t span = etcd_key_span (watched.range_end.data, watched.range_end.bytes);
    options->filters = watched.filters;
    if (span == ETCD_KEY_ONE) {
        options->depth = DT_WATCH_NODE;
        options->path = etcd_store_path (self->store, watched.key.data, watched.key.bytes);
        return dt_watch_new (&self->watch, client, options);
    }
    dt_buffer_t from = {0};
    dt_buffer_t to = {0};
    etcd_key_encode (&from, watched.key.data, watched.key.bytes);
    etcd_key_encode (&to, watched.range_end.data, watched.range_end.bytes);
    dt_range_t range = {.from = dt_bytes (from.data, from.bytes),
                        .to = dt_bytes (to.data, to.bytes),
                        .to_end = span == ETCD_KEY_TO_END};
    options->depth = DT_WATCH_CHILDREN;
    options->path = etcd_store_root (self->store);
    int rc = dt_watch_range_new (&self->watch, client, options, &range);
    dt_buffer_deinit (&from);
    dt_buffer_deinit (&to);
    return rc;
}

static void s_begin (etcd_feed_t *self)
{
    dt_watch_options_t options = {
        .resume = true,
        .after_index = (uint64_t) self->position,
        .progress = true,
        .awaits = true, // clients of etcd may begin in the future
        .callback = s_on_event,
        .user = self,
    };
    self->heard = self->position;
    dt_client_t *client = etcd_store_client (self->store);
    int rc = client ? s_watch (self, client, &options) : DT_CLOSED;
    if (rc) {
        s_on_event (self, NULL, &(dt_watch_event_t){.kind = DT_WATCH_ENDED, .code = rc});
    }
}

static void s_enter (etcd_feed_t *self)
{
    etcd_feeds_t **feeds = etcd_store_feeds (self->store);
    if (!*feeds) {
        *feeds = dt_zalloc (1, sizeof **feeds);
    }
    etcd_feed_t **at = &(*feeds)->buckets[self->hash % S_BUCKETS];
    self->next = *at;
    self->at = at;
    if (self->next) {
        self->next->at = &self->next;
    }
    *at = self;
    (*feeds)->count++;
}

static void s_exit (etcd_feed_t *self)
{
    etcd_feeds_t **feeds = etcd_store_feeds (self->store);
    if (!self->at) {
        return;
    }
    *self->at = self->next;
    if (self->next) {
        self->next->at = self->at;
    }
    self->at = NULL;
    if (--(*feeds)->count == 0) {
        free (*feeds);
        *feeds = NULL;
    }
}

static etcd_feed_t *s_find (etcd_store_t *store, const dt_buffer_t *packed, uint64_t hash)
{
    const etcd_feeds_t *feeds = *etcd_store_feeds (store);
    etcd_feed_t *feed = feeds ? feeds->buckets[hash % S_BUCKETS] : NULL;
    while (feed && (feed->hash != hash || feed->packed.bytes != packed->bytes ||
                    memcmp (feed->packed.data, packed->data, packed->bytes) != 0)) {
        feed = feed->next;
    }
    return feed;
}

static void s_free (etcd_feed_t *self)
{
    while (self->first) {
        s_told_t *told = self->first;
        self->first = told->next;
        free (told);
    }
    dt_buffer_deinit (&self->packed);
    free (self);
}

// The last reader has left.
static void s_end (etcd_feed_t *self)
{
    s_exit (self);
    dt_watch_destroy (&self->watch);
    self->dead = true;
    if (!self->busy && !self->posted) {
        s_free (self);
    }
}

static etcd_feed_t *s_new (etcd_store_t *store, dt_buffer_t *packed, uint64_t hash,
                           int64_t position)
{
    etcd_feed_t *self = dt_zalloc (1, sizeof *self);
    self->store = store;
    self->loop = etcd_store_loop (store);
    self->packed = *packed;
    self->hash = hash;
    self->position = position;
    self->end = &self->first;
    *packed = (dt_buffer_t){0};
    s_begin (self);
    return self;
}

// --- handing out ---------------------------------------------------------------------------------

static void s_link (etcd_feed_t *self, etcd_reader_t *reader)
{
    reader->feed = self;
    reader->next = self->readers;
    reader->at = &self->readers;
    if (reader->next) {
        reader->next->at = &reader->next;
    }
    self->readers = reader;
}

static void s_unlink (etcd_reader_t *reader)
{
    etcd_feed_t *feed = reader->feed;
    if (feed->coming == reader) {
        feed->coming = reader->next;
    }
    *reader->at = reader->next;
    if (reader->next) {
        reader->next->at = reader->at;
    }
    reader->feed = NULL;
}

static etcd_reader_t *s_next_reader (etcd_feed_t *self)
{
    etcd_reader_t *reader = self->coming;
    self->coming = reader ? reader->next : NULL;
    return reader;
}

// The changes of a revision as events, made once for all readers.
typedef struct {
    Mvccpb__Event *events, **pointers;
    Mvccpb__KeyValue *values; // two for each event: as it is, and as it was
    size_t count;
    dt_buffer_t keys;
} s_events_t;

static void s_make_event (s_events_t *events, int64_t revision, const dt_watch_change_t *change,
                          dt_bytes_t key)
{
    Mvccpb__Event *event = &events->events[events->count];
    Mvccpb__KeyValue *values = &events->values[2 * events->count];
    mvccpb__event__init (event);
    event->kv = &values[0];
    if (change->removed) {
        event->type = MVCCPB__EVENT__EVENT_TYPE__DELETE;
        mvccpb__key_value__init (&values[0]);
        values[0].key = (ProtobufCBinaryData){.len = key.bytes, .data = (uint8_t *) key.data};
        values[0].mod_revision = revision;
    } else {
        etcd_store_key_value (&values[0], key, &change->node);
    }
    if (change->has_previous) {
        etcd_store_key_value (&values[1], key, &change->previous);
        event->prev_kv = &values[1];
    }
    events->pointers[events->count++] = event;
}

// Directories are no keys of etcd, nor is what else somebody put there whose name none stands for.
static bool s_is_key (const dt_watch_change_t *change)
{
    return (!change->has_node || change->node.has_value) &&
           (!change->has_previous || change->previous.has_value);
}

static void s_make_events (const etcd_feed_t *self, const dt_watch_event_t *event,
                           s_events_t *events)
{
    dt_iterator_t changes = event->changes;
    *events = (s_events_t){0};
    events->events = dt_malloc (event->count * sizeof *events->events);
    events->pointers = dt_malloc (event->count * sizeof (Mvccpb__Event *));
    events->values = dt_malloc (2 * event->count * sizeof *events->values);
    // Keys are no longer than their paths, so that none moves.
    dt_buffer_reserve (&events->keys, (size_t) (changes.end - changes.place));
    for (dt_watch_change_t change; dt_watch_change_next (&changes, &change);) {
        size_t start = events->keys.bytes;
        if (s_is_key (&change) && etcd_store_key (self->store, change.path, &events->keys)) {
            s_make_event (events, (int64_t) event->index, &change,
                          dt_bytes (events->keys.data + start, events->keys.bytes - start));
        }
    }
}

static void s_free_events (s_events_t *events)
{
    free (events->events);
    free (events->pointers);
    free (events->values);
    dt_buffer_deinit (&events->keys);
}

static void s_give_changes (etcd_feed_t *self, const dt_watch_event_t *event)
{
    s_events_t events;
    s_make_events (self, event, &events);
    self->position = (int64_t) event->index; // whoever joins now comes too late for it
    self->coming = events.count ? self->readers : NULL;
    for (etcd_reader_t *reader; (reader = s_next_reader (self));) {
        reader->calls->changed (reader, self->position, events.pointers, events.count);
    }
    s_free_events (&events);
}

static void s_give_end (etcd_feed_t *self, const dt_watch_event_t *event)
{
    bool compacted = event->kind == DT_WATCH_GAP && event->code != DT_MOVED;
    int64_t oldest = (int64_t) event->oldest_index;
    if (event->code == DT_LAGGED) { // who goes on from there is not to meet that revision again
        Etcdserverpb__ResponseHeader header;
        etcd_store_header (self->store, &header, 0);
        oldest = header.revision > oldest ? header.revision : oldest;
    }
    s_exit (self); // nobody joins any more
    while (self->readers) {
        etcd_reader_t *reader = self->readers;
        s_unlink (reader);
        reader->calls->lost (reader, compacted ? oldest + 1 : 0, event->code);
    }
}

static void s_give_passed (etcd_feed_t *self)
{
    self->coming = self->readers;
    for (etcd_reader_t *reader; (reader = s_next_reader (self));) {
        reader->calls->passed (reader, self->position);
    }
}

// Whoever had to begin earlier joins the others once he is as far.
static void s_merge (etcd_feed_t *self)
{
    if (self->at) {
        return;
    }
    etcd_feed_t *shared = s_find (self->store, &self->packed, self->hash);
    if (!shared) {
        s_enter (self);
    } else if (shared->position <= self->position) {
        while (self->readers) {
            etcd_reader_t *reader = self->readers;
            s_unlink (reader);
            s_link (shared, reader);
            etcd_feed_ask (reader); // it may have asked here
        }
    }
}

static s_told_t *s_take (etcd_feed_t *self, int64_t *heard, bool *overrun)
{
    s_told_t *first = self->first;
    *heard = self->heard;
    *overrun = self->overrun;
    self->first = NULL;
    self->end = &self->first;
    self->bytes = 0;
    self->posted = self->asked = false;
    return first;
}

static void s_look (void *argument)
{
    etcd_feed_t *self = argument;
    if (self->dead) {
        s_free (self);
        return;
    }
    int64_t heard;
    bool overrun;
    s_told_t *told = s_take (self, &heard, &overrun);
    self->busy = true;
    while (told) {
        s_told_t *next = told->next;
        if (told->event.kind == DT_WATCH_CHANGES) {
            s_give_changes (self, &told->event);
        } else {
            s_give_end (self, &told->event);
        }
        free (told);
        told = next;
    }
    self->position = heard > self->position ? heard : self->position;
    s_give_passed (self);
    self->busy = false;
    s_merge (self);
    if (!self->readers) {
        s_end (self);
    } else if (overrun) { // the loop was too slow: the node tells again what was dropped
        dt_watch_destroy (&self->watch);
        self->overrun = false;
        s_begin (self);
    }
}

// --- readers -------------------------------------------------------------------------------------

void etcd_feed_join (etcd_store_t *store, etcd_reader_t *reader, const etcd_feed_range_t *range,
                     int64_t revision)
{
    dt_assert (!reader->feed);
    dt_buffer_t packed = {0};
    s_write_range (&packed, range);
    uint64_t hash = dt_hash64 (packed.data, packed.bytes, 0);
    etcd_feed_t *feed = s_find (store, &packed, hash);
    if (!feed || feed->position >= revision) {
        bool shared = !feed;
        feed = s_new (store, &packed, hash, revision - 1);
        if (shared) {
            s_enter (feed);
        }
    }
    dt_buffer_deinit (&packed);
    s_link (feed, reader);
}

void etcd_feed_leave (etcd_reader_t *reader)
{
    etcd_feed_t *feed = reader->feed;
    if (feed) {
        s_unlink (reader);
        if (!feed->readers && !feed->busy) {
            s_end (feed);
        }
    }
}

int64_t etcd_feed_position (etcd_reader_t *reader)
{
    etcd_feed_t *feed = reader->feed;
    // What is being handed out was heard, and not given to everybody.
    bool all = !feed->busy && !feed->first && !feed->overrun;
    return all && feed->heard > feed->position ? feed->heard : feed->position;
}

void etcd_feed_ask (etcd_reader_t *reader)
{
    etcd_feed_t *feed = reader->feed;
    feed->asked = true;
    if (feed->heard > feed->position) {
        s_post (feed);
    } else if (feed->watch) {
        dt_watch_ask (feed->watch);
    }
}
