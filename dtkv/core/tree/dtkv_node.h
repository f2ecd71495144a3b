// dtkv_node - one node of the tree: metadata, name and value in one allocation.
//
// A value node is this struct followed by its name (the last segment of its path only) and its
// value. A directory is the same struct at the end of a dtkv_directory_t, followed by its name; it
// never moves, so children point to it. With a million nodes per group every byte here counts: only
// a temporary value has a pointer between name and value, to how long it lives. A large value is
// followed by a dtkv_large_t, so that renewing, moving or removing the key does not read the value.

#ifndef DTKV_NODE_H
#define DTKV_NODE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "dtkv/core/tree/dtkv_order.h"
#include "raft/session/node_fields.h"

enum { DTKV_NODE_LARGE_BYTES = 2048 }; // A value of at least this size is large.

typedef struct dtkv_directory dtkv_directory_t;
typedef struct dtkv_node dtkv_node_t;
typedef struct dtkv_temporary dtkv_temporary_t; // dtkv_temporary.h

struct dtkv_node {
    dtkv_directory_t *parent;  // NULL: the root, or not in a tree
    uint64_t create_index;     // entry that created it
    uint64_t modify_index;     // entry that last changed it
    uint64_t version;          // changes, from 1
    uint64_t create_ms;        // wall clock of create_index
    uint64_t modify_ms;        // wall clock of modify_index
    uint64_t writer;           // principal of modify_index
    uint64_t digest;           // what the node adds to the tree's digest
    uint16_t name_bytes;       // last segment
    uint16_t tally;            // The tally that it is counted in (dtkv_tally.h); 0 if none.
    uint32_t value_bytes : 24; // 0 for a directory
    uint32_t flags : 6;        // DTKV_NODE_*
    uint32_t has_spare : 1;    // Allocated bytes follow the value, and begin with their count.
    uint32_t owes : 1;         // It adds nothing to the digest yet (dtkv_tree_digest.h).
};

// What the nodes below a directory add to the totals of the tree. All sums wrap around.
typedef struct {
    uint64_t digest;
    uint32_t directories;
    uint32_t temporaries;
    uint32_t contenders; // The temporary nodes that hold a lock or wait for it.
    uint32_t attached;   // The temporary nodes with DTKV_NODE_ATTACHED.
} dtkv_sums_t;

// What the topics at and below a directory take (dtkv_topic_space.h). All sums wrap around.
typedef struct {
    uint64_t copied_bytes; // Of their queues' copies of messages.
    uint32_t memory;       // As the pool `topic-memory` counts it.
    uint32_t topics;
    uint32_t queues;
    uint32_t jobs; // Including dead letters and waiting takes.
} dtkv_topic_use_t;

struct dtkv_directory {
    dtkv_order_t children;       // by name
    uint64_t child_version;      // creations and removals among the children
    uint64_t changed_index;      // entry that last changed child_version
    uint64_t moved_index;        // entry that moved it here; 0: none did
    uint64_t descendants;        // nodes below it, at any depth
    uint64_t below_bytes;        // of their names and values
    dtkv_sums_t sums;            // Over the nodes below it, at any depth.
    uint32_t pins;               // Removed ranges whose values still point to it.
    bool is_destroyed;           // Only the pins keep its memory.
    bool is_hidden;              // It is the top of a hidden subtree (dtkv_hidden.h).
    uint64_t disk_bytes;         // Of the messages of the topics at and below it.
    dtkv_topic_use_t topic_use;  // What else those topics take.
    dtkv_temporary_t *temporary; // owned; NULL: it is permanent
    dtkv_node_t node;            // last: its name follows
};

static inline bool dtkv_node_is_directory (const dtkv_node_t *self)
{
    return self->flags & DTKV_NODE_DIRECTORY;
}

static inline dtkv_directory_t *dtkv_node_directory (const dtkv_node_t *self)
{
    return (dtkv_directory_t *) ((const uint8_t *) self - offsetof (dtkv_directory_t, node));
}

static inline uint8_t *dtkv_node_name (const dtkv_node_t *self)
{
    return (uint8_t *) (self + 1);
}

static inline uint8_t *dtkv_node_value (const dtkv_node_t *self)
{
    uint32_t kind = self->flags & (DTKV_NODE_TEMPORARY | DTKV_NODE_DIRECTORY);
    bool pointer = kind == DTKV_NODE_TEMPORARY;
    return (uint8_t *) (self + 1) + self->name_bytes + (pointer ? sizeof (dtkv_temporary_t *) : 0);
}

static inline bool dtkv_node_is_large (const dtkv_node_t *self)
{
    return self->value_bytes >= DTKV_NODE_LARGE_BYTES;
}

typedef struct __attribute__ ((packed)) {
    uint64_t hash;    // Of the value (dtkv_digest.h); 0 until it is needed.
    uint32_t sharers; // How many hold the node's memory, less one.
} dtkv_large_t;

// The node must be large.
static inline dtkv_large_t *dtkv_node_large (const dtkv_node_t *self)
{
    return (dtkv_large_t *) (dtkv_node_value (self) + self->value_bytes);
}

static inline bool dtkv_node_is_shared (const dtkv_node_t *self)
{
    return dtkv_node_is_large (self) && dtkv_node_large (self)->sharers > 0;
}

static inline bool dtkv_node_is_temporary (const dtkv_node_t *self)
{
    return self->flags & DTKV_NODE_TEMPORARY;
}

static inline bool dtkv_node_is_attached (const dtkv_node_t *self)
{
    return self->flags & DTKV_NODE_ATTACHED;
}

static inline bool dtkv_node_is_mount (const dtkv_node_t *self)
{
    return self->flags & DTKV_NODE_MOUNT;
}

// Whether removing a range leaves the node where it is.
static inline bool dtkv_node_stays_in_range (const dtkv_node_t *self)
{
    return self->flags & (DTKV_NODE_DIRECTORY | DTKV_NODE_MOUNT);
}

// So many nodes and bytes come to be in a directory, or go: then they are given as 0 minus that.
static inline void dtkv_directory_count (dtkv_directory_t *self, uint64_t nodes, uint64_t bytes)
{
    for (; self; self = self->node.parent) {
        self->descendants += nodes;
        self->below_bytes += bytes;
        if (self->is_hidden) {
            break;
        }
    }
}

// Add to the sums of a directory, which may be NULL, and of those above it.
static inline void dtkv_directory_sum (dtkv_directory_t *self, dtkv_sums_t sums)
{
    for (; self; self = self->node.parent) {
        self->sums.digest += sums.digest;
        self->sums.directories += sums.directories;
        self->sums.temporaries += sums.temporaries;
        self->sums.contenders += sums.contenders;
        self->sums.attached += sums.attached;
        if (self->is_hidden) {
            break;
        }
    }
}

static inline dtkv_sums_t dtkv_sums_negate (dtkv_sums_t sums)
{
    return (dtkv_sums_t){0 - sums.digest, 0 - sums.directories, 0 - sums.temporaries,
                         0 - sums.contenders, 0 - sums.attached};
}

// What a temporary node adds to the counts of temporary nodes.
static inline dtkv_sums_t dtkv_sums_of_temporary (const dtkv_node_t *node)
{
    return (dtkv_sums_t){.temporaries = 1,
                         .contenders = (node->flags & DTKV_NODE_LOCK) != 0,
                         .attached = dtkv_node_is_attached (node)};
}

// What the node adds to the tree's digest at the moment.
static inline uint64_t dtkv_node_digest (const dtkv_node_t *self)
{
    return self->owes ? 0 : self->digest;
}

// Whether both are directories, and either both or neither is a lock.
static inline bool dtkv_node_is_same_directory (const dtkv_node_t *self, const dtkv_node_t *other)
{
    return dtkv_node_is_directory (self) &&
           ((self->flags ^ other->flags) & (DTKV_NODE_DIRECTORY | DTKV_NODE_LOCK)) == 0;
}

// A temporary node's record; the node must be one.
dtkv_temporary_t *dtkv_node_temporary (const dtkv_node_t *self);

// How long a node lives.
dtkv_lifetime_t dtkv_node_lifetime (const dtkv_node_t *self);

// The entry that last changed anything of the node.
uint64_t dtkv_node_changed_index (const dtkv_node_t *self);

static inline uint64_t dtkv_node_child_version (const dtkv_node_t *self)
{
    return dtkv_node_is_directory (self) ? dtkv_node_directory (self)->child_version : 0;
}

// It and what is below it.
static inline uint64_t dtkv_node_subtree_nodes (const dtkv_node_t *self)
{
    return 1 + (dtkv_node_is_directory (self) ? dtkv_node_directory (self)->descendants : 0);
}

// Names and values of the same.
static inline uint64_t dtkv_node_subtree_bytes (const dtkv_node_t *self)
{
    return self->name_bytes + self->value_bytes +
           (dtkv_node_is_directory (self) ? dtkv_node_directory (self)->below_bytes : 0);
}

// Create a permanent value node or an empty directory, in no tree, all metadata zero. The bytes are
// copied.
dtkv_node_t *dtkv_node_new_value (const void *name, size_t name_bytes, const void *value,
                                  size_t value_bytes);
dtkv_node_t *dtkv_node_new_directory (const void *name, size_t name_bytes);

// The same for a mount point.
dtkv_node_t *dtkv_node_new_mount (const void *name, size_t name_bytes, uint32_t group);

// The same with a lifetime, for ever or not.
dtkv_node_t *dtkv_node_new_value_for (const void *name, size_t name_bytes, const void *value,
                                      size_t value_bytes, const dtkv_lifetime_t *lifetime);
dtkv_node_t *dtkv_node_new_directory_for (const void *name, size_t name_bytes,
                                          const dtkv_lifetime_t *lifetime);

// Change how long a node lives, at an entry. A value's kind stays (asserted); a directory may
// become temporary or permanent. The node is in no index of temporary nodes.
void dtkv_node_set_lifetime (dtkv_node_t *self, const dtkv_lifetime_t *lifetime, uint64_t index);

static inline bool dtkv_lifetime_ends (const dtkv_lifetime_t *self)
{
    return self->owner || self->ttl_ms;
}

// Whether only the session that owns it may change a node with this lifetime.
static inline bool dtkv_lifetime_is_exclusive (const dtkv_lifetime_t *self)
{
    return self->owner && !self->attached;
}

// Whether a node that has a parent can be reached from the root. Those of a large removal cannot.
bool dtkv_node_is_in_tree (const dtkv_node_t *self);

// Append the path of a node in a tree.
void dtkv_node_path (const dtkv_node_t *self, dt_buffer_t *path);

// Copy a value node's or directory's metadata and value under another name, in no tree and without
// children.
dtkv_node_t *dtkv_node_copy (const dtkv_node_t *self, const void *name, size_t name_bytes);

// The same without its value.
dtkv_node_t *dtkv_node_copy_empty (const dtkv_node_t *self, const void *name, size_t name_bytes);

// Give one directory's children to another, which has none. Does nothing for value nodes.
void dtkv_node_give_children (dtkv_node_t *from, dtkv_node_t *to);

// Free one node, not its children. Nulls the pointer; accepts NULL.
void dtkv_node_destroy (dtkv_node_t **self_p);

// Keep the value of a large node readable and unchanged until dtkv_node_release, even if the node is
// destroyed meanwhile. Nothing else of the node may be used through the result.
dtkv_node_t *dtkv_node_share (const dtkv_node_t *self);
void dtkv_node_release (dtkv_node_t *self);

// Take one pin off a directory. The last one frees a directory that was destroyed meanwhile.
void dtkv_node_unpin (dtkv_directory_t *self);

// Replace the value of a value node where it stands. False, and nothing is changed, if it does not
// fit, or if so much would be left over that the memory should be given back: then make another.
// The same goes for a node that is shared.
bool dtkv_node_set_value (dtkv_node_t *self, const void *value, size_t value_bytes);

// Copy a value node's name and metadata, with another value and lifetime, in no tree.
dtkv_node_t *dtkv_node_copy_with_value (const dtkv_node_t *self, const void *value,
                                        size_t value_bytes, const dtkv_lifetime_t *lifetime);

#endif // DTKV_NODE_H
