// admin_usage_quotas - the quotas of all groups, as rows of the ledger's pools.

#ifndef ADMIN_USAGE_QUOTAS_H
#define ADMIN_USAGE_QUOTAS_H

#include "dtkv/service/cluster/admin_usage.h"

// Gets one limit of the quota on a path. Both are valid during the call.
typedef void (admin_usage_quota_fn) (void *context, dt_bytes_t path, const admin_usage_row_t *row);

// Call `fn` for the limits of about `quotas_max` quotas, or of all if that is 0, in the order of their
// paths. Blocks. Returns false if some were left out: for that limit, because a group does not answer, or
// because the client may not list the root.
bool admin_usage_each_quota (dt_client_t *client, uint32_t root_group, size_t quotas_max,
                             admin_usage_quota_fn *fn, void *context);

// The same for the quotas at and below a path.
bool admin_usage_each_quota_at (dt_client_t *client, dt_bytes_t path, uint32_t root_group,
                                size_t quotas_max, admin_usage_quota_fn *fn, void *context);

#endif // ADMIN_USAGE_QUOTAS_H
