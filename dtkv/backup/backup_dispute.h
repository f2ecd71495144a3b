// backup_dispute - finds the subtrees about which groups disagree, and says how to repair each.
//
// A move or a mount changes two or three groups. If one of them goes back to an earlier state, by a
// revival or by a restore from surviving replicas, it forgets its part. Then a mount point leads to a
// group that lacks the subtree, or a group holds a subtree that clients do not reach.
//
// A group may also have a tree of its own, so a directory that clients do not reach proves nothing.
// It counts only if another group has the very same directory, if a mount point is known to have led
// to it, or if its group has received a subtree and is mounted nowhere.
//
// This code does no I/O.

#ifndef BACKUP_DISPUTE_H
#define BACKUP_DISPUTE_H

#include "dtkv/cluster/cluster_catalog.h"
#include "dtkv/core/tree/dtkv_mounts.h"

// A revival raises the indexes of a group by at least this much, and a restore its log positions.
#define BACKUP_DISPUTE_LEAP UINT64_C (1000000000000)

enum { BACKUP_OUTLINE_DIRECTORIES_MAX = 100000 };

// A directory or a topic. A move keeps its index and time of creation, which thus identify it.
typedef struct {
    dt_buffer_t path; // Owned.
    uint64_t create_index;
    uint64_t create_ms;
    bool has_content; // It has had children, or is a topic.
} backup_directory_t;

// The tree of one group without its keys.
typedef struct {
    uint32_t id;
    bool is_known;           // False if the group could not be read, or is switching a subtree.
    bool is_revived;         // It has been revived, or is about to be.
    bool has_sent;           // It has been the source of a move.
    bool is_cut_short;       // It has more directories than are listed.
    uint64_t switch_index;   // Of the last entry by which a move changed who serves a path; or 0.
    dtkv_mounts_t mounts;    // Owned. Group 0 marks a subtree that has left the group.
    dt_buffer_t directories; // An array of backup_directory_t, in the order of paths.
} backup_outline_t;

// All zero is empty.
typedef struct {
    backup_outline_t *groups; // Owned.
    size_t count;
    uint32_t first_group;            // The group that holds the root.
    const cluster_catalog_t *before; // Borrowed: a catalog from before a revival. May be NULL.
} backup_outlines_t;

// Add an empty outline. The pointer is valid until the next one is added.
backup_outline_t *backup_outlines_add (backup_outlines_t *self, uint32_t id);

void backup_outlines_deinit (backup_outlines_t *self);

// Add directories in the order of paths. The path is copied. False: the outline is full.
bool backup_outline_add (backup_outline_t *self, const backup_directory_t *directory);

// Append a line with its terminating NUL to `lines` for each subtree in dispute. Returns their number.
size_t backup_dispute_find (const backup_outlines_t *self, dt_buffer_t *lines);

#endif // BACKUP_DISPUTE_H
