// etcd_feed - changes of keys as the nodes tell them, for any number of readers. Those who want the same share
// one watch of a node.
//
//     changed (r) ... changed (r') ... passed (r'')     every change from the reader's first on, in order, those
//                                                       of one revision together, once or again
//     lost                                              no more comes: the reader has left
//
// A reader says from which revision on it wants changes. A feed that has given only earlier ones takes it in;
// else it gets another feed, together with the readers that begin at the same revision. It leaves that feed for
// the shared one as soon as it is as far. Both may then say the same: a reader keeps account of what it had
// (etcd_watch_state.h).
//
// A reader that cannot take a revision yet is held. The feed keeps that revision and the following ones in
// its backlog, once for all held readers, so that no node has to send them again.
//
// Each feed takes a watch stream of a node. A reader whose owner has its share of those (etcd_shares_is_team)
// can join a feed, but is lost if it needs a new one.
//
// Loop's thread only. A reader may join and leave within the functions it is called by.

#ifndef ETCD_FEED_H
#define ETCD_FEED_H

#include "dtkv/etcd/store/etcd_store.h"

// Of one feed, unless it is a single revision.
enum { ETCD_FEED_BACKLOG_BYTES_MAX = 4 * 1024 * 1024 };

typedef struct etcd_feed etcd_feed_t;
typedef struct etcd_reader etcd_reader_t;

typedef struct {
    // What one revision did. The events are borrowed.
    void (*changed) (etcd_reader_t *reader, int64_t revision, Mvccpb__Event **events, size_t count);
    // Everything up to `revision` was given. Called after changes, and when a reader has asked. May be NULL.
    void (*passed) (etcd_reader_t *reader, int64_t revision);
    // The feed cannot go on. `compacted`: what is wanted is gone, and this is the oldest revision from which
    // one can read; 0: `code`, of the client library, says why. `limit` is the node's message if it has
    // refused the watch for a limit, and otherwise empty.
    void (*lost) (etcd_reader_t *reader, int64_t compacted, int code, const char *limit);
} etcd_reader_calls_t;

// Embedded in what reads. Zeroed: it reads nothing.
struct etcd_reader {
    const etcd_reader_calls_t *calls;
    struct etcd_account *owner;  // Borrowed. It is charged for the feeds that the reader opens.
    etcd_feed_t *feed;           // NULL: none
    etcd_reader_t *next, **at;   // of the feed
    int64_t first;               // the revision from which it has asked to read
    struct etcd_feed_told *held; // the revision at which it will resume; NULL: it is not held
};

// What is to be read.
typedef struct {
    ProtobufCBinaryData key, range_end; // as in requests of etcd
    uint32_t filters;                   // DT_WATCH_NO_PUTS, DT_WATCH_NO_REMOVES, DT_WATCH_PREVIOUS
} etcd_feed_range_t;

// Read changes of `revision` and later, which may be yet to come.
void etcd_feed_join (etcd_store_t *store, etcd_reader_t *reader, const etcd_feed_range_t *range,
                     int64_t revision);

// Nothing happens if it reads nothing.
void etcd_feed_leave (etcd_reader_t *reader);

// Within `changed`: the reader does not take this revision, and is not called until etcd_feed_resume.
// If the backlog outgrows a limit or the feed ends, the reader leaves without being told: its `feed`
// becomes NULL. `backlogs_bytes` counts the backlogs of all feeds, and outlives the readers.
void etcd_feed_hold (etcd_reader_t *reader, size_t *backlogs_bytes);

// Give a held reader what it has missed, until it is held again. Not within a call from a feed.
void etcd_feed_resume (etcd_reader_t *reader);

// Up to which revision everything was given.
int64_t etcd_feed_position (etcd_reader_t *reader);

// Have `passed` called once more is known.
void etcd_feed_ask (etcd_reader_t *reader);

#endif // ETCD_FEED_H
