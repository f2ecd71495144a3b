// console_overview_json - a view of the whole cluster, judged and written as JSON (docs/HTTP.md).
//
// What is not known is null or "unknown", and never a value that means "healthy". It does no I/O.

#ifndef CONSOLE_OVERVIEW_JSON_H
#define CONSOLE_OVERVIEW_JSON_H

#include <jansson.h>

#include "dtkv/service/cluster/admin_cluster.h"

// Which groups are listed, of all groups with the least healthy first.
typedef struct {
    uint32_t offset;
    uint32_t limit;
} console_overview_range_t;

// The result belongs to the caller. The verdict covers every group, whichever are listed.
json_t *console_overview_json (const admin_cluster_t *view, console_overview_range_t range);

#endif // CONSOLE_OVERVIEW_JSON_H
