// backup_scan - checks a snapshot file while it passes by, and finds its mount points, moves
// and message files.
//
// The file is seen once, from its first byte to its last, so it may come from the network or out of
// a decryption. The scan holds one chunk of the file at a time. It does no I/O.

#ifndef BACKUP_SCAN_H
#define BACKUP_SCAN_H

#include "base/dt_env.h"
#include "dtkv/service/backup/backup_group.h"
#include "raft/session/dtkv_record.h"
#include "storage/snapshot/snapshot_check.h"

// Takes the next bytes of a stream. An error, DT_ERR_*, ends the stream and is passed on.
typedef int (backup_bytes_fn) (void *context, const void *data, size_t bytes);

// Receives the parts of a snapshot, each after its checksum was checked. Each may be NULL.
typedef struct {
    void *context;
    int (*on_header) (void *context, const snapshot_header_t *header);
    backup_bytes_fn *on_state; // The state machine's own stream.
    // Each directory or topic that is not hidden, in the order of paths.
    void (*on_directory) (void *context, const dt_buffer_t *path, const dtkv_node_record_t *record);
    // Also require that the store's own reader accepts the state, if it is a tree.
    bool checks_state;
    // Of a tree in a newer format, check only the checksums, and set `is_unread`.
    bool passes_newer;
} backup_consumer_t;

typedef struct backup_scan backup_scan_t;

// Begin with a file of this size. The consumer is copied, and may be NULL.
backup_scan_t *backup_scan_new (uint64_t file_bytes, const backup_consumer_t *consumer);

void backup_scan_destroy (backup_scan_t **self_p);

// A backup_bytes_fn whose context is a scan. DT_ERR_CORRUPT, DT_ERR_NEWER_FORMAT and the errors of
// the consumer are final.
int backup_scan_feed (void *scan, const void *data, size_t bytes);

// Call this at the end of the file. On success, *group is filled, and the caller deinits it.
int backup_scan_finish (backup_scan_t *self, backup_group_t *group);

// After that, with `checks_state`: log the topics that cannot be restored, list them in
// group->unfinished, and return their number.
size_t backup_scan_note_unfinished (const backup_scan_t *self, backup_group_t *group,
                                    const dt_env_t *env);

// Whether the part that has been fed names any message file.
bool backup_scan_names_files (const backup_scan_t *self);

// What is wrong with the file, until the scan is destroyed; NULL if the scan has found nothing wrong.
const char *backup_scan_why (const backup_scan_t *self);

#endif // BACKUP_SCAN_H
