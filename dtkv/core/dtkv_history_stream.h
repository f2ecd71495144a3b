// dtkv_history_stream - a store's history as streams of bytes, and back, so that it survives a restart.
//
// A stream has the changes of the entries between two indexes. A node saves one with each snapshot, and
// each stream continues where the one before it ended (docs/design/history.md). Unlike a snapshot, a stream belongs to
// one replica. It has no checksum: whoever stores it must detect damage, and must know that it comes from
// the same log as the store. The format is described at the top of dtkv_history_stream.c.

#ifndef DTKV_HISTORY_STREAM_H
#define DTKV_HISTORY_STREAM_H

#include "dtkv/core/dtkv_store.h"

enum {
    DTKV_HISTORY_STREAM_UNTIED = 1, // Written if no entry of the stream has a tie.
    DTKV_HISTORY_STREAM_VERSION = 2,
};

typedef struct dtkv_history_writer dtkv_history_writer_t;
typedef struct dtkv_history_loader dtkv_history_loader_t;

// The index up to which saved changes are of no use any more.
uint64_t dtkv_history_stream_floor (const dtkv_store_t *store);

// Begin a stream with the changes after the index `after`, up to the applied entry `last`. The store has a
// history. The writer copies nothing, and entries may be applied between its steps. If the history drops
// changes before they are written, the stream says that it begins later.
dtkv_history_writer_t *dtkv_history_writer_new (const dtkv_store_t *store, uint64_t after,
                                                uint64_t last);

// Append whole records until at least bytes_max bytes were added. Returns true when the stream is complete,
// and must not be called after that. Only between entries.
bool dtkv_history_writer_next (dtkv_history_writer_t *self, size_t bytes_max, dt_buffer_t *out);

// Accepts NULL. The store need not exist any more.
void dtkv_history_writer_destroy (dtkv_history_writer_t **self_p);

// Begin to build a history for a store that was just restored from a snapshot.
dtkv_history_loader_t *dtkv_history_loader_new (dtkv_store_t *store);

// Take the next bytes of one or more streams, oldest first, in any pieces. A stream that does not continue
// the one before it replaces what was loaded. Errors are final: DT_ERR_CORRUPT or DT_ERR_NEWER_FORMAT.
int dtkv_history_loader_feed (dtkv_history_loader_t *self, const void *data, size_t bytes);

// Give the history to the store, together with the size limit that it had. On an error the store is
// unchanged. DT_ERR_CORRUPT: the last stream is incomplete, or does not end at the store's applied index.
// DT_ERR_UNSUPPORTED: the store keeps no history. Otherwise the error of the feed.
int dtkv_history_loader_finish (dtkv_history_loader_t *self);

// Accepts NULL. The store need not exist any more.
void dtkv_history_loader_destroy (dtkv_history_loader_t **self_p);

#endif // DTKV_HISTORY_STREAM_H
