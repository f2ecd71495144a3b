// What a watch says is copied into its feed's queue, and handed out when the client library has returned: a
// reader may end the feed, or the store.

#include "dtkv/etcd/api/etcd_feed.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/etcd/api/etcd_revision.h"
#include "dtkv/etcd/rpc/etcd_list.h"
#include "dtkv/etcd/rpc/etcd_message.h"
#include "dtkv/etcd/rpc/etcd_shares.h"
#include "dtkv/etcd/store/etcd_range.h"

enum {
    S_QUEUE_BYTES_MAX = 8 * 1024 * 1024, // waiting for the loop; beyond that the watch begins anew
    S_BUCKETS = 4096,
    S_STREAM_BYTES = 5000, // About what a node needs for a feed, beside its keys.
};

// One event of the client library: first in the queue, then perhaps in the backlog.
typedef struct etcd_feed_told {
    struct etcd_feed_told *next;
    dt_watch_event_t event;   // without its changes
    etcd_revision_t revision; // the changes
    size_t waiting;           // readers that will resume here
} s_told_t;

struct etcd_feed {
    etcd_store_t *store;
    tcp_loop_t *loop;
    etcd_feed_t *next, **at; // in the table; at is NULL: not there
    etcd_feed_range_t range; // Its keys are owned.
    uint64_t hash;           // of it
    uint64_t filed;          // the hash under which it is in the table
    int64_t position;        // everything up to it was handed out
    etcd_reader_t *readers;
    etcd_reader_t *coming; // the next to be called
    dt_watch_t *watch;
    etcd_account_t *owner; // A reference, if it is charged to a user.
    bool is_refused;       // Its first reader's owner was over its share,
    uint64_t share;        // which was this.
    bool has_begun;        // a node has served the watch
    bool busy;             // readers are being called
    bool dead;             // to be freed
    bool late; // it is in the table under its first revision, because the shared feed is past that

    // Revisions that were handed out, from the first that a held reader waits for.
    s_told_t *backlog, **backlog_end;
    size_t backlog_bytes;   // of these
    size_t *backlogs_bytes; // of all feeds; NULL until a reader is held
    s_told_t *giving;       // the revision with which a reader is being called
    etcd_reader_t *resumed; // the reader that is given the backlog; NULL once it has left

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

static s_told_t *s_copy (const etcd_feed_t *self, const dt_watch_event_t *event)
{
    s_told_t *told = dt_zalloc (1, sizeof *told);
    told->event = *event;
    told->event.changes = (dt_iterator_t){0};
    if (event->kind == DT_WATCH_CHANGES) {
        etcd_revision_init (&told->revision, self->store, event);
    }
    return told;
}

static size_t s_bytes (const s_told_t *told)
{
    return sizeof *told + told->revision.bytes;
}

static void s_free_told (s_told_t *told)
{
    etcd_revision_deinit (&told->revision);
    free (told);
}

static void s_look (void *feed);

static void s_post (etcd_feed_t *self)
{
    if (!self->posted) {
        self->posted = true;
        tcp_loop_defer (self->loop, s_look, self);
    }
}

static void s_on_event (void *user, dt_watch_t *watch, const dt_watch_event_t *event)
{
    etcd_feed_t *self = user;
    bool changes = event->kind == DT_WATCH_CHANGES;
    if (event->code == DT_TOO_MANY_WATCHES && watch) {
        char limit[DT_WATCH_MESSAGE_BYTES];
        etcd_store_log_refused (self->store, ETCD_REFUSED_WATCH,
                                dt_text (dt_watch_message (watch, limit, sizeof limit)));
    }
    const dt_watch_event_t refused = {.kind = DT_WATCH_ENDED, .code = DT_TOO_MANY_WATCHES};
    if (event->code == DT_TOO_MANY_WATCHES && !self->has_begun) {
        event = &refused;
    }
    self->has_begun |= event->kind == DT_WATCH_READY;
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
        s_told_t *told = s_copy (self, event);
        *self->end = told;
        self->end = &told->next;
        self->bytes += s_bytes (told);
        self->heard = changes ? (int64_t) event->index : self->heard;
        s_post (self);
    }
}

// --- lifecycle -----------------------------------------------------------------------------------

// Watch one key by its path, several by the range of their names.
static int s_watch (etcd_feed_t *self, dt_client_t *client, dt_watch_options_t *options)
{
    const etcd_feed_range_t *watched = &self->range;
    if (watched->range_end.len == 0) {
        options->depth = DT_WATCH_NODE;
        options->path = etcd_store_path (self->store, watched->key.data, watched->key.len);
        return dt_watch_new (&self->watch, client, options);
    }
    dt_buffer_t names = {0};
    const dt_range_t range = etcd_range_of (&watched->key, &watched->range_end, &names);
    options->depth = DT_WATCH_CHILDREN;
    options->path = etcd_store_root (self->store);
    int rc = dt_watch_range_new (&self->watch, client, options, &range);
    dt_buffer_deinit (&names);
    return rc;
}

static void s_begin (etcd_feed_t *self)
{
    dt_watch_options_t options = {
        .filters = self->range.filters,
        .resume = true,
        .after_index = (uint64_t) self->position,
        .progress = true,
        .awaits = true, // clients of etcd may begin in the future
        .callback = s_on_event,
        .user = self,
    };
    self->heard = self->position;
    dt_client_t *client = etcd_store_client (self->store);
    int rc = self->is_refused ? DT_TOO_MANY_WATCHES
             : client         ? s_watch (self, client, &options)
                              : DT_CLOSED;
    if (rc) {
        s_on_event (self, NULL, &(dt_watch_event_t){.kind = DT_WATCH_ENDED, .code = rc});
    }
}

static void s_enter (etcd_feed_t *self, uint64_t hash)
{
    etcd_feeds_t **feeds = etcd_store_feeds (self->store);
    if (!*feeds) {
        *feeds = dt_zalloc (1, sizeof **feeds);
    }
    self->filed = hash;
    ETCD_LIST_PUSH (&(*feeds)->buckets[hash % S_BUCKETS], self);
    (*feeds)->count++;
}

static void s_exit (etcd_feed_t *self)
{
    etcd_feeds_t **feeds = etcd_store_feeds (self->store);
    if (!self->at) {
        return;
    }
    ETCD_LIST_REMOVE (self);
    if (--(*feeds)->count == 0) {
        free (*feeds);
        *feeds = NULL;
    }
}

static etcd_feed_t *s_find (etcd_store_t *store, const etcd_feed_range_t *range, uint64_t hash)
{
    const etcd_feeds_t *feeds = *etcd_store_feeds (store);
    etcd_feed_t *feed = feeds ? feeds->buckets[hash % S_BUCKETS] : NULL;
    while (feed && (feed->filed != hash || feed->range.filters != range->filters ||
                    etcd_binary_compare (feed->range.key, range->key) != 0 ||
                    etcd_binary_compare (feed->range.range_end, range->range_end) != 0)) {
        feed = feed->next;
    }
    return feed;
}

static void s_free (etcd_feed_t *self)
{
    while (self->first) {
        s_told_t *told = self->first;
        self->first = told->next;
        s_free_told (told);
    }
    dt_assert (!self->backlog);
    free (self->range.key.data);
    free (self->range.range_end.data);
    free (self);
}

static uint64_t s_cost (const etcd_feed_t *self)
{
    return S_STREAM_BYTES + self->range.key.len + self->range.range_end.len;
}

// Charge a new feed to a user. False: it is beyond that user's share.
static bool s_charge (etcd_feed_t *self, etcd_account_t *owner)
{
    etcd_shares_t *shares = etcd_store_shares (self->store);
    if (!etcd_shares_is_team (shares, owner)) {
        return true;
    }
    const protocol_pool_t pool = PROTOCOL_POOL_GATEWAY_WATCH_BYTES;
    self->share = etcd_shares_of (shares, owner, pool);
    if (owner->used[pool - ETCD_POOL_FIRST] + s_cost (self) > self->share) {
        return false;
    }
    etcd_account_assign (&self->owner, owner);
    etcd_shares_charge (shares, (etcd_payer_t){owner, false}, pool, (int64_t) s_cost (self));
    return true;
}

// The last reader has left.
static void s_end (etcd_feed_t *self)
{
    if (self->owner) {
        etcd_shares_charge (etcd_store_shares (self->store), (etcd_payer_t){self->owner, false},
                            PROTOCOL_POOL_GATEWAY_WATCH_BYTES, -(int64_t) s_cost (self));
        etcd_account_assign (&self->owner, NULL);
    }
    s_exit (self);
    dt_watch_destroy (&self->watch);
    self->dead = true;
    if (!self->busy && !self->posted) {
        s_free (self);
    }
}

static etcd_feed_t *s_new (etcd_store_t *store, const etcd_feed_range_t *range, uint64_t hash,
                           int64_t position, etcd_account_t *owner)
{
    etcd_feed_t *self = dt_zalloc (1, sizeof *self);
    self->store = store;
    self->loop = etcd_store_loop (store);
    self->range = (etcd_feed_range_t){etcd_binary_copy (range->key),
                                      etcd_binary_copy (range->range_end), range->filters};
    self->hash = hash;
    self->position = position;
    self->end = &self->first;
    self->backlog_end = &self->backlog;
    self->is_refused = !s_charge (self, owner);
    s_begin (self);
    return self;
}

// --- the list of readers -------------------------------------------------------------------------

static void s_link (etcd_feed_t *self, etcd_reader_t *reader)
{
    reader->feed = self;
    ETCD_LIST_PUSH (&self->readers, reader);
}

static void s_unlink (etcd_reader_t *reader)
{
    etcd_feed_t *feed = reader->feed;
    if (feed->coming == reader) {
        feed->coming = reader->next;
    }
    if (feed->resumed == reader) {
        feed->resumed = NULL;
    }
    if (reader->held) {
        reader->held->waiting--;
        reader->held = NULL;
    }
    ETCD_LIST_REMOVE (reader);
    reader->feed = NULL;
}

static etcd_reader_t *s_next_reader (etcd_feed_t *self)
{
    etcd_reader_t *reader = self->coming;
    self->coming = reader ? reader->next : NULL;
    return reader;
}

// --- the backlog ---------------------------------------------------------------------------------

// Free the oldest revisions, as far as no reader waits for them.
static void s_trim (etcd_feed_t *self)
{
    while (self->backlog && self->backlog->waiting == 0) {
        s_told_t *told = self->backlog;
        self->backlog = told->next;
        self->backlog_bytes -= s_bytes (told);
        *self->backlogs_bytes -= s_bytes (told);
        s_free_told (told);
    }
    self->backlog_end = self->backlog ? self->backlog_end : &self->backlog;
}

// One revision of any size may stay, if the gateway has space for it.
static bool s_keeps_too_much (const etcd_feed_t *self)
{
    return self->backlog &&
           ((self->backlog->next && self->backlog_bytes > ETCD_FEED_BACKLOG_BYTES_MAX) ||
            *self->backlogs_bytes > etcd_store_shares (self->store)->backlogs_bytes_max);
}

// Add a revision that was handed out. The readers that are farthest behind leave if it does not fit.
static void s_keep (etcd_feed_t *self, s_told_t *told)
{
    s_trim (self);
    if (!self->backlog && told->waiting == 0) {
        s_free_told (told);
        return;
    }
    *self->backlog_end = told;
    self->backlog_end = &told->next;
    self->backlog_bytes += s_bytes (told);
    *self->backlogs_bytes += s_bytes (told);
    while (s_keeps_too_much (self)) {
        self->coming = self->readers;
        for (etcd_reader_t *reader; (reader = s_next_reader (self));) {
            if (reader->held == self->backlog) {
                s_unlink (reader);
            }
        }
        s_trim (self);
    }
}

// --- handing out ---------------------------------------------------------------------------------

static void s_give (etcd_feed_t *self, etcd_reader_t *reader, s_told_t *told)
{
    self->giving = told;
    reader->calls->changed (reader, (int64_t) told->event.index, told->revision.events,
                            told->revision.count);
    self->giving = NULL;
}

// Takes over `told`.
static void s_give_changes (etcd_feed_t *self, s_told_t *told)
{
    self->position = (int64_t) told->event.index; // whoever joins now comes too late for it
    if (told->revision.count == 0) {
        s_free_told (told);
        return;
    }
    etcd_head_hear_change (etcd_store_head (self->store), told->event.index);
    self->coming = self->readers;
    for (etcd_reader_t *reader; (reader = s_next_reader (self));) {
        if (!reader->held) {
            s_give (self, reader, told);
        }
    }
    s_keep (self, told);
}

static void s_give_end (etcd_feed_t *self, const dt_watch_event_t *event)
{
    bool compacted = event->kind == DT_WATCH_GAP && event->code != DT_MOVED;
    int64_t oldest = (int64_t) event->oldest_index;
    if (event->code == DT_LAGGED) { // who goes on from there is not to meet that revision again
        const int64_t present = (int64_t) etcd_head_revision (etcd_store_head (self->store), 0);
        oldest = present > oldest ? present : oldest;
    }
    char limit[DT_WATCH_MESSAGE_BYTES] = "";
    if (event->code == DT_TOO_MANY_WATCHES && self->watch) {
        dt_watch_message (self->watch, limit, sizeof limit);
    } else if (self->is_refused) {
        dt_buffer_t why = {0};
        protocol_ledger_refuse (&why, PROTOCOL_POOL_GATEWAY_WATCH_BYTES, self->share, false);
        snprintf (limit, sizeof limit, "%s", (const char *) why.data);
        dt_buffer_deinit (&why);
    }
    s_exit (self); // nobody joins any more
    self->coming = self->readers;
    for (etcd_reader_t *reader; (reader = s_next_reader (self));) {
        bool held = reader->held; // it finds out for itself when it joins again
        s_unlink (reader);
        if (held) {
            continue;
        }
        if (compacted && reader->first > self->position + 1) { // it does not need what is gone
            etcd_feed_join (self->store, reader, &self->range, reader->first);
            etcd_feed_ask (reader); // it may have asked here
        } else {
            reader->calls->lost (reader, compacted ? oldest + 1 : 0, event->code, limit);
        }
    }
}

static void s_give_passed (etcd_feed_t *self)
{
    self->coming = self->readers;
    for (etcd_reader_t *reader; (reader = s_next_reader (self));) {
        if (!reader->held && reader->calls->passed) {
            reader->calls->passed (reader, self->position);
        }
    }
}

// Whoever had to begin earlier joins the others once he is as far.
static void s_merge (etcd_feed_t *self)
{
    if (self->at) {
        return;
    }
    etcd_feed_t *shared = s_find (self->store, &self->range, self->hash);
    if (!shared) {
        s_enter (self, self->hash);
    } else if (shared->position <= self->position) {
        self->coming = self->readers;
        for (etcd_reader_t *reader; (reader = s_next_reader (self));) {
            if (!reader->held) {
                s_unlink (reader);
                reader->first = reader->first > self->position ? reader->first : self->position + 1;
                s_link (shared, reader);
                etcd_feed_ask (reader); // it may have asked here
            }
        }
    }
}

static void s_look (void *argument)
{
    etcd_feed_t *self = argument;
    if (self->dead) {
        s_free (self);
        return;
    }
    s_told_t *told = self->first;
    const int64_t heard = self->heard;
    const bool overrun = self->overrun;
    self->first = NULL;
    self->end = &self->first;
    self->bytes = 0;
    self->posted = self->asked = false;
    if (self->late) { // it moves on from its first revision
        self->late = false;
        s_exit (self);
    }
    self->busy = true;
    while (told) {
        s_told_t *next = told->next;
        told->next = NULL;
        if (told->event.kind == DT_WATCH_CHANGES) {
            s_give_changes (self, told);
        } else {
            s_give_end (self, &told->event);
            s_free_told (told);
        }
        told = next;
    }
    self->position = heard > self->position ? heard : self->position;
    s_give_passed (self);
    self->busy = false;
    s_trim (self);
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
    dt_assert (revision > 0);
    uint64_t hash = dt_hash64 (range->key.data, range->key.len, range->filters);
    hash = dt_hash64 (range->range_end.data, range->range_end.len, hash);
    etcd_feed_t *feed = s_find (store, range, hash);
    bool late = feed && feed->position >= revision;
    uint64_t filed = late ? hash + (uint64_t) revision : hash;
    if (late) {
        feed = s_find (store, range, filed);
        dt_assert (!feed || feed->position == revision - 1);
    }
    if (!feed) {
        feed = s_new (store, range, hash, revision - 1, reader->owner);
        feed->late = late;
        if (!feed->is_refused) {
            s_enter (feed, filed);
        }
    }
    reader->first = revision;
    s_link (feed, reader);
}

// Release what no reader needs.
static void s_tidy (etcd_feed_t *self)
{
    s_trim (self);
    if (!self->readers) {
        s_end (self);
    }
}

void etcd_feed_leave (etcd_reader_t *reader)
{
    etcd_feed_t *feed = reader->feed;
    if (feed) {
        s_unlink (reader);
        if (!feed->busy) {
            s_tidy (feed);
        }
    }
}

void etcd_feed_hold (etcd_reader_t *reader, size_t *backlogs_bytes)
{
    etcd_feed_t *feed = reader->feed;
    dt_assert (feed->giving);
    dt_assert (!reader->held);
    feed->backlogs_bytes = backlogs_bytes;
    reader->held = feed->giving;
    reader->held->waiting++;
}

void etcd_feed_resume (etcd_reader_t *reader)
{
    etcd_feed_t *feed = reader->feed;
    s_told_t *told = reader->held;
    dt_assert (told);
    dt_assert (!feed->busy);
    told->waiting--;
    reader->held = NULL;
    feed->busy = true;
    feed->resumed = reader;
    for (; told && feed->resumed && !reader->held; told = told->next) {
        s_give (feed, reader, told);
    }
    if (feed->resumed && !reader->held && reader->calls->passed) {
        reader->calls->passed (reader, feed->position);
    }
    feed->resumed = NULL;
    feed->busy = false;
    s_tidy (feed);
}

int64_t etcd_feed_position (etcd_reader_t *reader)
{
    etcd_feed_t *feed = reader->feed;
    const s_told_t *coming = reader->held ? reader->held : feed->giving;
    if (coming) {
        return (int64_t) coming->event.index - 1;
    }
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
