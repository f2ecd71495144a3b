// backup_group - what a backup records about the snapshot of one group, and whether a new snapshot
// may replace an older one. It does no I/O.
//
// Within one history, a fresh snapshot never has a lower index than an earlier one. A cluster id
// does not identify a history, because nodes with empty disks found a new cluster with the same id.
// So the data directories that two snapshots record for the voters are compared too.

#ifndef BACKUP_GROUP_H
#define BACKUP_GROUP_H

#include "dtkv/core/tree/dtkv_mounts.h"
#include "dtkv/service/backup/backup_source.h"
#include "storage/snapshot/snapshot_file.h"
#include "storage/topic/topic_block.h"

enum {
    BACKUP_NAME_BYTES = 72,     // Of a file's name, with the terminating NUL.
    BACKUP_CHECKSUM_BYTES = 32, // BLAKE2b-256.
    BACKUP_MEMBERS_MAX = 4 * CLUSTER_MEMBERS_MAX,
};

// A file as it is on the disk, so after encryption.
typedef struct {
    uint64_t bytes;
    uint8_t checksum[BACKUP_CHECKSUM_BYTES];
} backup_stored_t;

// A message file that a snapshot names.
typedef struct {
    topic_extent_t extent;  // An encrypted backup keeps its checksum secret.
    backup_stored_t stored; // All zero until the file is in the backup.
} backup_message_file_t;

typedef struct {
    uint32_t node;
    bool is_voter;
    uint64_t directory_id; // 0 if the group has never heard from the node.
} backup_member_t;

// All zero is empty.
typedef struct {
    uint32_t id; // First, for dt_sorted.h.
    uint64_t cluster_id;
    uint64_t index;           // The last log entry that the snapshot contains.
    uint64_t index_offset;    // What the group adds to log positions to get the indexes of keys.
    uint64_t origin;          // Identifies the backup that the group was restored from, or is 0.
    uint64_t revival;         // How often the group has been revived.
    uint64_t created_ms;      // When the snapshot was taken, by the node's wall clock.
    uint64_t bytes;           // The size of the snapshot before encryption.
    backup_member_t *members; // Owned.
    size_t members_count;
    bool is_tree;   // False if the group runs the state machine of an application.
    bool is_unread; // The tree was too new for the program that saved it (docs/design/backups.md).
    backup_stored_t stored; // All zero unless the group is listed in a manifest.

    backup_message_file_t *files; // Owned, and ordered by id.
    size_t files_count;
    dt_buffer_t
        unfinished; // The file_index of each topic whose restore is not finished, as an array.

    // Only a scan of the snapshot finds these five. A manifest does not store them.
    bool has_keys;         // The group has a key or directory whose path does not begin with @.
    bool has_rules;        // The group holds the access rules, or a copy of them.
    uint64_t switch_index; // Of the last entry by which a move changed who serves a path; or 0.
    bool is_switching;     // The group has given up a subtree that the target may not serve yet.
    bool has_sent;         // The group has been the source of a move.

    // An encrypted backup keeps these two secret.
    uint64_t digest;      // Of the group's state.
    dtkv_mounts_t mounts; // Owned. Group 0 marks a subtree that has left this group.
} backup_group_t;

void backup_group_deinit (backup_group_t *self);

// Fill in what a snapshot's header says.
void backup_group_read_header (backup_group_t *self, const snapshot_header_t *header);

// Put the message files in order. False if two have the same id.
bool backup_group_sort_files (backup_group_t *self);

// The message file with this id, and the one that also has this length and checksum; or NULL.
backup_message_file_t *backup_group_file (const backup_group_t *self, topic_file_id_t id);
backup_message_file_t *backup_group_same_file (const backup_group_t *self,
                                               const topic_extent_t *extent);

// Add a mount point that comes from a file. False if its path is not valid or overlaps another.
bool backup_group_add_mount (backup_group_t *self, const uint8_t *path, size_t bytes,
                             uint32_t group);

// Whether the group has a mount point with this path and target.
bool backup_group_has_mount (const backup_group_t *self, const dtkv_mount_t *mount);

// Whether the group holds the subtree that another group's mount point leads to.
bool backup_group_holds (const backup_group_t *self, const dtkv_mount_t *mount);

// In the order of their weight.
typedef enum {
    BACKUP_REPLACE, // The new snapshot continues the old one.
    BACKUP_FOREIGN, // The old snapshot is of another group or cluster.
    BACKUP_KEEP,    // The old snapshot may have data that the new one lacks, as *why explains.
    BACKUP_REFUSE,  // The same, and the reason is that the cluster has lost writes.
} backup_verdict_t;

backup_verdict_t backup_group_compare (const backup_group_t *old, const backup_group_t *fresh,
                                       backup_why_t *why);

#endif // BACKUP_GROUP_H
