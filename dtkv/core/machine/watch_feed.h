// watch_feed - fits a store's watches into the interface of the watch actor (raft_feed.h).

#ifndef WATCH_FEED_H
#define WATCH_FEED_H

#include "dtkv/core/dtkv_store.h"
#include "dtkv/core/watch/dtkv_watch.h"
#include "raft/machine/raft_feed.h"
#include "raft/session/machine/rules_board.h"

// Create the feed and its watcher. The store, which needs a history, and the rules are borrowed.
raft_feed_t *watch_feed_new (const dtkv_watches_options_t *options, dtkv_store_t *store,
                             rules_reader_t *rules);

// Accepts NULL. The watch actor must have let go of the watcher.
void watch_feed_destroy (raft_feed_t **self_p);

// The store was replaced by that of a snapshot: what happened in between is not known.
void watch_feed_rebase (raft_feed_t *self, dtkv_store_t *store);

// Whether someone is watching, or was a moment ago.
bool watch_feed_is_running (const raft_feed_t *self);

#endif // WATCH_FEED_H
