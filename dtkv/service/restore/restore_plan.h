// restore_plan - what it takes to make a subtree what it was in a backup. Pure.
//
//     restore_plan_init (&plan, top, whole, false);
//     ... restore_plan_take (&plan, path, &node) for each node that is there, in path order
//     restore_plan_end (&plan);
//
// What lives only for a while is not brought back: who held a lock does not hold it any more. Nor is
// it taken away, with the directories it stands in; mount points are left as they are, too, and
// so is everything at a path that was a mount point when the backup was taken.
// The exception is a marker of `once` that was removed before its time, because its write comes back too.
// Topics and their consumers are neither brought back nor taken away (restore_topics.c does that).

#ifndef RESTORE_PLAN_H
#define RESTORE_PLAN_H

#include "dtkv/client/dt_client.h"
#include "dtkv/core/tree/dtkv_walk.h"

typedef enum {
    RESTORE_NOTHING, // What is there is left as it is.
    RESTORE_REMOVE,
    RESTORE_SET,
    RESTORE_CREATE,
} restore_kind_t;

typedef struct {
    restore_kind_t kind;
    bool directory;    // that comes or goes
    bool replaces;     // comes in the place of what the step before removes
    bool stays;        // What is there is not compared with the backup.
    bool is_mount;     // What stays is a mount point.
    bool goes_last;    // It is removed after all, once the mount points below it have gone.
    bool is_types;     // It is about a `%types` key that is there.
    bool is_rewritten; // Such a key may be changed by a removal next to it, so it is written later.
    size_t path_at;    // in paths
    size_t path_bytes;
    uint64_t index;   // at which what is there was changed last; 0: nothing is
    dt_bytes_t value; // in the backup
    uint64_t ttl_ms;  // If not 0, it is a marker.
    size_t old_bytes; // Of the value that is there.
    uint8_t *owned;   // That value of a `%types` key, until an edit replaces it.
} restore_step_t;

// Something stays at a path, so what the backup has at and below that path is left out.
typedef struct {
    size_t path_at, path_bytes; // As in a step.
    const char *what;           // Static text that names what stays.
    bool is_mount;
    uint64_t keys, topics; // Those that are left out. Directories count as keys.
} restore_obstacle_t;

// Count a node of the backup, and what is below it, as left out.
void restore_obstacle_count (restore_obstacle_t *self, const dtkv_node_t *saved);

typedef struct {
    const dtkv_node_t *top; // borrowed: of the backup
    bool whole;             // it is the whole tree: rules and quotas are left alone
    bool keeps;             // what is not in the backup stays
    uint64_t markers_ms;    // Set it to the wall time, and missing markers come back.
    dtkv_walk_t walk;
    const dtkv_node_t *wanted; // of the backup, read last; NULL: there is no more
    dt_buffer_t wanted_path;
    dt_buffer_t out;        // path in the backup that is left out with all below it,
    bool has_out;           //
    dt_buffer_t stays;      // and one of what is there that is left alone with all below it
    bool has_stays;         //
    dt_buffer_t paths;      // of the steps, relative to the subtree
    restore_step_t *steps;  // owned, in path order: removals are to be carried out first, the
    size_t count, capacity; // last one first
    size_t *above;          // owned: directories to remove that what is read now stands in
    size_t above_count, above_capacity;
    uint64_t temporary, locks, mounts; // left out of the backup
    uint64_t topics;                   // likewise
    restore_obstacle_t *obstacles;     // Owned.
    size_t obstacles_count;            //
    uint64_t same;                     // as they were
} restore_plan_t;

void restore_plan_init (restore_plan_t *self, const dtkv_node_t *top, bool whole, bool keeps);
void restore_plan_deinit (restore_plan_t *self);

// A node that is there: its path relative to the subtree, whose own is empty.
void restore_plan_take (restore_plan_t *self, dt_bytes_t path, const dt_node_t *node);

// There are no more.
void restore_plan_end (restore_plan_t *self);

// Append a step. It is valid until the next one is added.
restore_step_t *restore_plan_add (restore_plan_t *self, restore_kind_t kind, const uint8_t *path,
                                  size_t bytes);

#endif // RESTORE_PLAN_H
