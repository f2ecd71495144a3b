// backup_fetch - gets a fresh snapshot of one group from whichever member can give one.

#ifndef BACKUP_FETCH_H
#define BACKUP_FETCH_H

#include "dtkv/service/backup/backup_messages.h"
#include "dtkv/service/backup/backup_scan.h"

// Where the snapshot's file goes. Both callbacks return 0 or a DT_ERR_* code, and report their own
// failures.
typedef struct {
    void *context;
    // Called before the first byte of each attempt; it drops what earlier attempts have written.
    // NULL for a pipe, which gets no second attempt after its first byte.
    int (*begin) (void *context);
    backup_bytes_fn *write;
} backup_sink_t;

typedef struct {
    const backup_source_t *source;
    const cluster_catalog_t *catalog; // Names the members. NULL: only the nearest node is asked.
    uint32_t group;                   // May be 0 without a catalog: the nearest node's first group.
    const backup_begun_t *begun;      // This snapshot is tried before any new one. May be NULL.
    const backup_sink_t *sink;
    backup_group_t *found;       // Filled on success; the caller deinits it. May be NULL.
    backup_messages_t *messages; // Gets the message files, and needs `found`. May be NULL.
    bool is_keys_only;   // A snapshot that names message files is accepted without `messages`.
    const dt_env_t *env; // Takes warnings about topics that cannot be restored.

    backup_taken_t taken; // Set on success.
    uint32_t mounted;     // Likewise: a group that a mount point in the snapshot leads to, or 0.
    backup_why_t why;     // Set on failure. It names each node that was tried.
} backup_fetch_t;

// Members are tried in this order: the nearest node, those that are healthy, and the others.
// DT_ERR_NO_QUORUM: no member gave a snapshot. DT_ERR_DENIED, DT_ERR_INTERRUPTED: as the source
// said. DT_ERR_UNSUPPORTED: the snapshot names message files that would be left out. Any other error
// is that of the sink, or the disk_rc of `messages`.
int backup_fetch (backup_fetch_t *self);

// List the nodes to ask about a group, in that order. Returns their number, which is at least 1.
size_t backup_fetch_order (const backup_source_t *source, const cluster_catalog_t *catalog,
                           uint32_t id, uint32_t nodes[BACKUP_MEMBERS_MAX]);

#endif // BACKUP_FETCH_H
