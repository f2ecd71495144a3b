// etcd_compactor - compacts the history automatically, and warns of clients that compact too much.
//
//     wait  ->  find the newest revision that may be compacted  ->  forget up to it  ->  wait
//
// Every gateway does this by itself, and stores nothing (docs/design/etcd.md). Each finds a revision that is old
// enough on its own, and a compaction that another gateway has already made changes nothing.

#ifndef ETCD_COMPACTOR_H
#define ETCD_COMPACTOR_H

#include "dtkv/client/calls/client_seek.h"
#include "dtkv/etcd/store/etcd_retention.h"
#include "dtkv/etcd/store/etcd_store.h"
#include "dtkv/etcd/store/etcd_timeline.h"

typedef struct etcd_compactor {
    etcd_store_t *store; // Borrowed. NULL once this is stopped.
    const dt_env_t *env; // Borrowed.
    etcd_retention_t retention;
    tcp_timer_t timer;
    etcd_timeline_t retained; // Looks back by the retention's age.
    etcd_timeline_t recent;   // Looks back by the time within which a change is very recent.
    client_seek_t seek;       // Of the current round.
    bool is_busy;             // A round waits for the cluster.
    int64_t round_ms;         // No round begins before this time.
    uint64_t target;          // The revision that the current round compacts at.
    uint64_t compacted;       // The history is known to be compacted at this revision.
    int64_t failure_log_ms;   // No failed round is logged before this time,
    int64_t recent_log_ms;    // and no compaction of recent changes before this one.
} etcd_compactor_t;

// `self` must stay in place until the store has been closed.
void etcd_compactor_start (etcd_compactor_t *self, etcd_store_t *store,
                           const etcd_retention_t *retention, const dt_env_t *env);

// Call this before the store is closed. Accepts a zeroed struct.
void etcd_compactor_stop (etcd_compactor_t *self);

// A client has compacted at this revision. Logs a warning if the revision is very recent.
void etcd_compactor_note_request (etcd_compactor_t *self, uint64_t revision);

#endif // ETCD_COMPACTOR_H
