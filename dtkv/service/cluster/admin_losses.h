// admin_losses - tells the user what a subtree loses when it changes its group or name, or is restored.
//
// All of this is advice. What cannot be read, for example for lack of a permission, is passed over.

#ifndef ADMIN_LOSSES_H
#define ADMIN_LOSSES_H

#include <jansson.h>

#include "dtkv/client/dt_client_versions.h"
#include "dtkv/cluster/catalog/cluster_catalog.h"
#include "dtkv/service/service_caller.h"
#include "transport/protocol/protocol_quota.h"

// The quotas and the limits of kept versions in a subtree. All zero is empty.
typedef struct {
    json_t *quotas;      // Owned, or NULL. Maps each path to the command that sets it again.
    json_t *versions;    // The same.
    dt_bytes_t new_name; // If it is set, the subtree is collected as if it had this path.
} admin_losses_t;

void admin_losses_deinit (admin_losses_t *self);
void admin_losses_add_quota (admin_losses_t *self, dt_bytes_t path, const protocol_quota_t *limits);
void admin_losses_add_versions (admin_losses_t *self, dt_bytes_t path, dt_versions_limits_t limits);

// Add what a subtree has now, without its mounted groups. `group` holds it, or is 0 to follow the
// mount points. False if that could not be read.
bool admin_losses_collect (admin_losses_t *self, service_caller_t *caller, uint32_t group,
                           dt_bytes_t path);

// For each setting that the subtree does not have now, give the command that brings it back. `when`
// says when it had the setting, such as "in the backup".
void admin_losses_tell (const admin_losses_t *self, service_caller_t *caller, uint32_t group,
                        dt_bytes_t path, const char *when);

// The group that holds a path; 0 for the client's own.
uint32_t admin_losses_group (service_caller_t *caller, dt_bytes_t path);

// The number of a group's voters, or 0 if it is not known.
uint32_t admin_losses_voters (service_caller_t *caller, uint32_t group);

// Warn if the group that holds a path has fewer voters than the path had before.
void admin_losses_tell_voters (service_caller_t *caller, uint32_t group, dt_bytes_t path,
                               uint32_t before);

// After a forced unmount, give the commands that bring back the groups that were mounted below the path.
void admin_losses_tell_mounts (service_caller_t *caller, const cluster_catalog_t *before,
                               dt_bytes_t path);

#endif // ADMIN_LOSSES_H
