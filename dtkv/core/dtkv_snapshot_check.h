// dtkv_snapshot_check - the store's reader of snapshots, as a check for nodes and tools.

#ifndef DTKV_SNAPSHOT_CHECK_H
#define DTKV_SNAPSHOT_CHECK_H

#include "dtkv/core/dtkv_snapshot.h"
#include "dtkv/core/topic/dtkv_topics.h"
#include "storage/snapshot/snapshot_check.h"

// dtkv_restore_new_checking says what the check keeps in memory.
snapshot_check_new_fn dtkv_snapshot_check_new;

// The topics that a check or a restore has read so far. They are borrowed from it.
const dtkv_topics_t *dtkv_snapshot_check_topics (const snapshot_check_t *check);
const dtkv_topics_t *dtkv_restore_topics (const dtkv_restore_t *self);

#endif // DTKV_SNAPSHOT_CHECK_H
