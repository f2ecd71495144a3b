// backup_source - where a backup gets its data from.
//
// dtkv/service/save/save_source.h implements these callbacks for a running cluster. All of them
// may block, and all are called on the thread that takes the backup.
//
// A callback returns 0 or a DT_ERR_* code, and explains a failure in *why. DT_ERR_DENIED and
// DT_ERR_INTERRUPTED are final. After any other error, another member of the group is tried.

#ifndef BACKUP_SOURCE_H
#define BACKUP_SOURCE_H

#include "base/dt_buffer.h"
#include "dtkv/cluster/catalog/cluster_catalog.h"
#include "transport/protocol/protocol_holds.h"

// A reason for people, such as "the node has no leader".
typedef struct {
    char text[512];
} backup_why_t;

// Write a reason. Returns rc.
int backup_why (backup_why_t *self, int rc, const char *format, ...)
    __attribute__ ((format (printf, 3, 4)));

// The replica that is asked.
typedef struct {
    uint32_t group;
    uint32_t node; // 0: the nearest node, or wherever that node redirects the request.
} backup_replica_t;

// A snapshot that a node has on its disk.
typedef struct {
    uint64_t index;   // The last log entry that it contains.
    uint64_t bytes;   // The size of its file.
    uint32_t node_id; // The node that has it. Another node's file of the same index differs.
} backup_taken_t;

// A snapshot that a node may still be writing, so its size is not known.
typedef struct {
    backup_replica_t replica;
    backup_taken_t taken;
} backup_begun_t;

typedef struct {
    void *context;    // The first argument of each callback.
    uint32_t nearest; // The node that is cheapest to ask. It is tried first if it is a member.
                      // 0: no node is preferred.

    // Fill an empty catalog with the cluster as it is now: the first group, every group that the
    // catalog or any node knows, their members, and the mount points if they are known.
    int (*survey) (void *context, cluster_catalog_t *catalog, backup_why_t *why);

    // Whether the cluster certainly has no groups but those of the last survey. May be NULL.
    bool (*has_listed_all) (void *context);

    // Have the replica take a snapshot that contains every write acknowledged before this call. If
    // the group holds a copy of the access rules, first send it a write that changes nothing, so
    // that its leader renews the copy. If the node is writing another snapshot, wait for it.
    int (*take) (void *context, backup_replica_t replica, backup_taken_t *taken, backup_why_t *why);

    // Append the piece of the snapshot's file that starts at `offset` to `piece`. DT_ERR_AGAIN: the
    // snapshot is no longer available, but a new one may be taken at the same replica.
    int (*read) (void *context, backup_replica_t replica, const backup_taken_t *taken,
                 uint64_t offset, dt_buffer_t *piece, backup_why_t *why);

    // Send subtree_status as a linearizable read, and append the body of the reply to `body`.
    // DT_ERR_UNKNOWN_OPERATION: the group's state machine does not know that request.
    int (*ask_moves) (void *context, backup_replica_t replica, dt_buffer_t *body,
                      backup_why_t *why);

    // Pause for so long, which may be 0. Returns false if the backup is to be given up.
    bool (*pause) (void *context, uint32_t duration_ms);

    // Send topic_file_read with the body `request`, and append the body of the reply to `body`.
    // DT_ERR_AGAIN: the replica has deleted the blocks, but a new snapshot may be taken there.
    // DT_ERR_TOO_BIG: the link is too slow for so many blocks.
    int (*ask_blocks) (void *context, backup_replica_t replica, const dt_buffer_t *request,
                       dt_buffer_t *body, backup_why_t *why);

    // Send log_read as a linearizable read, and append the body of the reply to `body`. DT_ERR_GAP: the
    // replica no longer has that entry. Only backup_ship.h needs this.
    int (*ask_log) (void *context, backup_replica_t replica, uint64_t index, uint64_t offset,
                    dt_buffer_t *body, backup_why_t *why);

    // Have all nodes that answer hold back the switches of moves, or stop doing so. May be NULL.
    void (*hold_moves) (void *context, bool holds);

    // The rest is for backup_cut.h. They may all be NULL if there are no transactions across groups.

    // Send transaction_list, without asking for items. DT_ERR_UNKNOWN_OPERATION as above.
    int (*ask_holds) (void *context, backup_replica_t replica, bool is_stale,
                      protocol_holds_t *holds, backup_why_t *why);

    // Do all that `take` does before it asks for the snapshot.
    int (*prepare) (void *context, backup_replica_t replica, backup_why_t *why);

    // Have all nodes that answer hold back new transactions for so long, and wait for the running ones.
    // `begin` and `ask_holds` renew the pause, and 0 ends it.
    void (*hold_back) (void *context, uint32_t duration_ms);

    // Send snapshot_begin to begun->replica, and set begun->taken. DT_ERR_SNAPSHOT_BUSY.
    int (*begin) (void *context, backup_begun_t *begun, backup_why_t *why);

    // Wait until that snapshot is written. DT_ERR_AGAIN as with `read`.
    int (*await) (void *context, const backup_begun_t *begun, backup_taken_t *taken,
                  backup_why_t *why);
} backup_source_t;

#endif // BACKUP_SOURCE_H
