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
// The search skips all that a group serves, so where groups agree it reads only the directories on the
// way to mount points. It does no I/O of its own.

#ifndef BACKUP_DISPUTE_H
#define BACKUP_DISPUTE_H

#include "dtkv/cluster/catalog/cluster_catalog.h"
#include "dtkv/core/tree/dtkv_mounts.h"

// A revival raises the indexes of a group by at least this much, and a restore its log positions.
#define BACKUP_DISPUTE_LEAP UINT64_C (1000000000000)

// A directory or a topic. A move keeps its index and time of creation, which thus identify it.
typedef struct {
    dt_buffer_t path;
    uint64_t create_index;
    uint64_t create_ms;
    bool has_content; // It has had children, or is a topic.
} backup_directory_t;

// What is known of a group before its tree is searched.
typedef struct {
    uint32_t id;
    bool is_known;           // False if the group could not be read, or is switching a subtree.
    bool is_revived;         // It has been revived, or is about to be.
    bool has_sent;           // It has been the source of a move.
    bool is_cut_short;       // Set by the search if it has left out a part of the tree.
    uint64_t switch_index;   // Of the last entry by which a move changed who serves a path; or 0.
    dtkv_mounts_t mounts;    // Owned. Group 0 marks a subtree that has left the group.
    dt_buffer_t directories; // Owned. A reader may keep the group's here, in the order of paths.
} backup_outline_t;

// A path at which two groups have a directory.
typedef struct {
    size_t number;         // Of its line, and of its path in `disputed`.
    uint32_t served;       // The group that the mount points lead to.
    uint32_t other;        // The group that they do not lead to.
    uint32_t holder;       // The group that has a mount point at this very path; or 0.
    uint32_t newer;        // The one of the two that has certainly received it by a move; or 0.
    uint64_t switch_index; // Of that group, unless it has been revived; otherwise 0.
} backup_copies_t;

// All zero is empty.
typedef struct {
    backup_outline_t *groups; // Owned.
    size_t count;
    uint32_t first_group;            // The group that holds the root.
    const cluster_catalog_t *before; // Borrowed: a catalog from before a revival. May be NULL.
    dt_buffer_t disputed; // The search adds a backup_directory_t with each path that it reports.
    dt_buffer_t copies;   // It adds a backup_copies_t too if there are two copies.
} backup_outlines_t;

// Add an empty outline. The pointer is valid until the next one is added.
backup_outline_t *backup_outlines_add (backup_outlines_t *self, uint32_t id);

void backup_outlines_deinit (backup_outlines_t *self);

// Append a copy of a directory to an array of backup_directory_t, which owns the paths.
void backup_directories_add (dt_buffer_t *self, const backup_directory_t *directory);

void backup_directories_deinit (dt_buffer_t *self);

// The directory at a position of such an array; NULL past its end.
static inline backup_directory_t *backup_directory_at (const dt_buffer_t *self, size_t at)
{
    return at < self->bytes / sizeof (backup_directory_t) ? (backup_directory_t *) self->data + at
                                                          : NULL;
}

// Reads the trees. `group` is a position in `groups`, and no path is at or below one of its mount
// points. Both functions add to an array of directories, and return false if they cannot tell.
typedef struct {
    // Add the directory at the path, if there is one.
    bool (*find) (void *context, size_t group, const dt_buffer_t *path, dt_buffer_t *found);
    // Add a page of the directories in `parent`. *cursor is empty at first, and after the last page.
    bool (*list) (void *context, size_t group, const dt_buffer_t *parent, dt_buffer_t *cursor,
                  dt_buffer_t *found);
    void *context;
    size_t reads; // Shared among the groups. Each gets a few more, and what its mount points need.
} backup_tree_reader_t;

// Append a line with its terminating NUL to `lines` for each subtree in dispute. Returns their number.
size_t backup_dispute_find (backup_outlines_t *self, const backup_tree_reader_t *reader,
                            dt_buffer_t *lines);

#endif // BACKUP_DISPUTE_H
