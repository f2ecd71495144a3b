// admin_usage - what each principal uses of every node and group of a cluster, and may use.

#ifndef ADMIN_USAGE_H
#define ADMIN_USAGE_H

#include "dtkv/service/cluster/admin_cluster.h"
#include "transport/protocol/protocol_usage.h"

typedef struct {
    protocol_usage_t usage; // Its principal points to `name`.
    uint32_t node;          // 0 in a row about a group.
    uint32_t group;         // 0 in a row about a node.
    uint8_t *name;          // Owned.
} admin_usage_row_t;

// A node or a group that could not be asked. If both are 0, some may not even have been found.
typedef struct {
    uint32_t node;
    uint32_t group;
    int code;
} admin_usage_gap_t;

// All zero is empty.
typedef struct {
    admin_usage_row_t *rows; // Owned; ordered by principal, pool, node and group.
    size_t count;
    admin_usage_gap_t *gaps; // Owned.
    size_t gaps_count;
    bool is_own; // The caller sets this to get only its own rows, which needs no permission.
} admin_usage_t;

// Ask all nodes, and all groups for their kept replies. Blocks. Returns DT_SUCCESS even if there are
// gaps; DT_DENIED without the permission `operate`; or the code of admin_cluster_view.
int admin_usage_collect (admin_usage_t *self, const admin_cluster_source_t *source);

void admin_usage_deinit (admin_usage_t *self);

// Append what was left out and why, as a text with its NUL.
void admin_usage_describe_gap (const admin_usage_gap_t *gap, dt_buffer_t *text);

#endif // ADMIN_USAGE_H
