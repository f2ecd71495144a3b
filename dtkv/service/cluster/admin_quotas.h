// admin_quotas - sets quotas, and collects them from all groups that hold a part of a subtree.
//
// A quota is a value below `@quota` (transport/protocol/protocol_quota.h), in the group of its subtree.
// The calls block. Collecting needs only the permission `list` on the path.

#ifndef ADMIN_QUOTAS_H
#define ADMIN_QUOTAS_H

#include "dtkv/service/cluster/admin_mounts.h"
#include "dtkv/service/cluster/admin_page.h"

typedef struct {
    admin_quota_t quota; // Its path is owned.
    uint32_t group;      // The group that holds the quota.
} admin_quota_row_t;

// All zero is empty.
typedef struct {
    admin_quota_row_t *rows; // Owned. Ordered by path, and then by group.
    size_t count;
    bool has_more;  // Further quotas follow the last row.
    uint32_t group; // The group that holds the path itself; 0 if it is not known.
} admin_quotas_t;

// A subtree whose quotas are missing, or some of them. Valid during the callback.
typedef struct {
    dt_bytes_t path;
    uint32_t group;            // The group that was asked; 0 if its id is not known.
    bool is_mounted;           // The subtree lies below the path that was asked for.
    int code;                  // DT_MALFORMED if a reply could not be read.
    const dt_result_t *result; // May be NULL.
} admin_quotas_failure_t;

// What to collect. Everything is borrowed until the call returns.
typedef struct {
    dt_client_t *client;
    dt_call_options_t options; // Of each request. `group` holds the root of the tree, or is 0.
    dt_bytes_t path;
    uint32_t group;          // The group that probably holds the path. Mount points are followed.
    const dt_bytes_t *after; // Only quotas that follow this path. NULL: from the start.
    size_t rows_max;         // 0: no limit. It is exceeded rather than part the rows of one path.
    bool skips_mounted;      // Leave out the groups that are mounted below the path.
    // Returns 0 to pass over the failure. May be NULL.
    int (*on_failure) (void *context, const admin_quotas_failure_t *failure);
    void *context;
    int (*filter) (void *context, dt_bytes_t path); // See client_walk_filter_t. May be NULL.
} admin_quotas_query_t;

// Replace the contents of `self`. A group that fails does not keep the others from being asked.
// Returns the first number other than 0 that `on_failure` has returned, or 0.
int admin_quotas_collect (admin_quotas_t *self, const admin_quotas_query_t *query);

// Free the rows, and leave `self` empty.
void admin_quotas_deinit (admin_quotas_t *self);

// Collect, and name the full quotas above the path.
int admin_quotas_show (admin_quotas_t *self, service_caller_t *caller,
                       const admin_quotas_query_t *query);

// Set the quota on the query's path. If it has been set and read back, it is the first row of `self`.
// Otherwise `self` is empty.
int admin_quotas_set (admin_quotas_t *self, service_caller_t *caller, admin_quotas_query_t query,
                      const protocol_quota_t *limits);

// `name` is the path as the user has written it.
int admin_quotas_remove (service_caller_t *caller, dt_bytes_t path, const char *name);

#endif // ADMIN_QUOTAS_H
