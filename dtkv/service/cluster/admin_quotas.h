// admin_quotas - collects the quotas at and below a path from all groups that hold a part of it.
//
// The calls block, and need only the permission `list` on the path.

#ifndef ADMIN_QUOTAS_H
#define ADMIN_QUOTAS_H

#include "dtkv/service/cluster/admin_page.h"

typedef struct {
    admin_quota_t quota; // Its path is owned.
    uint32_t group;      // The group that holds the quota.
} admin_quota_row_t;

typedef struct {
    dt_buffer_t path; // Owned.
    uint32_t group;   // The group that holds the subtree.
} admin_quota_mount_t;

// All zero is empty.
typedef struct {
    admin_quota_row_t *rows; // Owned. Ordered by path, and then by group.
    size_t count;
    bool has_more;               // Further quotas follow the last row.
    uint32_t group;              // The group that holds the path itself; 0 if it is not known.
    admin_quota_mount_t *mounts; // Owned. The mount points below the path whose groups answered.
    size_t mounts_count;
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
    void (*on_failure) (void *context, const admin_quotas_failure_t *failure); // May be NULL.
    void *context;
} admin_quotas_query_t;

// Replace the contents of `self`. A group that fails does not keep the others from being asked.
void admin_quotas_collect (admin_quotas_t *self, const admin_quotas_query_t *query);

// Free the rows, and leave `self` empty.
void admin_quotas_deinit (admin_quotas_t *self);

#endif // ADMIN_QUOTAS_H
