// backup_topic - turns a topic of a backup into the pages of topic_fill. It does no I/O.
//
// It holds one page and one message at a time. Delays and ages are those at the moment of the
// backup. A job that a worker held then becomes ready, and that attempt does not count.

#ifndef BACKUP_TOPIC_H
#define BACKUP_TOPIC_H

#include "base/dt_env.h"
#include "dtkv/core/dtkv_store.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/service/backup/backup_scan.h"

// Everything is borrowed. The callbacks return 0, or a DT_ERR_* code that ends the work.
typedef struct {
    const dtkv_store_t *store; // Loaded from the backup.
    const dtkv_topic_t *topic; // One of its topics.
    // Hand all blocks of a message file to `take`.
    int (*read) (void *context, const topic_extent_t *file, backup_bytes_fn *take, void *taker);
    // `page` has the last three elements of the body of a topic_fill.
    int (*send) (void *context, msgpack_slice_t page);
    void *context;
} backup_topic_t;

// Send all pages. Returns 0, a callback's code, or DT_ERR_CORRUPT if a file lacks messages.
int backup_topic_send (const backup_topic_t *self);

// What quotas will count below the restored topic; a few bytes too many for each producer. If its first
// file begins with deleted messages, that file is read. `send` is not used. Errors are as above.
int backup_topic_measure (const backup_topic_t *self, dtkv_used_t *used);

// Append whom the key of a saved feed or timer works for, as topic_fill and topic_finish take it.
void backup_topic_write_owner (const dtkv_store_t *store, const dtkv_node_t *key, dt_buffer_t *out);

// Log a warning for each topic of a saved group that cannot be restored from it. Returns the number of
// those that no team has left, and appends the file_index of each of them to `ids`, which may be NULL.
size_t backup_topic_warn_unfinished (const dtkv_topics_t *topics, uint32_t group,
                                     const dt_env_t *env, dt_buffer_t *ids);

#endif // BACKUP_TOPIC_H
