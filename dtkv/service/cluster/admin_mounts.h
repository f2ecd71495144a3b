// admin_mounts - the mount points of a tree, nested ones included.

#ifndef ADMIN_MOUNTS_H
#define ADMIN_MOUNTS_H

#include "dtkv/service/service_caller.h"

typedef struct {
    dt_buffer_t path; // Owned.
    uint32_t group;   // The group that holds the subtree; 0 if the subtree has left.
} admin_mount_t;

// All zero is empty.
typedef struct {
    admin_mount_t *items; // Owned.
    size_t count;
} admin_mounts_t;

void admin_mounts_add (admin_mounts_t *self, dt_bytes_t path, uint32_t group);

// Free the list, and leave it empty.
void admin_mounts_deinit (admin_mounts_t *self);

// List the mount points of the caller's tree, and wait for subtrees that are changing groups. After a
// failure, `self` has those that were found before it.
int admin_mounts_list (admin_mounts_t *self, service_caller_t *caller);

// Say which subtrees the groups of a list are moving. False if the principal lacks the permission to ask.
bool admin_mounts_tell_moves (const admin_mounts_t *self, service_caller_t *caller);

// Whether a subtree of the caller's tree lives in a group. Then its path is appended to `path`. This
// needs no quorum, and passes over groups that do not answer.
bool admin_mounts_lead_to (service_caller_t *caller, uint32_t group, dt_buffer_t *path);

// Look in the trees of all groups for a mount point that leads to `group`, at or below `top`. Returns
// the group that holds it, and sets `path` to its path. Returns 0 if none is found, with a note if some
// group does not answer.
uint32_t admin_mounts_find (service_caller_t *caller, uint32_t group, dt_bytes_t top,
                            dt_buffer_t *path);

// Give that note.
void admin_mounts_tell_unasked (service_caller_t *caller);

// The group in which a path lives, or one above it if the principal may not read the path. 0: it is the
// client's own group, or is not known.
uint32_t admin_mounts_group_of (dt_client_t *client, dt_bytes_t path,
                                const dt_call_options_t *options);

// Make the catalog learn of new mount points now, instead of within seconds. Commands rely on the
// catalog's mount points when the group that holds one is down.
void admin_mounts_update_catalog (dt_client_t *client);

#endif // ADMIN_MOUNTS_H
