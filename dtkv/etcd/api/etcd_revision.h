// etcd_revision - what one revision did to a watched range, as etcd's events.
//
// A revision owns a copy of the changes, and its events point into that copy. It is made once, however
// many watches receive it.

#ifndef ETCD_REVISION_H
#define ETCD_REVISION_H

#include "dtkv/client/dt_client_watch.h"
#include "dtkv/etcd/store/etcd_store.h"

typedef struct {
    Mvccpb__Event **events;   // in the order of the changes
    size_t count;             // of events; 0: none of the changes is about a key of etcd
    size_t bytes;             // of memory that the revision owns
    uint8_t *changes;         // the copy
    Mvccpb__Event *storage;   // what `events` point to
    Mvccpb__KeyValue *values; // two for each event: as the key is, and as it was
    dt_buffer_t keys;         // decoded from the paths
} etcd_revision_t;

// Copy an event of the kind DT_WATCH_CHANGES, which a watch of `store` has reported.
void etcd_revision_init (etcd_revision_t *self, etcd_store_t *store, const dt_watch_event_t *event);

// Free the memory. Accepts a zeroed revision.
void etcd_revision_deinit (etcd_revision_t *self);

#endif // ETCD_REVISION_H
