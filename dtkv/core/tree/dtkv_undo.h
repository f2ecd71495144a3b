// dtkv_undo - what a batch that is all or nothing has done so far, to take it back.
//
// While a tree has one, every change of the tree leaves a record. Taking back in reverse order
// restores the tree exactly, digest included.
//
// A short request can touch a large value or a long path thousands of times. So no record copies a large
// value, and a record stores only where the path before it differs from its own.

#ifndef DTKV_UNDO_H
#define DTKV_UNDO_H

#include <stdint.h>

#include "base/dt_buffer.h"
#include "dtkv/core/tree/dtkv_node.h"
#include "dtkv/core/tree/dtkv_removal.h"

struct dtkv_tree;

typedef enum {
    DTKV_UNDO_CREATED,  // a node was created
    DTKV_UNDO_REPLACED, // a value was replaced: node is what it was before
    DTKV_UNDO_REMOVED,  // a node was removed with what is below it: node is what was removed
    DTKV_UNDO_METADATA, // a node's lifetime and metadata changed: node is a copy without the value
    DTKV_UNDO_BUMPED,   // a directory's child version was counted up
    DTKV_UNDO_MOVED,    // a node came here: node is what it was before, without children or value
    DTKV_UNDO_REMOVAL,  // A large subtree or range was removed: `removal` has it.
} dtkv_undo_kind_t;

typedef struct {
    dtkv_undo_kind_t kind;
    uint32_t shared_bytes; // The path of the record before begins with so many bytes of this one's,
    uint32_t tail_bytes;   // and continues with these.
    uint32_t source_bytes;
    size_t tail;            // offset in dtkv_undo_t.paths
    size_t source;          // of a moved node: where it was, likewise
    dtkv_node_t *node;      // owned
    dtkv_removal_t *removal; // Owned.
    uint64_t child_version; // of a directory before
    uint64_t changed_index; // of a directory before
} dtkv_undo_record_t;

typedef struct {
    dtkv_undo_record_t *records; // owned, oldest first
    size_t count;
    size_t capacity;
    dt_buffer_t paths;
    dt_buffer_t last; // The path of the newest record.
    uint64_t events; // recorded in the history meanwhile
    uint64_t team_events; // The same for the histories of teams.
} dtkv_undo_t;

// A zeroed log is an empty one.

// Add a record and return it for the caller to fill; the path is copied.
dtkv_undo_record_t *dtkv_undo_add (dtkv_undo_t *self, dtkv_undo_kind_t kind, const uint8_t *path,
                                   size_t path_bytes);

// Say where the node of the record added last was before.
void dtkv_undo_add_source (dtkv_undo_t *self, const uint8_t *path, size_t path_bytes);

// Call a function with the path of each change, newest first. A moved node has two paths. Child versions
// are left out.
void dtkv_undo_visit (const dtkv_undo_t *self,
                      void (*visit) (void *context, const uint8_t *path, size_t bytes),
                      void *context);

// Let the changes stand: free what was replaced and removed. The log is empty afterwards.
void dtkv_undo_commit (dtkv_undo_t *self);

// Take all changes back. The tree must not write to the log any more (asserted). The log is empty
// afterwards.
void dtkv_undo_rollback (dtkv_undo_t *self, struct dtkv_tree *tree);

#endif // DTKV_UNDO_H
