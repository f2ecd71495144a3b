// dtctl_mount - the walk from a subtree through its mount points, nested ones included.
//
// Add the subtree as the first place. Then call dtctl_places_explore for each place in turn. The list
// grows meanwhile, and the walk ends because each place has a longer path than the one it was found in.

#ifndef DTCTL_MOUNT_H
#define DTCTL_MOUNT_H

#include "dtkv/cli/dtctl.h"

// A subtree, and the group that holds it.
typedef struct {
    dt_buffer_t path; // Owned.
    uint32_t group;   // In the first place, 0 is the client's group. In others, it leads nowhere.
} dtctl_place_t;

// Start with all zero.
typedef struct {
    dtctl_place_t *places; // Owned. Adding a place moves them.
    size_t count;
    bool has_followed; // A subtree has moved during the walk, and its place has the new group.
} dtctl_places_t;

typedef enum {
    DTCTL_EXPLORE_TELL,  // Complain about failures.
    DTCTL_EXPLORE_QUIET, // Say nothing, and accept a stale answer.
} dtctl_explore_t;

// Append the place whose path is `top` followed by `name`. Either may be empty.
void dtctl_places_add (dtctl_places_t *self, dt_bytes_t top, dt_bytes_t name, uint32_t group);

void dtctl_places_deinit (dtctl_places_t *self);

// Ask the group of one place for the mount points below it, and append them. Complaints begin with
// `action`. Returns 0 or an exit code.
int dtctl_places_explore (dtctl_t *ctl, dtctl_places_t *self, size_t number, dtctl_explore_t mode,
                          const char *action);

// Make the catalog learn of new mount points now.
void dtctl_mount_update_catalog (dtctl_t *self);

#endif // DTCTL_MOUNT_H
