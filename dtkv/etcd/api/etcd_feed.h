// etcd_feed - changes of keys as the nodes tell them, for any number of readers. Those who want the same share
// one watch of a node.
//
//     changed (r) ... changed (r') ... passed (r'')     every change from the reader's first on, in order, those
//                                                       of one revision together, once or again
//     lost                                              no more comes: the reader has left
//
// A reader says from which revision on it wants changes. A feed that has given only earlier ones takes it in;
// else it gets a feed of its own, which it leaves for the shared one as soon as it is as far. Both may then
// say the same: a reader keeps account of what it had (etcd_watch_state.h).
//
// Loop's thread only. A reader may join and leave within the functions it is called by.

#ifndef ETCD_FEED_H
#define ETCD_FEED_H

#include "dtkv/etcd/store/etcd_store.h"

typedef struct etcd_feed etcd_feed_t;
typedef struct etcd_reader etcd_reader_t;

typedef struct {
    // What one revision did. The events are borrowed.
    void (*changed) (etcd_reader_t *reader, int64_t revision, Mvccpb__Event **events, size_t count);
    // Everything up to `revision` was given. Called after changes, and when a reader has asked.
    void (*passed) (etcd_reader_t *reader, int64_t revision);
    // The feed cannot go on. `compacted`: what is wanted is gone, and this is the oldest revision from which
    // one can read; 0: `code`, of the client library, says why.
    void (*lost) (etcd_reader_t *reader, int64_t compacted, int code);
} etcd_reader_calls_t;

// Embedded in what reads. Zeroed: it reads nothing.
struct etcd_reader {
    const etcd_reader_calls_t *calls;
    etcd_feed_t *feed;         // NULL: none
    etcd_reader_t *next, **at; // of the feed
};

// What is to be read.
typedef struct {
    dt_bytes_t key, range_end; // as in requests of etcd
    uint32_t filters;          // DT_WATCH_NO_PUTS, DT_WATCH_NO_REMOVES, DT_WATCH_PREVIOUS
} etcd_feed_range_t;

// Read changes of `revision` and later, which may be yet to come.
void etcd_feed_join (etcd_store_t *store, etcd_reader_t *reader, const etcd_feed_range_t *range,
                     int64_t revision);

// Nothing happens if it reads nothing.
void etcd_feed_leave (etcd_reader_t *reader);

// Up to which revision everything was given.
int64_t etcd_feed_position (etcd_reader_t *reader);

// Have `passed` called once more is known.
void etcd_feed_ask (etcd_reader_t *reader);

#endif // ETCD_FEED_H
